/* Sends requests on circuits, and takes their replies. See forward.h. */
#include "shards/cluster/routing/forward.h"

#include "core/alloc.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/exec.h"
#include "shards/cluster/routing/reads.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/transactions/watch.h"
#include "shards/worker.h"

#define REPEATS_MAX 3u /* of a read: it may be its own reply that ends the circuit */
#define UNANSWERED_SIZE_MAX (1u << 20) /* bytes of one connection; the other end buffers them */
#define CLOGGED_NS 10000000u           /* without a reply to its client ... */
#define CLOGGED_SIZE (32u << 10)       /* ... while so many bytes of them wait */

/* A connection's unanswered requests on one circuit. */
struct leg {
    struct gf_link link; /* gf_remote.legs */
    struct gf_remote *remote;
    struct gf_circuit *circuit;
    uint16_t node;            /* GF_NO_NODE: it sends bounced requests again */
    struct gf_request *first; /* linked by `together` */
    struct gf_request *last;
    uint32_t requests_count;
    uint32_t replies_count; /* that the first has had */
};

/* It is packed by the time it is sent (exec.h). */
static bool is_exec(const struct gf_request *request)
{
    return request->command->traits & GF_RUNS_TRANSACTION;
}

static bool is_clogged(struct gf_remote *remote)
{
    const struct gf_conn *conn = remote->conn;
    bool has_stood = remote->bytes_out == conn->session.bytes_out;
    size_t size = 0;

    if (remote->worker->core->now_ns < remote->looked_ns + CLOGGED_NS)
        return false;
    remote->looked_ns = remote->worker->core->now_ns;
    remote->bytes_out = conn->session.bytes_out;
    if (!has_stood)
        return false;
    for (struct gf_link *link = gf_list_peek_front(&conn->requests); link;
         link = gf_list_next(&conn->requests, link)) {
        const struct gf_request *request = gf_container(link, struct gf_request, link);

        size += request->answered ? gf_chain_size(&request->reply) : 0;
    }
    return size + gf_reads_kept_size(remote) > CLOGGED_SIZE;
}

void gf_forward_tick(struct gf_remote *remote)
{
    if (remote->conn && !remote->reads && !gf_list_empty(&remote->legs) && is_clogged(remote))
        gf_forward_bar(remote);
}

bool gf_forward_must_drain(const struct gf_conn *conn)
{
    const struct gf_remote *remote = conn->remote;

    if (remote && is_clogged(conn->remote))
        return true;
    return remote && (remote->bounced != 0 || !gf_list_empty(&remote->legs)) &&
           (remote->version != conn->worker->directory->map.version ||
            remote->unanswered_size > UNANSWERED_SIZE_MAX);
}

bool gf_forward_is_all_at(const struct gf_conn *conn, uint16_t node)
{
    struct gf_link *link = conn->remote ? gf_list_peek_front(&conn->remote->legs) : NULL;
    const struct leg *leg = link ? gf_container(link, struct leg, link) : NULL;

    return conn->requests_count == (leg && leg->node == node ? leg->requests_count : 0);
}

void gf_forward_bar(struct gf_remote *remote)
{
    if (!remote->conn || (gf_list_empty(&remote->legs) && remote->bounced == 0))
        return;
    remote->version = 0;
    remote->conn->attention |= GF_ATTENTION_ROUTE;
}

/* ---- sending --------------------------------------------------------------------------------- */

static void leg_replied(void *owner, struct gf_bytes reply);
static void leg_ended(void *owner, bool may_have_run);

static const struct gf_circuit_hooks leg_hooks = {leg_replied, leg_ended};

static struct leg *leg_create(struct gf_remote *remote, struct gf_relay *relay,
                              const struct gf_circuit_terms *terms, uint16_t node)
{
    struct leg *leg = gf_alloc(GF_MEMORY_OTHER, sizeof(*leg));

    *leg = (struct leg){.remote = remote, .node = node};
    leg->circuit = gf_circuit_open(relay, terms, &leg_hooks, leg);
    gf_list_push_back(&remote->legs, &leg->link);
    return leg;
}

