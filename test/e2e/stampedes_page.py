#!/usr/bin/python3
"""Runs the code of docs/stampedes.md with concurrent callers, on one node and in a spread cache."""

import itertools
import queue
import re
import threading
import time
import types
import unittest
from pathlib import Path

from spread_nodes import Spread
from support.fixture import eventually, run, start_server
from support.server import PATIENCE

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "stampedes.md").read_text()
CODE = "".join(re.findall(r"```python\n(.*?)```", PAGE, re.S))
[LIBRARY] = re.findall(r"```lua\n(.*?)```", PAGE, re.S)
HOUR_MS = 3_600_000  # nothing runs out by chance, unless a test shortens it
CROWD = 12


class Caller(threading.Thread):
    """Calls a recipe in a copy of the page. Its `load` lasts until `finish`."""

    def __init__(self, port, recipe, key, times_ms, lease_ms):
        super().__init__(daemon=True)
        self.state, self.result, self.loaded = None, None, queue.Queue()
        self.page = types.ModuleType("stampedes")
        exec(CODE.replace('"gofish", 6379', f'"127.0.0.1", {port}'), vars(self.page))
        self.page.LEASE_MS, self.page.time = lease_ms, types.SimpleNamespace(sleep=self.sleep)
        self.call = lambda: getattr(self.page, recipe)(key, self.load, *times_ms)

    def run(self):
        try:
            self.result = self.call()
        except Exception as error:
            self.result = error
        self.page.db.connection_pool.disconnect()
        self.state = "done"

    def sleep(self, seconds):
        self.state = "waits"
        time.sleep(seconds)

    def load(self):
        self.state = "loads"
        value = self.loaded.get()
        if isinstance(value, Exception):
            raise value
        return value

    def finish(self, value=b"a needless load"):
        self.loaded.put(value)
        self.join(60 * PATIENCE)
        return self.result


class OneNode(unittest.TestCase):
    @classmethod
    def start_nodes(cls):
        return [cls.enterClassContext(start_server("--durability", "none"))]

    @classmethod
    def setUpClass(cls):
        nodes = cls.start_nodes()
        cls.ports = itertools.cycle(node.port for node in nodes)
        cls.client = cls.enterClassContext(nodes[0].client(60))
        reply = cls.client.call("FUNCTION", "LOAD", LIBRARY)
        assert not reply.is_error(), reply

    def use(self, recipe, *times_ms):
        self.recipe, self.times_ms, self.key = recipe, times_ms, f"{self.id()}:{recipe}"

    def both_recipes(self, ms=HOUR_MS):
        yield self.use("cached", ms)
        yield self.use("cached_or_old", ms, ms)

    def wait(self, condition):
        self.assertTrue(eventually(condition, 60), self.recipe)

    def start(self, count=1, lease_ms=HOUR_MS):
        """Returns the callers once each loads, waits or is done; those that load come first."""
        callers = [Caller(next(self.ports), self.recipe, self.key, self.times_ms, lease_ms) for _ in range(count)]
        for caller in callers:
            caller.start()
        self.wait(lambda: all(caller.state for caller in callers))
        return sorted(callers, key=lambda caller: caller.state != "loads")

    def loader(self, **settings):
        [caller] = self.start(**settings)
        self.wait(lambda: caller.state != "waits")
        self.assertEqual(caller.state, "loads", caller.result)
        return caller

    def check_all_get(self, value, callers):
        self.assertEqual({caller.finish() for caller in callers}, {value}, self.recipe)

    def check_renewal(self):
        first, *others = self.start(CROWD)
        self.check_all_get(b"old", others)
        self.assertEqual(first.finish(b"new"), b"new")
        self.check_all_get(b"new", self.start(3))

    def test_one_of_a_crowd_loads(self):
        for _ in self.both_recipes():
            for value in b"", b"lease:\xff\0":
                self.client.call("DEL", self.key)
                first, *others = self.start(CROWD)
                self.assertEqual({caller.state for caller in others}, {"waits"})
                self.assertEqual(first.finish(value), value)
                self.check_all_get(value, others)

    def test_what_was_read_before_a_del_is_not_stored(self):
        for _ in self.both_recipes():
            slow = self.loader()
            self.client.call("DEL", self.key)
            self.assertEqual(slow.finish(b"old"), b"old")
            self.assertEqual(self.loader().finish(b"new"), b"new")

    def test_a_lease_passes_on_and_its_former_holder_changes_nothing(self):
        for _ in self.both_recipes():
            slow, failing, last = self.loader(lease_ms=1), self.loader(lease_ms=1), self.loader()
            slow.finish(b"old")
            failing.finish(OSError())
            others = self.start(3)
            last.finish(b"new")
            self.check_all_get(b"new", others)

    def test_values_and_abandoned_leases_expire(self):
        for _ in self.both_recipes(ms=1):
            abandoned = self.loader(lease_ms=1)
            self.wait(lambda: self.client.call("EXISTS", self.key).value == 0)
            abandoned.finish()
            self.loader().finish(b"value")
            self.wait(lambda: self.client.call("EXISTS", self.key).value == 0)

    def test_a_failed_load_frees_the_lease(self):
        self.use("cached", HOUR_MS)
        first, second = self.start(2)
        self.assertIsInstance(first.finish(OSError()), OSError)
        self.assertEqual(second.finish(b"value"), b"value")

    def test_the_old_value_is_served_while_one_caller_renews_it(self):
        self.use("cached_or_old", 0, HOUR_MS)
        self.loader().finish(b"old")
        self.assertIsInstance(self.loader(lease_ms=0).finish(OSError()), OSError)
        self.use("cached_or_old", HOUR_MS, HOUR_MS)
        self.check_renewal()

    def test_the_gentler_del(self):
        self.use("cached_or_old", HOUR_MS, HOUR_MS)
        fields = re.search(r"`HDEL key (.*?)`", PAGE)[1].split()
        self.loader().finish(b"old")
        self.client.call("HDEL", self.key, *fields)
        slow = self.loader()
        self.client.call("HDEL", self.key, *fields)
        slow.finish(b"outdated")
        self.check_renewal()


class SpreadCache(OneNode):
    @classmethod
    def start_nodes(cls):
        cluster = cls.enterClassContext(Spread(partitions=8))
        cluster.wait_settled()
        return cluster.nodes


if __name__ == "__main__":
    run()
