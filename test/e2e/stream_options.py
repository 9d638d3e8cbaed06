#!/usr/bin/python3
"""Streams get the same from the log, whatever the options of the node that reads it.

    test/e2e/stream_options.py --server build/release/gofish
"""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                          # noqa: E402
from support import resp                                   # noqa: E402
from support.fixture import eventually, run, start_server  # noqa: E402

IDMP = ("--stream-idmp-duration", 5000, "--stream-idmp-maxsize", 2)
OLD_FORMAT = ("--log-piece-size", 0)
NEW, OLD = [5000, 2, 3], [100, 100, 1]   # see state()


def write(server):
    """A group reads the last of three entries, after the others were trimmed."""
    with server.client() as client:
        client.call("DEL", "x")
        client.call("XGROUP", "CREATE", "x", "g", 0, "MKSTREAM", "ENTRIESREAD", 0)
        for number in range(3):
            client.call("XADD", "x", "IDMP", "producer", number, "MAXLEN", 1, "*", "a", 1)
        client.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">")
    return state(server)


def state(server):
    with server.client() as client:
        replies = client.call("XINFO", "STREAM", "x"), client.call("XINFO", "GROUPS", "x")
    if any(reply.is_error() for reply in replies):
        return replies
    words = resp.plain(replies[0]) + resp.plain(replies[1])[0]
    fields = dict(zip(words[::2], words[1::2]))
    return [fields.get(name) for name in (b"idmp-duration", b"idmp-maxsize", b"entries-read")]


class Options(unittest.TestCase):
    def test_a_restart(self):
        with start_server(*IDMP) as server:
            self.assertEqual(write(server), NEW)
            server.end()
            server.restart(*IDMP, *OLD_FORMAT)
            self.assertEqual(state(server), NEW)
            self.assertEqual(write(server), OLD)
            server.end()
            server.restart(*IDMP)
            self.assertEqual(state(server), OLD)

    def test_a_failover(self):
        with Cluster("--partitions", 4, *IDMP) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            self.assertTrue(eventually(lambda: write(leader) == NEW, 30))
            leader.kill()
            leader = cluster.wait_leader()
            self.assertTrue(eventually(lambda: state(leader) == NEW, 30))


if __name__ == "__main__":
    run()
