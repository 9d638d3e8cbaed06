#!/usr/bin/python3
"""The checks of histories, tokens and sites can say no, and no clock expires a field in the copy of a feed."""

import pathlib
import random
import sys
import unittest

TEST = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TEST), str(TEST / "e2e")]

import tokens                                    # noqa: E402
from appends import Transaction, check_history   # noqa: E402
from feeds import POSTPONED_MS, postponed        # noqa: E402
from links import Increment, check_sites         # noqa: E402
from plan import Plan                            # noqa: E402
from run import Run                              # noqa: E402


def findings(check, *arguments, history=(), policy=""):
    run = Run(Plan("single", random.Random(1), ["durability=sync", f"policy={policy}"]), None, False)
    run.history = [Transaction("client", *fields) for fields in history]
    check(run, *arguments)
    return ", ".join(run.findings)


class Checks(unittest.TestCase):
    def test_histories(self):
        write = 1, [("a", 1)], [], 3
        for expected, final, *history in (
                ("^$", {"a": [1]}, write, (2, [], [("a", [])], 4)),
                ("serializable", {"a": [1]}, write, (4, [], [("a", [])], 5)),
                ("serializable", {"a": [1], "b": [2]},
                 (1, [("a", 1)], [("b", [])], 3), (2, [("b", 2)], [("a", [])], 4)),
                ("lost", {"a": []}, write),
                ("twice", {"a": [1, 1]}, write),
                ("contradicts", {"a": [1]}, write, (4, [], [("a", [2])], 5)),
                ("half", {"a": [1], "b": []}, (1, [("a", 1), ("b", 2)], [])),
                ("refused", {"a": [1]}, (1, [("a", 1)], [], 0, "OOM"))):
            self.assertRegex(findings(check_history, final, history=history), expected)

    def test_tokens(self):
        self.assertFalse(findings(tokens.check_ring, [list("56789"), list("01234")], ""))
        self.assertTrue(findings(tokens.check_ring, [list("56789"), list("012345")], ""))
        for second, is_wrong in ("5 1 2", False), ("6 2 2", False), ("5 2 2", True), ("4 2 2", True):
            data = {(tokens.FENCE_DATABASE, "guarded"): ["list", -1, ["5 1 1", second]]}
            self.assertEqual(bool(findings(tokens.check_fencing, data)), is_wrong)

    def test_deadlines_of_fields(self):
        later = POSTPONED_MS + 105
        for command, expected in (("HPEXPIREAT h 105", f"HPEXPIREAT h {later}"),
                                  ("HPEXPIRE h 5 NX", f"HPEXPIREAT h {later} NX"),
                                  ("HSETEX h PXAT 105", f"HSETEX h PXAT {later}"),
                                  ("HGETEX h PX 5", f"HGETEX h PXAT {later}"),
                                  ("HSET h PX 5", "HSET h PX 5")):
            self.assertEqual(" ".join(map(str, postponed(command.split(), 100))), expected)

    def test_sites(self):
        def text(value, expiry=-1):
            return ["string", expiry, str(value)]

        def field(value):
            return ["hash", -1, [("n", str(value), -1)]]

        right = {"s:1": text("a"), "n:plain0": text(4), "h:booked0": field(4), "account-h:booked0": text(2)}
        increments = [Increment(key, *it) for key in ("n:plain0", "h:booked0") for it in ((4, True), (1, False))]
        for expected, at_both, at_one in (
                ("^$", {}, {"s1": text("not linked")}),
                ("^$", {"n:plain0": text(5)}, {}),
                ("other data", {}, {"s:1": text("b")}),
                ("other data", {}, {"s:1": text("a", 7)}),
                ("other data", {}, {"s:2": text("a")}),
                ("bounds", {"n:plain0": text(3)}, {}),
                ("bounds", {"n:plain0": text(6)}, {}),
                ("ledgers", {"h:booked0": field(5)}, {}),
                ("ledgers", {}, {"account-h:booked0": text(3)})):
            sites = [{(0, key): value for key, value in (right | at_both | more).items()} for more in ({}, at_one)]
            for near, far in sites, sites[::-1]:
                self.assertRegex(findings(check_sites, near, far, increments), expected)

    def test_a_linked_cache_may_lack_a_key_but_not_a_part_of_it(self):
        whole, part = ({(0, "e:1"): ["set", -1, members]} for members in (["a", "b"], ["a"]))
        for expected, near, far in ("^$", {}, whole), ("other data", part, whole), ("other data", whole, {}):
            self.assertRegex(findings(check_sites, near, far, [], policy="allkeys-lru"), expected)


if __name__ == "__main__":
    unittest.main(buffer=True)
