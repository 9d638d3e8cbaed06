#!/usr/bin/python3
"""The number of partitions: its default, and a start with another one.

    test/e2e/partitions.py --server build/release/gofish [--cores 2]
"""

import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp, stored                              # noqa: E402
from support.fixture import eventually, run, start_server     # noqa: E402

LIBRARY = "#!lua name=kept\nredis.register_function('seven', function() return 7 end)"


def partitions_of(server):
    with server.client() as client:
        return int(resp.plain(client.call("CONFIG", "GET", "partitions"))[1])


class Default(unittest.TestCase):
    def test_grows_with_the_cores(self):
        for cores, count in ((2, 64), (17, 128)):
            with start_server("--durability", "none", "--io-driver", "epoll", cores=cores) as server:
                self.assertEqual(partitions_of(server), count)


class Move(unittest.TestCase):
    def setUp(self):
        self.server = start_server(*stored.OPTIONS)
        self.addCleanup(self.server.discard)
        self.directory = pathlib.Path(self.server.directory)
        with self.server.client() as client:
            client.call("FUNCTION", "LOAD", LIBRARY)
        self.turn = 0
        self.write_and_end()

    def write_and_end(self):
        self.turn += 1
        stored.write(self.server, self.turn)
        self.contents = stored.contents(self.server)
        self.server.end()

    def check(self, count, *options):
        self.server.restart(*stored.OPTIONS, *options)
        self.assertEqual(partitions_of(self.server), count)
        self.assertTrue(stored.contents(self.server) == self.contents)
        with self.server.client() as client:
            self.assertEqual(client.call("FCALL", "seven", 0), resp.number(7))
        self.assertEqual(len(list(self.directory.glob("logs-*"))), 1)
        self.assertIn("logs complete", (self.directory / "gofish").read_text())
        self.write_and_end()

    def test_to_more_and_to_fewer(self):
        for self.server.cores, count in ((3, 256), (1, 1)):
            self.check(count, "--partitions", count)
        self.server.cores = 2
        self.check(64)   # one partition is too few for two cores

    def kill_at(self, line, count):
        """Starts a move, and kills the server soon after it has logged this line."""
        start = len(self.server.stderr())
        self.server.restart(*stored.OPTIONS, "--partitions", count, ready=False)
        self.assertTrue(eventually(lambda: line in self.server.stderr()[start:], 30))
        self.server.kill()

    def test_after_a_crash_it_can_go_back_or_on(self):
        self.kill_at("restarting", 16)
        self.check(64, "--partitions", 64)
        self.kill_at("is rewritten", 16)
        self.check(128, "--partitions", 128)


if __name__ == "__main__":
    run()
