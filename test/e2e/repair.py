#!/usr/bin/python3
"""Entries that cannot be applied, and copies that differ. test/module/fault.c makes both."""

import binascii
import contextlib
import json
import os
import pathlib
import resource
import shutil
import signal
import socket
import tarfile
import tempfile
import unittest
from unittest import mock

from cluster_nodes import Cluster, Node
from full_disk import INSIDE, mount, run_with_own_mounts
from spread_nodes import Spread, info
from support.fixture import binary, eventually, shell
from support.resp import Closed, plain
from support.server import PATIENCE, free_port

PARTITIONS = 4
SMALL = ("--durability-segment-size", "64kb")
SALVAGE = ("--salvage", "salvaged")
RELEASED_PORTS = (9361, 9362, 9363)   # their map names the archive's members so
OTHERS = [f"other:{number}" for number in range(40)]


def built(path):
    return os.path.join(os.path.dirname(binary()), path)


def options():
    return (*SMALL, "--load-module", built("test/module/fault.so"), "--partitions", PARTITIONS,
            "--durability", "sync")


def ask(node, *words):
    """None while it cannot be reached."""
    try:
        return plain(node.call(*words))
    except (OSError, Closed):
        return None


def set_aside(*nodes):
    return {line for node in nodes for path in pathlib.Path(node.directory).glob("salvaged/keys-*.txt")
            for line in path.read_text().splitlines()}


def log_files(folder):
    return {path.relative_to(folder): path.read_bytes() for path in pathlib.Path(folder).glob("logs-*/*/*")}


class Case(unittest.TestCase):
    def until(self, condition):
        self.assertTrue(eventually(condition, 60))

    def send(self, node, *lines):
        with node.client(60) as client:
            replies = client.pipeline([it.split() if isinstance(it, str) else it for it in lines])
        self.assertEqual([reply for reply in replies if reply.is_error()], [])
        return plain(replies[-1])

    def fill(self, node):
        self.send(node, *(f"SET {key} v" for key in OTHERS))

    def single(self, *words):
        node = Node(free_port(3), words, cores=2)
        self.addCleanup(node.discard)
        return node

    def start(self, node, *words):
        node.start(*words)
        node.wait_ready()

    def refusal(self, node, *words, status=1):
        node.start(*words)
        self.assertEqual(node.wait_exit(), status)
        self.assertIn("--salvage FOLDER", node.log())
        return node.log()


