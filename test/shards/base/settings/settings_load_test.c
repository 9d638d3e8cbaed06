/* A start from a file, variables and flags: nothing that they ask for is lost without a word. */
#include "shards/base/settings/settings.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "core/error.h"
#include "core/text.h"

#define WORDS_MAX 6
/* The SHA-256 of "sesame". */
#define HASH "#d0c04f4b1951e4aeaaec8223ed2039e542f3aae805a6fa7f6d794e5afff5d272"

struct start {
    const char *file; /* its content; NULL: there is none */
    const char *variable;
    const char *flags[WORDS_MAX];
};

struct outcome {
    struct start start;
    const char *option; /* NULL: the start is refused */
    const char *value;
    const char *said; /* a part of the warnings or mistakes; NULL: there are none */
};

static struct gf_settings settings;
static struct gf_buf warnings;
static char why[1024];
static const char *content;

static int file_read(struct gf_driver *driver, const char *path, char **ret_data, size_t *ret_size)
{
    (void)driver;
    (void)path;
    *ret_size = strlen(content);
    *ret_data = memcpy(gf_alloc(GF_MEMORY_OTHER, *ret_size + 1), content, *ret_size);
    return GF_OK;
}

static int dir_list(struct gf_driver *driver, const char *path,
                    void (*each)(void *context, const char *name), void *context)
{
    (void)driver;
    (void)path;
    (void)each;
    (void)context;
    return GF_ENOENT;
}

static const struct gf_driver_ops ops = {.file_read = file_read, .dir_list = dir_list};
static struct gf_driver files = {.ops = &ops};

static void forget(void)
{
    gf_settings_deinit(&settings);
    gf_buf_deinit(&warnings);
}

TestSuite(settings_load, .fini = forget, .timeout = 10);

/* Leaves the mistakes, or else the warnings, in `why`. */
static int load(const struct start *start)
{
    char *argv[WORDS_MAX + 2] = {"gofish", "file"};
    char *environment[] = {(char *)start->variable, NULL};
    struct gf_settings_source source = {.argc = start->file ? 2 : 1,
                                        .argv = argv,
                                        .environment = environment,
                                        .driver = &files,
                                        .warnings = &warnings};
    enum gf_settings_action action;
    const char *path;
    int error;

    for (size_t i = 0; i < WORDS_MAX && start->flags[i]; i++)
        argv[source.argc++] = (char *)start->flags[i];
    content = start->file ? start->file : "";
    forget();
    error = gf_settings_load(&settings, &source, &action, &path, why, sizeof(why));
    if (error == GF_OK)
        snprintf(why, sizeof(why), "%.*s", (int)warnings.size, warnings.size ? warnings.data : "");
    return error;
}

static bool has_value(const char *option, const char *value)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    const struct gf_option *row = gf_settings_find(gf_bytes_of(option));

    return gf_bytes_equal(gf_settings_value(&settings, row, number), gf_bytes_of(value));
}

static void expect_all(const struct outcome *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct outcome *row = &rows[i];

        cr_assert_eq(load(&row->start), row->option ? GF_OK : GF_EINVAL, "row %zu: %s", i, why);
        cr_expect(!row->option || has_value(row->option, row->value), "row %zu", i);
        cr_expect(row->said ? strstr(why, row->said) != NULL : !why[0], "row %zu: %s", i, why);
        cr_expect_null(strstr(why, "sesame"), "row %zu: %s", i, why);
    }
}

#define FILE_OF(text) .start = {.file = (text)}
#define FLAGS(...) .start = {.flags = {__VA_ARGS__}}
#define GIVES(name, text) .option = (name), .value = (text)

/* clang-format off */
Test(settings_load, lists_add_up)
{
    static const struct outcome rows[] = {
        {FILE_OF("rename-command A \"\"\ndisabled-commands B\ndisabled-commands C,D, A\n"),
         GIVES("disabled-commands", "A B C D")},
        {.start = {.file = "disabled_commands A", .variable = "GOFISH_DISABLED_COMMANDS=B\tC",
                   .flags = {"--disabled-commands", "", "--rename-command", "D", "\"\""}},
         GIVES("disabled-commands", "A B C D")},
        {FILE_OF("rename-command A a\nrenamed-commands B b A a\nrenamed-commands C c"),
         GIVES("renamed-commands", "A a B b C c")},
        {.start = {.file = "load-module a.so\nload-module b,c.so", .flags = {"--load-module=a.so d.so"}},
         GIVES("load-module", "a.so b,c.so d.so")},
        {FILE_OF("renamed-commands A\nrenamed-commands sesame"), .said = "takes pairs"},
        {FILE_OF("renamed-commands A \"\" B \"\""), .said = "disabled-commands is for"},
        {.start = {.variable = "GOFISH_RENAMED_COMMANDS=A \"\""}, .said = "disabled-commands is for"},
    };

    expect_all(rows, GF_COUNT(rows));
}

