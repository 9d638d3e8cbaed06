#!/usr/bin/python3
"""A backup is restored into a running node or cluster: whole, within its memory, and through interruptions."""

import contextlib
import itertools
import os
import pathlib
import random
import re
import select
import socket
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import backup_cuts                                                     # noqa: E402
from backup_cuts import NO_REWRITES, OPTIONS, Bank, tool_line          # noqa: E402
from cluster_nodes import Cluster                                      # noqa: E402
from spread_nodes import Spread, info                                  # noqa: E402
from support import certificates, resp                                 # noqa: E402
from support.fixture import run, shell                                 # noqa: E402
from support.resp import OK, plain                                     # noqa: E402
from support.server import PATIENCE, free_port                         # noqa: E402

MB = 1 << 20
CLAIM = "gofish-backup:unfinished-restore"
FAR_MS = 4000000000000
MAY_LEAK = {"LSAN_OPTIONS": "detect_leaks=0"}   # a tool that fails ends where it is


class Tripwire:
    """A proxy in front of a node. Once so many bytes have come for the node, or the bytes `sign`, it calls
    `action`, and hangs up or goes on."""

    def __init__(self, node, size, action, sign=None, hangs_up=True):
        self.node, self.left, self.action, self.sign, self.hangs_up = node, size, action, sign, hangs_up
        self.has_tripped = False
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.threads = [threading.Thread(target=self.accept)]

    def __enter__(self):
        self.threads[0].start()
        return self

    def __exit__(self, *unused):
        self.listener.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join()
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.threads.append(threading.Thread(target=self.relay, args=(self.listener.accept()[0],)))
                self.threads[-1].start()

    def relay(self, tool):
        with contextlib.suppress(OSError), tool, socket.create_connection(("127.0.0.1", self.node.port)) as node:
            while data := (sender := select.select([tool, node], [], [])[0][0]).recv(65536):
                self.left -= len(data) if sender is tool else 0
                if (self.left < 0 or self.sign and self.sign in data) and not self.has_tripped:
                    self.has_tripped = True
                    self.action()
                    if self.hangs_up:
                        return
                (node if sender is tool else tool).sendall(self.forge(data))

    def forge(self, data):
        return data


class LaggingFollowers(Tripwire):
    """The first WAITAOF is answered as if its time had run out, with the keys on no follower."""

    def __init__(self, node):
        super().__init__(node, float("inf"), None)

    def forge(self, data):
        forged = data if self.has_tripped else re.sub(rb"\*2\r\n:1\r\n:\d\r\n$", b"*2\r\n:1\r\n:0\r\n", data)
        self.has_tripped |= forged != data
        return forged


