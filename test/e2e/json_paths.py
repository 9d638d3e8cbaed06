#!/usr/bin/python3
"""The JSONPath Compliance Test Suite (RFC 9535) through JSON.GET, and paths that explode.

The suite is jsonpath/cts.json in the folder of test data.
modules/jsonpath/README.md explains ACCEPTED.
"""

import json
import os
import re
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                       # noqa: E402
from support.fixture import ServerCase, run    # noqa: E402
from support.server import ROOT                # noqa: E402

DATA = os.environ.get("GF_TEST_DATA") or os.path.join(ROOT, "..", "shared", "data")
SUITE = os.path.join(DATA, "jsonpath", "cts.json")

# The invalid cases that are accepted as in Redis: a pattern for their names, and their number.
ACCEPTED = {
    r"basic, name shorthand, number": 1,
    r"name selector, (single|double) quotes, embedded U\+00[01].": 64,
    r"filter, .*non-singular query.*": 34,
}


def text_of(value):
    """For comparisons: in Python itself, True equals 1."""
    return json.dumps(value, sort_keys=True)


@unittest.skipUnless(os.path.exists(SUITE), f"there is no {SUITE}; set GF_TEST_DATA")
class Compliance(ServerCase):
    def answers(self, are_valid):
        """Each case of that kind, with its reply."""
        with open(SUITE, encoding="utf-8") as file:
            cases = json.load(file)["tests"]
        for case in cases:
            if ("document" in case) == are_valid:
                self.check(resp.OK, "JSON.SET", "k", "$", json.dumps(case.get("document")))
                yield case, self.client.call("JSON.GET", "k", case["selector"].encode())

    def test_valid_cases(self):
        answers = list(self.answers(are_valid=True))
        self.assertEqual(len(answers), 456)
        for case, reply in answers:
            with self.subTest(case["name"]):
                self.assertFalse(reply.is_error(), reply)
                allowed = case.get("results") or [case["result"]]
                self.assertIn(text_of(json.loads(reply.value)), [text_of(one) for one in allowed])

    def test_only_the_listed_invalid_cases_are_accepted(self):
        names = [case["name"] for case, reply in self.answers(are_valid=False)
                 if not reply.value.startswith(b"ERR invalid JSONPath")]
        for kind, count in ACCEPTED.items():
            others = [name for name in names if not re.fullmatch(kind, name)]
            self.assertEqual(len(names) - len(others), count, kind)
            names = others
        self.assertEqual(names, [])


class Paths(ServerCase):
    def test_a_letter_with_two_lower_cases(self):
        self.check(resp.OK, "JSON.SET", "k", "$", '["ΟΔΟΣ"]'.encode())
        self.check(resp.bulk('["ΟΔΟΣ"]'.encode()), "JSON.GET", "k", '$[?@ =~ "(?i)οδος"]'.encode())

    def test_no_word_may_follow_the_path(self):
        self.check_error("ERR", "JSON.DEBUG", "MEMORY", "missing", "$", "x")


class Explosions(ServerCase):
    def test_they_are_errors_and_change_nothing(self):
        deep = "[" * 128 + "1" + "]" * 128
        self.check(resp.OK, "JSON.SET", "k", "$", deep)
        for path, error in (("$" + "..*" * 9, "the result is too large"),
                            ("$" + "..[?@==1 && $" * 31 + "]" * 31, "the command takes too much work"),
                            ("$[?" + "(" * 9999, "invalid JSONPath at offset 35: nested"),
                            ("$[?search('a', '(a{999}){999}')]", "the command takes too much work")):
            self.check_error(f"ERR {error}", "JSON.DEL", "k", path, client=self.connect(timeout=60))
        self.check(resp.bulk(deep), "JSON.GET", "k")


if __name__ == "__main__":
    run()
