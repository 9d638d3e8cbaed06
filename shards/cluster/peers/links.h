/* The links of core 0: one connection to each other node, on which both send pulses.
 *
 * Both nodes call until there is a link, so it is enough that one knows the other's address. If the
 * calls cross, that of the lower seat wins. While a seat has a link, nobody else gets that seat.
 */
#pragma once

#include "shards/cluster/peers/duplicate.h"
#include "shards/cluster/peers/line.h"
#include "shards/cluster/peers/recall.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/storage/log/fanout.h"

/* One seat. Of this node's own, only the view and the lookups are used. */
struct gf_peer {
    struct gf_links *links;
    uint32_t seat;
    struct gf_seat_view view; /* `connected` from the first pulse on */
    struct gf_peer_call *call;
    struct gf_wire *wire;
    uint64_t token; /* of the one of these that there is */

    /* While there is a wire: */
    bool is_called;        /* this node has opened it */
    bool is_member;        /* the peer is not blank */
    bool has_data;         /* it is a member, or brings a single node's data */
    bool has_sure_ip;      /* view.ip is the other end of the wire */
    struct gf_pulse pulse; /* the last one; it stays */
    uint64_t pulse_ns;     /* when it came */
    uint64_t contested_ns; /* for how long */
    struct gf_line line;
    struct gf_duplicate_signs duplicate_signs;
    struct gf_recall recall;

    /* Of a seat whose address is stored: calls go there, and to where its name leads, in turn. */
    char found_ip[GF_ADDRESS_TEXT_MAX];
    bool tries_stored_ip;

    uint64_t call_ns;          /* no call before this time */
    uint64_t accept_ns;        /* no call is accepted before this time */
    uint64_t look_up_ns;       /* no lookup before this time */
    char why[GF_PEER_WHY_MAX]; /* there is no link */
    bool has_hung_up;          /* the peer has closed the last link; it was not just silent */
};

struct gf_links {
    struct gf_peers *peers;
    struct gf_op *changed;
    struct gf_peer seats[GF_SEATS_MAX];
    char reached_ip[GF_ADDRESS_TEXT_MAX]; /* this node's end of a link; or empty */
    bool takes_lanes;
    bool are_closed;
    bool has_met_spread; /* a peer has spread already */
    uint64_t untold_ns;  /* since gf_peers_tell, or since this node was busy; counted in ticks */
    uint64_t report_ns;  /* of the last line about who is missing */
    uint64_t remind_ns;  /* no line about the wait for CLUSTER FORM before this time */

    struct gf_fanout fanout; /* brings `contacts` to all cores */
    struct gf_contact contacts[GF_SEATS_MAX];
    bool is_publishing;
    bool has_news; /* since that fanout began */
};

struct gf_links *gf_links_create(struct gf_peers *peers, struct gf_op *changed);
void gf_links_tick(struct gf_links *links);

/* gf_links_reseat - makes `next` the membership of this core. Links end whose seat gets another
 * node, and all of them if this node gets another seat, or none. */
void gf_links_reseat(struct gf_links *links, const struct gf_membership *next);

/* gf_links_pulse - sends a pulse on every link now. */
void gf_links_pulse(struct gf_links *links);

/* gf_links_take_lanes - this node is ready for lanes. */
void gf_links_take_lanes(struct gf_links *links);

/* gf_links_is_contested - a peer is connected to another id in this seat. */
bool gf_links_is_contested(const struct gf_links *links, uint32_t seat);

/* gf_links_public_ip - the address of a seat for clients; empty if only its name is of use. */
const char *gf_links_public_ip(const struct gf_links *links, uint32_t seat);

/* A peer calls. gf_links_accept takes the wire, if gf_links_judge had no objection. */
enum gf_refusal gf_links_judge(const struct gf_links *links, const struct gf_card *card);
void gf_links_accept(struct gf_links *links, const struct gf_card *card, struct gf_wire *wire);

/* gf_links_note_rival - a handshake with this node was refused. See gf_card_is_of_rival. */
void gf_links_note_rival(struct gf_links *links, const struct gf_card *card);

/* gf_links_close - for good; fine to say again. */
void gf_links_close(struct gf_links *links);
