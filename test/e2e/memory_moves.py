#!/usr/bin/python3
"""Under defrag-eager all elements move all the time, with any allocator. Nobody may notice."""

import random
import unittest

from cluster_nodes import Node
from spread_load import ask
from spread_nodes import Spread, info
from support.fixture import eventually, run
from support.server import free_port

OPTIONS = ("--defrag-eager", "yes", "--durability", "async", "--durability-segment-size", "2mb")
COLD = ("--cold-size", "32mb", "--cold-eager", "yes")
KEYS = 4   # of each type
ELEMENTS = 150
ADD = {"hash": lambda key, it: ("HSET", key, it, it), "set": lambda key, it: ("SADD", key, it),
       "zset": lambda key, it: ("ZADD", key, len(it), it), "list": lambda key, it: ("RPUSH", key, it)}
REMOVE = {"hash": lambda key, it: ("HDEL", key, it), "set": lambda key, it: ("SREM", key, it),
          "zset": lambda key, it: ("ZREM", key, it), "list": lambda key, it: ("LREM", key, 0, it)}
READ = {"hash": lambda key: ("HVALS", key), "set": lambda key: ("SMEMBERS", key),
        "zset": lambda key: ("ZRANGE", key, 0, -1), "list": lambda key: ("LRANGE", key, 0, -1)}


def send(node, commands):
    with node.client(60) as client:
        return [it for at in range(0, len(commands), 50) for it in ask(client, commands[at:at + 50])]


def figure(node, name):
    return int(info(node, "all")[name])


class Moves(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(1)
        self.model = {(kind, f"{kind}{i}"): set() for kind in ADD for i in range(KEYS)}

    def until(self, condition):
        self.assertTrue(eventually(condition, 90, 0.05))

    def change(self, node, count):
        commands = []
        for (kind, key), elements in self.model.items():
            for number in self.random.sample(range(ELEMENTS), count):
                element = b"%-*d" % (100 + number, number)
                commands.append((REMOVE if element in elements else ADD)[kind](key, element))
                elements ^= {element}
        self.random.shuffle(commands)
        send(node, commands)
        send(node, [("SUNIONSTORE", "union", *(f"set{i}" for i in range(KEYS)))])

    def check(self, node):
        answers = send(node, [READ[kind](key) for kind, key in self.model])
        self.assertEqual([sorted(it) for it in answers], [sorted(it) for it in self.model.values()])

    def play(self, *nodes):
        """Changes and rewrites, until each node has moved elements in each of several passes."""
        self.change(nodes[0], ELEMENTS)
        for _ in range(3):
            goals = [figure(node, "active_defrag_hits") + ELEMENTS for node in nodes]
            for node in nodes:
                node.call("BGREWRITEAOF")
            self.until(lambda goals=goals: self.change(self.random.choice(nodes), 10) or
                       all(figure(node, "active_defrag_hits") > goal for node, goal in zip(nodes, goals)))
            self.check(nodes[-1])

    def start(self, node):
        node.start()
        self.until(node.is_ready)

    def test_beside_rewrites_and_a_restart(self):
        node = Node(free_port(3), (*OPTIONS, "--partitions", 4), cores=2)
        self.addCleanup(node.discard)
        self.start(node)
        self.play(node)
        node.end()
        self.start(node)
        self.check(node)
        node.end()

    def test_in_a_spread_cluster_with_copies_and_cold_values(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=4, copies_count=3, cores=(2, 1, 1), start=False))
        cluster[0].options += [*COLD]
        cluster.start()
        cluster.wait_settled()
        self.play(*cluster.nodes)
        self.assertGreater(figure(cluster[0], "cold_spills"), 0)
        cluster[0].call("CLUSTER", "COMPARE")
        self.until(lambda: sum(figure(node, "copy_comparisons") for node in cluster.nodes) >= 2 * 4)
        self.assertEqual([figure(node, "copy_differences") for node in cluster.nodes], [0, 0, 0])


if __name__ == "__main__":
    run()
