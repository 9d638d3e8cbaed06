#!/usr/bin/python3
"""What all nodes of a spread cluster share: settings, libraries, scripts and a pause; and the
commands about one server or one connection on a node of it."""

import contextlib
import os
import select
import shlex
import socket
import struct
import sys
import tempfile
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import COPIES_COUNT, Spread, blocked_count, share           # noqa: E402
from support import resp                                                      # noqa: E402
from support.fixture import eventually, run                                   # noqa: E402
from support.resp import OK, bulk, number, plain                              # noqa: E402

PASSWORD = "open-sesame"


def library(name, value):
    return f"#!lua name={name}\nredis.register_function('{name}', function() return {value} end)"


def state_of(node):
    names = sorted(it[1].decode() for it in plain(node.call("FUNCTION", "LIST")))
    return (plain(node.call("CONFIG", "GET", "maxmemory-samples"))[1],
            {name: node.call("FCALL", name, 0).value for name in names})


class SharedCase(unittest.TestCase):
    def start(self, *options, **settings):
        self.cluster = self.enterContext(Spread(*options, cores=(1, 2, 1), partitions=16,
                                                election_ms=500, **settings))
        self.cluster.wait_settled()
        return self.cluster

    def check_error(self, text, reply):
        self.assertTrue(reply.is_error() and text in reply.value.decode(), reply)


class Sharing(SharedCase):
    def check_all(self, *state):
        for node in self.cluster.live():
            self.assertEqual(state_of(node), state, node.name)

    def test_settings_and_libraries_reach_all_nodes_and_last(self):
        a, b, c = cluster = self.start()
        self.assertEqual(a.call("CONFIG", "SET", "maxmemory-samples", 7), OK)
        self.assertEqual(b.call("FUNCTION", "LOAD", library("gone", 1)), bulk("gone"))
        self.check_all(b"7", {"gone": 1})
        self.assertEqual(c.call("FUNCTION", "FLUSH"), OK)
        self.check_all(b"7", {})
        for name in ("one", "two"):
            a.call("FUNCTION", "LOAD", library(name, 1))
        dump = b.call("FUNCTION", "DUMP").value
        self.check_error("already exists", c.call("FUNCTION", "LOAD", library("one", 2)))
        self.assertEqual(c.call("FUNCTION", "DELETE", "one"), OK)
        self.check_all(b"7", {"two": 1})
        self.assertEqual(a.call("FUNCTION", "RESTORE", dump, "REPLACE"), OK)
        self.check_all(b"7", {"one": 1, "two": 1})
        with b.client() as client:
            client.pipeline([("MULTI",), ("FUNCTION", "DELETE", "two"),
                             ("FUNCTION", "LOAD", "REPLACE", library("one", 3)),
                             ("CONFIG", "SET", "maxmemory-samples", 9, "loglevel", "verbose"),
                             ("EXEC",)])
        self.assertEqual([plain(node.call("CONFIG", "GET", "loglevel"))[1] for node in cluster],
                         [b"notice", b"verbose", b"notice"])
        cluster.add(cores=2)
        cluster.wait_settled()
        self.check_all(b"9", {"one": 3})
        log = "".join(node.log() for node in cluster)
        self.assertEqual(log.count("ran CONFIG SET maxmemory-samples"), 2)
        self.assertEqual(log.count("maxmemory-samples is changed to the cluster's value"), 5)
        self.assertNotIn("has failed here", log)
        for node in cluster:
            node.kill()
        cluster.start()
        cluster.wait_settled()
        self.check_all(b"9", {"one": 3})

    def test_a_change_reaches_all_nodes_or_none_if_its_client_has_gone(self):
        a, _, _ = cluster = self.start()
        slow = "\nfor i = 1, 1000000 do end"
        names = [f"lib{i}" for i in range(5)]
        for name in names:
            with a.client() as client:
                client.send_raw(resp.encode(["PING"]) +
                                resp.encode(["FUNCTION", "LOAD", library(name, 1) + slow]))
                client.read()
                client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.assertEqual(a.call("FUNCTION", "LOAD", library("last", 1)), bulk("last"))
        self.assertTrue(eventually(lambda: all(state_of(it) == state_of(a) for it in cluster)),
                        [state_of(it) for it in cluster])
        self.assertGreater(len(state_of(a)[1]), 1)

    def test_a_pause_reaches_all_nodes_or_none_if_its_client_has_gone(self):
        a, b, _ = self.start()

        def is_paused(node):
            """A script without keys waits for nothing else."""
            with node.client(0.3) as client, contextlib.suppress(TimeoutError):
                client.call("EVAL", "return 1", 0)
                return False
            return True

        for _ in range(8):
            with a.client() as client:
                client.send_raw(resp.encode(["PING"]) + resp.encode(["CLIENT", "PAUSE", 600000, "WRITE"]))
                client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.assertEqual(a.call("CONFIG", "SET", "timeout", 0), resp.OK)
            self.assertTrue(eventually(lambda: is_paused(a) == is_paused(b), 20))
            self.assertEqual(a.call("CLIENT", "UNPAUSE"), resp.OK)

    def test_of_two_changes_in_conflict_one_is_refused(self):
        """They arrive while the map's leader stands still, so neither is shared before the other."""
        cluster = self.start()
        leader = cluster.map_leader()
        clients = [self.enterContext(node.client(30)) for node in cluster.others(leader)]

        def race(refusal, *requests):
            leader.pause()
            for client, words in zip(clients, requests):
                client.send("FUNCTION", *words)
            select.select([client.sock for client in clients], [], [], 0.1)
            leader.resume()
            replies = [client.read() for client in clients]
            winner = int(replies[0].is_error())
            self.assertFalse(replies[winner].is_error(), replies)
            self.check_error(refusal, replies[1 - winner])
            return winner

        winner = race("Library 'same' already exists", *(("LOAD", library("same", n)) for n in (0, 1)))
        self.check_all(b"5", {"same": winner})
        race("Library not found", *[("DELETE", "same")] * 2)
        winner = race("Function same already exists", *(
            ("LOAD", library("same", n).replace("name=same", f"name=other{n}")) for n in (0, 1)))
        cluster.add()
        cluster.wait_settled()
        self.assertEqual([node.call("FCALL", "same", 0) for node in cluster], [number(winner)] * 4)

    def test_a_cluster_client_sends_a_library_to_each_master(self):
        cluster = self.start("--cluster-enabled", "yes")
        ports = {it[2][1] for it in plain(cluster[0].call("CLUSTER", "SLOTS"))}
        for words, reply in ((("LOAD", library("one", 1)), bulk("one")), (("DELETE", "one"), OK)):
            for port in ports:
                with resp.Client(port) as client:
                    self.assertEqual(client.call("FUNCTION", *words), reply)

    def test_scripts_and_a_pause_outlast_a_rolling_restart(self):
        cluster = self.start()
        flushed = cluster[0].call("SCRIPT", "LOAD", "return 0").value
        self.assertEqual(cluster[1].call("SCRIPT", "FLUSH"), OK)
        sha = cluster[2].call("SCRIPT", "LOAD", "return 1").value
        self.assertEqual(cluster[0].call("CLIENT", "PAUSE", 3_600_000, "WRITE"), OK)
        for node in cluster:
            node.end()
            node.start()
            cluster.wait_settled()
        writers = [self.enterContext(node.client()) for node in cluster]
        for node, writer in zip(cluster, writers):
            self.assertEqual(plain(node.call("SCRIPT", "EXISTS", sha, flushed)), [1, 0])
            writer.send("INCR", "k")
        self.assertTrue(eventually(lambda: blocked_count(cluster) == len(writers)))
        self.assertIsNone(cluster[0].call("GET", "k").value)
        self.assertEqual(cluster[1].call("CLIENT", "UNPAUSE"), OK)
        self.assertCountEqual([writer.read().value for writer in writers], [1, 2, 3])


