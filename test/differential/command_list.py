#!/usr/bin/python3
"""The manual names each command of the references that go-fish lacks, and none that it has.

    command_list.py [--server PATH] REFERENCE...
"""

import os
import re
import sys
from fnmatch import fnmatch
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support.resp import plain                    # noqa: E402
from support.server import Server, binary_from    # noqa: E402

PAGE = Path(__file__).resolve().parents[2] / "docs" / "migration.md"


def commands_of(binary):
    with Server(binary) as server, server.client() as client:
        return {name.decode().upper().replace("|", " ") for name in plain(client.call("COMMAND", "LIST"))}


def main():
    binary, references = binary_from(sys.argv[1:])
    section = PAGE.read_text().split("## Commands that go-fish lacks")[1].split("\n## ")[0]
    patterns = re.findall(r"`([A-Z *-]+)`", section)
    ours = commands_of(binary)
    wrong = [name for name in sorted(ours.union(*map(commands_of, references)))
             if (name in ours) == any(fnmatch(name, pattern) for pattern in patterns)]
    for name in wrong:
        print(f"{PAGE}: error: go-fish {'has' if name in ours else 'lacks'} {name}")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
