/* The cursors of FT.AGGREGATE. A cursor is the rest of a finished result.
 *
 * It stays on the core that made it, and its id tells which that is. Only its user finds it, and
 * only while that user's rules and the index are unchanged.
 */
#pragma once

#include "shards/services/search/origin.h"

/* gf_cursor_open - replies for a merged plan that has WITHCURSOR. false: it is no such plan. */
bool gf_cursor_open(struct gf_origin *origin);

/* The `run` of FT.CURSOR READ and FT.CURSOR DEL. */
void gf_cursor_read(struct gf_exec *x);
void gf_cursor_delete(struct gf_exec *x);

/* gf_cursors_count - of this index, on its core. */
uint64_t gf_cursors_count(const struct gf_instance *instance);

/* gf_cursors_tick - frees those that have been idle for too long, or whose index is gone. */
void gf_cursors_tick(struct gf_worker *worker);
void gf_cursors_deinit(struct gf_worker *worker);
