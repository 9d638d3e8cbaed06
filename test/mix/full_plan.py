"""What a seed chooses for a run that stays full."""

POLICIES = ["noeviction", *(f"{keys}-{order}" for keys in ("allkeys", "volatile")
                            for order in ("lru", "lfu", "lrm", "random", "hits")),
            "volatile-ttl", "allkeys-hits", "allkeys-lru"]


class FullPlan:
    """Each of `overrides` is NAME=VALUE, for an attribute that _draw sets."""

    def __init__(self, layout, chance, overrides):
        self._draw(layout, chance)
        for name, _, text in (override.partition("=") for override in overrides):
            setattr(self, name, type(getattr(self, name))(text))
        self.site *= layout != "cache"   # a link needs a log
        self.disk_mb *= layout == "single"
        self.text = " ".join(f"{name}={value}" for name, value in vars(self).items())

        self.layout = layout
        self.has_log = layout != "cache"
        self.is_cluster = layout != "single"
        self.options += f" --maxmemory {self.memory_mb}mb --maxmemory-policy {self.policy} --cold-size {self.cold_mb}mb"
        self.segment, self.timeout = "8mb", 2000
        self.events = self.cold = self.fine = 0

    def _draw(self, layout, chance):
        pick = chance.choice
        self.policy = pick(POLICIES)
        self.feed = pick(["", "", "VALUES", "VALUES", "EVENTS,A"])   # the options of FEED.CREATE
        self.site = pick([0, 0, 1])                  # a second one, for an eighth of the keys
        self.cold_mb = pick([0, 0, 64, 400])
        self.largest = pick([20000, 20000, 3000000])   # bytes of a value
        self.disk_mb = pick([0, 0, 0, 200])          # of the log
        self.memory_mb = pick([64, 96])
        self.durability = "none" if layout == "cache" else pick(["sync", "async", "async"])
        if layout == "single" and not self.site and not self.disk_mb:
            self.durability = pick([self.durability, "none"])
        self.cores = pick([1, 2, 4]) if layout == "single" else 2
        self.memory_mb += 32 * (self.cores > 2 or layout in ("leader", "spread"))   # their code and pools take more
        self.large_share = 0.003                     # of the values, if `largest` is large
        self.readers = 8
        self.expires = pick([0, 1])                  # room is made by expiry, and not by DEL
        self.answer_s = 2.0                          # that a write may take
        self.options = ""                            # further ones for the servers
