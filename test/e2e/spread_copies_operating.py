#!/usr/bin/python3
"""What an operator sees of a spread cluster with copies, and can do with it."""

import binascii
import os
import re
import signal
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from spread_copies import COPIES, Teller, held                                    # noqa: E402
from spread_nodes import info                                                     # noqa: E402
from spread_operating import DEGRADED, KEYS, NO_LEADER, SLOTS, Case, fill, tool   # noqa: E402
from support.fixture import binary, run, shell                                    # noqa: E402
from support.resp import plain                                                    # noqa: E402

KEEPS_MAJORITY = ("--sigterm-keeps-majority", "yes")
WAITS = "stops when the others have a majority"


def figure(node, name):
    return int(info(node).get(name, -1))


def program(name, *words):
    return shell([os.path.join(os.path.dirname(binary()), "tools", name), *map(str, words)], timeout=90)


class CopiesCase(Case):
    def filled(self, *options, **settings):
        cluster = self.settled(*COPIES, *options, election_ms=500, **settings)
        fill(cluster[0])
        return cluster

    def wait_whole(self, cluster):
        self.wait_status(0, f"{len(cluster.live())} nodes hold", cluster.live()[0])
        self.wait(lambda: sum(map(held, cluster.live())) == 3 * 16)


class Draining(CopiesCase):
    def test_a_live_node_and_a_dead_one(self):
        cluster = self.filled("--cluster-zone", "north")
        self.check_tool(0, rf"(?s)copies +zone .*{cluster[1].name} +serving +[56] +\d+ % +16  north ", cluster[0])
        self.check_tool(1, "add a node first", cluster[0], "drain")
        self.check_tool(1, "nothing to recover", cluster[0], "recover", "--yes")
        first, second = cluster.add(), cluster.add()
        cluster.wait_settled()

        self.check_tool(0, f"{first.name} is empty", cluster[0], "drain", first.name)
        self.assertEqual(held(first), 0)
        first.end()
        self.wait_whole(cluster)

        second.kill()
        self.wait_status(DEGRADED, rf"(?s){second.name} +DOWN.*12 of 16 partitions are short of copies", cluster[0])
        self.assertEqual(figure(cluster[0], "partitions_short_of_copies"), 12)
        self.check_tool(0, f"{second.name} is replaced", cluster[0], "drain", second.name)
        self.assertEqual(figure(cluster[0], "partitions_short_of_copies"), 0)
        cluster[1].kill()
        self.check_keys(cluster[0])


class Stopping(CopiesCase):
    def test_a_rolling_restart_with_an_emptied_node(self):
        """Each node stops as soon as the last one is ready. The clients use the other nodes."""
        cluster = self.filled(size=4, cores=(1, 2, 1, 1))
        for node in cluster:
            tellers = [Teller(cluster, f"{node.port}:{number}", cluster.others(node)) for number in range(2)]
            for teller in tellers:
                self.addCleanup(setattr, teller, "ends", True)
                teller.start()
            self.wait(lambda: all(teller.answers for teller in tellers))
            node.end()
            if node is cluster[1]:
                node.wipe()
            node.start()
            self.wait(node.is_ready)
            self.assertEqual(figure(node, "partitions_short_of_copies"), 0)
            for teller in tellers:
                teller.ends = True
                teller.join()
                self.assertEqual((teller.errors, teller.faults), ({}, []))
        self.check_keys(cluster[1])

    def test_a_member_that_cannot_listen_ends_with_an_error(self):
        """With a limit, work in the background begins before the log is opened."""
        node = self.filled()[1]
        node.kill()
        node.start("--maxmemory", "1gb", "--unixsocket", "/no/such/folder/socket")
        self.assertEqual(node.wait_exit(), 1)
        self.assertIn("/no/such/folder", node.log())

    def test_a_node_waits_until_its_partitions_can_spare_it(self):
        cluster = self.filled(*KEEPS_MAJORITY, size=4)
        cluster[0].end()
        cluster[3].process.terminate()
        cluster[3].wait_log(WAITS)
        self.check_keys(cluster[3])
        cluster[0].start()
        self.assertEqual(cluster[3].wait_exit(60), 0)
        self.check_keys(cluster[0])

    def test_nodes_that_stop_together_give_their_copies_away(self):
        cluster = self.filled(*KEEPS_MAJORITY, size=6)
        for step in (signal.SIGSTOP, signal.SIGTERM, signal.SIGCONT):
            for node in cluster[3:]:
                node.process.send_signal(step)
        for node in cluster[3:]:
            self.assertEqual(node.wait_exit(60), 0)
        self.wait_whole(cluster)
        self.check_keys(cluster[0])


