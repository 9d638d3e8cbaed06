#!/usr/bin/python3
"""Three promises of docs/sites.md and docs/feed.md: a module's writes cross a link, a settled key keeps no
hint, and the recipe for a first copy gives an equal one."""

import concurrent.futures
import itertools
import json
import os
import random
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from site_nodes import PREFIX, SitesCase, contents, cut, deliver, differences, link, settle
from sites_link import FAKETIME
from spread_load import ask
from spread_nodes import info
from support.fixture import binary, eventually, run, shell

HINTS_DATABASES = 65544, 65545   # of the site: what waits, and the stamps (shards/base/partitions/hidden.h)


def built(path):
    return os.path.join(os.path.dirname(binary()), path)


def tally():
    return built("test/module/tally.so")


def in_ms(seconds, micros):
    return int(seconds) * 1000 + int(micros) // 1000


def waiting_keys(site):
    return int(info(site.leader(), "hints")["hints_keys"])


class Modules(SitesCase):
    def test_their_writes_reach_the_other_site(self):
        sites = east, west = [self.site("--load-module", tally()) for _ in range(2)]
        east.ask_all([("TALLY.ADD", key, "a", 5) for key in ("s:old", "s:gone", "other")])
        link(*sites)
        deliver(east)
        west.ask_all([("TALLY.ADD", "s:old", "a", 1), ("TALLY.DEL", "s:gone", "a")])
        east.ask_all([("TALLY.ADDFROM", "s:new", "other", "a"),
                      ("EVAL", "return redis.call('TALLY.ADD', KEYS[1], 'b', 2)", 1, "s:new")])
        deliver(*sites)
        self.both(sites, ("TALLY.ALL", "s:old"), [b"a", 6])
        self.both(sites, ("TALLY.ALL", "s:new"), [b"a", 5, b"b", 2])
        self.both(sites, ("EXISTS", "s:gone"), 0)
        with cut(*sites):
            east.ask("TALLY.ADD", "s:both", "east", 1)
            west.ask("TALLY.ADD", "s:both", "west", 1)
        settle(*sites)
        self.assertIn(east.ask("TALLY.ALL", "s:both"), ([b"east", 1], [b"west", 1]))

    def test_a_value_waits_until_the_other_site_has_the_module(self):
        east, west = self.site("--load-module", tally()), self.site()
        link(east, west)
        east.ask("TALLY.ADD", "s:tally", "a", 5)
        east.leader().wait_log("has a type that this site cannot merge")
        east.ask_all([("SET", f"s:{i}", i) for i in range(100)])
        self.assertTrue(eventually(lambda: west.ask("DBSIZE") == 100 and waiting_keys(east) == 1, 60))
        self.assertEqual(east.ask("SITE.WAIT", 100), 0)
        west.leader().options += ["--load-module", tally()]
        west.restart()
        deliver(east)
        self.assertEqual(west.ask("TALLY.ALL", "s:tally"), [b"a", 5])


def hinted_keys(site):
    """INFO counts only the hints that wait. A rewrite logs all; older segments may still be there."""
    node, begin_ms = site.leader(), in_ms(*site.ask("TIME"))
    assert eventually(lambda: not node.call("BGREWRITEAOF").is_error(), 60)
    assert eventually(lambda: info(node, "persistence")["aof_rewrite_in_progress"] == "0", 60)
    status, output, errors = shell([built("tools/inspect"), node.directory, "--records", "--json"])
    assert status == 0, errors
    return {it["key"] for it in map(json.loads, output.splitlines())
            if it["type"] == "value" and it["db"] in HINTS_DATABASES and it["time_ms"] >= begin_ms}


def round_of_writes(turn):
    """One for each of 1,000 keys."""
    member = turn % 7
    writes = (("INCR",), ("HINCRBY", "n", 1), ("SET", turn), ("HSET", member, turn), ("ZADD", turn, member),
              ("SREM" if turn % 3 == 2 else "SADD", turn % 2), ("JSON.SET", "$", turn),
              ("DEL",) if turn % 2 else ("RPUSH", turn))
    return [(name, f"s:{i}", *words) for i, (name, *words) in zip(range(1000), itertools.cycle(writes))]


