#!/usr/bin/python3
"""http-port on one node: the shapes of REST, the guards, the limits and TLS."""

import base64
import contextlib
import os
import re
import resource
import socket
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from memory_cap import limit, mapped_size                                  # noqa: E402
from spread_nodes import info                                              # noqa: E402
from support.certificates import Certificate, Setup                        # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server   # noqa: E402
from support.resp import OK                                                # noqa: E402
from support.rest import Rest                                              # noqa: E402
from support.server import PATIENCE, SANITIZED, free_port                  # noqa: E402

HEADERS = b" HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer secret\r\n"
SET = b"POST /set/k" + HEADERS


def result(value):
    return 200, {"result": value}


def results(*values):
    return 200, [{"result": value} for value in values]


def statuses(peer):
    """Of all responses until the server closes."""
    with peer.makefile("rb") as stream:
        return [int(status) for status in re.findall(rb"HTTP/1.1 (\d+) ", stream.read())]


class Case(unittest.TestCase):
    driver = "auto"

    def start(self, *options):
        self.port = free_port()
        self.server = self.enterContext(start_server("--http-port", self.port, "--durability", "none",
                                                     "--io-driver", self.driver, *options))
        self.admin = self.enterContext(self.server.client(30))
        self.rest = self.connect()

    def connect(self, **settings):
        return self.enterContext(Rest(self.port, **settings))

    def send_raw(self, data):
        peer = self.enterContext(socket.create_connection(("127.0.0.1", self.port), 30 * PATIENCE))
        peer.sendall(data)
        return peer

    def configure(self, *words):
        self.assertEqual(self.admin.call("CONFIG", "SET", *words), OK)

    def check_refused(self, status, text, *arguments, **settings):
        got = self.rest.ask(*arguments, **settings)
        self.assertEqual(got[0], status, (arguments[0], got))
        self.assertIn(text, got[1]["error"])

    def check_empty(self):
        self.assertEqual(self.admin.call("DBSIZE").value, 0)

    def wait_figure(self, name, value):
        self.assertTrue(eventually(lambda: info(self.admin, "everything")[name] == str(value), 30), name)


