#!/usr/bin/python3
"""FT.SEARCH: random writes and queries against a plain scan, replies, and queries that explode."""

import fnmatch
import itertools
import json
import math
import os
import random
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support.fixture import ServerCase, run
from support.resp import OK, plain

WORDS = "red read bread fox box boxer dog dig whale".split()
TAGS = ["x", "xy", "New York", "a|b", "é"]
FIELDS = {"t": "TEXT NOSTEM SORTABLE", "u": "TEXT NOSTEM", "g": "TAG INDEXMISSING", "n": "NUMERIC",
          "p": "GEO", "v": "VECTOR FLAT 6 TYPE FLOAT64 DIM 1 DISTANCE_METRIC L2"}
ORIGIN = ("PARAMS", 2, "origin", struct.pack("<d", 0), "DIALECT", 2)


def document(rng):
    """Places are on the equator, where a degree has 111 km."""
    fields = {"t": " ".join(rng.choices(WORDS, k=rng.randint(1, 6))),
              "u": " ".join(rng.choices(WORDS, k=2)), "g": rng.sample(TAGS, rng.randint(1, 2)),
              "n": rng.randint(-20, 20), "p": f"{rng.randint(0, 9)},0", "v": [rng.random()]}
    return {"other": 1, **{name: value for name, value in fields.items() if rng.random() < 0.85}}


def words_of(doc, fields="tu"):
    return [word for field in fields for word in doc.get(field, "").split()]


def one_edit_apart(a, b):
    same = len(os.path.commonprefix([a, b]))
    a, b = a[same:], b[same:]
    return a[1:] == b[1:] or a[1:] == b or a == b[1:]


def are_near(doc, groups, slop, in_order):
    places = [[at for at, word in enumerate(words_of(doc, "t")) if word in group] for group in groups]
    return any(max(chosen) - min(chosen) < len(groups) + slop
               and (not in_order or list(chosen) == sorted(chosen))
               for chosen in itertools.product(*places))


def leaf(rng):
    """A clause, and a function that says whether a document matches it."""
    a, b, c, d = rng.sample(WORDS, 4)
    pattern = rng.choice([a[:2] + "*", "*" + a[-2:], f"*{a[1:3]}*"])
    tags = rng.sample(TAGS, rng.randint(1, 2))
    low, high, slop = rng.randint(-22, 10), rng.randint(-10, 22), rng.randint(0, 2)
    in_order = rng.random() < 0.5
    return rng.choice([
        ("*", lambda doc: True),
        (a.upper(), lambda doc: a in words_of(doc)),
        (f"@u:{a}", lambda doc: a in words_of(doc, "u")),
        (pattern, lambda doc: fnmatch.filter(words_of(doc), pattern)),
        (f"w'?{a[1]}*'", lambda doc: fnmatch.filter(words_of(doc), f"?{a[1]}*")),
        (f"%{a}%", lambda doc: any(one_edit_apart(a, word) for word in words_of(doc))),
        (f'@t:"{a} {b}"', lambda doc: are_near(doc, [[a], [b]], 0, True)),
        (f"@t:({a} ({b}|{c}) {d})=>{{$slop:{slop}; $inorder:{in_order}}}",
         lambda doc: are_near(doc, [[a], [b, c], [d]], slop, in_order)),
        ("@g:{%s}" % " | ".join(tag.replace("|", "\\|").upper() for tag in tags),
         lambda doc: set(tags) & set(doc.get("g", []))),
        ("@g:{x*}", lambda doc: {"x", "xy"} & set(doc.get("g", []))),
        ("ismissing(@g)", lambda doc: "g" not in doc),
        (f"@n:[{low} ({high}]", lambda doc: low <= doc.get("n", math.nan) < high),
        (f"@n>{low}", lambda doc: doc.get("n", low) > low),
        (f"@n!={low}", lambda doc: doc.get("n", low) != low),
        (f"@p:[4 0 {slop * 111 + 50} km]", lambda doc: abs(int(doc.get("p", "9")[0]) - 4) <= slop),
        ("@v:[VECTOR_RANGE 0.25 $origin]", lambda doc: doc.get("v", [1])[0] <= 0.5),
    ])


def clause(rng, depth):
    if depth == 0 or rng.random() < 0.25:
        return leaf(rng)
    (left, first), (right, second) = clause(rng, depth - 1), clause(rng, depth - 1)
    return rng.choice([(f"({left} {right})", lambda doc: first(doc) and second(doc)),
                       (f"({left} | {right})", lambda doc: first(doc) or second(doc)),
                       (f"({left} ~{right})", first),
                       (f"-{left}", lambda doc: not first(doc))])


class SearchCase(ServerCase):
    def create(self, definition):
        self.client.call("FT.DROPINDEX", "i")
        self.check(OK, "FT.CREATE", "i", *definition.split())

    def search(self, *words, client=None):
        reply = (client or self.client).call("FT.SEARCH", "i", *words)
        self.assertFalse(reply.is_error(), reply)
        return plain(reply)


