#!/usr/bin/python3
"""The directories of a cluster are moved or copied, as in docs/cluster.md#moving-or-copying-a-cluster."""

import contextlib
import os
import pathlib
import re
import select
import shutil
import socket
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE, Cluster, Node    # noqa: E402
from site_nodes import Site, deliver, link                 # noqa: E402
from spread_nodes import Spread                            # noqa: E402
from support import resp                                   # noqa: E402
from support.fixture import eventually, run, shell         # noqa: E402
from support.server import free_port                       # noqa: E402

KEYS = [f"key:{i}" for i in range(100)]
SMALL = ("--durability-segment-size", "256kb")
NO_CALLS = b"a copied cluster calls nobody"


def stored(node):
    return pathlib.Path(node.directory, "cluster").read_text()


def cluster_id(node):
    return re.search(r"(?m)^cluster (\d+)", stored(node))[1]


def kill(nodes):
    for node in nodes:
        if node.runs():
            node.kill()


def copy(sources, targets):
    for source, target in zip(sources, targets):
        target.wipe()
        shutil.copytree(source.directory, target.directory, dirs_exist_ok=True, ignore=shutil.ignore_patterns("stderr"))


def start(cluster, *options):
    for node in cluster:
        node.start(*options)
    wait(cluster)


def wait(cluster):
    cluster.wait_settled() if isinstance(cluster, Spread) else cluster.wait_ready()


class Case(unittest.TestCase):
    def spread(self, size=3, copies_count=3):
        return self.enterContext(Spread(*SMALL, size=size, partitions=8, copies_count=copies_count,
                                        election_ms=500, start=False))

    def one_leader(self):
        return self.enterContext(Cluster(*SMALL, "--partitions", 8, election_ms=500, start=False))

    def filled(self, cluster):
        start(cluster)
        self.assertEqual(cluster[0].call("MSET", *(word for key in KEYS for word in (key, key))), resp.OK)
        return cluster

    def check_keys(self, cluster):
        for node in cluster:
            self.assertEqual(resp.plain(node.call("MGET", *KEYS)), [key.encode() for key in KEYS])

    def wait_answer(self, node):
        def answers():
            with contextlib.suppress(OSError, resp.Closed):
                return node.call("PING") is not None
            return False

        self.assertTrue(eventually(answers, 30))

    def check_refused(self, node, reason, *options):
        before = stored(node)
        node.start(*options)
        node.wait_log(reason)
        self.assertEqual(node.wait_exit(), 1)
        self.assertEqual(stored(node), before)

    def forbid_calls(self, nodes):
        """Until the test ends, nobody may connect to the ports of these stopped nodes."""
        def listen(port):   # the socket of a killed process stays for a moment
            with contextlib.suppress(OSError):
                listeners.append(self.enterContext(socket.create_server(("127.0.0.1", port))))
                return True
            return False

        listeners = []
        for node in nodes:
            self.assertTrue(eventually(lambda node=node: listen(node.port), 30))
        self.addCleanup(lambda: self.assertEqual(select.select(listeners, [], [], 0)[0], []))

    def lone_copy(self, node, *options):
        other = Node(free_port(PORTS_PER_NODE), ("--pin-cores", "no", *options))
        self.addCleanup(other.discard)
        copy([node], [other])
        return other


class Whole(Case):
    def test_a_database_serves_at_other_addresses(self):
        old, new = self.filled(self.spread(4)), self.spread(4)
        kill(old)
        copy(old, new)
        self.forbid_calls(old)
        start(new)
        self.check_keys(new)
        for node in new:
            self.assertNotEqual(cluster_id(node), cluster_id(old[0]))

    def copy_after_a_drain(self, copies_count):
        old, new = self.filled(self.spread(4, copies_count)), self.spread(3, copies_count)
        self.assertEqual(old[0].call("CONFIG", "SET", "maxmemory-samples", 7), resp.OK)
        self.assertEqual(old[2].call("CLUSTER", "DRAIN"), resp.OK)
        voters = [old[3], old[0], old[1]]
        self.assertTrue(eventually(lambda: all(f"voter {old[3].name}" in stored(node) and "leaver" not in stored(node)
                                               for node in voters), 60))
        wait(old)
        old[2].end()
        wait(old)
        kill(old)
        copy(voters, new)
        self.forbid_calls(old)
        step = ("--cluster-copied-from", cluster_id(old[0]))
        pathlib.Path(new[0].directory, "location").unlink(missing_ok=True)   # as 0.3.0 leaves it
        for node in new:
            self.check_refused(node, " ".join(step))
        self.check_refused(new[0], "needs the new addresses", *step, "--peers", "")
        self.check_refused(new[0], "the id of a cluster", step[0], "yes")
        new[0].start(*step, "--peers", new.peers.replace(new[1].name, f"127.0.0.2:{new[1].port}"))   # a typo
        self.wait_answer(new[0])
        new[0].kill()
        start(new, *step)
        chosen = cluster_id(new[0])
        kill(new)
        start(new, *step)
        self.assertEqual({cluster_id(node) for node in new}, {chosen})
        self.assertEqual(resp.plain(new[1].call("CONFIG", "GET", "maxmemory-samples"))[1], b"7")
        return new

    def test_the_copy_of_a_database_with_other_voters_needs_the_option(self):
        self.check_keys(self.copy_after_a_drain(3))

    def test_so_does_that_of_a_cache(self):
        self.copy_after_a_drain(1)

    def test_the_original_refuses_its_copy_and_takes_it_for_no_rival(self):
        for old in self.one_leader(), self.spread():
            self.filled(old)[2].end()
            old[2].start("--cluster-copied-from", cluster_id(old[0]))
            for node in old[:2]:
                node.wait_log("it belongs to another cluster")
            self.assertTrue(eventually(lambda old=old: old[0].call("SET", "later", 1) == resp.OK, 30))
            for node in old[:2]:
                self.assertNotIn("THERE ARE TWO", node.log())
            kill(old)

    def test_other_names_for_the_same_addresses_are_no_move(self):
        cluster = self.filled(self.one_leader())
        cluster[0].end()
        cluster[0].start("--peers", cluster.peers.replace("127.0.0.1", "localhost"))
        cluster.wait_ready()

    def test_the_same_names_in_another_namespace(self):
        if shell(["unshare", "-rm", "mount", "--bind", "/etc/resolv.conf", "/etc/resolv.conf"])[0] != 0:
            self.skipTest("mount namespaces are not allowed here")
        cluster = self.spread()
        resolver, starter = (pathlib.Path(cluster[0].directory, name) for name in ("resolver", "starter"))
        starter.write_text(f"""#!/bin/sh
            exec unshare -rm sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "{resolver}" "{cluster[0].binary}" "$@"
            """)
        starter.chmod(0o700)
        cluster[0].binary = str(starter)
        resolver.write_text("search shop.svc.cluster.local svc.cluster.local\n")
        kill(self.filled(cluster))
        resolver.write_text("search staging.svc.cluster.local svc.cluster.local\n")
        self.check_refused(cluster[0], "another namespace")
        start(cluster, "--cluster-copied-from", cluster_id(cluster[0]))
        self.check_keys(cluster)


