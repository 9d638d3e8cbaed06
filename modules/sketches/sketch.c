/* A table is saved in windows. Those of a small table leave out their zeroes at both ends. Those of
 * a large one do not, so that a short payload cannot ask for much memory. See sketch.h.
 */
#include "modules/sketches/sketch.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "core/murmur.h"
#include "core/text.h"

#define SMALL_WINDOW_SIZE 256u
#define LARGE_WINDOW_SIZE 4096u
#define PIECE_SIZE 16384u /* of a copy or a digest */
#define LOSING_SIZE (SIZE_MAX / 2)

/* Indexes of the cursor. Behind the last table, OFFSET counts entries. */
#define TABLE 0
#define OFFSET 1

enum operation {
    OP_TABLE = 1, /* count, width           one more table */
    OP_CELLS,     /* table, offset, bytes */
    OP_ENTRY,     /* index, what the kind saves */
};

uint64_t gf_sketch_hash_of(struct gf_bytes item, struct gf_pace *pace)
{
    return gf_murmur64_paced(item, 0, pace);
}

void *gf_sketch_create(const struct gf_sketch_kind *kind)
{
    struct gf_sketch *sketch = gf_alloc_zero(GF_MEMORY_DATA, kind->size);

    sketch->kind = kind;
    return sketch;
}

bool gf_sketch_free_slice(void *value, uint64_t budget)
{
    struct gf_sketch *sketch = value;

    if (sketch->kind->free_entries && !sketch->kind->free_entries(sketch, budget))
        return false;
    for (uint32_t i = 0; i < sketch->tables_count; i++)
        gf_cells_deinit(&sketch->tables[i]);
    gf_free(GF_MEMORY_DATA, sketch->tables);
    gf_free(GF_MEMORY_DATA, sketch);
    return true;
}

void gf_sketch_destroy(void *sketch)
{
    if (sketch)
        (void)gf_sketch_free_slice(sketch, UINT64_MAX);
}

uint64_t gf_sketch_size(const struct gf_sketch *sketch)
{
    uint64_t size = 0;

    for (uint32_t i = 0; i < sketch->tables_count; i++)
        size += gf_cells_size(&sketch->tables[i]);
    return size;
}

bool gf_sketch_table_add(struct gf_sketch *sketch, uint64_t count, uint64_t width,
                         struct gf_pace *pace)
{
    struct gf_cells *tables;

    if ((width != 1 && width != 2 && width != 4 && width != 8) || count == 0 ||
        count > (GF_SKETCH_SIZE_MAX - gf_sketch_size(sketch)) / width ||
        sketch->tables_count == GF_SKETCH_TABLES_MAX)
        return false;
    tables = gf_realloc_try(GF_MEMORY_DATA, sketch->tables,
                            (sketch->tables_count + 1) * sizeof(*tables));
    if (!tables)
        return false;
    sketch->tables = tables;
    if (!gf_cells_init(&tables[sketch->tables_count], (uint32_t)count, (uint8_t)width, pace))
        return false;
    sketch->tables_count++;
    return true;
}

void *gf_sketch_grow(void *block, size_t size)
{
    if (block && size <= gf_alloc_size(block))
        return block;
    return gf_realloc_try(GF_MEMORY_DATA, block, size + size / 2);
}

const char *gf_sketch_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "raw";
}

uint64_t gf_sketch_length(const void *value)
{
    const struct gf_sketch *sketch = value;

    return gf_sketch_size(sketch) / GF_PACE_STEP_SIZE + sketch->entries_count;
}

size_t gf_sketch_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    const struct gf_sketch *sketch = value;
    size_t size = sketch->kind->size;

    (void)samples;
    (void)pace;
    for (uint32_t i = 0; i < sketch->tables_count; i++)
        size += sizeof(struct gf_cells) + gf_cells_memory(&sketch->tables[i]);
    return sketch->kind->entries_memory ? size + sketch->kind->entries_memory(sketch) : size;
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void cells_save(struct gf_saver *saver, uint64_t table, uint64_t offset,
                       struct gf_bytes bytes)
{
    gf_save_u64(saver, OP_CELLS);
    gf_save_u64(saver, table);
    gf_save_u64(saver, offset);
    gf_save_bytes(saver, bytes);
}

static void entry_save(const struct gf_sketch *sketch, uint32_t index, struct gf_saver *saver)
{
    gf_save_u64(saver, OP_ENTRY);
    gf_save_u64(saver, index);
    sketch->kind->save_entry(sketch, index, saver);
}

static void window_trim(const char *window, uint8_t width, size_t *begin, size_t *end)
{
    static const char zeroes[SMALL_WINDOW_SIZE];

    if (memcmp(window, zeroes, *end) == 0)
        *end = 0;
    while (*end > 0 && window[*end - 1] == 0)
        --*end;
    while (*begin < *end && window[*begin] == 0)
        ++*begin;
    *begin -= *begin % width;
    *end += (width - *end % width) % width;
}

