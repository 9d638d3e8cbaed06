"""What the gate takes from git. It depends on no branch, remote or clock of the machine."""
import subprocess
from pathlib import Path
from typing import NamedTuple

# A clone does not tell which commits have passed the gate. These count as new: all from the hours
# before the last commit, and at least so many.
RECENT_S = 12 * 3600
RECENT_COMMITS = 20


class History(NamedTuple):
    turn: int            # the number of commits
    base: str            # the last commit that is not recent; empty without the whole history
    changed: list[str]   # since then, with what is not committed; the latest change first


def read_history(root: Path) -> History:
    def git(*words: str) -> list[str]:
        return subprocess.run(["git", "-C", root, *words], capture_output=True, text=True,
                              check=False).stdout.splitlines()

    commits = [line.split() for line in git("rev-list", "--first-parent", "--timestamp", "HEAD")]
    if not commits or git("rev-parse", "--is-shallow-repository") == ["true"]:
        return History(0, "", [])
    start_s = int(commits[0][0]) - RECENT_S
    base = next((name for time_s, name in commits[RECENT_COMMITS:] if int(time_s) < start_s),
                commits[-1][1])
    paths = [*git("ls-files", "--others", "--exclude-standard"),
             *git("diff", "--name-only", "--no-renames", "HEAD"),
             *git("log", "--name-only", "--no-renames", "--format=", f"{base}..HEAD")]
    return History(len(commits), base[:12], list(dict.fromkeys(filter(None, paths))))
