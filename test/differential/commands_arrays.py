"""The grammar of the arrays of Redis 8.8."""

from grammar import DIGITS, ODD_INTEGERS

KEYS = [b"a1", b"a2", b"{t}a"]
FAR = [b"4095", b"4096", b"70000", b"9223372036854775807", b"9223372036854775808",
       b"18446744073709551613", b"18446744073709551614"]
TEXTS = [b"a", b"A", b"ab", b"Ab1", b"a b", b"a\nb", b"b_a", "é".encode(), b"a.b", b"(a)", b"", b"w" * 600]
REGEX_PARTS = [b"a", b"b", b"A", b"1", b".", b"^", b"$", b"|", b"(a|b)", b"(?:a|1)", b"(?i)", b"[a-b]", b"[^a]",
               b"[[:alpha:]]", b"[]a]", b"a*", b"b+", b".?", b"a{2}", b"[0-9]{1,3}", b"\\d", b"\\w+", b"\\W", b"\\s",
               b"\\b", b"\\B", b"\\<a", b"b\\>", b"\\.", b"\\x61", b"\xc3"]
WRONG_REGEXES = [b"", b"(", b"[a", b"a**", b"a{", b"a{3,1}", b"a{300}", b"\\", b"(a)\\1", b"\\2", b"[b-a]", b"(?<a)",
                 b"[[:a:]]", b"a" * 2049]


def _key(g):
    return g.key() if g.chance(0.08) else g.pick(KEYS)


def _index(g):
    if g.chance(0.1):
        return g.pick(g.pick([FAR, FAR, ODD_INTEGERS]))
    return g.number(0, g.pick([12, 12, 400]))


def _range(g):
    return [_index(g), _index(g)]


def _value(g):
    roll = g.rng.random()
    if roll < 0.2:
        return b"%.*f" % (g.rng.randint(1, 3), g.rng.uniform(-50, 50))
    return g.pick([g.value(), g.float(), g.pick(DIGITS), g.pick(TEXTS), g.pick(TEXTS), g.number(-9, 300)])


def _values(g):
    return [_value(g) for _ in range(g.rng.randint(1, 200 if g.chance(0.15) else 5))]


def _indexes(g):
    return [_index(g) for _ in range(g.rng.randint(1, 5))]


def _regex(g):
    if g.chance(0.1):
        return g.pick(WRONG_REGEXES)
    return b"".join(g.pick(REGEX_PARTS) for _ in range(g.rng.randint(1, 4)))


def _grep(g):
    predicates = [(b"EXACT", lambda: _value(g)), (b"MATCH", lambda: g.pick(TEXTS)),
                  (b"GLOB", g.pattern), (b"RE", lambda: _regex(g))]
    name, draw = g.pick(predicates)
    return [_key(g), g.pick([b"-", b"-", b"+", _index(g)]), g.pick([b"+", b"+", b"-", _index(g)]), name, draw(),
            *g.options(*predicates, b"AND", b"OR", b"NOCASE", b"WITHVALUES", (b"LIMIT", g.integer), expected=1.5)]


def _operation(g):
    name = g.pick([b"SUM", b"MIN", b"MAX", b"AND", b"OR", b"XOR", b"USED", b"MATCH"])
    return [_key(g), *_range(g), g.spelled(name), *([_value(g)] if name == b"MATCH" else [])]


ARRAYS = {
    b"ARSET": lambda g: [_key(g), _index(g), *_values(g)],
    b"ARMSET": lambda g: [_key(g), *(word for index in _indexes(g) for word in (index, _value(g)))],
    b"ARINSERT": lambda g: [_key(g), *_values(g)],
    b"ARRING": lambda g: [_key(g), g.pick([g.integer(0, 12), b"5", b"300"]), *_values(g)],
    b"ARSEEK": lambda g: [_key(g), _index(g)],
    b"ARDEL": lambda g: [_key(g), *_indexes(g)],
    b"ARDELRANGE": lambda g: [_key(g), *_range(g), *(_range(g) if g.chance(0.3) else [])],
    b"ARGET": lambda g: [_key(g), _index(g)],
    b"ARMGET": lambda g: [_key(g), *_indexes(g)],
    b"ARGETRANGE": lambda g: [_key(g), *_range(g)],
    b"ARSCAN": lambda g: [_key(g), *_range(g), *g.options((b"LIMIT", g.integer), expected=0.5)],
    b"ARLASTITEMS": lambda g: [_key(g), g.pick([g.integer(), b"500"]), *g.options(b"REV")],
    b"ARGREP": _grep,
    b"AROP": _operation,
    b"ARCOUNT": lambda g: [_key(g)],
    b"ARLEN": lambda g: [_key(g)],
    b"ARNEXT": lambda g: [_key(g)],
    b"ARINFO": lambda g: [_key(g), *g.options(b"FULL")],
}
