"""RDB files as servers wrote them that nobody installs any more: zipmaps (until 2.4), ziplists (until
6.2), scores as text, expiries in seconds, streams of Redis 5; and any others by hand.

    with open(path, "wb") as file:
        file.write(dump(6, record(HASH_ZIPMAP, b"key", string(zipmap([b"field", b"value"])))))

The format is described in format.h, cursor.h and packed.h of protocol/rdb/.
"""

import struct

STRING, LIST, SET, ZSET, HASH = 0, 1, 2, 3, 4
HASH_ZIPMAP, LIST_ZIPLIST, SET_INTSET, ZSET_ZIPLIST, HASH_ZIPLIST, LIST_QUICKLIST, STREAM = \
    9, 10, 11, 12, 13, 14, 15
EXPIRE_S, DATABASE = b"\xfd", b"\xfe"


def crc64(data):
    """One bit after the other, unlike the programs' own."""
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
    return crc


def length(number):
    if number < 64:
        return bytes([number])
    if number < 16384:
        return struct.pack(">H", 0x4000 | number)
    return b"\x80" + struct.pack(">I", number) if number < 2 ** 32 else \
        b"\x81" + struct.pack(">Q", number)


def string(data):
    return length(len(data)) + data


def score(number):
    """A score as text."""
    if number in (float("inf"), float("-inf")):
        return b"\xfe" if number > 0 else b"\xff"
    text = b"%.17g" % number
    return bytes([len(text)]) + text


def record(kind, key, value):
    return bytes([kind]) + string(key) + value


def texts(items):
    """A collection element by element."""
    return length(len(items)) + b"".join(map(string, items))


def _ziplist_number(number):
    if 0 <= number <= 12:
        return bytes([0xf1 + number])
    for kind, size in ((0xfe, 1), (0xc0, 2), (0xf0, 3), (0xd0, 4), (0xe0, 8)):
        if -2 ** (8 * size - 1) <= number < 2 ** (8 * size - 1):
            return bytes([kind]) + number.to_bytes(size, "little", signed=True)
    raise ValueError(number)


def ziplist(items):
    """Of numbers and texts."""
    body, last, last_size = b"", 10, 0
    for item in items:
        if isinstance(item, int):
            element = _ziplist_number(item)
        elif len(item) < 64:
            element = bytes([len(item)]) + item
        elif len(item) < 16384:
            element = struct.pack(">H", 0x4000 | len(item)) + item
        else:
            element = b"\x80" + struct.pack(">I", len(item)) + item
        before = bytes([last_size]) if last_size < 254 else b"\xfe" + struct.pack("<I", last_size)
        last = 10 + len(body)
        last_size = len(before + element)
        body += before + element
    return struct.pack("<IIH", 11 + len(body), last, len(items)) + body + b"\xff"


def zipmap(items):
    """Of fields and values in turn; behind each value are two bytes that are not used."""
    def size(item):
        return bytes([len(item)]) if len(item) < 254 else b"\xfe" + struct.pack("<I", len(item))
    return bytes([min(len(items) // 2, 254)]) + b"".join(
        size(item) + (b"\x02" + item + b"??" if at % 2 else item)
        for at, item in enumerate(items)) + b"\xff"


def intset(size, numbers):
    return struct.pack("<II", size, len(numbers)) + b"".join(
        number.to_bytes(size, "little", signed=True) for number in sorted(numbers))


def listpack(items):
    """Of numbers that are not negative, and texts below 64 bytes."""
    body = b""
    for item in items:
        if isinstance(item, int):
            element = bytes([item]) if item < 128 else b"\xf4" + struct.pack("<q", item)
        else:
            element = bytes([0x80 | len(item)]) + item
        body += element + bytes([len(element)])
    return struct.pack("<IH", 7 + len(body), len(items)) + body + b"\xff"


def dump(version, *records, checksum=True):
    magic = b"REDIS%04d" if version < 80 else b"VALKEY%03d"
    data = magic % version + b"".join(records) + b"\xff"
    return data + struct.pack("<Q", crc64(data) if checksum else 0)


def payload(version, kind, value):
    """What DUMP answers."""
    data = bytes([kind]) + value + struct.pack("<H", version)
    return data + struct.pack("<Q", crc64(data))
