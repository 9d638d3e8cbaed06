/* What the server does about the system's clock: it logs jumps, and a start does not go back behind
 * the times in the log. The clock itself is core/clock.h. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* Of one core; zeroed at the start. */
struct gf_clock_watch {
    int64_t offset_us;  /* the system's clock minus the monotonic one; 0: not looked at yet */
    bool is_ahead;      /* the server's clock, noticeably */
    uint64_t logged_ms; /* the latest time in the log */
};

/* gf_clock_watch_tick - log it if the system's clock has jumped, or has caught up. */
void gf_clock_watch_tick(struct gf_worker *worker);

/* gf_clock_watch_logged - the log that is being read has this time in it. */
static inline void gf_clock_watch_logged(struct gf_clock_watch *watch, uint64_t time_ms)
{
    if (time_ms > watch->logged_ms)
        watch->logged_ms = time_ms;
}

/* gf_clock_watch_resume - the log has been read: raise the clock to its latest time. */
void gf_clock_watch_resume(struct gf_worker *worker);
