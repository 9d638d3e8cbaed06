/* Changes of a large array. See tree.h. */
#include "modules/arrays/tree.h"

#include "core/alloc.h"
#include "modules/arrays/tree_pieces.h"

#define NEAR_SIZE_MAX (GF_ARRAY_BLOCK_SIZE_MAX / 8)

/* Two blocks are joined well below the limits, so that the next write does not part them. */
#define JOINED_COUNT_MAX (GF_ARRAY_BLOCK_COUNT_MAX * 3 / 4)
#define JOINED_SIZE_MAX (GF_ARRAY_BLOCK_SIZE_MAX * 3 / 4)

/* ---- blocks ---------------------------------------------------------------------------------- */

static struct gf_array_block *block_at(const struct gf_array_tree *tree, struct gf_id_cursor at)
{
    return gf_id_cursor_at(&tree->blocks, at);
}

/* The block to which `index` belongs; NULL: all count from a later index. */
static struct gf_array_block *block_of(const struct gf_array_tree *tree, uint64_t index)
{
    return block_at(tree, gf_id_tree_seek_back(&tree->blocks, (struct gf_id){.ms = index}));
}

static void block_add(struct gf_id_tree *blocks, struct gf_array_block block)
{
    *(struct gf_array_block *)gf_id_tree_add(blocks, block.id) = block;
}

static char *data_create(struct gf_array_tree *tree, size_t size)
{
    char *data = gf_alloc(GF_MEMORY_DATA, size);

    tree->size += gf_alloc_size(data);
    return data;
}

static void data_free(struct gf_array_tree *tree, void *data)
{
    tree->size -= gf_alloc_size(data);
    gf_free(GF_MEMORY_DATA, data);
}

static struct gf_packed_far *far_at(const struct gf_array_block *block, struct gf_array_spot spot)
{
    struct gf_packed_view view = {0};

    if ((uint8_t)block->data[spot.value_at] == GF_PACKED_FAR)
        gf_packed_read(block->data + spot.value_at, &view);
    return view.far;
}

static void fars_free(struct gf_array_tree *tree, const struct gf_array_block *block,
                      struct gf_array_spot spot, uint32_t rank_end)
{
    for (; spot.rank < rank_end; gf_array_block_step(block, &spot)) {
        struct gf_packed_far *far = far_at(block, spot);

        if (far)
            data_free(tree, far);
    }
}

/* Frees a block whose far values are gone, or are another block's. */
static void block_drop(struct gf_array_tree *tree, const struct gf_array_block *block)
{
    data_free(tree, block->data);
    gf_id_tree_remove(&tree->blocks, block->id);
}

/* The values from `spot` on become a block of their own. Both parts get memory that fits them. */
static void block_split(struct gf_array_tree *tree, struct gf_array_block *left,
                        struct gf_array_spot spot)
{
    char *data = left->data;
    struct gf_array_block right = {.id.ms = spot.gap_from,
                                   .end = left->end,
                                   .size = left->size - spot.gap_at,
                                   .count = left->count - spot.rank};

    GF_ASSERT(spot.rank > 0 && right.count > 0);
    right.data = memcpy(data_create(tree, right.size), data + spot.gap_at, right.size);
    left->data = memcpy(data_create(tree, spot.gap_at), data, spot.gap_at);
    left->end = spot.gap_from;
    left->size = spot.gap_at;
    left->count = spot.rank;
    data_free(tree, data);
    block_add(&tree->blocks, right);
}

static void block_halve(struct gf_array_tree *tree, struct gf_array_block *block)
{
    struct gf_array_spot middle = gf_array_block_seek(block, 0);

    while (middle.rank < block->count / 2)
        gf_array_block_step(block, &middle);
    block_split(tree, block, middle);
}

/* Appends `right` to its neighbour, if both are there and small. Returns whether it did. */
static bool blocks_join(struct gf_array_tree *tree, struct gf_array_block *left,
                        const struct gf_array_block *right)
{
    struct gf_array_spot first;
    char gap[GF_ARRAY_GAP_SIZE_MAX], *data;
    uint32_t gap_size, rest_size;

    if (!left || !right || left->count + right->count > JOINED_COUNT_MAX ||
        left->size + right->size > JOINED_SIZE_MAX)
        return false;
    first = gf_array_block_seek(right, 0);
    gap_size = gf_array_gap_write(gap, first.index - left->end);
    rest_size = right->size - first.value_at;

    data = data_create(tree, left->size + gap_size + rest_size);
    memcpy(data, left->data, left->size);
    memcpy(data + left->size, gap, gap_size);
    memcpy(data + left->size + gap_size, right->data + first.value_at, rest_size);
    data_free(tree, left->data);
    left->data = data;
    left->size += gap_size + rest_size;
    left->count += right->count;
    left->end = right->end;
    block_drop(tree, right);
    return true;
}

/* ---- the tree -------------------------------------------------------------------------------- */

