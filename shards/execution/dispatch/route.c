/* Chooses where a command runs. One whose keys are all on one core runs there: at once, in a
 * batch or as a request. Any other borrows its cores, is split into batches, or becomes a job. */
#include "shards/execution/dispatch/route.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keys/sort.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "modules/strict.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/borrow.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/handover.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/batches/scan_relay.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/calling.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/slice.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

/* For this core, with a copy of the words, and last in its pipeline. */
static struct gf_request *request_make(struct gf_conn *conn, const struct gf_ahead *ahead,
                                       const struct gf_bytes *words)
{
    struct gf_request *request = gf_request_acquire(conn, ahead->command);

    gf_request_keep_words(request, words, ahead->parsed.words_count);
    gf_request_line_up(request);
    return request;
}

/* Returns as gf_plan_keys. The key of a subcommand or of a renamed command is known only after
 * admission. */
static bool plan_make(struct gf_plan *plan, const struct gf_conn *conn,
                      const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    const struct gf_server *server = conn->worker->server;
    uint32_t index = (uint32_t)ahead->command->key_first;

    gf_plan_init(plan, conn->worker, ahead->command);
    plan->one_core = gf_conn_sees_one_core(conn);
    if (!gf_command_has_one_key(ahead->command))
        return gf_plan_keys(plan, words, ahead->parsed.words_count);
    GF_ASSERT(index < ahead->parsed.words_count);
    if (ahead->located)
        gf_plan_only_key(plan, (uint16_t)ahead->partition, ahead->key_hash);
    else
        gf_plan_only_key(plan, (uint16_t)gf_router_partition(&server->router, words[index]),
                         gf_keyspace_hash(server->hash_seed, words[index]));
    return true;
}

/* ---- on one core ----------------------------------------------------------------------------- */

static struct gf_request *request_for_owner(struct gf_conn *conn, const struct gf_ahead *ahead,
                                            const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_request *request = request_make(conn, ahead, words);

    GF_ASSERT(plan->cores_count == 1);
    request->owner = plan->core;
    gf_request_set_key(request, plan->first_partition, plan->first_hash);
    if (plan->keys_count != 1) {
        request->hashes = NULL;
        gf_request_set_partitions(request, plan->partitions, gf_plan_hashes(plan),
                                  plan->partitions_count);
    }
    return request;
}

void gf_route_to_slices(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                        const struct gf_bytes *words)
{
    struct gf_request *request;
    struct gf_plan plan;

    (void)plan_make(&plan, conn, ahead, words); /* it has run, so it has keys */
    request = request_for_owner(conn, ahead, words, &plan);
    gf_plan_deinit(&plan);
    GF_ASSERT(request->owner == owner->core->id);
    gf_request_slice(owner, request);
}

/* Its keys are here, and have values large enough for slices. A command that may postpone itself
 * decides that later. */
static bool is_long(const struct gf_conn *conn, const struct gf_ahead *ahead,
                    const struct gf_bytes *words)
{
    return GF_UNLIKELY(ahead->command->flags & GF_SLICED) &&
           !gf_command_may_postpone(ahead->command) &&
           gf_slice_is_worth(conn->worker, ahead->command, conn->session.db, words,
                             ahead->parsed.words_count);
}

/* As `owner`, which has all partitions of the plan. */
static void run_at_once(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                        const struct gf_bytes *words, const struct gf_plan *plan)
{
    struct gf_ahead located = *ahead;

    located.partition = plan->first_partition;
    located.key_hash = plan->first_hash;
    located.located = true;
    if (GF_UNLIKELY(owner->settings.search_indexes[0]) && (ahead->command->flags & GF_WRITE)) {
        const struct gf_caller caller = gf_conn_caller(conn, conn->worker->core->id);
        const struct gf_run run = gf_run_of(&owner->space.space, &caller, ahead->command, words,
                                            ahead->parsed.words_count, NULL);

        gf_bulk_weigh(&owner->bulk, &run);
    }
    (void)gf_execute(conn, owner, &located, words, 1);
    owner->bulk.client = 0;
}

