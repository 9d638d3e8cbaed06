#!/usr/bin/python3
"""Queries go on while the documents get the fields of an FT.ALTER, and while those of a SWAPDB are indexed."""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from index_backlog import GRAPH, figure, writes                     # noqa: E402
from index_upkeep import OPTIONS, Case, Cluster                     # noqa: E402
from spread_nodes import Spread                                     # noqa: E402
from support.fixture import eventually, run                         # noqa: E402
from support.resp import OK, plain                                  # noqa: E402

COUNT = 300
FEW = ("--search-max-pending", 20)          # a core with more keys does not index them at once
WORDS = " ".join(f"w{i}" for i in range(40))


def counting(query, name="i"):
    return ("FT.SEARCH", name, query, "LIMIT", 0, 0)


class Layouts:
    """Runs `check_on` with all nodes, and a client of one that does not lead."""

    def test_one_node(self):
        self.start(*FEW)
        self.check_on([self.server])

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster(*OPTIONS, *FEW, "--partitions", 8, cores=(1, 2, 1)))
        cluster.wait_ready()
        self.use(cluster.others(cluster.wait_leader())[0])
        self.check_on(cluster.nodes)

    def spread(self, copies_count):
        cluster = self.enterContext(Spread(*OPTIONS, *FEW, partitions=8, cores=(1, 2, 1), copies_count=copies_count))
        cluster.wait_settled()
        self.use(cluster[1])
        self.check_on(cluster.nodes)

    def test_in_a_spread_cache(self):
        self.spread(1)

    def test_spread_with_copies(self):
        self.spread(3)

    def slow_down(self, nodes, elements):
        for node in nodes:
            with node.client(60) as client:
                self.assertEqual(client.call("CONFIG", "SET", "command-slice-elements", elements), OK)


