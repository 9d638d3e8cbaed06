#!/usr/bin/python3
"""Modules from outside the tree: test/module/tally.c is built against the installed headers alone and
loaded into a server, at its start and while it runs."""

import glob
import os
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support.fixture import ServerCase, binary, eventually, run       # noqa: E402
from support.resp import OK, bulk, error, number, plain               # noqa: E402
from support.server import COLD, ROOT, Server                         # noqa: E402

FOLDER = tempfile.mkdtemp(prefix="gofish-module-")
TALLY = os.path.join(FOLDER, "tally.so")
SOURCE = os.path.join(ROOT, "test", "module", "tally.c")


def build(output, source="tally.c"):
    """A module, with nothing of the tree on the include path."""
    subprocess.run(["cc", "-std=gnu11", "-O2", "-Wall", "-Wextra", "-Werror", "-fPIC", "-shared",
                    "-I", os.path.join(FOLDER, "include", "gofish"),
                    "-o", output, os.path.join(FOLDER, source)], check=True, cwd=FOLDER)


def build_variant(name, changes):
    """The example, with some of its texts replaced."""
    with open(SOURCE, encoding="utf-8") as source:
        text = source.read()
    for old, new in changes.items():
        assert old in text, old
        text = text.replace(old, new)
    with open(os.path.join(FOLDER, name + ".c"), "w", encoding="utf-8") as changed:
        changed.write(text)
    build(os.path.join(FOLDER, name + ".so"), name + ".c")
    return os.path.join(FOLDER, name + ".so")


def rewrite(client):
    client.call("BGREWRITEAOF")
    assert eventually(
        lambda: b"aof_rewrite_in_progress:0" in client.call("INFO", "persistence").value, 30)


def setUpModule():
    folder = os.path.dirname(os.path.abspath(binary()))
    subprocess.run(["cmake", "--install", folder, "--component",
                    "headers", "--prefix", FOLDER], check=True, stdout=subprocess.DEVNULL)
    shutil.copytree(os.path.join(FOLDER, "share/doc/gofish/examples"), FOLDER, dirs_exist_ok=True)
    build(TALLY)


def tearDownModule():
    shutil.rmtree(FOLDER)


class Cxx(unittest.TestCase):
    def compile(self, *words):
        subprocess.run(["c++", "-Wall", "-Werror", "-I", "include/gofish", *words], check=True, cwd=FOLDER)

    def test_each_header_compiles_alone(self):
        headers = glob.glob("*/*.h", root_dir=os.path.join(FOLDER, "include/gofish"))
        self.assertIn("modules/module.h", headers)
        for standard in "c++17", "c++23":
            for header in headers:
                self.compile(f"-std={standard}", "-Wextra", "-Wpedantic", "-fsyntax-only",
                             "-include", header, "-x", "c++", "/dev/null")

    def test_a_module_loads(self):
        self.compile("-fPIC", "-shared", "-o", "greet.so", "greet.cc")
        with Server(binary(), "--load-module", os.path.join(FOLDER, "greet.so")) as server, server.client() as client:
            self.assertEqual(client.call("GREET", "pike"), bulk("hello, pike"))
            self.assertIn(b"arguments", plain(client.call("COMMAND", "DOCS", "GREET"))[1])


class Observer(unittest.TestCase):
    def test_it_hears_of_commands_expiry_and_replay(self):
        module, key = os.path.join(FOLDER, "recent.so"), "seen:1"
        options = ("--durability", "sync", "--load-module", module)
        build(module, "recent.c")
        with Server(binary(), *options, cores=2) as server:
            with server.client() as client:
                for name, *rest in (("SET", 1), ("SET", 2), ("INCR",), ("DEL",), ("SADD", 1), ("SADD", 2), ("PEXPIRE", 20)):
                    replies = client.pipeline([("MULTI",), (name, key, *rest), ("RECENT.TAKE", key), ("EXEC",)])
                    self.assertEqual(replies[-1].value[-1], bulk(key), name)
                self.assertTrue(eventually(lambda: client.call("RECENT.TAKE", key) == bulk(key)))
                client.pipeline([("INCR", name) for name in ("seen:{a}1", "seen:{a}2", "seen:{a}1", "other{a}")])
            server.kill()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(client.call("RECENT.TAKE", "{a}"), bulk("seen:{a}1"))
            server.end()
            server.restart("--durability", "sync", "--enable-module-command", "yes")
            with server.client() as client:
                self.assertTrue(client.call("MODULE", "LOAD", module).is_error())


