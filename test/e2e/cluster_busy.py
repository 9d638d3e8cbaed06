#!/usr/bin/python3
"""Long turns and large entries: a node that works keeps its place, one that is blocked does not."""

import os
import time
import unittest

from cluster_nodes import LEADS, Cluster
from support import resp
from support.fixture import eventually, run
from support.server import PATIENCE

ELECTION_MS = 1000
LONG_S = 3.5 * ELECTION_MS / 1000 * PATIENCE   # beyond the timeouts of links, lanes and the gate


class Busy(unittest.TestCase):
    def setUp(self):
        self.start(secret=False)

    def start(self, secret, cores=2):
        self.cluster = self.enterContext(Cluster(
            "--enable-debug-command", "yes", "--loglevel", "verbose", cores=cores,
            election_ms=ELECTION_MS, secret=secret))
        for node in self.cluster:
            node.wait_log("the beacon is connected", 2)
            node.wait_log("this node has all the data")
        self.leader = self.cluster.wait_leader()
        self.followers = self.cluster.others(self.leader)
        for node in self.followers:
            self.assertTrue(eventually(lambda: not node.call("SET", "first", 1).is_error(), 30))

    def begin(self, node, *words):
        client = self.enterContext(node.client(60))
        client.send(*words)
        return client

    def upsets(self):
        return [line for node in self.cluster for line in node.log().splitlines()
                if any(text in line for text in (LEADS, "leads no more", "is gone", "the lane to"))]

    def check_write_waits(self, spinning, asked):
        before = self.upsets()
        clients = [self.begin(node, "DEBUG", "SPIN", LONG_S) for node in spinning]
        clients.append(self.begin(asked, "SET", "key", "during"))
        for client in clients:
            self.assertEqual(client.read(), resp.status("OK"))
        self.assertEqual(asked.call("SET", "key", "after"), resp.status("OK"))
        self.assertEqual(self.upsets(), before)

    def test_a_leader_in_a_long_turn_stays(self):
        self.check_write_waits([self.leader], self.followers[0])

    def test_so_it_does_where_nodes_encrypt(self):
        self.doCleanups()
        self.start(secret=True)
        self.check_write_waits([self.leader], self.followers[0])

    def test_a_leader_stays_while_all_followers_are_in_long_turns(self):
        self.check_write_waits(self.followers, self.leader)

    def test_nothing_is_popped_for_a_followers_client_that_has_left_during_a_long_turn(self):
        self.doCleanups()
        self.start(secret=False, cores=1)
        clients = []
        for _ in range(3):
            clients.append(self.begin(self.followers[0], "BLPOP", "queue", 0))
            self.assertTrue(eventually(
                lambda: b"blocked_clients:%d\r" % len(clients) in self.leader.call("INFO", "clients").value, 30))
        with self.leader.client(60) as pusher:
            pusher.send_raw(b"".join(map(resp.encode, [
                ("DEBUG", "SPIN", LONG_S), ("RPUSH", "queue", "a", "b"), ("CLIENT", "PAUSE", 600_000, "WRITE")])))
            time.sleep(0.2)   # an earlier hang-up would be read in time
            clients[0].close()
            self.assertEqual([resp.plain(pusher.read()) for _ in range(3)], [b"OK", 2, b"OK"])
            self.assertEqual(pusher.call("CLIENT", "UNPAUSE"), resp.OK)
        self.assertEqual([resp.plain(client.read())[1] for client in clients[1:]], [b"a", b"b"])

    def test_a_blocked_leader_is_replaced(self):
        self.begin(self.leader, "DEBUG", "SLEEP", 3600)   # either core; the other one runs on
        self.assertIn(self.cluster.wait_leader(other_than=self.leader, timeout=15), self.followers)
        self.leader.kill()

    def test_large_entries_arrive_whole_and_in_order(self):
        writes = [("APPEND", key, os.urandom(size))
                  for size in (5_000_001, 10, 6 << 20) for key in "ab"]
        with self.leader.client(60) as client:
            self.assertFalse(any(reply.is_error() for reply in client.pipeline(writes)))
        digest = self.leader.call("DEBUG", "DIGEST")
        for node in self.followers:
            self.assertTrue(eventually(lambda: node.call("DEBUG", "DIGEST") == digest, 30))
            self.assertNotIn("is cut off", node.log())


if __name__ == "__main__":
    run()
