#!/usr/bin/python3
"""Operators see the room on a disk, and the map's voters, run out while writes still work."""

import itertools
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE, Cluster, Node                        # noqa: E402
from full_disk import INSIDE, OPTIONS, mount, run_with_own_mounts, take_room   # noqa: E402
from spread_nodes import Spread, info                                          # noqa: E402
from spread_operating import Case, tool                                        # noqa: E402
from support.server import free_port                                           # noqa: E402

WARNING = "the disk is running out of room"
LIBRARY = "#!lua name=large\nredis.register_function('large', function() return '%s' end)"


def figure(node, name):
    return int(info(node, "all").get(name, -1))


@unittest.skipUnless(os.environ.get(INSIDE), "mount namespaces are not allowed here")
class Room(Case):
    def start(self, owner, nodes):
        for node in nodes:
            node.options += ["--dir", mount(self, node, 8)]
        self.enterContext(owner).start()
        self.wait(lambda: all(node.is_ready() and figure(node, "disk_room") > 0 for node in nodes))
        for node in nodes:
            self.assertNotIn(WARNING, node.log())

    def is_refused(self, node):
        """Adds 20 kB."""
        words = itertools.chain(*((os.urandom(8).hex(), os.urandom(4000)) for _ in range(5)))
        with node.client(60) as client:
            return client.call("MSET", *words).value.startswith(b"MISCONF")

    def check_growth(self, node):
        def is_warned():
            self.assertFalse(self.is_refused(node))
            return figure(node, "disk_full_perc") >= 80 and "of what its disk can hold" in tool(node)[1]

        self.assertTrue(any(is_warned() for _ in range(500)))
        node.wait_log(WARNING)
        self.assertTrue(any(self.is_refused(node) for _ in range(500)))
        self.wait(lambda: self.is_refused(node) and figure(node, "disk_full_perc") >= 90)

    def test_a_single_node(self):
        node = Node(free_port(PORTS_PER_NODE), OPTIONS, cores=2)
        self.start(node, [node])
        self.check_growth(node)
        self.wait(lambda: self.is_refused(node) and figure(node, "disk_room") == 0)
        node.call("FLUSHALL")
        self.wait(lambda: figure(node, "disk_full_perc") < 50)

    def test_one_leader_and_a_witness(self):
        cluster = Cluster(*OPTIONS, start=False, election_ms=2000)
        cluster[2].options += ["--cluster-witness", "yes"]
        self.start(cluster, cluster.nodes)
        self.check_growth(cluster.wait_leader())
        self.wait(lambda: f"{cluster[2].name} is at" in tool(cluster[0])[1])

    def test_a_spread_database(self):
        cluster = Spread(*OPTIONS, partitions=32, copies_count=3, start=False, election_ms=2000)
        self.start(cluster, cluster.nodes)
        cluster.wait_settled()
        self.check_growth(cluster[0])

    def test_the_voters_of_a_cache(self):
        cluster = Spread(partitions=4, copies_count=1, start=False)
        self.start(cluster, cluster.nodes)

        def voters():
            return [figure(cluster[0], f"map_voters{name}") for name in ("", "_well", "_spare")]

        def is_missed_with_a_longer_log():
            cluster[0].call("FUNCTION", "LOAD", "REPLACE", LIBRARY % os.urandom(50000).hex())
            return voters() == [3, 2, 0]

        self.wait(lambda: voters() == [3, 3, 1])
        junk = take_room(cluster[2].options[-1])
        cluster[2].wait_log(WARNING)
        self.wait(lambda: f"{cluster[2].name} is at 100 %" in tool(cluster[0])[1])
        self.wait(is_missed_with_a_longer_log)
        junk.unlink()
        self.wait(lambda: voters() == [3, 3, 1])
        cluster[1].kill()
        self.wait(lambda: voters() == [3, 2, 0])


if __name__ == "__main__":
    run_with_own_mounts()