class Calls(unittest.TestCase):
    def test_a_command_reaches_keys_that_it_does_not_name(self):
        module, names = os.path.join(FOLDER, "alias.so"), [f"counter{index}" for index in range(8)]
        options = ("--durability", "async", "--load-module", module)
        build(module, "alias.c")
        with Server(binary(), *options, cores=2) as server:
            with server.client() as client:
                for name in names:
                    run_it = ("ALIAS.RUN", "alias", "INCRBY", 2)
                    replies = client.pipeline([("SET", "alias", name), run_it, ("MULTI",), run_it, ("EXEC",),
                                               ("EVAL", "return redis.call(unpack(ARGV))", 0, *run_it)])
                    self.assertEqual([plain(replies[at]) for at in (1, 4, 5)], [2, [4], 6])
                self.assertEqual(sorted(plain(client.call("ALIAS.KEYS", "c*"))), [it.encode() for it in names])
                for words in ("NOSUCH",), ("GET", "more"), ("ECHO",), ("OBJECT",), ("WATCH",), ("EVAL", 0):
                    self.assertIn(b"cannot call", client.call("ALIAS.RUN", "alias", *words).value, words)
                self.assertFalse([it for it in plain(client.call("COMMAND", "LIST")) if it.startswith(b"ts._")])
                client.pipeline([("ACL", "SETUSER", "one", "on", "nopass", "~counter1", "+@all"), ("AUTH", "one", "any")])
                self.assertEqual(plain(client.call("ALIAS.KEYS", "*")), [b"counter1"])
            server.end()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(plain(client.call("MGET", *names)), [b"6"] * len(names))


class Loaded(ServerCase):
    """At start."""
    options = ("--load-module", TALLY)

    def test_commands(self):
        self.check(number(3), "TALLY.ADD", "t", "apples", 3)
        self.check(number(5), "TALLY.ADD", "t", "apples", 2)
        self.check(number(-1), "TALLY.ADD", "t", "pears", -1)
        self.check(number(5), "TALLY.GET", "t", "apples")
        self.assertEqual(plain(self.client.call("TALLY.ALL", "t")), [b"apples", 5, b"pears", -1])
        self.check(number(1), "TALLY.DEL", "t", "pears")
        self.check(number(1), "TALLY.DEL", "t", "apples")
        self.check(number(0), "EXISTS", "t")
        self.check(OK, "SET", "s", "1")
        self.check(error("WRONGTYPE Operation against a key holding the wrong kind of value"),
                   "TALLY.GET", "s", "a")
        self.check(error("ERR value is not an integer or out of range"), "TALLY.ADD", "t", "a", "x")

    def test_what_commands_for_any_key_do(self):
        for index in range(20):
            self.client.call("TALLY.ADD", "t", f"name {index}", index)
        self.assertEqual(plain(self.client.call("TYPE", "t")), b"tally")
        self.check(bulk("sorted-array"), "OBJECT", "ENCODING", "t")
        entry_size = len("name 0") if COLD else 64   # a cold value counts with its bytes on disk
        self.assertGreater(self.client.call("MEMORY", "USAGE", "t").value, 20 * entry_size)
        self.check(number(1), "COPY", "t", "{other}t")
        self.check(number(1), "TALLY.ADD", "{other}t", "more", 1)
        self.assertEqual(len(plain(self.client.call("TALLY.ALL", "t"))), 40)
        self.check(OK, "RENAME", "{other}t", "renamed")
        self.check(number(19), "TALLY.GET", "renamed", "name 19")
        self.check(number(1), "PEXPIRE", "renamed", 100000)
        self.assertGreater(self.client.call("PTTL", "renamed").value, 0)
        self.check(number(2), "DEL", "t", "renamed")

    def test_dump_and_restore(self):
        for name in ("a", "b", "c"):
            self.client.call("TALLY.ADD", "t", name, 7)
        payload = self.client.call("DUMP", "t").value
        self.check(OK, "RESTORE", "copy", 0, payload)
        self.assertEqual(plain(self.client.call("TALLY.ALL", "copy")), [b"a", 7, b"b", 7, b"c", 7])
        self.assertEqual(self.client.call("DUMP", "copy").value, payload)
        damaged = payload[:-12] + b"\xff" + payload[-11:]
        self.check(error("ERR DUMP payload version or checksum are wrong"), "RESTORE", "no", 0, damaged)

    def test_it_is_listed(self):
        reply = plain(self.client.call("MODULE", "LIST"))
        self.assertEqual(reply[:-4], [[b"name", b"tally", b"ver", 1, b"path", TALLY.encode(), b"args", []]])
        self.assertEqual(plain(self.client.call("COMMAND", "GETKEYS", "TALLY.GET", "k", "n")), [b"k"])
        self.assertEqual(plain(self.client.call("HELLO", "2"))[-1], reply)
        self.assertIn(b"module:name=tally,", self.client.call("INFO", "modules").value)
        self.assertIn(b"tally.get", self.listed("MODULE", "tally"))
        self.assertEqual(self.listed("MODULE", "sets"), [])

    def listed(self, *filter):
        return plain(self.client.call("COMMAND", "LIST", "FILTERBY", *filter))

    def test_changes_are_not_allowed_by_default(self):
        for words in (("LOAD", TALLY), ("LOADEX", TALLY), ("UNLOAD", "tally")):
            self.assertIn("MODULE command not allowed", self.client.call("MODULE", *words).value.decode())