class Commands(Case):
    def setUp(self):
        self.start("--rename-command", "HELLO", "HOWDY")

    def test_words_come_from_json_or_the_url(self):
        self.assertEqual(self.rest.ask("/", b'["RPUSH", "l", 1.10, true, "\\u0000\\ud83d\\udc1f"]'), result(3))
        self.assertEqual(self.rest.ask("/rpush/l/a%2Fb+//%?x=y+z&w", b"body"), result(10))
        self.assertEqual(self.rest.ask("/lrange/l/0/-1"),
                         result(["1.10", "true", "\0\U0001f41f", "a/b+", "", "%", "body", "x", "y z", "w"]))
        self.assertEqual(self.rest.ask("/ping", method="HEAD"), (200, b""))
        self.assertEqual(self.rest.ask("/echo", iter([b"in ", b"chunks"])), result("in chunks"))
        self.check_refused(400, "WRONGTYPE", "/get/l")
        self.check_refused(405, "method", "/del/l", method="DELETE")
        self.check_refused(405, "method", "/pipeline")

    def test_formats(self):
        self.assertEqual(self.rest.ask("/set/k", b"a\xff", Upstash_Encoding="base64"), result("OK"))
        self.assertEqual(self.rest.ask("/mget/k/none"), result(["a\ufffd", None]))
        self.assertEqual(self.rest.ask("/get/k", Upstash_Encoding="base64"), result("Yf8="))
        self.assertEqual(self.rest.ask("/get/k", Upstash_Response_Format="resp2"), (200, b"$2\r\na\xff\r\n"))
        self.check_refused(400, "resp2", "/multi-exec", [["PING"]], Upstash_Response_Format="resp2")

    def test_a_request_with_a_mistake_runs_nothing(self):
        for path in ("/pipeline", "/multi-exec"):
            for bad in ([], "GET", ["GET", None], ["GET", ["k"]], ["GET", {}]):
                self.check_refused(400, "JSON", path, [["SET", "k", 1], bad])
            for bad in ("multi", "EXEC", "howdy 3", "client reply off", "subscribe a b", "unsubscribe a b", "monitor",
                        "ssubscribe a a", "sunsubscribe a a", "reset", "auth x", "quit", "watch k"):
                self.check_refused(400, "not available", path, [["SET", "k", 1], bad.split()])
            for bad in (b"", b'[["SET","k",1]', b'[["SET","k",1]]]', b"[" * 1000000):
                self.check_refused(400, "JSON", path, bad)
        self.check_refused(400, "wrong number", "/multi-exec", [["SET", "k", 1], ["GET"]])
        self.assertEqual(self.rest.ask("/dbsize"), result(0))

    def test_a_session_ends_with_its_request(self):
        for path in ("/pipeline", "/multi-exec"):
            self.assertEqual(self.rest.ask(path, [["SELECT", 1], ["SET", "k", 1], ["DBSIZE"]]), results("OK", "OK", 1))
            self.assertEqual(self.rest.ask("/dbsize"), result(0))
            self.assertEqual(self.rest.ask(path, []), results())

    def test_a_request_of_many_slices(self):
        counts = range(1, 10001)
        for path in ("/pipeline", "/multi-exec"):
            commands = [["INCR", path]] * len(counts)
            self.check_refused(400, "JSON", path, commands + [[]])
            self.assertTrue(self.rest.ask(path, commands) == results(*counts))
        self.assertEqual(self.rest.ask("/", ["SADD", "s", *counts]), result(len(counts)))
        self.rest.send("/pipeline", [["PING"]] * len(counts))
        self.rest.connection.sock.shutdown(socket.SHUT_WR)
        self.assertTrue(self.rest.receive() == results(*["PONG"] * len(counts)))

    def test_logging_in_is_no_command(self):
        monitor = self.connect().ask("/monitor")[1]
        self.assertEqual([self.rest.status(path) for path in ("/select/1", "/get/k")], [200, 200])
        self.assertEqual(re.findall(rb'] "(\w+)"', b"".join(monitor.readline() for _ in range(5))), [b"select", b"get"])
        self.assertFalse({"cmdstat_auth", "cmdstat_reset"} & set(info(self.admin, "commandstats")))

    def test_requests_may_follow_each_other_without_waiting(self):
        peer = self.send_raw((b"GET /incr/n" + HEADERS + b"A: " + b"b" * 1000 + b"\r\n\r\n") * 100 + SET
                             + b"Expect: 100-continue\r\nConnection: close\r\nContent-Length: 1\r\n\r\nv")
        self.assertEqual(statuses(peer), [200] * 100 + [100, 200])

    def test_a_blocked_request_is_served_or_ends_with_its_client(self):
        self.rest.send("/pipeline", [["BLPOP", "q", 0]] + [["EXISTS", "x" * 1000]] * 300)
        with Rest(self.port) as leaving:
            leaving.send("/blpop/q/0")
            self.wait_figure("blocked_clients", 2)
        self.wait_figure("blocked_clients", 1)
        self.admin.call("RPUSH", "q", "a")
        self.assertEqual(self.rest.receive(), results(["q", "a"], *[0] * 300))

    def test_events(self):
        events, monitor = self.rest.ask("/subscribe/a")[1], self.connect().ask("/monitor")[1]
        self.admin.call("PUBLISH", "a", "one\r\n\nmessage,a,forged\r x")
        expected = b"data: subscribe,a,1\n\ndata: message,a,one\ndata:\ndata:message,a,forged\ndata:  x\n\n"
        self.assertEqual(events.read(len(expected)), expected)
        self.assertRegex(b"".join(monitor.readline() for _ in range(3)), b'^data: OK\n\ndata: .*"PUBLISH" "a"')
        events.close()
        self.wait_figure("pubsub_channels", 0)
        self.check_refused(400, "wrong number", "/subscribe/")
        self.server.end()
        self.assertNotIn(b"HTTP", monitor.read())
        self.server.restart()

    def test_actions_take_only_their_own_arguments(self):
        for bad in ([], {"nod": "a"}, {"cancel": "false"}, b'{"node":"a","node":"b"}', b"{"):
            self.check_refused(400, "this action's", "/api/cluster/drain", bad)
        self.check_refused(404, "action", "/api/cluster/other", {})
        self.check_refused(405, "method", "/api/cluster/spread")
        self.check_refused(400, "wrong number", "/api/cluster/recover", {"accept_data_loss": False})


