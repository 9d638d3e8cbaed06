/* Gives an engine this core's index, its values and the user's rights. See host.h. */
#include "shards/services/search/host.h"

#include <stdio.h>

#include "modules/aggregate/index_filter.h"
#include "modules/index/statistics.h"
#include "modules/index/synonyms.h"
#include "modules/keyspace/stub.h"
#include "shards/execution/clients/permit.h"
#include "shards/server.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/indexes/marks.h"
#include "shards/services/search/layout.h"

/* What matching may take without TIMEOUT. A query that reads all of an index takes a small part. */
#define MATCH_STEPS_BASE 10000000u
#define MATCH_STEPS_PER_BYTE 2u /* of the core's index */

static struct gf_host *host_of(struct gf_search_host *host)
{
    return gf_container(host, struct gf_host, host);
}

/* So a query that explodes on a small index ends long before search-timeout. */
static void steps_withhold(struct gf_host *host)
{
    struct gf_budget *budget = &host->runner->work.budget;
    struct gf_index_statistics own = {0};
    uint64_t steps;

    gf_index_add_statistics(host->instance->index, &own);
    steps = MATCH_STEPS_BASE + MATCH_STEPS_PER_BYTE * (own.figures[GF_INDEX_DOCS_SIZE] +
                                                       own.figures[GF_INDEX_INVERTED_SIZE] +
                                                       own.figures[GF_INDEX_VECTORS_SIZE]);
    host->withheld_steps =
        !host->has_timeout && budget->steps_left > steps ? budget->steps_left - steps : 0;
    budget->steps_left -= host->withheld_steps;
}

static void steps_return(struct gf_host *host)
{
    struct gf_work *work = &host->runner->work;

    work->budget.steps_left += host->withheld_steps;
    if (host->withheld_steps > 0 && work->budget.end == GF_BUDGET_NO_STEPS)
        snprintf(work->error, sizeof(work->error),
                 "ERR the query takes too much work; give it a TIMEOUT to let it run");
}

static struct gf_index *index_enter(struct gf_search_host *callbacks)
{
    struct gf_host *host = host_of(callbacks);
    enum gf_instance_entry result = gf_instance_enter(
        host->instance, &host->runner->task, host->runner->work.fields_count, host->takes_starved);

    if (result == GF_INSTANCE_ENTERED) {
        host->stamp = host->instance->worker->indexes->stamp;
        host->runner->entered = host->instance;
        host->runner->blocks_since_ns = 0;
        steps_withhold(host);
        return host->instance->index;
    }
    gf_runner_fail(host->runner,
                   result == GF_INSTANCE_STARVED ? GF_INDEX_STARVED : GF_SEARCH_UNSETTLED);
    return NULL;
}

static void index_leave(struct gf_search_host *callbacks)
{
    steps_return(host_of(callbacks));
    host_of(callbacks)->runner->entered = NULL;
    gf_instance_leave(host_of(callbacks)->instance);
}

static bool key_may_read(struct gf_search_host *callbacks, struct gf_bytes key)
{
    struct gf_host *host = host_of(callbacks);

    return gf_rights_allow_finding(host->user, &host->rights, key);
}

/* The marks of a partition that is away must not be read. */
static bool key_may_have_changed(struct gf_search_host *callbacks)
{
    const struct gf_host *host = host_of(callbacks);
    const struct gf_instance *instance = host->instance;
    const struct gf_worker *worker = instance->worker;
    const struct gf_marks *marks = gf_marks_of(instance, host->key.partition);

    return host->stamp == 0 || instance->is_dropped ||
           gf_index_first_expire_ms(instance->index) <= gf_core_now_ms(worker->core) ||
           gf_locks_is_away(&worker->locks, marks->partition) ||
           !gf_marks_are_valid(marks, worker->partitions[marks->partition]) ||
           gf_marks_may_have_seen(marks, host->key.key, host->key.hash, host->stamp);
}

/* A write since the match may have taken the open key out of the index's FILTER. */
static bool key_is_rejected(struct gf_host *host)
{
    const struct gf_schema *schema = host->schema;

    return schema->filter.data && gf_schema_takes(schema, host->key.object) &&
           key_may_have_changed(&host->host) &&
           !gf_index_filter_takes(schema, host->key.object, host->key.now_ms,
                                  &host->runner->work.budget);
}

/* The key may come from another node's question, so it may be any key. */
static const struct gf_object *key_open(struct gf_search_host *callbacks, struct gf_bytes key)
{
    struct gf_host *host = host_of(callbacks);
    struct gf_task *task = &host->runner->task;
    const struct gf_router *router = &task->worker->server->router;
    uint16_t partition = (uint16_t)gf_router_partition(router, key);

    if (router->owners[partition] != task->worker->core->id ||
        (host->user && !key_may_read(callbacks, key)))
        return NULL;
    callbacks->now_ms = gf_core_now_ms(task->worker->core);
    host->key =
        (struct gf_task_key){.key = key, .partition = partition, .now_ms = callbacks->now_ms};
    if (!gf_task_open(task, &host->key)) {
        gf_runner_fail(host->runner, GF_SEARCH_UNSETTLED);
        return NULL;
    }
    if (host->key.object && !key_is_rejected(host))
        return host->key.object;
    gf_task_close(task);
    return NULL;
}

static bool key_prefetch(struct gf_search_host *callbacks, struct gf_bytes key)
{
    struct gf_task *task = &host_of(callbacks)->runner->task;
    const struct gf_worker *worker = task->worker;
    uint32_t id = gf_router_partition(&worker->server->router, key);
    bool is_here = worker->server->router.owners[id] == worker->core->id &&
                   !gf_locks_is_away(&worker->locks, id);

    return gf_task_prefetch(task, is_here ? worker->partitions[id]->databases[0] : NULL, key);
}

