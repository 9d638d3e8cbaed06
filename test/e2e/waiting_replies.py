#!/usr/bin/python3
"""A reply points at a long string until it is sent, whatever happens to the key meanwhile."""

import os
import socket
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                # noqa: E402
from support.fixture import ServerCase, eventually, run # noqa: E402

MEGABYTE = 1 << 20
SIZES = 16384, 20000, 102400, 300000
VALUES = {f"key:{i}": os.urandom(SIZES[i % len(SIZES)]) for i in range(16)} # on every core
BALLAST = b"b" * (8 * MEGABYTE) # more than a socket takes, so the replies behind it wait
OVERWRITES = {
    "same size": lambda key, old: (("SET", key, old[::-1]), old[::-1]),
    "with expiry": lambda key, old: (("SET", key, old[::-1], "EX", 1000), old[::-1]),
    "short": lambda key, old: (("SET", key, "short"), b"short"),
    "in slices": lambda key, old: (("SET", key, b"s" * 1100000), b"s" * 1100000),
    "mset": lambda key, old: (("MSET", key, old[::-1], "other", 1), old[::-1]),
}
EDITS = {
    "append": lambda key, old: (("APPEND", key, old), old + old),
    "setrange": lambda key, old: (("SETRANGE", key, 5, "edit"), old[:5] + b"edit" + old[9:]),
    "setbit": lambda key, old: (("SETBIT", key, 7, ~old[0] & 1), bytes([old[0] ^ 1]) + old[1:]),
    "bitfield": lambda key, old: (("BITFIELD", key, "SET", "u8", 0, old[0] ^ 255),
                                  bytes([old[0] ^ 255]) + old[1:]),
}


class WaitingReplies(ServerCase):
    options = ("--durability", "none")

    def figure(self, name):
        return int(self.info()[name])

    def store(self):
        self.client.pipeline([("SET", key, value) for key, value in VALUES.items()])

    def slow_reader(self, requests):
        """Returns a client whose requests have run, and which has read nothing."""
        reader = self.connect()
        reader.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        self.client.call("SET", "ballast", BALLAST)
        self.client.call("DEL", "done")
        last = ("EVAL", "redis.call('SET', KEYS[1], 1)", 1 + len(VALUES), "done", *VALUES)
        reader.send_raw(b"".join(map(resp.encode, [("GET", "ballast"), *requests, last])))
        self.assertTrue(eventually(lambda: self.client.call("EXISTS", "done").value == 1, 30))
        return reader

    def check_replies(self, reader, expected):
        for i, value in enumerate([BALLAST, *expected, None]):
            self.assertTrue(resp.plain(reader.read()) == value, f"reply {i} differs")

    def check_old_values_come(self, *changes):
        """Every way to read the values, then the changes, then other values in freed memory."""
        gets = [("GET", key) for key in VALUES]
        values = list(VALUES.values())
        self.store()
        reader = self.slow_reader([
            *gets, *[("MGET", key, key) for key in VALUES], ("MGET", *VALUES),
            *[("GETEX", key, "EX", 1000) for key in VALUES], ("MULTI",), *gets, ("EXEC",),
            ("EVAL", "return redis.call('MGET', unpack(KEYS))", len(VALUES), *VALUES)])
        self.assertFalse(any(reply.is_error() for reply in self.client.pipeline(changes)))
        self.client.pipeline([("SET", f"new:{key}", bytes(len(VALUES[key]))) for key in VALUES])
        self.check_replies(reader, [
            *values, *[[value, value] for value in values], values,
            *values, b"OK", *[b"QUEUED"] * len(gets), values, values])

    def check_changes(self, changes):
        for name, change in changes.items():
            with self.subTest(name):
                self.check_old_values_come(*[change(*item)[0] for item in VALUES.items()])
                for key, old in VALUES.items():
                    self.assertTrue(self.client.call("GET", key).value == change(key, old)[1], key)

    def test_overwritten(self):
        self.check_changes(OVERWRITES)

    def test_changed_in_place(self):
        self.check_changes(EDITS)

    def test_deleted(self):
        self.check_old_values_come(("DEL", *VALUES))

    def test_expired(self):
        self.check_old_values_come(*[("PEXPIREAT", key, 1) for key in VALUES])

    def test_flushed(self):
        self.check_old_values_come(("FLUSHALL", "SYNC"), ("MEMORY", "PURGE"))

    def test_renamed_and_changed(self):
        self.check_old_values_come(*[("RENAME", key, f"to:{key}") for key in VALUES],
                                   *[("SETRANGE", f"to:{key}", 0, "edit") for key in VALUES])

    def test_changed_by_the_readers_own_pipeline(self):
        self.store()
        requests, expected = [], []
        for key, old in VALUES.items():
            requests += [("GET", key), ("SETRANGE", key, 0, "edit"), ("GETDEL", key)]
            expected += [old, len(old), b"edit" + old[4:]]
        self.check_replies(self.slow_reader(requests), expected)

    def test_replies_count_as_buffers_until_their_client_leaves(self):
        before = self.figure("mem_clients_normal")
        self.store()
        reader = self.slow_reader([("GET", key) for key in VALUES] * 20)
        self.client.call("FLUSHALL", "SYNC")
        self.assertGreater(self.figure("mem_clients_normal"), 20 * sum(map(len, VALUES.values())))
        reader.close()
        self.assertTrue(eventually(lambda: self.figure("mem_clients_normal") < before + 5 * MEGABYTE))

    def test_replies_hold_no_copies(self):
        self.client.call("SET", "value", bytes(MEGABYTE // 2))
        before = self.server.rss_bytes()
        self.slow_reader([("GET", "value")] * 400)
        self.assertLess(self.server.rss_bytes() - before, 100 * MEGABYTE)


class WaitingRepliesOnEpoll(WaitingReplies):
    options = (*WaitingReplies.options, "--io-driver", "epoll")


if __name__ == "__main__":
    run()
