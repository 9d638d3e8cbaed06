/* One replica of one group, over the log in memory. The test plays its two peers, its disk and its
 * clock. The replica has seat 0. */
#pragma once

#include "raft/journal.h"
#include "raft/replica.h"

#define PEER_ID(seat) gf_seat_make_id((seat), 100)

struct replica_peer {
    struct gf_lane_owner owner;
    struct gf_lane *lane;
};

struct replica_fixture {
    struct gf_core core;
    struct gf_core *cores[1];
    struct gf_journal_owner owner;
    struct gf_journal *journal;
    struct gf_replicas *set;
    struct gf_replica *replica;
    struct gf_group_history *history;
    struct gf_course course;
    struct gf_op playable;
    struct replica_peer peers[3]; /* by seat */
    bool is_spread;
    char text[4096];
};

/* replica_init - on an empty disk, connected to both peers.
 * replica_init_spread - the same, with the rules of raft/spread.h. */
void replica_init(struct replica_fixture *f);
void replica_init_spread(struct replica_fixture *f);
void replica_deinit(struct replica_fixture *f);
void replica_restart(struct replica_fixture *f);

/* replica_connect - a new lane to the node with this id. */
void replica_connect(struct replica_fixture *f, uint64_t id);

/* replica_turn - runs what is deferred. replica_sync - ... and makes all writes durable. */
void replica_turn(struct replica_fixture *f);
void replica_sync(struct replica_fixture *f);
void replica_tick(struct replica_fixture *f, uint32_t count);

/* replica_tell - a message from a peer, byte by byte. Returns as gf_lane_receive. */
const char *replica_tell(struct replica_fixture *f, uint32_t seat, struct gf_rpc message,
                         struct gf_bytes payload);

/* replica_heard - the last message of this type that a peer was sent; or one of GF_RPC_NONE. All
 * messages so far are used up. f->text has the commands among them, as "a b ". */
struct gf_rpc replica_heard(struct replica_fixture *f, uint32_t seat, enum gf_rpc_type type);

/* replica_play - all that can be played, as "<empty> a b " or "<cut> c ". */
const char *replica_play(struct replica_fixture *f);
