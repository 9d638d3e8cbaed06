/* What a command with several keys does to each of them, noted while it runs or pauses.
 *
 *   GF_EXEC_DID       "LPOP" "l" "1"     gf_deeds_say      this is about the next change
 *   gf_exec_changed   l                  gf_deeds_change   so it is what was done to `l`
 *   gf_exec_changed   m                  gf_deeds_change   nobody has said what was done to `m`
 *
 * Either each change was said, and whoever runs their words one after the other has the same data;
 * or only values tell what the keys are now, of those as well of which it was said: a value holds
 * the changes before it and those behind it, and nothing may be done twice.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"

/* All zero: none. */
struct gf_deeds {
    struct gf_buf notes; /* struct note and its texts, one by one; owned */
    bool said;           /* the last note says what the next change is   */
    bool unsaid;         /* there is a change of which nobody said it    */
};

/* One change. */
struct gf_deed {
    struct gf_bytes key;
    uint32_t db;
    uint32_t words_count; /* 0: only the key's value tells */
    const char *words;    /* for gf_deed_word              */
};

/* gf_deeds_say - words that are about the next change; if none comes, they are forgotten. */
void gf_deeds_say(struct gf_deeds *deeds, const struct gf_bytes *words, uint32_t count);
void gf_deeds_change(struct gf_deeds *deeds, uint32_t db, struct gf_bytes key);

/* gf_deeds_next - the changes in their order.
 *
 * place      0 for the first
 * Returns    false: there are no more. The deed's views are good until something is noted
 */
bool gf_deeds_next(const struct gf_deeds *deeds, size_t *place, struct gf_deed *ret_deed);
/* gf_deed_word - its next word; called words_count times. */
struct gf_bytes gf_deed_word(struct gf_deed *deed);

/* gf_deeds_clear - forget all; nothing is held any more. */
void gf_deeds_clear(struct gf_deeds *deeds);
