"""bench/scale cliffs: CPU time per command with a deployment's settings, beside a bare single core."""
import binascii
import contextlib
import functools
import itertools
import json
import os
import socket
import tempfile
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import clusters
import scale_cores
from clients import run_client
from clusters import Nodes, Options
from scale_nodes import ELECTION_TIMEOUT_MS
from scale_table import Aim, Table, medians
from servers import Failure, Server, read_reply, request
from workloads import Command

BARE = "bare"  # the layout by which the others are divided
LAYOUTS = {"one": 1, "both": 2}  # cores of a node
SLOTS = 16384
APPLICATION_PAUSE_S = 0.01
APPLICATION_SCRIPT = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])"
EVICTING = "--maxmemory 1gb --maxmemory-policy allkeys-hits"
ADD_USER = "ACL SETUSER app on >app ~key:* +@all -@dangerous"
LOG_IN = ("--first", "AUTH app app")


class Row(NamedTuple):
    commands: str  # and further options of flood
    connections: int
    depth: int


ROWS = {
    "get": Row("get", 200, 1),
    "get_16": Row("get", 128, 16),
    "get_128": Row("get", 64, 128),
    "set_128": Row("set", 64, 128),
    "mget_10": Row("mget:10", 64, 16),
    "multi_get": Row("get --multi 1", 128, 10),
    "multi_set": Row("set --multi 1", 128, 10),
}


class Setting(NamedTuple):
    server: str = ""  # options of each node
    command: str = ""  # sent once, before the keys are set
    client: tuple[str, ...] = ()  # options of flood
    is_spread: bool = False


SETTINGS = {
    "plain": Setting(),
    "limited_user": Setting(command=ADD_USER, client=LOG_IN),
    "evicting": Setting(EVICTING),
    "cold_size": Setting("--maxmemory 1gb --cold-size 2gb"),
    "index": Setting(command="FT.CREATE i PREFIX 1 doc: SCHEMA t TAG"),
    "expiry_events": Setting("--notify-keyspace-events Ex"),
    "session_events": Setting("--notify-keyspace-events Egx"),
    "strict_order": Setting("--pipeline-order strict"),
    "application": Setting(),
    "own_keys": Setting(EVICTING, ADD_USER, LOG_IN, is_spread=True),
    "any_key": Setting(EVICTING, ADD_USER, LOG_IN, is_spread=True),
}


class Running(NamedTuple):
    nodes: Nodes  # clients talk to the first
    client: tuple[str, ...]  # options of flood


class Cell(NamedTuple):
    label: str
    ratio: float
    aim: float
    bar: float


def aim(setting: str, row: str, layout: str) -> float:
    if setting == "any_key":
        return 5 if row == "multi_set" else {"one": 3, "both": 3.5}[layout]
    return {"one": 1.2, "both": 1.45}[layout]


def bar(setting: str) -> float:
    return 6 if setting == "any_key" else 1.7


def flood(running: Running, options: Options, *words: object) -> int:
    """Returns the number of commands."""
    server = running.nodes[0]
    line = [options.flood, "--port", server.port, "--keys", options.keys, *running.client, *words]
    return int(json.loads(run_client(server, line, None))["commands"])


def temporary_file(stack: contextlib.ExitStack, text: str) -> str:
    file = stack.enter_context(tempfile.NamedTemporaryFile("w", prefix="gofish-bench-"))
    file.write(text)
    file.flush()
    return file.name


def own_keys(node: Server, cores: int, keys: int) -> str:
    """A key file for flood. CLUSTER NODES has a line for each core, with the port of that core."""
    slots: set[int] = set()
    for fields in map(str.split, node.ask("CLUSTER", "NODES").splitlines()):
        if 0 < int(fields[1].partition("@")[0].rpartition(":")[2]) - node.port <= cores:
            for ends in (span.split("-") for span in fields[8:]):
                slots.update(range(int(ends[0]), int(ends[-1]) + 1))
    return "".join(f"{key}\n" for key in range(keys)
                   if binascii.crc_hqx(b"key:%012d" % key, 0) % SLOTS in slots)


def converse(connection: socket.socket, *commands: Command) -> None:
    """None of the commands may fail. PING marks the end of replies that have elements."""
    connection.sendall(b"".join(request(*words) for words in (*commands, ("PING",))))
    with connection.makefile("rb") as replies:
        while replies.peek(1):
            reply = read_reply(replies)
            if isinstance(reply, Failure):
                raise reply
            if reply == "PONG":
                return
    raise Failure("the server has closed a connection of the application")


