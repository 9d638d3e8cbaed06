#!/usr/bin/python3
"""import-mode and CLIENT IMPORT-SOURCE."""

import os
import sys
import tempfile
import unittest

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder)
                for folder in ("", "differential")]

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import eventually, run, start_server
from support.resp import OK, error, plain

SECONDS_MAX = 60
KEYS = [f"key{i}" for i in range(20)]


def ask(client, *lines):
    return [plain(reply) for reply in client.pipeline([line.split() for line in lines])]


class Importing(unittest.TestCase):
    def until(self, condition):
        self.assertTrue(eventually(condition, SECONDS_MAX))

    def begin(self, node):
        """Returns an ordinary client, and an importing one."""
        other, tool = (self.enterContext(node.client(SECONDS_MAX)) for _ in range(2))
        self.assertEqual(tool.call("CLIENT", "IMPORT-SOURCE", "ON"), error("ERR Server is not in import mode"))
        self.assertEqual(other.call("CONFIG", "SET", "import-mode", "yes"), OK)
        self.until(lambda: tool.call("CLIENT", "IMPORT-SOURCE", "ON") == OK)
        self.assertIn(b" flags=I ", plain(tool.call("CLIENT", "INFO")))
        return other, tool

    def check_late_commands(self, node):
        other, tool = self.begin(node)
        ask(other, *(f"SET {key} 1 PX 300" for key in [*KEYS, "left"]))
        self.until(lambda: plain(other.call("EXISTS", *KEYS, "left")) == 0)
        self.assertEqual(ask(tool, "GET left", "TTL left"), [b"1", 0])
        self.assertEqual(plain(tool.call("MGET", *KEYS)), [b"1"] * len(KEYS))
        increments = [f"INCR {key}" for key in KEYS]
        self.assertEqual(ask(tool, *increments), [2] * len(KEYS))
        self.assertEqual(ask(tool, "MULTI", *increments, "EXEC")[-1], [3] * len(KEYS))
        tool.call("EVAL", "for _, key in ipairs(KEYS) do redis.call('INCR', key) end", len(KEYS), *KEYS)
        ask(tool, *(f"EXPIRE {key} 1000" for key in KEYS))
        self.assertEqual(plain(other.call("MGET", *KEYS, "left")), [b"4"] * len(KEYS) + [None])
        self.assertEqual(ask(tool, "CLIENT IMPORT-SOURCE OFF", "GET left", "DBSIZE")[1:], [None, len(KEYS) + 1])
        other.call("CONFIG", "SET", "import-mode", "no")
        self.until(lambda: plain(other.call("DBSIZE")) == len(KEYS))

    def test_one_node(self):
        self.check_late_commands(self.enterContext(start_server()))

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        self.check_late_commands(cluster.others(cluster.wait_leader())[0])

    def test_in_a_spread_cluster(self):
        cluster = self.enterContext(Spread(partitions=16))
        cluster.wait_settled()
        self.check_late_commands(cluster[0])

    def test_relative_times_count_from_the_present(self):
        other, tool = self.begin(self.enterContext(start_server()))
        expiry = ask(tool, "SET clock 1 PX 50", "PEXPIRETIME clock")[1]
        self.until(lambda: ask(other, "EXISTS clock") == [0])
        ask(tool, "SET a 1 EX 1000", "SETEX b 1000 1", "MSET c 1 d 1", "EXPIRE c 1000", "GETEX d EX 1000",
            "MSETEX 1 e 1 EX 1000")
        tool.call("RESTORE", "f", 1_000_000, plain(tool.call("DUMP", "a")))
        for key in "abcdef":
            self.assertGreaterEqual(plain(other.call("PEXPIRETIME", key)), expiry + 1_000_000, key)
        self.assertEqual(ask(tool, f"SET late 1 PXAT {expiry}", "PERSIST late")[1], 1)

    def test_a_restart_gives_the_same_data(self):
        options = "--dir", self.enterContext(tempfile.TemporaryDirectory()), "--durability", "sync"
        with start_server(*options) as server, server.client(SECONDS_MAX) as client:
            ask(client, "SET freed 10 PX 1")
            self.until(lambda: ask(client, "DBSIZE") == [0])
            other, tool = self.begin(server)
            ask(tool, "SET kept 10 PX 1", "HSET h f 10 g 10", "HPEXPIRE h 1 FIELDS 1 f")
            self.until(lambda: ask(other, "EXISTS kept", "HLEN h") == [0, 1])
            ask(other, "HDEL h none")
            ask(tool, "INCR freed", "INCR kept", "PERSIST kept", "HINCRBY h f 1", "HPERSIST h FIELDS 1 f")
            before = ask(other, "MGET freed kept", "HGET h f")
            self.assertEqual(before[0], [b"1", b"11"])
        with start_server(*options) as server, server.client(SECONDS_MAX) as client:
            self.assertEqual(ask(client, "MGET freed kept", "HGET h f"), before)

    def test_nothing_is_evicted(self):
        other, tool = self.begin(self.enterContext(start_server("--maxmemory-policy", "allkeys-lru")))
        ask(other, "SET a 1", "CONFIG SET maxmemory 1")
        self.assertIn("OOM", str(tool.call("SET", "b", 1)))
        self.assertEqual(ask(other, "GET a"), [b"1"])


if __name__ == "__main__":
    run()
