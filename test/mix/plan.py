"""What a seed chooses for a run, and what such a run can promise."""

FAULTS = {layout: f"kill term pause hold evict_clients {more}".split() for layout, more in {
    "single": "rewrite backup",
    "leader": "rewrite backup failover wipe blackout",
    "spread": "rewrite backup join drain wipe blackout",
    "cache": "join drain",
}.items()}
CLIENTS = [*["mixer"] * 4, "blaster", *["appender"] * 3, *["twin", "ring", "fencer"] * 2,
           "sleeper", "searcher", "listener", "counter", "filler", "admin", "cacher", "feeder",
           "near_writer", "near_writer", "far_writer", "cutter"]


class Plan:
    """Each of `overrides` is NAME=VALUE, for an attribute that _draw sets."""

    def __init__(self, layout, chance, overrides):
        self._draw(layout, chance)
        for name, _, text in (override.partition("=") for override in overrides):
            kind = type(getattr(self, name))
            setattr(self, name, list(filter(None, text.split(","))) if kind is list else kind(text))
        self.site *= layout != "cache" and not self.source   # a link needs a log, and refuses REPLICAOF
        self.text = " ".join(f"{name}={','.join(value) if isinstance(value, list) else value}"
                             for name, value in vars(self).items() if value != CLIENTS)

        self.layout = layout
        self.has_log = layout != "cache"
        self.is_cluster = layout != "single"
        self.loses_nodes = bool({"kill", "wipe", "blackout"} & set(self.faults)
                                or "pause" in self.faults and self.is_cluster)
        self.keeps_keys = "allkeys" not in self.policy and (self.has_log or not self.loses_nodes)
        self.keeps_writes = self.keeps_keys and (self.durability == "sync" or not self.loses_nodes)

    def _draw(self, layout, chance):
        pick = chance.choice
        usual = "async" if layout == "single" else "sync"
        self.faults = [name for name in FAULTS[layout] if chance.random() < 0.6]
        self.clients = CLIENTS
        self.durability = "none" if layout == "cache" else pick(["sync", "async", usual])
        # With a policy, maxmemory is often tight.
        self.policy = pick(["", "", "", "noeviction", "volatile-lru", "allkeys-lru"])
        self.follower = pick([0, 0, 1])           # a Redis follows the server
        self.archive = pick([0, 1]) * (layout != "cache")
        self.events = pick([0, 1])
        self.flushes = pick([0, 1, 1])
        self.keys = pick([3, 6, 20])              # of each type, at one time
        self.large = pick([0.0, 0.01, 0.04])      # the share of large values
        self.segment = pick(["1mb", "8mb"])
        self.wide = pick([0.0, 0.02, 0.02, 0.2])  # how often a request may take all keys
        self.types = "".join(sorted(chance.sample("snlehzgpxyjbr", pick([2, 4, 13]))))
        self.types += "u" * ("b" in self.types)   # without a draw, so that each seed keeps its plan
        self.types += "CDFK" * ("p" in self.types)
        self.types += "t" * ("z" in self.types)
        self.types += "v" * ("j" in self.types)
        self.types += "a" * ("l" in self.types)
        self.cores = 4 if layout == "single" else 2
        self.source = pick([0, 0, 0, 1])          # the server follows a Redis, and then cuts over
        # After so many requests a key is left alone, so that later writes do not hide a fault.
        self.drift = pick([50, 200, 5000])
        self.ballast = pick([0, 0, 2000])         # hashes of 5 KB, which slow rewrites and moves
        self.fine = pick([0, 1])                  # small values go in pieces and slices, too
        self.edge = pick([0, 0, 1])               # many keys expire while a transaction uses them
        self.policy = self.policy.replace("lru", pick(["lru", "hits"]))
        self.feed = pick(["", self.types[::3], self.types[1::3]])   # the types that a feed covers
        self.site = int(chance.random() > 0.45)   # a second one; database 0 then refuses flushes
        self.cold = 0                             # values go to disk between commands
        self.timeout = 1000                       # of elections
        self.without = ""                         # a regular expression for templates to leave out
        self.options = ""                         # further ones for the servers
