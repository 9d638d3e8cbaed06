/* A node of one core with relays, but without a map: its circuits run commands as a single node.
 *
 * A test suite names relay_start and relay_end as its .init and .fini. The clock stands still. The
 * node calls a loopback socket of the test, which answers by hand or gives the call back to it.
 */
#pragma once

#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/transport/state.h"
#include "support/node_fixture.h"

#define RELAY_CLUSTER 77
#define RELAY_LIFE 1234

/* Only the suite's timeout ends the wait. */
#define RELAY_UNTIL(condition)                                                                     \
    while (!(condition))                                                                           \
    relay_turn()

struct relay_fixture {
    struct node node;
    struct gf_worker *worker;
    struct gf_identity identity;
    struct gf_peers peers;
    int listener;
    struct gf_relay *relay; /* to the listener */
    uint32_t greetings_count;
    const char *why;        /* of the last handshake */
    uint64_t heard_cluster; /* by the membership in its answer */
};

extern struct relay_fixture relays;

void relay_start(void);
void relay_end(void);
void relay_turn(void);
/* relay_tick - as if an election timeout had passed. */
void relay_tick(void);

/* The owner of a circuit. */
struct relay_user {
    struct gf_circuit *circuit; /* NULL: it has ended */
    struct gf_buf replies;      /* owned; freed by relay_expect */
    uint32_t replies_count;
    bool may_have_run;
};

/* relay_open - a circuit, with inline requests. `terms` may be NULL. */
void relay_open(struct relay_user *user, struct gf_relay *relay,
                const struct gf_circuit_terms *terms, const char *requests);
/* relay_expect - turns until so many bytes of replies are there; compares and drops all. */
void relay_expect(struct relay_user *user, const char *replies);

/* A call of the node, which has been challenged and has sent its greeting. */
struct relay_call {
    int fd;
    struct gf_nonces nonces;
    struct gf_frame frame;
    char bytes[256]; /* of `frame` */
    struct gf_greeting greeting;
};

void relay_call_accept(struct relay_call *call);
/* relay_call_answer - accepts it by hand, with a proof of this key. */
void relay_call_answer(const struct relay_call *call, const struct gf_proof_key *key);
/* relay_call_welcome - the node itself answers. */
void relay_call_welcome(const struct relay_call *call);
/* relay_call_give_back - the next call ends at the node itself. Returns that end's socket. */
int relay_call_give_back(void);

/* relay_accepted - the test's end of a relay that the node has accepted. */
int relay_accepted(void);

/* These turn the node while they wait. relay_read returns false at the end of the stream. */
bool relay_read(int fd, void *data, size_t size);
void relay_write(int fd, struct gf_bytes bytes);
void relay_write_frame(int fd, enum gf_relay_frame kind, uint32_t number, struct gf_bytes bytes);
