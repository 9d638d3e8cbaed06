/* The config file that CONFIG REWRITE writes. */
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/settings.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "core/text.h"
#include "shards/base/settings/scope.h"
#include "shards/base/settings/word_list.h"

/* Whether a value is read back as it is when it stands in the file without quotes: it is one word
 * or, of an option that is a list, words with one space between them. */
static bool is_plain(struct gf_bytes value, bool is_list)
{
    bool word = false; /* the byte before is one of a word */

    for (size_t i = 0; i < value.size; i++) {
        if (strchr("\t\v\f\"'#", value.data[i]) || (value.data[i] == ' ' && !(is_list && word)))
            return false;
        word = value.data[i] != ' ';
    }
    return word;
}

static void append_value(struct gf_buf *buf, struct gf_bytes value, bool is_list)
{
    if (is_plain(value, is_list)) {
        gf_buf_add(buf, value);
        return;
    }
    gf_buf_add_text(buf, "\"");
    for (size_t i = 0; i < value.size; i++) {
        if (value.data[i] == '"' || value.data[i] == '\\')
            gf_buf_add_text(buf, "\\");
        gf_buf_add(buf, (struct gf_bytes){.data = value.data + i, .size = 1});
    }
    gf_buf_add_text(buf, "\"");
}

/* "name value", as Redis, too, would read it back. */
static void append_line(struct gf_buf *buf, const struct gf_option *row, struct gf_bytes value)
{
    char name[64];

    gf_buf_add_text(buf, gf_option_public_name(row, name));
    gf_buf_add_text(buf, " ");
    append_value(buf, value, gf_settings_takes_words(gf_bytes_of(name)));
    gf_buf_add_text(buf, "\n");
}

static void append_setting(struct gf_buf *buf, const struct gf_settings *settings,
                           const struct gf_option *row)
{
    char number[GF_SETTINGS_VALUE_SIZE];

    append_line(buf, row, gf_settings_value(settings, row, number));
}

/* Of an option whose lines add up: the items that the file does not have. */
static void append_items(struct gf_buf *buf, const struct gf_settings *settings,
                         const struct gf_settings *said, const struct gf_option *row)
{
    char number[GF_SETTINGS_VALUE_SIZE]; /* unused: the values are texts */
    struct gf_buf items = {0};

    gf_word_list_add_missing(&items, row, gf_settings_value(settings, row, number),
                             gf_settings_value(said, row, number));
    if (items.size > 0)
        append_line(buf, row, (struct gf_bytes){.data = items.data, .size = items.size});
    gf_buf_deinit(&items);
}

static bool has_user(const struct gf_settings *settings, struct gf_bytes entry)
{
    return gf_rope_find(gf_settings_users(settings), 0, gf_word_list_next(&entry),
                        &(struct gf_rope_line){0});
}

/* A user of an included file is left to that file: a second line would stop the next start. */
static void append_users(struct gf_buf *buf, const struct gf_settings *settings,
                         const struct gf_settings *said)
{
    for (struct gf_bytes rest = gf_rope_flatten(gf_settings_users(settings)); rest.size > 0;) {
        struct gf_bytes entry = gf_text_cut(&rest, '\t');

        if (has_user(said, entry))
            continue;
        gf_buf_add_text(buf, "user");
        while (entry.size > 0) {
            gf_buf_add_text(buf, " ");
            append_value(buf, gf_text_cut(&entry, ' '), false);
        }
        gf_buf_add_text(buf, "\n");
    }
}

/* The option that a line sets, or NULL for a line that always stays: a comment, what is not known,
 * a line that adds to others, and one that says when Redis is to save. */
static const struct gf_option *line_option(struct gf_bytes line, bool has_users)
{
    const struct gf_option *row;
    size_t size = 0;

    while (line.size > 0 && (line.data[0] == ' ' || line.data[0] == '\t')) {
        line.data++;
        line.size--;
    }
    while (size < line.size && !memchr(" \t", line.data[size], 2))
        size++;
    line.size = size;
    /* Without users, a `user` line holds the password, and must not outlast it. */
    row =
        gf_settings_find(gf_bytes_is(line, "user") && !has_users ? GF_BYTES("requirepass") : line);
    return !row || gf_bytes_is(line, "save") || gf_word_list_item_words(row) > 0 ? NULL : row;
}

/* A hold keeps the way back to the last release, which refuses a file with options that it lacks.
 * None of these can change at runtime, so their flag or variable is still there. */
static bool bars_way_back(const struct gf_settings *settings, const struct gf_option *row)
{
    return settings->cluster_hold_version != 0 &&
           (row->offset == offsetof(struct gf_settings, cluster_hold_version) ||
            row->offset == offsetof(struct gf_settings, cluster_auto_form) ||
            row->offset == offsetof(struct gf_settings, cluster_moved_from) ||
            row->offset == offsetof(struct gf_settings, cluster_copied_from));
}

/* The options that it stands for are written instead. Behind them, `cache` would undo a CONFIG SET
 * of maxmemory. */
static bool is_shorthand(const struct gf_option *row)
{
    return row->offset == offsetof(struct gf_settings, cache) ||
           gf_settings_follows_durability(row);
}

/* What the file does not say, or takes back further down or in a file that it includes. */
static void append_missing(struct gf_buf *buf, const struct gf_settings *settings,
                           struct gf_driver *driver)
{
    struct gf_settings said;
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);

    gf_settings_init(&said);
    (void)gf_settings_read(&said, driver, (struct gf_bytes){.data = buf->data, .size = buf->size});
    for (size_t i = 0; i < count; i++) {
        if (gf_settings_is_users(&rows[i]))
            append_users(buf, settings, &said);
        else if (gf_word_list_item_words(&rows[i]) > 0)
            append_items(buf, settings, &said, &rows[i]);
        else if (gf_settings_differ(settings, &said, &rows[i]) && !is_shorthand(&rows[i]) &&
                 !gf_settings_is_indexes(&rows[i]) && !gf_settings_is_destinations(&rows[i]) &&
                 !bars_way_back(settings, &rows[i]))
            append_setting(buf, settings, &rows[i]);
    }
    gf_settings_deinit(&said);
}

struct gf_buf gf_settings_rewrite(const struct gf_settings *settings, struct gf_driver *driver,
                                  struct gf_bytes old)
{
    struct gf_buf buf = {0};
    size_t count;
    const struct gf_option *rows = gf_settings_rows(&count);
    bool *seen = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*seen));
    struct gf_settings said;
    struct gf_bytes rest = gf_settings_skip_bom(old);

    gf_settings_init(&said);
    (void)gf_settings_read(&said, driver, old);

    while (rest.size > 0) {
        struct gf_bytes line = gf_settings_line_next(&rest);
        size_t size = (size_t)(rest.data - line.data); /* with its end */
        const struct gf_option *row = line_option(line, settings->user[0] || said.user[0]);
        bool is_true = !row || (!gf_settings_differ(settings, &said, row) &&
                                !gf_settings_follows_durability(row));

        if (gf_settings_is_users(row))
            continue; /* append_users writes them anew */
        if (is_true) {
            gf_buf_add(&buf, (struct gf_bytes){.data = line.data, .size = size});
            gf_buf_add_text(&buf, size > line.size ? "" : "\n");
        } else if (!seen[row - rows]) {
            seen[row - rows] = true;
            append_setting(&buf, settings, row);
        } /* else: the same option once more; the first line now says its value */
    }
    gf_free(GF_MEMORY_OTHER, seen);
    gf_settings_deinit(&said);
    append_missing(&buf, settings, driver);
    return buf;
}
