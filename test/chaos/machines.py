"""Nodes on machines of their own: each has a network namespace, a name, a disk and a clock.

The test itself moves into new network and mount namespaces, where it is the router between the
machines. Nothing outside can be reached from there, and the kernel removes it all at the end.
"""

import glob
import itertools
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from support import resp
from support.fixture import eventually
from support.server import PATIENCE, SANITIZED, Server

SKIPPED = 77   # the exit status
PORT = 6379
HOSTS = Path("/run/hosts")
SECRET = Path("/run/secret")
# Sanitizers allow no preloaded library.
FAKETIME = [] if SANITIZED else glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
ROUTER = f"""
    mount -t tmpfs tmpfs /run
    touch {HOSTS}
    mount --bind {HOSTS} /etc/hosts
    echo 1 >/proc/sys/net/ipv4/ip_forward
    ip link set lo up
"""
NEEDS = """
    ip netns add trial
    ip link add name trial type veth peer name eth0 netns trial
    ip rule add iif trial blackhole
"""


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def isolate():
    """Runs this program again in namespaces of its own, or ends it as skipped."""
    if os.environ.get("GF_ISOLATED") == str(os.getpid()):
        shell(ROUTER)
        SECRET.write_text(os.urandom(16).hex())
        return
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    unshare = ["unshare", "--net", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
    trial = subprocess.run([*unshare, "sh", "-ec", ROUTER + NEEDS], capture_output=True, text=True)
    if trial.returncode != 0:
        print(f"skipped: cannot make network namespaces here: {trial.stderr.strip()}")
        sys.exit(SKIPPED)
    os.environ["GF_ISOLATED"] = str(os.getpid())
    os.execvp("unshare", [*unshare, sys.executable, *sys.argv])


class Node(Server):
    """One machine and its server, which does not run before start()."""

    def __init__(self, binary, seat, options, cores, disk_size="256m"):
        super().__init__(binary, cores=cores, port=PORT, start=False)
        self.name = f"node-{seat}"
        self.options = options
        self.subnet = f"10.0.{seat}"
        self.addresses = itertools.cycle(f"{self.subnet}.{host}" for host in range(2, 255))
        self.inside = ["nsenter", f"--net=/run/netns/{self.name}"]
        self.disk = Path("/run", self.name)
        self.clock = Path(self.directory, "clock")
        self.shift_clock(0)
        shell(f"""
            mkdir -p {self.disk}
            mount -t tmpfs -o size={disk_size} tmpfs {self.disk}
            ip netns add {self.name}
            ip link add name {self.name} type veth peer name eth0 netns {self.name}
            ip address add {self.subnet}.1/24 dev {self.name}
            ip link set {self.name} up
        """)
        self.change_address()

    def remove(self):
        self.discard()
        shell(f"ip link delete {self.name}; ip netns delete {self.name}; umount -l {self.disk}")

    def _arguments(self, cores):
        clock = [f"LD_PRELOAD={FAKETIME[0]}", f"FAKETIME_TIMESTAMP_FILE={self.clock}",
                 "FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1"] if FAKETIME else []
        return [*self.inside, "env", *clock, self.binary, "--node-name", self.name,
                "--dir", str(self.disk / "data"), "--cores", str(cores),
                "--cluster-secret-file", str(SECRET), "--protected-mode", "no"]

    # -- the process

    def start(self):
        # The kernel ends a killed process's io_uring, and so its listener, a little later.
        eventually(lambda: not subprocess.check_output([*self.inside, "ss", "-Hlt"]))
        self.restart(*self.options, ready=False)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def is_ready(self):
        return self.ask("HEALTH") == b"OK"

    def client(self, timeout=10.0):
        return resp.Client(PORT, self.address, timeout * PATIENCE)

    def ask(self, *words, timeout=10.0):
        """The plain reply; None if there is none, or an error."""
        try:
            with self.client(timeout) as client:
                reply = client.call(*words)
        except (OSError, resp.Closed):
            return None
        return None if reply.is_error() else resp.plain(reply)

    # -- the machine

    def change_address(self):
        """Its name follows with publish_names()."""
        self.address = next(self.addresses)
        subprocess.run([*self.inside, "ip", "-batch", "-"], check=True, text=True, input=f"""
            link set lo up
            link set eth0 up
            address flush dev eth0
            address add {self.address}/24 dev eth0
            route replace default via {self.subnet}.1
        """)

    def drop_packets_to(self, other, drops):
        verb = "add" if drops else "delete"
        shell(f"ip rule {verb} iif {self.name} to {other.subnet}.0/24 blackhole")

    def shift_clock(self, seconds):
        draft = self.clock.with_suffix(".new")
        draft.write_text(f"{seconds:+}\n")
        draft.replace(self.clock)

    def fill_disk(self):
        """Takes all space that is free now."""
        with open(self.disk / "ballast", "ab") as ballast:
            try:
                os.posix_fallocate(ballast.fileno(), ballast.tell(),
                                   shutil.disk_usage(self.disk).free)
            except OSError:
                pass   # there is none, or the server was quicker

    def free_disk(self):
        (self.disk / "ballast").unlink()

    def wipe(self):
        shutil.rmtree(self.disk / "data")


def publish_names(nodes):
    lines = ["127.0.0.1 localhost", *(f"{node.address} {node.name}" for node in nodes)]
    HOSTS.write_text("\n".join(lines) + "\n")
