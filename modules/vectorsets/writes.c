/* VADD, VREM and VSETATTR. */
#include <math.h>

#include "modules/vectorsets/quantize.h"
#include "modules/vectorsets/request.h"
#include "modules/vectorsets/type.h"

#define M_DEFAULT 16u

/* The words of a VADD. */
struct addition {
    uint64_t reduced_dim; /* 0: no REDUCE */
    struct gf_vset_input input;
    struct gf_bytes raw;        /* the stored data, after RAW; otherwise empty */
    struct gf_vset_shape shape; /* that a new set would get */
    struct gf_vset_element element;
    bool has_attributes;
    uint64_t ef;
};

/* ---- the words of VADD ----------------------------------------------------------------------- */

/* RAW dim data norm range: what VEMB ... RAW answers. Copies from Redis come this way. */
static bool raw_read(struct gf_exec *x, struct addition *addition)
{
    struct gf_vset_vector *vector = &addition->element.vector;
    double norm, range;
    uint64_t dim;

    if (!gf_vset_next_within(x->args, GF_VSET_DIM_MAX, &dim))
        return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
    addition->raw = gf_args_next(x->args);
    if (addition->raw.size == 0 || !gf_bytes_parse_double(gf_args_next(x->args), &norm) ||
        !gf_bytes_parse_double(gf_args_next(x->args), &range) || !isfinite((float)range))
        return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
    *vector = (struct gf_vset_vector){.norm = (float)norm, .range = (float)range};
    return gf_vset_input_create(x, &addition->input, (uint32_t)dim);
}

static bool vector_read(struct gf_exec *x, struct addition *addition)
{
    struct gf_vset_shape *shape = &addition->shape;

    if (gf_args_skip_if(x->args, "REDUCE") &&
        !gf_vset_next_within(x->args, GF_VSET_DIM_MAX, &addition->reduced_dim))
        return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
    if (!(gf_args_skip_if(x->args, "RAW") ? raw_read(x, addition)
                                          : gf_vset_input_read(x, &addition->input)))
        return false;
    if (addition->reduced_dim > addition->input.dim)
        return gf_vset_refuse(x, GF_VSET_BAD_VECTOR);
    shape->dim = (uint32_t)addition->reduced_dim ?: addition->input.dim;
    shape->input_dim = addition->reduced_dim ? addition->input.dim : 0;
    return true;
}

/* Returns the error, or NULL. CAS lets Redis search in a thread; here every long VADD pauses. */
static const char *option_read(struct gf_args *args, struct addition *addition)
{
    uint64_t m;

    for (uint32_t i = 0; i < GF_VSET_QUANTIZATIONS_COUNT; i++) {
        if (gf_args_skip_if(args, gf_vset_quantization_words[i])) {
            addition->shape.quantization = (enum gf_vset_quantization)i;
            return NULL;
        }
    }
    if (gf_vset_skip_option(args, "EF"))
        return gf_vset_next_within(args, GF_VSET_EF_MAX, &addition->ef) ? NULL : "ERR invalid EF";
    if (gf_vset_skip_option(args, "M")) {
        if (!gf_vset_next_within(args, GF_VSET_M_MAX, &m) || m < GF_VSET_M_MIN)
            return "ERR invalid M";
        addition->shape.m = (uint32_t)m;
    } else if (gf_vset_skip_option(args, "SETATTR")) {
        addition->element.attributes = gf_args_next(args);
        addition->has_attributes = true;
    } else if (!gf_args_skip_if(args, "CAS")) {
        return "ERR invalid option after element";
    }
    return NULL;
}

static bool addition_read(struct gf_exec *x, struct addition *addition)
{
    const char *error = NULL;

    if (!vector_read(x, addition))
        return false;
    if (gf_args_left(x->args) == 0) {
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, "VADD", "");
        return false;
    }
    addition->element.name = gf_args_next(x->args);
    while (!error && gf_args_left(x->args) > 0) {
        error = option_read(x->args, addition);
        gf_exec_pause(x, 1);
    }
    if (addition->raw.size > 0 && addition->raw.size != gf_vset_vector_size(&addition->shape))
        error = error ?: GF_VSET_BAD_VECTOR;
    return !error || gf_vset_refuse(x, error);
}

