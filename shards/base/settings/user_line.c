/* Reads the rules of Redis's ACL as far as user_line.h needs them. */
#include "shards/base/settings/user_line.h"

#include <strings.h>

#include "core/text.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/settings/password.h"
#include "shards/base/settings/settings.h"

#define HASH_SIZE GF_PASSWORD_HASH_SIZE

enum right { ON = 1, KEYS = 2, CHANNELS = 4, COMMANDS = 8, ALL_RIGHTS = 15 };

static const struct rule {
    const char *word;
    unsigned grants;
    unsigned revokes;
} rules[] = {
    {.word = "on", .grants = ON},
    {.word = "~*", .grants = KEYS},
    {.word = "%RW~*", .grants = KEYS},
    {.word = "allkeys", .grants = KEYS},
    {.word = "&*", .grants = CHANNELS},
    {.word = "allchannels", .grants = CHANNELS},
    {.word = "+@all", .grants = COMMANDS},
    {.word = "allcommands", .grants = COMMANDS},
    {.word = "resetkeys", .revokes = KEYS},
    {.word = "resetchannels", .revokes = CHANNELS},
    {.word = "alldbs"},
    {.word = "sanitize-payload"},
    {.word = "skip-sanitize-payload"},
};

static const struct rule *rule_find(struct gf_bytes word)
{
    for (size_t i = 0; i < GF_COUNT(rules); i++) {
        if (gf_bytes_is(word, rules[i].word))
            return &rules[i];
    }
    return NULL;
}

static bool is_credential(struct gf_bytes word)
{
    return gf_bytes_is(word, "nopass") || (word.size > 1 && word.data[0] == '>') ||
           (word.size == 1 + HASH_SIZE && word.data[0] == '#');
}

bool gf_user_line_is_password(struct gf_loader *loader, struct gf_values values,
                              struct gf_bytes *ret_password)
{
    unsigned rights = CHANNELS; /* Redis 6.0 has no word for them */
    struct gf_bytes credential = {0};
    struct gf_bytes rest;

    if (values.count == 0 || !gf_bytes_equal(values.words[0], GF_BYTES("default")))
        return false;
    for (uint32_t i = 1; i < values.count; i++) {
        const struct rule *rule = rule_find(values.words[i]);

        if (rule)
            rights = (rights | rule->grants) & ~rule->revokes;
        else if (credential.size == 0 && is_credential(values.words[i]))
            credential = values.words[i];
        else
            return false;
    }
    if (rights != ALL_RIGHTS || credential.size == 0)
        return false;
    rest = (struct gf_bytes){.data = credential.data + 1, .size = credential.size - 1};
    if (credential.data[0] == '#')
        gf_buf_add(&loader->user_hash, rest);
    *ret_password = credential.data[0] == '>' ? rest : GF_BYTES("");
    return true;
}

static void entry_add(struct gf_loader *loader, struct gf_buf *entry)
{
    if (gf_text_has_any(gf_buf_bytes(entry), GF_BYTES("\t")) ||
        !gf_settings_list_allows(gf_buf_bytes(entry))) {
        gf_loader_complain(loader, "user has a tab, a line break or a zero byte in a rule");
    } else {
        struct gf_rope *users = gf_rope_acquire(gf_settings_users(loader->settings));

        gf_buf_add_text(entry, "\t");
        gf_rope_append(&users, gf_buf_bytes(entry));
        gf_settings_list_put(loader->settings, users);
    }
    gf_buf_deinit(entry);
}

void gf_user_line_add(struct gf_loader *loader, struct gf_values values)
{
    struct gf_buf entry = {0};

    gf_buf_add(&entry, values.words[0]);
    for (uint32_t i = 1; i < values.count; i++) {
        struct gf_bytes word = values.words[i];

        gf_buf_add_text(&entry, " ");
        if (gf_text_take(&word, ">"))
            gf_text_format(&entry, "#%s", gf_password_hash(word).text);
        else if (gf_text_take(&word, "<"))
            gf_text_format(&entry, "!%s", gf_password_hash(word).text);
        else
            gf_buf_add(&entry, word);
    }
    if (entry.size > 0)
        entry_add(loader, &entry);
    gf_buf_deinit(&entry);
}

void gf_user_line_note(struct gf_loader *loader, struct gf_bytes password)
{
    gf_buf_add_text(&loader->passwords, gf_password_hash_of_option(password).text);
}

static bool was_given(const struct gf_loader *loader, const char *hash)
{
    for (size_t at = 0; at < loader->passwords.size; at += HASH_SIZE) {
        if (strncasecmp(loader->passwords.data + at, hash, HASH_SIZE) == 0)
            return true;
    }
    return false;
}

void gf_user_line_check(struct gf_loader *loader)
{
    for (size_t at = 0; at < loader->user_hash.size; at += HASH_SIZE) {
        const char *hash = loader->user_hash.data + at;
        struct gf_buf entry = {0};

        if (was_given(loader, hash))
            continue;
        gf_text_format(&entry, "default on #%.*s ~* &* +@all", (int)HASH_SIZE, hash);
        entry_add(loader, &entry);
    }
}
