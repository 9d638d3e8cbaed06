/* What HOTKEYS collects on one core. See key_survey.h. */
#include "shards/base/stats/key_survey.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/base/stats/top_keys.h"
#include "shards/worker.h"

struct gf_key_survey_clocks gf_key_survey_clocks_now(const struct gf_worker *worker)
{
    struct gf_driver *driver = worker->core->driver;

    return (struct gf_key_survey_clocks){
        .now_ns = gf_core_clock_ns(worker->core),
        .user_ns = driver->ops->cpu_ns(driver, false),
        .system_ns = driver->ops->cpu_ns(driver, true),
    };
}

void gf_key_survey_plan_stop(struct gf_key_survey_plan *plan, const struct gf_worker *worker)
{
    if (plan->is_active)
        plan->stop = gf_key_survey_clocks_now(worker);
    plan->is_active = false;
}

void gf_key_survey_deinit(struct gf_key_survey *survey)
{
    for (int metric = 0; metric < GF_KEY_SURVEY_METRICS; metric++)
        gf_free(GF_MEMORY_OTHER, survey->tops[metric]);
    *survey = (struct gf_key_survey){0};
}

void gf_key_survey_adopt(struct gf_key_survey *survey, const struct gf_key_survey_plan *plan)
{
    if (plan->version <= survey->plan.version)
        return;
    if (plan->id != survey->plan.id)
        gf_key_survey_deinit(survey);
    survey->plan = *plan;
    for (int metric = 0; metric < GF_KEY_SURVEY_METRICS; metric++) {
        if (plan->wants[metric] && !survey->tops[metric])
            survey->tops[metric] = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(struct gf_top_keys));
    }
}

void gf_key_survey_add(struct gf_key_survey *survey, struct gf_bytes key, bool is_sampled,
                       const uint64_t costs[GF_KEY_SURVEY_METRICS])
{
    bool is_selected = gf_key_survey_plan_has_slot(&survey->plan, gf_slot_of(key));
    int first = !is_selected ? GF_KEY_SURVEY_ALL
                : is_sampled ? GF_KEY_SURVEY_SAMPLED
                             : GF_KEY_SURVEY_SELECTED;

    for (int metric = 0; metric < GF_KEY_SURVEY_METRICS; metric++) {
        for (int scope = first; scope < GF_KEY_SURVEY_SCOPES; scope++)
            survey->totals[metric][scope] += costs[metric];
        if (first == GF_KEY_SURVEY_SAMPLED && survey->tops[metric])
            gf_top_keys_add(survey->tops[metric],
                            gf_hash64(key.data, key.size, survey->plan.start.now_ns), key,
                            costs[metric]);
    }
}