/* This core, or one that sleeps. NULL: the command cannot run at once. */
static struct gf_worker *owner_at_hand(struct gf_conn *conn, const struct gf_ahead *ahead,
                                       const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    struct gf_worker *owner;

    if (ahead->command->flags & GF_CURSOR)
        return NULL;
    if (plan->core == worker->core->id)
        return conn->batched_count == 0 && !gf_must_be_row(worker, ahead->command) &&
                       gf_plan_is_free(plan, &worker->locks) && !is_long(conn, ahead, words)
                   ? worker
                   : NULL;
    if (ahead->located || plan->keys_count == 0 || ahead->parsed.size > GF_REQUEST_LARGE ||
        (ahead->command->flags & (GF_SLICED | GF_BLOCKING)) ||
        gf_command_is_strict(ahead->command) || !gf_batching_may_begin(conn) ||
        !gf_borrow_is_on(worker))
        return NULL;
    owner = gf_borrow_take(worker, plan->core);
    if (!owner || owner->attention != 0 || !gf_locks_idle(&owner->locks))
        return NULL;
    conn->has_hopped = true;
    return owner;
}

/* SCAN, or a command on all keys of a core. Later commands would pass it, so they wait. SORT with
 * patterns is a job, which lets readers pass between its slices. */
static void start_on_partitions(struct gf_conn *conn, const struct gf_ahead *ahead,
                                const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_request *request;

    if (ahead->command->finds_more) {
        conn->worker->request_hooks->start_command(request_make(conn, ahead, words), plan);
        return;
    }
    request = request_for_owner(conn, ahead, words, plan);
    if (ahead->command->flags & GF_CURSOR)
        gf_scan_relay_begin(conn, request);
    gf_batching_start(conn->worker, request);
    if (conn->requests_count > 0 && !conn->held)
        gf_conn_drain(conn);
}

static bool start_on_one_core(struct gf_conn *conn, const struct gf_ahead *ahead,
                              const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    struct gf_worker *owner = owner_at_hand(conn, ahead, words, plan);
    struct gf_request *request;

    if (owner) {
        run_at_once(conn, owner, ahead, words, plan);
        return true;
    }
    if (plan->keys_count == 0) {
        start_on_partitions(conn, ahead, words, plan);
        return true;
    }
    if (gf_batching_add(conn, ahead, 1) == 1)
        return true;
    if (ahead->parsed.size > GF_REQUEST_LARGE) /* for the copy; its owner may refuse it */
        (void)gf_worker_has_room(worker, gf_words_size(words, ahead->parsed.words_count));
    if (!gf_batching_has_room(worker, plan->core))
        return false;
    request = request_for_owner(conn, ahead, words, plan);
    if (gf_command_has_one_key(ahead->command))
        gf_conn_note_owner(conn, plan->core);
    gf_batching_add_request(request);
    return true;
}

/* ---- on several cores ------------------------------------------------------------------------ */

static bool is_cold(const struct gf_conn *conn, const struct gf_ahead *ahead,
                    const struct gf_bytes *words)
{
    const struct gf_cold_command command = {.row = ahead->command,
                                            .words = words,
                                            .words_count = ahead->parsed.words_count,
                                            .db = conn->session.db};

    return conn->worker->cold && gf_cold_command_would_block(conn->worker, command);
}

/* Returns whether it has run. */
static bool run_borrowed(struct gf_conn *conn, const struct gf_ahead *ahead,
                         const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_borrow borrow;
    bool runs;

    if (!gf_borrow_begin(&borrow, conn, plan))
        return false;
    runs = !is_long(conn, ahead, words) && !is_cold(conn, ahead, words);
    if (runs) {
        run_at_once(conn, conn->worker, ahead, words, plan);
        conn->worker->counters.commands_local--;
        conn->worker->counters.commands_multi++;
    }
    gf_borrow_end(&borrow);
    return runs;
}

static bool start_on_several(struct gf_conn *conn, const struct gf_ahead *ahead,
                             const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;

    if ((ahead->command->flags & GF_GROWS) && !gf_worker_has_room(worker, 0)) {
        gf_answer_error(conn, GF_MSG_OOM, NULL); /* before any part of it ran */
        gf_worker_stats_of(worker, ahead->command)->rejected++;
        return true;
    }
    conn->has_hopped = true;
    if (run_borrowed(conn, ahead, words, plan) || gf_batching_add(conn, ahead, 1) == 1)
        return true;
    if (conn->requests_count > 0) { /* a job keeps its order only with other jobs */
        gf_conn_drain(conn);
        return false;
    }
    worker->request_hooks->start_command(request_make(conn, ahead, words), plan);
    return true;
}

/* ---- the choice ------------------------------------------------------------------------------ */

/* The parts of a split command cannot wait. */
static bool may_block(const struct gf_command *command, const struct gf_plan *plan)
{
    return (command->flags & (GF_BLOCKING | GF_ALL_KEYS | GF_CURSOR)) == GF_BLOCKING &&
           (plan->cores_count == 1 || command->merge == GF_MERGE_NONE);
}

