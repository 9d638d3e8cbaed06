#!/usr/bin/python3
"""Plays the README's first session against a server, which it starts again after SHUTDOWN.

    session.py COMMAND...
"""
import re
import shlex
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from support.fixture import eventually              # noqa: E402
from support.server import PATIENCE, ROOT, free_port   # noqa: E402


def play(*command):
    port = str(free_port())

    def ask(*words):
        return subprocess.run(["redis-cli", "--no-raw", "-p", port, *words], capture_output=True, text=True,
                              timeout=60 * PATIENCE, check=False).stdout

    def start():
        process = subprocess.Popen([*command, "--port", port, "--bind", "127.0.0.1"])
        eventually(lambda: process.poll() is not None or "integer" in ask("DBSIZE"), 60, 0.2)
        return process

    block = re.search(r"(?s)```\n(\$ redis-cli .*?)```", Path(ROOT, "README.md").read_text("utf-8"))[1]
    server = start()
    try:
        for line, expected in re.findall(r"\$ redis-cli (.*)\n((?:[^$].*\n)*)", block):
            answer = ask(*shlex.split(line))
            assert answer == expected, (line, answer)
            if line == "SHUTDOWN":
                assert server.wait(60 * PATIENCE) == 0
                server = start()
        assert "keys=" in (info := ask("INFO")), info
        print(re.search(r"multiplexing_api:\w+", info)[0])
        ask("SHUTDOWN")
        assert server.wait(60 * PATIENCE) == 0
    finally:
        server.kill()
        server.wait()


if __name__ == "__main__":
    play(*sys.argv[1:])
