#!/usr/bin/python3
"""The log, a follower and a start need no second copy of a big value."""

import os
import random
import re
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.resp import plain                              # noqa: E402

OPTIONS = ("--enable-debug-command", "yes", "--maxmemory", "160mb", "--maxmemory-policy",
           "allkeys-lru")
ELEMENTS = 16000
ELEMENT_SIZE = 5000
SLACK = 32 << 20   # bytes: buffers of the log, and reading ahead; a copy would take 80 MB

# For each type: the command that adds an element, and one that changes what has been saved.
TYPES = {
    "string": (lambda n, text: ("APPEND", "big", text), lambda n: ("SETRANGE", "big", n, n)),
    "list": (lambda n, text: ("RPUSH", "big", text), lambda n: ("LSET", "big", n % 50, n)),
    "set": (lambda n, text: ("SADD", "big", text),
            lambda n: ("SPOP", "big") if n % 16 == 0 else ("SADD", "big", n)),
    "zset": (lambda n, text: ("ZADD", "big", n, text), lambda n: ("ZINCRBY", "big", 1, n % 500)),
    "hash": (lambda n, text: ("HSET", "big", n, text), lambda n: ("HSET", "big", n % 500, n)),
    "stream": (lambda n, text: ("XADD", "big", f"1-{n + 1}", "f", text),
               lambda n: ("XDEL", "big", f"1-{n % 500}")),
}


def peak_of(server):
    with open(f"/proc/{server.pid}/status", encoding="ascii") as status:
        return int(re.search(r"VmHWM:\s+(\d+)", status.read())[1]) << 10


def forget_peak(server):
    """Returns the new peak, which is what the server holds now."""
    with open(f"/proc/{server.pid}/clear_refs", "w", encoding="ascii") as control:
        control.write("5")
    return peak_of(server)


