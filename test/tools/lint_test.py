#!/usr/bin/python3
"""tools/lint finds a planted mistake with each of its linters, in a small tree."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CLEAN = {
    "CMakeLists.txt": "cmake_minimum_required(VERSION 3.25)\nproject(small C)\n"
                      "set(CMAKE_EXPORT_COMPILE_COMMANDS ON)\nadd_library(small core/one.c)\n",
    "core/one.c": '#include "core/one.h"\n',
    "core/one.h": "int one(void);\n",
    "test/untyped.py": "def same(value):\n    return value\n",
    "build/generated.py": "import os\n",
}
MISTAKES = {
    "core/one.h": ("int one(int a) { return a && a; }\n", "misc-redundant-expression"),
    "test/one_test.c": ("int two(int a) { return a || a; }\n", "misc-redundant-expression"),
    "test/unused.py": ("import os\n", "imported but unused"),
    "bench/untyped": ("#!/usr/bin/python3\ndef same(value):\n    return value\n", "no-untyped-def"),
    "tools/build": ("#!/usr/bin/env bash\nls $1\n", "SC2086"),
}


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "tools").mkdir()
        for name in ("tools/lint", ".clang-tidy", ".mypy.ini", "CMakePresets.json"):
            shutil.copy(ROOT / name, self.root / name)
        for name, text in CLEAN.items():
            self.write(name, text)

    def write(self, name, text):
        (self.root / name).parent.mkdir(exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, status, *words):
        done = subprocess.run(["tools/lint", *words], cwd=self.root, capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_each_linter_finds_its_mistake(self):
        self.assertEqual(self.lint(0), "")
        for name, (text, _) in MISTAKES.items():
            self.write(name, text)
        report = self.lint(1)
        for name, (_, finding) in MISTAKES.items():
            self.assertRegex(report, rf"(?m)^{name}:\d+:.*{finding}")

    def test_the_analyzer_runs_only_on_request(self):
        self.write("core/one.c", "int one(void) { int zero = 0; return 1 / zero; }\n")
        self.lint(0, "core")
        self.assertIn("DivideZero", self.lint(1, "--analyze", "core/one.c"))

    def test_since_a_commit_only_changed_c_files_count(self):
        self.write("test/one_test.c", MISTAKES["test/one_test.c"][0])
        self.assertIn("one_test.c", self.lint(1, "--since", "HEAD", "test"))
        for words in ("init", "add .", "-c user.name=a -c user.email=a@example.com commit -m first"):
            subprocess.run(["git", *words.split()], cwd=self.root, capture_output=True, check=True)
        self.lint(0, "--since", "HEAD", "test")
        subprocess.run(["git", "mv", "test/one_test.c", "test/two_test.c"], cwd=self.root, check=True)
        self.lint(0, "--since", "HEAD", "test")
        self.write("test/two_test.c", MISTAKES["test/one_test.c"][0] + "/* changed */\n")
        self.assertIn("two_test.c", self.lint(1, "--since", "HEAD", "test"))
        self.write("core/one.h", MISTAKES["core/one.h"][0])
        self.assertIn("core/one.h", self.lint(1, "--since", "HEAD", "core"))

    def test_a_missing_file_is_an_error(self):
        self.assertIn("core/none.c", self.lint(2, "core/none.c"))


if __name__ == "__main__":
    unittest.main()
