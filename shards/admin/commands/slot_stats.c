/* CLUSTER SLOT-STATS: the keys of each slot, and what its commands have cost (stats/usage.h).
 *
 * The first round adds up the costs from all cores. Nothing keeps the number of keys in a slot,
 * because every write would pay for that. So further rounds count them, in those partitions that
 * the answer needs.
 */
#include <stdlib.h>

#include "core/assert.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/admin/commands/key_walk.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/base/partitions/slot.h"
#include "shards/base/placement/directory.h"
#include "shards/base/settings/slot_metrics.h"
#include "shards/base/stats/usage.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

#define LIMIT_DEFAULT 16
#define MEMORY_SAMPLES 5 /* as MEMORY USAGE */
#define ROUND_KEYS 1024  /* a core begins no other partition in a round that has seen so many */

/* The first two come from a walk through the keys. */
enum column { KEYS, MEMORY, CPU, BYTES_IN, BYTES_OUT, COLUMNS };

static const struct {
    const char *name;
    uint32_t needs; /* enum gf_slot_metric */
    uint64_t unit;
} columns[COLUMNS] = {
    {.name = "key-count", .unit = 1},
    {.name = "memory-bytes", .needs = GF_SLOT_METRIC_MEM, .unit = 1},
    {.name = "cpu-usec", .needs = GF_SLOT_METRIC_CPU, .unit = 1000},
    {.name = "network-bytes-in", .needs = GF_SLOT_METRIC_NET, .unit = 1},
    {.name = "network-bytes-out", .needs = GF_SLOT_METRIC_NET, .unit = 1},
};

struct query {
    int first;
    int last;
    int order; /* a column; COLUMNS: by slot */
    bool ascends;
    uint32_t limit;
    uint32_t metrics; /* that are counted */
};

struct row {
    int64_t rank; /* the lowest comes first */
    int slot;
};

struct stats_fanout {
    struct gf_fanout_command fanout; /* first */
    struct query query;
    bool has_costs;
    bool gave_up;
    uint32_t rows_count;
    struct row rows[GF_SLOTS];
    bool is_needed[GF_PARTITIONS_MAX];
    _Atomic uint64_t figures[GF_SLOTS][COLUMNS]; /* any core may have run a slot's commands */
};

struct core_walk {
    struct stats_fanout *stats;
    const struct gf_worker *worker;
    struct gf_key_walk walk;
    uint32_t index; /* among the core's partitions */
    uint32_t seen;  /* keys in this round */
    bool finished;
};

static bool query_shows(const struct query *query, int column)
{
    return (columns[column].needs & ~query->metrics) == 0;
}

/* ---- on every core --------------------------------------------------------------------------- */

static void costs_add(struct stats_fanout *stats, const struct gf_slot_usage *slots)
{
    for (int slot = stats->query.first; slots && slot <= stats->query.last; slot++) {
        if (slots[slot].bytes_in == 0)
            continue;
        stats->figures[slot][CPU] += slots[slot].duration_ns;
        stats->figures[slot][BYTES_IN] += slots[slot].bytes_in;
        stats->figures[slot][BYTES_OUT] += slots[slot].bytes_out;
    }
}

static size_t key_memory(const struct gf_worker *worker, const struct gf_object *object)
{
    const struct gf_type *const *types = gf_registry_types(worker->plugins->registry);

    return gf_type_memory(types[gf_object_type(object)], object, MEMORY_SAMPLES, NULL);
}

static void key_count(void *context, struct gf_object *object)
{
    struct core_walk *own = context;
    _Atomic uint64_t *figures = own->stats->figures[gf_slot_of(gf_object_key(object))];

    figures[KEYS]++;
    if (query_shows(&own->stats->query, MEMORY))
        figures[MEMORY] += key_memory(own->worker, object);
    own->seen++;
}

static void stats_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct core_walk *own = gf_fanout_command_slot(fanout, worker->core->id);

    if (!own->stats->has_costs) {
        costs_add(own->stats, worker->usage->slots);
        return;
    }
    own->worker = worker;
    own->walk.reads_values = query_shows(&own->stats->query, MEMORY);
    for (own->seen = 0; own->index < worker->owned_count; own->index++) {
        own->walk.partition = worker->owned[own->index];
        if (!own->stats->is_needed[own->walk.partition])
            continue;
        if (own->seen >= ROUND_KEYS || !gf_key_walk_step(worker, &own->walk, key_count, own) ||
            own->walk.gave_up)
            return;
    }
    own->finished = true;
}

