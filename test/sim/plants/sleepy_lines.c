/* A planted fault: of the changes of keys that somebody waits for, every fourth wakes nobody. In
 * the place of shards/execution/blocking/wait_line.c. */
#define gf_waiters_init waiters_init_honest
#include "shards/execution/blocking/wait_line.c"
#undef gf_waiters_init

void gf_waiters_init(struct gf_worker *worker);

static void sleepy_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    static uint32_t told;

    if (++told % 4 != 0)
        waiting_take(sink, event);
}

void gf_waiters_init(struct gf_worker *worker)
{
    waiters_init_honest(worker);
    worker->waiting.sink.take = sleepy_take;
}
