/* All groups of a core over one write-ahead log.
 *
 * With coroutines this would be:
 *
 *     for each record of the log: its group restores it, the owner applies it;
 *     every group campaigns; await write;             READING     -> CAMPAIGNING
 *     every group leads; opened();                    CAMPAIGNING -> OPEN
 *     for (;;) {
 *         await end of a turn, with something open that is due;
 *         the open entries are submitted; await write;
 *         they are committed; settled();
 *     }
 *
 * A batch takes what is open when the one before is durable: a slow disk makes batches larger, not
 * queues longer. (Two on their way at once were measured: a third more SETs a second with 4
 * connections, as many with 20, 8 % fewer with 50.)
 *
 * Failure: the first failed write moves to FAILED and stays there; nothing is written after it.
 */
#include "raft/journal.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "core/error.h"
#include "raft/entry_memory.h"
#include "raft/feed.h"
#include "raft/gather.h"
#include "raft/group.h"
#include "raft/hold.h"
#include "raft/journal_parts.h"
#include "raft/segment.h"
#include "raft/segments.h"
#include "raft/serve.h"
#include "raft/wal.h"

static bool journal_has_batch(const struct gf_journal *journal)
{
    return journal->open.count > 0 || journal->is_asked;
}

static struct gf_group_history *journal_history(const struct gf_journal *journal, uint16_t id)
{
    return &gf_replica_find(journal->replicas, id)->history;
}

/* -- reading ----------------------------------------------------------------------------------- */

/* Somebody has mixed up folders. Nothing is lost, and nothing may be written that would have to be
 * sorted out later. */
static void journal_say_other_core(struct gf_journal *journal, uint32_t group, const char *what)
{
    snprintf(journal->reason, sizeof(journal->reason),
             "the log in %s is that of another core: %s partition %u. Put the folders back as they "
             "were",
             journal->dir, what, group);
}

static int journal_record(struct gf_wal_owner *owner, const struct gf_record *record)
{
    struct gf_journal *journal = gf_container(owner, struct gf_journal, wal_owner);
    struct gf_group *group = journal_find(journal, record->group);
    const char *wrong;
    uint64_t term_before;

    GF_ASSERT(journal->state == JOURNAL_READING);

    if (!group) {
        journal_say_other_core(journal, record->group, "it has");
        return GF_EINVAL;
    }
    term_before = group->last_term;
    wrong = journal->replicas
                ? gf_history_restore(journal_history(journal, group->id), record, group->node)
                : gf_group_restore(group, record);
    if (wrong) {
        snprintf(journal->reason, sizeof(journal->reason),
                 "the log in %s cannot be used: partition %u %s", journal->dir, record->group,
                 wrong);
        return GF_ECORRUPT;
    }
    gf_group_note_mark(group, record, journal->wal);
    if (!journal->replicas && record->type == GF_RECORD_ENTRY && record->kind == GF_ENTRY_COMMAND &&
        record->index == group->last_index) {
        if (record->term > term_before && journal->owner->restarted) /* each run has its term */
            journal->owner->restarted(journal->owner, record->group);
        journal->owner->apply(journal->owner, record->group, record->payload, group->is_cut);
        group->is_cut = false;
    }
    return GF_OK;
}

/* A log that has one group has all of them: their first entries were one batch. */
static bool journal_is_whole(struct gf_journal *journal)
{
    uint32_t missing_count = 0;
    uint16_t missing = 0;

    for (uint32_t i = 0; i < journal->groups_count; i++) {
        const struct gf_group *group = &journal->groups[i];

        if ((journal->replicas ? journal_history(journal, group->id)->last_index
                               : group->last_index) == 0) {
            missing = group->id;
            missing_count++;
        }
    }
    if (missing_count == 0 || missing_count == journal->groups_count)
        return true;
    journal_say_other_core(journal, missing, "it lacks");
    return false;
}

static void journal_refuse(struct gf_journal *journal, int error, const char *reason)
{
    journal->state = JOURNAL_FAILED;
    journal->owner->opened(journal->owner, error, journal->reason[0] ? journal->reason : reason);
}

static void journal_campaign_done(struct gf_journal *journal)
{
    uint64_t now_ms = journal_now_ms(journal);

    if (journal->replicas)
        gf_replicas_start(journal->replicas);
    for (uint32_t i = 0; i < journal->groups_count && !journal->replicas; i++)
        gf_group_lead(&journal->groups[i], now_ms);
    journal->state = JOURNAL_OPEN;
    journal->owner->opened(journal->owner, GF_OK, journal->reason);
}

