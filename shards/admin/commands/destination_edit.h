/* A command that changes the option `hint-destinations`, as an edit of shared_state.h. */
#pragma once

#include "shards/admin/commands/shared_state.h"
#include "shards/base/settings/destinations.h"

#define GF_DESTINATION_EDIT_FLAGS (GF_HOME | GF_WRITE | GF_ADMIN | GF_NOSCRIPT | GF_NO_MULTI)

struct gf_destination_edit;

/* Runs on the keeper, and calls gf_destination_edit_put. Returns an error text, or NULL. */
typedef const char *gf_destination_editor(struct gf_destination_edit *edit);

struct gf_destination_edit {
    struct gf_shared_edit shared; /* first; it has the command's words */
    gf_destination_editor *editor;
    struct gf_worker *keeper;
    const struct gf_destinations *old; /* never NULL for the editor */
    struct gf_buf text;
    const char *error;
};

/* gf_destination_edit_start - the command returns without a reply. */
void gf_destination_edit_start(struct gf_exec *x, gf_destination_editor *editor);

/* gf_destination_edit_put - the destination with this index gets these words behind its number.
 * With the number 0, it is removed. */
void gf_destination_edit_put(struct gf_destination_edit *edit, uint32_t index, uint64_t number,
                             const struct gf_bytes *words, uint32_t count);

/* gf_destination_edit_permits - the client's user may read all keys with the destination's
 * prefixes, in database 0. It may also write a feed's stream, or all keys of a link.
 * Otherwise it answers an error. */
bool gf_destination_edit_permits(struct gf_exec *x, const struct gf_destination *destination);
