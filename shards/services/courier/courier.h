/* What all couriers have in common: a routine that finds hints, and runs pipelines of commands on
 * its own server. All functions but the first are for that routine, and may wait.
 *
 * Failure: a round that fails is simply repeated, since only a confirmation removes a hint.
 * On close: each wait ends, and commands that are under way may run or not.
 */
#pragma once

#include "core/timer.h"
#include "shards/services/outbound/self_client.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/key_edit.h"

/* Of a command that a courier sends. It also has GF_EDITS_HINTS and GF_STRICT. */
#define GF_HINTS_FLAGS                                                                             \
    (GF_WRITE | GF_INEXACT | GF_NOSCRIPT | GF_NO_MULTI | GF_NO_MONITOR | GF_NO_SLOWLOG)

#define GF_SITE_LANES 3u /* couriers of one core whose rounds to the other site overlap */

struct gf_courier {
    struct gf_routine routine;
    struct gf_worker *worker;
    void (*run)(struct gf_courier *courier);
    uint32_t index;  /* of its destination */
    uint64_t number; /* ... which must still have this one; 0: it has none */
    bool (*is_wanted)(const struct gf_courier *courier); /* of one that serves a client; or NULL */
    struct gf_timer *ended; /* fires after its end, and may free it; or NULL */
    struct gf_timer rest;
    uint64_t rest_end_ns;
    uint64_t busy_ns;    /* when it last had work */
    uint64_t failing_ns; /* since when its rounds fail; or 0 */
    bool has_warned;
    uint64_t line_hash;    /* of its destination, which must stay the same; or 0 */
    uint64_t contact_ns;   /* the last one with the other site; or 0 */
    bool is_undecided;     /* at that contact: see gf_site_epoch_is_undecided */
    bool has_lost_partner; /* by its last answer, the other site may lack what it has confirmed */

    struct gf_self_client client;
    struct gf_chain commands; /* of the next pipeline */
    uint32_t commands_count;
    struct gf_buf replies;                /* of the last one */
    char error[GF_HINTS_ERROR_SIZE];      /* the first of this round; or empty */
    char last_error[GF_HINTS_ERROR_SIZE]; /* ... of the round before */
};

struct gf_couriers {
    struct gf_routines routines;
    bool has_left;
    uint32_t ticks;
    struct gf_courier carriers[GF_DESTINATIONS_MAX];
    struct gf_courier sweeper;
    struct gf_courier dropper, comparer;        /* of the link */
    struct gf_courier lanes[GF_SITE_LANES - 1]; /* beside its carrier, while that is behind */
};

/* gf_couriers_lanes_count - that run, with the carrier. */
static inline uint32_t gf_couriers_lanes_count(const struct gf_couriers *couriers)
{
    uint32_t count = 1;

    for (uint32_t i = 0; i < GF_COUNT(couriers->lanes); i++)
        count += gf_routine_runs(&couriers->lanes[i].routine);
    return count;
}

/* gf_courier_start - it has its worker, and perhaps a destination or a client. All else is zero. */
void gf_courier_start(struct gf_courier *courier, void (*run)(struct gf_courier *courier));

/* gf_courier_copy_link - the courier ends when the link changes. The caller owns the copy. */
struct gf_destinations *gf_courier_copy_link(struct gf_courier *courier);

/* gf_courier_goes_on - the node takes writes, and the destination is still there. */
bool gf_courier_goes_on(const struct gf_courier *courier);

/* gf_courier_add - a command for the next pipeline; see GF_WORDS. */
void gf_courier_add(struct gf_courier *courier, const struct gf_bytes *words, uint32_t count);

/* gf_courier_run - runs that pipeline. Returns its replies, valid until the next run; or nothing,
 * if it has failed or the courier does not go on. */
struct gf_bytes gf_courier_run(struct gf_courier *courier);

/* gf_courier_next - takes a reply off `replies`. An error or none fails the round, and gives
 * nothing. */
struct gf_bytes gf_courier_next(struct gf_courier *courier, struct gf_bytes *replies);

/* gf_courier_fail - fails the round. Returns false. */
bool gf_courier_fail(struct gf_courier *courier, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* gf_courier_step - now and then in a long loop. */
void gf_courier_step(struct gf_courier *courier);
void gf_courier_sleep(struct gf_courier *courier, uint64_t duration_ns);

/* gf_courier_hurry - from outside: ends its sleep, unless its rounds fail. */
void gf_courier_hurry(struct gf_courier *courier);

enum gf_courier_load { GF_COURIER_IDLE, GF_COURIER_BUSY, GF_COURIER_BEHIND };

/* gf_courier_end_round - publishes the round's error, and rests until the next one is due. */
void gf_courier_end_round(struct gf_courier *courier, enum gf_courier_load load);
