/* A planted fault: a command runs at once, though its connection has rows under way. In the place
 * of shards/execution/dispatch/dispatch.c. */
#include "shards/worker.h"

#define batched_count batched_count * 0
#include "shards/execution/dispatch/dispatch.c"
