#!/usr/bin/python3
"""What docs/sites.md says of covered keys: how writes merge, which are refused, and their hints."""

import os

from site_load import Load
from site_nodes import Site, SitesCase, contents, cut, deliver, link, settle
from spread_nodes import info
from support import resp
from support.fixture import eventually, run
from support.server import COLD_OPTIONS

CALL = "return redis.call(unpack(ARGV))"
SPREAD_KEYS = [f"s:{i}" for i in range(8)]


def now_ms(site):
    seconds, micros = site.ask("TIME")
    return int(seconds) * 1000 + int(micros) // 1000


def write(site, text):
    """Commands with semicolons between them. The next write is later by the clock."""
    site.ask_all([it.split() for it in text.split(";")])
    then = now_ms(site)
    eventually(lambda: now_ms(site) > then + 10)


class Linked(SitesCase):
    """One pair for all tests of the class."""

    layout, terms = "node", ()

    @classmethod
    def setUpClass(cls):
        cls.sites = cls.east, cls.west = [cls.enterClassContext(Site(it)) for it in (cls.layout, "node")]
        link(*cls.sites, *cls.terms)


class Merges(Linked):
    terms = ("ALLOW-RACES",)
    # Before the cut; then at one site; then at the other; a read; its answer.
    CASES = (
        ("SET K 10", "INCRBY K 5", "DECR K", "GET K", b"14"),
        ("DEL K", "HINCRBY K f 5", "HINCRBY K f 2", "HGET K f", b"7"),
        ("HSET K a 0 b 0", "HSET K a 1 b 1 c 1", "HSET K a 2; HDEL K b", "HMGET K a b c", [b"2", None, b"1"]),
        ("SADD K a", "SREM K a; SADD K b", "SADD K c", "SMISMEMBER K a b c", [0, 1, 1]),
        ("SADD K a b", "SREM K a", "SADD K a", "SCARD K", 2),
        ("ZADD K 1 a", "ZADD K 2 a", "MULTI; ZADD K 1 a; EXISTS a b c d; EXEC", "ZSCORE K a", b"1"),
        ("ZADD K 1 a", "ZINCRBY K 5 a; ZADD K 9 b", "ZINCRBY K 2 a", "ZMSCORE K a b", [b"8", b"9"]),
        ("SET K 1", "INCRBYFLOAT K 0.25", "INCRBYFLOAT K 0.5", "GET K", b"1.75"),
        ("SET K a", "APPEND K b", "APPEND K c", "GET K", b"ac"),
        ("RPUSH K a", "RPUSH K b", "RPUSH K c", "LRANGE K 0 -1", [b"a", b"b", b"c"]),
        ("RPUSH K a b", "LPOP K; LPUSH K x", "LPOP K; LINSERT K BEFORE b y", "LLEN K", 3),
        ("RPUSH K a b c", "LREM K 1 b", "LINSERT K AFTER a y", "LRANGE K 0 -1", [b"a", b"y", b"c"]),
        ("ARSET K 0 a", "ARSET K 1 b", "ARSET K 2 c", "ARGETRANGE K 0 2", [b"a", None, b"c"]),
        ("TS.ADD K 1 1", "TS.ADD K 2 2", "TS.MADD K 3 3", "TS.RANGE K - +", [[1, b"1"], [3, b"3"]]),
        ("DEL K", "SETBIT K 1 1", "SETBIT K 70 1", "BITCOUNT K", 2),
        ("DEL K", "PFADD K a b", "PFADD K b c", "PFCOUNT K", 3),
        ("DEL K", "BF.ADD K a", "BF.MADD K b c", "BF.MEXISTS K a b c", [1, 1, 1]),
        ("CMS.INITBYDIM K 99 2", "CMS.INCRBY K a 1", "CMS.INCRBY K b 2", "CMS.QUERY K a b", [0, 2]),
        ("DEL K", "CF.ADD K a", "CF.ADD K b", "CF.MEXISTS K a b", [0, 1]),
        ("TOPK.RESERVE K 2", "TOPK.ADD K a", "TOPK.ADD K b", "TOPK.LIST K", [b"b"]),
        ("TDIGEST.CREATE K", "TDIGEST.ADD K 1", "TDIGEST.ADD K 2; TDIGEST.MERGE K 1 K", "TDIGEST.RANK K 3", [2]),
        ("DEL K", "HSET K a 1; EXPIREAT K 4000000000", "HSET K b 1", "EXPIRETIME K", 4000000000),
        ("JSON.SET K $ [1]", "JSON.ARRAPPEND K $ 2", "JSON.ARRAPPEND K $ 3", "JSON.GET K", b"[1,3]"),
        ("HSET K a 1", "HSET K b 1", "DEL K", "EXISTS K", 0),
        ("HSET K a 1", "DEL K", "HSET K b 1", "HKEYS K", [b"b"]),
        ("DEL K", "SET K a", "DEL K", "EXISTS K", 0),
        ("SET K 1", "INCR K", "SET K 50", "GET K", b"50"),
        ("SET K a", "EXPIREAT K 4000000000", "EXPIREAT K 5000000000", "EXPIRETIME K", 5000000000),
        ("SET K a", "EXPIREAT K 5000000000", "EXPIREAT K 4000000000", "EXPIRETIME K", 4000000000),
        ("DEL K", "SADD K a", "HSET K a 1", "EXISTS K", 1),
        ("SET K a", "PING", "MOVE K 1", "EXISTS K", 0),
        ("DEL K", "PING", "SELECT 1; SET K a; MOVE K 0", "GET K", b"a"),
        ("DEL K", "PING", "SELECT 1; SADD K a; COPY K K DB 0", "SCARD K", 1),
        ("SET K a", "PING", "SELECT 1; SET K b; DEL K; FLUSHDB", "GET K", b"a"),
    )

    def test_the_table_of_concurrent_writes(self):
        for turn, (first, second) in enumerate((self.sites, self.sites[::-1])):
            steps = [[it[step].replace(" K", f" s:{turn}:{i}") for i, it in enumerate(self.CASES)] for step in range(4)]
            write(first, ";".join(steps[0]))
            settle(*self.sites)
            with cut(*self.sites):
                write(first, ";".join(steps[1]))
                write(second, ";".join(steps[2]))
            settle(*self.sites)
            for read, case in zip(steps[3], self.CASES):
                with self.subTest(case):
                    self.both(self.sites, read.split(), case[4])

    def test_a_renewed_session_lives(self):
        write(self.east, "HSET s:renewed user ann; HSET s:idle user bob")
        deliver(self.east)
        with cut(*self.sites):
            write(self.east, "PEXPIRE s:renewed 500; PEXPIRE s:idle 500")
            write(self.west, "EXPIRE s:renewed 3600")
            self.assertTrue(eventually(lambda: self.east.ask("EXISTS", "s:renewed", "s:idle") == 0, 30))
        settle(*self.sites)
        self.both(self.sites, ("HGET", "s:renewed", "user"), b"ann")
        self.both(self.sites, ("EXISTS", "s:idle"), 0)

    def test_large_values(self):
        self.east.ask_all([("SET", "s:text", os.urandom(6 << 20)), ("HSET", "s:wide", *range(6000)),
                           ("ZADD", "s:ranks", *range(10000))])
        settle(*self.sites)
        write(self.west, "ZREMRANGEBYRANK s:ranks 0 4500; DEL s:text s:wide")
        settle(*self.sites)
        self.assertEqual(self.east.ask_all([("ZCARD", "s:ranks"), ("EXISTS", "s:text", "s:wide")]), [499, 0])

    def test_a_replacement_appears_whole_and_outlasts_a_crash(self):
        self.west.ask("HSET", "s:whole", *range(6000))
        settle(*self.sites)
        write(self.east, "FT.CREATE wholes PREFIX 1 s:whole SCHEMA color TAG")
        self.west.ask_all([("HSET", "next", "color", "red", *range(10000, 30000)), ("RENAME", "next", "s:whole")])
        lengths = {3000}
        self.assertTrue(eventually(lambda: lengths.add(self.east.ask("HLEN", "s:whole")) or 10001 in lengths, 60, 0))
        self.assertEqual(lengths, {3000, 10001})
        self.assertTrue(eventually(lambda: self.east.ask("FT.SEARCH", "wholes", "@color:{red}", "NOCONTENT")[0] == 1, 30))
        write(self.east, "FT.DROPINDEX wholes")
        deliver(self.west)
        self.east.restart()
        self.assertEqual(self.east.ask("HLEN", "s:whole"), 10001)

    def test_events_feeds_and_indexes(self):
        write(self.east, "CONFIG SET notify-keyspace-events KA; FEED.CREATE changes PREFIX s:doc;"
                         "FT.CREATE docs PREFIX 1 s:doc SCHEMA color TAG")
        with cut(*self.sites):
            write(self.east, "HSET s:doc color red")
            write(self.west, "HSET s:doc color blue")
            listener = self.enterContext(self.east.client())
            listener.call("SUBSCRIBE", "__keyspace@0__:s:doc")
            self.east.gateway.passes.set()
            deliver(self.west)
        self.assertEqual([resp.plain(listener.read())[2] for _ in range(2)], [b"hset", b"conflict"])
        self.assertEqual(self.east.ask("FT.SEARCH", "docs", "@color:{blue}", "NOCONTENT"), [1, b"s:doc"])
        self.west.ask("DEL", "s:doc")
        settle(*self.sites)
        self.assertEqual(self.east.ask("FT.SEARCH", "docs", "*"), [0])
        self.assertTrue(eventually(lambda: self.east.ask("XLEN", "changes") >= 3, 30))
        self.assertEqual([it[it.index(b"event") + 1] for _, it in self.east.ask("XRANGE", "changes", "-", "+")],
                         [b"hset", b"hset", b"del"])
        write(self.east, "HSET s:doc color green; FT.SEARCH docs *; SITE.WAIT 0; FT.DROPINDEX docs DD")
        settle(*self.sites)
        self.both(self.sites, ("EXISTS", "s:doc"), 0)

    def test_a_merge_wakes_waiters_watchers_and_caches(self):
        waiter, watcher, cache = (self.enterContext(self.east.client()) for _ in range(3))
        waiter.send("BLPOP", "s:jobs", 0)
        self.assertTrue(eventually(
            lambda: any(info(it, "clients")["blocked_clients"] != "0" for it in self.east.nodes), 30))
        watcher.call("WATCH", "s:watched")
        cache.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "s:watched")])
        write(self.west, "RPUSH s:jobs a b; SET s:watched 1")
        self.assertEqual(resp.plain(waiter.read()), [b"s:jobs", b"a"])
        settle(*self.sites)
        self.both(self.sites, ("LRANGE", "s:jobs", 0, -1), [b"b"])
        self.assertEqual(watcher.pipeline([("MULTI",), ("EXEC",)])[1], resp.NULL_ARRAY)
        self.assertEqual(resp.plain(cache.read()), [b"invalidate", [b"s:watched"]])

    def test_a_woken_pop_merges_by_member(self):
        with cut(*self.sites), self.east.client() as waiter:
            write(self.west, "ZADD s:{w}1 1 west; ZADD s:{w}2 1 west")
            waiter.send("BZPOPMIN", "s:{w}1", "s:{w}2", 0)
            write(self.east, "PING")
            write(self.east, "MULTI; ZADD s:{w}2 1 a 2 b; ZADD s:{w}1 1 a 2 b; EXEC")
            waiter.read()
        settle(*self.sites)
        self.both(self.sites, ("ZINTER", 2, "s:{w}1", "s:{w}2"), [b"west", b"b"])

    def test_a_delivery_breaks_no_watch(self):
        with self.east.client() as watcher:
            with cut(self.west):
                watcher.pipeline([("SET", "s:mine", 1), ("WATCH", "s:mine")])
            settle(*self.sites)
            self.assertEqual(watcher.pipeline([("MULTI",), ("EXEC",)])[1], resp.array())

    def test_commands_with_two_keys_merge_by_member(self):
        for key in SPREAD_KEYS:
            write(self.east, f"SADD {key}:from a b; SADD {key}:to c; ZADD {key}:z 1 a 2 b")
        settle(*self.sites)
        with cut(*self.sites):
            for key in SPREAD_KEYS:
                write(self.west, f"SADD {key}:from x; SADD {key}:to y; ZADD {key}:z 3 c; SET {key}:new 1")
                write(self.east, f"SMOVE {key}:from {key}:to a; ZMPOP 2 s:none {key}:z MIN; DEL s:none {key}:new")
        settle(*self.sites)
        found = contents(self.west)
        for key in SPREAD_KEYS:
            self.assertEqual([found.get(f"{key}:{it}".encode(), (0, None))[1] for it in ("from", "to", "z", "new")],
                             [[b"b", b"x"], [b"a", b"c", b"y"], [b"b", b"2", b"c", b"3"], None])

    def test_two_full_sites_take_each_others_removals(self):
        self.east.ask_all([("DEL", *SPREAD_KEYS), *(("HSET", key, "a", 1, "b", 2) for key in SPREAD_KEYS)])
        deliver(self.east)
        for node in self.east.nodes + self.west.nodes:
            node.call("CONFIG", "SET", "maxmemory", 1)
            self.addCleanup(node.call, "CONFIG", "SET", "maxmemory", 0)
        self.east.ask("DEL", SPREAD_KEYS[0])
        self.west.ask_all([("HDEL", key, "a", "b") for key in SPREAD_KEYS[1:]])
        deliver(*self.sites)
        self.both(self.sites, ("EXISTS", *SPREAD_KEYS), 0)

    def test_a_del_that_finds_nothing_outlasts_a_crash(self):
        keys = [f"s:unseen:{i}" for i in range(16)]
        with cut(*self.sites):
            write(self.west, ";".join(f"SET {key} 1" for key in keys))
            self.east.ask_all([("DEL", keys[0]), ("DEL", *keys[1:6]),
                               ("MULTI",), *(("DEL", key) for key in keys[6:11]), ("EXEC",),
                               ("EVAL", CALL, 5, *keys[11:], "UNLINK", *keys[11:])])
            self.east.restart()
            self.west.gateway.reset()
        settle(*self.sites)
        self.both(self.sites, ("KEYS", "s:unseen:*"), [])

    def test_commands_with_two_keys_only_add_to_their_target(self):
        write(self.east, ";".join(f"DEL {key}; SADD {key}:set m" for key in SPREAD_KEYS) + "; PFADD visitors a old")
        write(self.east, ";".join(f"PFADD {key} old" for key in SPREAD_KEYS[:4]))
        deliver(self.east)
        with cut(*self.sites):
            write(self.west, ";".join(f"PFADD {key} b; SREM {key}:set m" for key in SPREAD_KEYS))
            write(self.east, ";".join(f"PFMERGE {key} visitors; SADD from m; SMOVE from {key}:set m"
                                      for key in SPREAD_KEYS))
        settle(*self.sites)
        for key in SPREAD_KEYS:
            self.both(self.sites, ("PFCOUNT", key), 3)
            self.both(self.sites, ("SMEMBERS", f"{key}:set"), [b"m"])
        self.east.ask("DEL", "visitors", *SPREAD_KEYS, *(f"{key}:set" for key in SPREAD_KEYS))

    def test_no_list_grows_beyond_the_limit(self):
        self.east.ask("RPUSH", "long", *(os.urandom(600 << 10) for _ in range(3)))
        for key in SPREAD_KEYS[:3]:
            self.east.ask("RPUSH", key, os.urandom(600 << 10))
            for words in ("LMOVE", "long", key, "LEFT", "LEFT"), ("SORT", "long", "ALPHA", "STORE", key):
                with self.subTest(words):
                    self.refuses(self.east, words, "1 MiB")
            write(self.east, f"LMOVE {key} {key} LEFT RIGHT; RPUSH long a; LMOVE long {key} RIGHT LEFT")
        settle(*self.sites)
        self.assertEqual(self.east.ask_all([("LLEN", "long"), ("LLEN", key), ("LINDEX", key, 0)]), [3, 2, b"a"])
        self.east.ask("DEL", *SPREAD_KEYS)

    def test_a_vector_set_goes_whole_up_to_the_limit(self):
        write(self.east, "VADD s:v VALUES 2 1 0 a; VADD s:v VALUES 2 0 1 b; VREM s:v a; PEXPIRE s:v 900000")
        self.east.ask("VSETATTR", "s:v", "b", os.urandom(600 << 10))
        self.refuses(self.east, ("VADD", "s:v", "VALUES", 2, 1, 1, "c", "SETATTR", bytes(600 << 10)), "1 MiB")
        settle(*self.sites)
        self.both(self.sites, ("VSIM", "s:v", "VALUES", 2, 1, 1), [b"b"])
        self.both(self.sites, ("PEXPIRETIME", "s:v"), self.east.ask("PEXPIRETIME", "s:v"))
        self.east.ask("DEL", "s:v")

    def test_each_document_of_one_command_has_its_own_limit(self):
        text = '"' + "x" * (600 << 10) + '"'
        self.east.ask("JSON.MSET", "s:{d}1", "$", text, "s:{d}2", "$", text)
        self.refuses(self.east, ("JSON.MSET", "s:{d}3", "$", "1", "s:{d}2", "$.a", text), "1 MiB")
        self.refuses(self.east, ("JSON.MSET", "s:{d}3", "$", f"[{text}]", "s:{d}3", "$.a", text), "1 MiB")
        self.east.ask("JSON.MSET", *(word for i in range(3) for word in (f"s:{{d}}{i}", "$", i)))
        settle(*self.sites)
        self.both(self.sites, ("JSON.GET", "s:{d}2"), b"2")


