"""One queue for the builds and tests of all presets.

A test with real servers runs in the *foreground*. It has timers, so it must get a CPU when it wants
one, and it leaves the CPUs idle while it waits. Builds and seeded tests know no time. They run in
the *background*, at idle priority, and use what is left.
"""
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

CPUS = len(os.sched_getaffinity(0))
BACKGROUND_SLOTS = CPUS + 1   # one more than a build takes, because it ends with a single link
STARVED = 10                  # times its limit of CPU time that a background job may take in all
POLL_S = 0.02


@dataclass(eq=False)
class Job:
    command: list[str]
    folder: Path
    limit_s: float   # in the background: of CPU time, for each process
    rank: float      # the highest starts first
    slots: int
    is_background: bool
    locks: set[str] = field(default_factory=set)   # two jobs with the same one never run together


@dataclass
class Result:
    status: int | None   # None: it was killed at its limit
    output: str
    wall_s: float
    cpu_s: float         # with the children that it has waited for


class Process:
    """A job that runs, in a process group of its own."""

    def __init__(self, job: Job) -> None:
        command, limit_s = job.command, job.limit_s
        if job.is_background:
            command = ["chrt", "--idle", "0", "prlimit", f"--cpu={limit_s:.0f}:", *command]
            limit_s *= STARVED
        self.job = job
        self.start = time.monotonic()
        self.deadline = self.start + limit_s
        self.output = tempfile.TemporaryFile("w+", errors="replace")
        # Not a session of its own: the kernel would share the CPUs evenly between sessions.
        self.child = subprocess.Popen(command, cwd=job.folder, stdin=subprocess.DEVNULL,
                                      stdout=self.output, stderr=self.output, process_group=0)

    def has_exited(self) -> bool:
        return bool(os.waitid(os.P_PID, self.child.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT))

    def end(self) -> Result:
        """Stops whatever is left of the group. SIGTERM lets a test remove its files."""
        has_exited = self.has_exited()
        os.killpg(self.child.pid, signal.SIGTERM)
        deadline = time.monotonic() + 5
        while not self.has_exited() and time.monotonic() < deadline:
            time.sleep(POLL_S)
        os.killpg(self.child.pid, signal.SIGKILL)
        _, status, usage = os.wait4(self.child.pid, 0)
        self.child.returncode = os.waitstatus_to_exitcode(status)
        with self.output:
            self.output.seek(0)
            return Result(self.child.returncode if has_exited else None, self.output.read(),
                          time.monotonic() - self.start, usage.ru_utime + usage.ru_stime)


class Queue:
    def __init__(self, foreground_slots: int) -> None:
        self.foreground_slots = foreground_slots
        self.waiting: list[Job] = []
        self.running: list[Process] = []

    def add(self, job: Job) -> None:
        self.waiting.append(job)
        self.waiting.sort(key=lambda job: -job.rank)

    def _fill(self, is_background: bool, slots: int) -> None:
        """No job passes one that waits for slots, so a large job does not starve."""
        for job in [job for job in self.waiting if job.is_background == is_background]:
            others = [process.job for process in self.running]
            if any(job.locks & other.locks for other in others):
                continue
            taken = sum(other.slots for other in others if other.is_background == is_background)
            if taken and taken + job.slots > slots:
                return
            self.waiting.remove(job)
            self.running.append(Process(job))

    def _wait(self) -> Process:
        while True:
            for process in self.running:
                if process.has_exited() or time.monotonic() > process.deadline:
                    return process
            time.sleep(POLL_S)

    def results(self) -> Iterator[tuple[Job, Result]]:
        """Runs all jobs, also those that are added meanwhile."""
        while self.waiting or self.running:
            self._fill(False, self.foreground_slots)
            self._fill(True, BACKGROUND_SLOTS)
            process = self._wait()
            self.running.remove(process)
            yield process.job, process.end()

    def close(self) -> None:
        while self.running:
            self.running.pop().end()
