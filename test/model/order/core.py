"""A core as the owner of keys: it takes rows by number, queues them, runs them and commits them."""

import collections
import dataclasses

from commands import (BLOCKING, CHANGES, CORES, DEPENDENT, FULL, KEYS, RAN, REFUSED, Command, Seen,
                      effect, first_deadline, is_forbidden, served_keys, undeclared_key)
from log import Entry

WAITING = "waiting"  # in the queues of its keys
HOLDING = "holding"  # first in all of them, and it has read its keys
PREPARED = "prepared"  # it has written, and keeps its keys until the joint commit counts
BLOCKED, RESTARTED = "blocked", "restarted"  # outcomes of an attempt, but not of its command
AFTER_SET = 10**6  # in a place: the index of what has no number


@dataclasses.dataclass(eq=False)
class Attempt:
    """A command at one place in the order. Scripts and blocking commands may need several."""

    command: Command
    place: tuple  # the number of the set, the index in it, and 1 for a pop that a push has woken
    time: int
    view: tuple
    keys: tuple
    is_whole: bool = False  # it claims the database; for a script, that is the token
    outcome: str = RAN
    rows: list = dataclasses.field(default_factory=list)
    seen: dict = dataclasses.field(default_factory=dict)
    writes: dict | None = None  # of a dependent command, once one core has run it
    siblings: list = dataclasses.field(default_factory=list)  # the attempts of its set


@dataclasses.dataclass(eq=False)
class Row:
    attempt: Attempt
    command: Command
    core: "Core"
    keys: tuple
    claims: set | None  # None: the database
    state: str = WAITING
    epoch: int = 0
    writes: dict = dataclasses.field(default_factory=dict)
    joint: tuple | None = None
    position: int = 0  # of the log, which its reply and its events wait for
    is_settled: bool = False

    def meets(self, other):
        if self.claims is None or other.claims is None:
            return bool(self.keys and other.keys)
        return not self.claims.isdisjoint(other.claims)


