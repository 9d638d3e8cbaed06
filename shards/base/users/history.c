/* Reads and extends the first entry of the setting. See history.h. */
#include "shards/base/users/history.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/hash.h"
#include "core/text.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/settings.h"
#include "shards/base/users/table.h"

#define MARKS_MAX 1024u

struct history {
    uint64_t count;
    struct gf_bytes marks; /* the last ones */
    size_t size;
};

static struct history history_parse(const struct gf_settings *settings)
{
    struct history it = {.marks = GF_BYTES("")};
    struct gf_rope_line first;

    if (settings->user[0] != ' ')
        return it;
    first = gf_rope_line_at(gf_settings_users(settings), 0);
    if (!gf_text_take(&first.text, " @"))
        return it;
    it.marks = first.text;
    it.size = first.range.size;
    if (!gf_bytes_parse_u64(gf_text_cut(&it.marks, ','), &it.count) ||
        it.marks.size % GF_HISTORY_MARK_SIZE != 0)
        it.marks.size = 0;
    return it;
}

static struct gf_history_mark mark_make(struct gf_bytes name, struct gf_bytes rules, uint64_t seed)
{
    struct gf_history_mark mark;

    snprintf(mark.text, sizeof(mark.text), "%016" PRIx64 "%016" PRIx64,
             gf_hash64(name.data, name.size, 0), gf_hash64(rules.data, rules.size, seed));
    return mark;
}

struct gf_history_mark gf_history_mark_of(struct gf_bytes entry)
{
    return mark_make(gf_users_entry_name(entry), gf_users_entry_rules(entry), 0);
}

struct gf_history_mark gf_history_mark_of_passwords(const struct gf_settings *settings)
{
    struct gf_password_hash second =
        gf_password_hash_of_option(gf_bytes_of(settings->second_password));

    return mark_make(GF_BYTES(""), gf_bytes_of(second.text), gf_users_option_digest(settings));
}

struct gf_bytes gf_history_skip(const struct gf_settings *settings)
{
    return gf_text_skip(gf_rope_flatten(gf_settings_users(settings)), gf_history_size(settings));
}

size_t gf_history_size(const struct gf_settings *settings)
{
    return history_parse(settings).size;
}

bool gf_history_is_all(const struct gf_settings *settings)
{
    return gf_history_size(settings) == gf_settings_users(settings)->size;
}

uint64_t gf_history_count(const struct gf_settings *settings)
{
    return history_parse(settings).count;
}

uint64_t gf_history_seen_by(struct gf_bytes baseline)
{
    uint64_t count;

    return gf_text_take(&baseline, GF_HISTORY_SEEN) &&
                   gf_bytes_parse_u64(gf_text_cut(&baseline, '\n'), &count)
               ? count
               : 0;
}

bool gf_history_has(const struct gf_settings *settings, const char *mark, uint64_t seen_count)
{
    struct history it = history_parse(settings);

    for (; it.marks.size > 0 && it.count > seen_count; it.count--) {
        it.marks.size -= GF_HISTORY_MARK_SIZE;
        if (memcmp(it.marks.data + it.marks.size, mark, GF_HISTORY_MARK_SIZE / 2) == 0)
            return memcmp(it.marks.data + it.marks.size, mark, GF_HISTORY_MARK_SIZE) == 0;
    }
    return false;
}

void gf_history_prepend(const struct gf_settings *settings, struct gf_bytes marks,
                        struct gf_buf *users)
{
    struct history old = history_parse(settings);
    struct gf_buf all = {0}, next = {0};
    struct gf_bytes kept;

    GF_ASSERT(marks.size % GF_HISTORY_MARK_SIZE == 0);
    gf_buf_add(&all, old.marks);
    gf_buf_add(&all, marks);
    kept = gf_buf_bytes(&all);
    while (kept.size / GF_HISTORY_MARK_SIZE > MARKS_MAX)
        kept = gf_text_skip(kept, GF_HISTORY_MARK_SIZE);
    if (kept.size > 0) {
        gf_text_format(&next, " @%" PRIu64 ",", old.count + marks.size / GF_HISTORY_MARK_SIZE);
        gf_buf_add(&next, kept);
        gf_buf_add_text(&next, "\t");
    }
    gf_buf_add(&next, gf_buf_bytes(users));
    gf_buf_deinit(&all);
    gf_buf_deinit(users);
    *users = next;
}
