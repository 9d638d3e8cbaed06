/* Any bytes as a config file, as command line, as environment: they are refused with a sentence, or
 * they are settings that CONFIG REWRITE's file says again.
 *
 * The first byte of the input says which of the three the rest is; words of the command line and
 * variables end with a zero byte. Each input is also read as the text of `search-indexes` and of
 * `hint-destinations`, and as a record of a feed.
 */
#include "fuzz/fuzz.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/driver.h"
#include "core/error.h"
#include "core/text.h"
#include "shards/base/settings/definition.h"
#include "shards/base/settings/destinations.h"
#include "shards/base/settings/settings.h"
#include "shards/services/indexes/synonyms_line.h"
#include "shards/storage/hints/feed_record.h"

#define INPUT_MAX 4096
#define WORDS_MAX 64
#define WHY_SIZE 512

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("f# a comment\nmaxmemory 100mb\nmaxmemory-policy allkeys-lru\n\n  port 7000\r\n"),
    GF_BYTES("frequirepass \"a b\"\ndir /tmp\ntimeout 0\nsave \"\"\nlog-level notice"),
    GF_BYTES("fclient-output-buffer-limit \"normal 0 0 0 pubsub 32mb 8mb 60\"\n"),
    GF_BYTES("fbind 127.0.0.1 ::1\nappendonly no\nslowlog-log-slower-than -1\npartitions 256\n"),
    GF_BYTES("frequirepass \"\"\"\nrequirepass a\"b\\\t\x01\nPORT 1\nmax_clients 5\n"),
    GF_BYTES("fmaxmemory-policy allkeys-hits\nmaxmemory-spared-databases 0 15 1023\n"),
    GF_BYTES("fnonsense 5\n"),
    GF_BYTES("fport 99999999999999999999999\n"),
    GF_BYTES("fsave 900 1\n"),
    GF_BYTES("a--port\0007000\0--maxmemory=1gb\0--pin-cores\0--config\0file\0"),
    GF_BYTES("a--help\0--version\0-h\0-v\0--config\0"),
    GF_BYTES("eGOFISH_MAXMEMORY=1gb\0GOFISH_PORT=tcp://10.0.0.1:6379\0GOFISH_=\0PATH=/\0GOFISH"),
    GF_BYTES("ftimeout 1\n\0timeout 2\ntimeout 3\n"),
    GF_BYTES("fdir \"a\r\"\n"),
    GF_BYTES("frename-command FLUSHALL \"\"\ndisabled-commands DEBUG\nsave 900 1\n"),
    GF_BYTES("finclude conf.d/*.conf\ntimeout 1\n"),
    GF_BYTES("f\357\273\277appendonly no\nsave ''\nrename-command GET #x\nunixsocketperm 0770\n"),
    GF_BYTES("finclude file\n"),
    GF_BYTES("frequirepass 'a\\'b'\nlogfile \"\\x41 \\\\\"\nbind 127.0.0.1 -::1\n"),
    GF_BYTES("a--requirepass\0a\nmaxclients 5\0"),
    GF_BYTES("f#\rrequirepass it's\ruser default on >a ~* +@all\rlogfile\rload-module a a\r"),
    GF_BYTES("a--rename-command\0A\0a\0--disabled-commands\0B,C\0--maxmemory-clients\0005%\0"),
    GF_BYTES("feed 0 5 changes PREFIX a%3B PREFIX  EVENTS hx VALUES MAXLEN 9;feed 7 1 all;"),
    GF_BYTES("fhint-destinations \"feed 0 5 changes;\"\n"),
    GF_BYTES("number..id......time....deadline\1\3setvalue"),
    {0},
};

/* A driver that has one file, whatever its name is. */
struct one_file {
    struct gf_driver driver;
    struct gf_bytes content;
};

