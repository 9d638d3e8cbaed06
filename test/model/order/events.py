"""The way of events and invalidations from the owners of keys to one listening connection."""

from commands import CORES, LISTENER


class Events:
    def __init__(self, node):
        self.node, self.fault = node, node.fault
        self.unsent = [[] for _ in range(CORES)]  # (place, command, key)
        self.floors = [()] * CORES  # as reported: the core will send nothing from before this place
        self.arrived = []  # at the listener's core, by place

    def add(self, row):
        if self.node.history.has_listener:
            sender = row.command.home if self.fault == "events_leave_from_home" else row.core.id
            self.unsent[sender] += [(row.attempt.place, row.command, key) for key in row.writes]

    def steps(self):
        if not self.arrived and not any(self.unsent):
            return []
        steps = [(self.report, core) for core in range(CORES)
                 if self.sendable(core) or self.floors[core] != self.floor(core)]
        if self.arrived and self.is_due(self.arrived[0][0]):
            steps.append((self.deliver, 0))
        return steps

    def floor(self, number):
        core = self.node.cores[number]
        return min([core.place()] + [row.attempt.place for row in core.queue + core.unsettled
                                     if row.command.may_write()])

    def sendable(self, core):
        if self.fault != "events_leave_from_home":
            return self.unsent[core]
        running = [place for command, place in self.node.places.items()
                   if command.home == core and not command.outcome]
        return sorted((event for event in self.unsent[core] if all(event[0] < p for p in running)),
                      key=lambda event: event[0])

    def report(self, core):
        events = self.sendable(core)
        self.arrived += events
        self.unsent[core] = [event for event in self.unsent[core] if event not in events]
        self.floors[core] = self.floor(core)
        if self.merges():
            self.arrived.sort(key=lambda event: event[0])

    def merges(self):
        return self.fault not in ("events_leave_from_home", "events_not_merged")

    def is_due(self, place):
        if self.merges() and place > min(self.floors):
            return False
        places = self.node.places
        return self.fault == "invalidation_passes_reply" or not any(
            places[command] <= place
            for command in self.node.unanswered[LISTENER] if command in places)

    def deliver(self, _):
        self.node.history.events.append((self.node.step, *self.arrived.pop(0)[1:]))
