/* Several sorted sets as one: ZUNION ZINTER ZDIFF, what stores them, and ZINTERCARD.
 *
 * What comes out is first gathered in a table from members to scores, and put in order once it is
 * complete. Unions and intersections begin with the smallest set, as in Redis: sums of
 * floating-point numbers depend on their order.
 */
#include <stdlib.h>

#include "core/alloc.h"
#include "modules/registry.h"
#include "modules/sets/sets.h"
#include "modules/zsets/zsets.h"
#include "modules/zsets/zsets_operation.h"

/* A command line, read. */
struct combination {
    struct gf_zset_operation operation; /* its sources are owned */
    bool stores;
    bool counts; /* ZINTERCARD */
    bool with_scores;
    uint64_t limit; /* of ZINTERCARD; 0 = none */
    struct gf_place target;
};

static int sources_compare(const void *a, const void *b)
{
    const struct gf_zset_source *left = a;
    const struct gf_zset_source *right = b;

    if (left->count != right->count)
        return left->count < right->count ? -1 : 1;
    return left->index < right->index ? -1 : 1;
}

/* The set under the next key; false for another type. */
static bool source_open(struct gf_exec *x, struct gf_zset_source *ret_source)
{
    struct gf_place place = gf_place_next(x);
    struct gf_object *object = gf_place_find(x, &place);

    *ret_source = (struct gf_zset_source){.object = object, .x = x, .weight = 1};
    if (object == NULL)
        return true;
    if (gf_object_type(object) == GF_TYPE_SET) {
        ret_source->is_set = true;
        ret_source->count = gf_set_count(object, x->now_ms);
        return true;
    }
    if (gf_object_type(object) != GF_TYPE_ZSET)
        return false;
    ret_source->zset = gf_zset_of(object);
    ret_source->count = ret_source->zset.count;
    return true;
}

/* How many keys follow: no more than there are words. Remembers mistakes. */
static uint32_t sources_count_read(struct gf_exec *x)
{
    int64_t count = gf_args_next_i64(x->args);

    if (x->args->error != GF_MSG_NONE)
        return 0;
    if (count < 1)
        gf_args_fail(x->args, GF_MSG_KEYS_NEEDED);
    if (count > (int64_t)gf_args_left(x->args))
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    return x->args->error == GF_MSG_NONE ? (uint32_t)count : 0;
}

/* The keys, and what is under them. False when the error was answered. */
static bool sources_read(struct gf_exec *x, struct combination *c)
{
    uint32_t count = sources_count_read(x);

    if (!gf_args_ok(x->args, x->reply))
        return false;
    c->operation.sources = gf_alloc_try(GF_MEMORY_OTHER, count * sizeof(*c->operation.sources));
    if (c->operation.sources == NULL) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    for (; c->operation.sources_count < count; c->operation.sources_count++) {
        if (!source_open(x, &c->operation.sources[c->operation.sources_count])) {
            gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
            return false;
        }
        c->operation.sources[c->operation.sources_count].index = c->operation.sources_count;
    }
    return true;
}

static void weights_read(struct gf_args *args, struct combination *c)
{
    for (uint32_t i = 0; i < c->operation.sources_count; i++) {
        if (!gf_bytes_parse_double(gf_args_next(args), &c->operation.sources[i].weight))
            gf_args_fail(args, GF_MSG_WEIGHT_FLOAT);
    }
}

static void aggregate_read(struct gf_args *args, struct combination *c)
{
    c->operation.ignores_scores = gf_args_skip_if(args, "COUNT");
    if (c->operation.ignores_scores || gf_args_skip_if(args, "SUM"))
        c->operation.aggregate = GF_ZSET_SUM;
    else if (gf_args_skip_if(args, "MIN"))
        c->operation.aggregate = GF_ZSET_MIN;
    else if (gf_args_skip_if(args, "MAX"))
        c->operation.aggregate = GF_ZSET_MAX;
    else
        gf_args_fail(args, GF_MSG_SYNTAX);
}

