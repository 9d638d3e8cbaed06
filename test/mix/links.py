"""A second site, as docs/sites.md describes it. Both take writes, while their link is cut and healed.

A linked key begins with its type's letter and a colon, so the indexes and the feed cover it too.
"""

import collections
import operator
import time

from commands import LIBRARY, Key, Maker, atomic, multi
from conn import Client, Conn, ask, errors, info
from contents import check_searches, compare, contents
from site_nodes import Gateway
from support.fixture import eventually
from support.server import COLD_OPTIONS
from templates import INDEXES

TYPES = "snlehzgpjbuvtaCDFK"   # a link refuses streams and trees
PREFIXES = tuple(f"{kind}:" for kind in TYPES)
DRIFT = 150             # as Plan.drift, but slow enough that the sites meet on a key
NEVER_MS = 3600000      # a key that lives longer does not expire during the checks

# A booked counter is raised in one step with a ledger, which is not linked. So it equals the sum of both
# sites' ledgers, whichever answers were lost.
PLAIN, BOOKED = ([Key(f"{kind}:{name}{i}") for kind in "nh" for i in range(3)] for name in ("plain", "booked"))
Increment = collections.namedtuple("Increment", "key amount must_stay")


def ledger_of(key):
    return Key(f"account-{key}")


def increase(key, amount):
    return ["HINCRBY", key, "n", amount] if key[0] == "h" else ["INCRBY", key, amount]


def number_in(data, key):
    kind, _, value = data.get((0, key), ["string", -1, 0])
    return int(value[0][1] if kind == "hash" else value)


def linked(data):
    return {place: value for place, value in data.items() if place[0] == 0 and place[1].startswith(PREFIXES)}


def shared(run, near, far):
    """What the sites must agree on. The other site keeps a key that the nodes have evicted."""
    return linked(near), {place: it for place, it in linked(far).items() if place in near or run.plan.keeps_keys}


def check_sites(run, near, far, increments):
    """`near` and `far` are the contents of the nodes and of the other site."""
    compare(run, *shared(run, near, far), "at the other site")
    for key in PLAIN + BOOKED:
        got, own = number_in(near, key), [it for it in increments if it.key == key]
        least, most = sum(it.amount for it in own if it.must_stay), sum(it.amount for it in own)
        least *= run.plan.keeps_keys   # an evicted counter begins anew
        if not least <= got <= most:
            run.found("a linked counter is out of bounds", f"{key}: {got}, not {least} to {most}")
        ledgers = [number_in(data, ledger_of(key)) for data in (near, far)]
        if key in BOOKED and run.plan.keeps_keys and got != sum(ledgers):
            run.found("a linked counter differs from its ledgers", f"{key}: {got}, not the sum of {ledgers}")


class LinkedMaker(Maker):
    def __init__(self, run, chance):
        super().__init__(run, chance, databases=(0, 0, 0, 0, 1), types=TYPES)
        self.edge_share /= 5   # those groups move their keys out of the link

    def name(self):
        return f"{self.last_type}:{self.run.counts['linked'] // DRIFT + self.chance.randrange(3)}"


