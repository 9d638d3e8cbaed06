/* Which partitions a core serves, and which it follows, in every cluster with copies.
 *
 *     FOLLOWED --> SERVED --> ENDING --> FOLLOWED
 *                                 its last entries are committed, or abandoned
 *
 * Requests see gf_worker.partitions, and the applier sees gf_replay.partitions. With one leader
 * these are the same objects, so that clients can read on a follower. All partitions then begin
 * together and end together, and the core records only in between.
 *
 * In a spread cluster the core always records, and partitions come and go one at a time. Each has
 * two objects, and its keys go from one to the other. So no request sees followed keys.
 *
 * The journal goes through the modes below. tenure/tenure.h keeps all cores in step.
 *
 *     FOLLOWING --> OPEN --> CLOSED --> FOLLOWING
 *                     |        |
 *                     '--> FROZEN --> ABANDONED --> FOLLOWING; or OPEN, if the core still records
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/place.h"
#include "shards/base/partitions/idle_mark.h"
#include "shards/storage/log/promise.h"

struct gf_partition;
struct gf_worker;

enum gf_serving_state { GF_SERVING_FOLLOWED, GF_SERVING_SERVED, GF_SERVING_ENDING };

struct gf_serving_partition {
    enum gf_serving_state state;
    bool is_fresh;     /* it has begun to be served since the outcomes last aged */
    uint64_t position; /* of the journal: SERVED, of its first entry; ENDING, of its last */
    uint64_t freed_ms; /* ENDING: of the latest expiry that the log may not cover (ahead.h) */
    struct gf_idle_mark announced; /* SERVED: at its last gf_upkeep_announce */
};

enum gf_serving_mode {
    GF_SERVING_FOLLOWING, /* the journal takes no entries */
    GF_SERVING_OPEN,      /* it takes those of served partitions */
    GF_SERVING_CLOSED,    /* all partitions have ended, and their last entries await the commit */
    GF_SERVING_FROZEN,    /* nothing is sent or settled any more */
    GF_SERVING_ABANDONED, /* every batch is settled at once, and is lost */
};

/* What a majority is known to have of a core's journal. */
struct gf_serving_commit {
    uint64_t position;
    uint64_t promised_ms; /* promise.h */
};

struct gf_serving {
    enum gf_serving_mode mode;
    struct gf_serving_commit frozen; /* when it froze */
    uint64_t first_joint;            /* the number of this office's first joint within the node */
    uint32_t served_count;
    bool may_be_ending;                    /* some partition */
    struct gf_partition_promise *promises; /* by partition; in this block, behind ... */
    struct gf_serving_partition partitions[];
};

/* gf_serving_start - after gf_apply_start. All partitions are followed. */
void gf_serving_start(struct gf_worker *worker);
/* gf_serving_stop - before gf_apply_stop. */
void gf_serving_stop(struct gf_worker *worker);

/* gf_serving_has - the core may append to the log of one of its partitions, while it records. */
static inline bool gf_serving_has(const struct gf_serving *serving, uint16_t partition)
{
    return !serving || serving->partitions[partition].state == GF_SERVING_SERVED;
}

/* gf_serving_has_any - some partition of this core is SERVED. */
bool gf_serving_has_any(const struct gf_worker *worker);

/* ---- all partitions at once ------------------------------------------------------------------ */

/* gf_serving_begin_all - all groups lead, and are applied and decided. With `sync`, answers wait
 * for a majority. gf_serving_end_all - no request uses any partition. */
void gf_serving_begin_all(struct gf_worker *worker, bool sync);
void gf_serving_end_all(struct gf_worker *worker);

/* ---- one at a time --------------------------------------------------------------------------- */

/* gf_serving_hide - gives each partition its second object; the keys go to the applier.
 * gf_serving_open - after that, when the log has been read. */
void gf_serving_hide(struct gf_worker *worker);
void gf_serving_open(struct gf_worker *worker);

/* gf_serving_is_applied - the core leads the partition, and has applied all of its log. */
bool gf_serving_is_applied(const struct gf_worker *worker, uint16_t partition);

/* gf_serving_may_begin - that, and the clock has reached its promise. */
bool gf_serving_may_begin(struct gf_worker *worker, uint16_t partition);

/* No request uses the partition, and it is on this core. */
void gf_serving_begin(struct gf_worker *worker, uint16_t partition);
void gf_serving_end(struct gf_worker *worker, uint16_t partition);

/* gf_serving_look - now and then. Returns whether some partition is still ENDING. */
bool gf_serving_look(struct gf_worker *worker);

/* gf_serving_followed - the hidden keys of a partition, for work in the background.
 * NULL: there are none, or an entry is half applied. */
struct gf_partition *gf_serving_followed(const struct gf_worker *worker, uint16_t partition);

/* ---- the end of a tenure --------------------------------------------------------------------- */

/* Each may be repeated, and does nothing in a mode that it does not apply to. */
void gf_serving_freeze(struct gf_worker *worker);
void gf_serving_abandon(struct gf_worker *worker);
/* gf_serving_resign - no partition is SERVED. Those that are ahead of their committed logs are
 * built again (ahead.h). An abandoned journal stays so while it has a batch. */
void gf_serving_resign(struct gf_worker *worker);

/* ---- joints ---------------------------------------------------------------------------------- */

/* What a partition's leader knows of a joint. These are numbers on the wire. */
enum gf_evidence {
    GF_EVIDENCE_NONE, /* it has no part */
    GF_EVIDENCE_PART, /* its part is committed, and undecided */
    GF_EVIDENCE_DONE,
    GF_EVIDENCE_LATER, /* ask again */
};

enum gf_evidence gf_serving_evidence(struct gf_worker *worker, uint16_t partition, uint64_t number);

/* gf_serving_age_outcomes - all joints that were open anywhere at the last call are closed. So the
 * outcomes from before that call go. gf_serving_has_outcomes - it is served, and has some left. */
void gf_serving_age_outcomes(struct gf_worker *worker);
bool gf_serving_has_outcomes(struct gf_worker *worker, uint16_t partition);
