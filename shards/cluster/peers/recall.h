/* Finds out whether a connected peer can be called.
 *
 * A link needs only one direction. But followers call the leader for their clients, so a node that
 * can only call out must not lead. Core 0 calls a peer back when that peer has opened the link,
 * when a client's call has failed, and once a minute or so. It asks for a line that does not exist:
 * the refusal shows who is there, and changes nothing.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_peer;
struct gf_peers;

/* Of one link. */
struct gf_recall {
    struct gf_peer_call *call;
    uint64_t called_ns; /* when the last call began */
    uint64_t next_ns;   /* no call before this time */
    uint64_t since_ns;  /* of the first failure in a row; or 0 */
    bool has_answered;  /* at any time */
    bool has_failed;    /* the peer counts as one that cannot be called */
};

/* With the link, on core 0. */
void gf_recall_start(struct gf_peer *peer);
void gf_recall_tick(struct gf_peer *peer);
void gf_recall_stop(struct gf_peer *peer);

/* gf_recall_soon - on any core: a call to this seat has failed. */
void gf_recall_soon(const struct gf_peers *peers, uint32_t seat);
