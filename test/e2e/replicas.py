#!/usr/bin/python3
"""Redis and Valkey follow go-fish, and redis-cli fetches its keys: SYNC, PSYNC and REPLCONF.

From the environment: GF_NEWEST names further servers to be replicas (test/README.md), GF_KEYS is
the number of keys under load, and GF_STREAMS that of streams of random commands.
"""

import contextlib
import os
import sys
import tempfile
import unittest

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", folder)
                for folder in ("", "differential")]

import streams
from cluster_nodes import Cluster, Node
from spread_nodes import Spread, info
from support import rdb_keys, resp
from support.certificates import Setup
from support.fixture import binary, eventually, run, shell
from support.resp import OK, number, plain
from support.server import free_port, release_of

NEWEST = [path for path in os.environ.get("GF_NEWEST", "").split(";") if path]
KEYS = int(os.environ.get("GF_KEYS", "5000"))
STREAMS = int(os.environ.get("GF_STREAMS", "8"))
LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return 1 end)"
CHOICE = streams.Choice(tuple(name for name in streams.FAMILIES if name not in ("server", "dump")),
                        frozenset(streams.WAITING | streams.WAITING_ZSETS), compared=False)


def libraries(node):
    return sorted(library[-1] for library in plain(node.call("FUNCTION", "LIST", "WITHCODE")))


def content(node):
    with node.client() as client:
        return {**rdb_keys.content(client), "libraries": libraries(node)}


def differences(*nodes):
    try:
        ours, theirs = map(content, nodes)
    except (KeyError, TypeError, ValueError, AttributeError) as error:   # a key has expired, or a node loads
        return {"unreadable": repr(error)}
    return {key: (repr(ours.get(key))[:900], repr(theirs.get(key))[:900])
            for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)}


def fill(node, field_expiry=False):
    with node.client() as client:
        rdb_keys.fill(client, field_expiry)
        client.call("FUNCTION", "LOAD", "REPLACE", LIBRARY.format("first"))


def write(node, *requests):
    with node.client() as client:
        for words, reply in zip(requests, client.pipeline(requests)):
            assert not reply.is_error(), (words[:2], reply)


def fed(node):
    """The lines of INFO about the replicas that it feeds."""
    return [dict(pair.split("=") for pair in text.split(","))
            for text in info(node, "replication").values() if "behind_ms" in text]


def link_id(node):
    return node.call("CLIENT", "LIST", "TYPE", "replica").value.partition(b" ")[0]


class Case(unittest.TestCase):
    maxDiff = 6000

    def start(self, *options, program=None):
        node = self.enterContext(Node(free_port(3), options, cores=2, program=program))
        node.start()
        node.wait_ready()
        return node

    def follow(self, master, *options, program="redis-server"):
        return self.start("--replicaof", "127.0.0.1", master.port, "--loglevel", "notice", *options,
                          program=program)

    def ask(self, master, *terms):
        """A connection that has sent PSYNC."""
        link = self.enterContext(master.client(30))
        self.assertEqual(link.call("REPLCONF", "capa", "eof", *terms), OK)
        link.send("PSYNC", "?", -1)
        return link

    def snapshot(self, link):
        self.assertRegex(link.read().value, rb"^FULLRESYNC [0-9a-f]{40} 0$")
        mark = link._line().removeprefix(b"$EOF:")
        while not link.buffer.endswith(mark):
            link._receive()
        file, link.offset = bytes(link.buffer[link.offset:-len(mark)]), len(link.buffer)
        link.send("REPLCONF", "ACK", 0)
        return file

    def catch_up(self, master, count=1):
        self.assertTrue(eventually(lambda: master.call("REPLCONF", "CATCH-UP", 5000) == number(count), 60),
                        master.log())

    def check_same(self, master, replica):
        """In a cluster, a late move may make the replica load again while it is read."""
        for _ in range(10):
            link = link_id(master)
            self.catch_up(master)
            found = differences(master, replica)
            if not found or link and link == link_id(master):
                break
        self.assertEqual(found, {})
        self.assertEqual(info(replica, "stats")["unexpected_error_replies"], "0", replica.log())

    def fetch(self, master, option="--rdb"):
        path = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "dump.rdb")
        status, _, errors = shell(["redis-cli", "-p", master.port, option, path])
        self.assertEqual(status, 0, errors)
        return path

    def load(self, path):
        return self.start("--dir", os.path.dirname(path), program="redis-server")

    def check_changes(self, writer, master, replica):
        """The nodes have what fill() writes."""
        self.check_same(master, replica)
        write(writer, ("SWAPDB", 0, 3), ("SET", "a", 1), ("MOVE", "a", 7), ("SELECT", 15), ("FLUSHDB",),
              ("MSET", "b", 2, "c", 3, "d", 4, "", ""), ("RENAME", "b", "e"), ("EXPIRE", "c", 99999),
              ("FUNCTION", "LOAD", LIBRARY.format("second")), ("FUNCTION", "DELETE", "first"))
        self.check_same(master, replica)
        write(writer, ("FLUSHALL",), ("FUNCTION", "FLUSH"), ("SET", "a", 1), ("SET", "b", 2))
        self.check_same(master, replica)
        write(writer, ("PEXPIRE", "a", 100), ("EVAL", "redis.call('rename', 'b', 'c')", 0))
        self.assertTrue(eventually(lambda: replica.call("DBSIZE") == writer.call("DBSIZE") == number(1), 60))
        self.check_same(master, replica)


