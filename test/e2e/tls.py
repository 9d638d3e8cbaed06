#!/usr/bin/python3
"""Clients with TLS. cluster_clients.py takes the client libraries through failovers with it."""

import os
import random
import re
import shutil
import socket
import ssl
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                            # noqa: E402
from spread_conversion import ask_to_spread                                  # noqa: E402
from spread_nodes import Convertible, Spread, info                           # noqa: E402
from support import resp                                                     # noqa: E402
from support.certificates import Certificate, Setup, client_hello, openssl   # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server     # noqa: E402
from support.node import install, run_program                                # noqa: E402
from support.resp import OK, PONG, plain                                     # noqa: E402
from support.server import PATIENCE, free_port                               # noqa: E402

TLS_ONLY = b"-ERR this port takes only clients with TLS\r\n"
REFUSED = (ssl.SSLError, ConnectionError, resp.Closed)


def tool(name, *words):
    return shell([os.path.join(os.path.dirname(binary()), "tools", name), *words])


class Case(unittest.TestCase):
    def setUp(self):
        self.tls = Setup()
        self.context = self.tls.context(self.tls.client)

    def start(self, *options):
        """With a plain port, too, on which `admin` is connected."""
        self.port = free_port()
        self.server = self.enterContext(start_server("--tls-port", self.port, *self.tls.options, *options))
        self.admin = self.enterContext(self.server.client())

    def connect(self, context=None, port=None, **settings):
        client = self.connect_plain(port)
        client.begin_tls(context or self.context, **settings)
        return client

    def connect_plain(self, port=None):
        return self.enterContext(resp.Client(port or self.port, timeout=30 * PATIENCE))

    def admits(self, context):
        try:
            return self.connect(context).call("PING") == PONG
        except REFUSED:
            return False

    def configure(self, *words):
        self.assertEqual(self.admin.call("CONFIG", "SET", *words), OK)

    def figure(self, name):
        return info(self.admin, "everything")[name]

    def logs(self, text):
        self.assertTrue(eventually(lambda: text in self.server.stderr(), 30), self.server.stderr())


