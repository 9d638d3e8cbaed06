#!/usr/bin/python3
"""Queries are answered beside imports, builds and hand-overs, and writers wait at the stated backlog."""

import os
import random
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from index_upkeep import OPTIONS, SCHEMA, Case                      # noqa: E402
from spread_nodes import Spread, share                              # noqa: E402
from support.fixture import eventually, run                         # noqa: E402
from support.resp import OK, plain                                  # noqa: E402

GRAPH = (*SCHEMA, *"v VECTOR HNSW 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2".split())
SLOW = ("--command-slice-elements", 1)      # a turn of the core for each step


def vector(number):
    chance = random.Random(number)
    return struct.pack("<4f", *(chance.random() for _ in range(4)))


def writes(count):
    return [("HSET", f"d:{i}", "n", 1, "v", vector(i)) for i in range(count)]


def figure(reply, name):
    words = plain(reply)
    if isinstance(words, bytes):
        return int(words.split(f"\nsearch_{name}:".encode())[1].split()[0])
    return words[words.index(name.encode()) + 1]


class Imports(Case):
    def test_queries_do_not_wait_for_the_graph(self):
        self.start(*SLOW, cores=1)
        self.must("FT.CREATE", "i", *GRAPH)
        nearest = ("FT.SEARCH", "i", "*=>[KNN 1 @v $q]", "PARAMS", 2, "q", vector(999), "NOCONTENT", "DIALECT", 2)
        *_, found, described = self.client.pipeline([*writes(1000), nearest, ("FT.INFO", "i")])
        self.assertEqual(plain(found), [1, b"d:999"])
        self.assertGreater(figure(described, "unlinked_vectors"), 0)
        self.assertEqual(figure(described, "pending_documents"), 0)
        self.must("FT.DROPINDEX", "i")      # in the middle of a vector
        self.assertEqual(self.info("search_unlinked_vectors"), 0)

    def test_writers_wait_for_the_graph(self):
        self.start("--search-max-unlinked", 20, "--search-max-pending", 8, cores=1)
        for wrap in (lambda it: [it], lambda it: [("MULTI",), it, ("EXEC",)],
                     lambda it: [("EVAL", "redis.call('HSET', KEYS[1], unpack(ARGV))", 1, *it[1:])]):
            self.must("FLUSHALL")
            self.must("FT.CREATE", "i", *GRAPH)
            self.count()
            for batch in (writes(40), writes(300)):     # scripts of the first one are under way before any has run
                replies = self.client.pipeline([*(words for it in batch for words in wrap(it)), ("FT.INFO", "i")])
            self.assertEqual(figure(replies[-1], "num_docs"), 300)
            self.assertLess(figure(replies[-1], "unlinked_vectors"), 150)
            self.assertTrue(eventually(lambda: self.info("search_unlinked_vectors") == 0, 30))

    def test_writers_wait_for_pending_documents(self):
        self.start("--search-max-pending", 20, cores=1)
        self.create()
        self.count()
        replies = self.client.pipeline([words for it in writes(100) for words in (it, ("INFO", "stats"))])
        self.assertIn(max(figure(it, "pending_documents") for it in replies[1::2]), range(1, 23))

    def test_a_hold_that_others_keep_up_shuts_out_no_writer(self):
        """Nothing holds a script that names no keys, or keys that move here."""
        flood = """for i = 1, 100 do
            local n = redis.call('INCR', 'n')
            redis.call('HSET', 'd:' .. n, 'v', struct.pack('<ffff', n % 7, n % 11, n % 13, n))
        end"""
        pool = self.enterContext(ThreadPoolExecutor())
        self.start(*SLOW, "--search-max-unlinked", 0, cores=1)
        self.must("FT.CREATE", "i", *GRAPH)

        def keep_up():
            if self.info("search_unlinked_vectors") < 400:
                self.must("EVAL", flood, 0)
            return self.count()

        while keep_up() < 400:
            pass
        writer = pool.submit(self.enterContext(self.server.client(60)).pipeline, writes(2))
        self.assertTrue(eventually(lambda: keep_up() and writer.done(), 15))
        self.assertFalse(any(it.is_error() for it in writer.result()))

    def test_a_stuck_index_is_described_and_holds_no_writer(self):
        self.start("--busy-reply-threshold", 1, "--search-max-pending", 8, "--search-timeout", 1000, cores=1)
        self.must("HSET", "d:locked", "n", 0)
        self.enterContext(self.server.client(60)).send("EVAL", "while true do end", 1, "d:locked")
        self.assertTrue(eventually(lambda: self.client.call("HLEN", "d:locked").is_error(), 30))
        self.create()
        self.assertEqual(figure(self.client.call("FT.INFO", "i"), "indexing"), 1)
        self.fill(2000)
        self.assertGreater(figure(self.client.call("FT.INFO", "i"), "pending_documents"), 0)
        self.must("SCRIPT", "KILL")
        self.must("CONFIG", "SET", "search-timeout", 0)
        self.check()


