/* The keys that a hold has, by hash: a table with open addressing that only grows. */
#pragma once

#include <stdint.h>

struct gf_touched_key {
    uint64_t hash;
    uint64_t since_ms; /* when it was got, unless it has caught up (late_keys.h); 0: a free slot */
    uint32_t declared_by; /* the number of the last run that had it in KEYS */
};

/* Zeroed: empty. */
struct gf_touched {
    struct gf_touched_key *slots; /* owned */
    uint32_t capacity;            /* 0, or a power of two */
    uint32_t count;
};

/* gf_touched_find - or NULL. Valid until the next add. */
struct gf_touched_key *gf_touched_find(const struct gf_touched *touched, uint64_t hash);

/* gf_touched_add - does nothing if the key is there. */
void gf_touched_add(struct gf_touched *touched, uint64_t hash, uint64_t since_ms);

void gf_touched_clear(struct gf_touched *touched);
void gf_touched_deinit(struct gf_touched *touched);
