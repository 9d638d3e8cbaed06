/* The numbers of a set that share their upper 16 bits. Functions return false without memory. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GF_DOCSET_CHUNK_RANGE 65536u
#define GF_DOCSET_CHUNK_WORDS (GF_DOCSET_CHUNK_RANGE / 64)
#define GF_DOCSET_CHUNK_NEAR 4u

struct gf_docset_chunk {
    uint16_t high;
    uint16_t capacity; /* GF_DOCSET_CHUNK_NEAR: `near`; more: `far`; 0: `bits` */
    uint32_t count;
    union {
        uint16_t near[GF_DOCSET_CHUNK_NEAR]; /* ascending, as is `far` */
        uint16_t *far;                       /* owned, as is `bits` */
        uint64_t *bits;
    };
};

static inline struct gf_docset_chunk gf_docset_chunk_empty(uint16_t high)
{
    return (struct gf_docset_chunk){.high = high, .capacity = GF_DOCSET_CHUNK_NEAR};
}

/* gf_docset_chunk_over - a chunk that borrows its bits, and is only read. */
struct gf_docset_chunk gf_docset_chunk_over(uint16_t high, uint64_t *bits);

bool gf_docset_chunk_has(const struct gf_docset_chunk *chunk, uint16_t low);

/* gf_docset_chunk_seek - where a walk begins that leaves out the numbers below `low`. */
uint32_t gf_docset_chunk_seek(const struct gf_docset_chunk *chunk, uint16_t low);
bool gf_docset_chunk_next(const struct gf_docset_chunk *chunk, uint32_t *at, uint32_t *ret_doc);
uint32_t gf_docset_chunk_take(const struct gf_docset_chunk *chunk, uint32_t *at, uint16_t low,
                              uint32_t width, uint32_t *docs);

bool gf_docset_chunk_add(struct gf_docset_chunk *chunk, uint16_t low, size_t *held);
void gf_docset_chunk_remove(struct gf_docset_chunk *chunk, uint16_t low, size_t *held);
void gf_docset_chunk_deinit(struct gf_docset_chunk *chunk, size_t *held);
size_t gf_docset_chunk_memory(const struct gf_docset_chunk *chunk);

bool gf_docset_chunk_unite(struct gf_docset_chunk *chunk, const struct gf_docset_chunk *other);

/* gf_docset_chunk_filter - keeps the numbers that `other` has; or those that it lacks. */
void gf_docset_chunk_filter(struct gf_docset_chunk *chunk, const struct gf_docset_chunk *other,
                            bool keeps_common);
uint32_t gf_docset_chunk_count_common(const struct gf_docset_chunk *a,
                                      const struct gf_docset_chunk *b);
