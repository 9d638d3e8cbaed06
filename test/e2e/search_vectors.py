#!/usr/bin/python3
"""VECTOR fields through FT.SEARCH, against distances computed here.

    search_vectors.py --server build/release/gofish --cores 2
"""

import itertools
import json
import math
import os
import random
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support.fixture import ServerCase, eventually, run  # noqa: E402
from support.resp import OK, plain                  # noqa: E402

DIM = 4
ORIGIN = [0] * DIM
FORMATS = {"FLOAT32": "f", "FLOAT64": "d", "FLOAT16": "e", "INT8": "b", "UINT8": "B"}
METRICS = {
    "L2": lambda a, b: sum((x - y) ** 2 for x, y in zip(a, b)),
    "IP": lambda a, b: 1 - dot(a, b),
    "COSINE": lambda a, b: 1 - dot(a, b) / math.sqrt(dot(a, a) * dot(b, b)),
}


def dot(a, b):
    return sum(x * y for x, y in zip(a, b))


def blob(vector, kind="FLOAT32"):
    if kind == "BFLOAT16":
        return b"".join(struct.pack("<f", x)[2:] for x in vector)
    return struct.pack(f"<{len(vector)}{FORMATS[kind]}", *vector)


def field(algorithm="HNSW", kind="FLOAT32", metric="L2", tuning=""):
    attributes = f"TYPE {kind} DIM {DIM} DISTANCE_METRIC {metric} {tuning}"
    return f"VECTOR {algorithm} {len(attributes.split())} {attributes}"


