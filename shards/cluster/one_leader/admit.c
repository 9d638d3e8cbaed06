/* The gate's part of admission: a request runs here, is passed on, waits, or is refused. */
#include "modules/trait.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/one_leader/moved.h"
#include "shards/cluster/one_leader/pass.h"
#include "shards/cluster/one_leader/place.h"
#include "shards/cluster/one_leader/state.h"
#include "shards/cluster/one_leader/upstream.h"
#include "shards/execution/clients/access_status.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

#define HOPS_PROMPT 2u /* a follower, and a leader that has just handed over */

static enum gf_admission_verdict refuse(const struct gf_admission *a, enum gf_message_id why)
{
    gf_reply_error(a->reply, why);
    return GF_ADMIT_REFUSE;
}

static enum gf_admission_verdict hold(struct gf_conn *conn)
{
    gf_list_push_back(&conn->worker->gate->waiting, &conn->wait_link);
    gf_conn_hold(conn);
    return GF_ADMIT_LATER;
}

static enum gf_admission_verdict drain(struct gf_conn *conn)
{
    gf_conn_drain(conn);
    return GF_ADMIT_LATER;
}

static enum gf_admission_verdict wait_for_leader(const struct gf_admission *a, uint64_t since_ns)
{
    return gf_gate_is_overdue(a->worker, since_ns) ? refuse(a, GF_MSG_CLUSTER_DOWN) : hold(a->conn);
}

static enum gf_admission_verdict run_here(const struct gf_admission *a)
{
    struct gf_conn *conn = a->conn;

    if (!conn->upstream)
        return GF_ADMIT_GO;
    if (conn->upstream->placeholder || gf_pass_cleanup(a))
        return drain(conn);
    if ((a->command->flags & GF_HOME) && !(a->command->traits & GF_BEGINS_TRANSACTION))
        conn->upstream->has_session = false;
    return GF_ADMIT_GO;
}

/* For a moment, two nodes may each take the other for the leader. So a request that has come a
 * long way waits for a newer view before each further hop. */
static enum gf_admission_verdict connect_to_leader(const struct gf_admission *a)
{
    struct gf_conn *conn = a->conn;
    uint32_t hops_max = conn->upstream ? GF_TUNNEL_HOPS_MAX : HOPS_PROMPT;
    enum gf_admission_verdict verdict;

    if (!conn->upstream)
        gf_upstream_open(conn, a->worker->view.leader);
    verdict = wait_for_leader(a, conn->upstream->alive_ns);
    if (verdict == GF_ADMIT_REFUSE)
        gf_upstream_end(conn->upstream);
    else if (conn->session.tunnel.hops < hops_max)
        gf_upstream_dial(conn->upstream);
    return verdict;
}

/* A cluster client may still take this node for the leader, and only MOVED corrects its map. */
static enum gf_admission_verdict refuse_while_loading(const struct gf_admission *a)
{
    if (a->worker->view.leader != GF_NO_SEAT && gf_moved_reply(a))
        return GF_ADMIT_REFUSE;
    return refuse(a, GF_MSG_LOADING);
}

static enum gf_admission_verdict run_on_leader(const struct gf_admission *a)
{
    const struct gf_view *view = &a->worker->view;
    struct gf_conn *conn = a->conn;

    if (gf_gate_is_loading(a->worker))
        return refuse_while_loading(a);
    if (gf_upstream_local_requests(conn) > 0)
        return drain(conn);
    if (conn->requests_count > 0 && conn->upstream->seat != view->leader)
        return drain(conn);
    if (view->role != GF_ROLE_FOLLOWER || view->leader == GF_NO_SEAT || view->leader == view->self)
        return wait_for_leader(a, a->worker->gate->led_ns);
    if (gf_view_holds_requests(view))
        return hold(conn);
    if (gf_gate_lacks_sync(view,
                           gf_conn_is_tunnel(conn) ? conn->session.tunnel.origin : view->self))
        return wait_for_leader(a, a->worker->gate->sync_ns);
    if (gf_moved_reply(a))
        return GF_ADMIT_REFUSE;
    if (!conn->upstream || !conn->upstream->has_connected)
        return connect_to_leader(a);
    if (!gf_upstream_is_ready(conn->upstream))
        return hold(conn);
    gf_pass_on(a);
    return GF_ADMIT_PASSED;
}

