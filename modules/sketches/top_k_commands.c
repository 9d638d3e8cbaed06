/* The type of Top-Ks, and the TOPK commands. */
#include "core/alloc.h"
#include "modules/shapes/rows.h"
#include "modules/sketches/call.h"
#include "modules/sketches/sizes.h"
#include "modules/sketches/top_k.h"

#define INCREMENT_MAX 100000
#define BAD_INCREMENT                                                                              \
    "TopK: increment must be an integer greater or equal to 0 and smaller or equal to 100,000"

/* ---- a new one ------------------------------------------------------------------------------- */

struct shape {
    uint64_t k, width, depth;
    double decay;
};

/* Returns an error, or NULL. */
static const char *shape_read(struct gf_args *args, struct shape *shape)
{
    *shape = (struct shape){.width = 8, .depth = 7, .decay = 0.9};
    if (!gf_sketch_next_within(args, 1, GF_TOP_K_MAX, &shape->k))
        return "TopK: invalid k";
    if (gf_args_left(args) == 0)
        return NULL;
    if (!gf_sketch_next_within(args, 1, UINT32_MAX, &shape->width))
        return "TopK: invalid width";
    if (!gf_sketch_next_within(args, 1, UINT32_MAX, &shape->depth))
        return "TopK: invalid depth";
    if (!gf_bytes_parse_double(gf_args_next(args), &shape->decay) ||
        !(shape->decay > 0 && shape->decay <= 1))
        return "TopK: invalid decay value. must be '<= 1' & '> 0'";
    return NULL;
}

static uint64_t size_of(const struct shape *shape)
{
    return gf_grid_size(shape->width, shape->depth, GF_TOP_K_CELL_SIZE) +
           shape->k * sizeof(struct gf_top_entry);
}

uint64_t gf_top_k_size_asked(struct gf_args *args)
{
    struct shape shape;

    return shape_read(args, &shape) ? 0 : size_of(&shape);
}

static void reserve(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct shape shape;
    struct gf_grid grid;

    if (gf_args_left(x->args) != 1 && gf_args_left(x->args) != 4) {
        gf_sketch_wrong_arity(x, "topk.reserve");
        return;
    }
    if (!gf_sketch_passes(x, shape_read(x->args, &shape)) ||
        !gf_sketch_may_create(x, &place, &gf_top_k_kind, size_of(&shape)))
        return;
    grid = (struct gf_grid){(uint32_t)shape.width, (uint32_t)shape.depth};
    if (gf_sketch_store(x, &place, gf_top_k_create((uint32_t)shape.k, grid, shape.decay, &x->pace)))
        gf_reply_ok(x->reply);
}

/* ---- items: they are the rest of the words --------------------------------------------------- */

static struct gf_top_k *next_existing(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);

    return gf_sketch_existing(x, &place, &gf_top_k_kind);
}

static uint64_t item_steps(const struct gf_top_k *top)
{
    return (uint64_t)top->grid.depth + top->sketch.entries_count / 32;
}

static struct gf_top_probe probe_of(struct gf_exec *x, uint32_t word)
{
    return (struct gf_top_probe){
        .item = x->args->words[word], .hash = gf_sketch_hash(x, word), .pace = &x->pace};
}

/* Of the item in `word`; negative: it is wrong. With a stride of 2, each item has its own. */
static int64_t increment_of(const struct gf_args *args, uint32_t word, uint32_t stride)
{
    int64_t increment = 1;

    if (stride == 2 && !gf_bytes_parse_i64(args->words[word + 1], &increment))
        return -1;
    return increment <= INCREMENT_MAX ? increment : -1;
}

/* Returns false if that is answered or postponed. */
static bool items_check(struct gf_exec *x, const struct gf_top_k *top, uint32_t stride)
{
    uint64_t draws = 0;

    if (gf_sketch_is_long(x, item_steps(top), 0))
        return false;
    for (uint32_t i = x->args->index; i < x->args->count; i += stride) {
        int64_t increment = increment_of(x->args, i, stride);

        if (increment < 0)
            return gf_sketch_passes(x, BAD_INCREMENT);
        if (x->args->words[i].size > GF_TOP_K_ITEM_SIZE_MAX)
            return gf_sketch_passes(x, "TopK: an item must not exceed 1 MB");
        if (draws < UINT32_MAX)
            draws += (uint64_t)increment * top->grid.depth / 8;
        gf_exec_pause(x, 1);
    }
    return !gf_exec_is_long(x, draws);
}

