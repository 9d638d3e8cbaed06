/* Passwords as hashes. An option may give its password as "sha256:" and 64 hexadecimal digits. */
#pragma once

#include "core/bytes.h"

struct gf_option;

#define GF_PASSWORD_PREFIX "sha256:"
#define GF_PASSWORD_HASH_SIZE 64u
#define GF_PASSWORD_HIDDEN_SIZE (sizeof(GF_PASSWORD_PREFIX) + GF_PASSWORD_HASH_SIZE)

struct gf_password_hash {
    char text[GF_PASSWORD_HASH_SIZE + 1]; /* lower case; terminated */
};

struct gf_password_hash gf_password_hash(struct gf_bytes password);
struct gf_password_hash gf_password_hash_of_option(struct gf_bytes value);
bool gf_password_is_hash(struct gf_bytes text);

/* gf_password_equal - of two hashes, in a time that does not depend on where they differ. */
bool gf_password_equal(const char *a, const char *b);

/* gf_password_hide - the value that a log gets for any option: of a password, its hash. */
struct gf_bytes gf_password_hide(const struct gf_option *row, struct gf_bytes value,
                                 char text[GF_PASSWORD_HIDDEN_SIZE]);
