"""What the threads of one run share."""

import collections
import contextlib
import itertools
import threading
import time

from support.fixture import eventually
from support.server import ServerFailed

PATIENCE_S = 90


def brief(value):
    if isinstance(value, (list, tuple)):
        return "[" + " ".join(map(brief, value[:60])) + f" ..{len(value)}" * (len(value) > 60) + "]"
    text = str(value)
    return ascii(text if len(text) < 200 else f"{text[:16]}..{len(text)}")[1:-1]


class Run:
    def __init__(self, plan, chance, keeps_journal):
        self.plan = plan
        self.chance = chance   # of the main thread
        self.start = time.monotonic()
        self.is_over = threading.Event()
        self.serial = itertools.count(1).__next__

        self.servers = []      # all that were started
        self.nodes = []        # those that should be running, and that clients use
        self.model = None      # a quiet server with one core
        self.source = None     # the Redis that the nodes follow
        self.copy = None       # a feeds.Copy
        self.link = None       # a links.Link

        self.history = []      # of appends.Transaction
        self.fenced = []       # the acknowledged writes under a lock
        self.backups = []      # place, begin, end
        self.latest = {}       # the last conn.Exchange of each thread
        self.journal = [] if keeps_journal else None
        self.counts = collections.Counter()
        self.errors = collections.Counter()
        self.findings = collections.Counter()

    def now(self):
        return time.monotonic() - self.start

    def goes_on(self, rest_s=0):
        return not self.is_over.wait(rest_s)

    def say(self, *words):
        print(f"{self.now():6.1f}", *words, flush=True)

    def found(self, kind, detail):
        self.findings[kind] += 1
        if self.findings[kind] <= 3:
            self.say(f"FINDING {kind}: {detail!s:.4000}")

    def unanswered(self):
        return [exchange for exchange in list(self.latest.values()) if not exchange.end]

    def check_alive(self):
        for node in self.nodes:
            if not node.runs():
                raise ServerFailed(f"{node.name} has ended with {node.process.returncode}:\n"
                                   + node.log()[-3000:])

    def wait_for(self, what, condition, detail=str):
        """Returns the condition's first true result. An OSError counts as false."""
        result = failure = None

        def holds():
            nonlocal result, failure
            self.check_alive()
            try:
                result = condition()
            except OSError as error:
                failure = error
            return result

        if not eventually(holds, PATIENCE_S, 0.05):
            with contextlib.suppress(OSError):
                failure = detail() or failure
            raise ServerFailed(f"never {what}: {failure}")
        return result

    def patiently(self, function, *arguments):
        """Calls it until it raises no OSError."""
        return self.wait_for(f"served {function.__name__}", lambda: [function(*arguments)])[0]
