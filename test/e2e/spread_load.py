"""Clients that run beside a test of a spread cluster, and where that cluster has its keys."""

import binascii
import contextlib
import os
import random
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE   # noqa: E402
from support.fixture import eventually     # noqa: E402
from support.resp import Closed, plain     # noqa: E402

SLOTS = 16384
TRANSFER = """
    if redis.call('EXISTS', KEYS[1], KEYS[2]) < 2 then
        redis.call('MSET', KEYS[1], 100, KEYS[2], 100)
    end
    redis.call('DECRBY', KEYS[1], ARGV[1])
    redis.call('INCRBY', KEYS[2], ARGV[1])
"""


class Load:
    """Calls `step` again and again, with a rest in between, until its `with` block ends. It raises
    there what a step has raised."""

    def __init__(self, step, rest_s=0.01):
        self.count = 0
        self._failure = None
        self._ends = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(step, rest_s), daemon=True)

    def _run(self, step, rest_s):
        try:
            while not self._ends.wait(rest_s):
                step()
                self.count += 1
        except Exception as failure:
            self._failure = failure

    def __enter__(self):
        self._thread.start()
        self.wait_steps(1)
        return self

    def __exit__(self, kind, value, trace):
        self._ends.set()
        self._thread.join()
        if self._failure:
            raise self._failure

    def wait_steps(self, count):
        goal = self.count + count
        assert eventually(lambda: self.count >= goal or self._failure, 60), "the load is stuck"


def ask(client, requests):
    """The plain replies, of which none may be an error."""
    replies = []
    for first in range(0, len(requests), 200):
        replies += client.pipeline(requests[first:first + 200])
    errors = [pair for pair in zip(replies, requests) if pair[0].is_error()]
    assert not errors, str(errors[0])[:500]
    return [plain(reply) for reply in replies]


class Down(Exception):
    """The answer was CLUSTERDOWN, or that a script has lost a node after its first write."""


class Writer:
    """Writes groups of keys on several nodes, and judges what it reads of any writer's groups.

    A group has one version, and a pair of accounts has 200. A key may be missing.
    """

    GROUPS = 8

    def __init__(self, node, name, team, may_be_down):
        self.node, self.team, self.may_be_down = node, team, may_be_down
        self.client = node.client(60)
        self.chance = random.Random(name)
        self.groups = [[f"{name}:group:{n}:{i}" for i in range(3)] for n in range(self.GROUPS)]
        self.pairs = [[f"{name}:pair:{n}:{i}" for i in range(2)] for n in range(self.GROUPS)]
        self.acknowledged = [0] * self.GROUPS
        self.refused = set()
        self.unanswered = set()   # such a write may run at any time
        self.version = 0
        team.append(self)

    def call(self, *words):
        reply = self.client.call(*words)
        if self.may_be_down and reply.is_error() and reply.value.startswith(b"CLUSTERDOWN"):
            raise Down()
        if words[0] == "EVAL" and reply.is_error() and b"was lost while" in reply.value:
            raise Down()
        assert not reply.is_error(), f"{words}: {reply}"
        return plain(reply)

    def write(self, n):
        self.version += 1
        self.unanswered.add(self.version)
        try:
            self.call("MSET", *(word for key in self.groups[n] for word in (key, self.version)))
            self.acknowledged[n] = self.version
        except Down:
            self.refused.add(self.version)
        self.unanswered.remove(self.version)
        self.call("EVAL", TRANSFER, 2, *self.pairs[n], self.chance.randrange(1, 9))

    def check(self, writer, n):
        least = writer.acknowledged[n]
        group = self.call("MGET", *writer.groups[n])
        versions = {int(value) for value in group if value is not None}
        assert len(versions) <= 1, f"half of an MSET: {group}"
        assert not versions & writer.refused, f"a refused write has run: {group}"
        assert all(it >= least or it in writer.unanswered for it in versions), f"too old: {group}"
        pair = self.call("MGET", *writer.pairs[n])
        assert None in pair or sum(map(int, pair)) == 200, f"half of a transfer: {pair}"

    def step(self):
        n = self.chance.randrange(self.GROUPS)
        with contextlib.suppress(Down):
            self.check(self.chance.choice(self.team), n)
            try:
                self.write(n)
            except Closed:
                self.client.close()
                self.client = self.node.client(60)
            self.check(self, n)

    def close(self):
        with self.client, contextlib.suppress(Down):
            for n in range(self.GROUPS):
                self.check(self, n)


@contextlib.contextmanager
def writers(nodes, may_be_down=False):
    """A Writer runs on each of these nodes."""
    team, loads, prefix = [], [], os.urandom(4).hex()
    with contextlib.ExitStack() as stack:
        for number, node in enumerate(nodes):
            writer = Writer(node, f"{prefix}:{number}", team, may_be_down)
            stack.callback(writer.close)
            loads.append(stack.enter_context(Load(writer.step, 0.02)))
        yield
        for load in loads:
            load.wait_steps(5)


def slot_of(key):
    tag = key.partition("{")[2].partition("}")[0]
    return binascii.crc_hqx((tag or key).encode(), 0) % SLOTS


def owners(cluster):
    """The node of each slot. The cluster is settled, and has `--cluster-enabled yes`."""
    nodes = [None] * SLOTS
    for first, last, (_, port, *_) in plain(cluster.live()[0].call("CLUSTER", "SLOTS")):
        owner = next(node for node in cluster if 0 <= port - node.port < PORTS_PER_NODE)
        nodes[first:last + 1] = [owner] * (last + 1 - first)
    return nodes
