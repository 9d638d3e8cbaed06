#!/usr/bin/python3
"""FT.HYBRID against a computation in Python, on one node and in each kind of cluster."""

import json
import math
import os
import random
import struct
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from spread_nodes import Spread                             # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.resp import plain                              # noqa: E402

PATIENT = ("--search-timeout", 0)
CHANCE = random.Random(1)
# So few different texts and vectors that most ranks are ties.
DOCUMENTS: dict = {
    f"d:{'ab'[n % 2]}{n}".encode(): {"n": n, "v": [CHANCE.randrange(4), CHANCE.randrange(4)],
                                     "t": " ".join(CHANCE.choices(["cod", "eel", "ray"], k=3))}
    for n in CHANCE.sample(range(90), 90)}
DISTANCES: dict = {"L2": lambda a, b: (a[0] - b[0]) ** 2 + (a[1] - b[1]) ** 2,
                   "IP": lambda a, b: 1 - a[0] * b[0] - a[1] * b[1]}


def ask(client, line, *more):
    return plain(client.call(*line.split(), *more))


def as_map(reply):
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2]))


def best(scores, count):
    return dict(sorted(scores.items(), key=lambda pair: (-pair[1], pair[0]))[:count])


def some_search(chance, client):
    """The clause, and the score of each match."""
    query = chance.choice(["cod", "eel|ray", "~cod", "none", "*", "@n>40"])
    query += " SCORER " + chance.choice(["BM25STD", "TFIDF", "DISMAX"])
    found = ask(client, f"FT.SEARCH i {query} WITHSCORES NOCONTENT LIMIT 0 99 DIALECT 2")
    return f"SEARCH {query}", {key: float(score) for key, score in as_map(found[1:]).items()}


def some_vsim(chance, vector, prefix):
    metric, low = chance.choice(list(DISTANCES)), chance.choice([0, 60])
    method, k, radius = chance.choice([("", 10, math.inf), ("KNN 2 K 3", 3, math.inf),
                                       ("KNN 2 K 30", 30, math.inf), ("RANGE 2 RADIUS 1", 99, 1)])
    scores = {key: 1 / (1 + distance) if metric == "L2" else 1 - distance / 2
              for key, document in DOCUMENTS.items() if key.startswith(prefix) and document["n"] >= low
              and (distance := DISTANCES[metric](vector, document["v"])) <= radius}
    return f"VSIM @{metric} $v {method}" + f" FILTER @n>={low}" * (low > 0), best(scores, k)


def some_fusion(chance, text, near):
    clause, window, share = chance.choice([
        ("", 20, lambda name, rank, score: 1 / (60 + rank)),
        ("COMBINE RRF 4 WINDOW 5 CONSTANT 1.5", 5, lambda name, rank, score: 1 / (1.5 + rank)),
        ("COMBINE LINEAR 6 ALPHA 0.5 BETA 2 WINDOW 40", 40,
         lambda name, rank, score: score * (0.5 if name == b"text" else 2))])
    rows: dict = {}
    for name, scores in ((b"text", text), (b"near", near)):
        for rank, (key, score) in enumerate(best(scores, window).items(), 1):
            row = rows.setdefault(key, {b"n": DOCUMENTS[key]["n"], b"__score": 0})
            row[name] = score
            row[b"__score"] += share(name, rank, score)
    return clause, [rows[key] for key in sorted(rows, key=lambda key: (-rows[key][b"__score"], key))]


class OneNode(unittest.TestCase):
    @classmethod
    def start(cls):
        return cls.enterClassContext(start_server(*PATIENT))

    @classmethod
    def setUpClass(cls):
        cls.node = cls.start()
        cls.client = cls.enterClassContext(cls.node.client(60))
        ask(cls.client, "FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC $.t AS t TEXT" + "".join(
            f" $.v AS {metric} VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC {metric}"
            for metric in DISTANCES))
        cls.client.pipeline([["JSON.SET", key, "$", json.dumps(value)] for key, value in DOCUMENTS.items()])
        eventually(lambda: b"version" not in ask(cls.client, "FT.HYBRID none SEARCH * VSIM @v v"), 30)

    def compare(self, client, prefix):
        chance = random.Random(prefix)
        for _ in range(40):
            vector = [chance.randrange(4), chance.randrange(4)]
            search, text = some_search(chance, client)
            vsim, near = some_vsim(chance, vector, prefix)
            combine, rows = some_fusion(chance, text, near)
            limit, page = chance.choice([("", rows[:10]), ("LIMIT 4 50", rows[4:54])])
            line = (f"FT.HYBRID i {search} YIELD_SCORE_AS text {vsim} YIELD_SCORE_AS near {combine} "
                    f"LOAD 2 @n @__score {limit} PARAMS 2 v")
            reply = as_map(ask(client, line, struct.pack("2f", *vector)))
            self.assertEqual([as_map(row) for row in reply[b"results"]],
                             [{name: b"%.12g" % value for name, value in row.items()} for row in page], line)
            self.assertEqual(reply[b"total_results"], len(rows), line)

    def test_against_the_model(self):
        self.compare(self.client, b"d:")

    def test_a_user_who_may_read_half_of_the_keys(self):
        half = self.enterContext(self.node.client(60))
        ask(self.client, "ACL SETUSER half on >pw +@read ~d:a*")
        self.assertTrue(eventually(lambda: ask(half, "AUTH half pw") == b"OK", 30))
        self.compare(half, b"d:a")

    def test_resp3(self):
        client = self.enterContext(self.node.client(60))
        ask(client, "HELLO 3")
        reply = ask(client, "FT.HYBRID i SEARCH none VSIM @L2 AAAAAAAA GROUPBY 0 REDUCE COUNT 0 AS c")
        self.assertGreater(float(reply.pop(b"execution_time")), 0)
        self.assertEqual(reply, {b"total_results": 1, b"results": [{b"c": b"10"}], b"warnings": []})

    def test_an_unknown_index(self):
        self.assertEqual(ask(self.client, "FT.HYBRID none SEARCH * VSIM @v v"), b"none: no such index")


class OnAFollower(OneNode):
    @classmethod
    def start(cls):
        cluster = cls.enterClassContext(Cluster(*PATIENT, cores=1, secret=True))
        cluster.wait_ready()
        return cluster.others(cluster.wait_leader())[0]


class Scattered(OneNode):
    @classmethod
    def start(cls):
        cluster = cls.enterClassContext(Spread(*PATIENT, cores=(2, 1, 1), partitions=16, secret=True))
        cluster.wait_settled()
        return cluster[0]


if __name__ == "__main__":
    run()
