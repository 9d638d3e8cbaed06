/* See driver_uring_ring.h. */
#include "core/driver_uring_ring.h"

#include <errno.h>
#include <liburing.h>

#include "core/assert.h"
#include "core/error.h"

#define NS_PER_S 1000000000ull
#define QUEUE_SIZE_MAX 4096  /* submissions; more than that are flushed in between */
#define COMPLETIONS_FACTOR 8 /* completions per submission: multishots give many */

#ifndef IORING_FEAT_NO_IOWAIT /* Linux 6.15 */
#define IORING_FEAT_NO_IOWAIT (1u << 17)
#define IORING_ENTER_NO_IOWAIT (1u << 7)
#endif

int gf_uring_ring_init(struct io_uring *ring, uint32_t queue_size, uint32_t *ret_wait_flags)
{
    static const unsigned flags[] = {
        IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_TASKRUN_FLAG,
        IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_COOP_TASKRUN | IORING_SETUP_TASKRUN_FLAG,
    };
    int error = -EINVAL;

    if (queue_size > QUEUE_SIZE_MAX)
        queue_size = QUEUE_SIZE_MAX;
    for (size_t i = 0; error == -EINVAL && i < GF_COUNT(flags); i++) {
        struct io_uring_params params = {
            .flags = flags[i] | IORING_SETUP_SUBMIT_ALL | IORING_SETUP_CQSIZE | IORING_SETUP_CLAMP,
            .cq_entries = queue_size * COMPLETIONS_FACTOR,
        };

        error = io_uring_queue_init_params(queue_size, ring, &params);
    }
    if (error == -EMFILE || error == -ENFILE)
        return GF_EMFILE;
    if (error < 0)
        return error == -ENOMEM ? GF_ENOMEM : GF_EUNSUPPORTED;
    *ret_wait_flags = IORING_ENTER_GETEVENTS | IORING_ENTER_EXT_ARG;
    if (io_uring_register_ring_fd(ring) == 1) /* saves a reference count per call */
        *ret_wait_flags |= IORING_ENTER_REGISTERED_RING;
    return GF_OK;
}

/* liburing can pass NO_IOWAIT only since 2.10, so this makes the call itself. */
int gf_uring_ring_wait(struct io_uring *ring, uint32_t wait_flags, uint32_t count,
                       uint64_t timeout_ns, bool waits_for_disk)
{
    struct __kernel_timespec timeout = {.tv_sec = (long long)(timeout_ns / NS_PER_S),
                                        .tv_nsec = (long long)(timeout_ns % NS_PER_S)};
    struct io_uring_getevents_arg arg = {.ts = timeout_ns == UINT64_MAX ? 0 : (uintptr_t)&timeout};

    if (io_uring_sq_ready(ring) == 0 && io_uring_cq_ready(ring) >= count)
        return 0;
    if (!waits_for_disk && (ring->features & IORING_FEAT_NO_IOWAIT))
        wait_flags |= IORING_ENTER_NO_IOWAIT;
    ring->sq.sqe_head = ring->sq.sqe_tail;
    io_uring_smp_store_release(ring->sq.ktail, ring->sq.sqe_tail);
    return io_uring_enter2((unsigned)ring->enter_ring_fd, io_uring_sq_ready(ring), count,
                           wait_flags, (void *)&arg, sizeof(arg));
}
