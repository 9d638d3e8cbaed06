#!/usr/bin/python3
"""A model of the rules in modules/sites/README.md, for one key at two sites.

Messages and receipts are lost, repeated, late and reordered. Each direction is cut at times, the
clocks differ, and sites crash. In the end both must hold the same, only counters may have a hint,
and pure counters and sets must be exact. Then each rule is left out, and a run must fail.

    sites.py [RUNS]
"""

import copy
import dataclasses
import random
import sys

TICKET, KEEP, PART = 30, 60, 2
NEVER, OLD, SECOND = 0, 1, 1000  # a stamp is time * SECOND + count * 2 + site
FOREVER = 10**9
RULES = "later floor sums resend clash keep ticket revive deleted create strict weak draft early".split()
STRING = ("string", "")


@dataclasses.dataclass
class Cell:
    stamp: int = NEVER
    base: int | None = None
    sums: dict = dataclasses.field(default_factory=dict)  # by site: (stamp, born, total)

    def total(self):
        return sum(total for _, _, total in self.sums.values())

    def value(self):
        return (self.base or 0) + self.total() if self.sums else self.base

    def above(self, floor):
        sums = {site: s for site, s in self.sums.items() if s[1] >= max(floor, self.stamp)}
        return Cell(self.stamp, self.base, sums) if self.stamp >= floor else Cell(sums=sums)

    def newest(self):
        return max([self.stamp] + [s[0] for s in self.sums.values()])


@dataclasses.dataclass
class Head:
    top: int
    end_stamp: int
    end_echo: int = NEVER  # no receipt below it confirms the deadline
    floor: int = NEVER
    deleted: int = NEVER  # an unconfirmed DEL
    expiry: tuple = ()  # of an unconfirmed floor: the deadline, and its stamp if unconfirmed
    sends_floor: bool = False
    sends_end: bool = False
    ends_parts: bool = False  # all parts of the whole value are confirmed
    draft_floor: int = NEVER  # of the value whose parts are arriving
    cursor: tuple | None = None  # of the whole value
    step: int = 0
    time: int = 0


