/* What the kernel receives into, for the io_uring driver: one ring of buffers, all of one size.
 *
 * The kernel takes a buffer for each piece that arrives; it is given back when the piece was read.
 * Buffers given back become visible to the kernel in batches.
 *
 * The kernel goes round the ring, so every buffer on it becomes resident. There are few at first,
 * and more each time the kernel finds none.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct io_uring;
struct io_uring_buf_ring;

#define GF_URING_BUFFERS_GROUP 0 /* the one group of provided buffers; sqe->buf_group */

struct gf_uring_buffers {
    struct io_uring_buf_ring *ring; /* owned; buffers the kernel may fill */
    char **data;                    /* owned; `count` buffers of `size` bytes, or NULL each */
    uint32_t size;
    uint32_t count;     /* a power of two */
    uint32_t allowed;   /* buffers from this index on are freed when they return */
    uint32_t present;   /* all below this index exist; at most `allowed` */
    uint32_t returning; /* added to `ring`, not yet visible to the kernel */
};

/* gf_uring_buffers_init - give the first buffers to the kernel.
 *
 * Returns    GF_OK or GF_EUNSUPPORTED; deinit is to be called in both cases.
 */
int gf_uring_buffers_init(struct gf_uring_buffers *buffers, struct io_uring *uring, uint32_t size,
                          uint32_t count);
/* gf_uring_buffers_deinit - when the io_uring is gone; accepts zeroed ones. */
void gf_uring_buffers_deinit(struct gf_uring_buffers *buffers);

static inline char *gf_uring_buffers_at(const struct gf_uring_buffers *buffers, uint32_t index)
{
    return buffers->data[index];
}

/* gf_uring_buffers_grow - the kernel has run out: add some, if the limit allows. */
void gf_uring_buffers_grow(struct gf_uring_buffers *buffers);
/* gf_uring_buffers_limit - have `size` bytes of them at most, but 16 buffers in any case. Those
 * that are too many go after their next use. */
void gf_uring_buffers_limit(struct gf_uring_buffers *buffers, size_t size);

/* gf_uring_buffers_return - nobody reads this one any more. */
void gf_uring_buffers_return(struct gf_uring_buffers *buffers, uint32_t index);
/* gf_uring_buffers_publish - the kernel sees all that were returned. */
void gf_uring_buffers_publish(struct gf_uring_buffers *buffers);
