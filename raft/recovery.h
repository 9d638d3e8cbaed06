/* How a group of a spread cluster goes on when its majority is lost for good.
 *
 * One replica *seizes* the group: it appends a list of members that names only itself, and all of
 * its log counts. Other logs may have committed entries that it lacks, so they must never be used
 * again. The upper bits of a term count the recoveries. A replica that meets a term of a later
 * recovery drops its log, and neither votes nor stands until it has an entry of such a term.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_replica;
struct gf_replicas;

#define GF_RECOVERY_SHIFT 40

static inline uint64_t gf_recoveries_of(uint64_t term)
{
    return term >> GF_RECOVERY_SHIFT;
}

/* gf_recovery_allow - before the first lane opens. Sets with `is_spread` need no such call. */
void gf_recovery_allow(struct gf_replicas *replicas);

/* The last entry of a log. Of two logs, the one with the higher term is more up to date, and with
 * equal terms the longer one (Raft, 5.4.1). */
struct gf_log_end {
    uint64_t term;
    uint64_t index; /* at least 1 */
};

/* gf_recovery_end - of the log that this node would keep if it seized the group. */
struct gf_log_end gf_recovery_end(const struct gf_replicas *replicas, uint16_t group);

/* gf_recovery_seize - unless the group has had that many recoveries already. */
void gf_recovery_seize(struct gf_replicas *replicas, uint16_t group, uint64_t recoveries);

/* gf_recovery_begin_empty - the same with an empty log. It counts as two recoveries: the last
 * two. */
void gf_recovery_begin_empty(struct gf_replicas *replicas, uint16_t group, uint64_t recoveries);

/* ---- within raft/ ---------------------------------------------------------------------------- */

/* gf_recovery_meet - before the replica learns of this term. */
void gf_recovery_meet(struct gf_replica *replica, uint64_t term);

/* gf_recovery_is_awaited - its log lacks the entry of the latest recovery. */
bool gf_recovery_is_awaited(const struct gf_replica *replica);
