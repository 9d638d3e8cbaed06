#!/usr/bin/python3
"""MIGRATE: to a real redis-server, and to a target that the test plays itself."""

import os
import socket
import sys
import unittest

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder)
                for folder in ("", "differential")]

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.certificates import Certificate, Setup
from support.fixture import ServerCase, eventually, run, start_server
from support.rdb_keys import content, fill, noise
from support.resp import OK, Client, Closed, error, plain
from support.server import Server, free_port

SECONDS_MAX = 60


def migrate(port, key, *options, db=0, timeout_ms=SECONDS_MAX * 1000, host="127.0.0.1"):
    return "MIGRATE", host, port, key, db, timeout_ms, *options


class Case(ServerCase):
    def connect(self, protocol=2, timeout=SECONDS_MAX):
        return super().connect(protocol, timeout)


class ToRedis(Case):
    def setUp(self):
        super().setUp()
        redis = self.enterContext(Server("redis-server"))
        self.port, self.target = redis.port, self.enterContext(redis.client(SECONDS_MAX))

    def test_all_types_move(self):
        fill(self.client)
        self.client.call("SET", "large", noise(3_000_000))
        for key in plain(self.client.call("KEYS", "stream:*")):
            if b"\xf0\xfa\x3f\0\0" in plain(self.client.call("DUMP", key)):   # see the next test
                self.client.call("DEL", key)
        before = content(self.client)
        for db in {db for db, _ in before}:
            self.client.call("SELECT", db)
            self.check(OK, *migrate(self.port, "", "KEYS", "none", *(k for d, k in before if d == db), db=db))
        self.assertEqual(content(self.client), {})
        after = content(self.target)
        self.assertEqual(after.keys(), before.keys())
        for key, (kind, expiry, value) in before.items():
            self.assertEqual(after[key][::2], (kind, value), key)
            self.assertAlmostEqual(after[key][1], expiry, delta=1000 * SECONDS_MAX if expiry > 0 else 0)

    def test_a_stream_that_would_crash_a_newer_redis_stays(self):
        self.client.pipeline([("XADD", "odd", 1, "f", noise(16378)), ("XADD", "fine", 1, "f", noise(16379))])
        self.check_error("ERR a stream has a value", *migrate(self.port, "", "KEYS", "odd", "fine"))
        self.assertEqual([plain(side.call("KEYS", "*")) for side in (self.client, self.target)], [[b"odd"], [b"fine"]])

    def test_replies_and_effects_are_those_of_redis(self):
        redis = self.enterContext(self.enterContext(Server("redis-server")).client(SECONDS_MAX))
        for key, *options in (["a"], ["a", "COPY"], ["b"], ["b", "REPLACE"], ["none"], ["", "KEYS"],
                              ["", "KEYS", "a", "b", "c"], ["", "copy", "replace", "KEYS", "a", "b"],
                              ["a", "KEYS", "c"], ["a", "AUTH"], ["a", "AUTH2", "x"], ["a", "what"]):
            outcomes = []
            for source in self.client, redis:
                source.call("MSET", "a", 1, "b", 2, "c", 3)
                self.target.pipeline([("FLUSHALL",), ("SET", "b", "old")])
                words = migrate(self.port, key, *options, host="localhost")
                outcomes.append([source.call(*words), source.call("COMMAND", "GETKEYS", *words),
                                 *(side.call("MGET", "a", "b", "c") for side in (source, self.target))])
            self.assertEqual(*outcomes, options)

    def test_nothing_arrives_in_the_wrong_database(self):
        self.client.call("SET", "a", 1)
        self.check_error("ERR Target instance replied with error: ERR DB index", *migrate(self.port, "a", db=99))
        self.assertEqual([plain(side.call("DBSIZE")) for side in (self.client, self.target)], [1, 0])

    def test_passwords_are_used_and_not_shown(self):
        self.target.call("CONFIG", "SET", "requirepass", "sesame")
        self.client.pipeline([("MSET", "a", 1, "b", 2), ("CONFIG", "SET", "slowlog-log-slower-than", 0)])
        self.check_error("ERR Target instance replied with error: NOAUTH", *migrate(self.port, "a"))
        self.check(OK, *migrate(self.port, "a", "AUTH", "sesame"))
        self.check(OK, *migrate(self.port, "b", "AUTH2", "default", "sesame"))
        shown = str(plain(self.client.call("SLOWLOG", "GET", 100)))
        self.assertIn("AUTH2", shown)
        self.assertNotIn("sesame", shown)

    def test_a_user_moves_only_its_keys(self):
        self.client.pipeline([("MSET", "a", 1, "b", 2), ("ACL", "SETUSER", "ann", "on", ">x", "~a", "+migrate")])
        ann = self.connect()
        self.check(OK, "AUTH", "ann", "x", client=ann)
        self.check_error("NOPERM", *migrate(self.port, "", "KEYS", "a", "b"), client=ann)
        self.check(OK, *migrate(self.port, "", "KEYS", "a"), client=ann)

    def test_a_full_server_can_be_relieved(self):
        with start_server("--maxmemory-policy", "noeviction") as server, server.client(SECONDS_MAX) as client:
            client.pipeline([("SET", "a", 1), ("CONFIG", "SET", "maxmemory", 1)])
            self.check_error("OOM", "SET", "b", 1, client=client)
            self.check(OK, *migrate(self.port, "a"), client=client)

    def test_tls(self):
        tls, port, stranger = Setup(), free_port(), Certificate()
        self.enterContext(Server("redis-server", "--tls-port", port, *tls.options))
        server = self.enterContext(start_server("--tls-replication", "yes", "--tls-client-cert-file",
                                                tls.client.path, "--tls-client-key-file", tls.client.key))
        client = self.enterContext(server.client(SECONDS_MAX))
        client.call("SET", "a", noise(1_000_000))
        for ca in "", stranger.path, stranger.path + ".missing":
            self.check(OK, "CONFIG", "SET", "tls-ca-cert-file", ca, client=client)
            self.check_error("IOERR", *migrate(port, "a"), client=client)
        self.assertTrue(eventually(lambda: f"port {port}: TLS: self" in server.stderr(), SECONDS_MAX))
        client.call("CONFIG", "SET", "tls-ca-cert-file", tls.ca.path)
        self.check(OK, *migrate(port, "a"), client=client)


