/* A command that cannot run at once and is no plain row, or a row that has to wait: from its words
 * to its reply.
 *
 *                 +------- its keys are free -----+
 *                 |                               v
 *   QUEUED -> ARRIVED -----> WAITING ----------> DONE -> (released)
 *   home      owner          owner, behind        home
 *                            a lock
 *
 *   QUEUED  -> ARRIVED  [gf_request_arrive]     on the owner; another core gets it with a set
 *   ARRIVED -> WAITING  [gf_request_arrive]     another command has locked its partition, or key
 *   ARRIVED -> DONE     [gf_request_run]        it goes back; the home core takes the reply
 *   WAITING -> DONE     [request_granted]       the same
 *   ... -> DONE         [gf_request_ran]        the same, after it has paused (jobs/row_job.h)
 *
 * Home core: the core that holds the connection. It acquires the request from its pool, copies the
 * words into it, and is the only one that releases it. Owner core: the core that owns the
 * partitions; it borrows the request from QUEUED to DONE, and during that time the home core
 * touches nothing but `link`, `conn` and `answered`.
 *
 * A command that can run at once on its home core, with no reply before it outstanding, never
 * becomes a request.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/buf.h"
#include "core/driver.h"
#include "core/mesh.h"
#include "modules/arguments/scan.h"
#include "modules/strict.h"
#include "modules/trait.h"
#include "shards/base/partitions/caller.h"
#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/requests/request_pool.h"
#include "shards/execution/requests/row.h"
#include "shards/storage/log/durable.h"

struct gf_conn;
struct gf_request;
struct gf_waiter;
struct gf_worker;

#define GF_REQUEST_INSIDE 304  /* words and their bytes, kept inside: all of most commands */
#define GF_REQUEST_LARGE 16384 /* bytes of words that memory is made for before they are copied */
#define GF_REQUEST_REPLY 168   /* bytes of reply kept inside */

enum gf_request_state {
    GF_REQUEST_IDLE,
    GF_REQUEST_QUEUED,
    GF_REQUEST_ARRIVED,
    GF_REQUEST_WAITING,
    GF_REQUEST_DONE,
};

/* Work that a request does instead of running its command: EXEC, or a job. It names no keys. */
struct gf_errand {
    /* On the owner. Returns false when it is not done: then it calls gf_request_ran later. */
    bool (*run)(struct gf_worker *worker, struct gf_request *request);
    /* At home, in the end; answered or not. The request is gone. */
    void (*done)(struct gf_worker *worker, struct gf_errand *errand);
    bool pipelined; /* it does not hold its connection */
};

/* One SCAN in several stops (batches/scan_relay.h). */
struct gf_scan_relay {
    struct gf_scan_trip scan; /* travels with the request */
    uint32_t stops;           /* finished so far, not counting pauses */
    bool several;             /* an earlier stop has answered */
    struct gf_chain keys;     /* what they found                                     */
    uint64_t found;           /* keys in it                                          */
};

/* The long replies that a core has built for one client in one turn. None has been sent yet. */
struct gf_burst {
    uint64_t client;
    uint64_t turn;
    size_t size;
};

/* The fields are grouped in cache lines by the core that writes them. A small command moves two or
 * three lines to the owner, and two back. The other lines never leave the home core. */
struct gf_request {
    /* Written at home before it goes, and read by the owner. */
    _Alignas(GF_CACHE_LINE) struct gf_message message; /* first                            */
    uint16_t owner;     /* core that runs it                                  */
    uint16_t partition; /* of the first key                                   */
    bool discard;       /* CLIENT REPLY OFF: nobody wants the answer          */
    struct gf_caller caller;
    const struct gf_command *command;
    uint64_t key_hash; /* of the first key                                   */
    uint32_t words_count;
    uint32_t partitions_count;
    struct gf_bytes *words;      /* inside, or in `block`                              */
    const uint16_t *partitions;  /* of all keys: &partition, or partitions_block       */
    const uint64_t *hashes;      /* of the keys in them; NULL: of all keys             */
    struct gf_scan_relay *relay; /* SCAN over several cores (scan_relay.h); owned            */
    _Alignas(GF_CACHE_LINE) struct gf_errand *errand; /* what to do instead; or NULL */
    struct gf_row row;                                /* the owner writes it, too */
    char inside[GF_REQUEST_INSIDE]; /* words, and then their bytes                        */

