/* What the rooms below blocking/ need of it: a command serves blocked clients when it ends, and a
 * request may stand in for one (gf_request.waiter). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/list.h"
#include "protocol/messages.h"
#include "shards/base/partitions/events.h"

struct gf_request;
struct gf_wait;
struct gf_worker;

/* What a core is asked to do for a waiter. A step goes to the core of a key, or home. */
enum gf_wait_step {
    GF_WAIT_NOTHING,
    GF_WAIT_LOOK,      /* a pop: take from this key, or line up and go on to the next     */
    GF_WAIT_TURN,      /* a LOOK in line: it comes before all who wait for the key's lock */
    GF_WAIT_CONFIRMED, /* a TURN, after which the lock of a CONFIRM is released */
    GF_WAIT_MARK,      /* wait behind all who want the key's lock; then unmark the line */
    GF_WAIT_AWAIT,     /* wait until this key is not locked; after the last one, RUN      */
    GF_WAIT_RUN,       /* run the command on all keys                                     */
    GF_WAIT_HURRY,     /* the timeout has passed: finish a LOOK that is held up here      */
    GF_WAIT_YIELD,     /* lines of this core that stand still for the waiter go on        */
    GF_WAIT_LEAVE,     /* take the waiter out of this core's lines                        */
    GF_WAIT_BLOCKED,   /* home: it is in all its lines                                    */
    GF_WAIT_WOKEN,     /* home: a scout has its turn                                      */
    GF_WAIT_CONFIRM,   /* home: read the relays again (wait_confirm.h)                     */
    GF_WAIT_ANSWERED,  /* home: the client's request has its reply                        */
    GF_WAIT_RELEASED,  /* home: the ticket that was TAKEN while it became ENDING is free  */
};

struct gf_stand_in_hooks {
    /* As gf_request_run. */
    bool (*run)(struct gf_worker *worker, struct gf_request *request);
    /* In place of a run on all keys: it is DONE, with this answer. */
    void (*refuse)(struct gf_worker *worker, struct gf_request *request, enum gf_message_id error);
    /* It is done, and is released next. */
    void (*ran)(struct gf_worker *worker, struct gf_request *request);
    /* A strict command can have much to do, and then still block. For it, this returns what its run
     * needs, and `ran_in_slices` must follow. Otherwise NULL. */
    struct gf_wait *(*wait_in_slices)(const struct gf_request *request);
    void (*ran_in_slices)(struct gf_worker *worker, struct gf_request *request);
};

/* What a core knows of blocking commands.
 *
 * Invariants (gf_waiters_check walks them):
 *   lines == lines in all partitions of this core, as of their last return from a loan
 */
struct gf_waiting {
    struct gf_event_sink sink;
    struct gf_list ready;     /* gf_wait_line.ready_link, of partitions that are here     */
    struct gf_keyspace *none; /* always empty: a pop reads its timeout against it; owned  */
    uint32_t lines;           /* keys waited for in this core's partitions                */
    uint32_t clients;         /* connections of this core that are blocked                */
    _Atomic uint32_t alive;   /* waiters made here; the core that frees one counts it off */
    uint32_t readied;         /* lines that changes on this core have made ready; wraps */
    bool due;                 /* `ready` may hold a line                                  */
    bool serving;
    struct gf_op serve_later; /* for lines that have only lazy waiters */
    void (*serve)(struct gf_worker *worker);
    const struct gf_stand_in_hooks *stand_in;
};

/* gf_waiters_after - a command has finished here: serve the lines of the keys that it changed. */
#define gf_waiters_after(worker)                                                                   \
    do {                                                                                           \
        if (GF_UNLIKELY((worker)->waiting.due))                                                    \
            (worker)->waiting.serve(worker);                                                       \
    } while (0)
