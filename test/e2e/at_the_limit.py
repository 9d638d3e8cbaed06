#!/usr/bin/python3
"""A node at its maxmemory, with feeds, links and values on disk. test/mix/full.py mixes them."""

import os
import select
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest

from backup_cuts import tool_line
from full_disk import INSIDE, mount, run_with_own_mounts
from spread_nodes import info
from support import resp
from support.fixture import eventually, start_server
from support.server import SANITIZED

MB = 1 << 20
LIMIT = 32 * MB
DEBUG = ("--enable-debug-command", "yes")
CACHE = ("--durability", "none", "--maxmemory-policy", "allkeys-lru")


class Case(unittest.TestCase):
    def start(self, *options):
        self.use(self.enterContext(start_server("--maxmemory", LIMIT, "--durability-segment-size", "2mb", *DEBUG, *options)))

    def use(self, server):
        self.server, self.client = server, self.enterContext(server.client(90))

    def try_all(self, commands):
        commands = list(commands)
        return [it for at in range(0, len(commands), 20) for it in self.client.pipeline(commands[at:at + 20])]

    def send(self, commands):
        replies = self.try_all(commands)
        self.assertEqual([it for it in replies if it.is_error()][:3], [])
        return list(map(resp.plain, replies))

    def call(self, line):
        return self.send([line.split()])[0]

    def figure(self, name):
        return int(info(self.client, "all")[name])

    def until(self, condition):
        self.assertTrue(eventually(condition, 60))

    def fill(self, prefix, count, size, *options):
        value = os.urandom(size)
        self.send(("SET", f"{prefix}{n}", value, *options) for n in range(count))

    def fill_until_refused(self, command):
        """Returns the error. `command` makes the words from a number."""
        for first in range(0, 100000, 20):
            for reply in filter(resp.Reply.is_error, self.try_all(map(command, range(first, first + 20)))):
                return reply.value
        self.fail("nothing is refused")

    def check_peak(self, more=0):
        if not SANITIZED:
            self.assertLess(self.server.peak_rss_bytes(), 1.25 * LIMIT + more)


