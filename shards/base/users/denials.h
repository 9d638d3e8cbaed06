/* The requests and logins that one core has denied, for ACL LOG. */
#pragma once

#include "core/list.h"
#include "shards/base/users/rights.h"

#define GF_DENIAL_TEXT_MAX 256u /* bytes of a name or a key, with its zero; longer ones are cut */
#define GF_DENIAL_CLIENT_MAX 768u

struct gf_denial_entry {
    struct gf_link link;
    enum gf_denial_reason reason;
    const char *context; /* "toplevel", "multi" or "lua" */
    uint64_t id;
    uint64_t count;
    uint64_t created_us; /* Unix time */
    uint64_t updated_us;
    char object[GF_DENIAL_TEXT_MAX];
    char user[GF_DENIAL_TEXT_MAX];
    char client[GF_DENIAL_CLIENT_MAX]; /* as in CLIENT LIST */
};

struct gf_denials {
    struct gf_list entries; /* the latest first; owned */
    uint64_t count;
};

void gf_denials_init(struct gf_denials *denials);

/* gf_denials_add - copies the entry, or merges it into a recent one that is like it. Returns the
 * copy; NULL if it was merged. */
struct gf_denial_entry *gf_denials_add(struct gf_denials *denials,
                                       const struct gf_denial_entry *entry);

/* gf_denials_trim - frees all but the latest `count`. */
void gf_denials_trim(struct gf_denials *denials, uint64_t count);
