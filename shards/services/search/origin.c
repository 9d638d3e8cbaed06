/* Holds the connection, queues the request, stops it, and answers. See origin.h. */
#include "shards/services/search/origin.h"

#include "shards/cluster/transport/served.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/search.h"

#define GRACE_MS 250u /* a client that has only shut its socket for sending still gets a reply */

struct held {
    struct gf_fanout_command fanout; /* first */
    struct gf_origin *origin;
};

/* All cores of a node build at about the same pace, so this core speaks for them. */
static const char *why_late(const struct gf_origin *origin)
{
    const struct gf_instance *instance =
        gf_indexes_find(origin->conn->worker, origin->order.words[1]);

    return instance && gf_instance_progress(instance) < 1
               ? "LOADING the index is being built; FT.INFO has percent_indexed"
               : "Timeout limit was reached";
}

uint64_t gf_origin_age_ms(const struct gf_origin *origin)
{
    return (origin->conn->worker->core->now_ns - origin->since_ns) / 1000000u;
}

static const char *why_stop(struct gf_runner *runner)
{
    struct gf_origin *origin = gf_container(runner, struct gf_origin, runner);
    const struct gf_worker *worker = runner->task.worker;
    uint64_t age_ms = gf_origin_age_ms(origin);

    if (origin->is_complete)
        return NULL;
    if (origin->timeout_ms > 0 && age_ms - origin->untimed_ms >= origin->timeout_ms)
        return why_late(origin);
    if (age_ms < GRACE_MS && origin->conn->state <= GF_CONN_DRAINING)
        return NULL;
    if (worker->shutdown.since_ms != 0)
        return "ERR the server is stopping";
    if (worker->view.role != GF_ROLE_LEADER)
        return "TRYAGAIN the leader changes";
    if (origin->held ? gf_fanout_command_is_deserted(origin->held) : !gf_conn_is_open(origin->conn))
        return origin->outlives_client ? NULL : "ERR the client has closed its connection";
    return NULL;
}

static void order_answer(struct gf_search_cores *cores, struct gf_runner *runner,
                         struct gf_buf *answer)
{
    struct gf_origin *origin = gf_container(cores, struct gf_origin, cores);

    gf_host_answer(runner, &origin->order, runner == &origin->runner ? origin->plan : NULL, answer);
}

/* The client's own bulk write comes first. That wait is the write's, so it has no timeout. */
static void bulk_await(struct gf_origin *origin)
{
    const struct gf_worker *worker = origin->conn->worker;
    uint64_t timeout_ms = origin->timeout_ms;

    if (!origin->held || !gf_bulk_is_pending(worker->server, origin->conn->session.id))
        return;
    origin->timeout_ms = 0;
    while (gf_runner_wait(&origin->runner) &&
           gf_bulk_is_pending(worker->server, origin->conn->session.id))
        continue;
    origin->timeout_ms = timeout_ms;
    origin->since_ns = worker->core->now_ns;
}

static void origin_main(struct gf_task *task)
{
    struct gf_origin *origin = gf_container(task, struct gf_origin, runner.task);

    bulk_await(origin);
    origin->main(origin);
    origin->is_complete = true;
    gf_search_cores_clear(&origin->cores);
    gf_work_deinit(&origin->runner.work);
}

static void origin_reply(struct gf_origin *origin, struct gf_reply *reply)
{
    const char *error = gf_work_error(&origin->runner.work);

    if (error)
        gf_reply_error_text(reply, error);
    else
        gf_reply_splice(reply, &origin->out, 1);
}

static void held_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    origin_reply(gf_container(fanout, struct held, fanout)->origin, reply);
}

static void queue_advance(struct gf_worker *worker)
{
    struct gf_searches *searches = worker->searches;
    struct gf_link *link;

    while (searches->running_count < worker->settings.search_max_queries &&
           (link = gf_list_pop_front(&searches->queue))) {
        searches->running_count++;
        gf_runner_start(&gf_container(link, struct gf_origin, link)->runner, worker);
    }
}

static void client_answer(struct gf_origin *origin)
{
    struct gf_worker *worker = origin->conn->worker;

    origin->held->duration_ns += origin->runner.task.duration_ns + origin->cores.duration_ns;
    gf_fanout_command_finish(origin->held);
    worker->searches->running_count--;
    queue_advance(worker);
}

static void node_answer(struct gf_origin *origin)
{
    struct gf_reply reply;

    gf_reply_init_budgeted(&reply, &origin->conn->out, 2, GF_BUDGET_CLIENT);
    if (origin->conn->state <= GF_CONN_DRAINING)
        origin_reply(origin, &reply);
    gf_served_answer(origin->conn, GF_BYTES(""));
}

static void origin_done(struct gf_task *task)
{
    struct gf_origin *origin = gf_container(task, struct gf_origin, runner.task);

    gf_runner_end(&origin->runner);
    if (origin->held)
        client_answer(origin);
    else
        node_answer(origin);
    task->worker->searches->live_count--;
    gf_chain_clear(&origin->out);
    gf_free(GF_MEMORY_BUFFERS, origin);
}

/* Admission has set memory aside for a copy of large words. */
static struct gf_origin *origin_create(struct gf_conn *conn, const struct gf_bytes *words,
                                       uint32_t count, void (*main)(struct gf_origin *origin))
{
    struct gf_origin *origin =
        gf_alloc(GF_MEMORY_BUFFERS, sizeof(*origin) + gf_words_copy_size(words, count));

    *origin = (struct gf_origin){
        .runner = {.task = {.main = origin_main, .done = origin_done}, .why_stop = why_stop},
        .order = {.words = origin->words,
                  .words_count = count,
                  .user = conn->session.user,
                  .no_touch = conn->session.no_touch,
                  .dialect = (uint8_t)conn->worker->settings.search_default_dialect,
                  .skips_log = conn->session.hasty},
        .cores = {.caller = &origin->runner, .run = order_answer},
        .main = main,
        .conn = conn,
        .since_ns = conn->worker->core->now_ns,
    };
    gf_words_copy_to(words, count, origin->words);
    gf_reply_init_budgeted(&origin->reply, &origin->out, conn->session.resp, GF_BUDGET_CLIENT);
    conn->worker->searches->live_count++;
    return origin;
}

struct gf_origin *gf_origin_start(struct gf_exec *x, void (*main)(struct gf_origin *origin))
{
    static const struct gf_fanout_command_kind kind = {.size = sizeof(struct held),
                                                       .answer = held_answer};
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &kind);
    struct gf_origin *origin = origin_create(fanout->conn, x->args->words, x->args->count, main);

    gf_container(fanout, struct held, fanout)->origin = origin;
    origin->held = fanout;
    origin->order.command = x->command;
    origin->timeout_ms = fanout->worker->settings.search_timeout;
    gf_fanout_command_hold(fanout);
    gf_list_push_back(&fanout->worker->searches->queue, &origin->link);
    queue_advance(fanout->worker);
    return origin;
}

/* It joins no queue: two nodes with full queues would wait for each other. */
struct gf_origin *gf_origin_start_served(struct gf_conn *conn, const struct gf_bytes *words,
                                         uint32_t count, void (*main)(struct gf_origin *origin))
{
    struct gf_origin *origin = origin_create(conn, words, count, main);

    gf_served_defer(conn);
    gf_runner_start(&origin->runner, conn->worker);
    return origin;
}
