/* A planted fault: a queued row runs at the core's time, not at that of its set. In the place of
 * shards/execution/batches/batch_run.c. */
#include "core/core.h"

#define gf_core_now_ms(core) 0
#include "shards/execution/batches/batch_run.c"
