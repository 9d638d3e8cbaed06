#!/usr/bin/python3
"""What cluster clients and operators see of a spread cluster, and what it does with bad input."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread                         # noqa: E402
from support.fixture import eventually, run             # noqa: E402
from support.resp import Client, Closed, plain          # noqa: E402

SLOTS = 16384


def fields(reply):
    return dict(line.split(":", 1) for line in plain(reply).decode().split())


def answers(node):
    try:
        return not node.call("PING").is_error()
    except (OSError, Closed):
        return False


class Case(unittest.TestCase):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 30))

    def check_error(self, reply, text):
        self.assertTrue(reply.is_error(), reply)
        self.assertIn(text, reply.value.decode())


class SlotMap(Case):
    def masters(self, cluster):
        """The id of each port. All nodes and all commands agree, and so does MOVED."""
        slots = plain(cluster[0].call("CLUSTER", "SLOTS"))
        self.assertEqual([slot for first, last, _ in slots for slot in range(first, last + 1)],
                         list(range(SLOTS)))
        ids = {master[1]: master[2] for _, _, master in slots}
        self.assertEqual(set(ids), {node.port + 1 + core for node in cluster.live()
                                    for core in range(node.cores)})
        self.assertEqual(len(set(ids.values())), len(ids))
        for port, own in ids.items():
            with Client(port) as client:
                self.assertEqual(plain(client.call("CLUSTER", "SLOTS")), slots)
                self.assertEqual(plain(client.call("CLUSTER", "MYID")), own)
                self.check_lists(client, slots, own)
                self.check_moved(client, port, slots)
        return ids

    def check_lists(self, client, slots, own):
        wanted = sorted((first, last, master[1], master[2]) for first, last, master in slots)
        lines = [line.split() for line in plain(client.call("CLUSTER", "NODES")).splitlines()]
        self.assertEqual([line[0] for line in lines if line[2] == b"myself,master"], [own])
        self.assertEqual(wanted, sorted(
            (*map(int, text.split(b"-")), int(line[1].split(b":")[1].split(b"@")[0]), line[0])
            for line in lines for text in line[8:]))
        self.assertEqual(wanted, sorted(
            (*pair, nodes[0][3], nodes[0][1])
            for _, ranges, _, nodes in plain(client.call("CLUSTER", "SHARDS"))
            for pair in zip(ranges[::2], ranges[1::2])))
        figures = fields(client.call("CLUSTER", "INFO"))
        self.assertEqual((figures["cluster_state"], figures["cluster_size"]), ("ok", str(len(lines))))

    def check_moved(self, client, port, slots):
        for key in map(str, range(20)):
            slot = plain(client.call("CLUSTER", "KEYSLOT", key))
            host, owner = next(master[:2] for first, last, master in slots if first <= slot <= last)
            reply = client.call("GET", key)
            if reply.is_error():
                self.assertEqual(reply.value, b"MOVED %d %s:%d" % (slot, host, owner))
            else:
                self.assertLessEqual(abs(owner - port), 1)   # a port of the same node

    def test_it_follows_the_nodes(self):
        def epoch():
            return int(fields(cluster[0].call("CLUSTER", "INFO"))["cluster_current_epoch"])

        cluster = self.enterContext(Spread("--cluster-enabled", "yes", cores=(1, 2, 1), start=False))
        cluster[0].start()
        self.wait(lambda: answers(cluster[0]))
        self.check_error(cluster[0].call("CLUSTER", "SLOTS"), "CLUSTERDOWN")
        self.assertEqual(fields(cluster[0].call("CLUSTER", "INFO"))["cluster_state"], "fail")
        self.assertIn(b"myself,master", plain(cluster[0].call("CLUSTER", "NODES")))
        cluster.start()
        cluster.wait_settled()
        founders, first_epoch = self.masters(cluster), epoch()

        added = cluster.add(cores=2)
        cluster.wait_settled()
        ids = self.masters(cluster)
        self.assertLess(founders.items(), ids.items())
        self.assertGreater(epoch(), first_epoch)

        added.end()
        cluster.wait_settled()
        self.assertEqual(self.masters(cluster), founders)
        added.wipe()
        added.start()
        cluster.wait_settled()
        self.assertEqual(self.masters(cluster), ids)

        for words in (("MEET", "127.0.0.1", added.port), ("ADDSLOTS", 1), ("FAILOVER",),
                      ("FORGET", added.name), ("RECOVER", "ACCEPT-DATA-LOSS")):
            self.check_error(cluster[0].call("CLUSTER", *words), "--join")


if __name__ == "__main__":
    run()