struct gf_array_tree *gf_array_tree_create(void)
{
    struct gf_array_tree *tree = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*tree));

    gf_id_tree_init(&tree->blocks, sizeof(struct gf_array_block));
    return tree;
}

bool gf_array_tree_destroy_slice(struct gf_array_tree *tree, uint64_t budget)
{
    for (uint64_t done = 0; tree->blocks.count > 0;) {
        const struct gf_array_block *block = gf_id_tree_last(&tree->blocks);

        if (done >= budget)
            return false;
        done += block->count;
        tree->count -= block->count;
        fars_free(tree, block, gf_array_block_seek(block, 0), block->count);
        block_drop(tree, block);
    }
    gf_id_tree_clear(&tree->blocks);
    gf_free(GF_MEMORY_DATA, tree);
    return true;
}

void gf_array_tree_destroy(struct gf_array_tree *tree)
{
    gf_array_tree_destroy_slice(tree, UINT64_MAX);
}

struct gf_id_cursor gf_array_tree_seek(const struct gf_array_tree *tree, uint64_t index)
{
    struct gf_id_cursor at = gf_id_tree_seek_back(&tree->blocks, (struct gf_id){.ms = index});

    if (!at.leaf)
        return (struct gf_id_cursor){.leaf = tree->blocks.first};
    if (block_at(tree, at)->end <= index)
        gf_id_cursor_next(&at);
    return at;
}

/* ---- writing --------------------------------------------------------------------------------- */

static bool block_put(struct gf_array_tree *tree, struct gf_array_block *block,
                      const struct gf_array_change *change)
{
    bool is_new = change->spot.index != change->index;
    struct gf_packed_far *old = is_new ? NULL : far_at(block, change->spot);
    struct gf_block bytes = {.data = block->data, .size = block->size};
    size_t old_size = gf_alloc_size(block->data);

    if (!gf_array_block_put(block, &bytes, change))
        return false;
    tree->size += gf_alloc_size(block->data) - old_size;
    tree->count += is_new;
    if (old)
        data_free(tree, old);
    return true;
}

static bool new_block_put(struct gf_array_tree *tree, uint64_t from, struct gf_array_change *change)
{
    struct gf_array_block block = {.id.ms = from, .end = from};

    change->spot = gf_array_block_seek(&block, change->index);
    if (!block_put(tree, &block, change))
        return false;
    block_add(&tree->blocks, block);
    return true;
}

static bool draft_put(struct gf_array_tree *tree, uint64_t index,
                      const struct gf_packed_draft *draft)
{
    struct gf_array_change change = {.index = index, .draft = draft};
    struct gf_array_block *block;

    GF_ASSERT(index <= GF_ARRAY_INDEX_MAX);
    while ((block = block_of(tree, index))) {
        change.spot = gf_array_block_seek(block, index);
        if (gf_array_block_has_room(block, &change))
            return block_put(tree, block, &change);
        if (index >= block->end)
            break;
        block_halve(tree, block);
    }
    return new_block_put(tree, block ? block->end : 0, &change);
}

bool gf_array_tree_put_far(struct gf_array_tree *tree, uint64_t index, struct gf_packed_far *far)
{
    struct gf_packed_draft draft = gf_packed_draft_far(far);

    if (!draft_put(tree, index, &draft))
        return false;
    tree->size += gf_alloc_size(far);
    return true;
}

bool gf_array_tree_put(struct gf_array_tree *tree, uint64_t index, struct gf_bytes text)
{
    if (text.size <= NEAR_SIZE_MAX) {
        struct gf_packed_draft draft;

        gf_packed_draft(text, &draft);
        if (!draft_put(tree, index, &draft))
            return false;
    } else {
        struct gf_packed_far *far = gf_packed_far_create(text);

        if (!far || !gf_array_tree_put_far(tree, index, far)) {
            gf_free(GF_MEMORY_DATA, far);
            return false;
        }
    }
    if (GF_UNLIKELY(tree->tap))
        gf_array_tell_put(tree, index, text);
    return true;
}

/* ---- removing -------------------------------------------------------------------------------- */

static void block_remove(struct gf_array_tree *tree, struct gf_id_cursor at,
                         struct gf_array_range range)
{
    struct gf_array_block *block = block_at(tree, at);
    struct gf_array_spot first = gf_array_block_seek(block, range.first);
    struct gf_array_spot stop = gf_array_block_seek(block, range.last + 1);
    struct gf_block bytes = {.data = block->data, .size = block->size};
    struct gf_id_cursor before = at, behind = at;

    if (first.rank == stop.rank)
        return;
    fars_free(tree, block, first, stop.rank);
    tree->count -= stop.rank - first.rank;
    if (stop.rank - first.rank == block->count) {
        block_drop(tree, block);
        return;
    }
    tree->size -= gf_alloc_size(block->data);
    gf_array_block_cut(block, &bytes, first, stop);
    tree->size += gf_alloc_size(block->data);

