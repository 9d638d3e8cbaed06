/* Intents: the keys of open transactions, as all cores see them.
 *
 * A transaction is *open* if it may still ask for more keys, as a script may. No row may wait for
 * one. The other rows of its command, and the rest of its pipeline, would run meanwhile, and the
 * script could then see those without the first.
 *
 * So an open transaction announces each key before it asks for it, and gets the key only when that
 * core has run all sets that were numbered until then. A set is compared with the intents after it
 * has got its number. Each side writes first and then reads, so one of them sees the other.
 *
 * The table is a counting Bloom filter. A key that it names by mistake only takes a slower way.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/core.h"

#define GF_INTENT_SLOTS 32768u

/* Of the node. Zeroed: there are none. */
struct gf_intents {
    char apart[GF_CACHE_LINE];       /* every set reads the next field */
    _Atomic uint32_t owners_count;   /* transactions that have announced anything */
    _Atomic uint32_t all_count;      /* ... all keys */
    _Atomic uint32_t starving_count; /* cores on which an unplaced claim has waited long (lock.h) */
    char apart_too[GF_CACHE_LINE];
    _Atomic uint32_t slots[GF_INTENT_SLOTS];
};

/* What one transaction has announced. Zeroed: nothing. */
struct gf_intent_list {
    struct gf_buf hashes; /* uint64_t */
    bool has_all;
};

void gf_intents_add(struct gf_intents *intents, struct gf_intent_list *list, uint64_t hash);
void gf_intents_add_all(struct gf_intents *intents, struct gf_intent_list *list);

/* gf_intents_withdraw - all of it. gf_intent_list_deinit - afterwards. */
void gf_intents_withdraw(struct gf_intents *intents, struct gf_intent_list *list);
void gf_intent_list_deinit(struct gf_intent_list *list);

static inline bool gf_intents_exist(const struct gf_intents *intents)
{
    return atomic_load(&intents->owners_count) > 0;
}

/* gf_intents_meet - one of these keys may be announced. Without `hashes`: any key. */
bool gf_intents_meet(const struct gf_intents *intents, const uint64_t *hashes, uint32_t count);
