/* The subscribers' side: each core's queue of messages, of which a turn delivers a bounded part. */
#include "core/assert.h"
#include "core/core.h"
#include "protocol/reply.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/pubsub/barrier.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/pubsub/notify.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/pubsub/push.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/worker.h"

#define COPY_COST_SIZE 4096u         /* so many bytes of a message cost as much as another copy */
#define OUTPUT_LOOK_SIZE (64 * 1024) /* output above this is compared with its limit at once    */
#define KEYS_PER_COPY 8u /* so many keys, matched for one client, cost as much as one copy */
#define FENCE_TURNS 2u   /* one may only accept a connection, the next reads it */

static void encoded_clear(struct gf_deliveries *deliveries)
{
    gf_chain_clear(&deliveries->encoded[0]);
    gf_chain_clear(&deliveries->encoded[1]);
}

static bool is_pattern(const struct gf_channel *channel)
{
    return channel->kind == GF_SUBSCRIPTION_PATTERN ||
           channel->kind == GF_SUBSCRIPTION_SENTINEL_PATTERN;
}

/* The message as it goes to subscribers of `channel`. */
static const struct gf_chain *encoded_get(struct gf_deliveries *deliveries,
                                          const struct gf_publication *publication, uint8_t resp)
{
    static const char *const words[GF_SUBSCRIPTION_KINDS] = {"message", "pmessage", "smessage",
                                                             "message", "pmessage"};
    const struct gf_channel *channel = deliveries->channel;
    struct gf_chain *chain = &deliveries->encoded[resp - 2];
    bool pattern = is_pattern(channel);
    struct gf_reply reply;

    if (!gf_chain_empty(chain))
        return chain;
    gf_reply_init(&reply, chain, resp);
    gf_reply_push(&reply, pattern ? 4 : 3);
    gf_reply_bulk_text(&reply, words[channel->kind]);
    if (pattern)
        gf_reply_bulk(&reply, channel->name);
    gf_reply_bulk(&reply, publication->channel);
    gf_reply_bulk(&reply, publication->message);
    gf_reply_end(&reply);
    gf_chain_seal(chain);
    return chain;
}

static void cursor_set(struct gf_deliveries *deliveries, struct gf_channel *channel)
{
    struct gf_link *link = channel ? gf_list_peek_front(&channel->subscriptions) : NULL;

    encoded_clear(deliveries);
    deliveries->channel = channel;
    deliveries->subscription =
        link ? gf_container(link, struct gf_subscription, channel_link) : NULL;
}

/* The first pattern from `link` on that the message matches. */
static struct gf_channel *pattern_from(const struct gf_list *patterns, struct gf_link *link,
                                       const struct gf_publication *publication)
{
    for (; link; link = gf_list_next(patterns, link)) {
        struct gf_channel *pattern = gf_container(link, struct gf_channel, link);

        if (gf_bytes_match(pattern->name, publication->channel, false))
            return pattern;
    }
    return NULL;
}

static const struct gf_publication *publication_first(const struct gf_deliveries *deliveries)
{
    struct gf_link *link = gf_list_peek_front(&deliveries->queue);

    GF_ASSERT(link != NULL);
    return gf_container(link, struct gf_publish_leg, link)->publication;
}

/* From a channel to the patterns, from a pattern to the next. */
static void cursor_next_channel(struct gf_worker *worker)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;
    const struct gf_publication *publication = publication_first(deliveries);
    bool is_sentinels = publication->kind == GF_SUBSCRIPTION_SENTINEL_CHANNEL;
    const struct gf_list *patterns =
        &worker->pubsub
             ->channels[is_sentinels ? GF_SUBSCRIPTION_SENTINEL_PATTERN : GF_SUBSCRIPTION_PATTERN];
    const struct gf_channel *channel = deliveries->channel;
    struct gf_link *from = gf_list_peek_front(patterns);

    if (publication->kind != GF_SUBSCRIPTION_CHANNEL && !is_sentinels)
        from = NULL;
    else if (channel && is_pattern(channel))
        from = gf_list_next(patterns, &channel->link);
    cursor_set(deliveries, pattern_from(patterns, from, publication));
}

static void cursor_begin(struct gf_worker *worker)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;
    const struct gf_publication *publication = publication_first(deliveries);

    deliveries->begun = true;
    cursor_set(deliveries, gf_pubsub_find(worker, (enum gf_subscription_kind)publication->kind,
                                          publication->channel));
    if (!deliveries->channel)
        cursor_next_channel(worker);
}

