#!/usr/bin/python3
"""maxmemory-clients: the clients that hold the most are closed, and a cache keeps its keys."""

import contextlib
import os
import socket
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                    # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.server import SANITIZED                        # noqa: E402

MEGABYTE = 1 << 20
VALUE = b"x" * (MEGABYTE // 2)


class ClientMemory(unittest.TestCase):
    def start(self, *options):
        self.server = self.enterContext(start_server("--durability", "none", *options))
        self.client = self.enterContext(self.server.client(60))
        self.client.call("CLIENT", "NO-EVICT", "ON")
        self.client.call("SET", "value", VALUE)

    def figure(self, name):
        return int(self.client.call("INFO").value.split(f"\n{name}:".encode())[1].split()[0])

    def connect(self, name):
        client = self.enterContext(self.server.client(60))
        client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        client.call("CLIENT", "SETNAME", name)
        return client

    def hoard(self, client, megabytes):
        """It asks for so much, and reads nothing."""
        client.send("MGET", *["value"] * (2 * megabytes))

    def names(self):
        return {word[5:] for word in self.client.call("CLIENT", "LIST").value.decode().split()
                if word.startswith("name=")} - {""}

    def check_left(self, names, evicted):
        self.assertTrue(eventually(lambda: self.names() == names, 30), self.names())
        self.assertEqual(self.figure("evicted_clients"), evicted)

    def test_the_largest_are_closed_first_on_any_core(self):
        self.start()
        for size in 10, 40, 20, 30:
            client = self.connect(f"c{size}")
            self.hoard(client, size)
            client.sock.recv(1)
        self.client.call("CONFIG", "SET", "maxmemory-clients", "70mb")
        self.check_left({"c10", "c20", "c30"}, 1)
        self.client.call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-clients", "1%")
        self.check_left({"c10"}, 3)

    def test_no_evict_exempts(self):
        self.start("--maxmemory-clients", "4mb")
        exempt = self.connect("exempt")
        exempt.call("CLIENT", "NO-EVICT", "ON")
        other = self.connect("other")
        self.hoard(exempt, 30)
        self.hoard(other, 20)
        self.check_left({"exempt"}, 1)
        self.assertEqual(len(exempt.read().value), 60)

    def test_requests_queues_and_messages_count(self):
        self.start("--maxmemory-clients", "4mb")
        with contextlib.suppress(OSError):
            self.connect("request").sock.sendall(resp.encode(["SET", "k", VALUE * 20])[:-10])
        self.check_left(set(), 1)
        with contextlib.suppress(OSError, resp.Closed):
            self.connect("queue").pipeline([("MULTI",), *[("SET", "k", VALUE[:1000])] * 5000])
        self.check_left(set(), 2)
        self.connect("subscriber").call("SUBSCRIBE", "news")
        for _ in range(1500):
            self.client.call("PUBLISH", "news", VALUE[:10000])
        self.check_left(set(), 3)

    def test_clients_that_read_stay(self):
        self.start("--maxmemory-clients", "3mb")
        for client in [self.connect(f"c{i}") for i in range(3)] * 20:
            self.assertEqual(client.call("GET", "value"), resp.bulk(VALUE))
        self.assertEqual(self.figure("evicted_clients"), 0)

    @unittest.skipIf(SANITIZED, "a sanitizer's own memory counts as resident")
    def test_slow_readers_do_not_empty_a_cache(self):
        self.start("--maxmemory", "128mb", "--maxmemory-policy", "allkeys-lru",
                   "--maxmemory-clients", "5%")
        self.client.pipeline([("SET", i, VALUE[:10000]) for i in range(9000)])
        for i in range(20):
            self.connect(f"c{i}").send_raw(resp.encode(["GET", i]) * 1500)
        self.assertTrue(eventually(lambda: self.figure("evicted_clients") >= 19, 30))
        self.assertLess(self.figure("evicted_keys"), 450)


if __name__ == "__main__":
    run()
