/* A planted fault: events pass those of a row that waits. In the place of
 * shards/execution/pubsub/publish_order.c. */
#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

#define gf_list_peek_front(list) NULL
#include "shards/execution/pubsub/publish_order.c"
