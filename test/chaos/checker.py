"""Judges a history: what clients asked, when, and what they were told.

Every written value is unique. So each read names its write, and no search is needed.
"""

import bisect
import itertools
from collections import Counter, defaultdict
from math import inf
from typing import Any, NamedTuple

DONE, REFUSED, UNKNOWN = "done", "refused", "unknown"


class Operation(NamedTuple):
    """One request on a group of keys, which are always written together."""
    value: Any       # what it writes; None for a read
    start: float
    end: float
    outcome: str
    seen: tuple = ()  # one item for each key: a register's value, or a list's length
    via: str = ""     # for the report


class Span(NamedTuple):
    """The operations on one value of a register."""
    first_end: float
    last_start: float
    value: Any


def torn(history):
    return [f"torn: {op}" for op in history if len(set(op.seen)) > 1]


def check_register(history):
    """Yields the anomalies of a register, which is None at first. None means linearizable.

    This is the test of Gibbons and Korach. If one operation on a value ends before another starts,
    the register holds that value all the time in between. Two such spans must not overlap. Any
    other value needs one moment, common to its operations, that is in no such span.
    """
    yield from torn(history)
    writes = {op.value: op for op in history if op.outcome != REFUSED}
    writes[None] = Operation(None, -inf, -inf, DONE)
    reads = defaultdict(list)
    for op in history:
        if op.value is None and op.outcome == DONE:
            reads[op.seen[0]].append(op)
            if op.seen[0] not in writes or op.end < writes[op.seen[0]].start:
                yield f"not written: {op}"

    spans = []
    for value, write in writes.items():
        ops = [write, *reads[value]]
        spans.append(Span(min(op.end if op.outcome == DONE else inf for op in ops),
                          max(op.start for op in ops), value))
    held = sorted((span for span in spans if span.first_end < span.last_start),
                  key=lambda span: span.first_end)
    for earlier, later in itertools.pairwise(held):
        if later.first_end < earlier.last_start:
            yield f"not linearizable: {earlier} overlaps {later}"
    for span in spans:
        at = bisect.bisect_left(held, span.last_start, key=lambda other: other.first_end)
        if at > 0 and span.last_start <= span.first_end < held[at - 1].last_start:
            yield f"not linearizable: {held[at - 1]} encloses {span}"


def check_list(history, finals):
    """Yields the anomalies of lists that only grow. `finals` has their contents at the end."""
    yield from torn(history)
    for at, values in enumerate(itertools.zip_longest(*finals)):
        if len(set(values)) > 1:
            yield f"torn: the lists have {values} at index {at}"
            break
    final = finals[0]
    yield from (f"doubled: {value}" for value, count in Counter(final).items() if count > 1)
    sent = {op.value for op in history if op.outcome != REFUSED}
    yield from (f"not written: {value}" for value in final if value not in sent)

    lengths = {value: at + 1 for at, value in enumerate(final)}
    order = []   # a read comes after the append that made its length
    for op in history:
        if op.outcome == DONE and op.value is None:
            order.append((op.seen[0] + 0.5, op))
            if op.seen[0] > len(final):
                yield f"lost: what was counted by {op}"
        elif op.outcome == DONE and op.value not in lengths:
            yield f"lost: {op}"
        elif op.value in lengths:
            order.append((lengths[op.value], op))
            if op.outcome == DONE and op.seen[0] != lengths[op.value]:
                yield f"moved: {op} is number {lengths[op.value]}"

    latest = Operation(None, -inf, -inf, DONE)
    for _, op in sorted(order, key=lambda pair: (pair[0], pair[1].start)):
        if op.outcome == DONE and op.end < latest.start:
            yield f"not linearizable: {op} took effect after {latest}"
        if op.start > latest.start:
            latest = op