class Passwords(SharedCase):
    def test_a_password_needs_a_secret_between_the_nodes(self):
        cluster = self.start()
        self.check_error("cluster-secret-file", cluster[0].call("CONFIG", "SET", "requirepass", "x"))
        node = cluster.add(start=False)
        node.start("--requirepass", "x")
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn("cluster-secret-file", node.log())

    def test_a_node_that_joins_admits_no_client_without_the_password(self):
        cluster = self.start("--loglevel", "verbose", "--slowlog-log-slower-than", 0, secret=True)
        cluster[0].call("SET", "k", PASSWORD)
        self.assertEqual(cluster[1].call("CONFIG", "SET", "requirepass", PASSWORD), OK)
        node = cluster.add(cores=2, start=False)
        replies, stop = set(), threading.Event()

        def ask(*words):
            while not stop.is_set():
                try:
                    with node.client() as client:
                        while not stop.is_set():
                            replies.add(client.call(*words))
                except (OSError, resp.Closed):
                    stop.wait(0.001)

        threads = [threading.Thread(target=ask, args=words) for words in (
            ("GET", "k"), ("CONFIG", "GET", "requirepass"), ("CONFIG", "SET", "timeout", 777),
            ("EVAL", "return redis.call('get', 'k')", 0), ("SUBSCRIBE", "c"))]
        for thread in threads:
            thread.start()
            self.addCleanup(thread.join)
        self.addCleanup(stop.set)
        node.start()
        node.wait_log("this node serves")
        stop.set()
        for it in cluster:
            self.check_error("NOAUTH", it.call("GET", "k"))
            it.password = PASSWORD
            self.assertEqual(plain(it.call("CONFIG", "GET", "timeout"))[1], b"0")
            self.assertNotIn(PASSWORD, it.log())
            self.assertNotIn(f"'requirepass', $'{PASSWORD}", repr(it.call("SLOWLOG", "GET", -1)))
        self.assertLessEqual({reply for reply in replies if not reply.is_error()},
                             {resp.array(bulk("requirepass"), bulk(""))})

    def test_a_node_that_has_missed_the_password_admits_nobody_without_it(self):
        cluster = self.start(secret=True)
        leader = cluster.map_leader()
        node = next(iter(cluster.others(leader)))
        key = cluster.key_on(leader)
        old = self.enterContext(node.client(30))
        self.assertEqual(old.call("SET", key, "secret"), OK)
        node.pause()
        self.assertEqual(leader.call("CONFIG", "SET", "requirepass", PASSWORD), OK)
        eager, watcher, idle = (self.enterContext(node.client(30)) for _ in range(3))
        eager.send("GET", key)
        watcher.send("MONITOR")
        node.resume()
        try:
            self.assertEqual(old.call("GET", key), bulk("secret"))
        except (OSError, resp.Closed):   # with copies, it may have lost partitions meanwhile
            self.assertIn("this node closes its waiting clients", node.log())
        idle.send("GET", key)
        for stranger in eager, watcher, idle:
            with contextlib.suppress(OSError, resp.Closed):
                self.check_error("NOAUTH", stranger.read())

    def test_a_client_with_the_password_stays_while_its_node_joins(self):
        cluster = self.start(secret=True, password=PASSWORD)
        self.assertEqual(cluster[0].call("CONFIG", "SET", "maxmemory-samples", 7), OK)
        node = cluster[2]
        node.kill()
        for other in cluster.others(node):
            other.pause()
        node.start()
        node.wait_ready()
        client = self.enterContext(node.client(30))
        self.assertEqual(client.call("AUTH", PASSWORD), OK)
        client.send("SUBSCRIBE", "c")
        self.assertFalse(select.select([client.sock], [], [], 0.1)[0])
        for other in cluster.others(node):
            other.resume()
        self.assertEqual(plain(client.read()), [b"subscribe", b"c", 1])


