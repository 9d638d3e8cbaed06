#!/usr/bin/python3
"""The console in headless Chromium, which `tools/setup --develop` installs.

With GF_SCREENSHOTS=FOLDER, it leaves pictures there: light, dark and narrow. GF_SCREENSHOT_SECONDS lets the
charts fill for so long before.
"""

import base64
import contextlib
import itertools
import os
import re
import shutil
import sys
import threading
import time
import unittest
from pathlib import Path

from cluster_nodes import Cluster
from monitoring import add_http_ports
from replicaof import Mock
from spread_load import ask
from spread_nodes import Spread, info
from support import resp
from support.fixture import eventually, run, start_server
from support.following import call, order, start_source
from support.server import free_port

try:
    from selenium import webdriver
    from selenium.webdriver.support.select import Select
except ImportError:
    sys.exit("this test needs Chromium and Selenium: tools/setup --develop")

MARKUP = "<img src=x onerror=alert(1)>"
CACHE = ("--maxmemory", "40mb", "--maxmemory-policy", "allkeys-hits")
LOOKS = {"narrow": (375, "light"), "dark": (1240, "dark"), "light": (1240, "light")}
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--hide-scrollbars", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")


class BrowserCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = webdriver.ChromeOptions()
        for flag in (*FLAGS, *["--no-sandbox"] * (os.geteuid() == 0)):
            options.add_argument(flag)
        service = webdriver.chrome.service.Service(shutil.which("chromedriver"))
        cls.browser = cls.enterClassContext(webdriver.Chrome(options=options, service=service))

    def tearDown(self):
        """No script has failed, the security policy had nothing to stop, and no value became markup."""
        self.assertEqual([it for it in self.browser.get_log("browser") if it["source"] != "network"], [])
        self.assertEqual(self.browser.find_elements("css selector", "main img"), [])
        self.browser.get("about:blank")

    def open(self, port, view="overview"):
        self.browser.get(f"http://127.0.0.1:{port}/#{view}")

    def text(self, selector):
        """What is visible of it."""
        return " ".join(self.browser.execute_script(
            "const it = document.querySelector(arguments[0]); return it?.offsetParent ? it.innerText : ''",
            selector).split())

    def sees(self, selector, *texts):
        if not eventually(lambda: all(text in self.text(selector) for text in texts), 30, pause=0.1):
            self.fail(f"{selector} lacks {texts}: {self.text('main')[:2000]}")

    def click(self, selector, text):
        self.sees(selector, text)
        self.browser.find_element("css selector", selector).find_element(
            "xpath", f".//*[self::button or self::a][contains(., '{text}')]").click()

    def enter(self, selector, text):
        field = self.browser.find_element("css selector", selector)
        self.assertTrue(eventually(field.is_displayed, 30))
        field.clear()
        field.send_keys(text)

    def answers(self, line, reply):
        self.enter("#line", line + "\n")
        self.sees(".reply:last-child", reply)

    def rows(self, selector):
        """The texts of the cells, by the first of each row."""
        return {first: others for first, *others in self.browser.execute_script(
            "return [...document.querySelectorAll(arguments[0] + ' tbody tr')]"
            ".map(row => [...row.cells].map(it => it.innerText.trim()))", selector)}

    def press(self, selector, label, button=None):
        """A button in the row, or the button, whose name is exactly `label`."""
        def found():
            return self.browser.execute_script("""
                const [selector, label, button] = arguments;
                const name = [...document.querySelectorAll(selector + ' code')].find(it => it.textContent == label);
                return !button ? name?.closest('button')
                  : [...name?.closest('tr').querySelectorAll('button') ?? []].find(it => it.textContent == button);
                """, selector, label, button)

        self.assertTrue(eventually(found, 30), f"{label}: {self.text('main')[:2000]}")
        found().click()

    def confirm(self, label, answer="Delete"):
        self.assertTrue(eventually(lambda: self.text("#question code"), 30))
        self.assertEqual(self.browser.find_element("css selector", "#question code").get_attribute("textContent"), label)
        self.click("#confirm form", answer)

    def check_looks(self, name):
        """It fits the screen's width, and follows the system's colours."""
        for look, (width, scheme) in LOOKS.items():
            self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
                "width": width, "height": 940, "deviceScaleFactor": 1, "mobile": False})
            self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {
                "features": [{"name": "prefers-color-scheme", "value": scheme}]})
            if "GF_SCREENSHOTS" in os.environ:
                height = self.browser.execute_script("return document.documentElement.scrollHeight")
                picture = self.browser.execute_cdp_cmd("Page.captureScreenshot", {
                    "captureBeyondViewport": True,
                    "clip": {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}})
                Path(os.environ["GF_SCREENSHOTS"], f"{name}-{look}.png").write_bytes(base64.b64decode(picture["data"]))
            self.assertEqual(self.browser.execute_script(
                "return [document.documentElement.scrollWidth,"
                " parseInt(getComputedStyle(document.body).backgroundColor.slice(4)) < 128]"),
                [width, scheme == "dark"])


