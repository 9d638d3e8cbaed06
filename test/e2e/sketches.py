#!/usr/bin/python3
"""Cuckoo filters, count-min sketches, Top-Ks and t-digests in a whole server: copies, the log, and limits.

Their answers and errors are tested in test/modules/sketches.
"""

import os
import pathlib
import re
import sys
import tempfile

import redis

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import OLDEST                                                       # noqa: E402
from spread_nodes import Scattering                                                    # noqa: E402
from support import rdb_old                                                            # noqa: E402
from support.fixture import ServerCase, binary, eventually, run, shell, start_server   # noqa: E402
from support.rdb_modules import MODULE, module_value                                   # noqa: E402
from support.resp import OK, number, plain                                             # noqa: E402

MANUAL = pathlib.Path(__file__).parents[2] / "docs/structures.md"
KEYS = "filter", "counts", "top", "digest"
ITEMS = [b"%d" % (index * index % 1009) for index in range(3000)]


def fill(case, client, scale=1):
    """Chance decides much in the filter and the Top-K. With a scale of 100, all go in pieces."""
    for words in (("CF.RESERVE", "filter", 1024, "EXPANSION", 2 * scale),
                  ("CF.INSERT", "filter", "ITEMS", *range(3000)), ("CF.DEL", "filter", 7),
                  ("CMS.INITBYDIM", "part", 1000 * scale, 3), ("CMS.INITBYDIM", "counts", 1000 * scale, 3),
                  ("CMS.INCRBY", "part", *(word for item in ITEMS for word in (item, 2))),
                  ("CMS.MERGE", "counts", 2, "part", "part"),
                  ("TOPK.RESERVE", "top", 10 * scale, 300, 3, 0.9), ("TOPK.ADD", "top", *ITEMS),
                  ("TDIGEST.CREATE", "digest", "COMPRESSION", 100 * scale), ("TDIGEST.ADD", "digest", *ITEMS),
                  ("TDIGEST.MERGE", "digest", 1, "digest"), ("TDIGEST.ADD", "digest", 0.5)):
        case.assertFalse(client.call(*words).is_error(), words[:2])


def dumps(client, keys=KEYS):
    return client.pipeline([("DUMP", key) for key in keys])


