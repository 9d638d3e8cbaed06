/* A set of groups, of fixed size. It may also claim groups that were not added. Zeroed: empty. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_GROUP_FILTER_WORDS 4u

struct gf_group_filter {
    uint64_t words[GF_GROUP_FILTER_WORDS];
};

static inline void gf_group_filter_add(struct gf_group_filter *filter, uint16_t group)
{
    filter->words[group / 64 % GF_GROUP_FILTER_WORDS] |= UINT64_C(1) << group % 64;
}

static inline bool gf_group_filter_has(const struct gf_group_filter *filter, uint16_t group)
{
    return filter->words[group / 64 % GF_GROUP_FILTER_WORDS] >> group % 64 & 1;
}

static inline bool gf_group_filters_meet(const struct gf_group_filter *a,
                                         const struct gf_group_filter *b)
{
    uint64_t both = 0;

    for (uint32_t i = 0; i < GF_GROUP_FILTER_WORDS; i++)
        both |= a->words[i] & b->words[i];
    return both != 0;
}

static inline struct gf_group_filter gf_group_filter_of(uint16_t group)
{
    struct gf_group_filter filter = {0};

    gf_group_filter_add(&filter, group);
    return filter;
}
