/* Chooses the core that evicts when the node is over maxmemory.
 *
 * Cores fill up unevenly. A core with more keys than the mean evicts its own. Any other core asks
 * the fullest one, with one message at a time, and keeps writing meanwhile. So the node can exceed
 * the limit by the writes of one round trip. When room is urgent, it evicts its own keys, too,
 * unless it holds far less than the others: all that it has may be newer than their oldest.
 *
 * Cores are compared by their evictable keys. Bytes would mislead, because a command over several
 * cores books them on the core where it ran.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/message.h"

struct gf_server;
struct gf_worker;

struct gf_pressure {
    struct gf_message message;
    int64_t expected;  /* bytes of the large requests that the asking core receives */
    uint64_t asked_ns; /* since when it asks without getting help, or 0          */
    bool found_none;   /* the other core's answer; its own while it has this     */
    bool is_stuck;     /* ... likewise: its keys are locked                      */
    bool out;          /* on its way, or at the other core                       */
    bool spent;        /* the core asked had nothing to evict, since the last tick */
};

/* gf_pressure_has_keys - some core has keys that may be evicted, as far as they have counted. */
bool gf_pressure_has_keys(const struct gf_server *server);

/* gf_pressure_share - bytes that this core must evict now: 0 when the node has room, or when others
 * have more keys. */
int64_t gf_pressure_share(const struct gf_worker *worker, int64_t room);

/* gf_pressure_ask - a core with big values to free, or the one with the most keys, must make room.
 * false: it said that it has nothing that may go, or nobody has more than this one. */
bool gf_pressure_ask(struct gf_worker *worker);

/* gf_pressure_must_help - when room is urgent, this core evicts beside those that it has asked: it
 * holds nearly as much, or has waited for too long. */
bool gf_pressure_must_help(const struct gf_worker *worker);

/* gf_pressure_may_spill - some core can move values to disk. */
bool gf_pressure_may_spill(const struct gf_worker *worker);

/* gf_pressure_spares_values - another core can, and has clearly more data in memory. */
bool gf_pressure_spares_values(const struct gf_worker *worker);
