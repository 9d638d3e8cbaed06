/* Count-min sketches (Cormode and Muthukrishnan, 2005), and the CMS commands.
 *
 * An item's increments go to one counter in each row, and its estimate is the least of them. A
 * counter that is full stays so.
 */
#include "modules/shapes/rows.h"
#include "modules/sketches/call.h"
#include "modules/sketches/grid.h"
#include "modules/sketches/sizes.h"

#define CELL_SIZE 4 /* unless the client chooses */

struct count_min {
    struct gf_sketch sketch;
    struct gf_grid grid;
    uint64_t total;       /* of all increments */
    bool tells_cell_size; /* its client knows of that option: others refuse it in CMS.INFO */
};

static void rest_save(const struct gf_sketch *sketch, struct gf_saver *saver)
{
    const struct count_min *counts = (const struct count_min *)sketch;

    gf_save_u64(saver, counts->grid.width);
    gf_save_u64(saver, counts->total);
    gf_save_u64(saver, counts->tells_cell_size);
}

static bool rest_load(struct gf_sketch *draft, struct gf_loader *loader)
{
    struct count_min *counts = (struct count_min *)draft;

    if (!gf_grid_load(draft, loader, &counts->grid))
        return false;
    counts->total = gf_load_u64(loader);
    counts->tells_cell_size = gf_load_u64(loader) != 0;
    return counts->total <= INT64_MAX;
}

static const struct gf_sketch_kind kind = {
    .type_id = GF_TYPE_COUNT_MIN,
    .size = sizeof(struct count_min),
    .missing = "CMS: key does not exist",
    .busy = "CMS: key already exists",
    .save_rest = rest_save,
    .load_rest = rest_load,
};

static uint8_t cell_size_of(const struct count_min *counts)
{
    return counts->sketch.tables[0].width;
}

/* Replies have signed integers. */
static uint64_t cell_max(const struct count_min *counts)
{
    return cell_size_of(counts) == 8 ? INT64_MAX : (UINT64_C(1) << 8 * cell_size_of(counts)) - 1;
}

/* ---- a new sketch: each reader returns an error, or NULL ------------------------------------- */

struct shape {
    uint64_t width, depth;
    uint64_t cell_size; /* 0: not given */
};

static const char *dimensions_read(struct gf_args *args, struct shape *shape)
{
    if (!gf_sketch_next_within(args, 1, INT64_MAX, &shape->width))
        return "CMS: invalid width";
    return gf_sketch_next_within(args, 1, INT64_MAX, &shape->depth) ? NULL : "CMS: invalid depth";
}

/* A row is too high by more than 2 / width of the total for at most half of the items. */
static const char *tolerance_read(struct gf_args *args, struct shape *shape)
{
    double error, probability, width;

    if (!gf_bytes_parse_double(gf_args_next(args), &error) || !(error > 0 && error < 1))
        return "CMS: invalid overestimation value";
    if (!gf_bytes_parse_double(gf_args_next(args), &probability) ||
        !(probability > 0 && probability < 1))
        return "CMS: invalid prob value";
    width = 2 / error;
    shape->width = width < (double)UINT32_MAX ? (uint64_t)width : UINT32_MAX;
    shape->width += (double)shape->width < width;
    for (shape->depth = 0; probability < 1; shape->depth++)
        probability *= 2;
    return NULL;
}

static const char *shape_read(struct gf_args *args, struct shape *shape)
{
    const char *error = gf_bytes_is(args->words[0], "CMS.INITBYDIM") ? dimensions_read(args, shape)
                                                                     : tolerance_read(args, shape);

    if (error || gf_args_left(args) == 0)
        return error;
    if (!gf_args_skip_if(args, "CELL_SIZE") || gf_args_left(args) != 1)
        return "ERR syntax error";
    if (!gf_sketch_next_within(args, 1, 8, &shape->cell_size) ||
        __builtin_popcountll(shape->cell_size) != 1)
        return "CMS: CELL_SIZE must be 1, 2, 4 or 8";
    return NULL;
}

static uint64_t size_of(const struct shape *shape)
{
    return gf_grid_size(shape->width, shape->depth,
                        shape->cell_size ? shape->cell_size : CELL_SIZE);
}

