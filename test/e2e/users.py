#!/usr/bin/python3
"""Users, on one node and in both kinds of cluster. differential/rules.py compares the rules with Valkey's."""

import hashlib
import os
import random
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                            # noqa: E402
from spread_nodes import Spread, info                                        # noqa: E402
from support import command_docs                                             # noqa: E402
from support.certificates import Certificate, Setup                          # noqa: E402
from support.fixture import eventually, run, start_server                    # noqa: E402
from support.resp import OK, Client, bulk, number, plain                     # noqa: E402
from support.server import PATIENCE, free_port                               # noqa: E402

NO_KEY = "NOPERM No permissions to access a key"
KEYS = [f"app:{i}" for i in range(12)]     # on all cores and nodes
CALL = "return redis.pcall(unpack(ARGV))"
ELECTION_MS = 3000     # a change waits this long for a slow node


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def admits(node, *credentials):
    with node.client() as client:
        return client.call("AUTH", *credentials) == OK


class Case(unittest.TestCase):
    def connect(self, node=None):
        return self.enterContext((node or self.server).client(30 * PATIENCE))

    def change(self, *rules, name="app"):
        self.assertEqual(self.admin.call("ACL", "SETUSER", name, *rules), OK)

    def log_in(self, rules=None, protocol=2):
        if rules is not None:
            self.change("reset", "on", ">sesame", *rules.split())
        client = self.connect()
        self.assertFalse(client.call("HELLO", protocol, "AUTH", "app", "sesame").is_error())
        return client

    def assertError(self, reply, pattern):
        self.assertTrue(reply.is_error(), reply)
        self.assertRegex(reply.value.decode(), pattern)

    def assertNotStored(self, node, *secrets):
        for path in Path(node.directory).rglob("*"):
            if path.is_file():
                content = path.read_bytes()
                self.assertEqual([secret for secret in secrets if secret in content], [], path)


