#!/usr/bin/python3
"""How nodes become a cluster, who may join it, and what their directories remember."""

import os
import pathlib
import shutil
import socket
import tempfile
import unittest
import unittest.mock

from cluster_nodes import OLDEST, VERSION, Cluster, Node
from support import resp
from support.fixture import eventually, run, shell
from support.server import PATIENCE, free_port

ELECTION_MS = 500


def stored(node, name="cluster"):
    lines = pathlib.Path(node.directory, name).read_text().splitlines()
    return dict(line.split(" ", 1) for line in lines)


class Case(unittest.TestCase):
    def cluster(self, *options, **settings):
        return self.enterContext(Cluster(*options, election_ms=ELECTION_MS, **settings))

    def formed(self):
        cluster = self.cluster()
        self.write(cluster)
        for node in cluster:
            self.check_copy(node)
        return cluster

    def write(self, cluster, value="value"):
        def is_written():
            try:
                return cluster.wait_leader().call("SET", "key", value) == resp.OK
            except (OSError, resp.Closed):
                return False

        self.assertTrue(eventually(is_written, 30))

    def check_copy(self, node, value="value"):
        def has_copy():
            try:
                with node.client() as client:
                    return client.pipeline([("READONLY",), ("GET", "key")])[1] == resp.bulk(value)
            except (OSError, resp.Closed):
                return False

        self.assertTrue(eventually(has_copy, 30), node.log())

    def run_single(self, node, value):
        node.restart("--durability", "sync")
        self.assertEqual(node.call("SET", "key", value), resp.OK)
        node.end()

    def check_refused(self, node, reason, *options):
        node.start(*options)
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn(reason, node.log())


