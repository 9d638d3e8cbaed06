#!/usr/bin/python3
"""Three nodes with copies become nine, and three again, under transfers. While partitions move,
nodes are killed and cut off. `Large` does that with much data, and needs 20 GB of memory."""

import os
import random
import sys

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [TESTS, os.path.join(TESTS, "e2e")]

from faults import cut, killed                              # noqa: E402
from machines import Node, isolate, publish_names           # noqa: E402
from spread_copies import ACCOUNTS, COPIES, Bank, Teller    # noqa: E402
from spread_nodes import FOUNDERS, are_even                 # noqa: E402
from support import resp                                    # noqa: E402
from support.fixture import binary, eventually, run         # noqa: E402
from support.server import PATIENCE                         # noqa: E402

PARTITIONS = 32


def figure(node, name):
    text = node.ask("INFO", "cluster") or b""
    return int(text.partition(f"partitions_{name}:".encode())[2].partition(b"\r")[0] or -1)


class Machines:
    """Clients connect to the members."""

    def __init__(self, count, segment_size, disk_size):
        options = ("--cluster-leaders", "spread", *COPIES, "--peers", f"node-{{0..{FOUNDERS - 1}}}",
                   "--partitions", PARTITIONS, "--pin-cores", "no", "--durability-segment-size", segment_size,
                   "--cluster-election-timeout", int(500 * PATIENCE))
        self.nodes = [Node(binary(), seat, options, 1 + seat % 2, disk_size) for seat in range(count)]
        self.members = []
        publish_names(self.nodes)

    def live(self):
        return self.members

    def add(self, nodes):
        for node in nodes:
            node.start()
        self.members = self.members + nodes

    def is_even(self, nodes):
        shares = [figure(node, "served") for node in nodes]
        return (sum(shares) == PARTITIONS and are_even(shares, nodes)
                and all(figure(node, "moving") == 0 and node.is_ready() for node in nodes))


class Resizing(Bank):
    SEGMENT_SIZE, DISK_SIZE, LIMIT_S = "1mb", "256m", 90

    def wait(self, condition):
        self.assertTrue(eventually(condition, self.LIMIT_S), "\n".join(
            f"{node.ask('INFO', 'cluster')}\n{node.stderr()[-2000:]}" for node in self.cluster.members))

    def disturb(self):
        """One fault at a time, because two may cost a partition its majority."""
        members = self.cluster.members
        with killed(random.choice(members)):
            self.all_go_on()
        self.wait(lambda: all(node.is_ready() for node in members))
        victim = random.choice(members)
        others = [node for node in members if node is not victim]
        with cut(victim, others):
            self.wait(lambda: sum(figure(node, "served") for node in others) == PARTITIONS)
        self.all_go_on()

    def test_the_sum_stays_and_no_acknowledged_transfer_is_lost(self):
        cluster = self.cluster = Machines(9, self.SEGMENT_SIZE, self.DISK_SIZE)
        founders, others = cluster.nodes[:FOUNDERS], cluster.nodes[FOUNDERS:]
        for node in cluster.nodes:
            self.addCleanup(node.remove)
        cluster.add(founders)
        self.wait(lambda: cluster.is_even(founders))
        self.start_tellers()

        cluster.add(others)
        self.wait(lambda: all(figure(node, "held") > 0 for node in others))
        self.disturb()
        self.wait(lambda: cluster.is_even(cluster.nodes))

        for node in others:
            self.wait(lambda: node.ask("CLUSTER", "DRAIN") == b"OK")
        self.disturb()
        self.wait(lambda: all(figure(node, "held") == 0 for node in others) and cluster.is_even(founders))
        cluster.members = founders
        for node in others:
            node.kill()
        with killed(founders[0]):
            cluster.members = founders[1:]
            self.check()


class Clerk(Teller):
    """Its counter has a twin in the large hash. That has no undo record, so an abort takes it from the log."""

    def attempt(self, client):
        reply = client.pipeline([("MULTI",), ("HINCRBY", "large", "twin", 1), ("INCR", self.counter),
                                 ("EXEC",)])[-1]
        if reply.is_error():
            return reply
        if reply.value[0] != reply.value[1]:
            self.faults.append(reply)
        return reply.value[1]


class Large(Resizing):
    """10 million keys, and a hash of 400 MB."""
    SEGMENT_SIZE, DISK_SIZE, LIMIT_S = "16mb", "6g", 600
    TAGS, KEYS_PER_TAG, FIELDS = 10_000, 1000, 400_000

    def start_tellers(self):
        mset = resp.encode(("MSET", *(f"{{#####}}{i // 2}" for i in range(2 * self.KEYS_PER_TAG))))
        with self.cluster.members[0].client(60) as client:
            for first in range(0, self.TAGS, 10):
                client.send_raw(b"".join(mset.replace(b"#####", b"%05d" % (first + i)) for i in range(10)))
                self.assertEqual({client.read().value for _ in range(10)}, {b"OK"})
            for first in range(0, self.FIELDS, 1000):
                client.call("HSET", "large", *(word for field in range(first, first + 1000)
                                               for word in (field, b"%10d" % field * 100)))
        super().start_tellers((Teller, Teller, Teller, Clerk))

    def check(self):
        super().check()
        node = self.cluster.members[0]
        others = len(ACCOUNTS) + len(self.tellers) + 1
        self.assertEqual(node.ask("DBSIZE"), self.TAGS * self.KEYS_PER_TAG + others)
        self.assertEqual(node.ask("HLEN", "large"), self.FIELDS + 1)
        keys = [b"{%05d}%d" % (tag, tag % self.KEYS_PER_TAG) for tag in range(self.TAGS)]
        self.assertEqual(node.ask("MGET", *keys), keys)
        fields = range(0, self.FIELDS, 100)
        self.assertEqual(node.ask("HMGET", "large", *fields), [b"%10d" % field * 100 for field in fields])


if __name__ == "__main__":
    isolate()
    run()
