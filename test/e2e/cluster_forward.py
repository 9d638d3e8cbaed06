#!/usr/bin/python3
"""Any node serves any client, also while the leader changes."""

import contextlib
import os
import socket
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_nodes import Cluster                # noqa: E402
from support.fixture import eventually, run          # noqa: E402
from support.resp import Client, Closed, encode, plain # noqa: E402
from support.server import PATIENCE                  # noqa: E402

OK, QUEUED = b"OK", b"QUEUED"
DOWN = b"CLUSTERDOWN The cluster is down"
ELECTION_MS = 500


def ask(client, line):
    return plain(client.call(*line.split()))


def ask_all(client, *lines):
    return [plain(reply) for reply in client.pipeline([line.split() for line in lines])]


def send_all(client, *lines):
    client.send_raw(b"".join(encode(line.split()) for line in lines))


def attempt(node, *words):
    """The reply's value on a new connection; None if that fails."""
    try:
        return node.call(*words).value
    except (OSError, Closed):
        return None


def serves(node):
    return isinstance(attempt(node, "DBSIZE"), int)


def listed(node, name):
    """The fields of the client with this name in the node's CLIENT LIST; empty if there is none."""
    for line in node.call("CLIENT", "LIST").value.decode().splitlines():
        if f" name={name} " in line:
            return dict(field.split("=", 1) for field in line.split())
    return {}


def setUpModule():
    Case.cluster = Cluster("--cluster-enabled", "yes", "--rename-command", "STRLEN", "LENGTH",
                           cores=2, election_ms=ELECTION_MS, secret=True)
    unittest.addModuleCleanup(Case.cluster.stop)


class Case(unittest.TestCase):
    def setUp(self):
        self.cluster.start()
        self.wait(lambda: all(map(serves, self.cluster)))
        self.leader = self.cluster.wait_leader()
        self.follower, self.other = self.cluster.others(self.leader)
        self.client = self.connect(self.follower, "FLUSHALL")

    def wait(self, condition):
        self.assertTrue(eventually(condition, 30))

    def connect(self, node, *lines):
        client = node.client(60)
        self.addCleanup(client.close)
        for line in lines:
            reply = client.call(*line.split())
            self.assertFalse(reply.is_error(), (line, reply))
        return client

    def blocked(self, node, name):
        client = self.connect(node, f"CLIENT SETNAME {name}")
        client.send("BLPOP", "queue", "0")
        self.wait(lambda: "b" in listed(node, name)["flags"])
        return client


