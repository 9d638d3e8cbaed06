#!/usr/bin/python3
"""One random history goes to etcd and to a tree, which must give the same results and events.

GF_SEED chooses another history. Revisions are shifted to etcd's, and etcd is told which id to give
a lease. No result depends on how long a step takes.
"""

import contextlib
import itertools
import os
import random
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                           # noqa: E402
from support.etcd import Etcd, Refused                      # noqa: E402
from support.fixture import eventually, run, start_server   # noqa: E402
from support.resp import plain                              # noqa: E402
from support.stored import rewrite                          # noqa: E402

SEED = os.environ.get("GF_SEED", "1")
KEY = "tree"
LONG_S = 3600   # a lease that outlasts the test
WAIT_S = 60
LOCKS = (b"lock-a", b"lock-b")

# The clock stands still in a script, so the lease cannot end before it has its paths.
SHORT_LEASE = """
local lease = redis.call('REV.LEASE', KEYS[1], 'GRANT', 100)
for _, path in ipairs(ARGV) do
    redis.call('REV.SET', KEYS[1], path, 'brief', 'LEASE', string.format('%d', lease))
end
return lease
"""


def outcome(function, *arguments, **options):
    """The result, or the code of the error."""
    try:
        return function(*arguments, **options)
    except Refused as error:
        return str(error)


def read(client):
    reply = client.read()
    if reply.is_error():
        code = reply.value.split()[0].decode()
        raise Refused(code) if code in ("NOLEASE", "COMPACTED") else AssertionError(reply)
    return plain(reply)


class Tree:
    """A tree of go-fish, with the methods and the revisions of an Etcd."""

    def __init__(self):
        self.client = None
        self.waiter = None   # the connection for requests that block
        self.shift = 0       # go-fish's revision minus etcd's
        self.etcd_ids = {}   # of the leases that etcd has granted first

    def call(self, command, *words, **options):
        for name, value in options.items():
            if value is not None and value is not False:
                words += (name,) if value is True else (name, value)
        self.client.send(command, KEY, *words)
        return read(self.client)

    def to_etcd(self, revision):
        return revision and revision - self.shift

    def from_etcd(self, revision):
        return revision and revision + self.shift

    def page(self, reply):
        return [self.to_etcd(reply[0]),
                [[path, value, *map(self.to_etcd, revisions), self.etcd_ids.get(lease, lease)]
                 for path, value, *revisions, lease in reply[1]]]

    def set(self, path, value, ifrev=None, lease=None):
        return self.to_etcd(self.call("REV.SET", path, value, IFREV=self.from_etcd(ifrev), LEASE=lease))

    def delete(self, path, prefix=False, ifrev=None):
        return self.to_etcd(self.call("REV.DEL", path, PREFIX=prefix, IFREV=self.from_etcd(ifrev)))

    def get(self, path, prefix=False, after=None, count=None):
        return self.page(self.call("REV.GET", path, PREFIX=prefix, AFTER=after, COUNT=count))

    def watch(self, prefix, after, count):
        return self.page(self.call("REV.WATCH", prefix, AFTER=self.from_etcd(after), COUNT=count))

    def start_watch(self, prefix, after):
        self.waiter.send("REV.WATCH", KEY, prefix, "AFTER", self.from_etcd(after), "BLOCK", 0)

    def finish_watch(self, prefix, last):
        """The events from start_watch() up to revision `last`."""
        events = []
        while True:
            after, more = self.page(read(self.waiter))
            events += more
            if after >= last:
                return events
            self.start_watch(prefix, after)

    def renew(self, lease):
        return self.call("REV.LEASE", RENEW=lease)

    def revoke(self, lease):
        return self.to_etcd(self.call("REV.LEASE", REVOKE=lease))

    def leases(self):
        return [[lease, granted, paths] for lease, granted, _, paths in self.call("REV.INFO", "LEASES")]

    def oldest(self):
        fields = self.call("REV.INFO")
        return self.to_etcd(fields[fields.index(b"oldest") + 1])

    def contenders(self, lock):
        return [lease for path, _, _, holder, waiting in self.call("REV.INFO", "LOCKS")
                if path == lock for lease in (holder, *waiting)]


class History:
    """Random steps on both sides."""

    def __init__(self, case):
        self.case, self.tree, self.etcd = case, case.tree, case.etcd
        self.random = random.Random(SEED)
        self.leases = []

    def play(self, counts):
        """Takes each step so many times, in a random order."""
        steps = [step for step, count in counts.items() for _ in range(count)]
        self.random.shuffle(steps)
        for step in steps:
            step()

    def both(self, method, *arguments, **options):
        found, wanted = (outcome(getattr(side, method), *arguments, **options)
                         for side in (self.tree, self.etcd))
        self.case.assertEqual(found, wanted, (method, arguments, options))
        return found

    def grant(self):
        seconds = LONG_S + self.random.randrange(100)
        self.leases.append(self.etcd.grant(seconds, self.tree.call("REV.LEASE", GRANT=seconds * 1000)))


