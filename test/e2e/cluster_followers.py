#!/usr/bin/python3
"""What followers hold: data, expiry, eviction, programs, settings, and SCAN's cursors."""

import hashlib
import unittest

from cluster_nodes import Cluster
from support import resp
from support.fixture import eventually, run

LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return 7 end)"


def ask(node, *words):
    """The plain reply; None if the node cannot be reached."""
    try:
        return resp.plain(node.call(*words))
    except (OSError, resp.Closed):
        return None


def read(node, *words):
    """From the node's own data."""
    with node.client() as client:
        return resp.plain(client.pipeline([("READONLY",), words])[1])


def figure(node, name):
    return int(ask(node, "INFO", "everything").split(b"\n%s:" % name.encode())[1].split()[0])


class Followers(unittest.TestCase):
    def start(self, *options):
        self.cluster = self.enterContext(Cluster(
            "--enable-debug-command", "yes", "--durability-segment-size", "1mb", *options,
            cores=(1, 2, 3), secret=True))
        self.find_leader()
        self.write(("SET", "first", 1))
        self.check_equal()

    def find_leader(self):
        self.leader = self.cluster.wait_leader()
        self.followers = [node for node in self.cluster.others(self.leader) if node.runs()]

    def replace_leader(self):
        self.leader.end()
        self.find_leader()

    def hand_over(self):
        self.cluster.wait_ready()
        self.until(lambda: ask(self.leader, "FAILOVER") == b"OK" or not self.leader.leads())
        self.cluster.wait_leader(other_than=self.leader)
        self.find_leader()

    def write(self, *requests):
        with self.leader.client(60) as client:
            self.assertEqual([reply for reply in client.pipeline(requests) if reply.is_error()], [])

    def until(self, condition):
        self.assertTrue(eventually(condition, 30))

    def check_equal(self):
        for node in self.followers:
            self.until(lambda: ask(node, "DEBUG", "DIGEST") == ask(self.leader, "DEBUG", "DIGEST"))
            self.assertNotIn("cannot be applied", node.log())

    def rewrite(self):
        self.write(("BGREWRITEAOF",))
        self.until(lambda: figure(self.leader, "aof_rewrite_in_progress") == 0 and
                   figure(self.leader, "rdb_bgsave_in_progress") == 0)

    def test_long_and_random_commands_give_the_same_data_also_after_a_rewrite(self):
        self.start()
        work = [("SADD", "{s}a", *range(20000)), ("SUNIONSTORE", "{s}b", "{s}a"),
                ("COPY", "{s}b", "far", "REPLACE"), ("SPOP", "far", 3000),
                ("SORT", "far", "STORE", "list"), ("BLMOVE", "list", "other", "LEFT", "LEFT", 0),
                ("XADD", "stream", "*", "f", "v"), ("PFADD", "hll", 1, 2), ("SWAPDB", 0, 1)] * 2
        self.write(*work)
        self.rewrite()
        self.followers[0].kill()
        self.followers[0].start()
        self.write(*work)
        self.check_equal()
        self.assertEqual(read(self.followers[1], "SINTERCARD", 2, "{s}a", "far"), 17000)

    def test_expired_data_is_hidden_at_once_and_freed_when_the_leader_says_so(self):
        self.start()
        self.write(("DEBUG", "SET-ACTIVE-EXPIRE", 0))
        self.write(*[("SET", i, "v", "PX", 50) for i in range(300)],
                   ("HSET", "hash", "stays", 1, "goes", 2),
                   ("HPEXPIRE", "hash", 50, "FIELDS", 1, "goes"))
        for node in self.followers:
            self.until(lambda: read(node, "HKEYS", "hash") == [b"stays"])
            self.until(lambda: not any(read(node, "EXISTS", i) for i in range(300)))
            self.until(lambda: read(node, "DBSIZE") == 302)
        # The leader drops the field in passing, and logs no command.
        self.write(("HDEL", "hash", "missing"), ("DEBUG", "SET-ACTIVE-EXPIRE", 1))
        for node in self.followers:
            self.until(lambda: read(node, "DBSIZE") == 2)
            self.until(lambda: figure(node, "expired_subkeys") == 1)

    def test_only_the_leader_evicts(self):
        self.start("--maxmemory-policy", "allkeys-lru", "--maxmemory", "40mb")
        for batch in range(30):
            self.write(*[("SET", f"{batch}:{i}", "v" * 4000) for i in range(400)])
        self.check_equal()
        self.assertGreater(figure(self.leader, "evicted_keys"), 0)
        self.assertGreater(ask(self.leader, "DBSIZE"), 1000)
        self.assertEqual([figure(node, "evicted_keys") for node in self.followers], [0, 0])

    def check_hot_keys_stay(self, policy, *coldness):
        """Hot keys are the oldest of all, until they are read."""
        hot, cold = [f"hot{i}" for i in range(300)], [f"cold{i}" for i in range(3000)]
        self.start("--maxmemory-policy", policy)
        self.write(("SET", "first", "v" * 4000))
        value = ask(self.leader, "DUMP", "first")
        self.write(*[("RESTORE", key, 0, value, *coldness) for key in hot],
                   *[("SET", key, "v" * 4000) for key in cold])
        self.until(lambda: policy.endswith("lfu") or ask(self.leader, "OBJECT", "IDLETIME", cold[-1]))
        self.write(*[("STRLEN", key) for key in hot] * 10)
        self.hand_over()
        self.write(("CONFIG", "SET", "maxmemory", figure(self.leader, "used_memory") - 4000000))
        self.until(lambda: ask(self.leader, "SET", "first", 1) and
                   figure(self.leader, "evicted_keys") > 500)
        self.write(("CONFIG", "SET", "maxmemory", 0))
        self.assertGreater(ask(self.leader, "EXISTS", *hot), 0.95 * len(hot))

    def test_the_next_leader_knows_recent_keys(self):
        self.check_hot_keys_stay("allkeys-lru", "IDLETIME", 9000)

    def test_the_next_leader_knows_frequent_keys(self):
        self.check_hot_keys_stay("allkeys-lfu", "FREQ", 0)

    def test_the_next_leader_knows_keys_with_hits(self):
        self.check_hot_keys_stay("allkeys-hits", "IDLETIME", 9000)

    def test_the_leader_tells_how_a_key_is_used(self):
        self.start()
        self.write(("RESTORE", "key", 0, ask(self.leader, "DUMP", "first"), "IDLETIME", 9000))
        self.check_equal()
        self.write(("GET", "key"))
        for node in self.followers:
            self.assertLess(read(node, "OBJECT", "IDLETIME", "key"), 9000)
            self.assertLess(int(ask(node, "DEBUG", "OBJECT", "key").rsplit(b":")[-1]), 9000)

    def test_functions_and_cursors_survive_a_change_of_leader(self):
        self.start()
        self.write(("FUNCTION", "LOAD", LIBRARY % ("one", "kept")),
                   ("FUNCTION", "LOAD", LIBRARY % ("two", "deleted")),
                   *[("SET", i, "v") for i in range(500)])
        self.write(("FUNCTION", "DELETE", "two"))
        self.check_equal()
        for node in self.cluster:
            cursor, keys = read(node, "SCAN", 0, "COUNT", 1000)
            self.assertEqual((cursor, len(keys)), (b"0", 501))
        cursor, seen = ask(self.leader, "SCAN", 0, "COUNT", 200)
        self.replace_leader()
        for key in range(12):
            self.assertEqual(ask(self.leader, "FCALL", "kept", 1, key), 7)
            self.assertTrue(self.leader.call("FCALL", "deleted", 1, key).is_error())
        while cursor != b"0":
            cursor, more = ask(self.leader, "SCAN", cursor)
            seen += more
        self.assertEqual(sorted(seen), sorted(keys))

    def test_scripts_are_known_to_the_next_leader(self):
        def sha(text):
            return hashlib.sha1(text.encode()).hexdigest()

        def check(*texts):
            every = [flushed, loaded, used, evicted, last]
            for _ in range(4):   # connections land on different cores
                self.assertEqual(ask(self.leader, "SCRIPT", "EXISTS", *map(sha, every)),
                                 [int(text in texts) for text in every])
            self.assertIn(b"read-only", ask(self.leader, "EVALSHA", sha(loaded), 0))

        flushed, used, evicted, last = (f"return '{name}'" for name in "abcd")
        loaded = "#!lua flags=no-writes\nreturn redis.call('DEL', 'key')"
        self.start()
        self.write(("SCRIPT", "LOAD", flushed), ("SCRIPT", "FLUSH"), ("SCRIPT", "LOAD", loaded),
                   ("EVAL", used, 0), ("EVAL", evicted, 0))
        for first in 0, 250:   # the cache has room for 500
            self.write(*[("EVAL", f"return {first + i}", 0) for i in range(250)])
            self.write(("EVALSHA", sha(used), 0))   # in their pipeline it could count as earlier
        self.hand_over()
        check(loaded, used)
        self.rewrite()
        for node in self.followers:
            node.kill()
            node.start()
        self.cluster.wait_ready()
        self.find_leader()
        self.write(("SCRIPT", "LOAD", used), ("EVAL_RO", last, 0))
        self.replace_leader()
        check(loaded, used, last)

    def test_an_unknown_script_fails_alone_where_none_can_have_been_lost(self):
        self.start()
        self.cluster.wait_ready()
        self.write(("SET", "count", 5))
        self.hand_over()
        with self.leader.client(60) as client:
            replies = client.pipeline([("MULTI",), ("DECR", "count"), ("EVALSHA", "0" * 40, 0),
                                       ("EXEC",)])
        self.assertRegex(str(resp.plain(replies[-1])), r"^\[4, .*NOSCRIPT")

    def test_shared_settings_reach_all_nodes_and_outlive_rewrites_and_restarts(self):
        def values(name):
            return [(ask(node, "CONFIG", "GET", name) or [None])[-1] for node in self.cluster]

        self.start("--timeout", 1000, "--enable-module-command", "yes")
        follower = self.followers[0]
        self.assertIn(b"--load-module", ask(self.leader, "MODULE", "LOAD", "missing.so"))
        for node in self.leader, follower:
            self.assertTrue(node.call("CONFIG", "SET", "timeout", 9, "loglevel", "debug").is_error())
        self.assertEqual(follower.call("CONFIG", "SET", "loglevel", "verbose"), resp.OK)
        self.assertEqual(follower.call("CONFIG", "SET", "timeout", 2000, "hz", 20), resp.OK)
        self.until(lambda: values("timeout") == [b"2000"] * 3)
        self.assertEqual(values("loglevel").count(b"verbose"), 1)
        self.replace_leader()
        self.rewrite()
        self.write(("CONFIG", "SET", "requirepass", "secret"))
        for node in self.cluster:
            if node.runs():
                node.kill()
        for node in self.cluster:
            node.start()
            node.password = "secret"   # only now, so that it is not on the command line
        hidden = b"sha256:" + hashlib.sha256(b"secret").hexdigest().encode()
        self.until(lambda: values("requirepass") == [hidden] * 3)
        self.until(lambda: values("timeout") == [b"2000"] * 3)   # only the log has that
        for node in self.cluster:
            with node.client() as client:
                self.assertIn(b"NOAUTH", resp.plain(client.call("GET", "first")))


if __name__ == "__main__":
    run()
