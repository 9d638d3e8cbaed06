#!/usr/bin/python3
"""A command does the same in every way and layout as on a single core.

Every command on keys of the server's own table runs alone, pipelined, in transactions and in scripts
(way_requests.py), in several kinds of session (way_comparison.py). Replies, data, use counts, counters,
keyspace events and feed entries are compared (way_effects.py). Each difference is one line:

    layout | session, way, place of the keys | command | aspect: its value, but one core has another

If a counter differs, calls run again in smaller groups, up to GF_RERUNS times for each layout.
With GF_ALL_WAYS=1, commands with one key meet every way in every session too.

    test/e2e/every_way.py --server build/debug/gofish -k SpreadCache.test_one_core
"""

import functools
import unittest

import way_examples
from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import run, start_server
from support.resp import Client, plain
from support.server import SANITIZED
from way_comparison import Comparison
from way_extremes import huge_replies, whole_database
from way_layouts import OPTIONS, Layout

ELECTION_MS = 3000   # no failover may come between two looks at the counters


@functools.cache
def reference():
    """The comparison with a single core, and the commands that have no example."""
    server = unittest.enterModuleContext(start_server(*OPTIONS, "--durability", "async", cores=1))
    single = unittest.enterModuleContext(Layout("one node, one core", [server]))
    examples, refused, lacking = way_examples.find(single)
    return Comparison(single, examples, refused), lacking


class Case(unittest.TestCase):
    def check(self, *layouts, compares=True):
        lines = []
        for layout in layouts:
            lines += reference()[0].differences(layout) if compares else ()
            lines += whole_database(layout)
            lines += () if SANITIZED else huge_replies(layout)
        if lines:
            self.fail("\n".join([f"{len(lines)} differences:", *lines]))


class OneNode(Case):
    def test_every_command_has_an_example(self):
        self.assertEqual(reference()[1], [], "add them to the grammar of test/differential, or to way_examples.WRITTEN")

    def test_one_core(self):
        self.check(reference()[0].single, compares=False)

    def test_several_cores(self):
        server = self.enterContext(start_server(*OPTIONS, "--durability", "async", cores=3))
        self.check(self.enterContext(Layout("one node, 3 cores", [server])))


class Clusters:
    def test_one_core(self):
        self.check(*map(self.enterContext, self.layouts(1, "one core")))

    def test_several_cores(self):
        self.check(*map(self.enterContext, self.layouts(2, "2 cores")))


class OneLeader(Clusters, Case):
    def layouts(self, cores, name):
        cluster = self.enterContext(Cluster(*OPTIONS, "--durability", "async", cores=cores, election_ms=ELECTION_MS))
        leader = cluster.wait_leader()
        cluster.wait_ready()
        return [Layout(f"leader, {name}", cluster.nodes, leader),
                Layout(f"follower, {name}", cluster.nodes, leader, cluster.others(leader)[0])]


class SpreadCache(Clusters, Case):
    NAME, COPIES_COUNT, DURABILITY = "spread cache", 1, "none"

    def layouts(self, cores, name):
        cluster = self.enterContext(Spread(*OPTIONS, "--durability", self.DURABILITY, cores=cores, partitions=16,
                                           copies_count=self.COPIES_COUNT, election_ms=ELECTION_MS))
        cluster.wait_settled()
        return [Layout(f"{self.NAME}, {name}", cluster.nodes, is_spread=True, has_log=self.COPIES_COUNT > 1)]

    def test_the_cores_of_a_node_without_partitions_have_no_keys(self):
        cluster = self.enterContext(Spread(*OPTIONS, "--durability", self.DURABILITY, "--partitions", 2, cores=2, partitions=2,
                                           copies_count=self.COPIES_COUNT, election_ms=ELECTION_MS))
        cluster.wait_settled()
        cluster[0].call("MSET", "a", 1, "b", 1)
        counts = []
        for node in cluster:
            for core in range(2):
                with Client(node.port + 1 + core) as client:
                    counts += plain(client.pipeline([("MULTI",), ("DBSIZE",), ("EXEC",)])[-1])
        self.assertEqual(sum(counts), 2)


class SpreadDatabase(SpreadCache):
    NAME, COPIES_COUNT, DURABILITY = "spread database", 3, "async"


if __name__ == "__main__":
    run()
