#!/usr/bin/python3
"""A join, a drain and a restart of a spread cluster's node take all keys along, within maxmemory."""

import itertools
import os
import random
import sys
import time
import unittest
from collections import Counter

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from big_keys import forget_peak, peak_of                               # noqa: E402
from spread_load import SLOTS, Load, ask, owners, slot_of               # noqa: E402
from spread_nodes import COPIES_COUNT, Spread, info, keys_count, share  # noqa: E402
from support import resp                                                # noqa: E402
from support.fixture import affordable, eventually, run, start_server   # noqa: E402
from support.server import SANITIZED                                    # noqa: E402

OPTIONS = ("--enable-debug-command", "yes", "--cluster-enabled", "yes")
LATER_MS = int(time.time() + 86400) * 1000
MB = 1 << 20
NODES = max(3, COPIES_COUNT + 1)   # so that one can be drained


def only_in_a_cache(why):
    return unittest.skipIf(COPIES_COUNT > 1, f"with copies, {why}")


def drain(cluster, node, *cancel):
    assert node.call("CLUSTER", "DRAIN", node.name, *cancel) == resp.OK
    assert eventually(lambda: (share(node) == 0) != bool(cancel) and cluster.is_settled(), 90)


def join(cluster, *options, cores=1):
    node = cluster.add(cores=cores, start=False)
    node.start(*options)
    cluster.wait_settled()
    return node


def restart(cluster, node):
    node.end()
    node.start()
    cluster.wait_settled()


def digest(node):
    with node.client(60) as client:
        return ask(client, [("DEBUG", "DIGEST")])


def used_memory(node):
    return int(info(node, "memory").get("used_memory", 0))


def small_keys(name, size):
    """Of each type; `size` decides the encoding."""
    members = [f"member {n}" for n in range(size)]
    pairs = [word for n, member in enumerate(members) for word in (n, member)]
    stream = f"{name}:stream"
    return [
        ("SET", f"{name}:number", size), ("SET", f"{name}:text", "x" * size, "PXAT", LATER_MS),
        ("SETBIT", f"{name}:bits", size, 1), ("PFADD", f"{name}:log", *members),
        ("RPUSH", f"{name}:list", *members), ("PEXPIREAT", f"{name}:list", LATER_MS + size),
        ("SADD", f"{name}:set", *members), ("SADD", f"{name}:numbers", *range(size)),
        ("ZADD", f"{name}:zset", *pairs), ("GEOADD", f"{name}:places", 13.4, 52.5, "here"),
        ("HSET", f"{name}:hash", *pairs), ("HSET", f"{name}:fields", *pairs),
        ("HPEXPIREAT", f"{name}:fields", LATER_MS, "FIELDS", 1, 1),
        *(("XADD", stream, "*", "field", member) for member in members[:120]),
        ("XGROUP", "CREATE", stream, "group", 0), ("XGROUP", "CREATE", stream, "idle", "$"),
        ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 2, "STREAMS", stream, ">"),
        ("XGROUP", "CREATE", f"{name}:empty", "group", "$", "MKSTREAM"),
    ]


def everything(node, use):
    """The digest, and what it leaves out."""
    facts = digest(node)
    with node.client() as client:
        ask(client, [("CLIENT", "NO-TOUCH", "ON")])
        for db in (0, 3, 15):
            keys = sorted(ask(client, [("SELECT", db), ("KEYS", "*")])[1])
            facts += ask(client, [
                *(("OBJECT", what, key) for key in keys for what in ("ENCODING", use)),
                *(("XINFO", "STREAM", key, "FULL") for key in keys if key.endswith(b":stream")),
                *(("HPEXPIRETIME", key, "FIELDS", 2, 0, 1) for key in keys
                  if key.endswith(b":fields"))])
    return facts


