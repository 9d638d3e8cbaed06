#!/usr/bin/python3
"""JSON commands: their replies, errors and events, their limits, and large documents in the log."""

import json
import os
import resource
import sys
import unittest
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from memory_cap import limit, mapped_size
from support.fixture import ServerCase, eventually, run, start_server
from support.resp import OK, number, plain
from support.server import SANITIZED

MB = 1 << 20
DOCUMENT = '{"a":[1,2.0,"x"],"o":{"a":true},"n":7,"s":"é"}'

# Each line runs on a fresh DOCUMENT under k: its reply, and that in RESP3 if it differs.
REPLIES = [
    ("GET k", DOCUMENT.encode()), ("GET k $..a", b'[[1,2.0,"x"],true]'), ("GET k o.a", b"true"),
    ("GET k n .o.a n", b'{"n":7,".o.a":true}'), ("GET k n $.z", b'{"n":[7],"$.z":[]}'),
    ("GET k INDENT > NEWLINE / $.o SPACE _ NOESCAPE", b'[/>{/>>"a":_true/>}/]'),
    ("GET k NEWLINE / $.z", b"[]"), ("GET none $", None),
    ("MGET k none string k $.n", [b"[7]", None, None, b"[7]"]), ("MGET k .z", [None]),
    ("SET k $ 1 NX", None), ("SET none $ 1 XX", None), ("SET k $.z 1 XX", None),
    ("SET k $.n 1 NX", None), ("SET k $.z.z 1", None), ("SET k z 1 NX", b"OK"),
    ("MSET k $.n 1 k $.z.z 1", None), ("MERGE k $.z 1", b"OK"),
    ("DEL k $..*", 4), ("FORGET k", 1), ("DEL none", 0), ("DEL k .z", 0), ("CLEAR k $.*", 3),
    ("TYPE k", b"object", [b"object"]), ("TYPE none", None, [None]),
    ("TYPE k $.a[:2]", [b"integer", b"number"], [[b"integer", b"number"]]),
    ("STRLEN k s", 2), ("STRLEN none", None), ("ARRLEN k $..a", [3, None]), ("OBJLEN k .z", None),
    ("OBJKEYS k o", [b"a"]), ("OBJKEYS k $['o','n']", [[b"a"], None]),
    ("RESP k a", [b"[", 1, b"2", b"x"]),
    ("RESP k $.o", [[b"{", b"a", b"true"]]), ("DEBUG MEMORY k $.s", [3]), ("DEBUG MEMORY none", 0),
    ("NUMINCRBY k $.a[*] 1", b"[2,3.0,null]", [2, b"3", None]),
    ("NUMMULTBY k n 0.5", b"3.5", [b"3.5"]),
    ("NUMPOWBY k n 22", b"%d" % 7 ** 22, [7 ** 22]), ("NUMPOWBY k a[0] -1", b"1.0", [b"1"]),
    ("TOGGLE k o.a", b"false"), ("TOGGLE k $..a", [None, 0]), ('STRAPPEND k s "ab"', 4),
    ("ARRAPPEND k ..a 1 2", 5), ("ARRINSERT k $.a -3 0", [4]), ("ARRPOP k a", b'"x"'),
    ("ARRPOP k $.a -9", [b"1"]), ("ARRTRIM k a 1 99", 2), ("ARRTRIM k a 3 3", 0),
    ("ARRINDEX k a 2", -1), ("ARRINDEX k a 2.0", 1), ('ARRINDEX k $.a "x" 0 -1', [-1]),
]
ERRORS = [
    ("GET k .z", "ERR Path '.z' does not exist"), ("GET k n z", "ERR Path 'z' does not exist"),
    ("GET k INDENT", "ERR syntax"), ("GET k FORMAT EXPAND", "ERR only"), ("GET k $[", ""),
    ("GET string", "WRONGTYPE"), ("SET string $ 1", "WRONGTYPE"), ("SET k $ 1 NX XX", "ERR syntax"),
    ("SET k $ [1,x]", "ERR expected value at line 1 column 4"),
    ("SET none $.a 1", "ERR new objects must be created at the root"),
    ("SET k $..z 1", "ERR wrong static path"), ("SET k $.a[3] 1", "ERR array index out of range"),
    ("SET k $ [1e5] FPHA FP16", "ERR value out of range"), ("SET k $ 1 FPHA X", "ERR invalid FPHA"),
    ("MSET k $ 1 none $ 2 string $ 3", "WRONGTYPE"), ("MSET k $ 1 none $ {", "ERR EOF"),
    ("MSET k $ 1 none", "ERR wrong number"), ("CLEAR none", "ERR could not perform"),
    ("STRLEN k n", "WRONGTYPE wrong type of path value - expected string but found integer"),
    ("ARRPOP k n", "ERR Path 'n' does not exist or not an array"), ("STRAPPEND k s 1", "WRONGTYPE"),
    ("ARRINSERT k a 4 0", "ERR index out of bounds"), ("ARRTRIM k a x 1", "ERR value is not an"),
    ("NUMPOWBY k $..* 23", "ERR numeric overflow"), ("NUMINCRBY k n null", "ERR bad input number"),
    ("NUMMULTBY k $..* 1e308", "ERR result is not a number"),
]


