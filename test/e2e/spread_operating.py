#!/usr/bin/python3
"""What cluster clients and operators see of a spread cluster, and what it does with bad input."""

import os
import re
import subprocess
import sys
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import PORTS_PER_NODE, Cluster, Node                    # noqa: E402
from spread_nodes import OPTIONS, Spread, info, keys_count, share          # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server   # noqa: E402
from support.resp import Client, Closed, plain                             # noqa: E402
from support.server import PATIENCE, free_port                             # noqa: E402

SLOTS = 16384
KEYS = [f"key:{number}" for number in range(600)]
DEGRADED, NO_LEADER, MOVING = 3, 4, 5   # exit statuses of the tool


def tool_line(node, *words):
    program = os.path.join(os.path.dirname(binary()), "tools", "cluster")
    return [program, "--port", str(node.port), "--timeout", "60", *map(str, words)]


def tool(node, *words):
    status, output, errors = shell(tool_line(node, *words), timeout=90)
    return status, output + errors


def fill(node, size=10):
    with node.client(timeout=60) as client:
        client.pipeline([("SET", key, "v" * size) for key in KEYS])


def warnings(node, since):
    return [line for line in node.stderr()[since:].splitlines() if " warning cluster:" in line]


def fields(reply):
    return dict(line.split(":", 1) for line in plain(reply).decode().split())


def answers(node):
    try:
        return not node.call("PING").is_error()
    except (OSError, Closed):
        return False


class Case(unittest.TestCase):
    def wait(self, condition):
        self.assertTrue(eventually(condition, 30))

    def check_error(self, reply, text):
        self.assertTrue(reply.is_error(), reply)
        self.assertIn(text, reply.value.decode())

    def check_tool(self, status, pattern, node, *words):
        result = tool(node, *words)
        self.assertEqual(result[0], status, result[1])
        self.assertRegex(result[1], pattern)

    def wait_status(self, status, pattern, node):
        said = []

        def fits():
            said[:] = tool(node)
            return said[0] == status and re.search(pattern, said[1])

        self.assertTrue(eventually(fits, 30), said)

    def check_keys(self, node):
        self.assertEqual(plain(node.call("EXISTS", *KEYS)), len(KEYS))

    def settled(self, *options, **settings):
        cluster = self.enterContext(Spread(*options, partitions=16, **settings))
        cluster.wait_settled()
        return cluster

    def stranger(self, *options, name=None, timeout_ms=1000):
        """A node with only these options."""
        port = free_port(PORTS_PER_NODE)
        node = Node(port, ["--node-name", name or f"127.0.0.1:{port}", "--pin-cores", "no",
                           "--cluster-election-timeout", int(timeout_ms * PATIENCE), *options])
        self.addCleanup(node.discard)
        node.start()
        return node

    def check_refused(self, node, text):
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn(text, node.log())


