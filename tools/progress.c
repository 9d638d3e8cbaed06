/* One line now and then. */
#include "tools/progress.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define TERMINAL_MS 200
#define LOG_MS 10000

uint64_t progress_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

void progress_rest(uint64_t time_ms)
{
    const struct timespec pause = {.tv_sec = (time_t)(time_ms / 1000),
                                   .tv_nsec = (long)(time_ms % 1000) * 1000000};

    (void)nanosleep(&pause, NULL);
}

void progress_start(struct progress *progress, bool is_quiet)
{
    progress->is_quiet = is_quiet;
    progress->is_terminal = isatty(STDERR_FILENO);
    progress->told_ms = progress_now_ms();
}

void progress_tell(struct progress *progress, const char *format, ...)
{
    uint64_t now = progress_now_ms();
    va_list arguments;

    if (progress->is_quiet ||
        now - progress->told_ms < (progress->is_terminal ? TERMINAL_MS : LOG_MS))
        return;
    progress->told_ms = now;
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputs(progress->is_terminal ? PROGRESS_CLEAR "\r" : "\n", stderr);
}

void progress_end(const struct progress *progress)
{
    if (!progress->is_quiet && progress->is_terminal)
        fputs(PROGRESS_CLEAR, stderr);
}
