#!/usr/bin/python3
"""The server's log: its file, its times, and the lines that an operator looks for."""

import os
import re
import signal
import sys
import time
import unittest
from datetime import datetime
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                                    # noqa: E402
from support.fixture import eventually, run, start_server                   # noqa: E402


class Log(unittest.TestCase):
    def start(self, *options):
        self.server = self.enterContext(start_server(*options))
        self.client = self.connect()

    def connect(self):
        return self.enterContext(self.server.client())

    def expect(self, pattern):
        self.assertTrue(eventually(lambda: re.search(pattern, self.server.stderr()), 20),
                        f"{pattern} is not in\n{self.server.stderr()}")

    def test_a_moved_file_is_created_again_without_a_line_to_write(self):
        self.start("--logfile", "server.log")
        path = Path(self.server.directory, "server.log")
        self.assertTrue(eventually(lambda: "ready on port" in path.read_text()))
        for with_signal in (False, True):
            path.rename(path.with_suffix(".1"))
            if with_signal:
                self.server.process.send_signal(signal.SIGHUP)
            self.assertTrue(eventually(path.exists))
            self.client.call("FLUSHALL")
            self.assertEqual(path.read_text().count("FLUSHALL"), 1)

    def test_times_are_local_with_the_offset(self):
        before = time.time()
        with mock.patch.dict(os.environ, TZ="NST3:30"):
            self.start()
        self.expect("-03:30 notice .* ready on port")
        logged = datetime.fromisoformat(" ".join(self.server.stderr().split()[1:3]))
        self.assertTrue(before - 1 <= logged.timestamp() <= time.time() + 1, logged)

    def test_commands_of_operators(self):
        self.start()
        who = f"client id={self.client.call('CLIENT', 'ID').value}"
        for command in ("FLUSHALL", "FLUSHALL wrong", "SELECT 3", "MULTI", "FLUSHDB", "EXEC",
                        "CONFIG SET timeout 900 requirepass sesame primaryauth sesame",
                        "BGREWRITEAOF"):
            self.client.call(*command.split())
        self.expect(rf"{who} addr=127.0.0.1:\d+ ran CONFIG SET timeout '900'")
        self.expect("(?s)rewrite begins on request.*rewrite is done")
        self.assertEqual(re.findall("client .* ran FLUSH.*", self.server.stderr()),
                         [f"{who} db=0 ran FLUSHALL", f"{who} db=3 ran FLUSHDB"])
        self.assertNotIn("sesame", self.server.stderr())

    def test_failed_authentication_is_bounded(self):
        self.start("--requirepass", "sesame")
        for _ in range(100):
            self.client.call("AUTH", "mistyped")
        self.server.end()
        log = self.server.stderr()
        self.server.restart()
        lines = log.count("failed to authenticate")
        left_out = sum(map(int, re.findall(r"(\d+) more lines about failed auth", log)))
        self.assertEqual(lines + left_out, 100)
        self.assertIn(lines, range(1, 50))
        self.assertNotIn("mistyped", log)

    def test_closed_clients_and_the_reason(self):
        self.start("--client-output-buffer-limit", "normal 1mb 0 0", "--durability", "none",
                   "--client-query-buffer-limit", "1mb")
        self.client.call("SET", "k", "x" * 100000)
        for data, reason in ((b"*x\r\n", "protocol error"),
                             (b"POST / HTTP/1.1\r\n", "HTTP"),
                             (b"GET k\r\n" * 500, "client-output-buffer-limit"),
                             (b"*1\r\n$3000000\r\n" + b"x" * 2000000, "client-query-buffer-limit")):
            try:
                self.connect().send_raw(data)
            except resp.Closed:
                pass
            self.expect(f"closed: .*{reason}")
        victim = self.connect().call("CLIENT", "ID").value
        self.client.call("CLIENT", "KILL", "ID", str(victim))
        self.expect(f"id={victim} .* closed: CLIENT KILL")
        self.client.call("CONFIG", "SET", "client-request-timeout", "1")
        self.connect().send_raw(b"*2\r\n")
        self.expect("closed: stalled for client-request-timeout")
        self.client.call("CONFIG", "SET", "maxclients", "1")
        self.connect()
        self.expect("refused: maxclients")
        self.client.call("CONFIG", "SET", "timeout", "1")
        self.expect("closed: idle")

    def test_memory_limit(self):
        self.start("--durability", "none")
        self.client.call("SET", "k", "v")
        self.client.call("CONFIG", "SET", "maxmemory", "1")
        self.assertTrue(self.client.call("SET", "k", "v").is_error())
        self.expect("writes are refused, maxmemory-policy is noeviction")
        self.client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.expect("keys are evicted")

    def test_eviction_that_falls_behind(self):
        """One write can evict only for a moment, so the next one in its pipeline has to wait."""
        self.start("--durability", "none", "--maxmemory-policy", "allkeys-lru")
        for batch in range(100):
            self.client.call("MSET", *(f"{batch}:{i}" for i in range(1000)))
        self.client.send_raw(b"CONFIG SET maxmemory 1\r\n" +
                             b"".join(b"SET %d v\r\n" % i for i in range(50)))
        self.expect("eviction falls behind")

    def test_levels(self):
        self.start("--loglevel", "nothing")
        self.client.call("AUTH", "nobody", "x")
        self.assertEqual(self.server.stderr(), "")
        self.client.call("CONFIG", "SET", "loglevel", "verbose")
        self.connect().close()
        self.expect(r"(?s)(id=\d+ \S+) connected.*\1 disconnected")
        self.assertNotIn("status:", self.server.stderr())
        self.client.call("CONFIG", "SET", "loglevel", "debug")
        self.expect(r"debug status: \d+ clients")


if __name__ == "__main__":
    run()
