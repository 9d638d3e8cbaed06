#!/usr/bin/python3
"""A start needs no more memory than the run before it, whatever came and went in the log."""

import os
import re
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                          # noqa: E402
from support.fixture import run, start_server     # noqa: E402

OPTIONS = ("--durability", "async", "--maxmemory", "60mb", "--maxmemory-policy", "allkeys-lru")
VALUE = "x" * 10000
LOTS = 200             # of 1 MB: less than a log has when it is written anew
READ_AHEAD = 10 << 20  # bytes for each core, which a slow run does not need


class StartMemory(unittest.TestCase):
    def setUp(self):
        self.server = start_server(*OPTIONS)
        self.addCleanup(self.server.stop)
        self.client = self.server.client(timeout=60)
        self.addCleanup(self.client.close)

    def peak(self):
        with open(f"/proc/{self.server.pid}/status", encoding="ascii") as status:
            return int(re.search(r"VmHWM:\s+(\d+)", status.read())[1]) << 10

    def write(self, command, between=("PING",)):
        """command(name) for many names; the other one after every tenth lot."""
        for lot in range(LOTS):
            replies = self.client.pipeline([command(f"k{lot}.{i}") for i in range(100)])
            self.assertFalse([reply for reply in replies if reply.is_error()])
            if lot % 10 == 9:
                self.client.call(*between)

    def check_start(self):
        before = self.peak()
        self.server.end()
        self.server.restart(*OPTIONS)
        self.assertLess(self.peak(), before + self.server.cores * READ_AHEAD)

    def test_expired_keys(self):
        self.write(lambda name: ("SET", name, VALUE, "PX", 100))
        self.check_start()

    def test_expired_fields(self):
        self.write(lambda name: ("HSETEX", name, "PX", 100, "FIELDS", 1, "field", VALUE))
        self.check_start()

    def test_flushed_keys(self):
        self.write(lambda name: ("SET", name, VALUE), ("FLUSHALL",))
        self.check_start()
        with self.server.client() as client:
            self.assertEqual(client.call("DBSIZE"), resp.number(0))

    def test_large_values_that_were_deleted(self):
        self.write(lambda name: ("HSET", "large", name, VALUE), ("DEL", "large"))
        self.check_start()

    def test_many_cores_read_ahead_within_the_limit(self):
        with start_server(*OPTIONS, cores=16) as self.server:
            self.server.end()
            self.server.restart(*OPTIONS)
            self.assertLess(self.peak(), 60 << 20)


if __name__ == "__main__":
    run()