@unittest.skipUnless(FAKETIME, "needs libfaketime, and no sanitizer")
class LongCut(SitesCase):
    ROUNDS = 20

    def setUp(self):
        self.clock = Path(self.enterContext(tempfile.TemporaryDirectory()), "clock")
        self.clock.write_text("+0\n")
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=FAKETIME[0], FAKETIME_TIMESTAMP_FILE=str(self.clock),
                                          FAKETIME_CACHE_DURATION="1", FAKETIME_DONT_FAKE_MONOTONIC="1"))

    def pass_two_minutes(self):
        self.clock.with_suffix(".new").write_text("+120\n")
        self.clock.with_suffix(".new").replace(self.clock)

    def check_hints(self, site, keys):
        if not eventually(lambda: hinted_keys(site) == keys, 30, pause=0.5):
            self.assertEqual(hinted_keys(site), keys)

    def test_each_key_has_one_hint_and_only_counters_keep_theirs(self):
        sites = east, _ = self.pair("--durability", "async")
        keys = {key for _, key, *_ in round_of_writes(0)}
        counters = {key for name, key, *_ in round_of_writes(0) if "INCR" in name}
        with cut(*sites):
            for turn in range(self.ROUNDS):
                east.ask_all(round_of_writes(turn))
            self.assertTrue(eventually(lambda: waiting_keys(east) == 1000, 30), waiting_keys(east))
            self.check_hints(east, keys)
        settle(*sites)
        self.both(sites, ("GET", "s:0"), b"%d" % self.ROUNDS)
        data = contents(east)
        self.pass_two_minutes()
        for site in sites:
            self.check_hints(site, counters)
            self.assertEqual(contents(site), data)


class Mirror:
    """Keeps a copy by the words of docs/feed.md. `source` and `target` are connections."""

    def __init__(self, source, target):
        self.source, self.target = source, target
        self.read_at_ms = {}
        self.last_id = b"0-0"
        self.rereads_count = self.commands_count = 0

    def read(self, key):
        dump, = ask(self.source, [("DUMP", key)])
        self.read_at_ms[key] = in_ms(*ask(self.source, [("TIME",)])[0])
        ask(self.target, [("RESTORE", key, 0, dump, "REPLACE") if dump else ("DEL", key)])

    def scan(self):
        cursor = 0
        while cursor != b"0":
            (cursor, keys), = ask(self.source, [("SCAN", cursor, "MATCH", PREFIX + "*")])
            for key in keys:
                self.read(key)

    def apply(self, entry):
        key = entry[b"key"]
        if b"value" in entry:
            ask(self.target, [("SET", key, entry[b"value"])])
        elif b"dump" in entry:
            ask(self.target, [("RESTORE", key, 0, entry[b"dump"], "REPLACE")])
        elif b"command" in entry and int(entry[b"time"]) > self.read_at_ms.get(key, 0):
            self.commands_count += 1
            self.target.sock.sendall(entry[b"command"])
            self.target.read()   # it may fail on a key that was gone before SCAN came to it
        elif b"command" in entry or b"large" in entry:
            self.rereads_count += 1
            self.read(key)
        elif entry[b"event"] in (b"del", b"rename_from", b"move_from"):
            ask(self.target, [("DEL", key)])

    def advance(self):
        """Returns whether there were entries."""
        entries, = ask(self.source, [("XRANGE", "changes", b"(" + self.last_id, "+", "COUNT", 200)])
        for self.last_id, fields in entries:
            self.apply(dict(zip(fields[::2], fields[1::2])))
        return bool(entries)


def write_to(key, kind):
    """One that shows if it is lost, and also if it is repeated."""
    return [("RPUSH", key, "a"), ("HINCRBY", key, "n", 1), ("ZINCRBY", key, 1, "a"), ("APPEND", key, "a")][kind]


class FirstCopy(SitesCase):
    NAMES = 500   # of each type; so many that a later write seldom mends a wrong copy

    def setUp(self):
        self.source, self.target = (self.site("--durability", "async") for _ in range(2))
        self.mirror = Mirror(*(self.enterContext(it.client()) for it in (self.source, self.target)))
        self.writes = [write_to(f"s:{kind}:{i}", kind) for kind in range(4) for i in range(self.NAMES)]
        self.source.ask_all(self.writes)

    def create_feed(self):
        self.source.ask("FEED.CREATE", "changes", "PREFIX", PREFIX, "VALUES")

    def check(self):
        eventually(lambda: not self.mirror.advance() and not differences(self.source, self.target), 30, pause=0)
        self.assertEqual(differences(self.source, self.target), {})

    def write_until(self, ends):
        draw = random.Random(1)
        with self.source.client() as client:
            while not ends.wait(0.001):
                kind = draw.randrange(4)
                key, other = (f"s:{kind}:{draw.randrange(self.NAMES * 6 // 5)}" for _ in range(2))
                writes = [write_to(it, kind) for it in (key, other)]
                client.pipeline(draw.choice((writes, writes, [("MULTI",), *writes, ("EXEC",)],
                                             [("RENAME", key, other)], [("DEL", key)])))

    def test_under_writes(self):
        mirror, ends = self.mirror, threading.Event()
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.addCleanup(ends.set)
        writer = pool.submit(self.write_until, ends)
        self.create_feed()
        self.source.ask_all(self.writes[::10])
        mirror.scan()
        while mirror.commands_count < 300 and not writer.done():
            mirror.advance()
        ends.set()
        writer.result()
        self.check()
        self.assertGreater(mirror.rereads_count, 0)

    def test_a_write_in_the_millisecond_of_the_read(self):
        self.create_feed()
        for write in self.writes:
            ask(self.mirror.source, [write])
            self.mirror.read(write[1].encode())
        self.source.ask_all(self.writes[::10])
        self.check()


if __name__ == "__main__":
    run()
