/* Finding the round that was interrupted. See compact_resume.h. */
#include "shards/storage/log/compact_resume.h"

#include "raft/journal.h"
#include "raft/replicas.h"
#include "shards/server.h"
#include "shards/storage/log/compact_reserve.h"
#include "shards/storage/log/compact_room.h"
#include "shards/worker.h"

/* The last complete rewrite of a partition. */
static struct gf_replay_span rewrite_of(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_replicas *replicas = worker->durable.replicas;

    if (!replicas)
        return worker->replay.logs[partition].written;
    return (struct gf_replay_span){.mark = gf_replicas_rewrite_mark(replicas, partition),
                                   .size = gf_replicas_rewrite_size(replicas, partition)};
}

/* The partitions that were last written at `mark` or behind it. */
struct written {
    uint32_t count;
    uint64_t size;
};

static struct written written_since(const struct gf_worker *worker, uint64_t mark)
{
    struct written written = {0};

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_replay_span rewrite = rewrite_of(worker, worker->owned[i]);

        written.count += rewrite.mark >= mark;
        written.size += rewrite.mark >= mark ? rewrite.size : 0;
    }
    return written;
}

uint64_t gf_compact_written_size(const struct gf_worker *worker)
{
    return written_since(worker, 0).size;
}

/* Bytes that the other partitions take, by the lower of two cautious guesses: what the whole round
 * was expected to take, and what the log has taken for each partition so far. */
static uint64_t rest_size(const struct gf_worker *worker, uint64_t mark, struct written written)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t round = gf_compact_round_size(worker);
    uint64_t expected = round > written.size ? round - written.size : 0;
    uint64_t each = (gf_journal_size(journal) - gf_journal_before(journal, mark)) / written.count;
    uint64_t seen = each * (worker->owned_count - written.count);

    return expected < seen ? expected : seen;
}

/* Any mark may be where that round began. Returns the one from which the rest gains most; or 0. */
static uint64_t resume_mark(const struct gf_worker *worker)
{
    uint64_t room = gf_compact_room_size(worker);
    uint64_t best_gain = 0;
    uint64_t best_mark = 0;

    if (room >= gf_compact_round_size(worker) && !gf_compact_is_too_large(worker))
        return 0;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint64_t mark = rewrite_of(worker, worker->owned[i]).mark;
        struct written written = written_since(worker, mark);
        bool is_complete = written.count == worker->owned_count;
        uint64_t size = rest_size(worker, mark, written);
        uint64_t gain = gf_journal_before(worker->durable.journal, mark);

        if ((is_complete && worker->durable.replicas) || size > room || gain <= size + best_gain)
            continue;
        best_gain = gain - size;
        best_mark = mark;
    }
    return best_mark;
}

/* After a move, the marks are those of other logs. And a log for older versions cannot say SAFE
 * again, which the rewrites of earlier runs may depend on (epoch.h). */
static bool may_resume(const struct gf_worker *worker)
{
    return worker->durable.replicas ||
           (worker->server->former.cores_count == 0 &&
            (worker->settings.log_compression || worker->replay.seen == 0));
}

/* Takes over the marks. The next round, or the rest of one, ends with the last mark before
 * `end`. */
static void marks_restore(struct gf_worker *worker, uint64_t end)
{
    struct gf_compact *compact = &worker->compact;
    bool is_complete = true;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_replay_span rewrite = rewrite_of(worker, worker->owned[i]);

        compact->marks[worker->owned[i]] = rewrite.mark;
        is_complete &= rewrite.mark != 0;
        if (rewrite.mark > compact->last_mark && rewrite.mark < end)
            compact->last_mark = rewrite.mark;
        if (rewrite.size > compact->largest)
            compact->largest = rewrite.size;
    }
    if (!is_complete)
        compact->last_mark = 0;
}

void gf_compact_resume(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t first_mark;
    struct written written;

    if (!may_resume(worker))
        return;
    first_mark = resume_mark(worker);
    written = written_since(worker, first_mark);
    marks_restore(worker, written.count < worker->owned_count ? first_mark : UINT64_MAX);
    if (first_mark == 0)
        return;
    gf_compact_measure_begin(worker);
    compact->is_resumed = true;
    compact->first_mark = first_mark;
    compact->rounds = written.count;
    compact->written = written.count < worker->owned_count ? written.size : 0;
}
