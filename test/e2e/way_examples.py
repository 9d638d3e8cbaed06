"""A good and a failing call of every command on keys, for every_way.py.

Calls are drawn from the grammar of test/differential, and tried on a single core until one does real
work. WRITTEN has the commands that the grammar lacks, or for which it draws no such call.
"""

import hashlib
import os
import sys
import time
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[1:1] = [os.path.dirname(HERE), os.path.join(HERE, "..", "differential")]

from grammar import KEY_POOLS, Grammar   # noqa: E402
from streams import FAMILIES, NEWER      # noqa: E402
from support.resp import plain           # noqa: E402

DRAWS_COUNT = 300
SCRIPT = "return {redis.call('GET',KEYS[1]),redis.call('STRLEN',KEYS[2])}"
SHA = hashlib.sha1(SCRIPT.encode()).hexdigest()
LIBRARY = ("#!lua name=ways\nredis.register_function{function_name='read',flags={'no-writes'},"
           f"callback=function(KEYS) {SCRIPT} end}}")

# What a key of each kind holds. The first kinds are named after ACL categories.
SAMPLES = {
    "list": ["RPUSH @ 1 2 1 0 10"],
    "set": ["SADD @ a b c 1"],
    "sortedset": ["ZADD @ 1 a 2 b 3 c"],
    "hash": ["HSET @ a 1 b 2 f1 3", "HPEXPIREAT @ 4500000000000 FIELDS 1 b"],
    "stream": ["XADD @ 1-1 f v", "XADD @ 1-2 f v", "XGROUP CREATE @ g1 0", "XCLAIM @ g1 alice 0 1-1 TIME 1 FORCE"],
    "array": ["ARINSERT @ a 1 2.5", "ARSET @ 9 b"],
    "geo": ["GEOADD @ 13.36 38.11 Palermo 15.08 37.5 Catania"],
    "hyperloglog": ["PFADD @ a b"],
    "string": ["SET @ 10 PXAT 4500000000000"],
    "single": ["SADD @ a"],
    "timed": ["SADD @ a b", "SPEXPIREAT @ 4500000000000 MEMBERS 1 b"],
    "json": ['JSON.SET @ $ {"a":[1,2],"n":2,"s":"x","t":true}'],
    "bloom": ["BF.ADD @ a"],
    "cuckoo": ["CF.INSERT @ ITEMS a a c", "CF.DEL @ c"],
    "cms": ["CMS.INITBYDIM @ 20 2", "CMS.INCRBY @ a 1"],
    "topk": ["TOPK.RESERVE @ 2 999 2 0.9", "TOPK.ADD @ a"],
    "tdigest": ["TDIGEST.CREATE @", "TDIGEST.ADD @ 1 2 3"],
    "suggestions": ["FT.SUGADD @ hello 1"],
    "series": ["TS.ADD @ 10 1.5 LABELS x 1", "TS.ADD @ 20 2"],
    "vectorset": ['VADD @ VALUES 2 1 0 a SETATTR {"n":1}'],
    "tree": ["REV.SET @ /a 1", "REV.LEASE @ GRANT 100000000"],
    "missing": [],
}

