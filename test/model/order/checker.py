"""Judges a history. It sees no numbers, queues, epochs or logs.

Each read names the version that it saw, and each write the one that it replaced. So each promise
is a set of edges between commands, and one serial order keeps all promises if they have no cycle
(Adya, "Weak Consistency", MIT 1999).
"""

import collections

from commands import (BOUND, CHANGES, KEYS, LISTENER, RAN, REFUSED, TIMED_OUT, UNKNOWN, effect,
                      first_deadline, is_forbidden)

DEADLOCK = "a command is never answered"
TORN = "a command ran in part"
NOT_SERIAL = "there is no serial order"
REAL_TIME = "the order is against real time"
PIPELINE = "the order is against a pipeline"
RIGHTS = "a command is wrongly admitted or refused"
CLOCK = "a key expires at the wrong time"
CRASH_TORN = "a crash keeps part of a command"
CRASH_GAP = "a crash keeps a write, but not what it has read"
CRASH_PREFIX = "a crash keeps no prefix"
CRASH_LOSS = "a crash loses what a client was told"
EVENTS = "events are lost or out of order"
STALE_CACHE = "an invalidation comes before the value that it is for"
PASSED = "a blocked client is passed over"
UNBOUNDED = "a connection has too much waiting"
HELD_UP = "a command on free keys waits"


