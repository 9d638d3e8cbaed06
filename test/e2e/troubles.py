#!/usr/bin/python3
"""One table of troubles runs on every layout: a sick node does no more harm than a dead one.

In each cell one node of three falls ill under load. All writes must work again; in a cache, those to the other nodes'
keys. CLUSTER HEALTH on a healthy node, gofish-cluster and an alert rule must name the sick node, and fall silent when it is
cured. The times are only printed: the simulator's episode `troubles` asserts them.

GF_OLD names a server of the last release. Without it, that row is skipped.
"""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

import full_disk
import lossy_network
from cluster_nodes import Cluster
from node_faults import ask, module
from spread_nodes import Spread, info
from support import resp
from support.fixture import binary, eventually, shell
from support.server import free_port

RULES = pathlib.Path(__file__).resolve().parents[2] / "tools/monitoring/alerts.yaml"
KEYS = [f"key:{number}" for number in range(32)]
OPTIONS = ("--partitions", 8, "--durability-segment-size", "1mb")
LIMIT_MB = 24   # of a small node
LOSSY_TIMEOUT_MS = 500   # the default
FLAP_TIMEOUTS_MAX = 320   # for which a node that flaps may wait
VALUE = os.urandom(20000)


def built(*path):
    return os.path.join(os.path.dirname(binary()), *path)


def series_of(node):
    """Those that the rules use, with the node's name as their instance."""
    labels = f'instance="{node.name}",job="gofish"'
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=3)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
    except OSError:
        return {f"up{{{labels}}}": "0"}
    used = set(re.findall(r"\w+", RULES.read_text()))
    return {f"{name}{{{labels},{more}}}": value
            for name, more, value in re.findall(r"^(\w+)\{?(.*?)\}? (\S+)$", text, re.M) if name in used}


def alerts_satisfy(cluster, query):
    """Whether the query has a result after two hours in which the metrics stay as they are."""
    series = [{"series": name, "values": f"{value}x60"} for node in cluster for name, value in series_of(node).items()]
    check = {"expr": f"count({query}) > bool 0", "eval_time": "2h", "exp_samples": [{"labels": "{}", "value": 1}]}
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump({"rule_files": [str(RULES)], "evaluation_interval": "20m",
                   "tests": [{"interval": "2m", "input_series": series, "promql_expr_test": [check]}]}, file)
        file.flush()
        return shell(["promtool", "test", "rules", file.name], 60)[0] == 0


class Load(threading.Thread):
    """Writes all of `keys` again and again. While `growth` lasts, it also adds so many large keys."""

    def __init__(self, node, keys):
        super().__init__(daemon=True)
        self.node, self.keys = node, keys
        self.growth = 0
        self.echo_keys = []   # each round also sends a large value to their owners, which store nothing
        self.good_since = None   # when the rounds began that have all succeeded
        self.good_count = 0
        self.is_over = threading.Event()

    def run(self):
        for number in itertools.count():
            began = time.monotonic()
            large = [("SET", f"large:{number}:{i}", VALUE) for i in range(min(self.growth, 16))]
            self.growth -= len(large)
            echoes = [("SET", f"{{{key}}}absent", VALUE, "XX") for key in self.echo_keys]
            replies = []
            with contextlib.suppress(OSError, resp.Closed), self.node.client(5) as client:
                replies = client.pipeline([*(("SET", key, number) for key in self.keys), *large, *echoes])
            if replies[:len(self.keys)] == [resp.OK] * len(self.keys):
                self.good_since, self.good_count = self.good_since or began, self.good_count + 1
            else:
                self.good_since, self.good_count = None, 0
            if self.is_over.wait(0.01 if large else 0.1):
                return

    def stop(self):
        self.is_over.set()
        self.join()


