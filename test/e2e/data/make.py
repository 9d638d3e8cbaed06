#!/usr/bin/python3
"""Makes an archive for stored_data.py with a released server. One that is checked in is never made
again: a new release gets new ones.

    test/e2e/data/make.py OLD/gofish KIND test/e2e/data/COMMIT-NAME.tar.xz [OPTION ...]

Each has contents.json, which is what that server answered about every key, and by its KIND:

    single    a data directory of two cores (keys from a rewrite, a restart, then commands); dumps.json
    cluster   the directories 0, 1 and 2 of three members that were killed, after a CONFIG SET
    spread    the same of a spread cluster with copies
    cache     the same of a spread cluster without copies, which stores no keys
    backups   the folders `full` and `archive`, which OLD/gofish-backup has taken of a spread cluster
    sites     the directories 0 and 1 of two linked nodes, with hints for each other and for a feed; no contents

All but `cache` and `sites` have a feed that has delivered, one whose hints wait, and hints for a site that is down.
The folder `partner` is that site's directory.
"""

import io
import json
import pathlib
import subprocess
import sys
import tarfile
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from cluster_nodes import Cluster        # noqa: E402
from site_nodes import stored_partner, stored_sites   # noqa: E402
from spread_nodes import Spread          # noqa: E402
from support import resp, stored         # noqa: E402
from support.fixture import eventually   # noqa: E402
from support.server import Server        # noqa: E402


def files_of(directory, prefix=""):
    return {prefix + str(path.relative_to(directory)): path.read_bytes()
            for path in sorted(pathlib.Path(directory).rglob("*"))
            if path.is_file() and path.name != "stderr" and not path.name.startswith("reserve")}


def send(node, text):
    with node.client() as client:
        for line in text.split(";"):
            reply = client.call(*line.split())
            assert not reply.is_error(), (line, reply)
    return resp.plain(reply)


def leave_hints(server):
    """stored_data.check_hints expects these."""
    partner = stored_partner(server.binary)
    partner.start()
    partner.wait_ready()
    send(server, f"INCR s:n; SET s:gone 1; SITE.LINK 127.0.0.1 {partner.port} PREFIX s:")
    send(partner, f"SITE.LINK 127.0.0.1 {server.port} PREFIX s:; INCRBY s:n 10; SITE.WAIT 0")
    send(server, "SITE.WAIT 0")
    partner.end()
    send(server, "SET changes blocked; FEED.CREATE changes PREFIX f: VALUES; FEED.CREATE delivered PREFIX f:;"
                 "SET f:a 1; INCRBY s:n 100")
    return files_of(partner.directory, "partner/")


def write(server, turn):
    stored.write(server, turn)
    stored.write_newer(server, turn)
    if turn == 1:
        stored.share(server)
        return leave_hints(server)
    send(server, "SET f:a 2; DEL s:gone; FT.SUGADD words fish 1; FT.SYNUPDATE numbers group one two")
    assert eventually(lambda: send(server, "XLEN delivered") == 2, 60)
    return {"contents.json": json.dumps(stored.contents(server)).encode()}


def single(binary, *options):
    server = Server(binary, *stored.OPTIONS, *options, cores=2, port=stored.SPREAD_PORT)
    files = write(server, 1)
    stored.rewrite(server)
    server.end()
    server.restart(*stored.OPTIONS, *options)
    files |= {**write(server, 2), "dumps.json": json.dumps(stored.dumps(server)).encode()}
    server.end()
    return files | files_of(server.directory)


def killed(nodes):
    assert nodes[0].call("CONFIG", "SET", "timeout", 7000) == resp.OK
    for node in nodes:
        node.kill()
    return {name: data for seat, node in enumerate(nodes)
            for name, data in files_of(node.directory, f"{seat}/").items()}


def members(nodes, writer):
    files = write(writer, 1)
    stored.rewrite(writer)
    return files | write(writer, 2) | killed(nodes)


def cluster(binary):
    nodes = Cluster(*stored.OPTIONS, "--durability", "sync", "--partitions", 8, cores=(1, 2, 2),
                    program=binary, secret=True, first_port=stored.SPREAD_PORT)
    nodes.wait_ready()
    return members(nodes, nodes.wait_leader())


def start_spread(binary, copies_count):
    nodes = Spread("--durability-segment-size", "256kb", copies_count=copies_count, partitions=8,
                   cores=(1, 2, 2), program=binary, secret=True, first_port=stored.SPREAD_PORT)
    nodes.wait_settled()
    return nodes


def spread(binary):
    nodes = start_spread(binary, 3)
    return members(nodes, nodes[0])


def cache(binary):
    nodes = start_spread(binary, 1)
    stored.share(nodes[0])
    return {"contents.json": b"{}", **killed(nodes)}


def backups(binary):
    with start_spread(binary, 3) as nodes, tempfile.TemporaryDirectory() as folder:
        tool, port = f"{binary}-backup", ("--port", str(nodes[0].port))
        write(nodes[0], 1)
        archive = subprocess.Popen([tool, "archive", f"{folder}/archive", *port])
        try:
            assert eventually(lambda: list(pathlib.Path(folder).rglob("head")), 60)
            files = write(nodes[0], 2)
        finally:
            archive.terminate()
        assert archive.wait() == 0
        subprocess.run([tool, "take", f"{folder}/full", *port], check=True)
        return files | files_of(folder)


def sites(binary):
    def start(node, text):
        node.start()
        node.wait_ready()
        send(node, text)

    east, west = stored_sites(binary)
    start(east, "INCR s:n; HSET s:h old 1; SET s:gone 1")
    start(west, "PING")
    send(east, f"SITE.LINK 127.0.0.1 {west.port} PREFIX s:")
    send(west, f"SITE.LINK 127.0.0.1 {east.port} PREFIX s:; INCRBY s:n 10; SITE.WAIT 0")
    send(east, "SITE.WAIT 0")
    west.end()
    send(east, "SET changes blocked; FEED.CREATE changes PREFIX f: VALUES; SET f:a 1; INCRBY s:n 100; DEL s:gone")
    stored.rewrite(east)
    send(east, "SET f:a 2; HSET s:h east 1; SET s:text early")
    east.end()
    start(west, "INCRBY s:n 1000; HSET s:h west 1; HDEL s:h old; SET s:text late EXAT 4000000000; RPUSH s:list a")
    west.end()
    return {"contents.json": b"{}", **files_of(east.directory, "0/"), **files_of(west.directory, "1/")}


KINDS = {kind.__name__: kind for kind in (single, cluster, spread, cache, backups, sites)}


def make(binary, kind, archive_path, *options):
    files = KINDS[kind](str(pathlib.Path(binary).resolve()), *options)
    with tarfile.open(archive_path, "w:xz") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[2] not in KINDS:
        sys.exit(__doc__)
    make(*sys.argv[1:])
