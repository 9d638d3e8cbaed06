/* Decides which groups keep the buffer of a written entry for their next entry.
 *
 * A large buffer that grows anew for each batch costs more than the bytes that go into it: the
 * system clears its pages, and takes them back. So a group keeps a large buffer while the log is
 * busy enough to need it soon. It keeps a small one in any case, unless memory is limited.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_entry_memory {
    size_t size_max;       /* bytes for small buffers, and as many for large ones */
    size_t large_size;     /* bytes of the large buffers that are kept, and hold no entry */
    uint64_t written_size; /* bytes of the entries since the last gf_entry_memory_tick ... */
    uint64_t earlier_size; /* ... and between the last two */
    uint32_t groups_count;
};

/* gf_entry_memory_use - a group begins an entry in `buffer`. */
void gf_entry_memory_use(struct gf_entry_memory *memory, const struct gf_buf *buffer);

/* gf_entry_memory_keep - the entry, of `size` bytes, has left `buffer`, which may be freed. */
void gf_entry_memory_keep(struct gf_entry_memory *memory, struct gf_buf *buffer, size_t size);

/* gf_entry_memory_tick - called now and then, and followed by gf_entry_memory_trim for each buffer
 * that holds no entry: frees it if too much is kept. */
void gf_entry_memory_tick(struct gf_entry_memory *memory);
void gf_entry_memory_trim(struct gf_entry_memory *memory, struct gf_buf *buffer);
