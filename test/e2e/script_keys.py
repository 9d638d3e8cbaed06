#!/usr/bin/python3
"""Scripts beside other clients: undeclared keys, deadlocks, long scripts, BUSY and KILL, the log."""

import os
import random
import sys
import threading
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support.fixture import ServerCase, eventually, run, start_server    # noqa: E402
from support.resp import NULL_ARRAY, OK, array, bulk, number, plain      # noqa: E402

KEYS = [f"account:{i}" for i in range(8)]
# A script says where it is, and computes until the test subscribes to that name.
GATE = """local function gate(name)
    redis.log(redis.LOG_WARNING, 'at ' .. name .. '.')
    while redis.call('pubsub', 'numsub', name)[2] == 0 do for i = 1, 1e5 do end end
end """


class Case(ServerCase):
    gates = 0

    def gated(self, text, keys=(), *arguments):
        """Starts a script that calls gate(ARGV[1]), until it is there. Gives its connection, and
        the function that lets it go on."""
        Case.gates += 1
        name, client = f"gate{Case.gates}", self.connect(timeout=60)
        client.send("EVAL", GATE + text, len(keys), *keys, name, *arguments)
        self.assertTrue(eventually(lambda: f"at {name}." in self.server.stderr(), 20))
        return client, lambda: self.connect().call("SUBSCRIBE", name)

    def sent(self, *words):
        client = self.connect(timeout=60)
        client.send(*words)
        self.client.call("INFO", "server")   # every core has had a turn
        return client


