"""Runs tests, after building the programs that they need.

    tools/test                    a part of every kind of test, in one build: at most 10 minutes
    tools/test --sample           the rest of the gate: as many other tests as fit its budget
    tools/test --thorough [PART]  all other tests, in four builds; a part takes under 40 minutes
    tools/test ring               the tests that match, in the debug build if it has them
    tools/test --preset asan      every test that this build has; with a pattern, those that match
    tools/test --list ...         the tests, the sample or the parts; nothing is built
    tools/test --record           copies the times of the latest runs to test/costs.tsv

A pattern is a label (e2e, differential, sim, plant, fuzz) or a regular expression that matches from
the start of a word in a test's name: `ring` finds unit_core_ring, but not the tests of strings.

A test's output is printed as soon as the test fails, and the test is not repeated. The last line is
`N passed, N failed`; a build that fails counts as one test. The exit status is 0 only if something
ran and nothing failed. build/test-times.tsv keeps the latest times of each test that has passed.
"""
import argparse
import contextlib
import math
import os
import re
import shlex
import signal
import subprocess
import sys
import tomllib

from runner_costs import Costs, Row, parts_of, read_rows, recorded, write_rows
from runner_history import read_history
from runner_queue import CPUS, Job, Queue, Result
from runner_report import Report, minutes, print_names, say
from runner_sample import Sample
from runner_tests import (BUILD, FULL, JOBS, PRESETS, QUICK, ROOT, SLOTS_PER_JOB, Failure, Test,
                          labelled, listed, tests_of, thorough_of)

RULES = tomllib.loads((ROOT / "test/gate.toml").read_text("utf-8"))
COSTS = ROOT / "test/costs.tsv"
TIMES = BUILD / "test-times.tsv"
BUILD_LIMIT_S = 3600


def all_tests() -> list[Test]:
    return [test for preset in PRESETS for test in tests_of(preset)]


def plan_sample(costs: Costs) -> list[Test]:
    history = read_history(ROOT)
    if history.base:
        os.environ["GF_CHANGED_SINCE"] = history.base   # for the linters
        say(f"{len(history.changed)} files have changed since {history.base}")
    else:
        say("warning: this clone lacks its history: no test is chosen by change, the rings do not "
            "turn, and the linters may exceed the budget")
    sample = Sample(all_tests(), costs, RULES, history)
    for reason, tests in sample.chosen.items():
        print_names(f"{reason}, about {minutes(sample.spent_s[reason]).strip()}", tests)
    print_names("left to --thorough", sample.left_out())
    return sample.tests()


def plan_thorough(wanted: str, costs: Costs) -> list[Test]:
    """A build's name stands for all of its parts, and no name for all parts."""
    parts = parts_of(thorough_of(all_tests()), costs, 60 * RULES["part_minutes"])
    names = [name for name in parts if wanted in ("", name, name.partition("-")[0])]
    if not names:
        raise Failure(f"no part '{wanted}'; there are {', '.join(parts)}")
    for name in names:
        say(f"part {name}: {len(parts[name])} tests, about "
            f"{minutes(costs.of_run(parts[name])).strip()}")
    return [test for name in names for test in parts[name]]


def plan_matching(pattern: str, presets: list[str]) -> list[Test]:
    """Without presets, each test is planned once. Debug and release together have all tests."""
    plan: list[Test] = []
    for preset in presets or ("debug", "release"):
        planned = set() if presets else {test.name for test in plan}
        plan += [test for test in tests_of(preset)
                 if test.matches(pattern) and test.name not in planned]
    if not plan:
        raise Failure(f"no test matches '{pattern}' (see tools/test --list)")
    return plan


def print_list(plan: list[Test]) -> None:
    labels = {test.name: test.labels for test in plan}
    width = max(map(len, labels))
    for name in sorted(labels):
        runs = (run for run in (QUICK, *sorted(PRESETS), FULL) if run in labels[name])
        print(name.ljust(width), *runs)


def plan_of(options: argparse.Namespace, costs: Costs) -> list[Test]:
    if options.sample:
        return plan_sample(costs)
    if options.thorough is not None:
        return plan_thorough(options.thorough, costs)
    if not (options.pattern or options.preset or options.list):
        return labelled(tests_of("debug"), QUICK)
    plan = plan_matching(options.pattern, options.preset)
    if options.list:
        print_list(plan)
    return plan


