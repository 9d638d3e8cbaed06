#!/usr/bin/python3
"""TLS between nodes: what a proxy between them sees and can change; new secrets and modes."""

import contextlib
import os
import socket
import ssl
import tempfile
import unittest

from cluster_nodes import Cluster
from cluster_peers import CHALLENGE, HELLO, Peer
from cluster_proxy import Proxy
from spread_nodes import Spread, info, share
from support import resp
from support.certificates import Certificate
from support.fixture import eventually, run
from support.server import PATIENCE

KEY, VALUE = b"a-key-to-hide", b"Value:0f:the:CLIENT"
CARD = b"hash-seed"
MARK = b"TLS1"
TLS_CHALLENGE, TLS_REQUEST, TLS_BEGIN = 8, 9, 10
HANDSHAKE, DATA = b"\x16\x03", b"\x17\x03"   # how records of TLS begin
SMALL = ("--partitions", 4, "--durability-segment-size", "1mb", "--loglevel", "verbose")


def answer(node, *words):
    with contextlib.suppress(OSError, resp.Closed):
        return node.call(*words)
    return None


def records(flow):
    """The beginnings of what must be records of TLS, after the plain frames."""
    if flow.seen.startswith(b"-"):   # a node that is stopping takes a hello for a command
        return
    at = len(HELLO) + 18 + 35 if flow.is_callers else 19 + 3
    while at + 5 <= len(flow.seen):
        yield bytes(flow.seen[at:at + 2])
        at += 5 + int.from_bytes(flow.seen[at + 3:at + 5], "big")


class Case(unittest.TestCase):
    def until(self, condition):
        self.assertTrue(eventually(condition, 60))

    def behind_proxy(self, cluster):
        self.proxy = self.enterContext(Proxy(cluster))
        self.cluster = self.enterContext(cluster)
        return cluster

    def start(self, *options, cores=1):
        self.behind_proxy(Cluster(*SMALL, *options, cores=cores, secret=True, start=False)).start()
        self.cluster.wait_ready()

    def use(self, nodes=None, size=16):
        """Each node writes, and the one before it reads that."""
        nodes = nodes or self.cluster.nodes
        for place, node in enumerate(nodes):
            key, value = KEY + b"%d" % place, VALUE + os.urandom(size)
            self.until(lambda: answer(node, "SET", key, value) == resp.status("OK"))
            self.until(lambda: answer(nodes[place - 1], "GET", key) == resp.bulk(value))

    def check_hidden(self):
        for text in (KEY, VALUE, CARD):
            self.assertFalse(self.proxy.has_seen(text), text)
        for flow in self.proxy.flows:
            self.assertLessEqual(set(records(flow)), {HANDSHAKE, DATA})

    def roll(self, *options):
        """The cluster serves at each step."""
        for node in self.cluster:
            node.end()
            self.use(self.cluster.others(node))
            node.options += options
            node.start()
            self.cluster.wait_ready()
            self.use()


class Recording(Case):
    def check_large_values(self):
        self.use(size=600_000)
        self.check_hidden()
        self.assertGreater(sum(len(flow.seen) for flow in self.proxy.flows), 3 * 600_000)

    def test_one_leader(self):
        self.start(cores=(2, 1, 2))
        for node in self.cluster:
            node.wait_log("the beacon is connected", 2)
        self.check_large_values()

    def test_spread_while_a_node_joins(self):
        for copies, driver in ((1, "auto"), (3, "epoll")):
            with self.subTest(copies=copies):
                cluster = self.behind_proxy(Spread(*SMALL, "--io-driver", driver, size=4, partitions=4,
                                                   cores=(1, 1, 1, 2), copies_count=copies, secret=True,
                                                   start=False))
                for node in cluster[:3]:
                    node.start()
                cluster.wait_settled()
                self.use(cluster[:3])
                cluster[3].start()
                self.until(lambda: share(cluster[3]) > 0)
                self.check_large_values()
            self.doCleanups()


