#!/usr/bin/python3
"""Synonyms and the default dialect, on one node and in each kind of cluster."""

import os
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from search_server import ask, ask_all                      # noqa: E402
from spread_nodes import Spread                             # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402

COUNT = 40
DUMP = [b"boy", [b"one"], b"child", [b"one", b"two"], b"baby", [b"two"]]


class Everywhere:
    """`client` changes things through one node, and `other` looks through another."""

    def setUp(self):
        self.client, self.other = (self.enterContext(node.client(60)) for node in self.nodes)
        self.must("FLUSHALL", "FT.CREATE i LANGUAGE chinese SCHEMA t TEXT")
        ask_all(self.client, *(f"HSET k{n} t baby" for n in range(COUNT)))

    def must(self, *lines):
        self.assertEqual(ask_all(self.client, *lines), [b"OK"] * len(lines))

    def total(self, query):
        return ask(self.other, f"FT.SEARCH {query}")[0]

    def test_a_large_group_keeps_its_turn_in_a_pipeline(self):
        terms = [f"synonym{n}" for n in range(255)]
        self.must("FT.SYNUPDATE i g " + " ".join(terms), "FT.SYNUPDATE i g baby")
        self.assertEqual(ask(self.other, "FT.SYNDUMP i")[::2], [term.encode() for term in terms] + [b"baby"])
        self.assertEqual(self.total("i synonym254"), COUNT)

    def test_updates_that_pause_lose_no_other_change(self):
        clients = [self.enterContext(node.client(60)) for node in self.nodes * 2]
        self.must("FT.SYNUPDATE i long " + " ".join(f"{n:020}" for n in range(250)), "CONFIG SET command-slice-elements 50")
        self.addCleanup(self.must, "CONFIG SET command-slice-elements 0")

        def change(n):
            lines = [line for k in range(5) for line in (f"FT.SYNUPDATE i g w{n}x{k} baby", f"FT.ALIASADD a{n}x{k} i",
                                                         f"FT.SEARCH a{n}x{k} w{n}x{k} LIMIT 0 0")]
            return ask_all(clients[n], *lines)

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(change, range(4))), [[b"OK", b"OK", [COUNT]] * 5] * 4)
        for n in range(20):
            self.assertEqual(self.total(f"a{n // 5}x{n % 5} w{n // 5}x{n % 5}"), COUNT)

    def test_synonyms_last_as_long_as_their_index(self):
        self.assertEqual(self.total("i child"), 0)
        self.must("FT.ALIASADD a i", "FT.SYNUPDATE i one Boy", "FT.SYNUPDATE a two child baby",
                  "FT.SYNUPDATE i one SKIPINITIALSCAN child boy")
        self.assertEqual(self.total("a child"), COUNT)
        self.must("FT.ALTER i SCHEMA ADD n NUMERIC", "FT.ALIASDEL a")
        self.assertEqual(ask(self.other, "FT.SYNDUMP i"), DUMP)
        self.assertEqual(self.total("i child"), COUNT)
        self.must("FT.DROPINDEX i", "FT.CREATE i SCHEMA t TEXT")
        self.assertEqual(ask(self.other, "FT.SYNDUMP i"), [])

    def test_all_parts_use_the_default_dialect(self):
        for line, total in (("FT.CONFIG SET default_dialect 2", 0), ("CONFIG SET search-default-dialect 1", COUNT)):
            self.must(line)
            self.assertEqual(self.total("i -x,y"), total)
            self.assertEqual(self.total("i -x,y DIALECT 1"), COUNT)
            self.assertEqual(ask(self.other, "FT.CONFIG GET DEFAULT_DIALECT"), [[b"DEFAULT_DIALECT", line[-1].encode()]])

    def test_only_a_change_takes_the_right_to_config_set(self):
        timeout = ask(self.client, "FT.CONFIG GET TIMEOUT")[0][1].decode()
        script = "EVAL return(redis.pcall('FT.CONFIG','SET',unpack(ARGV))) 0"
        self.must(f"{script} DEFAULT_DIALECT 1", f"{script} TIMEOUT {timeout}")
        self.assertIn(b"a script cannot", ask(self.client, f"{script} DEFAULT_DIALECT 2"))
        self.must("ACL SETUSER plain on >pw ~* +@all -@admin -@dangerous", "AUTH plain pw",
                  f"FT.CONFIG SET TIMEOUT {timeout}", "FT.CONFIG SET ON_TIMEOUT FAIL", "FT.CONFIG SET DEFAULT_DIALECT 1")
        for line in ("FT.CONFIG SET TIMEOUT 1", "FT.CONFIG SET DEFAULT_DIALECT 2"):
            self.assertIn(b"NOPERM", ask(self.client, line))
            self.assertIn(b"NOPERM", ask_all(self.client, "MULTI", line, "HLEN k1", "EXEC")[-1][0])


