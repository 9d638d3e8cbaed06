/* The keys of a core that writes have made large. Among millions of stubs, no search by sampling
 * would find them. A key whose place in the table another one takes is left to sampling. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_cold;
struct gf_object;

#define GF_LARGE_KEYS 256u

struct gf_large_key {
    uint64_t hash;
    uint16_t partition, db;
    bool is_there;
};

struct gf_large_keys {
    struct gf_large_key all[GF_LARGE_KEYS]; /* by hash */
    uint32_t count;
    uint32_t next;     /* to look at */
    bool has_met_lock; /* gf_large_keys_next sets it: one of them is in use */
};

/* gf_large_keys_note - before a write here that brings `size` bytes. `object` may be NULL. */
void gf_large_keys_note(struct gf_cold *cold, struct gf_large_key key,
                        const struct gf_object *object, size_t size);

/* gf_large_keys_next - the next one that is still large, and that no command uses; or NULL. */
struct gf_object *gf_large_keys_next(struct gf_cold *cold, struct gf_large_key *ret_key,
                                     uint32_t *ret_form);
