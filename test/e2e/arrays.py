#!/usr/bin/python3
"""Arrays: their events, their limits, and their ways to and from Redis 8.8, which GF_NEWEST names."""

import os
import random
import struct
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import following, rdb_old
from support.fixture import ServerCase, binary, eventually, run, shell, start_server
from support.resp import OK, number, plain
from support.server import Server

REDIS = next((path for path in os.environ.get("GF_NEWEST", "").split(";") if path.endswith("redis-server")), None)
LAST = 2 ** 64 - 2
ARRAY = 28   # the RDB type


def numbers():
    """Texts that Redis keeps as integers or doubles, and their neighbours that it does not."""
    chance = random.Random(1)
    return ["0", "-0", "-0.0", "1.0", "1.50", "1e3", "0.03", 2 ** 61, 2 ** 61 - 1, -2 ** 63, "9223372036854776000.0",
            *(repr(chance.uniform(-1, 1) * 10 ** chance.randint(-6, 15)) for _ in range(3000))]


def fill(client):
    for words in (("ARSET", "numbers", 0, *numbers()), ("ARRING", "ring", 3, "a", "b", "c", "d"),
                  ("ARMSET", "sparse", 0, "", 70000, "x" * 70000, LAST, b"\0\xff"), ("ARSEEK", "sparse", LAST + 1),
                  ("ARINSERT", "large", *(f"value {i} " * (i % 90) for i in range(4000))), ("EXPIREAT", "ring", 2 ** 32)):
        assert not client.call(*words).is_error()


def content(server):
    with server.client() as client:
        return {key: [client.call(*words) for words in (
                    ("ARSCAN", key, 0, LAST), ("ARNEXT", key), ("EXPIRETIME", key), ("AROP", key, 0, LAST, "SUM"),
                    ("AROP", key, 0, LAST, "MATCH", "1.0"))]
                for key in plain(client.call("KEYS", "*"))}


class Arrays(ServerCase):
    def test_events(self):
        listener = self.connect()
        self.check(OK, "CONFIG", "SET", "notify-keyspace-events", "Eag")
        self.addCleanup(following.call, self.server, "CONFIG", "SET", "notify-keyspace-events", "")
        listener.call("PSUBSCRIBE", "*")
        for line in ("ARSEEK k 1", "ARSET k 0 a", "ARMSET k 1 b", "ARINSERT k c", "ARRING k 3 d", "ARSEEK k 0",
                     "ARDEL k 9", "ARDEL k 0", "ARDELRANGE k 9 0"):
            self.client.call(*line.split())
        wanted = b"arset armset arinsert arring arseek ardel ardelrange del".split()
        self.assertEqual([plain(listener.read())[2].partition(b":")[2] for _ in wanted], wanted)

    def test_an_index_beyond_63_bits_is_a_big_number(self):
        self.check(number(1), "ARSET", "k", LAST, "a")
        self.assertEqual(self.client.call("ARLEN", "k"), ("$", b"%d" % (LAST + 1)))
        self.assertEqual(self.connect(protocol=3).call("ARLEN", "k"), ("(", b"%d" % (LAST + 1)))

    def test_mistakes_change_nothing(self):
        self.client.call("ARSET", "k", 0, "a")
        self.client.call("ARSEEK", "k", LAST)
        before = content(self.server)
        for start, line in (("ERR invalid array index", "ARMSET k 0 b -1 c"), ("ERR invalid array index", "ARDEL k 0 x"),
                            ("ERR wrong number", "ARDELRANGE k 0 1 2"), ("ERR size must be", "ARRING k 0 b"),
                            ("ERR array index overflow", f"ARSET k {LAST} b c"),
                            ("ERR insert index overflow", "ARINSERT k b c"),
                            ("ERR range exceeds", "ARGETRANGE k 0 1000000"),
                            ("ERR invalid regular expression: Out of memory", "ARGREP k - + RE (a{255}){255}")):
            self.check_error(start, *line.split())
        self.assertEqual(content(self.server), before)

    def test_bad_payloads(self):
        def payload(value):
            return rdb_old.payload(14, ARRAY, value)

        self.check(OK, "RESTORE", "k", 0, payload(b"\2\1\4\7\2" + struct.pack("<d", 2) + b"\0\3\1a"))
        self.assertEqual(plain(self.client.call("ARSCAN", "k", 0, 9)), [[0, b"a"], [7, b"2.0"]])
        self.check(number(5), "ARNEXT", "k")
        for value in (b"\0\0", b"\2\0\0\0\1a", b"\1\2\0\0\0\1a", b"\1\0\0\4\1a", b"\1\0\0\3\x08aaaaaaaa",
                      b"\1\0\x81" + b"\xff" * 8 + b"\0\1a"):
            self.check_error("ERR Bad data format", "RESTORE", "bad", 0, payload(value))

    def test_the_log_and_its_rewrite_keep_arrays(self):
        options = "--durability", "sync", "--command-slice-elements", 1
        with start_server(*options) as server:
            with server.client() as client:
                fill(client)
                client.call("BGREWRITEAOF")
                self.assertTrue(eventually(lambda: following.info(server, "persistence")["aof_rewrite_in_progress"] == "0", 60))
                for words in (("ARRING", "large", 3000, "x"), ("ARDELRANGE", "numbers", 5, 2000), ("COPY", "large", "copy")):
                    self.assertFalse(client.call(*words).is_error())
            before = content(server)
            server.kill()
            server.restart(*options)
            self.assertEqual(content(server), before)


