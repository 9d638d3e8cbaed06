#!/usr/bin/python3
"""Data comes from Redis and Valkey and goes back: rdb-import and rdb-export, key by key.

    test/e2e/rdb_files.py --server build/release/gofish --tools build/release/tools [--cores 2]

Every type in every form that redis-server 7.0 and valkey-server 8 write, and, by hand, in those that
older ones wrote; redis-server reads those too, and says what is right.
"""

import json
import os
import re
import shutil
import socket
import stat
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
import unittest

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder)
                for folder in ("", "differential")]

from spread_nodes import Spread
from support import rdb_old as old
from support import rdb_samples, resp
from support.fixture import run, shell, start_server
from support.rdb_keys import NUMBERS, PACKED, PLAIN, SIZES, content, digests, fill, noise, text
from support.server import Server, free_port


def tools_from(arguments):
    """Take `--tools FOLDER` out of the command line."""
    if "--tools" not in arguments:
        sys.exit("where are rdb-import and rdb-export? give --tools FOLDER")
    at = arguments.index("--tools")
    folder = arguments[at + 1]
    del arguments[at:at + 2]
    return folder


def old_records():
    """A key in each form that servers before 7.0 wrote."""
    words = [b"field", b"value", text(253), text(254), b"", text(300), b"7", b"-7"]
    items = [*NUMBERS, *(text(size) for size in SIZES if size)]
    scores = [b"half", b"0.5", b"one", 1, b"large", b"1e+300"]
    entry_id = struct.pack(">QQ", 1000, 1)
    entries = old.listpack([2, 1, 2, b"a", b"b", 0, 2, 0, 0, b"1", b"2", 5,
                            3, 0, 5, b"gone", b"gone", 5, 0, 1, 1, 1, b"c", b"3", 6])
    group = old.string(b"group") + old.length(1000) + old.length(1) + old.length(1) + entry_id + \
        struct.pack("<Q", 1600000000000) + old.length(3) + old.length(1) + old.string(b"ann") + \
        struct.pack("<Q", 1600000000000) + old.length(1) + entry_id
    return [
        old.record(old.HASH_ZIPMAP, b"zipmap", old.string(old.zipmap(words))),
        old.record(old.HASH_ZIPLIST, b"hash", old.string(old.ziplist(words))),
        old.record(old.LIST_ZIPLIST, b"list", old.string(old.ziplist(items))),
        old.record(old.LIST_QUICKLIST, b"quicklist",
                   old.texts([old.ziplist(items), old.ziplist([1, 2, b"three"])])),
        old.record(old.ZSET_ZIPLIST, b"zset", old.string(old.ziplist(scores))),
        old.record(old.ZSET, b"scores", old.length(3) + b"".join(
            old.string(b"%d" % at) + old.score(number)
            for at, number in enumerate((0.1, float("inf"), float("-inf"))))),
        old.record(old.SET_INTSET, b"intset", old.string(old.intset(8, NUMBERS))),
        old.EXPIRE_S + struct.pack("<I", 2 ** 31 - 1) + old.record(old.STRING, b"later",
                                                               old.string(b"there")),
        old.EXPIRE_S + struct.pack("<I", 1) + old.record(old.STRING, b"gone", old.string(b"")),
        old.DATABASE + old.length(3),
        old.record(old.STREAM, b"stream", old.length(1) + old.string(entry_id) +
                   old.string(entries) + old.length(2) + old.length(1001) + old.length(2) +
                   old.length(1) + group),
    ]


class Peer(resp.Client):
    """Who has connected to us; a request is read like a reply."""

    def __init__(self, sock):
        self.sock, self.buffer, self.offset = sock, bytearray(), 0


def spelled(reply):
    """A reply as the server wrote it."""
    if reply.kind == "*" and reply.value is not None:
        return b"*%d\r\n" % len(reply.value) + b"".join(map(spelled, reply.value))
    if reply.kind in "*$":
        return b"%c%d\r\n" % (ord(reply.kind), -1) if reply.value is None else \
            b"$%d\r\n%s\r\n" % (len(reply.value), reply.value)
    value = reply.value if isinstance(reply.value, bytes) else b"%d" % reply.value
    return reply.kind.encode() + value + b"\r\n"


