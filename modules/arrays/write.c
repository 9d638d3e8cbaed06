/* The commands that change an array. One that runs out of memory half-way answers the error, and
 * the values before stay. */
#include "modules/arrays/call.h"

#define REMOVED_PER_STEP 8u

/* A command that is putting values. */
struct writing {
    struct gf_exec *x;
    struct gf_array array;
    uint64_t count_before;
    bool has_changed;
    bool lacks_memory;
};

static bool writing_begin(struct writing *writing, struct gf_exec *x, const struct gf_place *place)
{
    *writing = (struct writing){.x = x};
    if (!gf_array_open(x, place, &writing->array))
        return false;
    writing->count_before = gf_array_count(&writing->array);
    return true;
}

static bool writing_has_more(const struct writing *writing)
{
    return !writing->lacks_memory && gf_args_left(writing->x->args) > 0;
}

/* Puts the next word. Returns whether it is in. */
static bool writing_put(struct writing *writing, uint64_t index)
{
    struct gf_bytes text = gf_args_next(writing->x->args);

    writing->lacks_memory = !gf_array_put(&writing->array, index, text);
    if (writing->lacks_memory)
        return false;
    writing->has_changed = true;
    gf_exec_pause(writing->x, 1 + (uint32_t)(text.size / GF_PACE_STEP_SIZE));
    return true;
}

static void writing_end(struct writing *writing, const char *event, uint64_t answer)
{
    struct gf_exec *x = writing->x;
    struct gf_array *array = &writing->array;
    bool had_key = array->object != NULL;
    bool is_stored = gf_array_store(array, x->now_ms);

    if (writing->has_changed && (had_key || array->object))
        gf_exec_changed(x, x->db, array->place.key, GF_EVENT_ARRAY, event);
    if (had_key && !array->object)
        gf_exec_event(x, x->db, array->place.key, GF_EVENT_GENERIC, "del");
    if (is_stored && !writing->lacks_memory)
        gf_array_reply_index(x->reply, answer);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
}

/* The values that are left would not all get an index. */
static bool values_overflow(const struct gf_exec *x, uint64_t first)
{
    return first > UINT64_MAX - gf_args_left(x->args);
}

/* ---- at given indexes ------------------------------------------------------------------------ */

static void arset(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;
    uint64_t index;

    if (gf_exec_is_long(x, gf_args_left(x->args)) || !gf_array_next_index(x, &index))
        return;
    if (values_overflow(x, index)) {
        gf_array_refuse(x, "ERR array index overflow");
        return;
    }
    if (!writing_begin(&writing, x, &place))
        return;
    while (writing_has_more(&writing))
        writing_put(&writing, index++);
    writing_end(&writing, "arset", gf_array_count(&writing.array) - writing.count_before);
}

static bool words_are_pairs(struct gf_exec *x, const char *name)
{
    return gf_args_left(x->args) % 2 == 0 || gf_array_refuse_arity(x, name);
}

static void armset(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;
    uint64_t index;

    if (gf_exec_is_long(x, gf_args_left(x->args)) || !words_are_pairs(x, "armset") ||
        !gf_array_check_indexes(x, 2) || !writing_begin(&writing, x, &place))
        return;
    while (writing_has_more(&writing) && gf_array_next_index(x, &index))
        writing_put(&writing, index);
    writing_end(&writing, "armset", gf_array_count(&writing.array) - writing.count_before);
}

/* The words that are left are indexes, or else the ends of ranges. */
static void ranges_remove(struct writing *writing, bool has_ends, const char *event)
{
    struct gf_exec *x = writing->x;
    struct gf_array *array = &writing->array;
    struct gf_array_range range;

    while (gf_args_left(x->args) > 0 && gf_array_count(array) > 0) {
        gf_exec_pause(x, 1);
        gf_array_next_index(x, &range.first);
        range.last = range.first;
        if (has_ends)
            gf_array_next_index(x, &range.last);
        gf_array_remove(array, gf_array_range_ascending(range), &x->pace);
    }
    writing->has_changed = gf_array_count(array) < writing->count_before;
    if (writing->has_changed)
        writing_end(writing, event, writing->count_before - gf_array_count(array));
    else
        gf_reply_int(x->reply, 0);
}

