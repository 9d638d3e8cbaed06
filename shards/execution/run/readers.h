/* The clients that have read a key and may have cached it (CLIENT TRACKING).
 *
 * This is the half of client-side caching that runs with a command. It decides whether the reads of
 * the command count, and records the client at the partition of each key. The other half sends the
 * invalidations: pubsub/tracking.h.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/list.h"
#include "shards/base/partitions/key_table.h"
#include "shards/base/partitions/name_table.h"
#include "shards/base/partitions/prefix_set.h"

struct gf_command;
struct gf_conn;
struct gf_event_sink;
struct gf_partition;
struct gf_run;
struct gf_worker;

/* A client that has read a key, and the core of its connection. */
struct gf_reader {
    uint64_t client;
    uint16_t core;
};

/* A key that clients may have cached. Its partition owns this. As in Redis, the number of the
 * database is ignored: node.db is 0. */
struct gf_tracked {
    struct gf_key_node node;   /* first */
    struct gf_reader *readers; /* owned */
    uint32_t readers_count;
    uint32_t readers_capacity;
};

/* A connection's options of CLIENT TRACKING. */
struct gf_tracking {
    struct gf_named named; /* first; worker->tracking->clients, by id */
    struct gf_link link;   /* worker->tracking->list                  */
    struct gf_conn *conn;
    bool bcast;
    bool optin;
    bool optout;
    bool noloop;
    bool caching;      /* CLIENT CACHING: the next command is an exception */
    bool broken;       /* the connection of `redirect` is gone                    */
    bool has_parked;   /* an invalidation was put behind outstanding answers */
    bool holds_conn;   /* its next request waits for gf_conn.barrier */
    uint64_t redirect; /* CLIENT ID; 0 = none                                */
    uint16_t redirect_core;
    bool takes_all;                /* it has the empty prefix, which may overlap the others */
    struct gf_prefix_set prefixes; /* the others */
};

/* What the commands of one core share with the half that sends invalidations. */
struct gf_readers {
    struct gf_event_sink *sink; /* of that half; borrowed */
};

/* gf_readers_wait - the connection has a barrier, which further writes would keep from ending. So
 * it is held, and its request must come again. */
void gf_readers_wait(struct gf_conn *conn);

/* gf_readers_begin, gf_readers_end - called around each command of a connection that tracks.
 * Between them, conn->tracks says whether its reads are recorded. */
void gf_readers_begin(struct gf_conn *conn);
void gf_readers_end(struct gf_conn *conn, const struct gf_command *command, bool ran);

/* gf_readers_begin_queued, gf_readers_end_queued - called around a session command that EXEC runs,
 * which may be CLIENT CACHING or CLIENT TRACKING.
 *
 * tracks     whether the transaction's reads were recorded so far
 * Returns    whether its further reads are recorded
 */
void gf_readers_begin_queued(struct gf_conn *conn, bool tracks);
bool gf_readers_end_queued(struct gf_conn *conn);

/* gf_readers_add - record the client of `run` at every key that the command has read. */
void gf_readers_add(struct gf_worker *worker, const struct gf_run *run);

/* gf_readers_returned - a lent partition is back. If it has readers, this core starts to listen
 * for changes of keys. */
void gf_readers_returned(struct gf_worker *worker, const struct gf_partition *partition);
