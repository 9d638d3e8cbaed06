/* A planted fault: a connection may have any number of rows under way. In the place of
 * shards/execution/batches/batching.c. */
#include "shards/execution/clients/conn.h"
#include "shards/worker.h"

#define requests_max requests_max * 1000
#include "shards/execution/batches/batching.c"
