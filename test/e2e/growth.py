#!/usr/bin/python3
"""The way of docs/layouts.md under load: one node becomes three, then nine, and the first three go."""

import os
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_conversion import KEEPS_CLIENTS, Conversion, ask_to_spread   # noqa: E402
from spread_copies import ACCOUNTS, Bank, Teller, held                   # noqa: E402
from spread_nodes import Convertible, share                              # noqa: E402
from spread_voters import VotersCase                                     # noqa: E402
from support import resp                                                 # noqa: E402
from support.fixture import eventually, run                              # noqa: E402
from support.server import Server                                        # noqa: E402

KEYS = {f"key:{number}": f"value:{number}".encode() for number in range(2000)}
PARTITIONS = 256


class Growth(Conversion, Bank, VotersCase):
    def one_becomes_three(self):
        cluster = self.enterContext(Convertible("--durability-segment-size", "1mb",
                                                "--cluster-election-timeout", 2000, start=False))
        with Server(cluster[0].binary, "--dir", cluster[0].directory, "--durability", "sync",
                    cores=1) as single, single.client() as client:
            client.pipeline([("SET", key, value) for key, value in KEYS.items()])
            self.assertEqual(client.call("FUNCTION", "LOAD", "#!lua name=old\n"
                                         "redis.register_function('old', function() return 1 end)"),
                             resp.bulk("old"))
        cluster.start()
        cluster.wait_ready()
        self.assertEqual(cluster[2].call("CONFIG", "GET", "partitions").value[1], resp.bulk(PARTITIONS))
        return cluster

    def three_become_nine(self):
        cluster = self.cluster
        self.wait(lambda: ask_to_spread(cluster[0]))
        for node in cluster:
            node.wait_log(KEEPS_CLIENTS)
        for _ in range(6):
            cluster.add("--join", cluster[0].name)
        self.assertTrue(eventually(lambda: all(held(node) in (85, 86) and share(node) in (28, 29)
                                               for node in cluster), 240),
                        [(held(node), share(node)) for node in cluster])

    def check_keys(self):
        for node in self.cluster.live():
            self.assertEqual(resp.plain(node.call("MGET", *KEYS)), list(KEYS.values()))
            self.assertEqual(node.call("FCALL", "old", 0), resp.number(1))

    def test_one_node_becomes_nine_and_the_first_three_go(self):
        self.cluster = self.one_becomes_three()
        self.start_tellers(kinds=(lambda cluster, number: Teller(cluster, number, cluster),) * 2)
        self.three_become_nine()
        self.check_keys()
        self.check()
        self.assertEqual([teller.errors for teller in self.tellers], [{}] * 2)

        accounts = self.cluster[3].call("MGET", *ACCOUNTS)
        written = self.remove_founders(self.cluster)
        self.check_keys()
        self.check_written(self.cluster[-1], written)
        self.assertEqual(self.cluster[-1].call("MGET", *ACCOUNTS), accounts)


if __name__ == "__main__":
    run()
