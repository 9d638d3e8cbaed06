#!/usr/bin/python3
"""What the server reports about itself: the fields of INFO and MEMORY STATS, figures that follow
what happens, the statistics of commands, and DEBUG DIGEST."""

import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import info_fields                           # noqa: E402
from support.fixture import ServerCase, eventually, run   # noqa: E402
from support.resp import OK, number, plain                # noqa: E402

SHAPES = {"integer": r"^-?\d+$", "decimal": r"^\d+\.\d+$", "text": r"^.*$"}


class InfoCase(ServerCase):
    options = ("--appendonly", "yes", "--enable-debug-command", "yes")

    def setUp(self):
        super().setUp()
        self.wait_for("lazyfree_pending_objects", 0)
        self.check(OK, "CONFIG", "RESETSTAT")

    def restart(self):
        self.server.end()
        self.server.restart(*self.options)
        self.client = self.connect()

    def figure(self, name):
        return float(self.info()[name])

    def wait_for(self, name, value):
        if not eventually(lambda: self.figure(name) == value, timeout=20):
            self.fail(f"{name} is {self.figure(name)}, not {value}")

    def wait_for_any(self, name):
        self.assertTrue(eventually(lambda: self.figure(name) > 0, timeout=20), name)

    def fill(self, count, *options):
        self.client.pipeline([("SET", f"k{i}", "v" * 200, *options) for i in range(count)])


class Fields(InfoCase):
    options = (*InfoCase.options, "--unixsocket", "socket")

    def test_info(self):
        self.fill(1)
        for (section, kind), names in info_fields.INFO.items():
            told = self.info(section)
            for name in names.split():
                self.assertIn(name, told, section)
                self.assertRegex(told[name], SHAPES[kind], name)

    def test_no_field_comes_twice(self):
        lines = plain(self.client.call("INFO", "everything")).splitlines()
        # As in Redis, each module has a line "module:name=NAME,...".
        names = [line.split(b"," if line.startswith(b"module:") else b":")[0] for line in lines if line]
        self.assertCountEqual(names, set(names))

    def test_memory_stats(self):
        self.fill(1000)
        told = plain(self.connect(protocol=3).call("MEMORY", "STATS"))
        self.assertEqual(list(told), info_fields.MEMORY_STATS.encode().split())
        self.assertEqual(told[b"keys.count"], 1000)
        self.assertEqual(told[b"startup.allocated"], self.figure("used_memory_startup"))
        self.assertTrue(0 < told[b"startup.allocated"] < told[b"total.allocated"], told)
        tables = told[b"db.0"][b"overhead.hashtable.main"]
        self.assertTrue(6 * 1000 < tables < told[b"dataset.bytes"], told)
        self.assertLess(told[b"allocator.allocated"], told[b"allocator.active"])
        self.assertLessEqual(told[b"allocator.active"], told[b"allocator.resident"])

    def test_server(self):
        told = self.info("server")
        self.assertRegex(told["redis_git_sha1"], "^[0-9a-f]{8}$")
        self.assertEqual(told["listener0"], f"name=tcp,bind=127.0.0.1,port={self.server.port}")
        self.assertEqual(told["listener1"], "name=unix,bind=socket")


