#!/usr/bin/python3
"""tools/tidy, checked: it finds every mistake it promises to find, and accepts what is right.

Each case is a small tree with one thing changed. The good tree has no error at all, so whatever is
reported comes from the change.
"""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TIDY = Path(__file__).resolve().parent.parent.parent / "tools" / "tidy"

GOOD = {
    "CMakeLists.txt": "set(GF_USES_core)\nset(GF_USES_modules core protocol)\n"
                      "set(GF_USES_protocol core)\n",
    "core/CMakeLists.txt": "gf_library(core\n  thing.c thing_uring.c\n)\n",
    "core/thing.h": "/* A thing. */\n#pragma once\n#include <stdint.h>\n\n"
                    "uint32_t gf_thing_count(void);\n",
    "core/thing.c": "/* Things, counted. */\n#include \"core/thing.h\"\n\n"
                    "static const char *const names[] = {\"a\", \"malloc(1) // no\"};\n\n"
                    "uint32_t gf_thing_count(void)\n{\n"
                    "    static const uint32_t sizes[] = {1, 2};\n\n"
                    "    return sizes[0] + (uint32_t)names[0][0];\n}\n",
    "core/thing_uring.c": "/* Things of one kind. */\n#include \"core/thing.h\"\n",
    "modules/CMakeLists.txt": "gf_library(modules\n  strings.c\n)\n",
    "modules/strings.c": "/* Strings. */\n#include \"core/thing.h\"\n\n"
                         "const struct gf_module gf_strings_module = {.name = \"strings\"};\n",
}


def tidy(changes, *options):
    """What tidy prints about the good tree with these files changed (None removes one)."""
    with tempfile.TemporaryDirectory() as folder:
        for path, text in {**GOOD, **changes}.items():
            if text is not None:
                file = Path(folder) / path
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text, encoding="utf-8")
        run = subprocess.run([sys.executable, str(TIDY), "--root", folder, *options],
                             capture_output=True, text=True, timeout=60, check=False)
    return run.returncode, run.stdout


def fixed(text):
    """What --fix makes of core/thing.h, and what is then still wrong."""
    with tempfile.TemporaryDirectory() as folder:
        for path, content in {**GOOD, "core/thing.h": text + GOOD["core/thing.h"]}.items():
            (Path(folder) / path).parent.mkdir(parents=True, exist_ok=True)
            (Path(folder) / path).write_text(content, encoding="utf-8")
        run = subprocess.run([sys.executable, str(TIDY), "--root", folder, "--fix"], timeout=60,
                             capture_output=True, text=True, check=False)
        return (Path(folder) / "core/thing.h").read_text(encoding="utf-8"), run.stdout


def thing(addition):
    return {"core/thing.c": GOOD["core/thing.c"] + addition}


def function(body):
    return thing("\nuint32_t other(void);\nuint32_t other(void)\n{\n" + body + "}\n")


def words(count):
    return " ".join(["word"] * count) + "\n"


PAGE = "docs/" "a.md"   # in two pieces, because this tree has no such page
FULL_MANUAL = {f"docs/{number}.md": words(2000) for number in range(18)}

# Two rooms: log/ is above partitions/, and calls it. Only the picture is missing, which --fix draws.
HOUSE = {
    "shards/CMakeLists.txt": "gf_library(shards storage/log/high.c base/partitions/low.c)\n",
    "shards/README.md": "`worker.h`\n<!-- rooms -->\n<!-- /rooms -->\n",
    "shards/worker.h": '#pragma once\n#include "shards/storage/log/high.h"\n'
                       '#include "shards/base/partitions/low.h"\n'
                       "struct gf_worker {\n    struct gf_high high;\n    struct gf_high *far;\n"
                       "    int plain;\n};\n"
                       "static inline struct gf_worker *gf_worker_of(void)\n{\n}\n"
                       "static inline void gf_worker_stop(void)\n{\n}\n",
    "shards/storage/log/README.md": "`high`\n",
    "shards/storage/log/high.h": "#define GF_HIGH(x) (x)\nstruct gf_high {\n    int count;\n};\n",
    "shards/storage/log/high.c": '#include "shards/storage/log/high.h"\nconst int gf_highs[2] = {1, 2};\n'
                                 "char *gf_high(int a,\n    void (*b)(int))\n{\n    gf_low();\n}\n",
    "shards/base/partitions/README.md": "`low.h` `low.c`\n",
    "shards/base/partitions/low.h": "struct gf_high; /* gf_high() */\n",
    "shards/base/partitions/low.c": '#include "shards/worker.h"\nvoid gf_low(void)\n{\n    gf_worker_of();\n}\n',
}


