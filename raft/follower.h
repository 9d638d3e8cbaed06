/* What a group knows of the node in one seat. Private to raft/. */
#pragma once

#include "raft/rpc.h"

struct gf_lane;

struct gf_follower {
    struct gf_lane *lane; /* or NULL */
    uint64_t id;          /* of the node that was connected last */
    uint64_t heard_tick;  /* of its last message; or 0 */
    /* While the group leads: */
    uint64_t next;             /* index to send; 0: the node has yet to say where its log stands */
    uint64_t match;            /* index that its disk has */
    uint64_t told;             /* commit index that it was sent */
    uint64_t ready_tick;       /* of its last READY; or 0 */
    uint64_t complaint_end_ns; /* until when its last complaint counts (refresh.h) */
    uint64_t opinion;          /* its latest ... */
    uint64_t opinion_term;     /* ... in this term; or 0 */
    struct gf_rpc held; /* waits until this node's term and vote are durable; or GF_RPC_NONE */
};