class Alone(Everywhere, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = [cls.enterClassContext(start_server(cores=2))] * 2

    def test_mistakes(self):
        for line, error in (("FT.SYNDUMP j", b"Unknown index"), ("FT.SYNUPDATE j g x", b"Unknown index"),
                            ("FT.SYNUPDATE i g " + "x" * 129, b"128 bytes"), ("FT.SEARCH i x EXPANDER y", b"No such"),
                            ("FT.CONFIG SET DEFAULT_DIALECT 0", b"between 1 and 4"),
                            ("FT.CONFIG SET TIMEOUT null", b"integer")):
            self.assertIn(error, ask(self.client, line))

    def test_a_restart_keeps_synonyms(self):
        server = self.enterContext(start_server("--durability", "sync"))
        self.client = self.enterContext(server.client(60))
        self.must("FT.CREATE i SCHEMA t TEXT", "FT.SYNUPDATE i one boy child", "FT.SYNUPDATE i two child baby")
        server.kill()
        server.restart("--durability", "sync")
        with server.client(60) as client:
            self.assertTrue(eventually(lambda: ask(client, "FT.SYNDUMP i") == DUMP, 30))
            ask(client, "HELLO 3")
            self.assertEqual(ask(client, "FT.SYNDUMP i"), dict(zip(DUMP[::2], DUMP[1::2])))

    def test_timeout(self):
        self.must("FT.CONFIG SET TIMEOUT 54321")
        self.assertEqual(ask(self.other, "CONFIG GET search-timeout")[1], b"54321")

    def test_a_hidden_config_is_not_reached(self):
        for name in ("secret", ""):
            with start_server("--rename-command", "CONFIG", name) as server, server.client(60) as self.client:
                self.must("FT.CONFIG SET DEFAULT_DIALECT 1")
                self.assertIn(b"renamed or disabled", ask(self.client, "FT.CONFIG SET TIMEOUT 1"))

    def test_rights(self):
        self.must("FT.CREATE read PREFIX 1 app: SCHEMA t TEXT", "FT.SYNUPDATE read g x", "FT.ALIASADD a i",
                  "ACL SETUSER app on >pw %R~app:* +@all -@admin", "AUTH app pw")
        self.assertEqual(ask(self.client, "FT.SYNDUMP read"), [b"x", [b"g"]])
        for line in ("FT.SYNUPDATE i g x", "FT.SYNUPDATE read g y", "FT.SYNDUMP i", "FT.SYNDUMP a"):
            self.assertIn(b"NOPERM", ask(self.client, line))


class OnFollowers(Everywhere, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(cores=1, secret=True))
        cls.nodes = cluster.others(cluster.wait_leader())
        cluster.wait_ready()


class Scattered(Everywhere, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Spread(cores=(2, 1, 1), partitions=16, secret=True))
        cluster.wait_settled()
        cls.nodes = cluster[0], cluster[1]


if __name__ == "__main__":
    run()
