/* Where options come from at start: the config file, variables, the command line.
 *
 * A line of the file is a name and words, split as a client's inline commands are, which is how
 * Redis reads its own. Most options take one word. A few names are no options: `include` is another
 * file, `rename-command` and `save` are what Redis calls something that is another here.
 */
#include "shards/settings.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/buf.h"
#include "core/driver.h"
#include "core/error.h"
#include "protocol/inline.h"
#include "protocol/parser.h"

#define VALUE_SHOWN_MAX 64 /* bytes of a wrong value in its error message */
#define INCLUDES_MAX 16    /* files that include each other, one in the other */

/* What is loaded, and with what. */
struct loader {
    struct gf_settings *settings;
    struct gf_driver *driver; /* reads files */
    uint32_t depth;           /* files that are open */
    char *why;                /* what is wrong */
    size_t why_size;
    bool why_has_place; /* it says where, too */
};

/* The words behind a name, on a line or behind a flag. */
struct values {
    const struct gf_bytes *words;
    uint32_t count;
};

/* Sets one row from text, with the option's public name and the text in front of any complaint. */
static int set_option(struct loader *loader, struct gf_bytes name, struct gf_bytes value)
{
    const struct gf_option *row = gf_settings_find(name);
    char why[256];
    char public_name[64];

    if (!row) {
        snprintf(loader->why, loader->why_size, "unknown option '%.*s'; --help lists them",
                 (int)name.size, name.data);
        return GF_EINVAL;
    }
    if (gf_settings_set(loader->settings, row, value, why, sizeof(why)) != GF_OK) {
        snprintf(loader->why, loader->why_size, "%s '%.*s': %s%s",
                 gf_option_public_name(row, public_name),
                 (int)(value.size < VALUE_SHOWN_MAX ? value.size : VALUE_SHOWN_MAX), value.data,
                 why, row->type == GF_OPTION_SIZE ? ", for example 512mb" : "");
        return GF_EINVAL;
    }
    return GF_OK;
}

/* Never without data: a value may be empty. */
static struct gf_bytes buf_bytes(const struct gf_buf *buf)
{
    return (struct gf_bytes){.data = buf->size > 0 ? buf->data : "", .size = buf->size};
}

/* Where only the default works, any number will do: the complaint is to be about that. */
bool gf_settings_takes_words(struct gf_bytes name)
{
    static const char *const lists[] = {
        "bind",        "client-output-buffer-limit", "disabled-commands",
        "load-module", "oom-score-adj-values",       "rename-command",
        "save",
    };
    const struct gf_option *row = gf_settings_find(name);

    for (size_t i = 0; i < GF_COUNT(lists); i++) {
        if (gf_bytes_is(name, lists[i]))
            return true;
    }
    return row && gf_option_is_constant(row);
}

/* What an option is set to by these words. */
static int take_option(struct loader *loader, struct gf_bytes name, struct values values)
{
    bool known = gf_settings_find(name) != NULL;
    struct gf_buf text = {0};
    int error;

    if (known && values.count == 0) {
        snprintf(loader->why, loader->why_size, "%.*s needs a value", (int)name.size, name.data);
        return GF_EINVAL;
    }
    if (known && values.count > 1 && !gf_settings_takes_words(name)) {
        snprintf(loader->why, loader->why_size,
                 "%.*s takes one value; one with spaces must be in quotes", (int)name.size,
                 name.data);
        return GF_EINVAL;
    }
    for (uint32_t i = 0; i < values.count; i++) {
        gf_buf_add_text(&text, i > 0 ? " " : "");
        gf_buf_add(&text, values.words[i]);
    }
    error = set_option(loader, name, buf_bytes(&text));
    gf_buf_deinit(&text);
    return error;
}

/* `rename-command FLUSHALL ""`: nobody may use it. Another name than none would have to be known to
 * everybody who reads the log. */
static int take_renamed(struct loader *loader, struct values values)
{
    const char *disabled = loader->settings->disabled_commands;
    struct gf_buf text = {0};
    int error;

    if (values.count != 2 || values.words[1].size > 0) {
        snprintf(loader->why, loader->why_size,
                 "rename-command can only switch a command off: rename-command FLUSHALL \"\"");
        return GF_EINVAL;
    }
    gf_buf_add_text(&text, disabled);
    gf_buf_add_text(&text, disabled[0] ? " " : "");
    gf_buf_add(&text, values.words[0]);
    error = set_option(loader, GF_BYTES("disabled-commands"), buf_bytes(&text));
    gf_buf_deinit(&text);
    return error;
}

