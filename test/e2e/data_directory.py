#!/usr/bin/python3
"""tools/inspect tells what a data directory holds: good, torn, damaged, or while a server writes to it.
It changes nothing, and what it says about a cut is true.

    test/e2e/data_directory.py --server build/release/gofish --tools build/release/tools [--cores 2]
"""

import glob
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from support import resp                                                    # noqa: E402
from support.fixture import eventually, run, shell, start_server           # noqa: E402

BLOCK = 4096
OPTIONS = ("--durability", "sync", "--durability-segment-size", "256kb")


def tool_from(arguments):
    """Take `--tools FOLDER` out of the command line."""
    if "--tools" not in arguments:
        sys.exit("where is inspect? give --tools FOLDER")
    at = arguments.index("--tools")
    folder = arguments[at + 1]
    del arguments[at:at + 2]
    return os.path.join(folder, "inspect")


def state_of(directory):
    """Every file with its content and the time of its last change."""
    return {path: (path.is_file() and hashlib.sha256(path.read_bytes()).digest(),
                   path.stat().st_mtime_ns) for path in pathlib.Path(directory).rglob("*")}


def flip(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 0x10]))


class Inspect(unittest.TestCase):
    """A server that has written something, and is gone."""

    def setUp(self):
        self.server = start_server(*OPTIONS)
        self.addCleanup(self.server.discard)

    def inspect(self, *options, status=0):
        """Its output; the directory is as it was."""
        before = state_of(self.server.directory)
        exit_status, output, errors = shell([TOOL, self.server.directory, *options])
        self.assertEqual(exit_status, status, output + errors)
        self.assertEqual(errors, "")
        self.assertEqual(state_of(self.server.directory), before)
        return output

    def records(self, *options):
        return [json.loads(line) for line in self.inspect("--json", *options).splitlines()]

    def segments(self):
        """Of the first core, those that have frames: the last one is prepared for later."""
        return [path for path in sorted(glob.glob(self.server.directory + "/**/core-0/*.log",
                                                  recursive=True))
                if self.frames(path)]

    @staticmethod
    def frames(path):
        """Offsets of blocks that begin a frame."""
        with open(path, "rb") as file:
            data = file.read()
        return [at for at in range(BLOCK, len(data), BLOCK) if data[at + 8:at + 12] == b"fram"]

    def cut_off(self, output, kept):
        """Does what tools/inspect has said: the log is good again, and has these keys."""
        for command in re.findall(r"^ {4}((?:truncate|rm) .*)$", output, re.M):
            subprocess.run(shlex.split(command), check=True)
        self.assertIn("The log is good.", self.inspect())
        self.server.restart(*OPTIONS)
        with self.server.client() as client:
            self.assertEqual(client.call("EXISTS", *kept), resp.number(len(kept)))

    def write(self, count=300, size=1000):
        with self.server.client() as client:
            for i in range(count):
                client.call("SET", f"key:{i}", b"v" * size)

    def test_good(self):
        self.write()
        self.server.kill()
        output = self.inspect()
        self.assertIn("64 partitions", output)
        self.assertIn("no server uses it", output)
        self.assertEqual(output.count("The log is good."), self.server.cores)
        for path in self.segments():
            self.assertRegex(output, rf"\n{os.path.basename(path)} +256 +\d+  \d+-\d+ +\d+ +\d+\n")

    def test_other_cores(self):
        """The logs that it names are those that the data moved to."""
        self.write(20)
        self.server.end()
        self.server.cores += 1
        self.server.restart(*OPTIONS)
        with self.server.client() as client:
            self.assertTrue(eventually(lambda: not client.call("GET", "key:1").is_error(), 30))
        self.server.end()
        output = self.inspect()
        self.assertIn(f"{self.server.cores} cores; ", output)
        self.assertEqual(output.count("The log is good."), self.server.cores)

    def test_torn_end(self):
        """What was written last has no end, as when the power goes."""
        self.write(20)
        self.server.kill()
        path = self.segments()[-1]
        flip(path, self.frames(path)[-1] + 100)
        output = self.inspect()
        self.assertRegex(output, f"Its end is torn: 4 KiB, from offset {self.frames(path)[-1]} on")
        self.assertIn("the next start cuts it off", output)
        told = f"notice {path} ends at offset {self.frames(path)[-1]}: the 4096 bytes behind it"
        self.assertNotIn(" ends at offset ", self.server.stderr())
        for _ in range(2):   # it is cut off, and told, once
            self.server.restart(*OPTIONS)
            self.server.end()
            self.assertEqual(self.server.stderr().count(told), 1, self.server.stderr())
            self.assertEqual(self.server.stderr().count(" ends at offset "), 1)
        self.assertNotIn("torn", self.inspect())

    def test_damage(self):
        """It names the place. The log can be cut off there, as it says, and has what it says."""
        self.write()
        self.server.kill()
        path = self.segments()[1]
        offset = self.frames(path)[3]
        flip(path, offset + 100)
        output = self.inspect(status=1)
        self.assertRegex(output, f"{path} is damaged at offset {offset}: ")
        self.assertRegex(output, rf"{os.path.basename(path)} .* damaged at offset {offset}\n")
        self.assertRegex(output, r"[1-9]\d* records of [1-9]\d* partitions can be read")
        kept = {record["words"][1] for record in self.records() if record["type"] == "command"
                and record["core"] == 0 and os.path.basename(path) > f"{record['segment']:016}.log"}
        self.assertGreater(len(kept), 10)

        self.server.restart(*OPTIONS, ready=False)
        self.assertNotEqual(self.server.wait_exit(), 0)
        self.cut_off(output, kept)
        if self.server.cores == 1:
            with self.server.client() as client:
                self.assertEqual(client.call("EXISTS", "key:299"), resp.number(0))

    def test_damaged_header_and_missing_files(self):
        self.write()
        self.server.kill()
        first, second, *_ = self.segments()
        flip(second, 20)
        self.assertIn("its header is damaged", self.inspect(status=1))
        flip(second, 20)
        os.rename(second, second + ".aside")
        self.assertIn(f"{second} is missing", self.inspect(status=1))
        os.rename(second + ".aside", second)
        os.rename(first, first + ".aside")
        output = self.inspect(status=1)
        self.assertIn(f"{first} is missing", output)
        self.assertNotIn("truncate", output)

    def test_missing_end(self):
        """No server starts without the last files of a log, unless it is cut off before them."""
        self.write()
        self.server.kill()
        for path in glob.glob(os.path.dirname(self.segments()[0]) + "/*"):
            if path >= self.segments()[2]:
                os.rename(path, path + ".aside")
        missing = self.segments()[1].replace("2.log", "3.log")
        self.server.restart(*OPTIONS, ready=False)
        self.assertNotEqual(self.server.wait_exit(), 0)
        self.assertIn(f"{missing} is missing", self.server.stderr())
        output = self.inspect(status=1)
        self.assertIn(f"{missing} is missing", output)
        kept = {record["words"][1] for record in self.records() if record["type"] == "command"
                and record["core"] == 0}
        self.assertGreater(len(kept), 10)
        self.cut_off(output, kept)

    def test_records(self):
        with self.server.client() as client:
            client.call("SET", "a", 'say "hi"\r\n\xff'.encode("latin-1"), "PX", 10 ** 9)
            client.call("SELECT", 3)
            client.call("HSET", "b", "f", b"x" * 5000)
            client.call("MSET", *(word for i in range(20) for word in (f"m{i}", i)))
            client.call("FLUSHDB")
            client.call("SET", "large", b"y" * 3000000)
        self.server.kill()
        output = self.inspect("--records")
        self.assertRegex(output, r'\d-\d\d \d\d:\d\d:\d\d\.\d{3} \[0\] "SET" "a" '
                                 r'"say \\"hi\\"\\r\\n\\xff" "PX" "1000000000"\n')
        self.assertRegex(output, r'\[3\] "HSET" "b" "f" "x{100}"\.\.\. \(5000 bytes\)\n')
        self.assertRegex(output, r'"SET" "large" "y{100}"\.\.\. \(3000000 bytes\)\n')
        records = self.records("--key", "b")
        self.assertEqual(records[0]["words"], ["HSET", "b", "f", "x" * 5000])
        self.assertEqual({record["words"][0] for record in records[1:]}, {"FLUSHDB"})
        partition = records[0]["partition"]
        self.assertEqual({record["partition"] for record in
                          self.records("--partition", str(partition))}, {partition})

    def test_function_libraries(self):
        source = "#!lua name=a\nredis.register_function('f', function() end)"
        with self.server.client() as client:
            client.pipeline([("FUNCTION", "LOAD", source), ("FUNCTION", "DELETE", "a")])
        self.server.end()
        self.assertEqual([record["words"] for record in self.records() if "words" in record],
                         [["FUNCTION", "LOAD", "a", source, "f", "0", ""], ["FUNCTION", "DELETE", "a"]])
        self.assertEqual(self.records("--key", "a"), [])

    def test_written_anew(self):
        with self.server.client() as client:
            client.call("HSET", "h", "f", "v")
            client.call("PEXPIRE", "h", 10 ** 9)
            self.assertFalse(client.call("SAVE").is_error())
            client.call("BGREWRITEAOF")
            while b"aof_rewrite_in_progress:1" in client.call("INFO", "persistence").value:
                pass
        self.server.end()
        values = [record for record in self.records("--key", "h") if record["type"] == "value"]
        self.assertEqual([(value["key"], value["holds"]) for value in values], [("h", "hash")])
        self.assertGreater(values[0]["expire_ms"], values[0]["time_ms"])
        self.assertRegex(self.inspect("--records"), r'"h" holds \d+ bytes of type "hash" until \d')
        self.assertIn("written anew: all keys", self.inspect("--records"))

    def test_compressed(self):
        """Keys that were written anew. With --log-compression no, the version before can read it."""
        keys = {f"key:{i}": "v" * 1000 for i in range(500)}
        self.server.end()
        for compression, version in (("yes", 4), ("no", 2)):
            self.server.restart(*OPTIONS, "--log-compression", compression)
            with self.server.client() as client:
                client.call("MSET", *(word for pair in keys.items() for word in pair))
                client.call("BGREWRITEAOF")
                self.assertTrue(eventually(lambda: b"aof_rewrite_in_progress:0" in
                                           client.call("INFO", "persistence").value, 30))
            self.server.end()
            self.assertEqual(self.inspect().count("The log is good."), self.server.cores)
            values = [record for record in self.records() if record["type"] == "value"]
            self.assertLessEqual(set(keys), {value["key"] for value in values})
            versions = {pathlib.Path(path).read_bytes()[16] for path in
                        glob.glob(self.server.directory + "/**/*.log", recursive=True)}
            self.assertEqual(versions, {version})
        self.server.restart(*OPTIONS)
        with self.server.client() as client:
            self.assertEqual(client.call("EXISTS", *keys), resp.number(len(keys)))

    def test_while_a_server_writes(self):
        with self.server.client() as client:
            for _ in range(10):
                for i in range(200):
                    client.send("SET", f"key:{i}", b"v" * 1000)
                exit_status, output, errors = shell([TOOL, self.server.directory])
                self.assertEqual((exit_status, errors), (0, ""), output)
                self.assertIn("; a server uses it\n", output)
                for i in range(200):
                    self.assertEqual(client.read(), resp.OK)

    def test_lost_description(self):
        """Without the file `gofish` no server starts, but the logs can be read."""
        self.write(20)
        self.server.kill()
        os.remove(self.server.directory + "/gofish")
        exit_status, output, errors = shell([TOOL, self.server.directory])
        self.assertEqual(exit_status, 1)
        self.assertIn("put it back from a copy", errors)
        self.assertEqual(output.count("The log is good."), self.server.cores)

    def test_lost_log(self):
        self.server.end()
        for path in glob.glob(self.server.directory + "/logs-1/core-0/*"):
            os.remove(path)
        exit_status, output, errors = shell([TOOL, self.server.directory])
        self.assertEqual(exit_status, 1)
        self.assertRegex(errors, "^[^\n]*/core-0: the log is missing[^\n]*\n$")
        self.assertEqual(output.count("The log is good."), self.server.cores - 1)

    def test_no_permission(self):
        self.server.end()
        os.chmod(self.server.directory, 0)
        self.addCleanup(os.chmod, self.server.directory, 0o700)
        as_others = ["setpriv", "--bounding-set=-all"] if os.geteuid() == 0 else []
        exit_status, output, errors = shell([*as_others, TOOL, self.server.directory])
        self.assertEqual((exit_status, output), (1, ""))
        self.assertRegex(errors, "^inspect: [^\n]*: permission denied\n$")


class Usage(unittest.TestCase):
    """Whatever is wrong with the arguments takes one line."""

    def test_wrong_arguments(self):
        for arguments in (["--core"], ["--core", "x"], ["--what"], ["a", "b"], ["/"],
                          ["--partition", "65536"], ["--segment", "0"], ["/nowhere"]):
            exit_status, output, errors = shell([TOOL, *arguments])
            self.assertEqual((exit_status, output), (2, ""), arguments)
            self.assertRegex(errors, "^inspect: [^\n]+\n$")

    def test_help(self):
        for option in "--help", "-h":
            exit_status, output, errors = shell([TOOL, option])
            self.assertEqual((exit_status, errors), (0, ""))
            self.assertIn("usage: inspect", output)


if __name__ == "__main__":
    TOOL = tool_from(sys.argv)
    run()
