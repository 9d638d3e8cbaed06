#!/usr/bin/python3
"""Keys are copied with DUMP and RESTORE between go-fish, Redis and Valkey, in both directions.

    test/e2e/dump_restore.py --server build/release/gofish [--cores 2]
"""

import os
import shutil
import struct
import sys
import unittest

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder)
                for folder in ("", "differential")]

from support import rdb_keys as keys
from support import rdb_old as old
from support import rdb_samples, resp
from support.fixture import ServerCase, run, start_server
from support.server import Server

BAD_FORMAT = resp.error("ERR Bad data format")


def raw_id(ms):
    return struct.pack(">QQ", ms, 0)


def stream(*groups, ids=(1, 2), length=2, last=2):
    """A value of the first type of streams. Ids are their milliseconds."""
    entries = [word for ms in ids for word in (2, ms, 0, b"v", 4)]
    node = old.string(raw_id(0)) + old.string(old.listpack([len(ids), 0, 1, b"f", 0, *entries]))
    return b"\1" + node + b"".join(map(old.length, (length, last, 0, len(groups)))) + b"".join(groups)


def group(pending=(), *consumers):
    """consumers: each a name and its ids."""
    return (old.string(b"g") + bytes([2, 0, len(pending)])
            + b"".join(raw_id(ms) + bytes(8) + b"\1" for ms in pending) + bytes([len(consumers)])
            + b"".join(old.string(name) + bytes(8) + bytes([len(ids)]) + b"".join(map(raw_id, ids))
                       for name, *ids in consumers))


