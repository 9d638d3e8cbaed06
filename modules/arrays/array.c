/* The two forms of an array, and the ways between them. See array.h. */
#include "modules/arrays/array.h"

#include "core/alloc.h"

#define CURSOR_MARK 0xfeu /* begins neither a value nor a gap */
#define CURSOR_SIZE_MAX (1 + GF_ARRAY_GAP_SIZE_MAX)
#define SMALL_SIZE_MAX (GF_ARRAY_BLOCK_SIZE_MAX + CURSOR_SIZE_MAX)

/* ---- reading --------------------------------------------------------------------------------- */

static void small_read(struct gf_array *array, struct gf_bytes bytes)
{
    const char *at = bytes.data, *end = at + bytes.size;
    uint64_t index = 0;
    uint32_t count = 0;

    for (; at < end && (uint8_t)*at != CURSOR_MARK; index++, count++)
        at = gf_packed_next(gf_array_gap_read(at, &index));
    array->small = (struct gf_array_block){.end = index,
                                           .data = (char *)bytes.data,
                                           .size = (uint32_t)(at - bytes.data),
                                           .count = count};
    if (at < end)
        gf_array_gap_read(at + 1, &array->cursor);
}

struct gf_array gf_array_of(const struct gf_object *object)
{
    struct gf_array array = {.object = (struct gf_object *)object};

    if (object && (object->flags & GF_OBJECT_POINTER)) {
        array.tree = gf_object_pointer(object);
        array.cursor = array.tree->cursor;
    } else if (object) {
        small_read(&array, gf_object_bytes(object));
    }
    return array;
}

uint64_t gf_array_length(const struct gf_array *array)
{
    const struct gf_array_block *last =
        array->tree ? gf_id_tree_last(&array->tree->blocks) : &array->small;

    return last ? last->end : 0;
}

uint64_t gf_array_steps(const struct gf_array *array, uint64_t count)
{
    uint64_t all = gf_array_count(array);
    uint64_t size = array->tree ? array->tree->size : array->small.size;

    return all == 0 ? 0 : (count < all ? count : all) * (1 + size / all / GF_PACE_STEP_SIZE);
}

bool gf_array_find(const struct gf_array *array, uint64_t index, struct gf_packed_view *ret_value)
{
    const struct gf_array_block *block = &array->small;
    struct gf_array_spot spot;

    if (array->tree)
        block = gf_id_cursor_at(&array->tree->blocks, gf_array_tree_seek(array->tree, index));
    if (!block)
        return false;
    spot = gf_array_block_seek(block, index);
    if (spot.index != index)
        return false;
    gf_packed_read(block->data + spot.value_at, ret_value);
    return true;
}

/* ---- walking --------------------------------------------------------------------------------- */

static void places_note(struct gf_array_walk *walk, const struct gf_array_block *block)
{
    const char *at = block->data;
    uint64_t index = block->id.ms;

    walk->count = walk->done = 0;
    for (uint32_t left = block->count; left > 0; left--, index++) {
        at = gf_array_gap_read(at, &index);
        if (index > walk->range.last)
            break;
        walk->places[walk->count].index = index;
        walk->places[walk->count].value = at;
        walk->count += index >= walk->range.first;
        at = gf_packed_next(at);
    }
}

void gf_array_walk_init(struct gf_array_walk *walk, const struct gf_array *array,
                        struct gf_array_range range)
{
    const struct gf_array_tree *tree = array->tree;

    walk->tree = tree;
    walk->range = gf_array_range_ascending(range);
    walk->is_backward = range.first > range.last;
    walk->count = walk->done = 0;
    if (!tree)
        places_note(walk, &array->small);
    else if (walk->is_backward)
        walk->next_block = gf_id_tree_seek_back(&tree->blocks, (struct gf_id){.ms = range.first});
    else
        walk->next_block = gf_array_tree_seek(tree, range.first);
}

static bool walk_enters_block(struct gf_array_walk *walk)
{
    const struct gf_array_block *block =
        walk->tree ? gf_id_cursor_at(&walk->tree->blocks, walk->next_block) : NULL;

    if (!block || block->id.ms > walk->range.last || block->end <= walk->range.first)
        return false;
    places_note(walk, block);
    (walk->is_backward ? gf_id_cursor_previous : gf_id_cursor_next)(&walk->next_block);
    return true;
}

bool gf_array_walk_next(struct gf_array_walk *walk, struct gf_array_element *ret_element)
{
    uint32_t place;

    while (walk->done == walk->count) {
        if (!walk_enters_block(walk))
            return false;
    }
    place = walk->is_backward ? walk->count - 1 - walk->done : walk->done;
    walk->done++;
    ret_element->index = walk->places[place].index;
    gf_packed_read(walk->places[place].value, &ret_element->value);
    return true;
}

/* ---- changing -------------------------------------------------------------------------------- */

static struct gf_block small_bytes(const struct gf_array *array)
{
    return gf_block_of(array->place.keyspace, array->place.hash, array->object);
}

bool gf_array_enlarge(struct gf_array *array)
{
    struct gf_array_walk walk;
    struct gf_array_element element;
    char text[GF_PACKED_TEXT_MAX];

    if (array->tree)
        return true;
    gf_array_walk_init(&walk, array, GF_ARRAY_ALL);
    array->tree = gf_array_tree_create();
    while (gf_array_walk_next(&walk, &element)) {
        if (!gf_array_tree_put(array->tree, element.index, gf_packed_text(&element.value, text))) {
            gf_array_tree_destroy(array->tree);
            array->tree = NULL;
            return false;
        }
    }
    return true;
}

