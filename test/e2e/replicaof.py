#!/usr/bin/python3
"""REPLICAOF: go-fish follows real servers, and a mock that sends what those never would.

GF_SOURCE names the program to follow, GF_KEYS how many keys it has, GF_LOAD how many requests
redis-benchmark sends meanwhile, and GF_VALUE_MB the size of the large string.
"""

import contextlib
import itertools
import os
import select
import socket
import socketserver
import subprocess
import sys
import threading
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(sys.path[0], "differential"))

from cluster_nodes import Cluster                                            # noqa: E402
from spread_nodes import Spread                                              # noqa: E402
from support import certificates, rdb_keys, rdb_modules, resp                             # noqa: E402
from support.fixture import eventually, run, shell, start_server             # noqa: E402
from support.following import (WAIT_S, call, catch_up, differences, follow, info, order,   # noqa: E402
                               start_source, wait_for)
from support.server import PATIENCE, Server, free_port                       # noqa: E402

SOURCE = os.environ.get("GF_SOURCE", "redis-server")
KEYS = int(os.environ.get("GF_KEYS", "3000"))
LOAD = int(os.environ.get("GF_LOAD", "20000"))
VALUE_MB = int(os.environ.get("GF_VALUE_MB", "6"))
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
PATIENT = ("--repl-timeout", 100000)   # the mock sends no PING
CLUSTERED = ("--cluster-enabled", "yes", "--cluster-node-timeout", 600000)
ELECTION_MS = 3000   # a failover that the test has not asked for would start another copy
READONLY = b"READONLY You can't write against a read only replica."

# Keys of all types. A tenth of them lives for a moment, and half of those are then kept.
WRITES = """
for i = ARGV[1], ARGV[2] do
  local key = KEYS[1] .. i
  redis.call(unpack(({{'INCR', key}, {'RPUSH', key, i}, {'SADD', key, i, 'x'}, {'ZINCRBY', key, i, 'm'},
                      {'HINCRBY', key, 'f', i}, {'XADD', key, '*', 'f', i}})[i % 6 + 1]))
  if i % 11 == 0 then redis.call('PEXPIRE', key, 20) end
  if i % 22 == 0 then redis.call('PEXPIREAT', key, 4000000000000) end
end"""


def populate(source, prefix="key:", count=KEYS):
    with source.client() as client:
        for first in range(0, count, 1000):
            reply = client.call("EVAL", WRITES, 1, prefix, first, first + 999)
            assert not reply.is_error(), reply


@contextlib.contextmanager
def load(source, prefix="key:"):
    ends = threading.Event()

    def write():
        with source.client(WAIT_S) as client:
            for first in itertools.cycle(range(0, KEYS, 20)):
                client.call("EVAL", WRITES, 1, prefix, first, first + 19)
                if ends.wait(0.02 * PATIENCE):
                    return

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        ends.set()
        thread.join()


@contextlib.contextmanager
def slow_port(source):
    """A second port of the source, on which each answer is late. It takes one request at a time."""
    def serve(caller, *_):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", source.port)) as answerer:
            while request := caller.recv(1 << 16):
                answerer.sendall(request)
                time.sleep(0.3 * PATIENCE)
                caller.sendall(answerer.recv(1 << 16))

    with socketserver.TCPServer(("127.0.0.1", 0), serve) as proxy:
        threading.Thread(target=proxy.serve_forever).start()
        try:
            yield proxy.server_address[1]
        finally:
            proxy.shutdown()


def snapshot(records=b""):
    return b"REDIS0009" + records + b"\xff" + bytes(8)


class Mock:
    """A source that sends what the test says."""

    def __init__(self):
        self.port = free_port()
        self.listener = socket.create_server(("127.0.0.1", self.port))
        self.listener.settimeout(WAIT_S * PATIENCE)
        self.link = None
        self.offset = 1
        self.is_cluster = False
        self.about = b""   # further lines of its INFO
        self.replies = {}  # by command; others get OK

    def close(self):
        self.listener.close()
        if self.link:
            self.link.close()

    def answer(self):
        """Answers a new connection up to a PSYNC. Gives the connection, and that request if it comes."""
        link = resp.Client.__new__(resp.Client)
        link.sock, link.buffer, link.offset = self.listener.accept()[0], bytearray(), 0
        link.sock.settimeout(WAIT_S * PATIENCE)
        text = b"cluster_enabled:%d\r\nmaster_replid:%s\r\nmaster_repl_offset:%d\r\n%s" % (
            self.is_cluster, b"a" * 40, self.offset, self.about)
        with contextlib.suppress(resp.Closed):
            while (words := resp.plain(link.read()))[0] != b"PSYNC":
                link.send_raw(b"$%d\r\n%s\r\n" % (len(text), text) if words[0] == b"INFO" else
                              self.replies.get(words[0], b"+OK\r\n"))
            return link, words
        link.close()
        return None, None

    def accept(self):
        """Answers all up to a PSYNC, and gives that."""
        if self.link:
            self.link.close()
        while True:
            self.link, words = self.answer()
            if words:
                return words

    def try_cut_over(self, server):
        with server.client(WAIT_S) as client:
            client.send("REPLICAOF", "NO", "ONE")
            while self.listener in select.select([self.listener, client.sock], [], [], WAIT_S * PATIENCE)[0]:
                self.answer()
            return client.read()

    def begin(self, server, file=snapshot(), header=None):
        order(server, "127.0.0.1", self.port)
        self.accept()
        self.link.send_raw(b"\n+FULLRESYNC %s 1\r\n\n%s\r\n%s" % (b"a" * 40, header or b"$%d" % len(file), file))

    def send(self, data):
        self.link.send_raw(data)
        self.offset += len(data)

    def apply(self, *lines):
        self.send(b"".join(resp.encode(line.split()) for line in (*lines, "REPLCONF GETACK *")))
        while int(resp.plain(self.link.read())[2]) < self.offset:
            pass


