"""The grammar of scripts and functions that run commands, and of SCRIPT and FUNCTION.

A *batch* is a script or function that runs the commands in its arguments and returns their replies:

    EVAL <text> 1 s1 batch 3 SET s1 a 2 GET s2

So the commands come from the grammars of the data types, and each reply is compared under the rule of
its own command (nested.py). A batch declares all of its keys, some, or none.
"""

import hashlib

from commands_dump import DUMPED
from grammar import KEY_POOLS, ODD_KEYS

BATCH = b"batch"
RUNNERS = {b"EVAL", b"EVAL_RO", b"EVALSHA", b"EVALSHA_RO", b"FCALL", b"FCALL_RO"}

LOOP = (b"local replies, at = {}, 2 while ARGV[at] do "
        b"local reply = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at])) "
        b"table.insert(replies, reply == nil and {ok = 'nil'} or reply) "
        b"at = at + ARGV[at] + 1 end ")
BODIES = {2: LOOP + b"return replies", 3: b"redis.setresp(3) " + LOOP + b"return replies"}

# What a script has written stays when it ends with one of these.
FAILURES = [b"error('stop')", b"redis.call('incrby', 's1', 'x')", b"redis.call('nosuch')",
            b"return redis.error_reply('MY failure')", b"return #nil"]

SHEBANGS = [b"#!lua\n", b"#!lua flags=\n", b"#!lua flags=no-writes\n",
            b"#!lua flags=allow-oom,allow-stale\n", b"#!lua flags=allow-cross-slot-keys\n",
            b"#!lua flags=no-cluster\n"]

BATCHES = b"#!lua name=batches\n" + b"".join(
    b"redis.register_function{function_name='%s%d', flags={%s}, "
    b"callback=function(KEYS, ARGV) %s end}\n" % (name, protocol, flags, body)
    for protocol, body in BODIES.items()
    for name, flags in ((b"write", b""), (b"read", b"'no-writes'")))

# The requests that make batches known to EVALSHA and FCALL.
LOADS = ((b"FUNCTION", b"LOAD", b"REPLACE", BATCHES),
         *((b"SCRIPT", b"LOAD", body) for body in BODIES.values()))


def sha(text):
    return hashlib.sha1(text).hexdigest().encode()


def _batch_arguments(g, commands):
    known = set(ODD_KEYS).union(*KEY_POOLS.values())
    share = g.pick([1, 1, 0.5, 0])
    keys = [word for words in commands for word in words[1:] if word in known and g.chance(share)]
    if g.chance(0.1):
        keys.append(g.key())
    return (b"%d" % len(keys), *keys, BATCH,
            *(word for words in commands for word in (b"%d" % len(words), *words)))


def batch(g, commands):
    """A request that runs these commands."""
    # A RESP3 map loses its order in Lua, and the rule for XINFO compares the order of fields.
    protocol = 2 if any(words[0].upper() == b"XINFO" for words in commands) else g.pick([2, 2, 3])
    name, program = g.pick([
        (b"EVAL", BODIES[protocol]),
        (b"EVAL", BODIES[protocol] + b" -- " + g.number(0, 10 ** 9)),   # new to the server
        (b"EVAL", g.pick(SHEBANGS) + BODIES[protocol]),
        (b"EVALSHA", sha(BODIES[protocol])),
        (b"FCALL", b"%s%d" % (b"read" if g.chance(0.2) else b"write", protocol))])
    return (name + b"_RO" if g.chance(0.1) else name, program, *_batch_arguments(g, commands))


def failing_batch(g, commands):
    """A request that runs these commands and then fails."""
    return (b"EVAL", LOOP + g.pick(FAILURES), *_batch_arguments(g, commands))


def commands_of(words):
    """The commands of a batch. The list is empty for any other request."""
    if words[0].upper() not in RUNNERS or BATCH not in words:
        return []
    commands, at = [], words.index(BATCH) + 1
    while at < len(words) and words[at].isdigit():
        commands.append(words[at + 1:at + 1 + int(words[at])])
        at += 1 + int(words[at])
    return commands


# -- SCRIPT and FUNCTION ---------------------------------------------------------------------------

