/* A command that calls others, like a script in C. So it reaches keys that it does not name,
 * on any core and node: keys that a value refers to, or that a search of all keys finds.
 *
 * The row has GF_CALLS in its `more_flags`. Its `run` then gets a gf_exec without keyspaces, for
 * which gf_calls_of is not NULL. It reads, calls, and answers. The log has only the calls.
 *
 *     names keys    Its calls are one transaction. It must call a read of each other key before its
 *                   first write: until then it can begin again, so it cannot deadlock.
 *     names none    It is a query, and only reads. Each call is a transaction of its own, so no key
 *                   is locked for long. In MULTI or a script, the calls are part of that.
 *
 * A call of a GF_ALL_KEYS command reaches all cores and nodes. A call of a command with a `merge`
 * runs where its keys are. The user's rights are not checked for calls: see `may_read`.
 */
#pragma once

#include "core/list.h"
#include "modules/module.h"

/* More bits of gf_command.more_flags. */
enum gf_calls_flag {
    /* With find_key_flags, only for requests of which that says GF_KEY_INCOMPLETE. */
    GF_CALLS = 1u << 8,
    /* With GF_CALLS, for built-in types: only if one of its keys may have links (keyspace/links.h).
     * Otherwise it runs like any command, at the same cost. */
    GF_CALLS_IF_LINKED = 1u << 9,
    /* With GF_DISABLED: only calls and the log use it. Clients do not see it. */
    GF_INTERNAL = 1u << 10,
};

struct gf_calls {
    struct gf_exec exec; /* with `args`, `reply`, `command`, `now_ms`, `db` and `pace` */
    /* Runs a command that has keys, in the same database. It makes no calls of its own. Returns its
     * reply in RESP2, valid until the next call. That is empty once the transaction has failed. */
    struct gf_bytes (*call)(struct gf_calls *calls, const struct gf_bytes *words, uint32_t count);
    /* Runs the request itself like any command, with keyspaces. That answers it. */
    void (*run_plain)(struct gf_calls *calls);
    /* The user may see this key and its value. */
    bool (*may_read)(struct gf_calls *calls, struct gf_bytes key);
};

/* gf_calls_of - NULL: the command runs on its keys, and can call nothing. */
static inline struct gf_calls *gf_calls_of(struct gf_exec *x)
{
    return x->space ? NULL : gf_container(x, struct gf_calls, exec);
}

/* gf_calls_check - returns false for the reply of a failed call, and answers its error. */
bool gf_calls_check(struct gf_calls *calls, struct gf_bytes reply);

/* gf_calls_next - takes the next bulk string off a reply that is one, or an array of them. false:
 * there is none. */
bool gf_calls_next(struct gf_bytes *rest, struct gf_bytes *ret_string);

/* ---- the server's side ----------------------------------------------------------------------- */

/* gf_calls_row - the row that runs these words; NULL if `caller` cannot call it so. */
const struct gf_command *gf_calls_row(const struct gf_registry *registry,
                                      const struct gf_command *caller, const struct gf_bytes *words,
                                      uint32_t count);

/* gf_command_may_call - by its words alone. */
static inline bool gf_command_may_call(const struct gf_command *row, const struct gf_bytes *words,
                                       uint32_t count)
{
    return (row->more_flags & GF_CALLS) &&
           (!row->find_key_flags || (row->find_key_flags(words, count) & GF_KEY_INCOMPLETE));
}