class Guards(Case):
    def test_a_web_page_can_do_nothing_even_without_a_password(self):
        self.start()
        for header in (None, "", "Bearer ", "Basic YTpi"):
            self.check_refused(401, "NOAUTH", "/set/k/v?_token=a", Authorization=header, Cookie="token=a")
            self.assertEqual(self.rest.response.getheader("WWW-Authenticate"), "Bearer")
        for host in ("evil.test", "127.0.0.1.evil.test:80", "localhost.evil.test", ""):
            self.check_refused(403, "http-hosts", "/set/k/v", Host=host, Origin=f"http://{host}")
        for origin in ("http://evil.test", "null", "", "http://127.0.0.1", f"http://127.0.0.1:{self.port}0"):
            for method in ("POST", "OPTIONS"):
                self.check_refused(403, "http-origins", "/set/k/v", method=method, Origin=origin)
                self.assertNotIn("Access-Control", str(self.rest.response.headers))
        self.check_refused(400, "Authorization", "/set/k/v?_token=a")
        self.check_empty()
        for host in ("LOCALHOST:1", "[::1]:1", "127.0.0.2"):
            self.assertEqual(self.rest.ask("/ping", Host=host, Origin=f"http://{host}"), result("PONG"))
        self.assertIn("frame-ancestors 'none'", self.rest.response.getheader("Content-Security-Policy"))

    def test_listed_hosts_and_origins(self):
        self.start("--http-hosts", "cache *.fish.test", "--http-origins", "https://app.test")
        self.assertEqual([self.rest.status("/ping", Host=host) for host in ("cache:1", "a.fish.test", "afish.test")],
                         [200, 200, 403])
        self.assertEqual(self.rest.status("/", method="OPTIONS", Origin="https://app.test", Authorization=None), 200)
        self.assertIn("Authorization", self.rest.response.getheader("Access-Control-Allow-Headers"))
        self.assertEqual(self.rest.ask("/ping", Origin="https://app.test"), result("PONG"))
        self.assertEqual(self.rest.response.getheader("Access-Control-Allow-Origin"), "https://app.test")

    def test_each_request_shows_its_password(self):
        self.start()
        self.configure("requirepass", "secret")
        for earlier in ("/ping", "/readyz"):
            self.assertEqual(self.rest.status(earlier), 200)
            self.check_refused(401, "WRONGPASS", "/multi-exec", [["SET", "k", 1]], Authorization="Bearer wrong")
        self.assertEqual(self.rest.status("/ping"), 200)
        self.configure("requirepass", "a:b")
        self.check_refused(401, "WRONGPASS", "/set/k", bytes(1 << 20))
        self.assertEqual(self.rest.ask("/dbsize", Authorization="Bearer default:a:b"), result(0))
        self.check_refused(401, "WRONGPASS", "/ping", Authorization="Bearer :")
        self.wait_figure("acl_access_denied_auth", 3)
        self.assertEqual(self.rest.status("/healthz", b"body", method="GET"), 413)

    def test_a_user_who_may_do_nothing(self):
        self.start()
        self.assertEqual(self.admin.call("ACL", "SETUSER", "default", "reset", "on", ">secret"), OK)
        for request in (["/set/k/v"], ["/", ["INFO"]], ["/pipeline", [["GET", "k"]]], ["/multi-exec", []], ["/monitor"],
                        ["/subscribe/a"], ["/psubscribe/*"], ["/api/cluster"], ["/api/cluster/failover", {}]):
            self.assertEqual(self.rest.ask("/readyz"), result("OK"))
            self.assertIn("'error': \"NOPERM", str(self.rest.ask(*request)))

    def test_without_multi_no_part_of_a_transaction_runs(self):
        self.start()
        for lacking in ("-multi", "-exec"):
            self.assertEqual(self.admin.call("ACL", "SETUSER", "app", "reset", "on", ">pw", "~*", "+@all", lacking), OK)
            self.check_refused(400, "NOPERM", "/multi-exec", [["SET", "k", 1]], Authorization="Bearer app:pw")
            self.assertEqual(self.rest.ask("/dbsize"), result(0))

    def test_probes_need_nothing(self):
        self.start("--http-commands", "no", "--requirepass", "secret")
        for path in ("/healthz", "/readyz"):
            self.assertEqual(self.rest.ask(path, Authorization=None, Host="any.test"), result("OK"))
        for path in ("/ping", "/monitor", "/api/cluster"):
            self.check_refused(403, "http-commands", path)

    def test_renaming_binds_the_clients_and_not_the_server(self):
        self.start("--cluster-enabled", "yes", "--disabled-commands", "AUTH RESET SLOWLOG HEALTH",
                   "--renamed-commands", "INFO FACTS CLUSTER FLOCK")
        self.assertEqual(self.rest.ask("/client/setname/a"), result("OK"))
        self.assertEqual(self.rest.ask("/client/getname"), result(None))
        self.assertEqual(self.rest.ask("/readyz"), result("OK"))
        self.assertRegex(self.rest.ask("/metrics")[1],
                         rb"(?s)\nredis_slowlog_length \d.*\nredis_cluster_state 1.*\ngofish_ready 1")
        for path in ("/info", "/health", "/api/cluster"):
            self.check_refused(400, "unknown command", path)

    def test_the_port_is_its_own(self):
        self.start()
        port = free_port()
        for taken in (port, self.port):
            status, _, said = shell([binary(), "--durability", "none", "--port", port, "--http-port", taken])
            self.assertNotEqual(status, 0)
            self.assertIn("http-port", said)