bool gf_array_put(struct gf_array *array, uint64_t index, struct gf_bytes text)
{
    if (!array->tree && array->object && text.size <= GF_ARRAY_BLOCK_SIZE_MAX) {
        struct gf_packed_draft draft;
        struct gf_array_change change = {index, &draft, gf_array_block_seek(&array->small, index)};

        gf_packed_draft(text, &draft);
        if (gf_array_block_has_room(&array->small, &change)) {
            struct gf_block bytes = small_bytes(array);
            bool is_done = gf_array_block_put(&array->small, &bytes, &change);

            array->object = bytes.object;
            return is_done;
        }
    }
    return gf_array_enlarge(array) && gf_array_tree_put(array->tree, index, text);
}

void gf_array_remove(struct gf_array *array, struct gf_array_range range, struct gf_pace *pace)
{
    struct gf_array_spot first, stop;
    struct gf_block bytes;

    if (array->tree) {
        gf_array_tree_remove(array->tree, range, pace);
        return;
    }
    first = gf_array_block_seek(&array->small, range.first);
    stop = gf_array_block_seek(&array->small, range.last + 1);
    if (first.rank == stop.rank)
        return;
    bytes = small_bytes(array);
    gf_array_block_cut(&array->small, &bytes, first, stop);
    array->object = bytes.object;
}

/* ---- storing --------------------------------------------------------------------------------- */

static size_t cursor_write(char *at, uint64_t cursor)
{
    *at = (char)CURSOR_MARK;
    return cursor == 0 ? 0 : 1 + gf_array_gap_write(at + 1, cursor);
}

static bool small_store(struct gf_array *array)
{
    struct gf_block bytes = small_bytes(array);
    char cursor[CURSOR_SIZE_MAX];
    size_t size = cursor_write(cursor, array->cursor);
    char *at = gf_block_splice(&bytes, array->small.size, bytes.size - array->small.size, size);

    array->object = bytes.object;
    if (at)
        memcpy(at, cursor, size);
    return at != NULL;
}

/* Writes the small form, of SMALL_SIZE_MAX bytes at most. Returns its size; 0: it does not fit. */
static size_t small_write(struct gf_array_tree *tree, char *small)
{
    struct gf_array_walk walk;
    struct gf_array_element element;
    uint64_t end = 0;
    size_t size = 0;

    if (tree->count > GF_ARRAY_BLOCK_COUNT_MAX)
        return 0;
    gf_array_walk_init(&walk, &(struct gf_array){.tree = tree}, GF_ARRAY_ALL);
    for (; gf_array_walk_next(&walk, &element); end = element.index + 1) {
        struct gf_packed_draft draft = gf_packed_draft_of(&element.value);

        size += gf_array_gap_write(small + size, element.index - end);
        if (size + gf_packed_draft_size(&draft) > GF_ARRAY_BLOCK_SIZE_MAX)
            return 0;
        size = (size_t)(gf_packed_write(small + size, &draft) - small);
    }
    return size + cursor_write(small + size, tree->cursor);
}

struct gf_value gf_array_value_of(struct gf_array_tree *tree)
{
    char small[SMALL_SIZE_MAX];
    size_t size = small_write(tree, small);

    if (size == 0)
        return (struct gf_value){.type = GF_TYPE_ARRAY, .pointer = tree};
    gf_array_tree_destroy(tree);
    return (struct gf_value){.type = GF_TYPE_ARRAY,
                             .bytes = {memcpy(gf_alloc(GF_MEMORY_DATA, size), small, size), size}};
}

/* A tree that has its key becomes small only at half the limits, so that it stays so a while. */
static bool tree_store(struct gf_array *array, bool has_key, uint64_t now_ms)
{
    const struct gf_place *place = &array->place;
    struct gf_array_tree *tree = array->tree;
    char small[SMALL_SIZE_MAX];
    struct gf_value value = {.type = GF_TYPE_ARRAY, .bytes.data = small};
    struct gf_object *object;

    tree->cursor = array->cursor;
    if (has_key &&
        (tree->count > GF_ARRAY_BLOCK_COUNT_MAX / 2 || tree->size > GF_ARRAY_BLOCK_SIZE_MAX / 2))
        return true;
    value.bytes.size = small_write(tree, small);
    GF_ASSERT(value.bytes.size > 0 || !has_key);
    if (value.bytes.size == 0)
        value = (struct gf_value){.type = GF_TYPE_ARRAY, .pointer = tree};

    object = gf_keyspace_put(place->keyspace, place->hash, place->key, &value,
                             array->object ? GF_KEEP_EXPIRE : 0, now_ms);
    if (!has_key && !(object && value.pointer))
        gf_keyspace_retire(place->keyspace, GF_TYPE_ARRAY, tree);
    if (object)
        array->object = object;
    return object || has_key;
}

bool gf_array_store(struct gf_array *array, uint64_t now_ms)
{
    bool has_stored_tree = array->object && (array->object->flags & GF_OBJECT_POINTER);

    if (gf_array_count(array) > 0)
        return array->tree ? tree_store(array, has_stored_tree, now_ms) : small_store(array);
    if (array->tree && !has_stored_tree)
        gf_array_tree_destroy(array->tree);
    if (array->object)
        gf_keyspace_remove(array->place.keyspace, array->place.hash, array->object);
    array->object = NULL;
    return true;
}
