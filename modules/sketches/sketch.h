/* What the four kinds of sketches share: how they are made of tables, and how they are saved.
 *
 * A sketch is saved as its tables, then its entries (a heap, or centroids), and then the rest. The
 * same code cuts pieces, and loads, copies and digests a sketch of any kind. Those bytes depend
 * only on what the sketch holds.
 */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/keyspace/type.h"
#include "modules/sketches/cells.h"

#define GF_SKETCH_TABLES_MAX 32u
#define GF_SKETCH_SIZE_MAX (UINT64_C(2) << 30) /* bytes of all tables */

/* The struct of each kind begins with this one. */
struct gf_sketch {
    const struct gf_sketch_kind *kind;
    struct gf_tap *tap;      /* borrowed; or NULL */
    struct gf_cells *tables; /* owned */
    uint32_t tables_count;
    uint32_t entries_count;
};

struct gf_sketch_kind {
    uint8_t type_id;
    size_t size;                /* of its struct */
    const char *missing, *busy; /* the errors if a key does not exist, and if it does */

    void (*save_rest)(const struct gf_sketch *sketch, struct gf_saver *saver);
    /* Also checks that the tables and entries go with the rest. */
    bool (*load_rest)(struct gf_sketch *draft, struct gf_loader *loader);

    /* The others are for a kind with entries. */
    void (*save_entry)(const struct gf_sketch *sketch, uint32_t index, struct gf_saver *saver);
    /* Replaces an entry. The index may also be entries_count, which then goes up. */
    bool (*load_entry)(struct gf_sketch *draft, uint32_t index, struct gf_loader *loader);
    size_t (*entries_memory)(const struct gf_sketch *sketch);
    /* Frees up to `budget` entries. True: nothing is left of them. */
    bool (*free_entries)(struct gf_sketch *sketch, uint64_t budget);
};

/* gf_sketch_hash_of - an item's hash, which saved sketches depend on. It may pause. */
uint64_t gf_sketch_hash_of(struct gf_bytes item, struct gf_pace *pace);

/* gf_sketch_create - the kind's struct, zeroed. */
void *gf_sketch_create(const struct gf_sketch_kind *kind);
void gf_sketch_destroy(void *sketch);

/* gf_sketch_size - bytes of all tables, as if they were dense. */
uint64_t gf_sketch_size(const struct gf_sketch *sketch);

/* gf_sketch_table_add - false: it is past a limit, or there is no memory. It may pause. */
bool gf_sketch_table_add(struct gf_sketch *sketch, uint64_t count, uint64_t width,
                         struct gf_pace *pace);

/* gf_sketch_grow - for a draft's array: a block of at least `size` bytes, which begins as `block`.
 * NULL: no memory. */
void *gf_sketch_grow(void *block, size_t size);

/* ---- changes that a tap must hear of --------------------------------------------------------- */

/* As gf_cells_set and gf_cells_write. */
void gf_sketch_set(struct gf_sketch *sketch, uint32_t table, uint32_t index, uint64_t value);
bool gf_sketch_write(struct gf_sketch *sketch, uint32_t table, uint64_t offset,
                     struct gf_bytes bytes);

/* gf_sketch_tell_entry - this entry has changed, and has about `size` bytes. */
void gf_sketch_tell_entry(struct gf_sketch *sketch, uint32_t index, size_t size);

/* gf_sketch_tell_entries - all entries of a sketch without tables have changed, and so may their
 * count. Each has about `size` bytes. A draft keeps those that are gone until load_rest. */
void gf_sketch_tell_entries(struct gf_sketch *sketch, size_t size);

/* gf_sketch_lose_tap - after a change that no patch can say. */
void gf_sketch_lose_tap(struct gf_sketch *sketch);

/* ---- the functions of the types -------------------------------------------------------------- */

const char *gf_sketch_encoding_name(const struct gf_object *object);
bool gf_sketch_free_slice(void *value, uint64_t budget);
uint64_t gf_sketch_length(const void *value);
size_t gf_sketch_memory(const void *value, uint64_t samples, struct gf_pace *pace);
void *gf_sketch_copy(const void *value, struct gf_pace *pace);
uint64_t gf_sketch_digest(const struct gf_object *object, uint64_t seed);
void gf_sketch_save(const struct gf_object *object, struct gf_saver *saver);
bool gf_sketch_load(const struct gf_sketch_kind *kind, struct gf_loader *loader,
                    struct gf_value *ret_value);

void gf_sketch_attach(void *sketch, struct gf_tap *tap);
bool gf_sketch_piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                          size_t end);
bool gf_sketch_piece_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader);
bool gf_sketch_piece_finish(struct gf_loader *loader, struct gf_value *draft);

/* clang-format off */

/* GF_SKETCH_TYPE - defines `sketch_type` and `sketch_pieces` for the module of a kind. */
#define GF_SKETCH_TYPE(kind, id_, name_)                                                           \
    static bool sketch_load(struct gf_loader *loader, struct gf_value *ret_value)                  \
    {                                                                                              \
        return gf_sketch_load(&(kind), loader, ret_value);                                         \
    }                                                                                              \
    static void *draft_create(uint64_t hash_seed)                                                  \
    {                                                                                              \
        (void)hash_seed;                                                                           \
        return gf_sketch_create(&(kind));                                                          \
    }                                                                                              \
    static const struct gf_type sketch_type = {                                                    \
        .name = (name_), .id = (id_), .encoding_name = gf_sketch_encoding_name,                    \
        .free = gf_sketch_destroy, .free_slice = gf_sketch_free_slice,                             \
        .length = gf_sketch_length, .memory = gf_sketch_memory, .copy = gf_sketch_copy,            \
        .digest = gf_sketch_digest, .save = gf_sketch_save, .load = sketch_load};                  \
    static const struct gf_piece_type sketch_pieces = {                                            \
        .attach = gf_sketch_attach, .save = gf_sketch_piece_save, .create = draft_create,          \
        .load = gf_sketch_piece_load, .finish = gf_sketch_piece_finish}

/* clang-format on */
