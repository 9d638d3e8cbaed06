/* What the files of this room share, and the frames of a relay.
 *
 *   OFFSET  SIZE  MEANING
 *   0       1     enum gf_relay_frame
 *   1       3     number of the circuit; little-endian, as all numbers here
 *   4       4     bytes that follow
 *
 * The terms of CREATE and REUSE are the client (8 bytes), the version (8), waited_ms (4), the
 * database (2), the flags (1), waited_since_us (8) and the user (8).
 *
 * On a relay between two seats, all circuits are streams (circuit.h). Their terms mean nothing, and
 * each end sends only as many bytes as the other has granted, GF_RELAY_GRANT_SIZE at a time. The
 * server may send that much from the start. Its first grant tells the caller that it is open.
 */
#pragma once

#include "core/core.h"
#include "raft/seat.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"

#define GF_RELAY_HEADER_SIZE 8u
#define GF_RELAY_TERMS_SIZE 39u
#define GF_RELAY_PIECE_MAX 65536u        /* bytes that one circuit sends before the next */
#define GF_RELAY_CIRCUITS_MAX (1u << 20) /* on one relay */
#define GF_RELAY_GRANT_SIZE (256u << 10) /* the next is due when half of that is left */

enum gf_relay_frame {
    /* From the caller. */
    GF_RELAY_CREATE = 1, /* a new connection, with these terms */
    GF_RELAY_REUSE,      /* new terms for an idle one; it may have closed meanwhile */
    GF_RELAY_REQUESTS,
    GF_RELAY_FINISH,
    GF_RELAY_CLOSE,
    GF_RELAY_PING,
    /* From the server. It ends each connection with one of the last two. */
    GF_RELAY_REPLIES,
    GF_RELAY_PONG,
    GF_RELAY_CLOSED, /* it has answered all that has run */
    GF_RELAY_RESET,
    /* Grants, from the server and from the caller. */
    GF_RELAY_MORE_REQUESTS,
    GF_RELAY_MORE_REPLIES,
};

/* Bytes that the two ends of a stream may still send. */
struct gf_relay_credit {
    uint64_t own;
    uint64_t peer;
};

/* One end of a circuit that has something to send. */
struct gf_relay_sender {
    struct gf_link link; /* gf_relay.senders */
    /* Appends frames with GF_RELAY_PIECE_MAX bytes at most. Returns whether there is more. */
    bool (*send)(struct gf_relay_sender *sender, struct gf_chain *out);
};

/* Pointers by the number of a circuit. */
struct gf_relay_table {
    void **items; /* owned */
    uint32_t capacity;
    uint32_t count; /* that are not NULL */
};

struct gf_relay {
    struct gf_worker *worker;
    struct gf_link link; /* gf_relays.all */
    uint64_t life;       /* of the other node; 0: any */
    uint32_t seat;       /* in place of that and its address; or GF_NO_SEAT */
    uint64_t token;      /* of the link to that seat, when the relay was made */
    char ip[GF_ADDRESS_TEXT_MAX];
    uint16_t port;
    bool is_accepted; /* the other node has called */
    bool is_parting;  /* its node has left the map politely; or its seat has a newer relay */
    bool is_loop;     /* to this node itself */
    void (*greeted)(void *owner, const struct gf_relay_news *news); /* or NULL */
    void *owner;

    struct gf_peer_call *call; /* or NULL */
    struct gf_wire *wire;      /* or NULL */
    struct gf_chain looped;    /* in place of a wire */
    struct gf_op deliver;      /* ... at the next turn */
    struct gf_list senders;
    struct gf_op pump;
    uint64_t rest_end_ns; /* after a failure */
    uint64_t failing_ns;  /* since when no handshake has succeeded; or 0 */
    uint64_t probed_ns;   /* since when a probe has had no answer; or 0 */
    uint32_t ticks;
    uint32_t silent_ticks;

    /* The frame that is arriving. */
    char header[GF_RELAY_HEADER_SIZE + GF_RELAY_TERMS_SIZE];
    uint32_t header_size;
    uint32_t data_left;

    struct gf_relay_table circuits; /* struct gf_circuit; owned */
    struct gf_list idle;            /* those without an owner that may be used again */
    uint32_t idle_count;
    uint32_t free_number;         /* none below it is free */
    struct gf_relay_table served; /* struct gf_served; borrowed */
};

struct gf_relays {
    struct gf_list all;        /* gf_relay.link; owned, but for those of gf_relay_create */
    struct gf_relay **by_node; /* GF_NODES_MAX of them; NULL until they are used; owned */
    struct gf_relay *by_seat[GF_SEATS_MAX]; /* the same */
    struct gf_relay *loop;
    struct gf_timer tick;
    struct gf_worker *worker;
    bool has_left;
};

static inline void *gf_relay_table_find(const struct gf_relay_table *table, uint64_t number)
{
    return number < table->capacity ? table->items[number] : NULL;
}

static inline bool gf_relay_has_streams(const struct gf_relay *relay)
{
    return relay->seat != GF_NO_SEAT;
}

void gf_relay_table_set(struct gf_relay_table *table, uint32_t number, void *item);

/* ---- frames.c -------------------------------------------------------------------------------- */

void gf_relay_put_header(struct gf_chain *out, enum gf_relay_frame kind, uint32_t number,
                         size_t size);
void gf_relay_put_terms(struct gf_chain *out, const struct gf_circuit_terms *terms);

/* gf_relay_signal - a frame without bytes, ahead of all senders. Lost without a connection. */
void gf_relay_signal(struct gf_relay *relay, enum gf_relay_frame kind, uint32_t number);

/* gf_relay_grant - lets the other end of a stream send more, if that is due. */
void gf_relay_grant(struct gf_relay *relay, uint32_t number, struct gf_relay_credit *credit);

/* gf_relay_offer - queues the sender. gf_relay_pump - lets senders take turns while the connection
 * has room. */
void gf_relay_offer(struct gf_relay *relay, struct gf_relay_sender *sender);
void gf_relay_withdraw(struct gf_relay_sender *sender);
void gf_relay_pump(struct gf_relay *relay);

/* gf_relay_receive - the next bytes, in pieces of any size. Returns NULL, or what is wrong. */
const char *gf_relay_receive(struct gf_relay *relay, struct gf_bytes bytes);

/* ---- circuit.c and served.c; those that return a text as gf_relay_receive does --------------- */

const char *gf_circuit_receive(struct gf_relay *relay, uint32_t number, struct gf_bytes bytes);
void gf_circuit_granted(struct gf_relay *relay, uint32_t number);
void gf_circuit_closed(struct gf_relay *relay, uint32_t number, bool may_have_run);

const char *gf_served_open(struct gf_relay *relay, uint32_t number,
                           const struct gf_circuit_terms *terms, bool creates);
/* gf_served_receive - no bytes: the caller has finished. */
const char *gf_served_receive(struct gf_relay *relay, uint32_t number, struct gf_bytes bytes);
void gf_served_granted(struct gf_relay *relay, uint32_t number);
void gf_served_close(struct gf_relay *relay, uint32_t number);
/* gf_served_cut - the connection forgets its relay, and closes. */
void gf_served_cut(struct gf_relay *relay, uint32_t number);
