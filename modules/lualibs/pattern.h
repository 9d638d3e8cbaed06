/* A matcher for the patterns of Lua 5.1 that pauses and does not recurse.
 *
 * As in Lua, a pattern ends at its first zero byte. A mistake in a pattern raises an error only
 * when the matcher reaches it.
 */
#pragma once

#include "modules/lualibs/meter.h"

#define GF_MATCHER_INLINE_CHOICES 16

/* An item with a quantifier, which can match another number of bytes if the rest fails. */
struct gf_matcher_choice {
    const char *item;
    const char *quantifier;
    const char *at;       /* where the item's match ends in the current attempt */
    const char *shortest; /* where its shortest match ends */
    int captures_count;   /* these two as they were at the item */
    uint32_t unfinished;
};

struct gf_matcher_span {
    const char *start;
    const char *end; /* NULL in a position capture */
};

struct gf_matcher {
    struct gf_meter meter;
    struct gf_matcher_span subject;
    const char *pattern;
    bool is_anchored;

    struct gf_matcher_span match;
    struct gf_matcher_span captures[LUA_MAXCAPTURES];
    int captures_count;
    uint32_t unfinished; /* one bit for each capture that still lacks its `)` */

    struct gf_matcher_choice *choices; /* `first_choices`, or the userdata in `slot` */
    size_t choices_count;
    size_t choices_capacity;
    int slot;
    struct gf_matcher_choice first_choices[GF_MATCHER_INLINE_CHOICES];
};

/* gf_matcher_init - pushes the matcher's slot. There is no deinit.
 *
 * subject, pattern   Lua strings, which the caller keeps alive
 * may_anchor         a leading `^` is an anchor, not an ordinary byte
 */
void gf_matcher_init(struct gf_matcher *matcher, lua_State *L, struct gf_bytes subject,
                     const char *pattern, bool may_anchor);

/* gf_matcher_find - set `match` to the first match that starts at or after `from`. */
bool gf_matcher_find(struct gf_matcher *matcher, const char *from);

/* gf_matcher_push_capture - `index` counts from 0. If the pattern has no captures, the whole match
 * is the first. */
void gf_matcher_push_capture(struct gf_matcher *matcher, int index);

/* gf_matcher_push_captures - the same for all captures. Returns their number. */
int gf_matcher_push_captures(struct gf_matcher *matcher);
