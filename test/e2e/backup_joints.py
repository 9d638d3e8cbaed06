#!/usr/bin/python3
"""A transaction that is undecided where a backup ends is restored whole, or not at all.

No real node can be stopped at such a moment. So a mock gives its logs to the tool, which takes and restores them.
The formats are those of shards/storage/log/archive_format.h and entry.h.
"""

import binascii
import itertools
import os
import socketserver
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import backup_running                          # noqa: E402
from support import resp                       # noqa: E402
from support.fixture import run                # noqa: E402

PARTITIONS = 4
REMEMBERED = 1 << 16   # outcomes, by the replay of one core (GF_JOINTS_KEPT)


def numbers(*values):
    out = bytearray()
    for value in values:
        while value >= 0x80:
            out.append(value & 0x7f | 0x80)
            value >>= 7
        out.append(value)
    return bytes(out)


def sized(data):
    return numbers(len(data)) + data


def key_in(partition, name):
    return next(key for number in itertools.count()
                if binascii.crc_hqx(key := f"{name}:{number}".encode(), 0) % 16384 * PARTITIONS // 16384 == partition)


def set_step(partition, name, value=b"1"):
    return b"\1" + (1 << 40).to_bytes(8, "little") + b"\5\3" + b"".join(map(sized, (b"SET", key_in(partition, name), value)))


def part(number, partitions, partition, name):
    return (b"\10" + number.to_bytes(8, "little") + numbers(len(partitions), *partitions) +
            sized(b"\1" + set_step(partition, name)))


def done(number):
    return b"\11" + number.to_bytes(8, "little")


class Mock(socketserver.StreamRequestHandler):
    """A node with one core. The log of each partition is one entry, and a read gives them all."""

    def answer(self, subcommand, rest):
        logs = self.server.logs
        if subcommand == b"DESCRIBE":
            return numbers(1, 4, 7, 7, PARTITIONS, 1, 0, 0, 0)
        if subcommand == b"MARK":
            return numbers(0, 1 << 40) + b"".join(numbers(number, 3, 0, 1, 0) for number in range(PARTITIONS))
        if subcommand == b"READ":
            return numbers(0) + b"".join(numbers(number, 2, 0, 1, 1) + sized(b"\1" + log)
                                         for number, log in enumerate(logs) if any(rest[1:]))
        return None

    def handle(self):
        while line := self.rfile.readline():
            words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
            answer = self.answer(words[1], words[2:])
            self.wfile.write(b"+OK\r\n" if answer is None else b"$%d\r\n%s\r\n" % (len(answer), answer))


class Undecided(backup_running.Case):
    def test_it_counts_with_all_its_parts_or_with_a_done(self):
        logs = [
            part(1, (0, 1), 0, "whole") + part(2, (0, 1), 0, "half") + part(3, (0, 3), 0, "done") + done(3),
            part(1, (0, 1), 1, "whole"),
            b"".join(done(number) for number in range(10, 10 + REMEMBERED + 1)),
            part(3, (0, 3), 3, "done"),
        ]
        with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Mock) as node:
            node.logs = [log + set_step(number, "slice", bytes(1 << 20)) for number, log in enumerate(logs)]
            threading.Thread(target=node.serve_forever).start()
            try:
                self.tool("take", self.folder, "--port", node.server_address[1])
            finally:
                node.shutdown()
        expected = [key_in(0, "whole"), key_in(1, "whole"), key_in(0, "done"), key_in(3, "done"),
                    *(key_in(number, "slice") for number in range(PARTITIONS))]
        with self.restored(cores=1) as copy:
            self.assertCountEqual(resp.plain(copy.call("KEYS", "*")), expected)
        target = self.single()
        self.load(target.port)   # each partition is a slice
        self.assertCountEqual(resp.plain(target.call("KEYS", "*")), expected)


if __name__ == "__main__":
    run()
