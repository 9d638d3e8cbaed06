#!/usr/bin/python3
"""What docs/feed.md says. feed_copies.py has random commands under faults."""

import binascii
import os
import select
import socket
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                  # noqa: E402
from spread_nodes import Convertible, Spread, info                 # noqa: E402
from spread_placement import rows                                  # noqa: E402
from support import resp                                           # noqa: E402
from support.fixture import eventually, run, shell, start_server   # noqa: E402
from support.server import COLD, COLD_OPTIONS, Server              # noqa: E402
from support.stored import FAR_MS                                  # noqa: E402

PATIENCE_S = 60
DETAILS = "value", "json", "command", "dump", "large"


def text_of(value):
    if isinstance(value, list):
        return list(map(text_of, value))
    return value.decode("latin-1") if isinstance(value, bytes) else value


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def command(line):
    return text_of(resp.encode(line.split()))


def detail_of(entry):
    return next((name for name in DETAILS if name in entry), None)


def arrived(client):
    try:
        return client.sock.recv(1 << 16, socket.MSG_PEEK) if select.select([client.sock], [], [], 0)[0] else b""
    except ConnectionError:
        return b""


class Case(unittest.TestCase):
    def start(self, *options):
        self.use(self.enterContext(start_server(*options)))

    def use(self, server):
        self.server, self.client = server, self.enterContext(server.client(PATIENCE_S))

    def restart(self, *options):
        self.server.restart(*options)
        self.use(self.server)

    def send(self, *requests):
        """Each is a line, or its words. Returns the last reply."""
        replies = self.client.pipeline([it.split() if isinstance(it, str) else it for it in requests])
        self.assertEqual([reply for reply in replies if reply.is_error()], [])
        return text_of(resp.plain(replies[-1]))

    def refuses(self, text, line, *words):
        reply = self.client.call(*line.split(), *words)
        self.assertTrue(reply.is_error() and text.encode() in reply.value, (line, reply))

    def wait(self, condition):
        self.assertTrue(eventually(condition, PATIENCE_S))

    def figure(self, name):
        return int(self.send("INFO everything").split(f"\n{name}:")[1].split()[0])

    def entries(self, count, stream="changes"):
        """All of them, once there are at least so many."""
        eventually(lambda: self.send(f"XLEN {stream}") >= count, PATIENCE_S)
        return [pairs(fields) for _, fields in self.send(f"XRANGE {stream} - +")]

    def check_events(self, expected, stream="changes"):
        """`expected` has the events of each key as one text. Returns the entries by key."""
        by_key = {}
        for entry in self.entries(sum(len(events.split()) for events in expected.values()), stream):
            by_key.setdefault(entry["key"], []).append(entry)
        self.assertEqual({key: " ".join(it["event"] for it in its) for key, its in by_key.items()}, expected)
        return by_key

    def block(self):
        """Hints wait until DEL changes."""
        self.send("SET changes obstacle", "FEED.CREATE changes PREFIX k VALUES")

    def count_up(self):
        self.send(*(f"INCR k{n}" for n in range(100)))

    def check_counts(self, top):
        self.send("DEL changes")
        by_key = self.check_events({f"k{n}": " ".join(["incrby"] * top) for n in range(100)})
        self.assertEqual({tuple(int(it["value"]) for it in its) for its in by_key.values()}, {tuple(range(1, top + 1))})


