/* The keys that a hold has, by hash: a table with open addressing that only grows. */
#pragma once

#include <stdint.h>

struct gf_touched_key {
    uint64_t hash;
    /* The time at which commands see this key; 0: the slot is free. It stands still, so that no key
     * expires between two commands of a script. It differs from key to key, because others went on
     * using a key until the hold got it, and the log must not go back in time for that key. */
    uint64_t now_ms;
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
void gf_touched_add(struct gf_touched *touched, uint64_t hash, uint64_t now_ms);

void gf_touched_clear(struct gf_touched *touched);
void gf_touched_deinit(struct gf_touched *touched);
