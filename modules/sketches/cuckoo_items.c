/* The commands that make a cuckoo filter, and add, test and remove items. */
#include "modules/sketches/call.h"
#include "modules/sketches/cuckoo.h"
#include "modules/sketches/sizes.h"

#define CAPACITY_MAX (1 << 30)
#define BAD_CAPACITY "Capacity must be in the range [2 * BUCKETSIZE, 1073741824]"

struct options {
    uint64_t capacity, bucket_size, iterations, expansion;
    bool must_exist;
};

static const struct options defaults = {
    .capacity = 1024, .bucket_size = 2, .iterations = 20, .expansion = 1};

/* ---- options: each reader returns an error, or NULL ------------------------------------------ */

static const char *capacity_read(struct gf_args *args, struct options *options)
{
    if (!gf_sketch_next_within(args, INT64_MIN, INT64_MAX, &options->capacity))
        return "Bad capacity";
    return options->capacity > CAPACITY_MAX ? BAD_CAPACITY : NULL;
}

static const char *option_read(struct gf_args *args, struct options *options)
{
    if (gf_args_skip_if(args, "BUCKETSIZE"))
        return gf_sketch_next_within(args, 1, GF_CUCKOO_BUCKET_SIZE_MAX, &options->bucket_size)
                   ? NULL
                   : "BUCKETSIZE: value must be in the range [1, 255]";
    if (gf_args_skip_if(args, "MAXITERATIONS"))
        return gf_sketch_next_within(args, 1, GF_CUCKOO_ITERATIONS_MAX, &options->iterations)
                   ? NULL
                   : "MAXITERATIONS: value must be in the range [1, 65535]";
    if (gf_args_skip_if(args, "EXPANSION"))
        return gf_sketch_next_within(args, 0, GF_CUCKOO_EXPANSION_MAX, &options->expansion)
                   ? NULL
                   : "EXPANSION: value must be in the range [0, 32768]";
    return "Unknown argument received";
}

static const char *reserve_read(struct gf_args *args, struct options *options)
{
    const char *error = capacity_read(args, options);

    while (!error && gf_args_left(args) > 0)
        error = option_read(args, options);
    return !error && options->capacity < 2 * options->bucket_size ? BAD_CAPACITY : error;
}

/* Up to and with ITEMS. */
static const char *insert_read(struct gf_args *args, struct options *options)
{
    const char *error = NULL;

    while (!error && gf_args_left(args) > 0 && !gf_args_skip_if(args, "ITEMS")) {
        if (gf_args_skip_if(args, "NOCREATE"))
            options->must_exist = true;
        else if (gf_args_skip_if(args, "CAPACITY"))
            error = capacity_read(args, options);
        else
            error = "Unknown argument received";
    }
    return !error && options->capacity < 2 * options->bucket_size ? BAD_CAPACITY : error;
}

/* ---- a new filter ---------------------------------------------------------------------------- */

static uint64_t power_of_two_from(uint64_t number)
{
    return number < 2 ? number : UINT64_C(2) << (63 - __builtin_clzll(number - 1));
}

static uint64_t size_of(const struct options *options)
{
    return power_of_two_from(options->capacity / options->bucket_size) * options->bucket_size;
}

uint64_t gf_cuckoo_size_asked(struct gf_args *args)
{
    struct options options = defaults;
    bool is_reserve = gf_bytes_is(args->words[0], "CF.RESERVE");

    return (is_reserve ? reserve_read : insert_read)(args, &options) ? 0 : size_of(&options);
}

/* Returns NULL if that is answered or postponed. */
static struct gf_cuckoo *filter_make(struct gf_exec *x, const struct gf_place *place,
                                     const struct options *options)
{
    struct gf_cuckoo *cuckoo;

    if (!gf_sketch_may_create(x, place, &gf_cuckoo_kind, size_of(options)))
        return NULL;
    cuckoo = gf_sketch_create(&gf_cuckoo_kind);
    cuckoo->bucket_size = (uint8_t)options->bucket_size;
    cuckoo->iterations = (uint16_t)options->iterations;
    cuckoo->expansion = (uint16_t)power_of_two_from(options->expansion);
    if (!gf_sketch_table_add(&cuckoo->sketch, size_of(options), 1, &x->pace)) {
        gf_sketch_destroy(cuckoo);
        cuckoo = NULL;
    }
    return gf_sketch_store(x, place, cuckoo) ? cuckoo : NULL;
}

static void reserve(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct options options = defaults;

    if (gf_args_left(x->args) % 2 == 0)
        gf_sketch_wrong_arity(x, "cf.reserve");
    else if (gf_sketch_passes(x, reserve_read(x->args, &options)) &&
             filter_make(x, &place, &options))
        gf_reply_ok(x->reply);
}

/* ---- items: they are the rest of the words --------------------------------------------------- */

static bool answers_array(const struct gf_exec *x)
{
    return x->command->arity < 0;
}

