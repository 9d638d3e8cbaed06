"""Starts a server for a test, and makes sure that it is gone afterwards.

The server under test is named by `--server PATH` or the environment's GOFISH; redis-server and
valkey-server can be started the same way, which is how a test proves itself right. A server gets a
free port and a directory of its own. It ends with the test however the test ends: on exit, on a
signal, and (by the kernel) when the test itself is killed. Shortly before ctest's limit (GF_TIMEOUT_S)
is over, the stacks of the test and the state of its servers are written to stderr.

Server.stop() raises when the process died early, ended with a bad status, or wrote what only a
broken program writes (a panic, a sanitizer's report). After end() or kill() a server's directory is
still there, and restart() goes on with it.
"""

import atexit
import contextlib
import ctypes
import faulthandler
import functools
import itertools
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

from support import resp

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# What must never appear in a server's stderr.
DISASTERS = re.compile(
    rb"(AddressSanitizer|LeakSanitizer|ThreadSanitizer|UndefinedBehaviorSanitizer|runtime error:"
    rb"|panic|assertion failed|BUG REPORT|stack smashing)", re.IGNORECASE)

# Sanitizers and slow machines need more patience; every limit of every test is multiplied by this.
PATIENCE = float(os.environ.get("GF_PATIENCE", "1"))

# A sanitizer's memory follows rules of its own: what is freed stays in its quarantine or shadow.
SANITIZED = os.environ.get("GF_SANITIZED") == "1"

# Every value goes to disk between commands. GF_COLD=1 gives these options to each gofish.
COLD_OPTIONS = ["--cold-size", "256mb", "--cold-eager", "yes"]
COLD = os.environ.get("GF_COLD") == "1"

# The ports of tests, and those of cores 10000 above, are below those of outgoing connections.
FIRST_PORT, BLOCK_SIZE, BLOCK_COUNT = 14000, 200, 30

_running = []
_next_place = itertools.count()


class ServerFailed(Exception):
    """The server did something that no server may do."""


def _is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


@functools.cache
def _claim_ports(start):
    """A block of ports that no other test program uses: a UDP socket on the first tells them so.

    That nobody listens on a port says little: it may be that of a node which is down for a moment.
    """
    claim = socket.socket(type=socket.SOCK_DGRAM)
    atexit.register(claim.close)
    for first in range(start, start + BLOCK_COUNT * BLOCK_SIZE, BLOCK_SIZE):
        with contextlib.suppress(OSError):
            claim.bind(("127.0.0.1", first))
            return range(first, first + BLOCK_SIZE)
    raise RuntimeError("other test programs have all ports")


def free_port(count=1, start=FIRST_PORT):
    """The first of `count` ports in a row that nobody has. They are given out in turn."""
    block = _claim_ports(start)
    taken = {server.port + i for server in _running for i in range(1 + server.cores)}
    for _ in block:
        ports = [block[next(_next_place) % BLOCK_SIZE] for _ in range(count)]
        if ports == sorted(ports) and taken.isdisjoint(ports) and all(map(_is_free, ports)):
            return ports[0]
    raise RuntimeError("no free port found")


def default_binary():
    """GOFISH, or the newest build in the tree, or None."""
    if os.environ.get("GOFISH"):
        return os.environ["GOFISH"]
    for preset in ("release", "debug"):
        path = os.path.join(ROOT, "build", preset, "gofish")
        if os.access(path, os.X_OK):
            return path
    return None


def binary_from(argv):
    """Take `--server PATH` out of an argument list; gives the path and the arguments left."""
    rest, path = [], None
    words = iter(argv)
    for word in words:
        if word == "--server":
            path = next(words, None)
        elif word.startswith("--server="):
            path = word.split("=", 1)[1]
        else:
            rest.append(word)
    path = path or default_binary()
    if path is None:
        sys.exit("which server? give --server PATH or set GOFISH")
    return os.path.abspath(shutil.which(path) or path), rest


