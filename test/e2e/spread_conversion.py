#!/usr/bin/python3
"""CLUSTER SPREAD turns a cluster with one leader into a spread one, whenever its nodes are killed."""

import contextlib
import hashlib
import os
import pathlib
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import spread_copies                                       # noqa: E402
import stored_data                                         # noqa: E402
from cluster_nodes import Cluster                          # noqa: E402
from spread_nodes import Convertible, info, share          # noqa: E402
from spread_operating import Case                          # noqa: E402
from support import resp, stored                           # noqa: E402
from support.fixture import eventually, run                # noqa: E402
from support.resp import OK                                # noqa: E402
from support.server import free_port                       # noqa: E402

OPTIONS = ("--durability-segment-size", "1mb")
LIBRARY = """#!lua name=%s
redis.register_function{function_name='%s', flags={'no-writes'}, callback=function() return 42 end}"""
YIELDS = "leaves office for CLUSTER SPREAD"
PREPARED = "it is to spread"
COMMITS = "becomes a founder"
KEEPS_CLIENTS = "has kept its clients"
KEEPS_MAP = "this node keeps the map"


def ask_to_spread(node):
    with contextlib.suppress(OSError, resp.Closed):
        return node.call("CLUSTER", "SPREAD") == OK
    return False


class Conversion(Case):
    def share_something(self, node):
        for words in (("FUNCTION", "LOAD", LIBRARY % ("gone", "gone")),
                      ("FUNCTION", "LOAD", LIBRARY % ("kept", "kept")),
                      ("FUNCTION", "DELETE", "gone"), ("CONFIG", "SET", "timeout", 5000),
                      ("CONFIG", "SET", "timeout", 7000), ("FT.CREATE", "i", "SCHEMA", "t", "TAG")):
            self.assertFalse(node.call(*words).is_error())

    def check_shared(self, cluster):
        for node in cluster.live():
            self.assertEqual(node.call("FCALL", "kept", 0), resp.number(42))
            self.assertTrue(node.call("FCALL", "gone", 0).is_error())
            self.assertEqual(node.call("CONFIG", "GET", "timeout").value[1], resp.bulk(7000))
            self.assertEqual(resp.plain(node.call("FT._LIST")), [b"i"])


class Orderly(Conversion):
    def test_the_directories_of_the_last_release_spread_and_grow(self):
        cluster = self.enterContext(Convertible(*stored.OPTIONS, cores=(1, 2, 2), start=False))
        contents = stored_data.unpack_members(cluster)
        cluster.start()
        cluster.wait_ready()
        cluster[1].kill()       # so the founders are no longer those of the first day
        cluster[1].wipe()
        cluster[1].start()
        cluster.wait_ready()
        follower = cluster.others(cluster.wait_leader())[0]
        self.check_tool(1, "not confirmed", follower, "spread")
        shas = [follower.call("SCRIPT", "LOAD", "return 1").value, hashlib.sha1(b"return 2").hexdigest()]
        self.assertEqual(follower.call("EVAL", "return 2", 0), resp.number(2))
        self.wait(lambda: ask_to_spread(follower))
        cluster.wait_settled()
        for node in cluster:
            self.assertEqual([node.call("EVALSHA", sha, 0).value for sha in shas], [1, 2])
            self.wait(lambda: "scripts" not in os.listdir(node.directory))
        self.assertTrue(stored.contents(cluster[0]) == contents)
        self.check_tool(0, "spread already", cluster[0], "spread")

        cluster.add("--join", cluster[0].name)
        self.wait(lambda: share(cluster[3]) > 0)
        cluster[0].kill()
        cluster[0].wipe()
        cluster[0].start()      # with the options of a cluster with one leader
        cluster.wait_settled()
        cluster[2].kill()
        self.assertTrue(stored.contents(cluster[0]) == contents)
        for node in cluster.live():
            self.assertEqual(node.call("FCALL", "answer", 0), resp.number(42))
            self.assertEqual(node.call("CONFIG", "GET", "timeout").value[1], resp.bulk(7000))

    def test_five_full_nodes_keep_their_password_and_their_options(self):
        cluster = self.enterContext(Convertible(*OPTIONS, "--partitions", 8, size=5, secret=True,
                                                password="old", start=False))
        cluster[0].options += ["--sentinel-port", free_port()]
        cluster.start()
        cluster.wait_ready()
        leader = cluster.wait_leader()
        self.share_something(leader)
        self.assertEqual(leader.call("SETRANGE", "large", 12 << 20, "x").value, (12 << 20) + 1)
        self.assertEqual(leader.call("CONFIG", "SET", "requirepass", "new", "second-password", "old",
                                     "maxmemory", "10mb"), OK)
        self.check_tool(0, "(?s)5 copies.*It is decided", leader,
                        "--password", "new", "spread", "--yes")
        for _ in range(2):
            cluster.wait_settled()
            self.check_shared(cluster)
            for node in cluster:
                self.assertEqual(info(node)["partitions_held"], "8")
                self.assertEqual(node.call("STRLEN", "large").value, (12 << 20) + 1)
                with node.client() as client:
                    self.check_error(client.call("GET", "key"), "NOAUTH")
                self.wait(lambda: "shared" not in os.listdir(node.directory))
                with open(os.path.join(node.directory, "access"), "rb") as access:
                    self.assertRegex(access.read(), rb"^requirepass\0sha256:\w+\0second-password\0sha256:\w+\0$")
            for node in cluster:
                node.kill()
            cluster.start()
        cluster[0].wait_log("sentinel-port is ignored")
        cluster.wait_settled()

    def test_emptied_founders_with_their_former_options_form_no_second_database_unnoticed(self):
        cluster = self.enterContext(Convertible(*OPTIONS, "--partitions", 8))
        cluster.wait_ready()
        self.wait(lambda: ask_to_spread(cluster[0]))
        cluster.wait_settled()
        member = cluster.add("--join", cluster[0].name)
        cluster.wait_settled()
        for node in cluster.others(member):
            node.kill()
            node.wipe()
        cluster[0].start()
        cluster[0].wait_log("so no new cluster forms")
        member.pause()
        cluster.start()
        self.wait(lambda: all(node.is_ready() for node in cluster.others(member)))
        member.resume()
        self.wait(lambda: any("MAY BE TWO DATABASES" in node.log() for node in cluster))
        member.kill()

    def test_it_is_refused_while_a_node_is_away_or_a_witness(self):
        cluster = self.enterContext(Cluster(*OPTIONS, "--partitions", 8))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        first, second = cluster.others(leader)
        self.check_error(first.call("CLUSTER", "SPREAD", "1"), "syntax")
        second.kill()
        self.wait_status(3, "DOWN", leader)
        self.check_error(first.call("CLUSTER", "SPREAD"), f"{second.name} is away")
        second.start("--cluster-witness", "yes")
        cluster.wait_ready()
        self.check_tool(1, f"{second.name} is a witness", first, "spread", "--yes")
        self.assertEqual(first.call("SET", "key", 1), OK)
        self.assertNotIn(YIELDS, leader.log())


