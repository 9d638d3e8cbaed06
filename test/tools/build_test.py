#!/usr/bin/python3
"""Building and installing as a user does it.

    test/tools/build_test.py BUILD_DIRECTORY
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
OLD_NAMES = ("inspect", "rdb-import", "rdb-export")
PROGRAMS = ("gofish", "gofish-backup", "gofish-cluster", "gofish-compare",
            *(f"gofish-{name}" for name in OLD_NAMES))

# A project that is quick to build, with the targets that the scripts ask for.
SMALL_PROJECT = """
cmake_minimum_required(VERSION 3.25)
project(small C)
add_executable(gofish main.c)
add_executable(inspect main.c)
set_target_properties(inspect PROPERTIES RUNTIME_OUTPUT_DIRECTORY tools)
"""
ECHO = "#include <stdio.h>\nint main(int count, char **words) { puts(words[count - 1]); }\n"


def run(*words, check=True):
    return subprocess.run(words, capture_output=True, text=True, check=check)


class Build(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def install(self):
        run("cmake", "--install", sys.argv[1], "--component", "program", "--prefix", self.folder)

    def test_all_programs_are_installed(self):
        self.install()
        version = run(self.folder / "bin/gofish", "--version").stdout.split()[1]
        for name in (*PROGRAMS, *OLD_NAMES):
            self.assertIn(f"usage: {name} ", run(self.folder / "bin" / name, "--help").stdout)
            self.assertEqual(run(self.folder / "bin" / name, "--version").stdout,
                             f"{name} {version}\n")

    def test_links_replace_the_programs_of_an_earlier_release(self):
        (self.folder / "bin").mkdir()
        for name in OLD_NAMES:
            (self.folder / "bin" / name).write_text("old")
        self.install()
        for name in OLD_NAMES:
            self.assertEqual(os.readlink(self.folder / "bin" / name), f"gofish-{name}")

    def complete(self, name, previous, word):
        return run("bash", "-c", 'source "$0"; "_${1//-/_}" "$@"; echo "${COMPREPLY[@]}"',
                   self.folder / "share/bash-completion/completions" / name,
                   name, word, previous).stdout.split()

    def test_man_pages_and_completion_have_every_option(self):
        self.install()
        run(ROOT / "tools/deb/manuals", self.folder)
        for name in PROGRAMS:
            text = run(self.folder / "bin" / name, "--help=all" if name == "gofish" else "--help")
            flags = set(re.findall(r"--[a-z][a-z0-9-]*", text.stdout)) - {"--option"}
            page = (self.folder / f"share/man/man1/{name}.1").read_text().replace(r"\-", "-")
            terms = " ".join(re.findall(r"^\.TP\n(.*)", page, re.M))
            self.assertEqual(flags - set(re.findall(r"--[a-z0-9-]+", terms)), set(), name)
            self.assertEqual(flags - set(self.complete(name, name, "--")), set(), name)
        self.assertEqual(self.complete("gofish", "--durability", ""), ["none", "async", "sync"])
        self.assertEqual(self.complete("gofish", "--dir", ""), [])
        self.assertEqual(self.complete("gofish-cluster", "gofish-cluster", "dr"), ["drain"])

    def test_a_plain_build_is_optimised(self):
        run("cmake", "-S", ROOT, "-B", self.folder, "-G", "Ninja", "-DGF_TESTS=OFF")
        steps = json.loads((self.folder / "compile_commands.json").read_text())
        self.assertEqual({"-O3" in step["command"].split() for step in steps}, {True})

    def test_the_version_is_the_same_everywhere(self):
        version = run(Path(sys.argv[1], "gofish"), "--version").stdout.split()[1]
        self.assertEqual(re.search(r"^## (\S+)", (ROOT / "CHANGES.md").read_text(), re.M)[1], version)
        texts = "".join(path.read_text(errors="replace") for path in (ROOT / "tools/k8s").rglob("*")
                        if path.is_file())
        self.assertEqual(set(re.findall(r"(?:/gofish:|appVersion: )(\d+\.\d+\.\d+)", texts)),
                         {version})

    def small_project(self):
        """Returns its copy of tools/, whose setup installs nothing."""
        tools = shutil.copytree(ROOT / "tools", self.folder / "tools", symlinks=True)
        shutil.copy(ROOT / "CMakePresets.json", self.folder)
        (tools / "setup").write_text("#!/bin/sh\n")
        (self.folder / "CMakeLists.txt").write_text(SMALL_PROJECT)
        (self.folder / "main.c").write_text(ECHO)
        return tools

    def test_run_asks_for_redis_cli(self):
        tools = self.small_project()
        (tools / "setup").write_text('#!/bin/sh\necho "setup $1" >&2\n')
        self.assertIn("setup --run", run(tools / "run").stderr)

    @unittest.skipUnless(os.geteuid() == 0, "only root builds in the clone of another user")
    def test_what_root_builds_belongs_to_the_owner_of_the_clone(self):
        tools = self.small_project()
        os.chown(self.folder, 65534, 65534)
        for command in ([tools / "run"], [tools / "test", "--list"]):
            run(*command, check=False)
            owners = {path.lstat().st_uid for path in self.folder.glob("build/**/*")}
            self.assertEqual(owners, {65534})

    def test_the_scripts_show_that_they_build(self):
        tools = self.small_project()
        (self.folder / "main.c").write_text("#error a mistake\n")
        failed = run(tools / "run", check=False)
        self.assertEqual((failed.returncode, failed.stdout), (1, ""))
        self.assertIn("a mistake", failed.stderr)

        (self.folder / "main.c").write_text(ECHO)
        for script, target in (("run", "gofish"), ("inspect", "inspect")):
            first, second = (run(tools / script, "two words") for _ in range(2))
            self.assertIn(f"building {target}, step 1 of 2", first.stderr)
            self.assertEqual(first.stdout, "two words\n")
            self.assertEqual((second.stdout, second.stderr), ("two words\n", ""))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
