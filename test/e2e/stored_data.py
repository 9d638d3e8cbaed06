#!/usr/bin/python3
"""What a released version has stored still opens: its data directories, and its answers to DUMP.

The archives are in data/, and data/make.py has made those with every type.
"""

import json
import os
import pathlib
import re
import shutil
import sys
import tarfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import VERSION, Cluster                    # noqa: E402
from support import resp, stored                              # noqa: E402
from support.fixture import eventually, run, start_server     # noqa: E402

DATA = pathlib.Path(__file__).resolve().parent / "data"


class Released:
    """To be mixed into a TestCase that names the archive and the version of its log."""

    archive = None
    version = None
    partitions = 256

    def setUp(self):
        self.server = start_server(*stored.OPTIONS, cores=2)
        self.addCleanup(self.server.discard)
        with tarfile.open(DATA / self.archive) as archive:
            self.files = {member.name: archive.extractfile(member).read() for member in archive}
        self.contents = json.loads(self.files.pop("contents.json"))
        self.dumps = json.loads(self.files.pop("dumps.json"))

    def tearDown(self):
        self.server.end()

    def unpack(self):
        self.server.end()
        shutil.rmtree(os.path.join(self.server.directory, "logs-1"))
        for name, data in self.files.items():
            path = pathlib.Path(self.server.directory, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)
        self.assertEqual(stored.versions(self.server), {self.version})

    def check(self):
        found = stored.contents(self.server)
        self.assertEqual(set(found), set(self.contents))
        for key, value in self.contents.items():
            self.assertTrue(found[key] == value, f"{key}: {found[key]!s:.300}, not {value!s:.300}")

    def start(self):
        self.server.restart(*stored.OPTIONS, "--cluster-enabled", "no")
        self.check()

    def test_opens_takes_writes_and_is_rewritten(self):
        self.unpack()
        self.start()
        stored.write(self.server, 3)
        self.contents = stored.contents(self.server)
        self.server.end()
        self.start()
        stored.rewrite(self.server)
        self.server.end()
        self.start()

    def test_opens_with_other_cores(self):
        self.unpack()
        self.server.cores = 1
        self.start()

    def test_keeps_its_partitions_unless_others_are_given(self):
        self.unpack()
        for options, count in (((), self.partitions), (("--partitions", 32), 32)):
            self.server.restart(*stored.OPTIONS, "--cluster-enabled", "no", *options)
            self.check()
            with self.server.client() as client:
                self.assertEqual(client.call("CONFIG", "GET", "partitions").value[1],
                                 resp.bulk(count))
            self.server.end()
        self.start()

    def test_dumps_are_restored(self):
        with self.server.client() as client:
            for name, dump in self.dumps.items():
                database, key = name.split(" ", 1)
                expires_ms = max(0, self.contents[name]["expires_ms"])
                client.call("SELECT", database)
                self.assertEqual(client.call("RESTORE", key, expires_ms, bytes.fromhex(dump),
                                             "ABSTTL"), resp.OK, name)
        self.check()


class Compressed(Released, unittest.TestCase):
    archive = "4e293eb-log-2.tar.xz"
    version = 2


class NotCompressed(Released, unittest.TestCase):
    archive = "4e293eb-log-1.tar.xz"
    version = 1


class SecondRelease(Released, unittest.TestCase):
    archive = "c7430c1-log-3.tar.xz"
    version = 3
    partitions = 64


def unpack_members(cluster):
    """The members get the ports of this run. Returns the contents."""
    with tarfile.open(DATA / "c7430c1-cluster.tar.xz") as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive}
    contents = json.loads(files.pop("contents.json"))
    for name, data in files.items():
        path = pathlib.Path(cluster[int(name[0])].directory, name[2:])
        if path.name == "cluster":
            data = re.sub(rb"(?m)^peers .*", b"peers " + cluster.peers.encode(), data)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    return contents


class Members(unittest.TestCase):
    """The three directories of a cluster of version 1, whose nodes were killed."""

    def check(self, cluster, contents):
        cluster.start()
        cluster.wait_ready()
        leader = cluster.wait_leader()
        self.assertTrue(stored.contents(leader) == contents)
        self.assertEqual(leader.call("FCALL", "answer", 0), resp.number(42))
        self.assertEqual(leader.call("CONFIG", "GET", "timeout").value[1], resp.bulk(7000))
        digest = leader.call("DEBUG", "DIGEST")
        for node in cluster:
            self.assertTrue(eventually(
                lambda node=node: node.call("DEBUG", "DIGEST") == digest and
                b"cluster_version:%d" % VERSION in node.call("INFO", "replication").value, 30))
        return leader

    def test_open_take_writes_and_are_rewritten(self):
        with Cluster(*stored.OPTIONS, "--durability", "sync", "--enable-debug-command", "yes",
                     cores=(1, 2, 2), start=False) as cluster:
            leader = self.check(cluster, unpack_members(cluster))
            stored.write(leader, 3)
            stored.rewrite(leader)
            contents = stored.contents(leader)
            for node in cluster:
                node.kill()
            self.check(cluster, contents)


class InterruptedRewrite(unittest.TestCase):
    """The released version has left this directory, and cannot start on it. It was stopped during a
    BGSAVE; in the next run RENAME made lists of every second key; a third run wrote the log anew."""

    def test_opens_whole(self):
        with start_server("--durability", "none") as server:
            server.end()
            with tarfile.open(DATA / "4e293eb-interrupted-rewrite.tar.xz") as archive:
                archive.extractall(server.directory)
            server.restart("--partitions", 1)
            with server.client() as client:
                self.assertEqual(client.call("DBSIZE"), resp.number(2101))
                self.assertEqual(client.call("STRLEN", "fill"), resp.number(250000))
                for i in range(100):
                    self.assertEqual(client.call("STRLEN", f"big{i}"), resp.number(10000))
                for i in range(0, 2000, 2):
                    self.assertEqual(resp.plain(client.call("LRANGE", f"k{i}", 0, -1)), [b"1", b"2"])
                    self.assertEqual(client.call("GET", f"k{i + 1}"), resp.bulk("v"))


if __name__ == "__main__":
    run()
