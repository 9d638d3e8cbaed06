"""Sites on loopback, for the tests in sites*.py.

    with Site("node") as east, Site("spread") as west:
        link(east, west)
        with cut(east, west):
            east.ask("INCR", "s:visits")
        settle(east, west)

A site is reached by the other through its Gateway, and by the test directly.
"""

import contextlib
import itertools
import json
import queue
import socket
import threading
import time
import unittest

from cluster_nodes import PORTS_PER_NODE, Cluster, Node
from spread_load import ask
from spread_nodes import Spread
from support import resp, stored
from support.fixture import eventually
from support.server import PATIENCE, free_port

PREFIX = "s:"
WAIT_S = 60
READS = {b"string": ("GET",), b"hash": ("HGETALL",), b"set": ("SMEMBERS",), b"list": ("LRANGE", 0, -1),
         b"zset": ("ZRANGE", 0, -1, "WITHSCORES"), b"ReJSON-RL": ("JSON.GET",)}


def shut(*sockets):
    for it in sockets:
        with contextlib.suppress(OSError):
            it.shutdown(socket.SHUT_RDWR)


class Gateway:
    """A balancer in front of a site. `addresses()` gives its nodes. Bytes take `delay_s` in each
    direction, and wait while `passes` is clear. `change(data)` gives what a caller receives,
    and `hear(data)` is told what it sends."""

    def __init__(self, addresses, host="127.0.0.1", delay_s=0.0):
        self.addresses, self.delay_s = addresses, delay_s
        self.change = lambda data: data
        self.hear = lambda data: None
        self.passes = threading.Event()
        self.passes.set()
        self.sockets = set()
        self.listener = socket.create_server((host, 0))
        self.address = self.listener.getsockname()
        threading.Thread(target=self.accept, daemon=True).start()

    def reset(self):
        """Ends all connections, and loses what is under way."""
        shut(*self.sockets.copy())

    def close(self):
        shut(self.listener)
        self.reset()
        self.passes.set()

    def accept(self):
        with self.listener, contextlib.suppress(OSError):
            for turn in itertools.count():
                threading.Thread(target=self.serve, args=(self.listener.accept()[0], turn), daemon=True).start()

    def serve(self, caller, turn):
        addresses = self.addresses()
        with (caller, contextlib.suppress(OSError),
              socket.create_connection(addresses[turn % len(addresses)]) as answerer):
            self.sockets |= {caller, answerer}
            back = threading.Thread(target=self.pump, args=(answerer, caller, True), daemon=True)
            back.start()
            self.pump(caller, answerer, False)
            back.join()
            self.sockets -= {caller, answerer}

    def pump(self, source, sink, is_back):
        line = queue.SimpleQueue()
        sender = threading.Thread(target=self.deliver, args=(line, sink, is_back), daemon=True)
        sender.start()
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not is_back:
                    self.hear(data)
                line.put((time.monotonic() + self.delay_s, data))
        line.put(None)
        sender.join()

    def deliver(self, line, sink, is_back):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(line.get, None):
                time.sleep(max(0, due - time.monotonic()))
                self.passes.wait()
                sink.sendall(self.change(data) if is_back else data)
        shut(sink)


class Site:
    """The layout is "node", "leader" or "spread". It is ready inside a `with` statement."""

    def __init__(self, layout, *options, cores=2, program=None):
        options = ("--durability", "sync", "--enable-debug-command", "yes", *options)
        self.layout = layout
        if layout == "node":
            self.servers = Node(free_port(PORTS_PER_NODE), ("--pin-cores", "no", "--partitions", 4, *options),
                                cores, program=program)
            self.servers.start()
        elif layout == "leader":
            self.servers = Cluster("--partitions", 8, *options, cores=(1, cores, 1), program=program)
        else:
            self.servers = Spread(*options, cores=(1, cores, 1), partitions=16, copies_count=3, program=program)
        self.nodes = [self.servers] if layout == "node" else self.servers.nodes
        self.gateway = Gateway(lambda: [("127.0.0.1", node.port) for node in self.nodes])

    def __enter__(self):
        self.wait_ready()
        return self

    def __exit__(self, *error):
        self.gateway.close()
        self.servers.__exit__(*error)

    def wait_ready(self):
        if self.layout == "spread":
            self.servers.wait_settled()
        else:
            self.servers.wait_ready()

    def leader(self):
        if self.layout == "node":
            return self.servers
        return self.servers.wait_leader() if self.layout == "leader" else self.servers.map_leader()

    def client(self):
        return next(node for node in self.nodes if node.runs()).client(2 * WAIT_S)

    def call(self, *words):
        with self.client() as client:
            return client.call(*words)

    def ask_all(self, requests):
        with self.client() as client:
            return ask(client, requests)

    def ask(self, *words):
        """The plain reply, which must be no error."""
        return self.ask_all([words])[0]

    def kill(self):
        for node in self.nodes:
            node.kill()

    def start(self, is_empty=False):
        for node in self.nodes:
            if is_empty:
                node.wipe()
            node.start()
        self.wait_ready()

    def shown(self, name):
        """A field of SITE.LIST."""
        with self.leader().client() as client:
            words = ask(client, [("SITE.LIST",)])[0][0]
        return words[words.index(name.encode()) + 1]

    def restart(self):
        """kill -9 of all nodes."""
        self.kill()
        self.start()


