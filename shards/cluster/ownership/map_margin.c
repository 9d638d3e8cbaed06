/* Counts the voters, and measures the room for the map's log. See map_margin.h. */
#include "shards/cluster/ownership/map_margin.h"

#include "raft/journal.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/peers/state.h"
#include "shards/storage/log/disk_room.h"
#include "shards/worker.h"

#define FREE_SIZE_MAX (UINT64_C(1) << 60) /* stands for a disk without a limit */

static bool is_well(const struct gf_seat_view *seat)
{
    return seat->connected &&
           (seat->status.flags & (GF_NODE_VOTES | GF_NODE_BAD_DISK)) == GF_NODE_VOTES;
}

/* While a voter is replaced, there may be one seat more. */
struct gf_map_margin gf_map_margin_of(const struct gf_worker *worker)
{
    const struct gf_view *view;
    struct gf_map_margin margin = {0};

    if (gf_map_group_term(worker) == 0)
        return margin;
    view = gf_map_group_view(worker);
    margin.voters_count =
        worker->peers->membership.list.count - worker->peers->membership.has_leaver;
    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        margin.well_count += is_well(&view->seats[seat]) && margin.well_count < margin.voters_count;
    if (margin.well_count > margin.voters_count / 2)
        margin.spare_count = margin.well_count - margin.voters_count / 2 - 1;
    return margin;
}

/* The log grows by whole segments. A rewrite takes at most as much again as it has. */
void gf_map_margin_measure_disk(struct gf_worker *worker, const struct gf_journal *journal,
                                uint64_t segment_size)
{
    struct gf_driver *driver = worker->core->driver;
    uint64_t log_size = gf_journal_size(journal), free_size;

    if (worker->layout.has_copies)
        return;
    if (gf_journal_room(journal) != SIZE_MAX ||
        driver->ops->disk_free(driver, worker->settings.dir, &free_size) != GF_OK)
        free_size = 0;
    free_size = free_size < FREE_SIZE_MAX ? free_size - free_size % segment_size : FREE_SIZE_MAX;
    gf_disk_room_set(worker, free_size > log_size ? free_size - log_size : 0, free_size + log_size);
}