class Table:
    """A subclass has create(), which returns a cluster that does not run yet, and `shown`: the tool's word by trouble."""

    has_logs = True

    def setUp(self):
        self.cluster = self.create()
        self.healthy, _, self.sick = self.cluster.nodes
        for node in self.cluster:
            node.http_port = free_port()
            node.options += ["--http-port", node.http_port]

    def until(self, condition, pause=0.1):
        self.assertTrue(eventually(condition, 90, pause), self.health())

    def health(self):
        with contextlib.suppress(OSError, resp.Closed):
            return resp.plain(self.healthy.call("CLUSTER", "HEALTH")).decode()
        return "no answer"

    def tool(self):
        status, text, _ = shell([built("tools", "cluster"), "--port", str(self.healthy.port)], 60)
        return status, text

    def start(self, sick_leads=True):
        self.enterContext(self.cluster).start()
        self.settle()
        if sick_leads:
            self.make_lead(self.sick)
        self.load = Load(self.healthy, self.keys_that_must_work())
        self.load.start()
        self.addCleanup(self.load.stop)
        self.until(lambda: self.load.good_count > 0)

    def make_lead(self, node):
        """In a spread cluster, all do."""

    def keys_that_must_work(self):
        return KEYS

    def check_writes(self):
        count = self.load.good_count
        self.until(lambda: self.load.good_count > count + 10)

    def check_named(self, word, has_reason=True):
        name, begun = re.escape(self.sick.name), time.monotonic()
        self.until(lambda: re.fullmatch(rf"{name} \S*{word}\S*\r\n", self.health()))
        noticed = time.monotonic()
        self.until(lambda: self.load.growth == 0)
        self.check_writes()
        print(f"named after {noticed - begun:.1f} s; writes work since {self.load.good_since - noticed:+.1f} s ... ",
              end="", file=sys.stderr)
        self.until(lambda: re.search(rf"{name}.*{self.shown.get(word, word)}", self.tool()[1]), 0.5)
        self.until(lambda: alerts_satisfy(self.cluster, f'ALERTS{{alertstate="firing",instance="{self.sick.name}"}}'), 1)
        if has_reason:
            self.until(lambda: self.sick.complains(b"NOTREADY"))
        self.assertTrue(all(node.is_ready() for node in self.cluster.others(self.sick)))

    def check_silent(self):
        self.until(lambda: self.health() == "")
        self.settle()
        self.check_writes()
        self.until(lambda: self.tool()[0] == 0, 0.5)
        self.until(lambda: alerts_satisfy(self.cluster, 'absent(ALERTS{alertstate="firing"})'), 1)

    def restart(self, *options):
        self.sick.end()
        self.sick.start(*options)

    def test_hung(self):
        self.start()
        self.sick.pause()
        self.check_named("down", has_reason=False)
        self.sick.resume()
        self.check_silent()

    @unittest.skipUnless(lossy_network.is_entered(), "there are no network namespaces or no nftables here")
    def test_large_packets_lost(self):
        self.start()
        self.load.echo_keys = KEYS
        with lossy_network.dropping(f"tcp dport {self.sick.port} {lossy_network.LARGE}"):
            self.check_named(self.cut_word)
            self.assertIn("small packets pass, but large ones are lost", self.healthy.log())
        self.check_silent()

    @unittest.skipUnless(lossy_network.is_entered(), "there are no network namespaces or no nftables here")
    def test_30_percent_of_packets_lost(self):
        """The word changes, as the node is `down` at times. Its own answers are a matter of luck.

        TCP resends at its own pace, and would seldom stall for two longer timeouts. So GF_PATIENCE must not stretch them."""
        for node in self.cluster:
            node.options += ["--cluster-election-timeout", LOSSY_TIMEOUT_MS]
        self.start()
        self.load.echo_keys = KEYS
        with lossy_network.dropping(*(f"tcp {end} {self.sick.port} {lossy_network.THIRTY_PERCENT}" for end in ("dport", "sport"))):
            self.until(lambda: re.fullmatch(rf"{re.escape(self.sick.name)} \S*({self.cut_word}|down)\S*\r\n", self.health()))
            self.check_writes()
            self.until(lambda: self.tool()[0] != 0)
        eventually(lambda: self.health() == "", FLAP_TIMEOUTS_MAX * LOSSY_TIMEOUT_MS / 1000, 0.1)
        self.check_silent()

    def test_broken(self):
        for node in self.cluster.others(self.sick):
            node.options += module()
        self.start(sick_leads=False)
        self.make_lead(self.healthy)
        for key in KEYS:
            ask(self.healthy, "TALLY.ADD", f"t{key}", "x", 1)
        if self.has_logs:   # a cache holds the module back
            self.check_named("broken")
        self.restart(*module())
        self.check_silent()

    def test_slow_disk(self):
        slow = pathlib.Path(self.sick.directory, "slow")
        with mock.patch.dict(os.environ, LD_PRELOAD=built("test", "module", "slow_disk.so")):
            self.sick.start("--io-driver", "epoll")
        self.start()
        slow.touch()
        if self.has_logs:
            self.check_named("slow-disk")
            slow.unlink()
        self.check_silent()

    @unittest.skipUnless(os.environ.get(full_disk.INSIDE), "mount namespaces are not allowed here")
    def test_full_disk(self):
        disk = full_disk.mount(self, self.sick, 64)
        self.sick.options += ["--dir", disk]
        self.start()
        junk = full_disk.take_room(disk)
        self.load.growth = 200
        if self.has_logs:
            self.check_named("bad-disk", has_reason=isinstance(self.cluster, Spread))
        else:   # it votes for the map
            self.until(lambda: alerts_satisfy(self.cluster, 'ALERTS{alertname="GofishDiskNearlyFull"}'), 1)
            self.check_writes()
            self.until(lambda: self.health() == "")
        junk.unlink()
        self.check_silent()

    def test_full_memory(self):
        """The data grows to three times the limit, and the node keeps to that also after a restart."""
        small = ("--maxmemory", f"{LIMIT_MB}mb")
        self.sick.start(*small)
        self.start()
        self.load.growth = 3 * (LIMIT_MB << 20) // len(VALUE)
        self.check_full(small)
        self.restart()
        self.check_silent()

    def check_full(self, small):
        count = self.load.growth
        for _ in range(2):
            self.check_named("full-memory")
            self.assertLess(int(info(self.sick, "memory")["used_memory_peak"]), 1.25 * (LIMIT_MB << 20))
            self.restart(*small)
            self.until(lambda: "memory" in self.sick.log())
        self.assertGreater(ask(self.healthy, "DBSIZE"), count * 0.9)

    @unittest.skipUnless(os.environ.get("GF_OLD"), "GF_OLD is not set")
    def test_old_release(self):
        for node in self.cluster:
            node.binary = os.environ["GF_OLD"]
        self.start(sick_leads=False)
        for node in self.cluster:
            if node is self.sick:
                self.check_named("old-release", has_reason=False)
            node.end()
            node.binary = binary()
            node.start()
            self.settle()
        self.check_silent()


