#!/usr/bin/python3
"""Reads over the nodes of a spread cluster, and what commands over nodes cost other clients.
The simulator checks their races."""

import os
import time
import unittest

from spread_nodes import Spread, info
from support.fixture import eventually, run
from support.resp import OK, number, plain

KEYS = [f"key:{i}" for i in range(60)]
VALUES = [key.encode() for key in KEYS]


class Reads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Spread(cores=(2, 1, 3), election_ms=2000, secret=True))
        cls.cluster.wait_settled()

    def setUp(self):
        self.client = self.enterContext(self.cluster[0].client(60))
        self.client.pipeline([("SET", key, key) for key in KEYS])
        for node in self.cluster:
            node.call("CONFIG", "RESETSTAT")

    def total(self, field):
        return sum(int(info(node, "stats")[field]) for node in self.cluster)

    def test_a_pipeline_takes_no_locks_and_counts_each_key_once(self):
        replies = self.client.pipeline([(name, *KEYS, "none", KEYS[0])
                                        for name in ("MGET", "EXISTS", "TOUCH") * 40])
        self.assertEqual([plain(it) for it in replies], [[*VALUES, None, VALUES[0]], 61, 61] * 40)
        self.assertEqual(self.total("spread_reads"), 120)
        self.assertEqual(self.total("spread_reads_locked"), 0)
        self.assertEqual((self.total("keyspace_hits"), self.total("keyspace_misses")), (61 * 120, 120))

    def execute(self, *commands):
        return self.client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1].value

    def test_an_exec_of_reads_takes_no_locks(self):
        replies = self.execute(*(("GETRANGE", key, 0, -1) for key in KEYS), ("MGET", *KEYS),
                               ("EXISTS", *KEYS, "none"), ("LLEN", KEYS[0]))
        self.assertEqual([plain(it) for it in replies[:-1]], [*VALUES, VALUES, 60])
        self.assertTrue(replies[-1].is_error())
        self.assertEqual((self.total("spread_reads"), self.total("spread_reads_locked")), (1, 0))

    def test_an_exec_that_tells_the_time_joins_no_round(self):
        for name, *words in ("TTL",), ("PTTL",), ("HTTL", "FIELDS", 1, "a"), ("HPTTL", "FIELDS", 1, "a"):
            self.execute(*((name, key, *words) for key in KEYS))
            self.assertEqual(self.total("spread_reads"), 0, name)

    def test_fields_that_expire_together_are_seen_together(self):
        keys = [self.cluster.key_on(node, "timed") for node in self.cluster]
        for _ in range(20):
            self.execute(*(it for key in keys for it in (("HSET", key, "a", 1, "b", 1),
                                                         ("HPEXPIRE", key, 10, "FIELDS", 1, "a"))))
            lengths = [2]
            while lengths[0] == 2:
                lengths = [plain(it) for it in self.execute(*(("HLEN", key) for key in keys))]
                self.assertEqual(lengths, lengths[:1] * 3)

    def test_an_exec_takes_locks_for_what_a_round_cannot_read(self):
        self.client.pipeline([("SADD", "long", *range(9000)), ("SET", "large", "x" * 200_000)])
        for count, (commands, size) in enumerate([([("SMEMBERS", "long")], 9000),
                                                  ([("GET", "large")] * 4, 200_000)], 1):
            replies = self.execute(*commands, *(("GET", key) for key in KEYS))
            self.assertEqual([plain(it) for it in replies[-60:]], VALUES)
            self.assertEqual(len(replies[0].value), size)
            self.assertEqual(self.total("spread_reads_locked"), count)

    def calls(self, name):
        return sum(int(info(node, "commandstats").get(f"cmdstat_{name}", "calls=0").split(",")[0][6:])
                   for node in self.cluster)

    def test_a_read_that_takes_locks_counts_once(self):
        self.client.pipeline([("SADD", "long", *range(9000)), ("SET", "large", "x" * 200_000),
                              ("SET", "huge", "x" * 1_100_000)])
        for first in [("SMEMBERS", "long")], [("GET", "large")] * 4, [("GET", "huge")]:
            for node in self.cluster:
                node.call("CONFIG", "RESETSTAT")
            commands = [*first, *(("GET", key) for key in KEYS * 5), ("MGET", *KEYS, "none"),
                        ("EXISTS", *KEYS), ("LLEN", KEYS[0])]
            replies = self.execute(*commands)
            self.assertEqual([plain(it) for it in replies[len(first):-1]],
                             [*VALUES * 5, [*VALUES, None], 60])
            self.assertEqual(self.total("spread_reads_locked"), 1)
            self.assertEqual((self.total("keyspace_hits"), self.total("keyspace_misses")),
                             (len(first) + 7 * 60 + 1, 1))
            self.assertEqual(self.total("total_error_replies"), 1)
            for name in "GET", "SMEMBERS", "LLEN":
                self.assertEqual(self.calls(name.lower()), sum(it[0] == name for it in commands), name)
            self.assertEqual((self.calls("multi"), self.calls("exec")), (1, 1))

    def test_writes_in_the_pipeline_keep_their_places(self):
        requests, expected, values = [], [], dict(zip(KEYS, VALUES))
        for i in range(200):
            key, some = KEYS[i * 7 % 60], KEYS[i % 50:][:10]
            values[key] = b"%d" % i
            requests += [("SET", key, values[key]), ("MGET", *some)]
            expected.append([values[it] for it in some])
        self.assertEqual([plain(it) for it in self.client.pipeline(requests)[1::2]], expected)

    def test_each_client_has_its_own_database_and_protocol(self):
        with self.cluster[0].client(60) as other:
            other.pipeline([("HELLO", "3"), ("SELECT", "1")])
            null = other.call("GET", "none")
            other.send("MGET", *KEYS)
            self.assertEqual(plain(self.client.call("MGET", *KEYS)), VALUES)
            self.assertEqual(list(other.read().value), [null] * len(KEYS))

    def test_no_touch(self):
        def idle():
            return min(map(plain, self.client.pipeline([("OBJECT", "IDLETIME", it) for it in KEYS])))

        self.assertTrue(eventually(lambda: idle() >= 2, 30))
        self.client.pipeline([("CLIENT", "NO-TOUCH", "ON"), ("MGET", *KEYS)])
        self.assertGreaterEqual(idle(), 2)

    def test_a_limited_user(self):
        self.assertEqual(self.client.call("ACL", "SETUSER", "some", "on", ">x", "~key:*", "+mget"), OK)
        self.client.call("AUTH", "some", "x")
        first, second, third = self.client.pipeline(
            [("MGET", *KEYS), ("MGET", *KEYS, "other"), ("MGET", *KEYS)])
        self.assertEqual((plain(first), second.is_error(), plain(third)), (VALUES, True, VALUES))

    def test_large_replies_repeat_a_pipeline_only_a_few_times(self):
        near, far = (self.cluster.key_on(self.cluster[i], "x" * 1000) for i in (2, 1))
        self.client.pipeline([("SET", near, "1"), ("SET", far, b"x" * 100_000)])
        self.client.pipeline([("MGET", near, far)] * 300)
        self.assertEqual(self.total("keyspace_hits"), 2 * 300)
        self.assertLess(int(info(self.cluster[2], "stats")["total_net_input_bytes"]), 10 * 300 * 1000)

    def test_only_a_very_large_part_needs_a_transaction(self):
        for size, locked in (100_000, False), (1_100_000, True):
            self.client.call("SET", KEYS[0], b"x" * size)
            replies = self.client.pipeline([("MGET", *KEYS)] * 12 + [("DEL", KEYS[0])])
            self.assertEqual(replies.pop(), number(1))
            self.assertTrue(all(plain(it) == [b"x" * size, *VALUES[1:]] for it in replies))
            self.assertEqual(self.total("spread_reads_locked") > 0, locked)


