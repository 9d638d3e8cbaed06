#!/usr/bin/python3
"""Feeds and sites for operators: their figures, who may read a stream, backups and the other tools."""

import os
import re
import select
import socket
import time

import backup_running
import refused_writes
from backup_cuts import FEW, OPTIONS, tool_line
from cluster_commands import tool as cluster_tool
from cluster_nodes import Cluster
from monitoring import get, samples
from repair import SALVAGE, built, set_aside
from site_nodes import Site, cut, deliver, link
from spread_nodes import Spread, info
from support.fixture import run, shell
from support.resp import OK, plain
from support.rest import Rest
from support.server import free_port

KEYS = [f"k:{number}" for number in range(20)]


def figures(node, name="feed0"):
    return dict(it.split("=") for it in info(node, "hints").get(f"hints_to_{name}", "=").split(","))


def changed_keys(node, stream):
    return sorted(fields[1].decode() for _, fields in plain(node.call("XRANGE", stream, "-", "+")))


class Case(backup_running.Case):
    def send(self, node, *lines):
        for line in lines:
            reply = node.call(*line.split())
            self.assertFalse(reply.is_error(), (line, reply))
        return plain(reply)

    def pile_up(self, node, nodes=()):
        """The hints of the feed `stuck` wait, because a string has its name."""
        self.send(node, "SET stuck string", "FEED.CREATE stuck PREFIX k: VALUES", "FEED.CREATE flowing PREFIX k:",
                  *(f"SET {key} v" for key in KEYS))
        self.wait(lambda: self.send(node, "XLEN flowing") == len(KEYS))
        for name, count in ("feed0", len(KEYS)), ("feed1", 0):
            self.wait(lambda: sum(int(figures(it, name).get("keys", 0)) for it in nodes or [node]) == count)

    def output(self, name, *words):
        status, output, errors = shell([built(f"tools/{name}"), *map(str, words)], 120)
        self.assertEqual(status, 0, output + errors)
        return output

    def traces(self, node):
        """Of hints, in its log after a rewrite."""
        self.rewrite(node)
        node.end()
        text = self.output("inspect", node.directory, "--records")
        node.start()
        self.wait(node.is_ready)
        return set(re.findall(r"\[655\d\d]|database 655\d\d|hint-destinations", text))

    def user(self, node, name, rules):
        client = self.enterContext(node.client())
        self.send(node, f"ACL SETUSER {name} on >secret {rules}")
        self.wait(lambda: client.call("AUTH", name, "secret") == OK)
        return client


