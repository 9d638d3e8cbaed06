/* The room's interface: orders, progress, and its place in a core's life. */
#pragma once

#include "shards/services/from_redis/progress.h"

struct gf_worker;

/* A REPLICAOF. */
struct gf_source_order {
    struct gf_source_address address; /* none: stop following */
    bool is_forced;                   /* ... even if data is missing */
    uint64_t ticket;                  /* 0 until it is taken */
    const char *refusal;              /* static text; NULL: it has succeeded */
};

/* gf_source_order - on core 0, again and again until it returns true. An order that is taken goes
 * on even if nobody asks any more. */
bool gf_source_order(struct gf_worker *worker, struct gf_source_order *order);

/* gf_source_progress - only core 0 has the figures. */
struct gf_source_progress gf_source_progress(const struct gf_worker *worker);

void gf_source_init(struct gf_worker *worker);
void gf_source_deinit(struct gf_worker *worker);
void gf_source_apply_settings(struct gf_worker *worker);
void gf_source_tick(struct gf_worker *worker);

/* gf_source_leave - the core is to stop, as soon as gf_source_is_quiet. */
void gf_source_leave(struct gf_worker *worker);
bool gf_source_is_quiet(const struct gf_worker *worker);
