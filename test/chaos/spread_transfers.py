#!/usr/bin/python3
"""Three nodes with copies become nine, and three again, under transfers. While partitions move,
nodes are killed and cut off."""

import os
import random
import sys

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [TESTS, os.path.join(TESTS, "e2e")]

from faults import cut, killed                              # noqa: E402
from machines import Node, isolate, publish_names           # noqa: E402
from spread_copies import COPIES, Bank                      # noqa: E402
from spread_nodes import FOUNDERS                           # noqa: E402
from support.fixture import binary, eventually, run         # noqa: E402
from support.server import PATIENCE                         # noqa: E402

PARTITIONS = 32


def figure(node, name):
    text = node.ask("INFO", "cluster") or b""
    return int(text.partition(f"partitions_{name}:".encode())[2].partition(b"\r")[0] or -1)


class Machines:
    """Clients connect to the members."""

    def __init__(self, count):
        options = ("--cluster-leaders", "spread", *COPIES, "--peers", f"node-{{0..{FOUNDERS - 1}}}",
                   "--partitions", PARTITIONS, "--pin-cores", "no",
                   "--cluster-election-timeout", int(500 * PATIENCE))
        self.nodes = [Node(binary(), seat, options, 1 + seat % 2) for seat in range(count)]
        self.members = []
        publish_names(self.nodes)

    def live(self):
        return self.members

    def add(self, nodes):
        for node in nodes:
            node.start()
        self.members = self.members + nodes

    def is_even(self, nodes):
        shares = [figure(node, "served") for node in nodes]
        return (sum(shares) == PARTITIONS and max(shares) - min(shares) <= 1
                and all(figure(node, "moving") == 0 and node.is_ready() for node in nodes))


class Resizing(Bank):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 90), "\n".join(
            f"{node.ask('INFO', 'cluster')}\n{node.stderr()[-2000:]}" for node in self.cluster.members))

    def disturb(self):
        """One fault at a time, because two may cost a partition its majority."""
        members = self.cluster.members
        with killed(random.choice(members)):
            self.all_go_on()
        self.wait(lambda: all(node.is_ready() for node in members))
        victim = random.choice(members)
        others = [node for node in members if node is not victim]
        with cut(victim, others):
            self.wait(lambda: sum(figure(node, "served") for node in others) == PARTITIONS)
        self.all_go_on()

    def test_the_sum_stays_and_no_acknowledged_transfer_is_lost(self):
        cluster = self.cluster = Machines(9)
        founders, others = cluster.nodes[:FOUNDERS], cluster.nodes[FOUNDERS:]
        for node in cluster.nodes:
            self.addCleanup(node.remove)
        cluster.add(founders)
        self.wait(lambda: cluster.is_even(founders))
        self.start_tellers()

        cluster.add(others)
        self.wait(lambda: all(figure(node, "held") > 0 for node in others))
        self.disturb()
        self.wait(lambda: cluster.is_even(cluster.nodes))

        for node in others:
            self.wait(lambda: node.ask("CLUSTER", "DRAIN") == b"OK")
        self.disturb()
        self.wait(lambda: all(figure(node, "held") == 0 for node in others) and cluster.is_even(founders))
        cluster.members = founders
        for node in others:
            node.kill()
        with killed(founders[0]):
            cluster.members = founders[1:]
            self.check()


if __name__ == "__main__":
    isolate()
    run()