class Commands(CopiesCase):
    def test_a_count_outlasts_a_dead_node_beside_a_slow_one(self):
        """The slow one answers after the relay to the dead one has ended its rest."""
        cluster = self.settled(*COPIES, "--enable-debug-command", "yes", election_ms=2000)
        fill(cluster[0])
        dead = cluster.map_leader()
        asked, slow = cluster.others(dead)
        with asked.client(60) as client:
            dead.kill()
            client.send("DBSIZE")
            for _ in range(15):
                slow.call("DEBUG", "SLEEP", 0.25)
            self.assertEqual(plain(client.read()), len(KEYS))

    def test_waiting_saving_and_the_tools(self):
        cluster = self.filled(size=4, cores=(1, 2, 1, 2))
        with cluster[3].client(60) as client:
            replies = client.pipeline([("MSET", *(word for key in KEYS for word in (key, "new"))),
                                       ("WAIT", 2, 0), ("WAITAOF", 1, 2, 0), ("SAVE",),
                                       ("READONLY",), ("MGET", *KEYS), ("ROLE",)])
            self.assertEqual(list(map(plain, replies)),
                             [b"OK", 2, [1, 2], b"OK", b"OK", [b"new"] * len(KEYS), [b"master", 0, []]])
            self.assertLessEqual(plain(client.call("WAIT", 3, 50)), 2)
            self.assertIn(plain(client.pipeline([("MULTI",), ("WAIT", 3, 0), ("EXEC",)])[-1])[0], range(3))
            self.assertEqual(plain(client.call("EVAL", "return redis.call('WAIT', 1, 0)", 0)), 0)

            saves = [int(info(node, "persistence")["rdb_saves"]) for node in cluster]
            self.assertIn(b"started", client.call("BGSAVE").value)
            self.wait(lambda: all(int(info(node, "persistence")["rdb_saves"]) > count
                                  for node, count in zip(cluster, saves)))
            with tempfile.TemporaryDirectory() as folder:
                status, output, errors = program("rdb-export", f"{folder}/all.rdb", "--port", cluster[3].port)
            self.assertEqual(status, 0, errors)
            self.assertIn(f"{len(KEYS)} keys", output + errors)

            cluster[0].end()
            client.pipeline([("SET", key, "newer") for key in KEYS])
            self.assertEqual(plain(client.call("WAIT", 1, 0)), 1)
            self.assertLessEqual(plain(client.call("WAIT", 2, 100)), 1)
            cluster[0].start()
            self.assertEqual(plain(client.call("WAIT", 2, 0)), 2)
        cluster[3].end()
        for node in cluster[0], cluster[3]:
            status, output, errors = program("inspect", node.directory)
            self.assertEqual(status, 0, output + errors)
            self.assertIn("spread cluster", output)

    def test_wait_does_not_vouch_for_async_writes_from_before_a_failover(self):
        cluster = self.filled("--durability", "async")
        with cluster[0].client(60) as client:
            cluster[1].end()
            cluster[1].start()
            cluster.wait_settled()
            self.assertEqual(plain(client.call("WAIT", 2, 0)), 2)
            cluster[2].kill()
            self.check_error(client.call("WAIT", 1, 0), "UNBLOCKED")
            self.assertEqual(plain(client.call("WAIT", 1, 0)), 1)


