"""Data of every type for a server to store, and what it holds as a client sees it: so that one
version can be compared with another (e2e/stored_data.py)."""

import json
import pathlib

from support import resp
from support.fixture import eventually

OPTIONS = ("--durability", "async", "--durability-segment-size", "256kb")
SPREAD_PORT = 13900         # of the first node, because a stored map has the names of its nodes
DATABASES = (0, 1, 2)
FAR_MS = 7258118400000      # the year 2200
LIBRARY = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"


def _collections(name, members):
    yield "RPUSH", f"list:{name}", *members
    yield "SADD", f"set:{name}", *members
    yield "HSET", f"hash:{name}", *(word for one in members for word in (one, f"of {one}"))
    yield "ZADD", f"zset:{name}", *(word for i, one in enumerate(members) for word in (i / 4, one))
    yield "PFADD", f"hll:{name}", *members
    yield "SPOP", f"set:{name}", 2      # the log has the chance that it saw, not the members
    yield "ZINCRBY", f"zset:{name}", 0.1, members[0]
    yield "LSET", f"list:{name}", 1, "changed"


def _stream(turn):
    for i in range(1, 150):
        yield "XADD", "stream", f"{turn}-{i}", "n", i, f"field {i % 3}", "text"
    yield "XGROUP", "CREATE", "stream", f"group:{turn}", 0
    yield "XREADGROUP", "GROUP", f"group:{turn}", "one", "COUNT", 5, "STREAMS", "stream", ">"
    yield "XACK", "stream", f"group:{turn}", "1-2"
    yield "XCLAIM", "stream", f"group:{turn}", "other", 0, "1-3"
    yield "XDEL", "stream", f"{turn}-100"
    yield "XADD", "stream:clock", "*", "n", turn


def _over_cores(turn):
    yield "MSET", *(word for i in range(20) for word in (f"many:{turn}:{i}", i))
    for i in range(4):
        yield "RENAME", f"many:{turn}:{i}", f"renamed:{i}"
        yield "LMOVE", "list:large", f"moved:{i}", "LEFT", "RIGHT"
        yield "SUNIONSTORE", f"union:{i}", "set:small", "set:numbers"
        yield "ZUNIONSTORE", f"scores:{i}", 2, "zset:small", "zset:numbers"
    yield "DEL", *(f"many:{turn}:{i}" for i in range(4, 8))
    yield from [("MULTI",), *(("INCRBY", f"account:{i}", i) for i in range(8)), ("EXEC",)]
    yield from [("SELECT", 1), ("SET", "flushed", 1), ("FLUSHDB",), ("SELECT", 0)]
    yield "COPY", "hash:small", f"copy:{turn}", "DB", 1
    yield "MOVE", f"many:{turn}:9", 1
    yield "SWAPDB", 1, 2


def _commands(turn):
    yield "SET", f"long:{turn}", "more than a segment " * 15000
    yield "SET", f"empty:{turn}", ""
    yield "SET", f"expires:{turn}", "v", "PXAT", FAR_MS + turn
    yield "APPEND", "bytes", bytes(range(256))
    yield "INCRBYFLOAT", "float", 0.25
    yield "SETBIT", "bits", 1000 * turn, 1
    yield "GEOADD", "places", 13.4 + turn, 52.5, f"place {turn}"
    yield from _collections("small", [f"m{turn}{i}" for i in range(6)])
    yield from _collections("numbers", [1000 * turn + i for i in range(30)])
    yield from _collections("large", [f"member {turn} {i}" for i in range(600)])
    yield "PFADD", "hll:dense", *range(3000)
    yield "PEXPIREAT", "zset:small", FAR_MS
    yield "HPEXPIREAT", "hash:small", FAR_MS, "FIELDS", 1, f"m{turn}1"
    yield "HPEXPIREAT", "hash:large", FAR_MS, "FIELDS", 1, f"member {turn} 1"
    yield from _stream(turn)
    yield from _over_cores(turn)


def _documents(turn):
    yield "JSON.SET", f"json:{turn}", "$", '{"n": %d, "list": [1.5, null, {"a": "b"}]}' % turn
    yield "JSON.ARRAPPEND", "json:1", "$.list", turn
    yield "JSON.SET", f"json:large:{turn}", "$", json.dumps({"list": ["text " * 50] * 5000})
    yield "BF.RESERVE", f"bloom:large:{turn}", 0.01, 1000000
    for name in "bloom:small", "bloom:large:1":
        yield "BF.MADD", name, *range(100 * turn, 100 * turn + 150)
    yield "RPUSH", "list:in pieces", *["element " * 500] * 300
    yield "RPUSH", "list:ids", *(f"{turn * i * 0x9e3779b97f4a7c15:032x}" for i in range(300))


def _call(client, *words):
    reply = client.call(*words)
    assert not reply.is_error(), (words[:3], reply)
    return resp.plain(reply)


