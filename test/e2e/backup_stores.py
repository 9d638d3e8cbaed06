#!/usr/bin/python3
"""gofish-backup with a folder, a pipe and S3: times, retention, and what it refuses.

    test/e2e/backup_stores.py --server build/release/gofish

The class Rclone needs an rclone with `serve s3` in the PATH.
"""

import ctypes
import os
import random
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import unittest
from datetime import datetime, timedelta, timezone
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp, s3                                              # noqa: E402
from support.certificates import Certificate, Setup                       # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server  # noqa: E402
from support.server import PATIENCE, free_port                            # noqa: E402

LIMIT_S = 60
OPTIONS = ("--partitions", 4, "--durability-segment-size", "1mb")
HEADER_SIZE = 88
MAY_LEAK = {"LSAN_OPTIONS": "detect_leaks=0"}   # a tool that fails ends where it is


def flipped(data, offset, bits=2):
    return data[:offset] + bytes([data[offset] ^ bits]) + data[offset + 1:]


def sealed(part):
    """With the right checksums of tools/backup_part.h."""
    xxh3 = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_char_p, ctypes.c_size_t)(
        ("XXH3_64bits", ctypes.CDLL("libxxhash.so.0")))
    records = part[HEADER_SIZE:]
    header = part[:40] + struct.pack("<Q", xxh3(records, len(records))) + part[48:80]
    return header + struct.pack("<Q", xxh3(header, len(header))) + records


def call(server, *words):
    with server.client(LIMIT_S) as client:
        reply = client.call(*words)
    assert not reply.is_error(), reply
    return resp.plain(reply)


