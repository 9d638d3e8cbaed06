/* What all REV commands do before and after their own work.
 *
 *     read the words --> gf_rev_open --> gf_rev_begin --> change the tree --> gf_rev_changed
 *                        finds the tree  ends due leases                      logs, wakes waiters
 *
 * The end of a lease makes a revision, so it must be in the log before anybody hears of it. That
 * makes every command a write. The log gets effects, not the client's words: a command can end
 * leases and then fail, and a replay cannot block. A new tree is logged as a value.
 */
#pragma once

#include "modules/place.h"
#include "modules/revisions/tree.h"
#include "modules/strict.h"

#define GF_REV_FLAGS (GF_WRITE | GF_INEXACT | GF_SLICED | GF_POSTPONES)
#define GF_REV_ROW                                                                                 \
    .group = "coordination", .since = "8.0.0", .key_first = 1, .key_last = 1, .key_step = 1
#define GF_REV_READS .key_flags = GF_KEY_RO | GF_KEY_ACCESS, .categories = "@read|-@write"
#define GF_REV_WRITES .key_flags = (GF_KEY_RW | GF_KEY_UPDATE)

/* clang-format off */
#define GF_REV_KEY_ARG {.name = "key", .type = GF_ARG_KEY}
#define GF_REV_PATH_ARG {.name = "path", .type = GF_ARG_STRING}
#define GF_REV_OPTION(word, what, kind) \
    {.name = (what), .type = GF_ARG_##kind, .token = (word), .flags = GF_ARG_OPTIONAL}
/* clang-format on */

/* Lease ids start so far above revisions that one is never taken for a token. Both stay exact in a
 * double until the year 2160. */
#define GF_REV_LEASE_OFFSET UINT64_C(3000000000000000)

#define GF_REV_SKIP_MAX ((UINT64_C(1) << 53) - GF_REV_LEASE_OFFSET)

#define GF_REV_UNSET UINT64_MAX /* an option's number, if it was not given */

struct gf_rev_call {
    struct gf_exec *x;
    struct gf_place place;
    struct gf_rev_tree *tree; /* NULL: the key does not exist */
    bool is_new;              /* the log gets the whole tree, as when this command has made it */
};

/* gf_rev_call_of - reads the key. */
static inline struct gf_rev_call gf_rev_call_of(struct gf_exec *x)
{
    return (struct gf_rev_call){.x = x, .place = gf_place_next(x)};
}

static inline struct gf_rev_moment gf_rev_now(const struct gf_rev_call *call)
{
    return (struct gf_rev_moment){call->x->now_ms, &call->x->pace};
}

/* gf_rev_option - reads `word` and a number of at least `min`, if they come next. */
bool gf_rev_option(struct gf_args *args, const char *word, int64_t min, uint64_t *ret_number);

/* gf_rev_entry_steps, gf_rev_walk_steps - what it takes to answer an entry; or the first `count` of
 * a walk, counted only until they make the command a long one. */
uint32_t gf_rev_entry_steps(const struct gf_rev_entry *entry);
uint64_t gf_rev_walk_steps(const struct gf_exec *x, struct gf_rev_walk walk, uint64_t count);

/* gf_rev_find - the path's handle; 0 without it, or without a tree. gf_rev_at - its entry. */
uint32_t gf_rev_find(const struct gf_rev_call *call, struct gf_bytes path);
const struct gf_rev_entry *gf_rev_at(const struct gf_rev_call *call, uint32_t handle);

/* gf_rev_under - the paths with a prefix; none without a tree. */
struct gf_rev_walk gf_rev_under(const struct gf_rev_call *call, struct gf_bytes prefix);

/* gf_rev_matches - whether IFREV holds. `entry` is NULL for an absent path. */
bool gf_rev_matches(const struct gf_rev_entry *entry, uint64_t revision);

/* gf_rev_skip - later revisions are above this one, and later lease ids above its own. If that
 * leaves a gap, the history goes. The tree is no longer rewound. */
void gf_rev_skip(struct gf_rev_call *call, uint64_t revision);

/* gf_rev_mend - a rewound tree skips ahead, as in gf_rev_begin, but no lease ends. */
void gf_rev_mend(struct gf_rev_call *call);

/* When one of the following returns false or NULL, the command returns: it has been answered, or
 * will run again in slices. */

/* gf_rev_open - all words have been read. */
bool gf_rev_open(struct gf_rev_call *call);
/* gf_rev_begin - `steps` is the command's own work. Earlier walks and handles are void. */
bool gf_rev_begin(struct gf_rev_call *call, uint64_t steps);
/* gf_rev_make - creates the tree, if there is none. */
bool gf_rev_make(struct gf_rev_call *call);
/* gf_rev_fits - the tree has room for `size` bytes, in place of `freed_size`. */
bool gf_rev_fits(const struct gf_rev_call *call, uint64_t size, uint64_t freed_size);
struct gf_rev_lease *gf_rev_live_lease(const struct gf_rev_call *call, uint64_t id);

/* gf_rev_store - makes an entry, and gives it to gf_rev_tree_set or gf_rev_tree_enqueue. */
struct gf_rev_draft {
    struct gf_bytes path, value;
    uint64_t lease;
    uint32_t handle;
    bool is_lock;
    bool waits; /* it joins the lock's queue */
};
bool gf_rev_store(struct gf_rev_call *call, const struct gf_rev_draft *draft);

/* gf_rev_changed - the tree has changed, and the log gets the command's words.
 * gf_rev_changed_as - the log gets these words instead.
 *
 * event      the keyspace event's name; NULL: there is none, and no blocked client is woken
 */
void gf_rev_changed(struct gf_rev_call *call, const char *event);
void gf_rev_changed_as(struct gf_rev_call *call, const char *event, const struct gf_bytes *words,
                       uint32_t count);

/* gf_rev_may_wait - `block_ms` is not GF_REV_UNSET, the command may block, and has time left.
 * gf_rev_wait - it then runs again after a change of interest, and when the next lease is due. */
bool gf_rev_may_wait(const struct gf_rev_call *call, uint64_t block_ms);
void gf_rev_wait(const struct gf_rev_call *call, uint64_t block_ms, struct gf_interest interest);
