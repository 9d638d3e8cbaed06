/* See holders.h. The steps are in reverse order. */
#include "sim/revisions/holders.h"

#include <inttypes.h>
#include <stdio.h>

#include "sim/revisions/leases.h"
#include "sim/revisions/timeline.h"

#define HOLDERS 6
#define COUNTERS (SIM_PATHS - SIM_PLAIN_PATHS)
#define UPDATES_MAX 8000
#define LEASE_TIMEOUTS 5 /* at most */

/* It answers as the transaction does. */
#define GUARDED_SCRIPT                                                                             \
    "return{redis.call('REV.CHECK',KEYS[1],ARGV[1],ARGV[2]),redis.call(unpack(ARGV,3))}"

struct counter {
    int64_t highest; /* that a reply has shown */
    bool is_raised;
    bool is_written[UPDATES_MAX];
};

struct holder {
    struct sim_actor actor;
    struct sim_lease *lease;
    uint32_t granted_ms;
    uint32_t counter; /* index; also of the lock */
    const char *const *keys;
    bool keeps_place; /* it asks with QUEUE */
    bool is_guarded;  /* this request has a REV.CHECK */
    int64_t changed;  /* sim_timeline_changed of the lock, when the request was made */
    int64_t value;    /* while it reads: the least that it may find; then what it writes */
};

const char *const sim_counter_keys[COUNTERS][2] = {{"left", "right"}, {"pair", "{pair}twin"}};

static struct counter counters[COUNTERS];
static struct holder holders[HOLDERS];

static void grant_send(struct sim_actor *actor);
static void lock_send(struct sim_actor *actor);
static void write_send(struct sim_actor *actor);

static struct holder *holder_of(struct sim_actor *actor)
{
    return gf_container(actor, struct holder, actor);
}

/* A holder whose lease has ended begins again. Nothing else can take its lock away. */
static bool is_alive(struct holder *holder, const struct sim_reply *reply)
{
    if (sim_lease_judge(holder->lease, &holder->actor, reply))
        return true;
    holder->actor.act = grant_send;
    return false;
}

/* ---- releasing ------------------------------------------------------------------------------- */

/* A write that comes just too late would reset the counter, which the next read notices. */
static void revoke_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct holder *holder = holder_of(actor);

    if (!is_alive(holder, reply))
        return;
    holder->lease->ended_ns = actor->world->now_ns;
    holder->value = 0;
    if (!actor->cast->is_unfenced && sim_one_in(actor->world, 2))
        actor->act = write_send;
}

static void unlock_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    const struct sim_lease *lease = holder_of(actor)->lease;
    int64_t revision = reply->elements[0].integer;

    if (reply->elements[0].kind == SIM_REPLY_NULL || revision == 0)
        return;
    sim_actor_check_fresh(actor, revision - 1);
    sim_timeline_add_state(lease->path, lease->token, revision - 1);
    sim_timeline_add_write((struct sim_entry){.path = lease->path, .revision = revision});
}

static void release_send(struct sim_actor *actor)
{
    struct sim_lease *lease = holder_of(actor)->lease;

    actor->act = grant_send;
    lease->is_revoked |= sim_one_in(actor->world, 2);
    actor->heard = lease->is_revoked ? revoke_heard : unlock_heard;
    if (lease->is_revoked)
        sim_actor_call(actor, "REV.LEASE", "REVOKE %" PRId64, lease->id);
    else
        sim_actor_call(actor, "REV.DEL", "%s IFREV %" PRId64, sim_paths[lease->path], lease->token);
}

/* ---- the guarded work ------------------------------------------------------------------------ */

static void work_send(struct holder *holder, const char *command, bool needs_guard)
{
    struct sim_actor *actor = &holder->actor;
    const char *tree = actor->cast->tree;
    char fence[32];

    snprintf(fence, sizeof(fence), "%s %" PRId64, sim_paths[holder->lease->path],
             holder->lease->token);
    holder->changed = sim_timeline_changed(holder->lease->path);
    holder->is_guarded = needs_guard && !actor->cast->is_unfenced;
    if (!holder->is_guarded)
        sim_probe_send(&actor->probe, "%s", command);
    else if (sim_one_in(actor->world, 2))
        sim_probe_send(&actor->probe, "MULTI;REV.CHECK %s %s;%s;EXEC", tree, fence, command);
    else
        sim_probe_send(&actor->probe, "EVAL " GUARDED_SCRIPT " 3 %s %s %s %s %s", tree,
                       holder->keys[0], holder->keys[1], fence, command);
}

static bool work_has_run(struct holder *holder, const struct sim_reply *reply)
{
    if (!holder->is_guarded)
        return true;
    if (!is_alive(holder, reply))
        return false;
    if (holder->changed > holder->lease->token)
        sim_fail(holder->actor.world, "REV.CHECK accepts an old token");
    return true;
}

static void write_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct holder *holder = holder_of(actor);
    struct counter *counter = &counters[holder->counter];

    if (!work_has_run(holder, reply))
        return;
    SIM_CHECK(actor->world, holder->value < UPDATES_MAX);
    if (counter->is_written[holder->value])
        sim_fail(actor->world, "an update is lost: two holders write %" PRId64, holder->value);
    counter->is_written[holder->value] = true;
    counter->is_raised = true;
    if (counter->highest < holder->value)
        counter->highest = holder->value;
    if (sim_one_in(actor->world, 3))
        actor->act = sim_one_in(actor->world, 4) ? grant_send : lock_send;
}

