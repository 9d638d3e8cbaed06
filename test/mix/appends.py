"""Transactions that append numbers to lists and read them. They must be strictly serializable.

Each number is written once, so the final lists give the order of the writes. That order, the reads
and real time together must have no cycle.
"""

import collections
import dataclasses
import graphlib
import itertools

from commands import Key, atomic, multi
from conn import Client, Conn, errors, has_run

DATABASE = 3
PADDING = 70000


@dataclasses.dataclass(eq=False)
class Transaction:
    client: str
    begin: float
    writes: list           # key and number
    reads: list            # key and numbers
    end: float = 0         # when it was acknowledged
    reply: object = ()     # if that was no success; a list says that some commands have run

    def is_refused(self):
        return self.reply is None or isinstance(self.reply, str)


def commands_for(key, number=None):
    """The key is a List, a String or a Big string. Without a number, it is read."""
    if key[0] == "L":
        return [["RPUSH", key, number] if number else ["LRANGE", key, 0, -1]]
    if number:
        return [*[["SETRANGE", key, PADDING, " "]] * (key[0] == "B"), ["APPEND", key, f" {number}"]]
    return [["GETRANGE", key, PADDING, -1] if key[0] == "B" else ["GET", key]]


def numbers(reply):
    return list(map(int, reply.split() if isinstance(reply, str) else reply or []))


def transact(client, chance, commands, begins_with_read):
    if len(commands) == 1:
        return client.pipeline(commands)
    if all(command[0] == "GET" for command in commands):
        return client.call("MGET", *(key for _, key in commands))
    if not begins_with_read or chance.random() > 0.4:
        return client.pipeline(atomic(client.run, chance, commands))[-1]
    watched = client.pipeline([["WATCH", commands[0][1]], commands[0]])
    reply = None if errors(watched) else client.pipeline(multi(commands[1:]))[-1]
    return watched[1:] + reply if isinstance(reply, list) else reply


def appender(run, chance):
    client = Client(run, chance.choice(run.nodes), DATABASE)
    while run.goes_on():
        first = run.counts["transactions"] // 100
        steps = [(Key("SLSSLSSB"[n % 8] + str(n)), chance.choice([None, run.serial()]))
                 for n in chance.choices(range(first, first + 8), k=chance.randrange(1, 5))]
        parts = [commands_for(*step) for step in steps]
        txn = Transaction(client.name, run.now(), [step for step in steps if step[1]], [])
        run.history.append(txn)
        reply = transact(client, chance, sum(parts, []), not steps[0][1])
        if not has_run(reply):
            txn.reply = reply
            return
        txn.end = run.now()
        ends = itertools.accumulate(map(len, parts))
        txn.reads = [(key, numbers(reply[end - 1]))
                     for (key, number), end in zip(steps, ends) if not number]
        run.counts["transactions"] += 1


def read_lists(run, server):
    keys = sorted({key for txn in run.history for key, _ in txn.writes + txn.reads})
    _, *replies = Conn(server).surely([["SELECT", DATABASE], *(commands_for(key)[0] for key in keys)])
    return dict(zip(keys, map(numbers, replies)))


def check_writes(run, final):
    kept = collections.Counter(itertools.chain(*final.values()))
    for txn in run.history:
        times = {kept[number] for _, number in txn.writes}
        for kind, is_so in (
                ("a write ran twice", times - {0, 1}),
                ("a refused write ran", txn.is_refused() and 1 in times),
                ("half of a transaction",
                 run.plan.keeps_keys and times == {0, 1} and not isinstance(txn.reply, list)),
                ("an acknowledged write is lost", run.plan.keeps_writes and txn.end and 0 in times)):
            if is_so:
                run.found(kind, txn)


def data_edges(run, final):
    """Pairs of transactions, of which the first must come first."""
    writer = {number: txn for txn in run.history for _, number in txn.writes}
    for values in final.values():
        yield from itertools.pairwise(writer[number] for number in values)
    for txn in run.history:
        for key, seen in txn.reads:
            if final[key][:len(seen)] != seen:
                run.found("a read that the final list contradicts", f"{txn}, at last {final[key]}")
                continue
            yield from ((writer[number], txn) for number in seen[-1:])
            yield from ((txn, writer[number]) for number in final[key][len(seen):][:1])


def time_edges(history):
    """Real time is a chain of moments, so that the number of edges stays linear."""
    events = [(at, is_end, txn) for txn in history
              for is_end, at in enumerate((txn.begin, txn.end)) if at]
    moment = 0
    for _, is_end, txn in sorted(events, key=lambda event: event[:2]):
        yield from [(moment, moment + 1), (txn, moment + 1)] if is_end else [(moment, txn)]
        moment += is_end


def check_history(run, final):
    check_writes(run, final)
    if not run.plan.keeps_writes:
        return
    graph = graphlib.TopologicalSorter()
    for earlier, later in itertools.chain(data_edges(run, final), time_edges(run.history)):
        if earlier is not later:
            graph.add(later, earlier)
    try:
        graph.prepare()
    except graphlib.CycleError as cycle:
        run.found("not strictly serializable", [it for it in cycle.args[1] if not isinstance(it, int)])
