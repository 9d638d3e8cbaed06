/* One run of a command on its partitions. run/execute.h makes it, and log/ records it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/random.h"
#include "modules/module.h"
#include "shards/base/partitions/caller.h"

struct gf_slice;
struct gf_staged_entry;

#define GF_NO_PARTITION UINT32_MAX

/* What one run of a command needs, wherever it runs. */
struct gf_run {
    struct gf_caller caller;
    const struct gf_command *command;
    const struct gf_bytes *words;
    uint32_t words_count;
    uint32_t partition;     /* of the first key; GF_NO_PARTITION without */
    uint64_t key_hash;      /* of the first key; ignored without keys   */
    struct gf_space *space; /* where it finds its keys                  */
    struct gf_reply *reply;
    uint64_t now_ms;           /* of its transaction; 0: the core's. A slice has its own */
    bool in_script;            /* only with a slice */
    bool admitted;             /* of a transaction: memory was checked for               */
    bool part;                 /* of a split command: its coordinator checked memory and counts */
    bool is_probe;             /* it looks ahead or again: no use, hit, miss or error counts */
    bool is_untimed;           /* a part that is not worth two readings of the clock */
    struct gf_worker *visitor; /* that has taken this core, and counts the command; or NULL */
    struct gf_wait *wait;      /* a blocking command may wait; NULL: it may not                 */
    struct gf_scan_trip *trip; /* of SCAN over several cores; NULL otherwise               */
    const struct gf_located *located; /* each of its keys (modules/key_batch.h); or NULL */
    struct gf_staged_entry **staged;  /* takes its changes instead of the logs; or NULL */
    bool own_log;               /* ... all that is there goes to this core's log in the end   */
    uint64_t position;          /* set: of the log, that its answer waits for; 0 = it waits not */
    struct gf_slice *slice;     /* it runs on a fiber and may pause; or NULL                  */
    bool may_postpone;          /* it can be run again, in slices                             */
    bool may_fetch;             /* it is postponed, too, if it needs values from disk */
    bool postponed;             /* in: it has been run, and has asked for slices; set: it asks for
                              * slices, and has neither answered nor changed anything      */
    uint64_t duration_ns;       /* set when it was timed on its own; 0 otherwise                 */
    enum gf_message_id failure; /* set: the error it answered, or GF_MSG_NONE                */
};

/* gf_worker_seed - the next seed for a command on this core. A macro, because the fast path needs
 * it inline and this header cannot see the worker. */
#define gf_worker_seed(worker) gf_random_next(&(worker)->seed)
