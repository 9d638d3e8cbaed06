#!/usr/bin/python3
"""Queries, writers and eviction do not wait for what an index can do later."""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from index_backlog import GRAPH, SLOW, figure, writes               # noqa: E402
from index_upkeep import Case                                       # noqa: E402
from support.fixture import eventually, run                         # noqa: E402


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
