/* Options: their text, their file, and what they must satisfy together. */
#include "shards/base/settings/settings.h"

#include <criterion/criterion.h>
#include <string.h>

#include "core/alloc.h"
#include "core/error.h"
#include "core/text.h"

static struct gf_settings settings;
static char why[512];

static void setup(void)
{
    gf_settings_init(&settings);
}

static void teardown(void)
{
    gf_settings_deinit(&settings);
}

TestSuite(settings, .init = setup, .fini = teardown, .timeout = 10);

static const struct gf_option *row_of(const char *name)
{
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);
    const struct gf_option *row = gf_option_find(rows, count, gf_bytes_of(name));

    cr_assert_not_null(row, "%s", name);
    return row;
}

static void set(const char *name, const char *value)
{
    cr_assert_eq(gf_option_parse(row_of(name), &settings, gf_bytes_of(value), why, sizeof(why)),
                 GF_OK, "%s %s: %s", name, value, why);
}

static void refuse(const char *name, const char *value, const char *expected)
{
    const struct gf_option *row = row_of(name);
    char before[64];
    char after[64];
    size_t size = gf_option_format(row, &settings, before, sizeof(before));

    cr_expect_eq(gf_option_parse(row, &settings, gf_bytes_of(value), why, sizeof(why)), GF_EINVAL);
    cr_expect_str_eq(why, expected);
    cr_expect_eq(gf_option_format(row, &settings, after, sizeof(after)), size);
    cr_expect_arr_eq(after, before, size);
}

static void expect_rewritten(const char *before, const char *after)
{
    struct gf_buf text = gf_settings_rewrite(&settings, NULL, gf_bytes_of(before));

    cr_expect(gf_bytes_equal(gf_buf_bytes(&text), gf_bytes_of(after)), "got: %.*s", (int)text.size,
              gf_buf_bytes(&text).data);
    gf_buf_deinit(&text);
}

Test(settings, defaults_satisfy_the_checks)
{
    cr_expect_eq(gf_settings_check(&settings, why, sizeof(why)), GF_OK, "%s", why);
}

Test(settings, what_this_build_cannot_do_is_refused)
{
    refuse("save", "900 1",
           "only '' works in this build. The log is written anew when it gets long, and by BGSAVE: "
           "there are no other snapshots.");
    refuse("log-format", "json", "only 'legacy' works in this build. Log lines have one format.");
    refuse("syslog-enabled", "maybe", "argument must be 'yes' or 'no'");
    set("syslog-enabled", "NO");
    set("save", "");
}

static void expect_value(const char *name, const char *expected)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    struct gf_bytes value = gf_settings_value(&settings, row_of(name), number);

    cr_expect(gf_bytes_is(value, expected), "%s: %.*s", name, (int)value.size, value.data);
}

static int read_text(const char *text)
{
    return gf_settings_read(&settings, NULL, gf_bytes_of(text));
}

/* A password that is another than the one in the file keeps everybody out. */
Test(settings, lines_are_split_as_redis_splits_them)
{
    const char *const rows[][2] = {
        {"requirepass secret", "secret"},
        {"requirepass 'a \"b\"'  \r", "a \"b\""},
        {"\t requirepass \"a\\\"\\x41\\\\ b\"", "a\"A\\ b"},
        {"requirepass back\\slash", "back\\slash"},
        {"requirepass \"\"", ""},
    };
    const char *const wrong[] = {
        "node-name",
        "node-name one # of mine",
        "node-name \"one",
        "timeout 5 6",
    };

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        cr_expect_eq(read_text(rows[i][0]), GF_OK, "%s", rows[i][0]);
        expect_value("requirepass", rows[i][1]);
    }
    for (size_t i = 0; i < GF_COUNT(wrong); i++)
        cr_expect_eq(read_text(wrong[i]), GF_EINVAL, "%s", wrong[i]);
}

