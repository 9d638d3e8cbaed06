"""Runs tests, after building the programs that they need.

    tools/test                    a part of every kind of test, in one build: at most 10 minutes
    tools/test --thorough         the rest of what CI runs, in four builds, and the linters
    tools/test ring               the tests that match, in the debug build if it has them
    tools/test --preset asan      every test that this build has; with a pattern, those that match
    tools/test --list [PATTERN]   the tests and where they run; nothing is built

A pattern is a label (e2e, differential, sim, fuzz) or a regular expression that matches from the
start of a word in a test's name: `ring` finds unit_core_ring, but not the tests of strings.

A test's output is printed as soon as the test fails, and the test is not repeated. The last line is
`N passed, N failed`; a build that fails counts as one test. The exit status is 0 only if something
ran and nothing failed. build/test-times.tsv keeps the latest times of each test and build.
"""
import argparse
import contextlib
import functools
import json
import math
import platform
import re
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from runner_queue import CPUS, Job, Queue, Result
from runner_report import BUILDS, END_TO_END, REST, SIMULATORS, Report, Row, say

TOOLS = Path(__file__).resolve().parent
BUILD = TOOLS.parent / "build"
PRESETS = ("release", "asan", "tsan", "debug")   # in the order of their builds
QUICK = "quick"   # the label of what runs without --thorough, in the debug build
FULL = "full"     # the label of what CI leaves to tools/soak --full
BACKGROUND = {"sim", "fuzz", "lint"}   # the labels of tests that never look at a real clock
KINDS = {"lint": BUILDS, "sim": SIMULATORS, "e2e": END_TO_END, "differential": END_TO_END}
JOBS = 3            # for two cores
SLOTS_PER_JOB = 3   # a test that mostly waits takes one slot (test/register.cmake)
BUILD_LIMIT_S = 3600


class Failure(Exception):
    """Something that keeps tests from running."""


class Test:
    """What gf_add_test (test/register.cmake) has told ctest."""

    def __init__(self, preset: str, row: dict[str, Any]) -> None:
        self.preset = preset
        self.name: str = row["name"]
        self.command: list[str] = row.get("command", [])   # none while its program is missing
        self.properties = {pair["name"]: pair["value"] for pair in row["properties"]}
        self.labels: list[str] = self.properties.get("LABELS", [])
        self.programs: list[str] = self.properties.get("REQUIRED_FILES", [])
        self.is_background = not BACKGROUND.isdisjoint(self.labels)
        self.kind = next((KINDS[label] for label in self.labels if label in KINDS), REST)

    def matches(self, pattern: str) -> bool:
        return pattern in self.labels or bool(re.search(rf"(^|_|(?=_))({pattern})", self.name))

    def job(self) -> Job:
        get = self.properties.get
        slots = sys.maxsize if get("RUN_SERIAL") else get("PROCESSORS", 1)
        return Job(["env", *get("ENVIRONMENT", []), *launcher(self.preset), *self.command],
                   Path(self.properties["WORKING_DIRECTORY"]), limit_s=self.properties["TIMEOUT"],
                   rank=get("COST", 0), slots=1 if self.is_background else slots,
                   is_background=self.is_background, locks=set(get("RESOURCE_LOCK", [])))

    def outcome(self, result: Result) -> str:
        """By the rules of ctest."""
        def says(name: str) -> bool:
            return any(re.search(text, result.output) for text in self.properties.get(name, []))

        if result.status is None or says("FAIL_REGULAR_EXPRESSION"):
            return "failed"
        if result.status == self.properties.get("SKIP_RETURN_CODE"):
            return "skipped"
        if "PASS_REGULAR_EXPRESSION" in self.properties:
            return "passed" if says("PASS_REGULAR_EXPRESSION") else "failed"
        return "passed" if result.status == 0 else "failed"


Plan = dict[str, list[Test]]   # by preset


def output_of(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, errors="replace", check=False)
    if done.returncode != 0:
        print(done.stdout[-8000:], done.stderr, flush=True)
        raise Failure(" ".join(command[:4]))
    return done.stdout


def listed(preset: str) -> list[Test]:
    listing = output_of("ctest", "--test-dir", str(BUILD / preset), "--show-only=json-v1")
    return [Test(preset, row) for row in json.loads(listing)["tests"]]


def tests_of(preset: str) -> list[Test]:
    """Configures a build, and returns all of its tests."""
    output_of("cmake", "--preset", preset, "-DGF_TESTS=ON")
    return listed(preset)


def names_in(plan: Plan) -> set[str]:
    return {test.name for tests in plan.values() for test in tests}


def labelled(tests: list[Test], label: str) -> list[Test]:
    return [test for test in tests if label in test.labels]


def plan_quick() -> Plan:
    return {"debug": labelled(tests_of("debug"), QUICK)}


def plan_thorough() -> Plan:
    known = {preset: tests_of(preset) for preset in PRESETS}
    quick = labelled(known["debug"], QUICK)
    plan = {preset: labelled(known[preset], preset) for preset in PRESETS}
    plan["debug"] = [test for test in plan["debug"] if test not in quick]
    elsewhere = {QUICK: quick, **{preset: labelled(known[preset], FULL) for preset in PRESETS}}
    if forgotten := names_in(known) - names_in(plan) - names_in(elsewhere):
        raise Failure(f"no build runs {', '.join(sorted(forgotten))} (see test/register.cmake)")
    return plan


