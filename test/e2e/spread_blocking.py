#!/usr/bin/python3
"""Blocked clients of a spread cluster: the tests of one server with clients on all nodes, and what
happens to those who wait when nodes come and go."""

import itertools
import os
import socket
import sys
import threading
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import blocking                                                               # noqa: E402
from spread_nodes import Scattering, Spread, blocked_count, info, share       # noqa: E402
from support import resp                                                      # noqa: E402
from support.fixture import ServerCase, eventually, run                       # noqa: E402
from support.resp import NULL_ARRAY, OK, array, bulk, number                  # noqa: E402
from support.server import PATIENCE                                           # noqa: E402


def texts(reply):
    """All bulk strings in it."""
    if isinstance(reply.value, tuple):
        return [text for item in reply.value for text in texts(item)]
    return [reply.value.decode()] if reply.kind == "$" and reply.value else []


class AsOnOneNode(Scattering, blocking.Blocking):
    # The node of a key hears of a hang-up one hop later; and CLIENT LIST is of one node.
    test_those_who_have_just_died_take_nothing = None
    test_killed_and_unblocked = None

    def blocked(self):
        return blocked_count(self.server)


class Waiting:
    """For a test case with a cluster in `server`."""

    def wait(self, node, *words):
        """A new client of this node, when it is in line."""
        client = node.client()
        self.addCleanup(client.close)
        client.id = client.call("CLIENT", "ID").value
        before = blocked_count(self.server)
        client.send(*words)
        self.assertTrue(eventually(lambda: blocked_count(self.server) == before + 1), words)
        return client