class Keys(Case):
    options = ("--busy-reply-threshold", "0")

    def test_a_pipeline_keeps_its_order_on_undeclared_keys(self):
        append = "return redis.call('append', ARGV[1], 'x')"
        for key in KEYS:
            requests = [words for other in KEYS for words in (
                ("EVAL", append, 1, other, key), ("EVAL", append, 0, key), ("APPEND", key, "x"))]
            self.assertEqual(self.client.pipeline(requests), [number(i + 1) for i in range(24)])

    def test_commands_that_hold_what_a_script_wants_back_off(self):
        text = ("redis.call('set', KEYS[1], 'script') gate(ARGV[1]) "
                "for i = 2, #ARGV do redis.call('set', ARGV[i], 'script') end return 1")
        for key in KEYS[:4]:
            self.client.call("FLUSHALL")
            script, go_on = self.gated(text, [key], *KEYS)
            others = [self.sent("MGET", *KEYS), self.sent("DBSIZE"),
                      self.sent("EVAL", "return redis.call('exists', unpack(KEYS))", 8, *KEYS)]
            go_on()
            self.assertEqual(script.read(), number(1))
            self.assertEqual([plain(other.read()) for other in others], [[b"script"] * 8, 8, 8])

    def test_two_writers_that_want_each_others_keys_take_turns(self):
        text = ("redis.call('append', KEYS[1], KEYS[1]) if ARGV[1] ~= '' then gate(ARGV[1]) end "
                "return redis.call('append', ARGV[2], KEYS[1])")
        first, go_on = self.gated(text, ["a"], "b")
        second = self.sent("EVAL", GATE + text, 1, "b", "", "a")
        go_on()
        self.assertEqual([first.read(), second.read()], [number(1), number(2)])
        self.check(array(bulk("ab"), bulk("ab")), "MGET", "a", "b")

    def test_a_script_that_names_a_key_twice_does_not_wait_for_itself(self):
        long, go_on = self.gated("gate(ARGV[1]) return 0", KEYS)
        script = self.sent("EVAL", "return redis.call('exists', unpack(ARGV))", 1, "{t}k", "{t}a", *KEYS, "{t}a")
        go_on()
        self.assertEqual([long.read(), script.read()], [number(0)] * 2)

    def runs_count(self):
        """Of scripts that call STRLEN once."""
        stats = self.client.call("INFO", "commandstats").value.partition(b"cmdstat_strlen:calls=")[2]
        return int(stats.partition(b",")[0] or 0)

    def test_readers_in_no_cycle_do_not_begin_again(self):
        self.check(OK, "CONFIG", "RESETSTAT")
        long, go_on = self.gated("redis.call('get', KEYS[1]) gate(ARGV[1]) return 0", ["wanted"])
        text = "redis.call('strlen', ARGV[1]) return redis.call('exists', 'wanted')"
        readers = [self.sent("EVAL_RO", text, 0, key) for key in KEYS]
        self.assertTrue(eventually(lambda: self.runs_count() >= len(KEYS), 60))
        for _ in range(100):
            self.runs_count()
        go_on()
        self.assertEqual({client.read() for client in (long, *readers)}, {number(0)})
        self.assertEqual(self.runs_count(), len(KEYS))

    def test_a_line_of_writers_gives_way_to_a_reader_with_the_token(self):
        """After its third run, a writer waits for the token without its key."""
        keys = [f"key:{i}" for i in range(100)]
        self.check(OK, "CONFIG", "RESETSTAT")
        reader, go_on = self.gated("redis.call('time') gate(ARGV[1]) "
                                   "for i = #ARGV, 2, -1 do redis.call('get', ARGV[i]) end return 0", (), *keys)
        text = "redis.call('strlen', KEYS[1]) return redis.call(ARGV[1], KEYS[1])"
        writers = [self.sent("EVAL", text, 1, key, "incr") for key in keys]
        self.assertTrue(eventually(lambda: self.runs_count() >= 3 * len(keys), 60))
        self.check(number(0), "EXISTS", *keys)
        self.assertEqual(self.runs_count(), 3 * len(keys))
        go_on()
        self.assertEqual(reader.read(), number(0))
        self.assertEqual({writer.read() for writer in writers}, {number(1)})

    def well_behaved(self, *keys):
        """A new script that has so far kept to its keys. With arguments it writes, waits at its
        gate, and then runs the command that they spell."""
        Case.gates += 1
        text = ("redis.call('incr', KEYS[1]) if ARGV[1] then if ARGV[1] ~= '' then gate(ARGV[1]) end "
                f"return redis.call(unpack(ARGV, 2)) end -- {Case.gates}")
        self.client.call("EVAL", GATE + text, len(keys), *keys)
        return text

    def check_take_turns(self, one, other):
        text = self.well_behaved(*one)
        first, go_on = self.gated(text, one, "incr", other[0])
        second = self.sent("EVAL", GATE + text, len(other), *other, "", "incr", one[0])
        go_on()
        self.assertEqual([first.read(), second.read()], [number(1), number(3)])

    def test_a_script_without_a_common_tag_is_never_stopped(self):
        self.trust_tags()
        self.check_take_turns(["a"], ["b"])
        self.check_take_turns(["{}a"], ["{b"])
        self.check_take_turns(["{a}", "{c}"], ["{b}", "d"])

    def test_a_script_that_leaves_its_tag_is_not_stopped(self):
        self.check_take_turns(["{a}"], ["{b}"])

    def trust_tags(self):
        self.check(OK, "CONFIG", "SET", "script-trust-tags", "yes")
        self.addCleanup(self.enterContext(self.server.client()).call,
                        "CONFIG", "SET", "script-trust-tags", "no")

    def test_scripts_that_count_keys_take_turns(self):
        text = "redis.call('incr', KEYS[1]) if ARGV[1] then gate(ARGV[1]) end return redis.call('info')"
        first, go_on = self.gated(text, ["a"])
        second = self.sent("EVAL", GATE + text, 1, "b")
        go_on()
        self.assertEqual(self.stopped([first, second]), [False, False])

    def test_proven_scripts_write_while_another_has_the_token(self):
        script, go_on = self.gated("redis.call('incr', 'undeclared') gate(ARGV[1])")
        self.check(number(1), "EVAL", "local new = KEYS[1] return redis.call('incr', new)", 1, "a")
        self.client.call("FUNCTION", "LOAD", "#!lua name=proven\nredis.register_function('up', "
                         "function(keys) return redis.call('incr', keys[1]) end)")
        self.check(number(2), "FCALL", "up", 1, "a")
        self.check(number(3), "EVAL", "local function up(key) return redis.call('incr', key) end "
                   "return up(KEYS[1])", 1, "a")
        go_on()
        script.read()

    def test_a_script_that_calls_info_is_not_proven(self):
        first, go_on = self.gated("redis.call('incr', 'a') gate(ARGV[1]) redis.call('incr', 'b')")
        second = self.sent("EVAL", "redis.log(3, 'will count') redis.call('incr', KEYS[1]) "
                           "return redis.call('info')", 1, "b")
        self.assertTrue(eventually(lambda: "will count" in self.server.stderr(), 20))
        go_on()
        self.assertEqual(self.stopped([first, second]), [False, False])

    def leaving(self, *plans):
        """For each (key, *command), a script writes the key. Then all run their commands."""
        self.trust_tags()
        texts = [self.well_behaved(plan[0]) for plan in plans]
        scripts = [self.gated(text, plan[:1], *plan[1:]) for text, plan in zip(texts, plans)]
        for _, go_on in scripts:
            go_on()
        return [client for client, _ in scripts]

    def stopped(self, clients):
        return ["Script stopped" in str(client.read()) for client in clients]

    def test_one_script_of_a_cycle_is_stopped_and_none_that_waits_for_it(self):
        stopped = self.stopped(self.leaving(("{w}", "incr", "{a}"), ("{a}", "incr", "{b}"),
                                            ("{b}", "del", *KEYS, "{c}"), ("{c}", "incr", "{a}")))
        self.assertEqual((stopped[0], sum(stopped)), (False, 1))

    def test_cycles_of_scripts_that_want_all_keys(self):
        for key in ("{b}", "{c}", "{d}"):
            for command in (["dbsize"], ["del", *KEYS, "{a}"]):
                scripts = self.leaving(("{a}", "dbsize"), (key, *command))
                self.assertEqual(sum(self.stopped(scripts)), 1)

    def test_the_script_with_the_token_wins_each_of_its_cycles(self):
        scripts = self.leaving(("{a}", "incr", "t"), ("{b}", "incr", "t"), ("t", "del", "{a}", "{b}"))
        self.assertEqual(self.stopped(scripts), [True, True, False])

    def test_a_cycle_is_broken_while_others_wait_for_a_long_script(self):
        long, go_on = self.gated("gate(ARGV[1])", ["long"])
        scripts = self.leaving(("{v}", "incr", "long"), ("{w}", "incr", "{v}"),
                               ("{a}", "incr", "{b}"), ("{b}", "incr", "{a}"))
        self.assertEqual(sum(self.stopped(scripts[2:])), 1)
        go_on()
        self.assertEqual(self.stopped([long, *scripts[:2]]), [False] * 3)

    def test_scripts_of_one_hash_tag_take_turns(self):
        self.trust_tags()
        text = ("redis.call('incr', KEYS[1]) if ARGV[1] ~= '' then gate(ARGV[1]) end "
                "return redis.call('incr', ARGV[2])")
        self.client.call("EVAL", GATE + text, 1, "{q}c", "", "{q}d")
        first, go_on = self.gated(text, ["{q}a"], "{q}b")
        second = self.sent("EVAL", GATE + text, 1, "{q}b", "", "{q}a")
        self.check(number(1), "EVAL", GATE + text, 1, "{other}a", "", "{other}b")
        go_on()
        self.assertEqual([first.read(), second.read()], [number(1), number(2)])

    def test_a_waiting_client_comes_before_the_next_script(self):
        push, pop = ("EVAL", "return redis.call(unpack(ARGV))", 0), ("LPOP", "q")
        self.client.pipeline([(*push, "RPUSH", "q", "x"), (*push, *pop)])
        popper = self.sent("BLPOP", "q", 0)
        self.assertTrue(eventually(lambda: self.info("clients")["blocked_clients"] == "1"))
        replies = self.client.pipeline([(*push, "RPUSH", "q", "x"), (*push, *pop)])
        self.assertEqual([plain(reply) for reply in replies], [1, None])
        self.assertEqual(plain(popper.read()), [b"q", b"x"])

    def test_select_counts_in_the_transaction_of_a_client_that_has_gone(self):
        for first in (("GET", "a"), ("EVAL", "return 1", 1, "a")):
            self.client.call("FLUSHALL")
            script, go_on = self.gated("gate(ARGV[1])", ["a"])
            client = self.connect()
            name = client.pipeline([("CLIENT", "ID"), ("MULTI",), first, ("SELECT", 1),
                                    ("SET", "w", 1)])[0].value
            client.send("EXEC")
            self.assertTrue(eventually(
                lambda: b"cmd=exec" in self.client.call("CLIENT", "LIST", "ID", name).value))
            self.check(number(1), "CLIENT", "KILL", "ID", name)
            go_on()
            script.read()
            self.assertTrue(eventually(lambda: list(self.info("keyspace")) == ["db1"]))

    def test_a_pause_of_writes_waits_for_a_running_script_and_lets_readers_run(self):
        script, go_on = self.gated("gate(ARGV[1]) return redis.call('incr', 'late')")
        pauser = self.sent("CLIENT", "PAUSE", 100000, "WRITE")
        pauser.send("GET", "late")
        self.check(number(1), "EVAL", "#!lua flags=no-writes\nreturn 1", 0)
        go_on()
        self.assertEqual([script.read(), pauser.read(), pauser.read()], [number(1), OK, bulk("1")])
        writer = self.sent("EVAL", "return redis.call('incr', 'late')", 0)
        self.check(bulk("1"), "GET", "late")
        self.check(OK, "CLIENT", "UNPAUSE")
        self.assertEqual(writer.read(), number(2))

    def test_commands_that_would_wait_answer_at_once(self):
        reply = self.client.call("EVAL", "return {redis.call('bzpopmin', 'z', 0), "
                                 "redis.call('blpop', 'l', 0), redis.call('wait', 1, 0)}", 0)
        self.assertEqual(plain(reply), [None, None, 0])

    def test_no_key_expires_within_a_script(self):
        script, go_on = self.gated("redis.call('set', KEYS[1], 'v', 'px', 1) gate(ARGV[1]) "
                                   "return redis.call('get', KEYS[1])", ["k"])
        self.client.call("BLPOP", "nothing", "0.2")
        go_on()
        self.assertEqual(script.read(), bulk("v"))

    def test_very_many_keys(self):
        self.check(number(70000), "EVAL", "for i = 1, 70000 do redis.call('set', 'k' .. i, i) end "
                   "return redis.call('dbsize')", 0, client=self.connect(timeout=120))
        self.check(number(11111), "EVAL", """local cursor, count = '0', 0
            repeat
                local found = redis.call('scan', cursor, 'match', 'k1*', 'count', 1000)
                for _, key in ipairs(found[2]) do count = count + redis.call('del', key) end
                cursor = found[1]
            until cursor == '0' return count""", 0, client=self.connect(timeout=120))

    def test_session_commands_and_waiting_clients(self):
        listener, popper = self.connect(), self.sent("BLPOP", *KEYS, 0)
        listener.call("SUBSCRIBE", "news")
        self.check(number(1), "EVAL", "redis.call('rpush', ARGV[1], 'job') redis.call('select', 2) "
                   "redis.call('set', 'k', 1) return redis.call('publish', 'news', 'x')", 0, KEYS[5])
        self.assertEqual(plain(popper.read()), [KEYS[5].encode(), b"job"])
        self.assertEqual(plain(listener.read())[2], b"x")
        self.assertEqual(self.client.pipeline([("EXISTS", "k"), ("SELECT", 2), ("EXISTS", "k")]),
                         [number(0), OK, number(1)])

    def test_in_a_transaction(self):
        incr = ("EVAL", "return redis.call('incr', ARGV[1])", 0, "n")
        replies = self.client.pipeline([("MULTI",), incr, ("INCR", "n"), ("SELECT", 1), incr,
                                        ("DBSIZE",), ("CONFIG", "GET", "databases"), ("EXEC",)])
        self.assertEqual(plain(replies[-1])[3:], [1, 1, [b"databases", b"16"]])
        replies = self.client.pipeline([("WATCH", "n"), incr, ("MULTI",), incr, ("EXEC",)])
        self.assertEqual(replies[-1], NULL_ARRAY)

    def test_a_transaction_is_not_refused_halfway_for_lack_of_memory(self):
        increment = "return redis.call('incr', KEYS[1])"
        scripts = [("EVAL", head + increment, 1, "n") for head in ("", "#!lua\n")]
        replies = self.client.pipeline([("MULTI",), ("CONFIG", "SET", "maxmemory", 1), *scripts,
                                        ("EXEC",), scripts[0], ("CONFIG", "SET", "maxmemory", 0)])
        self.assertEqual([item.value for item in replies[4].value], [b"OK", 1, 2])
        self.assertIn("OOM", str(replies[5]))

    def test_monitors_see_the_script_and_then_its_commands(self):
        monitor = self.connect()
        monitor.call("MONITOR")
        self.client.call("EVAL", "redis.call('get', 'k')", 0)
        self.assertIn(b'"EVAL"', monitor.read().value)
        self.assertIn(b'[0 lua] "get" "k"', monitor.read().value)

    def test_transfers_keep_their_sum_and_info_counts_every_key(self):
        move = "redis.call('decr', KEYS[1]) return redis.call('incr', KEYS[2] or ARGV[1]) -- "
        total = ("local sum = 0 for _, key in ipairs(%s) do sum = sum + redis.call('get', key) end "
                 "return sum")
        self.client.call("MSET", *(word for key in KEYS for word in (key, 100)))
        sums = []

        def play(client, chooser):
            for _ in range(40):
                one, other = chooser.sample(KEYS, 2)
                client.pipeline([("EVAL", move + "declared", 2, one, other)] +
                                [("EVAL", move + "roams", 1, one, other)] * 3)
                sums.append(client.call("EVAL", total % "ARGV", 0, *KEYS).value)
                sums.append(sum(map(int, plain(client.call("MGET", *KEYS)))))
            sums.append(client.call("EVAL", total % "redis.call('keys', '*')", 0).value)

        threads = [threading.Thread(target=play, args=(self.connect(timeout=60), random.Random(i)))
                   for i in range(6)]
        for thread in threads:
            thread.start()
        counts = {self.info("keyspace")["db0"].split(",")[0] for _ in range(20)}
        for thread in threads:
            thread.join()
        self.assertEqual(sums, [800] * 6 * 81)
        self.assertEqual(counts, {"keys=8"})


