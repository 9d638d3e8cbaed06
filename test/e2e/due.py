#!/usr/bin/python3
"""Clients that wait until a member is due: on the cores of one node, and over nodes."""

import os
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Scattering, blocked_count                            # noqa: E402
from support.fixture import ServerCase, eventually, run                       # noqa: E402
from support.resp import NULL_ARRAY, OK, number, plain                        # noqa: E402

HOUR_MS = 3600_000


class Due:
    """For a test case that has `keys` in different places, and `blocked`."""

    def setUp(self):
        super().setUp()
        self.assertTrue(eventually(lambda: self.blocked() == 0))

    def now_ms(self):
        seconds, micros = map(int, plain(self.client.call("TIME")))
        return seconds * 1000 + micros // 1000

    def wait(self, *words):
        client = self.enterContext(self.server.client())
        before = self.blocked()
        client.send(*words)
        self.assertTrue(eventually(lambda: self.blocked() == before + 1), words)
        return client

    def test_it_wakes_for_an_earlier_member_and_not_before_its_time(self):
        a, b, c = self.keys
        for words in [("BZPOPDUE", 0, 1, b), ("BZPOPDUE", 0, 3, a, b, c), ("BZMOVEDUE", b, c, "LEFT", 0)]:
            self.client.call("ZADD", b, self.now_ms() + HOUR_MS, "late")
            waiter = self.wait(*words, "MILLISECONDS")
            due_ms = self.now_ms() + 150
            self.client.call("ZADD", b, due_ms, "soon")
            reply = plain(waiter.read())
            self.assertGreaterEqual(self.now_ms(), due_ms - 1)
            self.assertEqual(reply[-1] if words[0] == "BZMOVEDUE" else reply[1][0], [b"soon", b"%d" % due_ms])
        self.assertEqual(plain(self.client.call("LRANGE", c, 0, -1)), [b"soon"])
        self.assertEqual(plain(self.client.call("ZRANGE", b, 0, -1)), [b"late"])

    def test_a_member_that_was_put_off_is_not_taken(self):
        a, b, _ = self.keys
        waiter = self.wait("BZMOVEDUE", a, b, "LEFT", 0)
        now = self.now_ms() / 1000
        self.client.pipeline([("MULTI",), ("ZADD", a, now, "x", now + 0.2, "y"), ("ZINCRBY", a, 3600, "x"), ("EXEC",)])
        self.assertEqual(plain(waiter.read())[0][0], b"y")
        self.check(NULL_ARRAY, "BZMOVEDUE", a, b, "LEFT", 0.05)
        self.check(number(1), "ZCARD", a)

    def test_a_moved_member_wakes_the_list(self):
        a, b, _ = self.keys
        worker = self.wait("BLPOP", b, 0)
        self.client.call("ZADD", a, self.now_ms() / 1000 + 0.05, "job")
        self.client.call("BZMOVEDUE", a, b, "RIGHT", 0)
        self.assertEqual(plain(worker.read())[1], b"job")

    def test_a_wrong_destination_loses_nothing(self):
        a, b, _ = self.keys
        waiter = self.wait("BZMOVEDUE", a, b, "LEFT", 0)
        self.check(OK, "SET", b, "text")
        self.client.call("ZADD", a, 1, "job")
        self.assertTrue(waiter.read().value.startswith(b"WRONGTYPE"))
        self.check(number(1), "ZCARD", a)

    def test_many_members_move_at_once(self):
        a, b, _ = self.keys
        waiter = self.wait("BZMOVEDUE", a, b, "RIGHT", 0, "COUNT", 5000)
        self.client.call("ZADD", a, *(word for i in range(5001) for word in (i, f"job{i}")))
        self.assertEqual(len(plain(waiter.read())), 5000)
        self.assertEqual(plain(self.client.call("LRANGE", b, 0, -1)), [b"job%d" % i for i in range(5000)])
        self.assertEqual(plain(self.client.call("ZRANGE", a, 0, -1)), [b"job5000"])

    def test_each_job_goes_to_one_worker(self):
        a, b, c = self.keys
        jobs, taken = {b"job%d" % i for i in range(60)}, []

        def work(client, *words):
            while len(taken) < len(jobs):
                pairs = plain(client.call(*words, "COUNT", 2, "MILLISECONDS")) or []
                taken.extend(member for member, _ in (pairs[1] if pairs and words[0] == "BZPOPDUE" else pairs))

        workers = [threading.Thread(target=work, args=(self.enterContext(self.server.client()), *words), daemon=True)
                   for words in 2 * [("BZPOPDUE", 0.2, 2, b, a), ("BZMOVEDUE", a, c, "LEFT", 0.2)]]
        for worker in workers:
            worker.start()
        now_ms = self.now_ms()
        self.client.pipeline([("ZADD", a, now_ms + 5 * i, job) for i, job in enumerate(jobs)])
        self.assertTrue(eventually(lambda: not any(worker.is_alive() for worker in workers), 60))
        self.assertEqual(sorted(taken), sorted(jobs))


class OneNode(Due, ServerCase):
    keys = ["a", "b", "c"]

    def blocked(self):
        return int(self.client.call("INFO", "clients").value.split(b"blocked_clients:")[1].split()[0])

    def test_nothing_is_taken_during_a_pause(self):
        waiter = self.wait("BZPOPDUE", 0, 1, "a")
        self.client.pipeline([("MULTI",), ("ZADD", "a", self.now_ms() / 1000 + 1, "job"),
                              ("CLIENT", "PAUSE", HOUR_MS, "WRITE"), ("EXEC",)])
        self.addCleanup(self.enterContext(self.server.client()).call, "CLIENT", "UNPAUSE")
        due_ms = self.now_ms() + 1100
        self.assertTrue(eventually(lambda: self.now_ms() > due_ms))
        self.check(number(1), "ZCARD", "a")
        self.check(OK, "CLIENT", "UNPAUSE")
        self.assertEqual(plain(waiter.read())[1][0][0], b"job")


class OverNodes(Due, Scattering, ServerCase):
    def setUp(self):
        super().setUp()
        self.keys = [self.server.key_on(node) for node in self.server]

    def blocked(self):
        return blocked_count(self.server)


if __name__ == "__main__":
    run()