static bool options_read(struct gf_exec *x, struct combination *c)
{
    struct gf_args *args = x->args;
    bool weighs = c->operation.kind != GF_ZSET_DIFF && !c->counts;

    while (gf_args_left(args) > 0 && args->error == GF_MSG_NONE) {
        if (weighs && gf_args_left(args) > c->operation.sources_count &&
            gf_args_skip_if(args, "WEIGHTS"))
            weights_read(args, c);
        else if (weighs && gf_args_left(args) > 1 && gf_args_skip_if(args, "AGGREGATE"))
            aggregate_read(args, c);
        else if (!c->stores && !c->counts && gf_args_skip_if(args, "WITHSCORES"))
            c->with_scores = true;
        else if (c->counts && gf_args_left(args) > 1 && gf_args_skip_if(args, "LIMIT"))
            c->limit = (uint64_t)gf_args_next_within(args, 0, INT64_MAX, GF_MSG_LIMIT_NEGATIVE);
        else
            gf_args_fail(args, GF_MSG_SYNTAX);
    }
    return gf_args_ok(args, x->reply);
}

static void reply_result(struct gf_exec *x, const struct combination *c, const struct gf_zset *zset)
{
    bool nested = c->with_scores && x->reply->resp == 3;
    struct gf_order_pair pair;
    struct gf_zset_walk walk;

    gf_reply_array(x->reply, c->with_scores && !nested ? zset->count * 2 : zset->count);
    gf_zset_walk_init(&walk, zset, 0, UINT64_MAX, false);
    while (gf_zset_walk_next(&walk, &pair)) {
        gf_zset_reply_pair(x->reply, &pair, c->with_scores, nested);
        gf_exec_pause(x, 1);
    }
}

/* Gathered, put in order, and answered or stored. */
static void combination_finish(struct gf_exec *x, const struct combination *c)
{
    static const char *const events[] = {[GF_ZSET_UNION] = "zunionstore",
                                         [GF_ZSET_INTER] = "zinterstore",
                                         [GF_ZSET_DIFF] = "zdiffstore"};
    struct gf_dict result;
    struct gf_zset zset;

    gf_zset_init(x, &zset);
    zset.keeps_sign = !c->stores;
    gf_dict_init(&result, GF_DICT_SCORES, zset.hash_seed);
    if (!gf_zset_operate(&c->operation, &result) ||
        !gf_zset_fill(&zset, &result, c->operation.pace)) {
        gf_dict_deinit(&result);
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    if (c->stores) {
        gf_zset_store_result(x, &c->target, &zset, events[c->operation.kind]);
    } else {
        reply_result(x, c, &zset);
        if (zset.tree != NULL)
            gf_keyspace_retire(x->keyspace, GF_TYPE_ZSET, zset.tree);
        else
            gf_zset_deinit(&zset);
    }
}

static void combine(struct gf_exec *x, struct combination *c, const char *name)
{
    x->args->error_name = name;
    c->operation.pace = &x->pace;
    if (c->stores)
        c->target = gf_place_next(x);
    if (sources_read(x, c) && options_read(x, c)) {
        if (c->operation.kind != GF_ZSET_DIFF)
            qsort(c->operation.sources, c->operation.sources_count, sizeof(*c->operation.sources),
                  sources_compare);
        if (c->counts)
            gf_reply_int(x->reply, (int64_t)gf_zset_operation_count(&c->operation, c->limit));
        else
            combination_finish(x, c);
    }
    gf_free(GF_MEMORY_OTHER, c->operation.sources);
}

static void zunion(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_UNION}, "zunion");
}

static void zinter(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_INTER}, "zinter");
}

static void zdiff(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_DIFF}, "zdiff");
}

static void zunionstore(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_UNION, .stores = true},
            "zunionstore");
}

static void zinterstore(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_INTER, .stores = true},
            "zinterstore");
}

static void zdiffstore(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_DIFF, .stores = true}, "zdiffstore");
}

static void zintercard(struct gf_exec *x)
{
    combine(x, &(struct combination){.operation.kind = GF_ZSET_INTER, .counts = true},
            "zintercard");
}