static void journal_read_done(struct gf_wal_owner *owner, int error, const char *reason)
{
    struct gf_journal *journal = gf_container(owner, struct gf_journal, wal_owner);

    GF_ASSERT(journal->state == JOURNAL_READING);

    if (error == GF_OK && !journal_is_whole(journal))
        error = GF_EINVAL;
    if (error != GF_OK) {
        journal_refuse(journal, error, reason);
        return;
    }
    if (reason)
        (void)snprintf(journal->reason, sizeof(journal->reason), "%s", reason);
    if (journal->only_read) {
        journal->state = JOURNAL_READ;
        journal->owner->opened(journal->owner, GF_OK, journal->reason);
        return;
    }
    journal->state = JOURNAL_CAMPAIGNING;
    if (journal->replicas)
        gf_replicas_prepare(journal->replicas);
    for (uint32_t i = 0; i < journal->groups_count && !journal->replicas; i++)
        gf_group_campaign(&journal->groups[i], journal->wal);
    journal->flying_number = gf_wal_collecting(journal->wal);
    gf_wal_write(journal->wal);
    if (journal->groups_count == 0)
        journal_campaign_done(journal); /* more cores than partitions: that was no write */
}

/* -- writing ----------------------------------------------------------------------------------- */

/* In a cluster one phase earlier, so that the batch's messages leave in the same turn. */
static void journal_at_turn_end(struct gf_journal *journal)
{
    if (!gf_op_is_deferred(&journal->turn_end))
        gf_core_defer(journal->core, journal->replicas ? GF_PHASE_WORK : GF_PHASE_SEND,
                      &journal->turn_end);
}

/* How long what is open may wait; 0 = not at all. */
static uint64_t journal_wait_ns(const struct gf_journal *journal)
{
    if (journal->interval_ms == 0)
        return gf_gather_wait(&journal->gather, journal->core->now_ns);
    return journal->is_due ? 0 : (uint64_t)journal->interval_ms * 1000000;
}

/* When what is open will be written. The interval runs while a batch is in flight, too; once it is
 * durable this is asked again. */
static void journal_schedule(struct gf_journal *journal)
{
    bool is_free = journal->settled == journal->submitted;
    uint64_t wait_ns = journal_wait_ns(journal);

    if (!journal_has_batch(journal))
        return;
    if (wait_ns == 0 && is_free)
        journal_at_turn_end(journal);
    else if (wait_ns > 0 && (is_free || journal->interval_ms != 0) &&
             gf_timer_is_idle(&journal->timer))
        gf_timer_start(journal->core, &journal->timer, wait_ns);
}

/* A batch may hold the entries of small and large buffers together. */
void gf_journal_limit_memory(struct gf_journal *journal, size_t size)
{
    journal->memory.size_max = size;
    gf_wal_limit_memory(journal->wal, size < SIZE_MAX / 2 ? 2 * size : SIZE_MAX);
}

struct gf_buf *gf_journal_begin(struct gf_journal *journal, uint16_t id)
{
    struct gf_group *group = journal_find(journal, id);

    GF_ASSERT(group != NULL);
    GF_ASSERT(journal->state >= JOURNAL_OPEN);

    journal_count(journal);
    journal->begun = group;
    journal->begun_size = group->open.size;
    if (journal->open_size >= OPEN_SIZE_MAX && !journal->is_due) {
        journal->is_due = true;
        journal_schedule(journal);
    }
    if (gf_gather_add(&journal->gather) && journal->interval_ms == 0)
        journal_schedule(journal);
    if (!group->is_open) {
        group->is_open = true;
        gf_entry_memory_use(&journal->memory, &group->open);
        journal->open.groups[journal->open.count++] = group;
        if (journal->open.count == 1)
            journal_schedule(journal);
    }
    return &group->open;
}

/* What comes next may begin in one line of the cache and end in another. */
void gf_journal_prefetch(const struct gf_journal *journal, uint16_t id)
{
    const struct gf_buf *open = &journal_find(journal, id)->open;

    __builtin_prefetch(open->data + open->size, 1);
    __builtin_prefetch(open->data + open->size + GF_CACHE_LINE, 1);
}

