#!/usr/bin/python3
"""Pipelines that store jobs and push them, in each layout. The simulator checks their races."""

import contextlib
import random
import socket
import unittest

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import eventually, run, start_server
from support.resp import OK, bulk, encode, number, plain

SMALL = ("--durability-segment-size", "1mb")
SCRIPT = "return redis.call('LPUSH', KEYS[1], 'x')"


def jobs(name, count):
    """Requests, and their replies."""
    pairs = []
    for i in range(count):
        job, queue, value = f"{name}:{i}", f"{name}:queue:{i % 5}", str(i) * (9000 if i % 97 == 1 else 1)
        pairs += [(("SET", job, value), OK), (("RPUSH", queue, job), number(i // 5 + 1)),
                  (("GET", job), bulk(value)), (("DEL", job + ":none"), number(0)),
                  (("LINDEX", queue, -1), bulk(job))]
    return [it[0] for it in pairs], [it[1] for it in pairs]


class Replies(unittest.TestCase):
    def check(self, node, name):
        requests, replies = jobs(name, 600)
        with node.client(60) as client:
            self.assertEqual(client.pipeline(requests), replies)
            with socket.create_connection(("127.0.0.1", node.port), 60) as hasty:
                silent = [("CLIENT", "REPLY", "OFF"), *jobs(name + ":silent", 50)[0]]
                hasty.sendall(b"".join(map(encode, silent)))
            self.assertTrue(eventually(
                lambda: client.call("LLEN", f"{name}:silent:queue:4") == number(10), 60))

    def test_one_node(self):
        for durability in "async", "sync":
            with start_server("--gather-load", "no", "--durability", durability, *SMALL, cores=3) as node:
                self.check(node, "job")

    def test_a_stop_leaves_no_job_without_its_push(self):
        with start_server("--durability", "sync", *SMALL, cores=3) as node:
            with node.client(60) as client:
                client.send_raw(b"".join(encode(("SET", i, "")) + encode(("LPUSH", "q", i)) for i in range(1500)))
                client.read()
                node.end()
            node.restart()
            with node.client(60) as client:
                keys, pushes = map(plain, client.pipeline([("DBSIZE",), ("LLEN", "q")]))
            self.assertLessEqual(keys, pushes + 2)

    def test_one_leader_that_changes(self):
        with Cluster(cores=2, election_ms=3000) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            self.check(cluster.others(leader)[0], "passed")
            requests, replies = jobs("job", 1000)
            with leader.client(60) as client:
                client.send_raw(b"".join(map(encode, requests)))
                self.assertEqual(leader.call("FAILOVER"), OK)
                self.assertEqual([client.read() for _ in requests], replies)

    def test_spread_while_a_node_joins(self):
        with Spread(cores=2, election_ms=3000) as cluster:
            cluster.wait_settled()
            cluster.add()
            names = (f"job{i}" for i in range(10_000))
            self.assertTrue(eventually(
                lambda: self.check(cluster[0], next(names)) or cluster.is_settled(), 120))


def noisy(name, count):
    """Requests of every way, and the names that their events and messages bring."""
    ways = (lambda k: [("SET", k[0], 1)], lambda k: [("SET", k[0], 1)], lambda k: [("PUBLISH", "news", k[0])],
            lambda k: [("MSET", k[0], 1, k[1], 1)], lambda k: [("RPUSH", k[0], 1), ("GET", "nothing")],
            lambda k: [("MULTI",), ("SET", k[0], 1), ("SET", k[1], 1), ("EXEC",)],
            lambda k: [("EVAL", SCRIPT, 1, k[0])])
    chance, requests, names = random.Random(name), [], []
    for i in range(count):
        keys = f"{name}:{i}:a", f"{name}:{i}:b"
        more = chance.choice(ways)(keys)
        requests += more
        names += [word for request in more for word in request if word in keys]
    return requests, names


def events_until_ping(subscriber):
    """Each is the end of its channel, and its message."""
    subscriber.send_raw(encode(("PING",)))
    return [b" ".join((it[2].split(b":")[-1], it[3])).decode()
            for it in iter(lambda: plain(subscriber.read()), [b"pong", b""])]


def heard_until_ping(subscriber):
    return [it.split()[1] for it in events_until_ping(subscriber)]


def holding(key, count=1):
    """Each BITOP keeps the key for many turns."""
    return [("SETRANGE", key + "large", 50_000_000, "x")] + [("BITOP", "OR", key + "copy", key, key + "large")] * count


class Events(unittest.TestCase):
    def check(self, node, name):
        with contextlib.ExitStack() as stack:
            subscribers = [stack.enter_context(node.client(60)) for _ in range(4)]
            for subscriber in subscribers:
                subscriber.call("PSUBSCRIBE", "*")
            for turn, count in enumerate([400] + [4] * 100):
                requests, names = noisy(f"{name}{turn}", count)
                with node.client(60) as client:
                    client.pipeline([("GET", "nothing")] * (turn % 4) + requests)
                for subscriber in subscribers:
                    self.assertEqual([plain(subscriber.read())[-1].decode() for _ in names], names)

    def test_subscribers_hear_a_pipeline_in_its_order(self):
        for durability, gathers in ("none", "yes"), ("async", "no"), ("sync", "no"):
            with self.subTest(durability), start_server("--notify-keyspace-events", "EA", "--gather-load", gathers,
                                                        "--durability", durability, *SMALL, cores=3) as node:
                self.check(node, durability)

    def test_with_one_leader(self):
        with Cluster(cores=2, election_ms=3000) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            self.assertEqual(leader.call("CONFIG", "SET", "notify-keyspace-events", "EA"), OK)
            self.check(leader, "leader")

    def start(self, events="EA", cores=4):
        node = self.enterContext(start_server("--notify-keyspace-events", events, "--gather-load", "no",
                                              "--durability", "none", "--enable-debug-command", "yes", cores=cores))
        subscriber = self.enterContext(node.client(60))
        subscriber.call("PSUBSCRIBE", "*")
        return node, subscriber

    def test_reads_blocking_commands_and_caching_clients(self):
        node, subscriber = self.start("Elm$")
        for setup in ("PING",), ("CLIENT", "TRACKING", "ON", "OPTIN"):
            requests, names = [], []
            for i in range(200):
                a, b, c, d, e = (f"{setup[0]}:{i}:{k}" for k in "abcde")
                requests += [("GET", a), ("RPUSH", b, 1, 2), ("MGET", c, d, e), ("BLPOP", b, 0), ("SET", a, 1)]
                names += [a, b, c, d, e, b, a]
            with node.client(60) as client:
                client.call(*setup)
                client.pipeline(requests)
            self.assertEqual(heard_until_ping(subscriber), names)

    def test_a_ping_follows_the_events_of_answered_writes(self):
        node, subscriber = self.start()
        clients = [self.enterContext(node.client(60)) for _ in range(4)]
        for turn in range(300):
            names = [f"{turn}:{i}" for i in range(4)]
            for client, name in zip(clients, names, strict=True):
                client.call("SET", name, 1)
            self.assertEqual(heard_until_ping(subscriber), names)

    def test_a_new_subscriber_hears_no_earlier_write(self):
        node, _ = self.start()
        for turn in range(100):
            with node.client(60) as client:
                client.pipeline([*(("SET", f"{turn}:{i}", 1) for i in range(8)), ("PSUBSCRIBE", "*")])
                self.assertEqual(heard_until_ping(client), [])

    def test_a_write_that_waits_keeps_its_turn(self):
        for cores in 1, 4:
            node, subscriber = self.start("E$", cores)
            with self.subTest(cores), node.client(60) as client:
                client.pipeline([*holding("{k}"), ("SET", "a", 1), ("SET", "{k}", 1), ("MSET", "b", 1, "c", 1),
                                 ("PUBLISH", "news", "d")])
                self.assertEqual(heard_until_ping(subscriber), ["{k}large", "{k}copy", "a", "{k}", "b", "c", "d"])

    def test_a_key_expires_before_a_write_that_waits_for_it(self):
        node, subscriber = self.start("E$x", cores=1)
        with node.client(60) as client:
            client.pipeline([("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("SET", "old", 1, "PX", 1),
                             ("SET", "wait", 1, "PX", 300)])  # queues know the time only to a tick
            self.assertTrue(eventually(lambda: client.call("EXISTS", "wait") == number(0), 60))
            requests = [*holding("{k}", 250), ("MSET", "{k}", 1, "old", 2)]
            client.send_raw(b"".join(map(encode, requests)))
            client.read()
            self.enterContext(node.client(60)).call("DEBUG", "SET-ACTIVE-EXPIRE", 1)
            self.assertEqual([client.read() for _ in requests[1:]][-1], OK)
        self.assertEqual([it for it in events_until_ping(subscriber) if it.endswith("old")],
                         ["set old", "expired old", "set old"])

    def test_a_woken_move_follows_earlier_changes_of_its_destination(self):
        node, subscriber = self.start("El")
        self.enterContext(node.client(60)).send_raw(encode(("BLMOVE", "{k}", "{k}to", "LEFT", "LEFT", 0)))
        with node.client(60) as client:
            self.assertTrue(eventually(lambda: b"blocked_clients:1" in plain(client.call("INFO", "clients")), 60))
            length = plain(client.pipeline([*holding("{k}"), ("RPUSH", "{k}", 1), ("RPUSH", "{k}to", 2)])[-1])
        pushes = [it for it in events_until_ping(subscriber) if it.endswith("to")]
        self.assertEqual((pushes.index("rpush {k}to") + 1, len(pushes)), (length, 2))

    def test_a_script_that_keeps_writing_holds_no_message_back(self):
        node, subscriber = self.start("E$")
        script = "for i = 1, 3000 do redis.call('incr', KEYS[1]) for j = 1, 1e4 do end end"
        for turn in range(4):  # its key's core differs
            with node.client(120) as writer, node.client(120) as publisher:
                writer.send_raw(encode(("EVAL", script, 1, f"count{turn}")))
                subscriber.read()
                publisher.call("PUBLISH", "news", "passes")
                self.assertIn("news passes", events_until_ping(subscriber)[:2900])
                writer.read()
                events_until_ping(subscriber)

    def test_many_events_behind_a_write_that_waits_lose_no_subscriber(self):
        node, subscriber = self.start("E$")
        self.enterContext(node.client(60)).send_raw(b"".join(map(encode, holding("{k}", 10))))
        subscriber.read()
        names = [f"{i}:" + "x" * 10_000 for i in range(2_000)]
        with node.client(60) as client:
            client.pipeline([("SET", name, 1) for name in names])
        self.assertEqual([name for name in heard_until_ping(subscriber) if name != "{k}copy"], names)


class OverNodes(unittest.TestCase):
    def test_pushes_wait_for_a_node_that_has_not_stored_the_job(self):
        with Spread(election_ms=5000) as cluster:
            cluster.wait_settled()
            home, slow = cluster[0], cluster[1]
            job, mark = cluster.key_on(slow), cluster.key_on(cluster[2], "mark")
            near, far = cluster.key_on(home, "near"), cluster.key_on(cluster[2], "far")
            client = self.enterContext(home.client(60))
            store = ("INCR", job)
            for order, *pair in (
                    ("pushes", store, ("LPUSH", near, "x")), ("pushes", store, ("SADD", far, "x")),
                    ("pushes", store, ("EVAL", SCRIPT, 1, far)), ("strict", store, ("INCR", far)),
                    ("pushes", ("EVAL", SCRIPT + " ", 1, job), ("EVAL", SCRIPT, 1, far))):
                client.pipeline([("CONFIG", "SET", "pipeline-order", order), ("DEL", job, mark, near, far)])
                slow.pause()
                try:
                    client.send_raw(b"".join(map(encode, [("INCR", mark), *pair])))
                    self.assertEqual(client.read(), number(1))
                    early = [plain(home.call("EXISTS", key)) for key in (near, far)]
                finally:
                    slow.resume()
                self.assertEqual((early, client.read(), client.read()), ([0, 0], number(1), number(1)), pair)


if __name__ == "__main__":
    run()
