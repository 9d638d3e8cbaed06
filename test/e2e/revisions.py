#!/usr/bin/python3
"""The REV commands: answers and errors, blocked clients, fencing, limits, and what a crash keeps."""

import os
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import ServerCase, affordable, eventually, run, start_server
from support.resp import OK, plain

LONG_MS = 3600000
DEBUG = ("--enable-debug-command", "yes")
KEYS = [f"key:{i}" for i in range(12)]   # on all cores and nodes
GUARDED = """redis.call('REV.CHECK', KEYS[1], '/l', ARGV[1])
             for i = 2, #KEYS do redis.call('INCR', KEYS[i]) end"""


class Talk:
    """Calls on self.client, about the tree `t`."""

    def ask(self, *words):
        reply = self.client.call(*words)
        self.assertFalse(reply.is_error(), (words[:4], reply))
        return plain(reply)

    def refused(self, pattern, *words):
        self.expect_error(pattern, self.client.call(*words))

    def expect_error(self, pattern, reply):
        self.assertTrue(reply.is_error(), reply)
        self.assertRegex(reply.value.decode(), pattern)

    def grant(self, milliseconds=LONG_MS):
        return self.ask("REV.LEASE", "t", "GRANT", milliseconds)

    def lock(self, lease, *options):
        return self.ask("REV.LOCK", "t", "/l", "LEASE", lease, *options)

    def briefly(self, *words):
        """Runs the words with a lease that ends soon. A script's clock stands still."""
        return self.ask("EVAL", """table.insert(ARGV, redis.call('REV.LEASE', KEYS[1], 'GRANT', 100))
                                   return {ARGV[#ARGV], redis.call(unpack(ARGV))}""", 1, "t", *words, "LEASE")

    def figure(self, name):
        figures = self.ask("REV.INFO", "t")
        return figures[figures.index(name.encode()) + 1]

    def guarded_exec(self, token):
        return self.client.pipeline([("MULTI",), ("REV.CHECK", "t", "/l", token),
                                     *(("INCR", key) for key in KEYS), ("EXEC",)])[-1].value

    def check_fencing(self):
        self.ask("DEL", "t", *KEYS)
        lease = self.grant()
        token = self.lock(lease)
        self.assertEqual(self.guarded_exec(token)[0], OK)
        self.ask("EVAL", GUARDED, 1 + len(KEYS), "t", *KEYS, token)
        self.lock(self.grant(), "QUEUE")
        self.ask("REV.LEASE", "t", "REVOKE", lease)
        self.assertEqual([reply.value[:6] for reply in self.guarded_exec(token)], [b"FENCED"] * (1 + len(KEYS)))
        self.refused("^FENCED .* take the lock again", "EVAL", GUARDED, 1 + len(KEYS), "t", *KEYS, token)
        self.assertEqual(self.ask("MGET", *KEYS), [b"2"] * len(KEYS))


class Case(Talk, ServerCase):
    options = DEBUG

    def setUp(self):
        super().setUp()
        self.assertTrue(eventually(lambda: self.blocked_count() == 0, 30))

    def connect(self, protocol=2, timeout=60):
        return super().connect(protocol, timeout)

    def blocked_count(self):
        return int(self.info("clients")["blocked_clients"])

    def blocked(self, *words):
        before, client = self.blocked_count(), self.connect()
        client.send(*words, "BLOCK", 0)
        self.assertTrue(eventually(lambda: self.blocked_count() == before + 1, 30))
        return client