class Target(Client):
    """It reads requests like replies."""

    def __init__(self, listener):
        self.sock, self.buffer, self.offset = listener.accept()[0], bytearray(), 0
        self.sock.settimeout(SECONDS_MAX)
        assert plain(self.read()) == [b"SELECT", b"0"]
        self.send_raw(b"+OK\r\n")


class Trouble(Case):
    def setUp(self):
        super().setUp()
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(SECONDS_MAX)
        self.port = self.listener.getsockname()[1]
        self.client.call("MSET", "a", "old", "b", "old")

    def begin(self, *keys, mover=None):
        self.mover = mover or self.connect()
        self.mover.send(*migrate(self.port, "", "KEYS", *keys))
        return self.enterContext(Target(self.listener))

    def test_writes_meanwhile_reach_the_target(self):
        target = self.begin("a", "b")
        self.assertEqual([plain(target.read())[:2] for _ in "ab"], [[b"RESTORE", b"a"], [b"RESTORE", b"b"]])
        dump = plain(self.client.pipeline([("SET", "a", "new"), ("DEL", "b"), ("DUMP", "a")])[-1])
        target.send_raw(b"+OK\r\n+OK\r\n")
        self.assertEqual(plain(target.read()), [b"RESTORE", b"a", b"0", dump, b"REPLACE"])
        target.send_raw(b"+OK\r\n")
        self.assertEqual((self.mover.read(), plain(self.client.call("DBSIZE"))), (OK, 0))

    def test_a_second_move_of_a_key_does_not_take_it_from_the_target(self):
        moves = [(self.begin("a"), self.mover) for _ in range(2)]
        for target, mover in moves:
            self.assertEqual(plain(target.read())[0], b"RESTORE")
            target.send_raw(b"+OK\r\n")
            self.assertRaises(Closed, target.read)
            self.assertEqual(mover.read(), OK)

    def test_a_busy_key_does_not_hold_back_the_others(self):
        target = self.begin("a", "b")
        with self.assertRaises(Closed):
            while target.read():
                self.client.call("APPEND", "a", "x")
                target.send_raw(b"+OK\r\n")
        self.assertIn("TRYAGAIN", str(self.mover.read()))
        self.assertEqual(plain(self.client.call("KEYS", "*")), [b"a"])

    def test_a_key_that_moves_onto_itself_is_not_lost(self):
        self.check_error("TRYAGAIN", *migrate(self.server.port, "a", "REPLACE"))
        self.assertEqual(plain(self.client.call("GET", "a")), b"old")

    def test_the_key_stays_if_the_target_fails(self):
        for answer, expected in (b"", "IOERR"), (b"+O", "IOERR"), (b"\n", "RESP"), (b"-no\r\n", "error: no"):
            with self.begin("a") as target:
                target.read()
                target.send_raw(answer)
            self.assertIn(expected, str(self.mover.read()))
        self.check_error("IOERR", *migrate(self.port, "a", timeout_ms=50))
        self.check_error("IOERR", *migrate(free_port(), "a"))
        self.check_error("IOERR", *migrate(self.port, "a", host="no host"))
        self.assertEqual(plain(self.client.call("GET", "a")), b"old")

    def test_the_server_stops_while_the_target_is_silent(self):
        with start_server() as server:
            client = self.enterContext(server.client(SECONDS_MAX))
            client.call("SET", "a", 1)
            self.begin("a", mover=client).read()
        self.assertEqual(client.read(), error("IOERR MIGRATE was interrupted; the keys may be on both servers"))


class FromClusters(unittest.TestCase):
    def check_through(self, node):
        keys = [b"key%d" % i for i in range(50)]
        with Server("redis-server") as redis, redis.client() as target, node.client(SECONDS_MAX) as client:
            client.pipeline([("SELECT", 3), *(("SET", key, key) for key in keys)])
            self.assertEqual(client.call(*migrate(redis.port, "", "COPY", "KEYS", *keys)), OK)
            self.assertEqual(client.call(*migrate(redis.port, "", "REPLACE", "KEYS", *keys)), OK)
            self.assertEqual((plain(client.call("DBSIZE")), plain(target.call("MGET", *keys))), (0, keys))

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        self.check_through(cluster.others(cluster.wait_leader())[0])

    def test_in_a_spread_cluster(self):
        cluster = self.enterContext(Spread(partitions=16))
        cluster.wait_settled()
        self.check_through(cluster[0])


if __name__ == "__main__":
    run()