Test(settings_load, a_protection_is_not_lost_without_a_word)
{
    static const struct outcome rows[] = {
        {FILE_OF("# cache\rrequirepass sesame\r"), GIVES("requirepass", "sesame")},
        {FILE_OF("#\r\n#\r#\nbogus 1"), .said = "line 4"},
        {.start = {.file = "", .flags = {"--config", "other"}}, .said = "only one config file"},
        {.start = {.file = "timeout 1", .flags = {"--config=file"}}, GIVES("timeout", "1")},
        {.start = {.file = "", .flags = {"--CONFIG", "other"}}, .said = "only one config file"},
        {.start = {.file = "requirepass sesame", .variable = "GOFISH_REQUIREPASS="},
         GIVES("requirepass", "sesame"), .said = "of the config file stays"},
        {.start = {.file = "cluster-secret-file s", .variable = "GOFISH_CLUSTER_SECRET_FILE="},
         GIVES("cluster-secret-file", "s"), .said = "stays"},
        {.start = {.file = "maxmemory 1gb", .variable = "GOFISH_MAXMEMORY="},
         GIVES("maxmemory", "1073741824"), .said = "stays"},
        {.start = {.file = "logfile x", .variable = "GOFISH_LOGFILE="}, GIVES("logfile", "")},
        {.start = {.variable = "GOFISH_REQUIREPASS="}, GIVES("requirepass", ""), .said = "no password"},
        {.start = {.variable = "GOFISH_REQUIREPASS=_PORT=a://b"}, GIVES("requirepass", "_PORT=a://b")},
        {.start = {.file = "requirepass sesame", .flags = {"--requirepass", ""}},
         GIVES("requirepass", ""), .said = "turns off"},
        {FILE_OF("requirepass sesame\nrequirepass \"\""), GIVES("requirepass", ""), .said = "turns off"},
        {FILE_OF("requirepass \"\""), GIVES("requirepass", "")},
        {FLAGS("--logfile", "--requirepass=sesame"), .said = "logfile needs a value"},
        {FLAGS("--bind 127.0.0.1 --requirepass=sesame"), .said = "followed by another flag"},
        {FLAGS("--dir /data --requirepass sesame"), .said = "followed by another flag"},
        {FLAGS("--requirepass", "--sesame"), GIVES("requirepass", "--sesame")},
        {FLAGS("--requirepass", "-v"), GIVES("requirepass", "-v")},
        {FILE_OF("include conf.d/*.conf"), GIVES("requirepass", ""), .said = "no file matches"},
        {FILE_OF("tls-cluster yes"), GIVES("tls-port", "0"), .said = "tls-cluster has no effect"},
        {FLAGS("--appendfsync", "always"), GIVES("durability", "async"), .said = "has no effect"},
        {FILE_OF("appendfsync always\nappendonly yes"), GIVES("durability", "sync")},
    };

    expect_all(rows, GF_COUNT(rows));
}

Test(settings_load, no_message_shows_a_secret)
{
    static const struct outcome rows[] = {
        {.start = {.variable = "GOFISH_REQUIREPASS=sesame\n"}, .said = "line break"},
        {FILE_OF("masterauth \"sesame\\n\""), .said = "line break"},
        {FILE_OF("user alice on >sesame \"~\\n\""), .said = "line break"},
        {FILE_OF("loadmodule x.so password sesame"), .said = "load-module"},
        {FILE_OF("rename-command CONFIG \"sesame\\r\""), .said = "line break"},
        {FILE_OF("requirepass=sesame"), .said = "'requirepass...'"},
        {FILE_OF("requirepasssesame"), .said = "'requirepass...'"},
        {FILE_OF("password:sesame x"), .said = "'password...'"},
        {FILE_OF("requirepass\nsesame"), .said = "line 2"},
        {FLAGS("--requirepass", "open", "sesame"), .said = "argument number 3"},
        {FLAGS("--cores=1", "-requirepass=sesame"), .said = "argument number 2"},
        {FLAGS("--maxmemory", "--requirepass=sesame"), .said = "maxmemory needs a value"},
        {FLAGS("--config", "--requirepass=sesame"), .said = "--config needs a file"},
        {FLAGS("--requirepas", "sesame"), .said = "'requirepas'"},
    };

    expect_all(rows, GF_COUNT(rows));
}

