"""Counts the lines of shards/ that ask which layout the node is in, for tools/tidy.

The layouts are a single node, a cluster with one leader, and a spread cluster with or without
copies. Code that asks for the layout is right for some of them by accident. It should ask for the
property that it needs (shards/base/partitions/node_layout.h), or be reached through a hook.

A line asks for the layout if it has one of

    a pointer that only some layouts have, as a truth value     if (worker->directory)
    a name for a layout                                         gf_view_is_cluster(view)
    an alias: a bool function or variable that is one such test has_logs(conn)
"""
import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

CEILING = 72  # lower it with each line that goes; never raise it

PATH = r"(?:\w+(?:\(\w*\))?(?:\[[^\]]*\])?(?:->|\.))*"
POINTERS = {
    "directory": PATH + r"directory",
    "serving": PATH + r"(?:durable(?:->|\.)|(?<![.>]))serving",
    "identity": PATH + r"server(?:->|\.)identity",
    "room": PATH + r"(?:worker|keeper|home)->(?:peers|gate|relays|nodes|spread)",
}
NAMES = {
    "view": r"\bgf_(?:view_is|office_has)_cluster\(|\bseats_count (?:[=!]=|>) 0",
    "is_spread": r"\b(?:gf_identity_)?is_spread\b(?! = )|"
                 r"\bgf_(?:identity_has_copies|membership_is_cache)\(",
    "setting": r"\bcluster_leaders [=!]=|\bsettings(?:->|\.)peers\[0\]",
}
OTHER_MEANING = re.compile(r"/balance\.[ch]$")  # of is_spread: the load is spread over cores
ALIAS = re.compile(r"\bbool (\w+)\([^(){};]*\)\n\{\n(?:[^{}]*;\n\n)?    return ([^;]*);\n\}|"
                   r"\bbool (\w+) =\s([^;]*);")

DECLARATION = re.compile(r"\S| +bool \w+;")


class Question(NamedTuple):
    path: str
    line: int
    kind: str


def truth(pointer: str) -> str:
    """A pattern for the pointer where it is a condition, and not a value that is passed on."""
    whole = rf"(?<![\w.>]){pointer}\b(?!->|\.|\(|\[)"
    return (rf"(?:!|&&\s+|\|\|\s+|\b(?:if|while|GF_ASSERT|GF_UNLIKELY|GF_LIKELY) ?\()({whole})|"
            rf"({whole})(?=\s+(?:&&|\|\||\?|[=!]= NULL))")


TESTS = {kind: re.compile(truth(pointer)) for kind, pointer in POINTERS.items()} | {
    kind: re.compile(f"({name})") for kind, name in NAMES.items()}


def tests(path: str, code: str) -> Iterator[tuple[int, str]]:
    """The offset and kind of each test of the layout."""
    for kind, pattern in TESTS.items():
        if kind != "is_spread" or not OTHER_MEANING.search(path):
            yield from ((match.start(match.lastindex or 0), kind)
                        for match in pattern.finditer(code))


def is_one_test(path: str, expression: str) -> bool:
    return not re.search(r"&&|\|\||\?", expression) and any(tests(path, f"if ({expression})"))


def aliases(path: str, code: str) -> Iterator[tuple[str, int, int]]:
    """The name of each alias, and the offsets between which it is known."""
    for match in ALIAS.finditer(code):
        if match.group(1) and is_one_test(path, match.group(2)):
            yield match.group(1), match.end(), len(code)
        elif match.group(3) and is_one_test(path, match.group(4)):
            yield match.group(3), match.end(), code.find("\n}", match.end())


def questions(codes: Mapping[str, str]) -> list[Question]:
    """One for each line that asks. `codes` has C without comments, by path."""
    codes = {path: code for path, code in codes.items() if path.startswith("shards/")}
    known = {path: list(aliases(path, code)) for path, code in codes.items()}
    public = [name for found in known.values() for name, _, _ in found if name.startswith("gf_")]
    lines: dict[tuple[str, int], str] = {}
    for path, code in codes.items():
        found = list(tests(path, code))
        for name, start, end in known[path] + [(name, 0, len(code)) for name in public]:
            use = re.compile(rf"(?<!bool )(?<![\w.>]){name}\b")
            found += [(match.start(), "alias") for match in use.finditer(code, start, end)]
        for offset, kind in found:
            line_start = code.rfind("\n", 0, offset) + 1
            if not DECLARATION.match(code, line_start):
                lines.setdefault((path, code.count("\n", 0, offset) + 1), kind)
    return sorted(Question(path, line, kind) for (path, line), kind in lines.items())
