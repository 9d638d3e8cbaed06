#!/usr/bin/python3
"""Takes every type from real servers to go-fish and back, by file and by DUMP and RESTORE. When all
arrives, what the servers wrote becomes rdb-samples.tar.xz.

    test/e2e/data/make_rdb.py build/release PATH/redis-server PATH/valkey-server ...
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[2] / folder)
                for folder in ("", "differential")]

from support import rdb_keys as keys
from support import rdb_samples, resp
from support.server import Server


def check(client, expected, what):
    found = keys.content(client)
    wrong = [key for key in {*found, *expected} if found.get(key) != expected.get(key)]
    if wrong:
        sys.exit(f"{what}: these keys differ: {wrong}")


def sample_of(client, path):
    """Without the keys that would make the archive large. With one that does not go back to every
    server: they disagree on how an element of 16,378 bytes ends (docs/migration.md)."""
    client.call("SELECT", 0)
    client.call("DEL", "list:large", "set:long", "hash:long", "zset:long",
                *resp.plain(client.call("KEYS", "noise:????*")))
    client.call("XADD", "stream:sizes", 1, *map(keys.text, keys.SIZES))
    client.call("SAVE")
    return rdb_samples.Sample(path.read_bytes(), list(keys.dumps(client)), keys.digests(client))


def there_and_back(build, binary, folder):
    path = pathlib.Path(folder, "dump.rdb")
    options = "--dir", folder, "--sanitize-dump-payload", "yes"
    with Server(f"{build}/gofish") as server, server.client() as ours:
        with Server(binary, *options) as peer, peer.client() as theirs:
            field_expiry = keys.knows(theirs, "HEXPIRE")
            version = 10 if not field_expiry else 80 if binary.endswith("valkey-server") else 12
            keys.fill(theirs, field_expiry)
            if keys.knows(theirs, "XCFGSET"):
                theirs.call("XADD", "stream:producers", "IDMP", "producer", "once", "*", "a", "b")
            expected = keys.content(theirs)
            keys.restore(ours, keys.dumps(theirs))
            check(ours, expected, "RESTORE here")
            ours.call("FLUSHALL")
            theirs.call("SAVE")
            subprocess.run([f"{build}/tools/rdb-import", path, "--port", str(server.port)],
                           check=True)
            check(ours, expected, "rdb-import")
            sample = sample_of(theirs, path)
        subprocess.run([f"{build}/tools/rdb-export", path, "--port", str(server.port),
                        "--version", str(version)], check=True)
        with Server(binary, *options) as peer, peer.client() as theirs:
            check(theirs, expected, "rdb-export")
            if version == 80:   # Valkey does not take Redis's type for these
                ours.pipeline([("SELECT", 0), ("DEL", "hash:expiring", "hash:expiring:long")])
            theirs.call("FLUSHALL")
            keys.restore(theirs, keys.dumps(ours))
            check(theirs, keys.content(ours), "RESTORE there")
    return sample


def main(build, *binaries):
    samples = {}
    for binary in binaries:
        version = re.search(r"v=(\S+)", subprocess.check_output([binary, "--version"], text=True))[1]
        with tempfile.TemporaryDirectory() as folder:
            samples[f"{os.path.basename(binary)}-{version}"] = there_and_back(build, binary, folder)
    rdb_samples.save(samples)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*map(os.path.abspath, sys.argv[1:]))