class Recovery(CopiesCase):
    def lost(self, node):
        """The slots of each partition without a majority, and whether a copy of it runs."""
        lines = re.findall(rb"lost:partition=(\d+),slots=(\d+)-(\d+),survivor=(\S*)", plain(node.call("CLUSTER", "STATUS")))
        return {int(number): (range(int(first), int(last) + 1), bool(name)) for number, first, last, name in lines}

    def test_partitions_go_on_with_one_copy_or_none(self):
        cluster = self.filled(size=6)
        self.assertEqual(plain(cluster[0].call("WAIT", 2, 0)), 2)
        slots = [binascii.crc_hqx(key.encode(), 0) % SLOTS for key in KEYS]
        self.check_error(cluster[0].call("CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS", "MAP"), "has a leader")
        self.check_error(cluster[0].call("CLUSTER", "RECOVER", "ACCEPT-DATA-LOSS", "PARTITION", 16), "range")
        for node in cluster[3:]:
            node.kill()
        self.wait_status(NO_LEADER, r"(?s)3 nodes hold.*NO MAJORITY", cluster[0])
        lost = self.lost(cluster[0])
        first = min(lost)
        self.check_tool(1, "not confirmed", cluster[0], "recover")
        self.check_tool(0, rf"(?s)^Partition {first}, slots [^\n]*\n\nWARNING.*TORN", cluster[0], "recover", first, "--yes")
        self.wait(lambda: set(self.lost(cluster[0])) == set(lost) - {first})
        self.check_tool(0, "serve again", cluster[1], "recover", "--yes")
        kept = [key for key, slot in zip(KEYS, slots)
                if not any(slot in span and not has_copy for span, has_copy in lost.values())]
        self.assertEqual(plain(cluster[0].call("EXISTS", *kept)), len(kept))
        self.assertEqual(plain(cluster[0].call("DEL", *KEYS)), len(kept))

        cluster.start()   # their old logs must not count
        cluster.wait_settled()
        self.wait_whole(cluster)
        cluster[0].kill()
        self.assertEqual(plain(cluster[3].call("DBSIZE")), 0)

    def test_of_two_surviving_copies_the_later_one_is_taken(self):
        """A third node returns empty, which makes no majority."""
        cluster = self.filled("--cluster-copies", 5, size=5)
        self.wait(lambda: sum(map(held, cluster)) == 5 * 16 and cluster.is_settled())
        stale, current, *lost = cluster
        stale.end()
        with current.client(60) as client:
            client.pipeline([("SET", key, "new") for key in KEYS])
            self.assertEqual(plain(client.call("WAITAOF", 1, 3, 0)), [1, 3])
        for node in current, *lost:
            node.kill()
        lost[0].wipe()
        for node in stale, lost[0], current:
            node.start()
        self.wait_status(NO_LEADER, "(?s)3 nodes hold.*16 of 16 partitions have NO MAJORITY", stale)
        self.check_tool(0, "serve again", stale, "recover", "--yes")
        self.assertEqual(plain(stale.call("MGET", *KEYS)), [b"new"] * len(KEYS))

    def test_the_majority_of_the_founders_is_lost(self):
        cluster = self.filled()
        survivor, emptied, stale = cluster
        self.assertEqual(plain(survivor.call("WAIT", 2, 0)), 2)
        survivor.end()
        self.assertEqual(plain(stale.call("SET", KEYS[0], "only on the lost nodes")), b"OK")
        stale.kill()
        emptied.kill()
        emptied.wipe()
        survivor.start()
        emptied.start()
        emptied.wait_log("this node joins")
        self.wait_status(NO_LEADER, "NO LEASE", survivor)
        self.wait(lambda: "does not have the map" in tool(emptied, "recover", "--yes")[1])
        self.check_tool(0, "has a leader again", survivor, "recover", "--yes")
        self.wait_status(NO_LEADER, "(?s)2 nodes hold.*16 of 16 partitions have NO MAJORITY", survivor)
        self.check_tool(0, f"goes on with the copy of {survivor.name}", survivor, "recover", "--yes")
        self.check_keys(survivor)
        stale.start()
        cluster.wait_settled()
        survivor.kill()
        self.assertEqual(plain(stale.call("MGET", *KEYS)), [b"v" * 10] * len(KEYS))


if __name__ == "__main__":
    run()
