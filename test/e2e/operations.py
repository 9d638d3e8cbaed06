#!/usr/bin/python3
"""Running the server: starting, stopping, doing nothing, and holding very many connections."""

import contextlib
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                                    # noqa: E402
from support.fixture import (ServerCase, affordable, binary, eventually, run,   # noqa: E402
                             shell, start_server)
from support.server import PATIENCE, Server, free_port                      # noqa: E402

# Runs a program that the kernel ends when it calls sched_setaffinity, as systemd's filter
# ~@resources has it: a BPF program that loads the number of the call, compares, kills or allows.
WITHOUT_PINNING = """#!/usr/bin/python3
import ctypes, os, struct, sys
number = {"x86_64": 203, "aarch64": 122}[os.uname().machine]
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, number), (0x06, 0, 0, 0x80000000), (0x06, 0, 0, 0x7fff0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
program = struct.pack("HxxxxxxP", len(steps), ctypes.addressof(code))
prctl = ctypes.CDLL(None).prctl
if prctl(38, 1, 0, 0, 0) != 0 or prctl(22, 2, program) != 0:   # no new privileges; the filter
    sys.exit("no filter")
os.execv(sys.argv[1], sys.argv[1:])
"""


def starter(directory, script):
    """A program that starts the server in its own way."""
    path = os.path.join(directory, "starter")
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\n" + script)
    os.chmod(path, 0o755)
    return path


def sleeps(server):
    """Watches it for a second: its threads wake rarely (a core ticks ten times), and none spins."""
    began, cpu_seconds, wakeups = time.monotonic(), server.cpu_seconds(), server.wakeups()
    time.sleep(1)
    cpu_seconds, wakeups = server.cpu_seconds() - cpu_seconds, server.wakeups() - wakeups
    seconds = time.monotonic() - began
    return wakeups / seconds < 30 * (server.cores + 1) and cpu_seconds / seconds < 0.05


class Idle(ServerCase):
    def test_an_idle_server_sleeps(self):
        self.assertTrue(eventually(lambda: sleeps(self.server), 10))

    def test_so_does_one_with_data_expiries_and_idle_connections(self):
        for start in range(0, 20000, 1000):
            self.client.pipeline([("SET", f"k{i}", "v", "EX", "1000")
                                  for i in range(start, start + 1000)])
        for _ in range(200):
            self.connect()
        self.assertTrue(eventually(lambda: sleeps(self.server), 10))


