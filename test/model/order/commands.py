"""What the commands mean, and the history that a run leaves. The checker knows nothing else."""

import collections
import dataclasses

CORES, KEYS = 3, 6  # key k is a partition of its own, on core k % CORES
BOUND = 3  # unanswered commands of one connection
LISTENER = 0  # the connection that gets events and invalidations
MISSING, FOREVER = 0, 10**9  # deadlines

# The kinds that clients send, with the least and the most keys that they declare.
SENT = {
    "get": (1, 1), "set": (1, 1), "pop": (1, 1), "blpop": (1, 1),
    "slow": (1, 1),  # a write that cannot finish at once
    "exec": (2, 4),  # independent reads and writes: also MGET, MSET and DEL
    "watch": (2, 3),  # an EXEC that writes only if its first key exists
    "move": (2, 2), "blmove": (2, 2),
    "script": (1, 1),  # also uses an undeclared key, which depends on the declared one
    "flush": (0, 0), "keys": (0, 0),  # a whole database
}
DEPENDENT = {"watch", "move", "blmove", "script"}
BLOCKING = {"blpop", "blmove"}
REMOVING = {"pop", "blpop", "move", "blmove", "flush", "expire", "evict"}
CHANGES = {"revoke", "leave", "depose"}  # a view is the tuple of those that a core has taken

RAN, REFUSED, FULL, TIMED_OUT, UNKNOWN = "ran", "refused", "full", "timed out", "unknown"

Seen = collections.namedtuple("Seen", "version exists")  # a version is the id of its writer, or 0


@dataclasses.dataclass(eq=False)
class Command:
    id: int
    kind: str
    home: int
    connection: int | None = None  # None: the node's own
    keys: tuple = ()
    written: tuple = ()
    ttl: int = FOREVER
    user: int | None = None  # the connection that a revoke shuts out

    # What became of it. `sent` and `answered` count steps; `time` is of the node's clock.
    sent: int | None = None
    answered: int | None = None
    outcome: str | None = None
    time: int | None = None
    view: tuple | None = None
    claimed: tuple = ()  # the keys of its last attempt
    seen: dict = dataclasses.field(default_factory=dict)
    writes: dict = dataclasses.field(default_factory=dict)  # deadlines, by key
    blocked_at: int | None = None  # the version that it found empty
    missed_value: bool = False  # it timed out although its key existed

    def may_write(self):
        return bool(self.written) or self.kind in REMOVING


@dataclasses.dataclass
class History:
    is_sync: bool
    has_listener: bool
    commands: list = dataclasses.field(default_factory=list)
    crashes: list = dataclasses.field(default_factory=list)  # (step, the (id, key) that it keeps)
    events: list = dataclasses.field(default_factory=list)  # (step, command, key)
    stalls: list = dataclasses.field(default_factory=list)  # (busy keys, keys of each who waits)
    most_waiting: int = 0  # commands of one connection in the queues of one core


def first_deadline(key):
    return FOREVER if key % 2 else MISSING


def served_keys(view):
    gone = {change.keys[0] for change in view if change.kind == "leave"}
    return tuple(key for key in range(KEYS) if key not in gone)


def is_forbidden(command, keys, view):
    return any(change.kind == "depose"
               or change.kind == "revoke" and change.user == command.connection
               or change.kind == "leave" and change.keys[0] in keys for change in view)


def undeclared_key(script, seen, view):
    keys = served_keys(view)
    return keys[(script.id + seen[script.keys[0]].version) % len(keys)]


def effect(command, seen, time, view):
    """Returns the writes. For an independent command, `seen` may be the keys of one core."""
    kind, deadline = command.kind, time + command.ttl
    if kind in ("flush", "expire", "evict"):
        return dict.fromkeys(seen, MISSING)
    if kind == "script" and command.written:
        return dict.fromkeys((command.keys[0], undeclared_key(command, seen, view)), deadline)
    if kind in ("pop", "blpop", "move", "blmove", "watch") and not seen[command.keys[0]].exists:
        return {}
    if kind in REMOVING:
        return dict(zip(command.keys, (MISSING, deadline)))
    return {key: deadline for key in command.written if key in seen}


def draw(rng, number, connection, kinds, keys):
    """A random command of a client."""
    kind = rng.choice(kinds)
    keys = tuple(rng.sample(keys, min(len(keys), rng.randint(*SENT[kind]))))
    written = ()
    if kind in ("set", "slow"):
        written = keys
    elif kind == "watch":
        written = keys[1:]
    elif kind in ("exec", "script"):
        written = tuple(key for key in keys if rng.random() < 0.6)
    return Command(number, kind, connection % CORES, connection, keys, written,
                   ttl=rng.choice((1, 2, 4, FOREVER, FOREVER)))
