#!/usr/bin/python3
"""Libraries that need JSON, search and Bloom filters. They are unmodified, and the server has its
default settings. The programs for Node.js are in clients/.

SpreadOut runs them all once more, through one plain address of a spread cluster.
"""

import os
import struct
import sys

import redis
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest, Desc
from redis.commands.search.field import NumericField, TagField, TextField, VectorField
from redis.commands.search.indexDefinition import IndexDefinition
from redis.commands.search.query import NumericFilter, Query
from redis.commands.search.suggestion import Suggestion

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Spread                # noqa: E402
from support import node                       # noqa: E402
from support.fixture import ServerCase, run    # noqa: E402


class NodeLibraries(ServerCase):
    def run_program(self, name):
        node.install()
        # With tracing in the environment, LangChain would report to its makers.
        quiet = {f"{maker}_TRACING{version}": "false"
                 for maker in ("LANGCHAIN", "LANGSMITH") for version in ("", "_V2")}
        node.run_program(self, name, PORT=self.server.port, **quiet)

    def test_redis_om(self):
        self.run_program("redis_om.mjs")

    def test_langchain_and_langgraph(self):
        self.run_program("langchain.mjs")

    def test_node_redis(self):
        self.run_program("node_redis_documents.mjs")


class RedisPy(ServerCase):
    """Debian's version speaks only RESP2."""

    def setUp(self):
        super().setUp()
        self.redis = redis.Redis("127.0.0.1", self.server.port, decode_responses=True)
        self.addCleanup(self.redis.connection_pool.disconnect)

    def test_json_with_legacy_paths(self):
        json = self.redis.json()
        self.assertTrue(json.set("k", ".", {"n": 2**62, "s": "é", "b": False, "a": [1]}))
        self.assertEqual(json.numincrby("k", "n", 1), 2**62 + 1)
        self.assertEqual(json.arrappend("k", ".a", 2, "x"), 3)
        self.assertEqual(json.arrpop("k", ".a"), "x")
        self.assertEqual(json.arrindex("k", ".a", 1), 0)
        self.assertIs(json.toggle("k", ".b"), True)
        self.assertEqual(json.type("k", ".n"), "integer")
        self.assertEqual(json.delete("k", ".n"), 1)
        self.assertEqual(json.objkeys("k"), ["s", "b", "a"])
        self.assertEqual(json.get("k"), {"s": "é", "b": True, "a": [1, 2]})
        self.assertEqual(json.get("k", "$.s", "$.a[*]"), {"$.s": ["é"], "$.a[*]": [1, 2]})
        self.assertEqual(json.mget(["k", "none"], ".s"), ["é", None])
        self.assertEqual(json.pipeline().set("p", "$", [1]).get("p").execute(), [True, [1]])
        self.assertRaises(redis.ResponseError, json.get, "k", ".n")

    def create_index(self):
        index = self.redis.ft("hashes")
        vector = VectorField("v", "HNSW", {"TYPE": "FLOAT32", "DIM": 1, "DISTANCE_METRIC": "L2"})
        index.create_index([TextField("note", weight=2), TagField("sea"), NumericField("kg"), vector],
                           definition=IndexDefinition(prefix=["f"]))
        for kg, sea, note in (1, "red", "cold mud"), (2, "red", "cold cold"), (8, "north", "warm"):
            self.redis.hset(f"f{kg}", mapping={"note": note, "sea": sea, "kg": kg,
                                               "v": struct.pack("<f", kg)})
        return index

    def test_search(self):
        index = self.create_index()
        self.assertEqual(int(index.info()["num_docs"]), 3)
        best, second = index.search(Query("cold").with_scores().return_fields("kg")).docs
        self.assertEqual((best.kg, second.kg), ("2", "1"))
        self.assertGreater(best.score, second.score)

        heavy = Query("*").add_filter(NumericFilter("kg", 2, 9)).sort_by("kg", asc=False).no_content()
        self.assertEqual([found.id for found in index.search(heavy).docs], ["f8", "f2"])
        near = Query("@sea:{red}=>[KNN 1 @v $v AS far]").return_fields("far").dialect(2)
        found, = index.search(near, {"v": struct.pack("<f", 7)}).docs
        self.assertEqual((found.id, found.far), ("f2", "25"))

        index.dropindex(delete_documents=False)
        self.assertRaises(redis.ResponseError, index.info)
        self.assertEqual(self.redis.exists("f1", "f2", "f8"), 3)

    def test_aggregate(self):
        request = AggregateRequest("*").group_by("@sea", reducers.sum("@kg").alias("kg"))
        rows = self.create_index().aggregate(request.apply(g="@kg * 1000").sort_by(Desc("@g"))).rows
        self.assertEqual(rows, [["sea", "north", "kg", "8", "g", "8000"],
                                ["sea", "red", "kg", "3", "g", "3000"]])

    def test_suggestions(self):
        search = self.redis.ft()
        self.assertEqual(search.sugget("names", "h"), [])
        self.assertEqual(search.sugadd("names", Suggestion("Hake", 4, "17"), Suggestion("hoki"), increment=True), 2)
        found = search.sugget("names", "h", fuzzy=True, with_scores=True, with_payloads=True)
        self.assertEqual([(it.string, it.score, it.payload) for it in found], [("Hake", 2, "17"), ("hoki", 0.5, None)])
        self.assertEqual((search.sugdel("names", "hoki"), search.suglen("names")), (1, 1))

    def test_bloom(self):
        bloom = self.redis.bf()
        self.assertTrue(bloom.create("seen", 0.001, 100, expansion=4))
        self.assertEqual(bloom.madd("seen", "a", "b", "a"), [1, 1, 0])
        self.assertEqual(bloom.mexists("seen", "a", "c"), [1, 0])
        info = bloom.info("seen")
        self.assertEqual((info.capacity, info.insertedNum, info.expansionRate), (100, 2, 4))


class SpreadOut(NodeLibraries, RedisPy):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Spread(cores=(1, 1, 2)))
        cluster.wait_settled()
        cls.server = cluster[2]

    @classmethod
    def tearDownClass(cls):
        """The context stops the nodes."""


if __name__ == "__main__":
    run()
