#!/usr/bin/python3
"""Config files as people have them, renamed commands, Unix sockets, and ports that change."""

import grp
import os
import re
import socket
import stat
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                                    # noqa: E402
from support.fixture import binary, eventually, run, shell, start_server    # noqa: E402
from support.server import PATIENCE, Server, free_port                      # noqa: E402

SAMPLES = Path(__file__).resolve().parent / "data" / "conf"
RELEASED = SAMPLES.parent / "4e293eb-log-2.tar.xz"
DRIVERS = ("auto", "epoll")


def setting(client, name):
    return client.call("CONFIG", "GET", name).value[1].value.decode()


def connect(port, host="127.0.0.1"):
    return resp.Client(port, host, timeout=10 * PATIENCE)


def serves(port, host="127.0.0.1"):
    try:
        with connect(port, host) as client:
            return client.call("PING") == resp.PONG
    except (ConnectionError, FileNotFoundError, resp.Closed):
        return False


class FolderCase(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, text, name="redis.conf"):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return path

    def mistakes(self, *options):
        exit_status, _, errors = shell([binary(), "--port", free_port(), "--dir", self.folder,
                                        *options], timeout=5)
        self.assertIn(exit_status, (1, 2), errors)
        return errors


class Files(FolderCase):
    def test_files_of_other_servers_start_it_unchanged(self):
        """Flags only keep the server in the foreground, and within the test's port and folder."""
        paths = sorted(SAMPLES.glob("*.conf"))
        self.assertGreater(len(paths), 10)
        for path in (*paths, "/etc/redis/redis.conf", "/etc/valkey/valkey.conf"):
            with self.subTest(path=path), \
                    start_server("--config", path, "--daemonize", "no", "--logfile", "",
                                 "--pidfile", "pid", password="sesame") as server, \
                    server.client() as client:
                client.call("AUTH", "sesame")
                self.assertEqual(client.call("SET", "k", "v"), resp.OK)

    def test_syslog_gets_a_warning(self):
        with start_server("--config", self.write("syslog-enabled yes\n")) as server:
            self.assertIn("syslog-enabled has no effect", server.stderr())

    def test_a_flag_and_its_values_in_one_argument(self):
        """Compose files and pod specifications often have this form."""
        with start_server("--save 60 1", "--syslog-ident a=b", "--dbfilename=c d") as server, \
                server.client() as client:
            self.assertEqual(setting(client, "syslog-ident"), "a=b")
            self.assertEqual(setting(client, "dbfilename"), "c d")

    def test_a_file_that_redis_has_rewritten(self):
        path = self.write("timeout 700\nlatency-tracking-info-percentiles 50 99 99.9\n"
                          "user default on nopass sanitize-payload ~* &* +@all\n")
        with start_server("--config", path) as server, server.client() as client:
            self.assertEqual(setting(client, "timeout"), "700")
        path = self.write("user default on nopass ~* &* +@all -flushall\n")
        with start_server("--config", path) as server, server.client() as client:
            self.assertIn(b"NOPERM", client.call("FLUSHALL").value)

    def test_a_file_with_a_password_that_redis_has_rewritten(self):
        for program in ("redis-server", "valkey-server"):
            path = self.write("requirepass sesame\n")
            starter = self.write(f'#!/bin/sh\nexec {program} {path} "$@"\n', program)
            starter.chmod(0o755)
            with Server(str(starter)) as other, other.client() as client:
                client.call("AUTH", "sesame")
                self.assertEqual(client.call("CONFIG", "REWRITE"), resp.OK)
            self.assertRegex(path.read_text(), "user default on .*#")
            with start_server("--config", path) as server, server.client() as client:
                self.assertIn("NOAUTH", str(client.call("GET", "k")))
                self.assertEqual(client.call("AUTH", "sesame"), resp.OK)

    def test_a_line_of_the_first_release_gets_a_warning(self):
        with start_server("--config", self.write("requirepass it's\n")) as server, \
                server.client() as client:
            self.assertEqual(client.call("AUTH", "it's"), resp.OK)
            self.assertRegex(server.stderr(), " warning .*line 1: requirepass is read as")
            self.assertNotIn("it's", server.stderr())

    def test_all_mistakes_are_reported_at_once(self):
        other = self.write("\nbogus 1\n", "other.conf")
        path = self.write(f"tls-port 65536\ntimeout 1\nreplicaof 127.0.0.1 0\ninclude {other}\n"
                          "loadmodule json.so\nsave 60 1 # often\nbind 127.0.0.1 # only here\n"
                          "masterauth sesame # mine\nunixsocketperm 680\n")
        errors = self.mistakes("--config", path, "--timeout", "long")
        self.assertEqual(re.findall(r"^gofish: .*/(\w+).conf line (\d): (\S+)", errors, re.M), [
            ("redis", "1", "tls-port"), ("redis", "3", "replicaof"), ("other", "2", "unknown"),
            ("redis", "5", "loadmodule"), ("redis", "6", "save"), ("redis", "7", "bind"),
            ("redis", "8", "masterauth"), ("redis", "9", "unixsocketperm")])
        self.assertIn("\ngofish: timeout 'long'", errors)
        self.assertNotIn("sesame", errors)
        self.assertIn("and more", self.mistakes("--config", self.write("bogus 1\n" * 1000)))

    def test_byte_order_mark_and_wildcards_for_folders(self):
        self.write("maxclients 77\n", "apps/a/redis.conf")
        self.write("bogus\n", "apps/b/other.conf")
        self.write("bogus\n", "apps/README")
        path = self.write(f"\ufefftimeout 700\r\ninclude {self.folder}/apps/*/redis.conf\r\n"
                          "locale-collate C\ndbfilename 6379.rdb\nactivedefrag yes\n")
        with start_server("--config", path) as server, server.client() as client:
            self.assertEqual(setting(client, "timeout"), "700")
            self.assertEqual(setting(client, "maxclients"), "77")

    def test_durability_follows_the_words_of_all_sources(self):
        cache = 'save ""\nappendonly no\n'
        for text, options, expected in (
                (cache, (), "none"),
                (cache + "save 60 1\n", (), "async"),
                (cache, ("--durability", "async"), "async"),
                (cache, ("--appendonly", "yes"), "async"),
                ("appendonly no\nsave 60 1\n", ("--save", ""), "none"),
                ("", ("--save", "60", "1", "--appendonly", "no"), "async"),
                ("", ("--appendonly", "yes", "--appendfsync", "always"), "sync")):
            path = self.write(text)
            for flags in (options, ()):
                with self.subTest(text=text, options=options, flags=flags), \
                        start_server("--config", path, *flags) as server, server.client() as client:
                    self.assertEqual(setting(client, "durability"), expected)
                    self.assertEqual(client.call("CONFIG", "REWRITE"), resp.OK)

    def test_a_mistyped_variable_is_reported(self):
        variables = {"GOFISH_REQUIREPAS": "sesame", "GOFISH_TIMEOUT": "500",
                     "GOFISH_SERVICE_HOST": "127.0.0.1", "GOFISH_PORT_6379_TCP_PROTO": "tcp"}
        with mock.patch.dict(os.environ, variables), start_server() as server:
            self.assertEqual(re.findall(r"GOFISH_\w+", server.stderr()), ["GOFISH_REQUIREPAS"])
            self.assertNotIn("sesame", server.stderr())


