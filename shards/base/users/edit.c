/* ACL SETUSER, DELUSER and LOAD, and the users of the start. See edit.h. */
#include "shards/base/users/edit.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/settings.h"
#include "shards/base/settings/word_list.h"
#include "shards/base/users/history.h"

#define TOO_LARGE "the rules of all users together would exceed 1 MB"

static struct gf_rule_context context_of(const struct gf_users_edit *edit)
{
    return (struct gf_rule_context){
        .registry = edit->registry,
        .grants_channels =
            gf_bytes_is(gf_bytes_of(edit->settings->acl_pubsub_default), "allchannels"),
    };
}

/* A user that exists keeps its id, and with that its connections. `default` keeps its record of
 * replaced options, or they would return at the next start. */
static struct gf_user *user_create(const struct gf_users_edit *edit, struct gf_bytes name)
{
    const struct gf_user *old = gf_users_find(edit->users, name);
    struct gf_user *user = gf_user_create(name, context_of(edit));

    if (user->id != GF_USER_DEFAULT)
        user->id = old ? old->id : (user->id ^ edit->salt) | (GF_USER_DEFAULT + 1);
    else if (old)
        user->replaced_options = old->replaced_options;
    return user;
}

static struct gf_rope **setting_of(struct gf_users_edit *edit)
{
    if (!edit->setting)
        edit->setting = gf_rope_acquire(gf_settings_users(edit->settings));
    return &edit->setting;
}

static void size_check(struct gf_users_edit *edit, size_t size)
{
    if (size > GF_USERS_SIZE_MAX)
        gf_buf_add_text(&edit->why, TOO_LARGE);
}

static void user_add(struct gf_users_edit *edit, const struct gf_user *user)
{
    gf_users_entry_format(user, &edit->entries);
    size_check(edit, edit->entries.size);
}

/* An entry keeps its place, so that little of the setting changes (settings/splice.h). */
static void user_put(struct gf_users_edit *edit, const struct gf_user *user)
{
    struct gf_rope **setting = setting_of(edit);
    struct gf_rope_line old = {0};
    struct gf_buf entry = {0};

    gf_users_entry_format(user, &entry);
    GF_ASSERT(gf_settings_list_allows(gf_buf_bytes(&entry)));
    if (gf_rope_find(*setting, 0, gf_bytes_of(user->name), &old))
        gf_rope_replace(setting, old.range, gf_buf_bytes(&entry), NULL);
    else
        gf_rope_append(setting, gf_buf_bytes(&entry));
    gf_buf_deinit(&entry);
    size_check(edit, (*setting)->size - gf_history_size(edit->settings));
}

void gf_users_edit_remove(struct gf_users_edit *edit, const struct gf_bytes *names, uint32_t count)
{
    const struct gf_rope *first = gf_settings_users(edit->settings);

    for (uint32_t i = 0; i < count; i++) {
        struct gf_rope_line line = {0};

        while (names[i].size > 0 && gf_rope_find(edit->setting ?: first, 0, names[i], &line)) {
            gf_rope_replace(setting_of(edit), line.range, GF_BYTES(""), NULL);
            line.range.size = 0;
            edit->removed_count++;
        }
    }
}

void gf_users_edit_mark(struct gf_users_edit *edit, struct gf_bytes mark)
{
    struct gf_rope_range old = {.size = gf_history_size(edit->settings)};
    struct gf_buf history = {0};

    GF_ASSERT(edit->has_history);
    gf_history_prepend(edit->settings, mark, &history);
    gf_rope_replace(setting_of(edit), old, gf_buf_bytes(&history), NULL);
    gf_buf_deinit(&history);
}

static bool differs_from_options(const struct gf_users_edit *edit, const struct gf_user *user)
{
    struct gf_user *before = gf_users_make_default(edit->settings);
    bool is_same = gf_bytes_equal(gf_buf_bytes(&before->passwords), gf_buf_bytes(&user->passwords));

    gf_user_release(before);
    return edit->settings->requirepass[0] && !is_same;
}

/* Only an express `nopass` opens other nodes. */
static bool replaces_options(const struct gf_users_edit *edit, const struct gf_user *user,
                             const struct gf_bytes *words, uint32_t count)
{
    bool has_own = !user->takes_any_password;

    if (edit->settings->requirepass[0])
        return differs_from_options(edit, user);
    for (uint32_t i = 1; i < count; i++)
        has_own |= gf_bytes_is(words[i], "nopass");
    return edit->meets_other_options && has_own;
}

/* A node sends its line of `default` as: reset RULES resetpass PASSWORDS-IN-FORCE. Returns the user
 * of those RULES. NULL: it is another command, or they would open a node without requirepass. */
static struct gf_user *line_parse(const struct gf_users_edit *edit, const struct gf_bytes *words,
                                  uint32_t count)
{
    struct gf_buf why = {0};
    struct gf_user *user;
    uint32_t end = count - 1;

    while (end > 0 && !gf_bytes_is(words[end], "resetpass"))
        end--;
    if (!edit->is_own || end == 0 || !gf_bytes_is(words[1], "reset"))
        return NULL;
    user = user_create(edit, words[0]);
    if (gf_user_apply(user, words + 1, end - 1, context_of(edit), &why) &&
        !user->takes_any_password)
        return user;
    gf_buf_deinit(&why);
    gf_user_release(user);
    return NULL;
}

