/* Ending epochs. See epoch.h. */
#include "shards/storage/log/epoch.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "shards/server.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define SEGMENT_PART 64u     /* an epoch is large when it fills this part of a segment: 1 MiB */
#define HELD_SIZE (4u << 20) /* bytes that a start may hold, beyond what may wait for the disk */
#define LOOK_NS 100000u      /* between two looks at whether answers may leave */

/* ---- the start ----------------------------------------------------------------------------- */

static void raise_to(_Atomic uint64_t *number, uint64_t value)
{
    uint64_t before = atomic_load(number);

    while (before < value && !atomic_compare_exchange_weak(number, &before, value))
        continue;
}

void gf_epochs_learn(struct gf_server *server, uint64_t safe, uint64_t seen)
{
    raise_to(&server->epochs.safe, safe);
    raise_to(&server->epochs.seen, seen > safe ? seen : safe);
    /* A rewrite says it again before the file goes that said it: another core may need it yet. */
    if (server->settings.log_compression)
        raise_to(&server->epochs.known, safe);
}

void gf_epochs_start(struct gf_server *server)
{
    struct gf_epochs *epochs = &server->epochs;

    /* One log is kept up to some place, and nothing can be torn. */
    if (server->settings.durability != GF_DURABILITY_ASYNC || server->cores_count == 1)
        return;
    /* Older programs know no epochs: locks are held until the disks have it (joint_commit.h). */
    if (!server->settings.log_compression) {
        gf_log_line(GF_LOG_WARNING,
                    "log-compression no writes an older log format: a write to keys of several "
                    "cores waits for the disk, also with durability async, and a crash can keep "
                    "a write without an earlier one of another core");
        return;
    }
    atomic_store(&epochs->current, atomic_load(&epochs->seen) + 1);
}

bool gf_epochs_are_on(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->server->epochs.current, memory_order_relaxed) != 0;
}

/* ---- what is written ----------------------------------------------------------------------- */

void gf_epoch_join(struct gf_worker *worker, uint64_t epoch)
{
    gf_cut_look(worker);
    if (epoch > worker->epoch.current)
        worker->epoch.current = epoch;
}

/* A relaxed load is enough: the request has come by a socket or a ring, which orders it. */
void gf_epoch_refresh(struct gf_worker *worker)
{
    gf_cut_look(worker);
    worker->epoch.current =
        atomic_load_explicit(&worker->server->epochs.current, memory_order_relaxed);
}

uint64_t gf_epoch_tie(struct gf_worker *worker)
{
    struct gf_epochs *epochs = &worker->server->epochs;
    struct gf_epoch_core *here = &worker->epoch;

    if (here->current > here->tied && !gf_loading_is_on(worker)) {
        if (here->tied <= here->told)
            here->untold_begin = gf_journal_appended(worker->durable.journal);
        here->tied = here->current;
        raise_to(&epochs->tied, here->tied);
    }
    return here->tied;
}

/* Who closes an epoch and who enters it each write first, and then look at what the other has
 * written: one of them sees it. */
uint64_t gf_epoch_try_enter(struct gf_worker *worker)
{
    struct gf_epoch_core *here = &worker->epoch;
    uint32_t guests = atomic_load_explicit(&here->guests, memory_order_relaxed);

    atomic_store(&here->guests, guests + 1);
    if (GF_LIKELY(!atomic_load(&worker->server->epochs.closing)))
        return atomic_load(&worker->server->epochs.current);
    atomic_store(&here->guests, guests);
    return 0;
}

bool gf_epoch_enter(struct gf_worker *worker, struct gf_epoch_guest *guest)
{
    guest->epoch = gf_epoch_try_enter(worker);
    if (GF_LIKELY(guest->epoch != 0))
        return true;
    gf_list_push_back(&worker->epoch.waiting, &guest->link);
    /* It will be of the next one: whoever asks for what was written until now means it, too. */
    raise_to(&worker->server->epochs.tied, atomic_load(&worker->server->epochs.current) + 1);
    return false;
}

void gf_epoch_leave(struct gf_worker *worker)
{
    uint32_t guests = atomic_load_explicit(&worker->epoch.guests, memory_order_relaxed);

    GF_ASSERT(guests > 0);
    atomic_store_explicit(&worker->epoch.guests, guests - 1, memory_order_release);
}

