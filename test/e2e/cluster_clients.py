#!/usr/bin/python3
"""Client libraries go on through failovers, and lose no acknowledged write.

The programs clients/failover.* get the ports of the nodes, and run until their input ends. Each of
their clients writes new keys and reads them back. It prints a line for each attempt:
`NAME ok KEY`, `NAME wrong KEY` or `NAME error TEXT`. Plain clients use the first port only.
The variable MODES names the modes that take part. With TLS_CA they use TLS, and show TLS_CERT and TLS_KEY
if those are set; the program for go-redis does not.
"""

import collections
import os
import subprocess
import sys
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_nodes import Cluster                   # noqa: E402
from e2e.spread_nodes import Spread, share              # noqa: E402
from support.certificates import Certificate, Setup     # noqa: E402
from support.fixture import eventually, run, shell      # noqa: E402
from support.node import INSTALLED, SOURCES, install    # noqa: E402
from support.resp import plain                          # noqa: E402
from support.server import ROOT                         # noqa: E402

LIBRARIES = ("redis-py", "ioredis", "node-redis", "go-redis")
GO_BUILD = os.path.join(ROOT, "build", "go-clients")
PROGRAMS = ([sys.executable, os.path.join(SOURCES, "failover.py")],
            ["node", os.path.join(INSTALLED, "failover.mjs")],
            [os.path.join(GO_BUILD, "failover")])
STEPS = 20   # of every client, after each event


class Failovers(unittest.TestCase):
    def setUp(self):
        install()
        status, _, errors = shell(
            ["go", "build", "-o", GO_BUILD + "/", os.path.join(SOURCES, "failover.go")],
            timeout=180, environment={"GO111MODULE": "off", "GOPATH": "/usr/share/gocode",
                                      "GOCACHE": os.path.join(GO_BUILD, "cache")})
        self.assertEqual(status, 0, errors)

    def start_all(self, nodes, *modes, **tls):
        end = -1 if tls else None   # go-redis is the last
        self.lines = {kind: {f"{library}/{mode}": [] for library in LIBRARIES[:end] for mode in modes}
                      for kind in ("ok", "wrong", "error")}
        for program in PROGRAMS[:end]:
            self.start(program + [str(node.port) for node in nodes], {"MODES": " ".join(modes), **tls})
        self.all_go_on("the start")

    def start(self, command, variables):
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   text=True, env={**os.environ, **variables})

        def read():
            with process:
                for line in process.stdout:
                    name, kind, text = line.rstrip().split(" ", 2)
                    self.lines[kind][name].append(text)

        reader = threading.Thread(target=read)
        reader.start()
        self.addCleanup(reader.join)
        self.addCleanup(process.kill)

    def seen(self, kind):
        return {name: collections.Counter(texts[:]).most_common(3)
                for name, texts in self.lines[kind].items() if texts}

    def all_go_on(self, event):
        done = self.lines["ok"]
        goals = {name: len(done[name]) + STEPS for name in done}

        def stuck():
            return [name for name in done if len(done[name]) < goals[name]]

        eventually(lambda: not stuck(), 30)
        print(f"errors until after {event}: {self.seen('error')}")
        self.assertEqual(stuck(), [], event)

    def check_writes(self, node):
        self.assertEqual(self.seen("wrong"), {})
        keys = [key.encode() for done in self.lines["ok"].values() for key in done[:]]
        self.assertEqual(set(keys) - set(plain(node.call("MGET", *keys))), set())

    def test_all_clients_side_by_side(self):
        cluster = self.enterContext(Cluster("--cluster-enabled", "yes", cores=2))
        cluster.wait_ready()
        first = cluster.wait_leader()
        self.start_all((first, *cluster.others(first)), "plain", "cluster", "sentinel")

        self.assertEqual(first.call("FAILOVER").value, b"OK")
        self.all_go_on("a hand-over")
        self.assertEqual(self.seen("error"), {})

        cluster.wait_leader(first).kill()
        self.all_go_on("a crash of the leader")
        cluster.start()
        cluster.wait_ready()

        for node in cluster:
            node.end()
            node.start()
            cluster.wait_ready()
        self.all_go_on("a rolling restart")
        self.check_writes(first)

    def check_tls(self, tls, rule, **shown):
        cluster = self.enterContext(Cluster("--cluster-enabled", "yes", "--tls-auto-reload-interval", 1,
                                            "--tls-auth-clients", rule, cores=2, secret=True, start=False))
        cluster.start_with_tls(tls)
        cluster.wait_ready()
        leader = cluster.wait_leader()
        self.start_all((*cluster.others(leader), leader), "plain", "cluster", "sentinel", TLS_CA=tls.ca.path, **shown)

        tls.swap(Certificate(tls.ca))
        for node in cluster:
            node.wait_log(f"with certificate {tls.server.serial}")
        self.all_go_on("a new certificate")
        self.assertEqual(self.seen("error"), {})

        leader.kill()
        self.all_go_on("a crash of the leader")
        self.check_writes(cluster.wait_leader(leader))

    def test_tls(self):
        self.check_tls(Setup(), "no")

    def test_tls_with_certificates_of_clients(self):
        tls = Setup()
        self.check_tls(tls, "yes", TLS_CERT=tls.client.path, TLS_KEY=tls.client.key)

    def test_cluster_clients_of_a_spread_cluster(self):
        """node-redis must meet a leaving node within two election timeouts, also on a busy machine."""
        cluster = self.enterContext(Spread("--cluster-enabled", "yes", cores=(1, 2, 1), election_ms=2500))
        cluster.wait_settled()
        self.start_all(cluster.nodes, "cluster")

        cluster.add(cores=2)
        cluster.wait_settled()
        self.all_go_on("a join")

        self.assertEqual(cluster[0].call("CLUSTER", "DRAIN").value, b"OK")
        self.assertTrue(eventually(lambda: share(cluster[0]) == 0, 30))
        self.all_go_on("a drain")
        self.assertEqual(cluster[0].call("CLUSTER", "DRAIN", "CANCEL").value, b"OK")

        for node in cluster:
            node.end()
            self.all_go_on("a stop")
            node.start()
            cluster.wait_settled()
            self.all_go_on("a restart")
        self.assertEqual(self.seen("error"), {})
        self.check_writes(cluster[0])


if __name__ == "__main__":
    run()
