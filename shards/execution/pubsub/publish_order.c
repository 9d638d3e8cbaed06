/* Collects legs, and lets them go by moment. See publish_order.h. */
#include "shards/execution/pubsub/publish_order.h"

#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

#define COLLECTED_SIZE_MAX (8u << 20)
#define PAUSE_NS 200000u

static struct gf_publish_leg *leg_of(const struct gf_pairing *node)
{
    return node ? gf_container(node, struct gf_publish_leg, node) : NULL;
}

/* Legs of one moment that depend on each other come from one core, and so in their order. */
static bool is_before(const struct gf_pairing *one, const struct gf_pairing *other)
{
    const struct gf_publish_leg *a = leg_of(one), *b = leg_of(other);
    struct gf_moment ours = a->publication->moment, theirs = b->publication->moment;

    return gf_moment_is_before(ours, theirs) ||
           (!gf_moment_is_before(theirs, ours) && a->sequence < b->sequence);
}

static size_t size_of(const struct gf_publish_leg *leg)
{
    return sizeof(*leg) + sizeof(*leg->publication) + leg->publication->size;
}

/* Messages that wait for a commit (publish_held.h) leave before the answer does. */
static void watermark_tell(struct gf_worker *worker, struct gf_fanout *round)
{
    struct gf_link *late = gf_list_peek_front(&worker->events.moments.late);

    gf_container(round, struct gf_publish_order, round)->watermarks[worker->core->id] =
        late ? gf_container(late, struct gf_late_moment, link)->moment
             : (struct gf_moment){.number = UINT64_MAX};
    if (worker->pubsub->deliveries.held_count > 0)
        round->legs[worker->core->id].settle.position = gf_durable_seen(worker);
}

/* Nothing before `reached` is missing. That lets a job's later events pass as they come. */
static bool is_due(const struct gf_publish_order *order, struct gf_moment reached,
                   struct gf_moment watermark)
{
    const struct gf_publish_leg *leg = leg_of(order->first);
    struct gf_moment moment = leg->publication->moment;

    return order->size > COLLECTED_SIZE_MAX || !gf_moment_is_before(reached, moment) ||
           (leg->sequence <= order->sequence && !gf_moment_is_before(watermark, moment));
}

static void round_done(struct gf_worker *worker, struct gf_fanout *round)
{
    struct gf_publish_order *order = gf_container(round, struct gf_publish_order, round);
    struct gf_moment watermark = order->watermarks[0], reached = {0};
    struct gf_publish_leg *leg;

    for (uint16_t core = 1; core < worker->core->count; core++) {
        if (gf_moment_is_before(order->watermarks[core], watermark))
            watermark = order->watermarks[core];
    }
    while ((leg = leg_of(order->first)) && is_due(order, reached, watermark)) {
        reached = leg->publication->moment;
        (void)gf_pairing_remove(&leg->node, is_before);
        if (leg->behind)
            gf_pairing_push(&order->first, &leg->behind->node, is_before);
        if (order->last[leg->message.home] == leg)
            order->last[leg->message.home] = NULL;
        order->size -= size_of(leg);
        gf_publish_leg_queue(worker, leg);
    }
    if (leg && leg->sequence > order->sequence)
        gf_core_defer(worker->core, GF_PHASE_WORK, &order->begin);
    else if (leg)
        gf_timer_start(worker->core, &order->pause, PAUSE_NS);
}

static void round_begin(struct gf_op *op, int result)
{
    struct gf_publish_order *order = gf_container(op, struct gf_publish_order, begin);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    (void)result; /* always GF_OK */
    order->sequence = worker->pubsub->sequence;
    order->round =
        (struct gf_fanout){.on_core = watermark_tell, .done = round_done, .may_visit = true};
    gf_fanout_start(worker, &order->round);
}

static void pause_fired(struct gf_timer *timer)
{
    round_begin(&gf_container(timer, struct gf_publish_order, pause)->begin, GF_OK);
}

static bool may_be_early(const struct gf_worker *worker)
{
    const struct gf_moments *moments = &worker->events.moments;

    return moments->are_used && worker->pubsub->subscribers > 0 &&
           (worker->core->count > 1 || !gf_list_empty(&moments->late));
}

bool gf_publish_order_takes(struct gf_worker *worker, struct gf_publish_leg *leg)
{
    struct gf_publish_order *order = &worker->pubsub->deliveries.order;
    struct gf_publish_leg **last = &order->last[leg->message.home];

    if (leg->publication->moment.step == 0 || !(order->first || may_be_early(worker)))
        return false;
    if (!order->first) {
        order->begin.done = round_begin;
        order->pause.fired = pause_fired;
        gf_core_defer(worker->core, GF_PHASE_WORK, &order->begin);
    }
    if (*last && is_before(&(*last)->node, &leg->node)) /* as a rule */
        (*last)->behind = leg;
    else
        gf_pairing_push(&order->first, &leg->node, is_before);
    *last = leg;
    order->size += size_of(leg);
    return true;
}