def low(old, new):
    return {"shards/base/partitions/low.c": HOUSE["shards/base/partitions/low.c"].replace(old, new)}


def low_does(statement):
    return low("gf_worker_of()", f"struct gf_worker *it; {statement}")


# the one error -> the change to HOUSE that causes it
BAD_ROOMS = {
    "low.c:4: error: gf_high:": low("gf_worker_of", "gf_high"),
    "low.c:4: error: GF_HIGH:": low("gf_worker_of", "GF_HIGH"),
    "low.c:4: error: gf_highs:": low("of()", "of(gf_highs)"),
    "low.c:4: error: gf_worker_stop:": low("gf_worker_of", "gf_worker_stop"),
    "low.c:2: error: #include": low("void gf", '#include "shards/storage/log/high.h"\nvoid gf'),
    "low.h:1: error: #include": {"shards/base/partitions/low.h": '#include "shards/worker.h"\n'},
    "does not name `low.c`": {"shards/base/partitions/README.md": "`low.h`\n"},
    "there is no shards/base/partitions/README.md": {"shards/base/partitions/README.md": None},
    "attic/ is not in the table": {"shards/attic/README.md": "An attic.\n"},
    "base/ is not in the table": {"shards/base/README.md": "A wing has no files.\n"},
    "no current picture": {"shards/README.md": "`worker.h`\n"},
}

# rule -> changes that must be reported as that rule, and nothing else
def asking(ceiling, text):
    """A tree with this ceiling, and this text in a source of shards/."""
    return {"tools/layouts.py": f"CEILING = {ceiling}\n",
            "shards/CMakeLists.txt": "gf_library(shards main.c)\n", "shards/README.md": "`main`\n",
            "shards/main.c": text}


def in_function(statements):
    return "void f(void)\n{\n" + "".join(f"    {it}\n" for it in statements) + "}\n"


QUESTIONS = [
    "if (worker->directory)", "a = !conn->worker->directory;", "a = directory ? 1 : 0;",
    "a = b && gf_session_of(x)->worker->directory;", "use(worker->directory != NULL);",
    "a = worker->durable.serving || b;", "if (!serving)", "if (!server->identity)",
    "if (worker->spread)", "use(gf_view_is_cluster(view));", "a = charter.seats_count > 0;",
    "return membership->is_spread;", "use(gf_identity_is_spread(server));",
    "a = settings->cluster_leaders == GF_LEADERS_ONE;", "a = settings->peers[0];",
    "a = worker->directory && gf_view_is_cluster(view); /* one line */",
]
NO_QUESTIONS = [
    "use(worker->directory);", "if (worker->directory->is_settled)", "a = worker->directory;",
    "if (gf_serving_has(worker->durable.serving, id))", "if (waiting->serving)",
    "/* if (worker->directory) */", "membership->is_spread = true;", "bool is_spread;",
]

