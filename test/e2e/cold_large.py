#!/usr/bin/python3
"""Long strings, lists and streams on disk, and hashes with expiring fields."""

import glob
import os
import random
import socket
import threading
import time
import unittest

from cluster_nodes import Cluster, Node
from spread_nodes import Spread, info
from support import resp
from support.fixture import affordable, eventually, run, start_server
from support.server import SANITIZED, free_port

MB = 1 << 20
LIMIT = 32 * MB
OPTIONS = ("--maxmemory", LIMIT, "--cold-size", "1gb", "--durability-segment-size", "4mb", "--partitions", 8)
BLOB = random.Random(1).randbytes(12 * MB)


def part(number, size):
    start = number * 7919 % (len(BLOB) - size)
    return BLOB[start:start + size]


class Case(unittest.TestCase):
    def start(self, *options):
        self.node = Node(free_port(3), (*OPTIONS, "--durability", "none", *options), cores=2)
        self.addCleanup(self.stop)
        self.restart()

    def stop(self):
        self.node.stop() if self.node.runs() else self.node.discard()

    def restart(self):
        self.node.start()
        self.until(self.node.is_ready)
        self.use(self.node)

    def use(self, node):
        self.node, self.client = node, self.enterContext(node.client(90))

    def until(self, condition):
        self.assertTrue(eventually(condition, 90, 0.1))

    def send(self, commands, client=None):
        commands = list(commands)
        replies = [it for at in range(0, len(commands), 20) for it in (client or self.client).pipeline(commands[at:at + 20])]
        self.assertEqual([it for it in replies if it.is_error()][:3], [])
        return list(map(resp.plain, replies))

    def call(self, *words):
        return self.send([words])[0]

    def figure(self, name):
        return int(info(self.client, "all")[name])

    def rewrite(self):
        self.call("BGREWRITEAOF")
        self.until(lambda: self.figure("aof_rewrite_in_progress") == 0)

    def check_peak(self, *nodes, more=0):
        for node in nodes or [self.node]:
            if not SANITIZED:
                self.assertLess(node.peak_rss_bytes(), 1.25 * LIMIT + more)

    def damage(self):
        for link in glob.glob(f"/proc/{self.node.pid}/fd/*"):
            if os.path.basename(os.path.realpath(link)).startswith("cold-"):
                with open(link, "r+b") as file:
                    file.seek(MB)
                    file.write(bytes(8 * MB))
                    file.flush()
                    os.fsync(file.fileno())


