/* Reads blocks out of extents, and packs them into new ones. See paging.h. */
#include "modules/keyspace/paging.h"

#include <string.h>

#include "core/assert.h"
#include "core/text.h"

#define ALIGNMENT 8u
#define AHEAD_BLOCKS_MAX 1024u

void *gf_disk_block_read(const void *block, uint32_t *ret_guess)
{
    const struct gf_disk_block *it = gf_disk_block_of(block);
    struct gf_disk_extent *extent = gf_disk_extent_of(block);
    bool is_new = false;
    char *bytes = extent->store->read(extent, &is_new);

    if (!bytes)
        extent->store->give_up();
    *ret_guess = is_new ? it->is_first * GF_WALKS_FORWARD | it->is_last * GF_WALKS_BACK : 0;
    return bytes + it->offset;
}

bool gf_block_look_ahead(struct gf_block_lookout *lookout, const void *block)
{
    struct gf_disk_extent *extent = gf_block_is_on_disk(block) ? gf_disk_extent_of(block) : NULL;

    if (extent && extent != lookout->last) {
        (void)extent->store->read_ahead(extent);
        lookout->last = extent;
        lookout->extents_count++;
    }
    return lookout->extents_count <= GF_EXTENTS_AHEAD && ++lookout->blocks_count < AHEAD_BLOCKS_MAX;
}

struct gf_disk_block *gf_extent_draft_add(struct gf_extent_draft *draft, struct gf_bytes block,
                                          uint32_t number)
{
    static const char zeroes[64];
    const struct gf_extent_store *store = draft->store;
    size_t offset = draft->bytes.size, entry = draft->table.size;
    struct gf_disk_block *it;

    GF_ASSERT(draft->stride >= sizeof(*it) && draft->stride <= sizeof(zeroes));
    if (offset + block.size + ALIGNMENT > (draft->count > 0 ? store->size : store->size_max))
        return NULL;
    gf_buf_add(&draft->bytes, block);
    gf_buf_add(&draft->bytes, (struct gf_bytes){zeroes, -block.size % ALIGNMENT});
    gf_buf_add(&draft->table, (struct gf_bytes){zeroes, draft->stride});
    it = (struct gf_disk_block *)(void *)(draft->table.data + entry);
    *it =
        (struct gf_disk_block){.offset = (uint32_t)offset,
                               .size = (uint32_t)block.size,
                               .number = number,
                               .back = (sizeof(struct gf_disk_extent) + entry) & (UINT32_MAX >> 2),
                               .is_first = draft->count++ == 0};
    return it;
}

char *gf_extent_draft_end(struct gf_extent_draft *draft, bool writes)
{
    struct gf_disk_extent *extent = NULL;
    char *table = NULL;

    if (writes && draft->count > 0)
        extent = draft->store->write(gf_buf_bytes(&draft->bytes), draft->table.size);
    if (extent) {
        table = memcpy(extent + 1, draft->table.data, draft->table.size);
        ((struct gf_disk_block *)(void *)(table + draft->table.size - draft->stride))->is_last = 1;
        atomic_store_explicit(&extent->references, draft->count, memory_order_relaxed);
    }
    gf_buf_deinit(&draft->bytes);
    gf_buf_deinit(&draft->table);
    return table ? table + 1 : NULL;
}
