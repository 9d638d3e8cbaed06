/* See catch_up.h. */
#include "shards/services/to_redis/catch_up.h"

#include "shards/execution/dispatch/fanout_command.h"
#include "shards/server.h"
#include "shards/services/to_redis/roster.h"
#include "shards/worker.h"

#define LOOK_NS 2000000u

struct catch_up {
    struct gf_fanout_command fanout; /* first */
    uint64_t since_ns; /* of the first look: a write may be later than the clock of its own turn */
    uint64_t end_ns;
};

static void timer_fired(struct gf_timer *timer)
{
    struct catch_up *wait = gf_container(timer, struct catch_up, fanout.rest);
    struct gf_worker *worker = wait->fanout.worker;
    struct gf_replicas replicas = gf_roster_read(worker->server->roster);
    uint32_t count = 0;

    if (wait->since_ns == 0)
        wait->since_ns = worker->core->now_ns;
    for (uint32_t i = 0; i < replicas.count; i++)
        count += replicas.items[i].is_complete && replicas.items[i].synced_ns > wait->since_ns;
    if ((count == 0 || count < replicas.count) && worker->core->now_ns < wait->end_ns &&
        !gf_fanout_command_is_deserted(&wait->fanout)) {
        gf_timer_start(worker->core, timer, LOOK_NS);
        return;
    }
    wait->fanout.total = count;
    gf_fanout_command_finish(&wait->fanout);
}

void gf_catch_up_start(struct gf_exec *x, uint32_t timeout_ms)
{
    static const struct gf_fanout_command_kind kind = {.size = sizeof(struct catch_up),
                                                       .answer = gf_fanout_command_answer_total};
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &kind);
    struct catch_up *wait = gf_container(fanout, struct catch_up, fanout);

    fanout->rest.fired = timer_fired;
    wait->end_ns = fanout->worker->core->now_ns + timeout_ms * UINT64_C(1000000);
    gf_fanout_command_mark_waiting(fanout);
    gf_fanout_command_hold(fanout);
    gf_timer_start(fanout->worker->core, &fanout->rest, LOOK_NS);
}
