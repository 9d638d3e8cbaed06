/* Finding, writing and removing values in one block. See block.h. */
#include "modules/arrays/block.h"

uint32_t gf_array_gap_write(char *at, uint64_t gap)
{
    uint32_t size = 1;

    if (gap == 0)
        return 0;
    at[0] = (char)(gap == 1 ? GF_ARRAY_GAP_ONE : GF_ARRAY_GAP_MANY);
    if (gap == 1)
        return size;
    for (gap--; gap >= 0x80; gap >>= 7)
        at[size++] = (char)(gap | 0x80);
    at[size++] = (char)gap;
    return size;
}

/* Fills in the index and the value of a spot whose gap is known. */
static inline void spot_read(const struct gf_array_block *block, struct gf_array_spot *spot)
{
    const char *data = block->data;

    spot->index = spot->gap_from;
    spot->value_at = spot->gap_at;
    if (spot->gap_at == block->size)
        spot->index = UINT64_MAX;
    else
        spot->value_at = (uint32_t)(gf_array_gap_read(data + spot->gap_at, &spot->index) - data);
}

static inline void spot_step(const struct gf_array_block *block, struct gf_array_spot *spot)
{
    spot->gap_from = spot->index + 1;
    spot->gap_at = (uint32_t)(gf_packed_next(block->data + spot->value_at) - block->data);
    spot->rank++;
    spot_read(block, spot);
}

void gf_array_block_step(const struct gf_array_block *block, struct gf_array_spot *spot)
{
    GF_ASSERT(spot->rank < block->count);
    spot_step(block, spot);
}

struct gf_array_spot gf_array_block_seek(const struct gf_array_block *block, uint64_t index)
{
    struct gf_array_spot spot = {.gap_from = block->id.ms};

    if (index >= block->end) {
        spot.gap_from = block->end;
        spot.gap_at = block->size;
        spot.rank = block->count;
    }
    spot_read(block, &spot);
    while (spot.index < index)
        spot_step(block, &spot);
    return spot;
}

/* The bytes that a change overwrites, and the gaps that it writes around its value. */
struct edit {
    uint32_t at;
    uint32_t old_size;
    size_t new_size;
    uint32_t before_size;
    uint32_t behind_size;
    char before[GF_ARRAY_GAP_SIZE_MAX];
    char behind[GF_ARRAY_GAP_SIZE_MAX];
};

static struct edit edit_of(const struct gf_array_block *block, const struct gf_array_change *change)
{
    const struct gf_array_spot *spot = &change->spot;
    struct edit edit = {.at = spot->gap_at, .old_size = spot->value_at - spot->gap_at};

    if (spot->index == change->index) {
        const char *old = block->data + spot->value_at;

        edit.at = spot->value_at;
        edit.old_size = (uint32_t)(gf_packed_next(old) - old);
    } else {
        edit.before_size = gf_array_gap_write(edit.before, change->index - spot->gap_from);
        if (spot->rank < block->count)
            edit.behind_size = gf_array_gap_write(edit.behind, spot->index - change->index - 1);
    }
    edit.new_size = edit.before_size + gf_packed_draft_size(change->draft) + edit.behind_size;
    return edit;
}

bool gf_array_block_has_room(const struct gf_array_block *block,
                             const struct gf_array_change *change)
{
    struct edit edit = edit_of(block, change);

    return (change->spot.index == change->index || block->count < GF_ARRAY_BLOCK_COUNT_MAX) &&
           block->size - edit.old_size + edit.new_size <= GF_ARRAY_BLOCK_SIZE_MAX;
}

bool gf_array_block_put(struct gf_array_block *block, struct gf_block *bytes,
                        const struct gf_array_change *change)
{
    struct edit edit = edit_of(block, change);
    char *at = gf_block_splice(bytes, edit.at, edit.old_size, edit.new_size);

    if (!at)
        return false;
    memcpy(at, edit.before, edit.before_size);
    at = gf_packed_write(at + edit.before_size, change->draft);
    memcpy(at, edit.behind, edit.behind_size);

    block->data = bytes->data;
    block->size = block->size - edit.old_size + (uint32_t)edit.new_size;
    block->count += change->spot.index != change->index;
    if (change->index >= block->end)
        block->end = change->index + 1;
    return true;
}

void gf_array_block_cut(struct gf_array_block *block, struct gf_block *bytes,
                        struct gf_array_spot first, struct gf_array_spot stop)
{
    uint32_t old_size = stop.value_at - first.gap_at;
    uint32_t gap_size = 0;
    char gap[GF_ARRAY_GAP_SIZE_MAX];

    GF_ASSERT(first.rank < stop.rank);
    if (stop.rank < block->count)
        gap_size = gf_array_gap_write(gap, stop.index - first.gap_from);
    else
        block->end = first.gap_from;
    GF_ASSERT(gap_size <= old_size);
    memcpy(gf_block_splice(bytes, first.gap_at, old_size, gap_size), gap, gap_size);

    block->data = bytes->data;
    block->size -= old_size - gap_size;
    block->count -= stop.rank - first.rank;
}
