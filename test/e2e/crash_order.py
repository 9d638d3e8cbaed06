#!/usr/bin/python3
"""With `async`, a crash of one node takes only the last writes, whichever cores have logged them."""

import os
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support.fixture import run, start_server   # noqa: E402

OPTIONS = ("--durability", "async", "--durability-segment-size", "4mb")
CRASHES = 8


def requests_of(name, number):
    """They make a key or a library of that name."""
    if number % 10 == 9:
        return [("FUNCTION", "LOAD", f"#!lua name={name}\nredis.register_function('{name}', function() end)")]
    return [[("SET", name, 1)], [("RPUSH", name, 1)], [("MSET", name, 1, f"beside_{name}", 1)],
            [("SADD", name, 1)], [("MULTI",), ("INCR", name), ("EXEC",)], [("HSET", name, 1, 1)],
            [("EVAL", "redis.call('incr', ARGV[1])", 0, name)]][number % 7]


def exists(client, name):
    return client.call("EXISTS", name).value == 1 or not client.call("FCALL", name, 0).is_error()


class CrashOrder(unittest.TestCase):
    def test_no_write_survives_without_those_that_were_answered_before(self):
        with start_server(*OPTIONS, cores=4) as server:
            for crash in range(CRASHES):
                names = [f"step_{crash}_{number}" for number in range(50 + 3 * crash)]
                with server.client(60) as one, server.client(60) as other:
                    for number, name in enumerate(names):
                        replies = (one, other)[number % 2].pipeline(requests_of(name, number))
                        self.assertFalse(replies[-1].is_error())
                        if number == 0:
                            one.call("WAITAOF", 1, 0, 0)
                        time.sleep(0.005)   # so the cores' batches begin at different times
                server.kill()
                server.restart(*OPTIONS)
                with server.client(60) as client:
                    self.assertRegex("".join(str(int(exists(client, name))) for name in names), "^1+0*$")


if __name__ == "__main__":
    run()
