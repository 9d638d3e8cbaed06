/* A core's log: read, written, waited for. See durable.h. */
#include "shards/storage/log/durable.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "core/reserve.h"
#include "shards/base/partitions/command_run.h"
#include "shards/base/placement/directory.h"
#include "shards/server.h"
#include "shards/storage/log/archive.h"
#include "shards/storage/log/compact.h"
#include "shards/storage/log/compact_reserve.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define MARKS_COUNT 16384u /* a power of two: 128 KiB, of which a busy sync fills a part */
#define WAITING_SIZE_MAX (64u << 20)   /* bytes for the disk of one core: then writes wait ... */
#define WAITING_PART_MAX 32u           /* ... and of all: this part of maxmemory */
#define WAITING_SIZE_CAPPED (8u << 20) /* ... or these, under a cap: the reserve holds them */
#define WAITING_ALARMS 8u              /* looks at memory on the way there */
#define LATE_NS 500000000ull           /* so long, and a tick, may a write wait for the disk */
#define EPOCH_LATE_NS 700000000ull     /* ... and for its epoch to be safe, which takes two syncs */
#define ROOM_MIN_PART 8u               /* of a segment: less room, and not even DEL may write */

static struct gf_worker *worker_of(struct gf_journal_owner *owner)
{
    return gf_container(gf_container(owner, struct gf_durable, owner), struct gf_worker, durable);
}

void gf_durable_give_up(const struct gf_worker *worker, const char *reason)
{
    struct gf_driver *driver = worker->core->driver;

    gf_log_line(GF_LOG_WARNING, "core %u: %s", worker->core->id, reason);
    driver->ops->end(driver, 1);
}

/* ---- waiting ------------------------------------------------------------------------------- */

static struct gf_list *waits_of(struct gf_durable *durable, uint64_t position)
{
    return &durable->waits[position % GF_DURABLE_BATCHES];
}

/* Changes when a segment is made, is full, or is not needed any more. */
static uint64_t segments_size(const struct gf_journal *journal)
{
    return gf_journal_size(journal) + gf_journal_past(journal);
}

/* Something that others should know before they write more. On a fast disk there may be many new
 * segments from one tick to the next. */
static bool has_news(const struct gf_durable *durable)
{
    bool is_full = gf_journal_room(durable->journal) != SIZE_MAX;

    return durable->segments != segments_size(durable->journal) ||
           durable->disk[GF_DISK_FULL] != is_full || durable->disk[GF_DISK_BEHIND] ||
           (is_full && durable->disk[GF_DISK_BLOCKED] != gf_journal_is_blocked(durable->journal));
}

static void durable_settled(struct gf_journal_owner *owner)
{
    struct gf_worker *worker = worker_of(owner);
    struct gf_durable *durable = &worker->durable;

    while (durable->settled < gf_journal_settled(durable->journal)) {
        struct gf_list *waits = waits_of(durable, ++durable->settled);
        struct gf_link *link;

        atomic_store_explicit(&durable->settled_shared, durable->settled, memory_order_relaxed);
        while ((link = gf_list_pop_front(waits))) {
            struct gf_settle *settle = gf_container(link, struct gf_settle, link);

            GF_ASSERT(settle->position == durable->settled);
            settle->done(worker, settle);
        }
    }
    if (durable->replicas)
        gf_promise_settled(worker);
    gf_epochs_limit(worker);
    if (has_news(durable) || gf_epochs_are_long(worker))
        gf_durable_look(worker);
}

static void durable_failed(struct gf_journal_owner *owner, int error, const char *reason)
{
    (void)error; /* the reason says it */
    gf_durable_give_up(worker_of(owner), reason);
}

/* ---- the disk's state ------------------------------------------------------------------------ */

/* What waits takes memory that keys would have to make room for. */
static void limit_waiting(struct gf_worker *worker)
{
    uint64_t maxmemory = worker->settings.maxmemory;
    uint64_t part = maxmemory / WAITING_PART_MAX / worker->core->count;
    uint64_t size_max =
        gf_reserve_is_capped() ? WAITING_SIZE_CAPPED / worker->core->count : WAITING_SIZE_MAX;

    worker->durable.waiting_max = maxmemory == 0 || part > size_max ? size_max : part;
    worker->durable.waiting_alarm = worker->durable.waiting_max / WAITING_ALARMS;
}

