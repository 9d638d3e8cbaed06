/* The commands that make a Bloom filter, add items to it, and test them. */
#include "modules/bloom/bloom.h"
#include "modules/bloom/filter_pieces.h"

#define ERROR_RATE_MAX 0.25 /* a higher one is lowered to this */
#define CAPACITY_MAX (1 << 30)
#define EXPANSION_MAX 32768
#define GROWTH_STEPS 1000000u /* growth is rare, so it always counts as long work */

static const struct gf_bloom_options defaults = {
    .error_rate = 0.01, .capacity = 100, .expansion = 2};

/* ---- options: each reader returns an error, or NULL ------------------------------------------ */

static const char *error_rate_read(struct gf_args *args, struct gf_bloom_options *options)
{
    double rate;

    if (!gf_bytes_parse_double(gf_args_next(args), &rate))
        return "ERR bad error rate";
    if (!(rate > 0 && rate < 1))
        return "ERR error rate must be in the range (0.000000, 1.000000)";
    options->error_rate = rate < ERROR_RATE_MAX ? rate : ERROR_RATE_MAX;
    return NULL;
}

static const char *capacity_read(struct gf_args *args, struct gf_bloom_options *options)
{
    int64_t capacity;

    if (!gf_bytes_parse_i64(gf_args_next(args), &capacity))
        return "ERR bad capacity";
    if (capacity < 1 || capacity > CAPACITY_MAX)
        return "ERR capacity must be in the range [1, 1073741824]";
    options->capacity = (uint64_t)capacity;
    return NULL;
}

static const char *growth_read(struct gf_args *args, struct gf_bloom_options *options)
{
    int64_t expansion;

    if (gf_args_skip_if(args, "NONSCALING")) {
        options->is_nonscaling = true;
        return NULL;
    }
    if (!gf_args_skip_if(args, "EXPANSION"))
        return "Unknown argument received";
    if (gf_args_left(args) == 0)
        return "ERR no expansion";
    if (!gf_bytes_parse_i64(gf_args_next(args), &expansion))
        return "ERR bad expansion";
    if (expansion < 0 || expansion > EXPANSION_MAX)
        return "ERR expansion must be in the range [0, 32768]";
    options->expansion = (uint32_t)expansion;
    options->is_nonscaling |= expansion == 0;
    return NULL;
}

static const char *reserve_read(struct gf_args *args, struct gf_bloom_options *options)
{
    const char *error = error_rate_read(args, options);
    bool has_both;

    if (!error)
        error = capacity_read(args, options);
    has_both = gf_args_left(args) > 2;
    while (!error && gf_args_left(args) > 0)
        error = growth_read(args, options);
    if (!error && has_both && options->is_nonscaling && options->expansion > 0)
        return "Nonscaling filters cannot expand";
    return error;
}

static void reserve(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bloom_options options = defaults;
    const char *error = reserve_read(x->args, &options);
    struct gf_budget budget = gf_bloom_budget(x, 0);
    struct gf_bloom *bloom = NULL;

    if (!error && !gf_bloom_find(x, &place, &bloom))
        return;
    if (error || bloom) {
        gf_reply_error_text(x->reply, error ? error : "ERR item exists");
    } else if (!gf_exec_is_long(x, gf_bloom_first_shape(&options).size / GF_PACE_STEP_SIZE) &&
               gf_bloom_store(x, &place, gf_bloom_create(&options, &budget))) {
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, NULL);
        gf_reply_ok(x->reply);
    }
}

/* ---- items: they are the rest of the words --------------------------------------------------- */

/* BF.ADD and BF.EXISTS take one item, and answer no array. */
static bool answers_array(const struct gf_exec *x)
{
    return x->command->arity < 0;
}

/* The work of testing one item, without its hash. */
static uint32_t item_steps(const struct gf_bloom *bloom)
{
    uint32_t layers = bloom ? bloom->head.layers : 0;

    return 1 + (layers > 0 ? layers * bloom->layers[layers - 1].shape.hashes / 4 : 0);
}

/* The work of making the layers that the items may need. */
static uint64_t layers_steps(const struct gf_exec *x, const struct gf_bloom *bloom,
                             const struct gf_bloom_options *options)
{
    uint64_t count = gf_args_left(x->args);
    struct gf_bloom_shape first;

    if (bloom && count > gf_bloom_room(bloom) && !(bloom->head.options & GF_BLOOM_NONSCALING))
        return GROWTH_STEPS;
    if (bloom || !options)
        return 0;
    first = gf_bloom_first_shape(options);
    return count > first.capacity ? GROWTH_STEPS
                                  : first.size / GF_PACE_STEP_SIZE + count * first.hashes / 4;
}

