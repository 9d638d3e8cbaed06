#!/usr/bin/python3
"""Definitions of indexes last, and an index agrees with a plain scan of the keys whatever happens to them."""

import os
import random
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                   # noqa: E402
from spread_moves import drain, join                                # noqa: E402
from spread_nodes import Spread                                     # noqa: E402
from support.fixture import eventually, run, start_server           # noqa: E402
from support.resp import OK, error, number, plain                   # noqa: E402

OPTIONS = ("--enable-debug-command", "yes", "--search-timeout", 0, "--pin-cores", "no")
SCHEMA = ("PREFIX", 1, "d:", "SCHEMA", "n", "NUMERIC", "t", "TAG")
VALUES = range(3)
HALF_DONE = """for _, key in ipairs(KEYS) do redis.call('HSET', key, 'n', 99) end
for i = 1, 30000 do end
for _, key in ipairs(KEYS) do redis.call('HSET', key, 'n', 1) end"""


def random_write(chance):
    a, b = (f"{chance.choice('dddx')}:{chance.randrange(30)}" for _ in range(2))
    put = ("HSET", a, "n", chance.choice(VALUES))
    return chance.choice([[put]] * 5 + [
        [("DEL", a, b)], [("HDEL", a, "n")], [("SET", a, "abcde")], [("RENAME", a, b)], [("MOVE", a, 1)],
        [("COPY", a, b, "REPLACE")], [("HSET", a, "long", "x" * chance.randrange(9000))], [("EXPIRE", a, 9999)],
        [("MULTI",), put, ("HSET", b, "n", 0), ("EXEC",)]])


class Case(unittest.TestCase):
    def start(self, *options, cores=2):
        self.server = self.enterContext(start_server(*OPTIONS, *options, cores=cores))
        self.use(self.server)

    def use(self, node):
        self.client = self.enterContext(node.client(60))

    def must(self, *words):
        reply = self.client.call(*words)
        self.assertFalse(reply.is_error(), (words, reply))
        return plain(reply)

    def create(self, name="i"):
        self.must("FT.CREATE", name, *SCHEMA)

    def fill(self, count=100):
        self.client.pipeline([("HSET", f"d:{i}", "n", i % len(VALUES)) for i in range(count)])

    def count(self, query="*", name="i"):
        return self.must("FT.SEARCH", name, query, "LIMIT", 0, 0)[0]

    def info(self, name):
        return int(self.must("INFO").split(f"\n{name}:".encode())[1].split()[0])

    def check(self, name="i"):
        found = [self.must("FT.SEARCH", name, f"@n:[{n} {n}]", "NOCONTENT", "LIMIT", 0, 9999)[1:] for n in VALUES]
        keys = self.must("KEYS", "d:*")
        replies = self.client.pipeline([("HGET", key, "n") for key in keys])
        for n in VALUES:
            self.assertCountEqual(found[n], [key for key, it in zip(keys, replies) if it.value == b"%d" % n])
        self.assertEqual(self.count(name=name), sum(not it.is_error() for it in replies))

    def churn(self, seed, rounds=3):
        chance = random.Random(seed)
        for _ in range(rounds):
            self.client.pipeline([words for _ in range(12) for words in random_write(chance)])
            self.check()