/* Saves the window at the cursor, and moves that on. Returns how many bytes it has passed. */
static size_t window_save(const struct gf_cells *cells, uint64_t cursor[2], struct gf_saver *saver)
{
    uint64_t all = gf_cells_size(cells);
    size_t full = all > GF_CELLS_SMALL_SIZE ? LARGE_WINDOW_SIZE : SMALL_WINDOW_SIZE;
    uint64_t offset = (cursor[OFFSET] < all ? cursor[OFFSET] : all - 1) / full * full;
    size_t size = all - offset < full ? all - offset : full;
    size_t begin = 0, end = size;
    char window[LARGE_WINDOW_SIZE];

    if (offset == 0) {
        gf_save_u64(saver, OP_TABLE);
        gf_save_u64(saver, cells->count);
        gf_save_u64(saver, cells->width);
    }
    gf_cells_read(cells, offset, size, window);
    if (full == SMALL_WINDOW_SIZE)
        window_trim(window, cells->width, &begin, &end);
    if (begin < end)
        cells_save(saver, cursor[TABLE], offset + begin,
                   (struct gf_bytes){window + begin, end - begin});
    else
        gf_pace_step(saver->pace, 1);
    cursor[OFFSET] = (offset + size) % all;
    cursor[TABLE] += cursor[OFFSET] == 0;
    return size;
}

/* Saves what comes next, about `size` bytes. Returns whether that was the end. */
static bool operations_save(const struct gf_sketch *sketch, uint64_t cursor[2],
                            struct gf_saver *saver, size_t size)
{
    size_t passed = 0, before;

    while (cursor[TABLE] < sketch->tables_count) {
        if (passed >= size)
            return false;
        passed += window_save(&sketch->tables[cursor[TABLE]], cursor, saver);
    }
    for (; cursor[OFFSET] < sketch->entries_count; cursor[OFFSET]++) {
        if (passed >= size)
            return false;
        before = gf_chain_size(saver->chain);
        entry_save(sketch, (uint32_t)cursor[OFFSET], saver);
        passed += gf_chain_size(saver->chain) - before;
    }
    return true;
}

static bool piece_save(const struct gf_sketch *sketch, uint64_t cursor[2], struct gf_saver *saver,
                       size_t size)
{
    bool is_last = operations_save(sketch, cursor, saver, size);

    gf_save_u64(saver, GF_PIECE_END);
    if (is_last)
        sketch->kind->save_rest(sketch, saver);
    return is_last;
}

bool gf_sketch_piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                          size_t end)
{
    return piece_save(value->pointer, gf_tap_cursor(tap), saver, end - gf_chain_size(saver->chain));
}

void gf_sketch_save(const struct gf_object *object, struct gf_saver *saver)
{
    (void)piece_save(gf_object_pointer(object), (uint64_t[2]){0}, saver, SIZE_MAX);
}

/* ---- patches --------------------------------------------------------------------------------- */

void gf_sketch_attach(void *sketch, struct gf_tap *tap)
{
    ((struct gf_sketch *)sketch)->tap = tap;
}

/* Only what is before the cursor: the draft must have zeroes behind it. */
static void cells_tell(struct gf_sketch *sketch, uint32_t table, uint64_t offset,
                       struct gf_bytes bytes)
{
    const uint64_t *cursor = gf_tap_cursor(sketch->tap);
    struct gf_saver *saver;

    if (table > cursor[TABLE] || (table == cursor[TABLE] && offset >= cursor[OFFSET]))
        return;
    if (table == cursor[TABLE])
        bytes = gf_text_head(bytes, cursor[OFFSET] - offset);
    saver = gf_tap_patch(sketch->tap, bytes.size);
    if (saver)
        cells_save(saver, table, offset, bytes);
}

void gf_sketch_set(struct gf_sketch *sketch, uint32_t table, uint32_t index, uint64_t value)
{
    struct gf_cells *cells = &sketch->tables[table];

    gf_cells_set(cells, index, value);
    if (GF_UNLIKELY(sketch->tap != NULL))
        cells_tell(sketch, table, (uint64_t)index * cells->width,
                   (struct gf_bytes){(const char *)&value, cells->width});
}

bool gf_sketch_write(struct gf_sketch *sketch, uint32_t table, uint64_t offset,
                     struct gf_bytes bytes)
{
    if (!gf_cells_write(&sketch->tables[table], offset, bytes))
        return false;
    if (sketch->tap)
        cells_tell(sketch, table, offset, bytes);
    return true;
}

void gf_sketch_tell_entry(struct gf_sketch *sketch, uint32_t index, size_t size)
{
    const uint64_t *cursor = sketch->tap ? gf_tap_cursor(sketch->tap) : NULL;
    struct gf_saver *saver;

    if (!cursor || cursor[TABLE] < sketch->tables_count || index >= cursor[OFFSET])
        return;
    saver = gf_tap_patch(sketch->tap, size);
    if (saver)
        entry_save(sketch, index, saver);
}

void gf_sketch_tell_entries(struct gf_sketch *sketch, size_t size)
{
    if (sketch->tap && gf_tap_cursor(sketch->tap)[OFFSET] > sketch->entries_count)
        gf_tap_cursor(sketch->tap)[OFFSET] = sketch->entries_count;
    for (uint32_t i = 0; sketch->tap && i < sketch->entries_count; i++)
        gf_sketch_tell_entry(sketch, i, size);
}

