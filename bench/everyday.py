"""bench/compare --everyday: a cache's everyday commands, on default settings.

Four servers take turns in each row: gofish on one core, gofish on all cores, Redis and Valkey. All
keep a log, and no process is pinned. The output gives ratios to the better peer, and marks those
that miss their aim. bench/README.md says how to read it.
"""
import argparse
import contextlib
import functools
import hashlib
import itertools
import os
import random
import resource
import statistics
import string
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

import clients
import turns
from servers import APPEND_ONLY, Failure, Json, Server, extract
from workloads import TESTS, VALUE, VALUE_SIZE, Command, Test, chunks

CONNECTIONS = 50
KEYSPACE = 100_000
# Rows that delete draw from so many times the keys that they name. Then 88 % of the named keys exist.
DELETED_SHARE = 4

ONE_CORE, ALL_CORES = "gofish-1", "gofish"
PEERS = ("redis", "valkey")

# The aims. CPU time and latency are upper limits, and rates are lower limits.
AIM_CPU_ONE_CORE = 0.85
AIM_CPU_ALL_CORES = 1.0
AIM_RATE = 0.95
AIM_RATE_PIPELINED = 1.2
AIM_SCALING = 1.6
AIM_LATENCY = 1.1

Options = argparse.Namespace
Figures = dict[str, float]
Medians = dict[str, Figures]  # by server
Servers = dict[str, Server]   # by name


# -- the rows --------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Keys:
    """The strings that exist before a row. Adjacent rows with equal Keys share one filling."""
    value: str = VALUE
    share: int = 1  # there are so many times fewer than --keyspace


@dataclass(frozen=True)
class Row:
    """One line of the table."""
    name: str
    words: tuple[str, ...]  # for redis-benchmark; for bench/load if there is no count of requests
    requests: int = 0       # about a second's worth; bench/load runs for a second instead
    depth: int = 1          # of the pipeline
    keys: Keys = Keys()
    connections: int = CONNECTIONS
    deletes: int = 0                # keys per request; the row has a new filling for each turn
    collection: Test | None = None  # makes and checks the one collection that the row works on

    @property
    def is_latency(self) -> bool:
        return self.connections == 1


def letters(size: int) -> str:
    """A value that a log cannot compress."""
    return "".join(random.Random(size).choices(string.ascii_letters, k=size))


def on_collection(name: str, test: Test, requests: int) -> Row:
    return Row(name, test.words or ("-t", test.name), requests, 16, collection=test)


def script_call(script: str, keys: int) -> tuple[str, ...]:
    return ("EVALSHA", hashlib.sha1(script.encode()).hexdigest(), str(keys), *[KEY] * keys)


def in_turn(*commands: str) -> tuple[str, ...]:
    """Options of bench/load: each connection sends all of these commands at once."""
    return ("--commands", ";".join(commands), "--burst", str(len(commands)))


KEY = "key:__rand_int__"
GET, SET = ("GET", KEY), ("SET", KEY, VALUE)
MGET, MSET = ("MGET", *[KEY] * 10), ("MSET", *[KEY, VALUE] * 10)
SCRIPT_1 = ("local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], 3600000) "
            "return n")
SCRIPT_2 = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])"
TRANSACTION = ("MULTI", f"SET {KEY} {VALUE}", f"GET {KEY}", f"SET {KEY} {VALUE}", "EXEC")
MIXED = (f"GET {KEY}", f"SET {KEY} {VALUE}", f"GET {KEY}", f"MGET {KEY} {KEY} {KEY}",
         f"EXISTS {KEY}", f"SET {KEY} {VALUE} EX 3600", f"TTL {KEY}", f"EXPIRE {KEY} 3600") * 2

COUNTERS = Keys("0")
KB_1, KB_4 = Keys(letters(1024), 10), Keys(letters(4096), 20)
KB_16, KB_100 = Keys(letters(16_384), 50), Keys(letters(102_400), 200)

