#!/usr/bin/python3
""".ci/run, tools/test and test/register.cmake, checked on a small project."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

PROJECT = f"""
cmake_minimum_required(VERSION 3.25)
project(small C)
enable_testing()
include("{ROOT}/test/register.cmake")
add_executable(good good.c)
add_executable(broken broken.c)
gf_add_test(strings BUILDS asan tsan LIMIT 60 COMMAND true)
gf_add_test(core_ring BUILDS quick LIMIT 90 COMMAND good)
gf_add_test(plant BUILDS debug LIMIT 60 WAITS COMMAND good)
gf_add_test(long BUILDS full LIMIT 60 COMMAND true)
if(NOT GF_VERIFY)
  gf_add_test(machine BUILDS release LIMIT 60 LABELS e2e COMMAND env $<TARGET_FILE:good>)
endif()
"""
RULES = """
gate_minutes = 1
part_minutes = 35
always = "machine"
lint_cpu_s = 1
builds = { debug.step = 1, release.step = 1, asan.step = 1, tsan.step = 1 }
rooms = {}
"""
BROKEN = "gf_add_test(unbuilt BUILDS debug LIMIT 60 NEEDS broken COMMAND true)\n"


class Runner(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "tools", cls.folder / "tools", symlinks=True)
        shutil.copy(ROOT / "CMakePresets.json", cls.folder)
        shutil.copytree(ROOT / ".ci", cls.folder / ".ci")
        (cls.folder / "tools/setup").write_text('#!/bin/sh\necho "setup $1"\n')
        (cls.folder / "micromamba").symlink_to(shutil.which("true"))
        os.environ["PATH"] = f"{cls.folder}:{os.environ['PATH']}"
        (cls.folder / "test").mkdir()
        (cls.folder / "test/gate.toml").write_text(RULES)
        (cls.folder / "good.c").write_text("int main(void) { return 0; }\n")
        (cls.folder / "broken.c").write_text("#error a mistake\n")

    def expect(self, status, end, *options, more="", program="tools/test"):
        (self.folder / "CMakeLists.txt").write_text(PROJECT + more)
        done = subprocess.run([self.folder / program, *options], stdout=subprocess.PIPE,
                              text=True, check=False)
        self.assertEqual((done.returncode, done.stdout[-len(end):]), (status, end), done.stdout)
        return done.stdout

    def test_a_plain_run_has_one_build_and_few_packages(self):
        said = self.expect(0, "\n1 passed, 0 failed\n", more=BROKEN)
        self.assertEqual(re.findall(r"\((\w+)\) done|setup (\S+)", said),
                         [("", "--test"), ("debug", "")])

    def test_ci_runs_each_new_test_once_in_its_builds_and_keeps_the_times(self):
        times = self.folder / "build/test-times.tsv"
        times.unlink(missing_ok=True)
        said = self.expect(0, "\n5 passed, 0 failed\n", program=".ci/run")
        self.assertIn("setup --thorough", said)
        for name, preset in (("strings", "asan"), ("strings", "tsan"), ("core_ring", "debug"),
                             ("plant", "debug"), ("machine", "release")):
            self.assertEqual(said.count(f"{name} ({preset}) passed"), 1, name)
            self.assertIn(f"\n{preset}\t{name}\t", times.read_text())

    def test_recorded_costs_leave_a_test_out_and_seeds_come_back(self):
        table = self.folder / "test/costs.tsv"
        self.addCleanup(table.unlink)
        more = """gf_add_test(search BUILDS debug LIMIT 60
                              COMMAND sh -c "echo found by seed 7$GF_FIRST_SEEDS")\n"""
        self.expect(0, "\n2 passed, 0 failed\n", "--thorough", "debug-1", more=more)
        self.expect(0, "\n", "--record", more=more)
        table.write_text(re.sub(r"\tplant\t\S+", "\tplant\t999", table.read_text()))
        said = self.expect(0, " passed, 0 failed\n", "--sample", more=more)
        self.assertRegex(said, r"(?s)left to --thorough.*debug +plant\n")
        self.assertNotIn("plant (debug)", said)
        self.assertRegex((self.folder / "build/test-times.tsv").read_text(), r"search\t.*\t77\n")

    def test_the_server_brings_its_tools_and_modules(self):
        more = """
            set(GF_TOOLS tool)
            set(GF_TEST_MODULES module)
            foreach(name gofish tool module)
              add_executable(${name} good.c)
            endforeach()
            gf_add_test(beside BUILDS debug LIMIT 60 COMMAND sh -c "./tool && ./module" $<TARGET_FILE:gofish>)
        """
        self.expect(0, "\n1 passed, 0 failed\n", "beside", more=more)

    def test_an_unknown_part_is_an_error(self):
        self.assertIn("release-1, asan-1",
                      self.expect(1, "\n0 passed, 1 failed\n", "--thorough", "asan-2"))

    def test_ci_goes_on_after_a_quick_failure_and_fails(self):
        more = ("gf_add_test(wrong BUILDS quick LIMIT 60 COMMAND cat no_such_file)\n"
                "gf_add_test(excused BUILDS asan LIMIT 60 COMMAND false)\n"
                "set_tests_properties(excused PROPERTIES SKIP_RETURN_CODE 1)\n")
        said = self.expect(1, "\n5 passed, 1 failed, 1 skipped\n", more=more, program=".ci/run")
        self.assertLess(said.index("no_such_file"), said.index("(release)"))

    def test_each_kind_of_failure_counts_and_stops_nothing_else(self):
        more = (BROKEN + "gf_add_test(wrong BUILDS asan LIMIT 60 COMMAND false)\n"
                "gf_add_test(absent BUILDS asan LIMIT 60 COMMAND ./absent)\n")
        self.assertIn("a mistake", self.expect(1, "\n3 passed, 3 failed\n", "--thorough", more=more))

    def test_limits_and_texts_can_fail_a_test(self):
        more = """
            gf_add_test(hangs BUILDS quick LIMIT 1 COMMAND sleep 1000)
            gf_add_test(spins BUILDS quick LIMIT 1 LABELS sim COMMAND sha1sum /dev/zero)
            gf_add_test(leaks BUILDS quick LIMIT 60 COMMAND echo a leak)
            set_tests_properties(leaks PROPERTIES FAIL_REGULAR_EXPRESSION "crash;leak")
            gf_add_test(silent BUILDS quick LIMIT 60 COMMAND true)
            gf_add_test(finds BUILDS quick LIMIT 60 COMMAND cat found)
            set_tests_properties(silent finds PROPERTIES PASS_REGULAR_EXPRESSION found)
        """
        self.assertIn("finds (debug) passed", self.expect(1, "\n2 passed, 4 failed\n", more=more))

    def test_seeded_tests_have_idle_priority_and_locks_hold(self):
        more = """
            gf_add_test(seeded BUILDS quick LIMIT 60 LABELS sim COMMAND sh -c "chrt -p $$ | grep IDLE")
            foreach(name one other)
              gf_add_test(${name} BUILDS quick LIMIT 60 COMMAND flock --nonblock lock sleep 0.3)
            endforeach()
            set_tests_properties(one other PROPERTIES RESOURCE_LOCK lock)
        """
        self.expect(0, "\n4 passed, 0 failed\n", more=more)

    def test_a_test_without_a_build_is_an_error(self):
        said = self.expect(1, "\n0 passed, 1 failed\n", "--thorough",
                           more="add_test(forgotten true)\n")
        self.assertIn("no build runs forgotten", said)

    def test_a_pattern_matches_words_and_builds_only_what_they_need(self):
        self.assertIn("core_ring", self.expect(0, "\n1 passed, 0 failed\n", "ring", more=BROKEN))

    def test_a_label_finds_a_test_that_only_the_release_has(self):
        self.assertIn("machine (release)", self.expect(0, "\n1 passed, 0 failed\n", "e2e"))

    def test_no_match_is_an_error(self):
        self.assertIn("no test matches", self.expect(1, "\n0 passed, 1 failed\n", "nothing"))

    def test_a_preset_runs_all_that_it_has(self):
        self.expect(0, "\n5 passed, 0 failed\n", "--preset", "release")

    def test_the_list_builds_nothing(self):
        self.expect(0, "core_ring quick\nlong      full\nmachine   release\nplant     debug\n"
                       "strings   asan tsan\nunbuilt   debug\n", "--list", more=BROKEN)


if __name__ == "__main__":
    unittest.main()
