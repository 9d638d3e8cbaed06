/* When each key of a core last changed. That lets a read over nodes do without locks
 * (routing/README.md).
 *
 * A stamp is a reading of the core's logical clock, which only gf_stamps_advance raises. Keys share
 * their places by hash, so a stamp may be too new, and never too old.
 * A core keeps stamps only while such reads reach it; otherwise its writes pay nothing.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/events.h"

struct gf_worker;

/* Of one core; zeroed at first. */
struct gf_stamps {
    struct gf_event_sink sink;
    struct gf_key_stamp *keys; /* by hash; owned; NULL: no stamps are kept */
    uint64_t *partitions;      /* by id; owned */
    uint64_t first;            /* since when they are kept */
    uint64_t last;             /* the newest of all */
    uint64_t advanced;         /* the clock */
    uint64_t used_ns;          /* when a read last looked at them */
    bool knows_keys;           /* of the loan that is ending, so its partitions get no stamps */
};

/* gf_stamps_advance - a stamp that is above all changes so far, and not above any later one.
 * gf_stamps_are_below - none of these keys has changed since that call. */
uint64_t gf_stamps_advance(struct gf_worker *worker);
bool gf_stamps_are_below(struct gf_worker *worker, const uint16_t *partitions,
                         const uint64_t *hashes, uint32_t count, uint64_t stamp);

/* These keys, or any keys of the partition, may have changed. */
void gf_stamps_note_keys(struct gf_worker *worker, const uint64_t *hashes, uint32_t count);
void gf_stamps_note_partition(struct gf_worker *worker, uint16_t partition);

/* gf_stamps_tick - gives them up when no read has come for a while. gf_stamps_stop - at once. */
void gf_stamps_tick(struct gf_worker *worker);
void gf_stamps_stop(struct gf_worker *worker);