class OneDirectory(Case):
    def test_does_not_start_under_another_name(self):
        for cluster in self.one_leader(), self.spread(4), self.spread(4, 1):
            kill(self.filled(cluster))
            self.forbid_calls(cluster)
            for node in cluster[0], cluster[-1]:
                other = self.lone_copy(node)
                self.check_refused(other, "another name")
                self.check_refused(other, "another name", "--join", f"127.0.0.1:{free_port()}")
            self.check_refused(self.lone_copy(cluster[0]), "another name", "--peers", cluster.peers)

    def test_returns_to_its_cluster_after_a_typo_in_all_peers(self):
        for cluster in self.one_leader(), self.spread(), self.spread(3, 1):
            node = self.filled(cluster)[2]
            node.end()
            before = stored(node)
            node.start("--peers", cluster.peers.replace("127.0.0.1", "127.0.0.2"))
            self.wait_answer(node)
            node.kill()
            self.assertEqual(stored(node), before)
            node.start()
            wait(cluster)
            kill(cluster)

    def test_a_node_of_a_cache_may_get_another_name(self):
        cluster = self.filled(self.spread(4, 1))
        cluster[3].end()
        cluster[3].start("--node-name", f"localhost:{cluster[3].port}")
        wait(cluster)

    def test_with_another_join_it_asks_that_node_first(self):
        old, new = self.filled(self.spread(5, 1)), self.spread(3, 1)
        node = old[4]
        node.end()
        node.start("--peers", "", "--join", old[3].name)
        wait(old)
        kill(old)
        copy(old, new)
        self.forbid_calls(old[:4])
        start(new)
        for _ in range(2):
            node.start("--peers", "", "--join", new[0].name)
            node.wait_log("--cluster-copied-from")
            node.kill()
            pathlib.Path(node.directory, "location").unlink(missing_ok=True)   # as 0.3.0 leaves it

    def test_a_second_process_with_the_same_name_ends_for_good(self):
        for cluster in self.one_leader(), self.spread(4):
            node = self.filled(cluster)[-1]
            node.end()
            other = self.lone_copy(node, *node.options, "--node-name", node.name)
            node.start()
            wait(cluster)
            for peer in cluster[:2] if node is cluster[2] else ():
                node.wait_log(f"{peer.name} is connected")
            self.check_refused(other, "this directory is a copy")
            self.check_keys(cluster)
            kill(cluster)
            self.check_refused(other, "has met another process")


class StoredAddresses(Case):
    def test_only_a_moved_cluster_feeds_the_other_site(self):
        east, west = self.enterContext(Site("leader", *SMALL, cores=1)), self.enterContext(Site("node", cores=1))
        link(east, west)
        deliver(east, west)
        kill(east.nodes)
        new, heard = self.one_leader(), []
        copy(east.nodes, new)
        start(new)
        west.gateway.hear = heard.append
        self.assertEqual(new[0].call("SET", "s:key", 1), resp.OK)
        self.assertTrue(eventually(lambda: any(NO_CALLS in node.call("INFO", "hints").value for node in new), 30))
        self.assertEqual(heard, [])
        kill(new)
        start(new, "--cluster-moved-from", cluster_id(east.nodes[0]))
        self.assertTrue(eventually(lambda: west.ask("GET", "s:key") == b"1", 30))

    def test_a_copy_does_not_follow_the_source(self):
        old, new = self.filled(self.one_leader()), self.one_leader()
        source = Node(free_port(), ())
        self.addCleanup(source.discard)
        self.assertEqual(old.wait_leader().call("REPLICAOF", "127.0.0.1", source.port), resp.OK)
        kill(old)
        copy(old[:2], new)   # the third begins empty
        self.forbid_calls([source])
        for node in new:
            node.start()
        self.assertTrue(eventually(lambda: any(NO_CALLS.decode() in node.log() for node in new), 30))
        new[2].wait_log("this node joins")
        self.assertIn("copy-of", stored(new[2]))
        self.assertTrue(eventually(lambda: new.wait_leader().call("REPLICAOF", "NO", "WAIT") == resp.OK, 30))
        wait(new)
        self.check_keys(new)


if __name__ == "__main__":
    run()
