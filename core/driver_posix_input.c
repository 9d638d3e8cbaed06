/* Tells any thread whether a connection has input that its reader has not handled.
 *
 * Bytes go from the socket to io_uring's completions, and from there to the reader's `done`. The
 * check follows the same order, so bytes that move on meanwhile are found at their next place.
 * Bytes that the kernel is just copying out of the socket count as not having arrived.
 */
#include <poll.h>
#include <sys/ioctl.h>

#include "core/driver_posix.h"

struct gf_input gf_posix_input(struct gf_driver *driver, int handle)
{
    const struct gf_op *reader =
        gf_posix_handle_at((struct gf_posix_driver *)driver, handle)->reader;

    return (struct gf_input){.driver = driver, .handle = handle, .reader = (uintptr_t)reader};
}

bool gf_posix_input_waits(struct gf_driver *driver, const struct gf_input *input)
{
    const struct gf_posix_driver *owner = (const struct gf_posix_driver *)input->driver;

    if (poll(&(struct pollfd){.fd = input->handle, .events = POLLIN}, 1, 0) != 0)
        return true;
    if (owner->completions && gf_uring_received_size(owner, input->reader) > 0)
        return true;
    return driver != input->driver && atomic_load(&owner->delivering) == input->reader;
}

struct gf_input_sizes gf_posix_input_sizes(struct gf_driver *driver, const struct gf_input *input)
{
    struct gf_posix_driver *posix = (struct gf_posix_driver *)driver;
    const struct gf_posix_handle *entry = gf_posix_handle_at(posix, input->handle);
    int unread;

    if (!entry->reader || (uintptr_t)entry->reader != input->reader ||
        ioctl(input->handle, FIONREAD, &unread) != 0)
        return (struct gf_input_sizes){0};
    return (struct gf_input_sizes){
        .delivered = entry->delivered,
        .waiting = (uint32_t)unread +
                   (posix->completions ? gf_uring_received_size(posix, input->reader) : 0),
    };
}
