#!/usr/bin/python3
"""What was acknowledged is there after a restart: after SIGTERM all of it, after kill -9 as much as
the level promises. A directory that cannot be used is refused in one line.

Crashes under load are in crash.py; what random commands of every kind leave behind is compared in
differential/restart.py.
"""

import glob
import os
import pathlib
import random
import re
import select
import shutil
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import durable, resp                                                      # noqa: E402
from support.fixture import affordable, binary, eventually, lacks, run, shell, start_server   # noqa: E402
from support.server import free_port                                                   # noqa: E402


class Restart(durable.KeptCase):
    """One connection, and nothing going on."""

    def test_after_sigterm(self):
        with self.server.client() as client:
            client.pipeline([("RPUSH", f"list:{i % 50}", i) for i in range(1000)])
        self.server.end()
        self.restart()
        with self.server.client() as client:
            for i in range(50):
                self.assertEqual(client.call("LRANGE", f"list:{i}", 0, -1),
                                 resp.array(*map(resp.bulk, range(i, 1000, 50))))

    def test_after_kill(self):
        """Three times, each on top of what was there."""
        for turn in range(1, 4):
            with self.server.client() as client:
                replies = client.pipeline([("INCR", f"n{i}") for i in range(1000)])
                self.assertEqual(set(replies), {resp.number(turn)})
            time.sleep(self.lost_s)
            self.server.kill()
            self.restart()

    def test_large_words_among_other_writes(self):
        """The log takes them by another way than small ones. Their keys change at once."""
        chance = random.Random(1)
        commands = []
        for i, size in enumerate((4095, 4096, 20000, 100000, 1 << 20, 3 << 20, 5 << 20) * 2):
            key, value = f"key:{i}", chance.randbytes(size)
            commands += [("SET", key, "small"), ("SET", key, value, "EX", 10000),
                         ("SETRANGE", key, 7, "changed"), ("APPEND", key, value[:5000]),
                         ("SET", f"{{{key}}}gone", value), ("DEL", f"{{{key}}}gone"),
                         ("HSET", f"hash:{i}", "a", value[:6000], "b", value, "c", 1),
                         ("MULTI",), ("SET", f"a:{i}", value), ("SET", f"b:{i}", value), ("EXEC",),
                         ("EVAL", "return redis.call('APPEND', KEYS[1], ARGV[1])", 1, key,
                          value[:9000])]
        with self.server.client(timeout=60) as client:
            for turn, command in enumerate(commands):
                if turn == len(commands) // 2:
                    client.call("BGREWRITEAOF")
                self.assertFalse(client.call(*command).is_error())
            digest = client.call("DEBUG", "DIGEST")
        self.server.end()
        self.restart()
        with self.server.client(timeout=60) as client:
            self.assertEqual(client.call("DEBUG", "DIGEST"), digest)

    def test_stopped_while_it_starts(self):
        """It does not read its log to the end then; the next start does."""
        count = affordable(100)
        with self.server.client(timeout=60) as client:
            client.pipeline([("SET", f"large:{i}", b"v" * 1000000) for i in range(count)])
        self.server.end()
        for delay_s in (0, 0.02, 0.1):
            self.server.restart(*durable.options(binary(), self.level), ready=False)
            self.assertTrue(eventually(self.is_listening, 20))
            time.sleep(delay_s)
            self.server.end()
        self.restart()
        with self.server.client() as client:
            self.assertEqual(client.call("DBSIZE"), resp.number(count))
            self.assertEqual(client.call("STRLEN", f"large:{count - 1}"), resp.number(1000000))

    def test_stopped_while_it_writes_its_log_anew(self):
        """It leaves off where it is; what was there before is still there."""
        count = affordable(100)
        with self.server.client(timeout=60) as client:
            client.pipeline([("SET", f"large:{i}", b"v" * 1000000) for i in range(count)])
        for _ in range(5):
            with self.server.client() as client:
                self.assertFalse(client.call("BGSAVE").is_error())
            self.server.end()
            self.restart()
            with self.server.client() as client:
                self.assertEqual(client.call("DBSIZE"), resp.number(count))

    def is_listening(self):
        try:
            self.server.client().close()
        except OSError:
            return False
        return True

    def test_waitaof(self):
        """Who asks for it has it on the disk at any level."""
        for turn in range(1, 4):
            with self.server.client() as client:
                if lacks(client, "WAITAOF"):
                    self.skipTest("WAITAOF came with 7.2")
                client.pipeline([("INCR", f"n{i}") for i in range(100)])
                reply = client.call("WAITAOF", 1, 0, 0)
                self.assertEqual(reply, resp.array(resp.number(1), resp.number(0)))
            self.server.kill()
            self.restart()
            with self.server.client() as client:
                self.assertEqual(client.call("MGET", *(f"n{i}" for i in range(100))),
                                 resp.array(*[resp.bulk(turn)] * 100))

    def test_settings_of_their_time(self):
        """A hash that was large when it was written is large again, whatever is set now."""
        if self.server.flavour != "gofish":
            self.skipTest("others read their log under the settings of the start")
        with self.server.client() as client:
            client.call("HSET", "before", "a", 1, "b", 2, "c", 3)
            client.call("CONFIG", "SET", "hash-max-listpack-entries", 2)
            client.call("HSET", "{before}after", "a", 1, "b", 2, "c", 3)
            client.call("WAITAOF", 1, 0, 0)
        self.server.kill()
        self.restart()
        with self.server.client() as client:
            self.assertEqual(client.call("OBJECT", "ENCODING", "before"), resp.bulk("listpack"))
            self.assertEqual(client.call("OBJECT", "ENCODING", "{before}after"),
                             resp.bulk("hashtable"))

    def test_form_of_a_set(self):
        """SPOP chooses by the form, which may change though no member came."""
        if self.server.flavour != "gofish":
            self.skipTest("others write down which member went")
        with self.server.client() as client:
            client.call("SADD", "s", *range(100))
            client.call("SADD", "s", *([1] * 600))
            before = client.call("OBJECT", "ENCODING", "s")
            client.call("SPOP", "s", 50)
            left = sorted(client.call("SMEMBERS", "s").value, key=str)
            client.call("WAITAOF", 1, 0, 0)
        self.server.kill()
        self.restart()
        with self.server.client() as client:
            self.assertEqual(client.call("OBJECT", "ENCODING", "s"), before)
            self.assertEqual(sorted(client.call("SMEMBERS", "s").value, key=str), left)

    def test_time_goes_on_while_it_is_away(self):
        with self.server.client() as client:
            client.pipeline([("SET", "short", "v", "PX", 1), ("SET", "long", "v", "EX", 1000),
                             ("SET", "away", "v", "PX", 2500), ("SET", "kept", "v", "PX", 2500),
                             ("PERSIST", "kept")])
            deadline = client.call("PEXPIRETIME", "long")
            gone = time.monotonic() + 2.5
        self.server.end()
        time.sleep(max(0, gone - time.monotonic()))
        self.restart()
        with self.server.client() as client:
            self.assertEqual(client.call("EXISTS", "short", "away"), resp.number(0))
            self.assertEqual(client.call("PEXPIRETIME", "long"), deadline)
            self.assertEqual(client.call("TTL", "kept"), resp.number(-1))