class Definitions(Case):
    def setUp(self):
        self.start()

    def test_the_first_example(self):
        self.send("FEED.CREATE changes PREFIX session: VALUES", "XGROUP CREATE changes workers 0 MKSTREAM",
                  "SET other 1", "SET session:7 alice EX 1")
        for read in "XREAD BLOCK 0 STREAMS changes 0", "XREADGROUP GROUP workers w BLOCK 0 STREAMS changes >":
            self.assertEqual(self.send(read)[0][1][0][1][::2], ["key", "event", "time", "id", "expires", "value"])
        written, _, expired = self.check_events({"session:7": "set expire expired"})["session:7"]
        self.assertEqual((written["value"], expired["value"]), ("alice", "alice"))
        self.assertEqual(int(written["expires"]), int(written["time"]) + 1000)
        self.assertNotEqual(written["id"], expired["id"])

    def test_the_list_survives_a_rewrite_and_a_restart(self):
        self.send("FEED.CREATE a", "FEED.CREATE gone", "FEED.DROP gone",
                  ["FEED.CREATE", "b ;%", "PREFIX", "\0\n", "PREFIX", "", *"events hx values maxlen 0".split()],
                  "BGREWRITEAOF")
        self.server.end()
        self.restart()
        self.assertEqual(list(map(pairs, self.send("FEED.LIST"))), [
            dict(stream="a", prefixes=[""], events="A", values=0, maxlen=1000000),
            dict(stream="b ;%", prefixes=["\0\n", ""], events="hx", values=1, maxlen=0)])

    def test_refusals(self):
        self.refuses("64 prefixes", "FEED.CREATE a" + " PREFIX p" * 65)
        self.refuses("letters", "FEED.CREATE a EVENTS KEA")
        self.refuses("no such feed", "FEED.DROP a")
        self.send(*(f"FEED.CREATE f{n}" + " PREFIX p" * 64 for n in range(8)), "SWAPDB 1 2")
        self.refuses("already", "FEED.CREATE f0")
        self.refuses("8 feeds", "FEED.CREATE f8")
        self.refuses("only the server", "HINTS READ p 0")
        self.refuses("script", "EVAL return(redis.call('HINTS','READ','p',0)) 0")
        self.refuses("swapped", "SWAPDB 1 0")
        self.refuses("swapped", "EVAL return(redis.call('SWAPDB',0,1)) 0")
        self.send("MULTI", "SWAPDB 0 1")
        self.refuses("swapped", "EXEC")
        self.send(*(f"FEED.DROP f{n}" for n in range(8)), "SWAPDB 0 1", "SELECT 1")
        self.refuses("database 0", "FEED.CREATE a")

    def test_each_feed_gets_its_own_keys_and_events(self):
        self.send("SET early 1", "FEED.CREATE changes", "FEED.CREATE hashes PREFIX a PREFIX ab EVENTS h VALUES",
                  "SET ab 1", "DEL ab", "HSET b f 1", "HSET ab f 1", "SELECT 1", "SET c 1", "MOVE c 0", "SELECT 0")
        self.check_events({"ab": "hset"}, "hashes")
        self.check_events({"ab": "set del hset", "b": "hset", "c": "move_to"})
        self.assertEqual({len(entry) for entry in self.entries(0)}, {4})

    def test_a_late_reader_sees_its_gap(self):
        self.send("FEED.CREATE changes MAXLEN 10", "INCR k")
        first = self.send("XREAD BLOCK 0 STREAMS changes 0")[0][1][0]
        self.send(*["INCR k"] * 999)
        self.wait(lambda: pairs(self.send("XINFO STREAM changes"))["entries-added"] == 1000)
        self.assertNotEqual(pairs(self.send("XINFO STREAM changes"))["first-entry"], first)
        self.assertIn(self.send("XLEN changes"), range(10, 111))


