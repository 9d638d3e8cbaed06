#!/usr/bin/python3
"""The protocol between nodes: one blank node, and this program in the place of its peers."""

import hmac
import os
import socket
import struct
import tempfile
import unittest

from cluster_commands import tool
from cluster_nodes import OLDEST, VERSION, Cluster
from support import resp
from support.fixture import eventually, run
from support.server import PATIENCE

CHALLENGE, CALL, ANSWER, DENIED, PULSE = range(1, 6)
LINK, LANE, RETIRED = range(3)
WELCOME, NOT_NOW, CONNECTED, NAME_IN_USE, OTHER_SEAT, _, _, _, OTHER_VERSION = range(9)
HELLO = b"*3\r\n$4\r\nPEER\r\n$1\r\n1\r\n$16\r\n"
LATER = VERSION + 1
SECRET = b"longer than a block of SHA-256 " * 3 + b"."


class Peer:
    """One connection of a node with this id. The lowest bits of an id are its seat."""

    def __init__(self, connection, peers, node_id):
        connection.settimeout(20 * PATIENCE)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket, self.input = connection, connection.makefile("rb")
        self.peers, self.id = peers, node_id
        self.nonces = b""

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, kind, body):
        self.socket.sendall(struct.pack("<BH", kind, len(body)) + body)

    def receive(self):
        """(kind, body); the kind is None when the connection has ended."""
        try:
            kind, size = struct.unpack("<BH", self.input.read(3))
            return kind, self.input.read(size)
        except (ConnectionError, struct.error):
            return None, b""

    def is_cut_off(self):
        while (kind := self.receive()[0]) == PULSE:
            pass
        return kind is None

    def signed(self, kind, card, secret=SECRET):
        return hmac.digest(secret, bytes([kind]) + self.nonces + card, "sha256") + card

    def card(self, purpose=LINK, seat=1, speaks=(1, OLDEST), cluster=0, version=1, cores=1, more=""):
        founders = [self.id if cluster and place == self.id & 7 else 0 for place in range(5)]
        text = (f"gofish-cluster {version}\nid {self.id}\ncluster {cluster}\n" +
                "".join(f"founder {founder}\n" for founder in founders) +
                f"hash-seed 1\npartitions 64\ndatabases 16\nalone 0\nstale 0\npeers {self.peers}\n")
        return struct.pack("<BBHQBBBHHHB", purpose, seat, 0, 1, 0, *reversed(speaks), cores, 0, 0,
                           0) + (text + more).encode()

    def greet(self):
        self.nonces = os.urandom(16)
        for byte in HELLO + self.nonces + b"\r\n":
            self.socket.sendall(bytes([byte]))
        kind, nonce = self.receive()
        assert kind == CHALLENGE, kind
        self.nonces += nonce

    def call(self, **card):
        """Gives the node's verdict."""
        self.greet()
        self.send(CALL, self.signed(CALL, self.card(**card)))
        kind, body = self.receive()
        assert (kind, body) == (ANSWER, self.signed(ANSWER, body[32:])), kind
        return body[32 + 12]

    def pulse(self, *others, version=0, more=b""):
        ids = [0] * 5
        for node_id in (self.id, *others):
            ids[node_id & 7] = node_id
        self.send(PULSE, struct.pack("<3xBB10QBHB", version, 7, 0, 0, 0, 0, 1, *ids, 0, 0, 0)
                  + more)


