#!/usr/bin/python3
"""Commands over the nodes of a spread cluster, where random streams (differential/) show nothing:
many clients at once, large values, limits, and scripts that do not end."""

import itertools
import os
import random
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from spread_churn import Churn
from spread_nodes import COPIES_COUNT, Spread, info, share
from support.fixture import affordable, binary, eventually, run
from support.resp import NULL_ARRAY, OK, bulk, number, plain

MB = 1 << 20
SECONDS_MAX = 60   # for one reply; a deadlock ends there


class Case(unittest.TestCase):
    """One cluster for the class. self.a, self.b and self.c are keys of its first three nodes."""

    options = ()
    cores = (1, 2, 1)

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Spread(*cls.options, size=len(cls.cores), cores=cls.cores,
                                                   secret=True))
        cls.cluster.wait_settled()

    def setUp(self):
        self.client = self.connect(0)
        self.check(OK, "FLUSHALL")
        self.a, self.b, self.c = (self.cluster.key_on(self.cluster[i]) for i in range(3))

    def connect(self, index):
        return self.enterContext(self.cluster[index].client(SECONDS_MAX))

    def check(self, expected, *words, client=None):
        reply = (client or self.client).call(*words)
        self.assertTrue(reply == expected, f"{words!r:.200}: {reply!r:.200}")

    def check_error(self, start, reply):
        self.assertTrue(reply.is_error() and reply.value.startswith(start), reply)

    def configure(self, name, value):
        self.addCleanup(self.check, OK, "CONFIG", "SET", name,
                        plain(self.client.call("CONFIG", "GET", name))[1])
        self.check(OK, "CONFIG", "SET", name, value)


# ---- many clients, while partitions move ---------------------------------------------------------

ACCOUNTS = [f"account:{i}" for i in range(8)]
TRANSFER = "redis.call('decrby', {0}, ARGV[1]) return redis.call('incrby', {1}, ARGV[1])"
DECLARED = TRANSFER.format("KEYS[1]", "KEYS[2]")
UNDECLARED = TRANSFER.format("ARGV[2]", "ARGV[3]")
TOTAL = "local sum = 0 for _, key in ipairs(redis.call('keys', 'account:*')) do " \
        "sum = sum + redis.call('get', key) end return sum"


