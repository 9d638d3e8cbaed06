#!/usr/bin/python3
"""A caching client has the invalidation of its own write when it has the reply, in every layout."""

import os
import socket
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                     # noqa: E402
from spread_nodes import Spread                       # noqa: E402
from support.fixture import run, start_server         # noqa: E402
from support.server import PATIENCE                   # noqa: E402

ELECTION_MS = 3000
SET_BOTH = "redis.call('SET',KEYS[1],1) return redis.call('SET',KEYS[2],1)"
SET_UNDECLARED = SET_BOTH.replace("KEYS", "ARGV")

# Requests, the reply that tells of the write, and the keys that it has changed.
WRITES = [("SET <a> 1", "+OK", "a"),
          ("MSET <a> 1 <b> 1", "+OK", "ab"),
          ("SET <a> 1\nSTRLEN <b>\nSTRLEN <c>", "+OK", "a"),
          ("MULTI\nINCR <a>\nINCR <b>\nEXEC", ":1\r\n:1", "ab"),
          (f'EVAL "{SET_BOTH}" 2 <a> <b>', "+OK", "ab"),
          (f'EVAL "{SET_UNDECLARED}" 1 <c> <a> <b>', "+OK", "ab")]


def exchange(sock, requests, mark):
    """All that has arrived by the time of `mark`. A small send arrives whole on loopback."""
    sock.sendall(requests.encode() + b"\n")
    got = ""
    while mark not in got:
        more = sock.recv(65536)
        assert more and b"\n-" not in b"\n" + more, (requests, got, more)
        got += more.decode()
    return got


class OwnWrites(unittest.TestCase):
    def check_write(self, sock, mode, write, name):
        requests, reply, changed = write
        caching = "CLIENT CACHING YES\n" if mode == "OPTIN" else ""
        exchange(sock, f"{caching}MGET <a{name}> <b{name}>\nECHO read", "read")
        got = exchange(sock, requests.replace(">", name + ">"), reply)
        for key in changed:
            self.assertRegex(got, f"<{key}{name}>|invalidate\r\n_", (mode, requests))

    def check(self, node):
        for mode in "", "OPTIN", "BCAST":
            with socket.create_connection(("127.0.0.1", node.port), 30 * PATIENCE) as sock:
                exchange(sock, f"HELLO 3\nCLIENT TRACKING ON {mode}", "+OK")
                for turn, write in enumerate([*WRITES * 5, ("FLUSHALL", "+OK", "a")]):
                    self.check_write(sock, mode, write, f"{mode}{turn}")
                # The reply does not wait for a later command that blocks.
                self.check_write(sock, mode, ("SET <a> 1\nBLPOP <b> 0", "+OK", ""), mode)

    def test_one_node(self):
        self.check(self.enterContext(start_server("--durability", "sync")))

    def test_one_leader(self):
        cluster = self.enterContext(Cluster(cores=2, election_ms=ELECTION_MS))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        self.check(leader)
        self.check(cluster.others(leader)[0])

    def check_spread(self, copies_count):
        cluster = self.enterContext(Spread(copies_count=copies_count, partitions=8, cores=(2, 1, 2), election_ms=ELECTION_MS))
        cluster.wait_settled()
        self.check(cluster[0])
        self.check_third_node(cluster)

    def check_third_node(self, cluster):
        """A script declares a key of the second node, and uses one of the third."""
        declared, key = (cluster.key_on(node) for node in cluster[1:])
        script = f'EVAL "return redis.call(unpack(ARGV))" 1 {declared}'
        for _ in range(8):      # connections, so that each core gets some
            sock = self.enterContext(socket.create_connection(("127.0.0.1", cluster[0].port), 30 * PATIENCE))
            exchange(sock, "HELLO 3\nCLIENT TRACKING ON", "+OK")
            for reader in "", script:
                exchange(sock, f"{reader} GET {key}\nECHO read", "read")
                self.assertIn("invalidate", exchange(sock, f"{script} SET {key} 1", "+OK"), reader)

    def test_spread_cache(self):
        self.check_spread(1)

    def test_spread_with_copies(self):
        self.check_spread(3)


if __name__ == "__main__":
    run()