class Site:
    def __init__(self, number, without):
        self.number, self.without, self.now = number, without, 0
        self.data, self.end, self.head, self.draft = {}, FOREVER, None, {}
        self.records, self.unsent, self.echoes = {}, set(), {}  # by name: (stamp, sums, time)

    def has_work(self):
        head = self.head
        return head and (self.unsent or head.sends_end or head.cursor is not None or head.ends_parts)

    def tick(self, now):
        self.now, keep = now, 0 if self.without == "keep" else KEEP
        for name, (_, sums, time) in list(self.records.items()):
            if not sums and name not in self.unsent and now > time + keep:
                del self.records[name]
        if self.head and not self.has_work() and not self.head.draft_floor and now > self.head.time + keep:
            self.head, self.end = None, self.end if self.data else FOREVER
        self.expire()

    def open(self):
        if not self.head:
            self.head = Head((self.now - KEEP // 2) * SECOND, OLD if self.data else NEVER)
        self.head.time = self.now
        return self.head

    def after(self, stamp):
        stamp += 1 + (stamp % 2 == self.number)
        self.head.top = max(self.head.top, stamp)
        return stamp

    def stamp(self, time):
        return self.after(max(self.head.top, time * SECOND - 1))

    def load(self, name):
        """What the value still holds from below the floor counts as written at the floor."""
        value, floor = self.data.get(name), self.head.floor
        stamp, sums, _ = self.records.get(name, (NEVER if value is None else OLD, {}, 0))
        cell = Cell(stamp, None, sums).above(floor)
        if value is not None:
            cell.base = value - cell.total()
            if (cell.stamp, cell.sums) != (stamp, sums):
                cell.stamp = floor
        return cell

    def store(self, name, cell):
        self.records[name], self.data[name] = (cell.stamp, cell.sums, self.now), cell.value()
        if cell.value() is None:
            del self.data[name]

    def set_floor(self, floor, is_own=True):
        head = self.head
        head.floor, head.expiry, head.step = floor, (), head.step + 1
        head.sends_floor, head.cursor = is_own, () if is_own else None
        head.ends_parts, head.draft_floor, self.draft = False, NEVER, {}

    def replace(self, floor, data):
        self.data, self.records, self.unsent = data, {}, set()
        self.set_floor(floor)

    def set_end(self, end, stamp):
        self.end, self.head.end_stamp, self.head.sends_end = end, stamp, True

    def expire(self):
        if self.data and self.end <= self.now:
            head = self.open()
            self.replace(self.stamp(self.end), {})
            head.expiry = (self.end, head.end_stamp if head.sends_end else NEVER)

    def adopt(self):
        if self.data and self.open().cursor is None and not self.head.ends_parts:
            self.head.cursor, self.head.step = (), self.head.step + 1

    def create(self, stamp):
        """A new key removes only the deadline that this site has known."""
        head, has_known, self.end = self.head, self.end != FOREVER, FOREVER
        known = head.end_stamp if head.end_stamp > OLD else head.floor
        if self.without == "weak":
            self.set_end(FOREVER, stamp)
        elif has_known and self.without != "create":
            self.set_end(FOREVER, self.after(known) if known else stamp)
            head.end_echo = stamp
        head.end_stamp = max(head.end_stamp, OLD)

    def write(self, verb, name=STRING, value=None):
        head = self.open()
        stamp = self.stamp(self.now)
        if verb == "set":
            self.replace(stamp, {STRING: value})
            self.set_end(FOREVER, stamp)
        elif verb == "del" and self.data:
            self.replace(stamp, {})
            head.deleted = NEVER if self.without == "deleted" else stamp
        elif verb == "expire" and self.data:
            self.set_end(self.now + value, stamp)
        elif verb in ("put", "incr") and all(kind == name[0] for kind, _ in self.data):
            if not self.data:
                self.create(stamp)
            cell = self.load(name) if verb == "incr" else Cell(stamp, value)
            if verb == "incr":
                _, born, total = cell.sums.get(self.number, (0, stamp, 0))
                cell.sums[self.number] = (stamp, born, total + 1)
            self.store(name, cell)
            self.unsent.add(name)

    def read(self):
        head, cursor, names = copy.copy(self.head), None, sorted(self.unsent)[:PART]
        if head.cursor is not None:
            rest = sorted(name for name in self.data if name >= head.cursor)
            names, cursor = rest[:PART], rest[PART] if rest[PART:] else None
        is_part = head.cursor is not None and (head.cursor, cursor) != ((), None)
        is_over = not self.data and not head.sends_end  # its deadline
        return head, self.end, {name: self.load(name) for name in names}, cursor, is_part, is_over

    def swap(self, floor):
        """The draft replaces the value. Later cells survive."""
        head = self.head
        survivors = {name: self.load(name).above(floor) for name in self.records}
        if self.without != "floor":
            self.data, self.records = self.draft if head.draft_floor == floor else {}, {}
        self.unsent &= {name for name, cell in survivors.items() if cell.newest()}
        self.set_floor(floor, is_own=False)
        head.deleted = NEVER
        return {name: cell for name, cell in survivors.items() if cell.newest()}

    def merge_floor(self, other, is_part):
        head = self.head
        if other.expiry and self.data and self.without != "revive" and not head.draft_floor:
            end, end_stamp = other.expiry
            if self.end > end and head.end_stamp >= end_stamp and head.floor >= other.deleted:
                self.set_floor(self.after(other.floor))
                return {}
        if not is_part or self.without == "draft":
            return self.swap(other.floor)
        if head.draft_floor != other.floor:
            head.draft_floor, self.draft = other.floor, {}
        return {}

    def merge_end(self, other, end, cells, is_over):
        head = self.head
        live_top = max([cell.newest() for cell in cells.values() if cell.value() is not None], default=NEVER)
        yields = self.number == 1 and other.end_stamp == head.end_stamp == OLD
        if head.expiry and other.end_stamp >= head.expiry[1]:
            head.expiry = (head.expiry[0], NEVER)
        if (other.end_stamp > head.end_stamp or yields) and not is_over:
            self.end, head.end_stamp, head.sends_end = end, other.end_stamp, False
        elif (other.end_stamp, end) == (head.end_stamp, self.end):
            head.sends_end = False
        elif not self.data and not head.sends_end and end == FOREVER and live_top > head.end_stamp:
            self.end = FOREVER

    def merge_cell(self, name, theirs):
        head, ours = self.head, self.load(name)
        later = theirs if theirs.stamp > ours.stamp or self.without == "later" else ours
        sums = dict(sorted([*ours.sums.items(), *theirs.sums.items()]))
        sums = theirs.sums if self.without == "sums" else sums
        cell = Cell(later.stamp, later.base, sums).above(head.floor)
        if cell.value() is None or all(kind == name[0] for kind, _ in self.data):
            self.store(name, cell)
            if cell != ours and (head.cursor is not None or head.ends_parts):  # for the other's draft
                self.unsent.add(name)
                self.echoes[name] = self.after(head.top)
        elif self.without != "clash":
            self.set_floor(self.stamp(self.now))
            self.set_end(self.end, head.floor)

    def merge(self, message):
        """Returns whether it may be confirmed."""
        (other, end, cells, _, is_part, is_over), head, survivors = message, self.open(), {}
        floor = other.floor if other.sends_floor else NEVER
        head.top = max(head.top, floor, other.end_stamp, *(c.newest() for c in cells.values()))
        if floor > head.deleted:
            head.deleted = NEVER
        if floor > head.floor and floor >= head.draft_floor:
            survivors = self.merge_floor(other, is_part)
        if other.floor == head.draft_floor != NEVER and not is_part and (other.ends_parts or other.cursor == ()):
            survivors = self.swap(other.floor)
        is_early = head.expiry and not other.expiry and end > head.expiry[0] and other.end_stamp >= max(head.expiry[1], OLD)
        self.merge_end(other, end, cells, is_over)
        if is_part and other.floor == head.draft_floor != NEVER:
            self.draft.update({name: cell.base for name, cell in cells.items() if cell.stamp and cell.base is not None})
            cells = {}
        for name, theirs in [*cells.items(), *survivors.items()]:
            self.merge_cell(name, theirs.above(head.draft_floor))
        head.end_stamp = max(head.end_stamp, OLD if self.data else NEVER)
        if self.data and self.end != end:
            head.sends_end, head.end_echo = True, self.after(head.top)
        self.expire()
        return not is_early or self.without == "early"

    def confirm(self, message):
        (sent, _, cells, cursor, is_part, _), head = message, self.open()
        for name in set() if is_part else cells.keys() & self.records.keys():
            cell = self.load(name)
            if max(cell.newest(), self.echoes.get(name, NEVER)) <= sent.top or self.without == "resend":
                self.unsent.discard(name)
            self.store(name, cell)
        head.sends_end &= max(head.end_stamp, head.end_echo) > sent.top
        if sent.step == head.step:
            head.sends_floor, head.expiry, head.deleted = False, (), NEVER
            head.cursor, head.ends_parts, head.step = cursor, is_part and cursor is None, head.step + 1


def draw_write(chance, mix, step):
    verb, field, number = chance.choice(mix), chance.choice("abcde"), chance.randrange(1, 150)
    return {
        "add": ("put", ("set", str(step)), 1),
        "hincrby": ("incr", ("hash", field)),
        "hash": ("put", ("hash", field), chance.choice([None, number])),
        "member": ("put", ("set", field), chance.choice([None, 1])),
    }.get(verb, (verb, STRING, number))


MIXES = [
    ["incr"],
    ["add"],
    ["hincrby"],
    ["incr", "incr", "expire", "set"],
    ["member", "member", "expire"],
    ["hash", "hash", "hincrby", "hincrby", "del", "expire"],
    ["set", "del", "incr", "hash", "hincrby", "member", "member", "expire"],
]


class Run:
    def __init__(self, seed, without):
        self.chance, self.without = random.Random(seed), without
        self.sites, self.is_up = [Site(0, without), Site(1, without)], [True, True]
        self.now, self.skew = 1000, self.chance.randrange(-10, 11)
        self.mix, self.network, self.stuck = self.chance.choice(MIXES), [], []
        self.writes, self.undo = [0, 0], [[], []]  # undo: the states that a crash can go back to
        if "hincrby" in self.mix:  # data from before the link
            self.sites[0].data, self.writes[0] = {("hash", field): 1 for field in "abcde"}, 5

    def note(self, i):
        if self.chance.random() < 0.3:
            self.undo[i].append((copy.deepcopy(self.sites[i]), self.writes[i]))

    def commit(self, i):
        if self.without != "strict":
            self.undo[i] = []

    def act(self, i, step, is_calm):
        chance = self.chance
        if not is_calm and self.undo[i] and chance.random() < 0.1:
            self.sites[i], self.writes[i] = chance.choice(self.undo[i])
            self.undo[i] = []
            self.network = [m for m in self.network if m[:2] != ("confirm", i)]
        site = self.sites[i]
        site.tick(self.now + i * self.skew)
        if not is_calm and chance.random() < 0.2:
            self.note(i)
            site.write(*draw_write(chance, self.mix, (step, i)))
            self.writes[i] += 1
        if i == 0 and (step == 0 or not is_calm and chance.random() < 0.02):
            site.adopt()
        self.is_up[i] ^= chance.random() < 0.08
        if site.has_work() and (is_calm or self.is_up[i] and chance.random() < 0.6):
            self.commit(i)
            self.network.append(("merge", 1 - i, site.read(), self.now + TICKET))

    def deliver(self, is_calm):
        self.chance.shuffle(self.network)
        arriving, self.network = self.network, []
        for packet in arriving:
            verb, to, message, ticket = packet
            luck = 0 if is_calm else self.chance.random()
            if 0.35 < luck < 0.85:
                (self.network if luck < 0.75 else self.stuck).append(packet)
            if luck >= 0.45 or self.now >= ticket and self.without != "ticket":
                continue
            if verb == "merge":
                if self.sites[to].merge(message):
                    self.network.append(("confirm", 1 - to, message, ticket))
                self.commit(to)
            elif self.sites[to].has_work():
                self.note(to)
                self.sites[to].confirm(message)

    def ends_well(self):
        for step in range(-self.chance.randrange(10, 120), 90):  # calm from step 0 on
            self.now += 10 if step >= 0 else self.chance.choice([0, 1, 1, 3, 10, 40])
            for i in 0, 1:
                self.act(i, step, step >= 0)
            if step == 0 or self.chance.random() < 0.03:
                self.network, self.stuck = self.network + self.stuck, []
            self.deliver(step >= 0)
        a, b = self.sites
        is_settled = all(not s.head and all(r[1] for r in s.records.values()) for s in (a, b))
        is_exact = len(self.mix) > 1 or sum(a.data.values()) == sum(self.writes)
        return a.data == b.data and is_settled and is_exact


def send(sender, receiver):
    if sender.has_work() and receiver.merge(message := sender.read()):
        sender.confirm(message)


def story(without, *steps):
    """The sites after steps of (time, site, write...). A step without a write sends one message,
    and one without a site heals the cut."""
    sites = [Site(0, without), Site(1, without)]
    for time, *write in steps:
        for site in sites:
            site.tick(1000 + time)
        if write[1:]:
            sites[write[0]].write(*write[1:])
        for number in [] if write[1:] else write or [0, 1] * 8:
            send(sites[number], sites[1 - number])
    return sites


def first_failure(runs, without):
    def values(*sites):
        return [site.data.get(STRING) for site in sites]

    start = [(0, 0, "incr"), (0, 0, "expire", STRING, 100), (1,)]
    renew = (90, 1, "expire", STRING, 500)
    recreate = [(80, 0, "del"), (81, 0, "incr"), (81, 0, "expire", STRING, 5)]
    replace = [(2, 0, "del"), *((2, 0, "put", ("set", name), 1) for name in "abcde")]
    for name, steps, holds in [
        ("a renewed session lives", [renew, (300,)], lambda *s: values(*s) == [1, 1]),
        ("a deleted session stays deleted", [*recreate, renew, (300,)], lambda *s: values(*s) == [None, None]),
        ("a new window counts both sites", [(101, 0, "incr"), (102, 1, "incr"), (103,)], lambda *s: values(*s) == [2, 2]),
        ("a new key keeps the other's deadline", [(300,), (400, 0, "incr"), (400, 0, "expire", STRING, 50), (401, 1, "incr"), (402,)],
         lambda *s: [site.end for site in s] == [1450, 1450]),
        ("a reader sees no part", [*replace, (3, 0), (3, 0)], lambda _, b: values(b) == [1]),
        ("a confirmed renewal is stored", [renew, (300, 1)], lambda a, b: b.has_work() or a.data),
    ]:
        if not holds(*story(without, *start, *steps)):
            return name
    return next((f"seed {n}" for n in range(runs) if not Run(n, without).ends_well()), None)


def main():
    runs = int(sys.argv[1]) if sys.argv[1:] else 500
    if failure := first_failure(runs, None):
        sys.exit(f"the model fails: {failure}")
    print(f"{runs} runs end well")
    for rule in RULES:
        if not (failure := first_failure(2000, rule)):
            sys.exit(f"nothing fails without the rule '{rule}'")
        print(f"without '{rule}', this fails: {failure}")


if __name__ == "__main__":
    main()