class Definitions(Case):
    def test_names_and_errors(self):
        self.start()
        self.create()
        self.create("j")
        self.must("FT.ALIASADD", "a", "i")
        for text, *words in (
                ("Index already exists", "FT.CREATE", "i", *SCHEMA), ("Unknown index name", "FT.DROPINDEX", "k"),
                ("Unknown index name", "FT.ALTER", "k", "SCHEMA", "ADD", "m", "TAG"),
                ("Unknown argument", "FT.DROPINDEX", "i", "D"), ("Alias already exists", "FT.ALIASADD", "a", "j"),
                ("Unknown index name (or name is an alias itself)", "FT.ALIASADD", "b", "a"),
                ("Alias conflicts with an existing index name", "FT.ALIASUPDATE", "j", "i"),
                ("Alias does not exist", "FT.ALIASDEL", "i")):
            self.assertEqual(self.client.call(*words), error(text))
        self.assertTrue(self.client.call("CONFIG", "SET", "search-indexes", "").is_error())
        self.must("HSET", "d:1", "m", "x")
        self.must("FT.ALIASUPDATE", "a", "j")
        self.must("FT.ALTER", "j", "SCHEMA", "ADD", "m", "TAG")
        self.assertEqual(self.count("@m:{x}", "a"), 1)
        self.must("FT.DROP", "a", "KEEPDOCS")
        self.assertEqual(self.client.call("FT.ALIASDEL", "a"), error("Alias does not exist"))
        self.assertEqual(self.must("FT._LIST"), [b"i"])
        self.must("SELECT", 1)
        self.assertEqual(self.client.call("FT.CREATE", "k", *SCHEMA), error("Cannot create index on db != 0"))

    def test_a_flush_of_database_0_drops_them(self):
        self.start("--durability", "sync")
        for flush in ([("FLUSHDB",)], [("SELECT", 1), ("FLUSHALL", "ASYNC"), ("SELECT", 0)],
                      [("MULTI",), ("FLUSHALL",), ("EXEC",)], [("EVAL", "redis.call('FLUSHDB')", 0)]):
            self.create()
            self.fill(10)
            self.client.pipeline([("FLUSHALL", "WRONG"), ("SELECT", 1), ("FLUSHDB",), ("SELECT", 0)])
            self.assertEqual(self.count(), 10)
            replies = self.client.pipeline([*flush, ("FT._LIST",), ("DBSIZE",)])
            self.assertEqual(list(map(plain, replies[-2:])), [[], 0], flush)

    def test_a_flush_needs_no_further_rights_and_is_reported(self):
        self.start("--slowlog-log-slower-than", 0, "--disabled-commands", "FT._DROPALL")
        self.client.pipeline([("MULTI",), ("FT.CREATE", "i", *SCHEMA), ("FLUSHDB",), ("EXEC",)])
        self.create()
        self.must("ACL", "SETUSER", "default", "-@search", "+FT._LIST")
        monitor = self.enterContext(self.server.client(60))
        monitor.call("MONITOR")
        self.assertEqual(self.client.call("FLUSHALL"), OK)
        self.assertEqual(self.must("FT._LIST"), [])
        self.assertIn([b"FLUSHALL"], [entry[3] for entry in self.must("SLOWLOG", "GET")])
        seen = iter(lambda: monitor.read().value.split()[-1], b'"FT._LIST"')
        self.assertEqual(list(seen).count(b'"FLUSHALL"'), 1)

    def test_restarts_and_rewrites(self):
        options = ("--durability", "sync", "--log-piece-size", "8kb")
        odd = b"a; %41\n\0\xff"
        self.start(*options)
        self.create(odd)
        self.must("FT.ALIASADD", "i", odd)
        self.must("HSET", "d:large", "n", 1, *range(9000))
        for seed in range(2):
            self.churn(seed)
            self.server.kill()
            self.server.cores = 1 + 2 * seed
            self.server.restart(*OPTIONS, *options)
            self.use(self.server)
            self.assertTrue(eventually(lambda: self.info("loading") == 0, 30))
            self.check(odd)
            self.must("BGREWRITEAOF")
            self.assertTrue(eventually(lambda: self.info("aof_rewrite_in_progress") == 0, 30))


