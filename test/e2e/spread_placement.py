#!/usr/bin/python3
"""Shares of unequal nodes, CLUSTER PARTITIONS and MOVE, and what the tool says of tasks that wait."""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread, info, keys_count, share         # noqa: E402
from spread_operating import DEGRADED, KEYS, Case, fill, tool    # noqa: E402
from support.fixture import run, start_server                    # noqa: E402
from support.resp import OK, plain                               # noqa: E402


def rows(node, *words):
    """The fields of CLUSTER PARTITIONS, by partition."""
    found = {}
    for line in plain(node.call("CLUSTER", "PARTITIONS", *words)).decode().split():
        fields = dict(field.split("=") for field in line.split(":", 1)[1].split(","))
        found.setdefault(int(fields["partition"]), {}).update(fields)
    return found


class Placement(Case):
    def start(self, *options, limits=(), **settings):
        cluster = self.enterContext(Spread(*options, start=False, **settings))
        for node, limit in zip(cluster, limits):
            node.options += ["--maxmemory", limit]
        cluster.start()
        cluster.wait_settled()
        return cluster

    def wait_shares(self, cluster, shares):
        self.wait(lambda: [share(node) for node in cluster] == shares and cluster.is_settled())

    def test_a_cache_goes_by_memory_and_with_equal_limits_by_cores(self):
        cluster = self.start("--maxmemory-policy", "allkeys-lru", limits=("400mb", "400mb", "800mb"),
                             cores=(2, 1, 1), partitions=16, copies_count=1)
        self.wait_shares(cluster, [4, 4, 8])
        fill(cluster[0])
        self.assertEqual(cluster[0].call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "noeviction"), OK)
        self.wait_shares(cluster, [8, 4, 4])
        self.assertEqual(sum(map(keys_count, cluster)), len(KEYS))

    def test_the_tool_shows_and_moves_the_partitions_of_a_cache(self):
        cluster = self.start(size=4, partitions=8, copies_count=1)
        self.wait_shares(cluster, [2] * 4)
        node, target = cluster[0], cluster[3]
        fill(node)
        key = cluster.key_on(node)
        node.call("SET", key, "v" * 100000)
        (number, row), = rows(target, "KEY", key).items()
        self.assertEqual((row["owner"], row["slots"]), (node.name, f"{2048 * number}-{2048 * number + 2047}"))
        self.assertEqual([it for it, fields in rows(target).items() if int(fields["bytes"]) > 100000], [number])
        with node.client() as client:
            self.wait(lambda: client.pipeline([("STRLEN", key)] * 200) and int(rows(node)[number]["load"]) > 50)
        self.check_tool(0, r"\Apartition +slots +owner.*\n( +\d +\d+-\d+ +127\S+ +0 +\d+ +\d+ +-\n){8}\Z",
                        node, "partitions")

        self.check_tool(0, "It is there", node, "move", number, target.name)
        self.check_tool(0, rf"state\n +{number} .* pinned to {target.name}\n\Z", node, "partitions", "--of-key", key)
        self.wait_shares(cluster, [2] * 4)
        self.assertEqual(plain(target.call("STRLEN", key)), 100000)
        self.check_tool(0, "is released", node, "move", number, "--release")
        self.wait(lambda: rows(node, number)[number]["pinned_to"] == "")

        self.check_error(node.call("CLUSTER", "MOVE", 8, target.name), "a number from 0 to 7")
        self.check_error(node.call("CLUSTER", "MOVE", "-1", "RELEASE"), "a number from 0 to 7")
        self.check_error(node.call("CLUSTER", "MOVE", 0, "nobody:1"), "no node has this name")
        self.check_error(node.call("CLUSTER", "MOVE", 0), "wrong number of arguments")
        self.check_error(node.call("CLUSTER", "PARTITIONS", "x"), "a number from 0 to 7")
        self.check_error(node.call("CLUSTER", "PARTITIONS", "KEY"), "syntax")
        self.check_error(node.call("CLUSTER", "PARTITIONS", 0, 1), "syntax")
        self.assertIn(b"cluster|move", plain(node.call("ACL", "CAT", "admin")))
        self.check_tool(1, "no node is named nobody", node, "move", 0, "nobody")
        for words in (["move"], ["move", 0], ["move", 0, "a", "--release"], ["move", "x", "a"], ["drain", "--release"],
                      ["move", 0, "a", "b"], ["partitions", 0, "--of-key", "a"], ["status", "--of-key", "a"]):
            self.assertEqual(tool(node, *words)[0], 2, words)

        self.assertNotIn("too few", tool(node)[1])
        cluster.add()
        self.wait_status(0, "8 partitions are too few .* 5 cores.* --partitions 32: docs/backup.md#into-a-running-cluster", node)
        self.wait(lambda: "8 partitions are too few" in cluster.map_leader().log())
        self.check_tool(0, "is empty", node, "drain", target.name)
        self.check_error(node.call("CLUSTER", "MOVE", 0, target.name), "down, drained, stopping or not ready")

    def test_a_move_in_a_database_outlasts_the_leader_of_the_map(self):
        cluster = self.start(size=4, cores=(1, 1, 1, 2), partitions=16, copies_count=3)
        self.wait(lambda: share(cluster[3]) >= 6 and cluster.is_settled())
        target = cluster[3]
        fill(target)
        number = next(it for it, row in rows(target).items() if target.name not in row["copies"])
        self.check_tool(0, "It is there", target, "move", number, target.name)
        cluster.wait_settled()
        leader = cluster.map_leader()
        leader.kill()
        self.wait_status(DEGRADED, f"The repair waits: {leader.name} may return", target)
        row = rows(target)[number]
        self.assertEqual((row["owner"], row["pinned_to"], row["pinned_by"]), (target.name, target.name, "operator"))
        self.assertEqual(len(row["copies"].split("+")), 3)
        self.check_error(target.call("CLUSTER", "MOVE", number, leader.name), "that node is down")
        self.assertEqual(plain(target.call("EXISTS", *KEYS)), len(KEYS))

    def test_a_repair_and_a_move_name_the_node_without_room(self):
        cluster = self.start("--cluster-replace-after", 1, partitions=8, copies_count=3)
        fill(cluster[0], size=80000)   # 6 MB in each partition
        small = cluster.add(start=False)
        small.options += ["--maxmemory", "16mb"]
        small.start()
        self.wait_status(0, f"The share of {small.name} waits: {small.name} has no room", cluster[0])
        self.check_tool(1, "no room for the partition", cluster[0], "move", 0, small.name)
        cluster[2].kill()
        self.wait_status(DEGRADED, f"The repair waits: {small.name} has no room", cluster[0])
        self.assertEqual(info(small)["partitions_held"], "0")

    def test_a_single_node_has_no_partitions_to_move(self):
        with start_server() as server, server.client() as client:
            self.check_error(client.call("CLUSTER", "MOVE", 0, "a:1"), "cluster support disabled")
            self.check_error(client.call("CLUSTER", "PARTITIONS"), "cluster support disabled")


if __name__ == "__main__":
    run()
