"""bench/scale feed and instructions: a node without sockets. A layout is a number of cores."""
import functools
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

from clusters import Options
from scale_cores import MIXED
from scale_table import Aim, Table, medians
from servers import Failure, Json, extract

CONNECTIONS = 32  # of each core
COUNTED_KEYS = 250_000  # for each of --seconds

ROWS = {"get": "get", "set": "set", "mget_10": "mget:10", "mset_10": "mset:10", "mixed": MIXED}


def feed(words: list[object], row: str, options: Options, cores: str) -> Json:
    """The report of a command line that begins with `words`. The program limits its own time."""
    command = [str(word) for word in (*words, "--commands", ROWS[row], "--connections", CONNECTIONS,
                                      "--depth", options.depth, "--keys", options.keys,
                                      "--", "--cores", cores)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(command)}:\n{done.stderr[-2000:]}")
    report: Json = json.loads(extract(r"^(\{.*\})$", done.stdout))
    return report


def rate(row: str, options: Options, cores: str) -> float:
    return float(feed([options.feed, "--ms", round(1000 * options.seconds)], row, options, cores)["rate"])


def instructions(row: str, options: Options, cores: str) -> float:
    with tempfile.TemporaryDirectory(prefix="gofish-bench-callgrind-") as folder:
        counts = Path(folder) / "counts"
        report = feed(["valgrind", "--tool=callgrind", "--toggle-collect=node_measure*",
                       f"--callgrind-out-file={counts}", options.feed,
                       "--one-thread", round(COUNTED_KEYS * options.seconds)], row, options, cores)
        return int(extract(r"^totals: ([1-9]\d*)", counts.read_text())) / int(report["keys"])


def run_rates(rows: list[str], layouts: list[str], options: Options) -> None:
    aims = {("2", "1"): Aim(least=1.5)}
    table = Table("commands a second without sockets, by cores", layouts, aims)
    for row in rows:
        table.add(f"{row} {CONNECTIONS}x{options.depth}",
                  medians(layouts, functools.partial(rate, row, options), options.repeat), aims)


def run_instructions(rows: list[str], layouts: list[str], options: Options) -> None:
    """A count hardly varies, so nothing is repeated."""
    if options.short:
        report = feed([options.feed, "--one-thread", options.keys], rows[0], options, "8")
        print(f"\n8 cores on one thread ran {report['keys']} keys; --short counts no instructions")
        return
    if not shutil.which("valgrind"):
        print("\ninstructions are skipped: no valgrind; tools/setup --develop installs it")
        return
    aims = {(cores, "1"): Aim(most=1.5) for cores in layouts if cores != "1"}
    table = Table("instructions per key, by cores", layouts, aims)
    for row in rows:
        table.add(f"{row} {CONNECTIONS}x{options.depth}",
                  {cores: instructions(row, options, cores) for cores in layouts}, aims)
