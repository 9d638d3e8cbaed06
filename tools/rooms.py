"""The rooms of shards/ and modules/, and the rule that a room uses only rooms below it.

This is a part of tools/tidy. A room is a subfolder, which in shards/ lies in a wing. The files of
the folder itself are the room "".

A use is a mention of a function, a function-like macro or a constant object. Such a name belongs to
the room that defines it, wherever it is declared. A pointer that a higher room hands down is no use.

The structs of SHARED hold the state of several rooms. Such a field belongs to the room that defines
its struct, and a mention of the field is a use, too. To test whether a pointer is set is no use. A
field of a plain type belongs to no room.
"""
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple, Protocol

# From the top down.
ROOMS = {
    "shards": {
        "": "puts the server together",
        "admin/http": "the HTTP port: health, metrics, REST and the console",
        "admin/console": "the metrics for Prometheus, and the console's page",
        "admin/commands": "commands about the server, its connections and its figures",
        "services/search": "a query's way over all cores and nodes",
        "services/from_redis": "REPLICAOF: following a Redis or Valkey",
        "services/indexes": "which indexes there are, and keeping them up to date",
        "services/to_redis": "SYNC and PSYNC: a Redis or Valkey follows this server",
        "services/courier": "brings hints to the streams of feeds, and to the other site",
        "services/outbound": "the server as a client of itself, and of other servers",
        "cluster/routing": "a request's way in a spread cluster; transactions over nodes",
        "cluster/ownership": "the map's leader, leases, and moves of partitions between nodes",
        "cluster/one_leader": "which node leads; taking office, and leaving it; clients of the others",
        "cluster/tenure": "a node's health, and how it ceases to serve, in every layout with copies",
        "cluster/transport": "many streams of requests on one connection between two nodes",
        "cluster/peers": "connections to the other nodes; forming a cluster",
        "execution/scripts": "EVAL and FCALL: the keys and slices of a script",
        "execution/script_store": "which scripts and function libraries there are",
        "execution/pubsub": "Pub/Sub, keyspace notifications, client-side caching, MONITOR",
        "execution/dispatch": "parses a command, admits it, and chooses its way",
        "execution/batches": "the one order: commands travel to their keys in numbered sets",
        "execution/transactions": "MULTI, EXEC and WATCH",
        "execution/blocking": "BLPOP and the like: clients that wait for a key",
        "execution/jobs": "a command that waits: for its keys, the disk, or its next slice",
        "execution/run": "the door: runs a command, and does its bookkeeping",
        "execution/requests": "a command in flight, its keys, and its place in a pipeline",
        "execution/txn": "locks, loans and commits over several cores",
        "execution/clients": "listeners and connections",
        "storage/hints": "what a feed or the other site is still to be told",
        "storage/log": "what is kept on disk, and how it is read back",
        "storage/cold": "values on disk, when they do not fit into memory",
        "storage/memory": "maxmemory, expiry, work in the background",
        "base/stats": "counters, timings, the slow log",
        "base/users": "users, and what they may do",
        "base/placement": "which node of a spread cluster owns which partition",
        "base/partitions": "which key is on which core, and who holds it",
        "base/settings": "options",
    },
    "modules": {
        "builtin": "the list of built-in modules",
        "lua": "the interpreter of scripts, and its sandbox",
        "lualibs": "the libraries that scripts use",
        "sites": "the merge of a key that two sites write",
        "keys": "commands on keys of any type",
        "series": "time series, their rules, and queries by label",
        "arrays": "sparse arrays",
        "suggest": "dictionaries that complete a prefix",
        "revisions": "trees with revisions, leases and locks",
        "hybrid": "FT.HYBRID: one ranking from a query and a vector",
        "aggregate": "FT.AGGREGATE: expressions, groups and reducers",
        "search": "FT.SEARCH: from its arguments to its rows",
        "query": "the query language: parsing, matching and scoring",
        "index": "a schema, and one core's index of documents",
        "vectorsets": "vector sets, and their filters",
        "vectors": "nearest neighbours, exact and by HNSW",
        "json": "the JSON commands",
        "jsonpath": "paths into documents",
        "document": "a JSON value as one block of bytes",
        "bloom": "Bloom filters",
        "sketches": "cuckoo filters, count-min, Top-K and t-digest",
        "geo": "positions, stored in sorted sets",
        "streams": "streams and consumer groups",
        "zsets": "sorted sets",
        "sets": "sets",
        "lists": "lists",
        "hashes": "hashes",
        "strings": "strings, bitmaps, HyperLogLogs",
        "command": "COMMAND, the HELP of every command, ACL categories",
        "arguments": "expiry times, timeouts and cursors as clients write them",
        "shapes": "containers that several types are made of",
        "": "the contract between commands and the server; the registry",
        "keyspace": "one database: from a key to its value",
    },
}
# These headers lay out the state of all rooms. Any .c may include them, and use the one function
# that finds that state. A room's header may not include them.
FLOOR_PLAN = {"shards/worker.h", "shards/server.h", "gf_worker_of"}
SHARED = ("gf_worker", "gf_server", "gf_conn")

