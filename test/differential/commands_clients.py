"""Valkey's filters of CLIENT LIST and KILL, and COMMANDLOG. No KILL fits a client. Bad ids are
left out: their errors are those of Redis."""

TEXTS = [b"", b"a", b"127.0.0.1"]
NUMBERS = [b"0", b"1", b"-1", b"16", b"x", b"99999999999"]
FILTERS = {
    b"ID": [b"99999999"], b"TYPE": [b"normal", b"primary", b"x"], b"USER": [b"default", b"x"],
    b"ADDR": TEXTS, b"LADDR": TEXTS, b"IP": TEXTS, b"NAME": TEXTS, b"LIB-NAME": TEXTS,
    b"LIB-VER": TEXTS, b"DB": NUMBERS, b"IDLE": NUMBERS, b"MAXAGE": NUMBERS,
    b"FLAGS": [b"", b"N", b"Px", b"Z"], b"CAPA": [b"", b"r", b"x"], b"SKIPME": [b"yes", b"no", b"x"],
}


def _client(g):
    words = [g.pick([b"LIST", b"KILL"])]
    for _ in range(g.rng.randint(0, 3)):
        name = g.pick(list(FILTERS))
        words += [g.spelled(g.pick([b"", b"NOT-"]) + name), g.pick(FILTERS[name])]
    return [*words, b"ID", b"99999998", b"99999999"]


def _commandlog(g):
    """Only what does not depend on the entries."""
    log = g.pick([b"slow", b"large-request", b"LARGE-REPLY", b"x"])
    return g.pick([[b"GET", g.pick([b"0", b"-2", b"x"]), log], [b"RESET", log], [b"LEN", b"x"]])


CLIENTS = {b"CLIENT": _client, b"COMMANDLOG": _commandlog}
