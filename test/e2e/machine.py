#!/usr/bin/python3
"""The server and its machine: a clock that is set, CPUs that are shared, large pages, the exit."""

import contextlib
import os
import pathlib
import re
import resource
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from e2e.cluster_nodes import Cluster                        # noqa: E402
from support import resp                                     # noqa: E402
from support.fixture import binary, eventually, run, start_server   # noqa: E402
from support.server import ROOT, Server                      # noqa: E402

# Adds as many seconds to the real-time clock as the file $CLOCK_FILE is long.
SHIFTED_CLOCK = """
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time)
{
    int result = syscall(SYS_clock_gettime, clock, time);
    struct stat file;

    if (clock == CLOCK_REALTIME && stat(getenv("CLOCK_FILE"), &file) == 0)
        time->tv_sec += file.st_size;
    return result;
}
"""
# Has no pwritev2, as under qemu-user. fdatasync fails while the file $FAULT_FILE is not empty.
NO_PWRITEV2 = """
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pwritev2(void)
{
    errno = ENOTSUP;
    return -1;
}

int fdatasync(int handle)
{
    struct stat file;

    stat(getenv("FAULT_FILE"), &file);
    return syscall(SYS_fdatasync, file.st_size > 0 ? -1 : handle);
}
"""
DURABLE = ("--durability", "async")
VOLATILE = ("--durability", "none")


def server_time(server):
    with server.client() as client:
        seconds, microseconds = resp.plain(client.call("TIME"))
    return int(seconds) + int(microseconds) / 1e6


def compile_library(case, source):
    """The path of a library to preload, which lasts as long as the test."""
    library = os.path.join(case.enterContext(tempfile.TemporaryDirectory()), "preloaded.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", library],
                   input=source, text=True, check=True)
    return library


class Clock(unittest.TestCase):
    def setUp(self):
        library = compile_library(self, SHIFTED_CLOCK)
        file = self.enterContext(tempfile.NamedTemporaryFile())
        self.shift = file.truncate
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=library, CLOCK_FILE=file.name))

    def test_keys_expire_after_it_is_set_back(self):
        self.shift(600)
        with start_server(cores=2) as server, server.client() as client:
            before = server_time(server)
            self.shift(0)
            self.assertEqual(client.call("SET", "lock", "1", "NX", "PX", 200), resp.OK)
            self.assertTrue(eventually(lambda: client.call("EXISTS", "lock").value == 0, 20))
            self.assertGreater(server_time(server), before + 0.19)
            self.assertTrue(eventually(lambda: "jumped back by 600.0 s" in server.stderr(), 20))
            self.shift(900)
            self.assertTrue(eventually(lambda: "has caught up" in server.stderr(), 20))
            self.assertIn("jumped forward by 900.0 s", server.stderr())
            self.assertGreater(server_time(server), before + 300)

    def test_a_cluster_says_that_its_log_is_ahead(self):
        self.shift(3600)
        with Cluster("--partitions", 4) as cluster:
            cluster.wait_ready()
            self.assertEqual(cluster.wait_leader().call("SET", "lock", "1", "EX", 200), resp.OK)
            for node in cluster:
                node.kill()
            self.shift(0)
            cluster.start()
            self.assertTrue(eventually(lambda: any("ahead of the nodes' clocks" in node.log() for node in cluster), 30))

    def test_a_start_goes_on_from_the_log_unless_that_is_far_ahead(self):
        self.shift(3600)
        with start_server(*DURABLE, cores=2) as server:
            before = server_time(server)
            with server.client() as client:
                client.call("SET", "lock", "1", "PX", 200)
            server.end()
            self.shift(0)
            server.restart(*DURABLE)
            with server.client() as client:
                self.assertTrue(eventually(lambda: client.call("EXISTS", "lock").value == 0, 20))
                self.assertRegex(client.call("INFO").value, rb"uptime_in_seconds:\d{1,2}\r")
            self.assertGreater(server_time(server), before)
            server.end()
            server.restart(*DURABLE, "--clock-max-lead", 60)
            self.assertLess(server_time(server), time.time() + 1)
            self.assertIn("more than clock-max-lead", server.stderr())

    def test_an_expired_key_stays_away_after_a_stop(self):
        self.shift(3600)
        with start_server(*DURABLE, "--enable-debug-command", "yes", cores=2) as server:
            with server.client() as client:
                client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
                client.call("SET", "lock", "1", "EX", 600)
                self.shift(7200)
                self.assertTrue(eventually(lambda: client.call("EXISTS", "lock").value == 0, 20))
            server.end()
            self.shift(0)
            server.restart(*DURABLE)
            with server.client() as client:
                self.assertEqual(client.call("EXISTS", "lock").value, 0)

    def test_an_expired_key_stays_away_after_a_crash(self):
        self.shift(3600)
        with start_server(*DURABLE, "--enable-debug-command", "yes", cores=1) as server:
            with server.client() as client:
                def logged():
                    with min(pathlib.Path(server.directory).glob("logs-1/*/*.log")).open("rb") as file:
                        return file.read(1 << 20)

                client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
                client.call("SET", "lock", "1", "EX", 600)
                self.shift(7200)
                self.assertTrue(eventually(lambda: client.call("EXISTS", "lock").value == 0, 20))
                self.shift(0)
                for _ in range(3):   # a write begins when the one before has ended
                    before = logged()
                    self.assertTrue(eventually(lambda before=before: logged() != before, 20))
            server.kill()
            server.restart(*DURABLE)
            with server.client() as client:
                self.assertEqual(client.call("EXISTS", "lock").value, 0)