def words_of(line):
    return ("JSON." + line).split()


def is_rewriting(client):
    return b"aof_rewrite_in_progress:0" not in client.call("INFO", "persistence").value


class Case(ServerCase):
    def ask(self, *words):
        return plain(self.client.call(*words))

    def configure(self, name, value):
        client = self.enterContext(self.server.client())
        self.addCleanup(client.call, "CONFIG", "SET", *self.ask("CONFIG", "GET", name))
        self.check(OK, "CONFIG", "SET", name, value)


class Commands(Case):
    def setUp(self):
        super().setUp()
        self.check(OK, "SET", "string", "x")
        self.check(OK, "JSON.SET", "k", "$", DOCUMENT)

    def test_replies(self):
        for client, which in ((self.client, 0), (self.connect(protocol=3), -1)):
            for line, *replies in REPLIES:
                self.check(OK, "JSON.SET", "k", "$", DOCUMENT)
                self.assertEqual(plain(client.call(*words_of(line))), replies[which], line)

    def test_replies_in_scripts(self):
        for line, reply, *_ in REPLIES:
            self.check(OK, "JSON.SET", "k", "$", DOCUMENT)
            found = self.ask("EVAL", "return redis.call(unpack(ARGV))", 3, "k", "none", "string",
                             *words_of(line))
            self.assertEqual(found, reply, line)

    def test_errors_change_nothing(self):
        for line, start in ERRORS:
            self.check_error(start, *words_of(line))
            self.assertEqual(self.ask("JSON.MGET", "k", "none", "."), [DOCUMENT.encode(), None])

    def test_the_key(self):
        self.assertEqual(self.ask("TYPE", "k"), b"ReJSON-RL")
        self.check(number(1), "EXPIRE", "k", 1000)
        self.check(OK, "JSON.SET", "k", "$", "[1]")
        self.check(OK, "JSON.MSET", "k", "$[0]", 2)
        self.check(number(1), "COPY", "k", "copy")
        self.assertGreater(self.ask("TTL", "copy"), 0)
        self.check(number(1), "JSON.DEL", "copy", "$[0]")
        self.check(number(0), "EXISTS", "copy")

    def test_only_changes_are_events(self):
        self.configure("notify-keyspace-events", "Kd")
        listener = self.connect()
        listener.call("SUBSCRIBE", "__keyspace@0__:k")
        for line in ("SET k n 1", "MSET k n 2", "MERGE k n 3", "NUMINCRBY k n 1", "TOGGLE k o.a",
                     "ARRPOP k a", "ARRTRIM k a 0 0", "CLEAR k a", "DEL k"):
            self.ask("JSON.ARRAPPEND", "k", "$.n", 1)
            self.ask(*words_of(line))
            self.assertEqual(plain(listener.read())[2].decode(), words_of(line)[0].lower())

    def test_packed_floats(self):
        exact = [index / 1048576 for index in range(1, 200, 2)]
        for options, size in (((), 4), (("FPHA", "FP64"), 8), (("FPHA", "BF16"), 2)):
            self.check(OK, "JSON.SET", "k", "$", json.dumps(exact), *options)
            self.check(number(6 + 100 * size), "JSON.DEBUG", "MEMORY", "k")
        self.check(OK, "JSON.SET", "k", "$", "[0.1,3.14159,2]", "FPHA", "FP16")
        self.check(number(4), "JSON.ARRAPPEND", "k", ".", "null")
        self.assertEqual(self.ask("JSON.GET", "k"), b"[0.1,3.14,2.0,null]")

    def test_depth(self):
        deepest = '{"a":' * 127 + "[0]" + "}" * 127
        self.check_error("ERR recursion limit", "JSON.SET", "k", "$", f"[{deepest}]")
        self.check_error("ERR recursion limit", "JSON.SET", "k", "$.n", deepest)
        self.check(OK, "JSON.SET", "k", "$", deepest)
        self.check(OK, "JSON.MERGE", "k", "$", deepest)
        self.check_error("ERR recursion limit", "JSON.SET", "k", "$..[0]", "[]")
        self.check_error("ERR recursion limit", "JSON.ARRAPPEND", "k", "$..a", "{}")
        self.assertEqual(self.ask("JSON.GET", "k"), deepest.encode())
        self.assertEqual(self.ask("JSON.RESP", "k")[:2], [b"{", b"a"])
        path = "$" + ".*" * 126 + "[?!$.a || $.*" * 30 + "[?$ == $]" + "]" * 30  # the most stack
        self.assertEqual(self.ask("JSON.GET", "k", path), b"[[0]]")


