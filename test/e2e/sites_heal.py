#!/usr/bin/python3
"""A site dies or is cut off, the other goes on, and the link heals: docs/sites.md#when-a-site-dies."""

import itertools
import re
import shutil
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from site_nodes import PREFIX, SitesCase, contents, cut, deliver, link, link_to, settle
from spread_nodes import info, share
from support import resp
from support.fixture import eventually, run

LIMIT = ("--hints-max-size", "64kb")   # about 700 hints


def write(site, text):
    site.ask_all([it.split() for it in text.split(";")])


def flood(site, count=7000, name="brief"):
    """Ten times what the hints hold. No write may be refused."""
    for first in range(0, count, 500):
        site.ask_all([("SET", f"s:{name}:{first + i}", 1, "PX", 200) for i in range(500)])


def hints(site, name):
    return int(re.search(rf"hints_to_site:.*\b{name}=(\d+)", site.ask("INFO", "hints").decode())[1])


def heal(east, west):
    """SITE.WAIT must tell when it is over."""
    deliver(east, west, east)
    settle(east, west)


class DeadSite(SitesCase):
    def check_unsent_changes_are_merged(self, east, west):
        link(east, west, "ALLOW-RACES")
        east.ask_all([("SET", f"s:old:{i}", i) for i in range(300)])
        write(east, "HSET s:h a 1 b 1 c 1 d 1; INCRBY s:n 10; RPUSH s:q 1 2 3; SADD s:gone 1 2; PFADD s:p a")
        write(west, "INCRBY s:n 10; INCRBY s:reset 10")
        deliver(east, west)
        with cut(east):
            write(west, "SET s:old:1 west; SET s:old:2 west; SET s:old:3 west; DEL s:old:4; SET s:new west; INCR s:n;"
                        "HSET s:h a west b west e west; RPUSH s:q west; SADD s:gone 3; PFADD s:p b; INCR s:reset")
            west.kill()
            east.gateway.reset()
        write(east, "SET s:old:2 east; DEL s:old:3 s:old:5 s:gone; INCR s:n; HSET s:h b east; HDEL s:h c; LPOP s:q;"
                    "RPUSH s:q east; PFADD s:p c; SET s:reset 0; EXPIRE s:old:6 100000")
        flood(east)
        east.restart()
        flood(east, 2000, "later")
        self.assertEqual((east.shown("comparison-due"), east.ask("SITE.WAIT", 100)), (1, 0))
        west.start()
        heal(east, west)
        self.assertEqual(west.ask("MGET", *(f"s:old:{i}" for i in range(1, 6)), "s:new", "s:n", "s:reset"),
                         [b"west", b"east", None, None, None, b"west", b"22", b"0"])
        self.assertEqual(contents(west)[b"s:h"][1], {b"a": b"west", b"b": b"east", b"d": b"1", b"e": b"west"})
        self.assertEqual(west.ask_all([("LRANGE", "s:q", 0, -1), ("PFCOUNT", "s:p"), ("EXISTS", "s:gone")]),
                         [[b"2", b"3", b"west", b"east"], 3, 0])
        self.assertEqual(east.shown("comparison-due"), 0)

    def test_its_unsent_changes_are_merged(self):
        self.check_unsent_changes_are_merged(self.site(*LIMIT), self.site())

    def test_the_same_with_clusters(self):
        self.check_unsent_changes_are_merged(self.site(*LIMIT, layout="spread"), self.site(layout="leader"))

    def test_dropped_hints_move_with_their_partitions(self):
        east, west = self.site(*LIMIT, layout="spread"), self.site()
        keys = [f"s:old:{i}" for i in range(200)]
        link(east, west)
        east.ask_all([("SET", key, 1) for key in keys])
        deliver(east)
        west.kill()
        east.ask("DEL", *keys)
        flood(east, 3000)
        joined = east.servers.add()
        self.assertTrue(eventually(lambda: share(joined) > 0, 120))
        east.wait_ready()
        west.start()
        heal(east, west)
        self.assertEqual(west.ask("EXISTS", *keys), 0)

    def test_it_dies_while_its_large_value_is_under_way(self):
        east, west = self.pair(*LIMIT)
        west.ask("SADD", "large", *range(200000))
        east.ask("SADD", "s:k", "old")
        deliver(east)
        west.ask("RENAME", "large", "s:k")
        self.assertTrue(eventually(lambda: hints(west, "delivered") > 2, 60, 0))
        west.kill()
        for first in range(0, 10000, 500):
            east.ask("SADD", "s:k", *(f"new:{i}" for i in range(first, first + 500)))
        self.assertGreater(hints(east, "dropped"), 0)
        west.start()
        heal(east, west)
        self.assertEqual(east.ask("SCARD", "s:k"), 210000)

    def test_a_slow_link_drops_nothing_while_no_write_waits(self):
        """The hints of west fill up with what it must send back behind its large value."""
        east, west = self.site(), self.site(*LIMIT)
        link(east, west)
        west.ask("SADD", "large", *range(100000))
        deliver(east, west)
        east.gateway.hear = lambda data: time.sleep(len(data) / 200000)
        before = hints(west, "delivered")
        west.ask("RENAME", "large", "s:k")
        self.assertTrue(eventually(lambda: hints(west, "delivered") > before + 2, 60, 0))
        east.ask("SADD", "s:k", *(f"new:{i}" for i in range(5000)))
        self.assertTrue(eventually(lambda: hints(west, "bytes") > 65536, 60))
        with cut(east):
            time.sleep(3.5)   # as in one long round
        heal(east, west)
        self.assertEqual((hints(west, "dropped"), east.ask("SCARD", "s:k")), (0, 105000))

    def writes_over_nodes_until_a_drop(self, keys_count):
        """Their coordinator has no hints, so they never wait. The link is slow. Returns how the replies begin."""
        east, west = self.site(*LIMIT, layout="spread"), self.site()
        link(east, west)
        deliver(east, west)
        entry, *owners = east.nodes
        tags = [east.servers.key_on(it) for it in owners]
        numbers, replies = itertools.count(), set()

        def write_over_nodes(count):
            keys = [f"s:{{{tag}}}{next(numbers)}" for tag in tags * count]
            replies.add(entry.call("MSET", *(word for key in keys for word in (key, 1))).value[:3])

        def figures():
            return dict(re.findall(r"(\w+)=([^,]*)", info(owners[0], "hints")["hints_to_site"]))

        west.gateway.hear = lambda data: time.sleep(len(data) / 5000)
        write_over_nodes(700)   # about the limit
        while (seen := figures())["dropped"] == "0":
            self.assertNotIn("error", seen)   # that would cause a drop, too
            write_over_nodes(keys_count)
            time.sleep(0.01)
        west.gateway.hear = lambda data: None
        west.gateway.reset()
        heal(east, west)
        return replies

    def test_writes_over_nodes_cause_a_drop_before_they_are_refused(self):
        self.assertEqual(self.writes_over_nodes_until_a_drop(1), {b"OK"})

    def test_writes_over_nodes_that_are_refused_cause_a_drop(self):
        self.assertEqual(self.writes_over_nodes_until_a_drop(1500), {b"OK", b"OOM"})

    def test_the_second_site_survives_too(self):
        west, east = self.pair(*LIMIT)
        write(east, "SET s:a 1; SET s:b 1; SITE.WAIT 0")
        for turn in range(2):
            west.kill()
            write(east, f"DEL s:a; SET s:b {turn}")
            flood(east, 2000)
            self.assertGreater(hints(east, "dropped"), 0)
            self.assertTrue(eventually(lambda: hints(east, "bytes") < 100000, 30))   # expiries do not wait
            west.start()
            heal(east, west)
            self.assertEqual(west.ask("MGET", "s:a", "s:b"), [None, b"%d" % turn])

    def test_a_busy_queue_alone_reaches_the_limit(self):
        east, west = self.pair(*LIMIT, terms=["ALLOW-RACES"])
        write(east, "RPUSH s:q old; SITE.WAIT 0")
        with cut(east):
            write(west, "RPUSH s:q west")
            west.kill()
            east.gateway.reset()
        for first in range(0, 8000, 200):
            east.ask_all([it for i in range(first, first + 200) for it in (("RPUSH", "s:q", i), ("LPOP", "s:q"))])
        self.assertGreater(hints(east, "dropped"), 0)
        west.start()
        heal(east, west)
        self.assertEqual(west.ask("LRANGE", "s:q", 0, -1), [b"west", b"7999"])

    def check_comes_back_empty(self, east, west):
        link(east, west)
        east.ask_all([("HINCRBY", "s:large", i, 1) for i in range(2000)])
        for turn in range(1, 3):
            write(west, "INCRBY s:n 10; SET s:a 1")
            deliver(east, west)
            west.kill()
            write(east, "INCR s:n; DEL s:a")
            flood(east, 2000)
            with cut(west):
                west.start(is_empty=True)
                west.ask("SET", f"s:early:{turn}", 1)
            self.assertTrue(eventually(lambda: west.ask("SITE.LIST"), 60), east.shown("error"))
            west.ask("INCRBY", "s:n", 100)
            heal(east, west)
            self.assertEqual(east.ask("MGET", "s:n", "s:a", f"s:early:{turn}"), [b"%d" % (111 * turn), None, b"1"])

    def test_it_comes_back_empty_and_empty_again(self):
        self.check_comes_back_empty(self.site(*LIMIT), self.site())

    def test_a_cluster_comes_back_empty(self):
        self.check_comes_back_empty(self.site(*LIMIT, layout="leader"), self.site(layout="spread"))

    def test_an_empty_site_needs_the_right_or_a_command(self):
        east, west = self.site("--masteruser", "site", "--masterauth", "secret"), self.site()
        rights = ("ACL", "SETUSER", "site", "on", ">secret", "~s:*", "~a:*", "+site.hello", "+site.merge")
        west.ask(*rights)
        link(east, west)
        write(east, "SET s:a 1; SITE.WAIT 0")
        for here, there in (east, west), (west, east):
            here.ask(*link_to(there, "PREFIX", "a:"))
        west.kill()
        west.start(is_empty=True)
        west.ask(*rights)
        east.leader().wait_log("NOPERM")
        west.ask(*link_to(east, "PREFIX", "a:"))
        heal(east, west)
        self.assertEqual(west.ask("GET", "s:a"), b"1")

    def test_it_comes_back_with_older_data(self):
        east, west = self.pair()
        node, copy = west.leader(), self.enterContext(tempfile.TemporaryDirectory())
        write(west, "INCRBY s:n 10; INCRBYFLOAT s:f 0.5; SET s:deleted 1; HSET s:h a 1 b 1; SITE.WAIT 0")
        with cut(east):
            write(west, "SET s:stale 1; INCRBY s:unsent 5")
            node.pause()
            shutil.copytree(node.directory, copy, dirs_exist_ok=True, ignore=shutil.ignore_patterns("stderr"))
            node.resume()
        write(west, "INCRBY s:n 10; INCRBYFLOAT s:f 2; SITE.WAIT 0")
        write(east, "DEL s:deleted s:stale; HDEL s:h a; SET s:later 1; SITE.WAIT 0")
        node.kill()
        node.wipe()
        shutil.copytree(copy, node.directory, dirs_exist_ok=True)
        with cut(east, west):
            west.start()
            write(west, "SET s:own 1; HSET s:h c 1; INCR s:n; INCRBYFLOAT s:f 0.25; INCR s:unsent; INCR s:unsent")
        east.leader().wait_log("has gone back to older data")
        heal(east, west)
        self.assertEqual({key: value for key, (_, value, _) in contents(west).items()},
                         {b"s:n": b"21", b"s:f": b"2.75", b"s:h": {b"b": b"1", b"c": b"1"}, b"s:later": b"1",
                          b"s:own": b"1", b"s:unsent": b"7"})

    def test_an_unlinked_site_stays_so_until_the_other_is_preferred(self):
        east, west = self.pair()
        write(east, "SET s:a 1; SITE.WAIT 0")
        write(west, "SITE.UNLINK; SET s:a 2; SET s:b 2")
        west.restart()
        east.leader().wait_log("has been unlinked or restored")
        self.assertEqual(west.ask("SITE.LIST"), [])
        write(east, "SITE.PREFER; SITE.WAIT 0")
        self.assertEqual(west.ask("MGET", "s:a", "s:b"), [b"1", None])


