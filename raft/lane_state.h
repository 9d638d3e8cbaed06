/* The inside of a lane (lane.h), and how groups send over it. Private to raft/. */
#pragma once

#include "raft/need.h"
#include "raft/replica.h"

struct gf_lane {
    struct gf_link link;
    struct gf_replicas *set;
    struct gf_lane_owner *owner;
    uint64_t peer;
    bool *carries;          /* by group; owned */
    uint64_t poll_sent;     /* position of the last POLL ... */
    uint64_t poll_answered; /* ... and of the last POLLED */
    struct gf_need need;    /* of the peer ... */
    uint64_t need_tick;     /* ... and when it came */
    uint64_t need_told;     /* gf_replicas.needs_count of the last one that was sent */
    uint64_t heard_tick;    /* when bytes last came */
    uint64_t beat_tick;     /* when the peer last gave a sign that counts as a heartbeat */
    uint32_t quiet_count;   /* of the groups that rely on those (quiet.h) */
    uint64_t vitals_told;   /* gf_own_vitals.told_count of the last ones that were sent */
    bool has_vitals;
    struct gf_vitals vitals; /* of the peer */
    uint8_t window_order;    /* that came with them (vitals.c); 0: none */
    /* Bytes of entries since it was opened: */
    uint64_t sent;
    uint64_t credit; /* ... that the peer has found room for */
    uint64_t received;
    uint64_t credited; /* ... as the peer was told */
    /* A large entry that leaves in pieces: */
    struct gf_kept *large;  /* a reference; or NULL */
    size_t large_sent;      /* bytes */
    struct gf_chain behind; /* the messages that follow it */
    /* The message that is arriving: */
    char header[GF_RPC_HEADER_MAX];
    size_t header_size;
    struct gf_rpc message;
    struct gf_kept *payload; /* owned; NULL while the header arrives */
    size_t payload_size;
    bool has_data; /* a payload has arrived since the last tick, or a part of one */
    /* For followers that are behind (feed.c): */
    bool is_starved; /* an entry waits for credit */
    uint32_t starved_ticks;
    struct gf_flow flow; /* of this node's writes, and the peer's credit */
    struct gf_op catch_up;
    struct gf_scan *scan; /* owned; or NULL */
    bool scan_is_idle;    /* it has found nothing to send */
};

/* gf_lane_window - bytes of entries that may be in flight on each lane, unless its peer has less
 * memory (gf_vitals_window). */
size_t gf_lane_window(const struct gf_replicas *set);

/* gf_lane_send - `payload` has message->size bytes. */
void gf_lane_send(struct gf_lane *lane, const struct gf_rpc *message, const char *payload);
/* gf_lane_send_kept - the same, but the lane may keep a reference instead of copying it all. */
void gf_lane_send_kept(struct gf_lane *lane, const struct gf_rpc *message, struct gf_kept *entry);
/* gf_lane_has_room - for another entry. If not, lane->catch_up runs when there is. */
bool gf_lane_has_room(struct gf_lane *lane);
/* gf_lane_is_stuck - the peer has had no room for seconds. Nothing is kept for it any more. */
static inline bool gf_lane_is_stuck(const struct gf_lane *lane)
{
    return lane->starved_ticks > 10 * GF_ELECTION_TICKS;
}

/* gf_lane_give_credit - for what has come, unless the disk or the playing is behind. */
void gf_lane_give_credit(struct gf_lane *lane);
void gf_lane_tick(struct gf_lane *lane);
