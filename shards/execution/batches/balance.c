/* Measures the load of the cores, and gathers or spreads the connections. See balance.h. */
#include "shards/execution/batches/balance.h"

#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/server.h"
#include "shards/worker.h"

#define BUSY_PERMILLE 800u   /* of a core: requests begin to queue */
#define RISE_PERMILLE 150u   /* ... from one tick to the next: a burst may have begun */
#define LIGHT_PERMILLE 500u  /* of all cores: one would not be busy */
#define IDLE_PERMILLE 450u   /* of the machine: batches cost about a third more than one core */
#define KEPT_PERCENT 95u     /* of the commands before a trial */
#define HOPELESS_PERCENT 50u /* ... and with fewer, it may end after half of its ticks */
#define CLEAR_PERCENT 110u   /* ... as with at least these */
#define TRIAL_TICKS 4u       /* connections move, and every core measures a whole tick */
#define LIGHT_TICKS 10u
#define SLOW_PERMILLE 4000u /* of all cores: with more, one core cannot be the better choice */
#define REST_TICKS 20u      /* after a failed trial, doubled ... */
#define DOUBLINGS_MAX 4u    /* ... up to so many times */
#define ROUND_TICKS 20u     /* then connections come back that had followed one key */

/* Keys or messages. They take about as long as to wake a thread and to be woken by it. A full set
 * has more for each core, so it runs in parallel. */
#define SPREAD_VISIT_MAX 96

/* ---- the policy ------------------------------------------------------------------------------ */

/* Whether the node runs at least so many percent of the commands before the trial. */
static bool reaches(const struct gf_balance_policy *policy, const struct gf_balance_load *load,
                    uint32_t percent)
{
    return load->commands_per_s * 100 >= policy->commands_per_s * percent;
}

static void trial_tick(struct gf_balance_policy *policy, const struct gf_balance_load *load)
{
    bool is_last = ++policy->ticks == TRIAL_TICKS;

    GF_ASSERT(policy->ticks <= TRIAL_TICKS);
    if (policy->ticks < TRIAL_TICKS / 2)
        return;
    if (reaches(policy, load, is_last ? KEPT_PERCENT : CLEAR_PERCENT)) {
        *policy = (struct gf_balance_policy){.state = GF_BALANCE_SPREAD,
                                             .commands_per_s = policy->commands_per_s};
    } else if (is_last || !reaches(policy, load, HOPELESS_PERCENT)) {
        policy->state = GF_BALANCE_GATHERED;
    }
}

/* One tick after a failed trial. If the load has ended, that is why it failed. */
static void rest_begin(struct gf_balance_policy *policy, const struct gf_balance_load *load)
{
    policy->ticks = 0;
    if (load->total_permille < LIGHT_PERMILLE)
        return;
    policy->rest_ticks = REST_TICKS << policy->failures;
    policy->failures += policy->failures < DOUBLINGS_MAX;
}

/* The load may have become one that needs locks. If it has only become heavier, a trial follows. */
static bool may_suit_one_core(const struct gf_balance_policy *policy,
                              const struct gf_balance_load *load)
{
    return load->total_permille < LIGHT_PERMILLE ||
           (load->total_permille < SLOW_PERMILLE && !reaches(policy, load, KEPT_PERCENT));
}

void gf_balance_decide(struct gf_balance_policy *policy, const struct gf_balance_load *load)
{
    switch (policy->state) {
    case GF_BALANCE_GATHERED:
        if (policy->ticks > 0) {
            rest_begin(policy, load);
        } else if (policy->rest_ticks > 0) {
            policy->rest_ticks--;
        } else if (load->busiest_permille >= BUSY_PERMILLE &&
                   load->idle_permille >= IDLE_PERMILLE) {
            policy->state = GF_BALANCE_TRIAL;
            policy->commands_per_s = load->commands_per_s;
        }
        break;
    case GF_BALANCE_TRIAL:
        trial_tick(policy, load);
        break;
    case GF_BALANCE_SPREAD:
        policy->ticks = may_suit_one_core(policy, load) ? policy->ticks + 1 : 0;
        if (policy->ticks == LIGHT_TICKS)
            *policy = (struct gf_balance_policy){.state = GF_BALANCE_GATHERED};
        break;
    }
}

/* ---- measuring ------------------------------------------------------------------------------- */

/* The kernel's time counts, too: it is most of what a request costs. */
static void core_measure(struct gf_worker *worker)
{
    struct gf_balance *balance = &worker->balance;
    struct gf_driver *driver = worker->core->driver;
    uint64_t cpu_ns =
        driver->ops->thread_cpu_ns(driver, false) + driver->ops->thread_cpu_ns(driver, true);
    uint64_t span_ns = worker->core->now_ns - balance->tick_ns;
    uint64_t commands = worker->counters.commands_processed;

    if (commands < balance->commands) /* CONFIG RESETSTAT */
        balance->commands = 0;
    atomic_store_explicit(&balance->cpu_permille,
                          (uint32_t)((cpu_ns - balance->cpu_ns) * 1000 / span_ns),
                          memory_order_relaxed);
    atomic_store_explicit(&balance->commands_per_s,
                          (commands - balance->commands) * 1000000 / (span_ns / 1000),
                          memory_order_relaxed);
    balance->tick_ns = worker->core->now_ns;
    balance->cpu_ns = cpu_ns;
    balance->commands = commands;
}

