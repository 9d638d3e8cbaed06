#!/usr/bin/python3
"""Two nodes with keys, and a witness."""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e import cluster_commands                                               # noqa: E402
from e2e.cluster_commands import OK, RECOVER, ask, info, pairs, probes, tool   # noqa: E402
from e2e.cluster_nodes import VERSION, Cluster                                 # noqa: E402
from support.fixture import eventually, run                                    # noqa: E402
from support.resp import plain                                                 # noqa: E402

WITNESS = ("--cluster-witness", "yes")
NO_WITNESS = ("--cluster-witness", "no")


def node_line(asked, seat):
    return dict(field.split("=") for field in info(asked)[f"node{seat}"].split(","))


class Case(cluster_commands.Case):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 60))

    def begin(self, *options, own=(), **more):
        """The witness has the highest seat, which a hand-over prefers."""
        self.cluster = self.enterContext(Cluster(*options, start=False, **more))
        self.witness = self.cluster[2]
        self.witness.options += [*WITNESS, *own]
        self.settle()

    def settle(self):
        super().settle()
        self.assertIsNot(self.leader, self.witness)
        self.follower, = self.cluster.others(self.leader, self.witness)

    def write(self, node, name, count=200, size=10):
        with node.client(60) as client:
            replies = client.pipeline([("SET", f"{name}:{i}", "x" * size) for i in range(count)])
        self.assertEqual(set(map(plain, replies)), {OK})


class Losses(Case):
    def test_each_node_can_be_lost_with_its_disk(self):
        self.begin("--partitions", 8, cores=(2, 1, 2))
        for turn, role in enumerate(("leader", "follower", "witness")):
            victim = getattr(self, role)
            self.write(self.witness, f"before{turn}")
            victim.kill()
            victim.wipe()
            leader = self.cluster.wait_leader()
            self.write(leader, f"after{turn}")
            self.assertEqual(ask(leader, "DBSIZE"), 400 * (turn + 1))
            self.settle()

    def test_the_witness_feeds_a_node_that_has_missed_writes(self):
        self.begin("--partitions", 8, cores=(2, 2, 1))
        self.follower.kill()
        self.write(self.leader, "key")
        self.assertEqual(ask(self.leader, "SAVE"), OK)
        self.assertEqual(ask(self.leader, "MSET a 1 b 2 c 3"), OK)
        self.leader.kill()
        self.follower.start()
        self.assertIs(self.cluster.wait_leader(), self.follower)
        self.assertEqual(ask(self.follower, "DBSIZE"), 203)
        self.assertIn("this witness is elected", self.witness.log())
        self.assertNotIn("this node leads", self.witness.log())

    def test_the_witness_has_all_data_when_both_others_are_lost(self):
        self.begin(election_ms=300)
        self.follower.kill()
        self.write(self.cluster.wait_leader(), "key")
        self.leader.kill()
        self.wait(lambda: info(self.witness)["leader_node"] == "-1")
        self.assertIn(b"--cluster-witness no", ask(self.witness, RECOVER))
        self.check_tool(1, "--cluster-witness no", self.witness, "recover", "--yes")
        self.witness.end()
        self.witness.start(*NO_WITNESS)
        self.witness.wait_log("this node has a vote")
        self.wait(lambda: tool(self.witness, "recover", "--yes")[0] == 0)
        self.assertIs(self.cluster.wait_leader(), self.witness)
        self.assertEqual(ask(self.witness, "DBSIZE"), 200)

    def test_two_nodes_swap_their_roles(self):
        self.begin()
        self.write(self.leader, "key")
        self.witness.end()
        self.witness.options += NO_WITNESS
        self.witness.start()
        self.cluster.wait_ready()
        self.follower.end()
        self.follower.options += WITNESS
        self.witness, former = self.follower, self.witness
        self.settle()
        self.assertEqual(info(self.witness, "keyspace"), {})
        self.leader.kill()
        self.assertIs(self.cluster.wait_leader(), former)
        self.assertEqual(ask(former, "DBSIZE"), 200)


