#!/usr/bin/python3
"""Runs the commands of docs/migration.md, while an application writes."""

import os
import re
import threading
import unittest
from pathlib import Path

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import binary, run, shell, start_server
from support.following import call, differences, start_source
from support.resp import Closed, plain

PAGE = Path(__file__).resolve().parents[2] / "docs" / "migration.md"
FOLLOW, COMPARE, CUT_OVER, FOLLOW_BACK, CUT_BACK = re.findall(r"```sh\n(.*?)```", PAGE.read_text(), re.S)
COUNTERS = [f"counter{i}" for i in range(20)]


class Writer(threading.Thread):
    """Counts until it is cut off, and knows how many of its writes were acknowledged."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server, self.client, self.count = server, server.client(300), 0
        self.id = plain(self.client.call("CLIENT", "ID"))
        self.write()
        self.start()

    def write(self):
        self.count += not self.client.call("INCR", COUNTERS[self.count % len(COUNTERS)]).is_error()

    def run(self):
        try:
            while True:
                self.write()
        except (Closed, ConnectionError):
            self.client.close()

    def stop(self):
        call(self.server, "CLIENT", "KILL", "ID", self.id)
        self.join()
        return self.count


class Page(unittest.TestCase):
    def do(self, script):
        for name, server in ("redis", self.redis), ("gofish", self.gofish):
            script = re.sub(f"{name}([: ])6379", rf"127.0.0.1\g<1>{server.port}", script)
        script = script.replace("gofish-compare", os.path.join(os.path.dirname(binary()), "tools", "compare"))
        status, output, errors = shell(["sh", "-ec", script.replace("redis-cli", "redis-cli -e")], 120)
        self.assertEqual(status, 0, script + output + errors)

    def total(self, server):
        return sum(int(count or 0) for count in plain(call(server, "MGET", *COUNTERS)))

    def check_there_and_back(self, program, gofish):
        self.redis, self.gofish = self.enterContext(start_source(program)), gofish
        call(self.redis, "HSET", "user:1", "name", "Ann")
        self.do(FOLLOW + COMPARE)
        writer = Writer(self.redis)
        self.do(CUT_OVER)
        written = writer.stop()
        self.assertEqual(self.total(gofish), written)
        writer = Writer(gofish)
        self.do(FOLLOW_BACK + CUT_BACK)
        self.assertEqual(differences(gofish, self.redis), "")
        self.assertEqual(self.total(self.redis), written + writer.stop())
        self.assertEqual(plain(call(self.redis, "HSET", "user:1", "name", "Bo")), 0)

    def test_one_node(self):
        self.check_there_and_back("redis-server", self.enterContext(start_server()))

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster(election_ms=5000))
        cluster.wait_ready()
        self.check_there_and_back("valkey-server", cluster.others(cluster.wait_leader())[0])

    def test_a_spread_cluster(self):
        cluster = self.enterContext(Spread(partitions=16, election_ms=5000))
        cluster.wait_settled()
        self.check_there_and_back("redis-server", cluster[1])


if __name__ == "__main__":
    run()
