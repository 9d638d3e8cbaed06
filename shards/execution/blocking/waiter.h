/* One blocking command, as all cores of its keys see it. Private to the waiters (waiters.h).
 *
 * Several cores may find a value for the same waiter at once, and its timer may fire meanwhile. One
 * atomic word, the ticket, decides who answers. Asking the connection's core instead would stop the
 * queue for a round trip with every element.
 *
 *            a core runs the command          it has an answer
 *    open  -------------------------> TAKEN -------------------> CLOSED
 *      |   <-------------------------                              ^
 *      |        it found nothing                                   |
 *      +---> ENDING: timeout, unblock, disconnect -----------------+  as soon as it is not TAKEN
 *
 * The core that closes the ticket has the waiter taken out of all lines. The core that drops the
 * last reference frees it.
 */
#pragma once

#include <stdatomic.h>

#include "core/timer.h"
#include "shards/execution/blocking/waiters.h"
#include "shards/execution/requests/request.h"

struct gf_slice;
struct gf_staged_entry;

enum gf_ticket {
    GF_TICKET_TAKEN = 1u << 0,
    GF_TICKET_ENDING = 1u << 1,
    GF_TICKET_CLOSED = 1u << 2,
    GF_TICKET_ALL_KEYS = 1u << 3, /* a run on all keys is under way: none on one key may begin */
    GF_TICKET_OVER = 1u << 4,     /* the timeout has passed                                    */
    GF_TICKET_LATE = 1u << 5,     /* it has waited: the client may have hung up since          */
    GF_TICKET_ASIDE = 1u << 6,    /* ALL_KEYS waits for a long command: others may pass it     */
    GF_TICKET_ALONE = 1u << 7,    /* OVER, and earlier requests of its connection are answered */
    GF_TICKET_SPENT = GF_TICKET_TAKEN | GF_TICKET_ENDING | GF_TICKET_CLOSED,
};

/* One key of the command, and the waiter's place in the line there. */
struct gf_wait_place {
    /* Set once. */
    struct gf_waiter *waiter;
    uint64_t hash;
    uint32_t word; /* index of the key among the words */
    uint16_t partition;
    uint16_t core;
    bool source; /* the command waits for this key; a move's destination is only written */

    /* Of the core that has the partition. */
    bool behind;               /* the key has a value, but others are in line before it    */
    uint32_t round;            /* the line's, at this place's last turn                    */
    struct gf_wait_line *line; /* NULL: not in line                                        */
    struct gf_link link;       /* line->places                                             */

    /* Of `core`. */
    bool looking;                    /* a LOOK waits for the key's lock                          */
    struct gf_link leave_link;       /* gf_partition.waited_leaving                              */
    struct gf_wait_confirm *confirm; /* that holds the key; or NULL. The waiter's home reads it */
};

struct gf_waiter {
    _Atomic uint32_t ticket; /* enum gf_ticket                                             */
    _Atomic uint32_t refs;   /* of its home, places in lines, messages, stand-in requests  */

    /* Set once. */
    struct gf_worker *home;
    const struct gf_command *command;
    struct gf_bytes *words; /* owned                                                      */
    uint32_t words_count;
    struct gf_caller caller;
    int handle;        /* of the client's connection; -1: it has no socket */
    uint64_t since_ns; /* when the command arrived                                   */
    uint64_t since_us; /* the same by the wall clock, which other nodes can compare  */
    bool returns;      /* it has lost its place in a line, as when its key has moved */
    uint8_t type;      /* enum gf_type_id that can serve it; GF_TYPE_IDS: any       */
    bool pops;         /* GF_POPS, and its words are valid                           */
    bool on_one_key;   /* ... and it has no destination                              */
    bool needs_key;    /* XREADGROUP, or a strict one: it fails when its key goes    */
    bool is_lazy;      /* it takes nothing, so one run in a turn of the core will do */
    bool is_scout;     /* see gf_waiter_start_scout                                  */
    /* Where the hang-up of a stream arrives, as a frame. `driver` is NULL for other clients. */
    struct gf_input relay;

