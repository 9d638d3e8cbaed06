/* The words that an index leaves out. */
#pragma once

#include "core/bytes.h"
#include "modules/budget.h"

#define GF_STOP_WORDS_MAX 1024u

struct gf_stop_words {
    uint16_t sizes[256]; /* by first byte, a bit for each size modulo 16: most words fail here */
    uint32_t count;
    struct gf_bytes words[]; /* folded and ascending; their bytes follow */
};

/* gf_stop_words_create - one block of GF_MEMORY_OTHER; or NULL. `words` NULL: the usual ones. */
struct gf_stop_words *gf_stop_words_create(const struct gf_bytes *words, uint32_t count);
bool gf_stop_words_has(const struct gf_stop_words *list, struct gf_bytes word);
