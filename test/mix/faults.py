"""The faults, and the work of operators. Each method with a name from plan.FAULTS is one."""

import time

from conn import Conn, ask, info
from layout import stop
from support.server import PATIENCE


class Faults:
    def __init__(self, layout):
        self.layout, self.run = layout, layout.run
        self.plan, self.chance, self.nodes = self.run.plan, self.run.chance, self.run.nodes

    def strike(self):
        """One fault of the plan. Afterwards all nodes are healthy again."""
        name, node = self.chance.choice(self.plan.faults), self.chance.choice(self.nodes)
        try:
            if self.plan.layout == "leader" and self.chance.random() < 0.6:
                node = self.layout.leader()
            self.run.say(name, node.port)
            self.run.counts["faults"] += 1
            getattr(self, name)(node)
        except OSError as error:
            self.run.say("the fault's own request failed:", error)
        self.layout.wait_healthy()

    def limit_memory(self, is_tight):
        for node in self.nodes if self.plan.policy and not self.plan.source else ():
            size = int(int(info(node, "memory")["used_memory_rss"]) * self.chance.uniform(0.6, 1.1))
            Conn(node).surely([["CONFIG", "SET", "maxmemory-policy", self.plan.policy,
                                "maxmemory", max(size, 16 << 20) if is_tight else 0]])

    def _start_later(self, node):
        time.sleep(self.chance.choice([0, 0.5, 4 * self.plan.is_cluster]))
        if self.chance.random() < 0.2:
            node.cores = self.chance.randrange(1, self.plan.cores + 2)
        node.start()

    def kill(self, node):
        node.kill()
        self._start_later(node)

    def term(self, node):
        stop(node)
        self._start_later(node)

    def wipe(self, node):
        place = self.nodes.index(node)
        self.nodes.pop(place).kill()
        self.run.wait_for("served by the others",
                          lambda: all(isinstance(ask(other, "DBSIZE"), int) for other in self.nodes))
        node.wipe()
        self._start_later(node)
        self.nodes.insert(place, node)

    def blackout(self, _):
        victims = self.chance.sample(self.nodes, self.chance.randrange(2, len(self.nodes) + 1))
        for node in victims:
            node.kill()
        for node in victims:
            node.start()

    def pause(self, node):
        timeouts = self.chance.choice([0.3, 2, 5, 4 if self.plan.has_log else 12])
        node.pause()
        time.sleep(timeouts * PATIENCE * self.plan.timeout / 1000 if self.plan.is_cluster else 0.5)
        node.resume()

    def join(self, node):
        if len(self.nodes) < 5:
            self.layout.add_node(node.options)

    def drain(self, _):
        node = self.nodes[-1]
        if len(self.nodes) == 3:
            self.join(node)
        elif ask(node, "CLUSTER", "DRAIN") == "OK":
            self.run.wait_for("drained", lambda: info(node, "cluster")["partitions_held"] == "0",
                              lambda: ask(node, "CLUSTER", "STATUS"))
            stop(self.nodes.pop())

    def backup(self, node):
        place, begin = self.layout.folder / f"backup-{self.run.serial()}", self.run.now()
        if len(self.run.backups) == 2:
            return
        if failure := self.layout.backup("take", place, "--port", node.port):
            self.run.say("no backup:", failure)
        else:
            self.run.backups.append((place, begin, self.run.now()))

    def rewrite(self, node):
        ask(node, "BGREWRITEAOF")

    def failover(self, node):
        ask(node, "FAILOVER")

    def hold(self, node):
        ask(node, "CLIENT", "PAUSE", 300, self.chance.choice(["WRITE", "ALL"]))

    def evict_clients(self, node):
        ask(node, "CLIENT", "KILL", *self.chance.choice([["USER", "app"], ["TYPE", "normal"]]))