class Changes(Case):
    def test_a_changed_bit_ends_the_connection(self):
        self.start()
        for node in self.cluster:
            node.wait_log("the beacon is connected", 2)
        clients = [self.enterContext(node.client(60)) for node in self.cluster]
        self.use()
        for client in clients:
            client.call("GET", KEY)
        flows = [flow for flow in self.proxy.flows if flow.is_callers and DATA in set(records(flow))]
        changed = set()

        def change(flow, data):
            if flow not in flows:
                return data
            changed.add(flow)
            return data[:-1] + bytes([data[-1] ^ 1])

        self.proxy.change = change
        for client in clients:
            with contextlib.suppress(OSError, resp.Closed):
                client.call("SET", KEY, VALUE)
        self.until(lambda: changed and all(flow.has_ended for flow in list(changed)))
        self.until(lambda: any("bad record mac" in node.log() and
                               int(info(node, "everything").get("tls_failures", 0)) > 0
                               for node in self.cluster))
        self.use()

    def test_a_record_that_comes_twice_ends_the_beacons_line(self):
        self.start("--enable-debug-command", "yes")
        lines = []

        def change(flow, data):
            if lines or not data.startswith(DATA + b"\x03\x00\x12"):   # a record with one byte
                return data
            lines.append(flow)
            return data + data

        self.proxy.change = change
        self.until(lambda: answer(self.cluster[0], "DEBUG", "SPIN", PATIENCE / 4) and lines)
        self.until(lambda: lines[0].has_ended)

    def check_no_plain_text(self, change, warning):
        before = sum(node.log().count(warning) for node in self.cluster)
        self.proxy.change = lambda flow, data: data if flow.seen else change(data)
        self.proxy.cut(self.proxy.flows)
        self.until(lambda: sum(node.log().count(warning) for node in self.cluster) > before)
        self.proxy.change = lambda flow, data: data
        self.use()
        self.assertFalse(self.proxy.has_seen(KEY))

    def test_a_hello_without_its_mark_leads_nowhere(self):
        self.start()
        self.check_no_plain_text(lambda data: data.replace(MARK, b"none"), "it does not encrypt")
        self.check_hidden()

    def test_not_even_where_encryption_is_optional(self):
        self.start("--cluster-encryption", "optional")
        self.check_no_plain_text(lambda data: data.replace(MARK, b"none"), "the secrets differ")
        self.check_no_plain_text(
            lambda data: bytes([CHALLENGE]) + data[1:] if data[0] == TLS_CHALLENGE else data,
            "its call is malformed")

    def test_a_certificate_is_no_substitute_for_the_secret(self):
        certificate = Certificate()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate.path, certificate.key)
        cluster = self.enterContext(Cluster(secret=True, election_ms=10000, start=False))
        listener = self.enterContext(socket.create_server(("127.0.0.1", cluster[1].port)))
        listener.settimeout(60)
        cluster[0].start()
        peer = Peer(listener.accept()[0], cluster.peers, 1)
        self.addCleanup(peer.close)
        peer.input.read(len(HELLO) + 18)
        peer.send(TLS_CHALLENGE, bytes(16))
        self.assertEqual(peer.receive()[0], TLS_REQUEST)
        peer.send(TLS_BEGIN, b"")
        with contextlib.suppress(OSError), context.wrap_socket(peer.socket, server_side=True) as session:
            self.assertEqual(session.recv(1), b"")
        cluster[0].wait_log("the other end does not know the key")


class Operating(Case):
    def test_a_plain_cluster_changes_over(self):
        self.start("--cluster-encryption", "no")
        self.cluster[0].wait_log("traffic between nodes is not encrypted")
        self.use()
        self.assertTrue(all(map(self.proxy.has_seen, (KEY, VALUE, CARD))))
        self.roll("--cluster-encryption", "optional")
        self.until(lambda: all(flow.has_ended for flow in self.proxy.flows if CARD in flow.seen))
        self.roll("--cluster-encryption", "yes")
        self.cluster[0].end()
        self.cluster[0].start("--cluster-encryption", "no")
        self.cluster[0].wait_log("it takes only nodes that encrypt")

    def test_the_secret_changes(self):
        new = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        new.write(b"the next secret")
        self.start()
        old = self.cluster.secret_file
        self.roll("--cluster-second-secret-file", new.name)
        self.roll("--cluster-secret-file", new.name, "--cluster-second-secret-file", old.name)
        self.roll("--cluster-second-secret-file", "")
        self.cluster[0].end()
        self.cluster[0].start("--cluster-secret-file", old.name)
        self.cluster[0].wait_log("the secrets differ")
        self.check_hidden()

    def test_a_second_secret_is_checked_at_the_start(self):
        node = self.enterContext(Cluster("--cluster-second-secret-file", "missing", secret=True,
                                         start=False))[0]
        for options, why in (((), "cannot read"), (("--cluster-secret-file", ""), "it needs")):
            node.start(*options)
            self.assertEqual(node.wait_exit(30), 1)
            self.assertIn(f"cluster-second-secret-file: {why}", node.log())


if __name__ == "__main__":
    run()
