"""Replies that contain the replies of other commands: those of EXEC, and those of batches
(commands_scripts.py). They are taken apart, so that each command is compared under its own rule."""

from commands_scripts import commands_of
from support import resp

QUEUED = resp.status("QUEUED")


def parts(words, left, right, queued=()):
    """Yield the words and both replies of each command that the request ran.

    queued: the requests of the open transaction."""
    inner = queued if words[0].upper() == b"EXEC" else commands_of(words)
    if inner and all(inner) and all(reply.kind == "*" and len(reply.value or ()) == len(inner)
                                    for reply in (left, right)):
        for part in zip(inner, left.value, right.value):
            yield from parts(*part)
    else:
        yield words, left, right
