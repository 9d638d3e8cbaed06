#!/usr/bin/python3
"""Memory and disk of a spread cluster with copies, whose nodes lead some partitions and follow others."""

import contextlib
import itertools
import os
import select
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from big_keys import peak_of                                 # noqa: E402
from spread_nodes import Spread, info, keys_count, share     # noqa: E402
from support import resp                                     # noqa: E402
from support.fixture import eventually, run                  # noqa: E402
from support.server import SANITIZED                         # noqa: E402

MB = 1 << 20
VALUE_SIZE = 2000
IN_DOUBT = "its request may have run"
COPIES = ("--cluster-copies", "3", "--durability", "sync", "--durability-segment-size", "1mb")


def held(node):
    return int(info(node).get("partitions_held", 0))


def data_size(node):
    return int(info(node, "memory")["used_memory_dataset"])


def log_size(node):
    return int(info(node, "persistence")["aof_current_size"])


def read_size(node):
    """Bytes that it has read from a disk."""
    with open(f"/proc/{node.pid}/io", encoding="ascii") as lines:
        return int(dict(line.split(": ") for line in lines)["read_bytes"])


class Case(unittest.TestCase):
    expiry: tuple = ()   # further words of each SET

    def start(self, *options, own=None, partitions=32, **settings):
        """`own` has further options for some nodes, by their numbers."""
        self.cluster = Spread(*COPIES, *options, partitions=partitions, start=False, **settings)
        for number, more in (own or {}).items():
            self.cluster[number].options += more
        self.enterContext(self.cluster).start()
        self.settle()
        return self.cluster

    def settle(self):
        def is_even():
            counts = [held(node) for node in self.cluster.live()]
            return sum(counts) == 3 * self.cluster.partitions and max(counts) - min(counts) <= 1

        self.wait(is_even)
        self.cluster.wait_settled()

    def wait(self, condition):
        self.assertTrue(eventually(condition, 60), [
            (held(node), data_size(node), log_size(node)) for node in self.cluster.live()])

    def send(self, requests):
        """Sends them again, as a client does, if a node has stalled for so long that their outcome is unknown."""
        node = self.cluster.live()[0]
        for _ in range(3):
            doubts_count = node.log().count(IN_DOUBT)
            with node.client(60) as client, contextlib.suppress(resp.Closed):
                return client.pipeline(requests)
            self.assertTrue(eventually(lambda before=doubts_count: node.log().count(IN_DOUBT) > before, 10), node.log())
        self.fail(node.log())

    def write(self, keys):
        """Stops at the first error. Returns the keys that were taken, and that error or None."""
        keys, taken = iter(keys), []
        while names := list(itertools.islice(keys, 100)):
            replies = self.send([("SET", name, os.urandom(VALUE_SIZE), *self.expiry) for name in names])
            taken += [name for name, reply in zip(names, replies) if reply == resp.OK]
            for reply in filter(resp.Reply.is_error, replies):
                return taken, reply.value
        return taken, None

    def fill(self, size, prefix="key"):
        keys, error = self.write(f"{prefix}:{i}" for i in range(size // VALUE_SIZE))
        self.assertIsNone(error)
        return keys

    def check_peak(self, node, limit):
        if not SANITIZED:
            self.assertLess(peak_of(node), 1.25 * limit)

    def make_all_wait_for_node_1(self):
        """A follower that falls behind tells late what it lacks."""
        self.cluster[2].kill()
        self.cluster.wait_settled()

    def drain(self, node):
        self.assertEqual(node.call("CLUSTER", "DRAIN"), resp.OK)
        self.wait(lambda: held(node) == 0 and self.cluster.is_settled())


class Caches(Case):
    LIMIT = 32 * MB

    def check_even(self, nodes):
        counts = [keys_count(node) for node in nodes]
        self.assertGreater(min(counts), max(counts) / 8, counts)   # a busy leader evicts less
        self.assertGreater(sum(counts) * VALUE_SIZE, self.LIMIT / 4)

    def test_all_leaders_evict_for_the_smallest_node(self):
        cluster = self.start("--maxmemory-policy", "allkeys-lru", "--maxmemory", 4 * self.LIMIT,
                             own={1: ["--maxmemory", self.LIMIT]}, cores=(2, 2, 1))
        self.make_all_wait_for_node_1()
        self.fill(2 * self.LIMIT)
        self.check_peak(cluster[1], self.LIMIT)
        self.check_even(cluster.live())

    def test_full_caches_make_room_for_a_drain(self):
        self.expiry = ("EX", 3600)
        cluster = self.start("--maxmemory-policy", "volatile-lru", "--maxmemory", self.LIMIT, size=4)
        self.fill(2 * self.LIMIT)
        self.check_even(cluster)
        self.drain(cluster[3])
        self.check_even(cluster.nodes[:3])
        for node in cluster:
            self.check_peak(node, self.LIMIT)


class Stores(Case):
    LIMIT = 32 * MB

    def test_a_full_follower_stops_the_growth_of_what_it_follows(self):
        cluster = self.start(own={1: ["--maxmemory", self.LIMIT]}, cores=(2, 1, 1))
        self.make_all_wait_for_node_1()
        tag = cluster.key_on(cluster[0])
        keys, error = self.write(f"{{{tag}}}{i}" for i in range(2 * self.LIMIT // VALUE_SIZE))
        self.assertRegex(error or b"", b"^OOM")
        self.check_peak(cluster[1], self.LIMIT)
        self.assertIn("a node with copies of this node's partitions has reached", cluster[0].log())
        self.assertEqual(cluster[0].call("DEL", *keys[:len(keys) // 2]).value, len(keys) // 2)
        self.wait(lambda: self.write(keys[:100])[1] is None)

    def test_copies_go_only_where_there_is_room(self):
        cluster = self.start("--maxmemory", self.LIMIT, "--cluster-replace-after", 1, size=4)
        keys, error = self.write(itertools.count())
        self.assertRegex(error, b"^OOM")
        spare = keys[:len(keys) // 8]
        self.assertEqual(cluster[0].call("DEL", *spare).value, len(spare))
        cluster[0].call("CONFIG", "SET", "maxmemory-samples", 5)   # all nodes report anew
        self.assertIn(b"no room for its keys", cluster[3].call("CLUSTER", "DRAIN").value)

        cluster[3].kill()
        cluster.map_leader().wait_log("stays away")
        self.assertFalse(eventually(lambda: any(held(node) == 32 for node in cluster.live()), 3))
        self.assertIsNone(self.write(spare[:10])[1])
        for node in cluster.live():
            self.check_peak(node, self.LIMIT)
        self.assertEqual(cluster[0].call("CONFIG", "SET", "maxmemory", 2 * self.LIMIT), resp.OK)
        self.settle()
        self.assertEqual(cluster[0].call("DBSIZE").value, len(keys) - len(spare) + 10)

    def test_a_node_gives_copies_away_when_its_data_grows(self):
        cluster = self.start(own={3: ["--maxmemory", self.LIMIT]}, size=4, election_ms=300)
        keys = (f"key:{i}" for i in itertools.count())
        self.wait(lambda: self.write(itertools.islice(keys, 500)) and held(cluster[3]) < 24)
        self.wait(lambda: self.write(itertools.islice(keys, 100)) and
                  data_size(cluster[0]) > self.LIMIT)
        self.assertIn(f"{cluster[3].name} is short of memory", "".join(node.log() for node in cluster))
        self.check_peak(cluster[3], self.LIMIT)


class Outsized(Case):
    """Most partitions have a key that is larger than the node which joins."""

    LIMIT = 24 * MB
    SIZE = 32 * MB

    def check(self, *options, copies_count):
        self.cluster = cluster = self.enterContext(
            Spread(*options, partitions=4, election_ms=300, copies_count=copies_count))
        cluster.wait_settled()
        keys = self.fill(MB)
        large = ("b", "c", "d")   # in three partitions
        for key in large:
            self.assertEqual(cluster[0].call("SETRANGE", key, self.SIZE, "x").value, self.SIZE + 1)
        for node in cluster:   # each beats before this is answered
            node.call("CONFIG", "SET", "maxmemory-samples", 5)
        small = cluster.add(start=False)
        small.start("--maxmemory", self.LIMIT)
        cluster.map_leader().wait_log(f"does not fit on {small.name}")
        cluster.wait_settled()
        self.assertIsNone(self.write(keys)[1])
        self.check_peak(small, self.LIMIT)
        self.assertEqual(cluster.map_leader().log().count("does not fit"), 1)
        return small, large

    def test_with_copies(self):
        small, large = self.check(copies_count=3)
        self.assertEqual(held(small), 1)
        self.assertIn(b"no room", self.cluster[0].call("CLUSTER", "DRAIN").value)
        self.assertEqual(small.call("DEL", *large).value, len(large))
        self.wait(lambda: held(small) > 1)

    def test_a_node_returns_empty_and_smaller(self):
        cluster = self.start(size=4, partitions=4, election_ms=300)
        for key in "abcd":
            self.assertEqual(cluster[0].call("SETRANGE", key, self.SIZE, "x").value, self.SIZE + 1)
        cluster[3].end()
        cluster[3].wipe()
        cluster[3].start("--maxmemory", self.LIMIT)
        self.wait(lambda: [held(node) for node in cluster] == [4, 4, 4, 0] and cluster.is_settled())
        self.check_peak(cluster[3], self.LIMIT)

    def test_in_a_cache(self):
        for policy in "noeviction", "allkeys-lru":
            small, large = self.check("--maxmemory-policy", policy, copies_count=1)
            self.assertEqual(small.call("EXISTS", *large).value, len(large))
            self.assertNotIn("cannot move", "".join(node.log() for node in self.cluster))
            self.doCleanups()


class Logs(Case):
    def test_a_drained_node_gives_back_its_memory_and_its_disk(self):
        cluster = self.start(size=4, cores=(1, 1, 1, 2))
        self.fill(24 * MB)
        before = sum(map(read_size, cluster))
        self.drain(cluster[3])
        self.assertLess(sum(map(read_size, cluster)) - before, 300 * MB)   # not the whole log for each copy
        self.wait(lambda: data_size(cluster[3]) < MB and log_size(cluster[3]) <= 4 * MB)
        self.assertEqual(cluster[0].call("FLUSHALL"), resp.OK)
        self.wait(lambda: all(data_size(node) < MB and log_size(node) <= 6 * MB for node in cluster))

    def overwrite_what_serves(self, size):
        """False: a node has closed its clients, because it has lost a partition."""
        with contextlib.ExitStack() as stack, contextlib.suppress(OSError, resp.Closed):
            clients = {os.urandom(8).hex(): stack.enter_context(self.cluster[0].client(1))
                       for _ in range(30)}
            for key, client in clients.items():
                client.send("GET", key)
            time.sleep(1)
            keys = [key for key, client in clients.items()
                    if select.select([client.sock], [], [], 0)[0] and not client.read().is_error()]
            return keys and not self.write(itertools.islice(itertools.cycle(keys), size // VALUE_SIZE))[1]
        return False

    def test_a_partition_without_a_majority_keeps_no_files(self):
        cluster = self.start(size=5, partitions=16, election_ms=300)
        keys = self.fill(MB)
        values = resp.plain(cluster[0].call("MGET", *keys))
        for node in cluster.nodes[3:]:
            node.kill()
        self.wait(lambda: self.overwrite_what_serves(24 * MB))
        self.assertLess(sum(map(share, cluster.live())), 16)
        self.wait(lambda: all(log_size(node) <= 8 * MB for node in cluster.live()))

        for node in cluster.live():
            node.kill()
        cluster[3].wipe()
        cluster.start()
        cluster.wait_settled()
        self.assertEqual(resp.plain(cluster[3].call("MGET", *keys)), values)


if __name__ == "__main__":
    run()
