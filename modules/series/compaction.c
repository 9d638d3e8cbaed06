/* See compaction.h. An update is a list of periods, each with the samples that replace all of the
 * target's in it. */
#include "modules/series/compaction.h"

#include "core/alloc.h"
#include "core/pace.h"
#include "modules/series/range.h"
#include "modules/series/wire.h"

void gf_compaction_begin(const struct gf_series *series, struct gf_series_rule *rule)
{
    rule->open_ms = gf_series_last_ms(series);
    rule->since_ms = rule->open_ms < INT64_MAX ? rule->open_ms + 1 : INT64_MAX;
}

static int64_t start_of(const struct gf_series_rule *rule, int64_t time_ms)
{
    return gf_time_max(gf_bucket_of(rule->buckets, time_ms).from, 0);
}

bool gf_compaction_is_touched(const struct gf_series_rule *rule, int64_t time_ms)
{
    return rule->dues_count > 0 || time_ms < 0 || rule->open_ms < 0 ||
           start_of(rule, time_ms) != start_of(rule, rule->open_ms);
}

/* From one bucket to another, by their starts. */
static void due_add(struct gf_series_rule *rule, struct gf_period due)
{
    uint32_t count = rule->dues_count;

    if (count > 0 && rule->dues[count - 1].from <= due.from && rule->dues[count - 1].to >= due.to)
        return;
    if (count == 0 || gf_alloc_size(rule->dues) < (count + (size_t)1) * sizeof(due))
        rule->dues =
            gf_realloc_reserved(GF_MEMORY_DATA, rule->dues, (2 * (size_t)count + 1) * sizeof(due));
    GF_ASSERT(rule->dues != NULL);
    rule->dues[rule->dues_count++] = due;
}

/* A rule needs each bucket that can still get a sample. TWA also looks before the open one. */
static void rule_let_go(const struct gf_series *series, struct gf_series_rule *rule,
                        int64_t open_ms)
{
    int64_t needed_ms = gf_time_min(start_of(rule, gf_series_floor_ms(series)),
                                    open_ms - series->head.settings.retention_ms);

    rule->since_ms = gf_time_max(rule->since_ms, needed_ms);
}

/* A sample before the rule's first makes its whole bucket count, as far as the retention has it. */
static void rule_note_put(const struct gf_series *series, struct gf_series_rule *rule,
                          int64_t time_ms)
{
    int64_t start_ms = start_of(rule, time_ms);
    int64_t open_ms = rule->open_ms >= 0 ? start_of(rule, rule->open_ms) : start_ms;

    if (rule->dues_count == 0)
        rule_let_go(series, rule, open_ms);
    if (start_ms < open_ms)
        due_add(rule, (struct gf_period){start_ms, start_ms});
    else if (start_ms > open_ms &&
             gf_series_last_ms(series) >= gf_time_max(rule->since_ms, open_ms))
        due_add(rule, (struct gf_period){open_ms, open_ms});
    if (time_ms < rule->since_ms)
        rule->since_ms = gf_time_max(start_ms, gf_series_floor_ms(series));
    rule->open_ms = gf_time_max(start_ms, open_ms);
}

void gf_compaction_note_put(struct gf_series *series, int64_t time_ms)
{
    for (uint32_t i = 0; i < gf_series_rules_count(&series->head); i++)
        rule_note_put(series, &series->head.links->rules[i], time_ms);
}

bool gf_compaction_may_remove(const struct gf_series *series, int64_t from_ms)
{
    for (uint32_t i = 0; i < gf_series_rules_count(&series->head); i++) {
        if (start_of(&series->head.links->rules[i], from_ms) < gf_series_floor_ms(series))
            return false;
    }
    return true;
}

void gf_compaction_note_removed(struct gf_series *series, struct gf_period period)
{
    for (uint32_t i = 0; i < gf_series_rules_count(&series->head); i++) {
        struct gf_series_rule *rule = &series->head.links->rules[i];
        int64_t from_ms = gf_time_max(period.from, rule->since_ms);
        int64_t to_ms = rule->open_ms < 0 ? -1 : start_of(rule, rule->open_ms) - 1;

        to_ms = gf_time_min(to_ms, period.to);
        if (from_ms <= to_ms)
            due_add(rule, (struct gf_period){start_of(rule, from_ms), start_of(rule, to_ms)});
    }
}

