"""Time series as plain dictionaries, and random commands for them. Replies are those of RESP2."""

import math
import statistics

NAN = math.nan
POLICIES = {"first": lambda old, new: old, "last": lambda old, new: new, "min": min, "max": max,
            "sum": lambda old, new: old + new, "block": None}
OF_VALUES = {
    "avg": statistics.fmean, "min": min, "max": max, "range": lambda it: max(it) - min(it),
    "std.p": statistics.pstdev, "var.p": statistics.pvariance,
    "std.s": lambda it: statistics.stdev(it) if it[1:] else 0,
    "var.s": lambda it: statistics.variance(it) if it[1:] else 0,
    "sum": sum, "count": len, "first": lambda it: it[0], "last": lambda it: it[-1]}
AGGREGATORS = [*OF_VALUES, "countnan", "countall", "twa"]
REDUCERS = [it for it in AGGREGATORS if it not in ("first", "last", "twa")]


class Refused(Exception):
    pass


def aggregate(name, values):
    numbers = [it for it in values if not math.isnan(it)]
    if name in ("countnan", "countall"):
        return len(values) - len(numbers) * (name == "countnan")
    return OF_VALUES[name](numbers) if numbers or name in ("sum", "count") else NAN


def has_any(name, values):
    return any(name == "countall" or math.isnan(it) == (name == "countnan") for it in values)


def weighted(line, begin, end):
    """The mean height of the line through these samples, where it is between the two times."""
    area = width = 0
    for (t0, v0), (t1, v1) in zip(line, line[1:]):
        low, high = max(t0, begin), min(t1, end)
        if low < high:
            area += (v0 + (v1 - v0) * ((low + high) / 2 - t0) / (t1 - t0)) * (high - low)
            width += high - low
        elif t0 < begin == end < t1:
            return v0 + (v1 - v0) * (begin - t0) / (t1 - t0)
    return area / width if width else dict(line).get(begin, next((v for t, v in line if begin <= t <= end), NAN))


def buckets(samples, begin, end, names, duration, align=0, empty=False, stamp=0):
    line = [it for it in samples if not math.isnan(it[1])]
    found = {}
    for time, value in samples:
        found.setdefault(time - (time - align) % duration, []).extend([value] * (begin <= time <= end))
    for start in range(min(found), max(found) + 1, duration) if empty and found else sorted(found):
        values, low, high = found.get(start, []), max(start, begin), min(start + duration - 1, end)
        if low > high or not (empty or any(has_any(it, values) for it in names)):
            continue
        row = [max(start + stamp, 0)]
        for name in names:
            if name == "twa":
                is_spanned = has_any(name, values) or (line and line[0][0] < low and line[-1][0] > high)
                row.append(weighted(line, low, min(start + duration, end)) if is_spanned else NAN)
            elif name == "last" and not has_any(name, values):
                row.append(next((v for t, v in reversed(line) if t < low), NAN))
            else:
                row.append(aggregate(name, values))
        yield row


class Rule:
    def __init__(self, source, target, name, duration, align):
        self.source, self.target, self.name, self.duration, self.align = source, target, name, duration, align
        self.since = source.last() + 1
        self.open = self.start(source.last()) if source.samples else None

    def start(self, time):
        return time - (time - self.align) % self.duration

    def row(self, start):
        samples = [it for it in self.source.sorted() if it[0] >= self.since]
        rows = buckets(samples, max(start, 0), start + self.duration, [self.name], self.duration, self.align)
        return next((it for it in rows if it[0] == max(start, 0)), None)

    def deliver(self, start):
        if (row := self.row(start)) is None:
            self.target.samples.pop(max(start, 0), None)
        elif row[0] >= self.target.floor():
            self.target.put(*row)

    def added(self, time, last_before):
        start = self.start(time)
        is_closing = self.open is not None and start > self.open and last_before >= max(self.since, self.open)
        if time < self.since:
            self.since = max(start, 0)
        if is_closing or (self.open is not None and start < self.open):
            self.deliver(min(start, self.open))
        self.open = start if self.open is None else max(start, self.open)


class Series:
    def __init__(self, retention, policy, labels):
        self.retention, self.policy, self.labels = retention, policy, labels
        self.samples = {}

    def last(self):
        return max(self.samples, default=-1)

    def floor(self):
        return self.last() - self.retention if self.retention else 0

    def sorted(self):
        return sorted(self.samples.items())

    def put(self, time, value):
        self.samples[time] = value
        if self.retention:
            floor = self.floor()
            self.samples = {t: v for t, v in self.samples.items() if t >= floor}


