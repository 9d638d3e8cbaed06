"""Makes random commands from templates, and wraps them in transactions, scripts and pipelines."""

import itertools
import json
import random
import re

from support.stored import FAR_MS
from templates import COMMANDS

# Runs the commands in ARGV, each behind its number of words.
SCRIPT = """local out, i = {}, 1
while i <= #ARGV do
    local n = tonumber(ARGV[i])
    out[#out + 1] = redis.pcall(unpack(ARGV, i + 1, i + n))
    i = i + n + 1
end
return out"""
LIBRARY = f"#!lua name=mix\nredis.register_function('run', function(KEYS, ARGV) {SCRIPT} end)"
SMALL_LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return {1} end)"
NOISE = random.Random(0).randbytes(800000).hex()
LARGE_SIZES = [17000] * 5 + [70000] * 20 + [300000, 1200000]
WIDE = {"DBSIZE", "RANDOMKEY", "SCAN", "SORT", "KEYS", "INFO", "SWAPDB", "FLUSHDB", "CLUSTERSCAN"}


class Key(str):
    """A word that is a key."""


def is_left_out(plan, template):
    return (not template or plan.without and re.search(plan.without, template)
            or (plan.follower or plan.source) and re.search(r"JSON\.|BF\.|FT\.SUG|\bTS\.", template)
            or (plan.follower or plan.source) and re.search("@[CDFKv]", template)   # sketches and vector sets
            or plan.feed and "TS.CREATERULE" in template   # the copy would run the rule once more
            or plan.follower and template.startswith("AR")   # they need export-rdb-version 14
            or (plan.follower or plan.source) and re.search("SPEXPIRE|SADDEX", template)   # no RDB form
            or plan.source and re.search("DUE|MOVEM|ZMOVE|SUNIONCARD|MAXSIZE", template)   # newer than Redis 8.8
            or plan.source and re.search("XREADGROUP.* 0$", template)   # Redis tells no replica
            or (plan.source or not plan.has_log) and "REV." in template)


def type_of(template):
    return next((word[1] for word in template if word[0] == "@"), "*")


def multi(commands):
    return [["MULTI"], *commands, ["EXEC"]]


def flat(commands):
    """The ARGV of SCRIPT."""
    return [word for command in commands for word in (len(command), *command)]


def spelled_out(commands, keys):
    """A script whose text shows that it uses only its KEYS."""
    key_numbers, numbers = itertools.count(1), itertools.count(1)
    calls = [f"redis.pcall('{name}'" + "".join(
        f",KEYS[{next(key_numbers)}]" if isinstance(word, Key) else f",ARGV[{next(numbers)}]"
        for word in words) + ")" for name, *words in commands]
    return ["EVAL", "return {%s}" % ",".join(calls), len(keys), *keys,
            *(word for _, *words in commands for word in words if not isinstance(word, Key))]


def atomic(run, chance, commands):
    """Requests that run these commands as one step. The last reply is the list of their replies."""
    is_wide = chance.random() < 2 * run.plan.wide
    way = chance.choice(["declared", "undeclared", "function"] if is_wide else
                        ["multi", "multi", "spelled"])
    keys = [word for command in commands for word in command
            if isinstance(word, Key) and way != "undeclared"]
    if way == "multi" or sum(map(len, commands)) > 200:
        return multi(commands)
    if way == "spelled":
        return [spelled_out(commands, keys)]
    head = ["FCALL", "run"] if way == "function" else ["EVAL", f"{SCRIPT} --{way}"]
    return [[*head, len(keys), *keys, *flat(commands)]]


