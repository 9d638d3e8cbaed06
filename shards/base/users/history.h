/* The lines that a cluster has lately taken from the files of its nodes.
 *
 * Each node finds the same edit at its own start (baseline.h). Only the first may make it, or it
 * would undo the commands in between. So a line gets a mark, and the marks are numbered from 1.
 * A node skips an edit if that is the user's last mark, and newer than the node's baseline.
 *
 * The history is the first entry of the setting `user`, and has the empty name:
 *
 *     " @<marks ever made>,<mark><mark>...\t"
 */
#pragma once

#include "core/buf.h"

struct gf_settings;

#define GF_HISTORY_MARK_SIZE 32u   /* hexadecimal digests of a name and of its rules */
#define GF_HISTORY_SEEN "\n seen " /* in a baseline: the count of marks when that last changed */

struct gf_history_mark {
    char text[GF_HISTORY_MARK_SIZE + 1];
};

/* gf_history_mark_of - an entry as in table.h; a name alone stands for a line that is gone. */
struct gf_history_mark gf_history_mark_of(struct gf_bytes entry);
struct gf_history_mark gf_history_mark_of_passwords(const struct gf_settings *settings);

/* gf_history_skip - the users behind it. It flattens the setting. */
struct gf_bytes gf_history_skip(const struct gf_settings *settings);

/* gf_history_size - its bytes in the setting. gf_history_is_all - no user follows it. */
size_t gf_history_size(const struct gf_settings *settings);
bool gf_history_is_all(const struct gf_settings *settings);

uint64_t gf_history_count(const struct gf_settings *settings);
uint64_t gf_history_seen_by(struct gf_bytes baseline);

/* gf_history_has - it is the last mark of its name, and not among the first `seen_count`. */
bool gf_history_has(const struct gf_settings *settings, const char *mark, uint64_t seen_count);

/* gf_history_prepend - puts the setting's history, with further marks, in front of `users`.
 * It keeps the last 1,024. */
void gf_history_prepend(const struct gf_settings *settings, struct gf_bytes marks,
                        struct gf_buf *users);
