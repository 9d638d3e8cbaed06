#!/usr/bin/python3
"""Uses all features together, under faults, and checks the outcome from outside. See README.md."""

import argparse
import contextlib
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time

TEST = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TEST), str(TEST / "e2e")]

import afterwards                                      # noqa: E402
import feeds                                           # noqa: E402
import tokens                                          # noqa: E402
from commands import LIBRARY                           # noqa: E402
from conn import Conn, ask                             # noqa: E402
from contents import check_redis                       # noqa: E402
from layout import Layout                              # noqa: E402
from links import Link                                 # noqa: E402
from load import load                                  # noqa: E402
from plan import FAULTS, Plan                          # noqa: E402
from run import PATIENCE_S, Run                        # noqa: E402
from support import seeds                              # noqa: E402
from support.server import ServerFailed, binary_from   # noqa: E402
from templates import INDEXES                          # noqa: E402

FIRST = [["FUNCTION", "LOAD", "REPLACE", LIBRARY],
         "ACL SETUSER app on >secret ~[a-z]* &* +@all -shutdown".split(), *tokens.FILL]


@contextlib.contextmanager
def following(layout, redis):
    """The clients write to a Redis, which the nodes follow. Then these cut over."""
    run = layout.run
    run.source = layout.add_server(redis, "--repl-diskless-sync-delay", 0, "--repl-backlog-size", "32mb")
    Conn(run.source).surely(FIRST)
    assert ask(run.nodes[0], "REPLICAOF", "127.0.0.1", run.source.port) == "OK"
    yield
    cut_over = run.nodes[0], "REPLICAOF", "NO", "ONE"
    run.wait_for("cut over", lambda: ask(*cut_over) == "OK", lambda: ask(*cut_over))
    time.sleep(afterwards.LONGEST_LIFE_S)
    check_redis(run, run.source, "in the source")
    run.backups.clear()   # they may have met a copy that was under way


@contextlib.contextmanager
def followed(layout, redis):
    run, node = layout.run, layout.run.nodes[0]
    replica = layout.add_server(redis, "--replicaof", "127.0.0.1", node.port)
    yield
    skip = node, "CONFIG", "SET", "export-skip-trees", "yes", "export-skip-stream-marks", "yes"
    run.wait_for("set to skip what Redis cannot take", lambda: ask(*skip) == "OK", lambda: node.log()[-900:])
    catch_up = node, "REPLCONF", "CATCH-UP", 2000
    run.wait_for("followed", lambda: ask(*catch_up) == 1,
                 lambda: [ask(*catch_up), replica.stderr()[-900:], node.log()[-900:]])
    check_redis(run, replica, "in Redis")
    replica.kill()


@contextlib.contextmanager
def archived(layout):
    run, place = layout.run, layout.folder / "archive"
    line = [layout.backup_tool, "archive", place, "--port", str(run.nodes[0].port)]
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line]) as tool:
        try:
            run.wait_for("archived", lambda: any(place.rglob("head")))
            yield
            tool.terminate()
            if tool.wait(PATIENCE_S) != 0:   # as after a gap, while its next backup is not whole
                shutil.rmtree(place)
        finally:
            tool.kill()


def play(layout, options):
    """Returns the data that the load has left."""
    run, plan = layout.run, layout.run.plan
    run.model = layout.add_server(layout.binary, "--durability", "none")
    ask(run.model, "FUNCTION", "LOAD", LIBRARY)
    layout.start()
    run.patiently(lambda: Conn(run.nodes[0]).surely(INDEXES + FIRST + [["SAVE"]] * plan.has_log))
    if plan.feed:
        feeds.begin(layout)
    if plan.site:
        run.link = Link(layout)
        run.link.begin()
    with contextlib.ExitStack() as beside:
        if plan.archive:
            beside.enter_context(archived(layout))
        if plan.follower:
            beside.enter_context(followed(layout, options.redis))
        with following(layout, options.redis) if plan.source else contextlib.nullcontext():
            load(layout, options.seconds)
        run.say("checking")
        if plan.site:
            run.link.check()
        return afterwards.data_at_rest(run)


def check(layout, data, seed):
    run, plan = layout.run, layout.run.plan
    afterwards.check_errors(run)
    if plan.cold:
        afterwards.check_cold(run)
    if plan.feed:
        run.copy.check(data)
    tokens.check_fencing(run, data)
    afterwards.check_history(layout)
    if (layout.folder / "archive").exists():
        afterwards.check_backup(layout, data, layout.folder / "archive")
    elif plan.has_log:
        if failure := layout.backup("take", layout.folder / "backup", "--port", run.nodes[-1].port):
            run.found("no backup at rest", failure)
        afterwards.check_backup(layout, data, layout.folder / "backup")
    if plan.is_cluster:
        afterwards.check_failover(layout, data)
    if plan.layout == "leader" and seed % 2:
        afterwards.check_conversion(layout, data)
    if plan.has_log and seed % 3:   # the other seeds keep the processes, so that a leak shows
        afterwards.check_restart(layout, data)
    if plan.site:
        run.link.end()
    afterwards.check_memory(run)


def keep(layout, folder):
    run = layout.run
    shutil.copytree(layout.folder, folder)
    lines = [*run.journal, "still waiting:", *map(str, run.unanswered())]
    (folder / "journal").write_text("\n".join(lines))
    for server in run.servers:
        server.process.kill()
        server.process.wait()
        shutil.move(server.directory, folder / str(server.port))


def is_clean(binary, seed, options):
    chance = random.Random(f"{options.layout}{seed}")
    without_redis = [] if options.redis else ["follower=0", "source=0"]
    overrides = options.overrides + without_redis + ["cold=1"] * options.cold
    run = Run(Plan(options.layout, chance, overrides), chance, options.keep)
    run.say(options.layout, seed, run.plan.text)
    with tempfile.TemporaryDirectory(prefix="gofish-test-") as folder:
        layout = Layout(run, binary, pathlib.Path(folder))
        try:
            check(layout, play(layout, options), seed)
        except ServerFailed as failure:
            run.found("a server has failed", failure)
        run.is_over.set()
        if run.link:
            run.link.close()
        afterwards.check_logs(run)
        if run.findings and options.keep:
            keep(layout, options.keep / f"{options.layout}-{seed}-{time.time():.0f}")
        for server in run.servers:
            server.discard()
    print(f"{options.layout} {seed}: findings: {dict(run.findings) or 'none'}; {dict(run.counts)}")
    return not run.findings


def main():
    binary, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("layout", choices=FAULTS)
    parser.add_argument("overrides", nargs="*", metavar="NAME=VALUE", help="see plan.py")
    parser.add_argument("--seeds", type=seeds.parse, default=[seeds.fresh()], metavar="A..B,C")
    parser.add_argument("--seconds", type=float, default=60, help="of load, for each seed")
    parser.add_argument("--cold", action="store_true", help="values go to disk between commands")
    parser.add_argument("--redis", help="a Redis 8; without it, nothing follows or is followed")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER",
                        help="takes the logs, data and requests of a run with a finding")
    options = parser.parse_intermixed_args(rest)
    return not all([is_clean(binary, int(seed), options) for seed in options.seeds])


if __name__ == "__main__":
    sys.exit(main())
