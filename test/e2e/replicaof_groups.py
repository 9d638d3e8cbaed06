#!/usr/bin/python3
"""REPLICAOF: transactions of the source that arrive together share a commit."""

import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                            # noqa: E402
from replicaof import ELECTION_MS, PATIENT, Case                             # noqa: E402
from spread_nodes import Spread                                              # noqa: E402
from support import resp                                                     # noqa: E402
from support.fixture import eventually, run, start_server                    # noqa: E402
from support.following import WAIT_S, call, info, wait_for                   # noqa: E402

ROUNDS = 100
STREAMS = ("MULTI;SET job# x;INCR jobs;EXEC;PING;INCR jobs;REPLCONF GETACK *",
           "MSET a# 1 b# 2 c# 3;DEL a# b#",
           "RENAME c# d#;LPUSH todo #;RPOPLPUSH todo done",
           "SELECT 1;INCR jobs;MULTI;INCR jobs;SELECT 0;INCR jobs;EXEC",
           "INCR jobs",
           "SET gone #;PEXPIREAT gone 9000000000000;DEL gone",
           "SET text #;PUBLISH news #",
           "JSON.SET doc# $ {};JSON.MSET doc# $.a # doc# $.no.parent 1")
NEW_INCRS = """for i = 1, 100000 do
    local new = redis.call('INFO', 'commandstats'):match('cmdstat_incr:calls=(%d+)') - ARGV[1]
    if new > 0 then return new end
end"""


def encode(text):
    return b"".join(resp.encode(line.split()) for line in text.split(";"))


def calls(node, name):
    row = info(node, "commandstats").get(f"cmdstat_{name}", "calls=0")
    return int(row.split(",")[0].removeprefix("calls="))


def transactions(nodes):
    return sum(calls(node, "exec") for node in nodes)


class Following(Case):
    followers_tell_needs = False   # only in a spread cluster with copies

    def begin(self, *nodes):
        self.source = self.mock()
        self.source.begin(nodes[0])
        self.source.apply("SET text v")
        self.talker = next(node for node in nodes if "source_links" in info(node))

    def send_together(self, data, behind=("PING",)):
        """All of it arrives while an earlier write is paused. Returns the reply to the command behind the pause."""
        call(self.talker, "CLIENT", "PAUSE", 1000000, "WRITE")
        for part in encode("SET text v"), data:
            self.source.send(part)
            self.wait_offset("slave_read_repl_offset", self.source.offset)
        with self.talker.client(WAIT_S) as client:
            client.send_raw(encode("CLIENT UNPAUSE") + resp.encode(behind))
            self.assertEqual(client.read(), resp.OK)
            return client.read().value

    def wait_offset(self, name, offset):
        self.assertTrue(eventually(lambda: int(info(self.talker)[name]) == offset, WAIT_S), name)

    def begin_without_limit(self, nodes, *lines):
        """A follower's lack of memory can hold at its leader for an election timeout (raft/need.h)."""
        def attempt():
            try:
                self.begin(*nodes)
                self.source.apply(*lines)
                return True
            except resp.Closed:
                if not self.followers_tell_needs:
                    raise
                wait_for(nodes[0], state="stopped", error="OOM")
                return False

        call(nodes[0], "CONFIG", "SET", "maxmemory", 0)
        self.assertTrue(eventually(attempt, 2 * ELECTION_MS / 1000))

    def check_shared_commits(self, *nodes):
        numbers = [b"%d" % i for i in range(ROUNDS)]
        self.begin(*nodes)
        with nodes[-1].client(WAIT_S) as listener, self.talker.client(WAIT_S) as reader:
            listener.call("SUBSCRIBE", "news")
            for text in STREAMS:
                before = transactions(nodes)
                self.send_together(b"".join(encode(text.replace("#", str(i))) for i in range(ROUNDS)))
                self.source.apply()
                self.assertIn(transactions(nodes) - before, range(1, 5), text)
            self.assertEqual([resp.plain(listener.read())[2] for _ in numbers], numbers)
            lines = "MGET jobs d7", "LRANGE done 0 -1", "JSON.GET doc7", "DBSIZE", "SELECT 1", "GET jobs"
            self.assertEqual([resp.plain(reader.call(*line.split())) for line in lines],
                             [[b"%d" % (4 * ROUNDS), b"3"], numbers[::-1], b'{"a":7}', 3 * ROUNDS + 3,
                              resp.plain(resp.OK), b"%d" % (2 * ROUNDS)])

    def check_nothing_builds_on_a_refused_write(self, *nodes):
        """Each round also shows that a new copy can write again."""
        texts = ["RPUSH # x;RPOP #"] * 3   # on several cores and nodes
        texts += ["RPUSH # x;MULTI;RPOP #;EXEC", "RPUSH # x;RENAME # other", "MULTI;RPUSH # x;EXEC;RPOP #"]
        for key, text in zip("abcdef", texts):
            self.begin_without_limit(nodes, f"RPUSH {key} 1 2")
            call(nodes[0], "CONFIG", "SET", "maxmemory", 1)
            self.source.send(encode(text.replace("#", key)))
            wait_for(self.talker, state="stopped", error="OOM")
            self.assertEqual(resp.plain(call(self.talker, "LRANGE", key, 0, -1)), [b"1", b"2"], text)

    def check_nothing_runs_behind_a_refused_write(self, *nodes):
        keys = [f"later{number}" for number in range(12)]   # on all cores and nodes
        for refused, later in zip("abcd", ("PEXPIREAT # 1", "DEL #") * 2):
            self.begin_without_limit(nodes, *(f"SET {key} old" for key in keys))
            call(nodes[0], "CONFIG", "SET", "maxmemory", 1)
            self.source.send(encode(";".join([f"SET {refused} x", *(later.replace("#", key) for key in keys)])))
            wait_for(self.talker, state="stopped", error="OOM")
            self.assertEqual(resp.plain(call(self.talker, "MGET", *keys)), [b"old"] * len(keys), later)

    def check_nothing_runs_behind_an_error(self, *nodes):
        keys = [f"later{number}" for number in range(12)]   # on all cores and nodes
        sets, pushes = (";".join(f"{name} {key} x" for key in keys) for name in ("SET", "RPUSH"))
        for text in (f"INCR text;{sets}", f"INCR text;APPEND text x;{pushes}", f"SET text w NO;{sets}",
                     f"PEXPIREAT text never;{sets}", f"SELECT 99;{sets}", f"RENAME none other;{pushes}",
                     f"MULTI;INCR text;APPEND text x;{sets};EXEC", f"MULTI;INCR text;FLUSHALL;{sets};EXEC",
                     f"MSET a 1 b 1;LSET none 0 x;MSET text w b 2;{pushes}"):
            self.begin(*nodes)
            self.send_together(encode(text))
            wait_for(self.talker, state="stopped", error="has failed here")
            self.assertNotIn("not run", info(self.talker)["source_error"])
            self.assertEqual(call(self.talker, "EXISTS", *keys).value, 0, text)
            self.assertEqual(call(self.talker, "GET", "text").value, b"v", text)