class Sentinel(Server):
    def __init__(self, source):
        self.text = f"sentinel monitor shop 127.0.0.1 {source.port} 1\nsentinel down-after-milliseconds shop 600000\n"
        super().__init__(SOURCE)

    def _arguments(self, cores):
        path = os.path.join(self.directory, "sentinel.conf")
        with open(path, "w") as file:
            file.write(f"port {self.port}\nbind 127.0.0.1\n{self.text}")
        return [self.binary, path, "--sentinel"]


class Case(unittest.TestCase):
    def mock(self):
        return self.enterContext(contextlib.closing(Mock()))

    def redis_cluster(self):
        """Three primaries, whose keys have the tags b, c and a."""
        sources = [self.enterContext(start_source(SOURCE, *CLUSTERED)) for _ in range(3)]
        self.assertEqual(shell(["redis-cli", "--cluster", "create", *(f"127.0.0.1:{it.port}" for it in sources),
                                "--cluster-yes"], WAIT_S)[0], 0)
        for source, tag in zip(sources, "bca"):
            self.assertTrue(eventually(lambda: b"state:ok" in call(source, "CLUSTER", "INFO").value, WAIT_S))
            populate(source, f"{{{tag}}}", KEYS // 3)
        return sources

    def cut_over(self, server, source):
        order(server, "NO", "ONE")
        self.assertEqual(differences(server, source), "")
        self.assertEqual(call(server, "SET", "mine", 1, "EX", 10000), resp.OK)
        self.assertGreater(call(server, "TTL", "mine").value, 0)

    def revive_expired_keys(self, server, meanwhile=lambda: None):
        """The source changes keys, and extends their lives, long after their times here."""
        past = int(time.time() * 1000) - 60000
        mock = self.mock()
        mock.begin(server, snapshot(b"\xfc" + past.to_bytes(8, "little") + b"\0\3old\1a"))
        mock.apply("HSET h f 1", f"HPEXPIREAT h {past} FIELDS 1 f", "XADD x 1-1 f v", f"PEXPIREAT x {past}",
                   f"SET gone 1 PXAT {past}", *(f"RPUSH l{i} a b" for i in range(8)),
                   *(f"PEXPIREAT l{i} {past}" for i in range(8)))
        self.assertEqual(call(server, "EXISTS", "old", "h", "x", "l0").value, 0)
        call(server, "EVAL", "for i = 1, 300000 do end return redis.call('GET', 'old')", 0)
        meanwhile()
        time.sleep(0.3)   # the search for expired keys has its turn
        mock.apply("APPEND old b", "PERSIST old", "HINCRBY h f 1", "HPERSIST h FIELDS 1 f", "XADD x 2-1 f v",
                   "PERSIST x", *(f"RPOPLPUSH l{i} all" for i in range(8)),
                   *(f"RENAME l{i} m{i}" for i in range(8)), "MULTI", *(f"PERSIST m{i}" for i in range(8)), "EXEC")
        self.assertTrue(eventually(lambda: mock.try_cut_over(server) == resp.OK, WAIT_S))
        self.check_revived(server)

    def check_revived(self, server):
        lines = "GET old", "HGET h f", "XLEN x", "LLEN all", "EXISTS m0 m1 m2 m3 m4 m5 m6 m7"
        self.assertEqual([call(server, *line.split()).value for line in lines], [b"ab", b"2", 2, 8, 8])
        self.assertTrue(eventually(lambda: call(server, "DBSIZE").value == 12, WAIT_S))


class OneNode(Case):
    def setUp(self):
        self.server = self.enterContext(start_server())

    def test_all_types_through_a_broken_link_and_a_restart(self):
        for program, diskless in (SOURCE, "no"), ("valkey-server", "yes"):
            with start_source(program, "--repl-diskless-sync", diskless) as source, source.client() as client:
                rdb_keys.fill(client, rdb_keys.knows(client, "HPEXPIREAT"))
                client.call("FUNCTION", "LOAD", LIBRARY)
                populate(source)
                with load(source):
                    follow(self.server, source)
                    self.server.kill()
                    self.server.restart()
                    wait_for(self.server, state="following")
                    client.call("CLIENT", "KILL", "TYPE", "replica")
                    wait_for(self.server, state="following", partial_syncs=1, full_syncs=1)
                self.cut_over(self.server, source)

    def test_large_values(self):
        with start_source(SOURCE, "--client-output-buffer-limit", "replica", 0, 0, 0) as source:
            call(source, "SET", "text", os.urandom(VALUE_MB << 20))
            call(source, "RPUSH", "list", *(os.urandom(1000) for _ in range(1500)))
            call(source, "PEXPIREAT", "list", 4000000000000)
            follow(self.server, source)
            call(self.server, "CLIENT", "PAUSE", 1000000, "WRITE")
            call(source, "SET", "first", 1)
            call(source, "SET", "later", os.urandom(VALUE_MB << 20))
            call(source, "SET", "last", os.urandom(5 << 20))
            self.assertTrue(eventually(lambda: int(info(self.server)["source_lag_bytes"]) > VALUE_MB + 5 << 20,
                                       WAIT_S))
            call(self.server, "CLIENT", "UNPAUSE")
            self.cut_over(self.server, source)

    def test_a_source_at_full_speed(self):
        with start_source(SOURCE) as source:
            follow(self.server, source)
            lags = [0]
            with subprocess.Popen(f"redis-benchmark -p {source.port} -n {LOAD} -r {KEYS} -P 32 -t set,hset".split(),
                                  stdout=subprocess.DEVNULL) as benchmark:
                while benchmark.poll() is None:
                    lags.append(int(info(source)["master_repl_offset"]) - int(info(self.server)["slave_repl_offset"]))
                    time.sleep(0.1)
            catch_up(self.server, source)
            print(f"largest lag: {max(lags)} bytes; CPU: {source.cpu_seconds()} s there,",
                  f"{self.server.cpu_seconds()} s here", file=sys.stderr)
            wait_for(self.server, full_syncs=1, partial_syncs=0)
            self.cut_over(self.server, source)

    def test_clients_only_read(self):
        with start_source(SOURCE) as source, self.server.client() as blocked, self.server.client() as queued:
            queued.pipeline([["MULTI"], ["DEL", "list"]])
            blocked.send("BLPOP", "list", 0)
            self.assertTrue(eventually(lambda: info(self.server, "clients")["blocked_clients"] == "1", WAIT_S))
            call(source, "RPUSH", "list", "a")
            follow(self.server, source)
            self.assertIn(b"UNBLOCKED", blocked.read().value)
            self.assertIn(READONLY, queued.call("EXEC").value)
            for words in (["SET", "a", 1], ["FLUSHALL"], ["FUNCTION", "LOAD", LIBRARY],
                          ["EVAL", "return redis.call('DEL', 'list')", 0]):
                self.assertIn(READONLY, call(self.server, *words).value)
            self.assertIn(b"immutable", call(self.server, "CONFIG", "SET", "replicaof-status", "ending").value)
            self.assertEqual(call(self.server, "EVAL", "return redis.call('LLEN', 'list')", 0).value, 1)
            self.assertEqual(resp.plain(call(self.server, "ROLE"))[:4],
                             [b"slave", b"127.0.0.1", source.port, b"connected"])
            self.assertLessEqual({"role": "slave", "master_link_status": "up", "source_loaded_keys": "1"}.items(),
                                 info(self.server).items())

    def test_the_option_with_tls_and_a_user_counts_until_the_cut_over(self):
        tls, port, http = certificates.Setup(), free_port(), free_port()
        with start_source("redis-server", "--tls-port", port, *tls.options, password="other") as source:
            call(source, *"ACL SETUSER copy on >sesame +psync +replconf +info".split())
            call(source, "SET", "key", "theirs")
            options = ("--replicaof", "127.0.0.1", port, "--masteruser", "copy", "--masterauth", "wrong",
                       "--tls-replication", "yes", *tls.options, "--disabled-commands", "FLUSHALL")
            self.server.end()
            self.server.restart(*options, "--http-port", http)
            wait_for(self.server, error="WRONGPASS")
            call(self.server, "CONFIG", "SET", "masterauth", "sesame")
            wait_for(self.server, state="following")
            with resp.Client(http, timeout=WAIT_S) as client:
                client.send_raw(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                self.assertIn(b"\ngofish_source_following 1\n", client.read_until_closed())
            order(self.server, "NO", "ONE")
            self.server.end()
            self.server.restart(*options)
            self.assertEqual(call(self.server, "GETDEL", "key").value, b"theirs")
            self.assertNotIn("sesame", self.server.stderr())

    def test_tls_outlives_a_restart_without_its_option(self):
        tls, port = certificates.Setup(), free_port()
        with start_source("redis-server", "--tls-port", port, *tls.options):
            self.server.end()
            self.server.restart(*tls.options)
            call(self.server, "CONFIG", "SET", "tls-replication", "yes")
            order(self.server, "127.0.0.1", port)
            self.server.end()
            self.server.restart(*tls.options)
            wait_for(self.server, state="following", full_syncs=1)

    def test_a_source_that_restarts_is_copied_again(self):
        with start_source(SOURCE) as source:
            call(source, "SET", "before", 1)
            follow(self.server, source)
            source.kill()
            wait_for(self.server, state="reconnecting")
            source.restart("--repl-diskless-sync-delay", 0, "--dbfilename", "other.rdb")
            call(source, "SET", "after", 1)
            wait_for(self.server, state="following", full_syncs=2)
            self.cut_over(self.server, source)

    def test_a_source_that_hides_its_last_writes_is_not_cut_over(self):
        with start_source(SOURCE) as source, source.client() as client:
            follow(self.server, source)
            client.pipeline([line.split() for line in
                             ("CONFIG SET requirepass new", "AUTH new", "CLIENT KILL TYPE replica", "SET last 1")])
            self.assertIn(b"does not answer INFO", call(self.server, "REPLICAOF", "NO", "ONE").value)
            call(self.server, "CONFIG", "SET", "masterauth", "new")
            order(self.server, "NO", "ONE")
            self.assertEqual(call(self.server, "GET", "last").value, b"1")

    def test_the_offset_of_a_restarted_source_does_not_count(self):
        with start_source(SOURCE) as source:
            follow(self.server, source)
            source.kill()
            source.restart(*"--repl-diskless-sync-delay 0 --user default on nopass ~* +@all -psync".split())
            call(source, "SET", "last", 1)
            self.assertIn(b"have not arrived", call(self.server, "REPLICAOF", "NO", "ONE").value)
            call(source, "ACL", "SETUSER", "default", "+psync")
            self.cut_over(self.server, source)

    def test_a_source_that_is_gone_is_not_cut_over(self):
        with start_source(SOURCE) as source:
            follow(self.server, source)
        wait_for(self.server, state="reconnecting")
        self.assertRegex(call(self.server, "REPLICAOF", "NO", "ONE").value, b"cannot be reached.*NO WAIT")

    def test_a_replica_is_only_as_current_as_its_primary_says(self):
        with start_source(SOURCE) as primary, primary.client() as client, \
                start_source(SOURCE, "--replicaof", "127.0.0.1", primary.port) as source:
            follow(self.server, source)
            client.pipeline([line.split() for line in
                             ("ACL SETUSER default -psync -sync", "CLIENT KILL TYPE replica", "SET last 1")])
            self.assertTrue(call(self.server, "REPLICAOF", "NO", "ONE").is_error())
            client.call("ACL", "SETUSER", "default", "+psync")  # after SYNC, it would know no offset
            self.cut_over(self.server, primary)

    def test_sentinels_neither_find_it_nor_kill_its_clients(self):
        with start_source(SOURCE) as source, self.server.client() as sentinel, self.server.client() as client:
            follow(self.server, source)
            self.assertIn(",port=0,", info(source)["slave0"])
            self.cut_over(self.server, source)
            lines = "MULTI", f"SLAVEOF 127.0.0.1 {source.port}", "CLIENT KILL TYPE normal", "EXEC"
            self.assertIn(b"EXECABORT", sentinel.pipeline([line.split() for line in lines])[-1].value)
            self.assertEqual(client.call("INCR", "mine").value, 2)

    def test_a_waiting_cut_over_loses_its_client_and_is_forced(self):
        with start_source(SOURCE) as source, self.server.client() as client:
            follow(self.server, source)
            call(self.server, "CLIENT", "PAUSE", 1000000, "WRITE")
            call(source, "SET", "last", 1)
            number = client.call("CLIENT", "ID").value
            client.send("REPLICAOF", "NO", "ONE")
            self.assertTrue(eventually(lambda: b"cmd=replicaof" in call(self.server, "CLIENT", "LIST", "ID",
                                                                        number).value, WAIT_S))
            self.assertEqual(call(self.server, "CLIENT", "KILL", "ID", number).value, 1)
            self.assertEqual(call(self.server, "REPLICAOF", "NO", "WAIT"), resp.OK)
            self.assertEqual(info(self.server)["role"], "master")

    def test_two_servers_that_follow_each_other_keep_their_data(self):
        with start_source(SOURCE) as source:
            call(self.server, "SET", "key", 1)
            call(source, "REPLICAOF", "127.0.0.1", self.server.port)
            self.assertTrue(eventually(lambda: call(source, "GET", "key").value == b"1", WAIT_S))
            order(self.server, "127.0.0.1", source.port)
            self.assertTrue(eventually(lambda: "errorstat_LOADING" in info(self.server, "errorstats"), WAIT_S))
            self.assertEqual(call(source, "GET", "key").value, b"1")
            self.assertTrue(eventually(lambda: call(self.server, "GET", "key").value == b"1", WAIT_S))

    def test_a_slow_script_of_a_reader_does_not_stop_it(self):
        with start_source(SOURCE) as source, self.server.client(WAIT_S) as reader:
            follow(self.server, source)
            call(self.server, "CONFIG", "SET", "busy-reply-threshold", 10)
            reader.send("EVAL", "redis.call('GET', KEYS[1]) while true do end", 1, "key")
            self.assertTrue(eventually(lambda: call(source, "INCR", "key")
                                       and "has failed here: BUSY" in self.server.stderr(), WAIT_S))
            self.assertEqual(call(self.server, "SCRIPT", "KILL"), resp.OK)
            self.cut_over(self.server, source)

    def test_it_stops_rather_than_evict(self):
        with start_source(SOURCE) as source:
            call(self.server, *"CONFIG SET maxmemory 20mb maxmemory-policy allkeys-lru".split())
            follow(self.server, source)
            for number in range(100):
                call(source, "SETRANGE", number, 500000, "x")
            wait_for(self.server, state="stopped", error="OOM")
            self.assertEqual(info(self.server, "stats")["evicted_keys"], "0")

    def test_a_redis_cluster(self):
        sources = self.redis_cluster()
        with load(sources[0], "{b}"), load(sources[2], "{a}"):
            follow(self.server, sources[1])
            call(sources[1], "FLUSHALL")
            wait_for(self.server, state="following", full_syncs=2, links_up=3)
            populate(sources[1], "{c}", KEYS // 6)
            call(sources[2], "CLIENT", "KILL", "TYPE", "replica")
            for words in ("LOAD", LIBRARY), ("DELETE", "lib"), ("LOAD", LIBRARY):
                for source in sources:
                    call(source, "FUNCTION", *words)
            wait_for(self.server, state="following", partial_syncs=1)
        self.cut_over(self.server, sources[0])

    def test_a_primary_comes_back_at_another_address(self):
        first, _, moved = self.redis_cluster()
        follow(self.server, first)
        call(moved, "CLUSTER", "SAVECONFIG")
        moved.kill()
        moved.port = free_port()
        moved.restart(*CLUSTERED, "--repl-diskless-sync-delay", 0)
        self.assertTrue(eventually(lambda: b":%d@" % moved.port in call(first, "CLUSTER", "NODES").value
                                   and call(moved, "SET", "{a}last", 1) == resp.OK, WAIT_S))
        self.cut_over(self.server, first)


class Watched(Case):
    """The source gets a replica and a Sentinel after the copy has begun."""

    def setUp(self):
        self.server, self.source = self.enterContext(start_server()), self.enterContext(start_source(SOURCE))
        follow(self.server, self.source)
        self.replica = start_source(SOURCE, "--replicaof", "127.0.0.1", self.source.port)
        self.addCleanup(self.replica.discard)
        self.assertTrue(eventually(lambda: info(self.replica)["master_link_status"] == "up", WAIT_S))
        with self.source.client(WAIT_S) as listener:
            listener.call("PSUBSCRIBE", "__sentinel__:*")
            self.sentinel = Sentinel(self.source)
            self.addCleanup(self.sentinel.discard)
            listener.read()

    def check_refused(self, why):
        def is_told():
            reply = call(self.server, "REPLICAOF", "NO", "ONE")
            self.assertTrue(reply.is_error(), reply)
            return why in reply.value

        self.assertTrue(eventually(is_told, WAIT_S))

    def test_a_failover_that_the_source_does_not_know_of(self):
        call(self.source, "ACL", "SETUSER", "default", "-slaveof", "-replicaof")
        call(self.source, "CLIENT", "PAUSE", 3_600_000, "WRITE")
        self.assertTrue(eventually(lambda: call(self.sentinel, "SENTINEL", "FAILOVER", "shop") == resp.OK, WAIT_S))
        self.check_refused(b"another primary")
        self.assertTrue(eventually(lambda: info(self.source)["connected_slaves"] == "1", WAIT_S))
        self.sentinel.end()
        self.check_refused(b"may have promoted")

    def test_a_sentinel_vouches_for_a_source_that_has_lost_a_replica(self):
        self.replica.end()
        self.cut_over(self.server, self.source)

    def test_a_sentinel_with_a_password_must_stop(self):
        call(self.sentinel, "ACL", "SETUSER", "default", ">sesame")
        self.check_refused(b"needs a password")
        self.sentinel.end()
        self.cut_over(self.server, self.source)


class Mocked(Case):
    def setUp(self):
        self.server = self.enterContext(start_server("--replicaof-spool-size", "6mb", *PATIENT,
                                                     "--durability-segment-size", "64kb"))
        call(self.server, "SET", "mine", 1)

    def rewrite_log(self):
        call(self.server, "BGREWRITEAOF")
        self.assertTrue(eventually(lambda: info(self.server, "persistence")["aof_rewrite_in_progress"] == "0", WAIT_S))

    def test_only_the_source_expires_keys_also_in_the_log(self):
        self.revive_expired_keys(self.server, self.rewrite_log)
        self.server.kill()
        self.server.restart()
        self.check_revived(self.server)

    def test_relative_times_and_a_link_that_breaks_inside_a_command(self):
        mock = self.mock()
        mock.begin(self.server, snapshot(b"\xfa\x0erepl-stream-db\xc0\3") + b"m" * 40, b"$EOF:" + b"m" * 40)
        mock.apply("SET third 1", "SELECT 0", "set a 1 ex 9000", "SETEX b 9000 1", "PSETEX c 9000000 1",
                   "MSET d 1 e 1", "EXPIRE d 9000", "PEXPIRE e 9000000", "MSETEX 1 ex 1 EX 9000",
                   "PFCOUNT none", "XADD x MAXLEN = 5 LIMIT 3 1-1 LIMIT v",
                   "XADD x IDMP p i 4000000000000-1 f v", "XADD x IDMP p duplicate * f v")
        request = resp.encode(["RESTORE", "f", 9000000, call(self.server, "DUMP", "a").value])
        mock.send(request[:20])
        wait_for(self.server, lag_bytes=20)
        self.assertEqual(mock.accept(), [b"PSYNC", b"a" * 40, b"%d" % (mock.offset + 1)])
        mock.link.send_raw(b"+CONTINUE\r\n")
        mock.send(request[20:])
        mock.apply()
        for key in *"abcdef", "ex":
            self.assertIn(call(self.server, "TTL", key).value, range(5000, 9002), key)
        self.assertLess(call(self.server, "OBJECT", "IDLETIME", "b").value, 4000)
        self.assertIn("db3", info(self.server, "keyspace"))
        self.assertEqual(call(self.server, "XLEN", "x").value, 2)
        order(self.server, "NO", "WAIT")
        self.assertEqual(call(self.server, *"XADD x IDMP p i * f v".split()).value, b"4000000000000-1")

    def test_bloom_filters_get_the_defaults_of_the_source(self):
        mock = self.mock()
        mock.about = b"module:name=bf,ver=80000\r\n"
        mock.replies[b"CONFIG"] = resp.encode("bf-error-rate 0.001 bf-initial-size 7 bf-expansion-factor 3".split())
        mock.begin(self.server)
        for key, (line, options) in enumerate({
                "ADD %d error": "0.001 7 EXPANSION 3", "MADD %d error error": "0.001 7 EXPANSION 3",
                "INSERT %d capacity 9 ITEMS error": "0.001 9 EXPANSION 3", "RESERVE %d 0.1 5": "0.1 5 EXPANSION 3",
                "INSERT %d NONSCALING ITEMS error": "0.001 7 NONSCALING"}.items()):
            mock.apply("BF." + line % key, f"BF.ADD {key} error",
                       "DEL like", "BF.RESERVE like " + options, "BF.ADD like error")
            self.assertEqual(call(self.server, "DUMP", key), call(self.server, "DUMP", "like"), line)

    def test_a_source_that_withholds_its_bloom_defaults(self):
        mock = self.mock()
        mock.about = b"module:name=bf,ver=80000\r\n"
        mock.replies[b"CONFIG"] = b"-NOPERM\r\n"
        mock.begin(self.server)
        mock.apply("BF.ADD f a")
        self.assertTrue(eventually(lambda: "defaults for Bloom" in self.server.stderr(), WAIT_S))

    def test_a_full_bloom_filter_is_no_failure(self):
        mock = self.mock()
        mock.begin(self.server, snapshot())
        mock.apply("BF.RESERVE f 0.01 1 NONSCALING", "BF.MADD f a b", "BF.ADD f c")
        mock.apply("SET later 1")
        self.assertEqual(call(self.server, "GET", "later").value, b"1")

    def test_documents_and_bloom_filters_outlast_their_index(self):
        bloom = rdb_modules.Bloom(capacity=2000000)
        bloom.add(b"a")
        mock = self.mock()
        mock.begin(self.server, snapshot(b"\7\3doc" + rdb_modules.module_value("ReJSON-RL", 3, b"[1]") +
                                         b"\7\4seen" + bloom.value()))
        mock.apply("FT._CREATEIFNX i SCHEMA a TAG", "JSON.ARRAPPEND doc $ 2", "BF.ADD seen b",
                   "FT.ALIASUPDATE a i", "FT._DROPINDEXIFX i", "FT._DROPIFX i _FORCEKEEPDOCS")
        self.assertEqual(call(self.server, "JSON.GET", "doc").value, b"[1,2]")
        self.assertEqual(resp.plain(call(self.server, "BF.MEXISTS", "seen", *"abc")), [1, 1, 0])
        mock.send(resp.encode(["FT._DROPINDEXIFX", "i", "DD"]))
        wait_for(self.server, state="stopped", error="does not know")

    def test_documents_change_by_the_rules_of_the_source(self):
        for about, emptied in ((b"redis_version:8.2.0", None), (b"redis_version:7.2.4", b"{}"),
                               (b"redis_version:8.0.0\r\nmodule:name=ReJSON,ver=20809,api=1", b"{}")):
            mock = self.mock()
            mock.about = about
            mock.begin(self.server)
            mock.apply('JSON.SET cart $ {"a":1}', "JSON.MSET one $ 1 cart $.no.parent 1", "MULTI",
                       "JSON.MSET cart $.no.parent 1 two $ 2", "JSON.DEL cart $.a", "EXEC")
            self.assertEqual(resp.plain(call(self.server, "JSON.MGET", "one", "two", "cart", ".")),
                             [b"1", b"2", emptied])
        self.assertEqual(mock.try_cut_over(self.server), resp.OK)
        self.server.end()
        self.server.restart()
        self.assertEqual(call(self.server, "JSON.GET", "cart").value, b"{}")

    def test_triples_that_may_depend_on_each_other_stop_it(self):
        for first, second in (("$", "$.a"), ("$.new", "$.new.b"), (".new", "$['new']"), ("$.l[-1]", "$.l[1].b"),
                              ("$.a", "$..b"), ("$.l[0]", "$.l[*].b"), ("$.a", "$.l[?(@==$.a)]")):
            mock = self.mock()
            mock.begin(self.server)
            mock.apply('JSON.MSET k $ 1 k $ {"a":1,"l":[1,2]}', "JSON.MSET k $.l[*] 3 j $ 1 k $.a 4 k .ab 5",
                       "JSON.MSET k $.l[1] 6 k $.l[0] 7")
            mock.send(resp.encode(f"JSON.MSET k {first} {{}} j $ 2 k {second} 8".split()))
            wait_for(self.server, state="stopped", error="may overlap")
            self.assertEqual(call(self.server, "JSON.GET", "k").value, b'{"a":4,"l":[7,6],"ab":5}')
            self.assertIn(b"has stopped", call(self.server, "REPLICAOF", "NO", "ONE").value)

    def test_a_renamed_command_comes_by_either_name(self):
        with start_server("--renamed-commands", "SETEX put MULTI begin", *PATIENT) as server:
            mock = self.mock()
            mock.begin(server)
            mock.apply("begin", "put a 9000 1", "SETEX b 9000 1", "EXEC")
            self.assertEqual(call(server, "EXISTS", "a", "b").value, 2)

    def test_a_source_that_its_sentinels_have_replaced_is_not_cut_over(self):
        hello = f"PUBLISH __sentinel__:hello 127.0.0.1,{free_port()},id,9,shop,127.0.0.1,"
        for later, expected in ("1,5", b"OK"), ("2,4", b"OK"), ("2,6", b"another primary"):
            mock = self.mock()
            mock.begin(self.server)
            mock.apply(hello + "1,5", hello + later)
            wait_for(self.server, state="following")
            self.assertIn(expected, mock.try_cut_over(self.server).value)

    def test_silent_sentinels_may_have_promoted_a_replica_that_has_left(self):
        mock = self.mock()
        mock.about = replica = b"slave0:ip=127.0.0.1,port=2,state=online\r\n"
        mock.begin(self.server)
        mock.apply(f"PUBLISH __sentinel__:hello 127.0.0.1,{free_port()},id,9,shop,127.0.0.1,1,5")
        wait_for(self.server, state="following")
        for about in (replica.replace(b"port=2", b"port=0"), replica.replace(b"online", b"online,lag=9"),
                      replica + b"sync_full:2\r\n"):
            mock.about = about
            self.assertIn(b"may have promoted", mock.try_cut_over(self.server).value)
        mock.about = replica + b"sync_full:1\r\n"
        self.assertEqual(mock.try_cut_over(self.server), resp.OK)

    def test_suggestions_are_keys_and_no_index(self):
        mock = self.mock()
        words = rdb_modules.module_value("trietype0", 0, 2, b"fin\0", 9.0, b"fry\0", 1.0)
        mock.begin(self.server, snapshot(b"\7\5words" + words + b"\7\4none" + rdb_modules.module_value("trietype0", 1, 0)))
        ignored_by_redis = "FT.SUGADD words fin 0", f"FT.SUGADD words {'f' * 256} 1"
        mock.apply("FT.SUGADD words fish 1", *ignored_by_redis, "FT.SUGDEL words fry")
        self.assertEqual(resp.plain(call(self.server, "FT.SUGGET", "words", "f")), [b"fin", b"fish"])

    def test_bad_snapshots_harm_nothing(self):
        for file, why in ((b"no snapshot at all", "does not begin"), (snapshot(b"\0\1k\1v")[:-10], "too early"),
                          (snapshot()[:-1] + b"\1", "checksum"), (snapshot(b"\x63\1k"), "not known"),
                          (snapshot(b"\7\3doc\1\0"), "module"), (snapshot(b"\xfe\x20\0\1k\1v"), "databases")):
            self.mock().begin(self.server, file)
            wait_for(self.server, state="stopped", error=why)
        with contextlib.suppress(resp.Closed):
            self.mock().begin(self.server, bytes(16 << 20), b"$EOF:" + b"m" * 40)
        wait_for(self.server, state="stopped", error="replicaof-spool-size")
        order(self.server, "127.0.0.1", self.server.port)
        wait_for(self.server, state="stopped", error="it is a go-fish")
        order(self.server, "127.0.0.1", free_port())
        self.assertIn(b"not complete", call(self.server, "SLAVEOF", "NO", "ONE").value)
        self.assertEqual(call(self.server, "SLAVEOF", "NO", "WAIT"), resp.OK)
        self.assertEqual(call(self.server, "INCR", "mine").value, 2)

    def test_an_unfinished_copy_is_not_cut_over(self):
        self.mock().begin(self.server, b"REDIS", b"$100")
        wait_for(self.server, state="receiving", snapshot_bytes=5)
        self.assertIn(b"not complete", call(self.server, "REPLICAOF", "NO", "ONE").value)
        self.assertEqual(call(self.server, "REPLICAOF", "NO", "WAIT"), resp.OK)
        self.assertEqual(call(self.server, "INCR", "mine").value, 2)

    def test_half_a_copy_is_not_given_out_as_a_file(self):
        fetch = ["redis-cli", "-p", self.server.port, "--rdb", os.path.join(self.server.directory, "out.rdb")]
        call(self.server, "CLIENT", "PAUSE", 1000000, "WRITE")
        self.mock().begin(self.server, snapshot(b"\0\1k\1v"))
        wait_for(self.server, state="loading")
        self.assertTrue(eventually(lambda: "not complete" in shell(fetch, WAIT_S)[2], WAIT_S))
        call(self.server, "CLIENT", "UNPAUSE")
        self.assertTrue(eventually(lambda: shell(fetch, WAIT_S)[0] == 0, WAIT_S))

    def test_bad_commands_stop_it_for_good(self):
        for lines, why in ((["NOSUCH k"], "'NOSUCH'"), (["SHUTDOWN"], "no place"), (["BLPOP l 0"], "no place"),
                           (["EVAL return 0"], "script"), (["LPUSH k a"], "'LPUSH k' has failed here: WRONGTYPE"),
                           (["MULTI", "INCR k", "EXEC"], "'INCR k'"), ([], "no command")):
            mock = self.mock()
            mock.begin(self.server, snapshot(b"\0\1k\1v"))
            mock.send(b"".join(resp.encode(line.split()) for line in lines) or b"FLUSHALL\r\n")
            wait_for(self.server, state="stopped", error=why)
            self.assertTrue(eventually(lambda: why in self.server.stderr(), WAIT_S))
        self.assertIn(b"has stopped", call(self.server, "REPLICAOF", "NO", "ONE").value)
        self.server.end()
        self.server.restart()
        self.assertIn(b"has stopped", call(self.server, "REPLICAOF", "NO", "ONE").value)
        self.assertEqual(call(self.server, "GET", "k").value, b"v")


class Clusters(Case):
    def through_a_failure(self, cluster, kills_talker, sources=None):
        def talker():
            found = []
            self.assertTrue(eventually(lambda: found.extend(
                node for node in cluster if node.runs() and "source_links" in info(node)) or found, WAIT_S))
            return found[0]

        prefixes = ["{b}", "{c}", "{a}"] if sources else ["key:"]
        if not sources:
            sources = [self.enterContext(start_source(SOURCE))]
            populate(sources[0])
        with contextlib.ExitStack() as loads:
            for source, prefix in zip(sources, prefixes):
                call(source, "FUNCTION", "LOAD", LIBRARY)
                call(source, *"ACL SETUSER copy on >sesame +psync +replconf +info +cluster|slots +cluster|nodes".split())
                loads.enter_context(load(source, prefix))
            self.assertEqual(call(cluster[2], *"CONFIG SET masteruser copy masterauth sesame".split()), resp.OK)
            follow(cluster[1], sources[0])
            for node in cluster:
                self.assertEqual(call(node, "SET", "a", 1).value, READONLY)
            call(sources[-1], "CLIENT", "KILL", "TYPE", "replica")
            wait_for(talker(), state="following", partial_syncs=1)
            victim = talker() if kills_talker else cluster.others(talker())[0]
            victim.kill()
            self.assertTrue(eventually(lambda: int(info(sources[0], "stats")["sync_full"]) > 1, WAIT_S))
            wait_for(talker(), state="following", links_up=len(sources))
        self.cut_over(cluster.others(victim, talker())[0], sources[0])

    def test_a_member_refuses_the_option(self):
        with Cluster(start=False) as cluster:
            cluster[0].start("--replicaof", "127.0.0.1", free_port())
            self.assertEqual(cluster[0].wait_exit(), 1)
            self.assertIn("send REPLICAOF", cluster[0].stderr())

    def test_one_leader(self):
        with Cluster(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 2)) as cluster:
            cluster.wait_ready()
            leader = cluster.wait_leader()
            self.revive_expired_keys(leader)
            leader.end()
            self.check_revived(cluster.wait_leader(other_than=leader))
            leader.start()
            cluster.wait_ready()
            self.through_a_failure(cluster, kills_talker=True)

    def test_spread_with_copies(self):
        with Spread(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 1), partitions=16, copies_count=3) as cluster:
            cluster.wait_settled()
            self.revive_expired_keys(cluster[1])
            self.through_a_failure(cluster, kills_talker=True)

    def test_spread_cache(self):
        with Spread(*PATIENT, election_ms=ELECTION_MS, partitions=16) as cluster:
            cluster.wait_settled()
            self.revive_expired_keys(cluster[1], lambda: (cluster.add(), cluster.wait_settled()))
            self.through_a_failure(cluster, kills_talker=False)

    def test_no_cut_over_while_a_slot_is_on_its_way(self):
        """Its keys may be on a node that has no slot yet, and so is not followed."""
        sources, server = self.redis_cluster(), self.enterContext(start_server())
        follow(server, sources[0])
        call(sources[1], "CLUSTER", "SETSLOT", 8000, "MIGRATING", call(sources[2], "CLUSTER", "MYID").value)
        self.assertIn(b"is moving slots", call(server, "REPLICAOF", "NO", "ONE").value)
        call(sources[1], "ACL", "SETUSER", "default", "-cluster|nodes")
        self.assertIn(b"CLUSTER NODES", call(server, "REPLICAOF", "NO", "ONE").value)
        call(sources[1], "ACL", "SETUSER", "default", "+@all")
        call(sources[1], "CLUSTER", "SETSLOT", 8000, "STABLE")
        self.cut_over(server, sources[0])

    def test_a_repeated_cut_over_is_checked_again(self):
        """The second order comes while the source is still being asked who has the slots."""
        sources = self.redis_cluster()
        with slow_port(sources[0]) as port, start_server() as server:
            order(server, "127.0.0.1", port)
            wait_for(server, state="following")
            call(sources[1], "CLUSTER", "SETSLOT", 8000, "MIGRATING", call(sources[2], "CLUSTER", "MYID").value)
            for _ in range(2):
                self.assertIn(b"is moving slots", call(server, "REPLICAOF", "NO", "ONE").value)

    def test_a_redis_cluster_into_one_leader(self):
        with Cluster(election_ms=ELECTION_MS, cores=(2, 1, 2)) as cluster:
            cluster.wait_ready()
            self.through_a_failure(cluster, kills_talker=True, sources=self.redis_cluster())

    def test_a_redis_cluster_into_a_spread_one(self):
        with Spread(election_ms=ELECTION_MS, cores=(2, 1, 1), partitions=16, copies_count=3) as cluster:
            cluster.wait_settled()
            self.through_a_failure(cluster, kills_talker=True, sources=self.redis_cluster())


if __name__ == "__main__":
    run()