class Live(Conversion, spread_copies.Bank):
    """No node restarts. The timeout is long, so that a busy machine makes no node late."""

    def start(self, *options):
        self.cluster = self.enterContext(Convertible(*OPTIONS, "--partitions", 16, *options,
                                                     "--cluster-election-timeout", 1500,
                                                     cores=(2, 1, 2)))
        self.cluster.wait_ready()
        return self.cluster

    def spread(self):
        follower = self.cluster.others(self.cluster.wait_leader())[0]
        self.wait(lambda: ask_to_spread(follower))
        for node in self.cluster:
            node.wait_log(KEEPS_CLIENTS)
        self.cluster.wait_settled()

    def test_busy_clients_of_all_nodes_notice_nothing(self):
        cluster = self.start()
        self.share_something(cluster.wait_leader())
        self.start_tellers((spread_copies.Teller,) * 6)
        self.spread()
        self.check_shared(cluster)
        self.check()
        self.assertEqual([teller.errors for teller in self.tellers], [{}] * 6)

    def test_what_clients_send_meanwhile_reaches_all_nodes(self):
        """The nodes have run for longer than a request may wait for a map."""
        cluster = self.start()
        self.assertTrue(eventually(lambda: int(info(cluster[2], "server")["uptime_in_seconds"]) > 25,
                                   60, pause=1))
        clients = [self.enterContext(node.client(60)) for node in cluster]
        self.wait(lambda: ask_to_spread(cluster.wait_leader()))
        for number, (node, client) in enumerate(zip(cluster, clients)):
            node.wait_log(KEEPS_CLIENTS)
            client.send("SCRIPT", "LOAD", f"return {number}")
            client.send("INCR", "counter")
        shas = [client.read().value for client in clients]
        self.assertEqual({client.read().value for client in clients}, {1, 2, 3})
        for node in cluster:
            self.assertEqual(resp.plain(node.call("SCRIPT", "EXISTS", *shas)), [1, 1, 1])

    def test_sessions_go_on_and_other_nodes_find_them_by_their_ids(self):
        cluster = self.start()
        clients = [self.enterContext(node.client()) for node in cluster]
        ids = [client.call("CLIENT", "ID").value for client in clients]
        for number, client in enumerate(clients):
            client.pipeline([("SELECT", 3), ("MULTI",), ("MSET", f"a{number}", 1, f"b{number}", 2)])
        self.spread()
        for number, client in enumerate(clients):
            self.assertEqual(resp.plain(client.call("EXEC")), [b"OK"])
            self.assertEqual(client.call("DBSIZE").value, 2 * number + 2)
        for number, client in enumerate(clients):
            self.assertEqual(cluster[number - 1].call("CLIENT", "KILL", "ID", ids[number]).value, 1)
            self.assertRaises((resp.Closed, OSError), client.call, "PING")

    def test_clients_with_state_on_the_leader_are_disconnected(self):
        cluster = self.enterContext(Convertible(*OPTIONS, "--partitions", 16, start=False))
        self.cluster, sentinel_port = cluster, free_port()
        cluster[0].options += ["--sentinel-port", sentinel_port]
        cluster.start()
        cluster.wait_ready()
        clients = [resp.Client(sentinel_port)]
        self.addCleanup(clients[0].close)
        for node in cluster:
            for words in (("SUBSCRIBE", "news"), ("SUBSCRIBE", "+switch-master"), ("WATCH", "key"),
                          ("REPLCONF", "capa", "eof")):
                clients.append(self.enterContext(node.client()))
                self.assertFalse(clients[-1].call(*words).is_error())
        self.spread()
        for client in clients:
            with self.assertRaises((resp.Closed, ConnectionError)):
                while True:
                    client.read()
        self.assertRaises(ConnectionError, resp.Client, sentinel_port)

    def test_keys_keep_their_indexes_and_their_times(self):
        cluster = self.start("--durability", "async")
        client = self.enterContext(cluster[1].client())
        self.assertEqual(client.call("FT.CREATE", "i", "SCHEMA", "t", "TAG"), OK)
        client.pipeline([("HSET", f"h{number}", "t", number % 2) for number in range(200)])
        client.pipeline([("SET", f"brief{number}", 1, "PX", 2000) for number in range(200)])
        self.spread()
        self.check_error(client.call("WAIT", 1, 0), "UNBLOCKED")   # as after any change of leader
        self.assertEqual(client.call("WAIT", 2, 0).value, 2)
        client.pipeline([("DEL", f"h{number}") for number in range(50)])
        self.wait(lambda: client.call("DBSIZE").value == 150)
        for victim in None, cluster[0]:
            if victim:
                client.call("WAIT", 2, 0)
                victim.kill()
            self.wait(lambda: resp.plain(client.call("FT.SEARCH", "i", "@t:{1}", "LIMIT", 0, 0)) == [75])