class Moving(Case):
    cores = (1, 2, 2, 1)
    entries = (0, 1, 3)

    def keep_moving(self, *rounds):
        """Repeats each of round(client, chance) in a thread, through a drain, a restart and more."""
        is_over = threading.Event()

        def repeat(index, one_round, client):
            chance = random.Random(index)
            one_round(client, chance)
            while not is_over.is_set():
                one_round(client, chance)
                time.sleep(0.002)

        churn = Churn(self.cluster, spare=[self.cluster[2]])
        with ThreadPoolExecutor(len(rounds)) as threads:
            loads = [threads.submit(repeat, index, one_round, self.connect(entry))
                     for index, (one_round, entry) in enumerate(zip(rounds, itertools.cycle(self.entries)))]
            try:
                while churn.count < 5 and not any(load.done() for load in loads):
                    churn.go_on()
                    time.sleep(0.01)
            finally:
                is_over.set()
        churn.finish()
        for load in loads:
            load.result()

    def test_a_pipeline_keeps_its_order(self):
        def appends(client, chance):
            keys = [f"{id(client)}:{i}" for i in range(12)]
            values = dict.fromkeys(keys, b"")
            requests, expected = [("MSET", *itertools.chain(*values.items()))], [b"OK"]
            for mark in (b"%d," % i for i in range(100)):
                key, other = chance.sample(keys, 2)
                values[key] += mark
                requests.append(("APPEND", key, mark))
                expected.append(len(values[key]))
                if chance.random() < 0.1:
                    more, reply = chance.choice([
                        ([("MGET", key, other)], [[values[key], values[other]]]),
                        ([("EVAL", "return redis.call('get', KEYS[1])", 1, key)], [values[key]]),
                        ([("EVAL", "return redis.call('get', ARGV[1])", 1, other, key)], [values[key]]),
                        ([("MULTI",), ("GET", key), ("EXEC",)], [b"OK", b"QUEUED", [values[key]]])])
                    requests += more
                    expected += reply
            self.assertEqual(list(map(plain, client.pipeline(requests))), expected)

        self.keep_moving(appends, appends, appends)

    def test_transfers_keep_their_sum(self):
        def by_exec(client, chance):
            source, target = chance.sample(ACCOUNTS, 2)
            reply = client.pipeline([("MULTI",), ("DECRBY", source, 3), ("INCRBY", target, 3), ("EXEC",)])
            self.assertEqual(reply[-1].kind, "*", reply)

        def by_script(client, chance):
            pair = chance.sample(ACCOUNTS, 2)
            reply = client.call(*chance.choice([("EVAL", DECLARED, 2, *pair, 5),
                                                ("EVAL", UNDECLARED, 0, 7, *pair)]))
            self.assertEqual(reply.kind, ":", reply)

        def by_watch(client, chance):
            source, target = chance.sample(ACCOUNTS, 2)
            one, other = plain(client.pipeline([("WATCH", source, target), ("MGET", source, target)])[1])
            reply = client.pipeline([("MULTI",), ("MSET", source, other, target, one), ("EXEC",)])
            self.assertIn(plain(reply[-1]), (None, [b"OK"]))

        def audit(client, chance):
            self.assertEqual(sum(map(int, plain(client.call("MGET", *ACCOUNTS)))), 0)
            if chance.random() < 0.2:
                self.check(number(0), "EVAL", TOTAL, 0, client=client)
                reply = client.pipeline([("MULTI",), ("INCRBY", ACCOUNTS[0], 0), ("DBSIZE",), ("EXEC",)])
                self.assertEqual(plain(reply[-1])[1], len(ACCOUNTS), reply)

        self.check(OK, "MSET", *itertools.chain(*((key, 0) for key in ACCOUNTS)))
        self.keep_moving(by_exec, by_exec, by_script, by_script, by_script, by_watch, audit)
        audit(self.client, random.Random(0))

    def test_mset_is_never_seen_in_part(self):
        def write(client, chance):
            value = chance.random()
            pairs = ((key, value) for key in chance.sample(ACCOUNTS, len(ACCOUNTS)))
            self.check(OK, "MSET", *itertools.chain(*pairs), client=client)

        def read(client, _):
            self.assertEqual(len(set(plain(client.call("MGET", *ACCOUNTS)))), 1)

        self.keep_moving(write, write, write, read, read)

    def test_scan_returns_each_key_once(self):
        keys = sorted(b"key:%d" % i for i in range(affordable(3000)))

        def scan(client, chance):
            cursor, found = None, []
            while cursor != b"0":
                cursor, some = plain(client.call("SCAN", cursor or 0, "COUNT", chance.randint(1, 100)))
                self.assertLess(int(cursor), 2 ** 53)
                found += some
            self.assertEqual(sorted(found), keys)
            self.check(number(len(keys)), "DBSIZE", client=client)

        self.check(OK, "MSET", *itertools.chain(*((key, 0) for key in keys)))
        self.keep_moving(scan, scan)


# ---- one client ----------------------------------------------------------------------------------


