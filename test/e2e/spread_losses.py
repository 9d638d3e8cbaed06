#!/usr/bin/python3
"""What a lost node of a spread cluster takes along does not go unnoticed."""

import contextlib
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread, info         # noqa: E402
from support import resp                      # noqa: E402
from support.fixture import eventually, run   # noqa: E402

GATE = "redis.log(3, 'at the gate') while redis.call('pubsub', 'numsub', 'gate')[2] == 0 do end "
UNTIL_LOST = "redis.call('append', KEYS[1], 'x') " + GATE + "while true do redis.call('get', KEYS[2]) end"


class Listener:
    """Hears all messages on a node. A loss closes the subscribers of `*`, so a script has to stay at its
    GATE until there are new ones."""

    def __init__(self, test, node):
        self.test, self.node, self.heard = test, node, []
        self.clients = [self.subscriber("PSUBSCRIBE", "*") for _ in range(24)]   # on all cores

    def subscriber(self, *words):
        client = self.test.enterContext(self.node.client(60))
        client.call(*words)
        return client

    def outlast_loss(self):
        for client in self.clients:
            self.heard = []
            with contextlib.suppress(resp.Closed):
                while True:
                    self.heard.append(client.read())
        self.clients = [self.subscriber("PSUBSCRIBE", "*")]

    def read(self):
        return self.heard.pop(0) if self.heard else self.clients[0].read()


def lose_at_gate(home, lost, *listeners):
    home.wait_log("at the gate")
    lost.kill()
    for listener in listeners:
        listener.outlast_loss()
    listeners[0].subscriber("SUBSCRIBE", "gate")


class Losses(unittest.TestCase):
    def start(self, copies_count):
        cluster = self.enterContext(Spread("--notify-keyspace-events", "Exe", "--busy-reply-threshold", 0,
                                           cores=(2, 1, 1), partitions=8, copies_count=copies_count))
        cluster.wait_settled()
        return cluster

    def subscriber(self, node, *words):
        client = self.enterContext(node.client(60))
        client.call(*words)
        return client

    def check_subscribers(self, cluster):
        told = [self.subscriber(node, *words) for node in cluster[:2] for words in (
            ("SUBSCRIBE", "__keyevent@0__:expired"), ("PSUBSCRIBE", "__key*"), ("PSUBSCRIBE", "*:expired"),
            ("PSUBSCRIBE", "*"))]
        other = self.subscriber(cluster[0], "SUBSCRIBE", "news")
        cluster[2].kill()
        self.assertTrue(all(client.is_closed(60) for client in told))
        self.assertEqual(resp.plain(other.call("PING"))[0], b"pong")

    def test_subscribers_of_events_are_closed_in_a_cache(self):
        self.check_subscribers(self.start(1))

    def test_subscribers_of_events_are_closed_with_copies(self):
        self.check_subscribers(self.start(3))

    def test_a_key_that_a_cache_cannot_restore_counts_as_evicted(self):
        home, owner, lost = cluster = self.start(1)
        large, far = cluster.key_on(owner), cluster.key_on(lost)
        owner.call("SET", large, os.urandom(100000))
        subscriber = Listener(self, owner)
        with home.client(60) as writer:
            writer.send("EVAL", UNTIL_LOST, 2, large, far)
            lose_at_gate(home, lost, subscriber)
            self.assertIn(b"was lost", writer.read().value)
        self.assertTrue(eventually(lambda: info(owner, "stats")["evicted_keys"] == "1", 30))
        self.assertEqual(resp.plain(subscriber.read())[2:], [b"__keyevent@0__:evicted", large.encode()])


if __name__ == "__main__":
    run()
