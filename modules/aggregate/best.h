/* The first rows of a stream by some order, in the memory of a work. It holds no other rows. */
#pragma once

#include "modules/aggregate/datum.h"

struct gf_best_key {
    uint32_t column;
    bool descends; /* rows without a value come last in both directions */
};

/* Rows with equal keys are ordered by all their columns, in the direction of the last key. So the
 * result does not depend on the order of arrival. */
struct gf_best_order {
    const struct gf_best_key *keys;
    uint32_t keys_count;
    uint32_t width; /* of a row */
    uint64_t limit; /* rows to keep */
};

struct gf_best_slot {
    struct gf_datum *row;
    size_t capacity; /* bytes at `row`; a row that replaces it uses them again */
};

/* Zeroed: empty. */
struct gf_best {
    struct gf_best_slot *slots; /* a heap with the worst row at its root, until it is sorted */
    uint64_t count;
    uint64_t slots_count; /* that have memory; at least `count` */
};

bool gf_best_precedes(struct gf_work *work, const struct gf_best_order *order,
                      const struct gf_datum *a, const struct gf_datum *b);

/* The rows that follow `after`, up to and with `last`. NULL leaves that side open. */
struct gf_best_range {
    struct gf_best_order order;
    const struct gf_datum *after, *last;
};

/* gf_best_range_has - false also if the work has failed. */
bool gf_best_range_has(struct gf_work *work, const struct gf_best_range *range,
                       const struct gf_datum *row);

/* gf_best_offer - keeps a copy of the row if it is among the first so far. */
void gf_best_offer(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order,
                   const struct gf_datum *row);

/* gf_best_sort - puts the slots in order. Before the next offer, set `count` to 0. */
void gf_best_sort(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order);
