#!/usr/bin/python3
"""The rules of bench/figures: when a ratio is steady or a tie, and what it does to the pages."""
import itertools
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BENCH = Path(__file__).resolve().parents[2] / "bench"
sys.path.insert(0, str(BENCH))

import figures_parts          # noqa: E402
import turns                  # noqa: E402
from servers import Failure   # noqa: E402

FIGURES = runpy.run_path(str(BENCH / "figures"))


def rounds_with(ratios):
    """The machine's speed changes from round to round, for both servers alike."""
    return ({"a": {"rate": ratio * speed}, "b": {"rate": speed}}
            for ratio, speed in zip(ratios, itertools.cycle((1, 4, 2))))


def ratio_of(*ratios):
    return turns.ratio(list(rounds_with(ratios)), "a", "b", "rate")


def rounds_needed(ratios, limit):
    """Each look at the clock takes a second."""
    return len(turns.until_steady(rounds_with(ratios), lambda taken: [turns.ratio(taken, "a", "b", "rate")],
                                  limit, itertools.count().__next__))


class Ratios(unittest.TestCase):
    def test_the_spread_is_that_of_the_sign_test(self):
        for count, outside in {1: 0, 5: 0, 7: 0, 8: 1, 10: 1, 11: 2, 20: 5, 30: 10}.items():
            self.assertEqual(ratio_of(*range(count, 0, -1)), ((count + 1) / 2, 1 + outside, count - outside, count))

    def test_a_clear_difference_is_a_number(self):
        self.assertEqual(str(ratio_of(0.5, 0.51, 0.49, 0.5, 0.52)), "0.50 (0.49–0.52)")

    def test_a_spread_that_includes_one_is_a_tie(self):
        self.assertEqual(str(ratio_of(1.05, 1.06, 0.99, 1.05, 1.04)), "tie (0.99–1.06)")

    def test_a_tiny_difference_is_a_tie_however_steady(self):
        self.assertTrue(ratio_of(*[0.98] * 9).is_tie)
        self.assertFalse(ratio_of(*[0.96] * 9).is_tie)

    def test_a_wide_spread_is_named(self):
        self.assertEqual(str(ratio_of(2, 3, 2, 1.5, 2)), "2.00 (1.50–3.00, unsteady)")

    def test_few_rounds_are_never_steady(self):
        self.assertFalse(ratio_of(2, 2, 2, 2).is_steady)

    def test_ties_are_counted_as_neither_side(self):
        ratios = [ratio_of(*[value] * 5) for value in (0.5, 0.9, 0.99, 1.01, 1.5)]
        self.assertEqual(figures_parts.score(ratios), "0.50 to 1.50 times: lower in 2, higher in 1, a tie in 2")

    def test_the_better_peer_is_that_of_the_whole_row(self):
        rounds = [{name: {"rate": value, "cpu_us": value} for name, value in
                   (("gofish", 8), ("redis", 4), ("valkey", valkey))} for valkey in (2, 2, 16)]
        self.assertEqual(figures_parts.against_peers(rounds, "rate"), (2, 2, 2, 3))
        self.assertEqual(figures_parts.against_peers(rounds, "cpu_us"), (4, 0.5, 4, 3))


class Turns(unittest.TestCase):
    def test_another_server_begins_each_round(self):
        rounds = itertools.islice(turns.rounds_of("abc", lambda name: {}), 4)
        self.assertEqual(["".join(each) for each in rounds], ["abc", "bca", "cab", "abc"])

    def test_a_quiet_row_ends_early(self):
        self.assertEqual(rounds_needed(itertools.repeat(2), 100), turns.ROUNDS_MIN)

    def test_an_outlier_takes_more_rounds(self):
        self.assertEqual(rounds_needed(itertools.chain([9], itertools.repeat(2)), 100), 8)

    def test_a_noisy_row_ends_with_its_time(self):
        self.assertEqual(rounds_needed(itertools.cycle((1, 2)), 20), turns.ROUNDS_MIN + 19)
        self.assertEqual(rounds_needed(itertools.cycle((1, 2)), 0), turns.ROUNDS_MIN)


class Pages(unittest.TestCase):
    def test_only_the_block_changes(self):
        page = "a\n<!-- figures: x -->\n{}\n\n<!-- /figures -->\nb\n<!-- figures: y -->\nc\n<!-- /figures -->\n"
        self.assertEqual(FIGURES["with_block"](page.format("old"), "x", r"new \1"), page.format(r"new \1"))

    def test_a_missing_marker_is_an_error(self):
        for page in "<!-- /figures -->", "<!-- figures: x -->\n<!-- figures: y -->\n<!-- /figures -->":
            self.assertRaises(Failure, FIGURES["with_block"], page, "x", "new")

    def test_the_real_pages_have_a_place_for_each_block(self):
        names = [name for names in FIGURES["PAGES"].values() for name in names]
        text = "".join(FIGURES["rewritten"]({name: f"[[{name}]]" for name in names}).values())
        self.assertEqual([text.count(f"[[{name}]]") for name in names], [1] * text.count("<!-- figures:"))

    def test_a_changed_tree_is_refused(self):
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(BENCH, f"{folder}/bench")
            subprocess.run(["git", "init", "-q", folder], check=True)
            run = subprocess.run([f"{folder}/bench/figures"], capture_output=True, text=True, timeout=30, check=False)
        self.assertEqual(run.returncode, 1)
        self.assertIn("these files differ:\n?? bench/", run.stderr)


if __name__ == "__main__":
    unittest.main()