class Paths:
    """No way of a request goes around the check. Clients use `server`; the administrator may use another node."""

    def setUp(self):
        self.admin = self.connect(self.nodes[-1])
        self.assertEqual(self.admin.call("FLUSHALL"), OK)

    def blocked_count(self):
        return sum(int(info(node, "clients")["blocked_clients"]) for node in self.nodes)

    def test_a_feed_is_not_for_writers_or_strangers(self):
        create, drop = ("FEED.CREATE", "changes", "PREFIX", "app:"), ("FEED.DROP", "changes")
        self.assertEqual(self.admin.call(*create), OK)
        self.addCleanup(self.admin.call, *drop)
        for rules in "~* +@read +@write", "~* +@all -@write", "~app:* +@all", "~changes +@all":
            for words in create, drop:
                self.assertError(self.log_in(rules).call(*words), "^NOPERM")
        self.assertEqual(self.log_in("%R~app:* ~changes +feed.drop").call(*drop), OK)

    def test_a_user_who_may_do_nothing(self):
        docs = self.connect()
        docs.call("HELLO", 3)
        itself = ["127.0.0.1", self.server.port, "PREFIX", "never"]
        fixed = {"site.link": itself, "site._store": [1, 0, *itself], "site.rejoin": [1, 0, *itself],
                 "site._amend": [1, 1, 0, *itself]}
        requests = [[name, *fixed[name]] if name in fixed else command_docs.request(name, arguments, random.Random(1), KEYS)
                    for name, arguments in command_docs.read(docs).items()
                    if name.split("|")[0] not in ("auth", "hello", "quit", "reset", "health", "sentinel")]
        self.assertGreater(len(requests), 300)
        client = self.log_in("~* &*")
        for words, reply in zip(requests, client.pipeline(requests)):
            with self.subTest(words=words):
                self.assertError(reply, "NOPERM User app has no permissions to run")
        self.change("+multi", "+exec", "+eval")
        requests = [words for words in requests if words[0] not in ("multi", "exec", "eval")]
        *queued, last = client.pipeline([("MULTI",), *requests, ("EXEC",)])[1:]
        self.assertError(last, "^EXECABORT")
        for reply in queued:
            self.assertError(reply, "^NOPERM")
        for reply in client.pipeline([("EVAL", CALL, 1, KEYS[i % 12], *words) for i, words in enumerate(requests)]):
            self.assertError(reply, "ACL failure in script|not allowed.* from script")
        self.assertEqual(self.admin.call("DBSIZE"), number(0))

    def test_pipelines(self):
        client = self.log_in("~app:* +@read +@write")
        pairs = [word for key in KEYS for word in (key, 1)]
        replies = client.pipeline([("MSET", *pairs), ("MSET", *pairs, "b", 1), ("SET", "app:", 1), ("SET", "app", 1),
                                   ("DEL", "app:", "app:x"), ("DEL", *KEYS, "b")] * 20)
        self.assertEqual([reply.is_error() for reply in replies], [False, True] * 60)
        self.assertEqual(self.admin.call("DBSIZE"), number(len(KEYS)))
        self.assertError(client.call("SET", "app:1"), "wrong number")
        self.assertError(client.call("GET"), "wrong number")
        self.assertError(client.call("DEBUG", "DIGEST"), "^NOPERM")
        self.change("-set")
        self.assertError(client.call("SET", "app:1", 2), "^NOPERM")

    def test_keys_in_odd_places(self):
        client = self.log_in("~app:* +@all")
        for request in ("SORT_RO b", "SORT app:1 STORE app:2 STORE b", "GEORADIUS app:1 0 0 1 m STORE app:2 STORE b",
                        "GEORADIUS app:1 0 0 1 m STORE app:2 STOREDIST b", "XREADGROUP GROUP g STREAMS STREAMS b >",
                        "XREADGROUP GROUP STREAMS app:1 STREAMS b >", "ZUNIONSTORE b 9 app:1", "OBJECT ENCODING b",
                        "MEMORY USAGE b", "WATCH b", "EVAL return 1 b"):
            with self.subTest(request=request):
                self.assertError(client.call(*request.split()), NO_KEY)
        self.assertError(client.call("SORT", "app:1", "BY", "b*"), "BY option of SORT denied")
        self.assertError(client.call("SORT_RO", "app:1", "GET", "b*"), "GET option of SORT denied")
        self.change("%R~*")
        self.assertEqual(plain(client.call("SORT", "app:1", "BY", "b*")), [])

    def test_exec_checks_its_queue_again(self):
        client = self.log_in("~app:* +@all")
        client.pipeline([("MULTI",), *(("SET", key, 1) for key in KEYS)])
        self.change("resetkeys", "~app:?")
        self.assertError(client.call("EXEC"), "^EXECABORT.*" + NO_KEY)
        self.assertEqual(client.call("DBSIZE"), number(0))

    def test_databases(self):
        client = self.log_in("+@all ~app:* db=0 (+@all ~b db=1)")
        for request in ("SELECT 2", "FLUSHALL", "SWAPDB 0 1", "MOVE app:1 1", "COPY app:1 app:2 DB 0 DB 2", "GET b"):
            self.assertError(client.call(*request.split()), "^NOPERM")
        self.assertError(client.call("EVAL", "redis.call('select', 1) return redis.call('get', 'app:1')", 0), "ACL")
        self.assertError(client.pipeline([("MULTI",), ("SELECT", 1), ("GET", "app:1"), ("EXEC",)])[2], "^NOPERM")
        self.assertEqual(plain(client.pipeline([("MULTI",), ("SELECT", 1), ("INCR", "b"), ("EXEC",)])[3]), [b"OK", 1])

    def test_scripts(self):
        sha = self.admin.call("SCRIPT", "LOAD", CALL).value
        client = self.log_in("~app:* +evalsha +eval_ro +set")
        for key in KEYS:
            self.assertEqual(client.call("EVALSHA", sha, 1, key, "SET", key, 1), OK)
            self.assertError(client.call("EVALSHA", sha, 1, key, "SET", "b", 1), "ACL failure in script: .* a key")
        asks = "local may = redis.acl_check_cmd return {may('set', 'app:', 1), may('set', 'b', 1), may('set')}"
        self.assertEqual(plain(client.call("EVAL_RO", asks, 0)), [1, None, None])

    def test_a_blocked_client_loses_its_key(self):
        self.log_in("~app:* ~stays +@all")
        waits = [(self.log_in(), keys) for keys in (KEYS, *([key] for key in KEYS[:5]), ["stays"])]
        for client, keys in waits:
            client.send("BLPOP", *keys, 0)
        self.assertTrue(eventually(lambda: self.blocked_count() >= len(waits), 30))
        self.change("resetkeys", "~stays")
        self.admin.pipeline([("RPUSH", key, "x") for key in (*KEYS, "stays")])
        self.assertEqual(plain(waits.pop()[0].read()), [b"stays", b"x"])
        for client, _ in waits:
            self.assertError(client.read(), NO_KEY)
        self.assertEqual(self.admin.call("EXISTS", *KEYS), number(len(KEYS)))

    def test_listeners_lose_their_rights(self):
        stays, *others = self.log_in("&a* &b* +@all"), self.log_in(), self.log_in(), self.log_in()
        self.assertError(stays.call("PSUBSCRIBE", "ab*"), "^NOPERM .* a channel")
        for client, request in zip((stays, *others), ("SUBSCRIBE a1", "SUBSCRIBE b1", "PSUBSCRIBE b*", "MONITOR")):
            self.assertFalse(client.call(*request.split()).is_error())
        self.change("resetchannels", "&a*", "-monitor")
        self.admin.pipeline([("PUBLISH", "b1", "secret"), ("PUBLISH", "a1", "news")])
        for client in others:
            self.assertNotIn(b"secret", client.read_until_closed())
        self.assertEqual(plain(stays.read())[2], b"news")

    def test_names_of_other_keys_are_not_told(self):
        tracker, listener = self.connect(), self.log_in("~app:* &* +@all")
        self.assertEqual(self.admin.call("CONFIG", "SET", "notify-keyspace-events", "KEA"), OK)
        self.addCleanup(self.admin.call, "CONFIG", "SET", "notify-keyspace-events", "")
        tracker.call("HELLO", 3)
        self.assertEqual(tracker.call("CLIENT", "TRACKING", "ON", "BCAST"), OK)
        self.assertEqual(tracker.call("AUTH", "app", "sesame"), OK)
        for _ in range(2 * isinstance(self, OverNodes)):    # the other nodes begin anew
            self.assertEqual(plain(tracker.read()), [b"invalidate", None])
        listener.call("PSUBSCRIBE", "__key*")
        for key in (b"app:{%d}" % i for i in range(6)):
            self.admin.pipeline([("SET", b"not " + key, 1), ("SET", key, 1)])
            self.assertEqual(plain(tracker.read()), [b"invalidate", [key]])
            self.assertEqual([plain(listener.read())[2:] for _ in range(2)],
                             [[b"__keyspace@0__:" + key, b"set"], [b"__keyevent@0__:set", key]])

    def test_fields_of_other_keys_are_not_told(self):
        listener = self.log_in("~app:* &* +@all")
        self.assertEqual(self.admin.call("CONFIG", "SET", "notify-keyspace-events", "STIVh"), OK)
        self.addCleanup(self.admin.call, "CONFIG", "SET", "notify-keyspace-events", "")
        listener.call("PSUBSCRIBE", "__subkey*")
        self.admin.pipeline([("HSET", "not|app:{1}", "app:secret", 1), ("HSET", "app:{1}", "open", 1)])
        for _ in range(4):
            self.assertIn(b"open", b"".join(plain(listener.read())[2:]))

    def test_names_in_other_databases_are_not_told(self):
        client = self.log_in("~* db=1 +@all", 3)
        self.assertEqual(client.call("CLIENT", "TRACKING", "ON", "BCAST"), OK)
        self.admin.pipeline([("SET", "{a}0", 1), ("MSET", *KEYS), ("SELECT", 1), ("SET", "{a}1", 1)])
        self.assertEqual(plain(client.read()), [b"invalidate", [b"{a}1"]])

    def test_indexes_of_others(self):
        for line in ("FT.CREATE hr PREFIX 2 app: hr: SCHEMA n TEXT", "FT.CREATE app PREFIX 1 app:x SCHEMA n TEXT",
                     "FT.ALIASADD people hr", "HMSET app:1 n ada"):
            self.assertEqual(self.admin.call(*line.split()), OK)
        lines = ["FT.ALTER people SCHEMA ADD n AS m NUMERIC", "FT.ALIASUPDATE people app", "FT.ALIASUPDATE new hr",
                 "FT.ALIASADD new hr", "FT.ALIASDEL people", "FT.DROPINDEX hr", "FT.DROPINDEX hr DD", "FT.DROP people",
                 "FT.DROP hr KEEPDOCS", "FT._DROPALL", "FT.CREATE all SCHEMA n TEXT", "FT.SYNUPDATE hr g ada eve"]
        writes = [set(plain(self.admin.call("ACL", "CAT", name))) for name in ("search", "write")]
        with_keys = {b"ft.sugadd", b"ft.sugdel"}
        self.assertEqual({line.split()[0].lower().encode() for line in lines}, writes[0] & writes[1] - with_keys)
        for rules, db in (("~app:* ~hr: ~hr:?*", 0), ("~app:* %R~hr:* (~* +get)", 0), ("~* db=1", 1)):
            client = self.log_in("+@all " + rules)
            client.call("SELECT", db)
            for line in lines:
                self.assertError(client.call(*line.split()), "^NOPERM")
                self.assertIn("NOPERM", repr(client.pipeline([("MULTI",), line.split(), ("EXEC",)])), line)
        self.assertEqual(plain(self.admin.call("FT.SEARCH", "people", "ada", "NOCONTENT")), [1, b"app:1"])
        client = self.log_in("+@all ~a?p:*")
        for line in ("FT.CREATE own PREFIX 1 app: SCHEMA n TEXT", "FT.ALTER own SCHEMA ADD m TAG", "FT.ALIASADD a app",
                     "FT.ALIASUPDATE a own", "FT.ALIASDEL a", "FT.DROPINDEX own DD", "FLUSHALL"):
            self.assertEqual(client.call(*line.split()), OK, line)

    def test_off_and_deleted(self):
        client = self.log_in("~* +@all")
        self.change("off")
        self.assertEqual([admits(node, "app", "sesame") for node in self.nodes], [False] * len(self.nodes))
        self.assertEqual(client.call("SET", "a", 1), OK)
        self.assertEqual(self.admin.call("ACL", "DELUSER", "app", "nobody"), number(1))
        self.assertTrue(client.is_closed(30))

    def test_the_user_of_a_connection_changes(self):
        client = self.log_in("~app:* +@all")
        for request, name in ((["RESET"], "default"), (["AUTH app sesame"], "app"), (["AUTH default x"], "default"),
                              (["MULTI", "SET app:1 1", "AUTH app sesame", "EXEC"], "app"), (["AUTH app no"], "app")):
            client.pipeline([words.split() for words in request])
            self.assertEqual(client.call("ACL", "WHOAMI"), bulk(name))
            self.assertEqual(client.call("EVAL", CALL, 0, "SET", "b", 1).is_error(), name == "app")

    def test_changes_at_the_same_time_add_up(self):
        self.change("reset")
        clients = [self.connect(self.nodes[i % len(self.nodes)]) for i in range(6)]
        with ThreadPoolExecutor(6) as pool:
            replies = [*pool.map(lambda i: clients[i].call("ACL", "SETUSER", "app", f"~{i}"), range(6))]
        self.assertEqual(replies, [OK] * 6)
        for client in clients:
            self.assertTrue(eventually(lambda: len(plain(client.call("ACL", "GETUSER", "app"))[7].split()) == 6))

    def test_config_is_no_way_to_users(self):
        client = self.log_in("+config")
        self.assertError(client.call("CONFIG", "SET", "user", "app on nopass +@all"), "immutable")
        self.assertEqual(plain(client.call("CONFIG", "GET", "user")), [b"user", b""])


