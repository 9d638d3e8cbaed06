#!/usr/bin/python3
"""What a released version has stored still opens: its data directories, and its answers to DUMP.

The archives are in data/, and data/make.py has made those with every type.
"""

import json
import os
import pathlib
import shutil
import sys
import tarfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp, stored                  # noqa: E402
from support.fixture import run, start_server     # noqa: E402

DATA = pathlib.Path(__file__).resolve().parent / "data"


class Released:
    """To be mixed into a TestCase that names the archive and the version of its log."""

    archive = None
    version = None

    def setUp(self):
        self.server = start_server(*stored.OPTIONS, cores=2)
        self.addCleanup(self.server.discard)
        with tarfile.open(DATA / self.archive) as archive:
            self.files = {member.name: archive.extractfile(member).read() for member in archive}
        self.contents = json.loads(self.files.pop("contents.json"))
        self.dumps = json.loads(self.files.pop("dumps.json"))

    def tearDown(self):
        self.server.end()

    def unpack(self):
        self.server.end()
        shutil.rmtree(os.path.join(self.server.directory, "logs-1"))
        for name, data in self.files.items():
            path = pathlib.Path(self.server.directory, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)
        self.assertEqual(stored.versions(self.server), {self.version})

    def check(self):
        found = stored.contents(self.server)
        self.assertEqual(set(found), set(self.contents))
        for key, value in self.contents.items():
            self.assertTrue(found[key] == value, f"{key}: {found[key]!s:.300}, not {value!s:.300}")

    def start(self):
        self.server.restart(*stored.OPTIONS, "--cluster-enabled", "no")
        self.check()

    def test_opens_takes_writes_and_is_rewritten(self):
        self.unpack()
        self.start()
        stored.write(self.server, 3)
        self.contents = stored.contents(self.server)
        self.server.end()
        self.start()
        stored.rewrite(self.server)
        self.server.end()
        self.start()

    def test_opens_with_other_cores(self):
        self.unpack()
        self.server.cores = 1
        self.start()

    def test_keeps_its_partitions_unless_others_are_given(self):
        self.unpack()
        for options, count in (((), b"256"), (("--partitions", 64), b"64")):
            self.server.restart(*stored.OPTIONS, "--cluster-enabled", "no", *options)
            self.check()
            with self.server.client() as client:
                self.assertEqual(resp.plain(client.call("CONFIG", "GET", "partitions"))[1], count)
            self.server.end()
        self.start()

    def test_dumps_are_restored(self):
        with self.server.client() as client:
            for name, dump in self.dumps.items():
                database, key = name.split(" ", 1)
                expires_ms = max(0, self.contents[name]["expires_ms"])
                client.call("SELECT", database)
                self.assertEqual(client.call("RESTORE", key, expires_ms, bytes.fromhex(dump),
                                             "ABSTTL"), resp.OK, name)
        self.check()


class Compressed(Released, unittest.TestCase):
    archive = "4e293eb-log-2.tar.xz"
    version = 2


class NotCompressed(Released, unittest.TestCase):
    archive = "4e293eb-log-1.tar.xz"
    version = 1


class InterruptedRewrite(unittest.TestCase):
    """The released version has left this directory, and cannot start on it. It was stopped during a
    BGSAVE; in the next run RENAME made lists of every second key; a third run wrote the log anew."""

    def test_opens_whole(self):
        with start_server("--durability", "none") as server:
            server.end()
            with tarfile.open(DATA / "4e293eb-interrupted-rewrite.tar.xz") as archive:
                archive.extractall(server.directory)
            server.restart("--partitions", 1)
            with server.client() as client:
                self.assertEqual(client.call("DBSIZE"), resp.number(2101))
                self.assertEqual(client.call("STRLEN", "fill"), resp.number(250000))
                for i in range(100):
                    self.assertEqual(client.call("STRLEN", f"big{i}"), resp.number(10000))
                for i in range(0, 2000, 2):
                    self.assertEqual(resp.plain(client.call("LRANGE", f"k{i}", 0, -1)), [b"1", b"2"])
                    self.assertEqual(client.call("GET", f"k{i + 1}"), resp.bulk("v"))


if __name__ == "__main__":
    run()
