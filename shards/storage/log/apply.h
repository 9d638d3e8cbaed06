/* Applies committed entries on a node of a cluster that does not lead: its own log at the start,
 * and then what the leader sends. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"

struct gf_applier;
struct gf_worker;

/* Of one core. */
struct gf_apply {
    struct gf_op playable;        /* gf_replicas_options.playable */
    bool is_broken;               /* the node is to hand over what it leads (repair.h) */
    bool must_resign;             /* it still serves a partition that it has to rebuild */
    bool is_sound;                /* no partition is being repaired, or is marked (repair.h) */
    uint32_t hidden_count;        /* cores that rebuild: GF_ATTENTION_REBUILD */
    struct gf_applier *applier;   /* owned */
    struct gf_repair *repairs;    /* by partition; owned */
    struct gf_scrub *scrub;       /* owned */
    struct gf_disputes *disputes; /* owned */
};

/* gf_apply_start - before the log is opened. gf_apply_leave - the server stops: no further entry
 * is begun. gf_apply_stop - when it is idle. */
void gf_apply_start(struct gf_worker *worker);
void gf_apply_leave(struct gf_worker *worker);
void gf_apply_stop(struct gf_worker *worker);

/* gf_apply_go_on - takes gf_apply_leave back, when it is idle. gf_apply_may_go_on - it has not left
 * in the middle of a rebuild, or of a change that all cores must get. */
void gf_apply_go_on(struct gf_worker *worker);
bool gf_apply_may_go_on(const struct gf_worker *worker);

/* gf_apply_is_idle - no entry is half applied, and all cores have what entries have changed. */
bool gf_apply_is_idle(const struct gf_worker *worker);

/* gf_apply_is_at - an entry of this partition counts as played, and is not applied yet. */
bool gf_apply_is_at(const struct gf_worker *worker, uint16_t partition);

/* gf_apply_is_whole - this core is not building its partitions from the log, and is not broken.
 * While any core is, commands on keys answer LOADING on all cores. */
bool gf_apply_is_whole(const struct gf_worker *worker);

/* gf_apply_pause - the core begins to lead; it is idle and whole. gf_apply_resume - it follows
 * again, from the end of what it has logged, unless gf_replicas_rewind is called. */
void gf_apply_pause(struct gf_worker *worker);
void gf_apply_resume(struct gf_worker *worker);
