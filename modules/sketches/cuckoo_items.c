/* The commands that make a cuckoo filter, and add, test and remove items. */
#include "core/alloc.h"
#include "modules/sketches/call.h"
#include "modules/sketches/cuckoo.h"
#include "modules/sketches/sizes.h"

#define FEW_ITEMS 128 /* whose traces are on the stack */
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

/* NULL: no memory. */
static struct gf_cuckoo *filter_create(const struct options *options, struct gf_pace *pace)
{
    struct gf_cuckoo *cuckoo = gf_sketch_create(&gf_cuckoo_kind);

    cuckoo->bucket_size = (uint8_t)options->bucket_size;
    cuckoo->iterations = (uint16_t)options->iterations;
    cuckoo->expansion = (uint16_t)power_of_two_from(options->expansion);
    if (gf_sketch_table_add(&cuckoo->sketch, size_of(options), 1, pace))
        return cuckoo;
    gf_sketch_destroy(cuckoo);
    return NULL;
}

static void reserve(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct options options = defaults;

    if (gf_args_left(x->args) % 2 == 0)
        gf_sketch_wrong_arity(x, "cf.reserve");
    else if (gf_sketch_passes(x, reserve_read(x->args, &options)) &&
             gf_sketch_may_create(x, &place, &gf_cuckoo_kind, size_of(&options)) &&
             gf_sketch_store(x, &place, filter_create(&options, &x->pace)))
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

static uint64_t walk_steps(const struct gf_cuckoo *cuckoo)
{
    return cuckoo ? cuckoo->iterations * (1 + cuckoo->bucket_size / 8u) / 4 : 0;
}

/* It also finds no memory if the command is postponed, for a large layer. */
static struct gf_cuckoo_trace item_add(struct gf_exec *x, struct gf_cuckoo *cuckoo, uint32_t word,
                                       bool only_new)
{
    uint64_t hash = item_hash(x, cuckoo, word), seed = gf_sketch_seed(x, word), size;
    struct gf_cuckoo_trace trace;

    if (only_new && gf_cuckoo_count(cuckoo, hash) > 0)
        return (struct gf_cuckoo_trace){.result = GF_CUCKOO_PRESENT};
    trace = gf_cuckoo_add(cuckoo, hash, seed, &x->pace);
    if (trace.result != GF_CUCKOO_FULL || (size = gf_cuckoo_next_size(cuckoo)) == 0)
        return trace;
    if (!gf_exec_has_room(x, gf_sketch_size(&cuckoo->sketch) + size) ||
        gf_sketch_table_is_long(x, size) ||
        !gf_sketch_table_add(&cuckoo->sketch, size, 1, &x->pace))
        return (struct gf_cuckoo_trace){.result = GF_CUCKOO_NO_MEMORY};
    return gf_cuckoo_add(cuckoo, hash, seed, &x->pace);
}

/* All or none: a replay has no limit of memory, so the log could not take the words of a command
 * that has added only some. It would need the whole filter. */
static bool items_add(struct gf_exec *x, struct gf_cuckoo *cuckoo, bool only_new,
                      struct gf_cuckoo_trace *traces)
{
    uint32_t first = x->args->index, done = 0, layers = cuckoo->sketch.tables_count;

    for (; done < gf_args_left(x->args); done++) {
        traces[done] = item_add(x, cuckoo, first + done, only_new);
        if (traces[done].result == GF_CUCKOO_NO_MEMORY)
            break;
    }
    if (done == gf_args_left(x->args))
        return true;
    while (done-- > 0) {
        gf_cuckoo_undo(cuckoo, traces[done], gf_sketch_seed(x, first + done), &x->pace);
        gf_exec_pause(x, 1);
    }
    gf_cuckoo_drop_layers(cuckoo, layers);
    return false;
}

static void results_reply(struct gf_exec *x, const struct gf_cuckoo_trace *traces, bool only_new)
{
    if (answers_array(x))
        gf_reply_array(x->reply, gf_args_left(x->args));
    for (uint32_t i = 0; i < gf_args_left(x->args); i++) {
        enum gf_cuckoo_result result = traces[i].result;

        if (result == GF_CUCKOO_FULL && !answers_array(x))
            gf_reply_error_text(x->reply, "Filter is full");
        else if (result == GF_CUCKOO_FULL)
            gf_reply_int(x->reply, -1);
        else if (only_new && answers_array(x)) /* CF.INSERTNX has integers in RESP3, too */
            gf_reply_int(x->reply, result == GF_CUCKOO_ADDED);
        else
            gf_reply_bool(x->reply, result == GF_CUCKOO_ADDED);
        gf_exec_pause(x, i % 8 == 7);
    }
}

/* Takes `cuckoo` if it is new. Then it may be NULL, for one that found no memory. */
static void filter_fill(struct gf_exec *x, const struct gf_place *place, struct gf_cuckoo *cuckoo,
                        bool is_new, bool only_new)
{
    struct gf_cuckoo_trace few[FEW_ITEMS], *traces = few;
    uint64_t count = is_new ? 0 : cuckoo->count;

    if (gf_args_left(x->args) > FEW_ITEMS)
        traces = gf_alloc_try(GF_MEMORY_OTHER, gf_args_left(x->args) * sizeof(*traces));
    if (!cuckoo || !traces || !items_add(x, cuckoo, only_new, traces)) {
        gf_sketch_destroy(is_new ? cuckoo : NULL);
        if (!x->postponed)
            gf_reply_error(x->reply, GF_MSG_OOM);
    } else if (!is_new || gf_sketch_store(x, place, cuckoo)) {
        if (!is_new && cuckoo->count != count)
            gf_exec_changed(x, x->db, place->key, GF_EVENT_MODULE, NULL);
        results_reply(x, traces, only_new);
    }
    if (traces != few)
        gf_free(GF_MEMORY_OTHER, traces);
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
    if (!gf_sketch_find(x, &place, &gf_cuckoo_kind, &cuckoo) ||
        gf_sketch_is_long(x, item_steps(cuckoo) + walk_steps(cuckoo), 0))
        return;
    if (cuckoo)
        filter_fill(x, &place, cuckoo, false, only_new);
    else if (options.must_exist)
        gf_reply_error_text(x->reply, gf_cuckoo_kind.missing);
    else if (gf_sketch_may_create(x, &place, &gf_cuckoo_kind, size_of(&options)))
        filter_fill(x, &place, filter_create(&options, &x->pace), true, only_new);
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