/* ---- at home --------------------------------------------------------------------------------- */

static int64_t figure_of(const struct stats_fanout *stats, int slot, int column)
{
    return (int64_t)(stats->figures[slot][column] / columns[column].unit);
}

static int row_compare(const void *a, const void *b)
{
    const struct row *x = a;
    const struct row *y = b;

    return x->rank == y->rank ? x->slot - y->slot : x->rank < y->rank ? -1 : 1;
}

static void rows_sort_and_limit(struct stats_fanout *stats)
{
    const struct query *query = &stats->query;

    for (struct row *row = stats->rows; row < stats->rows + stats->rows_count; row++)
        row->rank = figure_of(stats, row->slot, query->order) * (query->ascends ? 1 : -1);
    qsort(stats->rows, stats->rows_count, sizeof(struct row), row_compare);
    if (stats->rows_count > query->limit)
        stats->rows_count = query->limit;
}

static void rows_choose(struct stats_fanout *stats)
{
    const struct gf_worker *worker = stats->fanout.worker;
    bool one_core = gf_conn_sees_one_core(stats->fanout.conn);
    uint32_t shift = worker->server->router.slot_shift;

    for (int slot = stats->query.first; slot <= stats->query.last; slot++) {
        uint16_t core = worker->homes[slot >> shift];

        if (one_core ? core == worker->core->id : core != GF_NOT_HERE)
            stats->rows[stats->rows_count++].slot = slot;
    }
    if (stats->query.order > MEMORY && stats->query.order != COLUMNS)
        rows_sort_and_limit(stats);
    for (uint32_t i = 0; i < stats->rows_count; i++)
        stats->is_needed[stats->rows[i].slot >> shift] = true;
}

static bool stats_again(struct gf_fanout_command *fanout)
{
    struct stats_fanout *stats = gf_container(fanout, struct stats_fanout, fanout);
    bool finished = true;

    if (!stats->has_costs)
        rows_choose(stats);
    stats->has_costs = true;
    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        const struct core_walk *own = gf_fanout_command_slot(fanout, core);

        finished &= own->finished;
        stats->gave_up |= own->walk.gave_up;
    }
    return !finished && !stats->gave_up;
}

static void reply_row(struct gf_reply *reply, const struct stats_fanout *stats, int slot)
{
    uint64_t shown = 0;

    for (int column = 0; column < COLUMNS; column++)
        shown += query_shows(&stats->query, column);
    gf_reply_array(reply, 2);
    gf_reply_int(reply, slot);
    gf_reply_map(reply, shown);
    for (int column = 0; column < COLUMNS; column++) {
        if (query_shows(&stats->query, column))
            gf_reply_field_int(reply, columns[column].name, figure_of(stats, slot, column));
    }
}

static void stats_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct stats_fanout *stats = gf_container(fanout, struct stats_fanout, fanout);

    if (stats->gave_up) {
        gf_reply_error(reply, GF_MSG_SLOT_IN_USE);
        return;
    }
    if (stats->query.order <= MEMORY)
        rows_sort_and_limit(stats);
    gf_reply_array(reply, stats->rows_count);
    for (uint32_t i = 0; i < stats->rows_count; i++)
        reply_row(reply, stats, stats->rows[i].slot);
}

static const struct gf_fanout_command_kind stats_kind = {
    .size = sizeof(struct stats_fanout),
    .slot_size = sizeof(struct core_walk),
    .on_core = stats_on_core,
    .again = stats_again,
    .answer = stats_answer,
};

/* ---- the command ----------------------------------------------------------------------------- */

static bool range_read(struct gf_exec *x, struct query *query)
{
    query->first = (int)gf_args_next_within(x->args, 0, GF_SLOTS - 1, GF_MSG_BAD_SLOT);
    query->last = (int)gf_args_next_within(x->args, 0, GF_SLOTS - 1, GF_MSG_BAD_SLOT);
    if (!gf_args_ok(x->args, x->reply))
        return false;
    if (query->first > query->last)
        gf_reply_error_format(x->reply, GF_MSG_SLOT_RANGE, x->args->words[3], x->args->words[4]);
    return query->first <= query->last;
}