class Paths(Case):
    def test_compare_and_set(self):
        self.assertEqual(self.ask("REV.GET", "t", "/a"), [0, []])
        self.assertIsNone(self.ask("REV.SET", "t", "/a", "x", "IFREV", 5))
        self.assertEqual(self.ask("EXISTS", "t"), 0)
        first = self.ask("REV.SET", "t", "/a", "x", "IFREV", 0)
        self.assertIsNone(self.ask("REV.SET", "t", "/a", "y", "IFREV", 0))
        self.assertEqual(self.ask("REV.SET", "t", "/a", "y", "IFREV", first), first + 1)
        self.assertEqual(self.ask("REV.GET", "t", "/a"), [first + 1, [[b"/a", b"y", first + 1, first, 0]]])
        self.assertEqual(self.ask("REV.GET", "t", "/")[1], [])
        self.assertEqual(self.ask("REV.DEL", "t", "/"), 0)
        self.assertIsNone(self.ask("REV.DEL", "t", "/a", "IFREV", first))
        self.assertEqual(self.ask("REV.DEL", "t", "/a", "IFREV", first + 1), first + 2)
        self.assertEqual(self.ask("TYPE", "t"), b"revtree")

    def test_mistakes_change_nothing(self):
        self.ask("SET", "s", "x")
        for pattern, line in (("WRONGTYPE", "REV.GET s a"), ("syntax", "REV.SET t a b c"),
                              ("range", "REV.SET t a b IFREV -1"), ("syntax", "REV.DEL t a PREFIX IFREV 1"),
                              ("range", "REV.GET t a COUNT 0"), ("syntax", "REV.WATCH t a COUNT 1"),
                              ("syntax", "REV.LOCK t a BLOCK 1"), ("syntax", "REV.LEASE t KEEP 1"),
                              ("a year", "REV.LEASE t GRANT 0"), ("a year", f"REV.LEASE t GRANT {2 ** 63 - 1}"),
                              ("NOLEASE", "REV.SET t a b LEASE 1"), ("FENCED", "REV.CHECK t a 0"),
                              ("128 MiB", f"REV.LIMIT t SIZE {1 << 30}"), ("1 KiB", f"REV.SET t {'p' * 1025} v"),
                              ("1 MiB", f"REV.SET t p {'v' * (2 ** 20 + 1)}")):
            self.refused(pattern, *line.split())
        self.assertEqual(self.ask("EXISTS", "t"), 0)

    def test_a_new_tree_goes_on_above_a_deleted_one_within_a_millisecond(self):
        pair = [("REV.SET", "t", "a", 1), ("REV.LEASE", "t", "GRANT", 9)]
        replies = plain(self.client.pipeline([("MULTI",), *pair, ("DEL", "t"), *pair, ("FLUSHALL",), *pair, ("EXEC",)])[-1])
        self.assertTrue(replies[0] < replies[3] < replies[6] and replies[1] < replies[4] < replies[7], replies)
        self.refused("^COMPACTED", "REV.WATCH", "t", "", "AFTER", replies[3])

    def test_a_bump_keeps_a_restored_tree_from_repeating_itself(self):
        self.ask("REV.SET", "t", "/a", "x")
        token = self.lock(self.grant())
        dump = self.ask("DUMP", "t")
        revision, lease = self.ask("REV.DEL", "t", "/l"), self.grant()
        self.ask("RESTORE", "t", 0, dump, "REPLACE")
        self.assertGreater(self.ask("REV.BUMP", "t"), revision)
        self.assertGreater(self.grant(), lease)
        self.refused("^FENCED", "REV.CHECK", "t", "/l", token)
        self.refused("^COMPACTED", "REV.WATCH", "t", "", "AFTER", revision)
        self.assertEqual(self.figure("paths"), 1)

    def test_a_full_tree_still_renews_hands_over_and_shrinks(self):
        first, second = self.grant(), self.grant()
        token = self.lock(first)
        self.lock(second, "QUEUE")
        for i in range(31):
            self.ask("REV.SET", "t", i, "v" * 2 ** 20)
        self.refused("^TREEFULL .* REV.LIMIT", "REV.SET", "t", "more", "v" * 2 ** 20)
        self.ask("REV.LIMIT", "t", "SIZE", 0)
        self.refused("^TREEFULL", "REV.LEASE", "t", "GRANT", 1)
        self.ask("REV.SET", "t", 0, "less")
        self.assertEqual(self.ask("REV.LEASE", "t", "RENEW", first), LONG_MS)
        self.assertEqual(self.ask("REV.DEL", "t", "/l", "IFREV", token) + 1, self.lock(second))

    def test_a_reader_may_only_read(self):
        revision = self.ask("REV.SET", "t", "/a", "x")
        self.ask("ACL", "SETUSER", "reader", "on", "nopass", "%R~t", "+@read")
        self.ask("AUTH", "reader", "")
        self.assertEqual(self.ask("REV.GET", "t", "/a"), self.ask("REV.WATCH", "t", "", "AFTER", 0))
        self.ask("REV.CHECK", "t", "/a", revision)
        self.refused("^NOPERM", "REV.DEL", "t", "/a")