class Values(Case):
    def setUp(self):
        self.start()
        self.send("FEED.CREATE changes PREFIX k VALUES")

    def check_details(self, *expected):
        entries = self.entries(len(expected))
        self.assertEqual([f"{it['event']} {detail_of(it)}" for it in entries], list(expected))
        return entries

    def check_replay(self):
        """The entries make the stream k once more, in database 1."""
        looks = "XRANGE k - +", "XPENDING k g"
        right = list(map(self.send, looks))
        self.send("DEL k")
        self.wait(lambda: self.entries(1)[-1]["event"] == "del")
        entries = self.entries(1)
        self.send("SELECT 1")
        for entry in entries:
            if "command" in entry:
                self.client.send_raw(entry["command"].encode("latin-1"))
                self.assertFalse(self.client.read().is_error(), entry)
            elif "dump" in entry:
                self.send(["RESTORE", "k", 0, entry["dump"].encode("latin-1"), "REPLACE"])
        self.assertEqual(list(map(self.send, looks)), right)

    def test_each_kind(self):
        self.send("JSON.SET k $ [1]", "JSON.ARRAPPEND k $ 2", "SADD a 1 2", "RENAME a k", "SADD k 3", "SPOP k",
                  f"PEXPIREAT k {FAR_MS}", "SREM k 1 2 3", ["SET", "k", ""])
        entries = self.check_details("json.set json", "json.arrappend json", "rename_to dump", "sadd command",
                                     "spop dump", "expire None", "srem command", "del None", "set value")
        self.assertEqual([entries[1]["json"], entries[3]["command"], entries[5]["expires"], entries[8]["value"]],
                         ["[1,2]", command("SADD k 3"), str(FAR_MS), ""])

    def test_samples_and_the_steps_of_a_rule(self):
        self.send("TS.CREATE k1", "TS.CREATE k2", "TS.CREATERULE k1 k2 AGGREGATION sum 10", "TS.ADD k1 1 1",
                  "TS.MADD k1 2 1 k1 * 3")
        by_key = self.check_events({"k1": "ts.create ts.createrule:src ts.add ts.add ts.add",
                                    "k2": "ts.create ts.createrule:dest ts.add:dest"})
        self.assertEqual([list(map(detail_of, it)) for it in (by_key["k1"][1:3], by_key["k2"][1:])],
                         [["dump", "command"], ["dump", "dump"]])
        self.assertEqual([it["command"] for it in by_key["k1"][3:5]],
                         [command("TS.ADD k1 2 1"), command(f"TS.ADD k1 {by_key['k1'][4]['time']} 3")])

    def test_a_deadline_in_the_past(self):
        for write in "SET k 2 PXAT 1", "MSETEX 1 k 2 PXAT 1", "GETEX k PXAT 1", "PEXPIREAT k 1":
            self.send("SET k 1", write)
        self.check_events({"k": "set set expire expired set expire set expired set del set del"})

    def test_a_rotation_is_told_once(self):
        self.send("RPUSH k a b", "RPOPLPUSH k k")
        self.check_details("rpush command", "lpush command", "rpop None")

    def test_a_value_that_is_left_out_is_marked(self):
        self.send(["SET", "k", "x" * 65536], "APPEND k x", ["SET", "k", "x" * (1 << 20)],
                  ["RPUSH", "a", os.urandom(70000)], "RENAME a k", "RENAME k a")
        self.check_details("set value", "append command", "set large", "rename_to large", "rename_from None")

    def test_a_change_without_an_event(self):
        self.send("XGROUP CREATE k g 0 MKSTREAM", "XADD k 1 f v", "XREADGROUP GROUP g c STREAMS k >", "XACK k g 1")
        self.wait(lambda: self.entries(1)[-1]["event"] == "xack")
        self.check_replay()

    def test_an_entry_of_a_stream_keeps_its_id(self):
        self.send("XGROUP CREATE k g 0 MKSTREAM", "XADD k 5 * *", "XADD k 5-* * *", "XADD k * * *",
                  "XADD k IDMP * * * f v", *["XADD k IDMPAUTO p * f v"] * 2, f"XADD k {FAR_MS} f v",
                  "XADD k NOMKSTREAM KEEPREF MAXLEN ~ 99 LIMIT 5 * f v")
        self.check_replay()

    def test_a_claim_does_not_depend_on_when_it_is_repeated(self):
        self.send("XGROUP CREATE k g 0 MKSTREAM", "XADD k 1 f v", "XADD k 2 f v", "XCLAIM k g a 0 1 2 FORCE")
        time.sleep(0.3)
        self.send("XCLAIM k g b 200 1", "XAUTOCLAIM k g c 200 2")
        self.check_replay()

    def test_relative_times_count_from_the_entry_also_in_a_long_script(self):
        self.send("HSET k f 1",
                  ["EVAL", "for i = 1, 2000000 do end redis.call('HEXPIRE', KEYS[1], 1000, 'FIELDS', 1, 'f')", 1, "k"])
        self.assertEqual([int(self.entries(2)[1]["time"]) + 1000000], self.send("HPEXPIRETIME k FIELDS 1 f"))

    def check_no_repeat(self, expected):
        """The field that expires after the start shows that the search has come by."""
        self.check_events(expected)
        self.send("SET other 1", "WAITAOF 1 0 0")
        self.server.kill()
        self.restart()
        self.send("HSET k{tag}last f 1", "HPEXPIRE k{tag}last 300 FIELDS 1 f")
        self.wait(lambda: [self.entries(1)[-1][name] for name in ("key", "event")] == ["k{tag}last", "del"])
        self.check_events({**expected, "k{tag}last": "hset hexpire hexpired del"})

    def test_a_start_does_not_repeat_the_expiry_of_fields(self):
        """A start searches only a part of a large partition for them."""
        self.send(["MSET", *(f"{{tag}}{n}" for n in range(20000))])
        keys = {f"k{{tag}}{n}": 100 + 50 * n for n in range(20)}
        self.send(*(it for key, ms in keys.items() for it in (f"HSET {key} f 1 g 1", f"HPEXPIRE {key} {ms} FIELDS 1 f")))
        self.check_no_repeat(dict.fromkeys(keys, "hset hexpire hexpired"))

    def test_nor_of_those_that_a_write_without_effect_has_freed(self):
        self.send("HSET k{tag} f 1 g 1", "HPEXPIRE k{tag} 1 FIELDS 1 f")
        time.sleep(0.003)
        self.send("HPERSIST k{tag} FIELDS 1 f")
        self.check_no_repeat({"k{tag}": "hset hexpire hexpired"})

    def test_blocked_clients(self):
        for line in "BLPOP k1 k2 0", "BLMOVE k3 k4 LEFT LEFT 0", "BZPOPMIN k5 0":
            self.enterContext(self.server.client()).send(*line.split())
        self.wait(lambda: self.figure("blocked_clients") == 3)
        self.send("RPUSH k2 a b", "RPUSH k3 a", "ZADD k5 1 a 2 b")
        by_key = self.check_events({"k2": "rpush lpop", "k3": "rpush lpop del", "k4": "lpush", "k5": "zadd zpopmin"})
        self.assertEqual(by_key["k2"][1]["command"], command("LPOP k2 1"))

    def test_flushes(self):
        for flush in ["FLUSHDB"], ["SELECT 1", "FLUSHALL ASYNC", "SELECT 0"], ["MULTI", "SET k 1", "FLUSHDB", "EXEC"]:
            self.send("XADD changes * f v", "XGROUP CREATE changes g 0")
            last_id = self.send("XADD changes * f v")
            self.send("SET k 1", *flush, "SET k2 1", "SELECT 1", "FLUSHDB", "SELECT 0")
            self.check_events({"": "flush", "k2": "set"})
            self.assertEqual(pairs(self.send(f"XREAD STREAMS changes {last_id}")[0][1][0][1])["slots"], "0-16383")

    def test_a_key_expires_while_its_node_is_down(self):
        self.send("SET k last PX 300", "BGREWRITEAOF", "SAVE")
        self.server.kill()
        time.sleep(0.3)
        self.restart()
        self.assertEqual(self.check_details("set value", "expire None", "expired value")[2]["value"], "last")


