#!/usr/bin/python3
"""Cursors: results beyond the memory of a query, the limits of each user, and reads on any node."""

import itertools
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from search_server import COUNT, PATIENT, Case, ask, ask_all, cursors_count, key  # noqa: E402
from spread_nodes import Spread, share                                            # noqa: E402
from support.fixture import eventually, run, start_server                         # noqa: E402

SMALL = (*PATIENT, "--search-max-memory", "200kb")
START = "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 3"
SORTED = f"FT.AGGREGATE i * LOAD * SORTBY 2 @n DESC MAX {COUNT} WITHCURSOR COUNT 3"
BY_KEY = sorted(range(COUNT), key=key)


def numbers(reply, *clients):
    """Reads a cursor to its end, from the clients in turn."""
    found = []
    for client in itertools.cycle(clients):
        assert isinstance(reply, list), reply
        found += [int(row[row.index(b"n") + 1]) for row in reply[0][1:]]
        if reply[1] == 0:
            break
        reply = ask(client, f"FT.CURSOR READ i {reply[1]} COUNT 20")
    return found


class LargeRows(Case):
    def setUp(self):
        super().setUp()
        ask_all(self.client, *(f"HSET {key(n)} large {'x' * 2000}" for n in range(COUNT)))


class OneNode(LargeRows):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(start_server(*SMALL, "--search-max-cursors", 20))

    def test_a_result_is_larger_than_a_query_may_be(self):
        clients = [self.connect() for _ in range(4)]
        self.assertIn(b"too much memory", ask(self.client, "FT.AGGREGATE i * LOAD *"))
        self.assertEqual(numbers(ask(self.client, START), *clients), BY_KEY)
        self.assertEqual(numbers(ask(self.client, f"{START} COUNT 9999"), *clients), BY_KEY)
        self.assertEqual(cursors_count(self.client), 0)

    def test_limits_are_for_each_user(self):
        groups = f"FT.AGGREGATE i * GROUPBY 1 @n APPLY '{'x' * 200}' AS x WITHCURSOR COUNT 1"
        for name, line, error in ("a", START, b"too many"), ("b", groups, b"OOM"), ("c", groups, b"OOM"):
            self.login(name, "+@all ~*")
            replies = ask_all(self.client, f"AUTH {name} pw", *[line] * 21)   # all on one core
            self.assertIsInstance(replies[1], list)
            self.assertIn(error, replies[-1])
        self.check("RESET", b"RESET")
        self.assertEqual(numbers(ask(self.client, START), self.client), BY_KEY)
        self.check("ACL DELUSER a b c", 3)
        self.assertTrue(eventually(lambda: cursors_count(self.client) == 0, 30))

    def test_an_error_ends_the_cursor(self):
        self.check(f"HSET {key(BY_KEY[-1])} x text", 1)
        cursor = ask(self.client, f"{START} APPLY exists(@x)&&@x+1")[1]
        replies = ask_all(self.client, *[f"FT.CURSOR READ i {cursor} COUNT 30"] * 9)
        errors = [reply for reply in replies if isinstance(reply, bytes)]
        self.assertIn(b"convert", errors[0])
        self.assertEqual(errors[1], b"Cursor not found")


class Scattered(LargeRows):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Spread(*SMALL, cores=(2, 1, 1), partitions=16, secret=True))
        cls.cluster.wait_settled()
        cls.node = cls.cluster[0]

    def setUp(self):
        super().setUp()
        # Cursors stream once the cluster's version has risen.
        self.assertTrue(eventually(lambda: isinstance(ask(self.client, START), list), 30))

    def test_any_node_continues_after_partitions_have_moved(self):
        by_key, by_number = ask_all(self.client, START, SORTED)
        added = self.cluster.add()
        self.assertTrue(eventually(lambda: share(added) >= 3 and self.cluster.is_settled(), 120))
        clients = [self.enterContext(node.client(60)) for node in self.cluster]
        self.assertEqual(numbers(by_key, *clients), BY_KEY)
        self.assertEqual(numbers(by_number, *clients), list(reversed(range(COUNT))))

    def test_another_node_serves_only_its_user(self):
        cursor = ask(self.client, START)[1]
        self.assertLess(cursor, 2 ** 53)
        self.node = self.cluster[1]
        own, other = self.connect(), self.login("other", "+@all ~*")
        self.check(f"FT.CURSOR READ i {cursor}", b"Cursor not found", other)
        self.check(f"FT.CURSOR DEL i {cursor}", b"Cursor does not exist", other)
        self.check(f"FT.CURSOR READ i {cursor} COUNT x", b"Bad value for COUNT", own)
        for wrong in 0, cursor + 200, cursor + 256, 2 ** 64 - 1:
            self.check(f"FT.CURSOR READ i {wrong}", b"Cursor not found", own)
        portion = ask_all(own, "HELLO 3", f"FT.CURSOR READ i {cursor}")[1][0]
        self.assertEqual((len(portion[b"results"]), portion[b"total_results"]), (3, COUNT))
        self.check(f"FT.CURSOR DEL i {cursor}", b"OK", own)
        self.check(f"FT.CURSOR READ i {cursor}", b"Cursor not found")


if __name__ == "__main__":
    run()