static int one_file_read(struct gf_driver *driver, const char *path, char **ret_data,
                         size_t *ret_size)
{
    const struct one_file *file = gf_container(driver, struct one_file, driver);

    GF_ASSERT(path != NULL);
    *ret_data = gf_alloc(GF_MEMORY_OTHER, file->content.size);
    if (file->content.size > 0)
        memcpy(*ret_data, file->content.data, file->content.size);
    *ret_size = file->content.size;
    return GF_OK;
}

static int no_folder(struct gf_driver *driver, const char *path,
                     void (*each)(void *context, const char *name), void *context)
{
    (void)driver;
    (void)each;
    (void)context;
    GF_ASSERT(path != NULL);
    return GF_ENOENT;
}

static const struct gf_driver_ops one_file_ops = {
    .name = "one file",
    .file_read = one_file_read,
    .dir_list = no_folder,
};

/* GF_OK: `settings` are the caller's to deinit. */
static int load(struct gf_settings_source *source, struct gf_bytes content,
                struct gf_settings *settings)
{
    struct one_file file = {.driver = {.ops = &one_file_ops}, .content = content};
    enum gf_settings_action action;
    const char *path;
    char why[WHY_SIZE] = "";
    int error;

    source->driver = &file.driver;
    error = gf_settings_load(settings, source, &action, &path, why, sizeof(why));
    source->driver = NULL;
    GF_ASSERT(error == GF_OK || error == GF_EINVAL);
    GF_ASSERT((error == GF_OK) == (why[0] == '\0'));
    GF_ASSERT(strnlen(why, sizeof(why)) < sizeof(why));
    return error;
}

static int load_file(struct gf_bytes content, struct gf_settings *settings)
{
    char *argv[] = {"gofish", "--config", "file", NULL};
    struct gf_settings_source source = {.argc = 3, .argv = argv};

    return load(&source, content, settings);
}

/* The texts that end with a zero byte; the rest behind the last one is left out. */
static int load_words(bool environment, char *text, size_t size, struct gf_settings *settings)
{
    char *words[WORDS_MAX + 2] = {"gofish"};
    struct gf_settings_source source = {.argc = 1, .argv = words};
    char *end;
    int count = 0;

    while (count < WORDS_MAX && (end = memchr(text, '\0', size)) != NULL) {
        words[1 + count++] = text;
        size -= (size_t)(end + 1 - text);
        text = end + 1;
    }
    if (environment)
        source.environment = words + 1;
    else
        source.argc += count;
    return load(&source, GF_BYTES("port 1\n"), settings);
}

static void assert_same(const struct gf_settings *a, const struct gf_settings *b)
{
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);

    for (size_t i = 0; i < count; i++) {
        char number_a[GF_SETTINGS_VALUE_SIZE];
        char number_b[GF_SETTINGS_VALUE_SIZE];

        GF_ASSERT(gf_bytes_equal(gf_settings_value(a, &rows[i], number_a),
                                 gf_settings_value(b, &rows[i], number_b)));
    }
}

/* What is written in place of `old` is read back as it was, and written again as it is. */
static void assert_rewritten(const struct gf_settings *settings, struct gf_bytes old)
{
    struct one_file file = {.driver = {.ops = &one_file_ops}};
    struct gf_settings again;
    struct gf_buf once = gf_settings_rewrite(settings, &file.driver, old);
    struct gf_buf twice;

    GF_ASSERT(load_file(gf_buf_bytes(&once), &again) == GF_OK);
    assert_same(settings, &again);
    twice = gf_settings_rewrite(&again, &file.driver, gf_buf_bytes(&once));
    GF_ASSERT(gf_bytes_equal(gf_buf_bytes(&once), gf_buf_bytes(&twice)));
    gf_settings_deinit(&again);
    gf_buf_deinit(&once);
    gf_buf_deinit(&twice);
}

