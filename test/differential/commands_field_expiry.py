"""The grammar of hash fields that expire. Only Redis gets mistakes: Valkey has other texts for them."""

TIMES = {b"EX": (1000, 10 ** 7), b"PX": (10 ** 6, 10 ** 11), b"EXAT": (4 * 10 ** 9, 5 * 10 ** 9),
         b"PXAT": (4 * 10 ** 12, 5 * 10 ** 12)}
EXPIRES = {b"HEXPIRE": b"EX", b"HPEXPIRE": b"PX", b"HEXPIREAT": b"EXAT", b"HPEXPIREAT": b"PXAT"}
PLAIN = [b"HTTL", b"HPTTL", b"HEXPIRETIME", b"HPEXPIRETIME", b"HPERSIST", b"HGETDEL"]
MISTAKES = [[b"FIELDS"], [b"FIELDS", b"0"], [b"FIELDS", b"9", b"a"], [b"foo"], [b"EX"], [b"PX", b"-1"],
            [b"GT"], [b"PERSIST"], [b"KEEPTTL"], [b"FNX"]]


def _key(g):
    return g.pick([b"fields1", b"fields2", b"{t}fields"])


def _time(g, unit):
    return b"1" if unit.endswith(b"AT") and g.chance(0.15) else g.number(*TIMES[unit])


def _expiry(g, other):
    unit = g.pick(list(TIMES))
    return [g.spelled(unit), _time(g, unit)] if g.chance(0.6) else g.pick([[other], []])


def _fields(g, with_values=False):
    names = g.rng.sample([b"a", b"b", b"c", b"12", b"f" * 70], g.rng.randint(1, 3))
    words = [word for name in names for word in ([name, g.value()] if with_values else [name])]
    return [g.spelled(b"FIELDS"), b"%d" % len(names), *words]


def _in_order(g, *parts):
    return [word for part in parts for word in part]


def _in_any_order(g, *parts):
    parts += (g.pick(MISTAKES),) if g.chance(0.15) else ()
    return _in_order(g, *g.rng.sample(parts, len(parts)))


def _family(join):
    def expire(unit):
        conditions = [[], [b"NX"], [b"XX"], [b"GT"], [b"LT"]]
        return lambda g: [_key(g), _time(g, unit), *join(g, g.pick(conditions), _fields(g))]
    return {
        **{name: expire(unit) for name, unit in EXPIRES.items()},
        **{name: lambda g: [_key(g), *join(g, _fields(g))] for name in PLAIN},
        b"HSET": lambda g: [_key(g), *_fields(g, True)[2:]],
        b"HGETEX": lambda g: [_key(g), *join(g, _expiry(g, b"PERSIST"), _fields(g))],
        b"HSETEX": lambda g: [_key(g), *join(g, g.pick([[], [], [b"FNX"], [b"FXX"]]),
                                             _expiry(g, b"KEEPTTL"), _fields(g, True))],
    }


FIELDS_OF_REDIS = _family(_in_any_order)
FIELDS_OF_VALKEY = _family(_in_order)
