"""What bench/figures measures. Each part gives a table for the manual, and headlines for the README.

The measurements are those of bench/compare, bench/scale and bench/cluster.
"""
import argparse
import functools
import itertools
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

import clients
import everyday
import scale_cores
import turns
from clusters import CPUS
from everyday import ALL_CORES as GOFISH
from everyday import PEERS, Row, turn_of
from servers import ROOT, Failure, Server, until
from turns import Figures, Ratio, Round
from workloads import TESTS, VALUE

# How long a row may take to become steady. With all rows at their limits, a run takes about 16 minutes.
REQUESTS_LIMIT_S = 28
CORES_LIMIT_S = 40
RESTART_LIMIT_S = 60
BUSY_SHARE_MIN = 0.9  # a server that used less of its CPU has waited for the client

Options = argparse.Namespace


class Result(NamedTuple):
    text: str                            # for docs/performance.md
    headlines: Sequence[Sequence[str]] = ()  # rows of the README's table


def table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in (heads, *rows)]
    return "\n".join([lines[0], "|---" * len(heads) + "|", *lines[1:]])


def rounded(number: float) -> str:
    """Three digits, which is more than a second run will repeat."""
    return f"{float(f'{number:.3g}'):,.0f}" if number >= 100 else f"{number:.3g}"


def steady_rounds(label: str, rounds: Iterable[Round], ratios: Callable[[list[Round]], list[Ratio]],
                  limit_s: float, options: Options) -> list[Round]:
    taken = turns.until_steady(itertools.islice(rounds, 2 if options.short else None), ratios, limit_s)
    print(f"  {label}, {len(taken)} rounds:", *ratios(taken), file=sys.stderr, flush=True)
    return taken


def against_peers(rounds: list[Round], figure: str) -> Ratio:
    """The better peer is that of the whole row. The better of each round would be the luckier one."""
    best = max if figure == "rate" else min
    peer = best(PEERS, key=lambda name: turns.median(rounds, name, figure))
    return turns.ratio(rounds, GOFISH, peer, figure)


def commands(durability: str, options: Options) -> dict[str, list[str]]:
    known = everyday.commands(options, durability)
    return {name: known[name] for name in (GOFISH, *PEERS)}


def peers_text(options: Options) -> str:
    with everyday.running_servers(commands("none", options), CPUS) as servers:
        versions = []
        for server in (servers[name] for name in PEERS):
            with turn_of(server):
                versions.append(f"{server.name.capitalize()} {server.version()}")
    return " and ".join(versions)


# -- requests --------------------------------------------------------------------------------------


def by_load(name: str, depth: int = 1, words: Sequence[str] = ()) -> Row:
    """A row of bench/compare --everyday, sent by bench/load: redis-benchmark would be the limit."""
    [row] = everyday.select([name])
    if not row.requests:
        return row
    return replace(row, requests=0, depth=depth,
                   words=("--commands", " ".join(words or row.words), "--burst", str(depth)))


WRITES = {
    "SET": by_load("set"),
    "SET, 16 deep": by_load("set", 16),
    "seven commands mixed, 16 deep": by_load("mixed_p16"),
}
REQUESTS = {
    "GET": by_load("get"),
    "GET, 16 deep": by_load("get", 16),
    **WRITES,
    "MGET of 10": by_load("mget_10"),
    "MSET of 10": by_load("mset_10"),
    "MULTI with three keys, per command": by_load("multi"),
    "HSET, 16 deep": by_load("hset_p16", 16, ("HSET", TESTS["hset"].key, "field:__rand_int__", VALUE)),
    "ZADD, 16 deep": by_load("zadd_p16", 16, ("ZADD", TESTS["zadd"].key, "__rand_int__", "member:__rand_int__")),
    "a script with two keys": by_load("script_2"),
    "GET of 16 KiB": by_load("get_16k"),
    "SET of 4 KiB": by_load("set_4k"),
}


