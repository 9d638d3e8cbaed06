#!/usr/bin/python3
"""Queries, writers and eviction do not wait for what an index can do later."""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from index_backlog import GRAPH, SLOW, figure, writes               # noqa: E402
from index_upkeep import OPTIONS, Case                              # noqa: E402
from spread_nodes import Spread, share                              # noqa: E402
from support.fixture import eventually, run                         # noqa: E402
from support.resp import OK                                         # noqa: E402

WORDS = " ".join(f"w{i}" for i in range(50))
QUERIES = [("FT.SEARCH", "i", query, "NOCONTENT", "WITHSCORES", "PARAMS", 2, "q", bytes(16), "DIALECT", 2)
           for query in ("*", "w1", "w1|w2*", "-@t:{x}", "@n:[0 9]", "*=>[KNN 3 @v $q]")] + [("FT.TAGVALS", "i", "t")]


class Removals(Case):
    def test_queries_neither_find_nor_wait_for_documents_that_are_not_freed_yet(self):
        self.start(*SLOW, cores=1)
        self.must("FT.CREATE", "i", *GRAPH, "text", "TEXT")
        documents = [(*it, "t", it[1], "text", WORDS) for it in writes(300)]
        self.client.pipeline([("SELECT", 1), *documents[:5], ("SELECT", 0), *documents[:5]])
        wanted = self.client.pipeline(QUERIES)
        records = figure(self.client.call("FT.INFO", "i"), "num_records")
        keys = [it[1] for it in documents[5:]]
        for burst in ([("DEL", *keys)], [("MULTI",), *(("PEXPIREAT", key, 1) for key in keys), ("EXEC",)], [("SWAPDB", 0, 1)]):
            self.must("CONFIG", "SET", "command-slice-elements", 0)
            self.client.pipeline(documents)
            self.assertEqual(self.count(), 300)
            self.must("CONFIG", "SET", "command-slice-elements", 1)
            described, *found = self.client.pipeline([*burst, ("FT.INFO", "i"), *QUERIES])[len(burst):]
            self.assertEqual(found, wanted)
            self.assertGreater(figure(described, "num_records"), records)
        self.assertTrue(eventually(lambda: figure(self.client.call("FT.INFO", "i"), "num_records") == records, 30))


class Previews(Case):
    def drain(self, **layout):
        """Each document counts once while it is in two indexes. Some are too large for a preview."""
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, **layout))
        cluster.wait_settled()
        self.use(cluster[0])
        self.assertTrue(eventually(lambda: self.client.call("FT.CREATE", "i", "SKIPINITIALSCAN", *GRAPH) == OK, 30))
        self.client.pipeline([*writes(200), *(("HSET", f"d:{i}", "t", "x" * 140000) for i in range(12))])

        def is_drained():
            n = self.client.pipeline([("HINCRBY", f"d:{i}", "n", 1) for i in range(20, 40)])[0].value
            self.assertEqual((self.count("@n:[1 inf]"), self.count(f"@n:[{n} {n}]")), (200, 20))
            return share(cluster[2]) == 0

        self.must("CLUSTER", "DRAIN", cluster[2].name)
        self.assertTrue(eventually(is_drained, 40) and is_drained())

    def test_in_a_cache(self):
        self.drain(cores=(2, 1, 1), copies_count=1)

    def test_with_copies(self):
        self.drain(cores=(2, 1, 1, 1), copies_count=3)


