/* Two sorted arrays, in which a change touches only the users that it names. See table.h. */
#include "shards/base/users/table.h"

#include <inttypes.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/settings.h"

#define AS_STORED ((struct gf_rule_context){0})

/* ---- entries --------------------------------------------------------------------------------- */

struct gf_bytes gf_users_entry_name(struct gf_bytes entry)
{
    return gf_text_cut(&entry, ' ');
}

struct gf_bytes gf_users_entry_rules(struct gf_bytes entry)
{
    (void)gf_text_cut(&entry, ' ');
    if (gf_text_take(&entry, "@"))
        (void)gf_text_cut(&entry, ' ');
    return entry;
}

struct gf_bytes gf_users_entry_find(const struct gf_settings *settings, struct gf_bytes name)
{
    struct gf_rope_line line = {0};

    if (settings && gf_rope_find(gf_settings_users(settings), 0, name, &line))
        return line.text;
    return gf_bytes_equal(name, GF_BYTES("default")) ? GF_BYTES("default on nopass ~* &* +@all")
                                                     : GF_BYTES("");
}

static void user_apply_or_reset(struct gf_user *user, struct gf_bytes rules)
{
    struct gf_buf why = {0};

    if (!gf_user_apply_text(user, &rules, AS_STORED, &why))
        (void)gf_user_apply_text(user, &GF_BYTES("reset"), AS_STORED, &why); /* it cannot fail */
    gf_buf_deinit(&why);
}

struct gf_user *gf_users_entry_parse(struct gf_bytes entry)
{
    struct gf_user *user = gf_user_create(gf_text_cut(&entry, ' '), AS_STORED);
    uint64_t id;

    if (gf_text_take(&entry, "@") && gf_bytes_parse_u64(gf_text_cut(&entry, ' '), &id) &&
        id > GF_USER_DEFAULT && (user->id == GF_USER_DEFAULT || !GF_USER_IS_SOURCE(id)))
        *(user->id == GF_USER_DEFAULT ? &user->replaced_options : &user->id) = id;
    user_apply_or_reset(user, entry);
    return user;
}

void gf_users_entry_format(const struct gf_user *user, struct gf_buf *out)
{
    struct gf_buf text = {0};

    gf_user_format(user, &text);
    gf_text_format(out, "%s @%" PRIu64, user->name,
                   user->id == GF_USER_DEFAULT ? user->replaced_options : user->id);
    gf_buf_add(out, gf_text_skip(gf_buf_bytes(&text), strlen(user->name)));
    gf_buf_add_text(out, "\t");
    gf_buf_deinit(&text);
}

struct gf_user *gf_users_make_default(const struct gf_settings *settings)
{
    const char *options[] = {settings->requirepass, settings->second_password};
    struct gf_user *user = gf_users_entry_parse(gf_users_entry_find(settings, GF_BYTES("default")));
    struct gf_buf rules = {0};

    for (size_t i = 0; i < GF_COUNT(options) && options[i][0]; i++)
        gf_text_format(&rules, "%s #%s", i == 0 ? "resetpass" : "",
                       gf_password_hash_of_option(gf_bytes_of(options[i])).text);
    user_apply_or_reset(user, gf_buf_bytes(&rules));
    gf_buf_deinit(&rules);
    return user;
}

uint32_t gf_users_option_digest(const struct gf_settings *settings)
{
    if (!settings->requirepass[0])
        return 0;
    return 2 |
           (uint32_t)gf_hash64(gf_password_hash_of_option(gf_bytes_of(settings->requirepass)).text,
                               GF_PASSWORD_HASH_SIZE, 0);
}

bool gf_users_drop_replaced_option(struct gf_settings *settings)
{
    static const char *const names[] = {"second-password", "requirepass"};
    struct gf_user *user = gf_users_entry_parse(gf_users_entry_find(settings, GF_BYTES("default")));
    uint32_t digest = gf_users_option_digest(settings);
    bool is_replaced =
        !user->takes_any_password && digest != 0 &&
        (digest == (uint32_t)user->replaced_options || digest == user->replaced_options >> 32);
    char why[512];

    gf_user_release(user);
    for (size_t i = 0; i < GF_COUNT(names) && is_replaced; i++)
        (void)gf_settings_set(settings, gf_settings_find(gf_bytes_of(names[i])), GF_BYTES(""), why,
                              sizeof(why)); /* it cannot fail */
    return is_replaced;
}

/* ---- the table ------------------------------------------------------------------------------- */

