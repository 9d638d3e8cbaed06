/* See source_clock.h. */
#include "shards/map/source_clock.h"

#include "modules/row.h"
#include "shards/worker.h"

uint64_t gf_source_clock_now_ms(const struct gf_worker *worker)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);

    return now_ms < worker->source_clock.lag_ms ? 1 : now_ms - worker->source_clock.lag_ms;
}

/* A stream stores the times of its commands, so it gets the latest one at which it is alive. */
static uint64_t stream_time_ms(const struct gf_worker *worker, const struct gf_exec *x)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);
    const struct gf_object *object = gf_keyspace_peek(
        x->keyspace, x->key_hash, x->args->words[x->command->key_first], x->now_ms);
    uint64_t expire_ms = object ? gf_object_expire_ms(object) : 0;

    return expire_ms != 0 && expire_ms <= now_ms ? expire_ms - 1 : now_ms;
}

void gf_source_clock_set(const struct gf_worker *worker, struct gf_exec *x)
{
    const struct gf_command *command = x->command;

    if (worker->source_clock.lag_ms == 0 || !(command->flags & GF_WRITE))
        return;
    x->now_ms = gf_source_clock_now_ms(worker);
    if (x->keyspace && command->group && strcmp(command->group, "stream") == 0)
        x->now_ms = stream_time_ms(worker, x);
}
