#!/usr/bin/python3
"""Pub/Sub, keyspace notifications and client-side caching in a spread cluster: the tests of one
server with clients on all nodes, and what those clients are told when nodes come and go."""

import itertools
import os
import sys
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pubsub                                                                 # noqa: E402
import tracking                                                               # noqa: E402
from spread_nodes import COPIES_COUNT, Scattering, Spread, share              # noqa: E402
from support import resp                                                      # noqa: E402
from support.fixture import affordable, eventually, run                       # noqa: E402
from support.resp import OK, bulk, number, plain                              # noqa: E402


class Listening:
    """For a test case with a cluster in `server`."""

    def client_of(self, node, *requests):
        """A new client that has had one reply to each request."""
        client = node.client(30)
        self.addCleanup(client.close)
        for words in requests:
            self.assertFalse(client.call(*words).is_error(), words)
        return client


class Cache:
    """A client that keeps what it reads until it is told otherwise. With `target`, it speaks RESP2
    and redirects to a client of that node."""

    def __init__(self, case, node, *options, target=None):
        self.values = {}
        self.opts_in = "OPTIN" in options
        self.client = self.told = case.client_of(node, ("HELLO", 2 if target else 3))
        if target:
            self.told = case.client_of(target)
            options += ("REDIRECT", self.told.call("CLIENT", "ID").value)
            self.told.call("SUBSCRIBE", "__redis__:invalidate")
        case.assertEqual(self.call("CLIENT", "TRACKING", "ON", *options), OK)

    def _forget(self, keys):
        for key in list(self.values) if keys is None else map(bytes.decode, keys):
            self.values.pop(key, None)

    def call(self, *words):
        self.client.send(*words)
        while (reply := self.client.read()).kind == ">":
            self._forget(plain(reply)[1])
        return reply

    def listen(self):
        if self.told is self.client:
            self.call("PING")
            return
        self.told.send("PING")
        while (message := self.told.read()).value[0] != bulk("pong"):
            assert message.value[2] != resp.NULL, "a null of RESP3"
            self._forget(plain(message)[2])

    def fill(self, keys):
        for key in keys:
            if self.opts_in:
                self.call("CLIENT", "CACHING", "YES")
            self.values[key] = self.call("GET", key).value

    def stale(self, values):
        self.listen()
        return [key for key, value in self.values.items() if value != values.get(key)]


