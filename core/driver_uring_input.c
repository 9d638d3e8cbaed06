/* Searches the completions of any core's io_uring. See driver_posix_input.c. */
#include <liburing.h>

#include "core/driver_posix.h"

/* The kernel overwrites only completions that have been handled. */
uint32_t gf_uring_received_size(const struct gf_posix_driver *owner, uint64_t reader)
{
    const struct io_uring_cq *queue = owner->completions;
    uint32_t next = atomic_load(&owner->next_completion);
    uint32_t size = 0;

    for (uint32_t tail = io_uring_smp_load_acquire(queue->ktail); next != tail; next++) {
        const struct io_uring_cqe *cqe = &queue->cqes[next & *queue->kring_mask];
        int32_t result = IO_URING_READ_ONCE(cqe->res);

        if (IO_URING_READ_ONCE(cqe->user_data) == reader)
            size += result > 0 ? (uint32_t)result : 1;
    }
    return size;
}
