#!/usr/bin/python3
"""A start that takes a while: what clients are told meanwhile, and INFO and the log say of it."""

import contextlib
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import durable, resp                                   # noqa: E402
from support.fixture import binary, eventually, run, start_server   # noqa: E402
from support.server import SANITIZED                                # noqa: E402

KEYS = 200000 if SANITIZED else 1000000   # about a second
AT_ONCE = 1000   # keys of an MSET; in the log each is a command of its own
STARTS = 5       # at most: a test that stalls can miss a whole one

FIELDS = ("loading_start_time", "loading_total_bytes", "loading_rdb_used_mem",
          "loading_loaded_bytes", "loading_loaded_perc", "loading_eta_seconds")


def accepts(server):
    try:
        with server.client(timeout=60) as client:
            client.call("PING")
    except (OSError, resp.Closed):
        return False
    return True


class Loading(durable.KeptCase, unittest.TestCase):
    level = "async"

    def setUp(self):
        super().setUp()
        with self.server.client(timeout=60) as client:
            for first in range(0, KEYS, 100 * AT_ONCE):
                replies = client.pipeline([
                    ("MSET", *(word for i in range(start, start + AT_ONCE) for word in (f"k{i}", i)))
                    for start in range(first, first + 100 * AT_ONCE, AT_ONCE)])
                self.assertEqual(set(replies), {resp.OK})

    def load(self):
        self.server.end()
        self.server.restart(*durable.options(binary(), self.level), ready=False)

    def info(self):
        """INFO persistence, and what PING was answered just before."""
        with self.server.client(timeout=60) as client:
            ping, info = client.pipeline([("PING",), ("INFO", "persistence")])
        return ping, dict(line.split(":", 1) for line in info.value.decode().splitlines()[1:])

    def follow(self):
        """All of INFO, from a new start until it is loaded."""
        seen = []
        self.load()
        self.assertTrue(eventually(lambda: accepts(self.server), 20))
        while not seen or seen[-1]["loading"] == "1":
            ping, info = self.info()
            if info["loading"] == "1":   # it was when PING came, too
                self.assertTrue(ping.value.startswith(b"LOADING "), ping)
            seen.append(info)
        return seen

    def test_progress(self):
        for _ in range(STARTS):
            seen = self.follow()
            seen.pop()   # its numbers are a little older than what it says of loading
            if len(seen) > 1 and seen[-1]["loading_loaded_bytes"] != "0":
                break
        _, last = self.info()
        self.assertFalse([name for name in last if name.startswith("loading_")])
        self.assertGreater(int(last["replayed_commands"]), KEYS - 1)
        self.assertGreater(len(seen), 1)
        for info in seen:
            self.assertEqual([name for name in info if name.startswith("loading_")], list(FIELDS))
            self.assertLessEqual(int(info["loading_loaded_bytes"]), int(info["loading_total_bytes"]))
            self.assertLessEqual(float(info["loading_loaded_perc"]), 100)
        loaded = [int(info["loading_loaded_bytes"]) for info in seen]
        self.assertEqual(loaded, sorted(loaded))
        self.assertGreater(loaded[-1], 0)
        with self.server.client() as client:
            self.assertEqual(client.call("DBSIZE"), resp.number(KEYS))

    def test_log(self):
        """It is ready when it has loaded, and says that once."""
        self.follow()
        self.assertTrue(eventually(lambda: self.server.stderr().count(" ready on port ") == 2))
        lines = self.server.stderr().splitlines()[-2:]
        self.assertRegex(lines[0], rf"loading: {KEYS} keys from \d+\.\d MiB in \d+\.\d s$")
        self.assertIn(" ready on port ", lines[1])

    def answers_to_get(self):
        """Their kinds and errors, from a new start until it is loaded."""
        self.load()
        self.assertTrue(eventually(lambda: accepts(self.server), 20))
        answers = set()
        loading = True
        with self.server.client(timeout=60) as client:
            while loading:
                replies = client.pipeline([("GET", f"k{i}") for i in range(20)] + [("PING",)])
                loading = replies.pop() != resp.PONG
                for i, reply in enumerate(replies):
                    answers.add(reply if reply.is_error() else reply.kind)
                    if not reply.is_error():
                        self.assertEqual(reply, resp.bulk(i))
        return answers

    def test_one_key(self):
        """While it loads, a key is there, or its core still reads; nobody is told that it is gone."""
        for _ in range(STARTS):
            answers = self.answers_to_get()
            if len(answers) > 1:
                break
        self.assertEqual(len(answers), 2, answers)


class Writes(unittest.TestCase):
    def test_a_core_that_still_reads_loses_no_write_to_the_key_of_another(self):
        """With a subscriber of their events, a pipeline's writes would run on its connection's core."""
        options = "--durability", "async", "--notify-keyspace-events", "E$", "--gather-load", "no"
        with start_server(*options, cores=2) as server, contextlib.ExitStack() as stack:
            with server.client(timeout=60) as client:   # the second core has {b}, and the first {a}
                for first in range(0, KEYS, AT_ONCE):
                    client.call("MSET", *(word for i in range(first, first + AT_ONCE) for word in (f"{{b}}{i}", i)))
            server.end()
            server.restart(*options, ready=False)
            self.assertTrue(eventually(lambda: accepts(server), 20))
            subscriber, *clients = (stack.enter_context(server.client(timeout=60)) for _ in range(13))
            subscriber.call("SUBSCRIBE", "anything")
            count, is_loading = 0, True
            while is_loading:
                for client in clients:
                    *replies, ping = client.pipeline([("INCR", "{a}")] * 2 + [("PING",)])
                    count += sum(not reply.is_error() for reply in replies)
                    is_loading &= ping != resp.PONG
            server.end()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(int(client.call("GET", "{a}").value or 0), count)


if __name__ == "__main__":
    run()