/* With `async`, clients are told of writes that the disk does not have yet. When it has stopped,
 * that must not go on for longer than the second that may be lost. On a busy machine, or with large
 * values, ticks are rare: it is the time that counts. In a cluster it is half an election timeout.
 * With `sync`, single connections may have chosen `async`; in a cluster, also on another node. */
static bool is_late(const struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;
    uint64_t settled = gf_journal_settled(durable->journal);
    uint64_t late_ns =
        durable->replicas ? worker->settings.cluster_election_timeout * 500000u : LATE_NS;
    bool late = false;

    for (uint32_t i = 0; i < GF_DURABLE_TICKS; i++)
        late |= settled < durable->written[i].position &&
                worker->core->now_ns - durable->written[i].when_ns >= late_ns;
    return late && (!durable->sync || durable->replicas || atomic_load(&worker->server->has_hasty));
}

/* While one log has no place for what it has taken, no epoch ends. So no further write would count
 * after a crash, and no rewrite behind such a write could free a file. */
static bool is_blocked(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;

    return gf_journal_is_blocked(journal) ||
           (gf_journal_room(journal) < gf_journal_waiting(journal) && gf_epochs_are_on(worker) &&
            is_late(worker));
}

static void note_written(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;

    memmove(durable->written, durable->written + 1,
            sizeof(durable->written) - sizeof(durable->written[0]));
    durable->written[GF_DURABLE_TICKS - 1] = (struct gf_written){
        .position = gf_journal_position(durable->journal),
        .epoch = gf_epochs_last(worker),
        .when_ns = worker->core->now_ns,
    };
}

/* Where no round fits, deletions must be cheap: they take the room that it is going to need. */
static void advise_deleting(const struct gf_worker *worker, char *text, size_t size)
{
    uint64_t segment_size = worker->settings.durability_segment_size;
    uint32_t percent = gf_compact_excess_percent(worker);
    bool fits = gf_compact_room_for_round(worker) >= gf_compact_need_size(worker);

    if (worker->compact.capacity / worker->server->cores_count <= segment_size / 4 * 7)
        snprintf(text, size, ", which has no room for two segments of each core");
    else if (percent == 100)
        snprintf(text, size, ", or delete all data with FLUSHALL");
    else
        snprintf(text, size, ", or delete %u %% of the data%s", percent,
                 fits ? "" : " with pipelined DELs of one key each, or all with FLUSHALL");
}

static void say_full(struct gf_worker *worker, bool full)
{
    bool blocked = is_blocked(worker);
    const char *effect = "writes that need memory are refused (MISCONF), reads go on";
    char advice[128] = "";

    if (!full) {
        gf_log_line(GF_LOG_NOTICE, "the disk has room again: writes go on");
        return;
    }
    if (gf_journal_lacks_files(worker->durable.journal)) {
        gf_log_line(GF_LOG_WARNING, "the log cannot grow (too many open files): writes are refused "
                                    "(MISCONF), reads go on; raise the limit of open files");
        return;
    }
    gf_compact_measure(worker);
    if (worker->layout.mixes_leaders || worker->view.has_roomy_followers)
        effect = "writes go on where most copies have room, and are refused (MISCONF) elsewhere";
    else if (blocked)
        effect = "writes are refused (MISCONF), reads go on";
    else
        advise_deleting(worker, advice, sizeof(advice));
    gf_log_line(GF_LOG_WARNING,
                "the disk is full: %s; %.1f MiB are free, each core needs %.1f MiB; make room "
                "where %s is%s",
                effect, (double)worker->compact.disk_free / (1 << 20),
                (double)gf_compact_needed_size(worker) / (1 << 20), worker->settings.dir, advice);
}

/* This core has found that it is so, or is not any more. What is told is the first core's turn, or
 * the last one's. */
