#!/usr/bin/python3
"""The network of a spread cluster drops packets, while clients on all nodes read and write."""

import os
import sys
import unittest

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [TESTS, os.path.join(TESTS, "e2e")]

from faults import cut                                      # noqa: E402
from machines import Node, isolate, publish_names           # noqa: E402
from spread_load import ask, writers                        # noqa: E402
from spread_nodes import FOUNDERS, KEEPS_MAP, OPTIONS, are_even  # noqa: E402
from support.fixture import binary, eventually, run         # noqa: E402
from support.server import PATIENCE                         # noqa: E402

ELECTION_S = 0.3 * PATIENCE
PARTITIONS = 16
KEYS = [f"key:{n}" for n in range(200)]


def share(node):
    text = node.ask("INFO", "cluster") or b""
    return int(text.partition(b"partitions_served:")[2].partition(b"\r")[0] or 0)


class Cuts(unittest.TestCase):
    def setUp(self):
        options = (*OPTIONS, "--peers", f"node-{{0..{FOUNDERS - 1}}}", "--partitions", PARTITIONS,
                   "--pin-cores", "no", "--cluster-election-timeout", int(ELECTION_S * 1000))
        self.nodes = [Node(binary(), seat, options, cores)
                      for seat, cores in enumerate((1, 2, 1, 2))]
        publish_names(self.nodes)
        for node in self.nodes:
            self.addCleanup(node.remove)
            node.start()
        self.wait_shared(self.nodes)

    def tearDown(self):
        for node in self.nodes:
            node.kill()

    def wait_shared(self, nodes):
        def is_shared():
            shares = [share(node) for node in nodes]
            return sum(shares) == PARTITIONS and are_even(shares, nodes)

        self.assertTrue(eventually(is_shared, 60), "\n".join(node.stderr() for node in self.nodes))

    def leader(self):
        return max(self.nodes, key=lambda node: [
            line.split()[1:3] for line in node.stderr().splitlines() if KEEPS_MAP in line][-1:])

    def others(self, node):
        return [other for other in self.nodes if other is not node]

    def check_isolation(self, victim, **directions):
        """The others get its partitions, and it gets its share again when the cut ends."""
        with writers(self.nodes, may_be_down=True):
            with cut(victim, self.others(victim), **directions):
                self.wait_shared(self.others(victim))
                self.assertEqual(share(victim), 0)
                with self.others(victim)[0].client(60) as client:
                    ask(client, [("SET", key, victim.name) for key in KEYS])
            self.wait_shared(self.nodes)
        with victim.client(60) as client:
            self.assertEqual(set(ask(client, [("MGET", *KEYS)])[0]), {victim.name.encode()})

    def test_a_node_is_cut_off_and_then_the_leader(self):
        self.check_isolation(self.nodes[3])
        self.check_isolation(self.leader())

    def test_the_leader_hears_nobody(self):
        self.check_isolation(self.leader(), outgoing=False)

    def test_of_two_nodes_that_cannot_reach_each_other_one_is_given_up(self):
        ends = self.others(self.leader())[0], self.nodes[3]
        with writers(self.nodes, may_be_down=True):
            with cut(ends[0], [ends[1]]):
                self.assertTrue(eventually(lambda: 0 in map(share, ends), 60))
                self.wait_shared(self.others(min(ends, key=share)))
            self.wait_shared(self.nodes)


if __name__ == "__main__":
    isolate()
    run()