class CommandsInSlices(Commands):
    options = ("--command-slice-elements", 3)


class Limits(Case):
    def setUp(self):
        super().setUp()
        self.client = self.connect(timeout=60)
        self.check(OK, "JSON.SET", "k", "$", json.dumps([0] * 1000))

    def check_refused(self, start, size):
        for command in ("JSON.SET", "JSON.MSET"):
            self.check_error(start, command, "k", "$[*]", json.dumps("x" * (size // 1000)))
        self.assertEqual(json.loads(self.ask("JSON.GET", "k")), [0] * 1000)

    def test_sizes(self):
        self.check_refused("ERR the document would be larger", 600 * MB)
        self.check_error("ERR the result is too large", "JSON.GET", "k", "INDENT", " " * MB)
        self.check_error("ERR number out of range", "JSON.SET", "k", "$", "1" * MB)
        self.configure("maxmemory", "64mb")
        self.check_refused("OOM", 100 * MB)

    def test_a_reply_is_a_small_part_of_maxmemory(self):
        self.check(OK, "JSON.SET", "k", "$", json.dumps("x" * MB))
        self.configure("maxmemory", "256mb")
        self.assertEqual(len(self.ask("JSON.MGET", *["k"] * 10, "$")), 10)
        self.check_error("ERR the result is too large", "JSON.MGET", *["k"] * 50, "$")

    @unittest.skipIf(SANITIZED, "a sanitizer keeps freed memory resident")
    def test_many_large_results_do_not_empty_a_cache(self):
        with start_server("--maxmemory", "128mb", "--maxmemory-policy", "allkeys-lru") as server:
            clients = [self.enterContext(server.client(60)) for _ in range(40)]
            for key, client in enumerate(clients):
                client.call("JSON.SET", key, "$", "[" * 100 + json.dumps("x" * 20000) + "]" * 100)
            for key, client in enumerate(clients):
                client.send("JSON.GET", key, "$..*..*")
            self.assertTrue(all(client.read().is_error() for client in clients))
            self.assertEqual(plain(clients[0].call("DBSIZE")), len(clients))

    def test_a_filter_computes_its_constants_once(self):
        self.check(OK, "JSON.SET", "k", "$", json.dumps(["a"] * 20000 + [7]))
        for test in ("@ == index($,-1)", "@ == index($, length($) - 1)", "7 in $ && @ == 7",
                     "$.* == last($) && @ == 7", "8 in $ || @ == 7", "@ == index($, @ - 8)",
                     " || ".join(["@ == abs(index($,-1))"] * 8)):
            self.assertEqual(self.ask("JSON.GET", "k", f"$[?{test}]"), b"[7]", test)

    @unittest.skipIf(SANITIZED, "a sanitizer keeps freed memory resident")
    def test_a_merge_at_the_root_makes_one_copy(self):
        with start_server("--durability", "none") as server, server.client(60) as client:
            client.call("JSON.SET", "k", "$", json.dumps({"a": [0] * 400, "b": 0}))
            self.assertEqual(client.call("JSON.SET", "k", "$.a[*]", json.dumps("x" * (MB // 10))), OK)
            before = server.peak_rss_bytes()
            self.assertEqual(client.call("JSON.MERGE", "k", "$", '{"b":1,"c":1}'), OK)
            self.assertLess(server.peak_rss_bytes() - before, 60 * MB)

    def test_work(self):
        self.check(OK, "JSON.SET", "k", "$", "[" * 30 + "]" * 30)
        self.check_error("ERR the command takes too much work",
                         "JSON.DEL", "k", "$" + "[0,0,0,0]" * 20 + ".a")

    @unittest.skipIf(SANITIZED, "a sanitizer needs the address space")
    def test_a_cap_on_memory(self):
        self.configure("proto-max-bulk-len", 2000 * MB)
        before = limit(self.server, resource.RLIMIT_AS, mapped_size(self.server) + 64 * MB)
        self.check_refused("OOM", 1900 * MB)
        limit(self.server, resource.RLIMIT_AS, before)

    @unittest.skipIf(SANITIZED, "a sanitizer needs the address space")
    def test_mset_under_a_cap_stores_all_or_none(self):
        keys = range(4000)
        with start_server() as server, server.client(60) as client:
            client.pipeline([("JSON.SET", key, "$", str([0] * 50)) for key in keys])
            words = [word for key in keys for word in (key, "$[*]", json.dumps("x" * 300))]
            for room in range(40 * MB, 400 * MB, 30 * MB):
                limit(server, resource.RLIMIT_AS, mapped_size(server) + room)
                reply = client.call("JSON.MSET", *words)
                found = plain(client.call("JSON.MGET", *keys[::100], "[0]"))
                self.assertEqual(set(found), {words[2].encode() if reply == OK else b"0"})
                if reply == OK:
                    break


class LargeDocuments(unittest.TestCase):
    OPTIONS = ("--durability", "async", "--log-piece-size", 256)
    KEYS = ("a", "b", "c")

    def restart(self, server, client):
        expected = client.call("JSON.MGET", *self.KEYS, ".")
        server.end()
        server.restart(*self.OPTIONS)
        client = self.enterContext(server.client(60))
        self.assertTrue(client.call("JSON.MGET", *self.KEYS, ".") == expected)
        return client

    def test_several_change_in_place_during_a_rewrite(self):
        text = json.dumps({"n": {str(i): 0 for i in range(300)}, "pad": "x" * 100000, "s": ["1"]})
        with start_server(*self.OPTIONS) as server:
            client = self.enterContext(server.client(60))
            client.pipeline([*(("JSON.SET", key, "$", text) for key in self.KEYS), ("BGREWRITEAOF",)])
            for i in range(300):
                triples = " ".join(f"{key} $.n['{i}'] 1 {key} $.m{i} {i}" for key in self.KEYS)
                self.assertEqual(client.call(*words_of(f"MSET {triples}")), OK)
            self.assertTrue(eventually(lambda: not is_rewriting(client), 60))
            client = self.restart(server, client)
            self.assertEqual(client.call("JSON.MSET", "a", "$.x", 1, "c", r'$.s[?match(@, "\\p{N}")]', 2), OK)
            client = self.restart(server, client)
            self.assertEqual(plain(client.call("JSON.GET", "a", "x")), b"1")

    def test_they_go_to_the_log_in_pieces_while_they_change(self):
        text = json.dumps({"n": 1000, "pad": "x" * (MB + 1), "list": [], "last": 2})
        with start_server(*self.OPTIONS) as server:
            client = self.enterContext(server.client(60))
            self.assertEqual(client.pipeline([("JSON.MSET", "a", "$", text, "b", "$", text),
                                              ("JSON.SET", "c", "$", text),
                                              words_of("MSET a n 3000 b n 0.5 a new 1")]), [OK] * 3)
            client.call("JSON.NUMPOWBY", "c", "last", 0.5)
            client = self.restart(server, client)
            client.call("BGREWRITEAOF")
            for _ in range(100):
                client.pipeline([words_of(line) for key in self.KEYS for line in
                                 (f"NUMINCRBY {key} n 1", f"ARRAPPEND {key} list 1")])
            self.assertTrue(eventually(lambda: not is_rewriting(client), 60))
            self.restart(server, client)

    def test_a_rewrite_ends_under_any_edits(self):
        text = json.dumps({"front": [], "pad": "x" * (4 * MB), "back": []})
        with start_server(*self.OPTIONS, "--command-slice-elements", 1000) as server:
            client = self.enterContext(server.client(60))
            self.assertEqual(client.call("JSON.SET", "a", "$", text), OK)
            for name in ("back", "front"):  # in place; into new blocks
                edits = [words_of(f"ARRAPPEND a {name} 1 2"), words_of(f"ARRPOP a {name} 0")]
                client.call("BGREWRITEAOF")
                self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in client.pipeline(
                    [*edits * 20, ("INFO", "persistence")])[-1].value, 60, 0))
                client = self.restart(server, client)

    def test_the_log_does_not_depend_on_unicode(self):
        paths = ("$[?@ =~ '(?i)É']", r"$[?match(@, '\\p{Lu}')]", "$[?search(@, $.pattern)]")
        with start_server(*self.OPTIONS, "--log-compression", "no") as server:
            client = self.enterContext(server.client(60))
            for key, size in zip(self.KEYS, (0, 1000, MB)):
                text = json.dumps({"a": "é", "b": "Ü", "pattern": "^.z", "pad": "x" * size})
                self.assertEqual(client.pipeline([
                    ("JSON.SET", key, "$", text), ("JSON.SET", key, paths[0], '"az"'),
                    ("JSON.MSET", key, paths[1], 1), ("JSON.SET", key, paths[2], 2),
                    ("JSON.SET", key, "$[?@ == 2]", 3)]), [OK] * 5)
            self.restart(server, client)
            logs = b"".join(file.read_bytes() for file in Path(server.directory).rglob("*")
                            if file.is_file())
            self.assertEqual([path for path in (*paths, "$[?@ == 2]") if path.encode() in logs],
                             ["$[?@ == 2]"])


if __name__ == "__main__":
    run()
