/* The coordinator of a transaction: of a command over several cores, of EXEC, or of scripts.
 * README.md argues that it is atomic, free of deadlocks, and kept whole.
 *
 * It works in rounds. A round sends some participants off with a step each, and ends when all are
 * back. Each function below takes as many rounds as it needs, and then calls `done`, perhaps before
 * it returns. Only one of them is under way at a time. All are called on the core's own stack.
 */
#pragma once

#include "shards/base/partitions/intent.h"
#include "shards/execution/txn/participant.h"
#include "shards/storage/log/epoch.h"

typedef void gf_txn_done(struct gf_txn *txn);

/* Embedded in its owner, who zeroes it, and sets the first three fields and the terms. */
struct gf_txn {
    struct gf_worker *worker;
    struct gf_participant *participants; /* one for each core; borrowed */
    uint32_t count;
    struct gf_txn_terms terms;

    enum gf_txn_verdict verdict; /* of the last function */
    bool is_prepared;            /* by gf_txn_prepare */
    bool has_travelled;          /* since the last commit: a step went to another core */
    uint64_t position; /* after a commit without terms.waits: of this core's log, for the answers */
    uint64_t placed_us; /* the time at which its lock was placed; 0: it was not */

    struct gf_intent_list intent;
    uint32_t out_count;
    uint32_t in_set_count; /* participants whose batches are not back */
    struct gf_op set_op;   /* until the set has room; and when they are all back */
    gf_txn_done *then;     /* when the round is over */
    gf_txn_done *done;
    struct gf_epoch_guest guest;
};

/* gf_txn_enlist - a zeroed participant becomes the transaction's on `core`. */
void gf_txn_enlist(struct gf_txn *txn, struct gf_participant *participant, uint16_t core);

/* gf_txn_announce - one key, before the transaction asks for it (partitions/intent.h).
 * gf_txn_announce_all - all keys of the node.
 * gf_txn_announce_keys - those that it has and wants. Its lock is not placed then.
 * gf_txn_meets_intents - others may have announced some of those. */
void gf_txn_announce(struct gf_txn *txn, uint64_t hash);
void gf_txn_announce_all(struct gf_txn *txn);
void gf_txn_announce_keys(struct gf_txn *txn);
bool gf_txn_meets_intents(const struct gf_txn *txn);

/* gf_txn_lock - get the first keys or partitions. Then the partitions are here. With any verdict
 * but GO, nothing is held. */
void gf_txn_lock(struct gf_txn *txn, gf_txn_done *done);

/* gf_txn_try_here - get the wanted keys of this core, if they are free. It runs nobody else, so a
 * fiber may call it. It fails while this core has sets to run. gf_txn_try - the same for all cores;
 * gf_txn_wants tells the result. */
bool gf_txn_try_here(struct gf_txn *txn);
void gf_txn_try(struct gf_txn *txn, gf_txn_done *done);
bool gf_txn_wants(const struct gf_txn *txn);

/* gf_txn_pause - the partitions go back, and the keys stay locked. gf_txn_resume - it takes the
 * partitions again. */
void gf_txn_pause(struct gf_txn *txn, gf_txn_done *done);
void gf_txn_resume(struct gf_txn *txn, gf_txn_done *done);

/* gf_txn_offer - between those two: each participant opens its `offer`, until the values that were
 * read once are back on disk, and memory is not short. */
void gf_txn_offer(struct gf_txn *txn, gf_txn_done *done);

/* gf_txn_round - one round of the steps that the owner has set in `next`. gf_txn_back_off - while
 * that is under way: BACK_OFF goes to all other participants, and joins the round. */
void gf_txn_round(struct gf_txn *txn, gf_txn_done *done);
void gf_txn_back_off(struct gf_txn *txn);

/* gf_txn_commit - log the staged changes as one unit, give everything back, and withdraw its
 * intents. Afterwards the transaction can be used again. */
void gf_txn_commit(struct gf_txn *txn, gf_txn_done *done);

/* gf_txn_try_enter_epoch - just before that. false: the answer must wait for `done`, or the
 * client's next write could get an earlier epoch (log/epoch.h). */
bool gf_txn_try_enter_epoch(struct gf_txn *txn);

/* For one node's share of a transaction over nodes. These run nobody else, so a fiber may call
 * them.
 *
 * gf_txn_name - its staged changes become parts of that joint. Returns how many parts it has; 0 if
 * it has changed a partition that the joint does not name. Otherwise gf_txn_prepare follows.
 * gf_txn_keep - the changes so far, and their messages, count even if the joint is aborted.
 * gf_txn_kept - those changes of one partition, as an entry; empty if there are none. */
uint32_t gf_txn_name(struct gf_txn *txn, uint64_t number, const uint16_t *partitions,
                     uint32_t count);
void gf_txn_keep(struct gf_txn *txn);
struct gf_bytes gf_txn_kept(struct gf_txn *txn, uint16_t partition);
bool gf_txn_has_changes(const struct gf_txn *txn);

/* gf_txn_prepare - logs the parts, and waits until they are committed. The keys stay locked. */
void gf_txn_prepare(struct gf_txn *txn, gf_txn_done *done);

/* gf_txn_discard - its changes have been undone, but for those that it keeps. Its parts are
 * aborted, and the commit logs only the kept changes. The keys stay locked. */
void gf_txn_discard(struct gf_txn *txn, gf_txn_done *done);

/* gf_txn_verdict_message - the error for a verdict that ends a transaction. */
enum gf_message_id gf_txn_verdict_message(enum gf_txn_verdict verdict);
