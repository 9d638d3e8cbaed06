/* A built-in command asks the log before it puts a whole value under a key.
 *
 * If the command is GF_SLICED, the log can take a large value in pieces then. Otherwise it may need
 * copies of the whole. This header is not installed: struct gf_events has its released size.
 */
#pragma once

#include "core/list.h"
#include "modules/exec.h"

struct gf_value;

#define GF_EVENTS_STORE (1u << 31) /* in gf_events.wanted: they begin a struct gf_store_events */

struct gf_store_events {
    struct gf_events events;
    bool (*may_store)(struct gf_exec *x, struct gf_bytes key, const struct gf_value *value,
                      bool is_moved);
};

static inline bool gf_store_ask(struct gf_exec *x, struct gf_bytes key,
                                const struct gf_value *value, bool is_moved)
{
    return !(x->events->wanted & GF_EVENTS_STORE) ||
           gf_container(x->events, struct gf_store_events, events)
               ->may_store(x, key, value, is_moved);
}

/* gf_exec_may_store - it may pause. Call it at most once for a key, before any change, and store
 * the value as it is.
 *
 * Returns    false: there is no memory for the log's copies
 */
static inline bool gf_exec_may_store(struct gf_exec *x, struct gf_bytes key,
                                     const struct gf_value *value)
{
    return gf_store_ask(x, key, value, false);
}

/* gf_exec_set_inexact - GF_INEXACT for this run alone: the log gets the values of its keys. Call it
 * before any change, and do not use GF_EXEC_DID. The mark is kept in the seed, so the command must
 * not be GF_SEEDED. One that draws this seed by chance is logged correctly, too. */
static inline void gf_exec_set_inexact(struct gf_exec *x)
{
    x->seed = UINT64_MAX;
}

static inline bool gf_exec_is_inexact(const struct gf_exec *x)
{
    return x->seed == UINT64_MAX;
}

/* gf_exec_may_move - the same for a value that leaves another key. Whoever replays the logs may
 * need it twice for a time. */
static inline bool gf_exec_may_move(struct gf_exec *x, struct gf_bytes key,
                                    const struct gf_value *value)
{
    return gf_store_ask(x, key, value, true);
}