class Traffic(Case):
    DRIVER = "auto"

    def setUp(self):
        super().setUp()
        self.start("--io-driver", self.DRIVER)

    def test_values_of_all_sizes(self):
        old = self.tls.context(self.tls.client)
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        values = [os.urandom(size) for size in (0, 1, 16370, 16384, 65536, 70000, 1 << 20, 20 << 20)]
        for client in self.connect(), self.connect(old), self.connect(port=self.server.port):
            client.pipeline([("SET", key, value) for key, value in enumerate(values)])
            self.assertTrue(plain(client.call("MGET", *range(len(values)))) == values)

    def test_a_long_pipeline_is_sent_before_any_reply_is_read(self):
        words = [os.urandom(500) for _ in range(30000)]
        replies = self.connect().pipeline([("BLPOP", "none", 0.1), *(("ECHO", word) for word in words)])
        self.assertTrue([reply.value for reply in replies[1:]] == words)

    def test_connections_follow_their_keys_to_other_cores(self):
        def count(client):
            keys = [os.urandom(8) for _ in range(8)]
            return [client.call("INCR", key).value for key in keys for _ in range(150)]

        # Connections that have gathered on one core need not move.
        self.start("--io-driver", self.DRIVER, "--loglevel", "verbose", "--gather-load", "no")
        with ThreadPoolExecutor(4) as pool:
            for counts in pool.map(count, [self.connect() for _ in range(4)]):
                self.assertEqual(counts, [*range(1, 151)] * 8)
        self.assertTrue(eventually(lambda: ("moves to core" in self.server.stderr()) == (self.server.cores > 1), 30))

    def test_the_last_reply_is_followed_by_close_notify(self):
        for request, reply in ((b"QUIT\r\n", b"+OK"), (b"*1\r\n$x\r\n", b"-ERR Protocol error")):
            client = self.connect(suppress_ragged_eofs=False)
            client.send_raw(request)
            self.assertTrue(client.read_until_closed().startswith(reply))

    def test_requests_before_a_bare_end_are_answered(self):
        client = self.connect()
        client.send_raw(b"INCR a\r\nINCR a\r\n")
        socket.socket.shutdown(client.sock, socket.SHUT_WR)
        self.assertEqual(client.read_until_closed(), b":1\r\n:2\r\n")
        self.assertEqual(self.figure("tls_failures"), "0")

    def test_a_blocked_client_that_has_left_takes_no_element(self):
        client = self.connect()
        client.send("BLPOP", "list", 0)
        self.assertTrue(eventually(lambda: self.figure("blocked_clients") == "1"))
        client.sock.unwrap()
        self.assertEqual(self.admin.pipeline([("LPUSH", "list", 1), ("LLEN", "list")])[1].value, 1)

    def test_clients_are_killed_in_any_state(self):
        self.admin.call("SET", "large", os.urandom(1 << 20))
        for _ in range(10):
            self.connect().send_raw(b"GET large\r\n" * 8)
            self.connect().send_raw(b"PING\r\n" * 5000)
            self.connect_plain().send_raw(client_hello(self.context))
            self.assertGreaterEqual(self.admin.call("CLIENT", "KILL", "TYPE", "normal").value, 2)
        self.assertTrue(eventually(lambda: self.admin.call("CLIENT", "KILL", "TYPE", "normal")
                                   and self.figure("connected_clients") == "1", 30))

    def test_damaged_handshakes_and_records_end_only_their_connection(self):
        bystander, dice = self.connect(), random.Random(1)
        for _ in range(100):
            hello = bytearray(client_hello(self.context))
            hello[dice.randrange(1, len(hello))] ^= 1 << dice.randrange(8)
            with self.connect_plain() as client:
                client.send_raw(hello[:dice.choice((1, 100, None, None))] + dice.randbytes(dice.choice((0, 999))))
                client.is_closed(0.005)
        forger = self.connect()
        socket.socket.sendall(forger.sock, b"\x17\x03\x03\x00\x20" + bytes(32))
        self.assertRaisesRegex(ssl.SSLError, "BAD_RECORD_MAC", forger.read)
        self.assertTrue(eventually(lambda: self.figure("connected_clients") == "2", 30))
        self.assertEqual(bystander.call("PING"), PONG)

    def test_it_stops_during_handshakes(self):
        for client in [self.connect_plain() for _ in range(100)]:
            client.send_raw(client_hello(self.context))
        self.server.end()
        self.server.restart()


class TrafficWithEpoll(Traffic):
    DRIVER = "epoll"


