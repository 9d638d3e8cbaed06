/* A command with several keys that is composed of commands on one key each.
 *
 *                                   .--> on one node: that command's function, in the same gf_exec
 *   ZMOVE --> ZRANGE, ZADD, ZREM --+
 *                                   '--> over nodes: the key's owner, in one transaction
 *
 * Other commands run on copies of their keys when those are on several nodes. A composed one copies
 * no value, and each of its writes is its own GF_EXEC_DID. Its row has GF_COMPOSED, and it uses
 * its keys only through these functions. This header is not installed.
 *
 * A subcall's key is its second word. A function that returns false has answered for the command,
 * or postponed it: return at once.
 */
#pragma once

#include "modules/module.h"

#define GF_COMPOSED (1u << 15) /* in gf_command.more_flags */

/* A number, or a flat array of strings, as RESP2 has them. Zero before its subcall. */
struct gf_subcall_answer {
    int64_t number;
    struct gf_bytes *texts; /* owned; views of `bytes`. The data of a null is NULL */
    uint32_t count;
    struct gf_buf bytes; /* owned */
};

void gf_subcall_answer_deinit(struct gf_subcall_answer *answer);

/* GF_SUBCALL - the `words` and `count` of these functions. */
#define GF_SUBCALL(name, ...)                                                                      \
    (const struct gf_bytes[]){GF_BYTES(name), __VA_ARGS__},                                        \
        (uint32_t)(1 + sizeof((const struct gf_bytes[]){__VA_ARGS__}) / sizeof(struct gf_bytes))

/* gf_subcall_count - a read that answers a number of elements. */
bool gf_subcall_count(struct gf_exec *x, const struct gf_bytes *words, uint32_t count,
                      uint64_t *ret_number);

/* gf_subcall_peek - a short read. */
bool gf_subcall_peek(struct gf_exec *x, const struct gf_bytes *words, uint32_t count,
                     struct gf_subcall_answer *answer);

/* gf_subcall_fetch - a read that may postpone the command, as gf_exec_is_long does. A postponed
 * command cannot wait, so call it only when there is something to take, and before any write. */
bool gf_subcall_fetch(struct gf_exec *x, const struct gf_bytes *words, uint32_t count,
                      struct gf_subcall_answer *answer);

/* gf_subcall_write - on one node nothing undoes a write, so those that can fail must come first. */
bool gf_subcall_write(struct gf_exec *x, const struct gf_bytes *words, uint32_t count);

/* gf_subcall_words - room for a subcall with `count` arguments, which begin at index 2. Free it
 * with gf_free(GF_MEMORY_OTHER). NULL: there is no memory, which is answered. */
struct gf_bytes *gf_subcall_words(struct gf_exec *x, const char *name, struct gf_bytes key,
                                  uint32_t count);

/* gf_subcall_pause - gf_exec_pause for a command that is not sliced, but may be a long subcall. */
static inline void gf_subcall_pause(struct gf_exec *x, uint32_t count)
{
    if (x->command->more_flags & GF_COMPOSED)
        gf_exec_pause(x, count);
}

/* ---- the server's side ----------------------------------------------------------------------- */

#define GF_EVENTS_REMOTE (1u << 30) /* in gf_events.wanted: they begin a struct gf_remote_events */

struct gf_remote_events {
    struct gf_events events;
    /* Returns the reply in RESP2, which is good until the next call. Empty: it has failed, and the
     * server replaces the command's answer. */
    struct gf_bytes (*call)(struct gf_remote_events *events, bool writes,
                            const struct gf_bytes *words, uint32_t count);
};

/* gf_subcall_is_remote - the keys are elsewhere, and x->space is empty. */
static inline bool gf_subcall_is_remote(const struct gf_exec *x)
{
    return (x->events->wanted & GF_EVENTS_REMOTE) != 0;
}
