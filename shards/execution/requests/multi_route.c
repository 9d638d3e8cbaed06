/* Chooses the way of a command over several cores. Neighbours in a pipeline are gathered here, so
 * that they lock once. See multi.h. */
#include "core/core.h"
#include "modules/registry.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/batching.h"
#include "shards/execution/requests/borrow.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/multi_state.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/route.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

/* Of commands that go together: what they lock, they lock for all. With `--durability async` others
 * run while the disk works, but not with these keys: so they are fewer. MSETs of 10 of 30000 keys,
 * 50 connections, 16 deep: 48000 a second with 1000 keys, 60000 with 40, and 71000 with 16; with a
 * million keys 94000, 94000, and 81000. */
#define MEMBERS_MAX 64
#define KEYS_MAX_ASYNC 32
#define KEYS_MAX 1000
#define WORDS_SIZE_MAX (256u << 10) /* bytes */

/* Whether the command may be gathered with its neighbours in the pipeline. In a spread cluster,
 * those may belong to other nodes. */
static bool is_gathered(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return (gf_admit_may_skip(conn->worker->attention | conn->attention, ahead->command,
                              ahead->parsed.words_count) ||
            gf_admit_user(conn, ahead, &conn->worker->words.items[ahead->parsed.words_first])) &&
           gf_command_is_sum(ahead->command) && !conn->worker->layout.splits_keys;
}

static bool is_cold(const struct gf_conn *conn, const struct gf_ahead *ahead,
                    const struct gf_bytes *words)
{
    const struct gf_cold_command command = {.row = ahead->command,
                                            .words = words,
                                            .words_count = ahead->parsed.words_count,
                                            .db = conn->session.db};

    return conn->worker->cold && gf_cold_command_would_block(conn->worker, command);
}

static enum gf_borrow_result run_borrowed(struct gf_conn *conn, const struct gf_ahead *ahead,
                                          const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_borrow borrow;
    enum gf_borrow_result result = gf_borrow_begin(&borrow, conn, plan, ahead->command->flags);

    if (result != GF_BORROW_DONE)
        return result;
    if (gf_route_is_long(conn, ahead, words, plan) || is_cold(conn, ahead, words)) {
        result = GF_BORROW_NEVER;
    } else {
        gf_route_run(conn, conn->worker, ahead, words, plan);
        conn->worker->balance.stalls += (ahead->command->flags & GF_WRITE) &&
                                        plan->cores_count > 1 && !gf_command_is_sum(ahead->command);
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
    conn->worker->request_hooks->take_hot(gf_route_request(conn, ahead, words), plan);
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
    request = gf_route_request(conn, ahead, words);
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
        gf_multi_join(worker, multi, gf_route_request(conn, ahead, words), &plan);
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

bool gf_multi_dispatch(struct gf_conn *conn, const struct gf_ahead *ahead,
                       const struct gf_bytes *words, struct gf_plan *plan)
{
    if ((ahead->command->flags & GF_GROWS) && !gf_worker_has_room(conn->worker, 0)) {
        gf_answer_error(conn, GF_MSG_OOM); /* before any part of it ran */
        gf_worker_stats_of(conn->worker, ahead->command)->rejected++;
        return true;
    }
    conn->has_hopped = true;
    return start_on_several(conn, ahead, words, plan);
}
