#!/usr/bin/python3
"""CLUSTERSCAN, HOTKEYS and CLUSTER SLOT-STATS, on one node and in both kinds of cluster."""

import binascii
import collections
import itertools
import unittest

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import ServerCase, eventually, run
from support.resp import OK, encode, error, plain

OPTIONS = ("--cluster-enabled", "yes", "--partitions", "16")
SECONDS_MAX = 60
TAGGED = [b"{b}%d" % i for i in range(30)]
KEYS = sorted([b"key%d" % i for i in range(100)] + TAGGED)
A, B = 15495, 3300   # the slots of "a" and "b"


def slot_of(key):
    return binascii.crc_hqx(key, 0) % 16384


def directly(client, *words):
    return plain(client.call(*words))


def in_script(client, *words):
    return directly(client, "EVAL", "return redis.call(unpack(ARGV))", 0, *words)


def in_transaction(client, *words):
    return plain(client.pipeline([("MULTI",), ("MGET", *KEYS[:20]), words, ("EXEC",)])[-1])[1]


WAYS = (directly, in_script, in_transaction)


def fill(client, keys=KEYS):
    assert client.call("MSET", *(word for key in keys for word in (key, 1))) == OK


def scan(client, *options, way=directly, cursor=b"0"):
    found = []
    for _ in range(1000):
        cursor, keys = way(client, "CLUSTERSCAN", cursor, *options)
        found += keys
        if cursor == b"0":
            return sorted(found)
    raise AssertionError("the scan does not end")


def pairs(flat):
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def hot(client):
    return pairs(directly(client, "HOTKEYS", "GET")[0])


def stats(client, query, way=directly):
    return {slot: pairs(row) for slot, row in way(client, "CLUSTER", "SLOT-STATS", *query.split())}


def traffic(key):
    """Of a GET that finds nothing."""
    return len(encode(("GET", key))) + len("$-1\r\n")


def check_own_locks(test, node):
    """The node has the set "a". Nothing that a transaction or script has used is in its own way."""
    counts = [("CLUSTER", "SLOT-STATS", "SLOTSRANGE", A, A), ("CLUSTER", "COUNTKEYSINSLOT", A),
              ("CLUSTER", "GETKEYSINSLOT", A, 5)]
    uses = [("PING",), ("SCARD", "a"), ("SINTERCARD", 2, "a", "a"), ("EXISTS", *"abcdefgh"), ("DBSIZE",)]
    with node.client(SECONDS_MAX) as client:
        expected = [directly(client, *words) for words in counts]
    test.assertEqual(expected[1:], [1, [b"a"]])
    for use, _ in itertools.product(uses, range(6)):   # a connection begins on any core
        with node.client(SECONDS_MAX) as client:
            for watch in [], [("WATCH", "a")]:
                replies = client.pipeline([*watch, ("MULTI",), use, *counts, ("EXEC",)])
                test.assertEqual(plain(replies[-1])[1:], expected, use)
            for keys, (words, reply) in itertools.product(([], ["a"]), zip(counts, expected)):
                script = f"redis.call({', '.join(map(repr, use))}) return redis.call(unpack(ARGV))"
                test.assertEqual(directly(client, "EVAL", script, len(keys), *keys, *words), reply, use)


class Case(ServerCase):
    options = OPTIONS

    def connect(self, protocol=2, timeout=SECONDS_MAX):
        return super().connect(protocol, timeout)

    def check_refusals(self, command, table):
        for words, text in table.items():
            self.check(error("ERR " + text), *command.split(), *words.split())


