#!/usr/bin/python3
"""tools/setup on a made-up machine: what it asks of apt, and what it tells a user who is not root."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SETUP = Path(__file__).resolve().parents[2] / "tools/setup"
REAL = ("bash", "comm", "cut", "env", "sed", "sort")
FAKES = {
    "id": 'echo "$USER_ID"',
    "dpkg": "exit 1",   # no version is too old
    "dpkg-query": 'for name; do [ "$name" = "$MISSING" ] || echo "ii $name"; done',
    "apt-cache": 'echo "Candidate: 1"',
    "apt-get": 'echo "apt-get $*"',
}


class Setup(unittest.TestCase):
    def setUp(self):
        """The PATH has only these programs: no real apt, no sudo, and no redis-cli."""
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in REAL:
            (self.path / name).symlink_to(shutil.which(name))
        for name, script in FAKES.items():
            self.fake(name, script)

    def fake(self, name, script):
        (self.path / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.path / name).chmod(0o755)

    def said(self, status, level, user_id=0, missing=""):
        done = subprocess.run([SETUP, level], capture_output=True, text=True, check=False,
                              env={"PATH": self.path, "USER_ID": str(user_id), "MISSING": missing})
        self.assertEqual((done.returncode, done.stdout), (status, ""), done.stderr)
        return done.stderr

    def test_redis_cli_comes_unless_there_is_one(self):
        self.assertRegex(self.said(0, "--run"), r"apt-get .* install .* redis-tools\n")
        self.fake("redis-cli", "")
        self.assertEqual(self.said(0, "--run"), "")

    def test_the_server_does_not_need_redis_cli(self):
        self.assertIn("without redis-cli", self.said(0, "--run", user_id=1000))

    def test_only_the_setup_is_to_be_run_as_root(self):
        self.assertIn("run 'tools/setup --test' as root, then go on as yourself",
                      self.said(1, "--test", user_id=1000, missing="cmake"))


if __name__ == "__main__":
    unittest.main()
