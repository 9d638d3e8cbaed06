#!/usr/bin/python3
"""Every command of the server's own table meets every state of a node: alone, in MULTI, behind a
WATCH and in a script. Each attempt must end, the node must live, and what the state forbids must be refused."""

import contextlib
import os
import pathlib
import random
import re
import resource
import select
import shutil
import socket
import sys
import tempfile
import types
import unittest
from typing import NamedTuple

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE, Cluster, Node   # noqa: E402
from full_disk import INSIDE, mount, run_with_own_mounts, take_room   # noqa: E402
from spread_nodes import Spread, info                     # noqa: E402
from support import command_docs, resp                    # noqa: E402
from support.fixture import eventually                    # noqa: E402
from support.server import free_port                      # noqa: E402

BACKLOG = min(4096, int(pathlib.Path("/proc/sys/net/core/somaxconn").read_text()))
OPTIONS = ("--enable-debug-command", "yes", "--partitions", 8, "--tcp-backlog", BACKLOG)
NAMES = ["text", "list", "hash", "set", "ranks", "stream", "missing"]
DATA = [("SET", "text", 1), ("RPUSH", "list", 1, 2), ("HSET", "hash", "text", 1), ("SADD", "set", "text"),
        ("ZADD", "ranks", 1, "text"), ("XADD", "stream", 1, "text", 1)]
FORMS = {
    "alone": lambda words: [words],
    "multi": lambda words: [("MULTI",), words, ("EXEC",)],
    "watch": lambda words: [("WATCH", *NAMES), ("MULTI",), words, ("EXEC",)],
    "script": lambda words: [("EVAL", "return redis.call(unpack(ARGV))", 0, *words)],
}
ENDING = [("RESET",), ("PING",), ("QUIT",)]
# With drawn arguments, these would end the state, close other clients, or call another server.
HARMLESS = {
    "shutdown": "ABORT", "failover": "ABORT", "replicaof": "NO ONE", "slaveof": "NO ONE", "client|kill": "ID 99999999",
    "client|pause": "0 WRITE", "cluster|drain": "CANCEL", "cluster|spread": "too many", "cluster|failover": "too many",
    "migrate": "127.0.0.1 {port} never 0 1", "cluster|meet": "127.0.0.1 {port}", "sync": "too many",
    "psync": "", "debug|sleep": "0", "debug|spin": "0", "site.link": "127.0.0.1 {port} PREFIX never",
    "site._store": "1 0 127.0.0.1 {port} PREFIX never", "site.rejoin": "1 0 127.0.0.1 {port} PREFIX never",
    "site._amend": "1 1 0 127.0.0.1 {port} PREFIX never",
    "msetex": "1 text 1",   # a drawn count rarely fits, and a request without keys meets no node's limit
}

WRONG_TS_WORDS = re.compile(rb"ERR TSDB: (Unknown|Couldn't parse|invalid|.* must be)")


class Attempt(NamedTuple):
    name: str
    form: str
    words: list
    flags: list

    def uses_data(self):
        """But DEBUG DIGEST, which is there to look at a node's own copy."""
        return b"write" in self.flags or (b"readonly" in self.flags and b"admin" not in self.flags)

    def only_defines(self):
        """Indexes or feeds."""
        return (self.name.startswith(("feed.", "ft.create", "ft.alter", "ft.alias", "ft.synupdate", "ft._dropall"))
                or self.name == ("ft.drop" if len(self.words) > 2 else "ft.dropindex"))


def attempts_for(node):
    chance = random.Random(int(os.environ.get("GF_SEED", "1")))
    with node.client() as client:
        client.call("HELLO", 3)
        table = command_docs.read(client)
        rows = resp.plain(client.call("COMMAND", "INFO", *table))
    for name, arguments in table.items():
        assert name in HARMLESS or "b'port'" not in repr(arguments), f"{name} may call another server"
    return [Attempt(name, form, [*name.split("|"), *HARMLESS[name].format(port=node.port).split()] if name in HARMLESS
                    else command_docs.request(name, arguments, chance, NAMES), row[2])
            for (name, arguments), row in zip(table.items(), rows) for form in FORMS]


