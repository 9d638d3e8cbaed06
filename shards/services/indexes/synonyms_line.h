/* The line of the setting that has the synonyms of one index (definition.h).
 *
 * A change of the setting cannot pause, so it passes over these lines. The queries that need a list
 * find and decode its line, in slices. The setting must be held while these functions pause.
 */
#pragma once

#include "core/buf.h"
#include "modules/index/synonyms.h"
#include "shards/base/settings/rope.h"

/* gf_synonyms_line_is_next - whether this part of the setting begins with such a line. */
bool gf_synonyms_line_is_next(struct gf_bytes rest);

struct gf_synonyms_line {
    const struct gf_rope *setting;
    struct gf_bytes index;
    struct gf_pace *pace;
    /* Of gf_synonyms_line_find: */
    struct gf_bytes groups; /* the words behind the index, each after a space; no data: no line */
    size_t offset;          /* of `groups` in the setting */
    size_t words_count;
    uint64_t hash;
};

void gf_synonyms_line_find(struct gf_synonyms_line *line);

/* gf_synonyms_line_acquire - `old`, if that is the list of this line; or a new list, which points
 * into the setting until it is read. NULL: the line has no list. It does not pause. */
struct gf_synonyms *gf_synonyms_line_acquire(struct gf_synonyms *old,
                                             const struct gf_synonyms_line *line);

/* gf_synonyms_line_read - completes a list that the caller holds; NULL is fine. While one reader
 * pauses, others go on from there. */
void gf_synonyms_line_read(struct gf_synonyms *synonyms, struct gf_pace *pace);

/* gf_synonyms_line_add - writes what the setting needs for the terms of one more group, and the
 * offset at which to insert that. All else stays, so that the log gets a short splice.
 * Returns NULL, or the whole error reply. */
const char *gf_synonyms_line_add(const struct gf_synonyms_line *line,
                                 const struct gf_synonyms *group, struct gf_buf *added,
                                 size_t *ret_offset);
