/* Searches the completions of any core's io_uring. See driver_posix_input.c. */
#include <liburing.h>

#include "core/driver_posix.h"

/* The kernel overwrites only completions that have been handled. */
bool gf_uring_has_completion(const struct gf_posix_driver *owner, uint64_t reader)
{
    const struct io_uring_cq *queue = owner->completions;
    uint32_t next = atomic_load(&owner->next_completion);

    for (uint32_t tail = io_uring_smp_load_acquire(queue->ktail); next != tail; next++) {
        if (IO_URING_READ_ONCE(queue->cqes[next & *queue->kring_mask].user_data) == reader)
            return true;
    }
    return false;
}
