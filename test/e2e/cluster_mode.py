#!/usr/bin/python3
"""A single server by default, a cluster of cores when asked: what clients see of each."""

import os
import pathlib
import sys
import tarfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp, stored                                  # noqa: E402
from support.fixture import ServerCase, run, start_server         # noqa: E402
from support.resp import OK, error, number, plain                 # noqa: E402
from support.server import PATIENCE                               # noqa: E402

DISABLED = error("ERR This instance has cluster support disabled")
RELEASED = pathlib.Path(__file__).resolve().parent / "data" / "4e293eb-log-2.tar.xz"


def nodes_of(client):
    """The nodes of CLUSTER SLOTS, each once, in the order of their ports."""
    by_port = {node[1]: node for _, _, node in plain(client.call("CLUSTER", "SLOTS"))}
    return [by_port[port] for port in sorted(by_port)]


class PlainClients(ServerCase):
    """What these clients ask of a server with default settings."""

    def test_everything_says_that_it_is_no_cluster(self):
        for command in ("CLUSTER INFO", "CLUSTER SHARDS", "CLUSTER MYID", "CLUSTER KEYSLOT k",
                        "CLUSTER COUNTKEYSINSLOT 1", "READONLY", "READWRITE", "ASKING"):
            self.check(DISABLED, *command.split())
        self.assertEqual(plain(self.client.call("CONFIG", "GET", "cluster-enabled"))[1], b"no")

    def test_rueidis(self):
        """It becomes a plain client when CLUSTER SLOTS fails with these words."""
        client = self.connect(protocol=3)
        self.check(OK, "CLIENT", "TRACKING", "ON", "OPTIN", client=client)
        self.check(DISABLED, "CLUSTER", "SLOTS", client=client)
        self.check(OK, "MSET", "a", "1", "b", "2")
        self.assertEqual(plain(client.call("MGET", "a", "b")), [b"1", b"2"])

    def test_stackexchange_redis(self):
        """Before 2.7.20 it takes any server that answers CLUSTER NODES for a cluster."""
        self.assertEqual(plain(self.client.call("CONFIG", "GET", "databases"))[1], b"16")
        self.check_error("ERR unknown command", "SENTINEL", "MASTERS")
        self.assertEqual(self.info("replication")["role"], "master")
        self.assertEqual(self.info("server")["redis_mode"], "standalone")
        self.check(DISABLED, "CLUSTER", "NODES")

    def test_redis_commander(self):
        """It keeps its database number only if INFO denies a cluster."""
        self.assertEqual(self.info("cluster")["cluster_enabled"], "0")
        self.check(OK, "SELECT", "3")

    def test_django_channels(self):
        """It publishes to a group without waiting for the answer to its SUBSCRIBE."""
        for i in range(100):
            with self.server.client() as member:
                member.call("PING")
                member.send("SUBSCRIBE", f"group{i}")
                self.check(number(1), "PUBLISH", f"group{i}", "hello")
                self.assertEqual([plain(member.read())[2] for _ in range(2)], [1, b"hello"])

    def test_perl_redis(self):
        """It reconnects after an orderly close. After a reset, where recv raises, it dies."""
        killed, idle = self.connect(), self.connect()
        self.check(number(1), "CLIENT", "KILL", "ID", killed.call("CLIENT", "ID").value)
        self.assertEqual(killed.sock.recv(1), b"")
        self.check(OK, "CONFIG", "SET", "timeout", "1")
        self.assertEqual(idle.sock.recv(1), b"")
        self.check(OK, "CONFIG", "SET", "timeout", "0", client=self.connect())


class Default(unittest.TestCase):
    def setUp(self):
        self.server = start_server("--durability", "none", cores=1)
        self.addCleanup(self.server.stop)

    def starts_as_cluster(self, *options):
        self.server.end()
        self.server.restart(*options)
        with self.server.client() as client:
            enabled = client.call("CLUSTER", "SLOTS") != DISABLED
            self.assertEqual(plain(client.call("CONFIG", "GET", "cluster-enabled"))[1],
                             b"yes" if enabled else b"no")
        return enabled

    def test_a_new_directory_keeps_no(self):
        self.assertTrue(self.starts_as_cluster("--cluster-enabled", "yes"))
        self.server.cores = 2   # rewrites the directory's description
        self.assertFalse(self.starts_as_cluster())
        self.assertFalse(self.starts_as_cluster())

    def test_a_directory_of_an_earlier_version_keeps_yes(self):
        with tarfile.open(RELEASED) as archive:
            archive.extractall(self.server.directory)
        self.assertTrue(self.starts_as_cluster(*stored.OPTIONS))   # moves from 2 cores to 1
        self.assertFalse(self.starts_as_cluster(*stored.OPTIONS, "--cluster-enabled", "no"))
        self.assertTrue(self.starts_as_cluster(*stored.OPTIONS))
        self.assertEqual(self.server.stderr().count("yes, because an earlier version"), 2)

    def test_core_port_base_means_yes_unless_told_otherwise(self):
        path = pathlib.Path(self.server.directory, "gofish.conf")
        path.write_text(f"core-port-base {self.server.port + 1}\n")
        self.assertTrue(self.starts_as_cluster("--config", path))
        self.assertIn("yes, because core-port-base is set", self.server.stderr())
        self.assertFalse(self.starts_as_cluster("--config", path, "--cluster-enabled", "no"))
        with self.server.client() as client:
            self.assertEqual(client.call("CONFIG", "REWRITE"), OK)
        self.assertFalse(self.starts_as_cluster("--config", path))