/* The line as it is decoded has the same words, and it can be extended. */
static void assert_synonyms_read(const struct gf_definition *it)
{
    struct gf_rope *setting = gf_rope_create(GF_ROPE_DEFINITIONS);
    struct gf_synonyms_line line = {.index = it->words[0]};
    struct gf_synonyms_update update = {.words = it->words + 1, .count = it->words_count / 2};
    struct gf_buf text = {0};
    struct gf_synonyms *synonyms;
    size_t offset;

    gf_rope_assign(&setting, it->line);
    line.setting = setting;
    gf_synonyms_line_find(&line);
    synonyms = gf_synonyms_line_acquire(NULL, &line);
    gf_synonyms_line_read(synonyms, NULL);
    for (uint32_t i = 0; synonyms && i < synonyms->words_count; i++)
        GF_ASSERT(gf_bytes_equal(synonyms->words[i], it->words[i + 1]));
    while (gf_synonyms_update_step(&update))
        continue;
    if (!update.error && !gf_synonyms_line_add(&line, update.group, &text, &offset))
        GF_ASSERT(offset <= it->line.size);
    gf_buf_deinit(&text);
    gf_synonyms_release(update.group);
    gf_synonyms_release(synonyms);
    gf_rope_release(setting);
}

static void assert_definitions_rewritten(struct gf_bytes rest)
{
    for (struct gf_definition it = {0}, again = {0}; gf_definition_next(&rest, &it);) {
        struct gf_buf text = {0};
        struct gf_bytes line;

        assert_synonyms_read(&it);
        gf_definition_write(&text, GF_DEFINITION_INDEX, it.words, it.words_count);
        line = gf_buf_bytes(&text);
        GF_ASSERT(gf_definition_next(&line, &again) && again.words_count == it.words_count);
        for (uint32_t i = 0; i < it.words_count; i++)
            GF_ASSERT(gf_bytes_equal(it.words[i], again.words[i]));
        GF_ASSERT(!gf_definition_next(&line, &again));
        gf_buf_deinit(&text);
    }
}

static void assert_destinations_rewritten(struct gf_bytes input)
{
    struct gf_destinations *first = gf_destinations_create(input), *again;
    struct gf_buf text = {0};

    if (!first)
        return;
    gf_destinations_write(first, UINT32_MAX, &text);
    again = gf_destinations_create(gf_buf_bytes(&text));
    GF_ASSERT(again && again->defined == first->defined);
    for (struct gf_bytes key = input; key.size > 0; key = gf_text_skip(key, 1))
        GF_ASSERT(gf_destinations_covering(first, key) == gf_destinations_covering(again, key));
    gf_destinations_destroy(first);
    gf_destinations_destroy(again);
    gf_buf_deinit(&text);
}

static void assert_record_rewritten(struct gf_bytes input)
{
    struct gf_feed_record record;
    struct gf_buf bytes = {0};

    GF_ASSERT(!gf_feed_record_is_later(input) || !gf_feed_record_parse(input, &record));
    if (!gf_feed_record_parse(input, &record))
        return;
    gf_feed_record_format(&record, &bytes);
    input.size -= record.kind == GF_FEED_NO_DETAIL ? record.detail.size : 0;
    GF_ASSERT(gf_bytes_equal(gf_buf_bytes(&bytes), input));
    gf_buf_deinit(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_settings settings;
    struct gf_bytes old = {0};
    char text[INPUT_MAX];
    int error;

    if (size < 1 || size > INPUT_MAX)
        return 0;
    assert_definitions_rewritten((struct gf_bytes){(const char *)data, size});
    assert_destinations_rewritten((struct gf_bytes){(const char *)data, size});
    assert_record_rewritten((struct gf_bytes){(const char *)data, size});
    memcpy(text, data + 1, size - 1); /* the command line is anybody's to change */
    if (data[0] == 'a' || data[0] == 'e') {
        error = load_words(data[0] == 'e', text, size - 1, &settings);
    } else {
        old = (struct gf_bytes){.data = text, .size = size - 1};
        error = load_file(old, &settings);
    }
    if (error != GF_OK)
        return 0;
    /* Users are checked and worded anew first (rules_fuzz.c). Definitions stay out of a file. */
    if (!settings.user[0] && !settings.search_indexes[0] && !settings.hint_destinations[0])
        assert_rewritten(&settings, old);
    gf_settings_deinit(&settings);
    return 0;
}
