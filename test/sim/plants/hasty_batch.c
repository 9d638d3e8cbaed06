/* A planted fault: with `--durability sync`, the replies of a batch do not wait for the disk.
 * In the place of shards/execution/batches/batch_run.c. */
#include "shards/storage/log/epoch.h"

#define gf_epochs_wait(worker, settle) ((void)(worker), false)
#include "shards/execution/batches/batch_run.c"
