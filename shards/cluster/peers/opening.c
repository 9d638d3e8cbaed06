/* Both sides of the first frames. See opening.h. */
#include "shards/cluster/peers/opening.h"

#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"

#define MARK "TLS1" /* a nonce that begins so by chance costs its caller another call */
#define MARK_SIZE (sizeof(MARK) - 1)
#define KEY_LABEL "gofish TLS key" /* no frame has the kind 'g', so no proof is such a key */

_Static_assert(GF_TLS_PSK_SIZE == GF_PROOF_SIZE, "a shared key is an HMAC");

bool gf_opening_needs_tls(const struct gf_identity *identity)
{
    return identity->tls && !identity->is_tls_optional &&
           atomic_load(&identity->version) >= GF_OPENING_TLS_VERSION;
}

static void tls_begin(struct gf_opening *opening, struct gf_wire *wire,
                      const struct gf_proof_key *key)
{
    struct gf_tls_psk psk = {.context = wire->peers->identity->tls,
                             .is_client = opening->state == GF_OPENING_REQUESTED};
    const struct gf_bytes parts[] = {
        GF_BYTES(KEY_LABEL),
        {.data = opening->nonces.caller, .size = GF_NONCE_SIZE},
        {.data = opening->nonces.answerer, .size = GF_NONCE_SIZE},
    };

    gf_proof_make(key, parts, GF_COUNT(parts), psk.key);
    gf_wire_encrypt(wire, &psk);
    opening->state = GF_OPENING_DONE;
}

/* ---- the caller ------------------------------------------------------------------------------ */

void gf_opening_greet(struct gf_opening *opening, struct gf_wire *wire)
{
    struct gf_driver *driver = wire->peers->core->driver;

    driver->ops->random(driver, opening->nonces.caller, GF_NONCE_SIZE);
    if (wire->peers->identity->tls)
        memcpy(opening->nonces.caller, MARK, MARK_SIZE);
    gf_hello_put(gf_wire_out(wire), opening->nonces.caller);
    opening->state = GF_OPENING_GREETED;
}

const char *gf_opening_refusal(const struct gf_identity *identity, const struct gf_frame *frame)
{
    if (frame->kind == GF_FRAME_CHALLENGE && gf_opening_needs_tls(identity))
        return "it does not encrypt; check its release, cluster-secret-file and cluster-encryption";
    if (frame->kind == GF_FRAME_DENIED && gf_bytes_is(frame->body, GF_OPENING_PLAIN_DENIAL))
        return "it takes only nodes that encrypt; check cluster-encryption";
    return NULL;
}

const char *gf_opening_take(struct gf_opening *opening, struct gf_wire *wire,
                            const struct gf_frame *frame)
{
    const struct gf_identity *identity = wire->peers->identity;
    bool is_tls = frame->kind == GF_FRAME_TLS_CHALLENGE && identity->tls;
    bool is_plain = frame->kind == GF_FRAME_CHALLENGE && !gf_opening_needs_tls(identity);

    if (opening->state == GF_OPENING_REQUESTED && frame->kind == GF_FRAME_TLS_BEGIN) {
        tls_begin(opening, wire, &identity->key);
        return NULL;
    }
    if (opening->state != GF_OPENING_GREETED || (!is_tls && !is_plain) ||
        frame->body.size != GF_NONCE_SIZE)
        return "it speaks out of turn";
    memcpy(opening->nonces.answerer, frame->body.data, GF_NONCE_SIZE);
    opening->state = is_tls ? GF_OPENING_REQUESTED : GF_OPENING_DONE;
    if (is_tls)
        gf_frame_put_proved(gf_wire_out(wire),
                            (struct gf_frame){GF_FRAME_TLS_REQUEST, GF_BYTES("")}, &identity->key,
                            &opening->nonces);
    return NULL;
}

/* ---- the answerer ---------------------------------------------------------------------------- */

void gf_opening_challenge(struct gf_opening *opening, struct gf_wire *wire)
{
    struct gf_driver *driver = wire->peers->core->driver;
    bool is_tls =
        wire->peers->identity->tls && memcmp(opening->nonces.caller, MARK, MARK_SIZE) == 0;

    driver->ops->random(driver, opening->nonces.answerer, GF_NONCE_SIZE);
    gf_frame_put(gf_wire_out(wire), is_tls ? GF_FRAME_TLS_CHALLENGE : GF_FRAME_CHALLENGE,
                 (struct gf_bytes){.data = opening->nonces.answerer, .size = GF_NONCE_SIZE});
    opening->state = is_tls ? GF_OPENING_CHALLENGED : GF_OPENING_DONE;
}

const struct gf_proof_key *gf_opening_find_key(const struct gf_opening *opening,
                                               const struct gf_identity *identity,
                                               const struct gf_frame *frame)
{
    struct gf_bytes body;

    if (gf_frame_verify(frame, &identity->key, &opening->nonces, &body) == GF_OK)
        return &identity->key;
    if (identity->has_second_secret &&
        gf_frame_verify(frame, &identity->second_key, &opening->nonces, &body) == GF_OK)
        return &identity->second_key;
    return NULL;
}

void gf_opening_accept(struct gf_opening *opening, struct gf_wire *wire,
                       const struct gf_proof_key *key)
{
    GF_ASSERT(opening->state == GF_OPENING_CHALLENGED);
    gf_frame_put(gf_wire_out(wire), GF_FRAME_TLS_BEGIN, GF_BYTES(""));
    tls_begin(opening, wire, key);
}
