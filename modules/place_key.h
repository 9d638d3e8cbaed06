/* The lookups of place.h for commands that need no value. They may return a stub. */
#pragma once

#include "modules/keyspace/stub.h"
#include "modules/place.h"

static inline struct gf_object *gf_place_find_key(struct gf_exec *x, const struct gf_place *place)
{
    struct gf_object *object =
        gf_keyspace_find_key(place->keyspace, place->hash, place->key, x->now_ms);

    gf_exec_looked_up(x, place->key, object != NULL);
    return object;
}

static inline struct gf_object *gf_place_peek_key(struct gf_exec *x, const struct gf_place *place)
{
    struct gf_object *object =
        gf_keyspace_peek_key(place->keyspace, place->hash, place->key, x->now_ms);

    gf_exec_looked_up(x, place->key, object != NULL);
    return object;
}
