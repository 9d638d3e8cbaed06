/* Where options come from at start: the config file, variables, the command line.
 *
 * A line of the file is a name and words, split as a client's inline commands are, which is how
 * Redis reads its own. directive.h says what they mean; only `include` is handled here.
 */
#include "shards/base/settings/settings.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "core/driver.h"
#include "core/error.h"
#include "core/text.h"
#include "protocol/inline.h"
#include "protocol/parser.h"
#include "shards/base/settings/cache.h"
#include "shards/base/settings/directive.h"
#include "shards/base/settings/foreign.h"
#include "shards/base/settings/old_line.h"
#include "shards/base/settings/secret.h"
#include "shards/base/settings/user_line.h"

#define INCLUDES_MAX 16 /* files that include each other, one in the other */
#define WHY_SIZE 512
#define MORE_MISTAKES "... and more"

static void take_included(struct gf_loader *loader, struct gf_values values);

/* A line of a file, a variable, or a flag. */
static void take(struct gf_loader *loader, struct gf_bytes name, struct gf_values values)
{
    if (gf_bytes_is(name, "include"))
        take_included(loader, values);
    else
        gf_directive_take(loader, name, values);
}

/* ---- the config file ----------------------------------------------------------------------- */

/* "name value ...", by the rules of Redis. */
static void take_words(struct gf_loader *loader, struct gf_bytes line)
{
    uint32_t capacity = (uint32_t)(line.size / 2 + 1);
    struct gf_words words = {0};

    words.items = gf_alloc(GF_MEMORY_BUFFERS, capacity * sizeof(*words.items));
    words.capacity = capacity;
    if (!gf_inline_split(line, &words))
        gf_loader_complain(loader, "a quote is missing, or one is inside a word");
    else if (words.count > 0)
        take(loader, words.items[0],
             (struct gf_values){.words = words.items + 1, .count = words.count - 1});
    gf_words_deinit(&words);
}

/* Whether an old value is taken. If it is not, the mistake of the first reading is enough. */
static bool take_old_value(struct gf_loader *loader, struct gf_bytes name, struct gf_bytes value)
{
    size_t mistakes_size = loader->mistakes.size;

    gf_directive_take(loader, name, (struct gf_values){.words = &value, .count = 1});
    if (loader->mistakes.size > mistakes_size) {
        loader->mistakes.size = mistakes_size;
        return false;
    }
    gf_loader_warn(loader, "%.*s %s", (int)name.size, name.data,
                   value.size == 0 ? "has no value, and is read as empty; write \"\""
                                   : "is read as the whole rest of the line, with any quotes and "
                                     "comments; put the value in double quotes, with \\ before "
                                     "each \" and \\");
    return true;
}

/* Another password or data directory than before an upgrade must not go unnoticed. A value with
 * these two characters cannot be written so that both readings agree. */
static void compare_old_value(struct gf_loader *loader, struct gf_bytes name, struct gf_bytes old)
{
    const struct gf_settings *settings = loader->settings;
    const char *value = gf_bytes_is(name, "dir") ? settings->dir : settings->requirepass;

    if ((gf_bytes_is(name, "dir") || gf_bytes_is(name, "requirepass")) && !strpbrk(value, "\"\\") &&
        !gf_bytes_equal(old, gf_bytes_of(value)))
        gf_loader_warn(loader,
                       "%.*s: quotes and backslashes are read as in Redis, while the first release "
                       "kept them in the value; write the value in plain double quotes",
                       (int)name.size, name.data);
}

/* One line: "name value", a comment, or nothing. */
static void take_line(struct gf_loader *loader, struct gf_bytes line)
{
    size_t mistakes_size = loader->mistakes.size;
    struct gf_bytes name;
    struct gf_bytes value;

    while (line.size > 0 && memchr(" \t", line.data[0], 2)) {
        line.data++;
        line.size--;
    }
    if (line.size == 0 || line.data[0] == '#')
        return;
    take_words(loader, line);
    if (!gf_old_line_read(line, &name, &value))
        return;
    if (loader->mistakes.size == mistakes_size)
        compare_old_value(loader, name, value);
    else if (take_old_value(loader, name, value))
        loader->mistakes.size = mistakes_size;
}