static void ardel(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;

    if (!gf_exec_is_long(x, gf_args_left(x->args)) && gf_array_check_indexes(x, 1) &&
        writing_begin(&writing, x, &place))
        ranges_remove(&writing, false, "ardel");
}

/* At most so many elements are in the ranges that are left. */
static uint64_t ranges_count(const struct gf_exec *x, uint64_t count_max)
{
    const struct gf_bytes *words = x->args->words;
    uint64_t count = 0;

    for (uint32_t i = x->args->index; i < x->args->count; i += 2) {
        struct gf_array_range range;

        gf_array_parse_position(words[i], &range.first);
        gf_array_parse_position(words[i + 1], &range.last);
        if (gf_array_range_count(range) >= count_max - count)
            return count_max;
        count += gf_array_range_count(range);
    }
    return count;
}

static void ardelrange(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;

    if (!gf_exec_is_long(x, gf_args_left(x->args)) && words_are_pairs(x, "ardelrange") &&
        gf_array_check_indexes(x, 1) && writing_begin(&writing, x, &place) &&
        !gf_exec_is_long(x, ranges_count(x, writing.count_before) / REMOVED_PER_STEP))
        ranges_remove(&writing, true, "ardelrange");
}

/* ---- at the cursor --------------------------------------------------------------------------- */

static void arseek(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;
    uint64_t cursor;

    if (!gf_array_parse_position(gf_args_next(x->args), &cursor)) {
        gf_array_refuse(x, GF_ARRAY_BAD_INDEX);
        return;
    }
    if (!writing_begin(&writing, x, &place))
        return;
    writing.array.cursor = cursor;
    writing.has_changed = writing.array.object != NULL;
    writing_end(&writing, "arseek", writing.has_changed);
}

static void arinsert(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;
    uint64_t *cursor = &writing.array.cursor;

    if (gf_exec_is_long(x, gf_args_left(x->args)) || !writing_begin(&writing, x, &place))
        return;
    if (values_overflow(x, *cursor)) {
        gf_array_refuse(x, "ERR insert index overflow");
        return;
    }
    while (writing_has_more(&writing) && writing_put(&writing, *cursor))
        ++*cursor;
    writing_end(&writing, "arinsert", *cursor - 1);
}

/* The ring is too long for this size, or it has wrapped around at a smaller one. */
static bool ring_has_other_size(const struct gf_array *array, uint64_t size)
{
    uint64_t length = gf_array_length(array);

    return size < length || (size > length && array->cursor > 0 && array->cursor < length);
}

/* How many indexes are in use without a gap, from `last` downward; at most `count_max`. */
static uint64_t neighbours_count(struct writing *writing, uint64_t last, uint64_t count_max)
{
    struct gf_array_walk walk;
    struct gf_array_element element;
    uint64_t count = 0;

    gf_array_walk_init(&walk, &writing->array, (struct gf_array_range){last, 0});
    for (; count < count_max && gf_array_walk_next(&walk, &element); count++) {
        if (element.index != last - count)
            break;
        gf_exec_pause(writing->x, 1);
    }
    return count;
}

/* Removes from `first` up to, but without, `end`. */
static void span_remove(struct writing *writing, uint64_t first, uint64_t end)
{
    if (first < end)
        gf_array_remove(&writing->array, (struct gf_array_range){first, end - 1},
                        &writing->x->pace);
}

/* Keeps the latest values back to the first gap, at most `size`, and moves them to index 0:
 *
 *     0        [ newer ) end                  [ older ) length     older only if newer begins at 0
 */
static void ring_resize(struct writing *writing, uint64_t size)
{
    struct gf_array *array = &writing->array;
    uint64_t length = gf_array_length(array);
    uint64_t end = array->cursor == 0 ? length : (array->cursor - 1) % length + 1;
    uint64_t kept_max = size < length ? size : length;
    uint64_t newer = neighbours_count(writing, end - 1, kept_max);
    uint64_t older = newer == end ? neighbours_count(writing, length - 1, kept_max - newer) : 0;

    writing->lacks_memory = !gf_array_enlarge(array);
    if (writing->lacks_memory)
        return;
    span_remove(writing, 0, end - newer);
    span_remove(writing, end, length - older);
    gf_array_tree_rotate(array->tree, end, &writing->x->pace);
    array->cursor = newer + older;
    writing->has_changed = true;
}

