/* Adds up the room that the cores have and need. See compact_reserve.h. */
#include "shards/storage/log/compact_reserve.h"

#include "core/core.h"
#include "raft/journal.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/log/compact_room.h"
#include "shards/worker.h"

#define DELETES_PART 8u /* of a round and a segment: room for deletions between two rounds */
#define RELIEF_PART 16u /* of a round: MISCONF ends at that much headroom, so it does not flap */
#define SMALL_PART 4u   /* of a segment: a round this small fits when the log finds the disk full */
#define SLACK_PART 4u   /* of a core's part of the disk, at most */
#define PIPELINED_SIZE 32u         /* bytes of the log for a DEL of one short key in a pipeline */
#define REMOVAL_NS 500000000u      /* after a round, until its old files are gone */
#define FREE_SIZE_MAX (1ull << 60) /* stands for a disk without a limit, and can be added to */

static const struct gf_disk_use *use_of(const struct gf_worker *worker, uint16_t id)
{
    return &worker->server->workers[id].durable.use;
}

static uint64_t whole_segments(const struct gf_worker *worker, uint64_t size)
{
    return size - size % worker->settings.durability_segment_size;
}

/* ---- what the cores tell each other ---------------------------------------------------------- */

/* A follower's disk counts as full with half a segment left. A single node with few segments needs
 * less than one, because it lets a round wait until the round frees a file. */
uint64_t gf_compact_slack_size(const struct gf_worker *worker)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t part = worker->compact.capacity / worker->server->cores_count / SLACK_PART;

    if (worker->durable.replicas)
        return segment_size / 2 * 3;
    return part < segment_size ? part : segment_size;
}

static uint64_t reserve_size(const struct gf_worker *worker)
{
    uint64_t round = gf_compact_round_size(worker);
    uint64_t deletes = (round + worker->settings.durability_segment_size) / DELETES_PART;

    return gf_compact_slack_size(worker) + round + deletes + gf_compact_next_need_size(worker);
}

void gf_compact_publish(struct gf_worker *worker, bool goes_on)
{
    uint64_t needed = gf_compact_need_size(worker);
    struct gf_disk_use *use = &worker->durable.use;
    uint64_t placed = gf_journal_placed(worker->durable.journal);
    uint64_t claimed = goes_on ? gf_less(needed, placed) : 0;

    gf_figure_store(&use->used, gf_compact_used_size(worker));
    gf_figure_store(&use->placed, placed);
    gf_figure_store(&use->needed, needed);
    gf_figure_store(&use->claimed, claimed);
    gf_figure_store(&use->reserve, reserve_size(worker));
    if (goes_on)
        gf_figure_store(&use->rewriting_ns, worker->core->now_ns);
}

static bool rewrites(const struct gf_worker *worker, uint16_t id)
{
    uint64_t last_ns = gf_figure_load(&use_of(worker, id)->rewriting_ns);

    return last_ns != 0 && last_ns + REMOVAL_NS > worker->core->now_ns;
}

bool gf_compact_others_rewrite(const struct gf_worker *worker)
{
    for (uint16_t id = 0; id < worker->server->cores_count; id++) {
        if (id != worker->core->id && rewrites(worker, id))
            return true;
    }
    return false;
}

static bool any_rewrites(const struct gf_worker *worker)
{
    return rewrites(worker, worker->core->id) || gf_compact_others_rewrite(worker);
}

/* While a round removes files, they may be counted twice or not at all. Then the capacity stays as
 * it was, unless it is surely larger. */
void gf_compact_survey(struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;
    struct gf_compact *compact = &worker->compact;
    uint64_t size;
    uint64_t placed = 0;
    bool counts_all = true;

    if (driver->ops->disk_free(driver, worker->settings.dir, &size) != GF_OK)
        size = 0;
    compact->disk_free = size < FREE_SIZE_MAX ? size : FREE_SIZE_MAX;
    compact->others_spare = 0;
    compact->others_claimed = 0;
    size = whole_segments(worker, compact->disk_free);
    for (uint16_t id = 0; id < worker->server->cores_count; id++) {
        const struct gf_disk_use *use = use_of(worker, id);

        size += gf_figure_load(&use->used);
        placed += gf_figure_load(&use->placed);
        counts_all &= gf_figure_load(&use->reserve) != 0;
        if (id == worker->core->id)
            continue;
        compact->others_spare +=
            (int64_t)gf_figure_load(&use->placed) - (int64_t)gf_figure_load(&use->needed);
        compact->others_claimed += gf_figure_load(&use->claimed);
    }
    if (!compact->counts_all || !any_rewrites(worker))
        compact->capacity = size + placed;
    else if (size > compact->capacity)
        compact->capacity = size;
    compact->counts_all = counts_all;
}

/* ---- a core's share -------------------------------------------------------------------------- */