class OneLeader(Table, unittest.TestCase):
    cut_word = "uncallable"
    shown = {"down": "(?i:down)", "old-release": "not updated"}

    def create(self):
        return Cluster(*OPTIONS, start=False, secret=True)

    def settle(self):
        self.cluster.wait_ready()

    def make_lead(self, node):
        self.until(lambda: node.leads() or ask(node, "CLUSTER", "FAILOVER") is None)

    def check_full(self, small):
        """It passes requests on, although it has never read all of its log. It trusts no user that may be gone."""
        super().check_full(small)
        self.until(lambda: self.sick.call("SET", "passed", 1) == resp.OK)
        with self.sick.client() as earlier:
            self.assertFalse(earlier.call("SLOWLOG", "LEN").is_error())
            self.assertEqual(self.healthy.call("ACL", "SETUSER", "new"), resp.OK)
            self.until(lambda: earlier.call("SLOWLOG", "LEN").is_error())


class Database(Table, unittest.TestCase):
    cut_word = "cut-off"
    shown = {"down": "DOWN", "broken": "BROKEN", "slow-disk": "SLOW DISK", "bad-disk": "FULL", "full-memory": "FULL",
             "cut-off": "CUT OFF", "old-release": "not updated"}

    def create(self):
        return Spread(*OPTIONS, cores=(1, 1, 2), partitions=8, copies_count=3, start=False)

    def settle(self):
        self.cluster.wait_settled()


class Cache(Database):
    has_logs = False
    shown = {"down": "MISSING", "refuses-writes": "refuses", "cut-off": "CUT OFF", "old-release": "not updated"}

    def create(self):
        return Spread(*OPTIONS, partitions=8, copies_count=1, start=False)

    def keys_that_must_work(self):
        return [self.cluster.key_on(node) for node in self.cluster.others(self.sick)]

    def check_full(self, small):
        """It gives partitions to the others, and so cures itself."""
        self.until(lambda: self.load.growth == 0)
        self.check_writes()
        self.assertLess(int(info(self.sick, "memory")["used_memory_peak"]), 1.25 * (LIMIT_MB << 20))


if __name__ == "__main__":
    lossy_network.enter()
    full_disk.run_with_own_mounts()