class Renamed(FolderCase):
    def start(self, *pairs):
        return start_server("--config", self.write("".join(f"rename-command {pair}\n"
                                                           for pair in pairs)))

    def test_the_data_opens_without_the_new_names(self):
        keys = [f"k{i}" for i in range(20)]
        with self.start("INCR spare", "DECR incr", "spare decr", "MSET many", "SET put") as server:
            with server.client() as client:
                self.assertEqual(client.call("MANY", *(w for k in keys for w in (k, "1"))), resp.OK)
                for key in keys:
                    self.assertEqual(client.call("DECR", key), resp.number(2))
                    self.assertEqual(client.call("put", "big" + key, "x" * 300000), resp.OK)
                client.call("MULTI")
                client.call("INCR", "down")
                self.assertEqual(client.call("EXEC"), resp.array(resp.number(-1)))
                for name in ("MSET", "spare", ""):
                    self.assertIn("unknown command", str(client.call(name, "a", "b")))
            server.end()
            server.restart()
            with server.client() as client:
                self.assertEqual(resp.plain(client.call("MGET", "down", *keys)),
                                 [b"-1"] + [b"2"] * 20)
                self.assertEqual(client.call("DBSIZE"), resp.number(41))

    def test_subcommands_work_and_secrets_stay_hidden(self):
        with self.start("CONFIG hidden") as server, server.client() as client:
            self.assertIn("unknown command", str(client.call("CONFIG", "GET", "port")))
            self.assertFalse(client.call("hidden", "HELP").is_error())
            self.assertEqual(client.call("hidden", "GET", "rename*"), resp.array())
            self.assertEqual(client.call("hidden", "REWRITE"), resp.OK)
            self.assertEqual((self.folder / "redis.conf").read_text().count("CONFIG hidden"), 1)
            client.call("hidden", "SET", "slowlog-log-slower-than", "0")
            self.assertEqual(client.call("hidden", "SET", "requirepass", "sesame"), resp.OK)
            slow = str(resp.plain(client.call("SLOWLOG", "GET")))
            self.assertIn("requirepass", slow)
            self.assertNotRegex(slow, "sesame|hidden")

    def test_a_disabled_command_does_not_run_in_a_pipeline(self):
        keys = " ".join(f"k{i}" for i in range(20))
        with self.start('DEL ""', "UNLINK x", 'x ""') as server, server.client() as client:
            for name in ("DEL", "UNLINK", "x"):
                client.send_raw(f"MSET {keys}\r\n{name} {keys}\r\n".encode())
                self.assertEqual(client.read(), resp.OK)
                self.assertIn("unknown command", str(client.read()))

    def test_getkeys_knows_the_new_names(self):
        with self.start("GET fetch", "OBJECT thing") as server, server.client() as client:
            for words in (("fetch", "k"), ("thing", "ENCODING", "k")):
                self.assertEqual(resp.plain(client.call("COMMAND", "GETKEYS", *words)), [b"k"])
            self.assertTrue(client.call("COMMAND", "GETKEYS", "GET", "k").is_error())

    def test_a_name_that_is_taken_is_refused(self):
        self.assertIn("GET: the new name is taken", self.mistakes("--rename-command", "GET", "set"))

    def test_a_name_that_is_no_command_is_refused(self):
        for expected, *options in (
                ("no command FLUSHAL", "--rename-command", "FLUSHAL", ""),
                ("no command FLUSHAL", "--rename-command", "FLUSHAL", "sesame"),
                ("no command config", "--disabled-commands", "KEYS,config|set"),
                ("CONFIG must come before", "--rename-command", "sesame", "CONFIG"),
                ("GET: the new name is taken", "--renamed-commands", "GET sesame sesame SET")):
            errors = self.mistakes(*options)
            self.assertIn(expected, errors)
            self.assertNotIn("sesame", errors)

    def test_commands_of_redis_and_repetitions_are_no_mistake(self):
        with self.start('SYNC ""', "MIGRATE m", 'KEYS ""', 'keys ""', "KEYS k") as server, \
                server.client() as client:
            for name in ("KEYS", "k"):
                self.assertIn("unknown command", str(client.call(name, "*")))
            self.assertIn("rename-command KEYS has no effect", server.stderr())