/* After a wait for the key, its partition may be lent to another core. That use is lost. */
static void key_use(struct gf_search_host *callbacks)
{
    const struct gf_task_key *key = &host_of(callbacks)->key;
    struct gf_worker *worker = key->task->worker;
    struct gf_keyspace *keyspace;

    if (gf_locks_is_away(&worker->locks, key->partition))
        return;
    keyspace = worker->partitions[key->partition]->databases[0];
    if (keyspace == key->keyspace)
        (void)gf_keyspace_find_key(keyspace, key->hash, key->key, key->now_ms);
}

static void key_close(struct gf_search_host *callbacks)
{
    gf_task_close(&host_of(callbacks)->runner->task);
}

/* A core that does not know the user yet must not answer as if it had no documents. */
static bool user_admit(struct gf_host *host, const struct gf_search_order *order)
{
    const struct gf_worker *worker = host->runner->task.worker;
    const struct gf_schema *schema = host->schema;

    host->user = gf_permit_limits_of(worker, order->user);
    if (!host->user)
        return true;
    host->user->refs++;
    host->rights = gf_permit_request(worker, order->command, order->words, order->words_count);
    if (gf_rights_check(host->user, &host->rights).reason != GF_DENIED_NOTHING)
        return gf_runner_fail(host->runner, "NOPERM the user's rights have changed");
    for (uint32_t i = 0; i < schema->prefixes_count && !host->host.may_read; i++) {
        if (!gf_rights_allow_prefixes(host->user, &host->rights, &schema->prefixes[i], 1,
                                      GF_GRANT_READ))
            host->host.may_read = key_may_read;
    }
    if (host->host.may_read)
        host->host.rights =
            gf_rights_finding_digest(host->user, &host->rights, worker->server->hash_seed);
    return true;
}

/* ---- the log --------------------------------------------------------------------------------- */

struct log_wait {
    struct gf_settle settle;
    struct gf_task *task;
    bool is_over;
};

static void log_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    struct log_wait *wait = gf_container(settle, struct log_wait, settle);

    (void)worker;
    wait->is_over = true;
    gf_task_wake(wait->task);
}

static void log_await(struct gf_runner *runner)
{
    struct gf_worker *worker = runner->task.worker;
    struct log_wait wait = {.settle = {.position = gf_durable_seen(worker), .done = log_settled},
                            .task = &runner->task};

    if (!gf_durable_wait(worker, &wait.settle))
        return;
    while (!wait.is_over && gf_runner_wait(runner))
        continue;
    gf_durable_cancel(&wait.settle);
}

/* ---- the answer ------------------------------------------------------------------------------ */

struct gf_search_plan *gf_host_parse(struct gf_runner *runner, const struct gf_search_order *order,
                                     const struct gf_schema *schema)
{
    const struct gf_worker *worker = runner->task.worker;
    struct gf_synonyms *synonyms =
        gf_indexes_read_synonyms(worker, schema->name, runner->work.budget.pace);
    struct gf_search_request request = {.words = order->words,
                                        .words_count = order->words_count,
                                        .schema = schema,
                                        .synonyms = synonyms,
                                        .dialect = order->dialect,
                                        .parts_count = order->parts_count};
    struct gf_search_plan *plan;

    plan = order->engine->parse(&runner->work, &request);
    gf_synonyms_release(synonyms);
    return plan;
}

static void engine_run(struct gf_host *host, const struct gf_search_order *order,
                       struct gf_search_plan *given, struct gf_buf *answer)
{
    struct gf_search_plan *plan = given ? given : gf_host_parse(host->runner, order, host->schema);

    if (!plan)
        return;
    host->has_timeout = plan->timeout_ms >= 0;
    (void)order->engine->answer(plan, &host->host, order->question, answer); /* the work tells */
    if (!given)
        order->engine->destroy(plan);
}

void gf_host_answer(struct gf_runner *runner, const struct gf_search_order *order,
                    struct gf_search_plan *plan, struct gf_buf *answer)
{
    struct gf_worker *worker = runner->task.worker;
    struct gf_host host = {
        .host = {.part = order->first_part + worker->core->id,
                 .now_ms = gf_core_now_ms(worker->core),
                 .enter = index_enter,
                 .leave = index_leave,
                 .open = key_open,
                 .close = key_close,
                 .prefetch = worker->cold ? key_prefetch : NULL,
                 .use = order->no_touch ? NULL : key_use,
                 .evicts_by_use = gf_eviction_is_by_use(worker->maxmemory.evictor.policy),
                 .may_have_changed = key_may_have_changed},
        .runner = runner,
        .instance = gf_indexes_find(worker, order->words[1]),
    };

    if (!host.instance || host.instance->id != order->index_id ||
        !gf_layout_is_served(worker, order->layout)) {
        gf_runner_fail(runner, GF_SEARCH_UNSETTLED);
        return;
    }
    host.schema = gf_schema_acquire(gf_instance_acquire(host.instance)->schema);
    if (user_admit(&host, order))
        engine_run(&host, order, plan, answer);
    gf_task_fetch_end(&runner->task);
    gf_user_release(host.user);
    gf_schema_release(host.schema);
    gf_instance_release(host.instance);
    if (gf_work_ok(&runner->work) && worker->record.on && !order->skips_log)
        log_await(runner);
    if (!gf_layout_is_held(worker, order->layout))
        gf_runner_fail(runner, GF_SEARCH_UNSETTLED);
}
