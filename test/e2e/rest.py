#!/usr/bin/python3
"""Upstash's clients and the operator's API, on one node and in both kinds of cluster."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from spread_nodes import Spread                             # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.node import install, run_program               # noqa: E402
from support.rest import Rest                               # noqa: E402
from support.server import free_port                        # noqa: E402

DONE = (200, {"result": "OK"})


def setUpModule():
    install()


def ask(node, *arguments, **settings):
    with Rest(node.http_port) as client:
        return client.ask(*arguments, **settings)


class Everywhere(unittest.TestCase):
    def form(self, kind, **settings):
        """The first node is probed while it is alone."""
        cluster = self.enterContext(kind(password="secret", secret=True, start=False, **settings))
        for node in cluster.nodes:
            node.http_port = free_port()
            node.options += ["--http-port", node.http_port]

        def is_alive():
            try:
                return ask(cluster[0], "/healthz") == DONE
            except ConnectionError:
                return False

        cluster[0].start()
        self.assertTrue(eventually(is_alive, 30))
        self.assertRegex(str(ask(cluster[0], "/readyz", Authorization=None)), "503.*NOTREADY")
        cluster.start()
        return cluster

    def check_clients(self, port):
        """Upstash's; then two users who take turns on one connection."""
        run_program(self, "upstash.mjs", PORT=port)
        app = {"Authorization": "Bearer app:pw"}
        scripts = [["EVAL", "return redis.call('DEL', 'other')", 1, f"app:{i}"] for i in range(8)]
        with Rest(port) as client:
            user = ["ACL", "SETUSER", "app", "on", ">pw", "~app:*", "+@all"]
            self.assertTrue(eventually(lambda: client.ask("/", user) == DONE, 30))
            self.assertTrue(eventually(lambda: client.ask("/set/app:k/v", **app) == DONE, 30))
            for _ in range(2):
                self.assertEqual(client.ask("/pipeline", scripts), (200, [{"result": 0}] * 8))
                self.assertIn("NOPERM", client.ask("/get/b", **app)[1]["error"])
                self.assertEqual([list(reply) for reply in client.ask("/pipeline", scripts, **app)[1]], [["error"]] * 8)

    def test_one_node(self):
        port = free_port()
        with start_server("--http-port", port, password="secret"), Rest(port) as client:
            self.check_clients(port)
            self.assertEqual(client.ask("/api/cluster"), (200, {"health": "OK", "kind": "single"}))

    def test_one_leader(self):
        cluster = self.form(Cluster)
        cluster.wait_ready()
        follower, other = cluster.others(cluster.wait_leader())
        self.check_clients(follower.http_port)
        target = {"timeout_ms": 20000, "port": follower.port, "host": "127.0.0.1"}
        self.assertEqual(ask(other, "/api/cluster/failover", target), DONE)
        self.assertTrue(eventually(follower.leads, 30))
        state = ask(follower, "/api/cluster")[1]
        self.assertEqual((state["kind"], state["nodes"][state["leader_node"]]["port"]), ("one-leader", follower.port))
        self.assertEqual(ask(other, "/get/b"), (200, {"result": "7"}))
        other.kill()
        self.assertTrue(eventually(lambda: ask(follower, "/api/cluster/forget", {"node": other.name}) == DONE, 30))

    def test_spread(self):
        cluster = self.form(Spread, partitions=8)
        cluster.wait_settled()
        self.check_clients(cluster[1].http_port)
        state = ask(cluster[0], "/api/cluster")[1]
        self.assertEqual((state["kind"], state["map"]["partitions"], state["lost"]), ("spread", 8, []))

        def share():
            return next(node["partitions"] for node in ask(cluster[0], "/api/cluster")[1]["nodes"]
                        if node["name"] == cluster[2].name)

        for cancel in (False, True):
            self.assertEqual(ask(cluster[0], "/api/cluster/drain", {"node": cluster[2].name, "cancel": cancel}), DONE)
            self.assertTrue(eventually(lambda: (share() > 0) == cancel, 60))
        cluster.wait_settled()


if __name__ == "__main__":
    run()