class Feeds(Case):
    def events(self, reply):
        return [fields[fields.index(b"event") + 1] for _, fields in reply]

    def test_a_few_writes_do_not_evict_the_cache_into_the_feed(self):
        """Eviction wins room only beyond the holes and free pages that a heap keeps, about 1/64. And a
        feed's first use takes 2 MB for code and pools, whatever the limit."""
        self.start(*CACHE, "--maxmemory", 3 * LIMIT)
        self.fill("old", 95000, 1000)
        count = self.call("DBSIZE")
        self.call("FEED.CREATE changes VALUES")
        self.fill("new", 20, 1000)
        self.until(lambda: self.call("XLEN changes") >= 20 and self.figure("hints_keys") == 0)
        self.assertGreater(self.call("DBSIZE"), 0.96 * count)

    def test_a_stream_keeps_to_its_share(self):
        self.start(*CACHE)
        self.fill("page", 2000, 500)
        self.call("FEED.CREATE changes PREFIX session VALUES")
        for _ in range(60):
            self.fill("session", 100, 8000)
        self.until(lambda: self.figure("hints_keys") == 0)
        self.until(lambda: LIMIT / 16 < self.figure("mem_queued") < LIMIT / 7)
        self.assertEqual(self.figure("evicted_keys"), 0)

    def test_a_stream_with_its_own_limit_is_kept_and_writes_are_refused(self):
        self.start(*CACHE)
        self.call("FEED.CREATE changes VALUES MAXSIZE 1gb")
        self.assertIn(1 << 30, self.call("FEED.LIST")[0])
        self.assertRegex(self.fill_until_refused(lambda n: ("SET", n % 100, os.urandom(4000))), b"^(OOM|HINTSFULL)")
        self.assertNotEqual(info(self.client, "persistence")["refuses_writes"], "no")
        self.assertNotIn(b"gap", self.events(self.call("XRANGE changes - + COUNT 1")))
        self.check_peak()
        self.call("XTRIM changes MAXLEN 0")
        self.until(lambda: self.client.call("SET", 1, 1) == resp.OK)

    def test_bad_sizes_are_refused(self):
        self.start()
        for size in "", "-1", "much", "9" * 30:
            self.assertRegex(self.client.call("FEED.CREATE", "changes", "MAXSIZE", size).value, b"^ERR MAXSIZE")

    def test_only_readers_that_lose_entries_get_a_gap(self):
        self.start()
        self.send(line.split() for line in ["FEED.CREATE changes MAXLEN 500", "XGROUP CREATE changes slow 0 MKSTREAM",
                                            "XGROUP CREATE changes fast 0"])
        fast = []
        for turn in range(1, 31):
            self.fill("row", 100, 10)
            while len(fast) < 100 * turn:
                fast += self.events(self.call("XREADGROUP GROUP fast one BLOCK 0 STREAMS changes >")[0][1])
        self.assertEqual(set(fast), {b"set"})
        for step in lambda: None, lambda: self.call("BGREWRITEAOF"):
            step()
            self.until(lambda: self.figure("aof_rewrite_in_progress") == 0)
            self.server.end()
            self.server.restart()
            self.use(self.server)
            self.until(lambda: self.client.call("HEALTH") == resp.OK)
            self.assertEqual(self.events(self.call("XREAD COUNT 2 STREAMS changes 1")[0][1]), [b"gap", b"set"])
        slow = self.events(self.call("XREADGROUP GROUP slow one STREAMS changes >")[0][1])
        self.assertEqual((slow[0], set(slow[1:])), (b"gap", {b"set"}))

    def test_pops_under_a_feed_stay_within_the_limit(self):
        self.start()
        self.send(("SADD", key, *(f"job-number-{n:06}-x" for n in range(2000))) for key in range(3))
        self.call("FEED.CREATE changes VALUES")
        self.try_all(("SPOP", n % 3) for n in range(3000))
        self.check_peak()

    def test_expiry_leaves_half_of_the_hints_to_clients(self):
        self.start("--hints-max-size", "1mb")
        self.send(line.split() for line in ["SET changes obstacle", "DEBUG SET-ACTIVE-EXPIRE 0"])
        self.fill("day", 30000, 1, "PX", 1)
        self.send(line.split() for line in ["FEED.CREATE changes PREFIX day", "DEBUG SET-ACTIVE-EXPIRE 1"])
        self.until(lambda: self.figure("hints_bytes") > 0.4 * MB)
        time.sleep(1)
        self.call("SET day-live 1")
        self.call("DEL changes")
        self.until(lambda: self.call("XLEN changes") == 30001)

    @unittest.skipUnless(os.environ.get(INSIDE), "mount namespaces are not allowed here")
    def test_expiry_frees_a_full_disk(self):
        server = start_server(start=False)
        server.restart("--durability-segment-size", "256kb", "--partitions", 8, *DEBUG, "--dir", mount(self, server, 16))
        self.use(self.enterContext(server))
        self.send(line.split() for line in ["FEED.CREATE changes EVENTS x VALUES MAXLEN 100", "DEBUG SET-ACTIVE-EXPIRE 0"])
        self.assertRegex(self.fill_until_refused(lambda n: ("SET", n, os.urandom(5000), "PX", 1)), b"^MISCONF")
        self.call("DEBUG SET-ACTIVE-EXPIRE 1")
        self.until(lambda: self.call("DBSIZE") <= 1 and self.client.call("SET", "other", 1) == resp.OK)


class Links(Case):
    def test_keys_that_a_link_keeps_are_no_reason_to_wait(self):
        far = self.enterContext(start_server())
        self.start("--maxmemory-policy", "volatile-lru")
        for here, there in (self.server, far), (far, self.server):
            with here.client(60) as client:
                self.assertEqual(client.call("SITE.LINK", "127.0.0.1", there.port, "PREFIX", "s:"), resp.OK)
        self.assertRegex(self.fill_until_refused(lambda n: ("SET", f"s:{n}", os.urandom(20000), "EX", 3600)), b"^OOM")
        self.assertEqual(info(self.client, "persistence")["refuses_writes"], "memory")
        self.until(lambda: self.figure("maxmemory_full_perc") > 80 and self.figure("mem_kept") > LIMIT / 4)
        self.assertEqual(self.figure("mem_evictable"), 0)


