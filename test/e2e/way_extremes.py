"""What every_way.py cannot learn from one example for each command: reads of all keys, and huge replies."""

import pathlib
import re

from support.fixture import eventually
from support.resp import Closed, plain
from way_comparison import difference
from way_layouts import Call
from way_requests import SCRIPTS, WAYS

KEYS_COUNT = 60
COUNTS = {("DBSIZE",): int, ("KEYS", "*"): len}

VALUE = "v" * 100_000
REPEATS = 800   # a reply of 80 MB
LIMIT = "normal 1mb 0 0"
SLACK_MB = 30


def whole_database(layout):
    """docs/clients.md, "On the port of a core": each core answers for its own keys, so their sum is all keys."""
    layout.ask([("FLUSHALL",), *(("SET", number, 1) for number in range(KEYS_COUNT))])
    places = {"main port": [None]}
    if layout.entry is layout.leader and layout.entry.cores > 1:
        places["sum of the ports of cores"] = [home.port for home in layout.homes]
    for place, ports in places.items():
        for way in WAYS:
            # docs/scripts.md: on the port of a core, a script still sees the keys of all cores.
            expected = KEYS_COUNT * (len(ports) if way in SCRIPTS else 1)
            for words, count in COUNTS.items():
                found = 0
                for port in ports:
                    with layout.connect(port) as client:
                        found += count(plain(way(client, [Call(None, [it.encode() for it in words], [])])[0]))
                if found != expected:
                    yield difference(layout, f"{place}, {way.__name__}", " ".join(words), "keys", expected, found)


def _peak_mb(node):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text())[1]) >> 10


def _huge_calls(layout, first, second):
    """Each repeats one value. Those with two keys have them on the two homes."""
    ids, text, other, document, fields, members = (first.tag + b"ids", second.tag + b"text1", first.tag + b"none",
                                                   second.tag + b"json", second.tag + b"hash", second.tag + b"set")
    layout.ask([("FLUSHALL",), ("RPUSH", ids, *[1] * REPEATS), ("SET", text, VALUE), ("HSET", fields, "f", VALUE),
                ("JSON.SET", document, "$", f'"{VALUE}"'), ("SADD", members, VALUE)])
    return [Call(None, words, []) for words in (
        [b"SORT", ids, "BY", "nosort", "GET", text[:-1] + b"*"], [b"MGET", other, *[text] * REPEATS],
        [b"JSON.MGET", other, *[document] * REPEATS, "$"], [b"HMGET", fields, *["f"] * REPEATS],
        [b"SRANDMEMBER", members, -REPEATS])]


def _outcome(layout, way, call):
    """Whether the reply is sent, and by how many MB the peak of a node's memory grows."""
    for node in layout.nodes:
        pathlib.Path(f"/proc/{node.pid}/clear_refs").write_text("5")   # resets the peak
    before = list(map(_peak_mb, layout.nodes))
    with layout.connect() as client:
        try:
            ending = "given up" if way(client, [call])[0].is_error() else "sent"
        except Closed:
            ending = "given up"
    return ending, max(_peak_mb(node) - mb for node, mb in zip(layout.nodes, before))


def _limit(layout, limit):
    for observer in layout.observers:
        assert eventually(lambda: not observer.call("CONFIG", "SET", "client-output-buffer-limit", limit).is_error())


def huge_replies(layout):
    """docs/memory.md: a reply is given up at the limit, on whichever core or node it is built.

    What a script's command answers goes to the script, so that limit does not hold for it.
    """
    _limit(layout, LIMIT)
    for at in sorted({min(1, len(layout.homes) - 1), len(layout.homes) - 1}):
        for call in _huge_calls(layout, layout.homes[0], layout.homes[at]):
            for way in (it for it in WAYS if it not in SCRIPTS):
                ending, grown_mb = _outcome(layout, way, call)
                if ending != "given up" or grown_mb > SLACK_MB:
                    yield difference(layout, f"{way.__name__}, keys on homes 0 and {at}", call.words[0].decode(), "huge reply",
                                     f"given up, at most {SLACK_MB} MB more", f"{ending}, {grown_mb} MB more")
    _limit(layout, "normal 1gb 0 0")
