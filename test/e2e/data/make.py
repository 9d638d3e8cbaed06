#!/usr/bin/python3
"""Makes an archive for stored_data.py with a released server. One that is checked in is never made
again: a new release gets new ones.

    test/e2e/data/make.py OLD/gofish test/e2e/data/4e293eb-log-2.tar.xz
    test/e2e/data/make.py OLD/gofish test/e2e/data/4e293eb-log-1.tar.xz --log-compression no
    test/e2e/data/make.py OLD/gofish test/e2e/data/c7430c1-log-3.tar.xz
    test/e2e/data/make.py OLD/gofish test/e2e/data/c7430c1-cluster.tar.xz --cluster

It holds a data directory of two cores (keys from a rewrite, a restart, then commands), and what that
server answered about every key: contents.json and dumps.json. With --cluster it holds the directories
0, 1 and 2 of three members that were killed, which also have a function library and a CONFIG SET.
"""

import io
import json
import pathlib
import sys
import tarfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from cluster_nodes import Cluster       # noqa: E402
from support import resp, stored        # noqa: E402
from support.server import Server       # noqa: E402


def files_of(server, prefix=""):
    directory = pathlib.Path(server.directory)
    return {prefix + str(path.relative_to(directory)): path.read_bytes()
            for path in sorted(directory.rglob("*")) if path.is_file() and path.name != "stderr"}


def single(binary, options):
    server = Server(binary, *stored.OPTIONS, *options, cores=2)
    stored.write(server, 1)
    stored.rewrite(server)
    server.end()
    server.restart(*stored.OPTIONS, *options)
    stored.write(server, 2)
    files = {"contents.json": json.dumps(stored.contents(server)).encode(),
             "dumps.json": json.dumps(stored.dumps(server)).encode()}
    server.end()
    files.update(files_of(server))
    server.discard()
    return files


def members(binary):
    with Cluster(*stored.OPTIONS, "--durability", "sync", "--partitions", 8, cores=(1, 2, 2),
                 program=binary) as cluster:
        cluster.wait_ready()
        leader = cluster.wait_leader()
        assert not leader.call("FUNCTION", "LOAD", stored.LIBRARY).is_error()
        assert leader.call("CONFIG", "SET", "timeout", 7000) == resp.OK
        stored.write(leader, 1)
        stored.rewrite(leader)
        stored.write(leader, 2)
        files = {"contents.json": json.dumps(stored.contents(leader)).encode()}
        for node in cluster:
            node.kill()
        for seat, node in enumerate(cluster):
            files.update(files_of(node, f"{seat}/"))
    return files


def make(binary, archive_path, *options):
    binary = str(pathlib.Path(binary).resolve())
    files = members(binary) if options == ("--cluster",) else single(binary, options)
    with tarfile.open(archive_path, "w:xz") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    make(*sys.argv[1:])
