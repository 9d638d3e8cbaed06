"""bench/scale cores: the rate of two cores, under a client that leaves them most of two CPUs."""
import contextlib
import functools
import json
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from clients import run_client
from clusters import CPUS, Nodes, Options
from scale_table import Aim, Aims, Figures, Table, medians
from servers import Server

TWO_CPUS = CPUS[:2]
MIXED = "get,set,get,mget:3,exists,get,mset:2,get"
SKEWED = " --zipf 99 --writes 5"
LOG = "--durability async"
SYNC = "--durability sync"
EPOLL = "--durability none --io-driver epoll"


class Row(NamedTuple):
    commands: str  # and further options of flood
    connections: int
    depth: int
    settings: str = "--durability none"


ROWS = {
    "get": Row("get", 32, 64),
    "get_deep": Row("get", 64, 512),
    "mget_10": Row("mget:10", 32, 8),
    "mget_10_deep": Row("mget:10", 64, 64),
    "mget_100": Row("mget:100", 32, 1),
    "set": Row("set", 32, 64),
    "mset_10": Row("mset:10", 32, 8),
    "mixed": Row(MIXED, 32, 64),
    "get_skewed": Row("get" + SKEWED, 32, 64),
    "mget_10_skewed": Row("mget:10" + SKEWED, 32, 8),
    "set_log": Row("set", 32, 64, LOG),
    "mset_10_log": Row("mset:10", 32, 8, LOG),
    "get_deep_sync": Row("get", 64, 512, SYNC),
    "mget_10_sync": Row("mget:10", 32, 8, SYNC),
    "set_sync": Row("set", 32, 64, SYNC),
    "get_epoll": Row("get", 32, 64, EPOLL),
}

# The settings of each server.
LAYOUTS = {
    "one": ["--cores 1"],
    "two": ["--cores 2"],
    "both": ["--cores 2 --gather-load no"],
    "apart": ["--cores 1", "--cores 1"],
}
RATIOS = [("two", "one"), ("both", "one"), ("apart", "one"), ("two", "apart")]


def aims(name: str, rates: Figures) -> Aims:
    """A deep row may reach 1.35 times one core, in place of its share of two servers. With
    `sync`, the disk sets the rate."""
    if ROWS[name].settings == SYNC:
        return {}
    is_enough = name.endswith("_deep") and "one" in rates and rates.get("two", 0) >= 1.35 * rates["one"]
    return {("two", "one"): Aim(least=0.95), ("two", "apart"): Aim(least=0 if is_enough else 0.75)}


def start(stack: contextlib.ExitStack, settings: str, options: Options) -> Server:
    server = Server("gofish", [options.gofish, "--port", "{port}", "--bind", "127.0.0.1",
                               "--dir", "{dir}", *settings.split()], TWO_CPUS)
    stack.callback(server.stop)
    server.wait()
    return server


@contextlib.contextmanager
def running_layouts(row: Row, layouts: Iterable[str], options: Options) -> Iterator[dict[str, Nodes]]:
    """Each row has fresh servers, because gather-load remembers its trials."""
    with contextlib.ExitStack() as stack:
        yield {layout: [start(stack, f"{settings} {row.settings}", options) for settings in LAYOUTS[layout]]
               for layout in layouts}


def rate(running: dict[str, Nodes], row: Row, options: Options, layout: str) -> float:
    servers = running[layout]

    def flood(server: Server) -> float:
        words = ["taskset", "-c", ",".join(map(str, TWO_CPUS)), options.flood, "--port", server.port,
                 "--connections", row.connections // len(servers), "--depth", row.depth,
                 "--keys", options.keys, "--ms", round(1000 * options.seconds),
                 "--commands", *row.commands.split()]
        report = json.loads(run_client(server, words, None))
        server.finish_rewrite()  # or it would slow the next layout
        return float(report["rate"])

    with ThreadPoolExecutor(len(servers)) as pool:
        return sum(pool.map(flood, servers))


def run(rows: list[str], layouts: list[str], options: Options) -> None:
    table = Table("commands a second", layouts, RATIOS)
    for name in rows:
        row = ROWS[name]
        with running_layouts(row, layouts, options) as running:
            rates = medians(layouts, functools.partial(rate, running, row, options), options.repeat)
        table.add(f"{name} {row.connections}x{row.depth}", rates, aims(name, rates))