class OneNode(Case):
    def setUp(self):
        # Commands that share a commit behind a push are logged as their results, which depend on nothing.
        self.node = self.single(*options(), "--pipeline-order", "keys")
        self.start(self.node)
        self.fill(self.node)

    def test_salvage_names_what_depends_on_a_failed_entry_and_keeps_the_files(self):
        node = self.node
        for key in "{a}bad", "{a}replaced", "{a}deleted", "{a}moved", "odd\n\0":
            self.send(node, ("SADD", key, 1), ("FAULT.REPLAY", key, "ERROR"))
        self.send(node, "SADD {a}bad 2", "SADD {a}read 3", "SUNIONSTORE {a}union {a}bad {a}read",
                  "SET {a}replaced v EX 1000", "DEL {a}deleted", "SADD {a}deleted 4", "MOVE {a}moved 1",
                  "SELECT 2", "SET {a}bad v", "SELECT 3", "FAULT.REPLAY flushed ERROR", "FLUSHDB",
                  "INCR flushed", "FAULT.REPLAY swapped ERROR", "SWAPDB 3 4")
        self.send(node, "MULTI", "FAULT.REPLAY joint ERROR", *(f"SET {key} w" for key in OTHERS), "EXEC")
        node.end()
        self.assertRegex(self.refusal(node), r'entry \d+, FAULT.REPLAY ".+" in database \d')
        before = log_files(node.directory)
        for words in SALVAGE, ():
            self.start(node, *words)
            self.assertEqual(ask(node, "MGET", *OTHERS), [b"w"] * len(OTHERS))
            self.assertCountEqual(ask(node, "KEYS", "{a}*"), [b"{a}read", b"{a}replaced", b"{a}deleted"])
            self.assertEqual(self.send(node, "SELECT 2", "GET {a}bad"), b"v")
            self.assertEqual(self.send(node, "SELECT 4", "GET flushed"), b"1")
            node.end()
        self.assertEqual(set_aside(node), {'0 "{a}bad"', '0 "{a}union"', '0 "{a}moved"', '1 "{a}moved"',
                                           r'0 "odd\x0a\x00"', '4 "swapped"', '0 "joint"'})
        self.assertEqual(log_files(os.path.join(node.directory, "salvaged/data")), before)

    def test_salvage_keeps_every_file_beside_the_log(self):
        def files(folder):
            return {path.name: path.read_bytes() for path in folder.iterdir()
                    if path.is_file() and path.name not in ("lock", "stderr")}

        folder = pathlib.Path(self.node.directory)
        self.send(self.node, *(f"ACL SETUSER user{number} on >secret" for number in range(60)))
        self.node.kill()
        before = files(folder)
        self.start(self.node, *SALVAGE)
        self.node.end()
        self.assertEqual(files(folder / "salvaged/data"), before)

    def test_salvage_keeps_a_good_value_that_has_replaced_a_lost_one(self):
        node = self.node
        self.send(node, *(f"FAULT.REPLAY {{a}}{key} ERROR" for key in ("renamed", "stored", "merged")),
                  "SET {a}draft v", "RENAME {a}draft {a}renamed", "SADD {a}set 1",
                  "SUNIONSTORE {a}stored {a}set", "SUNIONSTORE {a}merged {a}merged {a}set",
                  "SELECT 1", "FAULT.REPLAY {a}set ERROR", "SELECT 0", "COPY {a}set {a}copy DB 1")
        node.end()
        self.start(node, *SALVAGE)
        self.assertEqual(set_aside(node), {'0 "{a}merged"', '1 "{a}set"'})
        self.assertCountEqual(ask(node, "KEYS", "{a}*"), [b"{a}renamed", b"{a}stored", b"{a}set"])
        node.end()

    def test_a_salvage_that_is_over_sets_nothing_more_aside(self):
        self.node.end()
        self.start(self.node, *SALVAGE)
        self.send(self.node, "FAULT.REPLAY bad ERROR")
        self.node.end()
        self.assertIn("needs a new folder", self.refusal(self.node, *SALVAGE))

    def test_a_crash_names_its_entry_and_a_salvage_gets_past_it(self):
        node = self.node
        self.send(node, "MSET {a}1 v {a}2 v", "FAULT.REPLAY {a}1 ABORT", "FAULT.REPLAY {a}2 TRAP",
                  "SET {a}3 v")
        node.end()
        self.assertRegex(self.refusal(node, status=-signal.SIGABRT), r'entry \d+, FAULT.REPLAY "{a}1"')
        for words in SALVAGE, ():
            self.start(node, *words)
            self.assertEqual(ask(node, "DBSIZE"), len(OTHERS) + 1)
            node.end()
        self.assertEqual(set_aside(node), {'0 "{a}1"', '0 "{a}2"'})

    def test_salvage_goes_with_a_change_of_partitions(self):
        """The second fault shows only in the rewritten log, half-way through the change."""
        node = self.node
        self.send(node, "FAULT.REPLAY bad ERROR", "FAULT.VALUE unloadable L")
        node.end()
        self.assertIn('the value of "unloadable"', self.refusal(node, "--partitions", 8, "--salvage", "first"))
        self.start(node, "--partitions", 8, *SALVAGE)
        self.assertEqual(ask(node, "CONFIG", "GET", "partitions")[1], b"8")
        self.assertEqual(ask(node, "DBSIZE"), len(OTHERS))
        self.assertEqual(set_aside(node), {'0 "unloadable"'})
        node.end()

    def test_a_crash_in_freeing_costs_no_key(self):
        node = self.node
        self.send(node, "MULTI", "FAULT.VALUE {a}1 F", "UNLINK {a}1", "SET {a}2 v", "EXEC")
        node.end()
        self.assertIn("deleted value of type faulty", self.refusal(node, status=-signal.SIGABRT))
        for words in SALVAGE, ():
            self.start(node, *words)
            self.assertEqual(ask(node, "DBSIZE"), len(OTHERS) + 1)
            node.kill()   # a sanitizer would report the leak

    def test_verify_replays(self):
        place, scratch = (self.enterContext(tempfile.TemporaryDirectory()) for _ in range(2))

        def tool(*words):
            return shell([built("tools/backup"), *words], 120,
                         environment={"TMPDIR": scratch, "GOFISH_DURABILITY": "none"})

        for line in "FAULT.RENAME other:0 other:0", "FAULT.REPLAY bad ABORT":
            self.send(self.node, line)
            self.assertEqual(tool("take", place, "--port", self.node.port)[0], 0)
        status, output, errors = tool("verify", place, "--load-module", built("test/module/fault.so"))
        self.assertEqual((status, output.count("good")), (1, 1), errors)
        self.assertIn('FAULT.REPLAY "bad"', errors)
        self.assertEqual(tool("verify", place, "--without-replay")[0], 0)
        self.assertEqual(os.listdir(scratch), [])


