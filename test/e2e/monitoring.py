#!/usr/bin/python3
"""/metrics, the dashboard and the alert rules, judged by redis_exporter, promtool and Prometheus."""

import contextlib
import http.client
import json
import re
import select
import socket
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote

from cluster_nodes import Cluster
from spread_load import ask
from spread_nodes import Spread, info
from support.certificates import Setup
from support.fixture import binary, eventually, run, shell, start_server
from support.resp import plain
from support.server import PATIENCE, ROOT, _die_with_parent, free_port

FILES = Path(ROOT, "tools/monitoring")
LIMIT_S = 60
TABLE = set(re.findall(r'(?:GAUGE\(|COUNTER\(|\.name = )"(\w+)"',
                       Path(ROOT, "shards/admin/console/metric_table.c").read_text()))
# What the exporter's own dashboard shows.
DASHBOARD = {f"redis_{name}" for name in """up uptime_in_seconds connected_clients blocked_clients
    memory_used_bytes memory_max_bytes commands_total commands_duration_seconds_total keyspace_hits_total
    keyspace_misses_total net_input_bytes_total net_output_bytes_total db_keys db_keys_expiring
    expired_keys_total evicted_keys_total""".split()}


def get(port, path="/metrics", tls=None):
    """The body; an empty one unless the port listens and answers with 200."""
    kind, more = (http.client.HTTPSConnection, {"context": tls}) if tls else (http.client.HTTPConnection, {})
    with contextlib.closing(kind("127.0.0.1", port, timeout=LIMIT_S * PATIENCE, **more)) as connection:
        try:
            connection.request("GET", path)
        except ConnectionRefusedError:
            return ""
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else ""


def samples(text):
    """The values by (name, 'label="value"', ...)."""
    return {(name, *sorted(re.findall(r'\w+="(?:\\.|[^"])*"', labels))): float(value)
            for name, labels, value in re.findall(r"^(\w+)(.*) (\S+)$", text, re.M)}


def types(text):
    return set(re.findall(r"^# TYPE (redis_.*)", text, re.M))


def metrics_of(text):
    return subprocess.check_output([Path(binary()).with_name("metrics_of"), text], text=True)


def add_http_ports(cluster):
    for node in cluster:
        node.http_port = free_port()
        node.options += ["--http-port", node.http_port]


def work(server):
    with server.client(LIMIT_S) as client:
        for line in ("SET a 1", "SET b 2 EX 9999", "GET a", "GET a", "GET c", "GET", "LPUSH a x"):
            client.call(*line.split())


@contextlib.contextmanager
def serving(ready_path, *words):
    """Runs one of Prometheus's programs, and gives its port."""
    port = free_port()
    with subprocess.Popen([*words, f"--web.listen-address=127.0.0.1:{port}"],
                          preexec_fn=_die_with_parent) as process:
        try:
            assert eventually(lambda: get(port, ready_path), LIMIT_S), words
            yield port
        finally:
            process.kill()


def relay(listener, server):
    """Passes one connection on to the server, and returns what that has sent."""
    sent = b""
    listener.settimeout(LIMIT_S * PATIENCE)
    with listener.accept()[0] as near, socket.create_connection(("127.0.0.1", server.port)) as far:
        while True:
            source = select.select([near, far], [], [], LIMIT_S * PATIENCE)[0][0]
            data = source.recv(65536)
            if not data:
                return sent
            (near if source is far else far).sendall(data)
            sent += data if source is far else b""


