/* What a command with several keys does to each of them, noted while it runs or pauses.
 *
 *   GF_EXEC_DID       "LPOP" "l" "1"     gf_effects_say      this is about the next change
 *   gf_exec_changed   l                  gf_effects_change   so it is what was done to `l`
 *   gf_exec_changed   m                  gf_effects_change   nobody has said what was done to `m`
 *
 * If the command described every change, the log gets those words. Otherwise it gets the final
 * values of all changed keys. The two are never mixed: a value already includes the described
 * changes, which must not be applied twice.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"

/* All zero: none. */
struct gf_effects {
    struct gf_buf notes; /* struct note and its texts, one by one; owned */
    bool said;           /* the last note says what the next change is   */
    bool unsaid;         /* there is a change of which nobody said it    */
};

/* One change. */
struct gf_effect {
    struct gf_bytes key;
    uint32_t db;
    uint32_t words_count; /* 0: only the key's value tells */
    const char *words;    /* for gf_effect_word              */
};

/* gf_effects_say - words that are about the next change; if none comes, they are forgotten. */
void gf_effects_say(struct gf_effects *effects, const struct gf_bytes *words, uint32_t count);
void gf_effects_change(struct gf_effects *effects, uint32_t db, struct gf_bytes key);

/* gf_effects_next - the changes in their order.
 *
 * place      0 for the first
 * Returns    false: there are no more. The effect's views are good until something is noted
 */
bool gf_effects_next(const struct gf_effects *effects, size_t *place, struct gf_effect *ret_effect);
/* gf_effect_word - its next word; called words_count times. */
struct gf_bytes gf_effect_word(struct gf_effect *effect);

/* gf_effects_clear - forget all; nothing is held any more. */
void gf_effects_clear(struct gf_effects *effects);
