/* A planted fault: of fifty messages from other cores one is not delivered. In the place of
 * shards/execution/pubsub/publish_deliver.c. */
#define gf_publish_leg_arrive leg_arrive_honest
#include "shards/execution/pubsub/publish_deliver.c"
#undef gf_publish_leg_arrive

void gf_publish_leg_arrive(struct gf_worker *worker, struct gf_message *message);

void gf_publish_leg_arrive(struct gf_worker *worker, struct gf_message *message)
{
    static uint32_t arrived;

    if (message->home == worker->core->id || ++arrived % 50 != 0) {
        leg_arrive_honest(worker, message);
        return;
    }
    gf_container(message, struct gf_publish_leg, message)->receivers = 0;
    gf_message_return(worker, message);
}