class BothGoOn(SitesCase):
    def test_both_drop_and_keep_their_writes(self):
        sites = east, west = self.pair(*LIMIT)
        write(east, "MSET s:a 1 s:b 1; SITE.WAIT 0")
        with cut(*sites):
            write(east, "DEL s:a; INCR s:n; SADD s:s east; RPUSH s:q east; SET s:east 1")
            write(west, "DEL s:b; INCR s:n; SADD s:s west; RPUSH s:q west; SET s:west 1")
            for site in sites:
                flood(site, 2000)
        heal(*sites)
        self.assertEqual({key: value for key, (_, value, _) in contents(west).items()},
                         {b"s:n": b"2", b"s:s": [b"east", b"west"], b"s:q": [b"east", b"west"], b"s:east": b"1", b"s:west": b"1"})

    def test_both_drop_additions_to_one_value(self):
        sites = east, west = self.pair(*LIMIT, terms=["ALLOW-RACES"])
        with cut(*sites):
            for first in range(0, 3000, 100):
                for number, site in enumerate(sites):
                    site.ask_all([words for i in range(2 * first + number, 2 * first + 200, 2) for words in (
                        ("RPUSH", "s:q", i), ("SETBIT", "s:b", i, 1), ("PFADD", "s:p", i), ("BF.ADD", "s:f", i))])
            self.assertTrue(all(hints(site, "dropped") >= 4 for site in sites))
        heal(*sites)
        east.ask("PFADD", "all", *range(6000))
        self.assertEqual(sorted(map(int, west.ask("LRANGE", "s:q", 0, -1))), list(range(6000)))
        self.assertEqual(west.ask_all([("BITCOUNT", "s:b"), ("PFCOUNT", "s:p"), ("BF.MEXISTS", "s:f", *range(6000))]),
                         [6000, east.ask("PFCOUNT", "all"), [1] * 6000])

    def overflow(self, site):
        """A filter may take an eighth of maxmemory."""
        site.ask("CONFIG", "SET", "maxmemory", "48mb")
        for first in range(0, 5000000, 20000):
            site.ask_all([(verb, f"s:set:{i % 7}", *range(i, i + 500))
                          for i in range(first, first + 20000, 500) for verb in ("SADD", "SREM")])
            if "too many were dropped" in site.leader().log():
                return
        self.fail("the filter never overflows")

    def test_after_an_overflow_the_survivor_is_preferred(self):
        self.check_overflow("INCR", "s:n")

    def test_a_script_that_declares_no_key_loses_no_increment_by_that(self):
        self.check_overflow("EVAL", "return redis.call('INCR', 's:n')", 0)

    def check_overflow(self, *increment):
        east, west = self.pair("--hints-max-size", "1mb", "--durability", "async")
        write(east, "MSET s:a 1 s:b 1; SITE.WAIT 0")
        with cut(east):
            write(west, "SET s:own 1; INCR s:n")
            west.leader().end()
            east.gateway.reset()
        self.overflow(east)
        write(east, "DEL s:a; SET s:b 2")
        flood(east, 30000)
        west.start()
        counts = [1]

        def count_until(waiting):
            with west.leader().client(60) as client:
                while not waiting.done():
                    counts.append(client.call(*increment))

        with ThreadPoolExecutor() as pool:
            healed = pool.submit(eventually, lambda: east.ask("SITE.WAIT", 10), 120, 0)
            count_until(healed)
        self.assertTrue(healed.result())
        heal(east, west)
        self.assertEqual(west.ask("MGET", "s:a", "s:b", "s:own", "s:n"), [None, b"2", b"1", b"%d" % len(counts)])

    def test_the_operator_chooses_if_the_other_has_dropped_too(self):
        sites = east, west = self.pair("--hints-max-size", "1mb", "--durability", "async")
        write(east, "INCRBY s:n 100; SITE.WAIT 0")
        with cut(*sites):
            write(east, "SET s:east 1; INCRBY s:n 10")
            write(west, "SET s:west 1")
            self.overflow(east)
            flood(west, 30000)
        self.assertTrue(eventually(lambda: [it.shown("state") for it in sites] == [b"undecided"] * 2, 60))
        self.assertEqual((east.ask("SITE.WAIT", 300), west.ask("SITE.PREFER")), (0, b"OK"))
        east.ask("INCR", "s:n")
        heal(*sites)
        self.assertEqual(sorted(contents(east)), [b"s:n", b"s:west"])
        self.assertEqual(west.ask("GET", "s:n"), b"101")