class Released(Case):
    """Release 0.2.0 lost keys from its log that a transaction renamed over nodes just as they expired.
    The archive has three such members after an LSET of each key, a backup of them, and keys.json."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with tarfile.open(pathlib.Path(__file__).parent / "data/36ed9fff-unappliable.tar.xz") as archive:
            archive.extractall(self.folder)
        self.keys = json.loads((self.folder / "keys.json").read_text())

    def check(self, *nodes):
        values = {key: self.send(nodes[0], f"LRANGE {key} 0 -1") for key in self.keys}
        self.assertEqual({f'0 "{key}"' for key in values if values[key] != [b"y"]}, set_aside(*nodes))
        self.assertTrue(0 < len(set_aside(*nodes)) < len(self.keys))

    def test_backup(self):
        node, place = self.single(*SMALL), self.folder / "backup"
        status, _, errors = shell([built("tools/backup"), "verify", place])
        self.assertEqual((status, "LSET" in errors), (1, True), errors)
        self.assertEqual(shell([built("tools/backup"), "restore", place, self.folder / "restored"])[0], 0)
        shutil.copytree(self.folder / "restored", node.directory, dirs_exist_ok=True)
        self.refusal(node)
        self.start(node, *SALVAGE)
        self.check(node)
        node.end()

    def test_spread_cluster(self):
        claim = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))

        def has_ports():   # another run of this test may have them
            with contextlib.suppress(OSError):
                claim.bind(("127.0.0.1", RELEASED_PORTS[0]))
            return claim.getsockname()[1] != 0

        self.until(has_ports)
        words = (*SMALL, "--peers", ",".join(f"127.0.0.1:{port}" for port in RELEASED_PORTS),
                 "--cluster-leaders", "spread", "--cluster-election-timeout", int(1000 * PATIENCE))
        nodes = [Node(port, words) for port in RELEASED_PORTS]
        for seat, node in enumerate(nodes):
            self.addCleanup(node.discard)
            shutil.copytree(self.folder / str(seat), node.directory, dirs_exist_ok=True)
            node.start()
        self.until(lambda: any("--salvage FOLDER" in node.log() for node in nodes))
        self.until(lambda: any("will not serve that partition" in node.log() for node in nodes))
        for node in nodes:
            node.kill()
            node.start(*SALVAGE)
        for node in nodes:
            node.wait_log("salvage: done")
        self.until(lambda: all(map(Node.is_ready, nodes)))
        self.check(*nodes)


def value_lines(key, odd):
    """Of each type a value that is compared in parts. `odd` is one element in its middle."""
    words = [odd if number == 1500 else f"w{number}" for number in range(2000)]
    pairs = [it for pair in enumerate(words) for it in pair]
    long = "x" * 200000 + odd + "x" * 200000
    entries = [("XADD", key, number + 1, "f", "v") for number in range(300)]
    return {
        "long element": [("RPUSH", key, "first", long, "last")],
        "long field": [("HSET", key, "short", "v", "long", long)],
        "wide entry": [("XADD", key, 1, *pairs), *entries[1:]],
        "pending": [*entries, ("XGROUP", "CREATE", key, "g", 0), ("XREADGROUP", "GROUP", "g", "c", "STREAMS", key, ">"),
                    ("XACK", key, "g", 280 + (odd == "one"))],
        "tree": [*(("REV.SET", key, f"/{number}", word) for number, word in enumerate(words[1200:1600])),
                 ("REV.DEL", key, "/1", "PREFIX")],
        "module": [("FAULT.VALUE", key, odd)],
        "small": [("SET", key, odd)],
        "string": [("SETRANGE", key, 400000, "end"), ("SETRANGE", key, 200000, odd)],
        "list": [("RPUSH", key, *words)],
        "array": [("ARINSERT", key, *words)],
        "set": [("SADD", key, *words)],
        "hash": [("HSET", key, *pairs)],
        "zset": [("ZADD", key, *pairs)],
        "stream": [("XADD", key, number + 1, "f", word) for number, word in enumerate(words[1000:1600])],
        "json": [("JSON.SET", key, "$", json.dumps(words))],
        "vectors": [("VADD", key, "VALUES", 2, 1, number, number, "EF", 8, "SETATTR", word)
                    for number, word in enumerate(words[1200:1600])],
        "suggestions": [("FT.SUGADD", key, number, 1, "PAYLOAD", word) for number, word in enumerate(words[1200:1600])],
        "counts": [("CMS.INITBYDIM", key, 50000, 2), ("CMS.INCRBY", key, odd, 1)],
        "bloom": [("BF.RESERVE", key, 0.01, 200000), ("BF.ADD", key, odd)],
    }


class OneLeader(Case):
    """Only a leader has what FAULT.RENAME makes, so the timeout is too long for a chance election."""

    def form(self, *words):
        self.cluster = self.enterContext(Cluster(*options(), *words, cores=(1, 2, 1), election_ms=1500))
        self.settle()

    def settle(self):
        self.cluster.wait_ready()

    def total(self, name):
        def of(node):   # a node that is deposed closes its clients
            stats = {}
            self.until(lambda: stats.update(info(node, "stats")) or name in stats)
            return int(stats[name])

        return sum(map(of, self.cluster))

    def logged(self, text):
        """By how many nodes."""
        return sum(text in node.log() for node in self.cluster)

    def compare(self):
        """How many copies differ."""
        done, differences = self.total("copy_comparisons"), self.total("copy_differences")
        self.send(self.cluster[2], "CLUSTER COMPARE")
        self.until(lambda: self.total("copy_comparisons") >= done + 2 * self.partitions())
        self.until(lambda: self.total("copy_comparisons_pending") == 0)
        return self.total("copy_differences") - differences

    def partitions(self):
        return int(ask(self.cluster[0], "CONFIG", "GET", "partitions")[1])

    def restart(self, *words):
        for node in self.cluster:
            node.kill()
        for node in self.cluster:
            node.start(*words)

    def salvage_after_crashes(self):
        self.until(lambda: sum(node.runs() for node in self.cluster) <= 1)
        for node in self.cluster:
            node.process.kill()
            node.process.wait()
        for node in self.cluster:
            node.start(*SALVAGE)
        for node in self.cluster:
            node.wait_log("salvage: done")

    def a_leader(self):
        return self.cluster.wait_leader()

    def keys_led_by(self, node):
        return OTHERS

    def test_followers_heal_from_their_leader(self):
        self.form("--cluster-compare-interval", 1)
        self.fill(self.cluster[0])
        self.send(self.cluster[0], "RPUSH {a}draft x", "FAULT.RENAME {a}draft {a}list", "LSET {a}list 0 y")
        # The slower follower may find the other one's copy in its log, and need no repair of its own.
        self.until(lambda: self.logged("cannot be applied") == 2 and self.total("copy_repairs") > 0)
        self.settle()
        self.until(lambda: self.compare() == 0)
        self.send(self.cluster[0], "SET {b}draft x", "FAULT.RENAME {b}draft {b}quiet")
        self.until(lambda: self.logged("partition 0 is outvoted") == self.logged("partition 0 is repaired") == 1)
        self.restart()
        self.settle()
        self.until(lambda: ask(self.cluster[0], "EXISTS", "{a}list", *OTHERS) == len(OTHERS) + 1)
        self.assertEqual(ask(self.cluster[0], "EXISTS", "{b}quiet"), 0)

    def test_a_leader_warns_if_no_other_copy_can_check_its_data(self):
        self.form()
        self.send(self.cluster[0], "FAULT.REPLAY bad OOM")
        self.until(lambda: self.logged("counts unchecked") == 1)

    def test_one_element_of_any_type_is_found(self):
        self.form("--partitions", 32)   # at least one for each kind
        node, tags = self.cluster[0], {}
        for tag in map(str, range(1000)):
            tags.setdefault(binascii.crc_hqx(tag.encode(), 0) % 16384 // 512, "{" + tag + "}")
        kinds = [(kind, tags[number]) for number, kind in enumerate(value_lines("", ""))]
        for kind, tag in kinds:
            self.send(node, *value_lines(tag + "key", "one")[kind], *value_lines(tag + "draft", "two")[kind])
        self.send(node, "SET brief v PX 50", *value_lines("fields", "one")["hash"],
                  ("HPEXPIRE", "fields", 50, "FIELDS", 1000, *range(1000)))
        self.assertEqual(self.compare(), 0)
        self.send(node, *(f"FAULT.RENAME {tag}draft {tag}key" for _, tag in kinds))

        def all_are_repaired():   # a hand-over ends a pass
            if self.total("copy_comparisons_pending") == 0 and all(map(Node.is_ready, self.cluster)):
                ask(node, "CLUSTER", "COMPARE")
            return all(self.logged(f"partition {number} is repaired") == 1 for number in range(len(kinds)))

        self.until(all_are_repaired)
        self.settle()
        self.until(lambda: self.total("copy_comparisons_pending") == 0)   # it began before the last repair
        self.assertEqual(self.compare(), 0)

    def lose_leader_before_repair(self, keys_of=lambda node: OTHERS):
        """A second repair is delayed. The good node stops too, so it does not look any better."""
        self.form("--partitions", 8)
        self.fill(self.cluster[0])
        lost = self.a_leader()
        wrong, good = self.cluster.others(lost)
        self.keys = keys_of(lost)
        self.send(lost, *(("SET", key, "v") for key in self.keys))
        for _ in range(2):
            self.until(lambda: self.total("copy_repairs") == self.total("copy_differences"))
            self.settle()
            self.send(lost, *(("FAULT.LOSE", key, wrong.process.pid) for key in self.keys))
            self.assertGreater(self.compare(), 0)
        lost.kill()
        good.kill()
        return wrong, good

    def test_a_wrong_copy_is_still_known_after_its_restart(self):
        wrong, good = self.lose_leader_before_repair(self.keys_led_by)
        pid = wrong.process.pid
        wrong.kill()
        with mock.patch.dict(os.environ, FAULT_PID=str(pid)):
            wrong.start()
        good.start()
        self.until(lambda: wrong.is_ready() and ask(good, "EXISTS", *self.keys) == len(self.keys))
        differences = int(info(wrong, "stats")["copy_differences"])
        self.send(good, "CLUSTER COMPARE")
        self.until(lambda: all(info(it, "stats")["copy_comparisons_pending"] == "0" for it in (wrong, good)))
        self.until(lambda: not any(pathlib.Path(wrong.directory).glob("differs-*")))
        self.assertEqual([int(info(it, "stats")["copy_differences"]) for it in (wrong, good)], [differences, 0])

    def test_a_wrong_copy_leaves_the_lead_to_a_good_one(self):
        wrong, good = self.lose_leader_before_repair()
        good.start()
        self.until(lambda: wrong.is_ready() and ask(good, "EXISTS", *OTHERS) == len(OTHERS))
        self.assertNotIn("keeps this node's data", wrong.log())

    def test_the_last_copies_serve_what_their_logs_have(self):
        self.form()
        self.fill(self.cluster[0])
        lost = self.a_leader()
        rest = self.cluster.others(lost)
        tag = self.keys_led_by(lost)[0]
        for node in rest:   # each in its own way, so they are no majority
            self.send(lost, ("SET", f"{{{tag}}}{node.port}", "v"), ("FAULT.FORGET", f"{{{tag}}}{node.port}", node.process.pid))
        self.assertEqual(self.compare(), 2)
        lost.kill()
        self.until(lambda: all(map(Node.is_ready, rest)) and ask(rest[0], "EXISTS", *OTHERS) == len(OTHERS))
        self.until(lambda: ask(rest[0], "EXISTS", *(f"{{{tag}}}{it.port}" for it in rest)) == 2)
        self.until(lambda: all(int(info(it, "stats")["copy_repairs"]) == it.log().count("is repaired") for it in rest))

    def test_salvage_after_a_crash_in_freeing(self):
        self.form()
        self.fill(self.cluster[0])
        self.send(self.cluster[0], "FAULT.VALUE doomed F")
        ask(self.cluster[0], "UNLINK", "doomed")
        self.salvage_after_crashes()
        self.restart()
        self.settle()
        self.until(lambda: ask(self.cluster[0], "DBSIZE") == len(OTHERS))

    def test_salvage_when_no_copy_is_good(self):
        self.form()
        self.fill(self.cluster[0])
        with self.cluster[0].client() as client, contextlib.suppress(OSError, Closed):
            client.call("FAULT.REPLAY", OTHERS[0], "ABORT")
        self.salvage_after_crashes()
        self.assertEqual(set_aside(*self.cluster), {f'0 "{OTHERS[0]}"'})
        self.assertTrue(any("keeps this node's data" in node.log() for node in self.cluster))
        self.until(lambda: ask(self.cluster[0], "SADD", OTHERS[0], "new") in (0, 1))
        self.restart()
        self.settle()
        self.until(lambda: ask(self.cluster[0], "EXISTS", *OTHERS) == len(OTHERS))
        self.assertEqual(self.total("copy_differences"), 0)


class SpreadCopies(OneLeader):
    def form(self, *words):
        self.cluster = self.enterContext(
            Spread(*options(), *words, cores=(1, 2, 1), election_ms=1500, copies_count=3))
        self.settle()

    def settle(self):
        self.cluster.wait_ready()
        self.cluster.partitions = self.partitions()
        self.cluster.wait_settled()

    def a_leader(self):
        return self.cluster[1]

    def keys_led_by(self, node):
        return [self.cluster.key_on(node, name) for name in "abcdefgh"]

    def test_a_node_is_not_ready_while_it_awaits_a_copy(self):
        def is_noticed():   # each repair of the same partition begins later
            ask(self.cluster[0], "SET", key, "v")
            ask(self.cluster[0], "FAULT.LOSE", key, self.cluster[1].process.pid)
            return not all(map(Node.is_ready, self.cluster))

        self.form("--cluster-compare-interval", 1)
        key = self.cluster.key_on(self.cluster[0])
        self.until(is_noticed)


class Vote(Case):
    """Some nodes lose a key from memory. In the end, each node and each log must have it."""

    def form(self, cluster):
        self.cluster = self.enterContext(cluster)
        cluster.start()
        cluster.wait_ready()
        if isinstance(cluster, Spread):
            cluster.wait_settled()
            self.leader, self.key = cluster[0], cluster.key_on(cluster[0], "good")
        else:
            self.leader, self.key = cluster.wait_leader(), "good"
        self.followers = cluster.others(self.leader)
        self.send(self.leader, ("SET", self.key, "v"))

    def one_leader(self, **more):
        return Cluster(*options(), start=False, **more)

    def spread(self, size=3):
        return Spread(*options(), "--partitions", 8, start=False, size=size, partitions=8, copies_count=size)

    def damage(self, *nodes):
        self.send(self.leader, *(("FAULT.FORGET", self.key, it.process.pid) for it in nodes))
        self.until(lambda: ask(self.leader, "CLUSTER", "COMPARE") is not None)

    def check_repaired(self, *damaged):
        running = [it for it in self.cluster if it.runs()]
        self.until(lambda: all("is repaired" in it.log() for it in damaged) and all(map(Node.is_ready, running)))
        self.until(lambda: ask(self.leader, "GET", self.key) == b"v")
        for node in running:
            node.kill()
        for node in running:
            node.start()
        self.until(lambda: ask(self.leader, "GET", self.key) == b"v")


class Majority(Vote):
    def check_outvoted(self, cluster, accomplices=0):
        self.form(cluster)
        damaged = self.leader, *self.followers[:accomplices]
        self.damage(*damaged)
        self.leader.wait_log("is outvoted")
        self.check_repaired(*damaged)

    def check_tie(self):
        self.damage(self.leader)
        self.leader.wait_log("no majority")
        ask(self.leader, "BGREWRITEAOF")
        self.check_repaired(self.leader)

    def with_witness(self):
        cluster = self.one_leader()
        cluster[2].options += ["--cluster-witness", "yes"]
        return cluster

    def test_an_outvoted_leader_hands_over(self):
        self.form(self.one_leader(cores=2))
        self.damage(self.leader)
        self.cluster.wait_leader(other_than=self.leader)
        self.check_repaired(self.leader)

    def test_the_other_partitions_of_an_outvoted_leader_are_compared_again(self):
        self.form(self.one_leader(cores=2))
        self.damage(self.leader)
        self.leader.wait_log("is outvoted")
        self.cluster.wait_leader(other_than=self.leader)
        self.until(lambda: int(info(self.leader, "stats").get("copy_comparisons", 0)) >= PARTITIONS)

    def test_three_outvote_two(self):
        self.check_outvoted(self.one_leader(size=5), 1)

    def test_an_owner_is_outvoted(self):
        self.check_outvoted(self.spread())

    def test_three_outvote_an_owner_and_a_follower(self):
        self.check_outvoted(self.spread(5), 1)

    def test_beside_a_witness_the_logs_decide_against_the_leader(self):
        self.form(self.with_witness())
        self.check_tie()

    def test_beside_a_witness_a_follower_mends_itself(self):
        self.form(self.with_witness())
        self.damage(self.followers[0])
        self.followers[0].wait_log("is repaired")
        self.assertNotIn("fresh copy", self.followers[0].log())
        self.check_repaired()

    def test_with_a_node_down_the_logs_decide(self):
        self.form(self.spread())
        self.followers[1].end()
        self.check_tie()

    def on_small_disks(self, cluster):
        if INSIDE not in os.environ:
            self.skipTest("mount namespaces are not allowed here")
        for node in cluster:
            node.options += ["--durability-segment-size", "256kb", "--dir", mount(self, node, 4)]
        return cluster

    def check_room_outlasts_a_tie(self, writer, key):
        self.damage(self.leader)
        self.leader.wait_log("no majority")
        for _ in range(150):   # twice as much as a disk holds
            self.until(lambda: ask(writer, "SET", f"{{{key}}}", os.urandom(60000)) == b"OK")
        if isinstance(self.cluster, Spread):   # a sole leader goes up to its last segment
            self.assertNotIn("the disk is full", writer.log())
        self.check_repaired(self.leader)

    def test_writes_leave_room_for_the_rewrite_that_a_tie_holds_up(self):
        self.form(self.on_small_disks(self.with_witness()))
        self.check_room_outlasts_a_tie(self.leader, self.key)

    def test_writes_leave_room_for_the_rewrite_of_an_owner(self):
        self.form(self.on_small_disks(self.spread()))
        self.followers[1].end()
        self.check_room_outlasts_a_tie(self.leader, self.key)

    def test_writes_to_another_owner_leave_that_room_too(self):
        self.form(self.on_small_disks(self.spread()))
        key = self.cluster.key_on(self.followers[0])
        self.followers[1].end()
        self.check_room_outlasts_a_tie(self.followers[0], key)


class FailedEntry(Vote):
    """The leader loses a key, and no follower can apply its next entry, which is about other keys."""

    def strike(self, *lines):
        self.bad = f"{{{self.key}}}bad"
        self.send(self.leader, *(it.replace("BAD", self.bad) for it in lines))
        self.send(self.leader, "MULTI", ("FAULT.FORGET", self.key, self.leader.process.pid),
                  ("FAULT.REPLAY", self.bad, "ERROR"), "EXEC")

    def check_small(self):
        self.strike("RPUSH BAD a")
        self.send(self.leader, ("RPUSH", self.bad, "b"))
        self.check_repaired(self.leader)
        self.assertEqual(ask(self.leader, "LRANGE", self.bad, 0, -1), [b"a", b"b"])
        self.assertFalse(any("counts unchecked" in it.log() for it in self.cluster))

    def test_the_followers_still_outvote_their_leader(self):
        self.form(self.one_leader(cores=2))
        self.check_small()

    def test_they_outvote_an_owner(self):
        self.form(self.spread())
        self.check_small()

    def test_with_a_node_down_the_logs_decide(self):
        self.form(self.spread())
        self.followers[1].end()
        self.check_small()

    def test_a_recent_comparison_does_not_count(self):
        self.form(self.one_leader())
        self.send(self.leader, "CLUSTER COMPARE")
        self.until(lambda: all(int(info(it, "stats")["copy_comparisons"]) >= PARTITIONS for it in self.followers))
        self.check_small()

    def test_the_key_of_the_entry_need_not_exist(self):
        self.form(self.one_leader())
        self.strike("DEL BAD")
        self.check_repaired(self.leader)
        self.assertEqual(ask(self.leader, "EXISTS", self.bad), 0)

    def test_a_large_value_comes_while_it_changes(self):
        self.form(self.one_leader())
        self.strike(*(f"RPUSH BAD {' '.join(['w' * 100] * 1000)}" for _ in range(40)))
        least = most = 40000
        while "is outvoted" not in self.leader.log() and most < 100000:
            least += isinstance(ask(self.leader, "RPUSH", self.bad, "x"), int)
            most += 1
        self.check_repaired(self.leader)
        self.assertTrue(least <= ask(self.leader, "LLEN", self.bad) <= most)

    def test_what_is_made_of_that_key_comes_too(self):
        self.form(self.one_leader())
        self.strike("SADD BAD a")
        self.send(self.leader, *(("COPY", self.bad, f"{self.bad}{number}") for number in range(20)))
        self.check_repaired(self.leader)
        self.assertEqual(ask(self.leader, "SINTER", *(f"{self.bad}{number}" for number in range(20))), [b"a"])

    def test_the_good_copies_outlast_a_rewrite_of_the_damage(self):
        self.form(self.one_leader())
        self.send(self.leader, ("FAULT.FORGET", self.key, self.leader.process.pid), "BGREWRITEAOF")
        self.until(lambda: info(self.leader, "persistence")["aof_rewrite_in_progress"] == "0")
        self.check_small()


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    run_with_own_mounts()
