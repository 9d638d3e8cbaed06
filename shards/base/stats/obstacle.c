/* Remembers when each cause has last refused a write. See obstacle.h. */
#include "shards/base/stats/obstacle.h"

#include "core/text.h"
#include "shards/worker.h"

/* At a limit, some writes pass and others do not. The state must not flicker with them. */
#define RECENT_NS UINT64_C(5000000000)

static const struct {
    const char *name, *code;
} causes[GF_OBSTACLES_COUNT] = {
    [GF_OBSTACLE_NONE] = {"no", NULL},          [GF_OBSTACLE_REPLICA] = {"replica", "READONLY "},
    [GF_OBSTACLE_SCRIPT] = {"script", "BUSY "}, [GF_OBSTACLE_HINTS] = {"hints", "HINTSFULL "},
    [GF_OBSTACLE_MEMORY] = {"memory", "OOM "},  [GF_OBSTACLE_DISK] = {"disk", "MISCONF "},
};

void gf_obstacle_note(struct gf_worker *worker, enum gf_obstacle cause)
{
    GF_ASSERT(cause < GF_OBSTACLES_COUNT);
    worker->stats.refuses_until_ns[cause] = worker->core->now_ns + RECENT_NS;
}

void gf_obstacle_note_error(struct gf_worker *worker, struct gf_bytes error)
{
    for (enum gf_obstacle cause = GF_OBSTACLE_NONE + 1; cause < GF_OBSTACLES_COUNT; cause++) {
        if (gf_text_take(&error, causes[cause].code))
            gf_obstacle_note(worker, cause);
    }
}

enum gf_obstacle gf_obstacle_recent(const struct gf_worker *worker)
{
    enum gf_obstacle cause = GF_OBSTACLES_COUNT - 1;

    while (cause > GF_OBSTACLE_NONE &&
           worker->stats.refuses_until_ns[cause] <= worker->core->now_ns)
        cause--;
    return cause;
}

const char *gf_obstacle_name(enum gf_obstacle cause)
{
    return causes[cause].name;
}