void gf_deliveries_pass(struct gf_worker *worker, const struct gf_subscription *subscription)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;
    struct gf_link *next;

    if (deliveries->subscription != subscription)
        return;
    next = gf_list_next(&subscription->channel->subscriptions, &subscription->channel_link);
    deliveries->subscription =
        next ? gf_container(next, struct gf_subscription, channel_link) : NULL;
}

void gf_deliveries_pass_channel(struct gf_worker *worker, const struct gf_channel *channel)
{
    if (worker->pubsub->deliveries.channel == channel)
        cursor_next_channel(worker);
}

/* Copies the message into one connection's output. May close the connection. */
static void deliver_one(struct gf_conn *conn, const struct gf_chain *encoded)
{
    struct gf_reply reply;
    struct gf_request *request = gf_push_begin(conn, &reply);

    for (const struct gf_chunk *c = encoded->first; c; c = c->next)
        gf_reply_raw(&reply, (struct gf_bytes){.data = c->data, .size = c->used},
                     c == encoded->first);
    gf_push_end(conn, request, &reply);
    if (gf_chain_size(&conn->out) > OUTPUT_LOOK_SIZE)
        (void)gf_conn_limit_output(conn);
}

/* Messages were lost on the way here: who would have got them must not go on as if they had. */
static void close_subscribers(struct gf_worker *worker)
{
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    while (link) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        link = gf_list_next(&worker->conns, link);
        if (!conn->subscriber && !conn->tracking)
            continue;
        worker->counters.output_limit_disconnects++;
        gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "its core cannot keep up with the messages");
    }
}

/* A fenced message also reaches those who subscribe during its turns at the fence. */
static bool is_too_new(const struct gf_worker *worker, const struct gf_subscription *subscription,
                       const struct gf_publish_leg *leg)
{
    const struct gf_publication *publication = leg->publication;

    if (publication->key_owner != GF_ALL_CORES && worker->events.moments.are_used)
        return gf_moment_is_before(publication->moment, subscription->moment);
    return publication->fenced ? subscription->turn > leg->due_turn
                               : subscription->since >= leg->sequence;
}

/* The first leg's message to all of its subscribers here, or as many as the budget allows. Returns
 * whether that was all. */
static bool deliver_some(struct gf_worker *worker, struct gf_publish_leg *leg, uint32_t *budget)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;
    const struct gf_publication *publication = leg->publication;
    uint32_t cost = 1 + (uint32_t)(publication->message.size / COPY_COST_SIZE);
    bool foreign_key =
        publication->key_owner != GF_ALL_CORES && publication->key_owner != worker->core->id;

    if (!deliveries->begun)
        cursor_begin(worker);
    while (deliveries->channel) {
        struct gf_subscription *subscription = deliveries->subscription;

        if (!subscription) {
            cursor_next_channel(worker);
            continue;
        }
        if (*budget == 0)
            return false;
        gf_deliveries_pass(worker, subscription);
        *budget -= *budget < cost ? *budget : cost;
        if (is_too_new(worker, subscription, leg))
            continue;
        if (foreign_key && gf_conn_sees_one_core(subscription->conn))
            continue;
        if (subscription->conn->limits &&
            gf_notify_is_hidden(subscription->conn->limits, publication->channel,
                                publication->message))
            continue;
        leg->receivers++;
        if (publication->only_counts)
            continue;
        deliver_one(subscription->conn,
                    encoded_get(deliveries, publication, subscription->conn->session.resp));
    }
    deliveries->begun = false;
    return true;
}

/* The changed keys near the front of the queue, together. Returns the cost, in copies. */
static uint64_t deliver_broadcasts(struct gf_worker *worker)
{
    const struct gf_list *queue = &worker->pubsub->deliveries.queue;
    uint64_t clients = atomic_load_explicit(&worker->audience.bcast_trackers, memory_order_relaxed);
    const struct gf_publication *batch[GF_TRACKING_BATCH];
    struct gf_link *link = gf_list_peek_front(queue);
    uint32_t count = 0;
    uint64_t cost = 0;

    for (uint32_t seen = 0; link && seen < GF_TRACKING_BATCH && cost < GF_DELIVERY_BUDGET; seen++) {
        struct gf_publish_leg *leg = gf_container(link, struct gf_publish_leg, link);

        link = gf_list_next(queue, link);
        if (leg->publication->kind != GF_PUBLICATION_BCAST || leg->publication->gap)
            continue;
        leg->batched = true;
        batch[count++] = leg->publication;
        cost = clients + clients * count / KEYS_PER_COPY;
    }
    gf_tracking_deliver_batch(worker, batch, count);
    return cost;
}