@unittest.skipUnless(REDIS, "GF_NEWEST names no redis-server")
class WithRedis(ServerCase):
    def setUp(self):
        super().setUp()
        self.redis = self.enterContext(following.start_source(REDIS))
        self.theirs = self.enterContext(self.redis.client())
        fill(self.theirs)
        self.wanted = content(self.redis)

    def tool(self, name, *words, status=0):
        done, out, err = shell([os.path.join(os.path.dirname(binary()), "tools", name), *words,
                                "--port", self.server.port])
        self.assertEqual(done, status, out + err)
        return out + err

    def test_payloads(self):
        for source, target, server in (self.theirs, self.client, self.server), (self.client, self.theirs, self.redis):
            for key, (_, _, deadline, *_) in self.wanted.items():
                self.check(OK, "RESTORE", key, max(deadline.value, 0) * 1000, source.call("DUMP", key).value,
                           "REPLACE", "ABSTTL", client=target)
            self.assertEqual(content(server), self.wanted)

    def test_files(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        path = os.path.join(folder, "dump.rdb")
        self.check(OK, "SAVE", client=self.theirs)
        self.tool("rdb-import", os.path.join(self.redis.directory, "dump.rdb"))
        self.assertEqual(content(self.server), self.wanted)
        for version in 10, 80:
            self.assertIn("needs version 14", self.tool("rdb-export", path, "--version", version, status=1))
        self.tool("rdb-export", path, "--version", 14)
        with Server(REDIS, "--dir", folder) as loaded:
            self.assertEqual(content(loaded), self.wanted)

    def test_we_follow_redis(self):
        with start_server() as server:
            following.follow(server, self.redis)
            for line in ("ARRING large 3000 x", "ARDELRANGE numbers 5 2000", "ARINSERT new a", "ARSEEK new 7"):
                self.theirs.call(*line.split())
            following.catch_up(server, self.redis)
            self.assertEqual(content(server), content(self.redis))
            self.assertEqual(following.differences(server, self.redis), "")
            following.order(server, "NO", "ONE")
            self.theirs.call("ARSEEK", "new", 8)
            self.assertIn("new", following.differences(server, self.redis))

    def test_redis_follows_us_once_its_version_is_set(self):
        with start_server() as server, server.client(60) as client:
            fill(client)
            self.theirs.call("REPLICAOF", "127.0.0.1", server.port)
            self.assertTrue(eventually(lambda: "export-rdb-version 14" in server.stderr(), 60))
            self.check(OK, "CONFIG", "SET", "export-rdb-version", 14, client=client)
            for line in ("ARINSERT new a", "ARRING large 3000 x"):
                client.call(*line.split())
                self.assertTrue(eventually(lambda: client.call("REPLCONF", "CATCH-UP", 1000) == number(1), 60))
                self.assertEqual(content(self.redis), content(server))


if __name__ == "__main__":
    run()
