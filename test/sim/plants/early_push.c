/* A planted fault: a push does not wait for the earlier writes of its pipeline. In the place of
 * shards/execution/batches/order.c. */
#include "modules/module.h"

#define GF_HANDS_OVER 0
#include "shards/execution/batches/order.c"
