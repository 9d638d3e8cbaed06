"""The outcomes of a run of tests, and where its time went."""
import textwrap
import time
from collections import Counter
from pathlib import Path

from runner_costs import Row, Rows, read_rows, write_rows
from runner_tests import PRESETS, Test

COSTLIEST_SHOWN = 15


def say(text: str) -> None:
    print(f"tools/test: {text}", flush=True)


def minutes(seconds: float) -> str:
    return "{:4}:{:02}".format(*divmod(round(seconds), 60))


def line_of(row: Row) -> str:
    return f"{minutes(row.cpu_s)} {minutes(row.wall_s)}  {row.name} ({row.preset})"


def print_names(title: str, tests: list[Test]) -> None:
    say(f"{title}: {len(tests)} tests")
    for preset in PRESETS:
        if names := sorted(test.name for test in tests if test.preset == preset):
            print(textwrap.fill(" ".join(names), 160, initial_indent=f"  {preset:8}",
                                subsequent_indent=" " * 10, break_on_hyphens=False), flush=True)


class Report:
    def __init__(self, path: Path) -> None:
        """The file keeps the latest times of each test that has passed, also in earlier runs."""
        self.path = path
        self.start = time.monotonic()
        self.outcomes: Counter[str] = Counter()
        self.failures: list[str] = []
        self.rows: list[Row] = []
        self.passed: Rows = {}

    def count(self, name: str, outcome: str) -> None:
        self.outcomes[outcome] += 1
        if outcome == "failed":
            self.failures.append(name)

    def add(self, row: Row, outcome: str) -> None:
        if not self.rows:
            print("    CPU    wall")
        self.rows.append(row)
        self.count(f"{row.name} ({row.preset})", outcome)
        if outcome == "passed":
            self.passed[row.preset, row.name] = row
        print(line_of(row), outcome.upper() if outcome == "failed" else outcome, flush=True)

    def finish(self) -> int:
        """Prints the last lines, and returns the exit status."""
        if self.rows:
            write_rows(self.path, read_rows(self.path) | self.passed)
            say("the costliest, in minutes and seconds of CPU and wall time:")
            for row in sorted(self.rows, key=lambda row: -row.cpu_s)[:COSTLIEST_SHOWN]:
                print(line_of(row))
            say(f"this run took {minutes(time.monotonic() - self.start).strip()}, and "
                f"{minutes(sum(row.cpu_s for row in self.rows)).strip()} of CPU time")
        for name in self.failures:
            say(f"failed: {name}")
        passed, failed, skipped = (self.outcomes[word] for word in ("passed", "failed", "skipped"))
        print(f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""))
        return 0 if passed and not failed else 1