class Comparisons(SitesCase):
    def test_equal_sites_are_linked_and_only_differences_are_sent(self):
        sites = east, west = self.site(), self.site("--hash-max-listpack-entries", 1)
        for site in sites:
            site.ask_all([words for i in range(500) for words in (
                ("SET", f"s:{i}", i, "PXAT", 9000000000000), ("HSET", f"s:h{i}", "a", i, "b", i), ("RPUSH", f"s:l{i}", 1, i))])
        write(east, "MSET s:east 1 s:both east")
        write(west, "MSET s:west 1 s:both west")
        link(east, west)
        heal(east, west)
        self.assertEqual(west.ask_all([("DBSIZE",), ("GET", "s:both")]), [1503, b"east"])
        self.assertLess(hints(east, "delivered") + hints(west, "delivered"), 10)

    def test_a_prefix_is_added(self):
        sites = east, west = self.pair()
        write(east, "SET a:east 1; INCR s:n")
        write(west, "SET a:west 1; INCR s:n")
        east.ask(*link_to(west, "PREFIX", "a:"))
        east.leader().wait_log("different prefixes")
        west.ask(*link_to(east, "PREFIX", "a:"))
        self.refuses(west, ("SITE.LINK", *east.gateway.address, "PREFIX", "a:"), "linked already")
        east.restart()
        heal(*sites)
        self.both(sites, ("MGET", "a:east", "a:west", "s:n"), [b"1", b"1", b"2"])
        self.assertEqual(west.shown("prefixes"), [b"a:", PREFIX.encode()])


