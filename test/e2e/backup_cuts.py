#!/usr/bin/python3
"""Under transfers between accounts, every backup and every restored second has the right sum.

GF_BACKUP_SECONDS says for how long the log is archived, and GF_BACKUP_ACCOUNTS how many accounts there are.
"""

import contextlib
import glob
import itertools
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.request
from datetime import datetime

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE, Cluster, Node        # noqa: E402
from spread_nodes import Convertible, Spread, info, share      # noqa: E402
from support import certificates, following, resp              # noqa: E402
from support.fixture import binary, eventually, run, shell     # noqa: E402
from support.resp import OK, plain                             # noqa: E402
from support.server import PATIENCE, free_port                 # noqa: E402

SECONDS = int(os.environ.get("GF_BACKUP_SECONDS", "2"))
ACCOUNTS = [f"account:{number}" for number in range(int(os.environ.get("GF_BACKUP_ACCOUNTS", "60")))]
IS_LONG = "GF_BACKUP_SECONDS" in os.environ
BALANCE = 1000
CHART = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tools/k8s/chart")
OPTIONS = ("--durability-segment-size", "256kb", "--enable-debug-command", "yes", "--pin-cores", "no")
FEW = ("--partitions", 8)
NEVER_BUSY = ("--busy-reply-threshold", 600_000)
NO_REWRITES = ("--durability-segment-size", "64mb")
LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return 42 end)"
TRANSFER = "redis.call('DECRBY', KEYS[1], 7) redis.call('INCRBY', KEYS[2], 7)"
START = bytes(5)            # of partition 0, as a place of shards/storage/log/archive_format.h
BROKEN, GONE = b"\4", b"\5"   # enum gf_tail_state
CUT_LATE, CUT_BROKEN = 2, 3   # enum gf_cut_result
in_long_runs = unittest.skipUnless(IS_LONG, "GF_BACKUP_SECONDS is not set")


def tool_line(*words):
    return [os.path.join(os.path.dirname(binary()), "tools", "backup"), *map(str, words)]


class Bank:
    """Clients that transfer money, on all nodes, and one that has the logs rewritten."""

    def __init__(self, nodes, rewrites=True):
        self.nodes = nodes
        self.is_over = threading.Event()
        self.steps = itertools.count(1)
        jobs = [self.transfer, self.transfer_by_script, self.count] + [self.rewrite] * rewrites
        self.threads = [threading.Thread(target=self.work, args=(job,)) for job in jobs]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *unused):
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def work(self, job):
        while not self.is_over.wait(0.01):
            with contextlib.suppress(OSError, resp.Closed), random.choice(self.nodes).client() as client:
                while not self.is_over.wait(0 if IS_LONG else 0.005):
                    job(client)

    def transfer(self, client):
        payer, payee = random.sample(ACCOUNTS, 2)
        if client.call("MULTI") == OK:
            client.pipeline([("DECRBY", payer, 3), ("INCRBY", payee, 3), ("EXEC",)])

    def transfer_by_script(self, client):
        client.call("EVAL", TRANSFER, 2, *random.sample(ACCOUNTS, 2))

    def count(self, client):
        """No transaction, and two connections: only the order in time ties the two keys."""
        step = next(self.steps)
        if not client.call("ZADD", "cause", "GT", step, "step").is_error():
            random.choice(self.nodes).call("ZADD", "effect", "GT", step, "step")

    def rewrite(self, client):
        client.call("BGREWRITEAOF")
        self.is_over.wait(random.choice([0.1, 0.4, 6]) if IS_LONG else 0.4)


