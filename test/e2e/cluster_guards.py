#!/usr/bin/python3
"""What a node promises also holds when nodes differ: passwords, durability, WAIT, and limits."""

import os
import pathlib
import tempfile
import unittest

from cluster_nodes import Cluster
from support.fixture import binary, eventually, run, start_server
from support.resp import Client, Closed, plain

OK = b"OK"


def ask(client, *lines):
    """The reply to the last line."""
    return plain(client.pipeline([line.split() for line in lines])[-1])


def visit(node, *lines):
    """The same on a new connection; None if the node cannot be reached."""
    try:
        with node.client(60) as client:
            return ask(client, *lines)
    except (OSError, Closed):
        return None


class Case(unittest.TestCase):
    def start(self, *options, **more):
        self.cluster = self.enterContext(Cluster(*options, cores=2, secret=True, **more))
        self.settle()

    def settle(self):
        self.cluster.wait_ready()
        self.leader = self.cluster.wait_leader()
        self.follower, self.other = self.cluster.others(self.leader)

    def restart(self, node, *options):
        node.kill()
        node.start(*options)
        self.until(node.is_ready)

    def until(self, condition):
        self.assertTrue(eventually(condition, 30))

    def connect(self, node, *lines):
        client = self.enterContext(node.client(60))
        for line in lines:
            self.assertFalse(client.call(*line.split()).is_error(), line)
        return client


class Rewrites(Case):
    def test_broken_follower_does_not_ask_for_rewrites_without_end(self):
        module = os.path.join(os.path.dirname(binary()), "test", "module", "tally.so")
        self.start("--durability-segment-size", "64kb", "--log-compression", "no",
                   "--partitions", 4, "--load-module", module)
        del self.follower.options[-2:]
        self.restart(self.follower)
        client = self.connect(self.leader, "TALLY.ADD a x 1", "TALLY.ADD b x 1")
        self.follower.wait_log("THIS NODE IS BROKEN", 2)
        client.pipeline([("SET", key, "x" * 20000) for key in range(150)])

        def count():
            return int(ask(client, "INFO persistence").split(b"aof_rewrites:")[1].split()[0])

        def rests():
            before = count()
            self.assertLess(before, 15)
            return before > 0 and not eventually(lambda: count() > before, 1)

        self.until(rests)


class Modules(Case):
    def test_a_module_is_held_back_until_a_majority_has_it(self):
        module = os.path.join(os.path.dirname(binary()), "test", "module", "tally.so")
        with start_server("--load-module", module) as server, server.client() as client:
            client.call("TALLY.ADD", "a", "x", 1)
            payload = client.call("DUMP", "a").value
        self.cluster = self.enterContext(Cluster(start=False))
        leader, *others = self.cluster
        leader.options += ["--load-module", module]
        self.cluster.start()
        self.cluster.wait_ready()
        while self.cluster.wait_leader() is not leader:
            leader.call("FAILOVER", "TO", "127.0.0.1", leader.port)
        leader.wait_log(f"{others[0].name} lacks the module tally")
        others[0].wait_log("this node lacks the module tally")
        self.until(lambda: b"other-modules" in leader.call("INFO", "replication").value)
        for words in (("TALLY.ADD", "a", "x", 1), ("RESTORE", "a", 0, payload),
                      ("EVAL", "return redis.call('tally.add', KEYS[1], 'x', 1)", 1, "a")):
            self.assertIn(b"lack the module", leader.call(*words).value)
        with others[0].client() as client:
            replies = client.pipeline([("MULTI",), ("SET", "k", 1), ("RESTORE", "a", 0, payload), ("EXEC",)])
            self.assertRegex(replies[-1].value, b"^EXECABORT .*lack the module")
            self.assertEqual(client.call("EXISTS", "k", "a").value, 0)
        others[0].end()
        others[0].start("--load-module", module)
        self.until(lambda: leader.call("TALLY.ADD", "a", "x", 1).value == 1)

    def test_a_follower_names_the_module_that_it_lacks_and_catches_up_with_it(self):
        module = os.path.join(os.path.dirname(binary()), "test", "module", "tally.so")
        self.start("--enable-debug-command", "yes", "--load-module", module, election_ms=300)
        del self.follower.options[-2:]
        self.restart(self.follower)
        client = self.connect(self.leader, "TALLY.ADD a x 1", "BGREWRITEAOF")
        self.follower.wait_log("restart this node with its peers' module tally")
        self.until(lambda: b"aof_rewrite_in_progress:0" in ask(client, "INFO persistence"))
        self.assertEqual(ask(client, "TALLY.ADD a x 2"), 3)
        self.follower.end()
        self.follower.start()
        self.until(lambda: b"module tally" in (visit(self.follower, "HEALTH") or b""))
        self.until(lambda: visit(self.leader, "SET k v", "WAIT 2 1000") == 2)   # it stores the log
        self.restart(self.follower, "--load-module", module)
        self.until(lambda: visit(self.follower, "READONLY", "TALLY.GET a x") == 3)
        self.until(lambda: visit(self.follower, "DEBUG DIGEST") == visit(self.other, "DEBUG DIGEST"))

    def test_a_build_with_other_commands_is_noticed_and_they_are_held_back(self):
        module = pathlib.Path(os.path.dirname(binary()), "test", "module", "tally.so")
        other = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tally.so")
        other.write_bytes(module.read_bytes().replace(b"TALLY.DEL", b"TALLY.REM"))
        self.start("--load-module", module, election_ms=300)
        self.assertNotIn(b"other-modules", visit(self.leader, "INFO replication"))
        self.follower.options[-1] = other
        self.restart(self.follower)
        self.leader.wait_log(f"{self.follower.name} has other commands in the module tally")
        self.until(lambda: b"other-modules" in visit(self.leader, "INFO replication"))
        self.until(lambda: visit(self.follower, "TALLY.ADD a x 1") == 1)
        while self.cluster.wait_leader() is not self.follower:
            visit(self.leader, f"FAILOVER TO 127.0.0.1 {self.follower.port}")
        self.assertIn(b"lack the module", visit(self.follower, "TALLY.REM a x"))
        self.assertEqual(visit(self.follower, "TALLY.ADD a x 1"), 2)


