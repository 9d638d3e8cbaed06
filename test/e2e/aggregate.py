#!/usr/bin/python3
"""FT.AGGREGATE over hashes and JSON, against a computation in Python.

    test/e2e/aggregate.py --server build/release/gofish --cores 2
"""

import json
import math
import os
import random
import statistics
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                     # noqa: E402
from support.fixture import ServerCase, run  # noqa: E402

COUNT = 200
CHANCE = random.Random(1)
SALES: list = [{"id": i, "price": CHANCE.randrange(80) / 4, "shop": CHANCE.choice("ABCD"),
                "note": "sold " + "fast " * (i % 3)} for i in range(COUNT)]
FIELDS = {"price": "NUMERIC", "shop": "TAG", "note": "TEXT",
          "v": "VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"}
REDUCERS: dict = {
    "COUNT 0": len,
    "SUM 1 @price": sum,
    "MIN 1 @price": min,
    "MAX 1 @price": max,
    "AVG 1 @price": statistics.mean,
    "STDDEV 1 @price": statistics.stdev,
    "COUNT_DISTINCT 1 @price": lambda prices: len(set(prices)),
    "QUANTILE 2 @price 0.9": lambda prices: sorted(prices)[math.ceil(0.9 * len(prices)) - 1],
    "FIRST_VALUE 4 @price BY @price DESC": max,
}


def rows_of(reply):
    return [{name.decode(): value.decode() for name, value in zip(row[::2], row[1::2])}
            for row in reply[1:]]


class Hashes(ServerCase):
    kind, root = "HASH", ""

    def write(self, sale):
        return ["HSET", f"sale:{sale['id']}", "v", struct.pack("f", sale["id"]),
                *(word for pair in sale.items() for word in pair)]

    def setUp(self):
        super().setUp()
        schema = " ".join(f"{self.root}{name} AS {name} {kind}" for name, kind in FIELDS.items())
        self.client.call("FT.DROPINDEX", "sales")
        self.check(resp.status("OK"), "FT.CREATE", "sales", "ON", self.kind, "SCHEMA", *schema.split())
        self.client.pipeline([self.write(sale) for sale in SALES])

    def ask(self, query, line, *more):
        reply = self.client.call("FT.AGGREGATE", "sales", query, *line.split(), *more)
        self.assertFalse(reply.is_error(), reply)
        return resp.plain(reply)

    def test_reducers(self):
        for reducer, compute in REDUCERS.items():
            rows = rows_of(self.ask("fast", f"GROUPBY 1 @shop REDUCE {reducer} AS x SORTBY 1 @shop"))
            self.assertEqual([row["shop"] for row in rows], list("ABCD"))
            for row in rows:
                prices = [sale["price"] for sale in SALES
                          if sale["shop"] == row["shop"] and "fast" in sale["note"]]
                self.assertAlmostEqual(float(row["x"]), compute(prices), msg=reducer)

    def test_pages_have_each_row_once(self):
        rows = [row for offset in range(0, COUNT, 30) for row in rows_of(self.ask(
            "*", f"LOAD 1 __key FILTER @shop!='A' APPLY -@price AS x SORTBY 1 @x LIMIT {offset} 30"))]
        self.assertEqual([(float(row["x"]), row["__key"]) for row in rows],
                         sorted((-sale["price"], f"sale:{sale['id']}")
                                for sale in SALES if sale["shop"] != "A"))

    def test_stages_see_only_the_nearest_of_all_cores(self):
        reply = self.ask("*=>[KNN 5 @v $v AS d]", "GROUPBY 0 REDUCE SUM 1 @d AS x DIALECT 2 PARAMS 2 v",
                         struct.pack("f", 50))
        self.assertEqual(rows_of(reply), [{"x": "10"}])

    def test_scores_are_those_of_a_search(self):
        found = resp.plain(self.client.call(
            *f"FT.SEARCH sales fast SCORER BM25STD WITHSCORES NOCONTENT LIMIT 0 {COUNT}".split()))
        scores = dict(zip(found[1::2], found[2::2]))
        for row in rows_of(self.ask("fast", "SCORER BM25STD ADDSCORES LOAD 1 @__key")):
            self.assertAlmostEqual(float(row["__score"]), float(scores.pop(row["__key"].encode())))
        self.assertEqual(scores, {})

    def test_a_cursor_gives_all_rows(self):
        portion, cursor = self.ask("*", f"LOAD 3 {self.root}id AS id WITHCURSOR COUNT 70")
        rows = rows_of(portion)
        self.assertEqual(len(rows), 70)
        while cursor:
            portion, cursor = resp.plain(self.client.call("FT.CURSOR", "READ", "sales", cursor))
            rows += rows_of(portion)
        self.assertEqual(sorted(int(row["id"]) for row in rows), list(range(COUNT)))

    def test_a_full_portion_is_not_the_last(self):
        _, cursor = self.ask("*", f"WITHCURSOR COUNT {COUNT}")
        portion, cursor = resp.plain(self.client.call("FT.CURSOR", "READ", "sales", cursor))
        self.assertEqual((rows_of(portion), cursor), ([], 0))

    def test_resp3(self):
        self.client = self.connect(protocol=3)
        self.assertEqual(self.ask("*", "GROUPBY 1 @shop SORTBY 1 @shop MAX 1"), {
            b"attributes": [], b"format": b"STRING", b"total_results": 4, b"warning": [],
            b"results": [{b"extra_attributes": {b"shop": b"A"}, b"values": []}]})

    def test_explosions_are_refused(self):
        head = "FT.AGGREGATE", "sales", "*"
        self.check_error("A string", *head, *["APPLY", "format('%s%s',@note,@note)", "AS", "note"] * 60)
        self.check_error("Expression is nested", *head, "FILTER", "abs(" * 100000)
        self.assertEqual(self.ask("*", "FILTER", "abs(" * 127 + "0" + ")" * 127), [0])


