#!/usr/bin/python3
"""Refused writes, and backups that never ran, show in the metrics, the console and tools/cluster."""

import json
import shutil
import tempfile
import unittest
from pathlib import Path

from cluster_commands import tool
from cluster_nodes import Cluster, Node
from monitoring import add_http_ports, get, samples
from spread_nodes import Spread
from support.fixture import eventually, run, shell
from support.resp import OK, plain
from support.server import ROOT, free_port

OPTIONS = ("--maxmemory-policy", "volatile-lru", "--durability-segment-size", "1mb")
# The console's own judgement, with a page that takes whatever is drawn on it.
JUDGE = """
import { readFileSync } from 'node:fs';
const anything = new Proxy(function () {}, { get: () => anything, apply: () => anything });
globalThis.document = anything;
globalThis.location = {};
const [{ parse }, { describe }, { ownFaults, ownWarnings }] = await Promise.all(
  ['report', 'cluster', 'judge'].map(name => import(`./${name}.js`)));
const [info, status] = JSON.parse(readFileSync(0)).map(parse);
const { faults, warnings } = describe(info, status);
console.log(...ownFaults(info, {}), ...ownWarnings(info), ...faults, ...warnings);
"""


class Refusals(unittest.TestCase):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 60, pause=0.2))

    def console(self, node, more_info=""):
        info, status = (plain(node.call(*words)).decode() for words in (("INFO", "everything"), ("CLUSTER", "STATUS")))
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(Path(ROOT, "shards/admin/console/page"), folder, dirs_exist_ok=True)
            Path(folder, "package.json").write_text('{"type": "module"}')
            Path(folder, "test.js").write_text(JUDGE)
            code, said, errors = shell(["node", f"{folder}/test.js"], 60, json.dumps([info + more_info, status]).encode())
        self.assertEqual(code, 0, errors)
        return said

    def metric(self, nodes, name):
        return [samples(get(node.http_port))[name,] for node in nodes]

    def single(self, *options):
        node = self.enterContext(Node(free_port(), [*OPTIONS, *options]))
        add_http_ports([node])
        node.start()
        self.wait(node.is_ready)
        return node

    def check_full(self, nodes):
        self.assertEqual(min(self.metric(nodes, "gofish_takes_writes")), 1)
        self.wait(lambda: nodes[0].call("CONFIG", "SET", "maxmemory", 1) == OK)
        self.wait(lambda: "OOM" in str(nodes[0].call("EVAL", "redis.call('SET', KEYS[1], 1)", 1, "key")))
        self.assertEqual(min(self.metric(nodes, "gofish_takes_writes")), 0)
        self.assertEqual(max(self.metric(nodes, "gofish_memory_full_ratio")), 1)
        for node in nodes[:2]:   # one of two does not run the write
            self.wait(lambda: (said := tool(node))[0] == 3 and "refuses" in said[1].lower())
            self.wait(lambda: "refuses writes" in self.console(node))

    def check_cluster(self, cluster, has_log):
        with cluster:
            add_http_ports(cluster)
            cluster.start()
            self.wait(lambda: tool(cluster[0])[0] == 0)
            self.assertEqual("No backup has run" in tool(cluster[0])[1], has_log)
            self.check_full(cluster.nodes)

    def test_one_node_until_it_has_room_again(self):
        node = self.single()
        self.check_full([node])
        node.call("CONFIG", "SET", "maxmemory", 0)
        self.wait(lambda: self.metric([node], "gofish_takes_writes") == [1])
        self.assertEqual(self.console(node), "\n")
        self.assertIn("No backup has run", self.console(node, "uptime_in_seconds:100000"))

    def test_one_leader(self):
        self.check_cluster(Cluster(*OPTIONS, "--partitions", 4, election_ms=5000, start=False), True)

    def test_a_spread_cache(self):
        self.check_cluster(Spread(*OPTIONS, partitions=4, election_ms=5000, start=False), False)

    def test_a_spread_cluster_with_copies(self):
        self.check_cluster(Spread(*OPTIONS, partitions=4, copies_count=3, election_ms=5000, start=False), True)

    def test_other_causes(self):
        node = self.single("--busy-reply-threshold", 10)
        with node.client() as client:
            client.send("EVAL", "redis.call('GET', KEYS[1]) while true do end", 1, "key")
            self.wait(lambda: node.call("SET", "key", 1).is_error() and "(BUSY)" in tool(node)[1])
            node.call("SCRIPT", "KILL")
        replica = self.single("--replicaof", f"127.0.0.1 {node.port}")
        self.wait(lambda: replica.call("SET", "key", 1).is_error() and "(READONLY)" in tool(replica)[1])


if __name__ == "__main__":
    run()
