/* Decides whether the busy connections gather on the first core, or are spread over all.
 *
 * A load that one core can carry is cheapest there: its turns are full, and it visits the sleeping
 * cores for their keys (core/visit.h). More cores help only if the machine has CPUs to spare, and
 * not for every load. So the node tries it, and measures:
 *
 *   GATHERED -> TRIAL     a core is nearly always busy, and half a CPU is idle
 *   TRIAL    -> SPREAD    the node runs about as many commands as before, or more
 *   TRIAL    -> GATHERED  it runs fewer; the next trial comes later each time, unless the load
 *                         has ended
 *   SPREAD   -> GATHERED  for a second, all cores together have used less than half of a CPU,
 *                         or a few CPUs for fewer commands than before the trial
 *
 * A connection moves (handover.h) when it next sends something. One that has sent few commands, and
 * needed no other core, stays where it was accepted. So most subscribers stay spread.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct gf_conn;
struct gf_worker;

enum gf_balance_state { GF_BALANCE_GATHERED, GF_BALANCE_TRIAL, GF_BALANCE_SPREAD };

/* What the node did during one tick. */
struct gf_balance_load {
    uint32_t busiest_permille; /* of a CPU, that one core has used */
    uint32_t total_permille;   /* ... and all cores */
    uint32_t idle_permille;    /* ... that nobody has used; 0 unless it was asked for */
    uint64_t commands_per_s;
};

/* Zeroed: gathered. */
struct gf_balance_policy {
    enum gf_balance_state state;
    uint32_t ticks;      /* of the trial, until a rest begins; or since the load is light or slow */
    uint32_t rest_ticks; /* until the next trial may begin */
    uint32_t failures;   /* trials in a row that have failed */
    uint64_t commands_per_s; /* before the trial */
};

/* Of one core. */
struct gf_balance {
    uint32_t round; /* connections that were placed in another round are placed again; 0: none is */
    bool is_spread;
    /* At the last tick, and the load since the one before, which the first core reads: */
    uint64_t tick_ns, cpu_ns, commands;
    _Atomic uint32_t cpu_permille;
    _Atomic uint64_t commands_per_s;
    /* Of the first core: */
    struct gf_balance_policy policy;
    uint64_t idle_ns;          /* of the machine at the last tick; 0: it was not asked */
    uint32_t busiest_permille; /* at the last tick */
    uint32_t ticks;
    _Atomic uint32_t order; /* twice the round, plus 1 to spread; all cores read it */
};

static inline bool gf_balance_is_gathered(const struct gf_balance *balance)
{
    return balance->round != 0 && !balance->is_spread;
}

void gf_balance_init(struct gf_worker *worker);
void gf_balance_tick(struct gf_worker *worker);

/* gf_balance_follow - takes over the first core's latest decision. */
void gf_balance_follow(struct gf_worker *worker);

/* gf_balance_core_of - where a connection belongs that was not placed in this round. */
uint16_t gf_balance_core_of(const struct gf_conn *conn);

/* gf_balance_decide - one tick of the policy. */
void gf_balance_decide(struct gf_balance_policy *policy, const struct gf_balance_load *load);