class Sketches(ServerCase):
    def ask(self, *words):
        return plain(self.client.call(*words))

    def test_copies_are_the_same(self):
        for scale in 1, 100:
            self.check(OK, "FLUSHALL")
            fill(self, self.client, scale)
            for key in KEYS:
                self.check(number(1), "COPY", key, "copied", "REPLACE")
                self.check(OK, "RESTORE", "restored", 0, self.ask("DUMP", key), "REPLACE")
                self.assertTrue(dumps(self.client, ("copied", "restored")) == dumps(self.client, (key, key)), key)
            iterator = 0
            while (chunk := self.ask("CF.SCANDUMP", "filter", iterator))[0] != 0:
                self.check(OK, "CF.LOADCHUNK", "loaded", *chunk)
                iterator = chunk[0]
            self.assertTrue(self.ask("DUMP", "loaded") == self.ask("DUMP", "filter"))

    def test_they_come_back_from_the_log(self):
        options = ("--durability", "sync", "--log-piece-size", 512, "--maxmemory", "64mb")
        keys = *KEYS, "part", "refused", "postponed", "full"
        with start_server(*options) as server:
            with server.client() as client:
                fill(self, client, 100)
                client.call("CF.RESERVE", "refused", 4096, "EXPANSION", 32768)
                self.check_error("OOM", "CF.INSERT", "refused", "ITEMS", *"aaaaab", client=client)
                client.call("CF.RESERVE", "postponed", 4096, "EXPANSION", 1024)
                self.assertEqual(plain(client.call("CF.INSERT", "postponed", "ITEMS", *"aaaaab")), [1] * 6)
                self.check(number(5), "CF.COUNT", "postponed", "a", client=client)
                client.call("CMS.INITBYDIM", "full", 9, 2, "CELL_SIZE", 1)
                self.assertTrue(client.call("CMS.INCRBY", "full", "a", 1, "b", 300).value[1].is_error())
                expected = dumps(client, keys)
            for _ in ("from commands", "from values"):
                server.end()
                server.restart(*options)
                with server.client() as client:
                    self.assertTrue(dumps(client, keys) == expected)
                    client.call("BGREWRITEAOF")
                    self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in
                                               client.call("INFO", "persistence").value, 30))

    def test_what_exceeds_maxmemory_is_refused(self):
        with start_server("--maxmemory", "64mb") as server, server.client() as client:
            for line in ("CF.RESERVE k 1000000000", "CF.INSERT k CAPACITY 100000000 ITEMS a",
                         "CMS.INITBYDIM k 10000000 9", "TOPK.RESERVE k 1 10000000 9 0.9"):
                self.check_error("OOM", *line.split(), client=client)
            self.check(number(0), "DBSIZE", client=client)

    def test_an_older_version_holds_them_back(self):
        fill(self, self.client)
        with start_server("--cluster-hold-version", OLDEST) as server, server.client() as client:
            for words in (("CF.ADD", "k", 1), ("CMS.INITBYDIM", "k", 1, 1), ("TOPK.RESERVE", "k", 1),
                          ("TDIGEST.CREATE", "k"), *(("RESTORE", "k", 0, self.ask("DUMP", key)) for key in KEYS),
                          ("EVAL", "return redis.call('RESTORE', KEYS[1], 0, ARGV[1])", 1, "k", self.ask("DUMP", "top"))):
                self.assertIn(b"version", client.call(*words).value, words[0])
            self.check(number(0), "CF.EXISTS", "k", 1, client=client)
            self.check(number(1), "BF.ADD", "old", 1)
            self.check(OK, "RESTORE", "k", 0, self.ask("DUMP", "old"), client=client)

    def test_no_rdb_form_is_written_or_read(self):
        self.check(OK, "TOPK.RESERVE", "pages", 1)
        with tempfile.TemporaryDirectory() as folder:
            tool = os.path.join(os.path.dirname(binary()), "tools", "rdb-export")
            words = [tool, "--port", str(self.server.port), os.path.join(folder, "dump.rdb")]
            status, _, errors = shell(words)
            self.assertEqual((status, os.listdir(folder)), (1, []))
            self.assertIn("key 'pages' is of type TopK-TYPE", errors)
            self.assertEqual(shell([*words, "--skip-modules"])[0], 0)
        self.check_error("ERR Bad data", "RESTORE", "k", 0, rdb_old.payload(9, MODULE, module_value("CMSk-TYPE", 0, 1)))

    def test_the_manual_brings_them_over(self):
        scope = {}
        exec(re.search(r"```python\n(def bring\(.*?)```", MANUAL.read_text(), re.S)[1], scope)
        fill(self, self.client)
        self.ask("TOPK.INCRBY", "top", "often", 100000, "often", 50000)
        with start_server() as server, server.client() as client:
            with redis.Redis("127.0.0.1", self.server.port) as old, redis.Redis("127.0.0.1", server.port) as new:
                for key in KEYS:
                    scope["bring"](old, new, key, range(100))

            def both(*words):
                return self.ask(*words), plain(client.call(*words))

            self.assertTrue(all(plain(client.call("CF.MEXISTS", "filter", *range(8, 100)))))
            self.assertEqual(*both("CMS.QUERY", "counts", *range(1, 10)))
            old, new = (dict(zip(it[::2], it[1::2])) for it in both("TOPK.LIST", "top", "WITHCOUNT"))
            self.assertEqual(old, new)
            for old, new in zip(*both("TDIGEST.RANK", "digest", 0, 10, 500, 900, 2000)):
                self.assertAlmostEqual(old, new, delta=30)


class OverNodes(Scattering, ServerCase):
    def test_merges_take_sources_from_other_nodes(self):
        counts, digests = ([self.server.key_on(node, name) for node in self.server] for name in ("c", "d"))
        for index, (sketch, digest) in enumerate(zip(counts, digests)):
            self.check(OK, "CMS.INITBYDIM", sketch, 100000, 3)
            self.client.call("CMS.INCRBY", sketch, "a", 10 ** index)
            self.check(OK, "TDIGEST.CREATE", digest)
            self.check(OK, "TDIGEST.ADD", digest, index)
        self.check(number(1), "EXPIRE", counts[0], 1000)
        self.check(OK, "CMS.MERGE", counts[0], 3, *counts, "WEIGHTS", 1, 2, 3)
        self.check(OK, "TDIGEST.MERGE", digests[0], 2, *digests[1:])
        self.assertEqual(plain(self.client.call("CMS.QUERY", counts[0], "a")), [321])
        self.assertGreater(plain(self.client.call("TTL", counts[0])), 0)
        self.assertEqual(plain(self.client.call("TDIGEST.BYRANK", digests[0], 0, 1, 2)), [b"0", b"1", b"2"])


if __name__ == "__main__":
    run()
