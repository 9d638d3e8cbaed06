/* The contract between go-fish and its modules: the row that describes a command, and the module
 * that lists such rows. It includes what a command sees (exec.h) and what a type is (type.h). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/exec.h"
#include "modules/keyspace/type.h"

/* Changes with this header, the number of messages, and the sizes of what is passed by address.
 * Modules only read gf_limits, so it may grow at its end. */
#define GF_MODULE_VERSION 6u
#define GF_MODULE_ABI                                                                              \
    (GF_MODULE_VERSION << 24 | (uint32_t)GF_MESSAGES_COUNT << 12 |                                 \
     (uint32_t)(sizeof(struct gf_exec) + offsetof(struct gf_limits, stream_idmp_duration) +        \
                sizeof(struct gf_type) + sizeof(struct gf_command)))

#define GF_COMMAND_FLAGS(X) /* flag, bit, name in COMMAND INFO ("" = not shown) */                 \
    X(GF_WRITE, 0, "write")                                                                        \
    X(GF_READ, 1, "readonly")                                                                      \
    X(GF_GROWS, 2, "denyoom") /* may need memory: refused over maxmemory */                        \
    X(GF_ADMIN, 3, "admin")                                                                        \
    X(GF_PUBSUB, 4, "pubsub")                                                                      \
    X(GF_NOSCRIPT, 5, "noscript")                                                                  \
    X(GF_BLOCKING, 6, "blocking")                                                                  \
    X(GF_LOADING_OK, 7, "loading")                                                                 \
    X(GF_STALE_OK, 8, "stale")                                                                     \
    X(GF_NO_MONITOR, 9, "skip_monitor")                                                            \
    X(GF_NO_SLOWLOG, 10, "skip_slowlog")                                                           \
    X(GF_ASKING, 11, "asking")                                                                     \
    X(GF_FAST, 12, "fast")                                                                         \
    X(GF_NO_AUTH, 13, "no_auth")                                                                   \
    X(GF_MAY_REPLICATE, 14, "") /* CLIENT PAUSE WRITE holds it, though it changes no key */        \
    X(GF_NO_MULTI, 15, "no_multi")                                                                 \
    X(GF_MOVABLE, 16, "movablekeys")                                                               \
    X(GF_ALLOW_BUSY, 17, "allow_busy")                                                             \
    X(GF_NO_TOUCH, 18, "")  /* does not count as an access of its keys */                          \
    X(GF_HOME, 19, "")      /* runs on the home core, with its connection */                       \
    X(GF_DANGEROUS, 20, "") /* ACL category @dangerous */                                          \
    X(GF_ALL_KEYS, 21, "")  /* works on whole databases, every partition */                        \
    X(GF_NO_ASYNC_LOADING, 22, "no_async_loading")                                                 \
    X(GF_CURSOR, 23, "")    /* SCAN: begins where the cursor in word 1 points */                   \
    X(GF_SLICED, 24, "")    /* calls gf_exec_pause: others run in between when its keys are big */ \
    X(GF_POSTPONES, 25, "") /* GF_SLICED, several keys: calls gf_exec_is_long all the same */      \
    X(GF_SEEDED, 26, "")    /* writes what chance decides: x->seed goes to the log */              \
    X(GF_TWO_DATABASES, 27, "") /* MOVE: changes its one key in another database, too */           \
    X(GF_LOOKS_UP, 28, "")      /* writes what it reads of its keys: they are hits or misses */    \
    X(GF_DISABLED, 29, "")      /* disabled or renamed: only the log may use its name */           \
    X(GF_POPS, 30, "")          /* GF_BLOCKING: waits until a key exists, takes from the first */  \
    X(GF_INEXACT, 31, "")       /* uses libm or long double: its result is logged, not its words */

enum gf_command_flag {
#define GF_COMMAND_FLAG(flag, bit, name) flag = 1u << (bit),
    GF_COMMAND_FLAGS(GF_COMMAND_FLAG)
#undef GF_COMMAND_FLAG
};

