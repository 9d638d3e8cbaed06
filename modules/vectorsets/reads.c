/* The commands that read a set or one element: all but VSIM. */
#include "core/text.h"
#include "modules/vectors/scratch.h"
#include "modules/vectorsets/quantize.h"
#include "modules/vectorsets/request.h"
#include "protocol/reply_budget.h"

#define NAME_REPLY_SIZE_MIN 7 /* "$1\r\nx\r\n" */
#define NUMBER_STEPS 2u       /* to answer a double */

static const char *const quantization_names[] = {
    [GF_VSET_FLOATS] = "f32", [GF_VSET_BYTES] = "int8", [GF_VSET_BITS] = "bin"};

static void arity_refuse(struct gf_exec *x)
{
    gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, x->command->name, "");
}

/* About the work of answering `count` names. */
static uint64_t names_steps(const struct gf_vset *set, uint64_t count)
{
    return count * (2 + gf_vset_memory(set) / gf_vset_count(set) / GF_PACE_STEP_SIZE);
}

/* ---- the set --------------------------------------------------------------------------------- */

static void vcard(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);

    if (gf_vset_key_check(x, &key))
        gf_reply_int(x->reply, key.set ? gf_vset_count(key.set) : 0);
}

static void vdim(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);

    if (key.set)
        gf_reply_int(x->reply, key.set->shape.dim);
    else if (gf_vset_key_check(x, &key))
        gf_reply_error_text(x->reply, "ERR key does not exist");
}

static void info_reply(struct gf_reply *reply, const struct gf_vset *set)
{
    const struct {
        const char *name;
        uint64_t number;
    } rows[] = {
        {"hnsw-m", set->shape.m},
        {"vector-dim", set->shape.dim},
        {"projection-input-dim", set->shape.input_dim},
        {"size", gf_vset_count(set)},
        {"max-level", gf_points_at(set->points, gf_points_start(set->points)).level},
        {"attributes-count", set->attributes_count},
        {"vset-uid", 0},
        {"hnsw-max-node-uid", set->puts_count},
    };

    gf_reply_map(reply, 1 + GF_COUNT(rows));
    gf_reply_status(reply, GF_BYTES("quant-type"));
    gf_reply_status(reply, gf_bytes_of(quantization_names[set->shape.quantization]));
    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        gf_reply_status(reply, gf_bytes_of(rows[i].name));
        gf_reply_int(reply, (int64_t)rows[i].number);
    }
}

static void vinfo(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);

    if (key.set)
        info_reply(x->reply, key.set);
    else if (gf_vset_key_check(x, &key))
        gf_reply_null_array(x->reply);
}

/* ---- one element ----------------------------------------------------------------------------- */

static void vismember(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);

    if (gf_vset_key_check(x, &key))
        gf_reply_bool(x->reply, key.set && gf_vset_find(key.set, x->args->words[2]));
}

/* Returns the number of the command's element; or 0, and then it has answered. */
static uint32_t element_find(struct gf_exec *x, const struct gf_vset **ret_set)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    uint32_t number = key.set ? gf_vset_find(key.set, x->args->words[2]) : 0;

    if (!number && gf_vset_key_check(x, &key))
        gf_reply_null(x->reply);
    *ret_set = key.set;
    return number;
}

static void vgetattr(struct gf_exec *x)
{
    const struct gf_vset *set;
    uint32_t number = element_find(x, &set);

    if (number && gf_vset_at(set, number).attributes.size > 0)
        gf_reply_bulk(x->reply, gf_vset_at(set, number).attributes);
    else if (number)
        gf_reply_null(x->reply);
}

static void raw_reply(struct gf_reply *reply, const struct gf_vset_shape *shape,
                      struct gf_vset_vector vector)
{
    bool has_range = shape->quantization == GF_VSET_BYTES;

    gf_reply_array(reply, 3 + has_range);
    gf_reply_status(reply, gf_bytes_of(quantization_names[shape->quantization]));
    gf_reply_bulk(reply, (struct gf_bytes){vector.data, gf_vset_vector_size(shape)});
    gf_reply_double(reply, vector.norm);
    if (has_range)
        gf_reply_double(reply, vector.range);
}

