/* What one search keeps: heaps of hits, and sets of numbers. Both start as zeroes. Without memory
 * they end the budget, and stay as they were. */
#pragma once

#include "modules/vectors/vectors.h"

/* gf_vectors_hits_push - adds to a heap that keeps its nearest `limit` hits, the farthest first. */
void gf_vectors_hits_push(struct gf_vectors_hits *heap, struct gf_vectors_hit hit, uint32_t limit,
                          struct gf_budget *budget);

/* gf_vectors_hits_pop - removes the farthest hit. */
struct gf_vectors_hit gf_vectors_hits_pop(struct gf_vectors_hits *heap);

/* gf_vectors_hits_sort - turns a heap into a list, the nearest first. */
void gf_vectors_hits_sort(struct gf_vectors_hits *heap, struct gf_budget *budget);

/* A set grows without a pause, so its users stop at about this many numbers. */
#define GF_VECTORS_SEEN_MAX 100000u

struct gf_vectors_seen {
    uint32_t *slots; /* a number + 1, or 0 */
    uint32_t capacity;
    uint32_t count;
};

/* gf_vectors_seen_add - returns whether the number was added, and so is new. */
bool gf_vectors_seen_add(struct gf_vectors_seen *seen, uint32_t number, struct gf_budget *budget);

void gf_vectors_seen_deinit(struct gf_vectors_seen *seen, struct gf_budget *budget);
