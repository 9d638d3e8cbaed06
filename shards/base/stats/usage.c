/* Divides the costs of commands among their keys. See usage.h. */
#include "shards/base/stats/usage.h"

#include "core/alloc.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/settings/slot_metrics.h"
#include "shards/worker.h"

void gf_usage_init(struct gf_worker *worker)
{
    worker->usage = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*worker->usage));
}

void gf_usage_deinit(struct gf_worker *worker)
{
    gf_key_survey_deinit(&worker->usage->survey);
    gf_free(GF_MEMORY_OTHER, worker->usage->slots);
    gf_free(GF_MEMORY_OTHER, worker->usage);
}

static void attention_update(struct gf_worker *worker)
{
    worker->attention &= ~(uint32_t)GF_ATTENTION_USAGE;
    if (worker->usage->survey.plan.is_active || worker->usage->slots)
        worker->attention |= GF_ATTENTION_USAGE;
}

void gf_usage_reset_slots(struct gf_worker *worker)
{
    struct gf_usage *usage = worker->usage;

    gf_free(GF_MEMORY_OTHER, usage->slots);
    usage->slots = NULL;
    if (usage->slot_metrics != 0)
        usage->slots = gf_alloc_zero(GF_MEMORY_OTHER, GF_SLOTS * sizeof(*usage->slots));
    attention_update(worker);
}

void gf_usage_apply_settings(struct gf_worker *worker)
{
    uint32_t metrics = 0;

    if (worker->settings.cluster_enabled) /* gf_settings_check has looked at the text */
        (void)gf_slot_metrics_parse(worker->settings.cluster_slot_stats_enabled, &metrics);
    if (metrics == worker->usage->slot_metrics)
        return;
    worker->usage->slot_metrics = metrics;
    gf_usage_reset_slots(worker);
}

void gf_usage_adopt(struct gf_worker *worker, const struct gf_key_survey_plan *plan)
{
    gf_key_survey_adopt(&worker->usage->survey, plan);
    attention_update(worker);
}

void gf_usage_tick(struct gf_worker *worker)
{
    struct gf_key_survey_plan *plan = &worker->usage->survey.plan;

    if (!plan->is_active || plan->duration_s == 0 ||
        worker->core->now_ns < plan->start.now_ns + plan->duration_s * UINT64_C(1000000000))
        return;
    gf_key_survey_plan_stop(plan, worker);
    attention_update(worker);
}

/* Of "*3\r\n" or "$12\r\n". */
static uint64_t header_size(uint64_t number)
{
    char digits[GF_I64_TEXT_MAX];

    return gf_u64_format(digits, number) + 3;
}

static uint64_t request_size(const struct gf_run *run)
{
    uint64_t size = header_size(run->words_count);

    for (uint32_t i = 0; i < run->words_count; i++)
        size += header_size(run->words[i].size) + run->words[i].size + 2;
    return size;
}

size_t gf_usage_mark(const struct gf_run *run)
{
    return run->reply->chain ? gf_chain_size(run->reply->chain) : 0;
}

void gf_usage_add(struct gf_worker *worker, const struct gf_run *run, size_t mark)
{
    struct gf_key_survey *survey = &worker->usage->survey;
    bool is_sampled = survey->plan.is_active && gf_worker_seed(worker) % survey->plan.sample == 0;
    size_t end = gf_usage_mark(run);
    uint64_t out = end > mark ? end - mark : 0; /* a reply over its limit is dropped */
    uint64_t in = request_size(run);
    struct gf_keys keys;

    if ((run->wait && run->wait->waits) || (run->command->traits & GF_ROUTED_ONLY))
        return;
    gf_keys_init(&keys, run->command, run->words, run->words_count);
    for (uint32_t i = 0; i < keys.count; i++) {
        struct gf_bytes key = run->words[keys.indexes[i]];
        uint64_t duration_ns = run->duration_ns / keys.count;

        if (worker->usage->slots) {
            struct gf_slot_usage *slot = &worker->usage->slots[gf_slot_of(key)];

            slot->duration_ns += duration_ns;
            slot->bytes_in += (in + i) / keys.count; /* these shares add up to the whole */
            slot->bytes_out += (out + i) / keys.count;
        }
        if (survey->plan.is_active)
            gf_key_survey_add(survey, key, is_sampled,
                              (uint64_t[]){duration_ns, (in + out) / keys.count, !run->is_probe});
    }
    gf_keys_deinit(&keys);
}
