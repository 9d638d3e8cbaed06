/* An edit makes the next value of the setting `user` (table.h). It changes nothing itself. */
#pragma once

#include "shards/base/users/table.h"

struct gf_driver;

struct gf_users_edit {
    /* Set by the caller; borrowed. */
    const struct gf_settings *settings;
    const struct gf_settings *start_settings; /* for gf_users_edit_set */
    const struct gf_users *users;             /* those of the settings; none at the start */
    const struct gf_registry *registry;
    uint64_t salt; /* for the ids of new users; 0 at the start, so that all nodes agree */
    bool meets_other_options; /* other nodes take the result, and their requirepass may differ */
    bool is_own;              /* a node sends a line of its configuration (commands/acl_edits.h) */
    bool has_history;         /* a cluster that keeps one (history.h) */

    /* The result. */
    struct gf_rope *setting; /* held; NULL: nothing has changed */
    struct gf_buf entries;   /* of a file or of the `user` lines */
    bool clears_options; /* `default` has its own passwords now, so requirepass must be emptied */
    uint32_t removed_count;
    struct gf_buf why; /* not empty: it has failed */
};

/* gf_users_edit_set - a name and its rules. gf_users_edit_remove - names. */
void gf_users_edit_set(struct gf_users_edit *edit, const struct gf_bytes *words, uint32_t count);
void gf_users_edit_remove(struct gf_users_edit *edit, const struct gf_bytes *names, uint32_t count);

/* gf_users_edit_mark - only the history grows. */
void gf_users_edit_mark(struct gf_users_edit *edit, struct gf_bytes mark);

/* gf_users_edit_load - all users are replaced by those of `aclfile`. It blocks. */
void gf_users_edit_load(struct gf_users_edit *edit, struct gf_driver *driver);
void gf_users_edit_deinit(struct gf_users_edit *edit);

/* gf_users_seed - at the start: checks the `user` lines or reads `aclfile`, and puts the result
 * into the settings. Returns GF_OK, or GF_EINVAL and ret_why. */
int gf_users_seed(struct gf_settings *settings, const struct gf_registry *registry,
                  struct gf_driver *driver, char *ret_why, size_t why_size);
