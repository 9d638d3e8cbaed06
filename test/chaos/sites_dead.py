#!/usr/bin/python3
"""A site dies under load, and stays away for ten times what the hints hold. It returns once with
its data and once empty. GF_KEYS is the number of keys, by default a million."""

import os
import random
import re
import sys
import threading
import time

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [TESTS, os.path.join(TESTS, "e2e")]

from site_nodes import SitesCase, link        # noqa: E402
from support import resp                      # noqa: E402
from support.fixture import eventually, run   # noqa: E402

KEYS = int(os.environ.get("GF_KEYS", "1000000"))
HINTS_SIZE = 8 * KEYS
HINT_SIZE = 80
BATCH = 500


class Writer(threading.Thread):
    """Sets, deletes and counts at one site. `values` has what the keys must be."""

    def __init__(self, site, values, seed):
        super().__init__(daemon=True)
        self.site, self.ends, self.pause_s = site, threading.Event(), 0.0
        self.values = values
        self.draw = random.Random(seed)
        self.errors, self.batches, self.longest_s = [], 0, 0.0

    def request(self, draw):
        key, kind = f"s:{draw.randrange(2 * KEYS)}", draw.random()
        if kind < 0.3:
            self.values[key] = b"%d" % self.batches
            return "SET", key, self.batches
        if kind < 0.6:
            self.values[key] = None
            return "DEL", key
        if kind < 0.65:
            key = f"s:n:{draw.randrange(1000)}"
            self.values[key] = b"%d" % (int(self.values.get(key, 0)) + 1)
            return "INCR", key
        return "SET", f"s:brief:{draw.getrandbits(48)}", 1, "PX", 300

    def run(self):
        with self.site.client() as client:
            while not self.ends.wait(self.pause_s):
                requests, began = [self.request(self.draw) for _ in range(BATCH)], time.monotonic()
                self.errors += [it for it in client.pipeline(requests) if it.is_error()]
                self.longest_s = max(self.longest_s, time.monotonic() - began)
                self.batches += 1


class DeadSite(SitesCase):
    def wait(self, site):
        while site.call("SITE.WAIT", 10000) != resp.number(1):
            continue

    def dropped(self, site):
        return int(re.search(rb"dropped=(\d+)", site.ask("INFO", "hints"))[1])

    def check_values(self, sites, values):
        keys = list(values)
        for first in range(0, len(keys), 10 * BATCH):
            some = keys[first:first + 10 * BATCH]
            self.both(sites, ("MGET", *some), [values[key] for key in some])
        count = sum(value is not None for value in values.values())
        self.assertTrue(eventually(lambda: [site.ask("DBSIZE") for site in sites] == [count] * 2, 30))

    def test_it_returns_with_its_data_and_empty(self):
        sites = east, west = [self.site("--durability", "async", "--hints-max-size", HINTS_SIZE) for _ in range(2)]
        for first in range(0, KEYS, BATCH):
            east.ask("MSET", *(it for i in range(first, first + BATCH) for it in (f"s:{i}", "old")))
        link(east, west)
        self.wait(east)
        values = {f"s:{i}": b"old" for i in range(KEYS)}
        for is_empty in False, True:
            writer = Writer(east, values, seed=is_empty)
            writer.start()
            goal = self.dropped(east) + 10 * HINTS_SIZE // HINT_SIZE
            west.kill()
            while self.dropped(east) < goal and writer.is_alive():
                time.sleep(0.5)
            writer.pause_s = 0.05
            west.start(is_empty)
            began = time.monotonic()
            self.wait(east)
            print(f"\n{'empty' if is_empty else 'with its data'}: healed in {time.monotonic() - began:.0f} s")
            writer.ends.set()
            writer.join()
            print(f"{writer.batches * BATCH} writes; the slowest {BATCH} took {writer.longest_s:.1f} s")
            self.assertEqual(writer.errors, [])
            self.wait(east)
            self.check_values(sites, values)


if __name__ == "__main__":
    run()
