/* What one command wants of one core. lock.h has the rules. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"

/* Why a waiting claim is turned away. */
enum gf_claim_refusal {
    GF_CLAIM_BACK_OFF,      /* its owner must release all its locks, and may then begin again */
    GF_CLAIM_BUSY_SCRIPT,   /* it waits for a script that has run for too long */
    GF_CLAIM_BUSY_FUNCTION, /* the same, for a function */
    GF_CLAIM_DOWN,          /* it waits for a write whose outcome a lost partition has */
};

/* One party that wants partitions of this core. Embedded in its owner; zeroed = idle. */
struct gf_claim {
    struct gf_link link;                     /* the waiting list                               */
    const uint16_t *partitions;              /* ids, borrowed until granted (and released)     */
    const uint64_t *hashes;                  /* of a key in each of them; NULL: of all keys    */
    uint32_t count;                          /* 1 or more                                      */
    bool holds;                              /* take the lock (else: run once when it is free) */
    bool names;                              /* without hashes: only which keys there are      */
    bool changes;                            /* holds, with hashes: names wait for it          */
    bool reads;                              /* with hashes: changes none of these keys; without:
                                                nobody may change any key there                */
    bool takes;                              /* without hashes: of who holds keys there, or
                                                (!holds) waits until nobody has taken them     */
    bool is_first;                           /* of a blocked client: it passes all that wait   */
    bool is_placed;                          /* its set has met no intent; else the lock looks */
    bool due;                                /* waits for taken partitions only; the lock's    */
    uint64_t held_elsewhere;                 /* filter of its owner's locks on other cores     */
    struct gf_lock_wait *wait;               /* while it waits; the lock's */
    void (*granted)(struct gf_claim *claim); /* called once, later, when it had to wait       */
    /* Called instead of `granted`, after the claim was withdrawn. NULL: it is never refused. */
    void (*refused)(struct gf_claim *claim, enum gf_claim_refusal why);
};