/* Asking the system is slow, so it is done only at ticks when the answer may matter. A system that
 * does not tell is taken to have an idle CPU. */
static uint32_t idle_measure(struct gf_worker *worker, bool matters, uint64_t span_ns)
{
    struct gf_driver *driver = worker->core->driver;
    uint64_t before_ns = worker->balance.idle_ns;
    uint64_t idle_ns = matters && driver->ops->idle_ns ? driver->ops->idle_ns(driver) : 0;

    worker->balance.idle_ns = idle_ns;
    if (idle_ns == 0)
        return matters ? 1000 : 0;
    return before_ns == 0 || idle_ns < before_ns
               ? 0
               : (uint32_t)((idle_ns - before_ns) * 1000 / span_ns);
}

static struct gf_balance_load node_measure(struct gf_worker *worker, uint64_t span_ns)
{
    const struct gf_balance_policy *policy = &worker->balance.policy;
    struct gf_balance_load load = {0};
    bool is_rising;

    for (uint16_t core = 0; core < worker->core->count; core++) {
        const struct gf_balance *other = &worker->server->workers[core].balance;
        uint32_t permille = atomic_load_explicit(&other->cpu_permille, memory_order_relaxed);

        load.busiest_permille = permille > load.busiest_permille ? permille : load.busiest_permille;
        load.total_permille += permille;
        load.commands_per_s += atomic_load_explicit(&other->commands_per_s, memory_order_relaxed);
    }
    /* It takes two answers to know the idle time. So a rising load asks one tick early. */
    is_rising = load.busiest_permille >= worker->balance.busiest_permille + RISE_PERMILLE;
    worker->balance.busiest_permille = load.busiest_permille;
    load.idle_permille =
        idle_measure(worker,
                     policy->state == GF_BALANCE_GATHERED && policy->rest_ticks == 0 &&
                         (is_rising || load.busiest_permille >= BUSY_PERMILLE),
                     span_ns);
    return load;
}

/* ---- acting ---------------------------------------------------------------------------------- */

static void node_decide(struct gf_worker *worker, uint64_t span_ns)
{
    struct gf_balance *balance = &worker->balance;
    struct gf_balance_load load = node_measure(worker, span_ns);
    bool is_spread;

    gf_balance_decide(&balance->policy, &load);
    is_spread = balance->policy.state != GF_BALANCE_GATHERED;
    if (is_spread != balance->is_spread || (!is_spread && ++balance->ticks % ROUND_TICKS == 0))
        atomic_store_explicit(&balance->order, (balance->round % INT32_MAX + 1) * 2 + is_spread,
                              memory_order_relaxed);
}

static void core_follow(struct gf_worker *worker)
{
    worker->core->is_spread = !gf_balance_is_gathered(&worker->balance);
    worker->core->visit_count_max = worker->core->is_spread ? SPREAD_VISIT_MAX : UINT32_MAX;
}

void gf_balance_follow(struct gf_worker *worker)
{
    struct gf_balance *balance = &worker->balance;
    uint32_t order =
        atomic_load_explicit(&worker->server->workers[0].balance.order, memory_order_relaxed);

    if (balance->round == 0 || order == 0)
        return;
    balance->round = order / 2;
    balance->is_spread = order % 2;
    core_follow(worker);
}

void gf_balance_tick(struct gf_worker *worker)
{
    uint64_t span_ns = worker->core->now_ns - worker->balance.tick_ns;

    if (worker->balance.round == 0 || span_ns < 1000)
        return;
    core_measure(worker);
    if (worker->core->id == 0)
        node_decide(worker, span_ns);
    gf_balance_follow(worker);
}

uint16_t gf_balance_core_of(const struct gf_conn *conn)
{
    const struct gf_core *core = conn->worker->core;

    if (!conn->worker->balance.is_spread)
        return 0;
    /* The system has spread those that were never placed. */
    return conn->round != 0 && core->id == 0 ? (uint16_t)(conn->session.id % core->count)
                                             : core->id;
}

/* In a cluster, every core has peers to talk to, so they cannot gather. */
void gf_balance_init(struct gf_worker *worker)
{
    if (worker->core->count == 1)
        return;
    worker->balance.round = worker->settings.gather_load && !worker->layout.has_peers;
    worker->balance.tick_ns = gf_core_clock_ns(worker->core);
    core_follow(worker);
}
