"""The tables of bench/scale: a figure for each layout, and ratios of those with their aims."""
import math
import statistics
from collections.abc import Callable, Iterable
from typing import NamedTuple

Figures = dict[str, float]  # by layout
Ratio = tuple[str, str]  # the figure of one layout, divided by that of another


class Aim(NamedTuple):
    least: float = 0
    most: float = math.inf

    def mark(self, ratio: float) -> str:
        if ratio < self.least:
            return f"* {self.least}"
        return f"* {self.most}" if ratio > self.most else ""


Aims = dict[Ratio, Aim]


def medians(layouts: list[str], measure: Callable[[str], float], repeat: int) -> Figures:
    """The layouts take turns. A machine's speed changes within seconds, so each is compared with
    the first layout of the same turn."""
    turns = [[measure(layout) for layout in layouts] for _ in range(repeat)]
    first = statistics.median(turn[0] for turn in turns)
    return {layout: first * statistics.median(turn[index] / turn[0] for turn in turns)
            for index, layout in enumerate(layouts)}


class Table:
    def __init__(self, title: str, layouts: list[str], ratios: Iterable[Ratio], digits: int = 0) -> None:
        """Prints the head. Ratios of layouts that do not run are left out."""
        self.ratios = [ratio for ratio in ratios if {*ratio} <= {*layouts}]
        self.digits = digits
        print(f"\n{title}")
        self._print("row", layouts, map("/".join, self.ratios))

    def add(self, label: str, figures: Figures, aims: Aims) -> None:
        values = {(over, under): figures[over] / figures[under] for over, under in self.ratios}
        self._print(label, (f"{figure:,.{self.digits}f}" for figure in figures.values()),
                    (f"{value:.2f}{aims.get(ratio, Aim()).mark(value)}" for ratio, value in values.items()))

    @staticmethod
    def _print(label: str, figures: Iterable[str], ratios: Iterable[str]) -> None:
        cells = [f"{label:22}", *(f"{text:>10}" for text in figures), *(f" {text:15}" for text in ratios)]
        print(" ".join(cells).rstrip(), flush=True)