/* Its way from core to core must not overtake earlier requests. */
static bool start_blocking(struct gf_conn *conn, const struct gf_ahead *ahead,
                           const struct gf_bytes *words, const struct gf_plan *plan)
{
    uint32_t count = ahead->parsed.words_count;
    uint32_t *key_words;

    if (plan->cores_count > 1 && conn->requests_count > 0) {
        gf_conn_drain(conn);
        return false;
    }
    key_words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*key_words));
    count = gf_command_keys(ahead->command, words, count, key_words, count);
    gf_waiters_start(request_make(conn, ahead, words), key_words, count);
    gf_free(GF_MEMORY_OTHER, key_words);
    return true;
}

static bool start_as_compound(struct gf_conn *conn, const struct gf_ahead *ahead,
                              const struct gf_bytes *words)
{
    if (conn->requests_count > 0) {
        gf_conn_drain(conn);
        return false;
    }
    return conn->worker->request_hooks->script(conn, ahead->command, words,
                                               ahead->parsed.words_count);
}

static bool start_calling(struct gf_conn *conn, const struct gf_ahead *ahead,
                          const struct gf_bytes *words)
{
    gf_borrow_give_back(conn->worker);
    return conn->worker->request_hooks->script(conn, ahead->command, words,
                                               ahead->parsed.words_count);
}

/* scripts/sort_job.h. Where keys are split among nodes, it has become a job before. */
static bool sorts_as_job(const struct gf_worker *worker, const struct gf_ahead *ahead,
                         const struct gf_bytes *words)
{
    return worker->cold && !worker->layout.splits_keys &&
           gf_sort_has_patterns(ahead->command, words, ahead->parsed.words_count);
}

/* A command without keys has no place in the order. Behind a job, only another job may be under
 * way. One with a single key is cheaper by itself. */
static bool must_drain(const struct gf_conn *conn, struct gf_plan *plan, bool has_keys)
{
    if (conn->requests_count == 0)
        return false;
    if (conn->jobs_count == 0)
        return has_keys && plan->keys_count == 0;
    if (gf_command_has_one_key(plan->command))
        return true;
    return !has_keys || plan->keys_count == 0 || (plan->command->flags & GF_BLOCKING) ||
           conn->jobs_core != conn->worker->core->id || conn->tracking;
}

/* The keys are likely to be on several cores again, and a plan would locate them only to find that
 * out. Nor is a core with connections of its own worth borrowing: it is about to wake, and has the
 * keys in its CPU's cache. */
static bool joins_without_plan(struct gf_conn *conn, const struct gf_ahead *ahead)
{
    if (!conn->order.was_split || ahead->located || !gf_command_is_sum(ahead->command) ||
        gf_balance_is_gathered(&conn->worker->balance) || !gf_batching_may_begin(conn))
        return false;
    conn->order.was_split = false;
    return gf_batching_add(conn, ahead, 1) == 1;
}

bool gf_route(struct gf_conn *conn, const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    bool has_keys, started = true;
    struct gf_plan plan;

    if (gf_calling_is_needed(worker, ahead->command, words, ahead->parsed.words_count))
        return start_calling(conn, ahead, words);
    if (!gf_command_has_keys(ahead->command)) {
        (void)gf_execute(conn, worker, ahead, words, 1);
        return true;
    }
    if (GF_UNLIKELY(gf_may_drop_indexes(worker, ahead->command)) &&
        worker->layout.logs_shared_state)
        return start_as_compound(conn, ahead, words);
    if (joins_without_plan(conn, ahead))
        return true;
    has_keys = plan_make(&plan, conn, ahead, words);
    if (must_drain(conn, &plan, has_keys)) {
        gf_conn_drain(conn);
        started = false;
    } else if (!has_keys) {
        /* No keys where its row looks for them: the command itself says what is wrong. */
        (void)gf_execute(conn, worker, ahead, words, 1);
    } else if (GF_UNLIKELY(plan.keys_count == 0) && sorts_as_job(worker, ahead, words)) {
        started = start_as_compound(conn, ahead, words);
    } else if (may_block(ahead->command, &plan)) {
        started = start_blocking(conn, ahead, words, &plan);
    } else if (conn->jobs_count > 0 && conn->requests_count > 0) { /* wherever its keys are */
        worker->request_hooks->start_command(request_make(conn, ahead, words), &plan);
    } else if (!gf_plan_spans(&plan, ahead->command->flags)) {
        started = start_on_one_core(conn, ahead, words, &plan);
    } else {
        started = start_on_several(conn, ahead, words, &plan);
    }
    gf_plan_deinit(&plan);
    return started;
}