class FullTargets(Case):
    def fill_up(self, policy, limits=("64mb", "64mb", "1gb"), copies_count=1, dim=1024):
        """The keys of one partition of the third node fit into 64 MB, but their index does not."""
        cluster = self.enterContext(Spread(*OPTIONS, "--maxmemory-policy", policy, size=len(limits), partitions=8,
                                           copies_count=copies_count, start=False))
        for node, limit in zip(cluster.nodes, limits):
            node.options = [*node.options, "--maxmemory", limit]
        cluster.start()
        cluster.wait_settled()
        self.use(cluster[0])
        fields = " ".join(f"v AS v{i} VECTOR FLAT 6 TYPE FLOAT32 DIM {dim} DISTANCE_METRIC L2" for i in range(12))
        self.assertTrue(eventually(lambda: self.client.call("FT.CREATE", "i", "SCHEMA", *fields.split()) == OK, 30))
        tag, self.total = cluster.key_on(cluster[2]), 1500 * 1024 // dim
        self.client.pipeline([("HSET", f"{{{tag}}}{i}", "v", b"%04d" % i * dim) for i in range(self.total)])
        self.assertEqual(self.count(), self.total)
        return cluster

    def drain(self, policy, **layout):
        cluster = self.fill_up(policy, **layout)
        self.must("CLUSTER", "DRAIN", cluster[2].name)
        return cluster

    def test_documents_that_are_too_large_for_a_preview_count_too(self):
        cluster = self.drain("noeviction", dim=8192)
        self.assertTrue(eventually(lambda: self.count() and "its target has no memory" in cluster[2].log(), 40))
        self.assertEqual(self.count(), self.total)

    def check_copies(self, dim):
        """Queries never fail: the drain waits, and says why."""
        def says_why():
            return any(b"no memory to index" in node.call("CLUSTER", "STATUS").value for node in cluster.nodes)

        cluster = self.drain("noeviction", limits=("64mb", "64mb", "1gb", "64mb"), copies_count=3, dim=dim)
        self.assertTrue(eventually(lambda: self.count() and says_why(), 40))
        self.assertEqual(self.count(), self.total)
        self.assertGreater(share(cluster[2]), 0)

    def test_with_copies(self):
        self.check_copies(1024)

    def test_with_copies_of_large_documents(self):
        self.check_copies(8192)

    def test_a_partition_stays_if_its_index_does_not_fit(self):
        cluster = self.drain("noeviction")
        self.assertTrue(eventually(lambda: self.count() and "its target has no memory" in cluster[2].log(), 40))
        self.assertEqual(self.count(), 1500)
        for node in cluster.nodes[:2]:
            self.use(node)
            self.assertLess(self.info("used_memory_peak"), 65 << 20)

    def test_a_cache_evicts_for_it(self):
        cluster = self.drain("allkeys-lru")
        self.assertTrue(eventually(lambda: self.count() == self.must("DBSIZE") and share(cluster[2]) == 0, 40))
        self.assertIn(self.count(), range(1, 1500))


class Graphs(Case):
    def test_writers_owe_nothing_for_the_vectors_of_a_build(self):
        self.start("--search-max-unlinked", 300, *SLOW, cores=1)
        self.client.pipeline(writes(1000))
        self.must("FT.CREATE", "i", *GRAPH)
        more = [words for it in writes(1100)[1000:] for words in (it, ("FT.INFO", "i"))]
        replies = self.client.pipeline([("FT.SEARCH", "i", "*"), *more])
        self.assertGreater(figure(replies[-1], "unlinked_vectors"), figure(replies[2], "unlinked_vectors"))

    def test_eviction_does_not_wait_for_dead_vectors(self):
        def store(keys):
            replies = self.client.pipeline([words for key in keys for words in (("SETRANGE", key, 8000, "x"), ("EXPIRE", key, 999))])
            self.assertFalse(any(it.is_error() for it in replies))

        self.start("--maxmemory", "64mb", "--maxmemory-policy", "volatile-lru", cores=1)
        self.must("FT.CREATE", "i", *GRAPH)
        self.client.pipeline(writes(600))
        self.assertTrue(eventually(lambda: self.count() and self.info("search_unlinked_vectors") == 0, 60))
        for first in range(0, 9000, 100):
            store(range(first, first + 100))
        full = self.info("used_memory")
        self.must("CONFIG", "SET", "command-slice-elements", 1)
        self.must("DEL", *(f"d:{i}" for i in range(1, 600)))
        self.assertEqual(self.count(), 1)
        evicted = self.info("evicted_keys")
        store(range(9000, 9400))
        self.assertTrue(self.info("evicted_keys") > evicted or self.info("used_memory") < full + (2 << 20))


if __name__ == "__main__":
    run()
