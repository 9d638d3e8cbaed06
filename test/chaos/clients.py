"""Clients on all nodes, and the history of their requests. No request is ever sent twice."""

import itertools
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from checker import DONE, REFUSED, UNKNOWN, Operation, check_list, check_register
from support import resp

CLIENTS_PER_NODE = 3
NOT_RUN = (b"CLUSTERDOWN", b"LOADING", b"MISCONF", b"EXECABORT")
EACH_KEY = """
    local replies = {}
    for i, key in ipairs(KEYS) do replies[i] = redis.call(ARGV[1], key, unpack(ARGV, 2)) end
    return replies
"""


class Group(NamedTuple):
    """Keys that are always read and written together."""
    read: str
    write: str
    keys: tuple


GROUPS = [Group(read, write, tuple(f"{kind}:{number}:{i}" for i in range(size)))
          for kind, read, write in (("register", "GET", "SET"), ("list", "LLEN", "RPUSH"))
          for number, size in enumerate((1, 1, 1, 2, 3, 5))]


class Refused(Exception):
    """The server says that the request did not run."""


def accepted(reply):
    if reply.is_error() and reply.value.startswith(NOT_RUN):
        raise Refused
    assert not reply.is_error(), f"unexpected error: {reply}"
    return resp.plain(reply)


# The ways to run a command on each key, atomically. Each gives the replies.

def by_transaction(client, command, keys, values):
    accepted(client.call("MULTI"))
    return accepted(client.pipeline([*((command, key, *values) for key in keys), ("EXEC",)])[-1])


def by_script(client, command, keys, values):
    return accepted(client.call("EVAL", EACH_KEY, len(keys), *keys, command, *values))


def by_command(client, command, keys, values):
    if len(keys) == 1:
        return [accepted(client.call(command, *keys, *values))]
    if command == "GET":
        return accepted(client.call("MGET", *keys))
    if command == "SET":
        return [accepted(client.call("MSET", *(word for key in keys for word in (key, *values))))]
    return by_transaction(client, command, keys, values)


def noise(dice):
    """Writes that only the digest checks. They depend on time and chance, or fill the log."""
    number = dice.randrange(100)
    return [("SET", f"bulk:{number}", dice.randbytes(dice.randrange(20_000))),
            ("SET", f"brief:{number}", number, "PX", dice.randrange(1, 2000)),
            ("APPEND", f"brief:{dice.randrange(100)}", "x"),
            ("SADD", "set", number, -number), ("SPOP", "set"),
            ("XADD", "stream", "MAXLEN", 100, "*", "number", number)]


class Clients:
    """They run within a `with` statement."""

    def __init__(self, nodes, seed, rest_s):
        self.histories = {group: [] for group in GROUPS}
        self.written = dict.fromkeys(nodes, 0.0)   # the start of an acknowledged write, by node
        self._rest_s = rest_s
        self._values = itertools.count()
        self._stop = threading.Event()
        self._pool = ThreadPoolExecutor(CLIENTS_PER_NODE * len(nodes))
        self._runs = [self._pool.submit(self._run, node, random.Random(f"{seed} {i}"))
                      for i, node in enumerate(nodes * CLIENTS_PER_NODE)]

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self._stop.set()
        self._pool.shutdown()
        for run in self._runs:
            run.result()

    def _run(self, node, dice):
        while not self._stop.wait(0.1):
            try:
                with node.client(timeout=5) as client:
                    while not self._stop.wait(dice.expovariate(1 / self._rest_s)):
                        for _ in range(dice.randint(1, 5)):
                            self._ask(node, client, dice)
                        if dice.random() < 0.2:
                            client.pipeline(noise(dice))
            except (OSError, resp.Closed):
                pass

    def _ask(self, node, client, dice):
        group = dice.choice(GROUPS)
        way = dice.choice((by_command, by_command, by_transaction, by_script))
        value = b"%d" % next(self._values) if dice.random() < 0.5 else None
        command, values = (group.write, [value]) if value else (group.read, [])
        start, outcome, seen = time.monotonic(), UNKNOWN, ()
        try:
            seen, outcome = tuple(way(client, command, group.keys, values)), DONE
        except Refused:
            outcome = REFUSED
        finally:
            self.histories[group].append(Operation(value, start, time.monotonic(), outcome, seen,
                                                   f"{node.name} {way.__name__}"))
        if value and outcome == DONE:
            self.written[node] = start

    def operations(self):
        return itertools.chain(*self.histories.values())

    def anomalies(self, ask):
        """After the end. `ask` runs a command until there is a reply."""
        for group, history in self.histories.items():
            if group.write == "SET":
                start, seen = time.monotonic(), tuple(ask("MGET", *group.keys))
                found = check_register([*history, Operation(None, start, start, DONE, seen)])
            else:
                found = check_list(history, [ask("LRANGE", key, 0, -1) for key in group.keys])
            yield from (f"{group.keys[0]}: {text}" for text in itertools.islice(found, 5))
