#!/usr/bin/python3
"""Values on disk, as an operator meets them: the start, the settings and the figures."""

import re
import shutil
import tempfile
import unittest
from pathlib import Path

from monitoring import get, samples
from spread_nodes import info
from support.fixture import binary, eventually, run, shell, start_server
from support.resp import OK, plain
from support.server import Server, free_port

SIZE = ("--cold-size", "8mb")


class Start(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def refusal(self, *options):
        status, *said = shell([binary(), "--port", free_port(), "--cores", 2, "--dir", self.folder, *options], 60)
        self.assertEqual(status, 1, said)
        return "".join(said)

    def log_of(self, *options):
        with start_server("--durability", "none", *SIZE, *options, cores=2) as server:
            return server.stderr()

    def test_wrong_sizes_leave_a_directory_that_starts(self):
        self.assertIn("cold-size: must be at least 2mb", self.refusal("--cold-size", "1mb"))
        if shutil.disk_usage(self.folder).free < 1 << 45:
            self.assertRegex(self.refusal("--cold-size", 1 << 46),
                             rf"67108864 MB do not fit into {self.folder}, which has \d+ MB free")
        with start_server("--dir", self.folder, *SIZE) as server, server.client() as client:
            self.assertEqual(client.call("SET", "a", 1), OK)

    def test_a_cold_dir_that_cannot_be_written(self):
        path = self.folder / "other"
        path.touch()
        self.assertIn(f"cold-dir: cannot use {path}: it is no directory", self.refusal(*SIZE, "--cold-dir", path))
        path.unlink()
        path.mkdir(0o500)
        as_user = ["setpriv", "--bounding-set", "-dac_override"] * (path.stat().st_uid == 0)
        if shell([*as_user, "test", "!", "-w", path])[0] != 0:
            self.skipTest("root cannot give up its rights here")
        status, *said = shell([*as_user, binary(), "--port", free_port(), "--cores", 2, "--dir", self.folder,
                               *SIZE, "--cold-dir", path], 60)
        self.assertEqual(status, 1)
        self.assertIn(f"{path}: permission denied", "".join(said))

    def test_it_says_what_it_allocates_and_misses_maxmemory(self):
        log = self.log_of("--cold-dir", self.folder / "new", "--maxmemory", "1gb")
        self.assertIn(f"allocating 8 MB in {self.folder}/new, as 2 files", log)
        self.assertNotIn("until maxmemory is set", log)
        self.assertIn("until maxmemory is set", self.log_of())

    def test_it_warns_of_a_cold_dir_in_memory(self):
        for folder in self.folder, self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")):
            kind = shell(["stat", "--file-system", "--format=%T", folder])[1].strip()
            self.assertEqual("is in memory" in self.log_of("--cold-dir", folder), kind in ("tmpfs", "ramfs"))

    def test_the_name_that_a_crash_has_left_upsets_no_start(self):
        left = self.folder / "cold-0123abcd"
        left.touch()
        for count, (cores, options) in enumerate([(2, SIZE), (1, SIZE), (1, ())], 1):
            with start_server("--dir", self.folder, *options, cores=cores) as server, server.client() as client:
                self.assertEqual(client.call("INCR", "starts").value, count)
                self.assertEqual(list(self.folder.glob("cold*")), [left])

    def test_each_file_takes_the_place_of_a_client(self):
        counts = []
        for options in (), SIZE:
            with start_server("--durability", "none", "--maxclients", 2**31 - 1, *options, cores=2) as server:
                counts.append(int(re.search(r"that is (\d+) clients", server.stderr())[1]))
        self.assertEqual(counts[0] - counts[1], 2)


class Running(unittest.TestCase):
    def test_the_figures_of_files_that_fill(self):
        port = free_port()
        server = self.enterContext(start_server("--durability", "none", "--cold-size", "2mb", "--cold-eager", "yes",
                                                "--http-port", port, cores=1))
        client = self.enterContext(server.client(60))
        self.assertNotIn(b"cold-size", client.call("MEMORY", "DOCTOR").value)
        client.pipeline([("SET", key, "v" * 4000) for key in range(390)])
        self.assertTrue(eventually(lambda: info(client, "memory")["cold_keys"] == "390", 60))
        self.assertIn(b"nine tenths of what cold-size can hold", client.call("MEMORY", "DOCTOR").value)
        metrics = samples(get(port))
        self.assertEqual([metrics["gofish_cold_" + name,] for name in ("file_bytes", "keys", "spills_total")],
                         [2 << 20, 390, 390])

        def counters_after_reset():   # the last write may be under way
            client.call("CONFIG", "RESETSTAT")
            return {value for name, value in info(client, "stats").items() if name.startswith("cold_")}

        self.assertTrue(eventually(lambda: counters_after_reset() == {"0"}, 60))
        self.assertEqual(info(client, "memory")["cold_keys"], "390")

    def test_it_warns_when_keys_fill_the_memory(self):
        server = self.enterContext(start_server("--durability", "none", "--cold-size", "32mb", "--cold-eager", "yes", cores=1))
        client = self.enterContext(server.client(60))
        keys = [b"%1000d" % key for key in range(1000)]
        client.pipeline([it for key in keys for it in (("SET", key, "v"), ("EXPIRE", key, 1000))])
        self.assertTrue(eventually(lambda: info(client, "memory")["cold_keys_bytes"] == "1026000", 60))
        for limit, warns in (1600000, False), (1500000, True):
            client.call("CONFIG", "SET", "maxmemory", limit)
            self.assertEqual(b"two thirds of maxmemory" in client.call("MEMORY", "DOCTOR").value, warns)
        client.call("DEL", *keys)
        self.assertEqual(info(client, "memory")["cold_keys_bytes"], "0")

    def test_walks_through_slots_read_no_value(self):
        server = self.enterContext(start_server("--durability", "none", *SIZE, "--cold-eager", "yes", "--cluster-enabled",
                                                "yes", "--cluster-slot-stats-enabled", "yes", cores=1))
        client = self.enterContext(server.client(60))
        cursor = "0-{a}-0"   # also the name of a key
        client.call("RPUSH", cursor, *range(2000))
        self.assertTrue(eventually(lambda: info(client, "stats")["cold_writes"] == "1", 60))
        slot = client.call("CLUSTER", "KEYSLOT", cursor).value
        scan, keys, stats = map(plain, client.pipeline([("CLUSTERSCAN", cursor), ("CLUSTER", "GETKEYSINSLOT", slot, 9),
                                                        ("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot)]))
        self.assertEqual([scan[1], keys], [[cursor.encode()]] * 2)
        self.assertEqual(stats[0][1][:3], [b"key-count", 1, b"memory-bytes"])
        self.assertEqual(info(client, "stats")["cold_reads"], "0")

    def test_only_a_start_sets_the_options_and_the_config_file_names_no_default(self):
        class Configured(Server):
            def _arguments(self, cores):
                program, *options = super()._arguments(cores)
                return [program, str(path), *options]

        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "gofish.conf")
        path.write_text("durability none\n")
        for options, names in ((), []), (SIZE, ["cold-size"]):
            with Configured(binary(), *options) as server, server.client() as client:
                for pair in ("cold-size", "16mb"), ("cold-dir", "other"), ("cold-eager", "yes"):
                    self.assertTrue(client.call("CONFIG", "SET", *pair).is_error())
                self.assertEqual(client.call("CONFIG", "REWRITE"), OK)
            self.assertEqual(re.findall(r"(?m)^cold-\w+", path.read_text()), names)


if __name__ == "__main__":
    run()