static uint32_t read_keys_find(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                               uint32_t max)
{
    return gf_command_counted_keys(words, count, 1, ret_indexes, max);
}

/* The target, and those that a number counts. */
static uint32_t store_keys_find(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                                uint32_t max)
{
    uint32_t found = gf_command_counted_keys(words, count, 2, max > 0 ? ret_indexes + 1 : NULL,
                                             max > 0 ? max - 1 : 0);

    if (found == 0)
        return 0;
    if (max > 0)
        ret_indexes[0] = 1;
    return found + 1;
}

/* clang-format off */

static const struct gf_key_spec zunion_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 1, .counted = true, .step = 1},
};

static const struct gf_key_spec zinter_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 1, .counted = true, .step = 1},
};

static const struct gf_key_spec zdiff_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 1, .counted = true, .step = 1},
};

static const struct gf_key_spec zunionstore_keys[] = {
    {.flags = GF_KEY_OW | GF_KEY_UPDATE, .begin_index = 1, .last = 0, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_key_spec zinterstore_keys[] = {
    {.flags = GF_KEY_OW | GF_KEY_UPDATE, .begin_index = 1, .last = 0, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_key_spec zdiffstore_keys[] = {
    {.flags = GF_KEY_OW | GF_KEY_UPDATE, .begin_index = 1, .last = 0, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_key_spec zintercard_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 1, .counted = true, .step = 1},
};

static const struct gf_history count_history[] = {
    {.since = "8.8.0", .what = "AGGREGATE COUNT."},
};

static const struct gf_command commands[] = {
    {
        .name = "ZUNION", .run = zunion,
        .flags = GF_READ | GF_MOVABLE | GF_SLICED, .arity = -3,
        .find_keys = read_keys_find,
        .key_specs = zunion_keys, .key_specs_count = GF_COUNT(zunion_keys),
        .history = count_history, .history_count = GF_COUNT(count_history),
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N + M log M), N = members of all sets, M = of the union",
        .summary = "The members of any of several sets, with their scores added up.",
        GF_ARGS({.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "weight", .type = GF_ARG_INTEGER, .token = "WEIGHTS",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE},
                {.name = "aggregate", .type = GF_ARG_ONEOF, .token = "AGGREGATE",
                 .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "sum", .type = GF_ARG_TOKEN, .token = "SUM"},
                         {.name = "min", .type = GF_ARG_TOKEN, .token = "MIN"},
                         {.name = "max", .type = GF_ARG_TOKEN, .token = "MAX"},
                         {.name = "count", .type = GF_ARG_TOKEN, .token = "COUNT",
                          .since = "8.8.0"})},
                {.name = "withscores", .type = GF_ARG_TOKEN, .token = "WITHSCORES",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "ZINTER", .run = zinter,
        .flags = GF_READ | GF_MOVABLE | GF_SLICED, .arity = -3,
        .find_keys = read_keys_find,
        .key_specs = zinter_keys, .key_specs_count = GF_COUNT(zinter_keys),
        .history = count_history, .history_count = GF_COUNT(count_history),
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N K + M log M), N = members of the smallest of K sets, M = of all",
        .summary = "The members that all of several sets have, with their scores added up.",
        GF_ARGS({.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "weight", .type = GF_ARG_INTEGER, .token = "WEIGHTS",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE},
                {.name = "aggregate", .type = GF_ARG_ONEOF, .token = "AGGREGATE",
                 .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "sum", .type = GF_ARG_TOKEN, .token = "SUM"},
                         {.name = "min", .type = GF_ARG_TOKEN, .token = "MIN"},
                         {.name = "max", .type = GF_ARG_TOKEN, .token = "MAX"},
                         {.name = "count", .type = GF_ARG_TOKEN, .token = "COUNT",
                          .since = "8.8.0"})},
                {.name = "withscores", .type = GF_ARG_TOKEN, .token = "WITHSCORES",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "ZDIFF", .run = zdiff,
        .flags = GF_READ | GF_MOVABLE | GF_SLICED, .arity = -3,
        .find_keys = read_keys_find,
        .key_specs = zdiff_keys, .key_specs_count = GF_COUNT(zdiff_keys),
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N K + M log M), N = members of the first of K sets, M = of the difference",
        .summary = "The members of the first set that no other one has.",
        GF_ARGS({.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "withscores", .type = GF_ARG_TOKEN, .token = "WITHSCORES",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "ZUNIONSTORE", .run = zunionstore,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_MOVABLE | GF_SLICED, .arity = -4,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .find_keys = store_keys_find,
        .key_specs = zunionstore_keys, .key_specs_count = GF_COUNT(zunionstore_keys),
        .history = count_history, .history_count = GF_COUNT(count_history),
        .since = "2.0.0", .group = "sorted-set",
        .complexity = "O(N + M log M), N = members of all sets, M = of the union",
        .summary = "Stores what ZUNION answers.",
        GF_ARGS({.name = "destination", .type = GF_ARG_KEY},
                {.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "weight", .type = GF_ARG_INTEGER, .token = "WEIGHTS",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE},
                {.name = "aggregate", .type = GF_ARG_ONEOF, .token = "AGGREGATE",
                 .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "sum", .type = GF_ARG_TOKEN, .token = "SUM"},
                         {.name = "min", .type = GF_ARG_TOKEN, .token = "MIN"},
                         {.name = "max", .type = GF_ARG_TOKEN, .token = "MAX"},
                         {.name = "count", .type = GF_ARG_TOKEN, .token = "COUNT",
                          .since = "8.8.0"})}),
    },
    {
        .name = "ZINTERSTORE", .run = zinterstore,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_MOVABLE | GF_SLICED, .arity = -4,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .find_keys = store_keys_find,
        .key_specs = zinterstore_keys, .key_specs_count = GF_COUNT(zinterstore_keys),
        .history = count_history, .history_count = GF_COUNT(count_history),
        .since = "2.0.0", .group = "sorted-set",
        .complexity = "O(N K + M log M), N = members of the smallest of K sets, M = of all",
        .summary = "Stores what ZINTER answers.",
        GF_ARGS({.name = "destination", .type = GF_ARG_KEY},
                {.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "weight", .type = GF_ARG_INTEGER, .token = "WEIGHTS",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE},
                {.name = "aggregate", .type = GF_ARG_ONEOF, .token = "AGGREGATE",
                 .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "sum", .type = GF_ARG_TOKEN, .token = "SUM"},
                         {.name = "min", .type = GF_ARG_TOKEN, .token = "MIN"},
                         {.name = "max", .type = GF_ARG_TOKEN, .token = "MAX"},
                         {.name = "count", .type = GF_ARG_TOKEN, .token = "COUNT",
                          .since = "8.8.0"})}),
    },
    {
        .name = "ZDIFFSTORE", .run = zdiffstore,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_GROWS | GF_MOVABLE | GF_SLICED, .arity = -4,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .find_keys = store_keys_find,
        .key_specs = zdiffstore_keys, .key_specs_count = GF_COUNT(zdiffstore_keys),
        .since = "6.2.0", .group = "sorted-set",
        .complexity = "O(N K + M log M), N = members of the first of K sets, M = of the difference",
        .summary = "Stores what ZDIFF answers.",
        GF_ARGS({.name = "destination", .type = GF_ARG_KEY},
                {.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "ZINTERCARD", .run = zintercard,
        .flags = GF_READ | GF_MOVABLE | GF_SLICED, .arity = -3,
        .find_keys = read_keys_find,
        .key_specs = zintercard_keys, .key_specs_count = GF_COUNT(zintercard_keys),
        .since = "7.0.0", .group = "sorted-set",
        .complexity = "O(N K), N = members of the smallest of K sets",
        .summary = "How many members all of several sets have.",
        GF_ARGS({.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "limit", .type = GF_ARG_INTEGER, .token = "LIMIT",
                 .flags = GF_ARG_OPTIONAL}),
    },
};

/* clang-format on */

const struct gf_module gf_zset_combine_module = {
    .abi = GF_MODULE_ABI,
    .name = "zsets_combine",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