class Case(unittest.TestCase):
    """A server, and a place whose files are in self.files."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gofish-test-")))
        self.place = self.files = self.folder / "backups"
        self.data = self.folder / "data"
        self.server = self.enterContext(start_server(*OPTIONS))
        self.program = [Path(binary()).parent / "tools/backup", "--port", self.server.port]
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith("AWS_")} | {"no_proxy": "127.0.0.1"}

    def tool(self, *words, status=0, stdin=b""):
        """Returns its output, or after a failure its errors as text."""
        environment = self.environment | (MAY_LEAK if status else {})
        done = subprocess.run([*map(str, (*self.program, *words))], input=stdin, capture_output=True,
                              env=environment, timeout=LIMIT_S * PATIENCE, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertNotRegex(done.stderr, b"Sanitizer|runtime error")
        return done.stderr.decode() if status else done.stdout

    def spawn(self, *words, **settings):
        process = self.enterContext(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, words)],
                                                     env=self.environment, **settings))
        self.addCleanup(process.kill)
        return process

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(LIMIT_S * PATIENCE), 0)

    def wait(self, condition):
        self.assertTrue(eventually(condition, LIMIT_S, pause=0.3))

    def take(self, value, *words):
        call(self.server, "SET", "key", value)
        return self.tool("take", self.place, *words).decode().strip()

    def archive(self, *words):
        process = self.spawn(*self.program, "archive", self.place, "--sync-every", "1s", *words)
        self.wait(lambda: any(self.files.glob("*/head")))
        return process

    def rows(self):
        """Of the backups that can be restored: name, from, to, size, unit, state."""
        lines = self.tool("list", self.place, "--quiet").decode().splitlines()
        return [line.split() for line in lines if line.endswith((" open", " complete"))]

    def stored_time(self):
        """Waits until the archive has what was written so far, and returns a time of that."""
        seconds, microseconds = map(int, call(self.server, "TIME"))
        now = seconds + microseconds / 1e6 + 0.1
        self.wait(lambda: datetime.fromisoformat(self.rows()[-1][2]).timestamp() > now)
        return self.rows()[-1][2]

    def restored(self, *words, stdin=b""):
        self.tool("restore", "-" if stdin else self.place, f"{self.data}/", *words, stdin=stdin)
        with start_server(*OPTIONS, "--dir", self.data) as server:
            value = call(server, "GET", "key")
        shutil.rmtree(self.data)
        return value

    def refused(self, reason, *words, stdin=b""):
        place = "-" if stdin else self.place
        self.assertIn(reason, self.tool("verify", place, *words, status=1, stdin=stdin))
        said = self.tool("restore", place, self.data, *words, status=1, stdin=stdin)
        self.assertIn(reason, said)
        self.assertEqual([*self.folder.glob("data*")], [])
        return said


class AnyStore:
    def test_a_backup_of_several_parts(self):
        value = random.Random(1).randbytes(17 << 20)
        name = self.take(value)
        self.assertIn(b"good", self.tool("verify", self.place))
        self.assertTrue(self.restored() == value)
        (self.files / name / "00000002.part").unlink()
        self.refused("part 2 is missing")

    def test_retention(self):
        dead, running, foreign = "20200101-000000-00000001", "29990101-000000-00000002", "photos"
        for name in dead, running, foreign:
            (self.files / name).mkdir(parents=True)
            (self.files / name / "00000001.part").write_text("half")
        names = [self.take(1), self.take(2), self.take(3, "--keep", 2)]
        self.tool("prune", self.place, "--keep", 1, "--keep-for", "1d")
        self.assertEqual({path.parent.name for path in self.files.glob("*/*")}, {running, foreign, *names[1:]})
        self.assertEqual(self.restored("--backup", names[1]), b"2")
        self.wait(lambda: not self.tool("prune", self.place, "--keep-for", "1s") and len(self.rows()) == 1)
        self.assertEqual(self.restored(), b"3")

    def test_back_to_before_a_flushall(self):
        archive = self.archive()
        call(self.server, "SET", "key", "precious")
        before = self.stored_time()
        call(self.server, "FLUSHALL")
        call(self.server, "APPEND", "key", "last")
        self.assertEqual(self.restored("--time", before), b"precious")
        self.stop(archive)
        self.assertEqual(self.restored(), b"last")


class Folder(AnyStore, Case):
    def test_the_last_mark_up_to_the_time_counts(self):
        call(self.server, "SET", "key", "first")
        archive = self.archive("--sync-every", "1h")
        call(self.server, "SET", "key", "second")
        self.stop(archive)
        first = self.rows()[0][1]
        self.take("third")
        time = datetime.fromisoformat(first) + timedelta(milliseconds=1)
        self.assertEqual(self.restored("--time", f"{time.timestamp():.3f}"), b"first")
        for form in time.replace(tzinfo=None), time.astimezone(timezone(timedelta(hours=-5.5))).isoformat():
            self.assertIn(first, self.tool("restore", self.place, self.data, "--time", form).decode())
            shutil.rmtree(self.data)
        self.assertIn("no backup is as old as", self.tool(
            "restore", self.place, self.data, "--time", time - timedelta(milliseconds=2), status=1))

    def test_what_is_not_whole_is_refused(self):
        call(self.server, "SET", "key", "saved")
        self.stop(self.archive())
        name = self.rows()[0][0]
        first, *_, last, head = sorted((self.files / name).iterdir())
        good, other = first.read_bytes(), self.files / self.take("other")
        for path, content, reason in (
                (first, good[:-1], "part 1 is cut short"),
                (first, good[:20], "part 1 is cut short"),
                (first, good + b"x", "part 1 is damaged"),
                (first, flipped(good, HEADER_SIZE + 20), "part 1 is damaged"),
                (first, flipped(good, 60), "part 1 is damaged"),
                (first, flipped(good, 8), "part 1 is from a newer version"),
                (first, b"REDIS0011", "not from a backup of go-fish"),
                (first, last.read_bytes(), "another part is in its place"),
                (first, (other / first.name).read_bytes(), "part 1 belongs to another backup"),
                (head, flipped(head.read_bytes(), 24), "the head is damaged")):
            before = path.read_bytes()
            path.write_bytes(content)
            self.refused(reason, "--backup", name)
            path.write_bytes(before)
        last.unlink()
        advice = self.refused("is missing", "--backup", name).split("--time ")[1].split()[0]
        self.assertEqual(self.restored("--time", advice), b"saved")
        (other / "head").write_bytes(flipped((other / "head").read_bytes(), 8))
        self.refused("the head is from a newer version")
        head.unlink()
        self.refused("incomplete", "--backup", name)

    def test_a_backup_from_a_wrong_clock_displaces_no_other(self):
        head = self.files / self.take("old") / "head"
        before, far_ms = head.read_bytes(), 1 << 43
        head.write_bytes(sealed(before[:56] + struct.pack("<QQ", far_ms, far_ms) + before[72:]))
        self.assertEqual(self.restored("--backup", self.take("new", "--keep", 1)), b"new")
        self.assertIn("in the future", self.tool("restore", self.place, self.folder / "other", status=1))

    def test_a_backup_without_room_leaves_nothing(self):
        name = self.take("x" * 5000)
        self.program[:0] = ["env", "--ignore-signal=XFSZ", "prlimit", "--fsize=4096"]
        self.assertIn("File too large", self.tool("take", self.place, status=1))
        self.assertEqual(os.listdir(self.files), [name])

    def test_files_are_private_and_nothing_is_overwritten(self):
        self.take("saved")
        self.tool("restore", self.place, self.data)
        self.assertEqual({path.stat().st_mode & 0o77 for path in self.folder.rglob("*")}, {0})
        self.assertIn("is not empty", self.tool("restore", self.place, self.data, status=1))
        shutil.rmtree(self.data)
        for left in "lost+found", ".gofish-restoring/logs-1":   # a volume, after a killed restore
            (self.data / left).mkdir(parents=True)
        self.assertEqual(self.restored(), b"saved")

    def test_an_archive_begins_anew_with_another_server(self):
        archive = self.archive()
        self.server.kill()
        self.server.restart(*OPTIONS, "--dir", self.folder / "other")
        call(self.server, "SET", "key", "later")
        self.assertEqual(self.restored("--time", self.stored_time()), b"later")
        self.assertEqual([row[-1] for row in self.rows()], ["complete", "open"])
        self.stop(archive)

    def test_the_backups_of_an_archive_overlap(self):
        archive = self.archive("--full-every", "2s")
        self.wait(lambda: len(self.rows()) >= 2)
        self.stop(archive)
        older, newer = sorted(self.rows())[:2]
        self.assertLessEqual(newer[1], older[2])
        archive = self.archive("--keep", 1, "--sync-every", "1h")
        self.wait(lambda: [row[-1] for row in self.rows()] == ["open"])
        self.take("newer", "--keep", 1)
        self.stop(archive)
        self.assertEqual(self.tool("verify", self.place).count(b"good"), 2)

    def test_tls_and_a_user(self):
        tls, port = Setup(), free_port()
        self.server.end()
        self.server.restart(*OPTIONS, *tls.options, "--tls-port", port)
        call(self.server, "ACL", "SETUSER", "backup", "on", ">secret", "~app:*", "+archive")
        words = ("--port", port, *tls.flags, "--user", "backup", "--password")
        self.assertIn("WRONGPASS", self.tool("archive", self.place, *words, "wrong", status=1))
        self.assertIn("NOPERM", self.tool("take", "-", *words, "secret", status=1))
        with self.server.client() as client:
            self.assertIn("NOPERM", str(client.pipeline([("AUTH", "backup", "secret"), ("ARCHIVE", "READ", 1)])))
        call(self.server, "ACL", "SETUSER", "backup", "%R~*")
        self.take("saved", *words, "secret")
        self.assertEqual(self.restored(), b"saved")

    def test_wrong_arguments(self):
        restore = ("restore", self.place, self.data)
        for words in ((), ("take",), ("take", ""), restore[:1], ("list", "-"), ("prune", self.place),
                      ("take", "-", "--keep", 1), (*restore, "--keep", 1), (*restore, "--time"),
                      (*restore, "--slice", 1), (*restore[:2], "--slice", 0),
                      ("prune", self.place, "--keep", 0), ("prune", self.place, "--keep-for", 7),
                      (*restore, "--time", "2026-02-30T00:00:00"), (*restore, "--time", 1700000000000)):
            self.assertEqual(self.tool(*words, status=2).count("\n"), 1, words)


class Pipe(Case):
    def test_a_backup(self):
        call(self.server, "SET", "key", "saved")
        stream = self.tool("take", "-", "--rate", 100)
        self.assertIn(b"good", self.tool("verify", "-", stdin=stream))
        self.assertEqual(self.restored(stdin=stream), b"saved")
        self.refused("cut short", stdin=stream[:-1])
        self.assertIn("no moment that early",
                      self.tool("restore", "-", self.data, "--time", 1, status=1, stdin=stream))
        self.environment |= MAY_LEAK
        with open("/dev/full", "wb") as full:
            self.assertEqual(self.spawn(*self.program, "take", "-", stdout=full).wait(), 1)

    def test_two_backups_in_one_file_are_refused(self):
        self.refused("follows the end", stdin=self.tool("take", "-") + self.tool("take", "-"))

    def test_a_log_that_does_not_read_is_refused(self):
        stream, kind = self.tool("take", "-"), HEADER_SIZE + 9   # of the first chunk; its format follows
        self.refused("does not read", stdin=sealed(flipped(stream, kind)))
        self.refused("newer version", stdin=sealed(flipped(stream, kind + 1, 64)))
        self.refused("does not read", stdin=sealed(flipped(stream, kind + 1, stream[kind + 1])))   # format 0

    def test_an_archive(self):
        with open(self.files, "wb") as output:
            archive = self.spawn(*self.program, "archive", "-", stdout=output)
        self.wait(self.files.read_bytes)
        call(self.server, "SET", "key", "last")
        self.stop(archive)
        stream = self.files.read_bytes()
        self.assertEqual(self.restored(stdin=stream), b"last")
        self.refused("cut short", stdin=stream[:stream.rindex(b"GOFISHBK")])


class Bucket(Case):
    def use(self, url):
        self.place, self.files = "s3://bucket/some/prefix", self.folder / "bucket/some/prefix"
        self.files.mkdir(parents=True)
        self.environment |= {"AWS_ENDPOINT_URL": url, "AWS_ACCESS_KEY_ID": s3.KEY, "AWS_REGION": s3.REGION,
                             "AWS_SECRET_ACCESS_KEY": s3.SECRET, "AWS_SESSION_TOKEN": s3.TOKEN}


class Mock(AnyStore, Bucket):
    def setUp(self):
        super().setUp()
        self.ca = Certificate()
        self.mock = self.enterContext(s3.Mock(self.folder / "bucket", Certificate(self.ca)))
        self.use(self.mock.url)
        self.environment["AWS_CA_BUNDLE"] = self.ca.path

    def test_passing_failures_are_retried(self):
        self.place = "s3://bucket"
        self.mock.planned += [s3.error(503, "SlowDown"), (None, b""), s3.error(400, "RequestTimeout")]
        self.take("saved")
        self.assertEqual((self.mock.planned, self.restored()), ([], b"saved"))

    def test_an_archive_has_the_seconds_of_an_outage(self):
        archive = self.archive()
        self.stored_time()
        self.mock.planned += [s3.error(503, "SlowDown")] * 1000
        self.wait(lambda: len(self.mock.planned) < 1000)
        call(self.server, "SET", "key", "during")
        left = len(self.mock.planned)
        self.wait(lambda: len(self.mock.planned) < left - 2)
        seconds, microseconds = map(int, call(self.server, "TIME"))
        self.wait(lambda: len(self.mock.planned) < left - 8)
        call(self.server, "SET", "key", "later")
        with self.mock.lock:
            self.mock.planned.clear()
        self.stop(archive)
        self.assertEqual(len(self.rows()), 1)
        self.assertEqual(self.restored("--time", f"{seconds}.{microseconds:06}"), b"during")
        self.assertEqual(self.restored(), b"later")

    def test_an_archive_that_is_refused_ends(self):
        self.environment |= MAY_LEAK
        archive = self.archive()
        self.stored_time()
        self.mock.token = "another"
        self.assertEqual(archive.wait(LIMIT_S * PATIENCE), 1)

    def test_an_archive_whose_retention_keeps_failing_ends(self):
        self.take("saved")
        self.mock.denies_deletes = True
        self.assertIn("retention has failed 3 times",
                      self.tool("archive", self.place, "--full-every", "1s", "--keep", 1, status=1))
        self.assertEqual(self.restored(), b"saved")

    def test_a_web_identity(self):
        path = self.folder / "token"
        self.environment |= {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_SESSION_TOKEN": "",
                             "AWS_ROLE_ARN": s3.ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(path),
                             "AWS_ENDPOINT_URL_STS": self.mock.url}
        self.assertIn(str(path), self.tool("list", self.place, status=1))
        path.write_text("private+1\n")
        said = self.tool("list", self.place, status=1)
        self.assertTrue("InvalidIdentityToken" in said and "private" not in said, said)
        self.mock.identity = "private+1"
        archive = self.archive()
        self.assertEqual(self.mock.logins_count, 1)
        path.write_text("private+2")
        with self.mock.lock:   # S3 ends these keys early, and the next ones say that they are due
            self.mock.identity, self.mock.token, self.mock.lifetime = "private+2", "another", timedelta(0)
        self.wait(lambda: self.mock.logins_count > 2)
        call(self.server, "SET", "key", "saved")
        self.stop(archive)
        self.assertEqual((len(self.rows()), self.restored()), (1, b"saved"))

    def test_a_web_identity_outlasts_passing_refusals(self):
        path = self.folder / "token"
        path.write_text("private")
        self.mock.identity = "private"
        self.environment |= {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_SESSION_TOKEN": "",
                             "AWS_ROLE_ARN": s3.ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(path),
                             "AWS_ENDPOINT_URL_STS": self.mock.url}
        keys = 200, (b"<AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey>"
                     b"<Expiration>2100-01-01T00:00:00Z</Expiration>")
        for answers in ([s3.error(400, "InvalidIdentityToken")], [s3.error(400, "ExpiredTokenException")],
                        [s3.error(403, "AccessDenied")], [(200, b"<html>")], [keys, s3.error(403, "InvalidAccessKeyId")]):
            self.mock.planned += answers
            self.tool("list", self.place)
            self.assertEqual(self.mock.planned, [])

    def test_lasting_failures_are_told(self):
        stranger = Certificate()
        self.assertIn("certificate", self.tool("list", self.place, "--s3-cacert", stranger.path, status=1))
        self.assertIn("NoSuchBucket", self.tool("list", "s3://other", status=1))
        self.assertIn("letters, digits", self.tool("list", "s3://bucket/../a", status=2))
        for body, reason in (b"<html>", "no listing"), (b"<IsTruncated>true<", "does not end"):
            self.mock.planned.append((200, body))
            self.assertIn(reason, self.tool("list", self.place, status=1))
        for secret, status, reason in ("wrong", 1, "SignatureDoesNotMatch"), ("", 2, "AWS_SECRET_ACCESS_KEY"):
            self.environment["AWS_SECRET_ACCESS_KEY"] = secret
            self.assertIn(reason, self.tool("take", self.place, status=status))
        self.assertNotRegex(call(self.server, "INFO", "persistence"), rb"last_backup\w*:[1-9]")


@unittest.skipUnless(shutil.which("rclone") and " s3 " in shell(["rclone", "serve", "--help"])[1], "no rclone")
class Rclone(AnyStore, Bucket):
    def setUp(self):
        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        super().setUp()
        port = free_port()
        self.use(f"http://127.0.0.1:{port}")
        self.spawn("rclone", "serve", "s3", self.folder, "--addr", f"127.0.0.1:{port}", "--config", "",
                   "--auth-key", f"{s3.KEY},{s3.SECRET}", "--dir-cache-time", "1s", "--quiet")
        self.wait(listens)


if __name__ == "__main__":
    run()
