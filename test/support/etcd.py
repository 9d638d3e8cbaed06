"""A real etcd for a test, asked through its JSON gateway. Answers have the shapes of REV.* replies."""

import base64
import contextlib
import http.client
import json

from support.fixture import eventually
from support.server import PATIENCE, Server, ServerFailed

TIMEOUT_S = 60 * PATIENCE


class Refused(Exception):
    """An error that both etcd and go-fish know. Its text is go-fish's code."""


def span(path, prefix):
    """The fields of a request that select a path, or all paths that start with it."""
    if not prefix:
        return {"key": path}
    stem = path.rstrip(b"\xff")
    end = stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\0"   # a zero means no bound
    return {"key": path or b"\0", "range_end": end}


def revision_of(answer):
    return int(answer["header"]["revision"])


def entry_of(pair, deleted=False):
    return [base64.b64decode(pair["key"]),
            None if deleted else base64.b64decode(pair.get("value", "")),
            *(int(pair.get(name, 0)) for name in ("mod_revision", "create_revision", "lease"))]


class Etcd(Server):
    """One member, on ports of its own. Use it in a `with` statement."""

    def __init__(self):
        super().__init__("etcd")

    def _arguments(self, cores):
        clients, peers = (f"http://127.0.0.1:{self.port + i}" for i in range(2))
        return [self.binary, "--data-dir", "data", "--initial-cluster", f"default={peers}",
                "--listen-client-urls", clients, "--advertise-client-urls", clients,
                "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
                "--election-timeout", "600",   # allows leases of one second
                "--unsafe-no-fsync"]           # on a busy disk, requests would time out

    def wait_ready(self, timeout=60.0):
        def answers():
            self.connection = self.connect()
            with contextlib.suppress(OSError, ServerFailed):
                return self.get(b"ready")

        if not eventually(answers, timeout):
            raise ServerFailed("not ready in time:\n" + self.stderr())

    def stop(self):
        self.connection.close()
        self.discard()

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_S)

    def send(self, method, connection=None, **fields):
        """Returns the connection on which the answer will come: by default, a new one."""
        connection = connection or self.connect()
        body = json.dumps(fields, default=lambda data: base64.b64encode(data).decode())
        connection.request("POST", f"/v3/{method}", body)
        return connection

    def read(self, connection):
        answer = json.load(connection.getresponse())
        if "lease not found" in answer.get("error", ""):
            raise Refused("NOLEASE")
        if "error" in answer:
            raise ServerFailed(f"etcd answers {answer}")
        return answer

    def call(self, method, **fields):
        return self.read(self.send(method, self.connection, **fields))

    def _change(self, path, ifrev, **request):
        """The answer to the request, or None if the path's revision is not `ifrev`."""
        compare = [] if ifrev is None else [{"key": path, "target": "MOD", "mod_revision": ifrev}]
        answer = self.call("kv/txn", compare=compare, success=[request])
        return answer["responses"][0].popitem()[1] if answer.get("succeeded") else None

    def set(self, path, value, ifrev=None, lease=None):
        answer = self._change(path, ifrev, request_put={"key": path, "value": value, "lease": lease})
        return answer and revision_of(answer)

    def delete(self, path, prefix=False, ifrev=None):
        answer = self._change(path, ifrev, request_delete_range=span(path, prefix))
        return answer and (revision_of(answer) if "deleted" in answer else 0)

    def get(self, path, prefix=False, after=None, count=None):
        fields = span(path, prefix)
        if after is not None:
            fields["key"] = max(path, after + b"\0")
        answer = self.call("kv/range", limit=count, **fields)
        return [revision_of(answer), [entry_of(pair) for pair in answer.get("kvs", [])]]

    def revision(self):
        return self.get(b"any")[0]

    def events(self, prefix, after, last):
        """Waits for the events up to revision `last`, which must have one with this prefix."""
        request = {**span(prefix, True), "start_revision": after + 1}
        events = []
        with contextlib.closing(self.send("watch", create_request=request)) as connection:
            stream = connection.getresponse()
            while not events or events[-1][2] < last:
                result = json.loads(stream.readline())["result"]
                if "compact_revision" in result:
                    raise Refused("COMPACTED")
                events += [entry_of(event["kv"], event.get("type") == "DELETE")
                           for event in result.get("events", [])]
        return events

    def grant(self, seconds, lease=None):
        return int(self.call("lease/grant", TTL=seconds, ID=lease)["ID"])

    def renew(self, lease):
        result = self.call("lease/keepalive", ID=lease)["result"]
        if "TTL" not in result:
            raise Refused("NOLEASE")
        return int(result["TTL"]) * 1000

    def revoke(self, lease):
        before = self.revision()
        after = revision_of(self.call("lease/revoke", ID=lease))
        return after if after > before else 0

    def leases(self):
        """[id, granted ms, number of paths] of each."""
        answers = [self.call("lease/timetolive", ID=lease["ID"], keys=True)
                   for lease in self.call("lease/leases").get("leases", [])]
        return sorted([int(each["ID"]), int(each["grantedTTL"]) * 1000, len(each.get("keys", []))]
                      for each in answers)

    def contenders(self, lock):
        """The leases that have asked the lock service for this lock, in order."""
        entries = self.get(lock + b"/", prefix=True)[1]
        return [entry[4] for entry in sorted(entries, key=lambda entry: entry[3])]