class BigKeys(unittest.TestCase):
    def fill(self, client, name):
        """Beside a thousand small keys, which must stay."""
        add = TYPES[name][0]
        client.pipeline([("SET", f"small:{n}", n) for n in range(1000)])
        for first in range(0, ELEMENTS, 100):
            replies = client.pipeline([add(n, random.randbytes(ELEMENT_SIZE))
                                       for n in range(first, first + 100)])
            self.assertFalse([reply for reply in replies if reply.is_error()])

    def rewrite(self, client, change):
        """Changes the key all the while."""
        count = 0

        def is_done():
            nonlocal count
            client.pipeline([change(n) for n in range(count, count + 20)])
            count += 20
            return b"_in_progress:1" not in plain(client.call("INFO", "persistence"))

        self.assertFalse(client.call("BGREWRITEAOF").is_error())
        self.assertTrue(eventually(is_done, 60))
        self.assertEqual(plain(client.call("DBSIZE")), 1001)

    def test_rewrite_and_start_of_each_type(self):
        for name in TYPES:
            with self.subTest(name), start_server(*OPTIONS, "--durability", "async") as server:
                with server.client(timeout=60) as client:
                    self.fill(client, name)
                    limit = peak_of(server) + SLACK
                    self.rewrite(client, TYPES[name][1])
                    self.assertLess(peak_of(server), limit)
                    digest = client.call("DEBUG", "DIGEST")
                server.end()
                server.restart(*OPTIONS, "--durability", "async")
                self.assertLess(peak_of(server), limit)
                with server.client(timeout=60) as client:
                    self.assertEqual(client.call("DEBUG", "DIGEST"), digest)

    def test_rewrite_and_start_of_one_huge_element_among_small_ones(self):
        value = random.randbytes(ELEMENTS * ELEMENT_SIZE)
        options = ("--enable-debug-command", "yes", "--durability", "async")
        for name in sorted(set(TYPES) - {"string"}):
            add = TYPES[name][0]
            with self.subTest(name), start_server(*options) as server:
                limit = peak_of(server) + len(value) + SLACK
                with server.client(timeout=60) as client:
                    client.pipeline([add(n, n) for n in range(1000)])
                    self.assertFalse(client.call(*add(1000, value)).is_error())
                    client.pipeline([("SET", f"small:{n}", n) for n in range(1000)])
                    self.assertTrue(eventually(lambda: forget_peak(server) < limit - SLACK // 2, 30))
                    self.rewrite(client, lambda n, add=add: add(n + 2000, n))
                    self.assertLess(peak_of(server), limit)
                    digest = client.call("DEBUG", "DIGEST")
                server.end()
                server.restart(*options)
                self.assertLess(peak_of(server), limit)
                with server.client(timeout=60) as client:
                    self.assertEqual(client.call("DEBUG", "DIGEST"), digest)

    def test_followers_and_an_emptied_node(self):
        with Cluster(*OPTIONS) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            with leader.client(timeout=60) as client:
                self.fill(client, "hash")
                limit = peak_of(leader) + SLACK
                self.rewrite(client, TYPES["hash"][1])
            emptied = cluster.others(leader)[0]
            emptied.kill()
            emptied.wipe()
            emptied.start()
            cluster.wait_ready()
            self.assertTrue(eventually(
                lambda: len({node.call("DEBUG", "DIGEST") for node in cluster}) == 1, 30))
            self.assertLess(max(map(peak_of, cluster)), limit)

    def test_rename_and_copy_to_other_partitions(self):
        """A follower holds a renamed value twice until the old key goes, and never more."""
        # Without maxmemory, the leader may keep 64 MiB of entries for a follower that lags.
        with Cluster("--enable-debug-command", "yes", "--maxmemory", "256mb") as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            with leader.client(timeout=60) as client:
                self.fill(client, "hash")
                limit = peak_of(leader) + SLACK
                self.assertEqual(plain(client.call("RENAME", "big", "renamed")), b"OK")
                self.assertLess(peak_of(leader), limit)
                self.assertEqual(plain(client.call("COPY", "renamed", "copy")), 1)
            self.assertTrue(eventually(
                lambda: len({node.call("DEBUG", "DIGEST") for node in cluster}) == 1, 30))
            self.assertLess(max(map(peak_of, cluster)), limit + ELEMENTS * ELEMENT_SIZE)

    def test_a_huge_command_leaves_the_log_by_itself(self):
        value = random.randbytes(ELEMENTS * ELEMENT_SIZE)
        with start_server("--durability", "async") as server:
            limit = peak_of(server) + len(value) + SLACK
            with server.client(timeout=60) as client:
                self.assertEqual(plain(client.call("HSET", "big", "f", value)), 1)
            self.assertTrue(eventually(lambda: "rewrite is done" in server.stderr(), 30))
            server.end()
            server.restart("--durability", "async")
            self.assertLess(peak_of(server), limit)

    def test_a_huge_command_is_not_copied_for_a_late_follower(self):
        value = random.randbytes(ELEMENTS * ELEMENT_SIZE)
        # Without maxmemory, the buffers of the log alone may take nearly as much as a copy.
        with Cluster("--enable-debug-command", "yes", "--maxmemory", "256mb",
                     election_ms=5000) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            late = cluster.others(leader)[0]
            limit = peak_of(leader) + 3 * len(value)   # the value, its entry, and no third one
            late.kill()
            with leader.client(timeout=60) as client:
                self.assertEqual(plain(client.call("HSET", "big", "f", value)), 1)
            late.start()
            cluster.wait_ready()
            self.assertTrue(eventually(
                lambda: len({node.call("DEBUG", "DIGEST") for node in cluster}) == 1, 30))
            self.assertLess(peak_of(leader), limit)

    def test_start_after_one_large_set(self):
        value = random.randbytes(ELEMENTS * ELEMENT_SIZE)
        with start_server("--durability", "async") as server:
            limit = peak_of(server) + len(value) + SLACK
            with server.client(timeout=60) as client:
                self.assertEqual(plain(client.call("SET", "big", value)), b"OK")
            server.end()
            server.restart("--durability", "async")
            self.assertLess(peak_of(server), limit)
            with server.client(timeout=60) as client:
                self.assertEqual(plain(client.call("GETRANGE", "big", -99, -1)), value[-99:])


if __name__ == "__main__":
    run()
