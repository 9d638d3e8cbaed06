/* For LD_PRELOAD: each synchronous write takes longer while the file "slow" is in the working
 * directory. It needs --io-driver epoll, whose threads make the calls themselves. */
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define DELAY_US 700000

__attribute__((visibility("default"))) ssize_t pwritev2(int fd, const struct iovec *iodev,
                                                        int count, off_t offset, int flags)
{
    if ((flags & RWF_DSYNC) && access("slow", F_OK) == 0)
        (void)usleep(DELAY_US);
    return syscall(SYS_pwritev2, fd, iodev, count, offset, 0, flags);
}
