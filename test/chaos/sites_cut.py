#!/usr/bin/python3
"""Two clusters of three machines, 100 ms of round trip apart, take writes through a long cut and a
failover on each side. GF_CUT_S is the length of the cut, by default five minutes."""

import os
import sys
import time
import unittest

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [TESTS, os.path.join(TESTS, "e2e")]

from faults import killed                                              # noqa: E402
from machines import PORT, Node, isolate, publish_names, shell         # noqa: E402
from site_load import Load                                             # noqa: E402
from site_nodes import Gateway, Site, cut, deliver, differences, link  # noqa: E402
from spread_nodes import KEEPS_MAP                                     # noqa: E402
from cluster_nodes import LEADS                                        # noqa: E402
from support.fixture import binary, eventually, run                    # noqa: E402

CUT_S = float(os.environ.get("GF_CUT_S", "300"))
DELAY_S = 0.05
GATEWAYS = "10.1.0.1"   # an address of the router


class Machines(Site):
    """`office` is what its leader logs."""

    def __init__(self, first_seat, office, *options):
        options = ("--cluster-size", 3, "--peers", f"node-{{{first_seat}..{first_seat + 2}}}",
                   "--durability", "sync", "--pin-cores", "no", "--cluster-election-timeout", 2000, *options)
        self.office = office
        self.nodes = [Node(binary(), seat, options, cores, disk_size="2g")
                      for seat, cores in enumerate((1, 2, 1), first_seat)]
        self.gateway = Gateway(lambda: [(node.address, PORT) for node in self.nodes], GATEWAYS, DELAY_S)

    def wait_ready(self):
        assert eventually(lambda: all(map(Node.is_ready, self.nodes)), 120), \
            "\n".join(node.stderr()[-3000:] for node in self.nodes)

    def leader(self):
        return max(self.nodes, key=lambda node: [
            line.split()[1:3] for line in node.stderr().splitlines() if self.office in line][-1:])

    def client(self):
        return self.nodes[0].client(120)


class LongCut(unittest.TestCase):
    def setUp(self):
        shell(f"ip address add {GATEWAYS}/32 dev lo")
        self.sites = (Machines(0, LEADS, "--partitions", 8),
                      Machines(3, KEEPS_MAP, "--partitions", 16, "--cluster-leaders", "spread", "--cluster-copies", 3))
        self.nodes = [node for site in self.sites for node in site.nodes]
        publish_names(self.nodes)
        for node in self.nodes:
            self.addCleanup(node.remove)
            node.start()
        for site in self.sites:
            self.addCleanup(site.gateway.close)
            site.wait_ready()

    def tearDown(self):
        for node in self.nodes:
            node.kill()

    def test_both_sides_take_writes_and_agree_afterwards(self):
        link(*self.sites, "ALLOW-RACES")
        with Load(self.sites, seed=1, pause_s=0.2) as load:
            load.advance()
            deliver(*self.sites)
            with cut(*self.sites):
                shell(f"ip rule add from {GATEWAYS} blackhole")
                for site in self.sites:
                    time.sleep(CUT_S / 3)
                    with killed(site.leader()):
                        load.advance()
                    site.wait_ready()
                time.sleep(CUT_S / 3)
                self.assertEqual([site.ask("SITE.WAIT", 100) for site in self.sites], [0, 0])
                differing = len(differences(*self.sites))
                self.assertGreater(differing, 0)
                shell(f"ip rule delete from {GATEWAYS} blackhole")
            healed = time.monotonic()
            deliver(*self.sites)
            print(f"\n{differing} keys differed, and were delivered in {time.monotonic() - healed:.1f} s")
            load.advance()
        print(load.check())


if __name__ == "__main__":
    isolate()
    run()
