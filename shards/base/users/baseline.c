/* A three-way merge, user by user. See baseline.h. */
#include "shards/base/users/baseline.h"

#include <inttypes.h>

#include "core/hash.h"
#include "core/text.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/settings.h"
#include "shards/base/users/history.h"
#include "shards/base/users/table.h"

static void line_add(struct gf_buf *baseline, struct gf_bytes name, uint64_t digest)
{
    gf_text_format(baseline, "%s%.*s %" PRIx64 "\n", baseline->size == 0 ? "\n" : "",
                   (int)name.size, name.data, digest);
}

/* A line that says what holds without one is left out. */
void gf_baseline_add_users(struct gf_buf *baseline, struct gf_bytes entries)
{
    while (entries.size > 0) {
        struct gf_bytes entry = gf_text_cut(&entries, '\t');
        struct gf_bytes rules = gf_users_entry_rules(entry);

        if (!gf_bytes_equal(
                rules, gf_users_entry_rules(gf_users_entry_find(NULL, gf_users_entry_name(entry)))))
            line_add(baseline, gf_users_entry_name(entry), gf_hash64(rules.data, rules.size, 0));
    }
}

static uint64_t passwords_digest(const struct gf_settings *settings)
{
    struct gf_password_hash second =
        gf_password_hash_of_option(gf_bytes_of(settings->second_password));

    return gf_hash64(second.text, GF_PASSWORD_HASH_SIZE, gf_users_option_digest(settings));
}

void gf_baseline_add_passwords(struct gf_buf *baseline, const struct gf_settings *settings)
{
    if (settings->requirepass[0])
        line_add(baseline, GF_BYTES(""), passwords_digest(settings));
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* Frees the line. */
static bool is_new(struct gf_bytes baseline, struct gf_buf *line)
{
    bool is_missing =
        line->size > 0 && !memmem(baseline.data, baseline.size, line->data, line->size);

    gf_buf_deinit(line);
    return is_missing;
}

static void entry_add(struct gf_buf *entries, struct gf_bytes entry)
{
    gf_buf_add(entries, entry);
    gf_buf_add_text(entries, "\t");
}

static bool is_taken(struct gf_bytes baseline, const struct gf_settings *logged,
                     struct gf_history_mark mark)
{
    return gf_history_has(logged, mark.text, gf_history_seen_by(baseline));
}

static bool default_takes_any_password(const struct gf_settings *settings)
{
    struct gf_user *user = gf_users_entry_parse(gf_users_entry_find(settings, GF_BYTES("default")));
    bool takes_any = user->takes_any_password;

    gf_user_release(user);
    return takes_any;
}

/* The line of `default` relies on requirepass, which ACL SETUSER may have replaced. */
static bool needs_option_back(const struct gf_settings *own, const struct gf_settings *logged)
{
    return own->requirepass[0] &&
           (!logged->requirepass[0] || passwords_digest(own) == passwords_digest(logged)) &&
           default_takes_any_password(own) && !default_takes_any_password(logged);
}

void gf_baseline_compare(struct gf_bytes baseline, const struct gf_settings *own,
                         const struct gf_settings *logged, struct gf_baseline_edits *ret_edits)
{
    struct gf_users users = {0};
    struct gf_buf line = {0};

    gf_baseline_add_passwords(&line, own);
    ret_edits->has_passwords = is_new(baseline, &line) &&
                               passwords_digest(own) != passwords_digest(logged) &&
                               !is_taken(baseline, logged, gf_history_mark_of_passwords(own));
    for (struct gf_bytes rest = gf_rope_flatten(gf_settings_users(own)); rest.size > 0;) {
        struct gf_bytes entry = gf_text_cut(&rest, '\t');

        gf_baseline_add_users(&line, entry);
        if (!is_new(baseline, &line) || is_taken(baseline, logged, gf_history_mark_of(entry)))
            continue;
        entry_add(&ret_edits->users, entry);
        if (gf_bytes_equal(gf_users_entry_name(entry), GF_BYTES("default")) &&
            needs_option_back(own, logged))
            ret_edits->has_passwords = true;
    }
    (void)gf_users_update(&users, own); /* they always include `default` */
    for (struct gf_bytes rest = baseline; rest.size > 0;) {
        struct gf_bytes name = gf_users_entry_name(gf_text_cut(&rest, '\n'));

        if (name.size > 0 && !gf_users_find(&users, name) &&
            !is_taken(baseline, logged, gf_history_mark_of(name)))
            entry_add(&ret_edits->users, name);
    }
    gf_users_deinit(&users);
}

/* ---- applying -------------------------------------------------------------------------------- */

/* A user that exists keeps its id. */
static void entry_apply(struct gf_rope **users, struct gf_bytes entry)
{
    struct gf_bytes rules = gf_users_entry_rules(entry), name = gf_users_entry_name(entry);
    struct gf_rope_line old = {.text = gf_users_entry_find(NULL, name)};
    bool exists = gf_rope_find(*users, 0, name, &old);
    struct gf_buf next = {0};

    if (rules.size > 0) {
        gf_buf_add(&next,
                   gf_text_head(old.text, old.text.size - gf_users_entry_rules(old.text).size));
        entry_add(&next, old.text.size > 0 ? rules : entry);
    }
    if (exists)
        gf_rope_replace(users, old.range, gf_buf_bytes(&next), NULL);
    else if (next.size > 0)
        gf_rope_append(users, gf_buf_bytes(&next));
    gf_buf_deinit(&next);
}

static void option_set(struct gf_settings *settings, const char *name, struct gf_bytes value)
{
    char why[256];
    int error =
        gf_settings_set(settings, gf_settings_find(gf_bytes_of(name)), value, why, sizeof(why));

    GF_ASSERT(error == GF_OK);
}

void gf_baseline_apply(const struct gf_baseline_edits *edits, const struct gf_settings *own,
                       struct gf_settings *settings)
{
    struct gf_rope *users = gf_rope_acquire(gf_settings_users(settings));

    for (struct gf_bytes rest = gf_buf_bytes(&edits->users); rest.size > 0;)
        entry_apply(&users, gf_text_cut(&rest, '\t'));
    gf_settings_list_put(settings, users);
    if (!edits->has_passwords)
        return;
    option_set(settings, "requirepass", gf_bytes_of(own->requirepass));
    option_set(settings, "second-password", gf_bytes_of(own->second_password));
}
