/* A planted fault: a pipeline's events leave from the cores of their keys. In the place of
 * shards/execution/batches/order.c. */
#include "shards/worker.h"

#define wants_command_events wants_events || true
#include "shards/execution/batches/order.c"
