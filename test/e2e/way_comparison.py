"""Compares a layout with a single core, and lists every difference."""

import contextlib
import functools
import os

from way_effects import Run, Session, effects, observed
from way_layouts import BUNDLE
from way_requests import SINGLE, WAYS, allows

IS_THOROUGH = bool(os.environ.get("GF_ALL_WAYS"))
RERUNS_COUNT = int(os.environ.get("GF_RERUNS", "300"))   # for each layout
SORT_RERUNS_MAX = 4
PLAIN = Session("plain")
UNTOUCHING = Session("RESP3 and NO-TOUCH", greeting=(("HELLO", 3), ("CLIENT", "NO-TOUCH", "ON")))
SESSIONS = (PLAIN, UNTOUCHING, Session("port of a core", is_on_core=True), Session("observed", is_observed=True))


def difference(layout, how, what, aspect, expected, found):
    return f"{layout.name} | {how} | {what} | {aspect}: {str(found)[:300]}, but one core has {str(expected)[:300]}"


def _is_over_nodes(layout, run):
    return layout.is_spread and run.is_apart and not run.session.is_on_core


def _counts_parts(layout, run, numbered, counter):
    """shards/cluster/routing/README.md, "Other limits": in INFO, a command over nodes appears as its parts."""
    return _is_over_nodes(layout, run) and (
        counter.startswith("cmdstat_") or (counter == "keyspace_hits" and all(_ends_early(it) for _, it in numbered)))


def _finds_keys(layout, example):
    return layout.is_spread and example.name in ("sort", "sort_ro")


def _uses_slack(layout, run, example):
    """By how much the use count of a key may differ. Under NO-TOUCH it never does."""
    if run.session is UNTOUCHING:
        return 0
    if example.name == "json.mset" and not example.is_good:   # it goes by the names of its keys, up to the wrong one
        return 1
    # shards/storage/memory/README.md: a look over nodes inside a transaction may count, and so does each copy.
    if _is_over_nodes(layout, run):
        return len(example.keys()) > 1 or (example.name == "debug|digest-value" and run.way not in SINGLE)
    return _finds_keys(layout, example)


def _agree(aspect, expected, found, slack):
    if aspect == "use counts" and slack:
        return all(a == b or (None not in (a, b) and abs(a - b) <= slack) for a, b in zip(expected, found))
    return expected == found


def _uses_of_one_attempt(layout, run, numbered, number, expected, found):
    """A SORT begins again if a node is slow to grant a key that it has found, and its reads count again.
    No counter shows that, as one does for a script (has_begun_again). A wrong count comes in every run."""
    for _ in range(SORT_RERUNS_MAX):
        if _agree("use counts", expected, found, _uses_slack(layout, run, numbered[number][1])):
            break
        found = effects(layout, run, numbered)[0][number]["use counts"]
    return found


def _ends_early(example):
    """Over nodes, its parts end at the wrong stream, so fewer of them hit."""
    return example.name == "xreadgroup" and not example.is_good


def _is_chosen(layout, run, number, example):
    """Commands with several keys meet every run. Those with one key take turns, unless GF_ALL_WAYS is set:
    they meet each way in the plain session, and two ways in each other session."""
    if not allows(run.way, example) or not layout.serves(example):
        return False
    if len(example.keys()) > 1:
        return IS_THOROUGH or example.is_good or run.session is PLAIN
    if run.way in SINGLE and run.is_apart:
        return False
    if IS_THOROUGH:
        return True
    turn = number + WAYS.index(run.way)
    if run.way not in SINGLE and len(layout.homes) > 1 and run.is_apart != (turn // 2 % 2 == 0):
        return False
    return run.session is PLAIN or (example.is_good and turn % 3 == 0)


def _parts(numbered):
    """They keep the bundles whole, until one is left."""
    size = 1
    while size * BUNDLE < len(numbered):
        size *= BUNDLE
    return [numbered[at:at + size] for at in range(0, len(numbered), size)] if len(numbered) > 1 else []


class Comparison:
    def __init__(self, single, examples, refused):
        self.single, self.examples, self.refused = single, examples, refused
        self.reruns_left = 0
        self.expected = functools.cache(self._expected)

    def _expected(self, run, numbered):
        return effects(self.single, run._replace(session=run.session._replace(is_on_core=False)), numbered)

    def _groups(self, layout, run):
        """A refused call would end the transaction of the others, so those run by themselves."""
        chosen = [it for number, it in enumerate(self.examples) if _is_chosen(layout, run, number, it)]
        yield tuple(enumerate(it for it in chosen if not _ends_early(it)))
        if any(map(_ends_early, chosen)):
            yield tuple(enumerate(filter(_ends_early, chosen)))
        if run.session is PLAIN:
            yield tuple(enumerate(filter(layout.serves, self.refused)))

    def _counters(self, layout, run, numbered, found):
        """Runs ever smaller groups again, to blame single calls. That is slow, so it ends with the budget."""
        expected = self.expected(run, numbered)[1]
        names = sorted(name for name in {*expected, *found}
                       if expected[name] != found[name] and not _counts_parts(layout, run, numbered, name))
        lines = []
        if names and self.reruns_left > 0:
            for part in _parts(numbered):
                self.reruns_left -= 1
                lines += self._counters(layout, run, part, effects(layout, run, part)[1])
        what = "; ".join(str(it) for _, it in numbered) if len(numbered) <= BUNDLE else f"{len(numbered)} calls"
        return lines or [difference(layout, run, what, name, expected[name], found[name]) for name in names]

    def _run(self, layout, run, numbered):
        model = self.expected(run, numbered)[0]
        entries_count = sum(len(entries) for it in model for entries in it.get("feed", ()))
        results, counters = effects(layout, run, numbered, entries_count)
        for (number, example), expected, found in zip(numbered, model, results):
            if _finds_keys(layout, example):
                found["use counts"] = _uses_of_one_attempt(layout, run, numbered, number,
                                                           expected["use counts"], found["use counts"])
            yield from (difference(layout, run, example, aspect, expected[aspect], found[aspect])
                        for aspect in expected
                        if not _agree(aspect, expected[aspect], found[aspect], _uses_slack(layout, run, example)))
        yield from self._counters(layout, run, numbered, counters)

    def differences(self, layout):
        self.reruns_left = RERUNS_COUNT
        for session in SESSIONS:
            if session.is_on_core and len(layout.homes_of(layout.entry)) < 2:
                continue
            with contextlib.ExitStack() as stack:
                for it in (self.single, layout) if session.is_observed else ():
                    stack.enter_context(observed(it))
                for way in WAYS:
                    for is_apart in (False, True) if len(layout.homes) > 1 else (False,):
                        run = Run(session, way, is_apart)
                        for numbered in self._groups(layout, run):
                            yield from self._run(layout, run, numbered)
