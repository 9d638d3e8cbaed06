#!/usr/bin/python3
"""Vector sets: through a restart, and beside the Redis 8.8 of GF_NEWEST (see test/README.md)."""

import json
import os
import random
import re
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import rdb_old
from support.fixture import ServerCase, binary, eventually, run, shell, start_server
from support.resp import OK, number, plain
from support.server import Server, flavour_of

REDIS = [path for path in os.environ.get("GF_NEWEST", "").split(";") if flavour_of(path) == "redis"]
STREAMS = int(os.environ.get("STREAMS", 12))
QUANTIZATIONS = ("Q8", "NOQUANT", "BIN")
FIELDS = {"n": [0, 1, 2.5, -3, "2"], "s": ["", "a", "ab", 'a"', None], "t": [True, False, {}],
          "a": [[], [1, "a"], [None, 0, [2]]]}
ATOMS = [".n", ".s", ".t", ".a", ".none", "0", "1", "2", "-3", "2.5", "'a'", '"2"', "[1, 'a']", "[]", " null "]
OPERATORS = "+ - * / % ** < <= > >= == != in and or && ||".split()
JUNK = ["x", "", "0", "-1", "3", "M", "EF", "COUNT", "RAW", "REDUCE", "VALUES", "(", "+"]


def vector(chance, dim):
    numbers = [chance.gauss(0, 3) for _ in range(dim)]
    return ["FP32", struct.pack(f"<{dim}f", *numbers)] if chance.random() < 0.5 else ["VALUES", dim, *numbers]


def attributes(chance):
    return json.dumps({name: chance.choice(values) for name, values in FIELDS.items() if chance.random() < 0.9})


def expression(chance, depth=3):
    if depth == 0 or chance.random() < 0.2:
        return chance.choice(ATOMS) if chance.random() < 0.98 else chance.choice(["#", "AND", "(", "'", "1e", "[1 2]"])
    left, right = expression(chance, depth - 1), expression(chance, depth - 1)
    return chance.choice(["{} {} {}", "({} {} {})", "not ({} {} {})"]).format(left, chance.choice(OPERATORS), right)


def some(chance, *options):
    return [word for option in options if chance.random() < 0.4 for word in option]


def stream(chance):
    """Its sets are so small that Redis, too, finds all that a scan finds."""
    pick, dim = chance.choice, chance.choice([1, 2, 5, 64, 70])
    reduction = pick([[], [], ["REDUCE", chance.randint(1, dim)]])
    options = [pick(QUANTIZATIONS), *some(chance, ["M", pick([4, 40])])]
    yield "SET", "string", "x"
    for _ in range(400):
        key, name = pick(["k"] * 20 + ["other", "string"]), pick("abcdefghij")
        size = dim + (chance.random() < 0.03)
        addition = ["VADD", key, *reduction, *vector(chance, size), name, *options,
                    *some(chance, ["SETATTR", attributes(chance)], ["EF", 50])]
        search = ["VSIM", key, *pick([["ELE", name], vector(chance, size)]), "WITHSCORES", "TRUTH",
                  *some(chance, ["WITHATTRIBS"], ["COUNT", 20], ["EPSILON", 0.3001], ["NOTHREAD"])]
        words = pick([addition] * 5 + [
            search, search, [*search, "FILTER", expression(chance)], [*search, "FILTER", expression(chance, 1)],
            ["VREM", key, name], ["VSETATTR", key, name, pick(["", attributes(chance)])],
            [pick(["VGETATTR", "VISMEMBER", "VEMB"]), key, name], ["VEMB", key, name, "RAW"],
            [pick(["VCARD", "VDIM", "VINFO"]), key], ["VRANDMEMBER", key, pick([0, 20])],
            ["VRANGE", key, pick(["-", "[c", "(c"]), pick(["+", "[g", "(g"]), *some(chance, [pick([-1, 0, 2])])]])
        if chance.random() < 0.1 and len(words) > 2:
            words[chance.randrange(2, len(words))] = pick(JUNK)
        yield words


def respelled(reply):
    """A double may have two shortest texts, and Redis takes the other one."""
    if reply.kind in "*%" and reply.value:
        return reply._replace(value=tuple(map(respelled, reply.value)))
    is_long = reply.kind in "$," and re.fullmatch(rb"-?\d+\.\d{9,}(e-?\d+)?", reply.value or b"")
    return reply._replace(value=float(reply.value)) if is_long else reply


