#!/usr/bin/python3
"""Values on disk in spread clusters, and under an index."""

import tempfile
import unittest

from big_keys import peak_of
from spread_load import ask
from spread_nodes import Spread, info, keys_count, share
from support import resp
from support.fixture import eventually, run
from support.server import SANITIZED

MB = 1 << 20
LIMIT = 32 * MB
SIZE = 16000
EAGER = ("--cold-size", "32mb", "--cold-eager", "yes", "--maxmemory", 0)


def value_of(key):
    return (b"%16s" % str(key).encode()) * (SIZE // 16)


def keys_of(size, prefix=""):
    return [f"{prefix}{i}" for i in range(size // SIZE)]


def figure(node, name):
    return int(info(node, "all").get(name, 0))


class Case(unittest.TestCase):
    def start(self, *options, own=None, copies_count=1, **settings):
        """`own` has further options for some nodes, by their numbers."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = Spread("--maxmemory", LIMIT, "--cold-dir", folder, *options, partitions=8, start=False,
                              copies_count=copies_count, **settings)
        for number, more in (own or {}).items():
            self.cluster[number].options += more
        self.enterContext(self.cluster).start()
        self.cluster.wait_settled()
        self.client = self.enterContext(self.cluster[0].client(60))
        return self.cluster

    def ask(self, commands):
        commands = list(commands)
        return [it for at in range(0, len(commands), 20) for it in ask(self.client, commands[at:at + 20])]

    def fill(self, keys):
        self.ask(("SET", key, value_of(key)) for key in keys)
        return keys

    def check(self, keys):
        answers = self.ask(("GET", key) for key in keys)
        self.assertEqual([key for key, it in zip(keys, answers) if it != value_of(key)], [])

    def total(self, name):
        return sum(figure(node, name) for node in self.cluster.live())

    def wait(self, condition):
        self.assertTrue(eventually(condition, 60), [(share(it), keys_count(it)) for it in self.cluster.live()])

    def drain(self, node):
        self.wait(lambda: node.call("CLUSTER", "DRAIN") == resp.OK)
        self.wait(lambda: share(node) == 0 and self.cluster.is_settled())

    def tag_on(self, node):
        return "{%s}" % self.cluster.key_on(node)


class Moves(Case):
    def test_more_than_the_memory_moves_within_it(self):
        cluster = self.start("--cold-size", "256mb")
        keys = self.fill(keys_of(2 * LIMIT, self.tag_on(cluster[2])))
        spills = figure(cluster[2], "cold_spills")
        self.drain(cluster[2])
        self.assertLess(figure(cluster[2], "cold_spills") - spills, len(keys) / 10)
        if not SANITIZED:
            self.assertLess(peak_of(max(cluster, key=keys_count)), 1.1 * LIMIT)
        self.check(keys)
        self.assertEqual(self.total("cold_blocking_reads"), 0)

    def test_keys_that_change_during_a_move_are_fetched_again(self):
        cluster = self.start(*EAGER, cores=(1, 2, 2))
        keys = self.fill(keys_of(3 * MB, self.tag_on(cluster[2])))
        self.wait(lambda: self.total("cold_keys") == len(keys))
        self.assertEqual(cluster[2].call("CLUSTER", "DRAIN"), resp.OK)
        for time in range(1 << 33, (1 << 33) + 200):
            ask(self.client, [("EXPIREAT", key, time) for key in keys])
            if share(cluster[2]) == 0:
                break
        self.wait(lambda: share(cluster[2]) == 0)
        self.assertEqual(set(self.ask(("EXPIRETIME", key) for key in keys)), {time})
        self.check(keys)
        self.assertEqual(self.total("cold_blocking_reads"), 0)


class Room(Case):
    def check_stays(self, node, keys):
        self.wait(lambda: any("does not fit on" in it.log() for it in self.cluster))
        self.assertIn("room", str(node.call("CLUSTER", "DRAIN")))
        self.assertEqual(keys_count(node), len(keys))

    def test_a_file_counts_for_shares_and_its_values_need_room(self):
        cluster = self.start(own={0: ["--cold-size", "200mb"]})
        self.wait(lambda: list(map(share, cluster)) == [6, 1, 1] and cluster.is_settled())
        self.check_stays(cluster[0], self.fill(keys_of(LIMIT, self.tag_on(cluster[0]))))

    def test_a_file_does_not_count_for_values_that_stay_in_memory(self):
        cluster = self.start(own={0: ["--cold-size", "200mb"]})
        self.wait(lambda: list(map(share, cluster)) == [6, 1, 1] and cluster.is_settled())
        self.ask(("MSET", *(it for key in range(at, at + 500) for it in (key, "v" * 100))) for at in range(0, 50000, 500))
        self.wait(lambda: sorted(map(share, cluster)) == [2, 3, 3] and cluster.is_settled())

    def test_spared_data_needs_room_in_a_cache_and_other_data_does_not(self):
        cluster = self.start("--maxmemory-policy", "allkeys-lru", "--maxmemory-spared-databases", 0,
                             own={0: ["--maxmemory", 6 * LIMIT]})
        self.wait(lambda: list(map(share, cluster)) == [6, 1, 1] and cluster.is_settled())
        self.check_stays(cluster[0], self.fill(keys_of(LIMIT, self.tag_on(cluster[0]))))
        self.ask([("CONFIG", "SET", "maxmemory-spared-databases", 1)])
        self.drain(cluster[0])


class Copies(Case):
    def test_only_a_full_file_makes_leaders_refuse_or_evict(self):
        cluster = self.start("--cold-size", "128mb", own={1: ["--cold-size", "32mb"]}, copies_count=3)
        cluster[2].kill()   # so node 1 cannot fall behind
        cluster.wait_settled()
        keys = self.fill(keys_of(24 * MB))
        self.assertTrue(any("OOM" in str(self.client.pipeline([("SET", f"{i}.{j}", value_of(i)) for j in range(20)]))
                            for i in range(200)))
        self.assertGreater(figure(cluster[1], "cold_used_bytes"), 24 * MB)
        self.check(keys)
        self.ask([("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")])
        self.wait(lambda: all(it == resp.OK for it in self.client.pipeline([("SET", -i, 1) for i in range(1, 50)])))
        self.fill(keys_of(8 * MB, "more"))
        self.wait(lambda: figure(cluster[0], "evicted_keys") > 0)
        self.assertGreater(figure(cluster[1], "cold_used_bytes"), 20 * MB)


class Commands(Case):
    def test_commands_over_nodes_wait_for_their_values(self):
        self.start(*EAGER, cores=(2, 2, 1))
        keys = self.fill(keys_of(2 * MB))
        self.wait(lambda: self.total("cold_keys") == len(keys))
        self.assertEqual(self.ask([("EXISTS", *keys)]), [len(keys)])
        self.assertEqual(self.total("cold_reads"), 0)
        for command, answer in [
                (("MGET", *keys[:20]), list(map(value_of, keys[:20]))),
                (("BITOP", "OR", keys[20], *keys[21:40]), SIZE),
                (("DEL", *keys[40:60]), 20),
                *((("COPY", keys[i], keys[i + 20], "REPLACE"), 1) for i in range(60, 80)),
                (("MGET", *keys[80:100]), list(map(value_of, keys[60:80])))]:
            self.assertEqual(self.ask([command]), [answer])
            self.assertEqual(self.total("cold_blocking_reads"), 0, command)


class Bounds(Case):
    def test_writes_over_nodes_stay_within_the_memory(self):
        cluster = self.start("--cold-size", "256mb", cores=(1, 2, 1))
        keys = [*self.fill(keys_of(2 * LIMIT, self.tag_on(cluster[1]))), *self.fill([self.tag_on(cluster[2])])]
        self.assertIn("OOM", str(self.client.call("BITOP", "OR", "new", *keys)))
        answers = ask(self.client, [("MULTI",), *(("SETRANGE", key, 0, "x") for key in keys), ("EXEC",)])
        self.assertEqual(set(answers[-1]), {SIZE})
        self.assertEqual(set(self.ask(("GETRANGE", key, 0, 0) for key in keys)), {b"x"})
        self.assertEqual(self.ask([("DEL", "new", *keys)]), [len(keys)])
        self.assertEqual(self.total("cold_blocking_reads"), 0)
        if not SANITIZED:
            self.assertLess(max(map(peak_of, cluster)), 1.5 * LIMIT)


class Aborts(Case):
    """A script deletes more cold values than memory holds, and then loses the node of another key."""

    SCRIPT = """for i = 0, ARGV[2] - 1, 64 do
                    local keys = {}
                    for k = i, i + 63 do keys[#keys + 1] = ARGV[1] .. k end
                    redis.call('DEL', unpack(keys))
                    redis.call('SET', keys[1], 'new')
                end
                redis.call('GET', ARGV[3])
                redis.log(3, 'has written')
                while true do redis.call('GET', ARGV[3]) end"""

    def abort(self, *options, **settings):
        home, self.owner, lost = self.start("--cold-size", "256mb", "--busy-reply-threshold", 0, *options,
                                            cores=(1, 2, 1), **settings)
        tag = self.tag_on(self.owner)
        keys = self.fill(keys_of(LIMIT * 3 // 2, tag))
        self.client.send("EVAL", self.SCRIPT, 0, tag, len(keys), self.cluster.key_on(lost))
        home.wait_log("has written")
        lost.kill()
        self.assertIn(b"was lost", self.client.read().value)
        return keys

    def check_costs(self):
        self.assertEqual(self.total("cold_blocking_reads"), 0)
        if not SANITIZED:
            self.assertLess(peak_of(self.owner), 1.5 * LIMIT)

    def test_a_database_loses_nothing(self):
        self.check(self.abort("--durability", "async", copies_count=3))
        self.assertIn("while the log of partition", self.owner.log())
        self.assertNotIn("it cannot undo", self.owner.log())
        self.check_costs()

    def test_a_cache_evicts_what_it_cannot_restore(self):
        keys = self.abort()
        answers = self.ask(("GET", key) for key in keys)
        self.assertEqual([key for key, it in zip(keys, answers) if it not in (None, value_of(key))], [])
        self.assertIn(answers.count(None), range(1, len(keys) - LIMIT // 5 // SIZE))
        self.assertEqual(self.total("evicted_keys"), answers.count(None))
        self.check_costs()


class Search(Case):
    COUNT = 600

    def check_queries(self):
        numbers = list(range(self.COUNT))
        for first, count in (0, self.COUNT), (300, 100):
            page, = self.ask([("FT.SEARCH", "h", "*", "SORTBY", "n", "RETURN", 1, "own", "LIMIT", first, count)])
            self.assertEqual([int(it[1]) for it in page[2::2]], numbers[first:first + count])
        page, = self.ask([("FT.SEARCH", "h", "*", "SORTBY", "t", "DESC", "LIMIT", 0, 1)])
        self.assertEqual(page[:2], [self.COUNT, b"h:599"])
        for more in (), ("LIMIT", 0, self.COUNT), ("APPLY", "@n", "AS", "m", "SORTBY", 1, "@own", "MAX", self.COUNT):
            rows, = self.ask([("FT.AGGREGATE", "j", "*", "LOAD", 3, "$.own", "AS", "own", *more)])
            self.assertEqual(sorted(int(it[it.index(b"own") + 1]) for it in rows[1:]), numbers)

    def test_documents_are_indexed_found_and_moved_and_stay_on_disk(self):
        cluster = self.start(*EAGER, cores=(1, 2, 2))
        for i in range(self.COUNT):
            self.ask([("HSET", f"h:{i}", "n", i, "t", "w%03d" % i, "own", i, "pad", "x" * i),
                      ("JSON.SET", f"j:{i}", "$", '{"n":%d,"own":%d}' % (i, i))])
        self.wait(lambda: self.total("cold_keys") == 2 * self.COUNT)
        spills = self.total("cold_spills")
        self.ask([("FT.CREATE", "h", "SCHEMA", "n", "NUMERIC", "t", "TEXT"),
                  ("FT.CREATE", "j", "ON", "JSON", "SCHEMA", "$.n", "AS", "n", "NUMERIC")])
        self.check_queries()
        self.assertEqual((self.total("cold_keys"), self.total("cold_spills")), (2 * self.COUNT, spills))
        self.assertIn(self.total("cold_reads"), range(2 * self.COUNT, 9 * self.COUNT))
        self.drain(cluster[2])
        self.check_queries()
        self.ask([("DEL", "h:1"), ("HINCRBY", "h:2", "n", 1000), ("SET", "h:3", 1)])
        self.assertEqual(self.ask([("FT.SEARCH", "h", "@n:[1 4]", "NOCONTENT")]), [[1, b"h:4"]])
        self.assertEqual(self.total("cold_blocking_reads"), 0)


if __name__ == "__main__":
    run()