void gf_sketch_lose_tap(struct gf_sketch *sketch)
{
    if (sketch->tap)
        (void)gf_tap_patch(sketch->tap, LOSING_SIZE);
}

/* ---- loading --------------------------------------------------------------------------------- */

/* `large_left` is how many bytes the large tables may still have. */
static bool table_load(struct gf_sketch *draft, struct gf_loader *loader, uint64_t *large_left)
{
    uint64_t count = gf_load_u64(loader), width = gf_load_u64(loader), size;

    if (__builtin_mul_overflow(count, width, &size) ||
        (size > GF_CELLS_SMALL_SIZE && __builtin_sub_overflow(*large_left, size, large_left)))
        return false;
    return gf_sketch_table_add(draft, count, width, loader->pace);
}

static bool cells_load(struct gf_sketch *draft, struct gf_loader *loader)
{
    uint64_t table = gf_load_u64(loader), offset = gf_load_u64(loader);
    struct gf_bytes bytes = gf_load_bytes(loader);

    gf_pace_step(loader->pace, 1 + (uint32_t)(bytes.size / GF_PACE_STEP_SIZE));
    return table < draft->tables_count && bytes.size <= GF_CELLS_SMALL_SIZE &&
           gf_cells_hold(&draft->tables[table], offset, bytes.size) &&
           gf_cells_write(&draft->tables[table], offset, bytes);
}

static bool operation_load(struct gf_sketch *draft, uint64_t operation, struct gf_loader *loader,
                           uint64_t *large_left)
{
    uint64_t index;

    if (operation == OP_TABLE)
        return table_load(draft, loader, large_left);
    if (operation == OP_CELLS)
        return cells_load(draft, loader);
    index = gf_load_u64(loader);
    return operation == OP_ENTRY && draft->kind->load_entry && index <= draft->entries_count &&
           draft->kind->load_entry(draft, (uint32_t)index, loader);
}

bool gf_sketch_piece_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    return operation_load(draft->pointer, operation, loader, &(uint64_t){GF_SKETCH_SIZE_MAX});
}

bool gf_sketch_piece_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_sketch *sketch = draft->pointer;

    return sketch->kind->load_rest(sketch, loader);
}

static bool piece_load(struct gf_sketch *draft, struct gf_loader *loader, bool is_last,
                       uint64_t large_left)
{
    for (uint64_t operation; (operation = gf_load_u64(loader)) != GF_PIECE_END;) {
        if (!operation_load(draft, operation, loader, &large_left))
            return false;
    }
    return (!is_last || draft->kind->load_rest(draft, loader)) && gf_loader_ok(loader);
}

bool gf_sketch_load(const struct gf_sketch_kind *kind, struct gf_loader *loader,
                    struct gf_value *ret_value)
{
    struct gf_sketch *draft = gf_sketch_create(kind);

    if (!piece_load(draft, loader, true, gf_loader_left(loader))) {
        gf_sketch_destroy(draft);
        return false;
    }
    *ret_value = (struct gf_value){.type = kind->type_id, .pointer = draft};
    return true;
}

/* ---- copy and digest ------------------------------------------------------------------------- */

/* Puts the next piece into `bytes`. Returns whether it is the last. */
static bool piece_next(const struct gf_sketch *sketch, uint64_t cursor[2], struct gf_buf *bytes)
{
    struct gf_chain chain = {0};
    bool is_last = piece_save(sketch, cursor, &(struct gf_saver){.chain = &chain}, PIECE_SIZE);

    bytes->size = 0;
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(bytes, gf_chunk_bytes(chunk));
    gf_chain_clear(&chain);
    return is_last;
}

void *gf_sketch_copy(const void *value, struct gf_pace *pace)
{
    const struct gf_sketch *sketch = value;
    struct gf_sketch *copy = gf_sketch_create(sketch->kind);
    uint64_t cursor[2] = {0};
    struct gf_buf bytes = {0};

    for (bool is_last = false; copy && !is_last;) {
        struct gf_loader loader = {.pace = pace};

        is_last = piece_next(sketch, cursor, &bytes);
        gf_pace_step(pace, PIECE_SIZE / GF_PACE_STEP_SIZE);
        loader.at = bytes.data;
        loader.end = bytes.data + bytes.size;
        if (!piece_load(copy, &loader, is_last, GF_SKETCH_SIZE_MAX)) {
            gf_sketch_destroy(copy);
            copy = NULL;
        }
    }
    gf_buf_deinit(&bytes);
    return copy;
}

uint64_t gf_sketch_digest(const struct gf_object *object, uint64_t seed)
{
    uint64_t cursor[2] = {0};
    struct gf_buf bytes = {0};

    for (bool is_last = false; !is_last;) {
        is_last = piece_next(gf_object_pointer(object), cursor, &bytes);
        seed = gf_hash64(bytes.data, bytes.size, seed);
    }
    gf_buf_deinit(&bytes);
    return seed;
}
