"""Runs calls in one way, and collects all that they do, in a form that is the same in every layout."""

import collections
import contextlib
import re
import time
from typing import Callable, NamedTuple

from support.fixture import eventually
from support.resp import plain
from way_requests import has_begun_again

TAG = re.compile(r"\{t\d{4}\}")
LONG_NUMBER = re.compile(r"\d{13,16}")
FEED = "feed"


class Session(NamedTuple):
    name: str
    greeting: tuple = ()
    is_observed: bool = False   # by keyspace events and a feed, which switch some fast paths off
    is_on_core: bool = False


class Run(NamedTuple):
    session: Session
    way: Callable
    is_apart: bool

    def __str__(self):
        return f"{self.session.name}, {self.way.__name__}, keys {'apart' if self.is_apart else 'together'}"


def _timeless(match):
    """Revisions and ids are times in milliseconds or microseconds."""
    return "NOW" if any(abs(int(match[0]) / unit - time.time()) < 86400 for unit in (1e3, 1e6)) else match[0]


def _text(value):
    return LONG_NUMBER.sub(_timeless, TAG.sub("", repr(value)))


def _shape(reply):
    if isinstance(reply.value, tuple):
        return [reply.kind, *map(_shape, reply.value)]
    return reply if reply.is_error() or reply.value is None else reply.kind


def _comparable(example, reply):
    if "nondeterministic_output" in example.traits or example.name == "debug|object":   # it has an address
        return _text(_shape(reply))
    if "nondeterministic_output_order" in example.traits and isinstance(reply.value, tuple):
        return _text([reply.kind, *sorted(map(repr, reply.value))])
    return _text(reply)


@contextlib.contextmanager
def observed(layout):
    layout.ask([("FEED.CREATE", FEED, "VALUES", "PREFIX", "{t"), ("CONFIG", "SET", "notify-keyspace-events", "KAn")])
    assert eventually(lambda: all(plain(it.call("CONFIG", "GET", "notify-keyspace-events"))[1] for it in layout.observers), 30)
    yield
    layout.ask([("FEED.DROP", FEED), ("CONFIG", "SET", "notify-keyspace-events", "")])


def _events(layout, subscriber):
    """By key. A last write on each core tells that no more will come."""
    ends = {home.tag + b"end" for home in layout.homes}
    layout.ask([("SET", key, 1) for key in ends])
    events = collections.defaultdict(list)
    while ends:
        _, _, channel, event = plain(subscriber.read())
        database, key = channel.split(b":", 1)
        events[key].append(event + database[10:-2])
        ends.discard(key)
    return events


def _entries(layout, keys, events, least_count):
    """By key. INFO shows hints late, so it also waits for an entry for each event, and for as many as one core has."""
    entries = collections.defaultdict(list)
    due = {key: sum(it.endswith(b"@0") and it != b"new@0" for it in told) for key, told in events.items()}

    def read():
        entries.clear()
        for _, words in layout.ask([("XRANGE", FEED, "-", "+")])[0]:
            fields = dict(zip(words[::2], words[1::2]))
            told = [name for name in fields if name not in (b"key", b"event", b"time", b"id")]
            entries[fields[b"key"]].append((fields[b"event"], *told, fields.get(b"value") or fields.get(b"json")))
        return (all(len(entries[key]) >= count for key, count in due.items())
                and sum(len(entries[key]) for key in keys) >= least_count)

    eventually(lambda: not layout.has_hints() and read(), 20)
    return entries


def _leftovers(layout, calls):
    """The use count and the digest of each key. Looking at them is no use."""
    keys = [key for call in calls for key in call.keys]
    counts = layout.admin.pipeline([("OBJECT", "FREQ", key) for key in keys])
    digests = layout.admin.pipeline([("DEBUG", "DIGEST-VALUE", key) for key in keys])
    clocked = {key for call in calls if call.example.is_clocked for key in call.keys}
    return {"use counts": {key: count.value for key, count in zip(keys, counts)},
            "data": {key: count.value is not None if key in clocked else plain(digest)[0][:8]
                     for key, count, digest in zip(keys, counts, digests)}}


def effects(layout, run, numbered, entries_count=0, tries_left=4):
    """For each example a dictionary of what it did, and the growth of the counters by all of them."""
    session = run.session
    # The port of a core answers MOVED for keys of another node.
    homes = layout.homes_of(layout.entry) if session.is_on_core else layout.homes
    with layout.connect(homes[-1].port if session.is_on_core else None) as client, layout.connect() as subscriber:
        assert not any(it.is_error() for it in client.pipeline([*session.greeting, ("EXISTS", homes[0].tag)]))
        if session.is_observed:
            subscriber.call("PSUBSCRIBE", "__keyspace@*__:{t*")
        calls = layout.prepare(numbered, run.is_apart, homes)
        before = layout.counters()
        replies = run.way(client, calls)
        counters = layout.counters() - before
        by_key = _leftovers(layout, calls)
        if session.is_observed:
            by_key["events"] = _events(layout, subscriber)
            by_key["feed"] = _entries(layout, by_key["data"], by_key["events"], entries_count)
    results = [{"reply": _comparable(call.example, reply),
                **{aspect: [values[key] for key in call.keys] for aspect, values in by_key.items()}}
               for call, reply in zip(calls, replies)]
    if tries_left and has_begun_again(calls, counters):   # only the counts come from another run
        others, counters = effects(layout, run, numbered, entries_count, tries_left - 1)
        for result, other in zip(results, others):
            result["use counts"] = other["use counts"]
    # The feed's own commands are counted, too.
    return results, collections.Counter() if session.is_observed else counters
