/* Calls peers back. See recall.h. */
#include "shards/cluster/peers/recall.h"

#include "core/log.h"
#include "shards/cluster/peers/links.h"
#include "shards/cluster/peers/probe.h"
#include "shards/server.h"

#define REST_TIMEOUTS 120u /* election timeouts after a call that was answered */
#define RETRY_PART 2u      /* of one, after a call that was not */
#define CUT_TIMEOUTS 2u    /* between two calls, while some node tells of a cut */
#define BLAME_VERSION 4u   /* of a release that asks whose fault a cut is (one_leader/blame.h) */
#define CUT_FLAGS (((1u << GF_SEATS_MAX) - 1) * GF_NODE_CANNOT_CALL)

static void recall_succeed(struct gf_peer *peer)
{
    const struct gf_peers *peers = peer->links->peers;

    if (peer->recall.has_failed)
        gf_log_line(GF_LOG_NOTICE, "cluster: %s can be called again",
                    gf_peers_name(peers, peer->seat)->text);
    peer->recall =
        (struct gf_recall){.called_ns = peer->recall.called_ns,
                           .next_ns = peers->core->now_ns + REST_TIMEOUTS * peers->election_ns,
                           .has_answered = true};
}

/* A peer that has never answered is judged by its first rebuff. Otherwise failures must last: a
 * door may be crowded for a moment, and a call also runs out while this node stands still. */
static void recall_fail(struct gf_peer *peer, const char *why)
{
    const struct gf_peers *peers = peer->links->peers;
    struct gf_recall *recall = &peer->recall;
    uint64_t now_ns = peers->core->now_ns;
    bool is_rebuff = !recall->has_answered && now_ns - recall->called_ns < peers->election_ns;

    recall->next_ns = now_ns + peers->election_ns / RETRY_PART;
    if (recall->since_ns == 0)
        recall->since_ns = now_ns;
    if (recall->has_failed || (!is_rebuff && now_ns - recall->since_ns < peers->patience_ns))
        return;
    recall->has_failed = true;
    gf_log_line(GF_LOG_WARNING,
                "cluster: %s is connected, but cannot be called: %s; check its port, bind, the "
                "firewall and the MTU",
                gf_peers_name(peers, peer->seat)->text, why);
}

static void recall_done(void *owner, const struct gf_probe_result *result)
{
    struct gf_peer *peer = owner;
    bool is_stopping = (peer->view.status.flags & GF_NODE_STOPPING) != 0;

    peer->recall.probe = NULL;
    if (is_stopping || result->id == peer->view.id)
        recall_succeed(peer);
    else
        recall_fail(peer, result->id != 0 || !result->why ? "another node answers" : result->why);
}

void gf_recall_start(struct gf_peer *peer)
{
    peer->recall.has_answered = peer->is_called;
}

static bool is_cut_told(const struct gf_links *links)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        const struct gf_seat_view *view = &links->seats[seat].view;

        if (view->connected && (view->status.flags & CUT_FLAGS))
            return true;
    }
    return false;
}

/* An older release would stand aside for the packets that this node loses. It is asked for a line
 * that does not exist: the refusal shows who is there. The voters of a map take relays only by
 * address. */
static struct gf_callee callee_of(const struct gf_peer *peer)
{
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_RELAY, .seat = peer->seat, .token = ~peer->token};

    if (peer->view.speaks < BLAME_VERSION) {
        callee.purpose = GF_PURPOSE_LINE;
    } else if (!peer->links->peers->seat_rules->cover_all_nodes) {
        callee.ip = peer->view.ip;
        callee.port = peer->view.port;
    }
    return callee;
}

void gf_recall_tick(struct gf_peer *peer)
{
    struct gf_peers *peers = peer->links->peers;
    struct gf_recall *recall = &peer->recall;
    uint64_t now_ns = peers->core->now_ns;
    uint32_t bit = 1u << peer->seat;
    bool is_failing = recall->since_ns != 0;
    bool has_cuts = is_cut_told(peer->links);
    bool is_doubted = (atomic_fetch_and(&peers->doubted, ~bit) & bit) ||
                      (now_ns - recall->called_ns > CUT_TIMEOUTS * peers->election_ns && has_cuts);

    if (!peer->view.connected || !peer->is_member || recall->probe ||
        ((!is_doubted || is_failing) && now_ns < recall->next_ns))
        return;
    recall->called_ns = now_ns;
    recall->probe =
        gf_probe_start(peers, &(struct gf_probe_order){callee_of(peer), is_failing || has_cuts,
                                                       recall_done, peer});
}

void gf_recall_stop(struct gf_peer *peer)
{
    gf_probe_cancel(peer->recall.probe);
    peer->recall = (struct gf_recall){.since_ns = peer->recall.since_ns,
                                      .has_failed = peer->recall.has_failed};
}

/* Core 0 keeps its gf_peers until all cores have left. */
void gf_recall_soon(const struct gf_peers *peers, uint32_t seat)
{
    if (!peers->has_left)
        atomic_fetch_or(&peers->worker->server->workers[0].peers->doubted, 1u << seat);
}
