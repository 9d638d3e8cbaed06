/* Sets options from words. An option that asks for safety is never weakened without a warning. */
#include "shards/base/settings/directive.h"

#include <ctype.h>
#include <string.h>

#include "core/error.h"
#include "core/text.h"
#include "shards/base/settings/foreign.h"
#include "shards/base/settings/replicaof.h"
#include "shards/base/settings/secret.h"
#include "shards/base/settings/settings.h"
#include "shards/base/settings/user_line.h"
#include "shards/base/settings/word_list.h"

#define VALUE_SHOWN_MAX 64 /* bytes of a wrong value in its error message */

/* The start of a text, as far as it can be the name of an option. */
static struct gf_bytes name_of(struct gf_bytes text)
{
    size_t size = 0;

    while (size < text.size &&
           (isalnum((unsigned char)text.data[size]) || memchr("-_", text.data[size], 2)))
        size++;
    return (struct gf_bytes){.data = text.data, .size = size};
}

bool gf_directive_is_flag(struct gf_bytes word)
{
    struct gf_bytes name;

    if (word.size < 2 || memcmp(word.data, "--", 2) != 0)
        return false;
    name = name_of((struct gf_bytes){.data = word.data + 2, .size = word.size - 2});
    return gf_settings_find(name) || gf_bytes_is(name, "config") || gf_bytes_is(name, "include") ||
           gf_bytes_is(name, "rename-command");
}

/* ---- one value ----------------------------------------------------------------------------- */

/* A password may be glued to its option's name, or be alone on a line or in an included file. */
static void refuse_name(struct gf_loader *loader, struct gf_bytes name, struct gf_values values)
{
    struct gf_bytes shown = name_of(name);

    for (struct gf_bytes start = shown; start.size > 0; start.size--) {
        if (gf_settings_is_secret(gf_settings_find(start)))
            shown = start;
    }
    if (loader->line > 0 && values.count == 0 && !gf_settings_find(shown))
        gf_loader_complain(loader, "unknown option without a value; a line is `name value`");
    else
        gf_loader_complain(loader, "unknown option '%.*s%s'; --help=all lists them",
                           (int)shown.size, shown.data, shown.size < name.size ? "..." : "");
}

static void refuse_value(struct gf_loader *loader, const struct gf_option *row,
                         struct gf_bytes value, const char *why)
{
    int size = (int)(value.size < VALUE_SHOWN_MAX ? value.size : VALUE_SHOWN_MAX);
    char name[64];

    gf_option_public_name(row, name);
    if (gf_settings_is_secret(row))
        gf_loader_complain(loader, "%s (its value is not shown): %s", name, why);
    else
        gf_loader_complain(loader, "%s '%.*s': %s%s", name, size, value.data, why,
                           row->type == GF_OPTION_SIZE ? ", for example 512mb" : "");
}

/* Whether the empty value of an option turns a protection off. */
static bool is_guard(const struct gf_option *row)
{
    return row->offset == offsetof(struct gf_settings, requirepass) ||
           row->offset == offsetof(struct gf_settings, sentinel_password) ||
           row->offset == offsetof(struct gf_settings, cluster_secret_file) ||
           row->offset == offsetof(struct gf_settings, peers) || gf_settings_is_memory_limit(row);
}

/* An empty variable or flag is often what is left of a template whose input was missing. */
static bool may_empty_guard(struct gf_loader *loader, const struct gf_option *row)
{
    bool is_variable = loader->source && loader->line == 0;
    char name[64];

    gf_option_public_name(row, name);
    if (gf_option_is_initial(row, loader->settings)) {
        if (loader->line == 0 && gf_settings_is_secret(row))
            gf_loader_warn(loader, "%s is empty, which means no password", name);
        return true;
    }
    if (is_variable)
        gf_loader_warn(loader, "it is empty, so the %s of the config file stays", name);
    else
        gf_loader_warn(loader, "%s is empty, and turns off the one that was given before", name);
    return !is_variable;
}