class Announced(ServerCase):
    cores = 2
    options = ("--cluster-enabled", "yes", "--cluster-announce-ip", "192.0.2.7",
               "--cluster-announce-port", "7000", "--cluster-announce-hostname", "db.example")

    def test_slots_shards_and_nodes(self):
        ip, name = b"192.0.2.7", b"db.example"
        client = self.connect(protocol=3)
        for preferred, endpoint, others in (
                ("ip", ip, {b"hostname": name}), ("hostname", name, {b"ip": ip}),
                ("unknown-endpoint", None, {b"ip": ip, b"hostname": name})):
            self.check(OK, "CONFIG", "SET", "cluster-preferred-endpoint-type", preferred)
            nodes = nodes_of(client)
            self.assertEqual([(node[0], node[1], node[3]) for node in nodes],
                             [(endpoint, 7000, others), (endpoint, 7001, others)])
            node = plain(client.call("CLUSTER", "SHARDS"))[1][b"nodes"][0]
            self.assertEqual([node[field] for field in (b"ip", b"port", b"hostname", b"endpoint")],
                             [ip, 7001, name, endpoint or b""])
        self.assertIn(b" 192.0.2.7:7001@0,db.example ", self.client.call("CLUSTER", "NODES").value)

    def test_what_is_no_host_is_refused(self):
        for option in ("cluster-announce-ip", "cluster-announce-hostname"):
            for value in ("a b", "a,b", "a" * 256):
                self.check_error("ERR CONFIG SET failed", "CONFIG", "SET", option, value)


class CorePorts(ServerCase):
    """Core 0 owns the key e, core 1 the keys f and b."""

    cores = 2
    options = ("--cluster-enabled", "yes", "--notify-keyspace-events", "EA")

    def nodes(self):
        nodes = [resp.Client(node[1], timeout=10 * PATIENCE) for node in nodes_of(self.client)]
        self.clients += nodes
        return nodes

    def answers(self, *words):
        """Of core 0, core 1 and the main port."""
        return [plain(client.call(*words)) for client in (*self.nodes(), self.client)]

    def test_info_keyspace(self):
        self.check(OK, "MSET", "f", 1, "e", 1, "b", 1)
        for text, keys in zip(self.answers("INFO", "keyspace"), (1, 2, 3)):
            self.assertIn(b"db0:keys=%d," % keys, text)

    def test_pubsub(self):
        self.nodes()[1].pipeline([("SUBSCRIBE", "a"), ("PSUBSCRIBE", "p*"), ("SSUBSCRIBE", "a")])
        self.assertEqual(self.answers("PUBSUB", "NUMPAT"), [0, 1, 1])
        for kind in ("", "SHARD"):
            self.assertEqual(self.answers("PUBSUB", kind + "CHANNELS", "a"), [[], [b"a"], [b"a"]])
            self.assertEqual(self.answers("PUBSUB", kind + "NUMSUB", "a"),
                             [[b"a", 0], [b"a", 1], [b"a", 1]])

    def test_the_owner_of_a_key_tells_of_it(self):
        listeners = [*self.nodes(), self.connect()]
        for listener in listeners:
            for event in ("rename_from", "rename_to", "expired"):
                listener.call("SUBSCRIBE", f"__keyevent@0__:{event}")
        self.client.pipeline([("SET", "f", 1), ("RENAME", "f", "e"), ("SET", "b", 1, "PX", 1)])
        for listener, keys in zip(listeners, ([b"e"], [b"f", b"b"], [b"f", b"e", b"b"])):
            self.assertCountEqual([plain(listener.read())[2] for _ in keys], keys)
        for listener in listeners:
            self.assertEqual(plain(listener.call("PING")), [b"pong", b""])

    def test_ssubscribe_across_slots(self):
        crossed = b"CROSSSLOT Keys in request don't hash to the same slot"
        self.check(error(crossed), "SSUBSCRIBE", "x", "y", client=self.nodes()[0])
        self.assertFalse(self.nodes()[0].call("SSUBSCRIBE", "{b}x", "{b}y").is_error())
        self.assertFalse(self.client.call("SSUBSCRIBE", "x", "y").is_error())


if __name__ == "__main__":
    run()
