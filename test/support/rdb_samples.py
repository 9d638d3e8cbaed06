"""What servers wrote that Debian does not have: an RDB file and DUMP answers of each, with digests of
what they held (support/rdb_keys.py). e2e/data/make_rdb.py makes the archive."""

import ast
import collections
import io
import pathlib
import tarfile

ARCHIVE = pathlib.Path(__file__).parent.parent / "e2e" / "data" / "rdb-samples.tar.xz"

Sample = collections.namedtuple("Sample", "file dumps digests")


def load():
    """Samples by the name and version of their server."""
    with tarfile.open(ARCHIVE) as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive}
    names = [name.removesuffix(".rdb") for name in files if name.endswith(".rdb")]
    return {name: Sample(files[f"{name}.rdb"], *ast.literal_eval(files[f"{name}.keys"].decode()))
            for name in names}


def save(samples):
    with tarfile.open(ARCHIVE, "w:xz") as archive:
        for name, sample in samples.items():
            for suffix, data in (".rdb", sample.file), (".keys", repr(sample[1:]).encode()):
                member = tarfile.TarInfo(name + suffix)
                member.size = len(data)
                archive.addfile(member, io.BytesIO(data))
