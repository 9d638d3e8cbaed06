/* Lines about the progress of a rebuild. See rebuild.h. */
#include "shards/cluster/one_leader/rebuild.h"

#include <inttypes.h>

#include "core/log.h"
#include "shards/server.h"
#include "shards/worker.h"

#define SAY_NS UINT64_C(2000000000) /* between two lines */

void gf_rebuild_announce(const struct gf_worker *worker, const struct gf_standing *standing)
{
    if (standing->loading_count == 0)
        gf_log_line(GF_LOG_NOTICE, "cluster: no partition has to be rebuilt");
    else
        gf_log_line(GF_LOG_NOTICE, "cluster: %u of %u partitions are rebuilt from the log",
                    standing->loading_count, worker->server->router.partitions_count);
}

void gf_rebuild_look(const struct gf_worker *worker, struct gf_rebuild *rebuild,
                     const struct gf_standing *standing)
{
    uint64_t now_ns = worker->core->now_ns;
    uint64_t played;

    if (standing->loading_count == 0 || standing->backlog == 0) {
        *rebuild = (struct gf_rebuild){0};
        return;
    }
    if (rebuild->said_ns == 0 || standing->offset < rebuild->offset)
        *rebuild = (struct gf_rebuild){.said_ns = now_ns, .offset = standing->offset};
    if (now_ns - rebuild->said_ns < SAY_NS)
        return;
    rebuild->said_ns = now_ns;
    played = standing->offset - rebuild->offset;
    gf_log_line(GF_LOG_NOTICE,
                "cluster: loading: %" PRIu64 " %% of %" PRIu64 " entries, in %u partitions",
                100 * played / (played + standing->backlog), played + standing->backlog,
                standing->loading_count);
}