class Files(Case):
    def test_redis_loads_what_redis_cli_has_fetched(self):
        master = self.start()
        fill(master)
        self.assertEqual(differences(master, self.load(self.fetch(master))), {})
        self.assertEqual(content(self.load(self.fetch(master, "--functions-rdb"))),
                         {"libraries": [LIBRARY.format("first").encode()]})

    def test_fields_that_expire_raise_the_version(self):
        master = self.start()
        write(master, *rdb_keys.expiring_hashes())
        for version, header in ("auto", b"REDIS0012"), (80, b"VALKEY080"):
            write(master, ("CONFIG", "SET", "export-rdb-version", version))
            with open(self.fetch(master), "rb") as file:
                self.assertEqual(file.read(len(header)), header)

    def test_fields_that_no_longer_expire_do_not(self):
        master = self.start()
        write(master, ("HSETEX", "h", "EX", 9999, "FIELDS", 1, "f", "v"), ("HPERSIST", "h", "FIELDS", 1, "f"))
        self.assertEqual(differences(master, self.load(self.fetch(master))), {})
        self.check_same(master, self.follow(master))


class OneNode(Case):
    def test_all_types_and_all_kinds_of_changes(self):
        for program in ("redis-server", "valkey-server", *NEWEST):
            flavour, version = release_of(program)
            master = self.start()
            fill(master, field_expiry=version >= {"redis": (8, 0), "valkey": (9, 0)}[flavour])
            self.check_changes(master, master, self.follow(master, program=program))
            self.assertEqual(master.log().count("asks for a snapshot"), 1)

    def test_random_commands(self):
        """A key may expire between the looks at the two servers. So a difference counts if it stays."""
        master = self.start()
        replica = self.follow(master)
        for seed in range(STREAMS):
            with master.client() as client:
                for step in streams.build(f"replica:{seed}", 40, None, CHOICE):
                    client.pipeline(step.requests)
                    self.catch_up(master)
            self.assertTrue(eventually(lambda: not differences(master, replica)), differences(master, replica))
            write(master, ("FLUSHALL",))
        self.check_same(master, replica)

    def test_a_stream_that_servers_pack_differently_goes_as_commands(self):
        for program in ("redis-server", *NEWEST):
            master = self.start()
            write(master, *rdb_keys.streams(), ("XADD", "stream:long", "*", "f", "v" * 16378),
                  ("EXPIRE", "stream:long", 99999))
            replica = self.follow(master, program=program)
            self.check_same(master, replica)
            write(master, ("XADD", "other", "*", "f", "v" * 2097146))
            self.check_same(master, replica)
            self.assertEqual(info(replica, "commandstats")["cmdstat_xsetid"].split(",")[0], "calls=2")

    def test_writes_during_the_snapshot(self):
        master = self.start()
        pages = [[f"key:{i}" for i in range(first, first + 500)] for first in range(0, KEYS, 500)]
        for page in pages:
            write(master, *(("INCR", key) for key in page))
        replica = self.follow(master)
        turns = iter(range(sys.maxsize))

        def write_until_online():
            write(master, *(("INCR", key) for key in pages[next(turns) % len(pages)]))
            return [it["state"] for it in fed(master)] == ["online"]

        self.assertTrue(eventually(write_until_online, 300, pause=0))
        self.assertEqual(replica.call("DBSIZE"), master.call("DBSIZE"))
        self.catch_up(master)
        for page in pages:
            self.assertEqual(replica.call("MGET", *page), master.call("MGET", *page))

    def test_a_slow_script_does_not_drop_it(self):
        master = self.start("--busy-reply-threshold", 10)
        write(master, ("SET", "k", 1))
        script = self.enterContext(master.client(30))
        script.send("EVAL", "redis.call('dbsize') while true do end", 0)
        self.assertTrue(eventually(lambda: master.call("SET", "k", 1).is_error(), 30))
        before = info(master, "errorstats")["errorstat_BUSY"]
        link = self.ask(master)
        self.assertTrue(eventually(lambda: info(master, "errorstats")["errorstat_BUSY"] != before, 30))
        write(master, ("SCRIPT", "KILL"))
        self.assertIn(b"\x00\x01k", self.snapshot(link))

    def test_evicted_keys_go(self):
        master = self.start("--maxmemory-policy", "volatile-random", "--durability", "none")
        write(master, ("SET", "stays", 1), *(("SETEX", i, 99999, "v" * 40000) for i in range(500)))
        replica = self.follow(master)
        self.catch_up(master)
        write(master, ("CONFIG", "SET", "maxmemory", int(info(master, "memory")["used_memory"]) - 8000000))
        self.assertTrue(eventually(lambda: replica.call("DBSIZE").value == master.call("DBSIZE").value < 480, 60))

    def test_the_cut_over(self):
        master = self.start()
        self.assertEqual(master.call("REPLCONF", "CATCH-UP", 1), number(0))
        replica = self.follow(master)
        self.catch_up(master)
        replica.pause()
        write(master, ("SET", "last", 1), ("CLIENT", "PAUSE", 600000, "WRITE"))
        self.assertEqual(master.call("REPLCONF", "CATCH-UP", 50), number(0))

        def lacking():
            _, offset, [[ip, port, own_offset]] = plain(master.call("ROLE"))
            self.assertEqual((ip, int(port)), (b"127.0.0.1", replica.port))
            return offset - int(own_offset)

        self.assertTrue(eventually(lambda: lacking() > 0 and int(fed(master)[0]["behind_ms"]) >= 50, 30))
        replica.resume()
        self.check_same(master, replica)
        self.assertTrue(eventually(lambda: lacking() == 0, 30))
        self.assertEqual(master.call("WAIT", 1, 1), number(0))
        self.assertIn(b" flags=S ", master.call("CLIENT", "LIST", "TYPE", "replica").value)
        write(replica, ("REPLICAOF", "NO", "ONE"))
        self.assertTrue(eventually(lambda: not fed(master), 30))
        self.assertEqual(replica.call("INCR", "last"), number(2))

    def test_a_large_key_is_sent_at_a_bounded_rate(self):
        master = self.start()
        replica = self.follow(master)
        self.catch_up(master)

        def seconds():
            whole, micro = map(int, plain(master.call("TIME")))
            return whole + micro / 1e6

        start = seconds()
        write(master, ("SET", "large", "v" * 4000000))
        for i in range(30):
            write(master, ("APPEND", "large", i), ("SET", "small", i))
            self.assertTrue(eventually(lambda i=i: replica.call("GET", "small") == resp.bulk(i), 30))
        self.check_same(master, replica)
        self.assertLess(plain(master.call("ROLE"))[1], 4100000 + 8100000 * (seconds() - start))

    def test_fields_that_expire_take_the_form_of_the_replica(self):
        for terms, header in (("version", "9.0.0"), b"VALKEY080"), (("capa", "rdb-channel-repl"), b"REDIS0012"):
            master, copy = self.start(), self.start()
            link = self.ask(master, *terms)
            self.assertTrue(self.snapshot(link).startswith(header))
            write(master, ("HSETEX", "hash:expiring", "PXAT", rdb_keys.LATER_MS, "FIELDS", 1, "f", "v"))
            words = next(it for it in (plain(link.read()) for _ in range(100)) if it[0] == b"RESTORE")
            self.assertEqual(words[3][-10], int(header[-2:]))
            write(copy, words)
            self.assertEqual(differences(master, copy), {})

    def test_tls_and_a_user(self):
        tls, port = Setup(), free_port()
        master = self.start("--tls-port", port, *tls.options)
        write(master, ("ACL", "SETUSER", "copy", "on", ">secret", "+psync", "+replconf", "+ping", "%R~*"))
        fill(master)
        replica = self.start("--replicaof", "127.0.0.1", port, "--tls-replication", "yes", *tls.options,
                             "--masteruser", "copy", "--masterauth", "secret", program="redis-server")
        self.check_same(master, replica)
        write(master, ("ACL", "SETUSER", "copy", "resetkeys", "~a*"))
        master.wait_log("may no longer read all keys")


