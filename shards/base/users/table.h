/* The users of one core, made of its settings.
 *
 * The setting `user` has an entry for each user, and a tab behind each entry:
 *
 *     name [@id] rules...
 *
 * Without an entry, `default` may do everything. While `requirepass` is set, that option and
 * `second-password` are its only passwords.
 */
#pragma once

#include "shards/base/users/user.h"

struct gf_rope;
struct gf_settings;

#define GF_USERS_SIZE_MAX (1u << 20) /* bytes of the setting */

/* Zeroed, it is empty. */
struct gf_users {
    struct gf_user **by_name; /* a reference to each; owned */
    struct gf_user **by_id;   /* the same users; owned */
    uint32_t count;
    uint32_t capacity;
    struct gf_rope *setting;      /* that they follow; held */
    struct gf_user *default_user; /* one of them */
    struct gf_user *nobody;       /* stands for users that this core does not know; owned */
    uint64_t digest;              /* of the settings */
    uint64_t options_digest;      /* of those other than `user` */
};

/* gf_users_update - follows the settings. Returns whether anything has changed. A user that stays
 * the same keeps its address. */
bool gf_users_update(struct gf_users *users, const struct gf_settings *settings);
void gf_users_deinit(struct gf_users *users);

/* gf_users_find, gf_users_find_id - NULL: there is none. Borrowed until the next update. */
struct gf_user *gf_users_find(const struct gf_users *users, struct gf_bytes name);
struct gf_user *gf_users_find_id(const struct gf_users *users, uint64_t id);

/* gf_users_format - appends each user's name and rules between these two texts. */
void gf_users_format(const struct gf_users *users, const char *before, const char *behind,
                     struct gf_buf *out);

/* gf_users_entry_find - empty: there is none. `settings` may be NULL, for no entries. */
struct gf_bytes gf_users_entry_find(const struct gf_settings *settings, struct gf_bytes name);

/* gf_users_entry_name, gf_users_entry_rules - the parts before and behind its id. */
struct gf_bytes gf_users_entry_name(struct gf_bytes entry);
struct gf_bytes gf_users_entry_rules(struct gf_bytes entry);

/* gf_users_entry_parse - gives a new user. That of a damaged entry is off, and has no rights. */
struct gf_user *gf_users_entry_parse(struct gf_bytes entry);
void gf_users_entry_format(const struct gf_user *user, struct gf_buf *out);

/* gf_users_make_default - gives a new `default`, with the passwords of the options. */
struct gf_user *gf_users_make_default(const struct gf_settings *settings);

/* gf_users_option_digest - a digest of requirepass: 0 for none, and never 1.
 * ACL SETUSER may replace that password. The entry of `default` then records up to two such
 * digests, where other entries have their id. */
uint32_t gf_users_option_digest(const struct gf_settings *settings);

/* gf_users_drop_replaced_option - empties both password options, if a start has brought a replaced
 * requirepass back. It never opens the server. */
bool gf_users_drop_replaced_option(struct gf_settings *settings);