    /* Of the core that has TAKEN the ticket. */
    struct gf_request *request; /* the client's; its reply and duration are written        */
    struct gf_bytes *run_words; /* what runs instead of `words`; or NULL; owned            */
    uint32_t run_words_count;
    uint64_t timeout_ms; /* 0: for ever                                             */
    bool has_waited;     /* a run on all keys has found nothing                     */
    bool hung_up;
    _Atomic uint32_t retry_ms;    /* gf_wait.retry_ms of the last run; its home reads it */
    _Atomic uint64_t retry_at_ns; /* what its home was told of that; 0 when the timer has fired */
    struct gf_strict_wait run;    /* of its last run on all keys; `interest` is of the key's core */

    /* Of its home. */
    struct gf_timer timer;
    struct gf_timer retry_timer;
    enum gf_wait_end end;
    bool blocked;
    bool finished;
    bool goes_on_elsewhere; /* its connection stays held */

    uint32_t places_count; /* 1 or more */
    struct gf_wait_place places[];
};

/* gf_waiter_create - for the client's request, with one reference. */
struct gf_waiter *gf_waiter_create(struct gf_request *request, const uint32_t *key_words,
                                   uint32_t count);
struct gf_waiter *gf_waiter_acquire(struct gf_waiter *waiter);
void gf_waiter_release(struct gf_waiter *waiter);

/* gf_waiter_start_scout - like gf_waiters_start, for a command that another node runs. Its words
 * are its name and the keys that it waits for. A scout lines up whatever the keys hold, and sends
 * OK. At its turn it sends a push. If the command writes, that line stands still until the scout's
 * connection closes, or until a LOOK at its first key. */
void gf_waiter_start_scout(struct gf_request *request);

/* gf_waiter_awaits_key - false for the destination of a move. `index` counts the command's keys. */
bool gf_waiter_awaits_key(const struct gf_command *command, uint32_t index);

/* gf_waiter_take - take the ticket for a run on all keys, or on one. false: not this core. */
bool gf_waiter_take(struct gf_waiter *waiter, bool all_keys);

static inline struct gf_bytes gf_wait_place_key(const struct gf_wait_place *place)
{
    return place->waiter->words[place->word];
}

static inline uint32_t gf_wait_place_index(const struct gf_wait_place *place)
{
    return (uint32_t)(place - place->waiter->places);
}

/* gf_wait_step - do a step on the core where it belongs; within this call, if that is this one.
 * gf_wait_step_everywhere - the same, once on each core of the first `count` keys. */
void gf_wait_step(struct gf_worker *worker, struct gf_waiter *waiter, enum gf_wait_step step,
                  uint32_t index);
void gf_wait_step_everywhere(struct gf_worker *worker, struct gf_waiter *waiter,
                             enum gf_wait_step step, uint32_t count);

/* The steps at home (waiters.c). */
void gf_waiter_blocked(struct gf_waiter *waiter);
void gf_waiter_woken(struct gf_waiter *waiter);
void gf_waiter_end_if_hung_up(struct gf_waiter *waiter);
void gf_waiter_answered(struct gf_waiter *waiter);
void gf_waiter_released(struct gf_waiter *waiter);

/* The steps at the keys (wait_run.c). */
void gf_waiter_look(struct gf_worker *worker, struct gf_wait_place *place, enum gf_wait_step step);
void gf_waiter_mark(struct gf_worker *worker, struct gf_wait_place *place);
void gf_waiter_await(struct gf_worker *worker, struct gf_wait_place *place);
void gf_waiter_run_all(struct gf_worker *worker, struct gf_wait_place *place);
void gf_waiter_hurry(struct gf_worker *worker, struct gf_wait_place *place);

/* gf_waiter_run_held - a stand-in's run on all keys, on the fiber of a job that has them. */
void gf_waiter_run_held(struct gf_request *request, struct gf_slice *slice,
                        struct gf_staged_entry **staged);

extern const struct gf_stand_in_hooks gf_stand_in_hooks;

/* gf_waiter_refuse - in place of a run on all keys: the stand-in is DONE, with this answer. */
void gf_waiter_refuse(struct gf_worker *worker, struct gf_request *request,
                      enum gf_message_id error);

/* gf_waiter_want_all - start a run on all keys from the core of the key at `index`, unless one is
 * under way. */
void gf_waiter_want_all(struct gf_worker *worker, struct gf_waiter *waiter, uint32_t index);