BAD = {
    "layouts": [asking(1, in_function(QUESTIONS[:2])), asking(3, in_function(QUESTIONS[:2]))],
    "text": [
        thing("int a(void);\t\n"), thing("int a(void); \n"), thing("int a(void);"),
        thing("/* " + "long " * 20 + "*/\n"), {"tools/some.py": "a = 1 \n"},
    ],
    "todo": [
        thing("/* FIX" "ME: soon */\n"), thing("/* TODO later */\n"), thing("/* TODO(me): x */\n"),
    ],
    "comment": [
        thing("/* */\n"), thing("/*\n *\n */\n"), thing("// a remark\n"),
        thing("/* gf_thing_count - */\n"),
    ],
    "function-length": [function("    (void)0;\n" * 71)],
    "file-length": [
        {"core/thing.h": GOOD["core/thing.h"] + "int a(void);\n" * 250},
        thing("int a(void);\n" * 800),
    ],
    "file-name": [
        {"core/thing_util.h": "int a(void);\n",
         "core/thing_uring.c": "/* x */\n#include \"core/thing_util.h\"\n"},
    ],
    "listed": [
        {"core/thing_epoll.c": "/* Forgotten. */\n#include \"core/thing.h\"\n"},
        {"test/CMakeLists.txt": "gf_test(modules)\n", "test/core/thing_test.c": "/* T. */\n"},
    ],
    "header": [
        {"core/thing_uring.c": "/* Nobody's. */\n"},
    ],
    "dead-header": [{"core/lonely.h": "/* Never used. */\n#pragma once\n"}],
    "self-contained": [{"core/thing.h": "#pragma once\nuint32_t gf_thing_count(void);\n"}],
    "layer": [
        {"core/thing_uring.c": "#include \"core/thing.h\"\n#include \"modules/module.h\"\n"},
    ],
    "rooms": [HOUSE],
    "include": [
        {"core/thing_uring.c": "#include \"thing.h\"\n#include \"core/thing.h\"\n"},
        {"core/thing_uring.c": GOOD["core/thing_uring.c"] + "#include \"../core/thing.h\"\n"},
        {"core/thing_uring.c": GOOD["core/thing_uring.c"] + "#include <liburing.h>\n"},
        {"core/thing.c": "#include <stdint.h>\n#include \"core/thing.h\"\n"},
    ],
    "banned": [
        function("    return malloc(1) != 0;\n"), function("    free(0);\n"),
        function("    assert(1);\n"), function("    strtok(0, 0);\n"),
        function("    sprintf(0, 0);\n"), function("    return atoi(\"1\");\n"),
        function("    return rand();\n"), function("    return random ();\n"),
    ],
    "seam": [
        function("    return time(0);\n"), function("    clock_gettime(0, 0);\n"),
        function("    return socket(1, 2, 3);\n"), function("    return open(\"a\", 0);\n"),
        function("    pthread_create(0, 0, 0, 0);\n"), function("    getrandom(0, 0, 0);\n"),
    ],
    "determinism": [
        {"modules/strings.c": GOOD["modules/strings.c"].replace("core/thing.h", "core/driver.h"),
         "core/driver.h": "/* Used by modules. */\n#pragma once\n"},
        {"modules/strings.c": "/* S. */\n#include <time.h>\n" + GOOD["modules/strings.c"]},
        {"modules/strings.c": GOOD["modules/strings.c"] + "int gf_core_now_ms(void);\n"},
    ],
    "mutable": [
        thing("static int last;\n"), thing("int last = 1;\n"), thing("static char text[8];\n"),
        thing("static const char *name;\n"), thing("static const char *names[] = {\"a\"};\n"),
        thing("static void (*hook)(int);\n"), thing("static struct thing {int a;} one;\n"),
        function("    static int calls;\n    return calls++;\n"),
        function("    static const char *name = \"a\";\n    return name != 0;\n"),
        thing("static _Thread_local int here;\n"),
    ],
    "page": [{"README.md": "Read `core/thing.h`, then `core/gone.h`.\n"}],
    "link": [
        {"README.md": "[Gone](core/gone.h)\n"}, {"README.md": "# Here\n[There](#there)\n"},
        {"README.md": "[A](guide.md#a)\n", "guide.md": "```\n# a\n```\n"},
        thing(f"/* See {PAGE}. */\n"), {**thing(f"/* See {PAGE}#b. */\n"), PAGE: "# A\n"},
    ],
    "words": [
        {PAGE: words(2001)}, {PAGE: f"| a | {words(31)}"}, {"CHANGES.md": "## 1.0\n" + words(600)},
        {**FULL_MANUAL, PAGE: words(1)},
    ],
    "allow": [
        thing("/* tidy: allow mutable */\n"), thing("/* tidy: allow mutable - not needed */\n"),
        thing("/* tidy: allow everything - why not */\n"),
    ],
}

