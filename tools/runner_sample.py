"""Chooses the tests of the gate. test/README.md has the rules, and test/gate.toml their figures."""
import bisect
import heapq
import itertools
from typing import Any

from runner_costs import MACHINE_CPUS, Bill, Costs
from runner_history import History
from runner_tests import QUICK, Failure, Test, thorough_of

ALWAYS, NEW, CHANGE, ROTATION = "always", "without a row", "by change", "by rotation"
SANITIZERS = ("asan", "tsan")
PLANT = "plant"   # the label of planted faults
STRIDE_S = 45     # of costs, by which a ring of tests turns. A gate should run more of each ring.


def room_of(path: str, rooms: dict[str, str]) -> str:
    """The longest name that the path begins with; empty if there is none."""
    return max(filter(path.startswith, rooms), key=len, default="")


def named(tests: list[Test], patterns: str) -> list[Test]:
    """A planted fault is never named. It knows its own files."""
    return [test for test in tests
            if PLANT not in test.labels and any(map(test.matches, patterns.split()))]


class Sample:
    def __init__(self, known: list[Test], costs: Costs, rules: dict[str, Any],
                 history: History) -> None:
        self.known = known
        self.thorough = thorough_of(known)
        self.costs = costs
        self.rules = rules
        self.history = history
        self.sanitizer = SANITIZERS[history.turn % len(SANITIZERS)]
        self.bill = Bill(costs)
        self.chosen: dict[str, list[Test]] = {ALWAYS: [], NEW: [], CHANGE: [], ROTATION: []}
        self.spent_s = dict.fromkeys(self.chosen, 0.0)
        self._check_rules()
        self._take_fixed()
        self._fill(CHANGE, self._queues_by_change(), self._left_s() / 2)
        self._fill(ROTATION, self._queues_by_rotation(), self._left_s())

    def tests(self) -> list[Test]:
        return [test for tests in self.chosen.values() for test in tests]

    def left_out(self) -> list[Test]:
        chosen = set(self.tests())
        return [test for test in self.thorough if test not in chosen]

    def _check_rules(self) -> None:
        for pattern in " ".join([self.rules["always"], *self.rules["rooms"].values()]).split():
            if not any(test.matches(pattern) for test in self.thorough):
                raise Failure(f"test/gate.toml: no test of --thorough matches '{pattern}'")

    def _left_s(self) -> float:
        return float(60 * self.rules["gate_minutes"] - sum(self.spent_s.values()))

    def _take(self, reason: str, test: Test) -> None:
        if test not in self.tests():
            self.chosen[reason].append(test)
            self.spent_s[reason] += self.bill.add(test)

    def _at_hand(self) -> list[Test]:
        """Each test once, in this turn's sanitizer if it can. The release build stands in for the
        other sanitizer, unless a plain tools/test has run the test."""
        names = {test.name for test in self.thorough}
        stand_ins = [test for test in self.known if test.preset == "release"
                     and test.name in names and QUICK not in test.labels]
        tests = [*stand_ins, *self._of("debug", "release"), *self._of(self.sanitizer)]
        return list({test.name: test for test in tests}.values())

    def _of(self, *presets: str) -> list[Test]:
        return [test for test in self.thorough if test.preset in presets]

    def _take_fixed(self) -> None:
        """The budget also pays for a plain tools/test, and for the C files that are linted."""
        linted = [path for path in self.history.changed if path.endswith((".c", ".h"))]
        self.spent_s[ALWAYS] += len(linted) * self.rules["lint_cpu_s"] / MACHINE_CPUS
        self.spent_s[ALWAYS] += sum(self.bill.add(test) for test in self.known if test.is_quick)
        for test in named(self._at_hand(), self.rules["always"]):
            self._take(ALWAYS, test)
        for test in self.thorough:
            if not self.costs.row_of(test):
                self._take(NEW, test)

    def _ring(self, tests: list[Test], turn: int) -> list[Test]:
        """In the order of their names, from where the turn before has left off at the earliest."""
        ring = sorted(tests, key=lambda test: (test.name, test.preset))
        ends = list(itertools.accumulate(map(self.costs.of_test, ring)))
        first = bisect.bisect(ends, turn * STRIDE_S % ends[-1]) if any(ends) else 0
        return ring[first:] + ring[:first]

    def _queues_by_change(self) -> list[list[Test]]:
        """One queue for each changed file that tests cover, one for each room, and one for each
        changed folder with unit tests or a simulator."""
        tests, changed, rooms = self._at_hand(), self.history.changed, self.rules["rooms"]
        by_file = [[test for test in tests if path in test.covers] for path in changed]
        by_room = [named(tests, rooms[room])
                   for room in dict.fromkeys(room_of(path, rooms) for path in changed) if room]
        by_folder = [[test for test in tests if folder in test.covers]
                     for folder in dict.fromkeys(path.rpartition("/")[0] for path in changed)]
        return [self._ring(queue, self.history.turn) for queue in by_file + by_room + by_folder]

    def _queues_by_rotation(self) -> list[list[Test]]:
        turn = self.history.turn
        return [self._ring(self._of(self.sanitizer), turn // len(SANITIZERS)),
                self._ring(self._of("release"), turn), self._ring(self._of("debug"), turn)]

    def _fill(self, reason: str, queues: list[list[Test]], budget_s: float) -> None:
        """The queue that has had least goes next. A test that does not fit is passed over."""
        shares = [(0.0, number) for number in range(len(queues))]
        while shares:
            share_s, number = heapq.heappop(shares)
            if not queues[number]:
                continue
            test = queues[number].pop(0)
            if test in self.tests() or self.spent_s[reason] + self.bill.price_of(test) <= budget_s:
                self._take(reason, test)
                share_s += self.costs.of_test(test)
            heapq.heappush(shares, (share_s, number))