class LargeReplies(unittest.TestCase):
    def test_a_small_read_does_not_wait_for_the_pipeline_of_another_client(self):
        with Spread(election_ms=3000) as cluster:
            cluster.wait_settled()
            home = cluster[0]
            near, small = cluster.key_on(home), cluster.key_on(cluster[1])
            large = cluster.key_on(cluster[1], "large")
            heavy, light = (self.enterContext(home.client(60)) for _ in range(2))
            light.call("SET", large, b"x" * 300_000)   # it fills the answer of a round
            heavy.call("SET", near, "before")
            home.pause()   # so that both begin in one round
            try:
                for _ in range(100):
                    heavy.send("MGET", near, large)
                light.send("MGET", near, small)
                light.send("SET", near, "after")
            finally:
                home.resume()
            self.assertIn(b"after", [plain(heavy.read())[0] for _ in range(100)])


class Hang(unittest.TestCase):
    def test_the_other_nodes_keep_neither_locks_nor_replies_for_it(self):
        with Spread(size=4, election_ms=3000) as cluster:
            cluster.wait_settled()
            home, hung = cluster[0], cluster[3]
            near, far = cluster.key_on(cluster[1]), cluster.key_on(hung)
            large = cluster.key_on(cluster[1], "large")
            home.call("MSET", near, "1", far, "1", large, b"x" * 20_000)
            reader, writer, eager = (self.enterContext(home.client(60)) for _ in range(3))
            before = int(info(home, "stats")["commands_relayed"])
            hung.pause()
            try:
                reader.send("MGET", near, far)
                writer.send("MSET", near, "2", far, "2")
                eager.send("GET", far)
                for _ in range(50):
                    eager.send("GET", large)
                    home.call("EXISTS", large)   # by the same relay
                    time.sleep(0.01)
                self.assertLess(int(info(home, "stats")["commands_relayed"]) - before, 50 + 25)
                with cluster[1].client(60) as client:
                    self.assertEqual(plain(client.call("GET", near)), b"1")
            finally:
                hung.resume()
            self.assertIn(plain(reader.read()), ([b"1", b"1"], [b"2", b"2"]))
            self.assertEqual(writer.read(), OK)
            self.assertEqual([len(plain(eager.read())) for _ in range(51)], [1] + [20_000] * 50)


class FullCache(unittest.TestCase):
    def test_commands_that_store_nothing_evict_next_to_nothing(self):
        with Spread("--maxmemory", "48mb", "--maxmemory-policy", "allkeys-lru",
                    election_ms=3000) as cluster:
            cluster.wait_settled()
            client = self.enterContext(cluster[0].client(60))
            sets = [cluster.key_on(node) for node in cluster]
            pages = [f"page:{i}" for i in range(600)]

            def evicted():
                return sum(int(info(node, "stats")["evicted_keys"]) for node in cluster)

            for i in range(0, 12_000, 50):
                client.pipeline([("SET", i + k, b"x" * 10_000) for k in range(50)])
            for page in pages:
                client.call("SET", page, b"x" * 40_000)
            for _ in range(100):
                members = [os.urandom(500) for _ in range(100)]
                client.pipeline([("SADD", key, *members) for key in sets])
            before = evicted()
            self.assertGreater(before, 0)
            self.assertEqual(client.call("SINTERCARD", 3, *sets), number(10_000))
            self.assertGreater(plain(client.call("UNLINK", *pages)), 300)
            self.assertLess(evicted() - before, 400)   # the copies have the size of 3,900 keys


if __name__ == "__main__":
    run()
