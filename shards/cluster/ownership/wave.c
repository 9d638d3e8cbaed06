/* A wave on one core, and its end. See wave.h. */
#include "shards/cluster/ownership/wave.h"

#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/storage/log/open_joints.h"
#include "shards/worker.h"

/* The wave after `seen` began after the last ageing, and has ended. */
static void outcomes_age(struct gf_worker *worker, struct gf_wave_core *core,
                         struct gf_wave_news news)
{
    if (news.asked_ns > core->aged_ns && news.number >> 32 != core->seen >> 32)
        core->seen = news.number;
    if (core->seen == 0 || news.number >> 32 != core->seen >> 32 || news.number < core->seen + 2)
        return;
    gf_serving_age_outcomes(worker);
    core->aged_ns = gf_core_clock_ns(worker->core);
    core->seen = 0;
}

struct gf_wave_report gf_wave_look(struct gf_worker *worker, struct gf_wave_core *core,
                                   struct gf_wave_news news)
{
    struct gf_wave_report report = {0};

    if (worker->view.role == GF_ROLE_DEPOSED) {
        core->passing.number = 0;
        return report;
    }
    outcomes_age(worker, core, news);
    if (worker->directory->is_settled && gf_list_empty(&worker->nodes->inherited) &&
        (core->passing.number != news.number ||
         core->passing.version != worker->directory->map.version)) {
        core->passing = (struct gf_wave_report){news.number, worker->directory->map.version, false};
        core->mark = gf_open_joints_mark(worker);
        core->position = gf_journal_ask(worker->durable.journal);
        gf_journal_flush(worker->durable.journal);
    }
    if (core->position <= worker->durable.settled &&
        gf_open_joints_are_closed(worker, core->mark)) {
        report.number = core->passing.number;
        report.version = core->passing.version;
    }
    return report;
}

bool gf_wave_has_passed(const struct gf_cluster_map *map, const struct gf_wave_report *reports,
                        uint64_t number)
{
    bool has_outcomes = false, is_needed = false;

    for (uint32_t node = 0; node < map->nodes_count; node++)
        has_outcomes |= reports[node].has_outcomes;
    if (!has_outcomes)
        return false;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        if (it->owner == GF_NO_NODE || reports[it->owner].number != number ||
            reports[it->owner].version < it->since)
            return false;
        is_needed |= reports[it->owner].has_outcomes;
    }
    return is_needed;
}
