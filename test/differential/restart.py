#!/usr/bin/python3
"""Random commands of every kind to a server that keeps its data, and that ends and starts again now
and then: what was there before is there afterwards, to the last detail.

    restart.py --server build/release/gofish                       one minute, a fresh seed
    restart.py --server … --cores 2 --seeds 7 --streams 1000       by hand, long
    restart.py --server … --copies                                 a spread cluster of four nodes

Each seed has a server of its own, which lives for several generations: some streams are played, it
is killed (or ends politely), starts again on what it left, and goes on. Every second generation
waits for the disk (`sync`). Now and then go-fish writes its log anew (BGSAVE), in the middle of
everything; with files as small as can be, the next start finds nothing older. A difference is printed
with the requests of its generation that name the key; the whole seed repeats it.

With --copies, the data is compared after the loss of one node, and again after all have ended.
"""

import argparse
import itertools
import os
import random
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import streams                                        # noqa: E402
from commands_dump import DUMPED, dumps               # noqa: E402
from compare import libraries                         # noqa: E402
from players import reader                            # noqa: E402
from subject import Copies                            # noqa: E402
from support import durable, resp, seeds              # noqa: E402
from support.server import Server, ServerFailed, binary_from, flavour_of   # noqa: E402

GENERATION = 5      # streams
DATABASES = 16
SHOWN_KEYS, SHOWN_REQUESTS, SHOWN = 5, 30, 800   # of a difference; SHOWN characters of a value
WAITER, BRINGER = streams.CONNECTIONS, streams.CONNECTIONS + 1

# The server's own commands change no data, and some of them would stop the log.
FAMILIES = tuple(name for name in streams.FAMILIES if name != "server")

# Redis does not write down: the key that BITFIELD makes when all of its operations overflow.
UNWRITTEN_IN_REDIS = frozenset([b"BITFIELD"])

# In a stream's description: when somebody last asked, and how it lies in memory.
PASSING = {b"seen-time", b"active-time", b"idle", b"inactive", b"radix-tree-keys",
           b"radix-tree-nodes"}

# Redis does not always write down how many entries a group has read, and who found nothing to read.
PASSING_IN_REDIS = PASSING | {b"entries-read", b"lag", b"consumers"}

# What somebody waits for, never long, and how it comes.
WAITS = [
    ([b"BLPOP", b"l1", b"l2", b"0.2"], [b"RPUSH", b"l1", b"a", b"b"]),
    ([b"BLMOVE", b"l2", b"l3", b"LEFT", b"RIGHT", b"0.2"], [b"LPUSH", b"l2", b"a"]),
    ([b"BLMOVE", b"l3", b"{t}l", b"RIGHT", b"LEFT", b"0.2"], [b"RPUSH", b"l3", b"a", b"b", b"c"]),
    ([b"BRPOPLPUSH", b"jobs", b"l4", b"0.2"], [b"RPUSH", b"jobs", b"job:0001"]),
    ([b"BLMPOP", b"0.2", b"2", b"l3", b"l4", b"LEFT", b"COUNT", b"2"], [b"RPUSH", b"l4", b"a", b"b"]),
    ([b"BZPOPMIN", b"z1", b"z2", b"0.2"], [b"ZADD", b"z2", b"1", b"a", b"2", b"b"]),
    ([b"BZMPOP", b"0.2", b"1", b"z3", b"MAX"], [b"ZADD", b"z3", b"1", b"a", b"2", b"b"]),
    ([b"XREADGROUP", b"GROUP", b"waiting", b"new", b"BLOCK", b"200", b"STREAMS", b"x1", b">"],
     [b"XADD", b"x1", b"*", b"field", b"value"]),
]


def options():
    binary, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description="compare a server's data with what it was before",
                                     usage="restart.py [--server PATH] [options]")
    parser.add_argument("--cores", type=int, default=1)
    seeds.add_options(parser, "stream")
    parser.add_argument("--steps", type=int, default=streams.STEPS, help="steps of a stream")
    parser.add_argument("--newer", action="store_true", help="with commands that Redis 7.0 lacks")
    parser.add_argument("--scripts", action="store_true", help="with scripts and functions")
    parser.add_argument("--copies", action="store_true", help="a spread cluster with three copies")
    parser.add_argument("--option", action="append", default=[], help="passed on to the server")
    settings = parser.parse_args(rest)
    settings.binary = binary
    seeds.settle(settings)
    return settings