class OneNode(Following):
    def setUp(self):
        self.server = self.enterContext(start_server("--durability", "sync", *PATIENT))

    def test_commits_are_shared(self):
        self.check_shared_commits(self.server)
        self.server.kill()
        self.server.restart()
        self.assertTrue(eventually(lambda: call(self.server, "GET", "jobs").value == b"%d" % (4 * ROUNDS), WAIT_S))

    def test_nothing_builds_on_a_refused_write(self):
        self.check_nothing_builds_on_a_refused_write(self.server)

    def test_nothing_runs_behind_a_refused_write(self):
        with start_server(*PATIENT, cores=4) as server:
            self.check_nothing_runs_behind_a_refused_write(server)

    def test_nothing_runs_behind_an_error(self):
        self.check_nothing_runs_behind_an_error(self.server)

    def test_half_a_transaction_neither_runs_nor_holds_up_the_others(self):
        half = encode("MULTI;INCR a")
        self.begin(self.server)
        self.send_together(encode("MULTI;INCR a;INCR b;INCR c;EXEC") * 1000 + half)
        self.wait_offset("slave_repl_offset", self.source.offset - len(half))
        self.assertEqual(resp.plain(call(self.server, "MGET", *"abc")), [b"1000"] * 3)
        self.assertIn(transactions([self.server]), range(3, 10))
        self.source.apply("INCR b", "INCR c", "EXEC")
        self.assertEqual(resp.plain(call(self.server, "MGET", *"abc")), [b"1001"] * 3)

    def test_a_flush_and_a_large_transaction_run_between_groups(self):
        pairs = encode("MULTI;INCR a;INCR b;EXEC") * 3
        self.begin(self.server)
        self.send_together(pairs + encode("MULTI;INCR a;FLUSHALL;EXEC") + pairs +
                           encode("MULTI;" + "INCR a;" * 2000 + "EXEC") + pairs)
        self.source.apply()
        self.assertEqual(resp.plain(call(self.server, "MGET", "a", "b")), [b"2006", b"6"])

    def test_nothing_expires_in_a_group(self):
        self.begin(self.server)
        self.source.apply("SET a 1 PXAT %d" % (time.time() * 1000 - 5000))
        self.send_together(encode("RENAME a b;INCR b;PERSIST b;RENAME b c"))
        self.source.apply()
        self.assertEqual(call(self.server, "GET", "c").value, b"2")

    def test_replies_do_not_add_up_to_the_output_limit(self):
        self.begin(self.server)
        call(self.server, "CONFIG", "SET", "client-output-buffer-limit", "normal 8mb 0 0")
        self.source.apply("RPUSH a " + "x" * 30000)
        self.send_together(encode("RPOPLPUSH a b;RPOPLPUSH b a") * 200)
        self.source.apply()
        self.assertEqual(info(self.server)["source_full_syncs"], "1")

    def test_short_commands_do_not_add_up_beyond_maxmemory(self):
        call(self.server, "CONFIG", "SET", "maxmemory", "40mb")
        self.begin(self.server)
        self.send_together(encode(";".join(f"SETRANGE {number} 1000000 x" for number in range(100))))
        wait_for(self.server, state="stopped", error="OOM")
        self.assertLess(call(self.server, "DBSIZE").value, 50)

    def test_a_failure_in_a_group_stops_it(self):
        overflow = "BF.RESERVE f 1e-300 1 EXPANSION 1;MULTI;BF.MADD f " + " ".join(map(str, range(1200))) + ";EXEC"
        for text, why in ((overflow, "'BF.MADD f' has failed"), ("INCR text", "'INCR text' has failed"),
                          ("RENAME none other", "'RENAME none' has failed"), ("SELECT 99", "'SELECT 99' has failed"),
                          ("MULTI;MULTI;EXEC", "nested"), ("EXEC", "without MULTI"), ("GET text", "no place")):
            self.begin(self.server)
            self.send_together(encode(f"MSET a 1 b 1;{text};MSET a 2 b 2"))
            wait_for(self.server, state="stopped", error=why)
            self.assertNotEqual(call(self.server, "GET", "a").value, b"2", text)


