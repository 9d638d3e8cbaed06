#!/usr/bin/python3
"""test/register.cmake finds suites by reading source text. The programs must have exactly those.

    test/tools/suites_test.py BUILD_DIRECTORY PROGRAM...
"""
import re
import subprocess
import sys
import unittest
from pathlib import Path


class Suites(unittest.TestCase):
    def test_ctest_knows_every_suite(self):
        build, *programs = sys.argv[1:]
        tests = "".join(path.read_text() for path in Path(build).rglob("CTestTestfile.cmake"))
        self.assertTrue(programs)
        for program in programs:
            listed = subprocess.check_output([program, "--list"], encoding="utf-8")
            registered = re.findall(rf'/{Path(program).name}" .*"--filter" "(\w+)/\*"', tests)
            self.assertTrue(registered, program)
            self.assertEqual(set(re.findall(r"^(\w+): \d+ test", listed, re.M)), set(registered))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
