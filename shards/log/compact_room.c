/* Comparing sizes: of the data, its log and the disk. See compact_room.h. */
#include "shards/log/compact_room.h"

#include <stdlib.h>

#include "core/core.h"
#include "raft/journal.h"
#include "raft/replicas.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A log may be so many times as large as its core's data, and so many segments larger: one that was
 * just written anew must not be too large. That takes the data's size, and the segment where it
 * begins, the one where it ends, and the next one. */
#define LOG_PER_DATA 2u
#define LOG_SEGMENTS_MIN 4u
#define SPARE_PART 16u /* of a segment, and of the data: what a round may take besides the keys */
#define UNUSED_SIZE (256u << 10) /* at the end of a segment: the next entry does not fit there */
#define NEXT_PART 8u             /* of a round: the next one may be so much larger */
#define CERTAIN_PART 2u          /* the sizes of keys do not say more of the data's than that */
#define GAIN_PART 4u             /* of the data: a round that gains less is not worth it */
/* Bytes that may be written until somebody looks again: one batch is on its way, one collects. */
#define UNSEEN_SIZE (128u << 20)

/* Bytes that this core's data takes in memory, about. */
static int64_t data_account(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed) -
           worker->compact.misbooked;
}

static uint64_t data_size(const struct gf_worker *worker)
{
    int64_t data = data_account(worker);
    uint64_t size = data > 0 ? (uint64_t)data : 0;

    if (worker->server->router.owners[GF_LIBRARIES_PARTITION] == worker->core->id)
        size += worker->library_hooks->size(worker);
    return size;
}

void gf_compact_measure(struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;
    uint64_t *size = &worker->compact.disk_free;

    if (driver->ops->disk_free(driver, worker->settings.dir, size) != GF_OK)
        *size = 0;
}

uint64_t gf_compact_partitions_left(const struct gf_worker *worker)
{
    return worker->owned_count - worker->compact.rounds % worker->owned_count;
}

/* Bytes of the log that all keys take. */
static uint64_t keys_size(const struct gf_worker *worker)
{
    return (uint64_t)((double)data_size(worker) * worker->compact.ratio);
}

/* Some partitions have been written anew, or a part of one; nothing is gained before all are. */
static bool has_begun(const struct gf_worker *worker)
{
    return worker->compact.active || gf_compact_partitions_left(worker) < worker->owned_count;
}

/* All have been written, and the disk does not have them yet, or still has what was before. */
static bool is_ending(const struct gf_worker *worker)
{
    return !has_begun(worker) && !gf_link_is_free(&worker->compact.settle.link);
}

/* Bytes that a round takes. */
static uint64_t round_size(const struct gf_worker *worker)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t size = keys_size(worker);
    uint64_t unused = segment_size / 4 < UNUSED_SIZE ? segment_size / 4 : UNUSED_SIZE;

    return size + size / SPARE_PART + segment_size / SPARE_PART + size / segment_size * unused;
}

/* ... and still has to write; all of them before it begins. */
static uint64_t size_left(const struct gf_worker *worker)
{
    uint64_t size = round_size(worker);
    uint64_t written = worker->compact.written;

    if (is_ending(worker))
        return 0;
    return size > written ? size - written : 1; /* there are more keys than one thought */
}

/* Bytes that can still be appended: they have their place on the disk, or this core's share of it
 * is free, in whole segments. */
static uint64_t room_size(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t waiting = gf_journal_waiting(journal);
    uint64_t placed = gf_journal_placed(journal);
    uint64_t size = worker->compact.disk_free;

    size = size / worker->server->cores_count / segment_size * segment_size;
    if (size > UINT64_MAX - placed)
        return UINT64_MAX; /* no limit */
    return size + placed > waiting ? size + placed - waiting : 0;
}

/* Bytes that can be old at most: when all has been written once, only what others wrote since that
 * began, and what went of the data. */
static uint64_t old_size_max(const struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;
    uint64_t all = gf_journal_appended(worker->durable.journal) - compact->begin;
    uint64_t others = all > compact->own ? all - compact->own : 0;
    uint64_t size = keys_size(worker);

    if (compact->rounds < worker->owned_count || compact->is_resumed)
        return UINT64_MAX;
    return compact->keys > size ? others + compact->keys - size : others;
}