class Checker:
    def __init__(self, history):
        self.history, self.commands = history, history.commands
        self.by_id = {command.id: command for command in self.commands}
        self.writers = [command for command in self.commands if command.writes]
        self.successors = {(key, command.seen[key].version): command
                           for command in self.writers for key in command.writes}
        self.before = dict.fromkeys(self.commands, 0)  # bits: the ids that must come earlier

    def symptom(self):
        """Returns the first promise that is broken, or None."""
        if any(command.answered is None for command in self.commands):
            return DEADLOCK
        if not all(map(self.is_whole, self.commands)):
            return TORN
        if any(m.outcome == REFUSED and not is_forbidden(m, m.keys, m.view) for m in self.commands):
            return RIGHTS
        if len(self.successors) < sum(len(command.writes) for command in self.writers):
            return NOT_SERIAL
        for symptom, edges in ((NOT_SERIAL, self.data_edges), (PIPELINE, self.pipeline_edges),
                               (REAL_TIME, self.real_time_edges), (RIGHTS, self.view_edges),
                               (CLOCK, self.clock_edges)):
            if not self.can_add(edges()):
                return symptom
        return (self.expiry_symptom() or self.crash_symptom() or self.event_symptom()
                or self.waiting_symptom())

    def is_whole(self, command):
        if command.outcome != RAN:
            return command.outcome == UNKNOWN or not command.writes
        return self.has_all(command, command.writes)

    def has_all(self, command, keys):
        return set(command.seen) == set(command.claimed) and set(keys) == set(
            effect(command, command.seen, command.time, command.view))

    # ---- one serial order ----

    def can_add(self, edges):
        for earlier, later in edges:
            if earlier is not later:
                self.before[later] |= 1 << earlier.id
        left, placed = self.commands, 0
        while left:
            rest = []
            for command in left:
                if self.before[command] & ~placed:
                    rest.append(command)
                else:
                    placed |= 1 << command.id
            if len(rest) == len(left):
                return False
            left = rest
        return True

    def data_edges(self):
        for command in self.commands:
            for key, seen in command.seen.items():
                if seen.version:
                    yield self.by_id[seen.version], command
                if successor := self.successors.get((key, seen.version)):
                    yield command, successor

    def pipeline_edges(self):
        return ((a, b) for a, b in zip(self.commands, self.commands[1:])
                if a.connection is not None and a.connection == b.connection)

    def real_time_edges(self):
        return ((a, b) for a in self.commands if a.outcome != UNKNOWN
                for b in self.commands if a.answered < b.sent)

    def view_edges(self):
        """A command follows the changes that refuse it, and precedes those that would have."""
        for change in (command for command in self.commands if command.kind in CHANGES):
            for command in self.commands:
                if command.connection is None or command.view is None:
                    continue
                if is_forbidden(command, command.claimed or command.keys, (change,)):
                    if command.outcome == RAN:
                        yield command, change
                    elif command.outcome == REFUSED and change in command.view:
                        yield change, command

    def clock_edges(self):
        timed = [command for command in self.commands if command.seen]
        return ((a, b) for a in timed for b in timed if a.time < b.time)

    def deadline(self, key, version):
        return self.by_id[version].writes[key] if version else first_deadline(key)

    def expiry_symptom(self):
        for command in self.commands:
            for key, seen in command.seen.items():
                if seen.exists != (self.deadline(key, seen.version) > command.time):
                    return CLOCK
        return None

    def chain(self, key, version=0):
        """Yields the writers of the key after that version, in order."""
        while writer := self.successors.get((key, version)):
            yield writer
            version = writer.id

    # ---- crashes ----

    def crash_symptom(self):
        for step, kept in self.history.crashes:
            keys_of = collections.defaultdict(list)
            for number, key in kept:
                keys_of[self.by_id[number]].append(key)
            if not all(self.has_all(command, keys) for command, keys in keys_of.items()):
                return CRASH_TORN

            def has_reads(command):
                return all((seen.version, key) in kept
                           for key, seen in command.seen.items() if seen.version)

            if not all(map(has_reads, keys_of)):
                return CRASH_GAP
            if self.history.is_sync:
                told = [m for m in self.commands if m.outcome == RAN and m.answered < step]
                told += [command for at, command, _ in self.history.events if at < step]
                if not all(has_reads(m) and (m in keys_of or not m.writes) for m in told):
                    return CRASH_LOSS
            elif not self.can_add((a, b) for b in self.writers if b not in keys_of
                                  for a in keys_of):
                return CRASH_PREFIX
        return None

    # ---- events ----

    def event_symptom(self):
        if not self.history.has_listener:
            return None
        events = self.history.events
        is_deposed = any(command.kind == "depose" for command in self.commands)
        for key in range(KEYS):
            heard, written = [m for _, m, k in events if k == key], list(self.chain(key))
            if heard != (written[:len(heard)] if is_deposed else written):
                return EVENTS
        of_clients = [command for _, command, _ in events if command.connection is not None]
        if not self.can_add(zip(of_clients, of_clients[1:])):
            return EVENTS
        heard_at = {(command, key): step for step, command, key in events}
        for read in self.commands:
            if read.connection == LISTENER and read.outcome == RAN:
                for key, seen in read.seen.items():
                    writer = self.successors.get((key, seen.version))
                    if writer is not read and heard_at.get((writer, key), 1e9) < read.answered:
                        return STALE_CACHE
        return None

    # ---- who waits ----

    def is_passed(self, pop):
        """While a pop is blocked, each new value of its key goes to a blocked pop."""
        key = pop.keys[0]
        for writer in self.chain(key, pop.blocked_at):
            if writer is pop or pop.outcome == TIMED_OUT and writer.answered > pop.answered:
                break
            taker = self.successors.get((key, writer.id))
            if writer.writes[key] > writer.time and (not taker or taker.kind != "blpop"):
                return True
        return False

    def waiting_symptom(self):
        for command in self.commands:
            if command.missed_value or (
                    command.kind == "blpop" and command.blocked_at is not None
                    and command.outcome in (RAN, TIMED_OUT) and self.is_passed(command)):
                return PASSED
        if self.history.most_waiting > BOUND:
            return UNBOUNDED
        for busy, waiting in self.history.stalls:
            for _ in waiting:
                busy = busy.union(*(keys for keys in waiting if keys & busy))
            if not all(keys & busy for keys in waiting):
                return HELD_UP
        return None