static void disk_set(struct gf_worker *worker, enum gf_disk_state state, bool now)
{
    _Atomic uint32_t *cores = &worker->server->disk[state];
    bool turns = now ? atomic_fetch_add(cores, 1) == 0 : atomic_fetch_sub(cores, 1) == 1;

    atomic_fetch_add(&worker->server->disk_states, now ? 1 : -1);
    worker->durable.disk[state] = now;
    if (turns && state == GF_DISK_FULL)
        say_full(worker, now);
    if (turns && now && state == GF_DISK_BLOCKED && !gf_journal_is_blocked(worker->durable.journal))
        say_full(worker, true); /* deleting helps no more */
    if (turns && now && state == GF_DISK_BEHIND)
        atomic_fetch_add(&worker->server->disk_delays, 1);
}

/* With `async`, more may wait for the disk than it has room for. Where that is scarce, writes wait
 * until the log has a place for what was written before, and for one more: a batch for which no
 * place is large enough would be in the way of all that makes room, FLUSHALL too. At the end of a
 * segment there may be no place for a frame: that is less than what waits. */
static bool has_no_sure_place(const struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;
    uint64_t waiting = gf_journal_waiting(journal);
    uint64_t next = worker->settings.durability_segment_size / ROOM_MIN_PART;

    return waiting > 0 && 2 * waiting + next > gf_journal_placed(journal);
}

/* With a small maxmemory, less may wait than a batch collects: writes would wait for an idle
 * disk. */
static void flush_early(const struct gf_durable *durable, uint64_t waiting)
{
    if (waiting > durable->waiting_max / 2)
        gf_journal_flush(durable->journal);
}

/* Some core says so. */
static bool disk_is(const struct gf_worker *worker, enum gf_disk_state state)
{
    return atomic_load_explicit(&worker->server->disk[state], memory_order_relaxed) > 0;
}

/* As is_late. An epoch that waits for room on a full disk must not hold up what makes room. */
static bool is_epoch_late(const struct gf_worker *worker)
{
    const struct gf_written *written = worker->durable.written;
    bool late = gf_epochs_are_long(worker);

    for (uint32_t i = 0; i < GF_DURABLE_TICKS; i++)
        late |= worker->core->now_ns - written[i].when_ns >= EPOCH_LATE_NS &&
                !gf_epochs_are_safe(worker, written[i].epoch);
    return late && !disk_is(worker, GF_DISK_FULL);
}

static bool followers_lack_disk(const struct gf_worker *worker)
{
    return worker->view.lacks_disks || gf_shortage_of_followers(worker, GF_SHORTAGE_DISK);
}

static bool followers_await_room(const struct gf_worker *worker)
{
    return gf_shortage_of_followers(worker, GF_SHORTAGE_ROOM);
}

/* On a full disk, the rewrite may be waiting for the very writes that make room. */
static bool outruns(const struct gf_worker *worker)
{
    return gf_journal_outruns_follower(worker->durable.journal) ||
           (gf_compact_is_outrun(worker) && !disk_is(worker, GF_DISK_FULL));
}

/* No write is held up because of old figures. */
static enum gf_reserve_state reserve_look(struct gf_worker *worker)
{
    const bool *disk = worker->durable.disk;

    gf_compact_tell(worker);
    if (!disk[GF_DISK_FULL] && !disk[GF_DISK_BEHIND]) {
        if (gf_compact_reserve_state(worker) == GF_RESERVE_KEPT)
            return GF_RESERVE_KEPT;
        gf_compact_measure(worker);
    }
    return gf_compact_reserve_state(worker);
}

static void disk_look(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;
    size_t room = gf_journal_room(durable->journal);
    uint64_t waiting = gf_journal_waiting(durable->journal);
    bool scarce = gf_compact_is_scarce(worker);
    enum gf_reserve_state reserve = scarce ? reserve_look(worker) : GF_RESERVE_KEPT;
    bool is_full = room != SIZE_MAX || reserve == GF_RESERVE_REACHED;
    bool needs_room = (scarce && gf_compact_needs_room(worker)) || reserve == GF_RESERVE_UNSURE;
    bool awaits_room = needs_room && !is_full && gf_compact_awaits_leaders(worker);
    const bool now[GF_DISK_STATES] = {
        [GF_DISK_SCARCE] = scarce || followers_lack_disk(worker) || followers_await_room(worker) ||
                           gf_compact_is_pressed(worker) ||
                           gf_journal_paces_writes(durable->journal),
        /* What has no place on it waits for somebody who makes room: it is full, not behind. */
        [GF_DISK_BEHIND] =
            worker->view.throttled || is_epoch_late(worker) ||
            ((waiting > durable->waiting_max || is_late(worker)) && waiting <= room) ||
            (scarce && room == SIZE_MAX && has_no_sure_place(worker)) || needs_room ||
            outruns(worker),
        [GF_DISK_FULL] = is_full,
        [GF_DISK_SHORT] = room < worker->settings.durability_segment_size / ROOM_MIN_PART,
        [GF_DISK_BLOCKED] = is_blocked(worker),
    };

    flush_early(durable, waiting);
    if (is_full != durable->disk[GF_DISK_FULL])
        gf_shortage_look(worker);
    gf_shortage_await_room(worker, awaits_room);
    for (int i = 0; i < GF_DISK_STATES; i++) {
        if (now[i] != durable->disk[i])
            disk_set(worker, i, now[i]);
    }
}

