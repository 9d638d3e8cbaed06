#!/usr/bin/python3
"""Keeps nodes at their maxmemory, and checks that they stay good caches. See README.md."""

import argparse
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time

TEST = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TEST), str(TEST / "e2e")]

import afterwards                                      # noqa: E402
from conn import Conn, ask, info                       # noqa: E402
from full_disk import INSIDE, UNSHARE                  # noqa: E402
from full_load import LINKED, Traffic                  # noqa: E402
from full_plan import FullPlan                         # noqa: E402
from layout import Layout                              # noqa: E402
from plan import FAULTS                                # noqa: E402
from run import Run                                    # noqa: E402
from support import seeds                              # noqa: E402
from support.server import SANITIZED, ServerFailed, binary_from   # noqa: E402

STEP_PART = 64   # of maxmemory: a node evicts ahead of the writes, and whole pages


def total(run, section, name):
    return sum(int(info(node, section).get(name, 0)) for node in run.nodes)


def settle(run):
    """Until the feed has its entries, and eviction has ended."""
    last = None
    for _ in range(25):
        now = total(run, "stats", "evicted_keys"), total(run, "hints", "hints_bytes")
        if now == last:
            return
        last = now
        time.sleep(0.3)


def check_peak(run, phase):
    """A request is in memory twice while it goes to its core, and once more in a log."""
    limit = run.plan.memory_mb << 20
    for node in run.nodes:
        peak = node.peak_rss_bytes()
        run.counts["peak %"] = max(run.counts["peak %"], 100 * peak // limit)
        if peak > 1.1 * limit + run.plan.largest * (2 + run.plan.has_log) and not SANITIZED:
            run.found("1. too much memory", f"{peak >> 20} MB at {node.port}, in {phase}")
        pathlib.Path(f"/proc/{node.pid}/clear_refs").write_text("5")


def check_evictions(run, traffic, phase):
    """A victim goes whole, so each core may free one large value too much."""
    plan = run.plan
    written, evicted = traffic.take_written(), run.patiently(traffic.take_evicted)
    step = len(run.nodes) * ((plan.memory_mb << 20) // STEP_PART + plan.cores * plan.largest)
    run.counts["written MB"] += written >> 20
    run.counts["evicted MB"] += evicted >> 20
    if evicted > (2 * written + step if written else 0):
        run.found("2. too much is evicted", f"{evicted} bytes for {written} that were written, in {phase}")


def check_recovery(run, traffic):
    def is_taken():
        return all(traffic.write_one(node) for node in run.nodes for _ in range(20))

    run.counts["refusals"] += 1
    run.patiently(traffic.delete_half)
    try:
        run.wait_for("served writes again", is_taken, lambda: traffic.refusal)
    except ServerFailed as failure:
        run.found("4. writes stay refused", failure)
    traffic.refusal = None


def together(run, clients, seconds):
    def serve(client, chance):
        try:
            client(chance, end)
        except Exception as error:
            run.found("a client has failed", repr(error))

    end = run.now() + seconds
    threads = [threading.Thread(target=serve, args=(client, random.Random(run.chance.random())), daemon=True)
               for client in clients]
    for thread in threads:
        thread.start()
    run.wait_for("answered", lambda: not any(thread.is_alive() for thread in threads))


def play_round(run, traffic):
    phases = {
        "a storm of writes": lambda: together(run, [traffic.writer] * 3 + [traffic.reader], 3),
        "20 small writes": lambda: [traffic.write_one(run.chance.choice(run.nodes)) for _ in range(20)],
        "reads": lambda: together(run, [traffic.reader] * run.plan.readers, 1),
    }
    for phase, play in phases.items():
        play()
        settle(run)
        check_peak(run, phase)
        check_evictions(run, traffic, phase)
    if traffic.refusal:
        check_recovery(run, traffic)


def begin(layout):
    run, plan = layout.run, layout.run.plan
    layout.start()
    if plan.site:
        far = layout.add_server(layout.binary, "--durability", "async", "--pin-cores", "no")
        for site, other in (layout.leader(), far), (far, run.nodes[0]):
            run.wait_for("linked", lambda: ask(site, "SITE.LINK", "127.0.0.1", other.port, "PREFIX", LINKED) == "OK")
    if plan.feed:
        run.patiently(lambda: Conn(run.nodes[0]).surely([["FEED.CREATE", "changes", *plan.feed.split(",")]]))


@contextlib.contextmanager
def small_disk(plan, folder):
    if not plan.disk_mb:
        yield
        return
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={plan.disk_mb}m", "tmpfs", folder], check=True)
    plan.options += f" --dir {folder} --cold-dir {folder.parent}"
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", folder], check=True)


def is_clean(binary, seed, options):
    chance = random.Random(f"{options.layout}{seed}")
    overrides = options.overrides + ["disk_mb=0"] * (INSIDE not in os.environ)
    run = Run(FullPlan(options.layout, chance, overrides), chance, None)
    run.say(options.layout, seed, run.plan.text)
    with tempfile.TemporaryDirectory(prefix="gofish-test-") as folder:
        disk = pathlib.Path(folder, "disk")
        disk.mkdir()
        with small_disk(run.plan, disk):
            try:
                begin(Layout(run, binary, pathlib.Path(folder)))
                traffic, end = Traffic(run), run.now() + options.seconds
                while run.now() < end:
                    play_round(run, traffic)
            except ServerFailed as failure:
                run.found("a server has failed", failure)
            run.is_over.set()
            afterwards.check_logs(run)
            for server in run.servers:
                if run.findings and options.verbose:
                    server.report()
                server.discard()
    print(f"{options.layout} {seed}: findings: {dict(run.findings) or 'none'}; {dict(run.counts)}")
    return not run.findings


def main():
    binary, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("layout", choices=FAULTS)
    parser.add_argument("overrides", nargs="*", metavar="NAME=VALUE", help="see full_plan.py")
    parser.add_argument("--seeds", type=seeds.parse, default=[seeds.fresh()], metavar="A..B,C")
    parser.add_argument("--seconds", type=float, default=60, help="of load, for each seed")
    parser.add_argument("--verbose", action="store_true", help="prints the logs of a run with a finding")
    options = parser.parse_intermixed_args(rest)
    return not all([is_clean(binary, int(seed), options) for seed in options.seeds])


if __name__ == "__main__":
    if INSIDE not in os.environ and subprocess.run([*UNSHARE, "true"], capture_output=True).returncode == 0:
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})
    sys.exit(main())
