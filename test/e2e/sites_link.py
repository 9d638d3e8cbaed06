#!/usr/bin/python3
"""The transcript of docs/sites.md, and the life of a link: what SITE.LINK refuses, and how it ends."""

import glob
import os
import re
import shutil
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

from site_nodes import PREFIX, SitesCase, contents, cut, deliver, link, link_to, settle
from support import certificates, resp
from support.fixture import eventually, run, start_server
from support.server import ROOT, SANITIZED, Server, free_port

FAKETIME = [] if SANITIZED else glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
TIME, LINK, INVITATION = 1, 2, 6   # in the answer of SITE.HELLO


def fact(site, index):
    return site.ask("SITE.HELLO", PREFIX, 0, 0)[index]


def link_to_port(port, *options):
    return ("SITE.LINK", "127.0.0.1", port, "PREFIX", PREFIX, *options)


class Page(SitesCase):
    def test_from_two_servers_to_a_healed_cut(self):
        page = Path(ROOT, "docs", "sites.md").read_text()
        clients, ports = {}, {}
        for port, name, options in re.findall(r"^    gofish --port (\d+) --dir (\w+) (.*)", page, re.M):
            server = self.enterContext(start_server(*options.split()))
            clients[name], ports[port] = self.enterContext(server.client(60)), server.port
        steps = re.findall(r"^    (\w+)> (.*)\n    (.*)", page, re.M)
        self.assertGreater(len(steps), 15)
        for name, line, expected in steps:
            answer = clients[name].call(*(ports.get(word, word) for word in line.split())).value
            self.assertEqual(answer.decode() if isinstance(answer, bytes) else str(answer), expected, line)