class Passwords(Case):
    def test_broken_follower_admits_nobody_by_the_old_password(self):
        module = os.path.join(os.path.dirname(binary()), "test", "module", "tally.so")
        self.start("--load-module", module, password="old")
        del self.follower.options[-2:]
        self.restart(self.follower)
        early = self.connect(self.follower, "AUTH old", "SET k v")
        self.connect(self.leader, "AUTH old", "TALLY.ADD a x 1", "TALLY.ADD b x 1")   # both cores
        self.follower.wait_log("THIS NODE IS BROKEN", 2)
        self.assertEqual(visit(self.follower, "AUTH old", "GET k"), b"v")
        self.assertEqual(ask(early, "CONFIG SET requirepass new"), OK)
        for line in "GET k", "CONFIG GET port":
            self.until(lambda: visit(self.follower, "AUTH old", line)[:7] == b"LOADING")
        self.assertEqual(ask(early, "GET k"), b"v")

    def test_logged_settings_hold_from_the_start(self):
        self.start("--protected-mode", "no")
        self.connect(self.leader, "CONFIG SET protected-mode yes requirepass word")
        self.until(lambda: visit(self.follower, "PING").startswith(b"NOAUTH"))
        self.until(lambda: visit(self.follower, "AUTH word", "DBSIZE") == 0)
        for node in self.cluster:
            node.end()
        for node in self.leader, self.follower:
            node.start()
            self.until(lambda: visit(node, "PING"))
            self.assertRegex(visit(node, "CONFIG RESETSTAT"), b"^NOAUTH")
            self.assertEqual(visit(node, "AUTH word", "CONFIG GET protected-mode")[1], b"yes")
            node.kill()
        file = pathlib.Path(self.leader.directory, "access")
        self.assertEqual(file.stat().st_mode & 0o077, 0)
        self.follower.start("--cluster-secret-file", "")
        self.follower.wait_log("need the same --cluster-secret-file")
        file.write_bytes(file.read_bytes()[:-1])
        self.leader.start()
        self.leader.wait_log("cannot read")
        self.assertEqual([self.leader.wait_exit(), self.follower.wait_exit()], [1, 1])

    def test_rebuild_keeps_old_clients_and_asks_new_ones_again(self):
        self.start()
        admin, early = self.connect(self.follower, "PING"), self.connect(self.leader, "DBSIZE")
        self.leader.pause()
        self.cluster.wait_leader()
        self.until(lambda: visit(self.follower, "DBSIZE") == 0)
        self.assertEqual(ask(admin, "CONFIG SET requirepass word"), OK)
        self.follower.pause()
        self.other.pause()
        self.leader.resume()
        self.until(lambda: (visit(self.leader, "GET k") or b"").startswith(b"CLUSTERDOWN"))
        late = self.connect(self.leader, "PING")
        self.follower.resume()
        self.other.resume()
        self.cluster.wait_ready()
        self.assertRegex(ask(late, "DBSIZE"), b"^NOAUTH")
        self.assertEqual(ask(early, "PING"), b"PONG")


