/* Lets values go out of what is locked, in the middle of an entry of the log or of a script.
 *
 * Such keys are locked or hidden, and a paused command may point to their values. But one entry or
 * script can use more than fits into memory. So between two steps, it offers what it has.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"

struct gf_partition;
struct gf_worker;

/* What is offered is any of the three. */
struct gf_cold_offer {
    struct gf_link link; /* gf_cold.offers */
    /* Served, followed, or a second one of a served partition; or NULL. */
    struct gf_partition *partition;
    bool has_all; /* all served ones, which the owner has locked */
    /* Single keys that the owner has locked, and shares with nobody; or NULL. */
    bool (*has_key)(const struct gf_cold_offer *offer, uint64_t hash);
    uint64_t guests_end; /* gf_cold.guests_in when it was opened */
};

/* gf_cold_offer_open - until gf_cold_offer_close, the offered objects may move. */
void gf_cold_offer_open(struct gf_worker *worker, struct gf_cold_offer *offer);
void gf_cold_offer_close(struct gf_cold_offer *offer);

/* gf_cold_offer_step - lets some values go. true: it should stay open for GF_COLD_LOOK_NS more. */
bool gf_cold_offer_step(struct gf_worker *worker, const struct gf_cold_offer *offer);

/* gf_cold_search_again - many keys have become free. While they were locked, the search for values
 * may have given up until the next tick, and writes would be refused meanwhile. */
void gf_cold_search_again(struct gf_worker *worker);

/* gf_cold_is_held_up - the search has met locked values, and writes may wait for them (spill.c). */
bool gf_cold_is_held_up(const struct gf_worker *worker);
