#!/usr/bin/python3
"""Nodes that stand still for a while, and a node that can call its peers but cannot be called."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_commands import ask, info, tool   # noqa: E402
from e2e.cluster_forward import attempt            # noqa: E402
from e2e.cluster_nodes import Cluster              # noqa: E402
from support.fixture import eventually, run        # noqa: E402

OK = b"OK"
KEYS = [f"key:{i}" for i in range(200)]


class Pauses(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster("--enable-debug-command", "yes", cores=2))
        self.cluster.wait_ready()
        self.leader = self.cluster.wait_leader()
        self.followers = self.cluster.others(self.leader)
        self.assertEqual(ask(self.leader, "MSET " + " ".join(f"{key} 1" for key in KEYS)), OK)
        for node in self.followers:   # the end of that joint commit is in the log, too
            self.assertTrue(eventually(lambda: self.own_keys(node) == len(KEYS), 30))

    def own_keys(self, node):
        return sum(int(line.split(",")[0].removeprefix("keys="))
                   for line in info(node, "keyspace").values())

    def write_without_majority(self, *lines):
        """Each runs on the leader, and its client is cut off."""
        clients = [self.enterContext(self.leader.client(60)) for _ in lines]
        for node in self.followers:
            node.pause()
        for client, line in zip(clients, lines):
            client.send(*line.split())
        self.leader.wait_log("this node hears no majority")

    def test_a_leader_outlasts_a_pause_of_both_followers(self):
        self.write_without_majority("SET a 1", "SET b 1", "MSET c 1 d 1")
        while (answer := attempt(self.leader, "GET", "a")) is None:
            self.assertIsNone(self.leader.process.poll())   # its core had not left office yet
        self.assertRegex(answer, b"^CLUSTERDOWN")
        for node in self.followers:
            node.resume()
        self.cluster.wait_ready()
        self.assertEqual(ask(self.cluster.wait_leader(), "EXISTS a b c d"), 4)
        self.assertNotIn("are rebuilt", self.leader.log())

    def test_a_deposed_leader_rebuilds_only_the_partition_of_its_lost_write(self):
        with self.leader.client(60) as client:
            client.call("PING")
            for node in self.followers:
                node.kill()
            client.send("SET", KEYS[0], "lost")
            self.leader.wait_log("this node hears no majority")
        self.leader.pause()
        self.cluster.start()
        self.cluster.wait_leader()
        self.leader.resume()
        self.leader.wait_log("1 of 64 partitions are rebuilt")
        self.cluster.wait_ready()
        with self.leader.client() as client:
            client.call("READONLY")
            self.assertEqual({client.call("GET", key) for key in KEYS}, {client.call("GET", KEYS[1])})


class OneWay(unittest.TestCase):
    def test_a_node_that_cannot_be_called_is_named_and_does_not_lead(self):
        with Cluster(start=False) as cluster:
            hidden, others = cluster[0], cluster.others(cluster[0])
            hidden.port += 1   # nobody listens on its item
            hidden.start("--node-name", hidden.name)
            cluster.start()
            hidden.wait_log(f"cannot call this node at {hidden.name}")
            for node in others:
                node.wait_log(f"{hidden.name} is connected, but cannot be called")
            leader = cluster.wait_leader(other_than=hidden)
            for node in others:
                self.assertTrue(eventually(node.is_ready, 30))
                self.assertEqual(ask(node, "SET key value"), OK)
            self.assertTrue(eventually(
                lambda: "cannot be called by its peers" in repr(hidden.call("HEALTH")), 30))
            self.assertRegex(repr(leader.call("FAILOVER", "TO", *hidden.name.split(":"),
                                              "TIMEOUT", 100)), "not fit to lead")
            status, output = tool(leader)
            self.assertEqual(status, 3)
            self.assertRegex(output, f"{hidden.name} +follower .*uncallable")


if __name__ == "__main__":
    run()