class OneNode(BrowserCase):
    def setUp(self):
        self.port = free_port()
        self.server = self.enterContext(start_server("--http-port", self.port, "--durability", "none"))
        self.call = self.enterContext(self.server.client()).call

    def test_the_overview_follows_the_server(self):
        self.call("SET", "a", "1")
        self.open(self.port)
        self.sees("#health", "Healthy", "A single node.")
        self.assertTrue(eventually(lambda: self.call("MGET", "a", "a", "a", "{a}b")
                                   and "Hit ratio 75%" in self.text("#charts"), 30))
        self.server.end()
        self.sees("#health", "No figures", "does not answer")
        self.server.restart("--http-port", self.port, "--durability", "none")
        self.sees("#health", "Healthy")

    def test_the_overview_tells_of_values_on_disk(self):
        self.server.end()
        self.server.restart("--http-port", self.port, "--durability", "none", "--cores", 1,
                            "--cold-size", "2mb", "--cold-eager", "yes")
        with self.server.client() as client:
            client.pipeline([("SET", key, "v" * 4000) for key in range(390)])
        self.open(self.port)
        self.sees("#facts", "390, 1.5", "94% full")
        self.sees("#charts", "Values on disk 1.5 MiB 390 keys, 94% full", "Reads from disk / s 0")
        self.assertNotRegex(self.text("#view-overview"), "nothing is on disk|Free disk|[bB]ackup")
        self.sees("#health", "Needs attention", "what cold-size can hold")
        with self.server.client() as client:
            client.call("CONFIG", "SET", "maxmemory", 15000)
        self.sees("#health", "The keys of values on disk take")

    def test_a_full_cache_is_full_and_healthy(self):
        self.server.end()
        self.server.restart("--http-port", self.port, "--durability", "none", *CACHE)
        self.open(self.port)
        client, numbers = self.enterContext(self.server.client(60)), itertools.count()
        self.assertTrue(eventually(
            lambda: ask(client, [("SETRANGE", next(numbers), 4000, "x") for _ in range(1000)])
            and re.search(r"(9[5-9]|10\d)% of 40 MiB .* Evictions / s [1-9]", self.text("#charts")), 60), self.text("#charts"))
        self.assertRegex(self.text("#nodes"), r"MiB · (9[5-9]|10\d)%")
        self.sees("#health", "Healthy")

    def test_measuring_is_no_read_from_disk(self):
        self.server.end()
        self.server.restart("--http-port", self.port, "--durability", "none", "--cold-size", "16mb", "--cold-eager", "yes")
        client = self.enterContext(self.server.client(60))
        ask(client, [("SET", f"page:{i}", "v" * 4000) for i in range(500)])
        self.assertTrue(eventually(lambda: info(client, "memory")["cold_keys"] == "500", 30))
        ask(client, [("CONFIG", "RESETSTAT")])
        self.open(self.port, "keys")
        self.sees("#key-list", "page:", "string")
        self.click("nav", "Hot")
        self.click("#find-big", "Sample")
        self.sees("#big", "on disk 4 KiB", "all 500 keys")
        self.click("nav", "Prefixes")
        self.sees("#prefix-tree", "page: 500", "1.9 MiB")
        self.assertEqual(info(client, "stats")["cold_reads"], "0")

    def test_the_tree_of_prefixes(self):
        self.call("MSET", *(it for i in range(30) for it in (f"app:user:{i}", "x" * 1000, f"app:cart/{i % 3}", "x")),
                  "app:", 1, "plain", 1)
        self.open(self.port, "prefixes")
        self.press("#prefix-tree", "app:")
        self.sees("#prefix-tree", "app:user:", "From all 35 keys")
        self.assertEqual([(name, cells[0]) for name, cells in self.rows("#prefix-tree").items() if name != "other keys"],
                         [("All keys", "35"), ("app:", "34"), ("app:user:", "30"), ("app:cart/", "3")])
        self.press("#prefix-tree", "app:cart/", "Delete")
        self.sees("#question", "About 3 keys in database 0")
        self.check_looks("delete")
        self.confirm("app:cart/", "Cancel")
        self.press("#prefix-tree", "app:user:", "Delete")
        self.confirm("app:user:")
        self.sees("#view-prefixes", "Deleted 30 keys", "From all 5 keys")
        self.check_looks("prefixes")
        self.assertEqual(self.call("DBSIZE"), resp.number(5))

    def test_odd_names_are_text_and_are_deleted_exactly(self):
        names = {MARKUP.encode(): MARKUP, b"'\"": "'\"", b"*": "*", b"?": "?", b"[a-z]": "[a-z]", b"a": "a", b"a ": "a ",
                 b"\\": r"\\", b"\xff": r"\xff", br"\xff": r"\\xff", "ÿ".encode(): "ÿ", b"\r\n\0\x1b": r"\r\n\x00\x1b",
                 "\u202e魚".encode(): r"\xe2\x80\xae魚", b"%41": "%41"}
        keys = {name + b":" + end for name in names for end in (b"1", b"2")}
        self.call("SELECT", 5)
        self.call("MSET", *(it for key in keys for it in (key, key)))
        self.open(self.port, "prefixes")
        self.enter("#prefixes-db", "5\n")
        for name, label in names.items():
            self.press("#prefix-tree", f"{label}:", "Keys")
            self.assertTrue(eventually(lambda: self.text("#key-list") == " ".join(
                f"{label}:1 string {label}:2 string 2 keys".split()), 30), self.text("#key-list"))
            self.press("#key-list", f"{label}:1")
            self.sees("#key h2", f"{label}:1")
            self.click("#key", "Delete")
            self.confirm(f"{label}:1")
            self.sees("#key-list", "1 key")
            keys.remove(name + b":1")
            self.assertEqual(set(resp.plain(self.call("KEYS", "*"))), keys)
            self.click("nav", "Prefixes")
            self.sees("#prefix-tree", f"From all {len(keys)} key")
            self.press("#prefix-tree", f"{label}:", "Delete")
            self.confirm(f"{label}:")
            keys.remove(name + b":2")
            self.sees("#prefix-tree", f"From all {len(keys)} key")
            self.assertEqual(set(resp.plain(self.call("KEYS", "*"))), keys)

    def test_the_overview_tells_of_a_feed(self):
        for line in "SET a,b string", "FEED.CREATE a,b", "SET key v", "CONFIG SET hints-max-size 10":
            self.call(*line.split())
        self.open(self.port)
        self.sees("#hints", "the feed a,b 1", "WRONGTYPE")
        self.sees("#health", "Needs attention", "of hints-max-size")

    def test_the_overview_tells_of_a_source(self):
        self.open(self.port)
        with start_source("redis-server", "--databases", 17) as source:
            call(source, "SET", "a", 1)
            self.call("CLIENT", "PAUSE", 1000000, "WRITE")
            order(self.server, "127.0.0.1", source.port)
            self.sees("#health", f"replica of 127.0.0.1:{source.port}: loading, 0 of 1 keys.")
            self.call("CLIENT", "UNPAUSE")
            self.sees("#health", "following, 0 B behind.")
            call(source, "MOVE", "a", 16)
            self.sees("#health", "stopped, 'MOVE a' has failed here")

    def test_the_page_is_small_and_its_own(self):
        self.open(self.port)
        self.sees("#health", "Healthy")
        loaded = self.browser.execute_script(
            "return performance.getEntries().filter(it => it.transferSize >= 0 && it.initiatorType != 'fetch')"
            ".map(it => [new URL(it.name).host, it.decodedBodySize])")
        self.assertEqual({host for host, _ in loaded}, {f"127.0.0.1:{self.port}"})
        self.assertLess(sum(size for _, size in loaded), 150_000)

    def test_signing_in_and_out(self):
        self.call("CONFIG", "SET", "requirepass", "pä:ss word")
        self.open(self.port)
        self.enter("#password", "wrong\n")
        self.sees("#failure", "wrong")
        self.check_looks("sign-in")
        self.enter("#password", "pä:ss word\n")
        self.sees("#health", "Healthy")
        self.assertEqual(self.browser.execute_script(
            "return [document.cookie, localStorage.length, sessionStorage.length, location.search]"), ["", 0, 0, ""])
        self.click("header", "Sign out")
        self.sees("#sign-in", "Password")

    def test_a_user_with_few_rights(self):
        self.call("MSET", "app:a", "mine", "other", "theirs")
        self.call("ACL", "SETUSER", "reader", "on", ">secret", "~app:*", "+@read")
        self.open(self.port)
        self.click("header", "Sign out")
        self.sees("#sign-in", "User")
        self.enter("#user", "reader")
        self.enter("#password", "secret\n")
        self.sees("#health", "NOPERM")
        self.click("nav", "Keys")
        self.click("#key-list", "app:a")
        self.sees("#key", "mine")
        self.click("#key-list", "other")
        self.sees("#failure", "NOPERM")
        self.click("nav", "Prefixes")
        self.sees("#prefix-tree", "From all 1 key.")
        self.press("#prefix-tree", "app:", "Delete")
        self.confirm("app:")
        self.sees("#failure", "NOPERM", "delkeys")
        self.click("nav", "Slow log")
        self.sees("#failure", "NOPERM", "slowlog")
        self.call("ACL", "SETUSER", "reader", "+slowlog")
        self.click("#slow-form", "Refresh")
        self.sees("#slow-list", "Only one node is shown: NOPERM")
        self.call("ACL", "DELUSER", "reader")
        self.sees("#sign-in", "User")

    def test_every_type_is_shown_as_text(self):
        writes = {"string": ["SETEX", 7200], "list": ["RPUSH"], "set": ["SADD"], "zset": ["ZADD", "1.5"],
                  "stream": ["XADD", "*", "field"], "hash": ["HSET", "field"]}
        for kind, (command, *words) in writes.items():
            self.call(command, f"my {kind}{MARKUP}", *words, f"魚 {MARKUP}")
        self.call("SET", b"raw/\xff\0", b"\xfe\x01")
        self.open(self.port, "keys")
        self.click("#key-list", r"raw/\xff\x00")
        self.sees("#key pre", r"\xfe\x01")
        for kind in writes:
            self.click("#key-list", f"my {kind}")
            self.sees("#key", f"my {kind}{MARKUP}", f"魚 {MARKUP}",
                      "expires in 2 h" if kind == "string" else "no expiry")
        self.check_looks("keys")

    def test_a_look_is_no_use_of_a_key(self):
        self.call("SET", "cold", "cod")
        self.call("RESTORE", "cold", 0, self.call("DUMP", "cold").value, "REPLACE", "IDLETIME", 7200)
        self.open(self.port, "keys")
        self.click("#key-list", "cold")
        self.sees("#key pre", "cod")
        self.assertGreater(resp.plain(self.call("OBJECT", "IDLETIME", "cold")), 3600)

    def test_arrays(self):
        self.call("ARMSET", "array", 7, "seven", 2 ** 64 - 2, "last")
        self.open(self.port, "keys")
        self.click("#key-list", "array")
        self.sees("#key", "seven", "18446744073709551614", "2 elements")

    def test_documents_and_bloom_filters(self):
        self.call("JSON.SET", "document", "$", '{"fish":"魚"}')
        self.call("BF.MADD", "filter", "a", "b")
        self.open(self.port, "keys")
        self.click("#key-list", "document")
        self.sees("#key pre", '"fish": "魚"')
        self.click("#key-list", "filter")
        self.sees("#key", "Capacity", "2 items")

    def test_sketches(self):
        self.call("CMS.INITBYDIM", "views", 321, 2)
        self.call("TOPK.RESERVE", "pages", 3)
        self.call("TOPK.ADD", "pages", "herring")
        self.open(self.port, "keys")
        self.click("#key-list", "views")
        self.sees("#key", "width", "321")
        self.click("#key-list", "pages")
        self.sees("#key", "herring")

    def test_vector_sets(self):
        self.call("VADD", "vectors", "VALUES", 2, 1, 0, "herring")
        self.open(self.port, "keys")
        self.click("#key-list", "vectors")
        self.sees("#key", "int8", "herring", "1 element")

    def test_long_values_and_lists_come_in_pages(self):
        self.call("SELECT", 3)
        self.call("MSET", *(word for i in range(1000) for word in (f"key:{i}", i)))
        self.call("SET", "long:text", "魚" * 6000 + "item100")
        for i in range(101):
            self.call("RPUSH", "long:list", f"item{i}")
            self.call("ZADD", "long:zset", i, f"item{i}")
            self.call("XADD", "long:stream", "*", "field", f"item{100 - i}")
        self.open(self.port, "keys")
        self.enter("#keys-db", "3\n")
        self.sees("#key-list", "more to search")
        self.enter("#pattern", "long:*\n")
        self.assertTrue(eventually(lambda: self.text("#key-list .pages") == "4 keys", 30))
        for key in ("long:text", "long:list", "long:zset", "long:stream"):
            self.click("#key-list", key)
            self.sees("#key", key)
            self.assertNotRegex(self.text("#key"), r"item100|\\x")
            self.click("#key", "Next")
            self.sees("#key", "item100")
            self.assertNotRegex(self.text("#key"), r"item99|Next|\\x")

    def test_indexes_with_their_failures(self):
        self.open(self.port, "indexes")
        self.sees("#index-list", "No index")
        self.call(*"FT.CREATE books PREFIX 1 book: SCHEMA title TEXT year NUMERIC".split())
        self.call("FT.CREATE", MARKUP.encode() + b"\xff", *"PREFIX 1 film: SCHEMA title TEXT".split())
        for key, year in ("book:1", 1952), ("book:2", 1851), (f"book:{MARKUP}", "soon"):
            self.call("HSET", key, "title", "the sea", "year", year)
        self.click("#indexes-form", "Refresh")
        self.sees("#index-list", "books up to date 2", f"B 0 0 1 book:{MARKUP} Invalid numeric", f"{MARKUP}\\xff up to date 0")
        self.check_looks("indexes")
        self.call("ACL", "SETUSER", "default", "resetkeys", "~book:1")
        self.click("#indexes-form", "Refresh")
        self.sees("#index-list", "books up to date 1 0 B")
        self.assertNotIn("Invalid", self.text("#index-list"))
        self.call("ACL", "SETUSER", "default", "-ft.info")
        self.click("#indexes-form", "Refresh")
        self.sees("#index-list", "books no rights – –", "NOPERM")
        self.call("ACL", "SETUSER", "default", "-ft._list")
        self.click("#indexes-form", "Refresh")
        self.sees("#failure", "NOPERM")

    def test_the_backlog_of_an_index_that_lacks_memory(self):
        self.call(*"FT.CREATE books SCHEMA title TEXT".split())
        self.call("FT.SEARCH", "books", "*")
        for line in "MULTI", *(f"HSET book:{n} title sea" for n in range(7)), "CONFIG SET maxmemory 1", "EXEC":
            self.call(*line.split())
        self.open(self.port, "indexes")
        self.sees("#index-list", "books building", "B 7 0 0")

    def test_two_thousand_indexes(self):
        self.server.end()
        self.server.restart("--http-port", self.port, "--durability", "none", "--search-indexes", "".join(
            f"index i{n:04} PREFIX 1 {n}: SCHEMA n NUMERIC;" for n in range(2000)))
        call(self.server, "HSET", "1234:bad", "n", "x")
        self.open(self.port, "indexes")
        self.click("#index-list", "Next")
        self.sees("#index-list", "i0099", "51 to 100 of 2,000 indexes")
        self.assertIn(b"ft.info:calls=100,", call(self.server, "INFO", "commandstats").value)
        Select(self.browser.find_element("id", "indexes-order")).select_by_visible_text("failures")
        self.sees("#index-list tbody tr", "i1234", "1234:bad")
        self.enter("#indexes-filter", "i199\n")
        self.sees("#index-list", "i1999", "1 to 10 of 10 indexes")

    def test_the_overview_tells_of_an_index_that_is_left_out(self):
        mock = self.enterContext(contextlib.closing(Mock()))
        mock.begin(self.server)
        mock.apply("FT._CREATEIFNX maps SCHEMA area GEOSHAPE")
        self.open(self.port)
        self.sees("#health", "1 failure in following", "'FT.CREATE maps' is left out: GEOSHAPE")

    def test_hot_and_big_keys(self):
        self.call("MSET", "small", "x", f"big {MARKUP}", "x" * 100_000)
        self.open(self.port, "top")
        self.click("#find-big", "Sample")
        self.sees("#big tbody tr", f"big {MARKUP}", "KiB")
        self.click("#find-hot", "Sample")
        self.assertTrue(eventually(lambda: self.call("SET", 'a "hot" 魚', b"\xff") and self.call("TTL", 'a "hot" 魚')
                                   and self.call("GET", "small") and "In 3 seconds" in self.text("#hot"), 30))
        self.sees("#hot tbody tr", 'a "hot" 魚')
        self.check_looks("top")
        self.assertIsNone(resp.plain(self.call("HOTKEYS", "GET")))

    def test_a_running_survey_is_left_alone(self):
        self.call("HOTKEYS", "START", "METRICS", 1, "CPU")
        self.open(self.port, "top")
        self.click("#find-hot", "Sample")
        self.sees("#failure", "hotkey tracking session already in progress")
        self.assertEqual(resp.plain(self.call("HOTKEYS", "GET"))[0][:2], [b"tracking-active", 1])

    def test_clients_and_the_slow_log(self):
        self.call("CLIENT", "SETNAME", "<img/src=x>")
        self.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        self.call("SET", "slow", MARKUP)
        self.open(self.port, "slow")
        self.sees("#slow-list", f"SET slow {MARKUP}")
        self.check_looks("slow")
        self.click("nav", "Clients")
        self.enter("#clients-filter", "img\n")
        self.sees("#client-list", "<img/src=x>", "1 of 1 client")
        self.check_looks("clients")

    def test_the_command_line(self):
        self.open(self.port, "shell")
        self.answers(r'''RPUSH list "a b\xff" 'it\'s' "" .. OK à''', "(integer) 6")
        self.assertEqual(resp.plain(self.call("LRANGE", "list", 0, -1)),
                         [b"a b\xff", b"it's", b"", b"..", b"OK", "à".encode()])
        self.answers("LRANGE list 0 -1", r'''1) a b\xff 2) it's 3) "" 4) .. 5) OK 6) à''')
        self.answers("INCRBY n 9007199254740993", "(integer) 9007199254740993")
        self.answers(webdriver.Keys.UP, "(integer) 18014398509481986")
        self.answers("GET list", "(error) WRONGTYPE")
        self.answers('GET "open', "A quote is not closed")
        self.answers(f'ECHO "{MARKUP}"', MARKUP)
        self.check_looks("shell")
        self.answers("SELECT 1", "OK")
        self.answers("GET n", "(nil)")
        self.enter("#line", "FLUSHALL\n")
        self.confirm("FLUSHALL", "Cancel")
        self.sees(".reply:last-child", "(not run)")
        self.enter("#shell-db", "99")
        self.answers("DEL n", "out of range")
        self.assertEqual(self.call("DBSIZE"), resp.number(2))


