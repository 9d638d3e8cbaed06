/* Computes a node's flags. See health.h. */
#include "shards/cluster/one_leader/health.h"

#include "shards/cluster/peers/peers.h"
#include "shards/server.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/repair.h"
#include "shards/worker.h"

#define HUNG_TIMEOUTS 4u /* election timeouts without a write: the disk counts as bad */

static bool disk_is_bad(const struct gf_worker *worker, struct gf_disk_watch *disk)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t limit_ns = HUNG_TIMEOUTS * worker->settings.cluster_election_timeout * 1000000u;
    uint64_t waiting = gf_journal_waiting(journal);
    bool has_written = gf_journal_written(journal) != disk->written || waiting < disk->waiting;

    if (has_written || !gf_journal_busy(journal) || waiting == 0 || gf_peers_self_is_busy(worker))
        disk->written_ns = worker->core->now_ns;
    disk->waiting = waiting;
    disk->written = gf_journal_written(journal);
    /* Only a sole leader can do without its reserve (gf_view.has_roomy_followers). */
    return gf_journal_room(journal) != SIZE_MAX ||
           (worker->durable.serving && worker->durable.disk[GF_DISK_FULL]) ||
           worker->core->now_ns - disk->written_ns > limit_ns;
}

uint32_t gf_health_of_core(const struct gf_worker *worker, struct gf_disk_watch *disk)
{
    uint32_t flags = 0;

    GF_ASSERT(worker->durable.open);
    if (disk_is_bad(worker, disk))
        flags |= GF_NODE_BAD_DISK;
    if (gf_view_has_version(&worker->view, 2) && gf_compact_is_tight(worker))
        flags |= GF_NODE_TIGHT_DISK;
    if (worker->apply.is_broken)
        flags |= GF_NODE_BROKEN;
    else if (worker->durable.serving && worker->durable.replicas && gf_repair_awaits_copy(worker))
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
    return flags;
}
