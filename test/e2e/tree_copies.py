#!/usr/bin/python3
"""Backups and MIGRATE carry a whole tree; what is made for Redis leaves it out, and says so."""

import os
import time

import backup_cuts
import replicas
from cluster_nodes import Cluster
from spread_nodes import Spread, info
from support.fixture import binary, run, shell
from support.following import differences
from support.resp import OK, plain

HOUR_MS = 3600_000


def tool(name, *words):
    status, output, errors = shell([os.path.join(os.path.dirname(binary()), "tools", name), *words], 120)
    assert status == 0, errors
    return output + errors


def rev(node, command, *words):
    reply = node.call("REV." + command, "tree", *words)
    assert not reply.is_error(), reply
    return plain(reply)


def grow(node, prefix):
    """Adds a bit of everything that a tree can hold. Returns the leases of a holder and a waiter."""
    holder, waiter = (rev(node, "LEASE", "GRANT", HOUR_MS) for _ in range(2))
    rev(node, "LIMIT", "HISTORY", 1 << 20)
    rev(node, "SET", prefix + "/plain", b"\0\xff")
    rev(node, "SET", prefix + "/leased", "", "LEASE", waiter)
    rev(node, "LOCK", prefix + "/lock", "LEASE", holder, "VALUE", "first")
    rev(node, "LOCK", prefix + "/lock", "LEASE", waiter, "VALUE", "second", "QUEUE")
    rev(node, "LEASE", "RENEW", holder)
    node.call("EVAL", "redis.call('REV.SET', KEYS[1], '/brief', 1, 'LEASE',"
              " redis.call('REV.LEASE', KEYS[1], 'GRANT', 20))", 1, "tree")
    while rev(node, "GET", "/brief")[1]:
        time.sleep(0.02)
    return holder, waiter


def state(node):
    return [rev(node, "INFO"), rev(node, "GET", "", "PREFIX"), rev(node, "WATCH", "", "AFTER", 0),
            rev(node, "INFO", "LOCKS"), [lease[:2] for lease in rev(node, "INFO", "LEASES")],
            node.call("DUMP", "tree")]


class Copies(backup_cuts.Case):
    def check_copy(self, node, copy, holder, waiter):
        """It is equal, and goes on as the original would."""
        self.assertEqual(state(copy), state(node))
        self.assertEqual(differences(copy, node), "")
        revision = rev(copy, "LEASE", "REVOKE", holder)
        self.assertIn([b"second", revision + 1, waiter, []], [lock[1:] for lock in rev(copy, "INFO", "LOCKS")])
        self.assertIn("'tree': the values differ", differences(copy, node))

    def check_backup(self, node):
        grow(node, "/rewritten")
        self.rewrite(node)
        leases = grow(node, "/logged")
        self.take(node)
        with self.restored() as copy:
            self.check_copy(node, copy, *leases)

    def test_a_backup_of_one_node(self):
        self.check_backup(self.single())

    def test_a_backup_of_a_cluster(self):
        cluster = self.enterContext(Cluster(*backup_cuts.FEW, election_ms=5000))
        cluster.wait_ready()
        self.check_backup(cluster.wait_leader())

    def test_a_backup_of_a_spread_cluster(self):
        cluster = self.enterContext(Spread(partitions=8, copies_count=3, election_ms=5000))
        cluster.wait_settled()
        self.check_backup(cluster[0])

    def test_each_moment_of_an_archive(self):
        node, states = self.single(), {}
        with self.archiving(node):
            for prefix in "/a", "/b":
                grow(node, prefix)
                states[self.wait_archived()] = state(node)
            last = rev(node, "SET", "/late", 1)
            node.call("FLUSHALL")
        for moment, expected in states.items():
            with self.restored("--time", f"{moment:.3f}") as copy:
                self.assertEqual(state(copy), expected)
                copy.call("DEL", "tree")
                self.assertGreater(rev(copy, "SET", "/anew", 1), last)

    def test_migrate(self):
        node, copy = self.single(), self.single()
        leases = grow(node, "/a")
        self.assertEqual(node.call("MIGRATE", "127.0.0.1", copy.port, "tree", 0, 60000, "COPY"), OK)
        self.check_copy(node, copy, *leases)

    def test_inspect(self):
        node = self.single()
        grow(node, "/a")
        self.assertRegex(tool("inspect", node.directory, "--records", "--key", "tree"),
                         r'(?s)of type "revtree".*"REV.LOCK" "tree" "/a/lock"')


class ForRedis(replicas.Case):
    def setUp(self):
        self.node = self.start()
        self.node.call("SET", "plain", 1)
        grow(self.node, "/a")

    def test_a_replica_counts_only_while_it_lacks_no_tree(self):
        self.follow(self.node)
        self.node.wait_log("trees are left out")
        for words in ("DEL", "tree"), ("FLUSHALL",):
            rev(self.node, "SET", "/b", 1)
            self.assertEqual(self.node.call("REPLCONF", "CATCH-UP", 300).value, 0)
            self.node.call(*words)
            self.catch_up(self.node)

    def test_a_replica_gets_all_other_keys(self):
        self.node.call("CONFIG", "SET", "export-skip-trees", "yes")
        replica = self.follow(self.node)
        self.catch_up(self.node)
        self.assertEqual(plain(replica.call("KEYS", "*")), [b"plain"])
        link, dumps = replicas.link_id(self.node), info(self.node, "commandstats")["cmdstat_dump"]
        grow(self.node, "/b")
        self.catch_up(self.node)
        self.assertEqual(info(self.node, "commandstats")["cmdstat_dump"], dumps)
        replicas.write(self.node, ("RENAME", "tree", "plain"), ("SET", "tree", 2))
        self.catch_up(self.node)
        self.assertEqual(plain(replica.call("MGET", "plain", "tree")), [None, b"2"])
        self.assertIn("'plain': only the second has it", differences(self.node, replica))
        self.assertEqual(replicas.link_id(self.node), link)
        self.assertEqual(self.node.log().count("trees are left out"), 1)

    def test_files_have_all_other_keys(self):
        self.assertRaises(AssertionError, self.fetch, self.node)
        self.node.wait_log("key 'tree' of database 0 is a tree")
        self.node.call("CONFIG", "SET", "export-skip-trees", "yes")
        path = self.fetch(self.node)
        self.assertIn(" 1 keys read", shell(["redis-check-rdb", path])[1])
        self.node.wait_log("trees are left out")
        self.assertIn("left out: 1 trees",
                      tool("rdb-export", path, "--port", self.node.port, "--quiet", "--accept", "trees"))
        self.assertIn(" 1 keys read", shell(["redis-check-rdb", path])[1])

    def test_a_refused_migrate_keeps_the_tree(self):
        target, before = self.start(program="redis-server"), state(self.node)
        self.assertTrue(self.node.call("MIGRATE", "127.0.0.1", target.port, "tree", 0, 60000).is_error())
        self.assertEqual(state(self.node), before)


if __name__ == "__main__":
    run()