/* Writes that replace values fill the log without growing the data, which is all that they
 * check. */
static __attribute__((noinline)) void watch_alarm(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;
    uint64_t waiting = gf_journal_waiting(durable->journal);
    uint64_t next = waiting + durable->waiting_max / WAITING_ALARMS;

    if (waiting > durable->waiting_max || gf_journal_room(durable->journal) != SIZE_MAX)
        worker->attention |= GF_ATTENTION_DISK;
    flush_early(durable, waiting);
    durable->waiting_alarm = next < durable->waiting_max ? next : durable->waiting_max;
    gf_maxmemory_check(worker);
}

void gf_durable_watch(struct gf_worker *worker)
{
    const struct gf_journal *journal = worker->durable.journal;

    if (GF_UNLIKELY(gf_journal_waiting(journal) > worker->durable.waiting_alarm ||
                    gf_journal_room(journal) != SIZE_MAX))
        watch_alarm(worker);
    /* Who writes here from another core has not been asked for by this one. */
    if (GF_UNLIKELY(worker->durable.disk[GF_DISK_SCARCE]))
        disk_look(worker);
}

void gf_durable_hear(struct gf_worker *worker)
{
    if (GF_UNLIKELY(atomic_load_explicit(&worker->server->disk_states, memory_order_relaxed) > 0))
        worker->attention |= GF_ATTENTION_DISK;
}

void gf_durable_look(struct gf_worker *worker)
{
    if (worker->durable.open) { /* who still reads hears it from the others */
        worker->durable.segments = segments_size(worker->durable.journal);
        gf_compact_measure(worker);
        gf_compact_look(worker);
        disk_look(worker);
    }
    gf_durable_hear(worker);
}

void gf_durable_tick(struct gf_worker *worker)
{
    if (worker->durable.open) {
        limit_waiting(worker);
        note_written(worker);
        gf_journal_look_for_room(worker->durable.journal);
        gf_journal_trim_memory(worker->durable.journal);
        gf_compact_tick(worker);
        gf_archive_tick(worker);
    }
    gf_durable_look(worker);
    gf_epochs_tick(worker);
    if (worker->durable.open && gf_compact_should_give(worker))
        gf_journal_give_room(worker->durable.journal);
}

/* It passes all writes on, so its own disk does not matter. */
static bool runs_no_writes(const struct gf_worker *worker)
{
    return worker->view.role == GF_ROLE_FOLLOWER ||
           (worker->directory && worker->directory->owned_count == 0);
}

static enum gf_durable_verdict verdict_of(struct gf_worker *worker, uint32_t flags)
{
    if (!(flags & (GF_WRITE | GF_GROWS)) || runs_no_writes(worker))
        return GF_DURABLE_GO;
    if (followers_lack_disk(worker) && (flags & GF_GROWS))
        return GF_DURABLE_FULL;
    if (worker->durable.open) {
        gf_compact_look(worker);
        disk_look(worker);
    }
    if (disk_is(worker, GF_DISK_BLOCKED) && gf_epochs_are_on(worker))
        return GF_DURABLE_FULL; /* the other cores would wait for ever */
    if (disk_is(worker, GF_DISK_BEHIND) || followers_await_room(worker))
        return flags & GF_WRITE ? GF_DURABLE_LATER : GF_DURABLE_GO;
    if (!disk_is(worker, GF_DISK_FULL)) {
        if (!disk_is(worker, GF_DISK_SCARCE))
            worker->attention &= ~(uint32_t)GF_ATTENTION_DISK;
        return GF_DURABLE_GO;
    }
    if ((flags & GF_GROWS) || disk_is(worker, GF_DISK_BLOCKED))
        return GF_DURABLE_FULL;
    if (disk_is(worker, GF_DISK_SHORT) && !(flags & GF_ALL_KEYS)) /* FLUSHALL makes most room */
        return GF_DURABLE_FULL;
    return GF_DURABLE_GO;
}

