/* Asks several nodes from a fiber, and waits until all have answered.
 *
 * A round has one *party* for each node that it asks, with a circuit and the replies so far.
 */
#pragma once

#include "core/buf.h"
#include "core/timer.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/execution/scripts/batch.h"

struct gf_party {
    struct gf_round_of_nodes *round;
    uint32_t index; /* in the round */
    uint16_t node;
    uint64_t life;              /* of that node */
    struct gf_circuit *circuit; /* NULL: it is lost, or never had one */
    uint64_t opened_ns;         /* when it has last tried to get one */
    uint32_t unanswered_count;
    struct gf_buf replies;
    size_t taken;            /* bytes of them */
    struct gf_chain dropped; /* requests while it has no circuit */
    /* Of a transaction (coordinator.c). */
    bool has_begun;    /* it has a participant */
    bool has_granted;  /* ... which has granted a lock */
    bool has_time;     /* ... and needs no @time any more */
    bool is_confirmed; /* it has answered since the last lock of the transaction was granted */
    bool is_token;
    bool has_bulk;          /* its answer to @commit is "+BULK", or may have been */
    struct gf_chain wanted; /* keys that it is to lock */
    bool is_asked;          /* ... and has been asked for */
};

struct gf_round_of_nodes {
    struct gf_hold *hold;
    struct gf_circuit_terms terms;
    struct gf_party **parties; /* owned */
    uint32_t count;
    uint32_t unanswered_count;
    bool is_late;
    struct gf_party *token; /* while this one keeps the cluster's token, patience has no end */
    struct gf_timer patience;
    struct gf_timer probe;
};

/* gf_round_init - its circuits speak for the client of the batch's job. */
void gf_round_init(struct gf_round_of_nodes *round, struct gf_batch *batch);
/* gf_round_deinit - releases the circuits of parties that have answered all, and closes others. */
void gf_round_deinit(struct gf_round_of_nodes *round);

/* gf_round_add - a party for a node of the directory's map. If that has just failed, the party is
 * lost from the start. GF_NO_NODE gives one without a circuit. */
struct gf_party *gf_round_add(struct gf_round_of_nodes *round, uint16_t node);

/* gf_round_add_all - one for each node, perhaps but this one. */
void gf_round_add_all(struct gf_round_of_nodes *round, bool with_self);

/* gf_party_request - the caller appends one request to the result. That of a lost party is dropped.
 */
struct gf_chain *gf_party_request(struct gf_party *party);

/* gf_round_await - until each party has answered all, or is lost. After patience_ns, unless that is
 * 0, those that have not answered are lost, and it returns false. */
bool gf_round_await(struct gf_round_of_nodes *round, uint64_t patience_ns);

/* gf_round_ask - sends each party the same request, marks it as asked, and does gf_round_await. */
void gf_round_ask(struct gf_round_of_nodes *round, const struct gf_bytes *words, uint32_t count,
                  uint64_t patience_ns);

/* gf_round_probe - during the next wait, a party whose node hangs is lost within an election
 * timeout. Otherwise that takes as long as its relay lasts. */
void gf_round_probe(struct gf_round_of_nodes *round);

/* gf_party_reply - the next one; empty if the party was lost before. It is valid until the round
 * waits again. */
struct gf_bytes gf_party_reply(struct gf_party *party);

/* gf_party_open - a party without a circuit tries its node again. */
void gf_party_open(struct gf_party *party);

/* gf_party_close - the party is lost. */
void gf_party_close(struct gf_party *party);

/* gf_party_adopt - a party without a circuit gets this one, which has nothing unanswered. */
void gf_party_adopt(struct gf_party *party, struct gf_circuit *circuit);

/* gf_round_is_hopeless - a lost party is not worth another attempt. */
bool gf_round_is_hopeless(const struct gf_round_of_nodes *round);

/* gf_round_failure - the verdict for a job without locks whose round has lacked an answer. */
enum gf_txn_verdict gf_round_failure(const struct gf_round_of_nodes *round, struct gf_job *job);
