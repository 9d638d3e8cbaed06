/* Puts the events and messages of all cores into the node's order (partitions/moment.h).
 *
 * While keyspace events are on, a core with subscribers collects the legs that arrive. In a *round*
 * it asks every core for its *watermark*: the moment of its first late row. A core runs all posted
 * sets before it answers, and its answer travels behind its legs. So for a leg that arrived before
 * the round began, all earlier ones are here, unless a watermark is lower.
 *
 * So a row that waits delays all later messages. Only clients that hold no key wait for those.
 *
 * Bounded: beyond 8 MB of collected messages, the earliest ones do not wait any longer.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/core.h"
#include "core/pairing.h"
#include "shards/base/partitions/moment.h"
#include "shards/storage/log/fanout.h"

struct gf_publish_leg;
struct gf_worker;

/* Of one core. Zeroed: empty. While it has legs, a round is under way or due. */
struct gf_publish_order {
    struct gf_pairing *first; /* a heap of sorted lists, by their first legs */
    size_t size;              /* bytes of their publications */
    struct gf_op begin;       /* of the next round ... */
    struct gf_timer pause;    /* ... if the last one has stopped at a watermark */
    struct gf_fanout round;
    uint64_t sequence; /* of the last leg that arrived before it */
    struct gf_moment watermarks[GF_CORES_MAX];
    struct gf_publish_leg *last[GF_CORES_MAX]; /* of each sender, while it is collected */
};

/* gf_publish_order_takes - a leg has arrived. true: gf_publish_leg_queue follows in its turn. */
bool gf_publish_order_takes(struct gf_worker *worker, struct gf_publish_leg *leg);