static bool order_read(struct gf_exec *x, struct query *query)
{
    uint32_t directions = 0;
    uint32_t limits = 0;

    query->order = 0;
    while (query->order < COLUMNS && !gf_args_skip_if(x->args, columns[query->order].name))
        query->order++;
    if (query->order == COLUMNS || !query_shows(query, query->order))
        gf_args_fail(x->args, GF_MSG_SLOT_STATS_METRIC);
    while (limits < 2 && directions < 2) {
        if (gf_args_left(x->args) > 1 && gf_args_skip_if(x->args, "LIMIT")) {
            query->limit =
                (uint32_t)gf_args_next_within(x->args, 1, GF_SLOTS, GF_MSG_SLOT_STATS_LIMIT);
            limits++;
        } else if (gf_args_skip_if(x->args, "ASC")) {
            query->ascends = true;
            directions++;
        } else if (gf_args_skip_if(x->args, "DESC")) {
            directions++;
        } else {
            return gf_args_finish(x->args, x->reply);
        }
    }
    gf_args_fail(x->args, GF_MSG_SLOT_STATS_TWICE);
    return gf_args_ok(x->args, x->reply);
}

static bool query_read(struct gf_exec *x, struct query *query)
{
    x->args->index = 2;
    if (x->args->count == 5 && gf_args_skip_if(x->args, "SLOTSRANGE"))
        return range_read(x, query);
    if (gf_args_skip_if(x->args, "ORDERBY"))
        return order_read(x, query);
    gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, x->args->words[1],
                          GF_BYTES("CLUSTER"));
    return false;
}

static void cluster_slot_stats(struct gf_exec *x)
{
    struct query query = {
        .last = GF_SLOTS - 1,
        .order = COLUMNS,
        .limit = LIMIT_DEFAULT,
        .metrics = gf_session_of(x)->worker->usage->slot_metrics,
    };
    struct stats_fanout *stats;

    if (!query_read(x, &query))
        return;
    stats = gf_container(gf_fanout_command_create(x, &stats_kind), struct stats_fanout, fanout);
    stats->query = query;
    stats->fanout.reads_keys = true;
    for (uint32_t core = 0; core < stats->fanout.cores_count; core++)
        *(struct core_walk *)gf_fanout_command_slot(&stats->fanout, core) =
            (struct core_walk){.stats = stats, .walk = gf_key_walk_of(x, 0)};
    gf_fanout_command_start(&stats->fanout);
}

/* clang-format off */
static const struct gf_arg filters[] = {
    {.name = "slotsrange", .type = GF_ARG_BLOCK, .token = "SLOTSRANGE",
     GF_ARGS({.name = "start-slot", .type = GF_ARG_INTEGER},
             {.name = "end-slot", .type = GF_ARG_INTEGER})},
    {.name = "orderby", .type = GF_ARG_BLOCK, .token = "ORDERBY",
     GF_ARGS({.name = "metric", .type = GF_ARG_STRING},
             {.name = "limit", .type = GF_ARG_INTEGER, .token = "LIMIT", .flags = GF_ARG_OPTIONAL},
             {.name = "order", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
              GF_ARGS({.name = "asc", .type = GF_ARG_TOKEN, .token = "ASC"},
                      {.name = "desc", .type = GF_ARG_TOKEN, .token = "DESC"})})},
};

static const struct gf_command subcommands[] = {
    {
        .name = "SLOT-STATS", .run = cluster_slot_stats, .flags = GF_HOME | GF_STALE_OK,
        .traits = GF_COUNTS_KEYS,
        .arity = -4,
        .since = "8.2.0", .group = "cluster",
        .complexity = "O(N) in the number of keys of the slots' partitions",
        .summary = "The keys, time and traffic of this node's slots.",
        .tips = "nondeterministic_output|request_policy:all_shards",
        GF_ARGS({.name = "filter", .type = GF_ARG_ONEOF, .args = filters,
                 .args_count = GF_COUNT(filters)}),
    },
};

static const struct gf_command commands[] = {
    {
        .name = "CLUSTER", .arity = -2,
        .since = "3.0.0", .group = "cluster", .complexity = "As the subcommand's.",
        .summary = "The nodes, and who has which slots.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_slot_stats_module = {
    .abi = GF_MODULE_ABI,
    .name = "slot_stats",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
