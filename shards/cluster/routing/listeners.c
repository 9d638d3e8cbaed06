/* Keeps a caching client's listeners, and passes their pushes on. See listeners.h. */
#include "shards/cluster/routing/listeners.h"

#include "core/alloc.h"
#include "shards/base/placement/client_ids.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/worker.h"
#include "shards/base/placement/local_map.h"

#define UNSENT_MAX (8u << 20) /* bytes of invalidations for a target */

struct listener {
    struct gf_link link; /* gf_remote.listeners */
    struct gf_conn *conn;
    uint64_t life;
    struct gf_circuit *circuit; /* NULL: it is lost */
    uint32_t unanswered_count;
    bool is_late;   /* its node may have had changes that the client was not told of */
    bool redirects; /* the client's target is on its node */
};

static struct listener *listener_next(const struct gf_remote *remote,
                                      const struct listener *listener)
{
    const struct gf_list *list = remote ? &remote->listeners : NULL;
    struct gf_link *link = NULL;

    if (list)
        link = listener ? gf_list_next(list, &listener->link) : gf_list_peek_front(list);
    return link ? gf_container(link, struct listener, link) : NULL;
}

/* No keys stand for all. */
static void invalidation_pass(struct gf_conn *conn, struct gf_bytes list)
{
    uint32_t count = (uint32_t)gf_resp_count(list);
    struct gf_bytes *keys = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(*keys));
    struct gf_bytes rest = gf_resp_body(list);

    for (uint32_t i = 0; i < count; i++)
        keys[i] = gf_resp_next_text(&rest);
    if (conn->tracking && gf_conn_is_open(conn))
        gf_tracking_tell(conn, keys, count);
    gf_free(GF_MEMORY_OTHER, keys);
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct listener *listener = owner;
    struct gf_bytes rest = gf_resp_body(reply);

    if (gf_resp_is(reply, GF_RESP_PUSH)) {
        if (gf_bytes_is(gf_resp_next_text(&rest), "invalidate"))
            invalidation_pass(listener->conn, rest);
        else if (listener->conn->tracking)
            gf_tracking_break(listener->conn);
        return;
    }
    listener->unanswered_count -= listener->unanswered_count > 0;
    if (listener->is_late)
        invalidation_pass(listener->conn, GF_BYTES("_\r\n"));
    listener->is_late = false;
}