class Link:
    """`server` is the other site. Each site calls the other through a gateway."""

    def __init__(self, layout):
        self.layout, self.run = layout, layout.run
        self.server = layout.add_server(layout.binary, "--durability", "async", "--durability-segment-size", "4mb",
                                        "--pin-cores", "no", "--partitions", 4, *COLD_OPTIONS * self.run.plan.cold)
        self.gateways = [Gateway(lambda nodes=nodes: [("127.0.0.1", node.port) for node in nodes])
                         for nodes in ([self.server], self.run.nodes)]
        self.increments = []

    def _sites(self):
        return self.run.patiently(self.layout.leader), self.server

    def _tell(self, site, words, is_linked):
        """A command whose answer was lost may have run."""
        def has_run():
            return ask(site, *words) == "OK" or ("hints_to_site" in info(site, "hints")) == is_linked

        self.run.wait_for(f"served {words[0]}", has_run, lambda: ask(site, *words))

    def begin(self):
        first_copy = [["HSET", f"h:{i}", "n", i, "tag", "m1"] for i in range(50)]
        self.run.patiently(lambda: Conn(self.run.nodes[0]).surely(first_copy))
        Conn(self.server).surely([*INDEXES, ["FUNCTION", "LOAD", LIBRARY]])
        prefixes = [word for prefix in PREFIXES for word in ("PREFIX", prefix)]
        for site, gateway in zip(self._sites(), self.gateways):
            self._tell(site, ["SITE.LINK", *gateway.address, *prefixes, "ALLOW-RACES"], True)

    def count(self, conn, chance):
        """Raises a counter."""
        plan, key, amount = self.run.plan, chance.choice(PLAIN + BOOKED), chance.randrange(1, 10)
        requests = [increase(key, amount)]
        if key in BOOKED:   # short of memory, a script would go on after a refusal of its first write
            requests.append(increase(ledger_of(key), amount))
            requests = multi(requests) if plan.policy else atomic(self.run, chance, requests)
        is_durable = conn.server is self.server or plan.durability == "sync" or not plan.loses_nodes
        must_stay = False
        try:
            must_stay = not errors(conn.pipeline(requests)) and is_durable
        finally:
            self.increments.append(Increment(key, amount, must_stay))

    def _deliver(self):
        self.run.wait_for("delivered to the other site",
                          lambda: all(ask(site, "SITE.WAIT", 2000) == 1 for site in self._sites()),
                          lambda: [(info(it, "hints"), it.stderr()[-500:]) for it in (self.server, *self.run.nodes)])

    def _contents(self):
        return [self.run.patiently(contents, self.run, site, False, [0]) for site in self._sites()]

    def check(self):
        """Leaves the linked keys at rest. Until then a merge or an expiry can leave something to send back."""
        run, near, far = self.run, {}, {}

        def is_settled():
            nonlocal near, far
            self._deliver()
            near, far = self._contents()
            return operator.eq(*shared(run, near, far)) and all(
                expiry == -1 or expiry > time.time() * 1000 + NEVER_MS for _, expiry, _ in linked(far).values())

        eventually(is_settled, 20, 0.1)
        check_sites(run, near, far, self.increments)
        run.counts["linked keys"], run.counts["increments"] = len(linked(far)), len(self.increments)
        run.counts["conflicts"] = int(info(self.server, "hints")["hints_conflicts"])

    def end(self):
        """The link must have outlasted the other checks."""
        run = self.run
        for site in self._sites() * 5:
            run.patiently(lambda site=site: self.count(Conn(site), run.chance))
        self.check()
        run.patiently(check_searches, run, self.server, contents(run, self.server), "at the other site")
        for site in self._sites():
            self._tell(site, ["SITE.UNLINK"], False)

    def close(self):
        for gateway in self.gateways:
            gateway.close()


def write(run, chance, server):
    client, counter, make = Client(run, server), Client(run, server), LinkedMaker(run, chance)
    for _ in range(30):
        run.counts["linked"] += len(client.pipeline(make.batch()))
        for _ in range(3):
            run.link.count(counter, chance)
        if not run.goes_on(0.03):
            return


def near_writer(run, chance):
    write(run, chance, chance.choice(run.nodes))


def far_writer(run, chance):
    write(run, chance, run.link.server)


def cutter(run, chance):
    """Cuts the calls of one site, or of both. What was under way arrives late, or never."""
    while run.goes_on(chance.uniform(0.5, 3)):
        gateways = chance.sample(run.link.gateways, chance.choice([1, 2, 2]))
        for gateway in gateways:
            gateway.passes.clear()
        run.counts["cuts"] += 1
        run.goes_on(chance.choice([0.2, 1, 2, 8]))
        for gateway in gateways:
            if chance.random() < 0.5:
                gateway.reset()
            gateway.passes.set()
