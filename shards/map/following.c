/* In a cluster, a change that is not recorded would make the nodes differ. */
#include "shards/map/following.h"

#include "shards/worker.h"

bool gf_worker_follows(const struct gf_worker *worker)
{
    return gf_view_is_cluster(&worker->view) && !worker->record.on;
}