class OneNode(Paths, Case):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(start_server("--enable-debug-command", "yes"))
        cls.nodes = [cls.server]

    def test_no_category_of_applications_has_a_command_that_administers(self):
        as_in_redis = {"pfdebug": {"@write", "@hyperloglog"}, "pfselftest": {"@hyperloglog"}, "lastsave": {"@fast"},
                       "role": {"@fast"}, **{f"client|{name}": {"@connection"}
                                             for name in ("kill", "list", "no-evict", "pause", "unblock", "unpause")}}
        found = {}
        for container in self.admin.call("COMMAND").value:
            for row in container, *container.value[9].value:
                name, categories = row.value[0].value.decode(), {it.value.decode() for it in row.value[6].value}
                if "@admin" in categories or name.startswith(("site.", "feed.")):
                    found[name] = categories - {"@admin", "@dangerous", "@slow"}
        self.assertEqual({name: others for name, others in found.items() if others}, as_in_redis)

    def test_log_as_redis_py_reads_it(self):
        self.admin.pipeline([("ACL", "LOG", "RESET"), ("CONFIG", "RESETSTAT")])
        for client in [self.log_in("+get +eval +multi +publish"), *(self.log_in() for _ in range(5))]:
            client.call("GET", "b")
        for request in (("EVAL", CALL, 0, "DEL", "b"), ("AUTH", "eve", "x"), ("MULTI",), ("PUBLISH", "c", 1)):
            client.call(*request)
        entries = self.enterContext(redis.Redis(port=self.server.port)).acl_log()
        self.assertEqual([[entry[name] for name in ("count", "reason", "context", "object", "username")]
                          for entry in entries],
                         [[1, "channel", "multi", "c", "app"], [1, "auth", "toplevel", "AUTH", "eve"],
                          [1, "command", "lua", "del", "app"], [6, "key", "toplevel", "b", "app"]])
        self.assertEqual({entry["client-info"]["user"] for entry in entries}, {"app"})
        self.assertEqual([info(self.admin, "stats")[f"acl_access_denied_{name}"] for name in ("key", "cmd")], ["6", "1"])
        self.log_in().pipeline([("GET", i) for i in range(300)])
        self.assertEqual(len(self.admin.call("ACL", "LOG", 1000).value), 128)

    def blocked_count(self):
        return int(info(self.admin, "clients")["blocked_clients"])

    def test_ending_the_clients_of_a_user(self):
        self.admin.call("ACL", "DELUSER", "app")
        client = self.log_in("+@all")
        self.assertEqual(self.admin.call("CLIENT", "KILL", "USER", "app"), number(1))
        self.assertTrue(client.is_closed(30))
        client = self.log_in()
        self.assertEqual(client.call("ACL", "DELUSER", "app"), number(1))
        self.assertTrue(client.is_closed(30))

    def test_a_client_between_two_cores_loses_its_user(self):
        for turn in range(40):
            clients = [self.log_in("~* +@all"), *(self.log_in() for _ in range(7))]
            for client in clients:      # so many requests for one key move it to that key's core
                client.send_raw(b"GET %d\r\n" % turn * 70)
            clients[0].read()
            self.assertEqual(self.admin.call("ACL", "DELUSER", "app"), number(1))
            for client in clients:
                client.read_until_closed()
                client.close()

    def test_a_wrong_rule_changes_nothing(self):
        self.change("reset")
        before = self.admin.call("ACL", "LIST")
        for rules in (["%"], ["%~"], ["(+get"], ["+get)"], ["((+get))"], ["(~a) +get)"], ["~a\tb"], ["~\0"], ["("],
                      ["()"] * 300, [f"&{i}" for i in range(4097)], ["~" + "a" * (1 << 20)]):
            self.assertError(self.admin.call("ACL", "SETUSER", "app", "on", *rules), "^ERR")
        self.assertEqual(self.admin.call("ACL", "LIST"), before)


