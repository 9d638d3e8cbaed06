/* For LD_PRELOAD: each synchronous write takes longer while the file "slow" is in the working
 * directory, and each read of cold values while "slow-cold" is. It needs --io-driver epoll, whose
 * threads make the calls themselves. */
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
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

static bool holds_cold_values(int fd)
{
    char link[PATH_MAX];
    char path[PATH_MAX] = "";

    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, "/cold-") != NULL;
}

__attribute__((visibility("default"))) ssize_t preadv(int fd, const struct iovec *iovec, int count,
                                                      off_t offset)
{
    if (access("slow-cold", F_OK) == 0 && holds_cold_values(fd))
        (void)usleep(DELAY_US);
    return syscall(SYS_preadv, fd, iovec, count, offset, 0);
}
