#!/usr/bin/python3
"""MGET, EXISTS and TOUCH over the nodes of a spread cluster. The simulator checks their races."""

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

    def test_only_a_very_large_part_needs_a_transaction(self):
        for size, locked in (100_000, False), (1_100_000, True):
            self.client.call("SET", KEYS[0], b"x" * size)
            replies = self.client.pipeline([("MGET", *KEYS)] * 12 + [("DEL", KEYS[0])])
            self.assertEqual(replies.pop(), number(1))
            self.assertTrue(all(plain(it) == [b"x" * size, *VALUES[1:]] for it in replies))
            self.assertEqual(self.total("spread_reads_locked") > 0, locked)


if __name__ == "__main__":
    run()
