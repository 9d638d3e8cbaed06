/* The most frequent items of a stream, by HeavyKeeper (Gong et al., 2018).
 *
 * A cell of the grid counts one fingerprint. Each other item that meets the cell lowers its count
 * with the probability decay^count, and takes the cell at 0. An item's estimate is its highest
 * count. The entries are a min-heap of the k items with the highest estimates.
 */
#pragma once

#include "modules/sketches/grid.h"

#define GF_TOP_K_MAX 1000000
#define GF_TOP_K_ITEM_SIZE_MAX (1u << 20)
#define GF_TOP_K_CELL_SIZE 8 /* a fingerprint in the high half, and a count */

struct gf_top_item {
    uint32_t size;
    char data[];
};

struct gf_top_entry {
    struct gf_top_item *item; /* owned; NULL while the count is 0 */
    uint32_t count;
    uint32_t print;
};

struct gf_top_k {
    struct gf_sketch sketch; /* its entries_count is k */
    struct gf_grid grid;
    double decay;
    struct gf_top_entry *heap; /* owned */
    uint64_t items_size;       /* bytes of its items */
};

/* An item on its way. */
struct gf_top_probe {
    struct gf_bytes item;
    uint64_t hash; /* gf_sketch_hash_of */
    struct gf_pace *pace;
};

extern const struct gf_sketch_kind gf_top_k_kind;

/* gf_top_k_create - NULL: no memory. It may pause. */
struct gf_top_k *gf_top_k_create(uint32_t k, struct gf_grid grid, double decay,
                                 struct gf_pace *pace);

/* gf_top_k_count - the estimate. */
uint32_t gf_top_k_count(const struct gf_top_k *top, const struct gf_top_probe *probe);

bool gf_top_k_has(const struct gf_top_k *top, const struct gf_top_probe *probe);

/* gf_top_k_raise - counts an item in the grid, where a cell for each row must be reserved. Returns
 * its estimate. */
uint32_t gf_top_k_raise(struct gf_top_k *top, const struct gf_top_probe *probe, uint32_t increment,
                        uint64_t seed);

/* gf_top_k_offer - lets the heap know of an estimate. False: no memory for the item.
 *
 * ret_expelled  the item that has made room, or NULL; the caller frees it
 */
bool gf_top_k_offer(struct gf_top_k *top, const struct gf_top_probe *probe, uint32_t count,
                    struct gf_top_item **ret_expelled);

static inline struct gf_bytes gf_top_item_bytes(const struct gf_top_item *item)
{
    return item ? (struct gf_bytes){item->data, item->size} : GF_BYTES("");
}
