#!/usr/bin/python3
"""SCRIPT and FUNCTION: which scripts and libraries the server knows, on all cores and after a crash.

    test/e2e/catalog.py --server build/release/gofish --cores 2
"""

import hashlib
import os
import random
import shutil
import struct
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))

from cluster_nodes import Cluster
from support import rdb_old, resp
from support.fixture import ServerCase, eventually, run, start_server
from support.resp import OK, array, bulk, number
from support.server import Server

PORTS = ("--cluster-enabled", "yes")
DESCRIBED = """#!lua name=described
redis.register_function{function_name = 'told', callback = function() end, description = %s,
    flags = {'no-cluster', 'allow-oom', 'no-writes', 'allow-stale', 'allow-cross-slot-keys'}}"""


def library(name, *functions, result=1):
    return f"#!lua name={name}\n" + "".join(
        f"redis.register_function('{function}', function() return {result} end)\n"
        for function in functions)


def sha(text):
    return hashlib.sha1(text.encode()).hexdigest()


def sealed(body):
    body += b"\x0a\x00"
    return body + struct.pack("<Q", rdb_old.crc64(body))


def dump(*texts):
    return sealed(b"".join(b"\xf5" + rdb_old.string(text.encode()) for text in texts))


def libraries(client):
    """FUNCTION LIST, in an order that does not depend on the server."""
    found = resp.plain(client.call("FUNCTION", "LIST", "WITHCODE"))
    return {entry[1]: (sorted(entry[5]), entry[7]) for entry in found}


def core_clients(test, server):
    """A connection to each core."""
    with server.client() as client:
        ports = {slots[2][1] for slots in resp.plain(client.call("CLUSTER", "SLOTS"))}
    return [test.enterContext(resp.Client(port, timeout=60)) for port in sorted(ports)]


class CatalogCase(ServerCase):
    def setUp(self):
        super().setUp()
        self.check(OK, "SCRIPT", "FLUSH")
        self.check(OK, "FUNCTION", "FLUSH")