class AgainstAScan(SearchCase):
    def store_hash(self, key, doc):
        fields = dict(doc)
        if "g" in doc:
            fields["g"] = ",".join(doc["g"])
        if "v" in doc:
            fields["v"] = struct.pack("<d", *doc["v"])
        self.client.call("HSET", key, *itertools.chain(*fields.items()))
        self.client.call("HDEL", key, "none", *sorted(set(FIELDS) - set(doc)))

    def store_json(self, key, doc):
        self.check(OK, "JSON.SET", key, "$", json.dumps(doc))

    def compare(self, rng, docs):
        query, matches = clause(rng, 3)
        keys = sorted(key for key, doc in docs.items() if matches(doc))
        if rng.random() < 0.2:
            count = rng.randint(0, 12)
            query += f"=>[KNN {count} @v $origin]"
            nearest = sorted((docs[key]["v"], key) for key in keys if "v" in docs[key])
            keys = sorted(key for _, key in nearest[:count])
        pages = [self.search(query, "NOCONTENT", "LIMIT", *page, *ORIGIN) for page in ((0, 7), (7, 999))]
        self.assertEqual(sorted(pages[0][1:] + pages[1][1:]), keys, query)

        field, way, offset = rng.choice("nntu"), rng.choice(["ASC", "DESC"]), rng.choice([0, 2, 40])
        having = [key for key in keys if field in docs[key]]
        having.sort(key=lambda key: docs[key][field], reverse=way == "DESC")
        rows = [(key, [b"x", str(docs[key][field]).encode()]) for key in having]
        rows += [(key, []) for key in keys if field not in docs[key]]
        words = (query, "SORTBY", field, way, "LIMIT", offset, 4, "RETURN", 3, field, "AS", "x")
        self.assertEqual(self.search(*words, *ORIGIN),
                         [len(keys), *itertools.chain(*rows[offset:offset + 4])], words)

    def write_and_compare(self, rng, store):
        docs = {}
        for _ in range(250):
            key = b"k%d" % rng.randrange(200)
            if rng.random() < 0.15:
                docs.pop(key, None)
                self.client.call("DEL", key)
            else:
                docs[key] = document(rng)
                store(key, docs[key])
            self.compare(rng, docs)

    def test_hashes(self):
        self.create("SCHEMA " + " ".join(f"{name} {kind}" for name, kind in FIELDS.items()))
        self.write_and_compare(random.Random(1), self.store_hash)

    def test_json(self):
        self.create("ON JSON SCHEMA " + " ".join(f"$.{name} AS {name} {kind}" for name, kind in FIELDS.items()))
        self.write_and_compare(random.Random(2), self.store_json)

    def test_scores_are_bm25_over_all_cores(self):
        self.create("SCHEMA t TEXT NOSTEM WEIGHT 2 u TEXT NOSTEM")
        docs = {b"k%d" % seed: document(random.Random(seed)) for seed in range(40)}
        for key, doc in docs.items():
            self.store_hash(key, doc)
        texts = {key: words_of(doc, "ttu") for key, doc in docs.items()}
        average = sum(map(len, texts.values())) / len(texts)

        def bm25(word, text):
            having, count = sum(word in other for other in texts.values()), text.count(word)
            rarity = math.log(1 + (len(texts) - having + 0.5) / (having + 0.5))
            return rarity * count * 2.2 / (count + 1.2 * (0.25 + 0.75 * len(text) / average))

        reply = self.search("fox=>{$weight:3} | (red dog)", "WITHSCORES", "NOCONTENT", "LIMIT", 0, 40)
        scores = [float(score) for score in reply[2::2]]
        self.assertGreater(len(scores), 10)
        self.assertEqual(scores, sorted(scores, reverse=True))
        for key, score in zip(reply[1::2], scores):
            both = [bm25(word, texts[key]) for word in ("red", "dog")]
            self.assertAlmostEqual(score, 3 * bm25("fox", texts[key]) + all(both) * sum(both))

        reply = self.search("~@u:fox", "WITHSCORES", "NOCONTENT", "LIMIT", 0, 40)
        self.assertEqual(reply[0], 40)
        for key, score in zip(reply[1::2], reply[2::2]):
            self.assertAlmostEqual(float(score), ("fox" in words_of(docs[key], "u")) * bm25("fox", texts[key]))


class DuringWrites(SearchCase):
    options = ("--command-slice-elements", 1)   # so that writes come between a match and its rows

    def test_no_row_contradicts_its_query(self):
        self.check_all_open("SCHEMA state TAG turn NUMERIC", "@state:{open}")

    def test_no_row_contradicts_the_filter_of_its_index(self):
        self.check_all_open("FILTER @state=='open' SCHEMA turn NUMERIC", "*")

    def check_all_open(self, definition, query):
        self.create(definition)
        reader = self.connect()
        for turn in range(30):
            self.client.pipeline([("HSET", key, "turn", turn, "state", "open") for key in range(200)])
            self.assertEqual(self.search(query, "LIMIT", 0, 0), [200])
            count = (30, 200)[turn % 2]     # the values of a large page take a round of their own
            reader.send("FT.SEARCH", "i", query, "RETURN", 1, "state", "LIMIT", 0, count)
            self.client.pipeline([("HSET", key, "turn", -1, "state", "open" if key < 50 else "closed")
                                  for key in range(200)])
            page = plain(reader.read())
            self.assertLessEqual({row[1] for row in page[2::2]}, {b"open"})
            if count == 200:
                self.assertLessEqual(set(range(50)), set(map(int, page[1::2])))


