#!/usr/bin/python3
"""Clients that are broken, slow, greedy or gone: the server answers the others, keeps its memory
and closes what it must close. (What exactly it answers to broken bytes is compared with
redis-server by test/differential/wire.py.)
"""

import os
import random
import resource
import socket
import struct
import sys
import threading
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                            # noqa: E402
from support.fixture import ServerCase, affordable, eventually, run, start_server  # noqa: E402
from support.server import PATIENCE, SANITIZED                      # noqa: E402

MEGABYTE = 1 << 20


class BadInputCase(ServerCase):
    def setUp(self):
        super().setUp()
        self.random = random.Random(4711)
        self.sockets = []

    def tearDown(self):
        for sock in self.sockets:
            sock.close()
        self.assertTrue(eventually(lambda: self.connected() == len(self.clients), 10),
                        f"connections that are gone are still counted: {self.connected()}")
        super().tearDown()

    def connected(self):
        return int(self.info("clients")["connected_clients"])

    def raw(self):
        sock = socket.create_connection(("127.0.0.1", self.server.port), timeout=10 * PATIENCE)
        self.sockets.append(sock)
        return sock

    def others_are_served(self):
        self.check(resp.OK, "SET", "alive", "yes")
        self.check(resp.bulk("yes"), "GET", "alive")

    def check_growth(self, before, limit):
        """Resident memory has not grown by more, where it is the server's own."""
        if not SANITIZED:
            self.assertLess(self.server.rss_bytes() - before, limit)

    @staticmethod
    def reset(sock):
        """Close with a reset instead of a farewell."""
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        sock.close()


class Garbage(BadInputCase):
    def throw(self, make, count=1500):
        """`count` connections, each sending what make() gives, some reading, some just leaving."""
        before = self.server.rss_bytes()
        for turn in range(count):
            sock = socket.create_connection(("127.0.0.1", self.server.port), timeout=10 * PATIENCE)
            try:
                sock.sendall(make())
                if turn % 3 == 0:
                    sock.settimeout(0.001)
                    sock.recv(4096)
            except OSError:
                pass
            if turn % 2:
                self.reset(sock)
            else:
                sock.close()
            if turn % 100 == 0:
                self.others_are_served()
        self.check_growth(before, 48 * MEGABYTE)

    def test_random_bytes(self):
        self.throw(lambda: self.random.randbytes(self.random.randint(1, 2000)))

    def test_random_bytes_that_look_like_a_request(self):
        self.throw(lambda: b"*3\r\n$3\r\nSET\r\n" + self.random.randbytes(500))

    def test_truncated_requests(self):
        whole = resp.encode(["MSET", *(f"key{i}" for i in range(100))])
        self.throw(lambda: whole[:self.random.randint(1, len(whole) - 1)])

    def test_resets_right_behind_the_data(self):
        """Some kernels lose such a reset in a multishot receive: see core/driver_uring.c."""
        for _ in range(2000):
            sock = socket.create_connection(("127.0.0.1", self.server.port), timeout=10 * PATIENCE)
            sock.sendall(b"*2\r\n$3\r\nGET\r\n$5\r\nab")
            self.reset(sock)
        self.others_are_served()

    def test_huge_headers(self):
        self.throw(lambda: self.random.choice([
            b"*1048576\r\n", b"*2147483647\r\n", b"*1048576\r\n$536870912\r\n",
            b"*2\r\n$536870912\r\n", b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870912\r\nabc",
            b"*99999999999\r\n", b"$5\r\n", b"*1048576\r\n" + b"$1\r\na\r\n" * 2000]))

    def test_leaving_in_the_middle_of_commands(self):
        pipeline = b"".join(resp.encode(["SET", f"m{i}", "x" * 100]) for i in range(200))
        reads = b"".join(resp.encode(["MGET", *(f"m{i}" for i in range(50))]) for _ in range(50))
        self.throw(lambda: (pipeline + reads)[:self.random.randint(10, len(pipeline + reads))],
                   count=400)

    def test_connections_that_say_nothing(self):
        self.throw(lambda: b"", count=3000)