class Strings(Case):
    SIZES = [MB + 1 + key * 50001 for key in range(40)]

    def fill(self):
        for key, size in enumerate(self.SIZES):
            self.call("SET", key, part(key, size))
        self.assertGreater(self.figure("cold_keys"), 25)

    def wrong(self):
        values = ((key, self.call("GET", key)) for key in range(len(self.SIZES)))
        return {key: value and len(value) for key, value in values if value != part(key, self.SIZES[key])}

    def test_a_length_reads_nothing_and_a_range_only_its_extents(self):
        self.start()
        self.fill()
        self.assertEqual(self.send(("STRLEN", key) for key in range(40)), self.SIZES)
        self.assertEqual(self.figure("cold_reads"), 0)
        for key, size in enumerate(self.SIZES):
            self.assertEqual(self.call("GETRANGE", key, -5000, -10), part(key, size)[-5000:-9])
        self.assertIn(self.figure("cold_reads"), range(1, 81))
        for key in range(5):
            self.assertEqual(self.call("GETRANGE", key, 1, -1), part(key, self.SIZES[key])[1:])
        self.assertEqual(self.figure("cold_blocking_reads"), 0)

    def test_many_readers_wait_for_each_other_and_evict_nothing(self):
        def read(first):
            with self.node.client(90) as client:
                for key in (key % 40 for key in range(first, first + 5)):
                    right.append(client.call("GET", key).value == part(key, self.SIZES[key]))

        self.start("--maxmemory-policy", "allkeys-lru")
        self.fill()
        right, readers = [], [threading.Thread(target=read, args=(first,)) for first in range(30)]
        for step in threading.Thread.start, threading.Thread.join:
            list(map(step, readers))
        self.assertEqual(right, [True] * 150)
        self.assertEqual([self.figure(name) for name in ("evicted_keys", "cold_blocking_reads")], [0, 0])
        self.check_peak(more=3 * MB)

    def test_a_pipeline_does_not_wait_for_its_own_later_replies(self):
        self.start()
        self.fill()
        for first in range(0, 40, 4):
            keys = [first, 39 - first, first + 1, 38 - first]
            self.assertTrue(self.send(("GET", key) for key in keys) == [part(key, self.SIZES[key]) for key in keys])

    def test_changes_and_copies_outlast_a_rewrite_and_a_start(self):
        self.start("--durability", "async")
        self.fill()
        values = {str(key): part(key, size) for key, size in enumerate(self.SIZES)}
        self.send([("APPEND", 0, "+"), ("SETRANGE", 1, 0, "+"), ("RENAME", 2, "renamed"), ("COPY", 3, "copy"),
                   ("MULTI",), ("APPEND", 4, "+"), ("GETDEL", 5), ("EXEC",), ("EXPIRE", 6, 1000),
                   ("EVAL", "return redis.call('APPEND', 7, '+')", 0)])
        values.update({key: values[key] + b"+" for key in "047"}, renamed=values.pop("2"), copy=values["3"])
        values.update({"1": b"+" + values["1"][1:], "5": None})
        for step in lambda: None, self.rewrite:
            step()
            self.node.end()
            self.restart()
            self.assertEqual([key for key, value in values.items() if self.call("GET", key) != value], [])
            self.check_peak(more=9 * MB)

    def test_a_value_that_can_never_fit_is_refused(self):
        self.start()
        self.fill()
        self.assertRegex(self.client.call("SETRANGE", 0, LIMIT, "x").value, b"^OOM")
        self.assertRegex(self.client.call("BITOP", "OR", "all", *range(40)).value, b"^OOM")
        self.assertEqual(self.wrong(), {})

    def test_a_cache_loses_a_string_whose_middle_is_damaged(self):
        self.start()
        self.fill()
        self.damage()
        lost = self.wrong()
        self.assertEqual(set(lost.values()), {None})
        self.assertEqual(self.figure("cold_read_errors"), len(lost))

    def test_a_client_that_stops_reading_is_closed_for_those_who_wait(self):
        self.start("--maxmemory", 3 * LIMIT)
        for key in range(12):
            self.call("SET", key, part(key, 10 * MB))
        self.call("CONFIG", "SET", "maxmemory", 2 * LIMIT)
        self.until(lambda: self.figure("cold_keys") >= 8)
        stalled = self.enterContext(socket.socket())
        stalled.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        stalled.connect(("127.0.0.1", self.node.port))
        stalled.sendall(b"".join(resp.encode(words) for words in [("CLIENT", "NO-TOUCH", "ON"), ("MGET", 0)]))
        self.until(lambda: self.figure("mem_clients_normal") > 9 * MB)
        for key in range(1, 12):
            self.until(lambda key=key: self.client.call("GET", key).value == part(key, 10 * MB))
        self.assertIn("it reads no more of a large reply", self.node.log())

    def test_small_values_pass_a_reader_that_holds_the_whole_budget(self):
        self.start()
        self.send(("SET", f"small{key}", part(key, 4000)) for key in range(10000))
        self.call("CONFIG", "SET", "maxmemory", 3 * LIMIT)
        for key in range(12):
            self.call("SET", key, part(key, 10 * MB))
        self.call("CONFIG", "SET", "maxmemory", 2 * LIMIT)
        self.until(lambda: self.figure("used_memory") < 2 * LIMIT)
        with self.node.client(90) as slow:
            slow.send("MGET", 0)
            self.until(lambda: self.figure("mem_clients_normal") > 9 * MB)
            self.assertTrue(all(self.call("GET", f"small{key}") == part(key, 4000) for key in range(100)))
            self.assertTrue(resp.plain(slow.read()) == [part(0, 10 * MB)])

    def test_a_write_over_nodes_reads_two_of_them(self):
        cluster = self.enterContext(Spread(*OPTIONS[2:4], "--maxmemory", 2 * LIMIT, partitions=8))
        cluster.wait_settled()
        self.use(cluster[1])
        tag = cluster.key_on(self.node)
        self.send(("SET", f"{{{tag}}}{key}", part(0, 3 * MB)) for key in range(30))
        self.use(cluster[0])
        result = cluster.key_on(self.node)
        self.assertEqual(self.call("BITOP", "AND", result, *(f"{{{tag}}}{key}" for key in range(2))), 3 * MB)
        self.assertTrue(self.call("GET", result) == part(0, 3 * MB))

    def test_a_comparison_reads_a_followers_string_once(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--maxmemory", 0, cores=1))
        self.use(cluster.wait_leader())
        self.send(("SET", key, part(key, 4 * MB)) for key in range(8))
        follower = cluster.others(self.node)[0]
        self.until(lambda: int(info(follower, "memory")["used_memory_dataset"]) >= 32 * MB)
        follower.kill()
        follower.start("--maxmemory", LIMIT)
        self.until(follower.is_ready)
        before = int(info(follower, "stats")["cold_reads"])
        self.call("CLUSTER", "COMPARE")
        self.until(lambda: int(info(follower, "all")["copy_comparisons"]) >= 8)
        figures = info(follower, "all")
        self.assertEqual(figures["copy_differences"], "0")
        self.assertIn(int(figures["cold_reads"]) - before, range(1, 2 * 32 * MB // (LIMIT // 512)))


class Queues(Case):
    """A server without a limit gets the same commands."""
    COUNT = 12000

    def setUp(self):
        self.model = self.enterContext(self.enterContext(start_server("--durability", "none")).client(90))
        self.chance, self.last_id = random.Random(2), self.COUNT

    def both(self, commands):
        commands = list(commands)
        for command, got, expected in zip(commands, self.send(commands), self.send(commands, self.model)):
            self.assertTrue(got == expected, f"{command!s:.100}: {got!s:.100}")

    def element(self, number):
        return b"%d " % number + part(number, 100000 if number % 500 == 0 else number % 7 * 800)

    def fill(self):
        for first in range(1, self.COUNT + 1, 500):
            self.both(command for n in range(first, first + 500)
                      for command in (("RPUSH", "list", self.element(n)), ("XADD", "stream", n, "f", self.element(n))))
        self.both([("XGROUP", "CREATE", "stream", "group", 0)])

    def command(self):
        pick, at, n = self.chance.choice, self.chance.randrange(-2000, 8000), self.chance.randrange(1, self.COUNT)
        self.last_id += 1
        return pick([
            ("LRANGE", "list", at, at + 50 * (at >= 0)), ("LINDEX", "list", at), ("LSET", "list", at, self.element(n + 1)),
            (pick(["LPOP", "RPOP"]), "list", 20), (pick(["LPUSH", "RPUSH"]), "list", self.element(n)),
            ("LMOVE", "list", pick(["list", "other"]), pick(["LEFT", "RIGHT"]), "RIGHT"), ("LTRIM", "list", 30, -30),
            ("EVAL", "return redis.call('LRANGE', KEYS[1], ARGV[1], ARGV[1] + 3)", 1, "list", abs(at)),
            ("XRANGE", "stream", n, "+", "COUNT", 40), ("XREVRANGE", "stream", n, "-", "COUNT", 40), ("XDEL", "stream", n),
            ("XADD", "stream", self.last_id, "f", self.element(n)), ("XTRIM", "stream", "MINID", n // 10),
            ("XREADGROUP", "GROUP", "group", "one", "COUNT", 100, "STREAMS", "stream", ">"),
            ("XREADGROUP", "GROUP", "group", "one", "COUNT", 5, "STREAMS", "stream", n // 10),
            pick([("LREM", "list", pick([1, -1]), self.element(n)), ("LPOS", "list", self.element(n)),
                  ("LINSERT", "list", "BEFORE", self.element(n), "new"), ("XLEN", "stream"), ("LLEN", "list")]),
        ])

    def mix(self):
        self.both(self.command() for _ in range(affordable(400)))

    def compare(self, names=("list", "stream")):
        for first in range(0, self.last_id + 200, 200):
            self.both([("LRANGE", names[0], first, first + 199), ("XRANGE", names[1], first, first + 199)])

    def test_the_ends_need_no_read(self):
        self.start()
        self.fill()
        self.assertGreater(self.figure("cold_used_bytes"), 40 * MB)
        self.both(command for n in range(self.COUNT + 1, self.COUNT + 200) for command in (
            ("LPUSH", "list", n), ("RPUSH", "list", n), ("LPOP", "list"), ("RPOP", "list"), ("LLEN", "list"),
            ("XADD", "stream", n, "f", n), ("XLEN", "stream")))
        self.assertEqual(self.figure("cold_reads"), 0)
        self.both(("LPOP", "list", 10) for _ in range(self.COUNT // 10))
        self.both([("DEL", "stream"), ("EXISTS", "list")])
        self.until(lambda: self.figure("cold_used_bytes") == 0)
        self.assertEqual(self.figure("cold_blocking_reads"), 0)
        self.check_peak()

    def test_a_copy_shares_the_blocks_on_disk(self):
        self.start("--cold-size", "200mb")
        self.fill()
        self.both([("COPY", "list", "list2"), ("COPY", "stream", "stream2"), ("RENAME", "list2", "list3")])
        self.mix()
        self.compare()
        self.both([("DEL", "list", "stream")])
        self.compare(("list3", "stream2"))
        self.check_peak(more=LIMIT / 2)   # for the blocks that were in memory

    def test_a_rewrite_waits_for_the_blocks_that_it_reads_ahead(self):
        self.start("--durability", "async")
        self.fill()
        self.rewrite()
        self.assertLess(self.figure("cold_blocking_reads"), self.figure("cold_reads") / 10)

    def test_through_a_rewrite_and_starts(self):
        self.start("--durability", "async")
        self.fill()
        for rewrites in False, True:
            if rewrites:
                self.call("BGREWRITEAOF")
            self.mix()
            self.until(lambda: self.figure("aof_rewrite_in_progress") == 0)
            self.check_peak()
            self.node.end()
            self.restart()
        self.compare()
        self.check_peak()

    def test_through_a_new_copy_and_a_failover(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--durability", "sync", cores=2))
        self.use(cluster.wait_leader())
        self.fill()
        self.rewrite()
        heir = cluster.others(self.node)[0]
        heir.kill()
        heir.wipe()
        heir.start()
        self.mix()
        self.until(lambda: heir.is_ready() and heir.call("CLUSTER", "FAILOVER") == resp.OK)
        self.use(heir)
        self.mix()
        self.compare()
        self.check_peak(*cluster)

    def test_through_a_move(self):
        cluster = self.enterContext(Spread(*OPTIONS[:4], partitions=8))
        cluster.wait_settled()
        self.use(cluster[0])
        self.fill()
        self.call("SET", "string", part(0, 3 * MB))
        for node in cluster.nodes[1:]:
            self.assertEqual(node.call("CLUSTER", "DRAIN"), resp.OK)
            self.mix()
            self.until(lambda node=node: info(node)["partitions_held"] == "0")
        self.compare()
        self.assertTrue(self.call("GET", "string") == part(0, 3 * MB))
        self.check_peak(*cluster, more=6 * MB)

    def test_a_damaged_block_ends_the_node_and_its_log_has_all(self):
        self.start("--durability", "sync")
        self.fill()
        self.damage()
        with self.assertRaises((resp.Closed, OSError)):
            self.compare()
        self.assertEqual(self.node.wait_exit(), 1)
        self.assertIn("a part of a list or stream cannot be read", self.node.log())
        self.restart()
        self.compare()


class Fields(Case):
    KEYS = range(1000)

    def test_hashes_go_to_disk_and_their_fields_expire_there(self):
        self.start("--maxmemory", 0, "--hash-max-listpack-value", 100)
        self.call("FEED.CREATE", "changes", "EVENTS", "h")
        self.send(("HSET", key, "a", part(key, 40000 if key % 2 else 90), "b", key) for key in self.KEYS)
        self.send(("HEXPIRE", key, 10000, "FIELDS", 1, "a") for key in self.KEYS)
        due = time.time() + 6
        self.send(("HPEXPIREAT", key, int(1000 * due), "FIELDS", *((2, "a", "b") if key < 500 else (1, "b")))
                  for key in self.KEYS[:800])
        self.call("CONFIG", "SET", "maxmemory", 24 * MB)
        self.until(lambda: self.figure("cold_keys") > 100)
        time.sleep(max(due - time.time(), 0) + 0.01)
        self.assertEqual(self.send(("EXISTS", key) for key in self.KEYS), [0] * 500 + [1] * 500)
        self.until(lambda: self.figure("expired_subkeys") == 1300)
        self.until(lambda: [it[1][3] for it in self.call("XRANGE", "changes", "-", "+")].count(b"hexpired") == 800)
        self.assertEqual(self.send(("HLEN", key) for key in self.KEYS[500:]), [1] * 300 + [2] * 200)
        self.assertEqual({it[0] > 9000 for it in self.send(("HTTL", key, "FIELDS", 1, "a") for key in self.KEYS[500:])}, {True})
        self.assertEqual(self.figure("cold_blocking_reads"), 0)


if __name__ == "__main__":
    run()