class Copies(ServerCase):
    def there_and_back(self, binary, *options):
        with Server(shutil.which(binary), "--sanitize-dump-payload", "yes", *options) as peer, \
                peer.client() as theirs:
            keys.fill(theirs)
            expected = keys.digests(theirs)
            keys.restore(self.client, keys.dumps(theirs))
            self.assertEqual(keys.digests(self.client), expected)
            theirs.call("FLUSHALL")
            keys.restore(theirs, keys.dumps(self.client))
            self.assertEqual(keys.digests(theirs), expected)

    def test_redis(self):
        self.there_and_back("redis-server")

    def test_redis_with_packed_forms(self):
        self.there_and_back("redis-server", *keys.PACKED)

    def test_valkey(self):
        self.there_and_back("valkey-server")

    def test_payloads_of_newer_servers(self):
        for name, sample in rdb_samples.load().items():
            with self.subTest(name):
                self.client.call("FLUSHALL")
                keys.restore(self.client, sample.dumps)
                self.assertEqual(keys.digests(self.client), sample.digests)

    def test_the_oldest_version_that_holds_a_value(self):
        for version, command in ((6, "SET a 10"), (6, "RPUSH l x"), (6, "SADD s x"),
                                 (6, "ZADD z 0.1 x"), (6, "HSET h f v"),
                                 (12, "HEXPIRE h 9999 FIELDS 1 f"), (6, "HPERSIST h FIELDS 1 f"),
                                 (9, "XADD x 1 f v"), (10, "XDEL x 1")):
            _, dump = self.client.pipeline([command.split(), ("DUMP", command.split()[1])])
            self.assertEqual(dump.value[-10:-8], struct.pack("<H", version), command)
        self.check(resp.bulk(old.payload(6, old.STRING, b"\xc0\x0a")), "DUMP", "a")

    def test_consumers_keep_their_times(self):
        self.client.pipeline(list(keys.streams()))
        self.check(resp.OK, "RESTORE", "copy", 0, self.client.call("DUMP", "stream:long").value)
        self.check(self.client.call("XINFO", "STREAM", "stream:long", "FULL"),
                   "XINFO", "STREAM", "copy", "FULL")

    def test_entries_that_xnack_released_stay_pending(self):
        """The payload is of Redis 8.8: of two pending entries, the first was released."""
        self.check(resp.OK, "RESTORE", "x", 0, bytes.fromhex(
            "1b01100000000000000001000000000000000028280000000f0002010001010181660200010201000100"
            "0181760204010201010100018176020401ff020200010000000201016702000202000000000000000100"
            "0000000000000000000000000000000100000000000000020000000000000000d958acaba20100000101"
            "03616e6ed958acaba2010000d958acaba201000001000000000000000200000000000000000100000000"
            "000000010000000000000000406440640000000e004e104d1044e22bae"))
        pending = resp.plain(self.client.call("XPENDING", "x", "g", "-", "+", 9))
        self.assertEqual([entry[:2] for entry in pending], [[b"1-0", b""], [b"2-0", b"ann"]])
        self.assertEqual(pending[0][2], -1)

    def test_released_entries_and_idempotent_ids_are_copied(self):
        ids = [self.client.call("XADD", "x", "IDMP", "p", "early", "*", "f", "v").value]
        self.check(resp.OK, "XCFGSET", "x", "IDMP-DURATION", 86400)
        ids += [self.client.call("XADD", "x", "IDMP", "p", n, "*", "f", "v").value for n in (1, 2)]
        for name in "ann", "":
            self.check(resp.OK, "XGROUP", "CREATE", "x", name, 0)
            self.client.call("XREADGROUP", "GROUP", name, name, "STREAMS", "x", ">")
            self.check(resp.number(2), "XNACK", "x", name, "FAIL", "IDS", 2, ids[2], ids[0])
        self.check(resp.OK, "RESTORE", "restored", 0, self.client.call("DUMP", "x").value)
        self.check(resp.number(1), "COPY", "x", "copied")
        for key in "restored", "copied":
            self.check(self.client.call("XINFO", "STREAM", "x", "FULL"),
                       "XINFO", "STREAM", key, "FULL")
            self.check(resp.bulk(ids[1]), "XADD", key, "IDMP", "p", 1, "*", "f", "v")
            (_, entries), = resp.plain(self.client.call(
                "XREADGROUP", "GROUP", "ann", "bob", "CLAIM", 10 ** 9, "STREAMS", key, ">"))
            self.assertEqual([entry[0] for entry in entries], [ids[2], ids[0]])

    def test_a_hash_whose_fields_have_all_expired(self):
        self.client.call("SET", "key", "old")
        payload = old.payload(12, 24, struct.pack("<Q", 5) + b"\1\1\1f\1v")
        self.check(resp.OK, "RESTORE", "key", 0, payload, "REPLACE")
        self.check(resp.number(0), "EXISTS", "key")

    def test_hashes_of_the_release_candidates_of_redis_7_4(self):
        """Redis 8.8 still loads them. Their times are absolute, and the earliest is not in front."""
        later_ms = 10 ** 13
        for kind, value in (
                (22, b"\3\0\1a\1v" + old.length(later_ms) + b"\1b\1v\5\1c\1v"),
                (23, old.string(old.listpack([b"c", b"v", 5, b"b", b"v", later_ms, b"a", b"v", 0])))):
            self.check(resp.OK, "RESTORE", "key", 0, old.payload(12, kind, value), "REPLACE")
            self.check(resp.array(*map(resp.number, (-1, later_ms, -2))),
                       "HPEXPIRETIME", "key", "FIELDS", 3, "a", "b", "c")

    def test_the_counters_of_a_stream_do_not_wrap(self):
        """A stream with more entries than were ever added would not load again."""
        empty = bytes(8) + old.length(2 ** 64 - 1) + b"\0"
        self.check(resp.OK, "RESTORE", "x", 0, old.payload(10, 19, empty))
        self.check(resp.OK, "XGROUP", "CREATE", "x", "g", 0, "ENTRIESREAD", 2 ** 63 - 1)
        self.check(resp.bulk("1-0"), "XADD", "x", 1, "f", "v")
        self.client.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">")
        self.check(resp.OK, "RESTORE", "copy", 0, self.client.call("DUMP", "x").value)
        self.assertIn(2 ** 63 - 1, resp.plain(self.client.call("XINFO", "GROUPS", "copy"))[0])

    def test_bad_values_change_nothing(self):
        self.check(resp.OK, "RESTORE", "key", 0,
                   old.payload(9, old.STREAM, stream(group([1, 2], (b"a", 1), (b"b", 2)))))
        before = self.client.call("DUMP", "key")
        many = [b"m%d" % i for i in range(1000)]
        for name, (kind, value) in {
                "unknown type": (99, b"\0"),
                "a module's": (7, b"\1\0"),
                "too short": (old.STRING, b"\2a"),
                "too long": (old.STRING, b"\1ab"),
                "huge count": (old.LIST, old.length(2 ** 60) + b"\1a"),
                "huge when expanded": (old.STRING, b"\xc3\2" + old.length(2 ** 40) + b"\0a"),
                **{f"empty {kind}": (kind, b"\0") for kind in (1, 2, 3, 4, 5, 14, 18)},
                "member twice": (old.SET, old.texts([b"1", b"1"])),
                "member twice among many": (old.SET, old.texts([*many, b"m0"])),
                "field twice": (old.HASH, b"\2\1f\1v\1f\1w"),
                "two scores": (old.ZSET, b"\2\1m" + old.score(1) + b"\1m" + old.score(2)),
                "NaN": (5, b"\1\1m" + struct.pack("<d", float("nan"))),
                "NaN as text": (17, old.string(old.listpack([b"m", b"nan"]))),
                "half a pair": (16, old.string(old.listpack([b"f"]))),
                "id 0-0": (old.STREAM, stream(ids=(0, 1))),
                "ids in no order": (old.STREAM, stream(ids=(2, 1))),
                "wrong length": (old.STREAM, stream(length=3)),
                "last id too low": (old.STREAM, stream(last=1)),
                "group twice": (old.STREAM, stream(group(), group())),
                "consumer twice": (old.STREAM, stream(group([], (b"a",), (b"a",)))),
                "pending twice": (old.STREAM, stream(group([1, 1]))),
                "two owners": (old.STREAM, stream(group([1], (b"a", 1), (b"b", 1)))),
                "not pending": (old.STREAM, stream(group([1], (b"a", 2))))}.items():
            with self.subTest(name):
                self.check(BAD_FORMAT, "RESTORE", "key", 0, old.payload(11, kind, value), "REPLACE")
        self.check(before, "DUMP", "key")

    def test_compression_does_not_get_around_the_size_limit(self):
        packed = b"\0a" + b"\xe0\xff\0" * 4000   # each repeats 264 bytes
        payload = old.payload(6, old.STRING, b"\xc3" + old.length(len(packed))
                              + old.length(1 + 264 * 4000) + packed)
        self.check(resp.OK, "RESTORE", "key", 0, payload)
        with start_server("--proto-max-bulk-len", "1mb") as server, server.client() as client:
            self.check(BAD_FORMAT, "RESTORE", "key", 0, payload, client=client)


class Log(unittest.TestCase):
    def test_a_replay_makes_the_same_values(self):
        """To the order of their elements, though the first run paused and had other limits."""
        sample = rdb_samples.load()["redis-server-7.4.7"]
        with start_server("--command-slice-elements", 50, "--set-max-intset-entries", 2) as server:
            with server.client() as client:
                keys.restore(client, sample.dumps)
                before = list(keys.dumps(client))
            server.end()
            server.restart()
            with server.client() as client:
                self.assertEqual(keys.digests(client), sample.digests)
                self.assertTrue(list(keys.dumps(client)) == before)


if __name__ == "__main__":
    run()
