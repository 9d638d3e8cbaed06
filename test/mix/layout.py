"""The servers of a run."""

import os

from cluster_nodes import PORTS_PER_NODE, Cluster, Node
from conn import ask, info
from run import PATIENCE_S
from support.fixture import shell
from support.server import COLD_OPTIONS, Server, ServerFailed, free_port


class Layout:
    def __init__(self, run, binary, folder):
        """`folder` takes backups."""
        self.run, self.binary, self.folder = run, binary, folder
        self.backup_tool = os.path.join(os.path.dirname(binary), "tools", "backup")
        self.cluster = None

    def start(self):
        run, plan = self.run, self.run.plan
        options = ["--pin-cores", "no", "--durability", plan.durability, "--durability-segment-size",
                   plan.segment, "--notify-keyspace-events", "KEA" * plan.events, *plan.options.split()]
        if plan.cold:
            options = COLD_OPTIONS + options
        if plan.fine:
            options += ["--log-piece-size", 256, "--command-slice-elements", 200]
        if plan.layout in ("spread", "cache"):
            options += ["--cluster-leaders", "spread", "--partitions", 32,
                        "--cluster-copies", 3 if plan.has_log else 1]
        if plan.is_cluster:
            self.cluster = Cluster(*options, "--cluster-encryption", "no", cores=plan.cores,
                                   election_ms=plan.timeout, secret=True, program=self.binary)
            run.servers += self.cluster.nodes
            run.nodes += self.cluster.nodes
        else:
            self.add_node(options)
        self.wait_healthy()

    def add_node(self, options):
        node = Node(free_port(PORTS_PER_NODE), options, self.run.plan.cores, program=self.binary)
        node.start()
        self.run.servers.append(node)
        self.run.nodes.append(node)

    def add_server(self, program, *options, cores=1):
        """One that is no node."""
        server = Server(program, *options, cores=cores, ready=False)
        self.run.servers.append(server)
        server.wait_ready(PATIENCE_S)
        return server

    def leader(self):
        nodes = self.run.nodes
        return next((node for node in nodes if ask(node, "ROLE")[0] == "master"), nodes[0])

    def wait_healthy(self):
        def is_healthy(node):
            return (ask(node, "HEALTH") == "OK"
                    and info(node, "cluster").get("partitions_short_of_copies", "0") == "0")

        nodes = self.run.nodes
        self.run.wait_for("healthy", lambda: all(map(is_healthy, nodes)),
                          lambda: [(ask(node, "HEALTH"), node.log()[-600:]) for node in nodes])

    def backup(self, *words):
        """Runs gofish-backup. Returns what it says if it fails."""
        status, _, said = shell([self.backup_tool, *words], 3 * PATIENCE_S)
        return status and f"status {status}: {said[-400:]}"


def stop(node):
    """As Node.end, with time to hand its keys over."""
    node.process.terminate()
    if node.wait_exit(PATIENCE_S) != 0:
        raise ServerFailed(f"{node.name} does not stop cleanly:\n{node.log()[-3000:]}")