class Pinning(unittest.TestCase):
    def setUp(self):
        allowed = os.sched_getaffinity(0)
        if len(allowed) < 2:
            self.skipTest("one CPU")
        self.cpus = sorted(allowed)[:2]
        os.sched_setaffinity(0, self.cpus)
        self.addCleanup(os.sched_setaffinity, 0, allowed)

    @staticmethod
    def pinned(server):
        """The CPUs to which a thread is confined."""
        masks = []
        for task in os.listdir(f"/proc/{server.pid}/task"):
            with contextlib.suppress(ProcessLookupError):   # the kernel's workers come and go
                masks.append(os.sched_getaffinity(int(task)))
        return sorted({min(mask) for mask in masks if len(mask) == 1})

    @staticmethod
    def may_be_restricted():
        """This process has a filter of system calls, or some cgroup has a CPU quota."""
        cgroups = Path("/sys/fs/cgroup")
        quotas = [*cgroups.rglob("cpu.max"), *cgroups.rglob("cpu.cfs_quota_us")]
        return ("Seccomp:\t2" in Path("/proc/self/status").read_text()
                or any(quota.read_text()[0].isdigit() for quota in quotas))

    def test_a_server_on_some_of_the_cpus_is_not_pinned(self):
        with start_server(cores=1) as server:
            self.assertEqual(self.pinned(server), [])

    def test_a_server_on_all_of_its_cpus_is_pinned(self):
        with start_server("--loglevel", "verbose", cores=2) as server:
            if "pin-cores: " in server.stderr() and self.may_be_restricted():
                self.skipTest("a CPU quota, or a filter of system calls")
            self.assertEqual(self.pinned(server), self.cpus)


