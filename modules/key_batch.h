/* The keys of a command with many of them, a batch at a time.
 *
 * First every bucket of a batch is fetched ahead, then every object, and then the command does its
 * work. So the cache misses of a batch overlap. A caller that knows several commands in advance can
 * do that for all of them, and then passes what it has found in gf_exec.located.
 */
#pragma once

#include "modules/place.h"

#define GF_KEY_BATCH_SIZE 16 /* about as many misses as a core has in flight, with room */

/* A key whose bucket and object are prefetched. */
struct gf_located {
    struct gf_keyspace *keyspace;
    uint64_t hash;
};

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
    uint32_t first = (x->args->index - 1) / (with_values ? 2 : 1);
    const struct gf_located *located = x->is_located ? &x->located[first] : NULL;
    struct gf_place *places = ret_batch->places;
    uint32_t count = 0;

    for (; count < GF_KEY_BATCH_SIZE && gf_args_left(x->args) > 0; count++) {
        if (located) {
            places[count] = (struct gf_place){.keyspace = located[count].keyspace,
                                              .key = gf_args_next(x->args),
                                              .hash = located[count].hash};
        } else {
            places[count] = gf_place_next(x);
            gf_keyspace_prefetch_bucket(places[count].keyspace, places[count].hash);
        }
        if (with_values)
            ret_batch->values[count] = gf_args_next(x->args);
    }
    for (uint32_t i = 0; !located && count > 1 && i < count; i++)
        gf_keyspace_prefetch_object(places[i].keyspace, places[i].hash);
    ret_batch->count = count;
    return count > 0;
}
