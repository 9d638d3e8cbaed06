/* The commands that read an array by its indexes, or describe it. */
#include "modules/arrays/call.h"

#define RANGE_COUNT_MAX 1000000u /* of ARGETRANGE, which answers empty indexes as well */

/* ARINFO describes an array in Redis's terms: slices of indexes, dense beyond so many values. */
#define SLICE_SIZE 4096u
#define SPARSE_COUNT_MAX 10u

static bool next_array(struct gf_exec *x, struct gf_array *ret_array)
{
    struct gf_place place = gf_place_next(x);

    return gf_array_open(x, &place, ret_array);
}

/* ---- single values --------------------------------------------------------------------------- */

static void values_reply(struct gf_exec *x, const struct gf_array *array)
{
    struct gf_packed_view value;
    uint64_t index;

    while (gf_args_left(x->args) > 0 && gf_array_next_index(x, &index)) {
        bool is_found = gf_array_find(array, index, &value);

        if (is_found)
            gf_packed_reply(x->reply, &value);
        else
            gf_reply_null(x->reply);
        gf_exec_pause(x, is_found ? gf_packed_steps(&value) : 1);
    }
}

static void arget(struct gf_exec *x)
{
    struct gf_array array;

    if (next_array(x, &array))
        values_reply(x, &array);
}

static void armget(struct gf_exec *x)
{
    struct gf_array array;

    if (!next_array(x, &array) ||
        gf_exec_is_long(x, gf_args_left(x->args) * (1 + gf_array_steps(&array, 1))) ||
        !gf_array_check_indexes(x, 1))
        return;
    gf_reply_array(x->reply, gf_args_left(x->args));
    values_reply(x, &array);
}

/* ---- ranges ---------------------------------------------------------------------------------- */

static void nulls_reply(struct gf_exec *x, uint64_t count)
{
    for (; count > 0; count--) {
        gf_reply_null(x->reply);
        gf_exec_pause(x, 1);
    }
}

/* An answer for each index of the range, in its direction. */
static void range_reply(struct gf_exec *x, const struct gf_array *array,
                        struct gf_array_range range)
{
    struct gf_array_walk walk;
    struct gf_array_element element;
    uint64_t done = 0;

    gf_array_walk_init(&walk, array, range);
    while (gf_array_walk_next(&walk, &element)) {
        uint64_t count = gf_array_range_count((struct gf_array_range){range.first, element.index});

        nulls_reply(x, count - 1 - done);
        gf_packed_reply(x->reply, &element.value);
        gf_exec_pause(x, gf_packed_steps(&element.value));
        done = count;
    }
    nulls_reply(x, gf_array_range_count(range) - done);
}

static void argetrange(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_array_range range;
    struct gf_array array;
    uint64_t count;

    if (!gf_array_next_range(x, &range) || !gf_array_open(x, &place, &array))
        return;
    count = gf_array_range_count(range);
    if (count > RANGE_COUNT_MAX) {
        gf_array_refuse(x, "ERR range exceeds maximum of 1000000 items");
    } else if (!gf_exec_is_long(x, count + gf_array_steps(&array, count))) {
        gf_reply_array(x->reply, count);
        range_reply(x, &array, range);
    }
}

/* The `count` indexes before `end`. */
static void span_reply(struct gf_exec *x, const struct gf_array *array, uint64_t end,
                       uint64_t count, bool is_reversed)
{
    struct gf_array_range backward = {end - 1, end - count};

    if (count > 0)
        range_reply(x, array, is_reversed ? backward : gf_array_range_ascending(backward));
}

/* The indexes before the cursor; before 0 come the highest ones. */
static void latest_reply(struct gf_exec *x, const struct gf_array *array, uint64_t count,
                         bool is_reversed)
{
    uint64_t newer = count < array->cursor ? count : array->cursor;

    gf_reply_array(x->reply, count);
    if (is_reversed)
        span_reply(x, array, array->cursor, newer, true);
    span_reply(x, array, gf_array_length(array), count - newer, is_reversed);
    if (!is_reversed)
        span_reply(x, array, array->cursor, newer, false);
}

static void arlastitems(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_array array;
    int64_t count;

    if (!gf_bytes_parse_i64(gf_args_next(x->args), &count)) {
        gf_array_refuse(x, "ERR invalid COUNT");
    } else if (count <= 0) {
        gf_reply_array(x->reply, 0);
    } else if (gf_args_left(x->args) > 1) {
        gf_array_refuse_arity(x, "arlastitems");
    } else {
        bool is_reversed = gf_args_skip_if(x->args, "REV");

        if (!gf_args_finish(x->args, x->reply) || !gf_array_open(x, &place, &array))
            return;
        if ((uint64_t)count > gf_array_count(&array))
            count = (int64_t)gf_array_count(&array);
        if (!gf_exec_is_long(x, gf_array_steps(&array, (uint64_t)count)))
            latest_reply(x, &array, (uint64_t)count, is_reversed);
    }
}

