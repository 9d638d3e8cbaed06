#!/usr/bin/python3
"""Searches all states of joint.pml with spin: as it is, and then with each planted fault."""

import argparse
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

MODEL = pathlib.Path(__file__).with_name("joint.pml")
WRONG, TORN, STUCK = "a key shows what does not count", "a read is torn", "a key is locked for ever"
SYMPTOMS = {
    "abort_without_undo": WRONG,
    "guest_revived": WRONG,
    "guest_waits_for_ever": STUCK,
    "keeps_early": WRONG,
    "aborts_on_timeout": WRONG,
    "ask_without_fence": WRONG,
    "ask_sees_uncommitted": WRONG,
    "ask_without_check": WRONG,
    "forgets_other_origin": WRONG,
    "forgets_on_uncommitted": WRONG,
    "restates_own_only": WRONG,
    "checks_with_lock": TORN,
}


def search(plant, options):
    """Returns the symptom or None, and how many states were visited."""
    defines = [f"-DPLANT={plant}", f"-DPARTITIONS={options.partitions}",
               f"-DFAILOVERS={options.failovers}"]
    with tempfile.TemporaryDirectory(prefix="gofish-model-") as folder:
        def run(*words):
            return subprocess.run(words, cwd=folder, check=True, text=True,
                                  stdout=subprocess.PIPE).stdout

        shutil.copy(MODEL, folder)
        run("spin", *defines, "-a", MODEL.name)
        run("cc", "-w", "-O1" if plant == "NONE" else "-O0", "-DSAFETY", "-DNOREDUCE", "pan.c")
        report = run("./a.out")
        states = int(float(re.search(r"(\S+) states, stored", report)[1]))
        if "errors: 0" in report:
            assert not re.search("not completed|depth too small", report), report
            return None, states
        trail = run("spin", *defines, "-t", MODEL.name)
        found = re.search(r"FOUND (.*)", trail)
        return found[1] if found else report, states


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("plants", nargs="*", default=["NONE", *SYMPTOMS], help="or NONE")
    parser.add_argument("--partitions", type=int, choices=(2, 3), default=2)
    parser.add_argument("--failovers", type=int, default=3)
    options = parser.parse_args()
    failures = 0
    for plant in options.plants:
        symptom, states = search(plant, options)
        is_expected = symptom == SYMPTOMS.get(plant)
        print(f"{plant}: {symptom or 'clean'}, {states} states{'' if is_expected else ': FAILED'}",
              flush=True)
        failures += not is_expected
    return failures > 0


if __name__ == "__main__":
    sys.exit(main())