class Maker:
    """With a prefix it has keys of its own, and makes only commands with predictable replies."""

    def __init__(self, run, chance, text=COMMANDS, databases=(0, 0, 1, 2), prefix="", types=""):
        self.run, self.plan, self.chance = run, run.plan, chance
        self.databases, self.prefix = databases, prefix
        self.types = types or self.plan.types
        self.edge_share = 0.7
        rows = [row.strip() for row in re.split("[;\n]", text)]
        self.templates = [row.lstrip("?").split() for row in rows
                          if not is_left_out(self.plan, row) and not (prefix and row[0] == "?")]
        self.templates = [it for it in self.templates if type_of(it) in self.types + "*!"]
        self.lease, self.last_type, self.last_key = 1, "s", None
        self.lag = 0   # it uses the keys of so many requests ago

    def key(self, kind):
        chance, plan = self.chance, self.plan
        if kind == "!":
            return self.last_key or self.key("*")
        if kind != "=":
            is_any = kind == "*" or (chance.random() < 0.005 and not plan.source)
            self.last_type = chance.choice(self.types) if is_any else kind
        self.last_key = Key(self.name())
        return self.last_key

    def name(self):
        """Of a key with the last type."""
        chance, plan = self.chance, self.plan
        first = (self.run.counts["requests"] - self.lag) // plan.drift
        number = chance.randrange(3) if self.prefix else first + chance.randrange(plan.keys)
        return f"{self.prefix}{self.last_type}{number}" + "{tag}" * (number % 3 == 2)

    def is_large(self):
        return self.chance.random() < self.plan.large

    def value(self, kind):
        pick, below, value = self.chance.choice, self.chance.randrange, self.value
        match kind:
            case "v" if self.is_large(): return NOISE[below(99):pick(LARGE_SIZES)]
            case "v": return pick([value("m"), below(9), NOISE[below(50):100]])
            case "m": return f"m{below(5)}"                              # a member
            case "f": return pick(["n", "tag", value("m")])              # a field
            case "i": return below(-5, 10)
            case "p": return below(1, 4)                                 # positive
            case "o": return below(200000 if self.is_large() else 50)    # an offset
            case "t" if self.plan.edge: return pick([1, 2, 3, 5, 8, 13, 30])
            case "t": return pick([1, 5, 30, 200, 1000, 90000000])       # ms to live
            case "T": return FAR_MS + below(1000)
            case "b": return pick([0.001, 0.02])                         # seconds to block
            case "d": return pick(self.databases)
            case "g": return self.prefix + pick(["s*", "h*->n"])         # a pattern of SORT
            case "X": return "1-*"
            case "x": return f"1-{below(8)}"
            case "V": return "".join(self.chance.choices("ABCD", k=8))   # a vector of two floats
            case "q": return json.dumps(value("m"))
            case "Q": return json.dumps(str(value("v")))
            case "j": return json.dumps(dict(n=value("i"), tag=value("m"), a=[1, value("v")], s=""))
            case "L": return self.lease
            case "F": return SMALL_LIBRARY.format(value("m"), below(1 << 30))
        raise ValueError(kind)

    def command(self):
        chance, words = self.chance, []
        for word in chance.choice(self.templates):
            word = chance.choice(word.split("/")) if "/" in word else word
            if word == "%M":
                first = chance.randrange(3000)
                count = 3000 if self.is_large() else chance.choice([2, 4, 8, 140])
                words += range(first, first + count)
            elif word[0] in "@%":
                words.append((self.key if word[0] == "@" else self.value)(word[1]))
            elif word != "_":
                words.append(word.lstrip("\\"))
        return self.command() if words[0] in WIDE and chance.random() > 5 * self.plan.wide else words

    def at_the_edge(self):
        """A key or a field expires at about the time when a transaction moves and keeps it."""
        key = self.key(self.chance.choice("lh"))
        new, life_ms = Key(f"{key[0]}-edge{self.run.serial()}"), self.value("t")
        if key[0] == "l":
            fill, (use, *words) = ["RPUSH", key, 1], ["LSET", 0, 2]
        else:
            fill, (use, *words) = ["HSET", key, "n", 1], ["HPERSIST", "FIELDS", 1, "n"]
        is_field = key[0] == "h" and self.chance.random() < 0.7
        expire = ["HPEXPIRE", key, life_ms, "FIELDS", 1, "n"] if is_field else ["PEXPIRE", key, life_ms]
        commands = [self.command(), [self.chance.choice(["RENAME", "COPY"]), key, new],
                    [use, new, *words], [use, key, *words], ["PERSIST", new]]
        return [fill, expire, *atomic(self.run, self.chance, commands)]

    def group(self):
        chance, dice = self.chance, self.chance.random()
        if self.plan.edge and not self.prefix and chance.random() < self.edge_share:
            return self.at_the_edge()
        commands = [self.command() for _ in range(chance.choice([1, 2, 3, 6, 20]))]
        if dice < 0.07:
            watch = ["WATCH", self.key("*"), self.key("*")]
            return [watch, self.command(), self.command(), *multi(commands)]
        if dice < 0.35:
            commands = atomic(self.run, chance, commands)
        if dice < 0.12 and len(commands) == 1:   # a script in a transaction
            commands = multi([self.command(), *commands, self.command()])
        return commands

    def batch(self):
        return [request for _ in range(self.chance.choice([1, 1, 3, 10])) for request in self.group()]
