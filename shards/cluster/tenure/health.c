/* Computes a node's flags. See health.h. */
#include "shards/cluster/tenure/health.h"

#include "core/log.h"
#include "raft/vitals.h"
#include "shards/base/placement/local_map.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/server.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/repair.h"
#include "shards/worker.h"

#define HUNG_TIMEOUTS 4u /* election timeouts without a write: the disk counts as bad */

static bool disk_is_hung(const struct gf_worker *worker, struct gf_disk_watch *disk)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t limit_ns = HUNG_TIMEOUTS * worker->settings.cluster_election_timeout * 1000000u;
    uint64_t waiting = gf_journal_waiting(journal);
    bool has_written = gf_journal_written(journal) != disk->written || waiting < disk->waiting;

    if (has_written || !gf_journal_busy(journal) || waiting == 0 || gf_peers_self_is_busy(worker))
        disk->written_ns = worker->core->now_ns;
    disk->waiting = waiting;
    disk->written = gf_journal_written(journal);
    return worker->core->now_ns - disk->written_ns > limit_ns;
}

/* Only a sole leader can do without its reserve (gf_view.has_roomy_followers). */
static bool disk_is_full(const struct gf_worker *worker)
{
    return gf_journal_room(worker->durable.journal) != SIZE_MAX ||
           (worker->layout.mixes_leaders && worker->durable.disk[GF_DISK_FULL]);
}

/* A peer that stands aside makes no further node do so, or a majority could. */
static bool outruns(const struct gf_vitals *peer, const struct gf_vitals *own)
{
    return !(peer->flags & ~own->flags & GF_VITALS_SIDELINED) &&
           gf_slow_disk_is_outrun(own->sync_ms, peer->sync_ms);
}

/* A node that is being filled writes far more than its peers, so its times prove nothing new. But
 * a slow disk may be the very reason why it has to be filled. */
static bool disk_looks_slow(struct gf_worker *worker, struct gf_disk_watch *disk, bool is_hung)
{
    struct gf_replicas *replicas = worker->durable.replicas;
    struct gf_sync_times times = gf_vitals_sync_times(replicas);
    struct gf_vitals own = {.sync_ms = is_hung ? times.worst_ms : times.usual_ms,
                            .flags = disk->slow.is_slow ? GF_VITALS_SIDELINED : 0};
    uint64_t timeout_ms = worker->settings.cluster_election_timeout;
    bool is_loading = worker->view.seats[worker->view.self].status.flags & GF_NODE_LOADING;
    struct gf_vitals_tally tally;

    if (!is_loading)
        disk->lagged_first = gf_slow_disk_is_suspect(times.worst_ms, timeout_ms);
    if (!gf_slow_disk_is_suspect(own.sync_ms, timeout_ms))
        return false;
    tally = gf_vitals_count(replicas, outruns, &own);
    if (tally.won_count <= tally.groups_count / 2)
        return false;
    gf_vitals_probe(replicas); /* or an idle disk would keep its old times */
    return disk->slow.is_slow || (disk->lagged_first && tally.learning_count == 0);
}

bool gf_health_is_cut_off(const struct gf_worker *worker)
{
    uint64_t lease_end_ns = gf_local_lease_end_ns(worker);

    return (worker->view.seats[worker->view.self].status.flags & GF_NODE_UNCALLABLE) ||
           (lease_end_ns != 0 && lease_end_ns < worker->core->now_ns);
}

/* The troubles that only a comparison with the peers shows. */
static uint32_t vitals_compare(struct gf_worker *worker, struct gf_disk_watch *watch, bool is_hung)
{
    struct gf_slow_disk *disk = &watch->slow;
    struct gf_replicas *replicas = worker->durable.replicas;
    struct gf_vitals vitals = {.sync_ms = gf_vitals_sync_times(replicas).worst_ms};
    uint64_t timeout_ms = worker->settings.cluster_election_timeout;
    uint64_t now_ms = 1 + worker->core->now_ns / 1000000;
    bool looks_slow = disk_looks_slow(worker, watch, is_hung);

    if (looks_slow && is_hung)
        gf_slow_disk_declare(disk, now_ms, timeout_ms);
    else
        gf_slow_disk_follow(disk, looks_slow, now_ms, timeout_ms);
    gf_overflow_look(worker, replicas);
    gf_overflow_describe(worker, &vitals);
    /* The cores share the disk, and one that is being filled does not notice by itself. */
    if (disk->is_slow || (worker->view.seats[worker->view.self].status.flags & GF_NODE_SLOW_DISK))
        vitals.flags |= GF_VITALS_SIDELINED;
    if (gf_health_is_cut_off(worker))
        vitals.flags |= GF_VITALS_SIDELINED;
    gf_vitals_tell(replicas, &vitals);
    return (disk->is_slow ? GF_NODE_SLOW_DISK : 0) |
           (worker->maxmemory.overflow.state != GF_OVERFLOW_NONE ? GF_NODE_FULL_MEMORY : 0);
}

void gf_health_say(uint32_t before, uint32_t now)
{
    if (~before & now & GF_NODE_SLOW_DISK)
        gf_log_line(GF_LOG_WARNING, "cluster: the disk of this node is far slower than those of "
                                    "its peers: they lead, and do not wait for it");
    if (before & ~now & GF_NODE_SLOW_DISK)
        gf_log_line(GF_LOG_NOTICE, "cluster: the disk of this node no longer counts as slow");
    if (~before & now & GF_NODE_FULL_MEMORY)
        gf_log_line(
            GF_LOG_WARNING,
            "cluster: this node has reached its maxmemory, and its peers have more: it "
            "stores the log, but applies none of it until it has room; give it their limit");
    if (before & ~now & GF_NODE_FULL_MEMORY)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node has memory again, and has caught up");
}

uint32_t gf_health_of_core(struct gf_worker *worker, struct gf_disk_watch *disk)
{
    uint32_t flags = 0;
    bool is_hung;

    GF_ASSERT(worker->durable.open);
    is_hung = disk_is_hung(worker, disk) && !disk_is_full(worker);
    flags |= vitals_compare(worker, disk, is_hung);
    if (is_hung || disk_is_full(worker))
        flags |= GF_NODE_BAD_DISK;
    if (gf_compact_is_tight(worker))
        flags |= GF_NODE_TIGHT_DISK;
    if (worker->apply.is_broken)
        flags |= GF_NODE_BROKEN;
    else if (worker->layout.mixes_leaders && gf_repair_awaits_copy(worker))
        flags |= GF_NODE_LOADING; /* with one leader, the standing of the groups says so */
    if (gf_maxmemory_is_exceeded(worker) && !worker->settings.cluster_witness)
        flags |= GF_NODE_OVER_MEMORY;
    return flags;
}

uint32_t gf_health_of_process(const struct gf_worker *worker)
{
    uint32_t flags = 0;

    if (atomic_load(&worker->server->stopping) != 0)
        flags |= GF_NODE_STOPPING;
    if (atomic_load(&worker->server->is_leaving))
        flags |= GF_NODE_LEAVING;
    if (atomic_load(&worker->server->identity->hears_twin))
        flags |= GF_NODE_TWIN;
    if (atomic_load(&worker->server->indexing_cores) > 0)
        flags |= GF_NODE_INDEXING;
    if (atomic_load(&worker->server->is_partial))
        flags |= GF_NODE_PARTIAL;
    return flags;
}
