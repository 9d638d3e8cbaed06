#!/usr/bin/python3
"""Each layout goes from the last release to this one with its version held, back, and on for good, under load.

    test/e2e/rolling_update.py --server build/release/gofish --old OLD/gofish

`tools/test update_from` builds the released server from the git history, and runs this with it.
"""

import collections
import contextlib
import itertools
import os
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from backup_cuts import tool_line                           # noqa: E402
from cluster_nodes import OLDEST, PORTS_PER_NODE, VERSION, Node   # noqa: E402
from spread_nodes import Convertible, Spread, info, share   # noqa: E402
from spread_operating import Case, tool                     # noqa: E402
from support import resp, stored                            # noqa: E402
from support.fixture import binary, eventually, run, shell  # noqa: E402
from support.server import free_port                        # noqa: E402

OPTIONS = ("--durability-segment-size", "1mb", "--enable-debug-command", "yes")
HOLD = ("--cluster-hold-version", OLDEST)
WITNESS = ("--cluster-witness", "yes")
ELEMENT_SIZE = 1000
FIRST_STEPS = 1200      # before the update, so that each collection is logged in pieces
STEPS_MAX = 30000       # of a writer
STEPS_AT_ONCE = 20
PATIENCE_S = 120

# It runs step n only after step n - 1, so a request without an answer can be sent again.
APPEND = """
if redis.call('LLEN', keys[1]) ~= args[1] - 1 then return 0 end
redis.call('RPUSH', keys[1], args[2])
redis.call('XADD', keys[2], args[1] .. '-1', 'text', args[2])
redis.call('INCRBYFLOAT', keys[3], 0.25)
redis.call('HINCRBYFLOAT', keys[4], 'sum', 0.25)
return 1
"""
SCRIPT = "local keys, args = KEYS, ARGV" + APPEND
LIBRARY = f"#!lua name=steps\nredis.register_function('append', function(keys, args){APPEND}end)"


def element(step):
    return (b"%d " % step * ELEMENT_SIZE)[:ELEMENT_SIZE]


def answer(node, *words):
    """None while the node cannot answer."""
    with contextlib.suppress(OSError, resp.Closed):
        reply = node.call(*words)
        return None if reply.is_error() else resp.plain(reply)
    return None


def has_version(node, version):
    return b"cluster_version:%d" % version in (answer(node, "INFO") or b"")


class Writer(threading.Thread):
    """Sends steps 1, 2, 3 ... to any node, each until it is acknowledged. A step that runs twice has
    the effect of one."""

    def __init__(self, cluster, name):
        super().__init__(name=name, daemon=True)
        self.nodes = itertools.cycle(cluster)
        self.acknowledged = 0
        self.goal = FIRST_STEPS
        self.rest_s = 0
        self.ends = False
        self.lock = threading.Lock()    # held while steps are under way
        self.errors = collections.Counter()
        self.wrong = []

    def check(self, steps, replies):
        """Adds wrong replies to self.wrong."""

    def keys(self, *kinds):
        return [f"{self.name}:{kind}" for kind in kinds]

    def send(self, client):
        steps = range(self.acknowledged + 1, self.acknowledged + 1 + STEPS_AT_ONCE)
        replies = client.pipeline([words for step in steps for words in self.commands(step)])
        inner = [item for reply in replies if reply.kind == "*" for item in reply.value or ()]
        self.wrong += [item for item in inner if item.is_error()]
        errors = [reply for reply in replies if reply.is_error()]
        self.errors.update(error.value.split()[0].decode() for error in errors[:1])
        if not errors:
            self.check(steps, replies)
            self.acknowledged += STEPS_AT_ONCE
        return not errors

    def run(self):
        while not self.ends:
            with contextlib.suppress(OSError, resp.Closed), next(self.nodes).client(30) as client:
                for _ in range(10):
                    with self.lock:
                        if self.acknowledged < self.goal and not self.send(client):
                            break
                    time.sleep(self.rest_s if self.acknowledged < self.goal else 0.02)
            time.sleep(0.02)