class Vectors(ServerCase):
    def setUp(self):
        super().setUp()
        self.random = random.Random(1)

    def draw(self):
        return [self.random.randrange(1, 128) for _ in range(DIM)]

    def create(self, definition):
        self.client.call("FT.DROPINDEX", "i", "DD")
        self.check(OK, "FT.CREATE", "i", *definition.split())

    def ask(self, query, vector):
        return self.client.call("FT.SEARCH", "i", query, "PARAMS", 2, "q", vector, "SORTBY", "d",
                                "RETURN", 1, "d", "LIMIT", 0, 1000, "DIALECT", 2)

    def search(self, query, vector):
        """Pairs of a key, as a number, and its distance."""
        reply = self.ask(query, vector)
        self.assertFalse(reply.is_error(), reply)
        total, *rows = plain(reply)
        self.assertEqual(total, len(rows) // 2)
        return [(int(key), float(fields[1])) for key, fields in zip(rows[::2], rows[1::2])]

    def fill(self, keys):
        model = {key: self.draw() for key in keys}
        self.client.pipeline([("HSET", key, "n", key, "v", blob(v)) for key, v in model.items()])
        return model

    def test_every_type_and_metric_in_hashes_and_json(self):
        for kind, metric, on in itertools.product([*FORMATS, "BFLOAT16"], METRICS, ("HASH", "JSON")):
            with self.subTest(kind=kind, metric=metric, on=on):
                name = "v" if on == "HASH" else "$.v AS v"
                self.create(f"ON {on} SCHEMA {name} {field('FLAT', kind, metric)}")
                target, *model = (self.draw() for _ in range(9))
                self.client.pipeline([("HSET", key, "v", blob(v, kind)) if on == "HASH" else
                                      ("JSON.SET", key, "$", json.dumps({"v": v}))
                                      for key, v in enumerate(model)])
                wanted = sorted((METRICS[metric](target, v), key) for key, v in enumerate(model))[:3]
                found = self.search("*=>[KNN 3 @v $q AS d]", blob(target, kind))
                self.assertEqual([key for key, _ in found], [key for _, key in wanted])
                for (_, distance), (exact, _) in zip(found, wanted):
                    self.assertAlmostEqual(distance, exact, places=5)

    def test_a_graph_follows_updates_and_deletions(self):
        self.create(f"SCHEMA n NUMERIC v {field(tuning='M 8 EF_CONSTRUCTION 32 EF_RUNTIME 16')}")
        model = self.fill(range(1500))
        self.search("*=>[KNN 1 @v $q AS d]", blob(ORIGIN))
        self.assertTrue(eventually(lambda: int(self.info()["search_unlinked_vectors"]) == 0, 60))
        model |= self.fill(range(0, 1500, 2))
        self.client.call("DEL", *range(1000, 1500))
        for condition, end in (("*", 1000), ("@n:[0 (800]", 800), ("@n:[0 (12]", 12)):
            right = 0
            for target in (self.draw() for _ in range(10)):
                exact = {key: METRICS["L2"](target, model[key]) for key in range(end)}
                found = self.search(f"{condition}=>[KNN 10 @v $q AS d]", blob(target))
                self.assertEqual(len(set(found) & exact.items()), 10)
                right += sum(distance <= sorted(exact.values())[9] for _, distance in found)
            self.assertGreaterEqual(right, 80)

    def test_a_range_includes_its_radius_and_combines_with_other_conditions(self):
        self.create(f"SCHEMA n NUMERIC v {field()}")
        self.client.pipeline([("HSET", n, "n", n, "v", blob([n, 0, 0, 0])) for n in range(9)])
        query = "@v:[VECTOR_RANGE 4 $q]=>{$YIELD_DISTANCE_AS: d}"
        self.assertEqual(self.search(query, blob(ORIGIN)), [(0, 0), (1, 1), (2, 4)])
        self.assertEqual(self.search(f"@n:[1 5] {query}", blob(ORIGIN)), [(1, 1), (2, 4)])

    def test_a_distance_from_a_reply_is_within_that_radius(self):
        self.create(f"SCHEMA v {field(metric='COSINE')}")
        target = blob(self.fill(range(10))[0])
        nearest = self.search("*=>[KNN 10 @v $q AS d]", target)
        for count, (_, distance) in enumerate(nearest, 1):
            query = f"@v:[VECTOR_RANGE {distance} $q]=>{{$YIELD_DISTANCE_AS: d}}"
            self.assertEqual(self.search(query, target), nearest[:count])

    def test_the_nearest_of_several_vectors_counts(self):
        self.create(f"ON JSON SCHEMA $.chunks[*] AS v {field()}")
        for key, firsts in enumerate(([9, 1, 2], [3], [])):
            self.check(OK, "JSON.SET", key, "$", json.dumps({"chunks": [[x, 0, 0, 0] for x in firsts]}))
        self.assertEqual(self.search("*=>[KNN 5 @v $q AS d]", blob(ORIGIN)), [(0, 1), (1, 9)])
        self.client.call("JSON.DEL", 0, "$.chunks[1:]")
        self.assertEqual(self.search("*=>[KNN 5 @v $q AS d]", blob(ORIGIN)), [(1, 9), (0, 81)])

    def test_equal_vectors_are_all_found(self):
        self.create(f"SCHEMA v {field(tuning='M 8 EF_RUNTIME 10')}")
        self.client.pipeline([("HSET", key, "v", blob(ORIGIN)) for key in range(600)])
        for k in (0, 20, 600, 10 ** 6):
            found = self.search(f"*=>[KNN {k} @v $q AS d]", blob(ORIGIN))
            self.assertEqual(len(set(found)), min(k, 600))

    def test_bad_vectors_are_neither_indexed_nor_searched_for(self):
        self.create(f"SCHEMA v {field()}")
        bad = [b"x", blob(ORIGIN[1:]), blob(ORIGIN * 2), blob([math.nan] * DIM), blob([math.inf] * DIM)]
        self.fill(range(len(bad) + 1))
        for key, vector in enumerate(bad, 1):
            self.assertTrue(self.ask("*=>[KNN 1 @v $q AS d]", vector).is_error())
            self.client.call("HSET", key, "v", vector)
        self.assertEqual([key for key, _ in self.search("*=>[KNN 9 @v $q AS d]", blob(ORIGIN))], [0])
        info = plain(self.client.call("FT.INFO", "i"))
        self.assertEqual(int(info[info.index(b"hash_indexing_failures") + 1]), len(bad))

    def test_the_cosine_of_a_tiny_vector(self):
        for algorithm in ("FLAT", "HNSW"):
            self.create(f"SCHEMA v {field(algorithm, metric='COSINE')}")
            self.client.call("HSET", 0, "v", blob([2 ** -90] * DIM))
            for size in (1, 2 ** -90):
                self.assertEqual(self.search("*=>[KNN 1 @v $q AS d]", blob([size] * DIM)), [(0, 0)])

    def test_a_huge_m_costs_no_more_than_the_largest(self):
        self.check(OK, "CONFIG", "SET", "maxmemory", "1gb")
        self.create(f"SCHEMA v {field(tuning='M 1000000000')}")
        self.client.call("HSET", 0, "v", blob(ORIGIN))
        self.assertEqual(self.search("*=>[KNN 1 @v $q AS d]", blob(ORIGIN)), [(0, 0)])
        self.check(OK, "CONFIG", "SET", "maxmemory", 0)


if __name__ == "__main__":
    run()
