/* In which turn of a core each key last changed. That lets a read over several cores do without
 * locks (README.md).
 *
 * Keys share their stamps by hash, so a stamp may be too new, and never too old. A core keeps
 * stamps only while such reads reach it; otherwise its writes pay nothing.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/map/events.h"

struct gf_worker;

/* Of one core; zeroed at first. */
struct gf_stamps {
    struct gf_event_sink sink;
    uint64_t *turns;     /* of keys by hash, then of partitions by id; owned; NULL: none are kept */
    uint64_t first_turn; /* since they are kept */
    uint64_t used_ns;    /* when a read last looked at them */
};

/* gf_stamps_are_before - none of these keys has changed in or after `turn`. */
bool gf_stamps_are_before(struct gf_worker *worker, const uint16_t *partitions,
                          const uint64_t *hashes, uint32_t count, uint64_t turn);

/* gf_stamps_note_partition - any of its keys may have changed. */
void gf_stamps_note_partition(struct gf_worker *worker, uint16_t partition);

/* gf_stamps_tick - gives them up when no read has come for a while. gf_stamps_stop - at once. */
void gf_stamps_tick(struct gf_worker *worker);
void gf_stamps_stop(struct gf_worker *worker);
