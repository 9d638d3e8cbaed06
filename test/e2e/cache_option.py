#!/usr/bin/python3
"""`--cache`, sizes as people write them, and a server that starts and idles without surprises."""

import os
import re
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_commands import tool                                                  # noqa: E402
from cluster_nodes import PORTS_PER_NODE, Cluster, Node                            # noqa: E402
from spread_nodes import info, share                                               # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server           # noqa: E402
from support.resp import OK, PONG, plain                                           # noqa: E402
from support.server import SANITIZED, free_port                                    # noqa: E402

MB = 1 << 20
SHOWN = "maxmemory", "maxmemory-policy", "maxmemory-clients", "durability"


def settings(server, *names):
    with server.client() as client:
        return [plain(client.call("CONFIG", "GET", name))[1].decode() for name in names or SHOWN]


def field(server, name):
    with server.client() as client:
        return int(re.search(rf"\n{name}:(\d+)", plain(client.call("INFO", "everything")).decode())[1])


class OneNode(unittest.TestCase):
    def test_it_changes_defaults_and_what_is_given_counts_wherever_it_stands(self):
        for options, expected in (
                ("--cache 1.5gb", [str(1536 * MB), "allkeys-hits", "10%", "none"]),
                ("--maxmemory-policy noeviction --maxmemory-clients 0 --durability async --cache 1Gi",
                 [str(1024 * MB), "noeviction", "0", "async"]),
                ("--maxmemory 1tb --cache 2gb --appendonly yes", [str(2048 * MB), "allkeys-hits", "10%", "async"]),
                ("--cache 2gb --maxmemory 1tb --appendonly no", [str(MB * MB), "allkeys-hits", "10%", "none"]),
                ("--cache 0", ["0", "noeviction", "0", "async"])):
            with self.subTest(options), start_server(*options.split()) as server:
                self.assertEqual(settings(server), expected)

    def test_a_percentage_is_of_the_machine(self):
        with start_server("--cache", "80%") as server, server.client() as client:
            total = field(server, "total_system_memory")
            self.assertEqual(field(server, "maxmemory"), total // 100 * 80)
            self.assertEqual(client.call("CONFIG", "SET", "maxmemory", "50%"), OK)
            for wrong in "0%", "101%", "%", "-5%", "5gb%":
                self.assertIn(b"1% to 100%", client.call("CONFIG", "SET", "maxmemory", wrong).value)
            self.assertEqual(field(server, "maxmemory"), total // 100 * 50)

    def test_a_wrong_size_stops_the_start(self):
        for option, value in ("cache", "8 gb"), ("cache", "1,5gb"), ("cache", "8"), ("cold-size", "80%"):
            status, _, errors = shell([binary(), "--port", free_port(), "--durability", "none", f"--{option}", value])
            self.assertIn(status, (1, 2), value)
            self.assertRegex(errors, "for example 512mb|set it to at least")

    def test_a_rewritten_file_gives_the_same_server(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "conf"
        for text, flags in ("cache 1gb\n", []), ("maxmemory 3gb\ncache 1gb\n", []), ("", ["--cache", "1gb"]):
            file.write_text(text)
            with self.subTest(text), start_server("--config", file, *flags) as server:
                with server.client() as client:
                    self.assertEqual(client.pipeline([("CONFIG", "SET", "maxmemory", "2gb"), ("CONFIG", "REWRITE")]),
                                     [OK, OK])
                server.end()
                server.restart("--config", file)
                self.assertEqual(settings(server), [str(2048 * MB), "allkeys-hits", "10%", "none"])
                self.assertEqual("cache 1gb" in file.read_text(), bool(text))

    @unittest.skipIf(SANITIZED, "the sanitizer's memory counts")
    def test_it_evicts_or_spills_and_stores_nothing(self):
        for options, figure in ((), "evicted_keys"), (("--cold-size", "200mb"), "cold_keys"):
            with self.subTest(options), start_server("--cache", "48mb", *options) as server, server.client() as client:
                for first in range(0, 8000, 200):
                    replies = client.pipeline([("SET", key, b"v" * 10000) for key in range(first, first + 200)])
                    self.assertEqual(replies, [OK] * 200)
                self.assertGreater(field(server, figure), 3000)
                self.assertEqual(os.listdir(server.directory), ["stderr"])
                self.assertNotIn("kept on disk", server.stderr())

    @unittest.skipIf(len(os.sched_getaffinity(0)) < 2, "there are no fewer cores than one")
    def test_a_small_limit_takes_fewer_cores_unless_they_are_given(self):
        with start_server("--maxmemory", "7mb", "--partitions", 2, "--cores", 0) as server:
            self.assertIn("cores: using 1 of", server.stderr())
        errors = shell([binary(), "--port", free_port(), "--cache", "6mb", "--cores", 2])[2]
        self.assertIn("use fewer --cores", errors)


class Peers(unittest.TestCase):
    def test_with_peers_it_is_a_spread_cache_that_others_join(self):
        with Cluster("--cache", "1gb", "--cold-size", "16mb") as cluster:
            cluster.wait_ready()
            port = free_port(PORTS_PER_NODE)
            cluster.nodes.append(Node(port, ["--cache", "1gb", "--join", cluster[0].name, "--pin-cores", "no"]))
            cluster.start()
            cluster.wait_ready()
            self.assertTrue(eventually(lambda: all(map(share, cluster)), 60), list(map(info, cluster)))
            for node in cluster:
                self.assertEqual(settings(node, "cluster-leaders", "cluster-copies", "durability", "maxmemory-policy"),
                                 ["spread", "1", "none", "allkeys-hits"])
                self.assertNotIn("has none", node.log())
            self.assertNotIn("no memory limit", tool(cluster[0])[1])

    def test_a_node_that_joins_without_a_limit_is_named(self):
        with Cluster("--cache", "1gb", "--partitions", 8) as cluster:
            cluster.wait_ready()
            joiner = Node(free_port(PORTS_PER_NODE), ["--join", cluster[0].name, "--pin-cores", "no"])
            cluster.nodes.append(joiner)
            joiner.start("--node-name", joiner.name)
            joiner.wait_log("other nodes have a limit, and this one has none")
            self.assertTrue(eventually(lambda: f"{joiner.name} has no memory limit" in tool(cluster[0])[1], 60))
            self.assertEqual(tool(cluster[0])[1].count("no memory limit"), 1)

    def test_a_wrong_list_of_peers_forms_nothing_and_is_explained(self):
        with Cluster("--cache", "1gb", "--partitions", 8, start=False) as cluster:
            elsewhere = f"127.0.0.1:{free_port()}"
            cluster[0].start()
            cluster[1].start("--peers", cluster.peers.replace(cluster[2].name, elsewhere))
            cluster[2].start("--peers", cluster.peers.replace(cluster[2].name, elsewhere))
            cluster[0].wait_log("is missing: the lists of peers differ")
            cluster[2].wait_log("peers: this node is none of them")
            status, text = tool(cluster[0])
            self.assertNotEqual(status, 0)
            self.assertIn("with the same --peers", text)

    def test_copies_keep_their_logs(self):
        with Cluster("--cache", "1gb", "--cluster-copies", 3, "--partitions", 8) as cluster:
            cluster.wait_ready()
            self.assertEqual(settings(cluster[0], "cluster-leaders", "durability"), ["spread", "sync"])

    def test_a_held_cluster_takes_no_size_that_the_last_release_cannot_read(self):
        with Cluster("--cache", "1gb", "--cluster-hold-version", 3, "--partitions", 8) as cluster:
            cluster.wait_ready()
            for size in "1.5gb", "2Gi", "1tb", "50%":
                self.assertIn(b"version is too low", cluster[0].call("CONFIG", "SET", "maxmemory", size).value)
            self.assertEqual(cluster[0].call("CONFIG", "SET", "maxmemory", "2gb", "maxmemory-clients", "5%"), OK)


class FirstMinute(unittest.TestCase):
    def test_the_first_connection_that_gets_in_is_served(self):
        for _ in range(30):
            with start_server("--cache", "1gb", ready=False) as server:
                while True:
                    server.check_alive()
                    try:
                        with server.client(60) as client:
                            self.assertEqual(client.call("PING"), PONG)
                        break
                    except ConnectionRefusedError:
                        pass

    @unittest.skipIf(tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 15), "the kernel counts them")
    def test_idle_cores_do_not_count_as_waiting_for_the_disk(self):
        def blocked_count():
            time.sleep(0.02)
            return int(re.search(r"procs_blocked (\d+)", Path("/proc/stat").read_text())[1])

        with start_server("--durability", "none", cores=32):
            self.assertTrue(eventually(lambda: max(blocked_count() for _ in range(10)) < 16, 30))


if __name__ == "__main__":
    run()