/* The first place in `by_name` whose name is not smaller. */
static uint32_t name_place(const struct gf_users *users, struct gf_bytes name)
{
    uint32_t low = 0, high = users->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (gf_bytes_compare(gf_bytes_of(users->by_name[middle]->name), name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t id_place(const struct gf_users *users, uint64_t id)
{
    uint32_t low = 0, high = users->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (users->by_id[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct gf_user *gf_users_find(const struct gf_users *users, struct gf_bytes name)
{
    uint32_t at = name_place(users, name);

    if (at == users->count || !gf_bytes_equal(gf_bytes_of(users->by_name[at]->name), name))
        return NULL;
    return users->by_name[at];
}

struct gf_user *gf_users_find_id(const struct gf_users *users, uint64_t id)
{
    uint32_t at = id_place(users, id);

    return at < users->count && users->by_id[at]->id == id ? users->by_id[at] : NULL;
}

static void array_add(struct gf_user **array, uint32_t count, uint32_t at, struct gf_user *user)
{
    memmove(array + at + 1, array + at, (count - at) * sizeof(*array));
    array[at] = user;
}

/* A damaged setting may give one id to several users, so the user may be behind `at`. */
static void array_remove(struct gf_user **array, uint32_t count, uint32_t at,
                         const struct gf_user *user)
{
    while (at < count && array[at] != user)
        at++;
    GF_ASSERT(at < count);
    memmove(array + at, array + at + 1, (count - at - 1) * sizeof(*array));
}

static void user_add(struct gf_users *users, struct gf_user *user)
{
    if (users->count == users->capacity) {
        size_t size;

        users->capacity = 2 * users->capacity + 1;
        size = users->capacity * sizeof(*users->by_name);
        users->by_name = gf_realloc_reserved(GF_MEMORY_OTHER, users->by_name, size);
        users->by_id = gf_realloc_reserved(GF_MEMORY_OTHER, users->by_id, size);
        GF_ASSERT(users->by_name && users->by_id);
    }
    array_add(users->by_name, users->count, name_place(users, gf_bytes_of(user->name)), user);
    array_add(users->by_id, users->count, id_place(users, user->id), user);
    users->count++;
}

static void user_remove(struct gf_users *users, struct gf_user *user)
{
    if (!user)
        return;
    array_remove(users->by_name, users->count, name_place(users, gf_bytes_of(user->name)), user);
    array_remove(users->by_id, users->count, id_place(users, user->id), user);
    users->count--;
    gf_user_release(user);
}

/* Makes the user of an old or new entry agree with the setting. The empty name is the history. */
static void user_follow(void *context, struct gf_bytes entry)
{
    struct gf_users *users = context;
    struct gf_bytes name = gf_users_entry_name(entry);
    struct gf_user *user = gf_users_find(users, name);
    struct gf_rope_line line = {0};
    uint64_t digest;

    if (name.size == 0 || user == users->default_user)
        return;
    if (!gf_rope_find(users->setting, 0, name, &line)) {
        user_remove(users, user);
        return;
    }
    digest = gf_hash64(line.text.data, line.text.size, 0);
    if (user && user->digest == digest)
        return;
    user_remove(users, user);
    user = gf_users_entry_parse(line.text);
    user->digest = digest;
    user_add(users, user);
}

static void default_follow(struct gf_users *users, const struct gf_settings *settings)
{
    struct gf_bytes entry = gf_users_entry_find(settings, GF_BYTES("default"));
    uint64_t digest = gf_hash64(entry.data, entry.size, users->options_digest);

    if (users->default_user && users->default_user->digest == digest)
        return;
    user_remove(users, users->default_user);
    users->default_user = gf_users_make_default(settings);
    users->default_user->digest = digest;
    user_add(users, users->default_user);
}

/* A feed changes who may use its stream. */
static uint64_t options_digest_of(const struct gf_settings *settings)
{
    const char *texts[] = {settings->requirepass, settings->second_password,
                           settings->hint_destinations};
    uint64_t digest = 0;

    for (size_t i = 0; i < GF_COUNT(texts); i++)
        digest = gf_hash64(texts[i], strlen(texts[i]), digest);
    return digest;
}

bool gf_users_update(struct gf_users *users, const struct gf_settings *settings)
{
    struct gf_rope *old = users->setting, *setting = gf_settings_users(settings);
    uint64_t options_digest = options_digest_of(settings);

    if (old && users->options_digest == options_digest && gf_rope_equal(old, setting))
        return false;
    if (!old)
        users->nobody = gf_user_create(GF_BYTES("(unknown)"), AS_STORED);
    users->setting = gf_rope_acquire(setting);
    users->options_digest = options_digest;
    users->digest = options_digest + setting->digest;
    default_follow(users, settings);
    gf_rope_diff_visit(old, setting, user_follow, users);
    gf_rope_release(old);
    return true;
}

void gf_users_deinit(struct gf_users *users)
{
    for (uint32_t i = 0; i < users->count; i++)
        gf_user_release(users->by_name[i]);
    gf_user_release(users->nobody);
    gf_rope_release(users->setting);
    gf_free(GF_MEMORY_OTHER, users->by_name);
    gf_free(GF_MEMORY_OTHER, users->by_id);
}

void gf_users_format(const struct gf_users *users, const char *before, const char *behind,
                     struct gf_buf *out)
{
    for (uint32_t i = 0; i < users->count; i++) {
        gf_buf_add_text(out, before);
        gf_user_format(users->by_name[i], out);
        gf_buf_add_text(out, behind);
    }
}