/* If the item finds no memory, the reply has failed. The log then takes the value, not the
 * words. */
static void item_add(struct gf_exec *x, struct gf_top_k *top, uint32_t word, uint32_t increment)
{
    struct gf_top_probe probe = probe_of(x, word);
    struct gf_top_item *expelled = NULL;
    uint32_t count =
        increment > 0 ? gf_top_k_raise(top, &probe, increment, gf_sketch_seed(x, word)) : 0;

    if (!gf_top_k_offer(top, &probe, count, &expelled))
        gf_reply_error(x->reply, GF_MSG_OOM);
    else if (expelled)
        gf_reply_bulk(x->reply, gf_top_item_bytes(expelled));
    else
        gf_reply_null(x->reply);
    gf_free(GF_MEMORY_DATA, expelled);
}

static void add_with(struct gf_exec *x, uint32_t stride)
{
    struct gf_top_k *top = next_existing(x);
    uint64_t count = gf_args_left(x->args) / stride;

    if (!top || !items_check(x, top, stride))
        return;
    if (!gf_cells_reserve(top->sketch.tables, count * top->grid.depth)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_reply_array(x->reply, count);
    for (uint32_t i = x->args->index; i < x->args->count; i += stride)
        item_add(x, top, i, (uint32_t)increment_of(x->args, i, stride));
    gf_exec_changed(x, x->db, x->args->words[1], GF_EVENT_MODULE, NULL);
}

static void add(struct gf_exec *x)
{
    add_with(x, 1);
}

static void incrby(struct gf_exec *x)
{
    if (x->args->count % 2 != 0)
        gf_sketch_wrong_arity(x, "topk.incrby");
    else
        add_with(x, 2);
}

static void test_with(struct gf_exec *x, bool counts)
{
    const struct gf_top_k *top = next_existing(x);

    if (!top || gf_sketch_is_long(x, item_steps(top), 0))
        return;
    gf_reply_array(x->reply, gf_args_left(x->args));
    for (uint32_t i = x->args->index; i < x->args->count; i++) {
        struct gf_top_probe probe = probe_of(x, i);

        if (counts)
            gf_reply_int(x->reply, gf_top_k_count(top, &probe));
        else
            gf_reply_bool(x->reply, gf_top_k_has(top, &probe));
    }
}

static void query(struct gf_exec *x)
{
    test_with(x, false);
}

static void count(struct gf_exec *x)
{
    test_with(x, true);
}

/* ---- the whole ------------------------------------------------------------------------------- */

static int entries_compare(const void *context, const void *a, const void *b)
{
    const struct gf_top_entry *first = a, *second = b;

    (void)context;
    return (first->count < second->count) - (first->count > second->count);
}

static bool entries_sort(const struct gf_top_k *top, struct gf_rows *rows, struct gf_pace *pace)
{
    for (uint32_t i = 0; i < top->sketch.entries_count; i++) {
        struct gf_top_entry *row = top->heap[i].item ? gf_rows_add(rows) : NULL;

        if (row)
            *row = top->heap[i];
        else if (top->heap[i].item)
            return false;
        gf_pace_step(pace, 1);
    }
    return gf_rows_sort(rows, entries_compare, NULL, pace);
}

static void entries_reply(struct gf_exec *x, const struct gf_rows *rows, bool with_counts)
{
    gf_reply_array(x->reply, with_counts ? 2 * rows->count : rows->count);
    for (uint64_t i = 0; i < rows->count; i++) {
        const struct gf_top_entry *entry = gf_rows_at(rows, i);

        gf_reply_bulk(x->reply, gf_top_item_bytes(entry->item));
        if (with_counts)
            gf_reply_int(x->reply, entry->count);
        gf_exec_pause(x, 1 + entry->item->size / GF_PACE_STEP_SIZE);
    }
}

static void list(struct gf_exec *x)
{
    const struct gf_top_k *top = next_existing(x);
    bool with_counts = gf_args_skip_if(x->args, "WITHCOUNT");
    struct gf_rows rows = {.size = sizeof(struct gf_top_entry)};

    if (!top || !gf_sketch_passes(x, gf_args_left(x->args) ? "WITHCOUNT keyword expected" : NULL) ||
        gf_exec_is_long(x, 4 * top->sketch.entries_count + top->items_size / GF_PACE_STEP_SIZE))
        return;
    if (entries_sort(top, &rows, &x->pace))
        entries_reply(x, &rows, with_counts);
    else
        gf_reply_error(x->reply, GF_MSG_OOM);
    gf_rows_deinit(&rows, &x->pace);
}

static void info_reply(struct gf_reply *reply, const struct gf_top_k *top)
{
    const struct gf_sketch_fact facts[] = {
        {"k", top->sketch.entries_count}, {"width", top->grid.width}, {"depth", top->grid.depth}};

    gf_reply_map(reply, GF_COUNT(facts) + 1);
    gf_sketch_reply_facts(reply, facts, GF_COUNT(facts));
    gf_reply_status(reply, GF_BYTES("decay"));
    gf_reply_double(reply, top->decay);
}

static void info(struct gf_exec *x)
{
    const struct gf_top_k *top = next_existing(x);

    if (top)
        info_reply(x->reply, top);
}

/* clang-format off */
#define ROW GF_SKETCH_ROW("topk")
#define ADDS GF_SKETCH_WRITES(GF_GROWS | GF_SEEDED | GF_SLICED)
#define ITEMS .arity = -3, GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARGS("item", STRING))

static const struct gf_command commands[] = {
    {
        .name = "TOPK.RESERVE", .run = reserve, .arity = -3, ROW,
        GF_SKETCH_CREATES(GF_FAST | GF_SLICED), .complexity = "O(K + N), N = counters",
        .summary = "Makes an empty list of the most frequent items.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("topk", INTEGER),
                {.name = "params", .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_SKETCH_ARG("width", INTEGER), GF_SKETCH_ARG("depth", INTEGER),
                         GF_SKETCH_ARG("decay", DOUBLE))}),
    },
    {
        .name = "TOPK.ADD", .run = add, ROW, ADDS, ITEMS,
        .complexity = "O(K + D) per item, D = depth",
        .summary = "Counts items in a Top-K; answers those that they expel from its list.",
    },
    {
        .name = "TOPK.INCRBY", .run = incrby, .arity = -4, ROW, ADDS,
        .complexity = "O(K + D * I) per item, D = depth, I = increment",
        .summary = "Counts items several times in a Top-K; answers those that they expel.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_INCREMENTS),
    },
    {
        .name = "TOPK.QUERY", .run = query, ROW, GF_SKETCH_READS(GF_SLICED), ITEMS,
        .complexity = "O(K) per item", .summary = "Which items are in the list of a Top-K.",
    },
    {
        .name = "TOPK.COUNT", .run = count, ROW, GF_SKETCH_READS(GF_SLICED), ITEMS,
        .complexity = "O(D) per item, D = depth",
        .summary = "The counts of items in a Top-K; they may be too low.",
    },
    {
        .name = "TOPK.LIST", .run = list, .arity = -2, ROW, GF_SKETCH_READS(GF_SLICED),
        .complexity = "O(K log K)", .summary = "The items of a Top-K, the most frequent first.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_OPTION("withcount", TOKEN, "WITHCOUNT")),
    },
    {
        .name = "TOPK.INFO", .run = info, .arity = 2, ROW, GF_SKETCH_READS(GF_FAST),
        .complexity = "O(1)", .summary = "The k, width, depth and decay of a Top-K.",
        GF_ARGS(GF_SKETCH_KEY),
    },
};
/* clang-format on */

GF_SKETCH_TYPE(gf_top_k_kind, GF_TYPE_TOP_K, "TopK-TYPE");

const struct gf_module gf_top_k_module = {
    .abi = GF_MODULE_ABI,
    .name = "top_k",
    .type = &sketch_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &sketch_pieces,
};