static void journal_settle(struct gf_journal *journal)
{
    journal->flying.count = 0;
    journal->settled = journal->submitted;
    gf_gather_written(&journal->gather, journal->core->now_ns);
    if (journal->interval_ms == 0)
        journal->core->coalesce_until_ns = journal->gather.until_ns;
    journal_schedule(journal);
    journal->owner->settled(journal->owner);
}

static void journal_replicate(struct gf_journal *journal, struct gf_group *group)
{
    GF_ASSERT(journal->replicas->serves);
    gf_serve_add(gf_replica_find(journal->replicas, group->id), group->open_flags, &group->open,
                 journal->submitted + 1);
    group->open_flags = 0;
    group->open.size = 0;
}

static bool group_awaits_disk(const struct gf_group *group)
{
    return group->flying_index > group->persisted_index;
}

/* The wal does not write an empty batch, and so never reports one. */
static bool journal_awaits_disk(const struct gf_journal *journal)
{
    for (uint32_t i = 0; i < journal->flying.count; i++) {
        if (group_awaits_disk(journal->flying.groups[i]))
            return true;
    }
    return false;
}

/* The open entries become a batch. */
static void journal_write(struct gf_journal *journal)
{
    struct journal_list batch = journal->open;
    uint64_t now_ms = journal_now_ms(journal);
    bool is_asked = journal->is_asked;

    GF_ASSERT(journal->flying.count == 0);

    journal->open = journal->flying;
    journal->flying = batch;
    journal_count(journal);
    journal->appended += journal->open_size;
    journal->begun = NULL;
    journal->open_size = 0;
    journal->ended_size = 0;
    journal->is_due = false;
    journal->is_asked = false;
    gf_timer_stop(journal->core, &journal->timer);
    gf_gather_write(&journal->gather, journal->core->now_ns);
    journal->core->coalesce_until_ns = 0;
    journal->flying_number = gf_wal_collecting(journal->wal);
    for (uint32_t i = 0; i < batch.count; i++) {
        size_t size = batch.groups[i]->open.size;

        batch.groups[i]->is_open = false;
        if (journal->replicas)
            journal_replicate(journal, batch.groups[i]);
        else if (size > 0)
            gf_group_submit(batch.groups[i], NULL, now_ms);
        batch.groups[i]->flying_index = batch.groups[i]->last_index;
        gf_entry_memory_keep(&journal->memory, &batch.groups[i]->open, size);
    }
    journal->submitted++;
    if (journal->is_abandoned || (!journal->replicas && !journal_awaits_disk(journal)))
        journal_settle(journal);
    else if (journal->replicas)
        gf_serve_send(journal->replicas, journal->submitted, is_asked);
    else
        gf_wal_write(journal->wal);
}

static void journal_turn_end(struct gf_op *op, int result)
{
    struct gf_journal *journal = gf_container(op, struct gf_journal, turn_end);

    (void)result; /* deferred work cannot fail */
    if (journal->state != JOURNAL_OPEN || !journal_has_batch(journal) ||
        journal->settled < journal->submitted)
        return;
    if (journal->replicas)
        journal->owner->closing(journal->owner);
    journal_write(journal);
}

static void journal_write_done(struct gf_journal *journal)
{
    uint64_t now_ms = journal_now_ms(journal);

    for (uint32_t i = 0; i < journal->flying.count; i++) {
        struct gf_group *group = journal->flying.groups[i];

        if (group_awaits_disk(group))
            gf_group_persisted(group, group->flying_index, now_ms);
    }
    journal_settle(journal);
}

static void journal_durable(struct gf_wal_owner *owner)
{
    struct gf_journal *journal = gf_container(owner, struct gf_journal, wal_owner);

    GF_ASSERT(journal->state != JOURNAL_READING);

    if (journal->replicas && journal->state == JOURNAL_OPEN) {
        gf_replicas_durable(journal->replicas);
        journal->owner->settled(journal->owner); /* the disk may have news */
        return;
    }
    if (gf_wal_durable(journal->wal) < journal->flying_number)
        return;
    if (journal->state == JOURNAL_CAMPAIGNING)
        journal_campaign_done(journal);
    else if (journal->state == JOURNAL_OPEN && journal->flying.count > 0)
        journal_write_done(journal);
}