static bool ring_size_read(struct gf_exec *x, uint64_t *ret_size)
{
    int64_t size;

    if (!gf_bytes_parse_i64(gf_args_next(x->args), &size))
        return gf_array_refuse(x, "ERR invalid size");
    *ret_size = (uint64_t)size;
    return size > 0 || gf_array_refuse(x, "ERR size must be positive");
}

static void arring(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct writing writing;
    uint64_t size = 0, *cursor = &writing.array.cursor;

    if (gf_exec_is_long(x, gf_args_left(x->args)) || !ring_size_read(x, &size) ||
        !writing_begin(&writing, x, &place))
        return;
    if (ring_has_other_size(&writing.array, size)) {
        if (gf_exec_is_long(x, writing.count_before))
            return;
        ring_resize(&writing, size);
    }
    while (writing_has_more(&writing) && writing_put(&writing, *cursor % size))
        *cursor = *cursor % size + 1;
    writing_end(&writing, "arring", *cursor - 1);
}

#define UPDATE_ROW GF_ARRAY_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE
#define DELETE_ROW GF_ARRAY_ROW, .key_flags = GF_KEY_RW | GF_KEY_DELETE

/* clang-format off */
#define ARG_INDEX {.name = "index", .type = GF_ARG_INTEGER}
#define ARG_VALUES {.name = "value", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}

static const struct gf_command commands[] = {
    {
        .name = "ARSET", .run = arset, .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED,
        .arity = -4, UPDATE_ROW, .complexity = "O(log N) per value",
        .summary = "Sets values of an array from an index on; answers how many are new.",
        GF_ARGS(GF_ARRAY_ARG_KEY, ARG_INDEX, ARG_VALUES),
    },
    {
        .name = "ARMSET", .run = armset, .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED,
        .arity = -4, UPDATE_ROW, .complexity = "O(log N) per value",
        .summary = "Sets values of an array, each at its own index; answers how many are new.",
        GF_ARGS(GF_ARRAY_ARG_KEY,
                {.name = "data", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS(ARG_INDEX, {.name = "value", .type = GF_ARG_STRING})}),
    },
    {
        .name = "ARDEL", .run = ardel, .flags = GF_WRITE | GF_FAST | GF_SLICED,
        .arity = -3, DELETE_ROW, .complexity = "O(log N) per index",
        .summary = "Empties indexes of an array; answers how many had a value.",
        GF_ARGS(GF_ARRAY_ARG_KEY,
                {.name = "index", .type = GF_ARG_INTEGER, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "ARDELRANGE", .run = ardelrange, .flags = GF_WRITE | GF_SLICED,
        .arity = -4, DELETE_ROW, .complexity = "O(log N + M) per range, M = values removed",
        .summary = "Empties ranges of an array; answers how many values they had.",
        GF_ARGS(GF_ARRAY_ARG_KEY,
                {.name = "range", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS(GF_ARRAY_ARGS_RANGE)}),
    },
    {
        .name = "ARSEEK", .run = arseek, .flags = GF_WRITE | GF_FAST,
        .arity = 3, UPDATE_ROW, .complexity = "O(1)",
        .summary = "Moves the cursor of an array, at which ARINSERT and ARRING write.",
        GF_ARGS(GF_ARRAY_ARG_KEY, ARG_INDEX),
    },
    {
        .name = "ARINSERT", .run = arinsert, .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED,
        .arity = -3, UPDATE_ROW, .complexity = "O(log N) per value",
        .summary = "Sets values at the cursor of an array; answers the last index.",
        GF_ARGS(GF_ARRAY_ARG_KEY, ARG_VALUES),
    },
    {
        .name = "ARRING", .run = arring, .flags = GF_WRITE | GF_GROWS | GF_SLICED,
        .arity = -4, UPDATE_ROW, .complexity = "O(log N) per value; O(N) when the size changes",
        .summary = "Sets values at the cursor of an array, which wraps around at a size.",
        GF_ARGS(GF_ARRAY_ARG_KEY, {.name = "size", .type = GF_ARG_INTEGER}, ARG_VALUES),
    },
};
/* clang-format on */

const struct gf_module gf_array_write_module = {
    .abi = GF_MODULE_ABI,
    .name = "array_write",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
