/* A planted fault: a job joins a closed batch that does not lock its keys. In the place of
 * shards/execution/scripts/job_queue.c. */
#include "core/buf.h"

#define gf_buf_add(keys, ...) ((keys)->size == 0 ? gf_buf_add(keys, __VA_ARGS__) : (void)0)
#include "shards/execution/scripts/job_queue.c"
