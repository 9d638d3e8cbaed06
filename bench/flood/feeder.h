/* The clients of one core in `feed`: ordinary connections, on drivers that have no socket.
 *
 * A feeder wraps the `run` of its core's driver. So requests arrive, and sends end, in the phase of
 * a turn in which they do with sockets.
 *
 * The main thread sets `busy_count` to the number of cores, and then the next stage. Each feeder
 * counts down when it has all replies of that stage. The node's shutdown closes the connections.
 */
#pragma once

#include <stdatomic.h>

#include "bench/flood/pipelines.h"
#include "core/core.h"

struct gf_worker;

enum gf_feeder_stage {
    GF_FEEDER_START,   /* nothing is sent */
    GF_FEEDER_FILL,    /* one connection sets all keys */
    GF_FEEDER_WARM,    /* each connection sends one pipeline, so that pools are filled */
    GF_FEEDER_MEASURE, /* all send until the time is over, or the keys are used up */
};

/* What all feeders share. */
struct gf_feeding {
    struct gf_flood_options options;
    struct gf_pipelines pipelines;
    _Atomic enum gf_feeder_stage stage;
    _Atomic uint32_t busy_count;
    /* The cores' clock with --one-thread. Each reading advances it, so that valgrind's slowness
     * adds no ticks and cuts no slices short. */
    uint64_t clock_ns;
};

struct gf_feeder {
    _Alignas(GF_CACHE_LINE) struct gf_driver_ops ops; /* of the core's driver, wrapped */
    const struct gf_driver_ops *real_ops;
    struct gf_feeding *feed;
    struct gf_core *core;
    struct gf_feeder_client *clients; /* owned */
    struct gf_list ready;             /* clients with something to do in the next turn */
    enum gf_feeder_stage stage;
    uint32_t busy_count;         /* clients that wait for replies */
    uint32_t next;               /* index of a pipeline */
    uint64_t end_ns;             /* of the measurement */
    struct gf_flood_tally tally; /* of the stage */
};

/* gf_feeder_init - on the worker's core, before its first turn. */
void gf_feeder_init(struct gf_feeder *feeder, struct gf_feeding *feed, struct gf_worker *worker);

/* gf_feeder_deinit - after all cores have stopped. */
void gf_feeder_deinit(struct gf_feeder *feeder);