class PasswordChange(Case):
    def opened_by(self, password):
        return [visit(node, f"AUTH {password}") == OK for node in self.cluster]

    def test_two_passwords_work_while_the_nodes_restart(self):
        self.start(password="old", election_ms=300)
        for used, first, second in ("old", "old", "new"), ("new", "new", ""):
            for node in self.cluster:
                node.password = first
                self.restart(node, "--second-password", second)
                self.assertEqual(self.opened_by(used), [True] * 3)
                self.assertNotIn("differs", node.log())
        self.assertEqual(self.opened_by("old"), [False] * 3)

    def test_config_set_changes_both_and_they_hold_until_an_option_is_edited(self):
        self.start(password="old")
        admin = self.connect(self.follower, "AUTH old", "CONFIG SET second-password new")
        self.until(lambda: self.opened_by("old") + self.opened_by("new") == [True] * 6)
        admin.call("CONFIG", "SET", "requirepass", "new", "second-password", "")
        self.until(lambda: self.opened_by("old") == [False] * 3)
        self.other.end()
        self.other.start()
        self.other.wait_log("warning cluster: requirepass of this node's options is ignored")
        self.until(lambda: self.opened_by("new") == [True] * 3)
        self.other.end()
        self.other.password = "third"
        self.other.start()
        self.until(lambda: self.opened_by("third") + self.opened_by("new") == [True] * 3 + [False] * 3)

    def test_node_with_another_password_is_not_ready(self):
        self.start(password="old")
        self.other.end()
        self.other.password = "new"
        self.other.start()
        self.other.wait_log("requirepass of this node differs")
        self.until(lambda: b"another password" in visit(self.other, "HEALTH"))
        self.until(lambda: b"other-password" in visit(self.leader, "AUTH old", "INFO replication"))
        self.until(lambda: self.leader.is_ready() and self.follower.is_ready())


class Stopping(Case):
    def test_sigterm_waits_for_the_node_that_is_down(self):
        self.start("--sigterm-keeps-majority", "yes", election_ms=300)
        self.other.kill()
        self.until(lambda: b"connected=0" in visit(self.follower, "INFO replication"))
        self.follower.process.terminate()
        self.follower.wait_log("stops when the others have a majority")
        self.until(lambda: visit(self.follower, "SET k v") == OK)
        self.other.start()
        self.assertEqual(self.follower.wait_exit(30), 0)
        self.until(lambda: visit(self.other, "GET k") == b"v")


class Durability(Case):
    def test_leader_gives_what_the_strictest_node_promises(self):
        self.start("--durability", "async")
        self.restart(self.follower, "--durability", "sync")
        client = self.connect(self.follower, "SET k v")
        self.assertIn("durability changes to sync", self.leader.log())
        self.assertEqual(ask(client, "MULTI", "CLIENT DURABILITY SYNC", "GET k", "EXEC"), [OK, b"v"])
        self.restart(self.follower)
        self.leader.wait_log("durability changes to async")
        self.restart(self.follower, "--durability", "sync")
        self.connect(self.follower, "SET k w")
        self.follower.kill()
        self.other.kill()
        self.assertNotEqual(visit(self.leader, "SET k x"), OK)


