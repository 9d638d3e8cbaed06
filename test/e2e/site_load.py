"""Random writes at two sites, and what must hold afterwards.

A *booked* counter is raised in one transaction with a ledger that the link does not cover. So it must
equal the sum of both ledgers, whichever answers were lost. A *plain* counter is raised alone, and may
also have the increments that got no answer.
"""

import collections
import contextlib
import json
import random
import re
import threading

from site_nodes import contents, deliver, settle
from support import resp
from support.fixture import eventually

COUNTERS = 8
NAMES = 6                # of each type in one generation
GENERATION_WRITES = 150  # then other keys are written, so that no later write mends a difference
SCRIPT = "for _, words in ipairs(cjson.decode(ARGV[1])) do redis.pcall(unpack(words)) end"
BOOKING = "redis.call('INCRBY', KEYS[2], ARGV[1]) return redis.call('HINCRBY', KEYS[1], 'n', ARGV[1])"
# K is a key of the type, M a member, N a number and T a time in milliseconds.
WRITES = {
    "string": ("SET K N", "SET K M PX T", "SET K N KEEPTTL", "SET K N NX", "APPEND K N", "INCRBY K N", "DECR K",
               "INCRBYFLOAT K 0.5", "SETRANGE K 1 M", "SETBIT K N 1", "GETDEL K", "GETEX K PX T",
               "MSET K N K N K M", "MSETNX K N K N", "BITOP OR K K K"),
    "hash": ("HSET K M N M N", "HDEL K M M", "HINCRBY K M N", "HINCRBYFLOAT K M 0.5", "HSETNX K M N"),
    "set": ("SADD K M M M", "SREM K M", "SPOP K", "SPOP K 2", "SMOVE K K M", "SUNIONSTORE K K K"),
    "zset": ("ZADD K N M N M", "ZADD K GT N M", "ZINCRBY K N M", "ZREM K M", "ZPOPMIN K", "ZMPOP 2 K K MAX",
             "ZREMRANGEBYSCORE K 0 N", "ZUNIONSTORE K 2 K K", "GEOADD K N N M", "BZPOPMIN K K 0.01"),
    "list": ("RPUSH K M M", "LPUSH K M", "LPOP K", "LTRIM K 0 3", "LMOVE K K LEFT RIGHT", "SORT K ALPHA STORE K",
             "BLMOVE K K LEFT LEFT 0.01"),
    "array": ("ARINSERT K M", "ARRING K 3 M", "ARDEL K 0", "ARSEEK K 1"),
    "json": ("JSON.SET K $ [1]", "JSON.ARRAPPEND K $ N", "JSON.DEL K $[0]", "JSON.MSET K $ [2] K $ [3]"),
    "bloom": ("BF.ADD K M",),
    "sketches": ("CF.ADD K M", "CF.DEL K M", "CF.INSERTNX K ITEMS M M"),
    "vectorset": ("VADD K VALUES 2 N N M", "VSETATTR K M N", "VREM K M"),
    "hll": ("PFADD K M", "PFMERGE K K", "PFCOUNT K"),
}
GENERIC = ("DEL K", "UNLINK K K", "PEXPIRE K T", "PERSIST K", "RENAME K K", "COPY K K REPLACE")
EXPECTED = re.compile(rb"WRONGTYPE|CLUSTERDOWN|LOADING|TRYAGAIN|EXECABORT|INVALIDOBJ|Not found|.*(not an integer|float"
                      rb"|no such key|are the same|doesn't exist|wrong Redis type|overflow|was lost while)")