static int take_included(struct loader *loader, struct values values);

/* A line of a file, or a flag. */
static int take(struct loader *loader, struct gf_bytes name, struct values values)
{
    if (gf_bytes_is(name, "save"))
        return GF_OK; /* when to write a snapshot: the log has each change sooner than that */
    if (gf_bytes_is(name, "rename-command"))
        return take_renamed(loader, values);
    if (gf_bytes_is(name, "include"))
        return take_included(loader, values);
    return take_option(loader, name, values);
}

/* ---- the config file ----------------------------------------------------------------------- */

/* One line: "name value", a comment, or nothing. */
static int take_line(struct loader *loader, struct gf_bytes line)
{
    uint32_t capacity = (uint32_t)(line.size / 2 + 1);
    struct gf_words words = {0};
    int error = GF_OK;

    while (line.size > 0 && memchr(" \t\r", line.data[0], 3)) {
        line.data++;
        line.size--;
    }
    if (line.size == 0 || line.data[0] == '#')
        return GF_OK;
    words.items = gf_alloc(GF_MEMORY_BUFFERS, capacity * sizeof(*words.items));
    words.capacity = capacity;
    if (!gf_inline_split(line, &words)) {
        snprintf(loader->why, loader->why_size, "a quote is missing, or one is inside a word");
        error = GF_EINVAL;
    } else if (words.count > 0) {
        error = take(loader, words.items[0],
                     (struct values){.words = words.items + 1, .count = words.count - 1});
    }
    gf_words_deinit(&words);
    return error;
}

/* All lines of a text, or those up to the first that is wrong; ret_line says how many. */
static int take_text(struct loader *loader, struct gf_bytes text, uint32_t *ret_line)
{
    size_t start = 0;
    int error = GF_OK;

    for (*ret_line = 0; start < text.size && error == GF_OK; ++*ret_line) {
        const char *end = memchr(text.data + start, '\n', text.size - start);
        size_t size = end ? (size_t)(end - (text.data + start)) : text.size - start;

        error = take_line(loader, (struct gf_bytes){.data = text.data + start, .size = size});
        start += size + 1;
    }
    return error;
}

int gf_settings_read(struct gf_settings *settings, struct gf_driver *driver, struct gf_bytes text)
{
    char why[512];
    struct loader loader = {
        .settings = settings,
        .driver = driver,
        .why = why,
        .why_size = sizeof(why),
    };
    uint32_t line;

    return take_text(&loader, text, &line);
}

static int take_file(struct loader *loader, const char *path)
{
    char why[400];
    char *data;
    size_t size;
    uint32_t line;
    int error;

    if (loader->depth == INCLUDES_MAX) {
        snprintf(loader->why, loader->why_size, "include: the files include each other");
        return GF_EINVAL;
    }
    error = loader->driver->ops->file_read(loader->driver, path, &data, &size);
    if (error != GF_OK) {
        snprintf(loader->why, loader->why_size, "cannot read %s: %s", path,
                 error == GF_EINVAL ? "it is not a file" : gf_error_text(error));
        return GF_EINVAL;
    }
    loader->depth++;
    error = take_text(loader, (struct gf_bytes){.data = data, .size = size}, &line);
    loader->depth--;
    gf_free(GF_MEMORY_OTHER, data);
    if (error != GF_OK && !loader->why_has_place) {
        snprintf(why, sizeof(why), "%s", loader->why);
        snprintf(loader->why, loader->why_size, "%s line %u: %s", path, line, why);
        loader->why_has_place = true;
    }
    return error;
}

/* `include conf.d/` and a pattern: the files of a folder that match it. */
struct folder {
    struct loader *loader;
    struct gf_bytes path; /* with the / at its end; empty: where the server was started */
    struct gf_bytes pattern;
    int error; /* of the first file that is wrong */
};