class Trees(BrowserCase):
    def test_a_reader_sees_paths_locks_and_leases(self):
        def rev(command, *words):
            return resp.plain(call(server, "REV." + command, "app", *words))

        port = free_port()
        server = self.enterContext(start_server("--http-port", port))
        for i in range(21):
            revision = rev("SET", f"/config/魚{i:02}", MARKUP)
        holder, *waiters = (rev("LEASE", "GRANT", 2 * 86400_000) for _ in range(7))
        token = rev("LOCK", "/locks/report", "LEASE", holder, "VALUE", "ann")
        for lease in waiters:
            rev("LOCK", "/locks/report", "LEASE", lease, "QUEUE")
        call(server, "ACL", "SETUSER", "reader", "on", ">secret", "%R~app", "+@read")
        call(server, "CONFIG", "SET", "requirepass", "other")
        self.open(port, "keys")
        self.enter("#user", "reader")
        self.enter("#password", "secret\n")
        self.click("#key-list", "app")
        self.sees("#key", f"revision {token}", "of 32 MiB", "22 paths", f"/config/魚19 {MARKUP}",
                  f"/locks/report {holder} ann {token} {waiters[0]}", "and 1 more", "7 leases", f"{holder} 2 d 2 d 1")
        self.enter("#key input", "/none\n")
        self.sees("#key", "No paths.")
        self.enter("#key input", "/config/魚\n")
        self.click("#key", "Next")
        self.sees("#key table", f"/config/魚20 {MARKUP} {revision}")
        self.assertNotRegex(self.text("#key table"), "魚19|/locks")
        self.check_looks("tree")