class Refusals(Case):
    def test_what_a_replica_cannot_take_drops_it(self):
        tally = os.path.join(os.path.dirname(binary()), "test", "module", "tally.so")
        for why, *requests in (
                ("fields that expire", ("HSETEX", "h", "EX", 9999, "FIELDS", 1, "f", "v")),
                ("beyond export-databases", ("SELECT", 16), ("SET", "k", 1)),
                ("Redis lacks", ("FUNCTION", "LOAD", LIBRARY.format("f").replace("redis.", "server."))),
                ("Redis cannot hold", ("TALLY.ADD", "t", "apples", 3)),
                ("Redis cannot hold", ("TOPK.RESERVE", "pages", 3))):
            master = self.start("--databases", 17, "--load-module", tally)
            link = self.ask(master)
            self.snapshot(link)
            write(master, *requests)
            master.wait_log(why)
            self.assertNotIn(b"RESTORE", link.read_until_closed())
            self.assertIn(why.encode(), b"".join(self.ask(master).read_until_closed() for _ in range(2)))

    def test_swapdb_fails_a_file(self):
        master = self.start("--durability", "none")
        write(master, ("SELECT", 1), *(("SET", i, "v" * 100000) for i in range(400)))
        link = self.ask(master, "rdb-only", 1)
        link.read()
        mark = link._line().removeprefix(b"$EOF:")
        write(master, ("SWAPDB", 0, 1))
        self.assertFalse(link.read_until_closed(1 << 30).endswith(mark))
        master.wait_log("after a SWAPDB")

    def test_a_move_fails_a_file_and_other_writes_do_not(self):
        master = self.start("--durability", "none")
        write(master, *(("SET", i, "v" * 100000) for i in range(400)))
        for words, is_whole in (("SET", "a", 1), True), (("RENAME", "a", "b"), False):
            link = self.ask(master, "rdb-only", 1)
            link.read()
            mark = link._line().removeprefix(b"$EOF:")
            while len(link.buffer) < 100000:   # the walk has begun
                link._receive()
            write(master, words)
            self.assertEqual(link.read_until_closed(1 << 30).endswith(mark), is_whole)

    def test_a_stream_that_servers_pack_differently_fails_a_file(self):
        master = self.start()
        write(master, ("XADD", "events", "*", "f", "v" * 16378))
        self.assertNotIn(b"vvv", self.ask(master, "rdb-only", 1).read_until_closed())
        master.wait_log("key 'events'")

    def test_a_replica_that_refuses_a_write_does_not_count(self):
        for program in ("redis-server", *NEWEST):
            for requests in ([("JSON.SET", "doc", "$", 1)], [("SELECT", 5), ("SET", "k", 1)], [("FLUSHDB",)]):
                master = self.start()
                self.follow(master, "--databases", 5, "--rename-command", "FLUSHDB", "other", program=program)
                self.catch_up(master)
                write(master, *requests)
                self.assertEqual(master.call("REPLCONF", "CATCH-UP", 200), number(0))
                master.wait_log("has refused a write")

    def test_a_replica_that_evicts_from_the_snapshot_does_not_count(self):
        for program in ("redis-server", *NEWEST):
            master = self.start()
            write(master, *(("SET", i, "v" * 1000000) for i in range(12)))
            self.follow(master, "--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru",
                        "--maxmemory-eviction-tenacity", 100, "--replica-ignore-maxmemory", "no", program=program)
            master.wait_log("evicted")
            self.assertEqual(master.call("REPLCONF", "CATCH-UP", 200), number(0))

    def test_a_replica_without_a_port_is_checked_too(self):
        master, replica = self.start(), self.start(program="redis-server")
        write(replica, ("CONFIG", "SET", "port", 0), ("REPLICAOF", "127.0.0.1", master.port))
        self.catch_up(master)
        write(master, ("JSON.SET", "doc", "$", 1))
        self.assertEqual(master.call("REPLCONF", "CATCH-UP", 200), number(0))
        master.wait_log("has refused a write")

    def test_a_replica_outlives_a_value_that_it_lacks_the_module_for(self):
        master, other = self.start(), self.start()
        write(master, ("SELECT", 2), *(("BF.ADD", i, "a") for i in range(4)), ("FT.SUGADD", "words", "a", 1))
        replica = self.follow(master, program="valkey-server")
        master.wait_log("has refused a write")
        self.assertEqual(info(replica, "stats")["unexpected_error_replies"], "5")
        write(replica, ("REPLICAOF", "127.0.0.1", other.port))
        self.catch_up(other)   # its earlier faults do not count
        write(other, ("JSON.SET", "doc", "$", 1))
        other.wait_log("has refused a write")

    def test_a_replica_counts_only_while_it_lacks_no_marks_of_streams(self):
        master = self.start()
        idempotent = ["XADD x IDMP p i * f v"]
        released = ["XADD x 1 f v", "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >", "XNACK x g FAIL IDS 1 1"]
        write(master, idempotent[0].split())
        self.assertRaises(AssertionError, self.fetch, master)
        master.wait_log("key 'x' of database 0 has marks")
        replica = self.follow(master)
        self.assertTrue(eventually(lambda: replica.call("EXISTS", "x") == number(1), 60))
        for lines, remedy in (([], "DEL x"), (released, "XACK x g 1"), (idempotent, "FLUSHALL"),
                              (idempotent, "CONFIG SET export-skip-stream-marks yes")):
            write(master, ("PING",), *map(str.split, lines))
            self.assertEqual(master.call("REPLCONF", "CATCH-UP", 300), number(0))
            write(master, remedy.split())
            self.catch_up(master)
        self.fetch(master)

    def test_a_replica_that_cannot_be_checked_follows_and_does_not_count(self):
        master = self.start()
        replica = self.follow(master, "--rename-command", "EVAL", "other")
        master.wait_log("cannot be checked")
        write(master, ("SET", "k", 1))
        self.assertTrue(eventually(lambda: replica.call("GET", "k").value == b"1", 30))
        self.assertEqual(master.call("REPLCONF", "CATCH-UP", 200), number(0))

    def test_a_replica_that_does_not_read_holds_little_memory(self):
        master = self.start("--client-output-buffer-limit", "replica 64kb 0 0", "--durability", "none")
        write(master, *(("SET", i, "v" * 100000) for i in range(400)))
        before = int(info(master, "memory")["used_memory"])
        link = self.ask(master)
        link._receive()
        write(master, *(words for i in range(2000) for words in (("SET", f"{i:8000}", 1), ("DEL", f"{i:8000}"))))
        self.assertTrue(eventually(lambda: int(info(master, "memory")["used_memory"]) < before + 10000000, 30))
        self.assertEqual(fed(master)[0]["state"], "send_bulk")
        self.snapshot(link)
        master.wait_log("too many changed keys")
        self.assertEqual(link.read_until_closed(), b"")

    def test_a_user_needs_all_keys(self):
        master = self.start()
        for rules in ("~a*",), ("%W~*",), ("~*", "db=0"):
            write(master, ("ACL", "SETUSER", "some", "reset", "on", "nopass", "+@all", *rules))
            with master.client() as client:
                self.assertEqual(client.pipeline([("AUTH", "some", "x"), ("REPLCONF", "capa", "eof")]), [OK, OK])
                for reply in client.pipeline([("SYNC",), ("PSYNC", "?", -1)]):
                    self.assertRegex(reply.value, b"^NOPERM")

    def test_bad_requests_and_too_many_replicas(self):
        master = self.start()
        for line in ("SYNC", "REPLCONF capa", "REPLCONF what 1", "REPLCONF listening-port 65536",
                     "REPLCONF ip-address a,b", "REPLCONF version x", "REPLCONF rdb-only 2", "REPLCONF ack 1",
                     "REPLCONF rdb-filter-only keys", "REPLCONF catch-up -1", "REPLCONF tap open"):
            self.assertTrue(master.call(*line.split()).is_error(), line)
        for _ in range(16):
            self.snapshot(self.ask(master))
        with self.ask(master) as link:
            self.assertEqual(link.read(), resp.error("ERR this node has too many replicas"))
        self.assertEqual(master.call("CLIENT", "KILL", "TYPE", "replica"), number(16))
        self.assertTrue(eventually(lambda: info(master, "clients")["connected_clients"] == "1", 30))
        self.snapshot(self.ask(master))
        master.end()
        master.start()
        master.wait_ready()


