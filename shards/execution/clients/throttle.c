/* Holds writers for a rest. See throttle.h. */
#include "shards/execution/clients/throttle.h"

#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/worker.h"

#define REST_MIN_NS 100000u
#define REST_MAX_NS 10000000u
#define REST_PART 16u /* of the wait so far */

void gf_throttle_leave(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;

    if (gf_link_is_free(&conn->throttle_link))
        return;
    gf_list_remove(&conn->throttle_link);
    if (gf_list_empty(&worker->throttle.conns))
        gf_timer_stop(worker->core, &worker->throttle.rest);
    gf_conn_release(conn);
}

static void rest_fired(struct gf_timer *timer)
{
    struct gf_throttle *throttle = gf_container(timer, struct gf_throttle, rest);
    struct gf_link *link;

    throttle->ended_ns = gf_core_here()->now_ns;
    while ((link = gf_list_peek_front(&throttle->conns)))
        gf_throttle_leave(gf_container(link, struct gf_conn, throttle_link));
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
    gf_list_push_back(&worker->throttle.conns, &conn->throttle_link);
    gf_conn_hold(conn);
}

void gf_throttle_init(struct gf_throttle *throttle)
{
    *throttle = (struct gf_throttle){.rest.fired = rest_fired};
    gf_list_init(&throttle->conns);
}
