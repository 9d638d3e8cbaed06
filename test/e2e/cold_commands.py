#!/usr/bin/python3
"""Each way of a command reads its cold values without blocking a core.

A server without cold-size gets the same commands, and says which answers are right.
"""

import re
import tempfile
import unittest

from spread_load import ask
from spread_nodes import Spread, info
from support.fixture import eventually, run, start_server
from support.resp import encode, plain

STRINGS = [f"s{i}" for i in range(12)]
DATA = [*(("SET", key, 100 - i) for i, key in enumerate(STRINGS)),
        *(it for i in range(4) for it in (("RPUSH", f"l{i}", *range(i, 12)), ("SADD", f"t{i}", i, i + 1),
                                          ("ZADD", f"z{i}", i, "a", 9, i), ("XADD", f"x{i}", "1-1", "f", i))),
        ("SADD", "large", *range(3000))]
LIBRARY = "#!lua name=l\nredis.register_function('f', function(k) return redis.call('MGET', unpack(k)) end)"
DECLARED = "local r = {} for i = 1, #KEYS do r[i] = redis.call('INCR', KEYS[i]) end return r"
UNDECLARED = "local r = {} for i = 1, 11 do r[i] = redis.call('INCR', 's' .. i) end return r"
DEBUG = ("--enable-debug-command", "yes")
SORT = ("l0", "BY", "s*", "GET", "#", "GET", "s*")


def transaction(*commands):
    return [("MULTI",), *commands, ("EXEC",)]


WAYS = {
    "split": [("MGET", *STRINGS[:6]), ("MSET", "s0", 1, "s7", 2), ("MGET", *STRINGS), ("MGET", "s1", "s1")],
    "behind one key": [it for i in range(0, 12, 2) for it in (("INCR", f"s{i}"), ("MSET", f"s{i}", 1, f"s{i + 1}", 2))],
    "lent": [("SUNIONSTORE", "s0", "t0", "t1", "t2"), ("SMEMBERS", "s0"), ("ZUNION", 3, "z0", "z1", "z2"),
             ("LMOVE", "l0", "l1", "LEFT", "LEFT"), ("RENAME", "s1", "s2"), ("COPY", "s3", "s4", "REPLACE"),
             ("BITOP", "XOR", "s5", "s6", "s7", "s8"), ("SINTERCARD", 2, "large", "t3"), ("MGET", *STRINGS)],
    "exec": [*transaction(("INCR", "s0"), ("GET", "s0")), ("WATCH", "s1", "l0"),
             *transaction(*(("INCR", key) for key in STRINGS[1:8])),
             *transaction(("SELECT", 1), ("GET", "s9"), ("SELECT", 99), ("GET", "s8"), ("SELECT", 0), ("GET", "s8")),
             *transaction(("DBSIZE",), ("GET", "s10")), *transaction(("SINTERCARD", 2, "large", "t0")),
             *transaction(("SWAPDB", 0, 1), ("GET", "s11"))],
    "declared": [("EVAL", DECLARED, 6, *STRINGS[:6]), ("FCALL", "f", 3, *STRINGS[6:9]),
                 *transaction(("EVAL", DECLARED, 2, "s9", "s10"), ("GET", "s11"))],
    "undeclared": [("EVAL", UNDECLARED, 0), ("EVAL", "redis.call('SELECT', 1) return redis.call('GET', 's0')", 0)],
    "sort": [("SORT_RO", "l6", "BY", "s*"), ("SORT_RO", "t0", "BY", "s*"), ("SORT", "t2", "GET", "s*", "STORE", "z0"),
             ("LRANGE", "z0", 0, -1), *transaction(("SORT", *SORT))],
    "sort in a script": [("EVAL", "return redis.call('SORT', unpack(ARGV))", 0, *SORT)],
    "sort behind writes": [*transaction(("LPUSH", "l3", 0), ("SORT", "l3", "BY", "s*", "GET", "s*", "STORE", "z0"),
                                        ("LRANGE", "z0", 0, -1), ("SORT", "s0", "BY", "s*"), ("SORT", "no", "BY", "s*")),
                           ("EVAL", "redis.call('INCR', 's1') return redis.call('SORT', unpack(ARGV))", 0, *SORT,
                            "STORE", "z1"), ("LRANGE", "z1", 0, -1)],
    "blocking": [("BLPOP", "l0", 0), ("BRPOP", "none", "l1", 0), ("BLMOVE", "l2", "l3", "LEFT", "LEFT", 0),
                 ("BZPOPMIN", "z0", "z1", 0), ("BLPOP", "s0", 0), ("XREAD", "BLOCK", 0, "STREAMS", "x0", "x1", 0, 0),
                 ("XREAD", "BLOCK", 1, "STREAMS", "x2", "$")],
}


