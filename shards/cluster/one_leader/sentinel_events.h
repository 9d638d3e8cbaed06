/* The messages by which a Sentinel tells its subscribers of a new leader, and of nodes that go down
 * or come back. The main port has +switch-master only.
 *
 * Each core tells its own subscribers, so none of them hears of a change before its core does.
 */
#pragma once

#include <stdint.h>

struct gf_view;
struct gf_worker;

/* The part of a view whose changes are told. */
struct gf_sentinel_picture {
    uint32_t master;    /* the last leader; or GF_NO_SEAT */
    uint32_t connected; /* a bit for each seat */
    uint32_t up;        /* the same: connected, not loading, and no witness */
};

struct gf_sentinel_picture gf_sentinel_picture_of(const struct gf_view *view);

/* gf_sentinel_events_publish - the core's view is new; `before` is of the previous one. */
void gf_sentinel_events_publish(struct gf_worker *worker, struct gf_sentinel_picture before);
