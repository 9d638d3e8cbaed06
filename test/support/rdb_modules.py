"""Values as RedisJSON and RedisBloom write them, made by hand: neither module is in Debian."""

import math
import string
import struct

from support import rdb_old as old

MODULE = 7
LETTERS = string.ascii_uppercase + string.ascii_lowercase + string.digits + "-_"
MASK = 2 ** 64 - 1
MULTIPLIER = 0xc6a4a7935bd1e995


def _field(item):
    if isinstance(item, int):
        return b"\x02" + old.length(item)
    if isinstance(item, float):
        return b"\x04" + struct.pack("<d", item)
    return b"\x05" + old.string(bytes(item))


def module_value(name, version, *fields):
    number = sum(LETTERS.index(letter) << 58 - 6 * at for at, letter in enumerate(name))
    return old.length(number | version) + b"".join(map(_field, fields)) + b"\x00"


def murmur(data, seed):
    state = seed ^ len(data) * MULTIPLIER & MASK
    for at in range(0, len(data), 8):
        word = int.from_bytes(data[at:at + 8], "little")
        if at + 8 <= len(data):
            word = word * MULTIPLIER & MASK
            word = (word ^ word >> 47) * MULTIPLIER & MASK
        state = (state ^ word) * MULTIPLIER & MASK
    state = (state ^ state >> 47) * MULTIPLIER & MASK
    return state ^ state >> 47


class Layer:
    def __init__(self, rate, capacity):
        self.rate, self.capacity, self.count = rate, capacity, 0
        self.per_item = -math.log(rate) / 0.480453013918201
        self.hashes = math.ceil(0.693147180559945 * self.per_item)
        self.bits = bytearray((int(capacity * self.per_item) + 63) // 64 * 8)

    def places(self, item):
        first = murmur(item, MULTIPLIER)
        step = murmur(item, first)
        return (divmod((first + index * step & MASK) % (8 * len(self.bits)), 8)
                for index in range(self.hashes))


class Bloom:
    def __init__(self, rate=0.01, capacity=100, expansion=2):
        self.layers = [Layer(rate / 2, capacity)]
        self.expansion = expansion

    def add(self, item):
        for layer in self.layers:
            if all(layer.bits[byte] >> bit & 1 for byte, bit in layer.places(item)):
                return 0
        last = self.layers[-1]
        if last.count == last.capacity:
            last = Layer(last.rate / 2, last.capacity * self.expansion)
            self.layers.append(last)
        for byte, bit in last.places(item):
            last.bits[byte] |= 1 << bit
        last.count += 1
        return 1

    def value(self):
        fields = [sum(layer.count for layer in self.layers), len(self.layers), 5, self.expansion]
        for layer in self.layers:
            fields += [layer.capacity, layer.rate, layer.hashes, layer.per_item,
                       8 * len(layer.bits), 0, layer.bits, layer.count]
        return module_value("MBbloom--", 4, *fields)
