/* Long work that pauses now and then, so that the core can serve others. */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"

#define GF_PACE_STEP_SIZE 512u /* bytes that take about as long as an element */

/* How far a long command has come towards the moment at which others get their turn. It counts
 * elements down, or whatever takes about as long as one: a look-up, a comparison, so many bytes. */
struct gf_pace {
    uint32_t left; /* elements until `pause` is called */
    /* Lets others run, or not yet, and sets `left` again; returns when it goes on. NULL: never. */
    void (*pause)(struct gf_pace *pace);
};

/* gf_pace_step - `count` elements are done; called in long loops, where nothing is half
 * done. pace NULL: never pauses. */
static inline void gf_pace_step(struct gf_pace *pace, uint32_t count)
{
    if (__builtin_expect(!pace || !pace->pause, 1))
        return;
    if (__builtin_expect(pace->left > count, 1)) {
        pace->left -= count;
        return;
    }
    pace->left = UINT32_MAX;
    pace->pause(pace);
}

/* gf_pace_copy - memcpy of any size, to where nobody else looks yet. */
void gf_pace_copy(struct gf_pace *pace, char *to, struct gf_bytes bytes);
/* gf_pace_append - gf_chain_append, the same. */
void gf_pace_append(struct gf_pace *pace, struct gf_chain *chain, struct gf_bytes bytes);
