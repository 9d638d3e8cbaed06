#!/usr/bin/python3
"""tools/format takes every file that differs from the last commit, and no other."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class Format(unittest.TestCase):
    def run_there(self, *words):
        subprocess.run(words, cwd=self.root, check=True,
                       env={"PATH": "/usr/bin:/bin", "HOME": str(self.root)})

    def formatted(self):
        return {path.name for path in self.root.glob("*.c") if "  " not in path.read_text()}

    def test_changed_files_are_formatted(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "tools").mkdir()
        shutil.copy(ROOT / "tools/format", self.root / "tools")
        for name in ("same.c", "staged.c", "edited.c", "deleted.c"):
            (self.root / name).write_text("int  before;\n")
        self.run_there("git", "init", "-q")
        self.run_there("git", "add", ".")
        self.run_there("git", "-c", "user.name=test", "-c", "user.email=test", "commit", "-qm", "x")
        changed = {"staged.c", "edited.c", "added.c", "new.c"}
        for name in changed:
            (self.root / name).write_text("int  after;\n")
        (self.root / "deleted.c").unlink()
        self.run_there("git", "add", "staged.c", "added.c")

        self.run_there("tools/format")
        self.assertEqual(self.formatted(), changed)
        self.run_there("tools/format", "--all")
        self.assertEqual(self.formatted(), changed | {"same.c"})


if __name__ == "__main__":
    unittest.main()
