/* From the cores' reports and the peers' words to a view. See outlook.h. */
#include "shards/cluster/one_leader/outlook.h"

#include "core/log.h"
#include "shards/base/partitions/release.h"
#include "shards/cluster/one_leader/conversion.h"
#include "shards/cluster/one_leader/policy.h"
#include "shards/cluster/peers/peers.h"
#include "shards/execution/clients/access_status.h"
#include "shards/server.h"
#include "shards/worker.h"

#define AHEAD_MAX_US 100000u   /* a follower's clock that is further ahead is set back */
#define LEAD_SAID_US 10000000u /* of the log over the clock; far more than a leader promises */

static struct gf_node_status status_of(const struct gf_worker *worker, const struct gf_view *view,
                                       const struct gf_round_report *report)
{
    enum gf_role role = view->role;
    const struct gf_standing *standing = &report->standing;
    int64_t data_size =
        gf_server_memory_of(worker->server, GF_MEMORY_DATA) + (int64_t)report->cold_size;
    struct gf_node_status status = {
        .flags = report->tenure.flags | gf_peers_uncalled(worker) * GF_NODE_CANNOT_CALL,
        .first_leader = standing->first_leader,
        .term = standing->first_term,
        .offset = standing->offset,
        .lag_ms = standing->lag_ms,
        .access = gf_access_status(worker),
        .data_size = data_size > 0 ? (uint64_t)data_size : 1,
        .sentinel_port = (uint16_t)worker->settings.sentinel_port,
    };

    if (role == GF_ROLE_LEADER)
        status.flags |= GF_NODE_LEADS;
    if (role == GF_ROLE_LEADER && worker->view.serves_sync)
        status.flags |= GF_NODE_SERVES_SYNC;
    if (worker->settings.durability == GF_DURABILITY_SYNC)
        status.flags |= GF_NODE_WANTS_SYNC;
    if (worker->settings.cluster_witness)
        status.flags |= GF_NODE_WITNESS;
    if (gf_conversion_is_prepared(worker))
        status.flags |= GF_NODE_PREPARED;
    if (role == GF_ROLE_FOLLOWER ? report->holds_requests : view->is_to_spread)
        status.flags |= GF_NODE_HOLDS_REQUESTS;
    if (role == GF_ROLE_DEPOSED)
        status.flags |= GF_NODE_LOADING;
    if (standing->is_voter)
        status.flags |= GF_NODE_VOTES;
    if (standing->is_current)
        status.flags |= GF_NODE_CURRENT;
    if (standing->lag_ms > worker->settings.cluster_election_timeout)
        status.flags |= GF_NODE_LAGGING;
    status.flags |= gf_health_of_process(worker);
    gf_access_passwords(worker, status.passwords);
    if (gf_access_lacks_common_password(&worker->view))
        status.flags |= GF_NODE_OTHER_PASSWORD;
    return status;
}

static void leader_change(struct gf_worker *worker, struct gf_view *view, uint32_t leader)
{
    struct gf_server *server = worker->server;

    view->leader = leader;
    view->leader_since_ms = gf_core_now_ms(worker->core);
    if (leader == GF_NO_SEAT)
        return;
    view->last_leader = leader;
    if (leader == view->self)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node leads, in term %llu",
                    (unsigned long long)view->seats[leader].status.term);
    else
        gf_log_line(GF_LOG_NOTICE, "cluster: this node follows %s:%u", view->seats[leader].host,
                    view->seats[leader].port);
    if (leader == view->self && gf_policy_syncs_one_disk(view))
        gf_log_line(GF_LOG_WARNING, "cluster: WRITES ARE ACKNOWLEDGED FROM ONE DISK until a second "
                                    "node has caught up");
    if (atomic_exchange(&server->loading, 0) != 0)
        gf_server_say_ready(server);
}

static void flags_change(struct gf_worker *worker, uint32_t before, uint32_t now)
{
    if ((before ^ now) & GF_NODE_LOADING)
        gf_pages_hurry(worker->server->pages, (now & GF_NODE_LOADING) != 0);
    if (before & ~now & GF_NODE_LOADING)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node has %s",
                    now & GF_NODE_WITNESS ? "the whole log" : "all the data");
    if (~before & now & GF_NODE_VOTES)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node has a vote");
    if (~before & now & GF_NODE_OTHER_PASSWORD)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: requirepass of this node differs from that of the others, so it is "
                    "not ready; change a password by way of second-password");
    if ((~before & now & GF_NODE_BROKEN) && gf_view_other_module(&worker->view))
        gf_log_line(GF_LOG_WARNING,
                    "cluster: restart this node with its peers' module %s, and keep its directory",
                    gf_view_other_module(&worker->view));
    if (~before & now & GF_NODE_BAD_DISK)
        gf_log_line(GF_LOG_WARNING, "cluster: the disk of this node is full, or does not answer");
    gf_health_say(before, now);
}