class Writer(threading.Thread):
    def __init__(self, load, site, seed):
        super().__init__(daemon=True)
        self.load, self.site, self.random = load, site, random.Random(seed)
        self.count = 0
        self.sent, self.acknowledged = collections.Counter(), collections.Counter()
        self.errors = collections.Counter()

    def word(self, word, kind):
        draw = self.random
        if word == "K":
            kind = kind if draw.random() < 0.85 else "any"
            return f"s:{self.load.count() // GENERATION_WRITES}:{kind}:{draw.randrange(draw.randint(1, NAMES))}"
        return str({"M": draw.choice("abcdef"), "N": draw.randint(1, 50),
                    "T": draw.choice((5, 200, 1500, 86400000))}.get(word, word))

    def write(self):
        kind = self.random.choice([*WRITES, "string", "hash", "set", "zset"])
        text = self.random.choice(WRITES[kind] if self.random.random() < 0.8 else GENERIC)
        return [self.word(word, kind) for word in text.split()]

    def requests(self):
        number, amount = self.random.randrange(COUNTERS), self.random.randint(1, 9)
        writes = [self.write() for _ in range(3)]
        keys = [word for words in writes for word in words if word.startswith("s:")]
        return self.random.choice((
            writes, writes, writes, [("MULTI",), *writes, ("EXEC",)],
            [("EVAL", SCRIPT, len(keys), *keys, json.dumps(writes))],
            [("INCRBY", f"s:plain:{number}", amount)],
            [("MULTI",), ("INCRBY", f"s:booked:{number}", amount), ("INCRBY", f"ledger:{number}", amount), ("EXEC",)],
            [("EVAL", BOOKING, 2, f"s:field:{number}", f"field-ledger:{number}", amount)]))

    def step(self, client):
        requests = self.requests()
        plain = {it[1]: it[2] for it in requests if it[0] == "INCRBY" and it[1].startswith("s:plain:")}
        self.sent.update(plain)
        errors = [it.value for it in client.pipeline(requests) if it.is_error()]
        self.errors.update(it for it in errors if not EXPECTED.match(it) and not it.startswith(self.load.refusals))
        if not errors:
            self.acknowledged.update(plain)
            self.count += 1

    def run(self):
        while not self.load.ends.wait(0.02):
            with contextlib.suppress(OSError, resp.Closed), self.random.choice(self.site.nodes).client(60) as client:
                for _ in range(30):
                    if not self.load.ends.wait(self.load.pause_s):
                        self.step(client)


class Load:
    """Two writers at each site, inside a `with` statement. The link needs ALLOW-RACES."""

    def __init__(self, sites, seed, pause_s=0.01, refusals=()):
        """`refusals` begin the errors that are expected besides the usual ones."""
        self.sites, self.pause_s, self.refusals = sites, pause_s, refusals
        self.ends = threading.Event()
        self.writers = [Writer(self, site, f"{seed}/{i}") for i, site in enumerate(2 * sites)]

    def __enter__(self):
        for writer in self.writers:
            writer.start()
        return self

    def __exit__(self, *error):
        self.ends.set()
        for writer in self.writers:
            writer.join()

    def count(self):
        return sum(writer.count for writer in self.writers)

    def advance(self, count=20):
        """Until each writer has had so many more answers without an error."""
        goals = [(writer, writer.count + count) for writer in self.writers]
        assert eventually(lambda: all(writer.count >= goal for writer, goal in goals), 120), \
            f"a site takes no writes: {[writer.errors for writer in self.writers]}"

    def check(self, is_durable=True):
        """Returns a summary. Without `is_durable`, a crash may have taken acknowledged writes."""
        def numbers(*words):
            return [int(site.ask(*words) or 0) for site in self.sites]

        deliver(*self.sites)
        for i in range(COUNTERS):
            for read, ledger in (("GET", f"s:booked:{i}"), "ledger"), (("HGET", f"s:field:{i}", "n"), "field-ledger"):
                found, booked = numbers(*read), numbers("GET", f"{ledger}:{i}")
                assert found == [sum(booked)] * 2, f"{read} gives {found}, and the ledgers have {booked}"
            key = f"s:plain:{i}"
            least = sum(writer.acknowledged[key] for writer in self.writers) if is_durable else 0
            most = sum(writer.sent[key] for writer in self.writers)
            assert all(least <= it <= most for it in numbers("GET", key)), (key, least, numbers("GET", key), most)
        settle(*self.sites)
        for node in (node for site in self.sites for node in site.nodes):   # a repair would hide a fault
            assert not re.search("cannot be applied|asks its leader for a fresh", node.stderr()), node.stderr()[-4000:]
        assert not any(writer.errors for writer in self.writers), [writer.errors for writer in self.writers]
        return f"{self.count()} rounds of writes, {len(contents(self.sites[0]))} equal keys, exact counters"
