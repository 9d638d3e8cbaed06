/* A socket to a peer. It delivers frames or plain bytes, and sends once a turn.
 *
 * A wire frees itself. Its owner forgets it after gf_wire_close, gf_wire_finish, `broken` and
 * `released`.
 */
#pragma once

#include "core/tls_psk.h"
#include "raft/lane.h"
#include "shards/cluster/peers/frame.h"
#include "shards/cluster/peers/socket.h"

struct gf_peers;

#define GF_WIRE_HUNG_UP "the connection was closed" /* one `why` of `broken` */

struct gf_wire_hooks {
    /* An owner has one of these two. They return NULL, or a fault that breaks the wire.
     * Empty `bytes` are a sign of life: a part of a TLS record has arrived. */
    const char *(*frame)(void *owner, const struct gf_frame *frame);
    const char *(*bytes)(void *owner, struct gf_bytes bytes);
    void (*sent)(void *owner); /* all that was in flight; may be NULL */
    void (*broken)(void *owner, const char *why);
    void (*released)(void *owner, struct gf_socket socket);
};

enum gf_wire_state {
    GF_WIRE_OPEN,
    GF_WIRE_SWITCHING, /* to TLS, once the plain send and receive have ended */
    GF_WIRE_RELEASING,
    GF_WIRE_FINISHING,
    GF_WIRE_CLOSING,
};

struct gf_wire {
    struct gf_peers *peers;
    const struct gf_wire_hooks *hooks; /* NULL: it has no owner */
    void *owner;
    struct gf_socket socket;
    enum gf_wire_state state;
    bool receiving;
    struct gf_buf in;      /* an incomplete frame; or the first bytes of TLS */
    struct gf_tls_psk psk; /* while it is SWITCHING */
    struct gf_lane_owner output;
    struct gf_chain leaving; /* not empty while a send is in flight */
    uint64_t silent_ns;
    uint64_t stuck_ns;
    size_t stuck_at; /* how far the send was at the last tick */
    struct gf_recv_op recv;
    struct gf_op progress;
    struct gf_send_op send;
    struct gf_bytes parts[GF_SEND_PARTS_MAX];
    struct gf_op flush;
    struct gf_op closed;
};

/* gf_wire_open - takes the socket. The caller gives the wire an owner, or closes it. */
struct gf_wire *gf_wire_open(struct gf_peers *peers, struct gf_socket socket);

static inline void gf_wire_own(struct gf_wire *wire, const struct gf_wire_hooks *hooks, void *owner)
{
    wire->hooks = hooks;
    wire->owner = owner;
}

/* gf_wire_out - what is appended to the result is sent at the end of the turn. */
struct gf_chain *gf_wire_out(struct gf_wire *wire);

/* gf_wire_tick - breaks the wire if it has received nothing, or could send nothing, for so long.
 * It counts ticks, so a stall of this core is not held against the peer. An excuse restarts the
 * count. */
void gf_wire_tick(struct gf_wire *wire, uint64_t limit_ns, bool is_excused);

/* gf_wire_encrypt - from within `frame`. What follows that frame, and what is appended to the
 * output from now on, is in TLS. */
void gf_wire_encrypt(struct gf_wire *wire, const struct gf_tls_psk *psk);

/* gf_wire_release - on a new wire, or from within `frame`: `released` or `broken` follows. No more
 * may arrive. */
void gf_wire_release(struct gf_wire *wire);

/* gf_wire_finish - closes it once its last frame is sent. gf_wire_close - now; accepts NULL. */
void gf_wire_finish(struct gf_wire *wire);
void gf_wire_close(struct gf_wire *wire);
