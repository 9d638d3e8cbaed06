/* What a command sees while it runs, and what it can say: `struct gf_exec`, and nothing else.
 *
 * It cannot reach anything that is not in here: no clock, no random, no file, no socket, no other
 * core. So every replica that runs the same words computes the same.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/pace.h"
#include "core/random.h"
#include "modules/keyspace/event_class.h"
#include "protocol/args.h"
#include "protocol/reply.h"

struct gf_keyspace;
struct gf_exec;
struct gf_located;
struct gf_scan_trip;
struct gf_strict;

/* Who listens. Made by whoever runs the command; never NULL in an exec. */
struct gf_events {
    uint32_t wanted; /* enum gf_event_class; 0: nobody listens to anything */
    /* Called by gf_exec_emit while the command runs, after the change; must not touch the keyspace.
     * name NULL: the key changed and no event is called after it. */
    void (*emit)(struct gf_events *events, struct gf_exec *x, uint32_t classes, const char *name,
                 uint32_t db, struct gf_bytes key);
    /* Called by GF_EXEC_DID; copies what it keeps. NULL: nobody wants to know. */
    void (*did)(struct gf_events *events, struct gf_exec *x, const struct gf_bytes *words,
                uint32_t count);
};

/* A command that found nothing and may wait for its keys: BLPOP, XREAD with BLOCK. It is run again,
 * in its turn, when one has changed; that of a loaded module also when its time is over. */
struct gf_wait {
    bool over;           /* in: the time is over, answer what there is to say then           */
    bool waits;          /* out: it waits, and has answered nothing                          */
    bool again;          /* in: it has waited before                                         */
    uint32_t retry_ms;   /* out: run it again after this time, even without a change; or 0   */
    uint64_t timeout_ms; /* out: since it was first run; 0 = for ever                        */
    /* out: words for the runs to come, when they are others than now (XREAD's $ becomes an id);
     * NULL = the same. One block of gf_alloc(GF_MEMORY_OTHER), texts that the command made in it;
     * the other texts are the request's. Whoever made the wait copies what it keeps when `run` has
     * returned, and frees the block. */
    const struct gf_bytes *words;
    uint32_t words_count;
};

/* Where a command finds the keyspaces of its keys: one partition's for most, or several's. */
struct gf_space {
    /* The keyspace of `db` that holds `key`; its partition is owned by this core. Never NULL. */
    struct gf_keyspace *(*find)(struct gf_space *space, uint32_t db, struct gf_bytes key);
    /* The index-th keyspace of `db` that the command was given, or NULL; empty ones may lack. */
    struct gf_keyspace *(*at)(struct gf_space *space, uint32_t db, uint32_t index);
    uint32_t databases; /* 0 .. databases - 1 */
    /* The place of the index-th keyspace's partition in a scan, ascending; one left out was not
     * given. A GF_CURSOR command is given its cursor's partition even when that is empty. */
    uint32_t (*partition_at)(struct gf_space *space, uint32_t index);
    /* The first place from `place` on that the client may see; `partitions`: there is none. */
    uint32_t (*walk)(struct gf_space *space, uint32_t place);
    /* In every partition given: an empty keyspace takes the place of `db`'s; or those of `a` and
     * `b` change places. Keyspace pointers from before are then of no use. */
    void (*clear)(struct gf_space *space, uint32_t db);
    void (*swap)(struct gf_space *space, uint32_t a, uint32_t b);
    uint32_t partitions; /* of the node, given to the command or not: 0 .. partitions - 1 */
    /* The largest value that a few words may make; 0 = any. It is 0 on replay, because a command
     * that it refuses has changed nothing. */
    uint32_t value_mib_max;
};

/* Everything a command may see. */
struct gf_exec {
    struct gf_keyspace *keyspace; /* of the first key in the selected database; NULL without keys */
    struct gf_args *args;         /* the request; read it front to back */
    struct gf_reply *reply;       /* where the answer goes (discarded on replay) */
    uint64_t now_ms;              /* the clock when it ran first; never runs backwards */
    uint64_t seed;                /* the only source of randomness; 0 for who writes without
                                   * GF_SEEDED in his row */
    uint64_t key_hash;            /* gf_keyspace_hash of the first key; valid with `keyspace` */
    uint32_t db;                  /* selected database */
    bool is_located;              /* the union below is `located` */
    struct gf_space *space;       /* the other keys */
    const struct gf_command *command;   /* the row being run */
    const struct gf_limits *limits;     /* options that commands obey */
    const struct gf_registry *registry; /* every command's row, for COMMAND */
    struct gf_lookups *lookups;         /* counts what is found and what is not; or NULL */
    union {
        struct gf_scan_trip *trip;        /* SCAN over several cores (arguments/scan.h); or NULL */
        struct gf_strict *strict;         /* a strict command (strict.h) */
        const struct gf_located *located; /* each of its keys (key_batch.h) */
    };
    struct gf_events *events; /* who listens to changes */
    struct gf_wait *wait;     /* a blocking command may wait; NULL: it may not (EXEC) */
    struct gf_pace pace;      /* zero: it runs in one go */
    uint32_t at_once;         /* more elements than these are many: gf_exec_is_long */
    bool may_postpone;        /* ... and then it can be run again, so that it can pause */
    bool postponed;           /* set: it has to be */
    bool changed;             /* set by gf_exec_changed */
    bool in_script;           /* may change its answer, but never its effect */
};

