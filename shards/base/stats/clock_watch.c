/* Jumps of the system's clock, while the server runs and between two runs. See clock_watch.h. */
#include "shards/base/stats/clock_watch.h"

#include "core/log.h"
#include "shards/server.h"
#include "shards/worker.h"

#define JUMP_MIN_US 100000      /* smaller ones are not logged */
#define READING_MAX_NS 1000000u /* for both clocks; more, and the thread was interrupted */
#define READING_TRIES 4u

/* Both at the same moment; false when every try was interrupted. */
static bool clocks_read(const struct gf_core *core, uint64_t *ret_now_ns, int64_t *ret_system_us)
{
    for (uint32_t tries = 0; tries < READING_TRIES; tries++) {
        *ret_now_ns = gf_core_clock_ns(core);
        *ret_system_us = (int64_t)core->driver->ops->wall_us(core->driver);
        if (gf_core_clock_ns(core) - *ret_now_ns <= READING_MAX_NS)
            return true;
    }
    return false;
}

static void jump_log(int64_t jump_us, int64_t lead_us)
{
    const char *direction = jump_us < 0 ? "back" : "forward";
    double jump_s = (double)(jump_us < 0 ? -jump_us : jump_us) / 1e6;

    if (lead_us < JUMP_MIN_US)
        gf_log_line(GF_LOG_WARNING, "the system's clock jumped %s by %.1f s", direction, jump_s);
    else
        gf_log_line(GF_LOG_WARNING,
                    "the system's clock jumped %s by %.1f s: the server's clock is %.1f s ahead, "
                    "and runs 1 %% slower until they agree",
                    direction, jump_s, (double)lead_us / 1e6);
}

void gf_clock_watch_tick(struct gf_worker *worker)
{
    struct gf_clock_watch *watch = &worker->clock_watch;
    struct gf_core *core = worker->core;
    int64_t system_us, offset_us, jump_us, lead_us;
    uint64_t now_ns;

    if (core->id != 0 || !clocks_read(core, &now_ns, &system_us))
        return;
    offset_us = system_us - (int64_t)(now_ns / 1000);
    jump_us = watch->offset_us == 0 ? 0 : offset_us - watch->offset_us;
    lead_us = (int64_t)gf_clock_read_us(gf_core_node_clock(core), now_ns) - system_us;
    watch->offset_us = offset_us;
    if (jump_us <= -JUMP_MIN_US || jump_us >= JUMP_MIN_US)
        jump_log(jump_us, lead_us);
    if (watch->is_ahead && lead_us <= 0)
        gf_log_line(GF_LOG_NOTICE, "the system's clock has caught up with the server's");
    watch->is_ahead = lead_us > (watch->is_ahead ? 0 : JUMP_MIN_US);
}

/* The limit is counted from the system's clock: the server's may have been raised by another core.
 * Without a limit, a clock that was once years ahead would stay so for good. */
void gf_clock_watch_resume(struct gf_worker *worker)
{
    const struct gf_clock_watch *watch = &worker->clock_watch;
    uint64_t now_ms = gf_core_now_ms(worker->core);
    uint64_t limit_ms = worker->server->started_ms + worker->settings.clock_max_lead * 1000;

    if (watch->logged_ms > now_ms && watch->logged_ms > limit_ms) {
        gf_log_line(GF_LOG_WARNING,
                    "the log is %.1f s ahead of the clock, more than clock-max-lead: the server's "
                    "clock does not follow it, and keys from that time expire late",
                    (double)(watch->logged_ms - now_ms) / 1e3);
        return;
    }
    if (watch->logged_ms > now_ms + JUMP_MIN_US / 1000)
        gf_log_line(GF_LOG_WARNING,
                    "the log is %.1f s ahead of the clock: the server's clock goes on from there, "
                    "and runs 1 %% slower until the system's has caught up",
                    (double)(watch->logged_ms - now_ms) / 1e3);
    gf_core_raise_clock(worker->core, watch->logged_ms * 1000);
}