class Long(Case):
    options = ("--busy-reply-threshold", "50")

    def test_only_who_needs_its_keys_is_told_busy(self):
        script, _ = self.gated("redis.call('get', 'b') redis.log(3, 'at ' .. ARGV[1] .. '.') "
                               "while true do pcall(function() while true do end end) end", ["a"])
        for words in (("GET", "a"), ("SET", "b", 1), ("MGET", *KEYS, "a"), ("FLUSHALL",),
                      ("EVAL", "return 1", 1, "a"), ("EVAL", "return redis.call('get', 'b')", 0)):
            self.check_error("BUSY", *words)
        self.check(OK, "SET", "{a}neighbour", 1)
        self.check(number(1), "EVAL", "return redis.call('incr', 'c')", 0)
        self.check_error("BUSY", "FUNCTION", "KILL")
        self.check(OK, "SCRIPT", "KILL")
        self.assertIn(b"Script killed by user", script.read().value)
        self.check_error("NOTBUSY", "SCRIPT", "KILL")
        self.check(OK, "SET", "a", 1)

    def test_a_writer_that_waits_for_a_busy_script_is_busy_too(self):
        first, go_on = self.gated("gate(ARGV[1])", ["hot"])
        second, _ = self.gated("redis.call('set', 'b', 1) redis.log(3, 'at ' .. ARGV[1] .. '.') "
                               "return redis.call('incr', 'hot')")
        self.check_error("BUSY", "GET", "b")
        self.check_error("BUSY", "EVAL", "return redis.call('incr', 'never seen')", 0)
        go_on()
        self.assertEqual([plain(first.read()), plain(second.read())], [None, 1])

    def test_one_that_has_written_is_not_killed(self):
        script, go_on = self.gated("redis.call('set', KEYS[1], 1) gate(ARGV[1]) return 7", ["a"])
        self.check_error("BUSY", "GET", "a")
        self.check_error("UNKILLABLE", "SCRIPT", "KILL")
        reader, _ = self.gated("gate(ARGV[1])", ["r"])
        self.check_error("BUSY", "GET", "r")
        self.check(OK, "SCRIPT", "KILL")
        self.assertTrue(reader.read().is_error())
        go_on()
        self.assertEqual(script.read(), number(7))

    def test_a_function_is_shown_and_killed(self):
        self.client.call("FUNCTION", "LOAD", "#!lua name=library\n"
                         "redis.register_function('spin', function() while true do end end)")
        caller = self.sent("FCALL", "spin", 0)
        self.assertTrue(eventually(lambda: plain(self.client.call("FUNCTION", "STATS"))[1]))
        self.assertEqual(plain(self.client.call("FUNCTION", "STATS"))[1][:4],
                         [b"name", b"spin", b"command", [b"FCALL", b"spin", b"0"]])
        self.check(OK, "FUNCTION", "KILL")
        self.assertTrue(caller.read().is_error())