struct gf_bytes gf_settings_line_next(struct gf_bytes *rest)
{
    struct gf_bytes line = {.data = rest->data};
    size_t taken;

    while (line.size < rest->size && !memchr("\r\n", line.data[line.size], 2))
        line.size++;
    taken = line.size;
    taken += taken < rest->size && line.data[taken] == '\r';
    taken += taken < rest->size && line.data[taken] == '\n';
    *rest = (struct gf_bytes){.data = rest->data + taken, .size = rest->size - taken};
    return line;
}

struct gf_bytes gf_settings_skip_bom(struct gf_bytes text)
{
    (void)gf_text_take(&text, "\xef\xbb\xbf");
    return text;
}

static void take_text(struct gf_loader *loader, const char *path, struct gf_bytes text)
{
    const char *outer_source = loader->source;
    uint32_t outer_line = loader->line;
    struct gf_bytes rest = gf_settings_skip_bom(text);

    loader->source = path;
    loader->depth++;
    for (loader->line = 1; rest.size > 0 && !loader->gave_up; loader->line++)
        take_line(loader, gf_settings_line_next(&rest));
    loader->depth--;
    loader->source = outer_source;
    loader->line = outer_line;
}

static bool names_durability(const struct gf_loader *loader)
{
    return gf_loader_has_named(loader, gf_settings_find(GF_BYTES("durability")));
}

int gf_settings_read(struct gf_settings *settings, struct gf_driver *driver, struct gf_bytes text)
{
    struct gf_loader loader = {.settings = settings, .driver = driver};
    int error;

    take_text(&loader, "", text);
    if (names_durability(&loader))
        gf_settings_take_redis_words(settings);
    else
        gf_settings_derive_durability(settings, loader.saves_nothing);
    gf_cache_set_defaults(&loader);
    error = loader.mistakes.size > 0 ? GF_EINVAL : GF_OK;
    gf_loader_deinit(&loader);
    return error;
}

static void take_file(struct gf_loader *loader, const char *path)
{
    char *data;
    size_t size;
    int error;

    if (loader->depth == INCLUDES_MAX) {
        gf_loader_complain(loader, "include: the files include each other");
        loader->gave_up = true;
        return;
    }
    error = loader->driver->ops->file_read(loader->driver, path, &data, &size);
    if (error != GF_OK) {
        gf_loader_complain(loader, "cannot read %s: %s", path,
                           error == GF_EINVAL ? "it is not a file" : gf_error_text(error));
        return;
    }
    loader->files_count++;
    take_text(loader, path, (struct gf_bytes){.data = data, .size = size});
    gf_free(GF_MEMORY_OTHER, data);
}

/* A folder that is searched for the files of an `include` with wildcards. */
struct folder {
    struct gf_loader *loader;
    const char *path;    /* with the / at its end; empty: where the server was started */
    const char *pattern; /* the rest of the path */
};

static void take_folder(struct gf_loader *loader, const char *path, const char *pattern);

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
static void take_folder(struct gf_loader *loader, const char *path, const char *pattern)
{
    struct folder folder = {.loader = loader, .path = path, .pattern = pattern};
    const char *name = path[0] ? path : ".";
    int error = loader->driver->ops->dir_list(loader->driver, name, take_matching, &folder);

    if (error == GF_EACCES || error == GF_EMFILE || error == GF_ENOMEM)
        gf_loader_complain(loader, "cannot read %s: %s", name, gf_error_text(error));
}

static char *text_create(const char *data, size_t size)
{
    return memcpy(gf_alloc_zero(GF_MEMORY_OTHER, size + 1), data, size);
}

