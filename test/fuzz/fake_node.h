/* The other nodes of a spread cluster, played by a fuzz target against one simulated server.
 *
 * They know the secret, and do the handshake properly: of a relay in both directions, and of a lane
 * as its caller. All else that they say is the target's choice. They fail the run if the server
 * sends on a relay what is no frame or RESP.
 */
#pragma once

#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/state.h"
#include "sim/node.h"

#define FAKE_IP "10.0.0.2"
#define FAKE_PORT 7000
#define FAKE_LIFE 2
#define FAKE_CIRCUITS 16 /* of a relay; those with higher numbers are passed over */
#define FAKE_ANSWERERS 6

/* The words of a beat, as relay_fuzz.c writes them. `node` is its life, cut life, id and name.
 * `flags` are leaving, drained and loading. `rest` begins with the time. */
#define FAKE_BEAT(node, flags, rest)                                                               \
    "@beat #" node ",," FAKE_IP ",,7000,1,50,7000,0," flags ",0,0," rest FAKE_HEALTH
#define FAKE_HEALTH ",3,0,0,0,0,0,0,0,0,0,0,0"       /* it speaks version 3 */
#define FAKE_BEAT_END ",0,0,0,0,0,0,0,0,0,0,0,0,0,0" /* from `is_gone` up to those */
#define FAKE_PLAIN "1,0,0,0,0,0" FAKE_BEAT_END

struct fake_circuit {
    bool is_open;
    struct gf_resp_scanner scanner;
    struct gf_buf message; /* so far */
};

/* One end of a relay, a lane, or a client's connection. Zeroed: it is not connected. */
struct fake_end {
    struct sim_socket *socket;
    enum { FAKE_HELLO, FAKE_PROOF, FAKE_FRAMES, FAKE_CLIENT } state;
    bool is_caller;
    uint16_t core;           /* that a caller wants */
    uint64_t life;           /* of a caller */
    struct gf_lane_end lane; /* zeroed for a relay */
    struct gf_nonces nonces;
    struct gf_buf in;
    struct gf_buf out;
    struct gf_chain later; /* the target appends; it leaves after the handshake */
    struct fake_circuit circuits[FAKE_CIRCUITS];
};

struct fake_node {
    struct sim_node *server;
    struct sim_machine machine;
    struct sim_socket *listener;
    struct fake_end callers[2]; /* to core 0, and to core 1 */
    struct fake_end answerers[FAKE_ANSWERERS];
    struct fake_end clients[2];
    struct fake_end lanes[2];
    bool traces; /* what the server says goes to stderr */
    /* A whole request of the server. */
    void (*asked)(struct fake_end *end, uint32_t number, struct gf_bytes request);
};

void fake_node_init(struct fake_node *fake, struct sim_node *server, struct sim_network *network);
void fake_node_deinit(struct fake_node *fake);

/* fake_node_poll - accepts, reads and writes what it can. */
void fake_node_poll(struct fake_node *fake);

/* These two connect the end if need be. */
struct fake_end *fake_node_caller(struct fake_node *fake, uint16_t core);
struct fake_end *fake_node_client(struct fake_node *fake, uint32_t index);

/* fake_node_lane - ends that lane, and calls anew with this greeting. The cluster is filled in. */
void fake_node_lane(struct fake_node *fake, uint32_t index, const struct gf_greeting *greeting);

/* fake_end_put - a frame with the bytes of the chain, which is emptied. */
void fake_end_put(struct fake_end *end, enum gf_relay_frame kind, uint32_t number,
                  struct gf_chain *bytes);
void fake_end_close(struct fake_end *end);