class Messages(Scattering, Listening, pubsub.Messages, pubsub.Notifications, pubsub.Storm):
    def test_channels_and_patterns_of_all_nodes(self):
        subscribers = [[self.client_of(node, words) for node in self.server] for words in (
            ("SUBSCRIBE", "all:x"), ("PSUBSCRIBE", "all:*"), ("SSUBSCRIBE", "all:x"))]
        for node in self.server:
            self.assertEqual(plain(node.call("PUBSUB", "CHANNELS", "all:*")), [b"all:x"])
            self.assertEqual(plain(node.call("PUBSUB", "SHARDCHANNELS")), [b"all:x"])
            self.assertEqual(plain(node.call("PUBSUB", "NUMSUB", "all:x", "y")),
                             [b"all:x", 3, b"y", 0])
            self.assertEqual(plain(node.call("PUBSUB", "SHARDNUMSUB", "all:x")), [b"all:x", 3])
            self.assertTrue(eventually(lambda: node.call("PUBSUB", "NUMPAT") == number(1)))
            self.assertEqual(node.call("PUBLISH", "all:x", node.name), number(6))
            self.assertEqual(node.call("SPUBLISH", "all:x", node.name), number(3))
            for subscriber in itertools.chain(*subscribers):
                self.assertEqual(subscriber.read().value[-1], bulk(node.name))

    def test_one_order_for_pipelines_scripts_and_transactions(self):
        script = "redis.call('set', KEYS[1], 1) return redis.call('publish', 'c', ARGV[1])"
        subscribers = [self.client_of(node, ("SUBSCRIBE", "c")) for node in self.server]
        requests = []
        for at in range(0, 600, 20):
            requests += [("PUBLISH", "c", at + i) for i in range(18)]
            requests += [("EVAL", script, 1, f"k{at}", at + 18), ("MULTI",), ("SET", f"k{at}", 2),
                         ("PUBLISH", "c", at + 19), ("EXEC",)]
        replies = self.client.pipeline(requests)
        self.assertEqual(set(replies), {number(3), OK, resp.status("QUEUED"),
                                        resp.array(OK, number(3))})
        for subscriber in subscribers:
            self.assertEqual([int(subscriber.read().value[2].value) for _ in range(600)],
                             list(range(600)))

    def test_scripts_of_all_nodes_publish_in_order(self):
        body = "redis.call('set', KEYS[1], 1) return redis.call('publish', 'c', ARGV[1])"
        self.client.call("FUNCTION", "LOAD", "REPLACE",
                         f"#!lua name=news\nredis.register_function('tell', function(KEYS, ARGV) {body} end)")
        subscribers = [self.client_of(node, ("SUBSCRIBE", "c")) for node in self.server]
        for call in (("EVAL", body), ("FCALL", "tell")):
            replies = self.client.pipeline([(*call, 1, f"k{at}", at) for at in range(60)])
            self.assertEqual(set(replies), {number(3)})
            for subscriber in subscribers:
                self.assertEqual([int(subscriber.read().value[2].value) for _ in range(60)], list(range(60)))

    def test_a_long_message_of_a_script_is_first_on_all_nodes(self):
        script = "redis.call('set', KEYS[1], 1) return redis.call('publish', 'c', string.rep('x', ARGV[1]))"
        subscribers = [self.client_of(node, ("SUBSCRIBE", "c")) for node in self.server]
        for node in self.server:
            self.client.pipeline([("EVAL", script, 1, self.server.key_on(node), 2_000_000), ("PUBLISH", "c", "x")])
            for subscriber in subscribers:
                self.assertEqual([len(subscriber.read().value[2].value) for _ in range(2)], [2_000_000, 1])

    def test_a_subscriber_sees_what_was_written_before(self):
        key = self.server.key_on(self.server[2])
        publisher = self.client_of(self.server[0])
        subscriber = self.client_of(self.server[0], ("SUBSCRIBE", "c"))
        reader = self.client_of(self.server[2])
        for size in range(2_000_000, 2_000_005):
            publisher.send_raw(resp.encode(("SET", key, b"x" * size))
                               + resp.encode(("PUBLISH", "c", "done")))
            subscriber.read()
            self.check(number(size), "STRLEN", key, client=reader)

    def test_a_pipeline_does_not_wait_for_each_publish(self):
        """The subscriber's node stands still, and yet the own node has delivered the next one."""
        subscribers = [self.client_of(node, ("SUBSCRIBE", "c")) for node in self.server[::2]]
        publisher = self.client_of(self.server[0])
        self.server[2].pause()
        publisher.send_raw(b"".join(resp.encode(("PUBLISH", "c", at)) for at in range(100)))
        for subscriber in subscribers:
            self.assertEqual([int(subscriber.read().value[2].value) for _ in range(100)],
                             list(range(100)))
            self.server[2].resume()
        self.assertLessEqual({publisher.read() for _ in range(100)}, {number(1), number(2)})