class UnixSocket(FolderCase):
    def test_clients_are_local_and_reach_all_cores(self):
        path = str(self.folder / "s")
        group = grp.getgrgid(os.getgid()).gr_name
        for driver in DRIVERS:
            with start_server("--unixsocket", path, "--unixsocketperm", "0760", "--unixsocketgroup",
                              group, "--io-driver", driver, "--loglevel", "verbose") as server:
                self.assertTrue(eventually(lambda: serves(path)))
                self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o760)
                for _ in range(4):
                    with connect(path) as client:
                        client.call("SET", "b", "x" * 1000000)   # a key of core 1
                        self.assertEqual(len(client.call("GET", "b").value), 1000000)
                        self.assertRegex(client.call("CLIENT", "INFO").value.decode(),
                                         f" addr={path}:0 .* flags=U ")
                self.assertEqual("moves to core 1" in server.stderr(), server.cores > 1)
            self.assertFalse(os.path.exists(path))

    def test_monitor_names_the_socket(self):
        path = str(self.folder / "s")
        with start_server("--unixsocket", path) as server, server.client() as monitor:
            self.assertTrue(eventually(lambda: serves(path)))
            monitor.call("MONITOR")
            self.assertTrue(serves(path))
            self.assertIn(f' [0 unix:{path}] "PING"', monitor.read().value.decode())

    def test_a_pipeline_runs_although_its_client_hangs_up_without_reading(self):
        path = str(self.folder / "s")
        with start_server("--unixsocket", path) as server, server.client() as client:
            self.assertTrue(eventually(lambda: serves(path)))
            for _ in range(10):
                with socket.socket(socket.AF_UNIX) as hasty:
                    hasty.connect(path)
                    hasty.sendall(b"INFO server\r\nINCR n\r\n" * 20)
            self.assertTrue(eventually(lambda: client.call("GET", "n") == resp.bulk("200"), 20))
            self.assertTrue(eventually(lambda: b"connected_clients:1\r" in client.call("INFO").value))

    def test_without_tcp_and_after_a_kill(self):
        path = str(self.folder / "s")
        with start_server("--unixsocket", path) as server:
            self.assertTrue(eventually(lambda: serves(path)))
            server.kill()
            server.restart("--unixsocket", path, "--port", "0", ready=False)
            self.assertTrue(eventually(lambda: serves(path), 20))
            self.assertFalse(serves(server.port))
            with connect(path) as client:
                self.assertEqual(client.call("CONFIG", "SET", "port", str(server.port)), resp.OK)
            self.assertTrue(serves(server.port))

    def test_an_empty_file_at_the_path_is_replaced(self):
        path = self.write("", "socket")
        with start_server("--unixsocket", path):
            self.assertTrue(stat.S_ISSOCK(path.stat().st_mode))

    def test_what_cannot_work_is_refused(self):
        path = self.write("precious")
        self.assertRegex(self.mistakes("--unixsocket", path), "cannot listen on unixsocket .* something else is at")
        self.assertEqual(path.read_text(), "precious")
        self.assertIn("too long", self.mistakes("--unixsocket", self.folder / ("s" * 120)))
        self.assertIn("needs a unixsocket", self.mistakes("--port", "0"))


