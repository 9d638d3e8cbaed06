#!/usr/bin/python3
"""A spread cluster with copies, and writes over several nodes that a failure cuts short."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_copies import COPIES, held           # noqa: E402
from spread_losses import GATE, Listener, lose_at_gate  # noqa: E402
from spread_nodes import Spread, info, share     # noqa: E402
from support import resp                         # noqa: E402
from support.fixture import eventually, run      # noqa: E402

UNTIL_LOST = ("redis.call('set', KEYS[1], 'new') redis.call('publish', 'news', 'undone') " + GATE +
              "while true do redis.call('get', KEYS[2]) end")
TELL = "redis.call('set', KEYS[1], 'new') return redis.call(ARGV[1], 'news', 'written')"
STRAY = """redis.call('incr', KEYS[1]) redis.call('incr', KEYS[2])
           if ARGV[1] then redis.call('incr', ARGV[1]) end return 1 --"""
COPY_UNTIL_LOST = """for place = 3, #KEYS do redis.call('copy', KEYS[1], KEYS[place]) end
                     while true do redis.call('get', KEYS[2]) end"""


class Messages(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Spread(*COPIES, "--notify-keyspace-events", "E$", "--busy-reply-threshold", 0,
                                                cores=(1, 2, 1), partitions=16))
        self.cluster.wait_settled()

    def subscriber(self, node, *words):
        client = self.enterContext(node.client())
        client.call(*words)
        return client

    def test_a_script_counts_the_receivers_on_all_nodes(self):
        for publish, subscribe in ("PUBLISH", "SUBSCRIBE"), ("SPUBLISH", "SSUBSCRIBE"):
            clients = [self.subscriber(node, subscribe, "news") for node in self.cluster]
            self.assertEqual(self.cluster[0].call("EVAL", TELL, 1, "key", publish).value, 3)
            self.assertEqual(self.cluster[1].call(publish, "news", "next").value, 3)
            for client in clients:
                self.assertEqual({resp.plain(client.read())[-1] for _ in range(2)}, {b"written", b"next"})

    def test_nobody_hears_of_a_write_that_is_undone(self):
        first, second, lost = self.cluster
        keys = [self.cluster.key_on(node) for node in (second, lost)]
        clients = [Listener(self, node) for node in (first, second)]
        with first.client(60) as writer:
            writer.send("EVAL", UNTIL_LOST, 2, *keys)
            lose_at_gate(first, lost, *clients)
            self.assertIn(b"was lost", writer.read().value)
            self.assertIsNone(writer.call("GET", keys[0]).value)
            writer.call("PUBLISH", "news", "next")
        for client in clients:
            self.assertEqual(resp.plain(client.read())[-1], b"next")


class Logs(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Spread(*COPIES, "--script-trust-tags", "yes", partitions=16))
        self.cluster.wait_settled()

    def keys_on(self, node):
        """Some are in different partitions."""
        return [self.cluster.key_on(node, f"key{number}") for number in range(8)]

    def test_the_scripts_behind_one_that_strays_are_logged(self):
        first, second, _ = self.cluster
        counter, *others = self.keys_on(first)
        far = self.cluster.key_on(second)
        with first.client(60) as client:
            for number, other in enumerate(others):
                words = ("EVAL", STRAY + str(number), 2, counter, other)
                for requests in [words] * 3, [(*words, far), words, words]:
                    self.assertEqual(client.pipeline(requests), [resp.number(1)] * 3)
        first.kill()
        self.assertEqual(int(second.call("GET", counter).value), 6 * len(others))

    def test_followers_drop_a_large_value_whose_write_is_undone(self):
        follower, leader, lost = self.cluster
        source, *targets = self.keys_on(leader)
        far = self.cluster.key_on(lost)
        size = 4 << 20
        leader.call("SET", source, os.urandom(size))

        def data():
            return int(info(follower, "memory")["used_memory_dataset"])

        with follower.client(60) as writer:
            writer.send("EVAL", COPY_UNTIL_LOST, 2 + len(targets), source, far, *targets)
            self.assertTrue(eventually(lambda: "cmdstat_get" in info(lost, "commandstats") and data() > 2 * size))
            lost.kill()
            self.assertIn(b"was lost", writer.read().value)
        self.assertTrue(eventually(lambda: data() < 2 * size), data())


class LargeValues(unittest.TestCase):
    """A script changes values that get no undo records, and then loses the node of another key."""

    UNTIL_LOST = "redis.log(3, 'has written') while true do redis.call('get', ARGV[1]) end"
    ELEMENTS = 20000

    def start(self, *options):
        self.cluster = self.enterContext(Spread(*COPIES, "--busy-reply-threshold", 0, *options,
                                                cores=(2, 1, 1), partitions=16, election_ms=500))
        self.cluster.wait_settled()
        self.node, self.other, self.lost = self.cluster
        self.client = self.connect(self.node)
        return self.cluster.key_on(self.lost)

    def connect(self, node):
        return self.enterContext(node.client(60))

    def assert_on_leader_and_follower(self, check):
        check(self.client)
        self.assertNotIn("it cannot undo", self.node.log())
        self.lost.start()
        self.cluster.wait_settled()
        self.node.end()
        check(self.connect(self.other))

    def test_they_come_back_from_the_log_and_nobody_else_is_closed(self):
        far = self.start("--durability", "async")
        text, items, fields, small, jobs = (self.cluster.key_on(self.node, name) for name in "abcde")
        value, elements = os.urandom(1 << 20), [b"%d" % number for number in range(self.ELEMENTS)]
        self.client.pipeline([("SET", text, value, "EX", 1000), ("RPUSH", items, *elements[:-1]),
                              ("HSET", fields, *elements), ("SAVE",), ("RPUSH", items, elements[-1])])
        blocked, reader, writer = self.connect(self.node), self.connect(self.node), self.connect(self.other)
        blocked.send("BLPOP", jobs, 0)
        writer.send("EVAL", "redis.call('set', KEYS[1], 1) redis.call('lpop', KEYS[2]) redis.call('del', KEYS[3]) "
                    "redis.call('set', KEYS[4], 1) " + self.UNTIL_LOST, 5, text, items, fields, small, far, far)
        self.other.wait_log("has written")
        reader.send("LINDEX", items, 0)
        self.client.call("SET", f"{{{items}}}:beside", "acknowledged")
        self.lost.kill()
        self.assertIn(b"was lost", writer.read().value)
        self.assertEqual(reader.read().value, b"0")
        self.client.call("RPUSH", jobs, "job")
        self.assertEqual(resp.plain(blocked.read())[1], b"job")

        def check(client):
            self.assertTrue(resp.plain(client.call("MGET", text, small, f"{{{items}}}:beside"))
                            == [value, None, b"acknowledged"])
            self.assertGreater(client.call("TTL", text).value, 0)
            self.assertTrue(resp.plain(client.call("LRANGE", items, 0, -1)) == elements)
            self.assertEqual(client.call("HLEN", fields).value, self.ELEMENTS // 2)

        self.assert_on_leader_and_follower(check)

    def test_a_trusted_script_keeps_only_what_it_wrote_before_it_left(self):
        far = self.start("--script-trust-tags", "yes", "--notify-keyspace-events", "El")
        items, counter = (self.cluster.key_on(self.node, name) for name in "ab")
        words = ("EVAL", "redis.call('rpush', KEYS[1], 'before') redis.call('incr', KEYS[2]) "
                 "if not ARGV[1] then return 0 end redis.call('get', ARGV[1]) "
                 "redis.call('lpop', KEYS[1]) redis.call('incr', KEYS[2]) " + GATE + self.UNTIL_LOST,
                 2, items, counter)
        self.client.pipeline([("RPUSH", items, *range(self.ELEMENTS)), words])
        subscriber = Listener(self, self.node)
        for request in words, words, (*words, far):
            self.client.send(*request)
        lose_at_gate(self.node, self.lost, subscriber)
        self.assertEqual([self.client.read() for _ in range(2)], [resp.number(0)] * 2)
        self.assertIn(b"was lost", self.client.read().value)

        def check(client):
            replies = client.pipeline([("LLEN", items), ("LINDEX", items, 0), ("GET", counter)])
            self.assertEqual([reply.value for reply in replies], [self.ELEMENTS + 4, b"0", b"4"])

        self.client.call("LSET", items, 0, 0)
        self.assertEqual([resp.plain(subscriber.read())[2].split(b":")[1] for _ in range(4)],
                         [b"rpush"] * 3 + [b"lset"])
        self.assert_on_leader_and_follower(check)


class LostMajority(unittest.TestCase):
    """Two nodes of five hang, and with them a third of the partitions. One write has a part in all
    partitions of the other three nodes."""

    PARTITIONS = 128

    def tags_of_founders(self):
        """By partition."""
        ports = {port for node in self.cluster.nodes[:3] for port in range(node.port, node.port + 4)}
        with self.cluster[0].client() as client:
            ranges = [row[:2] for row in resp.plain(client.call("CLUSTER", "SLOTS")) if row[2][1] in ports]
            slots = client.pipeline([("CLUSTER", "KEYSLOT", tag) for tag in range(3000)])
        return list({slot.value * self.PARTITIONS // 16384: tag for tag, slot in enumerate(slots)
                     if any(first <= slot.value <= last for first, last in ranges)}.values())

    def takes_write(self, key):
        try:
            with self.cluster[1].client(60) as client:
                return client.call("SET", key, 1).value == b"OK"
        except resp.Closed:
            return False

    def cut_short(self):
        """Returns the keys of the write, and those of them whose partitions serve."""
        cluster = self.cluster
        self.assertTrue(eventually(lambda: all(held(node) >= 75 and share(node) >= 21 * node.cores
                                               for node in cluster), 90))
        cluster.wait_settled()
        keys = [f"{{{tag}}}:written" for tag in self.tags_of_founders()]
        with cluster[0].client(60) as writer:
            for node in cluster.nodes[3:]:
                node.pause()
            writer.send("MSET", *(word for key in keys for word in (key, "new")))
            writer.is_closed(60)
        served = []

        def most_are_served():
            before = list(served)
            served[:] = [key for key in keys if self.takes_write(key.replace("written", "other"))]
            return len(served) > len(keys) // 2 and served == before

        self.assertTrue(eventually(most_are_served, 60), len(served))
        return keys, served

    def heal(self):
        for node in self.cluster.nodes[3:]:
            node.resume()
        self.cluster.wait_settled()

    def test_only_the_keys_of_an_undecided_write_are_down(self):
        cluster = self.cluster = self.enterContext(Spread(
            *COPIES, "--cluster-enabled", "yes", size=5, cores=(1, 2, 1, 1, 1), partitions=self.PARTITIONS,
            election_ms=300))
        for _ in range(5):      # a node may have logged something else first, and then lacks its parts
            keys, served = self.cut_short()
            if cluster[0].call("GET", served[0]).is_error():
                break
            self.heal()
        down = next(key for key in keys if key not in served)
        others = [key.replace("written", "other") for key in served]
        for node in cluster.live():
            self.assertEqual(resp.plain(node.call("MGET", *others)), [b"1"] * len(others))
            for words in (("GET", served[0]), ("MSET", served[0], 1, served[-1], 1), ("BLPOP", down, 0),
                          ("DEL", down, *others), ("WATCH", down), ("DBSIZE",), ("KEYS", "*"), ("FLUSHALL",),
                          ("EVAL", "return redis.call('get', ARGV[1])", 0, down)):
                self.assertIn(b"CLUSTERDOWN", node.call(*words).value, words)

        self.heal()
        values = resp.plain(cluster[3].call("MGET", *keys))
        self.assertEqual(len(set(values)), 1)
        cluster[0].kill()
        self.assertTrue(eventually(lambda: not cluster[4].call("MGET", *keys).is_error(), 60))
        self.assertEqual(resp.plain(cluster[4].call("MGET", *keys)), values)


if __name__ == "__main__":
    run()
