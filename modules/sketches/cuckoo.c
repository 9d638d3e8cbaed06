/* See cuckoo.h. */
#include "modules/sketches/cuckoo.h"

#include <string.h>

#include "core/random.h"

#define NO_SLOT UINT32_MAX
#define GOLDEN UINT64_C(0x9e3779b97f4a7c15) /* 2^64 by the golden ratio */
#define MAGIC "gofishCF"

/* A fingerprint, and one of its buckets in a layer of any size. */
struct mark {
    uint8_t print;
    uint32_t bucket;
};

static struct mark mark_of(uint64_t hash)
{
    return (struct mark){.print = (uint8_t)(1 + (hash >> 32) % 255), .bucket = (uint32_t)hash};
}

/* The distance is odd, so the two buckets always differ. */
static struct mark mark_flip(struct mark mark)
{
    mark.bucket ^= (uint32_t)(mark.print * GOLDEN >> 32) | 1;
    return mark;
}

static uint32_t first_slot(const struct gf_cuckoo *cuckoo, uint32_t layer, struct mark mark)
{
    uint32_t buckets = cuckoo->sketch.tables[layer].count / cuckoo->bucket_size;

    return (mark.bucket & (buckets - 1)) * cuckoo->bucket_size;
}

static uint8_t print_at(const struct gf_cuckoo *cuckoo, uint32_t layer, uint32_t slot)
{
    return (uint8_t)gf_cells_get(&cuckoo->sketch.tables[layer], slot);
}

/* A slot in either bucket of the mark that holds `print`; or NO_SLOT. */
static uint32_t slot_find(const struct gf_cuckoo *cuckoo, uint32_t layer, struct mark mark,
                          uint8_t print)
{
    for (int side = 0; side < 2; side++, mark = mark_flip(mark)) {
        uint32_t first = first_slot(cuckoo, layer, mark);

        for (uint32_t slot = first; slot < first + cuckoo->bucket_size; slot++) {
            if (print_at(cuckoo, layer, slot) == print)
                return slot;
        }
    }
    return NO_SLOT;
}

uint64_t gf_cuckoo_count(const struct gf_cuckoo *cuckoo, uint64_t hash)
{
    struct mark mark = mark_of(hash);
    uint64_t count = 0;

    for (uint32_t i = 0; i < 2 * cuckoo->sketch.tables_count; i++, mark = mark_flip(mark)) {
        uint32_t first = first_slot(cuckoo, i / 2, mark);

        for (uint32_t slot = first; slot < first + cuckoo->bucket_size; slot++)
            count += print_at(cuckoo, i / 2, slot) == mark.print;
    }
    return count;
}

/* ---- adding and removing --------------------------------------------------------------------- */

/* Into a free slot of the layers below `end`. */
static struct gf_cuckoo_trace mark_put(struct gf_cuckoo *cuckoo, struct mark mark, uint32_t end)
{
    GF_ASSERT(end <= UINT8_MAX);
    for (uint8_t layer = 0; layer < (uint8_t)end; layer++) {
        uint32_t slot = slot_find(cuckoo, layer, mark, 0);

        if (slot == NO_SLOT)
            continue;
        if (!gf_cells_reserve(&cuckoo->sketch.tables[layer], 1))
            return (struct gf_cuckoo_trace){.result = GF_CUCKOO_NO_MEMORY};
        gf_sketch_set(&cuckoo->sketch, layer, slot, mark.print);
        return (struct gf_cuckoo_trace){.slot = slot, .layer = layer, .result = GF_CUCKOO_ADDED};
    }
    return (struct gf_cuckoo_trace){.result = GF_CUCKOO_FULL};
}

/* Exchanges the mark with one of its full bucket. The same call undoes that. */
static struct mark mark_swap(struct gf_cuckoo *cuckoo, uint32_t layer, struct mark mark,
                             uint64_t seed)
{
    uint32_t slot =
        first_slot(cuckoo, layer, mark) + (uint32_t)(gf_random_next(&seed) % cuckoo->bucket_size);
    uint8_t print = print_at(cuckoo, layer, slot);

    gf_sketch_set(&cuckoo->sketch, layer, slot, mark.print);
    return (struct mark){.print = print, .bucket = mark.bucket};
}

/* `mark` is the one that the last move has left without a slot. */
static void moves_undo(struct gf_cuckoo *cuckoo, struct gf_cuckoo_trace trace, struct mark mark,
                       uint64_t seed, struct gf_pace *pace)
{
    while (trace.moves > 0) {
        mark = mark_swap(cuckoo, trace.layer, mark_flip(mark), seed + --trace.moves);
        gf_pace_step(pace, 1);
    }
}

/* A random walk in the last layer, from a mark whose buckets are full. */
static struct gf_cuckoo_trace mark_force(struct gf_cuckoo *cuckoo, struct mark mark, uint64_t seed,
                                         struct gf_pace *pace)
{
    struct gf_cuckoo_trace trace = {.layer = (uint8_t)(cuckoo->sketch.tables_count - 1),
                                    .result = GF_CUCKOO_ADDED};

