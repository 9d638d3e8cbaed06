#!/usr/bin/python3
"""Random commands of every kind to a Redis or Valkey that go-fish follows. After each stream, and
after a restart of go-fish, both must hold the same.

    followed.py --server build/release/gofish --reference valkey-server --seeds 7 --streams 1000

A server's stream does not carry all of its state. So a key may also be as on a replica of its own kind.
"""

import argparse
import itertools
import os
import random
import re
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import streams                                                           # noqa: E402
from players import reader                                               # noqa: E402
from restart import DATABASES, PASSING, Generation, lasting, names       # noqa: E402
from support import following, rdb_keys, resp, seeds                     # noqa: E402
from support.fixture import eventually                                   # noqa: E402
from support.server import Server, binary_from, release_of               # noqa: E402

LEFT_OUT = PASSING | rdb_keys.UNSTEADY
READ_COUNTERS = {b"entries-read", b"lag"}   # an accepted difference from newer servers


def options():
    binary, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cores", type=int, default=1)
    parser.add_argument("--reference", default="redis-server")
    seeds.add_options(parser, "stream")
    settings = parser.parse_args(rest)
    settings.binary = binary
    seeds.settle(settings)
    return settings


def value_of(client, key, has_field_expiry):
    kind = client.call("TYPE", key).value
    if kind == b"none":
        return None
    value, expiry = map(resp.plain, client.pipeline([reader(kind, key), (b"PEXPIRETIME", key)]))
    if kind == b"set":
        value = sorted(value)
    elif kind == b"zset":
        value = [(member, float(score)) for member, score in value]
    elif kind == b"hash" and has_field_expiry:
        expiry = expiry, client.call("HPEXPIRETIME", key, "FIELDS", len(value), *sorted(value))
    return kind, lasting(value, LEFT_OUT | READ_COUNTERS if has_field_expiry else LEFT_OUT), expiry


def data(server, has_field_expiry):
    found = {}
    with server.client() as client:
        client.call("HELLO", "3")
        for database in range(DATABASES):
            client.call("SELECT", database)
            found.update({(database, key): value_of(client, key, has_field_expiry) for key in names(client)})
    return found


def difference(server, source, twin, generation):
    with source.client() as client:
        has_field_expiry = rdb_keys.knows(client, "HPEXPIRETIME")
        client.call("PUBLISH", "catch", "up")
        eventually(lambda: client.call("WAIT", 2, 100).value == 2
                   or following.info(server)["source_state"] == "stopped", following.WAIT_S)
    if failed := re.match(r"'\S+ (.*)' has failed.*", following.info(server)["source_error"]):
        return "\n".join([failed[0], *generation.naming(failed[1].encode())])
    following.wait_for(server, state="following")
    ours, *theirs = (data(it, has_field_expiry) for it in (server, source, twin))
    for at in sorted(ours.keys() | theirs[0].keys()):
        if all(ours.get(at) != it.get(at) for it in theirs):
            texts = [repr(it.get(at)) for it in (ours, *theirs)]
            start = max(0, len(os.path.commonprefix(texts)) - 200)
            return "\n".join([f"{at} on go-fish, the source, and its own replica",
                              *(text[start:start + 600] for text in texts), *generation.naming(at[1])])
    return ""


def play(settings, seed, indexes):
    families = [name for name in streams.families_of(*release_of(settings.reference))
                if name not in ("server", "clients")]
    unlike = [b"PFCOUNT"]   # go-fish does not store the count in the string
    if release_of(settings.reference)[1] > (7, 0):
        unlike.append(b"LSET")   # they take the index -2^63
    choice = streams.Choice(tuple(families), frozenset(unlike), compared=False)
    with (following.start_source(settings.reference) as source,
          Server(settings.reference, "--replicaof", "127.0.0.1", source.port) as twin,
          Server(settings.binary, cores=settings.cores) as server):
        following.follow(server, source)
        for index in indexes:
            generation = Generation(source)
            generation.play(streams.build(f"{seed}:{index}", choice=choice._replace(scripts=index % 4 == 3)),
                            random.Random(index))
            generation.close()
            if all(told := difference(server, source, twin, generation) for _ in range(3)):   # keys may expire
                sys.exit(f"seed {seed}, stream {index}: {told}")
        server.end()
        server.restart()
        if all(told := difference(server, source, twin, generation) for _ in range(3)):
            sys.exit(f"seed {seed}, from a snapshot: {told}")


if __name__ == "__main__":
    chosen = options()
    deadline = time.monotonic() + (chosen.seconds or float("inf"))
    series = seeds.series(chosen, lambda: time.monotonic() >= deadline)
    for one, numbered in itertools.groupby(series, lambda pair: pair[0]):
        play(chosen, one, (index for _, index in numbered))
