#!/usr/bin/python3
"""The way of a query: order, rights, cursors and limits, on one node and in each kind of cluster."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from spread_nodes import Spread, share                      # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.resp import plain                              # noqa: E402
from support.rest import Rest                               # noqa: E402
from support.server import free_port                        # noqa: E402

COUNT = 200
TIMEOUT = b"Timeout limit was reached"
CURSOR = "FT.AGGREGATE i * LOAD 1 @n SORTBY 2 @n ASC LIMIT 0 1000 WITHCURSOR COUNT 30"
PATIENT = ("--search-timeout", 0)


def ask(client, line):
    return plain(client.call(*line.split()))


def ask_all(client, *lines):
    return [plain(reply) for reply in client.pipeline([line.split() for line in lines])]


def key(n):
    return f"d:{'ab'[n % 2]}{n}"


def fill(client, count=COUNT):
    ask_all(client, *(f"HSET {key(n)} n {n} g {'ab'[n % 2]} t word" for n in range(count)))


def figure(client, name):
    info = ask(client, "FT.INFO i")
    return int(info[info.index(name) + 1])


def cursors_count(client):
    info = ask(client, "FT.INFO i")
    stats = info[info.index(b"cursor_stats") + 1]
    return int(stats[stats.index(b"index_total") + 1])


class Case(unittest.TestCase):
    """Each test begins with the index `i` of COUNT documents."""

    def connect(self):
        return self.enterContext(self.node.client(60))

    def setUp(self):
        self.client = self.connect()
        ask_all(self.client, "FT.DROPINDEX i", "FLUSHALL")
        self.check("FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC SORTABLE g TAG t TEXT", b"OK")
        fill(self.client)

    def check(self, line, expected, client=None):
        self.assertEqual(ask(client or self.client, line), expected, line)

    def login(self, name, rules):
        client = self.connect()
        self.check(f"ACL SETUSER {name} reset on >pw {rules}", b"OK")
        self.assertTrue(eventually(lambda: ask(client, f"AUTH {name} pw") == b"OK", 30))
        return client


class Everywhere:
    def test_pipelined_writes_are_seen(self):
        lines = [line for n in range(20)
                 for line in (f"HSET d:new{n} g new", "FT.SEARCH i @g:{new} LIMIT 0 0")]
        self.assertEqual(ask_all(self.client, *lines)[1::2], [[n + 1] for n in range(20)])
        self.assertEqual(figure(self.client, b"num_docs"), COUNT + 20)

    def test_several_rounds(self):
        self.check("FT.SEARCH i word SORTBY n LIMIT 150 1 RETURN 1 g", [COUNT, b"d:a150", [b"g", b"a"]])
        found = ask(self.client, f"FT.SEARCH i word WITHSCORES NOCONTENT LIMIT 0 {COUNT}")
        self.assertEqual((len(set(found[1::2])), len(set(found[2::2]))), (COUNT, 1))

    def test_errors(self):
        self.check("FT.SEARCH none *", b"none: no such index")
        self.check("FT.INFO none", b"Unknown index name")
        self.check("FT.DROPINDEX none DD", b"Unknown index name")
        self.assertIn(b"unknown command", ask(self.client, "@search 0 0 0 9 0 x FT.INFO i"))
        self.assertIn(b"not allowed", ask(self.client, "EVAL return(redis.call('FT.INFO','i')) 0"))

    def test_transactions(self):
        count = "FT.SEARCH i * LIMIT 0 0"
        self.assertEqual(ask_all(self.client, "MULTI", count, "PING", count, "EXEC")[-1],
                         [[COUNT], b"PONG", [COUNT]])
        for lines in (["MULTI", "DEL d:a0"], ["WATCH d:a0", "MULTI"]):
            self.assertRegex(ask_all(self.client, *lines, count, "EXEC")[-1], b"^EXECABORT.*index")
        self.assertIn("transaction", str(ask_all(self.client, "MULTI", "FT.DROPINDEX i DD", "EXEC")))
        self.check(count, [COUNT])

    def test_key_patterns(self):
        half = self.login("half", "+@all ~d:a* %W~d:b* (+get ~*)")
        self.check("FT.SEARCH i * SORTBY n DESC NOCONTENT LIMIT 0 1", [COUNT // 2, b"d:a198"], half)
        self.check("FT.TAGVALS i g", [b"a"], half)
        self.assertEqual(figure(half, b"num_docs"), COUNT // 2)
        self.assertIn(b"NOPERM", ask(self.login("reader", "+@all %R~*"), "FT.DROPINDEX i DD"))
        self.assertIn(b"NOPERM", ask(half, "FT.DROPINDEX i DD"))
        self.check("DBSIZE", COUNT)
        self.check("FT.DROPINDEX i DD", b"OK", self.login("writer", "+@all ~d:a* %W~d:*"))
        self.check("DBSIZE", COUNT // 2)

    def test_a_cursor_is_read_on_any_connection(self):
        rows, cursor = ask(self.client, CURSOR)
        self.check(f"FT.CURSOR READ i {cursor}", b"Cursor not found", self.login("other", "+@all ~*"))
        while cursor:
            more, cursor = ask(self.connect(), f"FT.CURSOR READ i {cursor} COUNT 50")
            rows += more[1:]
        self.assertEqual(rows[1:], [[b"n", b"%d" % n] for n in range(COUNT)])

    def test_drop_with_documents(self):
        fill(self.client, 2500)
        self.assertEqual(ask_all(self.client, "SET d:text v", "FT.DROP i", "DBSIZE", "FT._LIST"),
                         [b"OK", b"OK", 1, []])


class OneNode(Everywhere, Case):
    @classmethod
    def setUpClass(cls):
        cls.http_port = free_port()
        cls.node = cls.enterClassContext(start_server(*PATIENT, "--http-port", cls.http_port))

    def configure(self, name, value):
        before = ask(self.client, f"CONFIG GET {name}")[1].decode()
        self.addCleanup(self.check, f"CONFIG SET {name} {before}", b"OK")
        self.check(f"CONFIG SET {name} {value}", b"OK")

    def test_a_locked_value_is_waited_for(self):
        script, patient, leaver = self.connect(), self.connect(), self.connect()
        query = "FT.SEARCH i * SORTBY n LIMIT 0 1 RETURN 1 g"
        self.configure("busy-reply-threshold", 1)
        self.check("FT.SEARCH i * LIMIT 0 0", [COUNT])
        script.send("EVAL", "while true do end", 1, key(0))
        self.assertTrue(eventually(lambda: self.client.call("HLEN", key(0)).is_error(), 30))
        patient.send(*query.split())
        self.check(f"{query} TIMEOUT 20", TIMEOUT)
        self.check("FT.SEARCH i * LIMIT 0 0", [COUNT])
        leaver.send(*"FT.AGGREGATE i * LOAD *".split())
        self.check("CONFIG RESETSTAT", b"OK")
        leaver.close()
        self.assertTrue(eventually(lambda: b"ft.aggregate" in ask(self.client, "INFO commandstats"), 30))
        self.check("SCRIPT KILL", b"OK")
        self.assertEqual(plain(patient.read()), [COUNT, b"d:a0", [b"g", b"a"]])

    def test_limits(self):
        self.client.call("HSET", key(0), "large", "x" * 200000)
        self.configure("search-max-memory", "64kb")
        self.assertIn(b"too much memory", ask(self.client, "FT.SEARCH i * SORTBY n"))
        fill(self.client, 3000)
        self.configure("search-max-steps", 1000)
        self.assertIn(b"too much work", ask(self.client, "FT.AGGREGATE i * GROUPBY 1 @g"))

    def test_queries_wait_for_their_turn(self):
        self.configure("search-max-queries", 1)
        clients = [self.connect() for _ in range(20)]
        for client in clients:
            client.send(*"FT.SEARCH i word LIMIT 0 0".split())
        self.assertEqual([plain(client.read()) for client in clients], [[COUNT]] * 20)

    def test_cursors_end(self):
        cursor = ask(self.client, CURSOR)[1]
        self.check(f"FT.CURSOR DEL i {cursor}", b"OK")
        self.check(f"FT.CURSOR DEL i {cursor}", b"Cursor does not exist")
        cursor = ask(self.client, f"{CURSOR} MAXIDLE 1")[1]
        self.assertTrue(eventually(lambda: cursors_count(self.client) == 0, 30))
        self.check(f"FT.CURSOR READ i {cursor}", b"Cursor not found")
        self.configure("search-max-cursors", 0)
        self.assertIn(b"too many cursors", ask(self.client, CURSOR))

    def test_a_cursor_ends_with_its_index(self):
        create, start = "FT.CREATE j SCHEMA n NUMERIC", "FT.AGGREGATE j * WITHCURSOR COUNT 1"
        cursor = ask_all(self.client, create, start)[1][1]
        self.assertEqual(ask_all(self.client, "FT.DROPINDEX j", create), [b"OK"] * 2)
        self.check(f"FT.CURSOR READ j {cursor}", b"Cursor not found")
        self.configure("search-max-cursors", 1)
        self.assertTrue(eventually(lambda: isinstance(ask(self.client, start), list), 30))

    def test_a_deletion_does_not_follow_its_alias(self):
        old_count, dropper = 20000, self.connect()
        ask_all(self.client, "FT.CREATE old PREFIX 1 old: SCHEMA n NUMERIC", "FT.ALIASADD live old",
                *(f"HSET old:{n} n 1" for n in range(old_count)))
        dropper.send("FT.DROPINDEX", "live", "DD")
        self.assertTrue(eventually(lambda: ask(self.client, "DBSIZE") < COUNT + old_count, 60, pause=0))
        self.check("FT.ALIASUPDATE live i", b"OK")
        self.assertRegex(plain(dropper.read()), b"^OK|changed during the deletion")
        self.check("FT.SEARCH i * LIMIT 0 0", [COUNT])

    def test_monitor_slowlog_and_rest(self):
        monitor = self.connect()
        self.configure("slowlog-log-slower-than", 0)
        self.check("MONITOR", b"OK", monitor)
        self.check("FT.SEARCH i * LIMIT 0 0", [COUNT])
        self.assertIn(b"FT.SEARCH", plain(monitor.read()))
        self.assertEqual(ask(self.client, "SLOWLOG GET 1")[0][3][0], b"FT.SEARCH")
        with Rest(self.http_port) as rest:
            self.assertEqual(rest.ask("/", "FT.SEARCH i * LIMIT 0 0".split()),
                             (200, {"result": [COUNT]}))

    def test_config(self):
        self.check("FT.CONFIG GET timeout", [[b"TIMEOUT", b"0"]])
        self.check("FT.CONFIG SET ON_TIMEOUT FAIL", b"OK")
        self.assertIn(b"always fails", ask(self.client, "FT.CONFIG SET ON_TIMEOUT RETURN"))


class OnAFollower(Everywhere, Case):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(*PATIENT, "--durability", "sync", cores=2, secret=True))
        cls.node = cluster.others(cluster.wait_leader())[0]
        cluster.wait_ready()


class Scattered(Everywhere, Case):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Spread(*PATIENT, cores=(2, 1, 1), partitions=16, secret=True))
        cls.cluster.wait_settled()
        cls.node = cls.cluster[0]

    def test_each_document_is_found_once_while_partitions_move(self):
        expected = [COUNT, *(key(n).encode() for n in range(COUNT))]
        node = self.cluster.add()

        def has_moved():
            for _ in range(10):
                self.check(f"FT.SEARCH i * SORTBY n NOCONTENT LIMIT 0 {COUNT}", expected)
            return share(node) >= 3 and self.cluster.is_settled()

        self.assertTrue(eventually(has_moved, 120, pause=0))


if __name__ == "__main__":
    run()