SCRIPTS = [b"return 1", b"return {KEYS, ARGV}", b"", b"return (", b"\n\nx x", b"return '\0'",
           b"return redis.call('incr', KEYS[1])", b"#!lua\nreturn nosuch", b"#!lua", b"#!\n",
           b"#!python\nreturn 1", b"#!lua flags=nosuch\nreturn 1", b"#!lua name=a\nreturn 1",
           b"#!lua flags=no-writes\nreturn redis.call('del', 's1')"]
LIBRARIES = [b"one", b"two", b"three"]
FUNCTIONS = [b"f", b"g", b"h", b"i"]
CALLBACKS = [b"return {keys, args}", b"return redis.call('incr', keys[1])", b"return KEYS",
             b"error('stop')", b"return redis.call('mget', 's1', 's2', 's3', 's4')", b"x = 1",
             b"return cjson.encode(args)", b"redis.register_function('j', function() end)"]
BAD_HEADS = [b"", b"#!lua", b"#!lua name=", b"#!lua name=a-b", b"#!python name=one",
             b"#!lua name=one name=two", b"#!lua name=one flags=no-writes"]
BAD_LINES = [b"", b"return (", b"error('stop')", b"redis.call('ping')", b"x = 1", b"math.random()",
             *(b"redis.register_function" + arguments for arguments in (
                 b"()", b"('f')", b"('f', 1)", b"({}, function() end)", b"('a b', function() end)",
                 b"('f', function() end, 1)", b"{function_name='f'}", b"{callback=function() end}",
                 b"{nosuch=1}", b"{1}", b"{description={}}", b"{flags=1}", b"{flags={'nosuch'}}"))]


def _registration(g):
    if g.chance(0.15):
        return g.pick(BAD_LINES)
    parts = g.pick(FUNCTIONS), b"function(keys, args) %s end" % g.pick(CALLBACKS)
    if g.chance(0.5):
        return b"redis.register_function('%s', %s)" % parts
    more = g.pick([b"description='text'", b"flags={'no-writes'}",
                   b"flags={'allow-stale', 'allow-oom'}"])
    return b"redis.register_function{function_name='%s', callback=%s, %s}" % (*parts, more)


def _load(g):
    head = g.pick(BAD_HEADS) if g.chance(0.1) else b"#!lua name=" + g.pick(LIBRARIES)
    lines = [_registration(g) for _ in range(g.pick([1, 1, 2]))]
    return [b"FUNCTION", b"LOAD", *g.options(b"REPLACE"), b"\n".join([head, *lines])]


def _arguments(g):
    keys = g.keys(0, 3)
    count = g.integer(-1, 5) if g.chance(0.15) else b"%d" % len(keys)
    return [count, *keys, *(g.value() for _ in range(g.rng.randrange(3)))]


def _sha(g):
    return g.spelled(sha(g.pick(SCRIPTS))) if g.chance(0.9) else g.value()


def _either(g):
    return g.pick([b"SCRIPT", b"FUNCTION"])


CATALOG = [
    *[_load] * 4,
    *[lambda g: [g.pick([b"FCALL", b"FCALL_RO"]), g.spelled(g.pick(FUNCTIONS)), *_arguments(g)]] * 4,
    lambda g: [g.pick([b"EVAL", b"EVAL_RO"]), g.pick(SCRIPTS), *_arguments(g)],
    lambda g: [g.pick([b"EVALSHA", b"EVALSHA_RO"]), _sha(g), *_arguments(g)],
    lambda g: [b"SCRIPT", b"LOAD", g.pick(SCRIPTS)],
    lambda g: [b"SCRIPT", b"EXISTS", *(_sha(g) for _ in range(g.rng.randrange(6)))],
    lambda g: [b"FUNCTION", b"DELETE", g.pick(LIBRARIES)],
    lambda g: [b"FUNCTION", b"LIST",
               *g.options(b"WITHCODE", (b"LIBRARYNAME", lambda: g.pick([b"t*", b"ONE", b""])))],
    lambda g: [b"FUNCTION", b"DUMP"],
    lambda g: [b"FUNCTION", b"RESTORE", DUMPED if g.chance(0.9) else g.value(),
               *g.options(b"FLUSH", b"APPEND", b"REPLACE", b"nosuch")],
    lambda g: [_either(g), g.pick([b"KILL", b"STATS", b"HELP", b"LOAD"])],
    lambda g: [_either(g), b"FLUSH", *g.options(b"SYNC", b"ASYNC", b"nosuch")],
]