class Stopping(unittest.TestCase):
    def test_an_endless_script_leaves_nothing_in_the_log(self):
        write = "for _, key in ipairs(ARGV) do redis.call('incr', key) end "
        with start_server("--durability", "async") as server, server.client() as client:
            client.call("EVAL", write, 0, *KEYS)
            client.send("EVAL", write + "redis.log(3, 'has written') while true do end", 0, *KEYS)
            self.assertTrue(eventually(lambda: "has written" in server.stderr()))
            server.process.terminate()
            server.process.wait(60)
            self.assertIn("a script does not end", server.stderr())
            server.restart()
            with server.client() as again:
                self.assertEqual(plain(again.call("MGET", *KEYS)), [b"1"] * 8)


class Slots(Case):
    options = ("--cluster-enabled", "yes")

    def test_a_script_counts_the_keys_that_it_has_borrowed(self):
        text = """for _, key in ipairs(KEYS) do redis.call('set', key, 1) end
            return redis.call(unpack(ARGV))"""
        script = ("EVAL", text, len(KEYS), *KEYS)
        for key in KEYS:
            slot = plain(self.client.call("CLUSTER", "KEYSLOT", key))
            self.check(number(1), *script, "CLUSTER", "COUNTKEYSINSLOT", slot)
            self.check(array(bulk(key)), *script, "CLUSTER", "GETKEYSINSLOT", slot, 5)
        for sections in (), ("server", "KEYSPACE"):
            self.assertIn(b"db0:keys=8,", self.client.call(*script, "INFO", *sections).value)
        replies = self.client.pipeline([("MULTI",), (*script, "PING"), ("INFO",), ("EXEC",)])
        self.assertIn(b"db0:keys=8,", plain(replies[-1])[1])


