#!/usr/bin/python3
"""What a search leaves behind: uses of keys for eviction, and the documents that a user may read."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from search_server import ask, ask_all          # noqa: E402
from spread_nodes import Spread                 # noqa: E402
from support.fixture import run, start_server   # noqa: E402

COUNTING = ("--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", 0, "--lfu-decay-time", 0)


def fill(client, count):
    ask_all(client, *(f"HSET {n} n {n} t word{n:03}" for n in range(count)))
    ask(client, "FT.CREATE i SCHEMA n NUMERIC t TEXT")


class Uses(unittest.TestCase):
    def check_uses(self, client):
        def counters():
            return ask_all(client, *(f"OBJECT FREQ {n}" for n in range(40)))

        def check(line, used):
            expected = [counter + (n in used) for n, counter in enumerate(counters())]
            self.assertIsInstance(ask(client, line), list)
            self.assertEqual(counters(), expected, line)

        fill(client, 40)
        check("FT.SEARCH i * SORTBY t NOCONTENT", ())
        self.assertEqual(set(counters()), {5})
        check("FT.SEARCH i * SORTBY n", range(10))
        check("FT.SEARCH i * SORTBY t LIMIT 3 2 RETURN 1 n", (3, 4))
        check("FT.SEARCH i word007", (7,))
        check("FT.AGGREGATE i word01* LOAD 1 @t", range(10, 20))
        check("FT.AGGREGATE i * LOAD 1 @t GROUPBY 1 @t", ())
        ask(client, "CLIENT NO-TOUCH ON")
        check("FT.SEARCH i * LIMIT 0 40", ())
        check("FT.AGGREGATE i * LOAD *", ())

    def test_returned_documents_are_used(self):
        with start_server(*COUNTING) as server, server.client(60) as client:
            self.check_uses(client)

    def test_also_on_other_nodes(self):
        with Spread(*COUNTING, cores=(1, 1, 1), partitions=8) as cluster:
            cluster.wait_settled()
            self.check_uses(self.enterContext(cluster[0].client(60)))


class Rights(unittest.TestCase):
    def test_a_change_of_rights_counts_at_once(self):
        client = self.enterContext(self.enterContext(start_server()).client(60))
        fill(client, 1000)
        for rules, total in (("~1*", 111), ("~2?", 10), ("~1* ~22*", 122), ("%W~1* ~22*", 11),
                             ("~22* (~1* +ft.search)", 122), ("~22* (~1* +get)", 11)):
            self.assertEqual(ask(client, f"ACL SETUSER default resetkeys clearselectors {rules}"), b"OK")
            self.assertEqual(ask(client, "FT.SEARCH i * LIMIT 0 0"), [total], rules)


if __name__ == "__main__":
    run()
