#!/usr/bin/python3
"""The filters of CLIENT LIST and KILL, the lrm policies, COMMANDLOG, BGSAVE CANCEL, and SHUTDOWN
with SAFE and FAILOVER."""

import re
import unittest

from cluster_nodes import Cluster
from spread_nodes import Spread
from support.fixture import ServerCase, eventually, run, start_server
from support.resp import OK, Closed, number, plain

REFUSED = b"ERR Errors trying to SHUTDOWN. Check logs."
NOT_SAVING = b"ERR Background saving is currently not in progress or scheduled"
DAY = 86400


def ask(client, line):
    return plain(client.call(*line.split()))


def entries(client, log):
    """Amount and words, oldest first."""
    return [(entry[2], entry[3]) for entry in reversed(ask(client, f"COMMANDLOG GET -1 {log}"))]


def make_old(client, key, command="SET"):
    client.call(command, key, 1)
    client.call("RESTORE", key, 0, client.call("DUMP", key).value, "REPLACE", "IDLETIME", 2 * DAY)


def is_old(client, key):
    return ask(client, f"OBJECT IDLETIME {key}") > DAY


def stops(server, words):
    with server.client(60) as client:
        try:
            reply = ask(client, f"SHUTDOWN {words}")
        except (Closed, ConnectionError):
            return True
    assert reply == REFUSED, reply
    return False


class Filters(ServerCase):
    def visitor(self, *lines):
        client = self.connect()
        own = ask(client, "CLIENT ID")
        for line in lines:
            self.assertFalse(client.call(*line.split()).is_error(), line)
        return own

    def listed(self, words):
        reply = self.client.call("CLIENT", "LIST", *words.split())
        self.assertFalse(reply.is_error(), reply)
        return {int(found) for found in re.findall(rb"^id=(\d+)", reply.value, re.M)}

    def test_each_condition_and_its_negation(self):
        self.check(OK, "ACL", "SETUSER", "ann", "on", "nopass", "+@all")
        a = self.visitor("AUTH ann x", "CLIENT SETNAME a", "SELECT 3", "CLIENT CAPA redirect")
        b = self.visitor("CLIENT SETINFO LIB-NAME l", "CLIENT NO-EVICT ON", "SUBSCRIBE c")
        c = self.visitor("CLIENT SETINFO LIB-VER 7", "CLIENT NO-EVICT ON")
        address = re.search(r" addr=(\S+)", ask(self.client, f"CLIENT LIST ID {c}").decode())[1]
        for words, ids in {
            "USER ann": {a}, "NAME a": {a}, "NAME A": set(), "DB 3": {a}, "CAPA r": {a},
            "LIB-NAME l": {b}, "LIB-VER 7": {c}, "TYPE pubsub": {b}, "TYPE primary": set(),
            "FLAGS e": {b, c}, "FLAGS eP": {b}, "FLAGS N": {a}, f"ADDR {address}": {c},
            f"LADDR 127.0.0.1:{self.server.port}": {a, b, c}, f"ID {c} {a}": {a, c},
            "IP 127.0.0.1": {a, b, c}, "IP 127.0.0": set(),
        }.items():
            self.assertEqual(self.listed(words) & {a, b, c}, ids, words)
            self.assertEqual(self.listed(f"not-{words}") & {a, b, c}, {a, b, c} - ids, words)

    def test_age_and_idle_time(self):
        own, other = ask(self.client, "CLIENT ID"), self.visitor()
        self.assertEqual(self.listed(f"IDLE {DAY}") | self.listed(f"MAXAGE {DAY}"), set())
        self.assertTrue(eventually(lambda: other in self.listed("IDLE 1"), 30))
        self.assertIn(own, self.listed("MAXAGE 1"))
        self.assertNotIn(own, self.listed("MAXAGE 1 SKIPME yes"))

    def test_kill_needs_all_conditions_and_spares_the_caller(self):
        a, b, c, d = (self.visitor("CLIENT SETNAME k") for _ in range(4))
        self.check(OK, "CLIENT", "SETNAME", "k")
        self.check(number(1), "CLIENT", "KILL", "ID", a, "ID", d)
        self.check(number(1), "CLIENT", "KILL", "NOT-ID", b, "NAME", "k", "NOT-ID", a)
        self.assertEqual(self.listed(f"ID {a} {b} ID {c} {d}"), {a, b})
        self.check(number(2), "CLIENT", "KILL", "ID", b, a, "NAME", "k")

    def test_mistakes(self):
        for words, text in {
            "NOT-IDLE 1": "syntax", "NAME a DB": "syntax", "NOT-ID TYPE normal": "syntax",
            "NOT-ID 0": "client-id should", "IDLE 0": "idle should", "IDLE x": "idle is not",
            "DB 16": "DB number should be between 0 and 15", "NOT-DB x": "NOT-DB is not",
            "FLAGS Z": "Unknown flags", "CAPA x": "Unknown capa", "NOT-USER x": "No such user",
        }.items():
            for verb in "LIST", "KILL":
                self.check_error(f"ERR {text}", "CLIENT", verb, *words.split())


