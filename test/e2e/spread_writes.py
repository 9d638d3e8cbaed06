#!/usr/bin/python3
"""MSET, DEL, UNLINK and EXEC over the nodes of a spread cluster, which share transactions.
The simulator checks their races and faults."""

import contextlib
import unittest

from spread_nodes import Spread, info
from support.fixture import eventually, run
from support.resp import OK, Closed, number, plain


def mset(keys, value):
    return ("MSET", *(word for key in keys for word in (key, value)))


class Groups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Spread(cores=(1, 3, 2), election_ms=3000, secret=True))
        cls.cluster.wait_settled()
        cls.home = cls.cluster[0]
        cls.keys, cls.others = ([cls.cluster.key_on(node, name) for node in cls.cluster]
                                for name in ("key", "other"))

    def setUp(self):
        self.first, self.second = (self.enterContext(self.home.client(60)) for _ in range(2))
        self.first.call("DEL", *self.keys)
        self.second.call("DEL", *self.others)

    @contextlib.contextmanager
    def one_turn(self):
        self.home.pause()
        try:
            yield
        finally:
            self.home.resume()

    def test_a_pipeline_keeps_its_order(self):
        requests, expected = [], []
        for i in range(30):
            requests += [mset(self.keys, "x"), ("DEL", *self.keys[:2]), ("UNLINK", *self.keys),
                         mset(self.keys, i), ("INCR", self.keys[i % 3])]
            expected += [OK, number(2), number(1), OK, number(i + 1)]
        self.assertEqual(self.first.pipeline(requests), expected)

    def test_a_pipeline_shares_its_steps(self):
        def steps():
            return int(info(self.cluster[1], "stats")["total_writes_processed"])

        def is_shared():
            before = steps()
            self.assertEqual(self.first.pipeline([mset(self.keys, "x")] * 200), [OK] * 200)
            return steps() - before < 200

        self.assertTrue(eventually(is_shared, 20))   # not just after a node was slow

    def test_the_execs_of_several_clients_share_their_steps(self):
        clients = [self.enterContext(self.home.client(60)) for _ in range(40)]

        def is_shared():
            before = int(info(self.cluster[1], "stats")["total_writes_processed"])
            with self.one_turn():
                for client in clients:
                    for request in ("MULTI",), *(("INCR", key) for key in self.keys), ("EXEC",):
                        client.send(*request)
            for client in clients:
                counts = plain([client.read() for _ in range(5)][-1])
                self.assertEqual(counts, [counts[0]] * 3)
            return int(info(self.cluster[1], "stats")["total_writes_processed"]) - before < 40

        self.assertTrue(eventually(is_shared, 20))

    def test_writes_to_large_values_share_their_steps_too(self):
        clients = [self.enterContext(self.home.client(60)) for _ in range(40)]
        large = self.keys[1]
        self.first.call("RPUSH", large, *[b"x" * 1000] * 200)

        def is_shared():
            before = int(info(self.cluster[1], "stats")["total_writes_processed"])
            length = plain(self.first.call("LLEN", large))
            with self.one_turn():
                for i, client in enumerate(clients):
                    for request in ("MULTI",), ("RPUSH", large, i), ("INCR", self.keys[i % 2 * 2]), ("EXEC",):
                        client.send(*request)
            lengths = [plain([client.read() for _ in range(4)][-1])[0] for client in clients]
            self.assertEqual(sorted(lengths), list(range(length + 1, length + 41)))
            return int(info(self.cluster[1], "stats")["total_writes_processed"]) - before < 40

        self.assertTrue(eventually(is_shared, 20))

    def test_an_exec_has_reads_split_commands_and_errors_in_their_places(self):
        a, b, c = self.keys
        replies = self.first.pipeline([("MULTI",), mset([a, b], 1), ("INCR", b), ("LLEN", a),
                                       ("MGET", c, b, a), ("DEL", a, c), ("EXEC",), ("GET", b)])
        done = replies[-2].value
        self.assertTrue(done[2].is_error())
        self.assertEqual([done[0], done[1], plain(done[3]), done[4], plain(replies[-1])],
                         [OK, number(2), [None, b"2", b"1"], number(1), b"2"])

    def test_each_client_has_its_own_database_and_errors(self):
        self.second.call("SELECT", 1)
        with self.one_turn():
            self.first.send(*mset(self.keys, "0"))
            self.first.send(*mset(self.keys, "x"), "odd")
            self.second.send(*mset(self.keys, "1"))
        self.assertEqual((self.first.read(), self.first.read().is_error(), self.second.read()),
                         (OK, True, OK))
        for client, value in (self.first, b"0"), (self.second, b"1"):
            self.assertEqual(plain(client.call("MGET", *self.keys)), [value] * 3)

    def test_a_limited_user(self):
        self.assertEqual(self.first.call("ACL", "SETUSER", "some", "on", ">x", "~key*", "+mset"), OK)
        self.first.call("AUTH", "some", "x")
        replies = self.first.pipeline([mset(it, "x") for it in (self.keys, self.others, self.keys)])
        self.assertEqual([it.is_error() for it in replies], [False, True, False])

    def test_the_writes_of_a_client_that_hangs_up_still_run(self):
        with self.one_turn(), self.home.client(60) as client:
            for i in range(100):
                client.send(*mset(self.keys, i))
        self.assertTrue(eventually(lambda: plain(self.first.call("MGET", *self.keys)) == [b"99"] * 3, 60))

    def test_a_locked_key_holds_up_only_its_own_writes(self):
        owner = self.cluster[1]
        looping = self.enterContext(owner.client(60))
        owner.call("CONFIG", "SET", "busy-reply-threshold", 10)
        looping.send("EVAL", "redis.call('GET', KEYS[1]) while true do end", 1, self.keys[1])
        try:
            self.assertTrue(eventually(lambda: owner.call("DEL", self.keys[1]).is_error(), 60))
            with self.one_turn():
                self.first.send(*mset(self.keys, "x"))
                self.second.send(*mset(self.others, "x"))
            self.assertEqual(self.second.read(), OK)
            self.assertIn(b"BUSY", self.first.read().value)
        finally:
            owner.call("SCRIPT", "KILL")
            looping.read()
        self.assertEqual(self.first.call("EXISTS", *self.keys), number(0))