class Places(Scattering, Waiting, ServerCase):
    """The keys are on the client's node, on one other, and on several."""

    def setUp(self):
        super().setUp()
        self.keys = [self.server.key_on(node) for node in self.server]
        self.assertTrue(eventually(lambda: blocked_count(self.server) == 0))

    def test_every_pop_is_served_in_order(self):
        a, b, _ = self.keys
        families = [
            (lambda value: ("RPUSH", a, value),
             [("BLPOP", *self.keys, 0), ("BLPOP", a, 0), ("BLMOVE", a, "to", "LEFT", "LEFT", 0),
              ("BLMPOP", 0, 2, b, a, "LEFT"), ("BRPOP", a, 0), ("BRPOPLPUSH", a, "other", 0)]),
            (lambda value: ("ZADD", a, 1, value),
             [("BZPOPMIN", b, a, 0), ("BZPOPMAX", a, 0), ("BZMPOP", 0, 3, *self.keys, "MIN")])]
        for give, commands in families:
            self.check(OK, "FLUSHALL")
            clients = [self.wait(node, *words) for node in self.server for words in commands]
            for at, client in enumerate(clients):
                self.client.call(*give(f"job{at}"))
                self.assertIn(f"job{at}", texts(client.read()))

    def test_readers_of_a_group_are_served_in_order(self):
        a, b, _ = self.keys
        read = ("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "BLOCK", 0, "STREAMS")
        for key in (a, b):
            self.check(OK, "XGROUP", "CREATE", key, "g", "$", "MKSTREAM")
        clients = [self.wait(node, *read, *streams) for node in self.server
                   for streams in ((b, a, ">", ">"), (a, ">"))]
        self.client.pipeline([("MULTI",), *(("XADD", a, f"{at + 1}-0", "f", "v")
                                            for at in range(len(clients))), ("EXEC",)])
        self.assertEqual([texts(client.read())[1] for client in clients],
                         [f"{at + 1}-0" for at in range(len(clients))])

    def test_a_client_counts_once_and_is_unblocked_from_any_node(self):
        home = self.server[0]
        for keys in (self.keys[:1], self.keys[1:2], self.keys):
            for node, how in zip(self.server, ("TIMEOUT", "ERROR", "ERROR")):
                client = self.wait(home, "BLPOP", *keys, 0)
                lists = b"".join(it.call("CLIENT", "LIST").value for it in self.server)
                self.assertEqual(lists.count(b" flags=b "), 1)
                self.assertEqual(node.call("CLIENT", "UNBLOCK", client.id, how), number(1))
                self.assertEqual(client.read(), blocking.UNBLOCKED if how == "ERROR" else NULL_ARRAY)
                self.assertEqual(node.call("CLIENT", "UNBLOCK", client.id), number(0))
            client = self.wait(home, "BLPOP", *keys, 0)
            self.assertEqual(self.server[2].call("CLIENT", "KILL", "ID", client.id), number(1))
            self.assertTrue(eventually(lambda: blocked_count(self.server) == 0))

    def test_a_client_that_has_just_died_takes_nothing_from_several_nodes(self):
        for key in self.keys * 5:
            self.wait(self.server[0], "BLPOP", *self.keys, 0).close()
            self.check(number(1), "RPUSH", key, "x")
            self.assertTrue(eventually(lambda: blocked_count(self.server) == 0))
            self.check(bulk("x"), "LPOP", key)

    def test_a_client_that_sends_no_more_gets_what_is_there(self):
        for keys in (self.keys[1:2], self.keys) * 5:
            self.check(number(1), "RPUSH", self.keys[1], "x")
            with self.server[0].client() as client:
                client.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
                client.send("BLPOP", *keys, 0)
                client.sock.shutdown(socket.SHUT_WR)
                self.assertEqual(client.read(), array(bulk(self.keys[1]), bulk("x")))

    def test_readers_of_a_group_rest_and_hear_of_its_end(self):
        def calls():
            return [info(node, "commandstats").get("cmdstat_xreadgroup") for node in self.server]

        def is_at_rest():
            before = calls()
            time.sleep(0.1)
            return calls() == before

        for key in self.keys:
            self.check(OK, "XGROUP", "CREATE", key, "g", "$", "MKSTREAM")
        readers = [self.wait(node, "XREADGROUP", "GROUP", "g", node.name, "BLOCK", 0, "STREAMS",
                             *self.keys, *">>>") for node in self.server]
        self.check(number(1), "XGROUP", "CREATECONSUMER", self.keys[0], "g", "idle")
        self.assertTrue(eventually(is_at_rest))
        self.check(number(1), "XGROUP", "DESTROY", self.keys[1], "g")
        for reader in readers:
            self.assertTrue(reader.read().value.startswith(b"NOGROUP"))


class Changes(Waiting, unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Spread(cores=(1, 2, 1, 1), size=4, partitions=16,
                                               election_ms=500))
        self.server.wait_settled()

    def drain(self, node, *cancel):
        self.assertEqual(node.call("CLUSTER", "DRAIN", *cancel), OK)
        self.assertTrue(eventually(lambda: bool(share(node)) == bool(cancel), 30))
        self.server.wait_settled()

    def is_at_rest(self):
        """No waiter is on its way to a line: the nodes run no command but INFO."""
        def calls():
            return [{**info(node, "commandstats"), "cmdstat_info": 0} for node in self.server]

        before = calls()
        time.sleep(0.2 * PATIENCE)
        return calls() == before

    def test_waits_go_on_across_a_move(self):
        """XREAD keeps its place in the stream, so an entry that comes during the move is read."""
        old = self.server[1]
        queue, stream = (self.server.key_on(old, prefix) for prefix in ("queue", "stream"))
        other = self.server.key_on(self.server[2])
        old.call("XADD", stream, "1-1", "f", "old")
        places = [(node, more) for node in self.server[:2] for more in ((), (other,))]
        poppers = [self.wait(node, "BLPOP", queue, *more, 0) for node, more in places]
        readers = [self.wait(node, "XREAD", "BLOCK", 0, "STREAMS", stream, *more,
                             *"$" * (1 + len(more))) for node, more in places]
        begin = time.monotonic()
        impatient = [node.client() for node, _ in places]
        for client, (_, more) in zip(impatient, places):
            self.addCleanup(client.close)
            client.send("BLPOP", "{%s}none" % queue, *more, 1)
        self.assertEqual(old.call("CLUSTER", "DRAIN"), OK)
        old.call("XADD", stream, "2-1", "f", "new")
        for reader in readers:
            self.assertEqual(texts(reader.read()), [stream, "2-1", "f", "new"])
        self.drain(old)
        for client in impatient:
            self.assertEqual(client.read(), NULL_ARRAY)
            self.assertGreaterEqual(time.monotonic() - begin, 0.99)
        old.call("RPUSH", queue, *"abcd")
        self.assertCountEqual([texts(client.read())[1] for client in poppers], "abcd")

    def test_waiters_keep_their_order_in_a_move(self):
        old = self.server[1]
        queue, other = self.server.key_on(old), self.server.key_on(self.server[2])
        places = [(node, more) for more in ((other,), ()) for node in reversed(self.server.nodes)] * 2
        clients = [self.wait(node, "BLPOP", queue, *more, 0) for node, more in places]
        self.drain(old)
        self.drain(old, "CANCEL")
        self.assertTrue(eventually(self.is_at_rest))
        for at, client in enumerate(clients):
            old.call("RPUSH", queue, at)
            self.assertEqual(texts(client.read()), [queue, str(at)])

    def test_a_lost_node_ends_only_the_waits_that_may_have_popped(self):
        home, lost = self.server[0], self.server[3]
        queue, stream = (self.server.key_on(lost, prefix) for prefix in ("queue", "stream"))
        alone = self.wait(home, "BLPOP", queue, 0)
        several = self.wait(home, "BLPOP", self.server.key_on(home), queue, 0)
        reader = self.wait(home, "XREAD", "BLOCK", 0, "STREAMS", stream, "0")
        lost.kill()
        self.assertTrue(alone.is_closed(30))
        self.server.wait_settled()
        home.call("RPUSH", queue, "x")
        home.call("XADD", stream, "1-1", "f", "y")
        self.assertEqual(texts(several.read()), [queue, "x"])
        self.assertEqual(texts(reader.read()), [stream, "1-1", "f", "y"])

    def test_no_element_is_lost_or_doubled_while_nodes_come_and_go(self):
        keys = blocking.KEYS
        given, taken, stop = [], [], threading.Event()

        def take(node, words):
            """A node that stops closes its clients, and they come again."""
            while not stop.is_set():
                try:
                    with node.client() as client:
                        while not stop.is_set():
                            reply = client.call(*words)
                            if reply.is_error():
                                taken.append(reply)
                            elif words[0] != "BLMOVE":
                                taken.extend(texts(reply)[1:])
                except (OSError, resp.Closed):
                    if node is self.server[0]:
                        taken.append("closed")
                    time.sleep(0.05)

        def give(done):
            with self.server[0].client() as client:
                for at in itertools.count():
                    given.append(f"job{at}")
                    client.call("RPUSH", keys[at % len(keys)], given[-1])
                    if done.wait(0.003):
                        return

        commands = [("BLPOP", *keys, 0.5), ("BRPOP", keys[0], 0.05), ("BLPOP", *keys[1:3], 0.1),
                    ("BLMOVE", keys[3], keys[4], "LEFT", "RIGHT", 0.3), ("BLPOP", keys[5], 0.5)]
        done = threading.Event()
        threads = [threading.Thread(target=give, args=(done,))]
        threads += [threading.Thread(target=take, args=(node, words))
                    for node in self.server[:2] for words in commands]
        for thread in threads:
            thread.start()
            self.addCleanup(thread.join)
        self.addCleanup(stop.set)
        self.addCleanup(done.set)
        self.server.add(cores=2)
        self.server.wait_settled()
        self.drain(self.server[0])
        self.drain(self.server[0], "CANCEL")
        for node in self.server[1:4]:
            node.end()
            node.start()
            self.server.wait_settled()
        done.set()
        threads[0].join()
        eventually(lambda: len(taken) >= len(given), 10)
        self.assertCountEqual(taken, given)


if __name__ == "__main__":
    run()
