#!/usr/bin/python3
"""Values on disk beside a log: rewrites, starts, followers, failovers, backups and REPLICAOF.

GF_COLD_MB=64 GF_COLD_KEYS=84000 makes the data ten times maxmemory."""

import glob
import os
import pathlib
import random
import shutil
import tempfile
import time
import unittest
from unittest import mock

from backup_cuts import tool_line
from cluster_nodes import Cluster, Node
from cold_values import value_of
from spread_load import ask
from spread_nodes import Spread, info
from support import following
from support.fixture import binary, eventually, run, shell
from support.resp import Closed
from support.server import SANITIZED, free_port

LIMIT = int(os.environ.get("GF_COLD_MB", 32)) << 20
PEAK_MAX = LIMIT + LIMIT // 13   # what buffers may add beside cold values (docs/memory.md)
KEYS = range(int(os.environ.get("GF_COLD_KEYS", 6000)))
CHANGED = KEYS[:400]
# The values compress so well that one entry of a rewrite holds a whole partition.
OPTIONS = ("--maxmemory", LIMIT, "--cold-size", 16000 * len(KEYS), "--durability", "async",
           "--durability-segment-size", "2mb")
REDIS = shutil.which("redis-server")
FEW = ("--partitions", 4)


def send(node, commands):
    commands = list(commands)
    with node.client(60) as client:
        client.call("READONLY")
        return [it for at in range(0, len(commands), 20) for it in ask(client, commands[at:at + 20])]


def figure(node, name):
    return int(info(node, "all")[name])


class Case(unittest.TestCase):
    def until(self, condition):
        self.assertTrue(eventually(condition, 90, 0.1))

    def fill(self, node):
        send(node, (("SET", key, value_of(key)) for key in KEYS))
        send(node, (("APPEND", key, "+") for key in CHANGED))

    def rewrite(self, node):
        send(node, [("BGREWRITEAOF",)])
        self.until(lambda: figure(node, "aof_rewrite_in_progress") == 0)

    def check_values(self, node):
        keys = KEYS[::7]
        answers = send(node, (("GET", key) for key in keys))
        self.assertEqual([key for key, it in zip(keys, answers) if it != value_of(key) + b"+" * (key in CHANGED)], [])
        self.assertEqual(send(node, [("DBSIZE",)]), [len(KEYS)])

    def check_costs(self, *nodes):
        for node in nodes:
            self.assertGreater(figure(node, "cold_keys"), len(KEYS) / 4)
            self.assertEqual(figure(node, "cold_blocking_reads"), 0)
            if not SANITIZED:
                self.assertLess(node.peak_rss_bytes(), PEAK_MAX)


