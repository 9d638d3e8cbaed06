/* For LD_PRELOAD: the kernel seems to have pages of $GF_PAGE_KIB KiB. Mappings begin at such a
 * page, an address elsewhere is fatal, and advice reaches to the end of the last page.
 *
 * Only the program's own calls are changed. Its libraries, and sysconf, stay with the real size,
 * which is also the unit of /proc/self/statm. */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Written before the program begins. */
static struct {
    size_t page_size;
    struct dl_find_object program;
} pretence;

__attribute__((constructor)) static void pretence_init(void)
{
    const char *kib = getenv("GF_PAGE_KIB");

    if (!kib || _dl_find_object((void *)getauxval(AT_ENTRY), &pretence.program) != 0)
        abort();
    pretence.page_size = strtoul(kib, NULL, 10) << 10;
}

static bool is_in_program(const void *caller)
{
    return caller >= pretence.program.dlfo_map_start && caller < pretence.program.dlfo_map_end;
}

static size_t round_up(size_t size)
{
    return (size + pretence.page_size - 1) & ~(pretence.page_size - 1);
}

/* The size that the kernel would act on. */
static size_t range_size(const void *caller, const void *address, size_t size)
{
    if (!is_in_program(caller))
        return size;
    if ((uintptr_t)address % pretence.page_size != 0)
        abort();
    return round_up(size);
}

int getpagesize(void)
{
    return (int)(is_in_program(__builtin_return_address(0)) ? pretence.page_size
                                                            : getauxval(AT_PAGESZ));
}

void *mmap(void *addr, size_t len, int prot, int flags, int fd, off_t offset)
{
    size_t room = round_up(len) + pretence.page_size;
    uintptr_t begin, aligned, end;

    if (!is_in_program(__builtin_return_address(0)) || addr || !(flags & MAP_ANONYMOUS))
        return (void *)syscall(SYS_mmap, addr, len, prot, flags, fd, offset);
    begin = (uintptr_t)syscall(SYS_mmap, NULL, room, prot, flags, fd, offset);
    if ((void *)begin == MAP_FAILED)
        return MAP_FAILED;
    aligned = round_up(begin);
    end = aligned + round_up(len);
    (void)munmap((void *)begin, aligned - begin); /* fails if there is nothing to cut */
    (void)munmap((void *)end, begin + room - end);
    return (void *)aligned;
}

int madvise(void *addr, size_t len, int advice)
{
    return (int)syscall(SYS_madvise, addr, range_size(__builtin_return_address(0), addr, len),
                        advice);
}

int mprotect(void *addr, size_t len, int prot)
{
    return (int)syscall(SYS_mprotect, addr, range_size(__builtin_return_address(0), addr, len),
                        prot);
}
