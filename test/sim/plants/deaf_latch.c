/* A planted fault: a core takes locks although sets with the latch have yet to run there. In the
 * place of shards/execution/requests/latch.c. */
#include "shards/base/partitions/lock_suspend.h"

#define gf_locks_suspend(locks) ((void)(locks))
#include "shards/execution/requests/latch.c"
