/* Which partitions a core of a spread cluster serves, when they have copies (raft/spread.h).
 *
 * Each partition has two objects. Requests see only gf_worker.partitions, which is empty unless the
 * core serves it. The applier sees only gf_replay.partitions. The keys go from one to the other:
 *
 *     FOLLOWED --> SERVED --> ENDING --> FOLLOWED
 *                                 its last entries are committed
 *
 * If a served group is lost, the node is deposed like one that leads all (one_leader/README.md):
 * all cores freeze, then abandon their logs, end all their partitions, and resume without any.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/place.h"

struct gf_partition;
struct gf_worker;

enum gf_serving_state { GF_SERVING_FOLLOWED, GF_SERVING_SERVED, GF_SERVING_ENDING };

struct gf_serving_partition {
    enum gf_serving_state state;
    bool is_fresh;           /* it has begun to be served since the outcomes last aged */
    uint64_t position;       /* of the journal: SERVED, of its first entry; ENDING, of its last */
    uint64_t freed_ms;       /* ENDING: of the latest expiry that the log may not cover (ahead.h) */
    struct gf_log_place end; /* for the transaction that has borrowed all keys (archive.h) */
};

struct gf_serving {
    bool is_abandoned;
    uint64_t promised_ms;    /* what was committed when it froze ... */
    uint64_t frozen_settled; /* ... and up to which position */
    uint64_t first_joint;    /* the number of this office's first joint within the node */
    uint64_t data_peak;      /* bytes; since all groups were last asked for a rewrite */
    uint64_t log_size;       /* at the last tick */
    uint64_t asking_ns;      /* since when it asks for rewrites, and no file has gone; or 0 */
    struct gf_serving_partition partitions[];
};

/* gf_serving_start - after gf_apply_start; the keys that the core has go to the applier.
 * gf_serving_open - the log has been read. */
void gf_serving_start(struct gf_worker *worker);
void gf_serving_open(struct gf_worker *worker);
/* gf_serving_stop - before gf_apply_stop. */
void gf_serving_stop(struct gf_worker *worker);

/* gf_serving_has - the core may append to the log of one of its partitions, while it records. */
static inline bool gf_serving_has(const struct gf_serving *serving, uint16_t partition)
{
    return !serving || serving->partitions[partition].state == GF_SERVING_SERVED;
}

/* gf_serving_is_applied - the core leads the partition, and has applied all of its log. */
bool gf_serving_is_applied(const struct gf_worker *worker, uint16_t partition);

/* gf_serving_may_begin - that, and the clock has reached its promise. */
bool gf_serving_may_begin(struct gf_worker *worker, uint16_t partition);

/* No request uses the partition, and it is on this core. */
void gf_serving_begin(struct gf_worker *worker, uint16_t partition);
void gf_serving_end(struct gf_worker *worker, uint16_t partition);

/* gf_serving_look - now and then. Returns whether some partition is still ENDING. */
bool gf_serving_look(struct gf_worker *worker);

/* gf_serving_followed - the keys of a partition that is not served, for work in the background.
 * NULL: there are none, or an entry is half applied. */
struct gf_partition *gf_serving_followed(const struct gf_worker *worker, uint16_t partition);

/* All cores take one of these steps before any takes the next. gf_serving_resume - no partition is
 * SERVED. false: call it again. */
void gf_serving_freeze(struct gf_worker *worker);
void gf_serving_abandon(struct gf_worker *worker);
bool gf_serving_resume(struct gf_worker *worker);

/* What a partition's leader knows of a joint. These are numbers on the wire. */
enum gf_evidence {
    GF_EVIDENCE_NONE, /* it has no part */
    GF_EVIDENCE_PART, /* its part is committed, and undecided */
    GF_EVIDENCE_DONE,
    GF_EVIDENCE_LATER, /* ask again */
};

enum gf_evidence gf_serving_evidence(struct gf_worker *worker, uint16_t partition, uint64_t number);

/* gf_serving_age_outcomes - all joints that were open anywhere at the last call are closed. So the
 * outcomes from before that call go. gf_serving_has_outcomes - some are left. */
void gf_serving_age_outcomes(struct gf_worker *worker);
bool gf_serving_has_outcomes(struct gf_worker *worker);