def plan_matching(pattern: str, presets: list[str]) -> Plan:
    """Without presets, each test is planned once. Debug and release together have all tests."""
    plan: Plan = {}
    for preset in presets or ("debug", "release"):
        planned = set() if presets else names_in(plan)
        plan[preset] = [test for test in tests_of(preset)
                        if test.matches(pattern) and test.name not in planned]
    if not names_in(plan):
        raise Failure(f"no test matches '{pattern}' (see tools/test --list)")
    return plan


def print_list(plan: Plan) -> None:
    labels = {test.name: test.labels for tests in plan.values() for test in tests}
    width = max(map(len, labels))
    for name in sorted(labels):
        runs = (run for run in (QUICK, *sorted(PRESETS), FULL) if run in labels[name])
        print(name.ljust(width), *runs)


class Build:
    """Makes the programs of some tests of one preset."""

    def __init__(self, tests: list[Test]) -> None:
        self.tests = tests
        self.kind = BUILDS
        self.preset = tests[0].preset
        self.name = " ".join(["build of the", *[QUICK] * (tests == labelled(tests, QUICK)),
                              "background" if tests[0].is_background else "foreground"])

    def job(self) -> Job:
        folder = (BUILD / self.preset).resolve()
        targets = {str(Path(program).resolve().relative_to(folder))
                   for test in self.tests for program in test.programs}
        return Job(["ninja", "--quiet", f"-j{CPUS}", *(sorted(targets) or ["build.ninja"])], folder,
                   BUILD_LIMIT_S, rank=math.inf, slots=CPUS, is_background=True, locks={"ninja"})

    def outcome(self, result: Result) -> str:
        return "done" if result.status == 0 else "failed"

    def built_tests(self) -> list[Test]:
        """Only now does ctest tell their commands."""
        known = {test.name: test for test in listed(self.preset)}
        return [known[test.name] for test in self.tests]


def builds_of(plan: Plan) -> list[Build]:
    """Those for the foreground come first, so that all other work can use its idle time."""
    groups = ([test for test in tests if test.is_background == is_background]
              for is_background in (False, True) for tests in plan.values())
    return [Build(tests) for tests in groups if tests]


@functools.cache
def launcher(preset: str) -> list[str]:
    """ThreadSanitizer of gcc 12 cannot map its shadow where kernels randomise addresses widely."""
    setarch = ["setarch", platform.machine(), "-R"]
    return setarch if preset == "tsan" and subprocess.call([*setarch, "true"]) == 0 else []


def tell(work: Build | Test, result: Result, report: Report) -> str:
    """Reports the outcome, and returns it."""
    outcome = work.outcome(result)
    report.add(Row(result.cpu_s, result.wall_s, work.kind, work.preset, work.name), outcome)
    report.count(f"{work.name} ({work.preset})", outcome)
    if outcome == "failed":
        print(result.output.rstrip())
        say("it was stopped at its time limit" if result.status is None else
            f"its exit status was {result.status}")
    return outcome


def carry_out(plan: Plan, queue: Queue, report: Report) -> None:
    if any(QUICK not in test.labels for tests in plan.values() for test in tests):
        if subprocess.call([TOOLS / "setup", "--thorough"]) != 0:
            raise Failure("tools/setup --thorough")
    works: dict[Job, Build | Test] = {}

    def add(work: Build | Test) -> None:
        job = work.job()
        works[job] = work
        queue.add(job)

    say(f"building and running {sum(map(len, plan.values()))} tests; a first build takes minutes")
    for build in builds_of(plan):
        add(build)
    for job, result in queue.results():
        work = works.pop(job)
        if tell(work, result, report) != "failed" and isinstance(work, Build):
            for test in work.built_tests():
                if test.command:
                    add(test)
                else:
                    report.count(f"{test.name} ({test.preset}) has no program", "failed")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", metavar="PATTERN")
    parser.add_argument("--preset", action="append", default=[], choices=PRESETS,
                        help="may be repeated")
    parser.add_argument("--thorough", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--jobs", type=int, default=JOBS,
                        help=f"busy tests at a time; three that wait count as one (default {JOBS})")
    options = parser.parse_args()
    if options.thorough and (options.pattern or options.preset):
        parser.error("--thorough takes no pattern and no preset")
    try:
        re.compile(options.pattern)
    except re.error as error:
        parser.error(f"the pattern is not a regular expression: {error}")
    return options


def main() -> int:
    options = parse_options()
    report = Report(BUILD / "test-times.tsv")
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    try:
        if options.list:
            print_list(plan_matching(options.pattern, options.preset))
            return 0
        if options.pattern or options.preset:
            plan = plan_matching(options.pattern, options.preset)
        else:
            plan = plan_thorough() if options.thorough else plan_quick()
        with contextlib.closing(Queue(SLOTS_PER_JOB * options.jobs)) as queue:
            carry_out(plan, queue, report)
    except KeyboardInterrupt:
        report.count("the run was interrupted", "failed")
    except Failure as failure:
        report.count(str(failure), "failed")
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