class Scan(Case):
    def test_every_key_is_listed_once(self):
        fill(self.client)
        for way in WAYS:
            self.assertEqual(scan(self.client, "COUNT", 3, way=way), KEYS)

    def test_filters(self):
        fill(self.client, KEYS + ["x{a}{b}"])
        self.client.call("SADD", "set", 1)
        self.assertEqual(scan(self.client, "TYPE", "set"), [b"set"])
        self.assertEqual(scan(self.client, "SLOT", B), sorted(TAGGED))
        self.assertEqual(scan(self.client, "MATCH", "{b}?"), TAGGED[:10])
        self.assertEqual(scan(self.client, "MATCH", "*{b}"), [b"x{a}{b}"])
        self.assertEqual(scan(self.client, "MATCH", "{b}*", "SLOT", A), [])
        cursor, _ = directly(self.client, "CLUSTERSCAN", 0, "MATCH", "{b}*")
        self.assertEqual(directly(self.client, "CLUSTER", "KEYSLOT", cursor), B)

    def test_the_position_of_another_server_is_not_believed(self):
        fill(self.client)
        self.assertEqual(scan(self.client, "SLOT", B, cursor="other-{b}-%d" % (2**48 - 1)),
                         sorted(TAGGED))

    def test_one_call_is_bounded(self):
        fill(self.client, [b"{b}%d" % i for i in range(3000)])
        _, keys = directly(self.client, "CLUSTERSCAN", "0-{b}-0", "COUNT", 10**9)
        self.assertIn(len(keys), range(1, 2100))

    def test_a_cursor_is_no_key(self):
        fill(self.client)
        self.check_error("ERR The command has no key", "COMMAND", "GETKEYS", "CLUSTERSCAN", 0)
        self.check(OK, "ACL", "SETUSER", "reader", "on", ">secret", "~key*", "+@keyspace")
        self.check(OK, "AUTH", "reader", "secret")
        self.assertEqual(scan(self.client), KEYS)

    def test_refusals(self):
        self.check_refusals("CLUSTERSCAN", {
            "5": "Invalid cursor",
            "0-{b}-": "Invalid cursor",
            "5 SLOT": "syntax error",
            "0 COUNT 0": "syntax error",
            "0 TYPE x": "unknown type name 'x'",
            "0 SLOT 16384": "Invalid or out of range slot",
            "0 SLOT 1 SLOT 1": "SLOT option can only be specified once",
            "0-{b}-0 SLOT 1": "Cursor slot mismatch with SLOT argument"})


class HotKeys(Case):
    def setUp(self):
        super().setUp()
        self.client.call("HOTKEYS", "STOP")
        self.check(OK, "HOTKEYS", "RESET")

    def start(self, options):
        self.check(OK, "HOTKEYS", "START", "METRICS", *options.split())

    def test_the_keys_of_all_cores_in_order(self):
        self.start("2 CPU NET COUNT 7")
        self.client.pipeline([("GET", f"k{i}") for i in range(9) for _ in range(i)])
        self.check(OK, "HOTKEYS", "STOP", client=self.connect())
        self.client.call("GET", "k8")
        found = hot(self.client)
        self.assertEqual(list(pairs(found["by-net-bytes"]).items()),
                         [(f"k{i}", i * traffic("k1")) for i in range(8, 1, -1)])
        self.assertEqual(found["total-net-bytes"], 36 * traffic("k1"))
        self.assertEqual(len(pairs(found["by-cpu-time-us"])), 7)
        self.check(OK, "HOTKEYS", "RESET")
        self.assertIsNone(directly(self.client, "HOTKEYS", "GET"))

    def test_by_uses(self):
        self.start("2 USES NET")
        self.client.pipeline([("SET", "large", "x" * 1000), ("GET", "a"), ("MGET", "a", "b"), ("MGET", "b", "a")])
        found = hot(self.client)
        self.assertEqual((found["by-uses"], found["total-uses"]), ([b"a", 3, b"b", 2, b"large", 1], 6))
        self.assertEqual(found["by-net-bytes"][0], b"large")

    def test_scripts_and_transactions_count_and_long_names_are_cut(self):
        self.start("1 NET COUNT 1")
        for way in WAYS:
            way(self.client, "GET", "k" * 300)
        self.assertEqual(hot(self.client)["by-net-bytes"], [b"k" * 256, 3 * traffic("k" * 300)])

    def test_slots_and_samples(self):
        self.start(f"1 NET SAMPLE 2 SLOTS 3 {B} 1 2")
        self.client.pipeline([("GET", "a"), ("GET", "b")] * 100)
        found = hot(self.client)
        sampled = found["net-bytes-sampled-commands-selected-slots"]
        self.assertEqual(found["selected-slots"], [[1, 2], [B]])
        self.assertEqual(found["net-bytes-all-commands-all-slots"], 200 * traffic("b"))
        self.assertEqual(found["net-bytes-all-commands-selected-slots"], 100 * traffic("b"))
        self.assertEqual(found["by-net-bytes"], [b"b", sampled])
        self.assertLess(sampled, 100 * traffic("b"))

    def test_it_stops_after_its_duration(self):
        self.start("1 CPU DURATION 1")
        self.assertTrue(eventually(lambda: not hot(self.client)["tracking-active"], SECONDS_MAX))
        self.assertIsNone(directly(self.client, "HOTKEYS", "STOP"))
        self.check(OK, "HOTKEYS", "RESET")   # on all cores, whose ticks may come later

    def test_refusals(self):
        self.check_refusals("HOTKEYS START METRICS", {
            "": "METRICS parameter is required",
            "2 CPU": "METRICS count does not match number of metric types provided",
            "2 NET NET": "METRICS NET defined more than once!",
            "1 CPU COUNT 65": "COUNT must be between 1 and 64",
            "1 CPU SAMPLE 0": "SAMPLE ratio must be positive",
            "1 CPU SLOTS 2 1": "not enough slot numbers provided",
            "1 CPU SLOTS 2 1 1": "duplicate slot number"})
        self.start("1 CPU")
        self.check_refusals("HOTKEYS", {
            "START": "hotkey tracking session already in progress",
            "RESET": "hotkey tracking session in progress, stop tracking first"})