class Json(Hashes):
    kind, root = "JSON", "$."

    def write(self, sale):
        return ["JSON.SET", f"sale:{sale['id']}", "$", json.dumps({**sale, "v": [sale["id"]]})]

    def test_dialect_3_computes_with_values_and_shows_arrays(self):
        line = "LOAD 4 $.id AS id note FILTER @id<11 APPLY @id+1 AS note SORTBY 2 @id DESC MAX 1 DIALECT 3"
        self.assertEqual(rows_of(self.ask("*", line)), [{"id": "[10]", "note": "11"}])

    def test_whole_documents_are_loaded(self):
        self.assertEqual(sorted(json.loads(row["$"])["id"] for row in rows_of(self.ask("*", "LOAD *"))),
                         list(range(COUNT)))

    def test_a_boolean_is_loaded_as_a_number(self):
        self.client.call("JSON.SET", "sale:0", "$.paid", "true")
        self.assertEqual(rows_of(self.ask("*", "INKEYS 1 sale:0 LOAD 3 $.paid AS paid FILTER @paid==1")),
                         [{"paid": "1"}])

    def test_a_number_outside_the_schema_sorts_as_one(self):
        self.assertEqual(rows_of(self.ask("*", "LOAD 3 $.id AS id SORTBY 2 @id DESC MAX 1")),
                         [{"id": str(COUNT - 1)}])


class Edges(ServerCase):
    def setUp(self):
        super().setUp()
        self.client.call("FT.DROPINDEX", "i")
        self.check(resp.OK, *"FT.CREATE i SCHEMA n NUMERIC t TEXT SORTABLE".split())
        self.client.pipeline([("HSET", n, "n", n, "t", "Red") for n in range(1, 101)])

    def first(self, line):
        return rows_of(resp.plain(self.client.call("FT.AGGREGATE", "i", "*", *line.split())))[0]

    def test_a_filter_leaves_numbers_numbers(self):
        for rest in ("1 @n SORTBY 2 @n DESC", "0 REDUCE FIRST_VALUE 4 @n BY @n DESC AS n"):
            self.assertEqual(self.first(f"LOAD * FILTER @n>0 GROUPBY {rest}"), {"n": "100"})

    def test_each_percentile(self):
        for n in range(1, 101):
            self.assertEqual(self.first(f"GROUPBY 0 REDUCE QUANTILE 2 @n {n / 100} AS n"), {"n": str(n)})

    def test_a_late_load_has_the_original_text(self):
        self.assertEqual(self.first("SORTBY 2 @t @n LOAD *"), {"n": "1", "t": "Red"})

    def test_times_are_in_utc(self):
        for call, value in (("timefmt(7,'%s/%%s/%H/%s')", "7/%s/00/7"), ("parsetime('7','%s')", "7"),
                            ("parsetime('1970T03+0200','%YT%H%z')", "3600"),
                            ("parsetime('1970-02','%Y-%m')", str(31 * 86400))):
            self.assertEqual(self.first(f"APPLY {call} AS x"), {"x": value}, call)


if __name__ == "__main__":
    os.environ["TZ"] = "EST5"  # the server's; no answer may depend on it
    run()
