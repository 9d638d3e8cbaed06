/* How each connection between nodes begins: with two nonces, and TLS if both nodes want it.
 *
 *     caller                                       answerer
 *     a hello, whose nonce has a mark     ---->
 *                                         <----    TLS_CHALLENGE  nonce
 *     TLS_REQUEST  proof                  ---->
 *                                         <----    TLS_BEGIN                or DENIED
 *     the handshake of core/tls_psk.h     <--->
 *     then, in TLS, the CALL of frame.h or greeting.h, and all that follows
 *
 * The shared key is an HMAC of both nonces under the secret. A stranger never reaches OpenSSL.
 *
 * An answerer that does not encrypt sees no meaning in the mark, and sends a CHALLENGE. Nobody in
 * between can bring that about: every proof covers the mark, and an answerer that encrypts takes no
 * plain CALL after it. From cluster version 2 on, `cluster-encryption yes` also refuses such nodes.
 *
 * A caller uses its first secret. An answerer takes either of its two, and answers with the same.
 */
#pragma once

#include "shards/cluster/peers/frame.h"

struct gf_identity;
struct gf_wire;

#define GF_OPENING_TLS_VERSION 2            /* of a cluster: all its releases can encrypt */
#define GF_OPENING_PLAIN_DENIAL "needs TLS" /* the body of a DENIED; otherwise that is empty */

enum gf_opening_state {
    GF_OPENING_GREETED,    /* the caller waits for a challenge */
    GF_OPENING_CHALLENGED, /* the answerer waits for TLS_REQUEST */
    GF_OPENING_REQUESTED,  /* the caller waits for TLS_BEGIN */
    GF_OPENING_DONE,       /* the call comes next */
};

struct gf_opening {
    enum gf_opening_state state;
    struct gf_nonces nonces;
};

bool gf_opening_needs_tls(const struct gf_identity *identity);

/* The caller greets, and passes on each frame until it is DONE. gf_opening_take returns a fault, or
 * NULL. gf_opening_refusal comes first: why the frame shows that the nodes' options do not fit; or
 * NULL. */
void gf_opening_greet(struct gf_opening *opening, struct gf_wire *wire);
const char *gf_opening_refusal(const struct gf_identity *identity, const struct gf_frame *frame);
const char *gf_opening_take(struct gf_opening *opening, struct gf_wire *wire,
                            const struct gf_frame *frame);

/* The answerer has the caller's nonce, and challenges it. gf_opening_find_key returns the key that
 * has made a frame's proof, or NULL. gf_opening_accept answers a TLS_REQUEST. */
void gf_opening_challenge(struct gf_opening *opening, struct gf_wire *wire);
const struct gf_proof_key *gf_opening_find_key(const struct gf_opening *opening,
                                               const struct gf_identity *identity,
                                               const struct gf_frame *frame);
void gf_opening_accept(struct gf_opening *opening, struct gf_wire *wire,
                       const struct gf_proof_key *key);
