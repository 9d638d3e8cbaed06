#!/usr/bin/python3
"""Two sites take random writes through cuts, kill -9, rewrites, joins and drains, and end equal.

A seed chooses the writes and the order of the faults, but not the timing.
"""

import argparse
import os
import random
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from site_load import Load                         # noqa: E402
from site_nodes import Site, cut, link             # noqa: E402
from spread_nodes import share                     # noqa: E402
from support import seeds                          # noqa: E402
from support.fixture import eventually             # noqa: E402
from support.server import binary_from             # noqa: E402

LAYOUTS = ("node", "leader", "spread")
NODES_MAX = 5


def lose_messages(load, site):
    with cut(site):
        load.advance()
        site.gateway.reset()


def crash(load, site):
    victim = site.leader()
    victim.kill()
    if len(site.nodes) > 1:
        load.advance()
    victim.start()


def rewrite_and_crash_all(load, site):
    for node in site.nodes:
        node.call("BGREWRITEAOF")   # one may be running already
    load.advance()
    site.restart()


def drop_hints(load, site):
    """Its partner cannot call it, and has no room for hints."""
    partner, = (it for it in load.sites if it is not site)
    with cut(site):
        partner.ask("CONFIG", "SET", "hints-max-size", "2kb")
        load.advance(60)
        partner.ask("CONFIG", "SET", "hints-max-size", 0)


def join_and_drain(load, site):
    if len(site.nodes) < NODES_MAX:
        joined = site.servers.add()
        assert eventually(lambda: share(joined) > 0, 120), "the new node gets no partition"
    drained = site.nodes[1]
    assert eventually(lambda: not drained.call("CLUSTER", "DRAIN").is_error(), 60)
    assert eventually(lambda: share(drained) == 0, 120), "the drain does not end"
    load.advance()
    assert eventually(lambda: not drained.call("CLUSTER", "DRAIN", "CANCEL").is_error(), 60)


def suffer(load, draw):
    """Each fault once at each site, and half of them during a cut."""
    faults = [(fault, site) for site in load.sites for fault in (lose_messages, crash, rewrite_and_crash_all)]
    faults += [(join_and_drain, site) for site in load.sites if site.layout == "spread"]
    faults += [(drop_hints, site) for site in load.sites]
    for fault, site in draw.sample(faults, len(faults)):
        unreachable = draw.choice(((), load.sites))
        print(f"{site.layout}: {fault.__name__}{' during a cut' if unreachable else ''}", flush=True)
        with cut(*unreachable):
            load.advance()
            fault(load, site)
            site.wait_ready()
        load.advance()


def play(program, settings, seed):
    draw = random.Random(seed)
    first, second = (Site(it, "--durability", settings.durability, program=program) for it in settings.layouts)
    with first, second:
        first.ask_all([("HSET", f"s:{i}:hash:0", "a", 1, "old", 2) for i in range(100)])
        link(first, second, "ALLOW-RACES")
        end = time.monotonic() + settings.seconds
        with Load((first, second), seed) as load:
            suffer(load, draw)
            while time.monotonic() < end:
                suffer(load, draw)
        print(f"seed {seed}: {load.check(settings.durability == 'sync')}")


def main():
    program, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--layouts", nargs=2, choices=LAYOUTS, default=LAYOUTS[1:])
    parser.add_argument("--durability", choices=("sync", "async"), default="sync")
    parser.add_argument("--seeds", type=seeds.parse, default=[seeds.fresh()], metavar="A..B,C")
    parser.add_argument("--seconds", type=float, default=0, help="repeat the faults for at least so long")
    settings = parser.parse_args(rest)
    for seed in settings.seeds:
        print(f"seed {seed}", flush=True)
        play(program, settings, seed)


if __name__ == "__main__":
    main()
