#!/usr/bin/python3
"""Pastes docs/cache.md into a shell, whole, and checks what the page says of the result."""

import os
import re
import sys
import unittest
import urllib.request

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from pasting import blocks, pasted   # noqa: E402
from spread_nodes import info        # noqa: E402
from support import resp             # noqa: E402
from support.fixture import run      # noqa: E402


class Page(unittest.TestCase):
    def test_it_leads_from_one_line_to_three_nodes_with_disks(self):
        with pasted(*blocks("cache.md"), timeout=300) as shell:
            hits, misses, evicted = ([int(it) for it in re.findall(rf"\b{name}:(\d+)", shell.output())]
                                     for name in ("keyspace_hits", "keyspace_misses", "evicted_keys"))
            self.assertAlmostEqual(hits[0] / (hits[0] + misses[0]), 0.5, delta=0.1)
            self.assertAlmostEqual(hits[1] / (hits[1] + misses[1]), 0.95, delta=0.02)
            self.assertEqual([count > 0 for count in evicted], [True, False])
            for port in range(7001, 7005):
                with resp.Client(shell.ports[port], timeout=60) as client:
                    self.assertEqual(resp.plain(client.call("MGET", "page:1", "page:2:old", "user:1")), [None, None, b"d"])
                    self.assertEqual(info(client, "stats")["evicted_keys"], "0")
                    self.assertNotEqual(info(client, "memory")["cold_file_bytes"], "0")
            with urllib.request.urlopen(f"http://127.0.0.1:{shell.ports[8080]}/", timeout=60) as console:
                self.assertEqual(console.status, 200)


if __name__ == "__main__":
    run()
