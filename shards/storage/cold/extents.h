/* Extents: records that belong to no key, but to whoever has a reference
 * (modules/keyspace/paging.h). They hold the parts of long strings, and the inner blocks of long
 * lists and streams.
 *
 * An extent's record has its id in the place of a key. By that the cleaner finds it, without the
 * lock of any key.
 *
 * On close: the file may end before its extents, which then only count down.
 */
#pragma once

#include "modules/keyspace/paging.h"
#include "shards/storage/cold/file.h"

struct gf_cold;

struct gf_extents {
    struct gf_extent_store store;
    /* Under the file's lock. */
    struct gf_buf slots;    /* by id: a pointer; or the next free id times 2, plus 1 */
    uint64_t free_id;       /* the first of those; the number of slots if there is none */
    _Atomic uint64_t count; /* of extents; one more until gf_extents_leave */
    bool is_closed;
};

void gf_extents_init(struct gf_cold *cold);

/* gf_extents_close - before the file. gf_extents_leave - after all else: `cold` is freed with its
 * last extent. */
void gf_extents_close(struct gf_cold *cold);
void gf_extents_leave(struct gf_cold *cold);

/* gf_extent_home - whose file has it. */
struct gf_cold *gf_extent_home(const struct gf_disk_extent *extent);

/* gf_extents_long_size - a list or stream with more bytes in memory goes out before any value. */
uint64_t gf_extents_long_size(const struct gf_worker *worker);

/* gf_extent_write - gf_extent_store.write, into this file, which has room. */
struct gf_disk_extent *gf_extent_write(struct gf_cold *cold, struct gf_bytes bytes,
                                       size_t table_size);

/* gf_extent_rescue - for the cleaner, which has room: copies the record if its extent is there. */
void gf_extent_rescue(struct gf_cold *cold, uint64_t place, struct gf_cold_record record);