class Disk(Case):
    def test_readers_of_cold_values_evict_nothing(self):
        self.start(*CACHE, "--cold-size", "400mb")
        self.send(("SADD", key, os.urandom(100000), key) for key in range(900))
        readers = [self.enterContext(self.server.client(90)) for _ in range(30)]
        for number, reader in enumerate(readers):
            reader.sock.sendall(resp.encode(("SINTERCARD", 30, *range(30 * number, 30 * number + 30))))
        self.assertEqual({reader.read().value for reader in readers}, {0})
        self.assertEqual(self.call("DBSIZE"), 900)
        self.check_peak(more=LIMIT / 2)

    def test_a_script_cannot_copy_the_disk_into_its_entry(self):
        self.start("--cold-size", "400mb")
        self.send(("SET", key, os.urandom(100000)) for key in range(800))
        reply = self.client.call("EVAL", "for i = 0, 799 do redis.call('RENAME', i, 'new' .. i) end", 0)
        self.assertIn("OOM", str(reply))
        self.assertEqual(self.call("DBSIZE"), 800)
        self.check_peak(more=LIMIT / 2)

    def test_large_values_evict_no_key_while_the_file_has_room(self):
        self.start(*CACHE, "--cold-size", "400mb")
        self.fill("row", 10000, 4000)
        for key in range(40):
            self.fill(f"page{key}", 1, 1500000)
        self.assertEqual(self.figure("evicted_keys"), 0)

    def test_idle_values_that_cannot_go_to_disk_do_not_push_hot_ones_there(self):
        self.start(*CACHE, "--cold-size", "400mb", "--maxmemory-policy", "allkeys-hits")
        self.fill("hot", 1000, 2000)
        for turn in range(12):
            self.fill(f"once{turn}:", 20000, 100)
            reads = self.figure("cold_reads")
            misses = self.send(("GET", f"hot{n % 1000}") for n in range(3000)).count(None)
        self.assertGreater(self.figure("evicted_keys"), 0)
        self.assertLess(self.figure("cold_reads") - reads + misses, 300)

    def test_a_backup_fits_into_a_node_of_the_same_size(self):
        self.start("--cold-size", "200mb")
        self.send(("SET", key, os.urandom(8000)) for key in range(6000))
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for action in "take", "restore":
            subprocess.run(tool_line(action, folder, "--port", self.server.port), check=True, capture_output=True)
            if action == "take":
                self.start("--cold-size", "200mb")
                self.assertGreater(self.figure("free_capacity"), self.figure("free_memory") + 150 * MB)
        self.assertEqual(self.call("DBSIZE"), 6000)