uint64_t gf_compact_room_size(const struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t size = whole_segments(worker, gf_less(compact->disk_free, compact->others_claimed));

    return gf_less(size + gf_journal_placed(journal), gf_journal_waiting(journal));
}

uint64_t gf_compact_share_size(const struct gf_worker *worker)
{
    uint64_t needed = gf_compact_need_size(worker);
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t room = gf_compact_room_size(worker);
    uint64_t has = whole_segments(worker, worker->compact.disk_free) + gf_journal_placed(journal);
    int64_t spare = (int64_t)has - (int64_t)(gf_journal_waiting(journal) + needed) +
                    worker->compact.others_spare;
    int64_t share = (int64_t)needed + spare / worker->server->cores_count;

    if (share < 0)
        return 0;
    return (uint64_t)share < room ? (uint64_t)share : room;
}

bool gf_compact_should_give(const struct gf_worker *worker)
{
    uint64_t free_size = whole_segments(worker, worker->compact.disk_free);

    if (worker->compact.is_running)
        return false;
    for (uint16_t id = 0; id < worker->server->cores_count; id++) {
        const struct gf_disk_use *use = use_of(worker, id);

        if (id != worker->core->id &&
            gf_figure_load(&use->placed) + free_size <
                gf_figure_load(&use->needed) + worker->settings.durability_segment_size)
            return true;
    }
    return false;
}

/* ---- the reserve ----------------------------------------------------------------------------- */

int64_t gf_compact_headroom(const struct gf_worker *worker)
{
    uint64_t reserves = 0;

    for (uint16_t id = 0; id < worker->server->cores_count; id++)
        reserves += gf_figure_load(&use_of(worker, id)->reserve);
    return (int64_t)worker->compact.capacity - (int64_t)reserves;
}

/* Bytes that the disk lacks for the reserve. Or for a round, if others have taken its room: in a
 * cluster, files that wait for a slow follower go when the round needs theirs. In a spread one,
 * this core's round frees no file by itself. */
static uint64_t lacking_size(const struct gf_worker *worker, bool is_full)
{
    const struct gf_compact *compact = &worker->compact;
    uint64_t round = gf_compact_round_size(worker);
    uint64_t need = gf_compact_need_size(worker);
    int64_t lack = (is_full ? (int64_t)(round / RELIEF_PART) : 0) - gf_compact_headroom(worker);
    uint64_t size = lack > 0 ? (uint64_t)lack : 0;
    uint64_t room = gf_compact_room_for_round(worker);

    if (round <= worker->settings.durability_segment_size / SMALL_PART)
        return 0;
    if (!worker->layout.mixes_leaders) {
        if (any_rewrites(worker))
            return size;
        room += gf_journal_before(worker->durable.journal, compact->first_mark);
    }
    return size > gf_less(need, room) ? size : gf_less(need, room);
}

enum gf_reserve_state gf_compact_reserve_state(const struct gf_worker *worker)
{
    bool is_full = atomic_load_explicit(&worker->server->disk[GF_DISK_FULL], memory_order_relaxed);

    if (!worker->record.on || worker->loading.moves || worker->view.has_roomy_followers ||
        lacking_size(worker, is_full) == 0)
        return GF_RESERVE_KEPT;
    if (!is_full &&
        (any_rewrites(worker) || gf_compact_may_write(worker) || gf_compact_awaits_leaders(worker)))
        return GF_RESERVE_UNSURE;
    return GF_RESERVE_REACHED;
}

uint64_t gf_compact_needed_size(const struct gf_worker *worker)
{
    uint64_t size = worker->compact.disk_free + lacking_size(worker, true);

    return whole_segments(worker, size / worker->server->cores_count) +
           worker->settings.durability_segment_size;
}

/* Tables shrink later than keys, so the advice is to
 * delete twice as much. */
static uint64_t percent_for_reserve(const struct gf_worker *worker)
{
    uint64_t fixed = worker->server->cores_count * gf_compact_slack_size(worker);
    uint64_t reserves = (uint64_t)((int64_t)worker->compact.capacity - gf_compact_headroom(worker));

    return reserves > fixed ? 200 * lacking_size(worker, true) / (reserves - fixed) + 1 : 0;
}

/* Deleting a part p leaves room - p * deletes for a round of (1 - p) * round. */
static uint64_t percent_for_round(const struct gf_worker *worker)
{
    uint64_t room = gf_compact_room_for_round(worker);
    uint64_t round = gf_compact_round_size(worker);
    uint64_t deletes = worker->compact.keys_count * PIPELINED_SIZE;

    if (room >= gf_compact_need_size(worker))
        return 0;
    return room > deletes ? 100 - (room - deletes) * 100 / (round - deletes) : 100;
}

uint32_t gf_compact_excess_percent(const struct gf_worker *worker)
{
    uint64_t reserve = percent_for_reserve(worker);
    uint64_t round = percent_for_round(worker);
    uint64_t percent = reserve > round ? reserve : round;

    return percent < 100 ? (uint32_t)percent : 100;
}