class Fields(Case):
    """The search for expired fields stands still, so that something else meets them first."""
    OPTIONS = "--enable-debug-command", "yes", "--partitions", 8
    LONG = "for i = 1, 50000000 do end "
    EVENTS = {"k{t}some": "hset hexpire hexpired", "k{t}all": "hset hexpire hexpired del",
              "k{t}large": "hset hexpire hexpired"}

    def expire(self, life_ms=1):
        self.send("FEED.CREATE changes PREFIX k VALUES", "DEBUG SET-ACTIVE-EXPIRE 0", "HSET k{t}some f 1 g 1",
                  "HSET k{t}all f 1", ["HSET", "k{t}large", "f", 1, *range(4000)],
                  *(f"HPEXPIRE {key} {life_ms} FIELDS 1 f" for key in self.EVENTS))
        time.sleep(0.01)

    def test_a_write_replaces_them(self):
        self.start(*self.OPTIONS)
        self.expire()
        self.send(*(f"SET {key} 1" for key in self.EVENTS))
        self.check_events({key: f"{events} set" for key, events in self.EVENTS.items()})

    def test_a_write_that_meets_many_keeps_its_own_entry(self):
        self.start(*self.OPTIONS)
        self.send("DEBUG SET-ACTIVE-EXPIRE 0", "HSET k f 1", ["HSETEX", "k", "PX", 1, "FIELDS", 2000, *range(4000)],
                  "FEED.CREATE changes VALUES")
        time.sleep(0.01)
        self.send("HSET k x 1")
        self.assertEqual([it["event"] for it in self.entries(3) if "command" in it], ["hset"])

    def test_a_rewrite_and_a_start(self):
        self.start(*self.OPTIONS)
        self.expire()
        self.send("BGREWRITEAOF", "SAVE")
        self.server.end()
        self.restart(*self.OPTIONS)
        self.check_events(self.EVENTS)

    def test_a_hash_that_has_ended_is_not_evicted(self):
        """A replay would not find it for the DEL, and it would end a second time."""
        self.start(*self.OPTIONS)
        self.send("FEED.CREATE changes PREFIX k", "DEBUG SET-ACTIVE-EXPIRE 0", "HSET k f 1", "HPEXPIRE k 1 FIELDS 1 f")
        time.sleep(0.01)
        self.send(*(f"SET other{n} 1" for n in range(200)))
        self.check_events({"k": "hset hexpire"})
        self.send("CONFIG SET hints-max-size 64mb maxmemory-policy allkeys-random maxmemory 1")
        self.wait(lambda: not self.send("KEYS other*"))
        self.send("CONFIG SET maxmemory 0")
        self.server.end()
        self.restart(*self.OPTIONS)
        self.check_events({"k": "hset hexpire hexpired del"})

    def check_script(self, call, more):
        """They expire after its start, and before it gets their keys."""
        self.start(*self.OPTIONS)
        self.expire(60)
        script = f"{self.LONG} for _, key in ipairs(ARGV) do assert({call}) end"
        self.send(["EVAL", script, 0, *self.EVENTS])
        self.send("DEBUG SET-ACTIVE-EXPIRE 1")
        by_key = self.check_events({key: events + more for key, events in self.EVENTS.items()})
        for _, hexpire, hexpired, *_ in by_key.values():
            self.assertGreaterEqual(int(hexpired["time"]), int(hexpire["time"]) + 60)
        digest = self.send("DEBUG DIGEST")
        self.server.end()
        self.restart(*self.OPTIONS)
        self.assertEqual(self.send("DEBUG DIGEST"), digest)

    def test_a_script_reads_them_late(self):
        self.check_script("not redis.call('HGET', key, 'f')", "")

    def test_a_script_writes_them_late(self):
        self.check_script("redis.call('HINCRBY', key, 'f', 1) == 1", " hincrby")

    def test_a_script_copies_them_late(self):
        self.check_script("redis.call('COPY', key, 'twin', 'REPLACE') and redis.call('HSET', key, 'f', 2) == 1", " hset")

    def test_a_script_writes_their_names_in_another_database(self):
        self.check_script("redis.call('SELECT', 1) and redis.call('SET', key, 1)", "")

    def test_a_start_tells_of_keys_that_a_late_write_has_only_named(self):
        self.start(*self.OPTIONS)
        self.send("FEED.CREATE changes PREFIX k", "DEBUG SET-ACTIVE-EXPIRE 0", "SET k1 v PX 60", "SET k2 v PX 60",
                  ["EVAL", f"{self.LONG} redis.call('COPY', 'k1', 'twin') redis.call('SELECT', 1) redis.call('SET', 'k2', 1)", 0])
        self.server.end()
        self.restart(*self.OPTIONS)
        self.check_events(dict.fromkeys(["k1", "k2"], "set expire expired"))