static void leg_send(struct leg *leg, struct gf_request *request)
{
    struct gf_chain *out = gf_circuit_out(leg->circuit);

    if (is_exec(request))
        gf_chain_append(out, request->words[1]);
    else
        gf_resp_put_request(out, request->words, request->words_count);
    request->state = GF_REQUEST_QUEUED;
    request->together = NULL;
    *(leg->first ? &leg->last->together : &leg->first) = request;
    leg->last = request;
    leg->requests_count++;
    leg->remote->unanswered_size += gf_words_size(request->words, request->words_count);
}

/* Its client may cache only some of its reads (CLIENT CACHING), and the terms of a circuit stay. */
static void request_send(struct gf_conn *conn, uint16_t node, struct gf_request *request)
{
    struct gf_remote *remote = gf_remote_of(conn);
    struct gf_link *link = gf_list_peek_front(&remote->legs);
    struct gf_circuit_terms terms;

    while (link && gf_container(link, struct leg, link)->node != node)
        link = gf_list_next(&remote->legs, link);
    if (!link) {
        terms = gf_circuit_terms_of(conn);
        link = &leg_create(remote, gf_relay_to(conn->worker, node), &terms, node)->link;
    }
    remote->version = conn->worker->directory->map.version;
    leg_send(gf_container(link, struct leg, link), request);
    gf_request_line_up(request);
    conn->worker->counters.commands_relayed++;
    gf_request_retire(conn->worker, request);
}

/* An EXEC takes the connection's transaction. */
static struct gf_request *request_create(struct gf_conn *conn, const struct gf_command *command,
                                         const struct gf_bytes *words, uint32_t count)
{
    bool only_reads = (command->flags & (GF_READ | GF_WRITE)) == GF_READ;
    struct gf_request *request;

    if (gf_command_is_exec(command)) {
        only_reads = !(conn->transaction->flags & GF_WRITE);
        request = gf_exec_request_create(conn, command);
    } else {
        request = gf_request_acquire(conn, command);
        request->replies_count = 1;
        gf_request_keep_words(request, words, count);
    }
    request->passed_ns = conn->worker->core->now_ns;
    request->repeats_left = only_reads ? REPEATS_MAX : 0;
    return request;
}

struct gf_request *gf_forward_enqueue(struct gf_conn *conn, const struct gf_command *command,
                                      const struct gf_bytes *words, uint32_t count)
{
    struct gf_request *request = request_create(conn, command, words, count);

    gf_request_retire(conn->worker, request);
    gf_request_line_up(request);
    return request;
}

void gf_forward_command(struct gf_conn *conn, uint16_t node, const struct gf_command *command,
                        const struct gf_bytes *words, uint32_t count)
{
    request_send(conn, node, request_create(conn, command, words, count));
    if (GF_UNLIKELY(gf_command_sees_names(command)) && conn->requests_count > 0)
        gf_conn_drain(conn); /* later commands would pass it, as on one node */
}

void gf_forward_exec(struct gf_conn *conn, uint16_t node, const struct gf_command *exec)
{
    struct gf_request *request = request_create(conn, exec, NULL, 0);

    gf_exec_pack(conn->worker, request);
    gf_watch_forget(conn);
    request_send(conn, node, request);
}

/* No request has started since the first of them bounced, so the session is still theirs. */
static void bounced_send(struct gf_remote *remote)
{
    struct gf_conn *conn = remote->conn;
    struct gf_circuit_terms terms = gf_circuit_terms_of(conn);
    struct leg *leg = NULL;

    terms.version = remote->bounced;
    terms.flags |= GF_CIRCUIT_FORWARDS;
    remote->bounced = 0;
    for (struct gf_link *link = gf_list_peek_front(&conn->requests); link;
         link = gf_list_next(&conn->requests, link)) {
        struct gf_request *request = gf_container(link, struct gf_request, link);

        if (request->answered || request->generation != 0 || request->state != GF_REQUEST_WAITING)
            continue;
        if (!leg) {
            terms.flags |= request->caller.tracks ? GF_CIRCUIT_TRACKS : 0;
            leg = leg_create(remote, gf_relay_to_self(conn->worker), &terms, GF_NO_NODE);
        }
        leg_send(leg, request);
    }
}

void gf_forward_to_self(struct gf_remote *remote, const struct gf_conn *conn,
                        struct gf_request *first)
{
    struct gf_circuit_terms terms = gf_circuit_terms_of(conn);
    struct leg *leg;

