#!/usr/bin/python3
"""Time series: their replies, rules and queries on one node and on several, and random commands beside a model."""

import os
import random
import re
import struct
import sys
import tempfile

import redis

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import ServerCase, affordable, eventually, run, start_server
from support.resp import OK, array, number, plain, status
from support.series_model import Model, Refused, agrees

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "time-series.md")
KEYS = [f"series:{index}" for index in range(8)]
ADD_ALL = "return redis.call(unpack(ARGV))"


def ask(client, line):
    return plain(client.call(*line.split()))


def facts(client, key):
    fields = ask(client, f"TS.INFO {key}")
    return dict(zip((it.decode() for it in fields[::2]), fields[1::2]))


class Case(ServerCase):
    def ask(self, *lines):
        replies = [self.client.call(*line.split()) for line in lines]
        self.assertFalse([it for it in replies if it.is_error()])
        return plain(replies[-1])

    def check_stream(self, clients, model, count):
        """Single commands, transactions and scripts, through any of the clients; and pipelines of those."""
        chance = model.chance
        while count > 0:
            drawn = [model.draw() for _ in range(chance.choice([1, 5, 30]))]
            requests, way = [words for words, _ in drawn], chance.choice(["plain"] * 3 + ["multi", "script"])
            client = chance.choice(clients)
            if way == "multi" and all(len(it) > 1 for it in requests):
                replies = client.pipeline([("MULTI",), *requests, ("EXEC",)])[-1].value
            elif len(clients) > 1:   # over nodes, a pipeline keeps only the order of each key
                replies = [client.call(*["EVAL", ADD_ALL, 0] * (way == "script"), *it) for it in requests]
            else:
                replies = client.pipeline([(*["EVAL", ADD_ALL, 0] * (way == "script"), *it) for it in requests])
            self.assertEqual(len(replies), len(drawn), replies)
            for (words, expected), reply in zip(drawn, replies):
                self.assertTrue(agrees(reply, expected), f"{way} {words[:40]}:\n{plain(reply)}\n{expected}"[:4000])
            count -= len(drawn)

    def check_contents(self, client, model):
        for key in model.keys:
            expected = [list(it) for it in model.samples(key, True)] if key in model.all else Refused
            self.assertTrue(agrees(client.call("TS.RANGE", key, "-", "+", "LATEST"), expected), key)


