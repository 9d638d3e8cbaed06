"""Drops packets on the loopback of a network namespace that the test has made for itself."""

import contextlib
import os
import subprocess
import sys

INSIDE = "GF_OWN_NETWORK"
UNSHARE = ["unshare", "--net", *(["--map-root-user"] if os.geteuid() else [])]
LOOPBACK = "ip link set lo mtu 1500 up"
LARGE = "ip length > 1400"
THIRTY_PERCENT = "numgen random mod 100 < 30"


def is_entered():
    return os.environ.get(INSIDE) == str(os.getpid())


def enter():
    """Runs this program again in a new namespace, if this machine allows that and has nftables."""
    if is_entered():
        subprocess.run(LOOPBACK.split(), check=True)
        return
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if subprocess.run([*UNSHARE, "sh", "-ec", f"{LOOPBACK}; nft add table ip trial"], capture_output=True).returncode == 0:
        os.execvpe("unshare", [*UNSHARE, sys.executable, *sys.argv], {**os.environ, INSIDE: str(os.getpid())})


@contextlib.contextmanager
def dropping(*matches):
    """Each match is an expression of nftables."""
    if not is_entered():
        raise RuntimeError("this is not the test's own network")
    rules = "".join(f"; add rule ip loss input {match} drop" for match in matches)
    subprocess.run(["nft", "add table ip loss; add chain ip loss input { type filter hook input priority 0; }" + rules], check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", "delete table ip loss"], check=True)
