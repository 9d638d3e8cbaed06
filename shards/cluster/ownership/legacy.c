/* Keeps the former cluster's settings and libraries. See legacy.h. */
#include "shards/cluster/ownership/legacy.h"

#include "shards/base/placement/directory.h"
#include "shards/cluster/one_leader/conversion.h"
#include "shards/cluster/peers/identity.h"
#include "shards/execution/script_store/script_file.h"
#include "shards/server.h"
#include "shards/worker.h"

void gf_legacy_read(struct gf_legacy *legacy, struct gf_worker *worker)
{
    legacy->is_pending = worker->server->identity->membership.is_converted;
    legacy->is_lacking = legacy->is_pending && !gf_conversion_read(worker, &legacy->shared);
    if (legacy->is_pending)
        gf_script_file_read(worker);
}

void gf_legacy_look(struct gf_legacy *legacy, const struct gf_worker *worker)
{
    if (!legacy->is_pending || worker->directory->map.version == 0)
        return;
    gf_buf_deinit(&legacy->shared);
    *legacy = (struct gf_legacy){0};
    gf_conversion_finish(worker);
}
