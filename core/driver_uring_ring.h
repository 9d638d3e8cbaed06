/* Making the ring of the io_uring driver, and waiting on it, as well as each kernel can. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct io_uring;

/* gf_uring_ring_init - makes the ring with the best flags that the kernel knows.
 *
 * ret_wait_flags  for gf_uring_ring_wait
 * Returns         GF_OK, GF_EMFILE, GF_ENOMEM; or GF_EUNSUPPORTED, also without multishot receives
 */
int gf_uring_ring_init(struct io_uring *ring, uint32_t queue_size, uint32_t *ret_wait_flags);

/* gf_uring_ring_wait - submits, and waits for `count` completions.
 *
 * timeout_ns      UINT64_MAX: for ever
 * waits_for_disk  the system may count the time as iowait
 * Returns         as io_uring_enter, with errors as negative numbers
 */
int gf_uring_ring_wait(struct io_uring *ring, uint32_t wait_flags, uint32_t count,
                       uint64_t timeout_ns, bool waits_for_disk);
