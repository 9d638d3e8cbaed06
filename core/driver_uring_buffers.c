/* The provided buffers of the io_uring driver. */
#include "core/driver_uring_buffers.h"

#include <liburing.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/error.h"
#include "core/pages.h"

#define RECYCLE_BATCH 32 /* buffers given back at once */
#define GROW_COUNT 4     /* buffers added at once */
#define ALLOWED_MIN 16

void gf_uring_buffers_publish(struct gf_uring_buffers *buffers)
{
    if (buffers->returning == 0)
        return;
    io_uring_buf_ring_advance(buffers->ring, (int)buffers->returning);
    buffers->returning = 0;
}

static __attribute__((noinline)) void buffer_free(struct gf_uring_buffers *buffers, uint32_t index)
{
    GF_ASSERT(index < buffers->count);
    gf_free(GF_MEMORY_BUFFERS, buffers->data[index]);
    buffers->data[index] = NULL;
}

void gf_uring_buffers_return(struct gf_uring_buffers *buffers, uint32_t index)
{
    if (GF_UNLIKELY(index >= buffers->allowed)) {
        buffer_free(buffers, index);
        return;
    }
    io_uring_buf_ring_add(buffers->ring, gf_uring_buffers_at(buffers, index), buffers->size,
                          (unsigned short)index, io_uring_buf_ring_mask(buffers->count),
                          (int)buffers->returning++);
    if (buffers->returning == RECYCLE_BATCH)
        gf_uring_buffers_publish(buffers);
}

void gf_uring_buffers_grow(struct gf_uring_buffers *buffers)
{
    for (uint32_t i = 0; i < GROW_COUNT && buffers->present < buffers->allowed; i++) {
        uint32_t index = buffers->present++;

        if (buffers->data[index])
            continue; /* it has outlived a lower limit */
        buffers->data[index] = gf_alloc(GF_MEMORY_BUFFERS, buffers->size);
        gf_uring_buffers_return(buffers, index);
    }
}

void gf_uring_buffers_limit(struct gf_uring_buffers *buffers, size_t size)
{
    size_t count = size / buffers->size < ALLOWED_MIN ? ALLOWED_MIN : size / buffers->size;

    buffers->allowed = count < buffers->count ? (uint32_t)count : buffers->count;
    if (buffers->present > buffers->allowed)
        buffers->present = buffers->allowed;
}

int gf_uring_buffers_init(struct gf_uring_buffers *buffers, struct io_uring *uring, uint32_t size,
                          uint32_t count)
{
    struct io_uring_buf_reg registration = {.ring_entries = count, .bgid = GF_URING_BUFFERS_GROUP};
    int error;

    GF_ASSERT((count & (count - 1)) == 0);
    *buffers = (struct gf_uring_buffers){.size = size, .count = count, .allowed = count};
    buffers->ring = gf_alloc_aligned(GF_MEMORY_BUFFERS, count * sizeof(struct io_uring_buf),
                                     gf_system_page_size());
    buffers->data = gf_alloc_zero(GF_MEMORY_BUFFERS, count * sizeof(*buffers->data));
    io_uring_buf_ring_init(buffers->ring);
    registration.ring_addr = (uintptr_t)buffers->ring;
    error = io_uring_register_buf_ring(uring, &registration, 0);
    if (error < 0)
        return error == -ENOMEM ? GF_ENOMEM : GF_EUNSUPPORTED;
    gf_uring_buffers_grow(buffers);
    gf_uring_buffers_publish(buffers);
    return GF_OK;
}

void gf_uring_buffers_deinit(struct gf_uring_buffers *buffers)
{
    for (uint32_t i = 0; i < buffers->count; i++)
        buffer_free(buffers, i);
    gf_free(GF_MEMORY_BUFFERS, buffers->ring);
    gf_free(GF_MEMORY_BUFFERS, buffers->data);
}
