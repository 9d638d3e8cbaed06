#!/usr/bin/python3
"""A spread cluster with three copies: transfers between accounts, while nodes come and go."""

import collections
import os
import random
import sys
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread, info, share     # noqa: E402
from support import resp                         # noqa: E402
from support.fixture import eventually, run      # noqa: E402

COPIES = ("--cluster-copies", "3", "--durability", "sync", "--durability-segment-size", "1mb")
ACCOUNTS = [f"account:{number}" for number in range(20)]
SCRIPT = """redis.call('decr', KEYS[1]) redis.call('incr', KEYS[2]) return redis.call('incr', KEYS[3])"""


def held(node):
    return int(info(node).get("partitions_held", 0))


class Teller(threading.Thread):
    """Each transfer also raises its own counter. So that must end between the transfers that were
    acknowledged and those that were tried."""

    def __init__(self, cluster, number, nodes=()):
        super().__init__(daemon=True)
        self.cluster, self.counter = cluster, f"counter:{number}"
        self.nodes = list(nodes)   # that it connects to; none: all that run
        self.random = random.Random(number)
        self.least = self.most = self.answers = 0
        self.faults, self.errors = [], collections.Counter()
        self.ends = False

    def attempt(self, client):
        """Returns the new counter, or an error."""
        a, b = self.random.sample(ACCOUNTS, 2)
        if self.random.random() < 0.5:
            return client.call("EVAL", SCRIPT, 3, a, b, self.counter)
        reply = client.pipeline([("MULTI",), ("DECR", a), ("INCR", b), ("INCR", self.counter), ("EXEC",)])[-1]
        return reply if reply.is_error() else reply.value[-1]

    def transfer(self, client):
        self.most += 1
        reply = self.attempt(client)
        if reply.is_error():
            self.most -= 1
            self.errors[reply.value] += 1
            return
        if not self.least < reply.value <= self.most:
            self.faults.append((self.least, reply.value, self.most))
        self.least = reply.value
        self.answers += 1

    def audit(self, client):
        reply = client.call("MGET", *ACCOUNTS)
        if reply.is_error():
            self.errors[reply.value] += 1
        elif sum(int(value or 0) for value in resp.plain(reply)) != 0:
            self.faults.append(reply)

    def run(self):
        while not self.ends:
            try:
                with self.random.choice(self.nodes or self.cluster.live() or self.cluster.nodes).client(60) as client:
                    for _ in range(20):
                        self.transfer(client)
                        self.audit(client)
            except (OSError, resp.Closed):
                self.errors["closed"] += 1
                threading.Event().wait(0.02)


class Bank(unittest.TestCase):
    """Tellers work on self.cluster."""

    def start_tellers(self, kinds=(Teller,) * 4):
        self.tellers = [kind(self.cluster, number) for number, kind in enumerate(kinds)]
        self.addCleanup(self.stop_tellers)
        for teller in self.tellers:
            teller.start()
        self.all_go_on()

    def stop_tellers(self):
        for teller in self.tellers:
            teller.ends = True
        for teller in self.tellers:
            teller.join()

    def all_go_on(self):
        goals = [teller.answers + 20 for teller in self.tellers]
        self.assertTrue(eventually(lambda: all(
            teller.answers >= goal for teller, goal in zip(self.tellers, goals)), 60),
            [teller.errors for teller in self.tellers])

    def check(self):
        self.all_go_on()
        self.stop_tellers()
        with self.cluster.live()[0].client(60) as client:
            for teller in self.tellers:
                teller.audit(client)
                self.assertEqual(teller.faults, [])
                self.assertIn(int(client.call("GET", teller.counter).value),
                              range(teller.least, teller.most + 1))


class Transfers(Bank):
    def start(self, *options, **settings):
        self.cluster = self.enterContext(Spread(*COPIES, *options, partitions=16, **settings))
        self.cluster.wait_settled()
        self.start_tellers()
        return self.cluster

    def test_nodes_join_and_are_drained_without_an_error(self):
        cluster = self.start(cores=(1, 2, 1))
        for teller in self.tellers:
            teller.nodes = list(cluster)   # a node that starts takes no clients yet
        cluster.add(cores=2).wait_log("this node serves")
        cluster.add().wait_log("this node serves")
        for teller in self.tellers:
            teller.nodes = []
        self.assertTrue(eventually(lambda: all(held(node) in (9, 10) and abs(share(node) - 16 * node.cores / 7) < 1
                                               for node in cluster), 60), [info(node) for node in cluster])
        for node in cluster[0], cluster[3]:
            self.assertEqual(node.call("CLUSTER", "DRAIN").value, b"OK")
            self.assertTrue(eventually(lambda: held(node) == 0, 60), info(node))
        self.assertEqual(cluster[0].call("CLUSTER", "DRAIN", "CANCEL").value, b"OK")
        self.assertTrue(eventually(lambda: held(cluster[0]) == 12, 60), info(cluster[0]))
        self.check()
        self.assertEqual([teller.errors for teller in self.tellers], [{}] * 4)

    def test_each_node_is_killed(self):
        cluster = self.start(size=4, cores=(1, 2, 1, 2))
        for node in cluster.nodes:
            node.kill()
            self.all_go_on()
            node.start()
            cluster.wait_settled()
        self.check()

    def test_a_paused_leader_comes_back(self):
        cluster = self.start(cores=(2, 1, 2))
        for node in cluster.nodes[:2]:
            node.pause()
            self.assertTrue(eventually(lambda: sum(map(share, cluster.live())) == 16, 60))
            node.resume()
            cluster.wait_settled()
            self.all_go_on()
        self.check()

    def test_all_are_killed_at_once_and_then_a_disk_is_lost(self):
        cluster = self.start()
        for node in cluster:
            node.kill()
        cluster[1].cores = 2
        cluster.start()
        cluster.wait_settled()
        self.all_go_on()
        cluster[2].kill()
        cluster[2].wipe()
        cluster[2].start()
        cluster.wait_settled()
        cluster[0].kill()
        self.check()

    def test_a_node_that_stays_away_is_replaced(self):
        cluster = self.start("--cluster-replace-after", "1", size=4)
        cluster[3].kill()
        self.assertTrue(eventually(lambda: all(held(node) == 16 for node in cluster.live()), 60))
        cluster.wait_settled()
        cluster[1].kill()
        self.check()


class Logs(unittest.TestCase):
    def test_they_stay_short_and_a_rolling_restart_keeps_all_keys(self):
        cluster = self.enterContext(Spread(*COPIES, size=4, partitions=16))
        cluster.wait_settled()
        with cluster[0].client(60) as client:
            for _ in range(40):
                values = [os.urandom(4000) for _ in range(200)]
                client.pipeline([("SET", key, value) for key, value in enumerate(values)])

        def largest():
            return max(sum(os.path.getsize(os.path.join(folder, name))
                           for folder, _, names in os.walk(node.directory) if "logs" in folder for name in names)
                       for node in cluster)

        self.assertTrue(eventually(lambda: largest() < 12 << 20, 30), largest())
        for node in cluster:
            node.end()
            node.start()
            cluster.wait_settled()
        self.assertEqual(resp.plain(cluster[3].call("MGET", *range(200))), values)
        self.assertEqual(cluster[1].call("DBSIZE").value, 200)
        self.assertEqual(cluster[2].call("FLUSHALL").value, b"OK")
        cluster[0].kill()
        self.assertEqual(cluster[1].call("DBSIZE").value, 0)


if __name__ == "__main__":
    run()
