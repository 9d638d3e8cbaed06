#!/usr/bin/python3
"""Deleting ends MISCONF, however much room the deletions take in the log. Each disk is a tmpfs."""

import contextlib
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_nodes import Cluster                              # noqa: E402
from e2e.spread_nodes import Spread, share                         # noqa: E402
from support import resp                                           # noqa: E402
from support.fixture import eventually, run, shell, start_server   # noqa: E402

OPTIONS = ("--durability", "sync", "--durability-segment-size", "256kb", "--partitions", "32")
UNSHARE = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
INSIDE = "GF_OWN_MOUNTS"   # set once this program has a mount namespace of its own


def mount(case, server, megabytes):
    """The path of a disk that lasts as long as the test."""
    path = os.path.join(server.directory, "disk")
    os.mkdir(path)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs", path], check=True)
    case.addCleanup(shutil.rmtree, server.directory, ignore_errors=True)
    case.addCleanup(subprocess.run, ["umount", "-l", path], check=True)
    return path


def take_room(path):
    """As another program would. Returns its file."""
    junk = pathlib.Path(path, "junk")
    with contextlib.suppress(OSError):
        junk.write_bytes(bytes(shutil.disk_usage(path).total))
    return junk


@unittest.skipUnless(os.environ.get(INSIDE), "mount namespaces are not allowed here")
class FullDisk(unittest.TestCase):
    disk = mount

    def node(self, cores, megabytes, *options):
        server = start_server(cores=cores, start=False)
        self.options = (*OPTIONS, *options, "--dir", self.disk(server, megabytes))
        server.restart(*self.options)
        return self.enterContext(server)

    def fill(self, server, value_size, prefix=""):
        """Returns the keys that were taken."""
        keys = []
        with server.client(60) as client:
            while True:
                names = [f"{prefix}{len(keys) + i}" for i in range(100)]
                replies = client.pipeline([("SET", name, os.urandom(value_size)) for name in names])
                keys += [name for name, reply in zip(names, replies) if reply == resp.OK]
                for reply in filter(resp.Reply.is_error, replies):
                    self.assertRegex(reply.value, b"^MISCONF the disk is full")
                    return keys

    def delete(self, server, keys, each, *command):
        """Deletes `each` keys with one command, and waits for its reply."""
        with server.client(60) as client:
            for i in range(0, len(keys), each):
                words = (command[0], *keys[i:i + each], *command[1:])
                self.assertEqual(client.call(*words), resp.number(len(keys[i:i + each])))

    def check_writes_go_on(self, server):
        with server.client(60) as client:
            self.assertTrue(eventually(lambda: client.call("SET", "new", "1") == resp.OK, 30))

    def check_taken(self, client, writes):
        """A refusal ends with the next rewrites."""
        refusals = []

        def are_taken():
            refusals[:] = {reply.value for reply in client.pipeline(writes) if reply != resp.OK}
            return not refusals

        self.assertTrue(eventually(are_taken, 30), refusals)

    def test_tiny_keys_are_deleted_one_by_one_across_a_crash(self):
        server = self.node(cores=1, megabytes=2)
        keys = self.fill(server, 1)
        self.delete(server, keys[:500], 1, "DEL")
        server.kill()
        server.restart(*self.options)
        self.delete(server, keys[500:len(keys) // 5], 1, "DEL")
        self.check_writes_go_on(server)

    def test_a_backup_that_does_not_read_gives_way_to_writes(self):
        server = self.node(cores=1, megabytes=4)
        with server.client(60) as client:
            self.assertEqual(client.call("ARCHIVE", "OPEN", 1, 3600, bytes(5)), resp.OK)
            for _ in range(200):
                self.assertTrue(eventually(lambda: client.call("SET", "key", os.urandom(30000)) == resp.OK, 30))
        self.assertTrue(eventually(lambda: "backup: the disk needs the room" in server.stderr(), 30))

    def test_tiny_keys_of_two_cores_are_unlinked_together(self):
        server = self.node(cores=2, megabytes=4)
        keys = self.fill(server, 1)
        self.delete(server, keys[:len(keys) // 4 * 3], 50, "UNLINK")
        self.check_writes_go_on(server)

    def test_keys_of_one_partition_expire(self):
        server = self.node(cores=2, megabytes=4)
        keys = self.fill(server, 200, "{one}")
        self.delete(server, keys[:len(keys) // 2], 1, "PEXPIRE", 50)
        self.check_writes_go_on(server)

    def test_a_write_without_a_place_holds_up_no_rewrite_and_no_client(self):
        server = self.node(2, 4, "--durability", "async")
        client = self.enterContext(server.client(60))
        self.assertEqual(client.call("SET", "big", os.urandom(5000000)), resp.OK)
        client.call("BGREWRITEAOF")
        self.assertTrue(eventually(lambda: "rewrite is done" in server.stderr(), 30))   # on the other core
        self.assertTrue(eventually(lambda: "full: writes are refused" in server.stderr(), 30))
        self.assertTrue(eventually(lambda: client.call("FLUSHALL").value.startswith(b"MISCONF"), 30))
        subprocess.run(["mount", "-o", "remount,size=40m", self.options[-1]], check=True)
        self.check_writes_go_on(server)

    def test_a_node_with_expiring_keys_stops_cleanly(self):
        """The end of the test checks its exit status."""
        server = self.node(2, 4, "--durability", "async")
        with server.client(60) as client:
            client.pipeline([("SET", key, "v", "EX", 1000) for key in range(20)])
        server.end()
        take_room(self.options[-1])
        server.restart(*self.options, "--log-compression", "no")   # that needs a new segment
        self.assertTrue(eventually(lambda: "the disk is full" in server.stderr(), 30))

    def test_a_cluster_deletes_tiny_keys_of_many_partitions(self):
        cluster = Cluster(*OPTIONS, start=False)
        for node in cluster:
            node.options += ["--dir", self.disk(node, 3)]
        self.enterContext(cluster).start()
        cluster.wait_ready()
        leader = cluster.wait_leader()
        keys = self.fill(leader, 1)
        self.delete(leader, keys[:len(keys) // 4 * 3], 50, "DEL")
        self.check_writes_go_on(leader)

    def load_script_without_room(self):
        """Returns the cluster, its leader, which alone has the script, its digest, and the files that take the room."""
        cluster = Cluster(*OPTIONS, start=False)
        for node in cluster:
            node.options += ["--dir", self.disk(node, 16)]
        self.enterContext(cluster).start()
        cluster.wait_ready()
        leader = cluster.wait_leader()
        junks = [take_room(node.options[-1]) for node in cluster]

        def are_full():   # keys would be refused while the logs still have room
            leader.call("SCRIPT", "LOAD", f"return '{os.urandom(4000).hex()}'")
            return all(node.call("INFO", "replication").value.count(b"bad-disk") == 3 for node in cluster)

        self.assertTrue(eventually(are_full, 60))
        leader = cluster.wait_leader()
        return cluster, leader, leader.call("SCRIPT", "LOAD", "return 1").value, junks

    def test_a_script_is_logged_when_there_is_room_again(self):
        cluster, leader, digest, junks = self.load_script_without_room()
        junks.pop(cluster.nodes.index(leader)).unlink()   # first, so that it goes on leading
        self.assertTrue(eventually(lambda: leader.call("INFO", "replication").value.count(b"bad-disk") == 2, 60))
        for junk in junks:
            junk.unlink()
        self.check_writes_go_on(leader)
        cluster.wait_ready()
        self.assertTrue(eventually(lambda: leader.call("FAILOVER") == resp.OK or not leader.leads(), 60))
        self.assertEqual(resp.plain(cluster.wait_leader(leader).call("SCRIPT", "EXISTS", digest)), [1])

    def test_a_script_that_is_lost_with_its_leader_aborts_transactions(self):
        def execute(client, *calls):
            return resp.plain(client.pipeline([("MULTI",), ("DECRBY", "count", 5), *calls, ("EXEC",)])[-1])

        cluster, former, lost, junks = self.load_script_without_room()
        clients = [self.enterContext(node.client(60)) for node in cluster.others(former)]
        for client in clients:
            client.call("PING")
        former.kill()
        for junk in junks:
            junk.unlink()
        self.assertTrue(eventually(lambda: all(node.is_ready() for node in cluster.others(former)), 60))
        leader = cluster.wait_leader()
        self.check_writes_go_on(leader)
        for client in clients:
            reply = execute(client, ("EVAL", "return 2", 0), ("EVALSHA", lost, 0))
            self.assertRegex(str(reply), "^b.EXECABORT.*NOSCRIPT")
            self.assertRaises((OSError, resp.Closed), client.call, "GET", "count")
        three, four = (hashlib.sha1(b"return %d" % number).hexdigest().encode() for number in (3, 4))
        with leader.client(60) as client:
            self.assertEqual(execute(client, ("EVAL", "return 3", 0), ("EVALSHA", three.upper(), 0),
                                     ("SCRIPT", "LOAD", "return 4"), ("EVALSHA", four, 0)), [-5, 3, 3, four, 4])

    def spread(self, size, megabytes):
        cluster = Spread(*OPTIONS, "--cluster-copies", 3, size=size, partitions=32, start=False)
        for node in cluster:
            node.options += ["--dir", self.disk(node, megabytes)]
        self.enterContext(cluster).start()
        cluster.wait_settled()
        return cluster

    def test_a_spread_cluster_goes_on_without_one_full_disk(self):
        cluster = self.spread(3, 64)   # for what the full node has received meanwhile
        sick = cluster.map_leader()
        well, other = cluster.others(sick)
        for node in well, other:
            pathlib.Path(node.options[-1], "junk").write_bytes(bytes(48 << 20))
        junk = take_room(sick.options[-1])
        writes = [("SET", f"key:{i}", os.urandom(2000)) for i in range(100)]
        with well.client(60) as client:
            self.assertTrue(eventually(lambda: client.pipeline(writes) == [resp.OK] * 100 and
                                       b"disk that is full" in sick.call("HEALTH").value, 60))
            for _ in range(150):   # more than the other disks hold
                self.check_taken(client, writes)
        for _ in range(30):   # more than the map's log has room for
            self.assertFalse(well.call("SCRIPT", "LOAD", f"return '{os.urandom(50000).hex()}'").is_error())
            self.assertEqual(well.call("SCRIPT", "FLUSH"), resp.OK)
        self.assertTrue(eventually(lambda: cluster.map_leader() is not sick, 30))
        self.assertTrue(eventually(lambda: sick.call("SET", "last", 1) == resp.OK, 30))   # passed on
        self.assertNotIn("FLUSHALL", sick.log())

        junk.unlink()
        self.assertTrue(eventually(lambda: share(sick) > 0 and cluster.is_settled(), 60))
        other.kill()
        cluster.wait_settled()
        self.assertEqual(resp.plain(sick.call("MGET", "last", "key:0")), [b"1", writes[0][2]])

    def test_a_leader_with_room_does_not_fill_its_followers_disks(self):
        cluster = self.spread(3, 8)
        leader = cluster[0]
        subprocess.run(["mount", "-o", "remount,size=200m", leader.options[-1]], check=True)
        tag = "{%s}" % cluster.key_on(leader)
        writes = [("SET", f"{tag}{i}", os.urandom(10000)) for i in range(50)]
        with leader.client(60) as client:
            for _ in range(80):   # five times as much as the other disks hold
                self.check_taken(client, writes)
        for node in cluster:
            self.assertNotIn("the disk is full", node.log())

    def test_a_spread_cluster_keeps_within_its_disks(self):
        cluster = self.spread(4, 8)
        keys = self.fill(cluster[0], 500)
        cluster[0].call("CONFIG", "SET", "maxmemory-samples", 5)   # all nodes report anew
        self.assertIn(b"disks have no room", cluster[3].call("CLUSTER", "DRAIN").value)
        self.delete(cluster[0], keys[:len(keys) // 2], 50, "DEL")
        self.check_writes_go_on(cluster[0])
        with cluster[0].client(60) as client:
            writes = [("SET", key, os.urandom(500)) for key in keys[-100:]]
            for _ in range(200):   # more than the disk holds
                self.check_taken(client, writes)


def run_with_own_mounts():
    if INSIDE not in os.environ and shell([*UNSHARE, "mount", "-t", "tmpfs", "tmpfs", "/tmp"])[0] == 0:
        os.execvpe("unshare", [*UNSHARE, sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})
    run()


if __name__ == "__main__":
    run_with_own_mounts()
