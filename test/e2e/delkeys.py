#!/usr/bin/python3
"""DELKEYS in every layout: which keys go, whose, and what ends it early."""

import contextlib
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                       # noqa: E402
from spread_nodes import Spread                                         # noqa: E402
from support import resp                                                # noqa: E402
from support.fixture import affordable, eventually, run, start_server   # noqa: E402
from support.resp import OK, number, plain                              # noqa: E402
from support.server import free_port                                    # noqa: E402

COUNT = affordable(5000)
PREFIX = "DELKEYS", "PREFIX"


def fill(client, prefix, count=COUNT, value="v"):
    for first in range(0, count, 1000):
        replies = client.pipeline([("SET", f"{prefix}{n}", value) for n in range(first, min(count, first + 1000))])
        assert set(map(plain, replies)) == {plain(OK)}, replies


def keys(client):
    return set(plain(client.call("KEYS", "*")))


class Anywhere:
    """`start` returns the node that is asked."""

    def setUp(self):
        self.node = self.start()
        self.client = self.connect()

    def connect(self):
        return self.enterContext(self.node.client(120))

    def test_what_matches_goes_and_is_counted(self):
        client = self.client
        fill(client, "old:")
        fill(client, "other:")
        client.pipeline([("RPUSH", "old:list", *range(3000)), ("HSET", "old:", "a", 1), ("SET", "old", 1),
                         ("JSON.SET", "old:json", "$", "{}"), ("SET", "old:gone", 1, "PXAT", 1),
                         ("SELECT", 1), ("SET", "old:1", 1), ("SET", "old:2", 1), ("SELECT", 0)])
        replies = client.pipeline([("SET", "old:early", 1), (*PREFIX, "old:"), ("SET", "old:late", 1), ("DBSIZE",)])
        self.assertEqual(replies[1:], [number(COUNT + 4), OK, number(COUNT + 2)])
        self.assertEqual(client.call("DELKEYS", "match", "o*r:*[05]"), number(COUNT // 5))
        self.assertEqual(client.call(*PREFIX, "nothing"), number(0))
        self.assertEqual(client.pipeline([("SELECT", 1), ("DELKEYS", "MATCH", "*")]), [OK, number(2)])

        self.check_a_prefix_is_no_pattern()
        self.check_a_user_deletes_only_what_it_may_write()

    def check_a_prefix_is_no_pattern(self):
        names = {prefix + b"x" for prefix in (b"a*", b"a?", b"a[b]", b"a\\", b"a\0\xff", b"ab", b"a[^")}
        self.client.pipeline([("SET", name, 1) for name in names])
        for name in sorted(names):
            self.assertEqual(self.client.call(*PREFIX, name[:-1]), number(1), name)
            names.remove(name)
            self.assertEqual(keys(self.client), names)

    def check_a_user_deletes_only_what_it_may_write(self):
        client, user = self.client, self.connect()
        client.pipeline([("SET", name, 1) for name in ("app:1", "app:2", "read:1", "secret:1")])
        self.assertEqual(client.call("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "%R~read:*", "+select",
                                     "+@write", "-@dangerous"), OK)
        self.assertTrue(eventually(lambda: user.call("AUTH", "app", "x") == OK, 30))
        self.assertIn(b"NOPERM", user.call("DELKEYS", "MATCH", "*").value)
        self.assertEqual(client.call("ACL", "SETUSER", "app", "-@all", "+select", "+delkeys"), OK)
        user.call("SELECT", 1)
        self.assertTrue(eventually(lambda: user.call("DELKEYS", "MATCH", "*") == number(2), 30))
        self.assertEqual(keys(client), {b"read:1", b"secret:1"})

    def begin_paused(self):
        """A DELKEYS that has begun, and has many keys before it."""
        fill(self.client, "k", 20 * COUNT)
        deleter = self.connect()
        deleter.send_raw(resp.encode([*PREFIX, "k"]))
        self.assertTrue(eventually(lambda: plain(self.client.call("DBSIZE")) < 20 * COUNT, 60, pause=0))
        self.assertEqual(self.client.call("CLIENT", "PAUSE", 600000, "WRITE"), OK)
        if self.client.call("DBSIZE") == number(0):
            self.skipTest("it has ended before the pause")
        return deleter

    def test_a_pause_holds_it(self):
        deleter = self.begin_paused()
        self.assertEqual(self.client.call("CLIENT", "UNPAUSE"), OK)
        self.assertEqual(deleter.read(), number(20 * COUNT))


class OneNode(Anywhere, unittest.TestCase):
    def start(self):
        return self.enterContext(start_server("--durability", "sync", "--disabled-commands", "scan unlink"))

    def test_what_is_wrong_deletes_nothing(self):
        self.client.call("SET", "a", 1)
        for words, text in ((("PREFIX", ""), b"is empty"), (("MATCH", ""), b"is empty"), (("a", "*"), b"syntax"),
                            (("*",), b"number of arg"), (("MATCH", "*" * 70000), b"longer than")):
            self.assertIn(text, self.client.call("DELKEYS", *words).value)
        self.assertIn(b"not allowed", self.client.pipeline([("MULTI",), (*PREFIX, "a"), ("EXEC",)])[1].value)
        self.assertIn(b"not allowed", self.client.call("EVAL", "return redis.call('DELKEYS','PREFIX','a')", 0).value)
        self.assertEqual(keys(self.client), {b"a"})

    def test_the_log_and_a_feed_see_each_deletion(self):
        fill(self.client, "a:", 100)
        fill(self.client, "b:", 100)
        self.assertEqual(self.client.call("FEED.CREATE", "changes", "PREFIX", "a:"), OK)
        self.assertEqual(self.client.call(*PREFIX, "a:"), number(100))
        self.node.kill()
        self.node.restart("--durability", "sync")
        client = self.connect()
        self.assertTrue(eventually(lambda: client.call("XLEN", "changes") == number(100), 30))
        self.assertEqual(client.call("DBSIZE"), number(101))
        client.pipeline([("ACL", "SETUSER", "u", "on", "nopass", "~changes", "+delkeys"), ("AUTH", "u", "x")])
        self.assertEqual(client.call(*PREFIX, "changes"), number(0), "the feed shows more than this user may see")

    def test_values_on_disk_are_not_read(self):
        self.node.end()
        self.node.restart("--durability", "none", "--cold-size", "64mb", "--cold-eager", "yes")
        client = self.connect()

        def figure(name):
            return int(plain(client.call("INFO", "everything")).split(name + b":")[1].split()[0])

        fill(client, "k", 300, "v" * 1000)
        self.assertTrue(eventually(lambda: figure(b"\ncold_keys") == 300, 30))
        before = figure(b"\ncold_reads")
        self.assertEqual((client.call(*PREFIX, "k"), figure(b"\ncold_reads")), (number(300), before))

    def test_it_ends_when_its_client_leaves(self):
        def clients_count():
            return len(plain(self.client.call("CLIENT", "LIST")).splitlines())

        deleter = self.begin_paused()
        size = self.client.call("DBSIZE")
        deleter.close()
        self.assertTrue(eventually(lambda: clients_count() == 1, 30))
        self.assertEqual(self.client.pipeline([("CLIENT", "UNPAUSE"), ("DEL", "none"), ("DBSIZE",)])[2], size)

    def test_it_ends_when_the_server_becomes_a_replica(self):
        deleter = self.begin_paused()
        self.assertEqual(self.client.pipeline([("REPLICAOF", "127.0.0.1", free_port()), ("CLIENT", "UNPAUSE")]), [OK, OK])
        self.assertRegex(deleter.read().value, b"^READONLY .* has removed")

    def test_a_shutdown_does_not_wait_for_it(self):
        self.begin_paused()
        self.node.end()
        self.node.restart()


class Follower(Anywhere, unittest.TestCase):
    def start(self):
        self.cluster = self.enterContext(Cluster("--partitions", 8, secret=True, cores=2))
        self.cluster.wait_ready()
        return self.cluster.others(self.cluster.wait_leader())[0]

    def test_a_change_of_the_leader_does_not_wait_for_it_and_it_can_be_repeated(self):
        leader = self.cluster.wait_leader()
        deleter = self.begin_paused()
        self.assertEqual(leader.call("FAILOVER"), OK)
        self.cluster.wait_leader(other_than=leader)
        client = self.connect()
        self.assertTrue(eventually(lambda: client.call("CLIENT", "UNPAUSE") == OK, 30))
        try:
            reply = deleter.read()
            self.assertTrue(reply.is_error() or reply == number(20 * COUNT), reply)
        except (resp.Closed, ConnectionError):
            pass
        self.assertFalse(client.call(*PREFIX, "k").is_error())
        self.assertEqual(client.call("DBSIZE"), number(0))


class SpreadCache(Anywhere, unittest.TestCase):
    copies_count = 1

    def start(self):
        self.cluster = self.enterContext(Spread(cores=(2, 1, 1), partitions=16, secret=True,
                                                copies_count=self.copies_count))
        self.cluster.wait_settled()
        return self.cluster[1]

    def test_partitions_move_meanwhile(self):
        deleter = self.begin_paused()
        self.cluster.add()
        self.assertEqual(self.client.call("CLIENT", "UNPAUSE"), OK)
        self.assertEqual((deleter.read(), self.client.call("DBSIZE")), (number(20 * COUNT), number(0)))


class SpreadDatabase(SpreadCache):
    copies_count = 3

    def test_without_a_majority_it_says_no(self):
        fill(self.client, "k", 100)
        for node in self.cluster.others(self.node):
            node.kill()
        with contextlib.suppress(resp.Closed):   # as after any write that may have run
            self.assertRegex(self.client.call(*PREFIX, "k").value, b"^(CLUSTERDOWN|ERR a node)")
        self.node.kill()


if __name__ == "__main__":
    run()
