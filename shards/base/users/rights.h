/* Whether a user may run a request. Its keys are those by which the server routes and locks it. */
#pragma once

#include "modules/module.h"
#include "shards/base/users/user.h"

struct gf_destinations;

/* If all selectors refuse, the reason that comes last here is told. */
enum gf_denial_reason {
    GF_DENIED_NOTHING,
    GF_DENIED_DATABASE,
    GF_DENIED_COMMAND,
    GF_DENIED_KEY,
    GF_DENIED_CHANNEL,
    GF_DENIED_PATTERN, /* SORT with BY or GET could read any key */
    GF_DENIED_AUTH,
    GF_DENIED_CERTIFICATE,
};

struct gf_denial {
    enum gf_denial_reason reason;
    uint32_t word; /* index of the word that it is about */
};

/* A request whose arity is right. Everything is borrowed. */
struct gf_rights_request {
    const struct gf_registry *registry;
    const struct gf_command *command; /* the row that runs */
    const struct gf_bytes *words;
    uint32_t words_count;
    uint32_t db;
    uint32_t databases; /* of the server */
    /* Or NULL. Only gf_rights_check and gf_rights_allow_writing read them; a change of the
     * settings frees them. */
    const struct gf_destinations *destinations;
};

/* gf_rights_are_unlimited - no request can be denied. */
bool gf_rights_are_unlimited(const struct gf_user *user);

/* gf_rights_prepare - before the first check. It may be repeated. */
void gf_rights_prepare(struct gf_user *user, const struct gf_registry *registry);

/* gf_rights_forget - after a change of the feeds, on which gf_rights_allow_quickly depends. */
void gf_rights_forget(struct gf_user *user, const struct gf_registry *registry);

struct gf_denial gf_rights_check(struct gf_user *user, const struct gf_rights_request *request);

/* gf_rights_allow_quickly - for the hot path. false: only gf_rights_check can tell. */
static inline bool gf_rights_allow_quickly(const struct gf_user *user, uint32_t row_id,
                                           struct gf_bytes key)
{
    return user->is_quick[row_id] && key.size >= user->prefix.size &&
           gf_bytes_equal((struct gf_bytes){key.data, user->prefix.size}, user->prefix);
}

/* gf_rights_allow_channel - for a subscription that exists. */
bool gf_rights_allow_channel(const struct gf_user *user, struct gf_bytes name, bool is_pattern);

/* gf_rights_allow_news - it may be told that this key has changed.
 *
 * db         its number, as text
 */
bool gf_rights_allow_news(const struct gf_user *user, struct gf_bytes db, struct gf_bytes key);

/* gf_rights_allow_finding - a request that names no keys may show this key and its value. */
bool gf_rights_allow_finding(struct gf_user *user, const struct gf_rights_request *request,
                             struct gf_bytes key);

/* gf_rights_finding_digest - a hash of all that decides gf_rights_allow_finding, but the key. */
uint64_t gf_rights_finding_digest(struct gf_user *user, const struct gf_rights_request *request,
                                  uint64_t seed);

/* gf_rights_allow_prefixes - one selector allows the request, and grants `need` on every key that
 * begins with one of the prefixes. */
bool gf_rights_allow_prefixes(struct gf_user *user, const struct gf_rights_request *request,
                              const struct gf_bytes *prefixes, uint32_t count, enum gf_grant need);

/* gf_rights_allow_writing - a request may write this key, which it does not name as one. */
bool gf_rights_allow_writing(struct gf_user *user, const struct gf_rights_request *request,
                             struct gf_bytes key);

/* gf_rights_allow_reading_all - every key of every database. */
bool gf_rights_allow_reading_all(const struct gf_user *user);

/* gf_rights_db_after - the connection's database once the request has run. */
uint32_t gf_rights_db_after(const struct gf_rights_request *request);
