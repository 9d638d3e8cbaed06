"""Servers take turns until the ratios of their figures are steady.

A machine's speed changes within seconds, so a ratio is taken within each round. The median of these
ratios counts. Its spread is the interval that holds the true median with 90 % confidence, by the
sign test, which assumes nothing about the distribution.
"""
import itertools
import math
import statistics
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

CONFIDENCE = 0.9
ROUNDS_MIN = 5     # with fewer, even the lowest and highest ratio do not give that confidence
STEADY_WIDTH = 0.1  # of the spread, as a share of the median
TIE_MARGIN = 0.03  # two builds of the same source can differ by as much

Figures = dict[str, float]  # of one turn, by their names
Round = dict[str, Figures]  # by server


class Ratio(NamedTuple):
    median: float
    low: float
    high: float
    rounds: int

    @property
    def is_steady(self) -> bool:
        return self.rounds >= ROUNDS_MIN and self.high - self.low <= STEADY_WIDTH * self.median

    @property
    def is_tie(self) -> bool:
        return self.low <= 1 <= self.high or abs(self.median - 1) < TIE_MARGIN

    def __str__(self) -> str:
        middle = "tie" if self.is_tie else f"{self.median:.2f}"
        return f"{middle} ({self.low:.2f}–{self.high:.2f}{'' if self.is_steady else ', unsteady'})"


def outliers_count(count: int) -> int:
    """So many of `count` sorted values lie outside the spread, at each end."""
    def chance_of_miss(outside: int) -> float:
        return 2 * sum(math.comb(count, below) for below in range(outside + 1)) / (1 << count)

    return max((outside for outside in range(count // 2) if chance_of_miss(outside) <= 1 - CONFIDENCE),
               default=0)


def median(rounds: Sequence[Round], server: str, figure: str) -> float:
    return statistics.median(each[server][figure] for each in rounds)


def ratio(rounds: Sequence[Round], server: str, base: str, figure: str) -> Ratio:
    values = sorted(each[server][figure] / each[base][figure] for each in rounds)
    outside = outliers_count(len(values))
    return Ratio(statistics.median(values), values[outside], values[-1 - outside], len(values))


def rounds_of(servers: Sequence[str], measure: Callable[[str], Figures]) -> Iterator[Round]:
    """Rounds without end. Another server begins each."""
    for first in itertools.cycle(range(len(servers))):
        yield {server: measure(server) for server in (*servers[first:], *servers[:first])}


def until_steady(rounds: Iterable[Round], ratios: Callable[[list[Round]], Iterable[Ratio]],
                 limit_s: float, clock: Callable[[], float] = time.monotonic) -> list[Round]:
    """Takes rounds until all their ratios are steady, or the time is over; at least ROUNDS_MIN."""
    deadline, taken = clock() + limit_s, []
    for each in rounds:
        taken.append(each)
        if len(taken) >= ROUNDS_MIN and (clock() >= deadline or all(it.is_steady for it in ratios(taken))):
            break
    return taken