class Figures(Case):
    console = refused_writes.Refusals.console

    def test_hints_pile_up_refuse_writes_and_leave(self):
        port = free_port()
        node = self.single("--http-port", port)
        self.assertEqual(set(info(node, "hints").values()), {"0"})
        self.pile_up(node)
        self.wait(lambda: "WRONGTYPE" in figures(node).get("error", "") and int(figures(node)["lag_ms"]) > 0)
        self.assertEqual(figures(node, "feed1"), dict(keys="0", bytes="0", limit=str(256 << 20), lag_ms="0",
                                                      delivered="20", conflicts="0", failing="0", stream="flowing"))
        self.assertEqual(samples(get(port))["gofish_hints_keys", 'destination="feed0"'], len(KEYS))
        self.assertNotRegex(get(port), "stuck|flowing")

        self.send(node, "CONFIG SET hints-max-size 100")
        self.assertIn("The changes for the feed stuck are at", self.console(node))
        self.assertIn("waited 2 min for the other site", self.console(node, "hints_to_site:lag_ms=120000"))
        for shows in (lambda: samples(get(port))["gofish_takes_writes",] == 0,
                      lambda: "(HINTSFULL)" in cluster_tool(node)[1],
                      lambda: "refuses writes: too many changes" in self.console(node)):
            self.wait(lambda: "HINTSFULL" in str(node.call("SET", KEYS[0], "w")) and shows())

        self.send(node, "DEL stuck")
        self.wait(lambda: {figures(node)[name] for name in ("keys", "bytes", "lag_ms", "failing")} == {"0"})
        self.assertEqual(int(figures(node)["delivered"]), self.send(node, "XLEN stuck"))

    def test_a_cut_shows_as_lag_and_then_as_a_conflict(self):
        port = free_port()
        east, west = self.enterContext(Site("node", "--http-port", port)), self.enterContext(Site("node"))
        link(east, west)
        deliver(east, west)
        with cut(east, west):
            east.ask("SET", "s:a", "early")
            self.wait(lambda: int(figures(east.leader(), "site")["lag_ms"]) > 100)
            self.assertGreater(samples(get(port))["gofish_hints_lag_seconds", 'destination="site"'], 0.1)
            west.ask("SET", "s:a", "late")
            east.gateway.passes.set()
            deliver(west)
        self.wait(lambda: [figures(east.leader(), "site")[it] for it in ("lag_ms", "conflicts")] == ["0", "1"])
        self.assertEqual(samples(get(port))["gofish_hints_conflicts_total", 'destination="site"'], 1)

    def test_a_failure_shows_while_a_script_holds_the_hints(self):
        node = self.single()
        self.send(node, "SET stuck string", "FEED.CREATE stuck", f"SET {KEYS[0]} v")
        self.wait(lambda: "error" in figures(node))
        script = ("local last = os.clock() + 0.3 while os.clock() < last do end "
                  "return redis.call('INFO', 'hints')")
        for other in KEYS[1:6]:
            for keys in (other, KEYS[0]), (KEYS[0], other):
                self.assertIn(b"failing=1", node.call("EVAL", script, 2, *keys).value)

    def test_names_are_escaped_and_kept_from_limited_users(self):
        node = self.single()
        self.pile_up(node)
        self.assertEqual(node.call("FEED.CREATE", b"a,b=%\r\n\xff"), OK)
        self.assertEqual(figures(node, "feed2")["stream"], "a%2Cb%3D%25%0D%0A%FF")
        self.wait(lambda: "error" in figures(node))
        limited = self.user(node, "limited", "~k:* +@all")
        for line in "INFO", *(f"EVAL return(redis.call('INFO')) 1 {key}" for key in KEYS):
            self.assertIn(b"failing=1\r\n", self.send(limited, line))
            self.assertNotRegex(self.send(limited, line), b"stuck|flowing")
        self.assertEqual(figures(self.user(node, "reader", "%R~* +info"))["stream"], "stuck")


