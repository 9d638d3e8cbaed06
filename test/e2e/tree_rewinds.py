#!/usr/bin/python3
"""However an older tree comes under a key, it gives no token and no lease id out twice."""

import ctypes

import backup_cuts
from cluster_nodes import Cluster
from spread_nodes import Spread, keys_count
from support.fixture import run
from support.resp import plain

TAKE = ("EVAL", """local lease = redis.call('REV.LEASE', KEYS[1], 'GRANT', 3600000)
                   return {lease, redis.call('REV.LOCK', KEYS[1], string.format('%d', lease), 'LEASE', lease)}""",
        1, "tree")
# How the tree is put aside, and how it comes back after another has had its key.
WAYS = [(["RENAME tree a"], ["RENAME a tree"]), (["RENAME tree b"], ["RENAME b tree"]),
        (["RENAME tree {tree}"], ["RENAME {tree} tree"]), (["COPY tree c REPLACE"], ["COPY c tree REPLACE"]),
        (["MOVE tree 1"], ["DEL tree", "SELECT 1", "MOVE tree 0"]),
        (["SWAPDB 0 2", "DEL tree"], ["SWAPDB 0 2"])]


def empty_tree(dump, revision, last_lease):
    """A payload with the type and the version of another."""
    body = bytearray([dump[0], 0])
    for number in 1, revision, revision, last_lease, 1 << 20, 1 << 20, 0:
        while number >= 0x80:
            body.append(number & 0x7f | 0x80)
            number >>= 7
        body.append(number)
    body = bytes(body) + dump[-10:-8]
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    checksum.restype = ctypes.c_uint64
    return body + checksum(body, ctypes.c_size_t(len(body))).to_bytes(8, "little")


