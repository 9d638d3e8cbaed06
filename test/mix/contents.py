"""Reads all that a server holds, and compares copies of it."""

import json

import tokens
from conn import Conn
from run import brief

DATABASES = range(13)
STREAM = "feed"   # of feeds.py; a source does not have it
READS = {"string": "GET @", "list": "LRANGE @ 0 -1", "set": "SMEMBERS @", "hash": "HGETALL @",
         "zset": "ZRANGE @ 0 -1 WITHSCORES", "stream": "XINFO STREAM @ FULL COUNT 0",
         "array": "ARSCAN @ 0 18446744073709551614",
         "ReJSON-RL": "JSON.GET @", "MBbloom--": "DUMP @", "revtree": "REV.GET @  PREFIX",
         "TSDB-TYPE": "TS.RANGE @ - +", "trietype0": "DUMP @", "none": "GET @",
         "vectorset": "VSIM @ FP32 AAAABBBB COUNT 9999 WITHSCORES WITHATTRIBS TRUTH",
         **dict.fromkeys(("MBbloomCF", "CMSk-TYPE", "TopK-TYPE", "TDIS-TYPE"), "DUMP @")}
QUERIES = {"*": lambda fields: True, "@n:[2 +inf]": lambda fields: float(fields.get("n", 0)) >= 2,
           **{"@tag:{m%d}" % i: lambda fields, i=i: fields.get("tag") == f"m{i}" for i in range(5)}}


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def stream_essence(stream, with_consumers):
    groups = [[group["name"], group["last-delivered-id"],
               [[entry, consumer, count] for entry, consumer, _, count in group["pending"]],
               [name for _, name, *_ in group["consumers"] if name and with_consumers]]
              for group in map(pairs, stream["groups"])]
    return [stream["last-generated-id"], stream["entries-added"], groups, stream["entries"]]


def essence(plan, kind, value, details):
    """A value without what may differ between copies."""
    if not isinstance(value, list):
        return value[16:] if str(value).startswith("HYLL") else value   # without the cached count
    match kind:
        case "hash": return sorted(zip(value[::2], value[1::2], details))
        case "stream": return stream_essence(pairs(value), not plan.source)
        case "revtree" | "array": return [*value, details]
        case "set": return sorted(value)
        case "zset": return list(zip(value[::2], map(float, value[1::2])))
    return value


def details_request(key, kind, value):
    if kind == "hash":
        return ["HPEXPIRETIME", key, "FIELDS", len(value) // 2, *value[::2]]
    if kind == "array":
        return ["ARNEXT", key]
    return ["REV.INFO", key, "LOCKS"] if kind == "revtree" else ["PING"]


def contents(run, server, as_redis=False, databases=DATABASES):
    """Type, expiry and value by database and key; and by name what is no key."""
    surely, data = Conn(server).surely, {}
    for database in databases:
        _, keys = surely([["SELECT", database], ["KEYS", "*"]])
        if len(set(keys)) < len(keys):
            run.found("KEYS lists a key twice", database)
        kinds, times = (surely([name, key] for key in keys) for name in ("TYPE", "PEXPIRETIME"))
        values = surely([key if word == "@" else word for word in READS[kind].split(" ")]
                        for key, kind in zip(keys, kinds))
        details = surely(map(details_request, keys, kinds, values))
        for key, kind, expiry, *value in zip(keys, kinds, times, values, details):
            if not (as_redis and (kind == "revtree" or key == STREAM and run.source)):
                data[database, key] = [kind, expiry, essence(run.plan, kind, *value)]
    libraries, = surely([["FUNCTION", "LIST", "WITHCODE"]])
    data["functions"] = sorted(pairs(library)["library_code"] for library in libraries)
    if not as_redis:
        _, users, indexes = surely([["SELECT", 0], ["ACL", "LIST"], ["FT._LIST"]])
        data.update(users=sorted(users), indexes=sorted(indexes))
    return data


def compare(run, right, got, where):
    run.counts["copies"] += 1
    for key in sorted(right.keys() | got.keys(), key=str):
        if right.get(key) != got.get(key):
            run.found(f"other data {where}",
                      f"{key}: {brief(got.get(key)):.1000}\n    was {brief(right.get(key)):.1000}")


def check_searches(run, server, data, where):
    for index, kind, prefix in ("hashes", "hash", "h"), ("docs", "ReJSON-RL", "j"):
        values = {key[1]: it[2] for key, it in data.items()
                  if key[0] == 0 and key[1].startswith(prefix) and it[0] == kind}
        documents = {key: dict(field[:2] for field in value) if kind == "hash" else json.loads(value)
                     for key, value in values.items()}
        for query, fits in QUERIES.items() if index in data["indexes"] else ():
            (total, *got), = Conn(server).surely(
                [["FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, len(documents) + 1]])
            right = sorted(key for key, fields in documents.items() if fits(fields))
            run.counts["searches"] += 1
            if sorted(got) != right or total != len(right):
                run.found(f"a search differs from a scan {where}",
                          f"{index} {query}: {total} for {len(right)}, {set(got) ^ set(right)}")


def checked_contents(run, server, where):
    """Its contents, which must agree with its indexes, and have each token once."""
    data = run.patiently(contents, run, server)
    run.patiently(check_searches, run, server, data, where)
    look = [["SELECT", tokens.RING_DATABASE], *tokens.LOOK]
    tokens.check_ring(run, run.patiently(lambda: Conn(server).surely(look))[1:], where)
    return data


def check_copy(run, server, right, where):
    compare(run, right, checked_contents(run, server, where), where)


def check_redis(run, redis, where):
    compare(run, *(run.patiently(contents, run, it, True) for it in (run.nodes[0], redis)), where)
