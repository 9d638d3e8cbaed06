"""The logs of the cores, their epochs, and what a start finds after a crash."""

import collections

from commands import CORES

# joint: None, or a name and the cores that must all have an entry of that name.
Entry = collections.namedtuple("Entry", "id keys epoch joint")


class Logs:
    def __init__(self, node):
        self.node, self.fault, self.is_sync = node, node.fault, node.history.is_sync
        self.entries = [[] for _ in range(CORES)]
        self.on_disk = [0] * CORES
        self.is_frozen = False  # another node leads, so nothing more commits
        self.epoch, self.safe = 1, 0

    def steps(self):
        steps = [(self.write, core) for core in range(CORES)
                 if self.on_disk[core] < len(self.entries[core]) and not self.is_frozen]
        if self.safe + 1 < self.epoch and self.is_complete(self.safe + 1):
            steps.append((self.call_safe, self.safe + 1))
        return steps

    def append(self, core, entry):
        self.entries[core].append(entry)

    def write(self, core):
        if self.is_sync:
            self.crash()
        self.on_disk[core] = self.node.rng.randint(self.on_disk[core] + 1, len(self.entries[core]))

    def has_run(self, epoch):
        """Every core has taken the end of the epoch, and has run its writes from before that."""
        if any(core.epoch <= epoch for core in self.node.cores):
            return False
        return self.fault == "long_row_commits_alone" or not any(
            row.epoch <= epoch and row.command.may_write()
            for core in self.node.cores for row in core.queue)

    def is_complete(self, epoch):
        return self.has_run(epoch) and (self.fault == "safe_before_disk" or all(
            entry.epoch > epoch
            for log, size in zip(self.entries, self.on_disk) for entry in log[size:]))

    def call_safe(self, epoch):
        self.safe = epoch
        self.crash()

    def joints_on_disk(self):
        """Returns the joints of which every part is on its disk."""
        parts = {(entry.joint, core) for core, log in enumerate(self.entries)
                 for entry in log[:self.on_disk[core]] if entry.joint}
        return {joint for joint, _ in parts if all((joint, core) in parts for core in joint[1])}

    def crash(self):
        """Notes what a start would find if the power went off now. The run goes on."""
        kept, joints = set(), self.joints_on_disk()
        for log, size in zip(self.entries, self.on_disk):
            for entry in log[:size]:
                if not self.is_sync and entry.epoch > self.safe:
                    if self.fault == "replay_cuts_log":
                        break
                elif entry.joint is None or entry.joint in joints:
                    kept.update((entry.id, key) for key in entry.keys)
        self.node.history.crashes.append((self.node.step, kept))