class Caching(Scattering, Listening, tracking.Modes, tracking.Cache, tracking.RedisPy):
    # Each node sends a push of its own, and counts its own keys.
    test_broadcast_has_one_push_per_command_and_prefix = None
    test_figures = None

    def test_modes_after_reset(self):
        keys = [self.server.key_on(node) for node in self.server]
        cache = Cache(self, self.server[0], "BCAST", "PREFIX", "other")
        for words in (("RESET",), ("HELLO", 3), ("CLIENT", "TRACKING", "ON")):
            cache.call(*words)
        cache.fill(keys)
        self.client.pipeline([("SET", key, "new") for key in keys])
        self.assertTrue(eventually(lambda: not cache.stale(dict.fromkeys(keys, b"new"))))

    def test_only_what_a_client_has_asked_for(self):
        """Of each node's keys, a client hears of the second one first."""
        for node in self.server:
            quiet = self.server.key_on(node, "quiet")
            loud = "{%s}loud" % quiet
            for options, requests in (
                    (["OPTIN"], [("GET", quiet), ("CLIENT", "CACHING", "YES"), ("GET", loud)]),
                    (["OPTOUT"], [("CLIENT", "CACHING", "NO"), ("GET", quiet), ("GET", loud)]),
                    (["NOLOOP"], [("GET", quiet), ("SET", quiet, "own"), ("GET", loud)])):
                tracker = self.client_of(self.server[0], ("HELLO", 3),
                                         ("CLIENT", "TRACKING", "ON", *options))
                tracker.pipeline(requests)
                self.client.pipeline([("SET", quiet, "v"), ("SET", loud, "v")])
                self.assertEqual(self.invalidated(tracker), [loud.encode()], options)

    def test_a_target_on_another_node_that_goes(self):
        target = self.client_of(self.server[1])
        identity = target.call("CLIENT", "ID").value
        tracker = self.client_of(self.server[0], ("HELLO", 3))
        self.check_error("ERR The client ID", "CLIENT", "TRACKING", "ON", "REDIRECT",
                         identity + 1000, client=tracker)
        self.check(OK, "CLIENT", "TRACKING", "ON", "REDIRECT", identity, client=tracker)
        self.assertEqual(self.server[1].call("CLIENT", "KILL", "ID", identity), number(1))
        tracker.call("GET", "k")
        self.check(OK, "SET", "k", "v")
        self.assertEqual(plain(tracker.read()), [b"tracking-redir-broken", identity])

    def test_no_invalidation_comes_before_its_value(self):
        """Long replies leave a node in pieces, and XREAD has no place in the pipeline."""
        keys = [self.server.key_on(node) for node in self.server[1:]]
        for key in keys:
            self.client.call("XADD", key, "*", "f", b"x" * 1_000_000)
        writer, stop = self.client_of(self.server[1]), threading.Event()

        def write():
            while not stop.wait(0.0005):
                writer.call("XADD", keys[0], "*", "f", "v")

        thread = threading.Thread(target=write)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)
        for words in [("XRANGE", keys[0], "-", "+"), ("XREAD", "STREAMS", keys[0], 0),
                      ("XREAD", "STREAMS", *keys, 0, 0)] * affordable(10):
            tracker = self.client_of(self.server[0], ("HELLO", 3), ("CLIENT", "TRACKING", "ON"))
            self.assertNotEqual(tracker.call(*words).kind, ">", words)
            self.assertEqual(self.invalidated(tracker), [keys[0].encode()])