/* The options' passwords stay out of the entry, or they would outlast the options. Frees `line`. */
static void passwords_restore(struct gf_user *user, struct gf_user *line, struct gf_bytes entry)
{
    struct gf_user *stored = line ? line : gf_users_entry_parse(entry);

    user->takes_any_password = stored->takes_any_password;
    user->passwords.size = 0;
    gf_buf_add(&user->passwords, gf_buf_bytes(&stored->passwords));
    gf_user_release(stored);
}

/* The configuration has the password of the start, or after CONFIG REWRITE the present one. */
static uint64_t options_replaced(const struct gf_users_edit *edit, const struct gf_user *user)
{
    uint64_t first = gf_users_option_digest(edit->start_settings);

    if (!edit->settings->requirepass[0])
        return first << 32 | (uint32_t)user->replaced_options;
    return edit->clears_options ? first << 32 | gf_users_option_digest(edit->settings) : 0;
}

void gf_users_edit_set(struct gf_users_edit *edit, const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes entry = gf_users_entry_find(edit->settings, words[0]);
    bool is_default = gf_bytes_equal(words[0], GF_BYTES("default"));
    struct gf_user *user;

    if (!gf_user_name_is_valid(words[0])) {
        gf_buf_add_text(&edit->why, gf_text_has_any(words[0], GF_RULE_SPACES)
                                        ? "Usernames can't contain spaces or null characters"
                                        : "a username has 1 to 1024 bytes");
        return;
    }
    if (is_default)
        user = gf_users_make_default(edit->settings);
    else
        user = entry.size > 0 ? gf_users_entry_parse(entry) : user_create(edit, words[0]);
    if (gf_user_apply(user, words + 1, count - 1, context_of(edit), &edit->why)) {
        edit->clears_options = is_default && replaces_options(edit, user, words, count);
        if (is_default && edit->settings->requirepass[0] && !edit->clears_options)
            passwords_restore(user, line_parse(edit, words, count), entry);
        if (is_default)
            user->replaced_options = options_replaced(edit, user);
        user_put(edit, user);
    }
    gf_user_release(user);
}

void gf_users_edit_deinit(struct gf_users_edit *edit)
{
    gf_rope_release(edit->setting);
    gf_buf_deinit(&edit->entries);
    gf_buf_deinit(&edit->why);
}

/* ---- files ----------------------------------------------------------------------------------- */

static bool is_password_rule(struct gf_bytes word)
{
    return gf_text_has_any(gf_text_head(word, 1), GF_BYTES("><#!"));
}

/* The number of a wrong word that may be a password; otherwise 0. A password with a space goes on
 * behind its rule, and one without its > leaves the line with none.
 *
 * rest_size  bytes of `rules` behind that word
 */
static uint32_t secret_word_find(struct gf_bytes rules, size_t rest_size)
{
    bool has_password = false, follows_password = false, may_be_secret = false;
    struct gf_bytes word, wrong = {0};
    uint32_t number = 0;

    while ((word = gf_word_list_next(&rules)).size > 0) {
        if (rules.size >= rest_size) {
            number++;
            wrong = word;
            may_be_secret = follows_password || gf_text_has_any(word, GF_BYTES("><#!"));
        }
        follows_password = is_password_rule(word);
        has_password |= follows_password || gf_bytes_is(word, "nopass");
    }
    if (gf_text_has_any(gf_text_head(wrong, 1), GF_BYTES("+-")))
        return 0;
    if (gf_text_has_any(gf_text_head(wrong, 1), GF_BYTES("~%&")))
        has_password = true;
    return may_be_secret || !has_password ? number : 0;
}

/* ACL SETUSER's error, for a file: it names the wrong word, unless that may be a password. */
static void why_censor(struct gf_buf *why, struct gf_bytes rules, size_t rest_size)
{
    struct gf_bytes text = gf_buf_bytes(why);
    const char *reason = memrchr(text.data, ':', text.size);
    uint32_t number = secret_word_find(rules, rest_size);
    struct gf_buf told = {0};

    if (!gf_text_take(&text, "Error in ACL SETUSER modifier "))
        return;
    if (number == 0 && text.data[1] == '(' && gf_text_has_any(text, GF_BYTES("><#!")))
        gf_buf_add_text(&told, "a selector (not shown, since it may hold a password)");
    else if (number > 0)
        gf_text_format(&told, "rule %u (not shown, since it may be a password)", number);
    gf_buf_add(&told, told.size > 0 ? gf_text_skip(text, (size_t)(reason - text.data)) : text);
    gf_buf_deinit(why);
    *why = told;
}

/* Adds the id to those of the earlier lines. false: it is there already. */
static bool id_add(struct gf_buf *ids, uint64_t id)
{
    for (size_t at = 0; at < ids->size; at += sizeof(id)) {
        if (memcmp(ids->data + at, &id, sizeof(id)) == 0)
            return false;
    }
    gf_buf_add(ids, (struct gf_bytes){.data = (const char *)&id, .size = sizeof(id)});
    return true;
}