static void witnesses_say(const struct gf_view *view, uint32_t before)
{
    uint32_t now = gf_view_witnesses(view);
    uint32_t count = (uint32_t)__builtin_popcount(now);

    if (now == before || !gf_policy_has_too_many_witnesses(view))
        return;
    gf_log_line(GF_LOG_WARNING,
                "cluster: %u of %u nodes are witnesses, so %s; restart %u of them with "
                "--cluster-witness no",
                count, view->seats_count,
                count == view->seats_count ? "NO NODE CAN LEAD"
                                           : "losing a minority of the nodes can stop the cluster",
                count - view->seats_count / 2);
}

/* Only RECOVER makes a sole voter lead with `sync`: there, the operator has accepted the risk. */
static void copies_change(const struct gf_worker *worker, struct gf_view *view)
{
    bool awaits_copy = worker->server->charter.has_grown && gf_policy_syncs_one_disk(view);

    if (awaits_copy && !view->awaits_copy)
        gf_log_line(GF_LOG_WARNING, "cluster: only this node has the data; with durability sync, "
                                    "clients wait until a second node has caught up");
    view->awaits_copy = awaits_copy;
}

/* A release cannot keep to less than its oldest version, and no peer has a lower one. */
static uint8_t version_of(const struct gf_worker *worker, const struct gf_view *view)
{
    uint8_t oldest = gf_release_of(&worker->settings)->oldest;
    uint8_t version = gf_policy_version(view);

    return version > oldest ? version : oldest;
}

/* As far as a follower can tell (script_store/script_record.h). */
static bool logs_scripts(const struct gf_view *view)
{
    for (uint32_t i = 0; i < view->seats_count; i++) {
        if (view->seats[i].status.flags & (GF_NODE_BAD_DISK | GF_NODE_TIGHT_DISK))
            return false;
    }
    return true;
}

void gf_outlook_renew(struct gf_worker *worker, struct gf_view *view,
                      const struct gf_round_report *report, struct gf_blame *blame)
{
    struct gf_node_status status = status_of(worker, view, report);
    uint32_t witnesses = gf_view_witnesses(view);

    if (gf_blame_judge(blame, view, worker->core->now_ns,
                       worker->settings.cluster_election_timeout * 1000000u))
        status.flags |= GF_NODE_UNCALLABLE;
    flags_change(worker, view->seats[view->self].status.flags, status.flags);
    gf_peers_tell(worker, &status);
    gf_peers_look(worker, view);
    witnesses_say(view, witnesses);
    view->voters = report->standing.voters;
    copies_change(worker, view);
    view->has_quorum = report->standing.has_quorum && !view->awaits_copy;
    view->yields_to_rival = gf_policy_yields_to_rival(view);
    gf_policy_hold_modules(view);
    view->version = version_of(worker, view);
    view->may_lack_scripts |= report->clock_ms != 0 && !logs_scripts(view);
    view->readable = !(status.flags & (GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_FULL_MEMORY));
    view->throttled =
        view->role == GF_ROLE_LEADER && gf_policy_throttles(view, report->standing.heirs);
    view->lacks_disks = view->role == GF_ROLE_LEADER && gf_policy_lacks_disks(view);
    view->has_roomy_followers = gf_policy_has_roomy_followers(view);
    atomic_store(&worker->server->is_needed, gf_policy_needs_self(view));
    if (gf_policy_leader(view) != view->leader)
        leader_change(worker, view, gf_policy_leader(view));
}

/* A follower ignores the time that the leader has promised in advance, until it leads itself. */
void gf_outlook_set_clock(struct gf_worker *worker, const struct gf_round_report *report,
                          bool may_lower)
{
    struct gf_core *core = worker->core;
    uint64_t time_us = gf_peers_time_us(worker);
    uint64_t logged_us = report->clock_ms * 1000;
    uint64_t floor_us = logged_us > time_us ? logged_us : time_us;
    bool follows_log = report->standing.leads_all && report->is_applied;

    if (may_lower && core->wall_us > floor_us + AHEAD_MAX_US)
        gf_clock_lower(gf_core_node_clock(core), core->now_ns, floor_us);
    if (follows_log && logged_us > time_us + LEAD_SAID_US &&
        logged_us > core->wall_us + LEAD_SAID_US)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: the log is %.1f s ahead of the nodes' clocks: the cluster's clock "
                    "goes on from there, and runs 1 %% slower until they agree",
                    (double)(logged_us - time_us) / 1e6);
    gf_clock_raise(gf_core_node_clock(core), core->now_ns, follows_log ? floor_us : time_us);
    /* A core that serves reads the clock in its next turn: a batch may need the earlier time. */
    if (may_lower)
        gf_core_raise_clock(core, 0);
}
