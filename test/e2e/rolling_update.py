#!/usr/bin/python3
"""A cluster of the previous release is updated node by node under load, and then spreads.

    test/e2e/rolling_update.py --server build/release/gofish [--old OLD/gofish]

Without --old it builds that release from the git history, once, in build/. That takes minutes, so CI
does not run this program. Run it before a release, and after a change to what nodes log or send.
"""

import collections
import contextlib
import itertools
import os
import pathlib
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import VERSION                          # noqa: E402
from spread_nodes import Convertible, share                # noqa: E402
from spread_operating import Case                          # noqa: E402
from support import resp, stored                           # noqa: E402
from support.fixture import binary, eventually, run        # noqa: E402
from support.server import ROOT                            # noqa: E402

RELEASE, RELEASE_VERSION = "c7430c1", 1
OPTIONS = ("--durability", "sync", "--durability-segment-size", "1mb", "--partitions", 8,
           "--enable-debug-command", "yes")
ELEMENT_SIZE = 1000
FIRST_STEPS = 2000      # before the update, so that each collection has megabytes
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


def build_release():
    folder = pathlib.Path(ROOT, "build", RELEASE)
    if not (folder / "gofish").exists():
        (folder / "source").mkdir(parents=True, exist_ok=True)
        for command in (["git", "-C", ROOT, "archive", "--output", folder / "source.tar", RELEASE],
                        ["tar", "-xf", folder / "source.tar", "-C", folder / "source"],
                        ["cmake", "-S", folder / "source", "-B", folder, "-G", "Ninja",
                         "-DGF_TESTS=OFF"],
                        ["cmake", "--build", folder, "--target", "gofish"]):
            subprocess.run(command, check=True)
    return str(folder / "gofish")


def element(step):
    return (b"%d " % step * ELEMENT_SIZE)[:ELEMENT_SIZE]


def answer(node, *words):
    """None while the node cannot answer."""
    with contextlib.suppress(OSError, resp.Closed):
        reply = node.call(*words)
        return None if reply.is_error() else resp.plain(reply)
    return None


class Writer(threading.Thread):
    """Sends steps 1, 2, 3 ... to any node, each until it is acknowledged. A step that runs twice has
    the effect of one."""

    def __init__(self, cluster, name):
        super().__init__(name=name, daemon=True)
        self.nodes = itertools.cycle(cluster.nodes)
        self.acknowledged = 0
        self.goal = FIRST_STEPS
        self.rest_s = 0
        self.ends = False
        self.lock = threading.Lock()    # held while steps are under way
        self.errors = collections.Counter()

    def keys(self, *kinds):
        return [f"{self.name}:{kind}" for kind in kinds]

    def send(self, client):
        steps = range(self.acknowledged + 1, self.acknowledged + 1 + STEPS_AT_ONCE)
        replies = client.pipeline([words for step in steps for words in self.commands(step)])
        errors = [reply for reply in replies if reply.is_error()]
        self.errors.update(error.value.split()[0].decode() for error in errors[:1])
        self.acknowledged += 0 if errors else STEPS_AT_ONCE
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


