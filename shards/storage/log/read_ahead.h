/* Reads ahead of the replay (replay.h), and prefetches the buckets and objects of the next keys.
 * Without it, a start would mostly wait for memory.
 *
 *      runs                objects asked for          buckets asked for
 *       v                          v                          v
 *   [ SET a ] [ SET b ] ...    [ SET m ]       ...        [ SET z ]
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/exec.h"
#include "shards/storage/log/entry.h"

struct gf_worker;

#define GF_READ_AHEAD_STEPS                                                                        \
    16u /* that are looked at ahead: as many misses as a core has under way */

/* The key that a step names. */
struct gf_read_ahead_key {
    uint64_t hash;
    uint32_t db;
    bool named;
};

/* Of one core, as its replay; zeroed in the beginning. */
struct gf_read_ahead {
    struct gf_entry_reader reader;
    struct gf_limits limits; /* that it reads, and nobody obeys           */
    struct gf_read_ahead_key
        keys[GF_READ_AHEAD_STEPS]; /* by number of the step, round and round    */
    uint32_t steps;                /* of this entry that were looked at         */
    uint32_t left;                 /* calls until nothing is left to ask for, when
                                                 the entry has ended                       */
    uint16_t partition;            /* whose entry it is                         */
    bool ended;                    /* there are no more steps                   */
};

/* gf_read_ahead_begin - an entry of this partition is about to be run. gf_read_ahead_next - so is
 * its next step. */
void gf_read_ahead_begin(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry);
void gf_read_ahead_next(struct gf_worker *worker);
void gf_read_ahead_deinit(struct gf_read_ahead *read_ahead);