class ThroughFollower(Case):
    def test_local_and_remote_answers_keep_their_order(self):
        answers = ask_all(self.client, *["INCR n", "ECHO e", "GET n", "GET", "PING"] * 20)
        arity = b"ERR wrong number of arguments for 'get' command"
        self.assertEqual(answers, [a for n in range(1, 21)
                                   for a in (n, b"e", b"%d" % n, arity, b"PONG")])

    def test_long_values_come_as_they_were_read(self):
        old, new = os.urandom(100000), os.urandom(100000)
        replies = self.client.pipeline([("SET", "k", old), ("GET", "k"), ("SETRANGE", "k", 0, new),
                                        ("MGET", "k", "k"), ("DEL", "k")])
        self.assertTrue(list(map(plain, replies)) == [OK, old, len(new), [new, new], 1])

    def test_last_answers_come_before_the_close(self):
        self.client.send_raw(b"INCR n\r\n*x\r\n")
        self.assertRegex(self.client.read_until_closed(), b"^:1\r\n-ERR Protocol error")
        client = self.connect(self.follower)
        client.send("INCR", "n")
        client.sock.shutdown(socket.SHUT_WR)
        self.assertEqual(client.read_until_closed(), b":2\r\n")

    def test_leader_has_the_clients_session(self):
        ask_all(self.client, "HELLO 3 SETNAME me", "SELECT 3", "CLIENT NO-TOUCH ON", "HSET h f v")
        self.assertEqual(ask(self.client, "HGETALL h"), {b"f": b"v"})
        here, there = listed(self.follower, "me"), listed(self.leader, "me")
        for field in "id", "addr", "db", "resp":
            self.assertEqual(here[field], there[field])
        self.assertEqual(there["flags"], "TF")
        self.assertEqual(ask_all(self.client, "RESET", "HGETALL h"), [b"RESET", []])

    def test_transaction_changes_the_session(self):
        self.assertEqual(ask_all(self.client, "MULTI", "SELECT 2", "SET k v", "CLIENT SETNAME x",
                                 "EXEC", "CLIENT GETNAME", "GET k", "SELECT 0", "GET k"),
                         [OK, QUEUED, QUEUED, QUEUED, [OK] * 3, b"x", b"v", OK, None])

    def test_exec_tells_why_the_leader_refuses_a_transaction(self):
        self.assertEqual(ask_all(self.client, "MULTI", "SET k v"), [OK, QUEUED])
        self.addCleanup(self.leader.call, "CONFIG", "SET", "maxmemory", 0)
        self.leader.call("CONFIG", "SET", "maxmemory", 1)
        self.assertRegex(ask(self.client, "EXEC"), b"^EXECABORT .* because of: OOM")

    def test_watch_lasts_until_the_transaction_ends(self):
        for between, expected in (((), None), (("MULTI", "DISCARD"), [b"PONG"]),
                                  (("MULTI", "NOSUCH", "EXEC"), [b"PONG"]), (("RESET",), [b"PONG"])):
            ask_all(self.client, "WATCH k", *between)
            self.other.call("INCR", "k")
            self.assertEqual(ask_all(self.client, "MULTI", "PING", "EXEC")[-1], expected)

    def test_client_reply(self):
        send_all(self.client, "CLIENT REPLY SKIP", "INCR n", "INCR n", "CLIENT REPLY OFF", "INCR n",
                 "MULTI", "INCR n", "EXEC", "CLIENT REPLY ON", "INCR n")
        self.assertEqual([plain(self.client.read()) for _ in range(3)], [2, OK, 5])

    def test_renamed_commands_and_the_requests_of_peers(self):
        self.assertEqual(ask_all(self.client, "SET k abc", "LENGTH k"), [OK, 3])
        for node in self.follower, self.leader:
            for words in ("STRLEN", "k"), ("@reply", "OFF"):
                self.assertRegex(node.call(*words).value, b"^ERR unknown command")

    def test_blocking(self):
        gone, freed, served = (self.blocked(self.follower, name) for name in "abc")
        gone.close()
        self.wait(lambda: not listed(self.leader, "a"))
        self.assertEqual(self.other.call("CLIENT", "UNBLOCK", listed(self.follower, "b")["id"]).value, 1)
        self.assertIsNone(plain(freed.read()))
        self.other.call("RPUSH", "queue", "job")
        self.assertEqual(plain(served.read()), [b"queue", b"job"])

    def test_subscriptions(self):
        answers = ask_all(self.client, "SUBSCRIBE +switch-master", "SUBSCRIBE news", "ECHO e", "PING")
        self.assertEqual(answers[1], [b"subscribe", b"news", 2])
        self.assertRegex(answers[2], b"^ERR Can't execute 'echo'")
        self.assertEqual(answers[3], [b"pong", b""])
        self.assertEqual(self.other.call("PUBLISH", "news", "m").value, 1)
        self.assertEqual(plain(self.client.read()), [b"message", b"news", b"m"])
        self.assertEqual(ask_all(self.client, "UNSUBSCRIBE news", "UNSUBSCRIBE", "INCR n")[-1], 1)

    def test_invalidations_are_redirected_to_another_node(self):
        target = self.connect(self.other)
        self.connect(self.follower, f"CLIENT TRACKING ON REDIRECT {ask(target, 'CLIENT ID')}",
                     "READONLY", "GET k")
        ask(target, "SUBSCRIBE __redis__:invalidate")
        self.leader.call("SET", "k", "v")
        self.assertEqual(plain(target.read())[2], [b"k"])

    def test_follower_does_not_buffer_for_a_slow_reader(self):
        value = os.urandom(2 << 20)
        ask(self.client, "CLIENT SETNAME slow")
        self.client.send("SET", "k", value)
        send_all(self.client, *["GET k"] * 40, "SET done 1")
        self.wait(lambda: self.leader.call("EXISTS", "done").value)
        self.wait(lambda: int(listed(self.follower, "slow")["omem"]) > 0)
        self.assertLess(int(listed(self.follower, "slow")["omem"]), 32 << 20)
        for expected in OK, *[value] * 40, OK:
            self.assertTrue(self.client.read().value == expected)

    def test_clients_share_a_connection_and_do_not_count_toward_the_leaders_limit(self):
        def files_count():
            return len(os.listdir(f"/proc/{self.leader.process.pid}/fd"))

        own = self.connect(self.leader)
        self.addCleanup(own.call, "CONFIG", "SET", "maxclients", ask(own, "CONFIG GET maxclients")[1])
        before = files_count()
        for _ in range(100):
            self.connect(self.follower, "INCR n")
        self.assertLess(files_count(), before + 20)
        self.assertEqual(ask(own, "CONFIG SET maxclients 50"), OK)
        self.assertEqual(self.leader.call("GET", "n").value, b"100")

    def test_requests_behind_a_blocked_one_hold_up_no_other_client(self):
        value = os.urandom(100000)
        requests = encode(["BLPOP", "list", 0]) + encode(["APPEND", "k", value]) * 200
        with ThreadPoolExecutor() as pool:
            sent = pool.submit(self.client.send_raw, requests)
            self.wait(lambda: b"blocked_clients:1" in self.leader.call("INFO", "clients").value)
            self.assertEqual(ask_all(self.connect(self.follower), "EXISTS k", "RPUSH list x"), [0, 1])
            self.assertEqual([plain(self.client.read()) for _ in range(201)],
                             [[b"list", b"x"], *range(100000, 20000001, 100000)])
            sent.result()
        self.assertTrue(self.client.call("GET", "k").value == value * 200)

    def test_a_reply_over_the_limit_closes_only_its_client(self):
        self.addCleanup(self.leader.call, "CONFIG", "SET", "client-output-buffer-limit",
                        "normal 1gb 256mb 60")
        self.leader.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        greedy = self.connect(self.follower, "HSET h field value")
        greedy.send("HRANDFIELD", "h", -10 ** 6)
        self.assertEqual(greedy.read_until_closed(), b"")
        self.assertEqual(ask(self.client, "HLEN h"), 1)

    def test_subscriber_that_does_not_read_is_closed(self):
        ask_all(self.client, "CLIENT SETNAME slow", "SUBSCRIBE c")
        self.wait(lambda: self.leader.call("PUBLISH", "c", bytes(8 << 20)).value == 0)
        self.wait(lambda: "P" not in listed(self.follower, "slow").get("flags", ""))
        self.client.read_until_closed(1 << 30)

    def test_readonly_reads_here_and_writes_on_the_leader(self):
        self.leader.call("CONFIG", "RESETSTAT")
        ask_all(self.client, "READONLY", "INCR n", "MULTI", "INCR n", "EXEC",
                "EVAL redis.call('incr','n') 0")
        self.wait(lambda: ask(self.client, "GET n") == b"3")
        self.assertNotIn(b"cmdstat_get:", self.leader.call("INFO", "commandstats").value)
        self.assertEqual(ask_all(self.client, "READWRITE", "GET n"), [OK, b"3"])
        self.assertIn(b"cmdstat_get:calls=1,", self.leader.call("INFO", "commandstats").value)

    def test_readonly_leaves_reads_of_several_partitions_to_the_leader(self):
        """Here they could see half of a write."""
        self.leader.call("CONFIG", "RESETSTAT")
        ask_all(self.client, "READONLY", "EXISTS {a}1 {a}2", "MULTI", "TTL {a}1", "TTL {a}2", "EXEC",
                "MGET " + "a " * 20 + "b", "MULTI", "TYPE a", "TYPE b", "EXEC", "SORT_RO none GET *")
        stats = self.leader.call("INFO", "commandstats").value.decode()
        self.assertEqual([name for name in ("exists", "ttl", "mget", "type", "sort_ro")
                          if f"cmdstat_{name}:" in stats], ["mget", "type", "sort_ro"])

    def test_config_set(self):
        self.assertEqual(ask_all(self.client, "CONFIG SET slowlog-max-len 77", "CONFIG GET slowlog-max-len"),
                         [OK, [b"slowlog-max-len", b"77"]])
        self.assertEqual(plain(self.leader.call("CONFIG", "GET", "slowlog-max-len"))[1], b"77")
        self.assertRegex(ask(self.client, "CONFIG SET slowlog-max-len 7 loglevel notice"),
                         b"^ERR On a follower")

    def test_new_password_holds_on_all_nodes_when_it_is_confirmed(self):
        self.addCleanup(self.client.call, "CONFIG", "SET", "requirepass", "")
        for password in "abcdefgh":
            limit = time.monotonic() + ELECTION_MS / 1000 * PATIENCE
            self.assertEqual(ask(self.client, f"CONFIG SET requirepass {password}"), OK)
            if time.monotonic() > limit - 0.01:   # the leader waits no longer for a slow follower
                self.wait(lambda word=password: all(attempt(node, "AUTH", word) == OK
                                                    for node in self.cluster))
            self.assertEqual(ask(self.client, f"AUTH {password}"), OK)
            self.assertRegex(self.other.call("PING").value, b"^NOAUTH")

    def test_leader_kills_the_client_of_a_follower(self):
        idle = self.connect(self.follower, "CLIENT SETNAME idle", "GET k")
        for name, client in ("idle", idle), ("blocked", self.blocked(self.follower, "blocked")):
            killed = self.leader.call("CLIENT", "KILL", "ID", listed(self.leader, name)["id"])
            self.assertEqual(killed.value, 1)
            self.wait(lambda gone=name: not listed(self.follower, gone))
            self.assertEqual(client.read_until_closed(), b"")
        self.assertEqual(ask(self.client, "INCR n"), 1)

    def test_port_of_a_core_redirects(self):
        slot = self.leader.call("CLUSTER", "KEYSLOT", "k").value
        port = next(owner[1] for first, last, owner, *_ in plain(self.leader.call("CLUSTER", "SLOTS"))
                    if first <= slot <= last)
        with Client(self.follower.port + 1) as client:
            self.assertEqual(ask(client, "GET k"), b"MOVED %d 127.0.0.1:%d" % (slot, port))