class Case(backup_cuts.Case):
    def setUp(self):
        super().setUp()
        self.temporary = os.path.join(self.scratch, "tmp")
        os.mkdir(self.temporary)

    def load(self, port, *flags, status=0):
        """Returns what the tool has said."""
        with subprocess.Popen(tool_line("restore", self.folder, "--port", port, "--slice", 1, *flags), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={**os.environ, "TMPDIR": self.temporary,
                                   **(MAY_LEAK if status else {})}) as self.process:
            try:
                said = self.process.communicate(timeout=300 * PATIENCE)[0]
            finally:
                self.process.kill()
        self.assertEqual(self.process.returncode, status, said)
        self.assertNotRegex(said, "Sanitizer|runtime error")
        self.wait(lambda: not os.listdir(self.temporary))
        return said

    def fill(self, node, size, *options):
        """With values that do not compress."""
        for first in range(0, size // 20_000, 50):
            keys = [f"fill:{number}" for number in range(first, first + 50)]

            def stores():
                with contextlib.suppress(OSError, resp.Closed), node.client(60) as client:
                    return set(map(plain, client.pipeline(
                        [("SET", key, random.randbytes(20_000), *options) for key in keys]))) == {plain(OK)}
                return False
            self.wait(stores)

    def digest(self, node):
        replies = []

        def answers():
            with contextlib.suppress(OSError, resp.Closed):
                replies.append(node.call("DEBUG", "DIGEST"))
                return not replies[-1].is_error()
            return False
        self.wait(answers)
        return replies[-1]

    def backed_up(self, size, *options):
        source = self.single()
        self.fill(source, size, *options)
        self.take(source)
        return source

    def leave_room(self, node, size):
        """Sets maxmemory, however much the process itself needs in this build."""
        for _ in range(4):
            fields = info(node, "memory")
            limit = int(fields["maxmemory"]) - int(fields["free_memory"]) + size if int(fields["free_memory"]) else \
                int(fields["used_memory_rss"]) + 2 * size
            self.assertEqual(node.call("CONFIG", "SET", "maxmemory", limit), OK)


class Full(Case):
    """GF_BACKUP_MAXMEMORY gives the megabytes of a node."""

    LIMIT = int(os.environ.get("GF_BACKUP_MAXMEMORY", "48")) * MB
    VALUE_SIZE = 2000
    BATCH = 200

    def cluster(self, size, partitions):
        return Spread("--enable-debug-command", "yes", "--durability-segment-size", "4mb", "--maxmemory", self.LIMIT,
                      "--maxmemory-policy", "allkeys-lru", size=size, partitions=partitions, copies_count=3,
                      secret=True, election_ms=2000)

    def batch(self, number):
        draw = random.Random(number)
        return {f"fill:{number}:{i}": draw.randbytes(self.VALUE_SIZE) for i in range(self.BATCH)}

    def fullness(self, cluster):
        """The part of its limit that keys cannot take any more, for each node."""
        return [1 - int(info(node, "memory")["free_memory"]) / self.LIMIT for node in cluster]

    def check_limits(self, cluster):
        for node in cluster:
            self.assertEqual(info(node, "stats")["evicted_keys"], "0")
            self.assertLessEqual(node.peak_rss_bytes(), self.LIMIT)
        print(f"{len(cluster.nodes)} nodes: {statistics.mean(self.fullness(cluster)):.0%} full, the highest peak "
              f"{max(node.peak_rss_bytes() for node in cluster) / self.LIMIT:.0%};", end=" ", file=sys.stderr)

    def load_within_limit(self, port):
        """Neither the tool nor its own server needs more memory than a node."""
        def resident(pid):
            with contextlib.suppress(OSError):
                folder = pathlib.Path(f"/proc/{pid}")
                return max([int((folder / "statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE"),
                            *map(resident, (folder / f"task/{pid}/children").read_text().split())])
            return 0

        peak = 0
        with subprocess.Popen(tool_line("restore", self.folder, "--port", port, "--quiet"),
                              env={**os.environ, "TMPDIR": self.temporary}) as tool:
            while tool.poll() is None:
                peak = max(peak, resident(tool.pid))
                time.sleep(0.02)
        self.assertEqual(tool.returncode, 0)
        self.assertIn(peak, range(1, self.LIMIT))
        print(f"the tool {peak / self.LIMIT:.0%};", end=" ", file=sys.stderr)

    def test_six_nodes_at_70_percent_go_into_six_and_into_nine(self):
        with self.cluster(6, 32) as source:
            source.wait_settled()
            self.share_something(source[0])
            batches_count = 0
            while statistics.mean(self.fullness(source)) < 0.7:
                self.must(source[batches_count % 6], "MSET", *itertools.chain(*self.batch(batches_count).items()))
                batches_count += 1
            with Bank(source.nodes, rewrites=False):
                self.wait(lambda: source[0].call("EXISTS", "effect") == resp.number(1))
                self.must(source[0], "BGREWRITEAOF")
                self.take(source[5])
            self.check_limits(source)
        with self.restored() as single:   # what the load had written at the cut
            expected = self.digest(single)
        for size, partitions in (6, 32), (9, 64):
            with self.cluster(size, partitions) as target:
                target.wait_settled()
                self.load_within_limit(target[-1].port)
                self.assertEqual(self.digest(target[0]), expected)
                for values in map(self.batch, range(batches_count)):
                    self.assertTrue(plain(target[0].call("MGET", *values)) == list(values.values()))
                self.check_shared(target[0])
                cause, effect = self.check_bank(target[0])
                self.assertGreaterEqual(cause, effect)
                self.assertNotEqual(plain(target[0].call("CONFIG", "GET", "timeout"))[1], b"7000")
                self.check_limits(target)
        print(f"{batches_count * self.BATCH} keys", end=" ", file=sys.stderr)


class Whole(Case):
    def test_all_kinds_of_data_over_tls(self):
        source = self.single()
        self.share_something(source)
        large = [random.randbytes(100_000) for _ in range(12)]
        with source.client() as client:
            for words in (
                    ("FT.ALIASADD", "other name", "kept"), ("HSET", "hash", "n", "tag", "brief", 1),
                    ("FT.SYNUPDATE", "kept", "g", "a", "b"), ("FT.SYNUPDATE", "kept", "h", "b"),
                    ("ACL", "SETUSER", "picky", "on", "nopass", "(~a* +get)", "(~b* +set)"),
                    ("HPEXPIREAT", "hash", FAR_MS, "FIELDS", 1, "brief"), ("SET", b"\0 \r\n", "", "PXAT", FAR_MS),
                    ("XADD", "stream", "1-1", "a", 1), ("XGROUP", "CREATE", "stream", "group", 0),
                    ("XREADGROUP", "GROUP", "group", "reader", "STREAMS", "stream", ">"),
                    ("ARRING", "array", 2, "a", "b", "c"), ("ARINSERT", "large array", *large),
                    ("JSON.SET", "json", "$", '{"a":[1,2.5]}'), ("BF.ADD", "bloom", "a"),
                    ("CF.ADD", "cuckoo", "a"), ("CMS.INITBYDIM", "counts", 9, 2), ("CMS.INCRBY", "counts", "a", 1),
                    ("TOPK.RESERVE", "top", 2), ("TOPK.ADD", "top", "a"), ("TDIGEST.CREATE", "t"), ("TDIGEST.ADD", "t", 1),
                    *(("FT.SUGADD", "large dictionary", i, i / 3, "PAYLOAD", it) for i, it in enumerate([*large, ""])),
                    *(("VADD", "large vectors", "VALUES", 2, 1, i, i, "SETATTR", it) for i, it in enumerate([*large, ""])),
                    ("REV.SET", "tree", "/path", "value"), ("SET", "gone", 1, "PX", 1), ("SELECT", 15),
                    ("SADD", "set", 1, "a"), ("RPUSH", "large list", *large), ("PEXPIREAT", "large list", FAR_MS),
                    ("HSET", "large hash", *(word for pair in enumerate(large) for word in pair)),
                    ("HPEXPIREAT", "large hash", FAR_MS, "FIELDS", 1, 3), ("SETRANGE", "string", MB - 1, "x")):
                self.assertFalse(client.call(*words).is_error(), words[:2])
        self.take(source)
        tls = certificates.Setup()
        port = free_port()
        target = self.single("--partitions", 4, "--proto-max-bulk-len", "1mb", "--tls-port", port, *tls.options)
        target.call("CONFIG", "SET", "requirepass", "own")
        target.password = "own"
        self.assertNotIn("warning", self.load(port, *tls.flags, "--password", "own"))
        self.assertEqual(self.digest(target), self.digest(source))
        self.check_shared(target, users=(b"default", b"picky", b"saver"))
        self.assertEqual(plain(target.call("FT.SYNDUMP", "kept")), [b"a", [b"g"], b"b", [b"g", b"h"]])
        for words in ("ACL", "GETUSER", "picky"), ("XPENDING", "stream", "group"), ("REV.GET", "tree", "/path"):
            self.assertEqual(target.call(*words), source.call(*words))
        self.wait(lambda: target.call("FT.SEARCH", "other name", "@n:{tag}", "NOCONTENT") ==
                  source.call("FT.SEARCH", "kept", "@n:{tag}", "NOCONTENT"))
        skipped, next_one = (plain(node.call("REV.SET", "tree", "/path", "new")) for node in (target, source))
        self.assertGreater(skipped, next_one)

    def test_a_cache_takes_a_value_in_pieces(self):
        source = self.single()
        source.call("SADD", "set", *(random.randbytes(100_000) for _ in range(12)))
        self.take(source)
        with Spread("--proto-max-bulk-len", "1mb", partitions=4, copies_count=1) as target:
            target.wait_settled()
            self.load(target[0].port)
            self.assertEqual(target[0].call("SCARD", "set"), resp.number(12))

    def test_any_second_of_an_archive_through_a_crash(self):
        for durability in "async", "sync":
            self.folder = os.path.join(self.scratch, durability)
            source = self.single("--durability", durability, *NO_REWRITES)
            self.share_something(source)
            self.fill(source, 2 * MB)
            with self.archiving(source), Bank([source], rewrites=False):
                source.kill()
                source.start()
                self.must(source, "SET", "restarted", 1)
                moment = f"{self.wait_archived():.3f}"
                self.must(source, "SET", "too late", 1)
            target = self.single("--durability", "none")
            self.load(target.port, "--time", moment, "--without-settings")
            self.check_shared(target, users=[b"default"])
            self.assertEqual(target.call("EXISTS", "restarted", "too late"), resp.number(1))
            with self.restored("--time", moment) as single:
                self.assertEqual(self.digest(target), self.digest(single))


class Interrupted(Case):
    def test_a_killed_tool_goes_on_with_its_own_backup(self):
        source, target = self.single(), self.single("--proto-max-bulk-len", "1mb")
        self.fill(source, MB)
        source.call("RPUSH", "list", *(random.randbytes(100_000) for _ in range(30)))
        self.take(source)
        expected = self.digest(source)
        with Tripwire(target, 2 * MB, lambda: self.process.kill()) as wire:
            self.load(wire.port, status=-9)
        self.assertIn(plain(target.call("LLEN", "list")), range(1, 30))
        source.call("SET", "later", 1)
        later = self.tool("take", self.folder, "--port", source.port, "--quiet").strip()
        self.assertIn("unfinished restore of other data", self.load(target.port, "--backup", later, status=1))
        self.load(target.port)
        self.assertEqual(self.digest(target), expected)
        self.assertIn("is not empty", self.load(target.port, status=1))

    def test_a_value_that_is_lost_between_two_pieces_is_sent_again(self):
        large = [random.randbytes(100_000) for _ in range(20)]
        for name, commands in (
                ("list", [("RPUSH", "key", *large)]),
                ("stream", [("XADD", "key", "*", "a", value) for value in large]),
                ("hash", [("HSET", "key", *(word for pair in enumerate(large) for word in pair)),
                          ("HPEXPIREAT", "key", FAR_MS, "FIELDS", 1, 3), ("PEXPIREAT", "key", FAR_MS)])):
            self.folder = os.path.join(self.scratch, name)
            source, target = self.single(), self.single("--proto-max-bulk-len", "1mb")
            for words in commands:
                self.must(source, *words)
            self.take(source)
            with Tripwire(target, MB, lambda: target.call("DEL", "key"), hangs_up=False) as wire:
                self.assertIn("has lost a part of key", self.load(wire.port))
            self.assertEqual(self.digest(target), self.digest(source))

    def test_the_leader_dies_when_it_has_removed_the_claim(self):
        source = self.backed_up(MB)
        with Cluster(*OPTIONS, "--partitions", 4, "--durability", "sync") as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            with Tripwire(leader, float("inf"), lambda: (self.must(leader, "DEL", CLAIM), leader.kill()),
                          sign=f"\nDEL\r\n${len(CLAIM)}\r\n{CLAIM}".encode()) as wire:
                self.load(wire.port)
            self.assertTrue(wire.has_tripped)
            self.assertEqual(self.digest(cluster.others(leader)[0]), self.digest(source))

    def test_it_does_not_end_before_a_majority_has_the_keys(self):
        source = self.backed_up(MB)
        with Cluster(*OPTIONS, "--partitions", 4, "--durability", "async") as cluster:
            cluster.wait_ready()
            with LaggingFollowers(cluster.wait_leader()) as wire:
                self.assertIn("has not confirmed that a majority", self.load(wire.port))
            self.assertEqual(self.digest(cluster[0]), self.digest(source))

    def test_a_node_that_restarts_without_its_keys_gets_them_again(self):
        starter = self.enterContext(ThreadPoolExecutor(1))   # a server dies with the thread that has started it
        source, target = self.backed_up(2 * MB), self.single("--durability", "none")
        with Tripwire(target, 3 * MB // 2, lambda: (target.kill(), starter.submit(target.start).result())) as wire:
            self.load(wire.port)
        self.assertTrue(wire.has_tripped)
        self.assertEqual(self.digest(target), self.digest(source))

    def test_the_other_nodes_stand_in_for_a_dead_leader(self):
        source = self.backed_up(2 * MB)
        with Cluster(*OPTIONS, "--partitions", 4, "--durability", "async") as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            with Tripwire(leader, MB, leader.kill) as wire:
                self.load(wire.port)
            self.assertTrue(wire.has_tripped)
            self.assertEqual(self.digest(cluster.others(leader)[0]), self.digest(source))


class Room(Case):
    def test_a_target_that_is_too_small_stays_empty(self):
        source = self.single()
        source.call("SETRANGE", "large", 40 * MB, "x")
        with source.client() as client:
            client.pipeline([("SELECT", 3), ("SET", "a", 1)])
        self.take(source)
        self.assertEqual(shell(tool_line("restore", self.folder))[0], 2)   # the target has no default
        small = ("--maxmemory", "40mb", "--maxmemory-policy", "allkeys-lru")
        self.assertIn("see its --databases", self.load(self.single("--databases", 3).port, status=1))
        with Spread(*OPTIONS, *small, partitions=4, copies_count=3) as cluster:
            cluster.wait_settled()
            for target in self.single(*small), cluster[0]:
                self.assertIn("the data does not fit", self.load(target.port, status=1))
                self.assertEqual(info(target, "keyspace"), {})

        # The first start on a directory does not evict either.
        with self.restored(options=small) as node:
            self.assertEqual(node.wait_exit(30), 1)
            self.assertIn("maxmemory is too small", node.log())
            node.start("--maxmemory", "2gb")
            self.wait(node.is_ready)
            self.assertEqual(node.call("EXISTS", "large"), resp.number(1))
            node.end()
            node.start()
            self.wait(lambda: node.is_ready() and node.call("EXISTS", "large") == resp.number(0))

    def test_the_first_start_is_refused_only_if_a_key_may_be_evicted(self):
        source = self.single()
        source.call("SETRANGE", "large", 40 * MB, "x")
        self.take(source)
        small = ("--maxmemory", "40mb", "--maxmemory-policy", "volatile-lru")
        with self.restored(options=small) as node:
            self.assertEqual(node.call("EXISTS", "large"), resp.number(1))
        source.call("SET", "brief", 1, "PXAT", FAR_MS)
        self.take(source)
        with self.restored(options=small) as node:
            self.assertEqual(node.wait_exit(30), 1)
            self.assertRegex(node.log(), "maxmemory is too small.*from the data directory")
            node.start("--maxmemory", "2gb")
            self.wait(node.is_ready)

    def test_a_cluster_on_a_restored_directory_keeps_its_own_limit(self):
        with Cluster(*OPTIONS, "--partitions", 4) as source:
            source.wait_ready()
            self.must(source[0], "CONFIG", "SET", "maxmemory", "3gb", "maxmemory-policy", "allkeys-lru", "timeout", 7000)
            self.take(source[0])
        with Cluster(*OPTIONS, "--partitions", 4, "--maxmemory", "4gb", start=False) as target:
            self.restore_into(target[0])
            target.start()
            target.wait_ready()
            self.wait(lambda: plain(target[0].call("CONFIG", "GET", "timeout"))[1] == b"7000")
            fields = info(target[0], "memory")
            self.assertEqual((int(fields["maxmemory"]), fields["maxmemory_policy"]), (4096 * MB, "noeviction"))

    def test_it_stops_when_the_target_evicts_and_goes_on_with_more_room(self):
        self.check_eviction("volatile-lru", "victim")

    def test_it_goes_on_after_the_claim_was_evicted(self):
        self.check_eviction("allkeys-lru", CLAIM)

    def check_eviction(self, policy, awaited):
        source = self.backed_up(2 * MB, "PXAT", FAR_MS)
        target = self.single("--maxmemory-policy", policy)

        def squeeze():
            target.call("SET", "victim", 1, "PXAT", FAR_MS)
            target.call("CONFIG", "SET", "maxmemory", 1)
            self.wait(lambda: target.call("EXISTS", "victim", awaited) == resp.number(0))
            target.call("CONFIG", "SET", "maxmemory", 0)

        with Tripwire(target, MB, squeeze) as wire:
            self.assertIn("has evicted", self.load(wire.port, status=1))
        self.assertEqual(target.call("EXISTS", CLAIM), resp.number(1))
        self.load(target.port)
        self.assertEqual(self.digest(target), self.digest(source))

    def test_it_stops_before_the_target_would_evict(self):
        self.backed_up(24 * MB)
        target = self.single("--maxmemory-policy", "allkeys-lru", "--durability", "none")
        with Tripwire(target, 100_000, lambda: self.leave_room(target, 6 * MB)) as wire:
            self.assertIn("has no room for more keys", self.load(wire.port, "--slice", 100, status=1))
        self.assertEqual(info(target, "stats")["evicted_keys"], "0")


if __name__ == "__main__":
    run()