Test(settings, lists_take_several_words)
{
    cr_expect_eq(
        read_text("bind 127.0.0.1  -::1\noom-score-adj-values 0 200 800\nsave 900 1 300 10"),
        GF_OK);
    expect_value("bind", "127.0.0.1 -::1");
    cr_expect_eq(read_text("bind \"* -::*\""), GF_OK);
    expect_value("bind", "* -::*");
}

Test(settings, commands_are_switched_off_as_in_redis)
{
    cr_expect_eq(read_text("rename-command FLUSHALL \"\"\nrename-command debug ''"), GF_OK);
    expect_value("disabled-commands", "FLUSHALL debug");
    cr_expect_eq(read_text("rename-command CONFIG other"), GF_OK);
    expect_value("renamed-commands", "CONFIG other");
    expect_value("disabled-commands", "FLUSHALL debug");
}

/* Redis's names for what durability has decided: they say it, and take it. */
Test(settings, redis_log_options_follow_durability)
{
    static const char *const same[][4] = {
        {"none", "no", "no", "appendonly no\ndurability none\n"},
        {"async", "yes", "everysec", "appendonly yes\n"},
        {"sync", "yes", "always", "appendonly yes\ndurability sync\n"},
    };

    for (size_t i = 0; i < GF_COUNT(same); i++) {
        set("durability", same[i][0]);
        expect_value("appendonly", same[i][1]);
        expect_value("appendfsync", same[i][2]);
        expect_rewritten("appendonly yes\n", same[i][3]);
        set("appendonly", same[i][1]);
        set("appendfsync", same[i][2]);
        cr_expect_eq(gf_settings_check(&settings, why, sizeof(why)), GF_OK, "%s", why);
        set("appendonly", "auto");
        set("appendfsync", "auto");
    }
    set("appendonly", "no");
    cr_expect_eq(gf_settings_check(&settings, why, sizeof(why)), GF_EINVAL);
    cr_expect_str_eq(why, "appendonly: only 'yes' works with --durability sync");
    set("appendonly", "yes");
    set("appendfsync", "everysec");
    cr_expect_eq(gf_settings_check(&settings, why, sizeof(why)), GF_EINVAL);
    cr_expect_str_eq(why, "appendfsync: only 'always' works with --durability sync");
}

static int load_environment(char **environment)
{
    char *argv[] = {"gofish", NULL};
    struct gf_settings_source source = {.argc = 1, .argv = argv, .environment = environment};
    enum gf_settings_action action;
    const char *config_path;

    gf_settings_deinit(&settings);
    return gf_settings_load(&settings, &source, &action, &config_path, why, sizeof(why));
}

Test(settings, the_environment_sets_options)
{
    char *good[] = {"GOFISH_PORT=7000", "GOFISH_TCP_KEEPALIVE=60", "GOFISH_OTHER=x", NULL};
    char *bad[] = {"GOFISH_PORT=many", NULL};

    cr_assert_eq(load_environment(good), GF_OK, "%s", why);
    cr_expect_eq(settings.port, 7000);
    cr_expect_eq(settings.tcp_keepalive, 60);
    cr_expect_eq(load_environment(bad), GF_EINVAL);
}

/* A service named gofish: not what an operator has set. */
Test(settings, kubernetes_links_are_no_options)
{
    char *links[] = {"GOFISH_PORT=tcp://10.0.0.7:6379", "GOFISH_SERVICE_PORT=6379",
                     "GOFISH_PORT_6379_TCP_ADDR=10.0.0.7", NULL};
    int64_t port = (int64_t)settings.port;

    cr_assert_eq(load_environment(links), GF_OK, "%s", why);
    cr_expect_eq((int64_t)settings.port, port);
}

static void set_limits(const char *value, int expected)
{
    cr_expect_eq(gf_settings_set(&settings, row_of("client-output-buffer-limit"),
                                 gf_bytes_of(value), why, sizeof(why)),
                 expected, "'%s': %s", value, why);
}