class Figures(InfoCase):
    def test_changes(self):
        pairs = [word for key in "abcdefgh" for word in (key, 1)]
        for changes, *words in ((8, "MSET", *pairs), (1, "INCR", "a"), (0, "SETNX", "a", 1),
                                (0, "DEL", "none"), (0, "LPOP", "none"), (0, "EXPIRE", "none", 1),
                                (0, "LPUSH", "a", 1), (0, "BLPOP", "none", 0.01),
                                (4, "DEL", *"abcd", "none"), (1, "RENAME", "e", "a"),
                                (4, "FLUSHDB"), (1, "SWAPDB", 0, 1)):
            before = self.figure("rdb_changes_since_last_save")
            self.client.call(*words)
            self.assertEqual(self.figure("rdb_changes_since_last_save") - before, changes, words)

    def test_clients_that_wait(self):
        wanted = {"blocked_clients": 3, "clients_in_timeout_table": 2, "total_blocking_keys": 5,
                  "total_blocking_keys_on_nokey": 1}
        self.check(OK, "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        self.connect().send("BLPOP", "a", 0)
        self.connect().send("BLPOP", *"abcd", 1000)
        self.connect().send("XREADGROUP", "GROUP", "g", "c", "BLOCK", 10**6, "STREAMS", "s", ">")
        for name, value in wanted.items():
            self.wait_for(name, value)
        self.client.pipeline([("RPUSH", "a", 1, 2), ("DEL", "s")])
        for name in wanted:
            self.wait_for(name, 0)

    def test_freeing_in_the_background(self):
        self.fill(100)
        self.client.call("SADD", "big", *(f"member {i}" for i in range(20000)))
        self.check(number(1), "UNLINK", "big")
        self.wait_for("lazyfreed_objects", 1)
        self.check(OK, "FLUSHALL", "ASYNC")
        told = self.info("memory")
        self.assertEqual(int(told["lazyfree_pending_objects"]),
                         101 - int(told["lazyfreed_objects"]))
        self.wait_for("lazyfreed_objects", 101)

    def test_sparse_pages_are_emptied(self):
        self.fill(20000)
        self.client.call("DEL", *(f"k{i}" for i in range(20000) if i % 8))
        self.wait_for_any("active_defrag_hits")
        self.wait_for_any("total_active_defrag_time")
        self.wait_for("active_defrag_running", 0)

    def test_expiry(self):
        self.check(OK, "MSET", *(word for key in "abcdefgh" for word in (key, 1)))
        self.client.pipeline([("EXPIRE", key, 1000) for key in "abcdefgh"])
        self.assertEqual(self.figure("expired_stale_perc"), 0)
        for name in ("expired_stale_perc", "expire_cycle_cpu_milliseconds",
                     "expired_time_cap_reached_count"):
            self.assertTrue(eventually(lambda: self.fill(5000, "PX", 1) or self.figure(name) > 0,
                                       timeout=30), name)

    def test_time_over_maxmemory(self):
        self.assertEqual(self.figure("total_eviction_exceeded_time"), 0)
        self.check(OK, "CONFIG", "SET", "maxmemory", 1)
        self.wait_for_any("current_eviction_exceeded_time")
        self.check(OK, "CONFIG", "SET", "maxmemory", 0)
        self.wait_for("current_eviction_exceeded_time", 0)
        self.assertGreater(self.figure("total_eviction_exceeded_time"), 0)

    def test_event_loop(self):
        self.check(OK, "DEBUG", "SLEEP", 0.02)
        for _ in range(100):
            self.client.call("PING")
        self.assertGreaterEqual(self.figure("eventloop_cycles"), 100)
        self.assertGreaterEqual(self.figure("eventloop_duration_cmd_sum"), 20000)
        self.assertGreaterEqual(self.figure("eventloop_duration_sum"), 20000)
        self.wait_for_any("instantaneous_eventloop_cycles_per_sec")
        self.wait_for_any("used_cpu_user_main_thread")

    def test_restored_payloads(self):
        self.fill(1)
        self.check(OK, "RESTORE", "copy", 0, self.client.call("DUMP", "k0").value)
        self.assertEqual(self.figure("dump_payload_sanitizations"), 1)


class Commands(InfoCase):
    """A command is counted and logged after it has run."""

    def stats(self, name):
        pairs = (pair.split("=") for pair in self.info()[f"cmdstat_{name}"].split(","))
        return {field: float(value) for field, value in pairs}

    def slowlog(self):
        """The commands in it, oldest first."""
        entries = plain(self.client.call("SLOWLOG", "GET", -1))
        return [b" ".join(entry[3]).decode() for entry in reversed(entries)]

    def log_slower_than(self, time_us):
        self.check(OK, "CONFIG", "SET", "slowlog-log-slower-than", time_us)

    def test_resetstat_is_counted_and_info_not_yet(self):
        self.assertEqual(list(self.info("commandstats")), ["cmdstat_config|resetstat"])
        self.check(OK, "CONFIG", "RESETSTAT")
        self.assertEqual(plain(self.client.call("LATENCY", "HISTOGRAM"))[::2],
                         [b"config|resetstat"])

    def test_the_slow_log_follows_the_new_settings(self):
        self.log_slower_than(-1)
        self.check(OK, "SLOWLOG", "RESET")
        self.log_slower_than(0)
        self.assertEqual(self.slowlog(), ["CONFIG SET slowlog-log-slower-than 0"])
        self.check(OK, "SLOWLOG", "RESET")
        self.check(number(1), "SLOWLOG", "LEN")
        self.log_slower_than(-1)
        self.assertEqual(self.slowlog(), ["SLOWLOG RESET", "SLOWLOG LEN"])

    def test_exec_takes_the_time_of_its_commands(self):
        self.client.pipeline([("MULTI",), ("DEBUG", "SLEEP", 0.01), ("EXEC",),
                              ("MULTI",), ("NOSUCH",), ("EXEC",)])
        stats = self.stats("exec")
        self.assertEqual((stats["calls"], stats["failed_calls"]), (2, 1))
        self.assertGreaterEqual(stats["usec"], 10000)
        self.assertIn("latency_percentiles_usec_exec", self.info())

    def test_commands_of_a_transaction_are_logged_from_any_core(self):
        self.log_slower_than(0)
        for key in "abcdefgh":
            self.client.pipeline([("SLOWLOG", "RESET"), ("MULTI",), ("INCR", key), ("EXEC",)])
            self.assertEqual(self.slowlog(), ["SLOWLOG RESET", "MULTI", f"INCR {key}"])

    def test_entries_name_their_client(self):
        self.log_slower_than(0)
        self.client.call("EVAL", "return redis.call('GET', KEYS[1])", 1, "k")
        script, call = plain(self.client.call("SLOWLOG", "GET", 2))
        self.assertEqual((call[3], call[4]), ([b"GET", b"k"], b"lua"))
        self.assertIn(b" addr=" + script[4] + b" ", self.client.call("CLIENT", "INFO").value)

    def test_publish_is_timed(self):
        self.connect().call("SUBSCRIBE", "c")
        self.log_slower_than(-1)
        self.check(number(1), "PUBLISH", "c", "quick")
        self.assertIn("latency_percentiles_usec_publish", self.info())
        self.log_slower_than(0)
        self.check(number(1), "PUBLISH", "c", "slow")
        self.assertEqual(self.slowlog()[-1], "PUBLISH c slow")
        self.assertEqual(self.stats("publish")["calls"], 2)

    def test_monitors_see_exec_as_it_was_spelled(self):
        monitor = self.connect()
        self.check(OK, "MONITOR", client=monitor)
        self.client.pipeline([("multi",), ("exec",), ("multi",), ("nosuch",), ("Exec",)])
        self.assertEqual([monitor.read().value.split(b'"')[1] for _ in range(4)],
                         [b"multi", b"exec", b"multi", b"Exec"])


class Pause(InfoCase):
    def test_a_pause_of_writes_holds_messages(self):
        held = ([("PUBLISH", "c", "m")], [("SPUBLISH", "c", "m")], [("PFCOUNT", "h")],
                [("DEL", "k")], [("MULTI",), ("PUBLISH", "c", "m"), ("EXEC",)])
        clients = [self.connect() for _ in held]
        for client, requests in zip(clients, held):
            client.pipeline(requests[:-1])
        self.check(OK, "CLIENT", "PAUSE", 10**6, "WRITE")
        for client, requests in zip(clients, held):
            client.send(*requests[-1])
        self.wait_for("blocked_clients", len(held))
        self.check(OK, "CLIENT", "UNPAUSE")
        self.assertEqual([plain(client.read()) for client in clients], [0, 0, 0, 0, [0]])
        self.assertEqual(self.figure("blocked_clients"), 0)

    def test_no_key_is_expired_or_evicted_meanwhile(self):
        self.check(OK, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.fill(20, "PX", 1)
        self.check(OK, "CLIENT", "PAUSE", 10**6, "WRITE")
        self.check(OK, "DEBUG", "SET-ACTIVE-EXPIRE", 1)
        self.check(OK, "CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", 1)
        time.sleep(0.6)   # longer than between two rounds of the background
        self.check(number(20), "DBSIZE")
        self.check(OK, "CONFIG", "SET", "maxmemory", 0)
        self.check(OK, "CLIENT", "UNPAUSE")
        self.wait_for("expired_keys", 20)


class Restart(InfoCase):
    def test_keys_of_the_last_load(self):
        self.fill(10, "PX", 1)
        self.wait_for("expired_keys", 10)
        self.fill(300)
        self.restart()
        self.assertEqual(self.figure("rdb_last_load_keys_loaded"), 300)
        self.assertEqual(self.figure("rdb_last_load_keys_expired"), 10)
        self.assertEqual(self.figure("rdb_changes_since_last_save"), 0)


class Digest(InfoCase):
    """DEBUG DIGEST depends on nothing that the log does not hold."""

    def test_reads_of_a_group_that_find_nothing(self):
        read = ("XREADGROUP", "GROUP", "g", "c")
        self.client.pipeline([("XGROUP", "CREATE", key, "g", "$", "MKSTREAM") for key in "ab"])
        for words in ((*read, "STREAMS", "a", "b", ">", ">"), ("XADD", "a", "*", "f", "v"),
                      (*read, "STREAMS", "a", "b", ">", ">"), ("XAUTOCLAIM", "b", "g", "c", 0, 0),
                      (*read, "BLOCK", 1, "STREAMS", "b", ">"), (*read, "STREAMS", "a", ">")):
            time.sleep(0.002)
            self.assertFalse(self.client.call(*words).is_error(), words)
        digest = self.client.call("DEBUG", "DIGEST")
        self.restart()
        self.check(digest, "DEBUG", "DIGEST")

    def test_expired_fields_that_are_still_in_memory(self):
        self.check(OK, "DEBUG", "SET-ACTIVE-EXPIRE", 0)
        for key, value in (("small", "v"), ("large", "v" * 1000)):
            self.client.call("HSET", key, "stays", value)
            digest = self.client.call("DEBUG", "DIGEST")
            self.check(number(1), "HSETEX", key, "PX", 1, "FIELDS", 1, "goes", value)
            self.assertTrue(eventually(lambda: self.client.call("HLEN", key) == number(1)))
            self.check(digest, "DEBUG", "DIGEST")


class Save(InfoCase):
    def test_progress(self):
        def is_seen_under_way():
            self.client.call("BGSAVE")
            while (told := self.info("persistence"))["rdb_bgsave_in_progress"] == "1":
                if int(told["current_save_keys_processed"]) > 0:
                    return told["current_save_keys_total"] == "1000"
            return False

        self.fill(1000)
        self.assertTrue(eventually(is_seen_under_way, timeout=30))
        self.wait_for("current_save_keys_total", 0)


if __name__ == "__main__":
    run()