ROWS = [
    Row("get", GET, 80_000),
    Row("set", SET, 80_000),
    Row("get_p16", GET, 640_000, 16),
    Row("get_c2000", GET, 60_000, connections=2000),
    Row("mget_10", MGET, 50_000),
    Row("mget_10_p16", MGET, 128_000, 16),
    Row("mget_100", ("MGET", *[KEY] * 100), 12_000),
    Row("mset_10", MSET, 40_000),
    Row("mset_10_p16", MSET, 80_000, 16),
    Row("exists_20", ("EXISTS", *[KEY] * 20), 40_000),
    Row("multi", in_turn(*TRANSACTION)),
    Row("skewed", ("--zipf", "0.99", "--writes", "10", "--size", str(VALUE_SIZE))),
    Row("latency_get", in_turn(" ".join(GET)), connections=1),
    Row("latency_mget_10", in_turn(" ".join(MGET)), connections=1),
    on_collection("lmove_p16", TESTS["lmove_hot"], 240_000),
    on_collection("hset_p16", TESTS["hset"], 400_000),
    on_collection("zadd_p16", TESTS["zadd"], 240_000),
    on_collection("lpush_p16", TESTS["lpush"], 560_000),
    on_collection("xadd_p16", TESTS["xadd"], 320_000),
    Row("mixed_p16", in_turn(*MIXED), depth=len(MIXED)),  # last on these keys: it sets expiry times
    Row("script_1", script_call(SCRIPT_1, 1), 50_000, keys=COUNTERS),
    Row("script_2", script_call(SCRIPT_2, 2), 50_000, keys=COUNTERS),
    Row("del_3", ("DEL", *[KEY] * 3), 40_000, deletes=3),
    Row("unlink_20", ("UNLINK", *[KEY] * 20), 8000, deletes=20),
    Row("get_1k_p16", GET, 320_000, 16, KB_1),
    Row("get_4k", GET, 60_000, keys=KB_4),
    Row("set_4k", ("SET", KEY, KB_4.value), 30_000, keys=KB_4),
    Row("get_16k", GET, 40_000, keys=KB_16),
    Row("set_16k", ("SET", KEY, KB_16.value), 12_000, keys=KB_16),
    Row("get_100k", GET, 12_000, keys=KB_100),
    Row("set_100k", ("SET", KEY, KB_100.value), 2500, keys=KB_100),
]
NAMES = [row.name for row in ROWS]
SCALING = ("mget_10_p16", "mset_10_p16")  # rows whose CPU time on all cores is set against one's


def select(words: list[str]) -> list[Row]:
    """The rows that the words choose. A row's name chooses it alone; other words are prefixes."""
    chosen = set()
    for word in words:
        found = [word] if word in NAMES else [name for name in NAMES if name.startswith(word)]
        if not found:
            raise Failure(f"no row starts with '{word}'; there are {', '.join(NAMES)}")
        chosen.update(found)
    return [row for row in ROWS if row.name in chosen]


