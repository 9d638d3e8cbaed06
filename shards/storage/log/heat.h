/* Tells followers which keys are in use, so that the next leader does not evict those.
 *
 * Reads leave nothing in the log. So under LRU, LFU or hits, the keyspaces of a leader note the
 * first use of each key in a period (modules/keyspace/uses.h). Every tick logs the notes as USED
 * steps. Nothing waits for them, and they are dropped when the disk is short.
 *
 * A follower knows a key's last use to within one period. That is enough while few keys can have
 * overtaken it, so a period ends when an eighth of the keys may have been written, or a quarter
 * read. It also ends after half a minute, and with a rewrite, whose keys carry no time of use.
 * It never ends before its notes have been paid for, by time or by writes: that bounds their share
 * of the log. What is paid in advance covers a burst, such as one read of every key.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_entry_seen;
struct gf_worker;

/* Of one core. */
struct gf_heat {
    uint64_t since_ms; /* when the period began; 0: no keyspace notes anything */
    uint64_t changes;  /* gf_key_counts.changes then */
    uint64_t notes;    /* logged in the period */
    int64_t credit;    /* notes that were paid for when it began */
    bool saw_rewrite;  /* one ran in the period */
};

/* gf_heat_tick - log the notes. Also called when a leader's log opens, and before it closes. */
void gf_heat_tick(struct gf_worker *worker);

/* gf_heat_replay - a USED step. false: it is damaged. */
bool gf_heat_replay(struct gf_worker *worker, uint16_t partition, const struct gf_entry_seen *seen,
                    struct gf_bytes notes);