enum gf_durable_verdict gf_durable_admits(struct gf_worker *worker, uint32_t flags)
{
    enum gf_durable_verdict verdict = verdict_of(worker, flags);

    if (verdict == GF_DURABLE_FULL)
        gf_obstacle_note(worker, GF_OBSTACLE_DISK);
    if (verdict != GF_DURABLE_GO || !gf_cut_holds(worker))
        return verdict;
    worker->attention |= GF_ATTENTION_DISK;
    return flags & GF_WRITE ? GF_DURABLE_LATER : GF_DURABLE_GO;
}

void gf_durable_relax(struct gf_worker *worker)
{
    if (!gf_cut_holds(worker))
        (void)verdict_of(worker, GF_WRITE);
}

/* ---- positions ------------------------------------------------------------------------------- */

void gf_durable_saved(struct gf_worker *worker)
{
    atomic_store(&worker->server->saved_ms, gf_core_now_ms(worker->core));
    atomic_fetch_add(&worker->server->saves, 1);
}

uint64_t gf_durable_written(const struct gf_worker *worker)
{
    return worker->durable.open ? gf_journal_position(worker->durable.journal) : 0;
}

uint64_t gf_durable_changes(const struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;

    if (!durable->open || gf_journal_appended(durable->journal) == durable->start_size)
        return 0;
    return gf_journal_position(durable->journal);
}

uint64_t gf_durable_certain(const struct gf_worker *worker)
{
    return worker->durable.replicas ? gf_journal_ask(worker->durable.journal)
                                    : gf_durable_changes(worker);
}

uint64_t gf_durable_seen(const struct gf_worker *worker)
{
    return worker->durable.sync ? gf_durable_certain(worker) : 0;
}

uint64_t gf_durable_settled_on(const struct gf_worker *worker, uint16_t core)
{
    return atomic_load_explicit(&worker->server->workers[core].durable.settled_shared,
                                memory_order_relaxed);
}

bool gf_durable_wait(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_durable *durable = &worker->durable;

    if (!durable->open || settle->position <= durable->settled)
        return false;
    GF_ASSERT(settle->position - durable->settled < GF_DURABLE_BATCHES);
    gf_journal_flush(durable->journal);
    gf_list_push_back(waits_of(durable, settle->position), &settle->link);
    return true;
}

void gf_durable_cancel(struct gf_settle *settle)
{
    if (!gf_link_is_free(&settle->link))
        gf_list_remove(&settle->link);
}

/* Where the last change of a key is noted; of keys that share the place, the last of any. */
static uint64_t *mark_of(const struct gf_durable *durable, uint64_t hash)
{
    return &durable->marks[hash & (MARKS_COUNT - 1)];
}

void gf_durable_changed(struct gf_worker *worker, const uint64_t *hash)
{
    struct gf_durable *durable = &worker->durable;
    uint64_t position = gf_journal_position(durable->journal);

    if (!durable->marks)
        return;
    if (hash)
        *mark_of(durable, *hash) = position;
    else
        durable->changed = position;
}

uint64_t gf_durable_seen_key(const struct gf_worker *worker, uint64_t hash)
{
    const struct gf_durable *durable = &worker->durable;
    uint64_t mark;

    if (!durable->marks)
        return gf_durable_seen(worker);
    mark = *mark_of(durable, hash);
    return mark > durable->changed ? mark : durable->changed;
}

uint64_t gf_durable_certain_key(const struct gf_worker *worker, uint64_t hash)
{
    return worker->durable.sync ? gf_durable_seen_key(worker, hash) : gf_durable_certain(worker);
}

