"""Spread clusters on this machine, by default with one core a node; also Redis Cluster, and single nodes.

The options name the programs (gofish, redis), and give copies, durability and election_timeout_ms,
where 0 is the default.
"""
import argparse
import contextlib
import os
from collections.abc import Iterator, Sequence

from servers import Server, extract, free_ports, until

CPUS = sorted(os.sched_getaffinity(0))
PARTITIONS = 256

Options = argparse.Namespace
Nodes = list[Server]


def ports_per_node(cores: int) -> int:
    """Its own; and those of its cores, or that of Redis's cluster bus."""
    return 1 + cores


def start_node(system: str, first: int, number: int, options: Options, cores: int = 1,
               settings: Sequence[str] = ()) -> Server:
    place = ["--port", "{port}", "--bind", "127.0.0.1", "--dir", "{dir}"]
    command = [options.gofish, *place, "--cores", str(cores), "--durability", options.durability,
               "--partitions", str(PARTITIONS), *settings]
    if system == "spread":
        command += ["--cluster-leaders", "spread", "--cluster-copies", str(options.copies),
                    "--cluster-enabled", "yes", "--core-port-base", "{core_port}",
                    "--node-name", "127.0.0.1:{port}", "--peers",
                    ",".join(f"127.0.0.1:{first + ports_per_node(cores) * i}" for i in range(3))]
        if options.election_timeout_ms:
            command += ["--cluster-election-timeout", str(options.election_timeout_ms)]
    elif system == "redis":
        command = [options.redis, *place, "--save", "", "--cluster-enabled", "yes",
                   "--cluster-port", "{core_port}"]
    node = Server(system, command, CPUS, first + ports_per_node(cores) * number)
    node.wait()
    return node


def figure(node: Server, name: str) -> int:
    return int(extract(rf"^{name}:(\d+)", node.ask("INFO")))


def is_settled(nodes: Nodes) -> bool:
    if nodes[0].name == "redis":
        return all(f"cluster_known_nodes:{len(nodes)}\r" in (text := node.ask("CLUSTER", "INFO"))
                   and "cluster_state:ok" in text for node in nodes)
    return nodes[0].name == "single" or (
        all(figure(node, "cluster_nodes") == len(nodes) and figure(node, "partitions_moving") == 0
            and figure(node, "partitions_served") >= PARTITIONS // len(nodes) - 1 for node in nodes)
        and sum(figure(node, "partitions_served") for node in nodes) == PARTITIONS)


def redis_meet(node: Server, other: Server) -> None:
    node.ask("CLUSTER", "MEET", "127.0.0.1", str(other.port), str(other.port + 1))


@contextlib.contextmanager
def running(system: str, count: int, options: Options, spares: int = 1, cores: int = 1,
            settings: Sequence[str] = ()) -> Iterator[Nodes]:
    """Ports for further nodes follow those of the others. `settings` are further options of gofish."""
    first = free_ports(ports_per_node(cores) * (count + spares))
    nodes: Nodes = []
    try:
        nodes.extend(start_node(system, first, number, options, cores, settings) for number in range(count))
        for number, node in enumerate(nodes if system == "redis" else ()):
            node.ask("CLUSTER", "ADDSLOTSRANGE", str(16384 * number // count),
                     str(16384 * (number + 1) // count - 1))
            redis_meet(node, nodes[0])
        until("the cluster", lambda: is_settled(nodes))
        yield nodes
    finally:
        for node in nodes:
            node.stop()