class Ways:
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.nodes = cls.start("--cold-size", "128mb", "--cold-dir", folder, "--cold-eager", "yes", *DEBUG)
        cls.warm = cls.enterClassContext(start_server("--durability", "none", *DEBUG, cores=1))

    def setUp(self):
        self.client, self.model = self.connect(), self.enterContext(self.warm.client(60))
        self.observers = [self.enterContext(node.client(60)) for node in self.nodes]

    def connect(self):
        return self.enterContext(self.nodes[0].client(60))

    def figure(self, name):
        return sum(int(info(it, "all")[name]) for it in self.observers)

    def await_disk(self, keys_count, probes):
        """All values are cold, and those of `probes` have left the write buffers."""
        def are_written():
            reads = self.figure("cold_reads")
            ask(self.client, [("OBJECT", "ENCODING", key) for key in probes])
            return self.figure("cold_reads") - reads == len(probes)

        self.assertTrue(eventually(are_written, 60))
        self.assertTrue(eventually(lambda: self.figure("cold_keys") == keys_count, 60))
        self.reads, self.blocking_reads = self.figure("cold_reads"), self.figure("cold_blocking_reads")

    def fill(self):
        """Under cold-eager, TYPE sends a value out."""
        def cold(writes):
            return [*writes, *(("TYPE", it[1]) for it in writes)]

        for client in self.client, self.model:
            ask(client, [("FLUSHALL",), ("FUNCTION", "LOAD", "REPLACE", LIBRARY), ("SELECT", 1),
                         *cold([("SET", key, key) for key in STRINGS]), ("SELECT", 0), *cold(DATA)])
        self.await_disk(len(STRINGS) + len(DATA), [*STRINGS, "l0"])

    def compare(self, commands):
        self.assertEqual(self.client.pipeline(commands), self.model.pipeline(commands))

    def check_reads(self):
        self.assertGreater(self.figure("cold_reads"), self.reads)
        self.assertEqual(self.figure("cold_blocking_reads"), self.blocking_reads)

    def test_each_way_reads_first(self):
        for name, commands in WAYS.items():
            with self.subTest(name):
                self.fill()
                self.compare(commands)
                self.check_reads()

    def test_measuring_reads_no_value(self):
        sizes = {"text": 5000, "long": 3 << 20, "big list": 8000, "quick list": 30_000, "table": 9000}
        writes = [("SET", "text", "x" * 5000), ("SETRANGE", "long", 3 << 20, "x"), ("RPUSH", "big list", *["x" * 4000] * 2),
                  ("RPUSH", "quick list", *["x" * 100] * 300), ("HSET", "table", "a", "x" * 9000),
                  ("JSON.SET", "json", "$", "[1, 2]")]
        self.fill()
        self.compare([it for write in writes for it in (write, ("TYPE", write[1]))])
        self.await_disk(len(STRINGS) + len(DATA) + len(writes), ["text"])
        keys = [write[1] for write in (*DATA, *writes)]
        self.compare([(*look.split(), key) for look in ("TYPE", "TTL", "OBJECT REFCOUNT") for key in keys])
        usage = dict(zip(keys, ask(self.client, [("MEMORY", "USAGE", key, "SAMPLES", 0) for key in keys])))
        sample = {key.decode(): parts for key, *parts in plain(self.client.call("MEMORY", "SAMPLE", 0, 1))}
        self.assertEqual((self.figure("cold_reads"), self.figure("cold_blocking_reads")), (self.reads, self.blocking_reads))
        self.assertEqual({key: sum(parts) for key, parts in sample.items()}, usage)
        for key, size in sizes.items():
            self.assertTrue(sample[key][0] < 100 and size <= sample[key][1] < 1.2 * size, (key, sample[key]))

    def test_a_digest_reads_ahead(self):
        self.fill()
        self.compare([it for i in range(300) for it in (("SET", f"{{a}}{i}", i), ("TYPE", f"{{a}}{i}"))])
        self.compare([("DEBUG", "DIGEST"), *transaction(("DEL", "s0"), ("DEBUG", "DIGEST"))])
        self.check_reads()

    def test_waiters_are_served_from_cold_values(self):
        self.fill()
        waiters = [self.connect() for _ in range(3)]
        for count, waiter in enumerate(waiters, 1):
            ask(waiter, [("SELECT", 1)])
            waiter.send(*(("BLMOVE", "l0", "l1", "LEFT", "LEFT") if count == 2 else ("BLPOP", "l0")), 0)
            self.assertTrue(eventually(lambda: self.figure("blocked_clients") >= count, 60))
        ask(self.client, [("SWAPDB", 0, 1)])
        answers = [plain(it.read()) for it in waiters]
        self.assertCountEqual([answers[0][1], answers[1], answers[2][1]], [b"0", b"1", b"2"])
        self.check_reads()

    def test_commands_that_meet_on_a_key_are_atomic(self):
        self.fill()
        clients = [self.connect() for _ in STRINGS[1:]]
        for client, key in zip(clients, STRINGS[1:]):
            client.send_raw(b"".join(map(encode, transaction(("INCR", "s0"), ("DECR", key), ("LLEN", "l0")))))
        answers = [plain([client.read() for _ in range(5)][-1]) for client in clients]
        self.assertCountEqual([it[0] for it in answers], range(101, 112))
        self.assertEqual([it[1] for it in answers], list(range(98, 87, -1)))
        self.check_reads()