/* The leader trusts what this node passes on, but it has another password (clients/access.h). */
static bool may_be_stranger(const struct gf_admission *a)
{
    return a->conn->session.is_provisional && a->worker->access.is_unconfirmed &&
           a->worker->view.leader != GF_NO_SEAT;
}

/* The leader does not wait for such a node before it confirms that a user has lost its rights. */
static bool misses_revocations(const struct gf_worker *worker)
{
    return worker->gate->has_old_access && (worker->view.seats[worker->view.self].status.flags &
                                            (GF_NODE_BROKEN | GF_NODE_FULL_MEMORY));
}

/* Each partition is applied on its own, so a stream can have entries before its feed is known. */
static bool may_misjudge(const struct gf_admission *a)
{
    uint64_t leader_access = a->worker->gate->leader_access;

    return a->conn->limits && leader_access != 0 && leader_access != gf_access_status(a->worker);
}

static enum gf_admission_verdict wait_for_password(const struct gf_admission *a)
{
    if (!a->worker->view.readable || gf_gate_is_overdue(a->worker, a->worker->gate->access_ns))
        return refuse(a, GF_MSG_LOADING);
    return hold(a->conn);
}

/* A cluster client expects the slots of one of the leader's cores behind this port. */
static bool would_list_other_slots(const struct gf_admission *a)
{
    const struct gf_view *view = &a->worker->view;

    return gf_conn_sees_one_core(a->conn) && !(a->command->flags & GF_ADMIN) &&
           (a->command->flags & (GF_ALL_KEYS | GF_CURSOR)) && view->last_leader != GF_NO_SEAT &&
           view->seats[view->last_leader].cores != a->worker->core->count;
}

enum gf_admission_verdict gf_gate_admit(const struct gf_admission *a)
{
    const struct gf_view *view = &a->worker->view;
    bool is_witness = a->worker->settings.cluster_witness;
    bool is_readable = view->role == GF_ROLE_FOLLOWER && view->readable && !is_witness &&
                       !(a->worker->attention & GF_ATTENTION_REBUILD); /* the view comes later */
    enum gf_place place;

    if (a->worker->gate->is_shut)
        return hold(a->conn);
    if (view->role == GF_ROLE_LEADER)
        return run_here(a);
    place = gf_place_of(a->conn, a->command, a->words, a->words_count);
    if (may_be_stranger(a) && (place != GF_PLACE_HERE || (a->command->flags & GF_ADMIN)))
        return wait_for_password(a);
    if (place != GF_PLACE_LEADER && (a->command->flags & GF_ADMIN) && misses_revocations(a->worker))
        return refuse(a, GF_MSG_LOADING);
    switch (place) {
    case GF_PLACE_HERE:
        return run_here(a);
    case GF_PLACE_OWN_DATA:
        if (is_witness)
            return refuse(a, GF_MSG_WITNESS_HAS_NO_KEYS);
        if (view->role == GF_ROLE_YIELDING)
            return hold(a->conn);
        if (would_list_other_slots(a))
            return refuse(a, GF_MSG_REPLICA_OTHER_CORES);
        return is_readable ? run_here(a) : refuse(a, GF_MSG_LOADING);
    case GF_PLACE_ANY_DATA:
        return is_readable && !may_misjudge(a) ? run_here(a) : run_on_leader(a);
    case GF_PLACE_LEADER:
        return run_on_leader(a);
    case GF_PLACE_SPLIT:
        break;
    }
    return refuse(a, GF_MSG_CONFIG_SPLIT);
}
