/* The steps of a confirmation. See wait_confirm.h. */
#include "shards/execution/blocking/wait_confirm.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/blocking/wait_line.h"
#include "shards/worker.h"

/* It has a reference to its waiter, and takes all three steps even if the wait ends meanwhile. */
struct gf_wait_confirm {
    struct gf_wait_place *place;
    struct gf_claim claim; /* of the key's core */
    struct gf_op poll;     /* of the waiter's home, in each turn until ... */
    uint64_t pass;         /* ... this pass over its inputs has ended */
};

bool gf_wait_confirm_is_needed(const struct gf_worker *worker, const struct gf_wait_place *place)
{
    const struct gf_waiter *waiter = place->waiter;
    struct gf_driver *driver = worker->core->driver;

    return waiter->relay.driver &&
           atomic_load(&waiter->home->core->inputs.read_until_ns) <= place->line->marked_ns &&
           gf_wait_place_value(worker, place) && driver->ops->input_waits(driver, &waiter->relay);
}

static void key_granted(struct gf_claim *claim)
{
    struct gf_wait_confirm *confirm = gf_container(claim, struct gf_wait_confirm, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_wait_place *place = confirm->place;

    GF_ASSERT(!place->confirm);
    place->confirm = confirm;
    if (place->line && place->line->marked_ns == UINT64_MAX) {
        place->line->marked_ns = gf_core_clock_ns(worker->core);
        gf_wait_step(worker, place->waiter, GF_WAIT_MARK, gf_wait_place_index(place));
    }
    gf_wait_step(worker, place->waiter, GF_WAIT_CONFIRM, gf_wait_place_index(place));
}

void gf_wait_confirm_begin(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_wait_confirm *confirm = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*confirm));

    (void)gf_waiter_acquire(place->waiter);
    gf_shutdown_more(worker);
    confirm->place = place;
    confirm->claim = (struct gf_claim){
        .partitions = &place->partition,
        .hashes = &place->hash,
        .count = 1,
        .holds = true,
        /* SCAN and DBSIZE wait for the pop, but busy queues must not starve them. */
        .changes = worker->locks.partitions[place->partition].wanted_names == 0,
        .is_first = true,
        .granted = key_granted,
    };
    if (gf_locks_claim(&worker->locks, &confirm->claim))
        key_granted(&confirm->claim);
}

/* The pop waits only for input that had arrived before, so a busy relay cannot starve it. */
static void poll_done(struct gf_op *op, int result)
{
    struct gf_wait_confirm *confirm = gf_container(op, struct gf_wait_confirm, poll);
    struct gf_waiter *waiter = confirm->place->waiter;
    struct gf_worker *worker = waiter->home;

    (void)result; /* always GF_OK */
    if (!gf_inputs_reach(worker->core, confirm->pass)) {
        gf_core_defer(worker->core, GF_PHASE_WORK, op);
        return;
    }
    gf_waiter_end_if_hung_up(waiter);
    gf_wait_step(worker, waiter, GF_WAIT_CONFIRMED, gf_wait_place_index(confirm->place));
}

void gf_wait_confirm_read(struct gf_wait_place *place)
{
    struct gf_wait_confirm *confirm = place->confirm;
    struct gf_core *core = place->waiter->home->core;

    confirm->pass = gf_inputs_next_pass(&core->inputs);
    confirm->poll.done = poll_done;
    gf_core_defer(core, GF_PHASE_WORK, &confirm->poll);
}

/* The turn, or the next waiter's, queues for the lock ahead of all requests. */
void gf_wait_confirm_end(struct gf_worker *worker, struct gf_wait_place *place)
{
    struct gf_wait_confirm *confirm = place->confirm;

    GF_ASSERT(confirm);
    place->confirm = NULL;
    gf_waiter_look(worker, place, GF_WAIT_TURN);
    gf_waiters_after(worker);
    gf_locks_release(&worker->locks, &confirm->claim);
    gf_free(GF_MEMORY_OTHER, confirm);
    gf_waiter_release(place->waiter);
}
