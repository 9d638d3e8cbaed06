/* A user: a name, passwords and selectors. It lives on one core, and does not change once it is in
 * a table. One selector must allow all of a request.
 */
#pragma once

#include "shards/base/settings/password.h"
#include "shards/base/users/selector.h"

/* An id is the same on all nodes. A user that is deleted and made again has another one. */
#define GF_USER_UNCHECKED 0u /* of the server's own requests, and on sentinel-port */
#define GF_USER_DEFAULT 1u
/* Unchecked too: who writes for the server that REPLICAOF follows. All named users have bit 1. */
#define GF_USER_SOURCE(life) ((uint64_t)(life) << 3 | 4)
#define GF_USER_IS_SOURCE(id) ((id) % 8 == 4)

#define GF_USER_NAME_MAX 1024u /* bytes */
#define GF_SELECTORS_MAX 256u

struct gf_user {
    uint32_t refs;
    uint64_t id;
    uint64_t digest;           /* of the text that a table has made it of */
    uint64_t replaced_options; /* of `default`: see gf_users_option_digest */
    bool is_on;
    bool takes_any_password;
    const char *sanitizing;        /* Redis's flag for RESTORE, which is only shown; or NULL */
    struct gf_buf passwords;       /* their hashes, without separators */
    struct gf_selector *selectors; /* the first has the rules outside of parentheses; owned */
    uint32_t selectors_count;

    /* Set by gf_rights_prepare. */
    struct gf_bytes prefix; /* the first selector grants all on keys that begin so; borrowed */
    bool *is_quick;         /* by row id: a key with that prefix is all that it needs; owned */
    char name[];
};

/* gf_user_create - off, without rights, and with one reference. gf_user_release - accepts NULL. */
struct gf_user *gf_user_create(struct gf_bytes name, struct gf_rule_context context);
void gf_user_release(struct gf_user *user);

bool gf_user_name_is_valid(struct gf_bytes name);

/* gf_user_apply - rules, as ACL SETUSER takes them. A selector may span several words.
 * gf_user_apply_text - the same for words between spaces. It takes them off `rest`, up to and
 * with the first that is wrong.
 *
 * ret_why    gets the error's text
 * Returns    false: a rule is wrong, and the user is half changed
 */
bool gf_user_apply(struct gf_user *user, const struct gf_bytes *words, uint32_t count,
                   struct gf_rule_context context, struct gf_buf *ret_why);
bool gf_user_apply_text(struct gf_user *user, struct gf_bytes *rest, struct gf_rule_context context,
                        struct gf_buf *ret_why);

/* gf_user_format - appends its name, and rules that make it. */
void gf_user_format(const struct gf_user *user, struct gf_buf *out);

/* gf_user_is_open - anybody can log in as this user. */
static inline bool gf_user_is_open(const struct gf_user *user)
{
    return user->is_on && user->takes_any_password;
}

bool gf_user_has_password(const struct gf_user *user, const char *hash);
