/* A last word when the process crashes: by a bad access, an overflowed stack, or a panic. */
#pragma once

#include <stddef.h>

#define GF_CRASH_STACK_SIZE (64u << 10)

/* gf_crash_watch - before any thread starts. `report` runs on the thread that has crashed. When it
 * returns, the process ends as it would have without it. `argv` is borrowed for good. */
void gf_crash_watch(void (*report)(int signal_number), char **argv);

/* gf_crash_use_stack - GF_CRASH_STACK_SIZE bytes on which this thread reports, unless a sanitizer
 * has given it others. gf_crash_leave_stack - before those bytes go. */
void gf_crash_use_stack(void *stack);
void gf_crash_leave_stack(const void *stack);

/* gf_crash_restart - from `report`: runs the program again, under the same process id. Returns only
 * if the system refuses. */
void gf_crash_restart(void);