# "@kind" is a key, and "@kind*" a pattern that names it. way_layouts.py fills in the words with "%".
WRITTEN = f"""
bf.add @bloom b; bf.card @bloom; bf.debug @bloom; bf.exists @bloom a; bf.info @bloom; bf.insert @bloom ITEMS b
bf.madd @bloom a b; bf.mexists @bloom a b; bf.reserve @missing 0.01 10; bf.scandump @bloom 0
bf.loadchunk @missing 1 %chunk
cf.add @cuckoo b; cf.addnx @cuckoo b; cf.compact @cuckoo; cf.count @cuckoo a; cf.debug @cuckoo; cf.del @cuckoo a
cf.exists @cuckoo a; cf.info @cuckoo; cf.insert @cuckoo ITEMS b; cf.insertnx @cuckoo ITEMS a b; cf.mexists @cuckoo a b
cf.loadchunk @cuckoo 3 ab; cf.reserve @missing 10; cf.scandump @cuckoo 0
cms.incrby @cms b 2; cms.info @cms; cms.initbydim @missing 9 2; cms.initbyprob @missing 0.1 0.1; cms.query @cms a
cms.merge @cms 2 @cms @cms WEIGHTS 1 2; topk.add @topk b; topk.count @topk a; topk.incrby @topk b 2; topk.info @topk
topk.list @topk; topk.query @topk a; topk.reserve @missing 3; tdigest.add @tdigest 4; tdigest.byrank @tdigest 1
tdigest.byrevrank @tdigest 1; tdigest.cdf @tdigest 2; tdigest.create @missing; tdigest.info @tdigest; tdigest.max @tdigest
tdigest.merge @missing 2 @tdigest @tdigest; tdigest.min @tdigest; tdigest.quantile @tdigest 0.5; tdigest.rank @tdigest 2
tdigest.reset @tdigest; tdigest.revrank @tdigest 2; tdigest.trimmed_mean @tdigest 0 1
ft.sugadd @suggestions help 1; ft.sugdel @suggestions hello; ft.sugget @suggestions he; ft.suglen @suggestions
ts.add @series 30 3; ts.alter @series RETENTION 99; ts.create @missing; ts.decrby @series 1 TIMESTAMP 30; ts.del @series 0 10
ts.createrule @series @series AGGREGATION avg 10; ts.get @series; ts.incrby @series 1 TIMESTAMP 30; ts.info @series
ts.madd @series 30 3 @series 30 4; ts.nrange 2 @series @series - +; ts.nrevrange 2 @series @series - +
ts.deleterule @series @series; ts.range @series - + LATEST; ts.read @series - BLOCK 1 1; ts.revrange @series - +
vadd @vectorset VALUES 2 0 1 b; vcard @vectorset; vdim @vectorset; vemb @vectorset a; vgetattr @vectorset a
vinfo @vectorset; vismember @vectorset a; vlinks @vectorset a; vrandmember @vectorset; vrange @vectorset - +
vrem @vectorset a; vsetattr @vectorset a 1; vsim @vectorset VALUES 2 1 1 WITHSCORES FILTER .n
json.arrappend @json $.a 3; json.arrindex @json $.a 2; json.arrinsert @json $.a 0 3; json.arrlen @json $.a
json.arrpop @json $.a; json.arrtrim @json $.a 0 0; json.clear @json $.a; json.debug|memory @json; json.del @json $.a
json.forget @json; json.get @json $.a; json.merge @json $.n 3; json.mget @json @json @missing $.n
json.mset @json $.n 3 @missing $ 4; json.numincrby @json $.n 2; json.nummultby @json $.n 2; json.numpowby @json $.n 2
json.objkeys @json; json.objlen @json; json.resp @json; json.set @json $.n 3; json.strappend @json $.s "y"
json.strlen @json $.s; json.toggle @json $.t; json.type @json
rev.bump @tree; rev.check @tree /a %revision; rev.del @tree /a; rev.get @tree /a; rev.info @tree; rev.set @tree /b 2
rev.lease @tree REVOKE %lease; rev.limit @tree SIZE 100000; rev.lock @tree /l LEASE %lease; rev.watch @tree / AFTER %revision
eval %script 2 @string @string; eval_ro %script 2 @string @string; evalsha {SHA} 2 @string @string
evalsha_ro {SHA} 2 @string @string; fcall read 2 @string @string; fcall_ro read 2 @string @string
restore @missing 0 %payload; restore-asking @string 0 %payload REPLACE; migrate 127.0.0.1 %port @missing 0 1000
debug|digest-value @string @list; debug|object @string; object|freq @string; watch @string @list
object|idletime @string; pfdebug ENCODING @hyperloglog; pfmerge @missing @hyperloglog @hyperloglog; delifeq @string 10
georadiusbymember @geo Palermo 500 km STORE @missing; georadiusbymember_ro @geo Palermo 500 km
geosearchstore @missing @geo FROMMEMBER Palermo BYRADIUS 500 km; sdiff @set @single; zdiff 2 @sortedset @single
xreadgroup GROUP g1 bob STREAMS @stream @stream > >; xackdel @stream g1 IDS 1 1-1
spop @single; xadd @stream 2-1 f v; xclaim @stream g1 bob 0 1-1; xidmprecord @stream p i 1-1
zpopdue 2 @missing @sortedset; bzpopdue 0 2 @missing @sortedset COUNT 2
zmovedue @sortedset @list LEFT COUNT 2; bzmovedue @sortedset @list RIGHT 0
lmovem @list @list LEFT LEFT COUNT 3 OBO; blmovem @list @missing RIGHT LEFT 0 EXACTLY 2 BULK
zmove @sortedset @missing BYSCORE 1 2; bzmove @sortedset @sortedset MAX 0; zmovemember @sortedset @missing NX MEMBERS 2 a z
sunioncard 2 @set @single; sdiffcard 2 @set @single
saddex @timed PXAT 4500000000001 MEMBERS 2 a c; spersist @timed MEMBERS 1 b; sexpire @set 9999 MEMBERS 1 a
spexpire @timed 9999999 MEMBERS 1 a; sexpireat @set 4500000000 MEMBERS 1 a; spexpireat @timed 1 MEMBERS 1 b
sttl @timed MEMBERS 1 a; spttl @timed MEMBERS 1 a; sexpiretime @timed MEMBERS 2 a b; spexpiretime @timed MEMBERS 1 b
sort @list BY @string* GET @string* STORE @missing; sort_ro @list BY @string* GET @string*
mget @string @missing @list @string; exists @string @missing @list; touch @string @missing @list
"""