/* `set` may be NULL. Returns false if it has answered an error. */
static bool shape_check(struct gf_exec *x, const struct gf_vset *set,
                        const struct addition *addition)
{
    const struct gf_vset_shape *asked = &addition->shape;
    const struct gf_vset_shape *shape = set ? &set->shape : asked;
    uint32_t dim = addition->input.dim;

    if (!gf_vset_shape_is_valid(shape))
        return gf_vset_refuse(x, "ERR the projection is too large: the product of its two "
                                 "dimensions is above 16777216");
    if (asked->quantization != shape->quantization)
        return gf_vset_refuse(x, "ERR asked quantization mismatch with existing vector set");
    if (asked->m != shape->m)
        return gf_vset_refuse(x, "ERR asked M value mismatch with existing vector set");
    if (shape->dim != (shape->input_dim > 0 ? addition->reduced_dim : dim))
        return gf_vset_refuse_dim(x, shape, dim, false);
    if (shape->input_dim == 0 && asked->input_dim > 0)
        return gf_vset_refuse(x, "ERR cannot add projection to existing set without projection");
    return shape->input_dim == asked->input_dim || gf_vset_refuse_dim(x, shape, dim, true);
}

/* ---- VADD ------------------------------------------------------------------------------------ */

static void vector_make(struct gf_exec *x, struct addition *addition)
{
    const struct gf_vset_shape *shape = &addition->shape;
    struct gf_vset_vector *vector = &addition->element.vector;
    char *room = (char *)addition->input.numbers;

    if (addition->raw.size == 0) {
        *vector = gf_vset_input_quantize(x, &addition->input, shape, shape->input_dim > 0);
        return;
    }
    vector->data = memcpy(room, addition->raw.data, addition->raw.size);
    gf_vset_clean(shape, room);
    if (shape->quantization != GF_VSET_BYTES)
        vector->range = 0;
}

/* Makes the key if need be. Returns false without memory. */
static bool element_put(struct gf_exec *x, const struct gf_vset_key *key,
                        const struct addition *addition)
{
    const struct gf_place *place = &key->place;
    struct gf_vset *set = key->set ?: gf_vset_create(&addition->shape);
    struct gf_value value = {.type = GF_TYPE_VECTOR_SET, .pointer = set};
    uint32_t number = gf_vset_put(set, &addition->element, (uint32_t)addition->ef, &x->pace);

    if (key->set) {
        if (number)
            gf_vset_tell_put(set, number);
        return number != 0;
    }
    if (number && gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms))
        return true;
    gf_vset_destroy(set, NULL);
    return false;
}

static void addition_run(struct gf_exec *x, const struct gf_vset_key *key,
                         struct addition *addition)
{
    uint32_t old = key->set ? gf_vset_find(key->set, addition->element.name) : 0;

