/* Two sorted arrays, which every change builds anew. See table.h. */
#include "shards/base/users/table.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/base/settings/settings.h"
#include "shards/base/users/history.h"

#define AS_STORED ((struct gf_rule_context){0})

/* ---- entries --------------------------------------------------------------------------------- */

static struct gf_bytes entry_name(struct gf_bytes entry)
{
    return gf_text_cut(&entry, ' ');
}

struct gf_bytes gf_users_entry_find(const char *setting, struct gf_bytes name)
{
    for (struct gf_bytes rest = gf_bytes_of(setting); rest.size > 0;) {
        struct gf_bytes entry = gf_text_cut(&rest, '\t');

        if (gf_bytes_equal(entry_name(entry), name))
            return entry;
    }
    return gf_bytes_equal(name, GF_BYTES("default")) ? GF_BYTES("default on nopass ~* &* +@all")
                                                     : GF_BYTES("");
}

static void user_apply_or_reset(struct gf_user *user, struct gf_bytes rules)
{
    struct gf_buf why = {0};

    if (!gf_user_apply_text(user, rules, AS_STORED, &why))
        (void)gf_user_apply_text(user, GF_BYTES("reset"), AS_STORED, &why); /* it cannot fail */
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
    struct gf_user *user =
        gf_users_entry_parse(gf_users_entry_find(settings->user, GF_BYTES("default")));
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
    struct gf_user *user =
        gf_users_entry_parse(gf_users_entry_find(settings->user, GF_BYTES("default")));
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

static const struct gf_user *user_at(const void *element)
{
    return *(const struct gf_user *const *)element;
}

static int name_search(const void *name, const void *element)
{
    return gf_bytes_compare(*(const struct gf_bytes *)name, gf_bytes_of(user_at(element)->name));
}

static int name_compare(const void *a, const void *b)
{
    return strcmp(user_at(a)->name, user_at(b)->name);
}

static int id_search(const void *key, const void *element)
{
    uint64_t id = *(const uint64_t *)key;

    return (id > user_at(element)->id) - (id < user_at(element)->id);
}

static int id_compare(const void *a, const void *b)
{
    return id_search(&user_at(a)->id, b);
}

struct gf_user *gf_users_find(const struct gf_users *users, struct gf_bytes name)
{
    struct gf_user **found = NULL;

    if (users->count > 0)
        found = bsearch(&name, users->by_name, users->count, sizeof(*found), name_search);
    return found ? *found : NULL;
}

struct gf_user *gf_users_find_id(const struct gf_users *users, uint64_t id)
{
    struct gf_user **found = bsearch(&id, users->by_id, users->count, sizeof(*found), id_search);

    return found ? *found : NULL;
}

static struct gf_user *user_of_entry(const struct gf_users *old, struct gf_bytes entry)
{
    struct gf_user *user = gf_users_find(old, entry_name(entry));
    uint64_t digest = gf_hash64(entry.data, entry.size, 0);

    if (user && user->digest == digest)
        user->refs++;
    else
        user = gf_users_entry_parse(entry);
    user->digest = digest;
    return user;
}

/* A feed changes who may use its stream. */
static uint64_t digest_of(const struct gf_settings *settings)
{
    const char *texts[] = {settings->user, settings->requirepass, settings->second_password,
                           settings->hint_destinations};
    uint64_t digest = 0;

    for (size_t i = 0; i < GF_COUNT(texts); i++)
        digest = gf_hash64(texts[i], strlen(texts[i]), digest);
    return digest;
}

bool gf_users_update(struct gf_users *users, const struct gf_settings *settings)
{
    struct gf_users next = {.digest = digest_of(settings)};
    size_t size = sizeof(*next.by_name);

    if (users->count > 0 && users->digest == next.digest)
        return false;
    for (struct gf_bytes rest = gf_bytes_of(settings->user); rest.size > 0;
         (void)gf_text_cut(&rest, '\t'))
        size += sizeof(*next.by_name);
    next.by_name = gf_alloc_zero(GF_MEMORY_OTHER, size);
    next.by_name[next.count++] = next.default_user = gf_users_make_default(settings);
    for (struct gf_bytes rest = gf_history_skip(settings->user); rest.size > 0;) {
        struct gf_bytes entry = gf_text_cut(&rest, '\t');

        if (!gf_bytes_equal(entry_name(entry), GF_BYTES("default")))
            next.by_name[next.count++] = user_of_entry(users, entry);
    }
    next.by_id = memcpy(gf_alloc(GF_MEMORY_OTHER, size), next.by_name, size);
    qsort(next.by_name, next.count, sizeof(*next.by_name), name_compare);
    qsort(next.by_id, next.count, sizeof(*next.by_id), id_compare);
    next.nobody = gf_user_create(GF_BYTES("(unknown)"), AS_STORED);
    gf_users_deinit(users);
    *users = next;
    return true;
}

void gf_users_deinit(struct gf_users *users)
{
    for (uint32_t i = 0; i < users->count; i++)
        gf_user_release(users->by_name[i]);
    gf_user_release(users->nobody);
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
