#!/usr/bin/python3
"""Nothing expires between the steps of a transaction, and its log says what its client was told."""

import json
import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import VERSION                           # noqa: E402
from spread_nodes import Spread, info                       # noqa: E402
from support import resp                                    # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402

# It takes some milliseconds, which is longer than the keys live.
DELAY = ("EVAL", "for i = 1, 300000 do end", 0)
SCRIPT = """local replies = {}
            for place, words in ipairs(cjson.decode(ARGV[1])) do
                for i = 1, 300000 do end
                replies[place] = redis.pcall(unpack(words))
            end
            return replies"""


def in_multi(client, commands, _keys, delay=(DELAY,)):
    queued = [words for command in commands for words in (command, *delay)]
    return resp.plain(client.pipeline([("MULTI",), *queued, ("EXEC",)])[-1])[::1 + len(delay)]


def in_script(client, commands, keys):
    return resp.plain(client.call("EVAL", SCRIPT, len(keys), *keys, json.dumps(commands)))


def with_late_keys(client, commands, _keys):
    return in_script(client, commands, ())


class Cores(unittest.TestCase):
    def test_time_stands_still_while_exec_asks_other_cores(self):
        with start_server(cores=2) as server, server.client(60) as client:
            commands = [("SET", "a", 1, "PX", 1), ("PTTL", "a"), ("PERSIST", "a")]
            self.assertEqual(in_multi(client, commands, (), [("CLIENT", "LIST")] * 300), [b"OK", 1, 1])


class Nodes(unittest.TestCase):
    def test_a_value_that_is_moved_and_kept_outlives_its_leader(self):
        cluster = self.enterContext(Spread(cores=(1, 2, 2), partitions=8, copies_count=3))
        cluster.wait_settled()
        self.assertTrue(eventually(lambda: info(cluster[0], "replication")["cluster_version"] == str(VERSION), 60))
        client, kept = self.enterContext(cluster[0].client(60)), []
        for way in in_multi, in_script, with_late_keys:
            for verb, answer in ("RENAME", b"OK"), ("COPY", 1):
                keys = old, new = [cluster.key_on(node, f"{way.__name__}{verb}") for node in cluster[1:]]
                field = ("FIELDS", 1, "f")
                commands = [("HSETEX", old, "PX", 1, *field, "v"), ("PEXPIRE", old, 1), (verb, old, new),
                            ("PTTL", new), ("PERSIST", new), ("HPERSIST", new, *field)]
                self.assertEqual(way(client, commands, keys), [1, 1, answer, 1, 1, [1]], keys)
                kept.append(new)
        cluster[2].kill()
        cluster.wait_settled()
        self.assertEqual([cluster[0].call("HGET", key, "f").value for key in kept], [b"v"] * len(kept))


if __name__ == "__main__":
    run()