def write(server, turn):
    """Turn 1, 2, 3 … each makes new keys, and changes those of the turns before."""
    with server.client() as client:
        for command in _commands(turn):
            _call(client, *command)


def write_newer(server, turn, trees=True):
    """As write(), with what 0.2.0 has added. Trees need a log."""
    with server.client() as client:
        for command in _documents(turn):
            _call(client, *command)
        if trees:
            lease = _call(client, "REV.LEASE", "tree", "GRANT", 60000)
            _call(client, "REV.LOCK", "tree", "/lock", "LEASE", lease)
            _call(client, "REV.SET", "tree", f"/path/{turn}", "value")
            _call(client, "REV.LEASE", "tree", "REVOKE", lease)


def share(server):
    """What a server stores beside its keys."""
    with server.client() as client:
        _call(client, "FUNCTION", "LOAD", LIBRARY)
        _call(client, "ACL", "SETUSER", "reader", "on", ">secret", "~json:*", "+@read")
        _call(client, *"FT.CREATE numbers ON JSON PREFIX 1 json: SCHEMA $.n AS n NUMERIC".split())


def check_shared(server):
    """After share() and the first write_newer()."""
    with server.client() as client:
        assert _call(client, "FCALL", "answer", 0) == 42
        assert eventually(lambda: resp.plain(
            client.call("FT.SEARCH", "numbers", "@n:[1 1]", "NOCONTENT")) == [1, b"json:1"], 30)
        _call(client, "AUTH", "reader", "secret")
        assert client.call("GET", "bytes").value.startswith(b"NOPERM")


def rewrite(server):
    with server.client() as client:
        _call(client, "BGREWRITEAOF")
        assert eventually(
            lambda: b"aof_rewrite_in_progress:0" in _call(client, "INFO", "persistence"), 60)


def versions(server):
    """Of the segments in its directory (raft/segment.h)."""
    return {path.read_bytes()[16] for path in pathlib.Path(server.directory).rglob("*.log")}


def _text(value):
    if isinstance(value, list):
        return [_text(part) for part in value]
    return value.decode("latin-1") if isinstance(value, bytes) else value


def _as_released(words):
    """Up to 0.3.0, XINFO had the fields about IDMP and XNACK only where those were in use."""
    if b"idmp-duration" in words:
        at = words.index(b"idmp-duration")
        if words[at + 1:at + 12:2] == [100, 100, 0, 0, 0, 0]:
            del words[at:at + 12]
    for group in words[-1]:
        if b"nacked-count" in group and group[(at := group.index(b"nacked-count")) + 1] == 0:
            del group[at:at + 2]
    return words


def _value(client, key, kind):
    if kind == "set":
        return sorted(_call(client, "SMEMBERS", key))
    if kind == "hash":
        fields = sorted(_call(client, "HKEYS", key))
        return [fields, _call(client, "HMGET", key, *fields),
                _call(client, "HPEXPIRETIME", key, "FIELDS", len(fields), *fields)]
    if kind == "array":
        return [_call(client, "ARSCAN", key, 0, 2 ** 64 - 2), _call(client, "ARNEXT", key)]
    if kind == "MBbloom--":
        return [_call(client, "BF.CARD", key), _call(client, "BF.MEXISTS", key, *range(1000))]
    if kind == "trietype0":
        return _call(client, "FT.SUGGET", key, "f", "WITHSCORES")
    if kind == "revtree":   # without its revision, which a restore raises
        return _call(client, "REV.GET", key, "", "PREFIX")[1]
    if kind == "stream":
        return _as_released(_call(client, "XINFO", "STREAM", key, "FULL", "COUNT", 0))
    return _call(client, *{"string": ("GET", key), "list": ("LRANGE", key, 0, -1),
                           "zset": ("ZRANGE", key, 0, -1, "WITHSCORES"), "ReJSON-RL": ("JSON.GET", key)}[kind])


def _describe(client, key):
    kind = _text(_call(client, "TYPE", key))
    return {"type": kind, "expires_ms": _call(client, "PEXPIRETIME", key),
            "value": _text(_value(client, key, kind))}


def _each_key(server, look, without=()):
    found = {}
    with server.client() as client:
        for database in DATABASES:
            _call(client, "SELECT", database)
            for key in sorted(_call(client, "KEYS", "*")):
                if not key.decode().startswith(without):
                    found[f"{database} {key.decode()}"] = look(client, key)
    return found


def contents(server, without=()):
    """By "database key": type, expiry and value, in what JSON can hold. `without` has the prefixes of
    keys to leave out."""
    return _each_key(server, _describe, without)


def dumps(server):
    """By "database key": the answer to DUMP, in hexadecimal."""
    return _each_key(server, lambda client, key: _call(client, "DUMP", key).hex())