class Build:
    """Makes the programs of some tests of one preset."""

    def __init__(self, tests: list[Test]) -> None:
        self.tests = tests
        self.preset = tests[0].preset
        self.name = f"build of the {'background' if tests[0].is_background else 'foreground'}"

    def job(self) -> Job:
        targets = sorted({target for test in self.tests for target in test.targets})
        return Job(["ninja", "--quiet", f"-j{CPUS}", *(targets or ["build.ninja"])],
                   BUILD / self.preset, BUILD_LIMIT_S, rank=math.inf, slots=CPUS,
                   is_background=True, locks={"ninja"})

    def outcome(self, result: Result) -> str:
        return "done" if result.status == 0 else "failed"

    def built_tests(self) -> list[Test]:
        """Only now does ctest tell their commands."""
        known = {test.name: test for test in listed(self.preset)}
        return [known[test.name] for test in self.tests]


def builds_of(plan: list[Test]) -> list[Build]:
    """Those for the foreground come first, so that all other work can use its idle time."""
    groups = ([test for test in plan if (test.preset, test.is_background) == (preset, background)]
              for background in (False, True) for preset in PRESETS)
    return [Build(tests) for tests in groups if tests]


def job_of(test: Test, costs: Costs) -> Job:
    """The longest test starts first. Without a row, its limit says how long it may be."""
    row = costs.row_of(test)
    return test.job(row.wall_s if row else test.properties["TIMEOUT"],
                    [f"GF_FIRST_SEEDS={row.seeds}"] if row and row.seeds else [])


def tell(work: Build | Test, job: Job, result: Result, report: Report) -> str:
    """Reports the outcome, and returns it."""
    outcome = work.outcome(result)
    seeds = ",".join(re.findall(r"found by seed (\d+)", result.output))
    report.add(Row(work.preset, work.name, result.cpu_s, result.wall_s, seeds), outcome)
    if outcome == "failed":
        print(result.output.rstrip())
        say(f"its command was: {shlex.join(job.command)}")
        say("it was stopped at its time limit" if result.status is None else
            f"its exit status was {result.status}")
    return outcome


def carry_out(plan: list[Test], costs: Costs, queue: Queue, report: Report) -> None:
    if plan != labelled(plan, QUICK) and subprocess.call([ROOT / "tools/setup", "--thorough"]) != 0:
        raise Failure("tools/setup --thorough")
    works: dict[Job, Build | Test] = {}

    def add(work: Build | Test, job: Job) -> None:
        works[job] = work
        queue.add(job)

    say(f"building and running {len(plan)} tests; a first build takes minutes")
    for build in builds_of(plan):
        add(build, build.job())
    for job, result in queue.results():
        work = works.pop(job)
        if tell(work, job, result, report) != "failed" and isinstance(work, Build):
            for test in work.built_tests():
                if test.command:
                    add(test, job_of(test, costs))
                else:
                    report.count(f"{test.name} ({test.preset}) has no program", "failed")


def record(costs: Costs) -> None:
    known = all_tests()
    tests = [*thorough_of(known), *(test for test in known if test.is_quick)]
    rows = recorded(tests, costs.rows, read_rows(TIMES))
    write_rows(COSTS, rows)
    print_names("without a row", [test for test in tests if (test.preset, test.name) not in rows])


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", metavar="PATTERN")
    parser.add_argument("--preset", action="append", default=[], choices=PRESETS,
                        help="may be repeated")
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--sample", action="store_true")
    modes.add_argument("--thorough", nargs="?", const="", metavar="PART")
    modes.add_argument("--record", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--jobs", type=int, default=JOBS,
                        help=f"busy tests at a time; three that wait count as one (default {JOBS})")
    options = parser.parse_args()
    has_mode = options.sample or options.thorough is not None or options.record
    if has_mode and (options.pattern or options.preset):
        parser.error("--sample, --thorough and --record take no pattern and no preset")
    try:
        re.compile(options.pattern)
    except re.error as error:
        parser.error(f"the pattern is not a regular expression: {error}")
    return options


def main() -> int:
    options = parse_options()
    report = Report(TIMES)
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    try:
        costs = Costs(read_rows(COSTS), RULES["builds"])
        if options.record:
            record(costs)
            return 0
        plan = plan_of(options, costs)
        if options.list:
            return 0
        with contextlib.closing(Queue(SLOTS_PER_JOB * options.jobs)) as queue:
            carry_out(plan, costs, queue, report)
    except KeyboardInterrupt:
        report.count("the run was interrupted", "failed")
    except Failure as failure:
        report.count(str(failure), "failed")
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