class Between(threading.Thread):
    """Stands between one client and a server, and calls `after` with each request that was answered.
    What that returns, if anything, is told instead of the answer."""

    def __init__(self, server, after):
        super().__init__(daemon=True)
        self.server, self.after = server, after
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.start()

    def run(self):
        with self.listener, Peer(self.listener.accept()[0]) as peer, self.server.client() as server:
            try:
                while True:
                    words = [word.value for word in peer.read().value]
                    reply = server.call(*words)
                    peer.send_raw(spelled(self.after(words) or reply))
            except resp.Closed:
                pass


class Files(unittest.TestCase):
    """Each test has its own servers and a folder for files."""

    maxDiff = 2000

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="gofish-rdb-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.path = os.path.join(self.folder, "dump.rdb")

    def tool(self, name, server, *options, status=0):
        """Run rdb-import or rdb-export on the file; gives what it said."""
        done, out, err = shell([os.path.join(TOOLS, name), self.path, "--port", server.port,
                                *options], timeout=60)
        self.assertEqual(done, status, out + err)
        return out + err

    def assert_content(self, expected, server):
        with server.client() as client:
            found = content(client)
        self.assertEqual(sorted(expected), sorted(found))
        for key, value in expected.items():
            self.assertEqual(value, found[key], key)

    def load(self, binary="redis-server"):
        """A server that starts with the file."""
        return Server(shutil.which(binary), "--dir", self.folder, port=free_port())

    def there_and_back(self, binary, *options):
        with Server(shutil.which(binary), "--dir", self.folder, "--enable-debug-command", "yes",
                    *options) as origin, origin.client() as client:
            # Larger elements of lists are not in a listpack.
            client.call("DEBUG", "QUICKLIST-PACKED-THRESHOLD", "20000b")
            fill(client)
            self.assertEqual(client.call("SAVE"), resp.OK)
            expected = content(client)
        with start_server() as server:
            said = self.tool("rdb-import", server)
            self.assertIn(f"{len(expected)} keys loaded", said)
            self.assert_content(expected, server)
            os.remove(self.path)
            self.tool("rdb-export", server)
        with self.load() as reference:
            self.assert_content(expected, reference)

    def test_redis(self):
        self.there_and_back("redis-server")

    def test_redis_with_large_forms(self):
        self.there_and_back("redis-server", *PLAIN)

    def test_redis_with_packed_forms(self):
        self.there_and_back("redis-server", *PACKED)

    def test_valkey(self):
        self.there_and_back("valkey-server")

    def test_valkey_with_packed_forms(self):
        self.there_and_back("valkey-server", *PACKED, "--set-max-listpack-entries", "100000",
                            "--set-max-listpack-value", "100000")

    def write(self, *records, version=6, **options):
        with open(self.path, "wb") as file:
            file.write(old.dump(version, *records, **options))

    def test_forms_of_older_servers(self):
        """redis-server reads them, too, and says what they mean."""
        self.write(*old_records(), version=9)
        with self.load() as reference, reference.client() as client:
            expected = content(client)
        self.assertEqual(len(old_records()) - 2, len(expected))   # one had expired; a database
        with start_server() as server:
            self.assertIn("1 keys had expired", self.tool("rdb-import", server))
            self.assert_content(expected, server)

    def test_fields_that_expire(self):
        """Valkey 9 has them. One whose time has come does not arrive."""
        later_ms = 10 ** 13
        self.write(old.record(22, b"hash", old.length(3) + b"".join(
            old.string(field) + old.string(b"v") + struct.pack("<q", expiry)
            for field, expiry in ((b"kept", -1), (b"brief", later_ms), (b"gone", 5)))), version=80)
        with start_server() as server, server.client() as client:
            self.tool("rdb-import", server)
            self.assertEqual(resp.plain(client.call("HPEXPIRETIME", "hash", "FIELDS", 3, "kept",
                                                    "brief", "gone")), [-1, later_ms, -2])

    def test_fields_that_lose_their_expiry(self):
        """The file cannot have it, and rdb-export says so when there was any."""
        with start_server() as server, server.client() as client:
            client.call("HSET", "hash", "field", 1)
            self.assertNotIn("expiry", self.tool("rdb-export", server))
            client.call("HEXPIRE", "hash", 1000, "FIELDS", 1, "field")
            self.assertIn("fields of up to 1 hashes", self.tool("rdb-export", server, "--accept", "field-expiry"))
            self.assertEqual(self.tool("rdb-export", server, "--quiet", "--accept", "field-expiry"), "")

    def test_members_that_lose_their_expiry(self):
        with start_server() as server, server.client() as client:
            client.pipeline([("SADD", "set", "kept"), ("SADDEX", "set", "EX", 9999, "MEMBERS", 1, "brief")])
            self.assertIn("members of 1 sets", self.tool("rdb-export", server, "--accept", "member-expiry"))
            self.tool("rdb-import", server, "--replace")
            self.assertEqual(resp.plain(client.call("STTL", "set", "MEMBERS", 2, "kept", "brief")), [-1, -1])

    def test_a_loss_must_be_accepted(self):
        with start_server() as server, server.client() as client:
            for loss, line in {"field-expiry": "HSETEX k EX 9999 FIELDS 1 f v", "trees": "REV.SET k /a 1",
                               "member-expiry": "SADDEX k EX 9999 MEMBERS 1 m",
                               "stream-marks": "XADD k IDMP p i * f v",
                               "old-streams": "XADD k * f " + "v" * 16378}.items():
                client.pipeline([("FLUSHALL",), line.split()])
                self.assertRegex(self.tool("rdb-export", server, status=1), f"key 'k' .* --accept {loss}")
                self.assertFalse(os.path.exists(self.path))
                self.tool("rdb-export", server, "--accept", "moves," + loss)
                os.remove(self.path)
            self.tool("rdb-export", server, "--accept", "anything", status=2)

    def test_a_server_that_hides_something_gives_no_file(self):
        with start_server("--disabled-commands", "PEXPIRETIME", "--renamed-commands", "FUNCTION other",
                          "--cluster-enabled", "yes", cores=2) as server, server.client() as client:
            core_port = resp.plain(client.call("CLUSTER", "SLOTS"))[0][2][1]
            self.assertIn("one core", self.tool("rdb-export", server, "--port", core_port, status=1))
            client.call("SETEX", "k", 9999, 1)
            self.assertIn("PEXPIRETIME", self.tool("rdb-export", server, status=1))
            client.call("other", "LOAD", "#!lua name=a\nredis.register_function('f', function() end)")
            self.assertIn("FUNCTION DUMP", self.tool("rdb-export", server, status=1))

    def test_any_node_gives_all_databases_and_notices_a_move(self):
        with Spread(partitions=8, election_ms=3000) as cluster:
            cluster.wait_settled()
            old_name, new_name = cluster.key_on(cluster[1]), cluster.key_on(cluster[2])
            with cluster[1].client() as client:
                client.pipeline([("FLUSHALL",), ("SELECT", 9), ("SET", old_name, 1)])
                self.assertIn(": 1 keys", self.tool("rdb-export", cluster[0]))

                def move(words):
                    if words == [b"SELECT", b"9"]:
                        client.call("RENAME", old_name, new_name)

                self.assertIn("--accept moves", self.tool("rdb-export", Between(cluster[0], move), status=1))

    def test_who_cannot_notice_a_move_must_accept_it(self):
        with start_server() as server, server.client() as client:
            client.pipeline([("SET", "k", 1), "ACL SETUSER reader on >sesame ~* +@all -replconf".split()])
            login = ("--user", "reader", "--password", "sesame")
            self.assertRegex(self.tool("rdb-export", server, *login, status=1), r"\+replconf.* --accept moves")
            self.assertEqual(os.listdir(self.folder), [])
            self.assertIn(": 1 keys", self.tool("rdb-export", server, *login, "--accept", "moves"))

    def test_consumers_keep_their_times(self):
        self.write(old_records()[-1], version=9)
        with start_server() as server, server.client() as client:
            self.tool("rdb-import", server)
            [consumer] = resp.plain(client.call("XINFO", "CONSUMERS", "stream", "group"))
            self.assertGreater(consumer[consumer.index(b"idle") + 1], 10 ** 10)

    def test_fields_that_keep_their_expiry(self):
        with start_server() as server, server.client() as client:
            fill(client, field_expiry=True)
            expected = content(client)
            for version, header in (12, b"REDIS0012"), (80, b"VALKEY080"):
                self.assertNotIn("left out", self.tool("rdb-export", server, "--version", version))
                with open(self.path, "rb") as file:
                    self.assertEqual(file.read(9), header)
                client.call("FLUSHALL")
                self.tool("rdb-import", server)
                self.assert_content(expected, server)
            self.tool("rdb-export", server, "--version", 9, status=2)

    def test_later_versions(self):
        """They are refused only at a type that is not known. Redis's are not Valkey's."""
        good = old.record(old.STRING, b"key", old.string(b"value"))
        with start_server() as server:
            for version, unknown in (15, 40), (79, 99), (81, 24), (999, 23):
                self.write(good, version=version)
                self.assertIn("1 keys loaded", self.tool("rdb-import", server, "--replace"))
                self.write(good, old.record(unknown, b"new", bytes(9)), version=version)
                self.assertIn(f"offset 20: type {unknown} of RDB version {version} is not known",
                              self.tool("rdb-import", server, "--replace", status=1))

    def test_files_of_newer_servers(self):
        with start_server() as server, server.client() as client:
            for name, sample in rdb_samples.load().items():
                with self.subTest(name):
                    with open(self.path, "wb") as file:
                        file.write(sample.file)
                    client.call("FLUSHALL")
                    self.tool("rdb-import", server)
                    self.assertEqual(digests(client), sample.digests)

    def test_damaged_files_change_nothing(self):
        self.write(old.record(old.STRING, b"good", old.string(b"value")), *old_records(), version=9)
        with open(self.path, "rb") as file:
            whole = file.read()
        with start_server() as server, server.client() as client:
            for name, data in {
                    "cut": whole[:len(whole) // 2], "cut before its end": whole[:-9],
                    "longer": whole + b"more", "a bit": whole[:22] + b"V" + whole[23:],
                    "no dump": b"Dear friend", "another version": b"REDIS0099" + whole[9:],
                    "empty": b""}.items():
                with self.subTest(name):
                    with open(self.path, "wb") as file:
                        file.write(data)
                    said = self.tool("rdb-import", server, status=1)
                    self.assertIn("offset" if data else "empty", said)
            self.assertEqual(client.call("DBSIZE"), resp.number(0))

    def test_modules_and_functions(self):
        """What no other server can have is refused with its name, or left out when told to."""
        module = sum((ord(c) - ord("A")) << 58 - 6 * at for at, c in enumerate("TREETYPES"))
        data = b"\x81" + struct.pack(">Q", module | 1) + b"\x02\x07\x05" + old.string(b"x") + b"\x00"
        self.write(b"\xf7" + data, b"\xf5" + old.string(b"#!lua name=mine"),
                   old.record(old.STRING, b"a", old.string(b"1")), old.record(7, b"a tree", data),
                   old.record(old.STRING, b"b", old.string(b"2")), version=11)
        with start_server() as server, server.client() as client:
            self.assertIn("'TREETYPES'", self.tool("rdb-import", server, status=1))
            self.assertEqual(client.call("DBSIZE"), resp.number(0))
            said = self.tool("rdb-import", server, "--skip-modules", status=3)
            self.tool("rdb-import", server, "--skip-modules", "--skip-functions", "--replace")
            self.assertIn("left out: 2 values of modules", said)
            self.assertIn("left out: 1 libraries of functions", said)
            self.assertEqual(client.call("MGET", "a", "b", "a tree"),
                             resp.array(resp.bulk(1), resp.bulk(2), resp.NULL_BULK))
            self.write(old.record(7, b"a tree", data), version=11)
            self.assertIn("'a tree'", self.tool("rdb-import", server, status=1))

    def test_function_libraries_there_and_back(self):
        source = "#!lua name=mine\nredis.register_function('f', function() return 7 end)" + " " * 999
        listing = ("FUNCTION", "LIST", "WITHCODE")
        for binary in ("redis-server", "valkey-server"):
            with self.load(binary) as origin, origin.client() as client:
                expected = client.pipeline([("FUNCTION", "LOAD", source), ("SAVE",), listing])[-1]
            with start_server() as server, server.client() as client:
                self.assertIn("1 libraries of functions loaded", self.tool("rdb-import", server))
                self.assertEqual(client.call(*listing), expected)
                client.call("FUNCTION", "LOAD", "REPLACE", source.replace("7", "8"))
                self.assertIn("'mine' already exists", self.tool("rdb-import", server, "--quiet", status=3))
                self.tool("rdb-import", server, "--replace")
                self.tool("rdb-import", server)   # the same library is there
                os.remove(self.path)
                self.tool("rdb-export", server)
            with self.load(binary) as target, target.client() as client:
                self.assertEqual(client.call("FCALL", "f", 0), resp.number(7))
            os.remove(self.path)

    def test_databases_that_have_keys(self):
        """Nothing is mixed or replaced unless that is said."""
        self.write(old.record(old.LIST, b"list", old.texts([b"new"])),
                   old.DATABASE + old.length(1), old.record(old.STRING, b"one", old.string(b"1")))
        with start_server() as server, server.client() as client:
            client.call("RPUSH", "list", "old")
            client.call("SET", "other", "old")
            self.assertIn("database 0 of the server has 2 keys",
                          self.tool("rdb-import", server, status=1))
            self.tool("rdb-import", server, "--db-map", "0:7,1:5")
            self.assertIn("two databases", self.tool("rdb-import", server, "--db-map", "0:2,1:2",
                                                     status=1))
            self.tool("rdb-import", server, "--replace")
            self.tool("rdb-import", server, "--db-map", "0:99", "--replace", status=1)
            self.tool("rdb-import", server, "--db-map", "x", status=2)
            found = {key: value[2] for key, value in content(client).items()}
            self.assertEqual(found, {(0, b"list"): [b"new"], (0, b"other"): b"old",
                                     (1, b"one"): b"1", (7, b"list"): [b"new"], (5, b"one"): b"1"})

    def test_wrong_arguments(self):
        """They are refused before anything else is done; `-h` tells what there is."""
        for options, why in ((("--port", 73746), "1 to 65535"), (("--port", 0), "1 to 65535"),
                             (("--port", "redis"), "1 to 65535"), (("--db-map", "x"), "0:3,1:4"),
                             (("--db-map", "0:1,0:2"), "twice where database 0 goes")):
            with self.subTest(options):
                status, _, said = shell([os.path.join(TOOLS, "rdb-import"), self.path, *options])
                self.assertEqual(status, 2)
                self.assertIn(why, said)
        for name in "rdb-import", "rdb-export":
            self.assertIn(f"usage: {name}", shell([os.path.join(TOOLS, name), "-h"])[1])

    def test_keys_that_change_meanwhile(self):
        """A value comes with its own expiry, whatever becomes of the key between two requests."""
        changes = {b"brief": ("SET", "brief", "new", "PX", 10 ** 8), b"kept": ("SET", "kept", "new"),
                   b"list": ("LPUSH", "list", "new"), b"gone": ("DEL", "gone")}
        with start_server() as server, server.client() as client:
            client.pipeline([("SET", "brief", "old"), ("SET", "kept", "old", "PX", 10 ** 8),
                             ("SET", "list", "old"), ("SET", "gone", "old", "PX", 10 ** 8)])

            def change(words):
                """After the first question for a key's expiry it is another one."""
                if words[0] == b"PEXPIRETIME" and words[1] in changes:
                    client.pipeline([("DEL", words[1]), changes.pop(words[1])])

            self.tool("rdb-export", Between(server, change))
            self.assertEqual(changes, {})
            with self.load() as reference:
                self.assert_content(content(client), reference)

    def test_server_of_an_earlier_version(self):
        """DUMP is answered with what that version answered."""
        path = os.path.join(os.path.dirname(__file__), "data", "4e293eb-log-2.tar.xz")
        with tarfile.open(path) as archive:
            dumps = {key.encode(): bytes.fromhex(dump)
                     for key, dump in json.load(archive.extractfile("dumps.json")).items()}

        def old_answer(words):
            return resp.bulk(dumps[words[1]]) if words[0] == b"DUMP" else None

        with start_server() as server, server.client() as client, start_server() as copy:
            replies = client.pipeline([("RESTORE", key, 0, dump) for key, dump in dumps.items()])
            self.assertEqual(set(replies), {resp.OK})
            self.tool("rdb-export", Between(server, old_answer), "--version", 12)
            self.tool("rdb-import", copy)
            self.assert_content(content(client), copy)

    def test_server_that_loads(self):
        """Both wait until it serves, and say so once."""
        def after(_):
            return loading.pop() if loading else None

        self.write(old.record(old.STRING, b"key", old.string(b"value")))
        with start_server() as server, server.client() as client:
            for name in "rdb-import", "rdb-export":
                loading = [resp.error("LOADING its log")] * 4
                said = self.tool(name, Between(server, after))
                self.assertIn("1 keys", said)
                self.assertEqual(said.count("is loading"), 1, said)
                self.assertEqual(client.call("DBSIZE"), resp.number(1))

    def test_fifo(self):
        """It is written into, and stays one."""
        fifo = os.path.join(self.folder, "fifo")
        os.mkfifo(fifo)
        with start_server() as server, server.client() as client, open(self.path, "wb") as file:
            client.pipeline([("SET", f"key {i}", noise(1000)) for i in range(300)])
            with subprocess.Popen(["timeout", "60", "cat", fifo], stdout=file) as cat:
                self.path, path = fifo, self.path
                said = self.tool("rdb-export", server)
                self.path = path
            self.assertEqual(cat.returncode, 0, said)
            self.assertTrue(stat.S_ISFIFO(os.stat(fifo).st_mode))
            self.assertIn("300 keys", self.tool("rdb-import", server, "--check"))

    def test_standard_output(self):
        """Nothing but the file is in it."""
        out = os.path.join(self.folder, "out")
        os.symlink("/proc/self/fd/1", out)   # as /dev/stdout is, which a mistake would replace
        with start_server() as server, open(self.path, "wb") as file:
            done = subprocess.run([os.path.join(TOOLS, "rdb-export"), out, "--port",
                                   str(server.port)], capture_output=True, timeout=60, check=True)
            file.write(done.stdout)
            file.flush()
            self.assertIn(b"0 keys", done.stderr)
            self.assertIn("0 keys", self.tool("rdb-import", server, "--check"))

    def test_link(self):
        """The file that it leads to is replaced, not the link."""
        target = os.path.join(self.folder, "target.rdb")
        with open(target, "wb"), start_server() as server:
            os.symlink(target, self.path)
            self.tool("rdb-export", server)
            self.assertTrue(os.path.islink(self.path))
            self.assertIn("0 keys", self.tool("rdb-import", server, "--check"))

    def test_passwords_and_refusals(self):
        value = old.string(noise(9000))
        self.write(*(old.record(old.STRING, b"key %d" % i, value) for i in range(3000)),
                   checksum=False)
        with start_server("--maxmemory", "24mb", password="secret") as server:
            self.assertIn("NOAUTH", self.tool("rdb-import", server, status=1))
            self.assertIn("password", self.tool("rdb-import", server, "--password", "x", status=1))
            said = self.tool("rdb-import", server, "--password", "secret", status=3)
            self.assertRegex(said, r"refused key 'key \d+': OOM")
            with server.client() as client:
                loaded = client.pipeline([("AUTH", "secret"), ("DBSIZE",)])[1].value
            self.assertLessEqual(int(re.search(r"(\d+) of 3000 keys are loaded", said)[1]), loaded)
            self.assertIn("3000 keys", self.tool("rdb-import", server, "--check"))
            self.tool("rdb-export", server, "--password", "secret", "--accept", "partial")   # a full server can be left
            self.assertNotIn("3000 keys", self.tool("rdb-import", server, "--check"))
        self.assertIn("no server", self.tool("rdb-import", server, status=1))


if __name__ == "__main__":
    TOOLS = tools_from(sys.argv)
    run()
