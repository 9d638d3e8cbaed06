#!/usr/bin/python3
"""Two data nodes lose each other, and both reach the witness."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from faults import cut                                      # noqa: E402
from machines import Node, isolate, publish_names           # noqa: E402
from support import resp                                    # noqa: E402
from support.fixture import binary, eventually, run         # noqa: E402
from support.server import PATIENCE                         # noqa: E402

OPTIONS = ("--peers", "node-{0..2}", "--pin-cores", "no", "--cluster-election-timeout", int(300 * PATIENCE))


class Cut(unittest.TestCase):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 60))

    def test_the_follower_refuses_its_clients_and_is_not_ready(self):
        nodes = [Node(binary(), seat, (*OPTIONS, "--cluster-witness", role), 1)
                 for seat, role in enumerate(("no", "no", "yes"))]
        publish_names(nodes)
        for node in nodes:
            self.addCleanup(node.remove)
            node.start()
        self.wait(lambda: all(map(Node.is_ready, nodes)))
        follower, leader = sorted(nodes[:2], key=lambda node: node.ask("ROLE")[0] == b"master")
        idle = self.enterContext(follower.client(60))
        self.assertEqual(idle.call("SET", "key", 1), resp.OK)

        with cut(follower, [leader]):
            fresh = self.enterContext(follower.client(60))
            self.wait(lambda: fresh.call("HEALTH").value.endswith(b"knows no leader"))
            for client in idle, fresh:
                for request in ("GET", "key"), ("SET", "key", 2):
                    self.assertRegex(client.call(*request).value, b"^CLUSTERDOWN")
            for node in leader, nodes[2]:
                self.wait(node.is_ready)
                self.assertEqual(node.ask("GET", "key"), b"1")
            self.assertFalse(eventually(follower.is_ready, 4))
        self.wait(follower.is_ready)
        self.assertEqual(idle.call("GET", "key"), resp.bulk("1"))


if __name__ == "__main__":
    isolate()
    run()
