#!/usr/bin/python3
"""Plants the faults of plants.toml, and plays seeds with them.

    plants.py copy DIR                      write the changed copies of the server's files
    plants.py find SIM PLANT --seeds A..B   one seed must show the plant's symptom
    plants.py count SIM PLANT --seeds A..B  how many do, and what the others show

`--table FILE` in front of the verb names another table than the one beside this script.
GF_FIRST_SEEDS has a seed for each episode, which `find` tries first. tools/test sets it.
"""
import argparse
import collections
import os
import re
import signal
import subprocess
import sys
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
PLANTS = {}
PATIENCE_S = 60  # of CPU time for one seed; a fault may make the server loop
EDIT = r"@ (\S+) (\w+)\n- (.+)\n((?:\+ .+\n)*)"


def locate(source, function, old):
    """Where `old` begins; None unless the function has it exactly once."""
    body = re.search(rf"^\w[^\n]*\b{function}\([^;{{]*(\{{.*?^\}})", source, re.M | re.S)
    if not body or body[1].count(old) != 1:
        return None
    return body.start(1) + body[1].index(old)


def brackets(name, old, new):
    """What to put before and after `old`, so that `new` runs instead when the plant is chosen."""
    if old.endswith(";"):
        return f'{{ if (!sim_is_planted("{name}")) {{ ', f" }} else {{ {new} }} }}"
    return f'(!sim_is_planted("{name}") ? (', f") : ({new}))"


def insertions():
    """For each file, the text to insert at each offset."""
    files = collections.defaultdict(lambda: collections.defaultdict(str))
    for name, plant in PLANTS.items():
        if not re.fullmatch(f"(?:{EDIT})+", plant["patch"]):
            sys.exit(f"plants.toml: {name}: the patch is malformed")
        for path, function, old, added in re.findall(EDIT, plant["patch"]):
            start = locate((ROOT / path).read_text("utf-8"), function, old)
            if start is None:
                sys.exit(f"plants.toml: {name}: {function}() in {path} must have this once: {old}")
            before, after = brackets(name, old, " ".join(line[2:] for line in added.splitlines()))
            files[path][start] = before + files[path][start]
            files[path][start + len(old)] += after
    return files


def copy(options):
    for path, texts in insertions().items():
        source = (ROOT / path).read_text("utf-8")
        for offset in sorted(texts, reverse=True):
            source = source[:offset] + texts[offset] + source[offset:]
        source = f'#include "sim/cluster/plants/planted.h"\n#line 1 "{path}"\n{source}'
        target = options.dir / path
        if not target.exists() or target.read_text("utf-8") != source:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_text(source, "utf-8")


def episodes(options):
    named = PLANTS[options.plant]["episode"]
    return [named] if isinstance(named, str) else named


def commands(options, episode):
    first, last = map(int, options.seeds.split(".."))
    favorites = dict(zip(episodes(options), os.environ.get("GF_FIRST_SEEDS", "").split(",")))
    for seed in sorted(range(first, last + 1), key=lambda seed: str(seed) != favorites.get(episode)):
        yield [options.sim, "--seed", str(seed), "--episode", *episode.split()]


def failure(command, plant):
    """What the run says when it fails; empty when it passes."""
    run = subprocess.run(["prlimit", f"--cpu={PATIENCE_S}:", "--core=0", *command], capture_output=True,
                         env={**os.environ, "SIM_PLANT": plant}, errors="replace")
    if run.returncode == -signal.SIGXCPU:
        return "the run does not end"
    return "" if run.returncode == 0 else run.stderr.partition("\n")[0] or "the server has crashed"


def findings(options, episode):
    """Yields the runs that show the symptom, and that pass without the plant."""
    for command in commands(options, episode):
        if said := failure(command, options.plant):
            fits = re.search(PLANTS[options.plant]["symptom"], said) and not failure(command, "")
            print(f"SIM_PLANT={options.plant}", *command)
            print(f"  found by seed {command[2]}:" if fits else "  passed over:", said, flush=True)
            if fits:
                yield command


def find(options):
    if not all(any(findings(options, episode)) for episode in episodes(options)):
        sys.exit("the planted fault was not found")


def count(options):
    for episode in episodes(options):
        found = list(findings(options, episode))
        print(f"{episode}: found by {len(found)} of the seeds {options.seeds}")


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--table", type=Path, default=HERE / "plants.toml")
    verbs = parser.add_subparsers(required=True)
    for action in copy, find, count:
        verb = verbs.add_parser(action.__name__)
        verb.set_defaults(action=action)
        if action is copy:
            verb.add_argument("dir", type=Path)
        else:
            verb.add_argument("sim")
            verb.add_argument("plant")
            verb.add_argument("--seeds", required=True)
    options = parser.parse_args()
    PLANTS.update(tomllib.loads(options.table.read_text("utf-8")))
    if options.action is not copy and options.plant not in PLANTS:
        parser.error(f"the plants are: {' '.join(PLANTS)}")
    options.action(options)


if __name__ == "__main__":
    main()