def requests_of(row: Row, options: Options) -> int:
    """A whole number of pipelines for every connection, so that exactly this many are sent."""
    step = row.depth * row.connections
    return max(1, int(row.requests * options.scale) // step) * step


def keys_of(row: Row, options: Options) -> int:
    if row.deletes:
        return DELETED_SHARE * row.deletes * requests_of(row, options)
    return max(1, int(options.keyspace) // row.keys.share)


# -- one measurement -------------------------------------------------------------------------------


def commands(options: Options, durability: str) -> dict[str, list[str]]:
    place = ["--port", "{port}", "--bind", "127.0.0.1", "--dir", "{dir}"]
    gofish = [options.gofish, *place, "--durability", durability]
    peer = [*place, "--save", "", *APPEND_ONLY[durability]]
    return {ONE_CORE: [*gofish, "--cores", "1"], ALL_CORES: gofish,
            "redis": [options.redis, *peer], "valkey": [options.valkey, *peer]}


@contextlib.contextmanager
def running_servers(starts: dict[str, list[str]], cpus: list[int]) -> Iterator[Servers]:
    """A server for each command line, paused."""
    with contextlib.ExitStack() as stack:
        servers = {}
        for name, command in starts.items():
            server = servers[name] = Server(name, command, cpus)
            stack.callback(server.stop)
            server.wait()
            server.pour(("SCRIPT", "LOAD", script) for script in (SCRIPT_1, SCRIPT_2))
            server.pause()
        yield servers


@contextlib.contextmanager
def turn_of(server: Server) -> Iterator[None]:
    server.resume()
    yield
    server.pause()


@functools.lru_cache(maxsize=1)  # all servers get the same filling
def filling(value: str, count: int) -> list[Command]:
    if len(value) > VALUE_SIZE:
        return [("SET", f"key:{key:012}", value) for key in range(count)]
    data = value.encode()
    return [("MSET", *(word for key in part for word in (b"key:%012d" % key, data)))
            for part in chunks(count)]


def fill(server: Server, row: Row, options: Options) -> None:
    server.ask("FLUSHALL")
    server.pour(filling(row.keys.value, keys_of(row, options)))


def fill_all(servers: Servers, row: Row, options: Options) -> None:
    for server in servers.values():
        with turn_of(server):
            fill(server, row, options)


def send(server: Server, row: Row, options: Options, cpu: int | None) -> Figures:
    """Runs the row's client, and returns what the client has measured."""
    if not row.requests:
        report = clients.load(options.load, server, [
            "--closed", "--connections", row.connections, "--keys", keys_of(row, options),
            "--warmup", 0, "--duration", max(0.1, options.scale), *row.words], cpu)
        return {"requests": report["answered"], "rate": report["rate_achieved"],
                "p50_us": report["all_us"]["p50"]}
    count = requests_of(row, options)
    text = clients.redis_benchmark(server, [
        "-c", row.connections, "-r", keys_of(row, options), "-n", count, "-P", row.depth,
        "-d", VALUE_SIZE, *row.words], cpu)
    return {"requests": count, "rate": float(extract(r"throughput summary: (\S+)", text))}


def quiet_cpu_ns(server: Server, options: Options) -> int:
    """The CPU time so far, once the server has done the work that it had put off."""
    if not options.short:
        server.settle()
    server.finish_rewrite()
    return server.cpu_ns() + server.children_cpu_ns()


def measure(server: Server, row: Row, options: Options, cpu: int | None) -> Figures:
    if row.deletes:
        fill(server, row, options)
    if row.collection and row.collection.fill:
        server.pour(row.collection.fill(requests_of(row, options)))
    before = quiet_cpu_ns(server, options)
    figures = send(server, row, options, cpu)
    figures["cpu_us"] = (quiet_cpu_ns(server, options) - before) / 1000 / figures["requests"]
    if row.collection:
        server.verify(row.collection, "random", requests_of(row, options))
        server.ask("DEL", row.collection.key)
    elif not row.deletes and int(server.ask("DBSIZE")) != keys_of(row, options):
        raise Failure(f"{server.name}: {row.name} did not work on the keys that were filled")
    return figures


def rounds_of(servers: Servers, row: Row, options: Options, cpu: int | None = None) -> Iterator[turns.Round]:
    """The client runs on that CPU, or on any."""
    def turn(name: str) -> Figures:
        with turn_of(servers[name]):
            return measure(servers[name], row, options, cpu)

    return turns.rounds_of([*servers], turn)


def measure_rows(servers: Servers, rows: list[Row],
                 options: Options) -> Iterator[tuple[Row, dict[str, list[Figures]]]]:
    """Each row with its samples by server, as soon as they are measured."""
    filled = None
    for row in rows:
        if not row.deletes and row.keys != filled:
            fill_all(servers, row, options)
        filled = None if row.deletes else row.keys
        rounds = list(itertools.islice(rounds_of(servers, row, options), options.repeat))
        yield row, {name: [each[name] for each in rounds] for name in servers}


# -- what is printed -------------------------------------------------------------------------------


def medians(samples: list[Figures]) -> Figures:
    return {name: statistics.median(sample[name] for sample in samples) for name in samples[0]}


def column(ratio: float, is_missed: bool) -> str:
    return f"{ratio:>14.2f} {'*' if is_missed else ' '}"


def at_most(ratio: float, aim: float) -> str:
    return column(ratio, ratio > aim)


def at_least(ratio: float, aim: float) -> str:
    return column(ratio, ratio < aim)


def print_line(name: str, columns: Iterable[str]) -> None:
    print(f"{name:24}{''.join(columns)}".rstrip(), flush=True)


def print_heading(title: str, *columns: str) -> None:
    print()
    print_line(title, (f"{text:>16}" for text in columns))


def against_peers(row: Row, middle: Medians) -> list[str]:
    cpu_us = min(middle[peer]["cpu_us"] for peer in PEERS)
    rate = max(middle[peer]["rate"] for peer in PEERS)
    return [at_most(middle[ONE_CORE]["cpu_us"] / cpu_us, AIM_CPU_ONE_CORE),
            at_most(middle[ALL_CORES]["cpu_us"] / cpu_us, AIM_CPU_ALL_CORES),
            at_least(middle[ALL_CORES]["rate"] / rate,
                     AIM_RATE_PIPELINED if row.depth > 1 else AIM_RATE)]


def print_pairs(table: dict[str, Medians], base: str, figure: str, aim: float) -> None:
    """gofish on all cores against the server `base`."""
    for name, middle in table.items():
        print_line(name, [at_most(middle[ALL_CORES][figure] / middle[base][figure], aim)])


def run(options: Options, result: Json) -> None:
    """Prints the table row by row, and adds all samples to `result`."""
    rows = select(options.tests)
    if options.short:  # redis-benchmark takes seconds to open 2,000 connections
        rows = [replace(row, connections=min(row.connections, CONNECTIONS)) for row in rows]
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))  # for 2,000 connections
    result["servers"], result["everyday"] = {}, {}
    scaling, latency = {}, {}
    with running_servers(commands(options, "async"), sorted(os.sched_getaffinity(0))) as servers:
        for server in servers.values():
            with turn_of(server):
                result["servers"][server.name] = {"version": server.version(),
                                                  "command": server.command}
        print(*(f"{name}={result['servers'][name]['version']}" for name in (ALL_CORES, *PEERS)))
        print_heading("/ the better peer", "CPU, one core", "CPU, all cores", "rate, all cores")
        for row, samples in measure_rows(servers, rows, options):
            middle = {name: medians(taken) for name, taken in samples.items()}
            result["everyday"][row.name] = {"medians": middle, "samples": samples}
            if row.name in SCALING:
                scaling[row.name] = middle
            if row.is_latency:
                latency[row.name] = middle
            else:
                print_line(row.name, against_peers(row, middle))
    if scaling:
        print_heading("all cores / one core", "CPU")
        print_pairs(scaling, ONE_CORE, "cpu_us", AIM_SCALING)
    if latency:
        print_heading("all cores / Redis", "median latency")
        print_pairs(latency, "redis", "p50_us", AIM_LATENCY)
    print("\n* misses its aim")
