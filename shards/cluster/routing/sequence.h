/* Commands over several nodes that change little of values which may be large: moves, pops and
 * reads of streams. Each becomes a few commands on one key, so that no value is copied.
 *
 * A rehearsal without keys (copies.h) checks the words first. It also tells what the command
 * answers if it finds nothing, and for how long it would wait.
 */
#pragma once

#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/routing/where.h"

/* gf_sequence_run - the transaction has `keys`. false: the command is none of these. */
bool gf_sequence_run(struct gf_coordinator *c, const struct gf_call *call,
                     const struct gf_keys *keys);

/* gf_stream_read - XREAD and XREADGROUP (stream_read.c). */
void gf_stream_read(struct gf_coordinator *c, const struct gf_call *call,
                    const struct gf_keys *keys);
