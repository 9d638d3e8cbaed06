/* Routing a command that has several keys, all keys or a cursor. Neighbours in a pipeline are
 * gathered here, so that they lock once. See multi.h. */
#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/registry.h"
#include "modules/strict.h"
#include "shards/clients/conn.h"
#include "shards/map/outbox.h"
#include "shards/requests/answer.h"
#include "shards/requests/batching.h"
#include "shards/requests/borrow.h"
#include "shards/requests/execute.h"
#include "shards/requests/multi.h"
#include "shards/requests/multi_state.h"
#include "shards/requests/plan.h"
#include "shards/requests/request.h"
#include "shards/requests/scan_relay.h"
#include "shards/requests/slice.h"
#include "shards/worker.h"

/* Of commands that go together: what they lock, they lock for all. With `--durability async` others
 * run while the disk works, but not with these keys: so they are fewer. MSETs of 10 of 30000 keys,
 * 50 connections, 16 deep: 48000 a second with 1000 keys, 60000 with 40, and 71000 with 16; with a
 * million keys 94000, 94000, and 81000. */
#define MEMBERS_MAX 64
#define KEYS_MAX_ASYNC 32
#define KEYS_MAX 1000
#define WORDS_SIZE_MAX (256u << 10) /* bytes */

static struct gf_request *request_make(struct gf_conn *conn, const struct gf_ahead *ahead,
                                       const struct gf_bytes *words)
{
    struct gf_request *request = gf_request_acquire(conn->worker, conn);

    request->command = ahead->command;
    request->db = conn->session.db;
    request->resp = conn->session.resp;
    request->owner = conn->worker->core->id;
    gf_request_keep_words(request, words, ahead->parsed.words_count);
    gf_list_push_back(&conn->requests, &request->link);
    conn->requests_count++;
    return request;
}

/* Whether a local command has values large enough for slices. GF_POSTPONES decides for itself. */
static bool is_worth_slices(struct gf_conn *conn, const struct gf_ahead *ahead,
                            const struct gf_bytes *words, struct gf_plan *plan)
{
    const struct gf_command *command = ahead->command;

    if (GF_LIKELY((command->flags & (GF_SLICED | GF_POSTPONES)) != GF_SLICED))
        return false;
    if (plan->keys_count == 0) /* SORT with BY; what it names is large */
        return gf_slice_is_worth(conn->worker, command, conn->session.db, words,
                                 ahead->parsed.words_count);
    return gf_slice_plan_is_worth(conn->worker, plan, conn->session.db);
}

/* Returns false: not now. Its way from core to core must not overtake earlier requests. */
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

/* The parts of a split command cannot wait. */
static bool may_block(const struct gf_command *command, const struct gf_plan *plan)
{
    return (command->flags & (GF_BLOCKING | GF_ALL_KEYS | GF_CURSOR)) == GF_BLOCKING &&
           (plan->cores_count == 1 || command->merge == GF_MERGE_NONE);
}

static struct gf_ahead located_of(const struct gf_ahead *ahead, const struct gf_plan *plan)
{
    struct gf_ahead located = *ahead;

    located.partition = plan->first_partition;
    located.key_hash = plan->first_hash;
    located.located = true;
    return located;
}

static void run_here(struct gf_conn *conn, const struct gf_ahead *ahead,
                     const struct gf_bytes *words, const struct gf_plan *plan)
{
    struct gf_ahead located = located_of(ahead, plan);

    (void)gf_execute(conn, conn->worker, &located, words, 1);
}

static bool run_as_sleeper(struct gf_conn *conn, const struct gf_ahead *ahead,
                           const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_ahead located = located_of(ahead, plan);
    struct gf_worker *worker = conn->worker;
    struct gf_worker *owner;

    if (plan->core == worker->core->id || plan->keys_count == 0 ||
        ahead->parsed.size > GF_REQUEST_LARGE ||
        (ahead->command->flags & (GF_SLICED | GF_BLOCKING)) ||
        gf_command_is_strict(ahead->command) || !gf_batching_may_begin(conn) ||
        !gf_borrow_is_on(worker))
        return false;
    owner = gf_borrow_take(worker, plan->core);
    if (!owner || owner->attention != 0 || !gf_locks_idle(&owner->locks))
        return false;
    conn->has_hopped = true;
    (void)gf_execute(conn, owner, &located, words, 1);
    return true;
}

