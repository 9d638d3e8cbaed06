/* The type of arrays. A saved one is its cursor, its count, and each element as the gap before it
 * and its bytes. That is the same for both forms. */
#include "modules/arrays/type.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "modules/arrays/array.h"
#include "modules/arrays/tree_pieces.h"
#include "protocol/rdb/array.h"

static const char *array_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "sliced-array";
}

static void array_free(void *tree)
{
    gf_array_tree_destroy(tree);
}

static bool array_free_slice(void *tree, uint64_t budget)
{
    return gf_array_tree_destroy_slice(tree, budget);
}

static uint64_t array_length(const void *tree)
{
    return ((const struct gf_array_tree *)tree)->count;
}

static size_t array_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    const struct gf_array_tree *tree = value;

    (void)samples;
    (void)pace;
    return gf_alloc_size(tree) + gf_id_tree_memory(&tree->blocks) + tree->size;
}

/* As gf_array_tree_put, for a tree that nobody else sees yet. It pauses within a long value. */
static bool element_add(struct gf_array_tree *tree, uint64_t index, struct gf_bytes text,
                        struct gf_pace *pace)
{
    struct gf_packed_far *far;

    gf_pace_step(pace, 1);
    if (text.size <= GF_ARRAY_BLOCK_SIZE_MAX)
        return gf_array_tree_put(tree, index, text);
    far = gf_alloc_try(GF_MEMORY_DATA, sizeof(*far) + text.size);
    if (!far)
        return false;
    far->size = text.size;
    gf_pace_copy(pace, far->data, text);
    if (gf_array_tree_put_far(tree, index, far))
        return true;
    gf_free(GF_MEMORY_DATA, far);
    return false;
}

static void tree_discard(struct gf_array_tree *tree, struct gf_pace *pace)
{
    while (!gf_array_tree_destroy_slice(tree, GF_ARRAY_BLOCK_COUNT_MAX))
        gf_pace_step(pace, GF_ARRAY_BLOCK_COUNT_MAX);
}

static void *array_copy(const void *value, struct gf_pace *pace)
{
    const struct gf_array array = {.tree = (struct gf_array_tree *)value};
    struct gf_array_tree *copy = gf_array_tree_create();
    struct gf_array_walk walk;
    struct gf_array_element element;
    char room[GF_PACKED_TEXT_MAX];

    copy->cursor = array.tree->cursor;
    gf_array_walk_init(&walk, &array, GF_ARRAY_ALL);
    while (gf_array_walk_next(&walk, &element)) {
        if (!element_add(copy, element.index, gf_packed_text(&element.value, room), pace)) {
            tree_discard(copy, pace);
            return NULL;
        }
    }
    return copy;
}

static uint64_t array_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_array array = gf_array_of(object);
    uint64_t digest = gf_hash64(&array.cursor, sizeof(array.cursor), seed);
    struct gf_array_walk walk;
    struct gf_array_element element;
    char room[GF_PACKED_TEXT_MAX];

    gf_array_walk_init(&walk, &array, GF_ARRAY_ALL);
    while (gf_array_walk_next(&walk, &element)) {
        struct gf_bytes text = gf_packed_text(&element.value, room);

        digest = gf_hash64(&element.index, sizeof(element.index), digest);
        digest = gf_hash64(text.data, text.size, digest);
    }
    return digest;
}

static void array_save(const struct gf_object *object, struct gf_saver *saver)
{
    const struct gf_array array = gf_array_of(object);
    struct gf_array_walk walk;
    struct gf_array_element element;
    char room[GF_PACKED_TEXT_MAX];

    gf_save_u64(saver, array.cursor);
    gf_save_u64(saver, gf_array_count(&array));
    gf_array_walk_init(&walk, &array, GF_ARRAY_ALL);
    for (uint64_t end = 0; gf_array_walk_next(&walk, &element); end = element.index + 1) {
        gf_save_u64(saver, element.index - end);
        gf_save_bytes(saver, gf_packed_text(&element.value, room));
    }
}

static bool elements_load(struct gf_array_tree *tree, struct gf_loader *loader)
{
    uint64_t count = gf_load_count(loader, 2); /* a gap and a size */

    for (uint64_t end = 0; tree->count < count;) {
        uint64_t index = end + gf_load_u64(loader);
        struct gf_bytes text = gf_load_bytes(loader);

        if (!gf_loader_ok(loader) || index < end || index > GF_ARRAY_INDEX_MAX ||
            !element_add(tree, index, text, loader->pace))
            return false;
        end = index + 1;
    }
    return count > 0;
}

static bool array_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_array_tree *tree = gf_array_tree_create();

    tree->cursor = gf_load_u64(loader);
    if (!elements_load(tree, loader)) {
        tree_discard(tree, loader->pace);
        return false;
    }
    *ret_value = gf_array_value_of(tree);
    return true;
}

/* ---- Redis's format -------------------------------------------------------------------------- */

uint32_t gf_array_rdb_write(const struct gf_object *object, struct gf_chain *chain,
                            struct gf_pace *pace)
{
    const struct gf_array array = gf_array_of(object);
    struct gf_array_walk walk;
    struct gf_array_element element;
    char room[GF_PACKED_TEXT_MAX];

    gf_rdb_array_write_head(chain, gf_array_count(&array), array.cursor);
    gf_array_walk_init(&walk, &array, GF_ARRAY_ALL);
    while (gf_array_walk_next(&walk, &element))
        gf_rdb_array_write(chain, element.index, gf_packed_text(&element.value, room), pace);
    return GF_RDB_VERSION_ARRAY;
}

struct build {
    struct gf_array_tree *tree;
    struct gf_rdb_cursor *cursor;
};

static void rdb_element_add(void *context, const struct gf_rdb_element *element)
{
    struct build *build = context;

    if (!element_add(build->tree, element->iterator, element->text, build->cursor->pace))
        gf_rdb_fail(build->cursor, "no memory");
}

struct gf_value gf_array_rdb_read(struct gf_rdb_reader *reader)
{
    struct build build = {.tree = gf_array_tree_create(), .cursor = &reader->cursor};

    build.tree->cursor = gf_rdb_array_read(reader, rdb_element_add, &build);
    if (!gf_rdb_ok(&reader->cursor))
        return (struct gf_value){.type = GF_TYPE_ARRAY, .pointer = build.tree};
    return gf_array_value_of(build.tree);
}

static const struct gf_type array_type = {
    .name = "array",
    .id = GF_TYPE_ARRAY,
    .encoding_name = array_encoding_name,
    .free = array_free,
    .free_slice = array_free_slice,
    .length = array_length,
    .memory = array_memory,
    .copy = array_copy,
    .digest = array_digest,
    .save = array_save,
    .load = array_load,
};

const struct gf_module gf_arrays_module = {
    .abi = GF_MODULE_ABI,
    .name = "arrays",
    .type = &array_type,
    .pieces = &gf_array_pieces,
};