class SlotStats(Case):
    def setUp(self):
        super().setUp()
        self.enable("no")

    def enable(self, value):
        self.check(OK, "CONFIG", "SET", "cluster-slot-stats-enabled", value)

    def test_keys_are_counted(self):
        keys = [b"%d" % i for i in range(4000)]
        fill(self.client, keys + [b"{b}%d" % i for i in range(2500)])
        counts = collections.Counter([slot_of(key) for key in keys] + [B] * 2500)
        largest = sorted(counts, key=lambda slot: (-counts[slot], slot))[:16]
        for way in (directly, in_script):
            self.assertEqual(list(stats(self.client, "ORDERBY key-count", way).items()),
                             [(slot, {"key-count": counts[slot]}) for slot in largest])
        self.assertEqual(stats(self.client, "SLOTSRANGE 3000 4200"),
                         {slot: {"key-count": counts[slot]} for slot in range(3000, 4201)})

    def test_memory(self):
        self.enable("mem")
        self.client.pipeline([("RPUSH", "a", *range(5000)), ("SET", "b", 1), ("HSET", "{b}1", 1, 2)])
        a, *b = (directly(self.client, "MEMORY", "USAGE", key) for key in ("a", "b", "{b}1"))
        self.assertEqual(list(stats(self.client, "ORDERBY memory-bytes LIMIT 2").items()), [
            (A, {"key-count": 1, "memory-bytes": a}), (B, {"key-count": 2, "memory-bytes": sum(b)})])

    def test_memory_of_a_locked_collection(self):
        self.enable("mem")
        self.client.call("SADD", "a", *range(30000))
        size = directly(self.client, "MEMORY", "USAGE", "a")
        words = ("CLUSTER", "SLOT-STATS", "SLOTSRANGE", A, A)
        other = self.connect()
        for _ in range(5):
            other.send_raw(encode(["SUNIONSTORE", "b", "a", "a"]))
            for _ in range(5):
                for way in WAYS:
                    self.assertGreater(way(self.client, *words)[0][1][3], size / 2)
            other.read()

    def test_a_transaction_does_not_wait_for_itself(self):
        self.enable("mem")
        self.client.call("SADD", "a", *range(30000))
        check_own_locks(self, self.server)

    def test_costs(self):
        self.enable("net")
        self.client.pipeline([("SET", "a", 1), ("GET", "a"), ("MGET", "b", "{b}1")])
        self.assertEqual(list(stats(self.client, "ORDERBY network-bytes-in LIMIT 2").items()), [
            (A, {"key-count": 1, "network-bytes-in": 47, "network-bytes-out": 12}),
            (B, {"key-count": 0, "network-bytes-in": 31, "network-bytes-out": 14})])
        self.assertEqual(list(stats(self.client, "ORDERBY network-bytes-in ASC LIMIT 2")), [0, 1])
        self.enable("yes")
        self.client.pipeline([("GET", "b")] * 1000)
        self.assertEqual(list(stats(self.client, "ORDERBY cpu-usec LIMIT 1")), [B])
        self.check(OK, "CONFIG", "RESETSTAT")
        self.assertEqual(list(stats(self.client, f"SLOTSRANGE {B} {B}")[B].values()), [0] * 5)

    def test_refusals(self):
        self.check_refusals("CLUSTER SLOT-STATS", {
            "SLOTSRANGE 3 1": "Start slot number 3 is greater than end slot number 1",
            "ORDERBY cpu-usec": "Unrecognized sort metric for ORDERBY.",
            "ORDERBY key-count LIMIT": "syntax error",
            "ORDERBY key-count ASC DESC": "Multiple filters of the same type are disallowed."})
        self.check_error("ERR CONFIG SET failed", "CONFIG", "SET", "cluster-slot-stats-enabled", "x")