class Keys(unittest.TestCase):
    def test_all_types_through_a_join_a_drain_and_a_rolling_restart(self):
        with Spread(*OPTIONS, "--maxmemory-policy", "allkeys-lfu", "--lfu-decay-time", 0,
                    "--lfu-log-factor", 0, cores=(1, 2, 1), election_ms=500) as cluster:
            cluster.wait_settled()
            with cluster[0].client() as client:
                for db, size in itertools.product((0, 3, 15), (3, 20, 700)):
                    ask(client, [("SELECT", db), *small_keys(f"{db}:{size}", size)])
            before, places = everything(cluster[0], "FREQ"), owners(cluster)

            new = join(cluster, cores=2)
            heirs = Counter(now for then, now in zip(places, owners(cluster)) if now is not then)
            self.assertEqual(heirs.pop(new), 21 * SLOTS // 64)   # it has a third of the cores
            self.assertTrue(not heirs or COPIES_COUNT > 1)   # a partition may lose its owner's copy
            self.assertEqual(everything(new, "FREQ"), before)
            drain(cluster, cluster[1])
            self.assertEqual(keys_count(cluster[1]), 0)
            self.assertEqual(everything(cluster[1], "FREQ"), before)
            drain(cluster, cluster[1], "CANCEL")
            for node in cluster:
                restart(cluster, node)
            self.assertEqual([share(node) for node in cluster], [11, 21, 11, 21])
            self.assertEqual(everything(cluster[2], "FREQ"), before)

    def test_idle_times_and_keys_that_expire_after_the_move(self):
        with Spread(*OPTIONS, size=NODES, election_ms=500) as cluster, self.connect(cluster) as client:
            payload = ask(client, [("SET", "key", "value"), ("DUMP", "key")])[1]
            ask(client, [("DEL", "key"),
                         *(("RESTORE", n, 0, payload, "IDLETIME", n * 1000) for n in range(100)),
                         *(("SET", f"short:{n}", n, "PX", 1500) for n in range(100)),
                         *(("HSETEX", f"hash:{n}", "PX", 1500, "FIELDS", 1, "f", n)
                           for n in range(100))])
            drain(cluster, cluster[0])
            idle = ask(client, [("OBJECT", "IDLETIME", n) for n in range(100)])
            self.assertEqual([seconds // 1000 for seconds in idle], list(range(100)))
            self.assertTrue(eventually(lambda: sum(map(keys_count, cluster)) == 100, 30))

    @only_in_a_cache("each copy frees, and counts, its own fields")
    def test_fields_of_large_hashes_expire_once(self):
        """The target stands still with some of the hashes, until the giver has freed fields."""
        def expired(node):
            return int(info(node, "stats")["expired_subkeys"])

        with Spread(*OPTIONS, partitions=4) as cluster, self.connect(cluster) as client:
            keys = [f"{{tag}}{n}" for n in range(8)]
            fields = range(500)
            for key in keys:
                ask(client, [("HSET", key, field, "x" * 4000) for field in range(2 * len(fields))])
            ask(client, [("HPEXPIRE", key, 4 * field + 1, "FIELDS", 1, field)
                         for field in reversed(fields) for key in keys])
            giver = owners(cluster)[slot_of("{tag}")]
            giver.call("CLUSTER", "DRAIN")
            while not (targets := [node for node in cluster.others(giver) if used_memory(node) > 10 * MB]):
                time.sleep(0.001)
            targets[0].pause()
            before = expired(giver)
            eventually(lambda: expired(giver) > before, 0.8)
            targets[0].resume()
            drain(cluster, giver)
            self.assertTrue(eventually(
                lambda: ask(client, [("HLEN", key) for key in keys]) == [len(fields)] * len(keys), 30))
            ask(client, [("HSET", key, "last", 1) for key in keys])   # a write frees what is left
            self.assertLessEqual(sum(map(expired, cluster)), len(keys) * len(fields))

    @staticmethod
    def connect(cluster):
        cluster.wait_settled()
        return cluster[0].client(60)


class Writers(unittest.TestCase):
    """A single server gets the same commands as the cluster."""

    def begin(self, *options, size=NODES, **settings):
        self.single = self.enterContext(start_server("--enable-debug-command", "yes",
                                                     "--durability", "none", cores=1))
        self.cluster = self.enterContext(Spread(*OPTIONS, *options, size=size, **settings))
        self.cluster.wait_settled()
        self.clients = [self.enterContext(node.client(60))
                        for node in (self.cluster[0], self.single)]

    def both(self, requests):
        replies, expected = (ask(client, requests) for client in self.clients)
        for request, reply, other in zip(requests, replies, expected):
            self.assertEqual(reply, other, str(request)[:200])

    def received(self, giver):
        return sum(int(info(node, "stats")["total_net_input_bytes"])
                   for node in self.cluster.others(giver))

    def check_received(self, giver, limit):
        if COPIES_COUNT == 1:   # copies come by the log, and a rewrite goes to all of them
            self.assertLess(self.received(giver), limit)

    def test_flushes_and_swaps_do_not_make_a_move_begin_again(self):
        self.begin(partitions=4)
        giver = owners(self.cluster)[slot_of("{tag}")]
        self.both([("SET", f"{{tag}}{n}", "x" * 4096) for n in range(5 * 1024)])
        requests = [("SWAPDB", 0, 1), ("SELECT", 2), ("SET", "{tag}", 1), ("FLUSHDB",)]
        before = self.received(giver)
        with Load(lambda: self.both(requests), 0.001) as load:
            drain(self.cluster, giver)
        self.check_received(giver, before + load.count * 3000 + 22 * MB)
        self.assertEqual(digest(giver), digest(self.single))

    def test_storm_of_writes_deletes_flushes_and_swaps(self):
        self.begin(size=3, cores=(1, 2, 1), partitions=8)
        chance = random.Random(1)

        def write():
            n, m = chance.randrange(3000), chance.randrange(3000)
            return chance.choice([
                ("SET", f"s{n}", m), ("APPEND", f"s{n}", m), ("DEL", f"s{n}", f"l{m}"),
                ("PEXPIREAT", f"s{n}", LATER_MS + m), ("MOVE", f"s{n}", 4),
                ("RPUSH", f"l{n}", m), ("LPOP", f"l{n}"), ("LMOVE", f"l{n}", f"l{m}", "LEFT", "LEFT"),
                ("HINCRBY", f"h{n % 50}", m, 1), ("MSET", f"s{n}", 1, f"s{m}", 2), ("GET", f"s{n}")])

        def storm():
            """Only database 4 is flushed, and now and then it changes places with 3."""
            self.both([("SELECT", chance.randrange(4)), *(write() for _ in range(10)),
                       ("SWAPDB", chance.randrange(3), chance.randrange(3)),
                       ("SELECT", 4), ("FLUSHDB",), ("SET", f"s{chance.randrange(3000)}", 0),
                       *[("SWAPDB", 3, 4)] * (chance.randrange(8) == 0)])

        for db in range(4):
            self.both([("SELECT", db), *(("SET", f"s{n}", "x" * 4000) for n in range(3000))])
        with Load(storm, 0.002) as load:
            join(self.cluster, cores=2)
            drain(self.cluster, self.cluster[1])
            restart(self.cluster, self.cluster[2])
            load.wait_steps(10)
        self.assertEqual(digest(self.cluster[1]), digest(self.single))

    def fill_big(self, count):
        """One key of each type, all in one partition. Returns about how many bytes they have."""
        text = random.Random(1).randbytes(1000)
        for first in range(0, count, 100):
            texts = [b"%d:%s" % (n, text) for n in range(first, first + 100)]
            pairs = [word for n, it in enumerate(texts) for word in (first + n, it)]
            self.both([("APPEND", "{big}string", b"".join(texts)), ("RPUSH", "{big}list", *texts),
                       ("SADD", "{big}set", *texts), ("ZADD", "{big}zset", *pairs),
                       ("HSET", "{big}hash", *pairs),
                       *(("XADD", "{big}stream", f"1-{first + n}", "f", b"".join(texts[n:n + 10]))
                         for n in range(0, 100, 10))])
        return 6 * count * len(text)

    def test_big_keys_that_are_written_all_the_time(self):
        self.begin(cores=2, partitions=8)
        size = self.fill_big(affordable(12000))
        giver = owners(self.cluster)[slot_of("{big}")]
        self.clients[0] = self.enterContext(giver.client(60))
        numbers = itertools.count(1)

        def change():
            n = next(numbers)
            self.both([
                ("SETRANGE", "{big}string", n * 997 % MB, n), ("APPEND", "{big}string", n),
                ("LSET", "{big}list", n % 50, n), ("RPUSH", "{big}list", n, n),
                ("LMOVE", "{big}list", "{big}small", "LEFT", "RIGHT"),
                ("BLPOP", "{big}missing", "{big}list", 0),
                ("SADD", "{big}set", n, -n), ("SMOVE", "{big}set", "{big}few", n),
                ("ZINCRBY", "{big}zset", 1, n % 100), ("ZADD", "{big}zset", -1, "low"),
                ("BZPOPMIN", "{big}zset", 0),
                ("HINCRBY", "{big}hash", "count", 1), ("HINCRBYFLOAT", "{big}hash", "sum", 0.5),
                ("HPEXPIREAT", "{big}hash", LATER_MS + n, "FIELDS", 1, n % 100),
                ("XADD", "{big}stream", "MINID", f"1-{n // 10}", f"2-{n}", "f", n),
                ("EVAL", "for i = 1, 3 do redis.call('LPUSH', KEYS[1], i) end", 1, "{big}list")])

        held, before = [forget_peak(node) for node in self.cluster], self.received(giver)
        with Load(change, 0.001) as load:
            drain(self.cluster, giver)
            load.wait_steps(10)
        # A key that was sent again would have been sent in the pause.
        self.check_received(giver, before + load.count * 3000 + size * 1.1)
        self.assertEqual(digest(giver), digest(self.single))
        if SANITIZED or COPIES_COUNT > 1:   # spread_room.py has the memory of copies
            return
        for node, then in zip(self.cluster, held):
            self.assertLess(peak_of(node) - then, (0 if node is giver else size * 1.2) + 12 * MB)
        self.assertTrue(eventually(
            lambda: giver.rss_bytes() < held[self.cluster.nodes.index(giver)] - size * 0.8, 30))

    def test_big_keys_that_are_replaced_swapped_and_read_by_groups(self):
        self.begin(partitions=8)
        self.fill_big(2000)
        giver = owners(self.cluster)[slot_of("{big}")]
        client = self.enterContext(giver.client(60))
        ask(client, [("SELECT", 2), ("XGROUP", "CREATE", "{big}jobs", "g", "$", "MKSTREAM"),
                     *[("XADD", "{big}jobs", "*", "f", "x" * 1000)] * 2000,
                     ("SADD", "{big}lots", *range(100000))])
        popped, pending = [], []

        def change():
            self.both([("COPY", "{big}list", "{big}copy", "REPLACE"), ("RPUSH", "{big}copy", 1),
                       ("SWAPDB", 0, 1), ("SELECT", 1), ("HINCRBY", "{big}hash", "count", 1),
                       ("RENAME", "{big}set", "{big}other"), ("RENAME", "{big}other", "{big}set"),
                       ("SWAPDB", 0, 1), ("SELECT", 0)])
            member, _, [(_, entries)] = ask(client, [
                ("SPOP", "{big}lots"), ("XADD", "{big}jobs", "*", "f", 1),
                ("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", "{big}jobs", ">")])
            popped.append(member)
            pending.append(entries[0][0])

        with Load(change, 0.002):
            drain(self.cluster, giver)
        count, members, entries, _ = ask(client, [
            ("SCARD", "{big}lots"), ("SMISMEMBER", "{big}lots", *popped),
            ("XPENDING", "{big}jobs", "g", "-", "+", 1000000), ("FLUSHDB",)])
        self.assertEqual((count, sum(members)), (100000 - len(popped), 0))
        self.assertEqual([entry[0] for entry in entries], pending)
        self.assertEqual(digest(giver), digest(self.single))

    def test_limits_for_clients_do_not_hold_for_moves(self):
        self.begin(partitions=4)
        self.both([("SET", f"{{tag}}{n}", "x" * size)
                   for n, size in enumerate([MB - 20000, 30000] * 20)])
        self.both([("CONFIG", "SET", "proto-max-bulk-len", MB, "client-query-buffer-limit", MB)])
        drain(self.cluster, owners(self.cluster)[slot_of("{tag}")])
        self.assertEqual(digest(self.cluster[0]), digest(self.single))


def fill(client, prefix, size):
    keys = [f"{prefix}:{n}" for n in range(size // 2000)]
    ask(client, [("SET", key, "x" * 2000) for key in keys])
    return keys


def tag_on(cluster, node):
    """A hash tag of keys that the node owns."""
    places = owners(cluster)
    return next(f"{{{n}}}" for n in itertools.count() if places[slot_of(str(n))] is node)


def present(client, keys):
    return sum(ask(client, [("EXISTS", key) for key in keys]))


@only_in_a_cache("each node holds more than it serves: see spread_room.py")
class Memory(unittest.TestCase):
    LIMIT = 32 * MB

    def check_cache(self, partitions, hot_size, kept_size, changes):
        with Spread(*OPTIONS, "--maxmemory", self.LIMIT, "--maxmemory-policy", "allkeys-lru",
                    cores=(1, 1, 2), partitions=partitions, election_ms=500) as cluster:
            cluster.wait_settled()
            with cluster[0].client(60) as client:
                fill(client, "cold", 3 * self.LIMIT)
                time.sleep(1.1)   # more than a tick of the clock of accesses
                hot = fill(client, "hot", hot_size)
                changes(cluster)
                self.assertGreaterEqual(present(client, hot), 0.99 * len(hot))
                self.assertGreater(sum(map(keys_count, cluster)), kept_size // 2000)
            for node in cluster if not SANITIZED else ():
                self.assertLess(peak_of(node), 1.1 * self.LIMIT)

    def test_full_caches_join_drain_and_restart(self):
        def changes(cluster):
            join(cluster)
            drain(cluster, cluster[2])
            restart(cluster, cluster[1])

        self.check_cache(64, 6 * MB, 24 * MB, changes)

    def test_a_partition_as_large_as_its_target_loses_its_cold_keys(self):
        def changes(cluster):
            drain(cluster, cluster[1])
            drain(cluster, cluster[2])

        self.check_cache(4, 10 * MB, 15 * MB, changes)

    def fill_half(self, *options):
        """Each node has one partition, and no room for another."""
        cluster = self.enterContext(Spread(*OPTIONS, *options, "--maxmemory", 2 * self.LIMIT, size=4,
                                           partitions=4, election_ms=300))
        cluster.wait_settled()
        tags = [tag_on(cluster, node) for node in cluster]
        for node, tag in zip(cluster, tags):
            with node.client(60) as client:
                fill(client, tag, self.LIMIT)
        return cluster, tags

    def test_a_full_target_that_may_not_evict_refuses_and_serves_its_clients(self):
        cluster, tags = self.fill_half()
        writes = [("SET", tag, "x" * 2000) for tag in tags]
        with cluster[0].client(60) as client:
            ask(client, writes)
            before, count = digest(cluster[0]), keys_count(cluster[3])
            with Load(lambda: ask(client, writes), 0.001):
                self.assertEqual(cluster[3].call("CLUSTER", "DRAIN"), resp.OK)
                cluster[3].wait_log("its target has no memory for it")
            self.assertEqual(digest(cluster[0]), before)
            self.assertEqual(keys_count(cluster[3]), count)
            self.assertEqual(owners(cluster).count(cluster[3]), SLOTS // 4)
            ask(client, [("CONFIG", "SET", "maxmemory", 0)])
        drain(cluster, cluster[3])
        self.assertEqual(digest(cluster[0]), before)

    def test_a_node_that_is_told_to_wait_stops_only_when_its_keys_fit(self):
        cluster, _ = self.fill_half("--sigterm-keeps-majority", "yes")
        before = sum(map(keys_count, cluster))
        cluster[3].process.terminate()
        cluster[3].wait_log("goes on serving: make room")
        self.assertEqual(sum(map(keys_count, cluster)), before)
        self.assertEqual(cluster[0].call("CONFIG", "SET", "maxmemory", 0), resp.OK)
        self.assertEqual(cluster[3].wait_exit(60), 0)
        self.assertEqual(sum(map(keys_count, cluster[:3])), before)

    def test_a_node_whose_keys_nobody_can_take_stops(self):
        cluster, _ = self.fill_half()
        cluster[3].process.terminate()
        self.assertEqual(cluster[3].wait_exit(60), 0)
        self.assertIn("this node stops with its keys", cluster[3].log())
        cluster.wait_settled()


class Deaths(unittest.TestCase):
    """Node 3 is drained, and stands still once its one partition has begun to arrive somewhere."""

    def setUp(self):
        self.cluster = self.enterContext(Spread(*OPTIONS, size=4, partitions=4, election_ms=500))
        self.cluster.wait_settled()
        self.giver = self.cluster[3]
        tag = tag_on(self.cluster, self.giver)
        with self.giver.client(60) as client:
            fill(client, tag, 20 * MB)
            ask(client, [("RPUSH", f"{tag}big", *["x" * 2000] * 100)] * 100)
            self.digest = digest(self.giver)
            self.empty = max(map(used_memory, self.cluster.others(self.giver))) + 4 * MB
            client.send("CLUSTER", "DRAIN")
            while not (targets := [node for node in self.cluster.others(self.giver)
                                   if used_memory(node) > self.empty]):
                time.sleep(0.001)
            self.giver.pause()
        self.target = targets[0]
        self.was_early = used_memory(self.target) < 30 * MB

    def check_all_or_none(self, expected):
        """If the move was quicker than the test, either is right."""
        self.cluster.wait_settled()
        found = digest(self.cluster.live()[0])
        self.assertIn(found, [expected] if self.was_early else [self.digest, [b"0" * 40]])
        if found != self.digest:
            self.assertTrue(eventually(
                lambda: max(map(used_memory, self.cluster.live())) < self.empty, 30))

    def test_target(self):
        self.target.kill()
        self.giver.resume()
        self.check_all_or_none(self.digest)

    def test_third_node_during_a_flush(self):
        """The flush is undone, after the target has been told of it."""
        home, third = self.cluster.others(self.giver, self.target)
        key = tag_on(self.cluster, third)
        client = self.enterContext(home.client(60))
        client.send("EVAL", "redis.call('flushall') redis.log(3, 'has flushed') "
                    "while true do redis.call('get', ARGV[1]) end", 0, key)
        self.giver.resume()
        home.wait_log("has flushed")
        third.kill()
        self.assertIn(b"was lost", client.read().value)
        drain(self.cluster, self.giver)
        self.assertEqual(digest(self.target), self.digest)

    def test_giver(self):
        self.giver.kill()
        self.check_all_or_none([b"0" * 40])

    def test_both_and_their_return(self):
        for node in (self.target, self.giver):
            node.kill()
        self.cluster.start()
        self.check_all_or_none([b"0" * 40])


if __name__ == "__main__":
    run()