class Refusals(SitesCase):
    def test_invitations_are_bounded(self):
        east = self.site()
        answers = self.enterContext(east.client()).pipeline([("SITE.HELLO", f"{{a}}{i}", 7, 0) for i in range(100)])
        self.assertEqual(sum("invitations" in str(answer) for answer in answers), 68)
        self.assertEqual(east.ask("SITE.HELLO", "{a}0", 8, 0)[INVITATION], 8)

    def test_wrong_arguments(self):
        east = self.site()
        port = east.gateway.address[1]
        for words, reason in ((link_to_port(0), "port"), (link_to_port(70000), "port"),
                              (link_to_port(port, "PREFIX"), "syntax"), (link_to_port(port, "FAST"), "syntax"),
                              (("SITE.LINK", "127.0.0.1", port, "TLS", "TLS"), "PREFIX"),
                              (link_to_port(port, "PREFIX", "x" * 2000), "1024"),
                              (("SITE._STORE", 1, 0, *link_to(east)[1:]), "only the server"),
                              (link_to_port(port, "PREFIX", "t:*"), "no pattern"), (link_to_port(port, "V2"), "syntax"),
                              (("FEED.CREATE", "changes", "PREFIX", "*"), "no pattern"), (("SITE._AMEND", 1, 1, 0, *link_to(east)[1:]), "only the server"),
                              (("SITE.REJOIN", 1, 0, *link_to(east)[1:]), "only the other site"), (("SITE.PREFER",), "no site"),
                              (("HINTS", "AGE", "s:a"), "only the server"), (("SITE.WAIT", -1), "ERR"),
                              (("SITE.WAIT", 0), "no site"), (("SITE.UNLINK",), "no site")):
            self.refuses(east, words, reason)

    def test_itself_and_a_third_site(self):
        (east, west), third = self.pair(), self.site()
        self.refuses(third, link_to(third), "itself")
        for site in east, west:
            self.refuses(site, link_to(third), "third")
            self.refuses(third, link_to(site), "third")

    def test_only_the_invited_site_joins_and_on_the_same_terms(self):
        east, west, third = self.site(), self.site(), self.site()
        east.ask(*link_to(west, "PREFIX", "t:"))
        self.refuses(third, link_to(east, "PREFIX", "t:"), "third")
        for terms in (), ("PREFIX", "a:"), ("PREFIX", "t:", "ALLOW-RACES"):
            self.refuses(west, link_to(east, *terms), "other prefixes")
        west.ask("SITE.LINK", *east.gateway.address, "PREFIX", "t:", "PREFIX", PREFIX)
        deliver(east, west)

    def test_both_sites_link_at_once(self):
        """East hears that west has no link only when west has one. Two OKs would never make contact."""
        east, west = self.site(), self.site()
        replies = []

        def link_west(data):
            if not replies and fact(west, INVITATION) != 0:
                replies.append(west.call(*link_to(east)))
            return data

        west.gateway.change = link_west
        self.refuses(east, link_to(west), "at the same time")
        self.assertEqual(replies, [resp.OK])
        self.assertTrue(eventually(lambda: east.call(*link_to(west)) == resp.OK, 30))
        deliver(east, west)

    def test_a_server_without_a_log(self):
        east, cache = self.site(), self.site("--durability", "none")
        self.refuses(east, link_to(cache), "other site.*needs a log")
        self.refuses(cache, link_to(east), "^ERR a site needs a log")

    def test_an_older_server_or_none(self):
        east = self.site()
        with Server(shutil.which("redis-server")) as redis:
            self.refuses(east, link_to_port(redis.port), "older than 0.3.0")
        self.refuses(east, link_to_port(redis.port), "cannot connect")

    def test_keys_that_cannot_be_sent(self):
        east, west = self.site(), self.site()
        for words in (("XADD", "s:bad", "*", "a", 1), ("REV.SET", "s:bad", "/a", 1),
                      ("HSETEX", "s:bad", "EX", 1000, "FIELDS", 1, "a", 1), ("RPUSH", "s:bad", os.urandom(2 << 20))):
            east.ask_all([("DEL", "s:bad"), words])
            self.refuses(east, link_to(west), "'s:bad' cannot be sent")

    def test_garbage_for_an_answer(self):
        east, west = self.site(), self.site()
        answers = (b"HTTP/1.1 400 Bad Request\r\n\r\n", b"+OK\r\n", b"*-1\r\n", b"$-1\r\n", b"*1\r\n:1\r\n", b"-\r\n",
                   b":1\r\n:1\r\n", b"*20\r\n" + b":-1\r\n" * 20, b"*20\r\n" + b"*0\r\n" * 20, b"*1\r\n" * 5000,
                   b"$999999999\r\n" + bytes(5000), b"-%s%n\x00\xff\r\n", b"-ERR \r\n")
        for answer in answers:
            west.gateway.change = lambda data: answer
            self.refuses(east, link_to(west), "^ERR .")
        rest = [it for it in answers if not it.startswith(b":")]
        west.gateway.change = lambda data: rest.pop() if rest and data == b":1\r\n" else data
        link(east, west)
        east.ask("INCR", "s:n")
        deliver(east)
        self.assertEqual((rest, west.ask("GET", "s:n")), ([], b"1"))

    def test_bad_merges_change_nothing(self):
        east, west = self.pair()
        east.ask("SET", "s:a", 1)
        number, soon = fact(east, LINK), fact(east, TIME) + 3600000
        for words, reason in ((("s:a", number - 1, 1, soon, "x"), "no such link"),
                              (("other", number, 1, soon, "x"), "no such link"),
                              (("s:a", number, 0, soon, "x"), "not from the other"),
                              (("s:a", number, 1, 1, "x"), "^TRYAGAIN"), (("s:a", "x", 1, soon, "x"), "^ERR"),
                              (("s:a", number, -1, soon, "x"), "^ERR"), (("s:a", number, 1, soon), "wrong number"),
                              (("s:a", number, 1, soon, ""), "^ERR"), (("s:a", number, 1, soon, b"\xff" * 99), "^ERR")):
            self.refuses(east, ("SITE.MERGE", *words), reason)
        settle(east, west)
        self.assertEqual(contents(east), {b"s:a": (b"string", b"1", -1)})