@contextlib.contextmanager
def traffic(node):
    """Writes, reads and errors through this node, on keys of all nodes."""
    def send():
        with node.client(60) as client:
            for i in itertools.count():
                client.call("SET", f"busy{i % 500}", "x" * 1000)
                client.pipeline([("GET", f"busy{(i * j) % 520}") for j in range(10)] + [("GET",)] * (i % 10 == 0))
                if done.wait(0.02):
                    return

    done = threading.Event()
    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


# Replaces two replies by those of 30 nodes. Each has 1,000 requests a second; one is down, one full and one old.
THIRTY_NODES = r"""
const names = Array.from({length: 30}, (_, i) => `gofish-${i}.gofish.production.svc:6379`);
const running = names.filter((_, i) => i != 4);
let second = 0;
window.copies = [`copy:partition=1,from=${names[1]},to=${names[4]}`, `copy:partition=2,from=${names[2]},to=${names[3]}`];
const texts = {
  STATUS: () => ['map:version=9,partitions=300,copies=3',
    ...names.map((name, i) => `node:name=${name},partitions=10,drained=${+(i == 7)},down=${+(i == 4)},full=${+(i == 9)},copies=30`),
    ...copies,
    ...running.map(name => `report:name=${name},leased=1,keys=123456,copy_entries=5,copy_entries_goal=20,lag_ms=2`)],
  FIGURES: () => (second++, running.filter(name => name != names[12]).map((name, i) =>
    `figures:node=${name},run_id=a,uptime_usec=${second}000000,clients=9,requests=${second}000,commands=${second}000,`
    + `errors=${i == 2 ? 5 * second : 0},hits=${second}00,misses=${second},input_bytes=${second}00000,output_bytes=0,`
    + `used_memory=${2 ** 30},maxmemory=${2 ** 31},free_disk=${(50 - i) * 2 ** 30},backup_age_sec=${7200 + 9000 * i},`
    + `reply_usec=160/${second}000+${i == 0 ? 20480 : 160 + i}/${i == 0 ? 500 * second : 1}`)),
};
const real = fetch;
window.fetch = async (path, options) => {
  const text = texts[JSON.parse(options.body)[0][1]]?.().join('\r\n');
  return text ? new Response(`$${text.length}\r\n${text}\r\n`) : real(path, options);
};
"""


