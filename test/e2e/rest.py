#!/usr/bin/python3
"""Upstash's clients and the operator's API, on one node and in both kinds of cluster."""

import contextlib
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from spread_nodes import Convertible, Spread                # noqa: E402
from support.certificates import Setup                      # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.node import install, run_program               # noqa: E402
from support.rest import Rest                               # noqa: E402
from support.server import free_port                        # noqa: E402

DONE = (200, {"result": "OK"})


def setUpModule():
    install()


def ask(node, *arguments, **settings):
    with Rest(node.http_port, context=node.tls_context) as client:
        return client.ask(*arguments, **settings)


class Everywhere(unittest.TestCase):
    def plan(self, kind, *options, **settings):
        cluster = self.enterContext(kind(*options, password="secret", secret=True, start=False, **settings))
        for node in cluster.nodes:
            node.http_port = free_port()
            node.options += ["--http-port", node.http_port]
        return cluster

    def insist(self, node, *request, until=None):
        """An election may refuse a request, or cut it off after it has had its effect."""
        answers = []

        def is_done():
            with contextlib.suppress(OSError):
                answers.append(ask(node, *request))
            return until() if until else DONE in answers

        self.assertTrue(eventually(is_done, 60, pause=0.2), answers[-1:])

    def form(self, kind, **settings):
        """The first node is probed while it is alone."""
        cluster = self.plan(kind, **settings)
        cluster[0].start()
        self.insist(cluster[0], "/healthz")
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
                self.assertEqual(client.status("/multi-exec", [["SELECT", 1], ["SET", "app:k", "w"]]), 200)
                self.assertEqual(client.ask("/get/app:k", **app), (200, {"result": "v"}))
                self.assertIn("NOPERM", client.ask("/get/b", **app)[1]["error"])
                self.assertEqual([list(reply) for reply in client.ask("/pipeline", scripts, **app)[1]], [["error"]] * 8)

    def test_words_of_any_bytes(self):
        port, key = free_port(), bytes(range(256))
        with start_server("--http-port", port) as server, server.client() as client, Rest(port) as rest:
            self.assertEqual(rest.ask("/pipeline?latin1", [["SET", key.decode("latin1"), 1], ["SET", "", "\xe4"]]),
                             (200, [{"result": "OK"}] * 2))
            for word in "\u0100", "a\u9b5a", "\U0001f41f":
                self.assertRegex(str(rest.ask("/pipeline?latin1", [["FLUSHALL"], ["GET", word]])), "400.*above U.00FF")
            self.assertEqual([client.call("GET", it).value for it in (key, "")], [b"1", b"\xe4"])

    def test_one_node(self):
        port = free_port()
        with start_server("--http-port", port, password="secret"), Rest(port) as client:
            self.check_clients(port)
            self.assertEqual(client.ask("/api/cluster"), (200, {"health": "OK", "kind": "single"}))

    def test_a_lock_and_a_watch(self):
        port = free_port()
        with start_server("--http-port", port, password="secret"), Rest(port) as client, Rest(port) as watcher:
            lease = client.ask("/rev.lease/app/grant/3600000")[1]["result"]
            token = client.ask("/", ["REV.LOCK", "app", "/lock", "LEASE", lease])[1]["result"]
            guarded = [["REV.CHECK", "app", "/lock", token], ["INCR", "n"]]
            self.assertEqual(client.ask("/multi-exec", guarded), (200, [{"result": "OK"}, {"result": 1}]))
            watcher.send("/", ["REV.WATCH", "app", "/", "AFTER", token, "BLOCK", 0])
            self.assertEqual(client.ask(f"/rev.del/app/%2Flock/ifrev/{token}"), (200, {"result": token + 1}))
            self.assertEqual(watcher.receive(), (200, {"result": [token + 1, [["/lock", None, token + 1, 0, 0]]]}))
            self.assertEqual([reply["error"][:6] for reply in client.ask("/multi-exec", guarded)[1]], ["FENCED"] * 2)
            self.assertEqual(client.ask("/get/n"), (200, {"result": "1"}))

    def test_one_leader(self):
        cluster = self.form(Cluster)
        cluster.wait_ready()
        leader = cluster.wait_leader()
        follower, other = cluster.others(leader)
        self.check_clients(follower.http_port)
        target = {"timeout_ms": 20000, "port": follower.port, "host": "127.0.0.1"}
        self.insist(other, "/api/cluster/failover", target, until=follower.leads)
        state = ask(follower, "/api/cluster")[1]
        self.assertEqual((state["kind"], state["nodes"][state["leader_node"]]["port"]), ("one-leader", follower.port))
        self.assertEqual(ask(other, "/get/b"), (200, {"result": "7"}))
        other.kill()
        self.insist(follower, "/api/cluster/forget", {"node": other.name})
        leader.kill()
        self.insist(follower, "/api/cluster/recover", {"accept_data_loss": True, "force": True})
        self.insist(follower, "/set/b/8?XX")

    def test_a_cluster_with_https_and_epoll_spreads(self):
        tls = Setup()
        cluster = self.plan(Convertible, "--io-driver", "epoll", "--partitions", 8)
        cluster.start_with_tls(tls)
        cluster.wait_ready()
        for node in cluster:
            self.insist(node, f"/set/{node.port}/v")
        self.insist(cluster[0], "/api/cluster/spread", {}, until=lambda: "this node has spread" in cluster[0].log())
        cluster.wait_settled()
        self.assertEqual(ask(cluster[1], "/api/cluster")[1]["kind"], "spread")
        self.assertEqual(ask(cluster[1], "/", ["MGET", *(node.port for node in cluster)]), (200, {"result": ["v"] * 3}))
        for more, why in (({"map": True}, "has a leader"), ({"partition": 8}, "range")):
            request = ("/api/cluster/recover", {"accept_data_loss": True, **more})
            self.assertTrue(eventually(lambda: why in ask(cluster[0], *request)[1]["error"], 60), why)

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
            self.insist(cluster[0], "/api/cluster/drain", {"node": cluster[2].name, "cancel": cancel})
            self.assertTrue(eventually(lambda: (share() > 0) == cancel, 60))
        cluster.wait_settled()


if __name__ == "__main__":
    run()
