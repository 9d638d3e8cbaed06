"""Recognises where references after Redis 7.0 differ from it, and go-fish does not follow. accepted.py has the rows."""

import re

NO_FLOAT = re.compile(rb"ERR .*not a (valid )?(float|double)|ERR need numeric")
OLD_FLOAT = re.compile(rb"\(?( .*|[+-]?0[xX].*|.*\0.*|.*[eE][+-]?\d{3,}|)", re.DOTALL)   # strtod takes it


def _valkey_9_refuses(pair):
    return pair.release >= ("valkey", (9, 0)) and pair.left.is_error()


def odd_cursor(pair):
    at = 1 if pair.name == b"scan" else 2
    return pair.release > ("redis", (7, 0)) and b"ERR invalid cursor" in (pair.left.value, pair.right.value) \
        and pair.words[at][:1] in (b"-", b" ", b"")


def lowest_count(pair):
    return pair.release[1] > (8, 0) and pair.name == b"lrem" and pair.left.is_error() \
        and pair.words[2:3] == (b"%d" % -2 ** 63,)


def _same_places(left, right):
    if left == right or left.kind != right.kind or None in (left.value, right.value):
        return left == right
    if left.kind == "*":
        return len(left.value) == len(right.value) and all(map(_same_places, left.value, right.value))
    try:
        return (b"%.17f" % float(left.value)).rstrip(b"0") == right.value
    except ValueError:
        return False


def long_coordinates(pair):
    return pair.release[0] == "redis" and pair.release[1] >= (8, 0) and pair.name.startswith(b"geo") \
        and _same_places(pair.left, pair.right)


def embedded_strings(pair):
    return pair.release[1] > (8, 0) and (pair.name, pair.sub) == (b"object", b"encoding") \
        and {pair.left.value, pair.right.value} == {b"raw", b"embstr"}


def valkeys_texts(pair):
    if not _valkey_9_refuses(pair) or not pair.right.is_error():
        return False
    if pair.name == b"bitcount":   # of two mistakes, it tells the later one
        return pair.left.value == b"ERR syntax error" and b"not an integer" in pair.right.value
    text = pair.left.value.replace(b"BYRADIUS, BYBOX and BYPOLYGON", b"BYRADIUS and BYBOX")
    return pair.right.value == re.sub(rb"member .* does not exist", b"could not decode requested zset member", text)


def valkey_is_stricter(pair):
    if pair.release[0] == "valkey" and pair.name == b"scan":
        return pair.left.is_error() and pair.left.value.startswith(b"ERR unknown type name")
    if not _valkey_9_refuses(pair):
        return False
    if pair.name == b"getex":
        return pair.right.value is None or pair.right.value.startswith(b"WRONGTYPE")
    return bool(NO_FLOAT.match(pair.left.value)) and any(map(OLD_FLOAT.fullmatch, pair.words[2:]))