class Clusters(BrowserCase):
    def row(self, node):
        """The cells of that node, by heading."""
        return self.browser.execute_script(
            "const [head, ...rows] = [...document.querySelectorAll('#nodes tr')].map(it => [...it.cells].map(it => it.innerText));"
            "const row = rows.find(it => it[0].split(' ')[0] == arguments[0]) ?? [];"
            "return Object.fromEntries(row.map((it, i) => [head[i], it]))", node.name)

    def sees_row(self, node, holds):
        if not eventually(lambda: self.row(node) and holds(self.row(node)), 30, pause=0.1):
            self.fail(f"{self.row(node)}: {self.text('main')[:2000]}")

    def check_figures(self, own, other, name):
        """The page is open on `own`. The clients and the backup are with `other`."""
        other.call("ARCHIVE", "STORED", int(1000 * (time.time() - 7200)))
        with traffic(other):
            self.sees_row(other, lambda it: it["Latency"].endswith("s") and it["Errors / s"] not in "0–")
            self.sees_row(other, lambda it: it["Backup"] == "2 h" and "iB" in it["Memory"] and "iB" in it["Free disk"])
            self.sees_row(other, lambda it: "iB" in it["Room"])
            self.sees("#charts", "median", f"most on {other.name}", "Age of the backup 2 h", "least, on")
            self.assertRegex(self.text(".chart .plot"), r"^\S+ \S+ 0( \d\d:\d\d:\d\d){3}$")
            time.sleep(float(os.environ.get("GF_SCREENSHOT_SECONDS", 0)))
            self.check_looks(name)
            Select(self.browser.find_element("css selector", "#scope")).select_by_value(own.name)
            self.sees("#charts", "no request on data", "none since the start")
        self.browser.execute_script("document.querySelector('#nodes button').click()")
        self.assertEqual(self.browser.find_element("css selector", "#scope").get_attribute("value"),
                         self.text("#nodes button").split()[0])
        Select(self.browser.find_element("css selector", "#scope")).select_by_value("")

    def check_a_hung_node(self, node):
        """The election timeout is long, so only the missing figures tell of it."""
        node.pause()
        self.sees("#health", f"{node.name} is silent")
        self.sees("#coverage", "Only 2 of 3 nodes")
        self.sees_row(node, lambda it: it["Requests / s"] == "–")
        node.resume()
        self.sees("#health", "Healthy")

    def check_all_nodes(self, own, other, key):
        """Only `other` sees the commands on `key`."""
        client = self.enterContext(other.client(60))
        ask(client, [("MSET", *(it for i in range(first, first + 1000)
                                for it in (f"{{one}}:{i}" if i % 4 == 0 else f"all:{i}", i)))
                     for first in range(0, 40_000, 1000)])
        self.open(own.http_port, "prefixes")
        self.sees("#prefix-tree", "Estimates from a random")
        for prefix, keys_count in ("{one}:", 10_000), ("all:", 30_000):
            estimate = self.rows("#prefix-tree")[prefix][0]
            self.assertAlmostEqual(int(estimate.removeprefix("≈ ").replace(",", "")), keys_count, delta=2000)
        self.click("#prefix-tree", "Sample more")
        self.sees("#prefix-tree", "From all 40,000 keys", "{one}: 10,000")
        self.press("#prefix-tree", "all:", "Delete")
        self.confirm("all:")
        self.sees("#view-prefixes", "Deleted 30,000 keys", "From all 10,000 keys")
        self.click("nav", "Hot")
        self.click("#find-hot", "Sample")
        self.assertTrue(eventually(lambda: ask(client, [("READONLY",), ("GET", key), ("GET", key), ("GET", "other")])
                                   and self.text("#hot .pages"), 30))
        self.sees("#hot tbody tr", f"{key} {other.name} 67%")
        ask(client, [("CONFIG", "SET", "slowlog-log-slower-than", 0)])
        self.assertTrue(eventually(lambda: "onerror" in repr(client.pipeline([("ECHO", MARKUP), ("SLOWLOG", "GET")])[1]), 30))
        ask(client, [("CONFIG", "SET", "slowlog-log-slower-than", -1)])
        self.click("nav", "Slow log")
        self.assertTrue(eventually(lambda: other.name in self.rows("#slow-list").get(f"ECHO {MARKUP}", []), 30))
        other.kill()
        self.click("#slow-form", "Refresh")
        self.sees("#slow-list", f"{other.name} is left out")
        self.assertTrue(eventually(lambda: own.call("DBSIZE").kind == ":", 60))
        self.click("nav", "Hot")
        self.click("#find-hot", "Sample")
        self.sees("#hot", f"{other.name} is left out", "on 2 nodes")

    def test_all_nodes_with_one_leader(self):
        with Cluster(start=False) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_ready()
            self.check_all_nodes(*cluster.others(cluster.wait_leader()), "hot")

    def test_all_nodes_of_a_spread_cache(self):
        with Spread(partitions=16, start=False) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_settled()
            self.check_all_nodes(cluster[0], cluster[1], cluster.key_on(cluster[1]))

    def test_the_figures_with_one_leader(self):
        with Cluster(start=False, election_ms=4000, secret=True) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_ready()
            own, other = (node for node in cluster if node is not cluster.wait_leader())
            self.open(own.http_port)
            self.check_figures(own, other, "one-leader")
            self.check_a_hung_node(other)
            own.pause()
            self.sees("#health", "No figures", "does not answer")
            own.resume()

    def test_the_figures_of_a_spread_cluster(self):
        with Spread(copies_count=3, partitions=16, start=False, election_ms=4000) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_settled()
            self.open(cluster[0].http_port)
            self.check_figures(cluster[0], cluster[1], "figures")
            self.check_a_hung_node(cluster[1])

    def test_thirty_nodes(self):
        with Spread(partitions=16, start=False) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_settled()
            self.open(cluster[0].http_port)
            self.sees("#health", "Healthy")
            self.browser.execute_script(THIRTY_NODES)
            name = "gofish-{}.gofish.production.svc:6379".format
            self.sees("#charts", "Requests / s 28,000", "percentile 20.5 ms median 160 µs", f"5 most on {name(2)}",
                      "28 GiB 50% of 56 GiB", f"23 GiB least, on {name(29)}", "backup 2 h")
            self.sees("#coverage", "Only 28 of 30 nodes")
            self.sees("#health", f"{name(4)} is down", f"{name(12)} sends no figures")
            self.sees("#moves", f"Drain of {name(7)}: other moves come first", f"to {name(4)}: {name(4)} is down",
                      "5 of 20 entries")
            self.check_looks("thirty")
            self.browser.execute_script("window.copies = []")
            self.sees("#moves", f"Drain of {name(7)}: the map's leader does not say why")
            self.browser.execute_script("window.copies = arguments[0]", [
                f"wait:what=drain,name={name(7)},partition=-1,why={name(9)} has no room", "short:partition=3,copies=2",
                "wait:what=repair,name=,partition=-1,why=over a third",
                f"wait:what=move,name={name(4)},partition=5,why={name(4)} is down"])
            self.sees("#moves", f"Drain of {name(7)}: {name(9)} has no room", "Repair: over a third",
                      f"Move of partition 5 to {name(4)}: {name(4)} is down")

    def test_the_nodes_of_a_cache_fit_while_one_is_down(self):
        with Spread("--cache", "64mb", "--cold-size", "256mb", partitions=16, start=False) as cluster:
            add_http_ports(cluster)
            cluster[2].options += "--maxmemory", 0
            cluster.start()
            cluster.wait_settled()
            self.open(cluster[0].http_port)
            self.sees("#health", "Needs attention", f"{cluster[2].name} has no memory limit")
            with traffic(cluster[0]):
                self.sees_row(cluster[0], lambda it: it["Latency"].endswith("s"))
                cluster[1].kill()
                self.sees_row(cluster[1], lambda it: it["State"] == "down")
                self.check_looks("cache-down")
                self.assertEqual(self.browser.execute_script(
                    "const it = document.querySelector('#nodes .scroll'); return it.scrollWidth - it.clientWidth"), 0)

    def test_one_leader(self):
        with Cluster(start=False) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_ready()
            self.open(cluster[0].http_port)
            self.sees("#health", "Healthy", f"{cluster.wait_leader().name} has led")
            cluster[1].kill()
            self.sees("#health", "Needs attention", f"{cluster[1].name} has been down")
            cluster[2].kill()
            self.sees("#health", "Unhealthy", "no leader")
            self.browser.refresh()
            self.sees("#health", "Unhealthy", "no leader")
            self.check_looks("no-leader")

    def test_spread(self):
        with Spread("--cluster-enabled", "yes", copies_count=3, partitions=16, start=False) as cluster:
            add_http_ports(cluster)
            cluster.start()
            cluster.wait_settled()
            self.open(cluster[0].http_port)
            self.sees("#health", "Healthy", "16 partitions on 3 nodes, with 3 copies each", "3 voters are well, and 1 more may fail")
            self.sees("#nodes", "0 ms")
            self.click("nav", "Command")
            for i in range(6):
                self.answers(f"INCRBY key{i} {i}", f"(integer) {i}")
            self.click("nav", "Keys")
            self.sees("#key-list", *(f"key{i} string" for i in range(6)))
            self.click("nav", "Overview")
            cluster[1].kill()
            self.sees("#health", "Needs attention", f"{cluster[1].name} is down", "short of copies", "no more may fail")
            self.assertLessEqual(self.text("#health").count("voters are well"), 1)
            self.sees("#moves", f"Repair: {cluster[1].name} may return")
            self.check_looks("spread")
            cluster[2].kill()
            self.sees("#health", "Unhealthy")


if __name__ == "__main__":
    run()