class ThroughAFollower(Paths, Case):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(
            Cluster("--enable-debug-command", "yes", cores=2, secret=True, election_ms=ELECTION_MS))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        cls.nodes = [leader, *cluster.others(leader)]
        cls.server = cls.nodes[1]
        assert eventually(lambda: all(node.call("ACL", "SETUSER", "app") == OK for node in cluster), 30)

    def blocked_count(self):
        return int(info(self.nodes[0], "clients")["blocked_clients"])


class OverNodes(Paths, Case):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(
            Spread("--enable-debug-command", "yes", cores=(2, 1, 2), secret=True, election_ms=ELECTION_MS))
        cluster.wait_settled()
        cls.nodes = [*cluster]
        cls.server = cls.nodes[0]

    def test_monitor_shows_each_command_of_its_node_once(self):
        monitor = self.connect()
        client = self.log_in("~app:* +@all")
        self.assertEqual(monitor.call("MONITOR"), OK)
        requests = [("MSET", *KEYS), ("DBSIZE",), ("SCAN", "0"), ("FLUSHALL",)]
        for key in KEYS:
            requests += [("MULTI",), ("LPUSH", key, "v"), ("EXEC",), ("BLPOP", key, "0"), ("EVAL_RO", "return", "1", key)]
        client.pipeline([*requests, ("PING",)])
        lines = iter(lambda: tuple(monitor.read().value.decode().split('"')[1::2]), ("PING",))
        self.assertEqual([*lines], requests)


