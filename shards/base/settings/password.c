/* SHA-256 without a salt, because that is what Redis's files and ACL GETUSER have. */
#include "shards/base/settings/password.h"

#include <sha2.h>
#include <stdio.h>

#include "shards/base/settings/settings.h"

struct gf_password_hash gf_password_hash(struct gf_bytes password)
{
    struct gf_password_hash hash;

    (void)SHA256Data((const uint8_t *)password.data, password.size, hash.text); /* returns that */
    return hash;
}

bool gf_password_is_hash(struct gf_bytes text)
{
    return text.size == GF_PASSWORD_HASH_SIZE &&
           !gf_bytes_match(GF_BYTES("*[^0-9a-f]*"), text, false);
}

struct gf_password_hash gf_password_hash_of_option(struct gf_bytes value)
{
    size_t skip = strlen(GF_PASSWORD_PREFIX);
    struct gf_password_hash hash = {0};

    if (value.size < skip || memcmp(value.data, GF_PASSWORD_PREFIX, skip) != 0 ||
        !gf_password_is_hash((struct gf_bytes){value.data + skip, value.size - skip}))
        return gf_password_hash(value);
    memcpy(hash.text, value.data + skip, GF_PASSWORD_HASH_SIZE);
    return hash;
}

bool gf_password_equal(const char *a, const char *b)
{
    unsigned difference = 0;

    for (size_t i = 0; i < GF_PASSWORD_HASH_SIZE; i++)
        difference |= (unsigned char)a[i] ^ (unsigned char)b[i];
    return difference == 0;
}

struct gf_bytes gf_password_hide(const struct gf_option *row, struct gf_bytes value,
                                 char text[GF_PASSWORD_HIDDEN_SIZE])
{
    if (value.size == 0 || (row->offset != offsetof(struct gf_settings, requirepass) &&
                            row->offset != offsetof(struct gf_settings, second_password)))
        return value;
    snprintf(text, GF_PASSWORD_HIDDEN_SIZE, GF_PASSWORD_PREFIX "%s",
             gf_password_hash_of_option(value).text);
    return gf_bytes_of(text);
}