Test(settings_load, lines_of_the_first_release_are_read_as_before)
{
    static const char *const passwords[][2] = {
        {"requirepass open  sesame ", "open  sesame"},
        {"requirepass it's", "it's"},
        {"requirepass a\"b\r\n", "a\"b"},
        {"requirepass \"sesame", "\"sesame"},
        {"requirepass \"a\" \"b\"", "a\" \"b"},
        {"requirepass \"a b\\\"", "a b\\"},
        {"requirepass \"a \\nb\"", "a \\nb"},
        {"requirepass sesame # mine", "sesame # mine"},
    };
    static const struct outcome rows[] = {
        {FILE_OF("dir my data"), GIVES("dir", "my data"), .said = "line 1: dir is read as"},
        {FILE_OF("load-module o'neil.so"), GIVES("load-module", "o'neil.so"), .said = "is read as"},
        {FILE_OF("logfile x\nlogfile"), GIVES("logfile", ""), .said = "line 2: logfile has no value"},
        {FILE_OF("notify-keyspace-events"), GIVES("notify-keyspace-events", ""), .said = "no value"},
        {FILE_OF("maxmemory"), GIVES("maxmemory", "0"), .said = "no value"},
        {FILE_OF("requirepass 'sesame'"), GIVES("requirepass", "sesame"), .said = "as in Redis"},
        {FILE_OF("timeout"), .said = "needs a value"},
        {FILE_OF("cluster-secret-file"), .said = "needs a value"},
        {FILE_OF("unixsocket s # mine"), .said = "followed by a comment"},
    };

    for (size_t i = 0; i < GF_COUNT(passwords); i++) {
        expect_all(&(struct outcome){FILE_OF(passwords[i][0]), GIVES("requirepass", passwords[i][1]),
                                     .said = "requirepass is read as"}, 1);
    }
    expect_all(rows, GF_COUNT(rows));
}

Test(settings_load, what_asks_for_nothing_is_taken)
{
    static const struct outcome rows[] = {
        {FILE_OF("lua-replicate-commands yes\nlookahead 4\nrdma-port 0\nhz 1000\ntcp-backlog 65536"),
         GIVES("tcp-backlog", "65536")},
        {FILE_OF("rdma-port 6380"), .said = "only '0' works"},
        {FILE_OF("replicaof no one\nslaveof NO ONE"), GIVES("replicaof", "")},
        {FILE_OF("maxmemory-clients 0%"), GIVES("maxmemory-clients", "0")},
        {FILE_OF("maxmemory-clients 5%"), GIVES("maxmemory-clients", "5%")},
        {FLAGS("--maxmemory-clients", "1g"), GIVES("maxmemory-clients", "1000000000")},
        {FILE_OF("maxmemory-clients 101%"), .said = "less or equal to 100"},
        {FILE_OF("maxmemory-clients much"), .said = "memory or percent value"},
        {FILE_OF("latency-tracking-info-percentiles 50 95"), GIVES("hz", "10"), .said = "no effect"},
    };

    expect_all(rows, GF_COUNT(rows));
}

Test(settings_load, the_default_user_may_have_the_password)
{
    static const struct outcome rows[] = {
        {FILE_OF("requirepass sesame\nuser default on " HASH " ~* &* +@all"),
         GIVES("requirepass", "sesame")},
        {.start = {.file = "user default on sanitize-payload " HASH " ~* resetchannels &* alldbs +@all",
                   .variable = "GOFISH_REQUIREPASS=sesame"}, GIVES("requirepass", "sesame")},
        {FILE_OF("user default allkeys allcommands on >sesame"), GIVES("requirepass", "sesame")},
        {FILE_OF("requirepass a\nuser default on nopass ~* +@all"), GIVES("requirepass", "a")},
        {FILE_OF("user default on " HASH " ~* +@all"), GIVES("user", "default on " HASH " ~* &* +@all\t")},
        {FILE_OF("user default on >sesame ~* -@all"), GIVES("user", "default on " HASH " ~* -@all\t")},
        {FILE_OF("user Default on >sesame ~* +@all"), GIVES("requirepass", "")},
        {FILE_OF("user default off\nuser a on"), GIVES("user", "default off\ta on\t")},
        {FILE_OF("user a \"on\\tb\""), .said = "has a tab"},
    };

    expect_all(rows, GF_COUNT(rows));
}
/* clang-format on */

static void expect_rewritten(const char *after)
{
    struct gf_buf text = gf_settings_rewrite(&settings, &files, gf_bytes_of(content));

    cr_expect(gf_bytes_equal(gf_buf_bytes(&text), gf_bytes_of(after)), "got: %.*s", (int)text.size,
              gf_buf_bytes(&text).data);
    gf_buf_deinit(&text);
}

/* The hash of the old password would stop the next start. */
Test(settings_load, rewrite_drops_the_user_line_with_its_password)
{
    const char *file = "#\ruser default on " HASH " ~* +@all\rrequirepass sesame\r";

    cr_assert_eq(load(&(struct start){.file = file}), GF_OK);
    expect_rewritten(file);
    cr_assert_eq(load(&(struct start){.file = file, .flags = {"--requirepass", "new"}}), GF_OK);
    expect_rewritten("#\rrequirepass new\n");
}

Test(settings_load, rewrite_adds_to_a_list_once)
{
    const char *after = "disabled-commands A\nrename-command B b\n"
                        "disabled-commands C\nrenamed-commands D d\n";
    struct start start = {.file = "disabled-commands A\nrename-command B b\n",
                          .flags = {"--disabled-commands", "C", "--rename-command", "D", "d"}};

    for (int round = 0; round < 2; round++) {
        cr_assert_eq(load(&start), GF_OK, "%s", why);
        expect_rewritten(after);
        start.file = after;
    }
}
