/* See top_k.h. */
#include "modules/sketches/top_k.h"

#include <string.h>

#include "core/alloc_paced.h"

#define STEP_ENTRIES 32u /* are searched in about one step of the pace */
#define STEP_DRAWS 8u

static uint32_t print_of(uint64_t hash)
{
    return (uint32_t)hash;
}

struct gf_top_k *gf_top_k_create(uint32_t k, struct gf_grid grid, double decay,
                                 struct gf_pace *pace)
{
    struct gf_top_k *top = gf_sketch_create(&gf_top_k_kind);

    top->grid = grid;
    top->decay = decay;
    top->heap = gf_alloc_zero_paced(GF_MEMORY_DATA, k * sizeof(*top->heap), pace);
    if (!top->heap || !gf_sketch_table_add(&top->sketch, (uint64_t)grid.width * grid.depth,
                                           GF_TOP_K_CELL_SIZE, pace)) {
        gf_sketch_destroy(top);
        return NULL;
    }
    top->sketch.entries_count = k;
    return top;
}

/* ---- the grid -------------------------------------------------------------------------------- */

uint32_t gf_top_k_count(const struct gf_top_k *top, const struct gf_top_probe *probe)
{
    uint64_t hash = probe->hash;
    uint32_t most = 0;

    for (uint32_t row = 0; row < top->grid.depth; row++) {
        uint64_t cell = gf_cells_get(top->sketch.tables, gf_grid_next(top->grid, row, &hash));

        if (cell >> 32 == print_of(probe->hash) && (uint32_t)cell > most)
            most = (uint32_t)cell;
        gf_pace_step(probe->pace, 1);
    }
    return most;
}

/* decay^count, in units of 2^-53. libm's pow differs between processors, and replicas must not. */
static uint64_t chance_of(double decay, uint32_t count)
{
    double chance = 0x1p53;

    for (; count > 0 && chance >= 1; count /= 2) {
        chance *= count % 2 ? decay : 1;
        decay = decay > 0x1p-53 ? decay * decay : 0;
    }
    return (uint64_t)chance;
}

/* The cell of another item, after `increment` meetings with this one. */
static uint64_t cell_decay(const struct gf_top_k *top, const struct gf_top_probe *probe,
                           uint64_t cell, uint32_t increment, uint64_t *seed)
{
    uint64_t chance = chance_of(top->decay, (uint32_t)cell);

    for (; increment > 0 && chance > 0; increment--) {
        gf_pace_step(probe->pace, increment % STEP_DRAWS == 0);
        if (gf_random_next(seed) >> 11 >= chance)
            continue;
        if ((uint32_t)--cell == 0)
            return (uint64_t)print_of(probe->hash) << 32 | increment;
        chance = chance_of(top->decay, (uint32_t)cell);
    }
    return cell;
}

uint32_t gf_top_k_raise(struct gf_top_k *top, const struct gf_top_probe *probe, uint32_t increment,
                        uint64_t seed)
{
    uint64_t hash = probe->hash, print = print_of(hash);
    uint32_t most = 0;

    for (uint32_t row = 0; row < top->grid.depth; row++) {
        uint32_t index = gf_grid_next(top->grid, row, &hash);
        uint64_t old = gf_cells_get(top->sketch.tables, index), cell;
        uint64_t sum = (uint64_t)(uint32_t)old + increment;

        if ((uint32_t)old == 0 || old >> 32 == print)
            cell = print << 32 | (sum < UINT32_MAX ? sum : UINT32_MAX);
        else
            cell = cell_decay(top, probe, old, increment, &seed);
        if (cell != old)
            gf_sketch_set(&top->sketch, 0, index, cell);
        if (cell >> 32 == print && (uint32_t)cell > most)
            most = (uint32_t)cell;
        gf_pace_step(probe->pace, 1);
    }
    return most;
}

/* ---- the heap -------------------------------------------------------------------------------- */

/* Returns k if the item is not there. */
static uint32_t entry_find(const struct gf_top_k *top, const struct gf_top_probe *probe)
{
    uint32_t index = 0;

    for (; index < top->sketch.entries_count; index++) {
        const struct gf_top_entry *entry = &top->heap[index];

        if (entry->print == print_of(probe->hash) && entry->item &&
            gf_bytes_equal(gf_top_item_bytes(entry->item), probe->item))
            break;
        if (index % STEP_ENTRIES == 0)
            gf_pace_step(probe->pace, 1);
    }
    return index;
}

bool gf_top_k_has(const struct gf_top_k *top, const struct gf_top_probe *probe)
{
    return entry_find(top, probe) < top->sketch.entries_count;
}

static size_t item_memory(const struct gf_top_item *item)
{
    return item ? sizeof(*item) + item->size : 0;
}

static struct gf_top_item *item_create(struct gf_bytes bytes, struct gf_pace *pace)
{
    struct gf_top_item *item = gf_alloc_try(GF_MEMORY_DATA, sizeof(*item) + bytes.size);

    if (item) {
        item->size = (uint32_t)bytes.size;
        gf_pace_copy(pace, item->data, bytes);
    }
    return item;
}

static void entry_put(struct gf_top_k *top, uint32_t index, struct gf_top_entry entry)
{
    top->heap[index] = entry;
    gf_sketch_tell_entry(&top->sketch, index, item_memory(entry.item));
}

