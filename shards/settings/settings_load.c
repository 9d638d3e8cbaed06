/* Where options come from at start: the config file, variables, the command line.
 *
 * A line of the file is a name and words, split as a client's inline commands are, which is how
 * Redis reads its own. Most options take one word. `include`, `rename-command` and `save` are
 * directives with rules of their own.
 *
 * Loading goes on after a mistake, so that one start reports all of them.
 */
#include "shards/settings/settings.h"

#include <stdarg.h>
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
#define WHY_SIZE 512
#define MORE_MISTAKES "... and more"

struct loader {
    struct gf_settings *settings;
    struct gf_driver *driver; /* reads files */
    const char *source;       /* the file or variable that is being read; NULL: the command line */
    uint32_t line;            /* of that file; 0: it is a variable */
    uint32_t depth;           /* files that are open */
    bool gave_up;             /* files include each other: no further one is read */
    bool names_durability;    /* `durability` itself was given */
    bool saves_nothing;       /* the last `save` was empty */
    struct gf_buf mistakes;   /* one line for each */
};

/* Notes a mistake at the place that is being read. */
static __attribute__((format(printf, 2, 3))) void complain(struct loader *loader,
                                                           const char *format, ...)
{
    char text[WHY_SIZE] = "";
    va_list args;

    if (loader->line > 0)
        snprintf(text, sizeof(text), "%s line %u: ", loader->source, loader->line);
    else if (loader->source)
        snprintf(text, sizeof(text), "environment %.*s: ", (int)strcspn(loader->source, "="),
                 loader->source);
    gf_buf_add_text(&loader->mistakes, loader->mistakes.size > 0 ? "\n" : "");
    gf_buf_add_text(&loader->mistakes, text);
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    gf_buf_add_text(&loader->mistakes, text);
}

/* The words behind a name, on a line or behind a flag. */
struct values {
    const struct gf_bytes *words;
    uint32_t count;
};

/* Sets one row from text, with the option's public name and the text in front of any complaint. */
static void set_option(struct loader *loader, struct gf_bytes name, struct gf_bytes value)
{
    const struct gf_option *row = gf_settings_find(name);
    char why[256];
    char public_name[64];

    if (!row)
        complain(loader, "unknown option '%.*s'; --help lists them", (int)name.size, name.data);
    else if (gf_settings_set(loader->settings, row, value, why, sizeof(why)) != GF_OK)
        complain(loader, "%s '%.*s': %s%s", gf_option_public_name(row, public_name),
                 (int)(value.size < VALUE_SHOWN_MAX ? value.size : VALUE_SHOWN_MAX), value.data,
                 why, row->type == GF_OPTION_SIZE ? ", for example 512mb" : "");
    loader->names_durability |= gf_bytes_is(name, "durability");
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
        "bind",
        "client-output-buffer-limit",
        "disabled-commands",
        "load-module",
        "oom-score-adj-values",
        "rename-command",
        "renamed-commands",
        "save",
        "shutdown-on-sigint",
        "shutdown-on-sigterm",
    };
    const struct gf_option *row = gf_settings_find(name);

    for (size_t i = 0; i < GF_COUNT(lists); i++) {
        if (gf_bytes_is(name, lists[i]))
            return true;
    }
    return row && gf_option_is_constant(row);
}

/* What an option is set to by these words. */
static void take_option(struct loader *loader, struct gf_bytes name, struct values values)
{
    bool has_hashes = gf_bytes_is(name, "user"); /* of passwords: they begin with # */
    const char *mistake = NULL;
    struct gf_buf text = {0};

    for (uint32_t i = 0; i < values.count; i++) {
        if (i > 0 && !has_hashes && values.words[i].size > 0 && values.words[i].data[0] == '#')
            mistake = "is followed by a comment, which needs a line of its own";
        gf_buf_add_text(&text, i > 0 ? " " : "");
        gf_buf_add(&text, values.words[i]);
    }
    if (values.count == 0)
        mistake = "needs a value";
    else if (!mistake && values.count > 1 && !gf_settings_takes_words(name))
        mistake = "takes one value; one with spaces must be in quotes";
    if (mistake && gf_settings_find(name))
        complain(loader, "%.*s %s", (int)name.size, name.data, mistake);
    else
        set_option(loader, name, buf_bytes(&text));
    gf_buf_deinit(&text);
}

/* Adds words to an option whose value is `list` so far. */
static void extend_option(struct loader *loader, const char *name, const char *list,
                          struct values values)
{
    struct gf_buf text = {0};