NAME = r"(?:gf|GF)_\w+"
DEFINITION = re.compile(rf"^(?:\w[^\n;={{]*?)?\b(gf_\w+)\([^;{{}}]*\)\n\{{"
                        rf"|^#define ({NAME})\("
                        rf"|^(?:static )?const [^\n;(=]*?\b(gf_\w+)(?:\[[^\]]*\])* =", re.M)
MENTION = re.compile(rf"(?<!struct )(?<!union )(?<!enum )\b{NAME}")
STRUCT = re.compile(r"^struct (gf_\w+) \{(.*?)^\};", re.M | re.S)
FIELD = re.compile(r"\bstruct (gf_\w+) (\*?)(?:const |\*)*(\w+)(?:\[[^\]]*\])*;")
# `holder->field`, `holder[i].field` or `holder(x)->field`. Only the holder is consumed, so that the
# field can be the next holder.
ACCESS = re.compile(r"\b(\w+)(?=(?:\[[^;{}]*?\]|\((?:[^()]|\([^()]*\))*\))?\s*(?:->|\.)(\w+))")
# Before and after a pointer that is only tested.
TEST_BEFORE = re.compile(r"(?:!|&&|\|\||\b(?:if|GF_ASSERT|GF_LIKELY|GF_UNLIKELY) ?\()\s*[\w>.-]*$")
TEST_AFTER = re.compile(r"\s*(?:&&|\|\||\?|[!=]= NULL)")
BEGIN, END = "<!-- rooms -->", "<!-- /rooms -->"
PICTURE = re.compile(f"{BEGIN}.*?{END}", re.S)


class File(Protocol):
    """What this rule needs to know of a file."""

    text: str
    code: str  # C without comments and literals; empty for other files
    includes: list[tuple[int, bool, str]]  # line, whether in <>, name


class Use(NamedTuple):
    """A file's first mention of a name or header that belongs to another room."""

    path: str
    line: int
    name: str
    home: str  # the path that defines it


Finding = tuple[str, int, str]  # path, line, message


def room_of(path: str) -> str:
    folder, *subfolders, _ = path.split("/")
    has_wings = any("/" in room for room in ROOMS[folder])
    return "/".join(subfolders[:2 if has_wings else 1])


def fields_used(code: str, holders: set[str],
                fields: Mapping[str, tuple[str, bool]]) -> dict[str, int]:
    """The line of the first use of each field. fields: its home, and whether it is a pointer."""
    lines: dict[str, int] = {}
    for match in ACCESS.finditer(code):
        holder, name = match.groups()
        if holder not in holders or name not in fields:
            continue
        end = match.end(2)
        is_tested = TEST_AFTER.match(code, end) or (
            code[end] in ");" and TEST_BEFORE.search(code, max(end - 100, 0), end))
        if not (fields[name][1] and is_tested):
            lines.setdefault(name, code.count("\n", 0, end) + 1)
    return lines