/* The second word of flags. Since version 6. */
enum gf_more_flag {
    /* A module that is loaded later may bring a command of this name, which then takes its place.
     * Built-in commands with a dot in their name have this flag without saying so. */
    GF_REPLACEABLE = 1u << 0,
    /* Clients hand work to others with it, as with LPUSH: it waits for its pipeline's writes. */
    GF_HANDS_OVER = 1u << 1,
    /* It looks at no old value, so values on disk are not read for it in advance. This does not
     * hold for a call for which find_key_flags says GF_KEY_RW. */
    GF_NEEDS_NO_VALUE = 1u << 2,
    /* Only for the server's own rows: it works on the hints of its key, and makes none. */
    GF_EDITS_HINTS = 1u << 3,
    /* The same: of a long string on disk, it reads for itself what it needs. */
    GF_READS_PART = 1u << 4,
};

/* How the answers of a command's parts become one, when its keys live on several cores. A part is
 * the same command with only the keys (and what follows each: key_step words) of one core. */
enum gf_merge {
    GF_MERGE_NONE,   /* not a sum of parts: the partitions are lent to one core */
    GF_MERGE_SUM,    /* integers: DEL EXISTS TOUCH UNLINK DBSIZE */
    GF_MERGE_OK,     /* every part says OK, or the first error: MSET FLUSHDB FLUSHALL SWAPDB */
    GF_MERGE_KEYS,   /* arrays with one element per key, put back in the order of the keys: MGET */
    GF_MERGE_CONCAT, /* arrays one behind the other: KEYS */
    GF_MERGE_XOR,    /* hex digits of one length, digit by digit: DEBUG DIGEST */
    GF_MERGE_ANY,    /* one of the parts that did not answer null, chosen by seed: RANDOMKEY */
};

/* What a key is used for, as COMMAND INFO's key specifications say it. */
enum gf_key_flag {
    GF_KEY_RO = 1u << 0,
    GF_KEY_RW = 1u << 1,
    GF_KEY_OW = 1u << 2,
    GF_KEY_RM = 1u << 3,
    GF_KEY_ACCESS = 1u << 4,
    GF_KEY_UPDATE = 1u << 5,
    GF_KEY_INSERT = 1u << 6,
    GF_KEY_DELETE = 1u << 7,
    GF_KEY_INCOMPLETE = 1u << 8,
    GF_KEY_VARIABLE = 1u << 9,
    GF_KEY_NOT_KEY = 1u << 10, /* stands where a key does, but is none: a shard channel */
};

/* One key specification (COMMAND DOCS/INFO): begins at a word, or after a keyword; a range or a
 * counted list. Most commands need none: the row's key_first/last/step says the same. */
struct gf_key_spec {
    uint32_t flags;      /* enum gf_key_flag */
    int16_t begin_index; /* first key's word; or 0 and begin_keyword */
    const char *begin_keyword;
    int16_t begin_from; /* where the search for the keyword starts */
    int16_t last;       /* relative to begin; -1 = to the end */
    int16_t step;
    int16_t limit;
    bool counted;      /* the word at begin says how many keys follow it; no range            */
    bool unknown;      /* nothing is known beforehand: keys follow from what a key holds      */
    const char *notes; /* what a client should know of it, or NULL                            */
};

enum gf_arg_type {
    GF_ARG_STRING,
    GF_ARG_INTEGER,
    GF_ARG_DOUBLE,
    GF_ARG_KEY,
    GF_ARG_PATTERN,
    GF_ARG_UNIX_TIME,
    GF_ARG_TOKEN,
    GF_ARG_ONEOF,
    GF_ARG_BLOCK,
};

enum gf_arg_flag {
    GF_ARG_OPTIONAL = 1u << 0,
    GF_ARG_MULTIPLE = 1u << 1,
    GF_ARG_MULTIPLE_TOKEN = 1u << 2,
};

