/* Sends shared commands to this node, and counts their replies. See adoption.h. */
#include "shards/nodes/adoption.h"

#include "core/alloc.h"
#include "shards/log/fanout.h"
#include "shards/nodes/heartbeat.h"
#include "shards/nodes/state.h"
#include "shards/placement/directory.h"
#include "shards/placement/shared.h"
#include "shards/placement/wire_format.h"
#include "shards/relay/circuit.h"
#include "shards/relay/relay.h"
#include "shards/relay/resp.h"
#include "shards/worker.h"

struct gf_adoption {
    struct gf_worker *worker;
    struct gf_buf list;
    struct gf_circuit *circuit; /* while commands are under way */
    uint32_t unanswered_count;
    uint64_t sent_version;
    uint64_t version;
    bool is_purging;
    struct gf_fanout purge;
};

static void commands_send(struct gf_adoption *adoption);

/* Clients that came before the cluster's password have not shown it. */
static void purge_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    (void)fanout;
    for (struct gf_link *link = gf_list_peek_front(&worker->conns);
         link && worker->settings.requirepass[0]; link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (!conn->session.from_peer && conn->session.authenticated)
            gf_conn_close(conn, true);
    }
}

static void purge_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    gf_container(fanout, struct gf_adoption, purge)->is_purging = false;
    worker->nodes->busy_count--;
    gf_heartbeat_look(worker);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_adoption *adoption = owner;
    struct gf_worker *worker = adoption->worker;

    if (gf_resp_is(reply, '-'))
        gf_log_line(GF_LOG_INFO, "cluster: a shared command has failed here: %.*s",
                    (int)reply.size - 3, reply.data + 1);
    if (--adoption->unanswered_count > 0)
        return;
    gf_circuit_release(adoption->circuit);
    adoption->circuit = NULL;
    if (adoption->version == 0 && worker->directory->lease_end_ns == 0) {
        adoption->is_purging = true;
        worker->nodes->busy_count++;
        gf_fanout_start(worker, &adoption->purge);
    }
    adoption->version = adoption->sent_version;
    commands_send(adoption);
    gf_heartbeat_look(worker);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_adoption *adoption = owner;

    (void)may_have_run; /* they may run twice */
    adoption->circuit = NULL;
    adoption->unanswered_count = 0;
    if (adoption->worker->shutdown.since_ms == 0 && !adoption->worker->nodes->has_left)
        commands_send(adoption);
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

static void commands_send(struct gf_adoption *adoption)
{
    struct gf_bytes rest = gf_buf_bytes(&adoption->list);
    struct gf_shared_command command;

    while (gf_shared_next(&rest, &command)) {
        if (command.version <= adoption->version)
            continue;
        if (!adoption->circuit)
            adoption->circuit =
                gf_circuit_open(gf_relay_to_self(adoption->worker), &(struct gf_circuit_terms){0},
                                &circuit_hooks, adoption);
        gf_chain_append(gf_circuit_out(adoption->circuit), command.request);
        adoption->unanswered_count++;
        adoption->sent_version = command.version;
    }
}

void gf_adoption_take(struct gf_worker *worker, struct gf_bytes list)
{
    struct gf_adoption *adoption = worker->nodes->adoption;

    adoption->list.size = 0;
    gf_buf_add(&adoption->list, list);
    if (!adoption->circuit)
        commands_send(adoption);
}

uint64_t gf_adoption_version(const struct gf_worker *worker)
{
    return worker->nodes->adoption->version;
}

bool gf_adoption_is_whole(const struct gf_worker *worker)
{
    const struct gf_adoption *adoption = worker->nodes->adoption;

    return !adoption->is_purging && (adoption->version != 0 || adoption->list.size == 0);
}

void gf_adoption_start(struct gf_worker *worker)
{
    struct gf_adoption *adoption = gf_alloc(GF_MEMORY_OTHER, sizeof(*adoption));

    *adoption = (struct gf_adoption){.worker = worker,
                                     .purge = {.on_core = purge_on_core, .done = purge_done}};
    worker->nodes->adoption = adoption;
}

void gf_adoption_stop(struct gf_worker *worker)
{
    gf_buf_deinit(&worker->nodes->adoption->list);
    gf_free(GF_MEMORY_OTHER, worker->nodes->adoption);
}
