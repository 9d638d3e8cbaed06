/* A planted fault: with `pipeline-order strict`, commands join a set without the latch. In the
 * place of shards/execution/requests/batching.c. */
#include "shards/execution/requests/order.h"

#undef gf_order_is_strict
#define gf_order_is_strict(conn) false
#include "shards/execution/requests/batching.c"
