"""Connections whose replies are plain values, and that raise OSError when they break."""

import itertools
import re
import threading

from run import PATIENCE_S, brief
from support import resp
from support.server import PATIENCE

PASSING = re.compile("CLUSTERDOWN|LOADING|OOM|BUSY |EXECABORT|UNBLOCKED|TRYAGAIN|MISCONF|was lost|"
                     "HINTSFULL|not enough memory")


class Error(str):
    """An error reply."""


def errors(reply):
    if isinstance(reply, list):
        return [error for part in reply for error in errors(part)]
    return [reply] if isinstance(reply, Error) else []


def is_passing(reply):
    """It has an error that a fault or a tight maxmemory explains."""
    return any(map(PASSING.search, errors(reply)))


def has_run(reply):
    """It is that of a transaction whose commands have all succeeded."""
    return isinstance(reply, list) and not errors(reply)


def plain(reply):
    if isinstance(reply.value, bytes):
        return (Error if reply.is_error() else str)(reply.value.decode("latin-1"))
    return list(map(plain, reply.value)) if isinstance(reply.value, tuple) else reply.value


def encode(requests):
    return b"".join(map(resp.encode, requests))


class Conn:
    def __init__(self, server, timeout=PATIENCE_S * PATIENCE):
        self.server = server
        self.client = resp.Client(server.port, timeout=timeout)
        self.sock = self.client.sock
        self.on_push = lambda push: None

    def send(self, *requests):
        self.sock.sendall(encode(requests))

    def read(self):
        try:
            while (reply := self.client.read()).kind == ">":
                self.on_push(plain(reply))
        except resp.Closed as closed:
            raise ConnectionError(closed) from None
        return plain(reply)

    def pipeline(self, requests):
        replies = []
        for first in range(0, len(requests), 500):
            self.send(*requests[first:first + 500])
            replies += [self.read() for _ in requests[first:first + 500]]
        return replies

    def call(self, *words):
        return self.pipeline([words])[0]

    def surely(self, requests):
        """For Run.patiently: a passing error breaks the attempt."""
        replies = self.pipeline(list(requests))
        if is_passing(replies):
            raise ConnectionError(errors(replies)[0])
        return replies


def ask(server, *words):
    return Conn(server).call(*words)


def info(server, section):
    text, = Conn(server).surely([["INFO", section]])
    return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)


class Exchange:
    """Some requests, and their replies so far."""

    def __init__(self, client, requests):
        self.name, self.requests, self.replies = client.name, requests, []
        self.begin, self.end = client.run.now(), 0
        client.run.latest[threading.current_thread()] = self

    def __str__(self):
        pairs = itertools.zip_longest(self.requests, self.replies, fillvalue="NO REPLY")
        return f"{self.begin:.3f}-{self.end:.3f} {self.name}: " + "; ".join(
            f"{brief(request)} -> {brief(reply)}" for request, reply in pairs)


class Client(Conn):
    """Of the load. It keeps the journal, and checks that replies are in step with requests.
    It has no timeout: a request that hangs is a finding at the end of the run."""

    def __init__(self, run, server, database=0):
        super().__init__(server, None)
        self.run = run
        self.name = f"{threading.current_thread().name}#{run.serial()} at {server.port}"
        if self.call("SELECT", database) != "OK":
            raise ConnectionError("not ready")

    def hang_up(self, requests, share=1):
        """Sends this share of the bytes, and closes."""
        data = encode(requests)
        self._note(Exchange(self, requests))
        self.sock.sendall(data[:int(len(data) * share)])
        self.sock.close()

    def _note(self, exchange):
        exchange.end = self.run.now()
        if self.run.journal is not None:
            self.run.journal.append(str(exchange))

    def pipeline(self, requests):
        exchange = Exchange(self, requests)
        try:
            self.send(*requests)
            for _ in requests:
                exchange.replies.append(self.read())
        finally:
            self._note(exchange)
        self.run.counts["requests"] += len(requests)
        self.run.errors.update(error.split("'")[0][:80] for error in errors(exchange.replies))
        is_queuing = False
        for request, reply in zip(requests, exchange.replies):
            is_queuing &= request[0] != "EXEC"
            if is_queuing != (reply == "QUEUED") and not isinstance(reply, Error):
                self.run.found("a command of a transaction ran outside of it" if is_queuing else
                               "replies out of step", exchange)
            is_queuing |= request[0] == "MULTI"
        return exchange.replies