class Requests(Case):
    def write_together(self, count, commands):
        """Each of `count` clients sends the pipeline commands(its number) three times."""
        def write(number):
            with self.server.client(90) as client:
                for _ in range(3):
                    client.send_raw(texts[number])
                    replies.extend([client.read() for _ in range(depth)])

        # A writer that waits while another one encodes is a slow client, and loses its turn.
        texts = [b"".join(map(resp.encode, commands(number))) for number in range(count)]
        replies, depth = [], len(commands(0))
        writers = [threading.Thread(target=write, args=(number,)) for number in range(count)]
        for step in threading.Thread.start, threading.Thread.join:
            list(map(step, writers))
        self.assertEqual([it for it in replies if it.is_error()][:1], [])
        self.assertEqual(len(replies), 3 * count * depth)
        return replies

    def test_long_requests_arrive_in_turn(self):
        self.start(*CACHE, "--maxmemory", 3 * LIMIT)
        value = os.urandom(12 * MB)
        self.assertEqual(self.write_together(20, lambda key: [("SET", key, value)]), [resp.OK] * 60)
        self.check_peak(more=3.3 * LIMIT)   # at once they would take 240 MB beside the values

    def test_requests_that_wait_for_their_turn_hold_little(self):
        self.start(*CACHE, "--maxmemory", 2 * LIMIT, "--cores", 1)
        value = os.urandom(3 * MB)
        self.write_together(50, lambda key: [("SET", key, value)])
        self.check_peak(more=2 * LIMIT)   # each of them could take 2 MB of the receive buffers

    def test_a_client_keeps_its_turn_while_the_server_is_slow_to_read(self):
        def stutter():
            for _ in range(80):
                time.sleep(0.001)
                os.kill(self.server.pid, signal.SIGSTOP)
                time.sleep(0.06)
                os.kill(self.server.pid, signal.SIGCONT)

        self.start(*CACHE, "--maxmemory", 2 * LIMIT, "--cores", 1)
        value, stutterer = os.urandom(3 * MB), threading.Thread(target=stutter)
        stutterer.start()
        self.addCleanup(stutterer.join)
        self.write_together(50, lambda key: [("SET", key, value)])
        self.check_peak(more=2 * LIMIT)

    def test_long_writes_that_run_together_are_not_refused(self):
        """Their values fill the cache before the first of them is a key."""
        value = os.urandom(3 * MB)
        for cores in 1, 2:
            with self.subTest(cores=cores):
                self.start(*CACHE, "--maxmemory", 2 * LIMIT, "--cores", cores)
                writers = [self.enterContext(self.server.client(90)) for _ in range(25)]
                for key, writer in enumerate(writers):
                    writer.send_raw(resp.encode(("SET", key, value))[:-1])
                self.until(lambda: self.figure("total_net_input_bytes") > len(writers) * len(value))
                os.kill(self.server.pid, signal.SIGSTOP)
                for writer in writers:
                    writer.send_raw(b"\n")
                os.kill(self.server.pid, signal.SIGCONT)
                self.assertEqual({it.read() for it in writers}, {resp.OK})

    def test_a_request_with_several_long_words_has_one_turn(self):
        self.start(*CACHE, "--maxmemory", 2 * LIMIT)
        value = os.urandom(3 * MB)
        self.write_together(20, lambda key: [("MSET", *(word for n in range(3) for word in (f"{key}:{n}", value)))])
        self.check_peak(more=3 * LIMIT)   # word by word in turn they would hold 120 MB

    def test_a_transaction_with_several_long_words_has_one_turn(self):
        self.start(*CACHE, "--maxmemory", 2 * LIMIT)
        value = os.urandom(3 * MB)
        replies = self.write_together(
            14, lambda key: [("MULTI",), *(("SET", f"{key}:{n}", value) for n in range(3)), ("EXEC",)])
        self.assertEqual(replies.count(resp.array(*[resp.OK] * 3)), 3 * 14)

    def test_a_client_whose_last_word_arrives_before_its_turn_is_read_again(self):
        self.start(*CACHE, "--maxmemory", 2 * LIMIT, "--cores", 2)
        for first in range(6):
            self.write_together(30, lambda key: [("MULTI",), ("SET", f"{first}:{key}", bytes(300000 + 40000 * key)),
                                                 ("SET", key, bytes(263000)), ("EXEC",)] * 2)

    def check_a_transaction_gives_up_its_turn(self, later_size):
        self.start(*CACHE, "--maxmemory", 16 * LIMIT)
        self.fill("key", 500, MB)   # with more room, nobody waits
        other = self.enterContext(socket.create_connection(("127.0.0.1", self.server.port)))
        self.send([("MULTI",), *[("SET", "queued", bytes(400000))] * 100])   # more than the budget
        sender = threading.Thread(target=other.sendall, args=(resp.encode(("SET", "other", bytes(8 * MB))) * 4,))
        sender.start()
        replies = b""
        for _ in range(400):
            self.send([("SET", "queued", bytes(later_size))] * (400000 // later_size))
            replies += other.recv(20) if select.select([other], [], [], 0.01)[0] else b""
            if len(replies) == 20:
                break
        self.assertEqual(replies, b"+OK\r\n" * 4)
        sender.join()

    def test_a_transaction_that_goes_on_and_on_gives_up_its_turn(self):
        self.check_a_transaction_gives_up_its_turn(400000)

    def test_a_transaction_that_goes_on_with_short_words_gives_up_its_turn(self):
        self.check_a_transaction_gives_up_its_turn(100000)

    def test_clients_that_stop_or_leave_in_a_long_request_hold_up_nobody(self):
        self.start(*CACHE)
        senders = [self.enterContext(socket.create_connection(("127.0.0.1", self.server.port))) for _ in range(20)]
        request = resp.encode(("SET", "slow", bytes(3 * MB)))
        for sender in senders:
            sender.sendall(request[:100000])
        for sender in senders[10:]:
            sender.close()
        self.fill("key", 3, 3 * MB)
        senders[0].sendall(request[100000:])
        self.assertEqual(senders[0].recv(5), b"+OK\r\n")


if __name__ == "__main__":
    run_with_own_mounts()