class Caches(SitesCase):
    def evict_all(self, site):
        site.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 1)
        self.assertTrue(eventually(lambda: site.ask("DBSIZE") == 0, 60))
        site.ask("CONFIG", "SET", "maxmemory", 0)

    def test_a_site_evicts_alone_and_never_has_a_part_of_a_value(self):
        sites = east, west = self.pair()
        write(east, "SET s:kept 1; INCRBY s:n 10; INCRBY s:m 10; HSET s:h a 1 b 1; HSET s:g a 1 b 1; RPUSH s:q 1 2;"
                    "SADD s:s 1 2; SITE.WAIT 0")
        self.evict_all(east)
        east.restart()
        write(west, "INCR s:n; HSET s:h c 1; RPUSH s:q 3")
        write(east, "INCR s:m; HSET s:g c 1; SREM s:s 1")
        deliver(east, west, east)
        self.assertEqual(west.ask("GET", "s:kept"), b"1")
        self.assertEqual({key: value for key, (_, value, _) in contents(east).items()},
                         {b"s:n": b"11", b"s:h": {b"a": b"1", b"b": b"1", b"c": b"1"}, b"s:q": [b"1", b"2", b"3"],
                          b"s:m": b"1", b"s:g": {b"c": b"1"}})
        west.ask("DEL", "s:kept")
        settle(*sites)

    def test_a_full_cache_outlives_the_other_site(self):
        east, west = self.pair("--maxmemory", "48mb", "--maxmemory-policy", "allkeys-lru", "--durability", "async")
        write(east, "SET s:a old; SITE.WAIT 0")
        west.kill()
        write(east, "SET s:a new")
        with east.client() as client:
            for first in range(0, 8000, 20):
                self.assertEqual(client.pipeline([("SET", f"s:{first + i}", bytes(10000)) for i in range(20)]), [resp.OK] * 20)
        west.start()
        deliver(east, west)
        self.assertIn(west.ask("GET", "s:a"), (None, b"new"))


if __name__ == "__main__":
    run()
