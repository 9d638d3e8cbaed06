/* A planted fault: a connection's rows pass its rider in the same set. In the place of
 * shards/execution/batches/batch_riders.c. */
#include "shards/worker.h"

#define rider_serial fed_hash
#include "shards/execution/batches/batch_riders.c"