Test(settings, output_limits_change_for_the_classes_that_are_named)
{
    set_limits("pubsub 0 0 0", GF_OK);
    set_limits("replica 1kb 2 3 Normal 4 5 6", GF_OK);
    set_limits("", GF_OK);
    expect_value("client-output-buffer-limit", "normal 4 5 6 slave 1024 2 3 pubsub 0 0 0");
}

Test(settings, output_limits_are_checked)
{
    static const char *const bad[] = {"normal",       "normal 1 2",          "foo 1 2 3",
                                      "normal x 2 3", "normal 1 2 3 pubsub", "normal 1 2 3 4"};

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        set_limits(bad[i], GF_EINVAL);
}

/* Long texts are not cut, as they would be in a buffer. */
Test(settings, value_of_a_text_is_whole)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    char text[3000];

    memset(text, 'x', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    set("requirepass", text);
    cr_expect_eq(gf_settings_value(&settings, row_of("requirepass"), number).size,
                 sizeof(text) - 1);
    set("maxmemory", "100mb");
    struct gf_bytes value = gf_settings_value(&settings, row_of("maxmemory"), number);

    cr_expect(gf_bytes_equal(value, GF_BYTES("104857600")));
}

Test(settings, rewrite_of_nothing_says_what_is_not_default)
{
    expect_rewritten("", "");
    set("timeout", "7");
    set("requirepass", "two words");
    expect_rewritten("", "requirepass \"two words\"\ntimeout 7\n");
}

/* Redis does not take `bind "127.0.0.1 -::1"`. */
Test(settings, rewrite_writes_a_list_as_words)
{
    set("bind", "127.0.0.1 ::1");
    expect_rewritten("bind 10.0.0.1\n", "bind 127.0.0.1 ::1\n");
}

Test(settings, rewrite_is_read_back_as_it_was)
{
    const char *const passwords[] = {"", " ", "a\"b", "it's", "a \\\" b", "\\x41", "#", "\t\v"};

    for (size_t i = 0; i < GF_COUNT(passwords); i++) {
        struct gf_buf text;

        set("requirepass", passwords[i]);
        text = gf_settings_rewrite(&settings, NULL, GF_BYTES("requirepass x\n"));
        set("requirepass", "another");
        cr_expect_eq(gf_settings_read(&settings, NULL, gf_buf_bytes(&text)), GF_OK, "%.*s",
                     (int)text.size, text.data);
        expect_value("requirepass", passwords[i]);
        gf_buf_deinit(&text);
    }
}

/* What is said in other words than an option's own stays, and is not said twice. */
Test(settings, rewrite_leaves_what_only_redis_does)
{
    const char *text = "save 900 1\nrename-command FLUSHALL \"\"\nappendonly yes\n";

    cr_assert_eq(read_text(text), GF_OK);
    expect_rewritten(text, text);
}

Test(settings, rewrite_keeps_comments_and_places)
{
    set("timeout", "7");
    set("maxclients", "50");
    expect_rewritten("# mine\n\n  maxclients   10\n#timeout 3\nport 6379\n",
                     "# mine\n\nmaxclients 50\n#timeout 3\nport 6379\ntimeout 7\n");
}

/* The last line of an option wins when a file is read; one line is enough to say so. */
Test(settings, rewrite_drops_repeated_lines)
{
    set("timeout", "7");
    expect_rewritten("timeout 1\nmaxclients 10000\ntimeout 2", "timeout 7\nmaxclients 10000\n");
}

/* Who keeps the file under version control sees what has changed, and nothing else. */
Test(settings, rewrite_leaves_lines_that_are_true)
{
    const char *text = "maxmemory  64mb \nclient-output-buffer-limit normal 0 0 0\n"
                       "client-output-buffer-limit pubsub 8mb 2mb 60\nnotify-keyspace-events KEA\n"
                       "logfile \"x\"\r\n";

    cr_assert_eq(read_text(text), GF_OK);
    expect_rewritten(text, text);
}

/* Files from systems that end lines with CR LF. */
Test(settings, rewrite_understands_a_carriage_return)
{
    set("timeout", "7");
    expect_rewritten("timeout 1\r\n", "timeout 7\n");
}
