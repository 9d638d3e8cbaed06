"""The server processes of the benchmarks, and the machine that they run on."""
import contextlib
import itertools
import os
import platform
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, BinaryIO

from workloads import VALUE_SIZE, Command, Test

ROOT = Path(__file__).resolve().parent.parent
BATCH = 200  # commands sent ahead of their answers when data is made
START_LIMIT_S = 20
SETTLE_LIMIT_S = 5
REWRITE_LIMIT_S = 60
WAIT_LIMIT_S = 60
RETRY_S = 0.005

Json = dict[str, Any]


class Failure(Exception):
    """Something that makes the whole comparison worthless."""


def extract(pattern: str, text: str) -> str:
    """The first group of a pattern that must be in the text."""
    match = re.search(pattern, text, re.M)
    if not match:
        raise Failure(f"found no '{pattern}' in:\n{text[-500:]}")
    return match[1]


def until(what: str, condition: Callable[[], bool], limit_s: int = WAIT_LIMIT_S) -> None:
    deadline = time.monotonic() + limit_s
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, Failure):
            if condition():
                return
        time.sleep(RETRY_S)
    raise Failure(f"waited {limit_s} s for {what}")


def is_free(port: int) -> bool:
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True


def free_ports(count: int) -> int:
    """The first of `count` adjacent ports that nobody has, below those that clients get."""
    for _ in range(100):
        first = random.randrange(20000, 24000)
        if all(map(is_free, range(first, first + count))):
            return first
    raise Failure("no free ports")


