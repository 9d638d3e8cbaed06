/* Both ends of @search. See nodes.h. */
#include "shards/services/search/nodes.h"

#include "core/text.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/services/search/commands.h"
#include "shards/services/search/layout.h"
#include "shards/worker.h"

#define STEP_NAME GF_BYTES("@search")

/* The places of a request's words. */
enum { INDEX_ID = 1, LAYOUT, FIRST_PART, PARTS_COUNT, FLAGS, QUESTION, COMMAND };

struct gf_search_node {
    struct gf_search_nodes *nodes;
    uint64_t life;
    uint64_t layout;
    uint32_t first_part;
    uint16_t cores_count;
    struct gf_circuit *circuit; /* while it has not answered */
    struct gf_buf reply;
};

/* ---- choosing -------------------------------------------------------------------------------- */

static void node_add(struct gf_search_nodes *nodes, uint16_t number, uint64_t layout)
{
    const struct gf_directory *directory = nodes->origin->conn->worker->directory;
    const struct gf_map_node *node = &directory->map.nodes[number];
    struct gf_search_order *order = &nodes->origin->order;

    if (number == directory->self) {
        nodes->has_self = true;
        order->layout = layout;
        order->first_part = order->parts_count;
        order->parts_count += nodes->origin->conn->worker->core->count;
        return;
    }
    nodes->others[nodes->others_count++] = (struct gf_search_node){
        .nodes = nodes,
        .life = node->life,
        .layout = layout,
        .first_part = order->parts_count,
        .cores_count = node->cores,
    };
    order->parts_count += node->cores;
}

static bool owners_add(struct gf_search_nodes *nodes, const struct gf_cluster_map *map)
{
    struct gf_work *work = &nodes->origin->runner.work;
    uint64_t *layouts = gf_work_alloc(work, map->nodes_count, sizeof(*layouts));

    nodes->others = gf_work_alloc(work, map->nodes_count, sizeof(*nodes->others));
    if (!layouts || !nodes->others)
        return false;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == GF_NO_NODE)
            return false;
        layouts[map->partitions[id].owner] += gf_layout_of_partition(map, id);
    }
    for (uint16_t number = 0; number < map->nodes_count; number++) {
        if (layouts[number] != 0)
            node_add(nodes, number, layouts[number]);
    }
    return nodes->origin->order.parts_count > 0;
}

bool gf_search_nodes_choose(struct gf_search_nodes *nodes)
{
    struct gf_origin *origin = nodes->origin;
    const struct gf_worker *worker = origin->conn->worker;

    nodes->has_self = !worker->layout.splits_keys;
    origin->order.parts_count = nodes->has_self ? worker->core->count : 0;
    if (!nodes->has_self && !owners_add(nodes, &worker->directory->map))
        return gf_runner_fail(&origin->runner, GF_SEARCH_UNSETTLED);
    nodes->answers =
        gf_work_alloc(&origin->runner.work, origin->order.parts_count, sizeof(*nodes->answers));
    return nodes->answers != NULL;
}

/* ---- asking ---------------------------------------------------------------------------------- */

static void error_take(struct gf_runner *runner, struct gf_bytes reply)
{
    struct gf_bytes rest = gf_text_head(gf_text_skip(reply, 1), GF_WORK_ERROR_MAX);
    struct gf_bytes text = gf_text_cut(&rest, '\r');

    if (gf_text_take(&text, "ERR unknown command"))
        gf_runner_fail(runner, "ERR a node of the cluster runs a release without search");
    else
        gf_work_fail(&runner->work, "%.*s", (int)text.size, text.data);
}

static bool answers_split(struct gf_search_node *node)
{
    struct gf_bytes reply = gf_buf_bytes(&node->reply);
    struct gf_bytes rest = gf_resp_body(reply);

    if (!gf_resp_is(reply, '*') || gf_resp_count(reply) != node->cores_count)
        return false;
    for (uint32_t core = 0; core < node->cores_count; core++) {
        if (!gf_resp_is(rest, '$'))
            return false;
        node->nodes->answers[node->first_part + core] = gf_resp_next_text(&rest);
    }
    return true;
}

static void node_end(struct gf_search_node *node)
{
    struct gf_runner *runner = &node->nodes->origin->runner;

    node->circuit = NULL;
    if (--node->nodes->unanswered_count == 0 || !gf_work_ok(&runner->work))
        gf_task_wake(&runner->task);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_search_node *node = owner;
    struct gf_runner *runner = &node->nodes->origin->runner;

    if (gf_resp_is(reply, '-'))
        error_take(runner, reply);
    else if (!gf_budget_take(&runner->work.budget, reply.size) ||
             gf_buf_append(&node->reply, reply) != GF_OK)
        gf_budget_close(&runner->work.budget, GF_BUDGET_NO_MEMORY);
    else if (!answers_split(node))
        gf_runner_fail(runner, "ERR a node sent a malformed reply to the query");
    if (gf_work_ok(&runner->work))
        gf_circuit_release(node->circuit);
    else
        gf_circuit_close(node->circuit);
    node_end(node);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_search_node *node = owner;

    (void)may_have_run; /* it only reads */
    gf_runner_fail(&node->nodes->origin->runner, GF_SEARCH_UNSETTLED);
    node_end(node);
}

