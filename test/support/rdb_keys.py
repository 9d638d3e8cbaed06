"""Keys of every type in every form of the RDB format, and what a server holds, for comparing.

differential/ must be on the path.
"""

import hashlib
import random

from players import reader
from support import resp

DATABASES = (0, 3, 15)
LATER_MS = 10 ** 13   # in the year 2286

# Thresholds that make small collections large, and large ones small; and files without compression.
PLAIN = ("--rdbcompression", "no", "--hash-max-listpack-entries", "2",
         "--zset-max-listpack-entries", "2", "--set-max-intset-entries", "2",
         "--list-max-listpack-size", "3", "--stream-node-max-entries", "3")
PACKED = ("--hash-max-listpack-entries", "100000", "--hash-max-listpack-value", "100000",
          "--zset-max-listpack-entries", "100000", "--zset-max-listpack-value", "100000",
          "--set-max-intset-entries", "100000", "--list-max-listpack-size", "-5",
          "--list-compress-depth", "1")

NUMBERS = [0, 1, 12, 13, 127, 128, -1, -128, -129, 4095, -4096, 4096, 32767, -32768, 32768,
           8388607, -8388608, 8388608, 2 ** 31 - 1, -2 ** 31, 2 ** 31, 2 ** 63 - 1, -2 ** 63]
# Where the forms of texts, and of their sizes in listpacks and ziplists, change.
SIZES = [0, 1, 63, 64, 125, 126, 127, 253, 254, 4095, 4096, 16377, 16378, 16379, 16383, 16384]


