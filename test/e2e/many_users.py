#!/usr/bin/python3
"""A change of one user, index or library costs the same beside many others, and reaches all nodes."""

import os
import random
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                            # noqa: E402
from spread_nodes import Spread, info                                        # noqa: E402
from support.fixture import binary, eventually, run                          # noqa: E402
from support.resp import OK, plain                                           # noqa: E402
from support.server import SANITIZED, Server                                 # noqa: E402
from users import ELECTION_MS                                                # noqa: E402


def user(i):
    return f"u{i} on >p{i} ~t{i}:* +@all -@dangerous"


def index(i):
    return f"i{i} PREFIX 1 t{i}: SCHEMA title TEXT"


def user_changes(i):
    return [f"ACL SETUSER {user(f'new{i}')}", f"ACL SETUSER u{i} off", f"ACL DELUSER u{i + 50} unew{i}"]


def index_changes(i):
    return [f"FT.CREATE {index(f'new{i}')}", f"FT.ALTER i{i} SCHEMA ADD n NUMERIC", f"FT.ALIASADD a{i} i{i}",
            f"FT.ALIASUPDATE a{i} inew{i}", f"FT.DROPINDEX inew{i}"]


class Case(unittest.TestCase):
    def config(self, users_count=0, indexes_count=0):
        path = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gofish-test-")), "gofish.conf")
        indexes = "".join(f"index {index(i)};" for i in range(indexes_count))
        path.write_text("".join(f"user {user(i)}\n" for i in range(users_count)) + f'search-indexes "{indexes}"\n')
        return "--config", path


class Counted(Server):
    """With one core, these functions do all the work of a change. What the server does on a timer is left out.
    The linker may add a suffix to their names."""
    FUNCTIONS = "gf_acl_setuser", "gf_acl_deluser", "ft_create", "ft_alter", "ft_alias", "ft_dropindex"

    def _arguments(self, cores):
        return ["valgrind", "-q", "--tool=callgrind", "--callgrind-out-file=counts", "--dump-before=config_resetstat*",
                *(f"--toggle-collect={name}*" for name in self.FUNCTIONS), *super()._arguments(cores),
                "--io-driver", "epoll", "--partitions", "1", "--pin-cores", "no"]


@unittest.skipIf(SANITIZED or not shutil.which("valgrind"), "valgrind counts the instructions")
class Instructions(Case):
    def count(self, changes, config):
        """Of the cheapest round, because some have one-time work, such as the first whole record."""
        server = Counted(binary(), *config, ready=False)
        self.addCleanup(server.discard)
        server.wait_ready(120)
        with server.client(120) as client:
            self.assertTrue(eventually(lambda: info(client, "persistence")["loading"] == "0", 120))
            for line in [line for i in range(6) for line in (*changes(i), "CONFIG RESETSTAT")]:
                self.assertFalse(client.call(*line.split()).is_error(), line)
        counts = [int(re.search(r"^totals: (\d+)", path.read_text(), re.M)[1]) for path in Path(server.directory).glob("counts.*")]
        self.assertEqual(len(counts), 6)
        return min(counts)

    def test_users(self):
        few, many = (self.count(user_changes, self.config(users_count=count)) for count in (200, 4000))
        self.assertLess(many, 2 * few)

    def test_indexes(self):
        few, many = (self.count(index_changes, self.config(indexes_count=count)) for count in (500, 2000))
        self.assertLess(many, 2 * few)


class Clusters(Case):
    def state(self, node):
        names = node.call("FT._LIST")
        return (node.call("ACL", "LIST"), names.is_error() or sorted(plain(names)),
                [node.call("FT.SYNDUMP", f"a{i}") for i in range(8)],
                [node.call("FCALL", f"f{i % 3}", 1, i) for i in range(12)])

    def order(self, node, *words):
        reply = node.call(*words)
        self.assertFalse(reply.is_error(), (words, reply))

    def load(self, node, name, text):
        self.order(node, "FUNCTION", "LOAD", "REPLACE",
                   f"#!lua name=l{name}\nredis.register_function('f{name}', function() return '{text}' end)")

    def follow(self, cluster):
        cluster.wait_ready()
        single = self.enterContext(Server(binary(), *self.config(200, 200)))
        model, chance = self.enterContext(single.client()), random.Random(1)
        for i in range(8):
            for line in [*user_changes(i), *index_changes(i), f"FT.SYNUPDATE i{i % 3} g x{i} y", f"FT.ALIASADD a{i} i{i}"]:
                for node in model, chance.choice(cluster.nodes):
                    self.order(node, *line.split())
            for node in model, chance.choice(cluster.nodes):
                self.load(node, i % 3, i)
                if i == 4:   # it also sets requirepass, so a spread cluster's next patch does not fit
                    self.order(node, "ACL", "SETUSER", "default", "nopass")
        for node in model, cluster[0]:
            self.order(node, "FUNCTION", "DELETE", "l1")
        for restarts in True, False:
            for node in cluster:
                self.assertTrue(eventually(lambda: info(node) and self.state(node) == self.state(model), 60))
            for node in cluster.nodes * restarts:
                node.kill()
                node.start()

    def test_followers_take_the_changes(self):
        self.follow(self.enterContext(Cluster(*self.config(200, 200), "--partitions", 4, "--durability", "sync",
                                              secret=True, cores=2, election_ms=ELECTION_MS)))

    def test_spread_nodes_take_the_changes(self):
        cluster = self.enterContext(Spread(*self.config(200, 200), secret=True, cores=2, partitions=8,
                                           election_ms=ELECTION_MS))
        cluster.wait_settled()
        self.follow(cluster)

    def test_spread_nodes_send_only_the_changes(self):
        cluster = self.enterContext(Spread(*self.config(4000, 200), secret=True, partitions=4, election_ms=ELECTION_MS))
        cluster.wait_settled()
        for i in range(6):
            for line in user_changes(i) + index_changes(i):
                self.order(cluster[i % 3], *line.split())
            self.load(cluster[i % 3], i, i)
            if i == 0:   # those have brought the whole lists
                self.assertEqual([node.call("CONFIG", "RESETSTAT") for node in cluster], [OK] * 3)
        size = sum(int(info(node, "stats")[f"total_net_{way}_bytes"]) for node in cluster for way in ("input", "output"))
        self.assertLess(size, 4000000)   # the users have 600 KB, which a node gets again if it calls anew


if __name__ == "__main__":
    run()
