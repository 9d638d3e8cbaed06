#!/usr/bin/python3
"""When CLIENT PAUSE has answered, each write is done or held: on all nodes, and through a failover."""

import contextlib
import threading
import unittest

from cluster_nodes import Cluster
from spread_nodes import Spread, info
from support import resp
from support.fixture import eventually, run, start_server
from support.resp import OK

WORKERS = 60
WAIT_S = 90
LONG_SCRIPT = "redis.call('SET', KEYS[1], 0) for i = 1, 3e7 do end return redis.call('INCR', KEYS[1])"


def insist(node, *words):
    """The first reply that is no error. An election may refuse a request, or close its connection."""
    replies = []

    def attempt():
        with contextlib.suppress(resp.Closed), node.client(WAIT_S) as client:
            replies.append(client.call(*words))
        return replies and not replies[-1].is_error()

    assert eventually(attempt, WAIT_S), replies[-1:]
    return replies[-1]


def wait_version(cluster):
    """A new cluster shares a pause only once it has version 3, which this option needs too."""
    for node in cluster:
        insist(node, "JSON.DEL", "none", "$.a", "KEEPEMPTY")


def blocked_count(cluster):
    return sum(int(info(node, "clients").get("blocked_clients", 0)) for node in cluster if node.runs())


class Pause(unittest.TestCase):
    def check_moves_end_first(self, cluster):
        wait_version(cluster)
        push, pause = ("RPUSH", "queue", *range(WORKERS - 3)), ("CLIENT", "PAUSE", 3_600_000, "WRITE")
        pushed = WORKERS - 3
        self.check_moves(cluster, [("MULTI",), push, pause, ("EXEC",)], [[pushed, b"OK"]])
        self.check_moves(cluster, [("MULTI",), pause, pause, ("EVAL", "return 1", 0), push, ("EXEC",)],
                         [[b"OK", b"OK", 1, pushed]])
        self.check_moves(cluster, [push, pause], [pushed, b"OK"])

    def check_moves(self, cluster, requests, last_replies):
        insist(cluster[0], "CLIENT", "UNPAUSE")
        workers = [self.enterContext(cluster[i % 3].client(WAIT_S)) for i in range(WORKERS)]
        for i, worker in enumerate(workers):
            worker.send("BLMOVE", "queue", f"job:{i}", "LEFT", "LEFT", 0)
        self.assertTrue(eventually(lambda: blocked_count(cluster) == WORKERS, WAIT_S))
        with cluster[1].client(WAIT_S) as client:
            replies = [resp.plain(reply) for reply in client.pipeline([*requests, ("LLEN", "queue")])]
            self.assertEqual(replies[-len(last_replies) - 1:], [*last_replies, 0])
        for worker in workers:
            worker.close()
        self.assertTrue(eventually(lambda: blocked_count(cluster) == 0, WAIT_S))

    def check_reads_are_not_awaited(self, cluster):
        """Writes are paused already."""
        done, begun = threading.Event(), set()

        def read(i):
            while not done.is_set():
                with contextlib.suppress(resp.Closed), cluster[i % 3].client(WAIT_S) as client:
                    client.pipeline([("MULTI",), ("GET", i), ("GET", i + 1), ("EXEC",)] * 100)
                    begun.add(i)

        readers = [threading.Thread(target=read, args=(i,)) for i in range(12)]
        for reader in readers:
            reader.start()
        try:
            self.assertTrue(eventually(lambda: len(begun) == len(readers), WAIT_S))
            insist(cluster[1], "CLIENT", "PAUSE", 3_600_000, "WRITE")
        finally:
            done.set()
            for reader in readers:
                reader.join()

    def check_writes_are_held(self, cluster):
        nodes = [node for node in cluster if node.runs()]
        writers = [self.enterContext(node.client(WAIT_S)) for node in nodes]
        for node, writer in zip(nodes, writers):
            insist(node, "GET", "count")
            writer.send("INCR", "count")
        self.assertTrue(eventually(lambda: blocked_count(cluster) == len(writers), WAIT_S))
        self.assertIsNone(insist(nodes[0], "GET", "count").value)
        insist(nodes[0], "CLIENT", "PAUSE", 3_600_000, "ALL")
        insist(nodes[1], "CLIENT", "UNPAUSE")
        self.assertEqual(sorted(writer.read().value for writer in writers), list(range(1, len(writers) + 1)))

    def test_exec_answers_when_a_script_has_ended(self):
        pause = [("MULTI",), ("CLIENT", "PAUSE", 3_600_000, "WRITE"), ("EXEC",)]
        with start_server(cores=2) as server, server.client(WAIT_S) as writer, server.client(WAIT_S) as client:
            def has_run(name):
                return b"cmdstat_" + name in insist(server, "INFO", "commandstats").value

            writer.send("EVAL", LONG_SCRIPT, 1, "key")
            self.assertTrue(eventually(lambda: has_run(b"set"), WAIT_S))
            with server.client(WAIT_S) as leaver:
                leaver.send_raw(b"".join(map(resp.encode, pause)))
                self.assertTrue(eventually(lambda: has_run(b"exec"), WAIT_S))
                client.call("CLIENT", "KILL", "ADDR", f"127.0.0.1:{leaver.sock.getsockname()[1]}")
            self.assertEqual(list(client.pipeline(pause)[-1].value), [OK])
            self.assertTrue(has_run(b"incr"))

    def test_one_leader(self):
        with Cluster(cores=2, election_ms=3000) as cluster:
            cluster.wait_ready()
            self.check_moves_end_first(cluster)
            self.check_reads_are_not_awaited(cluster)
            leader = cluster.wait_leader()
            leader.kill()
            cluster.wait_leader(other_than=leader, timeout=WAIT_S)
            self.check_writes_are_held(cluster)

    def test_spread_with_a_node_that_misses_it(self):
        with Spread(cores=(2, 1, 1), partitions=8, copies_count=3, election_ms=2000) as cluster:
            cluster.wait_settled()
            self.check_moves_end_first(cluster)
            self.check_reads_are_not_awaited(cluster)
            insist(cluster[0], "CLIENT", "UNPAUSE")
            asked, absent = cluster.others(cluster.map_leader())
            absent.pause()
            insist(asked, "CLIENT", "PAUSE", 3_600_000, "WRITE")
            absent.resume()
            cluster.wait_settled()
            self.check_writes_are_held(cluster)

    def test_a_script_on_another_node_ends_first(self):
        with Spread("--busy-reply-threshold", 1, partitions=8, election_ms=3000) as cluster:
            cluster.wait_settled()
            wait_version(cluster)
            key = cluster.key_on(cluster[1])
            with cluster[1].client(WAIT_S) as client:
                cluster[1].call("CONFIG", "RESETSTAT")
                client.send("EVAL", LONG_SCRIPT, 1, key)
                self.assertTrue(eventually(lambda: "cmdstat_set" in info(cluster[1], "commandstats"), WAIT_S))
                insist(cluster[0], "CLIENT", "PAUSE", 3_600_000, "WRITE")
                self.assertIn("cmdstat_incr", info(cluster[1], "commandstats"))


if __name__ == "__main__":
    run()
