#!/usr/bin/python3
"""A spread cluster grows, shrinks and loses nodes under load. A lost node costs only its keys."""

import os
import random
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_load import TRANSFER, Load, ask, owners, slot_of, writers   # noqa: E402
from spread_nodes import FOUNDERS, Spread, are_even, info, share        # noqa: E402
from support import resp                                                # noqa: E402
from support.fixture import eventually, run                             # noqa: E402
from support.server import PATIENCE                                     # noqa: E402

ELECTION_MS = 500
KEYS = [f"key:{n}" for n in range(1000)]


def sleep_timeouts(count):
    time.sleep(count * ELECTION_MS * PATIENCE / 1000)


class Faults(unittest.TestCase):
    def begin(self, size, cores=1, election_ms=ELECTION_MS):
        self.cluster = self.enterContext(Spread("--cluster-enabled", "yes", size=size, cores=cores,
                                                election_ms=election_ms))
        self.cluster.wait_settled()
        self.write(KEYS, "old")

    def write(self, keys, value):
        with self.cluster.live()[0].client(60) as client:
            ask(client, [("SET", key, value) for key in keys])

    def keys_of(self, *nodes):
        places = owners(self.cluster)
        return [key for key in KEYS if places[slot_of(key)] in nodes]

    def check_lost(self, lost, node=None):
        with (node or self.cluster.live()[-1]).client(60) as client:
            values = ask(client, [("GET", key) for key in KEYS])
        self.assertEqual([key for key, value in zip(KEYS, values) if value != b"old"], lost)
        self.assertLessEqual(set(values), {b"old", None})

    def check_even(self):
        self.cluster.wait_settled()
        nodes = self.cluster.live()
        shares = [share(node) for node in nodes]
        self.assertTrue(are_even(shares, nodes), shares)

    def test_three_nodes_become_nine_and_three_again_under_transfers(self):
        # No lease may lapse, although twelve busy threads may share two cores.
        self.begin(FOUNDERS, cores=(1, 2, 1), election_ms=2 * ELECTION_MS)
        accounts = [f"account:{n}" for n in range(30)]
        self.write(accounts, 100)

        def transfers(node):
            client, chance = self.enterContext(node.client(60)), random.Random(node.port)

            def step():
                giver, taker = chance.sample(accounts, 2)
                replies = ask(client, [("MULTI",), ("DECRBY", giver, 7), ("INCRBY", taker, 7),
                                       ("EXEC",), ("EVAL", TRANSFER, 2, taker, giver, 3),
                                       ("MGET", *accounts)])
                self.assertEqual([type(reply) for reply in replies[3]], [int, int])
                self.assertEqual(sum(map(int, replies[-1])), 100 * len(accounts))

            return Load(step)

        with transfers(self.cluster[0]), transfers(self.cluster[1]), transfers(self.cluster[2]):
            added = [self.cluster.add(cores=1 + n % 2) for n in range(6)]
            self.check_even()
            for node in added:
                node.process.terminate()
            self.assertEqual([node.wait_exit(60) for node in added], [0] * len(added))
            self.check_even()
        self.check_lost([])

    def test_crash_of_a_plain_node_of_a_founder_and_of_the_leader(self):
        self.begin(5, cores=(1, 2, 1, 2, 1))
        for role in ("plain", "founder", "leader"):
            leader = self.cluster.map_leader()
            victim = {"plain": self.cluster[3], "founder": self.cluster.others(leader)[0],
                      "leader": leader}[role]
            lost = self.keys_of(victim)
            with self.subTest(role), writers(self.cluster.others(victim)):
                victim.kill()
                self.check_even()
                self.check_lost(lost)
                victim.start()
                self.check_even()
                self.check_lost(lost, victim)
            self.write(lost, "old")

    def test_a_node_that_restarts_at_once_begins_empty(self):
        self.begin(4)
        victim = self.cluster[3]
        lost = self.keys_of(victim)
        with writers(self.cluster.others(victim)):
            victim.kill()
            victim.start()
            self.check_even()
        self.check_lost(lost)

    def test_a_node_that_stands_still_for_a_while_keeps_its_keys(self):
        # A lease lasts 2 election timeouts, and a node is lost after 10.
        self.begin(4)
        for victim, timeouts in (self.cluster[3], 0.5), (self.cluster[3], 3), (None, 3):
            victim = victim or self.cluster.map_leader()
            with writers(self.cluster.others(victim)):
                victim.pause()
                sleep_timeouts(timeouts)
                victim.resume()
            self.check_even()
            self.check_lost([])

    def check_long_pause(self, victim):
        lost = self.keys_of(victim)
        with victim.client(60) as client, writers(self.cluster.others(victim)):
            ask(client, [("PING",)])
            victim.pause()
            self.check_even()
            self.check_lost(lost)
            self.write(lost[::2], "new")
            for key in lost:
                client.send("GET", key)
            victim.resume()
            expected = [None if n % 2 else b"new" for n in range(len(lost))]
            self.assertEqual([resp.plain(client.read()) for _ in lost], expected)
            self.check_even()
            self.assertEqual(ask(client, [("GET", key) for key in lost]), expected)

    def test_old_keys_of_a_node_that_stood_still_for_long_never_return(self):
        self.begin(4, cores=(1, 1, 1, 2))
        self.check_long_pause(self.cluster[3])

    def test_nor_do_those_of_the_leader(self):
        self.begin(4)
        self.check_long_pause(self.cluster.map_leader())

    def test_loss_and_return_of_the_majority_of_the_founders(self):
        self.begin(4)
        leader = self.cluster.map_leader()
        victims = self.cluster.others(leader)[:2]
        lost = self.keys_of(*victims)
        for node in victims:
            node.kill()
        self.assertTrue(eventually(lambda: not any(map(share, self.cluster.live())), 30))
        self.assertFalse(any(node.is_ready() for node in self.cluster.live()))
        with self.cluster[3].client(60) as client:
            self.assertTrue(client.call("SET", KEYS[0], "refused").value.startswith(b"CLUSTERDOWN"))
        victims[0].start()
        self.check_even()
        self.check_lost(lost)
        victims[1].start()
        self.check_even()
        self.check_lost(lost)

    def test_a_target_that_stands_still_holds_up_no_partition(self):
        self.begin(4, election_ms=4 * ELECTION_MS)
        self.assertEqual(self.cluster[3].call("CLUSTER", "DRAIN"), resp.OK)
        self.assertTrue(eventually(lambda: share(self.cluster[3]) == 0, 60))
        self.cluster.wait_settled()
        self.cluster[3].pause()
        self.assertEqual(self.cluster[0].call("CLUSTER", "DRAIN", self.cluster[3].name, "CANCEL"),
                         resp.OK)
        sleep_timeouts(1)
        self.assertEqual(sum(map(share, self.cluster.live())), self.cluster.partitions)
        self.check_lost([])
        self.assertEqual(info(self.cluster[0])["cluster_nodes"], "4")   # it is not given up yet
        self.cluster[3].resume()
        self.check_even()
        self.check_lost([])

    def test_a_node_that_nobody_can_call_stays_out_and_holds_up_no_drain(self):
        self.begin(FOUNDERS, election_ms=ELECTION_MS // 2)
        hidden = self.cluster.add(start=False)
        hidden.start("--node-name", f"127.0.0.2:{hidden.port}", "--bind", "127.0.0.1")
        hidden.wait_log("cannot call each other")
        self.assertFalse(hidden.is_ready())
        self.assertEqual(self.cluster[1].call("CLUSTER", "DRAIN"), resp.OK)
        self.assertTrue(eventually(lambda: share(self.cluster[1]) == 0, 60))
        self.check_lost([], self.cluster[1])

    def test_all_nodes_stop_at_once_and_start_empty(self):
        self.begin(5, cores=(1, 2, 1, 2, 1))
        for node in self.cluster:
            node.process.terminate()
        self.assertEqual([node.wait_exit() for node in self.cluster], [0] * 5)
        self.assertFalse([node.name for node in self.cluster if "no move goes on" in node.log()])
        self.cluster.start()
        self.check_even()
        self.check_lost(KEYS)


if __name__ == "__main__":
    run()