class Server:
    """One server process, pinned; it dies with this script whatever happens to it."""

    def __init__(self, name: str, command: list[str], cpus: list[int], port: int = 0) -> None:
        """Starts the process, and does not wait for it."""
        self.name = name
        self.folder = tempfile.mkdtemp(prefix=f"gofish-bench-{name}-")
        self.port = port or free_ports(3)  # gofish's cores listen on the next ones
        self.cpus = cpus
        self.words = [word.format(port=self.port, core_port=self.port + 1, dir=self.folder)
                      for word in command]
        self.command = " ".join(self.words)
        self.log_path = Path(self.folder) / "log"
        self.is_cluster = name == "gofish-2"  # redis-benchmark wants two nodes at least
        self.has_cluster_keys = False
        self.start()

    def start(self) -> None:
        with open(self.log_path, "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "taskset", "-c", ",".join(map(str, self.cpus)),
                 *self.words], stdout=log, stderr=subprocess.STDOUT, cwd=self.folder)

    def version(self) -> str:
        """The server's own version field: valkey and gofish have a redis_version, too."""
        try:
            text = self.ask("INFO", "server")
        except Failure:
            return "unknown"
        fields = dict(line.split(":", 1) for line in text.split("\r\n") if ":" in line)
        return next(fields[name] for name in ("gofish_version", "valkey_version", "redis_version")
                    if name in fields)

    def wait(self) -> None:
        deadline = time.monotonic() + START_LIMIT_S
        while time.monotonic() < deadline:
            if self.process.poll() is not None:
                break
            try:
                if self.ask("PING") == "PONG":
                    return
            except (OSError, Failure):
                time.sleep(0.05)
        end = self._end()
        self.stop()
        raise Failure(f"{self.name} did not start: {self.command}{end}")

    def _end(self) -> str:
        """What it said last."""
        return "\n" + self.log_path.read_text(encoding="utf-8", errors="replace")[-2000:]

    def ask(self, *words: str) -> str:
        """One command on a connection of its own; the reply as text, an error as Failure."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=30) as connection:
            connection.sendall(request(*words))
            reply = read_reply(connection.makefile("rb"))
        if isinstance(reply, Failure):
            raise reply
        return reply

    def knows(self, name: str) -> bool:
        """Whether it has a command of this name; given no arguments, none does anything."""
        try:
            self.ask(name)
        except Failure as failure:
            return "unknown command" not in str(failure)
        return True

    def fill(self, count: int) -> None:
        """SET every key that redis-benchmark -r `count` can name, in order."""
        value = "x" * VALUE_SIZE
        self.pour(("SET", f"key:{key:012}", value) for key in range(count))

    def bytes_per_key(self, count: int, pause_s: float) -> float:
        """Fills an empty server, and returns the growth of its resident memory for each key."""
        before = self.rss()
        self.fill(count)
        time.sleep(pause_s)  # what is freed late is freed
        grown = self.rss() - before
        if (keys := int(self.ask("DBSIZE"))) != count:
            raise Failure(f"{self.name} holds {keys} keys, {count} were set")
        return grown / count

    def pour(self, lines: Iterable[Command]) -> None:
        """Many commands, pipelined; none of them may fail."""
        lines = iter(lines)
        with socket.create_connection(("127.0.0.1", self.port), timeout=60) as connection:
            replies = connection.makefile("rb")
            while batch := list(itertools.islice(lines, BATCH)):
                connection.sendall(b"".join(request(*words) for words in batch))
                for words in batch:
                    reply = read_reply(replies)
                    if isinstance(reply, Failure):
                        raise Failure(f"{self.name} refused {words[0]!r}: {reply}{self._end()}")

    def verify(self, test: Test, keys: str, count: int) -> None:
        """The figures of `count` requests mean something only if the server did the work."""
        asked = test.check and test.check(keys, count)
        if not asked:
            return
        words, wanted = asked
        found = self.ask(*words)
        if found != wanted if wanted is not None else int(found) < 2:
            raise Failure(f"{self.name} answers {' '.join(words)} with {found} after {test.name}: "
                          f"{wanted or 'more'} should be there")

    def settle(self) -> None:
        """What is freed in the background has been freed: it has nothing more to do."""
        deadline = time.monotonic() + SETTLE_LIMIT_S
        while time.monotonic() < deadline:
            before = self.cpu_ns()
            time.sleep(0.02)
            if self.cpu_ns() - before < 1_000_000:
                return

    def cpu_ns(self) -> int:
        """CPU time of all threads so far, the kernel's workers for this process included."""
        return time.clock_gettime_ns(~self.process.pid << 3 | 2)  # as clock_getcpuclockid()

    def children_cpu_ns(self) -> int:
        """CPU time of the child processes that have ended: redis rewrites its log in one."""
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        ticks = int(fields[13]) + int(fields[14])  # cutime and cstime
        return ticks * 1_000_000_000 // os.sysconf("SC_CLK_TCK")

    def rss(self) -> int:
        rollup = Path(f"/proc/{self.process.pid}/smaps_rollup").read_text()
        return int(extract(r"^Rss:\s+(\d+) kB", rollup)) * 1024

    def finish_rewrite(self) -> None:
        """Waits until the log is not being written anew."""
        deadline = time.monotonic() + REWRITE_LIMIT_S
        while "_in_progress:1" in self.ask("INFO", "persistence"):
            if time.monotonic() > deadline:
                raise Failure(f"{self.name} has written its log anew for {REWRITE_LIMIT_S} s")
            time.sleep(0.05)

    def pause(self) -> None:
        """Stopped, once its log is not being written anew: redis has a process of its own for that,
        which would go on beside the next server's turn."""
        self.finish_rewrite()
        self.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        """As a crash: start() goes on with its folder and its port."""
        self.process.kill()
        self.process.wait()
        until("the port", lambda: is_free(self.port))  # an io_uring ends later than its process

    def stop(self) -> None:
        self.process.kill()  # nothing in it is worth keeping
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)


def request(*words: str | bytes) -> bytes:
    parts = [word if isinstance(word, bytes) else word.encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)


def read_reply(stream: BinaryIO) -> str | Failure:
    line = stream.readline().rstrip(b"\r\n").decode()
    kind, rest = line[:1], line[1:]
    if kind == "-":
        return Failure(rest)
    if kind == "$" and int(rest) >= 0:
        return stream.read(int(rest) + 2)[:-2].decode()
    return "(nil)" if kind == "$" else rest


# What --durability is in the others' words.
APPEND_ONLY = {
    "none": ["--appendonly", "no"],
    "async": ["--appendonly", "yes", "--appendfsync", "everysec"],
    "sync": ["--appendonly", "yes", "--appendfsync", "always"],
}


def machine() -> Json:
    model = re.search(r"^model name\s*: (.*)$", Path("/proc/cpuinfo").read_text(), re.M)
    commit = subprocess.run(["git", "-C", str(ROOT), "describe", "--always", "--dirty"],
                            capture_output=True, text=True, check=False).stdout.strip()
    return {"cpu": model.group(1) if model else platform.machine(), "cpus": os.cpu_count(),
            "kernel": platform.release(), "commit": commit,
            "command": " ".join(sys.argv), "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