class Builds(Case):
    def restart(self, *options):
        self.server.kill()
        self.server.restart(*OPTIONS, "--durability", "sync", *options)
        self.use(self.server)
        self.assertTrue(eventually(lambda: self.client.call("HEALTH") == OK, 60))

    def test_indexes_share_walks_and_the_node_is_ready_after_them(self):
        """The narrow indexes walk faster than the wide ones can follow."""
        self.start("--durability", "sync", "--partitions", 1, cores=1)
        self.fill(4000)
        prefixes = [("",), ("d:",), ("d:", "d:1"), ("d:12", "d:3"), ("d:1234",), ("d:12345",), ("x",)]
        wanted = [sum(f"d:{i}".startswith(it) for i in range(4000)) for it in prefixes]
        for name, it in enumerate(prefixes):
            self.must("FT.CREATE", name, "PREFIX", len(it), *it, "SCHEMA", "n", "NUMERIC")
            self.assertEqual(self.client.call("HEALTH"), OK)
        self.assertEqual([self.count(name=name) for name in range(len(prefixes))], wanted)
        self.restart("--partitions", 1, "--command-slice-elements", 20)
        self.assertEqual(self.info("search_indexes_building"), 0)
        self.assertEqual([self.count(name=name) for name in range(len(prefixes))], wanted)
        self.must("HSET", "d:1234", "n", 7)
        self.assertEqual([self.count("@n:[7 7]", name) for name in range(len(prefixes))], [1, 1, 1, 1, 1, 0, 0])

    def test_skip_initial_scan(self):
        self.start("--durability", "sync")
        self.fill(300)
        self.client.pipeline([("FT.CREATE", "i", "SKIPINITIALSCAN", *SCHEMA), ("HSET", "d:1", "n", 2), ("HSET", "d:new", "n", 2)])
        self.create("j")
        self.check("j")
        self.assertCountEqual(self.must("FT.SEARCH", "i", "*", "NOCONTENT"), [2, b"d:1", b"d:new"])
        self.restart()
        self.check()
        self.must("FT.ALTER", "i", "SKIPINITIALSCAN", "SCHEMA", "ADD", "m", "TAG")
        self.check()


class HandOvers(Case):
    def test_a_rolling_restart_fails_no_query(self):
        pool = self.enterContext(ThreadPoolExecutor())      # a node dies with the thread that started it
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, cores=(2, 1, 1), copies_count=3))
        cluster.wait_settled()
        self.use(cluster[0])
        self.must("FT.CREATE", "i", *GRAPH)
        self.client.pipeline(writes(200))

        def restart_others():
            for node in cluster.nodes[1:]:
                node.end()
                node.start()
                cluster.wait_settled()

        restarts = pool.submit(restart_others)
        eventually(lambda: self.assertEqual(self.count(), 200) or restarts.done(), 200)
        restarts.result()

    def test_a_partition_moves_when_its_target_has_indexed_it(self):
        """A query that does not end keeps all nodes from indexing."""
        cluster = self.enterContext(Spread(*OPTIONS, partitions=16, copies_count=1))
        cluster.wait_settled()
        self.use(cluster[0])
        self.assertTrue(eventually(lambda: self.client.call("FT.CREATE", "i", "SKIPINITIALSCAN", "SCHEMA", "t", "TEXT") == OK, 30))
        for node in cluster.nodes[:2]:
            self.must("HSET", cluster.key_on(node), "t", " ".join(f"w{i}" for i in range(20000)))
        self.fill(200)
        self.assertEqual(self.count(), 202)
        before = share(cluster[2])
        self.must("CONFIG", "SET", "command-slice-elements", 1)
        with cluster[0].client(60) as slow:
            slow.send("FT.SEARCH", "i", "|".join(f"*q{i}*" for i in range(900)), "TIMEOUT", 0, "DIALECT", 2)
            for node in cluster.nodes[:2]:
                key = cluster.key_on(node, "probe")
                self.assertTrue(eventually(lambda: self.client.pipeline(
                    [("HINCRBY", key, "t", 1), ("FT.SEARCH", "i", "x", "TIMEOUT", 100)])[1].is_error(), 30))
            self.must("CLUSTER", "DRAIN", cluster[2].name)
            self.assertFalse(eventually(lambda: share(cluster[2]) < before, 0.3))
        self.assertTrue(eventually(lambda: share(cluster[2]) == 0, 60))
        self.assertEqual(self.count("w1"), 2)


if __name__ == "__main__":
    run()
