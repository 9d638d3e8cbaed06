/* Where this program is, so that it can start itself again, or a program beside it. */
#pragma once

#include <stddef.h>

/* gf_program_path - writes the path to `path`, and returns that. It is empty if the system does not
 * tell. A signal handler may call this. */
const char *gf_program_path(char *path, size_t size);