class Calls(Case):
    def test_the_option_block_does_not_block(self):
        script = ("EVAL", "return redis.pcall(unpack(ARGV))", 0)
        self.client.call("XGROUP", "CREATE", "block", "block", 0, "MKSTREAM")
        for words, last in (("xread",), 0), (("XREADGROUP", "GROUP", "block", "block"), ">"):
            self.assertIsNone(plain(self.client.call(*script, *words, "COUNT", 1, "BLOCK", 0,
                                                     "STREAMS", "block", last)))
            self.assertIsNone(plain(self.client.call(*script, *words, "STREAMS", "block", last)))

    def test_each_error_is_counted_once(self):
        self.client.call("LPUSH", "l", 1)
        for text, codes in (("redis.call('incr', 'l')", [b"WRONGTYPE"]),
                            ("return redis.pcall('incr', 'l')", [b"WRONGTYPE"]),
                            ("redis.pcall('incr', 'l') error('x')", [b"ERR", b"WRONGTYPE"]),
                            ("redis.pcall('nope')", [b"ERR"]), ("redis.call('nope')", [b"ERR"]),
                            ("return {err = 'MINE x'}", [b"MINE"]), ("error({err = 'A:\\255 x'})", [b"A__"]),
                            ("return {err = 'word'}", [b"ERR"]), ("return {err = ''}", [b"ERR"]),
                            ("redis.call()", [b"ERR"]), ("redis.pcall()", [])):
            self.client.call("CONFIG", "RESETSTAT")
            self.client.call("EVAL", text, 0)
            self.assertEqual(sorted(self.client.call("INFO", "errorstats").value.split()[2:]),
                             [b"errorstat_%s:count=1" % code for code in codes], text)

    def test_invented_error_codes_are_bounded(self):
        self.client.call("CONFIG", "RESETSTAT")
        self.client.pipeline([("EVAL", "return {err = KEYS[1] .. ' x'}", 1, i) for i in range(500)])
        self.client.call("EVALSHA", "0" * 40, 0)
        lines = self.client.call("INFO", "errorstats").value.split()[2:]
        self.assertIn(len(lines), range(100, 161))
        self.assertIn(b"errorstat_NOSCRIPT:count=1", lines)
        self.assertEqual(sum(int(line.split(b"=")[1]) for line in lines), 501)

    def test_waitaof_confirms_nothing_and_does_not_block(self):
        self.assertEqual(plain(self.client.call("EVAL", "return redis.call('waitaof', 0, 1, 0)", 0)), [0, 0])

    def test_an_unsorted_set_comes_in_the_order_of_its_texts(self):
        self.client.call("SADD", "set", 1, 2, 10)
        self.assertEqual(plain(self.client.call("EVAL", "return redis.call('sort', 'set', 'by', 'nosort')", 0)),
                         [b"1", b"10", b"2"])
        self.assertEqual(plain(self.client.call("SORT", "set", "BY", "nosort")), [b"1", b"2", b"10"])

    def test_the_log_cannot_be_flooded(self):
        self.client.call("EVAL", "for i = 1, 1500 do redis.log(2, 'flood') end "
                         "redis.log(3, 'the end')", 0)
        self.assertTrue(eventually(lambda: "the end" in self.server.stderr()))
        self.assertIn(self.server.stderr().count("flood"), range(1, 1001))


