/* Turns counters into rates, once in each window. See metering.h. */
#include "shards/cluster/ownership/metering.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/planner_traffic.h"
#include "shards/cluster/ownership/state.h"
#include "shards/server.h"
#include "shards/worker.h"

struct meter {
    uint64_t accesses; /* when the window began */
    uint32_t rate;
};

struct gf_metering {
    uint64_t begun_ns; /* of the window */
    uint64_t busy_ns;  /* of the core, then */
    uint32_t work;
    struct meter meters[]; /* by partition */
};

static uint32_t scale(uint64_t count, double factor, uint32_t most)
{
    return (double)count * factor < most ? (uint32_t)((double)count * factor) : most;
}

static void window_end(struct gf_worker *worker, struct gf_metering *metering, uint64_t span_ns)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct meter *meter = &metering->meters[id];
        uint64_t accesses =
            atomic_load_explicit(&worker->partitions[id]->accesses, memory_order_relaxed);
        bool counts =
            worker->directory->states[id] != GF_PARTITION_AWAY && accesses > meter->accesses;

        worker->nodes->has_new_holdings |= counts || meter->rate != 0;
        meter->rate =
            counts ? scale(accesses - meter->accesses, 1e9 / (double)span_ns, UINT32_MAX) : 0;
        meter->accesses = accesses;
    }
    metering->work = scale(worker->core->busy_ns - metering->busy_ns, GF_WORK_ALL / (double)span_ns,
                           GF_WORK_ALL);
    metering->busy_ns = worker->core->busy_ns;
    metering->begun_ns = worker->core->now_ns;
}

uint32_t gf_metering_look(struct gf_worker *worker, struct gf_holding *holdings)
{
    struct gf_metering *metering = worker->nodes->metering;
    uint64_t span_ns = worker->core->now_ns - metering->begun_ns;

    if (span_ns < gf_directory_timeouts_ns(worker, GF_TRAFFIC_WINDOW_TIMEOUTS))
        return metering->work;
    window_end(worker, metering, span_ns);
    for (uint32_t i = 0; i < worker->owned_count && worker->nodes->has_new_holdings; i++)
        holdings[worker->owned[i]].rate = metering->meters[worker->owned[i]].rate;
    return metering->work;
}

uint32_t gf_metering_rate(const struct gf_worker *worker, uint16_t partition)
{
    return worker->nodes->metering->meters[partition].rate;
}

void gf_metering_start(struct gf_worker *worker)
{
    size_t meters_size = worker->server->router.partitions_count * sizeof(struct meter);
    struct gf_metering *metering = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*metering) + meters_size);

    metering->begun_ns = worker->core->now_ns;
    metering->busy_ns = worker->core->busy_ns;
    worker->nodes->metering = metering;
}
