#!/usr/bin/python3
"""Writes over several partitions survive a failover whole, and nothing uncommitted is told."""

import os
import sys
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                  # noqa: E402
from support import resp                           # noqa: E402
from support.fixture import eventually, run        # noqa: E402
from support.resp import OK, number, plain         # noqa: E402

SET_ALL = "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end"
ANNOUNCE = "redis.call('MSET', KEYS[1], 1, KEYS[2], 1) return redis.call('PUBLISH', 'news', 'x')"
WAYS = (
    lambda keys, n: [("MSET", *(word for key in keys for word in (key, n)))],
    lambda keys, n: [("MULTI",), *(("SET", key, n) for key in keys), ("EXEC",)],
    lambda keys, n: [("EVAL", SET_ALL, len(keys), *keys, n)],
)


class Writer(threading.Thread):
    """Sets all its keys to 1, 2, 3 and so on, until the node fails."""

    def __init__(self, node, name, way):
        super().__init__(daemon=True)
        self.client = node.client(60)
        self.keys = [f"{name}:{i}" for i in range(8)]
        self.way = way
        self.acknowledged = 0
        self.start()

    def run(self):
        with self.client:
            try:
                while not self.client.pipeline(
                        self.way(self.keys, self.acknowledged + 1))[-1].is_error():
                    self.acknowledged += 1
            except (OSError, resp.Closed):
                pass


def digest(node):
    try:
        return node.call("DEBUG", "DIGEST")
    except (OSError, resp.Closed):
        return None


class Failover(unittest.TestCase):
    def fail_under_load(self, cluster, name, is_sync):
        leader = cluster.wait_leader()
        writers = [Writer(leader, f"{name}{i}", WAYS[i % len(WAYS)]) for i in range(12)]
        self.assertTrue(eventually(lambda: min(w.acknowledged for w in writers) >= 5, 30))
        leader.call("BGREWRITEAOF")
        self.assertTrue(eventually(
            lambda: b"aof_rewrite_in_progress:0" in plain(leader.call("INFO", "persistence")), 30))
        leader.kill()
        heir = cluster.wait_leader()
        for writer in writers:
            writer.join()
            values = {int(value or 0) for value in plain(heir.call("MGET", *writer.keys))}
            self.assertEqual(len(values), 1, writer.keys)
            if is_sync:
                self.assertIn(values.pop() - writer.acknowledged, (0, 1), writer.keys)
        leader.start()
        wanted = heir.call("DEBUG", "DIGEST")
        self.assertFalse(wanted.is_error())
        self.assertTrue(eventually(lambda: all(digest(node) == wanted for node in cluster), 30))

    def test_with_sync(self):
        with Cluster("--enable-debug-command", "yes", cores=(2, 3, 1)) as cluster:
            self.fail_under_load(cluster, "a", True)

    def test_with_async(self):
        with Cluster("--enable-debug-command", "yes", "--durability", "async",
                     cores=(2, 3, 1)) as cluster:
            self.fail_under_load(cluster, "a", False)


class WithoutMajority(unittest.TestCase):
    READS = ("GET text", "SETNX text 1", "LPUSH text 1", "DBSIZE", "SCAN 0", "KEYS *", "RANDOMKEY",
             "MGET a b c d", "SUNION a b c d", "BLPOP a b 0.001", "XREAD BLOCK 1 STREAMS a $",
             "EVAL_RO \"return redis.call('GET', KEYS[1])\" 1 text", "FUNCTION LIST",
             "FUNCTION DUMP", "FUNCTION DELETE none", "FCALL none 0", "DEL e f g h",
             "RPOPLPUSH i j", "EVAL_RO \"return redis.call('MGET', unpack(KEYS))\" 4 k l m n")
    WRITES = ("SET o 1", "MSET p 1 q 1 r 1", "COPY text s", f'EVAL "{ANNOUNCE}" 2 t u',
              "SET v 1\r\nPUBLISH news x")

    def connect(self, node):
        client = node.client(60)
        self.addCleanup(client.close)
        return client

    def test_a_leader_tells_nothing(self):
        with Cluster("--notify-keyspace-events", "EA", cores=2) as cluster:
            leader = cluster.wait_leader()
            listener, watcher = self.connect(leader), self.connect(leader)
            listener.call("PSUBSCRIBE", "*")
            watcher.pipeline([("WATCH", "text"), ("MULTI",)])
            self.assertEqual(leader.call("EVAL", ANNOUNCE, 2, "text", "other"), number(1))
            self.assertEqual(leader.call("SET", "last", 1), OK)
            self.assertEqual([plain(listener.read())[3] for _ in range(4)],
                             [b"text", b"other", b"x", b"last"])
            for node in cluster.others(leader):
                node.pause()
                os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
            clients = {"EXEC": watcher}
            clients.update((line, self.connect(leader)) for line in self.READS + self.WRITES)
            for line, client in clients.items():
                client.send_raw(line.encode() + b"\r\n")
            self.assertEqual(listener.read_until_closed(), b"")
            for line, client in clients.items():
                try:
                    reply = client.read()
                except (ConnectionError, resp.Closed):
                    continue
                self.assertRegex(repr(reply), "CLUSTERDOWN|LOADING", line)   # it came too late


if __name__ == "__main__":
    run()