@unittest.skipUnless(FAKETIME, "needs libfaketime, and no sanitizer")
class Clocks(SitesCase):
    def setUp(self):
        self.east, self.west = self.site_with_clock(), self.site_with_clock()

    def site_with_clock(self):
        clock = Path(self.enterContext(tempfile.TemporaryDirectory()), "clock")
        clock.write_text("+0\n")
        with mock.patch.dict(os.environ, LD_PRELOAD=FAKETIME[0], FAKETIME_TIMESTAMP_FILE=str(clock),
                             FAKETIME_CACHE_DURATION="1", FAKETIME_DONT_FAKE_MONOTONIC="1"):
            site = self.site()
        site.clock = clock
        return site

    def shift(self, site, seconds):
        """Only forwards: a node's clock never goes back."""
        site.clock.with_suffix(".new").write_text(f"{seconds:+}\n")
        site.clock.with_suffix(".new").replace(site.clock)
        self.assertTrue(eventually(lambda: fact(site, TIME) / 1000 > time.time() + seconds - 1, 30))

    def test_a_clock_that_is_far_off_is_refused(self):
        self.shift(self.west, 3600)
        self.refuses(self.east, link_to(self.west), "clocks of the sites differ by 3[56]")
        self.refuses(self.west, link_to(self.east), "clocks of the sites differ by 3[56]")

    def test_changes_wait_while_the_clocks_have_drifted(self):
        link(self.east, self.west)
        deliver(self.east, self.west)
        self.shift(self.west, 100)
        self.east.leader().wait_log("clocks of the sites differ", times=2)
        self.east.ask("INCR", "s:n")
        self.assertEqual(self.east.ask("SITE.WAIT", 300), 0)
        self.shift(self.east, 93)
        self.west.ask("SET", "s:a", "first")
        deliver(self.west)
        self.east.ask("SET", "s:a", "second")   # earlier by its clock
        settle(self.east, self.west)
        self.assertEqual(self.west.ask("MGET", "s:n", "s:a"), [b"1", b"second"])

    def test_a_key_that_expires_during_a_script_is_not_renewed_by_a_slower_clock(self):
        link(self.east, self.west)
        self.shift(self.east, 8)
        keys = ["s:{t}written", "s:{t}read and written", "s:{t}read", "s:{t}sorted"]   # the script's lock keeps them
        deadline_ms = fact(self.east, TIME) + 1000
        self.east.ask_all([("RPUSH", "list", "sorted"), *(("SET", key, 100, "PXAT", deadline_ms) for key in keys)])
        deliver(self.east)
        script = """redis.call('SET', '{t}lock', 1) for i = 1, 50000000 do end
                    redis.call('MGET', ARGV[2], ARGV[3]) redis.call('SORT_RO', 'list', 'BY', 'nosort', 'GET', 's:{t}*')
                    redis.call('INCR', ARGV[1]) redis.call('INCR', ARGV[2])"""
        time.sleep(max(0, deadline_ms - 60 - fact(self.east, TIME)) / 1000)
        self.east.ask_all([("EVAL", script, 0, *keys), *(("INCR", key) for key in keys[2:])])
        settle(self.east, self.west)
        self.both((self.east, self.west), ("MGET", *keys), [b"1"] * 4)


