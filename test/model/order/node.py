"""The node: connections, admission at home, numbered sets, and the random schedule."""

import collections
import random

import commands
from commands import (BLOCKING, BOUND, CHANGES, CORES, FULL, KEYS, RAN, REFUSED, TIMED_OUT, UNKNOWN,
                      Command, History, is_forbidden, served_keys)
from core import HOLDING, Attempt, Core, Row
from events import Events
from log import Logs

RESTARTS = 2  # then a script that only reads takes the token, too

# home: None for the node's own sets, which no change of the view makes stale.
Set = collections.namedtuple("Set", "number home view attempts next_epoch")


class Node:
    """Each seed has its own mix of commands, keys, disturbances and speeds."""

    def __init__(self, seed, fault=None):
        self.rng = rng = random.Random(seed)
        self.fault = fault
        self.history = History(is_sync=rng.random() < 0.5, has_listener=rng.random() < 0.4)
        self.logs, self.events = Logs(self), Events(self)
        self.cores = [Core(self, number) for number in range(CORES)]
        self.step = self.clock = self.number = 0
        self.changes = ()
        self.open_sets = [[] for _ in range(CORES)]
        self.places = {}  # of the attempts under way, by command
        self.restarts = collections.defaultdict(list)  # the keys that a script wanted each time
        self.is_stalled = rng.random() < 0.4  # slow rows wait until all else rests
        self.speeds = collections.defaultdict(lambda: rng.choice((1, 4, 16)))

        kinds = ["get", "set", "exec"] + [kind for kind in commands.SENT if rng.random() < 0.5]
        keys = rng.sample(range(KEYS), rng.randint(2, KEYS))
        self.unsent = [collections.deque() for _ in range(rng.randint(2, 5))]
        self.unanswered = [collections.deque() for _ in self.unsent]
        for connection, unsent in enumerate(self.unsent):
            for _ in range(rng.randint(2, 7)):
                number = len(self.history.commands) + 1
                unsent.append(commands.draw(rng, number, connection, kinds, keys))
                self.history.commands.append(unsent[-1])
        self.disturbances = ["tick", "tick", "expire", "expire", "epoch"] + [
            kind for kind in ("evict", "fill", "revoke", "leave", "depose") if rng.random() < 0.3]

    def play(self):
        while True:
            self.step += 1
            if self.rng.random() < 0.2:
                self.disturb(self.rng.choice(self.disturbances), self.rng.choice(self.cores))
            elif steps := self.steps():
                speeds = [self.speeds[step.__name__, it if type(it) is int else step.__self__]
                          for step, it in steps]
                step, argument = self.rng.choices(steps, speeds)[0]
                step(argument)
            elif not self.end_stall() and not self.time_out():
                self.logs.crash()
                return self.history

    def steps(self):
        steps = self.logs.steps() + self.events.steps()
        for core in self.cores:
            steps += core.steps()
            if self.open_sets[core.id] and not (self.fault == "closing_holds_sets"
                                                and not self.logs.has_run(self.logs.epoch - 1)):
                steps.append((self.post, core.id))
        for connection, unanswered in enumerate(self.unanswered):
            if unanswered and unanswered[0].outcome:
                steps.append((self.answer, connection))
            if self.unsent[connection] and self.may_receive(connection):
                steps.append((self.receive, connection))
        if self.logs.is_frozen and all(change.kind != "depose" for change in self.changes):
            steps.append((self.post_change, "depose"))
        return steps

    # ---- connections ----

    def may_receive(self, connection):
        unanswered = self.unanswered[connection]
        if self.cores[connection % CORES].is_stopped():
            return False
        if len(unanswered) >= BOUND and self.fault != "no_bound":
            return False
        kind = unanswered[-1].kind if unanswered else None
        return not (kind == "script" and self.fault != "script_frees_connection"
                    or kind in BLOCKING and self.fault != "blocked_frees_connection")

    def receive(self, connection):
        command = self.unsent[connection].popleft()
        command.sent = self.step
        if self.fault != "no_catching_up":
            self.cores[command.home].catch_up()
        is_alone = not self.unanswered[connection] or self.fault == "overtakes_own_rows"
        is_heard = (self.history.has_listener and command.may_write()
                    and self.fault != "heard_write_has_no_number")
        is_local = len(command.keys) == 1 and command.keys[0] % CORES == command.home
        self.unanswered[connection].append(command)
        if is_alone and is_local and not is_heard:
            self.run_here(command)
        else:
            self.enqueue(command)

    def finish(self, command, outcome):
        if not command.outcome:
            command.outcome = outcome
            if command.connection is None:
                command.answered = self.step

    def answer(self, connection):
        self.unanswered[connection].popleft().answered = self.step

    def note_queue(self, connection, queue):
        if connection is not None:
            waiting = {row.command for row in queue} & set(self.unanswered[connection])
            self.history.most_waiting = max(self.history.most_waiting, len(waiting))

    # ---- sets ----

    def enqueue(self, command):
        if not command.outcome:
            self.open_sets[command.home].append(command)

    def restart(self, script, keys):
        self.restarts[script].append(keys)
        self.places.pop(script, None)
        self.enqueue(script)

    def admit_again(self, stale):
        self.open_sets[stale.home][:0] = [attempt.command for attempt in stale.attempts]

    def begin(self, command, place, time, view):
        """Admits or refuses the whole command, and makes its rows."""
        restarts = self.restarts.get(command)
        keys = tuple(dict.fromkeys(restarts[-1])) if restarts else command.keys
        is_whole = command.kind in ("flush", "keys") or bool(
            restarts and (command.written or len(restarts) >= RESTARTS))
        attempt = Attempt(command, place, time, view, served_keys(view) if is_whole else keys,
                          is_whole)
        if command.connection is not None and is_forbidden(command, command.keys, view):
            attempt.outcome = REFUSED
        elif (command.kind in ("set", "exec") and command.written
              and any(self.cores[key % CORES].is_full for key in keys)
              and self.fault != "each_core_refuses"):
            attempt.outcome = FULL
        elif command.kind == "script":  # an undeclared key may have left meanwhile
            attempt.keys = tuple(key for key in attempt.keys if key in served_keys(view))
        if attempt.outcome != RAN:
            attempt.keys = ()
        for core in self.cores:
            own = tuple(key for key in attempt.keys if key % CORES == core.id)
            if own or command.kind in CHANGES or not attempt.keys and core.id == command.home:
                attempt.rows.append(Row(attempt, command, core, own,
                                        None if is_whole else set(own)))
        command.time, command.view, command.claimed = time, view, attempt.keys
        command.seen, self.places[command] = attempt.seen, place
        return attempt

    def run_here(self, command):
        core = self.cores[command.home]
        core.arrive(self.begin(command, core.place(), self.clock, core.view).rows[0])

    def multicast(self, home, view, members):
        self.number += 1
        attempts = [self.begin(command, (self.number, index, 0), self.clock, view)
                    for index, command in enumerate(members)]
        for attempt in attempts:
            attempt.siblings = attempts
        for core in self.cores:
            core.inbox.append(Set(self.number, home, view, attempts, self.logs.epoch))

    def post(self, home):
        members, self.open_sets[home] = self.open_sets[home], []
        self.multicast(home, self.cores[home].view, members)
        self.cores[home].catch_up()

    # ---- what no client sends ----

    def own_command(self, kind, home, **fields):
        command = Command(len(self.history.commands) + 1, kind, home, sent=self.step, **fields)
        self.history.commands.append(command)
        return command

    def disturb(self, kind, core):
        if kind == "tick":
            self.clock += 1
        elif kind == "fill":
            core.is_full = self.rng.random() < 0.4
        elif kind in ("expire", "evict"):
            core.tidy(kind)
        elif kind == "epoch":
            if not self.history.is_sync and self.logs.epoch < self.logs.safe + 3:
                self.logs.epoch += 1
                self.multicast(None, (), [])
        elif not self.logs.is_frozen and self.rng.random() < 0.4:
            self.disturbances.remove(kind)
            if kind == "depose":  # the logs stop at once; the node learns of it later
                self.logs.is_frozen = self.history.is_sync
            else:
                self.post_change(kind)

    def post_change(self, kind):
        change = self.own_command(kind, 0, user=self.rng.randrange(len(self.unsent)),
                                  keys=(self.rng.randrange(KEYS),) if kind == "leave" else ())
        self.multicast(None, self.changes, [change])
        self.changes += (change,)

    def give_up(self, home, place):
        """The node no longer leads: what came before that place may or may not be committed."""
        for command in self.history.commands:
            if (command.home == home and command.sent and command not in self.open_sets[home]
                    and self.places.get(command, ()) < place):
                self.finish(command, UNKNOWN)

    # ---- when nothing else can happen ----

    def end_stall(self):
        """Notes who waits while slow rows do nothing, and lets one of those rows finish."""
        slow = [row for core in self.cores for row in core.queue
                if row.command.kind == "slow" and row.state == HOLDING]
        if not slow:
            return False
        blocked = [m for core in self.cores for line in core.lines.values() for m in line]
        whole = {row.command for core in self.cores for row in core.queue if row.claims is None}
        self.history.stalls.append((
            {key for row in slow for key in row.keys},
            [set(range(KEYS)) if m in whole else {*m.keys, *m.claimed}
             for m in self.history.commands if m.sent and not m.outcome and m not in blocked]))
        row = self.rng.choice(slow)
        row.core.advance(row)
        return True

    def time_out(self):
        for core in self.cores:
            for key, line in core.lines.items():
                if line:
                    command = line.pop(0)
                    command.missed_value = core.look(key, self.clock).exists
                    command.seen, command.time, command.view = {}, None, None
                    self.finish(command, TIMED_OUT)
                    return True
        return False
