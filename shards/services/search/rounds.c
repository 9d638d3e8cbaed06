/* The attempts of a query, and the rounds of an attempt. See rounds.h. */
#include "shards/services/search/rounds.h"

#include <string.h>

#include "core/text.h"
#include "modules/aggregate/aggregate.h"
#include "modules/hybrid/hybrid.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/commands.h"
#include "shards/services/search/cursor.h"
#include "shards/services/search/nodes.h"
#include "shards/worker.h"
#include "shards/base/placement/local_map.h"

#define REST_MIN_NS 1000000u /* between two attempts; it doubles */
#define REST_MAX_NS 32000000u
#define NO_STREAM                                                                                  \
    "ERR the query takes too much memory (search-max-memory): with nodes of 0.2 or too many "      \
    "stages, a cursor holds its whole result"

/* Returns whether the plan can reply. */
static bool rounds_run(struct gf_origin *origin, struct gf_search_nodes *nodes)
{
    enum gf_search_next next = GF_SEARCH_ASK_AGAIN;
    struct gf_buf question = {0};

    gf_cursor_ask(origin, &question);
    while (next == GF_SEARCH_ASK_AGAIN) {
        origin->order.question = question.size > 0 ? gf_buf_bytes(&question) : GF_BYTES("");
        if (!gf_search_nodes_ask(nodes))
            break;
        question.size = 0;
        next = origin->order.engine->merge(origin->plan, nodes->answers, &question);
    }
    gf_buf_deinit(&question);
    origin->plan->elapsed_ns = gf_core_clock_ns(origin->conn->worker->core) - origin->since_ns;
    return next == GF_SEARCH_REPLY && gf_work_ok(&origin->runner.work);
}

static void plan_run(struct gf_origin *origin, struct gf_search_nodes *nodes)
{
    if (origin->plan->timeout_ms >= 0)
        origin->timeout_ms = (uint64_t)origin->plan->timeout_ms;
    if (rounds_run(origin, nodes)) {
        if (origin->cursor)
            gf_cursor_take(origin);
        else
            origin->order.engine->reply(origin->plan, &origin->reply);
    }
    origin->order.engine->destroy(origin->plan);
    origin->plan = NULL;
}

/* Clients match these texts. Without a lease, the node may not know all indexes. */
static void fail_unknown(struct gf_origin *origin)
{
    struct gf_worker *worker = origin->conn->worker;
    const struct gf_search_engine *engine = origin->order.engine;

    if (!gf_local_has_lease(worker))
        gf_runner_fail(&origin->runner, GF_SEARCH_UNSETTLED);
    else if (engine == &gf_search_engine || engine == &gf_aggregate_engine ||
             engine == &gf_hybrid_engine)
        gf_work_fail(&origin->runner.work, "%.*s: no such index",
                     GF_WORK_QUOTE(origin->order.words[1]));
    else
        gf_runner_fail(&origin->runner, GF_INDEX_UNKNOWN);
}

/* A query may start over on whatever its name means now. A deletion may not. */
static bool would_drop_another(const struct gf_search_order *order,
                               const struct gf_instance *instance)
{
    return order->engine == &gf_drop_engine && order->index_id != 0 &&
           order->index_id != instance->id;
}

static void attempt_run(struct gf_origin *origin)
{
    const struct gf_instance *instance =
        gf_indexes_find(origin->conn->worker, origin->order.words[1]);
    struct gf_search_nodes nodes = {.origin = origin};
    const struct gf_schema *schema;

    if (!instance) {
        fail_unknown(origin);
        return;
    }
    if (would_drop_another(&origin->order, instance)) {
        gf_runner_fail(&origin->runner, "ERR the index or its alias changed during the deletion");
        return;
    }
    schema = gf_schema_acquire(instance->schema);
    origin->order.index_id = instance->id;
    if (gf_search_nodes_choose(&nodes))
        origin->plan = gf_host_parse(&origin->runner, &origin->order, schema);
    if (origin->plan)
        plan_run(origin, &nodes);
    gf_search_nodes_clear(&nodes);
    gf_schema_release(schema);
}

static bool is_unsettled(const struct gf_origin *origin)
{
    const char *error = gf_work_error(&origin->runner.work);

    return error && strcmp(error, GF_SEARCH_UNSETTLED) == 0;
}

static void attempts_run(struct gf_origin *origin)
{
    struct gf_runner *runner = &origin->runner;
    const struct gf_worker *worker = runner->task.worker;
    uint64_t rest_ns = REST_MIN_NS;
    uint64_t failed_ns;

    attempt_run(origin);
    failed_ns = worker->core->now_ns;
    while (is_unsettled(origin) && !gf_directory_is_overdue(worker, failed_ns)) {
        gf_work_deinit(&runner->work);
        gf_runner_renew(runner);
        gf_task_wait(&runner->task, rest_ns);
        rest_ns = rest_ns < REST_MAX_NS ? 2 * rest_ns : rest_ns;
        attempt_run(origin);
    }
}

static void memory_renew(struct gf_runner *runner)
{
    gf_work_deinit(&runner->work);
    runner->work.budget.bytes_left = runner->size_max;
}

/* The next row of a cursor may take any number of passes, and some clients take an empty portion
 * for the end. So each step has the time and the work of a query. Without WITHCURSOR, all share
 * them. */
static void step_allow(struct gf_origin *origin)
{
    if (!origin->cursor || !gf_cursor_is_wanted(origin->cursor))
        return;
    origin->untimed_ms = gf_origin_age_ms(origin);
    origin->runner.work.budget.steps_left = origin->conn->worker->settings.search_max_steps;
}

void gf_search_portion(struct gf_origin *origin)
{
    while (gf_work_ok(&origin->runner.work) && origin->cursor && gf_cursor_lacks_rows(origin)) {
        step_allow(origin);
        memory_renew(&origin->runner);
        attempts_run(origin);
    }
    if (origin->cursor)
        gf_cursor_reply(origin);
    memory_renew(&origin->runner); /* no limit may fail it once the cursor is on its way back */
}

/* From another core or node, only the text of an error arrives. */
static bool lacks_memory(const struct gf_origin *origin)
{
    const char *error = gf_work_error(&origin->runner.work);

    return error && strstr(error, "(search-max-memory)");
}

/* At once, the origin holds the parts' rows with their keys, and the result. A scroll needs little
 * more than the result. */
static void large_run(struct gf_origin *origin)
{
    step_allow(origin);
    if (origin->cursor)
        gf_cursor_return(origin, origin->conn->worker);
    gf_work_deinit(&origin->runner.work);
    gf_runner_renew(&origin->runner);
    origin->is_large = true;
    if (origin->may_scroll)
        attempts_run(origin);
    else
        gf_runner_fail(&origin->runner, NO_STREAM);
}

void gf_search_rounds(struct gf_origin *origin)
{
    attempts_run(origin);
    if (lacks_memory(origin) && !origin->is_large && (origin->may_scroll || origin->cursor))
        large_run(origin);
    if (origin->cursor)
        gf_search_portion(origin);
    if (origin->cursor)
        gf_cursor_return(origin, origin->conn->worker);
}