    gf_buf_add_text(&text, list);
    for (uint32_t i = 0; i < values.count; i++) {
        gf_buf_add_text(&text, text.size > 0 ? " " : "");
        gf_buf_add(&text, values.words[i]);
    }
    set_option(loader, gf_bytes_of(name), buf_bytes(&text));
    gf_buf_deinit(&text);
}

static bool is_one_word(struct gf_bytes text)
{
    return text.size > 0 && !memchr(text.data, ' ', text.size);
}

static void take_renamed(struct loader *loader, struct values values)
{
    const struct gf_settings *settings = loader->settings;
    struct values command = {.words = values.words, .count = 1};

    if (values.count == 2 && values.words[1].size == 0)
        extend_option(loader, "disabled-commands", settings->disabled_commands, command);
    else if (values.count == 2 && is_one_word(values.words[0]) && is_one_word(values.words[1]))
        extend_option(loader, "renamed-commands", settings->renamed_commands, values);
    else
        complain(loader, "rename-command takes a command and a new name without spaces, or \"\"");
}

/* The log has each change sooner than any snapshot would. Only "never" makes a difference. */
static void take_save(struct loader *loader, struct values values)
{
    loader->saves_nothing = true;
    for (uint32_t i = 0; i < values.count; i++) {
        loader->saves_nothing &= values.words[i].size == 0;
        if (gf_bytes_match(GF_BYTES("*[^0-9 ]*"), values.words[i], false)) {
            complain(loader, "save takes numbers of seconds and changes, or \"\"");
            return;
        }
    }
}

/* CONFIG REWRITE of Redis adds such a line to every file. It restricts nothing. */
static bool is_unrestricted_default_user(struct values values)
{
    static const char *const words[] = {"default", "on", "nopass", "~*", "+@all"};
    size_t next = 0;

    for (uint32_t i = 0; i < values.count; i++) {
        struct gf_bytes word = values.words[i];

        if (next < GF_COUNT(words) && gf_bytes_is(word, words[next]))
            next++;
        else if (!gf_bytes_is(word, "&*") && !gf_bytes_is(word, "sanitize-payload"))
            return false;
    }
    return next == GF_COUNT(words);
}

static void take_included(struct loader *loader, struct values values);

/* A line of a file, a variable, or a flag. */
static void take(struct loader *loader, struct gf_bytes name, struct values values)
{
    if (gf_bytes_is(name, "save"))
        take_save(loader, values);
    else if (gf_bytes_is(name, "rename-command"))
        take_renamed(loader, values);
    else if (gf_bytes_is(name, "include"))
        take_included(loader, values);
    else if (!gf_bytes_is(name, "user") || !is_unrestricted_default_user(values))
        take_option(loader, name, values);
}

/* ---- the config file ----------------------------------------------------------------------- */

/* One line: "name value", a comment, or nothing. */
static void take_line(struct loader *loader, struct gf_bytes line)
{
    uint32_t capacity = (uint32_t)(line.size / 2 + 1);
    struct gf_words words = {0};

    while (line.size > 0 && memchr(" \t\r", line.data[0], 3)) {
        line.data++;
        line.size--;
    }
    if (line.size == 0 || line.data[0] == '#')
        return;
    words.items = gf_alloc(GF_MEMORY_BUFFERS, capacity * sizeof(*words.items));
    words.capacity = capacity;
    if (!gf_inline_split(line, &words))
        complain(loader, "a quote is missing, or one is inside a word");
    else if (words.count > 0)
        take(loader, words.items[0],
             (struct values){.words = words.items + 1, .count = words.count - 1});
    gf_words_deinit(&words);
}