class Blank(Case):
    def test_wrong_options_are_refused(self):
        cluster = self.cluster(start=False)
        node = cluster[0]
        for options in (("--requirepass", "word"), ("--rename-command", "KEYS", "K"),
                        ("--disabled-commands", "KEYS")):
            self.check_refused(node, "need the same --cluster-secret-file", *options)
        self.check_refused(node, "differs from cluster-size", "--cluster-size", 5)
        self.check_refused(node, "3 or 5 nodes", "--peers", node.name)
        self.check_refused(node, "the option is missing", "--peers", "")
        self.check_refused(node, "cannot tell which", "--node-name", "gofish-3")
        self.check_refused(node, "needs sync or async", "--durability", "none")
        self.check_refused(node, "cannot read", "--cluster-secret-file", "missing")
        pathlib.Path(node.directory, "secret").write_text("\n")
        self.check_refused(node, "is empty", "--cluster-secret-file", "secret")
        self.check_refused(node, "not on a loopback address", "--peers",
                           f"{node.name},{cluster[1].name},0.0.0.0:{cluster[2].port}")

    def test_nodes_wait_for_all_and_take_the_terms_of_the_first(self):
        cluster = self.cluster("--pidfile", "pid", cores=(2, 1, 3), start=False)
        first, second, last = cluster
        second.start("--partitions", 32)
        first.start("--partitions", 2, "--databases", 3)
        for node in first, second:
            node.wait_log(f"waiting to form; {last.name} is missing")
        self.assertTrue(first.call("GET", "key").value.startswith(b"LOADING"))
        before = stored(second)["id"]
        second.kill()
        cluster.start()
        self.write(cluster)
        self.assertEqual(stored(second)["id"], before)
        for node in cluster:
            self.check_copy(node)
            self.assertEqual({**stored(node), "id": 0}, {**stored(first), "id": 0})
            self.assertEqual(stored(node)["gofish-cluster"], str(VERSION))
            datadir = stored(node, "gofish")
            self.assertEqual((datadir["gofish-data"], datadir["partitions"]), ("2", "2"))
            self.assertEqual(datadir["hash-seed"], stored(first, "gofish")["hash-seed"])
            self.assertEqual(resp.plain(node.call("CONFIG", "GET", "databases"))[1], b"3")
            self.assertEqual(resp.plain(node.call("CONFIG", "GET", "durability"))[1], b"sync")
            self.assertEqual(int(pathlib.Path(node.directory, "pid").read_text()), node.pid)

    def test_five_nodes_with_names_a_secret_and_a_password(self):
        cluster = self.cluster("--cluster-secret-file", "secret", "--io-driver", "epoll", size=5,
                               password="word", start=False)
        for node in cluster:
            pathlib.Path(node.directory, "secret").write_text("sesame")
            node.start("--peers", cluster.peers.replace("127.0.0.1", "localhost"))
        self.write(cluster)

    def test_a_node_announces_the_address_at_which_its_peers_reach_it(self):
        """Debian's hosts file maps the machine's own name to 127.0.1.1."""
        if shell(["unshare", "-rm", "mount", "--bind", "/etc/hosts", "/etc/hosts"])[0] != 0:
            self.skipTest("mount namespaces are not allowed here")
        cluster = self.cluster("--bind", "127.0.0.1", secret=True, start=False)
        peers = ",".join(f"fish-{node.port}:{node.port}" for node in cluster)
        for node in cluster:
            hosts, starter = (pathlib.Path(node.directory, name) for name in ("hosts", "starter"))
            hosts.write_text("".join(f"127.0.{int(other is node)}.1 fish-{other.port}\n"
                                     for other in cluster))
            starter.write_text(f"""#!/bin/sh
                exec unshare -rm sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' \\
                    "{hosts}" "{node.binary}" "$@"
                """)
            starter.chmod(0o700)
            node.binary = str(starter)
            node.start("--peers", peers, "--node-name", f"fish-{node.port}")
        cluster.wait_ready()
        for node in cluster:
            def told():
                return resp.plain(node.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"))[0]

            self.assertTrue(eventually(lambda: told() == b"127.0.0.1", 30), told())

    def test_other_lists_and_secrets_are_named(self):
        cluster = self.cluster(start=False)
        first, second, third = cluster
        other_list = f"{first.name},{second.name},localhost:{third.port}"
        pathlib.Path(third.directory, "secret").write_text("sesame")
        first.start()
        second.start("--peers", other_list)
        third.start("--cluster-secret-file", "secret", "--cluster-encryption", "optional")
        first.wait_log(f"the lists of peers differ; it has {other_list}")
        third.wait_log(f"{first.name} refuses this node: the secrets differ")
        self.assertEqual({stored(node)["cluster"] for node in cluster}, {"0"})

    def test_two_single_nodes_do_not_become_two_clusters(self):
        cluster = self.cluster(start=False)
        for node in cluster[:2]:
            self.run_single(node, node.name)
        cluster.start()
        for node in cluster[:2]:
            node.wait_log("refuses this node: both have data")
            self.assertTrue(node.call("SET", "key", "value").value.startswith(b"LOADING"))
        cluster[0].end()
        cluster[0].wipe()
        cluster.start()
        for node in cluster:
            self.check_copy(node, cluster[1].name)

    def test_a_growing_node_waits_for_a_second_disk(self):
        cluster = self.cluster(start=False)
        first, *others = cluster
        self.run_single(first, "value")
        for node in others:   # they can never store a charter, so they stay blank
            node.start()
            node.wait_log("waiting to form")
            os.remove(os.path.join(node.directory, "cluster"))
            os.mkdir(os.path.join(node.directory, "cluster"))
        first.start()
        for _ in range(2):
            first.wait_log("until a second node has caught up")
            self.assertTrue(first.call("SET", "key", "lost").is_error())
            self.assertIn(b"a second node", first.call("HEALTH").value)
            first.kill()
            first.start()
        os.rmdir(os.path.join(others[0].directory, "cluster"))
        self.check_copy(others[0])
        self.write(cluster, "later")

    def test_sigterm_overrules_the_restart(self):
        cluster = self.cluster()
        cluster[0].wait_log("they form")
        cluster[0].end()
        chosen = stored(cluster[0])["cluster"]
        cluster.start()
        cluster.wait_ready()
        self.write(cluster)
        self.assertEqual(stored(cluster.wait_leader())["cluster"], chosen)


class Members(Case):
    def test_the_disk_wins_and_only_new_nodes_are_refused(self):
        cluster = self.formed()
        node = cluster.others(cluster.wait_leader())[0]
        port = free_port(2)
        five = ("--cluster-size", 5, "--peers", f"{cluster.peers},127.0.0.1:{{{port}..{port + 1}}}")
        backwards = ("--peers", ",".join(reversed(cluster.peers.split(","))))
        for node.options in (five, backwards, ()):
            node.end()
            node.start("--cluster-election-timeout", int(ELECTION_MS * PATIENCE))
            node.wait_log(f"this node stays a member of {cluster.peers}")
            node.wait_log("is connected", 2)
        with Node(port, five) as extra:
            extra.start()
            extra.wait_log("refuses this node: the size of a cluster cannot change")
            extra.end()
            extra.options = ("--peers", cluster.peers, "--node-name", node.name)
            extra.start()
            extra.wait_log("refuses this node: this name is in use")
            self.assertEqual(stored(extra)["cluster"], "0")

    def test_systemd_gives_more_time_until_there_is_a_leader(self):
        def wait_told(line):
            while line not in (lines := manager.recv(4096).decode().splitlines()):
                self.assertNotIn("READY=1", lines)
            return lines

        cluster = self.formed()
        for node in cluster:
            node.kill()
        path = os.path.join(cluster[0].directory, "notify")
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.settimeout(20 * PATIENCE)
        manager.bind(path)
        with unittest.mock.patch.dict(os.environ, NOTIFY_SOCKET=path):
            cluster[0].start("--supervised", "systemd")
        for _ in range(2):
            self.assertIn("EXTEND_TIMEOUT_USEC=60000000", wait_told("STATUS=Waiting for a leader"))
        cluster.start()
        wait_told("READY=1")

    def test_a_seat_gets_another_address(self):
        cluster = self.formed()
        node = cluster.others(cluster.wait_leader())[0]
        node.end()
        node.port += 1
        peers = cluster.peers.replace(node.name, f"127.0.0.1:{node.port}")
        node.start("--peers", peers)
        self.write(cluster, "later")
        self.check_copy(node, "later")
        self.assertEqual(stored(node)["peers"], peers)

    def test_only_an_empty_directory_can_join(self):
        cluster = self.formed()
        node = cluster[0]
        before = stored(node)
        node.end()
        for name in ("cluster", "gofish"):
            path = os.path.join(node.directory, name)
            os.rename(path, path + ".away")
            self.check_refused(node, f"{path} is missing or damaged")
            os.rename(path + ".away", path)
        path = pathlib.Path(node.directory, "cluster")
        path.rename(f"{path}.away")
        path.mkdir()   # a file that cannot be read may still be good
        self.check_refused(node, f"cannot read {path}")
        self.assertNotIn("mpty the directory", node.log())
        path.rmdir()
        os.rename(f"{path}.away", path)
        path.write_text(path.read_text().replace(before["cluster"], "7"))
        node.start()
        node.wait_log("it belongs to another cluster")
        node.kill()
        node.wipe()
        node.start()
        self.check_copy(node)
        self.assertEqual(stored(node)["cluster"], before["cluster"])
        self.assertNotEqual(stored(node)["id"], before["id"])

    def test_a_single_node_does_not_lead_beside_its_cluster(self):
        cluster = self.formed()
        node = cluster[0]
        node.end()
        node.wipe()
        self.run_single(node, "other")
        node.start()
        node.wait_log("refuses this node: both have data")
        self.assertFalse(node.is_ready())
        node.end()
        node.restart("--durability", "sync")
        self.assertEqual(node.call("GET", "key"), resp.bulk("other"))

    def test_an_older_release_leaves_the_directory_alone(self):
        node = self.formed()[0]
        node.end()
        path = pathlib.Path(node.directory, "cluster")
        text = path.read_text() + "news 1\n"
        path.write_text(text.replace(f"gofish-cluster {VERSION}", f"gofish-cluster {VERSION + 1}"))
        self.check_refused(node, f"a cluster of version {VERSION + 1}, "
                                 f"and this release of gofish speaks {OLDEST} to {VERSION}")
        self.assertEqual(stored(node)["gofish-cluster"], str(VERSION + 1))
        path.write_text(text)
        node.start()
        self.check_copy(node)

    def test_an_old_copy_of_a_disk_joins_with_a_new_id(self):
        cluster = self.formed()
        node = cluster.others(cluster.wait_leader())[0]
        before = stored(node)["id"]
        logs = os.path.join(node.directory, "logs-1")
        backup = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "logs")
        node.end()
        shutil.copytree(logs, backup)
        node.start()
        self.write(cluster, "later")
        self.check_copy(node, "later")
        # The leader knows an old copy by what the node has acknowledged.
        self.assertEqual(cluster.wait_leader().call("WAIT", 2, 0), resp.number(2))
        node.end()
        shutil.rmtree(logs)
        shutil.move(backup, logs)
        node.start()
        node.wait_log("this directory is an old copy")
        self.check_copy(node, "later")
        self.assertNotEqual(stored(node)["id"], before)
        self.assertTrue(os.listdir(logs), "the old logs are kept")


if __name__ == "__main__":
    run()
