/* A second copy of apply.c, under other names, whose groups are a list. */
#include "support/follower_fixture.h"

#include "core/core.h"
#include "shards/storage/memory/overflow.h"

static struct follower *followers[GF_CORES_MAX];

static struct follower *follower_here(void)
{
    return followers[gf_core_here()->id];
}

static bool list_next(struct gf_play *ret_play)
{
    struct follower *follower = follower_here();

    if (follower->pulled == follower->count)
        return false;
    *ret_play = follower->plays[follower->pulled++];
    return true;
}

#define gf_replicas_next(replicas, ret_play) list_next(ret_play)
#define gf_replicas_rewind(replicas) follower_here()->rewinds++
#define gf_replicas_standing(replicas) (*follower_here())
#define gf_overflow_look(worker, replicas) (void)(worker) /* it has no replicas to halt */
#define gf_apply_start copy_start
#define gf_apply_may_go_on copy_may_go_on
#define gf_apply_go_on copy_go_on
#define gf_apply_leave copy_leave
#define gf_apply_stop copy_stop
#define gf_apply_is_at copy_is_at
#define gf_apply_is_idle copy_is_idle
#define gf_apply_is_whole copy_is_whole
#define gf_apply_pause copy_pause
#define gf_apply_resume copy_resume
#include "shards/storage/log/apply.c" /* NOLINT(bugprone-suspicious-include) */

void follower_start(struct follower *follower, struct gf_worker *worker)
{
    *follower = (struct follower){.worker = worker};
    followers[worker->core->id] = follower;
    worker->layout.reads_on_followers = true;
    gf_apply_start(worker);
}

void follower_stop(struct follower *follower)
{
    gf_apply_leave(follower->worker);
    GF_ASSERT(gf_apply_is_idle(follower->worker));
    gf_apply_stop(follower->worker);
    for (uint32_t i = 0; i < follower->count; i++)
        gf_buf_deinit(&follower->entries[i]);
}

void follower_play(struct follower *follower, enum gf_play_kind kind, uint16_t group,
                   struct gf_buf *entry)
{
    uint32_t i = follower->count++;

    GF_ASSERT(i < FOLLOWER_PLAYS_MAX);
    follower->plays[i] = (struct gf_play){.kind = kind, .group = group};
    if (entry) {
        follower->plays[i].entry = (struct gf_bytes){.data = entry->data, .size = entry->size};
        follower->entries[i] = *entry;
        *entry = (struct gf_buf){0};
    }
    applier_wake(follower->worker->apply.applier);
}

bool follower_is_done(const struct follower *follower)
{
    return follower->pulled == follower->count && gf_apply_is_idle(follower->worker) &&
           !gf_op_is_deferred(&follower->worker->apply.playable);
}

void follower_forgive(struct follower *follower)
{
    follower->worker->apply.applier->probation_ns = 0;
}
