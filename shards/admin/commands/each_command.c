/* Checks the command, and asks the seats and this node itself. See each_command.h. */
#include "shards/admin/commands/each_command.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "shards/cluster/routing/each.h"
#include "shards/cluster/transport/seat_query.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/words.h"
#include "shards/services/outbound/self_client.h"
#include "shards/worker.h"

#define FIRST_WORD 2u /* of the command for the nodes */

/* ---- the request ----------------------------------------------------------------------------- */

/* These use no key and no database, and leave nothing on their connection. */
static bool is_about_node(const struct gf_registry *registry, const struct gf_command *top)
{
    return top && !gf_registry_module_of(registry, top) &&
           (strcmp(top->name, "SLOWLOG") == 0 || strcmp(top->name, "COMMANDLOG") == 0 ||
            strcmp(top->name, "HOTKEYS") == 0);
}

/* false: an error is answered. */
static bool words_check(struct gf_exec *x, const struct gf_bytes *words, uint32_t count)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    const struct gf_command *container;
    const struct gf_command *row = gf_registry_find_words(x->registry, words, count, &container);
    struct gf_permit_refusal refusal;

    if (!row || !gf_command_arity_ok(row, count)) {
        gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, words[1], words[0]);
        return false;
    }
    if (!conn->limits ||
        !gf_permit_refuses(conn, gf_permit_request_of(conn, row, words, count), &refusal))
        return true;
    gf_permit_reply(&refusal, x->reply);
    return false;
}

/* The request has the command's own name, as all between nodes. false: an error is answered. */
static bool request_make(struct gf_exec *x, struct gf_buf *request)
{
    const struct gf_command *top = gf_registry_find_public(x->registry, x->args->words[FIRST_WORD]);
    uint32_t count = x->args->count - FIRST_WORD;
    struct gf_bytes *words;
    bool is_good;

    if (!is_about_node(x->registry, top)) {
        gf_reply_error_text(x->reply, "ERR CLUSTER EACH runs only SLOWLOG, COMMANDLOG and HOTKEYS");
        return false;
    }
    words = gf_words_copy(x->args->words + FIRST_WORD, count);
    words[0] = gf_bytes_of(top->name);
    is_good = words_check(x, words, count);
    if (is_good)
        gf_resp_add_request(request, words, count);
    gf_free(GF_MEMORY_BUFFERS, words);
    return is_good;
}

void gf_cluster_each_prepare(struct gf_exec *x)
{
    struct gf_buf request = {0};

    if (request_make(x, &request))
        gf_reply_bulk(x->reply, gf_buf_bytes(&request));
    gf_buf_deinit(&request);
}

/* ---- a single node, or one leader ------------------------------------------------------------ */

/* This node's answer. Its connection may take longer to close than the command lasts. */
struct own_query {
    struct gf_self_client client;
    struct gf_buf reply; /* empty until it is whole */
    bool is_abandoned;
};

struct each_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_buf request;
    struct own_query *own;        /* until own_abandon */
    struct gf_seat_query *others; /* owned */
    uint64_t end_ns;
};

static void own_free_if_over(struct own_query *own)
{
    if (!own->is_abandoned || own->client.is_open)
        return;
    gf_buf_deinit(&own->reply);
    gf_free(GF_MEMORY_OTHER, own);
}

static void own_pumped(struct gf_self_client *client)
{
    struct own_query *own = gf_container(client, struct own_query, client);

    if (client->is_open && !client->closes && !gf_self_client_is_busy(client)) {
        gf_buf_add(&own->reply, gf_bridge_replies(&client->bridge));
        gf_self_client_hang_up(client);
    }
    own_free_if_over(own);
}

static struct own_query *own_ask(struct gf_worker *worker, struct gf_bytes request)
{
    struct own_query *own = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*own));
    struct gf_buf commands = {0};

    gf_buf_add(&commands, request);
    gf_self_client_open(&own->client, worker, own_pumped);
    gf_self_client_submit(&own->client, &commands, 1);
    return own;
}

static void own_abandon(struct own_query *own)
{
    own->is_abandoned = true;
    gf_self_client_hang_up(&own->client);
    own_free_if_over(own);
}

static bool each_again(struct gf_fanout_command *fanout)
{
    const struct each_fanout *each = gf_container(fanout, struct each_fanout, fanout);

    return fanout->worker->core->now_ns < each->end_ns &&
           (each->own->client.is_open || !gf_seat_query_is_over(each->others));
}

/* A single node has no name. */
static void each_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct each_fanout *each = gf_container(fanout, struct each_fanout, fanout);
    const struct gf_view *view = &fanout->worker->view;
    uint32_t count = view->seats_count ?: 1;

    gf_reply_array(reply, count);
    for (uint32_t seat = 0; seat < count; seat++) {
        char name[GF_NODE_NAME_MAX + sizeof(":65535")] = "";

        if (view->seats[seat].host[0])
            snprintf(name, sizeof(name), "%s:%u", view->seats[seat].host, view->seats[seat].port);
        gf_each_reply_node(reply, name,
                           seat == view->self ? gf_buf_bytes(&each->own->reply)
                                              : gf_seat_query_reply(each->others, seat));
    }
}

static void each_deinit(struct gf_fanout_command *fanout)
{
    struct each_fanout *each = gf_container(fanout, struct each_fanout, fanout);

    own_abandon(each->own);
    gf_seat_query_destroy(each->others);
    gf_buf_deinit(&each->request);
}

static const struct gf_fanout_command_kind each_kind = {
    .size = sizeof(struct each_fanout),
    .again = each_again,
    .answer = each_answer,
    .deinit = each_deinit,
};

void gf_cluster_each_of_seats(struct gf_exec *x)
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_buf request = {0};
    struct each_fanout *each;

    if (!request_make(x, &request))
        return;
    each = gf_container(gf_fanout_command_create(x, &each_kind), struct each_fanout, fanout);
    each->request = request;
    each->end_ns = worker->core->now_ns + GF_EACH_PATIENCE_NS;
    each->others = gf_seat_query_create(worker, gf_buf_bytes(&request), GF_EACH_PATIENCE_NS);
    each->own = own_ask(worker, gf_buf_bytes(&request));
    each->fanout.rest_ns = GF_SEAT_QUERY_REST_NS;
    gf_fanout_command_start(&each->fanout);
}
