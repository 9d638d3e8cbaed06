/* The words of a command: their size, and copies that outlive the receive buffer. */
#pragma once

#include <stdint.h>
#include <string.h>

#include "core/alloc.h"
#include "core/bytes.h"

/* gf_words_size - the bytes of all words. */
static inline size_t gf_words_size(const struct gf_bytes *words, uint32_t count)
{
    size_t size = 0;

    for (uint32_t i = 0; i < count; i++)
        size += words[i].size;
    return size;
}

/* gf_words_copy_size - the bytes that a copy needs: the array, then the bytes of the words. */
static inline size_t gf_words_copy_size(const struct gf_bytes *words, uint32_t count)
{
    size_t size = count * sizeof(*words);

    for (uint32_t i = 0; i < count; i++)
        size += words[i].size;
    return size;
}

/* gf_words_copy_to - `copies` has room for gf_words_copy_size bytes. */
static inline void gf_words_copy_to(const struct gf_bytes *words, uint32_t count,
                                    struct gf_bytes *copies)
{
    char *bytes = (char *)&copies[count];

    for (uint32_t i = 0; i < count; i++) {
        if (words[i].size > 0)
            memcpy(bytes, words[i].data, words[i].size);
        copies[i] = (struct gf_bytes){.data = bytes, .size = words[i].size};
        bytes += words[i].size;
    }
}

/* gf_words_copy - a copy in one block of GF_MEMORY_BUFFERS, which the caller frees. */
static inline struct gf_bytes *gf_words_copy(const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes *copies = gf_alloc(GF_MEMORY_BUFFERS, gf_words_copy_size(words, count));

    gf_words_copy_to(words, count, copies);
    return copies;
}
