"""bench/scale nodes: the CPU time of all processes per request, with plain clients on every node."""
import contextlib
import functools
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import clusters
from clients import redis_benchmark
from clusters import CPUS, Nodes, Options
from scale_table import Aim, Aims, Table, medians
from servers import Server, free_ports
from workloads import VALUE_SIZE

CONNECTIONS = 25  # to each node
ELECTION_TIMEOUT_MS = 2000  # the nodes wait for the CPUs
KEYS_PER_DELETED = 4  # so 88 % of the keys that a run names still exist
KEY = " key:__rand_int__"
PAIR = f"{KEY} {'x' * VALUE_SIZE}"
NUTCRACKER = shutil.which("nutcracker") or shutil.which("/usr/sbin/nutcracker")


class Row(NamedTuple):
    command: str
    depth: int
    requests: int  # for each of --seconds
    by_twemproxy: Aim = Aim()  # for the cache
    by_one_core: Aim = Aim()  # for the cache of 9


ROWS = {
    "get": Row("GET" + KEY, 1, 30_000),
    "get_deep": Row("GET" + KEY, 16, 300_000, by_one_core=Aim(most=3)),
    "set_deep": Row("SET" + PAIR, 16, 200_000, by_one_core=Aim(most=3)),
    "mget_10": Row("MGET" + KEY * 10, 1, 12_000, Aim(most=0.5)),
    "mget_10_deep": Row("MGET" + KEY * 10, 16, 40_000, Aim(most=0.25)),
    "mget_100": Row("MGET" + KEY * 100, 1, 4000, Aim(most=0.5)),
    "mget_100_deep": Row("MGET" + KEY * 100, 16, 7200, Aim(most=0.25)),
    "mset_10": Row("MSET" + PAIR * 10, 1, 6000, Aim(most=1)),
    "del_10": Row("DEL" + KEY * 10, 1, 4000, Aim(most=1)),  # last: the others need their keys
}

LAYOUTS = ("one", "apart", "cache", "database", "twemproxy")
RATIOS = [("cache", "one"), ("cache", "twemproxy"), ("database", "cache")]


class Running(NamedTuple):
    fronts: Nodes  # that clients talk to
    backs: Nodes  # behind proxies
    keyspaces: Nodes  # one front for each separate set of keys

    def cpu_ns(self) -> int:
        return sum(server.cpu_ns() for server in self.fronts + self.backs)

    def fill(self, keys: int) -> None:
        for server in self.keyspaces:
            server.fill(keys)


def aims(row: Row, size: int) -> Aims:
    found = {("cache", "twemproxy"): row.by_twemproxy}
    if size == 9:
        found["cache", "one"] = row.by_one_core
        if row.command.startswith(("GET", "MGET")):
            found["database", "cache"] = Aim(most=1.3)
    return found


def start_twemproxy(stack: contextlib.ExitStack, size: int, options: Options) -> Running:
    def started(name: str, command: list[str], port: int = 0) -> Server:
        server = Server(name, command, CPUS, port)
        stack.callback(server.stop)
        server.wait()
        return server

    backs = [started("redis", [options.redis, "--port", "{port}", "--bind", "127.0.0.1", "--save", ""])
             for _ in range(size)]
    fronts = []
    for _ in range(size):
        port = free_ports(2)  # the second is for its statistics
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            file.write(f"pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  hash: murmur\n  servers:\n")
            file.writelines(f"   - 127.0.0.1:{back.port}:1\n" for back in backs)
            file.flush()
            fronts.append(started("twemproxy", [str(NUTCRACKER), "-c", file.name, "-a", "127.0.0.1",
                                                "-s", str(port + 1)], port))
    return Running(fronts, backs, fronts[:1])


def start(stack: contextlib.ExitStack, layout: str, size: int, options: Options) -> Running:
    if layout == "twemproxy":
        return start_twemproxy(stack, size, options)
    system = "single" if layout in ("one", "apart") else "spread"
    copies, durability = (3, "sync") if layout == "database" else (1, "none")
    settings = Options(gofish=options.gofish, copies=copies, durability=durability,
                       election_timeout_ms=ELECTION_TIMEOUT_MS)
    nodes = stack.enter_context(clusters.running(system, 1 if layout == "one" else size, settings))
    return Running(nodes, [], nodes if system == "single" else nodes[:1])


def cost_us(all_running: dict[str, Running], row: Row, options: Options, layout: str) -> float:
    running, keys = all_running[layout], options.keys
    count = len(running.fronts)
    pipelines = max(CONNECTIONS, round(row.requests * options.seconds / count / row.depth))  # a node
    requests: int = count * pipelines * row.depth
    if row.command.startswith("DEL"):
        keys = KEYS_PER_DELETED * requests * row.command.count(KEY) // len(running.keyspaces)
        running.fill(keys)
    words = ["-q", "-r", keys, "-c", CONNECTIONS, "-P", row.depth, "-n", requests // count,
             *row.command.split()]
    before = running.cpu_ns()
    with ThreadPoolExecutor(count) as pool:
        list(pool.map(lambda server: redis_benchmark(server, words), running.fronts))
    return (running.cpu_ns() - before) / 1000 / requests


def run(rows: list[str], layouts: list[str], options: Options) -> None:
    if "twemproxy" in layouts and not NUTCRACKER:
        print("\ntwemproxy is skipped: no nutcracker; tools/setup --develop installs it")
        layouts = [layout for layout in layouts if layout != "twemproxy"]
    for size in options.sizes:
        table = Table(f"µs of CPU per request, {size} nodes", layouts, RATIOS, digits=2)
        with contextlib.ExitStack() as stack:
            all_running = {layout: start(stack, layout, size, options) for layout in layouts}
            for running in all_running.values():
                running.fill(options.keys)
            for name in rows:
                row = ROWS[name]
                measure = functools.partial(cost_us, all_running, row, options)
                table.add(f"{name} {CONNECTIONS}x{row.depth}",
                          medians(layouts, measure, options.repeat), aims(row, size))
