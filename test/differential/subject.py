"""The server under test: a single node, one node of a cluster of three, or a spread cluster."""

import itertools
import os
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))

from cluster_nodes import Cluster                                       # noqa: E402
from spread_churn import Churn                                          # noqa: E402
from spread_nodes import Spread, share                                  # noqa: E402
from support.fixture import eventually                                  # noqa: E402
from support.server import PATIENCE, Server, ServerFailed, flavour_of   # noqa: E402

AGREEMENT_S = 10 * PATIENCE   # for followers to apply what the leader has answered
SKIPPED = 77                  # the exit status


def add_options(parser):
    parser.add_argument("--through", choices=("follower", "leader", "spread", "moving"),
                        help="talk to this node of a cluster of three, and compare the replicas; "
                             "or to several nodes of a spread cluster, whose partitions may move")


def require_reference(settings):
    """Ends the program as skipped unless Redis is 7.0, whose differences accepted.py knows."""
    if not settings.reference:
        print("skipped: GF_NEWEST does not name its reference")
        sys.exit(SKIPPED)
    if settings.reference != "redis-server" or flavour_of(settings.binary) != "gofish":
        return
    version = subprocess.check_output([settings.reference, "--version"], text=True)
    if " v=7.0." not in version:
        print(f"skipped: the comparison needs redis-server 7.0, and the PATH has {version}")
        sys.exit(SKIPPED)


def start(settings, *options, password=None):
    if settings.through in ("spread", "moving"):
        return Nodes(settings, options, password)
    if settings.through:
        return Member(settings, options, password)
    return Server(settings.binary, *options, cores=settings.cores, password=password)


def again(settings):
    """The options that start the same subject."""
    return f"--cores {settings.cores}" + (f" --through {settings.through}" * bool(settings.through))


def disagreement(server):
    """How the replicas behind this server differ, or None."""
    return server.disagreement() if isinstance(server, Member) else None


def client_of(server, connection):
    """For this connection of a stream."""
    if isinstance(server, Nodes):
        return server.entries[connection % len(server.entries)].client()
    return server.client()


def before_step(server):
    if isinstance(server, Nodes) and server.churn:
        server.churn.go_on()


class Nodes:
    """A spread cluster that stands in for a Server. Its nodes have one core or --cores.

    Clients use three nodes, of which one is no founder. The others are free to restart.
    """

    flavour = "gofish"

    def __init__(self, settings, options, password):
        cores = (1, settings.cores, 1, settings.cores, 1)
        self.cluster = Spread(*options, size=len(cores), cores=cores, password=password,
                              secret=True, program=settings.binary)
        self.cluster.wait_settled()
        self.entries = [self.cluster[0], self.cluster[1], self.cluster[3]]
        self.turns = itertools.cycle(self.entries)
        self.churn = None
        if settings.through == "moving":
            self.churn = Churn(self.cluster, spare=self.cluster.others(*self.entries))

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.cluster.__exit__(*exception)

    def client(self, timeout=10.0):
        return next(self.turns).client(timeout)

    def check_alive(self):
        for node in self.cluster:
            node._check_stderr()
            if node in self.entries or node.process.poll() not in (None, 0):
                node.check_alive()

    def stop(self):
        if self.churn:
            self.churn.finish()
            print(f"{self.churn.count} drains and restarts")
        self.cluster.stop()

    def discard(self):
        for node in self.cluster:
            node.discard()


class Copies:
    """A spread cluster with three copies on four nodes, which stands in for a Server that restarts."""

    flavour = "gofish"

    def __init__(self, program, *options, cores):
        self.cluster = Spread(size=4, cores=(1, cores, 1, cores), partitions=16, copies_count=3,
                              election_ms=500, start=False, program=program)
        self.turns = itertools.count()
        self.restart(*options)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.cluster.__exit__(*exception)

    def client(self):
        nodes = self.cluster.live()
        return nodes[next(self.turns) % len(nodes)].client(30)

    def kill_one(self, chooser):
        """Returns when the others serve all partitions."""
        chooser.choice(self.cluster.nodes).kill()
        if not eventually(lambda: sum(map(share, self.cluster.live())) == self.cluster.partitions, 60):
            raise ServerFailed("the other nodes do not take over")

    def kill(self):
        for node in self.cluster.live():
            node.kill()

    def end(self):
        nodes = self.cluster.live()
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            if node.wait_exit(30) != 0:
                raise ServerFailed(f"SIGTERM ended it with {node.process.returncode}:\n{node.log()}")

    def restart(self, *options):
        for node in self.cluster:
            node.start(*options)
        self.cluster.wait_settled()


class Member:
    """It stands in for a Server. The leader must not change, so elections are slow."""

    flavour = "gofish"

    def __init__(self, settings, options, password):
        self.cluster = Cluster("--enable-debug-command", "local", *options, cores=settings.cores,
                               election_ms=2000, password=password, secret=True,
                               program=settings.binary)
        self.cluster.wait_ready()
        leader = self.cluster.wait_leader()
        self.node = leader if settings.through == "leader" else self.cluster.others(leader)[0]
        self.port = self.node.port
        self.client = self.node.client
        self.stop = self.cluster.stop

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.cluster.__exit__(*exception)

    def check_alive(self):
        for node in self.cluster:
            node.check_alive()
            if "cannot be applied" in node.log():
                raise ServerFailed(f"{node.name} cannot apply the log:\n{node.log()}")

    def discard(self):
        for node in self.cluster:
            node.discard()

    def disagreement(self):
        deadline = time.monotonic() + AGREEMENT_S
        while True:
            digests = {node.name: node.call("DEBUG", "DIGEST") for node in self.cluster}
            if len(set(digests.values())) == 1 and not digests[self.node.name].is_error():
                return None
            if time.monotonic() > deadline:
                return f"replicas differ: {digests}"
            time.sleep(0.002)
