#!/usr/bin/python3
"""Idle partitions get no periodic work, and still do all that they must."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                               # noqa: E402
from spread_nodes import Spread                                 # noqa: E402
from support import resp                                        # noqa: E402
from support.fixture import eventually, run, start_server       # noqa: E402

PARTITIONS = 256
TURN = 64   # partitions of a core that are active without a reason
KEYS = [f"key:{number}" for number in range(4 * PARTITIONS)]


def stat(node, name):
    with node.client() as client:
        lines = resp.plain(client.call("INFO", "stats")).decode().split("\r\n")
    return int(dict(line.split(":", 1) for line in lines if ":" in line)[name])


def answers(node, *words):
    try:
        return not node.call(*words).is_error()
    except (OSError, resp.Closed):
        return False


class Idle(unittest.TestCase):
    def fill(self, node, *expiry):
        with node.client() as client:
            replies = client.pipeline([("SET", key, "value", *expiry) for key in KEYS])
        self.assertFalse(any(reply.is_error() for reply in replies))

    def rest(self, nodes, busy=0):
        """With `busy`, one key is written all the time. It wakes at most so many groups."""
        def figures():
            if busy:
                answers(nodes[0], "SET", "busy", "value", "PX", 1)
            return [(stat(node, "awake_groups"), stat(node, "active_partitions")) for node in nodes]

        self.assertTrue(eventually(lambda: all(awake <= busy and active <= TURN + busy
                                               for awake, active in figures()), 60, 0.1), figures())

    def fail_over(self, cluster, victim):
        """The others are quiet without it, and again when it has restarted."""
        others = cluster.others(victim)
        victim.pause()
        self.assertTrue(eventually(lambda: answers(others[0], "EXISTS", *KEYS), 60))
        victim.kill()
        self.rest(others)
        victim.start()
        cluster.wait_ready()
        self.rest(cluster.nodes)
        self.assertTrue(eventually(lambda: victim.call("EXISTS", *KEYS) == resp.number(len(KEYS)), 60))

    def test_database(self):
        with Spread(partitions=PARTITIONS, copies_count=3) as cluster:
            cluster.wait_settled()
            self.fill(cluster[0], "EX", 86400)
            self.rest(cluster.nodes, busy=1)
            self.rest(cluster.nodes)
            self.fail_over(cluster, cluster[1])

    def test_one_leader(self):
        with Cluster("--partitions", PARTITIONS, "--durability", "sync") as cluster:
            cluster.wait_ready()
            self.fill(cluster.wait_leader(), "EX", 86400)
            self.rest(cluster.nodes, busy=2)   # the first group has the clock
            self.rest(cluster.nodes)
            self.fail_over(cluster, cluster.wait_leader())

    def test_cache(self):
        with Spread("--maxmemory", "200mb", "--maxmemory-policy", "allkeys-lru",
                    partitions=PARTITIONS, copies_count=1) as cluster:
            cluster.wait_settled()
            self.fill(cluster[0], "EX", 86400)
            self.rest(cluster.nodes, busy=1)

    def test_keys_of_idle_partitions_expire(self):
        with start_server("--partitions", 8192, "--cores", 1) as server:
            self.rest([server])
            self.fill(server, "PX", 2000)
            self.assertTrue(eventually(lambda: stat(server, "expired_keys") == len(KEYS), 30))
            self.rest([server])


if __name__ == "__main__":
    run()