/* A write without an answer may still arrive, so no other one may follow with the same token. */
static void write_send(struct sim_actor *actor)
{
    struct holder *holder = holder_of(actor);
    char command[96];

    snprintf(command, sizeof(command), "MSET %s %" PRId64 " %s %" PRId64, holder->keys[0],
             holder->value, holder->keys[1], holder->value);
    actor->act = release_send;
    actor->heard = write_heard;
    work_send(holder, command, true);
}

static void read_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct holder *holder = holder_of(actor);
    struct counter *counter = &counters[holder->counter];
    int64_t values[2] = {0};

    if (!work_has_run(holder, reply))
        return;
    for (uint32_t i = 0; i < GF_COUNT(values); i++) {
        const struct sim_reply *element = &reply->elements[holder->is_guarded + i];

        if (element->kind != SIM_REPLY_NULL)
            SIM_CHECK(actor->world, gf_bytes_parse_i64(element->text, &values[i]));
    }
    if (values[0] != values[1] || values[0] < holder->value)
        sim_fail(actor->world, "an update is lost: %" PRId64 " and %" PRId64 " follow %" PRId64,
                 values[0], values[1], holder->value);
    if (counter->highest < values[0])
        counter->highest = values[0];
    holder->value = values[0] + 1;
    actor->act = write_send;
    if (sim_one_in(actor->world, 5))
        actor->pause_ns = sim_below(actor->world, 2 * SIM_MS * holder->granted_ms);
}

static void read_send(struct sim_actor *actor)
{
    struct holder *holder = holder_of(actor);
    char command[48];

    snprintf(command, sizeof(command), "MGET %s %s", holder->keys[0], holder->keys[1]);
    holder->value = counters[holder->counter].highest;
    actor->heard = read_heard;
    work_send(holder, command, actor->is_async || sim_one_in(actor->world, 2));
}

/* ---- acquiring ------------------------------------------------------------------------------- */

static void renew_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    if (is_alive(holder_of(actor), reply))
        holder_of(actor)->lease->renewed_ns = actor->sent_ns;
}

static void renew_send(struct sim_actor *actor)
{
    actor->act = lock_send;
    actor->heard = renew_heard;
    sim_actor_call(actor, "REV.LEASE", "RENEW %" PRId64, holder_of(actor)->lease->id);
}

static void lock_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct holder *holder = holder_of(actor);
    struct sim_lease *lease = holder->lease;

    if (!is_alive(holder, reply))
        return;
    if (reply->elements[0].kind == SIM_REPLY_INTEGER) {
        sim_lease_add_token(lease, actor, reply->elements[0].integer);
        sim_timeline_add_state(lease->path, lease->token, actor->floor);
        actor->act = read_send;
        return;
    }
    if (lease->token != 0)
        sim_fail(actor->world, "replies disagree on whether %" PRId64 " has a lock", lease->id);
    if (holder->keeps_place && lease->queued_ns == 0)
        lease->queued_ns = actor->world->now_ns;
    actor->act = renew_send;
}

static void lock_send(struct sim_actor *actor)
{
    struct holder *holder = holder_of(actor);
    struct sim_lease *lease = holder->lease;
    char block[24] = "";

    if (lease->asked_ns == 0)
        lease->asked_ns = actor->sent_ns;
    if (!sim_one_in(actor->world, 3))
        snprintf(block, sizeof(block), " BLOCK %u",
                 sim_one_in(actor->world, 4) ? 0 : sim_actor_span_ms(actor, 1));
    actor->heard = lock_heard;
    sim_actor_call(actor, "REV.LOCK", "%s LEASE %" PRId64 " VALUE %" PRId64 "%s%s",
                   sim_paths[lease->path], lease->id, lease->id,
                   holder->keeps_place ? " QUEUE" : "", block);
}

static void grant_heard(struct sim_actor *actor, const struct sim_reply *reply)
{
    struct holder *holder = holder_of(actor);

    holder->lease = sim_lease_add(actor, reply->elements[0].integer, holder->granted_ms);
    holder->counter = (uint32_t)sim_below(actor->world, COUNTERS);
    holder->lease->path = SIM_PLAIN_PATHS + holder->counter;
    holder->keys = sim_counter_keys[holder->counter];
    holder->keeps_place = sim_one_in(actor->world, 2);
    actor->act = lock_send;
}

static void grant_send(struct sim_actor *actor)
{
    struct holder *holder = holder_of(actor);

    holder->granted_ms = sim_actor_span_ms(actor, LEASE_TIMEOUTS);
    actor->heard = grant_heard;
    sim_actor_call(actor, "REV.LEASE", "GRANT %u", holder->granted_ms);
}

void sim_holders_add(struct sim_cast *cast)
{
    for (uint32_t i = 0; i < HOLDERS; i++)
        sim_cast_add(cast, &holders[i].actor, grant_send);
}

void sim_holders_reset_progress(void)
{
    for (uint32_t i = 0; i < COUNTERS; i++)
        counters[i].is_raised = false;
}

bool sim_holders_have_progress(void)
{
    for (uint32_t i = 0; i < COUNTERS; i++) {
        if (!counters[i].is_raised)
            return false;
    }
    return true;
}
