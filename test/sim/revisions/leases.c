/* See leases.h. */
#include "sim/revisions/leases.h"

#include <inttypes.h>

#include "sim/revisions/timeline.h"

#define LEASES_MAX 8000
#define LATEST 8
#define DRIFT_ONE_IN 100 /* more than the paces of any two clocks differ */

static struct sim_lease leases[LEASES_MAX];
static uint32_t leases_count;

struct sim_lease *sim_lease_find(int64_t id)
{
    for (uint32_t i = leases_count; i > 0; i--) {
        if (leases[i - 1].id == id)
            return &leases[i - 1];
    }
    return NULL;
}

struct sim_lease *sim_lease_add(const struct sim_actor *actor, int64_t id, uint32_t granted_ms)
{
    if (sim_lease_find(id))
        sim_fail(actor->world, "lease %" PRId64 " is given out twice", id);
    SIM_CHECK(actor->world, leases_count < LEASES_MAX);
    leases[leases_count] =
        (struct sim_lease){.id = id, .granted_ms = granted_ms, .renewed_ns = actor->sent_ns};
    return &leases[leases_count++];
}

struct sim_lease *sim_lease_draw(struct sim_world *world)
{
    uint64_t age = sim_below(world, LATEST);

    return age < leases_count ? &leases[leases_count - 1 - age] : NULL;
}

bool sim_lease_judge(struct sim_lease *lease, const struct sim_actor *actor,
                     const struct sim_reply *reply)
{
    uint64_t now_ns = actor->world->now_ns;
    uint64_t latest_ns = now_ns + now_ns / DRIFT_ONE_IN + actor->cast->clock_error_ns + SIM_MS;

    if (reply->kind != SIM_REPLY_ERROR) {
        if (lease->ended_ns != 0 && lease->ended_ns < actor->sent_ns)
            sim_fail(actor->world, "lease %" PRId64 " has ended, and returns", lease->id);
        return true;
    }
    if (!lease->is_revoked && latest_ns < lease->renewed_ns + lease->granted_ms * SIM_MS)
        sim_fail(actor->world, "lease %" PRId64 " ends early", lease->id);
    if (lease->ended_ns == 0)
        lease->ended_ns = now_ns;
    return false;
}

static bool overtakes(const struct sim_lease *late, const struct sim_lease *early)
{
    return late->path == early->path && early->queued_ns != 0 &&
           early->queued_ns < late->asked_ns && late->token != 0 && late->token < early->token;
}

void sim_lease_add_token(struct sim_lease *lease, const struct sim_actor *actor, int64_t token)
{
    if (lease->token != 0 && lease->token != token)
        sim_fail(actor->world, "replies disagree on the token of lease %" PRId64, lease->id);
    lease->token = token;
    for (const struct sim_lease *other = leases; other < leases + leases_count; other++) {
        if (other != lease && other->token == token)
            sim_fail(actor->world, "token %" PRId64 " is given out twice", token);
        if (overtakes(lease, other) || overtakes(other, lease))
            sim_fail(actor->world, "leases %" PRId64 " and %" PRId64 " get a lock out of turn",
                     lease->id, other->id);
    }
    sim_timeline_add_write((struct sim_entry){
        .path = lease->path, .value = lease->id, .revision = token, .lease = lease->id});
}