class RestartAsync(Restart, unittest.TestCase):
    level = "async"


class RestartSync(Restart, unittest.TestCase):
    level = "sync"


class InSlices(unittest.TestCase):
    """A command that has changed one key, and pauses before it changes the next."""

    ENTRIES = 3000

    def test_others_change_keys_meanwhile(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's slices")
        options = [*durable.options(binary(), "sync"), "--command-slice-elements", 1]
        reading = ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "x1", "x2", ">", ">")
        with start_server(*options) as server:
            with server.client(60) as reader, server.client() as other:
                for key in ("x1", "x2"):
                    other.pipeline([("XADD", key, "*", "f", i) for i in range(self.ENTRIES)])
                    other.call("XGROUP", "CREATE", key, "g", "0")
                other.call("RPUSH", "{t}1", "a")
                reader.send(*reading)
                while not select.select([reader.sock], [], [], 0)[0]:
                    other.call("RPOPLPUSH", "{t}1", "{t}1")
                self.assertFalse(reader.read().is_error())
            server.kill()
            server.restart(*options)
            with server.client() as client:
                for key in ("x1", "x2"):
                    self.assertEqual(client.call("XPENDING", key, "g").value[0],
                                     resp.number(self.ENTRIES))


class WhileItIsWrittenAnew(unittest.TestCase):
    """Half of a partition's keys are in the log again, half are not: commands look at both."""

    KEYS, HOT = 15000, 10

    def setUp(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's log")

    def commands(self, chooser, turn):
        first = turn * self.HOT % self.KEYS     # nothing heals later what went wrong with a key
        one, near = (f"{{a}}{first + chooser.randrange(self.HOT)}" for _ in range(2))
        other = f"{{b}}{first + chooser.randrange(self.HOT)}"
        return chooser.choice([
            [("MOVE", one, 1)],
            [("SELECT", 1), ("MOVE", one, 0), ("SELECT", 0)],
            [("RENAME", one, near)],
            [("COPY", one, near, "DB", 1, "REPLACE")],
            [("MULTI",), ("MOVE", one, 1), ("RENAMENX", one, near), ("SET", other, turn),
             ("COPY", near, one), ("EXEC",)],
            [("SET", one, turn), ("APPEND", other, turn)],
            [("MULTI",), ("SWAPDB", 0, 1), ("SET", one, turn), ("EXEC",)],
        ][:7 if turn == 3 else 6])

    def test_keys_change_places(self):
        chooser = random.Random(4)
        options = [*durable.options(binary(), "async"), "--command-slice-elements", 1,
                   "--durability-segment-size", "256kb"]
        with start_server(*options) as server:
            with server.client() as client:
                client.pipeline([("SET", "{%s}%d" % (tag, i), i)
                                 for tag in "ab" for i in range(self.KEYS)])
                turn = 0
                while turn <= 3:    # again, if it was over before we had done anything
                    client.call("BGREWRITEAOF")
                    while b"aof_rewrite_in_progress:1" in client.call("INFO", "persistence").value:
                        client.pipeline([command for _ in range(20)
                                         for command in self.commands(chooser, turn)])
                        turn += 1
                digest = client.call("DEBUG", "DIGEST")
                client.call("WAITAOF", 1, 0, 0)
            server.kill()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(client.call("DEBUG", "DIGEST"), digest)


class Figures(unittest.TestCase):
    """INFO persistence, as monitoring reads it."""

    def setUp(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's log")
        self.server = start_server(*durable.options(binary(), "async"))
        self.addCleanup(self.server.discard)
        self.client = self.server.client()
        self.addCleanup(self.client.close)

    def check(self, **expected):
        told = self.client.call("INFO", "persistence").value.decode()
        figures = dict(re.findall(r"(\w+):(-?\d+)\r", told))
        self.assertEqual({name: int(figures[name]) for name in expected}, expected)

    def test_redis_words_for_durability(self):
        """Who reads or says them hears no contradiction, at the start and later."""
        for level, fsync in (("async", "everysec"), ("sync", "always")):
            with start_server("--appendonly", "yes", "--appendfsync", fsync,
                              "--durability", level) as server, server.client() as client:
                for name, value in (("appendonly", "yes"), ("appendfsync", fsync)):
                    self.assertEqual(client.call("CONFIG", "GET", name),
                                     resp.array(resp.bulk(name), resp.bulk(value)))
                    self.assertEqual(client.call("CONFIG", "SET", name, value), resp.OK)
                    self.assertTrue(client.call("CONFIG", "SET", name, "no").is_error())

    def test_the_log_is_not_denied(self):
        self.assertIn(b"only read when the server starts", self.client.call("DEBUG", "RELOAD").value)

    def test_changes_since_the_last_save(self):
        self.client.pipeline([("SET", f"k{i}", i) for i in range(50)] + [("GET", "k1")] * 9)
        self.assertTrue(self.client.call("LPUSH", "k1", "v").is_error())
        self.check(rdb_changes_since_last_save=50)
        self.client.call("CONFIG", "RESETSTAT")
        self.client.call("SET", "k", "v")
        self.check(rdb_changes_since_last_save=51)
        self.client.call("SAVE")
        self.check(rdb_changes_since_last_save=0)
        self.client.call("SET", "k", "v")
        self.server.end()
        self.server.restart(*durable.options(binary(), "async"))
        self.client = self.server.client()
        self.addCleanup(self.client.close)
        self.check(rdb_changes_since_last_save=0, replayed_commands=52)

    def test_rewrites(self):
        self.check(aof_delayed_fsync=0)     # later it depends on the speed of the disk
        self.client.call("CONFIG", "SET", "command-slice-elements", 1)
        self.client.pipeline([("SET", f"k{i}", i) for i in range(5000)])
        self.client.call("SAVE")
        self.check(aof_buffer_length=0, rdb_last_cow_size=0)
        self.check(aof_rewrites=0, rdb_last_bgsave_time_sec=-1, rdb_current_bgsave_time_sec=-1,
                   aof_last_rewrite_time_sec=-1, aof_current_rewrite_time_sec=-1)
        for count in (1, 2):
            self.client.call("BGREWRITEAOF")
            self.check(aof_rewrite_in_progress=1, rdb_current_bgsave_time_sec=0,
                       aof_current_rewrite_time_sec=0)
            self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in
                                       self.client.call("INFO", "persistence").value, 30))
            self.check(aof_rewrites=count, rdb_changes_since_last_save=0,
                       aof_current_rewrite_time_sec=-1)
        told = self.client.call("INFO", "persistence").value
        self.assertRegex(told, rb"rdb_last_bgsave_time_sec:\d")
        self.assertRegex(told, rb"aof_last_rewrite_time_sec:\d")
        self.assertRegex(told, rb"aof_base_size:[1-9]")


