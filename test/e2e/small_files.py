#!/usr/bin/python3
"""An OK stays true when a small file of the data directory cannot be written."""

import os
import pathlib
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE, VERSION, Node   # noqa: E402
from spread_nodes import Spread, info, share              # noqa: E402
from spread_operating import Case                         # noqa: E402
from support.fixture import run                           # noqa: E402
from support.resp import OK                               # noqa: E402
from support.server import free_port                      # noqa: E402


def block(node, name):
    """Writes of that file fail until the folder that is returned is removed."""
    folder = pathlib.Path(node.directory, f"{name}.new")
    folder.mkdir()
    return folder


class Drain(Case):
    def start(self, copies_count, size=4, **settings):
        self.cluster = self.enterContext(Spread(size=size, partitions=8, copies_count=copies_count, **settings))
        self.cluster.wait_settled()
        self.wait(lambda: info(self.cluster[0], "all").get("cluster_version") == str(VERSION))
        return self.cluster[-1]

    def line_of(self, node):
        return "".join(re.findall(rf"node:name={node.name},.*", self.cluster[0].call("CLUSTER", "STATUS").value.decode()))

    def drain(self, node, *cancel):
        self.wait(lambda: self.cluster[0].call("CLUSTER", "DRAIN", node.name, *cancel) == OK)

    def check_return(self, node, is_drained):
        self.wait(lambda: not self.line_of(node))
        node.start()
        self.cluster.wait_settled()
        self.assertIn(f"drained={is_drained:d}", self.line_of(node))

    def check_unwritten(self, node):
        block(node, "drained")
        self.drain(node)
        self.wait(lambda: ",copies=0," in self.line_of(node))
        node.end()
        leader = self.cluster.map_leader()
        leader.end()
        leader.start()
        self.cluster.wait_settled()
        self.check_return(node, True)

    def test_a_database_remembers_it_for_that_directory(self):
        node = self.start(3)
        self.check_unwritten(node)
        node.end()
        node.wipe()
        self.check_return(node, False)

    def test_a_cache_remembers_it_until_it_is_cancelled(self):
        node = self.start(1)
        self.check_unwritten(node)
        self.drain(node, "CANCEL")
        node.end()
        self.check_return(node, False)

    def check_cancelled_while_down(self, node):
        """Without a successor, a drained voter keeps its seat, and so its name."""
        mark = pathlib.Path(node.directory, "drained")
        self.drain(node)
        self.wait(lambda: mark.exists() and share(node) == 0)
        node.end()
        self.wait(lambda: not self.line_of(node))
        self.drain(node, "CANCEL")
        self.check_return(node, False)
        self.wait(lambda: not mark.exists())

    def test_a_cache_cancels_it_while_a_voter_is_down(self):
        self.check_cancelled_while_down(self.start(1, size=3))

    def test_a_database_cancels_it_while_a_voter_is_down(self):
        self.check_cancelled_while_down(self.start(3, size=5, founders_count=5))


class Users(Case):
    def setUp(self):
        self.node = self.enterContext(Node(free_port(PORTS_PER_NODE), ["--durability", "sync"]))
        aclfile = pathlib.Path(self.node.directory, "users.acl")
        config = pathlib.Path(self.node.directory, "gofish.conf")
        aclfile.touch()
        config.touch()
        self.node.start("--config", config, "--aclfile", aclfile)
        self.wait(self.node.is_ready)

    def test_access_is_written_when_the_disk_takes_it_again(self):
        folder, file = block(self.node, "access"), pathlib.Path(self.node.directory, "access")
        self.assertEqual(self.node.call("ACL", "SETUSER", "latecomer"), OK)
        folder.rmdir()
        self.wait(lambda: file.exists() and b"latecomer" in file.read_bytes())

    def test_acl_save_fails_without_its_baseline(self):
        """The next start would take the saved users for edits, and undo later changes."""
        self.assertEqual(self.node.call("ACL", "SETUSER", "reader"), OK)
        folder = block(self.node, "access-baseline")
        self.check_error(self.node.call("ACL", "SAVE"), "baseline")
        folder.rmdir()
        self.assertEqual(self.node.call("ACL", "SAVE"), OK)

    def test_config_rewrite_fails_without_its_baseline(self):
        with self.node.client() as client:
            self.assertEqual(client.call("CONFIG", "SET", "requirepass", "secret"), OK)
            folder = block(self.node, "access-baseline")
            self.check_error(client.call("CONFIG", "REWRITE"), "Rewriting config file")
            folder.rmdir()
            self.assertEqual(client.call("CONFIG", "REWRITE"), OK)


if __name__ == "__main__":
    run()