/* The work of looking into an item's buckets. */
static uint32_t item_steps(const struct gf_cuckoo *cuckoo)
{
    return 1 + (cuckoo ? cuckoo->sketch.tables_count * (1 + cuckoo->bucket_size / 8u) : 0);
}

static uint64_t item_hash(struct gf_exec *x, const struct gf_cuckoo *cuckoo, uint32_t word)
{
    gf_exec_pause(x, item_steps(cuckoo));
    return gf_sketch_hash(x, word);
}

static uint64_t layer_steps(uint64_t size)
{
    return size > GF_CELLS_SMALL_SIZE ? size / GF_PACE_STEP_SIZE : 0;
}

/* One item can still be postponed when it needs a layer. Several cannot, so they reckon with the
 * worst: they are all the same, and fill their two buckets in layer after layer. */
static bool adding_is_long(struct gf_exec *x, const struct gf_cuckoo *cuckoo)
{
    uint64_t count = gf_args_left(x->args);
    uint64_t size = cuckoo && count > 1 ? gf_cuckoo_next_size(cuckoo) : 0;
    uint64_t walk = cuckoo ? cuckoo->iterations * (1 + cuckoo->bucket_size / 8u) / 4 : 0;

    for (; size > 0 && size < GF_SKETCH_SIZE_MAX && cuckoo->expansion > 1 &&
           count > 2u * cuckoo->bucket_size;
         count -= 2u * cuckoo->bucket_size)
        size *= cuckoo->expansion;
    return gf_sketch_is_long(x, item_steps(cuckoo) + walk, layer_steps(size));
}

static enum gf_cuckoo_result item_add(struct gf_exec *x, struct gf_cuckoo *cuckoo, uint32_t word,
                                      bool only_new)
{
    uint64_t hash = item_hash(x, cuckoo, word), size;
    enum gf_cuckoo_result result;

    if (only_new && gf_cuckoo_count(cuckoo, hash) > 0)
        return GF_CUCKOO_PRESENT;
    result = gf_cuckoo_add(cuckoo, hash, gf_sketch_seed(x, word), &x->pace);
    if (result != GF_CUCKOO_FULL || (size = gf_cuckoo_next_size(cuckoo)) == 0 ||
        (gf_args_left(x->args) == 1 && gf_exec_is_long(x, layer_steps(size))))
        return result;
    if (!gf_exec_has_room(x, gf_sketch_size(&cuckoo->sketch) + size) ||
        !gf_sketch_table_add(&cuckoo->sketch, size, 1, &x->pace))
        return GF_CUCKOO_NO_MEMORY;
    return gf_cuckoo_add(cuckoo, hash, 0, &x->pace);
}

static void result_reply(struct gf_exec *x, enum gf_cuckoo_result result, bool only_new)
{
    if (result == GF_CUCKOO_NO_MEMORY)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else if (result == GF_CUCKOO_FULL && !answers_array(x))
        gf_reply_error_text(x->reply, "Filter is full");
    else if (result == GF_CUCKOO_FULL)
        gf_reply_int(x->reply, -1);
    else if (only_new && answers_array(x)) /* CF.INSERTNX has integers in RESP3, too */
        gf_reply_int(x->reply, result == GF_CUCKOO_ADDED);
    else
        gf_reply_bool(x->reply, result == GF_CUCKOO_ADDED);
}

/* If an item finds no memory, the reply has failed. The log then takes the value, not the words. */
static void items_add(struct gf_exec *x, const struct gf_place *place, struct gf_cuckoo *cuckoo,
                      bool only_new)
{
    uint64_t count = cuckoo->count;
    uint32_t layers = cuckoo->sketch.tables_count;

    for (uint32_t i = x->args->index; i < x->args->count; i++) {
        enum gf_cuckoo_result result = item_add(x, cuckoo, i, only_new);

        if (x->postponed)
            return;
        if (i == x->args->index && answers_array(x))
            gf_reply_array(x->reply, gf_args_left(x->args));
        result_reply(x, result, only_new);
    }
    if (cuckoo->count != count || cuckoo->sketch.tables_count != layers)
        gf_exec_changed(x, x->db, place->key, GF_EVENT_MODULE, NULL);
}

static void add_with(struct gf_exec *x, bool only_new)
{
    struct gf_place place = gf_place_next(x);
    struct options options = defaults;
    void *cuckoo;

    if (answers_array(x) && !gf_sketch_passes(x, insert_read(x->args, &options)))
        return;
    if (gf_args_left(x->args) == 0) {
        gf_sketch_wrong_arity(x, only_new ? "cf.insertnx" : "cf.insert");
        return;
    }
    if (!gf_sketch_find(x, &place, &gf_cuckoo_kind, &cuckoo) || adding_is_long(x, cuckoo))
        return;
    if (!cuckoo && options.must_exist)
        gf_reply_error_text(x->reply, gf_cuckoo_kind.missing);
    else if (cuckoo || (cuckoo = filter_make(x, &place, &options)))
        items_add(x, &place, cuckoo, only_new);
}

static void add(struct gf_exec *x)
{
    add_with(x, false);
}

