/* What a source knows of its rules: which buckets its targets lack, and what is in them.
 *
 * A rule keeps no running sums. A write only notes the buckets that it closes or changes as *due*.
 * They are computed from the samples when they are taken for the target.
 */
#pragma once

#include "modules/series/series.h"

/* gf_compaction_begin - for a new rule: the samples that the series has do not count. */
void gf_compaction_begin(const struct gf_series *series, struct gf_series_rule *rule);

/* gf_compaction_is_touched - a sample at this time could give the target something. -1: any. */
bool gf_compaction_is_touched(const struct gf_series_rule *rule, int64_t time_ms);

/* gf_compaction_note_put - before the sample is put. */
void gf_compaction_note_put(struct gf_series *series, int64_t time_ms);

/* gf_compaction_may_remove - false: a bucket of that time has lost samples to the retention. */
bool gf_compaction_may_remove(const struct gf_series *series, int64_t from_ms);

/* gf_compaction_note_removed - the first and the last of the samples that are gone. */
void gf_compaction_note_removed(struct gf_series *series, struct gf_period period);

/* gf_compaction_latest - the value of the open bucket so far. false: it has none. */
bool gf_compaction_latest(const struct gf_series *series, const struct gf_series_rule *rule,
                          struct gf_pace *pace, struct gf_sample *ret_sample);

/* gf_compaction_save - the due buckets, as an update for the target. false: there is no memory. */
bool gf_compaction_save(const struct gf_series *series, const struct gf_series_rule *rule,
                        struct gf_saver *saver);

/* gf_compaction_settle - the target has got them. */
void gf_compaction_settle(struct gf_series_rule *rule);

/* gf_compaction_apply - such an update, to the target. Any bytes may come. */
void gf_compaction_apply(struct gf_series *target, struct gf_bytes update, struct gf_pace *pace);
