/* Ends the waits for room that cannot end by themselves.
 *
 * A command waits for room while it holds its locks, and these can be what keeps the room back: the
 * only value that could go out is its own, or the cleaner meets one of its records in every
 * segment. So a wait *stalls* when it has lasted for some ticks in which nothing was written. The
 * command then goes on above the limit.
 *
 * A slow disk is no stall: a write is in flight, or a read of the cleaner. Only its first pass over
 * a segment counts, since it repeats those that locks keep it from freeing.
 */
#include "shards/server.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define STALL_TICKS 5u

void gf_stall_tick(struct gf_cold *cold)
{
    struct gf_stall *stall = &cold->stall;
    bool has_progress = cold->file.writing_count > 0 || cold->file.writes != stall->writes_seen ||
                        gf_cleaner_reads_new_segment(cold);

    stall->writes_seen = cold->file.writes;
    stall->quiet_ticks = has_progress ? 0 : stall->quiet_ticks + 1;
    stall->waited_ticks = stall->has_waiter ? stall->waited_ticks + 1 : 0;
    stall->has_waiter = false;
    atomic_store_explicit(&cold->worker->maxmemory.is_spilling, stall->quiet_ticks < STALL_TICKS,
                          memory_order_relaxed);
}

bool gf_stall_may_wait_for_core(struct gf_cold *cold)
{
    cold->stall.has_waiter = true;
    return cold->stall.waited_ticks < STALL_TICKS || cold->stall.quiet_ticks < STALL_TICKS;
}

bool gf_stall_may_wait_for_node(struct gf_cold *cold)
{
    const struct gf_server *server = cold->worker->server;
    bool may_wait = gf_stall_may_wait_for_core(cold);

    for (uint16_t core = 0; core < server->cores_count && !may_wait; core++)
        may_wait = atomic_load_explicit(&server->workers[core].maxmemory.is_spilling,
                                        memory_order_relaxed);
    return may_wait;
}