# Servers send these to each other or to themselves. They get one call, with made-up arguments.
INTERNAL = ("hints|", "site.")
REJECTED = "get @string more; rename @string @string more; nosuch @string"


class Key(NamedTuple):
    kind: str
    is_pattern: bool = False


class Example(NamedTuple):
    name: str                  # as in COMMAND: "get", "object|freq"
    words: tuple               # of bytes and Key
    traits: frozenset          # the command's flags and tips
    is_good: bool = True
    is_clocked: bool = False   # the clock enters the values that it leaves

    def keys(self):
        return [word for word in self.words if isinstance(word, Key)]

    def with_kinds(self, kinds):
        kinds = iter(kinds)
        return self._replace(words=tuple(word._replace(kind=next(kinds)) if isinstance(word, Key) else word
                                         for word in self.words))

    def __str__(self):
        return " ".join(f"@{word.kind}{'*' * word.is_pattern}" if isinstance(word, Key) else repr(word[:24])[2:-1]
                        for word in self.words)


class PlainKeys(Grammar):
    """No key can be mistaken for another word."""

    def key(self, kind="string"):
        return self.pick(KEY_POOLS[kind])


def commands_on_keys(client):
    """The rows of COMMAND, by name. Channels and cursors are routed like keys, but are none."""
    rows = [it for row in plain(client.call("COMMAND")) for it in row[9] or [row]]
    return {row[0].decode(): row for row in sorted(rows)
            if any(b"not_key" not in spec[spec.index(b"flags") + 1] for spec in row[8])}


def _parse(text):
    for line in filter(str.strip, text.replace("\n", ";").split(";")):
        name, *words = line.split()
        yield Example(name, (*name.encode().split(b"|"),
                             *(Key(it[1:].rstrip("*"), it.endswith("*")) if it[0] == "@" else it.encode()
                               for it in words)), frozenset())


