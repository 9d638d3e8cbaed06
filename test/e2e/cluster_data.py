#!/usr/bin/python3
"""The data directories of a cluster: growing from one node, other cores, backups and inspect.

    test/e2e/cluster_data.py --server build/release/gofish --tools build/release/tools
"""

import json
import os
import pathlib
import sys
import tarfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                  # noqa: E402
from data_directory import tool_from                               # noqa: E402
from support import resp, stored                                   # noqa: E402
from support.fixture import eventually, run, shell, start_server   # noqa: E402

OPTIONS = ("--durability-segment-size", "256kb")
RELEASED = pathlib.Path(__file__).resolve().parent / "data" / "4e293eb-log-2.tar.xz"


class Data(unittest.TestCase):
    def tool(self, name, *arguments, status=0):
        done, output, errors = shell([TOOLS / name, *arguments])
        self.assertEqual(done, status, output + errors)
        return output + errors

    def records(self, node):
        return [json.loads(line)
                for line in self.tool("inspect", node.directory, "--json").split("\n") if line]

    def test_a_released_directory_grows_into_a_cluster(self):
        with Cluster(*OPTIONS, cores=(1, 2, 2), start=False) as cluster:
            with tarfile.open(RELEASED) as archive:
                archive.extractall(cluster[1].directory)
                contents = json.load(archive.extractfile("contents.json"))
            cluster[0].start("--partitions", 8, "--cluster-enabled", "no")
            cluster[2].start("--cluster-enabled", "no")
            cluster[1].start("--partitions", 16, "--cluster-enabled", "no")
            self.assertTrue(stored.contents(cluster.wait_leader()) == contents)
            cluster[0].wait_log("partitions: 8 is ignored; the cluster has 16")
            for node in cluster:
                node.wait_log("this node has a vote")
            cluster[1].kill()
            self.assertTrue(stored.contents(cluster.wait_leader()) == contents)
            self.assertFalse({record["type"] for record in self.records(cluster[1])} &
                             {"epoch", "safe", "void", "joint", "done"})

    def test_other_cores_backup_and_damage(self):
        with Cluster(*OPTIONS, "--partitions", 8, cores=(1, 2, 3)) as cluster:
            for node in cluster:
                node.wait_log("this node has a vote")
            leader = cluster.wait_leader()
            stored.write(leader, 1)
            stored.rewrite(leader)
            stored.write(leader, 2)
            leader.call("CONFIG", "SET", "requirepass", "")
            contents = stored.contents(leader)
            for node in cluster:
                node.kill()
                node.cores = node.cores % 3 + 1
            self.check_inspect(leader)
            cluster.start()
            for node in cluster:
                node.wait_log("cores: the data has moved")
            cluster.wait_ready()
            leader = cluster.wait_leader()
            self.assertTrue(stored.contents(leader) == contents)
            self.check_export(cluster.others(leader)[0], contents)
            leader.kill()
            self.check_damage(leader)

    def check_inspect(self, node):
        self.assertIn(f"{node.name}, one of 3 nodes", self.tool("inspect", node.directory))
        self.assertIn(["CONFIG", "SET", "requirepass", "(redacted)"],
                      [record.get("words") for record in self.records(node)])
        self.assertLessEqual({"commit", "anew", "written", "command", "joint"},
                             {record["type"] for record in self.records(node)})

    def check_export(self, follower, contents):
        path = os.path.join(follower.directory, "backup.rdb")
        self.assertTrue(eventually(lambda: follower.call("GET", "none") == resp.NULL_BULK, 30))
        self.assertEqual(follower.call("CLIENT", "PAUSE", 600000, "WRITE"), resp.OK)
        self.tool("rdb-export", "--port", follower.port, "--version", 12, path)
        with start_server("--durability", "none") as server:
            self.tool("rdb-import", "--port", server.port, path)
            self.assertEqual(stored.contents(server).keys(), contents.keys())

    def check_damage(self, node):
        """A single node's log could be cut off, but a member would forget its promises."""
        file = pathlib.Path(node.directory, "gofish")
        text = file.read_text()
        file.write_text("gofish-data 99\n")   # what only a newer release can read may be good
        self.assertNotIn("Empty the directory", self.tool("inspect", node.directory, status=1))
        file.write_text(text)
        for path in pathlib.Path(node.directory).glob("logs-2/core-0/*.log"):
            with path.open("r+b") as file:
                file.seek(4096)
                file.write(b"damage")
        output = self.tool("inspect", node.directory, status=1)
        self.assertIn("Empty the directory", output)
        self.assertNotIn("truncate", output)
        node.start()
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn("Empty the directory", node.log())


if __name__ == "__main__":
    TOOLS = pathlib.Path(tool_from(sys.argv)).parent
    run()
