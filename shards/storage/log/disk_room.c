/* Publishes the room, and warns when it gets small. See disk_room.h. */
#include "shards/storage/log/disk_room.h"

#include "core/log.h"
#include "shards/server.h"
#include "shards/storage/log/compact_reserve.h"
#include "shards/worker.h"

#define RELIEF_PERCENT 70u /* the estimate of the data's size changes with each rewrite */

void gf_disk_room_set(struct gf_worker *worker, uint64_t size, uint64_t capacity)
{
    struct gf_disk_room *room = &worker->server->disk_room;
    uint32_t percent =
        size == 0 ? 100 : (uint32_t)(100 * (double)(capacity - size) / (double)capacity);

    GF_ASSERT(worker->core->id == 0 && size <= capacity);
    atomic_store(&room->size, size);
    atomic_store(&room->full_percent, percent);
    atomic_store(&room->is_known, true);
    if (percent >= GF_DISK_WARNING_PERCENT && !room->has_warned)
        gf_log_line(GF_LOG_WARNING,
                    "the disk is running out of room: the log and its next rewrite need %u %% of "
                    "what they can have, and %.1f MiB are left until writes are refused; make "
                    "room where %s is",
                    percent, (double)size / (1 << 20), worker->settings.dir);
    room->has_warned = percent >= (room->has_warned ? RELIEF_PERCENT : GF_DISK_WARNING_PERCENT);
}

void gf_disk_room_tick(struct gf_worker *worker)
{
    int64_t headroom;

    if (worker->core->id != 0 || !worker->durable.open || !worker->compact.counts_all)
        return;
    headroom =
        atomic_load(&worker->server->disk[GF_DISK_FULL]) > 0 ? 0 : gf_compact_headroom(worker);
    gf_disk_room_set(worker, headroom > 0 ? (uint64_t)headroom : 0, worker->compact.capacity);
}
