#!/usr/bin/python3
"""Pastes the blocks of docs/layouts.md and docs/cluster.md into a shell, whole."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from pasting import blocks, pasted   # noqa: E402
from support import resp             # noqa: E402
from support.fixture import run      # noqa: E402


def ask(port, *words):
    with resp.Client(port, timeout=60) as client:
        return resp.plain(client.call(*words))


class Pages(unittest.TestCase):
    def test_one_node_becomes_four(self):
        with pasted(*blocks("layouts.md")) as shell:
            for port in range(7001, 7005):
                self.assertEqual(ask(shell.ports[port], "GET", "greeting"), b"hello")
            self.assertIn(b"cluster_nodes:4\r", ask(shell.ports[7004], "INFO"))

    def test_three_nodes_spread_grow_and_shrink(self):
        with pasted(*blocks("cluster.md")) as shell:
            self.assertIn(b"partitions_served:0\r", ask(shell.ports[7004], "INFO"))
            self.assertEqual(ask(shell.ports[7004], "INCR", "counter"), 1)

    def test_a_failing_command_is_noticed(self):
        with self.assertRaisesRegex(AssertionError, "(?s)the paste failed.*unknown command"), pasted(
                "gofish &\nuntil gofish ready; do sleep 0.1; done\nredis-cli NONSENSE\n"):
            pass


if __name__ == "__main__":
    run()