/* Bytes of old entries that go when all has been written: what is new lies in the segment where it
 * begins, and those behind. Segments say it roughly: by them alone, one round that gains nothing
 * could follow another for ever, and clients would wait for all of them. */
static uint64_t gain_size(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t left = gf_journal_left(journal);
    uint64_t begin = left < segment_size ? segment_size - left : 0;
    uint64_t kept = (begin + keys_size(worker)) / segment_size * segment_size;
    uint64_t past = gf_journal_past(journal);
    uint64_t gain = past > kept ? past - kept : 0;
    uint64_t old = old_size_max(worker);

    return gain < old ? gain : old;
}

/* Bytes of the log: more, and it is written anew. */
static uint64_t size_limit(const struct gf_worker *worker)
{
    uint64_t limit = LOG_SEGMENTS_MIN * worker->settings.durability_segment_size +
                     LOG_PER_DATA * data_size(worker);
    uint64_t least = keys_size(worker) + worker->compact.extra; /* it does not get smaller */

    return limit > 2 * least ? limit : 2 * least;
}

void gf_compact_measure_begin(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    compact->begin = gf_journal_appended(worker->durable.journal);
    compact->is_resumed = false;
    compact->own = 0;
    compact->data = 0;
    compact->booked = data_account(worker);
}

/* How many partitions were last written at `mark` or behind it. */
static uint32_t written_since(const struct gf_worker *worker, uint64_t mark)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++)
        count += worker->compact.marks[worker->owned[i]] >= mark;
    return count;
}

/* Any mark may be where that round began. It takes the one from which the rest gains most. */
void gf_compact_resume(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t room = room_size(worker);
    uint64_t best = 0;

    if (room >= round_size(worker))
        return;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint64_t mark = compact->marks[worker->owned[i]];
        uint32_t done = written_since(worker, mark);
        uint64_t written = round_size(worker) / worker->owned_count * done;
        uint64_t size = round_size(worker) - written;
        uint64_t gain = gf_journal_before(journal, mark);

        if (done == worker->owned_count || size > room || gain <= size + best)
            continue;
        best = gain - size;
        compact->is_resumed = true;
        compact->first_mark = mark;
        compact->rounds = done;
        compact->written = written;
    }
}

/* What a command over several cores allocates and frees is booked where it runs, whosever the keys
 * are. When all keys have been met, it is known how large they are. Much has to be wrong: what
 * others wrote `meanwhile`, or emptied, explains a difference, and sizes are about right only. */
static void correct_account(struct gf_worker *worker, int64_t meanwhile)
{
    struct gf_compact *compact = &worker->compact;
    int64_t data = (int64_t)compact->data;
    int64_t wrong = data_account(worker) - data;

    if (llabs(wrong) >
        meanwhile + llabs(data_account(worker) - compact->booked) + data / CERTAIN_PART)
        compact->misbooked += wrong;
}

/* Between two rounds. In a cluster, files from before the last one may wait for a slow follower. */
static uint64_t log_size(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t mark = worker->compact.first_mark;

    return gf_journal_size(journal) -
           (worker->durable.replicas ? gf_journal_before(journal, mark) : 0);
}

/* What clients wrote meanwhile is in the log as well: as much of it as of what was appended. */
void gf_compact_measure_log(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t all = gf_journal_appended(journal) - compact->begin;
    uint64_t size = log_size(worker);
    uint64_t least =
        all > compact->own ? (uint64_t)((double)size * (double)compact->own / (double)all) : size;

    compact->base = size;
    if (compact->is_resumed) /* it has seen only a part of the keys */
        return;
    correct_account(worker, all > compact->own ? (int64_t)(all - compact->own) : 0);
    if (data_size(worker) > worker->settings.durability_segment_size)
        compact->ratio = (double)compact->keys / (double)data_size(worker);
    compact->extra = least > compact->keys ? least - compact->keys : 0;
}

