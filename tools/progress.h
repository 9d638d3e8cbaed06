/* How far a long-running program is, on stderr: at a terminal one line that changes, elsewhere a
 * new line every ten seconds. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PROGRESS_CLEAR "\033[K" /* what is left of the line that the cursor is in */

struct progress {
    bool is_quiet;
    bool is_terminal;
    uint64_t told_ms; /* when something was told last */
};

void progress_start(struct progress *progress, bool is_quiet);

/* progress_tell - a line without its end, if it is time for one. */
void progress_tell(struct progress *progress, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* progress_end - what comes next on the terminal begins at an empty line. */
void progress_end(const struct progress *progress);

/* progress_now_ms - some clock that never goes back. */
uint64_t progress_now_ms(void);

/* progress_rest - sleeps so long, or until a signal. */
void progress_rest(uint64_t time_ms);