class Rewinds(backup_cuts.Case):
    highest = (0, 0)

    def ask(self, node, *requests):
        with node.client(60) as client:
            replies = [client.call(*(words.split() if isinstance(words, str) else words)) for words in requests]
        self.assertFalse(any(reply.is_error() for reply in replies), replies)
        return plain(replies[-1])

    def check_new(self, numbers):
        self.assertTrue(all(new > old for new, old in zip(numbers, self.highest)), (numbers, self.highest))
        self.highest = numbers

    def use(self, node):
        """It skips at most once."""
        first = self.ask(node, TAKE)
        self.check_new(first)
        self.check_new(self.ask(node, TAKE))
        self.assertEqual(self.highest, [number + 1 for number in first])

    def restart(self, node):
        node.end()
        node.start()
        self.wait(node.is_ready)

    def check_ways(self, node, meanwhile=lambda: None):
        self.use(node)
        for away, back in [(["PING"], [("RESTORE", "tree", 0, self.ask(node, "DUMP tree"), "REPLACE")]), *WAYS]:
            with self.subTest(away):
                self.ask(node, *away)
                self.use(node)
                self.ask(node, *back)
                meanwhile()
                self.use(node)

    def test_through_restarts(self):
        node = self.single()
        self.check_ways(node, lambda: self.restart(node))
        dump = self.ask(node, "DUMP tree")
        self.restart(node)
        self.assertEqual(self.ask(node, "DUMP tree"), dump)
        self.assertEqual(self.ask(node, TAKE), [number + 1 for number in self.highest])

    def test_within_one_millisecond(self):
        node = self.single()
        self.use(node)
        restore = ("RESTORE", "tree", 0, self.ask(node, "DUMP tree"), "REPLACE")
        for numbers in self.ask(node, "MULTI", *[restore, TAKE] * 3, "EXEC")[1::2]:
            self.check_new(numbers)

    def test_a_bump_to_a_number_that_was_given_out(self):
        node = self.single()
        self.use(node)
        dump, goal = self.ask(node, "DUMP tree"), self.highest[1] + 1
        self.use(node)
        revision = self.ask(node, ("RESTORE", "tree", 0, dump, "REPLACE"), f"REV.BUMP tree TO {goal}")
        self.restart(node)
        self.assertEqual(self.ask(node, "REV.GET tree /none")[0], revision)
        self.use(node)

    def test_a_bump_does_not_use_up_the_numbers_of_other_trees(self):
        node = self.single()
        self.ask(node, "REV.SET {tree}other /a v")
        reply = node.call("REV.BUMP", "{tree}other", "TO", 6007199254740991)
        self.use(node)
        self.assertIn(b"cannot skip", reply.value)

    def test_a_restore_does_not_use_up_the_numbers_of_other_trees(self):
        node = self.single()
        now, dump = self.ask(node, "REV.SET first /a v"), self.ask(node, "DUMP first")
        for numbers in (6007199254740991, 1), (1, 2**53 - 1):
            reply = node.call("RESTORE", "{tree}other", 0, empty_tree(dump, *numbers), "REPLACE")
            self.ask(node, "REV.GET {tree}other /a", "DEL tree")
            self.use(node)
            self.assertEqual(reply.value, b"OK")
        ahead = now + 10 * 365 * 86400 * 10**6      # as after a wrong clock
        self.ask(node, ("RESTORE", "tree", 0, empty_tree(dump, ahead, 1), "REPLACE"))
        self.check_ways(node)

    def test_a_dump_from_a_clock_that_was_a_century_ahead(self):
        node = self.single()
        dump = self.ask(node, "REV.SET first /a v", "DUMP first")
        for year in 2100, 2150:
            revision = (year - 1970) * 365 * 86400 * 10**6
            for _ in range(2):
                self.ask(node, ("RESTORE", "tree", 0, empty_tree(dump, revision, 1), "REPLACE"))
                self.use(node)
        self.assertLess(self.ask(node, "REV.SET {tree}new /a v"), revision)

    def test_a_read_that_hands_a_lock_over(self):
        node = self.single()
        waiter = self.ask(node, TAKE)[0]
        dump = self.ask(node, ("EVAL", """
            redis.call('REV.LOCK', KEYS[1], '/l', 'LEASE', redis.call('REV.LEASE', KEYS[1], 'GRANT', 1))
            redis.call('REV.LOCK', KEYS[1], '/l', 'LEASE', ARGV[1], 'QUEUE')""", 1, "tree", waiter), "DUMP tree")
        for _ in range(2):
            self.wait(lambda: self.ask(node, "REV.GET tree /l")[1][0][4] == waiter)
            self.check_new([self.ask(node, f"REV.LOCK tree /l LEASE {waiter}")])
            self.ask(node, ("RESTORE", "tree", 0, dump, "REPLACE"))

    def test_one_backup_is_restored_again_and_again(self):
        node = self.single()
        self.ask(node, *(("REV.SET", "tree", i, "v" * 1000) for i in range(100)))
        self.take(node)
        self.use(node)
        for options in (), ("--log-piece-size", 4096), ("--partitions", 2, "--disabled-commands", "SWAPDB REV.BUMP"):
            with self.restored(options=options) as copy:
                self.rewrite(copy)
                self.restart(copy)
                self.use(copy)
                self.restart(copy)
                self.use(copy)

    def test_a_cluster_from_a_backup_changes_its_leader(self):
        node = self.single()
        self.use(node)
        self.take(node)
        self.use(node)
        with Cluster(*backup_cuts.FEW, election_ms=5000, start=False) as cluster:
            self.restore_into(cluster[0])
            cluster.start()
            for _ in range(2):
                cluster.wait_ready()
                self.must(cluster.wait_leader(), "FAILOVER")
                self.check_ways(cluster[1])

    def test_a_spread_cluster(self):
        with Spread(partitions=8, copies_count=3, election_ms=5000) as cluster:
            cluster.wait_settled()
            self.check_ways(cluster[0])

    def test_the_next_owner_knows_a_deleted_tree_that_was_ahead_of_the_clock(self):
        with Spread(partitions=8, copies_count=3) as cluster:
            cluster.wait_settled()
            now, dump = self.ask(cluster[0], "REV.SET first /a v"), self.ask(cluster[0], "DUMP first")
            self.ask(cluster[0], ("RESTORE", "tree", 0, empty_tree(dump, now + 86400 * 10**6, 1)))
            self.use(cluster[0])
            self.ask(cluster[0], "DEL first")
            owner, = (node for node in cluster if keys_count(node) > 0)
            self.ask(cluster[0], "DEL tree")
            owner.end()
            self.use(cluster.others(owner)[0])


if __name__ == "__main__":
    run()