static void numbers_reply(struct gf_exec *x, const struct gf_vset_shape *shape,
                          struct gf_vset_vector vector)
{
    gf_reply_array(x->reply, shape->dim);
    for (uint32_t i = 0; i < shape->dim; i++) {
        gf_reply_double(x->reply, gf_vset_number(shape, vector, i));
        gf_exec_pause(x, NUMBER_STEPS);
    }
}

static void vemb(struct gf_exec *x)
{
    const struct gf_vset *set;
    uint32_t number;

    for (uint32_t i = 3; i < x->args->count; i++) {
        if (!gf_bytes_is(x->args->words[i], "RAW")) {
            gf_reply_error_text(x->reply, "ERR invalid option");
            return;
        }
    }
    number = element_find(x, &set);
    if (number && x->args->count > 3)
        raw_reply(x->reply, &set->shape, gf_vset_at(set, number).vector);
    else if (number && !gf_exec_is_long(x, NUMBER_STEPS * set->shape.dim))
        numbers_reply(x, &set->shape, gf_vset_at(set, number).vector);
}

static void layer_reply(struct gf_exec *x, const struct gf_vset *set, uint32_t number,
                        uint32_t layer)
{
    struct gf_bytes bytes = gf_points_links(set->points, number, layer);
    const struct gf_point_link *links = (const void *)bytes.data;
    size_t count = bytes.size / sizeof(*links);
    bool with_scores = x->args->count > 3;

    if (with_scores)
        gf_reply_map(x->reply, count);
    else
        gf_reply_array(x->reply, count);
    for (size_t i = 0; i < count; i++) {
        struct gf_vset_element other = gf_vset_at(set, links[i].number);

        gf_reply_bulk(x->reply, other.name);
        if (with_scores)
            gf_vset_reply_score(
                x, gf_vset_distance(&set->shape, gf_vset_at(set, number).vector, other.vector));
    }
}

static void vlinks(struct gf_exec *x)
{
    const struct gf_vset *set;
    uint32_t number, count;

    if (x->args->count > 4 ||
        (x->args->count == 4 && !gf_bytes_is(x->args->words[3], "WITHSCORES"))) {
        arity_refuse(x);
        return;
    }
    number = element_find(x, &set);
    if (!number)
        return;
    count = gf_points_at(set->points, number).level + 1;
    gf_reply_array(x->reply, count);
    while (count-- > 0)
        layer_reply(x, set, number, count);
}

/* ---- VRANDMEMBER ----------------------------------------------------------------------------- */

static uint32_t number_draw(const struct gf_vset *set, uint64_t *seed)
{
    return 1 + (uint32_t)(gf_random_next(seed) % gf_vset_count(set));
}

static void repeated_reply(struct gf_exec *x, const struct gf_vset *set, uint64_t count)
{
    uint64_t seed = x->seed;

    gf_reply_array(x->reply, count);
    while (count-- > 0 && !gf_reply_is_cut(x->reply))
        gf_vset_reply_bytes(x, gf_vset_at(set, number_draw(set, &seed)).name);
}

/* Each element is taken with the chance that makes all choices equally likely (D. Knuth, TAOCP
 * vol. 2, algorithm S). */
static void many_reply(struct gf_exec *x, const struct gf_vset *set, uint64_t count)
{
    uint64_t seed = x->seed;

    gf_reply_array(x->reply, count);
    for (uint32_t left = gf_vset_count(set); count > 0; left--) {
        if (gf_random_next(&seed) % left < count) {
            gf_vset_reply_bytes(x, gf_vset_at(set, left).name);
            count--;
        }
        gf_exec_pause(x, 1);
    }
}

/* Draws again whenever an element comes twice. */
static void few_reply(struct gf_exec *x, const struct gf_vset *set, uint64_t count)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_vectors_seen seen = {0};
    uint64_t seed = x->seed;

    while (seen.count < count && gf_budget_is_open(&budget)) {
        gf_vectors_seen_add(&seen, number_draw(set, &seed), &budget);
        gf_exec_pause(x, 1);
    }
    if (seen.count < count) {
        many_reply(x, set, count);
    } else {
        gf_reply_array(x->reply, count);
        for (uint32_t i = 0; i < seen.capacity; i++)
            if (seen.slots[i] != 0)
                gf_vset_reply_bytes(x, gf_vset_at(set, seen.slots[i] - 1).name);
    }
    gf_vectors_seen_deinit(&seen, &budget);
}