class Paths(History):
    def __init__(self, case):
        super().__init__(case)
        self.tree.shift = self.tree.set(b"a", b"first") - self.etcd.set(b"a", b"first")
        self.oldest = self.tree.oldest()
        self.grant()

    def round(self):
        self.play({self.put: 150, self.compare_and_set: 40, self.delete: 30, self.delete_prefix: 10,
                   self.read_pages: 15, self.grant: 12, self.revoke: 8,
                   self.watch: 10, self.watch_blocked: 3, self.compact: 1, self.expire: 1})

    def check(self):
        self.both("get", b"", prefix=True)
        self.both("leases")
        self.compare_watch(b"", self.oldest + 1)

    def path(self, sizes=(1, 2, 3, 3)):
        return bytes(self.random.choices(b"\0/a\x80\xff", k=self.random.choice(sizes)))

    def prefix(self):
        return self.path(sizes=(0, 1, 1, 2))

    def value(self):
        return self.random.randbytes(self.random.choice((0, 1, 8, 8, 300)))

    def lease(self):
        """A recent one, which may have ended."""
        return self.random.choice(self.leases[-4:])

    def guess_revision(self, path):
        now, entries = self.both("get", path)
        changed, created = entries[0][2:4] if entries else (0, 0)
        return self.random.choice((changed, changed, created, now, 0))

    def put(self):
        self.both("set", self.path(), self.value(), lease=self.random.choice((None, self.lease())))

    def compare_and_set(self):
        path, lease = self.path(), self.lease()
        if self.both("renew", lease) == "NOLEASE":
            lease = None   # if the comparison fails too, etcd reports that, and go-fish the lease
        self.both("set", path, self.value(), ifrev=self.guess_revision(path), lease=lease)

    def delete(self):
        path = self.path()
        self.both("delete", path, ifrev=self.random.choice((None, self.guess_revision(path))))

    def delete_prefix(self):
        self.both("delete", self.path(sizes=(1, 2, 2)), prefix=True)

    def read_pages(self):
        prefix, count = self.prefix(), self.random.randint(1, 12)
        after = self.random.choice((None, self.path()))
        while entries := self.both("get", prefix, prefix=True, after=after, count=count)[1]:
            after = entries[-1][0]

    def revoke(self):
        self.both("revoke", self.lease())

    def watch_pages(self, prefix, after, now):
        count = self.random.choice((None, 1, 2, 7))
        events = []
        while True:
            after, page = self.tree.watch(prefix, after, count)
            if count and len(page) > count:
                self.case.assertEqual(page[count - 1][2], page[-1][2], "a revision beyond COUNT")
            events += page
            if after >= now:
                return events

    def mark(self, prefix):
        """etcd's stream does not say that it has caught up, so it is read up to this write."""
        return self.both("set", prefix + b"a", b"mark")

    def compare_watch(self, prefix, after):
        found = outcome(self.watch_pages, prefix, after, self.etcd.revision())
        wanted = outcome(lambda: self.etcd.events(prefix, after, self.mark(prefix))[:-1])
        self.case.assertEqual(found, wanted, (prefix, after))

    def watch(self):
        after = self.random.randint(max(1, self.oldest - 10), self.etcd.revision())
        if after != self.oldest:   # see compact()
            self.compare_watch(self.prefix(), after)

    def watch_blocked(self):
        prefix, after = self.prefix(), self.etcd.revision()
        self.tree.start_watch(prefix, after)
        self.play({self.put: 4, self.delete_prefix: 1, self.grant: 1, self.revoke: 1})
        self.compare_blocked(prefix, after, self.mark(prefix))

    def compare_blocked(self, prefix, after, last):
        self.case.assertEqual(self.tree.finish_watch(prefix, last), self.etcd.events(prefix, after, last))

    def compact(self):
        """go-fish trims by size, and etcd is then compacted to the same revision."""
        for _ in range(2):   # more than the limit, so that something goes
            self.both("set", self.path(), bytes(10000))
        self.play({self.put: 20, self.delete_prefix: 4})
        self.tree.call("REV.LIMIT", HISTORY=self.random.randrange(1, 12000))
        self.tree.call("REV.LIMIT", HISTORY=1 << 22)
        self.case.assertGreater(self.tree.oldest(), self.oldest)
        self.oldest = self.tree.oldest()
        # etcd 3.4 loses the deletions of the oldest revision that it keeps, so this comes first.
        self.compare_watch(b"", self.oldest)
        self.etcd.call("kv/compaction", revision=self.oldest + 1)
        self.compare_watch(b"", self.oldest - 1)

    def expire(self):
        """A lease runs out while only a watcher waits. It has the paths that etcd took in time."""
        after, lease, paths = self.etcd.revision(), self.etcd.grant(1), []
        with contextlib.suppress(Refused):
            for path in [self.path() for _ in range(4)]:
                self.etcd.set(path, b"brief", lease=lease)
                paths.append(path)
        if paths:
            self.tree.start_watch(b"", after)
            self.tree.client.send("EVAL", SHORT_LEASE, 1, KEY, *paths)
            self.tree.etcd_ids[read(self.tree.client)] = lease
            self.compare_blocked(b"", after, after + len(paths) + 1)