/* One argument, for COMMAND DOCS and the hints of redis-cli. */
struct gf_arg {
    const char *name;
    enum gf_arg_type type;
    uint32_t flags;            /* enum gf_arg_flag */
    const char *token;         /* the word in front of it ("EX"), or NULL */
    const char *since;         /* or NULL */
    const struct gf_arg *args; /* of a ONEOF or BLOCK */
    uint32_t args_count;
};

/* GF_ARGS - the .args and .args_count of a row or an argument. */
#define GF_ARGS(...)                                                                               \
    .args = (const struct gf_arg[]){__VA_ARGS__},                                                  \
    .args_count = sizeof((const struct gf_arg[]){__VA_ARGS__}) / sizeof(struct gf_arg)

/* One change of behaviour, for COMMAND DOCS. */
struct gf_history {
    const char *since;
    const char *what;
};

/* One command: everything go-fish knows about it. */
struct gf_command {
    const char *name; /* upper case; a subcommand's is its own word ("ENCODING") */
    void (*run)(struct gf_exec *x);
    uint32_t flags;    /* enum gf_command_flag */
    int16_t arity;     /* words with the name; negative = at least; of a subcommand: with both */
    int16_t key_first; /* word index of the first key, 0 = no keys */
    int16_t key_last;  /* of the last; negative counts from the end (-1 = last word) */
    int16_t key_step;  /* words from one key to the next */
    int16_t element;   /* word index of an element of the first key's value, for gf_type.prefetch:
                        * HSET's field, say; 0 = none */
    enum gf_merge merge;
    /* Keys that key_first/last/step cannot say (GF_MOVABLE; of a GF_PUBSUB command: none): writes
     * at most `max` word indexes, returns how many there are; 0, too, for a broken command line. */
    uint32_t (*find_keys)(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                          uint32_t max);
    /* Does this request read keys that only data tells (SORT with BY)? It is given every partition
     * then. Its first key must be where key_first says, and is only read. NULL: none does. */
    bool (*finds_more)(const struct gf_bytes *words, uint32_t count);
    uint32_t key_flags; /* enum gf_key_flag of all keys, unless key_specs says more */
    /* key_flags of this request, where they depend on it (GF_KEY_VARIABLE: SET with GET). */
    uint32_t (*find_key_flags)(const struct gf_bytes *words, uint32_t count);
    const struct gf_key_spec *key_specs;
    uint32_t key_specs_count;
    const char *since; /* "2.0.0" */
    const char *group; /* COMMAND DOCS: "string", "generic", "connection", "server", … */
    const char *complexity;
    const char *summary;
    const char *categories; /* ACL categories beyond flags and group: "@a|-@b" (not b) or NULL */
    const char *deprecated_since; /* or NULL */
    const char *replaced_by;      /* with deprecated_since: what to use instead, Markdown */
    const char *tips; /* "request_policy:multi_shard|response_policy:agg_sum", '|' between */
    const struct gf_arg *args;
    uint32_t args_count;
    const struct gf_history *history;
    uint32_t history_count;
    /* Rows whose name is the second word. A row with these and without `run` may be there in
     * several modules: its subcommands are all of theirs, the rest is the first one's. */
    const struct gf_command *subcommands;
    uint16_t subcommands_count;
    uint16_t more_flags; /* enum gf_more_flag; in a released module, the count's upper half: 0 */
    /* For the server's own rows. In a module that is loaded, these bytes are ignored. */
    uint32_t traits;
};

struct gf_observer;
struct gf_piece_type;

/* A module: a type, commands, or both. */
struct gf_module {
    uint32_t abi; /* GF_MODULE_ABI */
    const char *name;
    const struct gf_type *type; /* or NULL */
    const struct gf_command *commands;
    uint32_t commands_count;
    /* How large values of the type go to the log (piece_type.h); NULL: whole. Since version 5, so
     * read it with gf_module_pieces. */
    const struct gf_piece_type *pieces;
    /* Hears of changed keys, also in replay and on followers (observer.h); or NULL. Since version
     * 6, so read it with gf_module_observer. */
    const struct gf_observer *observer;
};
