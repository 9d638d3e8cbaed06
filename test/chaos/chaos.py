#!/usr/bin/python3
"""A cluster of real processes suffers one fault after the other, under load. See README.md."""

import argparse
import os
import random
import shutil
import signal
import sys
import time
from collections import Counter

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from checker import DONE, REFUSED, UNKNOWN                     # noqa: E402
from clients import Clients                                    # noqa: E402
from faults import FAULTS                                      # noqa: E402
from machines import FAKETIME, Node, isolate, publish_names    # noqa: E402
from support.server import PATIENCE, binary_from               # noqa: E402

LIMIT_S = 60 * PATIENCE   # of each wait


def say(text):
    """With the time of the servers' logs, and that of the history."""
    print(f"{time.strftime('%T')} {time.monotonic():.3f} {text}", flush=True)


class Scene:
    """A cluster and its clients."""

    def __init__(self, binary, size, seed):
        self.dice = random.Random(seed)
        self.clients = None
        options = ("--peers", f"node-{{0..{size - 1}}}", "--pin-cores", "no",
                   "--durability-segment-size", "1mb", "--enable-debug-command", "yes",
                   "--cluster-election-timeout", int(500 * PATIENCE))
        self.nodes = [Node(binary, seat, (*options, "--io-driver", driver), cores)
                      for seat, cores, driver in zip(range(size), (2, 1, 2, 1, 3),
                                                     ("auto", "auto", "epoll", "epoll", "auto"))]
        publish_names(self.nodes)

    def others(self, *nodes):
        """In random order."""
        rest = [node for node in self.nodes if node not in nodes]
        return self.dice.sample(rest, len(rest))

    def linger(self, longest_s=2):
        time.sleep(self.dice.uniform(0, longest_s))

    def wait(self, what, look):
        """The first result of look() that is neither None nor False."""
        deadline = time.monotonic() + LIMIT_S
        while (result := look()) is None or result is False:
            for node in self.nodes:
                status = node.process.poll()
                assert status in (None, 0, -signal.SIGKILL), f"{node.name} ended with {status}"
            assert time.monotonic() < deadline, f"waited in vain for {what}"
            time.sleep(0.1)
        return result

    def ask(self, *words):
        return self.wait(words[0], lambda: self.nodes[0].ask(*words))

    def leader(self):
        return self.wait("a leader", lambda: next(
            (node for node in self.nodes if b"master" in (node.ask("ROLE") or ())), None))

    def _wait_for_writes(self, nodes):
        now = time.monotonic()
        for node in nodes:
            self.wait(f"a write through {node.name}", lambda: self.clients.written[node] > now)

    def serves_without(self, *nodes):
        """All other nodes get writes acknowledged, now and after a while."""
        self._wait_for_writes(self.others(*nodes))
        self.linger()
        self._wait_for_writes(self.others(*nodes))

    def heal(self):
        self._wait_for_writes(self.nodes)
        for node in self.nodes:
            self.wait(f"{node.name} to be ready", node.is_ready)

    def has_one_digest(self):
        digests = {node.ask("DEBUG", "DIGEST") for node in self.nodes}
        return len(digests) == 1 and None not in digests


def inflict(scene, names, seconds):
    """Each fault at least once, and more until the time is over. Returns how many there were."""
    end = time.monotonic() + seconds
    count, deck = 0, []
    scene.heal()
    while count < len(names) or time.monotonic() < end:
        deck = deck or scene.dice.sample(names, len(names))
        name, leader = deck.pop(), scene.leader()
        victim = leader if scene.dice.random() < 0.7 else scene.others(leader)[0]
        say(f"{name}: {victim.name}, while {leader.name} leads")
        FAULTS[name](scene, victim)
        scene.heal()
        scene.linger(1)
        count += 1
    return count


def play(scene, seed, options):
    for node in scene.nodes:
        node.start()
    with Clients(scene.nodes, seed, options.rest / 1000) as scene.clients:
        count = inflict(scene, options.faults, options.seconds)
    scene.wait("one digest on all nodes", scene.has_one_digest)
    anomalies = list(scene.clients.anomalies(scene.ask))
    assert not anomalies, "\n".join(["anomalies:", *anomalies])
    for node in scene.nodes:
        node.end()
    outcomes = Counter(op.outcome for op in scene.clients.operations())
    say(f"seed {seed}: no anomaly in {count} faults; requests: "
        + ", ".join(f"{outcomes[name]} {name}" for name in (DONE, REFUSED, UNKNOWN)))


def report(scene, folder):
    for node in scene.nodes:
        node.report()
        print((node.ask("INFO", "replication", timeout=1) or b"").decode(), file=sys.stderr)
        if folder:
            node.pause()
            shutil.copytree(node.disk, f"{folder}/{node.name}", dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("ballast"))
            shutil.copy(node.stderr_path, f"{folder}/{node.name}.log")


def main():
    binary, rest = binary_from(sys.argv[1:])
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=180, help="of each seed")
    parser.add_argument("--seeds", default="1", metavar="A..B")
    parser.add_argument("--nodes", type=int, choices=(3, 5), default=3)
    parser.add_argument("--rest", type=float, default=100, help="ms between a client's bursts")
    parser.add_argument("--keep", metavar="DIR", help="gets the logs and disks after a failure")
    parser.add_argument("--faults", nargs="+", choices=FAULTS, default=list(FAULTS))
    options = parser.parse_args(rest)
    isolate()
    if not FAKETIME:
        say("no wrong clocks: they need libfaketime, and a build without sanitizers")
    first, _, last = options.seeds.partition("..")
    for seed in range(int(first), int(last or first) + 1):
        scene = Scene(binary, options.nodes, seed)
        try:
            play(scene, seed, options)
        except Exception:
            report(scene, options.keep)
            raise
        finally:
            for node in scene.nodes:
                node.remove()


if __name__ == "__main__":
    main()