class Transactions(Writer):
    def commands(self, step):
        fields, members, scores, text, places, near, count = self.keys(
            "hash", "set", "zset", "string", "geo", "near", "hll")
        return [("MULTI",), ("HSET", fields, step, element(step)),
                ("HPEXPIREAT", fields, stored.FAR_MS + step, "FIELDS", 1, step),
                ("SADD", members, element(step)), ("ZADD", scores, step, element(step)),
                ("SETRANGE", text, (step - 1) * ELEMENT_SIZE, element(step)),
                ("PFADD", count, step), ("GEOADD", places, step % 7, step % 5, step % 9),
                ("GEOSEARCHSTORE", near, places, "FROMLONLAT", 3, 3, "BYRADIUS", 900, "km",
                 "STOREDIST"), ("EXEC",)]

    def found(self, node):
        """Lists that each must begin with the elements of the acknowledged steps."""
        fields, members, scores, text = self.keys("hash", "set", "zset", "string")
        whole = answer(node, "GET", text)
        return [answer(node, "HMGET", fields, *range(1, self.acknowledged + 1)),
                sorted(answer(node, "SMEMBERS", members), key=lambda one: int(one.split()[0])),
                answer(node, "ZRANGE", scores, 0, -1),
                [whole[at:at + ELEMENT_SIZE] for at in range(0, len(whole), ELEMENT_SIZE)]]


class Scripts(Writer):
    def commands(self, step):
        call = ("FCALL", "append") if step % 2 else ("EVAL", SCRIPT)
        return [(*call, 4, *self.keys("list", "stream", "float", "sums"), step, element(step))]

    def found(self, node):
        items, stream, total, sums = self.keys("list", "stream", "float", "sums")
        elements = answer(node, "LRANGE", items, 0, -1)
        totals = {float(answer(node, "GET", total)), float(answer(node, "HGET", sums, "sum"))}
        assert totals == {len(elements) / 4}, (totals, len(elements))
        return [elements, [entry[1][1] for entry in answer(node, "XRANGE", stream, "-", "+")]]


class Splits(Writer):
    """MSET, MGET and DEL of keys in many partitions."""

    def commands(self, step):
        keys = self.keys(*(f"{kind}{step}" for kind in "abcd"))
        return [("MSET", *(word for key in keys for word in (key, element(step)))),
                ("DEL", *keys[2:]), ("MGET", *keys)]

    def check(self, steps, replies):
        """An earlier attempt of a step may still run, and set the deleted keys again."""
        for step, reply in zip(steps, replies[2::3]):
            if resp.plain(reply) not in ([element(step)] * 2 + [None] * 2, [element(step)] * 4):
                self.wrong.append(reply)

    def found(self, node):
        steps = range(1, self.acknowledged + 1)
        return [answer(node, "MGET", *self.keys(*(f"{kind}{it}" for it in steps))) for kind in "ab"]


class Pipelines(Splits):
    """MULTI of independent writes, and of reads, as redis-py wraps a pipeline."""

    def commands(self, step):
        keys = self.keys(*(f"{kind}{step}" for kind in "ab"))
        return [("MULTI",), *(("SET", key, element(step)) for key in keys), ("EXEC",),
                ("MULTI",), *(("GET", key) for key in keys), ("EXEC",)]

    def check(self, steps, replies):
        self.wrong += [reply for step, reply in zip(steps, replies[7::8])
                       if resp.plain(reply) != [element(step)] * 2]