class Admission(Case):
    def test_certificates_of_clients(self):
        self.start()
        shown = (self.tls.client, None, Certificate(Certificate()), Certificate(self.tls.ca, days=-1))
        for rule, count in (("yes", 1), ("optional", 2), ("no", 4)):
            self.configure("tls-auth-clients", rule)
            self.assertEqual([self.admits(self.tls.context(it)) for it in shown],
                             [at < count for at in range(4)], rule)
        self.logs("has failed in TLS: peer did not return a certificate")
        self.logs("has failed in TLS: certificate has expired")
        self.assertNotIn("addr= ", self.server.stderr())

    def test_a_certificate_does_not_replace_the_password(self):
        self.start("--requirepass", "word")
        replies = self.connect().pipeline([("PING",), ("AUTH", "word"), ("PING",)])
        self.assertEqual([replies[0].value[:6], *replies[1:]], [b"NOAUTH", OK, PONG])

    def test_a_plain_client_gets_an_error_and_a_probe_only_its_answer(self):
        self.start()
        for pieces, answers in (([b"SET a 1\r\n"], [TLS_ONLY]), ([b"HEALTH\r\n"], [b"+OK\r\n"]),
                                ([b"HEALTH\r\nSET a 1\r\n"], [TLS_ONLY]),
                                *[([b"HEALTH\r\n", b"SET a 1\r\n"], [TLS_ONLY, b"+OK\r\n", b""])] * 50):
            client = self.connect_plain()
            with suppress(ConnectionError):   # the server may close between two pieces
                for piece in pieces:
                    client.send_raw(piece)
            self.assertIn(client.read_until_closed(), answers)
        self.assertEqual(self.admin.call("DBSIZE").value, 0)

    def test_a_client_over_maxclients_can_read_why(self):
        def is_told(ask):
            with suppress(*REFUSED):   # such a client has only 2 s for its handshake
                self.assertIn(b"max number of clients", ask(self.connect()).value)
                return True
            return False

        self.start()
        self.configure("maxclients", 1)
        self.assertTrue(eventually(lambda: is_told(lambda client: client.call("PING")), 30))
        self.assertTrue(eventually(lambda: is_told(lambda client: client.read()), 30))

    def test_handshakes_over_maxclients_keep_few_files(self):
        self.start("--cores", 1)
        self.configure("maxclients", 1)
        for _ in range(600):
            self.connect_plain().send_raw(b"\x16")
        self.assertTrue(eventually(lambda: len(os.listdir(f"/proc/{self.server.pid}/fd")) < 300
                                   and int(self.figure("rejected_connections")) > 300, 30))
        self.assertEqual(self.figure("tls_failures"), "0")   # none has had to time out

    def test_handshakes_that_stand_still_are_ended(self):
        self.start()
        hello, idle = client_hello(self.context), self.connect()
        clients = {}
        for size in (0, 1, 100, None):
            clients[size] = self.connect_plain()
            clients[size].send_raw(hello[:size])
        for client in clients.values():
            client.read_until_closed()
        self.logs("the handshake takes too long")
        self.assertTrue(eventually(lambda: self.figure("connected_clients") == "2", 30))
        self.assertEqual(idle.call("PING"), PONG)

    def test_sessions_resume_until_the_rules_change(self):
        def resumed(earlier=None):
            client = self.connect(session=earlier and earlier.session)
            self.assertEqual(client.call("PING"), PONG)
            return client.sock

        self.start()
        for self.context.maximum_version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2):
            first = resumed()
            self.assertTrue(all(resumed(first).session_reused for _ in range(8)))   # on any core
            other = Certificate()
            self.configure("tls-ca-cert-file", other.path)
            self.assertRaises(REFUSED, resumed, first)
            self.configure("tls-ca-cert-file", self.tls.ca.path, "tls-session-caching", "no")
            self.assertFalse(resumed(resumed()).session_reused)
            self.configure("tls-session-caching", "yes")


class Users(Case):
    def setUp(self):
        super().setUp()
        self.start("--tls-auth-clients", "optional", "--tls-auth-clients-user", "CN")
        for name in "app", "app-x":
            self.assertEqual(self.admin.call("ACL", "SETUSER", name, "on", ">word", "~app:*", "+@all"), OK)

    def certificate_of(self, name):
        """A command line cannot hold a zero byte, so the name is patched in, and the CA signs again."""
        blank = "Z" * len(name)
        it = Certificate(self.tls.ca, subject=f"/CN={blank}", names=f"URI:{blank}")
        patched = Path(it.path + ".der")
        patched.write_bytes(ssl.PEM_cert_to_DER_cert(Path(it.path).read_text()).replace(blank.encode(), name))
        request = it.path + ".request"
        openssl("x509", "-x509toreq", "-in", patched, "-inform", "DER", "-key", it.key, "-copy_extensions", "copy",
                "-ext", "subjectAltName", "-out", request)
        openssl("x509", "-req", "-in", request, "-copy_extensions", "copy", "-CA", self.tls.ca.path,
                "-CAkey", self.tls.ca.key, "-out", it.path)
        return it

    def test_a_name_with_a_zero_byte_logs_nobody_in(self):
        for name, user in ((b"app-x", b"app-x"), (b"app\0x", b"default"), (b"x\0app", b"default"),
                           (b"app-x\0", b"default")):
            context = self.tls.context(self.certificate_of(name))
            for field in "CN", "URI":
                self.configure("tls-auth-clients-user", field)
                self.assertEqual(self.connect(context).call("ACL", "WHOAMI").value, user, (field, name))

    def test_ioredis_and_node_redis_log_in(self):
        own = Certificate(self.tls.ca, subject="/CN=app")
        self.assertEqual(self.admin.call("ACL", "SETUSER", "default", "off"), OK)
        install()
        run_program(self, "named_user.mjs", PORT=self.port, TLS_CA=self.tls.ca.path, TLS_CERT=own.path,
                    TLS_KEY=own.key)


