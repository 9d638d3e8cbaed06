#!/usr/bin/python3
"""Random ACL rules and requests for valkey-server and go-fish, with ACL DRYRUN and for real.

Each stream makes a user, and tries requests that are drawn from COMMAND DOCS. Rules for databases are
used if the reference knows them, as Valkey 9.1 does.
"""

import argparse
import os
import random
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import command_docs, seeds     # noqa: E402
from support.resp import OK, plain          # noqa: E402
from support.server import PATIENCE, Server  # noqa: E402

NAMES = ["a", "app:1", "app:2", "b1", "STORE", "STREAMS", "GET"]
PATTERNS = ["a", "a*", "app:*", "app:[2-9]", "?1", "*1", "S*", "G\\ET", "*p*"]
WORDS = ("allkeys resetkeys allchannels resetchannels +@all +@all +@all allcommands -@all clearselectors %R~* %W~* "
         ">one >two <one nopass resetpass off skip-sanitize-payload +select|1 +echo|A").split()
DATABASES = ["db=0", "db=1,0", "db=2,0,1", "db=1", "alldbs", "resetdbs", "db=x", "db=-1", "db=0,"]
MISTAKES = ["bogus", "+bogus", "-@bogus", "#12", "%X~a", "%RR~a", "-select|1", "+config|bogus", "(on)", "!12"]
CATEGORIES_OF_MODULES = (b"json", b"search", b"bloom", b"coordination",
                         b"cuckoo", b"cms", b"topk", b"tdigest", b"timeseries", b"vectorset", b"array")   # which the reference has not loaded
REQUESTS_PER_USER = 40


class Pair:
    def __init__(self, servers):
        self.clients = [server.client(30 * PATIENCE) for server in servers]
        self.call("HELLO", 3)

    def call(self, *words):
        for client in self.clients:
            client.send(*words)
        return [client.read() for client in self.clients]


class Comparison:
    def __init__(self, servers):
        self.admin, self.user = Pair(servers), Pair(servers)
        theirs, ours = (command_docs.read(client) for client in self.admin.clients)
        self.commands = {name: arguments for name, arguments in ours.items() if name in theirs}
        self.categories = [name.decode() for name in plain(self.admin.call("ACL", "CAT")[1])
                           if name not in CATEGORIES_OF_MODULES]
        self.words = WORDS + (DATABASES if self.admin.call("ACL", "SETUSER", "u", "alldbs")[0] == OK else [])
        self.differences = []
        self.denied = self.allowed = 0
        members = {category: [{name.decode() for name in plain(reply)} & {*self.commands, "debug"}
                              for reply in self.admin.call("ACL", "CAT", category)] for category in self.categories}
        for category, (left, right) in members.items():
            self.expect_same(["ACL", "CAT", category], [left - right, right - left])
        self.harmless = (members["read"][1] | members["write"][1] | {"publish"}) - members["blocking"][1]
        self.harmless.discard("migrate")    # it would look up made-up hosts

    def expect_same(self, what, both):
        if both[0] != both[1]:
            self.differences.append(f"{what}\n  reference: {both[0]}\n  go-fish:   {both[1]}")

    def rule(self, chance):
        name = chance.choice([*self.commands])
        return chance.choice([
            chance.choice(self.words), chance.choice(self.words),
            chance.choice("++-") + chance.choice([name, name.split("|")[0]]),
            chance.choice("++-") + "@" + chance.choice([*self.categories, "read", "write", "slow", "fast"]),
            *(chance.choice(["~", "~", "%R~", "%W~", "%wr~", "&"]) + chance.choice(PATTERNS) for _ in range(2))])

    def make_user(self, chance):
        self.admin.call("ACL", "SETUSER", "u", "reset", "on", "nopass")
        assert self.user.call("AUTH", "u", "") == [OK, OK]
        for _ in range(chance.randint(2, 6)):
            rules = [self.rule(chance) for _ in range(chance.randint(1, 4))]
            if chance.random() < 0.3:
                rules = f"({' '.join(rules)})".split(chance.choice(" \n"))
            if chance.random() < 0.1:
                rules.append(chance.choice(MISTAKES))
            self.expect_same(rules, self.admin.call("ACL", "SETUSER", "u", *rules))
        lines = [plain(reply)[1].decode().replace(" alldbs", "").replace("%RW~*", "~*")
                 for reply in self.admin.call("ACL", "LIST")]
        self.expect_same("ACL LIST", lines)
        return lines[1]

    def try_request(self, chance, user):
        name = chance.choice([*self.commands])
        words = command_docs.request(name, self.commands[name], chance, NAMES)
        if re.match("sort|georadius|xread", name) and {"STORE", "STREAMS", "GET"} & {*words}:
            words = command_docs.request(name, self.commands[name], chance, NAMES[:4])   # see users.py
        if "STORE" in words and "STOREDIST" in words:       # only the last is written, and Valkey checks both
            words = words[:-2]
        if name.endswith(("keysinslot", "help")) and "db" in user:      # Valkey goes by their categories
            return
        if name == "hgetex":        # Valkey lets a reader set an expiry with it
            return
        if name == "migrate" and "KEYS" in words:   # beside a key it is malformed, and Valkey then checks none
            words[3] = ""
        if name == "pfmerge":       # without a source, Valkey does not check the destination
            words.append("a")
        told = self.admin.call("ACL", "DRYRUN", "u", *words)
        self.expect_same((user, words), [reply == OK for reply in told] if "db" in user else told)
        self.allowed += told[1] == OK
        self.denied += told[1] != OK
        if name in self.harmless:
            self.expect_same((user, "for real", words), [reply.is_error() and reply.value.startswith(b"NOPERM")
                                                        for reply in self.user.call(*words)])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", required=True)
    parser.add_argument("--reference", default="valkey-server")
    parser.add_argument("--cores", type=int, default=1)
    parser.add_argument("--streams", type=int, default=100)
    parser.add_argument("--seeds", type=seeds.parse, default=[1])
    options = parser.parse_args()
    with Server(options.reference) as theirs, Server(options.server, cores=options.cores) as ours:
        comparison = Comparison([theirs, ours])
        for seed in options.seeds:
            chance = random.Random(seed)
            for _ in range(options.streams):
                user = comparison.make_user(chance)
                for _ in range(REQUESTS_PER_USER):
                    comparison.try_request(chance, user)
    print(*comparison.differences[:20], sep="\n")
    print(f"{comparison.allowed} allowed, {comparison.denied} denied, {len(comparison.differences)} differences")
    return bool(comparison.differences) or not comparison.allowed or not comparison.denied


if __name__ == "__main__":
    sys.exit(main())
