/* See attempt.h. */
#include "shards/services/from_redis/attempt.h"

#include <stdarg.h>
#include <stdio.h>

#include "shards/worker.h"

void gf_attempt_make_printable(char *why)
{
    for (char *at = why; *at; at++) {
        if (*at < ' ' || *at > '~' || *at == '=') /* INFO's readers split a line at that */
            *at = '?';
    }
}

bool gf_attempt_end(struct gf_attempt *attempt, enum gf_attempt_outcome outcome, const char *format,
                    ...)
{
    va_list arguments;

    if (!gf_attempt_is_open(attempt))
        return false;
    attempt->outcome = outcome;
    va_start(arguments, format);
    vsnprintf(attempt->why, sizeof(attempt->why), format, arguments);
    va_end(arguments);
    gf_attempt_make_printable(attempt->why);
    gf_routines_wake(attempt->routines);
    return false;
}

bool gf_attempt_wait(struct gf_attempt *attempt)
{
    if (gf_attempt_is_open(attempt))
        gf_routines_wait(attempt->routines);
    return gf_attempt_is_open(attempt);
}

bool gf_attempt_rest(struct gf_attempt *attempt, uint64_t duration_ns)
{
    uint64_t end_ns = gf_attempt_now_ns(attempt) + duration_ns;

    while (gf_attempt_now_ns(attempt) < end_ns && gf_attempt_wait(attempt))
        continue;
    return gf_attempt_is_open(attempt);
}

uint64_t gf_attempt_now_ns(const struct gf_attempt *attempt)
{
    return attempt->worker->core->now_ns;
}
