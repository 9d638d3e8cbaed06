"""Certificates for 127.0.0.1 and localhost, made with the openssl program."""

import itertools
import os
import ssl
import subprocess
import tempfile

_serials = itertools.count(0x1000)
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")


def openssl(*words):
    subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)


def client_hello(context):
    out = ssl.MemoryBIO()
    try:
        context.wrap_bio(ssl.MemoryBIO(), out, server_hostname="localhost").do_handshake()
    except ssl.SSLWantReadError:
        pass
    return out.read()


class Certificate:
    """Without an issuer it signs itself, and is a CA. Its files last as long as it does."""

    def __init__(self, issuer=None, days=2, is_ca=False, key=NEW_KEY, subject=None,
                 names="IP:127.0.0.1,DNS:localhost"):
        self._folder = tempfile.TemporaryDirectory(prefix="gofish-test-")
        self.path, self.key, request = (os.path.join(self._folder.name, name)
                                        for name in ("tls.crt", "tls.key", "request"))
        self.serial = f"{next(_serials):X}"
        extensions = (("basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign") if is_ca or not issuer
                      else (f"subjectAltName={names}",))
        openssl("req", *key, "-noenc", "-keyout", self.key, "-subj", subject or f"/CN=test {self.serial}",
                "-out", request, *(word for extension in extensions for word in ("-addext", extension)))
        openssl("x509", "-req", "-in", request, "-copy_extensions", "copy", "-days", days, "-out", self.path,
                "-set_serial", f"0x{self.serial}",
                *(("-CA", issuer.path, "-CAkey", issuer.key) if issuer else ("-key", self.key)))

    def __del__(self):
        self._folder.cleanup()


class Setup:
    """A CA, and what it has signed for a server and for a client. `live` is a link to the server's
    files, as in the volume of a Secret."""

    def __init__(self, **settings):
        self.ca = Certificate()
        self.client = Certificate(self.ca)
        self.live = os.path.join(os.path.dirname(self.ca.path), "..data")
        self.swap(Certificate(self.ca, **settings))
        self.options = ["--tls-cert-file", f"{self.live}/tls.crt", "--tls-key-file", f"{self.live}/tls.key",
                        "--tls-ca-cert-file", self.ca.path]
        self.flags = ["--tls", "--cacert", self.ca.path, "--cert", self.client.path, "--key", self.client.key]

    def swap(self, certificate):
        os.symlink(os.path.dirname(certificate.path), self.live + "_tmp")
        os.replace(self.live + "_tmp", self.live)
        self.server = certificate

    def context(self, shown=None):
        """For a client that shows this certificate, or none. It notices an end without close_notify."""
        context = ssl.create_default_context(cafile=self.ca.path)
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        if shown:
            context.load_cert_chain(shown.path, shown.key)
        return context