class Time(Case):
    options = ("--busy-reply-threshold", "0", "--durability", "async",
               "--enable-debug-command", "yes")

    def let_time_pass(self, seconds=0.02):
        self.client.call("BLPOP", "nothing", seconds)

    def test_all_commands_have_one_time(self):
        script, go_on = self.gated("""local time = table.concat(redis.call('time'))
            redis.call('set', KEYS[1], 'v', 'px', 1)
            gate(ARGV[1])
            return {redis.call('object', 'idletime', 'used'), redis.call('exists', KEYS[1], 'late'),
                    redis.call('keys', 'k*'), redis.call('pttl', KEYS[1]),
                    time == table.concat(redis.call('time'))}""", ["k"])
        self.let_time_pass(0.1)
        self.client.call("SET", "used", 1)
        go_on()
        self.assertEqual(plain(script.read()), [0, 1, [b"k"], 1, 1])

    def test_a_rate_limiter_finds_no_later_time_in_an_undeclared_key(self):
        text = """local time = redis.call('time')
            local now = time[1] * 1e6 + time[2]
            if ARGV[1] then gate(ARGV[1]) end
            return now - (redis.call('getset', 'stamp', string.format('%d', now)) or 0)"""
        for _ in "new", "known":
            first, go_on = self.gated(text)
            second, third = self.sent("EVAL", GATE + text, 0), self.connect(timeout=60)
            third.pipeline([("MULTI",), ("EVAL", GATE + text, 0)])
            third.send("EXEC")
            self.let_time_pass()
            go_on()
            self.assertGreaterEqual(min(first.read().value, second.read().value, *plain(third.read())), 0)

    def test_the_expiry_cycle_spares_a_key_that_was_got_late(self):
        script, go_on = self.gated("""gate(ARGV[1]) redis.call('set', 'late', 'v', 'px', 1)
            gate('written') return redis.call('exists', 'late', 'later')""")
        self.let_time_pass()
        go_on()
        self.assertTrue(eventually(lambda: "at written." in self.server.stderr(), 20))
        self.let_time_pass(0.6)
        self.connect().call("SUBSCRIBE", "written")
        self.assertEqual(script.read(), number(1))

    def test_what_expired_before_the_script_got_it_stays_away_even_in_a_replay(self):
        writes = """gate(ARGV[1])
            if ARGV[2] == 'all' then
                assert(#redis.call('keys', 's*') == 0)
                assert(redis.call('sort', 'list', 'by', 'nosort', 'get', 's*')[1] == false)
                redis.call('set', 'short', 1, 'px', 1)
                assert(#redis.call('keys', 's*') == 1 and redis.call('del', 'short') == 1)
            end
            return {redis.call('incr', 's1'), redis.call('incr', 's2'), redis.call('incr', 's2'),
                    redis.call('hincrby', 'packed', 0, 1), redis.call('hincrby', 'large', 0, 1),
                    redis.call('hlen', 'large')}"""
        for keys in "some", "all":
            self.client.call("FLUSHALL")
            self.check(OK, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
            script, go_on = self.gated(writes, [], keys)
            self.client.pipeline([("SET", "s1", 7, "PX", 1), ("SET", "s2", 7, "PX", 1),
                                  ("RPUSH", "list", 1)])
            for key, count in ("packed", 3), ("large", 3000):
                self.client.call("HSET", key, *(w for i in range(count + 1) for w in (i, 7)))
                self.client.call("HPEXPIRE", key, 1, "FIELDS", count, *range(count))
            self.let_time_pass()
            go_on()
            self.assertEqual(plain(script.read()), [1, 1, 2, 1, 1, 2])
            digest = self.client.call("DEBUG", "DIGEST")
            self.server.process.terminate()
            self.server.process.wait(60)
            self.server.restart(*self.options)
            self.client = self.connect()
            self.check(digest, "DEBUG", "DIGEST")


if __name__ == "__main__":
    run()
