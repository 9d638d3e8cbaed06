#!/usr/bin/python3
"""A migration brings the search indexes: with a snapshot, a stream or a file. The sources are mocks."""

import os
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                            # noqa: E402
from replicaof import ELECTION_MS, PATIENT, READONLY, Case, snapshot         # noqa: E402
from spread_nodes import Spread                                              # noqa: E402
from support import resp                                                     # noqa: E402
from support.fixture import binary, run, shell, start_server                 # noqa: E402
from support.following import call, info, order, wait_for                    # noqa: E402
from support.rdb_indexes import GEO, NUMERIC, SHAPE, TAG, TEXT, VECTOR, field, index, record   # noqa: E402
from support.rdb_modules import module_value                                 # noqa: E402

BOOK = b"\4\3b:1\2\5title\3sea\4year\0041952"
TITLE, YEAR = field("title", TEXT, 0, 1.0), field("year", NUMERIC)
BOOKS = index("books", TITLE, prefixes=["b:"], aliases=["shelf"])
SOUNDS = index("sounds", field("title", TEXT, 0, 1.0, options=0x8))

# What follows a field of vectors, FLAT and HNSW, from each version on.
VECTORS = {19: ([0, 1, 3, 1, 99, 1024], [1, 0, 4, 2, 99, 8, 50, 20]),
           20: ([24, 0, 1, 3, 1, 99, 1024], [16, 1, 0, 4, 2, 99, 8, 50, 20]),
           21: ([24, 0, 1, 3, 1, 0, 99, 1024], [16, 1, 0, 4, 2, 0, 99, 8, 50, 20]),
           22: ([24, 0, 1, 3, 1, 0, 99, 1024], [16, 2, 1, 1024, 0, 4, 2, 0, 99, 8, 50, 20]),
           25: ([24, 0, 1, 3, 1, 0], [16, 2, 1, 1024, 0, 4, 2, 0, 8, 50, 20, 0.01]),
           27: ([24, 0, 1, 3, 1, 0], [16, 2, 1, 1024, 0, 4, 2, 0, 8, 50, 20, 0.01, 1]),
           28: ([24, 0, 1, 3, 1, 0], [16, 2, 1, 1024, 0, 4, 2, 0, 8, 50, 20, 0.01, 1, 10240, 1])}


def ask(node, line):
    return resp.plain(call(node, *line.split()))


def definition(node, name):
    about = ask(node, f"FT.INFO {name}")
    about = dict(zip(about[::2], about[1::2]))
    return [about.get(part) for part in (b"index_options", b"index_definition", b"attributes", b"stopwords_list")]


def full_copy(mock, records):
    mock.accept()
    mock.offset, file = 1, snapshot(records)
    mock.link.send_raw(b"+FULLRESYNC %s 1\r\n$%d\r\n%s" % (b"a" * 40, len(file), file))


class Following(Case):
    def begin(self, node, records=b""):
        self.source = self.mock()
        self.source.begin(node, snapshot(records))
        self.source.apply()

    def copy_again(self, records):
        self.source.accept()
        self.source.link.send_raw(b"+FULLRESYNC %s 1\r\n" % (b"b" * 40))
        self.source.link.sock.recv(1)   # it hangs up, and begins anew
        full_copy(self.source, records)
        self.source.apply()

    def change(self, node, *lines):
        for line in lines:
            self.assertEqual(call(node, *line.split()), resp.OK, line)

    def finds(self, node, *queries):
        for query in queries:
            self.assertEqual(ask(node, f"FT.SEARCH {query} NOCONTENT"), [1, b"b:1"], query)

    def check_readers_can_move(self, *nodes):
        self.begin(nodes[0], record(SOUNDS, BOOKS) + BOOK)
        self.source.apply("MULTI", "FT._CREATEIFNX years SCHEMA year TAG", "FT._ALTERIFNX sounds SCHEMA ADD a TAG",
                          "HSET b:1 year 1953", "EXEC")
        talker = next(node for node in nodes if "source_links" in info(node))
        self.assertEqual(info(talker)["source_index_failures"], "2")
        for n, node in enumerate(nodes):
            self.finds(node, "shelf sea", "years @year:{1953}")
            self.change(node, f"FT.CREATE own{n} SCHEMA a TAG", f"FT.ALTER own{n} SCHEMA ADD title TEXT")
            with node.client() as client:
                replies = client.pipeline([("MULTI",), ("FT.ALIASADD", f"mine{n}", f"own{n}"), ("EXEC",)])
            self.assertEqual(list(replies[-1].value), [resp.OK])
            for line in "FT.DROPINDEX books DD", "FT.DROP books", "FLUSHALL":
                self.assertEqual(call(node, *line.split()).value, READONLY)
        self.change(nodes[-1], "FT.DROPINDEX years", "FT.ALTER books SCHEMA ADD year TAG", "FT.CREATE sounds SCHEMA title TEXT")
        self.copy_again(record(SOUNDS, BOOKS) + BOOK)
        for n, node in enumerate(nodes):
            self.finds(node, f"mine{n} sea", "shelf @year:{1952}", "sounds sea")
        self.assertEqual(self.source.try_cut_over(talker), resp.OK)