class Latency(Following):
    def setUp(self):
        self.server = self.enterContext(start_server("--durability", "none", *PATIENT, cores=1))

    def check_others_are_served(self, text, length):
        """A reader's script has a turn between the group's first INCR and its second."""
        def sees_the_middle():
            self.source.apply("INCR n")
            return self.send_together(encode(text), ("EVAL_RO", NEW_INCRS, 0, calls(self.server, "incr"))) == 1

        self.begin(self.server)
        self.source.apply("RPUSH list" + " x" * length)
        self.assertTrue(eventually(sees_the_middle, WAIT_S))
        self.source.apply()
        self.assertGreater(transactions([self.server]), 0)

    def test_a_long_write_beside_select_runs_in_slices(self):
        self.check_others_are_served("SELECT 0;INCR n;LREM list 0 y;INCR n;PUBLISH news 1", 900000)

    def test_a_group_of_short_writes_pauses(self):
        self.check_others_are_served("DEL a b;INCR n;" + "LREM list 0 y;" * 1000 + "INCR n;DEL a b", 900)


class Clusters(Following):
    def test_one_leader(self):
        with Cluster(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 2)) as cluster:
            cluster.wait_ready()
            self.check_shared_commits(*cluster)
            self.check_nothing_runs_behind_an_error(*cluster)
            self.check_nothing_builds_on_a_refused_write(*cluster)
            self.check_nothing_runs_behind_a_refused_write(*cluster)

    def test_spread_with_copies(self):
        self.followers_tell_needs = True
        with Spread(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 1), partitions=16, copies_count=3) as cluster:
            cluster.wait_settled()
            self.check_shared_commits(*cluster)
            self.check_nothing_runs_behind_an_error(*cluster)
            self.check_nothing_builds_on_a_refused_write(*cluster)
            self.check_nothing_runs_behind_a_refused_write(*cluster)

    def test_spread_cache(self):
        with Spread(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 1), partitions=16) as cluster:
            cluster.wait_settled()
            self.check_shared_commits(*cluster)
            self.check_nothing_runs_behind_an_error(*cluster)
            self.check_nothing_builds_on_a_refused_write(*cluster)
            self.check_nothing_runs_behind_a_refused_write(*cluster)


if __name__ == "__main__":
    run()