static void request_put(const struct gf_search_node *node, struct gf_chain *out)
{
    const struct gf_search_order *order = &node->nodes->origin->order;

    gf_resp_put_header(out, '*', COMMAND + order->words_count);
    gf_resp_put_word(out, STEP_NAME);
    gf_resp_put_number(out, order->index_id);
    gf_resp_put_number(out, node->layout);
    gf_resp_put_number(out, node->first_part);
    gf_resp_put_number(out, order->parts_count);
    gf_resp_put_number(out, order->skips_log | (order->dialect - 1u) << 1);
    gf_resp_put_word(out, order->question);
    gf_resp_put_word(out, gf_bytes_of(order->command->name));
    for (uint32_t i = 1; i < order->words_count; i++)
        gf_resp_put_word(out, order->words[i]);
}

static void node_ask(struct gf_search_node *node)
{
    static const struct gf_circuit_hooks hooks = {circuit_replied, circuit_ended};
    struct gf_origin *origin = node->nodes->origin;
    struct gf_worker *worker = origin->conn->worker;
    struct gf_circuit_terms terms = {.client = origin->conn->session.id,
                                     .user = origin->order.user,
                                     .flags = origin->order.no_touch ? GF_CIRCUIT_NO_TOUCH : 0,
                                     .version = worker->directory->map.version};
    uint16_t number = gf_cluster_map_find_life(&worker->directory->map, node->life);
    struct gf_relay *relay = number != GF_NO_NODE ? gf_relay_to(worker, number) : NULL;

    if (!relay || gf_relay_is_resting(relay)) {
        gf_runner_fail(&origin->runner, GF_SEARCH_UNSETTLED);
        return;
    }
    node->circuit = gf_circuit_open(relay, &terms, &hooks, node);
    node->nodes->unanswered_count++;
    request_put(node, gf_circuit_out(node->circuit));
}

static void self_ask(struct gf_search_nodes *nodes)
{
    struct gf_origin *origin = nodes->origin;
    uint16_t count = origin->conn->worker->core->count;
    struct gf_bytes *answers = nodes->answers + origin->order.first_part;

    if (!gf_search_cores_ask(&origin->cores, 0, count))
        return;
    for (uint16_t core = 0; core < count; core++)
        answers[core] = gf_search_cores_answer(&origin->cores, core);
}

bool gf_search_nodes_ask(struct gf_search_nodes *nodes)
{
    struct gf_runner *runner = &nodes->origin->runner;

    gf_search_nodes_clear(nodes);
    for (uint32_t i = 0; i < nodes->others_count && gf_work_ok(&runner->work); i++)
        node_ask(&nodes->others[i]);
    if (nodes->has_self && gf_work_ok(&runner->work))
        self_ask(nodes);
    while (nodes->unanswered_count > 0 && gf_work_ok(&runner->work))
        (void)gf_runner_wait(runner);
    return gf_work_ok(&runner->work);
}

void gf_search_nodes_clear(struct gf_search_nodes *nodes)
{
    for (uint32_t i = 0; i < nodes->others_count; i++) {
        gf_circuit_close(nodes->others[i].circuit);
        nodes->others[i].circuit = NULL;
        gf_buf_deinit(&nodes->others[i].reply);
    }
    nodes->unanswered_count = 0;
    gf_search_cores_clear(&nodes->origin->cores);
}

/* ---- serving --------------------------------------------------------------------------------- */

/* The order's words are those of @search at first, and the command's afterwards. */
static bool order_parse(struct gf_search_order *order, const struct gf_worker *worker)
{
    uint64_t numbers[QUESTION];

    if (order->words_count <= COMMAND)
        return false;
    for (uint32_t i = INDEX_ID; i < QUESTION; i++) {
        if (!gf_bytes_parse_u64(order->words[i], &numbers[i]))
            return false;
    }
    if (numbers[PARTS_COUNT] > (uint64_t)GF_NODES_MAX * GF_CORES_MAX ||
        numbers[PARTS_COUNT] < worker->core->count ||
        numbers[FIRST_PART] > numbers[PARTS_COUNT] - worker->core->count)
        return false;
    order->index_id = numbers[INDEX_ID];
    order->layout = numbers[LAYOUT];
    order->first_part = (uint32_t)numbers[FIRST_PART];
    order->parts_count = (uint32_t)numbers[PARTS_COUNT];
    order->skips_log = numbers[FLAGS] & 1;
    order->dialect = (uint8_t)(1 + (numbers[FLAGS] >> 1 & 3));
    order->question = order->words[QUESTION];
    order->words += COMMAND;
    order->words_count -= COMMAND;
    order->command = gf_registry_find(worker->plugins->registry, order->words[0]);
    order->engine = order->command ? gf_search_engine_of(order->command) : NULL;
    return order->engine && gf_command_arity_ok(order->command, order->words_count);
}

static void served_main(struct gf_origin *origin)
{
    const struct gf_worker *worker = origin->conn->worker;

    if (!order_parse(&origin->order, worker)) {
        gf_runner_fail(&origin->runner, "ERR a node of the cluster does not understand the query");
        return;
    }
    if (!gf_search_cores_ask(&origin->cores, 0, worker->core->count))
        return;
    gf_reply_array(&origin->reply, worker->core->count);
    for (uint16_t core = 0; core < worker->core->count; core++)
        gf_reply_bulk_paced(&origin->reply, gf_search_cores_answer(&origin->cores, core),
                            &origin->runner.task.pace);
}

bool gf_search_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    if (!gf_bytes_equal(words[0], STEP_NAME))
        return false;
    gf_origin_start_served(conn, words, count, served_main);
    return true;
}