class Locks(History):
    """etcd keeps a key for each waiter, so only holders and queues are compared, not revisions."""

    def __init__(self, case):
        super().__init__(case)
        self.requests = {}   # to etcd's lock service, by lock and lease
        self.tokens = {lock: {} for lock in LOCKS}   # by lease, in the order of the holders

    def round(self):
        self.play({self.ask: 16, self.release: 7, self.give_up: 2, self.revoke: 3})

    def check(self):
        """The queues are equal, and each side has told the first in them that it holds the lock."""
        for lock, tokens in self.tokens.items():
            for holder in self.both("contenders", lock)[:1]:
                token = self.tree.call("REV.LOCK", lock, LEASE=holder)
                if holder not in tokens:
                    self.etcd.read(self.requests[lock, holder])
                    self.case.assertGreater(token, max(tokens.values(), default=0))
                self.case.assertEqual(token, tokens.setdefault(holder, token))

    def ask(self):
        """A lease asks once for each lock: in etcd, a request that was given up goes on waiting."""
        while not (unasked := [pair for pair in itertools.product(LOCKS, self.leases)
                               if pair not in self.requests]):
            self.play({self.grant: 4})
        lock, lease = self.random.choice(unasked)
        self.requests[lock, lease] = self.etcd.send("lock/lock", name=lock, lease=lease)
        self.case.addCleanup(self.requests[lock, lease].close)
        self.case.assertTrue(eventually(lambda: lease in self.etcd.contenders(lock), WAIT_S, 0.002))
        token = self.tree.call("REV.LOCK", lock, LEASE=lease, QUEUE=True)
        self.case.assertEqual(token is not None, self.etcd.contenders(lock) == [lease])
        self.check()

    def contended(self):
        """A lock, with its holder and at least one waiter."""
        lock = self.random.choice(LOCKS)
        while len(leases := self.etcd.contenders(lock)) < 2:
            self.ask()
        return lock, leases

    def unlock_in_etcd(self, lock, lease):
        self.etcd.call("lock/unlock", key=b"%s/%x" % (lock, lease))

    def release(self):
        lock, (holder, successor, *_) = self.contended()
        self.tree.waiter.send("REV.LOCK", KEY, lock, "LEASE", successor, "BLOCK", 0)
        self.tree.call("REV.DEL", lock, IFREV=self.tokens[lock][holder])
        self.unlock_in_etcd(lock, holder)
        token = read(self.tree.waiter)
        self.check()
        self.case.assertEqual(token, self.tokens[lock][successor])

    def give_up(self):
        lock, leases = self.contended()
        lease = self.random.choice(leases[1:])
        self.case.assertIsNone(self.tree.call("REV.LOCK", lock, LEASE=lease))
        self.unlock_in_etcd(lock, lease)
        self.check()

    def revoke(self):
        lease = self.random.choice(self.contended()[1][:3])
        self.leases.remove(lease)
        self.tree.revoke(lease)
        self.etcd.revoke(lease)
        self.check()


class BesideEtcd(unittest.TestCase):
    maxDiff = 4000

    def setUp(self):
        self.etcd = self.enterContext(Etcd())
        self.tree = Tree()

    def connect(self, node, waiters_node):
        self.tree.client = self.enterContext(node.client(WAIT_S))
        self.tree.waiter = self.enterContext(waiters_node.client(WAIT_S))

    def compare(self, *interruptions):
        for kind in (Paths, Locks):
            history = kind(self)
            for interrupt in interruptions:
                history.round()
                interrupt()
                history.check()
            history.round()
            history.check()

    def test_one_node(self):
        def restart():
            server.kill()
            server.restart()
            self.connect(server, server)

        def rewrite_and_restart():
            rewrite(server)
            restart()

        with start_server() as server:
            self.connect(server, server)
            self.compare(rewrite_and_restart, restart)

    def test_cluster(self):
        def hand_over():
            """Requests then go through a follower, and those that block go to the new leader."""
            former = cluster.wait_leader()
            self.assertFalse(former.call("FAILOVER").is_error())
            leader = cluster.wait_leader(other_than=former)
            cluster.wait_ready()
            self.connect(former, leader)

        # An election by chance would leave the outcome of a write open.
        with Cluster(election_ms=10000) as cluster:
            cluster.wait_ready()
            first = cluster.wait_leader()
            self.connect(first, cluster.others(first)[0])
            self.compare(hand_over)
            for node in cluster:
                node.kill()   # after SIGTERM, the leader can wait several timeouts for a successor


if __name__ == "__main__":
    run()