static bool scan_limit_read(struct gf_exec *x, uint64_t *limit)
{
    if (gf_args_left(x->args) == 0)
        return true;
    if (gf_args_left(x->args) != 2)
        return gf_array_refuse_arity(x, "arscan");
    return gf_args_skip_if(x->args, "LIMIT") ? gf_array_next_limit(x, limit)
                                             : gf_args_finish(x->args, x->reply);
}

static void arscan(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_array_range range;
    struct gf_array array;
    struct gf_array_walk walk;
    struct gf_array_element element;
    struct gf_reply_open open;
    uint64_t limit = UINT64_MAX, count = 0;

    if (!gf_array_next_range(x, &range) || !scan_limit_read(x, &limit) ||
        !gf_array_open(x, &place, &array))
        return;
    if (limit > gf_array_range_count(range))
        limit = gf_array_range_count(range);
    if (gf_exec_is_long(x, gf_array_steps(&array, limit)))
        return;

    open = gf_reply_array_open(x->reply);
    gf_array_walk_init(&walk, &array, range);
    for (; count < limit && gf_array_walk_next(&walk, &element); count++) {
        gf_array_reply_element(x->reply, &element);
        gf_exec_pause(x, gf_packed_steps(&element.value));
    }
    gf_reply_close(x->reply, open, count);
}

/* ---- the array as a whole -------------------------------------------------------------------- */

static void arcount(struct gf_exec *x)
{
    struct gf_array array;

    if (next_array(x, &array))
        gf_array_reply_index(x->reply, gf_array_count(&array));
}

static void arlen(struct gf_exec *x)
{
    struct gf_array array;

    if (next_array(x, &array))
        gf_array_reply_index(x->reply, gf_array_length(&array));
}

static void arnext(struct gf_exec *x)
{
    struct gf_array array;

    if (!next_array(x, &array))
        return;
    if (array.cursor == UINT64_MAX)
        gf_reply_null(x->reply);
    else
        gf_array_reply_index(x->reply, array.cursor);
}

/* Slices of one kind. */
struct slices {
    uint64_t count;
    uint64_t values;
    uint64_t width; /* indexes from the first value of each to its last */
};

static void slices_count(struct gf_exec *x, const struct gf_array *array, struct slices *dense,
                         struct slices *sparse)
{
    struct gf_array_walk walk;
    struct gf_array_element element;

    gf_array_walk_init(&walk, array, GF_ARRAY_ALL);
    for (bool has_more = gf_array_walk_next(&walk, &element); has_more;) {
        struct gf_array_range used = {element.index, element.index};
        struct slices *kind;
        uint32_t values = 0;

        for (; has_more && element.index / SLICE_SIZE == used.first / SLICE_SIZE; values++) {
            used.last = element.index;
            has_more = gf_array_walk_next(&walk, &element);
        }
        kind = values > SPARSE_COUNT_MAX ? dense : sparse;
        kind->count++;
        kind->values += values;
        kind->width += gf_array_range_count(used);
        gf_exec_pause(x, values);
    }
}

static void number_reply(struct gf_reply *reply, const char *name, uint64_t number)
{
    gf_reply_bulk_text(reply, name);
    gf_array_reply_index(reply, number);
}

static void ratio_reply(struct gf_reply *reply, const char *name, uint64_t part, uint64_t whole)
{
    gf_reply_bulk_text(reply, name);
    gf_reply_double(reply, whole > 0 ? (double)part / (double)whole : 0);
}

static void info_reply(struct gf_exec *x, const struct gf_array *array, bool is_full)
{
    struct gf_reply *reply = x->reply;
    struct slices dense = {0}, sparse = {0};

    slices_count(x, array, &dense, &sparse);
    gf_reply_map(reply, is_full ? 12 : 7);
    number_reply(reply, "count", gf_array_count(array));
    number_reply(reply, "len", gf_array_length(array));
    number_reply(reply, "next-insert-index", array->cursor == UINT64_MAX ? 0 : array->cursor);
    number_reply(reply, "slices", dense.count + sparse.count);
    number_reply(reply, "directory-size", dense.count + sparse.count);
    number_reply(reply, "super-dir-entries", 0);
    number_reply(reply, "slice-size", SLICE_SIZE);
    if (!is_full)
        return;
    number_reply(reply, "dense-slices", dense.count);
    number_reply(reply, "sparse-slices", sparse.count);
    ratio_reply(reply, "avg-dense-size", dense.width, dense.count);
    ratio_reply(reply, "avg-dense-fill", dense.values, dense.width);
    ratio_reply(reply, "avg-sparse-size", sparse.values, sparse.count);
}