class Keys(Case):
    def test_random_writes(self):
        self.start("--command-slice-elements", 20)
        self.fill()
        self.create()
        for seed in range(4):
            self.churn(seed, 8)
            self.must("SWAPDB", 0, 1)
            self.check()
        self.must("HSET", "model", "n", 2)
        self.must("RESTORE", "d:restored", 0, self.must("DUMP", "model"))
        self.check()

    def test_json(self):
        self.start()
        self.must("FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$.n", "AS", "n", "NUMERIC")
        for count, *words in ((1, "JSON.SET", "a", "$", '{"n":1}'), (0, "JSON.NUMINCRBY", "a", "$.n", 1),
                              (1, "JSON.MERGE", "a", "$", '{"n":1}'), (2, "COPY", "a", "b"),
                              (1, "JSON.DEL", "a", "$.n"), (0, "SET", "b", "abcde")):
            self.must(*words)
            self.assertEqual(self.count("@n:[1 1]"), count, words)

    def test_filters(self):
        self.start("--command-slice-elements", 5)
        self.client.pipeline([("HSET", "a", "n", 9, "t", "x"), ("HSET", "b", "n", 10, "t", "y"), ("HSET", "c", "n", 0),
                              ("JSON.SET", "j", "$", '{"n":9}'), ("JSON.SET", "k", "$", '{"n":10}')])
        for expression, keys in (("@m > 9", b"bk"), ("@m > '10'", b"a"), ("@t != 'x'", b"b"), ("!(@t == 'x')", b"bcjk"),
                                 ("@t == 'x' || @m < 1", b"ac"), ("!(@t < 5)", b"cjk"), ("strlen(@m) == 2", b"b"),
                                 ("@__key >= 'c'", b"cjk"), ("0", b"")):
            found = []
            for kind, field in (("HASH", "n"), ("JSON", "$.n")):
                self.must("FT.CREATE", "i", "ON", kind, "FILTER", expression, "SCHEMA", field, "AS", "m", "NUMERIC")
                found += self.must("FT.SEARCH", "i", "*", "NOCONTENT")[1:]
                self.must("FT.DROPINDEX", "i")
            self.assertEqual(b"".join(sorted(found)), keys, expression)
        for expression in ("", "@n >", "$p", "matched_terms()", "(" * 999, "1+" * 3000 + "1"):
            self.assertTrue(self.client.call("FT.CREATE", "i", "FILTER", expression, *SCHEMA).is_error())

    def test_a_filter_follows_writes_and_expiry(self):
        self.start()
        self.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.must("FT.CREATE", "i", "FILTER", "!exists(@hidden)", *SCHEMA)
        self.fill(3)
        for count, *words in ((2, "HSET", "d:0", "hidden", 1), (3, "RENAME", "d:1", "d:0")):
            self.must(*words)
            self.fill(3)
            self.assertEqual(self.count(), count)
        self.client.pipeline([("HSET", "d:0", "hidden", 1), ("HPEXPIRE", "d:0", 80, "FIELDS", 1, "hidden")])
        self.assertTrue(eventually(lambda: self.count() == 3))
        self.must("HSET", "d:0", "hidden", "x" * (9 << 20))
        self.assertEqual(self.count(), 2)
        self.assertIn("FILTER needs too much", str(self.must("FT.INFO", "i")))

    def test_expiry_before_anything_is_freed(self):
        self.start()
        self.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.create()
        self.fill(6)
        self.must("HSET", "d:1", "t", "stays")
        self.client.pipeline([("PEXPIRE", "d:0", 40), *(("HPEXPIRE", key, 50, "FIELDS", 1, "n") for key in ("d:1", "d:2"))])
        self.count()
        self.assertTrue(eventually(lambda: self.must("EXISTS", "d:0", "d:2") + self.must("HLEN", "d:1") == 1))
        self.check()

    def test_half_done_writes_are_never_found(self):
        self.start("--command-slice-elements", 20)
        self.create()
        scripts = [("EVAL", HALF_DONE, 6, *(f"d:{i}" for i in range(6)))] * 30
        with ThreadPoolExecutor() as pool, self.server.client(60) as writer:
            writes = pool.submit(writer.pipeline, scripts)
            while not writes.done():
                self.assertEqual(self.count("@n:[99 99]"), 0)
        self.assertEqual(self.count("@n:[1 1]"), 6)

    def test_loaded_values_match_the_query_beside_writes(self):
        self.start("--command-slice-elements", 5)
        self.create()
        self.fill()
        with ThreadPoolExecutor() as pool, self.server.client(60) as writer:
            writes = pool.submit(lambda: [writer.call("HSET", f"d:{i % 100}", "n", i % 3) for i in range(600)])
            while not writes.done():
                for row in self.must("FT.AGGREGATE", "i", "@n:[1 1]", "LOAD", "*")[1:]:
                    self.assertEqual(row, [b"n", b"1"])

    def test_a_build_that_waits_for_a_key(self):
        self.start("--busy-reply-threshold", 1, "--partitions", 2)
        self.fill(2000)
        self.enterContext(self.server.client(60)).send("EVAL", "while true do end", 2000, *self.must("KEYS", "*"))
        self.assertTrue(eventually(lambda: self.client.call("HLEN", "d:0").is_error(), 30))
        self.create()
        self.assertIn(b"LOADING", self.client.call("FT.SEARCH", "i", "*", "TIMEOUT", 20).value)
        self.must("SCRIPT", "KILL")     # the server then stops during the build

    def test_a_long_query_does_not_keep_others_out(self):
        self.start("--command-slice-elements", 1)
        self.must("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
        self.must("HSET", "a", "t", " ".join(f"w{i}" for i in range(9000)))
        self.count()
        self.must("CONFIG", "SET", "search-timeout", 3000)
        with ThreadPoolExecutor() as pool, self.server.client(60) as slow:
            query = "|".join(f"*q{i}*" for i in range(900))
            reply = pool.submit(slow.call, "FT.SEARCH", "i", query, "TIMEOUT", 0, "DIALECT", 2)
            while not reply.done():
                self.client.pipeline([("HINCRBY", "{a}b", "t", 1), ("FT.SEARCH", "i", "none", "TIMEOUT", 0)])
        self.assertIn(b"kept others waiting", reply.result().value)

    def test_more_marks_than_are_kept(self):
        self.start()
        self.create()
        self.must("HSET", "d:{a}1", "n", 0)
        self.check()
        self.must("EVAL", "for i = 1, 5000 do redis.call('RENAME', 'd:{a}' .. i, 'd:{a}' .. i + 1) end", 0)
        self.check()


class Memory(Case):
    COUNT = 600

    def overfill(self, *options):
        """The keys fit, and their indexes do not. Returns the limit."""
        self.start("--durability", "sync", *options)
        self.client.pipeline([("HSET", f"d:{i}", "n", 1, "v", b"%04d" % i * 4096) for i in range(self.COUNT)])
        limit = self.info("used_memory") + (16 << 20)
        for name in "ijkl":
            self.must("FT.CREATE", name, *SCHEMA, *"v VECTOR FLAT 6 TYPE FLOAT32 DIM 4096 DISTANCE_METRIC L2".split())
        self.server.kill()
        self.server.restart(*OPTIONS, "--durability", "sync", "--maxmemory", limit, *options)
        self.use(self.server)
        self.assertTrue(eventually(lambda: self.info("loading") == 0, 30))
        return limit

    def create_heavy(self):
        """An index of six times the size of its keys."""
        fields = (f"v AS v{i} VECTOR FLAT 6 TYPE FLOAT32 DIM 4096 DISTANCE_METRIC L2" for i in range(6))
        self.must("FT.CREATE", "i", "SCHEMA", *" ".join(fields).split())

    def totals(self):
        replies = [self.client.call("FT.SEARCH", name, "*", "LIMIT", 0, 0) for name in "ijkl"]
        return {it.value[:3] if it.is_error() else plain(it)[0] for it in replies}

    def test_searches_fail_until_there_is_room(self):
        limit = self.overfill()
        self.assertEqual(self.totals() - {self.COUNT}, {b"OOM"})
        self.assertLess(self.info("used_memory"), limit * 1.2)
        self.assertEqual(self.client.call("DEL", *(f"d:{i}" for i in range(20, self.COUNT))), number(self.COUNT - 20))
        self.assertTrue(eventually(lambda: self.totals() == {20}, 30))

    def test_documents_can_be_dropped_without_room(self):
        self.start()
        self.client.pipeline([("HSET", f"d:{i}", "v", b"%04d" % i * 4096) for i in range(self.COUNT)])
        self.must("CONFIG", "SET", "maxmemory", self.info("used_memory") * 2 + (16 << 20))
        self.create_heavy()
        self.assertIn(b"OOM", self.client.call("FT.SEARCH", "i", "*").value)
        self.must("FT.DROPINDEX", "i", "DD")
        self.assertEqual(self.must("DBSIZE"), 0)

    def test_writes_do_not_outrun_the_index(self):
        self.start(cores=1)
        self.create_heavy()
        self.must("CONFIG", "SET", "maxmemory", self.info("used_memory") * 2 + (48 << 20))
        for count in (10, 20, 2 * self.COUNT):      # the first ones show how large a document is
            self.client.pipeline([("HSET", f"d:{i}", "v", b"%04d" % i * 4096) for i in range(count)])
            self.assertEqual(self.count(), self.must("DBSIZE"))
        self.assertLess(self.count(), self.COUNT)

    def test_a_huge_document_is_left_out(self):
        self.start()
        self.must("HSET", "huge", "t", "x " * (2 << 20))
        self.must("HSET", "small", "t", "x")
        limit = self.info("used_memory") * 2 + (16 << 20)
        self.must("CONFIG", "SET", "maxmemory", limit)
        self.must("FT.CREATE", "i", "SCHEMA", "t", "TEXT", *(word for name in "abcd" for word in ("t", "AS", name, "TEXT")))
        self.assertTrue(eventually(lambda: "more memory than maxmemory" in str(self.must("FT.INFO", "i")), 60))
        self.assertEqual(self.count("x"), 1)
        self.assertLess(self.info("used_memory_peak"), limit * 1.4)

    def test_a_cache_evicts(self):
        limit = self.overfill("--maxmemory-policy", "allkeys-lru")
        self.assertTrue(eventually(lambda: self.totals() == {self.must("DBSIZE")}, 30))
        self.assertLess(self.must("DBSIZE"), self.COUNT)
        self.assertLess(self.info("used_memory"), limit * 1.2)


class Clusters(Case):
    def create_everywhere(self, nodes):
        """At the same time, a name of its own and a common one on each node."""
        def create(node):
            own, common = (node.call("FT.CREATE", name, *SCHEMA) for name in (node.name, "i"))
            self.assertEqual(own, OK)
            for other in nodes:
                self.assertIn(node.name.encode(), plain(other.call("FT._LIST")))
            return common

        with ThreadPoolExecutor() as pool:
            self.assertEqual(list(pool.map(create, nodes)).count(OK), 1)
        self.use(nodes[0])
        self.assertEqual(len(self.must("FT._LIST")), len(nodes) + 1)
        self.fill()
        self.churn(1)

    def check_flush(self, nodes):
        self.must("FLUSHALL")
        for node in nodes:
            self.assertEqual(plain(node.call("FT._LIST")), [])

    def test_one_leader(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--partitions", 8, "--durability", "sync", cores=(1, 2, 1)))
        cluster.wait_ready()
        self.create_everywhere(cluster.nodes)
        follower, blank = cluster.others(cluster.wait_leader())
        blank.kill()
        blank.wipe()
        blank.start()
        cluster.wait_ready()
        for node in (follower, blank):
            self.assertTrue(eventually(lambda: node.call("CLUSTER", "FAILOVER") and node.leads(), 60))
            self.use(node)
            self.churn(2)
        self.check_flush(cluster.nodes)

    def test_moves_in_a_cache(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, cores=(1, 2, 1), copies_count=1))
        cluster.wait_settled()
        self.create_everywhere(cluster.nodes)
        self.use(join(cluster))
        self.churn(2)
        drain(cluster, cluster[1])
        self.churn(3)
        self.check_flush(cluster.nodes)

    def test_copies_take_over(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, cores=(2, 1, 1), copies_count=3))
        cluster.wait_settled()
        self.create_everywhere(cluster.nodes)
        cluster[2].end()
        self.assertTrue(eventually(lambda: not self.client.call("DBSIZE").is_error(), 60))
        self.check()
        cluster[2].start()
        cluster.wait_settled()
        self.use(cluster[2])
        self.churn(2)
        self.check_flush(cluster.nodes)


if __name__ == "__main__":
    run()