/* `steps` is the work besides the items. */
static bool is_long(struct gf_exec *x, const struct gf_bloom *bloom, uint64_t steps)
{
    for (uint32_t i = x->args->index; i < x->args->count && steps <= x->at_once; i++)
        steps += item_steps(bloom) + x->args->words[i].size / GF_PACE_STEP_SIZE;
    return gf_exec_is_long(x, steps);
}

static struct gf_bloom_hash item_hash(struct gf_exec *x, const struct gf_bloom *bloom,
                                      uint32_t word)
{
    gf_exec_pause(x, item_steps(bloom));
    return gf_bloom_hash(x->args->words[word], &x->pace);
}

/* As in Redis, a key of another type has no items. */
static void exists(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_object *object = gf_place_find(x, &place);
    const struct gf_bloom *bloom =
        object && gf_object_type(object) == GF_TYPE_BLOOM ? gf_object_pointer(object) : NULL;

    if (is_long(x, bloom, 0))
        return;
    if (answers_array(x))
        gf_reply_array(x->reply, gf_args_left(x->args));
    for (uint32_t i = x->args->index; i < x->args->count; i++) {
        struct gf_bloom_hash hash = item_hash(x, bloom, i);

        gf_reply_bool(x->reply, bloom && gf_bloom_has(bloom, hash));
    }
}

/* Returns false if there is no memory for the layers that the items may need. */
static bool layers_reserve(struct gf_exec *x, struct gf_bloom *bloom)
{
    struct gf_budget budget = gf_bloom_budget(x, bloom->size);
    uint64_t absent = 0;

    if (gf_args_left(x->args) <= gf_bloom_room(bloom))
        return true;
    for (uint32_t i = x->args->index; i < x->args->count; i++)
        absent += !gf_bloom_has(bloom, item_hash(x, bloom, i));
    if (gf_bloom_reserve(bloom, absent, &budget))
        return true;
    gf_bloom_trim(bloom);
    return false;
}

/* Answers each item, up to the first that finds the filter full. Returns how many it answered. */
static uint32_t items_add(struct gf_exec *x, struct gf_bloom *bloom)
{
    for (uint32_t i = x->args->index; i < x->args->count; i++) {
        struct gf_bloom_hash hash = item_hash(x, bloom, i);
        bool is_new = !gf_bloom_has(bloom, hash);

        if (is_new && !gf_bloom_add(bloom, hash)) {
            gf_reply_error_text(x->reply, bloom->head.options & GF_BLOOM_NONSCALING
                                              ? "ERR non scaling filter is full"
                                              : "ERR the filter has reached 2 GB or 999 layers");
            return i - x->args->index + 1;
        }
        if (is_new)
            gf_bloom_tell_added(bloom, hash);
        gf_reply_bool(x->reply, is_new);
    }
    return gf_args_left(x->args);
}

/* Returns a new filter under the key, ready for the items; or NULL, which is answered. */
static struct gf_bloom *filter_make(struct gf_exec *x, const struct gf_place *place,
                                    const struct gf_bloom_options *options)
{
    struct gf_budget budget = gf_bloom_budget(x, 0);
    struct gf_bloom *bloom = gf_bloom_create(options, &budget);

    if (bloom && !layers_reserve(x, bloom)) {
        gf_bloom_destroy(bloom);
        bloom = NULL;
    }
    if (!gf_bloom_store(x, place, bloom))
        return NULL;
    gf_exec_changed(x, x->db, place->key, GF_EVENT_MODULE, NULL);
    return bloom;
}

/* Returns the filter, ready for the items; or NULL, which is answered or postponed. */
static struct gf_bloom *filter_prepare(struct gf_exec *x, const struct gf_place *place,
                                       const struct gf_bloom_options *options)
{
    struct gf_bloom *bloom;

    if (!gf_bloom_find(x, place, &bloom) || is_long(x, bloom, layers_steps(x, bloom, options)))
        return NULL;
    if (!bloom && options)
        return filter_make(x, place, options);
    if (!bloom)
        gf_reply_error_text(x->reply, GF_BLOOM_NOT_FOUND);
    else if (layers_reserve(x, bloom))
        return bloom;
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
    return NULL;
}

