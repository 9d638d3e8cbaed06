/* The heaviest keys. See top_keys.h. */
#include "shards/base/stats/top_keys.h"

#include <stdlib.h>
#include <string.h>

#define BUCKET_KEYS 8

void gf_top_keys_add(struct gf_top_keys *top, uint64_t hash, struct gf_bytes name, uint64_t weight)
{
    struct gf_top_key *bucket = &top->entries[hash % (GF_TOP_KEYS / BUCKET_KEYS) * BUCKET_KEYS];
    struct gf_top_key *weakest = bucket;

    for (struct gf_top_key *key = bucket; key < bucket + BUCKET_KEYS; key++) {
        if (key->hash == hash && key->weight > 0) {
            key->weight += weight;
            key->credit += weight;
            return;
        }
        if (key->credit < weakest->credit)
            weakest = key;
    }
    if (weakest->credit >= weight) {
        weakest->credit -= weight;
        return;
    }
    weakest->hash = hash;
    weakest->weight = weight;
    weakest->credit = weight - weakest->credit;
    weakest->size = name.size < GF_TOP_NAME_MAX ? (uint32_t)name.size : GF_TOP_NAME_MAX;
    if (name.size > 0)
        memcpy(weakest->name, name.data, weakest->size);
}

static int heavier_first(const void *a, const void *b)
{
    const struct gf_top_key *const *x = a;
    const struct gf_top_key *const *y = b;

    return ((*x)->weight < (*y)->weight) - ((*x)->weight > (*y)->weight);
}

uint32_t gf_top_keys_list(const struct gf_top_keys *top, struct gf_top_key *ret_keys, uint32_t max)
{
    const struct gf_top_key *used[GF_TOP_KEYS];
    uint32_t count = 0;

    for (uint32_t i = 0; i < GF_TOP_KEYS; i++) {
        if (top->entries[i].weight > 0)
            used[count++] = &top->entries[i];
    }
    qsort(used, count, sizeof(struct gf_top_key *), heavier_first);
    if (count > max)
        count = max;
    for (uint32_t i = 0; i < count; i++)
        ret_keys[i] = *used[i];
    return count;
}
