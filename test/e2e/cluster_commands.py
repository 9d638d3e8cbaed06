#!/usr/bin/python3
"""The commands, probes and tools that show and steer a cluster."""

import os
import socket
import sys
import types
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_nodes import Cluster                                    # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server # noqa: E402
from support.resp import Client, plain                                   # noqa: E402

OK = b"OK"
HOST = b"127.0.0.1"
RECOVER = "CLUSTER RECOVER ACCEPT-DATA-LOSS"


def ask(node, line):
    return plain(node.call(*line.split()))


def pairs(items):
    return dict(zip(items[::2], items[1::2]))


def info(node, section="replication"):
    return dict(line.split(":", 1) for line in ask(node, f"INFO {section}").decode().split()[2:])


def tool(node, *words, stdin=b""):
    program = os.path.join(os.path.dirname(binary()), "tools", "cluster")
    status, output, errors = shell([program, "--port", node.port, "--timeout", 60, *words],
                                   stdin=stdin)
    return status, output + errors


def probes(*options, **environment):
    return [shell([binary(), probe, *options], environment=environment)[0]
            for probe in ("alive", "ready")]


class Case(unittest.TestCase):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 30))

    def settle(self):
        """Every node sees the same leader, and all nodes in good health. None is behind: a
        follower looks healthy until it hears of the leader's first commits."""
        def all_agree():
            self.leader = self.cluster.wait_leader()
            if sum(",behind=0," in line for line in info(self.leader).values()) < 3:
                return False
            return all(status == 0 and text.startswith(f"{self.leader.name} has led")
                       for status, text in map(tool, self.cluster))

        self.cluster.start()
        self.cluster.wait_ready()
        self.wait(all_agree)
        self.follower, self.other = self.cluster.others(self.leader)

    def check_tool(self, status, pattern, *words, **more):
        result = tool(*words, **more)
        self.assertEqual(result[0], status, result)
        self.assertRegex(result[1], pattern)