class LeaderChanges(Case):
    def count(self, client, key, stop):
        """Every increment must happen exactly once."""
        incr, n = f"INCR {key}", 0
        while not stop.is_set():
            self.assertEqual(ask_all(client, incr, "MULTI", incr, incr, "EXEC", incr),
                             [n + 1, OK, QUEUED, QUEUED, [n + 2, n + 3], n + 4])
            n += 4

    def hand_over(self, nodes, cause):
        """Clients of `nodes` get no error; those with state on the leader are disconnected."""
        bound = [self.connect(node, line) for node in nodes
                 for line in ("WATCH w", "SUBSCRIBE c", "CLIENT TRACKING ON")]
        bound += [self.blocked(node, node.port) for node in nodes]
        queueing = [self.connect(node, "SELECT 1", "MULTI", "INCR q") for node in nodes]
        sentinels = [self.connect(node, "SUBSCRIBE +reboot") for node in nodes]
        stop = threading.Event()
        with ThreadPoolExecutor(len(nodes)) as pool:
            counters = [pool.submit(self.count, self.connect(node), node.port, stop) for node in nodes]
            try:
                self.wait(lambda: ask(self.client, "DBSIZE") == len(nodes))
                cause()
                self.cluster.wait_leader(other_than=self.leader)
            finally:
                stop.set()
            for counter in counters:
                counter.result()
        for client in bound:
            self.assertEqual(client.read_until_closed(), b"")
        for n, client in enumerate(queueing, 1):
            self.assertEqual(ask(client, "EXEC"), [n])
        for client in sentinels:
            self.assertEqual(ask(client, "PING"), [b"pong", b""])

    def test_leader_stops(self):
        self.hand_over([self.follower, self.other], self.leader.end)

    def test_leader_hangs(self):
        """A request that went to it is not sent again. When it wakes up, its scripts are aborted."""
        idle = self.connect(self.follower, "SELECT 1", "SET k v")
        direct, looping = self.connect(self.leader), self.connect(self.leader, "CLIENT SETNAME loop")
        looping.send("EVAL", "redis.call('set', KEYS[1], 1) while true do end", 1, "half")
        self.connect(self.leader, "CLIENT SETNAME keyless").send("EVAL", "while true do end", 0)
        self.wait(lambda: all(listed(self.leader, name)["cmd"] == "eval" for name in ("loop", "keyless")))
        self.leader.pause()
        try:
            self.client.send("INCR", "n")
            self.assertEqual(self.client.read_until_closed(), b"")
            self.wait(lambda: ask(idle, "GET k") == b"v")
            self.assertEqual(ask_all(idle, "SELECT 0", "GET n"), [OK, None])
        finally:
            self.leader.resume()
        self.assertEqual(looping.read_until_closed(), b"")
        self.wait(lambda: serves(self.leader))
        self.wait(lambda: ask(direct, "EXISTS half") == 0)

    def test_restarted_follower_lets_nobody_past_the_password(self):
        def asks_for_it():
            answer = attempt(self.other, "GET", "k")
            if answer is None:
                return False
            self.assertRegex(answer, b"^LOADING|^NOAUTH|^CLUSTERDOWN")
            return answer.startswith(b"NOAUTH")

        self.other.kill()
        ask_all(self.client, "SET k v", "CONFIG SET requirepass secret")
        self.addCleanup(self.client.call, "CONFIG", "SET", "requirepass", "")
        self.other.start()
        self.wait(asks_for_it)
        self.assertEqual(ask(self.connect(self.other, "AUTH secret"), "ECHO e"), b"e")

    def test_majority_is_lost(self):
        direct, idle = self.connect(self.leader), self.connect(self.leader)
        loads, asks = self.connect(self.leader), self.connect(self.leader)
        self.follower.kill()
        self.other.kill()
        requests = {direct: "SET k v", loads: "SCRIPT LOAD return'lost'", asks: "SCRIPT EXISTS 0"}
        for client, line in requests.items():
            send_all(client, line)
            with contextlib.suppress(OSError):   # the node may have closed it already
                client.sock.shutdown(socket.SHUT_WR)
        for client in requests:
            self.assertRegex(client.read_until_closed(), b"^$|^-CLUSTERDOWN")
        self.wait(lambda: attempt(self.leader, "GET", "k") == DOWN)   # so all cores have left office
        self.assertEqual(ask(idle, "GET k"), DOWN)
        self.assertEqual(ask(idle, "PING"), b"PONG")
        self.follower.start()
        self.wait(lambda: ask(idle, "SET k w") == OK)


if __name__ == "__main__":
    run()