static void deliver_tracking(struct gf_worker *worker, struct gf_publish_leg *leg, uint32_t *budget)
{
    uint64_t cost = 0;

    if (leg->publication->kind == GF_PUBLICATION_BARRIER)
        return;
    if (leg->publication->kind != GF_PUBLICATION_BCAST) {
        leg->receivers = gf_tracking_deliver(worker, leg->publication);
        cost = leg->receivers;
    } else if (!leg->batched) {
        cost = deliver_broadcasts(worker);
    }
    *budget -= cost < *budget ? (uint32_t)cost : *budget;
}

/* Queues the legs whose time at the fence is over. */
static void fence_release(struct gf_worker *worker)
{
    struct gf_pubsub *pubsub = worker->pubsub;
    struct gf_link *link;

    while ((link = gf_list_peek_front(&pubsub->deliveries.fence))) {
        struct gf_publish_leg *leg = gf_container(link, struct gf_publish_leg, link);

        if (leg->due_turn > worker->core->turns)
            return;
        gf_list_remove(link);
        gf_list_push_back(&pubsub->deliveries.queue, link);
    }
}

static bool has_legs(const struct gf_deliveries *deliveries)
{
    return !gf_list_empty(&deliveries->queue) || !gf_list_empty(&deliveries->fence);
}

static void drain_done(struct gf_op *op, int result)
{
    struct gf_deliveries *deliveries = gf_container(op, struct gf_deliveries, drain);
    struct gf_pubsub *pubsub = gf_container(deliveries, struct gf_pubsub, deliveries);
    struct gf_worker *worker = pubsub->worker;
    uint32_t budget = GF_DELIVERY_BUDGET;
    struct gf_link *link;

    (void)result; /* always GF_OK */
    fence_release(worker);
    while ((link = gf_list_peek_front(&deliveries->queue))) {
        struct gf_publish_leg *leg = gf_container(link, struct gf_publish_leg, link);

        if (leg->publication->kind == GF_PUBLICATION_MONITOR)
            gf_monitor_deliver(worker, leg);
        else if (leg->publication->gap)
            close_subscribers(worker);
        else if (budget == 0)
            break;
        else if (leg->publication->kind >= GF_PUBLICATION_INVALIDATE)
            deliver_tracking(worker, leg, &budget);
        else if (!deliver_some(worker, leg, &budget))
            break;
        gf_list_remove(link);
        gf_message_return(worker, &leg->message);
    }
    if (has_legs(deliveries) && !gf_op_is_deferred(op))
        gf_core_defer(worker->core, GF_PHASE_WORK, op);
}

void gf_publish_leg_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_publish_leg *leg = gf_container(message, struct gf_publish_leg, message);

    if (leg->publication->kind == GF_PUBLICATION_BARRIER && gf_barrier_detains(worker, leg))
        return;
    leg->sequence = ++worker->pubsub->sequence;
    leg->receivers = 0;
    leg->due_turn = leg->publication->fenced ? worker->core->turns + FENCE_TURNS : 0;
    if (!gf_publish_order_takes(worker, leg))
        gf_publish_leg_queue(worker, leg);
}

void gf_publish_leg_queue(struct gf_worker *worker, struct gf_publish_leg *leg)
{
    struct gf_pubsub *pubsub = worker->pubsub;

    /* Messages must not overtake each other. Invalidations need not wait for them. */
    if (leg->publication->fenced || (leg->publication->kind < GF_PUBLICATION_INVALIDATE &&
                                     !gf_list_empty(&pubsub->deliveries.fence)))
        gf_list_push_back(&pubsub->deliveries.fence, &leg->link);
    else
        gf_list_push_back(&pubsub->deliveries.queue, &leg->link);
    gf_core_defer_once(worker->core, GF_PHASE_WORK, &pubsub->deliveries.drain);
}

/* ---- life ---------------------------------------------------------------------------------- */

void gf_deliveries_init(struct gf_worker *worker)
{
    gf_list_init(&worker->pubsub->deliveries.queue);
    gf_list_init(&worker->pubsub->deliveries.fence);
    worker->pubsub->deliveries.drain.done = drain_done;
}

void gf_deliveries_deinit(struct gf_worker *worker)
{
    GF_ASSERT(gf_deliveries_quiet(worker));
    gf_core_defer_cancel(worker->core, &worker->pubsub->deliveries.drain);
    encoded_clear(&worker->pubsub->deliveries);
}

bool gf_deliveries_quiet(const struct gf_worker *worker)
{
    const struct gf_deliveries *deliveries = &worker->pubsub->deliveries;

    return deliveries->publications_live == 0 && deliveries->held_count == 0 &&
           !deliveries->order.first && !has_legs(deliveries);
}