def is_refused(text, error):
    """Or an earlier check of admission has objected."""
    return any(it in text for it in (error, b"not allowed from script", b"not allowed inside", b"number of arg",
                                     b"only the server itself can use HINTS"))


class States:
    """What a node of any layout can be. `start` returns the node that is asked, and sets `nodes`."""

    def setUp(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.node = self.start()
        self.admin = self.enterContext(self.node.client(60))
        self.admin.pipeline(DATA)
        self.attempts = attempts_for(self.node)

    def leave_out(self, *names):
        self.attempts = [it for it in self.attempts if it.name not in names]

    def send(self, *first, patience_s=60):
        """Each attempt has a connection of its own, because some commands change it, and some wait."""
        sent = []
        for attempt in self.attempts[:BACKLOG if self.node.paused else None]:
            client = self.enterContext(self.node.client(patience_s))
            client.send_raw(b"".join(map(resp.encode, [*first, *FORMS[attempt.form](attempt.words), *ENDING])))
            sent.append((attempt, client))
        return sent

    def receive(self, sent):
        """Returns each attempt with all that it was told."""
        told = []
        for attempt, client in sent:
            try:
                told.append((attempt, client.read_until_closed()))
            except TimeoutError:
                self.fail(f"no end: {attempt}")
            client.close()
        return told

    def assert_answered(self, told):
        self.assert_none((it, text) for it, text in told if not text.endswith(b"+OK\r\n"))

    def assert_refused(self, told, error, is_forbidden):
        self.assert_none((it, text) for it, text in told if is_forbidden(it) and not is_refused(text, error))

    def assert_none(self, told):
        self.assertFalse("\n".join(f"{it.form} {it.words}: {text[:200]}" for it, text in told))

    def contents(self):
        return self.admin.pipeline([(verb, name) for name in NAMES for verb in ("DUMP", "PEXPIRETIME")])

    def test_paused(self):
        self.leave_out("client|unpause")
        before = self.contents()
        self.assertEqual(self.admin.call("CLIENT", "PAUSE", 3600000, "WRITE"), resp.OK)
        reads, others = [], []
        for it, client in self.send():
            is_read = it.form != "script" and b"readonly" in it.flags and b"fast" in it.flags
            (reads if is_read else others).append((it, client))
        self.assert_answered(self.receive(reads))
        self.assertEqual(self.contents(), before)
        self.admin.call("CLIENT", "UNPAUSE")
        self.assert_answered(self.receive(others))

    def test_full(self):
        for node in self.nodes:
            self.assertEqual(node.call("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", 1), resp.OK)
        self.assertTrue(eventually(lambda: all(self.admin.call("SETNX", name, 1).is_error() for name in NAMES), 30))
        for _ in range(20):   # a write may run while flushed data is still being freed
            told = self.receive(self.send())
            self.assert_answered(told)
            self.attempts = [it for it, text in told if b"denyoom" in it.flags and not is_refused(text, b"OOM")]
        # In a spread cluster, a script's TS command reads its words before it asks the key's node, which may be full.
        told = [(it, text) for it, text in told if it.form != "script" or not WRONG_TS_WORDS.search(text)]
        self.assert_refused(told, b"OOM", lambda it: b"denyoom" in it.flags)

    def test_following_a_redis(self):
        self.leave_out("replicaof", "slaveof")
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.assertEqual(self.admin.call("REPLICAOF", *silent.getsockname()), resp.OK)
        before = self.contents()
        told = self.receive(self.send())
        self.assert_answered(told)
        self.assert_refused(told, b"READONLY", lambda it: b"write" in it.flags and not it.only_defines())
        self.assertEqual(self.contents(), before)

    def test_stopping(self):
        random.Random(1).shuffle(self.attempts)
        self.node.pause()
        sent = self.send(patience_s=120)   # a node that cannot hand over its keys stays for 20 election timeouts: 60 s
        self.node.process.terminate()
        self.node.resume()
        self.receive(sent)
        self.assertEqual(self.node.wait_exit(60), 0, self.node.log())
        self.node.start()
        self.assertTrue(eventually(self.node.is_ready, 60))


class OneNode(States, unittest.TestCase):
    def start(self):
        node = Node(free_port(PORTS_PER_NODE), (*OPTIONS, "--durability", "async", "--pin-cores", "no"), cores=2)
        self.nodes = [node]
        node.start()
        self.enterContext(node).wait_ready()
        return node

    @unittest.skipUnless(os.environ.get(INSIDE), "mount namespaces are not allowed here")
    def test_full_disk(self):
        """A log of another format takes nothing before it has a new segment, so no attempt makes room."""
        disk = mount(self, types.SimpleNamespace(directory=tempfile.mkdtemp()), 16)
        options = ("--dir", disk, "--durability-segment-size", "256kb")
        self.node.end()
        self.node.start(*options, "--log-compression", "no")
        self.node.wait_ready()
        with self.node.client() as client:
            client.pipeline(DATA)
        self.node.end()
        junk = take_room(disk)
        self.node.start(*options)
        self.node.wait_ready()
        told = self.receive(self.send())
        self.assert_answered(told)
        self.assert_refused(told, b"MISCONF", lambda it: b"write" in it.flags or it.name == "acl|setuser")
        junk.unlink()
        self.node.end()
        self.node.start()
        self.node.wait_ready()

    @unittest.skipUnless(os.environ.get(INSIDE), "mount namespaces are not allowed here")
    def test_a_transaction_waits_for_room_without_its_keys(self):
        """It is admitted, and then its user is too large for the log."""
        rules = [f"~{random.Random(number).randbytes(480).hex()}" for number in range(1000)]
        ways = (("async", ("PING",)), ("async", ("FLUSHALL",)), ("sync", ("PING",)), ("sync", ("SET", "own", 1)))
        for cores, (durability, last) in ((cores, way) for cores in (1, 2) for way in ways):
            disk = mount(self, types.SimpleNamespace(directory=tempfile.mkdtemp()), 16)
            self.node.end()
            self.node.start("--dir", disk, "--durability-segment-size", "256kb", "--cores", cores,
                            "--durability", durability)
            self.node.wait_ready()
            client = self.enterContext(self.node.client(60))
            client.pipeline([("FT.CREATE", "index", "SCHEMA", "text", "TAG"), ("SAVE",), ("MULTI",), ("MGET", *NAMES),
                             ("ACL", "SETUSER", "large", *rules), last])
            junk = take_room(disk)
            client.send("EXEC")
            self.assertTrue(eventually(lambda: b"large" in resp.plain(self.node.call("ACL", "USERS")), 60))
            with self.node.client(60) as other:
                if durability == "async":
                    self.assertFalse(other.pipeline(FORMS["watch"](("MGET", *NAMES)))[-1].is_error())
                for name in NAMES:   # a write with `sync` keeps its keys, but not their partitions
                    self.assertFalse(other.call("GET", f"{{{name}}}beside" if "SET" in last else name).is_error())
            self.assertFalse(select.select([client.sock], [], [], 0)[0])
            junk.unlink()
            self.assertEqual(client.read().value[1], resp.OK)

    @unittest.skipUnless(os.environ.get(INSIDE), "mount namespaces are not allowed here")
    def test_a_rewrite_keeps_no_library_of_half_a_transaction(self):
        """SWAPDB makes the rewrite of partition 0 begin again. The other core has no room for its part."""
        gate = "redis.log(3, 'at the gate') while redis.call('pubsub', 'numsub', 'gate')[2] == 0 do end"
        disk = mount(self, types.SimpleNamespace(directory=tempfile.mkdtemp()), 32)
        options = ("--dir", disk, "--durability-segment-size", "256kb", "--cores", 2, "--partitions", 2,
                   "--durability", "sync", "--busy-reply-threshold", 0, "--log-compression", "no")
        self.node.end()
        self.node.start(*options)
        self.node.wait_ready()
        client = self.enterContext(self.node.client(60))
        client.pipeline([("MULTI",), ("MSET", "a", os.urandom(2 << 20), "b", 1), ("EVAL", gate, 0), ("SWAPDB", 0, 1),
                         ("FUNCTION", "LOAD", "#!lua name=undecided\nredis.register_function('f', function() end)")])
        client.send("EXEC")
        self.node.wait_log("at the gate")
        self.node.call("BGREWRITEAOF")
        self.node.wait_log("rewrite begins", 2)
        junk = take_room(disk)
        self.enterContext(self.node.client(60)).send("SUBSCRIBE", "gate")

        def is_prepared():
            with contextlib.suppress(FileNotFoundError):
                return any(b"undecided" in it.read_bytes() for it in junk.parent.glob("*/**/*") if it.is_file())
            return False
        self.assertTrue(eventually(is_prepared, 60))
        self.node.kill()
        junk.unlink()
        self.node.start(*options)
        self.node.wait_ready()
        self.assertNotIn(b"keys=", self.node.call("INFO", "keyspace").value)
        self.assertEqual(self.node.call("FUNCTION", "LIST"), resp.array())
        self.node.end()
        self.node.start()
        self.node.wait_ready()

    def test_loading(self):
        """The requests arrive while the process stands still. Those that come too late meet the next start."""
        for first in range(0, 300000, 1000):
            self.admin.call("MSET", *(word for number in range(first, first + 1000) for word in (number, 0)))
        self.node.end()
        for _ in range(30):
            with tempfile.TemporaryDirectory() as copy:
                shutil.copytree(self.node.directory, copy, dirs_exist_ok=True)
                self.node.start("--dir", copy)
                self.assertTrue(eventually(lambda: info(self.node, "persistence"), 60, pause=0.001))
                self.node.pause()
                sent = self.send()
                self.node.resume()
                told = self.receive(sent)
                self.node.kill()
            self.assert_answered(told)
            self.attempts[:len(told)] = [it for it, text in told if text.endswith(b"+PONG\r\n+OK\r\n")]
            self.assert_refused([(it, text.rpartition(b"+RESET")[0]) for it, text in told if it not in self.attempts],
                                b"LOADING", lambda it: it.form != "alone" and it.uses_data())
            if not self.attempts:
                break
        self.node.wipe()
        self.node.start()
        self.node.wait_ready()


class Clustered(States):
    def election_ms(self):
        """Thousands of requests at once must not cost a leader its office."""
        return 500 if self.id().endswith("lease") else 3000

    def is_down(self):
        with contextlib.suppress(resp.Closed, OSError):
            return all(b"CLUSTERDOWN" in self.node.call("TYPE", name).value for name in NAMES)
        return False

    def test_without_a_lease(self):
        """Or, with one leader, without a majority."""
        self.leave_out("cluster|recover")   # it would end the state, and restart the node
        for node in self.nodes.others(self.node):
            node.kill()
        self.assertTrue(eventually(self.is_down, 120))
        told = self.receive(self.send())
        self.assert_answered(told)
        self.assert_refused(told, b"CLUSTERDOWN", Attempt.uses_data)

    def test_loading_without_a_lease(self):
        """A node that starts alone cannot learn how much of its log counts."""
        self.leave_out("cluster|recover")
        for node in self.nodes:
            node.kill()
        self.node.start()
        self.assertTrue(eventually(lambda: info(self.node, "persistence"), 60))
        told = self.receive(self.send())
        self.assert_answered(told)
        told = [(it, text) for it, text in told if b"CLUSTERDOWN" not in text]
        self.assert_refused(told, b"LOADING", Attempt.uses_data)


class Leader(Clustered, unittest.TestCase):
    def start(self):
        self.nodes = self.enterContext(Cluster(*OPTIONS, cores=2, election_ms=self.election_ms()))
        self.nodes.wait_ready()
        return self.nodes.wait_leader()


class Follower(Leader):
    def start(self):
        leader = super().start()
        return self.nodes.others(leader)[0]

    def test_reading_its_own_copy(self):
        self.assert_answered(self.receive(self.send(("READONLY",))))


class SpreadCache(Clustered, unittest.TestCase):
    COPIES = 1

    def start(self):
        self.nodes = self.enterContext(Spread(*OPTIONS, cores=(2, 1, 1), partitions=8, copies_count=self.COPIES,
                                              election_ms=self.election_ms()))
        self.nodes.wait_settled()
        return self.nodes[0]


class SpreadCopies(SpreadCache):
    COPIES = 3


if __name__ == "__main__":
    run_with_own_mounts()