class FullNode(unittest.TestCase):
    def test_only_the_writes_that_need_its_memory_are_refused(self):
        with Spread("--maxmemory", "32mb", election_ms=3000) as cluster:
            cluster.wait_settled()
            a, b, full = (cluster.key_on(node) for node in cluster)
            client, filler = (self.enterContext(cluster[i].client(60)) for i in (0, 2))

            def fill():
                filler.pipeline([("RPUSH", f"{{{full}}}", b"x" * 50_000)] * 20)
                client.call("DEL", a, b, full)
                replies = client.pipeline([mset((a, b), 1), mset((a, full), 2), ("DEL", b, full)])
                self.assertEqual(replies[0], OK)
                self.assertEqual(replies[2], number(1 + (replies[1] == OK)))
                return b"OOM" in replies[1].value

            self.assertTrue(eventually(fill, 120))
            self.assertEqual(plain(client.call("MGET", a, b, full)), [b"1", None, None])


class LostNode(unittest.TestCase):
    def stop_before_commit(self, home, lost):
        """The two run in turns, until `lost` has run its part. It is paused before and after."""
        def step():
            home.call("PING")
            home.pause()
            lost.resume()
            has_run = "cmdstat_mset" in info(lost, "commandstats")
            lost.call("PING")
            lost.pause()
            home.resume()
            return has_run

        self.assertTrue(eventually(step, 60))

    def test_a_write_keeps_its_large_value_when_the_node_of_another_is_lost(self):
        with Spread(election_ms=4000, copies_count=1) as cluster:
            cluster.wait_settled()
            home = cluster.map_leader()
            lost, other = (node for node in cluster if node is not home)
            doomed = [cluster.key_on(node) for node in (home, lost)]
            near, large = (cluster.key_on(node, "second") for node in (home, other))
            first, second = (self.enterContext(home.client(60)) for _ in range(2))
            first.call("DEL", *doomed, large)   # the relays are connected
            second.call("RPUSH", large, *[b"x" * 1000] * 200)
            second.pipeline([("MULTI",), ("INCR", near), ("RPUSH", large, "x")])
            lost.pause()
            home.pause()   # so that both join one group
            first.send(*mset(doomed, "x"))
            second.send("EXEC")
            home.resume()

            def step():
                """`lost` grants its locks, and is paused before it gets its call."""
                home.call("PING")
                home.pause()
                lost.resume()
                lost.call("PING")
                lost.call("PING")
                lost.pause()
                home.resume()
                return eventually(lambda: "cmdstat_mset" in info(home, "commandstats"), 0.3)

            self.assertTrue(eventually(step, 60))
            lost.kill()
            self.assertEqual(plain(second.read()), [1, 201])

    def test_no_command_runs_behind_a_dropped_write_of_a_client_without_replies(self):
        with Spread(election_ms=3000, copies_count=1) as cluster:
            cluster.wait_settled()
            home = cluster.map_leader()
            lost, other = (node for node in cluster if node is not home)
            first = [cluster.key_on(node) for node in (home, lost)]
            second = [cluster.key_on(node, "second") for node in (home, other)]
            last = cluster.key_on(home, "last")
            client = self.enterContext(home.client(60))
            client.call("DEL", *first)   # the relay is connected
            client.send("CLIENT", "REPLY", "OFF")
            lost.pause()
            client.send(*mset(first, "x"))
            self.stop_before_commit(home, lost)
            with contextlib.suppress(Closed):
                client.send(*mset(second, "x"))
                client.send("SET", last, "x")
                for _ in range(10):
                    home.call("PING")
                lost.kill()
                client.call("CLIENT", "REPLY", "ON")
            self.assertNotEqual(plain(home.call("MGET", second[0], last)), [None, b"x"])


if __name__ == "__main__":
    run()
