"""The outcomes of a run of tests, and where its time went."""
import time
from collections import Counter
from pathlib import Path
from typing import NamedTuple

BUILDS, SIMULATORS, END_TO_END, REST = "builds and linters", "simulators", "end to end", "the rest"
# CPU minutes for all of CI. Two CPUs have 80 in 40 minutes.
BUDGETS = {BUILDS: 28, SIMULATORS: 18, END_TO_END: 24, REST: 8}
COSTLIEST_SHOWN = 15


class Row(NamedTuple):
    cpu_s: float
    wall_s: float
    kind: str
    preset: str
    name: str

    def __str__(self) -> str:
        return f"{minutes(self.cpu_s)} {minutes(self.wall_s)}  {self.name} ({self.preset})"


def say(text: str) -> None:
    print(f"tools/test: {text}", flush=True)


def minutes(seconds: float) -> str:
    return "{:4}:{:02}".format(*divmod(round(seconds), 60))


def read_rows(path: Path) -> list[Row]:
    lines = [line.split("\t") for line in path.read_text().splitlines()] if path.exists() else []
    return [Row(float(words[0]), float(words[1]), *words[2:])
            for words in lines if len(words) == len(Row._fields)]


def print_sums(rows: list[Row]) -> None:
    presets = sorted({row.preset for row in rows})
    print(" " * 20, *(f"{title:>7}" for title in (*presets, "all", "budget")))
    for kind, budget in BUDGETS.items():
        sums = [sum(row.cpu_s for row in rows if (row.kind, row.preset) == (kind, preset))
                for preset in presets]
        print(f"  {kind:18}", *map(minutes, (*sums, sum(sums), 60 * budget)),
              *["warning: over the budget"] * (sum(sums) > 60 * budget))


class Report:
    def __init__(self, path: Path) -> None:
        """The file keeps the latest times of each test, also from earlier runs."""
        self.path = path
        self.start = time.monotonic()
        self.outcomes: Counter[str] = Counter()
        self.failures: list[str] = []
        self.rows: list[Row] = []

    def count(self, name: str, outcome: str) -> None:
        self.outcomes[outcome] += 1
        if outcome == "failed":
            self.failures.append(name)

    def add(self, row: Row, outcome: str) -> None:
        if not self.rows:
            print("    CPU    wall")
        self.rows.append(row)
        print(row, outcome.upper() if outcome == "failed" else outcome, flush=True)

    def save(self) -> list[Row]:
        latest = {(row.preset, row.name): row for row in read_rows(self.path) + self.rows}
        rows = sorted(latest.values(), reverse=True)
        self.path.write_text("".join("{:.1f}\t{:.1f}\t{}\t{}\t{}\n".format(*row) for row in rows))
        return rows

    def finish(self) -> int:
        """Prints the last lines, and returns the exit status."""
        if self.rows:
            say("the costliest, in minutes and seconds of CPU and wall time:")
            print(*sorted(self.rows, reverse=True)[:COSTLIEST_SHOWN], sep="\n")
            say(f"the CPU time of all that is in {self.path.name}:")
            print_sums(self.save())
            say(f"this run took {minutes(time.monotonic() - self.start).strip()}")
        for name in self.failures:
            say(f"failed: {name}")
        passed, failed, skipped = (self.outcomes[word] for word in ("passed", "failed", "skipped"))
        print(f"{passed} passed, {failed} failed" + (f", {skipped} skipped" if skipped else ""))
        return 0 if passed and not failed else 1
