#!/usr/bin/python3
"""Makes an archive for stored_data.py with a released server. One that is checked in is never made
again: a new release gets new ones.

    test/e2e/data/make.py OLD/gofish test/e2e/data/4e293eb-log-2.tar.xz
    test/e2e/data/make.py OLD/gofish test/e2e/data/4e293eb-log-1.tar.xz --log-compression no

It holds a data directory of two cores (keys from a rewrite, a restart, then commands), and what that
server answered about every key: contents.json and dumps.json.
"""

import io
import json
import pathlib
import sys
import tarfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from support import stored              # noqa: E402
from support.server import Server       # noqa: E402


def make(binary, archive_path, *options):
    server = Server(str(pathlib.Path(binary).resolve()), *stored.OPTIONS, *options, cores=2)
    stored.write(server, 1)
    stored.rewrite(server)
    server.end()
    server.restart(*stored.OPTIONS, *options)
    stored.write(server, 2)
    files = {"contents.json": json.dumps(stored.contents(server)).encode(),
             "dumps.json": json.dumps(stored.dumps(server)).encode()}
    server.end()
    directory = pathlib.Path(server.directory)
    for path in [directory / "gofish", *sorted(directory.rglob("*.log"))]:
        files[str(path.relative_to(directory))] = path.read_bytes()
    server.discard()
    with tarfile.open(archive_path, "w:xz") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    make(*sys.argv[1:])
