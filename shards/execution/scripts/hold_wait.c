/* Waiting out of order: for more keys, and for the token. README.md says why nobody waits for ever.
 */
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/scripts/hold_cycle.h"
#include "shards/server.h"
#include "shards/worker.h"

#define MS UINT64_C(1000000)
#define LOOK_MIN_NS (MS / 2)
#define LOOK_MAX_NS (32 * MS)
#define LONG_NS (4 * MS)
#define TOKEN_SPINS 64u /* turns; most scripts have the token for microseconds */

static uint64_t waited_ns(const struct gf_hold *hold)
{
    return hold->worker->core->now_ns - hold->stuck_since_ns;
}

/* The longer nobody backs off, the less often it looks. Once somebody does, the next in the key's
 * queue is likely to get in the way too, and so are all others before the hold. */
static uint64_t look_delay_ns(struct gf_hold *hold)
{
    uint64_t now_ns = hold->worker->core->now_ns;
    uint64_t delay_ns;

    for (uint32_t i = 0; i < hold->txn.count; i++) {
        const struct gf_participant *p = &hold->txn.participants[i];

        if (!p->is_out && p->step == GF_STEP_BACK_OFF && p->has_refused)
            hold->refused_ns = now_ns;
    }
    delay_ns = LOOK_MIN_NS + (now_ns - hold->refused_ns) / 4;
    return delay_ns < LOOK_MAX_NS ? delay_ns : LOOK_MAX_NS;
}

static bool is_writer(const struct gf_hold *hold)
{
    return !hold->may_restart || hold->has_token;
}

/* A stuck writer may want its keys, and cannot give way. A script gets more patient with each
 * restart, without a limit: it loses its place in the key's queue, however long that is. */
static bool should_restart(const struct gf_hold *hold, uint64_t restarts)
{
    uint64_t excess = restarts > GF_HOLD_RESTARTS_PATIENT ? restarts - GF_HOLD_RESTARTS_PATIENT : 0;

    return !is_writer(hold) && atomic_load(&hold->worker->server->holds.stuck_writers) > 0 &&
           waited_ns(hold) >= LOOK_MIN_NS * (1 + restarts + excess * excess);
}

/* ---- the token ----------------------------------------------------------------------------- */

static bool token_try(struct gf_hold *hold)
{
    if (!hold->has_token)
        hold->has_token = !atomic_exchange(&hold->worker->server->holds.token, true);
    return hold->has_token;
}

void gf_hold_release_token(struct gf_hold *hold)
{
    struct gf_holds_shared *shared = &hold->worker->server->holds;

    if (!hold->has_token)
        return;
    hold->has_token = false;
    atomic_store(&shared->token_busy, GF_TXN_GO);
    atomic_store(&shared->token, false);
}

/* Its keys may be what the holder of the token wants; and others should not wait long for them. */
static enum gf_txn_verdict token_verdict(const struct gf_hold *hold)
{
    const struct gf_holds_shared *shared = &hold->worker->server->holds;
    uint64_t patience_ns = LONG_NS << (hold->restarts < 5 ? 2 * hold->restarts : 10);
    bool has_keys = hold->touched.count > 0 || hold->all_since_ms != 0;

    if (hold->killed)
        return GF_TXN_KILLED;
    if (has_keys && atomic_load(&shared->token_busy) == GF_TXN_GO &&
        (should_restart(hold, hold->token_losses) || waited_ns(hold) >= patience_ns))
        return GF_TXN_RESTART;
    return atomic_load(&shared->token_busy);
}

/* Holds that have only just come leave the token to those that have waited for long. */
static enum gf_txn_verdict token_await(struct gf_hold *hold)
{
    struct gf_holds_shared *shared = &hold->worker->server->holds;
    enum gf_txn_verdict verdict;
    bool overdue = false;