uint64_t gf_count_min_size_asked(struct gf_args *args)
{
    struct shape shape = {0};

    return shape_read(args, &shape) ? 0 : size_of(&shape);
}

static struct count_min *counts_create(const struct shape *shape, struct gf_pace *pace)
{
    struct count_min *counts = gf_sketch_create(&kind);

    counts->grid = (struct gf_grid){(uint32_t)shape->width, (uint32_t)shape->depth};
    counts->tells_cell_size = shape->cell_size != 0;
    if (gf_sketch_table_add(&counts->sketch, shape->width * shape->depth,
                            shape->cell_size ? shape->cell_size : CELL_SIZE, pace))
        return counts;
    gf_sketch_destroy(counts);
    return NULL;
}

static void init(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct shape shape = {0};

    if (gf_sketch_passes(x, shape_read(x->args, &shape)) &&
        gf_sketch_may_create(x, &place, &kind, size_of(&shape)) &&
        gf_sketch_store(x, &place, counts_create(&shape, &x->pace)))
        gf_reply_ok(x->reply);
}

/* ---- items ----------------------------------------------------------------------------------- */

static uint64_t sum_up_to(uint64_t a, uint64_t b, uint64_t max)
{
    return b > max || a > max - b ? max : a + b;
}

/* Returns the item's estimate afterwards. With an increment of 0 it changes nothing. */
static uint64_t item_add(struct gf_exec *x, struct count_min *counts, uint32_t word,
                         uint64_t increment)
{
    uint64_t hash = gf_sketch_hash(x, word), max = cell_max(counts), least = max;

    for (uint32_t row = 0; row < counts->grid.depth; row++) {
        uint32_t index = gf_grid_next(counts->grid, row, &hash);
        uint64_t count = sum_up_to(gf_cells_get(counts->sketch.tables, index), increment, max);

        if (increment > 0)
            gf_sketch_set(&counts->sketch, 0, index, count);
        least = count < least ? count : least;
        gf_exec_pause(x, 1);
    }
    return least;
}

static const char *increments_check(struct gf_exec *x)
{
    for (uint32_t i = x->args->index + 1; i < x->args->count; i += 2) {
        int64_t increment;

        if (!gf_bytes_parse_i64(x->args->words[i], &increment))
            return "CMS: Cannot parse number";
        if (increment < 0)
            return "CMS: Number cannot be negative";
        gf_exec_pause(x, 1);
    }
    return NULL;
}

static void items_add(struct gf_exec *x, struct count_min *counts)
{
    gf_reply_array(x->reply, gf_args_left(x->args) / 2);
    for (uint32_t i = x->args->index; i < x->args->count; i += 2) {
        int64_t increment = 0;
        uint64_t count;

        (void)gf_bytes_parse_i64(x->args->words[i + 1], &increment);
        count = item_add(x, counts, i, (uint64_t)increment);
        counts->total = sum_up_to(counts->total, (uint64_t)increment, INT64_MAX);
        if (count == cell_max(counts))
            gf_reply_error_text(x->reply, "CMS: INCRBY overflow");
        else
            gf_reply_int(x->reply, (int64_t)count);
    }
    /* An overflow is no failure: the log would then take the whole sketch. */
    x->reply->failed = false;
}