static void set_option(struct gf_loader *loader, const struct gf_option *row, struct gf_bytes value)
{
    char why[256];

    gf_loader_note_named(loader, row);
    if (gf_settings_set(loader->settings, row, value, why, sizeof(why)) != GF_OK)
        refuse_value(loader, row, value, why);
    else if (row->offset == offsetof(struct gf_settings, replicaof) && value.size > 0 &&
             !gf_source_address_parse(loader->settings->replicaof).host[0])
        refuse_value(loader, row, value, "it takes a host and a port");
    else if (row->offset == offsetof(struct gf_settings, cache) && loader->settings->cache > 0)
        loader->settings->maxmemory = loader->settings->cache;
    else if (row->offset == offsetof(struct gf_settings, appendonly))
        loader->asks_for_log = loader->settings->appendonly == GF_APPEND_YES;
    else if (row->offset == offsetof(struct gf_settings, appendfsync))
        loader->asks_for_sync = loader->settings->appendfsync == GF_APPEND_ALWAYS;
    else if (row->offset == offsetof(struct gf_settings, requirepass) && value.size > 0)
        gf_user_line_note(loader, value);
}

/* ---- lists that add up --------------------------------------------------------------------- */

/* Without a shell, as in a pod specification, the quotes of an empty word arrive as they are. */
static bool is_no_name(struct gf_bytes text)
{
    return text.size == 0 || gf_bytes_is(text, "\"\"") || gf_bytes_is(text, "''");
}

static bool is_pairs(struct gf_bytes text)
{
    while (gf_word_list_next(&text).size > 0) {
        if (is_no_name(gf_word_list_next(&text)))
            return false;
    }
    return true;
}

static void add_items(struct gf_loader *loader, const struct gf_option *row, struct gf_buf *items)
{
    char number[GF_SETTINGS_VALUE_SIZE];
    struct gf_bytes known = gf_settings_value(loader->settings, row, number);
    struct gf_buf list = {0};

    for (size_t i = 0; i < items->size; i++) {
        if (row->offset == offsetof(struct gf_settings, disabled_commands) &&
            memchr(",\t", items->data[i], 2))
            items->data[i] = ' ';
    }
    if (gf_word_list_item_words(row) == 2 && !is_pairs(gf_buf_bytes(items))) {
        gf_loader_complain(loader, "renamed-commands takes pairs of a command and its new name; "
                                   "disabled-commands is for those without one");
        return;
    }
    gf_buf_add(&list, known);
    gf_word_list_add_missing(&list, row, gf_buf_bytes(items), known);
    set_option(loader, row, gf_buf_bytes(&list));
    gf_buf_deinit(&list);
}

/* ---- any option ---------------------------------------------------------------------------- */

/* Where only the default works, any number will do: the complaint is to be about that. */
bool gf_settings_takes_words(struct gf_bytes name)
{
    static const char *const lists[] = {
        "bind",
        "client-output-buffer-limit",
        "maxmemory-spared-databases",
        "oom-score-adj-values",
        "rdma-bind",
        "rename-command",
        "shutdown-on-sigint",
        "shutdown-on-sigterm",
        "user",
        "replicaof",
        "slaveof",
    };
    const struct gf_option *row = gf_settings_find(name);

    for (size_t i = 0; i < GF_COUNT(lists); i++) {
        if (gf_bytes_is(name, lists[i]))
            return true;
    }
    return row && (gf_option_is_constant(row) || gf_word_list_item_words(row) > 0);
}

/* What is wrong with the words of an option, whatever they say; NULL: nothing. */
static const char *form_mistake(struct gf_bytes name, struct gf_values values)
{
    const struct gf_option *row = gf_settings_find(name);
    bool has_hashes = gf_bytes_is(name, "user"); /* of passwords: they begin with # */

    if (values.count == 0)
        return "needs a value";
    for (uint32_t i = 1; i < values.count; i++) {
        if (!has_hashes && values.words[i].size > 0 && values.words[i].data[0] == '#')
            return "is followed by a comment, which needs a line of its own";
        if (values.words[i].size == 0 && row && gf_word_list_item_words(row) == 2)
            return "has an empty word; disabled-commands is for commands without a new name";
        if (gf_directive_is_flag(values.words[i]))
            return "is followed by another flag, which must be an argument of its own";
    }
    if (values.count > 1 && !gf_settings_takes_words(name))
        return "takes one value; one with spaces must be in quotes";
    return NULL;
}

