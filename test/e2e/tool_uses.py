#!/usr/bin/python3
"""What an operator reads counts as no use of a key, so a cache still knows its hot keys afterwards."""

import tempfile
import unittest
from pathlib import Path

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import binary, run, shell, start_server
from support.resp import OK, plain
from support.server import ROOT, Server, free_port

OPTIONS = ("--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", 0, "--lfu-decay-time", 0,
           "--enable-debug-command", "yes")
WRITES = [*(("SET", f"text:{n}", n) for n in range(20)), ("HSET", "hash", "a", 1), ("RPUSH", "list", 1),
          ("SADD", "set", 1), ("ZADD", "zset", 1, "a"), ("XADD", "stream", 1, "a", 1),
          ("SADD", "sliced", *(f"member:{n}" for n in range(5000)))]
KEYS = [key for _, key, *_ in WRITES]
LOOKS = ("TYPE", "TTL", "OBJECT ENCODING", "MEMORY USAGE", "DEBUG OBJECT", "DEBUG DIGEST-VALUE")

# Runs the console's own api.js. Its arguments are the HTTP port and keys.
PEEK = """
import { peek, signIn } from './api.js';
const [port, ...keys] = process.argv.slice(2), send = fetch;
globalThis.fetch = (path, options) => send(`http://127.0.0.1:${port}/${path}`, options);
await signIn('', '');
for (const key of keys) console.log(await peek(['GETRANGE', key, 0, -1]));
"""


class Tools(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.http_port = free_port()

    def fill(self, node):
        self.port, self.client = node.port, self.enterContext(node.client(60))
        self.send(*WRITES)

    def send(self, *commands):
        replies = self.client.pipeline(commands)
        self.assertEqual([reply for reply in replies if reply.is_error()], [])
        return [plain(reply) for reply in replies]

    def program(self, *words):
        status, output, errors = shell(words, 120)
        self.assertEqual(status, 0, output + errors)
        return output + errors

    def tool(self, name, *words):
        return self.program(Path(binary()).parent / "tools" / name, *words)

    def export(self, *options):
        return self.tool("rdb-export", self.folder / "dump.rdb", "--port", self.port, *options)

    def compare(self, *options):
        return self.tool("compare", *options, f"127.0.0.1:{self.port}", f"127.0.0.1:{self.port}")

    def backup(self):
        self.tool("backup", "take", self.folder / "backups", "--port", self.port)

    def snapshot(self):
        self.program("redis-cli", "-p", self.port, "--rdb", self.folder / "snapshot.rdb")

    def commands(self):
        self.send(("SCAN", 0, "COUNT", 1000, "TYPE", "set"), ("DEBUG", "DIGEST"),
                  ("MEMORY", "USAGE", "sliced", "SAMPLES", 0), ("MEMORY", "SAMPLE", 0, 1),
                  *((*look.split(), key) for look in LOOKS for key in KEYS))

    def digests(self):
        self.send(("DEBUG", "DIGEST-VALUE", *KEYS))

    def console(self):
        for name in "api.js", "bytes.js":
            (self.folder / name).write_bytes(Path(ROOT, "shards/admin/console/page", name).read_bytes())
        (self.folder / "package.json").write_text('{"type": "module"}')
        (self.folder / "peek.js").write_text(PEEK)
        values = self.program("node", "--no-warnings", self.folder / "peek.js", self.http_port, *KEYS[:10])
        self.assertEqual(values.split(), list("0123456789"))

    def keys_used_by(self, action):
        counters = [("OBJECT", "FREQ", key) for key in KEYS]
        before = self.send(*counters)
        action()
        return [key for key, old, new in zip(KEYS, before, self.send(*counters)) if new > old]

    def check_no_use(self, node, *more_actions):
        self.fill(node)
        for action in self.export, self.compare, self.snapshot, self.commands, self.digests, *more_actions:
            with self.subTest(action.__name__):
                self.assertEqual(self.keys_used_by(action), [])
        self.assertEqual(self.keys_used_by(lambda: self.send(*(("DUMP", key) for key in KEYS))), KEYS)

    def test_one_node(self):
        server = self.enterContext(start_server(*OPTIONS, "--http-port", self.http_port))
        self.check_no_use(server, self.backup, self.console)

    def test_through_a_follower(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--partitions", 8))
        cluster.wait_ready()
        self.check_no_use(cluster.others(cluster.wait_leader())[0], self.backup)

    def test_a_spread_cache(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, start=False))
        cluster[0].options += ["--http-port", self.http_port]
        cluster.start()
        cluster.wait_settled()
        self.check_no_use(cluster[0], self.console)

    def test_a_spread_database(self):
        cluster = self.enterContext(Spread(*OPTIONS, partitions=8, copies_count=3))
        cluster.wait_settled()
        self.check_no_use(cluster[0], self.backup)

    def test_a_user_without_the_right_is_served_and_warned(self):
        self.fill(self.enterContext(start_server("--http-port", self.http_port)))
        self.assertNotIn("no-touch", self.export() + self.compare())
        self.assertEqual(self.client.call("ACL", "SETUSER", "default", "-client|no-touch"), OK)
        for tool in self.export, self.compare:
            self.assertIn("lacks +client|no-touch", tool())
            self.assertNotIn("no-touch", tool("--quiet"))
        self.console()

    def test_a_redis_without_the_command(self):
        self.fill(self.enterContext(Server("redis-server", "--rename-command", "CLIENT", "HIDDEN")))
        self.assertIn(f": {len(KEYS)} keys", self.export("--accept", "moves"))
        self.assertIn(f"keys compared: {len(KEYS)}; differences: 0", self.compare())


if __name__ == "__main__":
    run()
