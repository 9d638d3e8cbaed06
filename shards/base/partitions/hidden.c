/* See hidden.h. */
#include "shards/base/partitions/hidden.h"

#include "shards/server.h"
#include "shards/worker.h"

bool gf_hidden_is_unsure(const struct gf_worker *worker)
{
    return gf_loading_is_on(worker) ||
           atomic_load_explicit(&worker->server->is_adopting, memory_order_relaxed);
}

bool gf_hidden_keeps_expired(const struct gf_worker *worker, uint32_t db)
{
    return db == 0 && (worker->destinations || gf_hidden_is_unsure(worker));
}
