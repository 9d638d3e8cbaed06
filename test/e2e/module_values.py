#!/usr/bin/python3
"""The values of RedisJSON, RedisBloom and RediSearch come in and go out: as payloads and in files."""

import os
import random
import struct
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import rdb_old as old
from support.fixture import ServerCase, binary, run, shell
from support.rdb_modules import MODULE, Bloom, module_value
from support.resp import OK, bulk, number, plain

TEXT = '{"a":[1,1.0,-9223372036854775808,18446744073709551615],"é":"\\n","n":null}'.encode()
ITEMS = [b"%d" % index for index in range(250)]
FISH = [(b"hake", 2.0 ** -149, b""), (b"Hoki", 3.0, b"17")]   # the smallest float stands for 0


def document(version, *fields):
    return module_value("ReJSON-RL", version, *fields)


def suggestions(version, *entries):
    rows = [(text + b"\0", score, data + b"\0", 0)[:2 + version] for text, score, data in entries]
    return module_value("trietype0", version, len(rows), *sum(rows, ()))


def typed(tag, form, *numbers):
    data = struct.pack(f"<{len(numbers)}{form}", *numbers)
    return b"\xda" + struct.pack(">I", tag) + bytes([0x40 + len(data)]) + data


# The untagged ones are from appendix A of RFC 8949.
CBOR = [(bytes.fromhex(item), text) for item, text in (
    ("1903e8", "1000"), ("1bffffffffffffffff", "18446744073709551615"), ("3903e7", "-1000"),
    ("f93c00", "1.0"), ("f98000", "-0.0"), ("f90001", "5.9604644775390625e-8"), ("f97e00", "null"),
    ("fa47c35000", "100000.0"), ("fb3ff199999999999a", "1.1"), ("f4", "false"), ("f6", "null"),
    ("62225c", '"\\"\\\\"'), ("80", "[]"), ("a26161016162820203", '{"a":1,"b":[2,3]}'))]
CBOR += [(typed(tag, form, 1, 200), "[1,200]") for tag, form in zip((64, 69, 70, 71), "BHIQ")]
CBOR += [(typed(tag, form, 1, -128), "[1,-128]") for tag, form in zip((72, 77, 78, 79), "bhiq")]
CBOR += [(typed(tag, form, 0.5, -2), "[0.5,-2.0]") for tag, form in zip((84, 85, 86), "efd")]
CBOR += [(typed(0x10000, "H", 0x3fc0), "[1.5]")]
ALL_CBOR = bytes([0x98, len(CBOR)]) + b"".join(item for item, _ in CBOR)


def values():
    model = Bloom()
    for item in ITEMS:
        model.add(item)
    return {b"two": document(2, TEXT, 0), b"indexed": document(2, TEXT, 1, b"key", b"index"),
            b"three": document(3, TEXT), b"four": document(4, ALL_CBOR), b"bloom": model.value(),
            b"fish": suggestions(2, *reversed(FISH))}


def payload(value):
    return old.payload(8, MODULE, value)


class Values(ServerCase):
    def restore_all(self):
        for key, value in values().items():
            self.check(OK, "RESTORE", key, 0, payload(value))

    def check_all(self):
        for key in ("two", "indexed", "three"):
            self.check(bulk(payload(document(3, TEXT))), "DUMP", key)
        self.check(bulk("[%s]" % ",".join(text for _, text in CBOR)), "JSON.GET", "four")
        self.check(bulk(payload(values()[b"bloom"])), "DUMP", "bloom")
        self.assertEqual(plain(self.client.call("BF.MEXISTS", "bloom", *ITEMS)),
                         [1] * len(ITEMS))
        self.check(bulk(payload(suggestions(1, *FISH))), "DUMP", "fish")
        self.assertEqual(plain(self.client.call("FT.SUGGET", "fish", "h", "WITHSCORES", "WITHPAYLOADS")),
                         [b"Hoki", b"1.5", b"17", b"hake", b"0", None])

    def tool(self, name, *words, status=0):
        done, out, err = shell([os.path.join(os.path.dirname(binary()), "tools", name), *words,
                                "--port", self.server.port])
        self.assertEqual(done, status, out + err)
        return out + err

    def file(self, *records):
        file = self.enterContext(tempfile.NamedTemporaryFile())
        file.write(old.dump(12, *records))
        file.flush()
        return file.name

    def test_payloads(self):
        self.restore_all()
        self.check_all()

    def test_bad_payloads(self):
        for value in (document(3, b"{"), document(3, 7), document(3, b"1", 0), document(9, b"1"),
                      document(3, b"[" * 129 + b"]" * 129), document(4, b"\x81" * 5000 + b"\x00"),
                      document(4, b"\x9b" + b"\xff" * 8), document(4, b"\xa1\x01\x01"),
                      document(4, b"\x01\x01"), document(4, typed(85, "B", 1)),
                      suggestions(3, *FISH), suggestions(1, (b"", 1.0, b"")),
                      suggestions(1, (b"a", float("nan"), b"")), module_value("trietype0", 1, 2 ** 60),
                      module_value("MBbloom--", 4, 0, 0, 5, 2),
                      module_value("MBbloom--", 4, 0, 1, 5, 2, 9, 0.1, 3, 5.0, 640, 0, b"few", 0)):
            self.check_error("ERR Bad data format", "RESTORE", "k", 0, payload(value))
        self.check(number(0), "DBSIZE")

    def test_a_damaged_payload_is_refused_or_makes_a_sound_value(self):
        chance = random.Random(1)
        for value in list(values().values()) * 100:
            damaged = bytearray(value)
            damaged[chance.randrange(9, min(len(value), 300))] = chance.randrange(256)
            if self.client.call("RESTORE", "k", 0, payload(bytes(damaged)), "REPLACE") == OK:
                self.check(OK, "RESTORE", "k", 0, self.client.call("DUMP", "k").value, "REPLACE")

    def test_files(self):
        path = self.file(b"\xf7" + module_value("ft_index0", 25, 1, 0),
                         *(old.record(MODULE, key, value) for key, value in values().items()))
        self.assertNotIn("index", self.tool("rdb-import", path))
        self.check_all()
        self.assertIn("left out: 6 values", self.tool("rdb-export", path, "--skip-modules"))
        self.tool("rdb-export", path)
        self.assertIn("RDB looks OK", shell(["redis-check-rdb", path])[1])
        self.check(OK, "FLUSHALL")
        self.tool("rdb-import", path)
        self.check_all()

    def test_suggestions_beyond_the_limits_can_be_left_out(self):
        path = self.file(old.record(MODULE, b"big", suggestions(1, (b"a", 1.0, bytes(2 << 20)))),
                         old.record(MODULE, b"fish", suggestions(1, *FISH)))
        self.assertIn("above 1 MB", self.tool("rdb-import", path, status=1))
        self.assertIn("left out: 1", self.tool("rdb-import", path, "--skip-modules"))
        self.assertEqual(plain(self.client.call("KEYS", "*")), [b"fish"])

    def test_a_file_with_a_broken_document_changes_nothing(self):
        path = self.file(old.record(MODULE, b"good", document(3, TEXT)),
                         old.record(MODULE, b"bad", document(3, b"[1,")))
        self.assertIn("no JSON", self.tool("rdb-import", path, status=1))
        self.check(number(0), "DBSIZE")


if __name__ == "__main__":
    run()