def stored_sites(program=None):
    """Two nodes that do not run yet. Their ports are fixed, because a stored link has an address."""
    options = ("--pin-cores", "no", "--partitions", 4, "--durability", "sync", "--durability-segment-size", "256kb")
    return [Node(stored.SPREAD_PORT + seat * PORTS_PER_NODE, options, 2, program=program) for seat in range(2)]


def stored_partner(program=None):
    """The other site of a stored node or cluster. It does not run yet."""
    return Node(stored.SPREAD_PORT + 3 * PORTS_PER_NODE, ("--partitions", 4, *stored.OPTIONS), program=program)


def link_to(site, *options):
    return ("SITE.LINK", *site.gateway.address, "PREFIX", PREFIX, *options)


def link(first, second, *options):
    first.ask(*link_to(second, *options))
    second.ask(*link_to(first, *options))


@contextlib.contextmanager
def cut(*sites):
    """The other site cannot call these. What it has sent arrives afterwards."""
    for site in sites:
        site.gateway.passes.clear()
    try:
        yield
    finally:
        for site in sites:
            site.gateway.passes.set()


def deliver(*sites):
    for site in sites:
        reply = site.call("SITE.WAIT", int(WAIT_S * PATIENCE * 1000))
        assert reply == resp.number(1), f"SITE.WAIT: {reply}\n" + "\n".join(it.stderr()[-2000:] for it in site.nodes)


def contents(site):
    """The type, value and deadline of each covered key."""
    def ordered(kind, value):
        if kind == b"hash":
            return dict(zip(value[::2], value[1::2]))
        if kind == b"ReJSON-RL":
            return json.loads(value or "null")
        return sorted(value) if kind == b"set" else value

    with site.client() as client:
        keys = ask(client, [("KEYS", PREFIX + "*")])[0]
        kinds = ask(client, [("TYPE", key) for key in keys])
        deadlines = ask(client, [("PEXPIRETIME", key) for key in keys])
        reads = [READS.get(kind, ("DUMP",)) for kind in kinds]
        values = client.pipeline([(read[0], key, *read[1:]) for read, key in zip(reads, keys)])
    return {key: (kind, value if value.is_error() else ordered(kind, resp.plain(value)), deadline)
            for key, kind, value, deadline in zip(keys, kinds, values, deadlines)}


def differences(east, west):
    ours, theirs = contents(east), contents(west)
    return {key: (ours.get(key), theirs.get(key)) for key in ours | theirs if ours.get(key) != theirs.get(key)}


def settle(east, west):
    """Until no key differs. A merge can leave something to send back, and keys may be expiring."""
    deliver(east, west)
    assert eventually(lambda: not differences(east, west), 30, pause=0.3), str(differences(east, west))[:4000]


class SitesCase(unittest.TestCase):
    maxDiff = 4000

    def site(self, *options, layout="node"):
        return self.enterContext(Site(layout, *options))

    def pair(self, *options, terms=()):
        """Two linked nodes that have had contact."""
        east, west = self.site(*options), self.site(*options)
        link(east, west, *terms)
        deliver(east, west)
        return east, west

    def refuses(self, site, words, reason):
        reply = site.call(*words)
        self.assertTrue(reply.is_error(), f"{str(words)[:200]}: {str(reply)[:200]}")
        self.assertRegex(reply.value.decode(), reason)

    def both(self, sites, words, expected):
        self.assertEqual([site.ask(*words) for site in sites], [expected] * 2, words)
