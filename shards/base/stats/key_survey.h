/* One core's part of a survey: what HOTKEYS collects between START and STOP.
 *
 * The core that gets START, STOP or RESET writes a new plan, and all cores adopt it. Of two plans
 * that are written at the same time, the one with the higher version wins on every core.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/base/partitions/slot.h"

struct gf_top_keys;
struct gf_worker;

enum gf_key_survey_metric {
    GF_KEY_SURVEY_NS,
    GF_KEY_SURVEY_BYTES,
    GF_KEY_SURVEY_USES, /* only go-fish has it */
    GF_KEY_SURVEY_METRICS
};

/* Each scope is a part of the next one. */
enum gf_key_survey_scope {
    GF_KEY_SURVEY_SAMPLED,
    GF_KEY_SURVEY_SELECTED,
    GF_KEY_SURVEY_ALL,
    GF_KEY_SURVEY_SCOPES
};

struct gf_key_survey_clocks {
    uint64_t now_ns;
    uint64_t user_ns; /* CPU time of the process */
    uint64_t system_ns;
};

struct gf_key_survey_plan {
    uint64_t version;
    uint64_t id; /* the version of its START; 0: there is no survey */
    bool is_active;
    bool wants[GF_KEY_SURVEY_METRICS];
    uint32_t keys_count;
    uint32_t duration_s;  /* 0: until STOP */
    uint32_t sample;      /* one in so many commands counts for its keys */
    uint32_t slots_count; /* 0: all */
    uint8_t slots[GF_SLOTS / 8];
    uint64_t started_ms; /* Unix time */
    struct gf_key_survey_clocks start;
    struct gf_key_survey_clocks stop;
};

struct gf_key_survey {
    struct gf_key_survey_plan plan;
    uint64_t totals[GF_KEY_SURVEY_METRICS][GF_KEY_SURVEY_SCOPES];
    struct gf_top_keys *tops[GF_KEY_SURVEY_METRICS]; /* NULL if not wanted; owned */
};

static inline bool gf_key_survey_plan_has_slot(const struct gf_key_survey_plan *plan, uint32_t slot)
{
    return plan->slots_count == 0 || (plan->slots[slot / 8] >> slot % 8 & 1);
}

struct gf_key_survey_clocks gf_key_survey_clocks_now(const struct gf_worker *worker);

/* gf_key_survey_plan_stop - nothing happens to a plan that is not active. */
void gf_key_survey_plan_stop(struct gf_key_survey_plan *plan, const struct gf_worker *worker);

/* gf_key_survey_adopt - unless the plan is out of date. One with another id drops the figures. */
void gf_key_survey_adopt(struct gf_key_survey *survey, const struct gf_key_survey_plan *plan);
void gf_key_survey_deinit(struct gf_key_survey *survey);

/* gf_key_survey_add - a key's share of a command, by metric. */
void gf_key_survey_add(struct gf_key_survey *survey, struct gf_bytes key, bool is_sampled,
                       const uint64_t costs[GF_KEY_SURVEY_METRICS]);