class Hints(Case):
    def test_they_wait_through_starts_with_other_options(self):
        self.start()
        self.block()
        changes = ["--databases", 2], ["--databases", 20], ["--cores", 3], ["--partitions", 4], ["--databases", 1]
        for number, options in enumerate(changes):
            self.count_up()
            self.send(*["BGREWRITEAOF"] * (number % 2), "SAVE")
            self.server.kill()
            self.restart(*options)
            self.assertEqual(self.send("INFO keyspace").count("keys="), 1)
        self.check_counts(len(changes))

    def test_no_limit_for_clients_holds_them_up(self):
        self.start()
        self.block()
        self.send(["RPUSH", "k", "x" * (2**20 - 40)], *(["SET", f"k{n}", "x" * 20000] for n in range(200)))
        self.send("CONFIG SET proto-max-bulk-len 1mb client-query-buffer-limit 1mb",
                  ["CONFIG", "SET", "client-output-buffer-limit", "normal 256kb 0 0"], "DEL changes")
        self.wait(lambda: self.send("XLEN changes") == 201)

    def test_clients_do_not_see_them(self):
        self.start("--notify-keyspace-events", "KA", "--enable-debug-command", "yes")
        self.block()
        listener = self.enterContext(self.server.client(PATIENCE_S))
        listener.pipeline([["HELLO", 3], ["PSUBSCRIBE", "*:k"]])
        self.assertEqual(self.send("SET k secret", "DEL k", "DBSIZE"), 1)
        self.assertEqual([resp.plain(listener.read())[2:] for _ in range(2)],
                         [[b"__keyspace@0__:k", event] for event in (b"set", b"del")])
        self.assertEqual(self.send("KEYS *"), ["changes"])
        self.assertEqual(self.send("SCAN 0 COUNT 100000")[1], ["changes"])
        self.assertEqual(self.send("INFO keyspace").count("keys="), 1)
        self.assertEqual(pairs(self.send("MEMORY STATS"))["keys.count"], 1)
        for line in "SELECT 16", "SELECT 65536", "MOVE changes 16", "COPY changes a DB 16", "SWAPDB 1 16":
            self.refuses("out of range", line)
        snapshot = Path(self.enterContext(tempfile.TemporaryDirectory()), "dump.rdb")
        shell(["redis-cli", "-p", self.server.port, "--rdb", snapshot])
        self.assertEqual([word in snapshot.read_bytes() for word in (b"obstacle", b"secret")], [True, False])
        self.assertEqual(self.send("MULTI", "DEL changes", "DEBUG DIGEST", "SET changes 1", "EXEC")[1], "0" * 40)

        listener.pipeline([["CLIENT", "TRACKING", "ON"], ["WATCH", "k"], ["GET", "k"]])
        self.send("DEL changes")
        self.check_events({"k": "set del"})
        self.assertEqual(listener.pipeline([["MULTI"], ["EXEC"]]), [resp.OK, resp.array()])

    def test_a_dropped_feed_leaves_nothing(self):
        self.start()
        self.block()
        self.count_up()
        before = self.figure("used_memory_dataset")
        self.send(*(it for n in range(100) for it in (["SET", f"k{n}", "x" * 50000], f"DEL k{n}")))
        self.assertGreater(self.figure("used_memory_dataset"), before + 4000000)
        self.send("FEED.DROP changes")
        self.wait(lambda: self.figure("used_memory_dataset") <= before)

    def test_a_new_feed_gets_nothing_of_a_dropped_one(self):
        self.start()
        self.block()
        self.send("SET k 1", "FEED.DROP changes", "DEL changes", "FEED.CREATE changes", "DEL k")
        self.check_events({"k": "del"})
        self.assertEqual(self.send("FEED.DROP changes", "SET k 1", "XLEN changes"), 1)

    def test_the_limit_and_each_remedy(self):
        for remedy in "DEL changes", "CONFIG SET hints-max-size 1gb", "FEED.DROP changes":
            self.start("--hints-max-size", "100kb")
            self.block()
            count = next(n for n in range(5000) if self.client.call("SET", "k", "x" * 10000).is_error())
            for line in "SET k 1", "MSET a 1 k 1", "EVAL return(redis.call('DEL','k')) 0":
                self.refuses("HINTSFULL", line)
            self.send("GET k", "SET other 1", remedy)
            self.wait(lambda: not self.client.call("DEL", "k").is_error())
            if remedy == "DEL changes":
                self.check_events({"k": "set " * count + "del"})

    def test_writers_wait_for_a_stream_that_takes_entries(self):
        self.start("--hints-max-size", "20kb")
        self.send("FEED.CREATE changes", *(f"INCR k{n % 50}" for n in range(3000)))
        self.assertEqual(len(self.entries(3000)), 3000)