class Access(SitesCase):
    def test_passwords_and_rights(self):
        east, west = self.site("--masteruser", "site", "--masterauth", "wrong"), self.site()
        west.ask("ACL", "SETUSER", "site", "on", ">secret", "~other:*", "+site.hello", "+site.merge")
        self.refuses(east, link_to(west), "WRONGPASS")
        east.ask("CONFIG", "SET", "masterauth", "secret")
        self.refuses(east, link_to(west), "NOPERM")
        west.ask("ACL", "SETUSER", "site", "~s:*")
        for rights in ("~*", "+@all", "-@admin"), ("~other:*", "+@all"):
            east.ask("ACL", "SETUSER", "limited", "reset", "on", "nopass", *rights)
            with east.client() as client:
                client.call("AUTH", "limited", "any")
                self.refuses(client, link_to(west), "NOPERM")
        link(east, west)
        east.ask("SET", "s:a", 1)
        settle(east, west)

    def test_a_link_is_not_for_writers_or_strangers(self):
        east, west = self.site(), self.site()
        link(east, west)
        client = self.enterContext(east.client())
        for rights in "~* +@read +@write", "~* +@all -@write", "~other:* +@all", "%R~* +@all":
            east.ask("ACL", "SETUSER", "limited", "reset", "on", "nopass", *rights.split())
            client.call("AUTH", "limited", "any")
            for words in (link_to(west), ("SITE.UNLINK",), ("SITE.HELLO", PREFIX, 0, 0), ("SITE.MERGE", PREFIX, 0, 0, 0, ""),
                          ("SITE.PREFER",), ("SITE.REJOIN", 1, 0, *link_to(west)[1:], "V2", "EPOCH", 1, 2)):
                self.refuses(client, words, "NOPERM")
        east.ask("ACL", "SETUSER", "limited", "reset", "on", "nopass", f"~{PREFIX}*", "+site.unlink")
        self.assertEqual(client.call("SITE.UNLINK"), resp.OK)

    def test_tls(self):
        tls, foreign = certificates.Setup(), certificates.Setup()
        ports = [free_port() for _ in range(3)]
        east = self.site("--tls-port", ports[0], *tls.options)
        west = self.site("--tls-port", ports[1], *tls.options)
        self.site("--tls-port", ports[2], *foreign.options)
        self.refuses(east, link_to_port(ports[2], "TLS"), "certificate")
        self.refuses(east, link_to_port(ports[1]), "only clients with TLS")
        self.refuses(self.site(), link_to_port(ports[1], "TLS"), "(?i)tls|certificate")
        east.ask(*link_to_port(ports[1], "TLS"))
        west.ask_all([("CONFIG", "SET", "tls-replication", "yes"), link_to_port(ports[0]),
                      ("CONFIG", "SET", "tls-replication", "no")])
        for site in east, west:
            site.restart()
            site.ask("INCR", "s:n")
        deliver(east, west)
        self.both((east, west), ("GET", "s:n"), b"2")


class Settings(SitesCase):
    def check_copies(self, east, west):
        for site in east, west:
            site.ask_all([("INCR", f"s:{i}") for i in range(20)])
        deliver(east, west)
        self.both((east, west), ("GET", "s:19"), b"2")

    def test_all_keys_with_a_short_idle_timeout_and_without_scan(self):
        options = ("--timeout", 1, "--rename-command", "SCAN", "")
        east, west = self.site(*options), self.site(*options)
        east.ask("SET", "", "old")
        link(east, west, "PREFIX", "")
        self.check_copies(east, west)
        self.assertEqual(west.ask("GET", ""), b"old")

    def test_sites_for_cluster_clients(self):
        east, west = (self.site("--cluster-enabled", "yes", layout=it) for it in ("spread", "node"))
        link(east, west)
        self.check_copies(east, west)

    def test_a_wait_times_out_while_writes_are_paused(self):
        east, west = self.pair()
        with cut(west):
            east.ask_all([("SET", "s:a", 1), ("CLIENT", "PAUSE", 3600000, "WRITE")])
            self.assertEqual(east.ask("SITE.WAIT", 100), 0)
            east.ask("CLIENT", "UNPAUSE")
        self.check_copies(east, west)

    def test_a_pause_stops_no_delivery(self):
        east, west = self.pair()
        with cut(west):
            east.ask_all([("FEED.CREATE", "changes"), ("SET", "s:a", 1), ("CLIENT", "PAUSE", 3600000, "WRITE")])
            west.ask("CLIENT", "PAUSE", 3600000, "WRITE")
        deliver(east)
        self.assertEqual(west.ask("GET", "s:a"), b"1")
        self.assertTrue(eventually(lambda: east.ask("XLEN", "changes") == 1, 30))

    def test_the_list_shows_the_link_and_its_state(self):
        east, west = self.pair()
        self.assertEqual([east.shown(name) for name in ("prefixes", "port", "version", "comparison-due")],
                         [[b"s:"], west.gateway.address[1], 2, 0])
        self.assertTrue(eventually(lambda: east.shown("state") == b"up", 30))
        with cut(west):
            self.assertTrue(eventually(lambda: b"two seconds" in east.shown("error"), 30))
        west.gateway.close()
        self.assertTrue(eventually(lambda: east.shown("state") == b"failing" and east.shown("error"), 30))
        east.ask("SITE.UNLINK")
        self.assertEqual(east.ask("SITE.LIST"), [])

    def test_the_senders_limit_for_replies_holds_up_nothing(self):
        east, west = self.site("--client-output-buffer-limit", "normal 256kb 0 0", layout="spread"), self.site()
        link(east, west)
        east.ask_all([("SET", f"s:{i}", bytes(1 << 20)) for i in range(6)])
        deliver(east)
        self.assertEqual(west.ask("DBSIZE"), 6)

    def test_a_value_that_the_other_site_cannot_take_holds_up_no_other_key(self):
        east, west = self.pair()
        west.ask("CONFIG", "SET", "proto-max-bulk-len", "1mb")
        east.ask_all([("SET", "s:large", os.urandom(1 << 20)), *(("SET", f"s:{i}", 1) for i in range(200))])
        self.assertTrue(eventually(lambda: west.ask("DBSIZE") == 200, 30), west.ask("DBSIZE"))
        east.leader().wait_log("'s:large' exceeds")
        self.assertEqual(east.ask("SITE.WAIT", 100), 0)
        west.ask("CONFIG", "SET", "proto-max-bulk-len", "2mb")
        settle(east, west)