class SingleNode(Case):
    def test_probes_pass_a_password_and_a_pause(self):
        with start_server(password="secret") as server:
            with server.client() as client:
                ask(client, "AUTH secret")
                self.assertEqual(ask(client, "CLIENT PAUSE 600000 ALL"), OK)
            self.assertEqual(probes("--port", server.port), [0, 0])
            self.assertEqual(probes(GOFISH_PORT=str(server.port), GOFISH_BIND="* -::*"), [0, 0])
            server.end()
            self.assertEqual(probes("--port", server.port), [1, 1])
            path = os.path.join(server.directory, "socket")
            server.restart("--unixsocket", path)
            self.assertEqual(probes("--port", 0, "--unixsocket", path), [0, 0])

    def test_probes_get_in_above_maxclients(self):
        with start_server("--maxclients", 1, cores=1) as server:
            self.wait(lambda: ask(self.enterContext(server.client()), "PING") == b"PONG")
            for _ in range(200):   # more than the lobby keeps
                self.enterContext(server.client()).send("HEALTH")
            # A caller that stands still before it sends anything is refused, and calls again.
            self.wait(lambda: probes("--port", server.port) == [0, 0])
            self.wait(lambda: (said := tool(server))[0] == 1
                      and "not a node of a go-fish cluster" in said[1])
            with server.client() as client:
                self.assertIn(b"max number of clients", ask(client, "PING"))

    def test_tool_gives_up_on_a_node_that_hangs(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            node = types.SimpleNamespace(port=silent.getsockname()[1])
            self.check_tool(1, "does not answer", node, "--timeout", 1)

    def test_its_id_lasts_and_it_has_no_cluster(self):
        options = ("--cluster-enabled", "yes", "--durability", "async")
        with start_server(*options, cores=1) as server:
            with server.client() as client:
                before = ask(client, "CLUSTER MYID")
                self.assertEqual(ask(client, "ROLE"), [b"master", 0, []])
                self.assertIn(b"requires connected replicas", ask(client, "FAILOVER"))
                self.assertIn(b"not part of a cluster", ask(client, RECOVER))
            self.check_tool(1, "not a node of a go-fish cluster", server)
            for words in (["forget"], ["forget", "x"], ["status", "x:1"], ["x"], ["--x"],
                          ["--timeout", 0]):
                self.check_tool(2, "cluster: ", server, *words)
            server.end()
            server.restart(*options)
            with server.client() as client:
                self.assertEqual(ask(client, "CLUSTER MYID"), before)


class ThreeNodes(Case):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster("--cluster-enabled", "yes", "--durability", "async",
                              "--sentinel-master-name", "fish", cores=(2, 1, 3))
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.settle()

    def lead(self, node):
        if node is not self.leader:
            self.assertEqual(ask(node, "CLUSTER FAILOVER"), OK)
        self.settle()
        self.assertIs(self.leader, node)

    def test_roles(self):
        role, _, replicas = ask(self.leader, "ROLE")
        self.assertEqual((role, [int(replica[1]) for replica in replicas]),
                         (b"master", [self.follower.port, self.other.port]))
        self.assertEqual(ask(self.follower, "ROLE")[:4],
                         [b"slave", HOST, self.leader.port, b"connected"])
        self.assertEqual(ask(self.leader, "HELLO 3")[b"role"], b"master")
        self.assertEqual(ask(self.follower, "HELLO 3")[b"role"], b"replica")
        ours, theirs = info(self.leader), info(self.follower)
        self.assertEqual((ours["connected_slaves"], theirs["master_link_status"]), ("2", "up"))
        self.assertIn(f"port={self.other.port},state=online", ours["slave1"])
        self.assertEqual(ours["master_replid"], theirs["master_replid"])
        self.assertEqual(ours["own_node"], theirs["leader_node"])
        self.assertEqual(info(self.follower, "persistence")["loading"], "0")
        self.assertEqual(probes("--port", self.other.port, "--peers", self.cluster.peers), [0, 0])
        self.check_tool(0, f"{self.leader.name} +leader", self.follower, "status")
        self.check_tool(0, "leads already", self.follower, "hand-over", self.leader.name)

    def test_refusals(self):
        for line, reason in (
                ("REPLICAOF NO ONE", b"Use FAILOVER"), ("CLUSTER RESET", b"--peers"),
                ("FAILOVER ABORT", b"No failover"), ("FAILOVER TO", b"syntax"),
                ("FAILOVER TIMEOUT 0", b"greater than 0"), ("CLUSTER FAILOVER", b"to a replica"),
                (f"FAILOVER TO 127.0.0.1 {self.leader.port}", b"not a replica"),
                ("CLUSTER FORGET x", b"Unknown node"), ("CLUSTER FORGET :", b"Unknown node"),
                (f"CLUSTER FORGET {self.other.name}", b"is connected"),
                ("CLUSTER RECOVER now", b"syntax"), (RECOVER + " FORCE", b"has a leader"),
                ("SENTINEL MASTER mymaster", b"No such master")):
            self.assertIn(reason, ask(self.leader, line), line)
        with self.leader.client() as client:
            replies = client.pipeline([["MULTI"], ["FAILOVER"], ["WAIT", 9, 0], ["EXEC"]])
            self.assertEqual([reply.kind for reply in replies[-1].value], ["-", ":"])
        self.check_tool(1, "nothing to recover", self.follower, "recover", "--yes")

    def test_all_nodes_give_one_map_whoever_leads(self):
        ids = set()
        for leader in self.cluster:
            self.lead(leader)
            ranges = ask(leader, "CLUSTER SLOTS")
            self.assertEqual(ask(self.follower, "CLUSTER SLOTS"), ranges)
            self.assertEqual([slot for first, last, *_ in ranges
                              for slot in range(first, last + 1)], list(range(16384)))
            ids |= {(node[1], node[2]) for entry in ranges for node in entry[2:]}
            lines = ask(self.other, "CLUSTER NODES").decode().splitlines()
            masters = [line.split()[0] for line in lines if "master" in line]
            self.assertEqual((len(lines), len(masters)), (6, leader.cores))
            self.assertEqual(sum(len(ask(leader, f"CLUSTER REPLICAS {master}"))
                                 for master in masters), 6 - leader.cores)
            self.assertEqual(sum(len(shard[3]) for shard in ask(leader, "CLUSTER SHARDS")), 6)
            several = self.follower if self.follower.cores > 1 else self.other
            with Client(several.port + 1) as client:
                for key in "abcdef":
                    slot = ask(client, f"CLUSTER KEYSLOT {key}")
                    port = next(entry[2][1] for entry in ranges if slot <= entry[1])
                    self.assertEqual(ask(client, f"GET {key}"),
                                     b"MOVED %d %s:%d" % (slot, HOST, port))
        self.assertEqual(len(ids), 6)
        for port, node_id in ids:
            with Client(port) as client:
                self.assertEqual(ask(client, "CLUSTER MYID"), node_id)
        self.assertIn("All 16384 slots covered", shell(
            ["redis-cli", "--cluster", "check", f"127.0.0.1:{self.leader.port + 1}"])[1])

    def test_sentinel(self):
        master = pairs(ask(self.other, "SENTINEL MASTERS")[0])
        self.assertEqual([master[name] for name in (b"name", b"flags", b"quorum")],
                         [b"fish", b"master", b"2"])
        for word, without in (("REPLICAS", self.leader), ("SENTINELS", self.other)):
            nodes = map(pairs, ask(self.other, f"SENTINEL {word} fish"))
            self.assertEqual([int(node[b"port"]) for node in nodes],
                             [node.port for node in self.cluster.others(without)])
        self.assertIn(b"OK 3 usable", ask(self.other, "SENTINEL CKQUORUM fish"))
        self.assertEqual(len({ask(node, "SENTINEL MYID") for node in self.cluster}), 3)
        listeners = [self.enterContext(node.client()) for node in self.cluster]
        for listener in listeners:
            ask(listener, "SUBSCRIBE +switch-master")
        self.assertEqual(ask(self.follower, "SENTINEL FAILOVER fish"), OK)
        port = self.cluster.wait_leader(self.leader).port
        for listener in listeners:
            self.assertEqual(plain(listener.read())[2],
                             b"fish %s %d %s %d" % (HOST, self.leader.port, HOST, port))
            ask(listener, "UNSUBSCRIBE")
            self.assertEqual(ask(listener, "SENTINEL GET-MASTER-ADDR-BY-NAME fish"),
                             [HOST, b"%d" % port])

    def test_wait_counts_the_followers_that_have_the_write(self):
        client = self.enterContext(self.follower.client())
        self.assertEqual(ask(client, "WAITAOF 1 2 0"), [1, 2])
        self.other.pause()
        self.addCleanup(self.other.resume)
        ask(client, "SET a 1")
        self.assertEqual(ask(client, "WAIT 1 0"), 1)
        self.wait(lambda: ask(client, "WAIT 2 20") == 1)   # the leader also logs by itself
        client.send("WAIT", 2, 0)
        self.other.resume()
        self.assertEqual(plain(client.read()), 2)

    def test_an_endless_wait_ends_with_its_client_or_its_leader(self):
        def blocked(count):
            self.wait(lambda: info(self.leader, "clients")["blocked_clients"] == str(count))

        client = self.enterContext(self.leader.client())
        client.send("WAIT", 3, 0)
        for node in (self.leader, self.follower):
            with node.client() as leaving:
                leaving.send("WAIT", 3, 0)
                blocked(2)
            blocked(1)
        self.check_tool(0, "in office", self.follower, "hand-over", self.other.name)
        self.assertLess(plain(client.read()), 3)
        self.settle()
        self.assertIn(b"UNBLOCKED the leader has changed", ask(client, "WAIT 1 0"))
        self.assertEqual(ask(client, "WAIT 2 0"), 2)

    def test_a_forgotten_node_may_return(self):
        lost = self.other
        lost_id = ask(lost, "SENTINEL MYID")
        lost.kill()
        self.wait(lambda: b"slave,fail" in ask(self.leader, "CLUSTER NODES"))
        self.check_tool(3, f"{lost.name} +DOWN .* yes", self.leader)
        self.assertIn(b"not fit", ask(self.leader, f"FAILOVER TO 127.0.0.1 {lost.port} TIMEOUT 9"))
        self.assertEqual(self.follower.call("CLUSTER", "FORGET", lost_id).value, OK)
        self.check_tool(0, "no vote", self.follower, "forget", lost.name)
        self.wait(lambda: lost_id not in ask(self.leader, "CLUSTER NODES"))
        self.settle()
        self.assertEqual(ask(lost, "SENTINEL MYID"), lost_id)


class LostMajority(Case):
    def test_five_nodes_survive_a_third_loss_if_two_are_forgotten(self):
        cluster = self.enterContext(Cluster(size=5))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        *lost, third, last = cluster.others(leader)
        for node in lost:
            node.kill()
        for node in lost:
            self.wait(lambda: tool(last, "forget", node.name)[0] == 0)
        third.kill()
        self.assertEqual(ask(last, "SET a 1"), OK)
        with last.client() as client:   # an endless WAIT does not keep the nodes from stopping
            client.send("WAIT", 2, 0)
            self.wait(lambda: info(leader, "clients")["blocked_clients"] == "1")
            last.end()

    def test_there_is_a_way_out_when_the_forgotten_node_returns_and_the_leader_is_lost(self):
        self.cluster = self.enterContext(Cluster(election_ms=300))
        self.settle()
        survivor, forgotten = self.follower, self.other
        forgotten.kill()
        self.wait(lambda: tool(survivor, "forget", forgotten.name)[0] == 0)
        self.assertEqual(ask(survivor, "SET a 1"), OK)
        self.leader.kill()
        forgotten.start()
        forgotten.wait_log("this node has a vote")
        self.wait(lambda: b"ask another" in ask(forgotten, RECOVER + " FORCE"))
        self.check_tool(0, "empty their", survivor, "recover", "--yes")
        self.assertEqual(ask(self.cluster.wait_leader(), "GET a"), b"1")

    def stop_all(self, size):
        self.cluster = self.enterContext(Cluster(size=size, cores=2, election_ms=600))
        self.cluster.wait_ready()
        self.wait(lambda: ask(self.cluster[0], "SET a old") == OK)
        for node in self.cluster:
            with node.client() as client:
                ask(client, "READONLY")
                self.wait(lambda: ask(client, "GET a") == b"old")
        for node in self.cluster:
            node.kill()

    def start(self, *nodes):
        for node in nodes:
            node.start()
            node.wait_log("this node has a vote")

    def recover(self, node, value):
        self.wait(lambda: ask(node, RECOVER + " FORCE") == OK)
        self.wait(node.leads)
        self.assertEqual(ask(node, f"SET a {value}"), OK)

    def check_yields(self, node):
        node.wait_log("THERE ARE TWO DATABASES")
        self.wait(lambda: node.complains(b"second database"))
        self.wait(lambda: not node.leads())
        self.assertRegex(ask(node, "SET a late"), b"^(CLUSTERDOWN|LOADING)")

    def test_only_one_of_two_survivors_recovers(self):
        self.stop_all(5)
        first, second = self.cluster[:2]
        self.start(first, second)
        self.recover(first, "first")
        second.wait_log("THERE ARE TWO DATABASES")
        self.assertIn(b"recovered already", ask(second, RECOVER + " FORCE"))
        self.check_tool(4, f"{first.name} +DOWN .* rival", second)
        self.assertEqual(ask(first, "GET a"), b"first")

    def test_two_recovered_nodes_that_meet_wait_for_the_operator(self):
        self.stop_all(3)
        first, second, _ = self.cluster
        self.start(first)
        self.recover(first, "first")
        first.kill()
        self.start(second)
        self.recover(second, "second")
        first.start()
        self.check_yields(first)
        self.check_yields(second)
        self.assertNotIn("this node leads", first.log())
        first.kill()
        first.wipe()
        first.start()
        self.assertEqual(ask(self.cluster.wait_leader(), "GET a"), b"second")

    def test_a_recovered_node_yields_to_the_majority_that_returns(self):
        self.stop_all(3)
        alone, *others = self.cluster
        self.start(alone)
        self.recover(alone, "alone")
        self.start(*others)
        self.check_yields(alone)
        self.assertEqual(ask(self.cluster.wait_leader(), "GET a"), b"old")

    def test_the_last_node_founds_a_new_cluster(self):
        self.cluster = self.enterContext(Cluster("--cluster-enabled", "yes", election_ms=500,
                                                 start=False))
        blank = self.cluster[0]
        blank.start()
        self.wait(lambda: probes("--port", blank.port) == [0, 1])
        self.assertIn(b"incomplete", ask(blank, RECOVER + " FORCE"))
        self.assertEqual(ask(blank, "SENTINEL MASTERS"), [])
        self.settle()
        survivor = self.follower
        ask(survivor, "MSET a 1 b 2")
        ask(survivor, "BGREWRITEAOF")
        self.wait(lambda: info(self.leader, "persistence")["aof_rewrite_in_progress"] == "0")
        self.assertEqual(ask(survivor, "WAIT 2 0"), 2)
        for node in (self.other, self.leader):
            node.kill()
            node.wipe()
        self.wait(lambda: b"cluster_state:fail" in ask(survivor, "CLUSTER INFO"))
        self.assertEqual(ask(survivor, "CLUSTER SLOTS")[0][:2], [0, 16383])
        self.assertIn(b"s_down,o_down,master", ask(survivor, "SENTINEL MASTER mymaster"))
        self.assertEqual(ask(survivor, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"),
                         [HOST, b"%d" % self.leader.port])
        self.wait(lambda: b"NOQUORUM 1" in ask(survivor, "SENTINEL CKQUORUM mymaster"))
        self.assertEqual(probes("--port", survivor.port), [0, 1])

        # As under Kubernetes: the survivor restarts, and a lost node returns with an empty disk.
        survivor.kill()
        survivor.start()
        self.other.start()
        self.wait(lambda: f"{survivor.name} has more" in tool(self.other, "recover")[1])
        self.check_tool(4, "NO LEADER", survivor)
        self.check_tool(1, "(?s)LOST.*nothing was changed", survivor, "recover", stdin=b"y\n")
        self.check_tool(0, "empty their", survivor, "recover", stdin=b"recover\n")
        self.assertIs(self.cluster.wait_leader(), survivor)
        self.other.kill()
        self.other.wipe()
        self.settle()
        self.assertEqual(ask(survivor, "FAILOVER"), OK)
        self.assertEqual(ask(survivor, "MGET a b"), [b"1", b"2"])


if __name__ == "__main__":
    run()
