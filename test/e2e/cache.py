#!/usr/bin/python3
"""A cache keeps as many keys as fit, and takes every write, whatever has happened to its memory.

memory.py checks that the process stays within maxmemory; this checks that the memory holds keys.
Keys and bytes are counted, never seconds.
"""

import os
import re
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                     # noqa: E402
from support.fixture import eventually, run, start_server    # noqa: E402
from support.server import ServerFailed                      # noqa: E402

MB = 1 << 20
LIMIT = 100 * MB
KB_VALUE = b"x" * 1000
BATCH = 500
PATIENT_SECONDS = 30


class Cache(unittest.TestCase):

    def start(self, limit=LIMIT, durability="none", **settings):
        self.server = start_server("--maxmemory", limit, "--maxmemory-policy", "allkeys-lru",
                                   "--durability", durability, **settings)
        self.addCleanup(self.server.discard)
        self.connect()

    def connect(self):
        self.client = self.server.client(timeout=60)
        self.addCleanup(self.client.close)
        self.peak = 0

    def figure(self, name):
        return int(re.search(rf"\n{name}:(\d+)", self.client.call("INFO").value.decode())[1])

    def keys(self):
        return self.client.call("DBSIZE").value

    def write(self, count, request):
        """Sends request(0) .. request(count - 1), none of which may be refused."""
        for first in range(0, count, BATCH):
            replies = self.client.pipeline(
                [request(i) for i in range(first, min(first + BATCH, count))])
            self.assertEqual([reply for reply in replies if reply.is_error()][:1], [])
            self.peak = max(self.peak, self.server.rss_bytes())

    def set_keys(self, name, count, value=KB_VALUE):
        self.write(count, lambda i: ("SET", f"{name}:{i}", value))

    def make_hash(self, name, fields):
        self.write(fields // 10, lambda i: (
            "HSET", name, *(word for j in range(10) for word in (f"{i}.{j}", KB_VALUE))))

    def assert_memory_serves_keys_again(self):
        self.set_keys("more", 100000)
        self.assertGreater(self.keys() * len(KB_VALUE), 0.72 * LIMIT)
        self.assertLess(self.server.rss_bytes(), 1.05 * LIMIT)

    def test_a_deleted_big_value_is_room(self):
        self.start()
        self.set_keys("old", 10000)
        self.make_hash("big", 65000)
        self.client.call("DEL", "big")
        self.set_keys("new", 50000)
        self.assertEqual(self.keys(), 60000)
        self.assert_memory_serves_keys_again()
        self.assertLess(self.peak, 1.15 * LIMIT)

    def test_elements_that_commands_remove_are_room(self):
        self.start()
        self.write(65000, lambda i: ("RPUSH", "list", KB_VALUE))
        self.write(649, lambda i: ("LTRIM", "list", 100, -1))
        self.assert_memory_serves_keys_again()

    def test_values_that_another_core_frees_are_room(self):
        self.start()
        for i in range(16):
            self.make_hash(f"draft:{i}", 4000)
            self.client.call("RENAME", f"draft:{i}", f"live:{i * i}")
        self.client.call("FLUSHALL")
        self.assert_memory_serves_keys_again()

    def test_a_large_value_evicts_about_its_size(self):
        size = 16 * MB
        for durability, command in ("async", ("SET", "big")), ("none", ("HSET", "big", "field")):
            with self.subTest(durability):
                self.start(durability=durability)
                self.set_keys("key", 11000, KB_VALUE * 10)
                keys = self.keys()
                self.assertFalse(self.client.call(*command, bytes(size)).is_error())
                self.assertTrue(eventually(lambda: self.server.rss_bytes() < 1.05 * LIMIT,
                                           PATIENT_SECONDS))
                self.assertLess((keys - self.keys()) * 10 * len(KB_VALUE), 1.6 * size)

    def test_a_large_value_is_in_memory_twice_on_its_way_to_the_disk(self):
        self.start(limit=0, durability="sync")
        value = os.urandom(64 * MB + 12345)
        before = self.server.rss_bytes()
        self.client.pipeline([("SET", "small", 1), ("SET", "big", value), ("INCR", "small")])
        self.assertLess(self.server.peak_rss_bytes() - before, 2.5 * len(value))
        self.server.kill()
        self.server.restart()
        self.connect()
        self.assertTrue(self.client.call("MGET", "big", "small") ==
                        resp.array(resp.bulk(value), resp.bulk("2")))

    def test_the_log_evicts_nothing_for_a_value_that_fits(self):
        self.start(durability="sync")
        self.set_keys("key", 3000, KB_VALUE * 10)
        self.client.call("SET", "big:0", os.urandom(40 * MB))
        for i in range(3):
            self.assertEqual(self.client.call("RENAME", f"big:{i}", f"big:{i + 1}"), resp.OK)
        self.assertEqual(len(self.client.call("GET", "big:3").value), 40 * MB)
        self.assertEqual(self.keys(), 3001)

    def test_a_script_may_use_what_is_free(self):
        self.start(limit=2 * LIMIT)
        self.write(300, lambda i: ("SADD", "tag", *(f"{i:030}{j:010}" for j in range(1000))))
        self.assertEqual(self.client.call("EVAL", "return #redis.call('SMEMBERS', KEYS[1])", 1, "tag"),
                         resp.number(300000))
        greedy = "local t = {} for i = 1, 1e6 do t[i] = string.rep('x', 10000) .. i end"
        self.assertIn(b"not enough memory", self.client.call("EVAL", greedy, 0).value)
        self.assertEqual(self.keys(), 1)
        self.assertLess(self.server.peak_rss_bytes(), 1.05 * 2 * LIMIT)

    def test_a_lowered_limit_evicts_no_more_than_it_must(self):
        self.start(limit=0)
        self.set_keys("key", 300000, b"x" * 200)
        limit = self.server.rss_bytes() * 9 // 10
        self.client.call("CONFIG", "SET", "maxmemory", limit)
        self.assertTrue(eventually(lambda: self.server.rss_bytes() <= limit, PATIENT_SECONDS))
        self.assertLess(self.figure("evicted_keys"), 0.15 * 300000)

    def test_a_start_with_a_smaller_limit(self):
        self.start(durability="async")
        self.set_keys("key", 50000)
        self.server.end()
        self.server.restart("--maxmemory", 44 * MB, "--maxmemory-policy", "allkeys-lru")
        self.connect()
        self.set_keys("new", 100)
        self.assertTrue(eventually(lambda: self.server.rss_bytes() < 1.03 * 44 * MB,
                                   PATIENT_SECONDS))
        self.assertGreater(self.keys(), 20000)

    def test_a_small_limit_holds_keys(self):
        self.start(limit=10 * MB, durability="async")
        self.set_keys("key", 20000)
        self.assertGreater(self.keys(), 500)

    def test_code_counts_in_full_under_a_modest_limit(self):
        """If the program outgrows this, measure CODE_SIZE of shards/storage/memory/footprint.c again."""
        self.start(limit=28 * MB)
        self.set_keys("key", 40000)
        self.assertTrue(eventually(lambda: self.server.rss_bytes() < 1.02 * 28 * MB, PATIENT_SECONDS))
        self.assertGreater(self.keys(), 12000)

    def test_a_small_limit_that_comes_later_holds_keys(self):
        self.start(limit=0)
        self.write(20, lambda i: ("SET", "large", b"x" * MB))
        self.client.call("CONFIG", "SET", "maxmemory", 8 * MB)
        self.set_keys("key", 20000)
        self.assertGreater(self.keys(), 500)

    def test_a_limit_that_cannot_work_is_refused_with_one_that_does(self):
        for cores, durability in ((1, "none"), (2, "async"), (64, "none")):
            options = ("--durability", durability, "--maxmemory")
            with self.assertRaises(ServerFailed) as refusal:
                start_server(*options, "1mb", cores=cores).discard()
            limit_mb = int(re.search(r"at least (\d+)mb", str(refusal.exception))[1])
            self.assertLessEqual(limit_mb, 8 + cores)
            with start_server(*options, f"{limit_mb}mb", cores=cores) as self.server:
                self.connect()
                self.set_keys("key", 500, "value")
                self.assertEqual(self.client.call("GET", "key:0"), resp.bulk("value"))


if __name__ == "__main__":
    run()