class Memory(Case):
    @unittest.skipIf(COLD, "values would go to disk")
    def test_each_evicted_key_is_told_and_the_stream_stays(self):
        self.start("--maxmemory-policy", "allkeys-random", "--maxmemory", "32mb", "--durability", "none")
        self.send("FEED.CREATE changes EVENTS e", "FEED.CREATE values PREFIX k1 EVENTS e VALUES MAXLEN 5")
        keys = [f"k{n}" for n in range(3000)]
        for key in keys:
            self.send(["SET", key, key.ljust(20000)])
        self.send("CONFIG SET maxmemory 0")
        self.check_events(dict.fromkeys(set(keys) - set(self.send("KEYS k*")), "evicted"))
        gap, *entries = self.entries(2, "values")
        self.assertEqual(gap["event"], "gap")
        self.assertEqual({it["value"].strip() == it["key"] for it in entries}, {True})

    def test_an_expired_value_comes_from_disk(self):
        self.start(*COLD_OPTIONS)
        self.send("FEED.CREATE changes EVENTS x VALUES", *(["SET", n, f"{n:999}", "PX", 500] for n in range(200)))
        self.assertEqual(sorted(int(it["value"]) for it in self.entries(200)), list(range(200)))

    def test_expired_values_from_disk_keep_to_the_limit(self):
        self.start(*COLD_OPTIONS, "--hints-max-size", "4mb", "--cores", 1, "--enable-debug-command", "yes")
        keys = [f"k{n}" for n in range(400)]
        self.send("DEBUG SET-ACTIVE-EXPIRE 0", *(["SET", key, os.urandom(50000)] for key in keys))
        self.wait(lambda: self.figure("cold_keys") >= 200)
        self.send(*(f"PEXPIRE {key} 3000" for key in keys))
        self.block()
        self.wait(lambda: self.send(f"PTTL {keys[-1]}") < 0)
        self.send("DEBUG SET-ACTIVE-EXPIRE 1")
        self.wait(lambda: "failing=1" in self.send("INFO hints"))
        time.sleep(1)
        self.send("SET k 1", "DEL changes")
        self.assertEqual(len(self.entries(401)), 401)


class Following(Case):
    def setUp(self):
        source = self.enterContext(Server("redis-server", "--repl-diskless-sync-delay", 0))
        self.source = self.enterContext(source.client())
        self.source.call("SET", "k1", "copied")
        self.start()
        self.send("FEED.CREATE changes VALUES", "SET k0 replaced", f"REPLICAOF 127.0.0.1 {source.port}")
        self.wait_copy({"k1": "copied"})

    def wait_copy(self, expected):
        def copy():
            reply = self.client.call("XRANGE", "changes", "-", "+")
            entries = [] if reply.is_error() else [pairs(it) for _, it in text_of(resp.plain(reply))]
            return {it["key"]: it.get("value") for it in entries}

        eventually(lambda: copy() == {"": None, **expected}, PATIENCE_S)
        self.assertEqual(copy(), {"": None, **expected})

    def test_the_changes_of_the_source(self):
        self.source.pipeline([["SET", "k2", "streamed"], ["PEXPIRE", "k1", 1]])
        self.wait_copy({"k1": None, "k2": "streamed"})
        self.assertGreater(int(self.entries(1)[-1]["time"]), (time.time() - 86400) * 1000)
        self.source.pipeline([["FLUSHALL"], ["SET", "k3", "later"]])
        self.wait_copy({"k3": "later"})
        self.send("REPLICAOF NO ONE", "SET k3 own")
        self.wait_copy({"k3": "own"})

    def test_the_source_swaps_its_databases(self):
        self.source.pipeline([["SELECT", 1], ["SET", "k2", "swapped"], ["SWAPDB", 0, 1]])
        self.wait_copy({"k2": "swapped"})