class Case(ServerCase):
    def fill(self, client, count=60):
        """A set of each kind."""
        chance = random.Random(1)
        for key, reduction in ("plain", []), ("reduced", ["REDUCE", 12]):
            for kind in QUANTIZATIONS:
                replies = client.pipeline([
                    ("VADD", f"{key} {kind}", *reduction, *vector(chance, 20), at, kind, "M", 6,
                     *some(chance, ["SETATTR", attributes(chance)])) for at in range(count)])
                self.assertEqual(set(replies), {number(1)})

    def contents(self, client):
        found = {}
        for key in plain(client.call("KEYS", "*")):
            names = plain(client.call("VRANGE", key, "-", "+"))
            reads = [words for name in names for words in (("VEMB", key, name, "RAW"), ("VGETATTR", key, name))]
            found[key] = [plain(client.call("VINFO", key))[:10], names, *map(respelled, client.pipeline(reads))]
        return found


class Alone(Case):
    def test_a_restart_brings_the_same_graph_from_the_log_and_from_its_rewrite(self):
        def dumps():
            with server.client(60) as client:
                return {key: client.call("DUMP", key) for key in plain(client.call("KEYS", "*"))}

        with start_server("--durability", "sync") as server:
            with server.client(60) as client:
                self.fill(client, 150)
                client.pipeline([("VREM", "plain Q8", at) for at in range(0, 150, 2)])
                self.check(OK, "RESTORE", "restored", 0, client.call("DUMP", "plain BIN").value, client=client)
            before = dumps()
            for _ in range(2):
                server.kill()
                server.restart("--durability", "sync")
                self.assertEqual(dumps(), before)
                with server.client() as client:
                    client.call("BGREWRITEAOF")
                    self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in client.call("INFO").value, 60))

    def test_a_user_can_be_limited_by_the_category(self):
        self.check(OK, "ACL", "SETUSER", "reader", "on", "nopass", "~*", "+@vectorset", "-@write")
        client = self.connect()
        self.check(OK, "AUTH", "reader", "x", client=client)
        self.check(number(0), "VCARD", "k", client=client)
        self.check_error("NOPERM", "VADD", "k", "VALUES", 1, 1, "a", client=client)

    def test_a_graph_of_another_form_is_built_anew(self):
        self.client.pipeline([("VADD", "k", "VALUES", 2, 1, at, at) for at in range(20)])
        value, version = self.client.call("DUMP", "k").value[1:-10], b"\2\x80\1\0\0"
        self.assertEqual(value.count(version), 20)
        self.check(OK, "RESTORE", "other", 0, rdb_old.payload(8, 7, value.replace(version, b"\2\x80\2\0\0")))
        self.assertEqual(*(self.client.call("VLINKS", key, 7) for key in ("k", "other")))

    def test_another_projection_is_refused(self):
        self.check(number(1), "VADD", "k", "REDUCE", 1, "VALUES", 4, 1, 2, 3, 4, "a")
        value = self.client.call("DUMP", "k").value[1:-10]
        self.check(OK, "RESTORE", "same", 0, rdb_old.payload(8, 7, value))
        other = value.replace(struct.pack("<f", 0.5), struct.pack("<f", 0.25), 1)
        self.check_error("ERR Bad data format", "RESTORE", "other", 0, rdb_old.payload(8, 7, other))