/* The range goes to the very end of the last bucket, where a time-weighted mean ends. */
static bool buckets_compute(const struct gf_series *series, const struct gf_series_rule *rule,
                            struct gf_period starts, struct gf_pace *pace,
                            struct gf_series_rows *rows)
{
    int64_t end_ms = gf_bucket_of(rule->buckets, starts.to).to;
    struct gf_range range;
    bool has_room;

    gf_range_init(&range);
    range.period = (struct gf_period){starts.from, end_ms < INT64_MAX ? end_ms + 1 : end_ms};
    range.buckets = rule->buckets;
    range.aggregators = (struct gf_range_aggregators){.count = 1, .all = {rule->aggregator}};
    has_room = gf_range_run(&range, series, rule->since_ms, pace, rows);
    if (rows->cells.size > 0 &&
        gf_series_row(rows, gf_series_rows_count(rows) - 1)->time_ms > end_ms)
        rows->cells.size -= sizeof(struct gf_sample);
    return has_room;
}

bool gf_compaction_latest(const struct gf_series *series, const struct gf_series_rule *rule,
                          struct gf_pace *pace, struct gf_sample *ret_sample)
{
    struct gf_series_rows rows = {0};
    int64_t start_ms = start_of(rule, gf_time_max(rule->open_ms, 0));
    bool has_value =
        buckets_compute(series, rule, (struct gf_period){start_ms, start_ms}, pace, &rows) &&
        rows.cells.size > 0;

    if (has_value)
        memcpy(ret_sample, rows.cells.data, sizeof(*ret_sample));
    gf_buf_deinit(&rows.cells);
    return has_value;
}

bool gf_compaction_save(const struct gf_series *series, const struct gf_series_rule *rule,
                        struct gf_saver *saver)
{
    struct gf_series_rows rows = {0};
    bool has_room = true;

    for (uint32_t i = 0; i < rule->dues_count && has_room; i++) {
        rows.cells.size = 0;
        has_room = buckets_compute(series, rule, rule->dues[i], saver->pace, &rows);
        gf_save_u64(saver, (uint64_t)rule->dues[i].from);
        gf_save_u64(saver, (uint64_t)rule->dues[i].to);
        gf_save_bytes(saver, gf_buf_bytes(&rows.cells));
    }
    gf_buf_deinit(&rows.cells);
    return has_room;
}

void gf_compaction_settle(struct gf_series_rule *rule)
{
    gf_free(GF_MEMORY_DATA, rule->dues);
    rule->dues = NULL;
    rule->dues_count = 0;
}

static void period_replace(struct gf_series *target, struct gf_period period,
                           struct gf_bytes samples, struct gf_pace *pace)
{
    struct gf_sample sample;

    if (period.from < period.to || samples.size == 0) {
        if (period.to >= gf_series_last_ms(target))
            gf_series_purge(target, pace);
        (void)gf_series_remove(target, period, pace);
    }
    for (; samples.size >= sizeof(sample); samples = gf_text_skip(samples, sizeof(sample))) {
        memcpy(&sample, samples.data, sizeof(sample));
        if (sample.time_ms >= gf_series_floor_ms(target))
            gf_series_put(target, sample);
        gf_pace_step(pace, 1);
    }
}

void gf_compaction_apply(struct gf_series *target, struct gf_bytes update, struct gf_pace *pace)
{
    struct gf_loader loader = gf_series_loader(update);

    while (gf_loader_left(&loader) > 0) {
        struct gf_period period;
        struct gf_bytes samples;

        period.from = gf_series_load_time(&loader);
        period.to = gf_series_load_time(&loader);
        samples = gf_load_bytes(&loader);
        if (gf_loader_ok(&loader))
            period_replace(target, period, samples, pace);
    }
}