class Exporter(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.port = self.enterContext(serving(
            "/health", "prometheus-redis-exporter", "-redis.addr=", "-include-system-metrics",
            f"-connection-timeout={LIMIT_S}s"))

    def export(self, port):
        return get(self.port, f"/scrape?target=127.0.0.1:{port}")

    def compare(self, server):
        """Both read the very same replies. Returns the names that were compared."""
        with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
            replies = pool.submit(relay, listener, server)
            theirs = self.export(listener.getsockname()[1])
            ours = metrics_of(replies.result())
        expected = samples(theirs)
        found = {key: value for key, value in samples(ours).items() if key[0].startswith("redis_")}
        self.assertLessEqual(types(ours), types(theirs))
        # The exporter has zeros for empty databases, and none for commands that never ran.
        self.assertEqual({key: value for key, value in found.items() if value},
                         {key: value for key, value in expected.items() if value and key[0] in TABLE})
        return {key[0] for key in found.keys() & expected.keys()}

    def test_every_name_has_its_type_labels_and_value(self):
        with Cluster("--cluster-enabled", "yes", "--maxmemory", "1gb", "--maxclients", 99,
                     "--slowlog-log-slower-than", -1, election_ms=3000) as cluster:
            cluster.wait_ready()
            work(cluster.wait_leader())
            names = set().union(*map(self.compare, cluster))
        self.assertLessEqual(DASHBOARD, names)
        self.assertEqual({name for name in TABLE - names if name.startswith("redis_")},
                         {"redis_slowlog_length"})   # not in INFO: see the next test

    def test_the_port_agrees_before_and_after(self):
        """A scrape is a client, with its commands and its memory."""
        port = free_port()
        names = DASHBOARD - {"redis_connected_clients", "redis_memory_used_bytes"}
        names |= {"redis_slowlog_length", "redis_cluster_state"}
        with start_server("--http-port", port, "--cluster-enabled", "yes", "--maxmemory", "1gb",
                          "--slowlog-log-slower-than", 0, "--slowlog-max-len", 3) as server:
            work(server)
            before, theirs, after = map(samples, (get(port), self.export(server.port), get(port)))
        self.assertLessEqual(DASHBOARD | names, {key[0] for key in before})
        self.assertEqual(after["redis_commands_total", 'cmd="get"'], 3)
        for key, value in theirs.items():
            if key[0] in names:
                self.assertTrue(before.get(key, 0) <= value <= after.get(key, 0), (key, value))


class Text(unittest.TestCase):
    def test_labels_stay_text(self):
        text = metrics_of(b'cmdstat_a"} 1\\\xff\t:failed_calls=2\r\n')
        self.assertEqual(samples(text), {("redis_commands_failed_calls_total", r'cmd="a\"} 1\\\\xff\\x09"'): 2})
        self.assertEqual(shell(["promtool", "check", "metrics"], LIMIT_S, text.encode()), (0, "", ""))

    def test_only_numbers_are_values(self):
        self.assertEqual(metrics_of("used_memory:1 2\nmaxmemory:\n:\n\ndb0:keys,=,\nterm"), "")

    def test_the_manual_has_every_name_of_our_own(self):
        self.assertEqual(set(re.findall(r"`(gofish_\w+)", (FILES / "README.md").read_text())),
                         {name for name in TABLE if name.startswith("gofish_")})

    def test_the_alerts_fire_when_they_should(self):
        rules, tests = (FILES / "alerts.yaml").read_text(), FILES / "alerts_test.yaml"
        self.assertEqual(re.findall(r"alert: (\w+)", rules), re.findall(r"alertname: (\w+)", tests.read_text()))
        self.assertLessEqual(set(re.findall(r"\b(?:gofish|redis)_\w+", rules)), TABLE)
        status, *said = shell(["promtool", "test", "rules", tests], 2 * LIMIT_S)
        self.assertEqual(status, 0, said)


class Port(unittest.TestCase):
    def test_the_files_of_the_console_are_in_the_program(self):
        port = free_port()
        files = {f"/console/{it.name}": it.read_text() for it in Path(ROOT, "shards/admin/console/page").iterdir()}
        files["/"] = files.pop("/console/index.html")
        with start_server("--http-port", port, "--http-metrics", "no"):
            self.assertEqual({path: get(port, path) for path in files}, files)
            self.assertEqual([get(port, path) for path in ("/console/", "/console/../page.h", "/metrics")], [""] * 3)
        self.assertNotRegex("".join(files.values()), r"[a-z]HTML|document\.write")

    def test_a_node_that_waits_for_its_peers(self):
        for kind in (Cluster, Spread):
            with kind("--cluster-enabled", "yes", start=False) as cluster:
                add_http_ports(cluster)
                cluster[0].start()
                self.assertTrue(eventually(lambda: get(cluster[0].http_port), LIMIT_S))
                found = samples(get(cluster[0].http_port))
            self.assertEqual((found["redis_up",], found["gofish_ready",]), (1, 0))

    def test_metrics_need_neither_rest_nor_a_user(self):
        port = free_port()
        with start_server("--http-port", port, "--http-commands", "no") as server, server.client() as client:
            self.assertFalse(client.call("ACL", "SETUSER", "default", "off", ">secret", "-@all").is_error())
            self.assertEqual(get(port, "/"), "")
            first, second = samples(get(port)), samples(get(port))
        self.assertEqual(first["gofish_ready",], 1)
        self.assertEqual(second["redis_total_error_replies",], first["redis_total_error_replies",])


def figures(node, *words):
    """The fields of each line, by node."""
    lines = node.call(*words or ("CLUSTER", "FIGURES")).value.decode().split("\r\n")
    rows = [dict(it.split("=") for it in line[len("figures:"):].split(",")) for line in lines if line.startswith("figures:")]
    return {row["node"]: row for row in rows}


def total(rows, name):
    return sum(int(row[name]) for row in rows.values())


def timed_count(row):
    return sum(int(bucket.split("/")[1]) for bucket in row["reply_usec"].split("+") if bucket)


class Figures(unittest.TestCase):
    def ask_all(self, node):
        """A node that takes over a second is left out. Returns the rows, and how often it was asked."""
        for count in range(1, 30):
            if len(rows := figures(node)) == 3:
                return rows, count
        self.fail(rows)

    def check_cluster(self, asked, used, name):
        """`name` is that of `used`, which does not have all keys."""
        before, _ = self.ask_all(asked)
        with used.client(LIMIT_S) as client:
            for i in range(20):
                client.call("MSET", f"a{i}", 1, f"b{i}", 1, f"c{i}", 1)
                client.call("MGET", f"a{i}", f"b{i}", f"c{i}")
                client.call("LPUSH", f"a{i}", 1)
            client.call("BLPOP", "none", 0.01)
        after, asked_count = self.ask_all(asked)
        self.assertEqual(int(after[name]["requests"]) - int(before[name]["requests"]), 61)
        self.assertIn(total(after, "requests") - total(before, "requests"), range(61, 61 + asked_count + 2))
        self.assertEqual(total(after, "errors") - total(before, "errors"), 20)
        self.assertEqual({it: timed_count(row) for it, row in after.items() if row["reply_usec"]}, {name: 60})
        self.assertTrue(all(int(row["free_disk"]) > 0 and "backup_age_sec" not in row for row in after.values()))
        used.pause()
        self.assertNotIn(name, figures(asked))
        waiting = self.enterContext(asked.client(LIMIT_S))
        waiting.send("CLUSTER", "FIGURES")
        asked.process.terminate()
        used.resume()
        self.assertEqual(asked.wait_exit(60), 0)

    def test_one_leader(self):
        with Cluster(secret=True, cores=(1, 2, 2), election_ms=2000) as cluster:
            cluster.wait_ready()
            used, asked = cluster.others(cluster.wait_leader())
            self.check_cluster(asked, used, str(cluster.nodes.index(used)))

    def test_spread(self):
        with Spread(copies_count=3, partitions=16, cores=(2, 1, 1), election_ms=2000) as cluster:
            cluster.wait_settled()
            self.check_cluster(cluster[0], cluster[1], cluster[1].name)

    def test_a_single_node_shows_them_only_by_name(self):
        with start_server("--durability", "none") as server, server.client() as client:
            client.call("PING")
            client.call("GET", "a")
            row = figures(client, "INFO", "figures")["0"]
            self.assertEqual((timed_count(row), row["misses"], "free_disk" in row), (1, "1", False))
            self.assertEqual(figures(client, "INFO", "everything"), {})
            client.call("CONFIG", "RESETSTAT")
            self.assertEqual(timed_count(figures(client, "INFO", "figures")["0"]), 0)


class FullMemory(unittest.TestCase):
    def test_a_full_cache_is_full_in_every_figure(self):
        """Much of a small limit is code and stacks, which `used_memory` leaves out."""
        port, limit = free_port(), 40 << 20
        with start_server("--http-port", port, "--durability", "none", "--maxmemory", limit,
                          "--maxmemory-policy", "allkeys-hits") as server, server.client(LIMIT_S) as client:
            ask(client, [("SETRANGE", i, 4000, "x") for i in range(12_000)])
            line = figures(client, "INFO", "figures")["0"]
            for counted in (info(client, "memory")["used_memory_counted"], line["used_memory_counted"],
                            samples(get(port))["gofish_memory_counted_bytes",]):
                self.assertAlmostEqual(int(counted) / limit, 1, delta=0.1)
            self.assertIn(b"nine tenths of maxmemory", plain(client.call("MEMORY", "DOCTOR")))
            self.assertNotEqual(line["evicted"], "0")


def each(client, *words):
    """The replies by node, with errors as text."""
    return {plain(name).decode(): reply.value.decode() if reply.is_error() else plain(reply)
            for name, reply in (pair.value for pair in client.call("CLUSTER", "EACH", *words).value)}


def uses_by_node(client):
    reports = {node: dict(zip(reply[0][::2], reply[0][1::2])) for node, reply in each(client, "HOTKEYS", "GET").items()}
    return {node: report[b"by-uses"] for node, report in reports.items()}


def sample(client, slices_count, *slices):
    return [key for it in slices for key, _, _ in plain(client.call("MEMORY", "SAMPLE", it, slices_count))]


class AllNodes(unittest.TestCase):
    """CLUSTER EACH and MEMORY SAMPLE."""

    def check_sample(self, node):
        """Half of the keys are in one partition, and must be no less likely than the others."""
        keys = [f"{prefix}:{i}".encode() for prefix in ("{one}", "all") for i in range(4000)]
        with node.client(LIMIT_S) as client:
            ask(client, [("SET", "elsewhere", 1), ("SELECT", 2), *(("SET", key, 1) for key in keys),
                         ("ACL", "SETUSER", "few", "on", ">x", "%R~all:1?", "%W~*", "+@read", "+select", "db=2")])
            self.assertEqual(sorted(sample(client, 7, *range(7))), sorted(keys))
            part = sample(client, 8, 3)
            for prefix in b"{one}", b"all":
                self.assertAlmostEqual(sum(key.startswith(prefix) for key in part), 500, delta=150)   # 7 sigma
            client.call("AUTH", "few", "x")
            self.assertCountEqual(sample(client, 1, 0), [b"all:%d" % i for i in range(10, 20)])

    def check_rights(self, node):
        with node.client(LIMIT_S) as client:
            ask(client, [("ACL", "SETUSER", "some", "on", ">x", "+cluster|each", "+slowlog|len"), ("AUTH", "some", "x")])
            self.assertEqual({type(it) for it in each(client, "SLOWLOG", "LEN").values()}, {int})
            for words, error in {"SLOWLOG GET": b"NOPERM", "HOTKEYS GET": b"NOPERM", "GET a": b"runs only",
                                 "SLOWLOG NONE": b"unknown subcommand", "SLOWLOG LEN 1": b"wrong number"}.items():
                self.assertIn(error, client.call("CLUSTER", "EACH", *words.split()).value)

    def check_cluster(self, cluster, asked, other):
        self.check_sample(asked)
        self.check_rights(asked)
        client = self.enterContext(asked.client(LIMIT_S))
        other.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        self.assertTrue(eventually(lambda: other.call("ECHO", "adopted") and
                                   any(b"adopted" in entry[3] for entry in plain(other.call("SLOWLOG", "GET"))), 30))
        ask(self.enterContext(other.client(LIMIT_S)), [("COMMAND", "INFO", *["x" * 200] * 40)] * 100)
        logs = each(client, "SLOWLOG", "GET", 128)
        self.assertEqual({node: sum(entry[3][0] == b"COMMAND" for entry in log) for node, log in logs.items()},
                         {node.name: 100 * (node is other) for node in cluster})
        other.pause()
        self.assertEqual(each(client, "SLOWLOG", "RESET"),
                         {node.name: "ERR the node does not answer" if node is other else b"OK" for node in cluster})
        for leaving in self.enterContext(asked.client(LIMIT_S)), client:
            leaving.send("CLUSTER", "EACH", "SLOWLOG", "LEN")
        client.close()
        asked.process.terminate()
        other.resume()
        self.assertEqual(asked.wait_exit(60), 0)

    def test_one_node(self):
        server = self.enterContext(start_server("--cluster-enabled", "yes", "--renamed-commands", "SLOWLOG LAZY",
                                                "--disabled-commands", "HOTKEYS"))
        self.check_sample(server)
        client = self.enterContext(server.client(LIMIT_S))
        self.assertEqual(each(client, "LAZY", "RESET"), {"": b"OK"})
        for name in "SLOWLOG", "HOTKEYS":
            self.assertIn(b"runs only", client.call("CLUSTER", "EACH", name, "RESET").value)
        for words in (1, 1), (-1, 1), (0, 0), (0, 2 ** 24 + 1), ("x", 2):
            self.assertTrue(client.call("MEMORY", "SAMPLE", *words).is_error(), words)
        ask(client, [("SELECT", 3), ("SET", "k" * 300, 1)])
        self.assertEqual(sample(client, 1, 0), [b"k" * 256])
        ask(client, [("MSET", *(it for i in range(21_000) for it in (i, i)))])
        self.assertIn(b"too many keys", client.call("MEMORY", "SAMPLE", 0, 1).value)

    def test_one_leader(self):
        cluster = self.enterContext(Cluster(secret=True, cores=(1, 2, 2), election_ms=4000))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        asked, other = cluster.others(leader)
        client = self.enterContext(asked.client(LIMIT_S))
        self.assertEqual(set(each(client, "HOTKEYS", "START", "METRICS", 1, "USES").values()), {b"OK"})
        for count, node in enumerate((leader, asked, other), 1):
            ask(self.enterContext(node.client(LIMIT_S)), [("READONLY",), *[("GET", "a")] * count])
        self.assertEqual(uses_by_node(client), {leader.name: [b"a", 1], asked.name: [b"a", 2], other.name: [b"a", 3]})
        self.check_cluster(cluster, asked, other)

    def test_spread(self):
        for copies_count in 1, 3:
            with self.subTest(copies_count), Spread(copies_count=copies_count, partitions=16, cores=(2, 1, 1),
                                                    secret=True, election_ms=4000) as cluster:
                cluster.wait_settled()
                keys = {node.name: cluster.key_on(node).encode() for node in cluster}
                client = self.enterContext(cluster[0].client(LIMIT_S))
                self.assertEqual(set(each(client, "HOTKEYS", "START", "METRICS", 1, "USES").values()), {b"OK"})
                ask(client, [*(("GET", key) for key in keys.values()), ("MGET", *keys.values())])
                self.assertEqual(uses_by_node(client), {name: [key, 2] for name, key in keys.items()})
                self.check_cluster(cluster, cluster[0], cluster[1])


class Prometheus(unittest.TestCase):
    def scrape(self, ports, **settings):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="gofish-test-"))
        Path(folder, "config").write_text(json.dumps({
            "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
            "rule_files": [str(FILES / "alerts.yaml")],
            "scrape_configs": [{"job_name": "gofish", **settings,
                                "static_configs": [{"targets": [f"127.0.0.1:{port}" for port in ports]}]}]}))
        self.port = self.enterContext(serving("/-/ready", "prometheus", f"--config.file={folder}/config",
                                              f"--storage.tsdb.path={folder}/data", "--log.level=warn"))

    def holds(self, query):
        def result():
            text = get(self.port, f"/api/v1/query?query={quote(query)}")
            return text and json.loads(text)["data"]["result"]

        self.assertTrue(eventually(result, LIMIT_S, pause=0.5), query)

    def check_panels(self, wanted):
        """Those panels of the dashboard have data."""
        panels = [it for it in json.loads((FILES / "dashboard.json").read_text())["panels"] if wanted(it["title"])]
        self.assertTrue(panels)
        for target in (target for panel in panels for target in panel["targets"]):
            self.holds(target["expr"].replace("$job", "gofish").replace("$instance", ".*")
                       .replace("$__rate_interval", "5m"))

    def check_names(self, text, *prefixes):
        """It has all metrics with these prefixes, and promtool dislikes only the exporter's names."""
        self.assertLessEqual({name for name in TABLE if name.startswith(prefixes)},
                             {key[0] for key in samples(text)})
        _, _, said = shell(["promtool", "check", "metrics"], LIMIT_S, text.encode())
        self.assertEqual([line for line in said.splitlines() if not line.startswith("redis_")], [])

    def test_a_cluster_that_loses_its_leader(self):
        with Cluster("--maxmemory", "1gb", cores=(1, 2, 1), election_ms=3000, start=False) as cluster:
            add_http_ports(cluster)
            cluster.start()
            self.scrape(node.http_port for node in cluster)
            cluster.wait_ready()
            work(cluster.wait_leader())
            self.assertFalse(cluster.wait_leader().call("FEED.CREATE", "changes", "PREFIX", "none:").is_error())
            self.holds("sum(gofish_ready) == 3 and count(gofish_core_busy_seconds_total > 0) == 4")
            self.holds('count(redis_instance_info{role="master"}) == 1 and sum(gofish_core_keys) == 6')
            self.check_panels(lambda title: not re.search("spread|Certificate", title))
            self.check_names(get(cluster[0].http_port), "gofish_raft", "gofish_core", "gofish_hints")
            cluster[1].kill()
            cluster[2].kill()
            for alert, count in (("Down", 2), ("PeerMissing", 2), ("NoLeader", 1), ("NotReady", 1)):
                self.holds(f'count(ALERTS{{alertname="Gofish{alert}"}}) == {count}')

    def test_a_spread_cluster_with_tls_and_a_password(self):
        tls = Setup()
        with Spread(copies_count=3, partitions=16, password="secret", secret=True, start=False) as cluster:
            add_http_ports(cluster)
            cluster.start_with_tls(tls)
            self.scrape((node.http_port for node in cluster), scheme="https", tls_config={
                "ca_file": tls.ca.path, "cert_file": tls.client.path, "key_file": tls.client.key})
            cluster.wait_settled()
            self.holds("sum(gofish_partitions_served) == 16 and sum(gofish_partitions_held) == 48")
            self.holds("count(gofish_certificate_expires_in_seconds > 86400 <= 2 * 86400) == 3")
            self.check_panels(lambda title: re.search("spread|Certificate", title))
            self.holds("count(gofish_raft_term > 0) == 3 and count(gofish_copies_terms >= 16) == 3")
            text = get(cluster[0].http_port, tls=tls.context(tls.client))
            self.check_names(text, "gofish_c", "gofish_m", "gofish_partitions", "gofish_tls")
            self.assertTrue(eventually(lambda: not cluster[0].call("SET", "a", 1).is_error(), LIMIT_S))
            self.holds("sum(gofish_core_keys) > 0 and sum(gofish_copies_behind_entries + gofish_copies_lag_seconds) == 0")
            cluster[2].kill()
            self.holds('ALERTS{alertname="GofishPartitionsShortOfCopies"}')


if __name__ == "__main__":
    run()
