/* A planted fault: the events of a job follow those of the rows that have waited for it. In the
 * place of shards/execution/scripts/hold_keys.c. */
#include "shards/worker.h"

#define gf_moment_keep(worker, moment) (moment)
#include "shards/execution/scripts/hold_keys.c"
