#!/usr/bin/python3
"""Room that deleted elements and expired values on disk leave is used before a write is refused or a key evicted."""

import itertools
import tempfile
import time
import unittest

from spread_load import ask
from spread_nodes import Spread, info
from support.fixture import run, start_server

LIMIT = 128 << 20
NUMBERS = itertools.count()


class Room(unittest.TestCase):
    def start(self, *options):
        server = self.enterContext(start_server("--durability", "none", *options))
        self.client = self.enterContext(server.client(60))

    def ask(self, commands):
        commands = list(commands)
        return [it for at in range(0, len(commands), 50) for it in ask(self.client, commands[at:at + 50])]

    def figure(self, name):
        return int(info(self.client, "memory" if name.startswith("used") else "stats")[name])

    def make_holes(self, count):
        kinds = [lambda key, i: (("HSET", key, i, "%-2000d" % i), ("HDEL", key, i)),
                 lambda key, i: (("SADD", key, "%-2000d" % i), ("SREM", key, "%-2000d" % i)),
                 lambda key, i: (("ZADD", key, i, "%-2000d" % i), ("ZREM", key, "%-2000d" % i)),
                 lambda key, i: (("XADD", key, i, "f", "%-2000d" % i), ("XDEL", key, i))]
        pairs = [kinds[i % 4](f"big{i % 20}", i) for i in range(count)]
        self.ask(add for add, _ in pairs)
        self.assertEqual(set(self.ask(remove for _, remove in pairs[::3])), {1})

    def dumps(self):
        return self.ask(("DUMP", f"big{i}") for i in range(4))

    def fill(self, figure, part):
        """Without compaction, writes are refused at 75 %."""
        while (used := self.figure(figure)) < part * LIMIT:
            key = next(NUMBERS)
            reply = self.client.call("MSET", *(it for i in range(20) for it in (f"{{{key}}}{i}", "x" * 8000)))
            self.assertFalse(reply.is_error(), f"OOM at {used / LIMIT:.0%}")

    def test_holes_in_collections_take_values_of_another_size(self):
        self.start("--maxmemory", str(LIMIT))
        self.make_holes(50000)
        dumps = self.dumps()
        self.fill("used_memory", 0.86)
        self.assertLess(self.figure("used_memory_rss"), 1.1 * LIMIT)   # a round may be under way
        self.client.call("CONFIG", "SET", "maxmemory", 0)
        self.assertTrue(self.dumps() == dumps)

    def test_writes_wait_for_the_rounds_of_other_nodes_beside_a_rewrite(self):
        cluster = self.enterContext(Spread("--maxmemory", LIMIT * 3 // 2, "--durability", "async", partitions=8,
                                           copies_count=3, cores=(1, 2, 1)))
        cluster.wait_settled()
        self.client = self.enterContext(cluster[0].client(60))
        self.make_holes(46000)
        self.fill("used_memory_data", 0.75)
        for node in cluster.nodes:
            node.call("BGREWRITEAOF")
            node.call("CONFIG", "SET", "maxmemory", LIMIT)
        self.fill("used_memory_data", 0.78)
        for node in cluster.nodes:
            self.assertGreater(int(info(node, "stats")["active_defrag_hits"]), 0)

    def test_expired_keys_leave_a_full_file_before_live_ones(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.start("--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru", "--cold-size", "64mb", "--cold-dir", folder)
        count = 0
        while self.figure("evicted_keys") == 0:
            self.ask(("SET", count + i, "x" * 8000) for i in range(100))
            count += 100
        self.ask(("PEXPIRE", key, 1) for key in range(0, count, 2))
        time.sleep(0.01)
        evicted = self.figure("evicted_keys")
        self.ask(("SET", count + i, "x" * 8000) for i in range(count // 4))
        self.assertLess(self.figure("evicted_keys") - evicted, count // 50)   # a few make room for buffers


if __name__ == "__main__":
    run()