/* A start does not wait for room: what was read can be served. A group that is alone may lead
 * before its term is durable, since nobody else hears of it, and its entries lie behind it in the
 * log. */
static void journal_stalled(struct gf_wal_owner *owner)
{
    struct gf_journal *journal = gf_container(owner, struct gf_journal, wal_owner);

    if (journal->state == JOURNAL_CAMPAIGNING)
        journal_campaign_done(journal);
    else if (journal->state == JOURNAL_OPEN)
        journal->owner->settled(journal->owner);
}

static void journal_failed(struct gf_wal_owner *owner, int error, const char *reason)
{
    struct gf_journal *journal = gf_container(owner, struct gf_journal, wal_owner);
    bool was_open = journal->state == JOURNAL_OPEN;

    if (journal->state == JOURNAL_FAILED)
        return;
    journal->state = JOURNAL_FAILED;
    if (was_open)
        journal->owner->failed(journal->owner, error, reason);
    else
        journal->owner->opened(journal->owner, error, reason);
}

void gf_journal_flush(struct gf_journal *journal)
{
    if (!journal_has_batch(journal) || journal->is_due)
        return;
    journal->is_due = true;
    journal_schedule(journal);
}

static void journal_interval_over(struct gf_timer *timer)
{
    struct gf_journal *journal = gf_container(timer, struct gf_journal, timer);

    journal->is_due = true;
    journal_schedule(journal);
}

/* -- in a cluster ------------------------------------------------------------------------------ */

static void journal_committed(struct gf_replicas_owner *owner)
{
    journal_settle(gf_container(owner, struct gf_journal, replicas_owner));
}

/* No advice to drop the log: this node may be feeding a follower from the only copy. */
static void journal_unreadable(struct gf_replicas_owner *owner, int error)
{
    struct gf_journal *journal = gf_container(owner, struct gf_journal, replicas_owner);

    snprintf(journal->reason, sizeof(journal->reason),
             "the log in %s cannot be read back (%s): check the disk, and the directory with "
             "gofish-inspect",
             journal->dir, gf_error_text(error));
    journal_failed(&journal->wal_owner, error, journal->reason);
}

struct gf_replicas *gf_journal_replicas(const struct gf_journal *journal)
{
    return journal->replicas;
}

void gf_journal_serve(struct gf_journal *journal)
{
    gf_serve_begin(journal->replicas);
}

void gf_journal_resign(struct gf_journal *journal)
{
    GF_ASSERT(journal->settled == gf_journal_position(journal));
    journal->is_abandoned = false;
    gf_serve_end(journal->replicas);
}

void gf_journal_freeze(struct gf_journal *journal)
{
    gf_serve_cancel(journal->replicas);
}

void gf_journal_abandon(struct gf_journal *journal)
{
    journal->is_abandoned = true;
    journal_settle(journal);
}

uint64_t gf_journal_ask(struct gf_journal *journal)
{
    bool is_first = !journal->is_asked;

    journal->is_asked = true;
    if (gf_gather_add(&journal->gather) || is_first)
        journal_schedule(journal);
    return journal->submitted + 1;
}

uint64_t gf_journal_written(const struct gf_journal *journal)
{
    return gf_wal_durable(journal->wal);
}

/* -- releasing --------------------------------------------------------------------------------- */

uint64_t gf_journal_begin_anew(struct gf_journal *journal, uint16_t id)
{
    struct gf_group *group = journal_find(journal, id);
    uint64_t mark = gf_wal_position(journal->wal);

    GF_ASSERT(group != NULL);
    GF_ASSERT(journal->state == JOURNAL_OPEN);
    if (journal->replicas)
        group->open_flags = GF_KIND_BEGINS; /* an end in the same entry was an earlier rewrite's */
    else
        gf_group_begin(group);
    return mark;
}

uint64_t gf_journal_read_index(const struct gf_journal *journal, uint16_t id)
{
    const struct gf_group *group = journal_find(journal, id);

    return group ? group->last_index : 0;
}

uint64_t gf_journal_begun(const struct gf_journal *journal, uint16_t id)
{
    const struct gf_group *group = journal_find(journal, id);

    return group ? group->begun_mark : 0;
}

void gf_journal_end_anew(struct gf_journal *journal, uint16_t id)
{
    journal_find(journal, id)->open_flags |= GF_KIND_ENDS;
}

