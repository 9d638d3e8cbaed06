"""The tests of each build, as ctest lists them."""
import functools
import json
import platform
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

from runner_queue import Job, Result

ROOT = Path(__file__).resolve().parent.parent
BUILD = ROOT / "build"
PRESETS = ("release", "asan", "tsan", "debug")   # in the order of their builds
QUICK = "quick"   # the label of what a plain tools/test runs, in the debug build
FULL = "full"     # the label of what is left to tools/soak --full
BACKGROUND = {"sim", "fuzz", "lint"}   # the labels of tests that never look at a real clock
JOBS = 3            # for two cores
SLOTS_PER_JOB = 3   # a test that mostly waits takes one slot (test/register.cmake)


@functools.cache
def launcher(preset: str) -> list[str]:
    """ThreadSanitizer of gcc 12 cannot map its shadow where kernels randomise addresses widely."""
    setarch = ["setarch", platform.machine(), "-R"]
    return setarch if preset == "tsan" and subprocess.call([*setarch, "true"]) == 0 else []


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
        self.targets = [str(Path(program).resolve().relative_to((BUILD / preset).resolve()))
                        for program in self.properties.get("REQUIRED_FILES", [])]
        self.covers = {label.removeprefix("covers:") for label in self.labels
                       if label.startswith("covers:")}
        self.is_quick = preset == "debug" and QUICK in self.labels
        self.is_background = not BACKGROUND.isdisjoint(self.labels)
        self.slots: int = (sys.maxsize if self.properties.get("RUN_SERIAL")
                           else self.properties.get("PROCESSORS", 1))

    def matches(self, pattern: str) -> bool:
        return pattern in self.labels or bool(re.search(rf"(^|_|(?=_))({pattern})", self.name))

    def job(self, rank: float, environment: list[str]) -> Job:
        get = self.properties.get
        return Job(["env", *get("ENVIRONMENT", []), *environment, *launcher(self.preset),
                    *self.command],
                   Path(self.properties["WORKING_DIRECTORY"]), limit_s=self.properties["TIMEOUT"],
                   rank=rank, slots=1 if self.is_background else self.slots,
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


def labelled(tests: list[Test], label: str) -> list[Test]:
    return [test for test in tests if label in test.labels]


def thorough_of(known: list[Test]) -> list[Test]:
    """Each test in the builds that it names, without what a plain tools/test runs."""
    named = {test.name for test in known if {test.preset, QUICK, FULL} & set(test.labels)}
    if forgotten := {test.name for test in known} - named:
        raise Failure(f"no build runs {', '.join(sorted(forgotten))} (see test/register.cmake)")
    return [test for test in known if test.preset in test.labels and not test.is_quick]
