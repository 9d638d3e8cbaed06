#!/usr/bin/python3
"""What a lost node of a spread cluster takes along does not go unnoticed."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread, info         # noqa: E402
from support import resp                      # noqa: E402
from support.fixture import eventually, run   # noqa: E402

UNTIL_LOST = "redis.call('append', KEYS[1], 'x') redis.log(3, 'has written') while true do redis.call('get', KEYS[2]) end"


class Losses(unittest.TestCase):
    def start(self, copies_count, **options):
        cluster = self.enterContext(Spread("--notify-keyspace-events", "Exe", cores=(2, 1, 1), partitions=8,
                                           copies_count=copies_count, **options))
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
        home, owner, lost = cluster = self.start(1, election_ms=5000)  # the event comes before the new map
        large, far = cluster.key_on(owner), cluster.key_on(lost)
        owner.call("SET", large, os.urandom(100000))
        subscriber = self.subscriber(owner, "PSUBSCRIBE", "*")
        with home.client(60) as writer:
            writer.send("EVAL", UNTIL_LOST, 2, large, far)
            home.wait_log("has written")
            lost.kill()
            self.assertIn(b"was lost", writer.read().value)
        self.assertTrue(eventually(lambda: info(owner, "stats")["evicted_keys"] == "1", 30))
        self.assertEqual(resp.plain(subscriber.read())[2:], [b"__keyevent@0__:evicted", large.encode()])


if __name__ == "__main__":
    run()