void gf_journal_roll(struct gf_journal *journal)
{
    gf_wal_roll(journal->wal);
}

void gf_journal_release(struct gf_journal *journal, uint16_t id, uint64_t mark)
{
    struct gf_group *group = journal_find(journal, id);

    GF_ASSERT(group != NULL);
    GF_ASSERT(mark >= group->needed);
    group->needed = mark;
}

void gf_journal_trim(struct gf_journal *journal)
{
    uint64_t needed = UINT64_MAX;

    for (uint32_t i = 0; i < journal->groups_count; i++) {
        if (journal->groups[i].needed < needed)
            needed = journal->groups[i].needed;
    }
    if (journal->groups_count > 0 && !journal->replicas)
        gf_wal_release(journal->wal, needed);
}

uint64_t gf_journal_before(const struct gf_journal *journal, uint64_t mark)
{
    return gf_wal_before(journal->wal, mark);
}

/* -- open, close ------------------------------------------------------------------------------- */

static void journal_add_groups(struct gf_journal *journal, const struct gf_journal_options *options)
{
    uint32_t count = options->groups_count;

    journal->groups_count = count;
    journal->memory.groups_count = count;
    journal->by_id_count = count ? options->groups[count - 1] + 1u : 0;
    journal->groups = gf_alloc_zero(GF_MEMORY_LOG, count * sizeof(*journal->groups));
    journal->by_id = gf_alloc_zero(GF_MEMORY_LOG, journal->by_id_count * sizeof(*journal->by_id));
    journal->open.groups = gf_alloc(GF_MEMORY_LOG, count * sizeof(*journal->open.groups));
    journal->flying.groups = gf_alloc(GF_MEMORY_LOG, count * sizeof(*journal->flying.groups));
    for (uint32_t i = 0; i < count; i++) {
        GF_ASSERT(i == 0 || options->groups[i] > options->groups[i - 1]);
        gf_group_init(&journal->groups[i], options->groups[i], options->node);
        journal->by_id[options->groups[i]] = &journal->groups[i];
    }
}

struct gf_journal *gf_journal_open(struct gf_core *core, const struct gf_journal_options *options,
                                   struct gf_journal_owner *owner)
{
    struct gf_journal *journal = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*journal));
    struct gf_wal_options wal_options = {
        .dir = options->dir,
        .node = options->node,
        .segment_size = options->segment_size,
        .read_ahead_size = options->read_ahead_size,
        .version = options->format != 0 ? options->format : GF_SEGMENT_VERSION,
        .only_read = options->only_read,
    };
    size_t dir_size = strlen(options->dir) + 1;

    gf_core_assert_here(core->id);
    journal->core = core;
    journal->owner = owner;
    journal->only_read = options->only_read;
    journal->interval_ms = options->interval_ms;
    journal->timer.fired = journal_interval_over;
    journal->turn_end.done = journal_turn_end;
    journal->memory.size_max = SIZE_MAX;
    journal->frame_size_max = gf_frame_size_in(options->segment_size);
    journal->dir = gf_alloc(GF_MEMORY_LOG, dir_size);
    memcpy(journal->dir, options->dir, dir_size);
    journal_add_groups(journal, options);
    journal->wal_owner = (struct gf_wal_owner){
        .record = journal_record,
        .opened = journal_read_done,
        .durable = journal_durable,
        .failed = journal_failed,
        .stalled = journal_stalled,
    };
    journal->wal = gf_wal_open(core, &wal_options, &journal->wal_owner);
    journal->replicas_owner = (struct gf_replicas_owner){.committed = journal_committed,
                                                         .unreadable = journal_unreadable};
    if (options->replicas)
        journal->replicas =
            gf_replicas_create(core, journal->wal, options, &journal->replicas_owner);
    return journal;
}

void gf_journal_cancel(struct gf_journal *journal)
{
    gf_wal_cancel(journal->wal);
}

void gf_journal_hold(struct gf_journal *journal, bool is_held)
{
    GF_ASSERT(journal->state == JOURNAL_READING);
    gf_wal_hold(journal->wal, is_held);
}

void gf_journal_progress(const struct gf_journal *journal, uint64_t *ret_read, uint64_t *ret_total)
{
    gf_wal_progress(journal->wal, ret_read, ret_total);
}

void gf_journal_leave(struct gf_journal *journal)
{
    if (journal->replicas)
        gf_replicas_leave(journal->replicas);
    gf_wal_leave(journal->wal);
}