static bool is_too_large(const struct gf_worker *worker)
{
    return log_size(worker) > size_limit(worker);
}

/* The disk became full all the same: somebody else has taken the room. What is left is for those
 * who delete. */
static bool is_stuck(const struct gf_worker *worker)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint64_t room = gf_journal_room(worker->durable.journal);
    uint64_t waiting = gf_journal_waiting(worker->durable.journal);

    if (room < waiting)
        return true;
    return room - waiting < segment_size / 4 && room - waiting < size_left(worker);
}

static bool is_due(const struct gf_worker *worker)
{
    bool is_wanted = worker->compact.wanted > 0 || is_too_large(worker);
    uint64_t gain = gain_size(worker);
    uint64_t size = size_left(worker);
    uint64_t room;

    if (!is_wanted && gain <= keys_size(worker) / GAIN_PART)
        return false;
    room = room_size(worker);
    return room >= size && (is_wanted || gain >= room - size);
}

/* At the start it fits, or the process ends. */
bool gf_compact_may_write(const struct gf_worker *worker)
{
    /* What is half written is superfluous: what was there before still is. */
    if (atomic_load_explicit(&worker->server->stopping, memory_order_relaxed) != 0)
        return false;
    if (worker->loading.moves)
        return worker->compact.active || worker->compact.wanted > 0;
    if (gf_journal_is_blocked(worker->durable.journal))
        return false;
    /* The followers' last room is for commands that delete, and for a rewrite of what is left. */
    if (worker->view.lacks_disks &&
        size_left(worker) > worker->settings.durability_segment_size / 4)
        return false;
    return has_begun(worker) ? !is_stuck(worker) : is_due(worker);
}

/* Bytes that others may write now: this round needs its room, and when it has ended, and what was
 * before it has gone, the next one does. That one's size is estimated again when this one ends. If
 * it then lacks the least bit of room, it never begins: hence the margin. */
static uint64_t spare_size(const struct gf_worker *worker)
{
    uint64_t first_mark = worker->compact.first_mark;
    bool runs = has_begun(worker) || is_ending(worker);
    uint64_t old = gf_journal_before(worker->durable.journal, runs ? first_mark : UINT64_MAX);
    uint64_t room = room_size(worker);
    uint64_t needed = size_left(worker) + worker->settings.durability_segment_size;
    uint64_t next = round_size(worker) + round_size(worker) / NEXT_PART;

    if (old < next)
        needed += next - old;
    return room > needed ? room - needed : 0;
}

bool gf_compact_needs_room(const struct gf_worker *worker)
{
    if (worker->loading.moves)
        return false;
    if (is_ending(worker) ? is_stuck(worker) : !gf_compact_may_write(worker))
        return false;
    return spare_size(worker) == 0;
}

bool gf_compact_needs_old_files(const struct gf_worker *worker)
{
    return !has_begun(worker) && spare_size(worker) == 0;
}

bool gf_compact_can_give(const struct gf_worker *worker)
{
    return spare_size(worker) >= worker->settings.durability_segment_size;
}

bool gf_compact_is_late(const struct gf_worker *worker)
{
    uint64_t limit = size_limit(worker);

    return worker->loading.moves || gf_compact_is_scarce(worker) ||
           gf_journal_size(worker->durable.journal) > limit + limit / 2;
}

bool gf_compact_is_scarce(const struct gf_worker *worker)
{
    return spare_size(worker) < UNSEEN_SIZE;
}

/* Its disk may be smaller than the leader's, so it also asks while a round still fits.
 * A broken node has no data to go by: the last rewrite says how small the log can get. */
bool gf_compact_is_overdue(const struct gf_worker *worker)
{
    uint64_t past = gf_journal_past(worker->durable.journal);
    uint64_t ample = LOG_PER_DATA * (data_size(worker) + worker->settings.durability_segment_size);

    if (worker->apply.is_broken &&
        past <= LOG_PER_DATA * gf_replicas_rewrite_size(worker->durable.replicas))
        return false;
    return past > 2 * size_limit(worker) || (past > ample && room_size(worker) < ample);
}
