#!/usr/bin/python3
"""Which tests the gate chooses, and how the whole is cut into parts. Nothing is built or run."""
import os
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from rooms import ROOMS
from runner_costs import Costs, Row, parts_of, recorded
from runner_history import History, read_history
from runner_sample import ALWAYS, CHANGE, NEW, Sample
from runner_tests import BUILD, PRESETS, Failure, Test, thorough_of


class Choice(unittest.TestCase):
    """Each build costs 50 s and has 100 tests of 10 s. The gate has 600 s."""

    def setUp(self):
        self.enterContext(mock.patch("runner_costs.inputs_of", lambda *_: ["main.c", "main.o"]))
        self.known = []
        self.costs = Costs({}, {preset: {"step": 50} for preset in PRESETS})
        self.rules = {"gate_minutes": 10, "always": "^release_99", "lint_cpu_s": 2,
                      "rooms": {"log/": "^release_70 ^asan_70", "log/cold/": "^release_80"}}
        for preset in PRESETS:
            for number in range(100):
                self.add(f"{preset}_{number:02}", preset)

    def add(self, name, build, *labels, cpu_s=20, wall_s=20):
        for preset in PRESETS:
            self.known.append(Test(preset, {"name": name, "properties": [
                {"name": "LABELS", "value": [build, *labels]},
                {"name": "REQUIRED_FILES", "value": [f"{BUILD}/{preset}/server"]}]}))
        if cpu_s:
            preset = build.replace("quick", "debug")
            self.costs.rows[preset, name] = Row(preset, name, cpu_s, wall_s)

    def sample(self, *changed, turn=0):
        return Sample(self.known, self.costs, self.rules, History(turn, "", list(changed)))

    def chosen(self, reason, *changed, turn=0):
        return {(test.preset, test.name) for test in self.sample(*changed, turn=turn).chosen[reason]}

    def test_tests_builds_and_linters_fill_the_budget_and_never_pass_it(self):
        self.rules["rooms"]["all/"] = "."
        self.add("unit", "quick", cpu_s=200)
        for turn in range(4):
            sample = self.sample(*(f"all/{number}.c" for number in range(30)), turn=turn)
            self.assertEqual(len(sample.tests()), (600 - 100 - 30 - 3 * 50) // 10)
            self.assertEqual(len({test.preset for test in sample.tests()} & {"asan", "tsan"}), 1)

    def test_a_test_that_waits_costs_its_slots(self):
        self.add("waits", "debug", cpu_s=1, wall_s=900)
        self.assertEqual(self.costs.of_test(self.known[-1]), 100)

    def test_fixed_tests_and_those_without_a_row_need_no_budget(self):
        self.rules["gate_minutes"] = 0
        self.add("new", "tsan", cpu_s=None)
        self.assertEqual(self.chosen(ALWAYS), {("release", "release_99")})
        self.assertEqual(self.chosen(NEW), {("tsan", "new")})
        self.assertEqual(len(self.sample().left_out()), 399)

    def test_a_room_brings_its_tests_in_a_build_of_this_turn(self):
        self.assertEqual(self.chosen(CHANGE, "README.md"), set())
        self.assertEqual(self.chosen(CHANGE, "log/cold/a.c"), {("release", "release_80")})
        for turn, preset in enumerate(("asan", "release")):
            self.assertEqual(self.chosen(CHANGE, "log/a.c", turn=turn),
                             {("release", "release_70"), (preset, "asan_70")})

    def test_a_large_room_leaves_time_for_a_small_one(self):
        self.rules["rooms"]["all/"] = "^debug"
        self.assertIn(("release", "release_80"), self.chosen(CHANGE, "all/a.c", "log/cold/a.c"))

    def test_a_planted_fault_follows_its_file_and_its_simulator(self):
        self.add("asan_70_finds", "debug", "plant", "covers:log/a.c", "covers:sim")
        for path, runs in ("log/a.c", True), ("sim/world.c", True), ("log/b.c", False):
            self.assertEqual(("debug", "asan_70_finds") in self.chosen(CHANGE, path), runs, path)

    def test_the_rotation_reaches_every_test(self):
        waiting = set(thorough_of(self.known))
        for turn in range(1000, 1046):
            waiting -= set(self.sample(turn=turn).tests())
        self.assertEqual(waiting, set())

    def test_a_pattern_without_a_test_is_an_error(self):
        self.rules["rooms"]["log/"] += " renamed"
        self.assertRaisesRegex(Failure, "renamed", self.sample)

    def test_the_parts_have_each_test_once_and_pay_for_their_builds(self):
        tests = thorough_of(self.known)
        parts = parts_of(tests, self.costs, 540)
        self.assertCountEqual([test for part in parts.values() for test in part], tests)
        self.assertEqual(len(parts), 3 * len(PRESETS))
        self.assertLess(max(map(len, parts.values())), 50)
        self.add("debug_0", "debug", cpu_s=1)
        for name, part in parts_of(thorough_of(self.known), self.costs, 540).items():
            self.assertLessEqual(set(parts[name]), set(part))

    def test_recording_keeps_a_row_through_noise_and_drops_a_lost_test(self):
        def rows(*times):
            return {("debug", row[0]): Row("debug", *row) for row in times}

        table = rows(("debug_00", 20, 20), ("debug_01", 20, 20), ("debug_02", 20, 20, "7"),
                     ("debug_03", 20, 20, "7"), ("debug_04", 20, 20), ("gone", 1, 1))
        changes = rows(("debug_01", 20, 40), ("debug_03", 3, 3, "2"), ("debug_05", 1, 1))
        measured = changes | rows(("debug_00", 22, 18), ("debug_02", 1, 1, "7"))
        result = recorded(self.known, table, measured)
        del table["debug", "gone"]
        self.assertEqual(result, table | changes)


class Tree(unittest.TestCase):
    def test_each_room_names_its_tests_and_each_name_is_a_path(self):
        named = tomllib.loads((ROOT / "test/gate.toml").read_text())["rooms"]
        rooms = {f"{Path(folder, room)}/" for folder in ROOMS for room in ROOMS[folder]}
        self.assertEqual(rooms - set(named), set())
        self.assertEqual([name for name in named if not any(ROOT.glob(f"{name}*"))], [])

    def test_the_changes_are_those_of_twelve_hours_or_twenty_commits(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def commit(name, hour):
            (folder / name).touch()
            subprocess.run("git init -q && git add . && "
                           "git -c user.name=a -c user.email=a@example.org commit -qm change",
                           shell=True, cwd=folder, check=True,
                           env={**os.environ, "GIT_COMMITTER_DATE": f"2020-01-01T{hour}:00:00Z"})

        self.assertEqual(read_history(folder), History(0, "", []))
        for number in range(25):
            commit(str(number), "00" if number < 2 else "10")
        commit("25", "13")
        self.assertEqual(read_history(folder).changed, [*map(str, range(25, 1, -1))])
        commit("26", "23")
        (folder / "new").touch()
        (folder / "0").write_text("edited")
        self.assertEqual(read_history(folder).changed, ["new", "0", *map(str, range(26, 6, -1))])
        subprocess.check_call(["git", "clone", "-q", "--depth=1", folder.as_uri(), folder / "flat"])
        self.assertEqual(read_history(folder / "flat").base, "")


if __name__ == "__main__":
    unittest.main()
