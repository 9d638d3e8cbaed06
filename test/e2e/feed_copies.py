#!/usr/bin/python3
"""A copy that is kept only by a feed equals the data: after random commands of all types, in each layout,
through its faults. The parts are those of test/mix/. GF_SEED chooses other commands."""

import contextlib
import os
import pathlib
import random
import sys
import threading
import unittest
import warnings

TEST = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TEST), str(TEST / "mix")]

import afterwards                                       # noqa: E402
import feeds                                            # noqa: E402
import tokens                                           # noqa: E402
from commands import LIBRARY, Maker                     # noqa: E402
from conn import Client, Conn                           # noqa: E402
from faults import Faults                               # noqa: E402
from layout import Layout                               # noqa: E402
from plan import Plan                                   # noqa: E402
from run import Run                                     # noqa: E402
from support import fixture                             # noqa: E402

TYPES = "snlehzgpxyjbru"
PLAN = [f"types={TYPES}", f"feed={TYPES}", "policy=", "follower=0", "source=0", "flushes=0", "edge=0", "keys=2",
        "drift=150", "large=0.005", "wide=0.02", "cores=2", "segment=8mb"]
REQUESTS = fixture.affordable(6000)


def write(run, chance, count):
    make, goal = Maker(run, chance, databases=(0, 0, 0, 0, 1)), run.counts["requests"] + count
    while run.counts["requests"] < goal and run.goes_on(0.01):
        with contextlib.suppress(OSError), (client := Client(run, chance.choice(run.nodes))).client:
            client.pipeline(make.batch())


class Copies(unittest.TestCase):
    def play(self, name, faults, *overrides):
        warnings.simplefilter("ignore", ResourceWarning)   # a Conn closes when it is collected
        chance = random.Random(self.id() + os.environ.get("GF_SEED", ""))
        run = Run(Plan(name, chance, [*PLAN, f"faults={faults}", *overrides]), chance, False)
        layout = Layout(run, fixture.binary(), None)
        self.addCleanup(lambda: [server.discard() for server in run.servers])
        self.addCleanup(run.is_over.set)
        layout.start()
        run.patiently(lambda: Conn(run.nodes[0]).surely([["FUNCTION", "LOAD", "REPLACE", LIBRARY], *tokens.FILL]))
        feeds.begin(layout)
        for fault in run.plan.faults:
            self.strike(layout, fault, REQUESTS // len(run.plan.faults))
        run.copy.check(afterwards.data_at_rest(run))
        afterwards.check_logs(run)
        self.assertEqual(dict(run.findings), {})
        self.assertGreater(run.counts["fed keys"], 10)

    def strike(self, layout, fault, count):
        """In the middle of so many requests."""
        run = layout.run
        middle = run.counts["requests"] + count // 2
        writer = threading.Thread(target=write, args=(run, random.Random(run.chance.random()), count), daemon=True)
        writer.start()
        run.wait_for("written", lambda: run.counts["requests"] >= middle)
        run.patiently(getattr(Faults(layout), fault), run.patiently(layout.leader))
        layout.wait_healthy()
        run.wait_for("answered", lambda: not writer.is_alive())

    def test_one_node(self):
        self.play("single", "rewrite,kill,term", "durability=sync")

    def test_one_node_with_values_on_disk(self):
        self.play("single", "rewrite,kill", "durability=async", "cold=1")

    def test_one_leader(self):
        self.play("leader", "failover,rewrite,kill", "durability=sync")

    def test_a_spread_cache(self):
        self.play("cache", "join,drain")

    def test_a_spread_database(self):
        self.play("spread", "join,rewrite,kill,drain", "durability=sync")


if __name__ == "__main__":
    fixture.run()