/* Everything is on one core: this one, where it may have to wait behind a lock, or another. */
static bool start_on_one_core(struct gf_conn *conn, const struct gf_ahead *ahead,
                              const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    bool is_scan = (ahead->command->flags & GF_CURSOR) != 0;
    bool names = gf_command_sees_names(ahead->command);
    struct gf_request *request;

    if (!is_scan && plan->core == worker->core->id && gf_plan_is_free(plan, &worker->locks) &&
        !is_worth_slices(conn, ahead, words, plan)) {
        run_here(conn, ahead, words, plan);
        return true;
    }
    /* As a request, it would make requests of the rest of its pipeline, too. */
    if (run_as_sleeper(conn, ahead, words, plan) || gf_batching_add(conn, ahead, 1) == 1)
        return true;
    if (plan->core != worker->core->id && !gf_outbox_room_for_request(worker, plan->core))
        return false;
    request = request_make(conn, ahead, words);
    request->owner = plan->core;
    request->partition = plan->first_partition;
    request->key_hash = plan->first_hash;
    gf_request_set_partitions(request, plan->partitions, gf_plan_hashes(plan),
                              plan->partitions_count);
    if (is_scan) /* it walks on: what follows must not overtake it */
        gf_scan_relay_begin(conn, request);
    gf_request_start(worker, request);
    if (names && conn->requests_count > 0 && !conn->held)
        gf_conn_hold(conn); /* it has not been answered yet, and may wait: others pass it */
    return true;
}

/* Whether the command may be gathered with its neighbours in the pipeline. In a spread cluster,
 * those may belong to other nodes. */
static bool is_gathered(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return (gf_admit_may_skip(conn->worker->attention | conn->attention, ahead->command,
                              ahead->parsed.words_count) ||
            gf_admit_user(conn, ahead, &conn->worker->words.items[ahead->parsed.words_first])) &&
           gf_command_is_sum(ahead->command) && !conn->worker->directory;
}

static enum gf_borrow_result run_borrowed(struct gf_conn *conn, const struct gf_ahead *ahead,
                                          const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_borrow borrow;
    enum gf_borrow_result result = gf_borrow_begin(&borrow, conn, plan, ahead->command->flags);

    if (result != GF_BORROW_DONE)
        return result;
    if (is_worth_slices(conn, ahead, words, plan)) {
        result = GF_BORROW_NEVER;
    } else {
        run_here(conn, ahead, words, plan);
        conn->worker->counters.commands_local--;
        conn->worker->counters.commands_multi++;
    }
    gf_borrow_end(&borrow);
    return result;
}

/* Jobs keep the order of a connection only among themselves, and only on one core. */
static bool start_hot(struct gf_conn *conn, const struct gf_ahead *ahead,
                      const struct gf_bytes *words, struct gf_plan *plan)
{
    if (conn->requests_count > 0 &&
        (conn->jobs_count == 0 || conn->jobs_core != conn->worker->core->id)) {
        gf_conn_drain(conn);
        return false;
    }
    conn->worker->request_hooks->take_hot(request_make(conn, ahead, words), plan);
    return true;
}

/* Returns false: not now. */
static bool start_on_several(struct gf_conn *conn, const struct gf_ahead *ahead,
                             const struct gf_bytes *words, struct gf_plan *plan)
{
    enum gf_borrow_result borrowed = run_borrowed(conn, ahead, words, plan);
    struct gf_request *request;

    if (borrowed == GF_BORROW_DONE)
        return true;
    if (gf_batching_add(conn, ahead, 1) == 1) {
        conn->borrow_since_ns = 0;
        return true;
    }
    if (borrowed == GF_BORROW_LATER || gf_batching_wait(conn, ahead))
        return false;
    if (gf_hot_keys_meet(conn, plan))
        return start_hot(conn, ahead, words, plan);
    request = request_make(conn, ahead, words);
    if (is_gathered(conn, ahead)) {
        conn->gathered = gf_multi_create(conn->worker, request, plan);
    } else {
        gf_conn_hold(conn);
        gf_multi_start(conn->worker, request, plan);
    }
    return true;
}

