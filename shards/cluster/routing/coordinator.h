/* The coordinator of a transaction over several nodes, on the fiber of its job. README.md argues
 * that it is atomic, and cannot deadlock.
 *
 * The first failure stays. Later calls do nothing and return empty replies, so that the code of a
 * command need not test each of them.
 */
#pragma once

#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/undo.h"

struct gf_coordinator {
    struct gf_batch *batch;
    struct gf_round_of_nodes round;
    uint64_t id;
    struct gf_touched keys;    /* that it has; `declared_by` is the index of the party */
    struct gf_touched large;   /* with `asks_large`: those without an undo record (steps.h) */
    struct gf_party *own;      /* stands for the job's own hold; NULL if that takes no keys */
    struct gf_party *here;     /* after gf_node_locks_want_here: it has all keys of this node */
    struct gf_undo own_undo;   /* of what that hold writes once the transaction has begun */
    struct gf_party **holders; /* with copies: by partition, the party that has used it; owned */
    bool has_time;             /* that of the batch is final (time.h) */
    bool has_all;
    bool has_token;
    bool only_reads; /* that is known from the start */
    bool repeats;    /* its probes are calls that a round of reads has counted */
    bool has_written;
    bool is_admitted; /* ... by more than a strict read: it is not refused for room any more */
    bool needs_room;  /* its next locks are refused above maxmemory */
    bool asks_large;
    enum gf_txn_verdict failure; /* GO: none */
    uint64_t patience_ns;        /* for its first locks, if it has a limit of its own; or 0 */
    uint64_t busy_ns;            /* when it last said that its script is busy */
    struct gf_wait *wait;        /* a blocking command may wait; or NULL */

    /* Of an EXEC (calls.c). */
    uint32_t queued_index; /* no command from there on is sent */
    uint32_t ahead_count;  /* of those that are sent, and whose replies are not taken */
};

/* gf_coordinator_begin - sets batch->coordinator.
 *
 * has_own    the job's hold has keys of this node, and takes further ones itself
 */
struct gf_coordinator *gf_coordinator_begin(struct gf_batch *batch, bool has_own);

/* gf_coordinator_end - commits if `verdict` is GO and nothing has failed; otherwise it aborts, and
 * drops the job's reply. Returns the verdict for the job. */
enum gf_txn_verdict gf_coordinator_end(struct gf_batch *batch, enum gf_txn_verdict verdict);

/* gf_coordinator_fail - returns false. */
bool gf_coordinator_fail(struct gf_coordinator *c, enum gf_txn_verdict verdict);

/* gf_coordinator_use - the party has keys of this partition. If another has had some, a node was
 * lost in between, and the transaction fails. */
void gf_coordinator_use(struct gf_coordinator *c, uint32_t partition, struct gf_party *party);

/* gf_coordinator_run - the `run` of gf_over_nodes_hooks: a script or an EXEC. */
enum gf_txn_verdict gf_coordinator_run(struct gf_batch *batch, struct gf_job *job);

/* gf_coordinator_say_busy - those who wait for its keys get BUSY, on all nodes. */
void gf_coordinator_say_busy(struct gf_batch *batch);

/* ---- calls, on keys that it has (locks.h) ---------------------------------------------------- */

/* gf_coordinator_party - of such a key. */
struct gf_party *gf_coordinator_party(const struct gf_coordinator *c, struct gf_bytes key);

/* gf_coordinator_send - a command for one party, in the database and protocol of `call`. */
void gf_coordinator_send(struct gf_coordinator *c, struct gf_party *party,
                         const struct gf_call *call, const struct gf_bytes *words, uint32_t count);

/* gf_coordinator_send_head - the same, but the caller appends the words to the result, before the
 * next wait. NULL: the transaction has failed. */
struct gf_chain *gf_coordinator_send_head(struct gf_coordinator *c, struct gf_party *party,
                                          const struct gf_call *call, uint32_t words_count);

/* gf_coordinator_await - for all that was sent. false: the transaction has failed. */
bool gf_coordinator_await(struct gf_coordinator *c);

/* gf_coordinator_reply - the party's next one. A bounce or a loss fails the transaction. */
struct gf_bytes gf_coordinator_reply(struct gf_coordinator *c, struct gf_party *party);

/* gf_coordinator_call - all three, for a command on `key` alone. The reply is valid until the next
 * wait. */
struct gf_bytes gf_coordinator_call(struct gf_coordinator *c, struct gf_bytes key,
                                    const struct gf_call *call, const struct gf_bytes *words,
                                    uint32_t count);

/* gf_coordinator_probe - the same for a look at the key `words[1]`, which is no use of it. */
struct gf_bytes gf_coordinator_probe(struct gf_coordinator *c, const struct gf_call *call,
                                     const struct gf_bytes *words, uint32_t count);

/* gf_coordinator_release - ends all participants but the token's, and undoes their writes. */
void gf_coordinator_release(struct gf_coordinator *c);
