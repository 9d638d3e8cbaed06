#!/usr/bin/python3
"""bench/flood against a real redis-server: it sends what its options say.

    flood_test.py PATH_OF_FLOOD
"""
import json
import subprocess
import sys
import unittest
from pathlib import Path

from load_test import RedisTest

FLOOD = ""


class FloodTest(RedisTest):
    def flood(self, *arguments, code=0):
        run = subprocess.run([FLOOD, "--port", str(self.port), "--keys", "100", "--ms", "20", *arguments],
                             capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(run.returncode, code, run.stderr)
        return json.loads(run.stdout) if run.stdout else run.stderr

    def calls(self, command):
        script = f"return string.match(redis.call('info', 'commandstats'), '_{command}:calls=(%d+)') + 0"
        return int(self.ask(f'EVAL "{script}" 0').lstrip(":"))

    def key_file(self, text):
        path = Path(self.folder) / "keys"
        path.write_text(text)
        return str(path)

    def test_each_pipeline_is_one_transaction(self):
        result = self.flood("--multi", "1", "--depth", "10", "--commands", "get,mset:2")
        self.assertEqual(self.calls("get") + self.calls("mset"), result["commands"])
        self.assertEqual(10 * self.calls("exec"), result["commands"])

    def test_each_connection_sends_the_first_command(self):
        self.assertEqual(self.ask("ACL SETUSER app on >app ~* +@all"), "+OK")
        self.assertEqual(self.ask("ACL SETUSER default resetkeys"), "+OK")
        self.flood("--first", "AUTH app app", "--connections", "5")
        self.assertEqual(self.calls("auth"), 5)

    def test_a_refused_first_command_is_no_success(self):
        self.assertIn("WRONGPASS", self.flood("--first", "AUTH app app", code=1))

    def test_without_a_fill_only_the_keys_of_the_file_are_set(self):
        self.flood("--fill", "0", "--commands", "set", "--key-file", self.key_file("7\n99\n"))
        self.assertEqual(self.ask("DBSIZE"), ":2")
        self.assertEqual(self.ask("EXISTS key:000000000007 key:000000000099"), ":2")

    def test_a_wrong_key_file(self):
        for text in ("", "x\n", "-1\n", "100\n", "1\n" * 101):
            self.assertIn("--key-file", self.flood("--key-file", self.key_file(text), code=1))


if __name__ == "__main__":
    FLOOD = sys.argv.pop(1)
    unittest.main()
