"""The checks after the load. `data` is what the nodes hold at rest."""

import re
import time

import appends
from commands import SCRIPT, Maker, flat
from conn import Conn, ask, info
from contents import STREAM, check_copy, checked_contents, compare, contents
from layout import stop
from links import LinkedMaker
from support.fixture import eventually
from support.server import DISASTERS

LONGEST_LIFE_S = 1.2   # of the keys that expire during a run
BAD_LOG = re.compile("cannot be (applied|run)|cold values? cannot")


def data_at_rest(run):
    """Waits until keys have expired, and the requests of clients that hung up have ended."""
    looks = [None]

    def is_unchanged():
        time.sleep(LONGEST_LIFE_S)
        looks.append(contents(run, run.nodes[0]))
        return looks.pop(0) == looks[0]

    run.wait_for("at rest", is_unchanged)
    check_copy(run, run.nodes[-1], looks[0], "at rest")
    return looks[0]


def check_errors(run):
    plan = run.plan
    may_refuse = {"term", "drain"} & set(plan.faults)   # a node that stops
    for error in run.errors if plan.layout in ("spread", "cache") and not plan.loses_nodes else ():
        if "was lost" in error or ("CLUSTERDOWN" in error and not may_refuse):
            run.found("an error although no node has failed", f"{run.errors[error]} times {error}")


def restored(layout, place):
    """Yields a server with that backup, unless the restore fails."""
    if failure := layout.backup("restore", place, f"{place}-restored"):
        layout.run.found("no restore", failure)
        return
    server = layout.add_server(layout.binary, "--dir", f"{place}-restored",
                               "--durability-segment-size", "4mb", cores=layout.run.chance.choice([1, 3]))
    yield server
    server.kill()


def check_history(layout):
    """A backup under load is one more transaction, which reads all lists."""
    run = layout.run
    for place, begin, end in run.backups:
        for server in restored(layout, place):
            checked_contents(run, server, "in a backup under load")
            reads = list(appends.read_lists(run, server).items())
            run.history.append(appends.Transaction("backup", begin, [], reads, end))
    appends.check_history(run, run.patiently(appends.read_lists, run, run.nodes[0]))


def check_backup(layout, data, place):
    for server in restored(layout, place):
        got = checked_contents(layout.run, server, f"in the {place.name}")
        for key in got.keys() & data.keys():
            if got[key][:1] == data[key][:1] == ["revtree"]:   # a restore raises its revision
                got[key][2][0] = min(got[key][2][0], data[key][2][0])
        compare(layout.run, data, got, f"in the {place.name}")


def begin_endless_script(run, node):
    """Its node is about to be killed, so all that it writes must be undone."""
    conn, make, commands = Conn(node), Maker(run, run.chance, databases=(0, 0, 0, 1)), []
    for _ in range(300):
        make.lag = run.chance.randrange(run.counts["requests"] + 1)
        swaps = run.plan.flushes and run.chance.random() < 0.003
        commands.append(["SWAPDB", 0, 1] if swaps else make.command())
    if run.link:
        make = LinkedMaker(run, run.chance)
        commands += [make.command() for _ in range(100)]
    script = SCRIPT.replace("return out", "redis.log(redis.LOG_WARNING, 'endless') while true do end")
    conn.send(["EVAL", script, 0, *flat(commands)])
    run.counts["undone"] += eventually(lambda: "endless" in node.log(), 30)
    return conn


def check_failover(layout, data):
    run = layout.run
    node = run.patiently(layout.leader)
    run.nodes.remove(node)
    if run.plan.has_log:
        with begin_endless_script(run, node).client:
            node.kill()
    else:
        stop(node)
    check_copy(run, run.nodes[0], data, "after a failover")
    node.start()
    run.nodes.append(node)
    layout.wait_healthy()


def check_conversion(layout, data):
    run = layout.run
    if run.patiently(ask, run.nodes[0], "CLUSTER", "SPREAD") == "OK":
        run.wait_for("spread", lambda: all("partitions_held" in info(it, "cluster") for it in run.nodes))
        layout.wait_healthy()
        check_copy(run, run.nodes[0], data, "after CLUSTER SPREAD")


def check_restart(layout, data):
    for node in layout.run.nodes:
        node.kill()
    for node in layout.run.nodes:
        node.start()
    layout.wait_healthy()
    check_copy(layout.run, layout.run.nodes[0], data, "after a restart")


def check_cold(run):
    for name in "cold_spills", "cold_reads", "cold_blocking_reads":
        run.counts[name] = sum(int(info(node, "stats")[name]) for node in run.nodes)
    if not run.counts["cold_spills"]:
        run.found("no value has gone to disk", run.plan.text)


def check_memory(run):
    limits = {"used_memory_dataset": 2 << 20, "used_memory": 60 << 20, "blocked_clients": 0,
              "cold_used_bytes": 0}

    def excess():
        return [(node.name, name, text) for node in run.nodes for name, text in info(node, "all").items()
                if name in limits and int(text) > limits[name]]

    run.patiently(lambda: Conn(run.nodes[0]).surely([["FEED.DROP", STREAM], ["FLUSHALL"]]))
    run.wait_for("empty after FLUSHALL", lambda: not excess(), excess)


def check_logs(run):
    for server in run.servers:
        for line in server.stderr().splitlines():
            if BAD_LOG.search(line) or DISASTERS.search(line.encode()):
                run.found("a bad line in a server's log", f"{server.port}: {line}")