class AsRedis(CatalogCase):
    def compare(self, requests):
        """The answers are the same, and so are the libraries after each; also in a transaction."""
        with Server(shutil.which("redis-server")) as redis, redis.client() as other:
            for words in requests:
                self.check(other.call(*words), *words)
                self.assertEqual(libraries(self.client), libraries(other), words)
            third = self.connect(3)
            other.call("HELLO", 3)
            queue = [("MULTI",), ("FUNCTION", "FLUSH"), ("MSET", *"a1b2c3d4"), *requests, ("EXEC",)]
            self.assertEqual(third.pipeline(queue), other.pipeline(queue))

    def test_script(self):
        exists = ("EXISTS", sha("return 1"), sha("return 1").upper(), sha(""), "x", "")
        self.compare([("SCRIPT", *words) for words in (
            exists, ("LOAD", "return 1"), ("LOAD", "return 1"), ("LOAD", ""), ("LOAD", "return +"),
            ("LOAD", "#!lua flags=x\n"), exists, ("FLUSH", "x"), ("FLUSH", "SYNC", "ASYNC"), exists,
            ("FLUSH", "async"), exists, ("FLUSH", "sync"))])

    def test_load_list_and_delete(self):
        self.compare([("FUNCTION", *words) for words in (
            ("LOAD", library("a", "f", "g")), ("LOAD", library("a", "h")), ("LOAD", library("a")),
            ("LOAD", library("b", "h", "F")), ("LOAD", library("A", "h")), ("LOAD", library("c")),
            ("LOAD", "REPLACE", library("a", "h")), ("LOAD", "replace", library("a", "f")),
            ("LOAD", "REPLACE", library("a") + "+"), ("LOAD", library("b", "g")), ("LOAD", ""),
            ("LOAD", "x", "y"), ("LOAD", "REPLACE"), ("LOAD", DESCRIBED % "'text'"),
            ("LIST", "LIBRARYNAME", "D*"), ("LIST", "withcode", "libraryname", "b"), ("LIST", "x"),
            ("LIST", "LIBRARYNAME"), ("LIST", "LIBRARYNAME", ""), ("LIST", "WITHCODE", "WITHCODE"),
            ("DELETE", "B"), ("DELETE", "b"), ("DELETE", "b"), ("FLUSH", "x"), ("FLUSH", "x", "y"),
            ("FLUSH", "ASYNC"), ("LIST",))])
        self.check(bulk(dump()), "FUNCTION", "DUMP")   # a newer Redis writes another version

    def test_restore(self):
        two = dump(library("a", "f"), library("b", "g"))
        self.compare([("FUNCTION", "RESTORE", *words) for words in (
            (two,), (dump(library("c", "h"), library("a", "i")), "APPEND"),
            (dump(library("a", "g"), library("b", "f")), "REPLACE"),
            (dump(library("a", "f")), "REPLACE"), (dump(library("c", "h"), "x"), "FLUSH"),
            (dump(library("c", "h"), library("c", "i")), "REPLACE"),
            (dump(library("c", "h"), library("d", "h")),), (dump(library("c", "f")), "FLUSH"),
            (two[:-1],), ("",), (sealed(b"\x00\x01a"),), (sealed(b"\xf5\x3fa"),), (two, "x"),
            (two, "x", "y"), (dump(),), (dump(), "flush"))])

    def test_dumps_go_both_ways(self):
        self.check(OK, "FUNCTION", "RESTORE", dump(library("a", *"fghijk"), DESCRIBED % "''"))
        expected = libraries(self.client)
        for binary in ("redis-server", "valkey-server"):
            with Server(shutil.which(binary)) as server, server.client() as other:
                for origin, target in ((self.client, other), (other, self.client)):
                    self.check(OK, "FUNCTION", "FLUSH", client=target)
                    payload = origin.call("FUNCTION", "DUMP").value
                    self.check(OK, "FUNCTION", "RESTORE", payload, client=target)
                    self.assertEqual(libraries(target), expected)

    def test_show_and_debug(self):
        self.check_error("NOSCRIPT", "SCRIPT", "SHOW", sha("return 1"))
        self.client.call("SCRIPT", "LOAD", "return 1")
        self.check(bulk("return 1"), "SCRIPT", "SHOW", sha("return 1"))
        self.check(OK, "SCRIPT", "DEBUG", "NO")
        self.check_error("ERR SCRIPT DEBUG is not supported", "SCRIPT", "DEBUG", "YES")


