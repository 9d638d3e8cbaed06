#!/usr/bin/python3
"""MIGRATE: to a real redis-server, and to a target that the test plays itself."""

import os
import select
import socket
import sys
import tempfile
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
CALL = "return redis.pcall(unpack(ARGV))"


def migrate(port, key, *options, db=0, timeout_ms=SECONDS_MAX * 1000, host="127.0.0.1"):
    return "MIGRATE", host, port, key, db, timeout_ms, *options


def ways(words):
    """Pipelines that run the command: alone, in a transaction, in a script, and in both."""
    script = "EVAL", CALL, 0, *words
    return [words], [("MULTI",), words, ("EXEC",)], [script], [("MULTI",), script, ("EXEC",)]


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
            words = migrate(self.port, key, *options, host="localhost")
            for way in ways(words):
                outcomes = []
                for source in self.client, redis:
                    source.call("MSET", "a", 1, "b", 2, "c", 3)
                    self.target.pipeline([("FLUSHALL",), ("SET", "b", "old")])
                    outcomes.append([source.pipeline(way), source.call("COMMAND", "GETKEYS", *words),
                                     *(side.call("MGET", "a", "b", "c") for side in (source, self.target))])
                self.assertEqual(*outcomes, way)

    def test_a_restart_deletes_again_but_does_not_send_again(self):
        options = "--dir", self.enterContext(tempfile.TemporaryDirectory()), "--durability", "sync"
        with start_server(*options) as server, server.client(SECONDS_MAX) as client:
            client.call("SET", "stays", 1)
            for i in range(4):
                client.pipeline([("SET", i, 1), *ways(migrate(self.port, i))[i]])
        self.assertEqual(plain(self.target.call("DEL", *range(4))), 4)
        with start_server(*options) as server, server.client(SECONDS_MAX) as client:
            self.assertEqual([plain(side.call("KEYS", "*")) for side in (client, self.target)], [[b"stays"], []])

    def test_it_needs_no_other_command_enabled(self):
        with start_server("--rename-command", "DUMP", "", "--rename-command", "DEL", "ERASE") as server, \
                server.client(SECONDS_MAX) as client:
            self.assertEqual(client.pipeline([("SET", "a", 1), migrate(self.port, "a")]), [OK, OK])
            self.assertEqual([plain(side.call("GET", "a")) for side in (client, self.target)], [None, b"1"])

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
        self.client.pipeline([("MSET", "a", 1, "b", 2), ("ACL", "SETUSER", "ann", "on", ">x", "~a", "+migrate", "+eval")])
        ann = self.connect()
        self.check(OK, "AUTH", "ann", "x", client=ann)
        self.check_error("NOPERM", *migrate(self.port, "", "KEYS", "a", "b"), client=ann)
        self.check_error("ERR", "EVAL", CALL, 0, *migrate(self.port, "b"), client=ann)
        self.check_error("ERR Write commands", "EVAL_RO", CALL, 0, *migrate(self.port, "b"))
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


def check_others_wait(case, mover, other):
    """A DEL during the move comes after it, and finds only the key that the target has refused."""
    keys = [b"held%d" % i for i in range(8)]
    listener = case.enterContext(socket.create_server(("127.0.0.1", 0)))
    listener.settimeout(SECONDS_MAX)
    for way in ways(migrate(listener.getsockname()[1], "", "KEYS", *keys)):
        mover.pipeline([("SET", key, 1) for key in keys])
        for words in way:
            mover.send(*words)
        with Target(listener) as target:
            case.assertEqual([plain(target.read())[1] for _ in keys], keys)
            case.assertEqual(other.call("SET", "{held0}free", 1), OK)
            other.send("DEL", *keys)
            case.assertEqual(select.select([other.sock], [], [], 0.1)[0], [])
            target.send_raw(b"-no\r\n" + b"+OK\r\n" * 7)
            case.assertIn("error: no", str([mover.read() for _ in way]))
        case.assertEqual(plain(other.read()), 1)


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

    def test_others_wait_for_its_keys_only(self):
        check_others_wait(self, self.connect(), self.client)

    def test_a_second_move_of_a_key_finds_none(self):
        target = self.begin("a")
        self.client.send(*migrate(self.port, "a"))
        target.read()
        target.send_raw(b"+OK\r\n")
        self.assertRaises(Closed, target.read)
        self.assertEqual(self.mover.read(), OK)
        self.assertIn("NOKEY", str(self.client.read()))

    def test_only_confirmed_keys_leave(self):
        with self.begin("a", "b") as target:
            self.assertEqual([plain(target.read())[1] for _ in "ab"], [b"a", b"b"])
            target.send_raw(b"+OK\r\n")
        self.assertIn("IOERR", str(self.mover.read()))
        self.assertEqual(plain(self.client.call("MGET", "a", "b")), [None, b"old"])

    def test_client_kill_frees_the_keys(self):
        mover = self.connect()
        number = plain(mover.call("CLIENT", "ID"))
        mover.send(*migrate(self.port, "a", timeout_ms=10_000 * SECONDS_MAX))
        self.enterContext(Target(self.listener)).read()
        self.client.call("CLIENT", "KILL", "ID", number)
        self.assertEqual(plain(self.client.call("GET", "a")), b"old")

    def test_a_key_that_moves_onto_itself_is_not_lost(self):
        with start_server() as server, server.client(SECONDS_MAX) as client:   # the RESTORE may run late
            client.call("SET", "a", "old")
            self.check_error("IOERR", *migrate(server.port, "a", "REPLACE", timeout_ms=200), client=client)
            self.assertEqual(plain(client.call("GET", "a")), b"old")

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
            batch = [words for key in keys[:8] for words in
                     (("SET", key, "new"), migrate(redis.port, key, "REPLACE"), ("APPEND", key, "x"))]
            replies = plain(client.pipeline([("MULTI",), *batch, ("EXEC",)])[-1])
            self.assertEqual((replies[2::3], plain(target.call("MGET", *keys[:8]))), ([1] * 8, [b"new"] * 8))
        with node.client(SECONDS_MAX) as mover, node.client(SECONDS_MAX) as other:
            check_others_wait(self, mover, other)

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        self.check_through(cluster.others(cluster.wait_leader())[0])

    def test_a_failover_does_not_wait_for_a_silent_target(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        mover, admin = (self.enterContext(cluster.wait_leader().client(SECONDS_MAX)) for _ in range(2))
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(SECONDS_MAX)
        mover.call("SET", "a", 1)
        mover.send(*migrate(listener.getsockname()[1], "a", timeout_ms=10_000 * SECONDS_MAX))
        self.enterContext(Target(listener)).read()
        self.assertTrue(eventually(lambda: admin.call("FAILOVER") == OK, SECONDS_MAX))
        self.assertIn("interrupted", str(mover.read()))
        self.assertEqual(plain(admin.call("GET", "a")), b"1")

    def test_in_a_spread_cluster(self):
        for copies_count in 1, 3:
            with Spread(partitions=16, copies_count=copies_count) as cluster:
                cluster.wait_settled()
                self.check_through(cluster[0])


if __name__ == "__main__":
    run()