class Case(unittest.TestCase):
    def setUp(self):
        self.scratch = self.enterContext(tempfile.TemporaryDirectory())
        self.folder = os.path.join(self.scratch, "backups")

    def wait(self, condition):
        self.assertTrue(eventually(condition, 60, pause=0.05))

    def tool(self, *words):
        status, output, errors = shell(tool_line(*words), timeout=120)
        self.assertEqual(status, 0, errors)
        return output

    def must(self, node, *words):
        """A command that may run twice. A cluster on a busy machine may be without a leader."""
        def succeeds():
            with contextlib.suppress(OSError, resp.Closed):
                return not node.call(*words).is_error()
            return False
        self.wait(succeeds)

    def single(self, *options):
        node = self.enterContext(Node(free_port(PORTS_PER_NODE), [*OPTIONS, *FEW, *options], cores=2))
        node.start()
        self.wait(node.is_ready)
        return node

    def open_accounts(self, node):
        self.must(node, "MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)))

    def rewrite(self, node):
        self.must(node, "BGREWRITEAOF")
        self.wait(lambda: info(node, "persistence").get("aof_rewrite_in_progress") == "0")

    def take(self, node, *flags):
        self.tool("take", self.folder, "--port", node.port, *flags)

    def spans(self):
        """The first and the last time of each backup."""
        lines = shell(tool_line("list", self.folder, "--quiet"))[1].splitlines()
        return [[datetime.fromisoformat(word).timestamp() for word in line.split()[1:3]]
                for line in lines if "incomplete" not in line]

    def wait_archived(self, seconds=0):
        """Returns the time of a cut that was taken after this call."""
        def latest():
            return max((last for _, last in self.spans()), default=0)

        goal = time.time() + seconds + 0.01
        time.sleep(seconds)
        self.assertTrue(eventually(lambda: latest() > goal, 60, pause=0.25))
        return latest()

    @contextlib.contextmanager
    def archiving(self, node):
        line = tool_line("archive", self.folder, "--port", node.port, "--sync-every", "1s", "--quiet")
        with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line], start_new_session=True,
                              stdout=subprocess.DEVNULL) as process:
            try:
                self.wait_archived()
                yield process
                process.terminate()
                self.assertEqual(process.wait(60 * PATIENCE), 0)
            finally:
                process.kill()

    def restore_into(self, node, *flags):
        made = os.path.join(self.scratch, "restored")
        self.tool("restore", self.folder, made, *flags)
        for name in os.listdir(made):
            shutil.move(os.path.join(made, name), node.directory)
        os.rmdir(made)

    @contextlib.contextmanager
    def restored(self, *flags, options=(), cores=2):
        with Node(free_port(PORTS_PER_NODE), [*OPTIONS, *options], cores) as node:
            self.restore_into(node, *flags)
            node.start()
            self.wait(lambda: node.is_ready() or not node.runs())
            yield node

    def check_bank(self, node):
        """Returns how far the clients had got."""
        self.assertEqual(sum(map(int, plain(node.call("MGET", *ACCOUNTS)))), BALANCE * len(ACCOUNTS))
        return [int(plain(node.call("ZSCORE", key, "step")) or 0) for key in ("cause", "effect")]

    def check_seconds(self, end=float("inf"), loses_writes=False):
        """A short run checks at most five seconds of each backup, however slow the machine was."""
        self.tool("verify", self.folder)
        steps = []
        for first, last in self.spans():
            last = min(last, end)
            stride = 1 if IS_LONG else max(1, (last - first) / 4)
            times = [first + stride * i for i in range(int((last - first) // stride) + 1)]
            for moment in [*times, last] if times else []:
                with self.restored("--time", f"{moment:.3f}") as node:
                    cause, effect = self.check_bank(node)
                    self.assertTrue(loses_writes or cause >= effect, (cause, effect))
                    steps.append(cause)
        self.assertLess(min(steps), max(steps))
        print(f"{len(steps)} restores of {len(self.spans())} backups", end=" ", file=sys.stderr)

    def check_until_a_flush(self, nodes):
        node = nodes[0]
        self.open_accounts(node)
        with self.archiving(node):
            with Bank(nodes):
                self.wait(lambda: node.call("EXISTS", "effect") == resp.number(1))
                self.wait_archived(SECONDS - 1)
                self.take(nodes[-1])
            balances = node.call("MGET", *ACCOUNTS)
            before = self.wait_archived()
            self.must(node, "FLUSHALL")
            self.wait_archived()
        self.check_seconds(end=before)
        with self.restored("--time", f"{before:.3f}") as copy:
            self.assertEqual(copy.call("MGET", *ACCOUNTS), balances)
        with self.restored() as copy:
            self.assertEqual(copy.call("DBSIZE"), resp.number(0))
        for each in nodes:
            self.assertNotEqual(info(each, "persistence")["last_backup_time"], "0")

    def check_through(self, nodes, fault, loses_writes=False, rewrites=False):
        self.open_accounts(nodes[0])
        with self.archiving(nodes[0]), Bank(nodes, rewrites):
            self.wait_archived()
            fault()
            self.must(nodes[-1], "ZADD", "cause", "GT", 1, "step")
            self.wait_archived()
        self.check_seconds(loses_writes=loses_writes)
        self.assertTrue(rewrites or len(self.spans()) == 1, "it has needed a new full backup")

    def check_beside_a_script(self, nodes):
        """It has a key until it is killed. A cut under locks would wait for it, and all writes for the cut."""
        with self.archiving(nodes[0]), nodes[-1].client(120) as runner:
            runner.send("EVAL", "redis.call('GET', KEYS[1]) while true do end", 1, "busy")
            self.wait(lambda: any("cmdstat_get" in info(node, "commandstats") for node in nodes))
            for _ in range(2):
                self.open_accounts(nodes[0])
                self.wait_archived()
            self.wait(lambda: any(node.call("SCRIPT", "KILL") == OK for node in nodes))
            self.assertIn(b"killed", runner.read().value)
        with self.restored() as copy:
            self.check_bank(copy)

    def check_through_many_faults(self, nodes, loses_writes=False):
        def faults():
            end = time.monotonic() + SECONDS
            while time.monotonic() < end:
                node = random.choice([node for node in nodes if node.leads()] or nodes)
                stop, start = random.choice([(node.kill, node.start), (node.end, node.start),
                                             (node.pause, node.resume)])
                stop()
                time.sleep(random.uniform(0, 4))
                start()
                self.wait(lambda: all(map(Node.is_ready, nodes)))
                time.sleep(random.uniform(0, 2))
        self.check_through(nodes, faults, loses_writes, rewrites=True)

    def share_something(self, node):
        self.open_accounts(node)
        self.must(node, "FUNCTION", "LOAD", "REPLACE", LIBRARY % ("kept", "kept"))
        self.must(node, "ACL", "SETUSER", "saver", "on", ">secret", "%R~*", "+archive")
        self.must(node, "CONFIG", "SET", "timeout", 7000)
        self.wait(lambda: b"already exists" in node.call("FT.CREATE", "kept", "SCHEMA", "n", "TAG").value)

    def check_shared(self, node, users=(b"default", b"saver")):
        self.check_bank(node)
        self.assertEqual(node.call("FCALL", "kept", 0), resp.number(42))
        self.assertEqual(plain(node.call("FT._LIST")), [b"kept"])
        self.assertCountEqual(plain(node.call("ACL", "USERS")), users)


class OneNode(Case):
    def test_every_second_with_sync(self):
        self.check_until_a_flush([self.single("--durability", "sync")])

    def test_every_second_with_async(self):
        self.check_until_a_flush([self.single("--durability", "async")])

    def test_an_archive_locks_no_keys(self):
        self.check_beside_a_script([self.single(*NEVER_BUSY)])

    def test_a_restored_node_does_not_go_on_following(self):
        node, source = self.single(), self.enterContext(following.start_source("redis-server"))
        following.call(source, "SET", "theirs", 1, "PXAT", 4000000000000)
        following.follow(node, source)
        for _ in range(2):
            self.take(node)
            with self.restored() as copy:
                self.assertEqual(copy.call("INCR", "theirs"), resp.number(2))
                self.assertEqual(copy.call("PEXPIRETIME", "theirs"), resp.number(4000000000000))
            self.rewrite(node)

    def test_an_archive_goes_on_after_a_crash(self):
        node = self.single("--durability", "async", *NO_REWRITES)
        self.check_through([node], lambda: (node.kill(), node.start()), loses_writes=True)

    def test_a_cut_right_after_a_crash_leaves_out_what_that_has_torn(self):
        node = self.single("--durability", "async")
        self.open_accounts(node)
        node.call("SAVE")
        with Bank([node], rewrites=False):
            for _ in range(SECONDS):
                node.kill()
                node.start()
                self.assertTrue(eventually(node.is_ready, 60, pause=0.002))
                self.take(node)
                with self.restored() as copy:
                    self.check_bank(copy)

    @in_long_runs
    def test_many_faults(self):
        self.check_through_many_faults([self.single("--durability", "async")], loses_writes=True)

    def test_a_slow_archive_gets_what_was_rewritten_meanwhile(self):
        node = self.single()
        with self.archiving(node) as process:
            os.killpg(process.pid, signal.SIGSTOP)
            for number in range(3):
                node.call("SET", f"large:{number}", random.randbytes(700_000))
                node.call("RPUSH", "list", *range(1000))
                node.call("SWAPDB", 0, number + 1)
                self.rewrite(node)
            os.killpg(process.pid, signal.SIGCONT)
            self.wait_archived()
        self.assertEqual(len(self.spans()), 1)
        with self.restored() as copy:
            self.assertEqual(copy.call("DEBUG", "DIGEST"), node.call("DEBUG", "DIGEST"))

    def test_an_archive_begins_anew_when_the_files_were_put_back(self):
        node = self.single("--durability", "sync", "--cores", 1, "--partitions", 1, *NO_REWRITES)
        logs, snapshot = os.path.join(node.directory, "logs-1"), os.path.join(self.scratch, "snapshot")

        def start_and_push(word, count):
            node.start()
            self.wait(node.is_ready)
            for _ in range(count):
                node.call("RPUSH", "list", word)

        node.end()
        subprocess.run(["cp", "-a", logs, snapshot], check=True)
        start_and_push("old", 5)
        with self.archiving(node) as process:
            os.killpg(process.pid, signal.SIGSTOP)
            node.end()
            shutil.rmtree(logs)
            shutil.move(snapshot, logs)
            start_and_push("new", 9)
            os.killpg(process.pid, signal.SIGCONT)
            self.wait_archived()
        with self.restored() as copy:
            self.assertEqual(plain(copy.call("LRANGE", "list", 0, -1)), [b"new"] * 9)

    def test_a_restored_node_is_like_any_other(self):
        node = self.single()
        self.share_something(node)
        self.rewrite(node)
        self.take(node, "--user", "saver", "--password", "secret")
        with self.restored("--without-settings", cores=1) as copy:
            self.check_shared(copy, users=[b"default"])
        with self.restored() as copy:
            with Bank([copy]):
                self.rewrite(copy)
            copy.kill()
            copy.start()
            self.wait(copy.is_ready)
            self.take(copy)
        with self.restored(options=("--partitions", 16)) as copy:
            self.check_shared(copy)

    def test_the_last_backup_is_in_info_and_in_the_metrics(self):
        port = free_port()
        node = self.single("--http-port", port)
        self.assertEqual(info(node, "persistence")["last_backup_age_sec"], "-1")
        self.take(node)
        fields = info(node, "persistence")
        self.assertAlmostEqual(int(fields["last_backup_time"]), self.spans()[0][0], delta=1.1)
        self.assertGreaterEqual(int(fields["last_backup_age_sec"]), 0)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://127.0.0.1:{port}/metrics") as page:
            self.assertIn(f"\ngofish_last_backup_timestamp_seconds {fields['last_backup_time']}\n",
                          page.read().decode())


class Limits(Case):
    def test_a_dead_backup_keeps_no_files(self):
        node = self.single()
        self.assertEqual(node.call("ARCHIVE", "OPEN", 1, 1, START), OK)
        node.wait_log("it has stopped reading")
        self.assertEqual(plain(node.call("ARCHIVE", "READ", 1)), BROKEN)

        def first_files_have_gone():
            self.rewrite(node)
            return not glob.glob(f"{node.directory}/logs-1/*/{1:016}.log")
        self.wait(first_files_have_gone)

    @in_long_runs
    def test_many_faults_in_a_row_end_a_backup(self):
        """One core's log is damaged, while the other core always has news."""
        node = self.single("--durability", "sync", *NO_REWRITES)
        node.call("SET", "key", "to be damaged")
        for path in glob.glob(f"{node.directory}/logs-1/*/{1:016}.log"):
            with open(path, "r+b") as log:
                if (offset := log.read(1 << 20).find(b"to be damaged")) >= 0:
                    os.pwrite(log.fileno(), b"?", offset)
        with subprocess.Popen(tool_line("take", self.folder, "--port", node.port), stderr=subprocess.PIPE) as take:
            eventually(lambda: self.open_accounts(node) or take.poll() is not None, 90, pause=0.2)
            take.kill()
            self.assertIn(b"cannot give its log", take.stderr.read())

    def test_wrong_requests_are_refused(self):
        node = self.single()
        for words in (("OPEN", 0, 1, START), ("OPEN", 1, 3601, START), ("OPEN", 1, 1, START[1:]),
                      ("OPEN", 1, 1, b"\10\0\0\0\0"), ("READ", 1, START * 9), ("READ", 1, "", ""),
                      ("PREPARE", 0), ("HOLD", 1, 0), ("HOLD", 1, 1001), ("MARK", "x")):
            self.assertTrue(node.call("ARCHIVE", *words).is_error(), words)
        self.assertEqual(plain(node.call("ARCHIVE", "MARK", 1))[0], CUT_BROKEN)
        for reader in range(1, 17):
            self.assertEqual(node.call("ARCHIVE", "OPEN", reader, 3600, b"\0\77\0\1\0"), OK)
        self.assertEqual(plain(node.call("ARCHIVE", "READ", 1)), GONE)
        self.assertIn(b"too many", node.call("ARCHIVE", "OPEN", 17, 1, START).value)
        node.call("ARCHIVE", "CLOSE", 1)
        self.take(node)

    def test_the_tool_says_why_a_server_refuses(self):
        node = self.single("--durability", "none")
        node.call("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@all", "-@admin")
        for flags, reason in (((), "redis-cli --rdb"), (("--user", "reader", "--password", "secret"), "NOPERM")):
            status, _, errors = shell(tool_line("take", self.folder, "--port", node.port, *flags))
            self.assertEqual(status, 1)
            self.assertIn(reason, errors)


class OneLeader(Case):
    def start(self, durability, *options):
        """The leader comes last."""
        cluster = self.enterContext(Cluster(*OPTIONS, *FEW, "--durability", durability, *options,
                                            cores=(2, 1, 2)))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        return [*cluster.others(leader), leader]

    def test_every_second(self):
        self.check_until_a_flush(self.start("sync"))

    def test_an_archive_goes_on_without_its_node(self):
        nodes = self.start("async", *NO_REWRITES)[::-1]
        self.check_through(nodes, nodes[0].kill, loses_writes=True)

    def test_an_entry_that_was_never_committed_stays_out(self):
        *followers, leader = self.start("sync", *NO_REWRITES)
        self.open_accounts(leader)
        for node in followers:
            node.kill()
        with leader.client() as client:
            client.send("INCR", ACCOUNTS[0])
            self.wait(lambda: not leader.is_ready())
            leader.kill()
        for node in followers:
            node.start()
        self.must(followers[0], "SET", "later", 1)
        leader.start()

        def leads_again():
            with contextlib.suppress(OSError, resp.Closed):
                leader.call("FAILOVER", "TO", "127.0.0.1", leader.port)
            return leader.leads()
        self.wait(leads_again)
        self.take(leader)
        with self.restored() as copy:
            self.check_bank(copy)
            self.assertEqual(copy.call("GET", "later"), resp.bulk(1))

    @in_long_runs
    def test_many_faults(self):
        self.check_through_many_faults(self.start("async"), loses_writes=True)


class SpreadOut(Case):
    def start(self, *options):
        cluster = self.enterContext(Spread(*OPTIONS, *options, size=4, cores=(2, 1, 2, 1), partitions=8,
                                           copies_count=3))
        cluster.wait_settled()
        return cluster.nodes

    def test_every_second(self):
        self.check_until_a_flush(self.start())

    def test_an_archive_locks_no_keys(self):
        self.check_beside_a_script(self.start(*NEVER_BUSY))

    def test_a_hold_ends_without_its_backup(self):
        node = max(self.start(), key=share)
        for words in ("OPEN", 1, 60, ""), ("PREPARE", 1), ("HOLD", 1, 200):
            self.assertEqual(node.call("ARCHIVE", *words), OK)
        self.open_accounts(node)
        self.assertEqual(plain(node.call("ARCHIVE", "MARK", 1))[0], CUT_LATE)

    def test_a_hold_stops_a_script_in_a_transaction(self):
        node = max(self.start(), key=share)
        self.open_accounts(node)
        for words in ("OPEN", 1, 60, ""), ("PREPARE", 1), ("HOLD", 1, 200):
            self.assertEqual(node.call("ARCHIVE", *words), OK)
        with node.client(60) as client:
            client.pipeline([("MULTI",), ("EVAL", "return redis.call('INCR', KEYS[1])", 1, "key"), ("EXEC",)])
        self.assertEqual(plain(node.call("ARCHIVE", "MARK", 1))[0], CUT_LATE)

    def test_an_archive_of_the_leader_begins_anew_when_its_cluster_spreads(self):
        cluster = self.enterContext(Convertible(*OPTIONS, *FEW, secret=True))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        with self.archiving(leader):
            self.must(leader, "CLUSTER", "SPREAD")
            cluster.wait_settled()
            self.share_something(leader)
            self.wait(lambda: len(self.spans()) == 2)
            self.wait_archived()
        with self.restored() as copy:
            self.check_shared(copy)

    def test_an_archive_has_no_gap_when_nodes_join_and_leave(self):
        """During the first drain the tool stands still, so that the entries which it needs next go."""
        cluster = self.enterContext(Spread(*OPTIONS, size=4, partitions=8, copies_count=3, secret=True))
        cluster.wait_settled()
        self.share_something(cluster[0])

        def drain(node):
            self.must(node, "CLUSTER", "DRAIN")
            self.wait(lambda: f"name={node.name}," not in (status := plain(cluster[0].call("CLUSTER", "STATUS")).decode())
                      or re.search(f"node:.*name={node.name},.*copies=0", status))
            node.end()

        with self.archiving(cluster[3]) as process, Bank(cluster[:3]):
            self.must(cluster[0], "MSET", *(word for number in range(40) for word in (f"gone:{number}", 1)))
            self.wait_archived()
            os.killpg(process.pid, signal.SIGSTOP)
            self.must(cluster[0], "DEL", *(f"gone:{number}" for number in range(40)))
            for node in cluster:
                self.rewrite(node)
            cluster.add()
            drain(cluster[3])
            os.killpg(process.pid, signal.SIGCONT)
            self.wait_archived()
            cluster.add()
            self.wait(lambda: share(cluster[5]) > 0)
            drain(cluster[4])
            self.wait_archived()
        self.assertEqual(len(self.spans()), 1, "it has needed a new full backup")
        self.check_seconds()
        with Cluster(*OPTIONS, *FEW, secret=True, start=False) as founded:
            self.restore_into(founded[0])
            founded.start()
            founded.wait_ready()
            target = self.single()
            self.tool("restore", self.folder, "--port", target.port, "--slice", 1)
            for node in founded[1], target:
                self.check_shared(node)
                self.assertEqual(plain(node.call("KEYS", "gone:*")), [])

    def test_an_archive_goes_on_without_a_node(self):
        nodes = self.start(*NO_REWRITES)
        self.check_through(nodes, max(nodes[:-1], key=share).kill)

    @in_long_runs
    def test_many_faults(self):
        self.check_through_many_faults(self.start())

    def test_a_backup_over_tls_founds_another_cluster(self):
        def loads_with_writes(node):
            with contextlib.suppress(OSError, resp.Closed), node.client() as client:
                load = ("FUNCTION", "LOAD", "REPLACE", LIBRARY % ("gone", "gone"))
                return not client.pipeline([("MULTI",), load, ("MSET", *"a1b2"), ("EXEC",)])[-1].is_error()
            return False

        tls = certificates.Setup()
        with Convertible(*OPTIONS, *FEW, secret=True, start=False) as cluster:
            cluster.start_with_tls(tls)
            cluster.wait_ready()
            self.must(cluster[0], "FUNCTION", "LOAD", "REPLACE", LIBRARY % ("gone", "gone"))
            self.wait(lambda: loads_with_writes(cluster[0]))
            self.spread(cluster)
            self.must(cluster[0], "FUNCTION", "FLUSH")
            self.share_something(cluster[0])
            self.take(cluster[1], *tls.flags, "--user", "saver", "--password", "secret")
        with self.restored("--without-settings") as copy:
            self.check_shared(copy, users=[b"default"])
            self.assertTrue(copy.call("FCALL", "gone", 0).is_error())
        with Convertible(*OPTIONS, size=5, secret=True, start=False) as cluster:
            self.restore_into(cluster[0])
            cluster.start()
            cluster.wait_ready()
            self.spread(cluster)
            self.check_shared(cluster[4])
            self.assertEqual(plain(cluster[4].call("CONFIG", "GET", "timeout"))[1], b"7000")
            self.take(cluster[4])
        with self.restored() as copy:
            self.check_shared(copy)

    @unittest.skipUnless(shutil.which("helm"), "no helm")
    def test_the_chart_restores(self):
        def render(place):
            """The number of pods, and their options for the kind of cluster."""
            values = f"spread=true,copies=3,replicas=4,options.partitions=16,restore.from={place}"
            text = subprocess.check_output(["helm", "template", CHART, "--kube-version", "1.30.0", "--set", values],
                                           text=True).replace("$(ZONE)", "")
            return (int(re.search(r"replicas: (\d+)", text)[1]),
                    re.findall(r"--(?:cluster-(?:size|leaders|copies|zone)|partitions)=.*", text))

        source = self.single()
        self.share_something(source)
        self.take(source)
        count, options = render("/backups")
        with Convertible(*OPTIONS, *options, size=count, secret=True, start=False) as cluster:
            self.restore_into(cluster[0], "--without-settings")
            cluster.start()
            cluster.wait_ready()
            self.spread(cluster)
            count, options = render("")
            while len(cluster.nodes) < count:
                cluster.add(*options)
            for node in cluster[2::-1]:
                cluster.wait_settled()
                node.end()
                node.start(*options)
            cluster.wait_settled()
            self.assertEqual(cluster.partitions, 16)
            self.check_shared(cluster[3], users=[b"default"])

    def spread(self, cluster):
        def has_begun():
            with contextlib.suppress(OSError, resp.Closed):
                return "partitions_served" in info(cluster[0]) or cluster[0].call("CLUSTER", "SPREAD") == OK
            return False
        self.wait(has_begun)
        cluster.wait_settled()


if __name__ == "__main__":
    run()
