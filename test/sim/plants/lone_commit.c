/* A planted fault: with `sync`, a push shares no commit with the earlier writes of its set. In the
 * place of shards/execution/batches/order.c. */
#include "shards/execution/batches/batching.h"

#define gf_batching_share_commit(conn) true
#include "shards/execution/batches/order.c"
