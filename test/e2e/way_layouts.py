"""Running nodes as every_way.py sees them: where keys go, what keys hold at first, and the counters."""

import collections
import functools
import itertools
import re
from binascii import crc_hqx
from typing import NamedTuple

from spread_nodes import info
from support import resp
from support.resp import plain
from way_examples import LIBRARY, SAMPLES, SCRIPT, Example, Key

OPTIONS = ("--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", 0, "--lfu-decay-time", 0, "--pin-cores", "no",
           "--enable-debug-command", "yes", "--cluster-enabled", "yes", "--partitions", 16, "--databases", 4)
BUNDLE = 6   # calls in one transaction or script
OWN_CALLS = re.compile(r"cmdstat_(info|hints\|\w+|ts\._\w+) calls")   # of this test, and of the server behind a feed or a rule


class Call(NamedTuple):
    """An example with real keys."""
    example: Example
    words: list
    keys: list


class Home(NamedTuple):
    """A core of a node, and a hash tag whose keys it owns."""
    port: int
    tag: bytes


@functools.cache
def _sample(kind):
    return [line.encode().split() for line in SAMPLES[kind]]


class Layout:
    """Clients talk to `entry`. `leader` prepares and inspects the keys."""

    def __init__(self, name, nodes, leader=None, entry=None, is_spread=False, has_log=True):
        self.name, self.nodes, self.is_spread, self.has_log = name, nodes, is_spread, has_log
        self.leader = leader or nodes[0]
        self.entry = entry or self.leader
        self.admin = self.leader.client(60)
        self.observers = [node.client(60) for node in nodes]
        self.homes = self._find_homes()
        *_, payload, _, chunk, _ = self.ask([
            ("SCRIPT", "LOAD", SCRIPT), ("FUNCTION", "LOAD", "REPLACE", LIBRARY), ("SET", "a", 1), ("DUMP", "a"),
            ("BF.ADD", "b", 1), ("BF.SCANDUMP", "b", 0), ("FLUSHALL",)])
        self.fillers = {b"%script": SCRIPT, b"%payload": payload, b"%chunk": chunk[1], b"%port": self.leader.port}

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        for client in self.admin, *self.observers:
            client.close()

    def ask(self, requests):
        replies = self.admin.pipeline(requests)
        errors = [(words, reply) for words, reply in zip(requests, replies) if reply.is_error()]
        assert not errors, f"{self.name}: {errors[:3]}"
        return [plain(reply) for reply in replies]

    def _find_homes(self):
        tags = {}
        for first, last, (_, port, *_), *_ in plain(self.admin.call("CLUSTER", "SLOTS")):
            names = (b"t%04d" % number for number in itertools.count())
            tags.setdefault(port, next(it for it in names if first <= crc_hqx(it, 0) % 16384 <= last))
        assert len(tags) == sum(node.cores for node in (self.nodes if self.is_spread else [self.leader])), tags
        return [Home(port, b"{%s}" % tag) for port, tag in sorted(tags.items())]

    def serves(self, example):
        if example.name == "debug|digest-value":   # it is there to look at a follower's own copy, which lags
            return self.entry is self.leader
        # docs/coordination.md and docs/layouts.md: a cache has no log, and so no trees and no sites.
        return self.has_log or not example.name.startswith(("rev.", "site."))

    def homes_of(self, node):
        return [home for home in self.homes if node.port <= home.port <= node.port + node.cores]

    def connect(self, port=None):
        return resp.Client(port, timeout=60) if port else self.entry.client(60)

    def prepare(self, numbered, is_apart=False, homes=None):
        """Gives each example keys of its own. Either neighbours have different homes, or a bundle has one."""
        homes = homes or self.homes
        names, requests, ends = [], [], []
        for number, example in numbered:
            keys = [homes[(number + at if is_apart else number // BUNDLE) % len(homes)].tag + b"%d:%d:1" % (number, at)
                    for at in range(len(example.keys()))]
            for name, key in zip(keys, example.keys()):
                requests += [[name if word == b"@" else word for word in line] for line in _sample(key.kind)]
            if example.name == "ts.deleterule" and all(key.kind == "series" for key in example.keys()):
                requests.append(["TS.CREATERULE", *keys, "AGGREGATION", "sum", 10])
            names.append(keys)
            ends.append(len(requests))
        replies = self.ask([("FLUSHALL",), *requests])
        calls = []
        for (_, example), keys, end in zip(numbered, names, ends):
            fillers = {**self.fillers, b"%revision": replies[end - 1], b"%lease": replies[end]}   # those of a tree
            left = iter(keys)
            words = [fillers.get(word, word) if not isinstance(word, Key)
                     else next(left)[:-1] + b"*" if word.is_pattern else next(left) for word in example.words]
            calls.append(Call(example, words, keys))
        return calls

    def counters(self):
        """Summed over the nodes."""
        sums = collections.Counter()
        for observer in self.observers:
            for line in observer.call("INFO", "stats", "commandstats", "errorstats").value.decode().split():
                name, _, text = line.partition(":")
                if name in ("keyspace_hits", "keyspace_misses", "total_error_replies"):
                    sums[name] += int(text)
                elif name.startswith(("cmdstat_", "errorstat_")):
                    for field, count in (it.split("=") for it in text.split(",") if "usec" not in it):
                        sums[f"{name} {field}"] += int(count)
        return collections.Counter({name: count for name, count in sums.items() if not OWN_CALLS.fullmatch(name)})

    def has_hints(self):
        return any(info(it, "hints").get("hints_keys", "0") != "0" for it in self.observers)
