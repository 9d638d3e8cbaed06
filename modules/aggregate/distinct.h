/* A set of rows in the memory of a work: the groups of GROUPBY, or the values of a reducer. */
#pragma once

#include "modules/aggregate/best.h"

struct gf_distinct_entry {
    struct gf_distinct_entry *next;     /* in the order of arrival */
    struct gf_distinct_entry *neighbor; /* in the same bucket */
    uint64_t hash;
    union { /* the caller's; zero at first */
        uint64_t count;
        void *state;
    };
    struct gf_datum row[];
};

/* Zeroed: empty. */
struct gf_distinct {
    struct gf_distinct_entry *first;
    struct gf_distinct_entry *last;
    struct gf_distinct_entry **buckets;
    uint64_t buckets_count; /* 0 or a power of two; at least `count` */
    uint64_t count;
};

/* gf_distinct_add - the entry of an equal row, or a new one with a copy. NULL: the work has failed.
 *
 * width      the same in all calls
 */
struct gf_distinct_entry *gf_distinct_add(struct gf_distinct *set, struct gf_work *work,
                                          const struct gf_datum *row, uint32_t width);

/* gf_distinct_sort - links the entries in the order of their rows. None may be added afterwards. */
void gf_distinct_sort(struct gf_distinct *set, struct gf_work *work,
                      const struct gf_best_order *order);