class Single(Case):
    def create(self, *options):
        node = Node(free_port(3), OPTIONS + FEW, cores=2)
        self.addCleanup(node.discard)
        self.start(node, *options)
        return node

    def start(self, node, *options):
        node.start(*options)
        self.until(lambda: not node.runs() or node.is_ready())
        self.assertTrue(node.runs(), node.log())

    def setUp(self):
        self.node = self.create()
        self.fill(self.node)

    def test_starts_and_rewrites_stay_within_the_limit(self):
        node = self.node
        self.assertNotIn("rewrite begins", node.log())   # the log is no larger than the data
        for options in ((), ("--maxmemory-policy", "allkeys-lru"), ("--partitions", 8)):
            node.end()
            self.start(node, *options)
            self.assertLessEqual(figure(node, "cold_reads"), 2 * len(KEYS if options else CHANGED))
            if not options:
                self.rewrite(node)
            self.check_costs(node)
            self.check_values(node)
        node.end()

    def test_a_damaged_file_ends_the_node_and_even_a_start_without_room_has_all_data(self):
        node = self.node
        self.rewrite(node)
        for link in glob.glob(f"/proc/{node.process.pid}/fd/*"):
            if os.path.realpath(link).startswith(os.path.join(os.path.realpath(node.directory), "cold-")):
                with open(link, "r+b") as file:
                    file.write(bytes(4 << 20))
                    file.flush()
                    os.fsync(file.fileno())
        with self.assertRaises((Closed, OSError)):
            send(node, (("GET", key) for key in KEYS))
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn("a cold value cannot be read", node.log())
        self.start(node, "--cold-size", "8mb")
        self.assertIn("fits neither into maxmemory nor into cold-size", node.log())
        self.check_values(node)
        node.end()

    def test_a_backup_reads_no_cold_value_and_its_restore_evicts_none(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        reads = figure(self.node, "cold_reads")
        for words in (("take", f"{folder}/backups", "--port", self.node.port),
                      ("restore", f"{folder}/backups", f"{folder}/data")):
            status, _, errors = shell(tool_line(*words), timeout=90)
            self.assertEqual(status, 0, errors)
        self.assertEqual(figure(self.node, "cold_reads"), reads)
        restored = self.create("--dir", f"{folder}/data", "--maxmemory-policy", "allkeys-lru")
        self.check_costs(restored)
        self.check_values(restored)

    @unittest.skipUnless(REDIS, "needs redis-server")
    def test_the_data_goes_to_a_redis_replica_and_comes_back_by_replicaof(self):
        redis = self.enterContext(following.start_source(REDIS))
        following.call(redis, "REPLICAOF", "127.0.0.1", self.node.port)
        self.until(lambda: following.info(redis).get("master_link_status") == "up")
        self.check_costs(self.node)
        following.call(redis, "REPLICAOF", "NO", "ONE")
        replica = self.create()
        following.follow(replica, redis)
        self.check_costs(replica)
        self.check_values(replica)
        self.check_large_writes(replica, redis)

    @unittest.skipUnless(REDIS, "needs redis-server")
    def test_replicaof_goes_on_while_locked_values_fill_the_memory(self):
        redis = self.enterContext(following.start_source(REDIS))
        replica, most = self.node, LIMIT * 7 // 8 // len(value_of(0))
        send(redis, (("SET", key, value_of(key)) for key in KEYS))
        following.follow(replica, redis)
        following.call(redis, "BITOP", "OR", "alone", *KEYS[:most])
        self.until(lambda: send(replica, [("EXISTS", "alone")]) == [1] or following.info(replica)["source_state"] == "stopped")
        with redis.client(60) as client:
            for keys in (KEYS[-most:], KEYS[:most // 4], KEYS[:most]):
                ask(client, [("BITOP", "OR", "grouped", *keys), *(("APPEND", key, "+") for key in keys)])
        following.catch_up(replica, redis)
        reads = [("GET", key) for key in ("alone", "grouped", *KEYS[::50])]
        self.assertEqual(send(replica, reads), send(redis, reads))

    def check_large_writes(self, replica, redis):
        """One may load more than a client's. One that needs more than maxmemory stops the copy, until the next full one."""
        following.call(redis, "BITOP", "OR", "fits", *KEYS[:LIMIT // 3 // len(value_of(0))])
        following.catch_up(replica, redis)
        self.assertEqual(replica.call("GET", "fits"), following.call(redis, "GET", "fits"))
        following.call(redis, "BITOP", "OR", "large", *KEYS)
        following.wait_for(replica, state="stopped", error="OOM")
        self.assertEqual(send(replica, [("EXISTS", "large"), ("GET", KEYS[-1])]), [0, value_of(KEYS[-1])])
        self.assertTrue(replica.call("REPLICAOF", "NO", "ONE").is_error())
        following.call(redis, "APPEND", "large", "+")
        self.until(lambda: not replica.call("REPLICAOF", "127.0.0.1", redis.port).is_error())
        self.until(lambda: following.info(replica)["source_state"] == "following")
        self.assertEqual(replica.call("GET", "large"), following.call(redis, "GET", "large"))
        self.assertEqual(figure(replica, "cold_blocking_reads"), 0)


@unittest.skipIf(SANITIZED, "a sanitizer's library must be loaded first")
class SlowDisk(Case):
    def test_a_start_waits_while_the_cleaner_reads(self):
        node = Node(free_port(3), ("--maxmemory", "32mb", "--cold-size", "200mb", "--durability", "async",
                                   "--io-driver", "epoll", *FEW), cores=1)
        self.addCleanup(node.discard)
        node.start()
        self.until(node.is_ready)
        keys = [*range(17000), *random.Random(1).sample(range(17000), 15000)]   # leaves holes all over the file
        send(node, (("SET", key, value_of(key)) for key in keys))
        node.end()
        slow = pathlib.Path(node.directory, "slow-cold")
        slow.touch()
        with mock.patch.dict(os.environ, LD_PRELOAD=os.path.join(os.path.dirname(binary()), "test/module/slow_disk.so")):
            node.start()
        time.sleep(6)   # for several slow reads; INFO counts none during a start
        self.assertFalse(node.is_ready(), "its reads were not slowed")
        slow.unlink()
        self.until(node.is_ready)
        self.assertNotIn("fits neither", node.log())
        self.assertLess(node.peak_rss_bytes(), 40 << 20)


class Copies(Case):
    def compare(self, cluster):
        send(cluster[0], [("CLUSTER", "COMPARE")])
        self.until(lambda: sum(figure(node, "copy_comparisons") for node in cluster.nodes) >= 2 * 4)
        self.assertEqual([figure(node, "copy_differences") for node in cluster.nodes], [0, 0, 0])

    def compare_digests(self, leader, follower):
        """Entries arrive while the follower reads. They leave the data as it is."""
        with follower.client(60) as client:
            client.send("DEBUG", "DIGEST")
            send(leader, (("SET", key, value_of(key)) for key in KEYS[-100:]))
            self.assertEqual(client.read(), leader.call("DEBUG", "DIGEST"))

    def test_a_new_follower_catches_up_and_the_next_leader_is_warm(self):
        cluster = self.enterContext(Cluster(*OPTIONS, *FEW, "--enable-debug-command", "yes", cores=2))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        old, new = cluster.others(leader)
        new.end()
        new.wipe()
        self.fill(leader)
        self.rewrite(leader)
        self.assertLessEqual(figure(old, "cold_reads"), 2 * len(CHANGED))   # none for the rewrite
        new.start()
        cluster.wait_ready()
        self.compare(cluster)
        self.compare_digests(leader, old)
        hot = [("STRLEN", key) for key in KEYS[1000:1200]]

        def misses(node):
            reads = figure(node, "cold_reads")
            send(node, [("CLIENT", "NO-TOUCH", "ON"), *hot])
            return figure(node, "cold_reads") - reads

        self.assertGreater(misses(old), len(hot) / 2)
        self.until(lambda: send(leader, hot) and max(misses(old), misses(new)) <= len(hot) / 20)
        self.check_costs(leader)
        leader.end()
        leader = cluster.wait_leader(other_than=leader)
        self.assertLessEqual(misses(leader), len(hot) / 10)
        self.check_costs(old, new)
        self.check_values(leader)

    def test_a_follower_with_too_small_a_file_stands_aside(self):
        cluster = self.enterContext(Cluster(*OPTIONS, *FEW, start=False))
        small = cluster[2]
        small.options += ["--cold-size", "4mb"]
        cluster.start()
        cluster.wait_ready()
        small.end()
        leader = cluster.wait_leader(other_than=small)
        self.fill(leader)
        small.start()
        small.wait_log("applies none of it until it has room")
        send(leader, [("SET", "more", 1)])
        self.assertLess(figure(small, "used_memory_peak"), 1.05 * LIMIT)

    def test_the_followed_partitions_of_a_spread_cluster(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=4, copies_count=3))
        cluster.wait_settled()
        self.fill(cluster[0])
        self.compare(cluster)
        self.check_costs(*cluster.nodes)
        cluster[1].end()
        cluster[1].start()
        cluster.wait_ready()
        cluster.wait_settled()
        self.check_costs(cluster[1])
        self.check_values(cluster[1])

    @unittest.skipUnless(REDIS, "needs redis-server")
    def test_replicaof_runs_groups_of_cold_keys_over_nodes(self):
        redis, keys = self.enterContext(following.start_source(REDIS)), KEYS[:1500]
        cluster = self.enterContext(Spread(*OPTIONS, partitions=4, copies_count=3))
        cluster.wait_settled()
        send(redis, (("SET", key, value_of(key) * 5) for key in keys))
        following.follow(cluster[0], redis)
        with redis.client(60) as client:
            for some in (keys[:190], keys[300:500], keys, keys[600:750], keys[900:1300]):
                appends = [("APPEND", key, "+") for key in (*some, *keys[-len(some):])]
                ask(client, [("MULTI",), *appends[:len(some)], ("EXEC",), *appends[len(some):]])
        following.catch_up(cluster[0], redis)
        for key in keys[::50]:
            self.assertEqual(cluster[0].call("GET", key), following.call(redis, "GET", key))


if __name__ == "__main__":
    run()