class Folder:
    """One folder with rooms."""

    def __init__(self, name: str, tree: Mapping[str, File]) -> None:
        self.name = name
        self.readme = f"{name}/README.md"
        self.rooms = ROOMS[name]
        self.label_width = max(len(self._label(room)) for room in self.rooms) + 1
        self.depth = {room: depth for depth, room in enumerate(self.rooms)}
        self.files = {path: file for path, file in tree.items() if path.startswith(name + "/")}
        self.sources = {path: file for path, file in self.files.items()
                        if file.code and room_of(path) in self.rooms}
        self.calls = [*self._calls(), *self._fields()]
        self.upward = [use for use in (*self.calls, *self._includes())
                       if self.depth[room_of(use.home)] < self.depth[room_of(use.path)]]

    def _calls(self) -> Iterator[Use]:
        defined = {path: {"".join(names) for names in DEFINITION.findall(file.code)}
                   for path, file in self.sources.items()}
        homes = {name: path for path, names in defined.items() for name in names}
        for path, file in self.sources.items():
            seen = defined[path] | FLOOR_PLAN
            for match in MENTION.finditer(file.code):
                name = match.group()
                if name not in seen and room_of(homes.get(name, path)) != room_of(path):
                    yield Use(path, file.code.count("\n", 0, match.start()) + 1, name, homes[name])
                seen.add(name)

    def _fields(self) -> Iterator[Use]:
        structs = {name: (path, body) for path, file in self.sources.items()
                   for name, body in STRUCT.findall(file.code)}
        for shared in SHARED:
            fields = {name: (structs[kind][0], bool(star))
                      for kind, star, name in FIELD.findall(structs.get(shared, ("", ""))[1])
                      if kind in structs and structs[kind][0] not in FLOOR_PLAN}
            # What can hold such a struct: a member of any struct, a function, a file's variable.
            holder = re.compile(rf"\bstruct {shared} (?:const |\*)*(\w+)(\(?)")
            members = {name for _, body in structs.values() for name, _ in holder.findall(body)}
            functions = {name for file in self.sources.values()
                         for name, call in holder.findall(file.code) if call}
            for path, file in self.sources.items():
                holders = members | functions | {name for name, _ in holder.findall(file.code)}
                for name, line in fields_used(file.code, holders, fields).items():
                    if room_of(fields[name][0]) != room_of(path):
                        yield Use(path, line, f"{shared}.{name}", fields[name][0])

    def _includes(self) -> Iterator[Use]:
        for path, file in self.sources.items():
            for line, _, name in file.includes:
                if name in self.sources and not (name in FLOOR_PLAN and path.endswith(".c")):
                    yield Use(path, line, "#include", name)

    def _label(self, room: str) -> str:
        return f"{room or self.name}/"

    def picture(self) -> str:
        """The rooms as the floors of a house, with the markers that surround them in the README."""
        rows = [f"{self._label(room):{self.label_width}} {about}" for room, about in self.rooms.items()]
        width = max(map(len, rows))
        wall = f"+-{'-' * width}-+"
        arrow = ["calls", *["  |"] * (len(rows) - 2), "  v"]
        floors = [f"| {row:{width}} |  {mark}" for row, mark in zip(rows, arrow)]
        return "\n".join([BEGIN, "```", wall, *floors, wall, "```", END])

    def redrawn(self) -> str:
        """The text of the folder's README with an up-to-date picture."""
        return PICTURE.sub(lambda _: self.picture(), self.files[self.readme].text)

    def table(self) -> str:
        """How many names each room uses of each other room, and every use that goes up."""
        names = {(room_of(use.path), room_of(use.home), use.name) for use in self.calls}
        counts = Counter((user, home) for user, home, _ in names)
        lines = [f"{self.name}/: how many names of the column's room the row's room uses",
                 " " * (3 + self.label_width) + "".join(f"{depth:4}" for depth in self.depth.values())]
        for user, depth in self.depth.items():
            cells = ["\\" if home == user else counts[user, home] or "." for home in self.rooms]
            label = f"{depth:2} {self._label(user):{self.label_width}}"
            lines.append(label + "".join(f"{cell:>4}" for cell in cells))
        lines.append(f"upward: {len(self.upward)}")
        lines += [f"  {use.path}:{use.line}: {use.name} ({use.home})" for use in sorted(self.upward)]
        return "\n".join(lines)

    def findings(self) -> Iterator[Finding]:
        for use in self.upward:
            yield use.path, use.line, f"{use.name}: {use.home} is in a higher room"
        if self.readme in self.files and self.picture() not in self.files[self.readme].text:
            yield self.readme, 1, f"no current picture between {BEGIN} and {END}: tools/tidy --fix"
        for room in {room_of(path) for path in self.files}:
            yield from self._room_findings(room)

    def _room_findings(self, room: str) -> Iterator[Finding]:
        """A README names a file in backquotes: `ring.c`, or `ring` for both ring.h and ring.c."""
        paths = [path for path in self.files if room_of(path) == room]
        readme = str(PurePosixPath(self.name, room, "README.md"))
        if room not in self.rooms:
            yield paths[0], 1, f"{room}/ is not in the table of tools/rooms.py"
        elif readme not in self.files:
            yield paths[0], 1, f"there is no {readme}"
        else:
            named = set(re.findall(r"`([\w.]+)`", self.files[readme].text))
            for file in (PurePosixPath(path) for path in paths if path in self.sources):
                if not named & {file.name, file.stem}:
                    yield readme, 1, f"does not name `{file.name}`"


def folders(tree: Mapping[str, File]) -> list[Folder]:
    """The folders of the table that have rooms in this tree."""
    return [Folder(name, tree) for name in ROOMS
            if any(path.startswith(name + "/") and room_of(path) for path in tree)]
