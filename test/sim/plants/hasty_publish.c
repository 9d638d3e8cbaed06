/* A planted fault: a message passes those that wait for the same turn. In the place of
 * shards/execution/pubsub/publish_deliver.c. */
#define gf_publish_leg_arrive leg_arrive_honest
#include "shards/execution/pubsub/publish_deliver.c"
#undef gf_publish_leg_arrive

void gf_publish_leg_arrive(struct gf_worker *worker, struct gf_message *message);

void gf_publish_leg_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_publish_leg *leg = gf_container(message, struct gf_publish_leg, message);
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;

    leg_arrive_honest(worker, message);
    if (deliveries->begun)
        return;
    gf_list_remove(&leg->link);
    gf_list_push_front(&deliveries->queue, &leg->link);
}