class Watches(Case):
    def test_only_its_prefix_wakes_it(self):
        start = self.ask("REV.SET", "t", "/other", 0)
        watcher = self.blocked("REV.WATCH", "t", "/a", "AFTER", start)
        self.ask("REV.SET", "t", "/other", 1)
        self.ask("REV.SET", "t", "/a/b", 2)
        self.assertEqual(plain(watcher.read()), [start + 2, [[b"/a/b", b"2", start + 2, start + 2, 0]]])
        self.assertEqual(self.ask("REV.WATCH", "t", "/x", "AFTER", start, "BLOCK", 10), [start + 2, []])

    def test_each_of_many_watchers_gets_its_own_change(self):
        start = self.ask("REV.SET", "t", "/other", 0)
        watchers = [self.blocked("REV.WATCH", "t", f"/{i}/", "AFTER", start) for i in range(30)]
        for i, watcher in enumerate(watchers):
            noise = [("REV.SET", "t", f"/{i}{j:0999}", "") for j in range(10 * i if i % 10 == 9 else i)]
            self.client.pipeline([("MULTI",), *noise, ("REV.SET", "t", f"/{i}/" + "x" * (i % 2), i), ("EXEC",)])
            self.assertEqual([entry[1] for entry in plain(watcher.read())[1]], [b"%d" % i])

    def test_the_tree_comes_and_goes(self):
        for removal in (("DEL", "t"), ("FLUSHALL",), ("PEXPIRE", "t", 1), ("RENAME", "t", "u")):
            watcher = self.blocked("REV.WATCH", "t", "", "AFTER", 0)
            revision = self.ask("REV.SET", "t", "/a", 1)
            self.assertEqual(plain(watcher.read())[0], revision)
            watcher = self.blocked("REV.WATCH", "t", "", "AFTER", revision)
            self.ask(*removal)
            self.expect_error("^COMPACTED .* REV.GET", watcher.read())

    def test_an_expiry_needs_no_other_request(self):
        self.grant()
        lease, revision = self.briefly("REV.SET", "t", "/a", "x")
        self.assertEqual(self.ask("REV.WATCH", "t", "", "AFTER", revision, "BLOCK", 0)[1],
                         [[b"/a", None, revision + 1, 0, 0]])
        self.refused("^NOLEASE .* GRANT", "REV.LEASE", "t", "RENEW", lease)

    def test_a_quiet_watcher_is_moved_on_before_the_history_leaves_it(self):
        self.ask("REV.LIMIT", "t", "HISTORY", 10000)
        start = self.figure("revision")
        watcher = self.blocked("REV.WATCH", "t", "/quiet", "AFTER", start)
        for _ in range(120):
            self.ask("REV.SET", "t", "/a", "v")
        revision, entries = plain(watcher.read())
        self.assertEqual(entries, [])
        self.assertEqual(self.ask("REV.WATCH", "t", "/quiet", "AFTER", revision), [start + 120, []])
        self.refused("^COMPACTED .* left the history.* REV.GET", "REV.WATCH", "t", "", "AFTER", start)
        self.refused("^COMPACTED .* has not had", "REV.WATCH", "t", "", "AFTER", start + 121)

    def test_a_large_revision_stays_whole(self):
        lease, count = self.grant(), affordable(50000)
        last = self.client.pipeline([("REV.SET", "t", i, "v", "LEASE", lease) for i in range(count)])[-1].value
        paths = [entry[0] for entry in self.ask("REV.GET", "t", "", "PREFIX")[1]]
        self.assertTrue(paths == sorted(b"%d" % i for i in range(count)))
        watcher = self.blocked("REV.WATCH", "t", "", "AFTER", last, "COUNT", 1)
        self.ask("REV.LEASE", "t", "REVOKE", lease)
        self.assertTrue(plain(watcher.read()) == [last + 1, [[path, None, last + 1, 0, 0] for path in paths]])


