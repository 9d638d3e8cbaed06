"""What tests and their builds cost, by test/costs.tsv and test/gate.toml.

A *cost* is in seconds of a whole machine with two CPUs, whichever machine computes it.
"""
import functools
import zlib
from pathlib import Path
from typing import NamedTuple

from runner_tests import BUILD, JOBS, PRESETS, SLOTS_PER_JOB, Failure, Test, output_of

MACHINE_CPUS = 2
MACHINE_SLOTS = JOBS * SLOTS_PER_JOB
UNKNOWN_S = 5   # the cost of a test without a row
NOISE = 0.25    # a smaller change leaves a row as it is
HEADER = "# build\ttest\tCPU seconds\twall seconds\tseeds that found its planted fault\n"


class Row(NamedTuple):
    preset: str
    name: str
    cpu_s: float
    wall_s: float
    seeds: str = ""


Rows = dict[tuple[str, str], Row]      # by preset and name
Steps = dict[tuple[str, str], float]   # the cost of each step of a build, by preset and output


def read_rows(path: Path) -> Rows:
    text = path.read_text("utf-8") if path.exists() else ""
    lines = text.splitlines()[1:] if text.startswith(HEADER) else []
    try:
        return {(preset, name): Row(preset, name, float(cpu_s), float(wall_s), "".join(seeds))
                for preset, name, cpu_s, wall_s, *seeds in map(str.split, lines)}
    except ValueError as error:
        raise Failure(f"{path} has a malformed row: {error}") from error


def write_rows(path: Path, rows: Rows) -> None:
    lines = ("{}\t{}\t{:.1f}\t{:.1f}\t{}".format(*row).rstrip() for row in sorted(rows.values()))
    path.write_text(HEADER + "".join(f"{line}\n" for line in lines), "utf-8")


def updated(old: Row, new: Row) -> Row:
    if new.seeds != old.seeds:
        return new
    # A planted fault keeps the cost of its search, because any change may spoil its seed.
    if new.seeds and new.cpu_s < old.cpu_s:
        return old
    times = ((old.cpu_s, new.cpu_s), (old.wall_s, new.wall_s))
    return new if any(abs(now - was) > max(1, NOISE * was) for was, now in times) else old


def recorded(tests: list[Test], table: Rows, measured: Rows) -> Rows:
    """The table with new times, and without the tests that no longer exist."""
    rows: Rows = {}
    for test in tests:
        key = test.preset, test.name
        if new := measured.get(key, table.get(key)):
            if test.is_background:   # its wall time only says how busy the foreground was
                new = new._replace(wall_s=new.cpu_s)
            rows[key] = updated(table.get(key, new), new)
    return rows


@functools.cache
def inputs_of(preset: str, target: str) -> list[str]:
    return output_of("ninja", "-C", str(BUILD / preset), "-t", "inputs", target).splitlines()


class Costs:
    def __init__(self, rows: Rows, builds: dict[str, dict[str, float]]) -> None:
        self.rows = rows
        self.builds = builds

    def row_of(self, test: Test) -> Row | None:
        """In a build that the test does not name, it has the row of one that it names."""
        presets = [test.preset] if test.preset in test.labels else [test.preset, *PRESETS]
        return next(filter(None, (self.rows.get((preset, test.name)) for preset in presets)), None)

    def of_test(self, test: Test) -> float:
        """Its share of the CPUs or of the foreground's slots, whichever is larger."""
        row = self.row_of(test)
        if not row:
            return UNKNOWN_S
        share = 0 if test.is_background else min(1, test.slots / MACHINE_SLOTS)
        return max(row.cpu_s / MACHINE_CPUS, row.wall_s * share)

    def steps_of(self, test: Test) -> Steps:
        cpu_s = self.builds[test.preset]
        return {(test.preset, output): cpu_s.get(output, cpu_s["step"]) / MACHINE_CPUS
                for target in test.targets for output in (target, *inputs_of(test.preset, target))
                if output.endswith(".o") or output == target or output in cpu_s}

    def of_run(self, tests: list[Test]) -> float:
        """In a fresh clone."""
        bill = Bill(self)
        return sum(map(bill.add, tests))


class Bill:
    """Adds up a run. The first test that needs a step of a build pays for it."""

    def __init__(self, costs: Costs) -> None:
        self.costs = costs
        self.built: Steps = {}

    def price_of(self, test: Test) -> float:
        steps = self.costs.steps_of(test).items()
        return self.costs.of_test(test) + sum(cost for step, cost in steps if step not in self.built)

    def add(self, test: Test) -> float:
        price = self.price_of(test)
        self.built |= self.costs.steps_of(test)
        return price


def parts_of(tests: list[Test], costs: Costs, limit_s: float) -> dict[str, list[Test]]:
    """Deals the tests of each build into as few parts as keep to the limit. A hash of the name
    decides, so that a new test or a new time moves no other test."""
    parts: dict[str, list[Test]] = {}
    for preset in PRESETS:
        own = [test for test in tests if test.preset == preset]
        hands: list[list[Test]] = []
        for count in range(1, len(own) + 1):
            hands = [[test for test in own if zlib.crc32(test.name.encode()) % count == number]
                     for number in range(count)]
            if all(costs.of_run(hand) <= limit_s for hand in hands):
                break
        parts |= {f"{preset}-{number}": hand for number, hand in enumerate(hands, 1)}
    return parts
