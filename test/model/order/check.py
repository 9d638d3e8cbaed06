#!/usr/bin/python3
"""Plays random schedules of the rules in README.md, and then each planted fault."""

import argparse
import sys

from checker import Checker
from faults import FAULTS
from node import Node

FAULT_SEEDS = 5000


def seed_range(text):
    first, _, last = text.partition("..")
    seeds = range(int(first), int(last or first) + 1)
    if not seeds:
        raise ValueError(text)
    return seeds


def symptom(seed, fault):
    return Checker(Node(seed, fault).play()).symptom()


def show(seed, fault):
    history = Node(seed, fault).play()
    print(f"seed {seed}, {'sync' if history.is_sync else 'async'}: {Checker(history).symptom()}")
    for m in history.commands:
        seen = {key: s.version if s.exists else f"{s.version} gone" for key, s in m.seen.items()}
        print(f"{m.id:3} connection {m.connection} {m.kind} {list(m.keys)}: steps {m.sent}.."
              f"{m.answered}, time {m.time}, {m.outcome}, saw {seen}, wrote {list(m.writes)}")
    print("events (id, key):", [(command.id, key) for _, command, key in history.events])
    for step, kept in history.crashes:
        print(f"a crash at step {step} keeps (id, key):", sorted(kept))


def is_noticed(fault):
    rule, expected, likely = FAULTS[fault]
    for seed in (likely, *range(1, FAULT_SEEDS + 1)):
        if symptom(seed, fault) == expected:
            print(f"rule {rule}, {fault}: {expected}, seed {seed}", flush=True)
            return True
    print(f"rule {rule}, {fault}: FAILED, no seed shows that {expected}", flush=True)
    return False


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=seed_range, default="1..2000", metavar="A..B")
    parser.add_argument("--fault", choices=FAULTS, metavar="NAME", help="one fault of faults.py")
    parser.add_argument("--show", type=int, metavar="SEED", help="print the history of one seed")
    options = parser.parse_args()
    if options.show is not None:
        return show(options.show, options.fault)
    if options.fault:
        return not is_noticed(options.fault)
    for seed in options.seeds:
        if found := symptom(seed, None):
            return f"seed {seed}: {found}; see --show {seed}"
    noticed = sum(map(is_noticed, FAULTS))
    print(f"{len(options.seeds)} seeds are right; {noticed} of {len(FAULTS)} faults are noticed")
    return noticed < len(FAULTS)


if __name__ == "__main__":
    sys.exit(main())
