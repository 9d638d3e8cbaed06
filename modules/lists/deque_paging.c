/* Sends the inner blocks of a deque to disk, and reads them (keyspace/paging.h). On disk, a block
 * is its struct gf_run and its data up to `end`. Its entry has the run's weight. */
#include "modules/lists/deque_paging.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/lists/deque.h"
#include "modules/lists/deque_parts.h"
#include "modules/module.h"

#define SCAN_BLOCKS 4096u /* on disk, that one step passes over */

static void read_ahead(const struct gf_deque *deque, uint32_t number, bool forward)
{
    struct gf_block_lookout lookout = {0};

    while (number < deque->used &&
           gf_block_look_ahead(&lookout, gf_deque_block(deque, number)->run))
        number += forward ? 1 : UINT32_MAX;
}

const struct gf_run *gf_deque_run_from_disk(const struct gf_deque *deque, uint32_t block)
{
    uint32_t guess;
    struct gf_run *run = gf_disk_block_read(gf_deque_block(deque, block)->run, &guess);

    if (guess & GF_WALKS_FORWARD)
        read_ahead(deque, block, true);
    if (guess & GF_WALKS_BACK)
        read_ahead(deque, block, false);
    run->data = (char *)(run + 1);
    return run;
}

void gf_deque_bring_in(struct gf_deque *deque, uint32_t number)
{
    const struct gf_run *read = gf_deque_run_from_disk(deque, number);
    struct gf_deque_block *block = gf_deque_block(deque, number);
    size_t size = gf_disk_block_of(block->run)->size;
    struct gf_run *run = memcpy(gf_alloc(GF_MEMORY_DATA, size), read, size);

    run->data = (char *)(run + 1);
    run->capacity = (uint32_t)(gf_alloc_size(run) - sizeof(*run));
    deque->disk_size -= size;
    deque->disk_weight -= run->weight;
    gf_disk_extent_release(gf_disk_extent_of(block->run));
    block->run = run;
}

/* ---- going out ------------------------------------------------------------------------------- */

static struct gf_bytes bytes_of(const struct gf_run *run)
{
    return (struct gf_bytes){(const char *)run, sizeof(*run) + run->end};
}

/* Blocks at one end that stay: as far as they are in memory, those that would fill an extent. */
static uint32_t end_count(const struct gf_deque *deque, size_t size, bool front)
{
    uint32_t count = 0;

    for (size_t sum = 0; count < deque->used && (count < 2 || sum < size); count++) {
        uint32_t number = front ? count : deque->used - 1 - count;

        if (gf_deque_is_on_disk(deque, number))
            break;
        sum += bytes_of(gf_deque_block(deque, number)->run).size;
    }
    return count;
}

/* Of the blocks from `first` on. Returns how many it has gone through. A draft that only the end of
 * the deque has cut short waits for more blocks. */
static uint32_t extent_make(struct gf_deque *deque, struct gf_extent_store *store, uint32_t first,
                            uint32_t end)
{
    struct gf_extent_draft draft = {.store = store, .stride = sizeof(struct gf_disk_block)};
    uint32_t number = first;
    bool is_worth;
    char *tagged;

    for (; number < end && !gf_deque_is_on_disk(deque, number); number++) {
        const struct gf_run *run = gf_deque_block(deque, number)->run;

        if (!gf_extent_draft_add(&draft, bytes_of(run), run->weight))
            break;
    }
    is_worth = draft.count > 0 && (number < end || draft.bytes.size >= store->size / 2);
    tagged = gf_extent_draft_end(&draft, is_worth);
    for (uint32_t i = 0; tagged && i < draft.count; i++, tagged += draft.stride) {
        gf_deque_run_destroy(gf_deque_block(deque, first + i)->run);
        gf_deque_block(deque, first + i)->run = (struct gf_run *)(void *)tagged;
        deque->disk_size += gf_disk_block_of(tagged)->size;
        deque->disk_weight += gf_disk_block_of(tagged)->number;
    }
    return is_worth && !tagged ? 0 : draft.count ?: 1;
}

static int64_t deque_page_out(void *value, struct gf_extent_store *store)
{
    struct gf_deque *deque = value;
    uint32_t first = end_count(deque, store->size, true);
    uint32_t end = deque->used - end_count(deque, store->size, false);
    uint32_t number = (deque->next_out - deque->head) & deque->mask;
    uint64_t size = deque->disk_size;

    if (number < first || number > deque->used)
        number = first;
    for (uint32_t i = 0; i < SCAN_BLOCKS && number < end && gf_deque_is_on_disk(deque, number); i++)
        number++;
    if (number >= end) {
        deque->next_out = deque->head;
        return -1;
    }
    if (!gf_deque_is_on_disk(deque, number))
        number += extent_make(deque, store, number, end);
    deque->next_out = (deque->head + number) & deque->mask;
    return (int64_t)(deque->disk_size - size);
}

static uint64_t deque_memory_size(const void *value)
{
    const struct gf_deque *deque = value;

    return deque->weight - deque->disk_weight;
}

static uint64_t deque_disk_size(const void *value)
{
    return ((const struct gf_deque *)value)->disk_size;
}

static bool is_read(const struct gf_deque *deque, uint32_t number)
{
    const struct gf_run *run = gf_deque_block(deque, number)->run;

    return !gf_block_is_on_disk(run) ||
           gf_disk_extent_of(run)->store->read_ahead(gf_disk_extent_of(run));
}

bool gf_deque_pop_may_wait(const struct gf_deque *deque, uint64_t count, bool front)
{
    for (uint32_t i = 0; i < deque->used; i++) {
        uint32_t number = front ? i : deque->used - 1 - i;

        if (!is_read(deque, number))
            return true;
        if (count < gf_deque_block(deque, number)->count)
            break;
        count -= gf_deque_block(deque, number)->count;
    }
    return false;
}

/* Pushes and single pops, which are fast or have several keys, need at most the block behind an
 * end. */
static bool deque_may_wait(const void *value, uint32_t flags, bool has_one_key)
{
    const struct gf_deque *deque = value;

    if (deque->disk_size == 0 || (flags & (GF_FAST | GF_SLICED)) == GF_FAST)
        return false;
    return (has_one_key && !(flags & GF_FAST)) || !is_read(deque, 1) ||
           !is_read(deque, deque->used - 2);
}

const struct gf_pager gf_deque_pager = {
    .memory_size = deque_memory_size,
    .disk_size = deque_disk_size,
    .page_out = deque_page_out,
    .may_wait = deque_may_wait,
};