def cpu_and_rate(rounds: list[Round]) -> list[Ratio]:
    return [against_peers(rounds, "cpu_us"), against_peers(rounds, "rate")]


def measure_requests(rows: dict[str, Row], durability: str, options: Options) -> dict[str, list[Round]]:
    measured = {}
    with everyday.running_servers(commands(durability, options), CPUS[:1]) as servers:
        for label, row in rows.items():
            everyday.fill_all(servers, row, options)
            measured[label] = steady_rounds(label, everyday.rounds_of(servers, row, options, CPUS[-1]),
                                            cpu_and_rate, REQUESTS_LIMIT_S, options)
    return measured


def requests_table(measured: dict[str, list[Round]]) -> str:
    rows = []
    for label, rounds in measured.items():
        cpu_us, rate = (turns.median(rounds, GOFISH, figure) for figure in ("cpu_us", "rate"))
        cpu_ratio, rate_ratio = cpu_and_rate(rounds)
        mark = " †" if cpu_us * rate / 1e6 < BUSY_SHARE_MIN else ""
        rows.append((label, rounded(cpu_us), str(cpu_ratio), rounded(rate) + mark, str(rate_ratio)))
    return table(("commands", "µs of CPU", "times the better peer's", "a second", "times the better peer's"), rows)


def score(ratios: Sequence[Ratio]) -> str:
    medians = [ratio.median for ratio in ratios]
    decided = [ratio.median for ratio in ratios if not ratio.is_tie]
    counts = {"lower": sum(it < 1 for it in decided), "higher": sum(it > 1 for it in decided),
              "a tie": len(ratios) - len(decided)}
    return (f"{min(medians):.2f} to {max(medians):.2f} times: " +
            ", ".join(f"{word} in {'all ' * (count == len(ratios))}{count}" for word, count in counts.items() if count))


def requests(options: Options) -> Result:
    measured = measure_requests(REQUESTS, "none", options)
    cpu, rate = zip(*map(cpu_and_rate, measured.values()))
    return Result(
        f"Each server has one CPU and no log. The client has another CPU, {everyday.CONNECTIONS} connections, and "
        f"{options.keyspace:,} random keys with values of {len(VALUE)} bytes.\n"
        f"A † marks a rate at which go-fish was idle for over {1 - BUSY_SHARE_MIN:.0%} of the time, so the client "
        f"was the limit.\n\n{requests_table(measured)}",
        [("CPU per request", score(cpu), f"{len(cpu)} everyday workloads on one core, against the better of {options.peers}"),
         ("requests a second", score(rate), "the same")])


def log(options: Options) -> Result:
    return Result("The same with a log: `async` in go-fish, and `appendfsync everysec` in the peers.\n\n" +
                  requests_table(measure_requests(WRITES, "async", options)))


# -- cores -----------------------------------------------------------------------------------------


CORES_ROWS = {"get": "GET", "get_deep": "GET", "set": "SET", "mget_10_deep": "MGET of 10", "mixed": "mixed"}
CORES_LAYOUTS = ("one", "two", "apart")


def against_one_core(rounds: list[Round]) -> list[Ratio]:
    return [turns.ratio(rounds, layout, "one", "rate") for layout in CORES_LAYOUTS[1:]]


def measure_cores(label: str, row: scale_cores.Row, options: Options) -> list[Round]:
    with scale_cores.running_layouts(row, CORES_LAYOUTS, options) as running:
        rate = functools.partial(scale_cores.rate, running, row, options)
        return steady_rounds(label, turns.rounds_of(CORES_LAYOUTS, lambda layout: {"rate": rate(layout)}),
                             against_one_core, CORES_LIMIT_S, options)