class Connections(ServerCase):
    """10,000 connections open, 1,000 of them active."""

    open_count = 10000
    active_count = 1000

    def test_ten_thousand_connections(self):
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        if hard < self.open_count + 500:
            self.skipTest(f"only {hard} open files are allowed here")
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        self.check(resp.OK, "CONFIG", "SET", "maxclients", self.open_count + 100)
        before = self.server.rss_bytes()

        everyone = [self.connect(timeout=30) for _ in range(self.open_count)]
        for client in everyone:
            client.send("PING")
        for client in everyone:
            self.assertEqual(client.read(), resp.PONG)
        connected = int(self.info("clients")["connected_clients"])
        self.assertEqual(connected, self.open_count + 1)
        per_connection = (self.server.rss_bytes() - before) / self.open_count
        self.assertLess(per_connection, 20 * 1024)

        active = everyone[::self.open_count // self.active_count]
        for turn in range(20):
            for index, client in enumerate(active):
                client.send_raw(resp.encode(["INCR", f"active:{index}"]) + resp.encode(["PING"]))
            for client in active:
                self.assertEqual([client.read(), client.read()],
                                 [resp.number(turn + 1), resp.PONG])

        for client in everyone:
            client.close()
        self.assertTrue(eventually(
            lambda: int(self.info("clients")["connected_clients"]) == 1, 20))


class Ending(unittest.TestCase):
    def ends(self, act, expected_status=0, **settings):
        server = start_server(**settings)
        try:
            with server.client() as client:
                client.call("SET", "k", "v")
                act(server, client)
                self.assertEqual(server.wait_exit(), expected_status, server.stderr())
                self.assertTrue(client.is_closed(1))
            self.assertNotRegex(server.stderr(), "(?i)sanitizer|panic|assertion")
        finally:
            server.discard()

    def test_sigterm(self):
        self.ends(lambda server, client: server.process.send_signal(signal.SIGTERM))

    def test_sigint(self):
        self.ends(lambda server, client: server.process.send_signal(signal.SIGINT))

    def test_sigint_again_does_not_wait(self):
        server = start_server("--enable-debug-command", "yes")
        try:
            with server.client() as client:
                client.send("DEBUG", "SLEEP", "600")
                server.process.send_signal(signal.SIGINT)
                self.assertTrue(eventually(
                    lambda: re.search("stopping|SIGINT", server.stderr())), server.stderr())
                server.process.send_signal(signal.SIGINT)
                self.assertIn(server.wait_exit(), (-signal.SIGINT, 1), server.stderr())
        finally:
            server.discard()

    def test_sigterm_on_two_cores_under_load(self):
        def act(server, client):
            for _ in range(200):
                client.send_raw(b"".join(resp.encode(["INCR", f"n{i}"]) for i in range(100)))
            server.process.send_signal(signal.SIGTERM)
        server = start_server(cores=2)
        try:
            with server.client() as client:
                act(server, client)
                self.assertEqual(server.wait_exit(), 0, server.stderr())
        finally:
            server.discard()

    def test_shutdown(self):
        self.ends(lambda server, client: client.send("SHUTDOWN"))

    def test_shutdown_nosave(self):
        self.ends(lambda server, client: client.send("SHUTDOWN", "NOSAVE"))

    def test_shutdown_from_either_core(self):
        for _ in range(3):
            self.ends(lambda server, client: client.send("SHUTDOWN", "NOSAVE"), cores=2)

    def test_shutdown_now_force(self):
        self.ends(lambda server, client: client.send("SHUTDOWN", "NOW", "FORCE"))

    def test_while_every_core_makes_room(self):
        """Cores look at each other's figures for that, and do not end at the same moment."""
        for _ in range(3):
            with start_server("--maxmemory-policy", "allkeys-random", "--durability", "none",
                              cores=2) as server, server.client() as client:
                for start in range(0, 40000, 1000):
                    client.pipeline([("SET", f"k{i}", "v" * 400)
                                     for i in range(start, start + 1000)])
                client.call("CONFIG", "SET", "maxmemory", "1mb")

    def test_the_port_is_free_again_at_once(self):
        with start_server() as first:
            port = first.port
            with first.client() as client:
                client.call("SET", "k", "v")
        with start_server(port=port) as second, second.client() as client:
            self.assertEqual(client.call("GET", "k"), resp.NULL_BULK)


class Starting(unittest.TestCase):
    """Mistakes on the command line: a clear line, an exit status above zero, no server left."""

    def refused(self, pattern, *options):
        try:
            exit_status, output, errors = shell([binary(), *options], timeout=5)
        except subprocess.TimeoutExpired:
            self.fail(f"it runs with {options}")
        self.assertGreater(exit_status, 0, (options, output, errors))
        self.assertRegex(output + errors, pattern)
        self.assertNotRegex(output + errors, "(?i)sanitizer|backtrace")

    def needs_gofish(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's own flags")

    def test_unknown_flag(self):
        self.refused("no-such-flag", "--no-such-flag", "1")

    def test_flag_without_a_value(self):
        self.refused("port", "--port")

    def test_bad_values(self):
        self.needs_gofish()
        for options in (["--port", "abc"], ["--port", "70000"], ["--port", "-1"],
                        ["--cores", "-1"], ["--cores", "many"], ["--cores", "100000"],
                        ["--maxmemory", "lots"], ["--maxmemory-policy", "bogus"],
                        ["--durability", "bogus"], ["--io-driver", "bogus"],
                        ["--bind", "not-an-address"]):
            with self.subTest(options=options):
                pattern = f"{options[0].lstrip('-')}|{options[1]}"
                self.refused(pattern, "--dir", tempfile.gettempdir(), *options)

    def test_a_mistake_takes_one_line_that_names_it_and_the_way_out(self):
        """Nothing else is printed: no line per core, no line of the log."""
        self.needs_gofish()
        directory, port = tempfile.gettempdir(), str(free_port())
        for expected, *options in (
                ("port 'abc': ", "--port", "abc"),
                ("maxmemory 'lots': .* for example 512mb", "--maxmemory", "lots"),
                ("partitions: .*power of two, for example 256", "--partitions", "100"),
                ("1.2.3.4 port .*not an address of this machine; .*--bind",
                 "--bind", "1.2.3.4", "--cores", "2", "--port", port),
                ("bind: .*--bind 127.0.0.1", "--bind", " ", "--port", port),
                ("1.2.3.4 port .*not an address of this machine; .*--bind",
                 "--bind", "127.0.0.1 1.2.3.4", "--cores", "2", "--port", port),
                ("cannot listen on 127.0.0.1 .*an address before it",
                 "--bind", "127.0.0.1 127.0.0.1", "--cores", "2", "--port", port),
                ("bind: none of its addresses", "--bind", "-1.2.3.4 -1.2.3.5", "--port", port),
                ("bind: more than 16", "--bind", "127.0.0.1 " * 17, "--port", port),
                ("appendonly: only 'yes' works with --durability async",
                 "--appendonly", "no", "--durability", "async"),
                ("appendfsync: only 'no' works with --durability none",
                 "--appendfsync", "always", "--durability", "none"),
                ("cannot read .*: it is not a file", "--config", directory),
                ("core-port-base: .*65535", "--core-port-base", "65535", "--cores", "2",
                 "--port", port),
                ("unknown option 'no-such'; --help", "--no-such", "1"),
                ("--config needs a file", "--config")):
            with self.subTest(options=options):
                exit_status, output, errors = shell([binary(), *options], timeout=5)
                self.assertIn(exit_status, (1, 2))
                self.assertEqual(output, "")
                self.assertRegex(errors, f"^gofish: .*{expected}[^\n]*\n$")

    def test_more_cores_than_the_machine_has_are_said(self):
        self.needs_gofish()
        cores = len(os.sched_getaffinity(0)) + 1
        with start_server(cores=cores) as server:
            with open(server.stderr_path, encoding="utf-8") as log:
                self.assertRegex(log.read(), f"{cores} cores .* this machine gives [0-9]+")

    def test_core_ports_that_cannot_be_are_said(self):
        self.needs_gofish()
        port = free_port(start=61000)  # 10000 more is no port
        with start_server("--cluster-enabled", "yes", "--core-port-base", "0",
                          cores=2, port=port) as server:
            with open(server.stderr_path, encoding="utf-8") as log:
                self.assertRegex(log.read(), "no ports of their own.*--core-port-base")

    def test_config_file_that_is_not_there(self):
        self.needs_gofish()
        self.refused("/no/such/file", "--config", "/no/such/file")

    def test_config_file(self):
        self.needs_gofish()
        port = free_port()
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
            config.write(f"# a comment\n\nport {port}\nmaxmemory 100mb\nrequirepass sesame\n"
                         "client-output-buffer-limit normal 5mb 4mb 3\n"
                         "client-output-buffer-limit pubsub 3mb 2mb 1\n")
            config.flush()
            with Server(binary(), "--config", config.name, port=port) as server, \
                    server.client() as client:
                self.assertTrue(client.call("GET", "k").is_error())
                self.assertEqual(client.call("AUTH", "sesame"), resp.OK)
                self.assertEqual(client.call("CONFIG", "GET", "maxmemory"),
                                 resp.array(resp.bulk("maxmemory"), resp.bulk(100 << 20)))
                limits = client.call("CONFIG", "GET", "client-output-buffer-limit").value[1].value
                self.assertEqual(limits, b"normal 5242880 4194304 3 slave 268435456 67108864 60 "
                                         b"pubsub 3145728 2097152 1")

    def test_redis_conf(self):
        """As Debian's package has it, but for where the files are."""
        self.needs_gofish()
        port = free_port()
        with open("/etc/redis/redis.conf", encoding="utf-8") as original:
            lines = [line for line in original if not re.match(
                "(port|dir|logfile|daemonize|pidfile) ", line)]
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
            config.writelines([*lines, "lfu-decay-time 7\n"])   # the rest is what it is anyway
            config.flush()
            with Server(binary(), "--config", config.name, port=port) as server, \
                    server.client() as client:
                self.assertEqual(client.call("CONFIG", "GET", "lfu-decay-time"),
                                 resp.array(resp.bulk("lfu-decay-time"), resp.bulk("7")))

    def test_redis_conf_of_older_versions(self):
        """What those of Redis 4 to 6 say, and newer ones do not: names have changed since."""
        self.needs_gofish()
        lines = ("save 900 1", "save 300 10", "save 60 10000", "slave-serve-stale-data yes",
                 "slave-read-only yes", "slave-priority 100", "lua-time-limit 5000",
                 "hash-max-ziplist-entries 99", "hash-max-ziplist-value 64",
                 "list-max-ziplist-size -2", "zset-max-ziplist-entries 128",
                 "zset-max-ziplist-value 64", "client-output-buffer-limit slave 256mb 64mb 60")
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
            config.write("\n".join(lines))
            config.flush()
            with start_server("--config", config.name) as server, server.client() as client:
                for name in ("hash-max-listpack-entries", "hash-max-ziplist-entries"):
                    self.assertEqual(client.call("CONFIG", "GET", name),
                                     resp.array(resp.bulk(name), resp.bulk("99")))

    def test_redis_conf_with_all_that_may_be_in_it(self):
        """What charts and images for Redis write, and what nothing follows from here."""
        self.needs_gofish()
        lines = ("io-threads 4", "io-threads-do-reads yes", "repl-backlog-size 64mb",
                 "repl-ping-slave-period 10", "unixsocketperm 700", "syslog-enabled no",
                 "syslog-ident redis", "crash-log-enabled no", "bio_cpulist 1,3", "tls-port 0",
                 "tls-auth-clients no", "cluster-enabled yes", "cluster-config-file nodes.conf",
                 "cluster-node-timeout 5000", "shutdown-on-sigterm save", "dir /data",
                 "oom-score-adj-values 0 200 800", "timeout 7")
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, "redis.conf")
            with open(path, "w", encoding="utf-8") as config:
                config.write("\n".join(lines))
            with start_server("--config", path) as server, server.client() as client:
                self.assertEqual(client.call("CONFIG", "GET", "timeout").value[1], resp.bulk("7"))

    def test_what_would_be_a_broken_promise_is_refused_with_the_way_out(self):
        self.needs_gofish()
        for line, expected in (
                ("loadmodule /usr/lib/redis/rejson.so", "load-module"),
                ("server_cpulist 0-3", "taskset -c"),
                ("replicaof 127.0.0.1", "a host and a port"),
                ("timeout 5 # seconds", "followed by a comment"),
                ('unixsocket "path', "quote")):
            with self.subTest(line=line), tempfile.NamedTemporaryFile("w") as config:
                config.write(f"databases 16\n{line}\n")
                config.flush()
                self.refused(f"^gofish: {config.name} line 2: .*{expected}", config.name)

    def test_files_that_include_others(self):
        self.needs_gofish()
        with tempfile.TemporaryDirectory() as directory:
            def write(name, text):
                path = os.path.join(directory, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(text)
                return path

            secret = write("secret", "requirepass 'open \"sesame\"'\n")
            os.mkdir(os.path.join(directory, "conf.d"))
            write("conf.d/1.conf", "timeout 1\nmaxclients 100\n")
            write("conf.d/2.conf", "timeout 2\n")
            write("conf.d/3.conf.old", "no-option 3\n")
            path = write("redis.conf", f"include {secret}\ntimeout 9\n"
                                       f"include {directory}/conf.d/*.conf\n"
                                       f"include {directory}/none.d/*.conf\n")
            with start_server("--config", path) as server, server.client() as client:
                self.assertEqual(client.call("AUTH", 'open "sesame"'), resp.OK)
                for name, value in (("timeout", "2"), ("maxclients", "100")):
                    self.assertEqual(client.call("CONFIG", "GET", name).value[1], resp.bulk(value))
                self.assertEqual(client.call("CONFIG", "SET", "timeout", "0"), resp.OK)
                self.assertEqual(client.call("CONFIG", "REWRITE"), resp.OK)
            with start_server("--config", path) as server, server.client() as client:
                self.assertEqual(client.call("AUTH", 'open "sesame"'), resp.OK)
                self.assertEqual(client.call("CONFIG", "GET", "timeout").value[1], resp.bulk("0"))
            wrong = write("conf.d/2.conf", "\ntimeout many\n")
            self.refused(f"^gofish: {wrong} line 2: timeout 'many'", path)
            self.refused("include each other", write("self.conf", f"include {directory}/self.conf"))
            self.refused("line 1: cannot read /no/such", write("no.conf", "include /no/such"))

    def test_a_config_file_that_is_made_again_is_private(self):
        self.needs_gofish()
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, "redis.conf")
            with open(path, "w", encoding="ascii") as file:
                file.write("requirepass word\n")
            with start_server("--config", path) as server, server.client() as client:
                os.remove(path)
                self.assertEqual(client.pipeline([("AUTH", "word"), ("CONFIG", "REWRITE")]),
                                 [resp.OK, resp.OK])
            self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)

    def test_commands_that_are_switched_off(self):
        """As charts of Redis do by default. What they did before is still in the log."""
        self.needs_gofish()
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, "redis.conf")
            with open(path, "w", encoding="utf-8") as config:
                config.write('rename-command FLUSHALL ""\nrename-command incr ""\n'
                             'rename-command EVAL ""\n')
            data = ("--dir", os.path.join(directory, "data"))
            with start_server(*data) as server, server.client() as client:
                client.call("SET", "old", "1")
                client.call("FLUSHALL")
                client.call("INCR", "new")
            with start_server("--config", path, *data) as server, server.client() as client:
                self.assertEqual(client.call("GET", "new"), resp.bulk("1"))
                self.assertEqual(client.call("DBSIZE"), resp.number(1))
                for name in ("FLUSHALL", "incr"):
                    self.assertRegex(str(client.call(name, "new")), f"unknown command '{name}'")
                    self.assertEqual(client.call("COMMAND", "INFO", name).value[0].value, None)
                client.call("MULTI")
                self.assertTrue(client.call("INCR", "new").is_error())
                self.assertRegex(str(client.call("EXEC")), "EXECABORT")
                self.assertEqual(client.call("GET", "new"), resp.bulk("1"))

    def test_flags_of_several_words(self):
        """The image of Redis is started with `--save 60 1 --loglevel warning`."""
        with start_server("--save", "60", "1", "--client-output-buffer-limit", "normal", "5mb", "0",
                          "0", "--bind", "127.0.0.1", "-::1", "--timeout", "9") as server, \
                server.client() as client:
            for name, value in (("timeout", b"9"), ("bind", b"127.0.0.1 -::1")):
                self.assertEqual(client.call("CONFIG", "GET", name).value[1].value, value)
            limits = client.call("CONFIG", "GET", "client-output-buffer-limit").value[1].value
            self.assertTrue(limits.startswith(b"normal 5242880 0 0 "), limits)

    def test_a_config_file_may_say_durability_in_redis_words(self):
        self.needs_gofish()
        for text, options, kept in (("appendonly yes\nappendfsync always\n", (), b"always"),
                                    ("appendonly yes\n", (), b"everysec"),
                                    ("appendonly no\nappendfsync always\n", (), b"everysec"),
                                    ("appendonly yes\n", ("--durability", "none"), b"no")):
            with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
                config.write(text)
                config.flush()
                with start_server("--config", config.name, *options) as server, \
                        server.client() as client:
                    reply = client.call("CONFIG", "GET", "appendfsync")
                    self.assertEqual(reply.value[1].value, kept, text)

    def test_in_the_background(self):
        self.needs_gofish()
        port = free_port()
        with tempfile.TemporaryDirectory() as directory:
            pidfile = os.path.join(directory, "pid")
            command = [binary(), "--port", port, "--bind", "127.0.0.1", "--dir", directory,
                       "--cores", "1", "--daemonize", "yes", "--pidfile", pidfile,
                       "--logfile", os.path.join(directory, "log")]
            exit_status, output, _ = shell(command)
            self.assertEqual(exit_status, 0, output)
            with open(pidfile, encoding="ascii") as file:
                pid = int(file.read())
            try:
                self.assertEqual(os.stat(pidfile).st_mode & 0o777, 0o644)
                with resp.Client(port) as client:
                    self.assertEqual(client.call("PING"), resp.PONG)
                # A panic would be seen.
                self.assertEqual(os.readlink(f"/proc/{pid}/fd/2"), os.path.join(directory, "log"))
                # A second one does not come up, and whoever starts it sees why.
                exit_status, _, errors = shell(command[:-2])
                self.assertNotEqual(exit_status, 0)
                self.assertIn(str(port), errors)
                self.assertTrue(os.path.exists(pidfile))
            finally:
                os.kill(pid, signal.SIGTERM)
            deadline = time.monotonic() + 10 * PATIENCE
            while os.path.exists(pidfile) and time.monotonic() < deadline:
                time.sleep(0.01)
            self.assertFalse(os.path.exists(pidfile))

    def test_without_standard_streams(self):
        """What is logged must not go to the file that got the number of stderr."""
        self.needs_gofish()
        with tempfile.TemporaryDirectory() as directory:
            closing = starter(directory, f'exec "{binary()}" "$@" <&- >&- 2>&-\n')
            with Server(closing) as server:
                self.assertEqual({os.readlink(f"/proc/{server.pid}/fd/{i}") for i in range(3)},
                                 {"/dev/null"})

    def test_mistake_in_a_config_file_names_the_line(self):
        self.needs_gofish()
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
            config.write("port 1234\nbogus yes\n")
            config.flush()
            self.refused(r"bogus", "--config", config.name)
            self.refused(r"\b2\b", "--config", config.name)
            self.refused(r"line 2\b.*bogus", config.name)   # as redis-server takes it

    def test_version(self):
        exit_status, output, _ = shell([binary(), "--version"])
        self.assertEqual(exit_status, 0)
        self.assertRegex(output, r"\d+\.\d+\.\d+")

    def test_help_names_every_flag(self):
        self.needs_gofish()
        exit_status, output, _ = shell([binary(), "--help=all"])
        self.assertEqual(exit_status, 0)
        for flag in ("port", "bind", "dir", "cores", "core-port-base", "durability", "io-driver",
                     "maxmemory", "maxmemory-policy", "requirepass", "config", "help", "version"):
            self.assertIn("--" + flag, output)

    def test_second_server_on_the_same_port_says_so(self):
        with start_server() as server:
            with tempfile.TemporaryDirectory() as directory:
                self.refused(f"(?i){server.port}.*(in use|cannot|could not)|in use",
                             "--port", server.port, "--bind", "127.0.0.1", "--dir", directory)
            with server.client() as client:
                self.assertEqual(client.call("PING"), resp.PONG)

    def test_connections_leave_files_for_the_log(self):
        self.needs_gofish()
        with tempfile.TemporaryDirectory() as directory:
            limited = starter(directory, f'ulimit -n 300\nexec "{binary()}" "$@"\n')
            server = Server(limited, "--durability", "sync", "--durability-segment-size", "1mb")
            try:
                with server.client() as client:
                    idle = [socket.create_connection(("127.0.0.1", server.port))
                            for _ in range(400)]
                    for _ in range(40):
                        self.assertEqual(client.call("SET", "k", "v" * 100_000), resp.OK)
                    told = client.call("INFO", "clients").value.decode()
                    self.assertLess(int(re.search(r"maxclients:(\d+)", told)[1]), 300)
                    self.assertEqual(resp.plain(client.call("CONFIG", "GET", "maxclients"))[1],
                                     re.search(r"maxclients:(\d+)", told)[1].encode())
                    for connection in idle:
                        connection.close()
                self.assertRegex(server.stderr(), "300 files.*ulimit")
                server.end()
            finally:
                server.discard()

    def test_filter_of_system_calls(self):
        """Debian's redis-server.service has one that kills who pins a thread."""
        self.needs_gofish()
        with tempfile.TemporaryDirectory() as directory:
            path = os.path.join(directory, "filter.py")
            with open(path, "w", encoding="utf-8") as script:
                script.write(WITHOUT_PINNING)
            filtered = starter(directory, f'exec "{sys.executable}" "{path}" "{binary()}" "$@"\n')
            with Server(filtered, cores=2) as server:
                self.assertRegex(server.stderr(), "pin-cores: ")

    def test_port_that_is_still_in_use(self):
        """A server that was killed may have it for a moment."""
        with socket.socket() as other:
            # Without SO_REUSEADDR, the closed connections of an earlier test still hold a port.
            while not (port := other.getsockname()[1]):
                with contextlib.suppress(OSError):
                    other.bind(("127.0.0.1", free_port()))
            threading.Timer(0.3, other.close).start()
            with start_server(port=port) as server, server.client() as client:
                self.assertEqual(client.call("PING"), resp.PONG)

    def test_second_address_that_is_in_use_is_said_once(self):
        """Whether it may be missing or not: it is another server's."""
        self.needs_gofish()
        with socket.create_server(("127.0.0.2", free_port())) as other:
            port = other.getsockname()[1]
            for address in ("127.0.0.2", "-127.0.0.2"):
                exit_status, output, errors = shell(
                    [binary(), "--port", port, "--bind", f"127.0.0.1 {address}", "--cores", "2"],
                    timeout=5)
                self.assertEqual((exit_status, output), (1, ""))
                self.assertRegex(errors, f"^gofish: .*127.0.0.2 port {port}[^\n]*\n$")


