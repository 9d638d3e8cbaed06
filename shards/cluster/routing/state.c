/* See state.h. */
#include "shards/cluster/routing/state.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/requests/answer.h"
#include "shards/server.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

struct gf_remote *gf_remote_of(struct gf_conn *conn)
{
    struct gf_remote *remote = conn->remote;

    if (remote)
        return remote;
    remote = conn->remote = gf_alloc(GF_MEMORY_OTHER, sizeof(*remote));
    *remote = (struct gf_remote){.worker = conn->worker,
                                 .conn = conn,
                                 .looked_ns = conn->worker->core->now_ns,
                                 .bytes_out = conn->session.bytes_out};
    gf_list_init(&remote->legs);
    gf_list_init(&remote->watches);
    gf_list_init(&remote->listeners);
    gf_list_push_back(&conn->worker->spread->remotes, &remote->link);
    return remote;
}

void gf_remote_tidy(struct gf_remote *remote)
{
    if (!gf_list_empty(&remote->legs) || remote->blocked || !gf_list_empty(&remote->watches) ||
        !gf_list_empty(&remote->listeners) || remote->participant || remote->committed != 0 ||
        remote->bounced != 0 || remote->has_searched || remote->reads || remote->writes)
        return;
    if (remote->conn)
        remote->conn->remote = NULL;
    gf_list_remove(&remote->link);
    gf_free(GF_MEMORY_OTHER, remote);
}

bool gf_spread_is_final(const struct gf_conn *conn)
{
    return conn->session.is_circuit && !(gf_served_terms(conn)->flags & GF_CIRCUIT_FORWARDS);
}

void gf_spread_answer(struct gf_conn *conn, struct gf_bytes reply)
{
    struct gf_request *request;
    struct gf_reply parked;

    if (conn->requests_count == 0) {
        if (!conn->reply.discard)
            gf_chain_append(&conn->out, reply);
        return;
    }
    request = gf_answer_park(conn, &parked);
    gf_chain_append(&request->reply, reply);
    gf_answer_parked(conn, request);
}

struct gf_bytes gf_bounce_text(char text[GF_BOUNCE_TEXT_MAX], uint64_t version)
{
    int size = snprintf(text, GF_BOUNCE_TEXT_MAX, "%c%" PRIu64 "\r\n", GF_RESP_BOUNCE, version);

    return (struct gf_bytes){.data = text, .size = (size_t)size};
}

void gf_spread_bounce(struct gf_conn *conn, uint64_t version)
{
    char text[GF_BOUNCE_TEXT_MAX];

    gf_served_bounce(conn, version > 0 ? version : 1);
    gf_spread_answer(conn, gf_bounce_text(text, gf_served_bounced(conn)));
}

enum gf_admission_verdict gf_spread_drain(struct gf_conn *conn)
{
    gf_conn_drain(conn);
    return GF_ADMIT_LATER;
}

enum gf_admission_verdict gf_spread_hold(struct gf_conn *conn)
{
    gf_conn_hold(conn);
    gf_list_push_back(&conn->worker->spread->waiting, &conn->wait_link);
    return GF_ADMIT_LATER;
}

bool gf_spread_is_down(struct gf_worker *worker)
{
    uint64_t lease_end_ns = worker->directory->lease_end_ns;
    uint64_t started_ns = worker->spread->started_ns;

    if (worker->shutdown.since_ms != 0)
        return true;
    return atomic_load(&worker->server->stopping) == 0 &&
           gf_directory_is_overdue(worker, lease_end_ns > started_ns ? lease_end_ns : started_ns);
}

struct poll {
    struct gf_fanout fanout;
    const struct gf_poll_kind *kind;
    struct gf_conn *conn; /* pinned */
    uint64_t subject;
    _Atomic uint64_t sum;
    _Atomic bool has_veto;
};

static void poll_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct poll *poll = gf_container(fanout, struct poll, fanout);
    int64_t share = poll->kind->look(worker, poll->subject);

    poll->sum += (uint64_t)share;
    if (share < 0)
        poll->has_veto = true;
}

static void poll_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct poll *poll = gf_container(fanout, struct poll, fanout);
    char text[GF_RESP_HEADER_SIZE_MAX + 1];

    (void)worker;
    snprintf(text, sizeof(text), ":%" PRId64 "\r\n",
             poll->has_veto ? poll->kind->vetoed : (int64_t)(poll->sum & INT64_MAX));
    gf_served_answer(poll->conn, gf_bytes_of(text));
    gf_free(GF_MEMORY_OTHER, poll);
}

void gf_spread_poll(struct gf_conn *conn, const struct gf_poll_kind *kind, uint64_t subject)
{
    struct poll *poll = gf_alloc(GF_MEMORY_OTHER, sizeof(*poll));

    *poll = (struct poll){.fanout = {.on_core = poll_on_core, .done = poll_done},
                          .kind = kind,
                          .conn = conn,
                          .subject = subject,
                          .sum = (uint64_t)kind->base};
    gf_served_defer(conn);
    gf_fanout_start(conn->worker, &poll->fanout);
}