# What must not be reported: near misses.
FINE = [
    {},
    thing("/* TODO(12): count the others, too. */\n"),
    thing("struct thing {\n    int a;\n};\nenum kind { GF_A, GF_B };\ntypedef int number;\n"),
    thing("extern int elsewhere;\n_Static_assert(1, \"one = 1\");\n"),
    thing("static const struct {\n    int a;\n} rows[] = {{1}, {2}};\n"),
    thing("static void (*const hooks[])(int) = {0};\n"),
    thing("void take(void (*done)(int), int count);\n"),
    function("    struct type *t = 0;\n    t->free(t);\n    return x.assert(1) + mytime(0);\n"),
    function("    (void)0;\n" * 70),
    thing("static int last; /* tidy: allow mutable - written before any thread starts */\n"),
    thing("/* tidy: allow mutable - written before any thread starts */\nstatic int last;\n"),
    thing("/* clang-format off */\nint a(void);" + " " * 80 + "/* a row */\n/* clang-format on */\n"),
    {"README.md": "`core/thing.c`, `core/`, `core/<name>.c`, `test_<core>`, core/gone.h\n"},
    {"README.md": f"[A]({PAGE}#the-set-command) [B](core/) `[c](d)` [E](https://example.org/e)\n",
     PAGE: "## The `SET` command?\n[Up](../README.md)\n"},
    {PAGE: f"```\n{words(9)}```\n<!-- a -->\n* - [one](a.md)\n{words(1999)}", "docs/options.md": words(2001)},
    {PAGE: f"| a | {words(30)}", "CHANGES.md": f"## 2.0\n{words(599)}## 1.0\n{words(599)}"},
    FULL_MANUAL,
    {"core/thing.def": "/* Rows. */\n#define ROWS(X) X(" + "1, " * 40 + "1)\n"},
    {"test/CMakeLists.txt": "gf_test(core)\n", "test/core/thing_test.c": "/* T. */\n"},
    {"test/CMakeLists.txt": "gf_test(core/in)\n", "test/core/in/thing_test.c": "/* T. */\n"},
]