    /* The home core's alone. */
    struct gf_link link;         /* conn->requests, in order; or the pool              */
    struct gf_conn *conn;        /* NULL once it hung up                               */
    bool answered;               /* back, its reply may be taken                       */
    bool is_in_batch;            /* its owner has made it, and its batch is not answered yet */
    bool is_counted;             /* of a job: an earlier run has counted its hits and misses */
    void *block;                 /* words too big for inside; owned                    */
    void *partitions_block;      /* owned                                              */
    struct gf_request *together; /* the next request of the same circuit */
    uint64_t generation;         /* see request_pool.h */
    uint64_t passed_ns;          /* when it was passed on to other nodes; or 0 */
    uint32_t replies_count;      /* that another node sends for it (routing/forward.c) ... */
    uint8_t repeats_left;        /* ... and how often it may be sent there again */

    /* Written by the owner while it has it, and read at home. */
    _Alignas(GF_CACHE_LINE) enum gf_request_state state;
    bool holds;            /* its claim keeps its keys until it is done          */
    uint64_t duration_ns;  /* when it was timed on its own; 0 otherwise          */
    uint64_t position;     /* the answer waits for this log position */
    struct gf_chain reply; /* first chunk inside, the rest from gf_alloc         */
    /* The first chunk: a struct that ends without a size must not stand inside another. */
    _Alignas(GF_CACHE_LINE) char reply_inside[sizeof(struct gf_chunk) + GF_REQUEST_REPLY];

    /* The owner's alone. */
    struct gf_claim claim;    /* waiting for partitions                             */
    struct gf_waiter *waiter; /* that it stands in for (wait_run.c); or NULL        */
    uint32_t wait_step;       /* ... enum gf_wait_step                              */
    uint32_t wait_index;      /* ... at this key                                    */
    struct gf_settle settle;  /* while its answer waits for the disk                */
};

/* gf_request_reply_chunk - the first chunk of the reply. */
static inline struct gf_chunk *gf_request_reply_chunk(struct gf_request *request)
{
    return (struct gf_chunk *)(void *)request->reply_inside;
}

/* gf_request_prefetch - fetch the cache lines that a small command uses: the first ones,
 * and those from `link` to its reply. */
static inline void gf_request_prefetch(const struct gf_request *request)
{
    for (size_t line = 0; line < 4; line++) {
        __builtin_prefetch((const char *)request + line * GF_CACHE_LINE);
        __builtin_prefetch(request->reply_inside - line * GF_CACHE_LINE);
    }
}

/* gf_request_writes - it may change something: its command, or its errand (EXEC). */
static inline bool gf_request_writes(const struct gf_request *request)
{
    return request->errand != NULL || (request->command->flags & GF_WRITE) != 0;
}

/* gf_request_wait_for - the answer must wait until the disk has the log up to `position`. */
static inline void gf_request_wait_for(struct gf_request *request, uint64_t position)
{
    if (GF_UNLIKELY(position > request->position))
        request->position = position;
}

/* gf_request_passed_duration_ns - of one with `passed_ns`: how long it has waited for other nodes.
 * Never 0, which means "not timed". */
static inline uint64_t gf_request_passed_duration_ns(const struct gf_request *request,
                                                     uint64_t now_ns)
{
    return now_ns - request->passed_ns + 1;
}

/* gf_request_release - back to the pool of its home core. */
void gf_request_release(struct gf_worker *worker, struct gf_request *request);

static inline void gf_scan_relay_end(struct gf_request *request)
{
    if (!request->relay)
        return;
    gf_chain_clear(&request->relay->keys);
    gf_free(GF_MEMORY_OTHER, request->relay);
    request->relay = NULL;
}

static inline bool gf_command_is_exec(const struct gf_command *command)
{
    return command->traits & GF_RUNS_TRANSACTION;
}