class Clients(Case):
    def test_the_leader_answers_all_reads(self):
        self.begin(secret=True)
        with self.witness.client() as client:
            for line, reply in (("READONLY", OK), ("SET a 1", OK), ("GET a", b"1"), ("DBSIZE", 1),
                                ("KEYS *", [b"a"]), ("MULTI", OK), ("GET a", b"QUEUED"),
                                ("EXEC", [b"1"]), ("EVAL return(7) 0", 7)):
                self.assertEqual(ask(client, line), reply, line)
            self.assertEqual(info(self.witness, "keyspace"), {})
            for line in ("MULTI", "MSET b 1 c 2", "CONFIG SET slowlog-max-len 77", "EXEC"):
                ask(client, line)
        self.wait(lambda: ask(self.witness, "CONFIG GET slowlog-max-len")[1] == b"77")

        self.assertEqual(ask(self.leader, "CONFIG SET requirepass secret"), OK)
        self.wait(lambda: b"NOAUTH" in ask(self.witness, "GET a"))
        for node in self.cluster:
            node.password = "secret"
        self.assertEqual(ask(self.leader, "SAVE"), OK)
        self.witness.end()
        self.witness.wipe()
        self.witness.start()
        self.cluster.wait_ready()
        with self.witness.client() as client:
            self.assertIn(b"NOAUTH", ask(client, "GET a"))
        self.assertEqual(ask(self.witness, "GET a"), b"1")

    def test_nobody_offers_it_as_a_replica(self):
        self.begin("--cluster-enabled", "yes")
        holders = {self.leader.port, self.follower.port}
        for node in self.cluster:
            (_, _, *nodes), = ask(node, "CLUSTER SLOTS")
            self.assertEqual({port for _, port, *_ in nodes}, holders)
            shard, = ask(node, "CLUSTER SHARDS")
            self.assertEqual({pairs(one)[b"port"] for one in pairs(shard)[b"nodes"]}, holders)
            self.assertEqual(len(ask(node, f"CLUSTER REPLICAS {nodes[0][2].decode()}")), 1)
            lines = [line for line in ask(node, "CLUSTER NODES").decode().splitlines()
                     if self.witness.name in line]
            self.assertEqual([line.split()[2] for line in lines],
                             ["myself,noflags"] * (node is self.witness))
            replica, = ask(node, "SENTINEL REPLICAS mymaster")
            self.assertEqual(int(pairs(replica)[b"port"]), self.follower.port)
            master = pairs(ask(node, "SENTINEL MASTER mymaster"))
            self.assertEqual((master[b"num-slaves"], master[b"num-other-sentinels"]), (b"1", b"2"))
            self.assertEqual([node_line(node, seat)["witness"] for seat in range(3)], list("001"))
            self.assertEqual(info(node)["cluster_version"], str(VERSION))
            self.check_tool(0, f"{self.witness.name} +witness .* none", node)
        self.assertEqual([int(port) for _, port, _ in ask(self.leader, "ROLE")[2]],
                         [self.follower.port])
        self.assertEqual(info(self.leader)["connected_slaves"], "1")
        self.assertEqual(info(self.witness)["replica_announced"], "0")
        self.assertIn(b"holds no keys", ask(self.witness, "CLUSTER COUNTKEYSINSLOT 1"))
        self.assertEqual(probes("--port", self.witness.port), [0, 0])

        self.assertIn(b"is a witness", ask(self.witness, "CLUSTER FAILOVER"))
        self.check_tool(1, "is a witness", self.follower, "hand-over", self.witness.name)
        self.assertEqual(ask(self.witness, "FAILOVER"), OK)
        self.assertIs(self.cluster.wait_leader(), self.follower)

        with self.follower.client() as client:
            self.assertEqual(ask(client, "SET a 1"), OK)
            self.assertEqual(ask(client, "WAITAOF 1 2 0"), [1, 2])
            self.assertEqual(ask(client, "WAIT 1 0"), 1)
            self.assertLess(ask(client, "WAIT 2 100"), 2)


class Resources(Case):
    def test_its_limit_evicts_nothing_and_rewrites_free_its_disk(self):
        self.begin("--durability-segment-size", "1mb", "--maxmemory-policy", "allkeys-random",
                   "--maxmemory", "200mb", own=("--maxmemory", "16mb"), cores=(4, 4, 1))

        def log_size():
            return int(info(self.witness, "persistence")["aof_current_size"])

        self.write(self.leader, "key", count=300, size=100000)
        self.wait(lambda: node_line(self.leader, 2)["behind"] == "0")
        self.assertEqual(ask(self.witness, "DBSIZE"), 300)
        self.assertEqual(node_line(self.leader, 2)["flags"], "none")
        self.assertLess(int(info(self.witness, "memory")["used_memory_dataset"]), 1 << 20)

        # What follows a rewrite is too little for the next one on any core of the leader.
        self.wait(lambda: not self.witness.call("BGREWRITEAOF").is_error())   # one may be under way
        self.wait(lambda: log_size() <= 6 << 20)
        self.write(self.leader, "key", count=8000, size=1000)
        self.wait(lambda: log_size() > 6 << 20)
        self.assertEqual(ask(self.witness, "FLUSHALL"), OK)
        self.wait(lambda: log_size() <= 6 << 20)


class WrongOptions(Case):
    def test_too_many_witnesses_are_named(self):
        with Cluster(*WITNESS) as cluster:
            for node in cluster:
                node.wait_log("3 of 3 nodes are witnesses, so NO NODE CAN LEAD")
                node.wait_log("this node has a vote")
            self.wait(lambda: cluster[0].complains(b"none can lead"))
            self.check_tool(4, "NO NODE CAN LEAD", cluster[0])
            cluster[1].end()
            cluster[1].start(*NO_WITNESS)
            self.assertIs(cluster.wait_leader(), cluster[1])
            cluster[1].wait_log("2 of 3 nodes are witnesses")
            self.check_tool(3, "Restart 1 of them with --cluster-witness no", cluster[1])

    def check_refusal(self, node, reason, *options):
        node.start(*WITNESS, *options)
        self.assertEqual(node.wait_exit(60), 1)
        self.assertIn(reason, node.log())

    def test_only_a_member_with_one_leader_can_be_one(self):
        with Cluster(start=False) as cluster:
            node = cluster[0]
            self.check_refusal(node, "not a spread one", "--cluster-leaders", "spread",
                               "--cluster-copies", 1, "--durability", "none")
            self.check_refusal(node, "not a spread one", "--cluster-leaders", "spread")
            member, node.options = node.options, ["--durability", "sync"]
            self.check_refusal(node, "a single node cannot be a witness")
            node.start()
            node.wait_ready()
            self.assertEqual(ask(node, "SET a 1"), OK)
            node.end()
            self.check_refusal(node, "a single node's data", *member)
            node.start()
            node.wait_ready()
            self.assertEqual(ask(node, "GET a"), b"1")


if __name__ == "__main__":
    run()