uint64_t gf_durable_answers(struct gf_worker *worker, const struct gf_run *run, bool changed)
{
    bool one_key = gf_command_has_one_key(run->command);

    /* A transaction asks when it commits. A check now would delay its parts by a batch. */
    if (!gf_command_has_keys(run->command) || (run->staged && worker->layout.mixes_leaders))
        return 0;
    if (changed && one_key && worker->durable.replicas && !run->staged)
        return gf_journal_position(worker->durable.journal);
    if (changed)
        gf_durable_changed(worker, one_key ? &run->key_hash : NULL);
    return one_key ? gf_durable_seen_key(worker, run->key_hash) : gf_durable_seen(worker);
}

uint64_t gf_durable_while_loading(const struct gf_worker *worker)
{
    return gf_loading_is_on(worker) && !worker->durable.replicas ? gf_durable_changes(worker) : 0;
}

/* ---- start and end ------------------------------------------------------------------------- */

static void durable_closing(struct gf_journal_owner *owner)
{
    gf_promise_renew(worker_of(owner));
}

void gf_durable_init(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;

    for (uint32_t i = 0; i < GF_DURABLE_BATCHES; i++)
        gf_list_init(&durable->waits[i]);
    limit_waiting(worker);
    durable->owner.closing = durable_closing;
    durable->owner.settled = durable_settled;
    durable->owner.failed = durable_failed;
}

void gf_durable_start(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;

    if (worker->settings.durability == GF_DURABILITY_NONE)
        return;
    gf_durable_init(worker);
    durable->sync = worker->settings.durability == GF_DURABILITY_SYNC;
    if (durable->sync)
        durable->marks = gf_alloc_zero(GF_MEMORY_OTHER, MARKS_COUNT * sizeof(*durable->marks));
    gf_loading_start(worker);
}

void gf_durable_started(struct gf_worker *worker)
{
    worker->durable.start_size = gf_journal_appended(worker->durable.journal);
    if (gf_journal_room(worker->durable.journal) != SIZE_MAX || gf_compact_is_tight(worker))
        gf_durable_look(worker); /* before the first write is admitted */
}

/* Only the start has written, and nobody waits for that; or a majority has what was promised. */
static bool has_nothing_to_lose(const struct gf_worker *worker)
{
    for (uint32_t i = 0; i < GF_DURABLE_BATCHES; i++) {
        if (!gf_list_empty(&worker->durable.waits[i]))
            return false;
    }
    return worker->durable.replicas || gf_durable_changes(worker) == 0;
}

bool gf_durable_is_quiet(const struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;

    if (!durable->journal)
        return !worker->loading.copy;
    gf_archive_leave(worker);
    gf_journal_leave(durable->journal);
    if (gf_journal_is_stalled(durable->journal) && has_nothing_to_lose(worker))
        return durable->open || gf_loading_has_left(worker);
    if (!durable->open)
        return gf_loading_has_left(worker) && !gf_journal_busy(durable->journal);
    gf_journal_flush(durable->journal);
    return gf_journal_settled(durable->journal) == gf_journal_position(durable->journal) &&
           !gf_journal_busy(durable->journal);
}

bool gf_durable_has_no_place(const struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;

    return durable->open && !has_nothing_to_lose(worker) &&
           gf_journal_room(durable->journal) < gf_journal_waiting(durable->journal);
}

void gf_durable_end(struct gf_worker *worker)
{
    if (!worker->record.on)
        return;
    gf_record_stop(worker);
    gf_compact_stop(worker);
}

void gf_durable_stop(struct gf_worker *worker)
{
    struct gf_durable *durable = &worker->durable;

    gf_free(GF_MEMORY_OTHER, durable->marks); /* a run that only copies logs has no journal */
    gf_free(GF_MEMORY_OTHER, durable->ends);
    if (!durable->journal)
        return;
    for (uint32_t i = 0; i < GF_DURABLE_BATCHES; i++)
        GF_ASSERT(gf_list_empty(&durable->waits[i]));
    gf_timer_stop(worker->core, &worker->epoch.timer);
    gf_loading_stop(worker);
    gf_archive_leave(worker);
    gf_cut_stop(worker);
    gf_free(GF_MEMORY_OTHER, durable->readers);
    gf_journal_close(durable->journal);
    durable->journal = NULL;
}