    vector_make(x, addition);
    if (old && !addition->has_attributes)
        addition->element.attributes = gf_vset_at(key->set, old).attributes;
    if (!element_put(x, key, addition)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_exec_changed(x, x->db, key->place.key, GF_EVENT_MODULE, NULL);
    gf_reply_bool(x->reply, !old);
}

/* An insertion measures most of a small set, and a large one is worth slices anyway. */
static void vadd(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    struct addition addition = {.shape = {.quantization = GF_VSET_BYTES, .m = M_DEFAULT},
                                .ef = GF_VSET_EF_DEFAULT};

    if (gf_exec_is_long(x, x->args->count + (key.set ? gf_vset_steps(key.set) : 0)))
        return;
    if (addition_read(x, &addition) && gf_vset_key_check(x, &key) &&
        shape_check(x, key.set, &addition) &&
        !gf_exec_is_long(x, gf_vset_project_steps(&addition.shape) +
                                addition.element.attributes.size / GF_PACE_STEP_SIZE))
        addition_run(x, &key, &addition);
    gf_vset_input_deinit(&addition.input);
}

/* ---- VREM and VSETATTR ----------------------------------------------------------------------- */

/* Returns the number of the next word's element; or 0, and then it has answered. */
static uint32_t element_next(struct gf_exec *x, const struct gf_vset_key *key)
{
    uint32_t number = key->set ? gf_vset_find(key->set, gf_args_next(x->args)) : 0;

    if (!number && gf_vset_key_check(x, key))
        gf_reply_bool(x->reply, false);
    return number;
}

/* The repair measures each neighbour against the others. */
static uint64_t removal_steps(const struct gf_vset *set, uint32_t number)
{
    uint64_t count = gf_points_links(set->points, number, 0).size / sizeof(struct gf_point_link);

    return count * count * (2 + gf_vset_vector_size(&set->shape) / GF_PACE_STEP_SIZE);
}

static void vrem(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    uint32_t number = element_next(x, &key);

    if (!number || gf_exec_is_long(x, removal_steps(key.set, number)))
        return;
    if (gf_vset_count(key.set) == 1) {
        gf_keyspace_remove(key.place.keyspace, key.place.hash, key.object);
    } else {
        gf_vset_remove(key.set, number, &x->pace);
        gf_vset_tell_removed(key.set, number);
    }
    gf_exec_changed(x, x->db, key.place.key, GF_EVENT_MODULE, NULL);
    gf_reply_bool(x->reply, true);
}

static void vsetattr(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    uint32_t number = element_next(x, &key);
    struct gf_vset_element element;

    if (!number)
        return;
    element = gf_vset_at(key.set, number);
    element.attributes = gf_args_next(x->args);
    if (!gf_vset_relabel(key.set, number, &element, NULL)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_vset_tell_put(key.set, number);
    gf_exec_changed(x, x->db, key.place.key, GF_EVENT_MODULE, NULL);
    gf_reply_bool(x->reply, true);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "VADD", .run = vadd, .flags = GF_WRITE | GF_GROWS | GF_SLICED, .arity = -5,
        GF_VSET_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .since = "8.0.0",
        .complexity = "About O(log N), N = elements",
        .summary = "Adds an element to a vector set, or changes its vector.",
        GF_ARGS(GF_VSET_ARG_KEY,
                {.name = "reduce", .type = GF_ARG_BLOCK, .token = "REDUCE",
                 .flags = GF_ARG_OPTIONAL, GF_ARGS(GF_VSET_ARG("dim", GF_ARG_INTEGER))},
                {.name = "format", .type = GF_ARG_ONEOF,
                 GF_ARGS(GF_VSET_ARG_TOKEN("fp32", "FP32"), GF_VSET_ARG_TOKEN("values", "VALUES"))},
                GF_VSET_ARG("vector", GF_ARG_STRING), GF_VSET_ARG_ELEMENT,
                GF_VSET_ARG_OPTION("cas", GF_ARG_TOKEN, "CAS"),
                {.name = "quant_type", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_VSET_ARG_TOKEN("noquant", "NOQUANT"), GF_VSET_ARG_TOKEN("bin", "BIN"),
                         GF_VSET_ARG_TOKEN("q8", "Q8"))},
                GF_VSET_ARG_OPTION("build-exploration-factor", GF_ARG_INTEGER, "EF"),
                GF_VSET_ARG_OPTION("attributes", GF_ARG_STRING, "SETATTR"),
                GF_VSET_ARG_OPTION("numlinks", GF_ARG_INTEGER, "M")),
    },
    {
        .name = "VREM", .run = vrem, .flags = GF_WRITE | GF_SLICED, .arity = 3,
        GF_VSET_ROW, .key_flags = GF_KEY_RW | GF_KEY_DELETE, .since = "8.0.0",
        .complexity = "O(log N), N = elements",
        .summary = "Removes an element from a vector set.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG_ELEMENT),
    },
    {
        .name = "VSETATTR", .run = vsetattr, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = 4,
        GF_VSET_ROW, .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .since = "8.0.0",
        .complexity = "O(log N), N = elements",
        .summary = "Sets the JSON attributes of an element; an empty text removes them.",
        GF_ARGS(GF_VSET_ARG_KEY, GF_VSET_ARG_ELEMENT, GF_VSET_ARG("json", GF_ARG_STRING)),
    },
};
/* clang-format on */

const struct gf_module gf_vset_module = {
    .abi = GF_MODULE_ABI,
    .name = "vectorset",
    .type = &gf_vset_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &gf_vset_pieces,
};