static void take_matching(void *context, const char *name)
{
    struct folder *folder = context;
    struct gf_buf path = {0};

    if (folder->error != GF_OK || name[0] == '.' ||
        !gf_bytes_match(folder->pattern, gf_bytes_of(name), false))
        return;
    gf_buf_add(&path, folder->path);
    gf_buf_add(&path, (struct gf_bytes){.data = name, .size = strlen(name) + 1});
    folder->error = take_file(folder->loader, path.data);
    gf_buf_deinit(&path);
}

static int take_folder(struct loader *loader, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *pattern = slash ? slash + 1 : path;
    struct folder folder = {
        .loader = loader,
        .path = {.data = path, .size = (size_t)(pattern - path)},
        .pattern = gf_bytes_of(pattern),
    };
    char *name = gf_alloc_zero(GF_MEMORY_OTHER, folder.path.size + 2);
    int error;

    memcpy(name, slash ? path : ".", slash ? folder.path.size : 1);
    error = loader->driver->ops->dir_list(loader->driver, name, take_matching, &folder);
    if (error != GF_OK && error != GF_ENOENT) { /* none is as good as an empty one */
        snprintf(loader->why, loader->why_size, "cannot read %s: %s", name, gf_error_text(error));
        folder.error = GF_EINVAL;
    }
    gf_free(GF_MEMORY_OTHER, name);
    return folder.error;
}

static int take_included(struct loader *loader, struct values values)
{
    struct gf_buf path = {0};
    int error;

    if (values.count != 1 || values.words[0].size == 0) {
        snprintf(loader->why, loader->why_size, "include takes one file, or a pattern for several");
        return GF_EINVAL;
    }
    gf_buf_add(&path, values.words[0]);
    gf_buf_add(&path, (struct gf_bytes){.data = "", .size = 1});
    error =
        strpbrk(path.data, "*?[") ? take_folder(loader, path.data) : take_file(loader, path.data);
    gf_buf_deinit(&path);
    return error;
}

/* ---- variables and flags ------------------------------------------------------------------- */

/* A service named gofish makes Kubernetes put GOFISH_PORT=tcp://10.0.0.1:6379 into every pod. */
static bool is_service_link(struct gf_bytes key, const char *value)
{
    return gf_bytes_is(key, "PORT") && strstr(value, "://") != NULL;
}

/* GOFISH_TCP_KEEPALIVE=60 and the like. Names that are no options are left alone. */
static int take_environment(struct loader *loader, char **environment)
{
    static const char prefix[] = "GOFISH_";

    for (; environment && *environment; environment++) {
        const char *name = *environment + sizeof(prefix) - 1;
        const char *equals = strchr(*environment, '=');
        char why[400];

        if (strncmp(*environment, prefix, sizeof(prefix) - 1) != 0 || !equals || equals < name)
            continue;
        struct gf_bytes key = {.data = name, .size = (size_t)(equals - name)};
        struct gf_bytes value = gf_bytes_of(equals + 1);

        if (!gf_settings_find(key) || is_service_link(key, equals + 1))
            continue;
        if (take(loader, key, (struct values){.words = &value, .count = 1}) != GF_OK) {
            snprintf(why, sizeof(why), "%s", loader->why);
            snprintf(loader->why, loader->why_size, "environment %s%.*s: %s", prefix, (int)key.size,
                     key.data, why);
            return GF_EINVAL;
        }
    }
    return GF_OK;
}

/* `gofish redis.conf`: a file of options, as redis-server takes it. */
static bool is_config_path(const struct gf_settings_source *source, int index)
{
    return index == 1 && source->argv[index][0] != '-';
}

/* How many of the words from `index` on belong to the flag in front of them: one, or, where several
 * are taken, all up to the next flag: `--bind 127.0.0.1 ::1`, as for redis-server. */
static uint32_t flag_words(const struct gf_settings_source *source, int index, struct gf_bytes name)
{
    const struct gf_option *row = gf_settings_find(name);
    uint32_t count = 0;

    while (index < source->argc && strncmp(source->argv[index], "--", 2) != 0) {
        count++;
        index++;
    }
    if (gf_settings_takes_words(name) || (row && row->type == GF_OPTION_BOOL && count == 0))
        return count;
    return count > 0 || index < source->argc ? 1 : 0; /* a password may begin with -- */
}

