#!/usr/bin/python3
"""gofish-compare passes other encodings of the same data, and finds each kind of difference."""

import os
import sys

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder)
                for folder in ("", "differential")]

from support.fixture import ServerCase, binary, run, shell
from support.rdb_keys import fill
from support.server import Server, free_port

BOTH = ["SET text a", "SET expiry a PXAT 9000000000000", "SET persist a PXAT 9000000000000", "RPUSH order a b",
        "SADD type a", "SADD member a", "HSET swap a b", "ZADD score 1 a", "PFADD hll a", "SET gone a",
        *(line.replace("KEY", key) for key in ("entry", "last", "group", "ack", "owner") for line in (
            "XADD KEY 1 a b", "XGROUP CREATE KEY g 0", "XREADGROUP GROUP g ann STREAMS KEY >"))]
CHANGES = ["SET text b", "PEXPIREAT expiry 9000000000001", "PERSIST persist", "RPOPLPUSH order order",
           "SET type a", "SADD member b", "HDEL swap a", "HSET swap b a", "ZADD score 1.0000001 a",
           "PFADD hll b", "DEL gone", "XDEL entry 1", "XSETID last 2", "XGROUP SETID group g 0", "XACK ack g 1",
           "XCLAIM owner g bob 0 1", "SELECT 15", "SET extra a"]


class Compare(ServerCase):
    def setUp(self):
        super().setUp()
        self.client.call("FUNCTION", "FLUSH")
        self.redis = self.enterContext(Server("redis-server", "--databases", 12, "--hll-sparse-max-bytes", 0))
        self.theirs = self.enterContext(self.redis.client())

    def compare(self, *options, port=None):
        return shell([os.path.join(os.path.dirname(binary()), "tools", "compare"), "--quiet",
                      f"127.0.0.1:{port or self.redis.port}", *options, f"127.0.0.1:{self.server.port}"], 120)

    def test_other_encodings_are_no_difference(self):
        with Server("valkey-server") as valkey, valkey.client() as theirs:
            for client in self.client, theirs:
                fill(client)
                client.call("PFADD", "visitors", 1, 2)
            theirs.pipeline([("PFDEBUG", "TODENSE", "visitors"), ("PFCOUNT", "visitors")])
            status, output, _ = self.compare(port=valkey.port)
        self.assertRegex(output, r"^keys compared: \d\d+; differences: 0\n$")
        self.assertEqual(status, 0)

    def test_each_difference_is_named(self):
        for client in self.client, self.theirs:
            client.pipeline([line.split() for line in BOTH])
        self.assertEqual(self.compare()[:2], (0, "keys compared: 15; differences: 0\n"))
        self.client.pipeline([line.split() for line in CHANGES])
        self.client.call("FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() end)")
        status, output, _ = self.compare()
        self.assertCountEqual(output.splitlines(), [
            *(f"database 0, key '{key}': the values differ" for key in
              "text order type member swap score hll entry last group ack owner".split()),
            *(f"database 0, key '{key}': the expiry times differ" for key in ("expiry", "persist")),
            "database 0, key 'gone': only the first has it", "database 15, key 'extra': only the second has it",
            "the function libraries differ", "keys compared: 15; differences: 17"])
        self.assertEqual(status, 3)

    def test_libraries_behind_a_renamed_command_are_not_overlooked(self):
        with Server("redis-server", "--rename-command", "FUNCTION", "other") as redis, redis.client() as client:
            self.assertEqual(self.compare(port=redis.port)[0], 0)
            client.call("other", "LOAD", "#!lua name=a\nredis.register_function('f', function() end)")
            self.assertEqual(self.compare(port=redis.port)[0], 1)

    def test_a_side_that_cannot_be_read_is_never_the_same(self):
        self.theirs.pipeline([("SET", "a", 1), ("CONFIG", "SET", "requirepass", "sesame")])
        self.client.call("SET", "a", 1)
        self.assertEqual(self.compare("--password", "sesame")[0], 0)
        self.theirs.call("ACL", "SETUSER", "default", "-dump")
        for (status, _, errors), expected in ((self.compare(), "NOAUTH"),
                                              (self.compare("--password", "sesame"), "NOPERM"),
                                              (self.compare(port=free_port()), "no server")):
            self.assertIn(expected, errors)
            self.assertEqual(status, 1)
        self.assertEqual(self.compare(port="x")[0], 2)


if __name__ == "__main__":
    run()
