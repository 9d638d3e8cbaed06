"""Clients that run beside a test of a spread cluster, and where that cluster has its keys."""

import binascii
import os
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE   # noqa: E402
from support.fixture import eventually     # noqa: E402
from support.resp import plain             # noqa: E402

SLOTS = 16384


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