class Update(Case):
    has_log = True
    shared = None

    def until(self, condition):
        self.assertTrue(eventually(condition, PATIENCE_S))

    def leader(self):
        """The node through which the test reads and writes."""
        return self.cluster[0]

    def start_load(self):
        leader = self.leader()
        stored.share(leader)
        self.assertEqual(leader.call("FUNCTION", "LOAD", LIBRARY), resp.bulk("steps"))
        self.turns = itertools.count(1)
        self.write_all_types()
        self.writers = [Transactions(self.cluster, "multi"), Scripts(self.cluster, "script"),
                        Scripts(self.cluster, "{tagged}"), Splits(self.cluster, "split"),
                        Pipelines(self.cluster, "pipeline")]
        for writer in self.writers:
            writer.start()
            self.addCleanup(writer.join)
            self.addCleanup(setattr, writer, "ends", True)
        self.until(lambda: all(writer.acknowledged >= FIRST_STEPS for writer in self.writers))
        for writer in self.writers:
            writer.rest_s, writer.goal = 0.5, STEPS_MAX

    def write_all_types(self):
        leader, turn = self.leader(), next(self.turns)
        stored.write(leader, turn)
        if turn <= 3:   # each turn adds megabytes
            stored.write_newer(leader, turn, trees=self.has_log)
        self.assertFalse(leader.call("SCRIPT", "LOAD", f"return {time.time()}").is_error())
        self.others = self.other_keys(leader)

    def change_shared(self, leader):
        """The users and indexes of the last call are there, and get more."""
        def shared():
            return sorted(answer(leader, "ACL", "USERS")), sorted(answer(leader, "FT._LIST"))

        if self.shared:
            self.assertEqual(shared(), self.shared)
        name = f"at{time.time_ns()}"
        for line in (*(f"ACL SETUSER {name}-{number} on >secret" for number in range(15)),
                     f"ACL DELUSER {name}-0", f"FT.CREATE {name} PREFIX 1 {name} SCHEMA n NUMERIC"):
            self.assertIsNotNone(answer(leader, *line.split()), line)
        self.shared = shared()

    def other_keys(self, leader):
        return stored.contents(leader, without=("multi:", "script:", "{tagged}:", "split:", "pipeline:"))

    def work(self):
        """The writers get on, and the leader rewrites its log meanwhile."""
        goals = [min(STEPS_MAX, writer.acknowledged + 5 * STEPS_AT_ONCE) for writer in self.writers]
        leader = self.leader()
        answer(leader, "BGREWRITEAOF")      # refused if one is under way
        self.until(lambda: b"aof_rewrite_in_progress:0" in (answer(leader, "INFO") or b""))
        self.until(lambda: all(writer.acknowledged >= goal
                               for writer, goal in zip(self.writers, goals)))

    def check_data(self, stage, node):
        """The writers are locked, or have ended."""
        for writer in self.writers:
            self.assertEqual(writer.wrong, [], stage)
            wanted = [element(step + 1) for step in range(writer.acknowledged)]
            for found in writer.found(node):
                self.assertTrue(found[:len(wanted)] == wanted, f"{stage}: {writer.name}")
        self.assertTrue(self.other_keys(node) == self.others, stage)

    def check(self, stage, version):
        """Every acknowledged write is there, and the nodes agree."""
        self.work()
        with contextlib.ExitStack() as locks:
            for writer in self.writers:
                locks.enter_context(writer.lock)
            leader = self.leader()
            self.check_data(stage, leader)
            self.write_all_types()
            self.change_shared(leader)
            self.until(lambda: self.nodes_agree(version))
            stored.check_shared(leader)
        print(f"{stage}: steps {[writer.acknowledged for writer in self.writers]}", file=sys.stderr)

    def check_status(self):
        """The new gofish-cluster lists all nodes, whichever release it asks."""
        for asked in self.cluster:
            said = tool(asked)[1]
            self.assertEqual([node.port for node in self.cluster if f":{node.port} " not in said], [], said)

    def restart(self, node, program, *options, wipe=False):
        node.end()
        if wipe:
            node.wipe()
        node.binary = program
        node.start(*options)
        self.until(self.is_well)

    def go_back_and_on(self):
        """All nodes are new, and hold the version."""
        self.check("all hold the version", OLDEST)
        first, *others = self.cluster
        self.wait_status(0, f"version is held by {others[-1].name}", first)
        self.assertEqual(info(first, "replication")["cluster_version_held"], "1")
        for node in self.cluster:
            self.restart(node, OLD)
        self.check("all are rolled back", OLDEST)
        self.restart(first, binary(), *HOLD)
        for node in others:
            self.restart(node, binary())
        self.check("one node holds the version", OLDEST)
        self.restart(first, binary())
        self.check("the hold is released", VERSION)

    def crash_all(self):
        self.work()
        for node in self.cluster:
            node.kill()
        self.cluster.start()
        self.until(self.is_well)
        self.check("after a crash of all", VERSION)

    def check_old_is_refused(self, node):
        node.binary = OLD
        node.start()
        self.assertEqual(node.wait_exit(60), 1)


