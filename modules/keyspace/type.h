/* A data type as the keyspace sees it: the functions that free, copy, measure and save a value. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_keyspace;
struct gf_loader;
struct gf_object;
struct gf_pace;
struct gf_saver;
struct gf_value;

/* A value, parts of which have had their time, on its way through gf_type.purge. */
struct gf_purge {
    struct gf_keyspace *keyspace;
    uint64_t hash;            /* of the key */
    struct gf_object *object; /* it may move */
    uint64_t now_ms;
    uint32_t steps; /* buckets of ten elements or so that may be looked at */
    uint64_t count; /* out: how many parts were removed */
    bool more;      /* out: there are more of them */
};

#define GF_PREFETCH_STEPS 3u

/* A data type: how its values live, die, and are measured. A value is either bytes inside its
 * object (strings, packed collections) or a structure behind a pointer. */
struct gf_type {
    const char *name; /* TYPE's answer: "string" */
    uint8_t id;       /* enum gf_type_id; part of every saved value, never reused */
    /* OBJECT ENCODING's answer for an object of this type. */
    const char *(*encoding_name)(const struct gf_object *object);
    /* Structured values only (NULL for types that are bytes): */
    void (*free)(void *value);
    /* Free up to `budget` elements; true when nothing is left (the value itself is freed then). */
    bool (*free_slice)(void *value, uint64_t budget);
    /* NULL when there is no memory. Calls gf_pace_step as it goes along; pace may be NULL. */
    void *(*copy)(const void *value, struct gf_pace *pace);
    /* Bytes held by the value; samples = elements to look at, 0 = all. pace as for `copy`. */
    size_t (*memory)(const void *value, uint64_t samples, struct gf_pace *pace);
    /* Elements to free, for the choice between freeing now and in slices. */
    uint64_t (*length)(const void *value);
    /* Steps 0 .. GF_PREFETCH_STEPS - 1, some time apart, that hide cache misses when an element is
     * known ahead of its use: each is given what the one before returned; NULL: no more of them.
     * Harmless at any time. NULL: nothing is gained. */
    const void *(*prefetch)(const void *value, struct gf_bytes element, uint32_t step,
                            const void *at);
    /* Of an object whose encoding has GF_ENCODING_GOES: has its value ended by itself? Then the key
     * is absent, as if it had expired. Called at every look at the key. NULL: never. */
    bool (*gone)(const struct gf_object *object, uint64_t now_ms);
    /* Goes with `gone`: remove parts whose time has come. What it does is a function of the value,
     * now_ms and steps alone: replicas that do the same stay the same. */
    void (*purge)(struct gf_purge *purge);
    /* A hash that does not depend on how the value is stored; NULL: of its bytes as they are. */
    uint64_t (*digest)(const struct gf_object *object, uint64_t seed);
    /* Every type: write the value so that `load` makes one that holds the same and from then on
     * behaves the same, to the order in which it iterates (modules/keyspace/dump.h). */
    void (*save)(const struct gf_object *object, struct gf_saver *saver);
    /* Make a value as gf_keyspace_take gives it. False when the bytes are not what a save wrote, or
     * there is no memory: any bytes may come, from anybody. */
    bool (*load)(struct gf_loader *loader, struct gf_value *ret_value);
};

/* gf_type_steps - about how much of gf_exec_pause all of an object of this type takes. */
uint64_t gf_type_steps(const struct gf_type *type, const struct gf_object *object);

/* gf_type_copy_steps - the same for a copy, where the size of the elements counts, too. */
uint64_t gf_type_copy_steps(const struct gf_type *type, const struct gf_object *object);

/* gf_type_samples - for gf_type.memory: so many that no single huge element hides in a short value.
 * `value` may be NULL. */
uint64_t gf_type_samples(const struct gf_type *type, const void *value);

/* gf_type_memory - bytes that a key takes with its value; samples and pace as in gf_type.memory. */
size_t gf_type_memory(const struct gf_type *type, const struct gf_object *object, uint64_t samples,
                      struct gf_pace *pace);