class Locks(Case):
    def waiting(self):
        return self.ask("REV.INFO", "t", "LOCKS")[0][4]

    def test_waiters_get_it_in_order_also_after_a_reconnect(self):
        leases = [self.grant() for _ in range(4)][::-1]
        token = self.lock(self.grant())
        clients = [self.blocked("REV.LOCK", "t", "/l", "LEASE", lease) for lease in leases]
        clients[1].close()
        clients[1] = self.connect()
        clients[1].send("REV.LOCK", "t", "/l", "LEASE", leases[1], "BLOCK", 0)
        self.assertEqual(self.waiting(), leases)
        for lease, client in zip(leases, clients):
            self.ask("REV.DEL", "t", "/l", "IFREV", token)
            token += 2
            self.assertEqual([client.read().value, self.lock(lease)], [token, token])

    def test_a_timeout_leaves_the_queue_unless_told_otherwise(self):
        self.lock(self.grant())
        lease = self.grant()
        self.assertEqual([self.lock(lease, "QUEUE", "BLOCK", 10), self.waiting()], [None, [lease]])
        self.assertEqual([self.lock(lease, "BLOCK", 10), self.waiting()], [None, []])

    def test_a_dead_holder_is_replaced_and_a_dead_waiter_is_told(self):
        self.briefly("REV.LOCK", "t", "/l")
        self.assertIsNotNone(self.lock(self.grant(), "BLOCK", 0))
        self.refused("^NOLEASE", "REV.LOCK", "t", "/l", "LEASE", self.grant(100), "BLOCK", 0)
        self.assertEqual(self.waiting(), [])

    def test_a_waiter_that_has_died_with_the_holder_never_gets_it(self):
        self.ask("EVAL", """for ms = 1, 2 do
                                redis.call('REV.LOCK', 't', '/l', 'LEASE', redis.call('REV.LEASE', 't', 'GRANT', 5), 'QUEUE')
                            end""", 0)
        self.assertTrue(eventually(lambda: self.figure("leases") == 0, 30))
        self.assertEqual([entry[1] for entry in self.ask("REV.WATCH", "t", "", "AFTER", 0)[1]], [b"", None])

    def test_a_wait_that_ends_in_a_pause_changes_nothing(self):
        self.lock(self.grant())
        waiter = self.connect()
        name = waiter.call("CLIENT", "ID").value
        waiter.send("REV.LOCK", "t", "/l", "LEASE", self.grant(), "BLOCK", 0)
        self.assertTrue(eventually(self.blocked_count, 30))
        replies = self.client.pipeline([("CLIENT", "PAUSE", LONG_MS, "WRITE"), ("DUMP", "t"),
                                        ("CLIENT", "UNBLOCK", name), ("DUMP", "t"), ("CLIENT", "UNPAUSE")])
        self.assertEqual(replies[1], replies[3])
        self.assertEqual([plain(waiter.read()), self.waiting()], [None, []])

    def test_only_the_holder_sets_its_value(self):
        lease = self.grant()
        token = self.lock(lease, "VALUE", "a")
        self.refused("^LOCKED", "REV.SET", "t", "/l", "b")
        self.ask("REV.SET", "t", "/l", "c", "LEASE", lease)
        self.ask("REV.CHECK", "t", "/l", token)
        self.assertEqual(self.ask("REV.INFO", "t", "LOCKS"), [[b"/l", b"c", token, lease, []]])
        self.ask("REV.SET", "t", "/plain", "x")
        self.refused("^LOCKED", "REV.LOCK", "t", "/plain", "LEASE", lease)

    def test_contenders_exclude_each_other(self):
        def contend(client, lease):
            for _ in range(15):
                token = client.call("REV.LOCK", "t", "/l", "LEASE", lease, "BLOCK", 0).value
                count = int(plain(client.call("GET", KEYS[0])) or 0)
                client.call("MSET", *(word for key in KEYS for word in (key, count + 1)))
                client.call("REV.DEL", "t", "/l", "IFREV", token)

        with ThreadPoolExecutor(6) as pool:
            list(pool.map(contend, [self.connect() for _ in range(6)], [self.grant() for _ in range(6)]))
        self.assertEqual(self.ask("GET", KEYS[-1]), b"90")


