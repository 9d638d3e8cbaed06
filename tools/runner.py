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
ran and nothing failed. build/test-times.tsv keeps the latest time of each test and step.
"""
import argparse
import json
import os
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

TOOLS = Path(__file__).resolve().parent
BUILD = TOOLS.parent / "build"
TIMES = BUILD / "test-times.tsv"
# Tests that often wait come first, because the next build uses the CPU time that they leave.
PRESETS = ("release", "tsan", "asan", "debug")
QUICK = "quick"   # the label of what runs without --thorough, in the debug build
FULL = "full"     # the label of what CI leaves to tools/soak --full
JOBS = 3          # for two cores
SLOTS_PER_JOB = 2   # a test that mostly waits takes one slot (test/register.cmake)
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
        self.save_times()

    def save_times(self) -> None:
        """Keeps the lines of earlier runs about other tests."""
        lines = TIMES.read_text().splitlines() if TIMES.exists() else []
        times = {name: float(seconds) for seconds, name in (line.split("\t") for line in lines)}
        times.update((name, seconds) for seconds, name in self.tests + self.steps)
        slowest_first = sorted(times, key=lambda name: -times[name])
        TIMES.write_text("".join(f"{times[name]:.1f}\t{name}\n" for name in slowest_first))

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


def build_command(preset: str, tests: list[Test], jobs: int) -> list[str]:
    folder = (BUILD / preset).resolve()
    targets = {str(Path(program).resolve().relative_to(folder))
               for test in tests for program in test.programs}
    jobs = max(jobs, len(os.sched_getaffinity(0)))
    return ["ninja", "-C", str(folder), f"-j{jobs}", *(sorted(targets) or ["build.ninja"])]


@contextmanager
def in_spare_time(command: list[str]) -> Iterator[None]:
    """Runs a build on CPUs that would be idle. The next run of the command does what is left."""
    with subprocess.Popen(["chrt", "--idle", "0", *command], stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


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
    subprocess.call([*launcher(preset), "ctest", "--preset", preset, "--no-label-summary",
                     "-j", str(SLOTS_PER_JOB * jobs), "--output-junit", junit,
                     "-I", f"0,0,0,{numbers}"])   # an empty range, then single tests
    cases = list(ElementTree.parse(junit).iter("testcase")) if junit.exists() else []
    for case in cases:
        name = f"{case.get('name')} ({preset})"
        report.count(name, outcome_of(case))
        report.tests.append((float(case.get("time", 0)), name))
    if {case.get("name") for case in cases} != {test.name for test in tests}:
        raise Failure(f"ctest did not run the planned tests of the {preset} build")


def carry_out(plan: Plan, jobs: int, report: Report) -> None:
    plan = {preset: tests for preset, tests in plan.items() if tests}
    if any(QUICK not in test.labels for tests in plan.values() for test in tests):
        if subprocess.call([TOOLS / "setup", "--thorough"]) != 0:
            raise Failure("tools/setup --thorough")
    builds = [build_command(preset, tests, jobs) for preset, tests in plan.items()]
    for (preset, tests), build, next_build in zip(plan.items(), builds, [*builds[1:], ["true"]]):
        name = QUICK if tests == labelled(tests, QUICK) and preset == "debug" else preset
        try:
            with report.step(f"building {name}"):
                output_of(*build)
            with report.step(f"testing {name}"), in_spare_time(next_build):
                run(preset, tests, jobs, report)
        except Failure as failure:
            report.count(str(failure), "failed")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", metavar="PATTERN")
    parser.add_argument("--preset", action="append", default=[], choices=PRESETS,
                        help="may be repeated")
    parser.add_argument("--thorough", action="store_true")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--jobs", type=int, default=JOBS,
                        help=f"busy tests at a time, or twice as many that wait (default {JOBS})")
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
    report = Report()
    try:
        if options.list:
            print_list(plan_matching(options.pattern, options.preset))
            return 0
        if options.pattern or options.preset:
            plan = plan_matching(options.pattern, options.preset)
        else:
            plan = plan_thorough() if options.thorough else plan_quick()
        carry_out(plan, options.jobs, report)
    except Failure as failure:
        report.count(str(failure), "failed")
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