/* --name word ..., and a BOOL alone is `yes`. */
static int take_flag(struct loader *loader, struct gf_bytes name, char **argv, uint32_t count)
{
    const struct gf_option *row = gf_settings_find(name);
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(*words));
    int error;

    for (uint32_t i = 0; i < count; i++)
        words[i] = gf_bytes_of(argv[i]);
    if (count == 0 && row && row->type == GF_OPTION_BOOL)
        words[count++] = GF_BYTES("yes");
    error = take(loader, name, (struct values){.words = words, .count = count});
    gf_free(GF_MEMORY_OTHER, words);
    return error;
}

/* --name value, --name=value. */
static int take_flags(struct loader *loader, const struct gf_settings_source *source)
{
    int error = GF_OK;

    for (int i = 1; i < source->argc && error == GF_OK; i++) {
        char *flag = source->argv[i];
        char *equals = strchr(flag, '=');
        struct gf_bytes name = gf_bytes_of(flag + 2);

        if (is_config_path(source, i))
            continue;
        if (strncmp(flag, "--", 2) != 0) {
            snprintf(
                loader->why, loader->why_size,
                "unexpected argument '%s': options begin with --, a config file is the first word",
                flag);
            return GF_EINVAL;
        }
        if (equals)
            name.size = (size_t)(equals - flag - 2);
        if (gf_bytes_is(name, "config")) {
            i += equals ? 0 : 1;
        } else if (equals) {
            error = take_flag(loader, name, (char *[]){equals + 1}, 1);
        } else {
            uint32_t count = flag_words(source, i + 1, name);

            error = take_flag(loader, name, source->argv + i + 1, count);
            i += (int)count;
        }
    }
    return error;
}

/* --help, --version and --config are looked for first: they decide what else is read. */
static int settings_scan_flags(const struct gf_settings_source *source,
                               enum gf_settings_action *ret_action, const char **ret_config_path,
                               char *ret_why, size_t why_size)
{
    *ret_action = GF_SETTINGS_RUN;
    *ret_config_path = NULL;
    for (int i = 1; i < source->argc; i++) {
        const char *flag = source->argv[i];

        if (strcmp(flag, "--help") == 0 || strcmp(flag, "-h") == 0) {
            *ret_action = GF_SETTINGS_HELP;
        } else if (strcmp(flag, "--version") == 0 || strcmp(flag, "-v") == 0) {
            *ret_action = GF_SETTINGS_VERSION;
        } else if (is_config_path(source, i)) {
            *ret_config_path = flag;
        } else if (strncmp(flag, "--config=", 9) == 0) {
            *ret_config_path = flag + 9;
        } else if (strcmp(flag, "--config") == 0) {
            if (i + 1 == source->argc) {
                snprintf(ret_why, why_size, "--config needs a file");
                return GF_EINVAL;
            }
            *ret_config_path = source->argv[++i];
        }
    }
    return GF_OK;
}

static int load(struct loader *loader, const struct gf_settings_source *source,
                const char *config_path)
{
    struct gf_settings *settings = loader->settings;
    int error = config_path ? take_file(loader, config_path) : GF_OK;

    gf_settings_take_redis_words(settings);
    if (error == GF_OK)
        error = take_environment(loader, source->environment);
    if (error == GF_OK)
        error = take_flags(loader, source);
    if (error == GF_OK)
        error = gf_settings_check(settings, loader->why, loader->why_size);
    if (error == GF_OK && settings->bind[strspn(settings->bind, " ")] == '\0') {
        snprintf(loader->why, loader->why_size,
                 "bind: names no address to listen on; try --bind 127.0.0.1");
        error = GF_EINVAL;
    }
    return error == GF_OK ? GF_OK : GF_EINVAL;
}

int gf_settings_load(struct gf_settings *settings, const struct gf_settings_source *source,
                     enum gf_settings_action *ret_action, const char **ret_config_path,
                     char *ret_why, size_t why_size)
{
    struct loader loader = {
        .settings = settings,
        .driver = source->driver,
        .why = ret_why,
        .why_size = why_size,
    };
    int error = settings_scan_flags(source, ret_action, ret_config_path, ret_why, why_size);

    gf_settings_init(settings);
    if (error == GF_OK && *ret_action == GF_SETTINGS_RUN)
        error = load(&loader, source, *ret_config_path);
    if (error != GF_OK)
        gf_settings_deinit(settings);
    return error;
}
