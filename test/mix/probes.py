"""Clients that know what their replies must be. README.md says what each one checks."""

import collections
import itertools
import re
import threading
import time

from commands import Key, Maker, atomic
from conn import Client, Conn, Exchange, errors, is_passing
from run import brief
from support.server import PATIENCE
from templates import COMMANDS, FLUSHES

FLUSH_IN_DOUBT_S = 3
INVALIDATION_S = 12 * PATIENCE   # longer than any fault
_twin_databases = itertools.cycle((8, 10))
_thread = threading.local()


def two_clients(run, chance, database=0):
    return [Client(run, chance.choice(run.nodes), database) for _ in range(2)]


def twin(run, chance):
    plan = run.plan
    if not hasattr(_thread, "database"):
        _thread.database = next(_twin_databases)
    if getattr(_thread, "may_flush", False):   # a request without a reply can still run
        run.goes_on(FLUSH_IN_DOUBT_S)
    database = _thread.database
    client, model = Client(run, chance.choice(run.nodes), database), Conn(run.model)
    make = Maker(run, chance, COMMANDS + FLUSHES * (plan.flushes and not plan.loses_nodes),
                 (database, database + 1), f"t{run.serial()}:")
    model.call("SELECT", database)
    while run.goes_on():
        requests = make.batch()
        _thread.may_flush = any(name in str(requests) for name in ("FLUSHDB", "SWAPDB"))
        replies = client.pipeline(requests)
        _thread.may_flush = False
        for request, got, right in zip(requests, replies, model.pipeline(requests)):
            run.counts["compared"] += 1
            if got == right:
                continue
            watch_has_moved = got is None and request == ["EXEC"] and plan.faults and plan.is_cluster
            if not is_passing(got) and not watch_has_moved:
                run.found("a reply differs from one core's",
                          f"{client.name} {brief(request)}: {brief(got)}, not {brief(right)}")
            return


def counter(run, chance):
    client = Client(run, chance.choice(run.nodes), 12)
    counts = {f"c{run.serial()}": 0 for _ in range(10)}
    while run.goes_on(0.02):
        keys = chance.choices(list(counts), k=150)
        requests = [["EVAL", "return redis.call('INCR', KEYS[1])", 1, key] if chance.random() < 0.02
                    else [chance.choice(["INCR", "GET"]), key] for key in keys]
        for key, request, reply in zip(keys, requests, client.pipeline(requests)):
            counts[key] += request[0] != "GET" and not errors(reply)
            if not errors(reply) and int(reply or 0) != counts[key]:
                run.found("a pipeline on one key is out of order",
                          f"{client.name} {request}: {reply}, not {counts[key]}")
                return
        run.counts.update(requests=-len(requests), counted=len(requests))   # keys do not drift by it


def cacher(run, chance):
    client = Client(run, chance.choice(run.nodes))
    other = Client(run, client.server)
    make = Maker(run, chance, "STRLEN @s; LLEN @l; SCARD @e; ZCARD @z; TYPE @*")
    cache, stale_at = {}, collections.defaultdict(list)

    def invalidate(push):
        for key in push[1] or list(cache):
            cache.pop(key, None)
            stale_at.pop(key, None)

    client.on_push = invalidate
    is_on = not errors(client.pipeline([["HELLO", 3], ["CLIENT", "TRACKING", "ON"]]))
    while is_on and run.goes_on(0.01):
        _, key = command = make.command()
        if key not in cache:
            if not errors(reply := client.call(*command)):
                cache[key] = command, reply
            continue
        command, cached = cache[key]
        current = other.call(*command)
        if not errors([current, client.call("PING")]) and key in cache and current != cached:
            times = stale_at[key]
            times.append(run.now())
            if len(times) > 3 and times[-3] - times[0] > INVALIDATION_S:
                run.found("no invalidation", f"{client.name} {command}: {cached}, now {current}")
                return


def queries_for(tag):
    query = "@tag:{%s}" % tag
    return [["KEYS", f"h-{tag}-*"],
            *(["FT.SEARCH", "hashes", query, *more] for more in ([], ["NOCONTENT"], ["SORTBY", "n"])),
            ["FT.SEARCH", "hashes", query + " @n:[0 9]"],
            ["FT.AGGREGATE", "hashes", query, "LOAD", 2, "@__key", "@n"],
            ["FT.HYBRID", "hashes", "SEARCH", query, "VSIM", "@vec", "AAAAAAAA", "FILTER", query,
             "LOAD", 2, "@__key", "@n"],
            ["FT.SEARCH", "hashes", f"({query})=>[KNN 9 @vec $v]", "PARAMS", 2, "v", "AAAAAAAA",
             "DIALECT", 2]]


