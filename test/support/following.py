"""What the tests of REPLICAOF share."""

import os
import subprocess

from support import resp
from support.fixture import eventually
from support.server import PATIENCE, Server, ServerFailed

WAIT_S = 60


def start_source(program, *options, **settings):
    return Server(program, "--repl-diskless-sync-delay", 0, "--repl-backlog-size", "256mb",
                  "--repl-ping-replica-period", 1, *options, **settings)


def call(server, *words):
    with server.client(WAIT_S) as client:
        if server.password is not None:
            client.call("AUTH", server.password)
        return client.call(*words)


def info(server, section="replication"):
    lines = call(server, "INFO", section).value.decode().split("\r\n")
    return dict(line.split(":", 1) for line in lines if ":" in line)


def wait_for(server, **wanted):
    """Until these source_ fields of INFO contain these texts."""
    found = {}

    def has_all():
        return all(str(text) in found.get("source_" + name, "") for name, text in wanted.items())

    def look():
        found.update(info(server))
        return has_all() or found.get("source_state") == "stopped"

    eventually(look, WAIT_S)
    if not has_all():
        raise ServerFailed(f"not {wanted}: {found.get('source_error')}\n{found}\n{server.stderr()[-3000:]}")


def order(server, *words):
    """A REPLICAOF that must succeed; a leader that changes, or a copy under way, may delay that."""
    replies = []

    def attempt():
        replies.append(call(server, "REPLICAOF", *words))
        return replies[-1] == resp.OK or b"has stopped" in replies[-1].value

    eventually(attempt, WAIT_S, pause=0.2)
    if replies[-1] != resp.OK:
        raise ServerFailed(f"REPLICAOF {words}: {replies[-1]}\n{info(server)}")


def follow(server, source):
    order(server, "127.0.0.1", source.port)
    wait_for(server, state="following")


def catch_up(server, source):
    """Until the server has applied all that the source has written."""
    with source.client() as client:
        client.call("PUBLISH", "catch", "up")
        if not eventually(lambda: client.call("WAIT", 1, 100).value == 1
                          or info(server)["source_state"] == "stopped", WAIT_S):
            raise ServerFailed(f"it does not catch up: {info(server)}")
    wait_for(server, state="following")


def differences(server, source):
    """What gofish-compare finds; empty if both hold the same."""
    program = os.path.join(os.path.dirname(server.binary), "tools", "compare")
    done = subprocess.run([program, "--quiet", f"127.0.0.1:{source.port}",
                           f"127.0.0.1:{server.port}"], capture_output=True, text=True,
                          timeout=600 * PATIENCE, check=False)
    return f"status {done.returncode}: {done.stdout}{done.stderr}" if done.returncode else ""
