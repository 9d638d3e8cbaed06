/* The envelopes in which a node answers over a tunnel (tunnel.h).
 *
 *     kind (1) | state (1) | answered (8) | size (8) | `size` bytes         little-endian
 *
 * A request may have no reply or several, and a RESP2 push looks like a reply. So the other node
 * could not tell from RESP alone which requests are answered.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

#define GF_ENVELOPE_HEAD_SIZE 18u
#define GF_ENVELOPE_SESSION_MAX 16384u /* bytes of a GF_ENVELOPE_SESSION */

enum gf_envelope_kind {
    GF_ENVELOPE_REPLIES = 'R', /* whole replies and pushes, for the client */
    GF_ENVELOPE_SESSION = 'S', /* session_record.h */
};

/* What a client has on the node that runs its requests. No other node can take that over. */
enum gf_client_state {
    GF_STATE_BLOCKED = 1u << 0, /* and all earlier requests are answered */
    GF_STATE_WATCHES = 1u << 1,
    GF_STATE_SUBSCRIBED = 1u << 2,
    GF_STATE_TRACKS = 1u << 3,
    GF_STATE_MONITORS = 1u << 4,
    GF_STATE_TARGET = 1u << 5, /* of another client's REDIRECT */
    GF_STATE_KILLED = 1u << 6, /* by CLIENT KILL: the client must not outlive the tunnel */
    GF_STATES_ALL = (1u << 7) - 1,
};

struct gf_envelope {
    uint8_t kind;
    uint8_t state;     /* enum gf_client_state, after this envelope */
    uint64_t answered; /* at least so many requests are finished after this envelope */
    uint64_t size;
};

void gf_envelope_write_head(const struct gf_envelope *envelope,
                            char ret_head[GF_ENVELOPE_HEAD_SIZE]);

/* Starts as all zero. */
struct gf_envelope_reader {
    char head[GF_ENVELOPE_HEAD_SIZE];
    uint32_t head_size;
    struct gf_envelope envelope; /* the latest whose head is whole */
    uint64_t left;               /* of its bytes */
};

enum gf_envelope_result {
    GF_ENVELOPE_MORE,
    GF_ENVELOPE_END, /* reader->envelope is complete */
    GF_ENVELOPE_BAD, /* the reader must not be used again */
};

/* gf_envelope_read - takes bytes from `input`, up to the end of one envelope.
 *
 * sent       requests so far; an envelope cannot answer more
 * ret_piece  the bytes of reader->envelope among them; may be empty
 */
enum gf_envelope_result gf_envelope_read(struct gf_envelope_reader *reader, struct gf_bytes *input,
                                         uint64_t sent, struct gf_bytes *ret_piece);
