#!/usr/bin/python3
"""Values on disk, on one node without a log."""

import glob
import os
import random
import tempfile
import time
import unittest

from big_keys import peak_of
from spread_load import ask
from spread_nodes import info
from support.fixture import eventually, run, start_server
from support.server import SANITIZED

SIZE = 8000


def value_of(key, version=0):
    return (b"%9d.%-6d" % (key, version)) * (SIZE // 16)


class Node(unittest.TestCase):
    def start(self, cold_size, *options):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.server = self.enterContext(start_server("--durability", "none", "--maxmemory", "32mb", "--cold-size",
                                                     cold_size, "--cold-dir", self.folder, *options))
        self.client = self.enterContext(self.server.client(60))

    def ask(self, commands):
        commands = list(commands)
        return [it for at in range(0, len(commands), 50) for it in ask(self.client, commands[at:at + 50])]

    def fill(self, keys, version=0):
        return self.ask(("SET", key, value_of(key, version)) for key in keys)

    def wrong(self, keys, versions=None):
        answers = self.ask(("GET", key) for key in keys)
        return {key: it for key, it in zip(keys, answers) if it != value_of(key, (versions or {}).get(key, 0))}

    def figure(self, name):
        return int(info(self.client, "all")[name])


class Costs(Node):
    KEYS = range(8000)

    def setUp(self):
        self.start("128mb")
        self.fill(self.KEYS)
        self.assertGreater(self.figure("cold_keys"), 4000)

    def test_a_cold_get_is_one_read_and_leaves_the_value_on_disk(self):
        self.assertEqual(os.listdir(self.folder), [])
        self.client.call("CLIENT", "NO-TOUCH", "ON")
        spills = self.figure("cold_spills")
        self.assertEqual(self.wrong(self.KEYS), {})
        self.assertIn(self.figure("cold_reads"), range(3500, self.figure("cold_keys") + 1))
        self.assertLess(self.figure("cold_spills") - spills, 1500)   # those make room for buffers
        self.assertEqual(self.figure("cold_blocking_reads"), 0)

    def test_a_read_of_cold_values_on_several_cores_counts_once(self):
        self.client.call("CONFIG", "RESETSTAT")
        self.ask(("MGET", *range(first, first + 10)) for first in range(0, 1000, 10))
        self.assertGreater(self.figure("cold_reads"), 100)
        self.assertRegex(str(info(self.client, "commandstats")["cmdstat_mget"]), r"calls\W+100\b")

    def test_commands_that_need_no_value_read_none(self):
        for key in range(0, 400, 4):
            self.ask([("EXISTS", key), ("TYPE", key), ("EXPIRE", key, 1000), ("TTL", key), ("PERSIST", key),
                      ("SET", key, 1, "NX"), ("SET", key + 1, 1), ("DEL", key + 2), ("MSET", key + 3, 1, "a", 1),
                      ("RANDOMKEY",), ("SCAN", 0, "TYPE", "string")])
        self.assertEqual(self.figure("cold_reads"), 0)
        self.assertEqual(self.wrong(range(0, 400, 4)), {})

    def test_a_pipeline_keeps_its_order_behind_a_read(self):
        for key in range(100):
            answers = self.ask([("GET", key), ("SETRANGE", key, 0, "x"), ("GET", key), ("DEL", key), ("GET", key)])
            self.assertEqual(answers, [value_of(key), SIZE, b"x" + value_of(key)[1:], 1, None])


class Guests(Node):
    def test_making_room_takes_no_value_from_the_command_that_needs_the_room(self):
        """The script leaves a value in memory until room is needed. SETRANGE takes all room, and BITOP has to make some."""
        self.start("256mb")
        self.fill(range(4000))
        for key in range(100):
            answers = ask(self.client, [("EVAL", "redis.call('STRLEN', KEYS[1]) for i = 1, 100000 do end", 1, key),
                                        ("SETRANGE", "{%d}" % key, 400000, "x"), ("BITOP", "NOT", f"not {key}", key)])
            self.assertEqual(answers[2], SIZE)
        self.assertEqual(self.figure("cold_blocking_reads"), 0)


class Search(Node):
    """It gives up while no value can go out. That must not outlast its cause."""

    def check_writes_after(self, *commands):
        self.start("512mb")
        self.fill(range(4000))
        for _ in range(8):
            ask(self.client, [*commands, *(("SET", key, value_of(key)) for key in range(50))])
            self.fill(range(4000))

    def test_writes_are_accepted_right_after_a_transaction_that_had_locked_all_values(self):
        self.check_writes_after(("MULTI",), ("DBSIZE",), ("BITOP", "OR", "all", *range(1000)), ("EXEC",))

    def test_writes_are_accepted_after_a_script_for_which_all_values_went_out(self):
        self.check_writes_after(("EVAL", "for _, key in ipairs(KEYS) do redis.call('SETRANGE', key, 0, ' ') end",
                                 1000, *range(1000)))


class Bounds(Node):
    """Three times the memory in one script, transaction or run of reads."""
    KEYS = range(1000)
    LOOP = "for key = 0, 999 do redis.call(ARGV[1], key, unpack(ARGV, 2)) end return 1"

    def setUp(self):
        self.start("256mb")
        self.ask(("SETRANGE", key, 99999, "x") for key in self.KEYS)

    def check(self, size, peak_max=48 << 20):
        if not SANITIZED:
            self.assertLess(peak_of(self.server), peak_max)
        self.assertEqual(set(self.ask(("STRLEN", key) for key in self.KEYS)), {size})
        self.assertEqual(self.figure("cold_blocking_reads"), 0)

    def test_a_script_lets_its_values_go_as_it_proceeds(self):
        for first in "", "redis.call('SET', 'a', 1) ", "redis.call('DBSIZE') ":   # the last gets all keys
            for call in ("STRLEN",), ("SETRANGE", 100000, "y"):
                self.assertEqual(self.ask([("EVAL", first + self.LOOP, 0, *call)]), [1])
        self.check(100001)

    def test_reads_keep_no_values_while_memory_is_short(self):
        for _ in range(8):
            self.ask(("STRLEN", key) for key in self.KEYS)
        self.check(100000, peak_max=44 << 20)

    def test_a_sort_in_a_script_that_has_not_written_is_refused_like_any(self):
        self.ask([("RPUSH", "list", *self.KEYS[:200])])
        reply = self.client.call("EVAL_RO", "return redis.call('SORT_RO', 'list', 'BY', '*', 'ALPHA')", 0)
        self.assertIn("OOM", str(reply)[:200])

    def test_values_go_out_during_a_pause_and_no_key_does(self):
        self.ask([("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu"), ("CLIENT", "PAUSE", 600000, "WRITE")])
        spills = self.figure("cold_spills")
        self.ask(("STRLEN", key) for key in self.KEYS for _ in range(3))
        self.check(100000)
        self.assertGreater(self.figure("cold_spills"), spills)
        self.ask([("CONFIG", "SET", "maxmemory", 1)])
        self.assertTrue(eventually(lambda: self.figure("cold_keys") == len(self.KEYS), 60))
        time.sleep(0.2)
        self.assertEqual(self.ask([("DBSIZE",)]), [len(self.KEYS)])

    def test_a_transaction_of_another_server_lets_its_values_go(self):
        self.ask([("CONFIG", "SET", "import-mode", "yes")])
        answers = ask(self.client, [("MULTI",), *(("SETRANGE", key, 100000, "y") for key in self.KEYS), ("EXEC",)])
        self.assertEqual(set(answers[-1]), {100001})
        self.assertEqual(self.ask([("EVAL", self.LOOP, len(self.KEYS), *self.KEYS, "SETRANGE", 100001, "z"),
                                   ("BITOP", "OR", "a", *self.KEYS[:150])]), [1, 100002])
        for command in ("MGET", *self.KEYS[:500]), ("BITOP", "OR", "a", *self.KEYS):
            self.assertIn("OOM", str(self.client.call(*command))[:200])
        self.check(100002)


class File(Node):
    def fill_two_thirds(self):
        """Returns the number of keys."""
        count = 0
        while self.figure("cold_used_bytes") < 0.65 * self.figure("cold_file_bytes"):
            self.fill(range(count, count + 200))
            count += 200
        return count

    def test_cleaning_keeps_every_value_and_copies_little(self):
        self.start("64mb")
        count = self.fill_two_thirds()
        chance, versions = random.Random(1), {}
        for version in range(1, 20):
            keys = chance.sample(range(count), 1000)
            self.fill(keys, version)
            versions.update(dict.fromkeys(keys, version))
        self.assertGreater(self.figure("cold_cleaned_bytes"), 0)
        self.assertLess(self.figure("cold_written_bytes"), 2.5 * self.figure("cold_spilled_bytes"))
        self.assertEqual(self.wrong(range(count), versions), {})

    def test_a_command_goes_on_when_its_own_keys_keep_the_cleaner_from_making_room(self):
        """It has locked a value in every segment, and needs more room than the free segments have."""
        self.start("64mb", "--cores", 1)
        count, chance = self.fill_two_thirds(), random.Random(1)
        for _ in range(3):
            self.assertEqual(set(self.fill(chance.sample(range(count), 4000))), {b"OK"})
            self.assertEqual(self.ask([("BITOP", "OR", "all", *chance.sample(range(count), 1000))]), [SIZE])
        self.assertEqual(self.wrong(range(count)), {})
        self.assertEqual(self.figure("cold_blocking_reads"), 0)

    def test_writes_go_on_while_a_script_has_locked_keys_all_over_the_file(self):
        self.start("160mb", "--busy-reply-threshold", 600000)
        count = self.fill_two_thirds()
        others = [key for key in range(count) if key % 40]
        with self.server.client(60) as holder:
            holder.send("EVAL", "for _, key in ipairs(ARGV) do redis.call('EXISTS', key) end while true do end",
                        1, "own", *range(0, count, 40))
            try:
                self.assertEqual(set(self.fill(random.Random(1).choices(others, k=12000))), {b"OK"})
            finally:
                self.ask([("SCRIPT", "KILL")])
            self.assertIn("killed", str(holder.read()))
        self.assertEqual(self.wrong(range(count)), {})
        self.assertEqual(self.figure("cold_blocking_reads"), 0)

    def check_long_list_after(self, *command):
        """In one transaction with the command, LREM changes every block, while few segments are free."""
        self.start("200mb", "--cores", 1)
        for _ in range(60):
            self.ask([("RPUSH", "list", *("%1000d" % i if i % 8 else "x" for i in range(1000)))])
        self.fill(random.Random(1).choices(range(self.fill_two_thirds()), k=12000))
        answers = self.ask([("MULTI",), command, ("LREM", "list", 0, "x"), ("EXEC",), ("LINDEX", "list", 875 * 30)])
        self.assertEqual([answers[-2][1], answers[-1]], [7500, b"%1000d" % 1])

    def test_a_long_list_goes_back_to_disk_beside_values_that_were_read_all_over_the_file(self):
        self.check_long_list_after("BITOP", "OR", "all", *range(0, 10000, 10))
        if not SANITIZED:
            self.assertLess(peak_of(self.server), 60 << 20)

    def test_a_command_on_a_long_list_goes_on_when_its_transaction_has_locked_all_keys(self):
        self.check_long_list_after("DBSIZE")

    def test_transactions_and_scripts_go_on_when_they_have_locked_values_all_over_the_file(self):
        self.start("128mb")
        count, chance = self.fill_two_thirds(), random.Random(1)
        keys = range(0, count, 15)
        for commands in ([("MULTI",), *(("SETRANGE", key, 0, " ") for key in keys), ("EXEC",)],
                         [("MULTI",), ("DBSIZE",), ("BITOP", "OR", "all", *keys), ("EXEC",)],
                         [("EVAL", "for _, key in ipairs(KEYS) do redis.call('SETRANGE', key, 0, ' ') end", len(keys), *keys)]):
            self.fill(chance.sample(range(count), 6000))
            self.ask(commands)
        self.assertEqual(self.wrong(range(count)), {})
        self.assertEqual(self.figure("cold_blocking_reads"), 0)

    def test_a_command_goes_on_when_only_its_own_large_value_could_make_room(self):
        self.start("128mb", "--cores", 1)
        self.fill(range(3000))
        small = 0
        while self.figure("cold_keys") < 3000:   # these stay in memory
            self.assertEqual(set(self.ask(("SET", f"small{small + i}", "x" * 100) for i in range(1000))), {b"OK"})
            small += 1000
        self.ask(("DEL", f"small{i}") for i in range(25000))
        self.assertEqual(self.ask([("SET", "large", "x" * 300000)]), [b"OK"])
        self.assertEqual(self.ask([("BITOP", "OR", "all", "large", *range(1000))]), [300000])

    def test_a_full_file_refuses_writes_until_keys_are_deleted(self):
        self.start("32mb")
        answers = [str(self.client.call("SET", key, value_of(key))) for key in range(8000)]
        self.assertIn("OOM", answers[-1])
        self.assertGreater(self.figure("cold_used_bytes"), 0.75 * self.figure("cold_file_bytes"))
        self.assertEqual(self.wrong([key for key, it in enumerate(answers) if "OOM" not in it]), {})
        self.ask(("DEL", key) for key in range(0, 8000, 2))
        self.fill(range(9000, 10000))
        self.assertEqual(self.wrong(range(9000, 10000)), {})

    def test_a_cache_evicts_when_its_file_is_full(self):
        self.start("32mb", "--maxmemory-policy", "allkeys-lru")
        self.fill(range(3000))
        self.assertEqual(self.figure("evicted_keys"), 0)
        self.fill(range(3000, 10000))
        self.assertGreater(self.figure("cold_used_bytes"), 0.7 * self.figure("cold_file_bytes"))
        self.assertEqual(set(self.wrong(range(10000)).values()), {None})

    def test_a_cache_loses_damaged_values_and_counts_them(self):
        self.start("64mb")
        self.fill(range(5000))
        for link in glob.glob(f"/proc/{self.server.process.pid}/fd/*"):
            if os.path.realpath(link).startswith(self.folder):
                with open(link, "r+b") as file:
                    file.write(bytes(100000))
                    file.flush()
                    os.fsync(file.fileno())
        lost = self.wrong(range(5000))
        self.assertEqual(set(lost.values()), {None})
        self.assertEqual(self.figure("cold_read_errors"), len(lost))
        self.assertEqual(self.ask([("DBSIZE",)]), [5000 - len(lost)])


if __name__ == "__main__":
    run()