static void incrby(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    uint64_t words = gf_args_left(x->args);
    struct count_min *counts;

    if (words % 2 != 0) {
        gf_sketch_wrong_arity(x, "cms.incrby");
        return;
    }
    counts = gf_sketch_existing(x, &place, &kind);
    if (!counts || gf_sketch_is_long(x, 1 + counts->grid.depth / 2, 0) ||
        !gf_sketch_passes(x, increments_check(x)))
        return;
    if (!gf_cells_reserve(counts->sketch.tables, words / 2 * counts->grid.depth)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    items_add(x, counts);
    gf_exec_changed(x, x->db, place.key, GF_EVENT_MODULE, NULL);
}

static void query(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct count_min *counts = gf_sketch_existing(x, &place, &kind);

    if (!counts || gf_sketch_is_long(x, counts->grid.depth, 0))
        return;
    gf_reply_array(x->reply, gf_args_left(x->args));
    for (uint32_t i = x->args->index; i < x->args->count; i++)
        gf_reply_int(x->reply, (int64_t)item_add(x, counts, i, 0));
}

static void info_reply(struct gf_reply *reply, const struct count_min *counts)
{
    const struct gf_sketch_fact facts[] = {{"width", counts->grid.width},
                                           {"depth", counts->grid.depth},
                                           {"count", counts->total},
                                           {"cell size", cell_size_of(counts)}};
    size_t count = GF_COUNT(facts) - !counts->tells_cell_size;

    gf_reply_map(reply, count);
    gf_sketch_reply_facts(reply, facts, count);
}

static void info(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    const struct count_min *counts = gf_sketch_existing(x, &place, &kind);

    if (counts)
        info_reply(x->reply, counts);
}

/* ---- CMS.MERGE: the sum is a new sketch, so that an overflow changes nothing ----------------- */

#define FIRST_SOURCE 3 /* word */

struct source {
    const struct count_min *counts;
    int64_t weight;
};

struct merge {
    struct gf_exec *x;
    const struct count_min *old;
    struct gf_rows sources; /* struct source */
};

static bool is_out_of_memory(struct gf_exec *x, bool has_memory)
{
    if (!has_memory)
        gf_reply_error(x->reply, GF_MSG_OOM);
    return !has_memory;
}

static bool source_read(struct merge *merge, uint32_t word, uint32_t weight_word)
{
    struct gf_exec *x = merge->x;
    struct source source = {.counts = gf_sketch_of_word(x, word, &kind), .weight = 1};
    struct source *row;

    if (!source.counts)
        return false;
    if (weight_word < x->args->count &&
        !gf_bytes_parse_i64(x->args->words[weight_word], &source.weight))
        return gf_sketch_passes(x, "CMS: invalid weight value");
    if (source.counts->grid.width != merge->old->grid.width ||
        source.counts->grid.depth != merge->old->grid.depth)
        return gf_sketch_passes(x, "CMS: width/depth is not equal");
    row = gf_rows_add(&merge->sources);
    if (is_out_of_memory(x, row != NULL))
        return false;
    *row = source;
    gf_exec_pause(x, 1);
    return true;
}

static bool sources_read(struct merge *merge)
{
    struct gf_args *args = merge->x->args;
    uint64_t count, size = gf_sketch_size(&merge->old->sketch);

    if (!gf_sketch_next_within(args, 1, INT64_MAX, &count))
        return gf_sketch_passes(merge->x, "CMS: invalid numkeys");
    if (gf_args_left(args) < count)
        return gf_sketch_passes(merge->x, "CMS: wrong number of keys");
    if (gf_args_left(args) > count && (gf_args_left(args) != 2 * count + 1 ||
                                       !gf_bytes_is(args->words[FIRST_SOURCE + count], "WEIGHTS")))
        return gf_sketch_passes(merge->x, "CMS: wrong number of keys/weights");
    if (gf_exec_is_long(merge->x, count * (1 + size / 64)))
        return false;
    for (uint32_t word = FIRST_SOURCE; word < FIRST_SOURCE + count; word++) {
        if (!source_read(merge, word, word + (uint32_t)count + 1))
            return false;
    }
    return true;
}

/* Of the sources' cells at `index`, or of their totals. False: the sum is out of range. */
static bool sum_of(const struct merge *merge, const uint32_t *index, uint64_t *ret_sum)
{
    int64_t sum = 0, product;

    for (uint64_t i = 0; i < merge->sources.count; i++) {
        const struct source *source = gf_rows_at(&merge->sources, i);
        uint64_t count =
            index ? gf_cells_get(source->counts->sketch.tables, *index) : source->counts->total;

        if (__builtin_mul_overflow(count, source->weight, &product) ||
            __builtin_add_overflow(sum, product, &sum))
            return false;
        gf_exec_pause(merge->x, !index || (*index + i) % 8 == 0);
    }
    *ret_sum = (uint64_t)sum;
    return sum >= 0 && (!index || *ret_sum <= cell_max(merge->old));
}

static bool sums_write(const struct merge *merge, struct count_min *sum)
{
    struct gf_cells *cells = sum->sketch.tables;
    bool fits = sum_of(merge, NULL, &sum->total);
    uint64_t count;

    for (uint32_t index = 0; fits && index < cells->count; index++) {
        fits = sum_of(merge, &index, &count);
        if (!fits || count == 0)
            continue;
        if (is_out_of_memory(merge->x, gf_cells_reserve(cells, 1)))
            return false;
        gf_cells_set(cells, index, count);
    }
    return gf_sketch_passes(merge->x, fits ? NULL : "CMS: MERGE overflow");
}

static void sum_store(const struct merge *merge, const struct gf_place *place)
{
    const struct count_min *old = merge->old;
    struct gf_exec *x = merge->x;
    struct count_min *sum = counts_create(
        &(struct shape){old->grid.width, old->grid.depth, cell_size_of(old)}, &x->pace);

    if (is_out_of_memory(x, sum != NULL))
        return;
    sum->tells_cell_size = old->tells_cell_size;
    if (sums_write(merge, sum))
        gf_sketch_store_merged(x, place, sum);
    else
        gf_sketch_destroy(sum);
}

static void merge_run(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct merge merge = {
        .x = x, .old = gf_sketch_existing(x, &place, &kind), .sources.size = sizeof(struct source)};

    if (merge.old && sources_read(&merge))
        sum_store(&merge, &place);
    gf_rows_deinit(&merge.sources, &x->pace);
}

/* clang-format off */
#define ROW GF_SKETCH_ROW("cms")
#define INITS .run = init, .arity = -4, GF_SKETCH_CREATES(GF_FAST | GF_SLICED),                    \
    .complexity = "O(N), N = counters"
#define CELL_SIZE_ARG GF_SKETCH_OPTION("cell-size", INTEGER, "CELL_SIZE")

static const struct gf_command commands[] = {
    {
        .name = "CMS.INITBYDIM", ROW, INITS,
        .summary = "Makes a count-min sketch with so many counters.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("width", INTEGER), GF_SKETCH_ARG("depth", INTEGER),
                CELL_SIZE_ARG),
    },
    {
        .name = "CMS.INITBYPROB", ROW, INITS,
        .summary = "Makes a count-min sketch for an error, and a probability of exceeding it.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARG("error", DOUBLE), GF_SKETCH_ARG("probability", DOUBLE),
                CELL_SIZE_ARG),
    },
    {
        .name = "CMS.INCRBY", .run = incrby, .arity = -4, ROW,
        GF_SKETCH_WRITES(GF_GROWS | GF_SLICED), .complexity = "O(D) per item, D = depth",
        .summary = "Adds to the counts of items in a count-min sketch; answers the new ones.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_INCREMENTS),
    },
    {
        .name = "CMS.QUERY", .run = query, .arity = -3, ROW, GF_SKETCH_READS(GF_SLICED),
        .complexity = "O(D) per item, D = depth",
        .summary = "The counts of items in a count-min sketch; they may be too high.",
        GF_ARGS(GF_SKETCH_KEY, GF_SKETCH_ARGS("item", STRING)),
    },
    {
        .name = "CMS.MERGE", .run = merge_run, ROW, GF_SKETCH_MERGES,
        .complexity = "O(N), N = counters of all sources",
        .summary = "Overwrites a count-min sketch with the weighted sum of others.",
        GF_ARGS(GF_SKETCH_ARG("destination", KEY), GF_SKETCH_ARG("numkeys", INTEGER),
                GF_SKETCH_ARGS("source", KEY),
                {.name = "weight", .type = GF_ARG_INTEGER, .token = "WEIGHTS",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    {
        .name = "CMS.INFO", .run = info, .arity = 2, ROW, GF_SKETCH_READS(GF_FAST),
        .complexity = "O(1)", .summary = "The width, depth and total count of a count-min sketch.",
        GF_ARGS(GF_SKETCH_KEY),
    },
};
/* clang-format on */

GF_SKETCH_TYPE(kind, GF_TYPE_COUNT_MIN, "CMSk-TYPE");

const struct gf_module gf_count_min_module = {
    .abi = GF_MODULE_ABI,
    .name = "count_min",
    .type = &sketch_type,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
    .pieces = &sketch_pieces,
};