class Limits(Case):
    def test_ambiguous_and_huge_requests(self):
        self.start("--http-max-body-size", 2000)
        chunked = b"Transfer-Encoding: chunked\r\n"
        for status, rest in (
                (400, b"Content-Length: 1\r\n" + chunked + b"\r\n1\r\nv\r\n0\r\n\r\n"),
                (400, b"Content-Length: 1\r\nContent-Length: 1\r\n\r\nv"),
                (400, b"Content-Length : 1\r\n\r\nv"),
                (400, b"Content-Length: +1\r\n\r\nv"),
                (400, b"A: b\r\n c\r\nContent-Length: 1\r\n\r\nv"),
                (400, b"A: b\nContent-Length: 1\r\n\r\nv"),
                (400, b"A: b\rxContent-Length: 1\r\n\r\nv"),
                (400, b"Host: 127.0.0.1\r\nContent-Length: 1\r\n\r\nv"),
                (400, b"Transfer-Encoding: gzip, chunked\r\n\r\n1\r\nv\r\n0\r\n\r\n"),
                (400, chunked + b"\r\n1\r\nv\r\n0\r\nOrigin: a\r\n\r\n"),
                (413, b"Content-Length: 2001\r\n\r\n"),
                (413, chunked + b"\r\n" + b"1\r\nv\r\n" * 2001),
                (431, b"A: " + b"b" * 200000),
                (431, b"A: b\r\n" * 3000)):
            peer = self.send_raw(SET + rest)
            peer.shutdown(socket.SHUT_WR)
            self.assertEqual(statuses(peer), [status], rest[:80])
        self.check_empty()
        self.assertEqual(self.rest.ask("/set/k", bytes(2000)), result("OK"))
        self.check_refused(500, "have run", "/pipeline", [["GET", "k"], ["INCR", "n"]])
        self.check_refused(500, "too deep", "/", ["EVAL", "local t = {} for i = 1, 128 do t = {t} end return t", 0])
        self.assertEqual(self.rest.ask("/get/n"), result("1"))

    def test_slow_clients(self):
        self.start("--client-request-timeout", 1)
        self.admin.call("SETRANGE", "big", 1 << 20, "x")
        self.send_raw((b"GET /get/big" + HEADERS + b"Upstash-Response-Format: resp2\r\n\r\n") * 100)
        for peer in [self.send_raw(data) for data in (b"", SET, SET + b"Content-Length: 2\r\n\r\nv")]:
            self.assertEqual(peer.recv(12), b"HTTP/1.1 408")
            peer.close()
        self.wait_figure("connected_clients", 1)

    def test_a_subscriber_that_does_not_read_is_closed(self):
        self.start("--client-output-buffer-limit", "pubsub 1mb 0 0")
        self.assertEqual(self.rest.status("/subscribe/a"), 200)
        self.assertTrue(eventually(lambda: self.admin.call("PUBLISH", "a", bytes(1 << 19)).value == 0, 60))

    def test_maxclients_lets_only_probes_and_scrapers_in(self):
        self.start()
        self.configure("maxclients", 1)

        def status_line(request):   # a full server waits only a moment for the request
            with contextlib.suppress(ConnectionError), self.send_raw(request + HEADERS + b"\r\n") as peer:
                return peer.recv(12)

        for request, status in ((b"POST /multi-exec", 503), (b"GET /health", 503), (b"GET /healthz", 200),
                                (b"GET /readyz", 200), (b"GET /metrics", 200)):
            self.assertTrue(eventually(lambda: status_line(request) == b"HTTP/1.1 %d" % status, 30), request)

    def test_bodies_count_for_maxmemory_clients(self):
        self.start("--maxmemory-clients", "256kb")
        self.assertEqual(self.admin.call("CLIENT", "NO-EVICT", "on"), OK)
        with contextlib.suppress(ConnectionError):
            self.send_raw(SET + b"Content-Length: 2000000\r\n\r\n" + bytes(1000000))
        self.wait_figure("evicted_clients", 1)

    def test_a_refused_transaction_queues_no_later_request(self):
        self.start("--http-max-body-size", "128mb")
        size, connection = 70 << 20, self.rest.connection
        connection.request("POST", "/multi-exec", b" " * size, {"Authorization": "Bearer x", "Content-Length": size + 1})
        self.assertTrue(eventually(lambda: int(info(self.admin, "memory")["used_memory"]) >= size, 60))
        for _ in range(500):    # turns in which it reads the rest
            self.admin.call("PING")
        self.configure("maxmemory", "2mb")
        try:
            connection.send(b" ")
            self.assertEqual(self.rest.receive()[0], 503)
        except ConnectionError:     # it was refused before its last bytes
            connection.close()
        self.configure("maxmemory", 0)
        self.assertEqual(self.rest.ask("/set/x/1"), result("OK"))

    @unittest.skipIf(SANITIZED, "a sanitizer needs its address space")
    def test_under_a_memory_cap(self):
        self.start("--http-max-body-size", "256mb")
        before = limit(self.server, resource.RLIMIT_AS, mapped_size(self.server) + (96 << 20))
        with contextlib.suppress(ConnectionError):
            self.rest.send("/set/k", (bytes(1 << 20) for _ in range(250)))
            self.assertIn("OOM", self.rest.receive()[1]["error"])
        limit(self.server, resource.RLIMIT_AS, before)
        self.wait_figure("connected_clients", 1)
        self.assertEqual(self.connect().ask("/dbsize"), result(0))


