/* Runs a function on every core, and can wait until each core's log is on the disk.
 *
 * `on_core` runs once on each core, this one included, all at about the same time; it may touch
 * only its worker and its own slot of the context. When all have run, `done` runs here.
 */
#pragma once

#include <stdint.h>

#include "core/driver.h"
#include "core/timer.h"
#include "shards/base/partitions/message.h"
#include "shards/storage/log/durable.h"

struct gf_fanout;
struct gf_worker;

struct gf_fanout_leg {
    struct gf_message message;
    struct gf_fanout *fanout;
    struct gf_settle settle; /* of a `settled` fanout */
};

struct gf_fanout {
    void (*on_core)(struct gf_worker *worker, struct gf_fanout *fanout);
    void (*done)(struct gf_worker *worker, struct gf_fanout *fanout); /* may free the fanout */
    bool settled;          /* a core answers when all that its log holds by then is on the
                                  disk; at once where there is no log. And `done` comes when
                                  nothing of it can be lost any more (epoch.h) ... */
    bool confirms;         /* a core answers when a read of all its keys could (durable.h) */
    bool ends_epoch;       /* it makes an epoch safe, so it waits for none */
    bool may_visit;        /* as in struct gf_message */
    uint64_t epoch;        /* the last one of what had been written */
    struct gf_timer timer; /* while that is not safe */
    uint32_t waiting;      /* cores that have not answered */
    struct gf_op op;       /* runs this core's own part */
    struct gf_worker *home;
    struct gf_fanout_leg *legs; /* by core; owned */
};

/* gf_fanout_start - on_core and done are set by the caller; `fanout` stays until done.
 * done never runs inside this call. */
void gf_fanout_start(struct gf_worker *worker, struct gf_fanout *fanout);
