#!/usr/bin/python3
"""What a node keeps that is busy, lacks a module, or has a full disk, in every layout. See also troubles.py."""

import contextlib
import os
import unittest

import full_disk
from cluster_nodes import VERSION, Cluster
from spread_nodes import Spread, info, share
from support import resp
from support.fixture import binary, eventually
from support.server import PATIENCE

KEYS = [f"key:{number}" for number in range(64)]
OPTIONS = ("--enable-debug-command", "yes", "--loglevel", "verbose", "--partitions", 8,
           "--durability-segment-size", "256kb")


def module():
    return ["--load-module", os.path.join(os.path.dirname(binary()), "test", "module", "tally.so")]


def ask(node, *words):
    """The plain reply; b"" if there is none."""
    with contextlib.suppress(OSError, resp.Closed):
        return resp.plain(node.call(*words))
    return b""


class Layout:
    """A subclass has create(), which returns a cluster that does not run yet."""

    def setUp(self):
        self.cluster = self.create()

    def until(self, condition):
        self.assertTrue(eventually(condition, 60, 0.1))

    def settle(self):
        self.cluster.wait_ready()

    def start(self):
        self.enterContext(self.cluster).start()
        self.settle()
        self.until(lambda: ask(self.cluster[0], "MSET", *sorted(KEYS * 2)) == b"OK")

    def check_keys(self):
        for node in self.cluster:
            self.until(lambda: ask(node, "MGET", *KEYS) == [key.encode() for key in KEYS])

    def restart(self, node, *options):
        node.end()
        node.start(*options)
        self.settle()

    def has_flag(self, flag):
        return flag in ask(self.cluster[0], *self.status)


class Busy:
    def test_a_busy_node_keeps_its_keys_and_its_clients(self):
        self.start()
        for node in self.cluster:
            self.assertEqual(info(node, "replication")["cluster_version"], str(VERSION))
            node.wait_log("the beacon is connected", len(self.cluster.nodes) - 1)
        busy = self.busy_node()
        other = self.cluster.others(busy)[-1]
        subscriber = self.enterContext(busy.client(120))
        subscriber.call("SUBSCRIBE", "news")
        with busy.client(120) as spinner, other.client(120) as writer:
            writes = [("SET", key, key) for key in KEYS]
            writer.pipeline(writes)
            spinner.send("DEBUG", "SPIN", self.fatal_timeouts * PATIENCE)
            self.assertEqual(writer.pipeline(writes[:32]), [resp.OK] * 32)
            self.assertEqual(spinner.read(), resp.OK)
            self.until(lambda: self.is_named_while_busy(busy, other, spinner))
        self.settle()
        self.check_keys()
        other.call("PUBLISH", "news", "back")
        self.assertEqual(resp.plain(subscriber.read())[-1], b"back")
        for node in self.cluster:
            self.assertNotIn(f"{busy.name} is lost", node.log())

    def is_named_while_busy(self, busy, other, spinner):
        spinner.send("DEBUG", "SPIN", 3 * PATIENCE)
        is_named = eventually(lambda: f"{busy.name} busy".encode() in ask(other, "CLUSTER", "HEALTH"), 3, 0.3)
        self.assertEqual(spinner.read(), resp.OK)
        return is_named


class LacksModule:
    def test_a_module_is_held_back_while_too_many_nodes_lack_it(self):
        having = self.cluster.nodes[:-self.too_many]
        for node in having:
            node.options += module()
        self.start()
        self.make_serve(having[0])
        for words in (("TALLY.ADD", "a", "x", 1), ("EVAL", "redis.call('TALLY.ADD', 'a', 'x', 1)", 0)):
            self.assertIn(b"lack the module", ask(having[0], *words))
        self.restart(self.cluster[-1], *module())
        self.make_serve(having[0])
        self.until(lambda: any(isinstance(ask(having[0], "TALLY.ADD", f"t{key}", "x", 1), int) for key in KEYS))

    def make_serve(self, node):
        """In a spread cluster, all do."""


class Broken:
    def test_a_broken_node_is_not_ready_and_the_others_serve_all_keys(self):
        broken = self.cluster[-1]
        for node in self.cluster.others(broken):
            node.options += module()
        self.start()
        self.make_serve(self.cluster[0])
        for key in KEYS:
            ask(self.cluster[0], "TALLY.ADD", f"t{key}", "x", 1)
        self.until(lambda: b"cannot apply the log: restart it with its peers' module tally" in ask(broken, "HEALTH"))
        self.until(lambda: self.has_flag(b"broken") and share(broken) == 0)
        self.cluster[1].kill()
        self.cluster[1].start()
        self.until(self.cluster[1].is_ready)
        self.check_keys()
        self.until(lambda: isinstance(ask(self.cluster[0], "DBSIZE"), int))
        self.assertFalse(broken.is_ready())
        self.restart(broken, *module())
        self.until(lambda: not self.has_flag(b"broken"))
        self.check_keys()


class FullDisk:
    @unittest.skipUnless(os.environ.get(full_disk.INSIDE), "mount namespaces are not allowed here")
    def test_a_full_disk_shows_and_loses_no_key(self):
        disk = full_disk.mount(self, self.cluster[-1], 16)
        self.cluster[-1].options += ["--dir", disk]
        self.start()
        with open(os.path.join(disk, "ballast"), "wb", buffering=0) as ballast:
            ballast.write(bytes(16 << 20))
        self.until(lambda: ask(self.cluster[0], "SET", os.urandom(1), os.urandom(50000)) and self.shows_full_disk())
        self.check_keys()
        os.remove(ballast.name)
        for key in KEYS:
            self.until(lambda: ask(self.cluster[0], "SET", key, key) == b"OK")
        self.settle()

    def shows_full_disk(self):
        return info(self.cluster[-1], "persistence").get("aof_last_write_status") == "err"


class OneNode(Layout, FullDisk, unittest.TestCase):
    def create(self):
        cluster = Cluster(size=1, start=False)
        cluster[0].options = [*OPTIONS, "--durability", "sync"]
        return cluster


class OneLeader(Layout, Busy, LacksModule, Broken, FullDisk, unittest.TestCase):
    status = ("INFO", "replication")
    fatal_timeouts = 3
    too_many = 2

    def create(self):
        return Cluster(*OPTIONS, start=False)

    def busy_node(self):
        return self.cluster.wait_leader()

    def make_serve(self, node):
        self.until(lambda: node.leads() or ask(node, "CLUSTER", "FAILOVER") is None)


class SpreadLayout(Layout):
    status = ("CLUSTER", "STATUS")

    def settle(self):
        self.cluster.wait_settled()


class Cache(SpreadLayout, Busy, LacksModule, FullDisk, unittest.TestCase):
    fatal_timeouts = 13
    too_many = 1

    def create(self):
        return Spread(*OPTIONS, size=4, partitions=8, copies_count=1, start=False, secret=True)

    def busy_node(self):
        return self.cluster.map_leader()

    def shows_full_disk(self):
        """It has no log, so it just goes on."""
        return self.cluster[-1].is_ready()


class Copies(SpreadLayout, Busy, LacksModule, Broken, FullDisk, unittest.TestCase):
    fatal_timeouts = 5
    too_many = 2

    def create(self):
        return Spread(*OPTIONS, size=4, cores=(1, 1, 1, 2), partitions=8, copies_count=3, start=False)

    def busy_node(self):
        return self.cluster[-1]


if __name__ == "__main__":
    full_disk.run_with_own_mounts()
