/* See coverage.h. */
#include "shards/services/from_redis/coverage.h"

#include "modules/index/stop_words.h"

#define FLAGS_OF_ANSWERS (GF_SCHEMA_NOFREQS | GF_SCHEMA_NOFIELDS | GF_SCHEMA_NOOFFSETS)
#define NAMES_PER_STEP 16u

static bool lists_equal(const struct gf_bytes *a, uint32_t a_count, const struct gf_bytes *b,
                        uint32_t b_count)
{
    bool is_equal = a_count == b_count;

    for (uint32_t i = 0; i < a_count && is_equal; i++)
        is_equal = gf_bytes_equal(a[i], b[i]);
    return is_equal;
}

static bool fields_equal(const struct gf_field *a, const struct gf_field *b)
{
    return gf_bytes_equal(a->locator.identifier, b->locator.identifier) && a->type == b->type &&
           a->flags == b->flags && a->weight == b->weight && a->separator == b->separator &&
           a->vector.hnsw == b->vector.hnsw && a->vector.space.type == b->vector.space.type &&
           a->vector.space.dim == b->vector.space.dim &&
           a->vector.space.metric == b->vector.space.metric;
}

bool gf_coverage_of_fields(const struct gf_schema *ours, const struct gf_schema *theirs,
                           struct gf_pace *pace)
{
    for (uint32_t i = 0; i < theirs->fields_count; i++) {
        const struct gf_field *own = gf_schema_find(ours, theirs->fields[i].name);

        if (!own || !fields_equal(own, &theirs->fields[i]))
            return false;
        gf_pace_step(pace, 1 + own->number / NAMES_PER_STEP);
    }
    return true;
}

bool gf_coverage_of_index(const struct gf_schema *ours, const struct gf_schema *theirs,
                          struct gf_pace *pace)
{
    return ours->is_json == theirs->is_json && ours->language == theirs->language &&
           ours->score == theirs->score && !((ours->flags ^ theirs->flags) & FLAGS_OF_ANSWERS) &&
           gf_bytes_equal(ours->filter, theirs->filter) &&
           gf_bytes_equal(ours->language_field.identifier, theirs->language_field.identifier) &&
           gf_bytes_equal(ours->score_field.identifier, theirs->score_field.identifier) &&
           lists_equal(ours->prefixes, ours->prefixes_count, theirs->prefixes,
                       theirs->prefixes_count) &&
           lists_equal(ours->stop_words->words, ours->stop_words->count, theirs->stop_words->words,
                       theirs->stop_words->count) &&
           gf_coverage_of_fields(ours, theirs, pace);
}