def _drawn(client, name, row):
    first, *rest = name.upper().encode().split(b"|")
    draws = [family[first] for family, *_ in (*FAMILIES.values(), *NEWER.values()) if first in family]
    kind = next((it for it in SAMPLES if f"@{it}".encode() in row[6]), "string")
    for seed in range(DRAWS_COUNT if draws else 0):
        words = [first, *draws[0](PlainKeys(seed))]
        if len(words) > 16 or [it.upper() for it in words[1:1 + len(rest)]] != rest:
            continue
        keys = client.call("COMMAND", "GETKEYS", *words)
        if not keys.is_error():
            example = Example(name, tuple(Key(kind) if it in plain(keys) else it for it in words), frozenset())
            count = len(example.keys())
            yield example
            if b"write" in row[2]:
                others = [kind] * (count - 1)
                yield from map(example.with_kinds, (["missing", *others], [*others, "missing"], ["missing"] * count))


def _try(layout, example):
    """Its reply, and the digests of its keys before and after. Nothing blocks in a transaction."""
    call, = layout.prepare([(0, example)])
    digest = ("DEBUG", "DIGEST-VALUE", *call.keys)
    is_nested = example.name != "watch"
    before, *_, reply, after = layout.admin.pipeline(
        [digest, *([("MULTI",), call.words, ("EXEC",)] if is_nested else [("UNWATCH",)]), digest])
    return reply.value[0] if reply.kind == "*" else reply, before, after


def _best(layout, candidates, row):
    """The first that has several keys if it can, and changes or finds something; else the nearest to that."""
    has_several = len(row[8]) > 1 or row[3] != row[4] or b"movablekeys" in row[2]
    best, best_score = None, -1
    for example in candidates:
        reply, before, after = _try(layout, example)
        is_good = not reply.is_error() or example.name == "object|idletime"   # an LFU policy keeps no idle times
        if not is_good or (reply.value is None and b"blocking" in row[2]):
            continue
        works = before != after if b"write" in row[2] else bool(reply.value)
        score = 2 * works + (len(example.keys()) > 1 or not has_several)
        if score > best_score:
            best, best_score = example, score
        if score == 3:
            break
    return best


def _failing(layout, good):
    """The same call with a key of a wrong type, if the command minds that."""
    kinds = [key.kind for key in good.keys()]
    for at in reversed(range(len(kinds))):
        wrong = "single" if kinds[at] in ("string", "missing") else "string"
        example = good.with_kinds([*kinds[:at], wrong, *kinds[at + 1:]])._replace(is_good=False)
        if _try(layout, example)[0].is_error():
            return [example]
    return []


def _with_clocks(layout, examples):
    """Runs all of them twice, to see which leave other values at another time."""
    def digests():
        time.sleep(0.002)
        calls = layout.prepare(list(enumerate(examples)))
        return layout.admin.pipeline([it for call in calls for it in (call.words, ("DEBUG", "DIGEST-VALUE", *call.keys))])[1::2]

    clocked = [it._replace(is_clocked=first != second or it.name == "ts.createrule")   # its values have the names of keys
               for it, first, second in zip(examples, digests(), digests())]
    layout.ask([("UNWATCH",)])
    return clocked


def find(layout):
    """The examples that run, those that are refused before, and the names of commands without an example."""
    written = {it.name: it for it in _parse(WRITTEN)}
    examples, refused, lacking = [], list(_parse(REJECTED)), []
    for name, row in commands_on_keys(layout.admin).items():
        if name.startswith(INTERNAL):
            refused += _parse(f"{name} @string" + " 1" * (abs(row[1]) - 2 - name.count("|")))
        elif good := _best(layout, [written[name]] if name in written else _drawn(layout.admin, name, row), row):
            good = good._replace(traits=frozenset(it.decode() for it in row[2] + row[7]))
            examples += [good, *_failing(layout, good)]
        else:
            lacking.append(name)
    return _with_clocks(layout, examples), [it._replace(is_good=False) for it in refused], lacking
