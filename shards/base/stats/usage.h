/* What keys and slots cost, in time and in bytes: for HOTKEYS and CLUSTER SLOT-STATS.
 *
 * The core that runs a command divides its costs evenly among its keys. GF_ATTENTION_USAGE is set
 * while anything is counted. Every command is then timed on its own, and only that path calls here.
 */
#pragma once

#include <stddef.h>

#include "shards/base/stats/key_survey.h"

struct gf_run;

struct gf_slot_usage {
    uint64_t duration_ns;
    uint64_t bytes_in;
    uint64_t bytes_out;
};

struct gf_usage {
    struct gf_key_survey survey;
    uint32_t slot_metrics;       /* enum gf_slot_metric */
    struct gf_slot_usage *slots; /* GF_SLOTS of them; NULL without slot_metrics; owned */
};

void gf_usage_init(struct gf_worker *worker);
void gf_usage_deinit(struct gf_worker *worker);

/* gf_usage_apply_settings - a change of cluster-slot-stats-enabled resets the slots. */
void gf_usage_apply_settings(struct gf_worker *worker);
void gf_usage_reset_slots(struct gf_worker *worker);

/* gf_usage_adopt - gf_key_survey_adopt, for this core. */
void gf_usage_adopt(struct gf_worker *worker, const struct gf_key_survey_plan *plan);

/* gf_usage_tick - stops a survey whose DURATION is over. */
void gf_usage_tick(struct gf_worker *worker);

/* gf_usage_mark - before a run: where its reply will begin. */
size_t gf_usage_mark(const struct gf_run *run);

/* gf_usage_add - after that run, which was timed on its own. */
void gf_usage_add(struct gf_worker *worker, const struct gf_run *run, size_t mark);