class Core:
    def __init__(self, node, number):
        self.node, self.id, self.fault, self.logs = node, number, node.fault, node.logs
        self.data = {key: (0, first_deadline(key)) for key in range(number, KEYS, CORES)}
        self.inbox = collections.deque()  # sets, by number
        self.reached, self.view, self.epoch = 0, (), 1
        self.queue = []  # rows by arrival: the queue of a key is those that claim it
        self.unsettled = []  # rows that have given up their keys, and wait for the disk
        self.lines = collections.defaultdict(list)  # blocked commands, by key
        self.late = []  # only with a fault: blocked commands that are in no line yet
        self.is_full = False

    def place(self):
        return (self.reached, AFTER_SET, 0)

    def steps(self):
        steps = [(self.advance, row) for row in self.queue if self.may_advance(row)]
        if self.inbox and not self.is_stopped():
            steps.append((self.take_set, self.id))
        if self.unsettled and self.unsettled[0].position <= self.logs.on_disk[self.id]:
            steps.append((self.settle_first, self.id))
        return steps + [(self.line_up_late, self.id)] * bool(self.late)

    # ---- taking sets ----

    def is_stopped(self):
        return self.fault == "long_queue_stops_core" and len(self.queue) >= 3

    def catch_up(self):
        while self.inbox and not self.is_stopped():
            self.take_set(self.id)

    def take_set(self, _):
        if self.fault == "sets_out_of_order":
            self.inbox.rotate(self.node.rng.randrange(2))
        posted = self.inbox.popleft()
        self.reached, self.epoch = posted.number, max(self.epoch, posted.next_epoch)
        if (posted.home is not None and posted.view != self.view
                and self.fault not in ("stale_set_runs", "row_judges_own_keys")):
            if posted.home == self.id:
                self.node.admit_again(posted)
            return
        for attempt in posted.attempts:
            if attempt.command.kind in CHANGES:
                self.take_change(attempt)
            for row in [row for row in attempt.rows if row.core is self]:
                self.arrive(row)

    def take_change(self, attempt):
        self.view += (attempt.command,)
        if attempt.command.kind == "depose" and self.fault != "deposed_rows_go_on":
            self.queue, self.unsettled = [], []
            self.lines.clear()
            self.node.give_up(self.id, attempt.place)

    def arrive(self, row):
        command = row.command
        row.epoch = self.epoch
        if (self.fault == "row_judges_own_keys" and command.connection is not None
                and is_forbidden(command, row.keys, self.view) and command.kind not in DEPENDENT):
            row.attempt.outcome, row.keys, row.claims = REFUSED, (), set()
        if self.fault == "database_row_claims_present_keys" and row.claims is None:
            row.claims = {key for key in row.keys if self.look(key, row.attempt.time).exists}
            row.claims.update(key for other in self.queue for key in other.keys)
        self.queue.append(row)
        self.node.note_queue(command.connection, self.queue)
        if self.is_first(row):
            self.advance(row)

    # ---- the queues ----

    def is_first(self, row):
        kind = row.command.kind
        if (self.fault, kind) in (("expires_queued_key", "expire"), ("evicts_queued_key", "evict"),
                                  ("leaves_before_queue", "leave")):
            return True
        for other in self.queue:
            if other is row:
                break
            if other.meets(row) and not self.wrongly_passes(row, other):
                return False
        return True

    def wrongly_passes(self, row, other):
        return self.fault and (
            self.fault == "passes_waiting_rows" and other.state == WAITING
            or self.fault == "database_row_passes_queues" and row.claims is None
            or self.fault == "expires_under_database_row" and row.command.kind == "expire"
            and other.claims is None
            or self.fault == "dependent_frees_keys" and other.state == HOLDING
            and other.command.kind in DEPENDENT)

    def may_advance(self, row):
        attempt = row.attempt
        if row.state == WAITING:
            return self.is_first(row)
        if row.state == PREPARED:
            rows = attempt.rows
            if self.fault == "set_shares_commit":
                rows = rows + [r for other in attempt.siblings for r in other.rows]
            return all(r.state == PREPARED and r.position <= self.logs.on_disk[r.core.id]
                       for r in rows if r.core.id in self.parts(r.attempt))
        if row.command.kind == "slow":
            return not self.node.is_stalled
        if attempt.outcome == BLOCKED and self.fault == "blocked_keeps_keys":
            return False
        return all(other.state != WAITING for other in attempt.rows)

    def advance(self, row):
        if row.state == WAITING:
            time = self.node.clock if self.fault == "runs_at_present_time" else row.attempt.time
            row.attempt.seen.update((key, self.look(key, time)) for key in row.keys)
            row.state = HOLDING
            if row.keys and (row.command.kind in DEPENDENT or row.command.kind == "slow"):
                return
        if row.state == HOLDING:
            if not self.run(row):
                return
            if row.joint:
                row.state = PREPARED
                if self.fault != "joint_frees_keys":
                    return
        self.release(row)

    def look(self, key, time):
        version, deadline = self.data[key]
        return Seen(version, deadline > time)

    # ---- running ----

    def run(self, row):
        """Writes and logs the row's keys. Returns False if the row must wait again."""
        attempt, command = row.attempt, row.command
        if self.fault == "each_core_refuses" and self.is_full and command.kind == "exec":
            attempt.outcome = FULL
        elif row.keys and command.kind in DEPENDENT:
            if attempt.writes is None and not self.decide(attempt):
                return False
            row.writes = {key: attempt.writes[key] for key in row.keys if key in attempt.writes}
        elif row.keys:
            row.writes = effect(command, {key: attempt.seen[key] for key in row.keys},
                                attempt.time, attempt.view)
            self.block_if_empty(attempt)
        if attempt.outcome == BLOCKED and self.fault == "blocked_keeps_keys":
            return False
        for key, deadline in row.writes.items():
            self.data[key] = (command.id, deadline)
        command.writes.update(row.writes)
        self.append(row)
        return True

    def decide(self, attempt):
        """Runs a dependent command, whose rows are all first. Returns whether it has an outcome."""
        command = attempt.command
        if command.kind == "script":
            key = undeclared_key(command, attempt.seen, attempt.view)
            if self.fault == "key_out_of_order":
                if key not in attempt.keys:
                    self.node.cores[key % CORES].grant_out_of_order(attempt, key)
                    return False
            elif not attempt.is_whole and (command.written or key not in attempt.keys):
                attempt.outcome = RESTARTED
                self.node.restart(command, attempt.keys + (key,))
        elif command.kind == "watch" and any(row.core.is_full for row in attempt.rows):
            attempt.outcome = FULL
        self.block_if_empty(attempt)
        attempt.writes = {}
        if attempt.outcome == RAN:
            attempt.writes = effect(command, attempt.seen, attempt.time, attempt.view)
        return True

    def grant_out_of_order(self, attempt, key):
        """Only with a fault: the script passes the rows that wait, but none that has begun."""
        row = Row(attempt, attempt.command, self, (key,), {key}, epoch=attempt.rows[0].epoch)
        self.queue.insert(0, row)
        self.queue.sort(key=lambda other: other.state == WAITING)
        attempt.rows.append(row)
        attempt.command.claimed = attempt.keys = attempt.keys + (key,)

    # ---- committing ----

    def parts(self, attempt):
        """Returns the cores that have a part in the attempt's joint commit, if it needs one."""
        command = attempt.command
        if not self.logs.is_sync or not command.may_write() or attempt.writes == {}:
            return ()
        cores = {row.core.id for row in attempt.rows}
        if self.fault == "no_part_for_read" and command.kind == "watch":
            cores = {key % CORES for key in command.written}
        return tuple(cores) if len(cores) > 1 and self.fault != "no_joint_commit" else ()

    def append(self, row):
        attempt, epoch = row.attempt, row.epoch
        if self.id in (cores := self.parts(attempt)):
            row.joint = (row.command.id, cores)
        if (self.fault == "single_row_takes_present_epoch" and len(attempt.rows) == 1
                or self.fault == "long_row_commits_alone" and epoch <= self.logs.safe):
            epoch = self.epoch
        if row.writes or row.joint:
            self.logs.append(self.id, Entry(row.command.id, tuple(row.writes), epoch, row.joint))
        if self.logs.is_sync and row.keys:
            row.position = len(self.logs.entries[self.id])

    def release(self, row):
        self.queue.remove(row)
        if row.attempt.outcome == BLOCKED and row.command.keys[0] in row.keys:
            line = self.late if self.fault == "lines_up_late" else self.lines[row.command.keys[0]]
            line.append(row.command)
        if self.fault == "event_before_disk":
            self.node.events.add(row)
        if row.position and (row.writes or self.fault != "read_before_disk"):
            self.unsettled.append(row)
        else:
            self.settle(row)
        for key in row.writes:
            if self.look(key, row.attempt.time).exists:
                self.wake(key, row)

    def settle_first(self, _):
        self.settle(self.unsettled.pop(0))

    def settle(self, row):
        row.is_settled = True
        if self.fault != "event_before_disk":
            self.node.events.add(row)
        attempt = row.attempt
        if attempt.outcome not in (BLOCKED, RESTARTED) and all(r.is_settled for r in attempt.rows):
            self.node.finish(row.command, attempt.outcome)

    # ---- blocked clients ----

    def block_if_empty(self, attempt):
        command = attempt.command
        if command.kind in BLOCKING and not attempt.seen[command.keys[0]].exists:
            attempt.outcome = BLOCKED
            if command.blocked_at is None:
                command.blocked_at = attempt.seen[command.keys[0]].version
            self.node.places.pop(command, None)

    def line_up_late(self, _):
        command = self.late.pop()
        self.lines[command.keys[0]].append(command)

    def wake(self, key, push):
        """The first pop runs at the push's place. A move takes a new number."""
        line, cause = self.lines[key], push.attempt
        while line:
            command = line.pop(0)
            if command.kind == "blmove" or self.fault == "woken_pop_takes_number":
                self.node.enqueue(command)
                continue
            view = command.view if self.fault == "woken_pop_keeps_rights" else cause.view
            attempt = self.node.begin(command, (*cause.place[:2], 1), cause.time, view)
            row = attempt.rows[0]
            row.epoch = self.epoch if self.fault == "woken_pop_takes_present_epoch" else push.epoch
            if attempt.outcome == RAN:
                self.queue.insert(0, row)
                return
            self.node.finish(command, attempt.outcome)

    # ---- expiry and eviction ----

    def tidy(self, kind):
        if self.fault != "expires_without_catching_up":
            self.catch_up()
        keys = [key for key in served_keys(self.view) if key in self.data and self.data[key][1]
                and self.look(key, self.node.clock).exists == (kind == "evict")]
        if not keys or self.logs.is_frozen or self.is_stopped():
            return
        key = self.node.rng.choice(keys)
        if self.is_first(Row(None, Command(0, kind, self.id), self, (key,), {key})):
            self.node.run_here(self.node.own_command(kind, self.id, keys=(key,)))