class Certificates(Case):
    def test_a_certificate_logs_in(self):
        tls, port = Setup(), free_port()
        self.server = self.enterContext(start_server("--tls-port", port, *tls.options, "--user", "app", "on", "+acl",
                                                     "--user", "spiffe://a", "on", "+acl", "--user", "idle", "off"))
        self.admin = self.connect()
        for field, subject, name in (("off", "/CN=app", "default"), ("CN", "/O=x/CN=app", "app"),
                                     ("URI", "/CN=app", "spiffe://a"), ("CN", "/CN=app/CN=b", "default"),
                                     ("CN", "/CN=idle", "default"), ("CN", "/CN=eve", "default")):
            self.assertEqual(self.admin.call("CONFIG", "SET", "tls-auth-clients-user", field), OK)
            client = self.enterContext(Client(port, timeout=30 * PATIENCE))
            client.begin_tls(tls.context(Certificate(tls.ca, subject=subject, names="URI:x:y,URI:spiffe://a")))
            self.assertEqual(client.call("ACL", "WHOAMI"), bulk(name))
            self.assertEqual(client.call("PING").is_error(), name != "default")
        self.assertEqual(plain(self.admin.call("ACL", "LOG", 1))[0][3:10:6], [b"tls-cert", b"eve"])
        self.assertFalse(admits(self.server, "app", ""))


if __name__ == "__main__":
    run()
