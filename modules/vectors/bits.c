/* A bitmap in chunks. See bits.h. */
#include "modules/vectors/bits.h"

#define WORD_BITS 64u
#define STEP_BITS 2048u /* empty ones that count as one step */

static uint64_t *word_of(const struct gf_vectors_bits *bits, uint32_t number)
{
    return gf_vectors_array_at(&bits->words, number / WORD_BITS);
}

bool gf_vectors_bits_reserve(struct gf_vectors_bits *bits, uint32_t number)
{
    return gf_vectors_array_reserve(&bits->words, number / WORD_BITS);
}

bool gf_vectors_bits_have(const struct gf_vectors_bits *bits, uint32_t number)
{
    return bits->count > 0 && (*word_of(bits, number) >> number % WORD_BITS & 1);
}

void gf_vectors_bits_put(struct gf_vectors_bits *bits, uint32_t number, bool is_member)
{
    if (gf_vectors_bits_have(bits, number) == is_member)
        return;
    *word_of(bits, number) ^= (uint64_t)1 << number % WORD_BITS;
    bits->count = is_member ? bits->count + 1 : bits->count - 1;
}

uint32_t gf_vectors_bits_after(const struct gf_vectors_bits *bits, uint32_t number,
                               struct gf_pace *pace)
{
    uint32_t from = number + 1;

    while (bits->count > 0 && gf_vectors_array_has(&bits->words, from / WORD_BITS)) {
        uint64_t rest = *word_of(bits, from) >> from % WORD_BITS;

        if (rest != 0)
            return from + (uint32_t)__builtin_ctzll(rest);
        from += WORD_BITS - from % WORD_BITS;
        if (from % STEP_BITS == 0)
            gf_pace_step(pace, 1);
    }
    return 0;
}
