#!/usr/bin/python3
"""The reply to a bulk write waits for the index, and the queries of other clients do not."""

import os
import socket
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_proxy import Proxy                                     # noqa: E402
from index_backlog import figure                                    # noqa: E402
from index_upkeep import OPTIONS, Case, Cluster                     # noqa: E402
from spread_nodes import Spread                                     # noqa: E402
from support.fixture import eventually, run                         # noqa: E402
from support.resp import OK, plain                                  # noqa: E402

COUNT = 150
KEYS = [f"d:{{{i % 3}}}{i}" for i in range(COUNT)]
PADDING = "x" * (1 << 20)
SCRIPT = """for i, key in ipairs(KEYS) do
    if i <= 3 then redis.call('DEL', key .. ARGV[2]) end
    redis.call('JSON.SET', key, '$', ARGV[1])
end"""
ONE_NODE = [f"d:{{0}}{i}" for i in range(COUNT)]


def document(n):
    return '{"n":%d,"t":"%s"}' % (n, " ".join(f"w{n}x{i}" for i in range(30)))


def transaction(n, keys=KEYS):
    return [("MULTI",), *(("SET", "pad" + key, PADDING) for key in keys[:3]),
            *(("JSON.SET", key, "$", document(n)) for key in keys), ("EXEC",)]


def script(n):
    return [("EVAL", SCRIPT, COUNT, *KEYS, document(n), PADDING)]


def mset(n):
    return [("JSON.MSET", "pad", "$", f'"{PADDING}"', *(word for key in KEYS for word in (key, "$", document(n))))]


class Bulk(Case):
    n = 0

    def define(self, nodes):
        schema = "ON JSON PREFIX 1 d: SCHEMA $.n AS n NUMERIC $.t AS t TEXT".split()
        self.use(nodes[0])
        self.assertTrue(eventually(lambda: self.client.call("FT.CREATE", "i", *schema) == OK, 30))
        self.assertEqual(self.count(), 0)
        for node in nodes:
            with node.client(60) as client:
                self.assertEqual(client.call("CONFIG", "SET", "command-slice-elements", 4), OK)

    def is_overtaken(self, node, write):
        """Whether a query that began after the write was answered before all of it was indexed."""
        self.n += 1
        query, counts = f"@n:[{self.n} {self.n}]", []
        with node.client(60) as writer, ThreadPoolExecutor() as pool:
            replies = pool.submit(writer.pipeline, write(self.n))
            while not replies.done():
                if self.must("JSON.GET", KEYS[0], ".n") == b"%d" % self.n:
                    counts.append(self.count(query))
            self.assertEqual(self.count(query), COUNT, replies.result()[-1])
        return min(counts, default=COUNT) < COUNT

    def check_writes(self, node, *writes):
        for write in writes:
            self.assertTrue(eventually(lambda: self.is_overtaken(node, write), 30), write)
        with node.client(60) as writer:
            replies = writer.pipeline([*transaction(0), ("FT.SEARCH", "i", "@n:[0 0]", "LIMIT", 0, 0)])
        self.assertEqual(plain(replies[-1]), [COUNT])

    def test_one_node(self):
        self.start()
        self.define([self.server])
        self.check_writes(self.server, transaction, script, mset)

    def test_no_deleted_document_and_no_wrong_value_is_returned(self):
        self.start()
        self.define([self.server])
        self.client.pipeline(transaction(1))
        writer = self.enterContext(self.server.client(60))
        for words in [*transaction(2)[:-1], ("DEL", *KEYS[:100]), ("EXEC",)]:
            writer.send(*words)
        self.assertTrue(eventually(lambda: not self.must("EXISTS", KEYS[0]), 30, pause=0))
        self.assertEqual(self.count(), COUNT - 100)
        self.assertEqual(self.must("FT.SEARCH", "i", "@n:[1 1]")[1:], [])

    def test_a_drop_lets_the_reply_go(self):
        self.start()
        self.define([self.server])
        with self.server.client(60) as writer:
            for words in (("SWAPDB", 0, 1), ("FT.ALTER", "i", "SCHEMA", "ADD", "$.m", "TAG"), ("FT.DROPINDEX", "i")):
                self.assertEqual(writer.pipeline([*mset(1), words]), [OK, OK])
            self.must("FLUSHALL")
            self.define([self.server])
            self.assertEqual(writer.pipeline([*mset(1), ("FLUSHALL",)]), [OK, OK])

    def test_lack_of_memory_lets_the_reply_go(self):
        self.start()
        self.define([self.server])
        self.assertEqual(self.client.pipeline([*mset(1), ("CONFIG", "SET", "maxmemory", 1)]), [OK, OK])
        self.must("CONFIG", "SET", "maxmemory", 0)
        self.assertEqual(self.count(), COUNT)

    def test_deleting_most_keys_of_a_partition_does_not_rebuild_it(self):
        """A rebuild would count the failure of the bad document again."""
        keys = [f"d:{{0}}{i}" for i in range(4200)]
        self.start(cores=1)
        self.client.pipeline([("HSET", "d:{0}bad", "n", "x"), *(("HSET", key, "n", 1) for key in keys)])
        self.create()
        self.assertEqual(self.count(), len(keys))
        self.must("CONFIG", "SET", "command-slice-elements", 0)
        before = figure(self.client.call("FT.INFO", "i"), "hash_indexing_failures")
        self.must("DEL", *keys)
        self.assertEqual(self.count(), 0)
        self.assertEqual(figure(self.client.call("FT.INFO", "i"), "hash_indexing_failures"), before)

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--partitions", 8, "--durability", "sync", cores=(1, 2, 1)))
        cluster.wait_ready()
        self.define(cluster.nodes)
        self.check_writes(cluster.others(cluster.wait_leader())[0], transaction)

    def spread(self, copies_count):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, cores=(1, 2, 1), copies_count=copies_count))
        cluster.wait_settled()
        self.define(cluster.nodes)
        self.check_writes(cluster[1], transaction, lambda n: transaction(n, ONE_NODE))

    def test_in_a_spread_cache(self):
        self.spread(1)

    def test_spread_with_copies(self):
        self.spread(3)

    def test_a_participant_does_not_know_that_its_connection_is_lost(self):
        cluster = Spread(*OPTIONS, partitions=8, copies_count=3, start=False)
        proxy = self.enterContext(Proxy(cluster))
        self.enterContext(cluster).start()
        cluster.wait_settled()
        self.define(cluster.nodes)
        tag = cluster.key_on(cluster[0])
        keys = [cluster.key_on(cluster[1]), *(f"d:{{{tag}}}{i}" for i in range(COUNT))]
        writer, lost, is_over = self.enterContext(cluster[1].client(60)), [], threading.Event()

        def change(flow, data):
            if b"+BULK" in data and not lost:
                lost.append(flow.sink)
                flow.sink.shutdown(socket.SHUT_WR)
            return b"" if flow.sink in lost else data

        def cut_later(flows, cut=proxy.cut):
            if any(flow.source in lost or flow.sink in lost for flow in flows):
                is_over.wait()
            cut(flows)

        def has_lost():
            self.n += 1
            reply = writer.pipeline(transaction(self.n, keys))[-1]
            self.assertEqual(self.count(f"@n:[{self.n} {self.n}]"), COUNT, reply)
            return lost

        self.addCleanup(is_over.set)
        proxy.change, proxy.cut = change, cut_later
        self.assertTrue(eventually(has_lost, 30))


if __name__ == "__main__":
    run()
