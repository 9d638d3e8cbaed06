/* See order.h. A split moves the list of blocks: 0.3 MB for ten million elements. */
#include "modules/vectorsets/order.h"

#include "core/alloc.h"
#include "core/defrag.h"

#define BLOCK_COUNT_MAX 511u /* numbers: 2 KiB */

struct gf_vset_block {
    uint32_t count;
    uint32_t numbers[];
};

static bool is_below(const struct gf_points *points, uint32_t number, struct gf_bytes name)
{
    return gf_bytes_compare(gf_vset_element_at(points, number).name, name) < 0;
}

struct gf_vset_spot gf_vset_order_seek(const struct gf_vset_order *order,
                                       const struct gf_points *points, struct gf_bytes name)
{
    struct gf_vset_spot spot = {0};

    if (order->blocks_count == 0)
        return spot;
    for (uint32_t last = order->blocks_count - 1; spot.block < last;) {
        uint32_t middle = (spot.block + last) / 2;
        const struct gf_vset_block *block = order->blocks[middle];

        if (is_below(points, block->numbers[block->count - 1], name))
            spot.block = middle + 1;
        else
            last = middle;
    }
    for (uint32_t end = order->blocks[spot.block]->count; spot.index < end;) {
        uint32_t middle = (spot.index + end) / 2;

        if (is_below(points, order->blocks[spot.block]->numbers[middle], name))
            spot.index = middle + 1;
        else
            end = middle;
    }
    return spot;
}

uint32_t *gf_vset_order_at(const struct gf_vset_order *order, struct gf_vset_spot spot)
{
    if (order->blocks_count == 0 || spot.index == order->blocks[spot.block]->count)
        return NULL;
    return &order->blocks[spot.block]->numbers[spot.index];
}

void gf_vset_order_next(const struct gf_vset_order *order, struct gf_vset_spot *spot)
{
    if (++spot->index == order->blocks[spot->block]->count && spot->block + 1 < order->blocks_count)
        *spot = (struct gf_vset_spot){.block = spot->block + 1};
}

/* NULL without memory. */
static void *resized(struct gf_vset_order *order, void *old, size_t size)
{
    size_t size_before = gf_alloc_size(old);
    void *block = gf_realloc_try(GF_MEMORY_DATA, old, size);

    if (block)
        order->memory += gf_alloc_size(block) - size_before;
    return block;
}

static void release(struct gf_vset_order *order, void *block)
{
    order->memory -= gf_alloc_size(block);
    gf_free(GF_MEMORY_DATA, block);
}

static size_t block_size(uint32_t count)
{
    return sizeof(struct gf_vset_block) + count * sizeof(uint32_t);
}

static bool block_resize(struct gf_vset_order *order, uint32_t at, uint32_t count)
{
    struct gf_vset_block *block = resized(order, order->blocks[at], block_size(count));

    if (!block)
        return false;
    order->blocks[at] = block;
    return true;
}

static bool block_add(struct gf_vset_order *order, uint32_t at, const uint32_t *numbers,
                      uint32_t count)
{
    struct gf_vset_block **blocks =
        resized(order, order->blocks, (order->blocks_count + 1) * sizeof(void *));
    struct gf_vset_block *block = blocks ? resized(order, NULL, block_size(count)) : NULL;

    order->blocks = blocks ?: order->blocks;
    if (!block)
        return false;
    block->count = count;
    memcpy(block->numbers, numbers, count * sizeof(*numbers));
    memmove(&blocks[at + 1], &blocks[at], (order->blocks_count++ - at) * sizeof(void *));
    blocks[at] = block;
    return true;
}

/* The spot stays in front of the same number. */
static bool block_split(struct gf_vset_order *order, struct gf_vset_spot *spot)
{
    struct gf_vset_block *block = order->blocks[spot->block];
    uint32_t kept = block->count / 2;

    if (!block_add(order, spot->block + 1, &block->numbers[kept], block->count - kept))
        return false;
    block->count = kept;
    (void)block_resize(order, spot->block, kept);
    if (spot->index > kept)
        *spot = (struct gf_vset_spot){.block = spot->block + 1, .index = spot->index - kept};
    return true;
}

bool gf_vset_order_insert(struct gf_vset_order *order, struct gf_vset_spot spot, uint32_t number)
{
    struct gf_vset_block *block;

    if (order->blocks_count == 0)
        return block_add(order, 0, &number, 1);
    if (order->blocks[spot.block]->count == BLOCK_COUNT_MAX && !block_split(order, &spot))
        return false;
    if (!block_resize(order, spot.block, order->blocks[spot.block]->count + 1))
        return false;
    block = order->blocks[spot.block];
    memmove(&block->numbers[spot.index + 1], &block->numbers[spot.index],
            (block->count++ - spot.index) * sizeof(number));
    block->numbers[spot.index] = number;
    return true;
}

void gf_vset_order_remove(struct gf_vset_order *order, struct gf_vset_spot spot)
{
    struct gf_vset_block *block = order->blocks[spot.block];

    memmove(&block->numbers[spot.index], &block->numbers[spot.index + 1],
            (--block->count - spot.index) * sizeof(uint32_t));
    if (block->count > 0) {
        (void)block_resize(order, spot.block, block->count);
        return;
    }
    release(order, block);
    memmove(&order->blocks[spot.block], &order->blocks[spot.block + 1],
            (--order->blocks_count - spot.block) * sizeof(void *));
}

bool gf_vset_order_copy(struct gf_vset_order *copy, const struct gf_vset_order *order,
                        struct gf_pace *pace)
{
    for (uint32_t i = 0; i < order->blocks_count; i++) {
        if (!block_add(copy, i, order->blocks[i]->numbers, order->blocks[i]->count))
            return false;
        gf_pace_step(pace, 8);
    }
    return true;
}

bool gf_vset_order_defrag(struct gf_vset_order *order, struct gf_defrag_walk *walk)
{
    uint64_t *at = &walk->cursor[1];

    for (; *at < order->blocks_count && walk->budget > 0; ++*at)
        order->blocks[*at] = gf_defrag_block(walk, order->blocks[*at]);
    return *at >= order->blocks_count;
}

bool gf_vset_order_free_slice(struct gf_vset_order *order, uint64_t budget)
{
    for (; budget > 0 && order->blocks_count > 0; budget--)
        release(order, order->blocks[--order->blocks_count]);
    if (order->blocks_count > 0)
        return false;
    release(order, order->blocks);
    order->blocks = NULL;
    return true;
}
