/* A planted fault: the part of a split command passes the earlier commands of its client that wait
 * for the locks to resume. In the place of shards/execution/requests/batch_run.c. */
#include "shards/execution/requests/request.h"

#define gf_requests_hurry(worker, client, key_hash) ((void)(key_hash))
#include "shards/execution/requests/batch_run.c"