class Crashes(Conversion, spread_copies.Bank):
    def start(self):
        self.cluster = self.enterContext(Convertible(*OPTIONS, "--partitions", 16, cores=(2, 1, 2)))
        self.cluster.wait_ready()
        self.share_something(self.cluster.wait_leader())
        self.start_tellers()
        return self.cluster

    def spread_until(self, leader, line):
        """Returns soon after the leader has logged the line."""
        def ask():
            while line not in leader.log() and leader.runs() and not ask_to_spread(leader):
                threading.Event().wait(0.05)

        asker = threading.Thread(target=ask, daemon=True)
        asker.start()
        self.addCleanup(asker.join, 30)
        leader.wait_log(line)

    def finish(self):
        """The command may have been lost, and may be repeated."""
        self.cluster.start()
        self.wait(lambda: ask_to_spread(self.cluster[0]))
        self.cluster.wait_settled()
        self.check_shared(self.cluster)
        self.check()

    def test_the_leader_is_killed_when_it_yields(self):
        leader = self.start().wait_leader()
        self.spread_until(leader, YIELDS)
        leader.kill()
        self.all_go_on()
        self.finish()

    def test_all_are_killed_at_each_step(self):
        cluster = self.start()
        self.spread_until(cluster.wait_leader(), PREPARED)
        for line in COMMITS, KEEPS_MAP, None:
            for node in cluster:
                node.kill()
            cluster.start()
            self.wait(lambda: not line or any(line in node.log() or KEEPS_MAP in node.log()
                                              for node in cluster))
        self.finish()

    def test_nodes_without_the_settings_make_no_map(self):
        cluster = self.start()
        self.spread_until(cluster.wait_leader(), PREPARED)
        self.wait(lambda: all(COMMITS in node.log() or "this node joins" in node.log()
                              for node in cluster))
        for node in cluster:
            node.kill()
        unprepared = [node for node in cluster if COMMITS not in node.log()]
        for node in (unprepared + cluster.others(*unprepared))[:2]:
            pathlib.Path(node.directory, "shared").unlink(missing_ok=True)
            node.start()
        eventually(lambda: any(KEEPS_MAP in node.log() for node in cluster), 3)   # their chance
        self.finish()

    def test_nodes_that_restart_meanwhile_and_one_that_has_missed_it(self):
        cluster = self.start()
        leader = cluster.wait_leader()
        late = cluster.others(leader)[0]
        late.pause()            # the leader takes it for present for two election timeouts
        while not ask_to_spread(leader) and PREPARED not in leader.log():
            late.resume()
            cluster.wait_ready()
            late.pause()
        late.kill()
        for node in cluster.others(late):   # they wait for it, and so spread without a leader
            node.wait_log(PREPARED)
            node.kill()
            node.start()
        self.all_go_on()
        late.start()
        late.wait_log("this node joins")
        cluster.wait_settled()
        leader.kill()
        self.check_shared(cluster)
        self.check()


if __name__ == "__main__":
    run()
