"""Ten tokens that move between keys, and the fencing tokens of a lock."""

import itertools

from commands import NOISE, Key, atomic, multi
from conn import Client, has_run

RING_DATABASE, FENCE_DATABASE = 6, 7
QUEUES, SETS, HASHES = ([Key(f"{kind}{i}") for i in range(5)] for kind in ("queue", "set", "name"))
FILL = [["SELECT", RING_DATABASE], ["DEL", QUEUES[0]], ["RPUSH", QUEUES[0], 0, 1, 2, 3],
        ["SADD", SETS[0], 4, 5, 6, 7], ["HSET", HASHES[0], 8, "small"],
        ["HSET", HASHES[1], 9, NOISE[:90000]]]
LOOK = [*(["LRANGE", key, 0, -1] for key in QUEUES), *(["SMEMBERS", key] for key in SETS),
        *(["HKEYS", key] for key in HASHES)]


def check_ring(run, replies, where):
    """The replies are those to LOOK."""
    if run.plan.keeps_keys and has_run(replies) and sorted(sum(replies, [])) != list("0123456789"):
        run.found(f"tokens lost or doubled {where}", replies)


def ring(run, chance):
    client = Client(run, chance.choice(run.nodes), RING_DATABASE)
    while run.goes_on(0.003):
        moves = chance.sample([["BLMOVE", *chance.sample(QUEUES, 2), "LEFT", "RIGHT", 0.03],
                               ["RPOPLPUSH", *chance.sample(QUEUES, 2)],
                               ["SMOVE", *chance.sample(SETS, 2), chance.randrange(4, 8)],
                               ["RENAMENX", *chance.sample(HASHES, 2)]], chance.randrange(1, 4))
        requests = atomic(run, chance, moves) if chance.random() < 0.3 else moves
        if chance.random() < 0.03:
            client.hang_up(requests)
            return
        client.pipeline(requests)
        if chance.random() < 0.2:
            check_ring(run, client.pipeline(atomic(run, chance, LOOK))[-1], "under load")


def fencer(run, chance):
    client = Client(run, chance.choice(run.nodes), FENCE_DATABASE)
    while run.goes_on(0.02):
        lease = client.call("REV.LEASE", "tree", "GRANT", chance.choice([50, 300, 1000]))
        if not isinstance(lease, int):
            continue
        token = client.call("REV.LOCK", "tree", "lock", "LEASE", lease, "BLOCK", 500)
        if not isinstance(token, int):
            continue
        for _ in range(3):
            entry = f"{token} {lease} {run.serial()}"
            guarded = multi([["REV.CHECK", "tree", "lock", token], ["RPUSH", "guarded", entry]])
            if has_run(client.pipeline(guarded)[-1]):
                run.fenced.append(entry)
        client.call("REV.DEL", "tree", "lock", "IFREV", token)


def check_fencing(run, data):
    entries = data.get((FENCE_DATABASE, "guarded"), [[]])[-1]
    grants = [tuple(map(int, entry.split()[:2])) for entry in entries]
    for earlier, later in itertools.pairwise(grants):
        if earlier != later and earlier[0] >= later[0]:
            run.found("a fencing token fell, or had two leases", (earlier, later))
    if run.plan.keeps_keys and (lost := set(run.fenced) - set(entries)):
        run.found("a guarded write is lost", lost)