class Clusters(Case):
    def follow_through(self, master, writer):
        fill(writer)
        self.assertEqual(differences(master, self.load(self.fetch(master))), {})
        replica = self.follow(master)
        self.check_changes(writer, master, replica)
        return replica

    def check_new_writes(self, master, replica, value):
        def is_written():
            with contextlib.suppress(resp.Closed), master.client(30) as client:
                return set(client.pipeline([("SET", f"key:{i}", value) for i in range(100)])) == {OK}
            return False

        self.assertTrue(eventually(is_written, 60))
        self.check_same(master, replica)

    def test_one_leader(self):
        cluster = self.enterContext(Cluster(cores=2))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        master = cluster.others(leader)[0]
        replica = self.follow_through(master, leader)
        for successor in master, leader:
            self.assertTrue(eventually(lambda it=successor: it.leads() or (
                it.call("FAILOVER", "TO", "127.0.0.1", it.port) and it.leads()), 60, pause=0.2))
            self.check_new_writes(master, replica, successor.port)
        leader.kill()
        self.check_new_writes(master, replica, "after a crash")

    def check_spread(self, copies_count):
        cluster = self.enterContext(Spread(cores=(2, 1, 2), partitions=8, copies_count=copies_count))
        cluster.wait_settled()
        replica = self.follow_through(cluster[0], cluster[1])
        cluster.add()
        cluster.wait_settled()
        self.check_new_writes(cluster[0], replica, "after moves")
        cluster[1].kill()
        cluster[1].start()
        cluster.wait_settled()
        self.check_same(cluster[0], replica)
        self.check_new_writes(cluster[0], replica, "after a crash")

    def test_spread_as_a_cache(self):
        self.check_spread(1)

    def test_spread_with_copies(self):
        self.check_spread(3)


if __name__ == "__main__":
    run()
