"""A spread cluster on loopback, for the tests in spread_*.py.

    with Spread(size=4, cores=(1, 2, 1, 2)) as cluster:
        cluster.wait_settled()
        cluster[3].call("MSET", "a", "1", "b", "2")
        cluster.add().wait_log("this node serves")

The first three nodes are the founders. Nodes are those of cluster_nodes.py. It is a cache without
copies, unless the environment has GF_COPIES=3.
"""

import itertools
import os

from cluster_nodes import PORTS_PER_NODE, Cluster, Node
from support import resp
from support.fixture import eventually
from support.server import ServerFailed, free_port

FOUNDERS = 3
COPIES_COUNT = int(os.environ.get("GF_COPIES", "1"))
OPTIONS = ("--cluster-leaders", "spread", "--cluster-copies", "1", "--durability", "none")
KEEPS_MAP = "cluster: this node keeps the map"


def info(node, section="cluster"):
    """Its INFO as a dictionary of texts; an empty one if it does not answer."""
    try:
        reply = node.call("INFO", section)
    except (OSError, resp.Closed):
        return {}
    lines = [] if reply.is_error() else resp.plain(reply).decode().split("\r\n")
    return dict(line.split(":", 1) for line in lines if ":" in line)


def are_even(shares, nodes):
    """The nodes' numbers of partitions follow their cores."""
    per_core = sum(shares) / sum(node.cores for node in nodes)
    beyond = [count - int(per_core * node.cores + 0.5) for count, node in zip(shares, nodes)]
    return max(beyond) - min(beyond) <= 1


def share(node):
    """How many partitions it serves."""
    return int(info(node).get("partitions_served", 0))


def keys_count(node):
    """Of its own partitions, in all databases."""
    return sum(int(text.split(",")[0].split("=")[1]) for text in info(node, "keyspace").values())


class Spread(Cluster):
    """`cores` is a number, or one for each node. The other arguments are those of Cluster."""

    def __init__(self, *options, size=FOUNDERS, cores=1, partitions=64, start=True,
                 copies_count=COPIES_COUNT, founders_count=FOUNDERS, **settings):
        counts = [cores] * size if isinstance(cores, int) else cores
        self.partitions = partitions
        if copies_count > 1:
            options = ("--cluster-copies", copies_count, "--durability", "sync", *options)
        super().__init__(*OPTIONS, "--partitions", partitions, *options, size=founders_count,
                         cores=counts[:founders_count], start=False, **settings)
        for count in counts[founders_count:]:
            self.add(cores=count, start=False)
        if start:
            self.start()

    def add(self, cores=1, start=True):
        """One more node, with the same command line as the founders."""
        port = free_port(PORTS_PER_NODE)
        first = self.nodes[0]
        node = Node(port, [*first.options, "--node-name", f"127.0.0.1:{port}"], cores,
                    first.password, first.binary)
        self.nodes.append(node)
        if start:
            node.start()
        return node

    def live(self):
        return [node for node in self.nodes if node.runs() and not node.paused]

    def is_settled(self):
        """The nodes that run are the whole cluster, and serve all partitions. None is moving."""
        nodes = self.live()
        for node in self.nodes:
            node._check_stderr()
        if not all(map(Node.is_ready, nodes)):   # first: a node that becomes ready may get copies
            return False
        infos = [info(node) for node in nodes]
        return (all(it.get("cluster_nodes") == str(len(nodes)) for it in infos)
                and len({it["cluster_map_version"] for it in infos}) == 1
                and all(it["partitions_moving"] == "0" for it in infos)
                and sum(int(it["partitions_served"]) for it in infos) == self.partitions)

    def wait_settled(self, timeout=60):
        if not eventually(self.is_settled, timeout):
            raise ServerFailed("not settled:\n" + "\n".join(
                f"{info(node) if node in self.live() else ''}\n{node.log()[-3000:]}" for node in self))

    def map_leader(self):
        """The node that has most recently begun to keep the map."""
        def since(node):
            return [line.split()[1:3] for line in node.log().splitlines() if KEEPS_MAP in line][-1:]

        return max((node for node in self.live()), key=since)

    def key_on(self, node, prefix="key"):
        """The name of a missing key that this node owns. The cluster is settled, and idle."""
        with node.client() as client:
            if node.password is not None:
                client.call("AUTH", node.password)
            for number in itertools.count():
                before = info(node, "stats")["commands_relayed"]
                if (client.call("EXISTS", f"{prefix}:{number}") == resp.number(0)
                        and info(node, "stats")["commands_relayed"] == before):
                    return f"{prefix}:{number}"
        raise AssertionError("not reached")


class Convertible(Spread):
    """It has one leader until CLUSTER SPREAD. The arguments are those of Cluster."""

    def __init__(self, *options, **settings):
        Cluster.__init__(self, *options, **settings)

    def add(self, *options):
        """One more node, with the founders' command line and these options."""
        node = super().add(start=False)
        node.options += options
        node.start()
        return node

    def is_settled(self):
        told = [text for text in (info(node).get("partitions_served") for node in self.live()) if text]
        if len(told) < len(self.live()):
            return False
        self.partitions = int(resp.plain(self.live()[0].call("CONFIG", "GET", "partitions"))[1])
        return super().is_settled()


def blocked_count(cluster):
    return sum(int(info(node, "clients")["blocked_clients"]) for node in cluster.live())


class Scattered(Spread):
    """It stands in for one Server, and each new client connects to the next node."""

    flavour = "gofish"

    def __init__(self, *options, **settings):
        super().__init__(*options, **settings)
        self._turns = itertools.cycle(self.nodes)
        self.wait_settled()

    @property
    def port(self):
        return next(self._turns).port

    def client(self, timeout=10.0):
        return next(self._turns).client(timeout)

    def check_alive(self):
        for node in self.nodes:
            node.check_alive()

    def discard(self):
        for node in self.nodes:
            node.discard()


class Scattering:
    """In front of a ServerCase among the bases of a class, it runs those tests over three nodes."""

    @classmethod
    def setUpClass(cls):
        cls.server = Scattered(cores=(1, 2, 1))