    gf_id_cursor_previous(&before);
    gf_id_cursor_next(&behind);
    if (!blocks_join(tree, block_at(tree, before), block))
        blocks_join(tree, block, block_at(tree, behind));
}

void gf_array_tree_remove(struct gf_array_tree *tree, struct gf_array_range range,
                          struct gf_pace *pace)
{
    GF_ASSERT(range.last <= GF_ARRAY_INDEX_MAX);
    if (GF_UNLIKELY(tree->tap))
        gf_array_tell_removing(tree, range);
    while (range.first <= range.last) {
        struct gf_id_cursor at = gf_array_tree_seek(tree, range.first);
        const struct gf_array_block *block = block_at(tree, at);
        uint64_t end;

        if (!block || block->id.ms > range.last)
            return;
        end = block->end;
        gf_pace_step(pace, 1 + block->count / 8);
        block_remove(tree, at, range);
        range.first = end;
    }
}

/* ---- rotating -------------------------------------------------------------------------------- */

/* The block, whose only gap is the one in front, goes behind the last one of `blocks`. */
static void block_move(struct gf_id_tree *blocks, struct gf_array_block block)
{
    const struct gf_array_block *last = gf_id_tree_last(blocks);
    struct gf_array_spot first = gf_array_block_seek(&block, 0);

    GF_ASSERT(first.index + block.count == block.end);
    block.size -= first.value_at;
    memmove(block.data, block.data + first.value_at, block.size);
    block.id.ms = last ? last->end : 0;
    block.end = block.id.ms + block.count;
    block_add(blocks, block);
}

void gf_array_tree_rotate(struct gf_array_tree *tree, uint64_t pivot, struct gf_pace *pace)
{
    struct gf_array_block *block = block_at(tree, gf_array_tree_seek(tree, pivot));
    struct gf_id_tree blocks;
    struct gf_id_cursor at;

    if (GF_UNLIKELY(tree->tap))
        gf_array_tell_rotating(tree);
    if (block && gf_array_block_seek(block, pivot).rank > 0)
        block_split(tree, block, gf_array_block_seek(block, pivot));
    at = gf_array_tree_seek(tree, pivot);
    gf_id_tree_init(&blocks, sizeof(struct gf_array_block));
    for (; blocks.count < tree->blocks.count; gf_id_cursor_next(&at)) {
        if (!at.leaf)
            at.leaf = tree->blocks.first;
        block_move(&blocks, *block_at(tree, at));
        gf_pace_step(pace, 4);
    }
    gf_id_tree_clear(&tree->blocks);
    tree->blocks = blocks;
}

/* ---- upkeep ---------------------------------------------------------------------------------- */

/* The walk's cursor is the next index. It may stop between the far values of a block. */
static void block_defrag(struct gf_array_block *block, struct gf_defrag_walk *walk)
{
    struct gf_array_spot spot = gf_array_block_seek(block, walk->cursor[0]);

    if (spot.rank == 0)
        block->data = gf_defrag_block(walk, block->data);
    do {
        struct gf_packed_far *far = far_at(block, spot);

        if (far) {
            struct gf_packed_draft draft = gf_packed_draft_far(gf_defrag_block(walk, far));

            gf_packed_write(block->data + spot.value_at, &draft);
        }
        gf_array_block_step(block, &spot);
    } while (spot.rank < block->count && walk->budget > 0);
    walk->cursor[0] = spot.gap_from;
}

bool gf_array_tree_defrag(struct gf_array_tree *tree, struct gf_defrag_walk *walk)
{
    struct gf_array_block *block;

    while ((block = block_at(tree, gf_array_tree_seek(tree, walk->cursor[0]))) && walk->budget > 0)
        block_defrag(block, walk);
    return !block;
}

/* Returns the bytes allocated for the block. */
static size_t block_check(const struct gf_array_block *block)
{
    struct gf_array_spot spot = gf_array_block_seek(block, 0);
    size_t size = gf_alloc_size(block->data);

    GF_ASSERT(block->count > 0 && block->count <= GF_ARRAY_BLOCK_COUNT_MAX);
    GF_ASSERT(block->size <= GF_ARRAY_BLOCK_SIZE_MAX);
    for (; spot.rank < block->count; gf_array_block_step(block, &spot))
        size += gf_alloc_size(far_at(block, spot));
    GF_ASSERT(spot.gap_at == block->size && spot.gap_from == block->end);
    return size;
}

void gf_array_tree_check(const struct gf_array_tree *tree)
{
    uint64_t count = 0, size = 0, end = 0;

    gf_id_tree_check(&tree->blocks);
    for (struct gf_id_cursor at = {.leaf = tree->blocks.first}; at.leaf; gf_id_cursor_next(&at)) {
        const struct gf_array_block *block = block_at(tree, at);

        GF_ASSERT(block->id.ms >= end);
        size += block_check(block);
        count += block->count;
        end = block->end;
    }
    GF_ASSERT(count == tree->count && size == tree->size);
}