class Changes(Listening, unittest.TestCase):
    KEYS = [f"k{i}" for i in range(40)]

    def setUp(self):
        self.server = self.enterContext(Spread(cores=(2, 1, 1, 2), size=4, partitions=16,
                                               election_ms=500))
        self.server.wait_settled()

    def drain(self, node):
        self.assertEqual(node.call("CLUSTER", "DRAIN"), OK)
        self.assertTrue(eventually(lambda: share(node) == 0, 30))

    def test_each_event_comes_once_while_keys_move(self):
        self.assertEqual(self.server[1].call("CONFIG", "SET", "notify-keyspace-events", "EAn"), OK)
        subscribers = [self.client_of(node, ("PSUBSCRIBE", "__keyevent@0__:*"))
                       for node in self.server[:2]]
        writer = self.client_of(self.server[0])
        expected = [(event, key) for key in self.KEYS for event in ("new", "set")]
        writer.pipeline([("SET", key, 0) for key in self.KEYS])
        names = (f"short{i}" for i in itertools.count())

        def write_until(condition):
            for key in self.KEYS[:10]:
                short = next(names)
                writer.pipeline([("INCR", key), ("SET", short, 1, "PX", 20)])
                expected.append(("incrby", key))
                expected.extend((event, short) for event in ("new", "set", "expire", "expired"))
            return condition()

        joiner = self.server.add()
        self.assertTrue(eventually(lambda: write_until(lambda: share(joiner) > 0), 30))
        self.assertEqual(self.server[1].call("CLUSTER", "DRAIN"), OK)
        self.assertTrue(eventually(lambda: write_until(lambda: share(self.server[1]) == 0), 30))
        self.server.wait_settled()
        self.assertTrue(eventually(lambda: writer.call("DBSIZE") == number(len(self.KEYS))))
        for subscriber in subscribers:
            events = []
            while len(events) < len(expected):
                channel, key = (text.decode() for text in plain(subscriber.read())[2:])
                events.append((channel.split(":")[1], key))
            self.assertCountEqual(events, expected)
            self.assertEqual(plain(subscriber.call("PING"))[0], b"pong")

    def test_each_expiry_comes_once_while_a_node_stops(self):
        """Keys and fields expire all the time, and more of them than one search finds."""
        home, count = self.server[0], 6000
        self.assertEqual(home.call("CONFIG", "SET", "notify-keyspace-events", "Ehx"), OK)
        subscriber = self.client_of(home, ("PSUBSCRIBE", "__keyevent@0__:*expired"))
        writer = self.client_of(home)
        writer.pipeline([("MSET", *(word for i in range(30000) for word in (f"lasting{i}", 0)))])
        writer.pipeline([("SET", f"key{i}", 0, "PX", 1 + i // 3) if i % 2 else
                         ("HSETEX", f"key{i}", "PX", 1 + i // 3, "FIELDS", 1, "field", 0) for i in range(count)])
        self.server[3].end()
        keys = [plain(subscriber.read())[3].decode() for _ in range(count)]
        self.assertCountEqual(keys, [f"key{i}" for i in range(count)])
        self.assertEqual(plain(subscriber.call("PING"))[0], b"pong")

    def test_no_cache_stays_stale(self):
        home, victim = self.server[0], self.server[3]
        caches = [Cache(self, home, *options) for options in (
            (), ("BCAST",), ("BCAST", "PREFIX", "k", "NOLOOP"), ("OPTIN",), ("OPTOUT",))]
        caches += [Cache(self, home, target=target) for target in self.server[:2]]
        caches += [Cache(self, home, "BCAST", target=self.server[1])]
        writer = self.client_of(self.server[2])

        def join():
            self.server.add(cores=2)

        def restart():
            victim.start()

        for change in (join, victim.end, restart, victim.kill, restart, victim.pause, victim.resume,
                       lambda: self.drain(home)):
            for cache in caches:
                cache.listen()
                cache.fill(self.KEYS)
            change()
            self.server.wait_settled()
            values = {key: b"%d" % writer.call("INCR", key).value for key in self.KEYS}
            for at, cache in enumerate(caches):
                self.assertTrue(eventually(lambda: not cache.stale(values)), (change, at))


class Silence(Listening, unittest.TestCase):
    def setUp(self):
        # A publisher waits for two timeouts, and a node with copies is given up three after its last
        # beat. The short pause must end in between, which may leave less than a third of a timeout.
        self.server = self.enterContext(Spread(cores=(2, 1, 1, 2), size=4, partitions=16,
                                               election_ms=2500 if COPIES_COUNT > 1 else 500))
        self.server.wait_settled()

    def pause_briefly(self, silent, publisher):
        """Returns a subscriber that has lived through it; None if the node was given up after all."""
        def losses_count():
            return sum(node.log().count(f"{silent.name} is lost") for node in self.server)

        def is_counted():
            return publisher.call("PUBLISH", "c", "x") == number(2)

        subscriber, before = self.client_of(silent, ("SUBSCRIBE", "c")), losses_count()
        self.assertEqual(publisher.call("PUBLISH", "c", "first"), number(2))
        subscriber.read()
        silent.pause()
        self.assertEqual({publisher.call("PUBLISH", "c", at) for at in range(50)}, {number(1)})
        silent.resume()
        self.assertTrue(eventually(lambda: is_counted() or losses_count() > before, 30))
        if losses_count() > before:
            subscriber.read_until_closed()
            self.server.wait_settled()
            return None
        self.assertEqual([int(subscriber.read().value[2].value) for _ in range(50)],
                         list(range(50)))
        return subscriber

    def test_a_silent_node_holds_up_publishers_once(self):
        """Its subscribers get all messages after a short pause, and are closed after a long one."""
        silent = self.server[3]
        publisher = self.client_of(self.server[0])
        self.client_of(self.server[1], ("SUBSCRIBE", "c"))
        subscriber = next(filter(None, (self.pause_briefly(silent, publisher) for _ in range(4))), None)
        self.assertIsNotNone(subscriber, "each short pause has cost the node its place")
        silent.pause()
        self.server.wait_settled()
        self.assertEqual(publisher.call("PUBLISH", "c", "missed"), number(1))
        silent.resume()
        self.assertNotIn(b"missed", subscriber.read_until_closed())
        self.server.wait_settled()
        self.client_of(silent, ("SUBSCRIBE", "c"))
        self.assertEqual(publisher.call("PUBLISH", "c", "x"), number(2))
        silent.kill()
        self.assertEqual(publisher.call("PUBLISH", "c", "x"), number(1))


if __name__ == "__main__":
    run()
