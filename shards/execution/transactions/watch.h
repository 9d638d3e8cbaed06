/* WATCH: keys that a transaction depends on.
 *
 * Each partition counts the changes of its watched keys (gf_watched). It hears of them through an
 * event sink, which is switched off while no key is watched. For each key, a connection remembers
 * the count that it saw and whether the key existed (gf_watch).
 *
 *   WATCH                                  a task on each owner registers the keys; then OK
 *   EXEC                                   locks the watched keys too, and checks gf_watch_holds
 *   EXEC, DISCARD, UNWATCH, RESET, close   a task on each owner unregisters the keys
 *
 * Expiry, eviction and flushes need no event, because EXEC also compares whether the key exists. A
 * key that had already expired at WATCH counts as missing. SWAPDB changes every key that either
 * database had.
 *
 * A connection that watches stays on its core.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "shards/base/partitions/events.h"
#include "shards/base/partitions/key_table.h"
#include "shards/base/partitions/name_table.h"

struct gf_conn;
struct gf_exec;
struct gf_partition;
struct gf_worker;

/* A watched key. Its partition owns this. */
struct gf_watched {
    struct gf_key_node node; /* first */
    uint32_t watchers;
    uint64_t version; /* changes since the first of them came */
};

/* One key that a connection watches. The home core owns this, and lends it to tasks and to EXEC. */
struct gf_watch {
    struct gf_named named; /* first; gf_watch_sink.watches */
    struct gf_link link;
    uint64_t list; /* the same number for all watches of one list */
    uint64_t hash;
    uint32_t db;
    uint16_t partition;
    bool present;               /* it was there                                 */
    uint64_t version;           /* of `watched` when it was added               */
    struct gf_watched *watched; /* to be used where the partition is            */
    struct gf_bytes key;        /* in the same block                            */
};

/* What a core watches the changes of keys with. */
struct gf_watch_sink {
    struct gf_event_sink sink;
    struct gf_worker *worker;
    uint32_t count;               /* keys watched in this core's partitions */
    struct gf_name_table watches; /* of this core's connections, by list, database and key */
    uint64_t lists;               /* numbers given to lists of watches */
};

void gf_watch_init(struct gf_worker *worker);
void gf_watch_deinit(struct gf_worker *worker);

/* gf_watch_add - run WATCH: watch the keys from word 1 on. The connection is held until the OK. */
void gf_watch_add(struct gf_exec *x);

/* gf_watch_forget - the connection watches nothing any more (it may be closing). */
void gf_watch_forget(struct gf_conn *conn);

/* gf_watch_drop - the same for a list of watches (gf_watch.link) that was a connection's; takes
 * what is in it. */
void gf_watch_drop(struct gf_worker *worker, struct gf_list *watches);

/* gf_watch_holds - whether all keys of the list are unchanged. Their partitions must be on this
 * core. */
bool gf_watch_holds(struct gf_worker *worker, const struct gf_list *watches);