static void take_included(struct gf_loader *loader, struct gf_values values)
{
    uint32_t files_count = loader->files_count;
    const char *pattern;
    char *folder = NULL;
    char *path;

    if (values.count != 1 || values.words[0].size == 0) {
        gf_loader_complain(loader, "include takes one file, or a pattern for several");
        return;
    }
    path = text_create(values.words[0].data, values.words[0].size);
    pattern = strpbrk(path, "*?[");
    if (pattern) {
        while (pattern > path && pattern[-1] != '/')
            pattern--;
        folder = text_create(path, (size_t)(pattern - path));
        take_folder(loader, folder, pattern);
        if (loader->files_count == files_count)
            gf_loader_warn(loader, "include: no file matches %s", path);
    } else {
        take_file(loader, path);
    }
    gf_free(GF_MEMORY_OTHER, folder);
    gf_free(GF_MEMORY_OTHER, path);
}

/* ---- variables and flags ------------------------------------------------------------------- */

/* Kubernetes puts such variables into every pod, for each service whose name begins with gofish. */
static bool is_service_link(struct gf_bytes name, const char *value)
{
    return (gf_bytes_match(GF_BYTES("*PORT"), name, false) && strstr(value, "://")) ||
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
    return is_service_link(name, name.data + name.size + 1) ? GF_BYTES("") : name;
}

static void take_environment(struct gf_loader *loader, char **environment)
{
    for (; environment && *environment; environment++) {
        struct gf_bytes name = variable_name(*environment);
        struct gf_bytes value;

        if (name.size == 0)
            continue;
        value = gf_bytes_of(name.data + name.size + 1);
        loader->source = *environment;
        if (gf_settings_find(name))
            take(loader, name, (struct gf_values){.words = &value, .count = 1});
        else
            gf_loader_warn(loader, "it is ignored: there is no such option; --help=all lists them");
    }
    loader->source = NULL;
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
    /* A password may begin with --. */
    return count > 0 ||
           (index < source->argc && !gf_directive_is_flag(gf_bytes_of(source->argv[index])));
}

/* --name word ..., and a BOOL alone is `yes`. */
static void take_flag(struct gf_loader *loader, struct gf_bytes name, char **argv, uint32_t count)
{
    const struct gf_option *row = gf_settings_find(name);
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(*words));

    for (uint32_t i = 0; i < count; i++)
        words[i] = gf_bytes_of(argv[i]);
    if (count == 0 && row && row->type == GF_OPTION_BOOL)
        words[count++] = GF_BYTES("yes");
    take(loader, name, (struct gf_values){.words = words, .count = count});
    gf_free(GF_MEMORY_OTHER, words);
}

/* "name" of --name, --name=value and "--name value". Empty if the argument is no flag. */
static struct gf_bytes flag_name(const char *argument)
{
    if (strncmp(argument, "--", 2) != 0)
        return GF_BYTES("");
    return (struct gf_bytes){.data = argument + 2, .size = strcspn(argument + 2, " =")};
}

/* The argument is not shown: it may be a password, or the second word of one. */
static void refuse_argument(struct gf_loader *loader, int index)
{
    gf_loader_complain(
        loader,
        "unexpected argument number %d: options begin with --, a value with spaces needs "
        "quotes, a config file is the first word",
        index);
}

/* --name value, --name=value, or "--name value" as one argument. */
static void take_flags(struct gf_loader *loader, const struct gf_settings_source *source)
{
    for (int i = 1; i < source->argc; i++) {
        struct gf_bytes name = flag_name(source->argv[i]);
        char *behind = source->argv[i] + (name.size > 0 ? 2 + name.size : 0);

        if (is_config_path(source, i))
            continue;
        if (name.size == 0) {
            refuse_argument(loader, i);
            return;
        }
        if (*behind == ' ') {
            take_words(loader, gf_bytes_of(name.data));
        } else if (gf_bytes_is(name, "config")) {
            i += *behind == '=' ? 0 : 1;
        } else if (*behind == '=') {
            take_flag(loader, name, (char *[]){behind + 1}, 1);
        } else {
            uint32_t count = flag_words(source, i + 1, name);

            take_flag(loader, name, source->argv + i + 1, count);
            i += (int)count;
        }
    }
}

