#!/usr/bin/python3
"""Users through restarts, edited files and changes of the leader, on one node and in clusters."""

import contextlib
import os
import random
import sys
import tempfile
from http.client import HTTPConnection
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from cluster_nodes import Cluster                                            # noqa: E402
from spread_conversion import ask_to_spread                                  # noqa: E402
from spread_nodes import Convertible, Spread, info                           # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server     # noqa: E402
from support.resp import OK, PONG, bulk, number, plain                       # noqa: E402
from support.server import PATIENCE, free_port                               # noqa: E402
from users import ELECTION_MS, NO_KEY, Case, admits, sha256                  # noqa: E402


class Stored(Case):
    def setUp(self):
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gofish-test-"))) / "users"

    def start(self, *options):
        self.options = options
        self.server = self.enterContext(start_server(*options))
        self.admin = self.connect()

    def restart(self, *options):
        self.server.kill()
        self.server.restart(*self.options, *options)
        self.admin = self.connect()

    def test_users_outlive_a_crash_a_rewrite_and_the_loss_of_their_file(self):
        self.start("--durability", "async")
        self.log_in("~app:* +@all")
        self.change("off", name="default")
        self.restart()
        self.assertError(self.admin.call("PING"), "^NOAUTH")
        client = self.log_in()
        self.assertTrue(eventually(lambda: not client.call("BGREWRITEAOF").is_error(), 30))
        self.assertTrue(eventually(lambda: info(client, "persistence")["aof_rewrites"] == "1", 30))
        os.remove(next(Path(self.server.directory).rglob("access")))
        self.restart("--cores", 3)
        self.assertTrue(eventually(lambda: admits(self.server, "app", "sesame"), 30))
        self.assertTrue(eventually(lambda: self.admin.call("DBSIZE").value.startswith(b"NOAUTH"), 30))
        self.restart("--acl-rescue", "yes")
        self.assertTrue(eventually(lambda: self.admin.call("ACL", "SETUSER", "default", "on") == OK, 30))
        self.server.end()
        self.assertNotStored(self.server, b"sesame")
        self.server.restart(*self.options)
        self.assertEqual(self.connect().call("PING"), PONG)

    def test_aclfile(self):
        self.file.write_bytes(b"\xef\xbb\xbf# ours\r\n\r\n  user app\ton >sesame ~app:* +@all\r\nuser old on nopass")
        self.start("--aclfile", self.file, "--durability", "sync")
        client, old = self.log_in(), self.connect()
        self.assertEqual(old.call("AUTH", "old", "x"), OK)
        for text, error in (("user a on\nuser a off", ":2: Duplicate"), ("user a on sesame ~*", ":1: rule 2 .not shown"),
                            ("user a >open sesame", r":1: rule 2 \(not shown, since it may be a password\): Syntax error$"),
                            ("user a on (~a >sesame +get)", ":1: [^']*not shown[^']*$"), ("user a #sesame", "rule 1 .not"),
                            ("user a on >sesame ~* allcomands", ":1: 'allcomands': Syntax error$"),
                            ("user a allkey nopass", ":1: 'allkey': Syntax error$"), ("user a %X~a", "'%X~a': Syntax"),
                            ("user a -flushal", "'-flushal': Unknown"), ("a on", "should start"), ("user", "name")):
            self.file.write_text(text)
            self.assertError(self.admin.call("ACL", "LOAD"), error)
        self.assertIn("needs a name", shell([binary(), "--durability", "none", "--port", free_port(), "--cores", 1,
                                            "--aclfile", self.file])[2])
        self.assertError(client.call("SET", "b", 1), NO_KEY)
        self.file.write_text("user app on >sesame ~b +set")
        self.assertEqual(self.admin.pipeline([("ACL", "LOAD"), ("ACL", "SAVE")]), [OK, OK])
        self.assertEqual((client.call("SET", "b", 1), old.is_closed(30)), (OK, True))
        self.assertEqual(self.file.read_bytes().splitlines(), plain(self.admin.call("ACL", "LIST")))
        self.restart()
        self.assertNotIn("are ignored", self.server.stderr())
        self.file.write_text("user app off")
        self.restart()
        self.assertFalse(admits(self.server, "app", "sesame"))

    def wait_stored(self):
        """Changes of users are refused until the log has the edits of the start."""
        self.assertTrue(eventually(lambda: self.admin.call("ACL", "DELUSER", "nobody") == number(0), 30))

    def test_the_later_of_an_edit_and_a_command_wins(self):
        def working(name):
            return "".join(word for word in "abcd" if admits(self.server, name, word))

        for option, save in ("--aclfile", ("ACL", "SAVE")), ("--config", ("CONFIG", "REWRITE")):
            self.file.write_text("user app on >a\nuser gone on >a\nuser same on >a\n")
            self.start(option, self.file, "--durability", "sync")
            for name in "same", "made":
                self.change("on", "resetpass", ">c", name=name)
            self.file.write_text("user app on >b (~k +get)\nuser same on >a\nuser new on >b +ping\n")
            for _ in range(2):
                self.restart()
                early = self.connect()
                self.assertEqual(early.call("AUTH", "new", "b"), OK)
                self.assertEqual([*map(working, ("app", "gone", "same", "made"))], ["b", "", "c", "c"])
                self.wait_stored()
                self.assertTrue(eventually(lambda: early.call("PING") == PONG, 30))
            self.assertEqual(self.admin.call(*save), OK)
            self.change("resetpass", ">d", name="made")
            self.restart()
            self.assertEqual(working("made"), "d")
            self.assertIn("the users of the options are ignored", self.server.stderr())

    def test_an_edit_reaches_the_whole_cluster(self):
        def working():
            return {word for node in cluster for word in "abcd" if admits(node, "app", word)}

        def restart():
            node.kill()
            node.start()
            cluster.wait_ready()

        for kind in Cluster, Spread:
            self.file.write_text("user app on >a")
            with kind("--aclfile", self.file, secret=True) as cluster:
                cluster.wait_ready()
                node = cluster.others(cluster.wait_leader())[0] if kind is Cluster else cluster[2]
                self.file.write_text("user app on >b")
                for line, word in ("ACL LOAD", "b"), ("ACL SETUSER app resetpass >c", "c"):
                    self.assertTrue(eventually(lambda: cluster[0].call(*line.split()) == OK, 30))
                    self.assertTrue(eventually(lambda: working() == {word}, 30))
                restart()
                self.assertEqual(working(), {"c"})
                self.file.write_text("user app on >d")
                restart()
                self.assertFalse(admits(node, "app", "c"))
                self.assertTrue(eventually(lambda: working() == {"d"}, 30))

    def test_an_edit_is_made_by_one_node_only(self):
        def working():
            return [{word for node in cluster for word in "abc" if admits(node, name, word)}
                    for name in ("app", "gone", "late")]

        def order(name):
            self.assertTrue(eventually(
                lambda: cluster[0].call("ACL", "SETUSER", name, "reset", "on", ">c") == OK, 30))

        def restart(node, text):
            self.file.write_text(text)
            node.kill()
            node.start()
            node.wait_log("of the configuration are stored")
            cluster.wait_ready()

        for kind in Cluster, Spread:
            self.file.write_text("user app on >a\nuser gone on >a\nuser late on >a")
            with self.subTest(kind), kind("--aclfile", self.file, secret=True) as cluster:
                cluster.wait_ready()
                order("made")
                self.assertTrue(eventually(lambda: all(any(Path(it.directory).rglob("access")) for it in cluster), 30))
                restart(cluster[1], "user app on >b\nuser late on >a")
                self.assertTrue(eventually(lambda: working() == [{"b"}, set(), {"a"}], 30))
                order("app")
                order("gone")
                self.assertTrue(eventually(lambda: working() == [{"c"}, {"c"}, {"a"}], 30))
                restart(cluster[2], "user app on >b\nuser late on >b")
                self.assertTrue(eventually(lambda: working()[2] == {"b"}, 30))
                self.assertEqual(working()[:2], [{"c"}, {"c"}])

    def start_edited(self, node):
        """One more line makes sure that the node tells when its edits are done."""
        self.file.write_text(f"{self.file.read_text()}\nuser {os.urandom(8).hex()}\n")
        node.start()
        node.wait_log("of the configuration are stored")

    def test_no_node_repeats_an_edit_of_the_config_file(self):
        def expect(*words):
            self.assertTrue(eventually(lambda: words == tuple(
                "".join(word for word in "abc" if any(admits(node, name, word) for node in cluster if node.runs()))
                for name in ("app", "gone", "new")), 30), words)

        def order(node, line):
            self.assertTrue(eventually(lambda: not node.call(*line.split()).is_error(), 30))

        for kind in Cluster, Spread:
            self.file.write_text("user app on >a\nuser gone on >a")
            with self.subTest(kind), kind("--config", self.file, "--partitions", 4, secret=True) as cluster:
                first, running, absent = cluster
                cluster.wait_ready()
                self.file.write_text("user app on >b\nuser new on >b")
                absent.kill()
                first.kill()
                self.start_edited(first)
                expect("b", "", "b")
                for line in "SETUSER app resetpass >c", "SETUSER gone on >c", "DELUSER new":
                    order(first, "ACL " + line)
                self.start_edited(absent)
                running.kill()
                self.start_edited(running)
                expect("c", "c", "")
                order(first, "CONFIG REWRITE")   # so the same line is a new edit
                first.kill()
                self.start_edited(first)
                self.file.write_text("user app on >b")
                first.kill()
                self.start_edited(first)
                expect("b", "", "")

    def test_no_node_repeats_an_edit_of_requirepass(self):
        def use(word):
            self.assertTrue(eventually(lambda: all(admits(node, word) for node in cluster), 30), word)
            for node in cluster:
                node.password = word

        def restart(node, word):
            node.kill()
            node.password = None
            self.start_edited(node)
            use(word)

        self.file.touch()
        cluster = self.enterContext(Cluster("--config", self.file, "--partitions", 1, secret=True))
        cluster.wait_ready()
        self.file.write_text("requirepass b")
        for node, ordered, word in (cluster[1], "a", "b"), (cluster[2], "c", "c"):
            self.assertTrue(eventually(lambda: cluster[0].call("CONFIG", "SET", "requirepass", ordered) == OK, 30))
            self.assertTrue(eventually(lambda: all(any(Path(it.directory).rglob("access")) for it in cluster), 30))
            use(ordered)
            restart(node, word)

    def test_a_long_index_is_stored_after_a_rewrite_without_any(self):
        self.start("--durability", "sync")
        for line in "FT.CREATE short SCHEMA n TEXT", "FT.DROPINDEX short", "BGREWRITEAOF":
            self.assertFalse(self.admin.call(*line.split()).is_error())
        self.assertTrue(eventually(lambda: info(self.admin, "persistence")["aof_rewrites"] == "1", 30))
        self.assertEqual(self.admin.call("FT.CREATE", "long", "SCHEMA",
                                         *(word for i in range(400) for word in (f"field{i}", "NUMERIC"))), OK)
        self.restart()
        self.assertTrue(eventually(lambda: info(self.admin, "persistence")["loading"] == "0", 30))
        self.assertEqual(plain(self.admin.call("FT._LIST")), [b"long"])

    def test_an_edited_default_without_a_password_has_that_of_the_option(self):
        self.file.write_text("requirepass old")
        self.start("--config", self.file, "--durability", "sync")
        self.assertEqual(self.admin.call("AUTH", "old"), OK)
        self.change("resetpass", ">new", name="default")
        self.file.write_text("requirepass old\nuser default on nopass ~* &* +@all -keys")
        for _ in range(2):
            self.restart()
            self.assertFalse(admits(self.server, "default", "any"))
            self.assertEqual(self.admin.call("AUTH", "old"), OK)
            self.wait_stored()
            self.assertFalse(admits(self.server, "default", "any"))
            self.assertError(self.admin.call("KEYS", "*"), "^NOPERM")

    def test_an_edit_holds_on_a_follower_that_is_behind(self):
        module = os.path.join(os.path.dirname(binary()), "test/module/tally.so")
        self.file.write_text("user app on >a")
        cluster = self.enterContext(
            Cluster("--aclfile", self.file, "--partitions", 1, "--load-module", module, secret=True,
                    election_ms=ELECTION_MS))
        cluster.wait_ready()
        leader = cluster.wait_leader()
        node = cluster.others(leader)[0]
        large = "~" + "x" * 600000     # the leader refuses the edit while another user has this too
        self.assertTrue(eventually(lambda: leader.call("ACL", "SETUSER", "made", large) == OK, 30))
        self.assertTrue(eventually(lambda: any(Path(node.directory).rglob("access")), 30))
        node.kill()
        self.file.write_text(f"user app on >b {large}")
        del node.options[-2:]
        node.start()
        cluster.wait_ready()
        self.assertEqual(leader.call("TALLY.ADD", "a", "x", 1), number(1))
        node.wait_log("THIS NODE IS BROKEN")
        self.assertEqual(leader.call("ACL", "DELUSER", "made"), number(1))
        self.assertTrue(eventually(lambda: admits(leader, "app", "b"), 30))
        self.assertFalse(eventually(lambda: admits(node, "app", "a"), 2))
        self.assertTrue(admits(node, "app", "b"))

    def test_a_password_moves_from_the_option_to_a_line(self):
        self.file.write_text("requirepass sesame")
        cluster = self.enterContext(Cluster("--config", self.file, secret=True, election_ms=ELECTION_MS))
        for node in cluster:
            node.password = "sesame"
        cluster.wait_ready()
        node = cluster.others(cluster.wait_leader())[0]
        self.assertEqual(node.call("ACL", "SETUSER", "app"), OK)
        self.assertTrue(eventually(lambda: any(Path(node.directory).rglob("access")), 30))
        self.file.write_text("user default on >sesame ~* &* +@all -keys")
        node.kill()
        node.password = None
        node.start()
        node.wait_log("of the configuration are stored")
        self.assertEqual([admits(node, "default", word) for word in ("sesame", "any")], [True, False])

    def test_a_password_is_edited_while_the_option_hides_it(self):
        self.file.write_text("requirepass c\nuser default on >a +@all")
        self.start("--config", self.file, "--durability", "sync")
        self.assertEqual(self.admin.call("AUTH", "c"), OK)
        self.change("on")
        for option, working in ("requirepass c", "c"), ("", "b"):
            self.file.write_text(f"{option}\nuser default on >b +@all (~k +get)")
            self.restart()
            self.assertEqual(self.admin.call("AUTH", working), OK)
            self.wait_stored()
            self.assertEqual([word for word in "abc" if admits(self.server, word)], [working])

    def test_lines_about_commands_that_only_redis_has(self):
        rules = "+@all -trimslots -ft.spellcheck -cluster|migration -graph.query +tfcall"
        self.file.write_text(f'user app on >sesame {rules}\nrename-command SFLUSH ""\nrename-command GRAPH.QUERY x\n'
                             'rename-command FT.DICTADD ""\nrename-command ECHO archive\n')
        self.start("--config", self.file)
        self.assertIn(rules, repr(plain(self.admin.call("ACL", "LIST"))))
        self.assertEqual(self.log_in().call("ARCHIVE", "hello"), bulk("hello"))
        for typo in "-flushal", "-ft.serch", "-ts.ad", "-@dangerus", "-cluster|rest":
            self.assertError(self.admin.call("ACL", "SETUSER", "app", typo), "Unknown")

    def test_metrics_and_the_acl_log_show_no_secrets(self):
        def get(path, **headers):
            connection = HTTPConnection("127.0.0.1", port, timeout=30 * PATIENCE)
            self.addCleanup(connection.close)
            connection.request("GET", path, headers=headers)
            return connection.getresponse().read().decode()

        port = free_port()
        self.start("--http-port", port, "--http-commands", "yes")
        for word in "sesame", "SESAME", "FENCED", "COMPACTED", "WRONGTYPE":
            self.admin.call("EVAL", "return redis.error_reply(ARGV[1] .. ' is wrong')", 0, word)
        self.assertTrue(eventually(lambda: 'redis_errors_total{err="WRONGTYPE"} 1' in get("/metrics"), 30))
        self.assertIn('redis_errors_total{err="OTHER"} 2', get("/metrics"))
        get("/ping", Authorization="Bearer sesame:sesame")
        log = plain(self.admin.call("ACL", "LOG"))
        self.assertEqual(len(log), 1)
        self.assertNotIn("sesame", (get("/metrics") + repr(log)).lower())

    def test_a_change_does_not_store_all_users_again(self):
        self.start("--durability", "sync", "--log-compression", "no")
        self.change("~" + "x" * 200000, name="large")
        access = next(Path(self.server.directory).rglob("access"))
        size, versions = int(info(self.admin, "persistence")["aof_current_size"]), set()
        for turn in range(40):
            self.change("on", "resetpass", f">{turn}", f"~{turn:0500}", name=f"u{turn % 7}")
            self.change(f"&{turn}", name="large")
            versions.add(access.read_bytes())
        self.assertEqual(self.admin.call("ACL", "DELUSER", "u1"), number(1))
        self.assertLess(len(versions), 10)
        self.assertLess(int(info(self.admin, "persistence")["aof_current_size"]) - size, 1000000)
        before = self.admin.call("ACL", "LIST")
        for _ in ("with the file", "from the log alone"):
            self.restart()
            self.assertTrue(eventually(lambda: info(self.admin, "persistence")["loading"] == "0", 30))
            self.assertEqual(self.admin.call("ACL", "LIST"), before)
            access.unlink()

    def test_user_lines_and_config_rewrite(self):
        self.file.write_text('user app on ">open sesame" (~a +get)\nuser old\nrequirepass first\n')
        self.start("--config", self.file, "--durability", "none")
        self.admin.pipeline([("AUTH", "first"), ("ACL", "DELUSER", "old"), ("CONFIG", "SET", "requirepass", "next")])
        self.change('~it"s', "db=1")
        before = self.admin.call("ACL", "LIST")
        self.assertEqual(self.admin.call("CONFIG", "REWRITE"), OK)
        self.assertNotIn("sesame", self.file.read_text())
        self.restart()
        self.assertEqual(self.admin.pipeline([("AUTH", "next"), ("ACL", "LIST")]), [OK, before])
        self.assertTrue(admits(self.server, "app", "open sesame"))

    def test_a_saved_password_never_opens_the_server(self):
        self.file.touch()
        self.start("--aclfile", self.file, "--durability", "sync", "--requirepass", "old")
        self.assertEqual(self.admin.pipeline([("AUTH", "old"), ("ACL", "SETUSER", "app"), ("ACL", "SAVE")]), [OK] * 3)
        self.restart("--requirepass", "new")
        self.assertEqual([admits(self.server, "default", word) for word in ("old", "new")], [False, True])
        self.server.kill()
        self.assertIn("would leave it open", shell([*self.server.arguments, "--requirepass", ""])[2])
        self.server.restart(*self.options)

    def test_the_passwords_of_default(self):
        self.start("--requirepass", "sha256:" + sha256("a"))
        self.admin.call("AUTH", "a")
        for request, working in (("ACL SETUSER default -keys", "a"), ("CONFIG SET requirepass ", "abc"),
                                 ("CONFIG SET requirepass a", "a"), ("ACL SETUSER default >b", "ab"),
                                 ("ACL SETUSER default <a", "b"), ("CONFIG SET requirepass c", "c"),
                                 ("ACL SETUSER default resetpass", ""), ("ACL SETUSER default nopass", "abc")):
            self.assertEqual(self.admin.call(*request.split(" ")), OK)
            self.assertEqual("".join(word for word in "abc" if admits(self.server, "default", word)), working, request)

    def test_a_replaced_requirepass_does_not_return(self):
        def working():
            return [word for word in "abc" if admits(self.server, word)]

        self.start("--requirepass", "a", "--durability", "sync")
        self.admin.call("AUTH", "a")
        self.assertTrue(eventually(lambda: self.admin.call("ACL", "SETUSER", "default", "resetpass", ">b") == OK, 30))
        self.change("-keys", name="default")
        self.restart()
        self.assertEqual(working(), ["b"])
        os.remove(next(Path(self.server.directory).rglob("access")))
        self.restart()
        self.assertTrue(eventually(lambda: working() == ["b"], 30))
        self.restart("--requirepass", "c")
        self.assertEqual(working(), ["c"])
        self.admin.call("AUTH", "c")
        for request in ("DBSIZE", "CONFIG SET requirepass a", "ACL SETUSER default resetpass >b"):
            self.assertTrue(eventually(lambda: not self.admin.call(*request.split()).is_error(), 30))
        for configured in "ac":
            self.restart("--requirepass", configured)
            self.assertEqual(working(), ["b"])

    def test_acl_load_does_not_bring_a_replaced_requirepass_back(self):
        self.file.touch()
        self.start("--aclfile", self.file, "--requirepass", "a", "--durability", "sync")
        self.admin.call("AUTH", "a")
        self.assertTrue(eventually(lambda: self.admin.call("ACL", "SETUSER", "default", "resetpass", ">b") == OK, 30))
        for rules in ("on >b ~* +@all", "reset on >b ~* +@all"):
            self.file.write_text("user default " + rules)
            self.admin.call("AUTH", "b")
            self.assertTrue(eventually(lambda: self.admin.call("ACL", "LOAD") == OK, 30))
            self.restart()
            self.assertEqual([word for word in "ab" if admits(self.server, word)], ["b"], rules)

    def test_a_spread_node_keeps_no_change_that_the_cluster_lacks(self):
        cluster = self.enterContext(Spread(secret=True, election_ms=ELECTION_MS))
        cluster.wait_settled()
        self.admin = self.connect(cluster[0])
        self.assertEqual(self.admin.call("ACL", "DELUSER", "nobody"), number(0))
        self.assertEqual([*Path(cluster[0].directory).rglob("access")], [])
        replies = self.admin.pipeline([("MULTI",), ("ACL", "SETUSER", "a"), ("ACL", "DELUSER", "a"), ("EXEC",)])
        self.assertEqual(plain(replies[-1]), [b"OK", 1])
        for name in "abcdefghijklmnop":   # one library of that size can exceed the time for a load
            library = f"#!lua name={name}\nredis.register_function('{name}', function() end) --"
            self.assertEqual(self.admin.call("FUNCTION", "LOAD", library + "x" * (31 << 15)), bulk(name))
        self.assertError(self.admin.call("ACL", "SETUSER", "app", "~" + "x" * 600000), "exceed 16 MB")
        self.assertEqual(plain(self.admin.call("ACL", "USERS")), [b"default"])

    def test_a_cluster_keeps_its_users(self):
        cluster = self.enterContext(Convertible(secret=True, password="first"))
        cluster.wait_ready()

        def order(node, *words):
            self.assertTrue(eventually(lambda: node.call(*words) == OK, 30))

        def all_admit(*credentials):
            self.assertTrue(eventually(lambda: all(admits(node, *credentials) for node in cluster), 30))

        leader = cluster.wait_leader()
        order(leader, "ACL", "SETUSER", "app", "on", ">sesame")
        order(leader, "CONFIG", "SET", "second-password", "swordfish")
        leader.kill()
        order(cluster.wait_leader(), "ACL", "SETUSER", "app", "resetpass", ">barley")
        leader.start()
        cluster.wait_ready()
        all_admit("app", "barley")
        self.assertTrue(eventually(lambda: ask_to_spread(cluster.wait_leader()), 30))
        cluster.wait_settled()
        all_admit("app", "barley")
        all_admit("swordfish")
        order(leader, "CONFIG", "SET", "second-password", "halibut")
        order(leader, "ACL", "SETUSER", "default", ">mackerel")
        cluster.add("--join", leader.name)
        cluster.wait_settled()
        all_admit("app", "barley")
        all_admit("mackerel")
        for node in cluster:
            node.kill()
            self.assertNotStored(node, b"sesame", b"barley", b"swordfish", b"halibut", b"mackerel")
        leader.start()      # alone, it has only its file
        leader.wait_ready()
        self.assertTrue(admits(leader, "mackerel"))

    def test_a_single_node_takes_its_users_into_a_cluster(self):
        cluster = self.enterContext(Cluster(secret=True, start=False))
        cluster[0].restart("--durability", "sync")
        self.assertEqual(cluster[0].call("ACL", "SETUSER", "app", "on", ">sesame"), OK)
        cluster[0].end()
        cluster.start()
        cluster.wait_ready()
        self.assertTrue(eventually(lambda: all(admits(node, "app", "sesame") for node in cluster), 30))

    def test_a_rule_for_default_leaves_the_password_of_another_node(self):
        cluster = self.enterContext(Spread(secret=True, start=False))
        cluster[1].password = "sesame"
        cluster.start()
        cluster.wait_settled()
        self.assertTrue(eventually(lambda: cluster[0].call("ACL", "SETUSER", "default", "-keys") == OK, 30))
        self.assertTrue(eventually(lambda: "-keys" in repr(cluster[1].call("ACL", "LIST")), 30))
        self.assertFalse(admits(cluster[1], "default", "wrong"))
        self.assertTrue(eventually(lambda: cluster[0].call("ACL", "SETUSER", "default", "nopass") == OK, 30))
        self.assertTrue(eventually(lambda: admits(cluster[1], "default", "wrong"), 30))

    def test_a_cluster_needs_its_secret(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_ready()
        self.assertTrue(eventually(lambda: b"cluster-secret-file" in cluster[0].call("ACL", "SETUSER", "a").value, 30))


class StoredInACache(Case):
    COPIES = 1

    def written(self, node):
        """Bytes of the map's log that were not there at the last call."""
        size = 0
        for path in Path(node.directory).glob("map-*/*"):
            with contextlib.suppress(FileNotFoundError):
                used = len(path.read_bytes().rstrip(b"\0"))
                size += max(0, used - self.sizes.get(path, 0))
                self.sizes[path] = used
        return size

    def order(self, *words):
        self.assertTrue(eventually(lambda: self.cluster.live()[0].call(*words) == OK, 60))

    def edit(self, name):
        """Returns how much the founder that wrote most has written."""
        nodes = self.cluster.live()
        sizes = []
        for turn in range(12):
            self.order("ACL", "SETUSER", f"{name}{turn % 7}", "on", f">{name}{turn}")
            self.order("CONFIG", "SET", "acllog-max-len", turn)
            sizes.append([self.written(node) for node in nodes])
        self.assertTrue(eventually(lambda: sha256(f"{name}{turn}") in repr(plain(nodes[0].call("ACL", "LIST"))), 60))
        self.users = nodes[0].call("ACL", "LIST")
        return max(map(sum, zip(*sizes[1:])))

    def check(self):
        for node in self.cluster.live():
            self.assertTrue(eventually(lambda: info(node) and node.call("ACL", "LIST") == self.users, 60))

    def restart_from_the_log(self, nodes):
        for node in self.cluster.live():
            node.kill()
        for node in nodes:
            for name in "access", "access-changes":
                Path(node.directory, name).unlink(missing_ok=True)
            node.start()
        self.check()

    def test_a_change_does_not_store_all_users_again(self):
        self.sizes = {}
        self.cluster = cluster = self.enterContext(Spread(secret=True, partitions=4, copies_count=self.COPIES))
        cluster.wait_settled()
        self.order("ACL", "SETUSER", "large", "~" + random.Random(1).randbytes(125000).hex())
        self.assertIn(self.edit("a"), range(1, 1000000))
        self.restart_from_the_log(cluster)
        cluster.wait_settled()
        leader = cluster.map_leader()
        leader.kill()
        self.assertIn(self.edit("m"), range(1, 1000000))
        leader.wipe()
        leader.start()
        cluster.wait_settled()
        self.check()
        behind = cluster.others(leader)[0]
        behind.kill()
        self.assertIn(self.edit("z"), range(1, 1000000))
        self.restart_from_the_log([leader, behind])   # only the founder that was wiped can win
        self.assertEqual(len(self.users.value), 2 + 3 * 7)


class StoredWithCopies(StoredInACache):
    COPIES = 3


if __name__ == "__main__":
    run()