static void arinfo(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    bool is_full = gf_args_skip_if(x->args, "FULL");
    struct gf_array array;

    if (!gf_args_finish(x->args, x->reply) || !gf_array_open(x, &place, &array))
        return;
    if (!array.object)
        gf_array_refuse(x, "ERR no such key");
    else if (!gf_exec_is_long(x, gf_array_count(&array)))
        info_reply(x, &array, is_full);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "ARGET", .run = arget, .flags = GF_READ | GF_FAST,
        .arity = 3, GF_ARRAY_READ_ROW, .complexity = "O(log N)",
        .summary = "The value at an index of an array.",
        GF_ARGS(GF_ARRAY_ARG_KEY, {.name = "index", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "ARMGET", .run = armget, .flags = GF_READ | GF_FAST | GF_SLICED,
        .arity = -3, GF_ARRAY_READ_ROW, .complexity = "O(log N) per index",
        .summary = "The values at several indexes of an array.",
        GF_ARGS(GF_ARRAY_ARG_KEY,
                {.name = "index", .type = GF_ARG_INTEGER, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "ARGETRANGE", .run = argetrange, .flags = GF_READ | GF_SLICED,
        .arity = 4, GF_ARRAY_READ_ROW, .complexity = "O(log N + M), M = indexes in the range",
        .summary = "A value or a null for each index in a range of an array.",
        GF_ARGS(GF_ARRAY_ARG_KEY, GF_ARRAY_ARGS_RANGE),
    },
    {
        .name = "ARLASTITEMS", .run = arlastitems, .flags = GF_READ | GF_SLICED,
        .arity = -3, GF_ARRAY_READ_ROW, .complexity = "O(log N + M), M = count",
        .summary = "The values before the cursor of an array, which were inserted last.",
        GF_ARGS(GF_ARRAY_ARG_KEY, {.name = "count", .type = GF_ARG_INTEGER},
                {.name = "rev", .type = GF_ARG_TOKEN, .flags = GF_ARG_OPTIONAL, .token = "REV"}),
    },
    {
        .name = "ARSCAN", .run = arscan, .flags = GF_READ | GF_SLICED,
        .arity = -4, GF_ARRAY_READ_ROW, .complexity = "O(log N + M), M = values answered",
        .summary = "The indexes in use in a range of an array, with their values.",
        GF_ARGS(GF_ARRAY_ARG_KEY, GF_ARRAY_ARGS_RANGE,
                {.name = "limit", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL,
                 .token = "LIMIT"}),
    },
    {
        .name = "ARCOUNT", .run = arcount, .flags = GF_READ | GF_FAST,
        .arity = 2, GF_ARRAY_READ_ROW, .complexity = "O(1)",
        .summary = "How many values an array has.",
        GF_ARGS(GF_ARRAY_ARG_KEY),
    },
    {
        .name = "ARLEN", .run = arlen, .flags = GF_READ | GF_FAST,
        .arity = 2, GF_ARRAY_READ_ROW, .complexity = "O(1)",
        .summary = "The highest index in use in an array, plus 1.",
        GF_ARGS(GF_ARRAY_ARG_KEY),
    },
    {
        .name = "ARNEXT", .run = arnext, .flags = GF_READ | GF_FAST,
        .arity = 2, GF_ARRAY_READ_ROW, .complexity = "O(1)",
        .summary = "The cursor of an array: the index at which ARINSERT writes next.",
        GF_ARGS(GF_ARRAY_ARG_KEY),
    },
    {
        .name = "ARINFO", .run = arinfo, .flags = GF_READ | GF_SLICED,
        .arity = -2, GF_ARRAY_READ_ROW, .complexity = "O(N)",
        .summary = "The count, length and cursor of an array, and how dense it is.",
        GF_ARGS(GF_ARRAY_ARG_KEY,
                {.name = "full", .type = GF_ARG_TOKEN, .flags = GF_ARG_OPTIONAL, .token = "FULL"}),
    },
};
/* clang-format on */

const struct gf_module gf_array_read_module = {
    .abi = GF_MODULE_ABI,
    .name = "array_read",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
