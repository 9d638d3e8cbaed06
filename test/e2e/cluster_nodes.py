"""A cluster on loopback, for the tests in cluster_*.py.

    with Cluster("--maxmemory", "100mb", cores=(1, 2, 2)) as cluster:
        leader = cluster.wait_leader()
        leader.kill()
        cluster.wait_leader().client().call("GET", "key")
        leader.wipe()
        leader.start()

A node is a support.server.Server, so it also has client(), end(), kill() and stderr().
"""

import os
import shutil
import signal
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                               # noqa: E402
from support.fixture import binary, eventually                         # noqa: E402
from support.server import PATIENCE, Server, ServerFailed, free_port   # noqa: E402

PORTS_PER_NODE = 5   # its own, and those of up to four cores
VERSION = 4          # of clusters: the newest that this release speaks (shards/base/partitions/release.c)
OLDEST = 3           # ... and the oldest, which is the newest of the last release
LEADS = "cluster: this node leads, in term"


class Node(Server):
    """One node. It does not run before start()."""

    def __init__(self, port, options, cores=1, password=None, program=None):
        self.options = list(options)
        self.name = f"127.0.0.1:{port}"
        self.paused = False
        self.tls_context = None
        self._log_start = 0
        super().__init__(program or binary(), cores=cores, port=port, password=password, start=False)

    def start(self, *options):
        """With self.options and self.cores; `options` override them. It does not wait."""
        self._log_start = len(self.stderr())
        self.paused = False
        self.restart(*self.options, *options, ready=False)

    def client(self, timeout=10.0):
        client = super().client(timeout)
        if self.tls_context:
            client.begin_tls(self.tls_context)
        return client

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.paused = True

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def wipe(self):
        """It loses its disk."""
        for entry in os.scandir(self.directory):
            if entry.is_dir():
                shutil.rmtree(entry.path)
            elif entry.path != self.stderr_path:
                os.remove(entry.path)

    def log(self):
        """What it has logged since start()."""
        return self.stderr()[self._log_start:]

    def wait_log(self, text, times=1):
        eventually(lambda: self.log().count(text) >= times or not self.runs(), 30)
        if self.log().count(text) < times:
            raise ServerFailed(f"{self.name} does not log {text!r}:\n{self.log()}")

    def call(self, *words):
        """One request, on a connection of its own."""
        with self.client() as client:
            if self.password is not None:
                client.call("AUTH", self.password)
            return client.call(*words)

    def leads(self):
        if not self.runs() or self.paused or LEADS not in self.log():
            return False
        try:
            reply = self.call("ROLE")
        except (OSError, resp.Closed):
            return False
        return not reply.is_error() and resp.plain(reply)[0] == b"master"

    def is_ready(self):
        try:
            return not self.call("HEALTH").is_error()
        except (OSError, resp.Closed):
            return False

    def complains(self, text):
        """HEALTH has this text. A leader closes its waiting connections when it steps down."""
        try:
            return text in self.call("HEALTH").value
        except resp.Closed:
            return False

    def led_since(self):
        """The date and time at which it last took office."""
        return [line for line in self.log().splitlines() if LEADS in line][-1].split()[1:3]


class Cluster:
    """Use it in a `with` statement, or call stop(). `cores` is a number, or one for each node."""

    def __init__(self, *options, size=3, cores=1, election_ms=1000, password=None, start=True,
                 secret=False, program=None, first_port=None):
        self.secret_file = tempfile.NamedTemporaryFile(buffering=0)
        self.secret_file.write(b"known to the nodes")
        if secret:
            options = ("--cluster-secret-file", self.secret_file.name, *options)
        first = first_port or free_port(size * PORTS_PER_NODE)
        ports = range(first, first + size * PORTS_PER_NODE, PORTS_PER_NODE)
        self.peers = ",".join(f"127.0.0.1:{port}" for port in ports)
        options = ("--cluster-size", size, "--peers", self.peers, "--pin-cores", "no",
                   "--cluster-election-timeout", int(election_ms * PATIENCE), *options)
        counts = [cores] * size if isinstance(cores, int) else cores
        self.nodes = [Node(port, options, count, password, program)
                      for port, count in zip(ports, counts)]
        if start:
            self.start()

    def __getitem__(self, seat):
        return self.nodes[seat]

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind is None:
            self.stop()
            return
        for node in self.nodes:
            node.report()
            node.discard()

    def start(self):
        """All nodes that do not run."""
        for node in self.nodes:
            if not node.runs():
                node.start()

    def start_with_tls(self, tls):
        """Without plain ports. `tls` is a support.certificates.Setup."""
        for node in self.nodes:
            node.options += ["--port", 0, "--tls-port", node.port, *tls.options]
            node.tls_context = tls.context(tls.client)
        self.start()

    def others(self, *nodes):
        return [node for node in self.nodes if node not in nodes]

    def wait_leader(self, other_than=None, timeout=30):
        """The node that leads, among those that run and are not paused."""
        found = []

        def look():
            for node in self.nodes:
                node._check_stderr()
            found[:] = [node for node in self.others(other_than) if node.leads()]
            return found

        if not eventually(look, timeout):
            raise ServerFailed("no leader:\n" + "\n".join(node.log()[-3000:] for node in self))
        return max(found, key=Node.led_since)

    def wait_ready(self):
        """Until every node votes and has the data."""
        if not eventually(lambda: all(map(Node.is_ready, self.nodes)), 30):
            raise ServerFailed("not ready:\n" + "\n".join(node.log()[-3000:] for node in self))

    def stop(self):
        """Ends all nodes at once, and raises if any has failed."""
        running = [node for node in self.nodes if node.runs()]
        try:
            for node in running:
                node.resume()
                node.process.terminate()
            for node in self.nodes:
                good = (0,) if node in running else (0, 1, -signal.SIGKILL)
                if node.process is not None and node.wait_exit(30) not in good:
                    raise ServerFailed(f"ended with {node.process.returncode}:\n{node.log()}")
                node._check_stderr()
        finally:
            self.secret_file.close()
            for node in self.nodes:
                node.discard()