class RollingUpdate(Case):
    def until(self, condition):
        self.assertTrue(eventually(condition, PATIENCE_S))

    def setUp(self):
        self.cluster = self.enterContext(Convertible(*OPTIONS, cores=(2, 1, 2), program=OLD,
                                                     secret=True))
        self.cluster.wait_ready()
        leader = self.cluster.wait_leader()
        self.assertEqual(leader.call("FUNCTION", "LOAD", LIBRARY), resp.bulk("steps"))
        self.turns = itertools.count(1)
        self.write_all_types()
        self.writers = [Transactions(self.cluster, "multi"), Scripts(self.cluster, "script"),
                        Scripts(self.cluster, "{tagged}")]
        for writer in self.writers:
            writer.start()
            self.addCleanup(writer.join)
            self.addCleanup(setattr, writer, "ends", True)
        self.until(lambda: all(writer.acknowledged >= FIRST_STEPS for writer in self.writers))
        for writer in self.writers:
            writer.rest_s, writer.goal = 0.2, STEPS_MAX

    def write_all_types(self):
        leader = self.cluster.wait_leader()
        stored.write(leader, next(self.turns))
        self.assertFalse(leader.call("SCRIPT", "LOAD", f"return {time.time()}").is_error())
        self.others = self.other_keys(leader)

    def other_keys(self, leader):
        return stored.contents(leader, without=("multi:", "script:", "{tagged}:"))

    def work(self):
        """The writers get on, and the leader rewrites its log meanwhile."""
        goals = [min(STEPS_MAX, writer.acknowledged + 5 * STEPS_AT_ONCE) for writer in self.writers]
        leader = self.cluster.wait_leader()
        answer(leader, "BGREWRITEAOF")      # refused if one is under way
        self.until(lambda: b"aof_rewrite_in_progress:0" in (answer(leader, "INFO") or b""))
        self.until(lambda: all(writer.acknowledged >= goal
                               for writer, goal in zip(self.writers, goals)))

    def check_data(self, stage, node):
        """The writers are locked, or have ended."""
        for writer in self.writers:
            wanted = [element(step + 1) for step in range(writer.acknowledged)]
            for found in writer.found(node):
                self.assertTrue(found[:len(wanted)] == wanted, f"{stage}: {writer.name}")
        self.assertTrue(self.other_keys(node) == self.others, stage)

    def check(self, stage, version):
        """The leader has every acknowledged write, and all nodes have the same data."""
        self.work()
        with contextlib.ExitStack() as locks:
            for writer in self.writers:
                locks.enter_context(writer.lock)
            leader = self.cluster.wait_leader()
            self.check_data(stage, leader)
            self.write_all_types()
            self.until(lambda: self.all_say(answer(leader, "DEBUG", "DIGEST"), version))
        print(f"{stage}: steps {[writer.acknowledged for writer in self.writers]}", file=sys.stderr)

    def all_say(self, digest, version):
        return digest and all(answer(node, "DEBUG", "DIGEST") == digest and
                              b"cluster_version:%d" % version in (answer(node, "INFO") or b"")
                              for node in self.cluster)

    def restart(self, node, program, wipe=False):
        node.end()
        if wipe:
            node.wipe()
        node.binary = program
        node.start()
        self.until(lambda: all(other.is_ready() for other in self.cluster))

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
        self.check("a new follower", RELEASE_VERSION)
        self.restart(first, binary(), wipe=True)
        self.let_lead(first)
        self.check("a new leader that an old one has refilled", RELEASE_VERSION)
        self.restart(second, OLD, wipe=True)
        self.let_lead(second)
        self.check("an old leader that a new one has refilled", RELEASE_VERSION)
        self.restart(first, OLD)
        self.let_lead(first)
        self.check("a leader that was rolled back", RELEASE_VERSION)
        self.restart(first, binary())
        self.restart(second, binary())
        self.let_lead(second)
        self.check("one old follower", RELEASE_VERSION)
        self.restart(third, binary())
        self.check("all are new", VERSION)
        self.work()
        for node in self.cluster:
            node.kill()
        self.cluster.start()
        self.until(lambda: all(node.is_ready() for node in self.cluster))
        self.check("after a crash of all", VERSION)
        print("errors:", sum((writer.errors for writer in self.writers), collections.Counter()),
              file=sys.stderr)

    def test_it_spreads_afterwards(self):
        first, second, third = self.cluster
        self.restart(first, binary())
        self.restart(second, binary())
        self.let_lead(third)
        self.check_tool(1, f"{third.name} runs an older release", first, "spread", "--yes")
        self.let_lead(first)
        self.check_error(second.call("CLUSTER", "SPREAD"), f"{third.name} runs an older release")
        self.restart(third, binary())
        self.check_tool(0, "It is decided", third, "spread", "--yes")
        first.kill()
        first.start()
        self.cluster.wait_settled()
        self.cluster.add("--cluster-leaders", "spread")
        self.until(lambda: share(self.cluster[3]) == 2)
        self.cluster.wait_settled()
        second.kill()
        goals = [writer.acknowledged + 5 * STEPS_AT_ONCE for writer in self.writers]
        for writer, goal in zip(self.writers, goals):
            self.until(lambda: writer.acknowledged >= goal)
            writer.ends = True
            writer.join()
        self.check_data("spread", self.cluster[3])
        second.binary = OLD
        second.start()
        self.assertEqual(second.wait_exit(60), 1)


def old_from(argv):
    """Takes `--old PATH` out of the arguments."""
    if "--old" not in argv:
        return build_release()
    at = argv.index("--old")
    path = argv[at + 1]
    del argv[at:at + 2]
    return os.path.abspath(path)


if __name__ == "__main__":
    OLD = old_from(sys.argv)
    run()