class Slow(BadInputCase):
    def test_many_half_commands_are_held_cheaply(self):
        before = self.server.rss_bytes()
        for _ in range(1000):
            self.raw().sendall(b"*3\r\n$3\r\nSET\r\n$5\r\nslow!\r\n$1000000\r\nx")
        self.others_are_served()
        # A promised megabyte is not a megabyte: only what arrived may be kept.
        self.check_growth(before, 200 * MEGABYTE)
        self.assertTrue(eventually(self.is_at_rest, 10))   # at first it may still be accepting them

    def is_at_rest(self):
        started = self.server.cpu_seconds()
        time.sleep(1)
        return self.server.cpu_seconds() - started < 0.3

    def test_byte_by_byte(self):
        request = resp.encode(["SET", "drip", "drop"]) + resp.encode(["GET", "drip"])
        sock = self.raw()
        for byte in request:
            sock.sendall(bytes([byte]))
            time.sleep(0.001)
        self.reads(sock, b"+OK\r\n$4\r\ndrop\r\n")

    def reads(self, sock, expected):
        data = b""
        while len(data) < len(expected):
            more = sock.recv(4096)
            if not more:
                break
            data += more
        self.assertEqual(data, expected)

    def test_a_large_value_in_small_pieces_costs_its_size(self):
        value = os.urandom(2 * MEGABYTE)
        request = resp.encode(["SET", "large", value])
        started = self.server.cpu_seconds()
        sock = self.raw()
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for start in range(0, len(request), 1000):
            sock.sendall(request[start:start + 1000])
        self.reads(sock, b"+OK\r\n")
        self.assertLess(self.server.cpu_seconds() - started, 2 * PATIENCE)
        self.check(resp.bulk(value), "GET", "large")