def searcher(run, chance):
    """Meanwhile a second connection changes the documents, in ways that keep them hits."""
    client, other = two_clients(run, chance)
    tag, make = f"own{run.serial()}", Maker(run, chance, "")
    keys = [Key(f"h-{tag}-{run.serial()}") for _ in range(8)]
    step = [["HSET", key, "tag", tag, "n", 0, "vec", "AAAABBBB"] for key in keys]
    while run.goes_on(0.02) and not errors(client.pipeline(step)):
        changes = []
        for half in [keys[:4], keys[4:]] * 3:
            some = [["HSET", key, "n", chance.randrange(9), "vec", make.value("V")] for key in half]
            changes += atomic(run, chance, some) if chance.random() < 0.4 else some
        other.send(*changes)
        reply = client.call(*(request := chance.choice(queries_for(tag))))
        run.counts["searches"] += 1
        if not errors(reply) and sorted(re.findall(r"h-own[-\d]+", str(reply))) != sorted(keys):
            run.found("a search misses or repeats a document", f"{request}: {brief(reply)}, not {keys}")
        if errors([other.read() for _ in changes]):
            return
        old, new = keys.pop(0), Key(f"h-{tag}-{run.serial()}")
        keys.append(new)
        step = chance.choice([[["RENAME", old, new]],
                              atomic(run, chance, [["COPY", old, new], ["UNLINK", old]])])


def listener(run, chance):
    client, speaker = two_clients(run, chance, 12)
    channel = f"news{run.serial()}"
    is_on = not errors(client.call("SUBSCRIBE", channel))
    while is_on and run.goes_on(0.02):
        texts, requests = [str(run.serial()) for _ in range(4)], []
        for text in texts:
            commands = [["INCR", Key(f"k{chance.randrange(9)}")] for _ in range(chance.randrange(3))]
            commands.append(["PUBLISH", channel, text])
            requests += atomic(run, chance, commands) if chance.random() < 0.5 else commands
        if errors(speaker.pipeline(requests)):
            return
        Exchange(client, [["the messages of", requests]])
        run.counts["messages"] += len(texts)
        if (got := [client.read()[2] for _ in texts]) != texts:
            run.found("messages out of order", f"{client.name}: {got} after {brief(requests)}")


def wait_and_wake(plan, chance, key, idle, spare):
    """A request that blocks on `key` in database 4, and commands that make that key."""
    keys, copy = chance.choice([[key], [idle, key]]), ["COPY", spare, key]
    wait, (fill, *words), store = chance.choice([
        (["BRPOP", *keys, 0], ["RPUSH", 1], ["SORT", spare, "STORE", key]),
        (["BLMOVE", key, idle, "LEFT", "LEFT", 0], ["RPUSH", 1], ["RPOPLPUSH", spare, key]),
        (["BZPOPMIN", *keys, 0], ["ZADD", 1, 1], ["ZUNIONSTORE", key, 1, spare]),
        (["XREAD", "BLOCK", 0, "STREAMS", *keys, *[0] * len(keys)], ["XADD", "*", "f", 1], copy),
        *[(["REV.WATCH", key, "p", "AFTER", 0, "BLOCK", 0], ["REV.SET", "p", 1], copy)] * plan.has_log])
    here, there = [fill, key, *words], [fill, spare, *words]
    moves = [["MOVE", key, 4], *[["SWAPDB", 4, 5]] * (plan.flushes and not plan.loses_nodes)]
    return wait, chance.choice([[here], [there, store], [there, ["RENAME", spare, key]],
                                *([["SELECT", 5], here, move, ["SELECT", 4]] for move in moves)])


def sleeper(run, chance):
    client, other = two_clients(run, chance, 4)
    while run.goes_on(0.01):
        keys = [Key(f"w{run.serial()}") for _ in range(3)]
        wait, wake = wait_and_wake(run.plan, chance, *keys)
        client.send(wait)
        time.sleep(chance.choice([0, 0.05, 0.5]))
        if errors(other.pipeline(atomic(run, chance, wake) if chance.random() < 0.5 else wake)):
            return
        Exchange(client, [[wait, "after", wake]])
        client.read()
        other.call("DEL", *keys)
