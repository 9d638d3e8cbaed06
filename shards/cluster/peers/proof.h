/* HMAC-SHA-256 (RFC 2104), by which a node proves that it knows the secret of the cluster. */
#pragma once

#include "core/bytes.h"

#define GF_PROOF_SIZE 32

struct gf_proof_key {
    uint8_t block[64];
};

void gf_proof_key_init(struct gf_proof_key *key, struct gf_bytes secret);

/* gf_proof_make - of the concatenation of the parts. */
void gf_proof_make(const struct gf_proof_key *key, const struct gf_bytes *parts, size_t count,
                   char ret_proof[GF_PROOF_SIZE]);

/* gf_proof_equal - takes the same time wherever they differ. */
bool gf_proof_equal(const char proof[GF_PROOF_SIZE], const char other[GF_PROOF_SIZE]);