@contextlib.contextmanager
def application(server: Server) -> Iterator[None]:
    """A few hundred requests a second of what else runs on a real server."""
    is_over = threading.Event()

    def connect() -> socket.socket:
        return socket.create_connection(("127.0.0.1", server.port), timeout=60)

    def work(connection: socket.socket) -> None:
        for i in itertools.cycle(range(99)):
            converse(connection, ("MULTI",), ("INCR", f"a{i}"), ("EXPIRE", f"b{i}", "9"), ("EXEC",))
            converse(connection, ("EVAL", APPLICATION_SCRIPT, "2", f"p{i}", f"q{i}"))
            if is_over.wait(APPLICATION_PAUSE_S):
                return

    with connect() as plain, connect() as caching, connect() as blocked, ThreadPoolExecutor(1) as pool:
        converse(caching, ("HELLO", "3"), ("CLIENT", "TRACKING", "on"), ("GET", "settings"))
        blocked.sendall(request("BLPOP", "jobs", "0"))
        working = pool.submit(work, plain)
        try:
            yield
        finally:
            is_over.set()
        working.result()


def start(stack: contextlib.ExitStack, name: str, cores: int, options: Options) -> Running:
    """All cores work, as they do once one cannot carry the load."""
    setting = SETTINGS[name]
    words = f"--gather-load no {setting.server}"
    if setting.is_spread:
        secret = temporary_file(stack, os.urandom(24).hex())
        cache = Options(gofish=options.gofish, copies=1, durability="none",
                        election_timeout_ms=ELECTION_TIMEOUT_MS)
        nodes = stack.enter_context(clusters.running(
            "spread", 3, cache, cores=cores, settings=[*words.split(), "--cluster-secret-file", secret]))
    else:
        nodes = [scale_cores.start(stack, f"--cores {cores} --durability none {words}", options)]
    if setting.command:
        nodes[0].ask(*setting.command.split())
    running = Running(nodes, setting.client)
    flood(running, options, "--ms", 1)  # sets the keys, so that no measured run has to
    if name == "application":
        stack.enter_context(application(nodes[0]))
    if name == "session_events":
        listener = stack.enter_context(socket.create_connection(("127.0.0.1", nodes[0].port), timeout=60))
        converse(listener, ("HELLO", "3"), ("PSUBSCRIBE", "__keyevent@*"))
    return running


def start_layouts(stack: contextlib.ExitStack, name: str, layouts: list[str],
                  options: Options) -> dict[str, Running]:
    found = {BARE: start(stack, "plain", 1, options)}
    for layout in layouts:
        found[layout] = start(stack, name, LAYOUTS[layout], options)
    if name == "own_keys":
        files = {layout: temporary_file(stack, own_keys(found[layout].nodes[0], LAYOUTS[layout], options.keys))
                 for layout in layouts}
        files[BARE] = files[layouts[0]]  # fewer keys have fewer cache misses
        found = {layout: Running(nodes, (*client, "--key-file", files[layout]))
                 for layout, (nodes, client) in found.items()}
    return found


def cost_us(all_running: dict[str, Running], row: Row, options: Options, layout: str) -> float:
    running = all_running[layout]
    before = sum(node.cpu_ns() for node in running.nodes)
    commands = flood(running, options, "--fill", 0, "--ms", round(1000 * options.seconds),
                     "--connections", row.connections, "--depth", row.depth,
                     "--commands", *row.commands.split())
    return (sum(node.cpu_ns() for node in running.nodes) - before) / 1000 / commands


def run_setting(setting: str, rows: list[str], layouts: list[str], options: Options) -> list[Cell]:
    cells = []
    table = Table(f"µs of CPU per command, {setting}", [BARE, *layouts],
                  [(layout, BARE) for layout in layouts], digits=3)
    with contextlib.ExitStack() as stack:
        all_running = start_layouts(stack, setting, layouts, options)
        for name in rows:
            row = ROWS[name]
            costs = medians([BARE, *layouts], functools.partial(cost_us, all_running, row, options),
                            options.repeat)
            table.add(f"{name} {row.connections}x{row.depth}", costs,
                      {(layout, BARE): Aim(most=aim(setting, name, layout)) for layout in layouts})
            cells += [Cell(f"{setting}, {name}, {layout}", costs[layout] / costs[BARE],
                           aim(setting, name, layout), bar(setting)) for layout in layouts]
    return cells


def run(rows: list[str], layouts: list[str], options: Options) -> None:
    cells = [cell for setting in SETTINGS if setting in (options.settings or SETTINGS)
             for cell in run_setting(setting, rows, layouts, options)]
    missed = [cell for cell in cells if cell.ratio > cell.aim]
    worst = max(missed, key=lambda cell: cell.ratio / cell.aim, default=None)
    print(f"\n{len(missed)} of {len(cells)} ratios are over their aim"
          + (f"; the worst is {worst.label}: {worst.ratio:.2f}" if worst else ""), flush=True)
    if options.bar and (over := sum(cell.ratio > cell.bar for cell in cells)):
        raise Failure(f"{over} of {len(cells)} ratios are over their bar")
