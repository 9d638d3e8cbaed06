#!/usr/bin/python3
"""What a released version has stored still opens: its data directories, backups, and answers to DUMP.

The archives are in data/, and data/make.py has made those with every type.
"""

import json
import os
import pathlib
import re
import shutil
import sys
import tarfile
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import OLDEST, VERSION, Cluster                         # noqa: E402
from site_nodes import stored_partner, stored_sites                        # noqa: E402
from spread_nodes import Spread                                            # noqa: E402
from support import resp, stored                                           # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server   # noqa: E402

DATA = pathlib.Path(__file__).resolve().parent / "data"


def unpack_file(directory, name, data):
    path = pathlib.Path(directory, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)


def files_in(archive_name, of_partner=False):
    with tarfile.open(DATA / archive_name) as archive:
        return {member.name.removeprefix("partner/"): archive.extractfile(member).read()
                for member in archive if member.name.startswith("partner/") == of_partner}


def check_feeds(case, server):
    """Each change of make.py arrives once, and so does a new one."""
    with server.client() as client:
        client.pipeline([("DEL", "changes"), ("SET", "f:a", 3)])
        case.assertTrue(eventually(
            lambda: all(client.call("XLEN", name) == resp.number(3) for name in ("changes", "delivered")), 60))
        entries = resp.plain(client.call("XRANGE", "changes", "-", "+"))
    case.assertEqual([it[it.index(b"value") + 1] for _, it in entries], [b"1", b"2", b"3"])


def check_hints(case, server, archive_name):
    check_feeds(case, server)
    with stored_partner() as partner:
        for name, data in files_in(archive_name, of_partner=True).items():
            unpack_file(partner.directory, name, data)
        partner.start()
        partner.wait_ready()
        case.assertTrue(eventually(lambda: resp.plain(partner.call("MGET", "s:n", "s:gone")) == [b"111", None], 60))


class Released:
    """To be mixed into a TestCase that names the archive and the version of its log."""

    archive = None
    version = None
    partitions = 256

    def setUp(self):
        self.server = start_server(*stored.OPTIONS, cores=2)
        self.addCleanup(self.server.discard)
        self.files = files_in(self.archive)
        self.contents = json.loads(self.files.pop("contents.json"))
        self.dumps = json.loads(self.files.pop("dumps.json"))

    def tearDown(self):
        self.server.end()

    def unpack(self):
        self.server.end()
        shutil.rmtree(os.path.join(self.server.directory, "logs-1"))
        for name, data in self.files.items():
            unpack_file(self.server.directory, name, data)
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


class ThirdRelease(Released, unittest.TestCase):
    archive = "36ed9fff-log-4.tar.xz"
    version = 4
    partitions = 64

    def start(self):
        super().start()
        stored.check_shared(self.server)


class FourthRelease(ThirdRelease):
    archive = "aec233b9-log-4.tar.xz"

    def test_its_hints_are_delivered(self):
        self.unpack()
        self.start()
        check_hints(self, self.server, self.archive)


def unpack_members(cluster, archive_name="c7430c1-cluster.tar.xz"):
    """The members get the ports of this run. Returns the contents."""
    files = files_in(archive_name)
    contents = json.loads(files.pop("contents.json"))
    for name, data in files.items():
        path = pathlib.Path(cluster[int(name[0])].directory, name[2:])
        if path.name == "cluster":
            data = re.sub(rb"(?m)^peers .*", b"peers " + cluster.peers.encode(), data)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    return contents


class Members(unittest.TestCase):
    """The three directories of a cluster with one leader, whose nodes were killed."""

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

    def test_of_version_1(self):
        self.open_write_and_rewrite("c7430c1-cluster.tar.xz")

    def test_of_version_2(self):
        self.open_write_and_rewrite("36ed9fff-cluster.tar.xz", has_users=True)

    def test_of_version_3(self):
        self.open_write_and_rewrite("aec233b9-cluster.tar.xz", has_users=True, has_hints=True)

    def test_a_minority_keeps_its_version_for_the_release_in_between(self):
        with Cluster(*stored.OPTIONS, "--durability", "sync", start=False, secret=True) as cluster:
            unpack_members(cluster, "36ed9fff-cluster.tar.xz")
            file = pathlib.Path(cluster[0].directory, "cluster")
            cluster[0].start()
            cluster[0].wait_log(cluster[1].name + " ")
            self.assertRegex(file.read_text(), "^gofish-cluster 2\n")
            cluster[1].start()
            cluster.wait_leader()
            self.assertRegex(file.read_text(), f"^gofish-cluster {OLDEST}\n")

    def test_one_node_of_version_1_and_a_witness_go_on_with_a_secret(self):
        with Cluster(*stored.OPTIONS, "--durability", "sync", start=False, secret=True) as cluster:
            contents = unpack_members(cluster)
            cluster[0].start("--cluster-witness", "yes")
            cluster[1].start()
            self.assertTrue(stored.contents(cluster.wait_leader()) == contents)
            cluster[2].start()   # it still has version 1
            cluster.wait_ready()

    def open_write_and_rewrite(self, archive_name, has_users=False, has_hints=False):
        with Cluster(*stored.OPTIONS, "--durability", "sync", "--enable-debug-command", "yes",
                     cores=(1, 2, 2), start=False, secret=has_users) as cluster:
            leader = self.check(cluster, unpack_members(cluster, archive_name))
            stored.write(leader, 3)
            stored.rewrite(leader)
            contents = stored.contents(leader)
            for node in cluster:
                node.kill()
            leader = self.check(cluster, contents)
            if has_users:
                stored.check_shared(leader)
            if has_hints:
                check_hints(self, leader, archive_name)