def cores(options: Options) -> Result:
    rows, gains = [], []
    for name, command in CORES_ROWS.items():
        row = scale_cores.ROWS[name]
        label = f"{command}, {row.connections} x {row.depth}"
        rounds = measure_cores(label, row, options)
        two, apart = against_one_core(rounds)
        rows.append((label, rounded(turns.median(rounds, "one", "rate")), str(two), str(apart)))
        gains.append(two)
    heads = ("connections x depth", "one core, a second", "two cores, times that", "two servers, times that")
    return Result("Servers and client share two CPUs, so two separate servers show the most that two cores could "
                  f"reach.\n\n{table(heads, rows)}",
                  [("two cores", score(gains),
                    f"the rate of {len(gains)} pipelined workloads against one core's; the client shares the two CPUs")])


# -- memory, restart and failover ------------------------------------------------------------------


def memory(options: Options) -> Result:
    sizes = []
    with everyday.running_servers(commands("none", options), CPUS[:1]) as servers:
        for server in servers.values():
            with turn_of(server):
                sizes.append(f"{server.bytes_per_key(options.memory_keys, options.idle_s):.0f}")
    setting = f"{options.memory_keys:,} keys of 16 bytes with values of {len(VALUE)}"
    return Result(f"The growth of resident memory for {setting}:\n\n" +
                  table(("", "go-fish", "Redis", "Valkey"), [("bytes per key", *sizes)]),
                  [("memory", "{} bytes per key; Redis takes {}, and Valkey {}".format(*sizes), setting)])


def measure_restart(server: Server, count: int) -> Figures:
    with turn_of(server):
        server.kill()
        start = time.monotonic()
        server.start()
        until(f"the keys of {server.name}", lambda: int(server.ask("DBSIZE")) == count)
        return {"seconds": time.monotonic() - start}


def restart(options: Options) -> Result:
    count = options.restart_keys
    with everyday.running_servers(commands("async", options), CPUS) as servers:
        for server in servers.values():
            with turn_of(server):
                clients.run_client(server, [options.flood, "--port", server.port, "--keys", count, "--ms", 1], None)
                server.finish_rewrite()
                until("a rewrite", lambda: bool(server.ask("BGREWRITEAOF")))  # Redis may just have begun one
        rounds = steady_rounds("restart", turns.rounds_of([*servers], lambda name: measure_restart(servers[name], count)),
                               lambda taken: [against_peers(taken, "seconds")], RESTART_LIMIT_S, options)
    times = [rounded(turns.median(rounds, name, "seconds")) for name in servers]
    setting = f"{count:,} small strings, after BGREWRITEAOF and kill -9"
    return Result(f"The time until a server with {len(CPUS)} CPUs has loaded {setting}. The files are in the page cache.\n\n" +
                  table(("", "go-fish", "Redis", "Valkey", "times the better peer's"),
                        [("seconds", *times, str(against_peers(rounds, "seconds")))]),
                  [("restart", "{} s; Redis takes {} s, and Valkey {} s".format(*times), setting)])


def failover(options: Options) -> Result:
    command = [ROOT / "bench/cluster", "crash", "hang", "--gofish", options.gofish, "--failovers", options.failovers]
    done = subprocess.run([*map(str, command), *["--short"] * options.short], capture_output=True, text=True, check=False)
    found = re.findall(r"shortest (\S+) s, median (\S+) s, longest (\S+) s", done.stdout)
    if done.returncode != 0 or len(found) != 2:
        raise Failure(f"bench/cluster:\n{done.stdout}{done.stderr}")
    crash, hang = ([f"{float(seconds):.2f} s" for seconds in times] for times in found)
    return Result(f"Three nodes with one leader and `sync`, on loopback. The time until the next acknowledged write, "
                  f"in {options.failovers} failovers of each kind:\n\n" +
                  table(("the leader", "shortest", "median", "longest"), [("crashes", *crash), ("hangs", *hang)]),
                  [("failover", f"{crash[1]} after a crash, {hang[1]} after a hang",
                    f"three nodes on loopback, median of {options.failovers}, until the next acknowledged write")])


PARTS = (requests, log, cores, memory, restart, failover)
