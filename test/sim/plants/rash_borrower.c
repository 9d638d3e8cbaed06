/* A planted fault: a command that takes sleeping cores does not look at their locks. In the place
 * of shards/requests/borrow.c. */
#include "shards/map/lock.h"

#define gf_locks_free(locks, partition) (!gf_locks_is_away(locks, partition))
#include "shards/requests/borrow.c"
