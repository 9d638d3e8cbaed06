#!/usr/bin/python3
"""Data that a restore has not finished is called whole by no node and no tool."""

import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import backup_running                                      # noqa: E402
from backup_cuts import OPTIONS, tool_line                 # noqa: E402
from backup_running import CLAIM, MAY_LEAK, MB, Tripwire   # noqa: E402
from cluster_nodes import Cluster                          # noqa: E402
from spread_nodes import Spread, info                      # noqa: E402
from spread_operating import DEGRADED, tool                # noqa: E402
from support import following                              # noqa: E402
from support.fixture import binary, run, shell             # noqa: E402
from support.resp import OK, plain                         # noqa: E402
from support.server import PATIENCE, free_port             # noqa: E402


class EarlierRelease(Tripwire):
    """It does not tell a backup of the restore."""

    def __init__(self, node):
        super().__init__(node, float("inf"), None)

    def forge(self, data):
        return b"+OK\r\n" if data == b"+PARTIAL\r\n" else data


class Partial(backup_running.Case):
    def check_refused(self, line):
        done = subprocess.run(line, capture_output=True, text=True, timeout=120 * PATIENCE,
                              env={**os.environ, **MAY_LEAK}, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("not whole", done.stderr)

    def wait_partial(self, *nodes):
        for node in nodes:
            self.wait(lambda node=node: info(node) and node.complains(b"PARTIAL"))
            self.wait(lambda node=node: shell([binary(), "ready", "--port", str(node.port)])[0] == 0)

    def test_a_killed_restore_is_told_until_it_is_finished(self):
        source, target = self.backed_up(2 * MB), self.single("--durability", "sync")
        with Tripwire(target, MB, lambda: self.process.kill()) as wire:
            self.load(wire.port, status=-9)
        listed = self.tool("list", self.folder)
        for action in "take", "archive":
            self.check_refused(tool_line(action, self.folder, "--port", target.port, "--keep", 1))
        self.assertEqual(self.tool("list", self.folder), listed)
        export = [os.path.join(os.path.dirname(binary()), "tools", "rdb-export"),
                  os.path.join(self.scratch, "part.rdb"), "--port", str(target.port)]
        self.check_refused(export)
        self.assertEqual(shell([*export, "--accept", "partial"], 60)[0], 0)
        target.kill()
        target.start()
        self.wait_partial(target)
        self.assertEqual(info(target, "persistence")["restore_unfinished"], "1")
        self.assertEqual(tool(target)[0], DEGRADED)
        self.load(target.port)
        self.assertEqual(target.call("HEALTH"), OK)
        self.assertEqual(self.digest(target), self.digest(source))
        self.take(target)

    def large_source(self):
        source = self.enterContext(following.start_source("redis-server"))
        with source.client() as client:
            for number in range(120):
                client.call("SETRANGE", number, MB // 2, "x")
        return source

    def check_partial(self, *nodes):
        self.wait_partial(*nodes)
        self.check_refused(tool_line("take", self.folder, "--port", nodes[0].port))

    def import_line(self, target):
        path = os.path.join(self.scratch, "all.rdb")
        self.assertEqual(shell(["redis-cli", "-p", self.large_source().port, "--rdb", path], 60)[0], 0)
        return [os.path.join(os.path.dirname(binary()), "tools", "rdb-import"), path, "--port", target.port]

    def test_an_import_that_has_stopped(self):
        target = self.single()
        line = self.import_line(target)
        self.must(target, "CONFIG", "SET", "maxmemory", "24mb")
        self.assertEqual(shell(line, 60, environment=MAY_LEAK)[0], 3)
        self.check_partial(target)
        self.must(target, "CONFIG", "SET", "maxmemory", 0)
        self.assertEqual(shell([*line, "--replace"], 60)[0], 0)
        self.assertEqual(target.call("HEALTH"), OK)
        self.take(target)
        self.assertEqual(plain(target.call("DBSIZE")), 120)

    def test_an_import_beside_the_keys_of_another_node_leaves_those_whole(self):
        cluster = self.enterContext(Spread("--maxmemory", "20mb", partitions=4, copies_count=1, election_ms=2000))
        cluster.wait_settled()
        self.must(cluster[0], "SET", cluster.key_on(cluster[1]), 1)
        self.assertEqual(shell([*self.import_line(cluster[0]), "--db-map", "0:1"], 60, environment=MAY_LEAK)[0], 3)
        self.assertEqual(plain(cluster[0].call("EXISTS", CLAIM)), 0)

    def test_a_load_by_replicaof_that_has_stopped(self):
        source, target = self.large_source(), self.single("--durability", "sync", "--maxmemory", "24mb")
        following.order(target, "127.0.0.1", source.port)
        following.wait_for(target, state="stopped", error="OOM")
        self.check_partial(target)
        target.kill()
        target.start()
        self.check_partial(target)
        self.must(target, "CONFIG", "SET", "maxmemory", 0)
        following.order(target, "127.0.0.1", source.port)
        following.wait_for(target, state="following")
        self.assertEqual(target.call("HEALTH"), OK)
        # Data that is only out of date may be the last that is left of its source.
        following.order(target, "127.0.0.1", free_port())
        self.take(target)

    def test_a_cluster_may_accept_a_part_of_its_source(self):
        source = self.large_source()
        cluster = self.enterContext(Spread(*OPTIONS, "--maxmemory", "24mb", partitions=8, copies_count=3))
        cluster.wait_settled()
        following.order(cluster[0], "127.0.0.1", source.port)
        following.wait_for(cluster[0], state="stopped")
        self.check_partial(*cluster)
        following.order(cluster[0], "NO", "WAIT")
        self.wait(lambda: all(info(node, "persistence")["restore_unfinished"] == "0" for node in cluster))

    def check_cluster(self, cluster, has_log=True):
        self.must(cluster[0], "SET", CLAIM, "1 1")
        self.wait_partial(*cluster)
        self.wait(lambda: b"half-restored" in cluster[1].call("CLUSTER", "HEALTH").value)
        self.wait(lambda: (said := tool(cluster[-1]))[0] == DEGRADED and "NOT WHOLE" in said[1])
        if has_log:
            self.must(cluster[0], "ACL", "SETUSER", "backup", "on", ">secret", "%R~*", "+archive")
            self.wait(lambda: all(node.call("AUTH", "backup", "secret") == OK for node in cluster))
            self.check_refused(tool_line("take", self.folder, "--port", cluster[1].port,
                                         "--user", "backup", "--password", "secret"))
        self.must(cluster[0], "DEL", CLAIM)
        self.wait(lambda: all(node.is_ready() for node in cluster))

    def test_one_leader_and_a_witness(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--partitions", 4, secret=True, start=False))
        cluster[2].options += ["--cluster-witness", "yes"]
        cluster.start()
        cluster.wait_ready()
        self.check_cluster(cluster)

    def test_a_spread_database(self):
        cluster = self.enterContext(Spread(*OPTIONS, size=4, cores=2, partitions=8, copies_count=3, secret=True))
        cluster.wait_settled()
        self.check_cluster(cluster)

    def test_a_spread_cache(self):
        cluster = self.enterContext(Spread(partitions=4, copies_count=1, election_ms=2000))
        cluster.wait_settled()
        self.check_cluster(cluster, has_log=False)

    def test_an_archive_has_no_moment_of_it(self):
        node = self.single()

        def cuts_count():
            return int(info(node, "commandstats")["cmdstat_archive|mark"].split(",")[0].split("=")[1])

        with self.archiving(node):
            self.must(node, "MSET", CLAIM, "1 1", "first", 1)
            goal = cuts_count() + 3
            self.wait(lambda: cuts_count() >= goal)
            during = int(plain(node.call("TIME"))[0])
            self.must(node, "SET", "second", 1)
            self.must(node, "DEL", CLAIM)
            self.wait_archived()
        for flags, count in (("--time", during), 0), ((), 2):
            with self.restored(*flags) as restored:
                self.assertEqual(plain(restored.call("DBSIZE")), count)

    def test_its_backup_by_an_earlier_release_must_be_accepted(self):
        source, target = self.single(), self.single()
        self.must(source, "MSET", CLAIM, "1 1", "first", 1)
        self.must(source, "FT.CREATE", "books", "SCHEMA", "title", "TEXT")
        with EarlierRelease(source) as wire:
            self.take(wire)
        self.check_refused(tool_line("verify", self.folder))
        self.tool("verify", self.folder, "--accept-partial")
        self.assertIn("not whole", self.load(target.port, status=1))
        self.assertEqual(plain(target.call("DBSIZE")), 0)
        self.load(target.port, "--accept-partial")
        self.assertEqual(plain(target.call("KEYS", "*")), [b"first"])


if __name__ == "__main__":
    run()