class OneCore(Ways, unittest.TestCase):
    CORES = 1

    @classmethod
    def start(cls, *options):
        return [cls.enterClassContext(start_server("--durability", "none", *options, cores=cls.CORES))]

    def test_keys_that_are_only_looked_at_or_overwritten_are_not_read(self):
        self.fill()
        payload = plain(self.model.call("DUMP", "s0"))
        ask(self.client, [("OBJECT", "IDLETIME", "s0")])
        self.compare([("WATCH", *STRINGS), ("EXISTS", *STRINGS), ("TOUCH", *STRINGS), ("OBJECT", "FREQ", "s0"),
                      ("MSET", "l0", 1, "l1", 1), ("DEL", "l2", "l3"), ("RESTORE", "x0", 0, payload),
                      ("RESTORE", "x1", 0, payload, "REPLACE"), ("SUNIONSTORE", "t0", "none"),
                      ("ZUNIONSTORE", "t1", 1, "none"), ("BITOP", "OR", "t2", "none")])
        self.assertEqual(self.figure("cold_reads"), self.reads)
        self.compare([("RENAME", "s0", "z0"), ("RENAMENX", "s1", "z1"), ("COPY", "s2", "z2"), ("MOVE", "s3", 1),
                      ("MGET", "s4", "s4", "s4")])
        self.assertLessEqual(self.figure("cold_reads"), self.reads + 5)
        self.check_reads()

    def test_a_command_that_waits_for_the_disk_counts_once(self):
        self.fill()
        self.compare([("CONFIG", "RESETSTAT"), ("GET", "s0"), ("LRANGE", "l0", 0, 1), ("MGET", "none", *STRINGS)])
        self.assertEqual((self.figure("keyspace_hits"), self.figure("keyspace_misses")), (14, 1))
        for name in "get", "lrange", "mget":
            self.assertRegex(info(self.client, "commandstats")[f"cmdstat_{name}"], "^calls=1,")

    def test_the_state_of_a_connection_holds_across_a_read(self):
        self.fill()
        self.client.send_raw(b"CLIENT REPLY OFF\r\nINCR s0\r\nMGET s1 s2 s3\r\n")
        self.assertEqual(ask(self.client, [("CLIENT", "REPLY", "ON"), ("GET", "s0")])[1], b"101")
        ask(self.client, [("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "s4")])
        with self.connect() as leaving:
            leaving.send("INCR", "s4")
        self.assertEqual(plain(self.client.read()), [b"invalidate", [b"s4"]])
        self.assertEqual(ask(self.client, [("GET", "s4")]), [b"97"])
        self.check_reads()

    def test_other_keys_are_written_while_a_sort_reads(self):
        numbers = range(3000)
        sort = ("SORT", "l", "BY", "w*", "LIMIT", 0, 2, "GET", "w*")
        ask(self.client, [("FLUSHALL",), ("RPUSH", "l", *numbers), ("TYPE", "l"),
                          *(it for i in numbers for it in (("SET", f"w{i}", -i), ("TYPE", f"w{i}")))])

        def has_written_meanwhile():
            self.await_disk(len(numbers) + 1, ["w0"])
            self.client.send_raw(b"".join(map(encode, commands)))
            counts = []
            while not counts or counts[-1] < len(numbers) / 2:
                self.observers[0].call("DEL", "other")
                counts.append(self.figure("cold_reads") - self.reads)
            self.assertEqual([plain(self.client.read()) for _ in commands][-1], answer)
            return sum(1 < it < len(numbers) / 2 for it in counts) > 1

        least = [b"-2999", b"-2998"]
        for name, commands, answer in [
                ("alone", [sort], least), ("exec", transaction(sort), [least]),
                ("script", [("EVAL", "return redis.call(unpack(ARGV))", 0, *sort)], least),
                ("69,000 keys", [(*sort, *(it for i in range(22) for it in ("GET", f"{i}:*")))],
                 [it for value in least for it in (value, *[None] * 22)])]:
            with self.subTest(name):
                self.assertTrue(eventually(has_written_meanwhile, 60))
                self.check_reads()

    def test_a_sort_of_very_many_keys_takes_all(self):
        self.fill()
        self.addCleanup(self.client.call, "CONFIG", "SET", "maxmemory", 0)
        ask(self.client, [("CONFIG", "SET", "maxmemory", "128mb")])
        self.compare([("SORT_RO", "large", "BY", "s*", "LIMIT", 2997, 3, "ALPHA", *("GET", "s*") * 22)])
        self.check_reads()

    def test_values_that_cannot_fit_are_refused_before_any_change(self):
        keys = [f"k{i}" for i in range(400)]
        ask(self.client, [("FLUSHALL",), ("RPUSH", "l", *range(400)),
                          *(it for key in keys for it in (("SETRANGE", key, 49999, "x"), ("TYPE", key)))])
        self.await_disk(len(keys) + 1, ["k1"])
        self.assertEqual(ask(self.client, [("BITOP", "OR", "k0", *keys)]), [50000])
        self.await_disk(len(keys) + 1, ["k1"])
        self.addCleanup(self.client.call, "CONFIG", "SET", "maxmemory", 0)
        ask(self.client, [("CONFIG", "SET", "maxmemory", "64mb")])
        lengths = transaction(("SET", "new", 1), *(("STRLEN", key) for key in keys))
        if self.CORES > 1:   # without locks each command has its own limit (docs/disk.md)
            self.assertEqual(ask(self.client, [*lengths, ("DEL", "new")])[-2:], [[b"OK", *[50000] * len(keys)], 1])
            self.await_disk(len(keys) + 1, ["k1"])
            lengths = [("WATCH", "l"), *lengths]
        for commands in ([("BITOP", "OR", "new", *keys)], [("BLPOP", *keys, 0)],
                         [("SORT", "l", "BY", "k*", "ALPHA", "STORE", "new")],
                         [("EVAL", "redis.call('SET', 'new', 1)", len(keys), *keys)],
                         lengths, [("MGET", *keys)]):
            with self.subTest(commands[0][0]):
                self.assertIn("OOM", str(self.client.pipeline(commands)[-1])[:200])
                self.assertEqual(ask(self.client, [("EXISTS", "new")]), [0])
        script = "redis.call('SET', 'new', 1) for i = 0, 399 do redis.call('STRLEN', 'k' .. i) end return redis.call('DEL', 'new')"
        self.assertEqual(ask(self.client, [("EVAL", script, 0)]), [1])   # it has written, so it runs to its end
        self.await_disk(len(keys) + 1, ["k1"])
        self.assertEqual(ask(self.client, [("CONFIG", "SET", "import-mode", "yes"), ("BITOP", "OR", "k0", *keys),
                                           ("CONFIG", "SET", "import-mode", "no")])[1], 50000)
        self.assertEqual(ask(self.client, [("STRLEN", "k1"), ("DEL", *keys)]), [50000, len(keys)])
        self.check_reads()


class SeveralCores(OneCore):
    CORES = 3

    def test_a_borrower_leaves_a_cold_value_to_the_way_that_can_wait(self):
        """A command that has borrowed sleeping cores needs no round of locks."""
        def rounds_of(commands):
            before = self.figure("multi_core_lock_rounds"), self.figure("commands_multi_core")
            self.compare(commands)
            self.assertGreater(self.figure("commands_multi_core"), before[1])
            return self.figure("multi_core_lock_rounds") - before[0]

        for commands in [("BITOP", "OR", "new", *STRINGS)], transaction(*(("STRLEN", key) for key in STRINGS)):
            self.fill()
            for _ in range(5):   # database 2 is empty
                self.assertTrue(eventually(lambda: rounds_of([("SELECT", 2), *commands, ("SELECT", 0)]) == 0, 60))
                self.compare([*commands, ("GET", "new"), *(("INCR", key) for key in STRINGS), ("DEL", "new")])
                self.check_reads()
                self.await_disk(len(STRINGS) + len(DATA), STRINGS)

    def test_a_value_is_booked_on_its_own_core_wherever_it_is_read(self):
        def accounts():
            return [int(re.search(r"data_bytes=(-?\d+)", it)[1]) for name, it in info(self.client, "cores").items()
                    if re.fullmatch(r"core\d+", name)]

        keys = [f"k{i}" for i in range(12)]
        ask(self.client, [("FLUSHALL",), *(it for key in keys for it in (("SADD", key, key * 20000), ("TYPE", key)))])
        self.await_disk(len(keys), [])
        before = accounts()
        self.assertEqual(len(before), self.CORES)
        for _ in range(30):
            ask(self.client, [("SINTERCARD", len(keys), *keys)])
            self.await_disk(len(keys), [])
        self.assertTrue(eventually(lambda: all(abs(a - b) < 1 << 20 for a, b in zip(before, accounts())), 20))


class SeveralNodes(Ways, unittest.TestCase):
    @classmethod
    def start(cls, *options):
        cluster = cls.enterClassContext(Spread(*options, cores=(1, 2, 1)))
        cluster.wait_settled()
        return cluster.nodes


if __name__ == "__main__":
    run()
