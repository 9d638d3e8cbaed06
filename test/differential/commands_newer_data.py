"""The grammar of what Redis 8.8 and Valkey 9.1 add to strings, bitmaps, sorted sets, hashes and geo."""

from commands_field_expiry import EXPIRES, PLAIN
from commands_zsets import ZSETS

VALUES = [b"1", b"", b"hello", b"-7", b"2.5", b"z" * 200]
DIGESTS = [b"65cd25028f98f158", b"65CD25028F98F158", b"2d06800538d394c2", b"9555e8555c62dcfd", b"z" * 16]
EDGES = [b"9223372036854775807", b"-9223372036854775808", b"9223372036854775800", b"1e4932", b"-1e4932"]


def _expiries(g, past=b"0"):
    """By default never in the past: the reference keeps such a key until somebody looks."""
    return [(b"EX", g.seconds), (b"PX", g.milliseconds), (b"EXAT", lambda: g.unix_seconds(past)),
            (b"PXAT", lambda: g.unix_milliseconds(past))]


def _by_value(g):
    return [(name, lambda: g.pick(VALUES)) for name in (b"IFEQ", b"IFNE")]


def _by_digest(g):
    return [(name, lambda: g.pick(DIGESTS)) for name in (b"IFDEQ", b"IFDNE")]


def _set(g):
    """Never GET with a digest: Redis answers twice if that is broken."""
    more = g.pick([[b"GET", *_by_value(g)], _by_value(g) + _by_digest(g)])
    return [g.key(), g.pick(VALUES), *g.options(b"NX", b"XX", b"KEEPTTL", *_expiries(g), *more * 3)]


def _delex(g):
    return [g.key(), *g.options(*_by_value(g), *_by_digest(g), (b"IFDEQ", g.value), (b"IF", g.value))]


def _msetex(g):
    pairs = [word for key in g.keys() for word in (key, g.pick(VALUES))]
    count = g.integer(0, 5) if g.chance(0.1) else b"%d" % (len(pairs) // 2)
    return [count, *pairs, *g.options(b"NX", b"XX", b"KEEPTTL", *_expiries(g))]


def _increx(g):
    by, draw = g.pick([(b"BYINT", g.integer), (b"BYINT", g.integer), (b"BYFLOAT", g.float)])

    def number():
        return g.pick(EDGES) if g.chance(0.15) else draw()
    unit, time = g.pick(_expiries(g, past=b"1"))
    parts = [[by, number()], [b"SATURATE"], [b"LBOUND", number()], [b"UBOUND", number()],
             g.pick([[unit, time()], [unit, time(), b"ENX"], [b"PERSIST"]])]
    words = [word for part in g.rng.sample(parts, g.rng.randint(0, 5)) for word in part]
    return [g.key(), *words, *g.options(b"ENX", b"PERSIST", b"SATURATE", (by, number), expected=0.1)]


def _counting(name):
    return lambda g: [*ZSETS[name](g), b"AGGREGATE", g.spelled(b"COUNT")]


def _hsetex(g):
    return [g.key("hash"), *g.pick([[b"NX"], [b"xx"], [b"NX", b"XX"], []]),
            *g.pick([[b"FNX"], [b"FXX"], []]), b"FIELDS", b"1", g.pick([b"a", b"b"]), g.value()]


def _position(g):
    return [b"%.6f" % g.rng.uniform(5, 20), b"%.6f" % g.rng.uniform(30, 45)]


def _polygon(g):
    count = g.rng.randint(2, 7)
    return [g.key("geo"), g.spelled(b"BYPOLYGON"), b"%d" % count,
            *(word for _ in range(count) for word in _position(g)),
            *g.options(b"ASC", b"DESC", (b"COUNT", lambda: g.number(0, 5)))]


OF_REDIS = {
    b"SET": _set,
    b"DELEX": _delex,
    b"DIGEST": lambda g: [g.key()],
    b"MSETEX": _msetex,
    b"INCREX": _increx,
    b"BITOP": lambda g: [g.spelled(g.pick([b"DIFF", b"DIFF1", b"ANDOR", b"ONE"])), *g.keys(2, 5)],
    b"ZADD": ZSETS[b"ZADD"],
    **{name: _counting(name) for name in (b"ZUNION", b"ZINTER", b"ZUNIONSTORE", b"ZINTERSTORE")},
}

OF_VALKEY = {
    b"SET": lambda g: [g.key(), g.pick(VALUES)],
    b"DELIFEQ": lambda g: [g.key(), g.pick(VALUES)],
    b"BITCOUNT": lambda g: [g.key(), g.integer()],
    b"HSETEX": _hsetex,
    b"GEOADD": lambda g: [g.key("geo"), *(word for _ in range(20)
                                          for word in (*_position(g), b"p" + g.number(0, 200)))],
    b"GEOSEARCH": lambda g: [*_polygon(g), *g.options(b"WITHDIST", b"WITHHASH")],
    b"GEOSEARCHSTORE": lambda g: [g.key("geo"), *_polygon(g)],
}

# A broken request could swap a small number into the place of a time to live. And the mistakes of
# the hash commands have other texts in Valkey.
UNBROKEN = {b"INCREX", b"HSETEX", b"HGETEX", *EXPIRES, *PLAIN}
