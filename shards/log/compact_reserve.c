/* How large the reserve is, and whether it is reached. See compact_reserve.h. */
#include "shards/log/compact_reserve.h"

#include "raft/journal.h"
#include "shards/log/compact_room.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Of a round: */
#define RESERVE_PERCENT 30u     /* a quarter of the keys, whose tables have not shrunk yet */
#define RESERVE_PERCENT_MAX 80u /* so writes go on, at the latest, when a whole round fits */
#define DELETES_PART 10u        /* for the rest of the blocks in which DELs lie */

/* Bytes of the log for deleting a key, as measured: */
#define PIPELINED_SIZE 32u /* in a pipeline of DELs with one key each */
#define DELETE_SIZE 64u    /* in a DEL over many partitions */
#define JOINT_SIZE 48u     /* ... more, where that needs a joint commit */

static uint64_t delete_size(const struct gf_worker *worker)
{
    return DELETE_SIZE + (worker->durable.sync || worker->durable.replicas ? JOINT_SIZE : 0);
}

/* Bytes of the log for deleting three quarters of the keys. Where each answer waits for its batch,
 * a DEL can take a whole block. That is provided for as long as it is cheap. */
static uint64_t deletes_size(const struct gf_worker *worker, uint64_t round)
{
    uint64_t count = worker->compact.keys_count / 4 * 3;
    uint64_t blocks = worker->durable.sync ? count * GF_FILE_BLOCK : 0;
    uint64_t cheap = round / DELETES_PART;

    return count * delete_size(worker) + (blocks < cheap ? blocks : cheap);
}

/* The cores have equal shares of the disk, so each reserves for an equal share of the data. In a
 * cluster, the leader must be at its reserve before the followers' disks count as full: then only a
 * quarter of a segment may be rewritten (gf_compact_may_write). */
static uint64_t reserve_size(const struct gf_worker *worker)
{
    uint64_t round = gf_compact_mean_round_size(worker);
    uint64_t size_max = gf_compact_round_size(worker) / 100 * RESERVE_PERCENT_MAX;
    uint64_t size = round / 100 * RESERVE_PERCENT + deletes_size(worker, round);

    if (worker->durable.replicas)
        size += worker->settings.durability_segment_size / 3;
    return size < size_max ? size : size_max;
}

/* It takes a quarter more room to end than to begin, so that not every DEL and SET turns it. */
bool gf_compact_is_at_reserve(const struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;
    uint64_t room = gf_compact_room_size(worker);
    uint64_t reserve;

    if (!worker->record.on || compact->is_running || worker->loading.moves ||
        worker->view.has_roomy_followers || room >= gf_compact_round_size(worker))
        return false;
    room += gf_journal_before(worker->durable.journal, compact->first_mark);
    reserve = reserve_size(worker);
    if (worker->durable.disk[GF_DISK_FULL])
        return room < reserve + reserve / 4;
    return room < reserve && !gf_compact_others_rewrite(worker);
}

uint64_t gf_compact_needed_size(const struct gf_worker *worker)
{
    uint64_t segment_size = worker->settings.durability_segment_size;

    return (reserve_size(worker) / 4 * 5 / segment_size + 1) * segment_size;
}

uint32_t gf_compact_excess_percent(const struct gf_worker *worker)
{
    uint64_t room = gf_compact_room_for_round(worker, worker->server->cores_count);
    uint64_t round = gf_compact_round_size(worker);
    uint64_t deletes = worker->compact.keys_count * PIPELINED_SIZE;

    if (room >= round)
        return 0;
    /* Deleting a part p leaves room - p * deletes for a round of (1 - p) * round. */
    return room > deletes ? 100 - (uint32_t)((room - deletes) * 100 / (round - deletes)) : 100;
}
