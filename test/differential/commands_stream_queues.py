"""The grammar of what streams have since Redis 8.2: references, CLAIM, XNACK, idempotent XADD.

Two keys and few ids, so that commands meet entries. Only entries that XNACK or XCLAIM TIME has aged
are idle for long enough. Idempotent XADD has a key whose ids are far ahead of the clock.
"""

from commands_streams import BAD_IDS

AHEAD_KEY = b"ahead"
AHEAD_MS = b"99999999999999"
REFS = [b"KEEPREF", b"DELREF", b"ACKED", b"ACKED"]


def _key(g):
    return g.pick([b"jobs"] * 20 + [b"tasks"] * 3 + [g.key("string")])


def _group(g):
    return g.pick([b"g1", b"g1", b"g1", b"g2"])


def _consumer(g):
    return g.pick([b"alice", b"bob", b""])


def _id(g):
    return g.pick(BAD_IDS) if g.chance(0.02) else b"1-" + g.number(0, getattr(g, "jobs", 0))


def _ids(g):
    ids = [_id(g) for _ in range(g.rng.randint(1, 4))]
    return [g.spelled(b"IDS"), g.integer(0, 4) if g.chance(0.05) else b"%d" % len(ids), *ids]


def _refs(g):
    return [g.spelled(g.pick(REFS)) for _ in range(g.pick([0, 0, 2] + [1] * 12))]


def _shuffled(g, *parts):
    return [word for part in g.rng.sample(parts, len(parts)) for word in part]


def _trim(g):
    how = g.pick([[], [b"~"]])
    bound = [b"MAXLEN", *how, g.number(0, 12)] if g.chance(0.6) else [b"MINID", *how, _id(g)]
    return _shuffled(g, bound, _refs(g), [b"LIMIT", g.number(0, 8)] if how and g.chance(0.4) else [])


def _xadd(g):
    """Long values make small blocks."""
    g.jobs = getattr(g, "jobs", 0) + 1
    return [_key(g), *(_trim(g) if g.chance(0.1) else []), b"1-*", b"f", g.pick([b"v", b"v" * 1500])]


def _name(g):
    return g.pick([b"p", b"q", b"7"] * 6 + [b""])


def _xadd_once(g):
    if g.chance(0.25):
        return [AHEAD_KEY, AHEAD_MS + b"-*", b"f", b"v"]
    how = g.pick([[b"IDMP", _name(g), _name(g)], [b"IDMPAUTO", _name(g)]]) * g.pick([1] * 20 + [2])
    return [AHEAD_KEY, *_shuffled(g, [b"NOMKSTREAM"], how), _id(g) if g.chance(0.05) else b"*",
            *_shuffled(g, [b"a", b"1"], [b"b", g.number(1, 2)])]


def _xreadgroup(g):
    """One id for all keys: Redis forgets CLAIM after a stream whose history is read."""
    keys = g.pick([[_key(g)]] * 5 + [[b"jobs", b"tasks"]])
    claim = [b"CLAIM", g.pick([b"10000000"] * 20 + [b"-1", b"x"])] if g.chance(0.7) else []
    return [b"GROUP", _group(g), _consumer(g), *claim,
            *g.options((b"COUNT", lambda: g.number(0, 4)), b"NOACK"),
            b"STREAMS", *keys, *[g.pick([b">"] * 6 + [b"0"])] * len(keys)]


def _xnack(g):
    mode = g.spelled(g.pick([b"SILENT", b"FAIL", b"FATAL"]))
    options = g.options(b"FORCE", (b"RETRYCOUNT", lambda: g.integer(-1, 5)))
    return [_key(g), _group(g), mode, *_shuffled(g, _ids(g), options)]


STREAM_QUEUES = {
    **dict.fromkeys([b"XADD", b"XADd", b"XAdd", b"Xadd", b"xadd"], _xadd),
    **dict.fromkeys([b"xADD", b"xaDD"], _xadd_once),
    **dict.fromkeys([b"XREADGROUP", b"XREADGroup"], _xreadgroup),
    b"XGROUP": lambda g: [b"CREATE", _key(g), _group(g), b"0", b"MKSTREAM"],
    b"XTRIM": lambda g: [_key(g), *_trim(g)],
    b"XDELEX": lambda g: [_key(g), *_shuffled(g, _refs(g), _ids(g))],
    b"XACKDEL": lambda g: [_key(g), _group(g), *_shuffled(g, _refs(g), _ids(g))],
    b"XNACK": _xnack,
    b"XCLAIM": lambda g: [_key(g), _group(g), _consumer(g), g.pick([b"0", b"10000000"]), _id(g),
                          b"TIME", g.number(10 ** 6, 10 ** 12)],
    b"XPENDING": lambda g: [_key(g), _group(g), *g.pick([[], [b"-", b"+", b"99"]])],
    b"XCFGSET": lambda g: [g.pick([AHEAD_KEY, _key(g)]),
                           *g.options((b"IDMP-DURATION", lambda: g.integer(86399, 86401)),
                                      (b"IDMP-MAXSIZE", lambda: g.integer(0, 3)))],
    b"XIDMPRECORD": lambda g: [AHEAD_KEY, _name(g), _name(g), AHEAD_MS + b"-" + g.number(0, 3)],
    b"XINFO": lambda g: [b"STREAM", g.pick([AHEAD_KEY, _key(g)]), *g.pick([[], [b"FULL"]])],
}