class Values(Case):
    def test_large_values_pass_and_are_copied(self):
        value = os.urandom(12 * MB)
        self.check(OK, "MSET", self.b, value, self.c, "small")
        self.assertTrue(plain(self.client.call("MGET", self.b, self.c)) == [value, b"small"])
        self.check(OK, "RENAME", self.b, self.c)
        self.check(number(len(value)), "EVAL",
                   "return redis.call('append', KEYS[1], redis.call('get', KEYS[2]))", 2, self.b, self.c)
        self.check(bulk(value), "GET", self.b)

    def test_a_copy_may_be_larger_than_a_request(self):
        self.configure("proto-max-bulk-len", "1mb")
        self.configure("client-query-buffer-limit", "1mb")
        for length in range(1, 13):
            self.check(number(length), "RPUSH", self.b, os.urandom(MB // 4))
        self.check(OK, "RENAME", self.b, self.c)
        self.check(number(12), "LLEN", self.c)

    def test_a_value_over_64_mb_is_not_copied(self):
        self.check(number(70 * MB + 1), "SETRANGE", self.b, 70 * MB, "x")
        self.check(OK, "SET", self.c, "old")
        self.assertIn(b"64 MB", self.client.call("RENAME", self.b, self.c).value)
        self.check(bulk("old"), "GET", self.c)
        self.check(OK, "RENAME", self.b, f"{{{self.b}}}")
        self.check(number(2), "DEL", f"{{{self.b}}}", self.c)

    def test_a_copy_keeps_the_expiry_of_fields(self):
        self.client.pipeline([("HSET", self.b, "short", 1, "long", 2),
                              ("HEXPIRE", self.b, 5000, "FIELDS", 1, "long"),
                              ("HPEXPIRE", self.b, 50, "FIELDS", 1, "short")])
        self.check(OK, "RENAME", self.b, self.c)
        self.assertTrue(eventually(lambda: plain(self.client.call("HKEYS", self.c)) == [b"long"]))
        self.assertGreater(plain(self.client.call("HTTL", self.c, "FIELDS", 1, "long"))[0], 0)

    def test_a_key_that_is_read_as_a_copy_counts_as_used(self):
        self.check(number(1), "SADD", self.b, "x")
        self.check(OK, "RESTORE", self.b, 0, self.client.call("DUMP", self.b).value, "REPLACE",
                   "IDLETIME", 5000)
        self.assertEqual(plain(self.client.call("SUNION", self.b, self.c)), [b"x"])
        self.assertLess(self.client.call("OBJECT", "IDLETIME", self.b).value, 5000)

    def test_a_command_on_copies_has_its_own_events(self):
        self.check(OK, "MSET", self.b, 1, self.c, 2)
        self.configure("notify-keyspace-events", "KAmn")
        listener = self.connect(1)
        for key, words, events in (
                (self.c, ("COPY", self.b, self.c, "REPLACE"), [b"copy_to"]),
                (self.a, ("LCS", self.a, self.c), [b"keymiss"]),
                (self.a, ("RENAME", self.b, self.a), [b"new", b"rename_to"])):
            listener.call("SUBSCRIBE", f"__keyspace@0__:{key}")
            self.assertFalse(self.client.call(*words).is_error())
            self.assertEqual([plain(listener.read())[2] for _ in events], events)

    def test_a_cursor_may_have_any_spelling_and_go_to_any_node(self):
        keys = sorted(b"key:%d" % i for i in range(300))
        self.check(OK, "MSET", *itertools.chain(*((key, 0) for key in keys)))
        clients = itertools.cycle([self.connect(index) for index in range(3)])
        cursor, found = None, []
        while cursor != b"0":
            cursor, some = plain(next(clients).call("SCAN", b"+0" + (cursor or b"")))
            found += some
        self.assertEqual(sorted(found), keys)

    def test_keys_ends_if_a_node_may_not_send_so_many(self):
        self.check(OK, "MSET", *itertools.chain(*((b"%1000d" % i, 0) for i in range(9000))))
        for node in self.cluster:
            self.addCleanup(node.call, "CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
            node.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        self.check_error(b"ERR", self.client.call("KEYS", "*"))

    def test_a_pop_from_the_last_of_many_keys_asks_each_once(self):
        keys = [f"list:{i}" for i in range(3000)]
        self.client.call("RPUSH", keys[-1], "x")
        before = sum(int(info(node, "stats")["total_net_input_bytes"]) for node in self.cluster)
        self.assertEqual(plain(self.client.call("BLPOP", *keys, 0)), [b"list:2999", b"x"])
        after = sum(int(info(node, "stats")["total_net_input_bytes"]) for node in self.cluster)
        self.assertLess(after - before, 500 * len(keys))

    def test_a_long_transaction_and_a_union_of_many_keys(self):
        keys = [f"set:{i % 50}" for i in range(700)]
        requests = [("SADD", key, i) if i % 300 else ("SUNION", *keys[:60]) for i, key in enumerate(keys)]
        replies = plain(self.client.pipeline([("MULTI",), *requests, ("EXEC",)])[-1])
        self.assertEqual([len(reply) for reply in replies if reply != 1], [0, 299, 598])

    def test_a_watched_key_of_another_node_ends_exec(self):
        self.check(OK, "WATCH", self.b)
        self.check(OK, "SET", self.b, 1, client=self.connect(2))
        self.assertEqual(self.client.pipeline([("MULTI",), ("SET", self.c, 1), ("EXEC",)])[-1], NULL_ARRAY)


class FullNode(Case):
    """The second node is over maxmemory. With copies, all are."""

    def setUp(self):
        super().setUp()   # a follower may still be full from the last test
        self.assertTrue(eventually(lambda: self.client.call("MSET", self.a, 1, self.b, 1, self.c, 1) == OK))
        self.check(number(3), "DEL", self.a, self.b, self.c)

    def fill(self):
        self.check(number(40 * MB + 1), "SETRANGE", f"{{{self.b}}}", 40 * MB, "x")
        self.configure("maxmemory", "32mb")
        self.assertTrue(eventually(lambda: self.client.call("SET", f"{{{self.b}}}x", 1).is_error()))

    def test_commands_are_refused_whole(self):
        self.check(number(1), "RPUSH", self.c, "x")
        self.fill()
        for words in (("SET", self.b, 1), ("MSET", self.a, 1, self.b, 1), ("COPY", self.c, self.b),
                      ("LMOVE", self.c, self.b, "LEFT", "LEFT")):
            self.check_error(b"OOM", self.client.call(*words))
        for keys in ([self.b], [self.a, self.b]):
            replies = self.client.pipeline([("MULTI",), *(("SET", key, 1) for key in keys), ("EXEC",)])
            self.check_error(b"EXECABORT Transaction discarded because of: OOM", replies[-1])
        self.check(number(0), "EXISTS", self.a, self.b)
        self.check(number(2), "DEL", self.c, f"{{{self.b}}}")

    @unittest.skipIf(COPIES_COUNT > 1, "it speaks of a cache, where the other nodes have room")
    def test_it_passes_transactions_and_scripts_on(self):
        self.fill()
        client = self.connect(1)
        for keys in ([self.a], [self.a, self.c]):
            writes = [("SET", key, 1) for key in keys]
            scripts = [("EVAL", head + body, len(keys), *keys) for head in ("", "#!lua\n")
                       for body in ("return redis.call('set', KEYS[#KEYS], 1)",
                                    "return redis.call('set', KEYS[#KEYS] .. '', 1)")]
            self.assertEqual(client.pipeline(scripts), [OK] * len(scripts))
            for requests in (writes, scripts):
                self.assertEqual(client.pipeline([("MULTI",), *requests, ("EXEC",)])[-1].value,
                                 (OK,) * len(requests))
        for request in (("SET", self.b, 1), ("EVAL", "return redis.call('set', KEYS[1], 1)", 1, self.b),
                        ("EVAL", "#!lua\nreturn redis.call('set', ARGV[1], 1)", 0, self.b)):
            self.check_error(b"OOM", client.call(*request))
            self.assertIn("OOM", repr(client.pipeline([("MULTI",), request, ("EXEC",)])[-1]))

    def test_its_queue_of_a_transaction_has_a_limit(self):
        self.fill()
        replies = self.connect(1).pipeline([("MULTI",), *[("SET", self.a, "x" * MB)] * 40, ("EXEC",)])
        self.check_error(b"EXECABORT", replies[-1])

    def test_a_key_is_renamed_onto_it(self):
        sources = {size: f"{{{self.c}}}{size}" for size in (10, 4 * MB)}
        for size, key in sources.items():
            self.check(OK, "SET", key, "x" * size)
        self.fill()
        for size, key in sources.items():
            self.check(OK, "RENAME", key, self.b, client=self.connect(size > MB))
            self.check(number(size), "STRLEN", self.b)

    def test_it_gets_a_library(self):
        self.fill()
        self.check(bulk("one"), "FUNCTION", "LOAD", "#!lua name=one\nredis.register_function{"
                   "function_name='one', callback=function() return 1 end, flags={'no-writes'}}")
        self.check(number(1), "FCALL", "one", 0, client=self.connect(1))

    def test_a_value_that_does_not_fit_stays_where_it_is(self):
        self.configure("maxmemory-clients", "2mb")
        self.check(number(10 * MB + 1), "SETRANGE", self.c, 10 * MB, "x")
        self.fill()
        self.check_error(b"", self.client.call("RENAME", self.c, self.b))
        self.check(number(10 * MB + 1), "STRLEN", self.c)

    def test_scripts_are_refused_at_their_first_write(self):
        self.fill()
        for head, body in itertools.product(("", "#!lua\n"), (
                "return redis.call('set', KEYS[2], 1)",
                "return redis.call('mset', KEYS[1], 1, KEYS[2], 1)",
                "redis.pcall('set', KEYS[2], 1) return redis.call('set', KEYS[2], 1)")):
            self.check_error(b"OOM", self.client.call("EVAL", head + body, 2, self.a, self.b))
            self.check(number(0), "EXISTS", self.a, self.b)
        self.check(OK, "EVAL", "#!lua flags=allow-oom\nreturn redis.call('set', KEYS[2], 1)", 2,
                   self.a, self.b)


class Scripts(Case):
    options = ("--busy-reply-threshold", 50, "--rename-command", "LMOVE", "SHIFT")

    def test_an_unsorted_set_of_another_node_comes_in_the_order_of_its_texts(self):
        self.client.call("SADD", self.b, 1, 2, 10)
        self.assertEqual(plain(self.client.call("EVAL", "return redis.call('sort', ARGV[1], 'by', 'nosort')",
                                                1, self.a, self.b)), [b"1", b"10", b"2"])

    def kill(self, kind, *words):
        """The request holds self.b and self.c without end."""
        other = self.connect(2)
        self.client.send(*words, 2, self.b, self.c)
        self.assertTrue(eventually(lambda: other.call("GET", self.b).is_error(), SECONDS_MAX))
        for request in (("GET", self.c), ("MSET", self.a, 1, self.b, 1), ("FLUSHALL",)):
            reply = other.call(*request)
            self.check_error(b"BUSY", reply)
            self.assertIn(kind.encode() + b" KILL", reply.value)
        self.check(OK, "SET", self.a, 1, client=other)
        self.check(OK, kind, "KILL", client=other)
        self.assertIn(b"killed", self.client.read().value)
        self.check(OK, "MSET", self.b, 1, self.c, 1, client=other)

    def test_a_script_that_computes_is_busy_and_can_be_killed(self):
        self.kill("SCRIPT", "EVAL", "while true do end")

    def test_a_function_that_calls_is_busy_and_can_be_killed(self):
        self.check(bulk("endless"), "FUNCTION", "LOAD", "#!lua name=endless\nredis.register_function("
                   "'poll', function(keys) while true do redis.call('get', keys[1]) end end)")
        self.kill("FUNCTION", "FCALL", "poll")

    def test_a_script_that_has_kept_to_one_node_may_leave_it_after_a_write(self):
        self.configure("script-trust-tags", "yes")
        text = "redis.call('incr', KEYS[1]) return redis.call(unpack(ARGV))"
        self.check(bulk(1), "EVAL", text, 1, self.a, "GET", self.a)
        self.check(OK, "SET", self.b, 1)
        self.check(number(2), "EVAL", text, 1, self.a, "DBSIZE")

    def test_two_scripts_that_leave_their_nodes_after_a_write_take_turns(self):
        text = ("redis.call('incr', KEYS[1]) if not ARGV[1] then return 0 end redis.log(3, 'will leave') "
                "while redis.call('pubsub', 'numsub', 'leave')[2] == 0 do end "
                "return redis.call('incr', ARGV[1])")
        first, second = self.connect(0), self.connect(1)
        self.configure("busy-reply-threshold", 0)
        for key in self.a, self.b:
            self.check(number(0), "EVAL", text, 1, key)
        first.send("EVAL", text, 1, self.a, self.b)
        self.cluster[0].wait_log("will leave")
        second.send("EVAL", text, 1, self.b, self.a)
        self.check(number(1), "EVAL", "return redis.call('incr', KEYS[1])", 1, self.c)
        self.connect(2).call("SUBSCRIBE", "leave")
        self.assertEqual([first.read(), second.read()], [number(2), number(3)])

    def test_a_cycle_over_two_nodes_ends_the_script_without_the_token(self):
        def has_token(node):
            before = info(node, "stats")["commands_relayed"]
            node.call("EXISTS", "")   # a key of partition 0
            return info(node, "stats")["commands_relayed"] == before

        home = 1 if has_token(self.cluster[0]) else 0
        own = (self.a, self.b)[home]
        first, second, listener = self.connect(home), self.connect(2), self.connect(2)
        text = ("redis.call('incr', KEYS[1]) if not ARGV[1] then return 0 end "
                "redis.call('incr', ARGV[1]) redis.log(3, 'the first holds') "
                "while redis.call('pubsub', 'numsub', 'go')[2] == 0 do end "
                "return redis.call('incr', ARGV[2])")
        self.configure("busy-reply-threshold", 0)
        self.configure("script-trust-tags", "yes")
        self.check(number(0), "EVAL", text, 1, own, client=first)
        first.send("EVAL", text, 1, own, self.c, f"{{{own}}}")
        self.cluster[home].wait_log("the first holds")
        second.send("EVAL", "redis.call('incr', ARGV[1]) redis.log(3, 'the second holds') "
                    "return redis.call('exists', ARGV[2])", 0, f"{{{own}}}", self.c)
        self.cluster[2].wait_log("the second holds")
        listener.call("SUBSCRIBE", "go")
        self.check_error(b"ERR Script stopped", first.read())
        self.assertEqual(second.read().kind, ":")

    def test_a_script_may_call_a_renamed_command(self):
        self.check(number(2), "RPUSH", self.b, "x", "y")
        for target, element in ((self.c, "x"), (f"{{{self.b}}}", "y")):
            self.check(bulk(element), "EVAL", "return redis.call('shift', KEYS[1], KEYS[2], 'left', 'left')",
                       3, self.b, target, self.c)

    def test_a_sha_works_on_a_node_that_has_not_seen_its_script(self):
        for index, ask in enumerate((lambda sha: [("EVALSHA", sha, 0)],
                                     lambda sha: [("SCRIPT", "EXISTS", sha)],
                                     lambda sha: [("MULTI",), ("EVALSHA", sha, 0), ("EXEC",)])):
            text = f"return 1 -- {index}"
            self.check(number(1), "EVAL", text, 0)
            sha = self.client.call("EVAL", "return redis.sha1hex(ARGV[1])", 0, text).value
            self.assertIn(plain(self.connect(1).pipeline(ask(sha))[-1]), (1, [1]))
        self.check_error(b"NOSCRIPT", self.client.call("EVALSHA", "0" * 40, 0))


class Interrupted(unittest.TestCase):
    """A script keeps reading a key of the last node, until that node is killed."""

    ENDLESS = ("redis.call('get', ARGV[1]) redis.log(3, 'has written') "   # else it might get the key's next owner
               "while true do redis.call('get', ARGV[1]) end")
    STRAYS = ("redis.call('incr', KEYS[1]) if not ARGV[1] then return 0 end "
              "redis.call('incr', ARGV[2]) redis.call('incr', KEYS[1]) " + ENDLESS)

    def start(self, *options):
        self.cluster = self.enterContext(Spread(*options, "--busy-reply-threshold", 0, size=4,
                                                cores=(2, 1, 1, 1), partitions=8, election_ms=500))
        self.cluster.wait_settled()
        self.client = self.enterContext(self.cluster[0].client(SECONDS_MAX))
        return [self.cluster.key_on(node) for node in self.cluster]

    def interrupt(self, *words):
        self.client.send("EVAL", *words)
        self.cluster[0].wait_log("has written")
        self.cluster[3].kill()
        self.assertIn(b"was lost", self.client.read().value)
        self.client = self.enterContext(self.cluster[1].client(SECONDS_MAX))

    def test_a_flush_is_undone(self):
        a, b, c, lost = self.start()
        self.client.call("MSET", a, 1, b, 2, c, "x" * MB)
        self.interrupt("redis.call('incr', KEYS[1]) redis.call('flushall') "
                       "redis.call('mset', KEYS[1], 0, KEYS[2], 0) " + self.ENDLESS, 2, a, b, lost)
        self.assertTrue(plain(self.client.call("MGET", a, b, c)) == [b"1", b"2", b"x" * MB])
        self.assertNotIn("it cannot undo", "".join(node.log() for node in self.cluster))

    def test_a_trusted_script_keeps_no_write_from_after_it_left_its_node(self):
        own, other, _, lost = self.start("--script-trust-tags", "yes")
        self.assertEqual(self.client.call("EVAL", self.STRAYS, 1, own), number(0))
        self.interrupt(self.STRAYS, 1, own, lost, other)
        self.assertEqual(plain(self.client.call("MGET", own, other)), [b"2", None])

    def test_without_trust_a_script_keeps_no_write(self):
        own, other, _, lost = self.start()
        self.assertEqual(self.client.call("EVAL", self.STRAYS, 1, own), number(0))
        self.interrupt(self.STRAYS, 1, own, lost, other)
        self.assertEqual(plain(self.client.call("MGET", own, other)), [b"1", None])


class Counting(unittest.TestCase):
    def test_dbsize_counts_a_partition_once_that_arrives_while_it_waits(self):
        """Only with copies does a partition arrive behind a waiting command, as nothing is sent."""
        cluster = self.enterContext(Spread("--busy-reply-threshold", 0, copies_count=3, size=4,
                                           partitions=16, election_ms=500))
        cluster.wait_settled()
        self.assertTrue(eventually(lambda: all(share(node) == 4 for node in cluster), 30))
        giver, taker = cluster[3], cluster[1]
        key, before = cluster.key_on(taker), share(taker)
        script, counter = (self.enterContext(node.client(SECONDS_MAX)) for node in (taker, cluster[2]))
        counter.call("MSET", *itertools.chain(*((name, 0) for name in range(1000))))
        script.send("EVAL_RO", "redis.log(3, 'has the key') while true do end", 1, key)
        taker.wait_log("has the key")
        counter.send("DBSIZE")
        self.assertTrue(eventually(lambda: "cmdstat_dbsize" in info(giver, "commandstats")))
        self.assertEqual(giver.call("CLUSTER", "DRAIN"), OK)
        self.assertTrue(eventually(lambda: share(taker) > before, 30))
        self.assertEqual(taker.call("SCRIPT", "KILL"), OK)
        self.assertEqual(counter.read(), number(1000))


class Module(Case):
    @classmethod
    def setUpClass(cls):
        cls.options = ("--load-module",
                       os.path.join(os.path.dirname(binary()), "test", "module", "tally.so"))
        super().setUpClass()

    def test_its_command_has_keys_on_two_nodes_and_its_values_move(self):
        self.check(number(3), "TALLY.ADD", self.b, "apples", 3)
        self.check(number(3), "TALLY.ADDFROM", self.c, self.b, "apples")
        self.check(number(6), "EVAL", "return redis.call('tally.addfrom', KEYS[1], KEYS[2], 'apples')",
                   2, self.b, self.c)
        self.check(OK, "RENAME", self.b, self.a)
        self.check(OK, "CLUSTER", "DRAIN")
        self.assertTrue(eventually(lambda: share(self.cluster[0]) == 0, SECONDS_MAX))
        self.check(number(9), "TALLY.ADDFROM", self.a, self.c, "apples")


if __name__ == "__main__":
    run()
