#!/usr/bin/python3
"""sentinel-port and balancer-port, and what a follower says about itself.

The requests are those that Lettuce, Jedis and StackExchange.Redis send.
"""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_nodes import Cluster, Node                 # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.resp import Client, plain                      # noqa: E402
from support.server import PATIENCE, free_port              # noqa: E402

OK = b"OK"
HOST = b"127.0.0.1"
SENTINEL, BALANCER = 3, 4   # above a node's main port


def ask(client, line):
    return plain(client.call(*line.split()))


def pairs(items):
    return dict(zip(items[::2], items[1::2]))


def info(client, section):
    lines = ask(client, f"INFO {section}").decode().splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def address(node, above=0):
    return b"%s %d" % (HOST, node.port + above)


class Case(unittest.TestCase):
    options, password = (), None

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(*cls.options, cores=(2, 1, 2), password=cls.password, secret=True,
                              election_ms=500, start=False)
        cls.addClassCleanup(cls.cluster.stop)
        for node in cls.cluster:
            node.options += ["--sentinel-port", node.port + SENTINEL,
                             "--balancer-port", node.port + BALANCER]

    def setUp(self):
        def all_agree():
            self.leader = self.cluster.wait_leader()
            named = [HOST, b"%d" % self.leader.port]
            return all(ask(node, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster") == named and
                       info(node, "replication")["master_failover_state"] == "no-failover" and
                       ask(node, "INFO replication").count(b"connected=1,votes=1,flags=none") == 3
                       for node in self.cluster)

        self.cluster.start()
        self.cluster.wait_ready()
        self.assertTrue(eventually(all_agree, 30))
        self.follower, self.other = self.cluster.others(self.leader)

    def connect(self, node, above, *lines):
        client = self.enterContext(Client(node.port + above, timeout=30 * PATIENCE))
        for line in lines:
            self.assertFalse(client.call(*line.split()).is_error(), line)
        return client

    def hear(self, listener, channel, part):
        """Reads up to a message with `part` in it, and gives the channels of all that it read."""
        heard = []
        while True:
            *_, name, message = plain(listener.read())
            heard.append(name)
            if name == channel and part in message:
                return heard


class OpenSentinel(Case):
    password = "data"

    def test_it_is_a_sentinel_and_nothing_else(self):
        for node in self.leader, self.follower:
            client = self.connect(node, SENTINEL, "CLIENT SETNAME a", "CLIENT SETINFO LIB-NAME b")
            self.assertEqual(ask(client, "ROLE"), [b"sentinel", [b"mymaster"]])
            self.assertEqual(info(client, "server")["redis_mode"], "sentinel")
            self.assertEqual(info(client, "replication"), {})
            self.assertEqual(info(client, "")["master0"], "name=mymaster,status=ok,"
                             f"address={self.leader.name},slaves=2,sentinels=3")
            others = map(pairs, ask(client, "SENTINEL SENTINELS mymaster"))
            self.assertEqual([int(other[b"port"]) for other in others],
                             [other.port + SENTINEL for other in self.cluster.others(node)])
            self.assertEqual(pairs(ask(client, "SENTINEL MASTER mymaster"))[b"port"],
                             b"%d" % self.leader.port)
            for line in ("GET k", "SET k v", "CONFIG GET requirepass", "CLIENT LIST", "MULTI",
                         "EXEC", "EVAL return 0", "PUBLISH +switch-master x", "MONITOR", "SHUTDOWN",
                         "CLIENT TRACKING ON", "SSUBSCRIBE a", "FAILOVER", "CLUSTER NODES"):
                self.assertRegex(ask(client, line), b"^ERR unknown command", line)
            self.assertRegex(ask(client, "SENTINEL FAILOVER mymaster"), b"^NOPERM")
            hello = ask(client, "HELLO 3")
            self.assertEqual((hello[b"mode"], hello.get(b"role")), (b"sentinel", None))
            self.assertEqual(info(node, "server")["redis_mode"], "standalone")

    def test_it_hears_nothing_of_the_data(self):
        listener = self.connect(self.leader, SENTINEL, "PSUBSCRIBE *", "SUBSCRIBE news")
        self.assertEqual(ask(self.leader, "PUBLISH news private"), 0)
        self.assertEqual(ask(self.leader, "PUBSUB CHANNELS"), [])
        self.assertEqual(ask(listener, "PUNSUBSCRIBE"), [b"punsubscribe", b"*", 1])

    def test_its_clients_cannot_take_much_memory(self):
        client = self.connect(self.leader, SENTINEL, *(f"SUBSCRIBE {i}" for i in range(128)))
        self.assertIn(b"too many subscriptions", ask(client, "PSUBSCRIBE more"))
        client.send_raw(b"*2\r\n$4\r\nPING\r\n$100000\r\n")
        self.assertIn(b"Protocol error", client.read().value)

    def test_subscribers_hear_a_hand_over_on_every_node(self):
        listeners = [self.connect(node, SENTINEL, *lines) for node in self.cluster
                     for lines in (["PSUBSCRIBE *"], ["HELLO 3", "SUBSCRIBE +switch-master"])]
        self.assertEqual(ask(self.follower, "CLUSTER FAILOVER"), OK)
        for listener in listeners:
            self.hear(listener, b"+switch-master", b" " + address(self.follower))

    def test_subscribers_hear_a_crash_and_the_return(self):
        listener = self.connect(self.follower, SENTINEL, "PSUBSCRIBE *")
        self.leader.kill()
        self.hear(listener, b"+switch-master", b"mymaster %s " % address(self.leader))
        self.hear(listener, b"+sdown", b"slave %s %s @ mymaster " %
                  (self.leader.name.encode(), address(self.leader)))
        self.leader.start()
        self.hear(listener, b"-sdown", address(self.leader, SENTINEL) + b" @ mymaster ")

    def test_a_deposed_leader_keeps_its_subscribers(self):
        listener = self.connect(self.leader, SENTINEL, "PSUBSCRIBE *")
        witness = self.connect(self.follower, SENTINEL, "SUBSCRIBE +sdown")
        self.leader.pause()
        self.addCleanup(self.leader.resume)
        self.hear(witness, b"+sdown", address(self.leader))
        self.cluster.wait_leader()
        listener.send_raw(b"PING\r\n")
        self.leader.resume()
        while plain(listener.read())[-2] != b"+switch-master":
            pass


class SentinelWithPassword(Case):
    options = ("--sentinel-password", "watch", "--sentinel-second-password", "next")

    def test_only_its_own_password_opens_it(self):
        client = self.connect(self.follower, SENTINEL)
        admin = self.connect(self.follower, 0, "CONFIG SET requirepass data")
        self.assertRegex(ask(client, "AUTH data"), b"^WRONGPASS")
        for line in "AUTH watch", "AUTH next":
            self.assertRegex(ask(self.connect(self.follower, 0), line), b"^WRONGPASS")
        self.assertEqual(plain(admin.call("CONFIG", "SET", "requirepass", "")), OK)
        self.assertRegex(ask(client, "SENTINEL MASTERS"), b"^NOAUTH")
        self.assertEqual(ask(client, "HELLO 3 AUTH default watch")[b"mode"], b"sentinel")
        ask(client, "RESET")
        self.assertRegex(ask(client, "PING"), b"^NOAUTH")

    def test_a_second_password_opens_it_too(self):
        client = self.connect(self.follower, SENTINEL, "AUTH next", "SENTINEL MASTERS")
        self.assertRegex(ask(client, "AUTH other"), b"^WRONGPASS")

    def test_it_orders_a_failover(self):
        client = self.connect(self.follower, SENTINEL, "AUTH watch")
        replies = client.pipeline([["SENTINEL", "FAILOVER", "mymaster"], ["ROLE"]])
        self.assertEqual([plain(replies[0]), plain(replies[1])[0]], [OK, b"sentinel"])
        self.cluster.wait_leader(self.leader)


class Roles(Case):
    def said(self, client):
        config = pairs(ask(client, "CONFIG GET replicaof slave-read-only"))
        fields = info(client, "replication")
        return (fields["role"], ask(client, "ROLE")[0], pairs(ask(client, "HELLO"))[b"role"],
                config[b"replicaof"], config[b"slave-read-only"], fields.get("slave_read_only"),
                fields["connected_slaves"])

    def test_a_follower_says_the_same_everywhere(self):
        for lines in (), ("WATCH k",):   # with a watch, HELLO goes to the leader
            self.assertEqual(self.said(self.connect(self.follower, 0, *lines)),
                             ("slave", b"slave", b"replica", address(self.leader), b"no", "0", "0"))

    def test_every_node_is_the_master_behind_a_balancer(self):
        for count, node in enumerate(self.cluster, 1):
            for lines in (), ("WATCH k",):
                client = self.connect(node, BALANCER, *lines)
                self.assertEqual(self.said(client),
                                 ("master", b"master", b"master", b"", b"no", None, "2"))
            self.assertEqual(info(client, "server")["redis_mode"], "standalone")
            self.assertEqual(ask(client, "INCR visits"), count)
            self.assertEqual(ask(client, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"),
                             [HOST, b"%d" % self.leader.port])


class Start(unittest.TestCase):
    def test_ports_that_cannot_work_are_refused(self):
        port = free_port(4)
        with start_server() as taken:
            for options, reason in (
                    (("--sentinel-port", port + 1), "needs peers"),
                    (("--balancer-port", port), "must differ"),
                    (("--balancer-port", taken.port), "balancer-port: cannot listen"),
                    (("--balancer-port", port + 3, "--core-port-base", port + 2), "include")):
                node = Node(port, options, cores=2)
                self.addCleanup(node.discard)
                node.start()
                self.assertNotEqual(node.wait_exit(), 0)
                self.assertIn(reason, node.log())

    def test_the_balancer_port_outlives_a_new_main_port(self):
        port = free_port(2)
        with start_server("--balancer-port", port) as server, server.client() as client:
            self.assertEqual(ask(client, f"CONFIG SET port {port + 1}"), OK)
            with Client(port) as balanced:
                self.assertEqual(ask(balanced, "PING"), b"PONG")


if __name__ == "__main__":
    run()
