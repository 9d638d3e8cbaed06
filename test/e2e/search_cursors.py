#!/usr/bin/python3
"""Cursors: results beyond the memory of a query, the limits of each user, and reads on any node."""

import itertools
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_proxy import Proxy                                                            # noqa: E402
from search_server import COUNT, PATIENT, TIMEOUT, Case, ask, ask_all, cursors_count, key  # noqa: E402
from spread_nodes import Spread, share                                                     # noqa: E402
from support.fixture import eventually, run, start_server                                  # noqa: E402
from support.resp import plain                                                             # noqa: E402

SMALL = (*PATIENT, "--search-max-memory", "200kb")
START = "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 3"
SORTED = f"FT.AGGREGATE i * LOAD * SORTBY 2 @n DESC MAX {COUNT} WITHCURSOR COUNT 3"
GROUPS = "FT.AGGREGATE i * LOAD 1 large GROUPBY 2 @n @large"
BY_SUM = f"{GROUPS} REDUCE SUM 1 @n AS s SORTBY 2 @s DESC MAX {COUNT} APPLY 0 AS large WITHCURSOR"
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

    def test_keys_that_only_order_the_rows_need_not_fit(self):
        ask_all(self.client, *(f"HSET d:{'k' * 1000}{n} n {n} g long" for n in range(100, 500)))
        line, rows = "FT.AGGREGATE i @g:{long} FILTER @n", [[b"n", b"%d" % n] for n in range(100, 500)]
        self.check(line, [1, *rows])
        self.check(f"{line} LIMIT 390 5 WITHCOUNT", [400, *rows[390:395]])
        self.check(f"{line} LIMIT 0 500 WITHCURSOR", [[1, *rows], 0])

    def test_groups_are_larger_than_a_query_may_be(self):
        self.assertIn(b"too much memory", ask(self.client, GROUPS))
        self.assertEqual(numbers(ask(self.client, f"{GROUPS} WITHCURSOR"), self.client), list(range(COUNT)))
        self.assertRegex(ask(self.client, f"{GROUPS}{' GROUPBY 1 @n' * 32} WITHCURSOR"), b"memory.*stages")
        self.assertEqual(cursors_count(self.client), 0)

    def test_each_pass_has_the_work_of_a_query(self):
        self.addCleanup(ask, self.client, "CONFIG SET search-max-steps 2000000000")
        self.check("CONFIG SET search-max-steps 100000", b"OK")
        self.assertEqual(numbers(ask(self.client, BY_SUM), self.client), list(reversed(range(COUNT))))
        self.check("CONFIG SET search-max-steps 1000", b"OK")
        self.assertIn(b"too much work", ask(self.client, BY_SUM))

    def test_a_late_read_answers_the_rows_that_it_has(self):
        timeouts = itertools.cycle((4, 16, 64, 256))   # one is enough for a pass, and not for all

        def ends_early():
            replies = [ask(self.client, f"{BY_SUM} TIMEOUT {next(timeouts)}")]
            while replies[-1] != TIMEOUT and replies[-1][1] != 0:
                self.assertGreater(len(replies[-1][0]), 1)
                replies.append(ask(self.client, f"FT.CURSOR READ i {replies[-1][1]}"))
            if replies[-1] == TIMEOUT:
                return False
            self.assertEqual([int(row[1]) for reply in replies for row in reply[0][1:]], list(reversed(range(COUNT))))
            return len(replies) > 1

        self.assertTrue(eventually(ends_early, 120))

    def test_the_nearest_are_larger_than_a_query_may_be(self):
        ask_all(self.client, "FT.DROPINDEX i", "FLUSHALL")
        self.check("FT.CREATE i SCHEMA n NUMERIC at VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2", b"OK")
        ask_all(self.client, *(f"HSET {key(n)} n {n} at {n % 100:02} large {'x' * 2000}" for n in range(COUNT)))
        nearest = sorted(BY_KEY, key=lambda n: (n // 10 % 10) ** 2 + (n % 10) ** 2)[:-5]
        start = ("FT.AGGREGATE", "i", f"*=>[KNN {COUNT - 5} @at $q AS d]")
        for stages, expected in (("", nearest), ("SORTBY 1 @d LIMIT 3 999", nearest[3:]),
                                 ("SORTBY 1 @n MAX 999", sorted(nearest))):
            words = (*start, *f"LOAD * {stages} PARAMS 2 q 00 DIALECT 2".split())
            self.assertIn(b"too much memory", plain(self.client.call(*words)))
            self.assertEqual(numbers(plain(self.client.call(*words, "WITHCURSOR")), self.client), expected)

    def test_more_cursors_than_a_tick_looks_at(self):
        self.addCleanup(ask, self.client, "CONFIG SET search-max-cursors 20 search-max-memory 200kb")
        self.check("CONFIG SET search-max-cursors 999 search-max-memory 9mb", b"OK")
        line = "FT.AGGREGATE i * INKEYS 2 d:a0 d:b1 WITHCURSOR COUNT 1"
        replies = ask_all(self.client, *[line] * 300, *[f"{line} MAXIDLE 1"] * 10)
        self.assertTrue(eventually(lambda: cursors_count(self.client) == 300, 30))
        self.assertEqual(ask_all(self.client, *(f"FT.CURSOR DEL i {reply[1]}" for reply in replies)),
                         [b"OK"] * 300 + [b"Cursor does not exist"] * 10)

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
        by_key, by_number, groups = ask_all(self.client, START, SORTED, f"{GROUPS} WITHCURSOR COUNT 3")
        added = self.cluster.add()
        self.assertTrue(eventually(lambda: share(added) >= 3 and self.cluster.is_settled(), 120))
        clients = [self.enterContext(node.client(60)) for node in self.cluster]
        self.assertEqual(numbers(by_key, *clients), BY_KEY)
        self.assertEqual(numbers(by_number, *clients), list(reversed(range(COUNT))))
        self.assertEqual(numbers(groups, *clients), list(range(COUNT)))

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


class Losses(Case):
    """Node 1 passes its reads on to node 0, which holds all rows of the cursor."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Spread(*PATIENT, partitions=16, start=False)
        cls.proxy = cls.enterClassContext(Proxy(cls.cluster))
        cls.enterClassContext(cls.cluster).start()
        cls.cluster.wait_settled()
        cls.node = cls.cluster[0]

    def read_losing(self, text):
        """Cuts the connection that carries the text. Returns the request and its reply."""
        def change(flow, data):
            if text in data:
                self.proxy.cut([flow])
            return data

        def has_run():
            replies.append(ask(other, line))
            return b"CLUSTERDOWN" not in replies[-1]

        cursor = ask(self.client, "FT.AGGREGATE i * GROUPBY 1 @n APPLY 1 AS marked WITHCURSOR COUNT 1")[1]
        line, replies, other = f"FT.CURSOR READ i {cursor}", [], self.enterContext(self.cluster[1].client(60))
        self.proxy.change = change
        self.assertTrue(eventually(has_run, 60))
        return line, replies[-1]

    def test_no_row_is_skipped(self):
        line, reply = self.read_losing(b"marked\r\n$1\r\n1")
        self.assertIn(b"has not answered", reply)
        self.assertIn(b"may be lost", ask(self.client, line))
        self.check(line.replace("READ", "DEL"), b"OK")

        line, reply = self.read_losing(b"\r\nACK\r\n")
        self.assertEqual(reply[0][1][:2], [b"n", b"1"])
        self.assertIn(b"may be lost", ask(self.client, line))


if __name__ == "__main__":
    run()
