/* A participant: what one transaction wants, and has, on one core.
 *
 * It is a message. It goes to its core with a step to do, and comes back with a verdict. There it
 * uses only its own fields and the transaction's terms, never the coordinator. The participant of
 * the coordinator's own core does the same steps without travelling.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/message.h"
#include "shards/base/partitions/moment.h"
#include "shards/storage/log/durable.h"
#include "shards/storage/log/joint_commit.h"

struct gf_cold_offer;
struct gf_txn;
struct gf_worker;

enum gf_txn_step {
    GF_STEP_NONE,
    GF_STEP_TRY,      /* get more keys if they are free now                             */
    GF_STEP_LOCK,     /* its first keys: borrow their partitions, or queue for the keys */
    GF_STEP_AWAIT,    /* wait until its names could be locked, and hold nobody up       */
    GF_STEP_GRAB,     /* more keys; pass the unplaced who wait: they may wait for it    */
    GF_STEP_GRAB_ALL, /* the same for all partitions of the core, which it takes        */
    GF_STEP_PICK,     /* lock the wanted keys that are free, once no loan hides them    */
    GF_STEP_TAKE,     /* take the partitions of its locks, as soon as they are here     */
    GF_STEP_PAUSE,    /* lock the keys that it has, and give the partitions back        */
    GF_STEP_OFFER,    /* after PAUSE: let the values of its keys go to disk             */
    GF_STEP_BACK_OFF, /* who waits here with a key that it grabs gives everything back  */
    GF_STEP_PREPARE,  /* log the staged changes, and wait for the disk                  */
    GF_STEP_RETRACT,  /* log that what it has prepared does not count; keep the keys    */
    GF_STEP_COMMIT,   /* log them unless it has prepared, and give back everything      */
};

/* How a step ended. */
enum gf_txn_verdict {
    GF_TXN_GO,
    GF_TXN_RESTART, /* it may be in a script's way: begin again */
    GF_TXN_KILLED,
    GF_TXN_BUSY_SCRIPT, /* what it waits for is held past busy-reply-threshold */
    GF_TXN_BUSY_FUNCTION,
    GF_TXN_DEADLOCK, /* it is in a cycle of scripts that have written, or out of time */
    /* Only over nodes (routing/): */
    GF_TXN_DOWN, /* a node that it needs cannot be reached */
    GF_TXN_LOST, /* ... and it has had effects, so it does not begin again */
    GF_TXN_NO_MEMORY,
};

/* What holds for all participants. Only the atomic fields change while a step is under way. */
struct gf_txn_terms {
    bool is_whole;   /* it wants whole partitions, and names no keys */
    bool names;      /* as in struct gf_claim: it only lists or counts keys */
    bool reads;      /* ... it changes nothing */
    bool changes;    /* ... KEYS or SCAN could see half of it */
    bool is_logged;  /* it may stage changes, and so keeps its locks until the commit */
    bool waits;      /* with `sync`, a participant comes back when the disk has what it has seen */
    bool is_strict;  /* it has run a strict command (modules/strict.h) */
    bool is_patient; /* no BUSY while it holds nothing */
    bool is_closed;  /* it names all its keys in its first lock, and never asks for more */
    bool is_placed;  /* ... and has announced none: its lock is placed, or is turned back */
    bool is_wide;    /* other cores lend all their free partitions when asked */
    bool may_restart;
    struct gf_moment moment;             /* of a closed one, once it has its keys; or none */
    uint64_t since_ms;                   /* when it began to look at keys */
    uint64_t grabbed;                    /* a filter of the keys that a GRAB waits for */
    _Atomic enum gf_txn_verdict busy;    /* GO; or the answer to those who wait for its keys */
    _Atomic enum gf_txn_verdict give_up; /* ends a GRAB */
    struct gf_joint joint;               /* what the logs are to hold */
};

/* Of a transaction whose keys become more: what it has in one partition. Written by the core of the
 * partition, while that has its participant. */
struct gf_partition_use {
    uint32_t keys_locked;
    bool is_listed; /* in the participant's `partitions` */
    bool is_open;   /* on loan, and nobody else holds a key or is placed there */
};

/* The keys are in the order in which they were asked for:
 *
 *     0 ... locked ... keys_locked ... usable while taken ... keys_had ... wanted ... keys_count
 *
 * All arrays belong to the transaction's owner.
 */
