#!/usr/bin/python3
"""A spread cluster outlives its founders."""

import os
import re
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_copies import held                             # noqa: E402
from spread_nodes import FOUNDERS, Spread, info            # noqa: E402
from spread_operating import NO_LEADER, Case, fill, tool   # noqa: E402
from support.fixture import eventually, run                # noqa: E402
from support.resp import Closed, plain                     # noqa: E402

ELECTION_MS = 500


def voters(node):
    return set(re.findall(r"(?m)^voter:name=([^,]+)", plain(node.call("CLUSTER", "STATUS")).decode()))


def names(nodes):
    return {node.name for node in nodes}


class Writer(threading.Thread):
    """It writes new keys through one node, and notes those that were acknowledged."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.written, self.faults = node, [], []
        self.ends = threading.Event()

    def run(self):
        try:
            with self.node.client(timeout=60) as client:
                while not self.ends.wait(0.005):
                    key = f"{self.node.port}:{len(self.written) + len(self.faults)}"
                    reply = client.call("SET", key, key)
                    (self.faults if reply.is_error() else self.written).append(reply if reply.is_error() else key)
        except (OSError, Closed) as fault:
            self.faults.append(fault)


class VotersCase(Case):
    def check_written(self, node, keys):
        self.assertEqual(plain(node.call("MGET", *keys)), [key.encode() for key in keys])

    def join(self, cluster, member):
        """A node that knows only this member, and is named after its machine."""
        node = cluster.add(start=False)
        node.options = ["--join", member.name, "--pin-cores", "no",
                        "--cluster-election-timeout", plain(member.call("CONFIG", "GET", "cluster-election-timeout"))[1].decode()]
        node.start()
        node.wait_log("this node serves")
        node.name = re.search(r"this node serves, as (\S+)", node.log())[1]
        return node

    def remove_founders(self, cluster):
        """Returns the keys that were written meanwhile."""
        writer = Writer(cluster[FOUNDERS])
        self.addCleanup(writer.ends.set)
        writer.start()
        for founder in cluster.nodes[:FOUNDERS]:
            count = len(writer.written)
            self.check_tool(0, "Another node votes for the map", cluster[-1], "drain", founder.name)
            self.assertNotIn(founder.name, voters(cluster[-1]))
            founder.end()
            self.wait(lambda count=count: len(writer.written) > count + 20 or writer.faults)
        writer.ends.set()
        writer.join()
        self.assertEqual(writer.faults, [])
        gone = [founder.name.encode() for founder in cluster.nodes[:FOUNDERS]]
        self.wait(lambda: not any(name in plain(cluster[-1].call("CLUSTER", "HEALTH")) for name in gone))
        return writer.written


class Database(VotersCase):
    def test_the_founders_go_for_good(self):
        cluster = self.settled(copies_count=3, election_ms=ELECTION_MS)
        fill(cluster[0])
        cluster[0].call("CONFIG", "SET", "maxmemory-samples", 7)
        founders, others = cluster.nodes[:], [cluster.add(cores=cores) for cores in (1, 2, 1)]
        cluster.wait_settled()
        written = self.remove_founders(cluster)
        self.assertEqual(voters(others[0]), names(others))

        for node in others:
            node.kill()
        for node in others:
            node.start()   # its --peers names only the founders
        cluster.wait_settled()
        newcomer = self.join(cluster, others[1])
        cluster.wait_settled()
        self.check_keys(newcomer)
        self.check_written(newcomer, written)
        self.assertEqual(plain(newcomer.call("CONFIG", "GET", "maxmemory-samples"))[1], b"7")
        self.wait_status(0, r"(?s)voter\n.*keeps the map", newcomer)

        for founder in founders:
            founder.wipe()
            founder.start()
        cluster.wait_settled()
        self.assertFalse(any("they form" in founder.log() for founder in founders))
        self.check_written(founders[0], written)
        self.wait(lambda: voters(newcomer) == names(founders))

    def test_a_map_is_built_from_the_logs_that_are_left(self):
        """Each key has a copy in each zone, and the founders' zone is lost."""
        cluster = self.enterContext(Spread(copies_count=3, partitions=16, election_ms=ELECTION_MS, size=5, start=False))
        for node, zone in zip(cluster, "aaabc"):
            node.options += ["--cluster-zone", zone]
        cluster.start()
        self.wait(lambda: cluster.is_settled() and all(held(node) == 16 for node in cluster.nodes[FOUNDERS:]))
        self.wait_status(0, "5 nodes hold", cluster[0])
        fill(cluster[0])
        cluster[0].call("CONFIG", "SET", "maxmemory-samples", 7)
        first, second = cluster.nodes[FOUNDERS:]
        self.check_error(first.call("CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS", "FORCE"), "may still have the map")
        for founder in cluster.nodes[:FOUNDERS]:
            founder.kill()
        self.wait_status(NO_LEADER, "", first)
        self.check_tool(1, "use --force", first, "recover", "--yes")
        self.assertTrue(eventually(lambda: "There is a new map" in tool(first, "recover", "--yes", "--force")[1], 120))
        self.wait(lambda: info(first).get("cluster_nodes") == "2" and second.name in voters(first))
        self.check_tool(0, "They serve again", second, "recover", "--yes")
        self.check_keys(first)
        newcomer = self.join(cluster, second)
        self.wait_status(0, "3 nodes hold", first)
        self.assertEqual(voters(first), names([first, second, newcomer]))
        self.assertEqual(plain(newcomer.call("CONFIG", "GET", "maxmemory-samples"))[1], b"7")
        self.check_keys(newcomer)


class Cache(VotersCase):
    def test_a_dead_voter_and_a_live_one_are_drained(self):
        cluster = self.settled(size=5, copies_count=1, election_ms=ELECTION_MS)
        first, second, third, *others = cluster.nodes
        first.kill()
        self.wait_status(3, rf"{first.name} +MISSING", third)
        self.check_tool(0, f"{first.name} is replaced", third, "drain", first.name)
        self.assertNotIn(first.name, voters(third))
        self.check_tool(0, "Another node votes", second, "drain")
        second.kill()
        self.assertEqual(voters(others[0]) - names([second]), names([third, *others]))
        self.wait_status(0, "3 nodes", third)
        status, said = tool(third, "drain")
        self.assertEqual(status, 0, said)
        self.assertIn("It still votes for the map", said)

    def test_voters_that_are_named_after_their_machine_find_each_other_again(self):
        cluster = self.settled(copies_count=1, election_ms=ELECTION_MS)
        others = [self.join(cluster, cluster[0]) for _ in range(FOUNDERS)]
        cluster.wait_settled()
        fill(cluster[0])
        self.check_written(others[0], self.remove_founders(cluster))
        self.check_keys(others[0])
        for node in others:
            node.kill()
        for node in others:
            node.start()
        cluster.wait_settled()
        self.assertEqual(voters(others[0]), names(others))

    def test_a_cluster_with_one_leader_forms_where_the_founders_were(self):
        cluster = self.settled(size=6, copies_count=1, election_ms=ELECTION_MS)
        founders = cluster.nodes[:FOUNDERS]
        self.remove_founders(cluster)
        for founder in founders:
            founder.wipe()
            founder.options = ["--cluster-size", FOUNDERS, "--peers", cluster.peers, "--pin-cores", "no"]
            founder.start()
            if founder is founders[0]:
                founder.wait_log("does not join it")
        self.wait(lambda: any(node.leads() for node in founders))
        self.wait_status(0, "3 nodes", cluster[-1])


if __name__ == "__main__":
    run()
