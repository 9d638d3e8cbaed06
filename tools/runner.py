"""Runs tests, after building the programs that they need.

    tools/test                    what CI runs: tools/lint, and each test in the builds that it names
    tools/test ring               the tests that match, in the debug build if it has them
    tools/test --preset asan      every test that this build has; with a pattern, those that match
    tools/test --list [PATTERN]   the tests and their builds; nothing is built

A pattern is a label (e2e, differential, sim, fuzz) or a regular expression that matches from the
start of a word in a test's name: `ring` finds unit_core_ring, but not the tests of strings.

The last line is `N passed, N failed`. Lint counts as one test, and so does a build that fails.
The exit status is 0 only if something ran and nothing failed. A failed test is not repeated.
"""
import argparse
import json
import platform
import re
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

BUILD = Path(__file__).resolve().parent.parent / "build"
PRESETS = ("debug", "release", "asan", "tsan")   # the quickest first
JOBS = 3   # for two cores: many tests spend most of their time waiting
SLOWEST_SHOWN = 15


class Failure(Exception):
    """Something that keeps tests from running."""


@dataclass
class Test:
    """What gf_add_test (test/register.cmake) has told ctest."""
    number: int
    name: str
    labels: list[str]
    programs: list[str]

    def matches(self, pattern: str) -> bool:
        return pattern in self.labels or bool(re.search(rf"(^|_|(?=_))({pattern})", self.name))


Plan = dict[str, list[Test]]   # by preset


class Report:
    """The outcomes of a run, and where its time went."""

    def __init__(self) -> None:
        self.outcomes: Counter[str] = Counter()
        self.failures: list[str] = []
        self.steps: list[tuple[float, str]] = []
        self.tests: list[tuple[float, str]] = []

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        say(name)
        start = time.monotonic()
        yield
        self.steps.append((time.monotonic() - start, name))

    def count(self, name: str, outcome: str) -> None:
        self.outcomes[outcome] += 1
        if outcome == "failed":
            self.failures.append(name)

    def finish(self) -> int:
        """Prints the last lines, and returns the exit status."""
        if self.tests:
            print_times("the slowest tests", sorted(self.tests, reverse=True)[:SLOWEST_SHOWN])
            total = sum(seconds for seconds, _ in self.steps)
            print_times("the steps", [*self.steps, (total, "total")])
        for name in self.failures:
            say(f"failed: {name}")
        passed, failed, skipped = (self.outcomes[word] for word in ("passed", "failed", "skipped"))
        print(f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""))
        return 0 if passed and not failed else 1


def say(text: str) -> None:
    print(f"tools/test: {text}", flush=True)


def print_times(title: str, rows: list[tuple[float, str]]) -> None:
    say(f"{title}, in minutes and seconds:")
    for seconds, name in rows:
        minutes, rest = divmod(round(seconds), 60)
        print(f"{minutes:5}:{rest:02}  {name}")


def output_of(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, errors="replace", check=False)
    if done.returncode != 0:
        print(done.stdout[-8000:], done.stderr, flush=True)
        raise Failure(" ".join(command[:4]))
    return done.stdout


def tests_of(preset: str) -> list[Test]:
    """Configures a build, and returns all of its tests."""
    output_of("cmake", "--preset", preset, "-DGF_TESTS=ON")
    listing = output_of("ctest", "--test-dir", str(BUILD / preset), "--show-only=json-v1")
    tests = []
    for number, row in enumerate(json.loads(listing)["tests"], 1):
        properties = {pair["name"]: pair["value"] for pair in row["properties"]}
        tests.append(Test(number, row["name"], properties.get("LABELS", []),
                          properties.get("REQUIRED_FILES", [])))
    return tests


def names_in(plan: Plan) -> set[str]:
    return {test.name for tests in plan.values() for test in tests}


def plan_ci() -> Plan:
    known = {preset: tests_of(preset) for preset in PRESETS}
    plan = {preset: [test for test in known[preset] if preset in test.labels] for preset in PRESETS}
    if forgotten := names_in(known) - names_in(plan):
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
        print(name.ljust(width), *(preset for preset in PRESETS if preset in labels[name]))


def build(preset: str, tests: list[Test], jobs: int) -> None:
    folder = (BUILD / preset).resolve()
    targets = {str(Path(program).resolve().relative_to(folder))
               for test in tests for program in test.programs}
    if targets:
        output_of("cmake", "--build", "--preset", preset, f"-j{jobs}", "--target", *sorted(targets))


def launcher(preset: str) -> list[str]:
    """ThreadSanitizer of gcc 12 cannot map its shadow where kernels randomise addresses widely."""
    setarch = ["setarch", platform.machine(), "-R"]
    return setarch if preset == "tsan" and subprocess.call([*setarch, "true"]) == 0 else []


def outcome_of(case: ElementTree.Element) -> str:
    """ctest calls a test that could not start skipped. Here it has failed."""
    if case.get("status") == "run":
        return "passed"
    excused = any(skip.get("message", "").startswith("SKIP_") for skip in case.iter("skipped"))
    return "skipped" if excused or case.get("status") == "disabled" else "failed"


def run(preset: str, tests: list[Test], jobs: int, report: Report) -> None:
    junit = BUILD / f"{preset}-tests.xml"
    junit.unlink(missing_ok=True)
    numbers = ",".join(str(test.number) for test in tests)
    subprocess.call([*launcher(preset), "ctest", "--preset", preset, "-j", str(jobs),
                     "--no-label-summary", "--output-junit", junit,
                     "-I", f"0,0,0,{numbers}"])   # an empty range, then single tests
    cases = list(ElementTree.parse(junit).iter("testcase")) if junit.exists() else []
    for case in cases:
        name = f"{case.get('name')} ({preset})"
        report.count(name, outcome_of(case))
        report.tests.append((float(case.get("time", 0)), name))
    if {case.get("name") for case in cases} != {test.name for test in tests}:
        raise Failure(f"ctest did not run the planned tests of the {preset} build")


def carry_out(plan: Plan, jobs: int, report: Report) -> None:
    for preset, tests in plan.items():
        if not tests:
            continue
        try:
            with report.step(f"building {preset}"):
                build(preset, tests, jobs)
            with report.step(f"testing {preset}"):
                run(preset, tests, jobs, report)
        except Failure as failure:
            report.count(str(failure), "failed")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", metavar="PATTERN")
    parser.add_argument("--preset", action="append", default=[], choices=PRESETS,
                        help="may be repeated")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--jobs", type=int, default=JOBS, help=f"tests at a time (default {JOBS})")
    options = parser.parse_args()
    try:
        re.compile(options.pattern)
    except re.error as error:
        parser.error(f"the pattern is not a regular expression: {error}")
    return options


def main() -> int:
    options = parse_options()
    report = Report()
    try:
        if options.list:
            print_list(plan_matching(options.pattern, options.preset))
            return 0
        if options.pattern or options.preset:
            carry_out(plan_matching(options.pattern, options.preset), options.jobs, report)
        else:
            carry_out(plan_ci(), options.jobs, report)
            with report.step("lint"):
                report.count("tools/lint", "failed" if subprocess.call("tools/lint") else "passed")
    except Failure as failure:
        report.count(str(failure), "failed")
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
