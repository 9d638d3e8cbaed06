"""As much of S3 as gofish-backup uses, on loopback. The bucket "bucket" is a folder.

It checks each request's signature (SigV4) and the hash of its body, and lists in pages of two.
It demands a checksum, as a bucket with Object Lock does. It also is STS, for one role.
"""

import base64
import hashlib
import hmac
import re
import ssl
import threading
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, quote

KEY, SECRET, TOKEN, REGION = "test-key", "test/secret+1", "test-token", "test-north-1"
ROLE = "arn:aws:iam::000000000000:role/test"
PAGE = 2
PLUS = "+/+/"   # Amazon's continuation tokens have such letters


def error(status, code):
    return status, f"<Error><Code>{code}</Code><Message>from the mock</Message></Error>".encode()


def _sha256(data):
    return hashlib.sha256(data).hexdigest()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *unused):
        pass

    def is_signed(self, path, query, body):
        date = self.headers["x-amz-date"]
        scope = f"{date[:8]}/{REGION}/s3/aws4_request"
        given = re.fullmatch(rf"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, ?SignedHeaders=(\S+), ?Signature=(\w+)",
                             self.headers["authorization"])
        names = sorted(given[1].split(";")) if given else []
        if not {"host", "x-amz-date", "x-amz-content-sha256", "x-amz-security-token"} <= set(names):
            return False
        request = "\n".join([
            self.command, path, "&".join(f"{name}={quote(query[name], safe='')}" for name in sorted(query)),
            *(f"{name}:{self.headers[name]}" for name in names), "", ";".join(names), _sha256(body)])
        signature = f"AWS4{SECRET}".encode()
        for text in *scope.split("/"), f"AWS4-HMAC-SHA256\n{date}\n{scope}\n{_sha256(request.encode())}":
            signature = hmac.digest(signature, text.encode(), "sha256")
        return given[2] == signature.hex()

    def listing(self, query):
        prefix, after = query.get("prefix", ""), base64.b64decode(query.get("continuation-token", "").removeprefix(PLUS)).decode()
        paths = sorted(path for path in (self.server.folder / prefix).glob("*") if path.name > after)
        text = f"<Prefix>{prefix}</Prefix><IsTruncated>{str(len(paths) > PAGE).lower()}</IsTruncated>"
        for path in paths[:PAGE]:
            text += (f"<CommonPrefixes><Prefix>{prefix}{path.name}/</Prefix></CommonPrefixes>" if path.is_dir()
                     else f"<Contents><Key>{prefix}{path.name}</Key></Contents>")
        if len(paths) > PAGE:
            token = PLUS + base64.b64encode(f"{paths[PAGE - 1].name} ".encode()).decode()
            text += f"<NextContinuationToken>{token}</NextContinuationToken>"
        return 200, f"<ListBucketResult>{text}</ListBucketResult>".encode()

    def role_keys(self, form):
        if (form["Action"], form["RoleArn"], form["WebIdentityToken"]) != (
                "AssumeRoleWithWebIdentity", ROLE, self.server.identity) or not form["RoleSessionName"]:
            return error(400, "InvalidIdentityToken")
        self.server.logins_count += 1
        expiry = datetime.now(timezone.utc) + self.server.lifetime
        return 200, (f"<Credentials><SessionToken>{self.server.token}</SessionToken><SecretAccessKey>{SECRET}"
                     f"</SecretAccessKey><Expiration>{expiry:%FT%TZ}</Expiration>"
                     f"<AccessKeyId>{KEY}</AccessKeyId></Credentials>").encode()

    def answer(self, body):
        path, _, query = self.path.partition("?")
        bucket, _, key = path[1:].partition("/")
        query, file = dict(parse_qsl(query)), self.server.folder / key
        if self.server.planned:
            return self.server.planned.pop(0)
        if self.command == "POST":
            return self.role_keys(dict(parse_qsl(body.decode())))
        if not self.is_signed(path, query, body):
            return error(403, "SignatureDoesNotMatch")
        if self.headers["x-amz-security-token"] != self.server.token:
            return error(400, "ExpiredToken")
        if bucket != "bucket":
            return error(404, "NoSuchBucket")
        if not key:
            return self.listing(query)
        if self.command == "GET":
            return (200, file.read_bytes()) if file.exists() else error(404, "NoSuchKey")
        if self.command == "PUT":
            if self.headers["content-md5"] != base64.b64encode(hashlib.md5(body).digest()).decode():
                return error(400, "InvalidRequest")
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(body)
            return 200, b""
        if self.server.denies_deletes:
            return error(403, "AccessDenied")
        if file.exists():
            file.unlink()
            if not any(file.parent.iterdir()):
                file.parent.rmdir()
        return 204, b""

    def do_GET(self):
        size = int(self.headers.get("content-length", 0))
        body = self.rfile.read(size)
        with self.server.lock:
            status, text = self.answer(body)
        self.close_connection = status is None
        if status:
            self.send_response(status)
            self.send_header("content-length", len(text))
            self.end_headers()
            self.wfile.write(text)

    do_PUT = do_POST = do_DELETE = do_GET


class Mock(ThreadingHTTPServer):
    """`planned` has the next answers, each a status and a body. The status None hangs up."""

    def __init__(self, folder, certificate):
        super().__init__(("127.0.0.1", 0), _Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate.path, certificate.key)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.folder, self.planned, self.lock = folder, [], threading.Lock()
        self.token, self.identity, self.lifetime, self.logins_count = TOKEN, None, timedelta(hours=1), 0
        self.denies_deletes = False
        self.url = f"https://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *unused):
        self.shutdown()
        self.server_close()