    for (uint32_t turns = 0; (verdict = token_verdict(hold)) == GF_TXN_GO; turns++) {
        if (!overdue && waited_ns(hold) >= LONG_NS) {
            overdue = true;
            atomic_fetch_add(&shared->token_overdue, 1);
        }
        gf_slice_sleep(&hold->slice, turns < TOKEN_SPINS ? 0 : overdue ? LONG_NS / 2 : LOOK_MIN_NS);
        if ((overdue || atomic_load(&shared->token_overdue) == 0) && token_try(hold))
            break;
    }
    atomic_fetch_sub(&shared->token_overdue, overdue);
    return verdict;
}

enum gf_txn_verdict gf_hold_want_token(struct gf_hold *hold)
{
    struct gf_holds_shared *shared = &hold->worker->server->holds;
    enum gf_txn_verdict verdict;

    GF_ASSERT(hold->may_restart);
    if (hold->has_token || (atomic_load(&shared->token_wanted) == 0 && token_try(hold)))
        return GF_TXN_GO;
    atomic_fetch_add(&shared->token_wanted, 1);
    (void)gf_hold_call(hold, gf_txn_pause);
    hold->stuck_since_ns = hold->worker->core->now_ns;
    verdict = token_await(hold);
    hold->waited_ns += waited_ns(hold);
    hold->token_losses += verdict == GF_TXN_RESTART;
    atomic_fetch_sub(&shared->token_wanted, 1);
    gf_hold_resume(hold);
    return verdict;
}

/* ---- stuck --------------------------------------------------------------------------------- */

/* Another core may store a verdict at any time, so this never stores GO. */
static void stuck_consider_giving_up(struct gf_hold *hold)
{
    if (hold->killed)
        atomic_store(&hold->txn.terms.give_up, GF_TXN_KILLED);
    else if (should_restart(hold, hold->restarts))
        atomic_store(&hold->txn.terms.give_up, GF_TXN_RESTART);
    else if (hold->stuck_ns_max != 0 && waited_ns(hold) >= hold->stuck_ns_max)
        atomic_store(&hold->txn.terms.give_up, GF_TXN_DEADLOCK);
}

/* It cannot let go, so those who wait for it wait as long as for the script that it waits for. */
static void stuck_watch_time(struct gf_hold *hold)
{
    uint64_t threshold_ms = (uint64_t)hold->worker->settings.busy_reply_threshold;

    if (waited_ns(hold) >= LONG_NS)
        gf_slice_set_long(&hold->slice, true);
    if (hold->may_restart || !hold->slice.is_long || threshold_ms == 0 ||
        waited_ns(hold) / MS < threshold_ms)
        return;
    hold->txn.terms.busy = GF_TXN_BUSY_SCRIPT;
    if (hold->has_token)
        atomic_store(&hold->worker->server->holds.token_busy, GF_TXN_BUSY_SCRIPT);
}

static void stuck_fired(struct gf_timer *timer)
{
    struct gf_hold *hold = gf_container(timer, struct gf_hold, slice.timer);
    struct gf_core *core = hold->worker->core;

    if (!hold->stuck_at->is_out)
        return;
    stuck_watch_time(hold);
    if (atomic_load(&hold->txn.terms.give_up) == GF_TXN_GO)
        stuck_consider_giving_up(hold);
    gf_timer_start(core, timer, look_delay_ns(hold));
    gf_txn_back_off(&hold->txn);
}

static enum gf_txn_verdict grab_await(struct gf_hold *hold, struct gf_participant *p,
                                      enum gf_txn_step step)
{
    struct gf_holds_shared *shared = &hold->worker->server->holds;
    struct gf_core *core = hold->worker->core;
    enum gf_txn_verdict verdict;

