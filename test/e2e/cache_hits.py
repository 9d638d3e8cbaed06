#!/usr/bin/python3
"""The hits policies, the figures about evicted keys, and spared databases."""

import unittest

from spread_load import ask
from spread_moves import drain
from spread_nodes import Spread, info
from support.fixture import run, start_server
from support.resp import OK, plain

HITS = ("--maxmemory-policy", "allkeys-hits")
VALUE = "v" * 20000
FIGURES = ("evicted_idle_seconds", "evicted_unused_keys", "evicted_keys_returned")


def restore(client, keys, option, value_of):
    payload = ask(client, [("SET", "model", 1), ("DUMP", "model"), ("DEL", "model")])[1]
    ask(client, [("RESTORE", key, 0, payload, option, value_of(key)) for key in keys])


def objects(client, what, keys):
    return ask(client, [("OBJECT", what, key) for key in keys])


class OneNode(unittest.TestCase):
    def start(self, *options):
        server = self.enterContext(start_server("--durability", "none", "--maxmemory", "32mb", *options))
        self.client = self.enterContext(server.client(60))

    def fill(self, db, count):
        self.client.call("SELECT", db)
        return {self.client.call("SET", key, VALUE) for key in range(count)}

    def figure(self, name):
        return int(info(self.client, "stats")[name])

    def test_idle_times_outlast_the_change_from_lru(self):
        self.start("--maxmemory-policy", "allkeys-lru")
        restore(self.client, ["key"], "IDLETIME", lambda _: 5000)
        self.assertEqual(self.client.call("CONFIG", "SET", "maxmemory-policy", "volatile-hits"), OK)
        for idle, uses in (5, 0), (0, 1):
            self.assertEqual(objects(self.client, "IDLETIME", ["key"])[0] // 1000, idle)
            self.assertEqual(objects(self.client, "FREQ", ["key"]), [uses])
            self.client.call("GET", "key")

    def test_a_large_structure_goes_before_older_small_keys(self):
        self.start(*HITS, "--cores", 1, "--partitions", 1, "--maxmemory-samples", 64)   # so that scores decide, not chance
        ask(self.client, [("RPUSH", "list", *[VALUE] * 50), ("SET", "string", VALUE)])
        large, small = ask(self.client, [("DUMP", "list"), ("DUMP", "string")])
        for key in range(100):
            self.client.call("RESTORE", key, 0, small, "IDLETIME", 20000)
        for key in range(40):
            self.assertEqual(self.client.call("RESTORE", f"list{key}", 0, large, "IDLETIME", 10000), OK)
        self.assertGreater(plain(self.client.call("EXISTS", *range(100))), 50)
        self.assertGreater(self.figure("evicted_idle_seconds"), 5000)

    def test_figures(self):
        self.start(*HITS)
        self.assertEqual(self.fill(0, 1800) | self.fill(0, 1800), {OK})
        for name in FIGURES[1:]:
            self.assertTrue(100 < self.figure(name) <= self.figure("evicted_keys"), name)
        ask(self.client, [("CONFIG", "SET", "maxmemory", 0), ("CONFIG", "RESETSTAT")])
        self.assertEqual([self.figure(name) for name in FIGURES], [0, 0, 0])

    def test_spared_databases(self):
        self.start(*HITS, "--maxmemory-spared-databases", 0, 9)
        for wrong in "x", "-1", "1,2", "1 1024", "9" * 30:
            self.assertTrue(self.client.call("CONFIG", "SET", "maxmemory-spared-databases", wrong).is_error())
        self.assertEqual(self.fill(0, 50) | self.fill(9, 50) | self.fill(1, 1800), {OK})
        self.assertGreater(self.figure("evicted_keys"), 0)
        for db in 0, 9:
            self.assertEqual(ask(self.client, [("SELECT", db), ("DBSIZE",)])[1], 50)
        self.assertEqual({it.value[:3] for it in self.fill(9, 1800) - {OK}}, {b"OOM"})
        self.assertEqual(self.client.call("CONFIG", "SET", "maxmemory-spared-databases", ""), OK)
        self.assertEqual(self.fill(1, 200), {OK})


class Clusters(unittest.TestCase):
    def test_a_move_takes_uses_and_idle_times_along(self):
        used, idle = range(40), range(40, 80)
        with Spread(*HITS, election_ms=2000) as cluster:
            cluster.wait_settled()
            with cluster[1].client(60) as client:
                restore(client, used, "FREQ", lambda key: key % 10)
                restore(client, idle, "IDLETIME", lambda key: key * 1000)
                drain(cluster, cluster[0])
                self.assertEqual(objects(client, "FREQ", used), [min(key % 10, 7) for key in used])
                self.assertEqual([it // 1000 for it in objects(client, "IDLETIME", idle)], list(idle))


if __name__ == "__main__":
    run()
