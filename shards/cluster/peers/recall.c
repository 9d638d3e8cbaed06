/* Calls peers back. See recall.h. */
#include "shards/cluster/peers/recall.h"

#include "core/log.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/links.h"
#include "shards/server.h"

#define REST_TIMEOUTS 120u /* election timeouts after a call that was answered */
#define RETRY_PART 2u      /* of one, after a call that was not */

static void recall_succeed(struct gf_peer *peer)
{
    const struct gf_peers *peers = peer->links->peers;

    if (peer->recall.has_failed)
        gf_log_line(GF_LOG_NOTICE, "cluster: %s can be called again",
                    gf_peers_name(peers, peer->seat)->text);
    peer->recall = (struct gf_recall){
        .next_ns = peers->core->now_ns + REST_TIMEOUTS * peers->election_ns, .has_answered = true};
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
                "cluster: %s is connected, but cannot be called: %s; check its port, bind and the "
                "firewall",
                gf_peers_name(peers, peer->seat)->text, why);
}

static void recall_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_peer *peer = owner;
    bool is_stopping = (peer->view.status.flags & GF_NODE_STOPPING) != 0;

    peer->recall.call = NULL;
    gf_wire_close(result->wire);
    if (is_stopping || (result->card && result->card->membership.charter.id == peer->view.id))
        recall_succeed(peer);
    else
        recall_fail(peer, result->card ? "another node answers" : result->why);
}

void gf_recall_start(struct gf_peer *peer)
{
    if (peer->is_called)
        recall_succeed(peer);
}

void gf_recall_tick(struct gf_peer *peer)
{
    struct gf_peers *peers = peer->links->peers;
    struct gf_recall *recall = &peer->recall;
    const struct gf_callee callee = {
        .purpose = GF_PURPOSE_LINE, .seat = peer->seat, .token = ~peer->token};
    uint32_t bit = 1u << peer->seat;
    bool is_doubted = (atomic_fetch_and(&peers->doubted, ~bit) & bit) && recall->since_ns == 0;

    if (!peer->view.connected || !peer->is_member || recall->call ||
        (!is_doubted && peers->core->now_ns < recall->next_ns))
        return;
    recall->called_ns = peers->core->now_ns;
    recall->call = gf_peer_call_start(peers, &callee, recall_done, peer);
}

void gf_recall_stop(struct gf_peer *peer)
{
    gf_peer_call_cancel(peer->recall.call);
    peer->recall = (struct gf_recall){0};
}

/* Core 0 keeps its gf_peers until all cores have left. */
void gf_recall_soon(const struct gf_peers *peers, uint32_t seat)
{
    if (!peers->has_left)
        atomic_fetch_or(&peers->worker->server->workers[0].peers->doubted, 1u << seat);
}
