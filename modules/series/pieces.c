/* The blocks come first. The head and the tail come last, so their changes need no patches. */
#include "modules/series/pieces.h"

#include "modules/series/wire.h"

#define FORMAT 1u

enum operation {
    OP_BLOCK = 1, /* block                  behind the others */
    OP_REPLACE,   /* index, count, block    as gf_series_splice */
    OP_REMOVE,    /* index, count */
};

static void rest_save(const struct gf_series *series, struct gf_saver *saver)
{
    gf_save_u64(saver, FORMAT);
    gf_series_head_save(&series->head, saver);
    gf_save_bytes(saver, (struct gf_bytes){(const char *)series->tail,
                                           series->tail_count * sizeof(*series->tail)});
}

static bool rest_load(struct gf_series *series, struct gf_loader *loader)
{
    int64_t after_ms = -1;
    struct gf_bytes tail;

    if (gf_load_u64(loader) != FORMAT || !gf_series_head_load(&series->head, loader))
        return false;
    tail = gf_load_bytes(loader);
    if (tail.size % sizeof(*series->tail) != 0 ||
        tail.size / sizeof(*series->tail) > GF_SERIES_TAIL_MAX)
        return false;
    for (uint32_t i = 0; i < series->blocks_count; after_ms = series->blocks[i++]->period.to) {
        if (series->blocks[i]->period.from <= after_ms)
            return false;
    }
    gf_series_set_tail(series, tail.data, (uint32_t)(tail.size / sizeof(*series->tail)));
    return gf_loader_ok(loader) && gf_samples_ascend(series->tail, series->tail_count, after_ms);
}

static bool block_load(struct gf_series *series, uint32_t index, uint32_t count,
                       struct gf_loader *loader)
{
    struct gf_series_block *block = gf_series_block_load(loader);

    if (block)
        gf_series_splice(series, index, count, block);
    return block != NULL;
}

/* ---- whole ----------------------------------------------------------------------------------- */

void gf_series_save(const struct gf_series *series, struct gf_saver *saver)
{
    gf_save_u64(saver, series->blocks_count);
    for (uint32_t i = 0; i < series->blocks_count; i++)
        gf_series_block_save(series->blocks[i], saver);
    rest_save(series, saver);
}

struct gf_series *gf_series_load(struct gf_loader *loader)
{
    struct gf_series *series = gf_series_create();
    uint64_t count = gf_load_count(loader, 3);

    while (series->blocks_count < count && block_load(series, series->blocks_count, 0, loader))
        continue;
    if (series->blocks_count == count && rest_load(series, loader))
        return series;
    gf_series_destroy(series);
    return NULL;
}

/* ---- in pieces ------------------------------------------------------------------------------- */

/* The cursor is the number of blocks that the draft has. */
void gf_series_tell_splice(struct gf_series *series, uint32_t index, uint32_t count,
                           const struct gf_series_block *block)
{
    uint64_t *saved = gf_tap_cursor(series->tap);
    struct gf_saver *saver;

    if (index >= *saved)
        return;
    if (index + count > *saved)
        count = (uint32_t)*saved - index;
    *saved = *saved - count + (block != NULL);
    saver = gf_tap_patch(series->tap, block ? block->size : 0);
    if (!saver)
        return;
    gf_save_u64(saver, block ? OP_REPLACE : OP_REMOVE);
    gf_save_u64(saver, index);
    gf_save_u64(saver, count);
    if (block)
        gf_series_block_save(block, saver);
}

static void attach(void *series, struct gf_tap *tap)
{
    ((struct gf_series *)series)->tap = tap;
}

static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    const struct gf_series *series = value->pointer;
    uint64_t *saved = gf_tap_cursor(tap);

    while (*saved < series->blocks_count && gf_chain_size(saver->chain) < end) {
        gf_save_u64(saver, OP_BLOCK);
        gf_series_block_save(series->blocks[(*saved)++], saver);
    }
    gf_save_u64(saver, GF_PIECE_END);
    if (*saved < series->blocks_count)
        return false;
    rest_save(series, saver);
    return true;
}

static void *draft_create(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_series_create();
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    struct gf_series *series = draft->pointer;
    uint32_t index, count;

    if (operation == OP_BLOCK)
        return block_load(series, series->blocks_count, 0, loader);
    index = (uint32_t)gf_series_load_up_to(loader, series->blocks_count);
    count = (uint32_t)gf_series_load_up_to(loader, series->blocks_count - index);
    if (operation == OP_REPLACE)
        return block_load(series, index, count, loader);
    gf_series_splice(series, index, count, NULL);
    return operation == OP_REMOVE;
}

static bool draft_finish(struct gf_loader *loader, struct gf_value *draft)
{
    return rest_load(draft->pointer, loader);
}

const struct gf_piece_type gf_series_pieces = {
    .attach = attach,
    .save = piece_save,
    .create = draft_create,
    .load = operation_load,
    .finish = draft_finish,
};
