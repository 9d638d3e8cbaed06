/* Keys whose state moves only one way, so that an answer which changes nothing still binds.
 *
 * A claim is created by the first SETNX, and stays. A lease is created once, and then
 * expires or is deleted for good. The counter only grows.
 */
#include "sim/cluster/users.h"

#define KEYS_MAX 4096
#define RECENT 3 /* leases that are looked at */

enum stage { UNKNOWN, PRESENT, GONE };

struct lifetimes {
    uint8_t claims[KEYS_MAX]; /* enum stage */
    bool is_won[KEYS_MAX];
    uint32_t last_claim;
    uint8_t leases[KEYS_MAX]; /* enum stage */
    uint32_t last_lease;      /* that was sent */
    uint32_t recent[RECENT];  /* that were acknowledged */
    uint32_t counter;         /* the highest answer */
    uint32_t increments;      /* that may have run */
};

static void claim_answered(struct sim_call *call, const struct sim_reply *reply)
{
    struct lifetimes *lifetimes = call->state;

    if (sim_call_number(call, reply) == 1) {
        sim_call_expect_durable(call, call->floor == UNKNOWN && !lifetimes->is_won[call->key],
                                "a key that SETNX has seen is lost");
        lifetimes->is_won[call->key] = true;
    }
    lifetimes->claims[call->key] = PRESENT;
}

static void claim(struct sim_call *call, struct lifetimes *lifetimes)
{
    if (lifetimes->claims[lifetimes->last_claim] == PRESENT && sim_one_in(call->world, 2))
        lifetimes->last_claim = (lifetimes->last_claim + 1) % KEYS_MAX;
    call->key = lifetimes->last_claim;
    call->floor = lifetimes->claims[call->key];
    call->answered = claim_answered;
    sim_call_send(call, "SETNX claim:%u 1", call->key);
}

static void increment_answered(struct sim_call *call, const struct sim_reply *reply)
{
    struct lifetimes *lifetimes = call->state;
    int64_t value = sim_call_number(call, reply);

    sim_call_expect(call, value <= lifetimes->increments, "a write has run twice");
    sim_call_expect_durable(call, value > call->floor, "a write that was seen is lost");
    if (lifetimes->counter < value)
        lifetimes->counter = (uint32_t)value;
    sim_call_count_write(call);
}

static void increment_refused(struct sim_call *call)
{
    ((struct lifetimes *)call->state)->increments--;
}

static void increment(struct sim_call *call)
{
    struct lifetimes *lifetimes = call->state;

    lifetimes->increments++;
    call->floor = lifetimes->counter;
    call->answered = increment_answered;
    call->refused = increment_refused;
    sim_call_send(call, "INCR counter");
}

static void lease_created(struct sim_call *call, const struct sim_reply *reply)
{
    struct lifetimes *lifetimes = call->state;

    (void)reply;
    lifetimes->leases[call->key] = PRESENT;
    lifetimes->recent[call->key % RECENT] = call->key;
}

static void lease_create(struct sim_call *call, struct lifetimes *lifetimes)
{
    call->key = ++lifetimes->last_lease;
    call->answered = lease_created;
    sim_call_send(call, "SET lease:%u 1 PX %u", call->key,
                  1 + (unsigned)(sim_cluster_span(call->users->cluster, 3) / SIM_MS));
}

static void lease_answered(struct sim_call *call, const struct sim_reply *reply)
{
    struct lifetimes *lifetimes = call->state;
    bool exists = sim_call_number(call, reply) == 1;

    sim_call_expect_durable(call, !exists || call->floor != GONE, "a key that was gone is back");
    if (!exists || call->value == GONE)
        lifetimes->leases[call->key] = GONE;
}

static void lease_use(struct sim_call *call, bool deletes)
{
    const struct lifetimes *lifetimes = call->state;

    call->key = lifetimes->recent[sim_call_draw(call, RECENT)];
    call->floor = lifetimes->leases[call->key];
    call->value = deletes ? GONE : UNKNOWN;
    call->answered = lease_answered;
    sim_call_send(call, "%s lease:%u", deletes ? "DEL" : "GET", call->key);
}

static void lifetimes_write(struct sim_call *call)
{
    struct lifetimes *lifetimes = call->state;
    uint32_t choice = sim_call_draw(call, 7);

    if (choice < 2)
        claim(call, lifetimes);
    else if (choice < 4)
        increment(call);
    else if (choice < 6 && lifetimes->last_lease + 1 < KEYS_MAX)
        lease_create(call, lifetimes);
    else
        lease_use(call, true);
}

static void lifetimes_read(struct sim_call *call)
{
    lease_use(call, false);
}

const struct sim_subject sim_lifetimes = {
    .state_size = sizeof(struct lifetimes),
    .write = lifetimes_write,
    .read = lifetimes_read,
    .audit = increment,
    .keys_count = 1,
};
