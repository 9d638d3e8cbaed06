/* A growing buffer for blocks and texts, which is paid from a budget and pauses while it copies.
 *
 *     struct gf_doc_output out = {.budget = budget};
 *
 * When it cannot grow, its budget ends, and its bytes are of no use. So a caller may write a lot,
 * and look at the budget once.
 */
#pragma once

#include "core/alloc.h"
#include "modules/budget.h"

struct gf_doc_output {
    struct gf_buf buf;        /* at most GF_DOC_SIZE_MAX bytes; not for gf_buf's functions */
    struct gf_budget *budget; /* borrowed */
    bool is_on_heap;          /* buf.data is from gf_alloc */
    bool is_scratch; /* it will not be stored, so it counts as a buffer and evicts little */
};

static inline enum gf_memory_kind gf_doc_output_kind(const struct gf_doc_output *out)
{
    return out->is_scratch ? GF_MEMORY_BUFFERS : GF_MEMORY_DATA;
}

/* gf_doc_output_in - an output that allocates nothing until the caller's `room` is full. */
static inline struct gf_doc_output gf_doc_output_in(void *room, size_t size,
                                                    struct gf_budget *budget)
{
    return (struct gf_doc_output){.buf = {.data = room, .capacity = size}, .budget = budget};
}

/* gf_doc_output_deinit - frees the bytes, and gives them back to the budget. */
static inline void gf_doc_output_deinit(struct gf_doc_output *out)
{
    if (out->is_on_heap) {
        gf_free(gf_doc_output_kind(out), out->buf.data);
        gf_budget_give(out->budget, out->buf.capacity);
    }
    *out = (struct gf_doc_output){.budget = out->budget, .is_scratch = out->is_scratch};
}

static inline struct gf_bytes gf_doc_output_bytes(const struct gf_doc_output *out)
{
    return (struct gf_bytes){.data = out->buf.data, .size = out->buf.size};
}

/* gf_doc_output_grow - the slow half of gf_doc_output_reserve. */
bool gf_doc_output_grow(struct gf_doc_output *out, size_t size);

/* gf_doc_output_reserve - makes room for `size` more bytes. */
static inline bool gf_doc_output_reserve(struct gf_doc_output *out, size_t size)
{
    return GF_LIKELY(out->buf.capacity - out->buf.size >= size) || gf_doc_output_grow(out, size);
}

/* gf_doc_output_extend - adds `size` > 0 bytes, which the caller writes. Returns them, or NULL. */
static inline void *gf_doc_output_extend(struct gf_doc_output *out, size_t size)
{
    if (!gf_doc_output_reserve(out, size))
        return NULL;
    out->buf.size += size;
    return out->buf.data + out->buf.size - size;
}

/* gf_doc_output_append - `bytes` are not in the output itself. */
void gf_doc_output_append(struct gf_doc_output *out, struct gf_bytes bytes);

/* gf_doc_output_take - the bytes in a block of gf_alloc(GF_MEMORY_DATA) without much slack, as for
 * a struct gf_value. The caller owns the block, and still calls deinit. False: no memory. */
bool gf_doc_output_take(struct gf_doc_output *out, struct gf_bytes *ret_block);
