/* Strings that are too large for one record. Each goes to disk as a list of extents.
 *
 * Going out: the key becomes a long stub at once, and its old block *waits* as a share
 * (core/share.h) until the last extent is written. So no command can change it meanwhile. A core
 * writes one such string at a time.
 *
 * Coming in: fetch.c reads the extents into one block, which the value then takes. A *guest* is a
 * reader of that block. So any change moves the value to another block, and a guest that finds its
 * own block in the key makes the stub again without a write. It stays until the replies that point
 * at the block are sent, and counts for them in the budget of memory/passing.h.
 */
#pragma once

#include "core/list.h"
#include "core/timer.h"
#include "modules/keyspace/paging.h"
#include "modules/keyspace/stub.h"

struct gf_cold;

struct gf_long_value {
    uint32_t size; /* first: gf_long_place_of */
    _Atomic uint32_t references;
    uint32_t count, written_count; /* of extents */
    struct gf_cold *home;
    struct gf_share *share; /* of the block while it waits, or NULL; under the file's lock */
    struct gf_disk_extent *extents[];
};

struct gf_long_values {
    struct gf_long_value *outgoing; /* a reference; or NULL */
    const char *block;              /* ... and its bytes */
    struct gf_list guests;          /* under the file's lock */
    struct gf_timer look;           /* at those, while there are some */
};

static inline struct gf_long_value *gf_long_value_of(uint64_t place)
{
    return (struct gf_long_value *)gf_long_place_of(place);
}

void gf_long_values_init(struct gf_cold *cold);
void gf_long_values_deinit(struct gf_cold *cold);

/* gf_long_value_send_out - makes the stub. false: the string stays. */
bool gf_long_value_send_out(struct gf_cold *cold, struct gf_keyspace *keyspace, uint64_t hash,
                            struct gf_object *object);

/* gf_long_value_write - more of the one that goes out. Returns whether it has written some. */
bool gf_long_value_write(struct gf_cold *cold);

/* gf_long_guests_leave - returns whether a value has gone back to disk. */
bool gf_long_guests_leave(struct gf_cold *cold);

/* Any core. */

void gf_long_value_release(struct gf_long_value *value);

/* gf_long_value_is_waiting - its block is still in memory.
 * gf_long_value_copy_waiting - copies a part from there. false: the disk has it. */
bool gf_long_value_is_waiting(const struct gf_long_value *value);
bool gf_long_value_copy_waiting(struct gf_long_value *value, size_t offset, size_t size, char *to);

/* gf_long_guest_add - the object has just been loaded from `value`. Takes a reference of that. */
void gf_long_guest_add(struct gf_cold *cold, struct gf_long_value *value,
                       const struct gf_keyspace *keyspace, struct gf_object *object);