class OneLeader(Update):
    def setUp(self):
        self.cluster = self.enterContext(Convertible(
            *OPTIONS, "--durability", "sync", "--partitions", 8, cores=(2, 1, 2), program=OLD,
            secret=True))
        self.cluster.wait_ready()
        self.start_load()

    def leader(self):
        return self.cluster.wait_leader()

    def is_well(self):
        return all(node.is_ready() for node in self.cluster)

    def nodes_agree(self, version):
        digest = answer(self.leader(), "DEBUG", "DIGEST")
        return digest and all((WITNESS[0] in node.options or answer(node, "DEBUG", "DIGEST") == digest)
                              and has_version(node, version)
                              for node in self.cluster)

    def let_lead(self, node):
        def leads():
            if not node.leads():
                answer(self.cluster.wait_leader(), "FAILOVER", "TO", "127.0.0.1", node.port)
                time.sleep(0.5)
            return node.leads()

        self.until(leads)

    def test_nothing_is_lost(self):
        first, second, third = self.cluster
        self.let_lead(third)
        self.restart(first, binary())
        self.check("a new follower", OLDEST)
        self.check_status()
        self.restart(first, binary(), wipe=True)
        self.let_lead(first)
        self.check("a new leader that an old one has refilled", OLDEST)
        self.restart(second, OLD, wipe=True)
        self.let_lead(second)
        self.check("an old leader that a new one has refilled", OLDEST)
        self.restart(first, OLD)
        self.let_lead(first)
        self.check("a leader that was rolled back", OLDEST)
        self.restart(first, binary(), *HOLD)
        self.restart(second, binary(), *HOLD)
        self.let_lead(second)
        self.check("one old follower", OLDEST)
        self.restart(third, binary(), *HOLD)
        self.go_back_and_on()
        self.crash_all()
        print("errors:", sum((writer.errors for writer in self.writers), collections.Counter()),
              file=sys.stderr)

    def test_a_witness_goes_back_too(self):
        self.cluster[2].options += WITNESS
        for node in self.cluster:
            self.restart(node, binary(), *HOLD)
        self.go_back_and_on()

    def test_it_spreads_afterwards(self):
        first, second, third = self.cluster
        self.restart(first, binary())
        self.restart(second, binary())
        self.restart(third, binary())
        self.check_tool(0, "It is decided", third, "spread", "--yes")
        first.kill()
        first.start()
        self.cluster.wait_settled()
        self.cluster.add("--cluster-leaders", "spread")
        self.until(lambda: share(self.cluster[3]) in (1, 2))   # it has a sixth of the cores
        self.cluster.wait_settled()
        second.kill()
        goals = [writer.acknowledged + 5 * STEPS_AT_ONCE for writer in self.writers]
        for writer, goal in zip(self.writers, goals):
            self.until(lambda: writer.acknowledged >= goal)
            writer.ends = True
            writer.join()
        self.check_data("spread", self.cluster[3])
        self.check_old_is_refused(second)