class SlotMap(Case):
    def masters(self, cluster):
        """The id of each port. All nodes and all commands agree, and so does MOVED."""
        slots = plain(cluster[0].call("CLUSTER", "SLOTS"))
        self.assertEqual([slot for first, last, _ in slots for slot in range(first, last + 1)],
                         list(range(SLOTS)))
        ids = {master[1]: master[2] for _, _, master in slots}
        self.assertEqual(set(ids), {node.port + 1 + core for node in cluster.live()
                                    for core in range(node.cores)})
        self.assertEqual(len(set(ids.values())), len(ids))
        for port, own in ids.items():
            with Client(port) as client:
                self.assertEqual(plain(client.call("CLUSTER", "SLOTS")), slots)
                self.assertEqual(plain(client.call("CLUSTER", "MYID")), own)
                self.check_lists(client, slots, own)
                self.check_moved(client, port, slots)
        return ids

    def check_lists(self, client, slots, own):
        wanted = sorted((first, last, master[1], master[2]) for first, last, master in slots)
        lines = [line.split() for line in plain(client.call("CLUSTER", "NODES")).splitlines()]
        self.assertEqual([line[0] for line in lines if line[2] == b"myself,master"], [own])
        self.assertEqual(wanted, sorted(
            (*map(int, text.split(b"-")), int(line[1].split(b":")[1].split(b"@")[0]), line[0])
            for line in lines for text in line[8:]))
        self.assertEqual(wanted, sorted(
            (*pair, nodes[0][3], nodes[0][1])
            for _, ranges, _, nodes in plain(client.call("CLUSTER", "SHARDS"))
            for pair in zip(ranges[::2], ranges[1::2])))
        figures = fields(client.call("CLUSTER", "INFO"))
        self.assertEqual((figures["cluster_state"], figures["cluster_size"]), ("ok", str(len(lines))))

    def check_moved(self, client, port, slots):
        for key in map(str, range(20)):
            slot = plain(client.call("CLUSTER", "KEYSLOT", key))
            host, owner = next(master[:2] for first, last, master in slots if first <= slot <= last)
            reply = client.call("GET", key)
            if reply.is_error():
                self.assertEqual(reply.value, b"MOVED %d %s:%d" % (slot, host, owner))
            else:
                self.assertLessEqual(abs(owner - port), 1)   # a port of the same node

    def test_the_target_of_a_move_sends_no_client_back(self):
        """Its map may be the older one. Here the move never ends, because the keys do not fit."""
        cluster = self.settled("--cluster-enabled", "yes")
        fill(cluster[0], 50_000)
        full = self.stranger("--join", cluster[0].name, "--cluster-enabled", "yes", "--maxmemory", "8mb",
                             "--maxmemory-policy", "volatile-lru")

        def refused():
            """The partitions whose moves the new node has refused, and still knows of."""
            numbers = re.findall(r"partition (\d+) cannot move", "".join(node.log() for node in cluster))
            status = repr(full.call("CLUSTER", "STATUS")) if numbers else ""
            return [int(number) for number in numbers if re.search(rf"move:partition={number}\b", status)]

        self.wait(refused)
        partition = refused()[0]
        key = next(key for key in KEYS
                   if plain(full.call("CLUSTER", "KEYSLOT", key)) * 16 // SLOTS == partition)
        with Client(full.port + 1) as client:
            self.assertEqual(client.call("STRLEN", key).value, 50_000)

    def test_nodes_are_announced_by_host_name(self):
        def hosts():
            return {master[1] - 1: master[0] for _, _, master in plain(cluster[1].call("CLUSTER", "SLOTS"))}

        cluster = self.settled("--cluster-enabled", "yes", election_ms=500)
        named = cluster.add(start=False)
        named.start("--node-name", f"localhost:{named.port}", "--cluster-preferred-endpoint-type", "hostname")
        self.assertEqual(plain(cluster[0].call("CONFIG", "SET", "cluster-announce-hostname", "a.test")), b"OK")
        expected = {cluster[0].port: b"a.test", cluster[1].port: b"127.0.0.1",
                    cluster[2].port: b"127.0.0.1", named.port: b"localhost"}
        self.assertTrue(eventually(lambda: hosts() == expected, 30), hosts())
        cluster.wait_settled()
        with Client(cluster[1].port + 1) as client:
            self.check_moved(client, cluster[1].port + 1, plain(client.call("CLUSTER", "SLOTS")))
        for option in "cluster-announce-hostname", "cluster-announce-ip":
            self.check_error(cluster[0].call("CONFIG", "SET", option, "two words"), option)

    def test_it_follows_the_nodes(self):
        def epoch():
            return int(fields(cluster[0].call("CLUSTER", "INFO"))["cluster_current_epoch"])

        cluster = self.enterContext(Spread("--cluster-enabled", "yes", cores=(1, 2, 1), start=False))
        cluster[0].start()
        self.wait(lambda: answers(cluster[0]))
        self.check_error(cluster[0].call("CLUSTER", "SLOTS"), "CLUSTERDOWN")
        self.assertEqual(fields(cluster[0].call("CLUSTER", "INFO"))["cluster_state"], "fail")
        self.assertIn(b"myself,master", plain(cluster[0].call("CLUSTER", "NODES")))
        cluster.start()
        cluster.wait_settled()
        founders, first_epoch = self.masters(cluster), epoch()

        added = cluster.add(cores=2)
        cluster.wait_settled()
        ids = self.masters(cluster)
        self.assertLess(founders.items(), ids.items())
        self.assertGreater(epoch(), first_epoch)

        added.end()
        cluster.wait_settled()
        self.assertEqual(self.masters(cluster), founders)
        added.wipe()
        added.start()
        cluster.wait_settled()
        self.assertEqual(self.masters(cluster), ids)

        for words in (("MEET", "127.0.0.1", added.port), ("ADDSLOTS", 1), ("FAILOVER",),
                      ("FORGET", added.name)):
            self.check_error(cluster[0].call("CLUSTER", *words), "--join")


class Status(Case):
    def test_it_shows_nodes_founders_and_trouble(self):
        cluster = self.settled("--maxmemory", "500mb", size=4, cores=(1, 1, 1, 2), password="word",
                               secret=True)
        os.environ["REDISCLI_AUTH"] = "word"
        self.addCleanup(os.environ.pop, "REDISCLI_AUTH")
        cluster[3].call("MSET", *(word for key in KEYS for word in (key, "v")))
        for node in cluster:
            role = "-" if node is cluster[3] else "(yes|keeps the map)"
            owned = {3: "3 +19", 4: "4 +25", 6: "6 +38", 7: "7 +44"}[share(node)]
            self.check_tool(0, rf"(?s)4 nodes hold {len(KEYS)} keys.*\n{node.name} +serving +{owned} % +"
                               rf"{keys_count(node)} +[\d.]+ +500  {role}\n", cluster[3])
        leader = cluster.map_leader()
        self.check_tool(0, rf"{leader.name} .* keeps the map", cluster[3])
        self.check_tool(1, "all nodes lead", leader, "hand-over")
        self.check_tool(1, "by itself", leader, "forget", cluster[3].name)
        self.check_tool(1, "nothing to recover", leader, "recover", "--yes")
        self.check_tool(2, "only its map", leader, "recover", 3, "--yes")
        self.check_error(leader.call("CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS"), "has a leader")
        self.check_error(cluster[3].call("CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS"), "ask a founder")
        self.check_tool(2, "try --help", leader, "status", "--cancel")

        second, third = cluster.others(leader, cluster[3])
        second.pause()
        self.check_tool(DEGRADED, rf"{second.name} +(SILENT|MISSING)", leader)
        second.kill()
        self.wait_status(DEGRADED, rf"(?s){second.name} +MISSING.*Only 2 of the 3 voters", leader)
        third.kill()
        self.wait_status(NO_LEADER, "NO LEASE", cluster[3])
        self.check_tool(NO_LEADER, "no lease", cluster[3], "drain")
        cluster[3].wait_log("gives no lease")
        cluster.start()
        self.wait_status(0, "4 nodes", cluster[3])


class LostFounders(Case):
    """The first two founders lose their directories."""

    def filled(self, *options, **settings):
        cluster = self.settled(*options, **settings)
        fill(cluster[0])
        return cluster

    def lose(self, cluster):
        for node in cluster[:2]:
            node.kill()
        for node in cluster[:2]:
            node.wipe()

    def values(self, node):
        return [value for value in plain(node.call("MGET", *KEYS)) if value is not None]

    def test_a_cache_goes_on_by_itself_if_they_are_back_within_a_lease(self):
        for _ in range(3):   # on a busy machine, they may start too late
            self.doCleanups()
            cluster = self.filled(size=4, election_ms=2500)
            kept = sum(map(keys_count, cluster[2:]))
            self.lose(cluster)
            cluster.start()
            self.assertTrue(eventually(lambda: "most founders are back empty" in cluster[2].log(), 90))
            if "run gofish-cluster recover" not in cluster[2].log():
                break
        cluster.wait_settled()
        self.assertEqual(len(self.values(cluster[0])), kept)

    def test_recover_keeps_the_keys_of_the_survivors(self):
        cluster = self.filled(size=4, election_ms=500)
        kept = sum(map(keys_count, cluster[2:]))
        self.lose(cluster)
        cluster[2].wait_log("run gofish-cluster recover on this founder")
        self.wait_status(NO_LEADER, f"recover on {cluster[2].name}", cluster[3])
        cluster.start()
        cluster[0].wait_log("run gofish-cluster recover")
        self.check_tool(1, "on a founder", cluster[3], "recover", "--yes")
        self.check_tool(1, "does not have the map", cluster[0], "recover", "--yes")
        self.check_tool(0, "(?s)OLD.*has a leader again", cluster[2], "recover", "--yes")
        cluster.wait_settled()
        self.assertEqual(len(self.values(cluster[0])), kept)

    def outdate(self, cluster):
        """The third founder is given up, and misses new values of all keys."""
        cluster[2].pause()
        cluster.wait_settled()
        fill(cluster[0], 11)

    def test_recover_drops_the_keys_of_a_founder_that_was_given_up(self):
        cluster = self.filled(size=4, election_ms=500)
        self.outdate(cluster)
        self.lose(cluster)
        cluster[2].resume()
        self.wait(lambda: tool(cluster[2], "recover", "--yes")[0] == 0)
        cluster.wait_settled()   # also while the other founders stay away
        self.assertEqual(set(self.values(cluster[3])), {b"v" * 11})

    def test_without_an_operator_it_goes_on_in_the_end_and_has_no_old_value(self):
        cluster = self.filled("--cluster-replace-after", 1, election_ms=500)
        self.outdate(cluster)
        self.lose(cluster)
        cluster[2].resume()
        cluster.start()
        cluster.wait_settled()
        self.assertEqual(self.values(cluster[0]), [])


class Draining(Case):
    def test_it_lasts_until_it_is_cancelled(self):
        cluster = self.settled(size=4)
        node = cluster[3]
        fill(node)
        self.check_tool(1, "no node is named", cluster[0], "drain", "nobody:1")
        self.check_tool(1, "both", cluster[0], "drain", "127.0.0.1")
        self.check_tool(0, f"{node.name} is empty", cluster[0], "drain", node.name)
        self.check_keys(node)
        for stop in (node.end, node.kill):
            self.wait(lambda: os.path.exists(os.path.join(node.directory, "drained")))
            stop()
            node.start()
            cluster.wait_settled()
            self.check_tool(0, rf"{node.name} +drained +0 ", cluster[0])
        self.check_tool(0, "takes partitions again", node, "drain", "--cancel")
        self.wait(lambda: share(node) == 4)
        node.end()
        node.start()
        self.wait(lambda: share(node) == 4)

        first, *rest = cluster.others(node)
        self.check_tool(0, "Another node votes", first, "drain")
        for founder in rest:
            self.check_tool(0, "It still votes", founder, "drain")
        self.check_tool(1, "no other node", node, "drain")
        self.assertEqual(keys_count(node), len(KEYS))
        node.end()   # now the drained ones must do
        self.check_keys(cluster[0])

    def test_it_needs_room_unless_the_others_evict(self):
        cluster = self.settled()
        fill(cluster[0], 100_000)   # 20 MB on each node
        limit = max(int(info(node, "memory")["used_memory"]) for node in cluster) + (2 << 20)
        cluster[0].call("CONFIG", "SET", "maxmemory", limit)
        self.check_tool(1, "no room", cluster[0], "drain")
        self.check_keys(cluster[0])
        cluster[0].call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        self.check_tool(0, "(?s)will evict.*is empty", cluster[0], "drain")

    def test_a_drain_that_is_stuck(self):
        """The new node has no room, and finds no key that it may evict."""
        cluster = self.settled()
        fill(cluster[0], 50_000)
        full = self.stranger("--join", cluster[0].name, "--maxmemory", "8mb",
                             "--maxmemory-policy", "volatile-lru")
        self.wait_status(MOVING, rf"Partition \d+ moves from \S+ to {full.name}", cluster[0])
        self.check_tool(0, "is empty", cluster[0], "drain", full.name)
        self.wait_status(0, "drained", cluster[0])
        self.check_tool(0, "again", full, "drain", "--cancel")

        for node in cluster[1:3]:   # the full node refuses, so cluster[0] gets their keys
            self.check_tool(0, "is empty", node, "drain")
        self.check_tool(DEGRADED, "(?s)keys are left.*no progress", cluster[0], "drain", "--patience", 1)
        with subprocess.Popen(tool_line(cluster[0], "drain"), stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as waiting:
            self.addCleanup(waiting.kill)
            next(line for line in waiting.stdout if "keys are left" in line)
            self.check_tool(0, "again", cluster[1], "drain", cluster[0].name, "--cancel")
            self.assertIn("was cancelled", waiting.stdout.read())
        self.assertEqual(waiting.returncode, 1)
        self.check_keys(cluster[0])


class Leaving(Case):
    def test_a_polite_stop_gives_no_warning(self):
        cluster = self.settled(size=4)
        fill(cluster[0])
        marks = [len(node.stderr()) for node in cluster]
        for node in cluster:
            node.end()
            node.start()
            cluster.wait_settled()
            for other in cluster:
                self.check_keys(other)
        for node, mark in zip(cluster, marks):
            self.assertEqual(warnings(node, mark), [])
            self.assertNotIn("begin empty", node.stderr())

    def test_a_founder_waits_until_the_majority_can_spare_it(self):
        cluster = self.settled("--sigterm-keeps-majority", "yes")
        cluster[0].end()
        fill(cluster[1])
        cluster[1].process.terminate()
        cluster[1].wait_log("stops when the others have a majority")
        self.check_keys(cluster[1])
        cluster[0].start()
        self.assertEqual(cluster[1].wait_exit(60), 0)
        self.check_keys(cluster[2])


class Founders(Case):
    def test_directories_are_lost(self):
        cluster = self.settled(size=4)
        fill(cluster[3])
        for node in cluster[:3]:   # each must vote again before the next one goes
            node.end()
            node.wipe()
            node.start()
            self.wait(node.is_ready)
        self.check_keys(cluster[3])

        for node in cluster[:3]:
            node.kill()
        for node in cluster[:3]:
            node.wipe()
        cluster.start()
        self.wait(lambda: cluster[3].log().count("this node joins") == 2)
        cluster.wait_settled()
        self.assertEqual(plain(cluster[3].call("DBSIZE")), 0)

    def test_a_founder_with_an_empty_directory_and_only_join_votes_again(self):
        for copies, name in (((), ()),
                             (("--cluster-copies", 3, "--durability", "async"), ("--node-name", "127.0.0.1"))):
            with self.subTest(copies), Spread(*copies, partitions=16, election_ms=500) as cluster:
                cluster.wait_settled()
                cluster[0].end()
                cluster[0].wipe()
                cluster[0].options = ["--join", cluster[1].name, "--pin-cores", "no", *name,
                                      "--cluster-election-timeout", int(500 * PATIENCE)]
                cluster[0].start()
                cluster[0].wait_log("a founder of a spread cluster")
                cluster.wait_settled()
                cluster[1].kill()
                cluster.wait_settled()

    def test_another_machine_takes_a_founders_place(self):
        """The steps are those of docs/runbook.md."""
        cluster = self.settled(size=4)
        fill(cluster[0])
        old, new = cluster[0], cluster.add(start=False)
        old.end()
        for node in cluster.others(old):
            node.options += ["--peers", cluster.peers.replace(old.name, new.name)]
        for node in cluster.others(old, new):
            node.end()
            node.start()
            self.wait(node.is_ready)
        new.start()
        self.wait_status(0, rf"(?s)4 nodes hold {len(KEYS)} keys.*{new.name} .*(yes|keeps)", cluster[3])


class BadInput(Case):
    def test_options_that_do_not_go_together(self):
        names = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        peers = ("--peers", ",".join(names), "--node-name", names[0])
        for text, options in (
                ("peers: the option is missing", OPTIONS),
                ("say so with --durability none", (*peers, *OPTIONS, "--durability", "sync")),
                ("3 or 5, or 1 with --durability none", (*peers, *OPTIONS, "--cluster-copies", 3)),
                ("3 or 5, or 1 with", (*peers, *OPTIONS, "--cluster-copies", 2, "--durability", "sync")),
                ("cluster-zone: one word", (*peers, *OPTIONS, "--cluster-zone", "a,b")),
                ("join: a node is written host:port", ("--join", "a,b")),
                ("sentinel-port", ("--join", names[0], "--sentinel-port", free_port()))):
            with self.subTest(options):
                self.check_refused(self.stranger(*options), text)

    def test_a_single_node(self):
        with start_server() as single:
            self.stranger("--join", f"127.0.0.1:{single.port}", timeout_ms=100).wait_log("does not speak like")
            self.stranger("--join", f"127.0.0.1:{free_port()}", timeout_ms=100).wait_log("takes no connection")
            single.end()
            single.restart("--join", f"127.0.0.1:{free_port()}", ready=False)
            self.assertEqual(single.wait_exit(), 1)
            self.assertIn("has stored data", single.stderr())
            single.restart()

    def test_a_cluster_with_one_leader(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        self.stranger("--join", cluster[0].name, timeout_ms=100).wait_log("cannot grow")
        self.check_tool(1, "for a spread cluster", cluster[0], "drain")
        self.check_error(cluster[0].call("CLUSTER", "STATUS"), "--cluster-leaders spread")
        cluster[2].end()
        cluster[2].start(*OPTIONS)
        self.check_refused(cluster[2], "cannot spread")
        cluster[2].wipe()
        cluster[2].start(*OPTIONS)
        cluster[2].wait_log("only one of the two has --cluster-leaders spread")
        cluster[2].kill()

    def test_nodes_that_do_not_belong(self):
        cluster = self.settled(size=4, secret=True)
        secret = ("--cluster-secret-file", cluster.secret_file.name)
        fill(cluster[0])
        without_secret = self.stranger("--join", cluster[3].name, timeout_ms=100)
        without_secret.wait_log("the secrets differ")
        self.check_error(without_secret.call("HEALTH"), "no cluster yet")
        self.check_tool(NO_LEADER, "NO LEASE", without_secret)
        without_secret.end()
        for taken in (cluster[3], cluster[0]):
            twin = self.stranger("--join", cluster[1].name, *secret, name=taken.name)
            twin.wait_log("a name of its own")
            twin.end()
        self.check_keys(cluster[0])

        cluster[3].end()
        for node in cluster[:3]:
            node.kill()
        other = self.settled(secret=True)
        cluster[3].start("--peers", "", "--join", other[0].name)
        cluster[3].wait_log("belongs to another cluster; empty this directory")
        cluster[3].wait_log("gives no lease")
        self.check_tool(0, "3 nodes", other[0])

    def test_a_node_with_a_longer_timeout_keeps_its_lease(self):
        """Else two nodes would serve its partitions."""
        cluster = self.settled()
        started = time.monotonic()
        slow = self.stranger("--join", cluster[0].name, timeout_ms=3000)
        self.wait(lambda: share(slow) == 4)
        slow.kill()
        self.wait(lambda: info(cluster[0])["cluster_nodes"] == "3")
        self.assertGreater(time.monotonic() - started, 6 * PATIENCE)   # its lease; delays only add


if __name__ == "__main__":
    run()