class Ends(SitesCase):
    def relink(self, ahead, behind):
        """As the page says. Sums of the old link must not count again."""
        for site in ahead, behind:
            site.call("SITE.UNLINK")
        behind.ask("DEL", "s:n", *contents(behind))
        before = int(ahead.ask("GET", "s:n"))
        link(ahead, behind)
        for site in ahead, behind:
            site.ask("INCR", "s:n")
        settle(ahead, behind)
        self.assertEqual(int(behind.ask("GET", "s:n")), before + 2)

    def test_unlink_keeps_the_keys_and_ends_a_wait(self):
        east, west = self.pair()
        for site in east, west:
            site.ask("INCRBY", "s:n", 5)
        deliver(east, west)
        west.ask("SITE.UNLINK")
        self.assertTrue(eventually(lambda: east.ask("SITE.WAIT", 1000) == 0, 30))
        east.ask("SET", "s:unsent", 1)
        self.assertEqual(east.ask("SITE.WAIT", 300), 0)
        self.refuses(west, link_to(east), "SITE.UNLINK there first")
        with east.client() as waiter:
            waiter.send("SITE.WAIT", 0)
            east.ask("SITE.UNLINK")
            self.assertEqual(waiter.read(), resp.error("ERR no site is linked"))
        self.assertEqual(west.ask("MGET", "s:n", "s:unsent"), [b"10", None])
        self.relink(west, east)

    def test_a_site_gives_up(self):
        east, west = self.pair()
        west.leader().kill()
        east.ask_all([("INCR", "s:n"), ("CONFIG", "SET", "site-give-up-after", 1)])
        self.refuses(east, ("SITE.WAIT", 0), "no site")
        east.leader().wait_log("site-give-up-after has passed")
        east.ask("CONFIG", "SET", "site-give-up-after", 0)
        west.leader().start()
        west.wait_ready()
        self.relink(east, west)

    def test_the_address_leads_to_the_caller_for_a_time(self):
        east, west = self.pair()
        addresses = west.gateway.addresses
        with cut(east):
            east.ask("SET", "s:a", 1)
            deliver(east)
            west.gateway.addresses = east.gateway.addresses
            west.gateway.reset()
            east.leader().wait_log("leads to this site")
            west.gateway.addresses = addresses
        for site in east, west:
            site.ask("INCR", "s:n")
        deliver(east, west)
        self.both((east, west), ("GET", "s:n"), b"2")

    def test_an_old_copy_lacks_what_its_site_has_sent(self):
        east, west = self.pair()
        self.check_old_copy(east, west, sender=west)

    def test_an_old_copy_lacks_what_its_site_has_received(self):
        east, west = self.pair()
        self.check_old_copy(east, west, sender=east)

    def test_no_change_leaves_before_its_beat_is_noted(self):
        east, west = self.pair()
        west.gateway.change = lambda data: re.sub(rb"\*22\r\n(:\d+\r\n){19}\$\d+\r\n.*\r\n(:\d+\r\n){2}", b"-TRYAGAIN no beat\r\n", data)
        east.ask("SET", "s:a", 1)
        self.assertEqual((east.ask("SITE.WAIT", 1500), west.ask("EXISTS", "s:a")), (0, 0))
        west.gateway.change = lambda data: data
        deliver(east)
        self.assertEqual(west.ask("EXISTS", "s:a"), 1)

    def test_the_receiver_beats_after_it_has_answered_the_merge(self):
        east, west = self.pair()
        steps = []

        def note(data):
            steps.extend(re.findall(rb"MERGE|STEP|\A:1\b", data))
            return data

        west.gateway.hear = west.gateway.change = note
        east.ask("SET", "s:a", 1)
        deliver(east)
        self.assertEqual(steps[:3], [b"MERGE", b":1", b"STEP"])

    def check_old_copy(self, east, west, sender):
        """The copy of west lacks a single change, and only the sender could call the other site."""
        node, copy = west.leader(), self.enterContext(tempfile.TemporaryDirectory())
        with cut(sender):
            node.pause()   # like a snapshot of its volume
            shutil.copytree(node.directory, copy, dirs_exist_ok=True, ignore=shutil.ignore_patterns("stderr"))
            node.resume()
            sender.ask("INCRBY", "s:n", 5)
            deliver(sender)
            node.kill()
        node.wipe()
        shutil.copytree(copy, node.directory, dirs_exist_ok=True)
        with cut(east):
            node.start()
            west.wait_ready()
            west.ask("INCR", "s:n")
        east.leader().wait_log("has gone back to older data")
        settle(east, west)
        self.assertEqual(east.ask("GET", "s:n"), b"6")

    def test_shutdown_with_pending_calls(self):
        (east, west), third = self.pair(), self.site()
        with cut(west):
            east.ask("INCR", "s:n")
            for site, words in (east, ("SITE.WAIT", 0)), (third, link_to(west)):
                with site.client() as gone:
                    gone.send(*words)
                with site.client() as waiter:
                    waiter.send(*words)
                    site.ask("SET", "other", 1)
                    site.leader().end()
                    self.assertNotIn(waiter.read_until_closed(), (b":1\r\n", b"+OK\r\n"))
                site.leader().start()
                site.wait_ready()
            west.gateway.reset()
        deliver(east)
        self.assertEqual(west.ask("GET", "s:n"), b"1")

    def test_a_linked_site_imports_nothing(self):
        east, west = self.pair()
        self.refuses(east, ("REPLICAOF", *west.gateway.address), "linked")
        self.refuses(east, ("CONFIG", "SET", "import-mode", "yes"), "linked")
        importer, other = self.site("--import-mode", "yes"), self.site()
        self.refuses(importer, link_to(other), "import-mode")
        self.refuses(other, link_to(importer), "import-mode")


class Clusters(SitesCase):
    def test_each_node_links_waits_and_unlinks(self):
        sites = self.site(layout="leader"), self.site(layout="spread")
        for seat in range(3):
            nodes = [self.enterContext(site.nodes[seat].client(120)) for site in sites]
            for node, site in zip(nodes, sites):
                self.refuses(node, link_to_port(site.nodes[seat - 1].port), "itself")
            for node, other in zip(nodes, reversed(sites)):
                self.assertEqual(node.call(*link_to(other)), resp.OK)
            for node in nodes:
                self.assertEqual(node.pipeline([("INCR", "s:n"), ("SITE.WAIT", 0)])[1], resp.number(1))
            self.both(sites, ("GET", "s:n"), b"%d" % (2 * seat + 2))
            with cut(*sites):
                for node in nodes:
                    self.assertEqual(node.pipeline([("DEL", "s:a"), ("SITE.WAIT", 100)])[1], resp.number(0))
                    self.assertEqual(node.call("SITE.UNLINK"), resp.OK)
            sites[1].ask("FLUSHALL")


if __name__ == "__main__":
    run()