class Commits(Case):
    """An entry is shown only once it is committed. A client's XADD stands for a delivery, because the test
    must know when it has run."""

    def readers(self, stream, other):
        """Pipelines, for all ways that a command can take. `other` is a key of another core or node."""
        whole, both = ["XRANGE", stream, "-", "+"], ["STREAMS", stream, other, 0, 0]
        script = "redis.call('EXISTS', KEYS[2]) return redis.call('XRANGE', KEYS[1], '-', '+')"
        return [[whole], [["CLIENT", "DURABILITY", "ASYNC"], whole], [["XINFO", "STREAM", stream]],
                [["XREAD", "STREAMS", stream, 0]], [["XREAD", *both]], [["XREAD", "BLOCK", 0, *both]],
                [["XREADGROUP", "GROUP", "late", "me", "STREAMS", stream, ">"]],
                [["MULTI"], whole, ["EXEC"]], [["MULTI"], ["EXISTS", other], whole, ["EXEC"]],
                [["EVAL", script, 2, stream, stream]], [["EVAL", script, 2, stream, other]]]

    def begin(self, node, pipeline):
        client = self.enterContext(node.client(PATIENCE_S))
        client.send_raw(b"".join(map(resp.encode, pipeline)))
        return client, pipeline

    def check(self, stream, other, entrances, followers):
        """The stream's leader is in use."""
        self.send(f"FEED.CREATE {stream} PREFIX none", f"XGROUP CREATE {stream} early 0 MKSTREAM",
                  f"XGROUP CREATE {stream} late 0", "CLIENT DURABILITY ASYNC")
        blocked = [["XREAD", "BLOCK", 0, "STREAMS", stream, 0], ["XREAD", "BLOCK", 0, "STREAMS", other, stream, 0, 0],
                   ["XREADGROUP", "GROUP", "early", "me", "BLOCK", 0, "STREAMS", stream, ">"]]
        readers = [self.begin(entrances[-1], [request]) for request in blocked]
        self.wait(lambda: sum(int(info(node, "clients")["blocked_clients"]) for node in entrances) >= len(blocked))
        for node in followers:
            node.pause()
        try:
            self.send(f"XADD {stream} * secret 1")
            readers += [self.begin(node, it) for node in entrances for it in self.readers(stream, other)
                        if node is entrances[-1] or it[0][0] != "XREADGROUP"]
            time.sleep(0.3)
            early = [pipeline for client, pipeline in readers if b"secret" in arrived(client)]
        finally:
            for node in followers:
                node.resume()
        self.assertEqual(early, [])
        for client, pipeline in readers:
            self.assertIn("secret", repr([resp.plain(client.read()) for _ in pipeline]), pipeline)

    def test_on_one_node(self):
        self.start("--durability", "async")
        for stream, other in ("{a}feed", "{b}other"), ("{b}feed", "{a}other"):
            self.send(f"FEED.CREATE {stream} PREFIX none", f"XGROUP CREATE {stream} late 0 MKSTREAM")
            for number, pipeline in enumerate(self.readers(stream, other), 1):
                self.send(f"XADD {stream} {number}-1 secret {number}")
                self.assertIn(f"{number}-1", repr(self.send(*pipeline)))
                self.server.kill()
                self.restart("--durability", "async")
                self.assertEqual(self.send(f"XLEN {stream}"), number, pipeline)

    def test_with_one_leader(self):
        for durability in "async", "sync":
            with self.subTest(durability), \
                    Cluster("--partitions", 8, "--durability", durability, cores=2, election_ms=3000) as cluster:
                cluster.wait_ready()
                self.use(leader := cluster.wait_leader())
                for stream, other in ("a", "b"), ("b", "a"):
                    self.check(f"{{{stream}}}feed", f"{{{other}}}other", [leader], cluster.others(leader))

    def test_in_a_spread_database(self):
        cluster = self.enterContext(Spread("--durability", "async", size=5, copies_count=3, partitions=16,
                                           election_ms=3000))
        cluster.wait_settled()
        self.use(cluster[0])
        stream = cluster.key_on(cluster[0], "feed")
        partition, = rows(cluster[0], "KEY", stream).values()
        followers = [node for node in cluster.others(cluster[0]) if f":{node.port}" in partition["copies"]]
        self.assertEqual(len(followers), 2)
        stranger = cluster.others(cluster[0], *followers)[0]
        self.check(stream, cluster.key_on(stranger), [cluster[0], stranger], followers)