    if (!gf_cells_reserve(&cuckoo->sketch.tables[trace.layer], 1))
        return (struct gf_cuckoo_trace){.result = GF_CUCKOO_NO_MEMORY};
    while (trace.moves < cuckoo->iterations) {
        mark = mark_flip(mark_swap(cuckoo, trace.layer, mark, seed + trace.moves++));
        trace.slot = slot_find(cuckoo, trace.layer, mark, 0);
        if (trace.slot != NO_SLOT) {
            gf_sketch_set(&cuckoo->sketch, trace.layer, trace.slot, mark.print);
            return trace;
        }
        gf_pace_step(pace, 1 + cuckoo->bucket_size / 8u);
    }
    moves_undo(cuckoo, trace, mark, seed, pace);
    return (struct gf_cuckoo_trace){.result = GF_CUCKOO_FULL};
}

struct gf_cuckoo_trace gf_cuckoo_add(struct gf_cuckoo *cuckoo, uint64_t hash, uint64_t seed,
                                     struct gf_pace *pace)
{
    struct mark mark = mark_of(hash);
    struct gf_cuckoo_trace trace = mark_put(cuckoo, mark, cuckoo->sketch.tables_count);

    if (trace.result == GF_CUCKOO_FULL)
        trace = mark_force(cuckoo, seed >> 63 ? mark : mark_flip(mark), seed, pace);
    cuckoo->count += trace.result == GF_CUCKOO_ADDED;
    return trace;
}

void gf_cuckoo_undo(struct gf_cuckoo *cuckoo, struct gf_cuckoo_trace trace, uint64_t seed,
                    struct gf_pace *pace)
{
    struct mark mark;

    if (trace.result != GF_CUCKOO_ADDED)
        return;
    mark =
        (struct mark){print_at(cuckoo, trace.layer, trace.slot), trace.slot / cuckoo->bucket_size};
    gf_sketch_set(&cuckoo->sketch, trace.layer, trace.slot, 0);
    moves_undo(cuckoo, trace, mark, seed, pace);
    cuckoo->count--;
}

uint64_t gf_cuckoo_next_size(const struct gf_cuckoo *cuckoo)
{
    const struct gf_sketch *sketch = &cuckoo->sketch;
    uint64_t size = gf_cells_size(&sketch->tables[sketch->tables_count - 1]) * cuckoo->expansion;

    if (sketch->tables_count == GF_SKETCH_TABLES_MAX ||
        size > GF_SKETCH_SIZE_MAX - gf_sketch_size(sketch))
        return 0;
    return size;
}

void gf_cuckoo_drop_layers(struct gf_cuckoo *cuckoo, uint32_t count)
{
    struct gf_sketch *sketch = &cuckoo->sketch;

    while (sketch->tables_count > count) {
        gf_sketch_lose_tap(sketch);
        gf_cells_deinit(&sketch->tables[--sketch->tables_count]);
    }
}

/* The largest layer comes first. If the fingerprint there is another item's, then this item's own
 * one is in no larger layer, and stands for the other item from now on. */
bool gf_cuckoo_remove(struct gf_cuckoo *cuckoo, uint64_t hash)
{
    struct mark mark = mark_of(hash);

    for (uint32_t layer = cuckoo->sketch.tables_count; layer-- > 0;) {
        uint32_t slot = slot_find(cuckoo, layer, mark, mark.print);

        if (slot == NO_SLOT)
            continue;
        gf_sketch_set(&cuckoo->sketch, layer, slot, 0);
        cuckoo->count -= cuckoo->count > 0; /* CF.LOADCHUNK can make any count */
        cuckoo->deleted++;
        return true;
    }
    return false;
}

/* Returns GF_CUCKOO_ADDED if the layer has become empty. */
static enum gf_cuckoo_result layer_drain(struct gf_cuckoo *cuckoo, uint32_t layer,
                                         struct gf_pace *pace)
{
    enum gf_cuckoo_result all = GF_CUCKOO_ADDED;

    for (uint32_t slot = 0; slot < cuckoo->sketch.tables[layer].count; slot++) {
        struct mark mark = {print_at(cuckoo, layer, slot), slot / cuckoo->bucket_size};
        enum gf_cuckoo_result result;

        gf_pace_step(pace, mark.print ? 1 + layer * cuckoo->bucket_size / 8 : slot % 16 == 0);
        if (mark.print == 0)
            continue;
        result = mark_put(cuckoo, mark, layer).result;
        if (result == GF_CUCKOO_NO_MEMORY)
            return result;
        if (result == GF_CUCKOO_ADDED)
            gf_sketch_set(&cuckoo->sketch, layer, slot, 0);
        else
            all = GF_CUCKOO_FULL;
    }
    return all;
}

