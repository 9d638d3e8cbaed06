#!/usr/bin/python3
"""Founders lose their directories, and the operator follows "A twin" in the runbook."""

import os
import shutil
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                         # noqa: E402
from relocation import cluster_id, kill                   # noqa: E402
from spread_copies import held                            # noqa: E402
from spread_nodes import FOUNDERS, Spread, info           # noqa: E402
from spread_operating import DEGRADED, Case, fill, tool   # noqa: E402
from support.fixture import eventually, run               # noqa: E402

ELECTION_MS = 300
WAITS = ("--cluster-auto-form", "no")


def start_empty(nodes, *options):
    for node in nodes:
        if node.runs():
            node.kill()
    for node in nodes:
        node.wipe()
        node.start(*options)


def hears_twin(node):
    return info(node, "replication").get("cluster_twin") == "1"


class Twins(Case):
    def wait_ready(self, nodes):
        self.wait(lambda: all(node.is_ready() for node in nodes))

    def wait_unready(self, nodes):
        self.wait(lambda: all(node.complains(b"has a twin") for node in nodes))

    def wait_tool(self, node, *words):
        self.assertTrue(eventually(lambda: tool(node, *words)[0] == 0, 120), node.log())

    def check_reported(self, node):
        self.wait(lambda: b"twin" in node.call("CLUSTER", "HEALTH").value and hears_twin(node))
        self.wait_status(DEGRADED, "TWO DATABASES", node)

    def check_no_alarm(self, nodes):
        time.sleep(10 * ELECTION_MS / 1000)   # a node without a lease calls all that it knows
        for node in nodes:
            self.assertNotIn("TWO DATABASES", node.log())

    def test_a_copy_with_the_same_names_is_no_twin(self):
        cluster = self.settled(size=4, copies_count=3, election_ms=ELECTION_MS)
        kill(cluster[2:])
        for node in cluster[2:]:
            node.start("--cluster-copied-from", cluster_id(cluster[0]))
        for node in cluster:
            node.wait_log("it belongs to another cluster")
        self.check_no_alarm(cluster)

    def test_an_old_directory_that_is_sent_to_join_is_no_twin(self):
        old = self.settled(size=4, copies_count=3, election_ms=ELECTION_MS)
        cluster = self.settled(copies_count=3, election_ms=ELECTION_MS)
        kill(old)
        location = os.path.join(old[3].directory, "location")
        os.remove(location)   # as 0.3.0 leaves it
        old[3].start("--peers", "", "--join", cluster[0].name)
        self.wait(lambda: os.path.exists(location))
        self.check_no_alarm(cluster)

    def test_new_nodes_wait_to_be_formed(self):
        cluster = self.enterContext(Cluster(*WAITS, "--partitions", 8, cores=2, election_ms=ELECTION_MS, start=False))
        cluster[0].start()
        self.wait(lambda: "not all peers" in tool(cluster[0], "form")[1])
        cluster.start()
        cluster[0].wait_log("wait for gofish-cluster form")
        self.check_tool(1, "ask the first", cluster[1], "form")
        self.wait_tool(cluster[0], "form")
        cluster.wait_ready()
        fill(cluster[0])
        self.check_tool(0, "has formed", cluster[0], "form")
        start_empty(cluster[:1])
        cluster.wait_ready()
        self.check_keys(cluster[0])

    def test_the_survivors_of_a_spread_database_bring_the_data_back(self):
        cluster = self.enterContext(Spread(copies_count=3, partitions=8, election_ms=ELECTION_MS, size=5, start=False))
        founders, survivors = cluster[:FOUNDERS], cluster[FOUNDERS:]
        for node, zone in zip(cluster, "aaabc"):
            node.options += ["--cluster-zone", zone]
        cluster.start()
        self.wait(lambda: cluster.is_settled() and all(held(node) == 8 for node in survivors))
        self.wait_status(0, "5 nodes hold", cluster[0])
        fill(cluster[0])
        for node in cluster:
            node.kill()
        start_empty(founders)
        self.wait_ready(founders)
        fill(founders[0], size=1)
        twin = [*founders, cluster.add()]
        cluster.start()
        self.wait_unready(founders)
        twin[-1].wait_log("this node serves")
        self.wait_unready(twin)
        self.check_reported(founders[0])
        survivors[0].wait_log("keep this node's directory")
        self.assertNotIn("empty directory", survivors[0].log())

        start_empty(twin, *WAITS)
        founders[0].wait_log("so no new cluster forms")
        self.check_tool(DEGRADED, "earlier cluster", founders[0], "form")
        self.wait_tool(survivors[0], "recover", "--force", "--yes")
        self.wait(lambda: "6 nodes hold" in tool(survivors[0])[1])
        self.wait_tool(survivors[0], "recover", "--yes")
        self.wait_status(0, "6 nodes hold", founders[0])
        self.check_keys(founders[0])
        self.assertEqual(founders[0].call("STRLEN", "key:0").value, 10)

    def test_one_old_node_is_reported_and_takes_no_data_out_of_service(self):
        cluster = self.enterContext(Cluster("--partitions", 8, cores=2, election_ms=ELECTION_MS))
        *twin, old = cluster
        kept = self.enterContext(tempfile.TemporaryDirectory())
        cluster.wait_ready()
        fill(old)
        self.wait(lambda: "keys=600" in info(old, "keyspace").get("db0", ""))
        old.end()
        shutil.copytree(old.directory, kept, dirs_exist_ok=True)
        start_empty(cluster.nodes)
        cluster.wait_ready()
        old.end()
        old.start("--dir", kept)
        self.wait_unready(twin)
        self.wait(lambda: not twin[0].call("SET", "new", 1).is_error())
        self.wait_ready(twin)
        self.check_reported(twin[0])
        old.kill()
        self.wait(lambda: not any(map(hears_twin, twin)))

        old.start("--dir", kept)
        start_empty(twin, *WAITS)
        self.wait_tool(old, "recover", "--yes")
        self.wait(old.leads)
        start_empty(twin, *WAITS)
        cluster.wait_ready()
        self.check_keys(twin[0])

    def test_a_cache_that_has_outlived_its_founders_stays_ready_beside_their_twin(self):
        cluster = self.settled(size=6, copies_count=1, election_ms=ELECTION_MS)
        founders, voters = cluster[:FOUNDERS], cluster[FOUNDERS:]
        for node in founders:
            self.wait_tool(voters[0], "drain", node.name)
        for node in cluster:
            node.kill()
        start_empty(founders)
        self.wait_ready(founders)
        cluster.start()
        self.wait_unready(founders)
        self.wait_ready(voters)
        self.check_reported(voters[0])
        start_empty(founders, *WAITS)
        self.wait_status(0, "6 nodes hold", voters[0])


if __name__ == "__main__":
    run()