def _die_with_parent():
    ctypes.CDLL(None, use_errno=True).prctl(1, signal.SIGKILL)


def flavour_of(binary):
    """Whose options it understands: gofish, redis or valkey."""
    name = os.path.basename(binary)
    for known in ("redis", "valkey"):
        if name.startswith(known):
            return known
    return "gofish"


def release_of(binary):
    """Of Redis or Valkey, such as ("redis", (7, 0))."""
    version = re.search(r" v=(\d+)\.(\d+)", subprocess.check_output([binary, "--version"], text=True))
    return flavour_of(binary), (int(version[1]), int(version[2]))


def _line_of(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.readline().strip()


class Server:
    """One running server. Use it in a `with` statement, or call stop()."""

    def __init__(self, binary, *options, cores=1, port=None, ready=True, password=None, start=True):
        self.binary = binary
        self.flavour = flavour_of(binary)
        self.cores = cores
        self.port = port or free_port(1 + cores)
        self.password = password
        self.directory = tempfile.mkdtemp(prefix="gofish-test-")
        self.stderr_path = os.path.join(self.directory, "stderr")
        self.process = None
        open(self.stderr_path, "wb").close()
        _running.append(self)
        if start:
            self._start(options)
        if start and ready:
            self.wait_ready()

    def _start(self, options):
        self.arguments = self._arguments(self.cores) + [str(option) for option in options]
        if self.flavour == "gofish" and "--cluster-enabled" in options:
            self.arguments[1:1] = ["--core-port-base", str(self.port + 1)]   # known to be free
        if self.password is not None:
            self.arguments += ["--requirepass", self.password]
        with open(self.stderr_path, "ab") as output:
            self.process = subprocess.Popen(
                self.arguments, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                cwd=self.directory, preexec_fn=_die_with_parent)
        self.pid = self.process.pid

    def _arguments(self, cores):
        arguments = [self.binary, "--port", str(self.port), "--bind", "127.0.0.1",
                     "--dir", self.directory]
        if self.flavour == "gofish":
            if COLD:   # a test may move --dir to a small disk
                arguments += [*COLD_OPTIONS, "--cold-dir", self.directory]
            return arguments + ["--cores", str(cores)]
        return arguments + ["--save", "", "--daemonize", "no", "--loglevel", "warning"]

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind is None:
            self.stop()
        else:
            self.report()
            self.discard()

    def report(self):
        """What can be told from outside about a server that misbehaves, on stderr: the end of its
        log, and what each of its threads does."""
        if self.process is None:
            return
        lines = [f"-- {' '.join(self.arguments)}", *self.stderr().splitlines()[-40:]]
        tasks = f"/proc/{self.pid}/task"
        for task in sorted(os.listdir(tasks)) if self.process.poll() is None else ():
            try:
                said = [_line_of(f"{tasks}/{task}/{name}") for name in ("comm", "wchan", "syscall")]
                state = _line_of(f"{tasks}/{task}/stat").rsplit(")", 1)[1].split()
                lines.append(f"thread {task} {said[0]}: {state[0]}, ticks {state[11]}+{state[12]},"
                             f" waits in {said[1]}, system call {said[2]}")
            except OSError:
                pass
        print("\n".join(lines), file=sys.stderr, flush=True)

    def client(self, timeout=10.0):
        return resp.Client(self.port, timeout=timeout * PATIENCE)

    def wait_ready(self, timeout=20.0):
        """Wait until it answers PING (or asks for a password)."""
        deadline = time.monotonic() + timeout * PATIENCE
        while time.monotonic() < deadline:
            if self.process.poll() is not None:
                raise ServerFailed(f"ended at start with {self.process.returncode}:\n"
                                   + self.stderr())
            try:
                with resp.Client(self.port, timeout=1) as client:
                    if self.password is not None:
                        client.call("AUTH", self.password)
                    reply = client.call("PING")
                    if reply == resp.PONG or reply.value.startswith(b"NOAUTH"):
                        return
            except (OSError, resp.Closed):
                pass
            time.sleep(0.01)
        raise ServerFailed("not ready in time:\n" + self.stderr())

    def stderr(self):
        with open(self.stderr_path, "rb") as output:
            return output.read().decode(errors="replace")

    def check_alive(self):
        """Raise unless the process runs, answers and has written nothing terrible."""
        if self.process.poll() is not None:
            raise ServerFailed(f"died with {self.process.returncode}:\n" + self.stderr())
        self._check_stderr()
        self.wait_ready()

    def _check_stderr(self):
        with open(self.stderr_path, "rb") as output:
            text = output.read()
        if DISASTERS.search(text):
            raise ServerFailed("its stderr:\n" + text.decode(errors="replace")[-20000:])

    def cpu_seconds(self):
        """User and system time used so far, all threads together."""
        with open(f"/proc/{self.pid}/stat", "rb") as stat:
            fields = stat.read().rsplit(b")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def wakeups(self):
        """How often its threads have gone to sleep so far."""
        count = 0
        for path in pathlib.Path(f"/proc/{self.pid}/task").glob("*/status"):
            with contextlib.suppress(OSError):   # the thread has ended
                count += int(re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", path.read_text())[1])
        return count

    def rss_bytes(self):
        with open(f"/proc/{self.pid}/statm", "rb") as statm:
            return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def peak_rss_bytes(self):
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return int(status.read().split("VmHWM:")[1].split()[0]) * 1024

    def wait_exit(self, timeout=15.0):
        """The exit status; the server is to end by itself."""
        try:
            return self.process.wait(timeout * PATIENCE)
        except subprocess.TimeoutExpired:
            raise ServerFailed("does not end:\n" + self.stderr()) from None

    def end(self):
        """End it politely; raise when it had failed or does not end well. Its directory stays, for
        restart()."""
        if self.process.poll() is not None:
            raise ServerFailed(f"had died with {self.process.returncode}:\n" + self.stderr())
        self.process.send_signal(signal.SIGTERM)
        exit_status = self.wait_exit()
        self._check_stderr()
        if exit_status != 0:
            raise ServerFailed(f"SIGTERM ended it with {exit_status}:\n" + self.stderr())

    def kill(self):
        """kill -9; raise when it had failed before. Its directory stays, for restart()."""
        if self.process.poll() is not None:
            raise ServerFailed(f"had died with {self.process.returncode}:\n" + self.stderr())
        self.process.kill()
        self.process.wait()
        self._check_stderr()

    def restart(self, *options, ready=True):
        """Start it again after end() or kill(), with these options: on the same port, and on what
        it left in its directory. stderr() goes on behind what was there."""
        deadline = time.monotonic() + 5 * PATIENCE
        while not _is_free(self.port) and time.monotonic() < deadline:
            time.sleep(0.01)   # the kernel ends a killed process's io_uring later than the process
        self._start(options)
        if ready:
            self.wait_ready()

    def stop(self):
        """end(), and remove its directory."""
        try:
            self.end()
        finally:
            self.discard()

    def discard(self):
        """Kill whatever is left and remove its directory."""
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)
        if self in _running:
            _running.remove(self)


def _discard_all():
    for server in list(_running):
        server.discard()


def _tell_before_killed():
    """ctest is about to kill this program: who waits for what?"""
    faulthandler.dump_traceback()
    for server in list(_running):
        server.report()


def _expect_to_be_killed():
    limit_s = float(os.environ.get("GF_TIMEOUT_S", "0"))
    if limit_s > 0:
        timer = threading.Timer(max(limit_s - 10, limit_s / 2), _tell_before_killed)
        timer.daemon = True
        timer.start()


def _exit_by_signal(number, _frame):
    sys.exit(128 + number)


atexit.register(_discard_all)
_expect_to_be_killed()
for _number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
    signal.signal(_number, _exit_by_signal)
