/* HMAC on top of libmd's SHA-256. */
#include "shards/cluster/peers/proof.h"

#include <sha2.h>

#define INNER_PAD 0x36
#define OUTER_PAD 0x5c

_Static_assert(GF_PROOF_SIZE == SHA256_DIGEST_LENGTH, "a proof is a digest");
_Static_assert(sizeof(struct gf_proof_key) == SHA256_BLOCK_LENGTH, "a key is a block");

void gf_proof_key_init(struct gf_proof_key *key, struct gf_bytes secret)
{
    SHA2_CTX context;

    *key = (struct gf_proof_key){0};
    if (secret.size <= sizeof(key->block)) {
        memcpy(key->block, secret.data, secret.size);
        return;
    }
    SHA256Init(&context);
    SHA256Update(&context, (const uint8_t *)secret.data, secret.size);
    SHA256Final(key->block, &context);
}

static void digest_begin(SHA2_CTX *context, const struct gf_proof_key *key, uint8_t pad)
{
    uint8_t block[sizeof(key->block)];

    for (size_t i = 0; i < sizeof(block); i++)
        block[i] = key->block[i] ^ pad;
    SHA256Init(context);
    SHA256Update(context, block, sizeof(block));
}

void gf_proof_make(const struct gf_proof_key *key, const struct gf_bytes *parts, size_t count,
                   char ret_proof[GF_PROOF_SIZE])
{
    uint8_t inner[GF_PROOF_SIZE];
    SHA2_CTX context;

    digest_begin(&context, key, INNER_PAD);
    for (size_t i = 0; i < count; i++)
        SHA256Update(&context, (const uint8_t *)parts[i].data, parts[i].size);
    SHA256Final(inner, &context);
    digest_begin(&context, key, OUTER_PAD);
    SHA256Update(&context, inner, sizeof(inner));
    SHA256Final((uint8_t *)ret_proof, &context);
}

bool gf_proof_equal(const char proof[GF_PROOF_SIZE], const char other[GF_PROOF_SIZE])
{
    volatile unsigned difference = 0;

    for (size_t i = 0; i < GF_PROOF_SIZE; i++)
        difference |= (unsigned char)(proof[i] ^ other[i]);
    return difference == 0;
}