static struct gf_buf values_join(struct gf_values values)
{
    struct gf_buf text = {0};

    for (uint32_t i = 0; i < values.count; i++) {
        gf_buf_add_text(&text, i > 0 ? " " : "");
        gf_buf_add(&text, values.words[i]);
    }
    return text;
}

static void take_value(struct gf_loader *loader, const struct gf_option *row, struct gf_buf *text)
{
    if (gf_word_list_item_words(row) > 0)
        add_items(loader, row, text);
    else if (text->size > 0 || !is_guard(row) || may_empty_guard(loader, row))
        set_option(loader, row, gf_buf_bytes(text));
}

static void take_option(struct gf_loader *loader, struct gf_bytes name, struct gf_values values)
{
    const struct gf_option *row = gf_settings_find(name);
    const char *mistake = form_mistake(name, values);
    struct gf_buf text = values_join(values);

    if (mistake && (row || gf_foreign_is_option(name)))
        gf_loader_complain(loader, "%.*s %s", (int)name.size, name.data, mistake);
    else if (!row && !gf_foreign_is_option(name))
        refuse_name(loader, name, values);
    else if (!gf_foreign_take(loader, name, gf_buf_bytes(&text)))
        take_value(loader, row, &text);
    gf_buf_deinit(&text);
}

/* ---- directives with rules of their own ---------------------------------------------------- */

static bool is_one_word(struct gf_bytes text)
{
    return text.size > 0 && !memchr(text.data, ' ', text.size);
}

static void take_renamed(struct gf_loader *loader, struct gf_values values)
{
    bool disables = values.count == 2 && is_no_name(values.words[1]);
    struct gf_buf text;

    if (values.count != 2 || values.words[0].size == 0 ||
        !(disables || (is_one_word(values.words[0]) && is_one_word(values.words[1])))) {
        gf_loader_complain(loader,
                           "rename-command takes a command and a new name without spaces, or \"\"");
        return;
    }
    values.count -= disables;
    text = values_join(values);
    add_items(loader,
              gf_settings_find(gf_bytes_of(disables ? "disabled-commands" : "renamed-commands")),
              &text);
    gf_buf_deinit(&text);
}

/* The log has each change sooner than any snapshot would. Only "never" makes a difference. */
static void take_save(struct gf_loader *loader, struct gf_values values)
{
    loader->saves_nothing = true;
    for (uint32_t i = 0; i < values.count; i++) {
        loader->saves_nothing &= values.words[i].size == 0;
        if (gf_bytes_match(GF_BYTES("*[^0-9 ]*"), values.words[i], false)) {
            gf_loader_complain(loader, "save takes numbers of seconds and changes, or \"\"");
            return;
        }
    }
}

static void take_user(struct gf_loader *loader, struct gf_values values)
{
    const char *mistake = form_mistake(GF_BYTES("user"), values);
    struct gf_bytes password;

    if (mistake)
        gf_loader_complain(loader, "user %s", mistake);
    else if (!gf_user_line_is_password(loader, values, &password))
        gf_user_line_add(loader, values);
    else if (password.size > 0)
        set_option(loader, gf_settings_find(GF_BYTES("requirepass")), password);
}

void gf_directive_take(struct gf_loader *loader, struct gf_bytes name, struct gf_values values)
{
    if (gf_bytes_is(name, "save"))
        take_save(loader, values);
    else if (gf_bytes_is(name, "rename-command"))
        take_renamed(loader, values);
    else if (gf_bytes_is(name, "user"))
        take_user(loader, values);
    else
        take_option(loader, name, values);
}