/* An entry passes an equal one only at its first step. That breaks ties as the examples of Redis's
 * manual do, and as the tests of its clients expect. */
static void entry_sink(struct gf_top_k *top, uint32_t index, struct gf_top_entry entry)
{
    const struct gf_top_entry *heap = top->heap;
    uint32_t k = top->sketch.entries_count;

    for (uint32_t child, start = index; (child = 2 * index + 1) < k; index = child) {
        child += child + 1 < k && heap[child + 1].count < heap[child].count;
        if (heap[child].count > entry.count || (heap[child].count == entry.count && index != start))
            break;
        entry_put(top, index, heap[child]);
    }
    entry_put(top, index, entry);
}

/* An entry keeps the highest estimate that its item has had: decay only makes those too low. */
bool gf_top_k_offer(struct gf_top_k *top, const struct gf_top_probe *probe, uint32_t count,
                    struct gf_top_item **ret_expelled)
{
    struct gf_top_entry entry = {.count = count, .print = print_of(probe->hash)};
    uint32_t index;

    *ret_expelled = NULL;
    if (count == 0 || count < top->heap[0].count)
        return true;
    index = entry_find(top, probe);
    if (index < top->sketch.entries_count) {
        entry.item = top->heap[index].item;
        if (count > top->heap[index].count)
            entry_sink(top, index, entry);
        return true;
    }
    entry.item = item_create(probe->item, probe->pace);
    if (!entry.item)
        return false;
    *ret_expelled = top->heap[0].item;
    top->items_size += item_memory(entry.item) - item_memory(*ret_expelled);
    entry_sink(top, 0, entry);
    return true;
}

/* ---- the kind -------------------------------------------------------------------------------- */

static void entry_save(const struct gf_sketch *sketch, uint32_t index, struct gf_saver *saver)
{
    const struct gf_top_entry *entry = &((const struct gf_top_k *)sketch)->heap[index];

    gf_save_u64(saver, entry->count);
    if (entry->item)
        gf_save_bytes(saver, gf_top_item_bytes(entry->item));
}

static bool heap_append(struct gf_top_k *top)
{
    uint32_t k = top->sketch.entries_count;
    struct gf_top_entry *heap =
        k < GF_TOP_K_MAX ? gf_sketch_grow(top->heap, (k + 1) * sizeof(*heap)) : NULL;

    if (!heap)
        return false;
    top->heap = heap;
    heap[top->sketch.entries_count++] = (struct gf_top_entry){0};
    return true;
}

static bool entry_load(struct gf_sketch *draft, uint32_t index, struct gf_loader *loader)
{
    struct gf_top_k *top = (struct gf_top_k *)draft;
    uint64_t count = gf_load_u64(loader);
    struct gf_bytes bytes = count > 0 ? gf_load_bytes(loader) : GF_BYTES("");
    struct gf_top_entry entry = {.count = (uint32_t)count};

    if (count > UINT32_MAX || bytes.size > GF_TOP_K_ITEM_SIZE_MAX ||
        (index == draft->entries_count && !heap_append(top)) ||
        (count > 0 && !(entry.item = item_create(bytes, loader->pace))))
        return false;
    entry.print = print_of(gf_sketch_hash_of(bytes, loader->pace));
    top->items_size += item_memory(entry.item) - item_memory(top->heap[index].item);
    gf_free(GF_MEMORY_DATA, top->heap[index].item);
    top->heap[index] = entry;
    return true;
}

static void rest_save(const struct gf_sketch *sketch, struct gf_saver *saver)
{
    const struct gf_top_k *top = (const struct gf_top_k *)sketch;

    gf_save_u64(saver, top->grid.width);
    gf_save_double(saver, top->decay);
}

static bool rest_load(struct gf_sketch *draft, struct gf_loader *loader)
{
    struct gf_top_k *top = (struct gf_top_k *)draft;

    if (!gf_grid_load(draft, loader, &top->grid) || draft->tables[0].width != GF_TOP_K_CELL_SIZE)
        return false;
    top->decay = gf_load_double(loader);
    for (uint32_t index = 1; index < draft->entries_count; index++) {
        if (top->heap[index].count < top->heap[(index - 1) / 2].count)
            return false;
        gf_pace_step(loader->pace, index % STEP_ENTRIES == 0);
    }
    return draft->entries_count > 0 && top->decay > 0 && top->decay <= 1;
}

static size_t entries_memory(const struct gf_sketch *sketch)
{
    const struct gf_top_k *top = (const struct gf_top_k *)sketch;

    return sketch->entries_count * sizeof(*top->heap) + top->items_size;
}

static bool entries_free(struct gf_sketch *sketch, uint64_t budget)
{
    struct gf_top_k *top = (struct gf_top_k *)sketch;

    for (; sketch->entries_count > 0; budget--) {
        if (budget == 0)
            return false;
        gf_free(GF_MEMORY_DATA, top->heap[--sketch->entries_count].item);
    }
    gf_free(GF_MEMORY_DATA, top->heap);
    return true;
}

const struct gf_sketch_kind gf_top_k_kind = {
    .type_id = GF_TYPE_TOP_K,
    .size = sizeof(struct gf_top_k),
    .missing = "TopK: key does not exist",
    .busy = "TopK: key already exists",
    .save_rest = rest_save,
    .load_rest = rest_load,
    .save_entry = entry_save,
    .load_entry = entry_load,
    .entries_memory = entries_memory,
    .free_entries = entries_free,
};
