/* The tarball runs each program through a loader of its own (tools/deb/launcher). The kernel then
 * takes that loader for the program, and argv[0] is the path of the launcher. */
#include "core/program.h"

#include <errno.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

const char *gf_program_path(char *path, size_t size)
{
    ssize_t length;

    if (getauxval(AT_BASE) != 0) { /* the kernel has mapped a loader beside the program */
        length = readlink("/proc/self/exe", path, size - 1);
    } else {
        length = (ssize_t)strnlen(program_invocation_name, size - 1);
        memcpy(path, program_invocation_name, (size_t)length);
    }
    path[length > 0 ? length : 0] = '\0';
    return path;
}