class MergesOverNodes(Merges):
    layout = "spread"


class Refused(Linked):
    WRITES = {
        "a stream": ("XADD K * a 1", "XGROUP CREATE K g $ MKSTREAM", "RENAME stream K", "COPY stream K REPLACE"),
        "a tree": ("REV.SET K /a 1",),
        "fields that expire": ("HEXPIRE K 9 FIELDS 1 a", "HSETEX K EX 9 FIELDS 1 a 1", "RENAME fields K"),
        "1 MiB": ("BF.RESERVE K 0.001 10000000", "RENAME long K", "CF.RESERVE K 2000000",
                  "CF.INSERT K CAPACITY 2000000 ITEMS a", "CMS.INITBYPROB K 0.00001 0.01", "TOPK.RESERVE K 100000"),
        "in chunks": ("CF.LOADCHUNK K 1 a",),
        "61 bits": (f"INCRBY K {1 << 62}", f"HINCRBY K a -{1 << 62}"),
        "ALLOW-RACES": ("SET K 1 NX", "SETNX K 1", "MSETNX other 1 K 1", "MSETEX 2 other 1 K 1 NX", "LPOP K",
                        "SPOP K", "GETDEL K", "BLPOP other K 1", "LMOVE K other LEFT LEFT", "ZMPOP 2 other K MIN",
                        "RENAMENX plain K", "SET K 1 XX", "ZADD K NX 1 a", "COPY plain K", "SMOVE K other a", "BLMOVE K other LEFT LEFT 1"),
        "link": ("FLUSHDB", "FLUSHALL", "SWAPDB 0 1"),
    }

    def test_alone_in_transactions_and_in_scripts(self):
        write(self.east, "XADD stream * a 1; HSETEX fields EX 3600 FIELDS 1 a 1; SET plain 1")
        self.east.ask("RPUSH", "long", os.urandom(1100 << 10))
        client = self.enterContext(self.east.client())
        for reason, text, key in ((reason, text, key) for reason, texts in self.WRITES.items()
                                  for text in texts for key in SPREAD_KEYS[:3]):
            words = [key if word == "K" else word for word in text.split()]
            keys = [key, "other", *{"stream", "fields", "long", "plain"}.intersection(words)]
            for requests in ([words], [("MULTI",), ("INCR", "plain"), words, ("EXEC",)],
                             [("EVAL", CALL, len(keys), *keys, *words)]):
                with self.subTest(requests):
                    self.assertIn(reason, str(client.pipeline(requests)))
        self.assertEqual(self.east.ask("EXISTS", "other", *SPREAD_KEYS), 0)
        self.assertEqual(self.east.ask("EXISTS", "stream", "fields", "long", "plain"), 4)

    def test_other_refusals(self):
        self.east.ask("SADD", "s:many", *range(1025))
        self.refuses(self.east, ("SPOP", "s:many", 2), "1024")
        self.refuses(self.east, ("WATCH", "other", "s:a"), "ALLOW-RACES")
        self.refuses(self.east, ("RPUSH", "s:a", bytes(2 << 20)), "1 MiB")
        self.refuses(self.east, ("JSON.SET", "s:a", "$", '"' + "x" * (2 << 20) + '"'), "1 MiB")
        self.refuses(self.east, ("FEED.CREATE", "s:feed"), "link|site")

    def test_samples_of_other_series_do_not_count(self):
        write(self.east, "TS.CREATE s:series; TS.CREATE series")
        samples = [word for time in range(1100) for word in ("series", time, "0" * 1000)]
        self.assertEqual(self.east.ask("TS.MADD", "s:series", 7, 1, *samples)[0], 7)

    def test_other_keys_and_databases_are_free(self):
        write(self.east, "SETNX free 1; WATCH free; SELECT 1; WATCH s:x; FLUSHDB; SWAPDB 1 2; XADD s:x * a 1")
        with self.east.client() as client:
            client.call("SELECT", 1)
            self.refuses(client, ("MOVE", "s:x", 0), "a stream")
            self.refuses(client, ("COPY", "s:x", "s:y", "DB", 0, "REPLACE"), "a stream")
            self.refuses(client, ("FLUSHALL",), "link")
            self.refuses(client, ("EVAL", "redis.call('SELECT', 0) return redis.call('FLUSHDB')", 0), "link")
            self.assertIn("link", str(client.pipeline([("MULTI",), ("SELECT", 0), ("FLUSHDB",), ("EXEC",)])))
        deliver(self.east)
        self.assertEqual(self.west.ask("EXISTS", "free", "s:x", "s:y"), 0)