/* The config file that the argument at `index` names; NULL: it is about something else. */
static const char *config_path_at(struct gf_loader *loader, const struct gf_settings_source *source,
                                  int index)
{
    struct gf_bytes name = flag_name(source->argv[index]);

    if (is_config_path(source, index))
        return source->argv[index];
    if (!gf_bytes_is(name, "config") || name.data[name.size] == ' ')
        return NULL;
    if (name.data[name.size] == '=')
        return name.data + name.size + 1;
    if (flag_words(source, index + 1, name) == 1)
        return source->argv[index + 1];
    gf_loader_complain(loader, "--config needs a file");
    return NULL;
}

/* CONFIG REWRITE needs one file that says everything, so a second one is refused. */
static const char *config_path_find(struct gf_loader *loader,
                                    const struct gf_settings_source *source)
{
    const char *found = NULL;

    for (int i = 1; i < source->argc; i++) {
        const char *path = config_path_at(loader, source, i);

        if (path && found && strcmp(path, found) != 0)
            gf_loader_complain(loader,
                               "only one config file is read; name the other in an `include` line");
        else if (path)
            found = path;
    }
    return found;
}

static enum gf_settings_action action_find(const struct gf_settings_source *source)
{
    enum gf_settings_action action = GF_SETTINGS_RUN;

    for (int i = 1; i < source->argc; i++) {
        const char *flag = source->argv[i];
        struct gf_bytes name = flag_name(flag);

        if (strcmp(flag, "--help") == 0 || strcmp(flag, "-h") == 0)
            action = GF_SETTINGS_HELP;
        else if (strcmp(flag, "--help=all") == 0)
            action = GF_SETTINGS_HELP_ALL;
        else if (strcmp(flag, "--version") == 0 || strcmp(flag, "-v") == 0)
            action = GF_SETTINGS_VERSION;
        else if (gf_settings_is_secret(gf_settings_find(name)) && name.data[name.size] == '\0')
            i++; /* a password may be -v */
    }
    return action;
}

/* Variables and flags, and what follows for durability. An explicit `durability` overrules Redis's
 * words in the file; without one, the words of all sources decide together. */
static void take_overrides(struct gf_loader *loader, const struct gf_settings_source *source)
{
    struct gf_settings *settings = loader->settings;
    int appendonly = settings->appendonly;
    int appendfsync = settings->appendfsync;

    gf_settings_take_redis_words(settings);
    take_environment(loader, source->environment);
    take_flags(loader, source);
    if (names_durability(loader))
        return;
    if (settings->appendonly == GF_APPEND_AUTO)
        settings->appendonly = appendonly;
    if (settings->appendfsync == GF_APPEND_AUTO)
        settings->appendfsync = appendfsync;
    gf_settings_derive_durability(settings, loader->saves_nothing);
}

static void load(struct gf_loader *loader, const struct gf_settings_source *source,
                 const char *config_path)
{
    struct gf_settings *settings = loader->settings;
    char why[WHY_SIZE];

    if (config_path)
        take_file(loader, config_path);
    take_overrides(loader, source);
    gf_cache_set_defaults(loader);
    gf_user_line_check(loader);
    gf_foreign_check(loader);
    if (gf_settings_check(settings, why, sizeof(why)) != GF_OK)
        gf_loader_complain(loader, "%s", why);
    if (settings->bind[strspn(settings->bind, " ")] == '\0')
        gf_loader_complain(loader, "bind: names no address to listen on; try --bind 127.0.0.1");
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
    struct gf_loader loader = {.settings = settings, .driver = source->driver};
    int error = GF_OK;

    gf_settings_init(settings);
    *ret_action = action_find(source);
    *ret_config_path = config_path_find(&loader, source);
    if (*ret_action == GF_SETTINGS_RUN)
        load(&loader, source, *ret_config_path);
    if (loader.mistakes.size > 0) {
        mistakes_format(&loader.mistakes, ret_why, why_size);
        gf_settings_deinit(settings);
        error = GF_EINVAL;
    } else if (source->warnings) {
        *source->warnings = loader.warnings;
        loader.warnings = (struct gf_buf){0};
    }
    gf_loader_deinit(&loader);
    return error;
}