class Alter(Layouts, Case):
    n = 1

    def prepare(self):
        self.assertTrue(eventually(lambda: self.client.call("FT.CREATE", "i", *GRAPH, "text", "TEXT") == OK, 30))
        self.must("FT.ALIASADD", "a", "i")
        self.client.pipeline([(*it, "text", WORDS, "more", "old words", "m", i) for i, it in enumerate(writes(COUNT))])
        self.assertEqual(self.count(), COUNT)

    def is_overtaken(self, node):
        """Whether a query that began after two FT.ALTERs in a row was answered before their end."""
        self.n += 1
        n, is_overtaken = self.n, False
        with node.client(60) as writer, ThreadPoolExecutor() as pool:
            replies = pool.submit(writer.pipeline, [
                ("FT.ALTER", "i", "SCHEMA", "ADD", "m", "AS", f"m{n}", "NUMERIC"),
                ("FT.ALTER", "a", "SCHEMA", "ADD", "text", "AS", f"text{n}", "TEXT", "SORTABLE"),
                counting(f"@text{n}:w7 @m{n}:[0 inf]")])
            while not replies.done():
                before, m, everything, after = self.client.pipeline(
                    [("FT.INFO", "i"), ("HINCRBY", "d:0", "n", 1), counting("w7", "a"), ("FT.INFO", "i")])
                self.assertEqual((plain(everything), self.count(f"@n:[{m.value} {m.value}]")), ([COUNT], 1))
                is_overtaken |= f"text{n}" in str(plain(before)) and figure(after, "indexing") == 1
            self.assertEqual(replies.result()[:2], [OK, OK])
            self.assertEqual(plain(replies.result()[2]), [COUNT])
        return is_overtaken

    def check_on(self, nodes):
        self.prepare()
        self.slow_down(nodes, 1)
        self.assertTrue(any(self.is_overtaken(nodes[0]) for _ in range(10)))
        self.assertEqual(figure(self.client.call("FT.INFO", "i"), "indexing"), 0)

    def test_whatever_names_a_new_field_waits(self):
        self.start(*FEW)
        self.prepare()
        self.slow_down([self.server], 1)
        vector = "v VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2".split()
        top = [b"d:%d" % i for i in range(COUNT - 1, COUNT - 10, -1)]
        for field, query, wanted in (
                (("m", "AS", "f0", "NUMERIC"), ("FT.SEARCH", "i", "*", "NOCONTENT", "SORTBY", "f0", "DESC", "LIMIT", 0, 9), [COUNT, *top]),
                (("m", "AS", "f1", "NUMERIC"), (*counting("*"), "FILTER", "f1", 0, COUNT), [COUNT]),
                (("more", "AS", "f2", "TEXT"), (*counting("old"), "INFIELDS", 1, "f2"), [COUNT]),
                (("m", "AS", "f3", "NUMERIC"), ("FT.AGGREGATE", "i", "*", "GROUPBY", 0, "REDUCE", "SUM", 1, "@f3", "AS", "s"),
                 [1, [b"s", b"%d" % sum(range(COUNT))]]),
                (("more", "AS", "f4", "TAG", "INDEXMISSING"), (*counting("ismissing(@f4)"), "DIALECT", 2), [0]),
                (("v", "AS", "f5", *vector[1:]), (*counting("*=>[KNN 999 @f5 $q]"), "PARAMS", 2, "q", bytes(16), "DIALECT", 2), [COUNT]),
                (("m", "AS", "f6", "TAG"), ("FT.TAGVALS", "i", "f6"), sorted(b"%d" % i for i in range(COUNT)))):
            reply = plain(self.client.pipeline([("FT.ALTER", "i", "SCHEMA", "ADD", *field), query])[1])
            self.assertEqual(sorted(reply) if query[0] == "FT.TAGVALS" else reply, wanted, query)

    def test_deletions_and_a_drop_meanwhile(self):
        self.start(*FEW)
        self.prepare()
        self.slow_down([self.server], 1)
        replies = self.client.pipeline([
            ("FT.ALTER", "i", "SCHEMA", "ADD", "more", "TAG"), ("DEL", *(f"d:{i}" for i in range(100))), counting("*"),
            ("FT.ALTER", "i", "SCHEMA", "ADD", "m", "TAG"), ("FT.DROPINDEX", "i", "DD"), ("DBSIZE",), ("FT._LIST",)])
        self.assertEqual([plain(replies[i]) for i in (2, 5, 6)], [[COUNT - 100], 0, []])

    def test_without_memory_only_the_new_field_is_refused(self):
        self.start(*FEW)
        self.must("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
        self.client.pipeline([("HSET", f"d:{i}", "n", 1, "v", b"%04d" % i * 1024) for i in range(COUNT)])
        self.assertEqual(self.count(), COUNT)
        self.must("CONFIG", "SET", "maxmemory", self.info("used_memory") + (4 << 20))
        fields = " ".join(f"v AS v{i} VECTOR FLAT 6 TYPE FLOAT32 DIM 1024 DISTANCE_METRIC L2" for i in range(12))
        self.must("FT.ALTER", "i", "SCHEMA", "ADD", *fields.split(), "n", "AS", "m", "NUMERIC")
        self.assertIn("OOM the index is incomplete", str(self.client.call(*counting("@m:[1 1]"))))
        self.must("DEL", "d:0")
        self.assertEqual(self.count("@n:[1 1]"), COUNT - 1)
        self.must("CONFIG", "SET", "maxmemory", 0)
        self.assertEqual(self.count("@m:[1 1]"), COUNT - 1)

    def test_a_field_that_the_filter_names_changes_the_documents(self):
        self.start(*FEW)
        self.must("FT.CREATE", "i", "ON", "JSON", "FILTER", '@k=="y"', "SCHEMA", "$.t", "AS", "t", "TEXT")
        self.client.pipeline([("JSON.SET", i, "$", '{"k":"y","t":"%s"}' % WORDS) for i in range(COUNT)])
        self.assertEqual(self.count(), 0)
        self.slow_down([self.server], 8)
        replies = self.client.pipeline([("FT.ALTER", "i", "SCHEMA", "ADD", "$.k", "AS", "k", "TAG"), counting("*")])
        self.assertEqual(plain(replies[1]), [COUNT], replies)


class Swap(Layouts, Case):
    n = 0

    def prepare(self):
        """The databases have half of their keys in common. The field n is the first number of the database."""
        for name in "ij":
            self.assertTrue(eventually(lambda: self.client.call("FT.CREATE", name, "SCHEMA", "n", "NUMERIC", "t", "TEXT") == OK, 30))
        for db in (1, 0):
            self.client.pipeline([("SELECT", db), *(("HSET", i + db * COUNT // 2, "n", db, "t", WORDS) for i in range(COUNT))])
        self.assertEqual(self.count(), COUNT)

    def is_overtaken(self, node):
        """Whether a query that began after the swap was answered before all keys were indexed."""
        self.n = 1 - self.n
        counts = []
        with node.client(60) as writer, ThreadPoolExecutor() as pool:
            reply = pool.submit(writer.call, "SWAPDB", 0, 1)
            while not reply.done():
                if self.must("HGET", COUNT - 1, "n") == b"%d" % self.n:
                    count, *found = self.must("FT.SEARCH", "i", "*", "RETURN", 1, "n")
                    self.assertEqual(found[1::2], [[b"n", b"%d" % self.n]] * min(count, 10))
                    self.assertEqual(self.count(f"-@n:[{self.n} {self.n}]"), 0)
                    counts.append(count)
            self.assertEqual(reply.result(), OK)
        self.assertEqual([self.count(f"@n:[{self.n} {self.n}]", name) for name in "ij"], [COUNT, COUNT])
        return min(counts, default=COUNT) < COUNT

    def check_on(self, nodes):
        self.prepare()
        self.slow_down(nodes, 8)
        for node in nodes:
            self.assertTrue(any(self.is_overtaken(node) for _ in range(5)))
        for swaps in ([("SWAPDB", 1, 0)], [("SWAPDB", 0, 1)] * 2, [("MULTI",), ("SWAPDB", 0, 1), ("SWAPDB", 1, 2), ("EXEC",)]):
            self.assertEqual(plain(self.client.pipeline([*swaps, counting("*")])[-1]), [COUNT], swaps)

    def test_one_node_with_one_core(self):
        self.start(*FEW, cores=1)
        self.check_on([self.server])

    def test_a_write_during_the_build_is_found_and_its_key_stays_observed(self):
        self.start()
        self.prepare()
        self.slow_down([self.server], 8)
        with self.server.client(60) as writer:
            writer.send("SWAPDB", 0, 1)
            self.assertTrue(eventually(lambda: self.must("HGET", COUNT - 1, "n") == b"1", 30, pause=0))
            replies = self.client.pipeline([*(("HSET", COUNT + i, "n", 2) for i in range(20)), counting("@n:[2 2]")])
            self.assertEqual(plain(replies[-1]), [20])
            self.must("CONFIG", "SET", "maxmemory", 1)   # the walk stops, and may not have met these keys
            self.assertEqual(writer.read(), OK)
        time.sleep(0.3)   # key events end at a tick
        self.client.pipeline([*(("DEL", COUNT + i) for i in range(20)), ("CONFIG", "SET", "maxmemory", 0)])
        self.assertEqual(self.count(), COUNT - 20)

    def test_a_drop_lets_the_reply_go(self):
        self.start()
        self.prepare()
        self.slow_down([self.server], 8)
        with self.server.client(60) as writer:
            writer.send("SWAPDB", 0, 1)
            self.assertTrue(eventually(lambda: self.must("HGET", COUNT - 1, "n") == b"1", 30, pause=0))
            self.client.pipeline([("FT.DROPINDEX", "j"), ("FT.DROPINDEX", "i", "DD")])
            self.assertEqual(writer.read(), OK)
        self.assertEqual(self.must("DBSIZE"), 0)

    def test_lack_of_memory_lets_the_reply_go(self):
        self.start()
        self.prepare()
        self.must("CONFIG", "SET", "maxmemory", 1)
        self.must("SWAPDB", 0, 1)
        self.assertIn("OOM the index is incomplete", str(self.client.call(*counting("*"))))
        self.must("CONFIG", "SET", "maxmemory", 0)
        self.assertEqual(self.count("@n:[1 1]"), COUNT)


if __name__ == "__main__":
    run()