class Commands(Case):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster("--cluster-enabled", "yes", cores=2)
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.cluster.start()
        self.settle()

    def wait_blocked(self, count):
        self.until(lambda: b"blocked_clients:%d\r" % count in visit(self.leader, "INFO clients"))

    def test_wait_confirms_nothing_from_before_a_failover(self):
        hasty = "CLIENT DURABILITY ASYNC", "SET k v"
        careful = self.connect(self.follower, "SET k v")
        cases = [(self.connect(self.follower, *lines), last) for lines, last in (
            ((*hasty, "CLIENT DURABILITY SYNC"), "WAIT 1 0"), ((*hasty, "RESET"), "WAITAOF 0 1 0"),
            (("MULTI", *hasty, "CLIENT DURABILITY SYNC", "EXEC"), "WAIT 1 0"),
            ((*hasty, "MULTI", "WAIT 1 0"), "EXEC"))]
        self.assertEqual(visit(self.leader, f"FAILOVER TO 127.0.0.1 {self.other.port}"), OK)
        self.settle()
        for client, line in cases:
            self.assertIn("the leader has changed", str(ask(client, line)))
            self.until(lambda: ask(client, "WAIT 2 0") == 2)
        self.assertEqual(ask(careful, "WAIT 2 0"), 2)
        self.assertEqual(ask(careful, "EVAL return(redis.call('wait',1,0)) 0"), 0)

    def test_waiting_ends_with_the_client_or_by_abort(self):
        self.other.kill()
        self.until(lambda: b"connected_slaves:1" in visit(self.leader, "INFO replication"))
        failover = "FAILOVER", "TO", "127.0.0.1", self.other.port, "TIMEOUT", 10**9
        for node in self.leader, self.follower:
            for words in ("WAIT", 3, 0), failover:
                with node.client() as client:
                    client.send(*words)
                    self.wait_blocked(1)
                self.wait_blocked(0)
            client = self.connect(node)
            client.send(*failover)
            self.until(lambda: visit(node, "FAILOVER ABORT") == OK)
            self.assertIn(b"aborted", plain(client.read()))
            self.assertIn(b"No failover", visit(node, "FAILOVER ABORT"))

    def test_full_follower_queues_a_transaction(self):
        self.leader.call("SET", "ballast", os.urandom(20 << 20))
        self.addCleanup(self.follower.kill)
        self.addCleanup(visit, self.leader, "FLUSHALL")
        self.restart(self.follower, "--maxmemory", "16mb", "--maxmemory-policy", "allkeys-lru")
        self.until(lambda: visit(self.follower, "MULTI", "SET k v", "EXEC") == [OK])
        self.assertRegex(self.connect(self.follower, "MULTI").call("SET", "k", bytes(17 << 20)).value,
                         b"^OOM")

    def test_settings_that_would_not_hold_are_refused(self):
        for node in self.leader, self.follower:
            self.assertIn(b"with a restart", visit(node, f"CONFIG SET port {node.port + 4}"))
            self.assertIn(b"with a restart", visit(node, "CONFIG SET bind 127.0.0.2"))
            self.assertEqual(visit(node, f"CONFIG SET port {node.port}"), OK)
            self.assertIn(b"--cluster-secret-file", visit(node, "CONFIG SET requirepass word"))

    def test_clients_are_told_the_announced_ports(self):
        self.connect(self.leader, "CONFIG SET cluster-announce-port 7000")
        with Client(self.follower.port + 1) as client:
            self.until(lambda: ask(client, "GET k").endswith((b":7000", b":7001")))
            self.assertEqual({row[2][1] for row in ask(client, "CLUSTER SLOTS")}, {7000, 7001})


class Ports(Case):
    def test_without_ports_of_cores_all_clients_are_told_the_announced_port(self):
        self.start("--cluster-enabled", "no", "--cluster-announce-port", 7000)
        self.until(lambda: visit(self.follower, "ROLE")[2] == 7000)
        self.until(lambda: [row[1] for row in visit(self.leader, "ROLE")[2]] == [b"7000"] * 2)
        self.assertIn(b"master_port:7000", visit(self.follower, "INFO replication"))
        self.assertEqual(visit(self.follower, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")[1], b"7000")

    def test_a_replica_with_other_cores_than_its_master_lists_no_keys(self):
        self.start("--cluster-enabled", "yes")
        self.follower.cores = 3
        self.restart(self.follower)
        with Client(self.follower.port + 1) as differs, Client(self.other.port + 1) as same:
            for line in "DBSIZE", "SCAN 0", "KEYS *":
                self.assertIn(b"differ in --cores", ask(differs, line))
            self.assertEqual(ask(same, "DBSIZE"), 0)
        self.assertEqual(visit(self.follower, "READONLY", "DBSIZE"), 0)


if __name__ == "__main__":
    run()
