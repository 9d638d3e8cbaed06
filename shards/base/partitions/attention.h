/* Reasons for a request to leave the fast path.
 *
 * The fast path tests all bits at once. So a feature that is off costs a command nothing.
 */
#pragma once

#include "modules/row.h"

/* Bits of gf_conn.attention and gf_worker.attention. */
enum gf_attention {
    GF_ATTENTION_AUTH = 1u << 0,       /* conn: not authenticated yet                     */
    GF_ATTENTION_REPLY = 1u << 1,      /* conn: CLIENT REPLY OFF or SKIP                  */
    GF_ATTENTION_MONITOR = 1u << 2,    /* worker: somebody monitors, or did in this tick  */
    GF_ATTENTION_PAUSE = 1u << 3,      /* worker: CLIENT PAUSE is on                      */
    GF_ATTENTION_TIMING = 1u << 4,     /* worker: every command is timed on its own       */
    GF_ATTENTION_MEMORY = 1u << 5,     /* worker: far over maxmemory: writes wait         */
    GF_ATTENTION_MONITORING = 1u << 6, /* conn: it is a monitor                           */
    GF_ATTENTION_NO_TOUCH = 1u << 7,   /* conn: CLIENT NO-TOUCH                           */
    GF_ATTENTION_MULTI = 1u << 8,      /* conn: between MULTI and EXEC                    */
    GF_ATTENTION_SUBSCRIBED = 1u << 9, /* conn: subscribed to something                   */
    GF_ATTENTION_TRACKING = 1u << 10,  /* conn: caches what it reads                      */
    GF_ATTENTION_LOADING = 1u << 11,   /* worker: a core may still read its log           */
    GF_ATTENTION_DISK = 1u << 12,      /* worker: the disk is full, or far behind          */
    GF_ATTENTION_SCRIPTS = 1u << 13,   /* conn: it has scripts under way                  */
    GF_ATTENTION_GATE = 1u << 14,      /* worker: it does not lead; conn: it is passed on */
    GF_ATTENTION_REBUILD = 1u << 15,   /* worker: some core rebuilds its data (apply.h) */
    GF_ATTENTION_VERSION = 1u << 16,   /* worker: some commands are held back (release.h) */
    GF_ATTENTION_SENTINEL = 1u << 17,  /* conn: it came in on sentinel-port */
    GF_ATTENTION_LARGE = 1u << 18,     /* conn: a large request arrives under a cap on memory */
    GF_ATTENTION_ROUTE = 1u << 19,     /* conn: routing/ must see its next request */
    GF_ATTENTION_USER = 1u << 20,      /* conn: its user may not do everything */
    GF_ATTENTION_LIBRARIES = 1u << 21, /* worker: an EXEC has changed them, and may not count yet */
    GF_ATTENTION_BACKLOG = 1u << 22,   /* worker: an index may hold back its writers */
    GF_ATTENTION_HINTS = 1u << 23,     /* worker: some destination's hints are at their limit */
    GF_ATTENTION_USAGE = 1u << 24,     /* worker: it counts what keys or slots cost (usage.h) */
    GF_ATTENTION_SOURCE = 1u << 27,    /* worker: REPLICAOF is on; conn: it writes for the source */
    GF_ATTENTION_IMPORT = 1u << 28,    /* worker: import-mode is on */
};

/* gf_admit_may_skip - a client's request calls for no check.
 *
 * attention  of the worker and the connection together
 * command    the row of its first word; or NULL
 */
static inline bool gf_admit_may_skip(uint32_t attention, const struct gf_command *command,
                                     uint32_t words_count)
{
    return command && attention == 0 && gf_command_arity_ok(command, words_count) &&
           !(command->flags & (GF_HOME | GF_DISABLED | GF_ALL_KEYS)) &&
           command->subcommands_count == 0;
}
