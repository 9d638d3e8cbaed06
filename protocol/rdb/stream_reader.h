/* A stream in the RDB format, read part by part. [n] marks what GF_RDB_STREAM_n has added.
 *
 *   nodes          count; the first id of each, and its listpack (stream_node.h)
 *   state          length, last id, [2] first id, largest deleted id, entries ever added
 *   groups         count; each its name, last id, [2] entries read
 *     pending        count; each its id, when it was delivered, how often
 *     consumers      count; each its name, when it was seen, [3] when it was active; ids pending
 *     [5] released   count; the pending ids that no consumer has
 *   [4] producers  duration, maxsize; count; each its name and its iids with their entries;
 *                  iids ever added, duplicates
 */
#pragma once

#include <stdint.h>

#include "protocol/rdb/entry.h"
#include "protocol/rdb/reader.h"

struct gf_rdb_stream_state {
    uint64_t length;
    uint64_t added; /* entries, ever */
    struct gf_rdb_id last;
    struct gf_rdb_id deleted; /* the largest */
};

struct gf_rdb_group {
    struct gf_bytes name; /* valid until the next group */
    struct gf_rdb_id last;
    int64_t entries_read; /* -1 = not known */
};

struct gf_rdb_consumer {
    struct gf_bytes name;
    uint64_t seen_ms;
    int64_t active_ms; /* -1 = never */
};

/* An entry that was delivered and not acknowledged. */
struct gf_rdb_pending {
    struct gf_rdb_id id;
    uint64_t delivered_ms;
    uint64_t deliveries;
};

/* The settings and counters of idempotent XADD. */
struct gf_rdb_idmp {
    uint64_t duration_s;
    uint64_t maxsize;
    uint64_t added;
    uint64_t duplicates;
};

/* Called in the order of the format. Each may be NULL, and may end the reading with gf_rdb_fail. */
struct gf_rdb_stream_visitor {
    void (*node)(void *context); /* the next entry begins a node */
    /* Ids ascend, from above 0-0. NULL: the nodes are passed over without a check. */
    void (*entry)(void *context, const struct gf_rdb_entry *entry);
    void (*state)(void *context, const struct gf_rdb_stream_state *state);
    void (*group)(void *context, const struct gf_rdb_group *group);
    void (*consumer)(void *context, const struct gf_rdb_consumer *consumer);
    /* Once per group and id. An entry without a consumer comes last, with an empty name. */
    void (*pending)(void *context, struct gf_bytes consumer, const struct gf_rdb_pending *pending);
    /* If set, it gets the entries that XNACK has released, in that order, instead of `pending`. */
    void (*released)(void *context, const struct gf_rdb_pending *pending);
    void (*iid)(void *context, struct gf_bytes producer, struct gf_bytes iid,
                struct gf_rdb_id entry);
    void (*idmp)(void *context, const struct gf_rdb_idmp *idmp);
};

/* gf_rdb_stream_read - read the value in front of the reader, which is a stream. */
void gf_rdb_stream_read(struct gf_rdb_reader *reader, const struct gf_rdb_stream_visitor *visitor,
                        void *context);

/* gf_rdb_producers_read - read only the part "producers", which is in front of the reader. */
void gf_rdb_producers_read(struct gf_rdb_reader *reader,
                           const struct gf_rdb_stream_visitor *visitor, void *context);