static void line_add(struct gf_users_edit *edit, struct gf_bytes line, struct gf_buf *ids)
{
    struct gf_bytes name = gf_word_list_next(&line);
    struct gf_user *user = user_create(edit, name);
    struct gf_bytes rest = line;

    if (!gf_user_name_is_valid(name))
        gf_buf_add_text(&edit->why, "a user needs a name");
    else if (!id_add(ids, user->id))
        gf_text_format(&edit->why, "Duplicate user '%s' found", user->name);
    else if (!gf_user_apply_text(user, &rest, context_of(edit), &edit->why))
        why_censor(&edit->why, line, rest.size);
    else
        user_add(edit, user);
    if (user->id == GF_USER_DEFAULT && user->passwords.size > 0 && differs_from_options(edit, user))
        gf_log_line(GF_LOG_WARNING,
                    "the passwords of `user default` are ignored while requirepass is set");
    gf_user_release(user);
}

static void why_locate(struct gf_buf *why, const char *source, uint32_t line)
{
    struct gf_buf located = {0};

    gf_text_format(&located, "%s:%u: ", source, line);
    gf_buf_add(&located, gf_buf_bytes(why));
    gf_buf_deinit(why);
    *why = located;
}

static void lines_add(struct gf_users_edit *edit, const char *source, struct gf_bytes text)
{
    struct gf_buf ids = {0};

    for (uint32_t number = 1; text.size > 0 && edit->why.size == 0; number++) {
        struct gf_bytes line = gf_settings_line_next(&text);
        struct gf_bytes first = gf_word_list_next(&line);

        if (first.size == 0 || first.data[0] == '#')
            continue;
        if (gf_bytes_is(first, "user"))
            line_add(edit, line, &ids);
        else
            gf_buf_add_text(&edit->why, "a line should start with the word `user`");
        if (edit->why.size > 0)
            why_locate(&edit->why, source, number);
    }
    gf_buf_deinit(&ids);
}

/* All former users are marked as gone, and then those of the file with their lines. */
static void load_mark(struct gf_users_edit *edit)
{
    struct gf_buf marks = {0};

    for (uint32_t i = 0; i < edit->users->count; i++)
        gf_buf_add_text(&marks,
                        gf_history_mark_of(gf_bytes_of(edit->users->by_name[i]->name)).text);
    for (struct gf_bytes rest = gf_buf_bytes(&edit->entries); rest.size > 0;)
        gf_buf_add_text(&marks, gf_history_mark_of(gf_text_cut(&rest, '\t')).text);
    gf_history_prepend(edit->settings, gf_buf_bytes(&marks), &edit->entries);
    gf_buf_deinit(&marks);
}

void gf_users_edit_load(struct gf_users_edit *edit, struct gf_driver *driver)
{
    const char *path = edit->settings->aclfile;
    char *data;
    size_t size;
    int error = driver->ops->file_read(driver, path, &data, &size);

    if (error != GF_OK) {
        gf_text_format(&edit->why, "aclfile: cannot read %s: %s", path, gf_error_text(error));
        return;
    }
    for (size_t i = 0; i < size; i++)
        data[i] = data[i] == '\t' ? ' ' : data[i];
    lines_add(edit, path, gf_settings_skip_bom((struct gf_bytes){.data = data, .size = size}));
    gf_free(GF_MEMORY_OTHER, data);
    if (edit->has_history)
        load_mark(edit);
    if (edit->why.size == 0)
        gf_rope_assign(setting_of(edit), gf_buf_bytes(&edit->entries));
}

static void option_add(struct gf_users_edit *edit)
{
    struct gf_buf lines = {0};

    for (struct gf_bytes rest = gf_rope_flatten(gf_settings_users(edit->settings));
         rest.size > 0;) {
        gf_buf_add_text(&lines, "user ");
        gf_buf_add(&lines, gf_text_cut(&rest, '\t'));
        gf_buf_add_text(&lines, "\n");
    }
    lines_add(edit, "the `user` lines", gf_buf_bytes(&lines));
    gf_buf_deinit(&lines);
}

int gf_users_seed(struct gf_settings *settings, const struct gf_registry *registry,
                  struct gf_driver *driver, char *ret_why, size_t why_size)
{
    struct gf_users_edit edit = {
        .settings = settings, .users = &(struct gf_users){0}, .registry = registry};
    int error;

    if (settings->aclfile[0] && settings->user[0])
        gf_buf_add_text(&edit.why, "aclfile and `user` lines exclude each other; use one of them");
    else if (settings->aclfile[0])
        gf_users_edit_load(&edit, driver);
    else
        option_add(&edit);
    snprintf(ret_why, why_size, "%.*s", (int)edit.why.size, gf_buf_bytes(&edit.why).data);
    error = edit.why.size > 0 ? GF_EINVAL
                              : gf_settings_set(settings, gf_settings_find(GF_BYTES("user")),
                                                gf_buf_bytes(&edit.entries), ret_why, why_size);
    gf_users_edit_deinit(&edit);
    return error;
}
