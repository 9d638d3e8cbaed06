#!/usr/bin/python3
"""Bloom filters: their commands, and their bits beside those of a model of RedisBloom."""

import os
import sys
import tarfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import rdb_old
from support.fixture import ServerCase, eventually, run, start_server
from support.rdb_modules import MODULE, Bloom, module_value
from support.resp import OK, array, error, number, plain


def items(count, prefix=b"item"):
    return [b"%s %d" % (prefix, index) for index in range(count)]


class Filters(ServerCase):
    def ask(self, *words):
        return plain(self.client.call(*words))

    def chunks(self, key):
        found = [self.ask("BF.SCANDUMP", key, 0)]
        while found[-1][0] != 0:
            found.append(self.ask("BF.SCANDUMP", key, found[-1][0]))
        return found[:-1]

    def test_adding_and_testing(self):
        self.check(number(0), "BF.CARD", "f")
        self.check(number(0), "BF.EXISTS", "f", "a")
        self.check(number(1), "BF.ADD", "f", "a")
        self.assertEqual(self.ask("BF.MADD", "f", "a", "b", "b"), [0, 1, 0])
        self.assertEqual(self.ask("BF.INSERT", "f", "NOCREATE", "ITEMS", "c"), [1])
        self.assertEqual(self.ask("BF.MEXISTS", "f", "c", "d"), [1, 0])
        self.assertEqual(self.ask("TYPE", "f"), b"MBbloom--")
        self.assertEqual(self.ask("BF.INFO", "f"),
                         [b"Capacity", 100, b"Size", 240, b"Number of filters", 1,
                          b"Number of items inserted", 3, b"Expansion rate", 2])
        self.assertEqual(self.ask("BF.INFO", "f", "items"), [3])
        self.assertEqual(self.ask("BF.DEBUG", "f")[1], b"bytes:144 bits:1152 hashes:8 hashwidth:64 "
                                                       b"capacity:100 size:3 ratio:0.005")
        client = self.connect(protocol=3)
        self.assertIs(plain(client.call("BF.EXISTS", "f", "a")), True)
        self.assertEqual(plain(client.call("BF.INFO", "f", "CAPACITY")), {b"Capacity": 100})

    def test_mistakes_change_nothing(self):
        self.check(OK, "SET", "s", "x")
        for start, line in (("WRONGTYPE", "BF.ADD s a"), ("WRONGTYPE", "BF.RESERVE s 0.1 1"),
                            ("ERR bad error rate", "BF.RESERVE f x 1"),
                            ("ERR error rate must", "BF.RESERVE f 1 1"),
                            ("ERR capacity must", "BF.RESERVE f 0.1 0"),
                            ("ERR no expansion", "BF.RESERVE f 0.1 1 EXPANSION"),
                            ("Nonscaling filters", "BF.RESERVE f 0.1 1 NONSCALING EXPANSION 2"),
                            ("OOM", "BF.RESERVE f 1e-300 1000000000"),
                            ("ERR not found", "BF.INSERT f NOCREATE ITEMS a"),
                            ("ERR wrong number", "BF.INSERT f NOCREATE ITEMS"),
                            ("ERR not found", "BF.INFO f"), ("ERR not found", "BF.LOADCHUNK f 2 x"),
                            ("ERR received bad data", "BF.LOADCHUNK f 1 x")):
            self.check_error(start, *line.split())
        self.check(number(1), "DBSIZE")
        self.check(OK, "BF.RESERVE", "f", 0.1, 1)
        self.check_error("ERR item exists", "BF.RESERVE", "f", 0.1, 1)
        self.check_error("WRONGTYPE", "XLEN", "f")
        for iterator in (-1, 0, 1, 10, 2 ** 62):
            self.check_error("ERR received bad data", "BF.LOADCHUNK", "f", iterator, "ab")

    def test_sizes_and_bits_are_those_of_redis(self):
        for rate, capacity, expansion in ((0.01, 100, 2), (0.25, 7, 3), (1e-9, 150, 1)):
            model = Bloom(rate, capacity, expansion)
            self.assertEqual(self.ask("BF.INSERT", rate, "ERROR", rate, "CAPACITY", capacity,
                                      "EXPANSION", expansion, "ITEMS", *items(1000)),
                             [model.add(item) for item in items(1000)])
            self.assertEqual([chunk for _, chunk in self.chunks(rate)[1:]],
                             [layer.bits for layer in model.layers])

    def test_the_error_rate_holds_while_it_grows(self):
        self.ask("BF.INSERT", "f", "CAPACITY", 1000, "ITEMS", *items(20000))
        self.assertTrue(all(self.ask("BF.MEXISTS", "f", *items(20000))))
        self.assertLess(sum(self.ask("BF.MEXISTS", "f", *items(20000, b"other"))), 240)

    def test_copies(self):
        self.ask("BF.INSERT", "f", "CAPACITY", 1000000, "ITEMS", *items(100))
        for iterator, chunk in self.chunks("f"):
            self.check(OK, "BF.LOADCHUNK", "loaded", iterator, chunk)
        self.check(number(1), "COPY", "f", "copied")
        self.check(OK, "RESTORE", "restored", 0, self.ask("DUMP", "f"))
        for key in ("loaded", "copied", "restored"):
            self.assertTrue(self.chunks(key) == self.chunks("f"), key)

    def test_growth_past_maxmemory_adds_no_item(self):
        with start_server("--maxmemory", "64mb") as server, server.client() as client:
            self.check_error("OOM", "BF.RESERVE", "f", 0.01, 10 ** 8, client=client)
            self.check(OK, "BF.RESERVE", "f", 0.01, 2000, "EXPANSION", 32768, client=client)
            self.check_error("OOM", "BF.MADD", "f", *items(2100), client=client)
            self.check(number(0), "BF.CARD", "f", client=client)

    def test_a_refused_filter_touches_no_memory(self):
        claim = module_value("MBbloom--", 4, 0, 1, 5, 2, 9, 0.1, 3, 5.0, 9 << 30, 0, b"few", 0)
        with start_server("--maxmemory", "64mb") as server, server.client() as client:
            self.check_error("OOM", "BF.RESERVE", "f", 0.01, 8 * 10 ** 8, client=client)
            self.check_error("ERR Bad data", "RESTORE", "f", 0, rdb_old.payload(8, MODULE, claim), client=client)
            with open(f"/proc/{server.process.pid}/status", encoding="utf-8") as status:
                peak_kb = int(status.read().split("VmHWM:")[1].split()[0])
            self.assertLess(peak_kb, 1 << 20)

    def test_reused_memory_is_cleared(self):
        for capacity in (100, 100000, 500000) * 2:
            self.check(OK, "BF.RESERVE", "f", 0.01, capacity)
            for iterator, chunk in self.chunks("f")[1:]:
                self.assertFalse(any(chunk))
                self.check(OK, "BF.LOADCHUNK", "f", iterator, b"\xff" * len(chunk))
            self.check(number(1), "DEL", "f")

    def test_full_and_large_filters_come_back(self):
        options = ("--durability", "sync")
        dumps = [("DUMP", key) for key in ("full", "large", "layers")]
        with start_server(*options) as server:
            with server.client() as client:
                self.check(array(number(1), error("ERR non scaling filter is full")), "BF.INSERT",
                           "full", "CAPACITY", 1, "NONSCALING", "ITEMS", *"abc", client=client)
                client.call("BF.INSERT", "large", "CAPACITY", 3000000, "ITEMS", *items(100))
                answers = client.call("BF.INSERT", "layers", "CAPACITY", 1, "EXPANSION", 1,
                                      "ITEMS", *items(3000)).value
                self.assertEqual(answers[-1], error("ERR the filter has reached 2 GB or 999 layers"))
                expected = client.pipeline(dumps)
            for _ in ("from commands", "from values"):
                server.end()
                server.restart(*options)
                with server.client() as client:
                    self.assertTrue(client.pipeline(dumps) == expected)
                    client.call("BGREWRITEAOF")
                    self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in
                                               client.call("INFO", "persistence").value, 30))

    def test_a_filter_that_was_deleted_during_a_rewrite_of_release_0_2(self):
        """That release has left this directory, and crashes on it: the pieces have no end."""
        path = os.path.join(os.path.dirname(__file__), "data", "36ed9fff-unfinished-filter.tar.xz")
        with start_server("--durability", "none") as server:
            server.end()
            with tarfile.open(path) as archive:
                archive.extractall(server.directory)
            server.restart("--durability", "sync")
            with server.client() as client:
                self.assertEqual(plain(client.call("KEYS", "*")), [b"kept"])
                self.check(number(1), "BF.EXISTS", "kept", "item", client=client)


if __name__ == "__main__":
    run()