class Users(Case):
    READS = ("XRANGE s:feed - +", "XREVRANGE s:feed + -", "XREAD STREAMS s:feed 0", "XINFO STREAM s:feed",
             "XREADGROUP GROUP g c STREAMS s:feed >", "XAUTOCLAIM s:feed g c 0 0", "XCLAIM s:feed g c 0 1-1",
             "DUMP s:feed", "COPY s:feed s:copy", "EVAL return(redis.call('DUMP',KEYS[1])) 1 s:feed",
             "EVAL return(redis.call('DUMP','s:feed')) 0")

    def refused(self, client, *lines):
        for line in lines:
            self.assertRegex(str(client.call(*line.split())), "NOPERM|No permissions", line)

    def check_stream(self, nodes):
        self.send(nodes[0], "XGROUP CREATE s:feed g 0 MKSTREAM")
        clients, blocked = ([self.user(node, "half", "~s:* %R~a:* %W~b:* +@all") for node in nodes] for _ in range(2))
        for client, waiter in zip(clients, blocked):
            self.send(client, *self.READS)   # the quick check learns of them
            waiter.send("XREAD", "BLOCK", 0, "STREAMS", "s:feed", 0)
        self.wait(lambda: sum(int(info(node, "clients")["blocked_clients"]) for node in nodes) >= len(nodes))
        self.send(nodes[0], "FEED.CREATE s:feed PREFIX a: PREFIX b: VALUES", "SET b:1 secret")
        for client, waiter in zip(clients, blocked):
            self.assertIn("NOPERM", str(waiter.read()))
            self.refused(client, *self.READS, "RENAME s:feed s:mine", "MOVE s:feed 1", "FEED.DROP s:feed")
            self.send(client, "XRANGE s:other - +")
            self.refused(client, self.READS[0])
        self.send(self.user(nodes[-1], "whole", "~s:* %R~a* %R~b:* +@all"), *self.READS, "FEED.DROP s:feed")
        self.send(clients[0], *self.READS)

    def test_one_node(self):
        self.check_stream([self.single()])

    def test_one_leader(self):
        with Cluster(*OPTIONS, *FEW, secret=True, election_ms=3000) as cluster:
            cluster.wait_ready()
            self.check_stream(cluster.nodes)

    def test_a_new_feed_waits_for_a_follower(self):
        cluster = self.enterContext(Cluster(*OPTIONS, *FEW, secret=True, election_ms=6000))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        slow, quick = cluster.others(leader)
        reader, maker = self.user(slow, "half", "~s:* +@all"), self.enterContext(leader.client())
        self.send(reader, "READONLY", self.READS[0])
        patient_until = time.monotonic() + 3
        slow.pause()
        maker.send("FEED.CREATE", "s:feed", "VALUES")
        maker.send("SET", "answered", 1)
        self.wait(lambda: figures(quick).get("stream"))
        self.send(leader, "SET b:1 secret")
        time.sleep(0.3)
        has_waited = self.send(leader, "EXISTS answered s:feed") == 0 or time.monotonic() > patient_until
        slow.resume()
        self.assertTrue(has_waited)
        self.assertEqual(maker.read(), OK)
        self.refused(reader, self.READS[0])
        self.wait(lambda: changed_keys(leader, "s:feed") == ["answered", "b:1"])

    def test_spread(self):
        with Spread(partitions=8, secret=True, election_ms=3000) as cluster:
            cluster.wait_settled()
            self.check_stream(cluster.nodes)

    def test_transactions_selectors_databases_and_rest(self):
        port = free_port()
        node = self.single("--http-port", port)
        client = self.user(node, "default", "resetkeys ~s:* (~* +strlen +feed.create)")
        node.password = "secret"
        with Rest(port) as rest:
            self.assertEqual(rest.status("/XRANGE/s:feed/0/9"), 200)
            self.send(client, "MULTI", self.READS[0])
            self.send(node, "FEED.CREATE s:feed")
            self.assertIn("NOPERM", str(rest.ask("/XRANGE/s:feed/0/9")))
        self.refused(client, "EXEC", self.READS[0])
        self.send(client, "SELECT 1", self.READS[0])

    def test_creating_needs_the_keys_and_the_stream(self):
        client = self.user(self.single(), "maker", "%W~s:* %R~a:* +@all")
        self.refused(client, "FEED.CREATE s:feed", "FEED.CREATE s:feed PREFIX a", "FEED.CREATE a:feed PREFIX a:")
        self.send(client, "FEED.CREATE s:feed PREFIX a:")