static bool is_full(const struct gf_worker *worker, const struct gf_multi *multi)
{
    bool async = multi->txn.terms.is_logged && !worker->durable.sync && !gf_epochs_are_on(worker);

    return multi->members_count == MEMBERS_MAX || multi->size >= WORDS_SIZE_MAX ||
           multi->keys_count >= (async ? KEYS_MAX_ASYNC : KEYS_MAX);
}

bool gf_multi_gather(struct gf_conn *conn, const struct gf_ahead *ahead,
                     const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_command *command = ahead->command;
    struct gf_multi *multi = conn->gathered;
    struct gf_plan plan;
    bool joins;

    if (!is_gathered(conn, ahead) || is_full(worker, multi) ||
        conn->requests_count >= conn->requests_max ||
        ((command->flags & GF_GROWS) && !gf_worker_has_room(worker, 0)))
        return false;
    gf_plan_init(&plan, worker, command);
    plan.one_core = gf_conn_sees_one_core(conn);
    joins = gf_plan_keys(&plan, words, ahead->parsed.words_count);
    if (joins) {
        gf_multi_join(worker, multi, request_make(conn, ahead, words), &plan);
        conn->session.last_command = command;
    }
    gf_plan_deinit(&plan);
    return joins;
}

void gf_multi_depart(struct gf_conn *conn)
{
    struct gf_multi *multi = conn->gathered;

    conn->gathered = NULL;
    if (!conn->held)
        gf_conn_hold(conn);
    gf_multi_go(conn->worker, multi);
}

/* A command that lists keys may pass who waits for one: not those of its own connection. Behind a
 * job, only another job may be under way. */
static bool must_drain(const struct gf_conn *conn, struct gf_plan *plan, bool has_keys)
{
    if (conn->jobs_count == 0)
        return gf_command_sees_names(plan->command);
    return !has_keys || !gf_plan_needs_multi(plan, plan->command->flags) ||
           !gf_hot_keys_meet(conn, plan);
}

/* Returns false: not now. */
static bool start_as_job(struct gf_conn *conn, const struct gf_ahead *ahead,
                         const struct gf_bytes *words)
{
    if (conn->requests_count > 0) {
        gf_conn_drain(conn);
        return false;
    }
    return conn->worker->request_hooks->script(conn, ahead->command, words,
                                               ahead->parsed.words_count);
}

bool gf_multi_dispatch(struct gf_conn *conn, const struct gf_ahead *ahead,
                       const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_plan plan;
    bool started = true;
    bool has_keys;

    if (GF_UNLIKELY(gf_may_drop_indexes(worker, ahead->command)) && !worker->directory)
        return start_as_job(conn, ahead, words);
    gf_plan_init(&plan, worker, ahead->command);
    plan.one_core = gf_conn_sees_one_core(conn);
    has_keys = gf_plan_keys(&plan, words, ahead->parsed.words_count);
    if (conn->requests_count > 0 && must_drain(conn, &plan, has_keys)) {
        gf_conn_drain(conn);
        started = false;
    } else if (!has_keys) {
        /* No keys where its row looks for them: the command itself says what is wrong. */
        (void)gf_execute(conn, worker, ahead, words, 1);
    } else if (may_block(ahead->command, &plan)) {
        started = start_blocking(conn, ahead, words, &plan);
    } else if (!gf_plan_needs_multi(&plan, ahead->command->flags)) {
        started = start_on_one_core(conn, ahead, words, &plan);
    } else if ((ahead->command->flags & GF_GROWS) && !gf_worker_has_room(worker, 0)) {
        gf_answer_error(conn, GF_MSG_OOM); /* before any part of it ran */
        gf_worker_stats_of(worker, ahead->command)->rejected++;
    } else {
        conn->has_hopped = true;
        started = start_on_several(conn, ahead, words, &plan);
    }
    gf_plan_deinit(&plan);
    return started;
}