class Supervised(unittest.TestCase):
    """systemd is told in datagrams how the server is; READY=1 when it serves, not before."""

    def setUp(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("Debian's is not told where the socket is in a test")
        self.directory = tempfile.TemporaryDirectory()
        self.addCleanup(self.directory.cleanup)
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.manager.close)
        self.manager.settimeout(20 * PATIENCE)

    def listen(self, name):
        """NOTIFY_SOCKET is this for the servers of the test."""
        self.manager.bind("\0" + name[1:] if name[0] == "@" else name)
        self.environment("NOTIFY_SOCKET", name)

    def environment(self, name, value):
        os.environ[name] = value
        self.addCleanup(os.environ.pop, name)

    def told(self, last):
        """All that the server says up to this, as a list of lines."""
        lines = []
        while last not in lines:
            lines += self.manager.recv(4096).decode().splitlines()
        return lines

    def test_systemd(self):
        self.listen(os.path.join(self.directory.name, "notify"))
        with start_server("--supervised", "systemd", "--durability", "none") as server:
            self.assertEqual(self.told("READY=1"), ["STATUS=Starting", "READY=1",
                                                    "STATUS=Ready to accept connections"])
            with server.client() as client:
                self.assertEqual(client.call("CONFIG", "GET", "supervised").value[1],
                                 resp.bulk("systemd"))
                self.assertIn(b"\r\nprocess_supervised:systemd\r\n",
                              client.call("INFO", "server").value)
            server.end()
            self.assertEqual(self.told("STOPPING=1")[0], "STOPPING=1")
            server.restart("--durability", "none")
            self.manager.setblocking(False)   # nobody asked for it: nothing is said
            self.assertRaises(BlockingIOError, self.manager.recv, 4096)

    def test_auto(self):
        """It stays the process that systemd started, whatever daemonize says."""
        self.listen(f"@gofish-{os.getpid()}-{free_port()}")
        with start_server("--supervised", "auto", "--daemonize", "yes") as server, \
                server.client() as client:
            self.told("READY=1")
            self.assertEqual(client.call("PING"), resp.PONG)

    def test_ready_is_not_said_while_it_loads(self):
        self.listen(os.path.join(self.directory.name, "notify"))
        server = start_server()
        self.addCleanup(server.discard)
        with server.client(timeout=60) as client:
            for start in range(0, affordable(300000), 1000):
                client.call("MSET", *(word for i in range(start, start + 1000)
                                      for word in (f"k{i}", i)))
        server.end()
        server.restart("--supervised", "systemd", ready=False)
        self.told("READY=1")
        with server.client() as client:
            self.assertEqual(client.call("DBSIZE"), resp.number(affordable(300000)))
        server.end()

    def test_without_a_supervisor_it_goes_on(self):
        self.environment("NOTIFY_SOCKET", os.path.join(self.directory.name, "nobody"))
        for mode, said in (("systemd", "supervised: .*No such file"), ("upstart", "UPSTART_JOB")):
            with start_server("--supervised", mode) as server:
                self.assertRegex(server.stderr(), said)

    def test_upstart(self):
        """It waits for the process to stop once, and lets it go on."""
        self.environment("UPSTART_JOB", "gofish")
        server = start_server("--supervised", "auto", ready=False)
        self.addCleanup(server.discard)
        _, status = os.waitpid(server.pid, os.WUNTRACED)
        self.assertTrue(os.WIFSTOPPED(status), status)
        server.process.send_signal(signal.SIGCONT)
        server.wait_ready()
        server.end()


class Drivers(unittest.TestCase):
    """Both ways to the kernel serve the same."""

    def test_each_driver(self):
        if os.path.basename(binary()).startswith(("redis", "valkey")):
            self.skipTest("about go-fish's drivers")
        for driver in ("io_uring", "epoll"):
            for cores in (1, 2):
                with self.subTest(driver=driver, cores=cores), \
                        start_server("--io-driver", driver, cores=cores) as server, \
                        server.client() as client:
                    replies = client.pipeline([("INCR", f"n{i}") for i in range(2000)])
                    self.assertEqual(set(replies), {resp.number(1)})
                    value = os.urandom(3 << 20)
                    self.assertEqual(client.call("SET", "large", value), resp.OK)
                    self.assertEqual(client.call("GET", "large"), resp.bulk(value))
                    info = client.call("INFO", "server").value.decode()
                    self.assertIn(driver, info)
                    self.assertTrue(eventually(lambda s=server: sleeps(s), 10))


if __name__ == "__main__":
    run()