def in_transactions(stream, chooser):
    """The stream, some of its pipelines as transactions, and connections in other databases."""
    for connection in range(streams.CONNECTIONS):
        yield streams.Step(connection, ((b"SELECT", b"%d" % chooser.choice([0, 0, 1, 2])),))
    for step in stream:
        if len(step.requests) > 1 and step.requests[0] != (b"MULTI",) and chooser.random() < 0.5:
            step = step._replace(requests=((b"MULTI",), *step.requests, (b"EXEC",)))
        yield step


class Generation:
    """Streams played to a server between one start and the next. Replies are read, not judged."""

    def __init__(self, server):
        self.server = server
        self.clients = {}
        self.payload = b""     # what the last DUMP answered
        self.requests = []

    def play(self, stream, chooser):
        for step in in_transactions(stream, chooser):
            if chooser.random() < 0.1:
                self._wait(b"%d" % chooser.randrange(3), *chooser.choice(WAITS))
            if chooser.random() < 0.05 and self.server.flavour == "gofish":
                self._call(BRINGER, (b"BGSAVE",))
            self._send(step.connection, step.requests)
            for words in step.requests:
                self._read(step.connection, words)
            time.sleep(step.pause_ms / 1000)

    def _wait(self, database, waiting, coming):
        """One connection waits, another brings what it waits for."""
        for connection in (WAITER, BRINGER):
            self._call(connection, (b"SELECT", database))
        if waiting[0] == b"XREADGROUP":
            self._call(BRINGER, (b"XGROUP", b"CREATE", b"x1", b"waiting", b"$", b"MKSTREAM"))
        self._send(WAITER, [waiting])
        self._call(BRINGER, coming)
        self._read(WAITER, waiting)

    def _call(self, connection, words):
        self._send(connection, [words])
        self._read(connection, words)

    def _send(self, connection, requests):
        if connection not in self.clients:
            self.clients[connection] = self.server.client()
        filled = [tuple(self.payload if word == DUMPED else word for word in words)
                  for words in requests]
        self.requests += [(connection, words) for words in filled]
        self.clients[connection].send_raw(b"".join(map(resp.encode, filled)))

    def _read(self, connection, words):
        reply = self.clients[connection].read()
        if dumps(words) and reply.kind == "$" and reply.value:
            self.payload = reply.value

    def naming(self, key):
        """The last requests that name the key, as one types them, with their connections."""
        return [f"  {connection} > {streams.line(words)}" for connection, words in self.requests
                if key in words][-SHOWN_REQUESTS:]

    def close(self):
        for client in self.clients.values():
            client.close()


def lasting(value, passing):
    """The value without what passes."""
    if isinstance(value, dict):
        return {key: lasting(item, passing) for key, item in value.items() if key not in passing}
    return [lasting(item, passing) for item in value] if isinstance(value, list) else value


def names(client):
    """All keys of the database. SCAN removes those whose time is over, too, where KEYS only hides
    them from us, but not from DEBUG DIGEST."""
    found, cursor = set(), b"0"
    while True:
        cursor, keys = resp.plain(client.call("SCAN", cursor, "COUNT", 1000))
        found.update(keys)
        if cursor == b"0":
            return sorted(found)


def data(server):
    """(database, key) -> everything about it; the server's digest of that; the libraries."""
    found = {}
    passing = PASSING if server.flavour == "gofish" else PASSING_IN_REDIS
    with server.client() as client:
        client.call("HELLO", "3")
        for database in range(DATABASES):
            client.call("SELECT", database)
            for key in names(client):
                kind = client.call("TYPE", key).value
                questions = [reader(kind, key), (b"PEXPIRETIME", key),
                             (b"DEBUG", b"DIGEST-VALUE", key)]
                if server.flavour == "gofish":   # Redis reads another form from its files
                    questions.append((b"OBJECT", b"ENCODING", key))
                value, *rest = map(resp.plain, client.pipeline(questions))
                value = sorted(value) if kind == b"set" else lasting(value, passing)
                found[database, key] = (kind, value, *rest)
        return (found, client.call("DEBUG", "DIGEST").value,
                libraries(client.call("FUNCTION", "LIST", "WITHCODE")))