class SlicedWatches(Watches):
    options = ("--command-slice-elements", 64)


class SlicedLocks(Locks):
    options = ("--command-slice-elements", 1)

    def test_others_are_served_while_a_waiter_ends_many_leases(self):
        lease = self.grant()
        self.lock(self.grant())
        self.ask("EVAL", "for i = 1, 20000 do redis.call('REV.LEASE', 't', 'GRANT', 1) end", 0)
        before, waiter = self.info("stats"), self.blocked("REV.LOCK", "t", "/l", "LEASE", lease)
        self.assertGreater(int(self.info("stats")["eventloop_cycles"]) - int(before["eventloop_cycles"]), 10000)
        self.assertEqual(self.ask("REV.DEL", "t", "/l") + 1, waiter.read().value)


class Fencing(Case):
    def test_over_cores(self):
        self.check_fencing()

    def test_a_check_behind_a_write_aborts_the_transaction(self):
        for write in ("SET a 1", "XREADGROUP GROUP g c STREAMS s >", "PUBLISH a b"):
            replies = self.client.pipeline([("MULTI",), write.split(), ("REV.CHECK", "t", "/l", 1), ("EXEC",)])
            self.expect_error("before the writes", replies[2])
            self.expect_error("^EXECABORT", replies[3])


class Servers(Talk, unittest.TestCase):
    def talk_to(self, server):
        self.client = self.enterContext(server.client(60))
        return server

    def start(self, *options):
        return self.talk_to(self.enterContext(start_server(*options)))

    def test_refused_without_a_log(self):
        self.start("--durability", "none")
        self.refused("^NOLOG .* durability", "REV.SET", "t", "a", "b")
        self.refused("^NOLOG", "REV.WATCH", "t", "", "AFTER", 0, "BLOCK", 0)
        self.expect_error("^NOLOG", self.guarded_exec(1)[0])
        self.assertEqual(self.ask("DBSIZE"), 0)
        with Spread(partitions=16, copies_count=1) as cluster:
            cluster.wait_settled()
            for node in cluster:
                self.talk_to(node)
                self.refused("^NOLOG", "REV.LEASE", "t", "GRANT", 1)

    def test_a_kill_right_after_the_reply_loses_nothing(self):
        """The MSET ties the logs to an epoch, which a start discards unless it is safe."""
        server = self.start("--durability", "async", *DEBUG)
        mset = ("MSET", "{t}", 1, *(word for key in KEYS for word in (key, 1)))
        for requests in ([("REV.SET", "t", "a", 1)], [("MULTI",), ("REV.SET", "t", "a", 2), ("EXEC",)],
                         [("EVAL", "return redis.call('REV.SET', 't', 'a', 3)", 0)],
                         [("REV.LOCK", "t", "/l", "LEASE", self.grant(), "BLOCK", 0)]):
            before = self.figure("revision")
            self.client.pipeline([mset, *requests])
            server.kill()
            server.restart("--durability", "async", *DEBUG)
            self.talk_to(server)
            self.assertEqual(self.figure("revision"), before + 1, requests)

    def test_a_large_tree_is_rewritten_while_it_changes(self):
        options = ("--log-piece-size", 4096, *DEBUG)
        server = self.start(*options)
        leases = [reply.value for reply in self.client.pipeline([("REV.LEASE", "t", "GRANT", LONG_MS)] * 5000)]
        self.client.pipeline([("REV.LOCK", "t", lease % 3000, "LEASE", lease, "QUEUE") for lease in leases[:200]] +
                             [("REV.SET", "t", lease, "v" * 500, "LEASE", lease) for lease in leases])
        self.client.pipeline([("BGREWRITEAOF",), *(("REV.LEASE", "t", "REVOKE", lease) for lease in leases[::3])])
        self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in self.ask("INFO", "persistence"), 60))
        self.ask("COPY", "t", "copy")
        self.ask("SAVE")
        dump = self.ask("DUMP", "t")
        server.kill()
        server.restart(*options)
        self.talk_to(server)
        self.assertTrue(self.ask("DUMP", "t") == self.ask("DUMP", "copy") == dump)

    def check_trees_fill_the_memory(self):
        lease = self.grant()
        token = self.ask("REV.SET", "t", "/guard", "")
        self.ask("EXPIRE", "t", 3600)
        self.client.pipeline([("SET", i, "v" * 10000, "EX", 7200) for i in range(1000)])
        for i in range(2000):
            reply = self.client.call("REV.SET", f"tree:{i}", "a", "v" * 100000)
            if reply.is_error():
                break
        self.expect_error("^OOM", reply)
        self.assertEqual(self.ask("EXISTS", *(f"tree:{j}" for j in range(i))), i)
        self.assertEqual(self.ask("REV.LEASE", "t", "RENEW", lease), LONG_MS)
        self.ask("CONFIG", "SET", "maxmemory", "8mb")
        self.assertTrue(eventually(lambda: self.client.call("REV.LEASE", "t", "GRANT", 1).is_error(), 30))
        self.refused("OOM", "EVAL", "redis.call('REV.LEASE', KEYS[1], 'GRANT', 1)", 1, "t")
        self.refused("OOM", "EVAL", "redis.call('REV.CHECK', KEYS[1], '/guard', ARGV[1]) redis.call('SET', KEYS[2], 1)",
                     2 + len(KEYS), "t", "{t}", *KEYS, token)

    def test_never_evicted(self):
        for policy in ("allkeys-lru", "volatile-ttl"):
            self.start("--maxmemory", "32mb", "--maxmemory-policy", policy)
            self.check_trees_fill_the_memory()

    def test_through_each_node_of_a_cluster(self):
        with Cluster("--durability", "async", cores=(2, 1, 2), election_ms=3000) as cluster:
            cluster.wait_ready()
            for node in cluster:
                self.talk_to(node)
                self.check_fencing()

    def check_unblocking(self, node):
        """CLIENT UNBLOCK may find the watch before it has left for the tree's node."""
        with node.client(60) as watcher:
            name, revision = watcher.call("CLIENT", "ID").value, self.figure("revision")
            for _ in range(50):
                watcher.send("REV.WATCH", "t", "", "AFTER", revision, "BLOCK", 5)
                self.ask("CLIENT", "UNBLOCK", name)
                self.assertEqual(plain(watcher.read()), [revision, []])

    def test_a_spread_cluster_fences_and_evicts_no_tree(self):
        with Spread("--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru", partitions=16,
                    copies_count=3, election_ms=3000) as cluster:
            cluster.wait_settled()
            for node in cluster:
                self.talk_to(node)
                self.check_fencing()
                self.check_unblocking(node)
            self.check_trees_fill_the_memory()


if __name__ == "__main__":
    run()
