"""Keeps the partitions of a spread cluster moving, in the ways that may lose no key.

    churn = Churn(cluster, spare=[cluster[2], cluster[4]])
    while churn.count < 4:
        churn.go_on()
        ...
    churn.finish()

It has no thread, because a server ends with the thread that has started it.
"""

import itertools
import time

from spread_nodes import info, share
from support import resp
from support.server import PATIENCE, ServerFailed

LOOK_S = 0.03
CHANGE_S = 60 * PATIENCE


class Churn:
    """It drains each node and cancels that, and restarts the `spare` ones, which have no clients."""

    def __init__(self, cluster, spare=()):
        self.cluster = cluster
        drains = [(self._drain, node) for node in cluster]
        restarts = [(self._restart, node) for node in spare]
        self.changes = itertools.cycle(
            [change for pair in itertools.zip_longest(drains, restarts) for change in pair if change])
        self.count = 0       # of changes that are over
        self.change = None   # a generator, which yields while it waits
        self.look_at = self.deadline = 0.0

    def go_on(self):
        """Takes the next step, if that is due. It does not wait for a move."""
        if time.monotonic() < self.look_at:
            return
        if self.change is None:
            begin, node = next(self.changes)
            self.change = begin(node)
            self.deadline = time.monotonic() + CHANGE_S
        if not next(self.change, False):
            self.change = None
            self.count += 1
        elif time.monotonic() > self.deadline:
            raise ServerFailed("a move does not end:\n" + "\n".join(
                f"{info(node)}\n{node.log()[-2000:]}" for node in self.cluster))
        self.look_at = time.monotonic() + LOOK_S

    def finish(self):
        """The change under way. Afterwards all nodes run, and have partitions."""
        while self.change is not None:
            time.sleep(LOOK_S)
            self.go_on()

    def _wish(self, *words):
        reply = self.cluster[0].call("CLUSTER", "DRAIN", *words)
        if reply != resp.OK:
            raise ServerFailed(f"CLUSTER DRAIN {words}: {reply}")

    def _fill(self, node):
        while share(node) == 0 or not self.cluster.is_settled():
            yield True

    def _drain(self, node):
        self._wish(node.name)
        while info(node).get("partitions_served") != "0":
            yield True
        self._wish(node.name, "CANCEL")
        yield from self._fill(node)

    def _restart(self, node):
        node.process.terminate()
        while node.runs():
            yield True
        if node.process.returncode != 0:
            raise ServerFailed(f"SIGTERM ended it with {node.process.returncode}:\n{node.log()}")
        node.start()
        yield from self._fill(node)
