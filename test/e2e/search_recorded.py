#!/usr/bin/python3
"""FT.SEARCH and FT.AGGREGATE give the answers that were recorded from Redis Stack.

    test/e2e/search_recorded.py --server build/release/gofish [--match REGEX] [--show 20] [FILE]

A file has one JSON object a line, and may be compressed with gzip. {"set", "setup"} begins a data
set. {"command", "answer"} or {"command", "error": true} is a case. Strings are bytes, as Latin-1.

Totals and rows must be equal, and with SORTBY the order of the sort keys. The order of other rows,
of fields and of lists is free. Numbers may differ by the rounding of a 32-bit float.
"""

import argparse
import collections
import gzip
import json
import math
import os
import re
import sys

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, TESTS)

from support import resp                        # noqa: E402
from support.server import Server, binary_from  # noqa: E402

DATA = os.environ.get("GF_TEST_DATA") or os.path.join(TESTS, "..", "..", "shared", "data")
PIPELINE = 100
NUMBER = re.compile(r"#?([-+]?(\d+\.?\d*(e[-+]?\d+)?|inf|nan))")


def decoded(reply):
    if isinstance(reply.value, tuple):
        return [decoded(item) for item in reply.value]
    return reply.value.decode("latin-1") if isinstance(reply.value, bytes) else reply.value


def number_of(value):
    found = NUMBER.fullmatch(value) if isinstance(value, str) else None
    return float(found[1]) if found else None


def same(a, b):
    if a == b:
        return True
    if isinstance(a, dict) and isinstance(b, dict):
        return a.keys() == b.keys() and all(same(a[name], b[name]) for name in a)
    if isinstance(a, list) and isinstance(b, list):
        return same_in_any_order(a, b)
    x, y = number_of(a), number_of(b)
    if x is None or y is None or a.startswith("#") != b.startswith("#"):
        return False
    if x.is_integer() and y.is_integer():
        return x == y
    return math.isclose(x, y, rel_tol=0, abs_tol=1e-6) or (math.isnan(x) and math.isnan(y))


def same_in_any_order(these, those):
    left = list(those)
    for item in these:
        equal = [item] if item in left else [other for other in left if same(item, other)]
        if not equal:
            return False
        left.remove(equal[0])
    return not left


def rows_of(options, answer, is_search):
    """Each row as a dictionary. The key and what follows it have their positions as names."""
    width = 1
    if is_search:
        bare = "NOCONTENT" in options or ("RETURN", "0") in zip(options, options[1:])
        width += (not bare) + len({"WITHSCORES", "WITHPAYLOADS", "WITHSORTKEYS"} & set(options))
    rows = []
    for start in range(1, len(answer), width):
        row: dict = {}
        for position, item in enumerate(answer[start:start + width]):
            row.update(zip(item[::2], item[1::2]) if isinstance(item, list) else [(position, item)])
        rows.append(row)
    return rows


def sort_names(words, options, is_search):
    """The fields that order the rows of the answer."""
    stages = [at for at, word in enumerate(options) if word in ("SORTBY", "GROUPBY")]
    if not stages or options[stages[-1]] != "SORTBY":
        return []
    first, *rest = words[stages[-1] + 1:]
    if is_search:
        return [first.lstrip("@"), 1]
    return [word.lstrip("@") for word in rest[:int(first)]]


def difference(case, reply):
    """The kind of difference, or None."""
    if case.get("error"):
        return None if reply.is_error() else "no error"
    if reply.is_error():
        return "error"
    expected, got = case["answer"], decoded(reply)
    if expected == got:
        return None
    if not isinstance(expected, list) or not isinstance(got, list) or len(expected) != len(got):
        return "number of rows"
    name, _, _, *words = case["command"]
    options, is_search = [word.upper() for word in words], name.upper() == "FT.SEARCH"
    these, those = rows_of(options, expected, is_search), rows_of(options, got, is_search)
    if not same_in_any_order(these, those):
        return "rows"
    for field in sort_names(words, options, is_search):
        if not all(same(a.get(field), b.get(field)) for a, b in zip(these, those)):
            return "order"
    return None if expected[0] == got[0] else "total"


def data_sets(chosen):
    """Gives each data set with its chosen cases."""
    head: dict = {}
    cases: list = []
    with (gzip.open if chosen.file.endswith(".gz") else open)(chosen.file, "rb") as lines:
        for number, line in enumerate(lines, 1):
            wanted = number in chosen.line if chosen.line else number % chosen.every == 0
            if not wanted and b'"setup"' not in line:
                continue
            entry = json.loads(line)
            if "setup" in entry:
                yield head, cases
                head, cases = entry, []
            elif (wanted and re.search(chosen.set, head.get("set", ""))
                  and re.search(chosen.match, " ".join(entry["command"]), re.IGNORECASE)):
                cases.append({**entry, "line": number})
    yield head, cases


def replies(client, commands):
    for start in range(0, len(commands), PIPELINE):
        yield from client.pipeline([[word.encode("latin-1") for word in command]
                                    for command in commands[start:start + PIPELINE]])


def load(client, head):
    for index in resp.plain(client.call("FT._LIST")):
        client.call("FT.DROPINDEX", index)
    client.call("FLUSHALL")
    for command, reply in zip(head["setup"], replies(client, head["setup"])):
        if reply.is_error():
            sys.exit(f"setup: {ascii(command)[:200]}: {reply}")


def show(case, kind, reply, width):
    print(f"line {case['line']}: {kind}: {ascii(case['command'])}")
    print("    expected", ascii(case.get("answer", "an error"))[:width])
    print("    got     ", ascii(decoded(reply))[:width])


def compare(client, chosen):
    """Gives the number of cases for each kind of difference."""
    totals: collections.Counter = collections.Counter()
    for head, cases in data_sets(chosen):
        if not cases:
            continue
        load(client, head)
        kinds: collections.Counter = collections.Counter()
        for case, reply in zip(cases, replies(client, [case["command"] for case in cases])):
            kind = difference(case, reply) or "same"
            kinds[kind] += 1
            if kind != "same" and kinds[kind] <= chosen.show:
                show(case, kind, reply, chosen.width)
        if kinds["same"] != len(cases):
            print(f"== {head.get('set')}: {dict(kinds)}")
        totals += kinds
    return totals


def main():
    binary, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", nargs="?", default=os.path.join(DATA, "search", "answers.jsonl.gz"))
    parser.add_argument("--cores", type=int, default=2)
    parser.add_argument("--set", default="", help="only data sets whose name has this pattern")
    parser.add_argument("--match", default="", help="only commands that have this pattern")
    parser.add_argument("--line", type=int, action="append", help="only this line; may be repeated")
    parser.add_argument("--every", type=int, default=1, help="only every n-th line")
    parser.add_argument("--show", type=int, default=2, help="differences per kind and data set")
    parser.add_argument("--width", type=int, default=300, help="characters of a printed answer")
    chosen = parser.parse_args(rest)
    if chosen.file == parser.get_default("file") and not os.path.exists(chosen.file):
        print(f"skipped: there is no {chosen.file}; set GF_TEST_DATA")
        return 77   # ctest counts it as skipped
    with Server(binary, cores=chosen.cores) as server, server.client(60) as client:
        totals = compare(client, chosen)
    print(f"{totals['same']} of {sum(totals.values())} answers are the same: {dict(totals)}")
    return 0 if set(totals) == {"same"} else 1


if __name__ == "__main__":
    sys.exit(main())