/* Without `options`, the filter must exist. */
static void add_with(struct gf_exec *x, const struct gf_place *place,
                     const struct gf_bloom_options *options)
{
    struct gf_bloom *bloom = filter_prepare(x, place, options);
    uint64_t count;

    if (!bloom)
        return;
    count = bloom->head.count;
    if (answers_array(x)) {
        struct gf_reply_open open = gf_reply_array_open(x->reply);

        gf_reply_close(x->reply, open, items_add(x, bloom));
        /* An error among the items is no failure: the log would then take the whole filter. */
        x->reply->failed = false;
    } else {
        (void)items_add(x, bloom);
    }
    gf_bloom_trim(bloom);
    if (bloom->head.count != count)
        gf_exec_changed(x, x->db, place->key, GF_EVENT_MODULE, NULL);
}

static void add(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);

    add_with(x, &place, &defaults);
}

static void insert(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bloom_options options = defaults;
    const char *error = NULL;
    bool may_create = true;

    while (!error && gf_args_left(x->args) > 0 && !gf_args_skip_if(x->args, "ITEMS")) {
        if (gf_args_skip_if(x->args, "NOCREATE"))
            may_create = false;
        else if (gf_args_skip_if(x->args, "ERROR"))
            error = error_rate_read(x->args, &options);
        else if (gf_args_skip_if(x->args, "CAPACITY"))
            error = capacity_read(x->args, &options);
        else
            error = growth_read(x->args, &options);
    }
    if (error)
        gf_reply_error_text(x->reply, error);
    else if (gf_args_left(x->args) == 0)
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, "bf.insert", "");
    else
        add_with(x, &place, may_create ? &options : NULL);
}

/* clang-format off */
#define KEY {.name = "key", .type = GF_ARG_KEY}
#define ITEM {.name = "item", .type = GF_ARG_STRING}
#define ITEMS {.name = "item", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}
#define OPTION(name_, type_, token_)                                                               \
    {.name = (name_), .type = (type_), .token = (token_), .flags = GF_ARG_OPTIONAL}
#define GROWTH                                                                                     \
    OPTION("expansion", GF_ARG_INTEGER, "EXPANSION"),                                              \
    OPTION("nonscaling", GF_ARG_TOKEN, "NONSCALING")
#define ADDS .flags = GF_WRITE | GF_GROWS | GF_SLICED, .key_flags = GF_KEY_RW | GF_KEY_INSERT
#define TESTS .flags = GF_READ | GF_FAST | GF_SLICED, .key_flags = GF_KEY_RO | GF_KEY_ACCESS
#define PER_ITEM .complexity = "O(K) per item, K = hashes of all layers"

static const struct gf_command commands[] = {
    {
        .name = "BF.RESERVE", .run = reserve, .arity = -4, GF_BLOOM_ROW, ADDS,
        .complexity = "O(N), N = bytes of the filter",
        .summary = "Makes an empty Bloom filter.",
        GF_ARGS(KEY, {.name = "error-rate", .type = GF_ARG_DOUBLE},
                {.name = "capacity", .type = GF_ARG_INTEGER}, GROWTH),
    },
    {
        .name = "BF.ADD", .run = add, .arity = 3, GF_BLOOM_ROW, ADDS, PER_ITEM,
        .summary = "Adds an item to a Bloom filter; answers whether it was new.",
        GF_ARGS(KEY, ITEM),
    },
    {
        .name = "BF.MADD", .run = add, .arity = -3, GF_BLOOM_ROW, ADDS, PER_ITEM,
        .summary = "Adds items to a Bloom filter; answers which were new.",
        GF_ARGS(KEY, ITEMS),
    },
    {
        .name = "BF.INSERT", .run = insert, .arity = -4, GF_BLOOM_ROW, ADDS, PER_ITEM,
        .summary = "Adds items to a Bloom filter, with options for making it.",
        GF_ARGS(KEY, OPTION("capacity", GF_ARG_INTEGER, "CAPACITY"),
                OPTION("error-rate", GF_ARG_DOUBLE, "ERROR"), GROWTH,
                OPTION("nocreate", GF_ARG_TOKEN, "NOCREATE"),
                {.name = "items", .type = GF_ARG_TOKEN, .token = "ITEMS"}, ITEMS),
    },
    {
        .name = "BF.EXISTS", .run = exists, .arity = 3, GF_BLOOM_ROW, TESTS, PER_ITEM,
        .summary = "Whether an item may be in a Bloom filter.",
        GF_ARGS(KEY, ITEM),
    },
    {
        .name = "BF.MEXISTS", .run = exists, .arity = -3, GF_BLOOM_ROW, TESTS, PER_ITEM,
        .summary = "Which items may be in a Bloom filter.",
        GF_ARGS(KEY, ITEMS),
    },
};
/* clang-format on */

const struct gf_module gf_bloom_items_module = {
    .abi = GF_MODULE_ABI,
    .name = "bloom_items",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
