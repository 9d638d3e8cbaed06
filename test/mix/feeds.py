"""A copy that is kept only by a change feed, as docs/feed.md describes it."""

import binascii
import re

from conn import Client, Conn, errors
from contents import STREAM, compare, contents, pairs
from run import brief

GONE = {"del", "rename_from", "move_from", "expired", "evicted"}
FIELD_DUMPS = range(22, 26)   # the first byte, for a hash with expiring fields
MEMBER_DUMP = "\x02\x0a"      # the first two, for a set with expiring members, or one with ten members
POSTPONED_MS = 10 ** 12
REMOVE_DUE = """for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
    local deadline = redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', 1, field)[1]
    if deadline > 0 and deadline <= tonumber(ARGV[1]) then redis.call('HDEL', KEYS[1], field) end
end"""
REMOVE_DUE_MEMBERS = (REMOVE_DUE.replace("HKEYS", "SMEMBERS").replace("HPEXPIRETIME", "SPEXPIRETIME")
                      .replace("FIELDS", "MEMBERS").replace("HDEL", "SREM"))


def begin(layout):
    run, types = layout.run, layout.run.plan.feed
    run.copy = Copy(run, layout.add_server(layout.binary, "--durability", "none"), types)
    prefixes = [word for kind in types for word in ("PREFIX", kind)]
    run.patiently(lambda: Conn(run.nodes[0]).surely([["FEED.CREATE", STREAM, *prefixes, "VALUES", "MAXLEN", 0]]))


def slots_have(slots, key):
    first, last = map(int, slots.split("-"))
    tag = re.match(r"[^{]*\{([^}]+)\}", key)
    return first <= binascii.crc_hqx((tag[1] if tag else key).encode("latin-1"), 0) % 16384 <= last


def words_of(command):
    words, at = [], command.index("\n") + 1
    while at < len(command):
        begin = command.index("\n", at) + 1
        end = begin + int(command[at + 1:begin])
        words.append(command[begin:end])
        at = end + 2
    return words


def postponed(words, time_ms):
    """The command, with the deadline of its fields so much later that no clock reaches it."""
    at = 2 if words[0] in ("HSETEX", "HGETEX", "SADDEX") else 0
    if words[at] not in ("HPEXPIRE", "HPEXPIREAT", "SPEXPIRE", "SPEXPIREAT", "PX", "PXAT"):
        return words
    words, number = list(words), 3 if at else 2
    words[number] = int(words[number]) + POSTPONED_MS
    if not words[at].endswith("AT"):
        words[at] += "AT"
        words[number] += time_ms
    return words


class Copy:
    """`server` holds the values. The copy lags, so only an entry may remove a key or a field: the deadlines
    of keys are kept here, and those of fields are postponed. A dump hides the latter, so its hash is not compared."""

    def __init__(self, run, server, types):
        self.run, self.server, self.prefixes = run, server, tuple(types)
        self.conn = Conn(server)
        self.last_id = "0-0"
        self.ids = set()
        self.deadlines = {}   # of each key; -1 for none
        self.unsure = set()   # keys that are not compared
        self.has_gap = False  # a cache has lost the stream

    def _remove(self, key):
        self.deadlines.pop(key, None)
        self.unsure.discard(key)
        return [["DEL", key]]

    def _flush(self, slots):
        if slots_have(slots, STREAM):
            self.has_gap = slots != "0-16383"
        return [request for key in list(self.deadlines) if slots_have(slots, key) for request in self._remove(key)]

    def _command(self, key, words):
        return [] if key in self.unsure else [["MULTI"], words, ["PERSIST", key], ["EXEC"]]

    def _requests_for(self, entry):
        key, requests = entry["key"], []
        if "slots" in entry:
            return self._flush(entry["slots"])
        if entry["event"] in GONE:
            return self._remove(key)
        if "value" in entry:
            requests = [*self._remove(key), ["SET", key, entry["value"]]]
        elif "json" in entry:
            requests = [*self._remove(key), ["JSON.SET", key, "$", entry["json"]]]
        elif "dump" in entry:
            requests = [*self._remove(key), ["RESTORE", key, 0, entry["dump"]]]
            if ord(entry["dump"][0]) in FIELD_DUMPS or entry["dump"].startswith(MEMBER_DUMP):
                self.unsure.add(key)
        elif "command" in entry:
            requests = self._command(key, postponed(words_of(entry["command"]), int(entry["time"])))
        elif entry["event"] in ("hexpired", "sexpired"):
            script = REMOVE_DUE if entry["event"] == "hexpired" else REMOVE_DUE_MEMBERS
            requests = self._command(key, ["EVAL", script, 1, key, int(entry["time"]) + POSTPONED_MS])
        elif "large" in entry:
            self.unsure.add(key)
        self.deadlines[key] = int(entry.get("expires", -1))
        return requests

    def advance(self, conn):
        """Applies some entries. Returns their number."""
        run, requests = self.run, []
        entries, = conn.surely([["XRANGE", STREAM, f"({self.last_id}", "+", "COUNT", 200]])
        if errors(entries):
            raise ConnectionError(entries)
        for self.last_id, fields in entries:
            entry = pairs(fields)
            if run.journal is not None:
                run.journal.append(f"entry {self.last_id} {brief(fields)}")
            if entry["id"] not in self.ids:
                requests += self._requests_for(entry)
            else:
                run.found("a change arrives twice", brief(fields))
            self.ids.add(entry["id"])
        replies = self.conn.pipeline([[str(word).encode("latin-1") for word in it] for it in requests])
        for at, reply in enumerate(replies):
            if errors(reply) and not self.has_gap:
                run.found("an entry cannot be applied", f"{brief(requests[max(at - 2, 0):at + 1])}: {reply}")
        run.counts["entries"] += len(entries)
        return len(entries)

    def _comparable(self, data):
        """RESTORE raises the revision of a tree."""
        return {place: value[:2] if value[0] == "revtree" else value for place, value in data.items()
                if place[0] == 0 and place[1].startswith(self.prefixes) and place[1] not in self.unsure}

    def check(self, data):
        """`data` is at rest, and so is the stream in it."""
        run = self.run
        while run.patiently(lambda: self.advance(Conn(run.nodes[0]))):
            pass
        got = self._comparable(contents(run, self.server))
        for (_, key), value in got.items():
            value[1] = self.deadlines.get(key)
            if value[0] == "hash":
                value[2] = [(*field, at - POSTPONED_MS if at > 0 else at) for *field, at in value[2]]
        if not self.has_gap:
            run.counts["fed keys"] += len(got)
            compare(run, self._comparable(data), got, "in the copy of the feed")


def feeder(run, chance):
    client = Client(run, chance.choice(run.nodes))
    while run.goes_on(0 if run.copy.advance(client) else 0.05):
        client.call("XTRIM", STREAM, "MINID", run.copy.last_id)