def difference(before, after, generation):
    """What is not as it was, in lines; "" when all is."""
    (keys, digest, functions), (keys_after, digest_after, functions_after) = before, after
    changed = sorted(at for at in keys.keys() | keys_after.keys()
                     if keys.get(at) != keys_after.get(at))
    lines = []
    for database, key in changed[:SHOWN_KEYS]:
        texts = [repr(found.get((database, key))) for found in (keys, keys_after)]
        start = max(0, len(os.path.commonprefix(texts)) - SHOWN // 4)
        lines += [f"database {database}, key {streams.line([key])}",
                  f"  before: {texts[0][start:start + SHOWN]}",
                  f"  after:  {texts[1][start:start + SHOWN]}", *generation.naming(key)]
    if len(changed) > SHOWN_KEYS:
        lines.append(f"and {len(changed) - SHOWN_KEYS} more keys")
    if not changed and digest != digest_after:
        lines.append(f"DEBUG DIGEST was {digest}, and is {digest_after}")
    if functions != functions_after:
        lines += ["FUNCTION LIST", f"  before: {functions}", f"  after:  {functions_after}"]
    return "\n".join(lines)


class Run:
    def __init__(self, settings):
        self.settings = settings
        self.choice = streams.Choice(FAMILIES, frozenset() if flavour_of(settings.binary) == "gofish"
                                     else UNWRITTEN_IN_REDIS, settings.scripts, compared=False)
        if settings.newer:
            self.choice = self.choice._replace(families=("redis_data", "valkey_data", "redis_fields",
                                                         "stream_queues", "strings", "zsets", "geo"))
        self.streams_count = self.restarts_count = self.keys_count = 0

    def options(self, number):
        level = durable.LEVELS[number % len(durable.LEVELS)]
        small = ["--durability-segment-size", "64kb"]
        return level, [*durable.options(self.settings.binary, level),
                       *(small if flavour_of(self.settings.binary) == "gofish" else []),
                       *self.settings.option]

    def play(self, seed, indexes):
        """All generations of a seed; gives what went wrong, or ""."""
        chooser = random.Random(seed)
        level, chosen = self.options(0)
        kind = Copies if self.settings.copies else Server
        with kind(self.settings.binary, *chosen, cores=self.settings.cores) as server:
            for number in itertools.count(1):
                part = list(itertools.islice(indexes, GENERATION))
                if not part:
                    return ""
                generation = Generation(server)
                for index in part:
                    stream = streams.build(f"{seed}:{index}", self.settings.steps, None,
                                           self.choice)
                    generation.play(stream, chooser)
                generation.close()
                before = data(server)
                if self.settings.copies:
                    time.sleep(durable.lost_seconds_max(server, level))
                    server.kill_one(chooser)
                    if told := difference(before, data(server), generation):
                        return f"after the loss of a node with {level}, generation {number}\n{told}"
                polite = chooser.random() < 0.25
                if polite:
                    server.end()
                else:
                    time.sleep(durable.lost_seconds_max(server, level))
                    server.kill()
                ended = f"{'SIGTERM' if polite else 'kill -9'} with {level}"
                level, chosen = self.options(number)
                server.restart(*chosen)
                told = difference(before, data(server), generation)
                self.streams_count += len(part)
                self.restarts_count += 1
                self.keys_count += len(before[0])
                if told:
                    return f"after {ended}, generation {number}\n{told}"

    def run(self):
        """Give the number of seeds that failed."""
        settings, failures = self.settings, 0
        deadline = time.monotonic() + (settings.seconds or float("inf"))
        series = seeds.series(settings, lambda: time.monotonic() >= deadline)
        for seed, numbered in itertools.groupby(series, lambda pair: pair[0]):
            try:
                told = self.play(seed, (index for _, index in numbered))
            except (ServerFailed, OSError, resp.Closed, resp.Malformed) as broken:
                told = f"{type(broken).__name__}: {broken}"
            if told:
                failures += 1
                print(f"\nDIFFERENCE with --seeds {seed} --cores {settings.cores}"
                      f"{' --copies' * settings.copies}: {told}\n", flush=True)
        print(f"{self.streams_count} streams, {self.restarts_count} restarts, {self.keys_count} "
              f"keys compared, {failures} differences")
        return failures


def main():
    settings = options()
    print(f"seeds {','.join(settings.seeds)}: {settings.binary} --cores {settings.cores}",
          flush=True)
    sys.exit(1 if Run(settings).run() else 0)


if __name__ == "__main__":
    main()