class WhileRunning(ServerCase):
    options = ("--enable-module-command", "local")

    def message(self, *words):
        reply = self.client.call(*words)
        self.assertTrue(reply.is_error(), reply)
        return reply.value.decode()

    def test_load_use_unload_and_again(self):
        others = [self.connect() for _ in range(8)]
        for _ in range(3):
            self.assertIn("unknown command", self.message("TALLY.GET", "t", "a"))
            self.check(OK, "MODULE", "LOAD", TALLY)
            for index, other in enumerate(others):
                self.check(number(index), "TALLY.ADD", f"t{index}", "a", index, client=other)
            self.assertIn("a module of this name is there already",
                          self.message("MODULE", "LOAD", TALLY))
            self.assertEqual(self.message("MODULE", "UNLOAD", "tally"),
                             "ERR Error unloading module: there are values of its type")
            self.check(number(0), "TALLY.GET", "t0", "a")
            dump = self.client.call("DUMP", "t0").value
            self.check(OK, "FLUSHALL")
            self.check(OK, "MODULE", "UNLOAD", "tally")
            self.assertIn("Bad data format", self.message("RESTORE", "t0", 0, dump))
            for other in others:
                self.assertTrue(other.call("TALLY.GET", "t", "a").is_error())
            self.assertEqual([module[1] for module in plain(self.client.call("MODULE", "LIST"))],
                             [b"search", b"ReJSON", b"bf", b"timeseries"])
            self.assertEqual(plain(self.client.call("COMMAND", "LIST", "FILTERBY", "PATTERN",
                                                    "tally*")), [])

    def test_mistakes(self):
        self.assertIn("a / in it", self.message("MODULE", "LOAD", "tally.so"))
        self.assertIn("cannot open shared object", self.message("MODULE", "LOAD", "/no/such.so"))
        self.assertEqual(self.message("MODULE", "UNLOAD", "tally"),
                         "ERR Error unloading module: no such module with that name")
        self.assertIn("no arguments", self.message("MODULE", "LOAD", TALLY, "arg"))

    def test_loadex(self):
        for more in (("CONFIG", "a", "b"), ("ARGS", "a"), ("a",)):
            self.assertIn("no arguments", self.message("MODULE", "LOADEX", TALLY, *more))
        for more in ((), ("ARGS",)):
            self.check(OK, "MODULE", "LOADEX", TALLY, *more)
            self.check(OK, "MODULE", "UNLOAD", "tally")

    def test_other_versions_are_refused(self):
        old = os.path.join(FOLDER, "old.so")
        with open(SOURCE, encoding="utf-8") as source:
            text = source.read().replace("GF_MODULE_ABI", "GF_MODULE_ABI + 1")
        with open(os.path.join(FOLDER, "old.c"), "w", encoding="utf-8") as changed:
            changed.write(text)
        build(old, "old.c")
        self.assertIn("build it again with this server's headers", self.message("MODULE", "LOAD", old))

    def test_a_module_for_the_released_headers_compiles_and_loads(self):
        released = os.path.join(FOLDER, "released.so")
        shutil.copy(os.path.join(os.path.dirname(SOURCE), "released.inc"), FOLDER)
        with open(SOURCE, encoding="utf-8") as source:
            text = source.read().replace("GF_MODULE_ABI", "RELEASED_ABI")
        with open(os.path.join(FOLDER, "released.c"), "w", encoding="utf-8") as changed:
            changed.write('#include "released.inc"\n' + text)
        build(released, "released.c")
        with Server(binary(), "--load-module", released) as server, server.client() as client:
            self.assertEqual(client.call("TALLY.ADD", "t", "apples", 3), number(3))

    def test_a_released_module_never_sees_a_newer_type(self):
        """It would take the value for a stream. This variant words its own refusals differently."""
        shutil.copy(os.path.join(os.path.dirname(SOURCE), "released.inc"), FOLDER)
        module = build_variant("blind", {"const struct gf_module gf_module": '#include "released.inc"\n'
                                                                            "const struct gf_module gf_module",
                                         "GF_MODULE_ABI": "RELEASED_ABI", "GF_MSG_WRONGTYPE": "GF_MSG_SYNTAX"})
        with Server(binary(), "--load-module", module, cores=2) as server, server.client() as client:
            client.pipeline([("SET", "s", 1), ("JSON.SET", "j", "$", 1), ("REV.SET", "r", "a", 1)])
            self.check_error("ERR syntax", "TALLY.GET", "s", "a", client=client)
            self.check_error("WRONGTYPE", "TALLY.GET", "j", "a", client=client)
            self.check_error("WRONGTYPE", "TALLY.ADDFROM", "t", "r", "a", client=client)

    def test_a_module_keeps_names_that_were_built_in_later(self):
        self.check(OK, "MODULE", "LOAD", build_variant("namesake", {
            '"TALLY.ADD"': '"BF.ADD"', '"TALLY.GET"': '"JSON.DEBUG"', '"TALLY.DEL"': '"DELEX"',
            '"TALLY.ALL"': '"FT.INFO"', '"tally"': '"bloom"', "TYPE_ID 15": "TYPE_ID 6"}))
        self.check(number(3), "BF.ADD", "t", "apples", 3)
        self.check(number(3), "JSON.DEBUG", "t", "apples")
        self.assertEqual(plain(self.client.call("FT.INFO", "t")), [b"apples", 3])
        self.check(number(1), "DELEX", "t", "apples")
        self.check(OK, "MODULE", "UNLOAD", "bloom")
        self.check(number(1), "BF.ADD", "t", "apples")
        self.check(number(1), "DELEX", "t")
        older = build_variant("older", {'"TALLY.GET"': '"HGET"'})
        self.assertIn("one of its commands is there already", self.message("MODULE", "LOAD", older))

    def test_extended_type_ids(self):
        reserved = build_variant("reserved", {"TYPE_ID 15": "TYPE_ID 19"})
        self.assertIn("one of the server's own", self.message("MODULE", "LOAD", reserved))
        self.check(OK, "MODULE", "LOAD", build_variant("extended", {"TYPE_ID 15": "TYPE_ID 22"}))
        self.check(number(3), "TALLY.ADD", "t", "apples", 3)
        self.check(OK, "RESTORE", "u", 9999999, self.client.call("DUMP", "t").value)
        self.check(OK, "RENAME", "u", "t")
        self.check(number(3), "TALLY.GET", "t", "apples")
        self.check_error("WRONGTYPE", "XLEN", "t")
        self.check(number(1), "DEL", "t")
        self.check(OK, "MODULE", "UNLOAD", "tally")

    def test_what_is_no_module_is_refused(self):
        empty = os.path.join(FOLDER, "empty.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "/dev/null", "-o", empty], check=True)
        self.assertIn("no symbol gf_module", self.message("MODULE", "LOAD", empty))


class Kept(unittest.TestCase):
    """With a log."""

    def test_a_large_value_goes_in_pieces_while_it_changes(self):
        options = ("--durability", "async", "--load-module", TALLY, "--log-piece-size", "64",
                   "--enable-debug-command", "yes")
        with Server(binary(), *options, cores=2) as server:
            with server.client() as client:
                client.pipeline([("TALLY.ADD", "t", f"{n:06}", n) for n in range(0, 100000, 2)])
                client.call("BGREWRITEAOF")
                while b"aof_rewrite_in_progress:1" in client.call("INFO", "persistence").value:
                    client.pipeline([("TALLY.ADD", "t", f"{random.randrange(100000):06}", 1),
                                     ("TALLY.DEL", "t", f"{random.randrange(100000):06}")])
                self.assertEqual(client.call("COPY", "t", "copy"), number(1))
                digest = client.call("DEBUG", "DIGEST")
            server.end()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(client.call("DEBUG", "DIGEST"), digest)
                rewrite(client)         # now no command of the module precedes the pieces
            server.end()
            server.restart("--durability", "async", ready=False)
            self.assertNotEqual(server.wait_exit(), 0)
            self.assertIn("a large value of type 15 is not known here", server.stderr())
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(client.call("DEBUG", "DIGEST"), digest)

    def test_a_module_can_be_left_behind_with_a_new_log(self):
        """As modules/README.md says it: BGREWRITEAOF writes only what there is."""
        options = ("--durability", "sync")
        with Server(binary(), *options, "--load-module", TALLY, cores=2) as server:
            with server.client() as client:
                self.assertEqual(client.call("TALLY.ADD", "t", "apples", 3), number(3))
                self.assertEqual(client.call("SET", "s", "1"), OK)
            server.kill()
            server.restart(*options, "--load-module", TALLY)
            with server.client() as client:
                self.assertEqual(client.call("TALLY.GET", "t", "apples"), number(3))
                self.assertEqual(client.call("DEL", "t"), number(1))
            server.end()
            server.restart(*options, ready=False)
            self.assertNotEqual(server.wait_exit(), 0)
            self.assertIn("TALLY.ADD in database 0 is not known here", server.stderr())
            server.restart(*options, "--load-module", TALLY)
            with server.client() as client:
                rewrite(client)
            server.end()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(client.call("GET", "s"), bulk("1"))


if __name__ == "__main__":
    run()
