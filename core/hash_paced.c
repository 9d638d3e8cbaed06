/* XXH3, a piece at a time. */
#include "core/hash_paced.h"

#define XXH_STATIC_LINKING_ONLY /* its state, on the stack */
#include "core/hash.h"

#define PIECE_SIZE 16384u

#ifdef GF_VERIFY_ENABLED
uint64_t gf_hash64(const void *data, size_t size, uint64_t seed)
{
    return XXH3_64bits_withSeed(data, size, seed);
}
#endif

uint64_t gf_hash64_paced(struct gf_pace *pace, struct gf_bytes bytes)
{
    XXH3_state_t state;

    if (bytes.size <= PIECE_SIZE)
        return gf_hash64(bytes.data, bytes.size, 0);
    XXH3_64bits_reset(&state);
    for (size_t at = 0; at < bytes.size; at += PIECE_SIZE) {
        size_t size = bytes.size - at < PIECE_SIZE ? bytes.size - at : PIECE_SIZE;

        XXH3_64bits_update(&state, bytes.data + at, size);
        gf_pace_step(pace, PIECE_SIZE / GF_PACE_STEP_SIZE);
    }
    return XXH3_64bits_digest(&state);
}