class Cores(CatalogCase):
    cores = 3
    options = PORTS

    def setUp(self):
        super().setUp()
        self.each = core_clients(self, self.server)

    def test_concurrent_changes_end_the_same_everywhere(self):
        chance = random.Random(1)
        scripts = [f"return {i}" for i in range(4)]

        def change():
            text = library(chance.choice("abc"), chance.choice("fghi"), result=chance.random())
            return chance.choice([
                ("FUNCTION", "LOAD", text), ("FUNCTION", "LOAD", "REPLACE", text),
                ("FUNCTION", "DELETE", chance.choice("abc")), ("FCALL", chance.choice("fghi"), 0),
                ("FUNCTION", "RESTORE", dump(text), "FLUSH"), ("SCRIPT", "FLUSH"),
                ("SCRIPT", "LOAD", chance.choice(scripts)), ("EVAL", chance.choice(scripts), 0)])

        for _ in range(40):
            for client in self.each:
                client.send_raw(b"".join(resp.encode(change()) for _ in range(4)))
            for client in self.each * 4:
                client.read()
            views = [(libraries(client), client.call("SCRIPT", "EXISTS", *map(sha, scripts)))
                     for client in self.each]
            self.assertEqual(views, views[:1] * self.cores)

    def test_every_core_runs_the_newest_library(self):
        for result, loader in enumerate(self.each):
            loader.call("FUNCTION", "LOAD", "REPLACE", library("a", "f", "g", result=result))
            for client in self.each:
                self.check(number(result), "FCALL", "G", 0, client=client)
        self.check(OK, "FUNCTION", "DELETE", "a")
        for client in self.each:
            self.check_error("ERR Function not found", "FCALL", "g", 0, client=client)

    def test_eviction_spares_loaded_scripts_and_those_in_use(self):
        used = [f"return 'used on {core}'" for core in range(self.cores)]
        loaded, idle = "return 'loaded'", "return 'idle'"
        self.client.pipeline([*(("EVAL", text, 0) for text in (*used, loaded, idle)),
                              ("SCRIPT", "LOAD", loaded), ("CONFIG", "RESETSTAT")])
        for first in (0, 300):
            for core, client in enumerate(self.each):
                self.check(bulk(f"used on {core}"), "EVALSHA", sha(used[core]), 0, client=client)
            self.client.pipeline([("EVAL", f"return {first + i}", 0) for i in range(300)])
        for client in self.each:
            found = client.call("SCRIPT", "EXISTS", *map(sha, (*used, loaded, idle)))
            self.assertEqual(resp.plain(found), [1, 1, 1, 1, 0])
        info = self.info()
        self.assertEqual((info["number_of_cached_scripts"], info["evicted_scripts"]), ("501", "104"))

    def test_more_scripts_than_the_interpreter_can_hold(self):
        texts = [f"return #'{i:050000}'" for i in range(60)]
        self.check(OK, "CONFIG", "SET", "lua-memory-limit", "1mb")
        self.each[0].pipeline([("SCRIPT", "LOAD", text) for text in texts])
        replies = self.each[0].pipeline([("EVALSHA", sha(text), 0) for text in texts * 2])
        self.check(OK, "CONFIG", "SET", "lua-memory-limit", 0)
        self.assertEqual(replies, [number(50000)] * 120)

    def test_cluster_clients_send_a_change_to_every_core(self):
        for client in self.each:
            self.check(bulk("a"), "FUNCTION", "LOAD", library("a", "f"), client=client)
            self.check_error("ERR Library 'a' already exists", "FUNCTION", "LOAD", library("a", "g"),
                             client=client)
        for client in self.each:
            self.check(OK, "FUNCTION", "DELETE", "a", client=client)
        self.assertEqual(libraries(self.client), {})

    def test_an_endless_library_fails_and_changes_nothing(self):
        self.each[0].send("FUNCTION", "LOAD", "REPLACE", library("a", "f") + "while true do end")
        self.check(bulk("a"), "FUNCTION", "LOAD", library("a", "g"))
        self.assertEqual(self.each[0].read(),
                         resp.error("ERR Error registering functions: ERR FUNCTION LOAD timeout"))
        self.assertEqual(libraries(self.client)[b"a"][1].decode(), library("a", "g"))

    def test_figures_follow_what_is_loaded(self):
        names = ("number_of_cached_scripts", "number_of_libraries", "number_of_functions",
                 "used_memory_scripts_eval", "used_memory_functions", "used_memory_scripts")
        self.assertEqual([self.info()[name] for name in names], ["0"] * 6)
        self.client.pipeline([("SCRIPT", "LOAD", f"return {i}" + " " * 100000) for i in range(3)])
        self.client.call("FUNCTION", "LOAD", library("a", "f", "g") + " " * 100000)
        figures = [int(self.info()[name]) for name in names]
        self.assertEqual(figures[:3], [3, 1, 2])
        self.assertEqual([size // 100000 for size in figures[3:]], [3, 1, 4])
        stats = resp.plain(self.connect(3).call("MEMORY", "STATS"))
        self.assertEqual([stats[b"lua.caches"], stats[b"functions.caches"]], figures[3:5])
        self.assertGreater(int(self.info()["used_memory_lua"]), 10000)

    def test_the_memory_of_lua_is_limited(self):
        greedy = "local s = 'x' for i = 1, %d do s = s .. s end"
        load = ("FUNCTION", "LOAD", library("a", "f") + greedy % 20)   # small: a load has 500 ms
        for option, size, words in (("lua-memory-limit", "1mb", load),
                                    ("maxmemory", "40mb", ("EVAL", greedy % 24, 0))):
            self.check(OK, "CONFIG", "SET", option, size)
            reply = self.client.call(*words)
            self.check(OK, "CONFIG", "SET", option, 0)
            self.assertIn(b"memory", reply.value)
            self.assertFalse(self.client.call(*words).is_error())


class Replies(CatalogCase):
    cores = 1

    def test_the_reply_of_a_call_is_bounded_while_it_is_written(self):
        self.check(OK, "CONFIG", "SET", "lua-memory-limit", "2mb")
        self.client.pipeline([("SET", "k", "x" * 500000), ("SADD", "s", "x" * 100),
                              ("HSET", "h", "f", "v"), ("ZADD", "z", 1, "m"),
                              ("RPUSH", "l", *range(1000)), ("XADD", "x", "1-1", "f", "x" * 2000000)])
        for words in (("MGET", *["k"] * 5000), ("SRANDMEMBER", "s", -70000000),
                      ("HRANDFIELD", "h", -70000000), ("ZRANDMEMBER", "z", -2 ** 61, "WITHSCORES"),
                      ("SORT", "l", *["GET", "none"] * 300), ("XRANGE", "x", "-", "+"),
                      ("COMMAND", "INFO", *["xinfo"] * 5000)):
            self.check_error("ERR not enough memory: the command has run", "EVAL",
                             "return redis.pcall(unpack(ARGV))", 0, *words)
        self.check(number(500000), "EVAL", "collectgarbage() redis.pcall('mget', 'k', 'k', 'k') "
                   "return #redis.call('get', 'k')", 0)
        self.check(number(1), "EVAL", "collectgarbage() return gcinfo() + 50 > collectgarbage('count')", 0)


class Locals(CatalogCase):
    cores = 1
    LIBRARY = """#!lua name=locals
        local last = 'fresh'
        redis.register_function('swap', function(keys)
            local before = last
            last = keys[1]
            return before
        end)
        redis.register_function('spin', function(keys)
            last = keys[1]
            redis.log(redis.LOG_WARNING, 'spinning')
            while last == keys[1] do end
        end)"""

    def test_a_paused_or_aborted_call_shares_them_with_no_other(self):
        self.check(bulk("locals"), "FUNCTION", "LOAD", self.LIBRARY)
        spinner = self.connect()
        spinner.send("FCALL", "spin", 1, "a")
        self.assertTrue(eventually(lambda: "spinning" in self.server.stderr(), 60))
        self.check(bulk("fresh"), "FCALL", "swap", 1, "b")
        self.check(bulk("b"), "FCALL", "swap", 1, "c")
        self.check(OK, "FUNCTION", "KILL")
        self.assertTrue(spinner.read().is_error())
        self.check(bulk("c"), "FCALL", "swap", 1, "d")


class Kept(unittest.TestCase):
    def start(self, *options):
        self.options = (*PORTS, *options)
        self.server = self.enterContext(start_server(*self.options))
        self.client = self.enterContext(self.server.client())

    def do(self, *requests):
        for reply in self.client.pipeline(requests):
            self.assertFalse(reply.is_error(), reply)

    def rewrite(self):
        self.do(("BGREWRITEAOF",))
        self.assertTrue(eventually(
            lambda: b"aof_rewrite_in_progress:0" in self.client.call("INFO").value, 30))

    def crash(self, *options):
        """After kill -9, every core has the libraries of before."""
        expected = libraries(self.client)
        self.server.kill()
        self.server.restart(*self.options, *options)
        self.client = self.enterContext(self.server.client())
        for client in core_clients(self, self.server):
            self.assertEqual(libraries(client), expected)
        return sorted(expected)

    def test_every_kind_of_change(self):
        self.start("--durability", "sync")
        self.do(("FUNCTION", "LOAD", library("gone", "f")), ("FUNCTION", "FLUSH"),
                ("FUNCTION", "RESTORE", dump(library("a", "f"), library("b", "g"), library("c", "h"))),
                ("FUNCTION", "RESTORE", dump(library("a", "g"), library("b", "f")), "REPLACE"),
                ("FUNCTION", "DELETE", "c"), ("SCRIPT", "LOAD", "return 1"),
                ("MULTI",), ("FUNCTION", "LOAD", DESCRIBED % "''"), ("FLUSHALL",), ("EXEC",))
        self.assertEqual(self.crash(), [b"a", b"b", b"described"])
        self.assertEqual(self.client.call("SCRIPT", "EXISTS", sha("return 1")), array(number(0)))
        self.do(("FUNCTION", "RESTORE", dump(DESCRIBED % "'text'"), "FLUSH"))
        self.assertEqual(self.crash(), [b"described"])

    def test_rewrites_other_cores_and_the_older_format(self):
        self.start("--durability", "async")
        self.do(("FUNCTION", "RESTORE", dump(library("a", "f"), library("b", "g"))))
        self.rewrite()
        self.do(("FUNCTION", "DELETE", "b"), ("WAITAOF", 1, 0, 0))
        self.crash("--cores", "1")
        self.crash("--log-compression", "no")
        self.rewrite()
        self.assertEqual(self.crash(), [b"a"])
        self.assertEqual(self.client.call("FCALL", "f", 0), number(1))

    def test_large_libraries_do_not_make_the_log_look_bloated(self):
        self.start("--durability", "sync", "--durability-segment-size", "1mb")
        self.do(*(("FUNCTION", "LOAD", library(name, name) + " " * 800000) for name in "abcdefgh"))
        self.assertEqual(len(self.crash()), 8)
        self.assertNotIn("rewrite begins", self.server.stderr())

    def test_a_transaction_keeps_its_libraries_with_its_writes(self):
        for durability in "sync", "async":
            self.start("--durability", durability, "--busy-reply-threshold", "0")
            self.do(("FUNCTION", "LOAD", library("old", "f")))
            transaction_start(self, self.server)
            self.do(("BGREWRITEAOF",), *[("INCR", "beside"), ("WAITAOF", 1, 0, 0)] * 10)
            self.server.kill()
            self.server.restart(*self.options)
            self.client = self.enterContext(self.server.client(60))
            self.assertEqual(outcome(self.client), ([b"old"], 0))

            writer, later = transaction_start(self, self.server), self.enterContext(self.server.client(60))
            later.send("FUNCTION", "DELETE", "brief")
            self.client.send("FCALL", "f", 0)
            self.enterContext(self.server.client()).pipeline([("BGREWRITEAOF",), ("SUBSCRIBE", "gate")])
            self.assertEqual([writer.read().value[3], later.read(), self.client.read()], [number(2), OK, number(3)])
            self.do(("WAITAOF", 1, 0, 0))
            self.crash()
            self.assertEqual(outcome(self.client), ([b"new"], 4))

    def test_so_does_a_failover(self):
        cluster = self.enterContext(Cluster("--partitions", 4, "--busy-reply-threshold", 0, cores=2, election_ms=1500))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        leader.call("FUNCTION", "LOAD", library("old", "f"))
        for ends, expected in (False, ([b"old"], 0)), (True, ([b"brief", b"new"], 4)):
            writer = transaction_start(self, leader)
            if ends:
                self.enterContext(leader.client()).call("SUBSCRIBE", "gate")
                self.assertFalse(writer.read().is_error())
            leader.kill()
            leader.start()
            cluster.wait_ready()
            leader = cluster.wait_leader()
            self.assertEqual(outcome(self.enterContext(leader.client(60))), expected)


def transaction_start(test, server):
    """It changes libraries and keys, and stops half-way until somebody subscribes to `gate`."""
    gate = "redis.log(3, ARGV[1]) while redis.call('pubsub', 'numsub', 'gate')[2] == 0 do end"
    client, mark = test.enterContext(server.client(60)), os.urandom(8).hex()
    client.pipeline([("MULTI",), ("FUNCTION", "DELETE", "old"), ("MSET", *"a1b2c3d4"),
                     ("FUNCTION", "RESTORE", dump(library("new", "f", result=2), library("brief", "g"))),
                     ("FCALL", "f", 0), ("EVAL", gate, 0, mark),
                     ("FUNCTION", "LOAD", "REPLACE", library("new", "f", result=3))])
    client.send("EXEC")
    test.assertTrue(eventually(lambda: mark in server.stderr(), 60))
    return client


def outcome(client):
    return sorted(libraries(client)), client.call("EXISTS", *"abcd").value


if __name__ == "__main__":
    run()
