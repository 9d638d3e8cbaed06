/* A planted fault: events are delivered as they arrive. In the place of
 * shards/execution/pubsub/publish_order.c. */
#include "shards/worker.h"

#define gf_moment_is_before(a, b) ((void)(a), (void)(b), false)
#include "shards/execution/pubsub/publish_order.c"