class Options(Case):
    def serial(self):
        return self.connect().sock.getpeercert()["serialNumber"]

    def test_new_files_are_taken_and_broken_ones_are_not(self):
        self.start("--tls-auto-reload-interval", 1)
        client, first = self.connect(), self.tls.server
        mixed, cut = Certificate(self.tls.ca), Certificate(self.tls.ca)
        shutil.copy(first.key, mixed.key)
        Path(cut.path).write_text(Path(cut.path).read_text() + Path(self.tls.ca.path).read_text()[:200])
        for broken, reason in ((mixed, "it is not the key of"), (cut, "a certificate in it is damaged"),
                               (Certificate(self.tls.ca, days=-1), "the new certificate has expired")):
            self.tls.swap(broken)
            self.logs(reason)
            self.assertEqual(self.serial(), first.serial)
        self.tls.swap(Certificate(self.tls.ca, days=5))
        self.logs(f"new files are in use, with certificate {self.tls.server.serial}")
        self.assertEqual({self.serial(), self.figure("tls_server_cert_serial")}, {self.tls.server.serial})
        self.assertEqual(round(int(self.figure("tls_server_cert_expires_in_seconds")) / 86400), 5)
        self.assertEqual(self.figure("tls_ca_cert_serial"), self.tls.ca.serial)
        self.assertEqual(client.call("PING"), PONG)

    def test_a_chain_an_encrypted_key_and_a_directory(self):
        middle = Certificate(self.tls.ca, is_ca=True)
        own = Certificate(middle)
        Path(own.path).write_bytes(b"\xef\xbb\xbf" + (Path(own.path).read_bytes() + Path(middle.path).read_bytes())
                                   .replace(b"\n", b"\r\n"))
        openssl("pkey", "-in", own.key, "-aes128", "-passout", "pass:my word", "-out", own.key + ".locked")
        openssl("rehash", os.path.dirname(self.tls.ca.path))
        self.start()
        files = ("tls-cert-file", own.path, "tls-key-file", own.key + ".locked", "tls-ca-cert-file", "",
                 "tls-ca-cert-dir", os.path.dirname(self.tls.ca.path))
        self.assertIn(b"tls-key-file-pass is wrong", self.admin.call("CONFIG", "SET", *files).value)
        self.configure(*files, "tls-key-file-pass", "my word")
        self.assertEqual(self.serial(), own.serial)
        self.assertTrue(self.admits(self.context))
        self.assertNotIn("my word", self.server.stderr())

    def test_a_ca_that_is_overwritten_in_the_directory_admits_nobody(self):
        folder, other = os.path.dirname(self.tls.ca.path), Certificate()
        openssl("rehash", folder)
        self.start("--tls-ca-cert-file", "", "--tls-ca-cert-dir", folder, "--tls-auto-reload-interval", 1)
        self.assertTrue(self.admits(self.context))
        shutil.copy(other.path, self.tls.ca.path)
        self.logs("new files are in use")
        self.assertFalse(self.admits(self.context))

    def test_versions_ciphers_and_groups(self):
        self.tls.swap(Certificate(self.tls.ca, key=("-newkey", "rsa:2048")))
        self.start("--tls-ciphersuites", "TLS_AES_128_GCM_SHA256")
        self.assertEqual(self.connect().sock.cipher()[:2], ("TLS_AES_128_GCM_SHA256", "TLSv1.3"))
        ciphers = ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES256-GCM-SHA384"]
        self.context.set_ciphers(":".join(reversed(ciphers)))
        self.configure("tls-protocols", "TLSv1.1 TLSv1.2", "tls-ciphers", ":".join(ciphers))
        self.assertEqual(self.connect().sock.cipher()[:2], (ciphers[1], "TLSv1.2"))
        self.configure("tls-prefer-server-ciphers", "yes")
        self.assertEqual(self.connect().sock.cipher()[0], ciphers[0])
        self.configure("tls-protocols", "", "tls-groups", "P-521")
        self.assertIn("secp521r1", self.handshake("-groups", "P-256:P-521"))

    def test_diffie_hellman_parameters(self):
        cipher = "DHE-RSA-AES128-GCM-SHA256"
        self.tls.swap(Certificate(self.tls.ca, key=("-newkey", "rsa:2048")))
        self.start("--tls-protocols", "TLSv1.2")
        parameters = os.path.join(self.server.directory, "dh")
        openssl("genpkey", "-genparam", "-algorithm", "DH", "-pkeyopt", "group:ffdhe3072", "-out", parameters)
        self.configure("tls-dh-params-file", parameters)
        if cipher not in shell(["openssl", "ciphers"])[1].split(":"):
            self.skipTest("the system's OpenSSL has no DHE ciphers")
        self.assertIn("Temp Key: DH, 3072 bits", self.handshake("-cipher", cipher, "-groups", "P-256:P-521"))

    def handshake(self, *options):
        return shell(["openssl", "s_client", "-connect", f"127.0.0.1:{self.port}", *options])[1]

    def test_mistakes_stop_a_start_and_change_nothing_in_a_running_server(self):
        self.start()
        for name, value, reason in (
                ("tls-cert-file", "", "it needs tls-cert-file"), ("tls-cert-file", "/none", "/none: no such file"),
                ("tls-cert-file", self.tls.client.key, "it has no certificate"),
                ("tls-key-file", self.tls.client.key, "it is not the key of"),
                ("tls-ca-cert-file", "", "or else tls-auth-clients no"), ("tls-protocols", "SSLv3", "TLSv1.3"),
                ("tls-ciphers", "ROT13", "no cipher match"), ("tls-groups", "circle", "X25519"),
                ("tls-dh-params-file", self.tls.ca.path, "Diffie-Hellman"), ("tls-ca-cert-dir", "/none", "no such")):
            port = free_port()
            self.assertIn(reason, self.admin.call("CONFIG", "SET", name, value, "tls-port", port).value.decode())
            self.assertRaises(ConnectionError, self.connect_plain, port)
            status, _, errors = shell([binary(), "--durability", "none", "--port", 0, "--tls-port", port,
                                       *self.tls.options, f"--{name}", value])
            self.assertTrue(status != 0 and reason in errors, errors)
        self.assertTrue(self.admits(self.context))

    def test_a_running_server_changes_over(self):
        self.server = self.enterContext(start_server())
        self.admin, self.port = self.enterContext(self.server.client()), free_port()
        listening = ["ss", "-Hlte", f"sport = {self.server.port}"]
        sockets = re.findall(r"ino:\d+", shell(listening)[1])
        self.configure("tls-port", self.port, *(word.removeprefix("--") for word in self.tls.options))
        client = self.connect()
        self.assertRegex(self.admin.call("CONFIG", "SET", "tls-port", self.server.port, "timeout", 0).value,
                         b"'tls-port'.*for TLS alone")
        self.configure("tls-port", self.server.port, "port", 0)
        self.assertIn(b"only clients with TLS", self.connect_plain(self.server.port).call("PING").value)
        self.assertEqual(self.connect(port=self.server.port).call("PING"), PONG)
        self.configure("tls-port", 0, "timeout", 0, "port", self.server.port)
        self.assertEqual(self.connect_plain(self.server.port).call("PING"), PONG)
        self.assertEqual(client.call("PING"), PONG)
        self.assertTrue(sockets)   # a new one would reset clients that connect
        self.assertEqual(re.findall(r"ino:\d+", shell(listening)[1]), sockets)