static void listener_lose(struct listener *listener)
{
    listener->circuit = NULL;
    listener->conn->remote->listened_version = 0;
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct listener *listener = owner;

    listener_lose(listener);
    if (may_have_run || listener->unanswered_count == 0)
        invalidation_pass(listener->conn, GF_BYTES("_\r\n"));
    listener->unanswered_count = 0;
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

/* OPTIN and OPTOUT are decided here, for each read. */
static void tracking_send(struct listener *listener)
{
    const struct gf_tracking *tracking = listener->conn->tracking;
    const struct gf_prefix_set *prefixes = &tracking->prefixes;
    struct gf_chain *out = gf_circuit_out(listener->circuit);
    uint32_t count = tracking->takes_all ? 0 : prefixes->count;

    gf_resp_put_header(out, '*',
                       3u + tracking->bcast + tracking->noloop + 2 * (count + listener->redirects));
    gf_resp_put_word(out, GF_BYTES("CLIENT"));
    gf_resp_put_word(out, GF_BYTES("TRACKING"));
    gf_resp_put_word(out, GF_BYTES("ON"));
    if (tracking->bcast)
        gf_resp_put_word(out, GF_BYTES("BCAST"));
    if (tracking->noloop)
        gf_resp_put_word(out, GF_BYTES("NOLOOP"));
    if (listener->redirects) {
        gf_resp_put_word(out, GF_BYTES("REDIRECT"));
        gf_resp_put_number(out, tracking->redirect);
    }
    for (const struct gf_bytes *prefix = gf_prefix_set_after(prefixes, NULL); prefix && count > 0;
         prefix = gf_prefix_set_after(prefixes, prefix)) {
        gf_resp_put_word(out, GF_BYTES("PREFIX"));
        gf_resp_put_word(out, *prefix);
    }
    listener->unanswered_count++;
}

static bool is_redirected_away(const struct gf_conn *conn)
{
    return conn->tracking->redirect != 0 && conn->tracking->redirect_core == GF_REDIRECT_TO_NODE;
}

/* Returns whether the node has a listener with a circuit. */
static bool listener_renew(struct gf_conn *conn, uint16_t node, bool is_late)
{
    struct gf_worker *worker = conn->worker;
    uint64_t life = worker->directory->map.nodes[node].life;
    struct gf_circuit_terms terms = {
        .client = conn->session.id, .user = conn->session.user, .flags = GF_CIRCUIT_RESP3};
    struct listener *listener = NULL;

    while ((listener = listener_next(conn->remote, listener)) && listener->life != life)
        continue;
    if (!listener) {
        listener = gf_alloc(GF_MEMORY_OTHER, sizeof(*listener));
        *listener = (struct listener){.conn = conn, .life = life};
        gf_list_push_back(&gf_remote_of(conn)->listeners, &listener->link);
    }
    if (listener->circuit || gf_relay_is_resting(gf_relay_to(worker, node)))
        return listener->circuit != NULL;
    listener->is_late = is_late;
    listener->redirects =
        is_redirected_away(conn) && gf_listeners_node_of(worker, conn->tracking->redirect) == node;
    if (listener->redirects && conn->session.resp == 2)
        terms.flags = 0; /* the client's protocol decides how its target is told of a flush */
    listener->circuit =
        gf_circuit_open(gf_relay_to(worker, node), &terms, &circuit_hooks, listener);
    tracking_send(listener);
    return true;
}

static void listener_destroy(struct listener *listener)
{
    listener->conn->remote->listened_version = 0;
    gf_list_remove(&listener->link);
    gf_circuit_close(listener->circuit);
    gf_free(GF_MEMORY_OTHER, listener);
}

static void listeners_renew(struct gf_conn *conn, bool is_late)
{
    const struct gf_directory *directory = conn->worker->directory;
    bool listens = conn->tracking && !conn->session.is_circuit && gf_conn_is_open(conn);
    bool is_whole = listens;

    if (listens && conn->remote && conn->remote->listened_version == directory->map.version)
        return;
    for (struct listener *it = listener_next(conn->remote, NULL), *next; it; it = next) {
        next = listener_next(conn->remote, it);
        if (!listens ||
            (!it->circuit && gf_cluster_map_find_life(&directory->map, it->life) == GF_NO_NODE))
            listener_destroy(it);
    }
    for (uint16_t node = 0; listens && node < directory->map.nodes_count; node++) {
        if (directory->map.nodes[node].life != 0 && node != directory->self)
            is_whole &= listener_renew(conn, node, is_late);
    }
    if (!conn->remote)
        return;
    conn->remote->listened_version = is_whole ? directory->map.version : 0;
    gf_remote_tidy(conn->remote);
}

void gf_listeners_renew(struct gf_conn *conn)
{
    listeners_renew(conn, true);
}

static struct listener *redirecting_find(const struct gf_conn *conn)
{
    struct listener *listener = NULL;

    while ((listener = listener_next(conn->remote, listener)) && !listener->redirects)
        continue;
    return listener;
}

/* A listener takes no prefix twice, and keeps its target. In those cases all begin anew. */
void gf_listeners_change(struct gf_conn *conn)
{
    struct listener *listener = NULL;
    bool had_any = listener_next(conn->remote, NULL) != NULL;

    if (had_any && conn->tracking &&
        (conn->tracking->bcast || is_redirected_away(conn) || redirecting_find(conn)))
        gf_listeners_leave(conn->remote);
    while (conn->tracking && (listener = listener_next(conn->remote, listener))) {
        if (listener->circuit)
            tracking_send(listener);
    }
    listeners_renew(conn, had_any);
}

bool gf_listeners_are_ready(const struct gf_conn *conn)
{
    const struct listener *listener = NULL;

    while ((listener = listener_next(conn->remote, listener))) {
        if (listener->unanswered_count > 0)
            return false;
    }
    return true;
}

void gf_listeners_give_up(struct gf_conn *conn)
{
    struct listener *listener = NULL;

    while ((listener = listener_next(conn->remote, listener)))
        listener->is_late |= listener->unanswered_count > 0;
}

void gf_listeners_leave(struct gf_remote *remote)
{
    while (listener_next(remote, NULL))
        listener_destroy(listener_next(remote, NULL));
}

/* ---- a target on another node ---------------------------------------------------------------- */

uint16_t gf_listeners_node_of(const struct gf_worker *worker, uint64_t client)
{
    const struct gf_cluster_map *map = gf_local_map(worker);

    for (uint16_t node = 0; client != 0 && node < map->nodes_count; node++) {
        uint64_t life = map->nodes[node].life;

        if (life != 0 && node != worker->directory->self && gf_life_has_client(life, client))
            return node;
    }
    return GF_NO_NODE;
}

/* What is dropped here is made up for by the flush of the next listener, which is late. */
static void invalidation_send(struct gf_conn *conn, const struct gf_bytes *keys, uint32_t count)
{
    struct listener *listener = redirecting_find(conn);
    struct gf_chain *out;

    if (gf_listeners_node_of(conn->worker, conn->tracking->redirect) == GF_NO_NODE) {
        gf_tracking_break(conn);
    } else if (listener && listener->circuit && gf_circuit_unsent(listener->circuit) > UNSENT_MAX) {
        gf_circuit_close(listener->circuit);
        listener_lose(listener);
        listener->unanswered_count = 0;
    } else if (listener && listener->circuit) {
        out = gf_circuit_out(listener->circuit);
        gf_resp_put_header(out, '*', 1 + count);
        gf_resp_put_word(out, GF_BYTES("@invalidate"));
        for (uint32_t i = 0; i < count; i++)
            gf_resp_put_word(out, keys[i]);
    }
}

void gf_listeners_invalidate(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    if (conn->tracking)
        gf_tracking_tell(conn, words + 1, count - 1);
}

void gf_listeners_start_passing(struct gf_worker *worker)
{
    worker->tracking->to_node = invalidation_send;
}
