/* What peers send each other outside of lanes.
 *
 *     caller                                   answerer
 *     PEER 1 <nonce>, in RESP         ---->
 *                                     <----    CHALLENGE  nonce
 *     CALL  proof, card               ---->
 *                                     <----    ANSWER  proof, card      or DENIED
 *     then PULSEs, or the bytes of a lane, a line or a relay
 *
 * Nodes that encrypt begin TLS before the CALL (opening.h).
 *
 * A frame is its kind (1 byte), the size of its body (2), and the body. Numbers are little-endian.
 * A proof covers the kind, both nonces and the card, so it is of no use on another connection or in
 * the other direction. The answerer proves nothing to a caller that does not know the secret.
 *
 * The handshake is the same in all releases. A later one may add lines to the end of a card, and
 * fields to the end of a pulse: they are passed over. Any other news, also on lanes and in a
 * client's session, may go only to a peer whose card says that it speaks that version.
 */
#pragma once

#include "core/buf.h"
#include "shards/cluster/peers/membership.h"
#include "shards/cluster/peers/module_list.h"
#include "shards/cluster/peers/proof.h"

#define GF_NONCE_SIZE 16
#define GF_HELLO_PREFIX "*3\r\n$4\r\nPEER\r\n$1\r\n1\r\n$16\r\n"
#define GF_HELLO_NONCE_AT (sizeof(GF_HELLO_PREFIX) - 1)
#define GF_HELLO_SIZE (GF_HELLO_NONCE_AT + GF_NONCE_SIZE + 2)
#define GF_PULSE_TAIL_SIZE 18 /* fields that version 1 lacks, before the optional ones */

enum gf_frame_kind {
    GF_FRAME_CHALLENGE = 1,
    GF_FRAME_CALL,
    GF_FRAME_ANSWER,
    GF_FRAME_DENIED, /* the proof was wrong */
    GF_FRAME_PULSE,
    GF_FRAME_RELAY_CALL, /* greeting.h */
    GF_FRAME_RELAY_ANSWER,
    GF_FRAME_TLS_CHALLENGE, /* opening.h */
    GF_FRAME_TLS_REQUEST,
    GF_FRAME_TLS_BEGIN,
};

struct gf_frame {
    enum gf_frame_kind kind;
    struct gf_bytes body;
};

struct gf_nonces {
    char caller[GF_NONCE_SIZE];
    char answerer[GF_NONCE_SIZE];
};

enum gf_purpose {
    GF_PURPOSE_LINK,
    GF_PURPOSE_LANE,
    GF_PURPOSE_RETIRED, /* versions 1 and 2 had a socket for each client */
    GF_PURPOSE_LINE,
    GF_PURPOSE_RELAY, /* for all streams of a core */
};

/* What a caller wants. */
struct gf_intent {
    enum gf_purpose purpose;
    uint32_t seat;  /* that it means to reach */
    uint16_t core;  /* over there, for a lane; for a relay, modulo its cores */
    uint64_t token; /* random; a link, its line and its lanes have the same */
};

enum gf_refusal {
    GF_REFUSAL_NONE,
    GF_REFUSAL_NOT_NOW,
    GF_REFUSAL_CONNECTED, /* to this id already; since version 4: and has just heard it */
    GF_REFUSAL_NAME_IN_USE,
    GF_REFUSAL_OTHER_SEAT,
    GF_REFUSAL_OTHER_LIST,
    GF_REFUSAL_OTHER_SIZE,
    GF_REFUSAL_OTHER_CLUSTER,
    GF_REFUSAL_OTHER_VERSION,
    GF_REFUSAL_OTHER_DATA,
    GF_REFUSAL_OTHER_KIND,
    GF_REFUSALS_COUNT
};

/* What a node says about itself when a connection begins. */
struct gf_card {
    struct gf_intent intent; /* of a CALL */
    enum gf_refusal refusal; /* of an ANSWER */
    uint8_t oldest;          /* of the versions that its release speaks (partitions/release.h) */
    uint8_t newest;
    uint16_t cores;
    uint16_t core; /* that sends this */
    uint16_t core_ports_first;
    char ip[GF_ADDRESS_TEXT_MAX]; /* of its end of this connection, if it listens there; or empty */
    struct gf_membership membership;
    bool knows_leader; /* the line "led 1" */
    struct gf_module_list modules;
};

/* What it keeps saying on a link. */
#define GF_PULSE_ANY_SEATS GF_NO_SEAT /* as the count of seats, where these can change (seats.h) */

struct gf_pulse {
    struct gf_node_status status;
    uint64_t system_us;         /* its system clock */
    uint64_t ids[GF_SEATS_MAX]; /* that it is connected to; 0: none */
    bool takes_lanes;
    uint16_t announced_port;
    char announced[GF_NODE_NAME_MAX];
    uint8_t version; /* of the cluster, as its disk has it; 0: it is blank */
    bool holds_version;
};

/* gf_hello_continues - `bytes` can be the part of a hello that begins at `offset`. */
bool gf_hello_continues(size_t offset, struct gf_bytes bytes);
void gf_hello_put(struct gf_chain *out, const char nonce[GF_NONCE_SIZE]);

/* gf_frame_parse - the first frame. Returns its size; 0 if it is incomplete; or GF_EINVAL. */
int gf_frame_parse(struct gf_bytes bytes, struct gf_frame *ret_frame);
void gf_frame_put(struct gf_chain *out, enum gf_frame_kind kind, struct gf_bytes body);

/* gf_frame_put_proved - a frame whose body begins with a proof. gf_frame_verify - finds the rest of
 * such a body. It returns as gf_card_parse. */
void gf_frame_put_proved(struct gf_chain *out, struct gf_frame frame,
                         const struct gf_proof_key *key, const struct gf_nonces *nonces);
int gf_frame_verify(const struct gf_frame *frame, const struct gf_proof_key *key,
                    const struct gf_nonces *nonces, struct gf_bytes *ret_body);

/* gf_card_parse - returns GF_OK; GF_EACCES if the proof is wrong; or GF_EINVAL. */
int gf_card_parse(struct gf_card *card, const struct gf_frame *frame,
                  const struct gf_proof_key *key, const struct gf_nonces *nonces);
void gf_card_put(struct gf_chain *out, enum gf_frame_kind kind, const struct gf_card *card,
                 const struct gf_proof_key *key, const struct gf_nonces *nonces);

bool gf_pulse_parse(struct gf_pulse *pulse, struct gf_bytes body, uint32_t seats_count);
void gf_pulse_put(struct gf_chain *out, const struct gf_pulse *pulse);