class Replies(SearchCase):
    def setUp(self):
        super().setUp()
        self.create("ON JSON SCHEMA $.t AS t TEXT $.n[*] AS n NUMERIC $.p AS p GEO $.g AS g TAG")
        self.check(OK, "JSON.SET", "a", "$", '{"t":"running of the dogs","n":[1,5],"g":"X"}')
        self.check(OK, "JSON.SET", "b", "$", '{"t":"dog that never runs","n":[3],"p":"1,1","g":"y"}')

    def test_options_narrow_the_matches(self):
        for keys, query, options in (("ab", "run dog", ""), ("b", "dog", "VERBATIM"),
                                     ("a", "run dog", "INORDER"), ("a", "dog run", "SLOP 0"),
                                     ("a", '"running of the dogs"', ""), ("", "the", ""),
                                     ("", "the dog", "NOSTOPWORDS"), ("", "dog", "INFIELDS 1 n"),
                                     ("a", "running", "LANGUAGE german"), ("b", "*", "INKEYS 2 b c"),
                                     ("ab", "@n:[0 9]", ""), ("a", "dog", "FILTER n (3 inf"),
                                     ("b", "*", "GEOFILTER p 1 1 5 m")):
            self.assertEqual(self.search(query, "SORTBY", "n", "RETURN", 0, *options.split()),
                             [len(keys), *(key.encode() for key in keys)], (query, options))
        self.assertEqual(plain(self.client.call("FT.TAGVALS", "i", "g")), [b"x", b"y"])

    def test_dialect_3_returns_all_matches_of_a_path(self):
        words = ("@g:{x}", "RETURN", 3, "n", "$.g", "$.none")
        self.assertEqual(self.search(*words)[2], [b"n", b"1", b"$.g", b"X"])
        self.assertEqual(self.search(*words, "DIALECT", 3)[2], [b"n", b"[1,5]", b"$.g", b'["X"]'])
        self.assertEqual(json.loads(self.search("@g:{x}", "DIALECT", 3)[2][1])[0]["g"], "X")

    def test_resp3(self):
        reply = self.search(*"* SORTBY n DESC LIMIT 0 1 WITHSCORES WITHSORTKEYS RETURN 1 g".split(),
                            "SCORER", "DOCSCORE", client=self.connect(protocol=3))
        row = {b"id": b"b", b"score": b"1", b"sortkey": b"#3", b"extra_attributes": {b"g": b"y"}, b"values": []}
        self.assertEqual(reply, {b"attributes": [], b"format": b"STRING", b"results": [row],
                                 b"total_results": 2, b"warning": []})


class Explosions(SearchCase):
    options = ("--search-timeout", 0)

    def setUp(self):
        super().setUp()
        self.create("SCHEMA t TEXT g TAG v " + FIELDS["v"])
        self.client.call("HSET", "k", "g", "7", "v", bytes(8), "t", " ".join(f"w{n}" for n in range(5000)))

    def test_large_queries_work(self):
        for query in ("@g:{%s}" % "|".join(map(str, range(10000))), "w*", "w1 (w2 | " * 99 + "w3" + ")" * 99,
                      "*=>[KNN 99999999999 @v $origin]"):
            self.assertEqual(self.search(query, "NOCONTENT", "LIMIT", 0, 1000000, *ORIGIN), [1, b"k"])
        self.assertEqual(self.search("~w1 (w2) | " * 60 + "w3", "NOCONTENT", "SLOP", 9), [1, b"k"])

    def test_larger_ones_are_refused(self):
        for dialect, opener in itertools.product((1, 2), ("(", "-", "~", "@t:")):
            self.check_error("Syntax error: the query is nested", "FT.SEARCH", "i", opener * 100000 + "x",
                             "DIALECT", dialect)
        self.check_error("ERR a query or one", "FT.SEARCH", "i", "x " * 600000)
        self.check_error("ERR the query takes too much work; give it a TIMEOUT", "FT.SEARCH", "i",
                         "%%%w123%%% " * 20000)
        self.check_error("Timeout limit", "FT.SEARCH", "i", "%%%w123%%% " * 20000, "TIMEOUT", 20)
        self.check_error("Error parsing vector", "FT.SEARCH", "i", "absent=>[KNN 1 @v $v]",
                         "PARAMS", 2, "v", struct.pack("<d", math.nan), "DIALECT", 2)
        self.assertEqual(self.search("w1", "NOCONTENT"), [1, b"k"])


if __name__ == "__main__":
    run()
