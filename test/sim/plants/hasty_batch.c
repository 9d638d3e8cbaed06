/* A planted fault: with `--durability sync`, the replies of a batch do not wait for the disk.
 * In the place of shards/requests/batch_run.c. */
#include "shards/log/durable.h"

#define gf_durable_wait(worker, settle) ((void)(worker), false)
#include "shards/requests/batch_run.c"
