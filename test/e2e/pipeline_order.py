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