def text(size):
    """Text that compresses, of exactly this size."""
    return (b"the quick brown fox %d " % size * (size // 20 + 1))[:size]


def noise(size):
    return random.Random(size).randbytes(size)


def collections():
    """Commands that make strings, lists, sets, hashes and sorted sets."""
    texts = [text(size) for size in SIZES]
    for number in NUMBERS:
        yield "SET", f"number:{number}", number
    for size in (*SIZES, 100000):
        yield "SET", f"text:{size}", text(size)
        yield "SET", f"noise:{size}", noise(size)
    yield "SET", text(300), "a long name"
    yield "SET", noise(300), "an odd name"
    yield "SET", "not a number", "007"
    yield "RPUSH", "list:numbers", *NUMBERS
    yield "RPUSH", "list:texts", *texts, *texts
    yield "RPUSH", "list:long", *range(3000)
    yield "RPUSH", "list:large", "small", text(200000), noise(20000), "small"
    for bits in (15, 31, 63):
        yield "SADD", f"set:{bits}", *(number for number in NUMBERS if abs(number) < 2 ** bits)
    yield "SADD", "set:texts", *texts
    yield "SADD", "set:few", "a", "b", 3
    yield "SADD", "set:long", *(f"member {i}" for i in range(3000))
    yield "HSET", "hash:few", "a", 1, "b", "two"
    yield "HSET", "hash:numbers", *(word for number in NUMBERS for word in (number, number))
    yield "HSET", "hash:texts", *(word for item in texts for word in (item, item[::-1]))
    yield "HSET", "hash:long", *(word for i in range(1500) for word in (f"field {i}", i))
    yield "ZADD", "zset:few", 1, "one", "-inf", "least", "inf", "most", 0.1, "tenth", -2.5e-300, "x"
    yield "ZADD", "zset:numbers", *(word for number in NUMBERS for word in (number, number))
    yield "ZADD", "zset:long", *(word for i in range(1500) for word in (i / 7, f"member {i}"))
    yield "PFADD", "hll", *range(1000)
    yield "SETBIT", "bits", 5000, 1


def streams():
    """Commands that make streams."""
    for i in range(1, 400):
        yield "XADD", "stream:long", f"{i // 3 + 1}-{i}", "field", i, "other", text(i)
        yield "XADD", "stream:mixed", f"{i}-0", *(f"f{j}" for j in range(i % 3 * 2 + 2))
    yield "XADD", "stream:numbers", f"{2 ** 63}-{2 ** 64 - 1}", *NUMBERS, "even"
    yield "XGROUP", "CREATE", "stream:empty", "group", "$", "MKSTREAM"
    yield "XADD", "stream:emptied", "MAXLEN", 0, "5-5", "a", "b"
    yield "XDEL", "stream:long", "5-12", "5-13", "134-399"
    yield "XTRIM", "stream:mixed", "MAXLEN", 300
    for group, start in (("first", 0), ("second", "50-1"), ("idle", "$")):
        yield "XGROUP", "CREATE", "stream:long", group, start
    yield "XGROUP", "CREATECONSUMER", "stream:long", "first", "nobody"
    for reader_name, count in (("ann", 30), ("bob", 20), ("ann", 5)):
        yield ("XREADGROUP", "GROUP", "first", reader_name, "COUNT", count, "STREAMS",
               "stream:long", ">")
    yield "XREADGROUP", "GROUP", "second", "cat", "COUNT", 50, "STREAMS", "stream:long", ">"
    yield "XACK", "stream:long", "first", "1-1", "2-4"
    # What is pending is deleted: in the middle, at the front, at the end.
    yield "XDEL", "stream:long", "4-9", "4-10", "60-179"
    yield "XTRIM", "stream:long", "MINID", "3"
    yield "XGROUP", "CREATE", "stream:gone", "group", 0, "MKSTREAM"
    yield "XADD", "stream:gone", "7-1", "a", "b"
    yield "XREADGROUP", "GROUP", "group", "dan", "STREAMS", "stream:gone", ">"
    yield "XDEL", "stream:gone", "7-1"


def expiring_hashes():
    """Commands that make a small and a large hash, some of whose fields expire."""
    for key, count in ("hash:expiring", 4), ("hash:expiring:long", 700):
        yield "HSET", key, *(word for i in range(count) for word in (i, f"value {i}"))
        for i in range(0, count, 2):
            yield "HPEXPIREAT", key, LATER_MS - i ** 4, "FIELDS", 1, i


def knows(client, command):
    return resp.plain(client.call("COMMAND", "INFO", command)) != [None]


def fill(client, field_expiry=False):
    """Everything in the first database, a little in others."""
    requests = [*collections(), *streams()]
    requests += [("PEXPIREAT", key, LATER_MS + at) for at, key in
                 enumerate(("text:64", "list:long", "set:few", "hash:few", "zset:few",
                            "stream:long"))]
    requests += [("SET", "soon gone", 1, "PX", 1)]
    if field_expiry:
        requests += expiring_hashes()
    for database in DATABASES[1:]:
        requests += [("SELECT", database), ("SET", "number:0", f"of {database}"),
                     ("RPUSH", "queue", 1, 2, database)]
    for words, reply in zip(requests, client.pipeline(requests)):
        if reply.is_error():
            raise AssertionError(f"{words}: {reply}")
    client.call("SELECT", 0)
    while client.call("EXISTS", "soon gone").value:
        pass


UNSTEADY = {b"seen-time", b"active-time", b"radix-tree-keys", b"radix-tree-nodes",
            # Only Redis 8.6 and later have these.
            b"idmp-duration", b"idmp-maxsize", b"pids-tracked", b"iids-tracked", b"iids-added",
            b"iids-duplicates", b"nacked-count"}


def steady(reply):
    """What XINFO says without how a server keeps the stream, and when consumers were seen."""
    if reply.kind != "*" or reply.value is None:
        return resp.plain(reply)
    items = reply.value
    if items and items[0].kind == "$" and items[0].value in (b"length", b"name"):
        return [(name.value, steady(value)) for name, value in zip(items[::2], items[1::2])
                if name.value not in UNSTEADY]
    return [steady(item) for item in items]


def canonical(kind, reply):
    """A value so that it can be compared: what has no order is sorted, scores are numbers."""
    if kind == b"stream":
        return steady(reply)
    value = resp.plain(reply)
    if kind == b"set":
        return sorted(value)
    if kind == b"hash":
        return sorted(zip(value[::2], value[1::2]))
    if kind == b"zset":
        return list(zip(value[::2], map(float, value[1::2])))
    return value


def content(client):
    """All that a server has: (database, key) to type, expiry and value."""
    found = {}
    for database in range(16):
        client.call("SELECT", database)
        for key in resp.plain(client.call("KEYS", "*")):
            kind = client.call("TYPE", key).value
            value, expiry = client.pipeline([reader(kind, key), ("PEXPIRETIME", key)])
            found[database, key] = (kind, expiry.value, canonical(kind, value))
            if key.startswith(b"hash:expiring"):
                fields = sorted(resp.plain(value)[::2])
                found[database, key] += (
                    resp.plain(client.call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)),)
    return found


def digests(client):
    """The content in short: by "database key", the key in hexadecimal."""
    return {f"{database} {key.hex()}": hashlib.sha1(repr(value).encode()).hexdigest()
            for (database, key), value in content(client).items()}


def dumps(client):
    """(database, key, expiry or 0, answer to DUMP) of every key."""
    for database in DATABASES:
        client.call("SELECT", database)
        for key in sorted(resp.plain(client.call("KEYS", "*"))):
            expiry, payload = client.pipeline([("PEXPIRETIME", key), ("DUMP", key)])
            yield database, key, max(expiry.value, 0), payload.value


def restore(client, dumped):
    """Store what `dumps` gave."""
    for database, key, expiry, payload in dumped:
        _, reply = client.pipeline([("SELECT", database),
                                    ("RESTORE", key, expiry, payload, "ABSTTL")])
        if reply != resp.OK:
            raise AssertionError(f"RESTORE {key}: {reply}")