class OneNode(Following):
    def setUp(self):
        self.server = self.enterContext(start_server(*PATIENT, "--durability", "none"))

    def check_indexes(self, wanted):
        """There are only these, and each is as FT.CREATE makes it of its words."""
        self.assertCountEqual(ask(self.server, "FT._LIST"), map(str.encode, wanted))
        for name, words in wanted.items():
            self.change(self.server, f"FT.CREATE model {words}")
            self.assertEqual(definition(self.server, name), definition(self.server, "model"))
            self.change(self.server, "FT.DROPINDEX model")

    def check_failures(self, *texts):
        wait_for(self.server, state="following", index_error=texts[0] if texts else "")
        self.assertEqual(info(self.server)["source_index_failures"], str(len(texts)), self.server.stderr())
        for text in texts:
            self.assertIn(text, self.server.stderr())

    def test_readers_can_move(self):
        self.check_readers_can_move(self.server)

    def test_a_write_that_was_queued_before_is_refused_beside_a_definition(self):
        with self.server.client() as client:
            client.pipeline([("MULTI",), "FT.CREATE i SCHEMA a TAG".split(), ("SET", "a", 1)])
            self.begin(self.server)
            self.assertIn(READONLY, client.call("EXEC").value)

    def test_each_version_of_the_record(self):
        records, wanted = b"", {}
        for version in range(17, 30):
            fields, words = [field("n", NUMERIC, version=version)], "SCHEMA n NUMERIC"
            if version >= 19:
                flat, graph = VECTORS[max(it for it in VECTORS if it <= version)]
                fields += [field("f", VECTOR, *flat), field("g", VECTOR, *graph)]
                words += (" f VECTOR FLAT 6 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP g VECTOR HNSW 12 TYPE FLOAT32 DIM 4"
                          " DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 50 EF_RUNTIME 20")
            records += record(index(f"v{version}", *fields, version=version), version=version)
            wanted[f"v{version}"] = words
        self.begin(self.server, records)
        self.check_failures()
        self.check_indexes(wanted)

    def test_all_options(self):
        self.begin(self.server, record(index(
            "i", field("t", TEXT, 0, 2.5, options=0x363, path="$.t"), field("$.a", TAG, 7, b"|"),
            field("$.b", TAG, 6, b"\0", options=0x80), field("$.g", GEO, options=0x5), flags=0x1081, on="JSON",
            prefixes="pq", rule=("@t!='x'", "$.l", "$.s", "__payload"), score=0.5, language=9, stop_words=[b"der"])))
        self.check_indexes({"i": (
            "ON JSON PREFIX 2 p q FILTER @t!='x' LANGUAGE_FIELD $.l SCORE_FIELD $.s SCORE 0.5 LANGUAGE german NOHL NOFIELDS"
            " NOFREQS MAXTEXTFIELDS STOPWORDS 1 der SCHEMA $.t AS t TEXT WEIGHT 2.5 NOSTEM WITHSUFFIXTRIE INDEXEMPTY"
            " INDEXMISSING SORTABLE UNF $.a TAG CASESENSITIVE SEPARATOR | $.b TAG $.g GEO SORTABLE NOINDEX")})

    def test_what_is_left_out_is_told_and_stops_nothing(self):
        self.begin(self.server, record(
            index("a\r\nb", field("s", SHAPE, 1)), SOUNDS, index("c", TITLE, language=99), index("d", TITLE, flags=0x253),
            index("e", field("v", VECTOR, 16, 2, 3, 0, 0, 4, 0, 0, 0, 32, 200, 0, 10, 0.01)),
            index("f", field("n", NUMERIC, options=0x400)), index("g", TITLE, prefixes=["p" * 250000] * 9), BOOKS,
            index("h", field("new", 64)), index("i", TITLE))
            + record(BOOKS, version=16) + b"\xf7" + module_value("Vk-Search", 1, 2, b"?") + BOOK)
        self.source.apply("MULTI", "FT.CREATE", "FT.ALTER books", "FT.DICTADD d w", "SET a 1", "EXEC",
                          "SELECT 1", "FT.DROPINDEX books")
        self.check_failures("'a??b' is left out: GEOSHAPE", "'FT.CREATE sounds' is left out: PHONETIC", "its language",
                            "TEMPORARY", "SVS-VAMANA", "unknown option", "too large",
                            "'h' is left out: a field of an unknown type", "behind 8 of 10 indexes", "too old",
                            "valkey-search", "'FT.CREATE' is", "'FT.ALTER books' is", "FT.DICTADD", "only database 0")
        self.finds(self.server, "shelf sea")
        self.assertEqual(ask(self.server, "GET a"), b"1")

    def test_changes_may_be_repeated(self):
        self.begin(self.server, BOOK)
        for line in ("FT._CREATEIFNX i SCHEMA a TAG", "FT.CREATE j SCHEMA a TAG", "_FT._CREATEIFNX k SCHEMA a TAG",
                     "FT._ALTERIFNX i SCHEMA ADD b AS c TEXT", "FT._ALIASADDIFNX x j", "FT.ALIASUPDATE x i", "FT.ALIASADD y i",
                     "FT._ALIASDELIFX y", "_FT._DROPINDEXIFX j _FORCEKEEPDOCS", "FT._DROPIFX k KEEPDOCS"):
            self.source.apply(line, line)
        self.check_indexes({"i": "SCHEMA a TAG b AS c TEXT"})
        self.assertEqual(definition(self.server, "x"), definition(self.server, "i"))
        self.assertTrue(call(self.server, "FT.INFO", "y").is_error())
        self.assertEqual(ask(self.server, "DBSIZE"), 1)
        self.source.apply("FT._ALTERIFNX i SCHEMA ADD a TAG new TAG")
        self.check_failures("Duplicate field")

    def test_a_flush_drops_only_the_indexes_of_the_source(self):
        self.change(self.server, "FT.CREATE own SCHEMA a TAG")
        self.begin(self.server, record(BOOKS, index("years", YEAR)))
        self.source.apply("SELECT 1", "FLUSHDB")
        self.assertCountEqual(ask(self.server, "FT._LIST"), (b"own", b"books", b"years"))
        self.source.apply("MULTI", "FLUSHALL", "SELECT 0", "FT._CREATEIFNX books SCHEMA b TAG", "EXEC")
        self.check_indexes({"own": "SCHEMA a TAG", "books": "SCHEMA b TAG"})

    def test_only_a_different_index_is_replaced(self):
        self.change(self.server, "FT.CREATE books PREFIX 1 x: SCHEMA title TEXT", "FT.ALIASADD mine books",
                    "FT.CREATE years SCHEMA year NUMERIC", "FT.ALIASADD titles years", "FT.CREATE typed SCHEMA title TAG")
        self.begin(self.server, record(BOOKS, index("years", YEAR), index("titles", TITLE), index("typed", TITLE)) + BOOK)
        self.finds(self.server, "mine sea", "titles sea", "typed sea")
        self.assertIn(b"years", ask(self.server, "FT._LIST"))
        self.assertEqual(self.server.stderr().count("replaces a different one"), 3)

    def test_an_index_that_has_skipped_keys_does_not_stand_for_a_whole_one(self):
        self.change(self.server, "FT.CREATE early SKIPINITIALSCAN SCHEMA title TEXT year TAG")
        self.begin(self.server, record(index("early", TITLE)) + BOOK)
        self.change(self.server, "FT.CREATE late SKIPINITIALSCAN SCHEMA title TEXT")
        self.source.apply("FT._CREATEIFNX late SCHEMA title TEXT")
        self.finds(self.server, "early @year:{1952}", "late sea")

    def test_the_data_comes_without_indexes_that_do_not_fit(self):
        self.begin(self.server, record(BOOKS))
        self.change(self.server, "CONFIG SET maxmemory 1")
        self.source.send(resp.encode("HSET b:1 title sea".split()))
        wait_for(self.server, state="stopped", error="set replicaof-skip-indexes yes")
        self.change(self.server, "FT.DROPINDEX books", "CONFIG SET maxmemory 0 replicaof-skip-indexes yes",
                    "FT.CREATE own SCHEMA title TEXT")
        self.begin(self.server, record(BOOKS, index("shapes", field("s", SHAPE, 1))) + BOOK)
        self.source.apply("FT._CREATEIFNX years SCHEMA year TAG", "FT._DROPINDEXIFX own")
        self.check_indexes({"own": "SCHEMA title TEXT"})
        self.check_failures()
        self.finds(self.server, "own sea")

    def test_a_late_primary_undoes_nothing(self):
        first, late = self.mock(), self.mock()
        first.is_cluster = True
        first.replies[b"CLUSTER"] = b"*2\r\n" + b"".join(
            b"*3\r\n:%d\r\n:%d\r\n*3\r\n$9\r\n127.0.0.1\r\n:%d\r\n$1\r\n%d\r\n" % (8192 * n, 8192 * n + 8191, mock.port, n)
            for n, mock in enumerate((first, late)))
        order(self.server, "127.0.0.1", first.port)
        for mock in first, late:
            full_copy(mock, record(BOOKS))
        changes = "_FT._DROPINDEXIFX books", "_FT._CREATEIFNX books SCHEMA a TAG", "_FT._ALTERIFNX books SCHEMA ADD b TAG"
        first.apply(*changes)
        late.apply("FT._CREATEIFNX alone SCHEMA c TAG")
        for line in changes:
            late.apply(line)
            self.check_indexes({"books": "SCHEMA a TAG b TAG", "alone": "SCHEMA c TAG"})
        changes = "_FT._DROPINDEXIFX books", "_FT._CREATEIFNX books SKIPINITIALSCAN SCHEMA title TEXT"
        late.apply(*changes, "HSET b:1 title sea")
        first.apply(*changes)
        self.finds(self.server, "books sea")
        self.check_failures()

    def test_synonyms_chinese_and_suggestions(self):
        synonyms = {"sea": ["water", "7"], "ocean": ["water"], "lots": ["7"]}
        self.begin(self.server, record(index("books", TITLE, synonyms=synonyms), index("zh", TITLE, language=4)) + BOOK)
        self.assertIn("calls=2,", info(self.server, "commandstats")["cmdstat_ft.synupdate"])
        self.source.apply("_FT.SYNUPDATE books water SKIPINITIALSCAN brine", "FT.SYNUPDATE books water deep",
                          "FT._CREATEIFNX new SKIPINITIALSCAN LANGUAGE chinese SCHEMA name TEXT",
                          *["FT._ALTERIFNX new SKIPINITIALSCAN SCHEMA ADD a TAG"] * 2, "HSET b:1 name 老人与海",
                          "FT.SUGADD words fish 1", "MULTI", "FT.SUGADD words fin 1", "FT.SUGDEL words fish", "EXEC")
        self.check_failures()
        self.finds(self.server, "books ocean", "books lots", "books brine", "books deep", "zh sea", "new 老人")
        self.assertEqual(ask(self.server, "FT.SUGGET words fi"), [b"fin"])
        self.assertEqual(call(self.server, "FT.SUGADD", "words", "fry", 1).value, READONLY)

    def test_suggestions_as_redisearch_1_2_has_dumped_them(self):
        dump = bytes.fromhex("0781b6b89eb72a5ed00102020505666973680004000000000000044005027000050466696e0004000000000000"
                             "f03f050100000a006230fe865c3b7cd5")
        self.assertEqual(call(self.server, "RESTORE", "words", 0, dump), resp.OK)
        self.assertEqual(ask(self.server, "FT.SUGGET words f WITHPAYLOADS"), [b"fish", b"p", b"fin", None])

    def import_file(self, records, *options, status=0):
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(snapshot(records))
            done, out, err = shell([os.path.join(os.path.dirname(binary()), "tools", "rdb-import"), file.name,
                                    "--port", self.server.port, *options])
        self.assertEqual(done, status, out + err)
        return out + err

    def test_a_file(self):
        self.import_file(record(BOOKS), "--skip-indexes")
        self.assertIn("only database 0", self.import_file(record(BOOKS), "--db-map", "0:1", status=3))
        self.check_indexes({})
        self.assertIn("1 search indexes defined", self.import_file(b"\xfe\1" + BOOK + record(BOOKS)))
        self.assertIn("'books' already", self.import_file(record(BOOKS)))
        rival = index("rival", TITLE, prefixes=["r:"], aliases=["shelf"])
        self.assertIn("Alias already exists", self.import_file(record(rival), status=3))
        self.assertIn("behind 0 of 1", self.import_file(record(BOOKS[:-3]), status=3))
        self.assertIn("'sounds': PHONETIC", self.import_file(record(SOUNDS) + BOOK, status=3))
        self.finds(self.server, "shelf sea")


class Clusters(Following):
    def test_one_leader(self):
        with Cluster(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 1)) as cluster:
            cluster.wait_ready()
            self.check_readers_can_move(*cluster)

    def test_spread_with_copies(self):
        with Spread(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 1), partitions=16, copies_count=3) as cluster:
            cluster.wait_settled()
            self.check_readers_can_move(*cluster)

    def test_spread_cache(self):
        with Spread(*PATIENT, election_ms=ELECTION_MS, cores=(2, 1, 1), partitions=16) as cluster:
            cluster.wait_settled()
            self.check_readers_can_move(*cluster)


if __name__ == "__main__":
    run()