class AtRunTime(unittest.TestCase):
    def test_port_and_bind_change(self):
        for driver in DRIVERS:
            with start_server("--io-driver", driver, "--cluster-enabled", "yes") as server, \
                    server.client() as client:
                port = free_port()
                self.assertEqual(client.call("CONFIG", "SET", "port", str(port)), resp.OK)
                self.assertTrue(all(serves(port) for _ in range(20)))
                self.assertFalse(serves(server.port))
                self.assertIn(f"tcp_port:{port}", client.call("INFO", "server").value.decode())
                for bind, on_first in (("localhost 127.0.0.2", True), ("127.0.0.2", False)):
                    self.assertEqual(client.call("CONFIG", "SET", "bind", bind), resp.OK)
                    self.assertEqual(serves(port), on_first)
                    self.assertTrue(serves(port, "127.0.0.2"))
                    self.assertEqual(serves(server.port + 1, "127.0.0.2"), server.cores > 1)

    def test_a_host_name_in_bind_outlasts_a_change_of_the_port(self):
        """The server knows only "localhost" by itself. This spelling is found in /etc/hosts."""
        with start_server("--bind", "LocalHost") as server, server.client() as client:
            port = free_port()
            self.assertEqual(client.call("CONFIG", "SET", "port", str(port)), resp.OK)
            self.assertTrue(serves(port))
            self.assertEqual(setting(client, "bind"), "LocalHost")

    def test_cluster_clients_are_told_the_new_port(self):
        with start_server("--cluster-enabled", "yes", cores=1) as server, server.client() as client:
            port = free_port()
            client.call("MULTI")
            client.call("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2")
            client.call("CONFIG", "SET", "port", str(port))
            self.assertEqual(client.call("EXEC"), resp.array(resp.OK, resp.OK))
            self.assertEqual(resp.plain(client.call("CLUSTER", "SLOTS"))[0][2][1], port)

    def test_a_change_that_fails_changes_nothing(self):
        with start_server() as server, start_server() as other, server.client() as client:
            port = free_port()
            for why, *pairs in (("cannot listen", "port", str(other.port)),
                                ("cannot listen", "port", str(port), "bind", "127.0.0.1 1.2.3.400"),
                                ("memory value", "port", str(port), "maxmemory", "lots")):
                reply = client.call("CONFIG", "SET", "timeout", "900", *pairs)
                self.assertIn(why, reply.value.decode())
                self.assertEqual(setting(client, "timeout"), "0")
                self.assertEqual(setting(client, "port"), str(server.port))
                self.assertTrue(serves(server.port))
                self.assertFalse(serves(port))

    def test_keepalive_applies_to_new_connections(self):
        def probe_in_s(client):
            """The kernel's keepalive timer at the server's end; 0 if there is none."""
            ends = (client.sock.getpeername()[1], client.sock.getsockname()[1])
            timer = re.search(r":%04X \w+:%04X 01 \S+ 0[02]:(\w+)" % ends,
                              Path("/proc/net/tcp").read_text())
            return int(timer[1], 16) / os.sysconf("SC_CLK_TCK") if timer else -1

        with start_server() as server, server.client() as admin:
            for seconds in (20000, 0):
                reply = admin.call("CONFIG", "SET", "tcp-keepalive", str(seconds))
                self.assertEqual(reply, resp.OK)
                with server.client() as client:
                    self.assertTrue(eventually(
                        lambda: seconds / 2 <= probe_in_s(client) <= seconds * 2))


class ImpliedDurability(unittest.TestCase):
    def setUp(self):
        self.server = start_server("--durability", "none", cores=2)
        self.addCleanup(self.server.stop)
        self.config = Path(self.server.directory, "redis.conf")
        self.config.write_text('appendonly no\nsave ""\n')

    def restart(self, *options):
        """Returns the durability, and whether there are keys."""
        self.server.end()
        self.server.restart("--config", self.config, *options)
        with self.server.client() as client:
            return setting(client, "durability"), client.call("DBSIZE").value > 0

    def test_data_of_an_earlier_version_still_opens(self):
        with tarfile.open(RELEASED) as archive:
            archive.extractall(self.server.directory)
        self.assertEqual(self.restart(), ("async", True))
        self.assertEqual(self.restart("--durability", "none"), ("none", False))
        self.assertEqual(self.restart(), ("async", True))
        self.assertEqual(self.server.stderr().count("async, because an earlier version"), 2)

    def test_a_directory_of_this_version_changes_nothing(self):
        self.assertEqual(self.restart("--durability", "async"), ("async", False))
        self.assertEqual(self.restart(), ("none", False))


if __name__ == "__main__":
    run()
