/* The way of FT.CURSOR to the cursor's node and core. See cursor_command.h. */
#include "shards/services/search/cursor_command.h"

#include "core/text.h"
#include "modules/command/command.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/search/cursor.h"
#include "shards/services/search/rounds.h"
#include "shards/worker.h"

#define STEP_NAME GF_BYTES("@cursor")
/* Clients repeat a request after CLUSTERDOWN. That can help only if it has not run. */
#define UNREACHED "CLUSTERDOWN the cursor's node is out of reach; a cursor ends with its node"
#define LOST "ERR the cursor's node has not answered; begin the query again"

/* The places of the words. */
enum { SUBCOMMAND = 1, INDEX, ID, COUNT_TOKEN, COUNT };

struct request {
    struct gf_origin *origin;
    struct gf_cursor_call call;
    uint64_t count;               /* 0: not given */
    struct gf_search_cores cores; /* the way to the cursor's core */
    struct gf_circuit *circuit;   /* to the cursor's node, while that has not answered */
};

static bool request_parse(struct request *request)
{
    struct gf_origin *origin = request->origin;
    const struct gf_bytes *words = origin->words;
    uint32_t count = origin->order.words_count;

    if (count <= ID || !gf_bytes_parse_u64(words[ID], &request->call.id))
        return gf_runner_fail(&origin->runner, "Bad cursor ID");
    if (count > COUNT_TOKEN && (count != COUNT + 1 || !gf_bytes_is(words[COUNT_TOKEN], "COUNT") ||
                                !gf_bytes_parse_u64(words[COUNT], &request->count)))
        return gf_runner_fail(&origin->runner, "Bad value for COUNT");
    request->call.index = words[INDEX];
    request->call.verb = gf_bytes_is(words[SUBCOMMAND], "READ") ? GF_CURSOR_READ : GF_CURSOR_DEL;
    if (!origin->held && gf_bytes_is(words[SUBCOMMAND], "ACK"))
        request->call.verb = GF_CURSOR_ACK;
    return true;
}

/* ---- a cursor of this node ------------------------------------------------------------------- */

static void call_run(struct gf_search_cores *cores, struct gf_runner *runner, struct gf_buf *answer)
{
    const struct request *request = gf_container(cores, struct request, cores);

    (void)answer;
    gf_cursor_serve(request->origin, runner, &request->call);
}

static void return_run(struct gf_search_cores *cores, struct gf_runner *runner,
                       struct gf_buf *answer)
{
    (void)answer;
    gf_cursor_return(gf_container(cores, struct request, cores)->origin, runner->task.worker);
}

static void request_serve(struct request *request)
{
    struct gf_origin *origin = request->origin;
    uint16_t core = gf_cursor_core(request->call.id) % origin->conn->worker->core->count;
    bool is_served;

    request->cores = (struct gf_search_cores){.caller = &origin->runner, .run = call_run};
    is_served = gf_search_cores_ask(&request->cores, core, 1);
    if (is_served && origin->cursor) {
        gf_cursor_resume(origin, request->count);
        gf_search_portion(origin);
    } else if (is_served) {
        gf_reply_ok(&origin->reply);
    }
    origin->is_complete = true;
    request->cores.run = return_run;
    while (origin->cursor) /* again only if that core has had no memory for a fiber */
        (void)gf_search_cores_ask(&request->cores, core, 1);
    gf_search_cores_clear(&request->cores);
}

/* ---- a cursor of another node ---------------------------------------------------------------- */

static void reply_take(struct request *request, struct gf_bytes reply)
{
    struct gf_runner *runner = &request->origin->runner;
    struct gf_bytes rest = gf_text_head(gf_text_skip(reply, 1), GF_WORK_ERROR_MAX);
    struct gf_bytes line = gf_text_cut(&rest, '\r');

    if (gf_resp_is(reply, request->call.verb == GF_CURSOR_READ ? '*' : '+'))
        gf_reply_raw(&request->origin->reply, reply, 1);
    else if (!gf_resp_is(reply, '-'))
        gf_runner_fail(runner, LOST);
    else
        gf_work_fail(&runner->work, "%.*s", (int)line.size, line.data);
    request->origin->is_complete = true;
}

/* Whether the client will get a portion that is not the last. */
static bool owes_ack(const struct request *request, struct gf_bytes reply)
{
    const struct gf_bytes end = GF_BYTES(":0\r\n");
    const struct gf_origin *origin = request->origin;

    return request->call.verb == GF_CURSOR_READ && gf_work_ok(&origin->runner.work) &&
           !gf_reply_is_cut(&origin->reply) && reply.size > end.size &&
           !gf_bytes_equal(gf_text_skip(reply, reply.size - end.size), end);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct request *request = owner;
    struct gf_origin *origin = request->origin;

    if (request->call.verb != GF_CURSOR_ACK)
        reply_take(request, reply);
    if (owes_ack(request, reply)) {
        request->call.verb = GF_CURSOR_ACK;
        origin->words[SUBCOMMAND] = GF_BYTES("ACK");
        gf_resp_put_request(gf_circuit_out(request->circuit), origin->words, ID + 1);
        return;
    }
    if (gf_resp_is(reply, '*') || gf_resp_is(reply, '+'))
        gf_circuit_release(request->circuit);
    else
        gf_circuit_close(request->circuit);
    request->circuit = NULL;
    gf_task_wake(&origin->runner.task);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct request *request = owner;

    if (request->call.verb != GF_CURSOR_ACK)
        gf_runner_fail(&request->origin->runner, may_have_run ? LOST : UNREACHED);
    request->circuit = NULL;
    gf_task_wake(&request->origin->runner.task);
}

static void request_forward(struct request *request, uint16_t node)
{
    static const struct gf_circuit_hooks hooks = {circuit_replied, circuit_ended};
    struct gf_origin *origin = request->origin;
    struct gf_circuit_terms terms = gf_circuit_terms_of(origin->conn);
    struct gf_relay *relay = gf_relay_to(origin->conn->worker, node);

    if (gf_relay_is_resting(relay)) {
        gf_runner_fail(&origin->runner, UNREACHED);
        return;
    }
    terms.flags &= GF_CIRCUIT_RESP3 | GF_CIRCUIT_NO_TOUCH;
    request->circuit = gf_circuit_open(relay, &terms, &hooks, request);
    origin->words[0] = STEP_NAME;
    gf_resp_put_request(gf_circuit_out(request->circuit), origin->words, origin->order.words_count);
    while (request->circuit && gf_runner_wait(&origin->runner))
        continue;
    gf_circuit_close(request->circuit);
}

/* ---- the command ----------------------------------------------------------------------------- */

static void request_main(struct gf_origin *origin)
{
    const struct gf_worker *worker = origin->conn->worker;
    const struct gf_directory *directory = worker->directory;
    struct request request = {.origin = origin};
    uint16_t node;

    origin->timeout_ms = 0; /* only the cursor knows it */
    if (!request_parse(&request))
        return;
    node = gf_cursor_node(request.call.id);
    if (origin->held && worker->layout.splits_keys && node != directory->self &&
        node < directory->map.nodes_count && directory->map.nodes[node].life != 0)
        request_forward(&request, node);
    else
        request_serve(&request);
}

void gf_cursor_command(struct gf_exec *x)
{
    gf_origin_start(x, request_main);
}

bool gf_cursor_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    if (!gf_bytes_equal(words[0], STEP_NAME))
        return false;
    gf_origin_start_served(conn, words, count, request_main);
    return true;
}
