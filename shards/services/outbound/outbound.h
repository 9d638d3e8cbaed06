/* A connection to another server. It has TLS if `tls-replication` says so.
 *
 * Happy path: it looks the name up, and connects. Bytes collect in `in`, and what the owner puts
 * into `out` leaves. Each event defers `wake`. The owner then takes from `in`, adds to `out`, and
 * calls gf_outbound_advance.
 *
 * Failure: `failure` says why. It closes by itself, and `in` keeps what has come. Time limits are
 * the owner's, also for a name that has no address.
 *
 * On close: what has not left is dropped. A core must not stop before the state is CLOSED.
 */
#pragma once

#include "core/buf.h"
#include "core/driver.h"
#include "core/timer.h"
#include "core/tls.h"
#include "shards/base/partitions/view.h"

struct gf_source_address;
struct gf_worker;

#define GF_OUTBOUND_IN_HIGH (1u << 20) /* bytes in `in`, at which it stops receiving */

enum gf_outbound_state {
    GF_OUTBOUND_CLOSED, /* nothing is in flight; also when it is zeroed */
    GF_OUTBOUND_LOOKING_UP,
    GF_OUTBOUND_CONNECTING,
    GF_OUTBOUND_OPEN,
    GF_OUTBOUND_CLOSING,
};

struct gf_outbound {
    /* For the owner. */
    enum gf_outbound_state state;
    struct gf_buf in;
    struct gf_chain out;
    bool needs_tls; /* whatever the option says; set before the open */
    bool was_open;
    char failure[GF_TLS_WHY_MAX]; /* complete once it is CLOSED; empty after the owner's close */

    struct gf_worker *worker;
    struct gf_op *wake; /* the owner's */
    char host[GF_NODE_NAME_MAX];
    uint16_t port;
    int handle;
    struct gf_tls *tls;       /* or NULL; owned */
    struct gf_driver *stream; /* of that; owned */
    struct gf_chain leaving;
    struct gf_bytes parts[16]; /* of `leaving`: in flight */
    bool is_sending;
    bool is_receiving;
    bool is_stopping;
    uint64_t moved_size;
    uint64_t look_up_ns; /* between two looks for the address */
    struct gf_timer look_up;
    struct gf_op connect, close;
    struct gf_recv_op recv;
    struct gf_send_op send;
};

/* gf_outbound_init - gf_outbound_open may follow once. gf_outbound_deinit - while it is CLOSED. */
void gf_outbound_init(struct gf_outbound *outbound, struct gf_worker *worker, struct gf_op *wake);
void gf_outbound_deinit(struct gf_outbound *outbound);

/* gf_outbound_open - `host` may be any bytes of a client. */
void gf_outbound_open(struct gf_outbound *outbound, struct gf_bytes host, uint16_t port);

/* gf_outbound_open_stored - the same for an address that is stored with the data. It fails in the
 * copy of a cluster, which must not act for its original (peers/relocation.h). */
void gf_outbound_open_stored(struct gf_outbound *outbound, const struct gf_source_address *address);

/* These two are fine in any state. */
void gf_outbound_advance(struct gf_outbound *outbound);
void gf_outbound_close(struct gf_outbound *outbound);

/* gf_outbound_progress - a number that grows while bytes come or leave. */
uint64_t gf_outbound_progress(const struct gf_outbound *outbound);
