/* Reads the rules of Redis's ACL as far as default_user.h needs them. */
#include "shards/settings/default_user.h"

#include <sha2.h>
#include <strings.h>

#define HASH_SIZE (2 * (size_t)SHA256_DIGEST_LENGTH)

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

bool gf_default_user_read(struct gf_loader *loader, struct gf_values values,
                          struct gf_bytes *ret_password)
{
    unsigned rights = CHANNELS; /* Redis 6.0 has no word for them */
    struct gf_bytes credential = {0};
    struct gf_bytes rest;

    if (values.count == 0 || !gf_bytes_is(values.words[0], "default"))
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

void gf_default_user_note(struct gf_loader *loader, struct gf_bytes password)
{
    char hash[SHA256_DIGEST_STRING_LENGTH];

    gf_buf_add_text(&loader->passwords,
                    SHA256Data((const uint8_t *)password.data, password.size, hash));
}

static bool was_given(const struct gf_loader *loader, const char *hash)
{
    for (size_t at = 0; at < loader->passwords.size; at += HASH_SIZE) {
        if (strncasecmp(loader->passwords.data + at, hash, HASH_SIZE) == 0)
            return true;
    }
    return false;
}

void gf_default_user_check(struct gf_loader *loader)
{
    for (size_t at = 0; at < loader->user_hash.size; at += HASH_SIZE) {
        if (!was_given(loader, loader->user_hash.data + at))
            gf_loader_complain(loader, "the line `user default` has the hash of a password that "
                                       "requirepass does not give; put that password there");
    }
}