class Protocol(unittest.TestCase):
    def start(self, *options, election_ms=5000):
        secret = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        secret.write(SECRET + b"\n")
        self.cluster = self.enterContext(Cluster("--cluster-secret-file", secret.name,
                                                 "--cluster-encryption", "optional", *options,
                                                 cores=2, election_ms=election_ms, start=False))
        self.node = self.cluster[1]
        self.node.start()
        self.client = None
        self.assertTrue(eventually(self.connect_client, 30))

    def connect_client(self):
        try:
            self.client = self.enterContext(self.node.client())
            return self.client.call("PING") is not None
        except (OSError, resp.Closed):
            return False

    def peer(self, node_id=0x1a, connection=None):
        connection = connection or socket.create_connection(("127.0.0.1", self.node.port))
        peer = Peer(connection, self.cluster.peers, node_id)
        self.addCleanup(peer.close)
        return peer

    def test_peers_get_in_where_clients_do_not(self):
        self.start("--maxclients", 1, "--requirepass", "other")
        self.assertIn(b"max number of clients", self.node.call("PING").value)
        self.assertRegex(tool(self.node, "--password", "other")[1], "NO LEADER")
        self.assertEqual(self.peer().call(), WELCOME)

    def test_a_request_that_begins_like_a_hello_is_a_request(self):
        self.start()
        client = self.peer()
        client.socket.sendall(HELLO[:9])
        self.client.call("PING")
        client.socket.sendall(b"ANG\r\n$1\r\na\r\n$1\r\nb\r\n")
        self.assertIn(b"unknown command 'PANG'", client.input.readline())

    def test_a_proof_fits_one_secret_connection_direction_and_card(self):
        self.start()
        other = self.peer()
        other.greet()
        for wrong in (lambda peer: peer.signed(CALL, peer.card(), b"another secret"),
                      lambda peer: other.signed(CALL, peer.card()),
                      lambda peer: peer.signed(ANSWER, peer.card()),
                      lambda peer: peer.signed(CALL, peer.card())[:32] + peer.card(LANE),
                      lambda peer: peer.signed(CALL, peer.card(cores=0)),
                      lambda peer: b""):
            peer = self.peer()
            peer.greet()
            peer.send(CALL, wrong(peer))
            self.assertEqual(peer.receive(), (DENIED, b""))
            self.assertTrue(peer.is_cut_off())
        self.node.wait_log("is refused: the secrets differ")

    def test_the_answerer_must_prove_the_secret_too(self):
        self.start()
        listener = self.enterContext(socket.create_server(("127.0.0.1", self.cluster[2].port)))
        for secret, outcome in ((b"another secret", None), (SECRET, PULSE)):
            peer = self.peer(connection=listener.accept()[0])
            peer.nonces = peer.input.read(len(HELLO) + 18)[-18:-2] + bytes(16)
            peer.send(CHALLENGE, bytes(16))
            self.assertEqual(peer.receive()[0], CALL)
            peer.send(ANSWER, peer.signed(ANSWER, peer.card(), secret))
            self.assertEqual(peer.receive()[0], outcome)

    def test_refusals(self):
        self.start()
        self.assertEqual(self.peer().call(seat=0), OTHER_SEAT)
        self.assertEqual(self.peer(0x19).call(), OTHER_SEAT)
        self.assertEqual(self.peer().call(speaks=(LATER, LATER), version=LATER), OTHER_VERSION)
        self.assertEqual(self.peer().call(speaks=(1, LATER), version=LATER, cluster=7),
                         OTHER_VERSION)
        self.node.wait_log(f"does not speak the cluster's version; it has version {LATER}")
        self.assertEqual(self.peer().call(purpose=LANE), NOT_NOW)

    def test_an_older_peer_is_told_the_release_to_go_through(self):
        self.start()
        self.assertEqual(self.peer().call(speaks=(1, 2)), OTHER_VERSION)
        self.node.wait_log("speaks 1 to 2; update all nodes to go-fish 0.3.0 first")
        for newest in 2, 3:
            self.assertEqual(self.peer().call(speaks=(1, newest), version=2, cluster=7), OTHER_VERSION)
        self.assertEqual(self.peer().call(purpose=RETIRED), OTHER_VERSION)
        self.assertEqual(self.peer().call(speaks=(1, 3), version=1), WELCOME)   # a blank node of 0.3.0

    def test_a_later_release_may_add_to_cards_and_pulses(self):
        self.start()
        peer = self.peer()
        self.assertEqual(peer.call(speaks=(1, LATER), more="news 1\n" * 200), WELCOME)
        peer.pulse(more=b"news")
        self.node.wait_log("is connected")
        self.assertTrue(eventually(
            lambda: b",speaks=%d" % LATER in self.client.call("INFO", "replication").value, 30))

    def test_a_later_release_is_a_peer_until_its_version_rises(self):
        self.start()
        card = {"speaks": (1, LATER), "cluster": 7, "version": OLDEST}
        founder = self.peer()
        founder.greet()
        founder.send(CALL, founder.signed(CALL, founder.card(**card)))   # the node joins at once
        self.node.wait_log("cluster: this is", 2)
        self.assertTrue(eventually(self.connect_client, 30))
        peer = self.peer()
        self.assertEqual(peer.call(**card), WELCOME)
        peer.pulse(version=OLDEST)
        self.assertTrue(eventually(
            lambda: f"has version {OLDEST}. It rises to {LATER}" in tool(self.node)[1], 30))
        self.assertIn(f"{self.node.name} is not updated", tool(self.node)[1])
        peer.pulse(version=LATER)
        self.node.wait_log("is gone: the cluster's version has risen")
        self.assertEqual(self.peer().call(**card | {"version": LATER}), OTHER_VERSION)

    def test_a_seat_has_one_node_until_that_lies(self):
        self.start()
        first = self.peer()
        self.assertEqual(first.call(), WELCOME)
        self.assertEqual(self.peer().call(), CONNECTED)
        self.assertEqual(self.peer(0x2a).call(), NAME_IN_USE)
        first.pulse(0x2a)
        self.assertTrue(first.is_cut_off())
        self.assertEqual(self.peer(0x2a).call(), WELCOME)

    def test_silence_ends_every_stage(self):
        self.start("--maxclients", 1, election_ms=500)
        unwanted, challenged, linked = self.peer(), self.peer(), self.peer()
        challenged.greet()
        self.assertEqual(linked.call(), WELCOME)
        self.assertIn(b"max number of clients", unwanted.input.readline())
        self.assertTrue(challenged.is_cut_off())
        self.assertTrue(linked.is_cut_off())

    def test_a_caller_loses_a_seat_in_which_others_see_another_node(self):
        self.start(election_ms=500)
        doubtful, witness = self.peer(), self.peer(0x18)
        self.assertEqual((doubtful.call(), witness.call()), (WELCOME, WELCOME))
        with self.assertRaises(ConnectionError):
            for _ in range(1000):
                doubtful.pulse()
                witness.pulse(0x2a)
                self.assertEqual(witness.receive()[0], PULSE)


if __name__ == "__main__":
    run()