uint64_t gf_epochs_last(const struct gf_worker *worker)
{
    return gf_epochs_are_on(worker) ? atomic_load(&worker->server->epochs.tied) : 0;
}

bool gf_epochs_are_safe(const struct gf_worker *worker, uint64_t last)
{
    return last <= atomic_load(&worker->server->epochs.safe) || !gf_epochs_are_on(worker);
}

bool gf_epochs_need_old_files(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;

    return !server->settings.log_compression && atomic_load(&server->epochs.safe) > 0 &&
           atomic_load(&server->epochs.decided) < server->cores_count;
}

/* ---- the end of one ------------------------------------------------------------------------ */

static void guests_admit(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_link *link;

    (void)fanout;
    while ((link = gf_list_pop_front(&worker->epoch.waiting))) {
        struct gf_epoch_guest *guest = gf_container(link, struct gf_epoch_guest, link);
        bool entered = gf_epoch_enter(worker, guest);

        GF_ASSERT(entered);
        guest->go(worker, guest);
    }
}

/* The next one has begun. When this core answers, its disk has all of the one before. */
static void begin_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    worker->epoch.begin = gf_journal_appended(worker->durable.journal);
    gf_epoch_join(worker, atomic_load(&worker->server->epochs.current));
    guests_admit(worker, fanout);
}

/* One log would be enough. But a start holds writes in memory until their own log says it. */
static void tell_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    (void)fanout;
    if (worker->epoch.tied <= worker->epoch.told || !worker->record.on)
        return;
    worker->epoch.told = atomic_load(&worker->server->epochs.known);
    worker->epoch.untold_begin = worker->epoch.begin;
    gf_record_safe(worker, worker->owned[0]);
}

static void epochs_written(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_epochs *epochs = gf_container(fanout, struct gf_epochs, fanout);
    uint64_t ended = atomic_load(&epochs->current) - 1;

    if (epochs->step == GF_EPOCHS_TELLING) {
        atomic_store(&epochs->safe, ended);
        epochs->step = GF_EPOCHS_REST;
        if (atomic_load(&epochs->is_due))
            gf_epochs_close(worker);
        return;
    }
    GF_ASSERT(epochs->step == GF_EPOCHS_WRITING);
    epochs->step = GF_EPOCHS_TELLING;
    atomic_store(&epochs->known, ended);
    fanout->on_core = tell_on_core;
    gf_fanout_start(worker, fanout);
}

static void epochs_reopened(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_epochs *epochs = gf_container(fanout, struct gf_epochs, fanout);

    GF_ASSERT(epochs->step == GF_EPOCHS_CLOSING);
    epochs->step = GF_EPOCHS_REST;
    gf_epochs_close(worker);
}

static void epochs_look(struct gf_op *op, int result)
{
    struct gf_epochs *epochs = gf_container(op, struct gf_epochs, look);
    struct gf_server *server = gf_container(epochs, struct gf_server, epochs);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    (void)result; /* always GF_OK */
    GF_ASSERT(epochs->step == GF_EPOCHS_CLOSING);
    if (atomic_load(&epochs->lingering) > 0) {
        atomic_store(&epochs->is_due, true);
        atomic_store(&epochs->closing, false);
        epochs->fanout = (struct gf_fanout){.on_core = guests_admit, .done = epochs_reopened};
        gf_fanout_start(worker, &epochs->fanout);
        return;
    }
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (atomic_load(&server->workers[core].epoch.guests) > 0) {
            gf_core_defer(worker->core, GF_PHASE_WORK, op);
            return;
        }
    }
    gf_cut_between_epochs(worker);
    epochs->step = GF_EPOCHS_WRITING;
    atomic_store(&epochs->is_due, false);
    atomic_store(&epochs->current, atomic_load(&epochs->current) + 1);
    atomic_store(&epochs->closing, false);
    epochs->fanout = (struct gf_fanout){
        .on_core = begin_on_core, .done = epochs_written, .settled = true, .ends_epoch = true};
    gf_fanout_start(worker, &epochs->fanout);
}

static bool needs_closing(const struct gf_worker *worker)
{
    return !gf_loading_is_on(worker) && !gf_epochs_are_safe(worker, gf_epochs_last(worker));
}

