/* The table of message handlers.
 *
 * A message is handled twice: when it arrives on the core that it was lent to, and when it is home
 * again.
 */
#include "shards/inbox.h"

#include "core/assert.h"
#include "shards/base/partitions/detached.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/dispatch/handover.h"
#include "shards/execution/jobs/draft_send.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/script_store/change.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/partition_task.h"
#include "shards/execution/txn/participant.h"
#include "shards/services/search/cores.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

struct handlers {
    void (*arrive)(struct gf_worker *worker, struct gf_message *message);
    void (*home)(struct gf_worker *worker, struct gf_message *message);
    bool has_locks;
};

static void receive_one(struct gf_worker *worker, struct gf_message *message);

/* Adapts gf_NAME_arrive and gf_NAME_home, which take the struct that begins with the message. */
#define ADAPT(name)                                                                                \
    static void name##_arrive(struct gf_worker *worker, struct gf_message *message)                \
    {                                                                                              \
        gf_##name##_arrive(worker, (struct gf_##name *)message);                                   \
    }                                                                                              \
    static void name##_home(struct gf_worker *worker, struct gf_message *message)                  \
    {                                                                                              \
        gf_##name##_home(worker, (struct gf_##name *)message);                                     \
    }

ADAPT(request)
ADAPT(participant)
ADAPT(fanout_leg)
ADAPT(handover)
ADAPT(pressure)
ADAPT(monitor_batch)
ADAPT(change)
ADAPT(partition_task)
ADAPT(publish_leg)
ADAPT(draft_batch)
ADAPT(search_part)

/* Only its place in the ring has come back. The other core still has the message. */
static void detached_home(struct gf_worker *worker, struct gf_message *message)
{
    (void)worker;
    (void)message;
}

static void reattach_arrive(struct gf_worker *worker, struct gf_message *message)
{
    receive_one(worker, gf_reattach_arrive(worker, (struct gf_reattach *)message));
}

static void reattach_home(struct gf_worker *worker, struct gf_message *message)
{
    gf_reattach_home(worker, (struct gf_reattach *)message);
}

static const struct handlers handlers[] = {
    [GF_MESSAGE_REQUEST] = {.arrive = request_arrive, .home = request_home},
    [GF_MESSAGE_PARTICIPANT] = {.arrive = participant_arrive,
                                .home = participant_home,
                                .has_locks = true},
    [GF_MESSAGE_FANOUT] = {.arrive = fanout_leg_arrive, .home = fanout_leg_home},
    [GF_MESSAGE_HANDOVER] = {.arrive = handover_arrive, .home = handover_home},
    [GF_MESSAGE_PRESSURE] = {.arrive = pressure_arrive, .home = pressure_home},
    [GF_MESSAGE_MONITOR] = {.arrive = monitor_batch_arrive, .home = monitor_batch_home},
    [GF_MESSAGE_PARTITION_TASK] = {.arrive = partition_task_arrive, .home = partition_task_home},
    [GF_MESSAGE_PUBLISH] = {.arrive = publish_leg_arrive, .home = publish_leg_home},
    [GF_MESSAGE_CHANGE] = {.arrive = change_arrive, .home = change_home},
    [GF_MESSAGE_WAIT] = {.arrive = gf_wait_step_arrive, .home = gf_wait_step_home},
    [GF_MESSAGE_DRAFT] = {.arrive = draft_batch_arrive, .home = draft_batch_home},
    [GF_MESSAGE_SEARCH] = {.arrive = search_part_arrive, .home = search_part_home},
    [GF_MESSAGE_BATCH] = {.home = gf_batching_settled},
    [GF_MESSAGE_DETACHED] = {.home = detached_home},
    [GF_MESSAGE_REATTACH] = {.arrive = reattach_arrive, .home = reattach_home},
};

_Static_assert(GF_COUNT(handlers) == GF_MESSAGE_KINDS_COUNT, "every kind of message needs a row");

static void receive_one(struct gf_worker *worker, struct gf_message *message)
{
    uint16_t kind = message->kind;

    GF_ASSERT(kind < GF_COUNT(handlers));
    if (handlers[kind].has_locks)
        gf_core_hurry(worker->core);
    if (message->home == worker->core->id)
        handlers[kind].home(worker, message);
    else
        handlers[kind].arrive(worker, message);
}

void gf_inbox_receive(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    struct gf_worker *worker = gf_worker_of(core);

    gf_timing_turn(worker);
    for (uint32_t i = 0; i < count; i++)
        receive_one(worker, messages[i]);
    gf_timing_batch(worker);
}
