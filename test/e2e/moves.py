#!/usr/bin/python3
"""LMOVEM, ZMOVE and capped reads of streams against a plain model: on one node, and over nodes."""

import os
import random
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_nodes import Scattering, blocked_count                            # noqa: E402
from support import resp                                                      # noqa: E402
from support.fixture import ServerCase, eventually, run                       # noqa: E402
from support.resp import NULL_ARRAY, OK, number, plain                        # noqa: E402

STEPS = 250
SYNTAX = b"ERR syntax error"


def list_move(source, target, left_from, left_to, count, is_exact, is_bulk):
    if is_exact and len(source) < count:
        return None
    taken = [source.pop(0 if left_from else -1) for _ in range(min(count, len(source)))]
    moved = taken[::-1] if (not left_from if is_bulk else left_to) else taken
    target[0 if left_to else len(target):0 if left_to else len(target)] = moved
    return moved or None


def ordered(zset):
    return sorted(zset, key=lambda member: (zset[member], member))


class Moves:
    """For a test case that has `keys` in different places, and `blocked`."""

    def ask(self, *words):
        return plain(self.client.call(*words))

    def wait(self, *words):
        client = self.enterContext(self.server.client())
        before = self.blocked()
        client.send(*words)
        self.assertTrue(eventually(lambda: self.blocked() == before + 1), words)
        return client

    def test_lists_follow_a_model(self):
        chance, lists = random.Random(1), {key: [] for key in self.keys}
        for step in range(STEPS):
            a, b = chance.choices(self.keys, k=2)
            if chance.random() < 0.2:
                more = [b"%d%s" % (step + i, b"x" * chance.choice((0, 9))) for i in range(chance.choice((2, 5, 300)))]
                lists[a] += more
                self.ask("RPUSH", a, *more)
            how = [chance.choice(it) for it in (("LEFT", "RIGHT"), ("LEFT", "RIGHT"), ("COUNT", "EXACTLY"),
                                                (1, 2, 7, 400, 5000), ("OBO", "BULK"))]
            expected = list_move(lists[a], lists[b], how[0] == "LEFT", how[1] == "LEFT", how[3],
                                 how[2] == "EXACTLY", how[4] == "BULK")
            words = ("BLMOVEM", a, b, *how[:2], 0, *how[2:]) if expected and step % 2 else ("LMOVEM", a, b, *how)
            self.assertEqual(self.ask(*words), expected, words)
        self.assertEqual({key: self.ask("LRANGE", key, 0, -1) for key in lists}, lists)

    def test_sorted_sets_follow_a_model(self):
        chance, zsets = random.Random(2), {key: {} for key in self.keys}
        for _ in range(STEPS):
            a, b = chance.choices(self.keys, k=2)
            source, target = zsets[a], zsets[b]
            if chance.random() < 0.3:
                more = {b"m%d" % chance.randrange(400): chance.randrange(99) / 7 for _ in range(chance.choice((3, 200)))}
                source.update(more)
                self.ask("ZADD", a, *(word for member, score in more.items() for word in (repr(score), member)))
            count, condition = chance.choice((0, 1, 3, 300)), chance.choice(([], ["NX"], ["XX"]))
            named = [b"m%d" % chance.randrange(400) for _ in range(40)]
            words, members = chance.choice([
                (("ZMOVE", a, b, "MIN"), ordered(source)[:1]),
                (("ZMOVE", a, b, "MAX", "COUNT", count), ordered(source)[::-1][:count]),
                (("BZMOVE", a, b, "MIN", 0.001, "COUNT", 2), ordered(source)[:2]),
                (("ZMOVE", a, b, "BYSCORE", "(2", 5), [it for it in ordered(source) if 2 < source[it] <= 5]),
                (("ZMOVE", a, b, "BYSCORE", 9, "inf", "COUNT", count), [it for it in ordered(source) if source[it] >= 9][:count]),
                (("ZMOVEMEMBER", a, b, "MEMBERS", len(named), *named, *condition),
                 [it for it in dict.fromkeys(named) if it in source and condition != ["NX" if it in target else "XX"]])])
            moved = [(member, source.pop(member)) for member in members if a != b]
            target.update(moved)
            pairs = self.ask(*words)
            self.assertEqual(pairs and [(member, float(score)) for member, score in pairs], moved or None, words)
        self.assertEqual({key: self.ask("ZRANGE", key, 0, -1) for key in zsets}, {key: ordered(zsets[key]) for key in zsets})

    def test_a_list_that_moves_onto_itself_keeps_its_expiry(self):
        a = self.keys[1]
        self.client.pipeline([("RPUSH", a, 1, 2, 3), ("EXPIRE", a, 9999)])
        self.assertEqual(self.ask("BLMOVEM", a, a, "LEFT", "LEFT", 0, "COUNT", 9, "OBO"), [b"3", b"2", b"1"])
        self.assertGreater(self.ask("TTL", a), 0)

    def test_exactly_waits_for_enough_and_lets_others_pass(self):
        a, b, _ = self.keys
        three = self.wait("BLMOVEM", a, b, "LEFT", "RIGHT", 0, "EXACTLY", 3, "BULK")
        one = self.wait("BLMOVEM", a, b, "LEFT", "RIGHT", 0)
        self.ask("RPUSH", a, 1, 2)
        self.assertEqual(plain(one.read()), [b"1"])
        self.check(NULL_ARRAY, "BLMOVEM", a, b, "LEFT", "RIGHT", 0.01, "EXACTLY", 2, "OBO")
        self.ask("RPUSH", a, 3, 4)
        self.assertEqual(plain(three.read()), [b"2", b"3", b"4"])

    def test_bzmove_waits_for_its_source(self):
        a, b, _ = self.keys
        self.check(NULL_ARRAY, "BZMOVE", a, a, "MIN", 0)
        waiter = self.wait("BZMOVE", a, b, "MAX", 0, "COUNT", 9)
        self.ask("ZADD", a, 1, "x", 2, "y")
        self.assertEqual(plain(waiter.read()), [[b"y", b"2"], [b"x", b"1"]])

    def test_mistakes_change_nothing(self):
        z, s, l = self.keys
        self.client.pipeline([("ZADD", z, 1, "a"), ("SET", s, "text"), ("RPUSH", l, "a")])
        for error, *words in [
                (b"WRONGTYPE", "LMOVEM", l, s, "LEFT", "LEFT"), (b"WRONGTYPE", "ZMOVE", z, s, "MIN", "COUNT", 0),
                (b"WRONGTYPE", "ZMOVEMEMBER", z, l, "MEMBERS", 1, "none"), (b"WRONGTYPE", "BZMOVE", s, z, "MIN", 0),
                (SYNTAX, "LMOVEM", l, s, "LEFT", "LEFT", "COUNT", 1), (SYNTAX, "BZMOVE", z, s, "BYSCORE", 1, 2, 0),
                (b"ERR count should", "LMOVEM", l, s, "LEFT", "LEFT", "EXACTLY", 0, "OBO"),
                (b"ERR count should", "BZMOVE", z, s, "MIN", 0, "COUNT", 0), (b"ERR min or max", "ZMOVE", z, s, "BYSCORE", "x", 1),
                (SYNTAX, "ZMOVEMEMBER", z, s, "MEMBERS", 2, "a"), (b"ERR XX and NX", "ZMOVEMEMBER", z, s, "NX", "MEMBERS", 1, "a", "XX"),
                (b"ERR MAXCOUNT must", "XREAD", "COUNT", 2, "MAXCOUNT", 1, "STREAMS", z, s, 0, 0),
                (b"ERR value is out of range", "XREAD", "MAXSIZE", 0, "STREAMS", z, s, 0, 0)]:
            self.assertEqual(self.client.call(*words).value[:len(error)], error, words)
        self.assertEqual((self.ask("ZCARD", z), self.ask("LLEN", l)), (1, 1))

    def test_caps_hold_for_all_streams_together(self):
        entry_size = len(b"*2\r\n$3\r\n1-1\r\n" + resp.encode(("field", 12345)))
        for key in self.keys:
            self.client.pipeline([("XADD", key, f"1-{i}", "field", 12345) for i in range(1, 5)])
        for options, counts in [(("MAXCOUNT", 6), [4, 2]), (("COUNT", 2, "MAXCOUNT", 5), [2, 2, 1]), (("MAXSIZE", 1), [1]),
                                (("MAXSIZE", 4 * entry_size), [4]), (("MAXSIZE", 5 * entry_size), [4, 1]),
                                (("MAXSIZE", 5 * entry_size + 1, "MAXCOUNT", 99), [4, 2]), (("MAXCOUNT", 99), [4, 4, 4])]:
            for key in self.keys:
                self.client.call("XGROUP", "DESTROY", key, "g")
                self.check(OK, "XGROUP", "CREATE", key, "g", 0)
            for command, start in (["XREAD"], 0), (["XREADGROUP", "GROUP", "g", "c"], ">"):
                streams = self.ask(*command, *options, "STREAMS", *self.keys, *[start] * 3)
                self.assertEqual([len(entries) for _, entries in streams], counts, options)
            self.assertEqual([self.ask("XPENDING", key, "g")[0] for key in self.keys], (counts + [0, 0])[:3])
        for more, start in ([], 0), (["CLAIM", 0], ">"):
            streams = self.ask("XREADGROUP", "GROUP", "g", "c", *more, "MAXCOUNT", 5, "STREAMS", *self.keys, *[start] * 3)
            self.assertEqual([len(entries) for _, entries in streams], [4, 1])

    def test_a_blocked_read_keeps_its_cap(self):
        a, b, _ = self.keys
        waiter = self.wait("XREAD", "MAXCOUNT", 1, "BLOCK", 0, "STREAMS", a, b, "$", "$")
        self.client.pipeline([("MULTI",), ("XADD", b, "1-1", "f", "v"), ("XADD", b, "1-2", "f", "v"), ("EXEC",)])
        self.assertEqual(plain(waiter.read())[0][1], [[b"1-1", [b"f", b"v"]]])
        self.check(number(2), "XLEN", b)


class OneNode(Moves, ServerCase):
    keys = ["a", "b", "c"]

    def blocked(self):
        return int(self.client.call("INFO", "clients").value.split(b"blocked_clients:")[1].split()[0])


class OverNodes(Moves, Scattering, ServerCase):
    def setUp(self):
        super().setUp()
        self.keys = [self.server.key_on(node) for node in self.server]

    def blocked(self):
        return blocked_count(self.server)


if __name__ == "__main__":
    run()
