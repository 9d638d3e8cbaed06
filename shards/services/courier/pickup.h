/* Chooses the keys of a courier's next round. A hidden database has just the keys with work, so it
 * is its own queue, also after a start, a failover or a move. */
#pragma once

#include "shards/services/courier/courier.h"

struct gf_picked {
    struct gf_bytes key;
    uint16_t partition;
};

/* The owner sets the first paragraph, and zeroes the rest. */
struct gf_pickup {
    struct gf_courier *courier;
    uint32_t hidden;             /* the database: enum gf_hidden, or a destination's index */
    uint32_t keys_max;           /* of a round */
    uint32_t partition_keys_max; /* ... and of one partition in it */
    /* The bytes that the hint will bring into the round, about; 0 passes it over. */
    size_t (*weigh)(const struct gf_pickup *pickup, const struct gf_object *hint);
    /* A key that comes before the others of the partition, if it has a hint. May be NULL. */
    struct gf_bytes (*first_key)(struct gf_pickup *pickup);
    /* Another courier has the partition at `place`. May be NULL. */
    bool (*passes_over)(const struct gf_pickup *pickup);

    uint64_t *cursors;  /* by place; owned */
    uint32_t place;     /* in gf_worker.owned */
    uint16_t partition; /* that is being searched */
    struct gf_bytes first;
    struct gf_buf keys; /* for gf_pickup_next; those of a partition are together */
    uint32_t keys_count;
    size_t size;
    size_t size_limit; /* after gf_pickup_shrink; or 0 */
};

/* gf_pickup_fill - replaces `keys`, and goes on where the last round ended. */
enum gf_courier_load gf_pickup_fill(struct gf_pickup *pickup);

/* gf_pickup_shrink - this round was too large. The next has its size divided by `divisor`, or one
 * key. Each further one may have twice as much. */
void gf_pickup_shrink(struct gf_pickup *pickup, uint64_t divisor);

/* gf_pickup_has_room - the round's `keys_count` and `size` allow more. */
bool gf_pickup_has_room(const struct gf_pickup *pickup);

/* gf_pickup_put - appends a key in the form of `keys`.
 * gf_pickup_next - takes one off such bytes. false: none is left. */
void gf_pickup_put(struct gf_buf *keys, const struct gf_picked *picked);
bool gf_pickup_next(struct gf_bytes *rest, struct gf_picked *ret_picked);

void gf_pickup_deinit(struct gf_pickup *pickup);