class SmallChanges(unittest.TestCase):
    """A command with several keys, on several partitions, that changes a little of a large value
    writes a little."""

    ELEMENTS, TIMES = affordable(20000), 40   # 1 MB a value: as values, it would all be 1 GB

    def setUp(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's log")
        self.chooser = random.Random(1)
        self.moved = self.texts()[:self.TIMES]

    def texts(self):
        return ["%050x" % self.chooser.getrandbits(200) for _ in range(self.ELEMENTS)]

    def fill(self, client):
        for number in (1, 2):
            client.call("RPUSH", f"l{number}", *self.texts())
            client.call("SADD", f"s{number}", *self.texts())
            client.call("ZADD", f"z{number}", *(word for pair in enumerate(self.texts())
                                                for word in pair))
            client.pipeline([("XADD", f"x{number}", "*", "f", text) for text in self.texts()])
            client.call("XGROUP", "CREATE", f"x{number}", "g", "0")
        client.call("SADD", "s1", *self.moved)

    def changes(self):
        for moved in self.moved:
            yield from [
                ("BLPOP", "l0", "l1", 0), ("BRPOP", "l0", "l1", 0),
                ("LMPOP", 2, "l0", "l1", "LEFT", "COUNT", 3),
                ("BLMPOP", 0, 2, "l0", "l1", "RIGHT", "COUNT", 2),
                ("LMOVE", "l1", "l2", "LEFT", "RIGHT"), ("RPOPLPUSH", "l1", "l2"),
                ("BLMOVE", "l2", "l1", "RIGHT", "LEFT", 0), ("BRPOPLPUSH", "l2", "l1", 0),
                ("SMOVE", "s1", "s2", moved),
                ("ZMPOP", 2, "z0", "z1", "MIN", "COUNT", 2), ("BZMPOP", 0, 2, "z0", "z1", "MAX"),
                ("BZPOPMIN", "z0", "z1", 0), ("BZPOPMAX", "z0", "z1", 0),
                ("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", "x1", "x2", ">", ">"),
                ("XREADGROUP", "GROUP", "g", "d", "NOACK", "COUNT", 1, "STREAMS", "x1", "x2", ">",
                 ">"),
                ("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", "x1", "x1", "0", "0")]

    def log_figure(self, client, name):
        client.call("SAVE")
        told = client.call("INFO", "persistence").value.decode()
        return int(re.search(rf"{name}:(\d+)", told)[1])

    def test_write_little(self):
        options = durable.options(binary(), "async")
        with start_server(*options) as server:
            with server.client() as client:
                self.fill(client)
                before = self.log_figure(client, "aof_current_size")
                for reply in client.pipeline(list(self.changes())):
                    self.assertFalse(reply.is_error() or reply.value is None, reply)
                # Files grow by segments of 64 MiB, on each core, until they are too large.
                self.assertLessEqual(self.log_figure(client, "aof_current_size") - before,
                                     server.cores * (64 << 20))
                self.assertEqual(self.log_figure(client, "aof_rewrites"), 0)
                digest = client.call("DEBUG", "DIGEST")
            server.kill()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(client.call("DEBUG", "DIGEST"), digest)


class Floats(unittest.TestCase):
    """Another processor would compute other last bits, so the log holds no such computation."""

    WRITES = [
        ("INCRBYFLOAT", "{a}n", "0.1"), ("INCRBYFLOAT", "{a}whole", "1"),
        ("HINCRBYFLOAT", "{a}h", "f", "0.1"), ("HINCRBYFLOAT", "{a}h", "new", "1e-3"),
        ("GEOSEARCHSTORE", "{a}1", "{a}g", "FROMLONLAT", 13, 52, "BYRADIUS", 900, "km", "STOREDIST"),
        ("GEORADIUS", "{a}g", 13, 52, 900, "km", "STORE", "{a}2"),
        ("GEORADIUSBYMEMBER", "{a}g", "x", 900, "km", "STOREDIST", "{a}3"),
        ("BLMOVE", "{a}l", "{a}l", "LEFT", "RIGHT", "1e-4000")]

    def state(self, server):
        with server.client() as client:
            return client.pipeline([
                ("DEBUG", "DIGEST"), ("PEXPIRETIME", "{a}n"), ("PEXPIRETIME", "{a}h"),
                ("HPEXPIRETIME", "{a}h", "FIELDS", 2, "f", "new"), ("PEXPIRETIME", "{a}l"),
                ("OBJECT", "ENCODING", "{a}whole")])

    def test_are_logged_by_their_results(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's log")
        options = durable.options(binary(), "sync")
        with start_server(*options) as server:
            with server.client() as client:
                replies = client.pipeline([
                    ("SET", "{a}n", 1, "EX", 9999), ("HSETEX", "{a}h", "EX", 8888, "FIELDS", 1, "f", 1),
                    ("GEOADD", "{a}g", 13.4, 52.5, "x", 11.6, 48.1, "y"), ("RPUSH", "{a}l", "e"),
                    ("EXPIRE", "{a}h", 9999), ("EXPIRE", "{a}l", 9999),
                    *self.WRITES, ("MULTI",), *self.WRITES, ("INCR", "far"), ("EXEC",),
                    *[("EVAL", "return redis.call(unpack(ARGV))", 0, *words) for words in self.WRITES]])
                self.assertEqual([reply for reply in replies if reply.is_error()], [])
            state = self.state(server)
            server.kill()
            logged = b""
            for path in pathlib.Path(server.directory).rglob("*.log"):
                with path.open("rb") as file:
                    logged += file.read(1 << 20)
            self.assertIn(b"GEOADD", logged)
            self.assertEqual([name for name, *_ in self.WRITES if name.encode() in logged], [])
            server.restart(*options)
            self.assertEqual(self.state(server), state)


class WrongUse(unittest.TestCase):
    """One line says what is wrong with the directory and what to do; the data stays as it is."""

    def setUp(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's directory")

    def start(self, *options, cores=1):
        server = start_server(*options, *durable.options(binary(), "async"), cores=cores)
        with server.client() as client:
            client.call("SET", "k", "v")
        return server

    def check(self, server):
        with server.client() as client:
            self.assertEqual(client.call("GET", "k"), resp.bulk("v"))

    def refused(self, pattern, directory, *options):
        exit_status, output, errors = shell(
            [binary(), "--port", free_port(), "--bind", "127.0.0.1", "--cores", 1,
             "--durability", "async", "--dir", directory, *options], timeout=10)
        self.assertIn(exit_status, (1, 2), errors)
        self.assertEqual(output, "")
        self.assertRegex(errors, f"^gofish: [^\n]*{directory}[^\n]*{pattern}[^\n]*\n$")

    def test_a_directory_that_is_in_use(self):
        with self.start() as server:
            self.refused("another gofish .*--dir", server.directory)
            self.check(server)

    def test_a_directory_that_is_a_file(self):
        with tempfile.NamedTemporaryFile() as file:
            self.refused("--dir", file.name)

    def test_the_port_of_a_core_that_is_in_use(self):
        """It shows when the cores have begun to read their logs."""
        with self.start() as server, tempfile.TemporaryDirectory() as directory:
            exit_status, output, errors = shell(
                [binary(), "--port", free_port(), "--bind", "127.0.0.1", "--cores", 2,
                 "--cluster-enabled", "yes", "--core-port-base", server.port - 1,
                 "--durability", "async", "--dir", directory],
                timeout=10)
            self.assertIn(exit_status, (1, 2), errors)
            self.assertEqual(output, "")
            self.assertRegex(errors, f"^[^\n]*{server.port}[^\n]*\n$")
            self.check(server)

    def test_other_cores(self):
        """The data moves, whenever that is interrupted; and only one copy is left."""
        with self.start() as server:
            with server.client() as client:
                client.pipeline([("SET", f"k{i}", "v" * 100) for i in range(affordable(50000))])
                client.call("WAITAOF", 1, 0, 0)
                before = client.call("DEBUG", "DIGEST")
            for cores in (2, 3, 1, 2):
                for delay in (0.0, 0.1, 0.3):
                    server.kill()
                    server.cores = cores
                    server.restart(*durable.options(binary(), "async"), ready=False)
                    time.sleep(delay)
                server.wait_ready()
                with server.client() as client:
                    self.assertTrue(eventually(
                        lambda c=client: not c.call("GET", "k1").is_error(), 60))
                    self.assertEqual(client.call("DEBUG", "DIGEST"), before)
                logs = glob.glob(os.path.join(server.directory, "**", "core-*"), recursive=True)
                self.assertEqual(len(logs), cores, logs)

    def forget_logs(self, server):
        """As a first start leaves it that ended before all cores had their logs."""
        path = pathlib.Path(server.directory, "gofish")
        text = path.read_text()
        self.assertIn("\nlogs complete\n", text)
        path.write_text(text.replace("logs complete\n", ""))

    def test_a_lost_log(self):
        """Its files, its folder, or all logs."""
        for move in (False, True):
            with self.start(cores=1 if move else 2) as server:
                server.end()
                server.cores = 2
                server.restart(*durable.options(binary(), "async"))
                self.check(server)
                server.end()
                logs = os.path.join(server.directory, "logs-2" if move else "logs-1")
                for path in glob.glob(logs + "/core-1/*"):
                    os.remove(path)
                self.refused("/core-1 is missing; put it back", server.directory)
                os.rmdir(logs + "/core-1")
                self.refused("/core-1 is missing; put it back", server.directory)
                self.assertEqual(os.listdir(logs), ["core-0"])
                shutil.rmtree(logs)
                self.refused("/core-0 is missing; put it back", server.directory)
                self.forget_logs(server)
                server.restart(*durable.options(binary(), "async"))

    def test_a_lost_description(self):
        """Without the file `gofish` nobody knows which logs are the data. Folders with nothing in
        them are no logs."""
        with self.start() as server:
            server.end()
            server.cores = 2
            server.restart(*durable.options(binary(), "async"))
            server.end()
            path = pathlib.Path(server.directory, "gofish")
            text = path.read_text()
            path.unlink()
            before = sorted(pathlib.Path(server.directory).rglob("*"))
            self.refused("/gofish, which .* is missing; put that file back", server.directory)
            self.assertEqual(sorted(pathlib.Path(server.directory).rglob("*")), before)
            path.write_text(text)
            server.restart(*durable.options(binary(), "async"))
            self.check(server)
        with tempfile.TemporaryDirectory() as directory:
            os.mkdir(directory + "/logs-1")
            with start_server(*durable.options(binary(), "async"), "--dir", directory):
                self.assertTrue(os.path.exists(directory + "/gofish"))

    def test_first_start_that_ended_between_two_logs(self):
        with self.start(cores=2) as server:
            server.end()
            self.forget_logs(server)
            shutil.rmtree(os.path.join(server.directory, "logs-1", "core-1"))
            server.restart(*durable.options(binary(), "async"))

    def test_other_cores_after_a_first_start_that_failed(self):
        """It has left a directory, and no logs."""
        with self.start() as server:
            server.end()
            self.forget_logs(server)
            shutil.rmtree(os.path.join(server.directory, "logs-1"))
            server.cores = 2
            server.restart(*durable.options(binary(), "async"))
            with server.client() as client:
                self.assertEqual(client.call("DBSIZE"), resp.number(0))

    def test_other_cores_after_a_first_start_that_ended_between_two_logs(self):
        """What is in the log that there is, stays: the key is the first core's."""
        with self.start(cores=2) as server:
            server.end()
            self.forget_logs(server)
            shutil.rmtree(os.path.join(server.directory, "logs-1", "core-1"))
            server.cores = 1
            server.restart(*durable.options(binary(), "async"))
            self.check(server)

    def test_a_first_start_that_made_no_log_is_begun_again(self):
        """With other partitions, too."""
        with self.start(cores=2) as server:
            server.end()
            self.forget_logs(server)
            logs = pathlib.Path(server.directory, "logs-1")
            shutil.rmtree(logs / "core-0")
            for path in list(logs.rglob("*.log")):
                path.rename(path.with_suffix(".new"))
            server.cores = 1
            server.restart(*durable.options(binary(), "async"), "--partitions", 32)
            self.assertEqual(os.listdir(logs), ["core-0"])

    def test_a_description_of_a_later_version(self):
        """Its first line decides."""
        with tempfile.TemporaryDirectory() as directory:
            path = pathlib.Path(directory, "gofish")
            for rest in ("", "cluster 7\n", "peer 1\n" * 1000):
                for version, pattern in ((3, "written by a newer gofish"), (1, "damaged")):
                    path.write_text(f"gofish-data {version}\n{rest}")
                    self.refused(pattern, directory)

    def test_price_of_an_older_format_is_told(self):
        for compression, cores, is_told in (("no", 2, True), ("no", 1, False), ("yes", 2, False)):
            with self.start("--log-compression", compression, cores=cores) as server:
                self.assertEqual("several cores waits for the disk" in server.stderr(), is_told)

    def test_fewer_databases(self):
        """What was in the others may be gone; it is in the log until that is written anew."""
        with self.start() as server:
            with server.client() as client:
                client.pipeline([("SELECT", 9), ("SET", "gone", 1), ("FLUSHDB",)])
            server.end()
            server.restart(*durable.options(binary(), "async"), "--databases", 4, ready=False)
            self.assertEqual(server.wait_exit(), 1)
            self.assertRegex(server.stderr(), "SET in database 9 is not known here; start with "
                                              ".*--databases of before, and call BGREWRITEAOF")
            server.restart(*durable.options(binary(), "async"))
            with server.client() as client:
                client.call("BGREWRITEAOF")
                self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in
                                           client.call("INFO", "persistence").value, 30))
            server.end()
            server.restart(*durable.options(binary(), "async"), "--databases", 4)
            self.check(server)


if __name__ == "__main__":
    run()