class Programs(Case):
    def test_redis_cli_and_redis_benchmark(self):
        self.start("--tls-auth-clients", "optional")
        for flags, count in ((self.tls.flags, "3200\n"), (self.tls.flags[:3], "6400\n")):
            shell(["redis-benchmark", "-p", self.port, *flags, "-n", 3200, "-P", 16, "-c", 10, "INCR", "a"])
            self.assertEqual(shell(["redis-cli", "-p", self.port, *flags, "GET", "a"])[1], count)

    def test_export_and_import(self):
        self.start()
        words = [os.path.join(self.server.directory, "dump"), "--port", self.port]
        values = [os.urandom(size) for size in [3 << 20] + [1000] * 5000]
        self.admin.pipeline([("SET", key, value) for key, value in enumerate(values)])
        self.assertEqual(tool("rdb-export", *words, *self.tls.flags)[0], 0)
        self.assertEqual(tool("rdb-export", *words, *self.tls.flags, "--cacert", f"{self.tls.live}/tls.crt")[0], 0)
        self.admin.call("FLUSHALL")
        for flags, reason in ((["--tls"], "see --cacert"), (self.tls.flags[:3], "TLS: "),
                              ([*self.tls.flags, "--sni", "other"], "hostname mismatch"), ([], "with TLS")):
            status, _, errors = tool("rdb-import", *words, *flags)
            self.assertTrue(status != 0 and reason in errors, errors)
        self.assertEqual(tool("rdb-import", *words, *self.tls.flags, "--sni", "localhost")[0], 0)
        self.assertTrue(plain(self.admin.call("MGET", *range(len(values)))) == values)