class CommandsWithEpoll(Commands):
    driver = "epoll"


class LimitsWithEpoll(Limits):
    driver = "epoll"


class Tls(Case):
    def test_large_values_with_both_drivers(self):
        tls, value = Setup(), os.urandom(1 << 20)
        encoded = base64.b64encode(value).decode()
        for driver in ("auto", "epoll"):
            self.start("--tls-port", free_port(), *tls.options, "--io-driver", driver, "--durability", "sync")
            for client in (self.rest, self.connect(context=tls.context(tls.client))):
                self.assertEqual(client.ask("/set/k", value), result("OK"))
                self.assertTrue(client.ask("/getdel/k", Upstash_Encoding="base64") == result(encoded))

    def test_a_certificate_chooses_the_user(self):
        tls = Setup()
        self.start("--tls-port", free_port(), *tls.options, "--tls-auth-clients-user", "CN")
        self.configure("requirepass", "secret")
        self.assertEqual(self.admin.call("ACL", "SETUSER", "app", "on", "+acl|whoami", "+ping"), OK)
        self.rest = self.connect(token="any", context=tls.context(Certificate(tls.ca, subject="/CN=app")))
        for token, user in (("any", "app"), ("default:secret", "default"), (":", "app")):
            self.assertEqual(self.rest.ask("/acl/whoami", Authorization=f"Bearer {token}"), result(user))
        self.check_refused(400, "NOPERM", "/get/k")
        self.check_refused(401, "NOAUTH", "/ping", Authorization=None)
        self.assertEqual(self.rest.ask("/ping"), result("PONG"))
        self.assertEqual(self.admin.call("ACL", "SETUSER", "app", "off"), OK)
        self.check_refused(401, "WRONGPASS", "/ping")
        self.assertEqual(self.connect(context=tls.context(tls.client)).ask("/acl/whoami"), result("default"))

    def test_without_a_plain_port_only_probes_may_be_plain(self):
        tls, self.port = Setup(), free_port()
        server = self.enterContext(start_server("--port", 0, "--tls-port", free_port(), "--http-port", self.port,
                                                "--durability", "none", *tls.options, ready=False))
        self.assertTrue(eventually(lambda: " ready on " in server.stderr(), 30))
        self.rest = self.connect()
        self.assertEqual(self.connect(context=tls.context(tls.client)).ask("/ping"), result("PONG"))
        self.check_refused(403, "TLS", "/ping")
        self.assertEqual(self.rest.ask("/readyz"), result("OK"))
        self.assertRaises(OSError, self.connect(context=tls.context()).ask, "/ping")


if __name__ == "__main__":
    run()
