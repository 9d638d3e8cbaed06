#!/usr/bin/python3
"""Random edits of JSON documents beside a model: at once, in slices, in replay and over nodes."""

import copy
import json
import random
import struct
import unittest

from cluster_nodes import Cluster
from json_commands import is_rewriting
from spread_nodes import Spread
from support.fixture import eventually, run, start_server
from support.resp import OK, plain

NAMES = "abcd"
GONE = object()


def children(value):
    """The places in a value. A place is a container, and a name or an index."""
    if isinstance(value, list):
        return [(value, index) for index in range(len(value))]
    return [(value, name) for name in value] if isinstance(value, dict) else []


def descendants(value):
    places = children(value)
    return places + [place for parent, key in places for place in descendants(parent[key])]


def swept(value):
    if isinstance(value, list):
        return [swept(child) for child in value if child is not GONE]
    if isinstance(value, dict):
        return {name: swept(child) for name, child in value.items() if child is not GONE}
    return value


def merged(target, patch):
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        result[name] = GONE if value is None else merged(result.get(name), value)
    return swept(result)


class Model(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.documents = {}

    def value(self, depth):
        """Its sizes are near those at which a head grows."""
        kind = self.randrange(10 if depth else 6)
        if kind >= 8:
            return {self.choice(NAMES): self.value(depth - 1) for _ in range(self.randrange(5))}
        if kind >= 6:
            return [self.value(depth - 1) for _ in range(self.randrange(5))]
        return (self.choice([None, True, False]), self.randint(-2 ** 60, 2 ** 60) >> self.randrange(61),
                round(self.uniform(-99, 99), self.randrange(18)), 'é"\n\0'[:self.randrange(5)],
                "x" * self.choices([12, 63, 250, 65500], [30, 30, 30, 1])[0],
                [struct.unpack("f", struct.pack("f", self.random()))[0] for _ in range(9)])[kind]

    def path(self, root):
        """A path with at least one match, and the places of its matches."""
        text, places = "$", [([root], 0)]
        for _ in range(self.randint(1, 3)):
            values = [parent[key] for parent, key in places]
            if not any(map(children, values)):
                break
            is_deep = ".." not in text and self.random() < 0.2
            places = [place for value in values
                      for place in (descendants if is_deep else children)(value)]
            key = self.choice(places)[1] if self.random() < 0.8 else None
            text += ".." * is_deep + ("[*]" if key is None else f"[{key!r}]")
            places = [place for place in places if key in (None, place[1])]
        return text, places

    def change(self):
        """A command, its arguments, the types that it works on, and what it makes of a value."""
        new, step = self.value(2), self.choice([1, -70, 0.25])
        return self.choice([
            ("SET", [new], None, lambda old: new),
            ("MSET", [new], None, lambda old: new),
            ("MERGE", [new], None, lambda old: merged(old, new)),
            ("DEL", [], None, lambda old: GONE),
            ("CLEAR", [], (list, dict, int, float),
             lambda old: old and (0 if isinstance(old, float) else type(old)())),
            ("TOGGLE", [], (bool,), lambda old: not old),
            ("NUMINCRBY", [step], (int, float), lambda old: old + step),
            ("STRAPPEND", ["abc"], (str,), lambda old: old + "abc"),
            ("ARRAPPEND", [new, step], (list,), lambda old: [*old, new, step]),
            ("ARRINSERT", [0, new], (list,), lambda old: [new, *old]),
            ("ARRPOP", [], (list,), lambda old: old[:-1]),
            ("ARRTRIM", [1, 3], (list,), lambda old: old[1:4]),
        ])

    def addition(self, key):
        """The words of a triple that adds or replaces a member, or the whole document."""
        name, value = self.choice(NAMES), self.value(3)
        if self.documents.get(key) and self.random() < 0.7:
            self.documents[key][name] = value
            return [key, "$." + name, json.dumps(value)]
        self.documents[key] = {name: value}
        return [key, "$", json.dumps({name: value})]

    def command(self, keys):
        key = self.choice(keys)
        root = self.documents.get(key)
        if not root or self.random() < 0.15:
            return ["JSON.MSET", *sum(map(self.addition, self.choices(keys, k=3)), [])]
        path, places = self.path(root)
        name, arguments, types, function = self.change()
        # Inner matches come first; but an outer merge sees them as they were.
        originals = [copy.deepcopy(parent[at]) for parent, at in places]
        for (parent, at), original in reversed(list(zip(places, originals))):
            if types is None or type(original) in types:
                parent[at] = function(original if name == "MERGE" else parent[at])
        self.documents[key] = swept(root) or None
        return ["JSON." + name, key, path, *map(json.dumps, arguments)]


class RandomEdits(unittest.TestCase):
    keys = ["a", "b", "c"]

    def compare(self, client, model, words=()):
        found = [text and json.loads(text) for text in plain(client.call("JSON.MGET", *self.keys, "."))]
        self.assertTrue(repr(found) == repr([model.documents.get(key) for key in self.keys]),
                        f"{words!r:.500}")

    def edit(self, client, model, count):
        for _ in range(count):
            words = model.command(self.keys)
            reply = client.call(*words)
            self.assertFalse(reply.is_error(), f"{words!r:.500}: {reply}")
            self.compare(client, model, words)

    def test_on_one_node(self):
        options = ("--durability", "async", "--log-piece-size", 16)
        model = Model(1)
        with start_server(*options) as server:
            for elements, rewrites in ((0, False), (50, False), (0, True)):
                with server.client() as client:
                    self.assertEqual(client.call("CONFIG", "SET", "command-slice-elements", elements), OK)
                    self.edit(client, model, 400)
                    if rewrites:
                        client.call("BGREWRITEAOF")
                        self.edit(client, model, 50)
                        self.assertTrue(eventually(lambda: not is_rewriting(client), 60))
                server.end()
                server.restart(*options)
                with server.client() as client:
                    self.compare(client, model)

    def test_on_followers(self):
        model = Model(3)
        with Cluster("--log-piece-size", 16, "--command-slice-elements", 50, "--durability", "sync",
                     cores=2) as cluster:
            leader = cluster.wait_leader()
            with leader.client(60) as client:
                self.edit(client, model, 150)
                text = "x" * 40000  # two drafts of one command
                self.keys = [*self.keys, "d", "e"]
                model.documents.update(d=text, e=text)
                client.call("JSON.MSET", "d", "$", f'"{text}"', "e", "$", f'"{text}"')
            leader.end()
            with cluster.wait_leader(other_than=leader).client(60) as client:
                self.compare(client, model)

    def test_over_nodes(self):
        model = Model(2)
        with Spread("--log-piece-size", 16, size=3) as cluster:
            cluster.wait_settled()
            self.keys = [cluster.key_on(cluster[index]) for index in range(3)]
            with cluster[0].client(60) as client:
                self.edit(client, model, 100)
                triples = [word for key in self.keys for word in (key, "$", 1)]
                self.assertIsNone(plain(client.call("JSON.MSET", *triples, self.keys[2], "$.a", 1)))
                self.compare(client, model)


if __name__ == "__main__":
    run()
