/* What has been edited in a node's configuration since the node last saw it.
 *
 * Commands and the configuration both change users. Where the log and the configuration differ at a
 * start, the baseline tells which is newer: a line that it lacks was edited, and wins.
 *
 * A baseline is a text of "name digest" for each user, each between line breaks. The empty name
 * stands for requirepass and second-password. A name may have several lines.
 */
#pragma once

#include "core/buf.h"

struct gf_settings;

/* Zeroed, there are none. */
struct gf_baseline_edits {
    struct gf_buf users; /* entries as in table.h; a name without rules is removed */
    bool has_passwords;  /* the two options */
};

static inline bool gf_baseline_has_edits(const struct gf_baseline_edits *edits)
{
    return edits->users.size > 0 || edits->has_passwords;
}

/* These append lines. `entries` are as in table.h. */
void gf_baseline_add_users(struct gf_buf *baseline, struct gf_bytes entries);
void gf_baseline_add_passwords(struct gf_buf *baseline, const struct gf_settings *settings);

/* gf_baseline_compare - finds the edits of `own` that the history of `logged` lacks. The loss of a
 * line or of an option is no edit if it would open the user `default`. */
void gf_baseline_compare(struct gf_bytes baseline, const struct gf_settings *own,
                         const struct gf_settings *logged, struct gf_baseline_edits *ret_edits);

/* gf_baseline_apply - makes the edits of `own` in other settings. Users keep their ids. */
void gf_baseline_apply(const struct gf_baseline_edits *edits, const struct gf_settings *own,
                       struct gf_settings *settings);