bool gf_cuckoo_compact(struct gf_cuckoo *cuckoo, struct gf_pace *pace)
{
    struct gf_sketch *sketch = &cuckoo->sketch;
    enum gf_cuckoo_result result = GF_CUCKOO_ADDED;

    while (sketch->tables_count > 1 &&
           (result = layer_drain(cuckoo, sketch->tables_count - 1, pace)) == GF_CUCKOO_ADDED)
        gf_cuckoo_drop_layers(cuckoo, sketch->tables_count - 1);
    cuckoo->deleted = 0;
    return result != GF_CUCKOO_NO_MEMORY;
}

/* ---- the header: it is also the rest of a saved filter --------------------------------------- */

/* Low bytes first, as the cells. */
struct header {
    char magic[8];
    uint64_t count;
    uint64_t deleted;
    uint32_t buckets; /* of the first layer */
    uint16_t iterations;
    uint16_t expansion;
    uint32_t bucket_size;
    uint32_t layers;
};

_Static_assert(sizeof(struct header) == 40, "a header has no padding");

static struct header header_of(const struct gf_cuckoo *cuckoo)
{
    struct header header = {.count = cuckoo->count,
                            .deleted = cuckoo->deleted,
                            .buckets = cuckoo->sketch.tables[0].count / cuckoo->bucket_size,
                            .iterations = cuckoo->iterations,
                            .expansion = cuckoo->expansion,
                            .bucket_size = cuckoo->bucket_size,
                            .layers = cuckoo->sketch.tables_count};

    memcpy(header.magic, MAGIC, sizeof(header.magic));
    return header;
}

struct gf_buf gf_cuckoo_header(const struct gf_cuckoo *cuckoo)
{
    struct header header = header_of(cuckoo);
    struct gf_buf bytes = {0};

    gf_buf_add(&bytes, (struct gf_bytes){(const char *)&header, sizeof(header)});
    return bytes;
}

uint64_t gf_cuckoo_header_size(struct gf_bytes bytes)
{
    struct header header;
    uint64_t size, all = 0;

    if (bytes.size != sizeof(header))
        return 0;
    memcpy(&header, bytes.data, sizeof(header));
    if (memcmp(header.magic, MAGIC, sizeof(header.magic)) != 0 ||
        (header.count | header.deleted) > INT64_MAX || header.buckets < 2 ||
        __builtin_popcount(header.buckets) != 1 || __builtin_popcount(header.expansion) > 1 ||
        header.iterations == 0 || header.bucket_size > GF_CUCKOO_BUCKET_SIZE_MAX ||
        header.layers > GF_SKETCH_TABLES_MAX)
        return 0;
    size = (uint64_t)header.buckets * header.bucket_size;
    for (uint32_t i = 0; i < header.layers; i++, size *= header.expansion) {
        all += size;
        if (size == 0 || all > GF_SKETCH_SIZE_MAX)
            return 0;
    }
    return all;
}

static struct header header_take(struct gf_cuckoo *cuckoo, struct gf_bytes bytes)
{
    struct header header;

    memcpy(&header, bytes.data, sizeof(header));
    cuckoo->count = header.count;
    cuckoo->deleted = header.deleted;
    cuckoo->iterations = header.iterations;
    cuckoo->expansion = header.expansion;
    cuckoo->bucket_size = (uint8_t)header.bucket_size;
    return header;
}

struct gf_cuckoo *gf_cuckoo_create_from_header(struct gf_bytes bytes, struct gf_pace *pace)
{
    struct gf_cuckoo *cuckoo = gf_sketch_create(&gf_cuckoo_kind);
    struct header header = header_take(cuckoo, bytes);
    uint64_t size = (uint64_t)header.buckets * header.bucket_size;

    for (uint32_t i = 0; i < header.layers; i++, size *= header.expansion) {
        if (!gf_sketch_table_add(&cuckoo->sketch, size, 1, pace)) {
            gf_sketch_destroy(cuckoo);
            return NULL;
        }
    }
    return cuckoo;
}

static void rest_save(const struct gf_sketch *sketch, struct gf_saver *saver)
{
    struct header header = header_of((const struct gf_cuckoo *)sketch);

    gf_save_bytes(saver, (struct gf_bytes){(const char *)&header, sizeof(header)});
}

static bool rest_load(struct gf_sketch *draft, struct gf_loader *loader)
{
    struct gf_bytes bytes = gf_load_bytes(loader);
    struct header header;
    uint64_t size;

    if (gf_cuckoo_header_size(bytes) == 0)
        return false;
    header = header_take((struct gf_cuckoo *)draft, bytes);
    size = (uint64_t)header.buckets * header.bucket_size;
    for (uint32_t i = 0; i < draft->tables_count; i++, size *= header.expansion) {
        if (draft->tables[i].count != size || draft->tables[i].width != 1)
            return false;
    }
    return header.layers == draft->tables_count;
}

const struct gf_sketch_kind gf_cuckoo_kind = {
    .type_id = GF_TYPE_CUCKOO,
    .size = sizeof(struct gf_cuckoo),
    .missing = "ERR not found",
    .busy = "ERR item exists",
    .save_rest = rest_save,
    .load_rest = rest_load,
};
