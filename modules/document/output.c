/* See output.h. */
#include "modules/document/output.h"

#include "modules/document/node.h"
#include "protocol/reply_budget.h"

#define CAPACITY_MIN 64u
#define EXACT_SIZE_MAX (1u << 20) /* a block up to this size is taken without slack ... */
#define SLACK_PART 16u            /* ... and a larger one with at most this part */

/* Not by realloc, which cannot pause. */
static char *bytes_copy(struct gf_doc_output *out, enum gf_memory_kind kind, size_t capacity)
{
    char *data = gf_alloc_try(kind, capacity);

    if (data)
        gf_pace_copy(out->budget->pace, data, gf_doc_output_bytes(out));
    else
        gf_budget_close(out->budget, GF_BUDGET_NO_MEMORY);
    return data;
}

bool gf_doc_output_grow(struct gf_doc_output *out, size_t size)
{
    size_t paid = out->is_on_heap ? out->buf.capacity : 0;
    size_t needed = out->buf.size + size;
    size_t capacity = 2 * out->buf.capacity + CAPACITY_MIN;
    char *data;

    if (needed > GF_DOC_SIZE_MAX)
        return gf_budget_close(out->budget, GF_BUDGET_NO_BYTES);
    if (out->is_scratch && out->budget->is_for_client && !gf_reply_may_buffer(needed))
        return gf_budget_close(out->budget, GF_BUDGET_NO_MEMORY);
    if (capacity - paid > out->budget->bytes_left)
        capacity = paid + out->budget->bytes_left;
    if (capacity > GF_DOC_SIZE_MAX)
        capacity = GF_DOC_SIZE_MAX;
    if (capacity < needed)
        capacity = needed;
    data = gf_budget_take(out->budget, capacity - paid)
               ? bytes_copy(out, gf_doc_output_kind(out), capacity)
               : NULL;
    if (!data)
        return false;
    if (out->is_on_heap)
        gf_free(gf_doc_output_kind(out), out->buf.data);
    out->buf.data = data;
    out->buf.capacity = capacity;
    out->is_on_heap = true;
    return true;
}

void gf_doc_output_append(struct gf_doc_output *out, struct gf_bytes bytes)
{
    char *to;

    if (bytes.size == 0 || !gf_budget_step(out->budget, bytes.size / GF_PACE_STEP_SIZE))
        return;
    to = gf_doc_output_extend(out, bytes.size);
    if (to)
        gf_pace_copy(out->budget->pace, to, bytes);
}

bool gf_doc_output_take(struct gf_doc_output *out, struct gf_bytes *ret_block)
{
    struct gf_bytes block = gf_doc_output_bytes(out);

    if (!gf_budget_is_open(out->budget))
        return false;
    if (out->is_on_heap && !out->is_scratch && block.size > EXACT_SIZE_MAX &&
        out->buf.capacity - block.size <= block.size / SLACK_PART)
        out->buf.data = NULL;
    else
        block.data = bytes_copy(out, GF_MEMORY_DATA, block.size);
    gf_doc_output_deinit(out);
    if (block.data)
        *ret_block = block;
    return block.data != NULL;
}