class RefusedOverNodes(Refused):
    layout = "spread"


class Hints(SitesCase):
    def test_a_pop_that_repeats_its_key_lists_the_members_once(self):
        sites = east, _ = self.site(), self.site()
        link(*sites, "ALLOW-RACES")
        east.ask("ZADD", "s:z", *(word for i in range(1001) for word in (i, f"{i:0200}")))
        before = east.nodes[0].peak_rss_bytes()
        east.ask("ZMPOP", 2000, *["s:z"] * 2000, "MIN", "COUNT", 1000)
        self.assertLess(east.nodes[0].peak_rss_bytes() - before, 200 << 20)
        settle(*sites)
        self.both(sites, ("ZCARD", "s:z"), 1)

    def test_the_limit(self):
        east, west = self.site("--hints-max-size", "64kb"), self.site()
        east.ask("MSET", *(f"s:old:{i // 2}" for i in range(6000)))
        link(east, west)
        deliver(east)
        with cut(west), east.client() as client:
            east.ask_all([("INCR", "s:n")] * 3000)   # one hint
            for first in range(0, 3000, 50):
                self.assertEqual(client.pipeline([("SET", f"s:{first + i}", 1) for i in range(50)]), [resp.OK] * 50)
            east.leader().wait_log("hints are dropped")
            write(west, "INCR s:n; SITE.WAIT 0")
            write(east, "INCR s:n")
        settle(east, west)
        self.assertEqual(west.ask_all([("GET", "s:n"), ("DBSIZE",)]), [b"3002", 6001])

    def test_a_full_site_that_is_no_cache_evicts_no_covered_key_and_lets_changes_wait(self):
        east, west = self.pair("--maxmemory-policy", "volatile-lru", "--hints-max-size", "64mb")
        east.ask_all([("SET", f"{prefix}{i}", bytes(1000), "EX", 100000) for i in range(200) for prefix in ("s:", "other:")])
        deliver(east)
        east.ask("CONFIG", "SET", "maxmemory", 1)
        probe = ("SET", "a", 1, "EX", 100000)   # it may run while other keys are being evicted, and must go then, too
        self.assertTrue(eventually(lambda: east.call(*probe).is_error() and east.ask("DBSIZE") <= 200, 60))
        self.assertEqual(len(contents(east)), 200)
        west.ask("SET", "s:new", 1)
        self.assertEqual(west.ask("SITE.WAIT", 300), 0)
        write(east, "DEL s:0; SITE.WAIT 0; CONFIG SET maxmemory 0")
        settle(east, west)
        self.both((east, west), ("MGET", "s:0", "s:new"), [None, b"1"])

    def test_a_round_that_exceeds_the_memory_shrinks(self):
        east, west = self.enterContext(Site("node", cores=1)), self.site()
        for i in range(48):
            east.ask("HSET", f"s:{i // 4}", i, bytes(1550000))
        east.ask("CONFIG", "SET", "maxmemory", "100mb")
        link(east, west)
        deliver(east)
        self.assertEqual(west.ask_all([("HLEN", f"s:{i}") for i in range(12)]), [4] * 12)

    def test_a_round_that_outlasts_each_connection_shrinks(self):
        east, west = self.pair()
        with cut(west):
            east.ask("MSET", *(f"s:{i // 2}" for i in range(2000)))
            west.gateway.change = lambda data: b"?" if data.count(b":1\r\n") > 200 else data
        settle(east, west)

    def test_they_outlast_rewrites_and_restarts(self):
        east, west = self.pair()
        node = east.leader()
        write(east, "SET s:deleted 1; SET s:expired 1; INCR s:n; SITE.WAIT 0")
        with cut(east, west):
            write(west, "INCR s:n")
            write(east, "DEL s:deleted; PEXPIRE s:expired 100; INCR s:n; BGREWRITEAOF")
            self.assertTrue(eventually(lambda: info(node, "persistence")["aof_rewrite_in_progress"] == "0", 60))
            node.cores, node.options = 1, [*node.options, "--databases", 20]
            east.restart()
            west.gateway.reset()
        self.assertTrue(eventually(lambda: east.ask("EXISTS", "s:expired") == 0, 30))
        settle(east, west)
        self.assertEqual(contents(west), {b"s:n": (b"string", b"3", -1)})

    def test_a_follower_that_had_a_fresh_copy_delivers_them(self):
        east, west = self.site(layout="leader"), self.site()
        link(east, west)
        write(east, "SET s:deleted 1; INCR s:n; SITE.WAIT 0")
        with cut(east, west):
            write(west, "INCR s:n")
            write(east, "DEL s:deleted; INCR s:n; BGREWRITEAOF")
            leader = east.leader()
            for follower in east.servers.others(leader):
                follower.kill()
                follower.wipe()
                follower.start()
                east.wait_ready()
            leader.kill()
            west.gateway.reset()
            east.leader()
        settle(east, west)
        self.assertEqual(contents(west), {b"s:n": (b"string", b"3", -1)})

    def test_values_on_disk_block_no_core(self):
        sites = east, west = self.site(*COLD_OPTIONS), self.site(*COLD_OPTIONS)
        east.ask_all([it for i in range(200) for it in (("HSET", f"s:{i}", "a", bytes(2000)), ("TYPE", f"s:{i}"))])
        link(east, west, "ALLOW-RACES")
        settle(east, west)
        with Load(sites, seed=1) as load:
            load.advance()
            with cut(*sites):
                load.advance()
                for i in range(0, 200, 5):
                    write(west, f"HSET s:{i} b 1; PEXPIRE s:{i + 1} 50; DEL s:{i + 2}; EXPIRE s:{i + 3} 3600;"
                                f"SET s:{i + 4} 1")
        load.check()
        for site in sites:
            figures = info(site.leader(), "all")
            self.assertGreater(int(figures["cold_reads"]), 0)
            self.assertEqual(figures["cold_blocking_reads"], "0")


if __name__ == "__main__":
    run()