class Clusters(Case):
    def test_hints_wait_through_a_failover(self):
        cluster = self.enterContext(Cluster("--partitions", 8))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        self.use(cluster.others(leader)[0])
        self.block()
        self.count_up()
        leader.kill()
        self.use(cluster.wait_leader())
        self.count_up()
        self.check_counts(2)

    def test_the_next_leader_tells_of_the_other_expired_fields(self):
        cluster = self.enterContext(Cluster("--partitions", 8, "--enable-debug-command", "yes"))
        cluster.wait_ready()
        self.use(cluster.wait_leader())
        keys = [f"k{{t}}{n}" for n in range(20000)]
        self.send("FEED.CREATE changes EVENTS g",
                  ["EVAL", "for _, key in ipairs(KEYS) do redis.call('HSETEX', key, 'PX', 1000, 'FIELDS', 1, 'f', 1) end",
                   len(keys), *keys])
        while self.send("DBSIZE") > len(keys) - 2000:
            pass
        self.send("DEBUG SET-ACTIVE-EXPIRE 0")
        time.sleep(2)   # the followers' search passes the leader's
        self.server.kill()
        self.use(cluster.wait_leader())
        self.assertEqual(len(self.entries(len(keys))), len(keys))

    def test_hints_wait_through_cluster_spread(self):
        cluster = self.enterContext(Convertible("--partitions", 8))
        cluster.wait_ready()
        self.use(cluster.wait_leader())
        self.block()
        self.count_up()
        self.send("CLUSTER SPREAD")
        cluster.wait_settled()
        cluster.add()
        cluster.wait_settled()
        self.count_up()
        self.check_counts(2)

    def cache(self, *options):
        cluster = self.enterContext(Spread(*options, partitions=8, copies_count=1))
        cluster.wait_settled()
        self.use(cluster[0])
        return cluster

    def test_hints_move_with_the_keys_of_a_cache(self):
        cluster = self.cache()
        self.block()
        self.count_up()
        cluster.add()
        cluster.wait_settled()
        self.count_up()
        self.check_counts(2)

    def test_a_cache_names_the_slots_that_it_loses(self):
        def flushed(stream):
            spans = [list(map(int, it["slots"].split("-"))) for it in self.entries(0, stream) if "slots" in it]
            return {key for key, slot in slots.items() if any(first <= slot <= last for first, last in spans)}

        cluster = self.cache()
        streams = cluster.key_on(cluster[0], "kept"), cluster.key_on(cluster[2], "lost")
        self.send(*(f"FEED.CREATE {stream}" for stream in streams))
        self.count_up()
        slots = {f"k{n}": binascii.crc_hqx(b"k%d" % n, 0) % 16384 for n in range(100)}
        cluster[2].kill()
        cluster[2].start()
        cluster.wait_settled()
        lost = slots.keys() - self.send("KEYS *")
        self.assertTrue(lost)
        self.wait(lambda: all(flushed(stream) == lost for stream in streams))

    def test_a_feed_begins_within_a_write_that_is_then_undone(self):
        def events():
            return [it["event"] for it in self.entries(0, f"changes{tag}") if it["key"]]

        cluster = self.cache()
        owner = cluster.map_leader()
        coordinator = cluster.others(owner)[0]
        tag = "{%s}" % cluster.key_on(owner)
        self.use(owner)
        self.send(["ZADD", tag, *range(20000)])
        doomed = self.enterContext(coordinator.client())
        for words in (["MULTI"], ["SET", cluster.key_on(coordinator, "other"), 1],
                      ["ZUNIONSTORE", f"k{tag}", 400, *[tag] * 400], ["EXEC"]):
            doomed.send(*words)
        time.sleep(0.2)
        self.send(f"FEED.CREATE changes{tag} PREFIX k")
        coordinator.kill()
        self.wait(lambda: not self.client.call("EXISTS", f"k{tag}").is_error())
        if self.send(f"EXISTS k{tag}"):
            self.skipTest("the write was too quick")
        self.send(f"SET k{tag} 1")
        self.wait(lambda: "set" in events())
        self.assertEqual(events(), ["set"])

    def test_a_node_limits_the_hints_of_transactions_from_other_nodes(self):
        cluster = self.cache("--hints-max-size", "100kb")
        keys = [cluster.key_on(node, "k") for node in cluster.nodes[1:]]
        self.block()
        replies = (self.client.call("MSET", keys[0], "x" * 10000, keys[1], 1) for _ in range(2000))
        self.assertIn(b"OOM", next(filter(resp.Reply.is_error, replies)).value)
        self.refuses("HINTSFULL", f"SET {keys[0]} 1")


if __name__ == "__main__":
    run()