void gf_epochs_close(struct gf_worker *worker)
{
    struct gf_epochs *epochs = &worker->server->epochs;
    enum gf_epochs_step rest = GF_EPOCHS_REST;

    if (!needs_closing(worker) || atomic_load(&epochs->lingering) > 0 ||
        !atomic_compare_exchange_strong(&epochs->step, &rest, GF_EPOCHS_CLOSING))
        return;
    if (!needs_closing(worker)) { /* another core has just done it, and cores may be stopping */
        epochs->step = GF_EPOCHS_REST;
        return;
    }
    epochs->look.done = epochs_look;
    atomic_store(&epochs->closing, true);
    gf_core_defer(worker->core, GF_PHASE_WORK, &epochs->look);
}

void gf_epochs_begin_lingering(struct gf_worker *worker)
{
    GF_ASSERT(atomic_load(&worker->epoch.guests) > 0);
    atomic_fetch_add(&worker->server->epochs.lingering, 1);
}

/* The next tick might find another one that lingers, and so might every later tick. */
void gf_epochs_end_lingering(struct gf_worker *worker)
{
    struct gf_epochs *epochs = &worker->server->epochs;

    if (atomic_fetch_sub(&epochs->lingering, 1) == 1 && atomic_load(&epochs->is_due))
        gf_epochs_close(worker);
}

bool gf_epochs_are_held_up(const struct gf_worker *worker)
{
    const struct gf_epochs *epochs = &worker->server->epochs;

    return atomic_load(&epochs->lingering) > 0 && atomic_load(&epochs->is_due);
}

static void epochs_close_soon(struct gf_worker *worker)
{
    if (!needs_closing(worker))
        return;
    atomic_store(&worker->server->epochs.is_due, true);
    gf_epochs_close(worker);
}

void gf_epochs_tick(struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;

    /* A VOID is in the first batch. */
    if (!worker->epoch.decided && durable->open &&
        (durable->start_size == 0 || durable->settled > 0)) {
        worker->epoch.decided = true;
        atomic_fetch_add(&worker->server->epochs.decided, 1);
    }
    if (worker->core->id == 0)
        epochs_close_soon(worker);
}

void gf_epochs_limit(struct gf_worker *worker)
{
    uint64_t size = gf_journal_appended(worker->durable.journal) - worker->epoch.begin;

    if (size > worker->settings.durability_segment_size / SEGMENT_PART ||
        gf_epochs_are_long(worker))
        epochs_close_soon(worker);
}

bool gf_epochs_are_long(const struct gf_worker *worker)
{
    const struct gf_epoch_core *here = &worker->epoch;

    return here->tied > here->told &&
           gf_journal_appended(worker->durable.journal) - here->untold_begin >
               worker->durable.waiting_max + HELD_SIZE;
}

/* ---- answers that wait for one --------------------------------------------------------------- */

static void answers_look(struct gf_timer *timer)
{
    struct gf_epoch_core *here = gf_container(timer, struct gf_epoch_core, timer);
    struct gf_worker *worker = gf_container(here, struct gf_worker, epoch);
    struct gf_link *link;

    while (gf_epochs_are_safe(worker, here->awaited) &&
           (link = gf_list_pop_front(&here->answers))) {
        struct gf_settle *settle = gf_container(link, struct gf_settle, link);

        if (!gf_durable_wait(worker, settle))
            settle->done(worker, settle);
    }
    if (gf_list_empty(&here->answers)) {
        here->awaited = gf_epochs_last(worker);
        gf_list_splice_back(&here->answers, &here->answers_later);
    }
    if (!gf_list_empty(&here->answers)) {
        gf_epochs_close(worker);
        gf_timer_start(worker->core, timer, LOOK_NS);
    }
}

bool gf_epochs_wait(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_epoch_core *here = &worker->epoch;
    uint64_t last = gf_epochs_last(worker);

    if (last != 0 && gf_durable_written(worker) == 0)
        settle->position = 0; /* it is of gf_epochs_tie_all, and this log has no batch yet */
    if (gf_epochs_are_safe(worker, last))
        return gf_durable_wait(worker, settle);
    gf_list_push_back(last <= here->awaited ? &here->answers : &here->answers_later, &settle->link);
    here->timer.fired = answers_look;
    if (gf_timer_is_idle(&here->timer))
        gf_timer_start(worker->core, &here->timer, 0);
    return true;
}

uint64_t gf_epochs_tie_all(struct gf_worker *worker)
{
    raise_to(&worker->server->epochs.tied, atomic_load(&worker->server->epochs.current));
    return 1; /* any position but 0: a safe epoch covers all of them */
}