class BesideRedis(Case):
    def setUp(self):
        super().setUp()
        if not REDIS:
            self.skipTest("GF_NEWEST names no redis-server")
        self.redis = self.enterContext(Server(REDIS[0]))
        self.peer = self.enterContext(self.redis.client(60))

    def tool(self, name, *words):
        status, out, err = shell([os.path.join(os.path.dirname(binary()), "tools", name), *words], timeout=120)
        self.assertEqual(status, 0, out + err)

    def check_alike(self, words, ours, theirs):
        """Redis sums a score in an order that depends on the processor, and has its own graph."""
        if ours.is_error() or ours.kind != theirs.kind or words[0] not in ("VSIM", "VINFO", "VRANDMEMBER"):
            self.assertEqual(respelled(ours), respelled(theirs), words)
        elif words[0] == "VINFO" and ours.value:
            self.assertEqual(*((it.value[:11], it.value[12:15], it.value[16:]) for it in (ours, theirs)), words)
        elif words[0] == "VRANDMEMBER" or "WITHSCORES" not in words:
            self.assertEqual(len(ours.value or ()), len(theirs.value or ()), words)
        elif words[0] == "VSIM":
            mine, other = (self.hits(words, it) for it in (ours, theirs))
            self.assertEqual(len(mine), len(other), words)
            for (score, _), (expected, _) in zip(mine.values(), other.values()):
                self.assertAlmostEqual(score, expected, delta=1e-6, msg=words)
            for name in mine:
                if name not in other:   # only a tie at the end may cut it off
                    self.assertAlmostEqual(mine[name][0], [*other.values()][-1][0], delta=1e-6, msg=words)
                    self.assertTrue("COUNT" in words or len(mine) == 10, words)
                    continue
                self.assertAlmostEqual(mine[name][0], other[name][0], delta=1e-6, msg=words)
                self.assertEqual(mine[name][1], other[name][1], words)

    @staticmethod
    def hits(words, reply):
        """Each name's score, and the rest."""
        flat = [part for item in reply.value for part in (item.value if item.kind == "*" else [item])]
        step = 2 + ("WITHATTRIBS" in words)
        return {flat[at]: (float(flat[at + 1].value), [flat[at + 1].kind, *flat[at + 2:at + step]])
                for at in range(0, len(flat), step)}

    def test_random_streams_agree(self):
        for seed in range(STREAMS):
            with self.subTest(seed=seed):
                requests = [("HELLO", 2 + seed % 2), ("FLUSHALL",), *stream(random.Random(seed))]
                for row in list(zip(requests, self.client.pipeline(requests), self.peer.pipeline(requests)))[1:]:
                    self.check_alike(*row)

    def test_payloads_go_both_ways_and_redis_can_use_the_graph(self):
        self.fill(self.peer, 100)
        before = self.contents(self.peer)
        for source, target in (self.peer, self.client), (self.client, self.peer):
            for key in before:
                self.check(OK, "RESTORE", key, 0, source.call("DUMP", key).value, "REPLACE", client=target)
            self.assertEqual(self.contents(target), before)
        for at in range(0, 100, 2):
            self.check(number(1), "VREM", "plain Q8", at, client=self.peer)
            self.check(number(1), "VADD", "plain Q8", *vector(random.Random(at), 20), f"new {at}", "M", 6, client=self.peer)
            self.assertEqual(plain(self.peer.call("VSIM", "plain Q8", "ELE", at + 1, "COUNT", 1)), [b"%d" % (at + 1)])

    def test_the_graph_of_redis_is_taken_over_also_where_it_has_too_many_links(self):
        chance = random.Random(1)
        for m in 4, 16, 200:
            self.peer.pipeline([("VADD", m, *vector(chance, 8), at, "M", m) for at in range(600)]
                               + [("VREM", m, at) for at in range(0, 600, 3)])
            self.check(OK, "RESTORE", m, 0, self.peer.call("DUMP", m).value)
            ours, theirs = ([set(layer) for layer in plain(it.call("VLINKS", m, 1))] for it in (self.client, self.peer))
            self.assertEqual(len(ours), len(theirs))
            self.assertGreater(len(ours[-1] & theirs[-1]), len(ours[-1]) / 2)
            searches = [("VSIM", m, *vector(chance, 8), "EF", 30, "COUNT", 3) for _ in range(50)]
            truths = self.client.pipeline([(*words, "TRUTH") for words in searches])
            self.assertGreater(sum(a == b for a, b in zip(self.client.pipeline(searches), truths)), 40)

    def test_projections_agree_in_many_dimensions(self):
        dims = [*range(1, 40), 300, 384, 768, 1536]
        additions = [("VADD", dim, "REDUCE", 1 + dim // 40, *vector(random.Random(dim), dim), "a") for dim in dims]
        self.peer.pipeline(additions)
        before = self.contents(self.peer)
        restores = [("RESTORE", dim, 0, self.peer.call("DUMP", dim).value) for dim in dims]
        for requests in additions, restores:
            self.client.pipeline([("FLUSHALL",), *requests])
            self.assertEqual(self.contents(self.client), before)

    def test_files_go_both_ways(self):
        self.fill(self.peer)
        before = self.contents(self.peer)
        path = os.path.join(self.redis.directory, "dump.rdb")
        self.check(OK, "SAVE", client=self.peer)
        self.tool("rdb-import", path, "--port", self.server.port)
        self.assertEqual(self.contents(self.client), before)
        os.remove(path)
        self.tool("rdb-export", path, "--port", self.server.port)
        self.redis.kill()
        self.redis.restart()
        with self.redis.client() as client:
            self.assertEqual(self.contents(client), before)

    def check_follows(self, master, replica, port):
        self.fill(master, 20)
        self.check(OK, "REPLICAOF", "127.0.0.1", port, client=replica)
        self.addCleanup(self.enterContext(self.server.client()).call, "REPLICAOF", "NO", "ONE")
        self.assertTrue(eventually(lambda: replica.call("DBSIZE") == number(6), 60))
        master.pipeline([("VREM", "plain Q8", 3), ("VSETATTR", "plain BIN", 4, "{}"),
                         ("VADD", "reduced Q8", "REDUCE", 12, "VALUES", 20, *range(20), "new", "M", 6, "CAS")])
        self.assertTrue(eventually(lambda: self.contents(replica) == self.contents(master), 20, 0.2))

    def test_following_redis(self):
        self.check(OK, "CONFIG", "SET", "repl-diskless-sync-delay", 0, client=self.peer)
        self.check_follows(self.peer, self.client, self.redis.port)

    def test_redis_follows(self):
        self.check_follows(self.client, self.peer, self.server.port)


if __name__ == "__main__":
    run()
