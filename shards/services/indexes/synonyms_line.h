/* The line of the setting that has the synonyms of one index (definition.h).
 *
 * A change of the setting cannot pause, so it only copies the line. The queries that need the list
 * decode it, in slices.
 */
#pragma once

#include "core/buf.h"
#include "modules/index/synonyms.h"

/* gf_synonyms_line_is_next - whether this part of the setting begins with such a line. */
bool gf_synonyms_line_is_next(struct gf_bytes rest);

/* gf_synonyms_line_acquire - `old`, if that is the list of this line; or a new list that is not
 * read yet. NULL: the line has no list. */
struct gf_synonyms *gf_synonyms_line_acquire(struct gf_synonyms *old, struct gf_bytes line);

/* gf_synonyms_line_read - completes a list that the caller holds; NULL is fine. While one reader
 * pauses, others go on from there. */
void gf_synonyms_line_read(struct gf_synonyms *synonyms, struct gf_pace *pace);

/* gf_synonyms_line_add - writes the whole setting, with the terms of one group added to an index.
 * All else keeps its place, so that the log gets a short splice.
 * Returns NULL, or the whole error reply. */
const char *gf_synonyms_line_add(struct gf_buf *to, struct gf_bytes setting, struct gf_bytes index,
                                 const struct gf_synonyms *group);