class LeastRecentlyModified(ServerCase):
    options = ("--maxmemory-policy", "allkeys-lrm", "--durability", "async")

    def test_only_a_change_counts(self):
        for line, changed in {
            "GET a": "", "TOUCH a s": "", "SETNX a 2": "", "SADD s 1": "", "SET a 2": "a",
            "INCR a": "a", "EXPIRE a 9999": "a", "SADD s 2": "s", "SUNIONSTORE a s": "a",
            "MSET a 1 b 2": "ab", "COPY a b REPLACE": "b",
            "EVAL redis.call('incrby','b',redis.call('get','a')) 0": "b",
        }.items():
            self.check(OK, "FLUSHALL")
            for key in "abs":
                make_old(self.client, key, "SADD" if key == "s" else "SET")
            ask(self.client, line)
            self.assertEqual("".join(k for k in "abs" if not is_old(self.client, k)), changed, line)

    def test_a_change_from_the_log_counts(self):
        make_old(self.client, "s", "SADD")
        self.check(number(1), "SADD", "s", 2)
        self.server.end()
        self.server.restart(*self.options)
        self.client = self.connect()
        self.assertFalse(is_old(self.client, "s"))


class CommandLog(ServerCase):
    def setUp(self):
        super().setUp()
        self.check(OK, "CONFIG", "SET", "commandlog-request-larger-than", 1028,
                   "commandlog-reply-larger-than", 1009, "commandlog-large-request-max-len", 128)
        for log in "slow", "large-request", "large-reply":
            self.check(OK, "COMMANDLOG", "RESET", log)

    def test_sizes_on_all_cores(self):
        keys = [bytes([key]) for key in b"abcdefgh"]
        self.client.pipeline([words for size in (999, 1000) for key in keys
                              for words in (("SET", key, "v" * size), ("GET", key))])
        self.assertCountEqual(entries(self.client, "large-reply"), [(1009, [b"GET", k]) for k in keys])
        self.assertEqual(entries(self.client, "large-request"),
                         [(1029, [b"SET", k, b"v" * 128 + b"... (872 more bytes)"]) for k in keys])
        self.check(OK, "CONFIG", "SET", "commandlog-large-request-max-len", 3)
        self.check(number(3), "COMMANDLOG", "LEN", "large-request")

    def test_each_kind_of_command_has_one_entry(self):
        self.check(OK, "SET", "a", "v" * 2000)
        self.check(number(1), "RPUSH", "l", "v" * 2000)
        for line in ("MGET a b c", "MULTI", "GET a", "INFO", "EXEC", "BLPOP l 0", "INFO",
                     "EVAL return(redis.call('get','a')) 0", "ECHO " + "v" * 2000, "CLIENT HELP"):
            ask(self.client, line)
        self.assertEqual([words[0] for _, words in entries(self.client, "large-reply")],
                         b"MGET EXEC BLPOP INFO EVAL ECHO CLIENT".split())

    def test_passwords_are_hidden(self):
        self.client.call("AUTH", "p" * 2000)
        self.client.call("CONFIG", "SET", "requirepass", "p" * 2000, "nosuch", 1)
        self.assertEqual([words.count(b"(redacted)")
                          for _, words in entries(self.client, "large-request")], [1, 1])

    def test_turned_off(self):
        self.check(OK, "CONFIG", "SET", "commandlog-request-larger-than", -1,
                   "commandlog-reply-larger-than", -1)
        self.client.call("ECHO", "v" * 2000)
        for log in "large-request", "large-reply":
            self.check(number(0), "COMMANDLOG", "LEN", log)
        self.check_error("ERR type should be one of", "COMMANDLOG", "LEN", "x")

    def test_slow_commands_of_a_script(self):
        self.check(OK, "CONFIG", "SET", "commandlog-execution-slower-than", 0)
        self.client.call("EVAL", "redis.call('incr', KEYS[1]) redis.call('time')", 1, "a")
        self.check(OK, "CONFIG", "SET", "slowlog-log-slower-than", -1)
        self.assertEqual([words[0] for _, words in entries(self.client, "slow")][-3:],
                         [b"incr", b"time", b"EVAL"])
        self.check(self.client.call("SLOWLOG", "GET", -1), "COMMANDLOG", "GET", -1, "slow")