    GF_ASSERT(gf_list_empty(&remote->legs));
    terms.flags |= GF_CIRCUIT_FORWARDS;
    leg = leg_create(remote, gf_relay_to_self(remote->worker), &terms, GF_NO_NODE);
    for (struct gf_request *request = first, *next; request; request = next) {
        next = request->together;
        gf_request_drop_reply(request);
        gf_exec_pack(remote->worker, request);
        leg_send(leg, request);
    }
    gf_forward_bar(remote);
}

/* ---- replies --------------------------------------------------------------------------------- */

static void request_answer(struct gf_worker *worker, struct gf_request *request,
                           struct gf_bytes bytes)
{
    struct gf_reply reply;

    if (GF_UNLIKELY(is_exec(request)))
        gf_exec_report_packed(worker, request);
    gf_reply_init_budgeted(&reply, &request->reply, 2, GF_BUDGET_CLIENT);
    gf_reply_raw(&reply, bytes, 1);
    request->state = GF_REQUEST_DONE;
    gf_request_home(worker, request);
}

/* A circuit's own requests bounce back to the connection that has sent them here. */
static void request_bounce(struct gf_remote *remote, struct gf_request *request, uint64_t version)
{
    char text[GF_BOUNCE_TEXT_MAX];

    if (request->conn && !request->conn->session.is_circuit) {
        request->state = GF_REQUEST_WAITING;
        remote->bounced = version > remote->bounced ? version : remote->bounced;
        gf_forward_bar(remote);
        return;
    }
    if (request->conn)
        gf_served_bounce(request->conn, version);
    request_answer(remote->worker, request, gf_bounce_text(text, version));
}

static struct gf_request *leg_pop(struct leg *leg)
{
    struct gf_request *request = leg->first;

    leg->first = request->together;
    if (leg->first)
        gf_request_prefetch(leg->first);
    leg->requests_count--;
    leg->replies_count = 0;
    leg->remote->unanswered_size -= gf_words_size(request->words, request->words_count);
    return request;
}

static void leg_destroy(struct leg *leg)
{
    struct gf_remote *remote = leg->remote;

    gf_list_remove(&leg->link);
    gf_free(GF_MEMORY_OTHER, leg);
    if (remote->bounced != 0 && gf_list_empty(&remote->legs))
        bounced_send(remote);
    gf_remote_tidy(remote);
}

static void leg_replied(void *owner, struct gf_bytes reply)
{
    struct leg *leg = owner;

    if (++leg->replies_count < leg->first->replies_count)
        return; /* OK and QUEUED */
    if (gf_resp_is(reply, GF_RESP_BOUNCE))
        request_bounce(leg->remote, leg_pop(leg),
                       gf_resp_number(reply) > 1 ? (uint64_t)gf_resp_number(reply) : 1);
    else
        request_answer(leg->remote->worker, leg_pop(leg), reply);
    if (leg->first)
        return;
    gf_circuit_release(leg->circuit);
    leg_destroy(leg);
}

static void leg_ended(void *owner, bool may_have_run)
{
    struct leg *leg = owner;
    struct gf_remote *remote = leg->remote;

    for (struct gf_request *it = leg->first; it && may_have_run; it = it->together) {
        if (it->conn && it->conn->session.is_circuit)
            gf_conn_close(it->conn, false); /* its caller decides */
        else if (it->conn && it->repeats_left-- == 0)
            gf_conn_cut_off(it->conn, GF_INCIDENT_CLOSED,
                            "another node has not answered, and its request may have run");
    }
    while (leg->first && remote->worker->shutdown.since_ms != 0 && remote->conn &&
           !remote->conn->session.is_circuit)
        request_answer(remote->worker, leg_pop(leg),
                       GF_BYTES("-CLUSTERDOWN The cluster is down\r\n"));
    while (leg->first)
        request_bounce(remote, leg_pop(leg), 1);
    leg_destroy(leg);
}

void gf_forward_leave(struct gf_remote *remote)
{
    struct gf_list *requests = &remote->conn->requests;

    for (struct gf_link *link = gf_list_peek_front(requests); link && remote->bounced != 0;
         link = gf_list_next(requests, link)) {
        struct gf_request *request = gf_container(link, struct gf_request, link);

        if (request->generation == 0 && request->state == GF_REQUEST_WAITING)
            request->answered = true; /* so the connection drops it */
    }
    remote->bounced = 0;
}