static void drawn_reply(struct gf_exec *x, const struct gf_vset *set, int64_t asked)
{
    uint64_t count = asked < 0 ? -(uint64_t)asked : (uint64_t)asked;

    if (asked > 0 && count > gf_vset_count(set))
        count = gf_vset_count(set);
    if (asked < 0 && count > x->limits->bulk_size_max / NAME_REPLY_SIZE_MIN)
        gf_reply_error(x->reply, GF_MSG_OUT_OF_RANGE);
    else if (gf_exec_is_long(x, names_steps(set, count)))
        return;
    else if (asked < 0)
        repeated_reply(x, set, count);
    else if (count > gf_vset_count(set) / 4 || count > GF_VECTORS_SEEN_MAX)
        many_reply(x, set, count);
    else
        few_reply(x, set, count);
}

static void vrandmember(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    bool has_count = x->args->count > 2;
    uint64_t seed = x->seed;
    int64_t count = 1;

    if (x->args->count > 3)
        arity_refuse(x);
    else if (has_count && !gf_bytes_parse_i64(x->args->words[2], &count))
        gf_reply_error_text(x->reply, "ERR COUNT value is not an integer");
    else if (count != 0 && !gf_vset_key_check(x, &key))
        return;
    else if (has_count && (count == 0 || !key.set))
        gf_reply_array(x->reply, 0);
    else if (has_count)
        drawn_reply(x, key.set, count);
    else if (key.set)
        gf_reply_bulk(x->reply, gf_vset_at(key.set, number_draw(key.set, &seed)).name);
    else
        gf_reply_null(x->reply);
}

/* ---- VRANGE ---------------------------------------------------------------------------------- */

struct bound {
    char kind; /* '[', '(', '-' or '+' */
    struct gf_bytes name;
};

static bool bound_parse(struct gf_bytes word, struct bound *ret_bound)
{
    if (word.size == 0)
        return false;
    *ret_bound = (struct bound){.kind = word.data[0], .name = gf_text_skip(word, 1)};
    if (word.size == 1)
        return word.data[0] == '-' || word.data[0] == '+';
    return word.data[0] == '[' || word.data[0] == '(';
}

static bool is_behind(struct gf_bytes name, struct bound end)
{
    return end.kind != '+' && gf_bytes_compare(name, end.name) >= (end.kind == '[');
}

static void range_reply(struct gf_exec *x, const struct gf_vset *set, const struct bound bounds[2],
                        uint64_t count_max)
{
    struct gf_vset_spot spot = gf_vset_order_seek(&set->order, set->points, bounds[0].name);
    struct gf_reply_open open = gf_reply_array_open(x->reply);
    const uint32_t *number;
    uint64_t count = 0;

    for (; count < count_max && (number = gf_vset_order_at(&set->order, spot));
         gf_vset_order_next(&set->order, &spot)) {
        struct gf_bytes name = gf_vset_at(set, *number).name;

        if (is_behind(name, bounds[1]))
            break;
        if (bounds[0].kind == '(' && gf_bytes_equal(name, bounds[0].name))
            continue;
        gf_vset_reply_bytes(x, name);
        count++;
    }
    gf_reply_close(x->reply, open, count);
}

/* Returns the error, or NULL. */
static const char *range_read(const struct gf_args *args, struct bound bounds[2], int64_t *count)
{
    if (args->count == 5 && !gf_bytes_parse_i64(args->words[4], count))
        return "ERR invalid COUNT value";
    if (!bound_parse(args->words[2], &bounds[0]))
        return "ERR invalid start range format";
    if (!bound_parse(args->words[3], &bounds[1]))
        return "ERR invalid end range format";
    if (bounds[0].kind == '+' || bounds[1].kind == '-')
        return "ERR '-' can only be used as first argument, '+' only as second";
    return NULL;
}