class Nodes(unittest.TestCase):
    def check_scans(self, client):
        fill(client)
        for way in WAYS:
            self.assertEqual(scan(client, way=way), KEYS)

    def check_isolation(self, cluster, writer, reader):
        """A key that exists only within a script over nodes is never listed."""
        flicker = ("redis.call('SET', KEYS[1], 1) for i = 1, 30 do redis.call('MGET', unpack(KEYS)) end "
                   "return redis.call('DEL', KEYS[1])")
        for _ in range(20):
            writer.send("EVAL", flicker, 4, "{a}ghost", *(cluster.key_on(node, "x") for node in cluster.live()))
            for way in WAYS:
                self.assertEqual(way(reader, "CLUSTERSCAN", "0-{a}-0", "SLOT", A), [b"0", []], way)
            self.assertEqual(plain(writer.read()), 1)

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster(*OPTIONS, cores=(1, 2, 1), secret=True))
        cluster.wait_ready()
        client = self.enterContext(cluster.others(cluster.wait_leader())[0].client(SECONDS_MAX))
        self.check_scans(client)
        self.assertTrue(eventually(lambda: stats(client, f"SLOTSRANGE {B} {B}") ==
                                   {B: {"key-count": len(TAGGED)}}, SECONDS_MAX))
        self.assertEqual(client.call("HOTKEYS", "START", "METRICS", 1, "NET"), OK)
        client.call("GET", "b")
        self.assertEqual(hot(client)["by-net-bytes"], [b"b", traffic("b")])

    def test_in_a_spread_cluster(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=16, cores=(1, 2, 1), secret=True))
        cluster.wait_settled()
        clients = [self.enterContext(cluster[i].client(SECONDS_MAX)) for i in range(3)]
        self.check_scans(clients[0])
        self.check_isolation(cluster, *clients[:2])
        self.assertCountEqual([stats(client, f"SLOTSRANGE {B} {B}") for client in clients],
                              [{}, {}, {B: {"key-count": len(TAGGED)}}])
        for client in clients:
            self.assertEqual(client.call("HOTKEYS", "START", "METRICS", 1, "NET"), OK)
        for client in clients:
            client.call("GET", "b")
        self.assertCountEqual([hot(client)["by-net-bytes"] for client in clients],
                              [[], [], [b"b", 3 * traffic("b")]])

    def test_a_transaction_over_nodes_does_not_wait_for_itself(self):
        cluster = self.enterContext(Spread(*OPTIONS, "--cluster-slot-stats-enabled", "mem", partitions=16, cores=2))
        cluster.wait_settled()
        cluster[0].call("SADD", "a", *range(30000))
        [owner] = (node for node in cluster if plain(node.call("CLUSTER", "COUNTKEYSINSLOT", A)))
        check_own_locks(self, owner)

        count = ("CLUSTER", "COUNTKEYSINSLOT", A)
        client = self.enterContext(owner.client(SECONDS_MAX))
        client.pipeline([("CLIENT", "SETNAME", "me"), ("CONFIG", "SET", "slowlog-log-slower-than", 0),
                         ("SLOWLOG", "RESET")])
        in_transaction(client, *count)
        self.assertEqual([entry[5] for entry in directly(client, "SLOWLOG", "GET", -1)
                          if entry[3][:2] == [b"CLUSTER", b"COUNTKEYSINSLOT"]], [b"me"])

    def test_a_script_that_was_passed_on_shows_its_count_once(self):
        cluster = self.enterContext(Spread(*OPTIONS, "--slowlog-log-slower-than", 0, partitions=16))
        cluster.wait_settled()
        keys = cluster.key_on(cluster[1]), cluster.key_on(cluster[2])
        script = "redis.call('GET', ARGV[1]) return redis.call('CLUSTER', 'COUNTKEYSINSLOT', 0)"
        self.assertEqual(plain(cluster[0].call("EVAL", script, 1, *keys)), 0)
        entries = [entry[3][:2] for node in cluster for entry in plain(node.call("SLOWLOG", "GET", -1))]
        self.assertEqual(entries.count([b"CLUSTER", b"COUNTKEYSINSLOT"]), 1)

    def test_a_script_that_has_left_its_node_counts_no_key_that_it_finds_expired(self):
        cluster = self.enterContext(Spread(*OPTIONS, "--script-trust-tags", "yes", "--enable-debug-command", "yes",
                                           partitions=16))
        cluster.wait_settled()
        own, brief, far = cluster.key_on(cluster[0]), cluster.key_on(cluster[0], "brief"), cluster.key_on(cluster[1])
        script = """redis.call('INCR', KEYS[1])
                    if #ARGV == 0 then return {} end
                    for _ = 1, 5e7 do end
                    redis.call('GET', ARGV[1])
                    return {redis.call('CLUSTER', 'COUNTKEYSINSLOT', ARGV[3]), redis.call('EXISTS', ARGV[2])}"""
        with cluster[0].client(SECONDS_MAX) as client:
            run_script = ("EVAL", script, 1, f"{{{own}}}")
            replies = client.pipeline([("DEBUG", "SET-ACTIVE-EXPIRE", 0), run_script, run_script,
                                       ("SET", brief, 1, "PX", 50), (*run_script, far, brief, slot_of(brief.encode()))])
        count, exists = plain(replies[-1])
        self.assertEqual(count, exists)

    def test_a_count_in_a_transaction_locks_no_other_node(self):
        cluster = self.enterContext(Spread(*OPTIONS, "--busy-reply-threshold", 0, partitions=16))
        cluster.wait_settled()
        own, key, far = map(cluster.key_on, cluster)
        gate = "redis.log(3, 'at the gate') while redis.call('EXISTS', KEYS[1]) == 0 do end"
        self.enterContext(cluster[1].client()).send("EVAL", gate, 1, key)
        cluster[1].wait_log("at the gate")
        with cluster[0].client(SECONDS_MAX) as client:
            count = ("CLUSTER", "COUNTKEYSINSLOT", slot_of(own.encode()))
            for watch, uses, expected in (([], [], [0]), ([("WATCH", own)], [], [0]),
                                          ([], [("INCR", far)], [1, 0]), ([], [("INCR", own)], [1, 1])):
                replies = client.pipeline([*watch, ("MULTI",), *uses, count, ("EXEC",)])
                self.assertEqual(plain(replies[-1]), expected)
        self.assertEqual(cluster[1].call("SCRIPT", "KILL"), OK)


if __name__ == "__main__":
    run()
