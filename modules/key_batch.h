/* The keys of a command with many of them, a batch at a time.
 *
 * First every bucket of a batch is fetched ahead, then every object, and then the command does its
 * work. So the cache misses of a batch overlap.
 */
#pragma once

#include "modules/place.h"

#define GF_KEY_BATCH_SIZE 16 /* about as many misses as a core has in flight, with room */

/* The next keys of the command line, with their values where it has values. */
struct gf_key_batch {
    struct gf_place places[GF_KEY_BATCH_SIZE];
    struct gf_bytes values[GF_KEY_BATCH_SIZE];
    uint32_t count;
};

/* gf_key_batch_next - false when there are no more keys. */
static inline bool gf_key_batch_next(struct gf_exec *x, bool with_values,
                                     struct gf_key_batch *ret_batch)
{
    struct gf_place *places = ret_batch->places;
    uint32_t count = 0;

    while (count < GF_KEY_BATCH_SIZE && gf_args_left(x->args) > 0) {
        places[count] = gf_place_next(x);
        if (with_values)
            ret_batch->values[count] = gf_args_next(x->args);
        gf_keyspace_prefetch_bucket(places[count].keyspace, places[count].hash);
        count++;
    }
    for (uint32_t i = 0; count > 1 && i < count; i++)
        gf_keyspace_prefetch_object(places[i].keyspace, places[i].hash);
    ret_batch->count = count;
    return count > 0;
}