class PageSize(unittest.TestCase):
    LIMIT = 64 << 20
    CACHE = (*VOLATILE, "--maxmemory", str(LIMIT), "--maxmemory-policy", "allkeys-random")

    def start(self, kib, *options, **named):
        source = "#define _GNU_SOURCE\n" + Path(ROOT, "test/module/large_pages.c").read_text()
        with mock.patch.dict(os.environ, LD_PRELOAD=compile_library(self, source), GF_PAGE_KIB=str(kib)):
            server = start_server(*options, **named)
        self.addCleanup(server.discard)
        return server

    def check_cache(self, server):
        """Larger values push out smaller ones. It stays full, whole, and within its limit."""
        def value(size, number):
            return b"%10d" % number * (size // 10)

        counts = {400: 150000, 3000: 10000, 120000: 200}
        with server.client() as client:
            for size, count in counts.items():
                step = 120000 // size
                for first in range(0, count, step):
                    words = [word for at in range(first, first + step) for word in (f"{size}:{at}", value(size, at))]
                    self.assertEqual(client.call("MSET", *words), resp.OK)
                self.assertTrue(eventually(lambda: server.rss_bytes() < self.LIMIT * 1.1, 20), server.rss_bytes())
                used = int(re.search(rb"used_memory:(\d+)", client.call("INFO", "memory").value)[1])
                self.assertGreater(used, self.LIMIT * 0.65)
            for size, count in counts.items():
                numbers = range(0, count, max(count // 3000, 4))
                values = resp.plain(client.call("MGET", *(f"{size}:{at}" for at in numbers)))
                kept = {at: it for at, it in zip(numbers, values) if it is not None}
                self.assertTrue(kept)
                self.assertEqual([at for at in kept if kept[at] != value(size, at)], [])

    def test_a_cache_with_the_kernels_pages(self):
        with start_server(*self.CACHE, cores=2) as server:
            self.check_cache(server)

    def test_a_cache_with_larger_pages(self):
        for kib in 16, 64:
            self.check_cache(self.start(kib, *self.CACHE, cores=2))

    def test_huge_pages_that_are_larger_than_a_chunk_are_off(self):
        self.assertIn("THP_enabled:\t0", Path(f"/proc/{self.start(16).pid}/status").read_text())

    def test_pages_over_64_kib_are_refused(self):
        server = self.start(256, ready=False)
        self.assertEqual(server.wait_exit(), 1)
        self.assertIn("pages of 256 KiB", server.stderr())
        self.assertEqual(os.listdir(server.directory), ["stderr"])


class LockedMemory(unittest.TestCase):
    LIMITED = "setpriv --bounding-set -ipc_lock " * (os.geteuid() == 0) + "prlimit"   # root has no such limit
    MAKES_RING = "import ctypes; exit(ctypes.CDLL(None).syscall(425, 4096, ctypes.create_string_buffer(120)) < 0)"   # io_uring_setup

    def start(self, size, *options, **named):
        wrapper = Path(self.enterContext(tempfile.TemporaryDirectory()), "gofish")
        wrapper.write_text(f'#!/bin/sh\nexec {self.LIMITED} --memlock={size} "{binary()}" "$@"\n')
        wrapper.chmod(0o700)
        server = Server(str(wrapper), *options, cores=2, **named)
        self.addCleanup(server.discard)
        return server

    def setUp(self):
        with start_server() as server, server.client() as client:
            if b"multiplexing_api:io_uring" not in client.call("INFO", "server").value:
                self.skipTest("no io_uring")
        if subprocess.run([*self.LIMITED.split(), "--memlock=0", sys.executable, "-c", self.MAKES_RING]).returncode == 0:
            self.skipTest("this kernel does not count rings as locked memory")

    def test_cores_whose_ring_does_not_fit_use_epoll(self):
        keys = [f"key{index}" for index in range(20)]
        for size in 0, 256 << 10:   # enough for no ring, and for one
            server = self.start(size)
            self.assertRegex(server.stderr(), "raise ulimit -l, or LimitMEMLOCK.*using epoll")
            with server.client() as client:
                self.assertEqual(client.pipeline([("INCR", key) for key in keys]), [resp.number(1)] * len(keys))
            server.stop()

    def test_a_server_that_must_have_io_uring_says_what_it_lacks(self):
        server = self.start(0, "--io-driver", "io_uring", ready=False)
        self.assertEqual(server.wait_exit(), 1)
        self.assertIn("raise ulimit -l", server.stderr())


class SystemCalls(unittest.TestCase):
    def test_the_log_is_written_and_synced_without_pwritev2(self):
        library = compile_library(self, NO_PWRITEV2)
        fault = self.enterContext(tempfile.NamedTemporaryFile())
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=library, FAULT_FILE=fault.name))
        options = ("--durability", "sync", "--io-driver", "epoll")
        server = start_server(*options, cores=1)
        self.addCleanup(server.discard)
        with server.client() as client:
            self.assertEqual(client.call("SET", "key", "kept"), resp.OK)
        server.end()
        server.restart(*options)
        with server.client() as client:
            self.assertEqual(client.call("GET", "key"), resp.bulk("kept"))
            fault.truncate(1)
            with contextlib.suppress(resp.Closed):   # as a client is whose write is in doubt
                self.assertNotEqual(client.call("SET", "key", "not synced"), resp.OK)


class Exit(unittest.TestCase):
    def test_keys_are_not_freed_one_by_one(self):
        """That takes a good part of the CPU time that storing them took."""
        with start_server(*VOLATILE, cores=1) as server:
            subprocess.run(["redis-benchmark", "-h", "127.0.0.1", "-p", str(server.port), "-c", "1",
                            "-n", "30000", "-P", "10", "-r", "1000000000", "MSET",
                            *["{a}__rand_int__", "v"] * 100],
                           stdout=subprocess.DEVNULL, check=True)
            others = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
            with open(f"/proc/{server.pid}/stat", "rb") as stat:
                storing = int(stat.read().rsplit(b")", 1)[1].split()[11]) / os.sysconf("SC_CLK_TCK")
            server.end()
            ending = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - others - storing
            server.restart(*VOLATILE)
            self.assertLess(ending, 0.04 + storing / 20)


if __name__ == "__main__":
    run()