class Replies(Case):
    def test_shapes(self):
        self.ask("TS.ADD a 10 1.5 LABELS room hall kind heat", "TS.ADD b 10 2 LABELS room hall", "TS.ADD b 20 nan")
        self.check(array(number(10), status("1.5")), "TS.GET", "a")
        self.check(status("TSDB-TYPE"), "TYPE", "a")
        self.assertEqual(self.ask("TS.MGET SELECTED_LABELS kind FILTER room=hall"),
                         [[b"a", [[b"kind", b"heat"]], [10, b"1.5"]], [b"b", [[b"kind", None]], [20, b"NaN"]]])
        self.assertEqual(self.ask("TS.MRANGE - 15 WITHLABELS FILTER room=hall GROUPBY room REDUCE max"),
                         [[b"room=hall", [[b"room", b"hall"], [b"__reducer__", b"max"], [b"__source__", b"a,b"]],
                           [[10, b"2"]]]])
        self.assertEqual(self.ask("TS.MRANGE 15 + EXCLUDEEMPTY FILTER room=hall"), [[b"b", [], [[20, b"NaN"]]]])
        self.assertEqual(self.ask("TS.NREVRANGE 2 a b - +"), [[20, [b"NaN", b"NaN"]], [10, [b"1.5", b"2"]]])
        self.assertEqual(self.ask("TS.NRANGE 2 a b - + AGGREGATION min,count countall 100"),
                         [[0, [b"1.5", b"1", b"2"]]])
        self.assertEqual(self.ask("TS.QUERYLABELS LABELS"), [b"kind", b"room"])
        self.assertEqual(self.ask("TS.QUERYLABELS VALUES room FILTER kind=heat"), [b"hall"])
        self.assertEqual(self.ask("TS.INFO a DEBUG")[-3:], [b"a", b"Chunks", [
            [b"startTimestamp", 10, b"endTimestamp", 10, b"samples", 1, b"size", 32, b"bytesPerSample", b"32"]]])

    def test_redis_py_in_both_protocols(self):
        for protocol in (2, 3) if redis.VERSION >= (5,) else (2,):
            self.ask("FLUSHALL")
            with redis.Redis(port=self.server.port, decode_responses=True,
                             **{"protocol": 3} if protocol == 3 else {}) as client:
                series = client.ts()
                series.create("a", retention_msecs=500, labels={"x": "1"})
                series.create("b")
                series.createrule("a", "b", "avg", 10)
                self.assertEqual(series.madd([("a", 1, 1), ("a", 2, 2), ("a", 11, 5)]), [1, 2, 11])
                self.assertEqual(tuple(series.get("b")), (0, 1.5))
                self.assertEqual(series.mrange("-", 1, ["x=1"], with_labels=True),
                                 [{"a": [{"x": "1"}, [(1, 1.0)]]}] if protocol == 2
                                 else {"a": [{"x": "1"}, {"aggregators": []}, [[1, 1.0]]]})
                rules = series.info("a").rules if protocol == 2 else series.info("a")["rules"]
                self.assertEqual(rules, [["b", 10, "AVG", 0]] if protocol == 2 else {"b": [10, "AVG", 0]})

    def test_resp3(self):
        client = self.connect(protocol=3)
        self.ask("TS.ADD a 10 1.5 LABELS room hall")
        self.assertEqual(client.call("TS.QUERYINDEX", "room=hall").kind, "~")
        self.assertEqual(client.call("TS.GET", "a").value[1].kind, ",")
        self.assertEqual(list(ask(client, "TS.MGET WITHLABELS FILTER room=hall")[b"a"][0].items()),
                         [(b"room", b"hall")])
        self.assertEqual(ask(client, "TS.MRANGE 0 1 AGGREGATION min,max 5 FILTER room=hall"),
                         {b"a": [{}, {b"aggregators": [b"min", b"max"]}, []]})
        self.assertEqual(ask(client, "TS.MRANGE 0 1 FILTER room=hall GROUPBY room REDUCE sum"),
                         {b"room=hall": [{}, {b"reducers": [b"sum"]}, {b"sources": [b"a"]}, []]})

    def test_mistakes_change_nothing(self):
        self.ask("SET s x", "TS.ADD a 100 1 RETENTION 10", "TS.MADD a 101 1", "TS.ADD far 0 1", "TS.ADD far 9000000000000 1")
        before = self.ask("DUMP a")
        for part, line in (("WRONGTYPE", "TS.GET s"), ("not a TSDB key", "TS.ADD s 1 1"), ("already exists", "TS.CREATE a"),
                           ("does not exist", "TS.RANGE k - +"), ("does not exist", "TS.NRANGE 2 a k - +"),
                           ("invalid value", "TS.ADD k 1 inf"), ("invalid timestamp", "TS.ADD k -1 1"),
                           ("RETENTION", "TS.CREATE k RETENTION -1"), ("CHUNK_SIZE", "TS.ALTER a CHUNK_SIZE 49"),
                           ("LABELS", "TS.ADD k 1 1 LABELS x"), ("LABELS", "TS.ALTER a LABELS x (1)"),
                           ("BLOCK mode", "TS.ADD a 100 2"), ("older than retention", "TS.ADD a 90 1"),
                           ("equal to or higher", "TS.INCRBY a 1 TIMESTAMP 100"), ("wrong number", "TS.MADD a 1 1 a"),
                           ("at least one matcher", "TS.MGET FILTER x!=1"), ("parsing labels", "TS.QUERYINDEX x"),
                           ("explicit start", "TS.RANGE a - + ALIGN - AGGREGATION avg 1"),
                           ("greater than zero", "TS.CREATERULE a far AGGREGATION avg 0"),
                           ("should be different", "TS.CREATERULE a a AGGREGATION avg 1"),
                           ("rule does not exist", "TS.DELETERULE a far"),
                           ("too large", "TS.RANGE far - + AGGREGATION avg 1 EMPTY"),
                           ("unknown command", "TS._PEEK a H x"), ("unknown command", "TS._FIND"),
                           ("unknown command", "TS._EDIT a LINK far")):
            reply = self.client.call(*line.split())
            self.assertTrue(reply.is_error() and part in reply.value.decode(), (line, reply))
        self.assertEqual((self.ask("DUMP a"), self.ask("DBSIZE")), (before, 3))
        self.assertFalse([it for it in self.ask("COMMAND LIST") if it.startswith(b"ts._")])

    def test_what_grafana_sends(self):
        self.ask("TS.ADD a 1000 1 LABELS room hall", "TS.ADD a 1500 2")
        labels, means = [[b"room", b"hall"]], [[1000, b"1.5"]]
        self.assertEqual(self.ask("ts.range a 0 9000 AGGREGATION avg 1000"), means)
        self.assertEqual(self.ask("ts.mrange 0 9000 AGGREGATION avg 1000 WITHLABELS FILTER room=hall"), [[b"a", labels, means]])
        self.assertEqual(self.ask("ts.mget WITHLABELS FILTER room=hall"), [[b"a", labels, [1500, b"2"]]])
        self.assertEqual([self.ask("ts.get a"), self.ask("ts.queryindex room=hall")], [[1500, b"2"], [b"a"]])
        self.assertEqual([facts(self.client, "a")[it] for it in ("totalSamples", "lastTimestamp", "labels")], [2, 1500, labels])

    def test_ignore(self):
        self.ask("TS.CREATE a DUPLICATE_POLICY last LABELS x 1 IGNORE 5 10")
        self.assertEqual(self.ask("TS.MADD a 1000 1 a 1005 11 a 1006 1 a 1007 12 a 1001 12"), [1000, 1000, 1006, 1007, 1001])
        self.assertEqual(facts(self.client, "a")["labels"], [[b"x", b"1"]])

    def test_an_override_is_not_ignored(self):
        self.ask("TS.CREATE a DUPLICATE_POLICY last", "TS.ADD a 10 5", "TS.ADD a 10 5 ON_DUPLICATE sum")
        self.assertEqual(self.ask("TS.GET a"), [10, b"10"])
        self.check_error("ERR TSDB: Error at upsert", "TS.ADD", "a", 10, 10, "ON_DUPLICATE", "block")

    def test_any_double_comes_back(self):
        chance = random.Random(1)
        values = [it for it in struct.unpack("600d", chance.randbytes(4800)) if abs(it) < float("inf")]
        values += [round(chance.gauss(0, 50), index // 200) for index in range(3000)] + [-0.0, 5e-324, 2.0 ** 63]
        times = sorted(chance.sample(range(2 ** 63 - 1), len(values) - 1)) + [2 ** 63 - 1]
        self.client.pipeline([("TS.ADD", "a", time, repr(value)) for time, value in zip(times, values)])
        self.client.call("RESTORE", "b", 0, self.ask("DUMP a"))
        self.assertEqual([(time, float(it).hex()) for time, it in self.ask("TS.RANGE b - +")],
                         [(time, it.hex()) for time, it in zip(times, values)])

    def test_retention_frees_memory_but_not_an_open_bucket(self):
        self.ask("TS.CREATE a RETENTION 10", "TS.CREATE b", "TS.CREATERULE a b AGGREGATION count 1000")
        self.client.call("TS.MADD", *(word for time in range(2500) for word in ("a", time, time * time)))
        self.assertEqual(self.ask("TS.RANGE b - + LATEST"), [[0, b"1000"], [1000, b"1000"], [2000, b"500"]])
        self.client.pipeline([("TS.ADD", "a", time, time * time) for time in range(2500, 9100)])
        self.assertEqual([facts(self.client, "a")[it] for it in ("totalSamples", "firstTimestamp")], [11, 9089])
        self.assertLess(self.ask("MEMORY USAGE a"), 4000)
        self.check_error("ERR TSDB: When a series has compactions", "TS.DEL", "a", 9095, 9096)

    def test_a_late_sample_joins_its_whole_bucket(self):
        self.ask("TS.CREATE a RETENTION 10", "TS.CREATE b", "TS.CREATERULE a b AGGREGATION count 1000")
        self.client.pipeline([("TS.ADD", "a", time, 1) for time in (*range(0, 2004, 2), 1995)])
        self.assertEqual(self.ask("TS.RANGE b - +"), [[0, b"500"], [1000, b"501"]])

    def test_a_rule_needs_both_of_its_ends(self):
        self.ask("TS.CREATE a", "TS.CREATE b", "TS.CREATERULE a b AGGREGATION sum 10", "COPY a copy")
        self.client.call("RESTORE", "restored", 0, self.ask("DUMP a"))
        self.ask("TS.MADD copy 1 1 copy 11 1 restored 1 1 restored 11 1")
        self.assertEqual(self.ask("TS.RANGE b - + LATEST"), [])
        self.assertEqual([facts(self.client, it)["rules"] for it in ("a", "copy", "restored")], [[[b"b", 10, b"SUM", 0]], [], []])
        self.ask("DEL a")
        self.assertIsNone(facts(self.client, "b")["sourceKey"])
        self.ask("TS.CREATERULE copy b AGGREGATION sum 10", "DEL b", "TS.CREATE b", "TS.MADD copy 12 1 copy 21 1")
        self.assertEqual((self.ask("TS.RANGE b - +"), facts(self.client, "copy")["rules"]), ([], []))

    def test_queries_follow_the_keys(self):
        self.ask("TS.CREATE a LABELS x 1", "TS.CREATE b LABELS x 1", "TS.QUERYINDEX x=1")
        for line, keys in (("RENAME a c", "b c"), ("COPY c d", "b c d"), ("SET b x", "c d"), ("MOVE d 1", "c"),
                           ("SWAPDB 0 1", "d"), ("PEXPIREAT d 1", "")):
            self.assertEqual(self.ask(line, "TS.QUERYINDEX x=1"), keys.encode().split(), line)
        self.client.pipeline([("TS.CREATE", f"{{k}}{index}", "LABELS", "x", index % 2) for index in range(2000)])
        self.assertEqual(len(self.ask("TS.MGET FILTER x=1")), 1000)
        self.client.pipeline([("DEL", f"{{k}}{index}") for index in range(4, 2000)])
        self.assertEqual(self.ask("TS.QUERYINDEX x=(1,1)"), [b"{k}1", b"{k}3"])

    def test_read_waits(self):
        reader = self.connect()

        def wait(line):
            reader.send(*line.split())
            self.assertTrue(eventually(lambda: self.info("clients")["blocked_clients"] == "1"))

        self.ask("TS.ADD a 1 1", "TS.CREATE b", "TS.CREATERULE a b AGGREGATION sum 10")
        self.assertEqual(self.ask("TS.READ a - BLOCK 1 5"), [[1, b"1"]])
        wait("TS.READ a $ BLOCK 0 2 MAX_COUNT 2")
        self.ask("TS.ADD a 2 2", "TS.MADD a 3 3 a 4 4")
        self.assertEqual(plain(reader.read()), [[2, b"2"], [3, b"3"]])
        wait("TS.READ b $ BLOCK 0 1")
        self.ask("TS.ADD a 10 1")
        self.assertEqual(plain(reader.read()), [[0, b"9"]])
        wait("TS.READ b $ BLOCK 0 1")
        self.ask("DEL b")
        self.assertEqual(plain(reader.read()), [])

    def test_the_way_from_redis_in_the_manual(self):
        """Its source here is another go-fish: the commands are those of Redis."""
        with open(MANUAL, encoding="utf-8") as page:
            recipe = {}
            exec(re.search(r"```python\n(.*?)```", page.read(), re.S)[1], recipe)
        self.ask("TS.CREATE a RETENTION 90000 DUPLICATE_POLICY last IGNORE 5 0.5 LABELS x 1", "TS.CREATE empty",
                 "TS.CREATE b", "TS.CREATERULE a b AGGREGATION avg 70 3")
        self.client.call("TS.MADD", *(word for time in range(2500) for word in ("a", time * 9, time / 7)))
        with start_server() as server, server.client() as client:
            recipe["copy_series"](redis.Redis(port=self.server.port), redis.Redis(port=server.port))
            for it in client, self.client:
                it.call("TS.ADD", "a", 30000, 1)
            for key in "a", "b", "empty":
                self.assertEqual(ask(client, f"TS.RANGE {key} - +"), self.ask(f"TS.RANGE {key} - +"))
                self.assertEqual({**facts(client, key), "memoryUsage": 0, "chunkCount": 0},
                                 {**facts(self.client, key), "memoryUsage": 0, "chunkCount": 0})


class Layouts(Case):
    def check_rights(self, admin, client):
        for line in ("TS.CREATE own:a LABELS x 1 y 1", "TS.CREATE other LABELS x 1 secret 1", "TS.CREATE own:b",
                     "ACL SETUSER limited on nopass ~own:* +ts.mget +ts.queryindex +ts.querylabels +ts.createrule"):
            self.check(OK, *line.split(), client=admin)
        self.assertTrue(eventually(lambda: client.call("AUTH", "limited", "any") == OK))
        self.assertEqual(ask(client, "TS.QUERYINDEX x=1"), [b"own:a"])
        self.assertEqual(ask(client, "TS.QUERYLABELS LABELS FILTER x=1"), [b"x", b"y"])
        self.assertEqual(ask(client, "TS.MGET FILTER y=1"), [[b"own:a", [], []]])
        self.check_error("ERR TSDB: current user", "TS.MGET", "FILTER", "x=1", client=client)
        self.check_error("NOPERM", "TS.CREATERULE", "own:a", "other", "AGGREGATION", "avg", 1, client=client)
        self.check(OK, "TS.CREATERULE", "own:a", "own:b", "AGGREGATION", "avg", 1, client=client)

    def test_rights(self):
        self.check_rights(self.client, self.connect())

    def test_a_script_that_turns_out_long_before_its_first_write_begins_again(self):
        with start_server("--durability", "none", "--command-slice-elements", 1) as server, server.client(60) as client:
            for line in "TS.CREATE a", "TS.CREATE b", "TS.CREATERULE a b AGGREGATION sum 10":
                ask(client, line)
            for first in range(1, 2000, 200):
                times, short = range(first, first + 200), [("EVAL", ADD_ALL, 0, "SET", "short", 1)] * 3
                client.pipeline(short)   # a script that is known to be quick shares its turn with others
                replies = client.pipeline(short + [
                    ("EVAL", ADD_ALL, 0, "TS.MADD", *(word for time in times for word in ("a", time, 1)))])
                self.assertEqual(plain(replies[-1]), list(times))

    def test_random_commands_and_restarts(self):
        options = ("--durability", "async", "--enable-debug-command", "yes")
        model = Model(random.Random(int(os.environ.get("SEED", 1))), KEYS)
        with start_server(*options, cores=3) as server:
            for rewrites in False, True, False:
                with server.client(60) as client:
                    self.check_contents(client, model)
                    self.check_stream([client], model, affordable(1000))
                    if rewrites:
                        client.call("BGREWRITEAOF")
                        self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in ask(client, "INFO persistence"), 30))
                    digest = ask(client, "DEBUG DIGEST")
                server.end()
                server.restart(*options)
                with server.client() as client:
                    self.assertEqual(ask(client, "DEBUG DIGEST"), digest)

    def test_values_on_disk(self):
        with (tempfile.TemporaryDirectory() as folder,
              start_server("--cold-size", "128mb", "--cold-dir", folder, "--cold-eager", "yes") as server,
              server.client(60) as client):
            self.check_stream([client], Model(random.Random(4), KEYS), affordable(500))

    def test_a_failover(self):
        model = Model(random.Random(2), KEYS)
        with Cluster("--durability", "sync", cores=2, election_ms=3000) as cluster:
            leader = cluster.wait_leader()
            cluster.wait_ready()
            clients = [self.enterContext(node.client(60)) for node in cluster]
            self.check_error("ERR unknown command", "TS._FIND", client=clients[cluster.nodes.index(cluster.others(leader)[0])])
            self.check_stream(clients, model, 300)
            leader.kill()
            with cluster.wait_leader(other_than=leader).client(60) as client:
                self.check_contents(client, model)
                self.check_stream([client], model, 200)

    def check_spread(self, *options, copies_count):
        model = Model(random.Random(3), KEYS)
        with Spread(*options, cores=2, partitions=16, copies_count=copies_count, election_ms=3000, secret=True) as cluster:
            cluster.wait_settled()
            clients = [self.enterContext(node.client(60)) for node in cluster]
            self.check_stream(clients, model, 250)
            newcomer = cluster.add()
            cluster.wait_settled()
            clients.append(self.enterContext(newcomer.client(60)))
            self.check_contents(clients[-1], model)
            self.check_stream(clients, model, 150)
            self.check_rights(clients[0], clients[1])

    def test_a_spread_cache(self):
        self.check_spread("--durability", "none", copies_count=1)

    def test_a_spread_database(self):
        self.check_spread("--durability", "async", copies_count=3)


if __name__ == "__main__":
    run()