static void vrange(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    struct bound bounds[2] = {0};
    int64_t count = -1;
    const char *error = range_read(x->args, bounds, &count);

    if (key.set && (count < 0 || count > gf_vset_count(key.set)))
        count = gf_vset_count(key.set);
    if (x->args->count > 5)
        arity_refuse(x);
    else if (error)
        gf_reply_error_text(x->reply, error);
    else if (!key.set && gf_vset_key_check(x, &key))
        gf_reply_array(x->reply, 0);
    else if (key.set && !gf_exec_is_long(x, names_steps(key.set, (uint64_t)count)))
        range_reply(x, key.set, bounds, (uint64_t)count);
}

/* clang-format off */
#define BY_NAME .complexity = "O(log N), N = elements"
#define ARG_COUNT GF_VSET_ARG_OPTION("count", GF_ARG_INTEGER, NULL)

static const struct gf_command commands[] = {
    {
        .name = "VCARD", .run = vcard, .flags = GF_READ | GF_FAST, .arity = 2,
        GF_VSET_READS, .since = "8.0.0", .complexity = "O(1)",
        .summary = "How many elements a vector set has.",
        GF_ARGS(GF_VSET_ARG_KEY),
    },
    {
        .name = "VDIM", .run = vdim, .flags = GF_READ | GF_FAST, .arity = 2,
        GF_VSET_READS, .since = "8.0.0", .complexity = "O(1)",
        .summary = "The dimension of the vectors that a set stores.",
        GF_ARGS(GF_VSET_ARG_KEY),
    },
    {
        .name = "VINFO", .run = vinfo, .flags = GF_READ | GF_FAST, .arity = 2,
        GF_VSET_READS, .since = "8.0.0", .complexity = "O(1)",
        .summary = "The settings and counts of a vector set.",
        GF_ARGS(GF_VSET_ARG_KEY),
    },
    {
        .name = "VISMEMBER", .run = vismember, .flags = GF_READ, .arity = 3,
        GF_VSET_READS, .since = "8.2.0", BY_NAME,
        .summary = "Whether a vector set has an element.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG_ELEMENT),
    },
    {
        .name = "VGETATTR", .run = vgetattr, .flags = GF_READ | GF_FAST, .arity = 3,
        GF_VSET_READS, .since = "8.0.0", BY_NAME,
        .summary = "The JSON attributes of an element.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG_ELEMENT),
    },
    {
        .name = "VEMB", .run = vemb, .flags = GF_READ | GF_FAST | GF_SLICED, .arity = -3,
        GF_VSET_READS, .since = "8.0.0", BY_NAME,
        .summary = "The vector of an element, as numbers or as it is stored.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG_ELEMENT,
                GF_VSET_ARG_OPTION("raw", GF_ARG_TOKEN, "RAW")),
    },
    {
        .name = "VLINKS", .run = vlinks, .flags = GF_READ | GF_FAST, .arity = -3,
        GF_VSET_READS, .since = "8.0.0", BY_NAME,
        .summary = "The neighbours of an element on each layer of the graph, from the highest.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG_ELEMENT,
                GF_VSET_ARG_OPTION("withscores", GF_ARG_TOKEN, "WITHSCORES")),
    },
    {
        .name = "VRANDMEMBER", .run = vrandmember, .flags = GF_READ | GF_SLICED, .arity = -2,
        GF_VSET_READS, .since = "8.0.0", .complexity = "O(M), M = elements answered",
        .tips = "nondeterministic_output",
        .summary = "Random elements of a vector set; with a negative count they may repeat.",
        GF_ARGS(GF_VSET_ARG_KEY, ARG_COUNT),
    },
    {
        .name = "VRANGE", .run = vrange, .flags = GF_READ | GF_SLICED, .arity = -4,
        GF_VSET_READS, .since = "8.4.0", .complexity = "O(log N + M), M = elements answered",
        .summary = "The elements of a vector set between two names, in their order.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG("start", GF_ARG_STRING),
                GF_VSET_ARG("end", GF_ARG_STRING), ARG_COUNT),
    },
};
/* clang-format on */

const struct gf_module gf_vset_reads_module = {
    .abi = GF_MODULE_ABI,
    .name = "vectorset_reads",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
