/* A planted fault: KEYS passes the writes that wait in a queue. In the place of
 * shards/execution/jobs/request_run.c. */
#include "shards/base/partitions/lock.h"

#define gf_locks_claim(locks, claim) ((claim)->changes = false, gf_locks_claim(locks, claim))
#include "shards/execution/jobs/request_run.c"