void gf_journal_close(struct gf_journal *journal)
{
    GF_ASSERT(journal->state >= JOURNAL_OPEN);
    GF_ASSERT(journal->state >= JOURNAL_FAILED || gf_journal_is_stalled(journal) ||
              gf_journal_settled(journal) == gf_journal_position(journal));

    gf_core_defer_cancel(journal->core, &journal->turn_end);
    gf_timer_stop(journal->core, &journal->timer);
    gf_replicas_destroy(journal->replicas);
    gf_wal_close(journal->wal);
    for (uint32_t i = 0; i < journal->groups_count; i++)
        gf_group_deinit(&journal->groups[i]);
    gf_free(GF_MEMORY_LOG, journal->groups);
    gf_free(GF_MEMORY_LOG, journal->by_id);
    gf_free(GF_MEMORY_LOG, journal->open.groups);
    gf_free(GF_MEMORY_LOG, journal->flying.groups);
    gf_free(GF_MEMORY_LOG, journal->dir);
    gf_free(GF_MEMORY_LOG, journal);
}

bool gf_journal_exists(struct gf_driver *driver, const char *dir)
{
    return gf_segments_exist(driver, dir);
}

int gf_journal_remove(struct gf_driver *driver, const char *dir)
{
    return gf_segments_remove(driver, dir);
}

/* -- figures ----------------------------------------------------------------------------------- */

uint64_t gf_journal_position(const struct gf_journal *journal)
{
    return journal->submitted + journal_has_batch(journal);
}

uint64_t gf_journal_settled(const struct gf_journal *journal)
{
    return journal->settled;
}

/* Bytes in open entries. */
static uint64_t journal_open_size(const struct gf_journal *journal)
{
    uint64_t begun_size = journal->begun ? journal->begun->open.size - journal->begun_size : 0;

    return journal->open_size + begun_size;
}

uint64_t gf_journal_waiting(const struct gf_journal *journal)
{
    return journal_open_size(journal) + gf_wal_waiting(journal->wal);
}

uint64_t gf_journal_appended(const struct gf_journal *journal)
{
    return journal->appended + journal_open_size(journal);
}

int64_t gf_journal_allowance(const struct gf_journal *journal)
{
    return journal->replicas ? gf_feed_allowance(journal->replicas, journal_open_size(journal))
                             : INT64_MAX;
}

size_t gf_journal_room(const struct gf_journal *journal)
{
    return gf_wal_is_full(journal->wal) ? gf_wal_room(journal->wal) : SIZE_MAX;
}

bool gf_journal_lacks_files(const struct gf_journal *journal)
{
    return gf_wal_lacks_files(journal->wal);
}

bool gf_journal_is_blocked(const struct gf_journal *journal)
{
    return gf_wal_is_blocked(journal->wal);
}

bool gf_journal_is_stalled(const struct gf_journal *journal)
{
    return gf_wal_is_stalled(journal->wal);
}

uint64_t gf_journal_placed(const struct gf_journal *journal)
{
    return gf_wal_room(journal->wal);
}

void gf_journal_look_for_room(struct gf_journal *journal)
{
    if (journal->state == JOURNAL_OPEN)
        gf_wal_look_for_room(journal->wal);
}

void gf_journal_give_room(struct gf_journal *journal)
{
    if (journal->state == JOURNAL_OPEN)
        gf_wal_give_room(journal->wal);
}

void gf_journal_trim_memory(struct gf_journal *journal)
{
    gf_wal_trim_memory(journal->wal);
    gf_entry_memory_tick(&journal->memory);
    for (uint32_t i = 0; i < journal->groups_count && journal->memory.large_size > 0; i++) {
        if (!journal->groups[i].is_open)
            gf_entry_memory_trim(&journal->memory, &journal->groups[i].open);
    }
}

bool gf_journal_busy(const struct gf_journal *journal)
{
    return gf_wal_busy(journal->wal);
}

uint64_t gf_journal_size(const struct gf_journal *journal)
{
    return gf_wal_size(journal->wal);
}

uint64_t gf_journal_past(const struct gf_journal *journal)
{
    return gf_wal_past(journal->wal);
}

uint64_t gf_journal_left(const struct gf_journal *journal)
{
    return gf_wal_left(journal->wal);
}