class Greedy(BadInputCase):
    """Clients that ask and never read are bounded, and cut off beyond
    client-output-buffer-limit."""

    def setUp(self):
        super().setUp()
        self.check(resp.OK, "CONFIG", "SET", "client-output-buffer-limit", "normal 8mb 0 0")
        self.client.call("SET", "large", "x" * 100000)

    def tearDown(self):
        self.client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
        super().tearDown()

    def ask_without_reading(self, request, megabytes):
        """Asks for so much in all; True when the server cuts it off within the time it needs for
        that."""
        sock = self.raw()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        sock.settimeout(1 * PATIENCE)
        deadline = time.monotonic() + 10 * PATIENCE
        try:
            for _ in range(0, megabytes * MEGABYTE, 100000 * 50):
                sock.sendall(request * 50)
            while time.monotonic() < deadline:
                time.sleep(0.02)
                sock.sendall(b"\r\n")   # an empty line asks for nothing, and meets the reset
        except ConnectionError:
            return True
        except socket.timeout:
            return False
        return False

    def test_a_reader_that_does_not_read_is_cut_off(self):
        before = self.server.rss_bytes()
        request = resp.encode(["GET", "large"])
        results = [self.ask_without_reading(request, 400) for _ in range(5)]
        self.assertEqual(results, [True] * 5)
        self.check_growth(before, 150 * MEGABYTE)
        self.others_are_served()

    def test_one_that_reads_gets_everything(self):
        client = self.connect(timeout=30)
        for _ in range(20):
            replies = client.pipeline([("GET", "large")] * 60)
            self.assertEqual({len(reply.value) for reply in replies}, {100000})

    def test_a_pipeline_never_read_holds_no_more_than_its_limit(self):
        self.check(resp.OK, "CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
        before = self.server.rss_bytes()
        sock = self.raw()
        sock.settimeout(0.5 * PATIENCE)
        try:
            for _ in range(100):
                sock.sendall(resp.encode(["PING"]) * 10000)
        except OSError:
            pass   # back-pressure or an end: both are bounds
        self.others_are_served()
        self.check_growth(before, 150 * MEGABYTE)


class HugeReplies(unittest.TestCase):
    """A short request asks for 500 MB. Its client is closed before the reply is built."""

    VALUE = b"x" * (MEGABYTE // 2)
    COUNT = 1000
    KEYS = [f"key:{i}" for i in range(8)]   # of several cores
    REQUESTS = {
        **{f"MGET {key}": [("MGET", *[key] * 1000)] for key in KEYS[:4]},
        **{f"GETs of {key}": [("GET", key)] * 1000 for key in KEYS[:4]},
        "MGET over cores": [("MGET", *KEYS * (COUNT // len(KEYS)))],
        "HMGET": [("HMGET", "hash", *["field"] * COUNT)],
        "HRANDFIELD": [("HRANDFIELD", "hash", -2 ** 40, "WITHVALUES")],
        "SRANDMEMBER": [("SRANDMEMBER", "set", -COUNT)],
        "ZRANDMEMBER": [("ZRANDMEMBER", "zset", -2 ** 40)],
        "SORT": [("SORT", "list", "GET", "key:*")],
        "EXEC": [("MULTI",), *[("GET", "key:0")] * COUNT, ("EXEC",)],
        "EXEC of scripts": [("MULTI",), *[("EVAL", "return redis.call('GET', KEYS[1])", 1, "key:0"),
                                          ("GET", "key:1")] * affordable(COUNT // 2), ("EXEC",)],
        "GETs over cores": [("GET", key) for key in KEYS] * (COUNT // len(KEYS)),
    }

    def start(self, *options):
        self.server = start_server("--durability", "none", *options)
        self.addCleanup(self.server.stop)
        self.client = self.server.client()
        self.addCleanup(self.client.close)
        self.client.pipeline([*[("SET", key, self.VALUE) for key in self.KEYS],
                              ("HSET", "hash", "field", self.VALUE), ("SADD", "set", self.VALUE),
                              ("ZADD", "zset", 1, self.VALUE), ("RPUSH", "list", *[0] * self.COUNT)])

    def figure(self, name):
        return int(self.client.call("INFO").value.split(f"\n{name}:".encode())[1].split()[0])

    def data_size(self):
        with open(f"/proc/{self.server.process.pid}/status", encoding="ascii") as status:
            return int(status.read().split("VmData:")[1].split()[0]) * 1024

    def check_closed(self, requests):
        closed = self.figure("client_output_buffer_limit_disconnections")
        with self.server.client() as greedy:
            greedy.send_raw(b"".join(map(resp.encode, requests)))
            self.assertTrue(eventually(
                lambda: self.figure("client_output_buffer_limit_disconnections") > closed, 30))
        self.assertEqual(self.client.call("GET", "key:0"), resp.bulk(self.VALUE))

    def check_peak(self, limit):
        if not SANITIZED:
            self.assertLess(self.server.peak_rss_bytes(), limit)

    def test_the_hard_limit_holds_while_a_reply_is_built(self):
        self.start("--client-output-buffer-limit", "normal 4mb 0 0")
        for name, requests in self.REQUESTS.items():
            with self.subTest(name):
                self.check_closed(requests)
                self.check_peak(200 * MEGABYTE)

    def test_maxmemory_bounds_a_reply(self):
        self.start("--maxmemory", "32mb", "--client-output-buffer-limit", "normal 0 0 0")
        for name in "MGET over cores", "ZRANDMEMBER", "EXEC":
            with self.subTest(name):
                self.check_closed(self.REQUESTS[name])
                self.check_peak(200 * MEGABYTE)

    @unittest.skipIf(SANITIZED, "a sanitizer needs its address space")
    def test_a_reply_that_the_system_has_no_memory_for(self):
        self.start("--client-output-buffer-limit", "normal 0 0 0")
        size = self.data_size() + 200 * MEGABYTE
        resource.prlimit(self.server.process.pid, resource.RLIMIT_DATA, (size, size))
        # The server learns of the cap at a tick, and then sets 96 MB aside.
        self.assertTrue(eventually(lambda: self.data_size() > size - 110 * MEGABYTE, 30))
        self.check_closed([("SRANDMEMBER", "set", -10 * self.COUNT)])

    def test_maxmemory_bounds_a_request(self):
        self.start("--maxmemory", "32mb")
        with self.server.client() as greedy, self.assertRaises(ConnectionError):
            greedy.sock.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % (500 * MEGABYTE))
            for _ in range(self.COUNT):
                greedy.sock.sendall(self.VALUE)
        self.check_peak(200 * MEGABYTE)

    def test_a_cut_transaction_is_whole(self):
        self.start("--client-output-buffer-limit", "normal 1mb 0 0")
        self.check_closed([("MULTI",), ("INCR", "n"), *[("GET", "key:0")] * 3, ("INCR", "n"),
                           ("EXEC",)])
        self.assertEqual(self.client.call("GET", "n"), resp.bulk("2"))

    def test_a_few_words_make_no_value_larger_than_maxmemory(self):
        self.start("--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru")
        keys = self.client.call("DBSIZE")
        for request in (("SETRANGE", "new", 400 * MEGABYTE, "x"), ("SETBIT", "key:0", 2 ** 31, 1),
                        ("SETRANGE", "key:0", 400 * MEGABYTE, "x"),
                        ("BITFIELD", "new", "SET", "u8", 2 ** 31, 1),
                        ("SORT", "list", "GET", "key:*", "STORE", "new")):
            self.assertRegex(self.client.call(*request).value, b"^OOM ", request)
            if request[0] != "SORT":
                self.assertEqual(self.client.call("DBSIZE"), keys)


class ManyKeys(BadInputCase):
    """Work that grew with the square of these counts would take many minutes."""

    def setUp(self):
        super().setUp()
        self.many = self.connect(protocol=3, timeout=30)
        self.keys = [f"key:{i}:" for i in range(60000 if SANITIZED else 300000)]

    def test_watch(self):
        for changes in False, True:
            self.assertEqual(self.many.call("WATCH", *self.keys, *self.keys[:10]), resp.OK)
            if changes:
                self.client.call("SET", self.keys[5], 1)
            self.assertEqual(self.many.pipeline([("MULTI",), ("EXEC",)])[1].value is None, changes)

    def test_prefixes(self):
        words = [word for key in self.keys for word in ("PREFIX", key)]
        self.assertEqual(self.many.call("CLIENT", "TRACKING", "ON", "BCAST", *words), resp.OK)
        self.assertTrue(self.many.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "key:77")
                        .value.startswith(b"ERR Prefix 'key:77' overlaps with an existing prefix"))
        self.client.call("MSET", "key:7", 1, "key:77:x", 1, "kez", 1)
        self.assertEqual(resp.plain(self.many.read()), [b"invalidate", [b"key:77:x"]])

    def test_differences(self):
        keys = self.keys[:len(self.keys) // 2]
        self.many.call("SADD", "all", *keys)
        self.many.call("SADD", keys[0], *keys[1:])
        self.assertEqual(self.many.call("SDIFFSTORE", "rest", "all", *keys[::-1]), resp.number(1))
        self.assertEqual(resp.plain(self.many.call("ZDIFF", len(keys) + 1, "all", *keys[::-1])),
                         [keys[0].encode()])


class QueryBuffer(BadInputCase):
    def test_limit_closes_the_connection(self):
        self.check(resp.OK, "CONFIG", "SET", "client-query-buffer-limit", "1048576")
        try:
            sock = self.raw()
            with self.assertRaises(ConnectionError):
                sock.sendall(b"*2\r\n$3\r\nGET\r\n$400000000\r\n")
                for _ in range(400):
                    sock.sendall(b"x" * 100000)
                if sock.recv(1) == b"":
                    raise ConnectionResetError
            self.others_are_served()
        finally:
            self.client.call("CONFIG", "SET", "client-query-buffer-limit", "1gb")

    def test_a_large_value_is_fine_and_given_back(self):
        value = b"v" * (40 * MEGABYTE)
        self.check(resp.OK, "SET", "large", value)
        self.assertEqual(len(self.client.call("GET", "large").value), len(value))
        before = self.server.rss_bytes()
        self.client.call("DEL", "large")
        if SANITIZED:
            return
        self.assertTrue(eventually(lambda: self.server.rss_bytes() < before - 20 * MEGABYTE, 10),
                        "memory of a deleted value is not given back")


class Storms(BadInputCase):
    def test_connecting_and_leaving_from_many_threads(self):
        stop = time.monotonic() + 4
        failures = []

        def storm(seed):
            chooser = random.Random(seed)
            request = resp.encode(["INCR", "storm"]) * 20
            while time.monotonic() < stop:
                try:
                    sock = socket.create_connection(("127.0.0.1", self.server.port),
                                                    timeout=10 * PATIENCE)
                    sock.sendall(request[:chooser.randint(1, len(request))])
                    if chooser.random() < 0.5:
                        self.reset(sock)
                    else:
                        sock.close()
                except OSError as error:
                    failures.append(error)
        threads = [threading.Thread(target=storm, args=(seed,)) for seed in range(6)]
        for thread in threads:
            thread.start()
        while time.monotonic() < stop:
            self.others_are_served()
            time.sleep(0.05)
        for thread in threads:
            thread.join()
        self.assertEqual(failures[:3], [])

    def test_maxclients_is_told(self):
        self.check(resp.OK, "CONFIG", "SET", "maxclients", "50")
        try:
            told = b""
            for _ in range(60):
                sock = self.raw()
                sock.settimeout(0.2)
                try:
                    told += sock.recv(200)
                except socket.timeout:
                    pass
                if told:
                    break
            self.assertEqual(told, b"-ERR max number of clients reached\r\n")
        finally:
            self.client.call("CONFIG", "SET", "maxclients", "10000")


if __name__ == "__main__":
    run()