/* Options that commands obey, the same on every replica. */
struct gf_limits {
    uint64_t bulk_size_max; /* proto-max-bulk-len: strings grow no longer than this */
    /* modules/options.def: up to where collections are one packed block. */
    uint64_t hash_max_listpack_entries;
    uint64_t hash_max_listpack_value; /* bytes */
    int64_t list_max_listpack_size;   /* elements; -1 … -5: 4, 8, 16, 32, 64 KiB */
    uint64_t set_max_intset_entries;
    uint64_t set_max_listpack_entries;
    uint64_t set_max_listpack_value; /* bytes */
    uint64_t zset_max_listpack_entries;
    uint64_t zset_max_listpack_value; /* bytes */
    uint64_t hll_sparse_max_bytes;
    uint64_t stream_node_max_bytes;
    uint64_t stream_node_max_entries;
    /* The rest is 0 while an older release must be able to apply the log. */
    uint64_t stream_idmp_duration; /* seconds */
    uint64_t stream_idmp_maxsize;
    uint64_t stream_counts_trimmed; /* 1: a group's entries-read is as in Redis 8, not 7.0 */
};

/* gf_exec_has_room - a value of `size` bytes would not by itself be more than maxmemory. */
static inline bool gf_exec_has_room(const struct gf_exec *x, uint64_t size)
{
    return x->space->value_mib_max == 0 || size <= (uint64_t)x->space->value_mib_max << 20;
}

/* gf_exec_keyspace - the keyspace of any key of the command, in the selected database. */
static inline struct gf_keyspace *gf_exec_keyspace(struct gf_exec *x, struct gf_bytes key)
{
    return x->space->find(x->space, x->db, key);
}

/* gf_exec_emit - the slow half of the two below: tells x->events what it wants to hear of. A change
 * that made its key is preceded by "new", and by "expired" if an expired one was still there. */
void gf_exec_emit(struct gf_exec *x, uint32_t classes, const char *name, uint32_t db,
                  struct gf_bytes key);

/* gf_exec_changed - a key is not what it was (new, other, or gone): every command says so, once per
 * change, after it. Whoever waits for the key, watches it, or keeps a copy of it learns of it here.
 * That a key is new is found out here; no command needs to say so.
 *
 * classes    enum gf_event_class of the event, as Redis has it
 * name       of the event ("lpush", "del"); NULL = none
 */
static inline void gf_exec_changed(struct gf_exec *x, uint32_t db, struct gf_bytes key,
                                   uint32_t classes, const char *name)
{
    const uint32_t implied = GF_EVENT_CHANGED | GF_EVENT_NEW | GF_EVENT_EXPIRED | GF_EVENT_STAMP;

    x->changed = true;
    if (__builtin_expect((x->events->wanted & (classes | implied)) != 0, 0))
        gf_exec_emit(x, classes | GF_EVENT_CHANGED, name, db, key);
}

/* GF_EXEC_DID - what the change is that this command tells next (gf_exec_changed), in the words of
 * a command that has this key alone: of "BLPOP k l 0" it is "LPOP l 1". A command with several keys
 * says so where it changes a little of what may be large: otherwise the whole value goes to the log
 * of the key. It must be exact: who runs the words on what the key held before, at the same now_ms
 * and limits, has what it holds afterwards, to its form and the order in which it iterates.
 *
 * x, words    the words are looked at only if somebody wants to know; they are not kept
 */
#define GF_EXEC_DID(x, ...)                                                                        \
    do {                                                                                           \
        if (__builtin_expect((x)->events->did != NULL, 0)) {                                       \
            const struct gf_bytes did_words[] = {__VA_ARGS__};                                     \
            (x)->events->did((x)->events, (x), did_words,                                          \
                             (uint32_t)(sizeof(did_words) / sizeof(did_words[0])));                \
        }                                                                                          \
    } while (0)

/* gf_exec_event - something happened that did not change the key: "keymiss", or a second event of
 * one change. */
static inline void gf_exec_event(struct gf_exec *x, uint32_t db, struct gf_bytes key,
                                 uint32_t classes, const char *name)
{
    if (__builtin_expect((x->events->wanted & classes) != 0, 0))
        gf_exec_emit(x, classes, name, db, key);
}

/* gf_exec_wait - a GF_BLOCKING command found nothing: may it wait for its keys?
 *
 * timeout_ms 0 = for ever
 * Returns    true: it waits; return without an answer. false: answer that there is nothing.
 */
static inline bool gf_exec_wait(struct gf_exec *x, uint64_t timeout_ms)
{
    if (!x->wait || x->wait->over)
        return false;
    x->wait->waits = true;
    x->wait->timeout_ms = timeout_ms;
    return true;
}

/* gf_exec_pause - `count` elements are done: may others run now? A GF_SLICED command asks so in
 * every loop that can be long, at least every few hundred elements. While it pauses, commands on
 * other keys run, and it finds its own as it left them:
 *
 *   stays     its keys, their values and objects, and pointers to them; its arguments; its reply;
 *             keyspaces; now_ms
 *   may not   be half done: that a key is there, or is not. Others look at that meanwhile; so it is
 *             made, or goes, and that is told (gf_exec_changed), in one step; and no value is empty
 */
static inline void gf_exec_pause(struct gf_exec *x, uint32_t count)
{
    gf_pace_step(&x->pace, count);
}

/* gf_exec_postpone - the slow half of gf_exec_is_long. */
bool gf_exec_postpone(struct gf_exec *x);

/* gf_exec_is_long - a GF_SLICED command with one key (or GF_POSTPONES) knows that it is about to go
 * through `count` elements, and has neither changed nor answered anything yet: is it to be run
 * again, as one that can pause?
 *
 * Returns    true: return without an answer. false: go on.
 */
static inline bool gf_exec_is_long(struct gf_exec *x, uint64_t count)
{
    return __builtin_expect(count > x->at_once, 0) && gf_exec_postpone(x);
}