static void addnx(struct gf_exec *x)
{
    add_with(x, true);
}

/* As in Redis, a key of another type has no items. */
static void test_with(struct gf_exec *x, bool counts)
{
    struct gf_place place = gf_place_next(x);
    struct gf_object *object = gf_place_find(x, &place);
    const struct gf_cuckoo *cuckoo =
        object && gf_object_type(object) == GF_TYPE_CUCKOO ? gf_object_pointer(object) : NULL;

    if (gf_sketch_is_long(x, item_steps(cuckoo), 0))
        return;
    if (answers_array(x))
        gf_reply_array(x->reply, gf_args_left(x->args));
    for (uint32_t i = x->args->index; i < x->args->count; i++) {
        uint64_t hash = item_hash(x, cuckoo, i);
        uint64_t found = cuckoo ? gf_cuckoo_count(cuckoo, hash) : 0;

        if (counts)
            gf_reply_int(x->reply, (int64_t)found);
        else
            gf_reply_bool(x->reply, found > 0);
    }
}

static void exists(struct gf_exec *x)
{
    test_with(x, false);
}

static void count(struct gf_exec *x)
{
    test_with(x, true);
}

static void del(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    void *cuckoo;
    bool was_there;

    if (!gf_sketch_find(x, &place, &gf_cuckoo_kind, &cuckoo) ||
        !gf_sketch_passes(x, cuckoo ? NULL : "Not found") ||
        gf_sketch_is_long(x, item_steps(cuckoo), 0))
        return;
    was_there = gf_cuckoo_remove(cuckoo, item_hash(x, cuckoo, x->args->index));
    if (was_there)
        gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, NULL);
    gf_reply_bool(x->reply, was_there);
}

/* clang-format off */
#define ROW GF_SKETCH_ROW("cf")
#define ADDS GF_SKETCH_CREATES(GF_SEEDED | GF_SLICED),                                             \
    .complexity = "O(L + I) per item, L = layers, I = MAXITERATIONS"
#define TESTS GF_SKETCH_READS(GF_FAST | GF_SLICED), .complexity = "O(L) per item, L = layers"
#define ONE_ITEM .arity = 3, GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("item", STRING))
#define MANY_ITEMS .arity = -4,                                                                    \
    GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_OPTION("capacity", INTEGER, "CAPACITY"),                      \
            GF_SKETCH_OPTION("nocreate", TOKEN, "NOCREATE"),                                       \
            {.name = "items", .type = GF_ARG_TOKEN, .token = "ITEMS"},                             \
            GF_SKETCH_ARGS("item", STRING))

static const struct gf_command commands[] = {
    {
        .name = "CF.RESERVE", .run = reserve, .arity = -3, ROW,
        GF_SKETCH_CREATES(GF_FAST | GF_SLICED), .complexity = "O(N), N = capacity",
        .summary = "Makes an empty cuckoo filter.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("capacity", INTEGER),
                GF_SKETCH_OPTION("bucketsize", INTEGER, "BUCKETSIZE"),
                GF_SKETCH_OPTION("maxiterations", INTEGER, "MAXITERATIONS"),
                GF_SKETCH_OPTION("expansion", INTEGER, "EXPANSION")),
    },
    {
        .name = "CF.ADD", .run = add, ROW, ADDS, ONE_ITEM,
        .summary = "Adds an item to a cuckoo filter, also if it is there.",
    },
    {
        .name = "CF.ADDNX", .run = addnx, ROW, ADDS, ONE_ITEM,
        .summary = "Adds an item to a cuckoo filter, unless it may be there.",
    },
    {
        .name = "CF.INSERT", .run = add, ROW, ADDS, MANY_ITEMS,
        .summary = "Adds items to a cuckoo filter, with options for making it.",
    },
    {
        .name = "CF.INSERTNX", .run = addnx, ROW, ADDS, MANY_ITEMS,
        .summary = "Adds the items that a cuckoo filter does not have.",
    },
    {
        .name = "CF.EXISTS", .run = exists, ROW, TESTS, ONE_ITEM,
        .summary = "Whether an item may be in a cuckoo filter.",
    },
    {
        .name = "CF.MEXISTS", .run = exists, .arity = -3, ROW, TESTS,
        .summary = "Which items may be in a cuckoo filter.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARGS("item", STRING)),
    },
    {
        .name = "CF.COUNT", .run = count, ROW, TESTS, ONE_ITEM,
        .summary = "How many times an item may be in a cuckoo filter.",
    },
    {
        .name = "CF.DEL", .run = del, ROW, ONE_ITEM, .flags = GF_WRITE | GF_FAST | GF_SLICED,
        .key_flags = GF_KEY_RW | GF_KEY_DELETE, .complexity = "O(L), L = layers",
        .summary = "Removes one copy of an item from a cuckoo filter.",
    },
};
/* clang-format on */

const struct gf_module gf_cuckoo_items_module = {
    .abi = GF_MODULE_ABI,
    .name = "cuckoo_items",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
