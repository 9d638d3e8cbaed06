/* All that a series has beside its samples: settings, labels, and its links to other series. */
#pragma once

#include "core/buf.h"
#include "modules/keyspace/dump.h"
#include "modules/series/tally.h"

#define GF_SERIES_RULES_MAX 256u

/* What a second sample at the same time does. Saved values have these numbers. */
enum gf_series_policy {
    GF_SERIES_BLOCK,
    GF_SERIES_FIRST,
    GF_SERIES_LAST,
    GF_SERIES_MIN,
    GF_SERIES_MAX,
    GF_SERIES_SUM,
    GF_SERIES_POLICIES
};

struct gf_series_settings {
    int64_t retention_ms; /* 0: for ever */
    int64_t ignore_ms;    /* IGNORE */
    double ignore_value;
    uint32_t chunk_size; /* it is only reported */
    uint8_t policy;      /* enum gf_series_policy; GF_SERIES_POLICIES: none was chosen, so BLOCK */
    bool is_raw;         /* ENCODING UNCOMPRESSED */
};

/* Buckets of one length, one of which begins at `align_ms`. */
struct gf_buckets {
    int64_t duration_ms; /* at least 1 */
    int64_t align_ms;    /* not negative */
};

/* A compaction rule. Its target keeps only the `key`, which is that of the source. */
struct gf_series_rule {
    struct gf_bytes key; /* of the other series; owned */
    struct gf_buckets buckets;
    uint8_t aggregator; /* enum gf_aggregator */
    int64_t since_ms;   /* earlier samples do not count; later ones outlast the retention */
    int64_t open_ms;    /* a time in the newest bucket, which the target lacks; -1: there is none */
    uint32_t dues_count;
    struct gf_period *dues; /* their buckets have changed, and the target does not know; owned */
};

/* A series is a source, or the target of one rule. */
struct gf_series_links {
    bool is_target;
    uint32_t count; /* at least 1 */
    struct gf_series_rule rules[];
};

struct gf_series_head {
    struct gf_series_links *links; /* or NULL; owned. It is first: keyspace/links.h */
    struct gf_bytes labels;        /* names and values by turns, as gf_save_bytes has them; owned */
    struct gf_series_settings settings;
};

struct gf_series_label {
    struct gf_bytes name;
    struct gf_bytes value;
};

void gf_series_head_deinit(struct gf_series_head *head);
size_t gf_series_head_memory(const struct gf_series_head *head);
void gf_series_head_save(const struct gf_series_head *head, struct gf_saver *saver);

/* gf_series_head_load - into a zeroed head, which needs gf_series_head_deinit in any case. */
bool gf_series_head_load(struct gf_series_head *head, struct gf_loader *loader);

/* gf_series_policy_parse - returns GF_SERIES_POLICIES if there is none of that name. */
enum gf_series_policy gf_series_policy_parse(struct gf_bytes name);
const char *gf_series_policy_name(enum gf_series_policy policy);

/* gf_series_set_labels - copies them. false: there is no memory, and nothing has changed. */
bool gf_series_set_labels(struct gf_series_head *head, struct gf_bytes labels);

/* gf_series_label_next - takes the first label off `rest`. false: there is none. */
bool gf_series_label_next(struct gf_bytes *rest, struct gf_series_label *ret_label);

/* gf_series_label_find - the value is empty if there is no such label. */
struct gf_bytes gf_series_label_find(struct gf_bytes labels, struct gf_bytes name);

/* gf_series_link_find - the rule that has `key` at its other end; or NULL. */
struct gf_series_rule *gf_series_link_find(const struct gf_series_head *head, bool is_target,
                                           struct gf_bytes key);

/* gf_series_link_add - a zeroed rule with a copy of `key`; NULL if there is no room for it. */
struct gf_series_rule *gf_series_link_add(struct gf_series_head *head, bool is_target,
                                          struct gf_bytes key);
void gf_series_link_remove(struct gf_series_head *head, struct gf_series_rule *rule);

static inline uint32_t gf_series_rules_count(const struct gf_series_head *head)
{
    return head->links && !head->links->is_target ? head->links->count : 0;
}

static inline bool gf_series_is_target(const struct gf_series_head *head)
{
    return head->links && head->links->is_target;
}

/* gf_bucket_of - the bucket that has this time. It may begin before 0. */
static inline struct gf_period gf_bucket_of(struct gf_buckets buckets, int64_t time_ms)
{
    int64_t offset = (time_ms - buckets.align_ms) % buckets.duration_ms;
    struct gf_period bucket = {time_ms - (offset < 0 ? offset + buckets.duration_ms : offset), 0};

    if (__builtin_add_overflow(bucket.from, buckets.duration_ms - 1, &bucket.to))
        bucket.to = INT64_MAX;
    return bucket;
}