struct gf_participant {
    struct gf_message message;
    const struct gf_txn_terms *terms;
    enum gf_txn_step step;
    enum gf_txn_verdict verdict;
    bool is_in_set;          /* this step travels in a numbered set */
    bool has_refused;        /* BACK_OFF: somebody was in the way */
    uint64_t held_elsewhere; /* LOCK: a filter of the keys of the others (gf_locks_back_off) */

    struct gf_cold_offer *offer; /* OFFER: borrowed. Afterwards it only says that there was one */

    uint64_t *hashes;
    uint16_t *key_partitions;
    uint32_t keys_locked;
    uint32_t keys_had;
    uint32_t keys_count;
    uint32_t partitions_count;
    uint16_t *partitions;          /* each once */
    struct gf_partition_use *uses; /* by id; NULL: the keys and `partitions` are fixed */

    bool has_whole; /* the lock that is_whole wants */
    bool is_shared; /* ... lets others read, since its first pause */
    bool has_taken; /* its partitions, for a time */
    bool has_all;   /* ... all of its core, until the commit */
    bool is_pinned; /* the core's heap: a paused command keeps pointers */
    bool is_prepared;
    uint64_t taken_us;              /* the core's clock at its last lock or loan */
    uint64_t placed_us;             /* ... when its LOCK came; 0: that was not placed */
    struct gf_moment moment;        /* of its LOCK */
    uint64_t open_position;         /* of its core's multicasts, for which `is_open` holds */
    uint64_t sent_us;               /* the coordinator's when this step left */
    uint64_t dated_ms;              /* its locks keep at least what was alive then */
    uint64_t position;              /* COMMIT: of the log, for what was seen or changed */
    int64_t grown;                  /* COMMIT: bytes of data that its core is to book */
    struct gf_staged_entry *staged; /* for this core's log; owned */
    struct gf_claim claim;          /* while it waits */
    struct gf_timer timer;
    struct gf_settle settle;

    /* The coordinator's. */
    struct gf_txn *txn;
    enum gf_txn_step next; /* for the next round */
    bool is_out;
    uint32_t keys_capacity; /* of arrays that grow */
    uint32_t keys_known;    /* ... the owner has noted so many */
};

/* What a participant needs of the rooms above. But for the first, all are called on its core. */
struct gf_txn_hooks {
    /* On the coordinator's core: those with `is_in_set` join the open set. false: it has no
     * room. */
    bool (*post)(struct gf_worker *worker, struct gf_participant *participants, uint32_t count);
    /* Partitions go to another core; they are back. */
    void (*lend)(struct gf_worker *worker, const uint16_t *partitions, uint32_t count,
                 uint16_t borrower);
    void (*take_back)(struct gf_worker *worker, const uint16_t *partitions, uint32_t count);
    /* Keys may have changed: a step is done, or is about to free them. */
    void (*stepped)(struct gf_worker *worker);
};

static inline bool gf_participant_is_remote(const struct gf_participant *participant)
{
    return participant->message.to != participant->message.home;
}

static inline bool gf_participant_holds(const struct gf_participant *participant)
{
    return participant->keys_locked > 0 || participant->has_taken || participant->has_whole;
}

static inline bool gf_participant_wants(const struct gf_participant *participant)
{
    return participant->terms->is_whole ? !participant->has_whole
                                        : participant->keys_had < participant->keys_count;
}

/* gf_participant_filter - of its keys with the indexes from `from` up to `to`. */
uint64_t gf_participant_filter(const struct gf_participant *participant, uint32_t from,
                               uint32_t to);

/* In a set, on its core. gf_participant_step - returns whether the step is done; otherwise it comes
 * home as a message. gf_participant_leave_set - it is done, and so is the rest of its batch. */
bool gf_participant_step(struct gf_worker *worker, struct gf_participant *participant);
void gf_participant_leave_set(struct gf_worker *worker, struct gf_participant *participant);

/* gf_participant_placed - its batch is back at the coordinator, with it or without. */
void gf_participant_placed(struct gf_worker *worker, struct gf_participant *participant,
                           bool is_back);

/* gf_participant_arrive - as a message, on its core. */
void gf_participant_arrive(struct gf_worker *worker, struct gf_message *message);
