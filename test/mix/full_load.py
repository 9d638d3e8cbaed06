"""The clients of a run that stays full. A key is written once, and its name says what its value is."""

import base64
import random
import re
import time

from conn import Conn, errors, info

LINKED = "linked:"
BLOB = base64.b64encode(random.Random(0).randbytes(6 << 20)).decode()
QUEUE_LENGTH = 1000
BATCH_SIZE = 100000   # bytes of one pipeline, unless a single value has more
REFUSALS = re.compile("OOM|HINTSFULL|MISCONF")
SCRIPT = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"


def size_of(key):
    return int(key.rpartition(":")[2])


def value_of(key):
    start = int(key.split(":")[-2]) * 7919 % (4 << 20)
    return BLOB[start:start + size_of(key)]


def is_hash(key):
    return key.split(":")[-3] == "hash"


class Traffic:
    def __init__(self, run):
        self.run = run
        self.keys = []        # that were stored, and neither deleted nor found evicted
        self.sizes = []       # of the writes since the last look
        self.refusal = None   # the last error of a write

    def take_written(self):
        sizes, self.sizes = self.sizes, []
        return sum(sizes)

    def take_evicted(self):
        """Returns the bytes of the keys that are gone."""
        conn, there, cursor = Conn(self.run.nodes[0]), set(), None
        while cursor != "0":
            (cursor, keys), = conn.surely([["SCAN", cursor or 0, "COUNT", 2000]])
            there.update(keys)
        size = sum(size_of(key) for key in self.keys if key not in there)
        self.keys = [key for key in self.keys if key in there]
        return size

    def delete_half(self):
        gone, self.keys = self.keys[::2], self.keys[1::2]
        commands = [["PEXPIRE", key, 200] if self.run.plan.expires else ["DEL", key] for key in gone]
        Conn(self.run.nodes[0]).pipeline(commands)
        self.run.patiently(lambda: Conn(self.run.nodes[0]).surely(commands))

    def _name(self, chance, size):
        kind = chance.choice(["string"] * 4 + ["hash"] * (size < 100000))
        return f"{LINKED * (chance.random() < 1 / 8)}{kind}:{self.run.serial()}:{size}"

    def _size(self, chance):
        if self.run.plan.largest > 100000 and chance.random() < self.run.plan.large_share:
            return chance.randrange(100000, self.run.plan.largest)
        return int(chance.choice([100, 1000, 1000, 20000]) * chance.uniform(0.5, 1))

    def _refused(self, error):
        """Some node must own up to it at once."""
        if not REFUSALS.search(error):
            self.run.found("an error", error)
        elif not self.refusal and all(info(node, "persistence")["refuses_writes"] == "no" for node in self.run.nodes):
            self.run.found("4. a refusal shows in no figure", error)
        self.refusal = error

    def _write(self, conn, requests):
        """Each request is its key or None, its bytes, and its commands. Returns whether all were taken."""
        begin, refusals = time.monotonic(), []
        conn.send(*(command for _, _, commands in requests for command in commands))
        for key, size, commands in requests:
            failed = errors([conn.read() for _ in commands])
            refusals += [error for error in failed if not error.startswith("EXECABORT")]
            self.sizes.append(size)
            if key and not failed:
                self.keys.append(key)
            seconds, begin = time.monotonic() - begin, time.monotonic()
            self.run.counts["slowest ms"] = max(self.run.counts["slowest ms"], int(1000 * seconds))
            if seconds > self.run.plan.answer_s:
                self.run.found("3. a write waits too long", f"{seconds:.1f} s for {key}: {failed or 'taken'}")
        for error in refusals[:1]:
            self._refused(error)
        return not refusals

    def write_one(self, node):
        key = self._name(self.run.chance, 100).replace("hash", "string")
        return self._write(Conn(node), [(key, 100, [["SET", key, value_of(key), "EX", 7200]])])

    def _request(self, chance):
        size = self._size(chance)
        key, draw = self._name(chance, size), chance.random()
        value = value_of(key)
        if draw < 0.05:
            return None, size, [["SET", "brief:" + key, value, "PX", chance.randrange(1, 2000)]]
        if draw < 0.1 and size < 20000:
            return None, size, chance.choice([[["RPUSH", "list", value], ["LTRIM", "list", -QUEUE_LENGTH, -1]],
                                              [["XADD", "stream", "MAXLEN", "~", QUEUE_LENGTH, "*", "f", value]]])
        life = ["EX", chance.randrange(7200, 9000)] * (chance.random() < 0.9)
        commands = [["SET", key, value, *life]]
        if is_hash(key):
            commands = [["HSET", key, "f", value]] + [["EXPIRE", key, life[1]] for _ in life[:1]]
        if draw > 0.97 and size < 100000:
            commands[0] = ["EVAL", SCRIPT, 1, key, commands[0][0], *commands[0][2:]]
        return key, size, [["MULTI"], *commands, ["EXEC"]] if 0.9 < draw < 0.97 else commands

    def writer(self, chance, end):
        conn = Conn(chance.choice(self.run.nodes))
        while self.run.now() < end:
            requests = []
            while sum(size for _, size, _ in requests) < BATCH_SIZE:
                requests.append(self._request(chance))
            if not self._write(conn, requests):
                time.sleep(0.05)

    def reader(self, chance, end):
        conn = Conn(chance.choice(self.run.nodes))
        while self.run.now() < end and self.keys:
            keys = chance.choices(self.keys, k=20)
            requests = [["HGET", key, "f"] if is_hash(key) else ["GET", key] for key in keys]
            strings = [key for key in keys if not is_hash(key) and size_of(key) < 100000] or ["string:0:0"]
            *values, together = conn.pipeline([*requests, ["MGET", *strings]])
            for key, value in zip(keys + strings, values + (together if isinstance(together, list) else [together])):
                if value not in (None, value_of(key)):
                    self.run.found("a wrong value", f"{key}: {value:.100}")
            self.run.counts["reads"] += len(keys)
