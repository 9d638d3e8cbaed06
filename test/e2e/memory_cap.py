#!/usr/bin/python3
"""The system caps the server's memory or its open files: requests are refused whole, reading the
log waits, and the server lives."""

import contextlib
import os
import resource
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                   # noqa: E402
from support import resp                                            # noqa: E402
from support.fixture import binary, eventually, run                 # noqa: E402
from support.server import SANITIZED, Server                        # noqa: E402

MEGABYTE = 1 << 20
PIECE = b"x" * (MEGABYTE // 4)


def mapped_size(server):
    with open(f"/proc/{server.pid}/status", encoding="ascii") as status:
        return int(status.read().split("VmSize:")[1].split()[0]) * 1024


def limit(server, kind, soft):
    """Sets the soft limit, and returns the one before."""
    return resource.prlimit(server.pid, kind, (soft, resource.prlimit(server.pid, kind)[1]))[0]


class Limited(Server):
    """A server that is started through prlimit."""

    def __init__(self):
        self.limit = None
        super().__init__(binary(), cores=2, start=False)

    def _arguments(self, cores):
        return ["prlimit", self.limit, *super()._arguments(cores)]

    def start(self, option, *options, ready=True):
        self.limit = option
        self.restart("--durability", "async", *options, ready=ready)


@unittest.skipIf(SANITIZED, "a sanitizer needs its address space")
class Requests(unittest.TestCase):
    """Each case leaves memory for its value, but not for all copies of it."""

    def setUp(self):
        self.server = self.enterContext(Limited())
        self.server.start(f"--as={1024 * MEGABYTE}", "--client-output-buffer-limit", "pubsub 0 0 0")
        self.client = self.enterContext(self.server.client(60))
        for _ in range(3):   # the first ticks set the reserve aside; a stall counts only once
            self.client.call("BLPOP", "nothing", 0.15)
        self.idle_size = mapped_size(self.server)

    def leave(self, megabytes):
        """Lowers the cap to so much more than the empty server has mapped."""
        limit(self.server, resource.RLIMIT_AS, self.idle_size + megabytes * MEGABYTE)

    def check_refused(self, *requests):
        keys = self.client.call("DBSIZE")
        with self.server.client(60) as greedy, contextlib.suppress(OSError, resp.Closed):
            self.assertRegex(str(greedy.pipeline(requests)[-1].value)[:200], "OOM |EXECABORT")
        self.assertEqual(self.client.call("DBSIZE"), keys)

    def check_serves(self):
        def takes_a_value():
            """Until memory has been freed, a large request may still close its client."""
            with self.server.client(60) as client, contextlib.suppress(OSError, resp.Closed):
                return client.call("SET", "k", PIECE) == resp.OK
            return False

        self.assertTrue(eventually(takes_a_value, 30))
        self.assertEqual(self.client.call("STRLEN", "k"), resp.number(len(PIECE)))

    def test_large_requests_are_refused_whole(self):
        value = PIECE * 320
        pairs = [word for i in range(320) for word in (f"key:{i}", PIECE)]
        self.leave(220)
        for requests in ([("SET", "a", value)], [("SET", "b", value)], [("MSET", *pairs)],
                         [("HSET", "a", *pairs)], [("PUBLISH", "a", value)],
                         [("EVAL", "return redis.call('MSET', unpack(ARGV))", 0, *pairs)],
                         [("MULTI",), ("SET", "a", 1), ("SET", "b", value), ("EXEC",)],
                         [("MULTI",), *[("SET", "a", PIECE[:8000])] * 16000, ("EXEC",)]):
            with self.subTest(requests[0][0]):
                self.check_refused(*requests)
        self.check_serves()

    def test_whole_values_are_not_copied_without_memory(self):
        self.client.call("SETRANGE", "string", 100 * MEGABYTE, "x")
        self.client.pipeline([("SADD", "set", b"%d" % i + PIECE) for i in range(320)])
        self.client.call("WAITAOF", 1, 0, 0)
        self.leave(180 + 130)
        for request in (("DUMP", "string"), ("DUMP", "set"), ("RENAME", "string", "a"),
                        ("COPY", "string", "a"), ("BITOP", "NOT", "a", "string"),
                        ("SUNIONSTORE", "a", "set"), ("ZUNIONSTORE", "a", 1, "set"),
                        ("SORT", "set", "BY", "nosort", "STORE", "a"),
                        ("SETRANGE", "a", 500 * MEGABYTE, "x")):
            with self.subTest(request[0]):
                self.check_refused(request)
        self.assertEqual(self.client.call("STRLEN", "string"), resp.number(100 * MEGABYTE + 1))
        self.check_serves()

    def test_a_script_cannot_log_without_end(self):
        self.client.call("SET", "a", 1)
        self.leave(150)
        self.check_refused(("EVAL", "local text = string.rep('x', 10000) "
                            "for i = 1, 100000 do redis.call('SET', KEYS[1], text) end", 1, "a"))
        self.check_serves()

    def test_listeners_are_closed(self):
        listeners = [self.enterContext(self.server.client()) for _ in range(20)]
        for listener in listeners[:10]:
            listener.call("SUBSCRIBE", "news")
        for listener in listeners[10:]:
            listener.call("MONITOR")
        self.leave(200)
        self.assertEqual(self.client.call("PUBLISH", "news", b"\1" * 16 * MEGABYTE), resp.number(10))
        for listener in listeners:
            listener.close()
        self.check_serves()

    def test_a_full_server_refuses_writes_until_there_is_room(self):
        """The cores stop one by one, so a write may still be taken between refused ones."""
        self.leave(64)
        replies = [self.client.call("SET", i, PIECE[:20000]) for i in range(15000)]
        taken = replies.count(resp.OK)
        self.assertEqual({reply.value[:4] for reply in replies}, {b"OK", b"OOM "})
        self.assertLess(taken, len(replies) // 2)
        self.assertEqual(self.client.call("DBSIZE"), resp.number(taken))
        self.client.call("FLUSHALL", "SYNC")
        self.check_serves()

    def test_a_steady_writer_does_not_use_the_reserve_up(self):
        """One thread does the writes of both cores, and the other has memory to spare."""
        self.leave(64)
        replies = []
        for turn in range(100):
            replies += [self.client.call("SET", f"{turn}:{i}", PIECE[:20000]) for i in range(150)]
            self.client.call("BLPOP", "nothing", 0.1)   # a tick
        self.assertEqual({reply.value[:4] for reply in replies}, {b"OK", b"OOM "})
        self.assertEqual(self.client.call("DBSIZE"), resp.number(replies.count(resp.OK)))


@unittest.skipIf(SANITIZED, "a sanitizer needs its address space")
class ColdValues(unittest.TestCase):
    def test_none_is_lost_for_lack_of_memory(self):
        server = self.enterContext(Limited())
        server.start(f"--as={1024 * MEGABYTE}", "--durability", "none", "--maxmemory", "32mb", "--cold-size", "512mb",
                     "--cold-dir", self.enterContext(tempfile.TemporaryDirectory()))
        client = self.enterContext(server.client(60))
        sizes = [200] * 5000 + [400000] * 500
        for key, size in enumerate(sizes):
            client.call("SETRANGE", key, size - 1, "x")
        client.call("CONFIG", "SET", "maxmemory", 0)   # so all that is read would stay
        client.call("BLPOP", "nothing", 0.3)
        limit(server, resource.RLIMIT_AS, mapped_size(server))
        for key in reversed(range(len(sizes))):
            self.assertEqual(client.call("STRLEN", key), resp.number(sizes[key]))
        self.assertIn("OOM", str(client.call("BITOP", "OR", "all", *range(len(sizes)))))
        self.assertEqual(client.call("DBSIZE"), resp.number(len(sizes)))


@unittest.skipIf(SANITIZED, "a sanitizer needs its address space")
class Start(unittest.TestCase):
    def test_it_says_what_it_lacks_and_harms_nothing(self):
        with Limited() as server:
            server.start("--as=unlimited")
            with server.client(60) as client:
                client.call("SET", "big", PIECE * 600)
            server.end()
            for option in ["--nofile=14", *[f"--as={size * MEGABYTE}" for size in (80, 130)]]:
                with self.subTest(option):
                    start = len(server.stderr())
                    server.start(option, ready=False)
                    self.assertEqual(server.process.wait(60), 1)
                    said = server.stderr()[start:]
                    self.assertRegex(said, "too many open files|no memory|out of memory")
                    self.assertNotRegex(said, "(?i)empty|remove|delete|maxmemory'")
            server.start("--as=unlimited")
            with server.client(60) as client:
                self.assertEqual(client.call("STRLEN", "big"), resp.number(150 * MEGABYTE))

    def test_a_salvage_gives_no_value_up_for_lack_of_memory(self):
        """A rewrite stores a value whole or in pieces."""
        for size, count in (0, 300), (65536, 1):
            with self.subTest(size), Limited() as server:
                server.start("--as=unlimited", "--log-piece-size", size)
                with server.client(60) as client:
                    client.pipeline([("SETRANGE", key, 300 * MEGABYTE // count, "x") for key in range(count)])
                    client.call("BGREWRITEAOF")
                    self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in client.call("INFO").value, 60))
                server.end()
                for options in ("--salvage", "salvaged"), ():
                    start = len(server.stderr())
                    server.start(f"--as={290 * MEGABYTE}", *options, ready=False)
                    eventually(lambda: server.process.poll() is not None or "passes over" in server.stderr(), 60)
                    self.assertNotRegex(server.stderr()[start:], "passes over|--salvage FOLDER|not known here")
                    self.assertRegex(server.stderr()[start:], "no memory|out of memory")
                    self.assertEqual(server.process.wait(60), 1)
                server.start("--as=unlimited")
                with server.client(60) as client:
                    self.assertEqual(client.call("DBSIZE"), resp.number(count))


class Files(unittest.TestCase):
    def test_the_log_waits_for_a_file(self):
        """The limit may be lowered from outside, or the whole system may run out of files."""
        with Server(binary(), "--durability", "async", "--log-compression", "no",
                    cores=1) as server, server.client(60) as client:
            client.call("PING")   # so it has been accepted
            before = limit(server, resource.RLIMIT_NOFILE, 0)
            taken = 0
            while (reply := client.call("SET", taken, PIECE)) == resp.OK:
                taken += 1
            self.assertRegex(reply.value, b"^MISCONF ")
            self.assertIn("the log cannot grow (too many open files)", server.stderr())
            self.assertNotIn("delete", server.stderr())
            limit(server, resource.RLIMIT_NOFILE, before)
            self.assertTrue(eventually(lambda: client.call("SET", taken, PIECE) == resp.OK, 30))
            server.end()
            server.restart("--durability", "async")
            with server.client(60) as later:
                self.assertEqual(later.call("DBSIZE"), resp.number(taken + 1))

    def test_a_leader_waits_for_files_to_read_its_log(self):
        with Cluster("--partitions", 2, "--maxmemory", "64mb", election_ms=5000) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            follower = cluster.others(leader)[0]
            with leader.client(60) as client:
                follower.pause()
                client.pipeline([("SET", "k", PIECE)] * 40)
                before = limit(leader, resource.RLIMIT_NOFILE, 0)
                follower.resume()
                leader.wait_log("the log cannot be read now (too many open files)")
                limit(leader, resource.RLIMIT_NOFILE, before)
                client.call("SET", "last", 1)
                self.assertEqual(client.call("WAIT", 2, 30000), resp.number(2))


if __name__ == "__main__":
    run()