class SingleNode(unittest.TestCase):
    def test_cancelled_save_and_safe_shutdown(self):
        options = ("--durability", "async")
        with start_server(*options) as server, server.client(60) as client:
            def cancels():   # the save may be done first
                replies = client.pipeline([("BGSAVE",), ("BGSAVE", "CANCEL")])
                return plain(replies[1]) == b"Background saving cancelled"

            def is_idle():
                return b"rdb_bgsave_in_progress:0" in ask(client, "INFO persistence")

            client.pipeline([("SET", i, i) for i in range(2000)])
            self.assertTrue(eventually(cancels, 30))
            self.assertTrue(is_idle())
            self.assertEqual(ask(client, "BGSAVE CANCEL"), NOT_SAVING)
            self.assertEqual(ask(client, "BGSAVE"), b"Background saving started")
            self.assertTrue(eventually(is_idle, 60))
            self.assertIn(b"only supported in cluster mode", ask(client, "SHUTDOWN FAILOVER"))
            self.assertEqual(ask(client, "SHUTDOWN SAFE ABORT"), b"ERR syntax error")
            self.assertTrue(stops(server, "SAFE"))
            server.wait_exit(60)
            server.restart(*options)
            with server.client(60) as again:
                self.assertEqual(ask(again, "DBSIZE"), 2000)


class Clusters(unittest.TestCase):
    def test_replicated(self):
        with Cluster("--maxmemory-policy", "allkeys-lrm", "--commandlog-reply-larger-than", 0) as cluster:
            cluster.wait_ready()
            first = cluster.wait_leader()
            follower = cluster.others(first)[0]
            make_old(follower, "s", "SADD")
            ask(follower, "SMEMBERS s")
            self.assertTrue(is_old(follower, "s"))
            self.assertIn((11, [b"SMEMBERS", b"s"]), entries(first, "large-reply"))
            ask(follower, "SADD s 2")
            self.assertTrue(eventually(lambda: stops(first, "SAFE FAILOVER"), 60))
            first.wait_exit(60)
            second = cluster.wait_leader(first)
            self.assertFalse(is_old(second, "s"))
            self.assertFalse(stops(second, "SAFE"))
            self.assertTrue(stops(second, "SAFE FORCE"))
            second.wait_exit(60)

    def test_spread(self):
        with Spread("--maxmemory-policy", "allkeys-lrm", "--commandlog-reply-larger-than", 0,
                    size=4, partitions=8, copies_count=3) as cluster:
            cluster.wait_settled()
            here, last = cluster[0], cluster[3]
            near, far = cluster.key_on(here), cluster.key_on(last)
            for key in near, far:
                make_old(here, key, "SADD")
            ask(here, f"SUNIONSTORE {far} {near}")
            self.assertEqual([is_old(here, near), is_old(here, far)], [True, False])
            with here.client(60) as a, last.client(60) as b:
                a.pipeline([("MULTI",), ("SCARD", far), ("EXEC",)])
                self.assertIn((8, [b"EXEC"]), entries(here, "large-reply"))
                ids = f"{ask(a, 'CLIENT ID')} {ask(b, 'CLIENT ID')}"
                self.assertEqual(ask(here, f"CLIENT KILL NOT-ID 1 2 ID {ids}"), 2)
            self.assertEqual(ask(here, "BGSAVE CANCEL"), NOT_SAVING)
            self.assertFalse(stops(last, "SAFE"))
            self.assertEqual(last.call("CLUSTER", "DRAIN"), OK)
            self.assertTrue(eventually(lambda: stops(last, "SAFE"), 60, pause=0.2))
            last.wait_exit(60)


if __name__ == "__main__":
    run()
