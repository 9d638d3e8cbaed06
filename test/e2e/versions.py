#!/usr/bin/python3
"""cluster-hold-version, and what a later release has stored. rolling_update.py has the way back."""

import os
import pathlib
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import OLDEST, PORTS_PER_NODE, VERSION, Cluster, Node   # noqa: E402
from spread_nodes import Spread, info                                      # noqa: E402
from spread_operating import Case                                          # noqa: E402
from support import resp                                                   # noqa: E402
from support.fixture import eventually, run, start_server                  # noqa: E402
from support.server import free_port                                       # noqa: E402

HOLD = ("--cluster-hold-version", OLDEST)


def versions(cluster):
    return {info(node, "default").get("cluster_version") for node in cluster}


class Hold(Case):
    def check(self, cluster):
        holder = cluster[2]
        holder.start(*HOLD)
        cluster.start()
        cluster.wait_ready()
        self.wait_status(0, f"version is held by {holder.name}", cluster[0])
        self.assertEqual(versions(cluster), {str(OLDEST)})
        self.assertEqual([info(node, "replication")["cluster_version_held"] for node in cluster], ["0", "0", "1"])
        holder.end()
        holder.start()
        self.assertTrue(eventually(lambda: versions(cluster) == {str(VERSION)}, 60))
        holder.end()
        holder.wipe()
        holder.start(*HOLD)
        holder.wait_log("cluster-hold-version comes too late")
        cluster.wait_ready()
        self.assertEqual(info(holder, "replication")["cluster_version_held"], "0")

    def test_with_one_leader(self):
        self.check(self.enterContext(Cluster("--partitions", 4, start=False)))

    def test_in_a_spread_cluster(self):
        self.check(self.enterContext(Spread(partitions=4, start=False)))

    def test_new_writes_wait_for_the_version(self):
        with start_server() as server, server.client() as client:
            client.call("SADDEX", "s", "EX", 9999, "MEMBERS", 1, "a")
            payload = client.call("DUMP", "s").value
        lines = ["ZPOPDUE 1 a", "BZPOPDUE 1 1 a", "ZMOVEDUE a b LEFT", "BZMOVEDUE a b LEFT 1", "LMOVEM a b LEFT LEFT",
                 "BLMOVEM a b LEFT LEFT 1", "ZMOVE a b MIN", "BZMOVE a b MIN 1", "ZMOVEMEMBER a b MEMBERS 1 m",
                 "XREADGROUP GROUP g c MAXSIZE 1 STREAMS x >", "CONFIG SET notify-keyspace-events Sh", "SADDEX a MEMBERS 1 m",
                 "SPERSIST a MEMBERS 1 m", *(f"S{it} a 1 MEMBERS 1 m" for it in ("EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"))]
        with start_server(*HOLD) as server, server.client() as client:
            for words in *map(str.split, lines), ["RESTORE", "s", 0, payload]:
                self.assertIn(b"version", client.call(*words).value, words)
            client.call("XGROUP", "CREATE", "MAXSIZE", "MAXCOUNT", 0, "MKSTREAM")
            for line in "XREADGROUP GROUP MAXCOUNT c STREAMS MAXSIZE >", "CONFIG SET notify-keyspace-events KEA", "SUNIONCARD 1 a":
                self.assertFalse(client.call(*line.split()).is_error(), line)

    def test_a_version_that_it_cannot_keep_to_is_refused(self):
        node = self.enterContext(Cluster(start=False))[0]
        node.start("--cluster-hold-version", OLDEST - 1)
        self.assertEqual(node.wait_exit(30), 1)
        self.assertIn(f"speaks {OLDEST} to {VERSION}", node.log())

    def test_config_rewrite_leaves_a_file_that_the_last_release_reads(self):
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, "gofish.conf")
            path.write_text("timeout 9\n")
            for new in (("--cluster-auto-form", "no", "--cluster-moved-from", 1), ("--cluster-copied-from", 1)):
                with start_server("--config", path, *HOLD, *new) as server, server.client() as client:
                    self.assertEqual(client.call("CONFIG", "REWRITE"), resp.OK)
                self.assertNotIn("cluster-", path.read_text())


class LaterFormats(Case):
    def test_a_small_file_stops_the_start_and_stays(self):
        alone = Node(free_port(PORTS_PER_NODE), ("--durability", "sync", "--durability-segment-size", "256kb"))
        self.addCleanup(alone.discard)
        for node in alone, self.enterContext(Spread(start=False))[0]:
            for name in "access", "access-changes", "access-baseline", "shared", "scripts", "location", "duplicate":
                path = pathlib.Path(node.directory, name)
                path.write_text("gofish-format 9\nnews")
                node.start()
                self.assertEqual(node.wait_exit(30), 1)
                self.assertIn(f"/{name} was written by a newer gofish, in format 9", node.log())
                self.assertEqual(path.read_text(), "gofish-format 9\nnews")
                path.unlink()

    def test_a_hint_gets_no_receipt(self):
        """acl-rescue lets the test speak as the courier does."""
        with start_server("--acl-rescue", "yes") as server, server.client() as client:
            client.call("FEED.CREATE", "changes")
            reply = client.call("HINTS", "DELIVER", "changes", 1, 0, bytes(8), bytes(8), "key", bytes(32) + b"\x10")
            self.check_error(reply, "written by a newer gofish")


if __name__ == "__main__":
    run()