    atomic_fetch_add(&shared->stuck_writers, is_writer(hold));
    hold->txn.terms.grabbed = step == GF_STEP_GRAB_ALL
                                  ? GF_LOCK_ANY_KEY
                                  : gf_participant_filter(p, p->keys_had, p->keys_count);
    hold->stuck_at = p;
    hold->stuck_since_ns = core->now_ns;
    hold->refused_ns = core->now_ns;
    hold->slice.timer.fired = stuck_fired;
    gf_timer_start(core, &hold->slice.timer, LOOK_MIN_NS);
    p->next = step;
    verdict = gf_hold_call(hold, gf_txn_round);
    gf_timer_stop(core, &hold->slice.timer);
    if (hold->may_restart)
        hold->waited_ns += waited_ns(hold);
    atomic_fetch_sub(&shared->stuck_writers, is_writer(hold));
    return verdict;
}

static enum gf_txn_verdict grab(struct gf_hold *hold, struct gf_participant *p,
                                enum gf_txn_step step)
{
    enum gf_txn_verdict verdict;
    struct gf_hold_waiter waiter;

    atomic_store(&hold->txn.terms.give_up, GF_TXN_GO);
    gf_hold_waiter_add(&waiter, hold, p, step);
    verdict = atomic_load(&hold->txn.terms.give_up);
    if (verdict == GF_TXN_GO)
        verdict = grab_await(hold, p, step);
    gf_hold_waiter_remove(&waiter);
    return verdict;
}

static void keys_learn(struct gf_hold *hold)
{
    uint32_t count = 0;

    hold->learnt_count = 0;
    for (uint32_t i = 0; i < hold->txn.count; i++) {
        const struct gf_participant *p = &hold->txn.participants[i];

        if (count + p->keys_count > GF_HOLD_LEARNT_MAX)
            return;
        for (uint32_t k = 0; k < p->keys_count; k++)
            hold->learnt[count++] = (struct gf_hold_key){p->hashes[k], p->key_partitions[k]};
    }
    hold->learnt_count = count;
}

static enum gf_txn_verdict grab_wanted(struct gf_hold *hold, enum gf_txn_step step)
{
    enum gf_txn_verdict verdict = GF_TXN_GO;

    keys_learn(hold);
    (void)gf_hold_call(hold, gf_txn_pause);
    for (uint32_t i = 0; i < hold->worker->core->count && verdict == GF_TXN_GO; i++) {
        struct gf_participant *p = &hold->txn.participants[i];

        if (step == GF_STEP_GRAB_ALL ? !p->has_all : p->keys_had < p->keys_count)
            verdict = grab(hold, p, step);
    }
    gf_hold_resume(hold);
    return verdict;
}

enum gf_txn_verdict gf_hold_want_all(struct gf_hold *hold)
{
    enum gf_txn_verdict verdict;

    if (hold->all_since_ms != 0)
        return GF_TXN_GO;
    GF_ASSERT(!hold->txn.terms.is_closed);
    atomic_fetch_add(&hold->worker->server->holds.all_wanted, 1);
    gf_txn_announce_all(&hold->txn);
    verdict = grab_wanted(hold, GF_STEP_GRAB_ALL);
    if (verdict == GF_TXN_GO)
        hold->all_since_ms = gf_core_now_ms(hold->worker->core);
    else
        atomic_fetch_sub(&hold->worker->server->holds.all_wanted, 1);
    return verdict;
}

enum gf_txn_verdict gf_hold_want_exactly(struct gf_hold *hold, const struct gf_hold_key *keys,
                                         uint32_t count)
{
    return gf_hold_ask(hold, keys, count) ? GF_TXN_GO : grab_wanted(hold, GF_STEP_GRAB);
}

enum gf_txn_verdict gf_hold_want(struct gf_hold *hold, const struct gf_hold_key *keys,
                                 uint32_t count)
{
    uint32_t before = hold->touched.count;

    if (!gf_hold_ask(hold, keys, count))
        return grab_wanted(hold, GF_STEP_GRAB);
    return hold->touched.count > before && before > GF_HOLD_KEYS_MAX ? gf_hold_want_all(hold)
                                                                     : GF_TXN_GO;
}
