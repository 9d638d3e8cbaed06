/* Reads cold values ahead of their use, so that loading them does not block the core.
 *
 *     gf_fetch_add for each key; await gf_fetch_start; use the keys as ever; gf_fetch_end
 *
 * A fetch changes no key and needs no lock. If a key has got another record meanwhile, its use
 * blocks, but is still right. A command locks its keys only to keep its place in line.
 *
 * Failure: an error shows when the value is used (load.c).
 *
 * On close: gf_fetch_end may come at any time; the reads in flight then end by themselves.
 *
 * All of it runs on the core that has the keys, and only with gf_worker.cold.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_keyspace;
struct gf_object;
struct gf_worker;

/* Embedded in its owner; zeroed = empty. */
struct gf_fetch {
    void (*done)(struct gf_fetch *fetch);
    bool is_background;         /* the reads of clients go first */
    struct gf_cold_read *reads; /* owned */
    uint32_t missing_count;     /* of those */
    uint64_t size;              /* bytes of all records */
};

/* gf_fetch_is_needed - using the object's value now would block. `object` may be NULL. */
bool gf_fetch_is_needed(const struct gf_worker *worker, const struct gf_object *object);

/* gf_fetch_add - does nothing unless `object` is a stub. It may be NULL. */
void gf_fetch_add(struct gf_worker *worker, struct gf_fetch *fetch, const struct gf_object *object);

/* gf_fetch_add_ahead - for a walk: the stubs among the next keys from `cursor` on, up to 64 or
 * about 1 MB. Returns the cursor behind those keys; 0: the end. */
uint64_t gf_fetch_add_ahead(struct gf_worker *worker, struct gf_fetch *fetch,
                            struct gf_keyspace *keyspace, uint64_t cursor);

/* gf_fetch_start - true: all is in memory already. false: `done` follows. */
bool gf_fetch_start(struct gf_worker *worker, struct gf_fetch *fetch);

/* gf_fetch_hand_over - for a core that has borrowed keys, and has named their owner in
 * gf_fetch_add. It must await `done`, and call this before it uses them or ends the fetch. The
 * owner's heap must be lent to it during each call, but not in between. */
void gf_fetch_hand_over(struct gf_fetch *fetch);

/* gf_fetch_end - drops the records, and `done` if it is outstanding. The fetch is empty again. */
void gf_fetch_end(struct gf_fetch *fetch);
