/* The one state machine by which a node with copies ceases to serve, in every layout.
 *
 * Its *driver* decides which partitions the node serves, and when it has lost one: that is
 * one_leader/office.h, or ownership/ownership.h. In each of its rounds, all cores follow the state
 * and report. So all cores are in one state before any is in the next.
 *
 *                 .----------------------------------------------.
 *                 v    all partitions have ended, and committed  |
 *   OPENING --> STEADY ------------------------------------> RESIGNING
 *                 |                                              ^
 *                 '-- a loss --> FREEZING --> ABANDONING --------'
 *                                                 all partitions have ended
 *
 * A node that takes the lower way is *deposed*. README.md says why that needs no error paths.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/cluster/tenure/health.h"

struct gf_conn;
struct gf_worker;

enum gf_tenure {
    GF_TENURE_OPENING,    /* some core still reads its log */
    GF_TENURE_STEADY,     /* partitions begin and end as the driver says (log/serving.h) */
    GF_TENURE_FREEZING,   /* nothing is appended any more, and clients that wait are closed */
    GF_TENURE_ABANDONING, /* all waits end without a commit; the driver ends all partitions */
    GF_TENURE_RESIGNING,  /* the applier gets them back, and rebuilds those that are ahead */
};

/* Which clients must not hear from a node whose last writes may be lost. */
struct gf_fence {
    bool (*is_involved)(const struct gf_conn *conn);
    const char *why; /* for the log */
};

/* One core at its last report. Zeroed at first. */
struct gf_tenure_watch {
    struct gf_disk_watch disk;
    uint64_t settled;    /* batches on a majority's disks */
    uint64_t settled_ns; /* when that last grew, or nothing was waiting */
};

/* Of one core, or the sum of all. The driver may add to `loss` and `serves`. */
struct gf_tenure_report {
    /* On any core: */
    const char *loss; /* why the node must be deposed; or NULL */
    uint32_t flags;   /* health.h */
    bool serves;      /* some partition has not ended */
    bool is_stuck;    /* a batch has waited for many election timeouts */
    /* On all cores: */
    bool is_open;      /* the log has been read */
    bool is_settled;   /* no batch waits */
    bool is_closed;    /* gf_serving_end_all has run, and the journal has not frozen */
    bool has_resigned; /* no end of a tenure is under way */
};

/* ---- on each core ---------------------------------------------------------------------------- */

/* gf_tenure_start - before the log is opened. gf_tenure_stop - the applier is idle. */
void gf_tenure_start(struct gf_worker *worker);
void gf_tenure_stop(struct gf_worker *worker);

/* In each round. */
void gf_tenure_follow(struct gf_worker *worker, enum gf_tenure tenure,
                      const struct gf_fence *fence);
struct gf_tenure_report gf_tenure_report(struct gf_worker *worker, struct gf_tenure_watch *watch);

/* gf_fence_close - afterwards no answer or push that is under way reaches a client of this core. */
void gf_fence_close(struct gf_worker *worker, const struct gf_fence *fence);

/* For `is_involved`. gf_fence_has_output - the connection has a reply under way, apart from its
 * requests. gf_fence_has_state - it has something here that the next leader will not know of. */
bool gf_fence_has_output(const struct gf_conn *conn);
bool gf_fence_has_state(const struct gf_conn *conn);

/* ---- on core 0, between two rounds ----------------------------------------------------------- */

void gf_tenure_add(struct gf_tenure_report *sum, const struct gf_tenure_report *core);

/* gf_tenure_next - all cores have followed `tenure`. Returns the state for the next round. */
enum gf_tenure gf_tenure_next(struct gf_worker *worker, enum gf_tenure tenure,
                              const struct gf_tenure_report *sum);
