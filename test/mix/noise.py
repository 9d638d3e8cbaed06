"""Clients that judge no value. Like all clients, each is called again when it returns."""

from commands import NOISE, Maker, atomic
from conn import Client, Exchange, encode, errors
from support.stored import FAR_MS
from templates import ADMIN, FLUSHES, INDEXES


def choose_session(client, chance):
    """Returns whether the connection can be used."""
    if chance.random() < 0.3 and client.run.plan.layout == "leader":
        client.call("READONLY")
    if chance.random() < 0.3:
        client.call("AUTH", "app", "secret")
    if chance.random() < 0.4 and not errors(client.call("HELLO", 3)):
        client.call("CLIENT", "TRACKING", *chance.choice(["ON", "ON BCAST", "ON NOLOOP", "OFF"]).split())
        if chance.random() < 0.5:
            client.send(chance.choice([["SUBSCRIBE", "m1", "m2"], ["SSUBSCRIBE", "m3"],
                                       ["PSUBSCRIBE", "__keyspace@0__:h*"]]))
            return client.call("PING") == "PONG"
    return True


def use_reply(client, make, request, reply):
    if request[0] == "REV.LEASE" and request[2] == "GRANT" and isinstance(reply, int):
        make.lease = reply
        client.pipeline([["REV.SET", request[1], "leased", 1, "LEASE", reply],
                         ["REV.LOCK", request[1], "lock", "LEASE", reply, "QUEUE"]])
    elif request[0] == "DUMP" and type(reply) is str and reply != "QUEUED":
        client.call("RESTORE", make.key(request[1][0]), make.value("t"), reply.encode("latin-1"),
                    "REPLACE")


def mixer(run, chance):
    client = Client(run, run.source or chance.choice(run.nodes), chance.choice([0, 0, 0, 1, 2]))
    make = Maker(run, chance)
    if chance.random() < 0.05:
        client.send(["MONITOR"])
        run.goes_on(0.5)
        return
    is_usable = choose_session(client, chance)
    rest_s = 0.3 if run.source and run.plan.is_cluster else 0   # a cluster follows MULTI slowly
    while is_usable and run.goes_on(rest_s):
        requests = make.batch()
        if chance.random() < 0.03:
            client.hang_up([*requests, ["BLPOP", make.key("l"), "never", 0]],
                           chance.choice([1, chance.uniform(0.1, 1)]))
            return
        for request, reply in zip(requests, client.pipeline(requests)):
            use_reply(client, make, request, reply)


def blaster(run, chance):
    client, make = Client(run, chance.choice(run.nodes)), Maker(run, chance)
    make.templates = [it for it in make.templates if "%b" not in it and "BLOCK" not in it]
    batches = [[*make.batch(), ["ECHO", "the end"]] for _ in range(100)]
    for requests, data in chance.choices([(it, encode(it)) for it in batches], k=1500):
        if not run.goes_on():
            return
        Exchange(client, requests)
        client.sock.sendall(data)
        tail = b""
        while not tail.endswith(b"the end\r\n"):
            tail = tail[-20:] + (more := client.sock.recv(1 << 17))
            if not more or b"-LOADING" in tail or b"-CLUSTERDOWN" in tail:
                return
        run.counts["unread"] += len(requests)


def admin(run, chance):
    client = Client(run, chance.choice(run.nodes), chance.choice([0, 0, 0, 1]))
    make = Maker(run, chance, ADMIN + FLUSHES * run.plan.flushes, (0, 1, 2))
    ordinary = Maker(run, chance, databases=(0,)).command
    for _ in range(20):
        command = make.command()
        client.pipeline(atomic(run, chance, [ordinary(), command, ordinary()])
                        if chance.random() < 0.3 else [command])
        if command[0] == "FLUSHDB":
            Client(run, client.server).pipeline(INDEXES)
        if not run.goes_on(0.05):
            return


def filler(run, chance):
    client = Client(run, chance.choice(run.nodes))
    while run.goes_on(0.3):
        keys = [f"h-{chance.randrange(run.plan.ballast)}" for _ in range(60)]
        client.pipeline([request for key in keys for request in (
            ["HSET", key, "n", chance.randrange(4), "pad", NOISE[:5000]], ["PEXPIREAT", key, FAR_MS])])