class Model:
    """Each draw_ method returns a command, and its reply or Refused. It changes the model as the command does."""

    def __init__(self, chance, keys):
        self.chance, self.keys, self.all, self.rules = chance, keys, {}, []

    def draw(self):
        draws = {self.draw_create: 4, self.draw_add: 20, self.draw_madd: 8, self.draw_fill: 1, self.draw_incrby: 3,
                 self.draw_del: 2, self.draw_drop: 0.4, self.draw_rule: 3, self.draw_labels: 1, self.draw_get: 4,
                 self.draw_range: 16, self.draw_mrange: 4, self.draw_index: 1}
        return self.chance.choices(list(draws), list(draws.values()))[0](self.chance.choice(self.keys))

    def time(self, key):
        last = self.all[key].last() if key in self.all else 0
        return max(0, self.chance.choice([last + self.chance.randrange(1, 40)] * 4 + [
            last, last - self.chance.randrange(60), self.chance.randrange(last + 2)]))

    def value(self):
        return NAN if self.chance.random() < 0.03 else self.chance.randrange(-40, 400) / 4

    def labels(self):
        return {name: self.chance.choice("abc") for name in self.chance.sample("xyz", self.chance.randrange(4))}

    def add(self, key, time, value, policy=None):
        if (series := self.all.get(key)) is None or time < series.floor():
            return Refused
        if time in series.samples:
            policy, old = policy or series.policy, series.samples[time]
            if policy == "block" or (policy in ("min", "max", "sum") and math.isnan(old) != math.isnan(value)):
                return Refused
            value = POLICIES[policy](old, value)
        last = series.last()
        series.put(time, value)
        for rule in self.rules:
            if rule.source is series:
                rule.added(time, last)
        return time

    def draw_create(self, key):
        """Sources have no retention: their late samples would depend on what a rule still keeps."""
        series = Series(self.chance.choice([0, 300, 3000]) * (self.keys.index(key) % 2),
                        self.chance.choice(list(POLICIES)), self.labels())
        words = ["TS.CREATE", key, "RETENTION", series.retention, "DUPLICATE_POLICY", series.policy,
                 "ENCODING", self.chance.choice(["COMPRESSED"] * 4 + ["UNCOMPRESSED"]),
                 "LABELS", *sum(series.labels.items(), ())]
        return words, "OK" if self.all.setdefault(key, series) is series else Refused

    def draw_add(self, key):
        time, value, policy = self.time(key), self.value(), self.chance.choice([None, None, *POLICIES])
        self.all.setdefault(key, Series(0, "block", {}))
        return ["TS.ADD", key, time, value, *["ON_DUPLICATE", policy] * bool(policy)], self.add(key, time, value, policy)

    def draw_madd(self, _):
        """Rules deliver once, behind all samples. So one has no target beside its source, nor a key twice."""
        keys = [it for it in self.chance.sample(self.keys, 4) if not any(self.all.get(it) is r.target for r in self.rules)]
        samples = [(key, self.time(key), self.value()) for key in keys]
        return ["TS.MADD", *sum(samples, ())], [self.add(*it) for it in samples] or Refused

    def draw_fill(self, key):
        first, step = self.all[key].last() + 1 if key in self.all else 0, self.chance.randrange(1, 4)
        has_rules = any(rule.source is self.all.get(key) for rule in self.rules)
        samples = [(key, first + i * step, self.value()) for i in range(40 if has_rules else self.chance.choice([40, 600]))]
        return ["TS.MADD", *sum(samples, ())], [self.add(*it) for it in samples]

    def draw_incrby(self, key):
        time, amount, sign = self.time(key), self.chance.randrange(9) / 2, self.chance.choice([1, -1])
        series = self.all.setdefault(key, Series(0, "block", {}))
        value = series.samples.get(series.last(), 0) + sign * amount
        return (["TS.INCRBY" if sign > 0 else "TS.DECRBY", key, amount, "TIMESTAMP", time],
                Refused if time < series.last() or math.isnan(value) else self.add(key, time, value, "last"))

    def draw_del(self, key):
        begin = self.time(key)
        end = begin + self.chance.choice([0, 9, 90, 900])
        if (series := self.all.get(key)) is None:
            return ["TS.DEL", key, begin, end], Refused
        gone = sorted(it for it in series.samples if begin <= it <= end)
        for time in gone:
            del series.samples[time]
        for rule in (it for it in self.rules if it.source is series and gone and gone[-1] >= it.since):
            first, last = rule.start(max(gone[0], rule.since)), min(rule.start(gone[-1]), rule.open - rule.duration)
            for time in [it for it in rule.target.samples if first <= last and first <= it <= max(last, 0)]:
                del rule.target.samples[time]
            for start in sorted({first, last}) if first <= last else ():
                rule.deliver(start)
        return ["TS.DEL", key, begin, end], len(gone)

    def draw_drop(self, key):
        series = self.all.pop(key, None)
        self.rules = [it for it in self.rules if series not in (it.source, it.target)]
        return ["DEL", key], int(series is not None)

    def draw_rule(self, _):
        keys = self.chance.choice(self.keys[::2]), self.chance.choice(self.keys)
        source, target = map(self.all.get, keys)
        if old := [it for it in self.rules if (it.source, it.target) == (source, target)]:
            self.rules.remove(*old)
            return ["TS.DELETERULE", *keys], "OK"
        settings = self.chance.choice(AGGREGATORS), self.chance.choice([7, 50, 400]), self.chance.choice([0, 0, 33])
        is_good = source and target and source is not target and not any(
            it.target in (source, target) or it.source is target for it in self.rules)
        self.rules += [Rule(source, target, *settings)] if is_good else []
        return ["TS.CREATERULE", *keys, "AGGREGATION", *settings], "OK" if is_good else Refused

    def draw_labels(self, key):
        labels = self.labels()
        if key in self.all:
            self.all[key].labels = labels
        return ["TS.ALTER", key, "LABELS", *sum(labels.items(), ())], "OK" if key in self.all else Refused

    def samples(self, key, latest):
        series = self.all[key]
        rows = [it.row(it.open) for it in self.rules if latest and it.target is series and it.open is not None]
        return series.sorted() + [tuple(it) for it in rows if it and it[0] > series.last()]

    def draw_get(self, key):
        latest = self.chance.random() < 0.5
        return (["TS.GET", key, *["LATEST"] * latest],
                list(([()] + self.samples(key, latest))[-1]) if key in self.all else Refused)

    def query(self, key, aggregators_max):
        """The words of a range, and the function that answers it for a key."""
        pick, maybe = self.chance.choice, lambda share: self.chance.random() < share
        begin, end = sorted([pick([0, self.time(key)]), pick([10 ** 9, self.time(key)])])
        latest, count, is_reversed = maybe(0.3), pick([None, None, 1, 7]), maybe(0.4)
        times = [self.time(key) for _ in range(20 * maybe(0.1))]
        bounds = sorted(self.chance.sample(range(-20, 120), 2)) if maybe(0.15) else []
        names = self.chance.sample(AGGREGATORS, self.chance.randint(1, aggregators_max)) if maybe(0.7) else []
        duration, align, empty, stamp = pick([3, 50, 1500]), pick([0, 0, 11]), maybe(0.3), pick("-~+")
        words = [begin, end, *["LATEST"] * latest, *["FILTER_BY_TS", *times] * bool(times),
                 *["FILTER_BY_VALUE", *bounds] * bool(bounds), *["COUNT", count] * bool(count),
                 *["ALIGN", align, "AGGREGATION", ",".join(names), duration, "BUCKETTIMESTAMP", stamp,
                   *["EMPTY"] * empty] * bool(names)]

        def answer(of):
            samples = [(t, v) for t, v in self.samples(of, latest)
                       if (not times or t in times) and (not bounds or bounds[0] <= v <= bounds[1])]
            rows = ([*buckets(samples, begin, end, names, duration, align, empty, duration * "-~+".index(stamp) // 2)]
                    if names else [list(it) for it in samples if begin <= it[0] <= end])
            return (rows[::-1] if is_reversed else rows)[:count]
        return "REVRANGE" if is_reversed else "RANGE", words, answer, count

    def draw_range(self, key):
        name, words, answer, _ = self.query(key, 3)
        return [f"TS.{name}", key, *words], answer(key) if key in self.all else Refused

    def filter(self):
        tests = {"x=a": lambda it: it.get("x") == "a", "y=(a,b)": lambda it: it.get("y") in ("a", "b"),
                 "z=": lambda it: "z" not in it, "z!=": lambda it: "z" in it, "x!=b": lambda it: it.get("x") != "b",
                 "z!=(a,c)": lambda it: it.get("z") not in ("a", "c")}
        words = [self.chance.choice(list(tests)[:2]), *self.chance.sample(list(tests), self.chance.randrange(2))]
        return words, sorted(key for key, it in self.all.items() if all(tests[word](it.labels) for word in words))

    def draw_index(self, _):
        words, keys = self.filter()
        return ["TS.QUERYINDEX", *words], keys

    def draw_mrange(self, key):
        (name, words, answer, count), (filters, keys) = self.query(key, 1), self.filter()
        words = [f"TS.M{name}", *words, "FILTER", *filters]
        if self.chance.random() < 0.5:
            return words, [[it, [], answer(it)] for it in keys]
        reducer, groups = self.chance.choice(REDUCERS), {}
        for it in (it for it in keys if "z" in self.all[it].labels):
            group = groups.setdefault(f"z={self.all[it].labels['z']}", {})
            for time, value in answer(it):
                group.setdefault(time, []).append(value)
        return [*words, "GROUPBY", "z", "REDUCE", reducer], [
            [label, [], [[time, NAN if reducer == "sum" and not has_any("sum", values) else aggregate(reducer, values)]
                         for time, values in sorted(group.items(), reverse=name == "REVRANGE")][:count]]
            for label, group in sorted(groups.items())]


def agrees(reply, expected):
    """A reply of support.resp beside one of the model."""
    if expected is Refused or reply.is_error():
        return expected is Refused and reply.is_error()
    if isinstance(expected, list):
        return reply.kind == "*" and len(reply.value) == len(expected) and all(map(agrees, reply.value, expected))
    if isinstance(expected, str):
        return reply.value == expected.encode()
    value = float(reply.value)
    return math.isnan(expected) if math.isnan(value) else math.isclose(value, expected, rel_tol=1e-9, abs_tol=1e-6)