class OneNode(SharedCase):
    def test_commands_about_a_server_or_a_connection(self):
        config = self.enterContext(tempfile.NamedTemporaryFile("w+"))
        cluster = self.start("--enable-module-command", "yes")
        node = cluster.add(start=False)
        node.start("--config", config.name)
        cluster.wait_settled()
        key = cluster.key_on(cluster[1])
        cluster[0].call("CONFIG", "SET", "maxmemory-samples", 7)
        self.assertEqual(node.call("CONFIG", "REWRITE"), OK)
        with open(config.name, encoding="utf-8") as file:
            self.assertIn("maxmemory-samples 7", file.read())
        self.check_error("same modules", node.call("MODULE", "LOAD", "missing.so"))
        self.check_error("peers use this address", node.call("CONFIG", "SET", "port", node.port + 4))
        for name in ("SAVE", "BGSAVE"):
            self.assertEqual(b"durability" in node.call(name).value, COPIES_COUNT == 1)
        monitor = self.enterContext(cluster[1].client())
        self.assertEqual(monitor.call("MONITOR"), OK)
        client = self.enterContext(node.client())
        client.pipeline([("HELLO", 3), ("SELECT", 1), ("HSET", key, "f", "v"), ("WATCH", key)])
        self.assertIn(f'"HSET" "{key}"', monitor.read().value.decode())
        self.assertEqual(client.call("WAIT", 1, 10), number(0))
        self.assertEqual(client.call("HGETALL", key).kind, "%")
        self.assertEqual(client.call("RESET"), resp.status("RESET"))
        self.assertEqual(client.call("HGETALL", key), resp.array())
        client.pipeline([("SELECT", 1), ("HSET", key, "f", "w")])
        self.assertEqual(client.pipeline([("MULTI",), ("HGET", key, "f"), ("EXEC",)])[-1],
                         resp.array(bulk("w")))
        client.pipeline([("SET", f"k{i}", i) for i in range(100)])
        self.assertGreater(share(node), 0)
        client.send("SHUTDOWN")
        self.assertEqual(node.wait_exit(), 0)
        with cluster[0].client() as other:
            self.assertEqual(other.pipeline([("SELECT", 1), ("DBSIZE",)])[1], number(101))

    def test_streams_follow_the_clusters_version_and_not_a_nodes_log_format(self):
        cluster = self.start("--log-compression", "no", "--stream-idmp-duration", 5000)
        cluster[0].call("XADD", "s", "IDMP", "p", "i", "*", "f", "v")
        fields = plain(cluster[0].call("XINFO", "STREAM", "s"))
        self.assertEqual(fields[fields.index(b"idmp-duration") + 1], 5000)

    def test_monitor_and_the_logs_have_each_command_of_the_own_clients_once(self):
        cluster = self.start()
        a, b, c = (cluster.key_on(node) for node in cluster)
        script = "return redis.call('get', KEYS[1])"
        lines = [f"SET {a} 1", f"SET {b} 1", f"GET {c}", f"MSET {a} 2 {b} 2 {c} 2", f"MGET {a} {b} {c}",
                 f"RENAME {b} {c}", f"DEL {a} {c}", f"RPUSH {b} x y", f"BLPOP {b} 0", f"BLPOP {c} {b} 0",
                 "DBSIZE", "SCAN 0", "KEYS *", "PUBSUB NUMPAT", "FLUSHALL",
                 "MULTI", f"INCR {b}", f"DECR {b}", "EXEC",
                 f"WATCH {a} {b}", "MULTI", f"INCR {a}", f"INCR {c}", "EXEC"]
        commands = [line.split() for line in lines] + [["EVAL_RO", script, "1", b]]
        client, monitor = (self.enterContext(cluster[0].client()) for _ in range(2))
        client.call("CLIENT", "SETNAME", "mine")
        self.assertEqual(cluster[0].call("CONFIG", "SET", "slowlog-log-slower-than", 0, "commandlog-request-larger-than", 0,
                                         "commandlog-reply-larger-than", 0), OK)
        self.assertEqual(monitor.call("MONITOR"), OK)
        for words in commands:
            self.assertFalse(client.call(*words).is_error(), words)
        cluster[0].call("ECHO", "finished")
        shown = list(iter(lambda: shlex.split(monitor.read().value.decode().split("] ", 1)[1]), ["ECHO", "finished"]))
        self.assertEqual([words for words in shown if words in commands], commands)

        def logged(kind):
            entries = [([word.decode() for word in it[3]], it[5])
                       for it in plain(cluster[0].call("COMMANDLOG", "GET", -1, kind))]
            self.assertEqual([words for words, name in entries if words in commands and name != b"mine"], [])
            return [words for words, name in reversed(entries) if name == b"mine" and words in commands]

        self.assertEqual(logged("slow"), [words for words in commands if words != ["EXEC"]])
        self.assertEqual(logged("large-request"), commands)
        self.assertEqual(logged("large-reply")[:15], commands[:15])

    def test_renamed_and_disabled_commands(self):
        names = {"GET": "FETCH", "MSET": "PUT", "CONFIG": "SETUP", "PUBLISH": "SAY", "BLPOP": "TAKE",
                 "LMOVE": "SHIFT", "CLIENT": "PEER", "LPOP": "", "SCRIPT": ""}
        cluster = self.start(*(word for pair in names.items() for word in ("--rename-command", *pair)),
                             secret=True)
        a, b, c = (cluster.key_on(node) for node in cluster)
        client, subscriber = (self.enterContext(node.client()) for node in cluster[:2])
        for name in names:
            self.check_error("unknown command", client.call(name, b, 0))
        self.assertEqual(client.call("PUT", a, 1, b, 2), OK)
        self.assertEqual(client.call("FETCH", b), bulk("2"))
        self.assertEqual(client.call("SETUP", "SET", "maxmemory-samples", 7), OK)
        self.assertEqual(plain(cluster[2].call("SETUP", "GET", "maxmemory-samples"))[1], b"7")
        subscriber.call("SUBSCRIBE", "c")
        self.assertEqual(client.call("SAY", "c", "x"), number(1))
        script = "redis.call('del', KEYS[1], KEYS[2]) redis.call('rpush', KEYS[3], 'x') return " \
                 "{redis.call('shift', KEYS[3], KEYS[2], 'left', 'left'), redis.call('say', 'c', 1)}"
        self.assertEqual(plain(client.call("EVAL", script, 3, a, b, c)), [b"x", 1])
        self.check_error("Unknown", client.call("EVAL", "return redis.call('lpop', KEYS[1])", 1, b))
        self.assertEqual(plain(client.call("TAKE", a, b, 0)), [b.encode(), b"x"])
        self.assertEqual(client.call("TAKE", a, b, 0.05), resp.NULL_ARRAY)
        self.assertEqual(client.call("PEER", "TRACKING", "ON"), OK)


if __name__ == "__main__":
    run()
