/* Keeps writes from outrunning the indexes on the way to maxmemory.
 *
 * A marked key takes its memory in the index only later. So a core's clients must wait with writes
 * while its marks may need much of the room that is left. They wait only as long as a writer makes
 * progress, because a writer may itself wait for a client's locks.
 */
#pragma once

#include <stdint.h>

struct gf_instance;

/* gf_backlog_add - a key has been marked. One turn of the core can bring thousands. */
void gf_backlog_add(struct gf_instance *instance);

/* gf_backlog_note - between two keys of a pass.
 *
 * taken_count    keys that the pass has taken from the marks, and not indexed yet
 */
void gf_backlog_note(struct gf_instance *instance, uint64_t taken_count);

/* gf_backlog_end - after a pass, and when the marks are freed. */
void gf_backlog_end(struct gf_instance *instance);