size_t gf_settings_bom_size(struct gf_bytes text)
{
    return text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

static void take_text(struct loader *loader, const char *path, struct gf_bytes text)
{
    const char *outer_source = loader->source;
    uint32_t outer_line = loader->line;
    size_t start = gf_settings_bom_size(text);

    loader->source = path;
    loader->depth++;
    for (loader->line = 1; start < text.size && !loader->gave_up; loader->line++) {
        const char *end = memchr(text.data + start, '\n', text.size - start);
        size_t size = end ? (size_t)(end - (text.data + start)) : text.size - start;

        take_line(loader, (struct gf_bytes){.data = text.data + start, .size = size});
        start += size + 1;
    }
    loader->depth--;
    loader->source = outer_source;
    loader->line = outer_line;
}

int gf_settings_read(struct gf_settings *settings, struct gf_driver *driver, struct gf_bytes text)
{
    struct loader loader = {.settings = settings, .driver = driver};
    int error;

    take_text(&loader, "", text);
    if (loader.names_durability)
        gf_settings_take_redis_words(settings);
    else
        gf_settings_derive_durability(settings, loader.saves_nothing);
    error = loader.mistakes.size > 0 ? GF_EINVAL : GF_OK;
    gf_buf_deinit(&loader.mistakes);
    return error;
}

static void take_file(struct loader *loader, const char *path)
{
    char *data;
    size_t size;
    int error;

    if (loader->depth == INCLUDES_MAX) {
        complain(loader, "include: the files include each other");
        loader->gave_up = true;
        return;
    }
    error = loader->driver->ops->file_read(loader->driver, path, &data, &size);
    if (error != GF_OK) {
        complain(loader, "cannot read %s: %s", path,
                 error == GF_EINVAL ? "it is not a file" : gf_error_text(error));
        return;
    }
    take_text(loader, path, (struct gf_bytes){.data = data, .size = size});
    gf_free(GF_MEMORY_OTHER, data);
}

/* A folder that is searched for the files of an `include` with wildcards. */
struct folder {
    struct loader *loader;
    const char *path;    /* with the / at its end; empty: where the server was started */
    const char *pattern; /* the rest of the path */
};

static void take_folder(struct loader *loader, const char *path, const char *pattern);

static void take_matching(void *context, const char *name)
{
    const struct folder *folder = context;
    struct gf_bytes first = {.data = folder->pattern, .size = strcspn(folder->pattern, "/")};
    bool is_last = folder->pattern[first.size] == '\0';
    struct gf_buf path = {0};

    if (folder->loader->gave_up || (name[0] == '.' && first.data[0] != '.') ||
        !gf_bytes_match(first, gf_bytes_of(name), false))
        return;
    gf_buf_add_text(&path, folder->path);
    gf_buf_add_text(&path, name);
    gf_buf_add(&path, is_last ? GF_BYTES("\0") : GF_BYTES("/\0"));
    if (is_last)
        take_file(folder->loader, path.data);
    else
        take_folder(folder->loader, path.data, folder->pattern + first.size + 1);
    gf_buf_deinit(&path);
}

/* A pattern may match nothing, and a wildcard for folders may match a file. But a folder that the
 * server may not read could hide a password. */
static void take_folder(struct loader *loader, const char *path, const char *pattern)
{
    struct folder folder = {.loader = loader, .path = path, .pattern = pattern};
    const char *name = path[0] ? path : ".";
    int error = loader->driver->ops->dir_list(loader->driver, name, take_matching, &folder);

    if (error == GF_EACCES)
        complain(loader, "cannot read %s: %s", name, gf_error_text(error));
}

static char *text_create(const char *data, size_t size)
{
    return memcpy(gf_alloc_zero(GF_MEMORY_OTHER, size + 1), data, size);
}

static void take_included(struct loader *loader, struct values values)
{
    const char *pattern;
    char *folder = NULL;
    char *path;

    if (values.count != 1 || values.words[0].size == 0) {
        complain(loader, "include takes one file, or a pattern for several");
        return;
    }
    path = text_create(values.words[0].data, values.words[0].size);
    pattern = strpbrk(path, "*?[");
    if (pattern) {
        while (pattern > path && pattern[-1] != '/')
            pattern--;
        folder = text_create(path, (size_t)(pattern - path));
        take_folder(loader, folder, pattern);
    } else {
        take_file(loader, path);
    }
    gf_free(GF_MEMORY_OTHER, folder);
    gf_free(GF_MEMORY_OTHER, path);
}

/* ---- variables and flags ------------------------------------------------------------------- */

/* Kubernetes puts such variables into every pod, for each service whose name begins with gofish. */
static bool is_service_link(const char *variable, struct gf_bytes name)
{
    return gf_bytes_match(GF_BYTES("*_PORT=*://*"), gf_bytes_of(variable), false) ||
           gf_bytes_match(GF_BYTES("*PORT_[0-9]*"), name, false) ||
           gf_bytes_match(GF_BYTES("*SERVICE_*"), name, false);
}

/* "TCP_KEEPALIVE" of "GOFISH_TCP_KEEPALIVE=60". Empty if the variable is not meant as an option. */
static struct gf_bytes variable_name(const char *variable)
{
    static const char prefix[] = "GOFISH_";
    struct gf_bytes name;

    if (strncmp(variable, prefix, strlen(prefix)) != 0 || !strchr(variable, '='))
        return GF_BYTES("");
    name.data = variable + strlen(prefix);
    name.size = strcspn(name.data, "=");
    return is_service_link(variable, name) ? GF_BYTES("") : name;
}

static void take_environment(struct loader *loader, char **environment)
{
    for (; environment && *environment; environment++) {
        struct gf_bytes name = variable_name(*environment);
        struct gf_bytes value;

        if (!gf_settings_find(name))
            continue;
        value = gf_bytes_of(name.data + name.size + 1);
        loader->source = *environment;
        take(loader, name, (struct values){.words = &value, .count = 1});
    }
    loader->source = NULL;
}

void gf_settings_log_unknown_variables(char **environment)
{
    for (; *environment; environment++) {
        struct gf_bytes name = variable_name(*environment);

        if (name.size > 0 && !gf_settings_find(name))
            gf_log_line(GF_LOG_WARNING,
                        "GOFISH_%.*s is ignored: there is no such option; --help lists them",
                        (int)name.size, name.data);
    }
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
static void take_flag(struct loader *loader, struct gf_bytes name, char **argv, uint32_t count)
{
    const struct gf_option *row = gf_settings_find(name);
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(*words));

    for (uint32_t i = 0; i < count; i++)
        words[i] = gf_bytes_of(argv[i]);
    if (count == 0 && row && row->type == GF_OPTION_BOOL)
        words[count++] = GF_BYTES("yes");
    take(loader, name, (struct values){.words = words, .count = count});
    gf_free(GF_MEMORY_OTHER, words);
}

/* --name value, --name=value, or "--name value" as one argument. */
static void take_flags(struct loader *loader, const struct gf_settings_source *source)
{
    for (int i = 1; i < source->argc; i++) {
        char *flag = source->argv[i];
        char *equals = strchr(flag, '=');
        struct gf_bytes name;

        if (is_config_path(source, i))
            continue;
        if (strncmp(flag, "--", 2) != 0) {
            complain(
                loader,
                "unexpected argument '%s': options begin with --, a config file is the first word",
                flag);
            return;
        }
        if (flag[strcspn(flag, " =")] == ' ') {
            take_line(loader, gf_bytes_of(flag + 2));
            continue;
        }
        name = gf_bytes_of(flag + 2);
        if (equals)
            name.size = (size_t)(equals - flag - 2);
        if (gf_bytes_is(name, "config")) {
            i += equals ? 0 : 1;
        } else if (equals) {
            take_flag(loader, name, (char *[]){equals + 1}, 1);
        } else {
            uint32_t count = flag_words(source, i + 1, name);

            take_flag(loader, name, source->argv + i + 1, count);
            i += (int)count;
        }
    }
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

/* Variables and flags, and what follows for durability. An explicit `durability` overrules Redis's
 * words in the file; without one, the words of all sources decide together. */
static void take_overrides(struct loader *loader, const struct gf_settings_source *source)
{
    struct gf_settings *settings = loader->settings;
    int appendonly = settings->appendonly;
    int appendfsync = settings->appendfsync;

    gf_settings_take_redis_words(settings);
    take_environment(loader, source->environment);
    take_flags(loader, source);
    if (loader->names_durability)
        return;
    if (settings->appendonly == GF_APPEND_AUTO)
        settings->appendonly = appendonly;
    if (settings->appendfsync == GF_APPEND_AUTO)
        settings->appendfsync = appendfsync;
    gf_settings_derive_durability(settings, loader->saves_nothing);
}

static void load(struct loader *loader, const struct gf_settings_source *source,
                 const char *config_path)
{
    struct gf_settings *settings = loader->settings;
    char why[WHY_SIZE];

    if (config_path)
        take_file(loader, config_path);
    take_overrides(loader, source);
    if (gf_settings_check(settings, why, sizeof(why)) != GF_OK)
        complain(loader, "%s", why);
    if (settings->bind[strspn(settings->bind, " ")] == '\0')
        complain(loader, "bind: names no address to listen on; try --bind 127.0.0.1");
}

static void mistakes_format(const struct gf_buf *mistakes, char *text, size_t capacity)
{
    size_t room = capacity - sizeof(MORE_MISTAKES);
    bool fits = mistakes->size <= room;

    snprintf(text, capacity, "%.*s%s", (int)(fits ? mistakes->size : room), mistakes->data,
             fits ? "" : MORE_MISTAKES);
}

int gf_settings_load(struct gf_settings *settings, const struct gf_settings_source *source,
                     enum gf_settings_action *ret_action, const char **ret_config_path,
                     char *ret_why, size_t why_size)
{
    struct loader loader = {.settings = settings, .driver = source->driver};
    int error = settings_scan_flags(source, ret_action, ret_config_path, ret_why, why_size);

    gf_settings_init(settings);
    if (error == GF_OK && *ret_action == GF_SETTINGS_RUN)
        load(&loader, source, *ret_config_path);
    if (loader.mistakes.size > 0) {
        mistakes_format(&loader.mistakes, ret_why, why_size);
        error = GF_EINVAL;
    }
    gf_buf_deinit(&loader.mistakes);
    if (error != GF_OK)
        gf_settings_deinit(settings);
    return error;
}