class TidyTest(unittest.TestCase):
    def test_every_mistake_is_found(self):
        for rule, cases in BAD.items():
            for changes in cases:
                with self.subTest(rule=rule, changes=changes):
                    code, output = tidy(changes)
                    self.assertEqual(code, 1)
                    for line in output.splitlines():
                        self.assertRegex(line, r"^\S+:\d+: error: .* \[%s\]$" % rule)

    def test_what_is_right_is_accepted(self):
        for changes in FINE:
            with self.subTest(changes=changes):
                self.assertEqual(tidy(changes), (0, ""))

    def test_wide_comments_are_wrapped(self):
        wide = "word " * 20
        for text, wanted in {
            f"/* {wide}one two\n * three. */\n": f"/* {'word ' * 18}word\n * word one two three. */\n",
            f"/* {'word ' * 18}end. */\n/* x */\n": f"/* {'word ' * 18}end. */\n/* x */\n",
            f"/* {'word ' * 19}end. */\n": f"/* {'word ' * 18}word\n * end. */\n",
            f"/* a\n * name   {'word ' * 19}\n *        more\n */\n".replace(" \n", "\n"):
                f"/* a\n * name   {'word ' * 17}word\n *        word more\n */\n",
        }.items():
            with self.subTest(text=text):
                result, errors = fixed(text)
                self.assertEqual(errors, "")
                self.assertEqual(result, wanted + GOOD["core/thing.h"])

    def test_rooms_use_only_rooms_below(self):
        self.assertEqual(tidy(HOUSE, "--fix"), (0, ""))
        for error, changes in BAD_ROOMS.items():
            with self.subTest(error=error):
                code, output = tidy({**HOUSE, **changes}, "--fix")
                self.assertEqual((code, len(output.splitlines())), (1, 1), output)
                self.assertIn(error, output)

    def test_the_fields_of_a_higher_room_are_not_used(self):
        for statement, field in {
            "it->high.count++": "high", "if (it->far->count) return": "far", "use(it->far)": "far",
            "void *copy = it->far": "far", "use(&gf_worker_of()->high)": "high",
            "it[ids[0]].high.count++": "high",
        }.items():
            with self.subTest(statement=statement):
                code, output = tidy({**HOUSE, **low_does(statement)}, "--rooms")
                self.assertEqual(code, 1)
                self.assertIn(f"upward: 1\n  shards/base/partitions/low.c:4: gf_worker.{field} (", output)
        fine = "if (it->far) it->plain = !it->far || it->far != NULL; other->high.count++"
        self.assertEqual(tidy({**HOUSE, **low_does(fine)}, "--fix"), (0, ""))

    def test_calls_between_rooms_are_counted(self):
        code, output = tidy(HOUSE, "--rooms")
        self.assertEqual(code, 0)
        self.assertRegex(output, r"(?s)log/[ .]+\\[ .]+1[ .]*\n.*upward: 0")
        code, output = tidy({**HOUSE, **low("gf_worker_of", "gf_high")}, "--rooms")
        self.assertEqual(code, 1)
        self.assertIn("upward: 1\n  shards/base/partitions/low.c:4: gf_high (shards/storage/log/high.c)", output)

    def lines_that_ask(self, text):
        _, output = tidy(asking(0, text), "--layouts")
        return [it.split(": ", 2)[2] for it in output.splitlines() if it.startswith("shards/")]

    def test_each_spelling_of_the_layout_is_counted(self):
        self.assertEqual(self.lines_that_ask(in_function(QUESTIONS + NO_QUESTIONS)), QUESTIONS)

    def test_an_alias_of_the_layout_is_counted_and_a_property_is_not(self):
        text = ("bool gf_is_wide(void)\n{\n    return worker->directory != NULL;\n}\n"
                "bool has_copies(void)\n{\n    return serving || gf_view_is_cluster(view);\n}\n" +
                in_function(["bool has_logs = !serving;", "use(has_logs);", "use(gf_is_wide());",
                             "use(has_copies());"]))
        self.assertEqual(self.lines_that_ask(text)[2:],
                         ["bool has_logs = !serving;", "use(has_logs);", "use(gf_is_wide());"])

    def test_a_count_at_the_ceiling_is_accepted(self):
        self.assertEqual(tidy(asking(2, in_function(QUESTIONS[:2]))), (0, ""))

    def test_a_closed_pipe_gives_no_traceback(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        run = subprocess.run([sys.executable, str(TIDY), "--rules"], stdout=writer,
                             stderr=subprocess.PIPE, timeout=60, check=False)
        self.assertEqual(run.stderr, b"")

    def test_every_rule_has_a_case(self):
        rules = subprocess.run([sys.executable, str(TIDY), "--rules"], capture_output=True,
                               text=True, timeout=60, check=True).stdout
        self.assertEqual({line.split()[0] for line in rules.splitlines()}, set(BAD))

    def test_the_line_is_the_right_one(self):
        _, output = tidy(thing("\nint a(void);\nstatic int last;\n"))
        self.assertTrue(output.startswith("core/thing.c:14: error: "), output)


if __name__ == "__main__":
    unittest.main()
