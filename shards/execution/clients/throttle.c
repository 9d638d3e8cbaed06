/* Holds writers for a rest. See throttle.h. */
#include "shards/execution/clients/throttle.h"

#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/worker.h"

#define REST_MIN_NS 100000u
#define REST_MAX_NS 10000000u
#define REST_PART 16u /* of the wait so far */

static void rest_fired(struct gf_timer *timer)
{
    struct gf_throttle *throttle = gf_container(timer, struct gf_throttle, rest);

    throttle->ended_ns = gf_core_here()->now_ns;
    gf_conn_wake_all(&throttle->conns);
}

static void rest_start(struct gf_worker *worker)
{
    struct gf_throttle *throttle = &worker->throttle;
    uint64_t now_ns = worker->core->now_ns;
    uint64_t rest_ns;

    if (throttle->settled != worker->durable.settled || now_ns - throttle->ended_ns > REST_MAX_NS)
        throttle->since_ns = now_ns;
    throttle->settled = worker->durable.settled;
    rest_ns = REST_MIN_NS + (now_ns - throttle->since_ns) / REST_PART;
    gf_timer_start(worker->core, &throttle->rest, rest_ns < REST_MAX_NS ? rest_ns : REST_MAX_NS);
}

void gf_throttle_hold(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;

    if (gf_list_empty(&worker->throttle.conns))
        rest_start(worker);
    gf_list_push_back(&worker->throttle.conns, &conn->wait_link);
    gf_conn_hold(conn);
}

void gf_throttle_init(struct gf_throttle *throttle)
{
    *throttle = (struct gf_throttle){.rest.fired = rest_fired};
    gf_list_init(&throttle->conns);
}
