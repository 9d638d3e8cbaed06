/* What both real drivers have in common: whole files, clocks, randomness, and figures. */
#include "core/driver_posix.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/text.h"

#define NS_PER_S 1000000000ull
#define NS_PER_US 1000ull
#define FILE_MODE 0600           /* of a new file: it may hold a password */
#define FILE_SIZE_MAX (1u << 30) /* of a file that is read whole */

static uint64_t clock_read_ns(clockid_t clock)
{
    struct timespec time;

    clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * NS_PER_S + (uint64_t)time.tv_nsec;
}

/* It counts on while the machine is suspended, so that a lease runs out there, too. */
uint64_t gf_posix_now_ns(struct gf_driver *driver)
{
    (void)driver;
    return clock_read_ns(CLOCK_BOOTTIME);
}

uint64_t gf_posix_wall_us(struct gf_driver *driver)
{
    (void)driver;
    return clock_read_ns(CLOCK_REALTIME) / NS_PER_US;
}

static uint64_t usage_read_ns(int who, bool system)
{
    struct rusage usage;
    const struct timeval *time = system ? &usage.ru_stime : &usage.ru_utime;

    getrusage(who, &usage);
    return (uint64_t)time->tv_sec * NS_PER_S + (uint64_t)time->tv_usec * NS_PER_US;
}

uint64_t gf_posix_cpu_ns(struct gf_driver *driver, bool system)
{
    (void)driver;
    return usage_read_ns(RUSAGE_SELF, system);
}

uint64_t gf_posix_thread_cpu_ns(struct gf_driver *driver, bool system)
{
    (void)driver;
    return usage_read_ns(RUSAGE_THREAD, system);
}

void gf_posix_sleep(struct gf_driver *driver, uint64_t duration_ns)
{
    struct timespec left = {.tv_sec = (time_t)(duration_ns / NS_PER_S),
                            .tv_nsec = (long)(duration_ns % NS_PER_S)};

    (void)driver;
    while (nanosleep(&left, &left) != 0 && errno == EINTR)
        continue;
}

void gf_posix_end(struct gf_driver *driver, int status)
{
    (void)driver;
    _exit(status);
}

void gf_posix_random(struct gf_driver *driver, void *bytes, size_t size)
{
    char *place = bytes;

    (void)driver;
    while (size > 0) {
        ssize_t count = getrandom(place, size, 0);

        GF_ASSERT(count > 0 || errno == EINTR);
        if (count < 0)
            continue;
        place += count;
        size -= (size_t)count;
    }
}

/* Without stdio: an allocation can make the allocator free pages with its delay, and then the purge
 * for which this figure is asked no longer gets at them. */
uint64_t gf_posix_resident_size(struct gf_driver *driver)
{
    int handle = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    char text[64];
    struct gf_bytes rest = {.data = text};
    uint64_t pages;
    ssize_t size;

    (void)driver;
    if (handle < 0)
        return 0;
    size = read(handle, text, sizeof(text));
    close(handle);
    rest.size = size > 0 ? (size_t)size : 0;
    (void)gf_text_cut(&rest, ' '); /* all pages; the resident ones follow */
    if (!gf_bytes_parse_u64(gf_text_cut(&rest, ' '), &pages))
        return 0;
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* The main thread is never pinned, so it has the CPUs of the process. */
uint64_t gf_posix_idle_ns(struct gf_driver *driver)
{
    FILE *file = fopen("/proc/stat", "re");
    unsigned long long idle, waiting, ticks = 0;
    char line[256];
    cpu_set_t cpus;
    unsigned cpu;

    (void)driver;
    if (!file)
        return 0;
    if (sched_getaffinity(getpid(), sizeof(cpus), &cpus) == 0 && fgets(line, sizeof(line), file)) {
        while (fgets(line, sizeof(line), file) &&
               sscanf(line, "cpu%u %*u %*u %*u %llu %llu", &cpu, &idle, &waiting) == 3)
            ticks += CPU_ISSET(cpu, &cpus) ? idle + waiting : 0;
    }
    fclose(file);
    return ticks * (NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK));
}

static int file_read_all(int file, char *data, size_t size)
{
    size_t place = 0;

    while (place < size) {
        ssize_t count = read(file, data + place, size - place);

        if (count < 0 && errno == EINTR)
            continue;
        if (count <= 0)
            return GF_EIO; /* an error, or it shrank while it was read */
        place += (size_t)count;
    }
    return GF_OK;
}

int gf_posix_file_read(struct gf_driver *driver, const char *path, char **ret_data,
                       size_t *ret_size)
{
    struct stat state;
    char *data = NULL;
    int error;
    int file = open(path, O_RDONLY | O_CLOEXEC);

    (void)driver;
    if (file < 0)
        return gf_posix_error(errno);
    error = GF_EINVAL;
    if (fstat(file, &state) < 0 || !S_ISREG(state.st_mode) || state.st_size > FILE_SIZE_MAX)
        goto out;
    error = GF_ENOMEM;
    data = gf_alloc_try(GF_MEMORY_OTHER, (size_t)state.st_size);
    if (!data)
        goto out;
    error = file_read_all(file, data, (size_t)state.st_size);
    if (error != GF_OK)
        goto out;
    *ret_data = data;
    *ret_size = (size_t)state.st_size;
    data = NULL;

out:
    gf_free(GF_MEMORY_OTHER, data);
    close(file);
    return error;
}

/* Why a write or a sync has just failed. */
static int write_error(void)
{
    return gf_posix_error(errno) == GF_ENOSPACE ? GF_ENOSPACE : GF_EIO;
}

static int file_write_synced(int file, struct gf_bytes content)
{
    while (content.size > 0) {
        ssize_t count = write(file, content.data, content.size);

        if (count < 0 && errno == EINTR)
            continue;
        if (count <= 0)
            return count < 0 ? write_error() : GF_EIO;
        content.data += count;
        content.size -= (size_t)count;
    }
    return fsync(file) == 0 ? GF_OK : write_error();
}

/* An empty file that whoever may not read `path` may not read either. */
static int file_create_like(const char *path, const char *beside)
{
    struct stat state;
    bool known = stat(path, &state) == 0;
    mode_t mode = known ? state.st_mode & 0777 : FILE_MODE;
    int file;

    (void)unlink(beside); /* a rest of an attempt that ended half-way */
    file = open(beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (file >= 0 && known)
        (void)fchmod(file, mode); /* without it the umask only takes permissions away */
    return file;
}

int gf_posix_file_replace(struct gf_driver *driver, const char *path, struct gf_bytes content)
{
    char beside[PATH_MAX];
    int error;
    int file;

    (void)driver;
    if ((size_t)snprintf(beside, sizeof(beside), "%s.new", path) >= sizeof(beside))
        return GF_EINVAL;
    file = file_create_like(path, beside);
    if (file < 0)
        return gf_posix_error(errno);
    error = file_write_synced(file, content);
    if (close(file) < 0 && error == GF_OK)
        error = GF_EIO;
    if (error == GF_OK && rename(beside, path) < 0)
        error = gf_posix_error(errno);
    if (error != GF_OK) {
        (void)unlink(beside); /* it may not even be there */
        return error;
    }
    return gf_posix_dir_sync(path);
}