class SpreadOut(Update):
    def is_well(self):
        return self.cluster.is_settled()

    def nodes_agree(self, version):
        return all(has_version(node, version) for node in self.cluster)

    def update(self, copies_count):
        self.has_log = copies_count > 1
        self.cluster = self.enterContext(Spread(*OPTIONS, size=4, cores=(2, 1, 2, 1), partitions=8,
                                                copies_count=copies_count, program=OLD, secret=True))
        self.cluster.wait_settled()
        self.start_load()
        *founders, last = self.cluster
        self.restart(founders[0], binary(), *HOLD)
        self.restart(last, binary(), *HOLD)
        self.check("two new nodes", OLDEST)
        self.check_status()
        self.restart(last, OLD)
        for node in founders[1:]:
            self.restart(node, binary(), *HOLD)
        self.check("new founders, and a node that was rolled back", OLDEST)
        self.restart(founders[1], OLD)
        self.restart(last, binary(), *HOLD)
        self.check("a founder that was rolled back", OLDEST)
        self.restart(founders[1], binary(), *HOLD)
        self.go_back_and_on()
        if self.has_log:
            self.crash_all()
        founders[2].end()
        self.check_old_is_refused(founders[2])

    def test_a_database_loses_nothing(self):
        self.update(3)

    def test_a_cache_loses_nothing(self):
        self.update(1)


class OneNode(Update):
    def is_well(self):
        return self.leader().is_ready()

    def nodes_agree(self, version):
        return True

    def test_it_goes_back_while_the_version_is_held(self):
        node = Node(free_port(PORTS_PER_NODE), (*OPTIONS, "--durability", "sync"), cores=2, program=OLD)
        self.addCleanup(node.discard)
        self.cluster = [node]
        node.start()
        self.until(self.is_well)
        self.start_load()
        self.restart(node, binary(), *HOLD)
        self.check("it holds the version", OLDEST)
        for line in ("COPY tree rewound", f"REV.BUMP tree TO {time.time_ns() // 1000 - 10 ** 6}",
                     *(f"ACL SETUSER user{number} on >secret" for number in range(60))):
            self.assertIsNotNone(answer(node, *line.split()), line)
        self.others, self.shared, users = self.other_keys(node), None, answer(node, "ACL", "LIST")
        node.kill()
        node.binary = OLD
        node.start()
        self.until(self.is_well)
        self.assertEqual(answer(node, "ACL", "LIST"), users)
        self.check("it is rolled back", OLDEST)
        self.restart(node, binary())
        self.check("the hold is released", VERSION)
        node.end()


class Backups(Case):
    def test_a_feed_with_a_star_does_not_stop_a_restore(self):
        old, new = (Node(free_port(PORTS_PER_NODE), OPTIONS, cores=1, program=it) for it in (OLD, binary()))
        folder = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "backup")
        for node in old, new:
            self.addCleanup(node.discard)
            node.start()
            self.assertTrue(eventually(node.is_ready, PATIENCE_S))
        for line in "FEED.CREATE starred PREFIX user:*", "FEED.CREATE plain PREFIX user:", "SET user:1 ann":
            self.assertEqual(old.call(*line.split()), resp.OK)
        self.assertEqual(shell(tool_line("take", folder, "--port", old.port), timeout=PATIENCE_S)[0], 0)
        status, _, said = shell(tool_line("restore", folder, "--port", new.port), timeout=PATIENCE_S)
        self.assertEqual(status, 0, said)
        self.assertIn("the feed 'starred' is left out", said)
        self.assertEqual(answer(new, "GET", "user:1"), b"ann")
        self.assertEqual(len(answer(new, "FEED.LIST")), 1)


class Founding(Case):
    def test_blank_nodes_of_both_releases_form_a_cluster(self):
        for kind, programs in itertools.product((Convertible, Spread), ((OLD, binary()), (binary(), OLD))):
            with kind("--partitions", 8, secret=True, start=False, program=programs[1]) as cluster:
                cluster[0].binary = programs[0]
                cluster.start()
                cluster.wait_ready()
                self.assertTrue(all(has_version(node, OLDEST) for node in cluster))


def old_from(argv):
    """Takes `--old PATH` out of the arguments."""
    if "--old" not in argv:
        sys.exit(__doc__)
    at = argv.index("--old")
    path = argv[at + 1]
    del argv[at:at + 2]
    return os.path.abspath(path)


if __name__ == "__main__":
    OLD = old_from(sys.argv)
    run()
