"""Pastes the blocks of a page into bash, as a reader would.

    with pasted(*blocks("layouts.md")) as shell:
        resp.Client(shell.ports[7001])

The shell runs in an empty directory, with the build's gofish and gofish-cluster on its PATH. Each port
of the text is replaced by a free one, and so is the default, 6379. A command that fails ends the paste with an
error, and so does an error reply to redis-cli. What the text has started in the background runs until the `with` ends.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

from support.fixture import binary, eventually
from support.server import DISASTERS, ROOT, free_port

PORT = re.compile(r"\b(?:6379|70\d\d|80\d\d)\b")   # pages use no others
DEFAULT_PORT = 6379
# The shell waits for the end of its input. So its servers also end if the test is killed.
SCRIPT = """set -e
trap 'kill -KILL 0' EXIT
{text}
: >{mark}
read -r
"""


class Shell(NamedTuple):
    ports: dict      # the free port for each port of the text
    directory: Path

    def output(self):
        """What the commands and the servers have printed so far."""
        return (self.directory / ".output").read_text(errors="replace")


def blocks(page):
    """The blocks of a page in docs/ that are marked as `sh`."""
    found = re.findall(r"^```sh\n(.*?)^```", Path(ROOT, "docs", page).read_text(), re.S | re.M)
    assert found, f"{page} has no block for a shell"
    return found


def _install(folder, port):
    """The clients use this port, unless a later option names another."""
    folder.mkdir()
    (folder / "gofish").symlink_to(binary())
    for name, command in {"gofish-cluster": f"{Path(binary()).parent}/tools/cluster --port {port}",
                          "redis-cli": f"{shutil.which('redis-cli')} -e -p {port}",
                          "redis-benchmark": f"{shutil.which('redis-benchmark')} -p {port}"}.items():
        (folder / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / name).chmod(0o755)


@contextlib.contextmanager
def pasted(*texts, timeout=120, environment=None):
    """Yields a Shell once the last command has ended. A server takes two cores, unless it is told otherwise."""
    text = "".join(texts)
    ports = {port: free_port() for port in sorted({DEFAULT_PORT, *map(int, PORT.findall(text))})}
    shell = Shell(ports, Path(tempfile.mkdtemp(prefix="gofish-test-")))
    mark = shell.directory / ".pasted"
    _install(shell.directory / ".bin", ports[DEFAULT_PORT])
    script = SCRIPT.format(text=PORT.sub(lambda port: str(ports[int(port[0])]), text), mark=mark)
    variables = {**os.environ, "PATH": f"{shell.directory}/.bin:{os.environ['PATH']}", "GOFISH_CORES": "2",
                 "GOFISH_PORT": str(ports[DEFAULT_PORT]), **(environment or {})}
    with open(shell.directory / ".output", "ab") as output, subprocess.Popen(
            ["bash", "-c", script], stdin=subprocess.PIPE, stdout=output, stderr=output,
            cwd=shell.directory, env=variables, process_group=0) as bash:
        try:
            eventually(lambda: mark.exists() or bash.poll() is not None, timeout)
            assert mark.exists(), f"the paste {'hangs' if bash.poll() is None else 'failed'}:\n{shell.output()}"
            yield shell
            assert not DISASTERS.search(shell.output().encode()), shell.output()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(bash.pid, signal.SIGKILL)
            shutil.rmtree(shell.directory, ignore_errors=True)