class Clusters(Case):
    def check_closed_to_plain_clients(self, node):
        ports = {node.port, *(master[1] for _, _, master, *_ in plain(node.call("CLUSTER", "SLOTS")))}
        for port in ports:
            self.assertEqual(self.connect(port=port).call("PING"), PONG)
            for request in (b"SET a 1\r\n", b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n"):
                client = self.connect_plain(port)
                client.send_raw(request)
                self.assertEqual(client.read_until_closed(), TLS_ONLY)
        self.assertIn(b"tls-port", plain(node.call("CLUSTER", "SHARDS"))[0][3][0])
        self.assertEqual(shell([binary(), "ready", *node.arguments[1:]])[0], 0)
        self.assertIn(node.name, tool("cluster", "--port", node.port, *self.tls.flags)[1])
        self.assertIn("with TLS", tool("cluster", "--port", node.port)[2])

    def test_one_leader(self):
        cluster = self.enterContext(Cluster("--cluster-enabled", "yes", cores=2, secret=True, start=False))
        cluster.start_with_tls(self.tls)
        cluster.wait_ready()
        leader = cluster.wait_leader()
        follower, value = cluster.others(leader)[0], os.urandom(3 << 20)
        self.assertEqual(follower.call("SET", "key", value), OK)
        self.assertTrue(follower.call("GET", "key").value == value)
        self.check_closed_to_plain_clients(follower)
        self.assertEqual(follower.call("CONFIG", "SET", "tls-auth-clients", "no"), OK)
        self.assertEqual([plain(node.call("CONFIG", "GET", "tls-auth-clients"))[1] for node in (follower, leader)],
                         [b"no", b"yes"])

    def test_spread(self):
        cluster = self.enterContext(Spread("--cluster-enabled", "yes", size=4, cores=(1, 2, 1, 2), secret=True,
                                           start=False))
        cluster.start_with_tls(self.tls)
        cluster.wait_settled()
        self.assertEqual(cluster[0].call("MSET", *(word for key in range(20) for word in (key, key))), OK)
        asked = shell(["redis-cli", "-c", "-p", cluster[3].port + 1, *self.tls.flags],
                      stdin=b"".join(b"GET %d\n" % key for key in range(20)))[1]
        self.assertEqual([int(line) for line in asked.splitlines() if line.isdigit()], [*range(20)])
        self.check_closed_to_plain_clients(cluster[3])

    def test_a_restart_within_the_process_keeps_what_was_set(self):
        cluster = self.enterContext(Convertible("--cluster-enabled", "yes", secret=True))
        cluster.wait_ready()
        for node in cluster:
            self.assertEqual(node.call("CONFIG", "SET", "port", 0, "tls-port", node.port,
                                       *(word.removeprefix("--") for word in self.tls.options)), OK)
            node.tls_context = self.context
        self.assertTrue(eventually(lambda: ask_to_spread(cluster.wait_leader()), 30))
        cluster.wait_settled()
        self.check_closed_to_plain_clients(cluster[1])

    def test_it_needs_the_secret(self):
        """A local program could otherwise pose as a node, and get in without a certificate."""
        cluster = self.enterContext(Cluster(start=False))
        cluster[0].start("--tls-port", free_port(), *self.tls.options)
        self.assertNotEqual(cluster[0].process.wait(30 * PATIENCE), 0)
        self.assertIn("--cluster-secret-file", cluster[0].log())


if __name__ == "__main__":
    run()