class SpreadMembers(unittest.TestCase):
    """The three directories of a spread cluster, whose nodes were killed."""

    def check(self, cluster, contents):
        cluster.start()
        cluster.wait_settled()
        self.assertTrue(stored.contents(cluster[1]) == contents)
        self.assertEqual(cluster[2].call("CONFIG", "GET", "timeout").value[1], resp.bulk(7000))

    def create(self, copies_count):
        return self.enterContext(Spread(
            "--durability-segment-size", "256kb", copies_count=copies_count, partitions=8,
            cores=(1, 2, 2), secret=True, first_port=stored.SPREAD_PORT, start=False))

    def open(self, archive_name, copies_count):
        cluster = self.create(copies_count)
        self.check(cluster, unpack_members(cluster, archive_name))
        return cluster

    def test_with_copies_of_version_2(self):
        self.open_write_and_rewrite("36ed9fff-spread.tar.xz")

    def test_with_copies_of_version_3(self):
        name = "aec233b9-spread.tar.xz"
        check_hints(self, self.open_write_and_rewrite(name)[1], name)

    def open_write_and_rewrite(self, archive_name):
        cluster = self.open(archive_name, 3)
        stored.write(cluster[0], 3)
        stored.write_newer(cluster[0], 3)
        stored.rewrite(cluster[0])
        contents = stored.contents(cluster[0])
        for node in cluster:
            node.kill()
        self.check(cluster, contents)
        stored.check_shared(cluster[2])
        return cluster

    def test_the_last_founder_of_version_2_recovers_and_takes_a_new_node(self):
        cluster = self.create(3)
        unpack_members(cluster, "36ed9fff-spread.tar.xz")
        cluster[0].start()
        cluster[0].wait_log("run gofish-cluster recover")
        with cluster[0].client(60) as client:
            client.call("CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS", "MAP")   # it may give up on the stored leases
        cluster[0].wait_log("this node keeps the map")
        cluster.add().wait_log("this node serves")
        for node in cluster.live():
            node.kill()

    def test_a_cache_of_version_2(self):
        self.check_cache_keeps_what_is_shared("36ed9fff-cache.tar.xz")

    def test_a_cache_of_version_3(self):
        self.check_cache_keeps_what_is_shared("aec233b9-cache.tar.xz")

    def check_cache_keeps_what_is_shared(self, archive_name):
        cluster = self.open(archive_name, 1)
        stored.write_newer(cluster[0], 1, trees=False)
        stored.check_shared(cluster[2])


class Hints(unittest.TestCase):
    """Each of two sites took writes while the other was down. A string has the name of a feed's stream."""

    def test_reach_the_other_site_and_the_feed(self):
        nodes = east, _ = [self.enterContext(it) for it in stored_sites()]
        unpack_members(nodes, "0.3.0-sites.tar.xz")
        for node in nodes:
            node.start()
            node.wait_ready()
        self.assertTrue(eventually(lambda: all(it.call("SITE.WAIT", 1000) == resp.number(1) for it in nodes), 60))
        merged = {"MGET s:n s:gone s:text": [b"1111", None, b"late"], "EXPIRETIME s:text": 4000000000,
                  "HMGET s:h old east west": [None, b"1", b"1"], "LRANGE s:list 0 -1": [b"a"]}
        for node in nodes:
            self.assertEqual({line: resp.plain(node.call(*line.split())) for line in merged}, merged)
        east.call("DEL", "changes")
        self.assertTrue(eventually(lambda: east.call("XLEN", "changes") == resp.number(2), 30))
        entries = resp.plain(east.call("XRANGE", "changes", "-", "+"))
        self.assertEqual([it[it.index(b"value") + 1] for _, it in entries], [b"1", b"2"])


class Backups(unittest.TestCase):
    def test_of_release_2(self):
        self.verify_and_restore("36ed9fff-backups.tar.xz")

    def test_of_release_3(self):
        self.verify_and_restore("aec233b9-backups.tar.xz", has_feeds=True)

    def verify_and_restore(self, archive_name, has_feeds=False):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with tarfile.open(DATA / archive_name) as archive:
            archive.extractall(folder)
        contents = json.loads((folder / "contents.json").read_text())
        for place in folder / "full", folder / "archive":
            for words in ("verify", place), ("restore", place, f"{place}-restored"):
                status, _, errors = shell([pathlib.Path(binary()).parent / "tools/backup", *words])
                self.assertEqual(status, 0, errors)
            with start_server("--dir", f"{place}-restored", cores=2) as server:
                self.assertTrue(stored.contents(server) == contents)
                stored.check_shared(server)
                if has_feeds:
                    check_feeds(self, server)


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