class Backups(Case):
    def check_backup(self, nodes):
        self.pile_up(nodes[0], nodes)
        feeds = self.send(nodes[0], "FEED.LIST")
        self.take(nodes[0])
        self.tool("verify", self.folder)
        with self.restored("--without-settings", options=("--databases", 3)) as node:
            self.assertEqual(self.send(node, "DEL stuck", "FEED.LIST"), feeds)
            self.wait(lambda: changed_keys(node, "stuck") == sorted(KEYS))
            self.assertEqual(changed_keys(node, "flowing"), sorted(KEYS))

        self.send(nodes[0], "FEED.DROP stuck", "FEED.DROP flowing", "FLUSHALL")
        self.assertRegex(self.load(nodes[-1].port), "the feed 'stuck' lacks any changes .*; tell its readers")
        self.assertEqual(self.send(nodes[0], "XRANGE flowing - +")[-1][1][:4], [b"key", b"", b"event", b"gap"])
        self.assertEqual(self.send(nodes[0], "DBSIZE"), len(KEYS) + 2)
        self.assertEqual(self.send(nodes[0], "DEL stuck", "SET k:new v", "FEED.LIST"), feeds)
        self.wait(lambda: changed_keys(nodes[0], "flowing") == sorted([*KEYS, "", "k:new"]))
        self.wait(lambda: changed_keys(nodes[0], "stuck") == ["k:new"])

    def test_one_node(self):
        self.check_backup([self.single()])

    def test_one_leader(self):
        with Cluster(*OPTIONS, *FEW, election_ms=3000) as cluster:
            cluster.wait_ready()
            self.check_backup(cluster.nodes)

    def test_spread(self):
        with Spread(*OPTIONS, partitions=8, copies_count=3, election_ms=3000) as cluster:
            cluster.wait_settled()
            self.check_backup(cluster.nodes)

    def test_nothing_that_is_restored_calls_the_other_site(self):
        east, west, target = self.single(), self.single(), self.single()
        self.send(east, "FEED.CREATE changes", f"SITE.LINK 127.0.0.1 {west.port} PREFIX k:")
        self.send(west, f"SITE.LINK 127.0.0.1 {east.port} PREFIX k:", "INCRBY k:count 2", "SITE.WAIT 0")
        west.end()
        self.send(east, "INCRBY k:count 3", "HSET k:hash field v")
        self.wait(lambda: figures(east, "site").items() >= {"keys": "2", "failing": "1"}.items())
        self.take(east)
        east.end()
        in_wests_place = self.enterContext(socket.create_server(("127.0.0.1", west.port)))
        self.tool("verify", self.folder)
        for said in self.load(target.port), shell(tool_line("restore", self.folder, f"{self.scratch}/made"), 120)[2]:
            self.assertIn("the link to the other site is not restored", said)
        with self.restored() as restored:
            for node in restored, target:
                self.assertEqual([name for name in info(node, "hints") if "_to_" in name], ["hints_to_feed0"])
                self.assertEqual(self.send(node, "FEED.DROP changes", "INCR k:count"), 6)
            # What stays is the link's trace, by which the other site tells this server from an empty one.
            self.wait(lambda: {it.strip("[]").split()[-1] for it in self.traces(restored)} == {"65549"})
        self.assertEqual(select.select([in_wests_place], [], [], 0)[0], [])
        in_wests_place.close()
        for node in east, west:
            node.start()
            self.wait(node.is_ready)
        self.wait(lambda: self.send(west, "GET k:count") == b"5")

    def test_a_restore_by_commands_does_not_pass_for_an_empty_site(self):
        east, west = self.single(), self.single()
        self.send(east, f"SITE.LINK 127.0.0.1 {west.port} PREFIX k:")
        self.send(west, f"SITE.LINK 127.0.0.1 {east.port} PREFIX k:", "SET k:deleted 1", "SITE.WAIT 0")
        self.take(west)
        self.send(east, "DEL k:deleted", "SITE.WAIT 0")
        east.end()
        west.end()
        west.wipe()
        west.start()
        self.wait(west.is_ready)
        self.load(west.port)
        east.start()
        east.wait_log("has been unlinked or restored")
        self.assertEqual([self.send(west, "SITE.LIST"), self.send(east, "EXISTS k:deleted")], [[], 0])


class Tools(Case):
    def test_an_export_and_a_comparison_see_only_keys(self):
        node, other, path = self.single(), self.single(), os.path.join(self.scratch, "dump.rdb")
        self.pile_up(node)
        self.output("rdb-export", path, "--port", node.port)
        self.output("rdb-import", path, "--port", other.port)
        self.output("compare", node.name, other.name)
        self.assertEqual((self.send(other, "DBSIZE"), self.send(other, "FEED.LIST")), (len(KEYS) + 2, []))
        self.assertEqual(self.digest(node), self.digest(other))

    def test_a_dropped_feed_leaves_no_trace_in_the_log(self):
        node = self.single()
        self.pile_up(node)
        self.assertLessEqual({"[65536]", "hint-destinations"}, self.traces(node))
        self.send(node, "FEED.DROP stuck", "FEED.DROP flowing")
        self.wait(lambda: not self.traces(node))

    def test_a_salvage_keeps_hints_and_names_databases_as_the_log_does(self):
        node = self.single()
        self.pile_up(node)
        self.send(node, "SET lost v", "MOVE lost 4")
        node.end()
        node.start("--databases", 4, *SALVAGE)
        node.wait_log("salvage: done")
        self.wait(node.is_ready)
        self.assertIn('4 "lost"', set_aside(node))
        self.send(node, "DEL stuck")
        self.wait(lambda: changed_keys(node, "stuck") == sorted(KEYS))


if __name__ == "__main__":
    run()
